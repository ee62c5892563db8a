// credits: table of the members' contributions and use, for people, programs and spreadsheets.
#include "tools/credits.h"

#include <string.h>

#include "tools/cli/client.h"
#include "tools/cli/csv.h"
#include "tools/cli/verbs.h"

enum { OPERATIONS = 1000000 };  // of which the daemon's counts are whole numbers

static double sum(const json_t *member, const char *what)
{
    double all = 0;
    const char *kind;
    json_t *count;
    json_object_foreach(json_object_get(member, what), kind, count) all += json_number_value(count);
    return all;
}

static void print_scripts(const json_t *members, const struct output *out)
{
    static const struct table_column columns[] = {
        {"MEMBER", false, 14}, {"GAVE", true, 0}, {"OWN RUNS", true, 0}, {"TOOK", true, 0}};
    struct table table;
    double all = 0;
    size_t i;
    json_t *m;
    json_array_foreach(members, i, m) all += sum(m, "script_rows");
    if (all == 0) return;
    printf("\nRows that scripts trained on, signed but not checked:\n");
    table_open(&table, columns, sizeof columns / sizeof *columns);
    json_array_foreach(members, i, m)
    {
        const json_t *rows = json_object_get(m, "script_rows");
        table_add(&table, TINT_BOLD, "%s", field_text(m, "name", field_text(m, "id", "?")));
        table_add(&table, TINT_NONE, "%.0f", field_number(rows, "gave", 0));
        table_add(&table, TINT_NONE, "%.0f", field_number(rows, "own", 0));
        table_add(&table, TINT_NONE, "%.0f", field_number(rows, "took", 0));
    }
    table_print(&table, out);
}

static void print_table(const json_t *answer, const struct output *out)
{
    static const struct table_column columns[] = {
        {"MEMBER", false, 14}, {"PARTS", true, 0}, {"UNITS", true, 0}, {"GAVE", true, 0},
        {"OWN RUNS", true, 0}, {"TOOK", true, 0},  {"KEEPS", true, 0}, {"KEPT", true, 0},
    };
    struct table table;
    size_t i;
    json_t *m;
    table_open(&table, columns, sizeof columns / sizeof *columns);
    json_array_foreach(json_object_get(answer, "members"), i, m)
    {
        char text[TEXT_SIZE];
        table_add(&table, TINT_BOLD, "%s", field_text(m, "name", field_text(m, "id", "?")));
        table_add(&table, TINT_NONE, "%.0f", field_number(json_object_get(m, "parts"), "gave", 0));
        table_add(&table, TINT_NONE, "%.0f", field_number(m, "units", 0));
        table_add(&table, TINT_NONE, "%s", text_count(text, OPERATIONS * sum(m, "gave")));
        table_add(&table, TINT_NONE, "%s", text_count(text, OPERATIONS * sum(m, "own")));
        table_add(&table, TINT_NONE, "%s", text_count(text, OPERATIONS * sum(m, "took")));
        table_add(&table, TINT_NONE, "%s", text_bytes(text, field_number(m, "keeps_bytes", 0)));
        table_add(&table, TINT_NONE, "%s", text_bytes(text, field_number(m, "kept_bytes", 0)));
    }
    table_print(&table, out);
    if (i == 0) {
        output_note(out, "There are no contributions yet; 'mycel train --data FILE' starts a run.");
        return;
    }
    output_note(out, "PARTS are of others' tasks. GAVE and TOOK count additions and multiplications");
    output_note(out, "in others' runs. KEEPS and KEPT lie in the store, for others and with others.");
    print_scripts(json_object_get(answer, "members"), out);
}

void credits_print_guests(const json_t *guests, const struct output *out)
{
    enum { SHOWN = 10 };
    static const struct table_column columns[] = {
        {"GUEST", false, 24}, {"ID", false, 0}, {"STANDING", false, 0}, {"TOKENS", true, 0}};
    struct table table;
    table_open(&table, columns, sizeof columns / sizeof *columns);
    for (size_t i = 0; i < json_array_size(guests) && i < SHOWN; i++) {
        const json_t *guest = json_array_get(guests, i);
        const char *standing = field_text(guest, "standing", "?");
        char text[TEXT_SIZE];
        table_add(&table, TINT_BOLD, "%s", field_text(guest, "name", "?"));
        table_add(&table, TINT_NONE, "%.8s", field_text(guest, "id", ""));
        table_add(&table, TINT_NONE, "%s", strcmp(standing, "on_trial") ? standing : "on trial");
        table_add(&table, TINT_NONE, "%s", text_count(text, field_number(guest, "credit", 0)));
    }
    table_print(&table, out);
    if (json_array_size(guests) > SHOWN) printf("and %zu more, which --json lists\n", json_array_size(guests) - SHOWN);
}

