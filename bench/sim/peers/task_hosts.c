#include "bench/sim/peers/task_hosts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/philox.h"

enum {
    SLOTS_MOST = 8,
    KILL_MS = 250,
    BROKEN_MS = 20,      // until a broken host fails a part
    NEWS_MS = 8000,      // an invariant may be broken for so long, while news and turns pass
    ABSENCE_MS = 12000,  // .. and after a host has gone or come back, which gossip must notice first
    LEASE_MS = 640000,   // .. and until its leases have expired
    BAD_ONE_IN = 10,
};

struct attempt {
    uint32_t part;
    uint64_t serial, began_ms;
    bool runs, is_killed;
    bool was_late;  // at its start, another one was late beside the finished parts
};

struct host {
    uint32_t slots, percent;  // of a part's time on the fastest host
    enum task_host_state state;
    struct attempt attempts[TASK_SLOTS_MAX];
    uint32_t count, running;
};

struct part {
    uint64_t cost_ms, done_ms;  // done_ms: 0 until it has succeeded on a linked host
    uint64_t failed_on;         // bit set of hosts
    uint64_t unreported_on;     // .. those that have finished it while they were cut off ..
    uint64_t failed_apart_on;   // .. and those that have failed it then, which others may or may not hear
    uint32_t running, failures;
    bool may_be_lost;  // a host went away before its result could arrive
    // Its end on a host that was cut off may or may not count. So it may wait for ever, but not wait and then run.
    uint64_t waits_ms;  // as `wrong_ms`
    bool has_waited;
};

struct task_hosts {
    const struct tasks_options *o;
    struct tasks_report *report;
    struct task_hosts_world world;
    struct host *hosts;
    struct part *parts;
    uint64_t serial;
    uint64_t done_sum_ms;
    uint32_t done, running;
    uint64_t calm_ms;   // the time from which the last change of hosts is known to all
    uint64_t wrong_ms;  // since when a part has waited beside a slot that could run it; 0: none does
};

static void fail(struct task_hosts *all, const char *what, uint32_t part)
{
    if (!all->report->failed) snprintf(all->report->what, sizeof all->report->what, "part %u %s", part, what);
    all->report->failed = true;
}

// The voters stay sound.
bool task_host_is_broken(const struct tasks_options *o, uint32_t host)
{
    return host >= o->nodes - o->broken;
}

static bool is_bad(const struct task_hosts *all, uint32_t part)
{
    return all->o->bad_parts && part % BAD_ONE_IN == BAD_ONE_IN - 1;
}

static uint64_t time_on(const struct task_hosts *all, uint32_t host, uint32_t part)
{
    return all->parts[part].cost_ms * all->hosts[host].percent / 100;
}

// The parts in ascending order, each on the slot that is free first.
static uint64_t list_schedule_ms(const struct task_hosts *all)
{
    uint64_t(*free_ms)[TASK_SLOTS_MAX] = calloc(all->o->nodes, sizeof *free_ms), end_ms = 0;
    check(free_ms);
    for (uint32_t p = 0; p < all->o->parts; p++) {
        uint32_t host = 0, slot = 0;
        for (uint32_t h = 0; h < all->o->nodes; h++)
            for (uint32_t s = 0; s < all->hosts[h].slots; s++)
                if (free_ms[h][s] < free_ms[host][slot]) host = h, slot = s;
        free_ms[host][slot] += time_on(all, host, p);
        if (free_ms[host][slot] > end_ms) end_ms = free_ms[host][slot];
    }
    free(free_ms);
    return end_ms;
}

struct task_hosts *task_hosts_open(const struct tasks_options *o, struct tasks_report *report,
                                   struct task_hosts_world world)
{
    struct task_hosts *all = malloc(sizeof *all);
    struct rng rng = rng_from(o->seed, 2);
    check(all && o->nodes <= TASKS_HOSTS_MAX);
    *all = (struct task_hosts){.o = o, .report = report, .world = world};
    all->hosts = calloc(o->nodes, sizeof *all->hosts);
    all->parts = calloc(o->parts, sizeof *all->parts);
    check(all->hosts && all->parts);
    for (uint32_t h = 0; h < o->nodes; h++) {
        all->hosts[h].slots = h < o->large ? TASK_SLOTS_MAX : 1 + rng_below(&rng, SLOTS_MOST);
        all->hosts[h].percent = 100 + rng_below(&rng, 100 * (o->unequal - 1) + 1);
    }
    const uint32_t shortest_ms = (uint32_t)(o->part_ms * UINT64_C(2) / 11);  // the longest is ten times as long
    for (uint32_t p = 0; p < o->parts; p++) all->parts[p].cost_ms = shortest_ms + rng_below(&rng, 9 * shortest_ms + 1);
    report->list_ms = list_schedule_ms(all);
    return all;
}

