#include "hip/arrays/cores/trial_cache.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/blake2b.h"
#include "hip/user/formats/cache.h"

enum { SAMPLES = 17, SAMPLE_BYTES = 256 };  // of an array. The former is odd, so they lie in different columns

static void extend_hash(struct core_hash *hash, const void *bytes, size_t size)
{
    struct core_hash both[2] = {*hash};
    blake2b_256(both[1].bytes, bytes, size);
    blake2b_256(hash->bytes, both, sizeof both);
}

static void hash_samples(struct core_hash *hash, const struct array_memory *m)
{
    uint8_t samples[SAMPLES][SAMPLE_BYTES] = {0};
    const uint64_t step = howmany(m->size, SAMPLES);
    for (uint64_t k = 0; k * step < m->size; k++)
        memcpy(samples[k], m->bytes + k * step, MIN(SAMPLE_BYTES, m->size - k * step));
    extend_hash(hash, samples, sizeof samples);
}

bool trial_cache_describe(const struct array_operation *op, struct trial_entry *entry)
{
    const struct kernel_signature *s = &op->code->bundle.signature;
    if (!op->code->caches_trials || !(op->flags & MYCEL_CALL_BLOCKS_MAY_RACE)) return false;
    if (op->flags & MYCEL_CALL_STORED_POINTERS) return false;
    const uint32_t block[] = {s->block_x, s->block_y, s->block_z};
    *entry = (struct trial_entry){0};
    extend_hash(&entry->kernel, op->code->traced.data, op->code->traced.size);
    extend_hash(&entry->kernel, block, sizeof block);
    extend_hash(&entry->launch, op->over, sizeof op->over);
    for (const struct array_operand *o = op->operands; o < op->operands + op->count; o++) {
        uint32_t alias = 0;
        if (o->array && o->array->is_borrowed) return false;  // the program may have unmapped or protected it
        while (op->operands[alias].array != o->array) alias++;
        const uint64_t numbers[] = {o->kind, o->number, alias, o->array ? o->array->memory.size : 0};
        extend_hash(&entry->launch, numbers, sizeof numbers);
        if (o->array) hash_samples(&entry->launch, &o->array->memory);
    }
    return true;
}

static const struct core_hash barred;  // in place of a launch

static bool has_launch(const struct core_hash *kernel, const struct core_hash *launch)
{
    struct slice kept;
    if (!kernel_cache_get(kernel, &kept)) return false;
    const bool is_same = kept.size == sizeof *launch && memcmp(kept.data, launch, kept.size) == 0;
    free((void *)(uintptr_t)kept.data);
    return is_same;
}

bool trial_cache_has(const struct trial_entry *entry)
{
    return has_launch(&entry->kernel, &entry->launch);
}

void trial_cache_add(const struct trial_entry *entry)
{
    if (has_launch(&entry->kernel, &barred)) return;
    kernel_cache_put(&entry->kernel, (struct slice){entry->launch.bytes, sizeof entry->launch});
}

void trial_cache_bar(const struct trial_entry *entry)
{
    kernel_cache_put(&entry->kernel, (struct slice){barred.bytes, sizeof barred});
}
