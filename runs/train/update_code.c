#include "runs/train/update_code.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/signed.h"
#include "gossip/reduce/sparse.h"
#include "runs/train/trainer.h"

enum { LIMIT = INT8_MAX, UNIT_NAME_BYTES = CORE_HASH_SIZE + sizeof(uint64_t) };

uint64_t update_exact_elements(const struct run_spec *spec)
{
    return run_trainer(spec)->exact_elements(spec);
}

static uint32_t dense_bits(const struct run_spec *spec)
{
    return sum_bits_of(run_spec_wire_bits(spec), 1);
}

struct shard_span update_shard_span(const struct run_spec *spec, uint32_t shards, uint32_t shard)
{
    struct shard_span s = {0};
    s.count = tree_shard_range(spec->elements, shards, shard, &s.first);
    if (s.count) s.prefix = run_trainer(spec)->prefix_elements(spec);
    s.elements = s.prefix + s.count;
    s.exact = s.prefix + sparse_exact_within(update_exact_elements(spec), s.first, s.count);
    return s;
}

uint64_t update_shard_bytes(const struct run_spec *spec, const struct work_train *work, uint32_t shard)
{
    const struct shard_span s = update_shard_span(spec, work->shards, shard);
    return work->sparse ? sparse_bytes(s.elements, s.exact) : sum_bytes(dense_bits(spec), s.elements);
}

// ---- residuals ----

uint64_t update_residual_bytes(const struct run_spec *spec)
{
    return spec->elements + spec->tensors + UNIT_NAME_BYTES;
}

static struct core_hash residual_root(const struct run_spec *spec, const void *residual)
{
    const struct core_hash part = tensors_hash_part(residual, update_residual_bytes(spec));
    return hash_merkle_root(&part, 1);
}

bool update_residual_matches(const struct run_spec *spec, struct slice bytes, const struct core_hash *root)
{
    if (bytes.size != update_residual_bytes(spec)) return false;
    const struct core_hash found = residual_root(spec, bytes.data);
    return hash_equal(&found, root);
}

static int saturate(int value)
{
    if (value > LIMIT) return LIMIT;
    return value < -LIMIT ? -LIMIT : value;
}

// The value of one step of a tensor's elements. A residual's exponents may be any bytes.
static double scale_of(const struct run_spec *spec, const int8_t *residual, uint32_t tensor)
{
    const double stretch = run_trainer(spec)->stretch(spec, residual, tensor);
    return ldexp(stretch, residual[spec->elements + tensor]);
}

static uint64_t with_padding(uint64_t count)
{
    return (count + TENSORS_ALIGN - 1) / TENSORS_ALIGN * TENSORS_ALIGN;
}

void update_anticipate(const struct run_spec *spec, const int8_t *residual, float *state)
{
    const double with_momentum = 1.5;  // the outer step will move about so much further than it is sent
    const int8_t *values = residual + update_exact_elements(spec);
    for (uint32_t t = 0; t < spec->tensors; t++) {
        const uint64_t count = run_trainer(spec)->tensor_elements(spec, t);
        const float scale = (float)(with_momentum * scale_of(spec, residual, t));
        for (uint64_t i = 0; i < count; i++) state[i] -= scale * (float)values[i];
        state += count;
        values += with_padding(count);
    }
}

static void add_scaled(int8_t *values, const int8_t *residual, uint64_t count, double factor)
{
    int scaled[UINT8_MAX + 1];
    for (int value = INT8_MIN; value <= INT8_MAX; value++)
        scaled[(uint8_t)value] = saturate((int)(value * fmin(factor, LIMIT)));
    for (uint64_t i = 0; i < count; i++) values[i] = (int8_t)saturate(values[i] + scaled[(uint8_t)residual[i]]);
}

