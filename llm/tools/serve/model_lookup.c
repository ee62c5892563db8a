#include "llm/tools/serve/model_lookup.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/client.h"
#include "tools/cli/input.h"
#include "tools/cli/name_resolution.h"
#include "llm/tools/hub/hub.h"

// "Fetching twin, a model of ben, anna: 1.2 GB"
static void say_fetching(const struct call *call, const json_t *object, const char *name)
{
    enum { OWNERS_SIZE = 200 };
    char owners[OWNERS_SIZE] = "", size[TEXT_SIZE];
    size_t i, used = 0;
    json_t *claim;
    json_array_foreach(json_object_get(object, "names"), i, claim)
    {
        if (strcmp(field_text(claim, "name", ""), name) != 0 || used >= sizeof owners) continue;
        used += (size_t)snprintf(owners + used, sizeof owners - used, "%s%s", used ? ", " : "",
                                 field_text(claim, "member", "?"));
    }
    output_note(&call->out, "Fetching %s, a model of %s: %s", name, *owners ? owners : "the mesh",
                text_bytes(size, field_number(object, "bytes", 0)));
}

static int fetch_model(struct call *call, const json_t *object, const char *name)
{
    json_t *answer;
    const int file = input_new_file();
    if (file < 0) {
        output_error(&call->out, "IO", "cannot make a file in ${TMPDIR:-/var/tmp}: %s", strerror(errno));
        return core_error_exit(CORE_ERR_IO);
    }
    say_fetching(call, object, name);
    json_t *fields = json_pack("{s:O}", "object", json_object_get(object, "object"));
    int status = store_move(call, "store_get", fields, file, &answer), bare = file;
    if (!status && store_skip_name(file, answer) && ((bare = input_new_file()) < 0 || !input_copy(file, bare))) {
        output_error(&call->out, "IO", "cannot write the model in ${TMPDIR:-/var/tmp}: %s", strerror(errno));
        status = core_error_exit(CORE_ERR_IO);
    }
    json_decref(answer);
    if (!status) status = model_bring(call, name, NULL, bare);
    if (bare != file && bare >= 0) close(bare);
    close(file);
    return status;
}

static json_t *show(struct call *call, const char *verb, const char *field, const char *name)
{
    json_t *text = json_string(name);
    return text ? client_ask_once(call->home, verb, json_pack("{s:o}", field, text), CLIENT_PATIENCE_MS) : NULL;
}

// `known`: this peer's object with the name `own`, or an error.
static int take_model(struct call *call, const json_t *object, const json_t *known, const char *own)
{
    static const char *const others[] = {"data", "folder", "result", "task"};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (store_lookup_is(object, own, others[i])) return 0;
    if (json_object_get(known, "error")) return fetch_model(call, object, own);
    if (strcmp(field_text(known, "object", ""), field_text(object, "object", "")) == 0) return 0;
    output_error(&call->out, "EXISTS",
                 "another model is called '%s' here; 'mycel store get' and 'mycel model add' give this one a name",
                 own);
    return core_error_exit(CORE_ERR_EXISTS);
}

int store_lookup_model(struct call *call, const char *word, bool named, const char **name)
{
    if (hub_name_is(word)) return hub_model(call, word, name);
    const char *text = name_resolution_bare(word);
    const char *slash = strrchr(text, '/'), *own = slash ? slash + 1 : text;
    json_t *known = show(call, "model_show", "name", text);
    const bool here = known && !json_object_get(known, "error");
    int status = 0;
    *name = text;
    if (known && (!here || (slash && named))) {
        json_t *object = show(call, "store_show", "object", text);
        const char *error = field_text(object, "error", NULL);
        if (slash) {
            json_decref(known);
            known = show(call, "model_show", "name", own);
        }
        if (object && known && !error) {
            status = take_model(call, object, known, own);
            *name = own;
        } else if (error && strcmp(error, "USAGE") == 0) {  // several members call theirs so
            output_error(&call->out, error, "%s; %s", field_text(object, "message", ""),
                         field_text(object, "remedy", ""));
            status = core_error_exit(CORE_ERR_USAGE);
        }
        json_decref(object);
    }
    json_decref(known);
    return status;
}
