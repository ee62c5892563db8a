// Replies of OpenAI's Responses. The events of a stream, in the order of the reference:
//
//   response.created, response.in_progress
//     of each item  response.output_item.added
//                     text, thought  response.content_part.added, ..delta.., ..done, response.content_part.done
//                                    (before a text's ..done, its citations: ..annotation.added)
//                     call           response.function_call_arguments.delta.., .done
//                   response.output_item.done
//   response.completed, response.incomplete or response.failed
//
// An item has the same id in all its events, as clients require.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/openai.h"
#include "llm/api/responses.h"

static const char *const text_types[] = {[ITEM_THOUGHTS] = "reasoning_text", [ITEM_TEXT] = "output_text"};

// ---- items ----

static json_t *id_of(const struct reply *r, const struct item *i)
{
    static const char *const prefixes[] = {[ITEM_THOUGHTS] = "rs", [ITEM_TEXT] = "msg", [ITEM_CALL] = "fc"};
    char id[REPLY_ID_SIZE + 12];
    snprintf(id, sizeof id, "%s_%s_%u", prefixes[i->kind], r->serial, i->index);
    return json_string(id);
}

static json_t *text_of(const struct item *i)
{
    return json_stringn_nocheck(i->text.size ? i->text.data : "", i->text.size);
}

// `begun`: nothing of it is said yet.
static json_t *part_json(const struct reply *r, const struct item *i, bool begun)
{
    json_t *part = json_pack("{s:s, s:o}", "type", text_types[i->kind], "text", begun ? json_string("") : text_of(i));
    if (i->kind == ITEM_THOUGHTS) return part;
    json_object_set_new(part, "annotations", r->citations && !begun ? json_incref(r->citations) : json_array());
    json_object_set_new(part, "logprobs", i->likely && !begun ? json_deep_copy(i->likely) : json_array());
    return part;
}

static json_t *item_json(const struct reply *r, const struct item *i, const char *status)
{
    const bool begun = strcmp(status, "in_progress") == 0;
    if (i->kind == ITEM_CALL)
        return json_pack("{s:o, s:s, s:s, s:O, s:O, s:o}", "id", id_of(r, i), "type", "function_call", "status", status,
                         "call_id", i->id, "name", i->name, "arguments", begun ? json_string("") : text_of(i));
    json_t *content = begun ? json_array() : json_pack("[o]", part_json(r, i, false));
    if (i->kind == ITEM_THOUGHTS)
        return json_pack("{s:o, s:s, s:s, s:[], s:o}", "id", id_of(r, i), "type", "reasoning", "status", status,
                         "summary", "content", content);
    return json_pack("{s:o, s:s, s:s, s:s, s:o}", "id", id_of(r, i), "type", "message", "status", status, "role",
                     "assistant", "content", content);
}

static json_t *items_json(const struct reply *r, bool cut)
{
    const struct output_items *all = &r->items;
    json_t *list = json_array();
    for (uint32_t i = 0; i < all->count; i++)
        json_array_append_new(list,
                              item_json(r, &all->list[i], cut && i + 1 == all->count ? "incomplete" : "completed"));
    return list;
}

// ---- responses ----

static json_t *usage_json(const struct usage *u)
{
    return json_pack("{s:I, s:{s:I, s:i}, s:I, s:{s:i}, s:I}", "input_tokens", (json_int_t)u->prompt,
                     "input_tokens_details", "cached_tokens", (json_int_t)u->cached, "cache_write_tokens", 0,
                     "output_tokens", (json_int_t)u->output, "output_tokens_details", "reasoning_tokens", 0,
                     "total_tokens", (json_int_t)u->prompt + u->output);
}

static void set_missing(json_t *to, const char *key, json_t *value)
{
    if (json_object_get(to, key))
        json_decref(value);
    else
        json_object_set_new(to, key, value);
}