void task_hosts_close(struct task_hosts *all)
{
    if (!all) return;
    free(all->hosts);
    free(all->parts);
    free(all);
}

// ---- invariants ----

static bool is_sound(const struct task_hosts *all, uint32_t host)
{
    return all->hosts[host].state == HOST_LINKED && !task_host_is_broken(all->o, host);
}

static uint32_t count_linked(const struct task_hosts *all, uint32_t part)
{
    uint32_t count = 0;
    for (const struct host *h = all->hosts; h < all->hosts + all->o->nodes; h++)
        for (uint32_t i = 0; i < h->count && h->state == HOST_LINKED; i++)
            count += h->attempts[i].runs && h->attempts[i].part == part;
    return count;
}

static bool has_spare_slot(const struct task_hosts *all, const struct host *h)
{
    for (const struct attempt *a = h->attempts; a < h->attempts + h->count; a++)
        if (a->runs && a->was_late && count_linked(all, a->part) > 1) return true;
    return h->running < h->slots;
}

// Bit set of the hosts with an idle slot or a copy.
static uint64_t spare_hosts(const struct task_hosts *all)
{
    uint64_t spare = 0;
    // With --halt parts are meant to wait, and a host that fails bad parts in a row may pause.
    if (all->o->halt || all->o->bad_parts || (all->o->jobs && all->running >= all->o->jobs)) return 0;
    for (uint32_t h = 0; h < all->o->nodes; h++)
        if (is_sound(all, h) && has_spare_slot(all, &all->hosts[h])) spare |= UINT64_C(1) << h;
    return spare;
}

static bool is_waiting(const struct part *p, uint64_t spare)
{
    return !p->done_ms && !p->running && p->failures <= TASKS_RETRIES && spare & ~(p->failed_on | p->failed_apart_on);
}

static bool has_ended_apart(const struct part *p)
{
    return p->unreported_on | p->failed_apart_on;
}

// A part that must still run, and waits beside a spare host where it hasn't failed; UINT32_MAX: none.
static uint32_t find_waiting(const struct task_hosts *all, uint64_t spare)
{
    for (uint32_t p = 0; p < all->o->parts && spare; p++)
        if (is_waiting(&all->parts[p], spare) && !has_ended_apart(&all->parts[p])) return p;
    return UINT32_MAX;
}

static bool has_lasted(const struct task_hosts *all, uint64_t since_ms, uint64_t now_ms)
{
    return now_ms > (since_ms > all->calm_ms ? since_ms : all->calm_ms) + NEWS_MS;
}

static void check_rivals(struct task_hosts *all, uint32_t part, uint64_t now_ms)
{
    uint32_t lasting = 0, late = 0;
    for (const struct host *h = all->hosts; h < all->hosts + all->o->nodes; h++)
        for (const struct attempt *a = h->attempts; a < h->attempts + h->count && h->state == HOST_LINKED; a++) {
            if (!a->runs || a->part != part || !has_lasted(all, a->began_ms, now_ms)) continue;
            lasting++;
            late += a->was_late;
        }
    if (lasting > 2) fail(all, "has more than one copy", part);
    if (lasting == 2 && !late) fail(all, "has a copy, though it isn't late", part);
}

