#include "runs/train/manifest.h"

#include <math.h>
#include <string.h>

#include "core/check.h"
#include "runs/train/commit.h"
#include "core/signed.h"
#include "runs/train/epochs.h"
#include "runs/train/line.h"
#include "runs/train/trainer.h"

static uint32_t level_of(const struct run_spec *spec)
{
    if (spec->may_be_sparse) return 4;
    if (spec->steps_most) return 3;
    return spec->windows_most ? 2 : spec->level > 0;
}

void manifest_genesis(struct manifest *m, const struct run_spec *spec, const struct core_hash *run)
{
    *m = (struct manifest){
        .level = level_of(spec),
        .run = *run,
        .params = spec->params,
        .outer = spec->outer,
        .state = RUN_RUNNING,
        .tensors = spec->tensors,
        .member_count = spec->member_count,
        .has_epochs = spec->epochs.count > 0,
        .unread = {spec->epochs.count > 0, {{0, run_trainer(spec)->positions(spec)}}},
    };
    memcpy(m->members, spec->members, spec->member_count * sizeof m->members[0]);
    memcpy(m->exponents, spec->exponents, spec->tensors);
}

uint64_t manifest_steps_left(const struct manifest *m, const struct run_spec *spec)
{
    const uint64_t planned = (uint64_t)spec->rounds * spec->hyper.inner_steps, wanted = line_wanted(m, spec);
    if (!spec->time_ms || !m->round || !m->elapsed_ms) return planned > m->first_step ? planned - m->first_step : 0;
    const uint64_t left_ms = spec->time_ms > m->elapsed_ms ? spec->time_ms - m->elapsed_ms : 0;
    const double rounds = (double)m->first_step * ((double)left_ms / (double)m->elapsed_ms) / (double)wanted + 0.5;
    if (rounds < 1) return left_ms > spec->time_ms / RUN_TIME_PART ? wanted : 0;
    return (rounds < RUN_ROUNDS_MAX ? (uint64_t)rounds : RUN_ROUNDS_MAX) * wanted;
}

struct round_steps manifest_steps(const struct manifest *m, const struct run_spec *spec)
{
    return run_trainer(spec)->steps(m, spec);
}

bool manifest_has_loss(const struct manifest *m, const struct run_spec *spec)
{
    return m->round && (!run_trainer(spec)->may_lack_loss || m->loss != 0);
}

uint64_t manifest_rounds(const struct manifest *m, const struct run_spec *spec)
{
    if (spec->epochs.count) return m->round + epochs_rounds_left(m, spec);
    if (spec->steps_most) return m->round + line_rounds(m, spec, manifest_steps_left(m, spec));
    if (!spec->time_ms || !m->round || !m->elapsed_ms) return spec->rounds;
    // estimated from the speed so far
    const double rounds = (double)m->round * ((double)spec->time_ms / (double)m->elapsed_ms);
    if (rounds >= RUN_ROUNDS_MAX) return RUN_ROUNDS_MAX;
    const uint64_t nearest = (uint64_t)(rounds + 0.5);
    // The last round ends when the time is up, with the steps taken by then, so little time is left over.
    const bool left = spec->hurries && m->elapsed_ms < spec->time_ms - spec->time_ms / RUN_TIME_PART;
    if (left && nearest <= m->round) return m->round + 1;
    return nearest < m->round ? m->round : nearest;
}

static void write_unread(struct writer *w, const struct epoch_ranges *unread)
{
    write_u16(w, (uint16_t)unread->count);
    for (uint32_t i = 0; i < unread->count; i++) {
        write_u32(w, unread->range[i].from);
        write_u32(w, unread->range[i].end);
    }
}

static bool read_unread(struct reader *r, struct epoch_ranges *unread)
{
    unread->count = read_u16(r);
    if (unread->count > EPOCH_RANGES_MAX) return false;
    for (uint32_t i = 0; i < unread->count; i++) {
        struct epoch_range *range = &unread->range[i];
        range->from = read_u32(r);
        range->end = read_u32(r);
        if (range->from >= range->end || (i && range->from <= range[-1].end)) return false;
    }
    return true;
}

