// Programs come to groups, get ranks, and leave.
#include "node/group/groups.h"

#include <stdio.h>
#include <string.h>

#include "core/check.h"
#include "gossip/gossip.h"
#include "mesh/identity/identity.h"
#include "node/control/app.h"
#include "node/control/control_server.h"
#include "node/control/job_scope.h"
#include "node/control/names.h"
#include "node/group/pipelines.h"
#include "node/home/self.h"
#include "node/job_limits.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum {
    SETTLE_MS = 300,  // after this peer made a group: others may have made one of that name at the same time
    TICK_MS = 50,     // while a program waits for its rank
    IDLE_MS = 1000,   // between two looks at a group whose programs don't wait
};

// ---- lookup ----

const struct job *groups_job(const struct groups *all, const struct group *g)
{
    return peer_job_find(all->parts->protocol->peer, &g->run, &group_kind);
}

struct group *groups_find(struct groups *all, const struct core_hash *run)
{
    for (uint32_t i = 0; i < all->end; i++)
        if (all->groups[i].used && hash_equal(&all->groups[i].run, run)) return &all->groups[i];
    return NULL;
}

struct program *groups_program(struct groups *all, struct app *app, uint64_t call, uint64_t number,
                               struct group **group)
{
    for (uint32_t i = 0; i < all->end; i++) {
        struct group *g = &all->groups[i];
        for (uint32_t k = 0; g->used && k < g->count; k++)
            if (g->programs[k].number == number && g->programs[k].app == app->serial && !g->programs[k].opening) {
                *group = g;
                return &g->programs[k];
            }
    }
    app_fail(app, call, MYCEL_NOT_FOUND, "this program isn't in the group any more; open it again");
    return NULL;
}

// ---- the state machine's side ----

void groups_tell(struct groups *all, const struct core_hash *run, struct group_told *told)
{
    struct protocol *p = all->parts->protocol;
    peer_work_done(p->peer, run, told, all->parts->rt->now_ms, &p->out);
    protocol_perform(p);
}

void groups_tell_programs(struct groups *all, struct group *g)
{
    struct group_told told = {.what = GROUP_TOLD_PROGRAMS, .program_count = g->count, .called = g->called};
    told.mask_key = g->mask_key.id;
    for (uint32_t i = 0; i < g->count; i++)
        told.programs[i] = (struct group_program){.number = g->programs[i].number, .rank = g->programs[i].wants};
    const struct core_hash run = g->run;
    if (!g->count) {
        calls_forget(g);
        pipelines_program_left(g);
        if (g->pipeline) g->pipeline->group = NULL;
        identity_forget(&g->mask_key, sizeof g->mask_key);
        *g = (struct group){0};
    }
    groups_tell(all, &run, &told);
}

// ---- coming ----

// NULL: there is none.
static struct group *free_place(struct groups *all)
{
    for (struct group *g = all->groups; g < all->groups + GROUPS_MAX; g++)
        if (!g->used) return g;
    return NULL;
}

static struct group *enter(struct groups *all, const struct core_hash *run, bool made)
{
    struct group *g = groups_find(all, run);
    if (g || !(g = free_place(all))) return g;
    *g = (struct group){.used = true, .run = *run, .made_ms = made ? all->parts->rt->now_ms : 0};
    g->mask_key = sign_key_random();
    if (g == all->groups + all->end) all->end++;
    return g;
}

static void refuse_for_limit(struct groups *all, struct app *app, uint64_t call, uint32_t most, const char *what,
                             const char *remedy)
{
    runtime_refused(all->parts->rt, most, what, remedy);
    app_fail(app, call, MYCEL_LIMIT, "limit reached: at most %u %s; %s", most, what, remedy);
}

