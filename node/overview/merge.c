#include "node/overview/merge.h"

#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "core/json_values.h"

#define COUNT_MAX 1e15  // of lines, and of bytes a second

enum { NAMES_SIZE = 200, SHARES = 3 };
enum level { LEVEL_SITE, LEVEL_HOST, LEVEL_MEMBER, LEVELS };

// The field of a row that is equal for all rows below a node of the tree.
static const char *const level_keys[LEVELS] = {"site", "host", "id"};
static const char *const level_names[LEVELS] = {"site", "host", "member"};

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text ? text : "";
}

static double count_of(const json_t *object, const char *key)
{
    return fmin(fmax(json_number_value(json_object_get(object, key)), 0), COUNT_MAX);
}

// ---- rows ----

static void take_text(json_t *row, const json_t *part, const char *key)
{
    if (text_of(part, key)[0]) json_object_set(row, key, json_object_get(part, key));
}

// A part has times, and a row their shares.
static void take_shares(json_t *row, const json_t *part)
{
    static const char *const keys[SHARES] = {"computing", "sending", "waiting"};
    double sum = 0;
    for (int i = 0; i < SHARES; i++) sum += count_of(part, keys[i]);
    for (int i = 0; i < SHARES && sum > 0; i++)
        json_object_set_new(row, keys[i], json_number(count_of(part, keys[i]) / sum));
}

static void complete_rows(json_t *rows, const json_t *parts, bool are_absent)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        const json_t *part = json_object_get(parts, text_of(row, "id"));
        json_object_set_new(row, "output_lines", json_integer((json_int_t)count_of(part, "output_lines")));
        if (json_is_number(json_object_get(row, "rank"))) continue;  // its command has measured it
        if (!are_absent) {
            take_text(row, part, "card");
            take_shares(row, part);
            if (count_of(part, "speed") > 0) json_object_set_new(row, "speed", json_real(count_of(part, "speed")));
        } else if (strcmp(text_of(row, "why"), "removed") != 0) {
            take_text(row, part, "cause");
            take_text(row, part, "remedy");
        }
    }
}

// Ranks take their steps together, so their command marks the one that the others wait for.
static void mark_slowest_member(json_t *rows)
{
    json_t *slowest = NULL;
    uint32_t timed = 0;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        if (json_is_number(json_object_get(row, "rank")) || count_of(row, "speed") <= 0) continue;
        if (!timed++ || count_of(row, "speed") < count_of(slowest, "speed")) slowest = row;
    }
    if (timed > 1) json_object_set_new(slowest, "slowest", json_true());
}

// A member keeps its slot in a run for a while without a script.
static void move_idle_rows(json_t *view, const json_t *parts)
{
    json_t *rows = json_object_get(view, "rows"), *count = json_object_get(view, "absent_count");
    for (size_t i = json_array_size(rows); i-- > 0 && json_is_true(json_object_get(view, "starts_scripts"));) {
        const json_t *row = json_array_get(rows, i);
        if (!text_of(json_object_get(parts, text_of(row, "id")), "cause")[0]) continue;
        json_array_append_new(json_object_get(view, "absent"),
                              json_pack("{s:s, s:s, s:s, s:s}", "peer", text_of(row, "peer"), "id", text_of(row, "id"),
                                        "why", "waiting", "remedy", ""));
        json_integer_set(count, json_integer_value(count) + 1);
        json_array_remove(rows, i);
    }
}

// A curve of the description stays, unless one of its name was reported.
static void complete_curves(json_t *view, const json_t *parts, struct curves *reported)
{
    const char *id;
    const json_t *part;
    json_object_foreach((json_t *)parts, id, part) curves_add_json(reported, json_object_get(part, "curves"));
    json_t *curves = json_object_get(view, "curves"), *more = curves_json(reported);
    for (uint32_t k = 0; k < reported->count; k++)
        for (size_t i = json_array_size(curves); i-- > 0;)
            if (!strcmp(text_of(json_array_get(curves, i), "name"), reported->list[k].name))
                json_array_remove(curves, i);
    json_array_extend(curves, more);
    json_decref(more);
}

// ---- the tree; `members` is an object of rows, by their ids ----

// The rate from these members to all others; null: one of them hasn't told its own.
static json_t *rate_leaving(json_t *members, const json_t *parts)
{
    const char *id;
    const json_t *row;
    double sum = 0;
    json_object_foreach(members, id, row)
    {
        const json_t *sent = json_object_get(json_object_get(parts, id), "sent");
        if (!sent) return json_null();
        for (size_t i = 0; i < json_array_size(sent); i++) {
            const json_t *route = json_array_get(sent, i);
            if (!json_object_get(members, text_of(route, "to"))) sum += count_of(route, "bytes_per_s");
        }
    }
    return json_number(round(sum));
}

static json_t *names_of(json_t *members)
{
    char names[NAMES_SIZE] = "";
    const char *id;
    const json_t *row;
    json_object_foreach(members, id, row)
    {
        const size_t used = strlen(names);
        snprintf(names + used, sizeof names - used, "%s%s", used ? ", " : "", text_of(row, "peer"));
    }
    return json_path(names);
}

static json_t *group_by(json_t *members, const char *key)
{
    json_t *groups = json_object(), *row;
    const char *id;
    json_object_foreach(members, id, row)
    {
        if (!json_object_get(groups, text_of(row, key))) json_object_set_new(groups, text_of(row, key), json_object());
        json_object_set(json_object_get(groups, text_of(row, key)), id, row);
    }
    return groups;
}

// An only site, and a host with one member, have no node.
// NOLINTNEXTLINE(misc-no-recursion): LEVELS
static void add_nodes(json_t *nodes, json_t *members, const json_t *parts, enum level level)
{
    json_t *groups = group_by(members, level_keys[level]), *group;
    const char *key;
    json_object_foreach(groups, key, group)
    {
        if (level != LEVEL_MEMBER && json_object_size(level == LEVEL_SITE ? groups : group) == 1) {
            add_nodes(nodes, group, parts, level + 1);
            continue;
        }
        json_t *below = json_array();
        if (level != LEVEL_MEMBER) add_nodes(below, group, parts, level + 1);
        json_array_append_new(nodes, json_pack("{s:s, s:o, s:o, s:o}", "level", level_names[level], "name",
                                               level == LEVEL_SITE ? json_string(key) : names_of(group), "bytes_per_s",
                                               rate_leaving(group, parts), "below", below));
    }
    json_decref(groups);
}

void overview_merge(json_t *view, const json_t *parts, struct curves *reported)
{
    json_t *rows = json_object_get(view, "rows"), *members = json_object(), *tree = json_array();
    move_idle_rows(view, parts);
    complete_rows(rows, parts, false);
    mark_slowest_member(rows);
    complete_rows(json_object_get(view, "absent"), parts, true);
    const bool has_ended = json_object_get(view, "record");  // Such a job has its final curves, and sends nothing.
    if (!has_ended) complete_curves(view, parts, reported);
    for (size_t i = 0; !has_ended && i < json_array_size(rows); i++)
        json_object_set(members, text_of(json_array_get(rows, i), "id"), json_array_get(rows, i));
    add_nodes(tree, members, parts, LEVEL_SITE);
    json_object_set_new(view, "tree", tree);
    json_decref(members);
}
