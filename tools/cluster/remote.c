#include "tools/cluster/remote.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <time.h>

#include "client/mycel.h"
#include "core/check.h"
#include "core/message.h"
#include "node/clock.h"
#include "tools/cli/client.h"
#include "tools/cli/running_jobs.h"
#include "tools/cluster/remote_script.h"

enum { AGAIN_NS = 200000000, TRIAL_MS = 5000, LIST_SIZE = REMOTE_PEERS_MAX * 64 };

static const struct slice no_input;

void remote_fail(struct remote *r, const char *format, ...)
{
    if (r->cause[0]) return;
    va_list rest;
    va_start(rest, format);
    vsnprintf(r->cause, sizeof r->cause, format, rest);
    va_end(rest);
    output_line(r->cause);
}

// ---- commands ----

// Returns the exit status; SSH_LOST also after an earlier failure.
__attribute__((format(printf, 3, 4))) static int run(struct remote *r, struct slice input, const char *format, ...)
{
    char *command;
    if (r->cause[0]) return SSH_LOST;
    va_list rest;
    va_start(rest, format);
    check(vasprintf(&command, format, rest) >= 0);
    va_end(rest);
    const int status = ssh_run(&r->ssh, command, input);
    free(command);
    if (status == SSH_LOST) remote_fail(r, "%s", r->ssh.why);
    return status;
}

