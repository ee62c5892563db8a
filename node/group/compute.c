#include "node/group/compute.h"

#include <stdlib.h>
#include <string.h>

#include "runs/group/mask.h"
#include "mesh/identity/identity.h"

enum { TILE = 1 << 13 };  // elements of several programs that are added while they are in the cache

bool group_form(const struct group_call *call, uint32_t counted, struct all_reduce *x)
{
    *x = (struct all_reduce){.type = call->type,
                             .op = call->op,
                             .flags = call->flags & ~(uint32_t)GROUP_CHECKED,
                             .programs = counted,
                             .count = call->count};
    return exchange_valid(x) && x->count && x->count <= GROUP_BYTES_MAX / exchange_element_bytes(x->type);
}

// ---- pieces ----

void group_pieces_release(struct group_pieces *p)
{
    for (uint32_t i = 0; i < TREE_SHARD_MAX; i++) blob_release(p->piece[i]);
    *p = (struct group_pieces){0};
}

bool group_pieces_new(struct group_pieces *p, uint64_t bytes, struct buffer_pool *slabs)
{
    *p = (struct group_pieces){.bytes = bytes};
    if (bytes > GROUP_BYTES_MAX) return false;
    for (uint32_t i = 0; i < group_pieces_count(bytes); i++) {
        struct blob *b = blob_new(group_piece_bytes(bytes, i), slabs);
        if (!b) {
            group_pieces_release(p);
            return false;
        }
        p->piece[i] = b;
    }
    return true;
}

uint8_t *group_pieces_at(const struct group_pieces *p, uint64_t at, uint64_t most, uint64_t *there)
{
    const struct blob *b = p->piece[at / GROUP_PIECE];
    const uint64_t rest = b->size - at % GROUP_PIECE;
    *there = rest < most ? rest : most;
    return b->data + at % GROUP_PIECE;
}

static void put(const struct group_pieces *p, uint64_t *at, const void *data, uint64_t size)
{
    for (uint64_t done = 0, there; done < size; done += there) {
        uint8_t *to = group_pieces_at(p, *at + done, size - done, &there);
        memcpy(to, (const uint8_t *)data + done, there);
    }
    *at += size;
}

static struct core_hash hash_of(const struct group_pieces *p)
{
    struct hash_state s;
    hash_begin(&s);
    for (uint32_t i = 0; i < TREE_SHARD_MAX && p->piece[i]; i++) hash_add(&s, p->piece[i]->data, p->piece[i]->size);
    return hash_end(&s);
}

// ---- outputs ----

static struct blob_key key_of(const struct group_compute *c, enum blob_kind kind, uint32_t slot, uint32_t shard)
{
    return (struct blob_key){.run = c->work.run, .round = c->work.round, .kind = kind, .slot = slot, .shard = shard};
}

static struct blob *new_output(struct group_compute *c, struct blob_key key, uint64_t size)
{
    struct blob *b = blob_new(size, c->slabs);
    if (b) c->outputs[c->output_count++] = (struct group_output){key, b};
    return b;
}

static void put_pieces(struct group_compute *c, const struct group_pieces *p, enum blob_kind kind, uint32_t slot)
{
    for (uint32_t i = 0; i < TREE_SHARD_MAX && p->piece[i]; i++)
        c->outputs[c->output_count++] = (struct group_output){key_of(c, kind, slot, i), p->piece[i]};
}

static void put_result(struct group_compute *c, const struct group_pieces *p)
{
    c->told.bytes = p->bytes;
    if (c->work.hashed) c->told.hash = hash_of(p);
    put_pieces(c, p, BLOB_RESULT, 0);
}

// ---- private sums ----

static enum core_err pair_secret(const struct group_compute *c, const struct group_partner *p,
                                 uint8_t secret[GROUP_SECRET_SIZE])
{
    uint8_t both[2][GROUP_SECRET_SIZE];
    enum core_err err = identity_shared(c->key, &p->id, both[0]);
    if (!err) err = identity_shared(&c->mask_key, &p->mask_key, both[1]);
    if (!err) {
        struct core_hash hash = hash_bytes(both, sizeof both);
        memcpy(secret, hash.bytes, GROUP_SECRET_SIZE);
        identity_forget(&hash, sizeof hash);
    }
    identity_forget(both, sizeof both);
    return err;
}

