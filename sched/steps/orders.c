// The leader's orders. A waiting shard needs its inputs at its target: an input that is lacking is fetched from a
// holder or the caller, or else made by its recipe, whose own inputs may be lacking in turn. Shards with the same next
// need share an order. A step's first order of its own work goes down the tree; all others go straight to one lender.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "sched/steps/leader.h"

enum {
    SILENCE_MS = 4000,  // eight heartbeats; it doubles with each attempt
    PATIENCE_LEAST_MS = 250,
    PATIENCE_FIRST_MS = 2000,      // before any step of the program has ended
    RETURN_US = 15000 * STEPS_MS,  // wait for the doubted holder of a shard that can't be made again
};

// ---- needs ----

// The next order for a shard, as a key. Neither recipe nor collection: there is none.
struct need {
    uint32_t lender;
    struct recipe *recipe;
    struct collection *fetched;
    uint32_t source;
};

static struct collection *first_lacking(const struct recipe *r, uint32_t shard, uint32_t lender)
{
    for (uint32_t i = 0; i < r->input_count; i++)
        if (!r->inputs[i]->shared && !shard_is_at(&r->inputs[i]->shard[shard], lender)) return r->inputs[i];
    return NULL;
}

// A lender that may repeat the recipe: `preferred`, if it may.
static uint32_t repeater(struct steps *s, struct connection *c, const struct recipe *r, uint32_t shard,
                         uint32_t preferred)
{
    if (r->pinned || steps_may_run(s, c, r, NULL, preferred)) return preferred;
    do {
        for (uint32_t k = 0; k < c->lender_count; k++)
            if (steps_may_run(s, c, r, NULL, (shard + k) % c->lender_count)) return (shard + k) % c->lender_count;
    } while (steps_recall_busy(s, c, r, NULL));
    return NOBODY;
}

// The shard can be neither fetched nor made. The step waits while a member may come back, and then fails.
static void await_or_fail(struct steps *s, struct connection *c, struct step *step, const struct collection *x,
                          uint32_t shard)
{
    uint64_t until_us = x->recipe ? steps_lenders_awaited(s, c, true) : 0;
    for (uint32_t place = 0; place < 2; place++) {
        const uint32_t holder = x->shard[shard].at[place];
        if (holder != NOBODY && c->lenders[holder].since_us + RETURN_US > until_us)
            until_us = c->lenders[holder].since_us + RETURN_US;
    }
    if (steps_is_due(s, until_us))
        steps_step_fail(c, step, x->recipe ? STEPS_REFUSED : STEPS_LOST, x->number, shard, x->shard[shard].at[0]);
    else if (!step->retry_us || until_us < step->retry_us)
        step->retry_us = until_us;
}

static struct need next_need(struct steps *s, struct connection *c, struct step *step, uint32_t shard)
{
    struct need need = {.lender = step->shard[shard].target, .recipe = step->recipe};
    for (struct collection *x; (x = first_lacking(need.recipe, shard, need.lender));) {
        const struct shard_entry *e = &x->shard[shard];
        // After a loss the fetch itself may be at fault, so the other holder, or another way, comes first.
        const bool wary = step->shard[shard].losses % 2;
        uint32_t source = x->immobile ? NOBODY : steps_shard_holder(c, e);
        if (wary && source != NOBODY && lender_is_ready(c, e->at[1])) source = e->at[1];
        if (x->from_caller && (source == NOBODY || wary)) source = SELF;
        if (source != NOBODY) return (struct need){.lender = need.lender, .fetched = x, .source = source};

        const uint32_t lender = x->recipe ? repeater(s, c, x->recipe, shard, need.lender) : NOBODY;
        if (lender == NOBODY) {
            await_or_fail(s, c, step, x, shard);
            return (struct need){.lender = NOBODY};
        }
        if (x->immobile && lender != need.lender) {
            // The target can neither make the input nor fetch it: the step goes elsewhere.
            step->lenders[step->shard[shard].target].refused = step->changed = true;
            return (struct need){.lender = NOBODY};
        }
        step->repairs = true;
        need = (struct need){.lender = lender, .recipe = x->recipe};
    }
    return need;
}

// ---- the tree ----

// The member that adds up a group: the leader wherever it belongs, else the first that others can dial.
static uint32_t choose_owner(const struct connection *c, const uint32_t *candidates, uint32_t count)
{
    uint32_t owner = candidates[0];
    for (uint32_t i = count; i-- > 0;) {
        if (candidates[i] == SELF) return SELF;
        if (c->lenders[candidates[i]].member.reachable) owner = candidates[i];
    }
    return owner;
}