// Finds or makes the place for a program in the group `job`, or with NULL in a new one. NULL: the app was told why not.
static struct group *place_program(struct groups *all, struct app *app, const struct client_frame *f,
                                   const struct job *job)
{
    struct core_hash run;
    char cause[JOB_LIMITS_TEXT];
    if (!free_place(all) && !(job && groups_find(all, &job->run))) {
        refuse_for_limit(all, app, f->call, GROUPS_MAX, "groups open on one peer", "close some");
        return NULL;
    }
    const bool is_new_here = !job || !groups_find(all, &job->run);
    if (app->session->scope && is_new_here && free_place(all) >= all->groups + GROUPS_MAX / 2) {
        refuse_for_limit(all, app, f->call, GROUPS_MAX / 2, "groups of ranks on one peer", "destroy some");
        return NULL;
    }
    const enum core_err err =
        job ? CORE_ERR_OK : naming_make(all, &f->group_open, job_scope_hosts(app->session->scope), &run);
    struct group *g = err ? NULL : enter(all, job ? &job->run : &run, !job);
    if (g && g->count < GROUP_PROGRAMS_MAX) return g;
    if (g) {
        refuse_for_limit(all, app, f->call, GROUP_PROGRAMS_MAX, "programs of one peer in a group",
                         "start another peer on this machine for the others");
    } else if (err == CORE_ERR_LIMIT) {
        const char *remedy = job_limits_cause(all->parts->protocol, cause);
        app_fail(app, f->call, MYCEL_LIMIT, "%s; %s", cause, remedy);
    } else {
        app_fail(app, f->call, MYCEL_LIMIT, "the group can't be made: %s", core_error_text(err));
    }
    return NULL;
}

static const char *what_is_wrong(const struct frame_group_open *asks)
{
    if (asks->name.size == 0 || asks->name.size > GROUP_NAME_MAX) return "invalid group name: expected 1 to 128 bytes";
    for (size_t i = 0; i < asks->name.size; i++)
        if (asks->name.data[i] < ' ' || asks->name.data[i] == 0x7f)
            return "invalid group name: it has control characters";
    if (asks->ranks > GROUP_RANKS_MAX || asks->min_ranks > GROUP_RANKS_MAX)
        return "too many programs: a group has 1024 at most";
    if (asks->ranks && asks->min_ranks > asks->ranks) return "min_ranks is above ranks";
    if (asks->rank != GROUP_ANY_RANK && asks->rank >= (asks->ranks ? asks->ranks : GROUP_RANKS_MAX))
        return "the rank is out of range; ranks count from 0";
    return asks->timeout_ms > GROUP_TIMEOUT_MAX ? "timeout_ms is out of range: a day at most" : NULL;
}

void groups_open(struct groups *all, struct app *app, const struct client_frame *f)
{
    const struct frame_group_open *asks = &f->group_open;
    const char *wrong = what_is_wrong(asks);
    struct group_look look;
    if (wrong) {
        app_fail(app, f->call, MYCEL_USAGE, "%s", wrong);
        return;
    }
    if (all->parts->self->charter.fault_model == FAULT_BYZANTINE) {
        app_fail(
            app, f->call, MYCEL_REFUSED,
            "this mesh was made with --fault-model byzantine, whose groups would cost too much traffic; make a mesh "
            "without it");
        return;
    }
    const struct job *job = naming_find(all, asks->name, job_scope_hosts(app->session->scope));
    if (job) group_look(job, &look);
    if (job && look.spec->ranks != asks->ranks) {
        app_fail(app, f->call, MYCEL_REFUSED, "the group has ranks %u, not %u; use the same, or another name",
                 look.spec->ranks, asks->ranks);
        return;
    }
    struct group *g = place_program(all, app, f, job);
    if (!g) return;
    struct program *p = &g->programs[g->count++];
    *p = (struct program){
        .app = app->serial, .wants = asks->rank, .opening = f->call, .since_ms = all->parts->rt->now_ms};
    while (!p->number) random_bytes(&p->number, sizeof p->number);
    event_emit(&all->parts->rt->events, "group.program", EV_HASH("group", &g->run), EV_TEXT("program", app->program));
    groups_tell_programs(all, g);
}

// ---- what a program is told ----

