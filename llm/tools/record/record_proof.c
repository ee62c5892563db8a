#include "llm/tools/record/record_proof.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "llm/record/verify.h"
#include "tools/cli/client.h"

enum { LINE_SIZE = 1024 };

const char *record_proof_path(struct call *call, int *status)
{
    const char *path = args_text(&call->args, "proof", NULL);
    *status = 0;
    if (!path) return NULL;
    const bool unit = args_has(&call->args, "replay") || call->args.word_count > 1, there = access(path, F_OK) == 0;
    if (unit && !there) return path;
    const enum core_err err = unit ? CORE_ERR_EXISTS : CORE_ERR_USAGE;
    if (unit)
        output_error(&call->out, "EXISTS", "%s already exists; name another file", path);
    else
        output_error(&call->out, "USAGE",
                     "--proof writes what a replay finds: add --replay, or ROUND/SLOT of what the "
                     "members found wrong");
    *status = core_error_exit(err);
    return NULL;
}

static void computing(void *context, const json_t *unit)
{
    const struct call *call = context;
    (void)unit;
    output_note(&call->out, "The signatures are right. Computing it again: it takes as long as it took to train.");
}

static void tell(const struct call *call, const json_t *story)
{
    char text[LINE_SIZE];
    const char *name = field_text(story, "name", "");
    const json_t *again = json_object_get(story, "replay");
    const char *verdict = "Computed again it gives the same bits: the proof accuses wrongly.";
    if (strcmp(field_text(again, "shards", ""), "unchecked") == 0)
        verdict = "Its steps give the same bits. The bytes that it sent are unchecked: the record lacks its residual.";
    char found[80] = "";
    const double judges = field_number(story, "judges", 0);
    if (judges > 0) snprintf(found, sizeof found, "%.0f members, a quorum, computed something else. ", judges);
    snprintf(text, sizeof text,
             "%s accuses %s (%.8s) of the mesh %s (%.8s): what it signed for round %.0f, slot %.0f of the run %s%s%.8s "
             "is to be wrong. %s%s",
             call->args.words[0], field_text(story, "trainer", "?"), field_text(story, "id", ""),
             field_text(story, "mesh_name", ""), field_text(story, "mesh", ""), field_number(story, "round", 0),
             field_number(story, "slot", 0), name, *name ? ", " : "", field_text(story, "run", ""), found,
             again ? verdict
                   : "All signatures are right. Whether the work is wrong says --replay --objects DIR, where DIR is an "
                     "exported record of the run.");
    output_wrapped(stdout, 0, "", text);
}

int record_verify_accusation(struct call *call)
{
    const struct args *args = &call->args;
    char why[RECORD_WHY_SIZE];
    json_t *story;
    const char *objects = args_text(args, "objects", NULL);
    if (args_has(args, "replay") && !objects) {
        output_error(&call->out, "USAGE",
                     "a proof holds neither text nor parameters: add --objects DIR, a record of the run");
        return core_error_exit(CORE_ERR_USAGE);
    }
    const struct record_order order = {
        .folder = objects, .replay = args_has(args, "replay"), .computing = computing, .context = call};
    const enum core_err err = record_verify_proof(&order, args->words[0], &story, why);
    const bool wrong = err && json_object_get(json_object_get(story, "replay"), "equal");
    if (story && !call->out.json) client_make_safe(story);
    output_safe(why);
    if (wrong && !call->out.json)
        output_error(&call->out, core_error_name(err), "the proof is correct: %s's work is wrong: %s",
                     field_text(story, "trainer", "?"), why);
    else if (err && !wrong)
        output_error(&call->out, core_error_name(err), "%s: %s", args->words[0], *why ? why : core_error_text(err));
    else if (!call->out.json)
        tell(call, story);
    if (call->out.json && (!err || wrong))
        output_json(story);
    else
        json_decref(story);
    return core_error_exit(err);
}
