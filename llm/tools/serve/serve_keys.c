// serve --key-for, serve keys, serve revoke: API keys of persons.
#include <stdlib.h>
#include <string.h>

#include "tools/cli/client.h"
#include "llm/tools/verbs.h"
#include "llm/tools/hub/hub.h"

int command_serve_key_for(struct call *call)
{
    static const char *const others[] = {"from",    "from-key", "listen",    "api-key-file", "allow-origin",
                                         "context", "cache",    "keep-read", "ollama",       "ahead",
                                         "spread",  "only",     "with",      "lend-to",      "detach"};
    const struct args *args = &call->args;
    json_t *answer, *models = json_array();
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        if (!args_has(args, others[i])) continue;
        output_error(&call->out, "USAGE", "--key-for only makes a key: leave out --%s", others[i]);
        json_decref(models);
        return core_error_exit(CORE_ERR_USAGE);
    }
    for (size_t i = 0; i < args->word_count; i++)
        json_array_append_new(models, output_text(hub_name_here(call, args->words[i])));
    json_t *fields = json_pack("{s:o, s:o, s:I, s:I}", "person", output_text(args_text(args, "key-for", "")), "models",
                               models, "tokens_a_day", (json_int_t)args_number(args, "tokens-a-day", 0), "ttl_s",
                               (json_int_t)args_number(args, "ttl", 0));
    const int status = client_ask_verbatim(call, "serve_key", fields, CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    const char *person = field_text(answer, "person", "?"), *address = field_text(answer, "address", "");
    printf("%s\n", field_text(answer, "key", ""));
    output_note(&call->out,
                "This key is %s's alone, and isn't shown again. It goes with each question:\n"
                "  Authorization: Bearer KEY",
                person);
    if (!json_is_true(json_object_get(answer, "reachable")))
        output_note(&call->out, "\nNext:\n  mycel serve MODEL --listen 0.0.0.0:11435    let other machines ask\n"
                                "  mycel serve keys                            who has asked how much");
    else
        output_note(&call->out,
                    "\nNext:\n  curl %s/v1/models -H 'Authorization: Bearer KEY'\n"
                    "  mycel serve keys    who has asked how much",
                    address);
    json_decref(answer);
    return status;
}

// "revoked", "until 2027-01-31" or "valid".
static void add_state(struct table *t, const json_t *p)
{
    const char *end = json_string_value(json_object_get(p, "end"));
    if (json_is_string(json_object_get(p, "revoked")))
        table_add(t, TINT_BAD, "revoked");
    else if (end)
        table_add(t, TINT_NONE, "until %.10s", end);
    else
        table_add(t, TINT_NONE, "valid");
}

static void add_models(struct table *t, const json_t *models)
{
    const size_t count = json_array_size(models);
    if (count > 1)
        table_add(t, TINT_NONE, "%s and %zu more", json_string_value(json_array_get(models, 0)), count - 1);
    else
        table_add(t, TINT_NONE, "%s", count ? json_string_value(json_array_get(models, 0)) : "all");
}

int command_serve_keys(struct call *call)
{
    static const struct table_column columns[] = {{"PERSON", false, 20},  {"KEY", false, 0},   {"MODELS", false, 20},
                                                  {"QUESTIONS", true, 0}, {"TOKENS", true, 0}, {"TODAY", true, 0}};
    json_t *answer, *p;
    const int status = client_ask(call, "serve_keys", NULL, CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    const json_t *persons = json_object_get(answer, "persons");
    size_t i;
    struct table t;
    if (json_array_size(persons) == 0)
        output_note(&call->out, "Nobody has a key; 'mycel serve --key-for PERSON' makes one.");
    table_open(&t, columns, sizeof columns / sizeof *columns);
    json_array_foreach(persons, i, p)
    {
        char text[TEXT_SIZE], limit[TEXT_SIZE];
        const double most = field_number(p, "tokens_a_day", 0);
        table_add(&t, TINT_BOLD, "%s", field_text(p, "person", "?"));
        add_state(&t, p);
        add_models(&t, json_object_get(p, "models"));
        table_add(&t, TINT_NONE, "%.0f", field_number(p, "questions", 0));
        table_add(&t, TINT_NONE, "%s",
                  text_count(text, field_number(p, "prompt_tokens", 0) + field_number(p, "tokens", 0)));
        text_count(text, field_number(p, "used_today", 0));
        if (most > 0)
            table_add(&t, TINT_NONE, "%s of %s", text, text_count(limit, most));
        else
            table_add(&t, TINT_NONE, "%s", text);
    }
    table_print(&t, &call->out);
    json_decref(answer);
    return status;
}

int command_serve_revoke(struct call *call)
{
    json_t *answer;
    const int status = client_ask(call, "serve_revoke", json_pack("{s:o}", "person", output_text(call->args.words[0])),
                                  CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    output_note(&call->out, "The key of %s is refused from now on", field_text(answer, "person", ""));
    json_decref(answer);
    return status;
}
