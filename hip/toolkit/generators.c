// cuRAND's host generators. XORWOW, MRG32k3a and Philox have the sequences that cuRAND gives. As there, one thread at a
// time uses a generator.
//
// Many sequences take turns at the output, and a draw of doubles may take more of a sequence than one of floats. So a
// sequence's place depends on all calls since the seed was set. A run is consecutive draws that take equally much.
// Within a run, any block can compute its place, and so needs nothing from the member that has drawn before it.
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "hip/toolkit/include/mycel_library_calls.h"
#include "hip/toolkit/library.h"

#if __has_include("hip/toolkit/generators_kernels.inc")  // so the build knows that this file depends on it
LIBRARY_EMBED(toolkit_text_generators, "hip/toolkit/generators_kernels.inc");
#endif

enum { TYPE_DEFAULT = 100, TYPE_XORWOW, TYPE_MRG = 121, TYPE_MTGP = 141, TYPE_TWISTER, TYPE_PHILOX = 161 };
enum { TYPE_QUASI = 200 };
enum { ORDER_BEST = 100, ORDER_DEFAULT, ORDER_SEEDED, ORDER_LEGACY, ORDER_DYNAMIC };
enum { FEW_SEQUENCES = 4096, MRG_SEQUENCES = 81920, PHILOX_SEQUENCES = 65536 };
enum { GENERATOR_BLOCK = 64, STATE_BYTES = 6 * sizeof(uint32_t), PHILOX_TURN = 4 };
// A band's jump costs a thread about a hundred draws of XORWOW. Part of a band travels where two members' bytes meet.
enum { BANDS_MAX = 96, BAND_DRAWS_LEAST = 4 * FEW_SEQUENCES };

struct mycel_generator {
    int type;  // never TYPE_DEFAULT
    bool writes_to_host, is_seeded;
    uint32_t sequences;
    uint64_t seed;
    uint64_t position;  // in draws
    // ---- once it is seeded ----
    void *states;  // on the device: of each sequence its state at `run_begin`, or Philox's extras; NULL: none yet
    void *jumps;   // on the device, to each band; NULL: none yet
    uint64_t run_begin, run_end;  // in draws; of Philox, its latest run of doubles, in turns
    uint32_t run_steps;           // of each draw in the run
    bool has_extras;
};

static bool has_rows(const struct mycel_generator *g)
{
    return g->type == TYPE_XORWOW || g->type == TYPE_MRG;
}

static const char *name_of_missing_type(int type)
{
    if (type == TYPE_MTGP) return "MTGP32";
    if (type == TYPE_TWISTER) return "MT19937";
    return type >= TYPE_QUASI ? "Sobol" : "0";
}

int mycel_generator_open(struct mycel_generator **g, int type, int writes_to_host)
{
    uint32_t sequences;
    *g = NULL;
    switch (type) {
    case TYPE_DEFAULT:
    case TYPE_XORWOW: sequences = FEW_SEQUENCES; break;
    case TYPE_MRG: sequences = MRG_SEQUENCES; break;
    case TYPE_PHILOX: sequences = PHILOX_SEQUENCES; break;
    default:
        library_refuse("the generator %s isn't offered, since mycel can't give its numbers: choose XORWOW, "
                       "PHILOX4_32_10 or MRG32K3A",
                       name_of_missing_type(type));
        return MYCEL_GENERATOR_TYPE;
    }
    if (!(*g = malloc(sizeof **g))) return MYCEL_GENERATOR_NO_MEMORY;
    **g = (struct mycel_generator){
        .type = type == TYPE_DEFAULT ? TYPE_XORWOW : type, .writes_to_host = writes_to_host, .sequences = sequences};
    return MYCEL_GENERATOR_OK;
}

int mycel_generator_close(struct mycel_generator *g)
{
    if (!g) return MYCEL_GENERATOR_NONE;
    if (g->states) (void)mycel_host_free(g->states);
    if (g->jumps) (void)mycel_host_free(g->jumps);
    free(g);
    return MYCEL_GENERATOR_OK;
}

// As in cuRAND, a new seed keeps the position.
int mycel_generator_seed(struct mycel_generator *g, unsigned long long seed)
{
    if (!g) return MYCEL_GENERATOR_NONE;
    g->seed = seed;
    g->is_seeded = false;
    return MYCEL_GENERATOR_OK;
}

int mycel_generator_offset(struct mycel_generator *g, unsigned long long offset)
{
    if (!g) return MYCEL_GENERATOR_NONE;
    g->position = offset;
    g->is_seeded = false;
    return MYCEL_GENERATOR_OK;
}

