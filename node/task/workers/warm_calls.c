#include "node/task/workers/warm_calls.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "node/clock.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/tasks.h"

enum { LINGER_MS = 4000, REFUSAL_SIZE = 300, CALLERS_MAX = 1024 };  // a program asks again within 2 s

struct warm_caller {
    struct warm_caller *next;
    struct core_hash connection;
    char title[WORK_TITLE_SIZE];
    char refusal[REFUSAL_SIZE];  // the latest; "": a worker has answered since
    uint64_t created_s, seen_ms;
    uint64_t done;
    uint64_t launches;                    // of a loop, as its program has noted
    uint64_t total, unfinished, told_ms;  // by the program's latest report
    uint64_t done_before;                 // a second ago
    double pace;                          // calls a second, smoothed
};

static struct warm_caller *caller_of(const struct tasks *all, const struct core_hash *connection)
{
    struct warm_caller *caller = all->warm.callers;
    while (caller && !hash_equal(&caller->connection, connection)) caller = caller->next;
    return caller;
}

static bool belongs_to(const struct warm_channel *c, bool asks, const struct core_hash *connection)
{
    return c->asks == asks && !c->is_local && c->phase != CHANNEL_ENDING && hash_equal(&c->content, connection);
}

// ---- the record ----

void warm_calls_opened(const struct warm_channel *c, const struct session *s)
{
    struct tasks *all = c->all;
    struct warm_caller *caller = caller_of(all, &c->content);
    struct ucred program = {0};
    uint32_t count = 0;
    for (const struct warm_caller *other = all->warm.callers; other; other = other->next) count++;
    if (!caller && count < CALLERS_MAX && (caller = calloc(1, sizeof *caller))) {
        *caller = (struct warm_caller){.next = all->warm.callers, .connection = c->content, .created_s = node_wall_s()};
        if (!getsockopt(s->fd, SOL_SOCKET, SO_PEERCRED, &program, &(socklen_t){sizeof program}))
            work_title_of_process(program.pid, caller->title);
        all->warm.callers = caller;
    }
    if (caller) caller->seen_ms = all->rt->now_ms;
}

// A worker's first answer only says that it is up.
void warm_calls_answered(struct warm_channel *c, uint32_t answers)
{
    struct warm_caller *caller = answers ? caller_of(c->all, &c->content) : NULL;
    if (!caller) return;
    caller->done += answers - !c->answers;
    caller->refusal[0] = 0;
    c->answers += answers;
    c->open -= answers < c->open ? answers : c->open;
    c->answered_ms = c->all->rt->now_ms;
}

void warm_calls_noted(struct warm_channel *c, struct slice note)
{
    struct reader r = reader_over(note.data, note.size);
    const uint64_t launches = read_u64(&r);
    struct warm_caller *caller = c->asks ? caller_of(c->all, &c->content) : NULL;
    c->launches = MAX(c->launches, launches);
    if (caller) caller->launches = MAX(caller->launches, launches);
}

void warm_calls_ended(const struct warm_channel *c)
{
    struct warm_caller *caller = caller_of(c->all, &c->content);
    char name[64];
    if (!caller || c->end == WARM_CLOSED || c->end == WARM_IDLE) return;
    caller->seen_ms = c->all->rt->now_ms;
    snprintf(caller->refusal, sizeof caller->refusal, "%s%s %.200s",
             member_name(c->all->protocol->peer, &c->peer, name),
             c->end == WARM_REFUSED ? "" : "'s worker has ended:", c->text[0] ? c->text : "other work needed its slot");
}

static bool knows_total(const struct warm_caller *caller, uint64_t now_ms)
{
    return caller->told_ms && now_ms < caller->told_ms + LINGER_MS && caller->done < caller->total;
}

// While the number falls, the total stays: the program may run some of the calls on its own machine.
static void take_report(struct warm_caller *caller, uint64_t unfinished, uint64_t now_ms)
{
    if (knows_total(caller, now_ms) && unfinished <= caller->unfinished)
        caller->done = MAX(caller->done, caller->total - unfinished);
    else
        caller->total = caller->done + unfinished;
    caller->unfinished = unfinished;
    caller->told_ms = now_ms;
}

void verb_calls_left(struct tasks *all, struct session *s)
{
    struct core_hash connection;
    const char *digits = session_text(s, "connection");
    const bool is_named = digits && hex_decode(connection.bytes, CORE_HASH_SIZE, digits);
    struct warm_caller *caller = is_named ? caller_of(all, &connection) : NULL;
    if (caller) take_report(caller, session_count(s, "unfinished", 0), all->rt->now_ms);
    session_end(s, 0, NULL);
}

static bool has_channels(const struct tasks *all, const struct warm_caller *caller)
{
    const struct warm_channel *c = all->warm.first;
    while (c && !belongs_to(c, true, &caller->connection)) c = c->next;
    return c;
}

