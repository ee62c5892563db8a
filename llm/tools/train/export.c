// model export: the daemon sends the files through a pipe (llm/node/models/verbs_export.c); this process writes them,
// with the caller's permissions, and renames each when it is complete. It makes the files of a record's model itself.
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "llm/tools/record/recorded_model.h"
#include "llm/tools/serve/answer.h"
#include "tools/cli/client.h"
#include "llm/tools/train/export_place.h"
#include "llm/tools/hub/hub.h"
#include "tools/cli/input.h"
#include "tools/store/piped.h"
#include "tools/cli/output_path.h"
#include "llm/tools/verbs.h"
#include "llm/tools/wrong_work_flag.h"

enum { FILES_MAX = 256, PATH_SIZE = 4096 };

struct export
{
    struct call *call;
    struct export_place place;
    char names[FILES_MAX][64];
    uint32_t count;
    bool whole;
};

static void name_of(const struct export *e, uint32_t i, bool part, char out[PATH_SIZE])
{
    const char *top = e->place.path, *ending = part && !e->place.device ? ".part" : "";
    const int n = e->place.folder ? snprintf(out, PATH_SIZE, "%s/%s%s", top, e->names[i], ending)
                                  : snprintf(out, PATH_SIZE, "%s%s", top, ending);
    check(n < PATH_SIZE);
}

static int fail(const struct export *e, const char *path)
{
    const enum core_err err = core_error_from_errno(errno);
    output_error(&e->call->out, core_error_name(err), "cannot write %s: %s", path, strerror(errno));
    return core_error_exit(err);
}

static int begin_file(void *context, const char *name, int *file)
{
    struct export *e = context;
    char path[PATH_SIZE];
    const size_t size = strlen(name);
    if (size >= sizeof e->names[0] || strchr(name, '/') || name[0] == '.' || e->count == FILES_MAX) {
        output_error(&e->call->out, "MALFORMED",
                     "the daemon sent an invalid file name; is another version running there?");
        return core_error_exit(CORE_ERR_MALFORMED);
    }
    memcpy(e->names[e->count++], name, size + 1);
    name_of(e, e->count - 1, true, path);
    *file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
    return *file < 0 ? fail(e, path) : 0;
}

// Where only the same may be replaced: whether all that is there is.
static int compare(const struct export *e)
{
    char part[PATH_SIZE], path[PATH_SIZE];
    for (uint32_t i = 0; e->place.compare && i < e->count; i++) {
        name_of(e, i, true, part);
        name_of(e, i, false, path);
        if (access(path, F_OK) == 0 && !input_same(part, path))
            return output_path_refuse(e->call, path, " and is another model");
    }
    return 0;
}

// Whole files get their names; of others nothing stays.
static int settle(struct export *e, int status)
{
    char part[PATH_SIZE], path[PATH_SIZE];
    if (e->place.device) return status;
    if (!status && e->whole) status = compare(e);
    for (uint32_t i = 0; i < e->count; i++) {
        name_of(e, i, true, part);
        name_of(e, i, false, path);
        if (status || !e->whole)
            unlink(part);
        else if (rename(part, path))
            status = fail(e, path);
    }
    if (!status && e->whole) export_place_clear(e->call, &e->place, e->names, e->count);
    return status;
}

static void tell_script(const struct call *call, const json_t *program)
{
    output_note(&call->out, "It has the trainable parameters and small buffers after step %.0f of %.0f.",
                field_number(program, "step", 0), field_number(program, "steps", 0));
    if (!json_is_true(json_object_get(program, "named")))
        fputs("warning: the tensors are flat and numbered. Only a peer on which you started the script, with mycel 1.6 "
              "or later, has their names\n",
              stderr);
}

static void report(const struct export *e, json_t *answer)
{
    char bytes[TEXT_SIZE];
    if (e->call->out.json)
        output_json(json_incref(answer));
    else
        output_note(&e->call->out, "Wrote %s, %s", e->place.path, text_bytes(bytes, field_number(answer, "bytes", 0)));
    if (json_object_get(answer, "program")) tell_script(e->call, json_object_get(answer, "program"));
}