static json_t *response_json(const struct reply *r, const char *status, json_t *output)
{
    static const char *const unsaid[] = {"error",          "incomplete_details",
                                         "instructions",   "max_output_tokens",
                                         "max_tool_calls", "previous_response_id",
                                         "temperature",    "top_p",
                                         "usage",          "user"};
    const struct request *q = r->request;
    json_t *o =
        json_pack("{s:s, s:s, s:I, s:s, s:s, s:b, s:o, s:b, s:s, s:i}", "id", r->id, "object", "response", "created_at",
                  (json_int_t)r->created, "status", status, "model", r->model, "background", false, "output", output,
                  "store", q->stored_state != NULL, "service_tier", "default", "top_logprobs", (int)q->top_logprobs);
    json_object_update(o, q->echo);
    for (size_t i = 0; i < sizeof unsaid / sizeof *unsaid; i++) set_missing(o, unsaid[i], json_null());
    set_missing(o, "metadata", json_object());
    set_missing(o, "parallel_tool_calls", json_true());
    set_missing(o, "reasoning", json_pack("{s:n, s:n}", "effort", "summary"));
    set_missing(o, "text", json_pack("{s:{s:s}}", "format", "type", "text"));
    set_missing(o, "tool_choice", json_string("auto"));
    set_missing(o, "tools", json_array());
    set_missing(o, "truncation", json_string("disabled"));
    return o;
}

// The response is complete; `cut`: the token limit was reached. Stores it with the conversation that it continues.
static json_t *complete_response(struct reply *r, bool cut)
{
    json_t *output = items_json(r, cut), *o = response_json(r, cut ? "incomplete" : "completed", output);
    json_object_set_new(o, "usage", usage_json(&r->usage));
    if (cut) json_object_set_new(o, "incomplete_details", json_pack("{s:s}", "reason", "max_output_tokens"));
    const char *keeps = r->request->stored_state;
    char *said = keeps ? json_dumps(output, JSON_COMPACT) : NULL;
    if (said) {
        const bool both = json_array_size(output) > 0;
        const bool good = text_add(&r->stored_state, keeps, strlen(keeps) - 1) &&
                          text_add(&r->stored_state, ",", both) &&
                          text_add(&r->stored_state, said + 1, strlen(said) - 1);
        if (!good) r->stored_state.size = 0;
    }
    free(said);
    return o;
}

static bool is_cut(enum question_end end)
{
    return end == QUESTION_CUT || end == QUESTION_REPEATS;
}

static bool write_response(struct reply *r, const struct reply_delta *all, uint32_t count, struct text *out)
{
    return count == 1 && output_items_hear(r, all, NULL, NULL) &&
           text_add_json(out, "", complete_response(r, is_cut(all->end)), "\n");
}

// ---- events ----

static bool write_event(struct reply *r, const char *type, json_t *event, struct text *out)
{
    if (!event) return false;
    json_object_set_new(event, "type", json_string(type));
    json_object_set_new(event, "sequence_number", json_integer(r->events++));
    return text_add_event(out, type, event);
}

// Of an item; takes the reference of `value`.
static json_t *event_of(const struct reply *r, const struct item *i, const char *key, json_t *value)
{
    json_t *event = json_pack("{s:o, s:i, s:o}", "item_id", id_of(r, i), "output_index", (int)i->index, key, value);
    if (i->kind != ITEM_CALL) json_object_set_new(event, "content_index", json_integer(0));
    return event;
}

static bool tell_item(struct reply *r, const struct item *i, const char *type, const char *status, struct text *out)
{
    return write_event(r, type, json_pack("{s:i, s:o}", "output_index", (int)i->index, "item", item_json(r, i, status)),
                       out);
}

static bool begin_item(struct reply *r, const struct item *i, struct text *out)
{
    return tell_item(r, i, "response.output_item.added", "in_progress", out) &&
           (i->kind == ITEM_CALL ||
            write_event(r, "response.content_part.added", event_of(r, i, "part", part_json(r, i, true)), out));
}

