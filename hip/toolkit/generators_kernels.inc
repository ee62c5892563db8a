// Kernels of cuRAND's host generators (generators.c). The macros are NUMBER, the type of a result, DISTRIBUTION, an
// enum mycel_distribution, and for the kernels of rows STATE and SEQUENCES. Neighbouring blocks write neighbouring
// numbers, so on a mesh they are made by the member that reads them at the same index.
#include <curand_kernel.h>

enum { BITS, UNIFORM, NORMAL, LOG_NORMAL };
constexpr bool is_double = sizeof(NUMBER) == 8;
constexpr int numbers_of_draw = DISTRIBUTION >= NORMAL ? 2 : 1;

template <class State> __device__ inline void draw(State *s, NUMBER *to, NUMBER mean, NUMBER deviation)
{
    if constexpr (DISTRIBUTION == BITS) {
        *to = curand(s);
    } else if constexpr (DISTRIBUTION == UNIFORM) {
        *to = is_double ? mycel_uniform_of_two(s, false) : curand_uniform(s);
    } else if constexpr (is_double) {
        const double2 both = curand_normal2_double(s);
        to[0] = fma(both.x, deviation, mean), to[1] = fma(both.y, deviation, mean);
        if (DISTRIBUTION == LOG_NORMAL) to[0] = exp(to[0]), to[1] = exp(to[1]);
    } else {
        const float2 both = curand_normal2(s);
        to[0] = fmaf(both.x, deviation, mean), to[1] = fmaf(both.y, deviation, mean);
        if (DISTRIBUTION == LOG_NORMAL) to[0] = expf(to[0]), to[1] = expf(to[1]);
    }
}

// The turns in front of `end` that belong to a sequence, if SEQUENCES take turns.
__device__ inline uint64_t turns_before(uint64_t end, unsigned sequence)
{
    return end / SEQUENCES + (sequence < end % SEQUENCES);
}

#if defined(STATE)
// ---- XORWOW and MRG32k3a: the sequences take turns, a draw each. A row has one draw of each sequence ----

// `words` has a line for each word of the states. These are the states at the draw `base`, which begins row 0.
enum { WORDS = 6 };

__device__ inline STATE load_state(const unsigned *words, unsigned sequence)
{
    unsigned own[WORDS];
    STATE s = {};
    for (int k = 0; k < WORDS; k++) own[k] = words[k * SEQUENCES + sequence];
    __builtin_memcpy(&s, own, sizeof own);
    return s;
}

__device__ inline void save_state(unsigned *words, unsigned sequence, const STATE &s)
{
    unsigned own[WORDS];
    __builtin_memcpy(own, &s, sizeof own);
    for (int k = 0; k < WORDS; k++) words[k * SEQUENCES + sequence] = own[k];
}

// A jump has WORDS words, too. Finding it costs far more than taking it.
MYCEL_FOR(xorwow) void find_jump(uint64_t steps, unsigned *jump)
{
    const mycel_polynomial power = mycel_power(mycel_polynomial{{2}}, steps);
    for (int k = 0; k < 5; k++) jump[k] = power.of[k];
    jump[5] = 362437 * (unsigned)steps;
}
MYCEL_FOR(xorwow) void take_jump(const unsigned *jump, State *s)
{
    mycel_apply(mycel_polynomial{{jump[0], jump[1], jump[2], jump[3], jump[4]}}, s->v);
    s->d += jump[5];
}
MYCEL_FOR(mrg) void find_jump(uint64_t steps, unsigned *jump)
{
    const mycel_mrg_first first = mycel_power(mycel_mrg_first{{0, 1}}, steps);
    const mycel_mrg_second second = mycel_power(mycel_mrg_second{{0, 1}}, steps);
    for (int k = 0; k < 3; k++) jump[k] = first.of[k];
    for (int k = 0; k < 3; k++) jump[3 + k] = second.of[k];
}
MYCEL_FOR(mrg) void take_jump(const unsigned *jump, State *s)
{
    mycel_apply(mycel_mrg_first{{jump[0], jump[1], jump[2]}}, s->s1);
    mycel_apply(mycel_mrg_second{{jump[3], jump[4], jump[5]}}, s->s2);
}

__global__ void seed_states(unsigned *words, uint64_t seed, uint64_t base)
{
    const unsigned sequence = mycel_index();
    STATE s;
    curand_init(seed, sequence, turns_before(base, sequence), &s);
    save_state(words, sequence, s);
}