// DYNAMIC leaves the order to the library.
int mycel_generator_order(struct mycel_generator *g, int ordering)
{
    if (!g) return MYCEL_GENERATOR_NONE;
    if (ordering == ORDER_SEEDED) library_refuse("the generators' ordering SEEDED isn't offered");
    const bool is_offered = ordering >= ORDER_BEST && ordering <= ORDER_DYNAMIC && ordering != ORDER_SEEDED;
    if (!is_offered) return MYCEL_GENERATOR_RANGE;
    const uint32_t sequences = ordering == ORDER_LEGACY ? FEW_SEQUENCES : MRG_SEQUENCES;
    if (g->type != TYPE_MRG || g->sequences == sequences) return MYCEL_GENERATOR_OK;
    if (g->states) (void)mycel_host_free(g->states);
    g->states = NULL;
    g->is_seeded = false;
    g->sequences = sequences;
    return MYCEL_GENERATOR_OK;
}

// ---- launches ----

struct draw {
    const char *caller;
    enum mycel_distribution distribution;
    size_t size, count;
    void *to;
    double mean, deviation;
};

static bool makes_pairs(const struct draw *d)
{
    return d->distribution >= MYCEL_NORMAL_NUMBERS;
}

// A kernel that draws nothing is the same for all distributions. `d` then has only its caller.
static struct library_launch launch_of_generator(const struct mycel_generator *g, const struct draw *d,
                                                 const char *kernel, uint64_t threads)
{
    struct library_launch l = {.caller = d->caller,
                               .source = toolkit_text_generators,
                               .kernel = kernel,
                               .shape = {1, {GENERATOR_BLOCK, 1, 1}, 0},
                               .call.over = {roundup(threads, GENERATOR_BLOCK), 1, 1}};
    const char *real = d->size == sizeof(float) ? "float" : "double";
    const char *state = g->type == TYPE_MRG ? " STATE=curandStateMRG32k3a" : " STATE=curandState";
    snprintf(l.macros, sizeof l.macros, "MYCEL_FLOAT_MATH NUMBER=%s DISTRIBUTION=%d SEQUENCES=%u%s",
             d->distribution == MYCEL_BITS ? "unsigned" : real, d->distribution, g->sequences,
             has_rows(g) ? state : "");
    return l;
}

// It has the output as its first argument.
static struct library_launch launch_of_draw(const struct mycel_generator *g, const struct draw *d, const char *kernel,
                                            uint64_t threads)
{
    struct library_launch l = launch_of_generator(g, d, kernel, threads);
    library_add_pointer(&l, (struct library_pointer){"the output", (uintptr_t)d->to, 0, d->count * d->size});
    return l;
}

static void add_memory(struct library_launch *l, const void *memory, size_t bytes)
{
    library_add_pointer(l, (struct library_pointer){"the generator", (uintptr_t)memory, 0, memory ? bytes : 0});
}

static void add_numbers(struct library_launch *l, size_t count, const uint64_t *numbers)
{
    for (size_t i = 0; i < count; i++) library_add_number(l, (int64_t)numbers[i]);
}

static int run_draw(struct library_launch *l, const struct draw *d)
{
    library_add_real(l, d->mean, d->size == sizeof(double));
    library_add_real(l, d->deviation, d->size == sizeof(double));
    return library_run(l);
}

// Runs a kernel that has a thread for each sequence, and the states and three numbers at most as its arguments.
static int change_states(struct mycel_generator *g, const char *caller, const char *kernel, size_t count,
                         const uint64_t *numbers)
{
    const size_t bytes = g->sequences * (has_rows(g) ? STATE_BYTES : sizeof(uint64_t));
    const int error = g->states ? MYCEL_HOST_OK : mycel_host_allocate(&g->states, bytes);
    struct library_launch l = launch_of_generator(g, &(struct draw){.caller = caller}, kernel, g->sequences);
    add_memory(&l, g->states, bytes);
    add_numbers(&l, count, numbers);
    return error ? error : library_run(&l);
}

// ---- XORWOW and MRG32k3a ----

// One machine needs no jumps: each thread draws all numbers of a sequence.
static int draw_columns(struct mycel_generator *g, const struct draw *d, uint64_t draws)
{
    struct library_launch l = launch_of_draw(g, d, "draw_columns", g->sequences);
    add_memory(&l, g->states, (size_t)g->sequences * STATE_BYTES);
    add_numbers(&l, 2, (const uint64_t[]){g->position % g->sequences, draws});
    g->run_begin = g->position + draws;
    return run_draw(&l, d);
}

static int draw_bands(struct mycel_generator *g, const struct draw *d, uint64_t draws)
{
    const size_t bytes_of_jumps = (size_t)roundup(BANDS_MAX, GENERATOR_BLOCK) * STATE_BYTES;
    const uint64_t first_row = (g->position - g->run_begin) / g->sequences;
    const uint64_t skipped = (g->position - g->run_begin) % g->sequences, rows = howmany(draws, g->sequences);
    const uint64_t rows_of_band = MAX(howmany(rows, BANDS_MAX), howmany(BAND_DRAWS_LEAST, g->sequences));
    const uint64_t bands = howmany(rows, rows_of_band);
    int error = g->jumps ? MYCEL_HOST_OK : mycel_host_allocate(&g->jumps, bytes_of_jumps);
    struct library_launch l = launch_of_generator(g, &(struct draw){.caller = d->caller}, "find_bands", bands);
    add_memory(&l, g->jumps, bytes_of_jumps);
    add_numbers(&l, 2, (const uint64_t[]){first_row * g->run_steps, rows_of_band * g->run_steps});
    if (!error) error = library_run(&l);
    // Single rows are consecutive draws, and so can be divided among members at any block.
    l = launch_of_draw(g, d, "draw_bands", rows_of_band == 1 ? draws : g->sequences);
    l.shape.axes = 2;
    l.call.over[1] = rows_of_band == 1 ? 1 : bands;
    add_memory(&l, g->states, (size_t)g->sequences * STATE_BYTES);
    add_memory(&l, g->jumps, bytes_of_jumps);
    add_numbers(&l, 4, (const uint64_t[]){g->run_begin % g->sequences, skipped, rows_of_band, draws});
    return error ? error : run_draw(&l, d);
}

