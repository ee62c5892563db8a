// Findings of `mycel doctor`: checks that passed, warn or fail. node/doctor/checks_table.h has a cause and a remedy for
// each trouble. The checks are pure functions from facts to findings (checks_home.c, checks_machine.c, checks_mesh.c);
// node/doctor/doctor.h gathers the facts of this machine, verbs_doctor.c those that the daemon knows. Any thread.
#ifndef NODE_DOCTOR_CHECKS_H
#define NODE_DOCTOR_CHECKS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "core/error.h"
#include "mesh/links.h"
#include "node/doctor/checks_table.h"
#include "node/doctor/dialback.h"
#include "node/home/home.h"

enum check {
#define CHECK_ENUM(name, text) CHECK_##name,
    CHECKS(CHECK_ENUM)
#undef CHECK_ENUM
        CHECK_COUNT
};

enum trouble {
    TROUBLE_NONE,
#define TROUBLE_ENUM(name, ...) TROUBLE_##name,
    TROUBLES(TROUBLE_ENUM)
#undef TROUBLE_ENUM
        TROUBLE_COUNT
};

enum checks_state { CHECKS_PASS, CHECKS_SKIP, CHECKS_WARN, CHECKS_FAIL };

enum { CHECKS_LINES_MAX = 64, CHECKS_TEXT_MAX = 1024, CHECKS_NAME_MAX = 64 };

struct checks_line {
    enum check check;
    enum checks_state state;
    enum trouble trouble;        // TROUBLE_NONE: the check passed, or wasn't possible
    char peer[CHECKS_NAME_MAX];  // the member concerned; "": this peer
    char cause[CHECKS_TEXT_MAX];
    char remedy[CHECKS_TEXT_MAX];  // "": there is no trouble
};

struct checks {
    struct checks_line lines[CHECKS_LINES_MAX];
    uint32_t count, left_out;  // left_out: findings beyond CHECKS_LINES_MAX
};

const char *check_name(enum check check);            // "disk"
const char *checks_state_name(enum checks_state s);  // "pass", "skip", "warn", "fail"
const char *trouble_name(enum trouble trouble);      // "disk-full"

// Adds a trouble of `peer` (NULL: this one). Then come pairs of a placeholder in its texts and the value for it, then
// NULL.
__attribute__((sentinel)) void checks_add(struct checks *c, enum trouble trouble, const char *peer, ...);
// Adds a check that passed, or that wasn't possible.
__attribute__((format(printf, 3, 4))) void checks_pass(struct checks *c, enum check check, const char *format, ...);
__attribute__((format(printf, 3, 4))) void checks_skip(struct checks *c, enum check check, const char *format, ...);
bool checks_has(const struct checks *c, enum check check);  // true: there is a finding of this check, in any state
enum checks_state checks_worst(const struct checks *c);

// {check, state, trouble, peer, cause, remedy}; `trouble` and `remedy` are null if it passed or was skipped.
json_t *checks_line_json(const struct checks_line *line);
// The table of all troubles as the Markdown of docs/reference/troubles.md.
void checks_markdown(FILE *file);

// ---- facts of the home (checks_home.c) ----
struct checks_home_facts {
    const char *home;
    bool there;          // there is a peer in it
    const char *closed;  // why it can't be read or written; NULL: it can
    uint32_t mode, key_mode;
    // errors of reading; certificate: of verifying it against the charter
    enum core_err key, charter, certificate, settings;
    bool certificate_decoded, other_key;             // other_key: it belongs to another key than the home's
    uint64_t now_s, issued_s, expires_s, founded_s;  // founded_s: the charter's time
    bool revoked;                                    // the home's revocations contain its key
    bool enrolled, runs;                             // a cluster file made the certificate; the peer runs
};
void checks_home(struct checks *c, const struct checks_home_facts *f);
// Reports the end of a cluster file, if it is past or near. `ends_s` 0: it has none.
void checks_cluster_end(struct checks *c, uint64_t ends_s, uint64_t now_s);
// For a trouble of this peer that several others may report.
void checks_add_once(struct checks *c, enum trouble trouble, const char *who);

struct checks_daemon_facts {
    const char *home, *socket;
    const char *elsewhere;  // the other machine that has locked the home; NULL: none
    int pid;                // process that has locked the home; 0: none
    bool answers, found;    // found: a process accepted the connection
    char process_state;     // as in /proc/PID/stat: 'T' means stopped
    bool starved;           // it is ready to run, but gets no processor
};
void checks_daemon(struct checks *c, const struct checks_daemon_facts *f);

