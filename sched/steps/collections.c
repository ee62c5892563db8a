// The leader's collections: the holders of each shard, and the recipes that make shards again.
//
// A closed collection holds no memory, but stays in the tables while a descendant's recipe reads it. A long chain of
// recipes is cut at an anchor: once two members hold each of its shards, its recipe goes, and all that only it needed.
#include <stdlib.h>

#include "core/check.h"
#include "sched/steps/leader.h"

enum {
    CHAIN_US = 30000 * STEPS_MS,  // half of the minute that a repair may take: fewer members remain for it
    CHAIN_STEPS = 256,
    CHAIN_STEPS_ALONE = 1024,  // without a second member the chain is cut without a copy, so that memory stays flat
};

struct collection *steps_collection_find(const struct connection *c, uint32_t number)
{
    struct collection *x = c->collections;
    while (x && x->number != number) x = x->next;
    return x;
}

enum core_err steps_collection_add(struct connection *c, const struct steps_collection *spec, uint32_t shards,
                                   struct collection **out)
{
    if (!spec->number || !shards || (spec->shared && shards != 1)) return CORE_ERR_USAGE;
    if (shards > STEPS_SHARDS_MAX || spec->bytes >> 56) return CORE_ERR_LIMIT;
    if (steps_collection_find(c, spec->number)) return CORE_ERR_EXISTS;
    struct collection *x = calloc(1, sizeof *x + shards * sizeof *x->shard);
    if (!x) return CORE_ERR_NO_MEMORY;
    *x = (struct collection){.next = c->collections,
                             .number = spec->number,
                             .shards = shards,
                             .refs = 1,
                             .shared = spec->shared,
                             .immobile = spec->immobile};
    for (uint32_t i = 0; i < shards; i++) {
        const uint64_t size = spec->sizes ? spec->sizes[i] : spec->bytes / shards + (i < spec->bytes % shards);
        x->shard[i] = (struct shard_entry){.size = size, .at = {NOBODY, NOBODY}};
        x->bytes += size;
    }
    *out = c->collections = x;
    return CORE_ERR_OK;
}

enum core_err steps_declare(struct steps *s, uint64_t connection, const struct steps_collection *spec)
{
    struct connection *c = steps_connection(s, connection);
    struct collection *x;
    if (!c) return CORE_ERR_NOT_FOUND;
    const enum core_err err = spec->immobile ? CORE_ERR_USAGE : steps_collection_add(c, spec, spec->shards, &x);
    if (!err) x->from_caller = x->complete = true;
    return err;
}

void steps_forget(struct steps *s, uint64_t connection, uint32_t collection)
{
    struct connection *c = steps_connection(s, connection);
    struct collection *x = c ? steps_collection_find(c, collection) : NULL;
    if (!x || x->closed) return;
    x->closed = c->untrimmed = c->untold = true;
    if (x->shared) c->untold_bytes += x->bytes;
    steps_collection_release(c, x);
}

void steps_collection_release(struct connection *c, struct collection *x)
{
    check(x->refs > 0);
    if (--x->refs == 0) c->unswept = true;
}

void steps_recipe_release(struct connection *c, struct recipe *r)
{
    if (!r || --r->refs) return;
    for (uint32_t i = 0; i < r->input_count; i++) steps_collection_release(c, r->inputs[i]);
    letter_bytes_drop(&r->work);
    free(r->only);
    free(r);
}

// ---- holders ----

void steps_shard_unplace(struct connection *c, struct collection *x, uint32_t shard, uint32_t lender)
{
    struct shard_entry *e = &x->shard[shard];
    if (lender == NOBODY || !shard_is_at(e, lender)) return;
    if (e->at[0] == lender) e->at[0] = e->at[1];
    e->at[1] = NOBODY;
    check(x->placed > 0 && c->lenders[lender].used >= e->size);
    x->placed--;
    c->lenders[lender].used -= e->size;
    c->untold = true;
    c->untold_bytes += e->size;
    c->exposed |= x->anchor;
}

void steps_lender_unplace(struct connection *c, uint32_t lender)
{
    for (struct collection *x = c->collections; x; x = x->next)
        for (uint32_t shard = 0; shard < x->shards && x->placed; shard++) steps_shard_unplace(c, x, shard, lender);
}

bool steps_shard_made(struct connection *c, struct collection *x, uint32_t shard, uint32_t lender,
                      struct steps_made made)
{
    struct shard_entry *e = &x->shard[shard];
    if (e->made && e->digest != made.digest) return false;
    if (!e->made) {
        const uint64_t size = made.size < (uint64_t)1 << 40 ? made.size : (uint64_t)1 << 40;  // a hostile number
        x->bytes += size - e->size;
        *e = (struct shard_entry){.size = size, .digest = made.digest, .at = {NOBODY, NOBODY}, .made = true};
    }
    if (shard_is_at(e, lender)) return true;
    if (e->at[1] != NOBODY) steps_shard_unplace(c, x, shard, e->at[lender_is_ready(c, e->at[0]) ? 1 : 0]);
    e->at[1] = e->at[0];
    e->at[0] = (uint16_t)lender;
    x->placed++;
    c->lenders[lender].used += e->size;
    c->untrimmed |= x->closed || e->at[1] != NOBODY;
    return true;
}

