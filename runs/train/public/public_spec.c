#include "runs/train/public/public_spec.h"

#include <stdlib.h>
#include <sys/param.h>

#include "core/check.h"
#include "runs/train/trainer.h"
#include "runs/train/update/schedule.h"

enum field {
    FIELD_TRAINING = 1,
    FIELD_MESH,
    FIELD_STEWARDS,
    FIELD_HONEST,
    FIELD_COPIES,
    FIELD_OPEN_MS,
    FIELD_DELIVER_MS,
    FIELD_BLOCK_KEY,
    FIELD_KEY_OBJECT,  // it marks the rules of 2.1
    FIELDS_END,
};

enum {
    OPEN_PART = 8,  // of the deadline
    OPEN_LEAST_MS = 2000,
    OPEN_MOST_MS = 60000,
    DELIVER_LEAST_MS = 6000,
    DELIVER_TRIES = 3,
    HOME_BYTES_PER_MS = 1250,  // a slow home's upload, 10 Mbit/s
};

const char *public_training_refusal(const struct run_spec *training)
{
    if (training->trainer != TRAINER_BUILT_IN) return "guests run only the built-in trainer";
    if (!run_spec_replays(training)) return "nobody could check a unit of a private text";
    if (training->epochs.count) return "its units draw their windows at random, and so it has no epochs";
    if (training->deadline_ms < PUBLIC_WAIT_LEAST_MS || training->deadline_ms > PUBLIC_DAY_MS)
        return "its rounds need a deadline";
    const bool is_timed = training->time_ms || training->hurries || training->windows_most || training->steps_most;
    if (is_timed || training->may_be_sparse) return "all its units need the same steps, whatever a guest's speed";
    return NULL;
}

void public_spec_plan_waits(struct public_spec *spec)
{
    const uint32_t open_ms = spec->training.deadline_ms / OPEN_PART;
    const uint64_t deliver_ms = DELIVER_LEAST_MS + DELIVER_TRIES * spec->training.elements / HOME_BYTES_PER_MS;
    spec->open_ms = MIN(MAX(open_ms, OPEN_LEAST_MS), OPEN_MOST_MS);
    spec->deliver_ms = deliver_ms < PUBLIC_DAY_MS ? (uint32_t)deliver_ms : PUBLIC_DAY_MS;
}

// Ed25519 signatures are deterministic, and this one never leaves the maker.
struct core_hash public_block_key(const struct core_key *maker, uint64_t created_ms)
{
    uint8_t bytes[8];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_u64(&w, created_ms);
    const struct core_sig secret = sign_make(maker, "mycel block key v1", bytes, sizeof bytes);
    return hash_bytes(secret.bytes, sizeof secret.bytes);
}

void public_spec_encode(struct writer *w, struct public_spec *spec, const struct core_key *maker, struct core_hash *run)
{
    enum { OTHER_BYTES = 1024 };  // of the description beside the training, at most
    uint8_t bytes[RUN_SPEC_LIMIT];
    struct writer field = writer_over(bytes, sizeof bytes);
    const struct core_hash key = public_block_key(maker, spec->training.created_ms);
    spec->block_key_hash = hash_bytes(key.bytes, sizeof key.bytes);
    run_spec_encode(&field, &spec->training, maker, run);
    if (field.size + OTHER_BYTES > (w->capacity < DESCRIPTION_LIMIT ? w->capacity : DESCRIPTION_LIMIT)) {
        w->overflowed = true;
        return;
    }
    const struct description head = {
        .level = LEVEL_NOW, .kind = PUBLIC_KIND, .creator = maker->id, .created_ms = spec->training.created_ms};
    description_begin(w, &head);
    description_put(w, FIELD_TRAINING, (struct slice){bytes, field.size});
    description_put(w, FIELD_MESH, (struct slice){spec->mesh.bytes, CORE_HASH_SIZE});
    field = writer_over(bytes, sizeof bytes);
    public_stewards_write(&field, &spec->stewards);
    description_put(w, FIELD_STEWARDS, (struct slice){bytes, field.size});
    description_put_number(w, FIELD_HONEST, spec->honest);
    description_put_number(w, FIELD_COPIES, spec->copies);
    description_put_number(w, FIELD_OPEN_MS, spec->open_ms);
    description_put_number(w, FIELD_DELIVER_MS, spec->deliver_ms);
    description_put(w, FIELD_BLOCK_KEY, (struct slice){spec->block_key_hash.bytes, CORE_HASH_SIZE});
    if (spec->rules) description_put(w, FIELD_KEY_OBJECT, (struct slice){spec->block_key_object.bytes, CORE_HASH_SIZE});
    description_end(w, maker, run);
    spec->id = *run;
}

static uint32_t read_number(struct reader *r, uint32_t least, uint32_t most)
{
    const uint64_t number = read_u64(r);
    if (number < least || number > most) r->failed = true;
    return (uint32_t)number;
}

