#include "node/atlas/bundles.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int by_sites(const void *a, const void *b)
{
    const struct atlas_bundle *x = a, *y = b;
    return x->a != y->a ? (x->a > y->a) - (x->a < y->a) : (x->b > y->b) - (x->b < y->b);
}

void atlas_bundle_relay(const struct atlas_snapshot *s, const struct atlas_link *k, char out[ATLAS_BY_COLUMNS + 1])
{
    char name[ATLAS_LABEL_MAX + 1];
    const size_t size = atlas_label(name, s->peers[k->by - 1].name, ATLAS_BY_COLUMNS);
    memcpy(out, name, size + 1);
}

uint32_t atlas_bundles(const struct atlas_snapshot *s, const struct atlas_layout *l, struct atlas_bundle *out)
{
    uint32_t n = 0, kept = 0;
    for (uint32_t i = 0; i < s->link_count; i++) {
        const struct atlas_link *k = &s->links[i];
        const uint32_t a = atlas_layout_site(l, k->a), b = atlas_layout_site(l, k->b);
        if (a != b)
            out[n++] = (struct atlas_bundle){.a = a < b ? a : b,
                                             .b = a < b ? b : a,
                                             .links = 1,
                                             .bytes_s = k->bytes_s,
                                             .rtt_us = k->rtt_us,
                                             .relayed = k->by != 0};
        if (a != b && k->by) atlas_bundle_relay(s, k, out[n - 1].by);
    }
    if (n) qsort(out, n, sizeof *out, by_sites);
    for (uint32_t i = 0; i < n; i++) {
        struct atlas_bundle *last = kept ? &out[kept - 1] : NULL;
        if (!last || by_sites(last, &out[i])) {
            out[kept++] = out[i];
            continue;
        }
        last->links++;
        last->relayed += out[i].relayed;
        last->by[0] = 0;
        last->bytes_s += out[i].bytes_s;
        if (out[i].rtt_us && (!last->rtt_us || out[i].rtt_us < last->rtt_us)) last->rtt_us = out[i].rtt_us;
    }
    return kept;
}

// Unmeasured ones last.
static int by_round_trip(const void *a, const void *b)
{
    const struct atlas_bundle *x = a, *y = b;
    return x->rtt_us != y->rtt_us ? (x->rtt_us - 1 < y->rtt_us - 1 ? -1 : 1) : by_sites(a, b);
}

static uint32_t find_root(uint32_t *roots, uint32_t site)
{
    while (roots[site] != site) site = roots[site] = roots[roots[site]];
    return site;
}

// Kruskal's algorithm.
uint32_t atlas_bundles_thin(const struct atlas_layout *l, struct atlas_bundle *bundles, uint32_t count)
{
    uint32_t *roots = l->all || count <= ATLAS_BUNDLES_PLAIN ? NULL : calloc(l->site_count, sizeof *roots);
    uint32_t kept = 0, relayed = 0;
    if (!roots) return count;
    for (uint32_t i = 0; i < l->site_count; i++) roots[i] = i;
    qsort(bundles, count, sizeof *bundles, by_round_trip);
    for (const struct atlas_bundle *k = bundles; k < bundles + count; k++) {
        const uint32_t a = find_root(roots, k->a), b = find_root(roots, k->b);
        roots[a] = b;
        if (a != b || (k->relayed == k->links && relayed++ < ATLAS_BUNDLES_PLAIN)) bundles[kept++] = *k;
    }
    qsort(bundles, kept, sizeof *bundles, by_sites);
    free(roots);
    return kept;
}

// ---- labels ----

struct centred_box {
    double x, y, width, height;  // its middle
};

static struct centred_box centred(const struct atlas_box *b)
{
    return (struct centred_box){b->x + b->width / 2, b->y + b->height / 2, b->width, b->height};
}

static bool overlap(const struct centred_box *a, const struct centred_box *b)
{
    return fabs(a->x - b->x) < (a->width + b->width) / 2 && fabs(a->y - b->y) < (a->height + b->height) / 2;
}

