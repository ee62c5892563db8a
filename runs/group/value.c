#include "runs/group/value.h"

#include <string.h>

enum { VERSION = 1 };
enum { CALL_WHOLE = 1, CALL_DIFFERS = 2 };
enum { HERE_DIALABLE = 1, HERE_LEAVES = 2 };

// ---- programs ----

static void write_programs(struct writer *w, uint64_t life, const struct group_program *programs, uint32_t count)
{
    write_u64(w, life);
    write_u8(w, (uint8_t)count);
    for (uint32_t i = 0; i < count; i++) {
        write_u64(w, programs[i].number);
        write_u16(w, (uint16_t)programs[i].rank);
    }
}

static bool read_programs(struct reader *r, uint64_t *life, struct group_program *programs, uint32_t *count)
{
    *life = read_u64(r);
    *count = read_u8(r);
    if (r->failed || *count > GROUP_PROGRAMS_MAX) return false;
    for (uint32_t i = 0; i < *count; i++) {
        programs[i].number = read_u64(r);
        programs[i].rank = read_u16(r);
        for (uint32_t k = 0; k < i; k++)
            if (programs[k].number == programs[i].number) return false;
    }
    return !r->failed;
}

// ---- decided values ----

void group_epoch_write(struct writer *w, const struct group_epoch *e)
{
    struct run_member members[RUN_MEMBERS_MAX];
    for (uint32_t i = 0; i < e->count; i++) members[i] = e->members[i].of;
    write_u8(w, VERSION);
    write_u64(w, e->height);
    write_u64(w, e->last);
    write_u8(w, (uint8_t)e->state);
    write_u8(w, (uint8_t)e->error);
    write_u64(w, e->waited);
    run_members_write(w, members, e->count);
    for (uint32_t i = 0; i < e->count; i++)
        write_programs(w, e->members[i].life, e->members[i].programs, e->members[i].program_count);
}

// Each program has a rank of its own, and there are no gaps.
static bool are_ranks(const struct group_epoch *e)
{
    uint64_t ranks[GROUP_RANKS_MAX / 64] = {0};
    const uint32_t size = group_epoch_size(e);
    for (uint32_t i = 0; i < e->count; i++)
        for (uint32_t k = 0; k < e->members[i].program_count; k++) {
            const uint32_t rank = e->members[i].programs[k].rank;
            if (rank >= size || ranks[rank / 64] >> rank % 64 & 1) return false;
            ranks[rank / 64] |= UINT64_C(1) << rank % 64;
        }
    return true;
}

static bool is_sound(const struct group_epoch *e)
{
    const uint64_t programs = group_epoch_programs(e);
    uint32_t deciders = 0, data = 0;
    for (uint32_t i = 0; i < e->count; i++) {
        deciders += !e->members[i].of.silent;
        data += !e->members[i].of.silent && e->members[i].program_count > 0;
    }
    const bool runs = e->state == RUN_RUNNING;
    // A decider without programs holds no results: every quorum needs one that does.
    const bool holders = deciders - data < ledger_quorum(LEDGER_TRUSTED, deciders);
    return deciders > 0 && deciders <= GROUP_DECIDERS_MAX && are_ranks(e) && e->last < UINT64_MAX / 2 &&
           (e->state == RUN_DONE || e->state == RUN_CANCELLED || runs) && !(e->waited & ~programs) &&
           (!runs || (programs && e->waited && holders));
}

bool group_epoch_read(struct slice value, struct group_epoch *e)
{
    struct reader r = reader_over(value.data, value.size);
    struct run_member members[RUN_MEMBERS_MAX];
    *e = (struct group_epoch){0};
    const uint8_t version = read_u8(&r);
    e->height = read_u64(&r);
    e->last = read_u64(&r);
    e->state = (enum run_state)read_u8(&r);
    e->error = (enum group_error)read_u8(&r);
    e->waited = read_u64(&r);
    if (r.failed || version != VERSION || run_members_read(&r, members, &e->count)) return false;
    for (uint32_t i = 0; i < e->count; i++) {
        struct group_member *m = &e->members[i];
        m->of = members[i];
        if (!read_programs(&r, &m->life, m->programs, &m->program_count)) return false;
    }
    return reader_finished(&r) && is_sound(e);
}

uint64_t group_epoch_programs(const struct group_epoch *e)
{
    uint64_t slots = 0;
    for (uint32_t i = 0; i < e->count; i++)
        if (e->members[i].program_count) slots |= UINT64_C(1) << e->members[i].of.slot;
    return slots;
}

uint32_t group_epoch_size(const struct group_epoch *e)
{
    uint32_t size = 0;
    for (uint32_t i = 0; i < e->count; i++) size += e->members[i].program_count;
    return size;
}

const struct group_member *group_epoch_find(const struct group_epoch *e, const struct core_id *id)
{
    for (uint32_t i = 0; i < e->count; i++)
        if (id_equal(&e->members[i].of.id, id)) return &e->members[i];
    return NULL;
}

// ---- heads of messages ----

