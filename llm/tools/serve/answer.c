#include "llm/tools/serve/answer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "tools/cli/input.h"
#include "llm/tools/hub/name.h"
#include "llm/tools/serve/model_lookup.h"
#include "tools/cli/name_resolution.h"
#include "llm/tools/serve/with_documents.h"
#include "llm/tools/wrong_work_flag.h"

enum { PROMPT_MAX = 32 << 10 };

static void put(json_t *fields, const char *key, json_t *value)
{
    check(json_object_set_new(fields, key, value) == 0);
}

const char *answer_prompt(struct call *call, const char *otherwise)
{
    static char *typed;
    const char *prompt = args_text(&call->args, "prompt", otherwise);
    if (!input_is_standard(prompt)) return prompt;
    free(typed);
    typed = input_text(PROMPT_MAX);
    if (!typed)
        output_error(&call->out, "USAGE", "invalid prompt on standard input: give text of at most %d kB",
                     PROMPT_MAX >> 10);
    return typed;
}

// Another machine answers with the model, which this peer needn't have. Models of this peer come first.
static bool is_elsewhere(struct call *call, const char *text)
{
    json_t *served = client_ask_quietly(call->home, "serve_ls", NULL, CLIENT_PATIENCE_MS);
    const json_t *m;
    size_t i;
    bool found = false;
    json_array_foreach(json_object_get(served, "elsewhere"), i, m)
    {
        char full[256];
        snprintf(full, sizeof full, "%s/%s", field_text(m, "machine", ""), field_text(m, "name", ""));
        found |= strcmp(full, text) == 0 || (field_true(m, "mine") && strcmp(field_text(m, "name", ""), text) == 0);
    }
    json_decref(served);
    json_t *known =
        found ? client_ask_once(call->home, "model_show", json_pack("{s:s}", "name", text), CLIENT_PATIENCE_MS) : NULL;
    found = found && json_object_get(known, "error");
    json_decref(known);
    return found;
}

// The news that a member lends MEMBER/NAME may be on its way: a name that is nothing else gets a second.
static bool is_lent(struct call *call, const char *text)
{
    enum { LOOKS = 10, LOOK_US = 100000 };
    bool found = is_elsewhere(call, text);
    if (found || !strchr(text, '/') || hub_name_is(text)) return found;
    json_t *stored = store_lookup_find(call, text);
    for (int i = 0; i < LOOKS && !stored && !found && usleep(LOOK_US) == 0; i++) found = is_elsewhere(call, text);
    json_decref(stored);
    return found;
}

// `run`: the answer of runs_show.
static int fetch_ended(struct call *call, const json_t *run, const char *name)
{
    const char *state = field_text(run, "state", "");
    json_t *look, *answer = NULL;
    int status = 0;
    if (strcmp(state, "done") != 0 && strcmp(state, "cancelled") != 0) return 0;  // this peer takes part
    look = client_ask_once(call->home, "runs_fetch", json_pack("{s:s, s:b}", "run", name, "look", true),
                           CLIENT_PATIENCE_MS);
    if (json_is_false(json_object_get(look, "here"))) {
        output_note(&call->out, "Fetching the parameters of the run %s from other members", name);
        status = client_ask(call, "runs_fetch", json_pack("{s:s}", "run", name), -1, &answer);
    }
    json_decref(look);
    json_decref(answer);
    return status;
}

int answer_fetch_run(struct call *call, const char *name)
{
    json_t *text = json_string(name);
    json_t *run =
        text ? client_ask_once(call->home, "runs_show", json_pack("{s:o}", "run", text), CLIENT_PATIENCE_MS) : NULL;
    const int status = fetch_ended(call, run, name);
    json_decref(run);
    return status;
}

int answer_model(struct call *call, const char **model)
{
    const struct args *args = &call->args;
    const char *text = *model =
        name_resolution_bare(args->word_count ? args->words[0] : args_text(args, "model", NULL));
    json_t *name = text ? json_string(text) : NULL;
    if (!name) return 0;
    json_t *run = client_ask_once(call->home, "runs_show", json_pack("{s:o}", "run", name), CLIENT_PATIENCE_MS);
    const bool none = strcmp(field_text(run, "error", ""), "NOT_FOUND") == 0;
    const int status = fetch_ended(call, run, text);
    json_decref(run);
    if (status) return status;
    return none && !is_lent(call, text) ? store_lookup_model(call, text, false, model) : 0;
}

