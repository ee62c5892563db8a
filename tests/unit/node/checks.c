// Facts in, lines out: what doctor says of each trouble, where each begins, and that the page of troubles is the table.
#include "node/doctor/checks.h"

#include <stdlib.h>
#include <string.h>

#include "unit_test.h"
#include "unit/node/checks_findings.h"
#include "node/doctor/checks_founder.h"
#include "node/doctor/doctor.h"

// ---- the founder ----

static void founder(void **state, struct checks_founder_facts f, enum trouble trouble, const char *word)
{
    struct checks *c = start(state);
    checks_founder(c, &f);
    assert_int_equal(troubles(c), trouble != TROUBLE_NONE);
    if (trouble) has(c, trouble, word);
}

static void founders(void **state)
{
    struct checks_founder_facts here = {.self = true, .there = true, .founded_s = 86400, .others = 1, .heirs = ""};
    struct checks_founder_facts away = {.name = "anna", .away_s = 2 * 86400, .others = 1, .heirs = ""};
    founder(state, here, TROUBLE_FOUNDER_ALONE, "council heirs auto");
    founder(state, away, TROUBLE_FOUNDER_AWAY, "docs/mesh.md");
    here.heirs = away.heirs = "ben, cleo";
    founder(state, here, TROUBLE_NONE, "");
    founder(state, away, TROUBLE_FOUNDER_MISSED, "ben, cleo can");
    here.heirs = "";
    here.founded_s = away.away_s = 86399;  // `init` has just said so; a machine may be off for a night
    founder(state, here, TROUBLE_NONE, "");
    founder(state, away, TROUBLE_NONE, "");
    here.founded_s = away.away_s = 86400;
    here.sponsors = away.sponsors = 1;
    founder(state, here, TROUBLE_NONE, "");
    founder(state, away, TROUBLE_NONE, "");
    here.sponsors = 0;
    here.none_wanted = true;
    founder(state, here, TROUBLE_NONE, "");
}

static void lent_names_are_told_once(void **state)
{
    static const enum trouble kinds[] = {TROUBLE_LEND_SHARED, TROUBLE_LEND_NAMESAKE, TROUBLE_LEND_DAMAGED};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        struct checks *c = start(state);
        checks_lent_name(c, kinds[i], "ben", "0b0b, 0c0c");
        checks_lent_name(c, kinds[i], "ben", "0b0b, 0c0c");
        assert_int_equal(troubles(c), 1);
        has(c, kinds[i], "0b0b, 0c0c");
        checks_lent_name(c, kinds[i], "carl", "0d0d");
        assert_int_equal(troubles(c), 2);
    }
}

// ---- the home ----

static const struct checks_home_facts sound = {.home = "/h",
                                               .there = true,
                                               .mode = 0700,
                                               .key_mode = 0600,
                                               .certificate_decoded = true,
                                               .now_s = 1000000000,
                                               .issued_s = 999999000,
                                               .founded_s = 999990000};

static struct checks *judge_home(void **state, struct checks_home_facts f)
{
    struct checks *c = start(state);
    checks_home(c, &f);
    return c;
}

static void homes(void **state)
{
    struct checks_home_facts f = sound;
    assert_int_equal(troubles(judge_home(state, f)), 0);
    assert_int_equal(checks_worst(*state), CHECKS_PASS);
    f.there = false;
    has(judge_home(state, f), TROUBLE_HOME_NONE, "/h");
    assert_int_equal(troubles(*state), 1);
    f = sound;
    f.closed = "Permission denied";
    has(judge_home(state, f), TROUBLE_HOME_CLOSED, "Permission denied");
    f = sound;
    f.mode = 0755;  // others may look at names, no more
    assert_int_equal(troubles(judge_home(state, f)), 0);
    f.mode = 0770;
    has(judge_home(state, f), TROUBLE_HOME_OPEN, "0770");
    f = sound;
    f.key = CORE_ERR_REFUSED;
    f.key_mode = 0640;
    has(judge_home(state, f), TROUBLE_KEY_OPEN, "chmod 600 /h/key");
    f.key = CORE_ERR_MALFORMED;
    has(judge_home(state, f), TROUBLE_HOME_DAMAGED, "key in /h");
    f = sound;
    f.charter = CORE_ERR_TRUNCATED;
    has(judge_home(state, f), TROUBLE_HOME_DAMAGED, "charter in /h");
    assert_false(checks_has(*state, CHECK_CERTIFICATE));  // nobody can tell without it
}

