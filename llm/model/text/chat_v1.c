// Each family has a function that writes the text around a message. Text is buffered until a control token, or the next
// message, ends it, because adjacent text must be split into words together.
#include "llm/model/text/chat_v1.h"

#include <stdlib.h>
#include <string.h>

const struct sampling_defaults chat_v1_usual = {.temperature = 1, .top_p = 1, .repeat = 1};

struct telling {
    const struct chat_v1 *chat;
    struct encoder *encoder;
    struct chat_tokens *out;
    uint8_t *text;
    size_t size, capacity;
    bool learned;
    enum core_err err;
};

struct chat_family {
    const char *name;
    void (*tell)(struct telling *t, const struct chat_message *m, size_t count, enum chat_answer answer);
    const char *begin, *open, *close, *end;  // control tokens; NULL: it has none
    const char *stops[CHAT_V1_STOPS];        // where a vocabulary has them
};

static struct slice of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

static bool is(struct slice text, const char *other)
{
    return text.size == strlen(other) && memcmp(text.data, other, text.size) == 0;
}

// ---- writing ----

static void put(struct telling *t, uint32_t token)
{
    if (!t->err && token != TOKEN_NONE) t->err = chat_tokens_append(t->out, &token, 1, t->learned);
}

static void flush(struct telling *t)
{
    const uint32_t *tokens;
    size_t count;
    if (t->err || t->size == 0) return;
    t->err = encoder_encode(t->encoder, (struct slice){t->text, t->size}, false, &tokens, &count);
    for (size_t i = 0; i < count && !t->err; i++) put(t, tokens[i]);
    t->size = 0;
}

static void control(struct telling *t, uint32_t token)
{
    flush(t);
    put(t, token);
}

static void learn(struct telling *t, bool learned)
{
    flush(t);
    t->learned = learned;
}

static void say(struct telling *t, struct slice text)
{
    if (t->err || text.size == 0) return;
    if (text.size > t->capacity - t->size) {
        const size_t capacity = 2 * (t->size + text.size);
        uint8_t *grown = realloc(t->text, capacity);
        if (!grown) {
            t->err = CORE_ERR_NO_MEMORY;
            return;
        }
        t->text = grown;
        t->capacity = capacity;
    }
    memcpy(t->text + t->size, text.data, text.size);
    t->size += text.size;
}

