// record: record of a run (its data, members and settings) as a folder that anyone can verify without a peer of the
// mesh.
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/hash.h"
#include "llm/record/verify.h"
#include "sandbox/folder.h"
#include "tools/cli/client.h"
#include "tools/cli/name_resolution.h"
#include "tools/store/piped.h"
#include "llm/tools/record/record_model.h"
#include "llm/tools/record/record_proof.h"
#include "tools/cli/output_path.h"
#include "llm/tools/verbs.h"

enum { PATH_SIZE = 4096, LINE_SIZE = 1024 };

// ---- telling ----

static const char *name_of(const json_t *who)
{
    const char *name = field_text(who, "name", NULL);
    return name ? name : "somebody without a certificate here";
}

static void tell_people(const json_t *story, const struct output *out)
{
    static const struct table_column columns[] = {
        {"MEMBER", false, 24}, {"ID", false, 0}, {"UNITS", true, 0}, {"TOKENS", true, 0}, {"ROUNDS", true, 0}};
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

// The run creator's description of the data, marked as such.
static void tell_claims(const json_t *story)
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
    double first = 0;
    json_array_foreach(json_object_get(story, "wrong"), i, wrong)
    {
        const bool unit = strcmp(field_text(wrong, "what", ""), "unit") == 0;
        const double round = field_number(wrong, "round", 0), slot = field_number(wrong, "slot", 0);
        snprintf(text, sizeof text,
                 unit ? "Wrong: what %s trained in round %.0f, slot %.0f. A quorum computed otherwise."
                      : "Wrong: what %s said of round %.0f, slot %.0f. A quorum computed otherwise.",
                 name_of(wrong), round, slot);
        output_wrapped(stdout, 0, "", text);
        if (unit && (!first || round < first)) first = round;
    }
    if (!first) return;
    snprintf(text, sizeof text,
             "All parameters from round %.0f on descend from wrong work; %s%.8s@%.0f goes on from before.", first,
             "mycel train --from ", field_text(story, "run", ""), first - 1);
    output_wrapped(stdout, 0, "", text);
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

static void tell(const json_t *story, const struct output *out)
{
    char text[LINE_SIZE], a[TEXT_SIZE], b[TEXT_SIZE];
    const char *name = field_text(story, "name", ""), *data = field_text(story, "dataset", NULL);
    const char *base = field_text(story, "base", NULL), *made = field_text(story, "made", "");
    snprintf(text, sizeof text, "%s%s%.8s, a run of the mesh %s (%.8s)", name, *name ? ", " : "",
             field_text(story, "run", ""), field_text(story, "mesh_name", ""), field_text(story, "mesh", ""));
    output_wrapped(stdout, 0, "", text);
    printf("\n");
    snprintf(text, sizeof text, "%s made it on %.10s at %.5s UTC, to teach the model %s%s%.8s on %s%.16s.",
             name_of(json_object_get(story, "maker")), made, strlen(made) > 16 ? made + 11 : "",
             field_text(story, "model", "?"), base ? ", an adapter of " : "", base ? base : "",
             data ? "the text " : "private data", data ? data : "");
    output_wrapped(stdout, 0, "", text);
    tell_claims(story);
    tell_council(story);
    const size_t members = json_array_size(json_object_get(story, "members"));
    snprintf(text, sizeof text, "%zu member%s trained %.0f of %.0f rounds, %s tokens in all, in %s. It is %s.", members,
             members == 1 ? "" : "s", field_number(story, "round", 0), field_number(story, "rounds", 0),
             text_count(a, field_number(story, "tokens", 0)), text_seconds(b, field_number(story, "elapsed_s", 0)),
             field_text(story, "state", "?"));
    output_wrapped(stdout, 0, "", text);
    printf("Loss %s, held out %s.\n", text_loss(a, field_number(story, "loss", -1)),
           text_loss(b, field_number(story, "val_loss", -1)));
    tell_people(story, out);
    printf("\n");
    tell_replays(story);
    tell_wrong(story);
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
static int read_folder(struct call *call, const struct record_order *order, json_t **story)
{
    char why[RECORD_WHY_SIZE];
    const enum core_err err = record_verify(order, story, why);
    if (*story && !call->out.json) client_make_safe(*story);
    output_safe(why);
    const json_t *replay = json_object_get(*story, "replay");
    const bool differs = err && json_object_get(replay, "equal");
    const char *proof = field_text(replay ? replay : *story, "proof", NULL);
    if (err && !(differs && call->out.json))
        output_error(&call->out, core_error_name(err), "%s: %s%s", order->folder, why,
                     err == CORE_ERR_VERIFY_FAILED ? "; don't believe this record" : "");
    if (proof) output_note(&call->out, "Wrote %s, which shows that to anyone: mycel record verify %s", proof, proof);
    if (err && !differs) {
        json_decref(*story);
        *story = NULL;
    }
    return core_error_exit(err);
}

int command_record_verify(struct call *call)
{
    const struct args *args = &call->args;
    if (record_is_model(args->words[0])) return record_verify_model(call);
    if (record_is_proof(args->words[0])) return record_verify_accusation(call);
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
    const struct record_order order = {.folder = args->words[0],
                                       .since = args_text(args, "since", NULL),
                                       .replay = replay,
                                       .unit = unit,
                                       .proof = proof,
                                       .computing = computing,
                                       .context = call};
    status = read_folder(call, &order, &story);
    if (!story) return status;
    if (call->out.json) {
        json_object_del(story, "history");
        output_json(story);
        return status;
    }
    if (!status) {
        char text[LINE_SIZE];
        snprintf(text, sizeof text,
                 "%s is whole: %.0f decisions of run %.8s, each signed by a quorum of its members and following from "
                 "those before. It ends at height %.0f, after round %.0f of %.0f: %s. %s of the mesh %s (%.8s) signed "
                 "the checkpoint.",
                 order.folder, field_number(story, "height", 0), field_text(story, "run", ""),
                 field_number(story, "height", 0), field_number(story, "round", 0), field_number(story, "rounds", 0),
                 field_text(story, "state", "?"), name_of(json_object_get(story, "signer")),
                 field_text(story, "mesh_name", ""), field_text(story, "mesh", ""));
        output_wrapped(stdout, 0, "", text);
        const json_t *again = json_object_get(story, "replay");
        if (again)
            printf("Round %.0f, slot %.0f (%s), computed again: the same bits.\n", field_number(again, "round", 0),
                   field_number(again, "slot", 0), name_of(again));
    }
    json_decref(story);
    return status;
}

// Whose record lies in the folder, by its checkpoint: the run's id in hex. False where it holds none.
static bool run_in(const char *folder, char run[2 * CORE_HASH_SIZE + 1])
{
    char path[PATH_SIZE], line[RECORD_LOG_NAME];
    if (snprintf(path, sizeof path, "%s/checkpoint", folder) >= (int)sizeof path) return false;
    FILE *file = fopen(path, "re");
    const size_t size = file ? fread(line, 1, sizeof line - 1, file) : 0;
    if (file) fclose(file);
    line[size] = '\0';
    const char *slash = strchr(line, '/');
    snprintf(run, 2 * CORE_HASH_SIZE + 1, "%s", slash ? slash + 1 : "");
    return file;
}

// Whether to read a folder of that name, or to ask for the run. An export beside the run that it is of is no question.
static int choose(struct call *call, const char *word, char name[NAME_RESOLUTION_NAME_SIZE], bool *folder)
{
    char run[2 * CORE_HASH_SIZE + 1] = "";
    struct stat st;
    const bool there = stat(word, &st) == 0 && S_ISDIR(st.st_mode), is = there && run_in(word, run);
    const bool may = name_resolution_name(word, name);
    json_t *known =
        is && may && !strchr(word, '/')
            ? client_ask_quietly(call->home, "runs_show", json_pack("{s:s}", "run", name), CLIENT_PATIENCE_MS)
            : NULL;
    const bool other = known && strcmp(field_text(known, "id", ""), run) != 0;
    json_decref(known);
    const enum name_resolution meant =
        name_resolution_of(word, (struct name_resolution_found){.file = is, .name = other});
    *folder = meant == NAME_RESOLUTION_FILE || (meant == NAME_RESOLUTION_NOTHING && there && strchr(word, '/'));
    return meant == NAME_RESOLUTION_BOTH ? name_resolution_refuse(call, word, "a record", "another run") : 0;
}

int command_record_show(struct call *call)
{
    const char *word = call->args.words[0];
    char name[NAME_RESOLUTION_NAME_SIZE];
    json_t *story;
    bool folder;
    int status = choose(call, word, name, &folder);
    if (status) return status;
    status = folder ? read_folder(call, &(struct record_order){.folder = word}, &story)
                    : client_ask(call, "record_show", json_pack("{s:s}", "run", name), -1, &story);
    if (!story) return status;
    if (call->out.json) {
        output_json(story);
        return status;
    }
    tell(story, &call->out);
    json_decref(story);
    return status;
}

// ---- export ----

struct exporting {
    struct call *call;
    const char *folder;
    char part[PATH_SIZE];  // beside it, until all is there
};

static int cannot_write(const struct exporting *e, const char *path)
{
    const enum core_err err = core_error_from_errno(errno);
    output_error(&e->call->out, core_error_name(err), "cannot write %s: %s", path, strerror(errno));
    return core_error_exit(err);
}

static int begin_file(void *context, const char *name, int *file)
{
    struct exporting *e = context;
    char path[PATH_SIZE + 128];
    const size_t length = strlen(name);
    const bool odd = !length || length >= 128 || name[0] == '/' || strstr(name, "..") ||
                     strspn(name, "abcdefghijklmnopqrstuvwxyzSHAUM0123456789./") != length;
    if (odd) {
        output_error(&e->call->out, "MALFORMED",
                     "the daemon sent an invalid file name; is another version running there?");
        return core_error_exit(CORE_ERR_MALFORMED);
    }
    snprintf(path, sizeof path, "%s/%s", e->part, name);
    for (char *at = path + strlen(e->part) + 1; (at = strchr(at, '/')); *at++ = '/') {
        *at = '\0';
        if (mkdir(path, 0777) && errno != EEXIST) return cannot_write(e, path);
    }
    *file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    return *file < 0 ? cannot_write(e, path) : 0;
}

// Lists the data that will become public, before writing a file.
static void say_what(void *context, const json_t *about)
{
    const struct exporting *e = context;
    const json_t *members = json_object_get(about, "members");
    char text[LINE_SIZE], names[256] = "";
    size_t i, at = 0;
    json_t *name;
    if (e->call->out.quiet) return;
    json_array_foreach(members, i, name)
    {
        if (at < sizeof names - 72)
            at += (size_t)snprintf(names + at, sizeof names - at, "%s%s", i ? ", " : "", json_string_value(name));
        else if (i + 1 == json_array_size(members))
            snprintf(names + at, sizeof names - at, " and others");
    }
    output_safe(names);
    snprintf(
        text, sizeof text,
        "Whoever gets %s learns of %zu member%s (%s): names, ids and certificates, which of them share a host or a "
        "site, how far apart they are in the network, what each trained in which round, and how it voted.%s",
        e->folder, json_array_size(members), json_array_size(members) == 1 ? "" : "s", names,
        field_true(about, "data") ? " The text that they trained on is in it." : "");
    output_wrapped(stderr, 0, "", text);
}

static int fetch_record(struct exporting *e, json_t **answer)
{
    struct call *call = e->call;
    struct client c;
    bool whole = false;
    int ends[2], final = 0, status = client_open(&c, call);
    if (status) return status;
    if (pipe2(ends, O_CLOEXEC)) {
        client_close(&c);
        return cannot_write(e, e->folder);
    }
    json_t *fields =
        json_pack("{s:s, s:b}", "run", call->args.words[0], "no_objects", args_has(&call->args, "no-objects"));
    status = client_send_file(&c, "record_export", fields, ends[1]);
    close(ends[1]);
    const struct piped to = {.begin = begin_file, .report = say_what, .context = e};
    if (!status) status = piped_take(&call->out, ends[0], &to, &whole);
    close(ends[0]);
    for (bool last = false; !status && !last;) {
        json_decref(*answer);
        status = client_next(&c, -1, answer, &last, &final);
    }
    client_close(&c);
    return status ? status : final ? final : whole ? 0 : core_error_exit(CORE_ERR_INTERRUPTED);
}

int command_record_export(struct call *call)
{
    char folder[PATH_SIZE - 16];
    struct exporting e = {.call = call, .folder = folder};
    const char *path = args_text(&call->args, "output", NULL);
    size_t length = path ? strlen(path) : 0;
    while (length > 1 && path[length - 1] == '/') length--;
    if (!length || length >= sizeof folder) {
        output_error(&call->out, "USAGE", "'record export' needs an output folder: -o DIR");
        return core_error_exit(CORE_ERR_USAGE);
    }
    snprintf(folder, sizeof folder, "%.*s", (int)length, path);
    char old[2 * CORE_HASH_SIZE + 1];
    const bool empty = output_path_is_empty(folder);
    if (!output_path_is_free(call, folder)) return output_path_refuse(call, folder, "");
    if (!empty && !run_in(folder, old)) {
        output_error(&call->out, "EXISTS",
                     "'%s' isn't a record, and --replace only removes records; give another -o DIR", folder);
        return core_error_exit(CORE_ERR_EXISTS);
    }
    client_catch_interrupts();
    snprintf(e.part, sizeof e.part, "%s.part-XXXXXX", folder);
    if (!mkdtemp(e.part)) return cannot_write(&e, folder);
    const mode_t mask = umask(0);
    umask(mask);
    json_t *answer = NULL;
    int status = fetch_record(&e, &answer);
    if (!status && !empty) folder_remove(folder);
    if (!status && (chmod(e.part, 0777 & ~mask) || rename(e.part, folder))) status = cannot_write(&e, folder);
    if (status) folder_remove(e.part);
    char bytes[TEXT_SIZE];
    if (!status && call->out.json)
        output_json(json_incref(answer));
    else if (!status)
        output_note(&call->out, "Wrote %s, %s, up to height %.0f. Anybody checks it: mycel record verify %s", folder,
                    text_bytes(bytes, field_number(answer, "bytes", 0)), field_number(answer, "height", 0), folder);
    json_decref(answer);
    return status;
}