static void certificates(void **state)
{
    struct checks_home_facts f = sound;
    f.certificate = CORE_ERR_EXPIRED;
    f.expires_s = f.now_s - 90;
    has(judge_home(state, f), TROUBLE_CERTIFICATE_EXPIRED, "90 s ago");
    f = sound;
    f.expires_s = f.now_s + 7 * 86400;
    assert_int_equal(troubles(judge_home(state, f)), 0);
    f.expires_s--;
    has(judge_home(state, f), TROUBLE_CERTIFICATE_EXPIRING, "6 days");
    f.revoked = true;
    has(judge_home(state, f), TROUBLE_CERTIFICATE_REVOKED, "its own list");
    f = sound;
    f.certificate = CORE_ERR_WRONG_MESH;
    has(judge_home(state, f), TROUBLE_CERTIFICATE_OTHER, "another mesh");
    f.certificate = CORE_ERR_OK;
    f.other_key = true;
    has(judge_home(state, f), TROUBLE_CERTIFICATE_OTHER, "another key");
    f = sound;
    f.issued_s = f.now_s + 60;  // within what clocks of a mesh may differ
    assert_int_equal(troubles(judge_home(state, f)), 0);
    f.issued_s = f.now_s + 7200;
    has(judge_home(state, f), TROUBLE_CLOCK_BEHIND, "2 h behind, or its certificate");
    f = sound;
    f.founded_s = f.now_s + 300;
    has(judge_home(state, f), TROUBLE_CLOCK_BEHIND, "the mesh's charter");
}

static void daemons(void **state)
{
    struct checks_daemon_facts f = {.home = "/h", .socket = "/run/s", .process_state = 'S'};
    struct checks *c = start(state);
    checks_daemon(c, &f);
    has(c, TROUBLE_DAEMON_NONE, "mycel up --detach");
    checks_daemon(start(state), &(struct checks_daemon_facts){.home = "/h", .elsewhere = "node7"});
    has(c, TROUBLE_DAEMON_ELSEWHERE, "node7");
    f.pid = 42;
    checks_daemon(start(state), &f);
    has(c, TROUBLE_DAEMON_APART, "/run/s");
    f.found = true;
    checks_daemon(start(state), &f);
    has(c, TROUBLE_DAEMON_SILENT, "kill 42");
    f.starved = true;
    checks_daemon(start(state), &f);
    has(c, TROUBLE_DAEMON_STARVED, "no processor time");
    f.process_state = 'D';
    checks_daemon(start(state), &f);
    has(c, TROUBLE_DAEMON_DISK, "waits for the disk");
    f.process_state = 'T';
    checks_daemon(start(state), &f);
    has(c, TROUBLE_DAEMON_STOPPED, "kill -CONT 42");
    f.answers = true;
    checks_daemon(start(state), &f);
    assert_int_equal(troubles(c), 0);
}

// ---- the machine ----

static void ports(void **state)
{
    static const struct {
        enum checks_port state;
        enum trouble trouble;
        const char *word;
    } rows[] = {{PORT_FREE, TROUBLE_NONE, ""},
                {PORT_ANSWERS, TROUBLE_NONE, ""},
                {PORT_UNKNOWN, TROUBLE_NONE, ""},
                {PORT_TAKEN, TROUBLE_PORT_IN_USE, "another process"},
                {PORT_ELSEWHERE, TROUBLE_PORT_NOT_HERE, "1.2.3.4:6173"},
                {PORT_DENIED, TROUBLE_PORT_FORBIDDEN, "not permitted"},
                {PORT_MUTE, TROUBLE_PORT_CLOSED, "not permitted"}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct checks_port_facts f = {
            .state = rows[i].state, .listen = "1.2.3.4:6173", .port = 6173, .owner = "", .why = "not permitted"};
        struct checks *c = start(state);
        checks_port(c, &f);
        assert_int_equal(c->count, 1);
        if (rows[i].trouble)
            has(c, rows[i].trouble, rows[i].word);
        else
            assert_int_equal(troubles(c), 0);
    }
}