// The part of a line from the middle of a box, of (dx, dy), that lies on the box.
static double covered(const struct centred_box *box, double dx, double dy)
{
    const double by_x = dx != 0 ? box->width / 2 / fabs(dx) : 1, by_y = dy != 0 ? box->height / 2 / fabs(dy) : 1;
    return by_x < by_y ? by_x : by_y;
}

// Whether the line between two middles goes through `t`: its part within `t`'s height reaches into its width, and the
// other way round.
static bool crosses(const struct centred_box *a, const struct centred_box *b, const struct centred_box *t)
{
    const double dx = b->x - a->x, dy = b->y - a->y;
    double from = 0, to = 1;
    const double at[2] = {t->x - a->x, t->y - a->y}, way[2] = {dx, dy}, half[2] = {t->width / 2, t->height / 2};
    for (int i = 0; i < 2; i++) {
        if (way[i] == 0) {
            if (fabs(at[i]) > half[i]) return false;
            continue;
        }
        const double p = (at[i] - half[i]) / way[i], q = (at[i] + half[i]) / way[i];
        from = fmax(from, fmin(p, q));
        to = fmin(to, fmax(p, q));
    }
    return from <= to;
}

static bool is_free(const struct atlas_layout *l, const struct atlas_bundle *bundles, uint32_t count,
                    const struct atlas_metrics *m, const struct centred_box *t)
{
    for (uint32_t i = 0; i < l->site_count; i++) {
        const struct centred_box site = centred(&l->sites[i]);
        if (overlap(&site, t)) return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct atlas_bundle *o = &bundles[i];
        const struct centred_box other = {o->x, o->y, (double)(strlen(o->label) + 1) * m->letter_width, m->line_height};
        if (o->label[0] && overlap(&other, t)) return false;
    }
    return true;
}

// On the line's visible part, where the fewest others cross it, and as near to the middle as may be.
static void place(const struct atlas_layout *l, const struct atlas_metrics *m, struct atlas_bundle *bundles,
                  uint32_t count, uint32_t which)
{
    static const int tries[] = {8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14};  // sixteenths
    struct atlas_bundle *k = &bundles[which];
    const struct centred_box a = centred(&l->sites[k->a]), b = centred(&l->sites[k->b]);
    const double dx = b.x - a.x, dy = b.y - a.y, from = covered(&a, dx, dy), to = 1 - covered(&b, dx, dy);
    char label[sizeof k->label];
    uint32_t least = UINT32_MAX;
    memcpy(label, k->label, sizeof label);
    k->label[0] = 0;
    for (size_t i = 0; i < sizeof tries / sizeof *tries && from < to; i++) {
        const double at = from + (to - from) * tries[i] / 16;
        const struct centred_box t = {a.x + at * dx, a.y + at * dy, (double)(strlen(label) + 1) * m->letter_width,
                                      m->line_height};
        uint32_t lines = 0;
        if (!is_free(l, bundles, which, m, &t)) continue;
        for (uint32_t o = 0; o < count; o++) {
            const struct centred_box p = centred(&l->sites[bundles[o].a]), q = centred(&l->sites[bundles[o].b]);
            lines += o != which && crosses(&p, &q, &t);
        }
        if (lines >= least) continue;
        least = lines;
        k->x = t.x;
        k->y = t.y;
    }
    if (least < UINT32_MAX) memcpy(k->label, label, sizeof label);
}

void atlas_bundles_label(const struct atlas_layout *l, const struct atlas_metrics *m, struct atlas_bundle *bundles,
                         uint32_t count)
{
    for (uint32_t i = 0; i < count && count <= ATLAS_BUNDLES_LABELLED; i++) {
        struct atlas_bundle *k = &bundles[i];
        const uint64_t tenths = k->rtt_us / 100, ms = k->rtt_us < 99999000 ? (k->rtt_us + 500) / 1000 : 99999;
        if (!k->rtt_us) continue;
        if (tenths < 100)
            snprintf(k->label, sizeof k->label, "%u.%u ms", (unsigned)(tenths / 10), (unsigned)(tenths % 10));
        else
            snprintf(k->label, sizeof k->label, "%u ms", (unsigned)ms);
        const size_t used = strlen(k->label);
        if (k->by[0]) snprintf(k->label + used, sizeof k->label - used, " by %s", k->by);
        place(l, m, bundles, count, i);
    }
}
