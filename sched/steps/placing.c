// Placement of a step's shards. A shard runs where its inputs lie. Shards without such a home go to the members by
// speed, within their memory (sched/shares.h): all at once, or, in a dealt step, in shrinking portions as members
// become free (guided self-scheduling; Polychronopoulos and Kuck, 1987).
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "sched/steps/leader.h"
#include "sched/shares.h"

enum {
    REFUSAL_US = 60000 * STEPS_MS,  // then a member is asked to run the program again
    PACE_STEPS = 64,                // a measurement is forgotten after so many steps without a new one
    SHORT_STEP_US = 50 * STEPS_MS,  // after such a step, dealing in portions would cost more than it gains
    UNEVEN_STEPS = 3,               // before shards move
    FETCH_RATE = 100 << 10,         // 100 MB/s, until one is measured
};

// ---- programs ----

struct program *steps_program(struct steps *s, struct connection *c, uint64_t key)
{
    struct program *p = c->programs, *oldest = p;
    for (; p < c->programs + PROGRAMS_KEPT && (p->key != key || !p->used_us); p++)
        if (p->used_us < oldest->used_us) oldest = p;
    if (p == c->programs + PROGRAMS_KEPT) {
        p = oldest;
        memset(p->paces, 0, c->lender_room * sizeof *p->paces);
        *p = (struct program){.key = key, .paces = p->paces};
    }
    p->used_us = s->now_us + 1;
    return p;
}

void steps_program_measured(struct program *p, const struct connection *c, uint32_t lender, uint32_t shards,
                            uint64_t us)
{
    const uint64_t slots = c->lenders[lender].terms.slots, longest_us = (uint64_t)1 << 32;
    if (!slots || !shards) return;
    const uint64_t rounds = (shards + slots - 1) / slots,
                   slot_ns = (us < longest_us ? us : longest_us) * 1000 / rounds + 1;
    struct pace *pace = &p->paces[lender];
    // The first time includes the start of workers. A slow one is more often noise than a fast one.
    if (pace->samples < 2 || p->steps - pace->step > PACE_STEPS)
        pace->slot_ns = slot_ns;
    else if (slot_ns < pace->slot_ns)
        pace->slot_ns = (pace->slot_ns + 3 * slot_ns) / 4;
    else
        pace->slot_ns = (3 * pace->slot_ns + slot_ns) / 4;
    if (pace->samples < 2) pace->samples++;
    pace->step = p->steps;
}

bool steps_may_run(struct steps *s, struct connection *c, const struct recipe *r, const struct step *step,
                   uint32_t lender)
{
    if (!lender_takes_any(c, lender)) return false;
    if (step && (step->lenders[lender].refused || step->lenders[lender].full)) return false;
    bool named = !r->only;
    for (uint32_t i = 0; i < r->only_count && !named; i++) named = id_equal(&r->only[i], &c->lenders[lender].member.id);
    if (!named || !r->work.view.size) return named;
    const uint64_t refused_us = steps_program(s, c, r->program)->paces[lender].refused_us;
    // A refusal in an earlier step counts for a while, unless nobody is left (steps_place).
    return !refused_us || s->now_us >= refused_us + REFUSAL_US;
}

bool steps_recall_busy(struct steps *s, struct connection *c, const struct recipe *r, struct step *step)
{
    struct pace *paces = r->work.view.size ? steps_program(s, c, r->program)->paces : NULL;
    bool any = false;
    for (uint32_t i = 0; paces && i < c->lender_count; i++) {
        if (!paces[i].is_busy) continue;
        paces[i].refused_us = 0;
        paces[i].is_busy = false;
        if (step) step->lenders[i].refused = false;
        any = true;
    }
    return any;
}

void steps_target(struct step *step, uint32_t shard, uint32_t lender)
{
    struct step_shard *e = &step->shard[shard];
    if (e->target != NOBODY) step->lenders[e->target].open--;
    if (lender != NOBODY) step->lenders[lender].open++;
    e->target = (uint16_t)lender;
}

// ---- one pass ----

struct placing {
    struct steps *s;
    struct connection *c;
    struct step *step;
    struct program *program;     // NULL: the step has no work
    struct sched_share *shares;  // for each lender; without slots it may not run the step
    uint64_t *room;              // likewise: bytes
    struct collection *outputs[STEPS_COLLECTIONS_MAX];
    uint32_t able, homeless;
    uint64_t homeless_bytes;
    bool measured;
};

