// Follows each pair of lanes from the branch where they part until they meet again. A lane waits at a spot: a block, or
// the end of a loop whose head it goes back to. The lane at the earlier spot moves.
#include "hip/user/analysis/barriers.h"

struct spot {
    const struct flow_block *block;
    bool again;  // it is a loop's head, for the next iteration
};

struct pair {
    struct spot earlier, later;
    struct pair *next;
};

enum claim {
    IN_LANES,  // barriers hold in the vectoriser's order
    IN_WAVES,  // .. in any order
    IN_WARPS,  // threads wait, also at shuffles, only together with all that will wait again
};

// The arrays are by place.
struct proof {
    struct flow *f;
    enum claim claim;
    bool *waits;                    // in the block
    bool *will_wait, *will_matter;  // in the block or behind it; the latter has what a wait must come after
    uint8_t *seen;                  // a bit for each pair of spots
    struct pair *open;
};

// A loop repeats behind its last block; of loops that end together, the inner one first.
static uint64_t time_of(struct spot s)
{
    return s.again ? (uint64_t)s.block->last << 32 | (UINT32_MAX - s.block->place) : (uint64_t)s.block->place << 32;
}

static struct spot spot_after(const struct flow_block *b, uint32_t edge)
{
    return (struct spot){b->after[edge], b->after[edge]->place <= b->place};
}

static void add_pair(struct proof *p, struct spot a, struct spot b)
{
    if (time_of(a) == time_of(b)) return;  // they have met
    const struct pair pair = time_of(a) < time_of(b) ? (struct pair){a, b, p->open} : (struct pair){b, a, p->open};
    const size_t row = 2 * (size_t)pair.earlier.block->place + pair.earlier.again;
    const size_t bit = (row * p->f->block_count + pair.later.block->place) * 2 + pair.later.again;
    if (p->seen[bit / 8] >> bit % 8 & 1) return;
    p->seen[bit / 8] |= (uint8_t)(1 << bit % 8);
    p->open = ir_allocate(p->f->m, 1, sizeof pair);
    *p->open = pair;
}

static void spread_backwards(const struct flow *f, bool *has)
{
    for (bool grown = true; grown;) {
        grown = false;
        for (uint32_t at = f->block_count; at-- > 0;)
            for (uint32_t k = 0; k < f->order[at]->after_count && !has[at]; k++)
                grown |= has[at] = has[f->order[at]->after[k]->place];
    }
}

static bool traps(const struct flow_block *b)
{
    return flow_is(&b->code[b->size - 1], "unreachable");
}

static void find_work(struct proof *p)
{
    const struct flow *f = p->f;
    for (const struct flow_instruction *i = f->code; i < f->code + f->code_size; i++) {
        const bool waits = flow_calls(i, "@mycel_barrier") || (p->claim == IN_WARPS && flow_calls(i, "@mycel_shuffle"));
        const bool works = flow_is(i, "store atomicrmw cmpxchg") || (flow_is(i, "call") && ir_among(i->type, "void"));
        p->will_wait[i->block->place] = p->waits[i->block->place] |= waits;
        p->will_matter[i->block->place] |=
            p->claim == IN_WARPS ? waits : works && (p->claim == IN_LANES || !traps(i->block));
    }
    spread_backwards(f, p->will_wait);
    spread_backwards(f, p->will_matter);
}

static void part_lanes(struct proof *p)
{
    for (uint32_t at = 0; at < p->f->block_count; at++) {
        const struct flow_block *b = p->f->order[at];
        for (uint32_t k = 1; k < b->after_count && !uniformity_branches_alike(b); k++)
            for (uint32_t other = 0; other < k; other++)
                if (p->claim == IN_LANES ||
                    (p->will_matter[b->after[k]->place] && p->will_matter[b->after[other]->place]))
                    add_pair(p, spot_after(b, k), spot_after(b, other));
    }
}

static bool holds(struct flow *f, enum claim claim)
{
    const size_t count = f->block_count;
    bool *flags = ir_allocate(f->m, 3 * count, 1);
    struct proof p = {
        .f = f, .claim = claim, .waits = flags, .will_wait = flags + count, .will_matter = flags + 2 * count};
    find_work(&p);
    if (!p.will_wait[0]) return true;
    p.seen = ir_allocate(f->m, count * count / 2 + 1, 1);
    for (part_lanes(&p); p.open;) {
        const struct pair pair = *p.open;
        const struct flow_block *b = pair.earlier.block;
        const uint32_t later = pair.later.block->place;
        p.open = pair.next;
        // In any order, what a lane has done since they parted may come after the other's barrier.
        if (claim != IN_WAVES && !p.will_matter[later]) continue;
        if (pair.earlier.again) {
            add_pair(&p, (struct spot){b, false}, pair.later);
            continue;
        }
        if (p.waits[b->place] || (claim == IN_WAVES && !b->after_count && !traps(b) && p.will_wait[later]))
            return false;
        for (uint32_t k = 0; k < b->after_count; k++) add_pair(&p, spot_after(b, k), pair.later);
    }
    return true;
}

bool barriers_hold(struct flow *f)
{
    return holds(f, IN_LANES);
}

static bool shuffles_have_all_lanes(const struct flow *f)
{
    for (const struct flow_instruction *i = f->code; i < f->code + f->code_size; i++)
        if (flow_calls(i, "@mycel_shuffle") && uniformity_lanes_of(i->block)->place) return false;
    return true;
}

static void prove_or_fail(struct ir *m, struct slice module, uint32_t threads, struct kernel_convergence *found)
{
    struct flow f;
    if (setjmp(m->failure)) return;
    ir_open(m, module);
    flow_read(&f, m, "@mycel_one_thread");
    uniformity_find(&f, 32);
    if (holds(&f, IN_WARPS))
        found->warps = threads % 32 == 0 && shuffles_have_all_lanes(&f) ? KERNEL_WARPS_WHOLE : KERNEL_WARPS_THINNED;
    if (!holds(&f, IN_WAVES)) return;
    found->wave_most = 32;
    flow_read(&f, m, "@mycel_one_thread");
    uniformity_find(&f, threads > 32 ? 64 : 32);
    if (holds(&f, IN_WAVES)) found->wave_most = 64;
}

struct kernel_convergence kernel_convergence_find(struct slice module, uint32_t threads)
{
    struct ir m = {0};
    struct kernel_convergence found = {0};
    prove_or_fail(&m, module, threads, &found);
    ir_close(&m);
    return found;
}
