// Flags of the verbs that run a peer or admit others: limits set by its owner. Part of commands.c's table.
#ifndef TOOLS_CLI_COMMANDS_PEER_H
#define TOOLS_CLI_COMMANDS_PEER_H

#include "tools/cli/args.h"

// Resource limits of a peer.
#define LIMITS                                                                                               \
    {"cpus", 0, FLAG_COUNT, "N", "CPUs to compute with (all, shared fairly)", false},                        \
        {"memory", 0, FLAG_SIZE, "SIZE", "memory limit: 4GB (half; for answers, what is free)", false},      \
        {"gpus", 0, FLAG_TEXT, "WHICH", "GPUs: all, none, a number, or nvidia:0,amd:1", false},              \
    {                                                                                                        \
        "share", 0, FLAG_SHARE, "PERCENT", "share of CPUs, memory and GPU time " USUAL(SHARE_PERCENT), false \
    }

// Times at which it computes only for its owner.
#define REST_FLAG                                                                                 \
    {                                                                                             \
        "rest", 0, FLAG_TEXT, "WHEN", "rest: used, battery, 07:00-22:00, never; repeatable", true \
    }

// What others may see of it.
#define SHOW_FLAG                                                                                            \
    {                                                                                                        \
        "show", 0, FLAG_CHOICE, "load|logs|load,logs", "load: to all members; logs: to your machines", false \
    }

// Disk space for the store.
#define STORE_LIMITS                                                                                          \
    {"disk", 0, FLAG_SIZE, "SIZE", "disk space of the store (a tenth for others)", false},                    \
    {                                                                                                         \
        "store", 0, FLAG_CHOICE, "all|mine|none", "store objects of all members, yours, or none (all)", false \
    }

// Limits for the internet connection.
#define LINE_LIMITS                                                                                  \
    {"upload", 0, FLAG_RATE, "RATE", "limit outside the LAN: 10mbit (yields to others)", false},     \
        {"relay", 0, FLAG_TEXT, "RATE", "limit for relayed traffic: 5mbit, none (no limit)", false}, \
    {                                                                                                \
        "download", 0, FLAG_RATE, "RATE", "download limit outside the LAN (no limit)", false         \
    }

// Ways to find members at new addresses.
#define FIND_FLAG                                                                               \
    {                                                                                           \
        "find", 0, FLAG_TEXT, "dht", "find members at new addresses by BitTorrent's DHT", false \
    }

// Resources that the owner lends to others.
#define LEND_FLAGS                                                                                                  \
    {"lend", 0, FLAG_CHOICE, "models|tasks|render|tasks,render|none", "what others may use (models)", false},       \
        {"lend-to", 0, FLAG_TEXT, "WHOM", "a member, or founder, sponsor; repeatable (all)", true},                 \
        {"lend-share", 0, FLAG_SHARE, "PERCENT", "share of limits for others' programs " USUAL(LEND_SHARE_PERCENT), \
         false},                                                                                                    \
        {"lend-gpu", 0, FLAG_YES_NO, "[yes|no]", "let others' programs use GPUs (docs/lending.md)", false},         \
        {"lend-folder", 0, FLAG_TEXT, "DIR[:rw]", "show a folder to others' programs; repeatable", true},           \
        {"lend-network", 0, FLAG_YES_NO, "[yes|no]", "let others' programs use the network", false},                \
        {"lend-display", 0, FLAG_YES_NO, "[yes|no]", "also lend a GPU that drives a display", false},               \
        {"lend-amd-nodes", 0, FLAG_YES_NO, "[yes|no]", "show all AMD GPUs to work that holds one", false},          \
        {"lend-job-time", 0, FLAG_DURATION, "TIME", "longest time of another member's job (none)", false},          \
        {"lend-idle-time", 0, FLAG_DURATION, "TIME", "longest --idle of another member's job (any)", false},        \
        {"gpu-env", 0, FLAG_TEXT, "NAME=VALUE", "a setting of NCCL or a GPU's driver; repeatable", true},           \
        {"lend-python", 0, FLAG_TEXT, "DIR", "Python environment for training scripts", false},                     \
        {"trust", 0, FLAG_CHOICE, "lasting|none", "members whose objects Python unpickles (none)", false},          \
    {                                                                                                               \
        "when", 0, FLAG_CHOICE, "always|idle", "when others' tasks may start (always)", false                       \
    }