// Bytes that the lender must add to run the shard; for NOBODY, those of a lender that has nothing.
static uint64_t bytes_needed(const struct placing *p, uint32_t shard, uint32_t lender)
{
    const struct recipe *r = p->step->recipe;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < r->input_count; i++) {
        const struct collection *x = r->inputs[i];
        if (!x->shared && (lender == NOBODY || !shard_is_at(&x->shard[shard], lender))) bytes += x->shard[shard].size;
    }
    for (uint32_t k = 0; k < r->output_count; k++) bytes += p->outputs[k] ? p->outputs[k]->shard[shard].size : 0;
    return bytes;
}

static bool try_target(struct placing *p, uint32_t shard, uint32_t lender)
{
    if (lender == NOBODY || !p->shares[lender].slots) return false;
    const uint64_t bytes = bytes_needed(p, shard, lender);
    if (bytes > p->room[lender]) return false;
    p->room[lender] -= bytes;
    steps_target(p->step, shard, lender);
    return true;
}

static uint64_t shared_bytes(const struct recipe *r)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < r->input_count; i++) bytes += r->inputs[i]->shared ? r->inputs[i]->bytes : 0;
    return bytes;
}

static void survey(struct placing *p)
{
    const uint64_t shared = shared_bytes(p->step->recipe);
    p->able = 0;
    for (uint32_t i = 0; i < p->c->lender_count; i++) {
        const struct lender *l = &p->c->lenders[i];
        p->shares[i] = (struct sched_share){0};
        if (shared > l->terms.memory || !steps_may_run(p->s, p->c, p->step->recipe, p->step, i)) continue;
        p->able++;
        p->shares[i].slots = l->terms.slots;
        p->room[i] = l->terms.memory > l->used + shared ? l->terms.memory - l->used - shared : 0;
        const struct pace *pace = p->program ? &p->program->paces[i] : NULL;
        if (pace && pace->samples >= 2 && p->program->steps - pace->step <= PACE_STEPS)
            p->shares[i].slot_ns = pace->slot_ns;
    }
    p->measured = sched_shares_price(p->shares, p->c->lender_count);
}

// The newest other collection with as many shards: a later step may read both.
static const struct collection *find_sibling(const struct placing *p)
{
    for (const struct collection *x = p->c->collections; x && !p->step->dealt; x = x->next)
        if (x->shards == p->step->shards && x->placed && !x->closed && !x->readers && x->complete) return x;
    return NULL;
}

// Targets the holder of the input that is dearest to move.
static bool find_home(struct placing *p, uint32_t shard)
{
    const struct recipe *r = p->step->recipe;
    uint32_t best = NOBODY;
    uint64_t best_weight = 0;
    for (uint32_t i = 0; i < r->input_count; i++) {
        if (r->inputs[i]->shared) continue;
        const struct shard_entry *e = &r->inputs[i]->shard[shard];
        const uint64_t weight = r->inputs[i]->immobile ? UINT64_MAX : e->size + 1;
        // An anchor's first holder is its copy, so the second place comes first there.
        for (uint32_t k = 0; k < 2 && weight > best_weight; k++) {
            const uint32_t lender = e->at[r->inputs[i]->anchor ? 1 - k : k];
            if (lender == NOBODY || !p->shares[lender].slots) continue;
            best = lender;
            best_weight = weight;
        }
    }
    return try_target(p, shard, best);
}

static void find_homes(struct placing *p)
{
    struct step *step = p->step;
    const struct collection *sibling = step->placed ? NULL : find_sibling(p);
    for (uint32_t shard = step->first_waiting; shard < step->shards; shard++) {
        if (step->state[shard] != WAITING) continue;
        const uint32_t target = step->shard[shard].target;
        if (target != NOBODY && p->shares[target].slots) continue;
        steps_target(step, shard, NOBODY);
        if (find_home(p, shard)) continue;
        const uint64_t bytes = bytes_needed(p, shard, NOBODY);
        if (sibling && bytes && try_target(p, shard, steps_shard_holder(p->c, &sibling->shard[shard]))) continue;
        p->homeless++;
        p->homeless_bytes += bytes;
    }
}

