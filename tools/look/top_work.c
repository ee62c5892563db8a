// The tab of `top` for work, and its details.
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "tools/cli/client.h"
#include "tools/look/plot.h"
#include "tools/look/top.h"
#include "tools/look/work_text.h"

enum { CURVE_MAX = 1000, WIDE = 100, INDENT = 8, OWNER_MAX = 12, NARROW_OWNER_MAX = 8 };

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

// ---- the list ----

struct widths {
    int owner, done;
};

static bool matches(const json_t *row, const char *filter)
{
    static const char *const keys[] = {"kind", "id", "state", "by", "title"};
    char line[TOP_LINE_SIZE] = "", hosts[WORK_TEXT_SIZE];
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) top_append(line, "%s ", field_text(row, keys[i], ""));
    top_append(line, "%s %s", work_text_hosts(hosts, row), work_text_kind(row));
    return strcasestr(line, filter) != NULL;
}

static bool has_matching_job(const json_t *queue, const char *filter)
{
    const json_t *job;
    size_t i;
    json_array_foreach(json_object_get(queue, "work"), i, job) if (matches(job, filter)) return true;
    return false;
}

// Below a row: the hosts that work on it, and the reason why it doesn't run.
static void add_notes(const json_t *row, const struct top_display *display, struct top_lines *out)
{
    char text[WORK_TEXT_SIZE], counts[WORK_TEXT_SIZE], failed[2 * TEXT_SIZE] = "";
    const bool waits = strcmp(field_text(row, "state", ""), "waiting") == 0;
    if (field_number(row, "failed", 0) > 0)
        snprintf(failed, sizeof failed, BAD "%.0f failed " DIM, field_number(row, "failed", 0));
    work_text_sweep(counts, row, true);
    if (work_text_hosts(text, row)[0] || failed[0] || counts[0])
        top_lines_say(out, display->width, INDENT, "%*s" DIM "%s%s%s%s", INDENT, "", failed, counts,
                      counts[0] && text[0] ? "; " : "", text);
    if (work_text_reason(text, row)[0])
        top_lines_say(out, display->width, INDENT, "%*s%s%s", INDENT, "", waits || work_is_job(row) ? WARN : DIM, text);
}

static void add_row(const json_t *row, struct widths w, const struct top_display *display, struct top_lines *out)
{
    char owner[ATLAS_LABEL_MAX + 1], done[WORK_TEXT_SIZE], left[TEXT_SIZE] = "", busy[TEXT_SIZE] = "";
    const char *state = field_text(row, "state", "?");
    char line[TOP_LINE_SIZE] = "", counts[WORK_TEXT_SIZE];
    const bool is_narrow = display->width < TOP_NARROW;
    const uint32_t at = out->count;
    atlas_label(owner, field_text(row, "by", "?"), (size_t)w.owner);
    if (field_number(row, "left_s", 0) > 0) text_seconds(left, field_number(row, "left_s", 0));
    if (field_number(row, "host_count", 0) > 0) snprintf(busy, sizeof busy, "%.0f", field_number(row, "busy", 0));
    top_append(line, "%-6.6s  %.8s  %s%-7.7s" PLAIN "  %-*s  %*s", work_text_kind(row), field_text(row, "id", ""),
               top_marks[top_state_tint(state)], state, w.owner, owner, w.done, work_text_progress(done, row, true));
    if (!is_narrow) top_append(line, "  %4s  %5s  ", busy, left);
    // A command is cut at the edge, but a queue's counts and reason move below the row.
    const bool has_counts = work_is_queue(row) && work_text_queue(counts, row, !is_narrow)[0];
    const char *what = has_counts ? counts : work_text_title(counts, row);
    const bool is_below = is_narrow || (has_counts && top_width(line) + top_width(what) > display->width);
    top_lines_add(out, "%s%s", line, is_below ? "" : what);
    if (out->count > at) out->ids[at] = field_text(row, "id", NULL);
    if (is_below && has_counts)
        top_lines_say(out, display->width, INDENT, "%*s%s", INDENT, "", what);
    else if (is_below && what[0])
        top_lines_add(out, "%*s%s", INDENT, "", what);
}

// Names are whole while the longest line has room.
static size_t find_owner_max(const json_t *all, const struct top_display *display)
{
    enum { NARROW_FIXED = 29, FIXED = 44 };  // columns without the owner, the progress and the title
    const bool is_narrow = display->width < TOP_NARROW;
    size_t done = sizeof "DONE" - 1, title = 0;
    for (size_t i = 0; i < json_array_size(all); i++) {
        char text[WORK_TEXT_SIZE];
        done = MAX(done, strlen(work_text_progress(text, json_array_get(all, i), true)));
        title = MAX(title, text_width(field_text(json_array_get(all, i), "title", "")));
    }
    const size_t used = done + (is_narrow ? NARROW_FIXED : FIXED + title);
    const size_t room = MIN(display->width - MIN(used, display->width), ATLAS_LABEL_MAX);
    return is_narrow ? MAX(room, NARROW_OWNER_MAX) : MAX(room, OWNER_MAX);
}