static struct checks *judge_disk(void **state, uint64_t free_bytes, uint64_t size, uint64_t files_free, uint64_t files)
{
    struct checks *c = start(state);
    checks_disk(c, &(struct checks_disk_facts){"/h", free_bytes, size, files_free, files});
    return c;
}

static void disks(void **state)
{
    const uint64_t mb = 1000000, gb = 1000 * mb;
    assert_int_equal(troubles(judge_disk(state, 50 * gb, 100 * gb, 1000, 2000)), 0);
    assert_int_equal(troubles(judge_disk(state, 40 * mb, 100 * mb, 0, 0)), 0);  // small, but not low
    has(judge_disk(state, 500 * mb, 100 * gb, 1000, 2000), TROUBLE_DISK_LOW, "500 MB free of 100 GB");
    has(judge_disk(state, 10 * mb, 100 * gb, 1000, 2000), TROUBLE_DISK_FULL, "10 MB free");
    has(judge_disk(state, 0, 0, 1000, 2000), TROUBLE_DISK_FULL, "0 B free of 0 B");
    has(judge_disk(state, 50 * gb, 100 * gb, 3, 2000), TROUBLE_DISK_FULL, "3 files free");
}

static void limits(void **state)
{
    const struct checks_limits_facts none = {UINT64_MAX, UINT64_MAX, UINT64_MAX, 8, 8};
    struct checks_limits_facts f = none;
    struct checks *c = start(state);
    checks_limits(c, &f);
    assert_int_equal(troubles(c), 0);
    f = (struct checks_limits_facts){1023, 65535, (256u << 20) - 1, 1, 8};
    checks_limits(start(state), &f);
    has(c, TROUBLE_LIMIT_FILES, "only 1023");
    has(c, TROUBLE_LIMIT_LOCKED, "66 kB");
    has(c, TROUBLE_LIMIT_MEMORY, "268 MB");
    has(c, TROUBLE_LIMIT_CPUS, "only 1 of 8");
    f = (struct checks_limits_facts){1024, 65536, 256u << 20, 1, 1};  // a machine of one cpu is what it is
    checks_limits(start(state), &f);
    assert_int_equal(troubles(c), 0);
}

static struct checks *judge_devices(void **state, const char *devices, const char *pci, uint32_t silent_s)
{
    struct checks *c = start(state);
    json_t *list = json_loads(devices, JSON_DECODE_ANY, NULL), *cards = json_loads(pci, JSON_DECODE_ANY, NULL);
    assert_non_null(list);
    assert_non_null(cards);
    checks_gpus(c, NULL, list);
    checks_devices(c, list, cards, silent_s);
    json_decref(list);
    json_decref(cards);
    return c;
}

