// The leader and its holders' copies in a simulated world: random programs without races, whose accesses change, equal
// a serial run whatever the order of letters and threads, and whoever is lost or joins. Pages have their real rights.
#include "unit_test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "arrays/copies.h"
#include "arrays/leader.h"
#include "core/philox.h"

enum { ARRAYS = 4, HOLDERS = 7, SIZE = 150001, BLOCK = 8, THREADS = 2, PIECE = 4096 };  // SIZE is a prime
enum { FROM, TO, STRIDE, READ_AT, WRITE_AT, TOTAL, PARAMETERS };

struct thread {
    uint64_t next, end;  // threads of the grid, or bytes
    int stage;
    uint8_t value;
};

struct holder {
    bool is_there;
    struct array_copies copies;
    struct array_stream in, at_leader;
    struct thread threads[THREADS];
    uint64_t total;
};

struct expected {
    struct expected *next;
    uint64_t serial;
    size_t size;
    uint8_t *got, wanted[];
};

static struct world {
    struct rng rng;
    struct leader leader;
    struct holder holders[ARRAY_HOLDERS_MAX];
    struct mycel_code *code;
    struct mycel_array *arrays[ARRAYS];
    uint8_t twins[ARRAYS][SIZE];
    struct expected *expected;
    uint64_t now_ns, serial, finished, memory;
    uint32_t present, loss_odds;
    bool garbles, has_race, is_parallel;
    char failure[ARRAY_WHY_SIZE];
} w;

static uint64_t below(uint64_t bound)
{
    return rng_below(&w.rng, bound);
}

// ---- the caller ----

static void on_finished(void *context, uint64_t serial)
{
    assert_true(serial > w.finished);
    w.finished = serial;
    for (struct expected **at = &w.expected, *e; (e = *at);) {
        if (e->serial != serial) {
            at = &e->next;
            continue;
        }
        if (!w.garbles && !w.has_race) assert_memory_equal(e->got, e->wanted, e->size);
        *at = e->next;
        free(e->got);
        free(e);
    }
}

static void on_failed(void *context, struct array_operation *ops, int err, const char *why)
{
    snprintf(w.failure, sizeof w.failure, "%s", why);
    for (struct array_operation *next; ops; ops = next) {
        next = ops->next;
        array_operation_free(ops);
    }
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
    w.arrays[index] = array_new(SIZE, SIZE + (index & 1) * 15, 0, true);
    memset(w.twins[index], 0, SIZE);
    announce(ARRAY_ADMIT, index);
}

static void transfer(enum array_operation_kind kind, int to, uint64_t at, uint64_t size)
{
    const int from = (to + 1) % ARRAYS;
    const struct array_operand source = {.array = w.arrays[from], .number = below(SIZE - size + 1)};
    struct array_operation *op;
    char why[KERNEL_WHY_SIZE];
    assert_int_equal(array_transfer_new(kind, (struct array_operand){.array = w.arrays[to], .number = at},
                                        kind == ARRAY_COPY ? &source : NULL, size, 0, &op, why),
                     MYCEL_OK);
    op->byte = (uint8_t)below(3);
    if (kind == ARRAY_FILL) memset(w.twins[to] + at, op->byte, size);
    if (kind == ARRAY_COPY) memcpy(w.twins[to] + at, w.twins[from] + source.number, size);
    for (uint64_t k = 0; kind == ARRAY_WRITE && k < size; k++) w.twins[to][at + k] = (uint8_t)(k * 7 + w.serial);
    if (kind >= ARRAY_WRITE) op->data = expect(w.twins[to] + at, size);
    if (kind == ARRAY_WRITE) memcpy(op->data, w.twins[to] + at, size);
    submit(op);
}

static uint8_t compute(uint8_t read, uint64_t thread)
{
    return (uint8_t)(read * 5 + thread + 1);
}

