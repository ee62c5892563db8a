#include "tools/cli/commands.h"

#include <string.h>

#include "core/check.h"
#include "tools/cli/commands_cluster.h"
#include "tools/cli/commands_drain.h"
#include "tools/cli/commands_kernel.h"
#include "tools/cli/commands_job.h"
#include "tools/cli/commands_torchrun.h"
#include "tools/cli/commands_offers.h"
#include "tools/cli/commands_peer.h"
#include "tools/cli/commands_record.h"
#include "tools/cli/commands_sim.h"
#include "tools/cli/commands_task.h"
#include "tools/cli/verbs.h"

static const struct flag common[] = {
    {"home", 0, FLAG_FILE, "DIR", "the peer's home (MYCEL_HOME, $XDG_STATE_HOME/mycel)", false},
    {"json", 0, FLAG_SWITCH, NULL, "print one JSON object (docs/reference/json.md)", false},
    {"quiet", 'q', FLAG_SWITCH, NULL, "print no progress and no hints", false},
    {"verbose", 'v', FLAG_SWITCH, NULL, "print more details on stderr", false},
    {"color", 0, FLAG_CHOICE, "auto|never", "colours on a terminal (NO_COLOR is honoured)", false},
    {"help", 'h', FLAG_SWITCH, NULL, "show this help", false},
    {"version", 'V', FLAG_SWITCH, NULL, "as 'mycel version'", false},
};

static const struct flag map_flags[] = {
    {"as", 0, FLAG_CHOICE, "ascii|svg|png|dot|json", "output format (by FILE's extension, else ascii)", false},
    {"output", 'o', FLAG_FILE, "FILE", "output file; - is stdout", false},
    {"hw", 0, FLAG_SWITCH, NULL, "draw hosts, sockets, memory and GPUs, and their work", false},
    {"task", 0, FLAG_TEXT, "TASK", "draw the aggregation tree of a reduced task or kernel", false},
    {"step", 0, FLAG_SWITCH, NULL, "the same for a program's latest step", false},
    {"group", 0, FLAG_TEXT, "NAME", "the same for a group of programs", false},
    {"run", 0, FLAG_TEXT, "RUN", "the same for a training run's latest round", false},
    {"serve", 0, FLAG_TEXT, "NAME", "show a served model's pipeline through the peers", false},
    {"all", 0, FLAG_SWITCH, NULL, "show every peer, host, link and flow", false},
    {"from", 0, FLAG_FILE, "FILE", "draw a saved snapshot (--as json); - is stdin", false},
    REPLACE_FLAG,
};

static const struct flag open_flags[] = {
    {"port", 0, FLAG_NUMBER, "PORT", "port of the page on 127.0.0.1 (a free one)", false},
    {"no-browser", 0, FLAG_SWITCH, NULL, "print the link, but open no browser", false},
};

static const struct flag trace_flags[] = {
    {"run", 0, FLAG_TEXT, "ID", "the run (the newest, preferring those in progress)", false},
    {"round", 0, FLAG_COUNT, "R", "the round (the last, or the current one if slower)", false},
    {"as", 0, FLAG_CHOICE, "text|ascii|svg|perfetto|json", "format (by FILE's extension, else text)", false},
    {"output", 'o', FLAG_FILE, "FILE", "output file; - is stdout", false},
    {"from", 0, FLAG_FILE, "FILE", "draw a saved trace (--as json); - is stdin", false},
    REPLACE_FLAG,
};

static const struct flag credits_flags[] = {
    {"as", 0, FLAG_CHOICE, "text|csv", "output format (text)", false},
};

static const struct flag put_flags[] = {
    {"name", 0, FLAG_TEXT, "NAME", "name in the mesh (the file's name)", false},
    {"each", 0, FLAG_SWITCH, NULL, "store each file of the folder as its own object", false},
    {"copies", 0, FLAG_COUNT, "N", "number of peers with a copy " USUAL(COPIES), false},
    {"without", 0, FLAG_TEXT, "PATH", "leave it out of the folder; repeatable", true},
    {"send", 0, FLAG_FILE, "PATH", "keep this hidden or secret path in it; repeatable", true},
};

static const struct flag ls_flags[] = {
    {"all", 0, FLAG_SWITCH, NULL, "list all, even if they don't fit the terminal", false},
};

