// Loops with audits, for the caller in a simulated world (caller.h).
#ifndef TESTS_UNIT_HIP_ARRAYS_AUDITED_LOOPS_H
#define TESTS_UNIT_HIP_ARRAYS_AUDITED_LOOPS_H

#include "hip/arrays/leader/checkpoints.h"
#include "hip/arrays/leader/plan.h"
#include "caller.h"

// Each of four holders has blocks and pages of a SMALL plate. A TINY one is quicker for a single holder.
enum { PERCENT = AUDIT_UNIT / 100, WIDTH = 8, TINY = 6 * WIDTH, SMALL = 514 * WIDTH };

static uint64_t launched;  // in this world

static void set_audits(uint64_t seed, uint32_t holders, uint32_t percent)
{
    leader_force_holders(&w.leader, holders, true);
    w.leader.audit_rate = percent * PERCENT;
    memcpy(w.leader.secret, &seed, sizeof seed);
    launched = 0;
}

static void open_with_audits(uint64_t seed, uint32_t members, uint32_t holders, uint64_t elements, uint32_t percent)
{
    world_open(seed, members, true, elements, 0);
    set_audits(seed, holders, percent);
}

static void trust_all(void)
{
    for (struct member *m = w.members; m < w.members + w.count; m++) m->who.standing.confirmed = 100;
}

static void conclude(void)
{
    struct array_operation *op = array_operation_new(ARRAY_RESERVE, 0, 0);
    op->concludes = true;
    submit(op);
    run_all();
}

static void heat(uint64_t launches, bool has_totals)
{
    for (; launches && !w.failure[0]; launches--, launched++)
        launch(PROVEN, (int)(launched % 2), !(launched % 2), stencil(WIDTH, w.elements / WIDTH), 0, has_totals);
}

// Each is a launch and a checkpoint. The leader isn't idle for long meanwhile, so it makes no other ones.
static void run_intervals(uint64_t count)
{
    for (; count && !w.failure[0]; count--) {
        heat(1, false);
        run_all();
        leader_request_checkpoint(&w.leader);
        transfer(ARRAY_FILL, 2, 0, 4, 0, 0);
        run_all();
        while (leader_is_saving(&w.leader)) tick();
    }
}

// Until then, each interval that may be the last is audited.
static void pass_first_audits(void)
{
    heat(1, true);
    run_all();
    run_intervals(1);
}

// The member of a holder in the plan, which exists once a write has reached the holders.
static struct member *holder_at(uint32_t place)
{
    transfer(ARRAY_FILL, 2, 0, 4, 0, 0);
    run_all();
    return w.nodes[leader_rank_at(&w.leader, place)].member;
}

#endif