// Thread i writes to[(i * stride + write_at) % SIZE], of from[(i * stride + read_at) % SIZE].
static void launch(int from, int to, uint64_t over, uint64_t stride, uint64_t read_at, uint64_t write_at)
{
    uint64_t total = 0;
    struct array_operation *op;
    char why[KERNEL_WHY_SIZE];
    for (uint64_t i = 0; i < over; i++)
        total += w.twins[to][(i * stride + write_at) % SIZE] = compute(w.twins[from][(i * stride + read_at) % SIZE], i);
    const bool has_total = w.has_race || !below(3);
    const struct mycel_call call = {
        w.code,
        {over, 1, 1},
        below(20) || w.is_parallel ? 0 : MYCEL_CALL_SERIAL,
        PARAMETERS,
        {[FROM] = {MYCEL_VALUE_ARRAY, 0, w.arrays[from]},
         [TO] = {MYCEL_VALUE_ARRAY, 0, w.arrays[to]},
         [STRIDE].number = stride,
         [READ_AT].number = read_at,
         [WRITE_AT].number = write_at,
         [TOTAL] = {has_total ? MYCEL_VALUE_SUM : MYCEL_VALUE_ARRAY, has_total, has_total ? expect(&total, 8) : NULL}}};
    assert_int_equal(array_launch_new(&call, &op, why), MYCEL_OK);
    submit(op);
}

static void add_random_loop(void)
{
    const int a = (int)below(ARRAYS), b = (a + 1 + (int)below(ARRAYS - 1)) % ARRAYS;
    const uint64_t over = 1 + below(120), strides[] = {SIZE / over, SIZE / over, 1, 1 + below(SIZE - 1)};
    const uint64_t stride = MIN(strides[below(4)], SIZE - 1), read_at = below(SIZE) * below(2),
                   write_at = below(SIZE) * below(2);
    for (uint64_t k = below(9); k-- > 0;) launch(k % 2 ? a : b, k % 2 ? b : a, over, stride, read_at, write_at);
    const uint64_t size = 1 + below(below(2) ? SIZE : 100), what = below(7);
    if (what < 4) transfer((enum array_operation_kind)(ARRAY_FILL + what), a, below(SIZE - size + 1), size);
    if (what == 4) renew_array(a);
}

// ---- holders ----

// False: the thread waits.
static bool reach(struct holder *h, const struct mycel_array *a, uint64_t offset, bool writes)
{
    for (;;) {
        const enum array_chunk_state state = array_copies_state(&h->copies, a, offset);
        if (state == CHUNK_OWN || state == CHUNK_TWINNED || (state == CHUNK_SHARED && !writes)) return true;
        const enum array_trap_answer answer = array_copies_trap(&h->copies, (uintptr_t)(a->memory.bytes + offset));
        assert_int_not_equal(answer, TRAP_STRAY);
        if (answer == TRAP_WAIT) return false;
    }
}

// A thread writes a passing value first, which another holder may get with the chunk.
static void step_launch(struct holder *h, struct thread *t)
{
    const struct array_operand *o = h->copies.run->operands;
    const uint64_t place = t->next * o[STRIDE].number + o[t->stage ? WRITE_AT : READ_AT].number;
    const struct mycel_array *a = o[t->stage ? TO : FROM].array;
    if (!reach(h, a, place % SIZE, t->stage)) return;
    if (!t->stage) t->value = compute(a->memory.bytes[place % SIZE], t->next + (w.has_race ? w.leader.rollbacks : 0));
    if (t->stage) a->memory.bytes[place % SIZE] = t->stage == 1 ? (uint8_t)below(256) : t->value;
    if (++t->stage < 3) return;
    h->total += t->value;
    t->stage = 0;
    t->next++;
}