static void send_info(struct groups *all, struct app *app, uint64_t call, const struct group *g,
                      const struct program *p)
{
    const struct job *job = groups_job(all, g);
    struct client_frame f = {.type = FRAME_GROUP, .call = call, .group = {.group = p->number}};
    if (job) {
        struct group_look look;
        group_look(job, &look);
        f.group.size = f.group.programs = look.size;
        f.group.rank = group_rank(job, p->number);
        f.group.epoch = look.epoch;
        f.group.operation = p->next ? p->next : look.operation;
        f.group.joined = g->joined;
    }
    app_send(app, &f);
}

void groups_info(struct groups *all, struct app *app, const struct client_frame *f)
{
    struct group *g;
    const struct program *p = groups_program(all, app, f->call, f->group_info.group, &g);
    if (p) send_info(all, app, f->call, g, p);
}

void groups_rule(struct groups *all, struct app *app, const struct client_frame *f)
{
    struct group *g;
    if (!groups_program(all, app, f->call, f->group_rule.group, &g)) return;
    struct client_frame out = {.type = FRAME_GROUP_EXACT, .call = f->call, .group_exact = {.exact = true}};
    app_send(app, &out);
}

void groups_members(struct groups *all, struct app *app, const struct client_frame *f)
{
    struct group *g;
    const struct program *p = groups_program(all, app, f->call, f->group_members.group, &g);
    const struct job *job = p ? groups_job(all, g) : NULL;
    struct group_member_look m, by_rank[GROUP_RANKS_MAX];
    bool has[GROUP_RANKS_MAX] = {0};
    if (!p) return;
    for (uint32_t i = 0; job && group_member_at(job, i, &m); i++)
        for (uint32_t k = 0; k < m.programs; k++) {
            by_rank[m.ranks[k]] = m;
            has[m.ranks[k]] = true;
        }
    for (uint32_t rank = 0; rank < GROUP_RANKS_MAX; rank++) {
        char name[64];
        if (!has[rank]) continue;
        const struct core_id *id = &by_rank[rank].id;
        member_name(all->parts->protocol->peer, id, name);
        struct client_frame out = {.type = FRAME_GROUP_MEMBER, .error = FRAME_MORE, .call = f->call};
        out.group_member = (struct frame_group_member){.rank = rank,
                                                       .self = id_equal(id, &all->parts->self->key.id),
                                                       .name = {(const uint8_t *)name, strlen(name)}};
        memcpy(out.group_member.id.bytes, id, sizeof out.group_member.id.bytes);
        app_send(app, &out);
    }
    app_done(app, f->call);
}

void groups_name_members(const struct groups *all, struct group *g)
{
    struct group_look look;
    struct group_member_look m;
    const struct job *job = groups_job(all, g);
    if (!job) return;
    group_look(job, &look);
    if (g->private_epoch == look.epoch) return;
    g->private_epoch = look.epoch;
    for (uint32_t i = 0; group_member_at(job, i, &m); i++) {
        char name[64];
        if (!m.programs) continue;
        event_emit(&all->parts->rt->events, "group.private", EV_HASH("group", &g->run), EV_ID("peer", &m.id),
                   EV_TEXT("name", member_name(all->parts->protocol->peer, &m.id, name)),
                   EV_U64("programs", m.programs));
    }
}

// ---- leaving ----

// The machine hears of the call again, of all programs that are left: also of those that were too slow for it before.
static void call_again(const struct groups *all, struct group *g)
{
    struct group_look look;
    const struct job *job = groups_job(all, g);
    g->called = false;
    if (!job) return;
    group_look(job, &look);
    for (uint32_t i = 0; i < g->count; i++)
        if (g->programs[i].next == look.operation) g->programs[i].next = 0;
}

void groups_remove(struct groups *all, struct group *g, struct program *p)
{
    if (p->told) call_again(all, g);
    if (!p->opening) pipelines_program_left(g);
    calls_clear(p);
    const uint32_t index = (uint32_t)(p - g->programs);
    check(index < g->count);
    g->count--;
    memmove(p, p + 1, (g->count - index) * sizeof *p);
    groups_tell_programs(all, g);
    if (g->used) calls_tell(all, g);  // the others may have waited for it
}