static const struct flag get_flags[] = {
    {"output", 'o', FLAG_FILE, "PATH", "output path; - is stdout (the object's name)", false},
    REPLACE_FLAG,
};

static const struct flag render_flags[] = {
    {"frames", 0, FLAG_TEXT, "WHICH", "frames to render: 1-240, or one number", false},
    {"output", 'o', FLAG_FILE, "DIR", "folder for the frames (the current one)", false},
    {"film", 0, FLAG_FILE, "FILE", "join the frames to a film with ffmpeg", false},
    {"device", 0, FLAG_CHOICE, "cpu|cuda|optix|hip", "device for Cycles (cpu)", false},
    {"timeout", 0, FLAG_DURATION, "TIME", "time limit for a frame (" DEFAULT_OF(PART_HOURS) "h)", false},
    {"retries", 0, FLAG_NUMBER, "N", "retries for a failed frame " USUAL(RETRIES), false},
};

static const struct flag conf_flags[] = {
    {"example", 0, FLAG_SWITCH, NULL, "print a mycel.conf with every key as a comment", false},
};

static const struct flag doctor_flags[] = {
    {"bundle", 0, FLAG_SWITCH, NULL, "write a bug report to FILE (mycel-bundle-TIME.tar)", false},
    {"markdown", 0, FLAG_SWITCH, NULL, "print all known problems, as Markdown", false},
};

static const struct flag completion_flags[] = {
    {"offer", 0, FLAG_TEXT, "KINDS", "print names: runs, peers, models, objects", false},
    {"begins", 0, FLAG_TEXT, "TEXT", "only names with this prefix", false},
};

static const struct flag help_flags[] = {
    {"markdown", 0, FLAG_SWITCH, NULL, "print all commands and flags, as Markdown", false},
    {"man", 0, FLAG_SWITCH, NULL, "print the manual page of mycel, a verb or mycel.conf", false},
};