static void step_transfer(struct holder *h, struct thread *t)
{
    const struct array_operation *op = h->copies.run;
    const uint64_t size = MIN(PIECE, t->end - t->next);
    uint8_t *bytes[2] = {0};
    for (uint32_t i = 0; i < op->count; i++) {
        const struct array_operand *o = &op->operands[i];
        if (!reach(h, o->array, o->number + t->next, !i) || !reach(h, o->array, o->number + t->next + size - 1, !i))
            return;
        bytes[i] = o->array->memory.bytes + o->number + t->next;
    }
    if (bytes[0] && bytes[1]) memcpy(bytes[0], bytes[1], size);
    if (bytes[0] && !bytes[1]) memset(bytes[0], op->byte, size);
    t->next += size;
}

// As soon as all that is left of a launch is allowed, which is earlier than a proof would say.
static void try_borders(struct holder *h)
{
    const struct array_operand *o = h->copies.run->operands;
    for (const struct thread *t = h->threads; t < h->threads + THREADS; t++) {
        for (uint64_t i = t->next; i < t->end; i++) {
            for (int writes = 0; writes < 2; writes++) {
                const uint64_t at = (i * o[STRIDE].number + o[writes ? WRITE_AT : READ_AT].number) % SIZE;
                if (!array_copies_allow(&h->copies, o[writes ? TO : FROM].array, (struct kernel_range){at, at + 1},
                                        writes))
                    return;
            }
        }
    }
    array_copies_send_borders(&h->copies);
}

static void step_run(struct holder *h)
{
    const struct array_operation *op = h->copies.run;
    if (h->copies.company == RUN_BORDERS_FIRST && !h->copies.has_sent_borders && below(4)) try_borders(h);
    struct thread *t = &h->threads[below(THREADS)];
    for (uint64_t steps = 1 + below(40); steps && t->next < t->end; steps--)
        (op->kind == ARRAY_LAUNCH ? step_launch : step_transfer)(h, t);
    if (h->threads[0].next == h->threads[0].end && h->threads[1].next == h->threads[1].end)
        array_copies_end_run(&h->copies, 1000, (struct slice){(uint8_t *)&h->total, op->has_totals ? 8 : 0}, NULL);
}

static void take_letter(struct holder *h)
{
    struct array_letter l;
    if ((h->copies.run && !h->copies.company) || h->copies.has_sent_borders || !array_stream_next(&h->in, &l)) return;
    if (l.type == LETTER_RESET && h->copies.run) array_copies_end_run(&h->copies, 0, (struct slice){0}, "stopped");
    if (l.type == LETTER_HELLO)
        array_stream_put(&h->copies.out,
                         (struct array_letter){l.type, .number = 1, .at = w.memory, .count = 4096 << below(5)});
    else
        array_copies_take(&h->copies, &l);
    if (h->copies.failure && !w.garbles)
        fail_msg("a holder has failed at a letter of type %d: %s", l.type, h->copies.failure);
    if (l.type != LETTER_RUN || !h->copies.run) return;
    const struct array_operation *op = h->copies.run;
    const uint64_t each = op->code ? BLOCK : ARRAY_PIECE, begin = h->copies.first * each;
    const uint64_t end = MIN(begin + h->copies.count * each, op->code ? op->over[0] : op->size);
    h->threads[0] = (struct thread){.next = begin, .end = (begin + end) / 2};
    h->threads[1] = (struct thread){.next = (begin + end) / 2, .end = end};
    h->total = 0;
}

// ---- the world ----

static void move_bytes(struct array_stream *from, struct array_stream *to, bool garbles)
{
    const struct slice pending = array_stream_pending(from);
    const size_t most = below(4) ? pending.size : below(pending.size + 1), size = MIN(most, 300000);
    if (!size) return;
    uint8_t *bytes = memcpy(array_stream_room(to, size), pending.data, size);
    if (garbles && !below(30)) bytes[below(MIN(size, 50))] ^= (uint8_t)(1 << below(8));
    to->frames.size += size;
    array_stream_take(from, size);
}

static void lose(uint32_t number)
{
    struct holder *h = &w.holders[number];
    leader_lose(&w.leader, number, "was lost");
    array_copies_free(&h->copies);
    array_stream_free(&h->in);
    array_stream_free(&h->at_leader);
    h->is_there = false;
    w.present--;
}

