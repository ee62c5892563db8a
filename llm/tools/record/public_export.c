// `record export` of a public run, once or with --follow. This command checks each round as a stranger would, and
// computes the latest model from the steps, so it never publishes a record that doesn't verify.
//
//   pull      gets the peer's new entries. With --follow it waits whenever the peer or an object can't be reached
//   take      the reader takes the new rounds, and their lists and steps come into the draft
//   commit    the changed tiles, the checkpoint, the latest model and the page follow (tools/record/draft.h)
//   end       the run has finished
//
// Invariants
//   1. The folder is the only state, so the same command resumes, on any steward.
//   2. Its log only grows, and ends with a manifest.
//   3. After the start, no change reads or writes the files of old rounds, unless the run goes back.
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "llm/model/tensors.h"
#include "llm/record/public_page.h"
#include "llm/record/public_replay.h"
#include "llm/record/public_step.h"
#include "llm/record/public_story.h"
#include "llm/record/record_export.h"
#include "llm/tools/record/export.h"
#include "llm/tools/record/public_log.h"
#include "tools/cli/client.h"
#include "tools/look/follow.h"
#include "tools/record/verdict.h"

enum { COMMIT_ROUNDS = 256, LIST_BYTES_A_GUEST = PUBLIC_SEAL_LIMIT + PUBLIC_OPENING_SIZE };

struct exporter {
    struct public_log *log;
    struct witnesses *witnesses;
    bool follows, keeps_objects, has_noted_wait;
    struct record_draft draft;
    struct record_draft_sink sink;
    struct record_writer writer;
    struct record_appender appender;
    struct public_reader reader;
    struct public_models models;
    uint64_t stepped_round;        // the folder or the draft has the steps up to this manifest
    uint64_t shard_position;       // and the data's shards before this one
    struct slice data;             // a dataset with shards
    struct slice base;             // the pretrained model's file
    uint8_t note[CHECKPOINT_MAX];  // the checkpoint that the folder had, with its cosignatures
    size_t note_size;
};

static enum core_err refuse_replaced(struct exporter *e)
{
    snprintf(e->log->why, sizeof e->log->why,
             "the other stewards have replaced this peer; the same command resumes on one of them");
    return CORE_ERR_REFUSED;
}

// Pauses if a follower may try again after this error.
static bool waits(struct exporter *e, enum core_err *err)
{
    if (e->follows && *err == CORE_ERR_NOT_FOUND && e->log->is_replaced) *err = refuse_replaced(e);
    const bool is_passing = e->follows && (*err == CORE_ERR_UNREACHABLE || *err == CORE_ERR_NOT_FOUND);
    if (is_passing && !e->has_noted_wait) output_note(&e->log->call->out, "Waiting: %s.", e->log->why);
    e->has_noted_wait = is_passing;
    if (!is_passing) return false;
    e->log->why[0] = '\0';
    record_follow_pause(1);
    if (client_interrupted()) *err = CORE_ERR_INTERRUPTED;
    return !client_interrupted();
}

// ---- objects ----

// Opens an object that the folder or the draft has; -1: neither has it.
static int open_kept(const struct exporter *e, const struct core_hash *root)
{
    char name[RECORD_FILE_NAME], path[PATH_MAX];
    record_object_name(root, false, name);
    snprintf(path, sizeof path, "%s/%s", e->draft.path, name);
    const int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file >= 0 || !e->follows) return file;
    snprintf(path, sizeof path, "%s/%s", e->draft.folder, name);
    return open(path, O_RDONLY | O_CLOEXEC);
}

static enum core_err write_object(struct exporter *e, const struct core_hash *root, enum public_object_kind kind,
                                  struct slice bytes)
{
    static struct slice parts[CONFIG_TENSORS_MAX];
    const struct run_spec *training = &e->reader.spec.training;
    const size_t first = (size_t)e->log->train_bytes;
    uint32_t count = 1;
    parts[0] = bytes;
    if (kind == PUBLIC_OBJECT_PARAMS && record_params_fit(training, bytes))
        count = record_params_parts(training, bytes.data, true, parts);
    if (kind == PUBLIC_OBJECT_DATA && first <= bytes.size) {
        parts[0].size = first;
        parts[count++] = (struct slice){bytes.data + first, bytes.size - first};
    }
    const enum core_err err = record_write_object(&e->writer, root, parts, count);
    return err == CORE_ERR_VERIFY_FAILED ? public_reader_refuse(&e->reader, "an object of the run has unexpected parts")
                                         : err;
}

