#include "node/look/http_layout.h"

#include <stdlib.h>

#include "node/atlas/bundles.h"
#include "node/atlas/draw.h"
#include "core/bytes.h"
#include "node/look/map.h"

// Rounds to tenths of a pixel: finer steps can't be seen, and the text is half as long.
static json_t *tenths(double value)
{
    return json_real((double)(long long)(value * 10 + (value < 0 ? -0.5 : 0.5)) / 10);
}

static json_t *peers_json(const struct atlas_snapshot *s, const struct atlas_layout *l)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < s->peer_count; i++) {
        char label[ATLAS_LABEL_MAX + 1];
        atlas_label(label, s->peers[i].name, atlas_metrics_svg.label_columns);
        json_array_append_new(
            list, json_pack("{s:o, s:o, s:s}", "x", tenths(l->peers[i].x), "y", tenths(l->peers[i].y), "label", label));
    }
    return list;
}

static json_t *boxes_json(const struct atlas_snapshot *s, const struct atlas_box *boxes, uint32_t count, bool sites)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < count; i++) {
        const struct atlas_box *b = &boxes[i];
        char label[ATLAS_LABEL_MAX + 1] = "";
        if (sites) atlas_label(label, s->peers[b->first].site, atlas_metrics_svg.label_columns);
        json_array_append_new(list, json_pack("{s:o, s:o, s:o, s:o, s:i, s:i, s:b, s:b, s:s}", "x", tenths(b->x), "y",
                                              tenths(b->y), "width", tenths(b->width), "height", tenths(b->height),
                                              "first", (int)b->first, "count", (int)b->count, "drawn", (int)b->drawn,
                                              "folded", (int)b->folded, "label", label));
    }
    return list;
}

static json_t *bundles_json(const struct atlas_snapshot *s, const struct atlas_layout *l)
{
    json_t *list = json_array();
    struct atlas_bundle *bundles = malloc((s->link_count + 1) * sizeof *bundles);
    const uint32_t count = bundles ? atlas_bundles_thin(l, bundles, atlas_bundles(s, l, bundles)) : 0;
    atlas_bundles_label(l, &atlas_metrics_svg, bundles, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct atlas_bundle *b = &bundles[i];
        json_t *one =
            json_pack("{s:i, s:i, s:i, s:i, s:I, s:I}", "a", (int)b->a, "b", (int)b->b, "links", (int)b->links,
                      "relayed", (int)b->relayed, "bytes_s", (json_int_t)b->bytes_s, "rtt_us", (json_int_t)b->rtt_us);
        if (b->label[0])
            json_object_update_new(
                one, json_pack("{s:s, s:o, s:o}", "label", b->label, "x", tenths(b->x), "y", tenths(b->y)));
        json_array_append_new(list, one);
    }
    free(bundles);
    return list;
}

// Each run's aggregation tree, or a token's path: [from, to, level] with indices into the snapshot, to keep it short.
static json_t *trees_json(const struct atlas_snapshot *s, const struct atlas_layout *l, const struct map_runs *runs)
{
    json_t *list = json_array();
    uint32_t at = 0;
    for (uint32_t k = 0; k < runs->count + runs->loop_count; k++) {
        const bool is_loop = k >= runs->count;
        char id[2 * CORE_HASH_SIZE + 1];
        json_t *flows = json_array();
        for (; at < s->flow_count && s->flows[at].run == k; at++) {
            const struct atlas_flow *f = &s->flows[at];
            json_array_append_new(flows, json_pack("[i, i, i, o*]", (int)f->from, (int)f->to, (int)f->level,
                                                   is_loop ? json_integer((json_int_t)(f->bytes & INT64_MAX)) : NULL));
        }
        hex_encode(id, is_loop ? runs->loops[k - runs->count] : runs->run[k].bytes,
                   is_loop ? ATLAS_LOOP_SIZE : CORE_HASH_SIZE);
        json_t *tree = json_pack("{s:s, s:f, s:o}", "run", id, "ink", atlas_draw_sums_ink(s, l, k), "flows", flows);
        if (is_loop) json_object_set_new(tree, "loop", json_true());
        if (!is_loop && runs->served[k][0]) json_object_set_new(tree, "serve", json_string(runs->served[k]));
        json_array_append_new(list, tree);
    }
    return list;
}

json_t *http_layout_json(const struct atlas_snapshot *s, const struct map_runs *runs)
{
    struct atlas_layout l;
    json_t *json = NULL;
    if (!atlas_layout_make(s, &atlas_metrics_svg, &l))
        json =
            json_pack("{s:o, s:o, s:f, s:o, s:o, s:o, s:b, s:o, s:o}", "width", tenths(l.width), "height",
                      tenths(l.height), "ink", atlas_draw_ink(s, &l), "peers", peers_json(s, &l), "hosts",
                      boxes_json(s, l.hosts, l.host_count, false), "sites", boxes_json(s, l.sites, l.site_count, true),
                      "bundled", 1, "bundles", bundles_json(s, &l), "trees", trees_json(s, &l, runs));
    atlas_layout_free(&l);
    return json ? json : json_null();
}

// ---- a pen that lists shapes ----

static void rectangle(void *shapes, const struct atlas_box *b, double radius, enum atlas_paint fill)
{
    json_array_append_new(shapes, json_pack("[s, s, o, o, o, o, f]", "rect", atlas_paint_names[fill], tenths(b->x),
                                            tenths(b->y), tenths(b->width), tenths(b->height), radius));
}

static void disc(void *shapes, double x, double y, double radius, enum atlas_paint fill, bool faint)
{
    (void)faint;
    json_array_append_new(
        shapes, json_pack("[s, s, o, o, f]", "circle", atlas_paint_names[fill], tenths(x), tenths(y), radius));
}

static void text(void *shapes, double x, double y, enum atlas_paint fill, bool bold, const char *what)
{
    json_array_append_new(
        shapes, json_pack("[s, s, o, o, s, b]", "text", atlas_paint_names[fill], tenths(x), tenths(y), what, bold));
}

json_t *http_layout_picture(const struct atlas_snapshot *s)
{
    struct atlas_metrics metrics = atlas_metrics_svg;
    struct atlas_layout l;
    json_t *shapes = json_array(), *picture = NULL;
    const struct atlas_pen pen = {.context = shapes, .rectangle = rectangle, .disc = disc, .text = text};
    double width, height;
    metrics.devices = true;
    if (!atlas_layout_make(s, &metrics, &l) && !atlas_draw(s, &l, &pen)) {
        atlas_draw_size(&l, &width, &height);
        picture = json_pack("{s:o, s:o, s:O}", "width", tenths(width), "height", tenths(height), "shapes", shapes);
    }
    atlas_layout_free(&l);
    json_decref(shapes);
    return picture ? picture : json_null();
}
