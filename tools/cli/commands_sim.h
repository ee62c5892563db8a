// Flags of lab, sim and bench. Part of commands.c's table, which includes commands_peer.h first.
#ifndef TOOLS_CLI_COMMANDS_SIM_H
#define TOOLS_CLI_COMMANDS_SIM_H

#include "tools/cli/args.h"

#define LIMIT_FLAGS                                                                                \
    {"rate", 0, FLAG_RATE, "RATE", "bandwidth per host and direction: 100mbit (no limit)", false}, \
        {"delay", 0, FLAG_DELAY, "TIME", "one-way latency between two hosts: 20ms (none)", false}, \
    {                                                                                              \
        "loss", 0, FLAG_PERCENT, "P", "packet loss on arrival at a host: 1% (none)", false         \
    }
#define TAG_FLAG                                                                     \
    {                                                                                \
        "tag", 0, FLAG_TEXT, "TAG", "name of the set of hosts (one per home)", false \
    }

static const struct flag hosts_up_flags[] = {LIMIT_FLAGS, TAG_FLAG};
static const struct flag hosts_flags[] = {TAG_FLAG};
static const struct flag hosts_list_flags[] = {
    TAG_FLAG,
    {"all", 0, FLAG_SWITCH, NULL, "list all tags", false},
};

static const struct flag lab_up_flags[] = {
    LIMITS,
    {"lend", 0, FLAG_CHOICE, "models|tasks|render|tasks,render|none", "what each peer lends (models)", false},
    {"http", 0, FLAG_NUMBER, "PORT", "live page of peer K at PORT + K - 1", false},
    {"hosts", 0, FLAG_COUNT, "H", "spread the peers over H network namespaces (none)", false},
    LIMIT_FLAGS,
    TAG_FLAG,
};

static const struct flag lab_restart_flags[] = {
    {"new-address", 0, FLAG_SWITCH, NULL, "listen at an address that nobody knows", false},
};

static const struct flag lab_unconfine_flags[] = {
    {"always", 0, FLAG_SWITCH, NULL, "also where a sandbox works", false},
};

static const struct flag lab_run_flags[] = {
    {"peer", 0, FLAG_COUNT, "K", "the peer " USUAL(LAB_PEER), false},
};

static const struct flag sim_flags[] = {
    {"nodes", 0, FLAG_COUNT, "N", "peers " USUAL(SIM_NODES), false},
    {"hosts", 0, FLAG_COUNT, "N", "number of hosts that they share (one each)", false},
    {"seed", 0, FLAG_SEED, "N", "seed; it determines the whole history " USUAL(SEED), false},
    {"seeds", 0, FLAG_COUNT, "N", "number of seeds, from --seed on " USUAL(SIM_SEEDS), false},
    {"jobs", 0, FLAG_COUNT, "N", "number of parallel processes " USUAL(SIM_PROCESSES), false},
    {"vary", 0, FLAG_SWITCH, NULL, "let the seed choose all other options, too", false},
    {"faults", 0, FLAG_TEXT, "LIST", "all, none, or a list of faults (all but hostile)", false},
    {"rounds", 0, FLAG_COUNT, "N", "rounds to reach " USUAL(SIM_ROUNDS), false},
    {"audits", 0, FLAG_NUMBER, "PERCENT", "rounds in which a member audits another's work (0)", false},
    {"wrong", 0, FLAG_NUMBER, "KIND", "a member's work or statement is wrong: 1 to 15 (0)", false},
    {"late", 0, FLAG_SWITCH, NULL, "audits' statements, or groups' programs, come late", false},
    {"faster", 0, FLAG_NUMBER, "N", "one peer trains N times as fast, and gets more work", false},
    {"slower", 0, FLAG_NUMBER, "N", "the first peer takes N times as long to train", false},
    {"stranger", 0, FLAG_SWITCH, NULL, "a hostile stranger takes part", false},
    {"older", 0, FLAG_SWITCH, NULL, "the run has the rules of release 0.1", false},
    {"beside", 0, FLAG_SWITCH, NULL, "simulate a second run at the same time", false},
    {"yields", 0, FLAG_SWITCH, NULL, "leaving members hand over their votes (some seeds)", false},
    {"nights", 0, FLAG_SWITCH, NULL, "machines of people, which leave, come back and rest", false},
    {"down", 0, FLAG_SWITCH, NULL, "stop all peers but one at the same moment", false},
    {"newcomer", 0, FLAG_NUMBER, "N", "start the last peer after N rounds", false},
    {"line", 0, FLAG_NUMBER, "KB", "kB/s that each peer sends and receives (no limit)", false},
    {"unit", 0, FLAG_NUMBER, "MS", "additional time of a peer's training in a round (0)", false},
    {"programs", 0, FLAG_SWITCH, NULL, "users' scripts train, and come and go", false},
    {"sparse", 0, FLAG_SWITCH, NULL, "slow connections, on which updates are sparse", false},
    {"groups", 0, FLAG_SWITCH, NULL, "programs sum vectors, instead of training a model", false},
    {"apart", 0, FLAG_NUMBER, "MS", "minimum latency of a message (0)", false},
    {"byzantine", 0, FLAG_SWITCH, NULL, "the run's fault model (trusted)", false},
    {"liars", 0, FLAG_COUNT, "N", "number of members that lie together (0)", false},
    {"cheats", 0, FLAG_SWITCH, NULL, "cheats outnumber the voters, as the seed chooses", false},
    {"reach", 0, FLAG_TEXT, "all|star|some|homes", "which peers can connect to each other (all)", false},
};

