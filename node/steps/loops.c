#include "node/steps/loops.h"

#include <endian.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "core/text.h"
#include "gossip/reduce/aggregate_text.h"
#include "node/clock.h"
#include "node/control/app.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/look/map.h"
#include "node/look/map_total.h"
#include "node/look/work_list.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/steps/stepping.h"

enum { SPANS = 512, FAILURES = 8, LOG_SIZE = 2048, TOTAL_MAX = 16 << 10, PREVIEW = 200 };

struct loop_span {
    struct core_id member;
    uint64_t end_us, took_us, step;
    uint32_t shards;
};

struct loop_failure {
    struct core_id member;
    uint64_t step;
    enum steps_outcome outcome;
    char log[LOG_SIZE];  // empty: the detail is no text
};

struct loop {
    struct loop *next;  // an older one
    uint64_t connection, created_s;
    uint64_t steps, failed, spans;  // so far; the last two count round their rings
    bool ended, cancelled;
    char command[WORK_TITLE_SIZE];
    struct loop_span span[SPANS];
    struct loop_failure failure[FAILURES];
    size_t total_size;  // of the latest total, which is here unless it is larger than `total`
    uint8_t total[TOTAL_MAX];
    // The step of that total, or the latest step while none had one.
    uint64_t tree_step;
    struct steps_share *shares;
    uint32_t share_count, share_room;
};

static struct loop *loop_of(const struct stepping *all, uint64_t connection)
{
    struct loop *l = all->loops;
    while (l && l->connection != connection) l = l->next;
    return l;
}

// ---- the record ----

bool loops_begin(struct stepping *all, uint64_t connection, const struct app *app)
{
    struct loop *l = loop_of(all, connection);
    if (l) return !l->cancelled;
    l = calloc(1, sizeof *l);
    if (!l) return true;  // the step runs unseen
    l->next = all->loops;
    l->connection = connection;
    l->created_s = node_wall_s();
    work_title_of_process(app->pid, l->command);
    if (!l->command[0]) snprintf(l->command, sizeof l->command, "%s", app->program);
    text_mend(l->command);
    all->loops = l;
    return true;
}

void loops_timed(void *stepping, uint64_t connection, const struct core_id *member, uint32_t shards, uint64_t us)
{
    struct loop *l = loop_of(stepping, connection);
    if (l) l->span[l->spans++ % SPANS] = (struct loop_span){*member, node_clock_us(), us, l->steps, shards};
}

static void keep_shares(struct stepping *all, struct loop *l, const struct steps_effect *e)
{
    l->share_count = 0;
    if (e->share_count > l->share_room) {
        struct steps_share *larger = realloc(l->shares, e->share_count * sizeof *larger);
        if (!larger) return;
        l->shares = larger;
        l->share_room = e->share_count;
    }
    if (e->share_count) memcpy(l->shares, e->shares, e->share_count * sizeof *e->shares);
    l->share_count = e->share_count;
    l->tree_step = e->step;
    all->latest_loop = l->connection;
}

void loops_done(struct stepping *all, const struct steps_effect *e)
{
    struct loop *l = loop_of(all, e->caller.connection);
    if (!l || e->outcome == STEPS_CANCELLED) return;
    if (e->outcome == STEPS_OK && (e->bytes.size || !l->total_size)) keep_shares(all, l, e);
    if (e->outcome != STEPS_OK) {
        struct loop_failure *f = &l->failure[l->failed++ % FAILURES];
        *f = (struct loop_failure){.member = e->member, .step = l->steps, .outcome = e->outcome};
        const size_t size = e->bytes.size < LOG_SIZE ? e->bytes.size : LOG_SIZE - 1;
        if (size) memcpy(f->log, e->bytes.data + e->bytes.size - size, size);
        if (strlen(f->log) != size) f->log[0] = 0;
        text_mend(f->log);
    } else if (e->bytes.size) {
        l->total_size = e->bytes.size;
        if (l->total_size <= TOTAL_MAX) memcpy(l->total, e->bytes.data, l->total_size);
    }
    l->steps++;
}

static void free_loop(struct loop *l)
{
    free(l->shares);
    free(l);
}

