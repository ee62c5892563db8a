#include "llm/tools/record/public_record.h"

#include <stdarg.h>
#include <string.h>

#include "llm/record/public_replay.h"
#include "llm/record/public_story.h"
#include "llm/tools/record/record.h"
#include "tools/public_plan_text.h"
#include "tools/cli/client.h"
#include "tools/look/follow.h"
#include "tools/record/verdict.h"

enum { LINE_SIZE = 2048, SHOWN_MOST = 10 };

__attribute__((format(printf, 1, 2))) static void print_wrapped(const char *format, ...)
{
    char text[LINE_SIZE];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    output_wrapped(stdout, 0, "", text);
}

int public_record_read(struct call *call, struct record_folder *f, struct public_reader *reader)
{
    reader->record = &f->record;
    reader->source = public_source_of_folder(f);
    reader->why = f->why;
    enum core_err err = public_reader_open(reader);
    if (!err) err = public_reader_take_all(reader);
    return err ? record_refuse(call, f->path, err, f->why) : 0;
}

void public_record_note_unfinished(FILE *to, const struct public_reader *reader)
{
    if (reader->head.stage == PUBLIC_FINISHED) return;
    fprintf(to, "The run hasn't finished, so its last %d rounds can still become void.\n", PUBLIC_LATE_ROUNDS);
}

// ---- show ----

// The index of the first of a list's last items, after a line about the others.
static size_t skip_older(const json_t *list, const char *things)
{
    const size_t older = json_array_size(list) > SHOWN_MOST ? json_array_size(list) - SHOWN_MOST : 0;
    if (json_array_size(list)) printf("\n");
    if (older) printf("--json also lists %zu earlier %s.\n", older, things);
    return older;
}

static void print_plan(const json_t *story)
{
    const json_t *stewards = json_object_get(story, "stewards");
    char names[LINE_SIZE] = "";
    for (size_t i = 0, at = 0; i < json_array_size(stewards); i++) {
        const json_t *steward = json_array_get(stewards, i);
        at += (size_t)snprintf(names + at, sizeof names - at, "%s%s (%.8s)", i ? ", " : "", record_member_name(steward),
                               field_text(steward, "id", ""));
    }
    printf("\n");
    public_line_print(stdout, "stewards", "%s", names);
    public_plan_print(stdout, json_object_get(story, "plan"));
    printf("\n");
    if (field_true(story, "is_full"))
        print_wrapped("That chance doesn't hold now: all %d places are taken, so honest guests may be locked out.",
                      PUBLIC_PLACES);
    if (field_number(story, "full_rounds", 0) > 0)
        print_wrapped("That chance doesn't hold for %.0f of the model's rounds, in which all %d places were taken.",
                      field_number(story, "full_rounds", 0), PUBLIC_PLACES);
}

static void print_rounds(const json_t *history, const struct output *out)
{
    static const struct table_column columns[] = {{"ROUND", true, 0},  {"UNITS", true, 0}, {"DISPUTED", true, 0},
                                                  {"GUESTS", true, 0}, {"LOSS", true, 0},  {"HELD OUT", true, 0},
                                                  {"VOID", false, 0}};
    struct table table;
    char text[TEXT_SIZE];
    if (!json_array_size(history)) return;
    table_open(&table, columns, sizeof columns / sizeof *columns);
    for (size_t i = skip_older(history, "rounds"); i < json_array_size(history); i++) {
        const json_t *round = json_array_get(history, i);
        table_add(&table, TINT_BOLD, "%.0f", field_number(round, "round", 0));
        table_add(&table, TINT_NONE, "%zu", json_array_size(json_object_get(round, "counted")));
        table_add(&table, TINT_NONE, "%zu", json_array_size(json_object_get(round, "disputed")));
        table_add(&table, TINT_NONE, "%.0f", field_number(round, "delivered", 0));
        table_add(&table, TINT_NONE, "%s", text_loss(text, field_number(round, "loss", -1)));
        table_add(&table, TINT_NONE, "%s", text_loss(text, field_number(round, "val_loss", -1)));
        table_add(&table, TINT_WARN, "%s", field_true(round, "void") ? "void" : "-");
    }
    table_print(&table, out);
}