// Moves the states from `base` to `end`, over draws of `steps` steps each.
__global__ void move_states(unsigned *words, uint64_t base, uint64_t end, unsigned steps)
{
    const unsigned sequence = mycel_index();
    STATE s = load_state(words, sequence);
    skipahead(steps * (turns_before(end, sequence) - turns_before(base, sequence)), &s);
    save_state(words, sequence, s);
}

// A thread takes its sequence through all rows, and saves its state. `first` is base % SEQUENCES.
__global__ void draw_columns(NUMBER *to, unsigned *words, unsigned first, uint64_t draws, NUMBER mean, NUMBER deviation)
{
    const unsigned sequence = mycel_index();
    STATE s = load_state(words, sequence);
    for (uint64_t at = (sequence + SEQUENCES - first) % SEQUENCES; at < draws; at += SEQUENCES)
        draw(&s, to + at * numbers_of_draw, mean, deviation);
    save_state(words, sequence, s);
}

// A band is some consecutive rows. Each thread finds the jump to one band.
__global__ void find_bands(unsigned *jumps, uint64_t first_steps, uint64_t steps_of_band)
{
    find_jump<STATE>(first_steps + mycel_index() * steps_of_band, jumps + WORDS * mycel_index());
}

// A thread takes one sequence through one band of the output. The call begins at the draw `skipped` of a row, so the
// last threads of a band begin one row later. The bands lie along y; those of one row may also follow each other in x.
__global__ void draw_bands(NUMBER *to, const unsigned *words, const unsigned *jumps, unsigned first, unsigned skipped,
                           unsigned rows, uint64_t draws, NUMBER mean, NUMBER deviation)
{
    const unsigned x = blockIdx.x * blockDim.x + threadIdx.x, column = x % SEQUENCES + skipped;
    const uint64_t begin = (uint64_t)blockIdx.y * rows * SEQUENCES + x;
    if (begin >= draws) return;
    STATE s = load_state(words, (first + column) % SEQUENCES);
    take_jump(jumps + WORDS * (blockIdx.y + blockIdx.x / (SEQUENCES / blockDim.x)), &s);
    NUMBER unused[numbers_of_draw];
    if (column >= SEQUENCES) draw(&s, unused, mean, deviation);
    for (unsigned row = 0; row < rows; row++) {
        const uint64_t at = begin + (uint64_t)row * SEQUENCES;
        if (at < draws) draw(&s, to + at * numbers_of_draw, mean, deviation);
    }
}

#else
// ---- Philox: the sequences take turns, four numbers each ----

// A turn of doubles takes two counters in place of one. The latest run of such turns lies between `begin` and `end`,
// and `extras` counts each sequence's turns in earlier runs.
__global__ void count_extras(uint64_t *extras, bool has_extras, uint64_t begin, uint64_t end)
{
    const unsigned sequence = mycel_index();
    const uint64_t turns = turns_before(end, sequence) - turns_before(begin, sequence);
    extras[sequence] = has_extras ? extras[sequence] + turns : turns;
}

// Each thread has one turn. The call begins at the number `skipped` of its first one.
__global__ void draw_philox(NUMBER *to, const uint64_t *extras, bool has_extras, uint64_t begin, uint64_t end,
                            uint64_t seed, uint64_t first_turn, unsigned skipped, int64_t count, NUMBER mean,
                            NUMBER deviation)
{
    const uint64_t turn = first_turn + mycel_index();
    const unsigned sequence = turn % SEQUENCES;
    const int64_t first = 4 * (int64_t)mycel_index() - skipped;
    uint64_t counter = turn / SEQUENCES;
    if (begin != end) counter += turns_before(turn < end ? turn : end, sequence) - turns_before(begin, sequence);
    if (has_extras) counter += extras[sequence];
    curandStatePhilox4_32_10_t s;
    NUMBER numbers[4];
    curand_init(seed, sequence, 4 * counter, &s);
#pragma unroll
    for (int k = 0; k < 4; k += numbers_of_draw) draw(&s, numbers + k, mean, deviation);
    if (first >= 0 && first + 4 <= count) {
#pragma unroll
        for (int k = 0; k < 4; k++) to[first + k] = numbers[k];
        return;
    }
#pragma unroll
    for (int k = 0; k < 4; k++)
        if (first + k >= 0 && first + k < count) to[first + k] = numbers[k];
}
#endif
