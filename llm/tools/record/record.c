#include "llm/tools/record/record.h"

#include <stdlib.h>
#include <string.h>

#include "llm/record/verify.h"
#include "llm/tools/record/public_record.h"
#include "llm/tools/record/record_model.h"
#include "llm/tools/record/record_proof.h"
#include "tools/cli/client.h"
#include "tools/look/follow.h"
#include "tools/record/verdict.h"

enum { LINE_SIZE = 1024 };

// ---- telling ----

static void tell_people(const json_t *story, const struct output *out)
{
    const char *read = json_object_get(story, "program") ? "ROWS" : "TOKENS";
    const struct table_column columns[] = {
        {"MEMBER", false, 24}, {"ID", false, 0}, {"UNITS", true, 0}, {read, true, 0}, {"ROUNDS", true, 0}};
    struct table table;
    size_t i;
    json_t *who;
    table_open(&table, columns, sizeof columns / sizeof columns[0]);
    json_array_foreach(json_object_get(story, "members"), i, who)
    {
        char text[TEXT_SIZE];
        table_add(&table, TINT_BOLD, "%s", field_text(who, "name", "-"));
        table_add(&table, TINT_NONE, "%.8s", field_text(who, "id", ""));
        table_add(&table, TINT_NONE, "%.0f", field_number(who, "units", 0));
        table_add(&table, TINT_NONE, "%s", text_count(text, field_number(who, "tokens", 0)));
        table_add(&table, TINT_NONE, "%.0f to %.0f", field_number(who, "first_round", 0),
                  field_number(who, "last_round", 0));
    }
    if (i == 0) return;
    printf("\n");
    table_print(&table, out);
}

// Why a unit of the round can't be computed again; "" where all can.
static const char *round_lacks(const json_t *round)
{
    size_t i;
    json_t *unit;
    json_array_foreach(json_object_get(round, "units"), i, unit)
    {
        const char *lacks = field_text(unit, "lacks", NULL);
        if (lacks) return lacks;
    }
    return "";
}

static void tell_range(double from, double to, const char *lacks)
{
    char text[LINE_SIZE], rounds[96];
    if (from == to)
        snprintf(rounds, sizeof rounds, "Round %.0f", from);
    else
        snprintf(rounds, sizeof rounds, "Rounds %.0f to %.0f", from, to);
    if (*lacks)
        snprintf(text, sizeof text, "%s can't all be replayed from this: %s.", rounds, lacks);
    else
        snprintf(text, sizeof text, "%s can be replayed at once, every unit.", rounds);
    output_wrapped(stdout, 0, "", text);
}

static void tell_replays(const json_t *story)
{
    const json_t *rounds = json_object_get(story, "history");
    const char *lacks = NULL;
    double from = 0, to = 0;
    size_t i;
    json_t *round;
    json_array_foreach(rounds, i, round)
    {
        const char *now = round_lacks(round);
        if (lacks && strcmp(now, lacks) != 0) tell_range(from, to, lacks);
        if (!lacks || strcmp(now, lacks) != 0) from = field_number(round, "round", 0);
        to = field_number(round, "round", 0);
        lacks = now;
    }
    if (lacks) tell_range(from, to, lacks);
}

void record_print_claims(const json_t *story)
{
    static const char *const said[][2] = {{"source", "source"}, {"licence", "licence"}, {"brought_by", "brought by"}};
    char text[LINE_SIZE] = "";
    size_t at = 0;
    for (size_t i = 0; i < sizeof said / sizeof *said; i++) {
        const char *claim = field_text(json_object_get(story, "claims"), said[i][0], NULL);
        if (claim) at += (size_t)snprintf(text + at, sizeof text - at, "%s%s %s", at ? "; " : "", said[i][1], claim);
    }
    if (!at) return;
    char line[LINE_SIZE + 64];
    snprintf(line, sizeof line, "Of the data it claims, and nobody checked: %s.", text);
    output_wrapped(stdout, 0, "", line);
}

// Results of the members' audits.
static void tell_wrong(const json_t *story)
{
    char text[LINE_SIZE];
    size_t i;
    json_t *wrong;
    json_array_foreach(json_object_get(story, "wrong"), i, wrong)
    {
        const bool unit = strcmp(field_text(wrong, "what", ""), "unit") == 0;
        const double round = field_number(wrong, "round", 0), slot = field_number(wrong, "slot", 0);
        snprintf(text, sizeof text,
                 unit ? "Wrong: what %s trained in round %.0f, slot %.0f. A quorum computed otherwise."
                      : "Wrong: what %s said of round %.0f, slot %.0f. A quorum computed otherwise.",
                 record_member_name(wrong), round, slot);
        output_wrapped(stdout, 0, "", text);
    }
    json_array_foreach(json_object_get(story, "withheld"), i, wrong)
    {
        snprintf(text, sizeof text,
                 "Unchecked: what %s sent in round %.0f. A quorum didn't get its residual, so it had to leave.",
                 record_member_name(wrong), field_number(wrong, "round", 0));
        output_wrapped(stdout, 0, "", text);
    }
}

