#include "bench/sim/peers/group_vectors.h"

#include <string.h>

#include "core/check.h"
#include "runs/group/mask.h"

struct group_call group_call_for(uint64_t operation, uint32_t programs, bool private)
{
    const uint32_t kind = (uint32_t)(operation % 5);
    struct group_call call = {.type = 1, .op = 1, .programs = (uint8_t)programs, .label = operation};
    call.what = kind < 2 ? GROUP_GATHER : GROUP_REDUCE;
    call.whole = kind == 0 || kind == 2;
    if (call.what == GROUP_GATHER)
        call.bytes = programs * GROUP_PART_BYTES;
    else
        call.count = call.whole ? GROUP_VECTOR_LEAST : GROUP_VECTOR_MOST;
    if (operation % 2 && !private) call.type = EXCHANGE_F32;  // for the machine: the elements stay integers
    if (operation % 3 == 1) call.flags = GROUP_CHECKED;
    if (private && call.what == GROUP_REDUCE) call.flags |= GROUP_PRIVATE;
    return call;
}

int32_t group_element(uint32_t node, uint64_t operation, uint64_t i)
{
    return (int32_t)((node * 7919 + (uint32_t)operation * 31 + (uint32_t)i) % 100003) - 50000;
}

void group_vector(uint32_t node, const struct group_work *work, const uint8_t nodes[REDUCE_SLOTS],
                  const uint64_t keys[REDUCE_SLOTS], uint8_t *out)
{
    uint64_t numbers[GROUP_VECTOR_MOST];
    const uint64_t count = work->call.count;
    check(count <= GROUP_VECTOR_MOST);
    for (uint64_t i = 0; i < count; i++)
        numbers[i] = (uint32_t)group_element(node, work->operation, i) * (uint64_t)work->call.programs;
    for (uint32_t slot = 0; slot < REDUCE_SLOTS && work->call.flags & GROUP_PRIVATE; slot++) {
        const uint32_t other = work->set >> slot & 1 ? nodes[slot] : node;
        const uint8_t low = (uint8_t)(node < other ? node : other), high = (uint8_t)(node < other ? other : node);
        uint8_t secret[GROUP_SECRET_SIZE] = {low, high};
        memcpy(secret + 2, &keys[slot], sizeof keys[slot]);
        if (other != node) group_mask(numbers, count, secret, &work->run, work->round, node == high);
    }
    for (uint64_t i = 0; i < count; i++)
        for (uint32_t b = 0; b < 4; b++) out[4 * i + b] = (uint8_t)(numbers[i] >> 8 * b);
}

uint32_t group_partial_size(const struct group_call *call, uint32_t node, uint64_t elements)
{
    return call->flags & GROUP_EXACT && elements ? 8 * (uint32_t)elements + node % GROUP_TERMS_MOST : 0;
}

void group_part(uint32_t node, const struct group_work *work, uint8_t *out, uint64_t bytes)
{
    for (uint64_t i = 0; i < bytes; i++) out[i] = (uint8_t)(node + work->operation + i);
}

enum core_err group_add_up(uint8_t *out, const struct group_add *add, const struct sum_input *inputs)
{
    const struct work_reduce *work = &add->sum;
    if (!(add->call.flags & GROUP_PRIVATE)) return sum_reduce(out, work->bits, inputs, work->count, work->elements);
    for (uint64_t i = 0; i < work->elements; i++) {
        uint32_t sum = 0, one;
        for (uint32_t k = 0; k < work->count; k++) {
            memcpy(&one, inputs[k].data + 4 * i, sizeof one);
            sum += one;
        }
        memcpy(out + 4 * i, &sum, sizeof sum);
    }
    return CORE_ERR_OK;
}

bool group_is_result(enum group_error error)
{
    return !error || error == GROUP_USAGE || error == GROUP_MISMATCH || error == GROUP_OVERFLOW ||
           error == GROUP_NOT_FINITE || error == GROUP_DISAGREE;
}

bool group_is_dropped(const struct blob_key *key, const void *work)
{
    const struct group_work *w = work;
    return key->round < (key->kind == BLOB_RESULT ? w->kept : w->round) && hash_equal(&key->run, &w->run);
}

bool group_is_forgotten(const struct blob_key *key, const void *forget)
{
    const struct group_forget *f = forget;
    return key->round == f->round && f->kinds >> key->kind & 1 && (f->shard == GROUP_ALL || key->shard == f->shard) &&
           key->slot != f->but && hash_equal(&key->run, &f->run);
}
