// Replies of Anthropic's Messages. A stream:
//
//   message_start, of each block content_block_start, content_block_delta.., content_block_stop, then message_delta
//   with the reason for its end and all tokens, message_stop
#include <string.h>

#include "llm/api/anthropic.h"

// ---- errors ----

static const char *type_of(unsigned status)
{
    switch (status) {
    case 401: return "authentication_error";
    case 403: return "permission_error";
    case 404: return "not_found_error";
    case 429: return "rate_limit_error";
    case 413: return "request_too_large";
    case 503: return "overloaded_error";
    default: return status >= 500 ? "api_error" : "invalid_request_error";
    }
}

// Claude Code makes its conversation shorter when it reads these very words.
static json_t *message_of(const struct request_error *why)
{
    if (!why->tokens) return json_string(why->message);
    return json_sprintf("prompt is too long: %zu tokens > %u maximum", why->tokens, why->room);
}

static json_t *error(const struct request_error *why)
{
    json_t *o = json_pack("{s:s, s:{s:s, s:o}}", "type", "error", "error", "type", type_of(why->status), "message",
                          message_of(why));
    // The client's runner of tools then sends the whole conversation instead.
    if (strcmp(why->field, "thread") == 0)
        json_object_set_new(
            json_object_get(o, "error"), "details",
            json_pack("{s:s, s:[s]}", "error_code", "thread_unsupported_request", "unsupported", "thread"));
    return o;
}

// ---- blocks ----

// With the names of fields that Anthropic's clients read beside the common ones. NULL: there are none.
static json_t *citations_json(const struct reply *r)
{
    json_t *list = r->citations ? json_array() : NULL, *citation;
    size_t i;
    json_array_foreach(r->citations, i, citation)
    {
        json_t *own = json_copy(citation);
        json_object_set(own, "cited_text", json_object_get(citation, "quote"));
        json_object_set(own, "document_index", json_object_get(citation, "index"));
        json_object_set(own, "document_title", json_object_get(citation, "filename"));
        json_array_append_new(list, own);
    }
    return list;
}

static json_t *block_json(const struct reply *r, const struct item *i, bool begun)
{
    if (i->kind == ITEM_CALL)
        return json_pack("{s:s, s:O, s:O, s:o}", "type", "tool_use", "id", i->id, "name", i->name, "input",
                         begun ? json_object() : item_arguments(i));
    json_t *text = json_stringn_nocheck(begun || !i->text.size ? "" : i->text.data, begun ? 0 : i->text.size);
    if (i->kind == ITEM_TEXT)
        return json_pack("{s:s, s:o, s:o*}", "type", "text", "text", text, "citations",
                         begun ? NULL : citations_json(r));
    return json_pack("{s:s, s:o, s:s}", "type", "thinking", "thinking", text, "signature", begun ? "" : r->serial);
}

// ---- messages ----

// Tokens that were read before are told apart.
static json_t *usage_json(const struct usage *u)
{
    return json_pack("{s:I, s:i, s:I, s:I}", "input_tokens", (json_int_t)u->prompt - u->cached,
                     "cache_creation_input_tokens", 0, "cache_read_input_tokens", (json_int_t)u->cached,
                     "output_tokens", (json_int_t)u->output);
}

static json_t *finish_reason(const struct reply *r, const struct reply_delta *delta)
{
    const struct output_items *all = &r->items;
    if (delta->end != QUESTION_STOPPED) return json_string("max_tokens");
    if (all->count && all->list[all->count - 1].kind == ITEM_CALL) return json_string("tool_use");
    return json_string(delta->stop.size ? "stop_sequence" : "end_turn");
}

static json_t *stop_of(const struct reply_delta *delta)
{
    return delta->stop.size ? json_stringn_nocheck((const char *)delta->stop.data, delta->stop.size) : json_null();
}

static json_t *message_json(const struct reply *r, json_t *content, json_t *why, json_t *stop)
{
    return json_pack("{s:s, s:s, s:s, s:s, s:o, s:o, s:o, s:o}", "id", r->id, "type", "message", "role", "assistant",
                     "model", r->model, "content", content, "stop_reason", why, "stop_sequence", stop, "usage",
                     usage_json(&r->usage));
}

