#include "llm/api/output_parser.h"

#include <stdlib.h>
#include <string.h>

static bool is_space(char byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

// Position of `what` after the text already output; NULL.
static const char *find_marker(const struct output_parser *r, const char *what)
{
    return r->size > r->done ? memmem(r->text + r->done, r->size - r->done, what, strlen(what)) : NULL;
}

// The bytes up to `until` that can't be the beginning of `mark`, nor white space before it.
static size_t surely_before(const struct output_parser *r, const char *mark)
{
    size_t end = r->size;
    for (size_t n = strlen(mark); n > 0; n--)
        if (n <= end - r->done && memcmp(r->text + end - n, mark, n) == 0) {
            end -= n;
            break;
        }
    while (end > r->done && is_space(r->text[end - 1])) end--;
    return end;
}

// Outputs the text before `until`.
static void output_until(struct output_parser *r, const char *key, size_t until, json_t *delta)
{
    if (until <= r->done) return;
    const json_t *before = json_object_get(delta, key);
    const size_t had = json_string_length(before), more = until - r->done;
    char *all = malloc(had + more);
    if (all && had) memcpy(all, json_string_value(before), had);
    if (all) memcpy(all + had, r->text + r->done, more);
    if (all) json_object_set_new(delta, key, json_stringn_nocheck(all, had + more));
    free(all);
    r->done = until;
}

static size_t without_space(const struct output_parser *r, size_t end)
{
    while (end > r->done && is_space(r->text[end - 1])) end--;
    return end;
}

static void add_call(json_t *delta, json_t *call)
{
    json_array_append_new(calls_list(delta), call);
}

// ---- thoughts ----

// Whether the answer begins with `mark`: 1, 0, or -1 where that isn't said yet.
static int begins_with(const struct output_parser *r, const char *mark, bool last)
{
    size_t at = r->done;
    while (at < r->size && is_space(r->text[at])) at++;
    const size_t left = r->size - at, size = strlen(mark);
    if (left < size) return !last && memcmp(r->text + at, mark, left) == 0 ? -1 : 0;
    return memcmp(r->text + at, mark, size) == 0;
}

// One step on the way to the words. False: more has to be written first.
static bool parse_thoughts(struct output_parser *r, const struct answer_form *f, bool last, json_t *delta)
{
    const char *found;
    int begins;
    switch (r->state) {
    case OUTPUT_PARSER_BEGINS:
        begins = f->thoughts ? begins_with(r, f->thoughts->open, last) : 0;
        if (begins < 0) return false;
        if (begins) {
            found = find_marker(r, f->thoughts->open);
            r->done = (size_t)(found - r->text) + strlen(f->thoughts->open);
        }
        r->state = begins || f->thinking ? OUTPUT_PARSER_THOUGHT : OUTPUT_PARSER_TEXT;
        return true;
    case OUTPUT_PARSER_THOUGHT:
        while (r->done < r->size && r->body == 0 && is_space(r->text[r->done])) r->done++;
        found = find_marker(r, f->thoughts->close);
        const size_t until = found  ? without_space(r, (size_t)(found - r->text))
                             : last ? r->size
                                    : surely_before(r, f->thoughts->close);
        r->body += until - r->done;  // it has begun
        output_until(r, "reasoning_content", until, delta);
        if (!found) return false;
        r->done = (size_t)(found - r->text) + strlen(f->thoughts->close);
        r->state = OUTPUT_PARSER_GAP;
        return true;
    default:
        while (r->done < r->size && is_space(r->text[r->done])) r->done++;
        if (r->done == r->size) return false;
        r->state = OUTPUT_PARSER_TEXT;
        r->body = 0;
        return true;
    }
}

// ---- words and calls ----

static const char *mark_of(enum chat_calls calls)
{
    static const char *const marks[] = {[CALLS_NESTED] = "<tool_call>",
                                        [CALLS_PLAIN] = "<|python_tag|>",
                                        [CALLS_LISTED] = "[TOOL_CALLS]",
                                        [CALLS_BRACED] = "<|tool_call>"};
    return calls < sizeof marks / sizeof *marks ? marks[calls] : NULL;
}

// Calls are read once they are whole, at the answer's end.
static void read_calls(struct output_parser *r, const struct answer_form *f, const char *id, json_t *delta)
{
    const struct slice text = {(const uint8_t *)r->text + r->done, r->size - r->done};
    json_t *calls = calls_parse(f->calls, f->tools, text, id, r->count), *call;
    size_t i;
    json_array_foreach(calls, i, call) add_call(delta, json_incref(call));
    r->count += (uint32_t)json_array_size(calls);
    if (calls) r->done = r->size;
    json_decref(calls);
    output_until(r, "content", r->size, delta);
}

static bool parse_answer(struct output_parser *r, const struct answer_form *f, const char *id, bool last, json_t *delta)
{
    const char *mark = f->tools ? mark_of(f->calls) : NULL, *found = mark ? find_marker(r, mark) : NULL;
    if (f->tools && f->calls == CALLS_TAGGED) {
        const struct slice text = {(const uint8_t *)r->text + r->done, r->size - r->done};
        r->done = r->size;
        const bool good = calls_read(&r->calls, id, text, last, delta);
        r->count = r->calls.count;
        return good;
    }
    if (r->state == OUTPUT_PARSER_TEXT && mark) {
        // An answer that is an object is one call, or several.
        const bool object = f->calls == CALLS_PLAIN && !r->body && begins_with(r, "{", false) == 1;
        if (found) output_until(r, "content", without_space(r, (size_t)(found - r->text)), delta);
        if (found) r->done = (size_t)(found - r->text);
        if (found || object) r->state = OUTPUT_PARSER_CALLS;
    }
    if (r->state == OUTPUT_PARSER_CALLS) {
        if (last) read_calls(r, f, id, delta);
        return true;
    }
    const size_t before = r->done;
    output_until(r, "content", last || !mark ? r->size : surely_before(r, mark), delta);
    r->body |= r->done > before;
    return true;
}

// ---- channels ----

// <|channel|>NAME<|message|>, with "to=functions.TOOL" on either side of the name.
static void read_head(struct output_parser *r, const char *end)
{
    const char *head = r->text + r->done, *to = memmem(head, (size_t)(end - head), "to=functions.", 13);
    size_t size = 0;
    r->to = memmem(head, (size_t)(end - head), "<|channel|>analysis", 19) ? TO_THOUGHTS : TO_TEXT;
    if (to) {
        to += 13;
        while (to + size < end && to[size] != '<' && !is_space(to[size]) && size + 1 < sizeof r->tool) size++;
        memcpy(r->tool, to, size);
        r->tool[size] = 0;
        r->to = TO_TOOL;
    }
    r->done = (size_t)(end - r->text) + strlen("<|message|>");
    r->body = r->done;
    r->state = OUTPUT_PARSER_BODY;
}

// One message of an answer with several: thoughts, text for the user, or a tool call.
static bool pass_message(struct output_parser *r, const char *id, bool last, json_t *delta)
{
    if (r->state != OUTPUT_PARSER_BODY) {
        const char *head = find_marker(r, "<|message|>");
        if (head) read_head(r, head);
        if (!head && last && !find_marker(r, "<|channel|>")) output_until(r, "content", r->size, delta);
        return head != NULL;
    }
    const char *end = find_marker(r, "<|end|>"), *key = r->to == TO_THOUGHTS ? "reasoning_content" : "content";
    const size_t until = end ? (size_t)(end - r->text) : last ? r->size : surely_before(r, "<|end|>");
    if (r->to != TO_TOOL) output_until(r, key, until, delta);
    if (!end && !last) return false;
    if (r->to == TO_TOOL) {
        const struct slice name = {(const uint8_t *)r->tool, strlen(r->tool)},
                           arguments = {(const uint8_t *)r->text + r->body, without_space(r, until) - r->body};
        add_call(delta, call_json(id, r->count++, name, arguments));
    }
    r->done = end ? until + strlen("<|end|>") : r->size;
    r->state = OUTPUT_PARSER_HEAD;
    return end != NULL;
}

// ---- all ----

bool output_parser_add(struct output_parser *r, const struct answer_form *f, const char *id, struct slice text,
                       bool last, json_t *delta)
{
    if (!calls_hear(&r->text, &r->size, &r->capacity, text)) return false;
    if (!r->size) return true;
    if (f->calls == CALLS_CHANNEL) {
        while (pass_message(r, id, last, delta)) continue;
        return true;
    }
    while (r->state <= OUTPUT_PARSER_GAP)
        if (!parse_thoughts(r, f, last, delta)) return true;
    return parse_answer(r, f, id, last, delta);
}

bool output_parser_needed(const struct answer_form *f)
{
    return f->tools || f->thoughts || f->calls == CALLS_CHANNEL;
}

void output_parser_free(struct output_parser *r)
{
    calls_free(&r->calls);
    free(r->text);
    *r = (struct output_parser){0};
}