// ---- facts of the machine (checks_machine.c) ----
enum checks_port { PORT_FREE, PORT_TAKEN, PORT_ELSEWHERE, PORT_DENIED, PORT_ANSWERS, PORT_MUTE, PORT_UNKNOWN };
struct checks_port_facts {
    enum checks_port state;
    const char *listen;  // "host:port"
    uint16_t port;
    const char *owner;  // for PORT_TAKEN: "nginx (process 812)", or "" if unknown
    const char *why;    // for PORT_DENIED, PORT_MUTE
};
void checks_port(struct checks *c, const struct checks_port_facts *f);

struct checks_disk_facts {
    const char *home;
    uint64_t free_bytes, size_bytes, files_free, files;  // files: inodes; 0: the file system has no limit
};
void checks_disk(struct checks *c, const struct checks_disk_facts *f);

struct checks_limits_facts {  // UINT64_MAX: no limit
    uint64_t open_files, locked_bytes, group_bytes;
    uint32_t cpus, cpus_machine;
};
void checks_limits(struct checks *c, const struct checks_limits_facts *f);

// `devices` and `pci`: from `mycel hw --json`; NULL: unavailable (`pci`: or GPUs aren't looked for). `silent_s`: time
// without an answer from the driver; 0: it answered.
void checks_devices(struct checks *c, const json_t *devices, const json_t *pci, uint32_t silent_s);
// The failed checks of the GPUs among these `devices`, which are those of `peer` (NULL: this one).
void checks_gpus(struct checks *c, const char *peer, const json_t *devices);
// `wsl`: from `mycel hw --json`; adds nothing outside WSL2.
void checks_wsl(struct checks *c, const json_t *wsl);

// ---- facts from the daemon (checks_mesh.c) ----
struct checks_member {
    char name[CHECKS_NAME_MAX];
    enum { MEMBER_IS_SUSPECT, MEMBER_IS_DEAD, MEMBER_IS_SLOW } state;
    uint64_t for_ms;  // time in that state
    bool before;      // it was dead before this peer started, which has never heard it: nobody here knows for how long
    bool same_host;
    bool outside;                 // outside this network's router, ..
    char place[CHECKS_NAME_MAX];  // .. in that network (outside_network); "": unknown
    char site[CHECKS_NAME_MAX];
};
// Has the internet answered anything except members since they were lost?
enum checks_internet { INTERNET_NOT_ASKED, INTERNET_ANSWERS, INTERNET_SILENT };
struct checks_members_facts {
    uint32_t known, up;  // number of other members, without those that left
    uint32_t stopped;    // of the known ones: stopped by their owners
    bool outside_lost;   // no live member outside this network's router (node/net/outside.h)
    enum checks_internet internet;
    const struct checks_member *members;  // suspect and dead members
    uint32_t count;
    bool sponsor_unmet;  // this peer has joined, but hasn't met any member
    uint64_t up_ms;      // uptime of this peer
};
void checks_members(struct checks *c, const struct checks_members_facts *f);

struct checks_dial_facts {
    const char *name, *address;
    enum link_reason reason;
    bool told_by_peer;  // the other side gave the reason
    bool cluster, steward;
};
void checks_dial(struct checks *c, const struct checks_dial_facts *f);

// Reports a name of --lend-to by one of the TROUBLE_LEND_*, once for all lists that have it. `ids`: its bearers.
void checks_lent_name(struct checks *c, enum trouble trouble, const char *name, const char *ids);

struct checks_clock {
    char name[CHECKS_NAME_MAX];
    int64_t ahead_ms;  // this machine's clock minus that peer's
};
void checks_clocks(struct checks *c, const struct checks_clock *clocks, uint32_t count);
// The other members' clocks count, and not the times in the home's files: `told` are the daemon's findings.
void checks_clocks_told(struct checks *c, const json_t *told);

// Results of peers that were asked to dial this one, for one address.
struct checks_reach {
    char name[CHECKS_NAME_MAX];
    char address[ADDRESS_TEXT_MAX];
    enum dialback_result result;
};
void checks_reach(struct checks *c, const struct checks_reach *reach, uint32_t count, uint16_t port);

// Another living member has this member's name.
struct core_id;
void checks_name_twice(struct checks *c, const char *name, const struct core_id *id);

#endif
