#include "tools/rename.h"

#include <string.h>

#include "mesh/identity/identity.h"
#include "node/home/rename.h"
#include "node/home/setup.h"
#include "node/machine.h"
#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
#include "tools/cluster/file.h"

enum { TOKEN_SIZE = 8192 };

void rename_say_name_stays(const struct call *call)
{
    struct charter charter;
    struct certificate own;
    struct node_created member;
    for (size_t i = 0; i < call->given; i++) {
        const char *name = call->args.set[i].value;
        if (strcmp(call->args.set[i].flag->name, "name") != 0) continue;
        if (setup_read_member(call->home, &charter, &own, &member) && strcmp(own.name, name) != 0)
            output_note(&call->out, "The peer keeps its name %s; 'mycel rename %.63s' changes it.", own.name, name);
    }
}

// Other users can see the arguments of every process, so the token is wiped there.
static void take_token(const char *word, char out[TOKEN_SIZE])
{
    if (strcmp(word, "-") == 0)
        out[fread(out, 1, TOKEN_SIZE - 1, stdin)] = 0;
    else
        snprintf(out, TOKEN_SIZE, "%s", word);
    memset((char *)(uintptr_t)word, 0, strlen(word));
}

static enum core_err hand_over(const char *home, struct slice certificate, struct node_failure *why)
{
    char hex[2 * CERTIFICATE_MAX + 1];
    hex_encode(hex, certificate.data, certificate.size);
    json_t *answer = client_ask_once(home, "rename", json_pack("{s:s}", "certificate", hex), CLIENT_PATIENCE_MS);
    const bool is_taken = answer && !json_object_get(answer, "error");
    if (!is_taken)
        node_failure_set(why, "stop it with `mycel down`, and repeat this command",
                         "the running peer didn't take the name: %s",
                         field_text(answer, "message", "it doesn't answer"));
    json_decref(answer);
    return is_taken ? CORE_ERR_OK : CORE_ERR_IN_USE;
}

int command_rename(struct call *call)
{
    static struct cluster_file file;
    const struct args *args = &call->args;
    const char *word = args_text(args, "token", NULL), *path = args_text(args, "cluster", NULL);
    char token[TOKEN_SIZE], before[CHARTER_NAME_MAX + 1];
    struct node_failure why = {0};
    if (word) take_token(word, token);
    const int status = path ? cluster_file_load(call, path, &file) : 0;
    if (status) return status;
    const struct rename_options options = {call->home, args->words[0], word ? token : NULL, path ? &file : NULL,
                                           hand_over};
    enum core_err err = machine_as_owner(call->home, false);
    if (!err) err = home_rename(&options, before, &why);
    identity_forget(&file.key, sizeof file.key);
    if (err) return cluster_failed(call, err, &why);
    const bool changed = strcmp(before, options.name) != 0;
    if (call->out.json)
        output_json(json_pack("{s:s, s:s, s:b}", "name", options.name, "before", before, "changed", changed));
    else if (changed)
        output_note(&call->out, "%s is now called %s.%s", before, options.name,
                    home_holder(call->home) ? "" : " The other members learn that when you start it.");
    else
        output_note(&call->out, "The peer has that name already.");
    return 0;
}
