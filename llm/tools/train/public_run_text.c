#include "llm/tools/train/public_run_text.h"

#include <string.h>

#include "tools/public_plan_text.h"
#include "tools/cli/client.h"
#include "tools/credits.h"
#include "tools/look/follow.h"

enum { RECENT_ROUNDS = 8, LIST_SIZE = 900 };

static void print_state(const json_t *run, const json_t *public, const struct output *out)
{
    char a[TEXT_SIZE], b[TEXT_SIZE], text[512], note[64] = "";
    const json_t *progress = json_object_get(run, "progress"), *wait = json_object_get(run, "waiting");
    const char *stage = field_text(public, "stage", "");
    const double round = field_number(run, "round", 0), wait_s = field_number(public, "wait_s", 0);
    if (wait_s > 0) snprintf(note, sizeof note, ", for at most %s", text_seconds(a, wait_s));
    if (strcmp(stage, "finished") == 0)
        public_line_print(stdout, "state", "%s after round %.0f%s", field_text(run, "state", "?"), round,
                          strcmp(field_text(public, "ending", ""), "stopped") ? "" : ", by the stewards' vote");
    else
        public_line_print(stdout, "state", "%s, round %.0f: %s%s%s", field_text(run, "state", "?"), round + 1,
                          field_text(run, "stage", "?"), note,
                          strcmp(stage, "settling") ? "" : "; training is over, and late results are checked");
    client_describe_wait(out, text, sizeof text, wait);
    if (json_is_object(wait)) public_line_print(stdout, "waiting", "%s", text);
    client_describe_wait(out, text, sizeof text, json_object_get(run, "failure"));
    if (json_is_object(json_object_get(run, "failure"))) public_line_print(stdout, "failed", "%s", text);
    follow_print_wrong_work(stdout, "wrong     ", run);
    text[0] = 0;
    if (field_number(progress, "left_s", -1) >= 0)
        snprintf(text, sizeof text, "; a round takes %s, and about %s are left",
                 text_seconds(a, field_number(public, "round_s", 0)),
                 text_seconds(b, field_number(progress, "left_s", 0)));
    public_line_print(stdout, "steps", "%.0f of %.0f, on %s tokens%s", field_number(progress, "steps", 0),
                      field_number(progress, "total", 0), text_count(a, field_number(run, "tokens", 0)), text);
    public_line_print(stdout, "loss", "%s, held out %s", text_loss(a, field_number(run, "loss", -1)),
                      text_loss(b, field_number(run, "val_loss", -1)));
}

static void print_guests(const json_t *public)
{
    char a[TEXT_SIZE];
    const json_t *guests = json_object_get(public, "guests");
    public_line_print(
        stdout, "guests", "%s; %.0f delivered in the last round, and the stewards count on %.0f honest ones",
        field_text(public, "summary", ""), field_number(guests, "delivered", 0), field_number(public, "honest", 0));
    if (field_true(public, "places_full"))
        public_line_print(stdout, "chance",
                          "the stated chance of a wrong unit doesn't hold now: all places are taken, so "
                          "honest guests may be locked out");
    else if (field_true(public, "vouched_only"))
        public_line_print(stdout, "chance", "only the guests of %.0f vouched owners confirm this round's units",
                          field_number(guests, "vouched", 0));
    else if (field_number(public, "units", 0) > 1)
        public_line_print(stdout, "chance",
                          "at most %.2g that this round sums a wrong unit, if %.0f of them are honest",
                          field_number(public, "wrong_chance", 0), field_number(guests, "ready", 0));
    const json_t *stewards = json_object_get(public, "stewards");
    for (size_t i = 0; i < json_array_size(stewards); i++) {
        const json_t *differs = json_object_get(json_array_get(stewards, i), "differs");
        if (json_is_object(differs))
            public_line_print(stdout, "differs",
                              "%s's result for unit %.0f of round %.0f isn't the verdict; run `mycel hw --test` there",
                              field_text(json_array_get(stewards, i), "peer", "?"), field_number(differs, "unit", 0),
                              field_number(differs, "round", 0));
    }
    if (field_number(public, "cases", 0) > 0)
        public_line_print(stdout, "cases", "%s for the stewards to replay",
                          text_things(a, field_number(public, "cases", 0), "unit"));
}