static int export_by_peer(struct export *e, const char *as)
{
    struct call *call = e->call;
    const struct args *args = &call->args;
    struct client c;
    int ends[2], final = 0;
    if (pipe2(ends, O_CLOEXEC)) return fail(e, e->place.path);
    int status = client_open(&c, call);
    if (!status) {
        json_t *fields = json_pack("{s:s, s:s}", "model", hub_name_here(call, args->words[0]), "as", as);
        if (args_has(args, "weights"))
            json_object_set_new(fields, "weights", json_string(args_text(args, "weights", "")));
        status = client_send_file(&c, "model_export", wrong_work_flag_add(call, fields), ends[1]);
        close(ends[1]);
        if (!status)
            status = piped_take(&call->out, ends[0], &(struct piped){.begin = begin_file, .context = e}, &e->whole);
        json_t *answer = NULL;
        for (bool last = false; !status && !last;) {
            json_decref(answer);
            status = client_next(&c, -1, &answer, &last, &final);
        }
        status = settle(e, status ? status : final);
        if (!status) report(e, answer);
        json_decref(answer);
        client_close(&c);
    } else {
        close(ends[1]);
    }
    close(ends[0]);
    return status;
}

// ---- a record's model, which this process exports itself ----

struct own_export {
    struct export *export;
    int file, status;  // `status`: of an error that has been printed
    uint64_t bytes;
};

static enum core_err begin_own_file(void *context, const char *name)
{
    struct own_export *own = context;
    if (own->file >= 0) close(own->file);
    own->file = -1;
    own->status = begin_file(own->export, name, &own->file);
    return own->status ? CORE_ERR_IO : CORE_ERR_OK;
}

static enum core_err write_own_file(void *context, const void *bytes, size_t size)
{
    struct own_export *own = context;
    own->bytes += size;
    return client_interrupted() ? CORE_ERR_INTERRUPTED : file_write(own->file, (struct slice){bytes, size});
}

static int export_recorded(struct export *e, const char *as, const struct record_model *model)
{
    struct own_export own = {e, -1, 0, 0};
    const struct export_sink sink = {begin_own_file, write_own_file, &own};
    char why[CONFIG_WHY_SIZE] = "";
    enum export_form form;
    enum hip_weight_type type;
    const bool is_known =
        export_form_named(as, &form) && export_type_named(args_text(&e->call->args, "weights", NULL), &type);
    check(is_known);  // both flags are choices
    const enum core_err err = record_model_export(model, form, type, &sink, why);
    if (own.file >= 0) close(own.file);
    output_safe(why);
    if (err && !own.status)
        output_error(&e->call->out, core_error_name(err), "the model cannot be written: %s",
                     *why ? why : core_error_text(err));
    e->whole = !err;
    const int status = settle(e, own.status ? own.status : core_error_exit(err));
    json_t *answer = json_pack("{s:s, s:I, s:I}", "model", spec_model(model->spec)->name, "round",
                               (json_int_t)model->round, "bytes", (json_int_t)own.bytes);
    if (!status) report(e, answer);
    if (!status) output_note(&e->call->out, "It is the model after round %llu.", (unsigned long long)model->round);
    json_decref(answer);
    return status;
}

int command_model_export(struct call *call)
{
    static struct recorded_model recorded;
    const struct args *args = &call->args;
    const char *as = args_text(args, "as", "gguf"), *path = args_text(args, "output", NULL);
    struct export e = {.call = call};
    char run[2 * CORE_HASH_SIZE + 1];
    client_catch_interrupts();
    if (!path || strlen(path) > PATH_SIZE - 128) {
        output_error(&call->out, "USAGE", "'model export' needs an output path: -o PATH");
        return core_error_exit(CORE_ERR_USAGE);
    }
    int status = recorded_model_load(&recorded, call, args->words[0]);
    hex_encode(run, recorded.run.bytes, sizeof recorded.run.bytes);
    if (!status) status = export_place_look(call, as, path, recorded.params ? run : NULL, &e.place);
    if (!status && !recorded.params) status = answer_fetch_run(call, args->words[0]);
    const bool made = !status && e.place.folder && mkdir(path, 0777) == 0;
    if (!status && e.place.folder && !made && errno != EEXIST) status = fail(&e, path);
    if (!status) status = recorded.params ? export_recorded(&e, as, &recorded.model) : export_by_peer(&e, as);
    if (status && made) rmdir(path);
    recorded_model_free(&recorded);
    return status;
}
