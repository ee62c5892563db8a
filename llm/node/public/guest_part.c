#include "llm/node/public/guest_part.h"

#include <stdlib.h>
#include <string.h>

#include "llm/node/public/guest_report.h"
#include "llm/node/public/work.h"
#include "node/home/public_home.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/runtime.h"

enum { OUTBOX_EFFECTS = 1024, OUTBOX_BYTES = 1 << 20 };
static const char record_name[] = "public/guest";

static uint64_t now_ms(const struct guest_part *g)
{
    return g->runs->parts->rt->now_ms;
}

// ---- effects ----

static void offer_opened(struct guest_part *g, struct slice bytes)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    struct public_opening opening;
    public_opening_read(&r, &opening);
    if (!reader_finished(&r) || offered_objects_has(&g->runs->offers, &opening.result.update)) return;
    // The update of a late opening may be deleted by now.
    if (!shared_store_has(g->runs->parts->store, &opening.result.update)) return;
    memmove(g->opened + 1, g->opened, sizeof g->opened - sizeof *g->opened);
    g->opened[0] = opening.result.update;
    offered_objects_set(&g->runs->offers, g->runs->parts->store, g->opened, GUEST_OFFERED_UPDATES);
}

static void start_work(struct guest_part *g, struct slice payload)
{
    const struct public_work *w = (const void *)payload.data;
    const struct guest_status status = guest_status(g->guest);
    const bool is_current = status.spec && hash_equal(&status.run, &w->run);
    struct public_run *run = is_current ? public_runs_get(g->runs, &w->run, status.spec) : NULL;
    const struct public_work_result failed = {.serial = w->serial, .err = CORE_ERR_INTERRUPTED};
    g->runs->mirrors = g->told_mirrors;
    mirrors_keep(&g->runs->mirrors, &status.mirrors);
    if (run)
        public_work_start(run, payload);
    else if (w->kind != PUBLIC_WORK_DROP)
        guest_work_done(g->guest, &failed, now_ms(g), &g->out);
}

// Results that are known at once append their effects to the same outbox.
static void perform(struct guest_part *g)
{
    struct work_parts *p = g->runs->parts;
    if (g->is_performing) return;
    g->is_performing = true;
    for (const struct effect *e = g->out.effects; e < g->out.effects + g->out.count; e++) {
        if (e->kind == EFFECT_WORK) start_work(g, e->payload);
        if (e->kind == EFFECT_SEND && e->message.type == MESSAGE_GUEST_OPEN)
            offer_opened(g, e->message.guest_open.opening);
        if (e->kind == EFFECT_SEND) send_queue_send(p->network, &e->to, &e->message);
        const enum core_err err = e->kind == EFFECT_PERSIST ? home_write(&p->rt->home, record_name, e->payload) : 0;
        if (err) runtime_disk_failed(p->rt, err, "a guest's seals");
    }
    outbox_reset(&g->out);
    g->is_performing = false;
    guest_report_changes(g);
}

// ---- work ----

static struct public_history history_of(void *own, const struct public_run *run)
{
    struct guest *guest = ((struct guest_part *)own)->guest;
    const struct guest_status status = guest_status(guest);
    return hash_equal(&status.run, &run->id) ? guest_history(guest) : (struct public_history){0};
}

static void work_done(void *own, const struct public_run *run, const struct public_work_result *result)
{
    (void)run;
    struct guest_part *g = own;
    guest_work_done(g->guest, result, now_ms(g), &g->out);
    perform(g);
}

static bool is_counted(void *own)
{
    return guest_status(((struct guest_part *)own)->guest).standing == PUBLIC_COUNTED;
}

const struct public_role guest_role = {.history = history_of, .done = work_done, .is_counted = is_counted};

// ---- events ----

enum core_err guest_part_message(struct guest_part *g, const struct core_id *from, const struct message *m)
{
    if (m->type != MESSAGE_GUEST_NOTICE && m->type != MESSAGE_GUEST_TEXT) return CORE_ERR_REFUSED;
    if (!g->guest) return CORE_ERR_OK;
    if (public_steward_index(&g->stewards, from) == g->stewards.count) return CORE_ERR_REFUSED;
    const enum core_err err = guest_message(g->guest, from, m, now_ms(g), &g->out);
    perform(g);
    return err;
}

