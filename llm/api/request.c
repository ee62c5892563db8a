#include "llm/api/request.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/text.h"
#include "llm/model/answer/grammar.h"
#include "core/utf8.h"

// Texts that were too long may have been cut within a character, also in the middle.
static void mend_end(char *text)
{
    text[utf8_whole((struct slice){(const uint8_t *)text, strlen(text)})] = 0;
    text_mend(text);
}

bool request_refuse(struct request_error *why, unsigned status, const char *field, const char *code,
                    const char *message, ...)
{
    *why = (struct request_error){.status = status, .code = code};
    snprintf(why->field, sizeof why->field, "%s", field ? field : "");
    va_list list;
    va_start(list, message);
    vsnprintf(why->message, sizeof why->message, message, list);
    va_end(list);
    mend_end(why->field);
    mend_end(why->message);
    return false;
}

bool request_wrong(struct request_error *why, const char *field, const char *must)
{
    return request_refuse(why, 400, field, NULL, "'%s' must be %s", field, must);
}

void request_ignore(char ignored[REQUEST_IGNORED_SIZE], const char *place)
{
    static const char more[] = ", ...";
    char name[128];
    const size_t had = strlen(ignored);
    size_t size = 0;
    // Names are strangers', and a header has neither lines nor letters beyond ASCII.
    for (; place[size] && size + 1 < sizeof name; size++)
        name[size] = place[size] > ' ' && place[size] < 0x7f && place[size] != ',' ? place[size] : '?';
    if (!size) name[size++] = '?';
    name[size] = 0;
    for (const char *at = ignored; (at = strstr(at, name)); at += size)
        if ((at == ignored || at[-1] == ' ') && (!at[size] || at[size] == ',')) return;
    if (had >= 3 && strcmp(ignored + had - 3, "...") == 0) return;
    const bool fits = had + 2 + size + sizeof more <= REQUEST_IGNORED_SIZE;
    snprintf(ignored + had, REQUEST_IGNORED_SIZE - had, "%s%s", had ? ", " : "", fits ? name : "...");
}

struct core_hash request_hash(const json_t *body)
{
    char *text = json_dumps(body, JSON_COMPACT | JSON_SORT_KEYS);
    const struct core_hash hash = hash_bytes(text ? text : "", text ? strlen(text) : 0);
    free(text);
    return hash;
}

json_t *request_keep(struct request *r, json_t *made)
{
    if (!r->owned_texts) r->owned_texts = json_array();
    return json_array_append_new(r->owned_texts, made) == 0 ? made : NULL;
}

void request_forget(struct request *r)
{
    json_t *name = json_incref(json_object_get(r->body, "model"));
    json_decref(r->body);
    json_decref(r->owned_texts);
    json_decref(r->conversation);
    json_decref(r->options);
    free(r->messages);
    free(r->tokens);
    r->body = name;
    r->owned_texts = r->conversation = r->options = NULL;
    r->messages = NULL;
    r->message_count = 0;
    r->tokens = NULL;
    r->tools = r->prompts = r->schema = NULL;
    r->only_tool = NULL;
    r->prompt = r->suffix = (struct slice){0};
}

void request_free(struct request *r)
{
    json_decref(r->body);
    json_decref(r->owned_texts);
    json_decref(r->conversation);
    json_decref(r->options);
    free(r->messages);
    free(r->tokens);
    json_decref(r->output_form.tools);
    json_decref(r->echo);
    free(r->stored_state);
    grammar_free(r->grammar);
    *r = (struct request){0};
}
