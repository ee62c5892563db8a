// model: imports, shows and removes pretrained models.
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "llm/node/models/model_folder.h"
#include "tools/cli/client.h"
#include "tools/cli/input.h"
#include "llm/tools/verbs.h"
#include "llm/tools/hub/hub.h"
#include "llm/tools/serve/adapter_folder.h"
#include "llm/tools/serve/model_lookup.h"

static int new_file(struct call *call, int *file)
{
    *file = input_new_file();
    if (*file >= 0) return 0;
    output_error(&call->out, "IO", "cannot make a file in ${TMPDIR:-/var/tmp}: %s", strerror(errno));
    return core_error_exit(CORE_ERR_IO);
}

static int converted(struct call *call, enum core_err err, const struct node_failure *why)
{
    if (err) output_error(&call->out, core_error_name(err), "%s; %s", why->what, why->remedy);
    return err ? core_error_exit(err) : 0;
}

static int convert(struct call *call, const char *path, bool parts, int *file)
{
    struct node_failure why = {0};
    const int status = new_file(call, file);
    if (status) return status;
    output_note(&call->out, "Making one GGUF file of %s", parts ? "its parts" : "the folder");
    return converted(call, parts ? node_model_parts(path, *file, &why) : node_model_folder(path, *file, &why), &why);
}

int model_change(struct call *call, const char *template, const char *weights, int *file)
{
    struct node_failure why = {0};
    int changed, status = template || weights ? new_file(call, &changed) : 0;
    if (status || !(template || weights)) return status;
    status = converted(call, node_model_change(*file, &(struct model_change){template, weights}, changed, &why), &why);
    close(*file);
    *file = changed;
    return status;
}

static int part_tensors(struct call *call, int *file)
{
    struct node_failure why = {0};
    int other, status = new_file(call, &other);
    if (status) return status;
    output_note(&call->out, "Splitting the file's fused tensors");
    status = converted(call, node_model_apart(*file, other, &why), &why);
    close(*file);
    *file = other;
    return status;
}

int model_read(struct call *call, const char *name, int *file)
{
    struct stat st;
    *file = input_open(name);
    if (*file < 0 || fstat(*file, &st) != 0) {
        const enum core_err err = core_error_from_errno(errno);
        output_error(&call->out, core_error_name(err), "cannot read the model %s: %s", name, strerror(errno));
        return core_error_exit(err);
    }
    const bool parts = node_model_in_parts(name);
    if (!S_ISDIR(st.st_mode) && !parts) return node_model_joined(*file) ? part_tensors(call, file) : 0;
    close(*file);
    return convert(call, name, parts, file);
}

static void print_model(const struct output *out, const json_t *m)
{
    char bytes[TEXT_SIZE], parameters[TEXT_SIZE];
    printf("model       %s%s%s\n", output_tint(out, TINT_BOLD), field_text(m, "name", "?"), output_plain(out));
    if (field_text(m, "title", "")[0]) printf("title       %s\n", field_text(m, "title", ""));
    printf("kind        %s, %.0f layers of width %.0f\n", field_text(m, "architecture", "?"),
           field_number(m, "layers", 0), field_number(m, "width", 0));
    text_count(parameters, field_number(m, "parameters", 0));
    if (!json_is_number(json_object_get(m, "bytes"))) {  // another member's, whose file isn't read for this
        printf("parameters  %s\nobject      %.16s\n", parameters, field_text(m, "object", ""));
        return;
    }
    printf("parameters  %s, mostly %s\n", parameters, field_text(m, "weights", "?"));
    printf("vocabulary  %.0f tokens, context of %.0f\n", field_number(m, "vocabulary", 0),
           field_number(m, "context", 0));
    printf("licence     %s\n", field_text(m, "licence", "the file names none"));
    printf("file        %s, object %.16s\n", text_bytes(bytes, field_number(m, "bytes", 0)),
           field_text(m, "object", ""));
}

