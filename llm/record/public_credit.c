#include "llm/record/public_credit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// Makes room for one more item, by doubling whenever `count` is a power of two. NULL: no memory.
static void *grow(struct public_credit *c, void *items, size_t count, size_t size)
{
    if (count & (count - 1)) return items;
    void *grown = realloc(items, (count ? 2 * count : 1) * size);
    c->lacks_memory |= !grown;
    return grown;
}

// Finds the guest, or adds it. False: no memory.
static bool find_guest(struct public_credit *c, const struct core_id *id, uint32_t *index)
{
    uint32_t low = 0;
    for (uint32_t high = c->guest_count; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        *index = c->by_id[middle];
        const int order = id_compare(&c->guests[*index].id, id);
        if (order == 0) return true;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    struct public_contributor *guests = grow(c, c->guests, c->guest_count, sizeof *guests);
    if (guests) c->guests = guests;
    uint32_t *by_id = guests ? grow(c, c->by_id, c->guest_count, sizeof *by_id) : NULL;
    if (!by_id) return false;
    c->by_id = by_id;
    memmove(by_id + low + 1, by_id + low, (c->guest_count - low) * sizeof *by_id);
    *index = by_id[low] = c->guest_count++;
    guests[*index] = (struct public_contributor){.id = *id};
    return true;
}

static void add_share(void *context, const struct core_id *id, const char *name, uint64_t round, uint32_t unit,
                      uint64_t tokens)
{
    struct public_credit *c = context;
    uint32_t index;
    struct public_share *shares = find_guest(c, id, &index) ? grow(c, c->shares, c->share_count, sizeof *shares) : NULL;
    if (!shares) return;
    c->shares = shares;
    shares[c->share_count++] = (struct public_share){tokens, round, index, unit};
    struct public_contributor *guest = &c->guests[index];
    snprintf(guest->name, sizeof guest->name, "%s", name);
    guest->tokens += tokens;
    guest->results++;
}

static void remove_shares(void *context, uint64_t round, uint32_t unit)
{
    struct public_credit *c = context;
    size_t kept = 0;
    for (size_t i = 0; i < c->share_count; i++) {
        const struct public_share share = c->shares[i];
        if (share.round != round || share.unit != unit) {
            c->shares[kept++] = share;
            continue;
        }
        c->guests[share.guest].tokens -= share.tokens;
        c->guests[share.guest].results--;
    }
    c->share_count = kept;
}

static void add_exclusion(void *context, const struct core_id *id, uint64_t round, uint32_t unit)
{
    struct public_credit *c = context;
    uint32_t index;
    struct public_exclusion *all =
        find_guest(c, id, &index) ? grow(c, c->exclusions, c->exclusion_count, sizeof *all) : NULL;
    if (!all) return;
    c->exclusions = all;
    all[c->exclusion_count++] = (struct public_exclusion){index, unit, round};
    c->guests[index].was_excluded = true;
}

struct public_credits public_credit_listener(struct public_credit *credit)
{
    return (struct public_credits){add_share, remove_shares, add_exclusion, credit};
}

static int by_credit(const void *left, const void *right)
{
    const struct public_contributor *a = *(const struct public_contributor *const *)left,
                                    *b = *(const struct public_contributor *const *)right;
    if (a->tokens != b->tokens) return a->tokens > b->tokens ? -1 : 1;
    return id_compare(&a->id, &b->id);
}

const struct public_contributor **public_credit_ranking(const struct public_credit *credit, uint32_t *count)
{
    const struct public_contributor **list = calloc(credit->guest_count + 1, sizeof(void *));
    *count = 0;
    if (!list) return NULL;
    for (uint32_t i = 0; i < credit->guest_count; i++)
        if (credit->guests[i].results) list[(*count)++] = &credit->guests[i];
    qsort(list, *count, sizeof(void *), by_credit);
    return list;
}

void public_credit_free(struct public_credit *credit)
{
    free(credit->guests);
    free(credit->by_id);
    free(credit->exclusions);
    free(credit->shares);
    *credit = (struct public_credit){0};
}
