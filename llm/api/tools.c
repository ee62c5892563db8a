#include "llm/api/tools.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/schema.h"
#include "llm/model/files/json.h"

static const char opens[] = "<tool_call>", closes[] = "}\n</tool_call>", begins[] = "\n{\"name\": \"",
                  between[] = "\", \"arguments\": ";

// ---- requests ----

// OpenAI allows 64 letters, digits, _ and -, Anthropic 128, MCP dots and slashes as well, and Ollama any text. Whatever
// API a client speaks, its tools may come from one with a wider limit, so the only names refused are those that models
// can't write, because a bracket, a quote or a space ends a name in one of their forms.
static bool is_name(const json_t *name)
{
    const struct slice text = json_slice(name);
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] <= ' ' || text.data[i] == 0x7f || strchr("\"\\<>[]{}", text.data[i])) return false;
    return text.size > 0 && text.size <= TOOLS_NAME_MAX;
}

// Texts without `opens`, which may end anywhere; behind it `inside` follows.
static uint32_t free_text(struct grammar *g, uint32_t inside)
{
    enum { LENGTH = sizeof opens - 1 };
    uint32_t tables[LENGTH], at[LENGTH + 1];
    for (int i = 0; i < LENGTH; i++) {
        tables[i] = grammar_table(g);
        at[i] = grammar_either(g, GRAMMAR_RETURN, grammar_look(g, tables[i]));
    }
    at[LENGTH] = inside;
    for (int i = 0; i < LENGTH; i++) {
        uint32_t *t = g->tables[tables[i]];
        for (int byte = 0; byte < 256; byte++) t[byte] = at[0];
        t['<'] = at[1];
        t[(uint8_t)opens[i]] = at[i + 1];
    }
    return at[0];
}

// Behind `opens`: a call of any tool that is wished, and `next`. `any`: with any arguments. False, with `why`.
static bool add_calls(struct schemas *s, struct grammar *g, const struct tools_settings *w, bool any, uint32_t next,
                      uint32_t *out, struct request_error *why)
{
    const json_t *tool;
    size_t i;
    *out = GRAMMAR_NEVER;
    json_array_foreach(w->tools, i, tool)
    {
        char field[96];
        const size_t place = w->places ? w->places[i] : i;
        const json_t *function = json_object_get(tool, "function"), *form = json_object_get(function, "parameters");
        const char *name = json_string_value(json_object_get(function, "name"));
        snprintf(field, sizeof field, "tools[%zu].%s", place, w->name);
        if (!is_name(json_object_get(function, "name")))
            return request_wrong(why, field,
                                 "a string of 1 to 256 bytes without spaces, quotes, \\, <, >, [, ], { or }");
        if (w->only && strcmp(name, w->only) != 0) continue;
        snprintf(field, sizeof field, "tools[%zu].%s", place, w->form);
        const uint32_t rule = schemas_rule(s, any || json_is_null(form) ? NULL : form, field,
                                           json_is_true(json_object_get(function, "strict")));
        const uint32_t arguments = grammar_text(g, between, grammar_call(g, rule, grammar_text(g, closes, next)));
        *out = grammar_either(g, grammar_text(g, begins, grammar_text(g, name, arguments)), *out);
    }
    return *out != GRAMMAR_NEVER || why->status || g->err ||
           request_refuse(why, 400, "tool_choice", NULL, "unknown tool '%.64s'", w->only ? w->only : "");
}

// An answer that must have a form has that one, or calls.
static bool make_grammar(struct request *r, const struct tools_settings *w, bool any, struct request_error *why)
{
    const uint32_t form = r->grammar_field ? r->grammar->start : GRAMMAR_NEVER;
    if (!r->grammar_field) r->grammar = grammar_new();
    struct grammar *g = r->grammar;
    struct schemas *s = schemas_open(g, "tools", r->ignored, why);
    if (!s) return false;
    const uint32_t next = w->several ? grammar_loop(g, GRAMMAR_RETURN) : GRAMMAR_RETURN;
    uint32_t inside;
    bool good = add_calls(s, g, w, any, next, &inside, why);
    if (good && w->several) grammar_join(g, next, grammar_text(g, "\n", grammar_text(g, opens, inside)));
    if (good && w->text && !r->grammar_field)
        good = schemas_finish(s, free_text(g, inside));
    else if (good)
        good = schemas_finish(s, grammar_either(g, grammar_text(g, opens, inside), w->text ? form : GRAMMAR_NEVER));
    r->newer_form |= schemas_are_newer(s);
    schemas_close(s);
    return good;
}

bool tools_have_strict(const json_t *tools)
{
    const json_t *tool;
    size_t i;
    json_array_foreach(
        tools, i, tool) if (json_is_true(json_object_get(json_object_get(tool, "function"), "strict"))) return true;
    return false;
}

