// The commands record verify, show and cosign, and credits DIR. They open the folder and check what all records have;
// its entries are then read by kernel_verify.c, or by the application (tools/application.h).
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "runs/description.h"
#include "node/task/kernel/kernel_log.h"
#include "tools/application.h"
#include "tools/cli/client.h"
#include "tools/cli/name_resolution.h"
#include "tools/cli/verbs.h"
#include "tools/record/kernel_verify.h"
#include "tools/record/verdict.h"
#include "tools/record/witnesses.h"

static enum core_err open_log(struct record_folder *f, const char *path)
{
    *f = (struct record_folder){0};
    const enum core_err err = sign_start();
    return err ? err : record_folder_open_log(f, path);
}

static int refuse_training(const struct call *call, const char *word)
{
    return record_refuse(call, word, CORE_ERR_UNSUPPORTED,
                         "it is no record of a kernel, and this mycel was built without language models");
}

static int verify_folder(struct call *call, const struct witnesses *witnesses)
{
    const struct application_records *training = application_get()->records;
    const char *path = call->args.words[0], *since = args_text(&call->args, "since", NULL);
    struct record_folder f;
    json_t *cosigned = NULL;
    int status;
    enum core_err err = open_log(&f, path);
    if (!err) err = record_folder_check_objects(&f);
    if (!err && since) err = record_folder_since(&f, since);
    if (!err) err = witnesses_check(witnesses, &f, &cosigned);
    if (err && record_draft_is_pending(path))
        output_note(&call->out, "A change of %s was interrupted. The command that wrote it completes that.", path);
    if (err)
        status = record_refuse(call, path, err, f.why);
    else if (kernel_log_is(&f.record))
        status = kernel_record_verify(call, &f, cosigned);
    else
        status = training ? training->verify(call, &f, cosigned) : refuse_training(call, path);
    if (!status && !call->out.json) witnesses_print(cosigned);
    json_decref(cosigned);
    record_folder_close(&f);
    return status;
}

int command_record_verify(struct call *call)
{
    static struct witnesses witnesses;
    const struct application_records *training = application_get()->records;
    const char *path = call->args.words[0];
    const int status = witnesses_read(call, false, &witnesses);
    if (status) return status;
    if (!training || !training->is_file(path)) return verify_folder(call, &witnesses);
    if (!witnesses.count) return training->verify_file(call);
    return record_refuse(call, path, CORE_ERR_USAGE, "witnesses cosign a record's folder, and this is a file");
}

// Whether to read a folder of that name, or to ask for the run. An export beside the run that it is of is no question.
static int choose(struct call *call, const char *word, char name[NAME_RESOLUTION_NAME_SIZE], bool *folder)
{
    char run[2 * CORE_HASH_SIZE + 1] = "";
    struct stat st;
    const bool there = stat(word, &st) == 0 && S_ISDIR(st.st_mode), is = there && record_folder_job(word, run);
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
    const struct application_records *training = application_get()->records;
    const char *word = call->args.words[0];
    char name[NAME_RESOLUTION_NAME_SIZE];
    struct record_folder f;
    bool is_folder;
    int status = choose(call, word, name, &is_folder);
    if (status) return status;
    if (training && !is_folder) return training->show(call, NULL, name);
    enum core_err err = open_log(&f, word);
    // A public run's report needs only its lists, which are checked as they are read.
    if (!err && !record_folder_is_public(&f)) err = record_folder_check_objects(&f);
    if (err)
        status = record_refuse(call, word, err, f.why);
    else if (kernel_log_is(&f.record))
        status = kernel_record_show(call, &f);
    else
        status = training ? training->show(call, &f, NULL) : refuse_training(call, word);
    record_folder_close(&f);
    return status;
}

int command_record_credits(struct call *call)
{
    const struct application_records *training = application_get()->records;
    const char *path = call->args.words[0];
    struct record_folder f;
    const enum core_err err = open_log(&f, path);
    int status;
    if (err)
        status = record_refuse(call, path, err, err == CORE_ERR_NOT_FOUND ? "it is no record's folder" : f.why);
    else if (kernel_log_is(&f.record))
        status =
            record_refuse(call, path, CORE_ERR_USAGE, "it is a kernel's record; 'mycel record show' lists its workers");
    else
        status = training ? training->credits(call, &f) : refuse_training(call, path);
    record_folder_close(&f);
    return status;
}

// ---- cosign ----

static int report_cosigned(struct call *call, const struct witnesses *witnesses, const char *path)
{
    struct record_folder f;
    json_t *cosigned = NULL;
    enum core_err err = record_folder_open_log(&f, path);
    if (!err) err = witnesses_check(witnesses, &f, &cosigned);
    const int status = err ? record_refuse(call, path, err, f.why) : 0;
    json_t *report = json_pack("{s:I, s:o?}", "entries", (json_int_t)f.record.count, "witnesses", cosigned);
    if (!err) witnesses_add_origin(&f, report);
    if (!err && call->out.json) output_json(json_incref(report));
    if (!err && !call->out.json) witnesses_print(cosigned);
    json_decref(report);
    record_folder_close(&f);
    return status;
}

static int cosign(struct record_draft *d, struct witnesses *witnesses)
{
    struct record_folder f;
    const enum core_err err = record_folder_open_log(&f, d->folder);
    int status = err ? record_refuse(d->call, d->folder, err, f.why) : record_draft_begin(d);
    if (!status) status = record_draft_keep_files(d, &f, "", NULL);
    if (!status) status = witnesses_ask(witnesses, &f, (struct slice){0}, d);
    if (!status) status = record_draft_commit(d);
    record_folder_close(&f);
    return status ? status : witnesses_status(witnesses);
}

int command_record_cosign(struct call *call)
{
    static struct witnesses witnesses;
    const char *path = call->args.words[0];
    char job[2 * CORE_HASH_SIZE + 1];
    struct record_draft d;
    int status = witnesses_read(call, true, &witnesses);
    if (status) return status;
    if (!witnesses.count) return record_refuse(call, path, CORE_ERR_USAGE, "name a witness: --witness KEY@URL");
    if (sign_start() || !record_folder_job(path, job))
        return record_refuse(call, path, CORE_ERR_NOT_FOUND, "it is no record's folder");
    client_catch_interrupts();
    status = record_draft_lock(&d, call, path);
    if (!status) status = cosign(&d, &witnesses);
    record_draft_close(&d);
    return status ? status : report_cosigned(call, &witnesses, path);
}
