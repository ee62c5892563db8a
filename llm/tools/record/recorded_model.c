#include "llm/tools/record/recorded_model.h"

#include <stdlib.h>
#include <string.h>

#include "llm/record/public_story.h"
#include "llm/record/story.h"
#include "llm/tools/record/public_record.h"
#include "tools/cli/client.h"
#include "tools/record/draft.h"
#include "tools/record/verdict.h"

static int check_wrong_work(struct call *call, const json_t *wrong_work)
{
    if (!json_is_object(wrong_work) || args_has(&call->args, "allow-wrong-work")) return 0;
    output_error(&call->out, "VERIFY_FAILED",
                 "%s; %s. With 'mycel model export --allow-wrong-work' you get the model as it is",
                 field_text(wrong_work, "message", ""), field_text(wrong_work, "remedy", ""));
    return core_error_exit(CORE_ERR_VERIFY_FAILED);
}

// `m` has its description.
static enum core_err take_model(struct recorded_model *m, const struct public_source *source,
                                const struct core_hash *root, struct slice bytes, char why[RECORD_WHY_SIZE])
{
    const bool fits = record_params_fit(&m->spec, bytes);
    if (fits) m->params = calloc(m->spec.elements, sizeof *m->params);
    if (fits && !m->params) return CORE_ERR_NO_MEMORY;
    if (!fits || record_params_read(&m->spec, root, bytes, m->params)) {
        snprintf(why, RECORD_WHY_SIZE, "its parameters don't fit its model");
        return CORE_ERR_VERIFY_FAILED;
    }
    m->model.params = m->params;
    if (!m->spec.has_base) return CORE_ERR_OK;
    return source->get(source->context, &m->spec.base, PUBLIC_OBJECT_BYTES, &m->model.base);
}

// `f` is NULL for a steward's run.
static int take_public(struct recorded_model *m, struct call *call, const char *word, struct public_reader *r,
                       struct record_folder *f)
{
    const struct core_hash *root = &r->head.model.params;
    json_t *wrong_work = public_story_wrong_work(r);
    const int status = check_wrong_work(call, wrong_work);
    json_decref(wrong_work);
    if (status) return status;
    if (f && !record_folder_lists(f, RECORD_LATEST))
        return record_refuse(call, word, CORE_ERR_NOT_FOUND,
                             "it has no model, since it was exported with --no-objects");
    struct slice bytes = {0};
    m->spec = r->spec.training;
    m->run = r->run;
    m->model.round = r->head.round;
    enum core_err err = f ? record_folder_latest(f, RECORD_LATEST, root, &bytes)
                          : r->source.get(r->source.context, root, PUBLIC_OBJECT_PARAMS, &bytes);
    if (!err) err = take_model(m, &r->source, root, bytes, r->why);
    if (!f) record_file_free(bytes);
    if (!err && !call->out.quiet) public_record_note_unfinished(stderr, r);
    return err ? record_refuse(call, word, err, r->why) : 0;
}

// The last round whose parameters the record has; NULL: none.
static const json_t *find_latest(const struct record_folder *f, const json_t *history, struct core_hash *root)
{
    char name[RECORD_FILE_NAME];
    for (size_t i = json_array_size(history); i-- > 0;) {
        const json_t *round = json_array_get(history, i);
        if (!hex_decode(root->bytes, sizeof root->bytes, field_text(round, "params", ""))) continue;
        record_object_name(root, false, name);
        if (record_folder_lists(f, name)) return round;
    }
    return NULL;
}

static int take_ordinary(struct recorded_model *m, struct call *call, struct record_folder *f)
{
    const struct public_source source = public_source_of_folder(f);
    struct core_hash root;
    struct slice bytes = {0};
    json_t *story;
    enum core_err err = record_tell(&f->record, &story, f->why);
    if (!err) err = run_spec_decode(f->record.values[0], &m->spec, &m->run);
    const json_t *round = err ? NULL : find_latest(f, json_object_get(story, "history"), &root);
    if (!err && (!round || run_is_program(&m->spec))) {
        snprintf(f->why, sizeof f->why, "it has no parameters of a model that mycel has trained");
        err = CORE_ERR_NOT_FOUND;
    }
    const int status =
        field_true(round, "from_wrong") ? check_wrong_work(call, json_object_get(story, "wrong_work")) : 0;
    m->model.round = (uint64_t)field_number(round, "round", 0);
    json_decref(story);
    if (status) return status;
    if (!err) err = record_folder_take_object(f, &root, &bytes);
    if (!err) err = take_model(m, &source, &root, bytes, f->why);
    record_file_free(bytes);
    return err ? record_refuse(call, f->path, err, f->why) : 0;
}

static int load_folder(struct recorded_model *m, struct call *call, const char *path)
{
    struct record_folder f;
    struct public_reader reader = {.skips_rules = true};
    const enum core_err err = record_folder_open_log(&f, path);
    int status = err ? record_refuse(call, path, err, f.why) : 0;
    if (!status && !record_folder_is_public(&f)) {
        status = take_ordinary(m, call, &f);
    } else if (!status) {
        status = public_record_read(call, &f, &reader);
        if (!status) status = take_public(m, call, path, &reader, &f);
    }
    public_reader_close(&reader);
    record_folder_close(&f);
    return status;
}

static int load_run(struct recorded_model *m, struct call *call, const char *word)
{
    struct public_log log;
    struct public_reader reader = {.skips_rules = true};
    int status = public_log_find(&log, call, word);
    if (status || !log.run[0]) return status;
    const enum core_err err = public_log_read(&log, &reader);
    status = err ? record_refuse(call, word, err, log.why) : take_public(m, call, word, &reader, NULL);
    public_reader_close(&reader);
    public_log_free(&log);
    return status;
}

static bool peer_knows(const struct call *call, const char *verb, const char *field, const char *word)
{
    json_t *answer = client_ask_quietly(call->home, verb, json_pack("{s:s}", field, word), CLIENT_PATIENCE_MS);
    json_decref(answer);
    return answer;
}

int recorded_model_load(struct recorded_model *m, struct call *call, const char *word)
{
    char run[2 * CORE_HASH_SIZE + 1];
    *m = (struct recorded_model){.model = {.spec = &m->spec, .run = &m->run}};
    if (sign_start()) return record_refuse(call, word, CORE_ERR_FAILED, "libsodium doesn't start");
    // A name that the peer knows keeps its meaning beside a folder of that name.
    const bool is_folder =
        record_folder_job(word, run) && (strchr(word, '/') || !(peer_knows(call, "model_show", "name", word) ||
                                                                peer_knows(call, "runs_show", "run", word)));
    return is_folder ? load_folder(m, call, word) : load_run(m, call, word);
}

void recorded_model_free(struct recorded_model *m)
{
    free(m->params);
    record_file_free(m->model.base);
}
