#include "runs/train/public/public_manifest.h"

#include <string.h>

#include "core/check.h"

void public_manifest_first(struct public_manifest *m, const struct public_spec *spec, const struct core_hash *run)
{
    const struct run_spec *training = &spec->training;
    *m = (struct public_manifest){
        .run = *run,
        .time_ms = training->created_ms,
        .stewards = spec->stewards,
        .honest = spec->honest,
        .units = 1,
        .wrong_round = PUBLIC_NO_ROUND,
        .back_round = PUBLIC_NO_ROUND,
        .model = {.params = training->params, .outer = training->outer, .tensors = training->tensors},
    };
    memcpy(m->model.exponents, training->exponents, training->tensors);
    if (!spec->rules) return;
    m->rules = spec->rules;
    m->rounds = training->rounds;
    m->deadline_ms = training->deadline_ms;
    m->warm_up = 1;
}

// ---- results ----

// The losses are compared by their bits, as they are in a commitment.
bool public_result_equal(const struct public_result *a, const struct public_result *b)
{
    uint64_t one, other;
    memcpy(&one, &a->loss, sizeof one);
    memcpy(&other, &b->loss, sizeof other);
    return one == other && hash_equal(&a->update, &b->update);
}

void public_result_write(struct writer *w, const struct public_result *result)
{
    write_hash(w, &result->update);
    write_f64(w, result->loss);
}

struct public_result public_result_read(struct reader *r)
{
    struct public_result result = {.update = read_hash(r)};
    result.loss = read_f64(r);
    if (result.loss < 0 || result.loss > PUBLIC_LOSS_MAX) r->failed = true;
    return result;
}

int public_verdict_compare(const void *a, const void *b)
{
    const struct public_verdict *one = a, *other = b;
    if (one->round != other->round) return one->round < other->round ? -1 : 1;
    return (int)one->unit - (int)other->unit;
}

void public_verdicts_write(struct writer *w, const struct public_verdict *verdicts, uint32_t count)
{
    check(count <= PUBLIC_VERDICTS_MAX);
    write_u8(w, (uint8_t)count);
    for (uint32_t i = 0; i < count; i++) {
        write_u64(w, verdicts[i].round);
        write_u8(w, (uint8_t)verdicts[i].unit);
        public_result_write(w, &verdicts[i].result);
    }
}

uint32_t public_verdicts_read(struct reader *r, struct public_verdict verdicts[PUBLIC_VERDICTS_MAX])
{
    const uint32_t count = read_u8(r);
    if (count > PUBLIC_VERDICTS_MAX) r->failed = true;
    for (uint32_t i = 0; i < count && !r->failed; i++) {
        verdicts[i].round = read_u64(r);
        verdicts[i].unit = read_u8(r);
        verdicts[i].result = public_result_read(r);
        if (verdicts[i].unit >= PUBLIC_UNITS_MAX) r->failed = true;
        if (i && public_verdict_compare(&verdicts[i - 1], &verdicts[i]) >= 0) r->failed = true;
    }
    return r->failed ? 0 : count;
}

// ---- vouches ----

void public_vouches_write(struct writer *w, const struct public_vouches *vouches)
{
    check(vouches->count <= PUBLIC_VOUCHED_MAX);
    write_u8(w, (uint8_t)vouches->count);
    for (uint32_t i = 0; i < vouches->count; i++) {
        write_id(w, &vouches->items[i].guest);
        write_u64(w, vouches->items[i].owner);
    }
}

void public_vouches_read(struct reader *r, struct public_vouches *vouches)
{
    const uint32_t count = read_u8(r);
    *vouches = (struct public_vouches){0};
    if (count > PUBLIC_VOUCHED_MAX) r->failed = true;
    for (; vouches->count < count && !r->failed; vouches->count++) {
        struct public_vouch *vouch = &vouches->items[vouches->count];
        vouch->guest = read_id(r);
        vouch->owner = read_u64(r);
        if (vouches->count && id_compare(&vouch[-1].guest, &vouch->guest) >= 0) r->failed = true;
    }
}