#define NETWORK_FLAG                                                                                    \
    {                                                                                                   \
        "network", 0, FLAG_TEXT, "NETWORK", "subnet or interface for the members' traffic (any)", false \
    }

// The same for a running peer.
static const struct flag lend_flags[] = {
    {"lend", 0, FLAG_CHOICE, "models|tasks|render|tasks,render|none", "the same as the first argument", false},
    {"lend-to", 0, FLAG_TEXT, "WHOM", "a member, or founder, sponsor; repeatable (all)", true},
    {"lend-share", 0, FLAG_SHARE, "PERCENT", "share of this peer's limits for others' programs", false},
    {"lend-gpu", 0, FLAG_YES_NO, "[yes|no]", "let others' programs use the GPUs", false},
    {"lend-folder", 0, FLAG_TEXT, "DIR[:rw]", "folders that they see, or none; repeatable", true},
    {"lend-network", 0, FLAG_YES_NO, "[yes|no]", "let them use the network; no: also --no-network", false},
    {"lend-display", 0, FLAG_YES_NO, "[yes|no]", "also lend a GPU that drives a display", false},
    {"lend-amd-nodes", 0, FLAG_YES_NO, "[yes|no]", "show all AMD GPUs to work that holds one", false},
    {"lend-python", 0, FLAG_TEXT, "DIR", "Python environment for training scripts, or none", false},
    {"lend-job-time", 0, FLAG_DURATION, "TIME", "longest time of another member's job; 0: none", false},
    {"lend-idle-time", 0, FLAG_DURATION, "TIME", "longest --idle of another member's job; 0: any", false},
    {"when", 0, FLAG_CHOICE, "always|idle", "when others' tasks may start", false},
    {"cpus", 0, FLAG_COUNT, "N", "CPUs to compute with", false},
    {"memory", 0, FLAG_SIZE, "SIZE", "memory limit: 4GB", false},
    {"gpus", 0, FLAG_TEXT, "WHICH", "GPUs: all, none, a number, or nvidia:0,amd:1", false},
    {"share", 0, FLAG_SHARE, "PERCENT", "share of CPUs, memory and GPU time", false},
    REST_FLAG,
};

static const struct flag init_flags[] = {
    {"if-needed", 0, FLAG_SWITCH, NULL, "succeed also if this mesh exists in the home", false},
    {"at-login", 0, FLAG_SWITCH, NULL, "run in the background, also after each login", false},
    {"listen", 0, FLAG_ADDRESS, "HOST:PORT", "address to listen on (0.0.0.0:" DEFAULT_OF(PORT) ")", false},
    {"fault-model", 0, FLAG_CHOICE, "trusted|byzantine", "whether members may lie (trusted: no)", false},
    {"no-heirs", 0, FLAG_SWITCH, NULL, "appoint no heirs (the first three members)", false},
    {"name", 0, FLAG_TEXT, "NAME", "name of this peer (the host's)", false},
    {"public", 0, FLAG_SWITCH, NULL, "be a steward of a public mesh: print your card", false},
    {"with", 0, FLAG_TEXT, "CARD|FILE", "found it with these stewards' cards; repeatable", true},
    {"advertise", 0, FLAG_DIALLED, "HOST:PORT", "address for a steward's card; repeatable", true},
};

