// A table of hits, as members return it, and a replay program: valid ones, and then any bytes in either. The records
// are replayed on an array of a queue.
#include <stdlib.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "hip/toolkit/hit_replay.h"
#include "unit/hip/toolkit/hit_tables.h"

enum { THIRD = 16, THREADS = 4, BYTES = 70000 };
#define FIRST_PARAMETER (UINT64_C(1) << HIT_PARAMETER_SHIFT)

// list[1 + atomicAdd(list, 1)] = the first input, if that index is below the second one.
static const struct hit_program listing = {.refusal = "",
                                           .recorder = "",
                                           .deferred = 1,
                                           .register_count = 8,
                                           .step_count = 11,
                                           .steps = {{HIT_SITE, .bits = 64},
                                                     {HIT_CONSTANT, 64, 1, .number = FIRST_PARAMETER},
                                                     {HIT_CONSTANT, 64, 2, .number = 8},
                                                     {HIT_ATOMIC, 64, 3, 1, 2, .number = MYCEL_ATOMIC_ADD},
                                                     {HIT_INPUT, 64, 4, .number = 1},
                                                     {HIT_ULT, 64, 5, .a = 4, .b = 3},
                                                     {HIT_GUARD, 64, 6, .a = 5},
                                                     {HIT_INPUT, 64, 4, .number = 0},
                                                     {HIT_ADD, 64, 3, .a = 3, .b = 2},
                                                     {HIT_ADD, 64, 3, .a = 3, .b = 1},
                                                     {HIT_STORE, 64, 7, .a = 3, .b = 4, .c = 2}}};

static struct mycel_call *open_call(void)
{
    static struct mycel_call call = {.count = 1};
    static struct mycel_queue *queue;
    static struct mycel_array *array;
    if (!queue) check(!mycel_queue_open(NULL, &queue) && !mycel_array_open(queue, BYTES, 0, &array));
    check(!mycel_array_fill(array, 0, 0, BYTES));
    call.values[0] = (struct mycel_value){MYCEL_VALUE_ARRAY, 0, array};
    return &call;
}

static bool replay(const struct hit_program *program, const struct hit_record *records, size_t count)
{
    bool is_replayed;
    struct hit_replay *r = hit_replay_open(program, open_call(), THREADS);
    check(r && !hit_replay_block(r, records, count, &is_replayed) && !hit_replay_flush(r));
    hit_replay_close(r);
    return is_replayed;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct hit_program program;
    struct reader in = reader_over(data, size);
    const size_t bytes = hit_table_words(THIRD) * sizeof(uint64_t);
    uint64_t *table = calloc(bytes, 1);
    struct hit_record *records;
    struct slice image;
    for (uint32_t k = read_u8(&in) % 32 + 1; k > 0; k--)
        add_record(table, THIRD,
                   (struct hit_record){0, read_u8(&in), k, read_u8(&in), read_u8(&in), {k, input_number(&in, 99)}});
    (void)input_spoil(&in, (uint8_t *)table, bytes, bytes);
    check(!hit_program_write(&listing, &image));
    image.size = input_spoil(&in, (uint8_t *)(uintptr_t)image.data, image.size, image.size);
    const bool has_program = !hit_program_read(&program, image) && !*program.refusal;
    const bool has_records = !hit_table_read(table, THIRD, &records);
    check((has_program && has_records && replay(&program, records, table[0])) || size > 0);
    free((void *)(uintptr_t)image.data);
    free(records);
    free(table);
    return 0;
}