static enum core_err fetch_object(struct exporter *e, const struct core_hash *root, enum public_object_kind kind,
                                  struct slice *bytes)
{
    if (kind != PUBLIC_OBJECT_DATA) return public_log_fetch(e->log, root, bytes);
    const enum core_err err = public_log_pull(e->log);
    if (err || e->log->train_bytes >= 0) return err ? err : public_log_fetch(e->log, root, bytes);
    snprintf(e->log->why, sizeof e->log->why, "the peer hasn't fetched the run's data yet");
    return CORE_ERR_NOT_FOUND;
}

// The reader's source. Whatever it reads stays in the record.
static enum core_err get_object(void *context, const struct core_hash *root, enum public_object_kind kind,
                                struct slice *bytes)
{
    struct exporter *e = context;
    enum core_err err;
    *bytes = (struct slice){0};
    if (client_interrupted()) return CORE_ERR_INTERRUPTED;
    const int file = open_kept(e, root);
    if (file >= 0) {
        err = record_file_read(file, UINT64_MAX, bytes);
        close(file);
        return err;
    }
    do err = fetch_object(e, root, kind, bytes);
    while (waits(e, &err));
    if (!err) err = write_object(e, root, kind, *bytes);
    if (!err) return CORE_ERR_OK;
    record_file_free(*bytes);
    *bytes = (struct slice){0};
    return err;
}

static enum core_err keep_object(struct exporter *e, const struct core_hash *root, enum public_object_kind kind)
{
    struct slice bytes;
    const int file = open_kept(e, root);
    if (file >= 0) {
        close(file);
        return CORE_ERR_OK;
    }
    const enum core_err err = get_object(e, root, kind, &bytes);
    record_file_free(bytes);
    return err;
}

// The record gets the shards that its rounds have read, and a followed one also those that guests fetch ahead.
static enum core_err keep_shards(struct exporter *e)
{
    const struct run_spec *training = &e->reader.spec.training;
    const struct data_shards *shards = spec_shards(training);
    const uint64_t round = e->reader.head.round;
    const bool is_mirror = e->follows && e->reader.head.stage != PUBLIC_FINISHED;
    const uint64_t end =
        is_mirror ? data_shards_end(shards, round + 1) : data_shards_first(shards, round - (round > 0)) + shards->width;
    if (!shards->count) return CORE_ERR_OK;
    enum core_err err = e->data.size ? CORE_ERR_OK : get_object(e, &training->dataset, PUBLIC_OBJECT_DATA, &e->data);
    const struct slice list = {e->data.data, DATA_SHARDS_HEAD + (size_t)shards->count * CORE_HASH_SIZE};
    if (!err && (list.size > e->data.size || !run_spec_fits_list(training, list)))
        err = public_reader_refuse(&e->reader, "its data is no list of the described shards");
    for (; !err && e->shard_position < end && e->shard_position < shards->count; e->shard_position++) {
        const struct core_hash root = run_spec_shard(training, list, e->shard_position);
        err = keep_object(e, &root, PUBLIC_OBJECT_BYTES);
    }
    return err;
}

// Also checks the steps of void rounds, and ends with the latest model.
static enum core_err keep_models(struct exporter *e)
{
    struct public_reader *r = &e->reader;
    const struct run_spec *training = &r->spec.training;
    enum core_err err = keep_object(e, &training->dataset, PUBLIC_OBJECT_DATA);
    if (!err) err = keep_shards(e);
    if (!err && training->has_base && !e->base.data)
        err = get_object(e, &training->base, PUBLIC_OBJECT_BYTES, &e->base);
    for (; !err && e->stepped_round <= r->head.round; e->stepped_round++)
        err = public_models_reach(&e->models, r, e->stepped_round);
    return err;
}

// ---- the files that each change replaces ----

static enum core_err begin_model(void *writer, const char *name)
{
    (void)name;
    return writer ? record_write_begin(writer, RECORD_MODEL) : CORE_ERR_OK;
}

static enum core_err write_model(void *writer, const void *bytes, size_t size)
{
    return writer ? record_write_bytes(writer, bytes, size) : CORE_ERR_OK;
}

static enum core_err write_latest(struct exporter *e, bool *has_model)
{
    static struct slice parts[CONFIG_TENSORS_MAX];
    const struct public_reader *r = &e->reader;
    const struct record_model model = {&r->spec.training, &r->run, r->head.round, e->models.present.params, e->base};
    const uint32_t count = record_params_parts(model.spec, model.params, false, parts);
    enum core_err err = record_write_latest(&e->writer, RECORD_LATEST, &r->head.model.params, parts, count);
    if (!err && e->follows && model.spec->hyper.outer_momentum > 0)
        err = record_write_latest(&e->writer, RECORD_OUTER, &r->head.model.outer, parts,
                                  record_params_parts(model.spec, e->models.present.momentum, false, parts));
    if (err || !public_manifest_is_result(&r->head)) return err;
    // A trial comes first, since a model that F16 can't hold mustn't end the record.
    char why[CONFIG_WHY_SIZE];
    struct export_sink sink = {begin_model, write_model, NULL};
    *has_model = !record_model_export(&model, EXPORT_GGUF, HIP_WEIGHT_TYPES, &sink, why);
    sink.context = &e->writer;
    return *has_model ? record_model_export(&model, EXPORT_GGUF, HIP_WEIGHT_TYPES, &sink, why) : CORE_ERR_OK;
}

