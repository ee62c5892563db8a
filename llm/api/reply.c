#include "llm/api/reply.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/dialect.h"
#include "core/bytes.h"
#include "llm/model/text/tokenizer.h"
#include "core/utf8.h"

enum { TOKEN_BYTES = 1024 };

void reply_begin(struct reply *out, const struct request *r, const struct core_hash *root,
                 const uint8_t serial[REPLY_SERIAL_SIZE])
{
    char hex[2 * REPLY_SERIAL_SIZE + 1];
    *out = (struct reply){.dialect = r->dialect, .kind = r->kind, .created = r->now_s, .model = r->model, .request = r};
    hex_encode(hex, serial, REPLY_SERIAL_SIZE);
    snprintf(out->id, sizeof out->id, "%s%s", r->dialect->prefix, hex);
    out->serial = out->id + strlen(r->dialect->prefix);
    hex_encode(hex, root->bytes, 6);
    snprintf(out->fingerprint, sizeof out->fingerprint, "mycel-%s", hex);
}

void reply_free(struct reply *r)
{
    output_items_free(&r->items);
    free(r->stored_state.data);
    json_decref(r->citations);
    *r = (struct reply){0};
}

// ---- citations ----

// The id stays the same when the document changes.
json_t *reply_citation(const struct reply_passage *p)
{
    struct hash_state h;
    char hex[2 * REPLY_SERIAL_SIZE + 1], id[sizeof hex + 5];
    hash_begin(&h);
    hash_add(&h, p->file, strlen(p->file) + 1);
    hash_add(&h, (const uint8_t[]){(uint8_t)p->same, (uint8_t)(p->same >> 8)}, 2);
    const struct core_hash name = hash_end(&h);
    hex_encode(hex, name.bytes, REPLY_SERIAL_SIZE);
    snprintf(id, sizeof id, "file-%s", hex);
    return json_pack("{s:s, s:i, s:s, s:s, s:o, s:o, s:o, s:s}", "type", "file_citation", "index", (int)p->number,
                     "file_id", id, "filename", p->file, "row", p->row ? json_integer(p->row) : json_null(), "page",
                     p->page ? json_integer(p->page) : json_null(), "heading",
                     p->heading ? json_string(p->heading) : json_null(), "quote", p->text);
}

// ---- text ----

static json_t *text_of(const struct output_text *w)
{
    return json_stringn_nocheck(w->size ? (const char *)w->text : "", w->size);
}

// Gives the beginnings of calls their ids.
static bool hear_parsed(const char *id, const struct reply_delta *delta, json_t *to)
{
    json_t *parsed = json_deep_copy(delta->parsed), *calls = json_object_get(parsed, "tool_calls"), *call;
    char name[REPLY_ID_SIZE + 32];
    size_t i;
    json_array_foreach(calls, i, call)
    {
        if (!json_object_get(json_object_get(call, "function"), "name")) continue;
        snprintf(name, sizeof name, "call_%s_%u", id, delta->choice->parser.count++);
        json_object_set_new(call, "id", json_string(name));
        json_object_set_new(call, "type", json_string("function"));
    }
    // An answer without any text is an empty one.
    const bool silent = delta->end && !delta->choice->begun && !delta->choice->parser.count;
    if (silent && !json_object_get(parsed, "content")) json_object_set_new(parsed, "content", json_string(""));
    const bool good = parsed && json_object_update(to, parsed) == 0;
    json_decref(parsed);
    return good;
}

bool reply_hear(const struct reply *r, const struct reply_delta *delta, json_t *to)
{
    const struct answer_form *form = &r->request->output_form;
    const struct output_text *w = delta->output;
    char id[REPLY_ID_SIZE + 12];
    snprintf(id, sizeof id, "%s", r->serial);
    if (delta->choice->index) snprintf(id, sizeof id, "%s-%u", r->serial, delta->choice->index);
    if (delta->parsed) return hear_parsed(id, delta, to);
    if (!request_is_chat(r->kind) || !output_parser_needed(form))
        return json_object_set_new(to, "content", text_of(w)) == 0;
    return output_parser_add(&delta->choice->parser, form, id, (struct slice){w->text, w->size},
                             delta->end != QUESTION_GOES_ON, to);
}

// ---- likelihoods ----

json_t *reply_token(const struct reply *r, uint32_t token, json_t **bytes)
{
    uint8_t raw[TOKEN_BYTES], text[UTF8_GROWTH * TOKEN_BYTES];
    size_t size = tokenizer_piece(r->tokenizer, token, raw, sizeof raw);
    if (size > sizeof raw) size = sizeof raw;
    if (bytes) {
        *bytes = json_array();
        for (size_t i = 0; i < size; i++) json_array_append_new(*bytes, json_integer(raw[i]));
    }
    return json_stringn_nocheck((const char *)text, size ? utf8_repair((struct slice){raw, size}, text) : 0);
}

static json_t *likely_json(const struct reply *r, uint32_t token, float logarithm)
{
    json_t *bytes, *text = reply_token(r, token, &bytes);
    return json_pack("{s:o, s:f, s:o}", "token", text, "logprob", (double)logarithm, "bytes", bytes);
}

json_t *reply_likelihoods(const struct reply *r, const struct output_text *w)
{
    json_t *list = json_array();
    for (size_t i = 0; i < w->count; i++) {
        const struct output_text_token *t = &w->tokens[i];
        json_t *top = json_array(), *one = likely_json(r, t->token, t->logprob);
        for (uint32_t k = 0; k < t->count; k++)
            json_array_append_new(top, likely_json(r, t->alternatives[k].token, t->alternatives[k].logprob));
        json_object_set_new(one, "top_logprobs", top);
        json_array_append_new(list, one);
    }
    return list;
}
