// The caller in a simulated world (world.h). It keeps twins of its arrays, which a serial run changes, and compares all
// that it reads with them.
#ifndef TESTS_UNIT_HIP_ARRAYS_CALLER_H
#define TESTS_UNIT_HIP_ARRAYS_CALLER_H

#include "hip/arrays/leader/plan.h"
#include "world.h"

enum { NO_ARRAY = -1 };

// ---- operations ----

static void on_finished(void *context, uint64_t serial)
{
    assert_true(serial > w.finished);
    w.finished = serial;
    recruiter_note_progress(&w.recruiter);
    for (struct expected **at = &w.expected, *e; (e = *at);) {
        if (e->serial != serial) {
            at = &e->next;
            continue;
        }
        const bool is_wrong = !w.garbles && !w.has_race && memcmp(e->got, e->wanted, e->size) != 0;
        if (is_wrong && !w.counts_wrong_values) fail_msg("operation %llu is wrong", (unsigned long long)serial);
        w.wrong_values += is_wrong;
        *at = e->next;
        free(e->got);
        free(e);
    }
}

static void on_failed(void *context, struct array_operation *ops, enum queue_loss loss, int err, const char *why)
{
    snprintf(w.failure, sizeof w.failure, "%s", why);
    w.loss = loss;
    w.finished = w.serial;
    for (struct array_operation *next; ops; ops = next) {
        next = ops->next;
        array_operation_free(ops);
    }
}

static void on_warned(void *context, enum array_warning kind, const char *text)
{
    w.warning_kind = kind;
    snprintf(w.warning, sizeof w.warning, "%s", text);
}

static void on_reported(void *context, const char *text)
{
    snprintf(w.report, sizeof w.report, "%s", text);
    w.reports++;
}

static void submit(struct array_operation *op)
{
    op->serial = ++w.serial;
    leader_add(&w.leader, op);
}

// Returns the memory for the next operation, which is freed as soon as that has run.
static void *expect(const void *wanted, size_t size)
{
    struct expected *e = malloc(sizeof *e + size);
    *e = (struct expected){w.expected, w.serial + 1, size, malloc(size)};
    memcpy(e->wanted, wanted, size);
    w.expected = e;
    return e->got;
}

static void announce(enum array_operation_kind kind, int index)
{
    struct array_operation *op = array_operation_new(kind, 1, 0);
    op->operands->array = array_hold(w.arrays[index]);
    submit(op);
}

static void renew_array(int index)
{
    if (w.arrays[index]) announce(ARRAY_FORGET, index);
    array_release(w.arrays[index]);
    free(w.twins[index]);
    w.arrays[index] = array_new(4 * w.elements, 4 * w.elements + (uint64_t)(index & 1) * 12, 0, MEMORY_ADDRESS);
    w.twins[index] = w.block_ns ? NULL : calloc(w.elements, 4);
    announce(ARRAY_ADMIT, index);
}

// `from` is that of a copy. Offsets and sizes are bytes.
static void transfer(enum array_operation_kind kind, int to, uint64_t at, uint64_t size, int from, uint64_t from_at)
{
    const struct array_operand source = {.array = w.arrays[from], .number = from_at};
    const size_t room = kind == ARRAY_WRITE && size <= 64 << 10 ? size : 0;
    uint8_t *twin = (uint8_t *)w.twins[to] + at;
    struct array_operation *op;
    char why[KERNEL_WHY_SIZE];
    assert_int_equal(array_transfer_new(kind, (struct array_operand){.array = w.arrays[to], .number = at},
                                        kind == ARRAY_COPY ? &source : NULL, size, room, &op, why),
                     MYCEL_OK);
    op->byte = (uint8_t)below(3);
    if (kind == ARRAY_FILL) memset(twin, op->byte, size);
    if (kind == ARRAY_COPY) memmove(twin, (uint8_t *)w.twins[from] + from_at, size);
    for (uint64_t k = 0; kind == ARRAY_WRITE && k < size; k++) twin[k] = (uint8_t)(k * 7 + k / 251 + w.serial);
    if (kind >= ARRAY_WRITE && !room) op->data = expect(twin, size);
    if (kind == ARRAY_WRITE) memcpy(op->data, twin, size);
    submit(op);
}

static inline void read_whole(int index)
{
    transfer(ARRAY_READ, index, 0, 4 * w.elements, 0, 0);
}

// Runs it on the twins, which gives the total. Its place for that is NULL.
static struct array_operation *make_launch(enum proof proof, int from, int to, struct shape s, uint32_t flags,
                                           uint64_t *total)
{
    struct mycel_call call = {w.codes[proof], {s.over[0], s.over[1], 1}, flags, .count = PARAMETERS};
    struct array_operation *op;
    char why[KERNEL_WHY_SIZE];
    s.numbers[N] = w.elements;
    uint32_t *written = to == NO_ARRAY ? NULL : w.twins[to];
    const uint64_t sum = w.block_ns ? 0 : run_serially(&s, w.twins[from], written, proof == TALLYING);
    if (total) *total = sum;
    for (int i = 0; i < PARAMETERS; i++) call.values[i].number = s.numbers[i];
    call.values[FROM] = (struct mycel_value){MYCEL_VALUE_ARRAY, 0, w.arrays[from]};
    call.values[TO] = (struct mycel_value){MYCEL_VALUE_ARRAY, 0, to == NO_ARRAY ? NULL : w.arrays[to]};
    call.values[TOTAL] =
        total ? (struct mycel_value){MYCEL_VALUE_SUM, 1, NULL} : (struct mycel_value){.kind = MYCEL_VALUE_ARRAY};
    if (array_launch_new(&call, &op, why)) fail_msg("%s", why);
    op->launch = ++op->code->queued;
    return op;
}