static enum core_err write_checkpoint(struct exporter *e, struct slice *note)
{
    const struct tlog_hash root = tlog_edge_root(&e->appender.edge);
    enum core_err err;
    do err = public_log_sign(e->log, e->appender.edge.count, &root, note);
    while (waits(e, &err));
    return err ? err : record_write_checkpoint(&e->writer, &e->log->record, *note, &e->log->signer.id);
}

static enum core_err write_change(struct exporter *e, struct record_folder *next, bool *has_model)
{
    enum core_err err = e->keeps_objects ? keep_models(e) : CORE_ERR_OK;
    next->record = e->log->record;
    next->record.count = (uint32_t)public_height(e->reader.head.round, PUBLIC_MANIFEST) + 1;
    if (!err && e->keeps_objects) err = write_latest(e, has_model);
    if (!err) err = record_append_log(&e->appender, &e->writer, &next->record);
    if (!err) err = write_checkpoint(e, &next->note);
    char *page = err ? NULL : public_page(&e->reader, *has_model);
    if (!err) err = page ? record_write_file(&e->writer, RECORD_PAGE, page, strlen(page)) : CORE_ERR_NO_MEMORY;
    free(page);
    return err;
}

// ---- one change ----

static int report_error(const struct exporter *e, enum core_err err)
{
    const char *why = e->log->why;
    if (err == CORE_ERR_INTERRUPTED) return core_error_exit(err);
    if (err == CORE_ERR_LIMIT) why = "the record has more files than its readers accept";
    if (err == CORE_ERR_NO_SPACE) why = "no space is left on its disk";
    return record_refuse(e->log->call, e->draft.folder, err, why);
}

static bool has_round(const struct exporter *e)
{
    return public_reader_has_round(&e->reader) && !public_reader_lacks_roster(&e->reader);
}

static enum core_err take_rounds(struct exporter *e)
{
    struct public_reader *r = &e->reader;
    const uint64_t kept_rounds = e->appender.edge.count / PUBLIC_PHASES;
    enum core_err err = CORE_ERR_OK;
    while (!err && has_round(e) && (!e->follows || r->head.round < kept_rounds + COMMIT_ROUNDS))
        err = public_reader_take_round(r);
    if (!err && r->head.round < kept_rounds)
        err = public_reader_refuse(r, "its stewards don't follow from its charter");
    if (!err) public_reader_mark_void(r);
    return err;
}

static int make_change(struct exporter *e)
{
    char path[PATH_MAX];
    struct record_folder next = {0};  // only the fields that witnesses need
    bool has_model = false;
    int status = e->follows ? record_draft_begin(&e->draft) : 0;
    if (status) return status;
    record_draft_sink_open(&e->sink, &e->draft);
    e->writer = (struct record_writer){.sink = &e->sink.sink};
    enum core_err err = take_rounds(e);
    if (!err) err = write_change(e, &next, &has_model);
    err = record_append_end(&e->appender, &e->writer, err);
    record_draft_sink_close(&e->sink);
    status = err ? report_error(e, err)
                 : witnesses_ask(e->witnesses, &next, (struct slice){e->note, e->note_size}, &e->draft);
    free((void *)(uintptr_t)next.note.data);
    if (!status) status = e->follows ? record_draft_commit(&e->draft) : record_draft_publish(&e->draft);
    snprintf(path, sizeof path, "%s/" RECORD_MODEL, e->draft.folder);
    if (!status && !has_model) (void)unlink(path);
    return status;
}

// ---- following ----

static enum core_err pull(struct exporter *e)
{
    const size_t known = e->log->record.replacements.size;
    enum core_err err;
    do err = public_log_pull(e->log);
    while (waits(e, &err));
    if (err || !e->reader.rosters) return err ? err : public_reader_open(&e->reader);
    return e->log->record.replacements.size > known ? public_reader_take_rosters(&e->reader) : CORE_ERR_OK;
}

