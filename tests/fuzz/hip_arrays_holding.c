// The first of two holders, with a fixed list of instructions. The other one, and a keeper, send any messages.
#include "fuzz/array_messages.h"
#include "unit/hip/arrays/kernel.h"

enum { SIZE = 4 * 4096, EPOCH = 7, OTHER = 1, KEEPER = 2, EVENTS = 100 };

static struct array_holding holding;
static struct mycel_code *code;

static void instruct(struct array_message l)
{
    l.from = ARRAY_LEADER;
    array_holding_take(&holding, &l);
}

static void instruct_run(bool merges)
{
    struct mycel_array *a = array_new(SIZE, SIZE, 0, MEMORY_ADDRESS);
    struct mycel_call call = {code, {8, 1, 1}, 0, PARAMETERS, {[N].number = SIZE / 4}};
    struct array_operation *op;
    struct writer run = {0};
    char why[KERNEL_WHY_SIZE];
    call.values[FROM] = call.values[TO] = (struct mycel_value){MYCEL_VALUE_ARRAY, 0, a};
    call.values[TOTAL] = (struct mycel_value){MYCEL_VALUE_SUM, 1, NULL};
    a->number = code->number = 1;
    check(!array_launch_new(&call, &op, why) && array_run_write(&run, op));
    instruct((struct array_message){MESSAGE_RUN, .run = {.step = 1, .count = 1}, .bytes = {run.data, run.size}});
    if (merges)
        instruct((struct array_message){MESSAGE_MERGE, .merge = {1}, .bytes = {(const uint8_t[]){1, 8}, 2}});
    else
        instruct((struct array_message){MESSAGE_GATHER, .gather = {1, 1}});
    array_operation_free(op);
    array_release(a);
    free(run.data);
}

static void instruct_all(uint8_t choice)
{
    static const uint8_t seats[] = {0, 0, 0, 0, 1, 0, 0, 0, 0x20, OTHER, 0, 0, 0, 0, 0, 0, 0, 0x40};
    const struct kernel_span span = {0, SIZE, 100, 4, 8};
    instruct((struct array_message){MESSAGE_EPOCH, .epoch = {EPOCH, 0}, .bytes = {seats, sizeof seats}});
    instruct((struct array_message){MESSAGE_ARRAY, .array = {1, SIZE, SIZE, 0, array_layout_plain(SIZE)}});
    instruct((struct array_message){MESSAGE_CODE, .code = {1}, .bytes = code->bytes});
    instruct((struct array_message){MESSAGE_ROOM, .room = {1 << 20}});
    if (choice & 1) instruct((struct array_message){MESSAGE_LOAD, .load = {1, 5, KEEPER, span}});
    if (choice & 2) instruct((struct array_message){MESSAGE_SAVE, .save = {1, 6, KEEPER, {0, SIZE}}});
    if (choice & 4 && choice & 32) instruct((struct array_message){MESSAGE_SPARSE, .sparse = {1, 0}});
    if (choice & 4) instruct((struct array_message){MESSAGE_TRAP, .trap = {1, 1, 4}});
    if (!(choice & 4) && choice & 8) instruct((struct array_message){MESSAGE_TAKE, .take = {1, OTHER, span}});
    if (choice & 16) instruct((struct array_message){MESSAGE_AWAIT, .await = {OTHER}});
    instruct_run(choice & 64);
    instruct((struct array_message){.type = MESSAGE_MEET});
}

// The work's one thread writes the array's last byte, which the other holder owns.
static void work(void)
{
    static const uint64_t total;
    static struct holding_work w;
    if (!holding.is_working && !array_holding_begin_work(&holding, &w)) return;
    const struct mycel_array *a = holding.arrays[1]->array;
    const enum thread_end end = (w.by_elements ? touch_element : access_element)(&holding, a, SIZE / 4 - 1, true);
    if (end == THREAD_WAITS && w.by_elements) array_holding_pick(&holding);
    if (end == THREAD_GOES_ON) a->memory.bytes[SIZE - 1]++;
    if (end != THREAD_WAITS)
        array_holding_end_work(&holding, end ? MYCEL_FAULT : 0,
                               &(struct array_outcome){.totals = {(const uint8_t *)&total, 8}});
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    static const uint64_t usual[4] = {0, 4096, SIZE, 656};
    struct reader in = reader_over(bytes, size);
    struct array_stream stream = {.epoch = EPOCH};
    struct array_message l;
    if (!code) code = make_code(PROVEN);
    holding = (struct array_holding){0};
    instruct_all(read_u8(&in));
    for (uint32_t events = 0; events < EVENTS && in.at < in.size; events++) {
        for (int turn = 0; turn < 2; turn++) {
            (void)array_holding_advance(&holding, events);
            work();
        }
        input_message(&in, &stream, read_u8(&in) < 200 ? OTHER : KEEPER, usual);
        while (array_stream_next(&stream, &l))
            if (l.from != ARRAY_LEADER) array_holding_take(&holding, &l);
        drop_messages(&holding.out);
    }
    check(!holding.failure);  // another member can't end it
    array_holding_free(&holding);
    array_stream_free(&stream);
    return 0;
}