// Writes the update plus the old residual, in the form of a residual.
static void add_residual(const struct run_spec *spec, const struct work_train *work, const struct update_code *code,
                         int8_t *sum)
{
    struct writer w = writer_over(sum, update_residual_bytes(spec));
    write_bytes(&w, code->update, spec->elements);
    write_bytes(&w, work->exponents, spec->tensors);
    write_hash(&w, &work->run);
    write_u64(&w, work->round);
    uint64_t first = update_exact_elements(spec);
    for (uint32_t t = 0; code->before && t < spec->tensors && first < spec->elements; t++) {
        uint64_t count = run_trainer(spec)->tensor_elements(spec, t);
        if (count > spec->elements - first) count = spec->elements - first;
        add_scaled(sum + first, code->before + first, count, scale_of(spec, code->before, t) / scale_of(spec, sum, t));
        first += with_padding(count);
    }
}

// ---- shards ----

static enum core_err encode_shards(const struct run_spec *spec, const struct work_train *work, struct update_code *code,
                                   int8_t *sum)
{
    const enum sparse_gain gain = run_trainer(spec)->sparse_gain;
    for (uint32_t s = 0; s < work->shards; s++) {
        const struct shard_span span = update_shard_span(spec, work->shards, s);
        const uint64_t size = update_shard_bytes(spec, work, s);
        uint8_t *scratch = code->shards[s] ? NULL : malloc(size + 1);
        uint8_t *out = scratch ? scratch : code->shards[s];
        if (!out) return CORE_ERR_NO_MEMORY;
        check(!span.prefix || dense_bits(spec) == 8);
        if (span.prefix) run_trainer(spec)->write_prefix(spec, code->update, (int8_t *)out);
        if (sum)
            sparse_encode(out + span.prefix, sum + span.first, span.count, span.exact - span.prefix, gain);
        else
            sum_pack(out + span.prefix, dense_bits(spec), code->update + span.first, span.count);
        code->hashes[s] = hash_bytes(out, size);
        free(scratch);
    }
    return CORE_ERR_OK;
}

static enum core_err encode_sparse(const struct run_spec *spec, const struct work_train *work, struct update_code *code)
{
    int8_t *scratch = code->after ? NULL : malloc(update_residual_bytes(spec));
    int8_t *residual = scratch ? scratch : code->after;
    if (!residual) return CORE_ERR_NO_MEMORY;
    add_residual(spec, work, code, residual);
    const enum core_err err = encode_shards(spec, work, code, residual);
    code->hashes[work->shards] = code->before ? work->residual : (struct core_hash){0};
    code->hashes[work->shards + 1] = residual_root(spec, residual);
    free(scratch);
    return err;
}

enum core_err update_encode(const struct run_spec *spec, const struct work_train *work, struct update_code *code)
{
    const uint32_t hashes = commit_hash_count(work->shards, work->sparse);
    check(hashes <= TREE_SHARD_MAX && (work->sparse || !code->before));
    const enum core_err err = work->sparse ? encode_sparse(spec, work, code) : encode_shards(spec, work, code, NULL);
    code->digest = commit_digest_of(code->hashes, hashes);
    return err;
}

bool update_work_of(const struct manifest *m, const struct commit *c, struct work_train *work)
{
    if (c->shard_count < commit_hash_count(1, m->sparse)) return false;
    work->run = c->run;
    work->round = c->round;
    work->sparse = m->sparse;
    work->shards = c->shard_count - commit_hash_count(0, m->sparse);
    work->residual = m->sparse ? *commit_residual_before(c) : (struct core_hash){0};
    work->trainer = c->trainer;
    memcpy(work->exponents, m->exponents, m->tensors);
    return true;
}

enum shards_verdict update_compare(const struct commit *c, const struct core_hash *digest)
{
    const struct core_hash committed = commit_digest(c);
    if (hash_is_zero(digest)) return SHARDS_LACK_RESIDUAL;
    return hash_equal(digest, &committed) ? SHARDS_EQUAL : SHARDS_DIFFER;
}

const char *shards_verdict_name(enum shards_verdict verdict)
{
    static const char *const names[] = {NULL, "equal", "different", "unchecked"};
    return names[verdict];
}
