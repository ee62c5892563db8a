// A kernel's step among members that lie: the arguments that a holder gets, and the aggregate that the leader gets.
#include <stdlib.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "hip/user/formats/results.h"
#include "gossip/reduce/aggregate.h"
#include "node/steps/kernel_total.h"

static const struct kernel_launch launch = {.over = 2500,
                                            .block_x = 256,
                                            .block_y = 1,
                                            .count = 7,
                                            .arguments = {{"n", KERNEL_NUMBER, KERNEL_U32, .value = 7},
                                                          {"x", KERNEL_INPUT, KERNEL_F32, .value = 20000},
                                                          {"table", KERNEL_INPUT, KERNEL_U8, .value = 4},
                                                          {"count", KERNEL_SUM, KERNEL_U64, .value = 2},
                                                          {"area", KERNEL_FSUM, KERNEL_FSUM_TYPE, .value = 1},
                                                          {"found", KERNEL_HITS, KERNEL_HITS_TYPE, .value = 3},
                                                          {"y", KERNEL_OUT, KERNEL_F32, .value = 1}}};

// The caller frees the bytes.
static struct slice spoil(struct reader *in, struct slice bytes)
{
    static uint8_t room[4096];
    memcpy(room, bytes.data, bytes.size);
    const size_t size = input_spoil(in, room, bytes.size, sizeof room);
    return (struct slice){memcpy(malloc(size), room, size), size};
}

static struct slice make_arguments(struct reader *in)
{
    uint8_t bound[KERNEL_LAUNCH_BYTES_MAX], bytes[1024];
    struct writer inner = writer_over(bound, sizeof bound), w = writer_over(bytes, sizeof bytes);
    const uint8_t flags = read_u8(in);
    const bool own_rows = flags & LAUNCHER_OWN_ROWS;
    struct kernel_launch sent = launch;
    if (own_rows) sent.over = 1, sent.arguments[1].value = 16;
    kernel_launch_write(&inner, &sent);
    write_u8(&w, flags);
    write_slice(&w, (struct slice){bound, inner.size});
    write_u32(&w, (uint32_t)input_number(in, own_rows ? 1 : 3));
    write_u32(&w, (uint32_t)input_number(in, 4));
    write_u32(&w, 60);
    write_slice(&w, (struct slice){(const uint8_t *)(own_rows ? "rows" : "1e3"), 4 + own_rows});
    write_u8(&w, LAUNCHER_ROWS);
    write_u64(&w, input_number(in, 8));
    write_u8(&w, LAUNCHER_INLINE);
    write_slice(&w, (struct slice){(const uint8_t *)"abcd", 4});
    if (own_rows) write_slice(&w, (struct slice){(const uint8_t *)"source", 6});
    if (own_rows) write_u64(&w, input_number(in, 2501));
    return spoil(in, (struct slice){bytes, w.size});
}

static bool read_step(struct slice arguments)
{
    static struct launcher_step s;
    if (launcher_step_read(&s, arguments)) return false;
    const uint32_t ends[] = {0, s.shards - 1};
    for (int k = 0; k < 2; k++) {
        check(launcher_step_blocks(&s, ends[k]) - 1 < launcher_step_blocks_most(&s));
        for (uint32_t i = 0; i < s.launch.count; i++)
            check(!(s.split >> i & 1) || launcher_step_offset(&s, i, ends[k] + 1) <= s.launch.arguments[i].value);
    }
    return true;
}

static bool make_total(struct reader *in, struct slice arguments)
{
    static uint64_t words[KERNEL_PARAMETERS_MAX][KERNEL_FSUM_WORDS];
    void *buffers[KERNEL_PARAMETERS_MAX];
    struct slice totals, value, data = {0};
    uint32_t parts;
    for (uint32_t i = 0; i < launch.count; i++) kernel_buffer_reset(&launch, i, 0, buffers[i] = words[i]);
    check(!kernel_totals_write(&launch, buffers, 0, 3, &totals));
    check(!kernel_total_sign(totals, &(struct kernel_effort){"anna", "cpu", 10, 1000, 0}, &value));
    const struct slice aggregate = spoil(in, value);
    const bool made = aggregate_valid(aggregate, &parts) && !kernel_total_make(arguments, aggregate, &data);
    const uint8_t *const all[] = {totals.data, value.data, aggregate.data, data.data};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) free((void *)(uintptr_t)all[i]);
    return made;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct reader in = reader_over(data, size);
    const struct slice arguments = make_arguments(&in);
    const bool is_read = read_step(arguments), is_made = make_total(&in, arguments);
    check((is_read && is_made) || size);  // without a change the fuzzer must reach the end
    free((void *)(uintptr_t)arguments.data);
    return 0;
}