static void launch(enum proof proof, int from, int to, struct shape s, uint32_t flags, bool has_total)
{
    uint64_t total;
    struct array_operation *op = make_launch(proof, from, to, s, flags, has_total ? &total : NULL);
    if (has_total) op->operands[TOTAL].data = expect(&total, 8);
    submit(op);
}

// Its total is added to the 8 bytes at an offset of the array `target`.
static inline void launch_into(enum proof proof, int from, int to, struct shape s, int target, uint64_t offset)
{
    uint64_t total, before;
    struct array_operation *op = make_launch(proof, from, to, s, 0, &total);
    memcpy(&before, (uint8_t *)w.twins[target] + offset, 8);
    memcpy((uint8_t *)w.twins[target] + offset, &(uint64_t){before + total}, 8);
    op->has_targets = true;
    op->operands[TOTAL].target = array_hold(w.arrays[target]);
    op->operands[TOTAL].target_offset = offset;
    submit(op);
}

static inline void record_event(double *ms)
{
    struct array_operation *op = array_operation_new(ARRAY_MARK, 0, 0);
    op->data = ms;
    submit(op);
}

// Each cell takes the cells above and below it. The first and the last row stay.
static inline struct shape stencil(uint64_t width, uint64_t height)
{
    return (struct shape){
        {width, height - 2},
        {[REPEATS] = 1, [WX] = 1, [WY] = width, [W0] = width, [RX] = 1, [RY] = width, [APART] = 2 * width}};
}

// ---- opening and closing ----

// Without `forced`, the plan is the leader's choice. Each member is on its own host.
static void world_open(uint64_t seed, uint32_t count, bool is_forced, uint64_t elements, uint64_t block_ns)
{
    struct leader *l = &w.leader;
    memset(&w, 0, offsetof(struct world, nodes));
    memset(&w.heap, 0, sizeof w - offsetof(struct world, heap));
    for (uint32_t k = 0; k <= 2 * count; k++) {
        w.nodes[k < 2 * count ? k : CALLER] = (struct node){0};
        memset(w.arrivals[k < 2 * count ? k : CALLER], 0, sizeof *w.arrivals);
    }
    w.rng = rng_from(seed, 0);
    w.count = count;
    w.elements = elements;
    w.block_ns = block_ns;
    w.now_ns = 1;
    l->room = w.memory = UINT64_C(1) << 30;
    l->calls = (struct leader_calls){on_finished, on_failed, NULL, on_warned, on_reported, NULL, NULL};
    l->patience_ns = 600000 * MS;
    assert_true(leader_open(l));
    leader_force_holders(l, is_forced ? count : 0, is_forced);
    w.recruiter.leader = l;
    w.recruiter.hooks = (struct recruiter_hooks){list_members, open_channel, close_channel, on_waiting, NULL};
    w.nodes[CALLER].member = &w.caller;
    for (uint32_t k = 0; k < count; k++) {
        w.members[k] = (struct member){
            {{(uint8_t)k, [31] = 1}, .host = k + 1, .device = "cpu"}, .ranks = {-1, -1}, .wrong_until = UINT64_MAX};
        snprintf(w.members[k].who.name, LEADER_NAME_SIZE, "p%u", k);
    }
    for (enum proof proof = 0; proof < FORMS; proof++) w.codes[proof] = make_code(proof);
    for (int i = 0; i < (block_ns ? 2 : ARRAYS); i++) renew_array(i);
}

static void world_close(void)
{
    leader_fail(&w.leader, QUEUE_DROPS, MYCEL_CANCELLED, "the end");
    for (struct member *m = w.members; m < w.members + w.count; m++) {
        for (int keeps = 0; keeps < 2; keeps++)
            if (m->ranks[keeps] >= 0) lose((uint32_t)m->ranks[keeps]);
        retain_blobs(m, (struct slice){0});
    }
    recruiter_free(&w.recruiter);
    leader_free(&w.leader);
    for (int i = 0; i < ARRAYS && w.arrays[i]; i++) {
        assert_int_equal(w.arrays[i]->users, 1);
        array_release(w.arrays[i]);
        free(w.twins[i]);
    }
    for (enum proof proof = 0; proof < FORMS; proof++) {
        assert_int_equal(w.codes[proof]->users, 1);
        array_code_release(w.codes[proof]);
    }
    for (struct expected *e; (e = w.expected); free(e)) {
        w.expected = e->next;
        free(e->got);
    }
    while (w.events) free(w.heap[--w.events].frames.data);
    free(w.heap);
}

static inline void assert_says(const char *text, const char *part)
{
    if (!strstr(text, part)) fail_msg("'%s' lacks '%s'", text, part);
}

// More with --full, fewer under a sanitizer.
static inline uint64_t scaled(uint64_t usual)
{
    if (getenv("MYCEL_FULL")) return 20 * usual;
    return getenv("MYCEL_SAMPLE") ? usual / 4 : usual;
}

#endif