static const struct flag up_flags[] = {
    {"cluster", 0, FLAG_FILE, "FILE", "be a member of this file's cluster; - is stdin", false},
    {"name", 0, FLAG_TEXT, "NAME", "with --cluster: name of a new peer (the host's)", false},
    {"personal", 0, FLAG_SWITCH, NULL, "with --cluster: named USER-HOST, and lends nothing", false},
    {"if-needed", 0, FLAG_SWITCH, NULL, "succeed also if the peer runs with these flags", false},
    {"wait", 0, FLAG_DURATION, "TIME", "wait so long for its address (detached: " DEFAULT_OF(ADDRESS_WAIT_S) "s)",
     false},
    {"detach", 0, FLAG_SWITCH, NULL, "run in the background, and print the process id", false},
    {"at-login", 0, FLAG_SWITCH, NULL, "run in the background, also after each login", false},
    {"listen", 0, FLAG_ADDRESS, "HOST:PORT", "address to listen on; stored (0.0.0.0:" DEFAULT_OF(PORT) ")", false},
    {"advertise", 0, FLAG_DIALLED, "HOST:PORT", "address that others should dial; repeatable", true},
    NETWORK_FLAG,
    {"ephemeral", 0, FLAG_SWITCH, NULL, "a peer of a batch job or container; stored", false},
    {"no-lan", 0, FLAG_SWITCH, NULL, "don't search the LAN for the mesh's peers", false},
    {"map-port", 0, FLAG_SWITCH, NULL, "ask the router to forward a port", false},
    FIND_FLAG,
    LINE_LIMITS,
    {"site", 0, FLAG_TEXT, "NAME", "name of this peer's location; stored in the home", false},
    {"http", 0, FLAG_NUMBER, "PORT", "read-only live page on 127.0.0.1 (0: any free port)", false},
    LIMITS,
    STORE_LIMITS,
    LEND_FLAGS,
    REST_FLAG,
    SHOW_FLAG,
    {"log-format", 0, FLAG_CHOICE, "text|json", "format of the log", false},
};

static const struct flag join_flags[] = {
    {"if-needed", 0, FLAG_SWITCH, NULL, "succeed also if this member runs with these flags", false},
    {"wait", 0, FLAG_DURATION, "TIME", "wait so long for the inviting peer to answer", false},
    {"name", 0, FLAG_TEXT, "NAME", "name of this peer (the host's)", false},
    {"detach", 0, FLAG_SWITCH, NULL, "run in the background, and print the process id", false},
    {"at-login", 0, FLAG_SWITCH, NULL, "run in the background, also after each login", false},
    {"listen", 0, FLAG_ADDRESS, "HOST:PORT", "address to listen on (0.0.0.0:" DEFAULT_OF(PORT) ")", false},
    {"advertise", 0, FLAG_DIALLED, "HOST:PORT", "address that others should dial; repeatable", true},
    NETWORK_FLAG,
    {"ephemeral", 0, FLAG_SWITCH, NULL, "a peer of a batch job or container; stored", false},
    {"no-lan", 0, FLAG_SWITCH, NULL, "don't search the LAN for the mesh's peers", false},
    {"map-port", 0, FLAG_SWITCH, NULL, "ask the router to forward a port", false},
    FIND_FLAG,
    LINE_LIMITS,
    {"sponsor", 0, FLAG_DIALLED, "HOST:PORT", "another address of the inviting peer; repeatable", true},
    {"mine", 0, FLAG_SWITCH, NULL, "the inviting peer is a machine of yours, too", false},
    {"site", 0, FLAG_TEXT, "NAME", "name of this peer's location; stored in the home", false},
    {"http", 0, FLAG_NUMBER, "PORT", "read-only live page on 127.0.0.1 (0: any free port)", false},
    LIMITS,
    STORE_LIMITS,
    LEND_FLAGS,
    REST_FLAG,
    SHOW_FLAG,
    {"log-format", 0, FLAG_CHOICE, "text|json", "format of the log", false},
};

