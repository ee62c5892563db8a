// serve --from: lends the models of another program's server.
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/client.h"
#include "llm/tools/serve/serve_parts.h"

void serve_from_rows(struct table *t, const json_t *answer)
{
    const json_t *server, *model;
    size_t i, k;
    json_array_foreach(json_object_get(answer, "servers"), i, server)
    {
        const char *state = field_text(server, "state", "?");
        json_array_foreach(json_object_get(server, "models"), k, model)
        {
            char text[TEXT_SIZE];
            table_add(t, TINT_BOLD, "%s", field_text(model, "name", "?"));
            table_add(t, TINT_NONE, "%s, no receipt", state);
            table_add(t, TINT_NONE, "%s", field_text(answer, "address", "?"));
            table_add(t, TINT_NONE, "%.0f", field_number(model, "writing", 0));
            table_add(t, TINT_NONE, "%.0f", field_number(model, "waiting", 0));
            table_add(t, TINT_NONE, "%s", text_count(text, field_number(model, "tokens", 0)));
        }
        json_array_foreach(json_object_get(server, "cloud_models"), k, model)
        {
            table_add(t, TINT_BOLD, "%s", json_is_string(model) ? json_string_value(model) : "?");
            table_add(t, TINT_NONE, "cloud model, not lent");
            for (int column = 0; column < 4; column++) table_add(t, TINT_NONE, "-");
        }
    }
}

static void print_lent(const struct output *out, const json_t *server)
{
    const json_t *models = json_object_get(server, "models"), *model;
    const char *address = field_text(server, "address", ""), *first = NULL;
    char text[TEXT_SIZE];
    size_t i;
    printf("%s/v1\n", address);
    output_note(out, "There you can ask %s of %s, without receipts:",
                text_things(text, (double)json_array_size(models), "model"), field_text(server, "url", "?"));
    json_array_foreach(models, i, model)
    {
        if (!first) first = field_text(model, "name", "?");
        output_note(out, "  %s", field_text(model, "name", "?"));
    }
    json_array_foreach(json_object_get(server, "cloud_models"), i, model)
    {
        output_note(out, "%s is not lent: Ollama would send its questions to the internet, on your account.",
                    json_is_string(model) ? json_string_value(model) : "?");
    }
    if (first)
        output_note(
            out,
            "\nNext:\n  open %s/ in a browser to chat\n  curl %s/v1/chat/completions \\\n    -d "
            "'{\"model\":\"%s\",\"messages\":[{\"role\":\"user\",\"content\":\"Hello!\"}]}'\n  mycel serve stop "
            "%s",
            address, address, first, field_text(server, "url", "?"));
}

int command_serve_from(struct call *call)
{
    static const char *const others[] = {"context", "cache", "keep-read", "ahead", "spread", "only", "with"};
    const char *key = args_text(&call->args, "from-key", NULL);
    char *path = key ? realpath(key, NULL) : NULL;
    json_t *answer;
    if (call->args.word_count) {
        output_error(&call->out, "USAGE", "leave out '%s': --from lends all models of that server",
                     call->args.words[0]);
        return core_error_exit(CORE_ERR_USAGE);
    }
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        if (!args_has(&call->args, others[i])) continue;
        output_error(&call->out, "USAGE", "--%s can't be set for another program's server", others[i]);
        return core_error_exit(CORE_ERR_USAGE);
    }
    if (key && !path) {
        output_error(&call->out, "IO", "%s: %s", key, strerror(errno));
        return core_error_exit(CORE_ERR_IO);
    }
    json_t *fields = serve_request(call, "");
    if (!fields) {
        free(path);
        return core_error_exit(CORE_ERR_USAGE);
    }
    json_object_set_new(fields, "from", json_string(args_text(&call->args, "from", "")));
    if (path) json_object_set_new(fields, "from_key", json_string(path));
    free(path);
    const int status = client_ask(call, "serve", fields, CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    print_lent(&call->out, answer);
    json_decref(answer);
    return status;
}