// Where the mesh's members decided to begin or end it.
static void tell_council(const json_t *story)
{
    size_t i, k;
    json_t *p, *v;
    json_array_foreach(json_object_get(story, "council"), i, p)
    {
        char text[LINE_SIZE], names[LINE_SIZE / 2] = "";
        size_t at = 0;
        json_array_foreach(json_object_get(p, "voters"), k, v)
        {
            const char *name = field_text(v, "name", "?");
            if (strcmp(field_text(v, "vote", ""), "yes") == 0 && at + strlen(name) + 3 < sizeof names)
                at += (size_t)snprintf(names + at, sizeof names - at, "%s%s", at ? ", " : "", name);
        }
        snprintf(text, sizeof text, "The mesh's members decided to %s it: %s (%.0f of %zu).", field_text(p, "act", "?"),
                 names, field_number(p, "yes", 0), json_array_size(json_object_get(p, "voters")));
        output_wrapped(stdout, 0, "", text);
    }
}

static void tell_revisions(const json_t *story)
{
    const json_t *revisions = json_object_get(story, "revisions");
    for (size_t i = 0; i < json_array_size(revisions); i++)
        printf("From round %.0f on, its script had other code, arguments or files (revision %.0f).\n",
               field_number(json_array_get(revisions, i), "round", 0),
               field_number(json_array_get(revisions, i), "number", 0));
}

static void tell(const json_t *story, const struct output *out)
{
    char text[LINE_SIZE], a[TEXT_SIZE], b[TEXT_SIZE];
    const char *name = field_text(story, "name", ""), *data = field_text(story, "dataset", NULL);
    const char *base = field_text(story, "base", NULL), *made = field_text(story, "made", "");
    const bool by_script = json_object_get(story, "program") != NULL;
    const char *unstored = by_script ? "a script's rows" : "private data";
    snprintf(text, sizeof text, "%s%s%.8s, a run of the mesh %s (%.8s)", name, *name ? ", " : "",
             field_text(story, "run", ""), field_text(story, "mesh_name", ""), field_text(story, "mesh", ""));
    output_wrapped(stdout, 0, "", text);
    printf("\n");
    snprintf(text, sizeof text, "%s made it on %.10s at %.5s UTC, to teach the model %s%s%.8s on %s%.16s.",
             record_member_name(json_object_get(story, "maker")), made, strlen(made) > 16 ? made + 11 : "",
             field_text(story, "model", "?"), base ? ", an adapter of " : "", base ? base : "",
             data ? "the text " : unstored, data ? data : "");
    output_wrapped(stdout, 0, "", text);
    record_print_claims(story);
    tell_council(story);
    tell_revisions(story);
    const size_t members = json_array_size(json_object_get(story, "members"));
    snprintf(text, sizeof text, "%zu member%s trained %.0f of %.0f rounds, %s %s in all, in %s. It is %s.", members,
             members == 1 ? "" : "s", field_number(story, "round", 0), field_number(story, "rounds", 0),
             text_count(a, field_number(story, "tokens", 0)), by_script ? "rows" : "tokens",
             text_seconds(b, field_number(story, "elapsed_s", 0)), field_text(story, "state", "?"));
    output_wrapped(stdout, 0, "", text);
    printf("Loss %s, held out %s.\n", text_loss(a, field_number(story, "loss", -1)),
           text_loss(b, field_number(story, "val_loss", -1)));
    tell_people(story, out);
    printf("\n");
    tell_replays(story);
    tell_wrong(story);
    (void)follow_print_wrong_work(stdout, "", story);
    printf("The record ends at height %.0f.\n", field_number(story, "height", 0));
}

// ---- verify, show ----

static void computing(void *context, const json_t *unit)
{
    const struct call *call = context;
    output_note(&call->out, "Whole. Computing round %.0f, slot %.0f again: it takes as long as it took to train.",
                field_number(unit, "round", 0), field_number(unit, "slot", 0));
}

