// Dynamic programming over the members, one after another. `best` has the least time for each number of placed layers
// and of used members; `taken` has the number of layers that the present member took in it, to trace the path back.
#include "llm/jobs/serve/placement.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

#define IMPOSSIBLE UINT64_MAX

struct table {
    uint32_t layers, spread;  // `spread`: member counts from there on share one row
    uint64_t *best;           // [spread + 1][layers + 1]
    uint16_t *taken;          // [members][spread + 1][layers + 1]
};

// Time for one of its `layers` layers.
static uint32_t layer_ns(const struct serve_member *m, uint32_t layers)
{
    return layers <= m->gpu_layers && m->gpu_layer_ns < m->layer_ns ? m->gpu_layer_ns : m->layer_ns;
}

static size_t at(const struct table *t, uint32_t members, uint32_t layers)
{
    return (size_t)members * (t->layers + 1) + layers;
}

// Adds one member to the table. Goes backwards, so that the member is used only once.
static void look_at(struct table *t, const struct serve_member *m, uint64_t hop_ns, uint16_t *taken)
{
    for (uint32_t layers = t->layers; layers > 0; layers--) {
        for (uint32_t members = t->spread; members > 0; members--) {
            uint64_t *best = &t->best[at(t, members, layers)];
            for (uint32_t n = 1; n <= m->layers && n <= layers; n++) {
                // The last row stands for `spread` members or more.
                uint64_t before = t->best[at(t, members - 1, layers - n)];
                const uint64_t more = t->best[at(t, members, layers - n)];
                if (members == t->spread && more < before) before = more;
                const uint64_t time = before + hop_ns + (uint64_t)n * layer_ns(m, n);
                if (before == IMPOSSIBLE || time >= *best) continue;
                *best = time;
                taken[at(t, members, layers)] = (uint16_t)(n | (before == more && members == t->spread ? 1 << 15 : 0));
            }
        }
    }
}

static void find_way_back(const struct table *t, const struct placement_request *w, uint32_t counts[SERVE_MEMBERS_MAX])
{
    uint32_t layers = t->layers, members = t->spread;
    for (uint32_t i = w->member_count; i-- > 0;) {
        const uint16_t taken = t->taken[i * at(t, t->spread + 1, 0) + at(t, members, layers)];
        counts[i] = taken & 0x7fff;
        layers -= counts[i];
        if (counts[i] && !(taken >> 15)) members--;
    }
    check(layers == 0 && members == 0);
}

// Orders the members: from the head to the nearest one, from there to the nearest remaining one, and so on.
static void put_in_order(const struct placement_request *w, uint32_t counts[SERVE_MEMBERS_MAX], struct serve_path *path)
{
    uint32_t here = w->member_count, first = 0;
    path->count = 0;
    while (first < w->layers) {
        uint32_t next = w->member_count;
        for (uint32_t i = 0; i < w->member_count; i++)
            if (counts[i] &&
                (next == w->member_count || w->hop_ns(w->context, here, i) < w->hop_ns(w->context, here, next)))
                next = i;
        path->parts[path->count++] =
            (struct serve_part){w->members[next].peer, (uint16_t)first, (uint16_t)counts[next]};
        first += counts[next];
        counts[next] = 0;
        here = next;
    }
}

enum core_err serve_place(const struct placement_request *w, struct serve_path *path)
{
    check(w->layers > 0 && w->layers <= SERVE_LAYERS_MAX && w->member_count <= SERVE_MEMBERS_MAX);
    struct table t = {.layers = w->layers, .spread = w->spread ? w->spread : 1};
    if (t.spread > SERVE_PARTS_MAX || t.spread > w->layers) return CORE_ERR_LIMIT;
    const size_t cells = at(&t, t.spread + 1, 0);
    uint32_t counts[SERVE_MEMBERS_MAX];
    t.best = malloc(cells * sizeof *t.best);
    t.taken = calloc(cells * (w->member_count + 1), sizeof *t.taken);
    enum core_err err = t.best && t.taken ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    if (!err) {
        for (size_t i = 0; i < cells; i++) t.best[i] = IMPOSSIBLE;
        t.best[0] = 0;
        for (uint32_t i = 0; i < w->member_count; i++)
            look_at(&t, &w->members[i], w->hop_ns(w->context, w->member_count, i), t.taken + i * cells);
        if (t.best[at(&t, t.spread, t.layers)] == IMPOSSIBLE) err = CORE_ERR_LIMIT;
    }
    if (!err) {
        find_way_back(&t, w, counts);
        uint32_t parts = 0;
        for (uint32_t i = 0; i < w->member_count; i++) parts += counts[i] > 0;
        if (parts > SERVE_PARTS_MAX) err = CORE_ERR_LIMIT;
    }
    if (!err) put_in_order(w, counts, path);
    free(t.best);
    free(t.taken);
    return err;
}

static uint32_t number_of(const struct placement_request *w, uint32_t peer)
{
    uint32_t i = 0;
    while (i < w->member_count && w->members[i].peer != peer) i++;
    return i;
}

// A member up to one and a half times as slow as the path's fastest one counts as equally fast.
static uint64_t level_ns(uint64_t ns, uint64_t fastest)
{
    return 2 * ns <= 3 * fastest ? fastest : ns;
}

void serve_balance(const struct placement_request *w, struct serve_path *path)
{
    const struct serve_member *members[SERVE_PARTS_MAX];
    uint64_t fastest = UINT32_MAX;
    for (uint32_t i = 0; i < path->count; i++) {
        members[i] = &w->members[number_of(w, path->parts[i].peer)];
        const uint64_t ns = layer_ns(members[i], 1);
        fastest = ns < fastest ? ns : fastest;
        path->parts[i].count = 1;
    }
    // Each layer goes to the member that would be done first.
    for (uint32_t left = w->layers - path->count; left > 0; left--) {
        uint32_t best = path->count;
        uint64_t least = IMPOSSIBLE;
        for (uint32_t i = 0; i < path->count; i++) {
            const uint32_t more = path->parts[i].count + 1u;
            const uint64_t ns = level_ns(layer_ns(members[i], more), fastest);
            const uint64_t time = (1000ull * more + members[i]->other_work) * ns;
            if (path->parts[i].count == members[i]->layers || time >= least) continue;
            best = i;
            least = time;
        }
        check(best < path->count);  // they had enough room before
        path->parts[best].count++;
    }
    for (uint32_t i = 1; i < path->count; i++)
        path->parts[i].first = (uint16_t)(path->parts[i - 1].first + path->parts[i - 1].count);
}
