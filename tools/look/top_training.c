// The overview of a training in `top`, from the answer of the verb training.
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "tools/cli/client.h"
#include "tools/look/plot.h"
#include "tools/look/top.h"
#include "tools/look/work_text.h"

enum { CURVE_ROWS = 6, CURVE_COLUMNS = 100, SCALE_WIDTH = 10, TREE_DEPTH = 3, PAIRS_SHOWN = 24 };

static void add_share(struct table *t, const json_t *row, const char *key)
{
    const double share = field_number(row, key, -1);
    if (share < 0)
        table_add(t, TINT_NONE, "-");
    else
        table_add(t, TINT_NONE, "%.0f%%", 100 * share);
}

static void add_row(struct table *t, const json_t *row)
{
    const enum tint tint = field_true(row, "slowest") ? TINT_WARN : TINT_NONE;
    const double speed = field_number(row, "speed", -1);
    char name[ATLAS_LABEL_MAX + 1], rank[TEXT_SIZE] = "", number[TEXT_SIZE] = "-";
    if (field_number(row, "rank", -1) >= 0) snprintf(rank, sizeof rank, "%.0f ", field_number(row, "rank", 0));
    if (speed >= 0) snprintf(number, sizeof number, "%.3g", speed);
    if (speed >= 100) text_count(number, speed);
    table_add(t, tint, "%s%s", rank, top_safe(name, row, "peer", "?"));
    table_add(t, TINT_NONE, "%s", top_safe(name, row, "card", "-"));
    table_add(t, tint, "%s", number);
    add_share(t, row, "computing");
    add_share(t, row, "sending");
    add_share(t, row, "waiting");
    table_add(t, tint, "%s", tint == TINT_WARN ? "slowest" : "");
}

static void add_rows(const json_t *view, const struct top_display *display, struct top_lines *out)
{
    enum { CARD = 1 << 1, COMPUTE = 1 << 3, WIDTH_FOR_COMPUTE = 50 };
    const json_t *rows = json_object_get(view, "rows");
    const char *unit = field_text(view, "unit", ""), *speed = strcmp(unit, "row") ? "TOK/S" : "ROWS/S";
    const bool has_ranks = field_number(json_array_get(rows, 0), "rank", -1) >= 0;
    if (strcmp(unit, "step") == 0) speed = "STEPS/S";
    const struct table_column columns[] = {{has_ranks ? "RANK" : "MEMBER", false, 16},
                                           {"CARD", false, 22},
                                           {speed, true, 0},
                                           {"COMPUTE", true, 0},
                                           {"SEND", true, 0},
                                           {"WAIT", true, 0},
                                           {"", false, 0}};
    struct table_column kept[TABLE_COLUMNS_MAX];
    struct table t;
    if (!json_array_size(rows)) return;
    top_lines_add(out, "%s", "");
    top_table_open(&t, columns, sizeof columns / sizeof *columns, display);
    for (size_t i = 0; i < json_array_size(rows); i++) add_row(&t, json_array_get(rows, i));
    top_table_fit(&t, display->width < WIDTH_FOR_COMPUTE ? CARD | COMPUTE : CARD, kept, display);
    top_lines_table(out, &t, NULL, "");
}

static double coordinate(const json_t *points, size_t index, size_t axis)
{
    return json_number_value(json_array_get(json_array_get(points, index), axis));
}

// The plot spaces its values evenly, and the points' steps aren't. There are at least two points.
static void resample(const json_t *points, double *values, uint32_t count)
{
    const size_t last = json_array_size(points) - 1;
    const double first = coordinate(points, 0, 0), span = coordinate(points, last, 0) - first;
    size_t at = 1;
    for (uint32_t i = 0; i < count; i++) {
        const double step = first + span * i / (count - 1);
        while (at < last && coordinate(points, at, 0) < step) at++;
        const double from = coordinate(points, at - 1, 0), way = (step - from) / (coordinate(points, at, 0) - from);
        values[i] = coordinate(points, at - 1, 1) + way * (coordinate(points, at, 1) - coordinate(points, at - 1, 1));
    }
}

static void add_curve(const json_t *curve, const struct top_display *display, struct top_lines *out)
{
    const json_t *points = json_object_get(curve, "points");
    const size_t count = json_array_size(points);
    const uint32_t columns = MIN(MAX(display->width, 2 * SCALE_WIDTH) - SCALE_WIDTH - 2, CURVE_COLUMNS);
    char lines[CURVE_ROWS][PLOT_LINE_SIZE];
    double values[2 * CURVE_COLUMNS], low = INFINITY, high = -INFINITY;
    top_lines_add(out, "%s", "");
    top_lines_add(out, BOLD "%s" PLAIN " %.4g at step %.0f", field_text(curve, "name", "?"),
                  coordinate(points, count - 1, 1), coordinate(points, count - 1, 0));
    if (count < 2) return;
    for (size_t i = 0; i < count; i++) {
        low = fmin(low, coordinate(points, i, 1));
        high = fmax(high, coordinate(points, i, 1));
    }
    resample(points, values, 2 * columns);
    plot_curve(values, (size_t)2 * columns, low, high, columns, CURVE_ROWS, display->utf8, lines);
    for (int r = 0; r < CURVE_ROWS; r++) {
        char scale[TEXT_SIZE] = "";
        if (r == 0 || r == CURVE_ROWS - 1) snprintf(scale, sizeof scale, "%.4g", r == 0 ? high : low);
        top_lines_add(out, DIM "%*s " PLAIN "%s", SCALE_WIDTH, scale, lines[r]);
    }
}

