// Random programs without races, for the caller in a simulated world (caller.h).
#ifndef TESTS_UNIT_HIP_ARRAYS_PROGRAMS_H
#define TESTS_UNIT_HIP_ARRAYS_PROGRAMS_H

#include "hip/arrays/leader/checkpoints.h"
#include "caller.h"

enum { ELEMENTS = 61441, BYTES = 4 * ELEMENTS };  // a prime, so each stride is a permutation

// Rows, columns, planes, a loop with the grid's stride, or a permutation.
static void choose_indices(struct shape *s, int first)
{
    const uint64_t width = s->over[0], height = s->over[1], repeats = s->numbers[REPEATS];
    const uint64_t spare = w.elements - width * height * repeats, step = 1 + below(w.elements - 1);
    const uint64_t forms[][3] = {{1, width, width * height},  {1, width, width * height},
                                 {height, 1, width * height}, {repeats, width * repeats, 1},
                                 {1, width * repeats, width}, {step, step * width, step * width * height}};
    memcpy(s->numbers + first, forms[below(w.is_tight ? 5 : 6)], sizeof *forms);
    s->numbers[first + 3] = below(3) ? below(spare + 1) * below(2) : below(w.elements);
}

static struct shape random_shape(void)
{
    struct shape s = {.numbers[REPEATS] = below(2) ? 1 : 1 + below(w.is_tight ? 2 : 9)};
    const uint64_t cells = below(3) ? w.elements / s.numbers[REPEATS] : 1 + below(300);
    s.over[0] = below(4) ? 1 + below(MIN(cells, 400)) : cells;
    s.over[1] = cells / s.over[0];
    choose_indices(&s, WX);
    choose_indices(&s, RX);
    if (below(2)) memcpy(s.numbers + RX, s.numbers + WX, 4 * sizeof *s.numbers);
    s.numbers[APART] = (uint64_t[]){0, 1, s.over[0], below(w.elements)}[below(4)];
    return s;
}

static void add_random_loop(void)
{
    const int a = (int)below(ARRAYS), b = (a + 1 + (int)below(ARRAYS - 1)) % ARRAYS;
    const enum proof proof = w.is_tight || below(2) ? PROVEN : (enum proof)below(PROOFS);
    const struct shape s = random_shape();
    const bool swaps = below(3);
    const uint64_t bytes = 4 * w.elements;
    for (uint64_t k = below(6); k-- > 0;)
        launch(proof, swaps && k % 2 ? a : b, swaps && k % 2 ? b : a, s, below(20) ? 0 : MYCEL_CALL_SERIAL, !below(3));
    if (!w.leader.audit_rate && !below(3)) {
        static double ms;
        launch_into(proof, a, b, s, (int)below(ARRAYS), 4 * below(w.elements - 1));
        record_event(&ms);
    }
    for (uint64_t k = below(3); k-- > 0;) {
        const uint64_t size = (uint64_t[]){bytes, 1 + below(bytes), 1 + below(100)}[below(3)], what = below(9);
        const uint64_t at = below(bytes - size + 1), from_at = below(bytes - size + 1);
        if (what < 8)
            transfer((enum array_operation_kind)(ARRAY_FILL + what % 4), below(2) ? a : b, at, size, b, from_at);
        if (what == 8) renew_array(a);
    }
}

static inline void run_random_program(int loops)
{
    for (int loop = 0; loop < loops && !w.failure[0]; loop++) {
        add_random_loop();
        if (!below(3)) leader_request_checkpoint(&w.leader);
        if (!below(3)) run_all();
        if (!below(3)) run_until(w.now_ns + below(below(4) ? 20 * MS : 3000 * MS), false);
    }
    for (int i = 0; i < ARRAYS && !w.failure[0]; i++) read_whole(i);
    run_all();
}

#endif