static void print_lists(const json_t *run, const json_t *public)
{
    char text[LIST_SIZE] = "";
    const json_t *item;
    size_t i;
    json_array_foreach(json_object_get(public, "gone_back"), i, item)
    {
        const size_t used = strlen(text);
        snprintf(text + used, sizeof text - used, "%s%.0f to %.0f", i ? ", " : "", field_number(item, "first", 0),
                 field_number(item, "last", 0));
    }
    if (text[0]) public_line_print(stdout, "gone back", "these rounds are void: %s", text);
    text[0] = 0;
    json_array_foreach(json_object_get(public, "stewards"), i, item)
    {
        const size_t used = strlen(text);
        const char *state = field_text(item, "state", "alive");
        const bool is_away = strcmp(state, "alive") != 0;
        snprintf(text + used, sizeof text - used, "%s%.32s%s", i ? ", " : "", field_text(item, "peer", "?"),
                 is_away ? " (away)" : "");
    }
    public_line_print(stdout, "stewards", "%s", text);
    const double round = field_number(run, "round", 0), archived = field_number(public, "archived_round", round);
    if (archived + 1 < round)
        public_line_print(stdout, "record", "complete here up to round %.0f; the rest is being fetched", archived);
    printf("%-9s %s\n", "params", field_text(run, "params_hash", "-"));
}

static void print_recent(const json_t *history, const struct output *out)
{
    static const struct table_column columns[] = {{"ROUND", true, 0},  {"UNITS", true, 0}, {"DISPUTED", true, 0},
                                                  {"GUESTS", true, 0}, {"LOSS", true, 0},  {"HELD OUT", true, 0}};
    const size_t count = json_array_size(history);
    struct table table;
    if (!count) return;
    table_open(&table, columns, sizeof columns / sizeof *columns);
    for (size_t i = count > RECENT_ROUNDS ? count - RECENT_ROUNDS : 0; i < count; i++) {
        const json_t *round = json_array_get(history, i);
        const bool is_void = field_true(round, "void");
        char text[TEXT_SIZE];
        table_add(&table, is_void ? TINT_WARN : TINT_BOLD, "%s%.0f", is_void ? "void " : "",
                  field_number(round, "round", 0));
        table_add(&table, TINT_NONE, "%.0f", field_number(round, "counted", 0));
        table_add(&table, TINT_NONE, "%.0f", field_number(round, "disputed", 0));
        table_add(&table, TINT_NONE, "%.0f", field_number(round, "delivered", 0));
        table_add(&table, TINT_NONE, "%s", text_loss(text, field_number(round, "loss", -1)));
        table_add(&table, TINT_NONE, "%s", text_loss(text, field_number(round, "val_loss", -1)));
    }
    printf("\n");
    table_print(&table, out);
}

void public_run_print(const json_t *run, const struct output *out)
{
    const json_t *public = json_object_get(run, "public"), *guests = json_object_get(public, "top_guests");
    printf("%-9s %s\n", "run", field_text(run, "id", ""));
    if (field_text(run, "name", NULL)) public_line_print(stdout, "name", "%s", field_text(run, "name", ""));
    print_state(run, public, out);
    print_guests(public);
    print_lists(run, public);
    printf("\nThe plan of this public run:\n");
    public_plan_print(stdout, json_object_get(public, "plan"));
    print_recent(json_object_get(run, "history"), out);
    if (!json_array_size(guests)) return;
    printf("\n");
    credits_print_guests(guests, out);
}

void public_round_print(const json_t *round, const struct output *out)
{
    static const struct table_column columns[] = {
        {"UNIT", true, 0}, {"STATE", false, 0}, {"LOSS", true, 0}, {"UPDATE", false, 16}};
    const json_t *units = json_object_get(json_object_get(round, "public"), "units"), *unit;
    char a[TEXT_SIZE], b[TEXT_SIZE];
    struct table table;
    size_t i;
    public_line_print(stdout, "round", "%.0f%s, %s delivered", field_number(round, "round", 0),
                      field_true(round, "void") ? ", void since the run has gone back" : "",
                      text_things(a, field_number(round, "delivered", 0), "guest"));
    public_line_print(stdout, "loss", "%s, held out %s", text_loss(a, field_number(round, "loss", -1)),
                      text_loss(b, field_number(round, "val_loss", -1)));
    printf("%-9s %s\n", "params", field_text(round, "params_hash", "-"));
    if (!json_array_size(units)) return;
    table_open(&table, columns, sizeof columns / sizeof *columns);
    json_array_foreach(units, i, unit)
    {
        table_add(&table, TINT_BOLD, "%.0f", field_number(unit, "unit", 0));
        table_add(&table, TINT_NONE, "%s", field_text(unit, "state", "?"));
        table_add(&table, TINT_NONE, "%s", text_loss(a, field_number(unit, "loss", -1)));
        table_add(&table, TINT_NONE, "%.16s", field_text(unit, "update_root", "-"));
    }
    printf("\n");
    table_print(&table, out);
}