static bool write_item_text(struct reply *r, const struct item *i, struct slice text, const json_t *likely,
                            struct text *out)
{
    static const char *const types[] = {[ITEM_THOUGHTS] = "response.reasoning_text.delta",
                                        [ITEM_TEXT] = "response.output_text.delta",
                                        [ITEM_CALL] = "response.function_call_arguments.delta"};
    json_t *event = event_of(r, i, "delta", json_stringn_nocheck((const char *)text.data, text.size));
    if (i->kind == ITEM_TEXT) json_object_set_new(event, "logprobs", likely ? json_deep_copy(likely) : json_array());
    return write_event(r, types[i->kind], event, out);
}

static bool tell_citations(struct reply *r, const struct item *i, struct text *out)
{
    json_t *citation;
    size_t k;
    json_array_foreach(r->citations, k, citation)
    {
        json_t *event = event_of(r, i, "annotation", json_incref(citation));
        json_object_set_new(event, "annotation_index", json_integer((json_int_t)k));
        if (!write_event(r, "response.output_text.annotation.added", event, out)) return false;
    }
    return true;
}

static bool end_item(struct reply *r, const struct item *i, struct text *out)
{
    static const char *const types[] = {[ITEM_THOUGHTS] = "response.reasoning_text.done",
                                        [ITEM_TEXT] = "response.output_text.done",
                                        [ITEM_CALL] = "response.function_call_arguments.done"};
    json_t *event = event_of(r, i, i->kind == ITEM_CALL ? "arguments" : "text", text_of(i));
    if (i->kind == ITEM_CALL) json_object_set(event, "name", i->name);
    if (i->kind == ITEM_TEXT)
        json_object_set_new(event, "logprobs", i->likely ? json_deep_copy(i->likely) : json_array());
    return (i->kind != ITEM_TEXT || tell_citations(r, i, out)) && write_event(r, types[i->kind], event, out) &&
           (i->kind == ITEM_CALL ||
            write_event(r, "response.content_part.done", event_of(r, i, "part", part_json(r, i, false)), out)) &&
           tell_item(r, i, "response.output_item.done", "completed", out);
}

static bool begin(struct reply *r, struct text *out)
{
    static const char *const types[] = {"response.created", "response.in_progress"};
    bool good = true;
    for (int i = 0; i < 2; i++)
        good = good && write_event(r, types[i],
                                   json_pack("{s:o}", "response", response_json(r, "in_progress", json_array())), out);
    return good;
}

static bool write_delta(struct reply *r, const struct reply_delta *delta, struct text *out)
{
    static const struct item_events events = {begin_item, write_item_text, end_item};
    if (!output_items_hear(r, delta, &events, out)) return false;
    if (delta->end == QUESTION_GOES_ON) return true;
    const bool cut = is_cut(delta->end);
    return write_event(r, cut ? "response.incomplete" : "response.completed",
                       json_pack("{s:o}", "response", complete_response(r, cut)), out);
}

static bool write_failure(struct reply *r, const struct request_error *why, struct text *out)
{
    json_t *o = response_json(r, "failed", items_json(r, true));
    json_object_set_new(o, "error", json_pack("{s:s, s:s}", "code", "server_error", "message", why->message));
    return write_event(r, "response.failed", json_pack("{s:o}", "response", o), out);
}

const struct dialect openai_responses = {.name = "response",
                                         .paths = {"/v1/responses", "/responses"},
                                         .kind = REQUEST_CHAT,
                                         .prefix = "resp_",
                                         .stream = "text/event-stream",
                                         .read = responses_read,
                                         .error = openai_error,
                                         .write_response = write_response,
                                         .begin = begin,
                                         .write_queue_place = openai_wait,
                                         .write_delta = write_delta,
                                         .write_failure = write_failure};