static const struct command commands[] = {
    {"init", NULL, "NAME", 1, 1, false, FLAGS(init_flags), "start a private mesh of your own",
     "Creates the mesh's charter, and this peer's key and certificate, in the home. Then 'mycel up' starts the "
     "peer, and 'mycel invite' lets others in. --fault-model byzantine tolerates lies by fewer than a third of a "
     "run's members. For that, each member sends its update to all others and sums all updates itself, so models "
     "must be small.\n"
     "A public mesh has 4 to 16 stewards. Each prints its card by --public, and repeats the command with all cards.",
     command_init},
    {"up", NULL, "", 0, 0, false, FLAGS(up_flags), "run this peer",
     "The peer returns to its mesh and its runs, also after a crash. Ctrl-C stops it and tells the others. It "
     "listens on the TCP port of --listen, and finds peers on the LAN by UDP port 6173. With "
     "--detach its output goes to HOME/log, which becomes HOME/log.1 at 4 MiB.\n"
     "With --cluster it first makes the home a member of the file's cluster ('mycel cluster new'), if it isn't one. "
     "Machines may do that in any order and any number of times: the exit status is 0 if the peer runs already.",
     command_up},
    {"invite", NULL, "", 0, 0, false, FLAGS(invite_flags), "invite a peer: print a token with which it can join",
     "Prints the token, and the command for the other machine. Anyone with the token can join, so send it over a "
     "channel that you trust. --mine also makes the other machine one of yours ('mycel mine'); that token is valid "
     "for " DEFAULT_OF(OWN_INVITATION_MINUTES) " minutes.",
     command_invite},
    {"invite", "ls", "", 0, 0, false, NULL, 0, "list open invitations", NULL, command_invite_ls},
    {"invite", "revoke", "ID", 1, 1, false, NULL, 0, "withdraw an invitation", NULL, command_invite_revoke},
    {"join", NULL, "TOKEN|-", 1, 1, false, FLAGS(join_flags), "join a mesh and run this peer",
     "Tries every address in the token and reports each result. With - the token is read from standard input, so "
     "it stays out of the shell's history. Later, start the peer by 'mycel up'. You can also repeat this command, "
     "for example with another --listen, and need no new token. A member that has lost the others, since their "
     "addresses changed, finds them by a new token or by --sponsor, also while its peer runs. With a public mesh's "
     "link in place of a token, the peer becomes a guest, which only trains.",
     command_join},
    {"rename", NULL, "NAME", 1, 1, false, FLAGS(rename_flags), "give this peer another name",
     "The peer may be running. It keeps its key, and so its role, its data and what others have permitted it. Names "
     "are "
     "certified: a founder does that itself, a cluster's member needs --cluster, and any other member needs --token "
     "with a new invitation.",
     command_rename},
    {"leave", NULL, "", 0, 0, false, NULL, 0, "take this peer out of the mesh",
     "The peer finishes its round, hands over, tells the others and stops. They replace its copies and no longer wait "
     "for it. It doesn't start at login any more. Its home stays on disk: 'mycel up' brings it back; delete the home "
     "if you don't want that.",
     command_leave},
    {"down", NULL, "", 0, 0, false, FLAGS(down_flags), "stop this peer",
     "Its runs continue without it. 'mycel up' starts it again.", command_down},
    CLUSTER_COMMANDS,
    {"mine", NULL, "[PEER]", 0, 1, false, NULL, 0, "name your other machines, which share their models",
     "Run it on both machines, each time with the other one's name. From then on, a model that one of them serves "
     "answers on both. 'mycel invite --mine' does the same for a machine that isn't in the "
     "mesh yet. Without a name it lists your machines.",
     command_mine},
    {"mine", "ls", "", 0, 0, false, NULL, 0, "list your other machines", NULL, command_mine_ls},
    {"mine", "rm", "PEER", 1, 1, false, NULL, 0, "remove a machine from yours", NULL, command_mine_remove},
    {"lend", NULL, "WHAT", 0, 1, false, FLAGS(lend_flags), "show or change what this peer does for others",
     "Without arguments it shows the current settings. WHAT is models, tasks, render, tasks,render or none (it "
     "computes only for you), as in 'mycel up --lend'. Changes apply at once and survive restarts, until you "
     "change the same setting in mycel.conf or in the flags of 'mycel up'. Other settings stay as they are.",
     command_lend},
    DRAIN_COMMANDS,
    {"lend", "resume", "", 0, 0, false, NULL, 0, "continue", NULL, command_lend_resume},
    {"lend", "reset", "", 0, 0, false, NULL, 0, "return to the settings of 'up' and mycel.conf", NULL,
     command_lend_reset},
    {"status", NULL, "", 0, 0, false, FLAGS(status_flags), "show this peer's health and activity",
     "Problems come first, each with its cause and a remedy. Exit status 0 when healthy, else 1. --wait also waits for "
     "the peer to start; after --timeout the exit status is 5.\n"
     "Other members' problems follow this peer's own, and don't change its health. --all shows every member's, and "
     "exits with 1 if any member fails or is lost.",
     command_status},
    {"doctor", NULL, "PEER|FILE", 0, 1, false, FLAGS(doctor_flags), "find problems and their remedies",
     "Checks the home, the daemon, its port and reachability, clocks, the mesh, runs, disk, limits and GPU "
     "drivers, within seconds. The peer needn't run. Exit status 0: no check failed; 1: one did; 3: none failed, "
     "and no daemon runs.\n"
     "With PEER, it shows that member's checks: for a cluster's administrator, and for your own machines after 'mycel "
     "up --show logs' there.\n"
     "--bundle writes a file for a bug report: the checks' results, status, peers, runs, hardware, settings, "
     "versions and the end of the log. It contains no keys or tokens, and stand-ins such as peer-1 replace names, "
     "ids and addresses.",
     command_doctor},
    {"hw", NULL, "PEER", 0, 1, false, FLAGS(hw_flags), "show a machine's CPUs, memory and GPUs, and their use",
     "Unusable devices are listed with the reason. While the peer runs, it also shows the work on each device. "
     "Speeds are those of matrix products in repro-fp32 and of memory; the home stores them. With PEER, it shows "
     "that member's hardware. Run --test once with a new GPU, driver or mycel: training uses a GPU's matrix units only "
     "after it has passed.",
     command_hw},
    {"logs", NULL, "PEER", 0, 1, false, FLAGS(logs_flags), "show the end of this peer's log, or of a member's",
     "Another member's log is for a cluster's administrator, and for your own machines after 'mycel up --show logs' "
     "there. They get its last 40 kB at most.",
     command_logs},
    {"peers", NULL, "", 0, 0, false, NULL, 0, "list the mesh's peers that this one knows", NULL, command_peers},
    {"peers", "forget", "[PEER]", 0, 1, false, FLAGS(forget_flags), "take departed members off the lists",
     "On a founder or sponsor it holds for all members, elsewhere for this peer. Forgotten members are no heirs. Their "
     "objects and votes stay, and a member that returns is listed again: 'mycel council shut-out' excludes one.",
     command_peers_forget},
    {"ping", NULL, "[PEER]", 0, 1, false, FLAGS(ping_flags), "measure the round-trip time to a peer, by name or id",
     "Exit status 0: all pings were answered; 7: some; 5: none. --path sends up to 6 MB each way, within the limits of "
     "--upload and --relay, and exits with 5 if there is no link.",
     command_ping},
    {"top", NULL, "RUN", 0, 1, false, FLAGS(top_flags), "live view of all members, their load and their work",
     "With RUN, it shows that run or torchrun job: members, progress and curves, also as --json.\n"
     "Keys: arrows select a row, Enter shows its details, / filters, s sorts, 1 to 5 and Tab change the view, ? shows "
     "help, q quits. If stdout isn't a terminal, it prints once and exits.",
     command_top},
    {"map", NULL, "", 0, 0, false, FLAGS(map_flags), "draw a map of the mesh",
     "Peers are drawn within their hosts and sites; distances show round-trip times. Members that don't report "
     "their links within a second are paler. The same snapshot gives the same picture.",
     command_map},
    {"open", NULL, "[ID]", 0, 1, false, FLAGS(open_flags), "use mycel in your browser",
     "Chat, train models, invite friends, download models, and watch the mesh. The page works only on this "
     "machine and only for you, and does what the commands do (docs/inspect.md). Ctrl-C closes it; so do 15 minutes "
     "without use. With an ID, it opens at that task.",
     command_open},
    RECORD_COMMANDS,
    {"council", NULL, "", 0, 0, false, NULL, 0, "proposals and votes of the mesh's members", NULL, command_council_ls},
    {"council", "propose", "WHAT OF [TO]", 1, 3, false, FLAGS(propose_flags), "make a proposal to all members",
     "end RUN             cancel a run, or a task by its id\n"
     "adopt OBJECT        give a stored object a name in the whole mesh (--name)\n"
     "drop NAME           remove such a name\n"
     "admit WHOM          invite a new member\n"
     "shut-out PEER       exclude a member\n"
     "sponsor PEER        allow a member to invite others\n"
     "unsponsor PEER      forbid it again\n"
     "trust yes|no        whether a founder signs decisions about members\n"
     "rounds RUN N        set the number of a public run's rounds\n"
     "deadline RUN TIME   set the time for each of its rounds\n"
     "vouch OWNER=ID,..   name the owners of a public mesh's guests\n"
     "unvouch ID,..       take that back\n"
     "mirrors URL,..      name web servers that its guests may use, or: none\n"
     "honest RUN N        set the number of honest guests that a public run counts on\n"
     "back RUN ROUND      take a public run back to before that round\n"
     "replace PEER CARD   replace a steward by the holder of a card\n"
     "To propose a run, use 'mycel train --propose'; with --from RUN it replaces a run in progress. If more than "
     "half of the members agree, every peer carries out the decision (docs/mesh.md). A public mesh has only runs, "
     "end and the last eight. They take more than two thirds of the stewards, whose votes are final.",
     command_council_propose},
    {"council", "vote", "ID yes|no", 2, 2, false, NULL, 0, "vote; the last one counts (public mesh: the first)", NULL,
     command_council_vote},
    {"council", "heirs", "PEER...|auto|none", 0, 8, false, NULL, 0, "choose who may invite if the founder is lost",
     "If the only founder's peer is away for 14 days, its heirs may invite others (docs/mesh.md). The founder "
     "names them: members, 'auto' for the first three that it admitted, or 'none'.",
     command_council_heirs},
    {"council", "shut-out", "PEER", 1, 1, false, NULL, 0, "exclude a member without a vote",
     "For founders and sponsors. The excluded member can join again with a new home and a new invitation.",
     command_council_shut_out},
    {"council", "ls", "", 0, 0, false, NULL, 0, "list proposals, with votes and deadlines", NULL, command_council_ls},
    {"credits", NULL, "[DIR]", 0, 1, false, FLAGS(credits_flags), "show what each member gave to runs, and used",
     "Counts decided work, with the same result on each peer that knows the same runs. Credits can't be spent or "
     "sold (docs/lending.md). With a record's folder, it lists that run's trainers, and needs no peer.",
     command_credits},
    {"trace", NULL, "RUN", 0, 1, false, FLAGS(trace_flags), "show a round on a time line, and its slowest peer",
     "The first line names the slowest peer, its slowest activity, and the delay. Members that don't report "
     "within a second are listed. Peers store the last 8 rounds. The file of --as perfetto opens in "
     "ui.perfetto.dev.",
     command_trace},
    {"store", NULL, "", 0, 0, false, NULL, 0, "files that all members share and store together",
     "An object is a file or folder with a name that all members see. Two peers store it, on different hosts if "
     "possible. If one is lost, another peer makes a new copy. If two members use the same name, add the "
     "member's: anna/letters.",
     NULL},
    {"store", "put", "FILE|FOLDER", 1, 1, false, FLAGS(put_flags), "store a file or folder in the mesh",
     "Waits until there are enough copies; - is standard input. After Ctrl-C the peer continues (exit status "
     "130). Exit status 7: no other peer has enough space, or, with --each, some files aren't stored.",
     command_store_put},
    {"store", "get", "NAME|HASH", 1, 1, false, FLAGS(get_flags), "write an object to a file or folder",
     "Downloads from all peers with a copy in parallel, and verifies each chunk. After Ctrl-C, the same command "
     "continues the download.",
     command_store_get},
    {"store", "ls", "", 0, 0, false, FLAGS(ls_flags), "list objects, with their copies and owners", NULL,
     command_store_ls},
    {"store", "pin", "NAME|HASH", 1, 1, false, NULL, 0, "always keep a copy on this peer", NULL, command_store_pin},
    {"store", "unpin", "NAME|HASH", 1, 1, false, NULL, 0, "undo 'store pin'", NULL, command_store_unpin},
    {"store", "rm", "NAME|HASH", 1, 1, false, NULL, 0, "delete an object that this peer stored",
     "All copies are deleted, unless another member wants to keep the object.", command_store_rm},
    TASK_COMMANDS,
    KERNEL_COMMANDS,
    JOB_COMMANDS,
    TORCHRUN_COMMAND,
    {"render", NULL, "FILE.blend", 1, 1, false, FLAGS(render_flags),
     "render a film's frames with the members' Blenders",
     "Peers that were started with 'mycel up --lend render' render the frames, all with the same version of "
     "Blender and without scripts. Textures, linked files and baked caches are included. If it stops, also by "
     "Ctrl-C (exit status 130), the same command continues. Exit status 7: some frames failed.",
     command_render},
    {"data", NULL, "", 0, 0, false, NULL, 0, "name texts for training, offer data to members", NULL, command_data_ls},
    OFFER_COMMANDS,
    {"lab", NULL, "", 0, 0, false, NULL, 0, "run a test mesh of several peers on this machine",
     "Peer K has the home HOME/lab/K. Repeat 'lab up' to restart peers that ended.", NULL},
    {"lab", "up", "N", 1, 1, false, FLAGS(lab_up_flags), "start N peers and wait until all see each other",
     "The limits and --http are stored in HOME/lab/mycel.conf and HOME/lab/K/mycel.conf, for later starts.",
     command_lab},
    {"lab", "down", "", 0, 0, false, NULL, 0, "stop all peers of the lab", NULL, command_lab},
    {"lab", "status", "", 0, 0, false, NULL, 0, "list the peers with their state and port", NULL, command_lab},
    {"lab", "run", "", 0, 0, true, FLAGS(lab_run_flags), "run a command as one of the peers",
     "The command after -- runs with MYCEL_HOME set to that peer's home, and with mycel on the PATH:\n"
     "mycel lab run --peer 2 -- mycel peers",
     command_lab},
    {"lab", "restart", "K", 1, 1, false, FLAGS(lab_restart_flags), "restart peer K", NULL, command_lab},
    {"lab", "public", "", 0, 0, false, NULL, 0, "show a public run with a cheat",
     "Four stewards, 28 honest guests and a cheat train a tiny model, and then an outsider replays its record. It "
     "replaces HOME/lab-public, where the record stays.",
     command_lab},
    {"lab", "unconfine", "[K]", 0, 1, false, FLAGS(lab_unconfine_flags), "do without a sandbox", args_internal,
     command_lab},
    {"lab", "kill", "K", 1, 8, false, NULL, 0, "kill peers by SIGKILL: K or A..B, several if you like", NULL,
     command_lab},
    {"lab", "stop", "K", 1, 8, false, NULL, 0, "suspend peers: they are alive, but silent", NULL, command_lab},
    {"lab", "cont", "K", 1, 8, false, NULL, 0, "resume suspended peers", NULL, command_lab},
    {"lab", "split", "WHICH", 0, 1, false, NULL, 0, "cut the network between hosts (the first half)",
     "For a lab with --hosts. WHICH is as in 'lab hosts cut'.", command_lab},
    {"lab", "heal", "WHICH", 0, 1, false, NULL, 0, "restore the network", NULL, command_lab},
    {"lab", "hosts", "", 0, 0, false, NULL, 0, "virtual hosts made of network namespaces",
     "Host K is the network namespace mycel-TAG-K, with the address 10.77.0.K on its device eth0; 'ip netns exec "
     "mycel-TAG-K CMD' runs a program there. Needs root. WHICH selects connections: K or A..B those between these "
     "hosts and all others, A-B those between the two, in both directions, and 'A->B' only from the first to the "
     "second. A and B may be ranges like 1..4.",
     NULL},
    {"lab", "hosts up", "H", 1, 1, false, FLAGS(hosts_up_flags), "create H hosts in an isolated network",
     "Existing hosts stay and get these limits. Cut connections are restored.", command_lab},
    {"lab", "hosts down", "", 0, 0, false, FLAGS(hosts_flags), "remove the hosts and end their processes",
     "Also removes the remains of a killed command.", command_lab},
    {"lab", "hosts list", "", 0, 0, false, FLAGS(hosts_list_flags), "list the hosts and their limits", NULL,
     command_lab},
    {"lab", "hosts cut", "WHICH", 1, 1, false, FLAGS(hosts_flags), "cut connections silently",
     "mycel lab hosts cut 1..16       a split: these from all others\n"
     "mycel lab hosts cut 3           a black hole\n"
     "mycel lab hosts cut '3->1..2'   one way only",
     command_lab},
    {"lab", "hosts heal", "WHICH", 0, 1, false, FLAGS(hosts_flags), "restore connections (all)", NULL, command_lab},
    {"lab", "hosts delay", "TIME|none [WHICH]", 1, 2, false, FLAGS(hosts_flags), "set the one-way latency", NULL,
     command_lab},
    {"lab", "hosts rate", "RATE|none [WHICH]", 1, 2, false, FLAGS(hosts_flags),
     "limit the bandwidth of hosts, per direction", NULL, command_lab},
    {"lab", "hosts loss", "P|none [WHICH]", 1, 2, false, FLAGS(hosts_flags), "set the packet loss on arrival", NULL,
     command_lab},
    {"lab", "hosts exec", "K", 1, 1, true, FLAGS(hosts_flags), "run a command on host K", NULL, command_lab},
    {"sim", NULL, "", 0, 0, false, FLAGS(sim_flags), "simulate meshes with faults, and check invariants",
     "Runs the same protocol code in virtual time. For a failing seed, it prints the command that replays it.",
     command_bench},
    {"sim", "mesh", "", 0, 0, false, FLAGS(sim_mesh_flags), "simulate only gossip, at any size",
     "Simulates peers without runs on a network with latencies: the cost of broadcasts, failure detection, how "
     "splits heal, and attacks by hostile members. Scenarios: random, broadcast, kill, black-hole, stop, split, "
     "site, mass.",
     command_bench},
    {"sim", "audits", "", 0, 0, false, FLAGS(sim_audits_flags), "simulate audits and accusations",
     "Fails if the number of audits is more than three standard deviations off the formula, or an honest member "
     "is accused.",
     command_bench},
    {"sim", "store", "", 0, 0, false, FLAGS(sim_store_flags), "simulate the store while peers leave permanently",
     "An object may be lost only if all peers with a copy leave before a new copy is complete. Also prints the "
     "expected number of losses (docs/store.md).",
     command_bench},
    {"sim", "tasks", "", 0, 0, false, FLAGS(sim_tasks_flags), "simulate one task on very many peers",
     "Some peers leave during the task, including the one that started it. Each part must count once, for the "
     "same worker on all peers.",
     command_bench},
    {"sim", "steps", "", 0, 0, false, FLAGS(sim_steps_flags), "simulate steps over resident shards",
     "Messages get lost, and peers crash, stall, join and drop shards. Each shard must count once.", command_bench},
    {"sim", "ephemeral", "", 0, 0, false, FLAGS(sim_ephemeral_flags), "simulate members that come and go",
     "Batch jobs join five lasting members, and leave or are killed. No object or decision may be lost.",
     command_bench},
    {"sim", "public", "", 0, 0, false, FLAGS(sim_public_flags), "simulate a public run under attack",
     "Of 7 stewards 2 lie, and false keys copy, collude, withhold and flood. No wrong unit with an honest copy may be "
     "summed, and no honest guest excluded. The scenarios are attack, slow, stall, vouched, mirror, differs, 2.0, "
     "thin, formula, bytes, motions, proof, away, faulty, restart, rest, empty and full.",
     command_bench},
    {"sim", "life", "", 0, 0, false, FLAGS(sim_life_flags), "simulate very many jobs that come and go",
     "Four peers make groups, tasks, runs and proposals, and restart. No job may be refused or come back, and "
     "the peers' state must not grow.",
     command_bench},
    {"bench", NULL, "WHAT", 0, 8, false, FLAGS(bench_flags), "run benchmarks",
     "WHAT: gemm, kernels, step (these three: all), learn, tokens, units, answer, kernel, map, mesh, tasks, link or "
     "aggregate.",
     command_bench},
    {"conf", NULL, "", 0, 0, false, FLAGS(conf_flags), "show the settings and where they come from",
     "A key is a flag of 'mycel up', 'mycel join' or 'mycel init'. The first source that has it wins: the command "
     "line, MYCEL_KEY in the environment, HOME/mycel.conf, /etc/mycel/mycel.conf (MYCEL_CONF names another file), "
     "the settings of a cluster file, and last the settings that the home has stored.",
     command_conf},
    {"version", NULL, "", 0, 0, false, NULL, 0, "show the version, libraries and kernels", NULL, command_version},
    {"completion", NULL, "bash|zsh|fish", 0, 1, false, FLAGS(completion_flags), "print a shell's completion script",
     "For bash: eval \"$(mycel completion bash)\". The Debian package installs all three. They also complete the "
     "names of runs, peers, models and objects, which they ask the peer for.",
     command_completion},
    {"help", NULL, "[VERB]", 0, 3, false, FLAGS(help_flags), "show this list, or a command's help", NULL, command_help},
};

