// All that a run of programs reads from others: its description, manifests' times, a program's lines and memory, and
// the sums. A description that is accepted can be dealt and applied.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "runs/train/program/program_deal.h"
#include "runs/train/program/program_sum.h"
#include "runs/train/trainer.h"
#include "runs/train/update_code.h"
#include "llm/node/train/program/order.h"

enum { ELEMENTS_MOST = 2048, BYTES_MOST = 512 };

static struct run_spec spec;

static bool describe(struct reader *in)
{
    static const struct run_program valid = {.rules = PROGRAM_RULES_1_6,
                                             .visit_every = 70,
                                             .model = "net",
                                             .rows = 999,
                                             .step_rows = 4,
                                             .epoch_steps = 250,
                                             .steps = 600,
                                             .buffer_bytes = 5,
                                             .tensors = 2,
                                             .sizes = {3, 70},
                                             .identity = "{\"rate\":1}"};
    uint8_t bytes[BYTES_MOST];
    struct writer w = writer_over(bytes, sizeof bytes);
    spec.program = valid;
    program_write_field(&w, &spec, FIELD_PROGRAM);
    program_write_field(&w, &spec, FIELD_PROGRAM_RULES);
    struct reader r = reader_over(bytes, input_spoil(in, bytes, w.size, sizeof bytes));
    memset(&spec, 0, sizeof spec);
    if (program_read_field(&r, &spec, FIELD_PROGRAM)) return false;
    (void)program_read_field(&r, &spec, FIELD_PROGRAM_RULES);  // else it has the rules of 1.5
    program_describe(&spec);
    json_decref(program_order_json(&spec));
    return true;
}

static void deal(struct reader *in)
{
    static struct manifest m;
    manifest_genesis(&m, &spec, &(struct core_hash){0});
    m.member_count = 1 + read_u8(in) % 4;
    m.send_ms = read_u32(in);
    m.unread.range[0].from = read_u32(in) % spec.program.steps;
    m.first_step = m.unread.range[0].from;
    for (uint32_t i = 0; i < m.member_count; i++) {
        const uint8_t flags = read_u8(in);
        m.members[i] = (struct run_member){.slot = i, .fresh = flags & 1, .absent = flags >> 1 & 1};
        m.windows[i] = read_u16(in);
    }
    const struct program_deal d = program_deal(&m, &spec);
    check(d.dealt == d.steps[0] + d.steps[1] + d.steps[2] + d.steps[3] && d.dealt <= spec.program.epoch_steps);
}

// Any two contributions have a sum, whose prefix goes to the outer step.
static void add_shards(struct reader *in, struct slice bytes, int64_t *prefix)
{
    const struct shard_span span = update_shard_span(&spec, 2, read_u8(in) % 2);
    const struct work_reduce work = {
        .first = span.first, .elements = span.elements, .exact = span.exact, .bits = 10, .count = 2};
    const uint32_t bits = read_u8(in) % 2 ? SPARSE_BITS : 8;
    uint8_t shards[2][ELEMENTS_MOST] = {0}, sum[2 * ELEMENTS_MOST];
    for (size_t i = 0; i < sizeof shards && bytes.size; i++)
        shards[i % 2][i / 2] = bytes.data[bytes.size - 1 - i % bytes.size];
    const struct sum_input inputs[] = {{shards[0], bits, 1}, {shards[1], bits, 3}};
    check(program_sum_shard(&spec, &work, inputs, sum) == CORE_ERR_OK);
    check(sum_unpack(prefix, sum, work.bits, span.prefix) == CORE_ERR_OK);
}

static void apply(struct reader *in, struct slice memory)
{
    static struct program_outer outer;
    struct work_train work = {.elements = spec.elements, .gives_buffers = true};
    float state[ELEMENTS_MOST] = {0}, params[ELEMENTS_MOST] = {0}, momentum[ELEMENTS_MOST] = {0};
    int8_t update[ELEMENTS_MOST], next[PROGRAM_TENSORS_MAX];
    int64_t sums[ELEMENTS_MOST];
    if (memory.size) memcpy(state, memory.data, memory.size < sizeof state ? memory.size : sizeof state);
    memset(work.exponents, read_u8(in) % 81 - 60, spec.tensors);
    (void)program_quantise(&spec.program, &work, read_u8(in), state, update);
    for (uint64_t i = 0; i < spec.elements; i++) sums[i] = (int64_t)update[i];
    for (uint32_t lies = read_u8(in) % 16; lies > 0; lies--) {
        const uint64_t at = read_u16(in) % spec.elements;
        sums[at] = (int32_t)read_u32(in) / 256;  // sums have at most 24 bits
    }
    outer = (struct program_outer){.spec = &spec, .exponents = work.exponents};
    add_shards(in, memory, outer.prefix);
    check(program_outer_apply(&outer, sums, spec.elements, params, momentum) == CORE_ERR_OK);
    program_outer_exponents(&outer, next);
    check(run_exponents_sound(next, spec.tensors));
    program_state_write(&spec.program, params, state);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct reader in = reader_over(data, size);
    uint8_t text[BYTES_MOST] = "{\"steps\": 3, \"loss\": 2.5e100}";
    const size_t length = input_spoil(&in, text, strlen((const char *)text), sizeof text);
    const double loss = program_line_read((struct slice){text, length}).loss;
    check(loss >= -COMMIT_LOSS_MAX && loss <= COMMIT_LOSS_MAX);
    if (!describe(&in)) return 0;
    deal(&in);
    if (spec.elements <= ELEMENTS_MOST) apply(&in, (struct slice){data, size});
    return 0;
}
