// Partial sums of floats from a member that lies: an error, or the same result in a flat sum and through a further
// level.
#include <stdlib.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "gossip/reduce/exchange.h"

enum { COUNT = 4, PLAIN = 8 * COUNT, ROOM = 1 << 14 };

// The caller frees it; empty: an input is false.
static struct slice partial_sum(const struct all_reduce *x, const struct slice inputs[2], struct reader *lies)
{
    static uint8_t bytes[ROOM];
    const size_t heads = 2 * x->count * exchange_element_bytes(x->type);
    struct exchange_terms terms = {.limit = ROOM - heads};
    const enum core_err err = exchange_exact_add(x, inputs, 2, x->count, bytes, &terms);
    if (!err && terms.size) memcpy(bytes + heads, terms.data, terms.size);
    free(terms.data);
    const size_t size = err ? 0 : lies ? input_spoil(lies, bytes, heads + terms.size, ROOM) : heads + terms.size;
    return (struct slice){memcpy(malloc(size), bytes, size), size};
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct reader in = reader_over(data, size);
    const uint8_t form = read_u8(&in);
    const struct all_reduce x = {EXCHANGE_F16 + form % 4, form & 4 ? EXCHANGE_MEAN : EXCHANGE_SUM,
                                 EXCHANGE_EXACT | EXCHANGE_NAN, 3, COUNT};
    const size_t plain = (size_t)COUNT * exchange_element_bytes(x.type);
    uint8_t vectors[2][PLAIN], flat[PLAIN], by_tree[PLAIN];
    for (size_t i = 0; i < PLAIN; i++)  // far apart, so that their sum has terms
        vectors[0][i] = 0x71 ^ read_u8(&in), vectors[1][i] = 0x01;
    const struct slice given[2] = {{vectors[0], plain}, {vectors[1], plain}};
    const struct slice inputs[2] = {partial_sum(&x, given, &in), given[1]};
    const struct slice above = partial_sum(&x, inputs, NULL);
    if (!exchange_exact_round(&x, inputs, 2, COUNT, 3, flat) && !exchange_exact_round(&x, &above, 1, COUNT, 3, by_tree))
        check(memcmp(flat, by_tree, plain) == 0);
    free((void *)(uintptr_t)inputs[0].data);
    free((void *)(uintptr_t)above.data);
    return 0;
}