// The last JSON object that the last command printed; NULL: none.
static json_t *answer_of(const struct remote *r)
{
    const char *last = NULL;
    for (const char *at = r->cause[0] ? "" : r->ssh.output; (at = strstr(at, "{\"schema\":")) != NULL; at++) last = at;
    return last ? json_loads(last, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
}

// Makes the last command's failure the host's.
static void fail_with(struct remote *r, const char *what)
{
    if (r->cause[0]) return;
    json_t *answer = answer_of(r);
    remote_fail(r, "%s: %s", what, field_text(answer, "message", ssh_last_line(r->ssh.output)));
    json_decref(answer);
}

json_t *remote_ask(struct remote *r, const struct remote_peer *peer, const char *verb)
{
    run(r, no_input, "ask %s %s", peer->index, verb);
    json_t *answer = answer_of(r);
    if (!json_object_get(answer, "error")) return answer;
    json_decref(answer);
    return NULL;
}

static void copy_text(char *out, size_t size, const char *text)
{
    snprintf(out, size, "%s", text);
    output_line(out);
}

static void look_at(struct remote *r, struct remote_peer *peer)
{
    json_t *status = remote_ask(r, peer, "status");
    peer->pid = (int)field_number(status, "pid", 0);
    peer->port = (unsigned)field_number(status, "port", 0);
    peer->has_other_protocol = peer->pid && field_number(status, "protocol", 0) != MESSAGE_VERSION;
    copy_text(peer->name, sizeof peer->name, field_text(status, "name", ""));
    copy_text(peer->id, sizeof peer->id, field_text(status, "id", ""));
    const char *address = json_string_value(json_array_get(json_object_get(status, "addresses"), 0));
    copy_text(peer->address, sizeof peer->address, address ? address : "");
    json_decref(status);
}

bool remote_runs(const struct remote *r)
{
    for (size_t i = 0; i < r->peer_count; i++)
        if (r->peers[i].pid) return true;
    return false;
}

bool remote_has_other_protocol(const struct remote *r)
{
    for (size_t i = 0; i < r->peer_count; i++)
        if (r->peers[i].has_other_protocol) return true;
    return false;
}

bool remote_has_python(struct remote *r)
{
    return run(r, no_input, "find_python") == 0;
}

// ---- the peers ----

// `gpus`: names with spaces between; none: one peer for the machine. Only their letters reach the shell.
static void set_peers(struct remote *r, const char *gpus)
{
    int used;
    memset(r->peers, 0, sizeof r->peers);
    for (r->peer_count = 0; r->peer_count < REMOTE_PEERS_MAX; gpus += used, r->peer_count++) {
        struct remote_peer *peer = &r->peers[r->peer_count];
        if (sscanf(gpus, " %31[a-z0-9:]%n", peer->gpu, &used) != 1) break;
        snprintf(peer->index, sizeof peer->index, "%zu", r->peer_count);
    }
    if (!r->peer_count) r->peers[r->peer_count++] = (struct remote_peer){.index = "-", .gpu = "-"};
}

static void list_gpus(const struct remote *r, char out[LIST_SIZE])
{
    size_t size = 0;
    for (size_t i = 0; i < r->peer_count; i++)
        size += (size_t)snprintf(out + size, LIST_SIZE - size, "%s%s", i ? " " : "", r->peers[i].gpu);
}

void remote_stop(struct remote *r)
{
    for (size_t i = 0; i < r->peer_count && r->version[0]; i++) {
        if (run(r, no_input, "ask %s down --if-needed --at-login", r->peers[i].index))
            fail_with(r, "cannot stop its peer");
        json_t *answer = answer_of(r);
        r->changed |= field_true(answer, "changed");
        r->peers[i].pid = 0;
        json_decref(answer);
    }
    run(r, no_input, "set_cron ''");
}

// Stops the present peers if the GPUs need others. A GPU that fails later keeps its peer.
static void divide_by_gpu(struct remote *r)
{
    char gpus[LIST_SIZE] = "";
    size_t i, size = 0, count = 0;
    const json_t *device;
    if (run(r, no_input, "ask none hw")) fail_with(r, "cannot list its GPUs");
    json_t *hw = answer_of(r);
    json_array_foreach(json_object_get(hw, "devices"), i, device)
    {
        const char *name = field_text(device, "name", "");
        if (!field_true(device, "usable") || !strchr(name, ':') || count == REMOTE_PEERS_MAX) continue;
        size += (size_t)snprintf(gpus + size, sizeof gpus - size, "%s%.31s", count++ ? " " : "", name);
    }
    json_decref(hw);
    if (count <= (r->peers[0].index[0] == '-' ? 0 : r->peer_count)) return;
    remote_stop(r);
    set_peers(r, gpus);
    r->replaces = false;
    run(r, no_input, "P=${NEW:-$P}");
}

// ---- the program ----

// Makes the shell's `path` the program in use, if it runs and knows clusters.
static bool try_program(struct remote *r, const char *path)
{
    json_t *about =
        run(r, no_input, "P=%s; [ -n \"$P\" ] && \"$P\" help cluster up >/dev/null && \"$P\" version --json", path)
            ? NULL
            : answer_of(r);
    copy_text(r->version, sizeof r->version, field_text(about, "version", ""));
    json_decref(about);
    return r->version[0];
}

static void copy_program(struct remote *r)
{
    const struct program_archive *program = &r->plan->program;
    if (run(r, no_input, "[ -x \"$COPY/bin/mycel\" ]")) {
        if (run(r, (struct slice){(const uint8_t *)program->data, program->size}, "unpack"))
            fail_with(r, "cannot copy the program");
        r->copied = r->changed = !r->cause[0];
    }
    const int status = run(r, no_input, "NEW=$COPY/bin/mycel; fit");
    if (status > 0 && strstr(r->ssh.output, "GLIBC_"))
        remote_fail(r, "its glibc is older than this program needs; run ./quickstart --install in a clone there, and "
                       "repeat this command, or run it from the oldest system");
    if (status) fail_with(r, "the program doesn't run there");
}

// Sets NEW, the program that its peers should run. A machine of another architecture must have it installed.
static void provide_program(struct remote *r)
{
    struct utsname own;
    char machine[64], version[sizeof r->version];
    if (run(r, no_input, "uname -s -m") == SSH_LOST || uname(&own)) return;
    copy_text(machine, sizeof machine, r->ssh.output);
    if (strncmp(machine, "Linux ", strlen("Linux ")) == 0 && strcmp(machine + strlen("Linux "), own.machine) == 0) {
        copy_program(r);
        return;
    }
    memcpy(version, r->version, sizeof version);
    run(r, no_input, "OLD=$P");
    if (!try_program(r, "$(installed)") || strverscmp(r->version, MYCEL_VERSION) < 0)
        remote_fail(r, "it is %s, and this program is for %s; install mycel %s there", machine, own.machine,
                    MYCEL_VERSION);
    run(r, no_input, "NEW=$P P=$OLD");
    memcpy(r->version, version, sizeof version);
}

static void choose_program(struct remote *r, bool was_copied)
{
    const bool runs = remote_runs(r), upgrades = r->plan->verb == REMOTE_UPGRADE;
    const int newer = r->version[0] ? strverscmp(r->version, MYCEL_VERSION) : -1;
    // Of two builds of one version, `up` leaves alone the one that runs or that somebody has installed.
    if (newer > 0 || (upgrades ? !runs : newer == 0 && (runs || !was_copied))) return;
    provide_program(r);
    for (size_t i = 0; i < r->peer_count; i++)
        r->replaces |= r->peers[i].pid && run(r, no_input, "[ /proc/%d/exe -ef \"$NEW\" ]", r->peers[i].pid) > 0;
    if (!r->replaces) try_program(r, "$NEW");
}

void remote_prepare(struct remote *r)
{
    const struct remote_plan *plan = r->plan;
    if (!ssh_open(&r->ssh, r->destination)) remote_fail(r, "%s", r->ssh.why);
    if (run(r, no_input, "CLUSTER=%s HASH=%s\n%s\nuname -n", plan->folder, plan->program.name, remote_script))
        fail_with(r, "its shell fails");
    if (r->cause[0]) return;
    copy_text(r->host_name, sizeof r->host_name, ssh_last_line(r->ssh.output));
    r->was_renamed = run(r, no_input, "take_former_name") == 0;
    set_peers(r, run(r, no_input, "recorded 2") ? "" : r->ssh.output);
    const bool was_copied = try_program(r, "$(recorded 1)") && run(r, no_input, "[ \"$P\" != \"$(installed)\" ]") == 0;
    if (!r->version[0]) try_program(r, "$(installed)");
    for (size_t i = 0; i < r->peer_count && r->version[0]; i++) look_at(r, &r->peers[i]);
    if (plan->verb != REMOTE_UP && !r->version[0] && run(r, no_input, "[ -e \"$RECORD\" ]") == 0)
        remote_fail(r, "its program is gone or doesn't run; `mycel cluster up` copies it again");
    if (plan->verb == REMOTE_DOWN) return;
    choose_program(r, was_copied);
    if (plan->per_gpu) divide_by_gpu(r);
}

// ---- starting ----

static void start_peer(struct remote *r, struct remote_peer *peer, bool as_service)
{
    if (run(r, r->file.size ? r->file : r->plan->file, "start %s %s %s", peer->index, peer->gpu,
            as_service ? "--at-login" : "--detach"))
        fail_with(r, "its peer doesn't start");
    json_t *answer = answer_of(r);
    r->changed |= field_true(answer, "changed");
    json_decref(answer);
    look_at(r, peer);
    if (!peer->pid) remote_fail(r, "its peer has started, but doesn't answer; run `mycel doctor` there");
}

static void record_peers(struct remote *r, bool as_service)
{
    char gpus[LIST_SIZE], lines[LIST_SIZE] = "";
    size_t size = 0;
    for (size_t i = 0; i < r->peer_count && !as_service; i++)
        size += (size_t)snprintf(lines + size, sizeof lines - size, "cron_line %s %s; ", r->peers[i].index,
                                 r->peers[i].gpu);
    const bool by_cron = run(r, no_input, "set_cron \"$(%s)\"", lines) == 0;
    r->boot = as_service ? "systemd" : by_cron ? "cron" : NULL;
    list_gpus(r, gpus);
    if (run(r, no_input, "record '%s'", gpus)) fail_with(r, "cannot write to its home folder");
    run(r, no_input, "offer_program; offer_package");  // the peers work without them
}

void remote_start(struct remote *r)
{
    const bool as_service = run(r, no_input, "has_services") == 0;
    for (size_t i = 0; i < r->peer_count; i++) start_peer(r, &r->peers[i], as_service);
    record_peers(r, as_service);
}

// ---- waiting ----

bool remote_pause(const struct remote *r, uint64_t end_ms)
{
    if (r->cause[0] || node_clock_ms() >= end_ms) return false;
    nanosleep(&(struct timespec){.tv_nsec = AGAIN_NS}, NULL);
    return true;
}

// For a row of `peers`. A member that has been off since the upgrade has refused no link, so only its version tells.
static bool has_other_release(const json_t *member)
{
    const char *version = field_text(member, "version", MYCEL_VERSION);  // as in "1.8.0" or ">2.1"
    const bool is_earlier = version[0] != '>' && strtol(version, NULL, 10) < strtol(MYCEL_VERSION, NULL, 10);
    return is_earlier || field_true(member, "other_release");
}

json_t *remote_list_other_releases(struct remote *r)
{
    const struct remote_peer *peer = r->peers;
    check(remote_runs(r));
    while (!peer->pid) peer++;
    json_t *answer = remote_ask(r, peer, "peers"), *others = json_array();
    const json_t *member;
    size_t i;
    json_array_foreach(json_object_get(answer, "peers"), i, member)
    {
        if (!has_other_release(member) || strcmp(field_text(member, "state", ""), "left") == 0) continue;
        json_t *other = json_object();
        for (const char *const *key = (const char *const[]){"id", "name", "version", NULL}; *key; key++) {
            char text[sizeof peer->id];
            copy_text(text, sizeof text, field_text(member, *key, ""));
            json_object_set_new(other, *key, output_text(text));
        }
        json_array_append_new(others, other);
    }
    json_decref(answer);
    return others;
}

// The ids of the members that the peer sees alive, as keys; only those among `ids`, unless that is NULL. A restarted
// peer takes those in its home for alive, so one without a link sees only itself.
static json_t *list_alive(struct remote *r, const struct remote_peer *peer, const json_t *ids)
{
    json_t *answer = remote_ask(r, peer, "peers"), *alive = json_object();
    const json_t *member;
    size_t i;
    bool linked = false;
    json_array_foreach(json_object_get(answer, "peers"), i, member) linked |=
        json_is_object(json_object_get(member, "link"));
    json_array_foreach(json_object_get(answer, "peers"), i, member)
    {
        const char *id = field_text(member, "id", "");
        if ((!linked && !field_true(member, "self")) || has_other_release(member)) continue;
        if (strcmp(field_text(member, "state", ""), "alive") == 0 &&
            (ids ? json_object_get(ids, id) != NULL : !field_true(member, "ephemeral")))
            json_object_set_new(alive, id, json_true());
    }
    json_decref(answer);
    return alive;
}

static size_t await_members(struct remote *r, const struct remote_peer *peer, const json_t *ids, uint64_t end_ms)
{
    size_t seen;
    do {
        json_t *alive = list_alive(r, peer, ids);
        seen = json_object_size(alive);
        json_decref(alive);
    } while (seen < json_object_size(ids) && remote_pause(r, end_ms));
    return seen;
}

void remote_await(struct remote *r, const json_t *ids, uint64_t end_ms)
{
    r->seen = json_object_size(ids);
    for (size_t i = 0; i < r->peer_count; i++) {
        if (!r->peers[i].pid) continue;
        const size_t seen = await_members(r, &r->peers[i], ids, end_ms);
        if (seen < r->seen) r->seen = seen;
    }
}

void remote_ask_lending(struct remote *r)
{
    const uint64_t end_ms = node_clock_ms() + TRIAL_MS;
    for (bool tries = true; tries; tries = tries && remote_pause(r, end_ms)) {
        json_t *status = remote_ask(r, &r->peers[0], "status");
        const json_t *lending = json_object_get(status, "lending");
        copy_text(r->no_tasks, sizeof r->no_tasks, field_text(lending, "why", ""));
        tries = field_number(lending, "parts", 1) == 0 && !r->no_tasks[0];
        json_decref(status);
    }
}

// The closed rounds of the peer's running runs, by their ids.
static json_t *list_rounds(struct remote *r, const struct remote_peer *peer)
{
    json_t *status = remote_ask(r, peer, "status"), *rounds = json_object();
    const json_t *row;
    size_t i;
    json_array_foreach(json_object_get(status, "runs"), i, row)
    {
        const char *state = field_text(row, "state", "");
        if (strcmp(state, "running") == 0 || strcmp(state, "waiting") == 0)
            json_object_set_new(rounds, field_text(row, "id", ""), json_real(field_number(row, "round", 0)));
    }
    json_decref(status);
    return rounds;
}

// Waits until its runs have closed two more rounds: one takes the peer back, and it trains in the next. Rounds may take
// longer than the wait, so its end is no failure.
static void await_runs(struct remote *r, const struct remote_peer *peer, const json_t *before, uint64_t end_ms)
{
    json_t *back = NULL, *round;
    const char *id;
    for (bool behind = true; behind && remote_pause(r, end_ms);) {
        json_t *now = list_rounds(r, peer);
        if (!back) back = json_incref(now);
        behind = false;
        json_object_foreach(now, id, round)
        {
            const double left = field_number(before, id, -1), returned = field_number(back, id, left);
            behind |= left >= 0 && json_number_value(round) < (left > returned ? left : returned) + 2;
        }
        json_decref(now);
    }
    json_decref(back);
}

static uint32_t count_parts(const json_t *status)
{
    json_t *task;
    uint32_t parts = 0;
    size_t i;
    json_array_foreach(json_object_get(status, "tasks"), i, task) parts +=
        (uint32_t)field_number(task, "running_here", 0);
    return parts;
}

static uint32_t drain_peer(struct remote *r, const struct remote_peer *peer, bool drains, json_t *jobs)
{
    json_t *answer = remote_ask(r, peer, drains ? "lend drain --timeout 1s" : "status");
    const uint32_t parts = drains ? (uint32_t)field_number(answer, "parts", 0) : count_parts(answer);
    running_jobs_add(jobs, json_object_get(answer, drains ? "jobs" : "work"), true);
    json_decref(answer);
    return parts;
}

uint32_t remote_drain(struct remote *r, bool drains, json_t *jobs)
{
    uint32_t parts = 0;
    for (size_t i = 0; i < r->peer_count; i++)
        if (r->peers[i].pid) parts += drain_peer(r, &r->peers[i], drains, jobs);
    return parts;
}

static void await_drain(struct remote *r, const struct remote_peer *peer)
{
    for (bool is_busy = r->plan->drains; is_busy;) {
        json_t *jobs = json_object();
        is_busy = drain_peer(r, peer, true, jobs) > 0;
        is_busy |= r->plan->awaits_jobs && json_object_size(jobs);
        json_decref(jobs);
    }
}

uint32_t remote_count_unfetched(struct remote *r)
{
    uint32_t count = 0;
    for (size_t i = 0; i < r->peer_count; i++) {
        json_t *status = r->peers[i].pid ? remote_ask(r, &r->peers[i], "status") : NULL, *task;
        size_t k;
        json_array_foreach(json_object_get(status, "tasks"), k, task) count +=
            field_true(task, "own") ? (uint32_t)field_number(task, "queued", 1) : 0;
        json_decref(status);
    }
    return count;
}

// ---- restarting ----

static void stop_peer(struct remote *r, const struct remote_peer *peer)
{
    if (run(r, no_input, "ask %s down --if-needed", peer->index)) fail_with(r, "cannot stop its peer");
}

static void end_restart(struct remote *r, bool as_service)
{
    const size_t said = strlen(r->cause);
    if (said && !remote_runs(r))
        snprintf(r->cause + said, sizeof r->cause - said, "; then `mycel cluster up` starts it");
    record_peers(r, as_service);
    r->upgraded = !r->cause[0];
}

void remote_halt(struct remote *r)
{
    for (size_t i = 0; i < r->peer_count; i++)
        if (r->peers[i].pid) stop_peer(r, &r->peers[i]);
}

void remote_resume(struct remote *r)
{
    const bool as_service = run(r, no_input, "has_services") == 0;
    try_program(r, "$NEW");
    for (size_t i = 0; i < r->peer_count; i++)
        if (r->peers[i].pid) start_peer(r, &r->peers[i], as_service);
    end_restart(r, as_service);
}

void remote_replace(struct remote *r)
{
    const bool as_service = run(r, no_input, "has_services") == 0;
    try_program(r, "$NEW");
    for (size_t i = 0; i < r->peer_count && !r->cause[0]; i++) {
        struct remote_peer *peer = &r->peers[i];
        if (!peer->pid) continue;
        // Its drain may have ended while the host's other peers restarted.
        if (i) await_drain(r, peer);
        json_t *members = list_alive(r, peer, NULL), *rounds = list_rounds(r, peer);
        stop_peer(r, peer);
        start_peer(r, peer, as_service);
        const uint64_t end_ms = node_clock_ms() + r->plan->wait_ms;
        const size_t seen = await_members(r, peer, members, end_ms), wanted = json_object_size(members);
        if (seen < wanted) remote_fail(r, "after its restart it sees only %zu of %zu peers", seen, wanted);
        if (json_object_size(rounds)) await_runs(r, peer, rounds, end_ms);
        json_decref(members);
        json_decref(rounds);
    }
    end_restart(r, as_service);
}
