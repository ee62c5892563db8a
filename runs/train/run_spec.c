#include "runs/train/run_spec.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/text.h"
#include "gossip/reduce/sparse.h"
#include "runs/train/trainer.h"
#include "runs/train/update/compress.h"

// How contributions are summed: bits of an element on the wire, and the number of members whose masks hide it (0: no
// masks). There is only this method so far; the field allows for masked sums later.
static const uint8_t plain_sums[2] = {8, 0};

// Rule for choosing windows if they aren't all equally good: by their tokens that count for training.
enum { CHOICE_LEARNED = 1 };

bool run_name_valid(const char *name)
{
    const size_t size = strnlen(name, RUN_NAME_SIZE);
    return size > 0 && size < RUN_NAME_SIZE && text_is_plain(name, size);
}

bool run_own_valid(const char *name)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
    const size_t size = strnlen(name, RUN_OWN_SIZE);
    return size > 0 && size < RUN_OWN_SIZE && strspn(name, plain) == size;
}

bool run_claim_valid(const char *text)
{
    const size_t size = strnlen(text, RUN_CLAIM_SIZE);
    return size < RUN_CLAIM_SIZE && text_is_plain(text, size);
}

bool run_claims_any(const struct run_claims *c)
{
    return c->source[0] || c->licence[0] || c->brought_by[0];
}

bool run_spec_carries(const struct run_spec *spec)
{
    return spec->level == 0 || spec->hyper.carry_state;
}

bool run_spec_replays(const struct run_spec *spec)
{
    return !run_spec_carries(spec) && !spec->own_text[0] && run_trainer(spec)->repeats_bits;
}

uint64_t run_spec_sent(const struct run_spec *spec, uint32_t members)
{
    return (uint64_t)(members - 1) * spec->elements;
}

uint32_t run_spec_wire_bits(const struct run_spec *spec)
{
    return spec->steps_most ? spec->hyper.bits : 0;
}

uint8_t run_spec_update_bits(const struct run_spec *spec, bool sparse)
{
    return sparse ? SPARSE_VALUE_BITS : spec->hyper.bits;
}

uint32_t run_spec_places(const struct run_spec *spec)
{
    const uint64_t others = RUN_ROUND_BYTES / spec->elements;
    return spec->fault_model != LEDGER_BYZANTINE || others >= RUN_MEMBERS_MAX ? RUN_MEMBERS_MAX : 1 + (uint32_t)others;
}

bool run_exponents_sound(const int8_t *exponents, uint32_t tensors)
{
    for (uint32_t i = 0; i < tensors; i++)
        if (exponents[i] < COMPRESS_EXPONENT_MIN || exponents[i] > COMPRESS_EXPONENT_MAX) return false;
    return true;
}

bool run_spec_sound(const struct run_spec *s)
{
    const bool learns = run_trainer(s)->is_sound(s);
    const bool has_size =
        s->elements > 0 && s->elements <= UINT64_C(1) << 40 && s->tensors > 0 && s->tensors <= TENSORS_MAX;
    const bool has_rules = s->fault_model <= LEDGER_BYZANTINE && s->rounds > 0 && s->rounds <= RUN_ROUNDS_MAX;
    return learns && has_size && has_rules && run_exponents_sound(s->exponents, s->tensors);
}

static void sort_members(struct run_spec *spec)
{
    for (uint32_t i = 1; i < spec->member_count; i++) {
        struct run_member m = spec->members[i];
        uint32_t at = i;
        for (; at > 0 && spec->members[at - 1].slot > m.slot; at--) spec->members[at] = spec->members[at - 1];
        spec->members[at] = m;
    }
}

// ---- writing ----

static void put_hash(struct writer *w, enum run_field field, const struct core_hash *hash)
{
    description_put(w, field, (struct slice){hash->bytes, sizeof hash->bytes});
}

static void put_members(struct writer *w, const struct run_spec *spec)
{
    uint8_t *bytes = malloc(RUN_SPEC_LIMIT);
    check(bytes);
    struct writer members = writer_over(bytes, RUN_SPEC_LIMIT);
    run_members_write(&members, spec->members, spec->member_count);
    check(!members.overflowed);
    description_put(w, FIELD_MEMBERS, (struct slice){bytes, members.size});
    free(bytes);
}