static int show_model(struct call *call, const char *name)
{
    json_t *answer;
    const int status = client_ask(call, "model_show", json_pack("{s:s}", "name", name), CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    print_model(&call->out, answer);
    json_decref(answer);
    return status;
}

static int add_file(struct call *call, const char *name, const char *hub, int file, bool told)
{
    struct client c;
    const bool wide = told && node_model_wide(file);
    int status = client_open(&c, call), final = 0;
    if (status) return status;
    json_t *fields = json_pack("{s:s, s:o*}", "name", name, "hub", hub ? json_string(hub) : NULL);
    status = client_send_file(&c, "model_add", fields, file);
    for (bool last = false; status == 0 && !last;) {
        json_t *answer;
        status = client_next(&c, -1, &answer, &last, &final);
        if (!answer) break;
        if (!call->out.json) client_make_safe(answer);
        if (!last) {
            output_progress(&call->out, (uint64_t)field_number(answer, "stored", 0),
                            (uint64_t)field_number(answer, "bytes", 0));
        } else if (!told) {
            output_progress_end(&call->out);
        } else if (call->out.json) {
            output_json(json_incref(answer));
        } else {
            output_progress_end(&call->out);
            print_model(&call->out, answer);
            if (json_is_false(json_object_get(answer, "answers")))
                output_note(&call->out, "\nNext:\n  mycel task run --each '*.txt' -- mycel embed %s {}", name);
            else if (json_is_false(json_object_get(answer, "learns")))
                output_note(&call->out, "\nNext:\n  mycel chat %s", name);
            else
                output_note(&call->out, "\nNext:\n  mycel chat %s\n  mycel train --model %s --data FILE%s", name, name,
                            wide ? "\n'--weights q8_0' makes it answer several times as fast." : "");
        }
        json_decref(answer);
    }
    client_close(&c);
    return status ? status : final;
}

int model_bring(struct call *call, const char *name, const char *hub, int file)
{
    return add_file(call, name, hub, file, false);
}

// A model that another member has.
static int add_of_member(struct call *call, const char *word)
{
    const char *own = word;
    int status = access(word, F_OK) == 0 ? 0 : store_lookup_model(call, word, true, &own);
    json_t *known = status || own == word ? NULL
                                          : client_ask_quietly(call->home, "model_show",
                                                               json_pack("{s:s}", "name", own), CLIENT_PATIENCE_MS);
    if (!status && !known) {
        output_error(&call->out, "USAGE", "'model add' needs a name for the model: --name NAME");
        status = core_error_exit(CORE_ERR_USAGE);
    }
    json_decref(known);
    return status ? status : show_model(call, own);
}

// OWNER/NAME of a path in Hugging Face's cache, .../models--OWNER--NAME/snapshots/...; NULL for others.
static const char *repo_of_cache(const char *path, char repo[HUB_REPO_SIZE])
{
    const char *from = strstr(path, "/models--"), *end = from ? strstr(from, "/snapshots/") : NULL;
    if (!end) return NULL;
    from += strlen("/models--");
    const char *dashes = memmem(from, (size_t)(end - from), "--", 2), *name = dashes ? dashes + 2 : from;
    snprintf(repo, HUB_REPO_SIZE, "%.*s%s%.*s", dashes ? (int)(dashes - from) : 0, from, dashes ? "/" : "",
             (int)(end - name), name);
    return repo;
}

int command_model_add(struct call *call)
{
    int file = -1, status = 0;
    const char *name = args_text(&call->args, "name", NULL), *from = call->args.words[0];
    struct hub_found found;
    const bool hub = hub_name_is(from);
    client_catch_interrupts();
    if (!name && !hub) return add_of_member(call, from);
    const char *weights = args_text(&call->args, "weights", NULL), *template = args_text(&call->args, "template", NULL);
    const bool plain = hub && !name && !weights && !template;
    if (plain && hub_known(call, from, found.name)) return show_model(call, found.name);
    if (hub && (status = hub_fetch(call, from, &found)) != 0) return status;
    if (!name) name = found.name;
    const char *path = hub ? found.path : from;
    const bool adapter = adapter_folder_is(path) || args_has(&call->args, "base");
    const char *repo = adapter ? NULL : hub ? found.repo : repo_of_cache(path, found.repo);
    status = adapter ? adapter_folder_merge(call, path, &file) : model_read(call, path, &file);
    if (status == 0 && hub && !weights) weights = hub_weights(call, &found, file);
    if (status == 0) status = model_change(call, template, weights, &file);
    if (status == 0) status = add_file(call, name, repo, file, true);
    if (status == 0 && plain) hub_note(call, from, name);
    if (file >= 0) close(file);
    return status;
}

int command_model_ls(struct call *call)
{
    json_t *answer;
    int status = client_ask(call, "models", NULL, CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    static const struct table_column columns[] = {{"NAME", false, 48},   {"KIND", false, 0}, {"PARAMETERS", true, 0},
                                                  {"WEIGHTS", false, 0}, {"SIZE", true, 0},  {"LICENCE", false, 20}};
    const json_t *models = json_object_get(answer, "models"), *m;
    size_t i;
    struct table t;
    if (json_array_size(models) == 0)
        output_note(&call->out,
                    "No models yet; 'mycel model add FILE.gguf --name NAME' or 'hf:OWNER/NAME' brings one in.");
    table_open(&t, columns, sizeof columns / sizeof *columns);
    json_array_foreach(models, i, m)
    {
        char text[TEXT_SIZE];
        table_add(&t, TINT_BOLD, "%s", field_text(m, "name", "?"));
        table_add(&t, TINT_NONE, "%s", field_text(m, "architecture", "?"));
        table_add(&t, TINT_NONE, "%s", text_count(text, field_number(m, "parameters", 0)));
        table_add(&t, TINT_NONE, "%s", field_text(m, "weights", "-"));
        table_add(&t, TINT_NONE, "%s",
                  json_is_null(json_object_get(m, "bytes")) ? "-" : text_bytes(text, field_number(m, "bytes", 0)));
        table_add(&t, TINT_NONE, "%s", field_text(m, "licence", "-"));
    }
    table_print(&t, &call->out);
    json_decref(answer);
    return status;
}

int command_model_show(struct call *call)
{
    return show_model(call, hub_name_here(call, call->args.words[0]));
}

int command_model_remove(struct call *call)
{
    json_t *answer;
    json_t *fields = json_pack("{s:s}", "name", hub_name_here(call, call->args.words[0]));
    int status = client_ask(call, "model_remove", fields, CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    char freed[TEXT_SIZE];
    if (call->out.json)
        output_json(json_incref(answer));
    else
        output_note(&call->out, "Removed %s%s%s", field_text(answer, "name", ""),
                    field_number(answer, "freed", 0) > 0 ? "; free: " : "; runs that taught it keep its file",
                    field_number(answer, "freed", 0) > 0 ? text_bytes(freed, field_number(answer, "freed", 0)) : "");
    json_decref(answer);
    return status;
}
