// The views of `top` as plain text, for `top --once` and pipes.
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tools/cli/client.h"
#include "tools/look/top.h"

enum { RATES_US = 800000, SENSORS_US = 200000, LOAD_PATIENCE_MS = 15000, STATUS_PATIENCE_MS = 2000, ANY_TIME_MS = 1 };

static void print_lines(const struct top_lines *l, uint32_t width, const struct output *out)
{
    for (uint32_t i = 0; i < l->count; i++) {
        char line[TOP_LINE_SIZE];
        const char *end = top_fit(line, l->lines[i], width);
        for (const char *p = line; *p; p++) {  // without spaces at the end
            if (*p == TOP_MARK && p[1] && p++) continue;
            if (*p != ' ') end = p + 1;
        }
        for (const char *p = line; p < end; p++) {
            if (*p == TOP_MARK && p[1]) {
                const enum tint tint = (enum tint)(*++p - 1);
                fputs(tint == TINT_NONE ? output_plain(out) : output_tint(out, tint), stdout);
            } else {
                putchar((unsigned char)*p < 0x20 || *p == 0x7f ? '?' : *p);
            }
        }
        printf("%s\n", output_plain(out));
    }
}

static void print_tabs(const struct top_data *d, const struct output *out)
{
    struct top_display display = {
        .width = output_columns(), .height = 1000, .utf8 = output_utf8(), .now_ms = d->answered_ms};
    struct top_lines header = {0};
    top_header(d, &display, &header);
    free(header.count ? header.lines[--header.count] : NULL);  // the tabs
    print_lines(&header, display.width, out);
    top_lines_free(&header);
    for (int tab = TOP_PEERS; tab < TOP_EVENTS; tab++) {
        struct top_lines view = {0};
        display.tab = (enum top_tab)tab;
        top_view(d, &display, &view);
        putchar('\n');
        print_lines(&view, display.width, out);
        top_lines_free(&view);
    }
}

static void print_training(const struct top_data *d, const struct output *out)
{
    struct top_display display = {.width = output_columns(), .utf8 = output_utf8()};
    struct top_lines view = {0};
    snprintf(display.details, sizeof display.details, "%s", field_text(d->last.training, "id", ""));
    top_work_details(d, &display, &view);
    print_lines(&view, display.width, out);
    top_lines_free(&view);
}

// Rates are averages since the previous question, which also makes the members read their GPUs' sensors.
static void start_measuring(const struct call *call, useconds_t wait_us)
{
    json_decref(client_ask_quietly(call->home, "load", json_pack("{s:[]}", "peers"), LOAD_PATIENCE_MS));
    usleep(wait_us);
}

static void print_gpus(const json_t *load, const struct output *out)
{
    const struct top_display display = {.width = output_columns(), .utf8 = output_utf8()};
    const double silent = field_number(load, "members", 0) - field_number(load, "answered", 0);
    struct top_lines view = {0};
    char count[TEXT_SIZE];
    if (!top_gpus(load, &display, &view)) top_lines_add(&view, "no member reports a GPU");
    if (silent > 0) top_lines_add(&view, WARN "%s didn't answer", text_things(count, silent, "member"));
    print_lines(&view, display.width, out);
    top_lines_free(&view);
}

int top_once_gpus(struct call *call)
{
    json_t *load = NULL;
    if (call->args.word_count) {
        output_error(&call->out, "USAGE", "--gpus shows all GPUs, and takes no RUN");
        return core_error_exit(CORE_ERR_USAGE);
    }
    start_measuring(call, SENSORS_US);
    int status = client_ask(call, "load", json_object(), LOAD_PATIENCE_MS, &load);
    if (status) return status;
    if (call->out.json)
        output_json(json_incref(load));
    else
        print_gpus(load, &call->out);
    json_decref(load);
    return status;
}

int top_once(struct call *call, struct top_data *d)
{
    struct top_answers answers;
    if (d->last.training && call->out.json) {
        output_json(json_incref(d->last.training));
        return 0;
    }
    top_ask(call->home, true, "", &answers);
    top_data_take(d, &answers, ANY_TIME_MS);
    if (!d->last.status) return client_no_daemon(call);
    if (d->last.training) {
        print_training(d, &call->out);
        return 0;
    }
    start_measuring(call, RATES_US);
    top_data_take_load(d, client_ask_quietly(call->home, "load", NULL, LOAD_PATIENCE_MS), NULL);
    answers = (struct top_answers){.status = client_ask_quietly(call->home, "status", NULL, STATUS_PATIENCE_MS)};
    answers.peers = client_ask_quietly(call->home, "peers", NULL, STATUS_PATIENCE_MS);  // One may be lost by now.
    top_data_take(d, &answers, ANY_TIME_MS);  // with the work that the members have just told
    print_tabs(d, &call->out);
    return 0;
}