static void print_findings(const json_t *story)
{
    const json_t *list = json_object_get(story, "void_rounds");
    for (size_t i = skip_older(list, "ranges of void rounds"); i < json_array_size(list); i++)
        printf("Void: rounds %.0f to %.0f. The run went back to before them.\n",
               json_number_value(json_array_get(json_array_get(list, i), 0)),
               json_number_value(json_array_get(json_array_get(list, i), 1)));
    list = json_object_get(story, "verdicts");
    for (size_t i = skip_older(list, "verdicts"); i < json_array_size(list); i++) {
        const json_t *verdict = json_array_get(list, i);
        const char *finding = field_text(verdict, "finding", "");
        const char *words = "it wasn't summed";
        if (strcmp(finding, "upheld") == 0) words = "the summed result was right";
        if (strcmp(finding, "overturned") == 0) words = "the summed result was WRONG";
        printf("Stewards replayed round %.0f, unit %.0f: %s.\n", field_number(verdict, "round", 0),
               field_number(verdict, "unit", 0), words);
    }
    list = json_object_get(story, "exclusions");
    for (size_t i = skip_older(list, "exclusions"); i < json_array_size(list); i++) {
        const json_t *guest = json_array_get(list, i);
        print_wrapped("Excluded: %s (%.8s), for its result of round %.0f, unit %.0f.",
                      field_text(guest, "name", "a guest"), field_text(guest, "id", ""),
                      field_number(guest, "round", 0), field_number(guest, "unit", 0));
    }
}

static void show(const struct call *call, const struct public_reader *reader)
{
    char a[TEXT_SIZE], b[TEXT_SIZE], c[TEXT_SIZE];
    json_t *story = public_story(reader);
    public_story_add_history(reader, story);
    if (call->out.json) {
        output_json(story);
        return;
    }
    client_make_safe(story);
    const char *name = field_text(story, "name", ""), *ending = field_text(story, "ending", NULL);
    print_wrapped("%s%s%.8s, a public run of the mesh %s (%.8s)", name, *name ? ", " : "", field_text(story, "run", ""),
                  field_text(story, "mesh_name", ""), field_text(story, "mesh", ""));
    printf("\n");
    print_wrapped("%s proposed it on %.10s, to teach the model %s on the text %.16s.",
                  record_member_name(json_object_get(story, "maker")), field_text(story, "made", "?"),
                  field_text(story, "model", "?"), field_text(story, "dataset", ""));
    record_print_claims(story);
    print_plan(story);
    print_wrapped(
        "It is %s%s%s, and has trained %.0f of %.0f rounds, %s tokens in all. Loss %s, held out %s. Guests with "
        "credit: %.0f.",
        field_text(story, "stage", "?"), ending ? ", " : "", ending ? ending : "", field_number(story, "trained", 0),
        field_number(story, "rounds", 0), text_count(a, field_number(story, "tokens", 0)),
        text_loss(b, field_number(story, "loss", -1)), text_loss(c, field_number(story, "val_loss", -1)),
        field_number(story, "contributors", 0));
    public_record_note_unfinished(stdout, reader);
    print_rounds(json_object_get(story, "history"), &call->out);
    print_findings(story);
    (void)follow_print_wrong_work(stdout, "", story);
    json_decref(story);
}

int public_record_show_folder(struct call *call, struct record_folder *f)
{
    struct public_reader reader = {0};
    const int status = public_record_read(call, f, &reader);
    if (!status) show(call, &reader);
    public_reader_close(&reader);
    return status;
}

int public_record_show_run(struct public_log *log)
{
    struct public_reader reader = {0};
    const enum core_err err = public_log_read(log, &reader);
    if (!err) show(log->call, &reader);
    public_reader_close(&reader);
    return err ? record_refuse(log->call, log->call->args.words[0], err, log->why) : 0;
}

// ---- verify ----

static void note_unit(void *context, uint64_t round, uint32_t unit)
{
    const struct call *call = context;
    if (call->out.progress && !call->out.quiet)
        fprintf(stderr, "\033[KReplaying round %llu, unit %u\r", (unsigned long long)round, unit);
}

