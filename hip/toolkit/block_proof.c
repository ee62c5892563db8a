#include "hip/toolkit/block_proof.h"

#include <string.h>
#include <sys/param.h>

#include "hip/arrays/common/spans.h"
#include "hip/arrays/cores/threads.h"
#include "core/blake2b.h"
#include "hip/user/compiler/queued.h"

enum { TIME_PART = 10 };
#define FIRST_NS UINT64_C(1000000000)

struct spans {
    uint32_t count;
    struct kernel_span of[KERNEL_SPANS_MAX];
};

struct search {
    const struct mycel_code *code;
    const struct mycel_call *call;
    struct kernel_call numbers;
    uint32_t compared;  // a bit for each parameter to whose array the kernel stores
    uint64_t until_ns;
    struct kernel_reach reach;
    struct spans halves[2][KERNEL_PARAMETERS_MAX][2];  // reads, and writes
};

static const struct mycel_array *array_at(const struct mycel_call *call, uint32_t i)
{
    return call->values[i].kind == MYCEL_VALUE_ARRAY ? call->values[i].pointer : NULL;
}

static uint32_t first_alias_of(const struct mycel_call *call, uint32_t i)
{
    uint32_t alias = 0;
    while (array_at(call, alias) != array_at(call, i)) alias++;
    return alias;
}

static void find_spans(struct search *s, const struct kernel_box *box, uint32_t half)
{
    kernel_reach_find_box(&s->reach, &s->code->bundle, &s->numbers, box);
    for (uint32_t rest = s->compared; rest; rest &= rest - 1) {
        const uint32_t i = (uint32_t)__builtin_ctz(rest);
        for (int writes = 0; writes < 2; writes++) {
            struct spans *found = &s->halves[half][i][writes];
            found->count = kernel_reach_spans(&s->reach, i, writes, s->call->values[i].number,
                                              mycel_array_bytes(array_at(s->call, i)), found->of);
        }
    }
}

static bool overlap(const struct spans *x, const struct spans *y)
{
    for (const struct kernel_span *a = x->of; a < x->of + x->count; a++)
        for (const struct kernel_span *b = y->of; b < y->of + y->count; b++)
            if (span_common_size(a, b)) return true;
    return false;
}

static bool halves_meet(const struct search *s)
{
    for (uint32_t first = s->compared; first; first &= first - 1) {
        for (uint32_t second = s->compared; second; second &= second - 1) {
            const uint32_t i = (uint32_t)__builtin_ctz(first), k = (uint32_t)__builtin_ctz(second);
            const struct spans *x = s->halves[0][i], *y = s->halves[1][k];
            if (array_at(s->call, i) != array_at(s->call, k)) continue;
            if (overlap(&x[1], &y[1]) || overlap(&x[1], &y[0]) || overlap(&x[0], &y[1])) return true;
        }
    }
    return false;
}

static bool are_apart(struct search *s, struct kernel_box box)
{
    uint32_t axis = 2;
    while (axis && box.end[axis] - box.begin[axis] == 1) axis--;
    if (box.end[axis] - box.begin[axis] == 1) return true;
    struct kernel_box low = box, high = box;
    low.end[axis] = high.begin[axis] = box.begin[axis] + (box.end[axis] - box.begin[axis]) / 2;
    find_spans(s, &low, 0);
    find_spans(s, &high, 1);
    if (halves_meet(s) || array_clock_ns() > s->until_ns) return false;
    return are_apart(s, low) && are_apart(s, high);
}

static struct core_hash key_of(const struct mycel_code *code, const struct mycel_call *call)
{
    const struct kernel_signature *s = &code->bundle.signature;
    const uint32_t numbers = kernel_reach_numbers(&code->bundle);
    uint64_t words[2 + KERNEL_PARAMETERS_MAX][3] = {{call->over[0], call->over[1], call->over[2]},
                                                    {s->block_x, s->block_y, s->block_z}};
    struct core_hash key;
    for (uint32_t i = 0; i < call->count; i++) {
        const struct mycel_array *a = array_at(call, i);
        words[2 + i][0] = first_alias_of(call, i);
        words[2 + i][1] = a || numbers >> i & 1 ? call->values[i].number : 0;
        words[2 + i][2] = a ? mycel_array_bytes(a) : 0;
    }
    blake2b_256(key.bytes, words, sizeof words);
    return key;
}

static void describe_launch(struct search *s)
{
    const struct kernel_signature *signature = &s->code->bundle.signature;
    const uint32_t block[] = {signature->block_x, signature->block_y, MAX(signature->block_z, 1)};
    s->numbers = (struct kernel_call){.blocks = 1, .over = 1};
    for (uint32_t axis = 0; axis < 3; axis++) {
        s->numbers.blocks *= s->numbers.grid[axis] = (uint32_t)(s->call->over[axis] / block[axis]);
        s->numbers.axes[axis] = signature->rows ? (uint32_t)s->call->over[axis] : 0;
        s->numbers.over *= s->call->over[axis];
    }
    s->compared = 0;
    for (uint32_t i = 0; i < s->call->count; i++) {
        const uint8_t flags = s->code->uses[i].flags;
        if (s->call->values[i].kind == MYCEL_VALUE_NUMBER) s->numbers.values[i] = s->call->values[i].number;
        if (!array_at(s->call, i) || !(flags & KERNEL_USE_WRITES) || flags & KERNEL_USE_ATOMICS) continue;
        if (flags & KERNEL_USE_ADDS_REALS) continue;
        for (uint32_t k = 0; k < s->call->count; k++)
            s->compared |= (uint32_t)(array_at(s->call, k) == array_at(s->call, i)) << k;
    }
}

bool block_proof_holds(struct block_proof *p, const struct mycel_code *code, const struct mycel_call *call)
{
    static struct search s;  // under the runtime's lock
    const struct core_hash key = key_of(code, call);
    const uint64_t began_ns = array_clock_ns();
    if (memcmp(&key, &p->key, sizeof key) == 0) return p->holds;
    if (!p->first_ns) p->first_ns = began_ns;
    const uint64_t allowed_ns = FIRST_NS + (began_ns - p->first_ns) / TIME_PART;
    if (allowed_ns <= p->spent_ns) return false;
    s.code = code;
    s.call = call;
    s.until_ns = began_ns + allowed_ns - p->spent_ns;
    describe_launch(&s);
    const uint32_t *grid = s.numbers.grid;
    p->holds = are_apart(&s, (struct kernel_box){.end = {grid[0], grid[1], grid[2]}});
    p->key = key;
    p->spent_ns += array_clock_ns() - began_ns;
    return p->holds;
}