static void add_list(const json_t *all, const struct top_display *display, struct top_lines *out)
{
    struct widths w = {sizeof "FOR" - 1, sizeof "DONE" - 1};
    const size_t owner_max = find_owner_max(all, display);
    const json_t *row;
    size_t i;
    json_array_foreach(all, i, row)
    {
        char text[WORK_TEXT_SIZE];
        w.owner = MAX(w.owner, (int)atlas_label(text, field_text(row, "by", "?"), owner_max));
        w.done = MAX(w.done, (int)strlen(work_text_progress(text, row, true)));
    }
    top_lines_add(out, DIM "KIND    ID        STATE    %-*s  %*s%s" PLAIN, w.owner, "FOR", w.done, "DONE",
                  display->width < TOP_NARROW ? "" : "  BUSY   LEFT  WHAT");
    out->fixed = out->count;
    const json_t *last_reason = NULL;
    json_array_foreach(all, i, row)
    {
        if (!matches(row, display->filter) && !has_matching_job(row, display->filter)) continue;
        const json_t *reason = json_object_get(row, "waiting");
        // In a queue, jobs that follow each other mostly wait for the same reason.
        const bool repeats = display->queue[0] && json_is_object(reason) && json_equal(reason, last_reason);
        add_row(row, w, display, out);
        if (!work_is_queue(row) && (!repeats || field_number(row, "failed", 0) > 0)) add_notes(row, display, out);
        last_reason = reason;
    }
}

// `list` has `work` and `work_omitted`.
static void add_work(const json_t *list, const struct top_display *display, struct top_lines *out)
{
    const json_t *work = json_object_get(list, "work");
    const double omitted = field_number(list, "work_omitted", 0);
    if (json_array_size(work) || omitted > 0)
        add_list(work, display, out);
    else
        top_lines_say(out, display->width, 2,
                      DIM "no work at present; 'mycel task run -- printenv MYCEL_WORKER' starts some");
    if (omitted > 0)
        top_lines_say(out, display->width, 2, DIM "and %.0f more: 'mycel task ls', 'mycel job ls'" PLAIN, omitted);
}

static void add_open_queue(const json_t *queue, const struct top_display *display, struct top_lines *out)
{
    char owner[ATLAS_LABEL_MAX + 1], counts[WORK_TEXT_SIZE];
    top_lines_add(out, BOLD "queue for %s" PLAIN ": %s", top_safe(owner, queue, "by", "?"),
                  work_text_queue(counts, queue, false));
    add_work(queue, display, out);
}

// Figures of training runs, also of ended ones; on a wide screen, also the model and the sent bytes. `filter`: NULL for
// rows that can't be selected.
static void run_rows(const json_t *all, const char *filter, const struct top_display *display, struct top_lines *out)
{
    static const struct table_column columns[] = {
        {"RUN", false, 0},   {"STATE  ", false, 0}, {"NAME", false, 32}, {"ROUND", true, 0},   {"  LOSS", true, 0},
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
        table_add(&t, TINT_NONE, "%s%s", text_count(number, field_number(run, "tokens_per_s", 0)),
                  json_is_object(json_object_get(run, "program")) ? " rows" : "");
        table_add(&t, TINT_NONE, "%.0f", field_number(run, "peers", 0));
        if (!wide) continue;
        table_add(&t, TINT_NONE, "%s", top_safe(text, run, "model", "?"));
        table_add(&t, TINT_NONE, "%s", text_bytes(number, field_number(run, "bytes_sent", 0)));
    }
    enum { VAL = 1 << 5, TOKENS = 1 << 6, PEERS = 1 << 7 };
    struct table_column kept[TABLE_COLUMNS_MAX];
    top_table_fit(&t, VAL | TOKENS | PEERS, kept, display);
    top_lines_table(out, &t, filter ? all : NULL, filter ? filter : "");
}

const json_t *top_work_row(const struct top_data *d, const char *id)
{
    const json_t *all = json_object_get(work_shown(d->last.status), "work"), *row = top_find(all, "id", id);
    for (size_t i = 0; !row && i < json_array_size(all); i++)
        row = top_find(json_object_get(json_array_get(all, i), "work"), "id", id);
    return row;
}