static const struct flag sim_mesh_flags[] = {
    {"nodes", 0, FLAG_COUNT, "N", "peers " USUAL(SIM_MESH_NODES), false},
    {"sites", 0, FLAG_COUNT, "N", "number of sites that they share", false},
    {"seed", 0, FLAG_SEED, "N", "seed; it determines the whole history " USUAL(SEED), false},
    {"seeds", 0, FLAG_COUNT, "N", "number of seeds, from --seed on " USUAL(SIM_SEEDS), false},
    {"jobs", 0, FLAG_COUNT, "N", "number of parallel processes " USUAL(SIM_PROCESSES), false},
    {"vary", 0, FLAG_SWITCH, NULL, "let the seed choose all other options, too", false},
    {"scenario", 0, FLAG_TEXT, "NAME", "events in the mesh (random)", false},
    {"seconds", 0, FLAG_COUNT, "N", "virtual time after the mesh has formed", false},
    {"faults", 0, FLAG_TEXT, "LIST", "all, none, or names separated by commas", false},
    {"hostile", 0, FLAG_COUNT, "N", "number of hostile members", false},
    {"attacks", 0, FLAG_TEXT, "LIST", "their attacks: all, or names separated by commas", false},
    {"storm", 0, FLAG_SWITCH, NULL, "let all peers join at once, without a formed mesh", false},
    {"safety", 0, FLAG_SWITCH, NULL, "never stop the faults, and check only safety", false},
    {"members-max", 0, FLAG_COUNT, "N", "size of a peer's members table", false},
    {"casts", 0, FLAG_COUNT, "N", "broadcasts of each kind", false},
    {"cast-bytes", 0, FLAG_COUNT, "N", "size of a broadcast " USUAL(SIM_CAST_BYTES), false},
    {"bandwidth", 0, FLAG_NUMBER, "BYTES", "bytes per second of each peer", false},
};

static const struct flag sim_audits_flags[] = {
    {"full", 0, FLAG_SWITCH, NULL, "2,000 rounds without faults, 10,000 with all", false},
    {"seed", 0, FLAG_SEED, "N", "the first seed " USUAL(SEED), false},
    {"jobs", 0, FLAG_COUNT, "N", "number of parallel processes " USUAL(SIM_PROCESSES), false},
};