// Puts one vector that looks random in place of this peer's vectors, and zeros for the others of its programs: together
// with all members' they give the right sum.
static enum core_err mask_vectors(struct group_compute *c)
{
    const uint64_t count = c->work.call.count;
    uint64_t *sum = c->masked = calloc(c->vector_count > 1 ? 2 * count : count, sizeof *c->masked);
    if (!sum) return CORE_ERR_NO_MEMORY;
    for (uint32_t k = 0; k < c->vector_count; k++)
        for (uint64_t i = 0; i < count; i++) {
            uint64_t number;
            memcpy(&number, c->vectors[k].in + 8 * i, sizeof number);
            sum[i] += number;
        }
    c->given = hash_bytes(sum, count * sizeof *sum);
    for (uint32_t i = 0; i < c->partner_count; i++) {
        uint8_t secret[GROUP_SECRET_SIZE];
        const enum core_err err = pair_secret(c, &c->partners[i], secret);
        if (err) return err;
        group_mask(sum, count, secret, &c->work.run, c->work.round, id_compare(&c->key->id, &c->partners[i].id) > 0);
        identity_forget(secret, sizeof secret);
    }
    for (uint32_t k = 0; k < c->vector_count; k++) c->vectors[k].in = (const uint8_t *)(k ? sum + count : sum);
    return CORE_ERR_OK;
}

// ---- MEASURE: what this peer begins with ----

static enum core_err begin_vectors(struct group_compute *c, const struct all_reduce *x)
{
    const uint64_t bytes = x->count * exchange_element_bytes(x->type), magnitudes = exchange_magnitudes_bytes(x);
    const uint64_t size = c->work.call.whole ? bytes * c->vector_count : magnitudes;
    struct blob *b = new_output(c, key_of(c, BLOB_BEGIN, c->work.slot, 0), size ? size : 1);
    uint8_t *one = malloc(magnitudes);
    if (!b || !one) {
        free(one);
        return CORE_ERR_NO_MEMORY;
    }
    memset(b->data, 0, b->size);
    for (uint32_t k = 0; k < c->vector_count; k++) {
        if (c->work.call.whole) {
            memcpy(b->data + k * bytes, c->vectors[k].in, bytes);
            continue;
        }
        if (c->work.all_exact && exchange_sums_exactly(x) && x->flags & EXCHANGE_NAN) break;  // nobody needs magnitudes
        exchange_measure(x, c->vectors[k].in, x->count, one);
        exchange_join(x, b->data, one);
    }
    free(one);
    c->told.bytes = b->size;
    return CORE_ERR_OK;
}

static void put_parts(const struct group_compute *c, const struct group_pieces *p)
{
    uint64_t at = 0;
    for (uint32_t k = 0; k < c->vector_count; k++) {
        const struct group_vector *v = &c->vectors[k];
        uint8_t rank[4];
        struct writer w = writer_over(rank, sizeof rank);
        write_u32(&w, v->rank);
        put(p, &at, rank, sizeof rank);
        put(p, &at, v->part->data + sizeof rank, v->part->size - sizeof rank);
    }
}

static enum core_err measure(struct group_compute *c)
{
    struct all_reduce x;
    struct group_pieces p;
    c->told.what = GROUP_TOLD_MEASURED;
    // Where the programs ask for different things, their vectors have no common form, and all get MISMATCH.
    if (c->work.call.what == GROUP_REDUCE && !c->work.call.differs)
        return group_form(&c->work.call, 1, &x) ? begin_vectors(c, &x) : CORE_ERR_MALFORMED;
    const uint64_t size = c->work.call.whole && !c->work.call.differs ? c->work.call.bytes : 0;
    if (!group_pieces_new(&p, size ? size : 1, c->slabs)) return CORE_ERR_NO_MEMORY;
    if (size)
        put_parts(c, &p);
    else
        p.piece[0]->data[0] = 0;
    put_pieces(c, &p, BLOB_BEGIN, c->work.slot);
    c->told.bytes = p.bytes;
    return CORE_ERR_OK;
}

// ---- JOIN: what all begin with ----