static void add_nodes(const json_t *nodes, int depth, struct top_lines *out)  // NOLINT(misc-no-recursion): TREE_DEPTH
{
    for (size_t i = 0; i < json_array_size(nodes) && depth <= TREE_DEPTH; i++) {
        const json_t *node = json_array_get(nodes, i);
        const char *level = field_text(node, "level", ""), *name = field_text(node, "name", ""), *lead = "";
        const double rate = field_number(node, "bytes_per_s", -1);
        char bytes[TEXT_SIZE] = "?";
        if (strcmp(level, "site") == 0) lead = name[0] ? "site " : "no site";
        if (strcmp(level, "host") == 0) lead = "host of ";
        if (rate >= 0) text_bytes(bytes, rate);
        top_lines_add(out, DIM "%8s/s" PLAIN "%*s%s%s", bytes, 2 * depth, "", lead, name);
        add_nodes(json_object_get(node, "below"), depth + 1, out);
    }
}

// Most members have no part in a job, so those with the same reason share a line. Spare hosts need none.
static void add_left_out(const json_t *absent, const struct top_display *display, struct top_lines *out)
{
    json_t *by_cause = json_object(), *group, *entry;
    const char *cause;
    size_t i;
    json_array_foreach(absent, i, entry)
    {
        if (strcmp(field_text(entry, "why", ""), "spare") == 0) continue;
        cause = field_text(entry, "cause", "");
        if (!json_object_get(by_cause, cause)) json_object_set_new(by_cause, cause, json_array());
        json_array_append(json_object_get(by_cause, cause), entry);
    }
    json_object_foreach(by_cause, cause, group)
    {
        const json_t *first = json_array_get(group, 0);
        const char *remedy = field_text(first, "remedy", "");
        char more[2 * TEXT_SIZE] = "";
        if (json_array_size(group) > 1) snprintf(more, sizeof more, " (and %zu more)", json_array_size(group) - 1);
        top_lines_say(out, display->width, 2, DIM "%s%s is left out: %s%s%s", field_text(first, "peer", "?"), more,
                      cause, remedy[0] ? "; " : "", remedy);
    }
    json_decref(by_cause);
}

static bool is_busier(const json_t *pair, const json_t *other)
{
    const double lead = field_number(pair, "bytes_per_s", 0) - field_number(other, "bytes_per_s", 0);
    return lead > 0 || (lead == 0 && field_number(pair, "bytes", 0) > field_number(other, "bytes", 0));
}

static void add_pair(const json_t *pair, struct top_lines *out)
{
    char rate[TEXT_SIZE], total[TEXT_SIZE], dropped[TEXT_SIZE], loss[2 * TEXT_SIZE] = "";
    text_bytes(rate, field_number(pair, "bytes_per_s", 0));
    text_bytes(total, field_number(pair, "bytes", 0));
    text_bytes(dropped, field_number(pair, "dropped_bytes", 0));
    if (field_number(pair, "dropped_bytes", 0) > 0) snprintf(loss, sizeof loss, ", %s dropped", dropped);
    top_lines_add(out, DIM "%8s/s" PLAIN "  %s to %s" DIM ", %s in all%s", rate, field_text(pair, "from", "?"),
                  field_text(pair, "to", "?"), total, loss);
}

// The traffic of a job's network. Many hosts have very many pairs, so the busiest come first.
static void add_pairs(const json_t *pairs, struct top_lines *out)
{
    json_t *left = json_copy((json_t *)(uintptr_t)pairs);
    top_lines_add(out, "%s", "");
    top_lines_add(out, BOLD "network" PLAIN ", with the bytes that each host sends to another");
    for (int shown = 0; shown < PAIRS_SHOWN && json_array_size(left); shown++) {
        size_t busiest = 0;
        for (size_t i = 1; i < json_array_size(left); i++)
            if (is_busier(json_array_get(left, i), json_array_get(left, busiest))) busiest = i;
        add_pair(json_array_get(left, busiest), out);
        json_array_remove(left, busiest);
    }
    if (json_array_size(left)) top_lines_add(out, DIM "and %zu more", json_array_size(left));
    json_decref(left);
}

void top_training(const json_t *view, const struct top_display *display, struct top_lines *out)
{
    const json_t *absent = json_object_get(view, "absent"), *curves = json_object_get(view, "curves");
    const double more = field_number(view, "absent_count", 0) - (double)json_array_size(absent);
    char text[WORK_TEXT_SIZE];
    add_rows(view, display, out);
    if (work_is_job(view)) add_left_out(absent, display, out);
    for (size_t i = 0; !work_is_job(view) && i < json_array_size(absent); i++)
        top_lines_say(out, display->width, 2, WARN "%s", work_text_absence(text, json_array_get(absent, i)));
    if (more > 0 && !work_is_job(view)) top_lines_add(out, WARN "and %.0f more", more);
    for (size_t i = 0; i < json_array_size(curves); i++) add_curve(json_array_get(curves, i), display, out);
    if (json_object_get(view, "pairs")) {  // Such a job sends no sums.
        add_pairs(json_object_get(view, "pairs"), out);
        return;
    }
    if (!json_array_size(json_object_get(view, "tree"))) return;
    top_lines_add(out, "%s", "");
    top_lines_add(out, BOLD "aggregation tree" PLAIN ", with the sums that leave each node");
    add_nodes(json_object_get(view, "tree"), 1, out);
}