// A group's owner is the owner of one of its children, so each member gets an order once.
static void link_groups(struct connection *c, const struct tree_plan *plan, uint32_t *owners)
{
    for (uint32_t level = 0; level < plan->levels; level++) {
        for (uint32_t g = 0; g < plan->group_count[level]; g++) {
            uint32_t candidates[TREE_GROUP_MAX], first = 0;
            const uint32_t count =
                level ? tree_plan_children(plan, level, g, &first) : tree_plan_slot_count(plan, 0, g);
            check(count >= 1 && count <= TREE_GROUP_MAX);
            for (uint32_t i = 0; i < count; i++)
                candidates[i] = level ? owners[first + i] : tree_plan_slot_at(plan, 0, g, i);
            owners[g] = choose_owner(c, candidates, count);  // g <= first, so no later group's children are overwritten
            for (uint32_t i = 0; i < count; i++) {
                c->parents[candidates[i]] = (uint16_t)owners[g];
                c->lenders[candidates[i]].level = level;
            }
        }
    }
}

// Makes `parents` for the leader and the lenders with shards, unless it is up to date.
static void plan_tree(struct steps *s, struct connection *c, const struct letter_draft *ranges)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < c->lender_count; i++) {
        const bool takes_part = i == SELF || ranges[i].size;
        c->tree_is_stale |= takes_part != (c->parents[i] != NOBODY);
        count += takes_part;
    }
    if (!c->tree_is_stale) return;
    struct tree_plan plan = {0};
    struct tree_member *members = steps_allocate(s, count * sizeof *members);
    uint32_t *owners = steps_allocate(s, count * sizeof *owners);
    for (uint32_t i = 0, k = 0; i < c->lender_count; i++) {
        const struct steps_member *m = &c->lenders[i].member;
        c->parents[i] = i == SELF || ranges[i].size ? SELF : NOBODY;
        if (!members || c->parents[i] == NOBODY) continue;
        members[k] = (struct tree_member){.slot = i, .host = m->host, .site = m->site, .reachable = m->reachable};
        memcpy(members[k++].at, m->at, sizeof m->at);
    }
    // If this fails the tree is flat, which is only slower.
    if (members && owners && !tree_plan_open(&plan, count) &&
        !tree_plan_make(&plan, members, count, 0, &(struct core_hash){0}, 0, 0))
        link_groups(c, &plan, owners);
    c->tree_is_stale = false;
    tree_plan_close(&plan);
    free(members);
    free(owners);
}

bool steps_next_lender(const struct steps *s, uint64_t connection, uint32_t *at, struct steps_lender *lender)
{
    const struct connection *c = s->connections;
    while (c && c->caller.connection != connection) c = c->next;
    while (c && *at < c->lender_count && c->lenders[*at].state == LENDER_UNUSED) ++*at;
    if (!c || *at >= c->lender_count) return false;
    const struct lender *l = &c->lenders[*at];
    *lender = (struct steps_lender){l->member.id, 0, lender_is_ready(c, *at) ? l->terms.slots : 0, l->terms.why};
    for (const struct step *step = c->steps; step; step = step->next) lender->open += step->lenders[*at].open;
    ++*at;
    return true;
}

// ---- writing an order ----

struct writing {
    const struct connection *c;
    struct letter_draft letter;
    const struct letter_draft *ranges;  // for each lender
    const uint16_t *first_child, *next_sibling;
    struct slice brief, work;
    struct core_hash hash;  // of both; zero until a tag needs it
    uint32_t patience_ms;   // of a node just below the root
};

// Writes a node without the nodes below it, and returns the start of those.
static size_t open_node(struct writing *w, uint32_t lender, uint32_t parent, struct slice ranges, uint32_t patience_ms)
{
    const struct lender *l = &w->c->lenders[lender], *above = &w->c->lenders[parent];
    struct letter_node node = {.id = l->member.id, .patience_ms = patience_ms, .ranges = ranges};
    node.pass = letter_pass(&above->secret, &node.id);
    if (parent != SELF) {
        if (hash_is_zero(&w->hash)) w->hash = letter_order_hash(w->brief, w->work);
        node.tag = letter_tag(&l->secret, &w->hash, &above->member.id, ranges);
    }
    letter_put_node(&w->letter, &node);
    return letter_open_slice(&w->letter);
}