static const struct flag down_flags[] = {
    {"at-login", 0, FLAG_SWITCH, NULL, "also stop starting it at login", false},
    {"if-needed", 0, FLAG_SWITCH, NULL, "succeed also if the peer doesn't run", false},
};

static const struct flag status_flags[] = {
    {"all", 0, FLAG_SWITCH, NULL, "show the problems of all members", false},
    {"wait", 0, FLAG_COUNT, "N", "wait until N members are up, this one included", false},
    {"timeout", 0, FLAG_DURATION, "TIME", "with --wait: give up after this time (no limit)", false},
};

static const struct flag invite_flags[] = {
    {"ttl", 0, FLAG_DURATION, "TIME", "how long it is valid, up to 366d (" DEFAULT_OF(INVITATION_HOURS) "h)", false},
    {"uses", 0, FLAG_COUNT, "N", "number of peers that it admits, 1 to 16 " USUAL(INVITATION_USES), false},
    {"role", 0, FLAG_CHOICE, "member|sponsor", "role of the new peers; sponsors may invite (member)", false},
    {"mine", 0, FLAG_SWITCH, NULL, "the new peer is a machine of yours, too", false},
    {"ephemeral", 0, FLAG_SWITCH, NULL, "the new peers belong to batch jobs or containers", false},
    {"public", 0, FLAG_SWITCH, NULL, "print a public mesh's link for guests", false},
};

static const struct flag forget_flags[] = {
    {"gone", 0, FLAG_SWITCH, NULL, "all members that are dead or have left", false},
};

static const struct flag propose_flags[] = {
    {"name", 0, FLAG_TEXT, "NAME", "for 'adopt': the name in the mesh", false},
    {"role", 0, FLAG_CHOICE, "member|sponsor", "for 'admit': sponsors may invite others (member)", false},
    {"for", 0, FLAG_DURATION, "TIME", "time for voting, 60s to 30d (" DEFAULT_OF(VOTING_DAYS) "d)", false},
    {"anew", 0, FLAG_SWITCH, NULL, "let the founders decide, as at first", false},
};

static const struct flag hw_flags[] = {
    {"measure", 0, FLAG_SWITCH, NULL, "measure the devices now, and retry lost ones", false},
    {"test", 0, FLAG_SWITCH, NULL, "check each device's bits and speed; print a report", false},
    {"topology", 0, FLAG_FILE, "FILE", "use the machine in this output of `lstopo --of xml`", false},
    {"peers", 0, FLAG_COUNT, "N", "with --topology: divide it among N peers " USUAL(TOPOLOGY_PEERS), false},
};

static const struct flag ping_flags[] = {
    {"count", 'c', FLAG_COUNT, "N", "number of pings " USUAL(PINGS), false},
    {"path", 0, FLAG_SWITCH, NULL, "also bandwidth, packet size, and who can connect", false},
    {"all", 0, FLAG_SWITCH, NULL, "print the round trips that all members know", false},
};

static const struct flag rename_flags[] = {
    {"token", 0, FLAG_TEXT, "TOKEN", "an invitation to this mesh; - is stdin", false},
    {"cluster", 0, FLAG_FILE, "FILE", "the file of this peer's cluster; - is stdin", false},
};

static const struct flag logs_flags[] = {
    {"follow", 'f', FLAG_SWITCH, NULL, "go on printing new lines, until Ctrl-C", false},
    {"lines", 'n', FLAG_COUNT, "N", "number of lines " USUAL(LOG_LINES), false},
    {"script", 0, FLAG_TEXT, "RUN", "show the output of a training's started scripts", false},
};

static const struct flag top_flags[] = {
    {"once", 0, FLAG_SWITCH, NULL, "print plain text once and exit", false},
    {"gpus", 0, FLAG_SWITCH, NULL, "print every GPU of the mesh with its users, and exit", false},
};

#endif