void warm_calls_second(struct tasks *all)
{
    for (struct warm_caller **at = &all->warm.callers, *caller; (caller = *at);) {
        const double lately = (double)(caller->done - caller->done_before);
        caller->pace = caller->pace > 0 ? caller->pace + (lately - caller->pace) / 8 : lately;
        caller->done_before = caller->done;
        if (has_channels(all, caller) || all->rt->now_ms < caller->seen_ms + LINGER_MS) {
            at = &caller->next;
        } else {
            *at = caller->next;
            free(caller);
        }
    }
}

void warm_calls_close(struct tasks *all)
{
    for (struct warm_caller *caller; (caller = all->warm.callers); free(caller)) all->warm.callers = caller->next;
}

// ---- rows ----

// The workers of one connection, at one end.
struct workers {
    uint32_t count, busy;  // without keepers
    bool is_loop, has_keeper;
    uint64_t launches;
    bool lately;                         // one has answered
    const struct warm_channel *waiting;  // one that has no slot yet
};

// `member`: only those of that one; NULL: all.
static struct workers workers_of(const struct tasks *all, bool asks, const struct core_hash *connection,
                                 const struct core_id *member)
{
    struct workers w = {0};
    for (const struct warm_channel *c = all->warm.first; c; c = c->next) {
        if (!belongs_to(c, asks, connection) || (member && !id_equal(&c->peer, member))) continue;
        const bool runs = c->phase == CHANNEL_RUNNING;
        w.is_loop |= c->role->is_of_loop;
        w.has_keeper |= c->role->is_of_loop && !c->role->takes_calls;
        if (!c->role->takes_calls) continue;
        w.count++;
        w.busy += runs && (c->open || (c->role->holds_arrays && c->in_call));
        w.launches = MAX(w.launches, c->launches);
        w.lately |= runs && c->answers && all->rt->now_ms < (asks ? c->answered_ms : c->since_ms) + WORK_RECENT_MS;
        if (!runs) w.waiting = c;
    }
    return w;
}

static const char *explain_wait(const struct warm_channel *c)
{
    if (!c->waits) return "hasn't answered yet";
    return c->phase == CHANNEL_WAITING && c->text[0] ? c->text : "has no free slot, or is fetching its packages";
}

static void add_asked(const struct tasks *all, const struct warm_caller *caller, struct work_list *l)
{
    char cause[REFUSAL_SIZE], name[64];
    const struct workers w = workers_of(all, true, &caller->connection, NULL);
    const bool runs = w.busy || w.lately, is_refused = !w.count && caller->refusal[0];
    if (!w.count && !is_refused && !w.has_keeper) return;
    snprintf(cause, sizeof cause, "%s", is_refused ? caller->refusal : "its program has no calls at present");
    if (w.waiting)
        snprintf(cause, sizeof cause, "%s %s", member_name(all->protocol->peer, &w.waiting->peer, name),
                 explain_wait(w.waiting));
    const uint64_t left = knows_total(caller, all->rt->now_ms) ? caller->total - caller->done : 0;
    work_list_add(l, &(struct work_item){.kind = w.is_loop ? WORK_OF_LOOP : WORK_OF_CALLS,
                                         .id = {caller->connection.bytes, WORK_ID_SIZE},
                                         .owner = &all->self->key.id,
                                         .title = caller->title,
                                         .state = runs                      ? WORK_RUNNING
                                                  : w.waiting || is_refused ? WORK_WAITING
                                                                            : WORK_IDLE,
                                         .created_s = caller->created_s,
                                         .done = w.is_loop ? caller->launches : caller->done,
                                         .total = left ? caller->done + left : 0,
                                         .left_s = caller->pace > 0 ? (double)left / caller->pace : 0,
                                         .cause = cause});
    for (const struct warm_channel *c = all->warm.first; runs && c; c = c->next) {
        if (!belongs_to(c, true, &caller->connection)) continue;
        const struct workers there = workers_of(all, true, &caller->connection, &c->peer);
        if (there.busy || there.lately) work_list_host(l, &c->peer, there.busy);
    }
}

static void add_lent(const struct tasks *all, const struct warm_channel *c, struct work_list *l)
{
    const struct workers w = workers_of(all, false, &c->content, &c->peer);
    const bool runs = w.busy || w.lately;
    work_list_add(l, &(struct work_item){.kind = w.is_loop ? WORK_OF_LOOP : WORK_OF_CALLS,
                                         .id = {c->content.bytes, WORK_ID_SIZE},
                                         .partial = true,
                                         .done = w.launches,
                                         .is_told = w.is_loop,
                                         .owner = &c->peer,
                                         .state = runs        ? WORK_RUNNING
                                                  : w.waiting ? WORK_WAITING
                                                              : WORK_IDLE,
                                         .cause = w.waiting ? "this peer has no free slot, or is fetching its packages"
                                                            : "its workers on this peer have no calls"});
    if (runs) work_list_host(l, &all->self->key.id, w.busy);
}

void warm_calls_list(const struct tasks *all, struct work_list *l)
{
    for (const struct warm_caller *caller = all->warm.callers; caller; caller = caller->next) add_asked(all, caller, l);
    for (const struct warm_channel *c = all->warm.first; c; c = c->next)
        if (belongs_to(c, false, &c->content) && c->role->takes_calls) add_lent(all, c, l);
}
