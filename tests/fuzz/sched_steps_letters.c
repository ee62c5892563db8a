// Letters of steps that are spoilt, repeated or sent by the wrong member, in the midst of steps of every kind. No
// machine may crash or leak, and if no letter was changed the total must be right.
#include "fuzz/input.h"
#include "unit/sched/steps/trio.h"

static struct reader in;
static bool changed;

static void tamper(struct trio_message *m)
{
    const uint8_t how = read_u8(&in) % 8;
    if (how == 1) {
        struct trio_message again = *m;
        trio_deliver(&again);
    }
    changed |= how >= 2 && how <= 5;
    if (how == 2) m->m.step.size = m->m.bulk.size = input_spoil(&in, m->bytes, m->m.bulk.size, TRIO_BYTES);
    if (how == 3) m->from = read_u8(&in) % TRIO;
    if (how == 4) m->to = read_u8(&in) % TRIO;
    if (how != 5) return;
    struct trio_message first = *m;
    first.m.bulk.size = read_u8(&in) % (m->m.bulk.size + 1);
    first.m.step.size = input_number(&in, m->m.step.size);
    trio_deliver(&first);
    m->m.bulk.size -= first.m.bulk.size;
    memmove(m->bytes, m->bytes + first.m.bulk.size, m->m.bulk.size);
    m->m.step.offset = input_number(&in, first.m.bulk.size);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint32_t inputs[] = {1, 2, 3};
    static const struct steps_collection output = {.number = 3};
    const struct slice work = {(const uint8_t *)"work", 4};
    const struct steps_step steps[] = {
        {.inputs = inputs, .input_count = 1},
        {.work = work, .inputs = inputs, .input_count = 2, .outputs = &output, .output_count = 1},
        {.work = work, .inputs = inputs + 2, .input_count = 1},
        {.work = work, .program = 1},
        {.work = work, .inputs = inputs, .input_count = 1, .each = true},
    };
    in = reader_over(data, size);
    changed = false;
    trio_open();
    trio.tamper = tamper;
    for (uint32_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        struct steps_step step = steps[i];
        step.number = i + 1;
        step.shards = TRIO_SHARDS;
        if (read_u8(&in) == 1)
            steps_dropped(trio.machines[2], &(struct steps_caller){trio_id(0), TRIO_CONNECTION}, 0,
                          (struct steps_range){0, 5});
        const bool ended = trio_step(&step, 20);
        const uint64_t total = step.work.size && !step.each ? (1 << TRIO_SHARDS) - 1 : 0;
        check(changed || (ended && trio.outcome == STEPS_OK && trio.total == total && !trio.malformed));
    }
    trio_close();
    return 0;
}