void loops_detach(struct stepping *all, uint64_t connection)
{
    uint32_t ended = 0;
    for (struct loop **at = &all->loops, *l; (l = *at);) {
        l->ended |= l->connection == connection;
        if (l->ended && ++ended > LOOPS_KEPT) {
            *at = l->next;
            free_loop(l);
        } else {
            at = &l->next;
        }
    }
}

void loops_close(struct stepping *all)
{
    for (struct loop *l; (l = all->loops); free_loop(l)) all->loops = l->next;
}

// ---- as task_timeline has a task ----

static json_t *name_json(const struct stepping *all, const struct core_id *member)
{
    char name[64];
    return json_string(id_is_zero(member) ? "" : member_name(all->parts->protocol->peer, member, name));
}

static void add_hosts(const struct stepping *all, const struct loop *l, json_t *loop)
{
    json_t *hosts = json_array();
    const uint64_t count = l->spans < SPANS ? l->spans : SPANS;
    uint64_t from_us = UINT64_MAX, until_us = 0;
    bool listed[SPANS] = {0};
    for (const struct loop_span *s = l->span; s < l->span + count; s++) {
        if (s->took_us < s->end_us && s->end_us - s->took_us < from_us) from_us = s->end_us - s->took_us;
        if (s->end_us > until_us) until_us = s->end_us;
    }
    for (uint64_t first = 0; first < count; first++) {
        json_t *bars = listed[first] ? NULL : json_array();
        json_int_t shards = 0;
        for (uint64_t i = first; bars && i < count; i++) {
            const struct loop_span *s = &l->span[i];
            if (!id_equal(&s->member, &l->span[first].member)) continue;
            listed[i] = true;
            if (s->took_us >= s->end_us) continue;  // a holder's word, which no clock here can place
            shards += s->shards;
            json_array_append_new(bars, json_pack("{s:I, s:s, s:f, s:f}", "part", (json_int_t)s->step, "state", "done",
                                                  "at_ms", (double)(s->end_us - s->took_us - from_us) / 1000, "took_ms",
                                                  (double)s->took_us / 1000));
        }
        if (bars)
            json_array_append_new(hosts, json_pack("{s:o, s:I, s:o}", "peer", name_json(all, &l->span[first].member),
                                                   "parts", shards, "bars", bars));
    }
    json_object_set_new(loop, "hosts", hosts);
    json_object_set_new(loop, "span_ms", json_real(from_us < until_us ? (double)(until_us - from_us) / 1000 : 0));
}

static json_t *failures_json(const struct stepping *all, const struct loop *l)
{
    static const char *const causes[] = {
        [STEPS_ERROR] = "the program's own error", [STEPS_FAULT] = "a worker crashed or exceeded a limit",
        [STEPS_LOST] = "a shard was lost 3 times", [STEPS_REFUSED] = "no member can run it",
        [STEPS_FULL] = "the members lack memory",  [STEPS_CHANGED] = "a shard has changed"};
    json_t *list = json_array();
    for (uint64_t i = l->failed < FAILURES ? 0 : l->failed - FAILURES; i < l->failed; i++) {
        const struct loop_failure *f = &l->failure[i % FAILURES];
        json_array_append_new(
            list, json_pack("{s:I, s:o, s:s, s:s}", "part", (json_int_t)f->step, "peer", name_json(all, &f->member),
                            "why", f->outcome <= STEPS_CHANGED ? causes[f->outcome] : "it failed", "log", f->log));
    }
    return list;
}

static json_t *tree_json(const struct stepping *all, const struct loop *l)
{
    json_t *flows = json_array();
    for (const struct steps_share *s = l->shares; s && s < l->shares + l->share_count; s++) {
        if (id_equal(&s->member, &s->parent)) continue;
        json_array_append_new(flows, json_pack("{s:o, s:o, s:o, s:o, s:I}", "from", name_json(all, &s->member),
                                               "from_id", json_id(&s->member), "to", name_json(all, &s->parent),
                                               "to_id", json_id(&s->parent), "bytes", (json_int_t)l->total_size));
    }
    return flows;
}