static uint32_t shards_fitting(uint64_t room, uint64_t bytes, uint32_t shards)
{
    const uint64_t each = (bytes + shards - 1) / shards;
    return each && room / each < shards ? (uint32_t)(room / each) : shards;
}

// Takes shards from members that have too many for their speed, if that has paid for several steps.
static void balance(struct placing *p)
{
    struct step *step = p->step;
    const struct recipe *r = step->recipe;
    uint64_t bytes = 0, before_ns = 0, move_bytes = 0;
    for (uint32_t i = 0; i < r->input_count; i++) {
        if (r->inputs[i]->immobile) return;
        bytes += r->inputs[i]->shared ? 0 : r->inputs[i]->bytes;
    }
    const uint32_t count = p->c->lender_count;
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t has = step->lenders[i].open;
        p->shares[i].has = 0;
        p->shares[i].room = has + shards_fitting(p->room[i], bytes, step->shards);
        if (has * p->shares[i].cost_ns > before_ns) before_ns = has * p->shares[i].cost_ns;
    }
    const uint64_t after_ns = sched_shares_fill(p->shares, count, step->shards);
    for (uint32_t i = 0; i < count; i++)
        if (step->lenders[i].open > p->shares[i].gets)
            move_bytes += (step->lenders[i].open - p->shares[i].gets) * (bytes / step->shards);
    const uint64_t move_ns = move_bytes / (p->c->fetch_rate ? p->c->fetch_rate : FETCH_RATE) * 1024 * 1000;
    p->program->uneven = sched_shares_move_pays(before_ns, after_ns, move_ns) ? p->program->uneven + 1 : 0;
    if (p->program->uneven < UNEVEN_STEPS) return;
    p->program->uneven = 0;
    for (uint32_t shard = step->shards; shard-- > 0;) {
        const uint32_t target = step->shard[shard].target;
        if (step->lenders[target].open <= p->shares[target].gets) continue;
        p->room[target] += bytes_needed(p, shard, target);
        steps_target(step, shard, NOBODY);
        p->homeless++;
        p->homeless_bytes += bytes_needed(p, shard, NOBODY);
    }
}

// Reduces each member's share to a first portion. The others stay in the pool, for whoever is free first.
static void cut_portions(struct placing *p)
{
    for (uint32_t i = 0; i < p->c->lender_count; i++) {
        struct sched_share *m = &p->shares[i];
        const uint32_t idle = m->slots > m->has ? m->slots - m->has : 0;
        const uint32_t half = p->program->paces[i].samples ? m->gets / 2 : 0, portion = half > idle ? half : idle;
        if (!idle)
            m->gets = 0;
        else if (m->gets > portion)
            m->gets = portion;
    }
}

static uint32_t roomiest(const struct placing *p)
{
    uint32_t best = NOBODY;
    for (uint32_t i = 0; i < p->c->lender_count; i++)
        if (p->shares[i].slots && (best == NOBODY || p->room[i] > p->room[best])) best = i;
    return best;
}

// Gives out the homeless shards, in runs. False: one has no room.
static bool share_out(struct placing *p)
{
    struct step *step = p->step;
    const uint32_t count = p->c->lender_count;
    uint64_t room = 0;
    uint32_t busy = 0, given = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (!p->shares[i].slots) continue;
        p->shares[i].has = step->lenders[i].open;
        p->shares[i].room = shards_fitting(p->room[i], p->homeless_bytes, p->homeless);
        room += p->room[i];
        busy += p->shares[i].has;
    }
    if (room < p->homeless_bytes) return false;
    (void)sched_shares_fill(p->shares, count, p->homeless);
    const bool is_short = p->program && p->program->took_us && p->program->took_us < SHORT_STEP_US && !step->placed;
    bool pooled = step->dealt && p->program && !is_short && p->able > 1;
    if (pooled) cut_portions(p);
    for (uint32_t i = 0; i < count; i++) given += p->shares[i].gets;
    pooled &= given + busy > 0;  // else no answer would ever come to deal again

    for (uint32_t shard = step->first_waiting, lender = 0; shard < step->shards && (given || !pooled); shard++) {
        if (step->state[shard] != WAITING || step->shard[shard].target != NOBODY) continue;
        while (lender < count && !p->shares[lender].gets) lender++;
        if (lender < count) p->shares[lender].gets--;
        given -= given > 0;
        if (!try_target(p, shard, lender < count ? lender : NOBODY) && !try_target(p, shard, roomiest(p))) return false;
    }
    return true;
}