// Checks the state that has lasted until now.
static void before_change(struct task_hosts *all, uint64_t now_ms)
{
    if (all->wrong_ms && has_lasted(all, all->wrong_ms, now_ms))
        fail(all, "waits beside an idle slot or a copy", find_waiting(all, spare_hosts(all)));
    for (struct part *p = all->parts; p < all->parts + all->o->parts && all->o->cut; p++)
        p->has_waited |= p->waits_ms && has_lasted(all, p->waits_ms, now_ms);
    for (const struct host *h = all->hosts; h < all->hosts + all->o->nodes; h++)
        for (const struct attempt *a = h->attempts; a < h->attempts + h->count && h->state == HOST_LINKED; a++) {
            const struct part *part = &all->parts[a->part];
            if (!a->runs) continue;
            if (part->done_ms && !part->may_be_lost && has_lasted(all, part->done_ms, now_ms))
                fail(all, "runs on after its result", a->part);
            if (part->running > 1) check_rivals(all, a->part, now_ms);
        }
}

// `has_begun`: a slot has found a part, so the next one gets its time anew.
static void time_wait(uint64_t *since_ms, bool waits, bool has_begun, uint64_t now_ms)
{
    *since_ms = !waits ? 0 : !*since_ms || has_begun ? now_ms : *since_ms;
}

static void after_change(struct task_hosts *all, bool has_begun, uint64_t now_ms)
{
    const uint64_t spare = spare_hosts(all);
    time_wait(&all->wrong_ms, find_waiting(all, spare) != UINT32_MAX, has_begun, now_ms);
    for (struct part *p = all->parts; p < all->parts + all->o->parts && all->o->cut; p++)
        time_wait(&p->waits_ms, has_ended_apart(p) && is_waiting(p, spare), has_begun, now_ms);
}

static bool is_late(const struct task_hosts *all, uint32_t part, uint64_t now_ms)
{
    for (const struct host *h = all->hosts; h < all->hosts + all->o->nodes && all->done; h++)
        for (const struct attempt *a = h->attempts; a < h->attempts + h->count; a++)
            if (a->runs && a->part == part && now_ms - a->began_ms > all->done_sum_ms / all->done) return true;
    return false;
}

static void check_start(struct task_hosts *all, uint32_t host, uint32_t part)
{
    const struct part *p = &all->parts[part];
    if (p->has_waited && all->hosts[host].state == HOST_LINKED)
        fail(all, "has waited beside an idle slot or a copy", part);
    if ((all->o->effects || all->o->jobs) && p->running) fail(all, "runs on two hosts at a time", part);
    if (all->o->jobs && all->running >= all->o->jobs) fail(all, "is one more than --jobs allows", part);
    for (uint32_t h = 0; h < all->o->nodes && p->failed_on >> host & 1 && all->hosts[host].state == HOST_LINKED; h++)
        if (is_sound(all, h) && !((p->failed_on | p->failed_apart_on) >> h & 1))
            fail(all, "is retried where it has failed", part);
}

// ---- running ----

static void start_next(struct task_hosts *all, uint32_t host, uint64_t now_ms)
{
    struct host *h = &all->hosts[host];
    bool has_begun = false;
    for (struct attempt *a = h->attempts; a < h->attempts + h->count && h->running < h->slots; a++) {
        if (a->runs) continue;
        check_start(all, host, a->part);
        a->was_late = is_late(all, a->part, now_ms);
        a->runs = has_begun = true;
        a->began_ms = now_ms;
        h->running++;
        if (h->running > all->report->most_at_once) all->report->most_at_once = h->running;
        all->running++;
        all->parts[a->part].running++;
        all->report->ran++;
        all->report->broken_ran += task_host_is_broken(all->o, host);
        all->world.reply(all->world.context, host, &(struct task_reply){.what = TASK_BEGAN, .part = a->part});
        all->world.timer(all->world.context, host, a->serial,
                         task_host_is_broken(all->o, host) ? BROKEN_MS : time_on(all, host, a->part));
    }
    after_change(all, has_begun, now_ms);
}

static void remove_attempt(struct task_hosts *all, struct host *h, struct attempt *a, uint64_t now_ms)
{
    h->running -= a->runs;
    all->running -= a->runs;
    all->parts[a->part].running -= a->runs;
    if (a->runs) all->report->busy_ms += now_ms - a->began_ms;
    h->count--;
    memmove(a, a + 1, (size_t)(h->attempts + h->count - a) * sizeof *a);
}