static json_t *preview_json(const struct loop *l)
{
    struct aggregate_text text = {0};
    const struct aggregate_text_options options = {.limit = PREVIEW};
    if (!l->total_size) return json_null();
    const bool made =
        l->total_size <= TOTAL_MAX && !aggregate_text_make((struct slice){l->total, l->total_size}, &options, &text);
    json_t *preview = made ? json_sprintf("%s%s", text.text, text.cut ? ".." : "") : NULL;
    free(text.text);
    return preview ? preview : json_sprintf("%zu bytes", l->total_size);
}

static void id_text(const struct loop *l, char text[17])
{
    snprintf(text, 17, "%016llx", (unsigned long long)l->connection);
}

void verb_loops(void *stepping, struct session *s)
{
    const struct stepping *all = stepping;
    const char *wanted = session_text(s, "loop");
    json_t *list = json_array();
    for (const struct loop *l = all->loops; l; l = l->next) {
        char id[17];
        id_text(l, id);
        json_t *loop = json_pack("{s:s, s:s, s:s, s:o, s:I, s:I}", "id", id, "order", l->command, "state",
                                 l->cancelled ? "cancelled"
                                 : l->ended   ? "done"
                                              : "running",
                                 "created", json_time(l->created_s), "steps", (json_int_t)l->steps, "failed",
                                 (json_int_t)l->failed);
        if (wanted && strcmp(wanted, id) == 0) {
            add_hosts(all, l, loop);
            json_object_update_new(loop, json_pack("{s:o, s:o, s:o}", "failures", failures_json(all, l), "tree",
                                                   tree_json(all, l), "preview", preview_json(l)));
        }
        json_array_append_new(list, loop);
    }
    session_end(s, 0, json_pack("{s:o}", "loops", list));
}

// ---- in the map ----

bool loops_find_tree(void *stepping, struct session *s, struct map_runs *found)
{
    const struct stepping *all = stepping;
    if (!s || !session_flag(s, "step")) return true;
    const char *id = session_text(s, "loop");
    const struct loop *l = loop_of(all, id ? strtoull(id, NULL, 16) : all->latest_loop);
    if (!l || !l->share_count) {
        session_fail(s, CORE_ERR_NOT_FOUND, "ask on the peer that the program is connected to",
                     "no program of this peer has finished a step");
        return false;
    }
    found->step = true;
    found->loop = l->connection;
    return true;
}

// Settling drops a flow with an index beyond the peers.
static uint32_t index_of(const struct atlas_snapshot *s, const struct core_id *id)
{
    uint32_t i = 0;
    while (i < s->peer_count && !id_equal(&s->peers[i].id, id)) i++;
    return i;
}

enum core_err loops_flows(void *stepping, const struct map_runs *found, struct atlas_snapshot *s)
{
    const struct loop *l = found->step ? loop_of(stepping, found->loop) : NULL;
    s->of_step = found->step;
    if (!l || !l->share_count) return CORE_ERR_OK;
    struct atlas_flow *larger = realloc(s->flows, (s->flow_count + l->share_count) * sizeof *larger);
    if (!larger) return CORE_ERR_NO_MEMORY;
    s->flows = larger;
    for (const struct steps_share *share = l->shares; share < l->shares + l->share_count; share++)
        larger[s->flow_count++] = (struct atlas_flow){index_of(s, &share->member), index_of(s, &share->parent),
                                                      share->level, 0, l->total_size};
    return CORE_ERR_OK;
}

enum core_err loops_total(void *stepping, const struct map_runs *found, struct map_total *t)
{
    const struct loop *l = found->step ? loop_of(stepping, found->loop) : NULL;
    if (!l) return CORE_ERR_OK;
    char id[17], title[48];
    const uint64_t connection = htole64(l->connection);
    id_text(l, id);
    snprintf(title, sizeof title, "the latest step of loop %.8s", id);
    map_total_describe(t,
                       &(struct map_total_spec){.title = title,
                                                .unit = "shard",
                                                .id = {(const uint8_t *)&connection, sizeof connection},
                                                .step = l->tree_step,
                                                .total = {l->total, l->total_size <= TOTAL_MAX ? l->total_size : 0}});
    for (uint32_t i = 0; i < l->share_count; i++) map_total_add(t, &l->shares[i].member, l->shares[i].shards);
    return CORE_ERR_OK;
}

