#include "llm/model/text/chat_habits.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/files/error_text.h"

enum { FORMS = 4 };  // of calls in a message: arguments as an object or a text, beside no content or an empty one

// Our test messages and tools. The words searched for in the output are unlike anything in templates.
#define QUESTION "{\"role\":\"user\",\"content\":\"Zq1\"}"
#define ANSWER   "{\"role\":\"assistant\",\"content\":\"Zq2\"}"
#define TOOL                                                                                                           \
    "[{\"type\":\"function\",\"function\":{\"name\":\"zq_tool\",\"description\":\"Zq3\",\"parameters\":{\"type\":"     \
    "\"object\",\"properties\":{\"zq_key\":{\"type\":\"string\",\"description\":\"Zq4\"}},\"required\":[\"zq_key\"]}}" \
    "}]"
#define CALL(content, arguments)                                                                       \
    "[" QUESTION ",{\"role\":\"assistant\",\"content\":" content                                       \
    ",\"tool_calls\":[{\"id\":\"zqcall001\",\"type\":\"function\",\"function\":{\"name\":\"zq_tool\"," \
    "\"arguments\":" arguments                                                                         \
    "}}]},{\"role\":\"tool\",\"tool_call_id\":\"zqcall001\",\"name\":\"zq_tool\",\"content\":\"Zq5\"}]"

static bool has(const struct jinja_text *t, const char *what)
{
    return t->size && memmem(t->text, t->size, what, strlen(what)) != NULL;
}

// The text after the user's message.
static struct jinja_text rest_of(const struct jinja_text *t)
{
    struct jinja_text rest = *t;
    const uint8_t *at = rest.size ? memmem(t->text, t->size, "Zq1", 3) : NULL;
    if (at)
        rest =
            (struct jinja_text){t->text + (at - t->text), t->marks + (at - t->text), t->size - (size_t)(at - t->text)};
    return rest;
}

// False: the template refuses these messages.
static bool ask(const struct chat *c, const char *messages, const char *tools, enum chat_answer answer,
                struct jinja_text *out, char *why)
{
    json_t *list = json_loads(messages, 0, NULL), *told = tools ? json_loads(tools, 0, NULL) : NULL;
    const struct chat_talk talk = {.messages = list, .tools = told, .answer = answer};
    const bool good = chat_write(c, &talk, out, why) == CORE_ERR_OK;
    json_decref(list);
    json_decref(told);
    return good;
}

size_t chat_whole_marks(const uint8_t *text, size_t size)
{
    for (size_t at = size; at-- > 0 && text[at] != '>';)
        if (text[at] == '<') return at;
    return size;
}

static bool is_letter(uint8_t byte)
{
    return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z');
}

// The generation prompt that the template adds.
static enum core_err find_opening(struct chat *c, const struct jinja_text *asked)
{
    struct jinja_text plain;
    char why[CONFIG_WHY_SIZE];
    size_t same = 0;
    if (!ask(c, "[" QUESTION "]", NULL, CHAT_NO_ANSWER, &plain, why)) return CORE_ERR_OK;
    while (same < plain.size && same < asked->size && plain.text[same] == asked->text[same]) same++;
    same = chat_whole_marks(asked->text, same);
    c->habits.opens_size = asked->size - same;
    c->habits.opens = malloc(c->habits.opens_size + 1);
    jinja_text_free(&plain);
    if (!c->habits.opens) return CORE_ERR_NO_MEMORY;
    memcpy(c->habits.opens, asked->text + same, c->habits.opens_size);
    c->habits.anchor = c->habits.opens_size;
    for (size_t at = 0, size; at < c->habits.opens_size; at++) {
        const struct slice rest = {c->habits.opens + at, c->habits.opens_size - at};
        const uint32_t token = tokenizer_special(c->tokenizer, rest, &size);
        if (token == TOKEN_NONE || !tokenizer_is_control(c->tokenizer, token)) continue;
        // Text between two marks belongs to the first: <|im_start|>assistant.
        c->habits.anchor = at + size;
        while (c->habits.anchor < c->habits.opens_size && is_letter(c->habits.opens[c->habits.anchor]))
            c->habits.anchor++;
        break;
    }
    return CORE_ERR_OK;
}