static void put_from(struct writer *w, const struct run_spec *spec)
{
    uint8_t bytes[CORE_HASH_SIZE + 8];
    struct writer from = writer_over(bytes, sizeof bytes);
    write_hash(&from, &spec->from);
    write_u64(&from, spec->from_round);
    description_put(w, FIELD_FROM, (struct slice){bytes, from.size});
}

static void put_held_out(struct writer *w, const struct run_spec *spec)
{
    uint8_t bytes[16];
    struct writer text = writer_over(bytes, sizeof bytes);
    write_u64(&text, spec->held_out.tokens);
    write_u64(&text, spec->held_out.bytes);
    description_put(w, FIELD_HELD_OUT, (struct slice){bytes, text.size});
}

static void put_claims(struct writer *w, const struct run_claims *c)
{
    uint8_t bytes[3 * (4 + RUN_CLAIM_SIZE)];
    const char *const said[] = {c->source, c->licence, c->brought_by};
    struct writer claims = writer_over(bytes, sizeof bytes);
    for (size_t i = 0; i < sizeof said / sizeof *said; i++)
        write_slice(&claims, (struct slice){(const uint8_t *)said[i], strlen(said[i])});
    description_put(w, FIELD_CLAIMS, (struct slice){bytes, claims.size});
}

static void put_trainer_field(struct writer *w, const struct run_spec *spec, enum run_field field)
{
    uint8_t bytes[RUN_SPEC_LIMIT];
    struct writer value = writer_over(bytes, sizeof bytes);
    run_trainer(spec)->write_field(&value, spec, field);
    check(!value.overflowed);
    if (value.size) description_put(w, field, (struct slice){bytes, value.size});
}

static void put_fields(struct writer *w, const struct run_spec *spec)
{
    uint8_t bytes[HYPER_ENCODED_MAX];
    put_trainer_field(w, spec, FIELD_MODEL);
    struct writer hyper = writer_over(bytes, sizeof bytes);
    hyper_encode(&hyper, &spec->hyper);
    description_put(w, FIELD_HYPER, (struct slice){bytes, hyper.size});
    description_put_number(w, FIELD_SEED, spec->seed);
    put_hash(w, FIELD_DATASET, &spec->dataset);
    put_hash(w, FIELD_PARAMS, &spec->params);
    put_hash(w, FIELD_OUTER, &spec->outer);
    put_hash(w, FIELD_KERNELS, &spec->kernel_spec);
    description_put_number(w, FIELD_ELEMENTS, spec->elements);
    description_put_number(w, FIELD_ROUNDS, spec->rounds);
    description_put_number(w, FIELD_DEADLINE, spec->deadline_ms);
    description_put_number(w, FIELD_VAL_EVERY, spec->val_every);
    description_put_number(w, FIELD_VAL_WINDOWS, spec->val_windows);
    description_put_number(w, FIELD_FAULT_MODEL, spec->fault_model);
    put_members(w, spec);
    description_put(w, FIELD_EXPONENTS, (struct slice){(const uint8_t *)spec->exponents, spec->tensors});
    if (spec->time_ms) description_put_number(w, FIELD_TIME, spec->time_ms);
    if (spec->continues) put_from(w, spec);
    if (spec->ramp) description_put_number(w, FIELD_RAMP, spec->ramp);
    if (spec->has_base) put_hash(w, FIELD_BASE, &spec->base);
    if (spec->own_text[0]) {
        description_put(w, FIELD_OWN_TEXT, (struct slice){(const uint8_t *)spec->own_text, strlen(spec->own_text)});
        description_put(w, FIELD_SUMS, (struct slice){plain_sums, sizeof plain_sums});
    }
    if (spec->audit_rate) description_put_number(w, FIELD_AUDITS, spec->audit_rate);
    if (spec->windows_most) description_put_number(w, FIELD_WINDOWS, spec->windows_most);
    if (spec->by_learned) description_put_number(w, FIELD_CHOICE, CHOICE_LEARNED);
    if (spec->hurries) description_put_number(w, FIELD_HURRIES, 1);
    if (spec->yields) description_put_number(w, FIELD_YIELDS, 1);
    put_trainer_field(w, spec, FIELD_RETENTION);
    if (spec->steps_most) description_put_number(w, FIELD_LINE, spec->steps_most);
    for (enum run_field field = FIELD_PACKED; field <= FIELD_PROGRAM; field++) put_trainer_field(w, spec, field);
    if (spec->may_be_sparse) description_put_number(w, FIELD_SPARSE, 1);
    put_trainer_field(w, spec, FIELD_PROGRAM_RULES);
    if (spec->judged_by_voters) description_put_number(w, FIELD_JURY, 1);
    if (spec->audits_each_trainer) description_put_number(w, FIELD_FIRST_AUDITS, 1);
    for (enum run_field field = FIELD_MUON; field < FIELDS_KNOWN; field++) put_trainer_field(w, spec, field);
    if (spec->name[0]) description_put(w, FIELD_NAME, (struct slice){(const uint8_t *)spec->name, strlen(spec->name)});
    if (spec->held_out.tokens) put_held_out(w, spec);
    if (run_claims_any(&spec->claims)) put_claims(w, &spec->claims);
    if (spec->weight > 1) description_put_number(w, FIELD_WEIGHT, spec->weight);
    if (spec->searched) put_hash(w, FIELD_DOCUMENTS, &spec->documents);
}