static enum core_err read_field(struct public_spec *spec, enum field field, struct slice value)
{
    struct reader r = reader_over(value.data, value.size);
    struct core_hash unused;
    switch (field) {
    case FIELD_TRAINING: return run_spec_decode(value, &spec->training, &unused);
    case FIELD_MESH: spec->mesh = read_hash(&r); break;
    case FIELD_STEWARDS: public_stewards_read(&r, &spec->stewards); break;
    case FIELD_HONEST: spec->honest = read_number(&r, 0, PUBLIC_PLACES); break;
    case FIELD_COPIES: spec->copies = read_number(&r, 0, PUBLIC_PLACES); break;
    case FIELD_OPEN_MS: spec->open_ms = read_number(&r, PUBLIC_WAIT_LEAST_MS, PUBLIC_DAY_MS); break;
    case FIELD_DELIVER_MS: spec->deliver_ms = read_number(&r, PUBLIC_WAIT_LEAST_MS, PUBLIC_DAY_MS); break;
    case FIELD_BLOCK_KEY: spec->block_key_hash = read_hash(&r); break;
    case FIELD_KEY_OBJECT: spec->block_key_object = read_hash(&r); break;
    case FIELDS_END: return CORE_ERR_UNKNOWN_VERSION;
    }
    return signed_finished(&r);
}

enum core_err public_spec_decode(struct slice bytes, struct public_spec *spec, struct core_hash *run)
{
    struct description d;
    struct slice value;
    uint16_t tag, expected = FIELD_TRAINING;
    enum core_err err = description_read(bytes, &d, run);
    if (err) return err;
    if (d.kind != PUBLIC_KIND) return CORE_ERR_MALFORMED;
    if (d.level > LEVEL_NOW) return CORE_ERR_UNKNOWN_VERSION;
    while (!err && description_field(&d, &tag, &value))
        err = tag == expected++ ? read_field(spec, (enum field)tag, value) : CORE_ERR_MALFORMED;
    if (err) return err;
    if (expected < FIELD_KEY_OBJECT || (expected == FIELD_KEY_OBJECT && !spec->copies)) return CORE_ERR_MALFORMED;
    spec->rules = expected == FIELDS_END ? PUBLIC_RULES_2_1 : PUBLIC_RULES_2_0;
    spec->id = *run;
    const bool is_makers = id_equal(&spec->training.creator, &d.creator) && spec->training.created_ms == d.created_ms;
    return is_makers && !public_training_refusal(&spec->training) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

uint64_t public_unit_tokens(const struct public_spec *spec)
{
    static const struct manifest usual;  // without batch sizes of its own
    const struct step_batch batch = run_trainer(&spec->training)->batch(&usual, &spec->training, 0);
    return (uint64_t)batch.positions * batch.weight * spec->training.hyper.inner_steps;
}

// It has the same bits everywhere, since the rules depend on it.
double public_wrong_chance(uint32_t units, uint32_t honest)
{
    return units > 1 ? (units - 1) * schedule_power(1 - 1.0 / units, honest) : 0;
}

uint32_t public_units(const struct public_spec *spec, uint32_t rounds, uint32_t honest)
{
    if (spec->copies) return MIN(MAX(honest / spec->copies, 1), PUBLIC_UNITS_MAX);
    uint32_t units = 1;
    while (units < PUBLIC_UNITS_MAX && rounds * public_wrong_chance(units + 1, honest) < PUBLIC_WRONG_UNITS) units++;
    return units;
}

uint32_t public_vouched_units(uint32_t vouched)
{
    return vouched < 2 ? 1 : 1 + howmany(vouched, PUBLIC_VOUCHED_COPIES);
}

double public_pair_chance(uint32_t vouched)
{
    return vouched < 2 ? 0 : schedule_power(1 - 1.0 / (public_vouched_units(vouched) - 1), vouched - 2);
}

// ---- sets of stewards ----

uint32_t public_quorum(const struct public_stewards *s)
{
    return ledger_quorum(LEDGER_BYZANTINE, s->count);
}

uint32_t public_witnesses(const struct public_stewards *s)
{
    return ledger_liars(LEDGER_BYZANTINE, s->count) + 1;
}

uint32_t public_steward_index(const struct public_stewards *s, const struct core_id *id)
{
    uint32_t i = 0;
    while (i < s->count && !id_equal(&s->ids[i], id)) i++;
    return i;
}

static int by_id(const void *a, const void *b)
{
    return id_compare(a, b);
}

void public_stewards_sort(struct public_stewards *s)
{
    qsort(s->ids, s->count, sizeof *s->ids, by_id);
}

void public_stewards_write(struct writer *w, const struct public_stewards *s)
{
    check(s->count <= PUBLIC_STEWARDS_MAX);
    write_u8(w, (uint8_t)s->count);
    for (uint32_t i = 0; i < s->count; i++) write_id(w, &s->ids[i]);
}

void public_stewards_read(struct reader *r, struct public_stewards *s)
{
    const uint32_t count = read_u8(r);
    *s = (struct public_stewards){0};
    if (count < PUBLIC_STEWARDS_LEAST || count > PUBLIC_STEWARDS_MAX) r->failed = true;
    for (; s->count < count && !r->failed; s->count++) {
        s->ids[s->count] = read_id(r);
        if (s->count && id_compare(&s->ids[s->count - 1], &s->ids[s->count]) >= 0) r->failed = true;
    }
}
