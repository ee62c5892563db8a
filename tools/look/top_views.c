// The views of `top` as lines of text: a pure function of its data and of the screen's size.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tools/cli/client.h"
#include "tools/look/health.h"
#include "tools/look/top.h"

enum { SILENT_MS = 3000, TALL = 18, BAR = 16, LINES_A_PROBLEM = 8 };

static const char *const tab_names[TOP_TABS] = {"peers", "links", "devices", "work", "events"};

// ---- the header ----

// Problems, with their remedies.
static void problems(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    const json_t *all = json_object_get(d->last.status, "problems");
    for (size_t i = 0; i < json_array_size(all) && out->count <= display->height / 2; i++) {
        const json_t *problem = json_array_get(all, i);
        char peer[ATLAS_LABEL_MAX + 1];
        top_safe(peer, problem, "peer", "");
        top_lines_say(out, display->width, 2, BAD "! " PLAIN "%s%s%s; " DIM "%s", peer, peer[0] ? ": " : "",
                      field_text(problem, "cause", ""), field_text(problem, "remedy", ""));
    }
}

// Other members' problems, a line each: the details have the remedies.
static void member_problems(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    const json_t *all = json_object_get(d->last.status, "member_problems"), *problem;
    const size_t count = json_array_size(all), room = 1 + display->height / LINES_A_PROBLEM;
    size_t i, shown = 0;
    for (int fails = 1; fails >= 0; fails--) json_array_foreach(all, i, problem)
        {
            char peer[ATLAS_LABEL_MAX + 1];
            if ((strcmp(field_text(problem, "state", ""), "fail") == 0) != fails) continue;
            if (count > room && shown == room - 1) break;
            top_lines_add(out, "%s! " PLAIN "%s: %s", fails ? BAD : WARN, top_safe(peer, problem, "peer", "?"),
                          field_text(problem, "cause", ""));
            shown++;
        }
    if (shown < count) top_lines_add(out, DIM "  and %zu more: `s` sorts by state" PLAIN, count - shown);
}

static void totals(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    char line[TOP_LINE_SIZE] = "", tx[TEXT_SIZE], rx[TEXT_SIZE], count[TEXT_SIZE];
    const json_t *load = d->load;
    if (display->height >= TALL) top_meters(load, display, out);
    if (!load) {
        top_lines_add(out, DIM "asking the members for their load" PLAIN);
        return;
    }
    const double answered = field_number(load, "answered", 0);
    top_append(line, DIM "NET " PLAIN "%s/s out, %s/s in  ", text_bytes(tx, field_number(load, "tx_bytes_per_s", 0)),
               text_bytes(rx, field_number(load, "rx_bytes_per_s", 0)));
    if (display->width < TOP_NARROW) {
        top_lines_add(out, "%s", line);
        line[0] = 0;
    }
    top_append(line, "%s%.0f of %.0f answered" DIM, answered < field_number(load, "members", 0) ? WARN : DIM, answered,
               field_number(load, "members", 0));
    if (field_number(load, "private", 0) > 0) top_append(line, ", %.0f private", field_number(load, "private", 0));
    const size_t hosts = top_count_hosts(json_object_get(d->last.peers, "peers"));
    if (hosts) top_append(line, ", on %s", text_things(count, (double)hosts, "host"));
    top_lines_say(out, display->width, 4, "%s" PLAIN, line);
}

// Models that the peer serves, with the computing members; layers that it computes for others.
static void answers(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    char name[ATLAS_LABEL_MAX + 1], peer[ATLAS_LABEL_MAX + 1], text[512];
    const json_t *served, *part;
    size_t i, k;
    json_array_foreach(json_object_get(d->last.status, "served"), i, served)
    {
        size_t size = 0;
        text[0] = 0;
        json_array_foreach(json_object_get(served, "parts"), k, part)
        {
            if (k > 0 && size < sizeof text)
                size += (size_t)snprintf(text + size, sizeof text - size, "%s%s", k == 1 ? " with " : ", ",
                                         top_safe(peer, part, "peer", "?"));
        }
        top_lines_say(out, display->width, 2, "answers by %s%s" DIM "  %s, %.0f being written, %.0f wait" PLAIN,
                      top_safe(name, served, "name", "?"), text, field_text(served, "state", "?"),
                      field_number(served, "writing", 0), field_number(served, "waiting", 0));
    }
    json_array_foreach(json_object_get(d->last.status, "computes"), i, part)
    {
        const json_t *layers = json_object_get(part, "layers");
        top_lines_say(out, display->width, 2, "computes layers %lld to %lld for %s's answers",
                      json_integer_value(json_array_get(layers, 0)), json_integer_value(json_array_get(layers, 1)),
                      top_safe(peer, part, "peer", "?"));
    }
}

