// A leader whose two holders and two keepers send any messages, while the caller submits and closes. No message may end
// the caller's process.
#include "hip/arrays/leader/checkpoints.h"
#include "hip/arrays/leader/leader.h"
#include "hip/arrays/leader/plan.h"
#include "fuzz/array_messages.h"
#include "unit/hip/arrays/kernel.h"

enum { RANKS = 4, SIZE = 3 * 4096, EVENTS = 200 };

static struct leader leader;
static struct array_stream streams[RANKS];
static struct mycel_array *arrays[2];
static struct mycel_code *code;
static struct array_operation *returned;  // ADMITs and FORGETs never fail, so a queue submits them again
static uint64_t serial, now_ns, total;
static uint8_t data[SIZE];

static void on_finished(void *context, uint64_t finished)
{
    check(finished <= serial && !context);
}

static void on_failed(void *context, struct array_operation *ops, enum queue_loss loss, int err, const char *why)
{
    check(err && *why && !context && loss <= QUEUE_KEEPS);
    struct array_operation **end = &returned;
    while (*end) end = &(*end)->next;
    for (struct array_operation *op; (op = ops);) {
        ops = op->next;
        op->next = NULL;
        if (op->kind >= ARRAY_ADMIT) {
            *end = op;
            end = &op->next;
        } else
            array_operation_free(op);
    }
}

static void submit(struct array_operation *op)
{
    op->serial = ++serial;
    leader_add(&leader, op);
}

static void take_returned(void (*take)(struct array_operation *op))
{
    for (struct array_operation *op; (op = returned); take(op)) {
        returned = op->next;
        op->next = NULL;
    }
}

static void announce(enum array_operation_kind kind, struct mycel_array *a)
{
    struct array_operation *op = array_operation_new(kind, 1, 0);
    op->operands->array = array_hold(a);
    submit(op);
}

static void renew_array(int index)
{
    if (arrays[index]) announce(ARRAY_FORGET, arrays[index]);
    array_release(arrays[index]);
    announce(ARRAY_ADMIT, arrays[index] = array_new(SIZE, SIZE, 0, MEMORY_ADDRESS));
}

static void submit_any(uint8_t choice)
{
    struct mycel_call call = {
        code, {SIZE / 4, 1, 1}, 0, PARAMETERS, {[N].number = SIZE / 4, [REPEATS].number = 1, [WX].number = 1}};
    const enum array_operation_kind kind = (enum array_operation_kind)(choice / 2 % (ARRAY_READ + 1));
    const struct array_operand to = {.array = arrays[choice % 2]}, from = {.array = arrays[!(choice % 2)]};
    struct array_operation *op;
    char why[KERNEL_WHY_SIZE];
    call.values[FROM] = (struct mycel_value){MYCEL_VALUE_ARRAY, 0, from.array};
    call.values[TO] = (struct mycel_value){MYCEL_VALUE_ARRAY, 0, to.array};
    call.values[TOTAL] = (struct mycel_value){MYCEL_VALUE_SUM, 1, &total};
    check(!(kind ? array_transfer_new(kind, to, kind == ARRAY_COPY ? &from : NULL, SIZE, 0, &op, why)
                 : array_launch_new(&call, &op, why)));
    if (kind >= ARRAY_WRITE) op->data = data;
    op->has_targets = kind == ARRAY_LAUNCH && choice & 16 && !leader.audit_rate;
    if (op->has_targets) op->operands[TOTAL].target = array_hold(from.array);
    submit(op);
}

// Answers the greeting and each PING rightly, so that the input needn't find that out.
static void keep_up(uint32_t rank)
{
    struct leader_rank *p = &leader.ranks[rank];
    if (p->state == RANK_DISMISSED || streams[rank].has_failed) {
        leader_lose(&leader, rank, "is garbled");
        array_stream_free(&streams[rank]);
    }
    if (p->state == RANK_FREE)
        check(leader_join(&leader, &(struct leader_member){{(uint8_t)(rank / 2)}, .name = "p"}, rank % 2) == (int)rank);
    if (p->state == RANK_JOINED)
        leader_take(&leader, rank,
                    &(struct array_message){MESSAGE_GREETING, .greeting = {1, 1 << 20, 0}, .from = ARRAY_LEADER},
                    now_ns);
    // The long PINGs that measure a link would take most of the fuzzer's time.
    if (p->state == RANK_PINGED) {
        p->state = RANK_MEASURED;
        p->probes = INT32_MAX;
    }
    while (p->pongs < p->pings && p->state != RANK_DISMISSED)
        leader_take(&leader, rank, &(struct array_message){MESSAGE_PONG, .pong = {p->pongs + 1}, .from = ARRAY_LEADER},
                    now_ns);
    drop_messages(&leader.ranks[rank].out);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    struct reader in = reader_over(bytes, size);
    struct array_message l;
    if (!code) code = make_code(PROVEN);
    const uint8_t options = read_u8(&in);
    leader = (struct leader){.calls = {.finished = on_finished, .failed = on_failed},
                             .room = options % 2 << 20,
                             .audit_rate = options & 2 ? AUDIT_UNIT / 2 : 0};
    check(leader_open(&leader));
    leader_force_holders(&leader, 2, false);
    for (int i = 0; i < 2; i++) renew_array(i);
    for (uint32_t events = 0; events < EVENTS && in.at < in.size; events++) {
        const uint8_t what = read_u8(&in);
        const uint32_t rank = what % RANKS;
        now_ns += UINT64_C(1) << what % 32;
        for (int turn = 0; turn < 3; turn++) {
            for (uint32_t k = 0; k < RANKS; k++) keep_up(k);
            leader_seek_keepers(&leader, false);
            (void)leader_advance(&leader, now_ns);
            take_returned(submit);
        }
        const uint64_t usual[4] = {0, leader.ranks[rank].done + 1, SIZE / 3, (uint64_t)(what / RANKS % 8) << 24};
        if (what < 192) input_message(&in, &streams[rank], ARRAY_LEADER, usual);
        while (array_stream_next(&streams[rank], &l)) leader_take(&leader, rank, &l, now_ns);
        if (what >= 192 && what < 240) submit_any(what);
        if (what >= 240 && what < 248) renew_array(what % 2);
        if (what >= 248) leader_request_checkpoint(&leader);
    }
    leader_free(&leader);
    take_returned(array_operation_free);
    for (uint32_t rank = 0; rank < RANKS; rank++) array_stream_free(&streams[rank]);
    for (int i = 0; i < 2; i++) {
        array_release(arrays[i]);
        arrays[i] = NULL;
    }
    return 0;
}