static enum group_error error_of(enum core_err err)
{
    return !err                         ? GROUP_OK
           : err == CORE_ERR_NON_FINITE ? GROUP_NOT_FINITE
           : err == CORE_ERR_TOO_LARGE  ? GROUP_OVERFLOW
                                        : GROUP_MISMATCH;  // a member sent what no vector has
}

static enum core_err join_vectors(struct group_compute *c, const struct all_reduce *x)
{
    const uint8_t *vectors[EXCHANGE_PROGRAMS_MAX];
    const uint64_t bytes = x->count * exchange_element_bytes(x->type);
    struct group_pieces result;
    uint32_t counted = 0;
    if (bytes > EXCHANGE_SMALL) return CORE_ERR_MALFORMED;
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++) {
        if (!(c->work.set >> slot & 1)) continue;
        if (c->inputs[slot]->size != bytes * c->work.programs[slot]) return CORE_ERR_MALFORMED;
        for (uint32_t k = 0; k < c->work.programs[slot]; k++) vectors[counted++] = c->inputs[slot]->data + k * bytes;
    }
    if (!group_pieces_new(&result, bytes, c->slabs)) return CORE_ERR_NO_MEMORY;
    c->told.error = error_of(exchange_small(x, vectors, counted, result.piece[0]->data));
    put_result(c, &result);
    return CORE_ERR_OK;
}

static enum core_err join_magnitudes(struct group_compute *c, const struct all_reduce *x)
{
    const size_t size = exchange_magnitudes_bytes(x);
    struct blob *grid = new_output(c, key_of(c, BLOB_GRID, 0, 0), size);
    uint32_t most = 1;
    if (!grid) return CORE_ERR_NO_MEMORY;
    memset(grid->data, 0, size);
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++) {
        if (!(c->work.set >> slot & 1)) continue;
        if (c->inputs[slot]->size != size) return CORE_ERR_MALFORMED;
        exchange_join(x, grid->data, c->inputs[slot]->data);
        if (c->work.programs[slot] > most) most = c->work.programs[slot];
    }
    c->told.error = error_of(exchange_check(x, grid->data));
    c->told.bytes = size;
    if (c->told.error) return CORE_ERR_OK;
    c->told.bits_one = exchange_bits(x, grid->data, most);
    c->told.bits_all = exchange_bits(x, grid->data, x->programs);
    return CORE_ERR_OK;
}

// All members' bytes, by slot. `pieces` of each: 1 for beginnings.
static enum core_err gather(struct group_compute *c, uint32_t pieces)
{
    struct group_pieces result;
    uint64_t at = 0;
    if (!group_pieces_new(&result, c->work.call.bytes, c->slabs)) return CORE_ERR_NO_MEMORY;
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++) {
        uint64_t left = c->work.set >> slot & 1 ? c->work.bytes[slot] : 0;
        for (uint32_t i = 0; left; i++) {
            const struct blob *b = i < pieces ? c->inputs[slot * pieces + i] : NULL;
            if (!b || b->size > left || at + b->size > result.bytes) {
                group_pieces_release(&result);
                return CORE_ERR_MALFORMED;
            }
            put(&result, &at, b->data, b->size);
            left -= b->size;
        }
    }
    put_result(c, &result);
    return CORE_ERR_OK;
}

static enum core_err join(struct group_compute *c)
{
    struct all_reduce x;
    enum core_err err;
    c->told.what = GROUP_TOLD_JOINED;
    if (c->work.call.what == GROUP_REDUCE) {
        const bool sound = group_form(&c->work.call, c->work.counted, &x);
        err = !sound ? CORE_ERR_MALFORMED : c->work.call.whole ? join_vectors(c, &x) : join_magnitudes(c, &x);
    } else if (c->work.call.whole) {
        err = gather(c, 1);
    } else {
        struct blob *b = new_output(c, key_of(c, BLOB_GRID, 0, 0), 1);
        if (b) b->data[0] = 1;
        c->told.bytes = 1;
        return b ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    }
    if (err != CORE_ERR_MALFORMED) return err;
    c->told.error = GROUP_MISMATCH;  // deciders see the same bytes, so all say so
    return CORE_ERR_OK;
}

// ---- exact sums of floats ----