// The peer only carries calls and groups, and knows another member's loop only as its worker.
void top_how_to_stop(const json_t *row, char out[TOP_EVENT_SIZE])
{
    char owner[ATLAS_LABEL_MAX + 1];
    const char *kind = field_text(row, "kind", "");
    const bool is_program = !strcmp(kind, "calls") || !strcmp(kind, "loop") || !strcmp(kind, "group");
    atlas_label(owner, field_text(row, "by", "its owner"), 16);
    if (work_is_queue(row))
        snprintf(out, TOP_EVENT_SIZE, "Enter opens the queue, and c then cancels one job");
    else if (is_program)
        snprintf(out, TOP_EVENT_SIZE, "top can't cancel this: stop its program on %.20s (Ctrl-C or kill)", owner);
    else
        snprintf(out, TOP_EVENT_SIZE, "you may not cancel this: ask the owner of %.20s", owner);
}

void top_work(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    const json_t *runs = json_object_get(d->last.runs, "runs"), *run;
    const json_t *shards = json_object_get(d->last.status, "shards");
    const json_t *queue = top_work_row(d, display->queue);
    size_t i;
    if (queue) {
        add_open_queue(queue, display, out);
        return;
    }
    add_work(work_shown(d->last.status), display, out);
    if (json_array_size(shards)) top_lines_add(out, "%s", "");
    top_shards(shards, out);
    if (!json_array_size(runs)) return;
    top_lines_add(out, "%s", "");
    const uint32_t first = out->count;
    run_rows(runs, display->filter, display, out);
    for (uint32_t k = first; k < out->count; k++)  // the list above selects those
        if (out->ids[k] && top_work_row(d, out->ids[k])) out->ids[k] = NULL;
    json_array_foreach(runs, i, run)
    {
        char text[512];
        if (client_list_resting(text, sizeof text, run))
            top_lines_say(out, display->width, 9, "%.8s continues without resting members: %s",
                          field_text(run, "id", ""), text);
    }
    curve(d, display, out);
}

// ---- details ----

static void add_fact(const char *name, const char *text, const struct top_display *display, struct top_lines *out)
{
    if (text[0]) top_lines_say(out, display->width, 9, DIM "%-8s " PLAIN "%s", name, text);
}

static void row_details(const json_t *row, const struct top_display *display, struct top_lines *out)
{
    char line[TOP_LINE_SIZE] = "", text[WORK_TEXT_SIZE];
    const char *state = field_text(row, "state", "?");
    top_lines_add(out, BOLD "%s %.8s" PLAIN " for %s, %s%s" PLAIN, work_text_kind(row), field_text(row, "id", ""),
                  top_safe(text, row, "by", "?"), top_marks[top_state_tint(state)], state);
    add_fact("what", work_text_title(text, row), display, out);
    add_fact("since", field_text(row, "created", ""), display, out);
    const double share = field_number(json_object_get(row, "progress"), "share", top_share(row, "done", "total"));
    if (share >= 0) top_append_meter(line, share, 20, display->utf8);
    top_append(line, "%s%s", line[0] ? "  " : "", work_text_progress(text, row, false));
    if (field_number(row, "left_s", 0) > 0)
        top_append(line, "; about %s left", text_seconds(text, field_number(row, "left_s", 0)));
    add_fact("done", line, display, out);
    add_fact("ended", field_text(row, "ended", ""), display, out);
    add_fact(json_object_get(row, "status") ? "ran" : "runs", work_text_hosts(text, row), display, out);
    add_fact("reason", work_text_reason(text, row), display, out);
    add_fact("command", field_text(row, "command", ""), display, out);
    for (const char *cause = field_text(row, "cause", ""), *label = "cause"; *cause; label = "") {
        const size_t size = strcspn(cause, "\n");
        snprintf(text, sizeof text, "%.*s", (int)size, cause);
        add_fact(label, text, display, out);
        cause += size + (cause[size] != 0);
    }
}

void top_work_details(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    const json_t *run = top_find(json_object_get(d->last.runs, "runs"), "id", display->details);
    const json_t *row = top_work_row(d, display->details);
    const bool has_view = strcmp(field_text(d->last.training, "id", ""), display->details) == 0;
    if (!row && has_view) row = json_object_get(d->last.training, "record");
    if (row) row_details(row, display, out);
    if (!row && !run && !has_view) top_lines_add(out, DIM "%.8s has ended" PLAIN, display->details);
    // A script's number of rounds changes with its members, and its losses are in the curves.
    const bool is_listed_script = row && has_view && field_true(d->last.training, "starts_scripts");
    if (run && !is_listed_script) {
        char name[ATLAS_LABEL_MAX + 1];
        json_t *one = json_pack("[O]", run);
        if (row) top_lines_add(out, "%s", "");
        run_rows(one, NULL, display, out);
        json_decref(one);
        top_lines_add(out, "%s, %s", top_safe(name, run, "model", "?"),
                      field_text(run, "stage", "no round in progress"));
    }
    if (has_view) top_training(d->last.training, display, out);
}