bool group_calls_alike(const struct group_call *a, const struct group_call *b)
{
    const bool same = a->what == b->what && a->type == b->type && a->op == b->op &&
                      !((a->flags ^ b->flags) & ~GROUP_EXACT) && a->count == b->count && !a->differs && !b->differs;
    return same && (a->label == b->label || !a->programs || !b->programs);
}

static void write_call(struct writer *w, const struct group_call *call)
{
    write_u8(w, call->what);
    write_u8(w, call->type);
    write_u8(w, call->op);
    write_u8(w, call->flags);
    write_u8(w, call->programs);
    write_u8(w, (uint8_t)((call->whole ? CALL_WHOLE : 0) | (call->differs ? CALL_DIFFERS : 0)));
    write_u64(w, call->count);
    write_u64(w, call->label);
    write_u64(w, call->bytes);
}

static bool read_call(struct reader *r, struct group_call *call)
{
    call->what = read_u8(r);
    call->type = read_u8(r);
    call->op = read_u8(r);
    call->flags = read_u8(r);
    call->programs = read_u8(r);
    const uint8_t flags = read_u8(r);
    call->whole = flags & CALL_WHOLE;
    call->differs = flags & CALL_DIFFERS;
    call->count = read_u64(r);
    call->label = read_u64(r);
    call->bytes = read_u64(r);
    return !r->failed && (call->what == GROUP_REDUCE || call->what == GROUP_GATHER) &&
           flags <= (CALL_WHOLE | CALL_DIFFERS) && call->programs <= GROUP_PROGRAMS_MAX &&
           call->count <= GROUP_BYTES_MAX && call->bytes <= GROUP_BYTES_MAX;
}

void group_call_write(struct writer *w, const struct group_call *call, uint64_t bytes)
{
    write_call(w, call);
    write_u64(w, bytes);
}

bool group_call_read(struct slice bytes, struct group_call *call, uint64_t *size)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    const bool sound = read_call(&r, call);
    *size = read_u64(&r);
    return sound && reader_finished(&r) && *size > 0 && *size <= GROUP_WHOLE_LIMIT;
}

void group_head_write(struct writer *w, const struct group_head *h)
{
    write_call(w, &h->call);
    write_u64(w, h->set);
    write_u64(w, h->differs);
    write_u8(w, (uint8_t)h->error);
    write_u16(w, (uint16_t)h->counted);
    write_u8(w, (uint8_t)h->bits_one);
    write_u8(w, (uint8_t)h->bits_all);
    write_u64(w, h->bytes);
    write_hash(w, &h->hash);
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++) {
        if (!(h->set >> slot & 1)) continue;
        write_u8(w, h->programs[slot]);
        write_u64(w, h->part[slot]);
    }
}

static bool are_bits(uint32_t bits)
{
    return bits == 8 || bits == 16 || bits == 24 || bits == 32 || bits == 64 || bits == 128;
}

bool group_head_read(struct slice bytes, struct group_head *h)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    *h = (struct group_head){0};
    if (!read_call(&r, &h->call)) return false;
    h->set = read_u64(&r);
    h->differs = read_u64(&r);
    h->error = (enum group_error)read_u8(&r);
    h->counted = read_u16(&r);
    h->bits_one = read_u8(&r);
    h->bits_all = read_u8(&r);
    h->bytes = read_u64(&r);
    h->hash = read_hash(&r);
    uint32_t counted = 0;
    for (uint32_t slot = 0; slot < REDUCE_SLOTS && !r.failed; slot++) {
        if (!(h->set >> slot & 1)) continue;
        counted += h->programs[slot] = read_u8(&r);
        h->part[slot] = read_u64(&r);
        if (h->programs[slot] > GROUP_PROGRAMS_MAX || h->part[slot] > GROUP_BYTES_MAX) return false;
    }
    const bool sums = h->call.what == GROUP_REDUCE && !h->call.whole && !h->error;
    return reader_finished(&r) && counted == h->counted && h->bytes <= GROUP_BYTES_MAX &&
           (!sums || (are_bits(h->bits_one) && are_bits(h->bits_all)));
}

// ---- statements ----

void group_here_write(struct writer *w, const struct group_here *h)
{
    write_programs(w, h->life, h->programs, h->program_count);
    write_hash(w, &h->at.host);
    run_place_write(w, h->at.site, h->at.at);
    write_u16(w, (uint16_t)h->at.weight);
    write_u8(w, (uint8_t)((h->at.dialable ? HERE_DIALABLE : 0) | (h->leaves ? HERE_LEAVES : 0)));
}

bool group_here_read(struct slice body, struct group_here *h)
{
    struct reader r = reader_over(body.data, body.size);
    *h = (struct group_here){0};
    if (!read_programs(&r, &h->life, h->programs, &h->program_count)) return false;
    h->at.host = read_hash(&r);
    run_place_read(&r, &h->at.site, h->at.at);
    h->at.weight = read_u16(&r);
    const uint8_t flags = read_u8(&r);
    h->at.dialable = flags & HERE_DIALABLE;
    h->leaves = flags & HERE_LEAVES;
    return reader_finished(&r) && flags <= (HERE_DIALABLE | HERE_LEAVES);
}
