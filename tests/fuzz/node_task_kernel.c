// A kernel's task from a member that lies: its program and plan, the answers of a launcher whose kernel has overwritten
// its memory, and the total that comes back. No image is run.
#include <stdlib.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "hip/user/formats/results.h"
#include "node/home/self.h"
#include "node/task/kernel/kernel_batch.h"
#include "node/task/kernel/kernel_report.h"
#include "node/task/kernel/kernel_slots.h"

enum { PART_MOST = 1 << 15 };  // bytes; larger plans are only read

static const struct kernel_argument arguments[] = {
    {"n", KERNEL_NUMBER, KERNEL_U32, .value = 7},         {"table", KERNEL_INPUT, KERNEL_F32, .value = 64},
    {"count", KERNEL_SUM, KERNEL_U64, .value = 2},        {"least", KERNEL_MIN, KERNEL_I64, .value = 1},
    {"most", KERNEL_MAX, KERNEL_U64, .value = 1},         {"area", KERNEL_FSUM, KERNEL_FSUM_TYPE, .value = 1},
    {"found", KERNEL_HITS, KERNEL_HITS_TYPE, .value = 3}, {"picture", KERNEL_OUT, KERNEL_F32, .value = 1}};

static uint8_t room[2 * PART_MOST];

// The plan's bytes are changed before they become digits, and the words afterwards. The caller frees them.
static struct slice make_program(struct reader *in)
{
    static struct kernel_task k;
    char plan[KERNEL_TASK_PLAN_TEXT];
    const char *words[KERNEL_TASK_WORDS];
    const uint8_t lacks = read_u8(in);
    k = (struct kernel_task){"sieve", true, true, {.launch = {.over = 100, .block_x = 32, .block_y = 1}, .parts = 2}};
    for (size_t i = 0; i < sizeof arguments / sizeof *arguments; i++)
        if (!(lacks >> i & 1)) k.plan.launch.arguments[k.plan.launch.count++] = arguments[i];
    kernel_task_words(&k, plan, words);
    if (!hex_decode(room, strlen(plan) / 2, plan)) abort();
    hex_encode(plan, room, input_spoil(in, room, strlen(plan) / 2, (sizeof plan - 1) / 2));
    struct writer w = writer_over(room, TASK_PROGRAM_MAX);
    for (size_t i = 0; i < KERNEL_TASK_WORDS; i++) write_bytes(&w, words[i], strlen(words[i]) + 1);
    const size_t size = input_spoil(in, room, w.size - 1, TASK_PROGRAM_MAX - 1) + 1;
    room[size - 1] = 0;  // as task_spec_decode ensures
    return (struct slice){memcpy(malloc(size), room, size), size};
}

// The caller frees it.
static struct slice make_value(struct reader *in, const struct launcher_plan *plan, uint32_t part)
{
    const uint32_t blocks = launcher_blocks(plan, part);
    void *buffers[KERNEL_PARAMETERS_MAX];
    struct slice value;
    for (uint32_t i = 0; i < plan->launch.count; i++) {
        const uint64_t size = launcher_buffer_size(plan, i, blocks);
        buffers[i] = malloc(size);
        if (size) kernel_buffer_reset(&plan->launch, i, blocks, buffers[i]);
        (void)input_spoil(in, buffers[i], size, size);
        if (plan->launch.arguments[i].kind != KERNEL_OUT) continue;
        const uint64_t kept = kernel_out_finish(&plan->launch, i, launcher_first_block(plan, part), blocks, buffers[i]);
        check(kept <= size);
    }
    if (kernel_value_write(plan, buffers, part, launcher_has_out(plan) ? &(struct core_hash){{1}} : NULL, &value))
        abort();
    for (uint32_t i = 0; i < plan->launch.count; i++) free(buffers[i]);
    return value;
}

// As the task's maker does. False: the total is refused.
static bool read_total(struct reader *in, const struct launcher_plan *plan, struct slice program)
{
    static struct core_hash objects[PART_MOST];
    struct aggregate sum;
    struct slice total, totals = {0};
    struct kernel_results results;
    uint32_t parts;
    aggregate_open(&sum, 1);
    for (int last = 0; last < 2; last++) {
        const struct slice value = make_value(in, plan, last ? plan->parts - 1 : 0);
        const bool valid = aggregate_valid(value, &parts);
        check(valid && parts == 1);
        if (aggregate_add(&sum, value)) abort();
        free((void *)(uintptr_t)value.data);
    }
    if (aggregate_take(&sum, &total)) abort();
    total.size = input_spoil(in, (uint8_t *)(uintptr_t)total.data, total.size, total.size);
    json_decref(kernel_report_preview(&(struct task_spec){.program = program}, total));
    const bool read = !kernel_total_split(plan, total, &totals, plan->parts <= PART_MOST ? objects : NULL) &&
                      !kernel_results_read(&results, &plan->launch, totals);
    if (read) kernel_results_free(&results);
    free((void *)(uintptr_t)totals.data);
    free((void *)(uintptr_t)total.data);
    return read;
}

// Returns the number of parts that were taken.
static uint32_t read_answers(struct reader *in, const struct kernel_task *k)
{
    static struct task_kernel kernel;
    static struct self self;
    static struct tasks all = {.self = &self};
    static struct task task = {.all = &all, .kernel = &kernel};
    struct task_part part = {.task = &task, .seconds = 60};
    struct writer w = writer_over(room, sizeof room);
    kernel.order = *k;
    write_u64(&w, 1000);
    write_u64(&w, launcher_record_most(&k->plan, 0) - LAUNCHER_RECORD_HEAD);
    while (w.size < launcher_record_most(&k->plan, 0) && !w.overflowed) write_u8(&w, 0);
    const size_t size = input_spoil(in, room, w.size, sizeof room);
    part.batch = calloc(1, sizeof *part.batch + sizeof *part.batch->parts);
    part.batch->recorded = 1;
    if (!warm_bytes_add(&part.batch->answer, (struct slice){room, size})) abort();
    const uint32_t ran = kernel_batch_make(&part) ? 0 : part.batch->ran;
    kernel_batch_close(part.batch);
    return ran;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct kernel_task k;
    struct reader in = reader_over(data, size);
    const struct slice program = make_program(&in);
    char title[80];
    bool good = kernel_task_read(&k, program) && kernel_report_title(program, title, sizeof title);
    if (good)
        check(launcher_blocks(&k.plan, 0) >= 1 &&
              launcher_first_block(&k.plan, k.plan.parts) == kernel_launch_blocks(&k.plan.launch));
    if (good && launcher_part_size(&k.plan, launcher_blocks_most(&k.plan)) <= PART_MOST) {
        if (!launcher_has_out(&k.plan)) good = read_answers(&in, &k) == 1;  // an `out` would go to the store
        good &= read_total(&in, &k.plan, program);
    }
    check(good || size > 1);  // without a change the fuzzer must reach the end
    free((void *)(uintptr_t)program.data);
    return 0;
}