static void tell_link(struct guest_part *g, const struct core_id *steward, bool is_up)
{
    guest_link_changed(g->guest, steward, is_up, now_ms(g), &g->out);
    perform(g);
}

static void follow_roster(struct guest_part *g)
{
    struct public_stewards before = g->stewards;
    public_runs_stewards(g->runs, &g->stewards);
    if (memcmp(&before, &g->stewards, sizeof before) == 0) return;
    guest_set_stewards(g->guest, &g->stewards);
    for (const struct core_id *id = g->stewards.ids; id < g->stewards.ids + g->stewards.count; id++)
        if (public_steward_index(&before, id) == before.count && links_is_up(g->runs->parts->network->links, id))
            tell_link(g, id, true);
}

void guest_part_link(struct guest_part *g, const struct core_id *steward, bool is_up)
{
    if (!g->guest) return;
    const bool is_known = public_steward_index(&g->stewards, steward) < g->stewards.count;
    if (is_known) tell_link(g, steward, is_up);
    follow_roster(g);
}

// A unit that is cancelled is answered with INTERRUPTED, so the machine knows that it has ended.
static void follow_rest(struct guest_part *g)
{
    const bool rests = g->runs->parts->devices->rests[0];
    if (rests == g->is_resting) return;
    g->is_resting = rests;
    guest_set_resting(g->guest, rests, now_ms(g), &g->out);
    perform(g);
    for (struct public_run *run = g->runs->first; run && rests; run = run->next) {
        model_state_release(&run->model);
        for (struct public_task *t = run->tasks; t; t = t->next)
            if (t->work.kind == PUBLIC_WORK_TRAIN && t->state == TASK_ON_THREAD)
                atomic_store(&t->job.job.cancelled, true);
    }
}

void guest_part_tick(struct guest_part *g)
{
    if (!g->guest) return;
    follow_rest(g);
    if (now_ms(g) < guest_next_ms(g->guest)) return;
    guest_tick(g->guest, now_ms(g), &g->out);
    perform(g);
}

uint64_t guest_part_next_ms(const struct guest_part *g)
{
    return g->guest ? guest_next_ms(g->guest) : UINT64_MAX;
}

// ---- start and end ----

static enum core_err open_machine(struct guest_part *g)
{
    const struct work_parts *p = g->runs->parts;
    struct guest_options options = {.key = &p->self->key, .name = p->self->own.name, .mesh = p->self->charter.id};
    uint8_t *stored = NULL;
    size_t size = 0;
    public_runs_stewards(g->runs, &options.stewards);
    random_bytes(options.secret.bytes, sizeof options.secret.bytes);
    if (!home_read(&p->rt->home, record_name, OUTBOX_BYTES, &stored, &size))
        options.stored = (struct slice){stored, size};
    enum core_err err = g->out.effects ? CORE_ERR_OK : outbox_open(&g->out, OUTBOX_EFFECTS, OUTBOX_BYTES);
    if (!err) err = guest_open(&g->guest, &options);
    if (err) g->guest = NULL;
    free(stored);
    return err;
}

// `join` may name other mirrors while the peer runs.
static void read_mirrors(struct guest_part *g)
{
    uint8_t *text = NULL;
    size_t size = 0;
    if (home_read(&g->runs->parts->rt->home, PUBLIC_HOME_MIRRORS, MIRRORS_TEXT_SIZE, &text, &size) ||
        !mirrors_read((struct slice){text, size}, &g->told_mirrors))
        g->told_mirrors.count = 0;
    free(text);
}

void guest_part_second(struct guest_part *g)
{
    read_mirrors(g);
    const enum core_err err = g->guest ? CORE_ERR_OK : open_machine(g);
    if (err) {
        event_emit(&g->runs->parts->rt->events, "problem.work", EV_TEXT("why", core_error_text(err)));
        return;
    }
    follow_rest(g);
    follow_roster(g);
    guest_report_changes(g);
    const enum guest_activity activity = guest_status(g->guest).activity;
    for (struct public_run *run = g->runs->first; run; run = run->next)
        if (activity == GUEST_RUN_HAS_ENDED || activity == GUEST_IS_EXCLUDED) model_state_release(&run->model);
}

void guest_part_close(struct guest_part *g)
{
    guest_close(g->guest);
    if (g->out.effects) outbox_close(&g->out);
}
