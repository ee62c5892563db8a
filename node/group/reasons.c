// Texts for people: the reason for a failed call, and the log line of a group that waits.
#include <stdio.h>

#include "gossip/gossip.h"
#include "client/refusal.h"
#include "node/control/app.h"
#include "node/control/names.h"
#include "node/group/pipelines.h"
#include "node/home/self.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { WAITS_MS = 5000, WAITS_AGAIN_MS = 60000 };

// Names of the members of some slots, for people.
static void name_slots(const struct groups *all, const struct job *job, uint64_t slots, char out[256])
{
    struct group_member_look m;
    size_t used = 0;
    out[0] = 0;
    for (uint32_t i = 0; group_member_at(job, i, &m) && used < 180; i++) {
        char name[64];
        if (!(slots >> m.slot & 1)) continue;
        used += (size_t)snprintf(out + used, 256 - used, "%s%s", used ? ", " : "",
                                 member_name(all->parts->protocol->peer, &m.id, name));
    }
}

// Slots of the deciders that can't be reached.
static uint64_t missing(const struct job *job)
{
    struct group_member_look m;
    uint64_t slots = 0;
    for (uint32_t i = 0; group_member_at(job, i, &m); i++)
        if (m.decides && m.gone) slots |= UINT64_C(1) << m.slot;
    return slots;
}

static void note_late(struct group *g, const char *names, uint32_t timeout_ms)
{
    snprintf(g->lost, sizeof g->lost, "a program on %s was late: it didn't call within the timeout of %g s", names,
             timeout_ms / 1000.0);
}

void reasons_note_stop(const struct groups *all, struct group *g)
{
    const struct pipeline_state *s = chunk_pipeline_state(g->pipeline->machine);
    char name[64];
    const struct job *job = g->lost[0] ? NULL : groups_job(all, g);
    if (!job) return;
    member_name(all->parts->protocol->peer, &g->pipeline->members[s->culprit], name);
    switch (s->cause) {
    case PIPELINE_LATE: note_late(g, name, group_spec_of(job)->timeout_ms); break;
    case PIPELINE_NO_MEMORY: snprintf(g->lost, sizeof g->lost, "the peer %s ran out of memory", name); break;
    case PIPELINE_MALFORMED: snprintf(g->lost, sizeof g->lost, "the peer %s sent or got malformed data", name); break;
    default: reasons_note_end(all, g);
    }
}

void reasons_note_end(const struct groups *all, struct group *g)
{
    struct group_look look;
    struct group_member_look m;
    uint64_t late = 0;
    const struct job *job = g->lost[0] ? NULL : groups_job(all, g);
    if (!job) return;
    group_look(job, &look);
    if (look.state == RUN_RUNNING) return;
    for (uint32_t i = 0; group_member_at(job, i, &m); i++)
        if (m.absent) late |= UINT64_C(1) << m.slot;
    char names[256];
    name_slots(all, job, late, names);
    if (late) note_late(g, names, look.timeout_ms);
}

static void fail_lost(const struct group *g, struct app *app, uint64_t call)
{
    app_fail(app, call, MYCEL_MEMBER_LOST, "%s, and with `ranks` all are needed; %s",
             g->lost[0] ? g->lost : "a program of the group ended",
             g->private_epoch
                 ? "repeat a private sum only with the same members: a total without one can reveal its numbers"
                 : "open the group again");
}