static void device_lines(void **state)
{
    const char *cpu = "[{\"name\": \"cpu\", \"usable\": true}]", *card = "[{\"name\": \"NVIDIA 10de:2335\"}]";
    const char *dead =
        "[{\"name\": \"cpu\", \"usable\": true}, {\"name\": \"nvidia\", \"usable\": false, \"why\": \"too old\"}]";
    assert_int_equal(troubles(judge_devices(state, cpu, "[]", 0)), 0);
    has(judge_devices(state, dead, card, 0), TROUBLE_DRIVER_BROKEN, "GPU nvidia cannot be used: too old");
    assert_int_equal(troubles(*state), 1);
    const char *locked = "[{\"name\": \"amd\", \"usable\": false, \"forbidden\": true, \"why\": \"not in the group\"}]";
    has(judge_devices(state, locked, card, 0), TROUBLE_DRIVER_FORBIDDEN, "GPU amd cannot be used: not in the group");
    assert_int_equal(troubles(*state), 1);
#define GPU(fields) "[{\"name\": \"amd:0\", \"usable\": true, " fields "}]"
    assert_int_equal(troubles(judge_devices(state, GPU("\"tested\": true"), card, 0)), 0);
    has(judge_devices(state, GPU("\"tested\": false"), card, 0), TROUBLE_GPU_UNTESTED, "amd:0 hasn't been tested");
    const char *wrong =
        GPU("\"tested\": false, \"not_used_for\": \"training\", \"failed_checks\": [{\"name\": \"updates\"}, "
            "{\"name\": \"Q4_K\", \"matrix_units\": true}, {\"name\": \"losses\"}]");
    has(judge_devices(state, wrong, card, 0), TROUBLE_GPU_WRONG,
        "for training: its results differ from the CPU's (updates, losses)");
    has(*state, TROUBLE_GPU_UNITS, "failed or crashed (Q4_K)");
    assert_int_equal(troubles(*state), 2);
    has(judge_devices(state, GPU("\"failed_checks\": [{\"name\": \"few-rows\"}]"), card, 0), TROUBLE_GPU_FEW_ROWS,
        "slowly");
    has(judge_devices(state, GPU("\"kernel_obstacle\": \"it hung\""), card, 0), TROUBLE_GPU_KERNELS, "kernel: it hung");
    const char *built_in = "[{\"name\": \"cpu\", \"usable\": true}, {\"name\": \"amd:0\", \"usable\": true}, "
                           "{\"name\": \"amd:1\", \"usable\": false, \"why\": \"too old\"}]";
    has(judge_devices(state, built_in, card, 0), TROUBLE_GPU_UNUSABLE, "amd:1 cannot be used, but others can: too old");
    assert_int_equal(troubles(*state), 1);
    has(judge_devices(state, cpu, card, 0), TROUBLE_DRIVER_MISSING, "NVIDIA 10de:2335");
    has(judge_devices(state, "null", "null", 4), TROUBLE_DRIVER_SILENT, "4 s");
    judge_devices(state, "null", "null", 0);
    assert_int_equal(((struct checks *)*state)->lines[0].state, CHECKS_SKIP);
    // Whatever a daemon of another version says.
    assert_int_equal(troubles(judge_devices(state, "[1, null, {}, {\"name\": 3}]", "{}", 0)), 0);
}

static struct checks *judge_wsl(void **state, const char *wsl)
{
    struct checks *c = start(state);
    json_t *told = json_loads(wsl, JSON_DECODE_ANY, NULL);
    checks_wsl(c, told);
    json_decref(told);
    return c;
}

static void wsl_lines(void **state)
{
    assert_int_equal(judge_wsl(state, "null")->count, 0);
    has(judge_wsl(state, "{\"network\": \"own\", \"driver\": null}"), TROUBLE_WSL_APART, "others can't dial");
    assert_int_equal(troubles(judge_wsl(state, "{\"network\": \"mirrored\", \"driver\": \"/lib/cuda\"}")), 0);
    assert_non_null(strstr(((struct checks *)*state)->lines[1].cause, "/lib/cuda"));
}

// A driver that does nothing is given up after 4 s; one that compiles is waited for, though not for ever.
static void drivers_that_compute_are_waited_for(void **state)
{
    struct doctor_wait hangs = {.begun_ms = 1000, .worked_ms = 1000}, compiles = hangs;
    assert_true(doctor_waits(&hangs, 4999, 50));
    assert_false(doctor_waits(&hangs, 5000, 50));
    uint64_t now_ms = 1000;
    while (doctor_waits(&compiles, now_ms, (now_ms - 1000) / 2) && now_ms < 1000000) now_ms += 250;
    assert_in_range(now_ms, 61000, 301000);
}

// ---- the mesh ----

static struct checks *judge_members(void **state, uint32_t known, const struct checks_member *list, uint32_t count)
{
    struct checks *c = start(state);
    checks_members(
        c, &(struct checks_members_facts){.known = known, .up = known - count, .members = list, .count = count});
    return c;
}