// The first control token behind an answer that another question follows.
static uint32_t find_closing(const struct chat *c)
{
    struct jinja_text text;
    char why[CONFIG_WHY_SIZE];
    uint32_t found = TOKEN_NONE;
    if (!ask(c, "[" QUESTION "," ANSWER "," QUESTION "]", NULL, CHAT_NO_ANSWER, &text, why)) return TOKEN_NONE;
    const uint8_t *said = memmem(text.text, text.size, "Zq2", 3);
    for (size_t at = said ? (size_t)(said - text.text) + 3 : text.size, size; at < text.size && found == TOKEN_NONE;
         at++) {
        const uint32_t token = tokenizer_special(c->tokenizer, (struct slice){text.text + at, text.size - at}, &size);
        if (token != TOKEN_NONE && tokenizer_is_control(c->tokenizer, token)) found = token;
        if (text.marks[at] & JINJA_GIVEN) break;
    }
    jinja_text_free(&text);
    return found;
}

static void add_stop(struct chat *c, uint32_t token)
{
    int i = 0;
    while (i < CHAT_STOPS && c->stops[i] != TOKEN_NONE && c->stops[i] != token) i++;
    if (i < CHAT_STOPS) c->stops[i] = token;
}

// Ends by their names: a template shows one, and models that call tools have others. Templates that version 1 knows
// have its own, so that its receipts hold.
static void find_stops(struct chat *c)
{
    static const char *const names[] = {"<|im_end|>",    "<|endoftext|>", "<|eot_id|>",     "<|end_of_text|>",
                                        "<|eom_id|>",    "</s>",          "<|return|>",     "<|call|>",
                                        "<end_of_turn>", "<turn|>",       "<|observation|>"};
    // Where answers have channels, a thought ends as one does among the messages.
    const bool channels = tokenizer_control(c->tokenizer, "<|return|>") != TOKEN_NONE;
    for (int i = 0; i < CHAT_STOPS; i++) c->stops[i] = TOKEN_NONE;
    for (int i = 0; i < CHAT_V1_STOPS && c->has_v1; i++) add_stop(c, c->v1.stops[i]);
    if (!channels) add_stop(c, c->habits.closes);
    for (size_t i = 0; i < sizeof names / sizeof *names && !c->has_v1; i++)
        add_stop(c, tokenizer_control(c->tokenizer, names[i]));
}

static enum chat_calls calls_in(const struct jinja_text *t)
{
    if (has(t, "<tool_call>\n{\"name\": \"zq_tool\", \"arguments\": {")) return CALLS_TAGGED;
    if (has(t, "<tool_call>\n<function=zq_tool>\n<parameter=zq_key>")) return CALLS_NESTED;
    if (has(t, "[TOOL_CALLS]")) return CALLS_LISTED;
    if (has(t, "to=functions.zq_tool")) return CALLS_CHANNEL;
    if (has(t, "call:zq_tool{")) return CALLS_BRACED;
    return has(t, "{\"name\": \"zq_tool\", \"parameters\": {\"zq_key\"") ? CALLS_PLAIN : CALLS_UNKNOWN;
}