static bool is_space(uint8_t byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

static struct slice trimmed(struct slice text, bool lines_only)
{
    while (text.size > 0 && (lines_only ? text.data[0] == '\n' : is_space(text.data[0]))) {
        text.data++;
        text.size--;
    }
    while (!lines_only && text.size > 0 && is_space(text.data[text.size - 1])) text.size--;
    return text;
}

// ---- ChatML: <|im_start|>role\ncontent<|im_end|>\n ----

static void chatml_open(struct telling *t, struct slice role)
{
    control(t, t->chat->open);
    say(t, role);
    say(t, of("\n"));
}

static void chatml_close(struct telling *t)
{
    control(t, t->chat->close);
    learn(t, false);
    say(t, of("\n"));
}

static void chatml(struct telling *t, const struct chat_message *m, size_t count, enum chat_answer answer)
{
    if (t->chat->system.size > 0 && (count == 0 || !is(m[0].role, "system"))) {
        chatml_open(t, of("system"));
        say(t, t->chat->system);
        chatml_close(t);
    }
    for (size_t i = 0; i < count; i++) {
        chatml_open(t, m[i].role);
        if (is(m[i].role, "assistant")) learn(t, true);
        say(t, m[i].content);
        chatml_close(t);
    }
    if (answer) chatml_open(t, of("assistant"));
}

// ---- Qwen 3: ChatML, and an answer to the last question begins with what was thought ----

static const uint8_t *find_text(struct slice text, const char *what, bool last)
{
    if (text.size == 0) return NULL;
    const uint8_t *found = NULL, *at = text.data, *end = text.data + text.size;
    while (at < end && (at = memmem(at, (size_t)(end - at), what, strlen(what))) != NULL) {
        found = at++;
        if (!last) break;
    }
    return found;
}

static void qwen3_answer(struct telling *t, struct slice content, bool after_question, bool last)
{
    struct slice thought = {0};
    const uint8_t *first = find_text(content, "</think>", false), *behind = find_text(content, "</think>", true);
    if (first) {
        thought = (struct slice){content.data, (size_t)(first - content.data)};
        const uint8_t *begin = find_text(thought, "<think>", true);
        if (begin) thought = (struct slice){begin + 7, (size_t)(first - begin) - 7};
        thought = trimmed(thought, true);
        while (thought.size > 0 && thought.data[thought.size - 1] == '\n') thought.size--;
        behind += 8;
        content = trimmed((struct slice){behind, (size_t)(content.data + content.size - behind)}, true);
    }
    if (after_question && (last || thought.size > 0)) {
        say(t, of("<think>\n"));
        say(t, thought);
        say(t, of("\n</think>\n\n"));
        content = trimmed(content, true);
    }
    say(t, content);
}

// Tool results are also in user messages.
static bool asks(const struct chat_message *m)
{
    static const char open[] = "<tool_response>", close[] = "</tool_response>";
    const size_t begin = sizeof open - 1, end = sizeof close - 1;
    const struct slice text = m->content;
    return is(m->role, "user") && !(text.size >= begin + end && memcmp(text.data, open, begin) == 0 &&
                                    memcmp(text.data + text.size - end, close, end) == 0);
}

static void qwen3(struct telling *t, const struct chat_message *m, size_t count, enum chat_answer answer)
{
    size_t question = count;
    for (size_t i = 0; i < count; i++)
        if (asks(&m[i])) question = i;
    if (question == count) question = count ? count - 1 : 0;  // as the template has it
    for (size_t i = 0; i < count && !t->err; i++) {
        const bool learned = is(m[i].role, "assistant");
        if (!learned && !is(m[i].role, "user") && !is(m[i].role, "system")) t->err = CORE_ERR_UNSUPPORTED;
        chatml_open(t, m[i].role);
        if (learned) {
            learn(t, true);
            qwen3_answer(t, m[i].content, i > question, i + 1 == count);
        } else {
            say(t, m[i].content);
        }
        chatml_close(t);
    }
    if (answer) chatml_open(t, of("assistant"));
    if (answer == CHAT_ANSWER_AT_ONCE && t->chat->thinks) say(t, of("<think>\n\n</think>\n\n"));
}

// ---- Llama 3: <|start_header_id|>role<|end_header_id|>\n\ncontent<|eot_id|> ----

static void llama3_open(struct telling *t, struct slice role)
{
    control(t, t->chat->open);
    say(t, role);
    control(t, t->chat->close);
    say(t, of("\n\n"));
}

static void llama3(struct telling *t, const struct chat_message *m, size_t count, enum chat_answer answer)
{
    control(t, t->chat->begin);
    const bool given = count > 0 && is(m[0].role, "system");
    // From 3.1 on every text begins with these dates.
    if (t->chat->system.size > 0) {
        llama3_open(t, of("system"));
        say(t, t->chat->system);
        if (given) say(t, trimmed(m[0].content, false));
        control(t, t->chat->end);
    }
    for (size_t i = t->chat->system.size > 0 && given; i < count; i++) {
        llama3_open(t, m[i].role);
        if (is(m[i].role, "assistant")) learn(t, true);
        say(t, trimmed(m[i].content, false));
        control(t, t->chat->end);
        learn(t, false);
    }
    if (answer) llama3_open(t, of("assistant"));
}

// ---- Mistral (tekken): [INST]question[/INST]answer</s>, what the system says before the last question ----

static void mistral(struct telling *t, const struct chat_message *m, size_t count, enum chat_answer answer)
{
    (void)answer;  // a question opens its answer
    const bool system = count > 0 && is(m[0].role, "system");
    size_t question = 0;
    for (size_t i = 0; i < count; i++)
        if (is(m[i].role, "user")) question = i;
    control(t, t->chat->begin);
    for (size_t i = system; i < count && !t->err; i++) {
        if (is(m[i].role, "user")) {
            control(t, t->chat->open);
            if (system && i == question) {
                say(t, m[0].content);
                say(t, of("\n\n"));
            }
            say(t, m[i].content);
            control(t, t->chat->close);
        } else if (is(m[i].role, "assistant")) {
            learn(t, true);
            say(t, m[i].content);
            control(t, t->chat->end);
            learn(t, false);
        } else {
            t->err = CORE_ERR_UNSUPPORTED;
        }
    }
}

// ---- recognising ----

enum family { CHATML, LLAMA3, QWEN3, MISTRAL, FAMILIES };
static const struct chat_family families[FAMILIES] = {
    [CHATML] = {"chatml", chatml, NULL, "<|im_start|>", "<|im_end|>", NULL, {"<|im_end|>", "<|endoftext|>"}},
    [LLAMA3] = {"llama3",
                llama3,
                "<|begin_of_text|>",
                "<|start_header_id|>",
                "<|end_header_id|>",
                "<|eot_id|>",
                {"<|eot_id|>", "<|end_of_text|>", "<|eom_id|>"}},
    [QWEN3] = {"qwen3", qwen3, NULL, "<|im_start|>", "<|im_end|>", NULL, {"<|im_end|>", "<|endoftext|>"}},
    [MISTRAL] = {"mistral", mistral, "<s>", "[INST]", "[/INST]", "</s>", {"</s>"}},
};

static enum family recognise(struct slice template)
{
    if (find_text(template, "<|start_header_id|>", false)) return LLAMA3;
    if (find_text(template, "last_query_index", false)) return QWEN3;
    if (find_text(template, "<|im_start|>", false))
        return find_text(template, "enable_thinking", false) ? FAMILIES : CHATML;
    return find_text(template, "[INST]", false) && !find_text(template, "[SYSTEM_PROMPT]", false) ? MISTRAL : FAMILIES;
}

// Default system message of a ChatML template: the first constant text between its marks.
static struct slice own_system(struct slice template)
{
    static const char mark[] = "<|im_start|>system";
    const uint8_t *end = template.data + template.size;
    for (const uint8_t *at; (at = find_text(template, mark, false)) != NULL;) {
        at += sizeof mark - 1;
        template = (struct slice){at, (size_t)(end - at)};
        at += at < end && *at == '\n' ? 1 : end - at > 2 && at[0] == '\\' && at[1] == 'n' ? 2 : 0;
        const struct slice rest = {at, (size_t)(end - at)};
        const uint8_t *close = find_text(rest, "<|im_end|>", false);
        if (!close) break;
        const struct slice said = {at, (size_t)(close - at)};
        if (!memchr(said.data, '\'', said.size) && !memchr(said.data, '"', said.size) && !find_text(said, "{{", false))
            return said;
    }
    return (struct slice){0};
}

static uint32_t token_of(const struct tokenizer *t, const char *name)
{
    return name ? tokenizer_control(t, name) : TOKEN_NONE;
}

bool chat_v1_open(struct chat_v1 *c, struct slice template, const struct tokenizer *t)
{
    *c = (struct chat_v1){.tokenizer = t};
    const enum family family = recognise(template);
    if (family == FAMILIES) return false;
    const struct chat_family *f = c->family = &families[family];
    c->begin = token_of(t, f->begin);
    c->open = token_of(t, f->open);
    c->close = token_of(t, f->close);
    c->end = token_of(t, f->end);
    for (int i = 0; i < CHAT_V1_STOPS; i++) c->stops[i] = token_of(t, f->stops[i]);
    c->tools = (family == CHATML || family == QWEN3) && find_text(template, "<tools>", false) &&
               find_text(template, "<tool_call>", false);
    c->thinks = family == QWEN3 && find_text(template, "enable_thinking", false);
    if (family == CHATML) c->system = own_system(template);
    if (family == LLAMA3 && find_text(template, "Cutting Knowledge Date", false))
        c->system = of("Cutting Knowledge Date: December 2023\nToday Date: 26 Jul 2024\n\n");
    return c->open != TOKEN_NONE && c->close != TOKEN_NONE && (!f->end || c->end != TOKEN_NONE);
}

enum core_err chat_v1_encode(const struct chat_v1 *c, const struct chat_message *messages, size_t count,
                             enum chat_answer answer, struct chat_tokens *out)
{
    size_t size = 0;
    for (size_t i = 0; i < count; i++) size += messages[i].content.size;
    struct telling t = {.chat = c, .encoder = encoder_new(c->tokenizer, size), .out = out};
    if (!t.encoder) return CORE_ERR_NO_MEMORY;
    c->family->tell(&t, messages, count, answer);
    flush(&t);
    encoder_free(t.encoder);
    free(t.text);
    return t.err;
}