static void members(void **state)
{
    assert_int_equal(troubles(judge_members(state, 0, NULL, 0)), 0);
    checks_members(start(state), &(struct checks_members_facts){.sponsor_unmet = true, .up_ms = 5000});
    has(*state, TROUBLE_MESH_NOBODY, "inviting peer");
    // Who has just joined is well: `join --detach` comes back before the first link is up.
    struct checks *c = start(state);
    checks_members(c, &(struct checks_members_facts){.sponsor_unmet = true, .up_ms = 4999});
    assert_int_equal(troubles(c), 0);
    struct checks_member list[] = {member("a", 1, 20000), member("b", 0, 1500), member("c", 1, 21000),
                                   member("d", 1, 400000)};
    assert_string_equal(has(judge_members(state, 9, list, 2), TROUBLE_MEMBER_DEAD, "dead for 20 s")->peer, "a");
    assert_string_equal(has(*state, TROUBLE_MEMBER_SUSPECT, "suspect for 1 s")->peer, "b");
    assert_int_equal(troubles(*state), 2);
    list[1].state = MEMBER_IS_SLOW;
    assert_string_equal(has(judge_members(state, 9, list, 2), TROUBLE_MEMBER_SLOW, "its machine answers")->peer, "b");
    assert_int_equal(troubles(*state), 2);
    // Two within a second of 9 are two; of 6 they are a split; with the first long ago they are not.
    judge_members(state, 9, list, 3);
    assert_int_equal(troubles(*state), 3);
    has(judge_members(state, 6, list, 3), TROUBLE_MESH_SPLIT, "2 of 6 peers were lost within 2 s (a, c), 20 s ago");
    assert_int_equal(troubles(*state), 2);
    list[2].for_ms = list[0].for_ms + 30001;
    judge_members(state, 6, list, 3);
    assert_int_equal(troubles(*state), 3);
    // Dead for over five minutes, alone: an old story.
    assert_int_equal(troubles(judge_members(state, 6, &list[3], 1)), 0);
    // Who was dead when this peer came is no loss of now, unless it meets nobody at all.
    struct checks_member early[] = {member("a", 1, 2000), member("c", 1, 2000)};
    early[0].before = early[1].before = true;
    assert_int_equal(troubles(judge_members(state, 3, early, 2)), 0);
    has(judge_members(state, 2, early, 2), TROUBLE_MESH_SPLIT, "2 of 2 peers were lost");
    struct checks_member many[20];
    for (int i = 0; i < 20; i++) {
        many[i] = member("x", 1, 400000);
        snprintf(many[i].site, sizeof many[i].site, "north");
    }
    has(judge_members(state, 40, many, 20), TROUBLE_MESH_SPLIT, "all are at north");
    assert_int_equal(troubles(*state), 1);
    many[7].site[0] = 0;
    has(judge_members(state, 40, many, 20), TROUBLE_MESH_SPLIT, "...), 6 min ago; all are on other hosts");
}

static void dials(void **state)
{
    struct checks *c = start(state);
    struct checks_dial_facts f = {.name = "p1", .address = "1.2.3.4:6173", .told_by_peer = true};
    for (int reason = 0; reason < LINK_REASON_COUNT; reason++) {
        f.reason = (enum link_reason)reason;
        checks_dial(c, &f);
    }
    has(c, TROUBLE_MESH_WRONG, "p1 at 1.2.3.4:6173");
    has(c, TROUBLE_MESH_STRANGER, "at 1.2.3.4:6173, a program with another key answers, not p1");
    has(c, TROUBLE_CERTIFICATE_REVOKED, "p1 says so");
    has(c, TROUBLE_CERTIFICATE_DISPUTED, "p1 says");
    has(c, TROUBLE_MESH_RELEASE, "p1 at 1.2.3.4:6173 runs another release");
    assert_int_equal(troubles(c), 7);  // a handshake and a key are both a stranger's
    f.told_by_peer = false;            // it is the other one's certificate
    f.reason = LINK_REVOKED;
    checks_dial(start(state), &f);
    assert_int_equal(troubles(c), 0);
    f.reason = LINK_EXPIRED;
    checks_dial(start(state), &f);
    assert_string_equal(has(c, TROUBLE_MEMBER_EXPIRED, "can't connect")->peer, "p1");
}

static struct checks *judge_clocks(void **state, uint32_t count, const int *ahead_s)
{
    struct checks *c = start(state);
    struct checks_clock clocks[8] = {0};
    for (uint32_t i = 0; i < count; i++) {
        clocks[i].ahead_ms = (int64_t)ahead_s[i] * 1000;
        snprintf(clocks[i].name, sizeof clocks[i].name, "p%u", i);
    }
    checks_clocks(c, clocks, count);
    return c;
}

