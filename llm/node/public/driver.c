// Driver for public runs. It does nothing in a private mesh.
#include <sys/param.h>

#include "llm/node/public/archive.h"
#include "llm/node/public/guest_report.h"
#include "llm/node/public/verbs.h"
#include "llm/node/public/steward_part.h"
#include "llm/node/public/task.h"
#include "node/driver.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "runs/council/council.h"

struct public_driver_state {
    struct public_runs runs;  // first
    struct guest_part guest;
    bool has_started;
};

// clang-format off
static struct guest_part *guest_of(void *own) { return &((struct public_driver_state *)own)->guest; }
static bool is_guest(const struct public_runs *all) { return all->role == &guest_role; }
static bool is_steward(const struct public_runs *all) { return all->role == &steward_role; }
static void stop(void *own) { public_runs_stop(own); }
static void list_work(void *own, struct work_list *l) { public_list_work(own, l); }
static void add_credits(void *own, json_t *credits) { public_add_credits(own, credits); }
static json_t *training(void *own, struct session *s) { return public_training(own, s); }
// clang-format on

static void open_driver(void *own, struct work_parts *p)
{
    struct public_driver_state *d = own;
    d->guest.runs = &d->runs;
    if (self_is_guest(p->self))
        public_runs_open(&d->runs, p, &guest_role, &d->guest);
    else if (charter_is_public(&p->self->charter))
        public_runs_open(&d->runs, p, &steward_role, &d->runs);
    if (!d->runs.role) return;
    p->runs->public_runs = &public_run_hooks;
    p->runs->public_own = &d->runs;
}

static void shut(void *own)
{
    public_runs_close(own);
    guest_part_close(guest_of(own));
}

static void second(void *own)
{
    if (is_guest(own)) guest_part_second(guest_of(own));
    if (is_steward(own)) steward_part_second(own);
    public_runs_second(own);
}

static void start(void *own)
{
    ((struct public_driver_state *)own)->has_started = true;
    if (is_guest(own)) guest_part_second(guest_of(own));
}

// A run in this peer's journals was adopted, although the council's journal may be read after it.
static bool accepts(const void *own, const void *spec)
{
    const struct public_driver_state *d = own;
    const struct public_spec *described = spec;
    if (!is_steward(&d->runs) || !hash_equal(&described->mesh, &d->runs.parts->self->charter.id)) return false;
    const struct job *council = d->has_started ? council_of(d->runs.parts->protocol->peer) : NULL;
    if (d->has_started && !(council && council_approves(council, &described->id, NULL))) return false;
    return !public_kind.valid || public_kind.valid(spec);
}

static void work(void *own, uint32_t what, struct slice payload)
{
    (void)what;
    steward_part_work(own, payload);
}

static enum core_err message(void *own, const struct core_id *from, const struct message *m)
{
    if (is_guest(own)) return guest_part_message(guest_of(own), from, m);
    return is_steward(own) ? steward_part_message(own, from, m) : CORE_ERR_REFUSED;
}

static void public_link(void *own, const struct core_id *id, bool is_up)
{
    struct transfers *transfers = ((struct public_runs *)own)->parts->transfers;
    if (!is_up) transfers_gone(transfers, id);
    if (is_guest(own) && is_up) transfers_back(transfers, id);
    if (is_guest(own)) guest_part_link(guest_of(own), id, is_up);
    if (is_steward(own) && !is_up) steward_part_guest_gone(own, id);
}

static bool offers(void *own, const struct core_id *to, const struct core_hash *hash)
{
    (void)to;
    return offered_objects_has(&((struct public_runs *)own)->offers, hash);
}

static void tick(void *own)
{
    guest_part_tick(guest_of(own));
    for (struct public_run *run = ((struct public_runs *)own)->first; run; run = run->next) {
        public_tasks_tick(run);
        if (run->archive.is_behind) public_archive_advance(run);
    }
}

static uint64_t next_ms(const void *own)
{
    const struct public_driver_state *d = own;
    uint64_t next = guest_part_next_ms(&d->guest);
    for (const struct public_run *run = d->runs.first; run; run = run->next)
        next = run->archive.is_behind && !run->is_ending ? 0 : MIN(next, public_tasks_next_ms(run));
    return next;
}

static void status(void *own, json_t *status)
{
    if (is_guest(own)) json_object_set_new(status, "guest", guest_report_json(guest_of(own)));
}

static void checks(void *own, struct checks *c)
{
    guest_report_checks(guest_of(own), c);
    public_checks(own, c);
}

static const enum message_type messages[] = {
    MESSAGE_STEWARD_NOTE, MESSAGE_GUEST_ASK,  MESSAGE_GUEST_NOTICE, MESSAGE_GUEST_PULL,
    MESSAGE_GUEST_TEXT,   MESSAGE_GUEST_SEAL, MESSAGE_GUEST_OPEN,   0};

const struct driver public_driver = {
    .kind = &public_kind,
    .messages = messages,
    .work_from = PUBLIC_WORK_PUT,
    .size = sizeof(struct public_driver_state),
    .open = open_driver,
    .start = start,
    .stop = stop,
    .close = shut,
    .accepts = accepts,
    .work = work,
    .message = message,
    .tick = tick,
    .next_ms = next_ms,
    .second = second,
    .public_link = public_link,
    .offers = offers,
    .status = status,
    .list_work = list_work,
    .checks = checks,
    .add_credits = add_credits,
    .training = training,
};