void groups_close(struct groups *all, struct app *app, const struct client_frame *f)
{
    struct group *g;
    struct program *p = groups_program(all, app, f->call, f->group_close.group, &g);
    if (!p) return;
    groups_remove(all, g, p);
    app_done(app, f->call);
}

// A program that cancels a call leaves the group: the others may have its vector already.
void groups_cancelled(struct groups *all, struct app *app, uint64_t call)
{
    for (uint32_t i = 0; i < all->end; i++) {
        struct group *g = &all->groups[i];
        for (uint32_t k = 0; g->used && k < g->count; k++) {
            struct program *p = &g->programs[k];
            if (p->app != app->serial || (p->opening != call && p->call != call)) continue;
            groups_remove(all, g, p);
            return;
        }
    }
}

void groups_detached(struct groups *all, struct app *app)
{
    for (uint32_t i = 0; i < all->end; i++) {
        struct group *g = &all->groups[i];
        for (uint32_t k = 0; g->used && k < g->count;) {
            if (g->programs[k].app == app->serial)
                groups_remove(all, g, &g->programs[k]);
            else
                k++;
        }
    }
}

// ---- what changes meanwhile ----

// Programs that came with the latest epoch.
static void count_joined(struct group *g, const struct job *job, uint64_t epoch)
{
    struct group_member_look m;
    uint32_t joined = 0, count = 0, programs[REDUCE_SLOTS];
    struct core_id ids[REDUCE_SLOTS];
    for (; count < REDUCE_SLOTS && group_member_at(job, count, &m); count++) {
        uint32_t before = 0;
        for (uint32_t i = 0; i < REDUCE_SLOTS; i++)
            if (g->member_programs[i] && id_equal(&g->members[i], &m.id)) before = g->member_programs[i];
        if (m.programs > before) joined += m.programs - before;
        ids[count] = m.id;
        programs[count] = m.programs;
    }
    memset(g->member_programs, 0, sizeof g->member_programs);
    memcpy(g->member_programs, programs, count * sizeof *programs);
    memcpy(g->members, ids, count * sizeof *ids);
    g->joined = joined;
    g->epoch = epoch;
}

// A group that this peer has made gives its name to an older one, and programs that still wait for it go there.
static bool yield(struct groups *all, struct group *g, const struct job *job, const struct group_look *look)
{
    const struct job *older = g->yields ? NULL : naming_find(all, look->spec->name, look->spec->hosts);
    if (look->state != RUN_RUNNING || !older || older == job) return false;
    g->yields = true;
    const struct core_hash run = g->run, to = older->run;
    struct group_told told = {.what = GROUP_TOLD_YIELDS};
    struct group *next = enter(all, &to, false);
    for (uint32_t i = 0; next && i < g->count;) {
        if (!g->programs[i].opening || next->count == GROUP_PROGRAMS_MAX) {
            i++;
            continue;
        }
        next->programs[next->count++] = g->programs[i];
        g->count--;
        memmove(&g->programs[i], &g->programs[i + 1], (g->count - i) * sizeof g->programs[0]);
    }
    event_emit(&all->parts->rt->events, "group.yields", EV_HASH("group", &run), EV_HASH("to", &to));
    if (next && !next->count) *next = (struct group){0};
    if (next && next->used) groups_tell_programs(all, next);
    groups_tell_programs(all, g);
    groups_tell(all, &run, &told);
    return true;
}

static void refuse(struct groups *all, struct group *g, struct program *p, enum mycel_error err, const char *why)
{
    struct app *app = app_find(all->parts->control, p->app);
    if (app) app_fail(app, p->opening, err, "%s", why);
    groups_remove(all, g, p);
}

