// Draws of an arbitrated task (verdict_parts.h): the statements by which its maker chooses the parts to audit, and
// waives third copies that no member can run. A value carries one, whole, as its orders.
//
//   DRAW   place: the serial number that it holds for; body: runs of u32 first part | u16 count | u8 task_draw_action
//
// The maker divides each device's results into groups, whose size follows from the rate and the device's standing.
// Once all results of a group count, it chooses one of them by its secret key. So each part has the same chance, the
// cost hardly varies, and an audit says nothing about later parts. The last group may be smaller: its parts keep their
// chance, unless the device has no audit yet.
#include <string.h>

#include "core/check.h"
#include "runs/task/schedule.h"
#include "runs/task/verdict_parts.h"

enum {
    RUN_SIZE = 4 + 2 + 1,
    REPEAT_MS = 1000,
    LOOK_MS = 500,    // interval of the search for a third member
    WAIVE_MS = 3000,  // .. which ends after so long: by then each worker has told a maker that restarted of itself
};

static const char domain[] = "mycel audit draw v1";

// ---- runs ----

struct draw_run {
    uint32_t first, count;
    enum task_draw_action action;
};

// False: there are no more, or `in` has failed.
static bool read_run(const struct task_job *m, struct reader *in, struct draw_run *run)
{
    const uint32_t parts = task_spec_distinct(&m->spec);
    if (in->failed || in->at == in->size) return false;
    run->first = read_u32(in);
    run->count = read_u16(in);
    const uint8_t action = read_u8(in);
    const bool has_parts = run->count && run->first < parts && run->count <= parts - run->first;
    in->failed |= !has_parts || action == DRAW_NONE || action > DRAW_WAIVE;
    run->action = in->failed ? DRAW_NONE : (enum task_draw_action)action;
    return !in->failed;
}

struct draw_writer {
    struct writer body;
    struct draw_run open;  // it may still grow
};

static void close_run(struct draw_writer *w)
{
    if (!w->open.count) return;
    write_u32(&w->body, w->open.first);
    write_u16(&w->body, (uint16_t)w->open.count);
    write_u8(&w->body, (uint8_t)w->open.action);
    w->open.count = 0;
}

static bool has_room(const struct draw_writer *w, uint32_t parts)
{
    return w->body.capacity - w->body.size >= (1 + (size_t)parts) * RUN_SIZE;
}

static void add_part(struct draw_writer *w, uint32_t part, enum task_draw_action action)
{
    const bool extends_run = action == w->open.action && part == w->open.first + w->open.count;
    if (!extends_run || w->open.count == UINT16_MAX) close_run(w);
    if (!w->open.count) w->open = (struct draw_run){.first = part, .action = action};
    w->open.count++;
}

// ---- at the maker ----

// A number below `bound` that only this peer can compute.
static uint32_t secret_choice(const struct task_job *m, uint32_t first_part, uint32_t bound)
{
    uint8_t place[8 + 4];
    struct writer w = writer_over(place, sizeof place);
    struct hash_state state;
    write_u64(&w, m->verdicts->serial);
    write_u32(&w, first_part);
    hash_begin(&state);
    hash_add(&state, domain, sizeof domain);
    hash_add(&state, m->job->options->key->secret, CORE_SECRET_SIZE);
    hash_add(&state, m->job->run.bytes, CORE_HASH_SIZE);
    hash_add(&state, place, sizeof place);
    const struct core_hash hash = hash_end(&state);
    struct reader r = reader_over(hash.bytes, sizeof hash.bytes);
    return (uint32_t)(read_u64(&r) % bound);
}

// The device's first undrawn part at or after `part`; there must be one.
static uint32_t next_undrawn(const struct task_job *m, uint32_t device, uint32_t part)
{
    const struct task_part_verdict *parts = m->verdicts->parts;
    while (part < m->spec.parts && (parts[part].stage != PART_UNDRAWN || parts[part].device != device + 1)) part++;
    check(part < m->spec.parts);
    return part;
}

// Audits that are under way count as passed: otherwise short parts would all be drawn at a new device's rate.
static void draw_groups(const struct task_job *m, uint32_t device, struct draw_writer *w)
{
    const struct task_audited_device *d = &m->verdicts->devices[device];
    const uint32_t rate = (uint32_t)m->spec.tail.audits * (AUDIT_UNIT / 100);
    const bool are_all_counted = m->counted == m->spec.parts;
    char name[TASK_DEVICE_NAME_SIZE];
    if (!d->undrawn) return;
    const struct standing earlier =
        standings_of(m->job->options->standings, &d->worker, task_standing_name(&m->spec, d->number, name));
    for (uint32_t left = d->undrawn, audits = d->audits, part = 0; left > 0;) {
        const uint32_t confirmed = earlier.confirmed > UINT32_MAX - audits ? UINT32_MAX : earlier.confirmed + audits;
        const uint32_t size = standing_group_size((struct standing){confirmed, earlier.was_wrong}, rate);
        const uint32_t count = left < size ? left : size;
        if ((count < size && !are_all_counted) || !has_room(w, count)) return;
        part = next_undrawn(m, device, part);
        const uint32_t chosen = secret_choice(m, part, audits ? size : count);
        for (uint32_t i = 0; i < count; i++, part++) {
            part = next_undrawn(m, device, part);
            add_part(w, part, i == chosen ? DRAW_AUDIT : DRAW_PASS);
        }
        audits += chosen < count;
        left -= count;
    }
}

