#include "llm/tools/serve/adapter_folder.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "llm/node/models/model_folder.h"
#include "tools/cli/client.h"
#include "tools/cli/input.h"
#include "llm/tools/hub/name.h"
#include "tools/store/piped.h"
#include "llm/tools/serve/model_lookup.h"

static bool holds(const char *folder, const char *name, char path[PATH_MAX])
{
    return snprintf(path, PATH_MAX, "%s/%s", folder, name) < PATH_MAX && access(path, F_OK) == 0;
}

bool adapter_folder_is(const char *folder)
{
    char path[PATH_MAX];
    const bool whole = holds(folder, "model.safetensors", path) || holds(folder, "model.safetensors.index.json", path);
    return !whole && holds(folder, "adapter_config.json", path);
}

static int fail(struct call *call, enum core_err err, const char *what, const char *more)
{
    output_error(&call->out, core_error_name(err), "%s; %s", what, more);
    return core_error_exit(err);
}

// The name of this peer's model that is called so here or on the hub, or else "hf:NAME". False: it is neither.
static bool find_named(struct call *call, const char *folder, char *out, size_t size)
{
    char path[PATH_MAX];
    json_t *settings = holds(folder, "adapter_config.json", path) ? json_load_file(path, 0, NULL) : NULL;
    json_t *models = client_ask_quietly(call->home, "models", NULL, CLIENT_PATIENCE_MS);
    const char *named = field_text(settings, "base_model_name_or_path", "");
    const json_t *m;
    size_t i;
    snprintf(out, size, "hf:%s", named);
    bool found = strchr(named, '/') && hub_name_read(out, &(struct hub_name){0});
    json_array_foreach(json_object_get(models, "models"), i, m)
    {
        if (strcasecmp(field_text(m, "hub", "/"), named) != 0 && strcmp(field_text(m, "name", "/"), named) != 0)
            continue;
        snprintf(out, size, "%s", field_text(m, "name", ""));
        found = true;
    }
    json_decref(settings);
    json_decref(models);
    return found;
}

static int begin_file(void *context, const char *name, int *file)
{
    (void)name;
    *file = fcntl(*(const int *)context, F_DUPFD_CLOEXEC, 0);
    return *file < 0 ? core_error_exit(CORE_ERR_IO) : 0;
}

// Writes the file of a model of this peer.
static int export_base(struct call *call, const char *name, int file)
{
    struct client c;
    int ends[2], final = 0, status = client_open(&c, call);
    bool whole;
    if (status) return status;
    if (pipe2(ends, O_CLOEXEC)) {
        client_close(&c);
        return fail(call, CORE_ERR_IO, "cannot make a pipe", strerror(errno));
    }
    status = client_send_file(&c, "model_export", json_pack("{s:o}", "model", output_text(name)), ends[1]);
    close(ends[1]);
    if (!status)
        status = piped_take(&call->out, ends[0], &(struct piped){.begin = begin_file, .context = &file}, &whole);
    for (bool last = false; !status && !last;) {
        json_t *answer = NULL;
        status = client_next(&c, -1, &answer, &last, &final);
        json_decref(answer);
    }
    close(ends[0]);
    client_close(&c);
    return status ? status : final;
}

static int new_file(struct call *call, int *file)
{
    *file = input_new_file();
    return *file < 0 ? fail(call, CORE_ERR_IO, "cannot make a file in ${TMPDIR:-/var/tmp}", strerror(errno)) : 0;
}

static int open_base(struct call *call, const char *folder, int *base)
{
    char named[HUB_REPO_SIZE + 8];
    const char *word = args_text(&call->args, "base", NULL), *name;
    if (word && access(word, F_OK) == 0) return model_read(call, word, base);
    if (!word && !find_named(call, folder, named, sizeof named))
        return fail(call, CORE_ERR_USAGE, "the adapter's base is no model of this peer or of Hugging Face",
                    "name it by --base MODEL");
    int status = store_lookup_model(call, word ? word : named, false, &name);
    if (!status) output_note(&call->out, "Merging the adapter into %s", name);
    if (!status) status = new_file(call, base);
    return status ? status : export_base(call, name, *base);
}

int adapter_folder_merge(struct call *call, const char *path, int *file)
{
    struct node_failure why = {0};
    int base = -1;
    if (!adapter_folder_is(path))
        return fail(call, CORE_ERR_USAGE, "--base goes with an adapter's folder", "that has an adapter_config.json");
    int status = open_base(call, path, &base);
    if (!status) status = new_file(call, file);
    const enum core_err err = status ? CORE_ERR_OK : node_model_adapt(path, base, *file, &why);
    if (base >= 0) close(base);
    return err ? fail(call, err, why.what, why.remedy) : status;
}