// A copy goes to the next member after its holder, on another host if there is one.
static bool place_copies(struct placing *p)
{
    struct step *step = p->step;
    const struct connection *c = p->c;
    for (uint32_t shard = step->first_waiting; shard < step->shards; shard++) {
        if (step->state[shard] != WAITING) continue;
        const struct shard_entry *e = &step->copied->shard[shard];
        const uint32_t holder = steps_shard_holder(c, e), from = holder == NOBODY ? shard % c->lender_count : holder;
        steps_target(step, shard, NOBODY);
        bool found = lender_is_ready(c, e->at[0]) && lender_is_ready(c, e->at[1]);
        if (found) steps_target(step, shard, holder);
        for (uint32_t k = 1; k <= 2 * c->lender_count && !found; k++) {
            const uint32_t lender = (from + k) % c->lender_count;
            const bool is_near = hash_equal(&c->lenders[lender].member.host, &c->lenders[from].member.host);
            found = lender != holder && (k > c->lender_count || !is_near) && try_target(p, shard, lender);
        }
        if (!found) return false;
    }
    return true;
}

// Names the step's bytes, and the memory that the members could give to it.
static enum steps_outcome refuse(const struct placing *p)
{
    const struct recipe *r = p->step->recipe;
    struct steps_effect *done = &p->step->done->effect;
    bool any = false;
    done->needed = shared_bytes(r);
    done->available = 0;
    for (uint32_t shard = 0; shard < p->step->shards; shard++) done->needed += bytes_needed(p, shard, NOBODY);
    for (uint32_t i = 0; i < p->c->lender_count; i++) {
        const struct lender *l = &p->c->lenders[i];
        if (p->step->lenders[i].refused || !steps_may_run(p->s, p->c, r, NULL, i)) continue;
        any = true;
        if (!p->step->lenders[i].full && l->terms.memory > l->used) done->available += l->terms.memory - l->used;
    }
    for (uint32_t i = 0; i < r->input_count; i++)
        for (uint32_t shard = 0; shard < r->inputs[i]->shards; shard++) {
            const struct shard_entry *e = &r->inputs[i]->shard[shard];
            const uint32_t holder = steps_shard_holder(p->c, e);
            if (holder != NOBODY && p->shares[holder].slots) done->available += e->size;
        }
    return any ? STEPS_FULL : STEPS_REFUSED;
}

static enum steps_outcome place(struct placing *p)
{
    struct step *step = p->step;
    survey(p);
    if (!p->able && p->program && !step->placed) {
        for (uint32_t i = 0; i < p->c->lender_count; i++) p->program->paces[i].refused_us = 0;
        survey(p);
    }
    if (!p->able) return refuse(p);
    if (step->copied) return place_copies(p) ? STEPS_OK : STEPS_FULL;
    find_homes(p);
    if (!step->placed && !p->homeless && p->measured && p->able > 1) balance(p);
    if (!p->homeless || share_out(p)) return STEPS_OK;
    // The next try starts afresh: these targets have used up room that it wouldn't know of.
    for (uint32_t shard = step->first_waiting; shard < step->shards; shard++)
        if (step->state[shard] == WAITING) steps_target(step, shard, NOBODY);
    return refuse(p);
}

enum steps_outcome steps_place(struct steps *s, struct connection *c, struct step *step)
{
    const struct recipe *r = step->recipe;
    struct placing p = {.s = s, .c = c, .step = step};
    p.program = r->work.view.size ? steps_program(s, c, r->program) : NULL;
    p.shares = steps_allocate(s, c->lender_count * sizeof *p.shares);
    p.room = steps_allocate(s, c->lender_count * sizeof *p.room);
    for (uint32_t k = 0; k < r->output_count; k++) p.outputs[k] = steps_collection_find(c, r->outputs[k]);
    const enum steps_outcome outcome = p.shares && p.room ? place(&p) : STEPS_FULL;
    step->placed |= outcome == STEPS_OK;
    free(p.shares);
    free(p.room);
    return outcome;
}