void manifest_encode(struct writer *w, const struct manifest *m)
{
    check(m->member_count >= 1 && m->member_count <= RUN_MEMBERS_MAX && m->tensors <= TENSORS_MAX);
    write_u8(w, (uint8_t)(MANIFEST_OLD_VERSION + m->level + (m->has_epochs ? MANIFEST_EPOCHS : 0)));
    write_u8(w, VALUE_MANIFEST);
    write_hash(w, &m->run);
    write_u64(w, m->height);
    write_u64(w, m->round);
    write_u32(w, m->attempt);
    write_hash(w, &m->previous);
    write_hash(w, &m->cut);
    write_hash(w, &m->params);
    write_hash(w, &m->outer);
    write_u64(w, m->tokens);
    write_f64(w, m->loss);
    write_u64(w, m->val_round);
    write_f64(w, m->val_loss);
    write_u8(w, (uint8_t)m->state);
    run_members_write(w, m->members, m->member_count);
    write_u32(w, m->tensors);
    write_bytes(w, m->exponents, m->tensors);
    if (m->level == 0) return;
    write_u64(w, m->elapsed_ms);
    write_u64(w, m->val_slots);
    for (uint32_t i = 0; i < m->member_count && m->level > 1; i++) write_u16(w, m->windows[m->members[i].slot]);
    if (m->level > 2) {
        write_u64(w, m->first_step);
        write_u32(w, m->send_ms);
        write_u32(w, m->step_us);
    }
    if (m->level > 3) write_u8(w, m->sparse);
    if (m->has_epochs) write_unread(w, &m->unread);
}

enum core_err manifest_decode(struct slice bytes, struct manifest *m)
{
    *m = (struct manifest){0};
    if (bytes.size < 2) return CORE_ERR_TRUNCATED;
    if (bytes.size > MANIFEST_LIMIT) return CORE_ERR_TOO_LARGE;
    m->has_epochs = bytes.data[0] >= MANIFEST_VERSION + MANIFEST_EPOCHS;
    const uint32_t version = bytes.data[0] - (m->has_epochs ? MANIFEST_EPOCHS : 0);
    if (version < MANIFEST_OLD_VERSION || version > MANIFEST_SPARSE_VERSION) return CORE_ERR_UNKNOWN_VERSION;
    if (bytes.data[1] != VALUE_MANIFEST) return CORE_ERR_MALFORMED;
    struct reader r = reader_over(bytes.data + 2, bytes.size - 2);
    m->level = version - MANIFEST_OLD_VERSION;
    m->run = read_hash(&r);
    m->height = read_u64(&r);
    m->round = read_u64(&r);
    m->attempt = read_u32(&r);
    m->previous = read_hash(&r);
    m->cut = read_hash(&r);
    m->params = read_hash(&r);
    m->outer = read_hash(&r);
    m->tokens = read_u64(&r);
    m->loss = read_f64(&r);
    m->val_round = read_u64(&r);
    m->val_loss = read_f64(&r);
    uint8_t state = read_u8(&r);
    if (r.failed || state < RUN_RUNNING || state > RUN_CANCELLED) return CORE_ERR_MALFORMED;
    m->state = (enum run_state)state;
    if (fabs(m->loss) > COMMIT_LOSS_MAX || fabs(m->val_loss) > COMMIT_LOSS_MAX) return CORE_ERR_MALFORMED;
    enum core_err err = run_members_read(&r, m->members, &m->member_count);
    if (err) return err;
    m->tensors = read_u32(&r);
    if (r.failed || m->tensors == 0 || m->tensors > TENSORS_MAX) return CORE_ERR_MALFORMED;
    read_bytes(&r, m->exponents, m->tensors);
    if (!run_exponents_sound(m->exponents, m->tensors)) return CORE_ERR_MALFORMED;
    if (m->level) {
        m->elapsed_ms = read_u64(&r);
        m->val_slots = read_u64(&r);
    }
    for (uint32_t i = 0; i < m->member_count && m->level > 1; i++) m->windows[m->members[i].slot] = read_u16(&r);
    if (m->level > 2) {
        m->first_step = read_u64(&r);
        m->send_ms = read_u32(&r);
        m->step_us = read_u32(&r);
    }
    if (m->level > 3) m->sparse = read_bool(&r);
    if (m->has_epochs && !read_unread(&r, &m->unread)) return CORE_ERR_MALFORMED;
    return signed_finished(&r);
}

struct core_hash manifest_hash(const struct manifest *m)
{
    uint8_t bytes[MANIFEST_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    manifest_encode(&w, m);
    check(!w.overflowed);
    return hash_bytes(bytes, w.size);
}