static void clocks(void **state)
{
    judge_clocks(state, 0, NULL);
    assert_int_equal(((struct checks *)*state)->lines[0].state, CHECKS_SKIP);
    assert_int_equal(troubles(judge_clocks(state, 3, (int[]){5, -5, 0})), 0);
    has(judge_clocks(state, 1, (int[]){70}), TROUBLE_CLOCK_DIFFERS, "70 s ahead of the one of p0");
    has(judge_clocks(state, 1, (int[]){-70}), TROUBLE_CLOCK_DIFFERS, "70 s behind the one of p0");
    has(judge_clocks(state, 3, (int[]){70, 71, 0}), TROUBLE_CLOCK_OFF, "70 s ahead of those of 3 peers");
    assert_int_equal(troubles(*state), 1);
    const struct checks_line *line =
        has(judge_clocks(state, 3, (int[]){0, -9000, 1}), TROUBLE_CLOCK_PEER, "2 h ahead of");
    assert_string_equal(line->peer, "p1");
    assert_int_equal(troubles(*state), 1);
    // One of two: the third, this machine, decides.
    has(judge_clocks(state, 2, (int[]){9000, 0}), TROUBLE_CLOCK_PEER, "2 h behind this machine's, with which 1 more");
    // Nobody agrees with anybody.
    judge_clocks(state, 2, (int[]){9000, -9000});
    assert_int_equal(troubles(*state), 2);
}

// A founder's clock that was ahead dates its mesh's files for weeks: they count where nobody can be asked alone.
static void clock_of_members(void **state)
{
    struct checks_home_facts f = sound;
    f.founded_s = f.issued_s = f.now_s + 20 * 86400;
    static const struct {
        uint32_t peers;
        int ahead_s[3];
        enum trouble trouble;
    } cases[] = {{0, {0}, TROUBLE_CLOCK_BEHIND},
                 {1, {0}, TROUBLE_NONE},
                 {3, {1, -1728000, 0}, TROUBLE_CLOCK_PEER},  // one who lies
                 {3, {-1728000, -1728000, 0}, TROUBLE_CLOCK_OFF}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        json_t *told = json_array();
        const struct checks *members = judge_clocks(state, cases[i].peers, cases[i].ahead_s);
        for (uint32_t k = 0; k < members->count; k++) json_array_append_new(told, checks_line_json(&members->lines[k]));
        if (cases[i].trouble && cases[i].peers) has(members, cases[i].trouble, "20 days");
        assert_int_equal(troubles(members), cases[i].peers && cases[i].trouble);
        struct checks *home = judge_home(state, f);
        const uint32_t lines = home->count;
        checks_clocks_told(home, told);
        assert_int_equal(troubles(home), cases[i].peers == 0);
        assert_int_equal(home->count, lines - (cases[i].peers > 0));
        json_decref(told);
    }
    struct checks *alone = judge_home(state, f);
    checks_clocks_told(alone, NULL);  // no daemon
    has(alone, TROUBLE_CLOCK_BEHIND, "its certificate was made by a clock that was ahead");
}

static void reach(void **state)
{
    struct checks *c = start(state);
    struct checks_reach said[3] = {{"p1", "10.0.0.1:6173", DIALBACK_REFUSED},
                                   {"p1", "10.0.0.2:6173", DIALBACK_SILENT},
                                   {"p2", "10.0.0.1:6173", DIALBACK_SILENT}};
    checks_reach(c, said, 0, 6173);
    assert_int_equal(c->lines[0].state, CHECKS_SKIP);
    checks_reach(start(state), said, 3, 6173);
    has(c, TROUBLE_ADDRESS_CLOSED, "at 10.0.0.1:6173, 10.0.0.2:6173: timed out");
    said[1].result = DIALBACK_ANSWERS;
    checks_reach(start(state), said, 3, 6173);
    assert_int_equal(troubles(c), 0);
    said[0].result = DIALBACK_NOT_TRIED;
    checks_reach(start(state), said, 1, 6173);
    assert_int_equal(c->lines[0].state, CHECKS_SKIP);
}

// ---- texts ----