static void stop_part(struct task_hosts *all, uint32_t host, uint32_t part, uint64_t now_ms)
{
    struct host *h = &all->hosts[host];
    for (struct attempt *a = h->attempts; a < h->attempts + h->count; a++) {
        if (a->part != part) continue;
        if (a->runs) {
            a->is_killed = true;
            a->serial = ++all->serial;
            all->world.timer(all->world.context, host, a->serial, KILL_MS);
            return;
        }
        remove_attempt(all, h, a, now_ms);
        all->world.reply(all->world.context, host, &(struct task_reply){.what = TASK_STOPPED, .part = part});
        return;
    }
}

void task_hosts_work(struct task_hosts *all, uint32_t host, uint32_t kind, const struct task_work *work,
                     uint64_t now_ms)
{
    struct host *h = &all->hosts[host];
    before_change(all, now_ms);
    const uint32_t ahead = h->slots < TASK_SLOTS_MAX ? h->slots : 0;
    if (kind == TASK_WORK_LEND)
        all->world.reply(all->world.context, host,
                         &(struct task_reply){.what = TASK_LENDS, .slots = h->slots + ahead, .ahead = ahead});
    if (kind == TASK_WORK_STOP) stop_part(all, host, work->part, now_ms);
    if (kind == TASK_WORK_PART) {
        check(h->count < h->slots + ahead);
        h->attempts[h->count++] = (struct attempt){.part = work->part, .serial = ++all->serial};
    }
    start_next(all, host, now_ms);
}

static void note_end(struct task_hosts *all, uint32_t host, const struct task_reply *reply, uint64_t now_ms)
{
    struct part *p = &all->parts[reply->part];
    if (all->hosts[host].state != HOST_LINKED) {
        *(reply->code ? &p->failed_apart_on : &p->unreported_on) |= UINT64_C(1) << host;
        return;
    }
    if (reply->code) {
        p->failed_on |= UINT64_C(1) << host;
        p->failures++;
    } else if (!p->done_ms) {
        p->done_ms = now_ms;
        all->done++;
        all->done_sum_ms += reply->usage.took_ms;
        all->report->useful_ms += reply->usage.took_ms;
    }
}

void task_hosts_timer(struct task_hosts *all, uint32_t host, uint64_t serial, uint64_t now_ms)
{
    struct host *h = &all->hosts[host];
    struct attempt *a = h->attempts;
    while (a < h->attempts + h->count && a->serial != serial) a++;
    if (a == h->attempts + h->count) return;
    before_change(all, now_ms);
    const bool fails = task_host_is_broken(all->o, host) || is_bad(all, a->part);
    const struct task_reply reply = {.what = a->is_killed ? TASK_STOPPED : TASK_ENDED,
                                     .part = a->part,
                                     .outcome = fails ? TASK_PART_FAILED : TASK_PART_DONE,
                                     .code = fails,
                                     .usage = {.began_ms = a->began_ms, .took_ms = (uint32_t)(now_ms - a->began_ms)}};
    if (!a->is_killed) note_end(all, host, &reply, now_ms);
    remove_attempt(all, h, a, now_ms);
    all->world.reply(all->world.context, host, &reply);
    start_next(all, host, now_ms);
}

void task_hosts_set(struct task_hosts *all, uint32_t host, enum task_host_state state, uint64_t now_ms)
{
    struct host *h = &all->hosts[host];
    before_change(all, now_ms);
    h->state = state;
    all->calm_ms = now_ms + (all->o->effects || all->o->jobs ? LEASE_MS : ABSENCE_MS);
    for (struct part *p = all->parts; p < all->parts + all->o->parts && state != HOST_LINKED; p++)
        p->may_be_lost |= p->done_ms && now_ms < p->done_ms + NEWS_MS;
    // With a lease, such a result may have come too late to count.
    for (uint32_t p = 0; p < all->o->parts && state == HOST_LINKED && !all->o->effects && !all->o->jobs; p++) {
        if (!(all->parts[p].unreported_on >> host & 1) || all->parts[p].done_ms) continue;
        all->parts[p].done_ms = now_ms;
        all->done++;
        all->done_sum_ms += time_on(all, host, p);
    }
    while (state == HOST_GONE && h->count) remove_attempt(all, h, h->attempts, now_ms);
    after_change(all, false, now_ms);
}