static void tick(uint32_t most)
{
    const uint32_t number = (uint32_t)below(most);
    struct holder *h = &w.holders[number];
    struct array_letter l;
    w.now_ns += below(below(500) ? 200000 : 100000000);
    if (w.present < most && !below(w.present ? 300 : 5)) w.holders[leader_join(&w.leader, "p")].is_there = ++w.present;
    if (h->is_there) {
        if (below(2)) move_bytes(&w.leader.directory.out[number], &h->in, false);
        for (uint64_t count = below(6); count; count--) take_letter(h);
        if (h->copies.run && !h->copies.failure) step_run(h);
        if (below(2)) move_bytes(&h->copies.out, &h->at_leader, w.garbles);
        while (below(8) && leader_listens(&w.leader, number) && array_stream_next(&h->at_leader, &l))
            leader_take(&w.leader, number, &l, w.now_ns);
        const bool is_broken = h->at_leader.has_failed || h->copies.failure;
        if (w.leader.holders[number].is_garbled) assert_true(w.garbles);
        if (is_broken || w.leader.holders[number].state == HOLDER_DISMISSED || (w.loss_odds && !below(w.loss_odds)))
            lose(number);
    }
    if (below(2)) (void)leader_advance(&w.leader, w.now_ns);
}

static void run_all(uint32_t most)
{
    for (uint32_t ticks = 0; w.finished < w.serial && !w.failure[0]; ticks++) {
        if (ticks == 20000 && w.garbles) leader_fail(&w.leader, MYCEL_CANCELLED, "a letter never ended");
        assert_true(ticks < 2000000);
        tick(most);
    }
}

static void world_open(uint64_t seed, uint32_t forced)
{
    static struct kernel_bundle b = {.signature = {.name = "k", .block_x = BLOCK, .block_y = 1, .count = PARAMETERS}};
    static const char *const names[PARAMETERS] = {"from", "to", "stride", "read_at", "write_at", "total"};
    struct slice bytes;
    memset(&w, 0, sizeof w);
    w.rng = rng_from(seed, 0);
    w.now_ns = 1;
    w.memory = UINT64_C(1) << 30;
    w.leader.calls = (struct leader_calls){on_finished, on_failed, NULL};
    w.leader.spread.forced = forced;
    b.source.data = (const uint8_t *)"";
    for (int i = 0; i < PARAMETERS; i++) {
        struct kernel_parameter *p = &b.signature.parameters[i];
        *p = (struct kernel_parameter){
            .type = i <= TO ? KERNEL_U8 : KERNEL_U64, .pointer = i <= TO || i == TOTAL, .constant = i == FROM};
        snprintf(p->name, sizeof p->name, "%s", names[i]);
    }
    assert_int_equal(kernel_bundle_write(&b, &bytes), CORE_ERR_OK);
    assert_int_equal(array_code_new(bytes, &w.code), CORE_ERR_OK);
    free((void *)(uintptr_t)bytes.data);
    for (int i = 0; i < ARRAYS; i++) renew_array(i);
}

static void world_close(void)
{
    leader_fail(&w.leader, MYCEL_CANCELLED, "the end");
    for (uint32_t number = 0; number < ARRAY_HOLDERS_MAX; number++)
        if (w.holders[number].is_there) lose(number);
    leader_free(&w.leader);
    for (int i = 0; i < ARRAYS; i++) {
        assert_int_equal(w.arrays[i]->users, 1);
        array_release(w.arrays[i]);
    }
    assert_int_equal(w.code->users, 1);
    array_code_release(w.code);
    for (struct expected *e; (e = w.expected); free(e)) {
        w.expected = e->next;
        free(e->got);
    }
}

static void run_random_program(uint32_t most)
{
    for (int loop = 0; loop < 25 && !w.failure[0]; loop++) {
        add_random_loop();
        if (!below(4)) run_all(most);
    }
    for (int i = 0; i < ARRAYS && !w.failure[0]; i++) transfer(ARRAY_READ, i, 0, SIZE);
    run_all(most);
}