static int follow(struct exporter *e)
{
    const struct output *out = &e->log->call->out;
    while (e->reader.head.stage != PUBLIC_FINISHED || public_reader_has_round(&e->reader)) {
        if (witnesses_status(e->witnesses) == core_error_exit(CORE_ERR_VERIFY_FAILED)) break;
        if (out->progress && !out->quiet)
            fprintf(stderr, "\r\033[Kround %llu\r", (unsigned long long)e->reader.head.round);
        if (!has_round(e)) record_follow_pause(0.5);
        enum core_err err = client_interrupted() ? CORE_ERR_INTERRUPTED : pull(e);
        if (!err && !has_round(e) && e->log->is_replaced) err = refuse_replaced(e);
        if (err) return report_error(e, err);
        const int status = has_round(e) ? make_change(e) : 0;
        if (status) return status;
    }
    return 0;
}

static int resume(struct exporter *e)
{
    char old[2 * CORE_HASH_SIZE + 1];
    struct record_folder held;
    if (!record_folder_job(e->draft.folder, old)) return 0;
    enum core_err err = record_folder_open(&held, e->draft.folder);
    if (!err && !e->keeps_objects && record_folder_lists(&held, RECORD_LATEST)) {
        snprintf(held.why, sizeof held.why, "it has the run's objects, so resume it without --no-objects");
        err = CORE_ERR_USAGE;
    }
    if (!err) err = public_log_copy(e->log, &held.record);
    if (!err) err = record_append_resume(&e->appender, &held);
    if (!err) memcpy(e->note, held.note.data, e->note_size = held.note.size);
    const int status = err ? record_refuse(e->log->call, e->draft.folder, err, held.why) : 0;
    record_folder_close(&held);
    return status;
}

static void announce(const struct exporter *e)
{
    const struct public_reader *r = &e->reader;
    const struct run_spec *training = &r->spec.training;
    output_note(&e->log->call->out,
                "Whoever gets %s learns the stewards' names, keys and addresses, and the guests' names, keys and "
                "results, but not their addresses.%s",
                e->draft.folder, e->keeps_objects ? " The run's data are in it." : "");
    if (!e->follows) return;
    const double lists = (double)public_quorum(&r->spec.stewards) * r->spec.honest * LIST_BYTES_A_GUEST;
    const double round = lists + (e->keeps_objects ? (double)public_step_size(training) : 0);
    const double models = 4.5 * sizeof(float) * (double)tensors_parameters(spec_model(training));
    const double data = e->log->train_bytes > 0 ? (double)e->log->train_bytes : 0;
    const double stored = e->keeps_objects ? models + data : 0;
    const double kept_rounds = e->appender.edge.count / (double)PUBLIC_PHASES;
    record_follow_note_disk(&e->draft, public_rounds(&r->spec, &r->head), round, stored,
                            kept_rounds ? stored + kept_rounds * round : 0);
}

static void report_end(const struct exporter *e)
{
    struct call *call = e->log->call;
    struct record_folder origin = {.record.signer = e->log->signer.id};
    json_t *story = public_story(&e->reader);
    record_log_name(&e->reader.run, origin.checkpoint.name);
    witnesses_add_origin(&origin, story);
    if (call->out.json) {
        output_json(story);
        return;
    }
    witnesses_note_origin(call, story);
    output_note(
        &call->out,
        "Wrote %s up to round %llu. Any web server can publish it, and anybody checks it: mycel record verify %s",
        e->draft.folder, (unsigned long long)e->reader.head.round, e->draft.folder);
    (void)follow_print_wrong_work(stderr, "mycel: ", story);
    json_decref(story);
}

int record_export_public(struct public_log *log, const char *folder, struct witnesses *witnesses)
{
    static struct exporter e;
    struct call *call = log->call;
    e = (struct exporter){.log = log, .witnesses = witnesses, .draft.lock = -1};
    e.follows = args_has(&call->args, "follow");
    e.keeps_objects = !args_has(&call->args, "no-objects");
    e.reader = (struct public_reader){.record = &log->record, .source = {get_object, &e}, .why = log->why};
    int status = e.follows ? record_follow_open(&e.draft, call, folder, log->run)
                           : record_draft_open(&e.draft, call, folder, "-o");
    if (!status && e.follows) status = resume(&e);
    const enum core_err err = status ? CORE_ERR_OK : pull(&e);
    if (err) status = report_error(&e, err);
    if (!status) announce(&e);
    if (!status) status = make_change(&e);
    if (!status && e.follows) status = follow(&e);
    if (!status) report_end(&e);
    if (e.follows && status == core_error_exit(CORE_ERR_INTERRUPTED))
        output_note(&call->out, "The same command resumes.");
    record_draft_close(&e.draft);
    record_append_free(&e.appender);
    record_file_free(e.base);
    record_file_free(e.data);
    public_models_free(&e.models);
    public_reader_close(&e.reader);
    return status ? status : witnesses_status(witnesses);
}
