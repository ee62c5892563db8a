// Table of all troubles that `mycel doctor` knows, with cause and remedy. `status` uses it for its health lines, and
// docs/reference/troubles.md is generated from it. {word} in a text is a placeholder for a value.
#ifndef NODE_DOCTOR_CHECKS_TABLE_H
#define NODE_DOCTOR_CHECKS_TABLE_H

#include "node/doctor/apparmor_cure.h"

// X(NAME, name for the user): in the order of checking and reporting.
#define CHECKS(X)                 \
    X(HOME, "home")               \
    X(KEY, "key")                 \
    X(CERTIFICATE, "certificate") \
    X(DAEMON, "daemon")           \
    X(PORT, "port")               \
    X(ADDRESS, "address")         \
    X(CLOCK, "clock")             \
    X(MESH, "mesh")               \
    X(RUNS, "runs")               \
    X(DISK, "disk")               \
    X(LIMITS, "limits")           \
    X(DEVICES, "devices")

// X(NAME, its name in JSON, check, state, cause, remedy). FAIL: something doesn't work; WARN: it still works.
#define TROUBLES(X)                                                                                                    \
    X(HOME_NONE, "home-none", HOME, WARN, "there is no peer in {home}",                                                \
      "`mycel init NAME` starts a mesh, `mycel join TOKEN` joins one")                                                 \
    X(HOME_CLOSED, "home-closed", HOME, FAIL, "the home {home} cannot be used: {why}",                                 \
      "check it with `ls -ld {home}`: it must belong to the user who runs mycel, and its disk must be writable")       \
    X(HOME_OPEN, "home-open", HOME, WARN, "other users can write to the home {home} (mode {mode})",                    \
      "`chmod 700 {home}`")                                                                                            \
    X(HOME_DAMAGED, "home-damaged", HOME, FAIL, "{file} in {home} is damaged: {why}",                                  \
      "restore it from a backup, or ask for an invitation and join with a new home")                                   \
    X(CONF_WRONG, "conf-wrong", HOME, FAIL, "mycel.conf is invalid: {why}",                                            \
      "correct it, else the peer doesn't start; `mycel conf` shows the settings in force")                             \
    X(KEY_OPEN, "key-open", KEY, FAIL, "other users can read the key {home}/key, or own it (mode {mode})",             \
      "`chmod 600 {home}/key` if nobody can have read it; otherwise join again with a new home")                       \
    X(KEY_TWICE, "key-twice", KEY, FAIL, "a second peer runs with the same key, in a copy of this home",               \
      "stop one of them with `mycel down`; to add a peer, use `mycel invite` and join with a new home")                \
    X(CERTIFICATE_EXPIRED, "certificate-expired", CERTIFICATE, FAIL, "its certificate expired {ago} ago",              \
      "check the clock with `date`; if it is right, ask a member for a new token (`mycel invite`) and join with a "    \
      "new home")                                                                                                      \
    X(CERTIFICATE_EXPIRING, "certificate-expiring", CERTIFICATE, WARN, "its certificate expires in {in}",              \
      "before that, ask a member for a new token (`mycel invite`) and join with a new home")                           \
    X(CERTIFICATE_REVOKED, "certificate-revoked", CERTIFICATE, FAIL, "its certificate was revoked ({who} says so)",    \
      "ask a founder of the mesh for the reason; to come back, join with a new token and a new home")                  \
    X(CERTIFICATE_DISPUTED, "certificate-disputed", CERTIFICATE, FAIL, "{who} says that its certificate has expired",  \
      "compare both clocks (`date -u`); if they agree, join with a new token and a new home")                          \
    X(CERTIFICATE_OTHER, "certificate-other", CERTIFICATE, FAIL, "its certificate doesn't fit this home: {why}",       \
      "key, charter and certificate in {home} must belong to the same peer: restore all three from one backup")        \
    X(CLUSTER_EXPIRING, "cluster-expiring", CERTIFICATE, WARN, "the cluster file and its members expire in {in}",      \
      "before that, `mycel cluster rotate` on the administrator, then `mycel up --cluster FILE` on each machine")      \
    X(CLUSTER_EXPIRED, "cluster-expired", CERTIFICATE, FAIL, "its cluster file expired {ago} ago",                     \
      "check the clock with `date`; if it is right, get a new file, and run `mycel up --cluster FILE`")                \
    X(CLUSTER_ROTATED, "cluster-rotated", CERTIFICATE, FAIL,                                                           \
      "its cluster file was rotated without this peer, or the peer was shut out ({who} says so)",                      \
      "get the new file from the cluster's administrator, and run `mycel up --cluster FILE`")                          \
    X(STEWARD_REPLACED, "steward-replaced", CERTIFICATE, FAIL, "the other stewards have replaced this peer by a vote", \
      "stop it with `mycel down`; to take part as a guest, run `mycel join LINK` with a new home")                     \
    X(DAEMON_NONE, "daemon-none", DAEMON, WARN, "no daemon runs in {home}", "`mycel up --detach` starts it")           \
    X(DAEMON_STOPPED, "daemon-stopped", DAEMON, FAIL, "the daemon (process {pid}) is stopped", "`kill -CONT {pid}`")   \
    X(DAEMON_DISK, "daemon-disk", DAEMON, FAIL, "the daemon (process {pid}) waits for the disk of {home}",             \
      "check the disk with `dmesg`, or the file server; the other peers continue, and this one returns when its "      \
      "disk does")                                                                                                     \
    X(DAEMON_STARVED, "daemon-starved", DAEMON, FAIL, "the daemon (process {pid}) gets no processor time",             \
      "`top` shows the programs that take it; stop some, or start the peer without `nice` and a CPU quota")            \
    X(DAEMON_SILENT, "daemon-silent", DAEMON, FAIL, "the daemon (process {pid}) did not answer within 1 s ({doing})",  \
      "try again in a moment; if it still doesn't answer, `kill {pid}` and `mycel up --detach`; the reason may be "    \
      "in {home}/log")                                                                                                 \
    X(DAEMON_ELSEWHERE, "daemon-elsewhere", DAEMON, FAIL, "{home} is in use on another machine or container, {host}",  \
      "run this command there; machines that share a disk need a home each")                                           \
    X(DAEMON_APART, "daemon-apart", DAEMON, FAIL,                                                                      \
      "a daemon (process {pid}) runs in this home, but its socket isn't {path}",                                       \
      "run this command where the daemon runs: on its machine, in its container, with its XDG_RUNTIME_DIR")            \
    X(PORT_IN_USE, "port-in-use", PORT, FAIL, "port {port} is in use by {who}",                                        \
      "stop that program, or use `mycel up --listen HOST:PORT` with another port")                                     \
    X(PORT_NOT_HERE, "port-not-here", PORT, FAIL,                                                                      \
      "it can't listen on {listen}, since this machine has no such address",                                           \
      "`mycel up --listen 0.0.0.0:PORT`, or use an address that `ip address` shows")                                   \
    X(PORT_FORBIDDEN, "port-forbidden", PORT, FAIL, "it isn't allowed to listen on {listen}: {why}",                   \
      "`mycel up --listen HOST:PORT` with a port above 1023")                                                          \
    X(PORT_CLOSED, "port-closed", PORT, FAIL, "port {port} does not answer, even on this machine: {why}",              \
      "open it in this machine's firewall (`nft list ruleset`), or `mycel down` and `mycel up --detach`")              \
    X(ADDRESS_CLOSED, "address-closed", ADDRESS, WARN, "other peers can't connect to this one at {addresses}: {why}",  \
      "open TCP port {port} in the firewall and forward it in the router (`mycel up --map-port` asks the router), "    \
      "or name the right address by --advertise HOST:PORT")                                                            \
    X(BULK_CLOSED, "bulk-closed", ADDRESS, WARN,                                                                       \
      "others reach port {port}, but not port {bulk} for bulk data: members that nobody reaches can't meet here",      \
      "forward TCP port {bulk} in the router and open it in the firewall, as port {port}")                             \
    X(GATEWAY_REFUSES, "gateway-refuses", ADDRESS, WARN, "the router refuses to forward a port (--map-port): {why}",   \
      "forward TCP port {port} in the router's settings, or start `mycel up` without --map-port")                      \
    X(DHT_SILENT, "dht-silent", ADDRESS, WARN, "members at new addresses can't be found (--find dht): {why}",          \
      "allow outgoing UDP in the firewall, and check that DNS works; or start `mycel up` without --find")              \
    X(WSL_APART, "wsl-apart", ADDRESS, WARN, "this is WSL2 with NAT networking: others can't dial this peer",          \
      "set `networkingMode=mirrored` under `[wsl2]` in Windows' .wslconfig, and open the port in its firewall "        \
      "(docs/install.md); or leave it: this peer connects to the others")                                              \
    X(CLOCK_OFF, "clock-off", CLOCK, FAIL, "this machine's clock is {offset} those of {count} peers",                  \
      "set it with `timedatectl set-ntp true` or `date -s`; certificates and tokens depend on it")                     \
    X(CLOCK_DIFFERS, "clock-differs", CLOCK, FAIL, "this machine's clock is {offset} the one of {who}",                \
      "find out which of the two is wrong (`date -u`), and set it: `timedatectl set-ntp true`")                        \
    X(CLOCK_PEER, "clock-peer", CLOCK, WARN, "its clock is {offset} this machine's, with which {count} more agree",    \
      "set it there: `timedatectl set-ntp true`, or `date -s`")                                                        \
    X(CLOCK_BEHIND, "clock-behind", CLOCK, WARN,                                                                       \
      "this machine's clock is at least {offset} behind, or {what} was made by a clock that was ahead",                \
      "check `date -u`, and set the wrong clock: `timedatectl set-ntp true`; once other members answer, doctor "       \
      "compares their clocks")                                                                                         \
    X(MESH_WRONG, "mesh-wrong", MESH, FAIL, "{who} at {address} belongs to another mesh than this home",               \
      "join that mesh with a new home: `mycel --home DIR join TOKEN`")                                                 \
    X(MESH_STRANGER, "mesh-stranger", MESH, FAIL,                                                                      \
      "at {address}, a program with another key answers, not {who}: a peer of another mesh, or no peer at all",        \
      "ask for the current address of {who}; if its owner has founded a new mesh, join that with a new token and "     \
      "--home")                                                                                                        \
    X(MESH_NOBODY, "mesh-nobody", MESH, FAIL, "no member of the mesh has answered yet",                                \
      "check that the inviting peer runs, and that this machine can reach its port")                                   \
    X(MESH_ALONE, "mesh-alone", MESH, FAIL, "this peer should have members, but has had no link for {time}: {why}",    \
      "check that the other machines run and aren't overloaded, and that this one reaches their ports for links; "     \
      "this peer keeps dialling")                                                                                      \
    X(STEWARDS_FEW, "stewards-few", MESH, FAIL,                                                                        \
      "only {count} of {known} stewards are within reach, and every round and vote needs {quorum}",                    \
      "check this machine's network; if it works, the run waits until their owners start them")                        \
    X(SEEDS_SILENT, "seeds-silent", MESH, WARN, "no seed of the cluster answers ({why})",                              \
      "start a seed, and open both of its TCP ports, the one for links and the next; this peer keeps asking")          \
    X(MESH_SPLIT, "mesh-split", MESH, FAIL,                                                                            \
      "{count} of {known} peers were lost within {span} ({names}), {ago} ago{where}",                                  \
      "if they were stopped, start them again; else check the network between you: both sides keep trying, and the "   \
      "mesh heals by itself")                                                                                          \
    X(MESH_OLDER, "mesh-older", MESH, WARN, "members with an older release can't talk to mycel {version}: {names}",    \
      "install this release there, and restart their peers; this peer then finds them. It keeps their data, but they " \
      "take it for lost: they drop its tasks' results after 7 days, replace an upgraded founder by heirs after 14, "   \
      "delete its stored objects after 30, and hear of no shut-out. So first upgrade the heirs, and the members "      \
      "that store your objects")                                                                                       \
    X(MESH_NEWER, "mesh-newer", MESH, WARN, "members with a newer release can't talk to mycel {version}: {names}",     \
      "install their release here, and restart this peer")                                                             \
    X(MESH_RELEASE, "mesh-release", MESH, WARN, "{who} at {address} runs another release than mycel {version}",        \
      "install the newer of the two releases on the other machine, and restart its peer")                              \
    X(MESH_OFFLINE, "mesh-offline", MESH, FAIL,                                                                        \
      "this machine seems to be offline: no peer outside of its network has answered for {time}",                      \
      "check whether you can open a web page; if not, check the cable or Wi-Fi and the router; then the mesh heals "   \
      "by itself")                                                                                                     \
    X(MEMBER_EXPIRED, "member-expired", MESH, WARN,                                                                    \
      "its certificate has expired, by this machine's clock, so it can't connect",                                     \
      "compare both clocks (`date -u`); if they agree, let it join again with a new token: `mycel invite`")            \
    X(MEMBER_DEAD, "member-dead", MESH, WARN, "dead for {time}: no member can reach it",                               \
      "start it again with `mycel up` there, or check its network")                                                    \
    X(MEMBER_SUSPECT, "member-suspect", MESH, WARN, "suspect for {time}: it hasn't answered recently",                 \
      "wait some seconds")                                                                                             \
    X(MEMBER_SLOW, "member-slow", MESH, WARN,                                                                          \
      "slow: its machine answers, but its process doesn't, so it gets no work",                                        \
      "it returns as soon as it answers; if this repeats, look for overload, swapping or a stopped process there")     \
    X(MEMBER_HUNG, "member-hung", MESH, WARN, "its process hangs: its machine accepts connections, but it is silent",  \
      "`mycel doctor` there says why; continue it with `kill -CONT`, or end it and start it again")                    \
    X(MEMBER_COPIED, "member-copied", MESH, FAIL, "a second peer runs with the same key, in a copy of its home",       \
      "stop one of them with `mycel down`; to add a peer, use `mycel invite` and join with a new home")                \
    X(NAME_TWICE, "name-twice", MESH, WARN, "another member has the same name, so commands need this one's id, {id}",  \
      "give one of them another name: `mycel rename NAME` there")                                                      \
    X(TASK_LEFT_OUT, "task-left-out", RUNS, WARN, "it is left out of a task, since it fails parts that others finish", \
      "`mycel task show ID` names the task's workers; install there what its program lacks; the peer tries one "       \
      "part an hour")                                                                                                  \
    X(MEMBER_UNFIT, "member-unfit", RUNS, FAIL, "it cannot train in a run",                                            \
      "`mycel status` there says why; often it needs more memory: `mycel up --memory SIZE`")                           \
    X(MEMBER_OTHER, "member-other", MESH, WARN, "it reports problem {code}, which this version doesn't know",          \
      "`mycel status` there says what it is")                                                                          \
    X(PATH_MTU, "path-mtu", MESH, WARN, "packets above {size} bytes are lost on the way {way} {others}: wrong MTU",    \
      "set the same MTU on the machines, switches and tunnels in between (`ip link set DEVICE mtu {size}`), or let "   \
      "ICMP through")                                                                                                  \
    X(PATH_ONE_WAY, "path-one-way", MESH, WARN, "packets {way} {others} are lost, but those the other way arrive",     \
      "check the firewalls (`nft list ruleset`) and routes (`ip route get ADDRESS`) of both ends")                     \
    X(PATH_SLOW, "path-slow", MESH, WARN,                                                                              \
      "its connection is slow: data {way} {others} waits, at {rate} kbit/s or less",                                   \
      "check its cable or Wi-Fi, and traffic limits (`tc qdisc`); `mycel ping PEER --path` measures the line")         \
    X(PATH_LOSS, "path-loss", MESH, WARN, "packets between it and {others} are lost: {percent} % are sent again",      \
      "check its cable, switch port or Wi-Fi, and the errors of its network card (`ip -s link`)")                      \
    X(PATH_BULK, "path-bulk", MESH, WARN,                                                                              \
      "its port {port} for bulk data is closed to {others}, so transfers are slow",                                    \
      "open TCP port {port} in its firewall")                                                                          \
    X(CLOCK_APART, "clock-apart", CLOCK, WARN, "its clock is {offset} that of {others}",                               \
      "compare them (`date -u`), and set the wrong one: `timedatectl set-ntp true`")                                   \
    X(LEND_SHARED, "lend-shared", MESH, WARN, "--lend-to lends to nobody by this name, since several members had it",  \
      "give --lend-to the id of the member that you mean; the name belongs to {ids}")                                  \
    X(LEND_NAMESAKE, "lend-namesake", MESH, WARN, "--lend-to means an earlier member of this name, which is gone",     \
      "to lend to another one, give --lend-to its id; the name belongs to {ids}")                                      \
    X(LEND_DAMAGED, "lend-damaged", MESH, WARN, "--lend-to lends to nobody by this name: HOME/borrowers is damaged",   \
      "restore that file, or delete it to bind all names anew, and restart the peer; the name belongs to {ids}")       \
    X(FOUNDER_ALONE, "founder-alone", MESH, WARN,                                                                      \
      "only this peer can invite others: if you lose its machine, nobody can join any more",                           \
      "`mycel council heirs auto` names members who can invite after 14 days without it; also back up its home on "    \
      "another machine (docs/mesh.md)")                                                                                \
    X(FOUNDER_MISSED, "founder-missed", MESH, WARN,                                                                    \
      "away for {time}, and nobody else can invite yet; after 14 days, {heirs} can",                                   \
      "start it again, or restore its home from a backup; `mycel council heirs` shows the progress")                   \
    X(FOUNDER_AWAY, "founder-away", MESH, WARN,                                                                        \
      "away for {time}, and nobody else can invite: until it returns, nobody can join",                                \
      "start it again, or restore its home from a backup; if there is none, found a new mesh (docs/mesh.md)")          \
    X(RUN_STALLED, "run-stalled", RUNS, FAIL, "run {run} waits for it: it {cause}", "{remedy}")                        \
    X(PUBLIC_UNFIT, "public-unfit", RUNS, FAIL, "it cannot work for the public run: {why}",                            \
      "it tries again by itself")                                                                                      \
    X(GUEST_WRONG, "guest-wrong", RUNS, FAIL, "its device computes wrongly: a result differs from the stewards' own",  \
      "run `mycel hw --test`")                                                                                         \
    X(STEWARD_DIFFERS, "steward-differs", RUNS, FAIL, "a result of this steward differs from the stewards' verdict",   \
      "run `mycel hw --test` on it")                                                                                   \
    X(RUN_UNFIT, "run-unfit", RUNS, FAIL, "it cannot train in run {run}: {why}",                                       \
      "`mycel down`, then `mycel up --memory SIZE` with more; or train a smaller model")                               \
    X(DISK_FULL, "disk-full", DISK, FAIL, "its disk is full: {free} free of {size} for {home}",                        \
      "free some space there; a peer that can't store its votes doesn't vote, and resumes by itself")                  \
    X(DISK_REFUSES, "disk-refuses", DISK, FAIL, "its disk refuses writes ({why}): it does not vote",                   \
      "free some space on the disk of its home; it resumes by itself")                                                 \
    X(DISK_LOW, "disk-low", DISK, WARN, "its disk is nearly full: {free} free of {size} for {home}",                   \
      "free some space there: each round stores parameters, moments and updates")                                      \
    X(LIMIT_REACHED, "limit-reached", LIMITS, WARN, "at most {most} {what}: {count} refused, the last {ago} ago",      \
      "{remedy}")                                                                                                      \
    X(LIMIT_FILES, "limit-files", LIMITS, WARN,                                                                        \
      "only {have} open files are allowed; with many peers, it needs {want}",                                          \
      "`ulimit -n {want}` before `mycel up`, or LimitNOFILE={want} in the service")                                    \
    X(FILES_USED_UP, "files-used-up", LIMITS, FAIL,                                                                    \
      "it has too many open files, with a limit of {have}: its links, writes and programs may fail",                   \
      "restart it after `ulimit -n 8192`, or with LimitNOFILE=8192 in the service")                                    \
    X(LIMIT_LOCKED, "limit-locked", LIMITS, WARN,                                                                      \
      "only {have} of locked memory is allowed; GPU drivers may need {want}",                                          \
      "`ulimit -l unlimited` before `mycel up`, or LimitMEMLOCK=infinity in the service")                              \
    X(LIMIT_MEMORY, "limit-memory", LIMITS, WARN, "its control group allows {have} of memory; a peer needs {want}",    \
      "raise the limit: MemoryMax= in the service, --memory of the container")                                         \
    X(LIMIT_CPUS, "limit-cpus", LIMITS, WARN, "it may use only {have} of {size} CPUs",                                 \
      "raise the limit: AllowedCPUs= and CPUQuota= in the service, --cpus of the container, or taskset")               \
    X(CPU_STARVED, "cpu-starved", LIMITS, WARN, "it gets little processor time: {why}",                                \
      "`top` shows the programs that take it; stop some, or start the peer without `nice` and a CPU quota")            \
    X(SANDBOX_NONE, "sandbox-none", LIMITS, WARN, "it accepts tasks, but can't run programs in a sandbox: {why}",      \
      "`apt install bubblewrap libseccomp2 --no-remove`; if they are installed, the system forbids namespaces, and "   \
      "docs/lending.md says how to allow them; the peer checks again within 5 minutes")                                \
    X(SANDBOX_APPARMOR, "sandbox-apparmor", LIMITS, WARN,                                                              \
      "it accepts tasks, but can't run programs in a sandbox: {why}",                                                  \
      "load bubblewrap's profile: `" APPARMOR_INSTALL "`, `" APPARMOR_COPY "`, `" APPARMOR_LOAD                        \
      "`; the peer checks again within 10 seconds")                                                                    \
    X(GPU_WITHDRAWN, "gpu-withdrawn", DEVICES, FAIL, "its GPU {device} is withdrawn: {why}",                           \
      "{remedy}; a GPU that works again is used again")                                                                \
    X(GPU_MISSING, "gpu-missing", DEVICES, WARN, "its GPU {device} is missing: {why}",                                 \
      "{remedy}; a GPU that works again is used again")                                                                \
    X(GPU_LATE, "gpu-late", DEVICES, WARN,                                                                             \
      "its GPU {device} came after the peer's start, and gets only jobs and scripts",                                  \
      "tasks, kernels and models get it after a restart of the peer: `mycel down`, then `mycel up --detach`")          \
    X(GPU_AMD_NODES, "gpu-amd-nodes", DEVICES, WARN,                                                                   \
      "one of its AMD GPUs isn't lent, and ROCm may not start in members' work without that GPU's render node",        \
      "`mycel lend --lend-amd-nodes` shows them all nodes; their programs could then also use that GPU")               \
    X(DEVICE_LOST, "device-lost", DEVICES, FAIL, "its device {device} has failed: {why}; other devices take its work", \
      "check `dmesg`; the peer retries {when}, or at once with `mycel hw --measure`; if that fails, restart the "      \
      "peer, since many drivers reopen a failed card only for a new process")                                          \
    X(DEVICE_OUTVOTED, "device-outvoted", DEVICES, WARN,                                                               \
      "its device {device} was outvoted {ago} ago: two members got other bits for work {work} of {who}",               \
      "run `mycel hw --test`, and check the device's memory, cooling and clock rate; a race in that kernel can be "    \
      "the cause, too; this warning ends after 30 days")                                                               \
    X(GPU_WRONG, "gpu-wrong", DEVICES, FAIL,                                                                           \
      "the GPU {device} isn't used for {work}: its results differ from the CPU's ({checks})",                          \
      "run `mycel hw --test` and report what it prints; once it passes, the GPU is used again; overclocking and heat " \
      "cause this, too")                                                                                               \
    X(GPU_UNITS, "gpu-matrix-units", DEVICES, WARN,                                                                    \
      "the GPU {device} is slower than it could be: a check of its matrix units failed or crashed ({checks})",         \
      "run `mycel hw --test`, which checks them again, and report what it prints")                                     \
    X(GPU_UNTESTED, "gpu-untested", DEVICES, WARN,                                                                     \
      "the GPU {device} hasn't been tested with this mycel and driver; training uses matrix units only after that",    \
      "run `mycel hw --test` (a few minutes at most), and report what it prints")                                      \
    X(GPU_FEW_ROWS, "gpu-few-rows", DEVICES, WARN,                                                                     \
      "the GPU {device} writes tokens slowly: its kernels for few rows failed a check, and others take their place",   \
      "run `mycel hw --test`, which checks them again, and report what it prints")                                     \
    X(GPU_KERNELS, "gpu-kernels", DEVICES, WARN, "the GPU {device} failed with a user's kernel: {why}",                \
      "try `mycel kernel run --here --on gpu`, which needs no sandbox; run `mycel hw --test` again, and report what "  \
      "it prints")                                                                                                     \
    X(GPU_DISPLAY, "gpu-display", DEVICES, WARN, "the GPU {device} is lent, but gets no kernels: it drives a display", \
      "run your own with `mycel kernel run --here --on gpu`; to lend it, log out or connect the display to another "   \
      "GPU; in WSL2 every GPU counts as driving one; `mycel lend --lend-display` lends it anyway")                     \
    X(GPU_UNUSABLE, "gpu-unusable", DEVICES, WARN, "the GPU {device} cannot be used, but others can: {why}",           \
      "leave it, if it is a processor's built-in graphics or an old card")                                             \
    X(COMPILER_NONE, "compiler-none", DEVICES, WARN,                                                                   \
      "there is no compiler for kernels; only a machine that sends them needs one", "to get one: {how}")               \
    X(DRIVER_BROKEN, "driver-broken", DEVICES, FAIL, "the GPU {device} cannot be used: {why}",                         \
      "check `dmesg` and reinstall the vendor's driver; until then the CPU does the work (`mycel hw` lists devices)")  \
    X(DRIVER_FORBIDDEN, "driver-forbidden", DEVICES, WARN, "the GPU {device} cannot be used: {why}",                   \
      "`sudo usermod -aG render,video \"$USER\"`, log in again and restart the peer; with lingering, as after "        \
      "`cluster up`, a login isn't enough: `sudo systemctl restart user@$(id -u)` restarts all your "                  \
      "services; or leave it: the CPU does the work")                                                                  \
    X(DRIVER_MISSING, "driver-missing", DEVICES, WARN, "this machine has {device}, but no driver for it",              \
      "install the vendor's driver, or leave it: the CPU does the work")                                               \
    X(DRIVER_HANGS, "driver-hangs", DEVICES, WARN, "{driver} hasn't answered for {time}, so {effect}",                 \
      "if that lasts, check `dmesg` and restart the machine; `mycel up --gpus none` runs the peer without GPUs")       \
    X(DRIVER_SILENT, "driver-silent", DEVICES, FAIL, "the GPU driver did not answer within {time}",                    \
      "check `dmesg` and restart the machine; `mycel up --gpus none` runs the peer without GPUs")

#endif