static const struct flag sim_tasks_flags[] = {
    {"nodes", 0, FLAG_COUNT, "N", "peers " USUAL(SIM_TASKS_NODES), false},
    {"parts", 0, FLAG_COUNT, "N", "number of parts " USUAL(SIM_TASKS_PARTS), false},
    {"leaving", 0, FLAG_NUMBER, "PERCENT", "peers that leave permanently meanwhile " USUAL(SIM_TASKS_LEAVING_PERCENT),
     false},
    {"part-ms", 0, FLAG_COUNT, "N", "average time of a part " USUAL(SIM_TASKS_PART_MS), false},
    {"last", 0, FLAG_NUMBER, "N", "parts that take an eighth of it and start last (0)", false},
    {"reduce", 0, FLAG_NUMBER, "N", "sum values of N numbers, and lose 2% of messages (0)", false},
    {"sites", 0, FLAG_NUMBER, "N", "sites, with hosts of four peers (0)", false},
    {"fast", 0, FLAG_NUMBER, "N", "a kernel, with one slot N times as fast (0)", false},
    {"audits", 0, FLAG_NUMBER, "PERCENT", "parts that another peer repeats (0)", false},
    {"wrong", 0, FLAG_NUMBER, "N", "with --audits: peers that compute wrongly (0)", false},
    {"wrong-percent", 0, FLAG_COUNT, "N", "with --wrong: percent of their parts (all)", false},
    {"unequal", 0, FLAG_NUMBER, "N", "hosts of 1 to 8 slots, up to N times as slow (0)", false},
    {"broken", 0, FLAG_NUMBER, "N", "with --unequal: hosts that fail every part (0)", false},
    {"cut", 0, FLAG_NUMBER, "N", "with --unequal: hosts that are cut off a while (0)", false},
    {"side-effects", 0, FLAG_NUMBER, "N", "with --unequal: 1: parts have side effects (0)", false},
    {"jobs", 0, FLAG_NUMBER, "N", "with --unequal: most parts at a time (any)", false},
    {"seed", 0, FLAG_SEED, "N", "seed; it determines the whole history " USUAL(SEED), false},
    {"seeds", 0, FLAG_COUNT, "N", "number of seeds, from --seed on " USUAL(SIM_SEEDS), false},
};

static const struct flag sim_steps_flags[] = {
    {"nodes", 0, FLAG_COUNT, "N", "peers (chosen by the seed)", false},
    {"shards", 0, FLAG_COUNT, "N", "shards of a collection (chosen by the seed)", false},
    {"steps", 0, FLAG_COUNT, "N", "number of steps " USUAL(SIM_STEPS), false},
    {"width", 0, FLAG_COUNT, "N", "numbers in a value " USUAL(SIM_STEPS_WIDTH), false},
    {"sites", 0, FLAG_COUNT, "N", "sites, 60 ms apart (chosen by the seed)", false},
    {"faults", 0, FLAG_NUMBER, "0|1", "0: no faults, and only sums over one collection " USUAL(SIM_STEPS_FAULTS),
     false},
    {"seed", 0, FLAG_SEED, "N", "seed; it determines the whole history " USUAL(SEED), false},
    {"seeds", 0, FLAG_COUNT, "N", "number of seeds, from --seed on " USUAL(SIM_SEEDS), false},
};

static const struct flag sim_ephemeral_flags[] = {
    {"count", 0, FLAG_COUNT, "N", "number of ephemeral members " USUAL(SIM_EPHEMERAL), false},
    {"seed", 0, FLAG_SEED, "N", "seed; it determines the whole history " USUAL(SEED), false},
    {"seeds", 0, FLAG_COUNT, "N", "number of seeds, from --seed on " USUAL(SIM_SEEDS), false},
};