json_t *answer_fields(struct call *call, const char *model)
{
    const struct args *args = &call->args;
    json_t *fields = json_object(), *stops = json_array();
    check(fields && stops);
    if (model) put(fields, "model", json_string(model));
    if (args_has(args, "max-tokens"))
        put(fields, "max_tokens", json_integer((json_int_t)args_number(args, "max-tokens", 0)));
    if (args_has(args, "seed")) put(fields, "seed", json_integer((json_int_t)args_number(args, "seed", 1)));
    if (args_has(args, "temperature")) put(fields, "temperature", json_real(args_real(args, "temperature", 0)));
    if (args_has(args, "top-p")) put(fields, "top_p", json_real(args_real(args, "top-p", 1)));
    if (args_has(args, "min-p")) put(fields, "min_p", json_real(args_real(args, "min-p", 0)));
    if (args_has(args, "no-search")) put(fields, "search", json_false());
    wrong_work_flag_add(call, fields);
    const char *stop;
    for (size_t i = 0; (stop = args_nth(args, "stop", i)); i++) json_array_append_new(stops, json_string(stop));
    if (json_array_size(stops))
        put(fields, "stop", stops);
    else
        json_decref(stops);
    return fields;
}

static void append(char **text, size_t *size, const char *more)
{
    const size_t length = strlen(more);
    char *grown = realloc(*text, *size + length + 1);
    check(grown);
    memcpy(grown + *size, more, length + 1);
    *text = grown;
    *size += length;
}

// Notes for the user after a text has ended.
static void tell_end(struct call *call, bool chat, const json_t *answer)
{
    char messages[TEXT_SIZE], tokens[TEXT_SIZE];
    const double left_out = field_number(answer, "left_out", 0);
    const char *end = field_text(answer, "end", "");
    if (left_out > 0)
        output_note(&call->out, "(Without the first %s: the conversation exceeds the context length.)",
                    text_things(messages, left_out, "message"));
    if (strcmp(end, "repetition") == 0)
        output_note(&call->out, "(Stopped: it repeats itself without end. Other words, or another --seed, may help.)");
    else if (chat && strcmp(end, "length") == 0)
        output_note(&call->out, "(Cut after %s; --max-tokens allows more.)",
                    text_things(tokens, field_number(answer, "tokens", 0), "token"));
}

// Before the first words, which take their time where the peer has no room for the model.
static void tell_slow(struct call *call, const json_t *memory)
{
    static bool told;
    char needed[TEXT_SIZE], here[TEXT_SIZE], token[TEXT_SIZE];
    if (!memory || told) return;
    told = true;
    output_note(
        &call->out,
        "(The model needs %s, and this peer has room for %s: what is missing comes from the disk for each token, "
        "%s from one that gives 500 MB/s.)",
        text_bytes(needed, field_number(memory, "needed_bytes", 0)),
        text_bytes(here, field_number(memory, "here_bytes", 0)),
        text_seconds(token, field_number(memory, "token_s", 0)));
}

int answer_print(struct call *call, const char *verb, json_t *fields, const char *lead, json_t **said)
{
    struct client c;
    int status = client_open(&c, call), final = 0;
    size_t size = 0;
    char *text = NULL;
    bool quoted = false;
    if (status) {
        json_decref(fields);
        return status;
    }
    int documents;
    if ((status = with_documents_add(call, fields, &documents)))
        json_decref(fields);
    else
        status = client_send_file(&c, verb, fields, documents);
    bool begun = false;
    for (bool last = false; status == 0 && !last;) {
        json_t *answer;
        status = client_next(&c, -1, &answer, &last, &final);
        if (!answer) break;
        const char *piece = field_text(answer, "text", "");
        if (said) append(&text, &size, piece);
        quoted = with_documents_said(answer);
        if (call->out.json) {
            output_json(json_incref(answer));
        } else {
            with_documents_tell_reading(call, json_object_get(answer, "reading"));
            tell_slow(call, json_object_get(answer, "memory"));
            with_documents_tell_readers(call, json_object_get(answer, "readers"));
            if (!begun) output_prose(lead);
            output_written(stdout, piece, json_string_length(json_object_get(answer, "text")));
            fflush(stdout);
        }
        begun = true;
        if (last && !call->out.json) {
            char rate[TEXT_SIZE];
            output_prose("\n");
            tell_end(call, strcmp(verb, "chat") == 0, answer);
            with_documents_tell(call, answer);
            if (call->out.verbose)
                output_note(&call->out, "round %.0f, %s tokens/s", field_number(answer, "round", 0),
                            text_count(rate, field_number(answer, "tokens_per_s", 0)));
        }
        if (last) with_documents_answered(call, answer);
        json_decref(answer);
    }
    if (begun && status && !call->out.json) output_prose("\n");
    if (said && text) *said = json_pack("{s:s, s:s, s:b}", "role", "assistant", "content", text, "documents", quoted);
    free(text);
    client_close(&c);
    return status ? status : final;
}