bool tools_take(struct request *r, const struct tools_settings *w, struct request_error *why)
{
    if (json_array_size(w->tools) > TOOLS_MAX) return request_wrong(why, "tools", "a list of at most 512 tools");
    if (json_array_size(w->tools) == 0)
        return w->text || request_refuse(why, 400, "tool_choice", NULL, "'tool_choice' needs 'tools'");
    if (!w->calls) return true;
    r->tools = w->tools;
    r->must_call = !w->text;
    r->only_tool = w->only;
    r->one_call = !w->several;
    char ignored[REQUEST_IGNORED_SIZE];
    memcpy(ignored, r->ignored, sizeof ignored);
    if (make_grammar(r, w, false, why)) return true;
    // All schemas together may be more than a grammar holds: agents bring many tools, and check arguments themselves.
    if (r->grammar_field || !r->grammar || r->grammar->err != CORE_ERR_TOO_LARGE || tools_have_strict(w->tools))
        return false;
    grammar_free(r->grammar);
    memcpy(r->ignored, ignored, sizeof ignored);
    request_ignore(r->ignored, "tools");
    return make_grammar(r, w, true, why);
}

static bool read_choice(const json_t *choice, struct tools_settings *w, struct request_error *why)
{
    const char *text = json_string_value(choice);
    if (!choice || json_is_null(choice) || (text && strcmp(text, "auto") == 0)) return true;
    if (text && strcmp(text, "none") == 0) {
        w->calls = false;
        return true;
    }
    w->text = false;
    w->only = json_string_value(json_object_get(json_object_get(choice, "function"), "name"));
    if (w->only || (text && strcmp(text, "required") == 0)) return true;
    return request_wrong(why, "tool_choice", "none, auto, required or a function's name");
}

bool tools_read(struct request *r, struct request_error *why)
{
    struct tools_settings w = {.tools = json_object_get(r->body, "tools"),
                               .text = true,
                               .calls = true,
                               .several = !json_is_false(json_object_get(r->body, "parallel_tool_calls")),
                               .name = "function.name",
                               .form = "function.parameters"};
    if (!request_is_chat(r->kind)) return true;
    if (!read_choice(json_object_get(r->body, "tool_choice"), &w, why)) return false;
    if (w.tools && !json_is_null(w.tools) && !json_is_array(w.tools))
        return request_wrong(why, "tools", "a list of tools");
    return tools_take(r, &w, why);
}

bool tools_read_as(struct request *r, const struct tools_form *form, struct request_error *why)
{
    const json_t *tools = json_object_get(r->body, "tools"), *tool;
    json_t *list = request_keep(r, json_array());
    uint16_t places[TOOLS_MAX];
    struct tools_settings w = {.tools = list,
                               .text = true,
                               .calls = true,
                               .several = !json_is_false(json_object_get(r->body, "parallel_tool_calls")),
                               .name = "name",
                               .form = form->schema,
                               .places = places};
    size_t i;
    if (tools && !json_is_null(tools) && !json_is_array(tools)) return request_wrong(why, "tools", "a list of tools");
    if (json_array_size(tools) > TOOLS_MAX) return request_wrong(why, "tools", "a list of at most 512 tools");
    json_array_foreach(tools, i, tool)
    {
        json_t *function = form->function(tool);
        if (!function) continue;
        places[json_array_size(list)] = (uint16_t)i;
        if (json_array_append_new(list, json_pack("{s:s, s:o}", "type", "function", "function", function)))
            return request_refuse(why, 503, "tools", NULL, "out of memory for the request");
    }
    return form->choice(json_object_get(r->body, "tool_choice"), &w, why) && tools_take(r, &w, why);
}

char *tools_tell(const struct request *r, struct slice system, size_t *size)
{
    char *data;
    const json_t *tool;
    size_t i;
    FILE *out = open_memstream(&data, size);
    if (!out) return NULL;
    if (system.size) fwrite(system.data, 1, system.size, out);
    fprintf(out,
            "%s# Tools\n\nYou may call one or more functions to assist with the user query.\n\nYou are provided with "
            "function signatures within <tools></tools> XML tags:\n<tools>",
            system.size ? "\n\n" : "");
    bool good = true;
    json_array_foreach(r->tools, i, tool)
    {
        char *text = json_dumps(tool, 0);
        good = good && text;
        if (text) fprintf(out, "\n%s", text);
        free(text);
    }
    fprintf(out, "\n</tools>\n\nFor each function call, return a json object with function name and arguments within "
                 "<tool_call></tool_call> XML tags:\n<tool_call>\n{\"name\": <function-name>, \"arguments\": "
                 "<args-json-object>}\n</tool_call>");
    if (fclose(out) == 0 && good) return data;
    free(data);
    return NULL;
}

// ---- answers ----

static void say_text(struct calls *c, size_t until, json_t *delta)
{
    if (until > c->done)
        json_object_set_new(delta, "content", json_stringn_nocheck(c->text + c->done, until - c->done));
    if (until > c->done) c->done = until;
}

// Text that can't be the beginning of a call, nor the space before one.
static size_t surely_text(const struct calls *c)
{
    size_t end = c->size;
    for (size_t n = sizeof opens - 1; n > 0; n--)
        if (n <= end - c->done && memcmp(c->text + end - n, opens, n) == 0) {
            end -= n;
            break;
        }
    while (end > c->done && strchr(" \n", c->text[end - 1])) end--;
    return end;
}