static void what_the_daemon_names(void **state)
{
    struct checks *c = start(state);
    checks_add(c, TROUBLE_RUN_STALLED, "p3", "run", "3f9a12ab", "cause", "has not voted yet (9 s)", "remedy", "wait",
               NULL);
    has(c, TROUBLE_RUN_STALLED, "run 3f9a12ab waits for it: it has not voted yet (9 s)");
    checks_add(c, TROUBLE_CONF_WRONG, NULL, "why", "/h/mycel.conf:3: what?", NULL);
    has(c, TROUBLE_CONF_WRONG, "/h/mycel.conf:3");
    checks_add(c, TROUBLE_LIMIT_REACHED, NULL, "most", "4096", "what", "names", "count", "2", "ago", "5 s", "remedy",
               "give ids", NULL);
    has(c, TROUBLE_LIMIT_REACHED, "at most 4096 names: 2 refused");
    checks_add(c, TROUBLE_MESH_OLDER, NULL, "names", "p2 (1.8)", "version", "2.0.0", NULL);
    has(c, TROUBLE_MESH_OLDER, "older release can't talk to mycel 2.0.0: p2 (1.8)");
    checks_add(c, TROUBLE_MESH_NEWER, NULL, "names", "p3 (>2.0)", "version", "2.0.0", NULL);
    has(c, TROUBLE_MESH_NEWER, "newer release can't talk to mycel 2.0.0: p3 (>2.0)");
    checks_add(c, TROUBLE_GATEWAY_REFUSES, NULL, "why", "there is no gateway", "port", "6173", NULL);
    has(c, TROUBLE_GATEWAY_REFUSES, "no gateway");
    checks_add(c, TROUBLE_BULK_CLOSED, NULL, "port", "6173", "bulk", "6174", NULL);
    has(c, TROUBLE_BULK_CLOSED, "reach port 6173, but not port 6174");
    checks_add(c, TROUBLE_DHT_SILENT, NULL, "why", "no node of the DHT answers", NULL);
    has(c, TROUBLE_DHT_SILENT, "can't be found (--find dht): no node");
    checks_add(c, TROUBLE_MESH_OFFLINE, NULL, "time", "20 s", NULL);
    has(c, TROUBLE_MESH_OFFLINE, "answered for 20 s");
    checks_add(c, TROUBLE_DISK_REFUSES, "p1", "why", "no space left", NULL);
    has(c, TROUBLE_DISK_REFUSES, "no space left");
    checks_add(c, TROUBLE_FILES_USED_UP, "p1", "have", "64", NULL);
    has(c, TROUBLE_FILES_USED_UP, "limit of 64");
    checks_add(c, TROUBLE_CPU_STARVED, NULL, "why", "it waits for a processor 93 % of the time", NULL);
    has(c, TROUBLE_CPU_STARVED, "little processor time: it waits for a processor 93 %");
    checks_add(c, TROUBLE_DEVICE_LOST, "p1", "device", "nvidia:0", "why", "fell off the bus", "when", "now", NULL);
    has(c, TROUBLE_DEVICE_LOST, "nvidia:0 has failed: fell off the bus");
    checks_add(c, TROUBLE_SANDBOX_NONE, "p1", "why", "bubblewrap isn't installed", NULL);
    has(c, TROUBLE_SANDBOX_NONE, "in a sandbox: bubblewrap isn't installed");
    checks_add(c, TROUBLE_GPU_DISPLAY, "p1", "device", "amd:0", NULL);
    has(c, TROUBLE_GPU_DISPLAY, "amd:0 is lent, but gets no kernels");
    checks_add(c, TROUBLE_KEY_TWICE, NULL, NULL);
    has(c, TROUBLE_KEY_TWICE, "copy of this home");
    checks_add(c, TROUBLE_RUN_UNFIT, "p1", "run", "ab", "why", "no memory", NULL);
    has(c, TROUBLE_RUN_UNFIT, "no memory");
}

static void more_than_fits(void **state)
{
    struct checks *c = start(state);
    char lengthy[4 * CHECKS_TEXT_MAX];
    memset(lengthy, 'x', sizeof lengthy - 1);
    lengthy[sizeof lengthy - 1] = 0;
    for (int i = 0; i < CHECKS_LINES_MAX + 5; i++)
        checks_add(c, TROUBLE_HOME_CLOSED, lengthy, "home", lengthy, "why", lengthy, NULL);
    assert_int_equal(c->count, CHECKS_LINES_MAX);
    assert_int_equal(c->left_out, 5);
    assert_int_equal(strlen(c->lines[0].cause), CHECKS_TEXT_MAX - 1);
    assert_int_equal(strlen(c->lines[0].peer), CHECKS_NAME_MAX - 1);
}

