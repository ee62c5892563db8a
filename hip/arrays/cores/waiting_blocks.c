#include "hip/arrays/cores/waiting_blocks.h"

#include <signal.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "client/profiler.h"
#include "hip/user/device/operations.inc"

// A launch is stuck after both, if blocks can't begin for lack of room.
enum { STUCK_ROUNDS = 256 };
#define STUCK_NS UINT64_C(3000000000)

static struct mycel_block_turn *turn_of(const struct kernel_cpu *seat)
{
    return (struct mycel_block_turn *)(void *)seat->stacks;
}

// A signal's handler may leave the job by a jump, but mustn't lose a mapping so.
static void open_seat(struct waiting_blocks *w, const struct mycel_code *code)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    uint8_t *stacks = kernel_memory_map(w->stack_bytes, false);
    if (stacks) (void)madvise(stacks, w->stack_bytes, MADV_NOHUGEPAGE);  // a thread uses a page or two
    const bool is_open = stacks && !kernel_cpu_open_on(&w->seats[w->seat_count], code->image, stacks);
    if (is_open) profiler_name_code(code->profile, w->seats[w->seat_count].memory, w->seats[w->seat_count].size);
    if (!is_open) kernel_memory_unmap(stacks, w->stack_bytes);
    w->seat_count += is_open;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!is_open) array_cores_lack_memory();
}

struct round {
    uint32_t waiting;  // blocks
    bool has_progressed, is_impatient;
};

static void take_turn(const struct waiting_blocks *w, uint32_t seat, const struct kernel_call *call, struct round *r)
{
    struct mycel_block_turn *turn = turn_of(&w->seats[seat]);
    const bool was_waiting = turn->is_waiting;
    turn->has_progressed = !was_waiting;
    turn->is_impatient = r->is_impatient;
    turn->reports_polls = w->watch.rounds_left > 0;
    const uint32_t resumed = seat ? turn->block : w->first_block;
    turn_of(w->seats)->block = was_waiting ? resumed : call->first_block;
    kernel_cpu_run(&w->seats[seat], call, 1, false);
    r->has_progressed |= turn->has_progressed;
    r->is_impatient |= turn->is_impatient;
    r->waiting += turn->is_waiting;
}

void waiting_blocks_run(struct waiting_blocks *w, const struct array_operation *op, const struct array_blocks *blocks,
                        const struct kernel_cpu *image, struct kernel_call *call)
{
    const struct kernel_signature *s = &op->code->bundle.signature;
    const uint32_t threads = s->block_x * s->block_y * MAX(s->block_z, 1);
    struct round r = {0};
    uint32_t begun = 0, idle_rounds = 0;
    uint64_t idle_since_ns = 0;
    w->room = WAITING_PROCESSORS * (WAITING_THREADS / MAX(threads, WAITING_BLOCK_LEAST));
    w->stack_bytes = (uint64_t)threads * (KERNEL_CPU_STACKS / KERNEL_BLOCK_MAX);
    w->seats[0] = *image;
    w->seat_count = 1;
    *turn_of(image) = (struct mycel_block_turn){0};
    do {
        r = (struct round){.is_impatient = r.is_impatient};
        for (uint32_t seat = 0; seat < w->seat_count; seat++)
            if (turn_of(&w->seats[seat])->is_waiting) take_turn(w, seat, call, &r);
        for (uint32_t seat = 0; begun < blocks->count && r.waiting < w->room; begun++) {
            while (seat < w->seat_count && turn_of(&w->seats[seat])->is_waiting) seat++;
            if (seat == w->seat_count) open_seat(w, op->code);
            call->first_block = array_block_at(blocks, begun);
            if (!seat) w->first_block = call->first_block;
            take_turn(w, seat, call, &r);
        }
        idle_rounds = r.has_progressed || begun == op->blocks ? 0 : idle_rounds + 1;
        if (idle_rounds == 1) idle_since_ns = array_clock_ns();
        if (idle_rounds > STUCK_ROUNDS && array_clock_ns() - idle_since_ns > STUCK_NS) array_cores_leave();
        if (r.waiting && begun == op->blocks)
            poll_watch_end_round(&w->watch, r.has_progressed, turn_of(image)->is_steady);
    } while (r.waiting);
}

void waiting_blocks_close(struct waiting_blocks *w)
{
    poll_watch_end(&w->watch);
    while (w->seat_count > 1) {
        struct kernel_cpu *seat = &w->seats[--w->seat_count];
        kernel_memory_unmap(seat->stacks, w->stack_bytes);
        kernel_cpu_close(seat);
    }
}