static const struct flag sim_public_flags[] = {
    {"scenario", 0, FLAG_TEXT, "NAME", "events in the run (attack)", false},
    {"guests", 0, FLAG_NUMBER, "N", "honest guests (the scenario's)", false},
    {"cheats", 0, FLAG_NUMBER, "N", "false keys (the scenario's)", false},
    {"liars", 0, FLAG_NUMBER, "N", "lying stewards, at most 2 (the scenario's)", false},
    {"rounds", 0, FLAG_COUNT, "N", "outer steps (the scenario's)", false},
    {"copies", 0, FLAG_NUMBER, "N", "honest guests a unit; 0: by the risk (scenario's)", false},
    {"compare", 0, FLAG_SWITCH, NULL, "also run without the attack, or else with 16 guests", false},
    {"seed", 0, FLAG_SEED, "N", "seed; it determines the whole history " USUAL(SEED), false},
    {"seeds", 0, FLAG_COUNT, "N", "number of seeds, from --seed on " USUAL(SIM_SEEDS), false},
    {"jobs", 0, FLAG_COUNT, "N", "number of processes " USUAL(SIM_PROCESSES), false},
};

static const struct flag sim_life_flags[] = {
    {"count", 0, FLAG_COUNT, "N", "number of jobs, at least 2000 " USUAL(SIM_LIFE_JOBS), false},
    {"seed", 0, FLAG_SEED, "N", "seed; it determines the whole history " USUAL(SEED), false},
    {"seeds", 0, FLAG_COUNT, "N", "number of seeds, from --seed on " USUAL(SIM_SEEDS), false},
};

static const struct flag sim_store_flags[] = {
    {"nodes", 0, FLAG_COUNT, "N", "peers " USUAL(SIM_STORE_NODES), false},
    {"hosts", 0, FLAG_COUNT, "N", "number of hosts that they share (one each)", false},
    {"sites", 0, FLAG_COUNT, "N", "number of sites that the hosts share " USUAL(SIM_STORE_SITES), false},
    {"objects", 0, FLAG_COUNT, "N", "number of objects " USUAL(SIM_STORE_OBJECTS), false},
    {"size", 0, FLAG_SIZE, "SIZE", "size of an object (" DEFAULT_OF(SIM_STORE_OBJECT_GB) "GB)", false},
    {"copies", 0, FLAG_COUNT, "N", "copies of an object " USUAL(COPIES), false},
    {"days", 0, FLAG_COUNT, "N", "days of virtual time " USUAL(SIM_STORE_DAYS), false},
    {"leaving", 0, FLAG_NUMBER, "PERCENT", "peers that leave permanently per day " USUAL(SIM_STORE_LEAVING_PERCENT),
     false},
    {"room", 0, FLAG_COUNT, "PERCENT", "disk space of all peers, relative to all copies " USUAL(SIM_STORE_ROOM_PERCENT),
     false},
    {"seed", 0, FLAG_SEED, "N", "seed; it determines the whole history " USUAL(SEED), false},
    {"seeds", 0, FLAG_COUNT, "N", "number of seeds, from --seed on " USUAL(SIM_SEEDS), false},
    {"jobs", 0, FLAG_COUNT, "N", "number of parallel processes " USUAL(SIM_PROCESSES), false},
};

static const struct flag bench_flags[] = {
    {"threads", 0, FLAG_COUNT, "N", "use only N threads", false},
    {"seconds", 0, FLAG_REAL, "S", "time for one measurement", false},
    {"full", 0, FLAG_SWITCH, NULL, "learn: use all seeds and rounds", false},
    {"seed", 0, FLAG_COUNT, "N", "learn: use only this seed", false},
    {"data", 0, FLAG_FILE, "FILE", "learn: the training text", false},
    {"model", 0, FLAG_FILE, "FILE", "learn, answer: the language model (GGUF)", false},
    {"nodes", 0, FLAG_COUNT, "N", "mesh, aggregate: number of peers", false},
    {"runs", 0, FLAG_COUNT, "R", "mesh, aggregate: repetitions of each measurement", false},
    {"compare", 0, FLAG_SWITCH, NULL, "also measure other people's programs", false},
    {"with-peers", 0, FLAG_SWITCH, NULL, "the older name of --compare", false},
    {"table", 0, FLAG_SWITCH, NULL, "print a Markdown table", false},
};

#endif