static void a_cluster_names_its_file(void **state)
{
    struct checks_home_facts f = sound;
    f.enrolled = true;
    f.expires_s = f.now_s + 14 * 86400;
    assert_int_equal(troubles(judge_home(state, f)), 0);
    f.expires_s--;
    has(judge_home(state, f), TROUBLE_CLUSTER_EXPIRING, "13 days");
    f.certificate = CORE_ERR_EXPIRED;
    f.expires_s = f.now_s - 90;
    has(judge_home(state, f), TROUBLE_CLUSTER_EXPIRED, "90 s ago");
    f.runs = true;
    assert_int_equal(troubles(judge_home(state, f)), 0);
    struct checks *c = start(state);
    const struct checks_dial_facts refused = {
        .name = "n1", .reason = LINK_REVOKED, .told_by_peer = true, .cluster = true};
    checks_dial(c, &refused);
    checks_dial(c, &refused);
    assert_int_equal(troubles(c), 1);
    has(c, TROUBLE_CLUSTER_ROTATED, "n1 says so");
    checks_add(c, TROUBLE_SEEDS_SILENT, NULL, "why", "n1, port 6174: connection refused", NULL);
    has(c, TROUBLE_SEEDS_SILENT, "6174");
    c = start(state);
    const struct checks_dial_facts old = {.name = "s1", .reason = LINK_REVOKED, .told_by_peer = true, .steward = true};
    for (int i = 0; i < 2; i++) checks_dial(c, &old);
    assert_int_equal(troubles(c), 1);
    has(c, TROUBLE_STEWARD_REPLACED, "by a vote");
}

// Run last: a trouble without a test is one that nobody has seen.
static void every_trouble_was_named(void **state)
{
    // These are tested in node/inspect, and in end-to-end cases, such as cases_inspect and cases_gpu_health.
    for (int t = TROUBLE_MEMBER_HUNG; t <= TROUBLE_CLOCK_APART; t++) seen[t] = true;
    seen[TROUBLE_COMPILER_NONE] = seen[TROUBLE_DEVICE_OUTVOTED] = seen[TROUBLE_DRIVER_HANGS] = true;
    seen[TROUBLE_MESH_ALONE] = seen[TROUBLE_STEWARDS_FEW] = true;
    seen[TROUBLE_PUBLIC_UNFIT] = seen[TROUBLE_GUEST_WRONG] = seen[TROUBLE_STEWARD_DIFFERS] = true;
    for (int t = TROUBLE_SANDBOX_APPARMOR; t <= TROUBLE_GPU_AMD_NODES; t++) seen[t] = true;
    for (int t = TROUBLE_NONE + 1; t < TROUBLE_COUNT; t++)
        if (!seen[t]) fail_msg("no test names %s", trouble_name((enum trouble)t));
}

static void the_page_is_the_table(void **state)
{
    char *made = NULL, have[65536];
    size_t size = 0;
    FILE *out = open_memstream(&made, &size), *page = fopen("docs/reference/troubles.md", "rb");
    assert_true(out && page);
    checks_markdown(out);
    fclose(out);
    size_t got = fread(have, 1, sizeof have, page);
    fclose(page);
    assert_int_equal(got, size);
    assert_memory_equal(have, made, size);
    free(made);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(founders),
        cmocka_unit_test(lent_names_are_told_once),
        cmocka_unit_test(homes),
        cmocka_unit_test(certificates),
        cmocka_unit_test(daemons),
        cmocka_unit_test(ports),
        cmocka_unit_test(disks),
        cmocka_unit_test(limits),
        cmocka_unit_test(device_lines),
        cmocka_unit_test(wsl_lines),
        cmocka_unit_test(drivers_that_compute_are_waited_for),
        cmocka_unit_test(members),
        cmocka_unit_test(dials),
        cmocka_unit_test(clocks),
        cmocka_unit_test(clock_of_members),
        cmocka_unit_test(reach),
        cmocka_unit_test(what_the_daemon_names),
        cmocka_unit_test(more_than_fits),
        cmocka_unit_test(a_cluster_names_its_file),
        cmocka_unit_test(every_trouble_was_named),
        cmocka_unit_test(the_page_is_the_table),
    };
    return cmocka_run_group_tests(tests, make, drop);
}