static void tabs(const struct top_display *display, struct top_lines *out)
{
    char text[256] = "";
    for (int k = 0; k < TOP_TABS; k++) {
        const size_t used = strlen(text);
        const bool here = (int)display->tab == k;
        snprintf(text + used, sizeof text - used, "%s%s%d %s%s" PLAIN "%s", here ? BOLD : DIM, here ? "[" : " ", k + 1,
                 tab_names[k], here ? "]" : " ", display->width < TOP_NARROW ? "" : "  ");
    }
    top_lines_add(out, "%s", text);
}

void top_header(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    const json_t *s = d->last.status;
    if (!s) {
        top_lines_say(out, display->width, 2,
                      WARN "the daemon does not answer yet" PLAIN "; `mycel up --detach` starts it");
        tabs(display, out);
        return;
    }
    char name[ATLAS_LABEL_MAX + 1], mesh[ATLAS_LABEL_MAX + 1], members[HEALTH_SUMMARY_SIZE];
    const bool healthy = field_true(s, "healthy");
    health_summary(members, json_object_get(d->last.peers, "peers"));
    top_lines_say(out, display->width, 2, BOLD "%s" PLAIN " %s%s" PLAIN "  " BOLD "%s" PLAIN ", %s",
                  top_safe(name, s, "name", "?"), healthy ? GOOD : BAD, healthy ? "healthy" : "unhealthy",
                  top_safe(mesh, s, json_object_get(s, "mesh_title") ? "mesh_title" : "mesh_name", "?"), members);
    if (!display->details[0]) totals(d, display, out);
    const json_t *resting = json_object_get(s, "resting");
    if (json_is_object(resting))
        top_lines_say(out, display->width, 2, WARN "rests" PLAIN ": %s", field_text(resting, "text", "?"));
    if (display->now_ms > d->answered_ms + SILENT_MS)
        top_lines_say(out, display->width, 2, WARN "the daemon has not answered for %.0f s: what is below is from then",
                      (double)(display->now_ms - d->answered_ms) / 1000);
    if (!display->details[0]) member_problems(d, display, out);
    if (!display->details[0]) problems(d, display, out);
    answers(d, display, out);
    if (out->count > display->height / 2 && out->count > 2) {  // the other half is the tab's
        while (out->count > 2 && out->count >= display->height / 2) free(out->lines[--out->count]);
        top_lines_add(out, DIM ".. and more: `mycel status`" PLAIN);
    }
    tabs(display, out);
}

// ---- tabs ----

static void links(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    static const struct table_column columns[] = {
        {"PEER", false, 32},  {"ADDRESS", false, 48}, {"BULK  ", false, 0}, {"     RTT", true, 0},
        {"   SENT", true, 0}, {"RECEIVED", true, 0},  {"NEAR", false, 0},
    };
    struct table t;
    size_t i;
    json_t *peer, *linked = json_array();
    top_table_open(&t, columns, sizeof columns / sizeof *columns, display);
    json_array_foreach(json_object_get(d->last.peers, "peers"), i, peer)
    {
        const json_t *link = json_object_get(peer, "link");
        if (!json_is_object(link)) continue;
        json_array_append(linked, peer);
        char name[ATLAS_LABEL_MAX + 1], rtt[24] = "", text[TEXT_SIZE];
        const double ms = field_number(peer, "rtt_ms", -1);
        if (ms >= 0) snprintf(rtt, sizeof rtt, "%.1f ms", ms);
        table_add(&t, TINT_NONE, "%s", top_safe(name, peer, "name", "?"));
        table_add(&t, TINT_NONE, "%s", field_text(link, "address", ""));
        table_add(&t, TINT_NONE, "%s", field_text(link, "bulk_lane", ""));
        table_add(&t, TINT_NONE, "%s", rtt);
        table_add(&t, TINT_NONE, "%s", text_bytes(text, field_number(peer, "tx_bytes", 0)));
        table_add(&t, TINT_NONE, "%s", text_bytes(text, field_number(peer, "rx_bytes", 0)));
        table_add(&t, TINT_NONE, "%s", field_true(peer, "neighbor") ? "yes" : "");
    }
    enum { ADDRESS = 1 << 1, BULK = 1 << 2, NEAR = 1 << 6 };
    struct table_column kept[TABLE_COLUMNS_MAX];
    top_table_fit(&t, ADDRESS | BULK | NEAR, kept, display);
    top_lines_table(out, &t, linked, display->filter);
    out->fixed = 1;
    json_decref(linked);
}