// Recurses at most TREE_LEVEL_MAX deep. Patience grows towards the root, so that a parent outwaits its children.
static void put_subtree(struct writing *w, uint32_t lender, uint32_t patience_ms)  // NOLINT(misc-no-recursion)
{
    const struct slice ranges = letter_view(&w->ranges[lender]);
    const size_t start = open_node(w, lender, w->c->parents[lender], ranges, lender == SELF ? 0 : patience_ms);
    for (uint32_t child = w->first_child[lender]; child != NOBODY; child = w->next_sibling[child])
        put_subtree(w, child, lender == SELF ? patience_ms : patience_ms - patience_ms / 4);
    letter_close_slice(&w->letter, start);
}

static void put_tree(struct steps *s, struct connection *c, const struct step *step, const struct order *o,
                     struct writing *w)
{
    const uint32_t count = c->lender_count;
    struct letter_draft *ranges = steps_allocate(s, count * sizeof *ranges);
    uint16_t *links = steps_allocate(s, 2 * sizeof *links * count);
    if (ranges && links) {
        for (uint32_t shard = o->first; shard < step->shards; shard++)
            if (step->state[shard] == o->mark) letter_put_shard(&ranges[step->shard[shard].worker], 0, shard);
        plan_tree(s, c, ranges);
        memset(links, 0xff, 2 * sizeof *links * count);
        for (uint32_t i = count; i-- > SELF + 1;) {
            if (c->parents[i] == NOBODY) continue;
            links[count + i] = links[c->parents[i]];
            links[c->parents[i]] = (uint16_t)i;
        }
        w->ranges = ranges;
        w->first_child = links;
        w->next_sibling = links + count;
        const uint64_t took_ms = steps_program(s, c, step->recipe->program)->took_us / STEPS_MS;
        const uint64_t patience_ms = took_ms ? PATIENCE_LEAST_MS + 3 * took_ms : PATIENCE_FIRST_MS;
        put_subtree(w, SELF, o->keeps_work ? 0 : patience_ms < UINT32_MAX ? (uint32_t)patience_ms : UINT32_MAX);
    }
    for (uint32_t i = 0; ranges && i < count; i++) {
        s->starved |= ranges[i].failed;
        letter_draft_free(&ranges[i]);
    }
    free(ranges);
    free(links);
}

static void put_direct(struct steps *s, const struct step *step, const struct order *o, struct writing *w)
{
    struct letter_draft ranges = {0};
    for (uint32_t shard = o->first, left = o->open; left; shard++) {
        if (step->state[shard] != o->mark) continue;
        letter_put_shard(&ranges, 0, shard);
        left--;
    }
    const size_t root = open_node(w, SELF, SELF, o->lender == SELF ? letter_view(&ranges) : (struct slice){0}, 0);
    if (o->lender != SELF) (void)open_node(w, o->lender, SELF, letter_view(&ranges), 0);
    letter_close_slice(&w->letter, root);
    s->starved |= ranges.failed;
    letter_draft_free(&ranges);
}

static struct letter_brief brief_of(const struct connection *c, const struct step *step, const struct order *o)
{
    struct letter_brief b = {.serial = o->serial, .shards = step->shards};
    b.silence_ms = (uint32_t)SILENCE_MS << (o->attempts < 4 ? o->attempts : 4);
    if (o->fetched) {
        b.step = step->recipe->step;
        b.flags = LETTER_FETCH;
        b.source = c->lenders[o->source].member.id;
        b.pass = letter_pass(&c->lenders[o->source].secret, &c->lenders[o->lender].member.id);
        b.outputs[b.output_count++] = o->fetched->number;
        return b;
    }
    const struct recipe *r = o->recipe;
    const bool is_bare = r == step->recipe && o->lender != NOBODY && step->lenders[o->lender].has_work;
    b.step = r->step;
    b.flags = (r->each ? LETTER_EACH : 0) | (o->keeps_work ? LETTER_DEALT : 0) | (is_bare ? LETTER_BARE : 0);
    for (; b.input_count < r->input_count; b.input_count++) {
        b.inputs[b.input_count] = r->inputs[b.input_count]->number;
        b.shared[b.input_count] = r->inputs[b.input_count]->shared;
    }
    for (; b.output_count < r->output_count; b.output_count++) b.outputs[b.output_count] = r->outputs[b.output_count];
    return b;
}

