// data: a user's texts, stored under a name on this machine. This process reads them, with the caller's permissions.
#include <string.h>
#include <unistd.h>

#include "llm/model/text/documents.h"
#include "tools/cli/client.h"
#include "llm/tools/verbs.h"
#include "llm/tools/data/data.h"
#include "llm/tools/data/file_list.h"
#include "tools/store/offers.h"

// `files` gets their names if there are several, and not too many to be searched.
static int read_texts(struct call *call, int *file, struct data_summary *summary, json_t *files)
{
    const char *paths[ARGS_SET_MAX];
    const struct args *args = &call->args;
    size_t count = 0;
    for (; count < args->word_count; count++) paths[count] = args->words[count];
    struct file_list list = {.files = files, .paths = paths, .count = count};
    const struct data_order order = {.paths = paths,
                                     .count = count,
                                     .raw = args_has(args, "raw"),
                                     .quoted = args_has(args, "quoted"),
                                     .args = args,
                                     .what = "data",
                                     .read = file_list_add,
                                     .context = &list};
    const int status = data_read(call, &order, file, summary);
    if (!status) output_note(&call->out, "%s", summary->text);
    const size_t named = json_array_size(files);
    if (named < 2 || named > DOCUMENT_FILES_MAX || json_dumpb(files, NULL, 0, JSON_COMPACT) > CONTROL_REQUEST_LIMIT / 2)
        json_array_clear(files);
    return status;
}

static int give(struct call *call, const char *name, int file, const struct data_summary *summary, json_t *files,
                json_t **answer)
{
    struct client c;
    bool last = false;
    int status = client_open(&c, call), final = 0;
    if (status) return status;
    json_t *fields = json_pack("{s:s, s:O, s:b, s:I, s:I}", "name", name, "files", files, "private",
                               args_has(&call->args, "private"), "documents", (json_int_t)summary->documents, "bytes",
                               (json_int_t)summary->bytes);
    status = client_send_file(&c, "data_add", fields, file);
    if (!status) status = client_next(&c, -1, answer, &last, &final);
    client_close(&c);
    return status ? status : final;
}

int command_data_add(struct call *call)
{
    int file = -1;
    struct data_summary summary;
    json_t *answer = NULL;
    const char *name = args_text(&call->args, "name", NULL);
    if (!name) {
        output_error(&call->out, "USAGE", "'data add' needs a name for the text: --name NAME");
        return core_error_exit(CORE_ERR_USAGE);
    }
    json_t *files = json_array();
    int status = read_texts(call, &file, &summary, files);
    if (!status) status = give(call, name, file, &summary, files, &answer);
    if (file >= 0) close(file);
    if (answer && json_array_size(files))
        output_note(&call->out,
                    "Answers from it name its files and their folders, also to whoever may ask 'serve --with %s'.",
                    name);
    json_decref(files);
    if (!answer) return status;
    if (call->out.json)
        output_json(json_incref(answer));
    else
        output_note(
            &call->out, "%s\nNext: mycel train --model NAME --data %s",
            field_true(answer, "private")
                ? "It stays on this machine: runs on it learn from it here, and from others' texts of that name there."
                : "Runs on it give its text to every peer that trains.",
            name);
    json_decref(answer);
    return status;
}
