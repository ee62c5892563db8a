// Follows each pair of lanes from the branch where they part until they meet again. A lane waits at a spot: a block, or
// the end of a loop whose head it goes back to. The lane at the earlier spot moves.
#include "hip/user/barriers.h"

struct spot {
    const struct flow_block *block;
    bool again;  // it is a loop's head, for the next iteration
};

struct pair {
    struct spot earlier, later;
    struct pair *next;
};

struct proof {
    struct flow *f;
    bool *has_barrier, *has_work;  // by place; the latter in the block or behind it
    uint8_t *seen;                 // a bit for each pair of spots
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

// Returns whether the function has a barrier.
static bool find_work(struct proof *p)
{
    const struct flow *f = p->f;
    bool any = false;
    for (const struct flow_instruction *i = f->code; i < f->code + f->code_size; i++) {
        const bool waits = flow_calls(i, "@mycel_barrier");
        any |= waits;
        p->has_barrier[i->block->place] |= waits;
        p->has_work[i->block->place] |= flow_is(i, "store atomicrmw call") && ir_among(i->type, "void");
    }
    for (bool grown = any; grown;) {
        grown = false;
        for (uint32_t at = f->block_count; at-- > 0;)
            for (uint32_t k = 0; k < f->order[at]->after_count && !p->has_work[at]; k++)
                grown |= p->has_work[at] = p->has_work[f->order[at]->after[k]->place];
    }
    return any;
}

bool barriers_hold(struct flow *f)
{
    const size_t count = f->block_count;
    struct proof p = {.f = f, .has_barrier = ir_allocate(f->m, count, 1), .has_work = ir_allocate(f->m, count, 1)};
    if (!find_work(&p)) return true;
    p.seen = ir_allocate(f->m, count * count / 2 + 1, 1);
    for (uint32_t at = 0; at < count; at++) {
        const struct flow_block *b = f->order[at];
        for (uint32_t k = 1; k < b->after_count && !uniformity_branches_alike(b); k++)
            for (uint32_t other = 0; other < k; other++) add_pair(&p, spot_after(b, k), spot_after(b, other));
    }
    while (p.open) {
        const struct pair pair = *p.open;
        const struct flow_block *b = pair.earlier.block;
        p.open = pair.next;
        if (!p.has_work[pair.later.block->place]) continue;
        if (pair.earlier.again) {
            add_pair(&p, (struct spot){b, false}, pair.later);
            continue;
        }
        if (p.has_barrier[b->place]) return false;
        for (uint32_t k = 0; k < b->after_count; k++) add_pair(&p, spot_after(b, k), pair.later);
    }
    return true;
}