static void send_order(struct steps *s, struct connection *c, const struct step *step, struct order *o)
{
    o->serial = ++c->serial;
    const struct letter_brief brief = brief_of(c, step, o);
    const struct letter_bytes work = o->recipe ? o->recipe->work : (struct letter_bytes){0};
    struct letter_draft brief_bytes = {0};
    letter_put_brief(&brief_bytes, &brief);
    struct writing w = {
        .c = c, .letter = letter_begin(LETTER_ORDER), .brief = letter_view(&brief_bytes), .work = work.view};
    letter_put_slice(&w.letter, w.brief);
    if (o->lender == NOBODY)
        put_tree(s, c, step, o, &w);
    else
        put_direct(s, step, o, &w);
    s->starved |= brief_bytes.failed;
    letter_draft_free(&brief_bytes);
    steps_post(s, &s->options.self, &c->caller, w.letter, work);
}

// ---- open orders ----

// While an order is open, leases spare the collections that it writes, and the shared arrays that it reads.
static void count_order(struct connection *c, const struct order *o, int change)
{
    const struct recipe *r = o->recipe;
    if (o->fetched) o->fetched->writers += (uint32_t)change;
    for (uint32_t k = 0; r && k < r->output_count; k++) {
        struct collection *x = steps_collection_find(c, r->outputs[k]);
        if (x) x->writers += (uint32_t)change;
        c->untold |= !x;
    }
    for (uint32_t i = 0; r && i < r->input_count; i++) {
        if (r->inputs[i]->shared) r->inputs[i]->readers += (uint32_t)change;
        c->untold |= r->inputs[i]->shared && r->inputs[i]->closed;
    }
}

void steps_order_free(struct connection *c, struct step *step, struct order *o)
{
    struct order **at = &step->orders;
    while (*at != o) at = &(*at)->next;
    *at = o->next;
    count_order(c, o, -1);
    if (o->fetched) steps_collection_release(c, o->fetched);
    steps_recipe_release(c, o->recipe);
    free(o);
}

// Finds the unsent order for a need, or opens it. Unsent orders are the first of the list.
static struct order *order_for(struct steps *s, struct connection *c, struct step *step, struct need need,
                               uint32_t shard)
{
    struct order *o = step->orders;
    for (; o && !o->serial; o = o->next)
        if (o->lender == need.lender && o->recipe == need.recipe && o->fetched == need.fetched &&
            o->source == need.source)
            return o;
    if (!(o = steps_allocate(s, sizeof *o))) return NULL;
    *o = (struct order){.next = step->orders,
                        .mark = FIRST_ORDER + step->marks++,
                        .lender = (uint16_t)need.lender,
                        .recipe = need.recipe,
                        .fetched = need.fetched,
                        .source = (uint16_t)need.source,
                        .first = shard};
    if (o->recipe) o->recipe->refs++;
    if (o->fetched) o->fetched->refs++;
    count_order(c, o, 1);
    step->orders = o;
    return o;
}

static void order_shard(struct steps *s, struct connection *c, struct step *step, uint32_t shard, bool by_tree)
{
    struct step_shard *e = &step->shard[shard];
    struct need need = next_need(s, c, step, shard);
    const uint32_t worker = need.lender;
    if (worker == NOBODY) return;
    if (need.recipe == step->recipe && !step->recipe->work.view.size) {
        step->waiting--;
        steps_step_count(step, shard);
        return;
    }
    if (need.recipe == step->recipe && by_tree) need.lender = NOBODY;
    struct order *o = order_for(s, c, step, need, shard);
    if (!o) return;
    step->state[shard] = o->mark;
    step->waiting--;
    e->worker = (uint16_t)worker;
    o->open++;
    if (e->silences > o->attempts) o->attempts = e->silences;
}

void steps_order(struct steps *s, struct connection *c, struct step *step)
{
    const bool by_tree = !step->ordered && !step->recipe->flat && !step->recipe->each;
    bool pooled = false;
    for (uint32_t shard = step->first_waiting; shard < step->shards && step->waiting; shard++) {
        if (step->state[shard] != WAITING) continue;
        if (step->shard[shard].target == NOBODY)
            pooled = true;
        else
            order_shard(s, c, step, shard, by_tree);
    }
    while (step->first_waiting < step->shards && step->state[step->first_waiting] != WAITING) step->first_waiting++;
    if (step->done->effect.outcome != STEPS_OK) return;
    for (struct order *o = step->orders; o && !o->serial; o = o->next) {
        o->keeps_work = pooled && o->recipe == step->recipe && !step->recipe->pinned;
        step->ordered |= o->recipe == step->recipe;
        send_order(s, c, step, o);
    }
}