static bool write_response(struct reply *r, const struct reply_delta *all, uint32_t count, struct text *out)
{
    json_t *content = json_array();
    if (count != 1 || !content || !output_items_hear(r, all, NULL, NULL)) return false;
    for (uint32_t i = 0; i < r->items.count; i++)
        json_array_append_new(content, block_json(r, &r->items.list[i], false));
    return text_add_json(out, "", message_json(r, content, finish_reason(r, all), stop_of(all)), "\n");
}

// ---- events ----

// Takes over the reference of the event's fields.
static bool write_event(const char *type, json_t *event, struct text *out)
{
    if (!event) return false;
    json_object_set_new(event, "type", json_string(type));
    return text_add_event(out, type, event);
}

static bool begin(struct reply *r, struct text *out)
{
    return write_event("message_start",
                       json_pack("{s:o}", "message", message_json(r, json_array(), json_null(), json_null())), out);
}

static bool wait(struct reply *r, uint32_t place, struct text *out)
{
    (void)r;
    (void)place;
    return write_event("ping", json_object(), out);
}

static bool begin_block(struct reply *r, const struct item *i, struct text *out)
{
    return write_event("content_block_start",
                       json_pack("{s:i, s:o}", "index", (int)i->index, "content_block", block_json(r, i, true)), out);
}

static bool tell_delta(const struct item *i, const char *type, const char *key, json_t *text, struct text *out)
{
    return write_event("content_block_delta",
                       json_pack("{s:i, s:{s:s, s:o}}", "index", (int)i->index, "delta", "type", type, key, text), out);
}

static bool write_item_text(struct reply *r, const struct item *i, struct slice text, const json_t *likely,
                            struct text *out)
{
    static const char *const types[][2] = {[ITEM_THOUGHTS] = {"thinking_delta", "thinking"},
                                           [ITEM_TEXT] = {"text_delta", "text"},
                                           [ITEM_CALL] = {"input_json_delta", "partial_json"}};
    (void)r;
    (void)likely;
    return tell_delta(i, types[i->kind][0], types[i->kind][1], json_stringn_nocheck((const char *)text.data, text.size),
                      out);
}

static bool tell_citations(const struct reply *r, const struct item *i, struct text *out)
{
    json_t *list = citations_json(r), *citation;
    size_t k;
    bool good = true;
    json_array_foreach(list, k, citation) good =
        good && tell_delta(i, "citations_delta", "citation", json_incref(citation), out);
    json_decref(list);
    return good;
}

// Clients send thoughts back with their signature, and leave out those that have none.
static bool end_block(struct reply *r, const struct item *i, struct text *out)
{
    return (i->kind != ITEM_TEXT || tell_citations(r, i, out)) &&
           (i->kind != ITEM_THOUGHTS || tell_delta(i, "signature_delta", "signature", json_string(r->serial), out)) &&
           write_event("content_block_stop", json_pack("{s:i}", "index", (int)i->index), out);
}

static bool write_delta(struct reply *r, const struct reply_delta *delta, struct text *out)
{
    static const struct item_events events = {begin_block, write_item_text, end_block};
    if (!output_items_hear(r, delta, &events, out)) return false;
    if (delta->end == QUESTION_GOES_ON) return true;
    return write_event("message_delta",
                       json_pack("{s:{s:o, s:o}, s:o}", "delta", "stop_reason", finish_reason(r, delta),
                                 "stop_sequence", stop_of(delta), "usage", usage_json(&r->usage)),
                       out) &&
           write_event("message_stop", json_object(), out);
}

static bool write_failure(struct reply *r, const struct request_error *why, struct text *out)
{
    (void)r;
    return text_add_event(out, "error", error(why));
}

const struct dialect anthropic = {.name = "message",
                                  .paths = {"/v1/messages"},
                                  .kind = REQUEST_CHAT,
                                  .prefix = "msg_",
                                  .stream = "text/event-stream",
                                  .read = anthropic_read,
                                  .error = error,
                                  .write_response = write_response,
                                  .begin = begin,
                                  .write_queue_place = wait,
                                  .write_delta = write_delta,
                                  .write_failure = write_failure};
