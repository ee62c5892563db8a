// The tab of `top` for runs, tasks and groups, and their details.
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "tools/cli/client.h"
#include "tools/look/health.h"
#include "tools/look/plot.h"
#include "tools/look/top.h"

enum { CURVE_MAX = 1000, WIDE = 100 };

static void curve(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    static double values[CURVE_MAX];
    size_t i, n = 0;
    double low = INFINITY, high = -INFINITY;
    json_t *round;
    json_array_foreach(json_object_get(d->last.shown, "history"), i, round)
    {
        const double loss = field_number(round, "loss", NAN);
        if (n == CURVE_MAX || !isfinite(loss)) continue;
        values[n++] = loss;
        if (loss < low) low = loss;
        if (loss > high) high = loss;
    }
    if (n < 2) return;
    enum { ROWS = 8 };
    char lines[ROWS][PLOT_LINE_SIZE];
    uint32_t columns = display->width > 24 ? display->width - 14 : 10;
    if (columns > 100) columns = 100;
    plot_curve(values, n, low, high, columns, ROWS, display->utf8, lines);
    top_lines_add(out, "%s", "");
    top_lines_add(out, BOLD "loss of run %.8s, %zu rounds" PLAIN, field_text(d->last.shown, "id", "?"), n);
    for (int r = 0; r < ROWS; r++) {
        char scale[16] = "";
        if (r == 0 || r == ROWS - 1) snprintf(scale, sizeof scale, "%.3f", r == 0 ? high : low);
        top_lines_add(out, DIM "%8s " PLAIN "%s", scale, lines[r]);
    }
}

static void tasks(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    static const struct table_column columns[] = {
        {"TASK", false, 0}, {"STATE  ", false, 0}, {"PARTS", true, 0},     {"FAILED", true, 0},
        {"HERE", true, 0},  {"FOR", false, 32},    {"PROGRAM", false, 32}, {"RUN BY", false, 32},
    };
    const json_t *all = json_object_get(d->last.status, "tasks");
    struct table t;
    size_t i, k;
    json_t *task, *worker;
    if (json_array_size(all) == 0) return;
    top_lines_add(out, "%s", "");
    top_table_open(&t, columns, sizeof columns / sizeof *columns, display);
    json_array_foreach((json_t *)all, i, task)
    {
        char text[ATLAS_LABEL_MAX + 1], program[TABLE_CELL_MAX], workers[TABLE_CELL_MAX] = "";
        const char *state = field_text(task, "state", "?");
        size_t used = 0;
        json_array_foreach(json_object_get(task, "workers"), k, worker)
        {
            atlas_label(text, json_string_value(worker), ATLAS_LABEL_MAX);
            if (used < sizeof workers)
                used += (size_t)snprintf(workers + used, sizeof workers - used, "%s%s", k ? ", " : "", text);
        }
        snprintf(program, sizeof program, "%s", field_text(task, "program", ""));
        for (char *c = program; *c; c++)
            if (*c < 0x20 || *c > 0x7e) *c = '?';
        table_add(&t, TINT_NONE, "%.8s", field_text(task, "id", ""));
        table_add(&t, top_state_tint(state), "%s", state);
        table_add(&t, TINT_NONE, "%.0f/%.0f", field_number(task, "counted", 0), field_number(task, "parts", 0));
        table_add(&t, TINT_NONE, "%.0f", field_number(task, "failed", 0));
        table_add(&t, TINT_NONE, "%.0f", field_number(task, "running_here", 0));
        table_add(&t, TINT_NONE, "%s", top_safe(text, task, "by", "?"));
        table_add(&t, TINT_NONE, "%s", program);
        table_add(&t, TINT_NONE, "%s", workers);
    }
    top_lines_table(out, &t, all, display->filter);
}

static void groups(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    static const struct table_column columns[] = {{"GROUP", false, 0},   {"STATE  ", false, 0}, {"NAME", false, 32},
                                                  {"PROGRAMS", true, 0}, {"HERE", true, 0},     {"PEERS", true, 0}};
    const json_t *all = json_object_get(d->last.status, "groups"), *group;
    struct table t;
    size_t i;
    if (json_array_size(all) == 0) return;
    top_lines_add(out, "%s", "");
    top_table_open(&t, columns, sizeof columns / sizeof *columns, display);
    json_array_foreach(all, i, group)
    {
        char text[ATLAS_LABEL_MAX + 1];
        const char *state = field_text(group, "state", "?");
        table_add(&t, TINT_NONE, "%.8s", field_text(group, "id", ""));
        table_add(&t, top_state_tint(state), "%s", state);
        table_add(&t, TINT_NONE, "%s", top_safe(text, group, "name", "?"));
        table_add(&t, TINT_NONE, "%.0f", field_number(group, "programs", 0));
        table_add(&t, TINT_NONE, "%.0f", field_number(group, "programs_here", 0));
        table_add(&t, TINT_NONE, "%zu", json_array_size(json_object_get(group, "members")));
    }
    top_lines_table(out, &t, all, display->filter);
}