static void devices(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    const char *percent = display->width < TOP_NARROW ? "BUSY" : "    ";  // else the bar has that heading
    const struct table_column columns[] = {
        {"DEVICE", false, 0}, {"MODEL", false, 32},    {"STATE  ", false, 0}, {"BUSY", false, 0},
        {percent, true, 0},   {"DOING    ", false, 0}, {"QUEUE", true, 0},
    };
    const json_t *lanes = json_object_get(d->last.status, "lanes");
    struct table t;
    size_t i;
    json_t *lane;
    if (top_gpus(d->load, display, out)) top_lines_add(out, "%s", "");
    top_table_open(&t, columns, sizeof columns / sizeof *columns, display);
    json_array_foreach((json_t *)lanes, i, lane)
    {
        char model[ATLAS_LABEL_MAX + 1];
        const char *state = field_text(lane, "state", "?");
        const double busy = field_number(lane, "utilisation", field_number(lane, "busy", 0));
        char bar[TOP_LINE_SIZE] = "";
        for (int k = 0; k < BAR; k++) top_append(bar, "%s", top_bar_cell(k + 0.5 <= busy * BAR, display->utf8));
        table_add(&t, TINT_NONE, "%s", field_text(lane, "device", "?"));
        table_add(&t, TINT_NONE, "%s", top_safe(model, lane, "model", ""));
        table_add(&t, top_state_tint(state), "%s", state);
        table_add(&t, TINT_GOOD, "%s", bar);
        table_add(&t, TINT_NONE, "%.0f%%", busy * 100);
        table_add(&t, TINT_NONE, "%s", field_text(lane, "doing", "-"));
        table_add(&t, TINT_NONE, "%.0f", field_number(lane, "waiting", 0));
    }
    enum { BUSY_BAR = 1 << 3, QUEUE = 1 << 6 };
    struct table_column kept[TABLE_COLUMNS_MAX];
    top_table_fit(&t, BUSY_BAR | QUEUE, kept, display);
    top_lines_table(out, &t, NULL, display->filter);
    json_array_foreach((json_t *)lanes, i, lane)
    {
        const char *why = field_text(lane, "why", "");
        if (why[0])
            top_lines_say(out, display->width, 2, BAD "! " PLAIN "%s: %s", field_text(lane, "device", "?"), why);
    }
}

static void events(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    for (const struct top_event *e = d->events; e < d->events + d->event_count; e++) {
        if (!strcasestr(e->text, display->filter)) continue;
        const time_t at = (time_t)e->at_s;
        struct tm tm;
        char clock[16] = "";
        if (localtime_r(&at, &tm)) strftime(clock, sizeof clock, "%H:%M:%S", &tm);
        top_lines_say(out, display->width, 10, DIM "%s" PLAIN "  %s", clock, e->text);
    }
}

static void help(const struct top_display *display, struct top_lines *out)
{
    static const struct {
        const char *keys, *what;
    } rows[] = {{"1 .. 5", "a tab"},
                {"Tab, right, left", "the next tab, the one before"},
                {"down, up, j, k", "a row; Page Down and Up a screen, Home and End all the way"},
                {"Enter, Esc", "details of the row or the jobs of a queue, and back"},
                {"l", "follow the log of the selected task or training"},
                {"c", "cancel the selected work, after a question"},
                {"/", "filter the rows; Enter keeps the filter, Esc clears it"},
                {"s, r", "sort the peers by the next column; reverse the order"},
                {"?, h", "this help"},
                {"q, Ctrl-C", "out"}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        top_lines_say(out, display->width, 21, "  " BOLD "%-18s" PLAIN " %s", rows[i].keys, rows[i].what);
}

void top_view(const struct top_data *d, const struct top_display *display, struct top_lines *out)
{
    if (display->help) {
        help(display, out);
        return;
    }
    if (display->details[0]) {
        const json_t *peer = top_find(json_object_get(d->last.peers, "peers"), "id", display->details);
        if (peer) top_peer_details(d, peer, display, out);
        if (!peer) top_work_details(d, display, out);
        return;
    }
    switch (display->tab) {
    case TOP_PEERS: top_peers(d, display, out); break;
    case TOP_LINKS: links(d, display, out); break;
    case TOP_DEVICES: devices(d, display, out); break;
    case TOP_RUNS: top_work(d, display, out); break;
    case TOP_EVENTS: events(d, display, out); break;
    case TOP_TABS: break;
    }
}