static void print_all(const json_t *answer, const struct output *out)
{
    const json_t *runs = json_object_get(answer, "public_runs"), *run;
    const bool has_table = json_array_size(json_object_get(answer, "members")) || !json_array_size(runs);
    size_t i, k;
    if (has_table) print_table(answer, out);
    json_array_foreach(runs, i, run)
    {
        const json_t *guests = json_object_get(run, "guests"), *guest;
        char a[TEXT_SIZE], b[TEXT_SIZE];
        double tokens = 0;
        json_array_foreach(guests, k, guest) tokens += field_number(guest, "credit", 0);
        const bool is_only_self = field_true(run, "only_self");
        printf("%sPublic run %.8s: %s with a credit of %s tokens\n", has_table || i ? "\n" : "",
               field_text(run, "id", ""),
               is_only_self ? "this guest," : text_things(a, (double)json_array_size(guests), "guest"),
               text_count(b, tokens));
        if (json_array_size(guests)) credits_print_guests(guests, out);
        if (is_only_self) output_note(out, "The run's record has the other guests: 'mycel credits DIR' lists them.");
    }
}

static void print_guests_csv(const json_t *runs)
{
    const json_t *run, *guest;
    size_t i, k;
    printf("run,name,id,standing,credit\r\n");
    json_array_foreach(runs, i, run)
    {
        json_array_foreach(json_object_get(run, "guests"), k, guest)
        {
            printf("%s,", field_text(run, "id", ""));
            csv_text(stdout, field_text(guest, "name", ""));
            printf(",%s,%s,%" JSON_INTEGER_FORMAT "\r\n", field_text(guest, "id", ""),
                   field_text(guest, "standing", ""), json_integer_value(json_object_get(guest, "credit")));
        }
    }
}

// Columns by their JSON names; counts as the daemon gives them.
static void print_csv(const json_t *answer)
{
    static const char *const counts[] = {"gave", "own", "took"};
    const json_t *members = json_object_get(answer, "members"), *kinds = json_object_get(answer, "kinds"), *m, *kind;
    size_t i, j;
    printf("name,id,units");
    for (size_t k = 0; k < 3; k++)
        json_array_foreach(kinds, j, kind) printf(",%s_%s", counts[k], json_string_value(kind));
    for (size_t k = 0; k < 3; k++) printf(",%s_parts", counts[k]);
    printf(",keeps_bytes,kept_bytes,gave_script_rows,own_script_rows,took_script_rows\r\n");
    json_array_foreach(members, i, m)
    {
        csv_text(stdout, field_text(m, "name", ""));
        putchar(',');
        csv_text(stdout, field_text(m, "id", ""));
        printf(",%.0f", field_number(m, "units", 0));
        for (size_t k = 0; k < 3; k++)
            json_array_foreach(kinds, j, kind)
                printf(",%" JSON_INTEGER_FORMAT,
                       json_integer_value(json_object_get(json_object_get(m, counts[k]), json_string_value(kind))));
        for (size_t k = 0; k < 3; k++) printf(",%.0f", field_number(json_object_get(m, "parts"), counts[k], 0));
        printf(",%.0f,%.0f", field_number(m, "keeps_bytes", 0), field_number(m, "kept_bytes", 0));
        for (size_t k = 0; k < 3; k++) printf(",%.0f", field_number(json_object_get(m, "script_rows"), counts[k], 0));
        printf("\r\n");
    }
}

int command_credits(struct call *call)
{
    const bool csv = args_text(&call->args, "as", "text")[0] == 'c';
    json_t *answer;
    if (csv && call->out.json) {
        output_error(&call->out, "USAGE", "--json and --as csv are mutually exclusive; choose one");
        return core_error_exit(CORE_ERR_USAGE);
    }
    if (call->args.word_count) return command_record_credits(call);
    const int status = client_ask(call, "credits", NULL, -1, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    const json_t *public_runs = json_object_get(answer, "public_runs");
    if (csv && public_runs)
        print_guests_csv(public_runs);
    else if (csv)
        print_csv(answer);
    else
        print_all(answer, &call->out);
    json_decref(answer);
    return status;
}