// On a wide screen, also the model and the sent bytes. `filter`: NULL for rows that can't be selected.
static void run_rows(const json_t *all, const char *filter, const struct top_display *display, struct top_lines *out)
{
    static const struct table_column columns[] = {
        {"ID", false, 0},    {"STATE  ", false, 0}, {"NAME", false, 32}, {"ROUND", true, 0},   {"  LOSS", true, 0},
        {"   VAL", true, 0}, {"TOK/S", true, 0},    {"PEERS", true, 0},  {"MODEL", false, 32}, {"   SENT", true, 0},
    };
    const bool wide = display->width >= WIDE;
    struct table t;
    size_t i;
    json_t *run;
    top_table_open(&t, columns, sizeof columns / sizeof *columns - (wide ? 0 : 2), display);
    json_array_foreach((json_t *)all, i, run)
    {
        char text[ATLAS_LABEL_MAX + 1], number[TEXT_SIZE];
        const char *state = field_text(run, "state", "?");
        table_add(&t, TINT_NONE, "%.8s", field_text(run, "id", ""));
        table_add(&t, top_state_tint(state), "%s", state);
        table_add(&t, TINT_NONE, "%s", top_safe(text, run, "name", "-"));
        table_add(&t, TINT_NONE, "%.0f/%.0f", field_number(run, "round", 0), field_number(run, "rounds", 0));
        table_add(&t, TINT_NONE, "%s", text_loss(number, field_number(run, "loss", -1)));
        table_add(&t, TINT_NONE, "%s", text_loss(number, field_number(run, "val_loss", -1)));
        table_add(&t, TINT_NONE, "%s", text_count(number, field_number(run, "tokens_per_s", 0)));
        table_add(&t, TINT_NONE, "%.0f", field_number(run, "peers", 0));
        if (!wide) continue;
        table_add(&t, TINT_NONE, "%s", top_safe(text, run, "model", "?"));
        table_add(&t, TINT_NONE, "%s", text_bytes(number, field_number(run, "bytes_sent", 0)));
    }
    top_lines_table(out, &t, filter ? all : NULL, filter ? filter : "");
}

void top_work(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    const json_t *all = json_object_get(d->last.runs, "runs");
    size_t i;
    json_t *run;
    run_rows(all, display->filter, display, out);
    json_array_foreach((json_t *)all, i, run)
    {
        const json_t *wait = json_object_get(run, "waiting");
        char text[512];
        if (client_list_resting(text, sizeof text, run))
            top_lines_say(out, display->width, 9, "%.8s continues without resting members: %s",
                          field_text(run, "id", ""), text);
        if (!json_is_object(wait)) continue;
        client_describe_wait(NULL, text, sizeof text, wait);
        top_lines_say(out, display->width, 9, "%.8s " WARN "%s%s", field_text(run, "id", ""), client_wait_lead(wait),
                      text);
    }
    if (json_array_size(all) == 0) top_lines_add(out, DIM "no runs yet; 'mycel train --data FILE' starts one");
    tasks(d, display, out);
    groups(d, display, out);
    const json_t *shards = json_object_get(d->last.status, "shards");
    if (json_array_size(shards)) top_lines_add(out, "%s", "");
    top_shards(shards, out);
    curve(d, display, out);
}

// ---- details ----

static void run_details(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    const json_t *run = d->last.shown;
    json_t *idle = health_not_training(run, json_object_get(d->last.peers, "peers")), *member;
    char name[ATLAS_LABEL_MAX + 1];
    size_t i;
    top_lines_add(out, "%s", "");
    top_lines_add(out, "%s, %s", top_safe(name, run, "model", "?"), field_text(run, "stage", "no round in progress"));
    json_array_foreach(idle, i, member)
        top_lines_say(out, display->width, 2, WARN "%s doesn't train" PLAIN ": %s", top_safe(name, member, "peer", "?"),
                      field_text(member, "cause", ""));
    json_decref(idle);
    curve(d, display, out);
}

static void name_list(const char *lead, const json_t *names, const struct top_display *display, struct top_lines *out)
{
    char line[TOP_LINE_SIZE] = "", label[ATLAS_LABEL_MAX + 1];
    const json_t *name;
    size_t i;
    json_array_foreach(names, i, name)
    {
        atlas_label(label, json_is_string(name) ? json_string_value(name) : "?", ATLAS_LABEL_MAX);
        top_append(line, "%s%s", i ? ", " : "", label);
    }
    top_lines_say(out, display->width, 9, DIM "%-8s " PLAIN "%s", lead, line);
}

void top_work_details(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    const json_t *run = top_find(json_object_get(d->last.runs, "runs"), "id", display->details);
    const json_t *task = top_find(json_object_get(d->last.status, "tasks"), "id", display->details);
    const json_t *group = top_find(json_object_get(d->last.status, "groups"), "id", display->details);
    char line[TOP_LINE_SIZE] = "", name[ATLAS_LABEL_MAX + 1];
    if (run) {
        json_t *one = json_pack("[O]", run);
        run_rows(one, NULL, display, out);
        json_decref(one);
        if (strcmp(field_text(d->last.shown, "id", ""), display->details) == 0) run_details(d, display, out);
    } else if (task) {
        top_append_meter(line, top_share(task, "counted", "parts"), 20, display->utf8);
        top_lines_add(out, BOLD "task %.8s" PLAIN " for %s", display->details, top_safe(name, task, "by", "?"));
        top_lines_add(out, DIM "parts    " PLAIN "%s of %.0f, %.0f failed", line, field_number(task, "parts", 0),
                      field_number(task, "failed", 0));
        top_lines_say(out, display->width, 9, DIM "program  " PLAIN "%s", field_text(task, "program", ""));
        name_list("run by", json_object_get(task, "workers"), display, out);
    } else if (group) {
        top_lines_add(out, BOLD "group %s" PLAIN " with %.0f programs", top_safe(name, group, "name", "?"),
                      field_number(group, "programs", 0));
        name_list("members", json_object_get(group, "members"), display, out);
    } else {
        top_lines_add(out, DIM "%.8s has ended, or is forgotten" PLAIN, display->details);
    }
}