static int draw_rows(struct mycel_generator *g, const struct draw *d)
{
    const uint32_t steps_of_number = g->type == TYPE_XORWOW && d->size == sizeof(double) ? 2 : 1;
    const uint32_t steps = makes_pairs(d) ? 2 * steps_of_number : steps_of_number;
    const uint64_t draws = makes_pairs(d) ? d->count / 2 : d->count;
    const bool ends_run = g->run_begin != g->position && g->run_steps != steps;
    int error = MYCEL_HOST_OK;
    if (!g->is_seeded)
        error = change_states(g, d->caller, "seed_states", 2, (const uint64_t[]){g->seed, g->position});
    else if (ends_run)
        error =
            change_states(g, d->caller, "move_states", 3, (const uint64_t[]){g->run_begin, g->position, g->run_steps});
    if (error) return error;
    if (!g->is_seeded || ends_run) g->run_begin = g->position;
    g->is_seeded = true;
    g->run_steps = steps;
    error = library_is_on_mesh() ? draw_bands(g, d, draws) : draw_columns(g, d, draws);
    g->position += draws;
    return error;
}

// ---- Philox ----

// A turn that a call hasn't used up is repeated by the next one, and counts as one of that call.
static int draw_philox(struct mycel_generator *g, const struct draw *d)
{
    const uint64_t first_turn = g->position / PHILOX_TURN, skipped = g->position % PHILOX_TURN;
    if (!g->is_seeded) {
        g->run_begin = g->run_end = 0;
        g->has_extras = false;
        g->is_seeded = true;
    }
    if (d->size == sizeof(double)) {
        if (g->run_end != first_turn && g->run_begin != g->run_end) {
            const uint64_t run[] = {g->has_extras, g->run_begin, g->run_end};
            const int error = change_states(g, d->caller, "count_extras", 3, run);
            if (error) return error;
            g->has_extras = true;
        }
        if (g->run_end != first_turn) g->run_begin = first_turn;
        g->run_end = first_turn + (skipped + d->count) / PHILOX_TURN;
    }
    struct library_launch l = launch_of_draw(g, d, "draw_philox", howmany(skipped + d->count, PHILOX_TURN));
    add_memory(&l, g->has_extras ? g->states : NULL, g->sequences * sizeof(uint64_t));
    add_numbers(&l, 7,
                (const uint64_t[]){g->has_extras, g->run_begin, g->run_end, g->seed, first_turn, skipped, d->count});
    g->position += d->count;
    return run_draw(&l, d);
}

// ---- all of them ----

static int draw_on_device(struct mycel_generator *g, const struct draw *d)
{
    return has_rows(g) ? draw_rows(g, d) : draw_philox(g, d);
}

static int draw_to_host(struct mycel_generator *g, struct draw d)
{
    void *to = d.to;
    const size_t bytes = d.count * d.size;
    int error = mycel_host_allocate(&d.to, bytes);
    if (error) return error;
    error = draw_on_device(g, &d);
    if (!error) error = mycel_host_copy(to, bytes, d.to, bytes, bytes, 1, MYCEL_HOST_FROM_DEVICE);
    (void)mycel_host_free(d.to);
    return error;
}

int mycel_generator_draw(struct mycel_generator *g, const char *caller, int distribution, size_t size, void *to,
                         size_t count, double mean, double deviation)
{
    const struct draw d = {caller, (enum mycel_distribution)distribution, size, count, to, mean, deviation};
    if (!g) return MYCEL_GENERATOR_NONE;
    if (count > SIZE_MAX / 2 / size) return MYCEL_GENERATOR_RANGE;
    if (has_rows(g) && makes_pairs(&d) && count % 2) {
        (void)host_refuse(MYCEL_HOST_OK, "%s draws nothing, since this generator gives normal numbers only in pairs",
                          caller);
        return MYCEL_GENERATOR_ODD;
    }
    const int error = !count ? MYCEL_HOST_OK : g->writes_to_host ? draw_to_host(g, d) : draw_on_device(g, &d);
    return error == MYCEL_HOST_MEMORY ? MYCEL_GENERATOR_NO_MEMORY : error ? MYCEL_GENERATOR_FAILED : MYCEL_GENERATOR_OK;
}