uint32_t steps_shard_holder(const struct connection *c, const struct shard_entry *e)
{
    if (lender_is_ready(c, e->at[0])) return e->at[0];
    return lender_is_ready(c, e->at[1]) ? e->at[1] : NOBODY;
}

// ---- chains ----

static bool has_second_lender(const struct connection *c)
{
    uint32_t ready = 0;
    for (uint32_t i = 0; i < c->lender_count && ready < 2; i++) ready += lender_takes_any(c, i);
    return ready == 2;
}

static void cut(struct connection *c, struct collection *x)
{
    steps_recipe_release(c, x->recipe);
    x->recipe = NULL;
}

void steps_outputs_complete(struct steps *s, struct connection *c, const struct recipe *r, uint64_t took_us)
{
    uint64_t before_us = 0;
    uint32_t before = 0;
    for (uint32_t i = 0; i < r->input_count; i++) {
        if (r->inputs[i]->chain_us > before_us) before_us = r->inputs[i]->chain_us;
        if (r->inputs[i]->chain_steps > before) before = r->inputs[i]->chain_steps;
    }
    for (uint32_t k = 0; k < r->output_count; k++) {
        struct collection *x = steps_collection_find(c, r->outputs[k]);
        if (!x) continue;
        x->complete = true;
        x->chain_us = before_us + took_us;
        x->chain_steps = before + 1;
        const bool is_long = x->chain_us >= CHAIN_US || x->chain_steps >= CHAIN_STEPS;
        if (!is_long || x->immobile || r->flat) continue;
        const bool copies = has_second_lender(c);
        if (!copies && x->chain_steps < CHAIN_STEPS_ALONE) continue;
        x->anchor = true;
        x->chain_us = x->chain_steps = 0;
        if (copies)
            steps_copy_start(s, c, x);
        else
            cut(c, x);
    }
}

void steps_copy_ended(struct connection *c, struct collection *x, bool success)
{
    x->copying = false;
    c->untrimmed = true;
    if (!success && x->recipe) x->anchor = false;  // the next anchor tries again
    if (success) c->exposed = true;                // a holder may have left meanwhile
}

static bool is_held_twice(const struct connection *c, const struct collection *x)
{
    for (const struct shard_entry *e = x->shard; e < x->shard + x->shards; e++)
        if (!lender_is_ready(c, e->at[0]) || !lender_is_ready(c, e->at[1])) return false;
    return true;
}

static void protect_anchors(struct steps *s, struct connection *c)
{
    c->exposed = false;
    for (struct collection *x = c->collections; x; x = x->next) {
        if (!x->anchor || x->copying || !x->refs) continue;
        if (is_held_twice(c, x))
            cut(c, x);
        else if (has_second_lender(c))
            steps_copy_start(s, c, x);
    }
}

// ---- freeing ----

static void unplace_all(struct connection *c, struct collection *x, uint32_t from_place)
{
    for (uint32_t shard = 0; shard < x->shards && x->placed; shard++)
        for (uint32_t place = 2; place-- > from_place;) steps_shard_unplace(c, x, shard, x->shard[shard].at[place]);
}

// Gives up closed collections that a repair has made, and the former places of moved shards.
static bool trim(struct connection *c)
{
    for (const struct step *step = c->steps; step; step = step->next)
        if (step->repairs) return false;
    c->untrimmed = false;
    for (struct collection *x = c->collections; x; x = x->next) {
        if (x->anchor || !x->placed) continue;
        if (!x->readers) unplace_all(c, x, x->closed ? 0 : 1);
    }
    return true;
}

static void sweep(struct steps *s, struct connection *c)
{
    for (struct collection **at = &c->collections, *x; (x = *at);) {
        if (x->refs) {
            at = &x->next;
            continue;
        }
        x->anchor = false;
        unplace_all(c, x, 0);
        cut(c, x);
        const struct steps_effect e = {.kind = STEPS_RELEASE, .caller = c->caller, .collection = x->number};
        steps_emit(s, &e, (struct slice){0}, (struct letter_bytes){0});
        c->untold = true;
        *at = x->next;
        free(x);
    }
    c->unswept = false;  // the inputs that it released were further down the list
}

bool steps_collections_advance(struct steps *s, struct connection *c)
{
    const bool busy = c->unswept || c->exposed;
    if (c->exposed) protect_anchors(s, c);
    if (c->unswept) sweep(s, c);
    return (c->untrimmed && trim(c)) || busy;
}

void steps_collections_free(struct connection *c)
{
    for (struct collection *x; (x = c->collections); free(x)) {
        c->collections = x->next;
        cut(c, x);
    }
}