void reasons_fail(const struct groups *all, const struct group *g, struct app *app, uint64_t call,
                  const struct group_work *work)
{
    const struct job *job = groups_job(all, g);
    char names[256] = "";
    if (job) name_slots(all, job, work->error == GROUP_UNREACHABLE ? missing(job) : work->differs, names);
    switch (work->error) {
    case GROUP_MISMATCH:
        app_fail(app, call, MYCEL_MISMATCH,
                 "operation mismatch with the programs of %s: all must give the same type, operation, flags, count and "
                 "label",
                 names[0] ? names : "one peer");
        break;
    case GROUP_USAGE:
        app_fail(app, call, MYCEL_USAGE, "%s: at least one must, and all in a private sum",
                 refusal_words(REFUSAL_NO_VECTOR));
        break;
    case GROUP_REFUSED:
        app_fail(app, call, MYCEL_REFUSED, "an older group has this name; open it again to join that one");
        break;
    case GROUP_UNREACHABLE:
        app_fail(app, call, MYCEL_UNREACHABLE, "too few of the group's peers can be reached%s%s; open it again later",
                 names[0] ? ": missing are " : "", names);
        break;
    case GROUP_TIMED_OUT:
        app_fail(app, call, MYCEL_TIMED_OUT,
                 "this program was too slow for the others, which went on without it; open the group again");
        break;
    case GROUP_LIMIT:
        app_fail(app, call, MYCEL_LIMIT,
                 "too large: this peer lacks memory for it, or the group can't divide it. Vectors of up to 256 MiB fit "
                 "every group, and everybody's bytes have 1 GiB at most; give fewer at a time");
        break;
    case GROUP_MEMBER_LOST: fail_lost(g, app, call); break;
    case GROUP_DISAGREE:
        app_fail(app, call, MYCEL_MISMATCH,
                 "checked sum mismatch: members got different sums of the same vectors, so one computes or sends wrong "
                 "numbers%s",
                 g->private_epoch ? "" : ". Repeat it with fewer members to find out which");
        break;
    case GROUP_OVERFLOW:
        app_fail(app, call, MYCEL_OVERFLOW, "overflow: a sum doesn't fit its type; use a wider one");
        break;
    case GROUP_NOT_FINITE:
        app_fail(app, call, MYCEL_NOT_FINITE,
                 "a vector has NaN or infinity; the flag MYCEL_NAN makes NaN of the numbers around it instead");
        break;
    default:
        app_fail(app, call, MYCEL_RESTARTED,
                 "so many of the group's peers restarted that the result is lost; repeat it");
        break;
    }
}

// Slots of the members whose programs haven't called. Only deciders hear of the others' calls: the rest know
// it only if there is one other member.
static uint64_t awaited(const struct groups *all, const struct group *g, const struct job *job,
                        const struct group_look *look)
{
    struct group_member_look m;
    const bool one = __builtin_popcountll(look->waits) == 1;
    if (g->pipeline && g->pipeline->waits_ms) return pipelines_awaited_slots(g->pipeline);
    for (uint32_t i = 0; look->calls && group_member_at(job, i, &m); i++)
        if (id_equal(&m.id, &all->parts->self->key.id))
            return !g->called ? UINT64_C(1) << m.slot : m.decides || one ? look->waits : 0;
    return 0;
}

// Since when a program of this peer has waited for an answer; now: none does.
static uint64_t waiting_since_ms(const struct groups *all, const struct group *g)
{
    uint64_t since_ms = g->pipeline && g->pipeline->waits_ms ? g->pipeline->waits_ms : all->parts->rt->now_ms;
    for (const struct program *p = g->programs; p < g->programs + g->count; p++)
        if ((p->call || p->opening) && p->since_ms < since_ms) since_ms = p->since_ms;
    return since_ms;
}

bool reasons_wait(const struct groups *all, const struct group *g, const struct job *job, const struct group_look *look,
                  char cause[GROUP_WAIT_SIZE])
{
    char names[256];
    const bool is_late = g && all->parts->rt->now_ms >= waiting_since_ms(all, g) + WAITS_MS;
    name_slots(all, job, job->stuck ? missing(job) : is_late ? awaited(all, g, job, look) : 0, names);
    cause[0] = 0;
    if (job->stuck)
        snprintf(cause, GROUP_WAIT_SIZE, "too few of its peers can be reached%s%s", names[0] ? "; missing: " : "",
                 names);
    else if (!look->calls)
        snprintf(cause, GROUP_WAIT_SIZE, "%u of the %u programs that it needs have joined", look->size,
                 look->spec->ranks ? look->spec->ranks : look->spec->least);
    else if (names[0])
        snprintf(cause, GROUP_WAIT_SIZE, "the programs on %s haven't called the present operation yet", names);
    return cause[0];
}

void reasons_log_wait(const struct groups *all, struct group *g, const struct job *job, const struct group_look *look)
{
    const uint64_t now_ms = all->parts->rt->now_ms;
    const uint64_t since_ms = waiting_since_ms(all, g);
    char names[256];
    if (now_ms < since_ms + WAITS_MS || now_ms < g->quiet_ms) return;
    g->quiet_ms = now_ms + WAITS_AGAIN_MS;
    name_slots(all, job, awaited(all, g, job, look), names);
    event_emit(&all->parts->rt->events, "group.waits", EV_HASH("group", &g->run),
               EV_U64("seconds", (now_ms - since_ms) / 1000), EV_U64("programs", look->size),
               EV_U64("needs", look->spec->ranks ? look->spec->ranks : look->spec->least), EV_TEXT("for", names));
}