// ---- in the list of work ----

static bool has_worked_lately(const struct loop *l, const struct core_id *member, uint64_t now_us)
{
    for (const struct loop_span *s = l->span; s < l->span + (l->spans < SPANS ? l->spans : SPANS); s++)
        if (now_us < s->end_us + WORK_RECENT_MS * UINT64_C(1000) && id_equal(&s->member, member)) return true;
    return false;
}

static void list_loop(const struct stepping *all, const struct loop *l, struct work_list *list)
{
    char cause[STEPS_WHY_SIZE + 80] = "no member lends itself to it yet", name[64];
    const uint64_t now_us = node_clock_us(), id = htobe64(l->connection);
    struct steps_lender m;
    bool runs = false, has_lender = false;
    for (uint32_t at = 0; steps_next_lender(all->machine, l->connection, &at, &m);) {
        runs |= m.open || has_worked_lately(l, &m.id, now_us);
        has_lender |= m.slots > 0;
        if (m.why[0])
            snprintf(cause, sizeof cause, "%s %s", member_name(all->parts->protocol->peer, &m.id, name), m.why);
    }
    work_list_add(list, &(struct work_item){.kind = WORK_OF_LOOP,
                                            .id = {(const uint8_t *)&id, sizeof id},
                                            .owner = &all->parts->self->key.id,
                                            .title = l->command,
                                            .state = runs         ? WORK_RUNNING
                                                     : has_lender ? WORK_IDLE
                                                                  : WORK_WAITING,
                                            .created_s = l->created_s,
                                            .done = l->steps,
                                            .failed = l->failed,
                                            .cause = has_lender ? "its program starts no step at present" : cause,
                                            .cancel_verb = "loop_cancel",
                                            .cancel_field = "loop"});
    for (uint32_t at = 0; steps_next_lender(all->machine, l->connection, &at, &m);)
        if (m.open || has_worked_lately(l, &m.id, now_us))
            work_list_host(list, &m.id, m.open < m.slots ? m.open : m.slots);
}

static void list_loan(const struct stepping *all, const struct loan *loan, struct work_list *list)
{
    const uint64_t id = htobe64(loan->caller.connection);
    uint32_t queued;
    const uint32_t busy = work_running(all, loan, &queued);
    const bool runs = busy || (loan->worked_ms && all->parts->rt->now_ms < loan->worked_ms + WORK_RECENT_MS);
    if (!runs && !queued && !loan->shards) return;
    work_list_add(list,
                  &(struct work_item){.kind = WORK_OF_LOOP,
                                      .id = {(const uint8_t *)&id, sizeof id},
                                      .partial = true,
                                      .owner = &loan->caller.leader,
                                      .state = runs     ? WORK_RUNNING
                                               : queued ? WORK_WAITING
                                                        : WORK_IDLE,
                                      .cause = queued ? "this peer has no free slot, or is starting its workers"
                                                      : "this peer holds its shards, but computes nothing at present"});
    if (runs) work_list_host(list, &all->parts->self->key.id, busy);
}

void loops_list(void *stepping, struct work_list *list)
{
    const struct stepping *all = stepping;
    for (const struct loop *l = all->loops; l; l = l->next)
        if (!l->ended && !l->cancelled) list_loop(all, l, list);
    for (const struct loan *loan = all->loans; loan; loan = loan->next) {
        const struct loop *own = loop_of(all, loan->caller.connection);
        if (!own || !own->cancelled) list_loan(all, loan, list);
    }
}

void verb_loop_cancel(void *stepping, struct session *s)
{
    struct stepping *all = stepping;
    const char *wanted = session_text(s, "loop");
    for (struct loop *l = all->loops; wanted && l; l = l->next) {
        char id[17];
        id_text(l, id);
        if (l->ended || strcmp(wanted, id) != 0) continue;
        l->cancelled = true;
        callers_cancel_all(all, l->connection);
        session_end(s, 0, json_pack("{s:s}", "id", id));
        return;
    }
    session_fail(s, CORE_ERR_NOT_FOUND, "the verb 'loops' lists them", "no such loop of steps is running");
}