// ---- tests ----

static uint64_t seeds(uint64_t usual)
{
    return getenv("MYCEL_FULL") ? 30 * usual : usual;
}

static void random_programs_equal_a_serial_run(void **state)
{
    uint64_t rollbacks = 0, checkpoints = 0, changes = 0, exchanged = 0, overlaps = 0, given_up = 0;
    for (uint64_t seed = 0; seed < seeds(60); seed++) {
        const uint32_t most = (uint32_t[]){1, 2, 3, HOLDERS, 3}[seed % 5];
        world_open(seed, seed % 5 == 4 ? 0 : most);
        w.loss_odds = seed % 2 ? 3000 : 0;
        if (seed % 10 == 4) w.memory = 3 * (uint64_t)SIZE;  // they must spread
        run_random_program(most);
        if (w.failure[0] && (!w.loss_odds || !strstr(w.failure, "without progress")))
            fail_msg("seed %llu: %s", (unsigned long long)seed, w.failure);
        given_up += w.failure[0] != 0;
        rollbacks += w.leader.rollbacks;
        checkpoints += w.leader.checkpoints;
        overlaps += w.leader.overlaps;
        changes += w.leader.changes;
        exchanged += w.leader.directory.exchanged;
        world_close();
    }
    assert_true(rollbacks && checkpoints && changes && exchanged && overlaps && given_up < seeds(60) / 20);
}

// The first loop makes all share everything. A stencil then leaves each holder its half and a border.
static void only_borders_travel(void **state)
{
    world_open(1, 2);
    w.is_parallel = true;
    while (w.leader.spread.plan.count < 2) launch(0, 1, 100, 1499, 0, 0), run_all(2);
    for (int k = 0; k < 4; k++) launch(k % 2, !(k % 2), 100, 77777, 5, 0);
    for (int round = 0; round < 2; round++) {
        w.leader.directory.exchanged = 0;
        for (int k = 0; k < 20; k++) launch(k % 2, !(k % 2), 96, 1500, 1500, 0);

        run_all(2);
    }
    assert_in_range(w.leader.directory.exchanged, 1, 20 * 2 * 12 * 76);  // a chunk has 11 of the written bytes
    for (uint32_t number = 0; number < 2; number++)
        assert_in_range(w.holders[number].copies.bytes, 1, 2 * SIZE * 3 / 4);
    world_close();
}

static void two_holders_that_write_one_byte_have_a_race(void **state)
{
    world_open(2, 2);
    w.is_parallel = true;
    while (w.leader.spread.plan.count < 2) launch(0, 1, 100, 1499, 0, 0), run_all(2);
    launch(0, 1, 16, 1, 0, 40);  // both get the chunk
    launch(0, 1, 16, 0, 0, 77);
    run_all(2);
    assert_non_null(strstr(w.failure, "has a race: blocks on p and on p give to[77] different values"));
    world_close();
}

static void a_total_that_differs_after_a_loss_is_a_race(void **state)
{
    world_open(3, 1);
    w.has_race = true;
    launch(0, 1, 10, 1, 0, 0);
    run_all(1);
    lose(0);
    launch(1, 0, 10, 1, 0, 0);
    run_all(1);
    assert_non_null(strstr(w.failure, "gave another result when it ran again"));
    world_close();
}

static void garbled_letters_harm_only_results(void **state)
{
    for (uint64_t seed = 0; seed < seeds(40); seed++) {
        world_open(seed, 3);
        w.garbles = true;
        run_random_program(3);
        world_close();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_programs_equal_a_serial_run),
        cmocka_unit_test(only_borders_travel),
        cmocka_unit_test(two_holders_that_write_one_byte_have_a_race),
        cmocka_unit_test(a_total_that_differs_after_a_loss_is_a_race),
        cmocka_unit_test(garbled_letters_harm_only_results),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