void run_spec_encode(struct writer *w, struct run_spec *spec, const struct core_key *creator, struct core_hash *run)
{
    check(spec->member_count >= 1 && spec->member_count <= RUN_MEMBERS_MAX && spec->tensors <= TENSORS_MAX);
    spec->creator = creator->id;
    sort_members(spec);
    if (spec->level == 0) {
        run_spec_old_encode(w, spec, creator, run);
        return;
    }
    const struct description d = {
        .level = spec->level, .kind = RUN_SPEC_KIND, .creator = creator->id, .created_ms = spec->created_ms};
    description_begin(w, &d);
    put_fields(w, spec);
    description_end(w, creator, run);
}

// ---- reading ----

static struct core_hash hash_of(struct description *d, struct slice value)
{
    struct reader r = reader_over(value.data, value.size);
    const struct core_hash hash = read_hash(&r);
    if (!reader_finished(&r)) d->fields.failed = true;
    return hash;
}

static uint32_t number_of(struct description *d, struct slice value)
{
    const uint64_t number = description_number(d, value);
    if (number > UINT32_MAX) d->fields.failed = true;
    return (uint32_t)number;
}

static enum core_err read_claims(struct reader *r, struct run_claims *c)
{
    char *const said[] = {c->source, c->licence, c->brought_by};
    for (size_t i = 0; i < sizeof said / sizeof *said; i++) {
        const struct slice text = read_slice(r, RUN_CLAIM_SIZE - 1);
        if (r->failed) return CORE_ERR_MALFORMED;
        if (text.size) memcpy(said[i], text.data, text.size);
        if (strlen(said[i]) != text.size || !run_claim_valid(said[i])) return CORE_ERR_MALFORMED;
    }
    return run_claims_any(c) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

static enum core_err read_sparse(struct reader *r, struct run_spec *spec)
{
    spec->may_be_sparse = read_u64(r) == 1;
    if (!spec->may_be_sparse) return CORE_ERR_UNKNOWN_VERSION;
    const bool fits_code = spec->elements <= RUN_SPARSE_ELEMENTS_MAX && spec->elements % SPARSE_BLOCK == 0;
    return spec->steps_most && fits_code ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

// Reads fields with their own encoding.
static enum core_err read_parts(struct run_spec *spec, uint16_t tag, struct slice value)
{
    struct reader r = reader_over(value.data, value.size);
    enum core_err err = CORE_ERR_OK;
    switch (tag) {
    case FIELD_HYPER: err = hyper_decode(&r, &spec->hyper); break;
    case FIELD_MEMBERS: err = run_members_read(&r, spec->members, &spec->member_count); break;
    case FIELD_EXPONENTS:
        if (value.size > TENSORS_MAX) return CORE_ERR_MALFORMED;
        spec->tensors = (uint32_t)value.size;
        read_bytes(&r, spec->exponents, value.size);
        break;
    case FIELD_FROM:
        spec->continues = true;
        spec->from = read_hash(&r);
        spec->from_round = read_u64(&r);
        break;
    case FIELD_NAME:
        if (value.size >= RUN_NAME_SIZE) return CORE_ERR_MALFORMED;
        read_bytes(&r, spec->name, value.size);
        if (!run_name_valid(spec->name)) return CORE_ERR_MALFORMED;
        break;
    case FIELD_OWN_TEXT:
        if (value.size >= RUN_OWN_SIZE) return CORE_ERR_MALFORMED;
        read_bytes(&r, spec->own_text, value.size);
        if (strlen(spec->own_text) != value.size || !run_own_valid(spec->own_text)) return CORE_ERR_MALFORMED;
        break;
    case FIELD_SUMS:
        if (value.size != sizeof plain_sums || memcmp(value.data, plain_sums, sizeof plain_sums))
            return CORE_ERR_UNKNOWN_VERSION;
        return CORE_ERR_OK;
    case FIELD_HELD_OUT:
        spec->held_out.tokens = read_u64(&r);
        spec->held_out.bytes = read_u64(&r);
        if (!spec->held_out.tokens || !spec->held_out.bytes) return CORE_ERR_MALFORMED;
        break;
    case FIELD_SPARSE: err = read_sparse(&r, spec); break;
    case FIELD_CLAIMS: err = read_claims(&r, &spec->claims); break;
    default: return tag < DESCRIPTION_SHOWN ? CORE_ERR_UNKNOWN_VERSION : CORE_ERR_OK;
    }
    return err ? err : signed_finished(&r);
}

static enum core_err read_field(struct description *d, struct run_spec *spec, uint16_t tag, struct slice value)
{
    switch (tag) {
    case FIELD_SEED: spec->seed = description_number(d, value); break;
    case FIELD_DATASET: spec->dataset = hash_of(d, value); break;
    case FIELD_PARAMS: spec->params = hash_of(d, value); break;
    case FIELD_OUTER: spec->outer = hash_of(d, value); break;
    case FIELD_KERNELS: spec->kernel_spec = hash_of(d, value); break;
    case FIELD_ELEMENTS: spec->elements = description_number(d, value); break;
    case FIELD_ROUNDS: spec->rounds = number_of(d, value); break;
    case FIELD_DEADLINE: spec->deadline_ms = number_of(d, value); break;
    case FIELD_VAL_EVERY: spec->val_every = number_of(d, value); break;
    case FIELD_VAL_WINDOWS: spec->val_windows = number_of(d, value); break;
    case FIELD_FAULT_MODEL: spec->fault_model = (enum ledger_fault_model)number_of(d, value); break;
    case FIELD_RAMP: spec->ramp = number_of(d, value); break;
    case FIELD_WEIGHT:
        spec->weight = number_of(d, value);
        if (spec->weight < 2 || spec->weight > RUN_WEIGHT_MAX) return CORE_ERR_MALFORMED;
        break;
    case FIELD_BASE:
        spec->has_base = true;
        spec->base = hash_of(d, value);
        break;
    case FIELD_DOCUMENTS:
        spec->searched = true;
        spec->documents = hash_of(d, value);
        break;
    case FIELD_AUDITS:
        spec->audit_rate = number_of(d, value);
        if (!spec->audit_rate || spec->audit_rate > RUN_AUDIT_UNIT) return CORE_ERR_MALFORMED;
        break;
    case FIELD_JURY:
        if (description_number(d, value) != 1) return CORE_ERR_UNKNOWN_VERSION;
        if (!spec->audit_rate) return CORE_ERR_MALFORMED;
        spec->judged_by_voters = true;
        break;
    case FIELD_FIRST_AUDITS:
        if (description_number(d, value) != 1) return CORE_ERR_UNKNOWN_VERSION;
        if (!spec->judged_by_voters) return CORE_ERR_MALFORMED;
        spec->audits_each_trainer = true;
        break;
    case FIELD_WINDOWS:
        spec->windows_most = number_of(d, value);
        if (!spec->windows_most || spec->windows_most > RUN_WINDOWS_MAX) return CORE_ERR_MALFORMED;
        break;
    case FIELD_CHOICE:
        if (description_number(d, value) != CHOICE_LEARNED) return CORE_ERR_UNKNOWN_VERSION;
        spec->by_learned = true;
        break;
    case FIELD_HURRIES:
        if (description_number(d, value) != 1) return CORE_ERR_UNKNOWN_VERSION;
        spec->hurries = true;
        break;
    case FIELD_YIELDS:
        if (description_number(d, value) != 1) return CORE_ERR_UNKNOWN_VERSION;
        spec->yields = true;
        break;
    case FIELD_LINE:
        spec->steps_most = number_of(d, value);
        // Fields ascend, so the others were read.
        if (!spec->hurries || spec->steps_most < spec->hyper.inner_steps || spec->steps_most > RUN_STEPS_MAX)
            return CORE_ERR_MALFORMED;
        break;
    case FIELD_TIME: spec->time_ms = description_number(d, value); break;
    default: return read_parts(spec, tag, value);
    }
    return CORE_ERR_OK;
}

// `here` has the bits of the fields before it.
static enum core_err read_trainer_field(struct run_spec *spec, enum trainer_kind kind, uint16_t tag, struct slice value,
                                        uint64_t here)
{
    struct reader r = reader_over(value.data, value.size);
    if (kind != spec->trainer && here & run_trainer(spec)->fields) return CORE_ERR_MALFORMED;
    spec->trainer = kind;
    const enum core_err err = run_trainer(spec)->read_field(&r, spec, (enum run_field)tag);
    return err ? err : signed_finished(&r);
}

static enum core_err read_fields(struct description *d, struct run_spec *spec)
{
    uint16_t tag;
    struct slice value;
    uint64_t here = 0;
    while (description_field(d, &tag, &value)) {
        enum trainer_kind kind;
        enum core_err err = trainer_of_field(tag, &kind) ? read_trainer_field(spec, kind, tag, value, here)
                                                         : read_field(d, spec, tag, value);
        if (err) return err;
        if (tag < FIELDS_KNOWN) here |= RUN_FIELD_BIT(tag);
    }
    const uint64_t common = RUN_FIELD_BIT(FIELDS_NEEDED) - RUN_FIELD_BIT(FIELD_HYPER);
    const bool whole = (here & common) == common && here & RUN_FIELD_BIT(run_trainer(spec)->main_field);
    // Rounding errors are never carried over, since any vector could hide in them.
    const bool hides = spec->hyper.residual_decay > 0;
    const bool ends = !spec->hurries || !spec->hyper.carry_state;  // a trainer that may stop early keeps no state
    const bool one_text = !spec->own_text[0] || (hash_is_zero(&spec->dataset) && !spec->hyper.carry_state);
    const bool audited = !spec->audit_rate || run_spec_replays(spec);
    // A member that decides alone is trusted; it must be able to repeat work that only it has done.
    const bool yields = !spec->yields || (spec->fault_model == LEDGER_TRUSTED && !spec->hyper.carry_state);
    const bool is_complete = !d->fields.failed && whole && spec->val_windows > 0;
    const bool has_sound_units = ends && one_text && !hides && spec->ramp <= spec->hyper.inner_steps;
    if (!is_complete || !has_sound_units) return CORE_ERR_MALFORMED;
    return audited && yields && run_spec_sound(spec) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

enum core_err run_spec_decode(struct slice bytes, struct run_spec *spec, struct core_hash *run)
{
    *spec = (struct run_spec){0};
    struct description d;
    if (bytes.size > RUN_SPEC_LIMIT) return CORE_ERR_TOO_LARGE;
    const bool old = bytes.size > 0 && bytes.data[0] == RUN_SPEC_OLD_VERSION;
    enum core_err err = old ? run_spec_old_decode(bytes, spec, run) : description_read(bytes, &d, run);
    if (!err && !old) {
        if (d.kind != RUN_SPEC_KIND || d.level == 0) return CORE_ERR_MALFORMED;
        spec->level = d.level;
        spec->creator = d.creator;
        spec->created_ms = d.created_ms;
        err = read_fields(&d, spec);
    }
    if (err) return err;
    uint32_t silent = 0;
    for (uint32_t i = 0; i < spec->member_count; i++) {
        if (spec->members[i].absent || !spec->members[i].fresh) return CORE_ERR_MALFORMED;
        silent += spec->members[i].silent;
    }
    return !silent || (spec->yields && silent < spec->member_count) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}