// The first form of a message with a call that the template writes as a call, not as Python's or twice as JSON.
static void find_calls(struct chat *c)
{
    static const char *const forms[FORMS] = {CALL("null", "{\"zq_key\":\"Zq6\"}"), CALL("\"\"", "{\"zq_key\":\"Zq6\"}"),
                                             CALL("null", "\"{\\\"zq_key\\\": \\\"Zq6\\\"}\""),
                                             CALL("\"\"", "\"{\\\"zq_key\\\": \\\"Zq6\\\"}\"")};
    struct chat_habits *h = &c->habits;
    for (int i = 0; i < FORMS && !h->writes_calls; i++) {
        struct jinja_text text;
        char why[CONFIG_WHY_SIZE];
        if (!ask(c, forms[i], TOOL, CHAT_ANSWER, &text, why)) continue;
        const struct jinja_text rest = rest_of(&text);
        if (has(&rest, "Zq6") && !has(&rest, "'zq_key'") && !has(&rest, "\\\"zq_key")) {
            h->writes_calls = true;
            h->calls = calls_in(&rest);
            h->arguments_text = i >= 2;
            h->content_text = i % 2 == 1;
        }
        jinja_text_free(&text);
    }
}

// The marks of thoughts that the template itself speaks of, and all control tokens among an answer's marks.
static void find_marks(struct chat *c, struct slice template)
{
    static const struct chat_marks known[] = {
        {"<|channel>thought", "<channel|>"},      {"[THINK]", "[/THINK]"},
        {"<seed:think>", "</seed:think>"},        {"<|START_THINKING|>", "<|END_THINKING|>"},
        {"<|inner_prefix|>", "<|inner_suffix|>"}, {"<think>", "</think>"}};
    static const char *const names[] = {"<think>",
                                        "</think>",
                                        "[THINK]",
                                        "[/THINK]",
                                        "<seed:think>",
                                        "</seed:think>",
                                        "<|START_THINKING|>",
                                        "<|END_THINKING|>",
                                        "<|inner_prefix|>",
                                        "<|inner_suffix|>",
                                        "<|channel>",
                                        "<channel|>",
                                        "<|tool_call>",
                                        "<tool_call|>",
                                        "<|\"|>",
                                        "[TOOL_CALLS]",
                                        "[ARGS]",
                                        "[CALL_ID]",
                                        "<tool_call>",
                                        "</tool_call>",
                                        "<|python_tag|>",
                                        "<|channel|>",
                                        "<|message|>",
                                        "<|constrain|>",
                                        "<|start|>",
                                        "<|end|>"};
    int shown = 0;
    for (size_t i = 0; i < sizeof known / sizeof *known && !c->habits.thoughts; i++)
        if (memmem(template.data, template.size, known[i].open, strlen(known[i].open))) c->habits.thoughts = &known[i];
    for (int i = 0; i < CHAT_SHOWN; i++) c->habits.shown[i] = TOKEN_NONE;
    for (size_t i = 0; i < sizeof names / sizeof *names && shown < CHAT_SHOWN; i++) {
        const uint32_t token = tokenizer_control(c->tokenizer, names[i]);
        const bool spoken = memmem(template.data, template.size, names[i], strlen(names[i])) != NULL;
        if (token != TOKEN_NONE && spoken && !chat_stops(c, token)) c->habits.shown[shown++] = token;
    }
}

enum core_err chat_find_habits(struct chat *c, struct slice template, char *why)
{
    struct jinja_text asked, told;
    char other[CONFIG_WHY_SIZE];
    if (!ask(c, "[" QUESTION "]", NULL, CHAT_ANSWER, &asked, why)) {
        c->habits.tools_listed = true;
        if (!ask(c, "[" QUESTION "]", NULL, CHAT_ANSWER, &asked, other)) return CORE_ERR_UNSUPPORTED;
    }
    const bool said = has(&asked, "Zq1");
    enum core_err err = find_opening(c, &asked);
    jinja_text_free(&asked);
    if (!said) return error_text_say(why, CORE_ERR_UNSUPPORTED, "its chat template drops the user's message");
    c->habits.closes = find_closing(c);
    c->habits.developer = memmem(template.data, template.size, "developer", 9) != NULL;
    find_stops(c);
    if (ask(c, "[" QUESTION "]", TOOL, CHAT_ANSWER, &told, other)) {
        c->habits.tools = has(&told, "zq_tool");
        jinja_text_free(&told);
    }
    find_calls(c);
    find_marks(c, template);
    return err;
}