// Makes the output `key`: the partial sum of `elements` of the inputs. LIMIT: it doesn't fit a message.
static enum core_err add_partial(struct group_compute *c, const struct all_reduce *x, struct blob_key key,
                                 const struct slice *inputs, uint32_t count, uint64_t elements)
{
    const uint64_t heads = 2 * elements * exchange_element_bytes(x->type);
    if (heads > GROUP_PIECE) return CORE_ERR_LIMIT;
    struct exchange_terms terms = {.limit = GROUP_PIECE - heads};
    struct blob *sum = blob_new(heads, c->slabs);
    enum core_err err = sum ? exchange_exact_add(x, inputs, count, elements, sum->data, &terms) : CORE_ERR_NO_MEMORY;
    struct blob *whole = err ? NULL : terms.size ? blob_new(heads + terms.size, c->slabs) : blob_hold(sum);
    if (whole && terms.size) {
        memcpy(whole->data, sum->data, heads);
        memcpy(whole->data + heads, terms.data, terms.size);
    }
    blob_release(sum);
    free(terms.data);
    if (!whole) return err ? err : CORE_ERR_NO_MEMORY;
    c->outputs[c->output_count++] = (struct group_output){key, whole};
    c->told.sizes[key.shard] = (uint32_t)whole->size;
    return CORE_ERR_OK;
}

// The contribution of several programs.
static enum core_err encode_exactly(struct group_compute *c, const struct all_reduce *x)
{
    const uint32_t bytes = exchange_element_bytes(x->type);
    struct slice inputs[GROUP_PROGRAMS_MAX];
    enum core_err err = CORE_ERR_OK;
    for (uint32_t shard = 0; shard < c->work.shards && !err; shard++) {
        uint64_t first;
        const uint64_t count = tree_shard_range(x->count, c->work.shards, shard, &first);
        for (uint32_t k = 0; k < c->vector_count && count; k++)
            inputs[k] = (struct slice){c->vectors[k].in + first * bytes, count * bytes};
        if (count)
            err = add_partial(c, x, key_of(c, BLOB_CONTRIBUTION, c->work.slot, shard), inputs, c->vector_count, count);
    }
    return err;
}

static enum core_err add_exactly(struct group_compute *c, const struct all_reduce *x)
{
    const struct work_reduce *w = &c->add.sum;
    struct slice inputs[WORK_INPUTS_MAX];
    enum core_err err;
    for (uint32_t i = 0; i < w->count; i++) inputs[i] = (struct slice){c->inputs[i]->data, c->inputs[i]->size};
    if (c->add.counted) {
        struct blob *sum = new_output(c, w->key, w->elements * exchange_element_bytes(x->type));
        err = sum ? exchange_exact_round(x, inputs, w->count, w->elements, c->add.counted, sum->data)
                  : CORE_ERR_NO_MEMORY;
    } else {
        err = add_partial(c, x, w->key, inputs, w->count, w->elements);
    }
    if (err != CORE_ERR_MALFORMED) return err;
    c->told.error = GROUP_OVERFLOW;  // an input is false
    return CORE_ERR_OK;
}

// ---- ENCODE: this peer's contribution ----

// Elements of all programs, added up at `bits_one`.
static enum core_err encode_some(const struct group_compute *c, const struct all_reduce *x, uint64_t first,
                                 uint64_t count, uint8_t *out, uint8_t *scratch)
{
    const uint32_t bits = exchange_bits(x, c->grid->data, 1), bytes = exchange_element_bytes(x->type);
    struct exchange_input inputs[GROUP_PROGRAMS_MAX];
    if (c->vector_count == 1 && bits == c->work.bits_one) {
        exchange_encode(x, c->grid->data, first, count, c->vectors[0].in + first * bytes, out);
        return CORE_ERR_OK;
    }
    for (uint32_t k = 0; k < c->vector_count; k++) {
        inputs[k] = (struct exchange_input){scratch + (size_t)k * TILE * (bits / 8), bits};
        exchange_encode(x, c->grid->data, first, count, c->vectors[k].in + first * bytes,
                        scratch + (size_t)k * TILE * (bits / 8));
    }
    return exchange_add(x, out, c->work.bits_one, inputs, c->vector_count, count);
}