static void answer_openings(struct groups *all, struct group *g, const struct job *job, const struct group_look *look)
{
    // Without a quorum nobody gets a rank, and naming_find() passes the group over.
    const bool over = look->state != RUN_RUNNING || job->stuck || job_given_up(job);
    for (uint32_t i = 0; i < g->count; i++) {
        struct program *p = &g->programs[i];
        const bool ranked = group_rank(job, p->number) != GROUP_ANY_RANK, full = look->size == look->spec->ranks;
        if (!p->opening) continue;
        if (over || group_rank_is_lost(job, p->number)) {
            refuse(all, g, p, MYCEL_RESTARTED, "the group ended while this program was joining; open it again");
            return;
        }
        if (!ranked && look->spec->ranks && full) {
            refuse(all, g, p, MYCEL_LIMIT,
                   "all ranks of the group are taken; wait until it is over, or take another name");
            return;
        }
        if (!ranked || !look->calls || (look->spec->ranks && !full)) continue;
        // The open call lacks this program's vector, so it begins with the next operation.
        if (g->called && !look->spec->timeout_ms) continue;
        if (!pipelines_open(all, g, job)) {
            refuse(all, g, p, MYCEL_NO_MEMORY, "the peer lacks memory or open files for the group");
            return;
        }
        struct app *app = app_find(all->parts->control, p->app);
        const uint64_t call = p->opening;
        p->opening = 0;
        if (app) send_info(all, app, call, g, p);
    }
}

// The job was forgotten, since it couldn't go on (runs/peer_forget.c).
static void end_without_job(struct groups *all, struct group *g)
{
    for (uint32_t i = g->count; i-- > 0;)
        if (g->programs[i].opening)
            refuse(all, g, &g->programs[i], MYCEL_RESTARTED,
                   "the group ended while this program was joining; open it again");
    if (g->used) calls_end(all, g, GROUP_MEMBER_LOST);
}

// An operation that waits for `least` programs needs the newcomers' vectors, also of those that come on this peer.
static void await_newcomers(struct groups *all, struct group *g, const struct group_look *look)
{
    bool comes = false;
    for (uint32_t i = 0; i < g->count; i++) comes |= g->programs[i].opening != 0;
    if (look->calls || !comes) return;
    g->few_ms = all->parts->rt->now_ms;
    if (!g->called || !look->waits) return;
    call_again(all, g);
    groups_tell_programs(all, g);
}

// A peer may have hundreds of groups, most of them idle, and this runs in every turn of the loop.
static void tick(struct groups *all, struct group *g, bool idle_too)
{
    const struct job *job = groups_job(all, g);
    struct group_look look;
    bool opens = false, calls = false;
    for (uint32_t i = 0; i < g->count; i++) {
        opens |= g->programs[i].opening != 0;
        calls |= g->programs[i].call != 0;
    }
    if (!job && (opens || calls)) end_without_job(all, g);
    if (!job || (!opens && !calls && !idle_too && chain_count(job->chain) == g->epoch)) return;
    group_look(job, &look);
    if ((opens || idle_too) && yield(all, g, job, &look)) return;
    reasons_log_wait(all, g, job, &look);
    await_newcomers(all, g, &look);
    if (look.epoch != g->epoch) reasons_note_end(all, g);
    if (look.epoch != g->epoch) count_joined(g, job, look.epoch);
    if (!g->made_ms || all->parts->rt->now_ms >= g->made_ms + SETTLE_MS) answer_openings(all, g, job, &look);
    if (g->used) calls_tell(all, g);
}

void groups_tick(struct groups *all)
{
    const bool idle_too = all->parts->rt->now_ms >= all->idle_ms;
    if (idle_too) all->idle_ms = all->parts->rt->now_ms + IDLE_MS;
    while (all->end > 0 && !all->groups[all->end - 1].used) all->end--;
    for (uint32_t i = 0; i < all->end; i++)
        if (all->groups[i].used) tick(all, &all->groups[i], idle_too);
    pipelines_tick(all);
}

uint64_t groups_next_ms(const struct groups *all)
{
    uint64_t next_ms = pipelines_next_ms(all);
    for (uint32_t i = 0; i < all->end; i++) {
        const struct group *g = &all->groups[i];
        if (!g->used) continue;
        for (uint32_t k = 0; k < g->count; k++)
            if (g->programs[k].opening && next_ms > all->parts->rt->now_ms + TICK_MS)
                next_ms = all->parts->rt->now_ms + TICK_MS;
        const uint64_t of_calls = calls_next_ms(all, g);
        if (of_calls < next_ms) next_ms = of_calls;
    }
    return next_ms;
}
