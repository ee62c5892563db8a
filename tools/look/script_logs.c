// logs --script: the output of the scripts that members have started for a training.
#include <string.h>
#include <unistd.h>

#include "node/inspect/log_tail.h"
#include "node/overview/logbook.h"
#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
#include "tools/look/work_text.h"

enum { FOLLOW_SECONDS = 1, PAGES_MAX = LOGBOOK_LINES / LOGBOOK_PAGE_LINES };

struct follower {
    struct call *call;
    json_t *next;  // by a member's id: the number of its first line that isn't printed yet
    bool has_member;
};

static void print_page(const struct call *call, const json_t *row, const json_t *page)
{
    json_t *lines = json_object_get(page, "lines");
    if (call->out.json)
        output_json(json_pack("{s:s, s:s, s:O?}", "peer", field_text(row, "peer", ""), "id", field_text(row, "id", ""),
                              "lines", lines));
    for (size_t i = 0; i < json_array_size(lines) && !call->out.json; i++) {
        if (!json_is_string(json_array_get(lines, i))) continue;
        if (!call->args.word_count) printf("%s: ", field_text(row, "peer", "?"));
        puts(json_string_value(json_array_get(lines, i)));
    }
    fflush(stdout);
}

static void print_member(struct follower *f, const char *training, const json_t *row)
{
    const char *id = field_text(row, "id", ""), *wanted = f->call->args.word_count ? f->call->args.words[0] : NULL;
    const double count = field_number(row, "output_lines", 0);
    const double shown = (double)args_number(&f->call->args, "lines", LOG_TAIL_LINES);
    if (wanted && strcmp(wanted, field_text(row, "peer", "")) != 0 && strncmp(wanted, id, strlen(wanted)) != 0) return;
    f->has_member = true;
    double next = field_number(f->next, id, count > shown ? count - shown : 0);
    for (int turn = 0; turn < PAGES_MAX && count > 0 && next != count; turn++) {
        char number[TEXT_SIZE];
        snprintf(number, sizeof number, "%.0f", next);
        json_t *ask = json_pack("{s:s, s:s, s:s, s:s}", "peer", id, "what", "output", "of", training, "number", number);
        json_t *page = client_ask_quietly(f->call->home, "member", ask, CLIENT_PATIENCE_MS);
        const double lines = (double)json_array_size(json_object_get(page, "lines"));
        if (field_number(page, "next", 0) - lines > next)
            output_note(&f->call->out, "Lines of %s are missing here: it keeps its last %d.",
                        field_text(row, "peer", "?"), LOGBOOK_LINES);
        if (lines > 0) print_page(f->call, row, page);
        next = field_number(page, "next", next);
        json_decref(page);
        if (lines < LOGBOOK_PAGE_LINES) break;
    }
    if (count > 0) json_object_set_new(f->next, id, json_real(next));
}

// False: the training has ended.
static bool print_news(struct follower *f, const json_t *view)
{
    const char *state = field_text(view, "state", "");
    for (int is_absent = 0; is_absent < 2; is_absent++) {
        const json_t *rows = json_object_get(view, is_absent ? "absent" : "rows");
        for (size_t i = 0; i < json_array_size(rows); i++)
            print_member(f, field_text(view, "id", ""), json_array_get(rows, i));
    }
    return !strcmp(state, "running") || !strcmp(state, "waiting") || !strcmp(state, "paused");
}

int command_script_logs(struct call *call)
{
    json_t *view, *ask = json_pack("{s:o}", "id", output_text(args_text(&call->args, "script", "")));
    int status = client_ask(call, "training", ask, CLIENT_PATIENCE_MS, &view);
    if (!view) return status;
    struct follower f = {.call = call, .next = json_object()};
    bool goes_on = print_news(&f, view) && args_has(&call->args, "follow");
    if (call->args.word_count && !f.has_member) {
        output_error(&call->out, core_error_name(CORE_ERR_NOT_FOUND), "this training has no member %s",
                     call->args.words[0]);
        status = core_error_exit(CORE_ERR_NOT_FOUND);
    } else if (!json_object_size(f.next)) {
        output_note(&call->out, "No started script has printed anything that this peer may read. Its output is for "
                                "the training's starter, and for the owner of its machine, while that is online.");
    }
    if (!status && work_is_job(view) && !json_object_size(f.next))
        output_note(&call->out, "On its starter, 'mycel job logs %.8s' prints all of a job's output.",
                    field_text(view, "id", ""));
    while (goes_on && !status) {
        sleep(FOLLOW_SECONDS);
        ask = json_pack("{s:s}", "id", field_text(view, "id", ""));
        json_decref(view);
        view = client_ask_quietly(call->home, "training", ask, CLIENT_PATIENCE_MS);
        goes_on = print_news(&f, view);
    }
    json_decref(view);
    json_decref(f.next);
    return status;
}