static enum core_err encode_vectors(struct group_compute *c, const struct all_reduce *x)
{
    const bool direct = c->vector_count == 1 && exchange_bits(x, c->grid->data, 1) == c->work.bits_one;
    uint8_t *scratch = direct ? NULL : malloc((size_t)c->vector_count * TILE * 8);
    enum core_err err = direct || scratch ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (uint32_t shard = 0; shard < c->work.shards && !err; shard++) {
        uint64_t first;
        const uint64_t count = tree_shard_range(x->count, c->work.shards, shard, &first);
        const uint32_t bytes = c->work.bits_one / 8;
        struct blob *b = count ? new_output(c, key_of(c, BLOB_CONTRIBUTION, c->work.slot, shard), count * bytes) : NULL;
        if (count && !b) err = CORE_ERR_NO_MEMORY;
        const uint64_t step = direct ? count : TILE;
        for (uint64_t at = 0; at < count && !err; at += step)
            err = encode_some(c, x, first + at, count - at < step ? count - at : step, b->data + at * bytes, scratch);
    }
    free(scratch);
    return err;
}

static enum core_err encode(struct group_compute *c)
{
    struct all_reduce x;
    struct group_pieces p;
    c->told.what = GROUP_TOLD_ENCODED;
    if (c->work.call.what == GROUP_GATHER) {
        if (!group_pieces_new(&p, c->work.call.bytes, c->slabs)) return CORE_ERR_NO_MEMORY;
        put_parts(c, &p);
        put_pieces(c, &p, BLOB_PART, c->work.slot);
        return CORE_ERR_OK;
    }
    if (!group_form(&c->work.call, c->work.counted, &x) || c->grid->size != exchange_magnitudes_bytes(&x) ||
        exchange_check(&x, c->grid->data))
        return CORE_ERR_MALFORMED;
    if (x.flags & EXCHANGE_EXACT && c->work.bits_one != exchange_bits(&x, c->grid->data, 1)) return CORE_ERR_MALFORMED;
    return exchange_sums_exactly(&x) && c->vector_count > 1 ? encode_exactly(c, &x) : encode_vectors(c, &x);
}

// ---- ADD ----

static enum core_err add(struct group_compute *c)
{
    const struct work_reduce *w = &c->add.sum;
    struct exchange_input inputs[WORK_INPUTS_MAX];
    struct all_reduce x;
    c->told.what = GROUP_TOLD_ADDED;
    c->told.key = w->key;
    c->told.round = w->key.round;
    if (!group_form(&c->add.call, 1, &x) || c->add.counted > EXCHANGE_PROGRAMS_MAX) return CORE_ERR_MALFORMED;
    if (exchange_sums_exactly(&x)) return add_exactly(c, &x);
    for (uint32_t i = 0; i < w->count; i++) {
        inputs[i] = (struct exchange_input){c->inputs[i]->data, w->inputs[i].bits};
        if (c->inputs[i]->size != w->elements * (w->inputs[i].bits / 8)) return CORE_ERR_MALFORMED;
    }
    struct blob *sum = new_output(c, w->key, w->elements * (w->bits / 8));
    if (!sum) return CORE_ERR_NO_MEMORY;
    const enum core_err err = exchange_add(&x, sum->data, w->bits, inputs, w->count, w->elements);
    if (err) c->told.error = GROUP_OVERFLOW;
    return CORE_ERR_OK;
}

// ---- DECODE: the result ----

static enum core_err decode_shard(const struct group_compute *c, const struct all_reduce *x, uint32_t shard,
                                  const struct group_pieces *result)
{
    uint64_t first, there;
    const uint64_t count = tree_shard_range(x->count, c->work.shards, shard, &first);
    const uint32_t bytes = exchange_element_bytes(x->type), width = c->work.bits_all / 8;
    if (!count) return CORE_ERR_OK;
    if (!c->inputs[shard] || c->inputs[shard]->size != count * width) return CORE_ERR_MALFORMED;
    for (uint64_t at = 0; at < count; at += there / bytes) {
        uint8_t *out = group_pieces_at(result, (first + at) * bytes, (count - at) * bytes, &there);
        const enum core_err err = exchange_decode(x, c->grid->data, c->work.counted, first + at, there / bytes,
                                                  c->inputs[shard]->data + at * width, c->work.bits_all, out);
        if (err) return err;
    }
    return CORE_ERR_OK;
}

