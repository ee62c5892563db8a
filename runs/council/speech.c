#include "runs/council/speech.h"

#include <string.h>

#include "core/check.h"
#include "core/text.h"
#include "core/mirrors.h"

enum { VERSION = 1 };
enum field { FIELD_MESH = 1, FIELD_MODEL = 2, FIELD_TURN = 3, FIELD_FOUNDERS = 4, FIELD_PUBLIC = 5 };

// ---- description ----

// A description needs a maker's signature, but the council has no maker. Its key is derived from the mesh's id, so
// everybody can create the same bytes, and any other bytes aren't a council.
static struct core_key key_of(const struct core_hash *mesh)
{
    uint8_t bytes[13 + CORE_HASH_SIZE];
    memcpy(bytes, "mycel council", 13);
    memcpy(bytes + 13, mesh->bytes, CORE_HASH_SIZE);
    const struct core_hash seed = hash_bytes(bytes, sizeof bytes);
    return sign_key_from_seed(seed.bytes);
}

void council_describe(struct writer *w, const struct council_spec *spec, struct core_hash *run)
{
    const struct core_key key = key_of(&spec->mesh);
    description_begin(w, &(struct description){.level = COUNCIL_LEVEL, .kind = COUNCIL_KIND_NUMBER, .creator = key.id});
    description_put(w, FIELD_MESH, (struct slice){spec->mesh.bytes, CORE_HASH_SIZE});
    description_put_number(w, FIELD_MODEL, spec->model);
    description_put_number(w, FIELD_TURN, spec->turn);
    description_put(w, FIELD_FOUNDERS,
                    (struct slice){spec->founders[0].bytes, spec->founder_count * sizeof spec->founders[0]});
    if (spec->is_public) description_put_number(w, FIELD_PUBLIC, 1);
    description_end(w, &key, run);
}

static enum core_err read_fields(struct description *d, struct council_spec *spec)
{
    uint16_t tag;
    struct slice value;
    while (description_field(d, &tag, &value)) {
        if (tag == FIELD_MESH && value.size == CORE_HASH_SIZE) {
            memcpy(spec->mesh.bytes, value.data, value.size);
        } else if (tag == FIELD_MODEL) {
            spec->model = (enum ledger_fault_model)description_number(d, value);
        } else if (tag == FIELD_TURN) {
            spec->turn = (uint32_t)description_number(d, value);
        } else if (tag == FIELD_FOUNDERS && value.size <= sizeof spec->founders) {
            spec->founder_count = (uint32_t)(value.size / sizeof spec->founders[0]);
            memcpy(spec->founders, value.data, value.size);
        } else if (tag == FIELD_PUBLIC) {
            spec->is_public = description_number(d, value);
        } else {
            return CORE_ERR_UNKNOWN_VERSION;
        }
    }
    return d->fields.failed ? CORE_ERR_MALFORMED : CORE_ERR_OK;
}