const struct public_vouch *public_vouch_find(const struct public_vouches *vouches, const struct core_id *guest)
{
    for (uint32_t i = 0; i < vouches->count; i++)
        if (id_equal(&vouches->items[i].guest, guest)) return &vouches->items[i];
    return NULL;
}

// ---- bytes ----

void public_manifest_encode(struct writer *w, const struct public_manifest *m)
{
    check(m->model.tensors <= TENSORS_MAX);
    write_u8(w, (uint8_t)(1 + m->rules));
    write_u8(w, PUBLIC_MANIFEST);
    write_hash(w, &m->run);
    write_u64(w, m->round);
    write_hash(w, &m->previous);
    write_u64(w, m->time_ms);
    write_u8(w, (uint8_t)m->stage);
    write_u8(w, (uint8_t)m->ending);
    public_stewards_write(w, &m->stewards);
    write_u64(w, m->motion_serial);
    write_u32(w, m->honest);
    write_u32(w, m->delivered);
    write_u32(w, m->guests);
    write_u32(w, m->cases);
    write_u8(w, (uint8_t)m->units);
    write_u64(w, m->wrong_round);
    write_u64(w, m->back_round);
    write_u64(w, m->counted);
    write_u64(w, m->disputed);
    for (uint32_t unit = 0; unit < PUBLIC_UNITS_MAX; unit++)
        if (m->counted >> unit & 1) public_result_write(w, &m->results[unit]);
    public_verdicts_write(w, m->verdicts, m->verdict_count);
    write_hash(w, &m->step);
    write_u32(w, m->model.trained);
    write_u64(w, m->model.units);
    write_hash(w, &m->model.params);
    write_hash(w, &m->model.outer);
    write_slice(w, (struct slice){(const uint8_t *)m->model.exponents, m->model.tensors});
    write_f64(w, m->held_out_loss);
    write_hash(w, &m->state);
    if (!m->rules) return;
    write_u32(w, m->rounds);
    write_u32(w, m->deadline_ms);
    write_u32(w, m->ready);
    write_u32(w, m->vouched);
    write_u8(w, m->is_vouched_only);
    write_u32(w, m->warm_up);
    write_u64(w, m->unchecked);
}

static void read_additions(struct reader *r, struct public_manifest *m)
{
    m->rounds = read_u32(r);
    m->deadline_ms = read_u32(r);
    m->ready = read_u32(r);
    m->vouched = read_u32(r);
    m->is_vouched_only = read_bool(r);
    m->warm_up = read_u32(r);
    m->unchecked = read_u64(r);
    const bool has_length = m->rounds && m->deadline_ms >= PUBLIC_WAIT_LEAST_MS && m->deadline_ms <= PUBLIC_DAY_MS;
    if (!has_length || m->unchecked > m->round || (m->is_vouched_only && m->units < 2)) r->failed = true;
}

static void read_model(struct reader *r, struct public_model *model)
{
    model->trained = read_u32(r);
    model->units = read_u64(r);
    model->params = read_hash(r);
    model->outer = read_hash(r);
    const struct slice exponents = read_slice(r, TENSORS_MAX);
    model->tensors = (uint32_t)exponents.size;
    if (exponents.size) memcpy(model->exponents, exponents.data, exponents.size);
}

static bool is_sound(const struct public_manifest *m)
{
    const bool has_units = m->units <= PUBLIC_UNITS_MAX && (m->units > 0) == (m->stage == PUBLIC_TRAINING);
    const bool has_guests = m->honest <= PUBLIC_PLACES && m->delivered <= m->guests && m->guests <= PUBLIC_PLACES;
    const bool looks_back = (m->back_round == PUBLIC_NO_ROUND || m->back_round < m->round) &&
                            (m->wrong_round == PUBLIC_NO_ROUND || m->wrong_round < m->round);
    if (m->round >= UINT32_MAX || m->counted & m->disputed) return false;
    return has_units && has_guests && looks_back && run_exponents_sound(m->model.exponents, m->model.tensors);
}