static enum core_err decode_direct(const struct group_compute *c, const struct all_reduce *x)
{
    const uint32_t width = c->work.bits_all / 8, bytes = exchange_element_bytes(x->type);
    for (uint32_t shard = 0; shard < c->work.shards; shard++) {
        uint64_t first;
        const uint64_t count = tree_shard_range(x->count, c->work.shards, shard, &first);
        if (count && (!c->inputs[shard] || c->inputs[shard]->size != count * width)) return CORE_ERR_MALFORMED;
        if (c->deferred && count && exchange_exact_check(x, c->grid->data, first, count, c->inputs[shard]->data))
            return CORE_ERR_TOO_LARGE;
        for (uint32_t k = 0; k < c->vector_count && count; k++) {
            const enum core_err err =
                exchange_decode(x, c->grid->data, c->work.counted, first, count, c->inputs[shard]->data,
                                c->work.bits_all, c->vectors[k].out + first * bytes);
            if (err) return err;
        }
    }
    return CORE_ERR_OK;
}

static enum core_err decode_pieces(struct group_compute *c, const struct all_reduce *x)
{
    struct group_pieces result;
    if (!group_pieces_new(&result, c->told.bytes, c->slabs)) return CORE_ERR_NO_MEMORY;
    enum core_err err = CORE_ERR_OK;
    for (uint32_t shard = 0; shard < c->work.shards && !err; shard++) err = decode_shard(c, x, shard, &result);
    if (err)
        group_pieces_release(&result);
    else
        put_result(c, &result);
    return err;
}

static enum core_err decode(struct group_compute *c)
{
    struct all_reduce x;
    c->told.what = GROUP_TOLD_DECODED;
    if (c->work.call.what == GROUP_GATHER) return gather(c, TREE_SHARD_MAX);
    if (!group_form(&c->work.call, c->work.counted, &x) || c->grid->size != exchange_magnitudes_bytes(&x) ||
        exchange_check(&x, c->grid->data) || c->work.bits_all != exchange_bits(&x, c->grid->data, c->work.counted))
        return CORE_ERR_MALFORMED;
    c->told.bytes = x.count * exchange_element_bytes(x.type);
    const enum core_err err = c->direct ? decode_direct(c, &x) : decode_pieces(c, &x);
    if (err != CORE_ERR_TOO_LARGE) return err;
    c->told.error = GROUP_OVERFLOW;
    return CORE_ERR_OK;
}

// ---- GIVE: into the programs' memory ----

static void give(struct group_compute *c)
{
    for (uint32_t k = 0; k < c->vector_count; k++)
        for (uint64_t at = 0, there; at < c->result.bytes; at += there) {
            const uint8_t *from = group_pieces_at(&c->result, at, c->result.bytes - at, &there);
            memcpy(c->vectors[k].out + at, from, there);
        }
}

enum core_err group_compute(struct group_compute *c)
{
    c->told.round = c->work.round;
    const bool gives = c->what == GROUP_WORK_MEASURE || c->what == GROUP_WORK_ENCODE;
    if (gives && c->work.call.flags & GROUP_PRIVATE && !c->work.call.differs) {
        const enum core_err err = mask_vectors(c);
        if (err) return err;
    }
    switch (c->what) {
    case GROUP_WORK_MEASURE: return measure(c);
    case GROUP_WORK_JOIN: return join(c);
    case GROUP_WORK_ENCODE: return encode(c);
    case GROUP_WORK_ADD: return add(c);
    case GROUP_WORK_DECODE: return decode(c);
    case GROUP_WORK_CHECK:
        c->told.what = GROUP_TOLD_CHECKED;
        c->told.hash = hash_of(&c->result);
        return CORE_ERR_OK;
    default: give(c); return CORE_ERR_OK;
    }
}

void group_compute_release(struct group_compute *c)
{
    for (uint32_t i = 0; i < c->vector_count; i++) blob_release(c->vectors[i].part);
    for (uint32_t i = 0; i < c->input_count; i++) blob_release(c->inputs[i]);
    for (uint32_t i = 0; i < c->output_count; i++) blob_release(c->outputs[i].blob);
    blob_release(c->grid);
    if (c->masked) identity_forget(c->masked, c->work.call.count * sizeof *c->masked);
    free(c->masked);
    identity_forget(&c->mask_key, sizeof c->mask_key);
    group_pieces_release(&c->result);
    free(c->inputs);
}