enum core_err council_described(struct slice bytes, struct council_spec *spec, struct core_hash *run)
{
    struct description d;
    *spec = (struct council_spec){0};
    enum core_err err = description_read(bytes, &d, run);
    if (!err) err = read_fields(&d, spec);
    if (err) return err;
    if (spec->model > LEDGER_BYZANTINE || !spec->turn || !spec->founder_count) return CORE_ERR_MALFORMED;
    if (spec->is_public && (spec->model != LEDGER_BYZANTINE || spec->turn != 1)) return CORE_ERR_MALFORMED;
    uint8_t same[DESCRIPTION_LIMIT];
    struct writer w = writer_over(same, sizeof same);
    struct core_hash id;
    council_describe(&w, spec, &id);
    return hash_equal(&id, run) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

// ---- statements ----

void council_vouch_write(struct writer *w, const struct council_vouch *vouch)
{
    write_id(w, &vouch->guest);
    write_slice(w, vouch->owner);
}

bool council_vouch_next(struct reader *list, struct council_vouch *vouch)
{
    if (list->failed || reader_finished(list)) return false;
    vouch->guest = read_id(list);
    vouch->owner = read_slice(list, COUNCIL_OWNER_MAX);
    if (!text_is_plain((const char *)vouch->owner.data, vouch->owner.size)) list->failed = true;
    return !list->failed;
}

void council_proposal_write(struct writer *w, const struct council_proposal *p)
{
    write_u8(w, (uint8_t)p->act);
    write_u64(w, p->lasts_ms);
    write_u64(w, p->made_ms);
    switch (p->act) {
    case COUNCIL_START: write_slice(w, p->description); break;
    case COUNCIL_CHANGE:
        write_hash(w, &p->object);
        write_slice(w, p->description);
        break;
    case COUNCIL_END: write_hash(w, &p->object); break;
    case COUNCIL_ADOPT:
        write_hash(w, &p->object);
        write_u64(w, p->size);
        write_u8(w, p->what);
        write_slice(w, p->name);
        break;
    case COUNCIL_DROP: write_slice(w, p->name); break;
    case COUNCIL_TRUST: write_u8(w, p->on); break;
    case COUNCIL_SHUT:
    case COUNCIL_ROLE: write_id(w, &p->member); break;
    case COUNCIL_TAKE:
        write_id(w, &p->member);
        write_slice(w, p->stay);
        break;
    case COUNCIL_ADMIT:
        write_u8(w, p->on);
        write_slice(w, p->name);
        break;
    case COUNCIL_HONEST:
    case COUNCIL_BACK:
    case COUNCIL_ROUNDS:
    case COUNCIL_DEADLINE:
        write_hash(w, &p->object);
        write_u64(w, p->value);
        break;
    case COUNCIL_REPLACE:
        write_id(w, &p->member);
        write_id(w, &p->joins);
        write_slice(w, p->card);
        break;
    case COUNCIL_VOUCH:
    case COUNCIL_MIRRORS: write_slice(w, p->list); break;
    }
}

static bool read_act(struct reader *r, struct council_proposal *p)
{
    switch (p->act) {
    case COUNCIL_START: p->description = read_slice(r, DESCRIPTION_LIMIT); return true;
    case COUNCIL_CHANGE:
        p->object = read_hash(r);
        p->description = read_slice(r, DESCRIPTION_LIMIT);
        return true;
    case COUNCIL_END: p->object = read_hash(r); return true;
    case COUNCIL_ADOPT:
        p->object = read_hash(r);
        p->size = read_u64(r);
        p->what = read_u8(r);
        p->name = read_slice(r, COUNCIL_NAME_MAX);
        return true;
    case COUNCIL_DROP: p->name = read_slice(r, COUNCIL_NAME_MAX); return true;
    case COUNCIL_TRUST: p->on = read_bool(r); return true;
    case COUNCIL_SHUT:
    case COUNCIL_ROLE: p->member = read_id(r); return true;
    case COUNCIL_TAKE:
        p->member = read_id(r);
        p->stay = read_slice(r, COUNCIL_STAY_MAX * CORE_ID_SIZE);
        return true;
    case COUNCIL_ADMIT:
        p->on = read_bool(r);
        p->name = read_slice(r, COUNCIL_NAME_MAX);
        return true;
    case COUNCIL_HONEST:
    case COUNCIL_BACK:
    case COUNCIL_ROUNDS:
    case COUNCIL_DEADLINE:
        p->object = read_hash(r);
        p->value = read_u64(r);
        return true;
    case COUNCIL_REPLACE:
        p->member = read_id(r);
        p->joins = read_id(r);
        p->card = read_slice(r, COUNCIL_CARD_MAX);
        return true;
    case COUNCIL_VOUCH:
    case COUNCIL_MIRRORS: p->list = read_slice(r, STATEMENT_LIMIT); return true;
    }
    return false;
}

static bool is_sound_for_stewards(const struct council_proposal *p)
{
    struct reader list = reader_over(p->list.data, p->list.size);
    struct council_vouch vouch;
    struct mirrors mirrors;
    uint32_t count = 0;
    switch (p->act) {
    case COUNCIL_HONEST: return p->value <= COUNCIL_HONEST_MAX;
    case COUNCIL_BACK: return p->value != UINT64_MAX;
    case COUNCIL_ROUNDS: return p->value && p->value <= COUNCIL_ROUNDS_MAX;
    case COUNCIL_DEADLINE: return p->value >= COUNCIL_DEADLINE_LEAST_MS && p->value <= COUNCIL_DEADLINE_MOST_MS;
    case COUNCIL_MIRRORS: return mirrors_read(p->list, &mirrors);
    case COUNCIL_VOUCH:
        while (council_vouch_next(&list, &vouch)) count++;
        return reader_finished(&list) && count && count <= COUNCIL_VOUCHED_MAX;
    default: return true;
    }
}

enum core_err council_proposal_read(struct slice body, struct council_proposal *p)
{
    struct reader r = reader_over(body.data, body.size);
    struct description d;
    struct core_hash run;
    *p = (struct council_proposal){.act = (enum council_act)read_u8(&r)};
    p->lasts_ms = read_u64(&r);
    p->made_ms = read_u64(&r);
    if (!read_act(&r, p)) return r.failed ? CORE_ERR_MALFORMED : CORE_ERR_UNKNOWN_VERSION;
    if (!reader_finished(&r) || p->lasts_ms < COUNCIL_LASTS_MIN_MS || p->lasts_ms > COUNCIL_LASTS_MAX_MS)
        return CORE_ERR_MALFORMED;
    if (p->stay.size % CORE_ID_SIZE) return CORE_ERR_MALFORMED;
    if (!is_sound_for_stewards(p)) return CORE_ERR_MALFORMED;
    const bool named = p->act == COUNCIL_ADOPT || p->act == COUNCIL_ADMIT || p->act == COUNCIL_DROP;
    if (named && (!p->name.size || !text_is_plain((const char *)p->name.data, p->name.size))) return CORE_ERR_MALFORMED;
    const bool described = p->act == COUNCIL_START || p->act == COUNCIL_CHANGE;
    return described ? description_read(p->description, &d, &run) : CORE_ERR_OK;
}

void council_vote_write(struct writer *w, const struct council_vote *v)
{
    write_u8(w, v->yes);
    write_u64(w, v->said_ms);
}

enum core_err council_vote_read(struct slice body, struct council_vote *v)
{
    struct reader r = reader_over(body.data, body.size);
    v->yes = read_bool(&r);
    v->said_ms = read_u64(&r);
    return reader_finished(&r) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

// ---- decided values ----

void council_value_write(struct writer *w, const struct council_value *v)
{
    write_u8(w, VERSION);
    write_u8(w, (uint8_t)v->kind);
    write_u64(w, v->height);
    switch (v->kind) {
    case COUNCIL_SEATS:
        write_u8(w, (uint8_t)v->count);
        for (uint32_t i = 0; i < v->count; i++) write_id(w, &v->seats[i]);
        break;
    case COUNCIL_OPENS:
        write_u64(w, v->closes_ms);
        write_slice(w, v->statement);
        break;
    case COUNCIL_CLOSES:
        write_u64(w, v->opened);
        write_u8(w, v->late);
        write_u8(w, (uint8_t)v->count);
        for (uint32_t i = 0; i < v->count; i++) write_slice(w, v->votes[i]);
        break;
    }
}

static bool read_seats(struct reader *r, struct council_value *v)
{
    v->count = read_u8(r);
    if (v->count < 1 || v->count > LEDGER_MEMBERS_MAX) return false;
    for (uint32_t i = 0; i < v->count; i++) {
        v->seats[i] = read_id(r);
        if (i && memcmp(v->seats[i - 1].bytes, v->seats[i].bytes, CORE_ID_SIZE) >= 0) return false;
    }
    return true;
}

bool council_value_read(struct slice bytes, struct council_value *v)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    const uint8_t version = read_u8(&r);
    v->kind = (enum council_value_kind)read_u8(&r);
    v->height = read_u64(&r);
    v->count = 0;
    if (bytes.size > COUNCIL_VALUE_LIMIT || version != VERSION) return false;
    switch (v->kind) {
    case COUNCIL_SEATS:
        if (!read_seats(&r, v)) return false;
        break;
    case COUNCIL_OPENS:
        v->closes_ms = read_u64(&r);
        v->statement = read_slice(&r, STATEMENT_LIMIT);
        break;
    case COUNCIL_CLOSES:
        v->opened = read_u64(&r);
        v->late = read_bool(&r);
        v->count = read_u8(&r);
        if (v->count > LEDGER_MEMBERS_MAX) return false;
        for (uint32_t i = 0; i < v->count; i++) v->votes[i] = read_slice(&r, STATEMENT_LIMIT);
        break;
    default: return false;
    }
    return reader_finished(&r);
}