// The folder's story, checked; an exit status, and no story where that isn't 0 but a replay that differs.
static int read_folder(struct call *call, struct record_folder *f, const struct record_order *order, json_t **story)
{
    const enum core_err err = record_verify(f, order, story);
    if (*story && !call->out.json) client_make_safe(*story);
    const json_t *replay = json_object_get(*story, "replay");
    const bool differs = err && json_object_get(replay, "equal");
    const char *proof = field_text(replay ? replay : *story, "proof", NULL);
    if (err && !(differs && call->out.json)) (void)record_refuse(call, f->path, err, f->why);
    if (proof) output_note(&call->out, "Wrote %s, which shows that to anyone: mycel record verify %s", proof, proof);
    if (err && !differs) {
        json_decref(*story);
        *story = NULL;
    }
    return core_error_exit(err);
}

static bool is_file(const char *path)
{
    return record_is_model(path) || record_is_proof(path);
}

static int verify_file(struct call *call)
{
    return record_is_model(call->args.words[0]) ? record_verify_model(call) : record_verify_accusation(call);
}

static int verify(struct call *call, struct record_folder *f, json_t *witnesses)
{
    if (record_folder_is_public(f)) return public_record_verify(call, f, witnesses);
    const struct args *args = &call->args;
    const bool replay = args_has(args, "replay");
    const char *unit = args->word_count > 1 ? args->words[1] : NULL;
    json_t *story;
    int status;
    const char *proof = record_proof_path(call, &status);
    if (status) return status;
    if (unit && !replay && !proof) {
        output_error(&call->out, "USAGE", "'%s' names a unit to recompute: add --replay", unit);
        return core_error_exit(CORE_ERR_USAGE);
    }
    const struct record_order order = {
        .replay = replay, .unit = unit, .proof = proof, .computing = computing, .context = call};
    status = read_folder(call, f, &order, &story);
    if (!story) return status;
    // With a named unit, the status is about that unit: it tells which side of a dispute is right.
    const bool has_wrong_work = json_is_object(json_object_get(story, "wrong_work"));
    const bool fails = has_wrong_work && field_true(story, "judged_by_voters") && !unit;
    const int verdict = !status && fails ? core_error_exit(CORE_ERR_VERIFY_FAILED) : status;
    if (call->out.json) {
        json_object_del(story, "history");
        json_object_set(story, "witnesses", witnesses);
        output_json(story);
        return verdict;
    }
    if (!status) {
        char text[LINE_SIZE];
        snprintf(text, sizeof text,
                 "%s is whole: %.0f decisions of run %.8s, each signed by a quorum of its members and following from "
                 "those before. It ends at height %.0f, after round %.0f of %.0f: %s. %s of the mesh %s (%.8s) signed "
                 "the checkpoint.",
                 f->path, field_number(story, "height", 0), field_text(story, "run", ""),
                 field_number(story, "height", 0), field_number(story, "round", 0), field_number(story, "rounds", 0),
                 field_text(story, "state", "?"), record_member_name(json_object_get(story, "signer")),
                 field_text(story, "mesh_name", ""), field_text(story, "mesh", ""));
        output_wrapped(stdout, 0, "", text);
        if (json_object_get(story, "program")) printf("A script's units are signed, not checked.\n");
        const json_t *again = json_object_get(story, "replay");
        if (again)
            printf("Round %.0f, slot %.0f (%s), computed again: the same bits.\n", field_number(again, "round", 0),
                   field_number(again, "slot", 0), record_member_name(again));
        if (strcmp(field_text(again, "shards", ""), "unchecked") == 0)
            printf("The bytes that it sent are unchecked: the record lacks its residual.\n");
    }
    fflush(stdout);
    (void)follow_print_wrong_work(stderr, "mycel: ", story);
    json_decref(story);
    return verdict;
}

static int show_ordinary(struct call *call, struct record_folder *f, const char *run)
{
    json_t *story;
    const int status = f ? read_folder(call, f, &(struct record_order){0}, &story)
                         : client_ask(call, "record_show", json_pack("{s:s}", "run", run), -1, &story);
    if (!story) return status;
    if (call->out.json) {
        output_json(story);
        return status;
    }
    tell(story, &call->out);
    json_decref(story);
    return status;
}

static int show(struct call *call, struct record_folder *f, const char *run)
{
    if (f) return record_folder_is_public(f) ? public_record_show_folder(call, f) : show_ordinary(call, f, NULL);
    struct public_log log;
    int status = public_log_find(&log, call, run);
    if (!status && log.run[0] && sign_start())
        status = record_refuse(call, run, CORE_ERR_FAILED, "libsodium doesn't start");
    if (!status) status = log.run[0] ? public_record_show_run(&log) : show_ordinary(call, NULL, run);
    public_log_free(&log);
    return status;
}

const struct application_records run_records = {is_file, verify_file, verify, show, record_credits};