json_t *calls_list(json_t *delta)
{
    json_t *list = json_object_get(delta, "tool_calls");
    if (!list && !json_object_set_new(delta, "tool_calls", json_array())) list = json_object_get(delta, "tool_calls");
    return list;
}

// The entry of the call that is being written, in this piece.
static json_t *entry(const struct calls *c, json_t *delta)
{
    json_t *list = calls_list(delta);
    json_t *last = json_array_get(list, json_array_size(list) - 1);
    if (last && json_integer_value(json_object_get(last, "index")) == c->count - 1) return last;
    last = json_pack("{s:i, s:{s:s}}", "index", (int)c->count - 1, "function", "arguments", "");
    json_array_append_new(list, last);
    return last;
}

static void say_name(struct calls *c, const char *id, size_t from, size_t until, json_t *delta)
{
    char call[64];
    c->count++;
    json_t *e = entry(c, delta);
    snprintf(call, sizeof call, "call_%s_%u", id, c->count - 1);
    json_object_set_new(e, "id", json_string(call));
    json_object_set_new(e, "type", json_string("function"));
    json_object_set_new(json_object_get(e, "function"), "name", json_stringn(c->text + from, until - from));
}

static void say_arguments(struct calls *c, size_t until, json_t *delta)
{
    if (until <= c->done) return;
    json_t *function = json_object_get(entry(c, delta), "function");
    const json_t *before = json_object_get(function, "arguments");
    const size_t had = json_string_length(before), more = until - c->done;
    char *all = malloc(had + more + 1);
    if (all) {
        memcpy(all, json_string_value(before), had);
        memcpy(all + had, c->text + c->done, more);
        json_object_set_new(function, "arguments", json_stringn_nocheck(all, had + more));
        c->done = until;
    }
    free(all);
}

// Whether the last byte is the brace that ends a call, and none of its arguments.
static bool ends_call(const struct calls *c)
{
    int depth = 0;
    bool quoted = false;
    for (size_t i = c->arguments; i < c->size; i++) {
        const char byte = c->text[i];
        if (quoted && byte == '\\') i++;
        if (byte == '"') quoted = !quoted;
        if (!quoted) depth += (byte == '{') - (byte == '}');
    }
    return depth < 0;
}

static const char *find_call_text(const struct calls *c, const char *what)
{
    return memmem(c->text + c->done, c->size - c->done, what, strlen(what));
}

// One step of its way through the text. False: more has to be written first.
static bool go_on(struct calls *c, const char *id, bool last, json_t *delta)
{
    const char *found;
    switch (c->state) {
    case CALLS_TEXT:
        found = find_call_text(c, opens);
        if (!found) {
            say_text(c, last ? c->size : surely_text(c), delta);
            return false;
        }
        size_t end = (size_t)(found - c->text);
        while (end > c->done && strchr(" \n", c->text[end - 1])) end--;
        say_text(c, end, delta);
        c->done = (size_t)(found - c->text) + strlen(opens);
        c->state = CALLS_NAME;
        return true;
    case CALLS_NAME:
        found = find_call_text(c, between);
        if (!found) return false;
        say_name(c, id, c->done + strlen(begins), (size_t)(found - c->text), delta);
        c->done = (size_t)(found - c->text) + strlen(between);
        c->arguments = c->done;
        c->state = CALLS_ARGUMENTS;
        return true;
    case CALLS_ARGUMENTS:
        // Lines end only behind a call; its last brace isn't the arguments', and may be the last byte so far.
        found = find_call_text(c, "\n");
        size_t until = found ? (size_t)(found - c->text) - 1 : c->size;
        if (!found && c->text[until - 1] == '}' && (!last || ends_call(c))) until--;
        say_arguments(c, until, delta);
        if (found) c->state = CALLS_BETWEEN;
        return found != NULL;
    case CALLS_BETWEEN:
        found = find_call_text(c, opens);
        if (!found) return false;
        c->done = (size_t)(found - c->text) + strlen(opens);
        c->state = CALLS_NAME;
        return true;
    }
    return false;
}

bool calls_hear(char **text, size_t *size, size_t *capacity, struct slice more)
{
    if (*size + more.size > *capacity) {
        const size_t room = 2 * (*size + more.size);
        char *grown = realloc(*text, room);
        if (!grown) return false;
        *text = grown;
        *capacity = room;
    }
    if (more.size) memcpy(*text + *size, more.data, more.size);
    *size += more.size;
    return true;
}

bool calls_read(struct calls *c, const char *id, struct slice text, bool last, json_t *delta)
{
    if (!calls_hear(&c->text, &c->size, &c->capacity, text)) return false;
    while (c->size && go_on(c, id, last, delta)) continue;
    return true;
}

void calls_free(struct calls *c)
{
    free(c->text);
    *c = (struct calls){0};
}