static void print_replay(const json_t *replay)
{
    const json_t *wrong = json_object_get(replay, "wrong");
    char units[TEXT_SIZE], steps[TEXT_SIZE];
    for (size_t i = 0; i < json_array_size(wrong); i++) {
        const json_t *unit = json_array_get(wrong, i);
        print_wrapped("Round %.0f, unit %.0f gives other bits%s.", field_number(unit, "round", 0),
                      field_number(unit, "unit", 0),
                      field_true(unit, "void") ? ", but that round is void, so the model doesn't have it" : "");
    }
    if (!field_true(replay, "equal")) return;
    print_wrapped("Computed again, with the same bits: %s and %s of rounds %.0f to %.0f.%s",
                  text_things(units, field_number(replay, "units", 0) - (double)json_array_size(wrong), "unit"),
                  text_things(steps, field_number(replay, "steps", 0), "step"), field_number(replay, "first_round", 0),
                  field_number(replay, "last_round", 0),
                  field_true(replay, "all") ? " The model has the bits of an honest replay." : "");
}

static void print_verified(const struct record_folder *f, const struct public_reader *reader, json_t *story)
{
    const json_t *replay = json_object_get(story, "replay");
    client_make_safe(story);
    print_wrapped(
        "%s is whole: %.0f rounds of the public run %.8s, each signed by a quorum of the stewards of the mesh "
        "%s (%.8s) and following from their reports. %s signed the checkpoint.",
        f->path, field_number(story, "round", 0), field_text(story, "run", ""), field_text(story, "mesh_name", ""),
        field_text(story, "mesh", ""), record_member_name(json_object_get(story, "signer")));
    if (!field_true(story, "steps_checked"))
        printf("It has no steps, so its models are unchecked.\n");
    else if (!replay)
        print_wrapped("Each step leads to its round's model. '--replay all' also trains the units again.");
    print_replay(replay);
    public_record_note_unfinished(stdout, reader);
    fflush(stdout);
    (void)follow_print_wrong_work(stderr, "mycel: ", story);
}

// A replay ends with the first wrong unit in the model.
static uint32_t find_wrong_unit(const json_t *story)
{
    const json_t *wrong = json_object_get(json_object_get(story, "replay"), "wrong");
    return (uint32_t)field_number(json_array_get(wrong, json_array_size(wrong) - 1), "unit", 0);
}

static int verify_models(struct call *call, struct record_folder *f, struct public_reader *reader, json_t *witnesses)
{
    const char *part = call->args.word_count > 1 ? call->args.words[1] : NULL;
    struct public_replay_order order = {.computing = note_unit, .context = call};
    json_t *story = public_story(reader);
    uint64_t wrong_round = 0;
    enum core_err err = args_has(&call->args, "replay") ? public_replay_choose(reader, part, &order) : CORE_ERR_OK;
    if (!err) err = public_replay(reader, f, &order, story, &wrong_round);
    if (order.first && call->out.progress && !call->out.quiet) fputs("\033[K", stderr);
    if (wrong_round && wrong_round - 1 < reader->head.wrong_round)
        json_object_set_new(story, "wrong_work",
                            public_story_wrong_replay(reader, wrong_round, find_wrong_unit(story)));
    const bool is_wrong = json_is_object(json_object_get(story, "wrong_work"));
    json_object_set(story, "witnesses", witnesses);
    if (!err && call->out.json) output_json(json_incref(story));
    if (!err && !call->out.json) print_verified(f, reader, story);
    json_decref(story);
    if (err) return record_refuse(call, f->path, err, f->why);
    return is_wrong ? core_error_exit(CORE_ERR_VERIFY_FAILED) : 0;
}

int public_record_verify(struct call *call, struct record_folder *f, json_t *witnesses)
{
    const struct args *args = &call->args;
    if (args_has(args, "proof"))
        return record_refuse(call, f->path, CORE_ERR_USAGE,
                             "a public run needs no --proof: name the round and the unit to its stewards");
    if (args->word_count > 1 && !args_has(args, "replay")) {
        output_error(&call->out, "USAGE", "'%s' names units to recompute: add --replay", args->words[1]);
        return core_error_exit(CORE_ERR_USAGE);
    }
    struct public_reader reader = {0};
    int status = public_record_read(call, f, &reader);
    if (!status) status = verify_models(call, f, &reader, witnesses);
    public_reader_close(&reader);
    return status;
}