static const struct command_group groups[] = {
    {"Start or join a mesh", "open init invite join up down rename leave cluster mine lend conf"},
    {"Compute and store", "task kernel cc job torchrun render store data"},
    {"Inspect it", "status doctor peers ping top map hw logs"},
    {"Decide and account", "council credits record"},
    {"Train language models", "train runs trace model"},
    {"Use language models", "chat generate serve"},
    {"Test and measure", "lab sim bench"},
    {"About mycel", "version completion help"},
};

struct command_table command_table = {
    .commands = commands,
    .count = sizeof commands / sizeof commands[0],
    .groups = groups,
    .group_count = sizeof groups / sizeof groups[0],
    .common = common,
    .common_count = sizeof common / sizeof common[0],
};

static bool is_row(const struct command *row, const char *verb, const char *sub)
{
    return strcmp(row->verb, verb) == 0 && (sub ? row->sub && strcmp(row->sub, sub) == 0 : !row->sub);
}

void commands_insert(const struct command_rows *more)
{
    enum { ROWS_MAX = 192 };
    static struct command rows[ROWS_MAX];
    const size_t count = command_table.count;
    check(count + more->count <= ROWS_MAX);
    memmove(rows, command_table.commands, count * sizeof *rows);
    size_t at = 0;
    while (at < count && !is_row(&rows[at], more->before_verb, more->before_sub)) at++;
    check(at < count);
    memmove(rows + at + more->count, rows + at, (count - at) * sizeof *rows);
    memcpy(rows + at, more->rows, more->count * sizeof *rows);
    command_table.commands = rows;
    command_table.count += more->count;
}