static bool has_third_member(const struct task_job *m, uint32_t copy)
{
    for (uint32_t i = 0; i < m->worker_count; i++) {
        const struct task_worker *w = &m->workers[i];
        const bool will_work = task_worker_is_usable(w) || (w->alive && w->pauses);
        if (will_work && !task_has_other_copy(m, copy, &w->id)) return true;
    }
    return false;
}

static void waive_thirds(struct task_job *m, uint64_t now_ms, struct draw_writer *w)
{
    struct task_verdicts *all = m->verdicts;
    const uint32_t thirds_from = 2 * task_spec_distinct(&m->spec);
    const bool has_waited = all->unrunnable_ms && now_ms >= all->unrunnable_ms + WAIVE_MS;
    bool is_any_unrunnable = false;
    for (uint32_t copy = task_next_open(m, thirds_from); copy < m->copy_count; copy = task_next_open(m, copy + 1)) {
        if (has_third_member(m, copy)) continue;
        is_any_unrunnable = true;
        if (has_waited && has_room(w, 1)) add_part(w, copy - thirds_from, DRAW_WAIVE);
    }
    if (!is_any_unrunnable)
        all->unrunnable_ms = 0;
    else if (!all->unrunnable_ms)
        all->unrunnable_ms = now_ms;
}

static void make_draw(struct task_job *m, uint64_t now_ms)
{
    struct task_verdicts *all = m->verdicts;
    uint8_t body[STATEMENT_BODY];
    struct draw_writer w = {.body = writer_over(body, sizeof body)};
    all->has_news = false;
    all->look_ms = now_ms + LOOK_MS;
    waive_thirds(m, now_ms, &w);
    for (uint32_t device = 0; device < all->device_count; device++) draw_groups(m, device, &w);
    close_run(&w);
    check(!w.body.overflowed);
    if (!w.body.size) return;
    struct statement draw = {
        .run = m->job->run, .place = all->serial, .what = TASK_STATEMENT_DRAW, .body = {body, w.body.size}};
    struct writer signed_draw = writer_over(all->draw, sizeof all->draw);
    statement_encode(&signed_draw, &draw, m->job->options->key);
    check(!signed_draw.overflowed);
    all->draw_size = signed_draw.size;
    all->draw_serial = all->serial;
    all->say_ms = now_ms;
}

void task_draws_advance(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    struct task_verdicts *all = m->verdicts;
    if (all->draw_serial < all->serial) all->draw_size = 0;
    if (!id_equal(&m->spec.creator, &m->job->options->key->id)) return;
    const bool may_draw = all->has_news || (all->thirds && now_ms >= all->look_ms);
    if (!all->draw_size && may_draw) make_draw(m, now_ms);
    if (!all->draw_size) {
        if (all->thirds) task_wake(m, all->look_ms);
        return;
    }
    if (now_ms >= all->say_ms) {
        outbox_cast(out, TOPIC_STATEMENT, (struct slice){all->draw, all->draw_size});
        all->say_ms = now_ms + REPEAT_MS;
        m->active_ms = now_ms;
    }
    task_wake(m, all->say_ms);
}

// ---- at every peer ----

static bool is_draw(const struct task_job *m, const struct statement *statement)
{
    struct reader in = reader_over(statement->body.data, statement->body.size);
    for (struct draw_run run; read_run(m, &in, &run);) continue;
    const bool is_makers = id_equal(&statement->author, &m->spec.creator) && hash_equal(&statement->run, &m->job->run);
    return is_makers && statement->what == TASK_STATEMENT_DRAW && in.size && !in.failed;
}

// A voter that is behind the chain keeps a later draw until it has caught up.
void task_draw_word(struct task_job *m, const struct statement *statement)
{
    struct task_verdicts *all = m->verdicts;
    if (statement->place < all->serial || statement->bytes.size > sizeof all->draw || !is_draw(m, statement)) return;
    memcpy(all->draw, statement->bytes.data, statement->bytes.size);
    all->draw_size = statement->bytes.size;
    all->draw_serial = statement->place;
}

struct slice task_draw_pending(const struct task_job *m)
{
    const struct task_verdicts *all = m->verdicts;
    return (struct slice){all->draw, all->draw_serial == all->serial ? all->draw_size : 0};
}

bool task_draw_follows(const struct task_job *m, struct slice draw)
{
    struct statement statement;
    // Voters check the signature; others rely on the decision's certificate, and on their own journal.
    const bool decides = m->job->started && chain_member(m->job->chain, &m->job->options->key->id);
    if (!draw.size) return true;
    if (decides ? statement_decode(draw, &statement) : statement_read(draw, &statement)) return false;
    return is_draw(m, &statement) && statement.place == m->verdicts->serial;
}

// The same value's step may have reopened parts, and so outdated the draw.
void task_draw_decided(struct task_job *m, struct slice draw)
{
    struct task_verdicts *all = m->verdicts;
    struct statement statement;
    all->has_news = true;
    if (!draw.size || statement_read(draw, &statement) || statement.place != all->serial) return;
    struct reader in = reader_over(statement.body.data, statement.body.size);
    for (struct draw_run run; read_run(m, &in, &run);)
        for (uint32_t part = run.first; part < run.first + run.count; part++) task_verdict_draw(m, part, run.action);
    all->serial++;
}