enum core_err public_manifest_decode(struct slice bytes, struct public_manifest *m)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    *m = (struct public_manifest){0};
    const uint32_t rules = read_u8(&r) - 1u;
    if (rules > PUBLIC_RULES_2_1) return r.failed ? CORE_ERR_TRUNCATED : CORE_ERR_UNKNOWN_VERSION;
    m->rules = (enum public_rules)rules;
    if (read_u8(&r) != PUBLIC_MANIFEST) return CORE_ERR_MALFORMED;
    m->run = read_hash(&r);
    m->round = read_u64(&r);
    m->previous = read_hash(&r);
    m->time_ms = read_u64(&r);
    const uint32_t stage = read_u8(&r), ending = read_u8(&r);
    if (stage > PUBLIC_FINISHED || ending > PUBLIC_DIVERGED) return CORE_ERR_MALFORMED;
    m->stage = (enum public_stage)stage;
    m->ending = (enum public_ending)ending;
    public_stewards_read(&r, &m->stewards);
    m->motion_serial = read_u64(&r);
    m->honest = read_u32(&r);
    m->delivered = read_u32(&r);
    m->guests = read_u32(&r);
    m->cases = read_u32(&r);
    m->units = read_u8(&r);
    m->wrong_round = read_u64(&r);
    m->back_round = read_u64(&r);
    m->counted = read_u64(&r);
    m->disputed = read_u64(&r);
    for (uint32_t unit = 0; unit < PUBLIC_UNITS_MAX; unit++)
        if (m->counted >> unit & 1) m->results[unit] = public_result_read(&r);
    m->verdict_count = public_verdicts_read(&r, m->verdicts);
    m->step = read_hash(&r);
    read_model(&r, &m->model);
    m->held_out_loss = read_f64(&r);
    m->state = read_hash(&r);
    if (m->rules) read_additions(&r, m);
    return reader_finished(&r) && is_sound(m) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

struct core_hash public_manifest_hash(const struct public_manifest *m)
{
    uint8_t bytes[PUBLIC_MANIFEST_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    public_manifest_encode(&w, m);
    check(!w.overflowed);
    return hash_bytes(bytes, w.size);
}

// ---- queries ----

uint32_t public_rounds(const struct public_spec *spec, const struct public_manifest *m)
{
    return m && m->rules ? m->rounds : spec->training.rounds;
}

uint32_t public_deadline_ms(const struct public_spec *spec, const struct public_manifest *m)
{
    return m && m->rules ? m->deadline_ms : spec->training.deadline_ms;
}

bool public_manifest_is_result(const struct public_manifest *m)
{
    return m->wrong_round == PUBLIC_NO_ROUND && !m->unchecked;
}

double public_manifest_loss(const struct public_manifest *m)
{
    double sum = 0;
    for (uint32_t unit = 0; unit < PUBLIC_UNITS_MAX; unit++) sum += m->results[unit].loss;
    return m->counted ? sum / __builtin_popcountll(m->counted) : 0;
}

bool public_round_is_void(const struct public_history *history, uint64_t round, uint64_t head)
{
    struct public_manifest m;
    for (uint64_t later = round + 1; later <= head; later++)
        if (history->manifest_at(history->context, later, &m) && m.back_round <= round) return true;
    return false;
}

const char *public_stage_name(enum public_stage stage)
{
    static const char *const names[] = {
        [PUBLIC_TRAINING] = "training", [PUBLIC_SETTLING] = "settling", [PUBLIC_FINISHED] = "finished"};
    return names[stage];
}

const char *public_ending_name(enum public_ending ending)
{
    static const char *const names[] = {
        [PUBLIC_COMPLETE] = "complete", [PUBLIC_STOPPED] = "stopped", [PUBLIC_DIVERGED] = "diverged"};
    return names[ending];
}
