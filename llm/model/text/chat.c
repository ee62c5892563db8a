#include "llm/model/text/chat.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/files/gguf.h"
#include "llm/model/files/error_text.h"
#include "llm/model/files/json.h"
#include "llm/model/text/chat_habits.h"
#include "llm/model/text/chat_v1.h"
#include "llm/model/text/documents.h"
#include "core/utf8.h"

enum { DAY_S = 1721952000 };  // 26 July 2024, on which Llama's templates fall back

static struct slice of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

// ---- opening ----

// The tokens that templates know by their names, as texts.
static json_t *own_tokens(const struct gguf *file, const struct tokenizer *t)
{
    static const char *const names[][2] = {{"bos_token", "tokenizer.ggml.bos_token_id"},
                                           {"eos_token", "tokenizer.ggml.eos_token_id"},
                                           {"unk_token", "tokenizer.ggml.unknown_token_id"},
                                           {"pad_token", "tokenizer.ggml.padding_token_id"}};
    json_t *own = json_object();
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        uint8_t text[VOCABULARY_ADDED_MAX];
        uint64_t token;
        if (!gguf_whole(file, names[i][1], &token) || token >= tokenizer_count(t)) continue;
        const size_t size = tokenizer_piece(t, (uint32_t)token, text, sizeof text);
        if (size <= sizeof text) json_object_set_new(own, names[i][0], json_stringn((char *)text, size));
    }
    return own;
}

// The program's control tokens must be the vocabulary's.
static enum core_err check_tokens(const struct chat *c, const char *name, char *why)
{
    static const char *const needed[][2] = {{"chatml", "<|im_start|>"},
                                            {"chatml", "<|im_end|>"},
                                            {"qwen3", "<|im_start|>"},
                                            {"qwen3", "<|im_end|>"},
                                            {"mistral", "[INST]"},
                                            {"mistral", "[/INST]"},
                                            {"mistral", "</s>"},
                                            {"llama3", "<|start_header_id|>"},
                                            {"llama3", "<|end_header_id|>"},
                                            {"llama3", "<|eot_id|>"}};
    for (size_t i = 0; i < sizeof needed / sizeof *needed; i++)
        if (strcmp(name, needed[i][0]) == 0 && tokenizer_control(c->tokenizer, needed[i][1]) == TOKEN_NONE)
            return error_text_say(why, CORE_ERR_UNSUPPORTED,
                                  "its vocabulary lacks the tokens of the template '%s', such as %s", name,
                                  needed[i][1]);
    return CORE_ERR_OK;
}

static enum core_err open_program(struct chat *c, struct slice template, char *why)
{
    char wrong[CONFIG_WHY_SIZE] = "";
    enum core_err err = jinja_open(&c->program, template, wrong);
    if (!err) err = chat_find_habits(c, template, wrong);
    if (!err || err == CORE_ERR_NO_MEMORY) return err;
    return error_text_say(why, CORE_ERR_UNSUPPORTED, "%.150s ('mycel model add --template' gives it one of %s)", wrong,
                          chat_names());
}

enum core_err chat_open(struct chat *c, const struct gguf *file, const struct tokenizer *t, const char *name, char *why)
{
    struct slice template = {0};
    const bool has = gguf_text(file, "tokenizer.chat_template", &template) && template.size > 0;
    const char *known = name ? chat_template(name) : NULL;
    *c = (struct chat){.tokenizer = t};
    if (name && !known)
        return error_text_say(why, CORE_ERR_UNSUPPORTED, "unknown template '%s'; expected one of %s",
                              error_text_name(of(name)).text, chat_names());
    if (!name && !has)
        return error_text_say(why, CORE_ERR_UNSUPPORTED,
                              "it has no chat template, as is usual for base models; set one with 'mycel model add' "
                              "and --template, one of %s",
                              chat_names());
    if (known) template = of(known);
    c->own = own_tokens(file, t);
    enum core_err err = c->own ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    if (!err && name) err = check_tokens(c, name, why);
    c->has_v1 = chat_v1_open(&c->v1, template, t);
    if (!err) err = open_program(c, template, why);
    if (err) chat_close(c);
    return err;
}

void chat_close(struct chat *c)
{
    jinja_close(c->program);
    json_decref(c->own);
    free(c->habits.opens);
    *c = (struct chat){0};
}

bool chat_stops(const struct chat *c, uint32_t token)
{
    bool stops = false;
    for (int i = 0; i < CHAT_STOPS; i++) stops |= c->stops[i] == token && token != TOKEN_NONE;
    return stops;
}

bool chat_shows(const struct chat *c, uint32_t token)
{
    bool shows = false;
    for (int i = 0; i < CHAT_SHOWN; i++) shows |= c->habits.shown[i] == token && token != TOKEN_NONE;
    return shows;
}

// ---- writing ----

enum core_err chat_write(const struct chat *c, const struct chat_talk *talk, struct jinja_text *out, char *why)
{
    json_t *given = json_pack("{s:O, s:o, s:n, s:b}", "messages", talk->messages, "tools",
                              talk->tools              ? json_incref((json_t *)talk->tools)
                              : c->habits.tools_listed ? json_array()
                                                       : json_null(),
                              "documents", "add_generation_prompt", talk->answer != CHAT_NO_ANSWER);
    bool good = given != NULL;
    // Templates ask by one name or the other.
    if (good && talk->answer == CHAT_ANSWER_AT_ONCE)
        good = json_object_set_new(given, "enable_thinking", json_false()) == 0 &&
               json_object_set_new(given, "thinking", json_false()) == 0;
    if (good && talk->options) good = json_object_update(given, (json_t *)talk->options) == 0;
    const struct jinja_values values = {
        .given = given, .own = c->own, .now_s = talk->now_s ? talk->now_s : DAY_S, .keeps_day = true};
    enum core_err err = good ? jinja_run(c->program, &values, out, why) : CORE_ERR_NO_MEMORY;
    json_decref(given);
    return !err || err == CORE_ERR_NO_MEMORY ? err : CORE_ERR_UNSUPPORTED;
}

// ---- tokens ----

enum core_err chat_tokens_append(struct chat_tokens *out, const uint32_t *tokens, size_t count, bool learned)
{
    if (out->count + count > out->capacity) {
        const size_t capacity = 2 * (out->count + count) + 256;
        uint32_t *grown = realloc(out->tokens, capacity * sizeof *grown);
        if (!grown) return CORE_ERR_NO_MEMORY;
        out->tokens = grown;
        out->capacity = capacity;
    }
    for (size_t i = 0; i < count; i++) out->tokens[out->count++] = tokens[i] | (learned ? 0 : DATA_ONLY_READ);
    return CORE_ERR_OK;
}

struct tokenising {
    const struct chat *chat;
    const struct jinja_text *text;
    struct encoder *encoder;
    struct chat_tokens *out;
    bool goes_on;  // the next text follows text, not a control token
};

static enum core_err put_text(struct tokenising *t, size_t from, size_t to, bool learned)
{
    const uint32_t *tokens;
    size_t count;
    if (from == to) return CORE_ERR_OK;
    if (t->goes_on || (learned && t->text->text[from] == ' ')) encoder_go_on(t->encoder);
    t->goes_on = true;
    const enum core_err err =
        encoder_encode(t->encoder, (struct slice){t->text->text + from, to - from}, false, &tokens, &count);
    return err ? err : chat_tokens_append(t->out, tokens, count, learned);
}

// Control tokens are found where the template itself speaks.
static enum core_err put_part(struct tokenising *t, size_t from, size_t to, bool learned)
{
    enum core_err err = CORE_ERR_OK;
    for (size_t at = from, own = from, size; at < to && !err; at += size) {
        size = 1;
        if (own <= at)
            for (own = at; own < to && !(t->text->marks[own] & JINJA_GIVEN);) own++;
        if (own <= at) continue;
        const uint32_t token =
            tokenizer_special(t->chat->tokenizer, (struct slice){t->text->text + at, own - at}, &size);
        if (token == TOKEN_NONE) size = 1;
        if (token == TOKEN_NONE || !tokenizer_is_control(t->chat->tokenizer, token)) continue;
        err = put_text(t, from, at, learned);
        if (!err) err = chat_tokens_append(t->out, &token, 1, learned);
        t->goes_on = false;
        from = at + size;
    }
    return err ? err : put_text(t, from, to, learned);
}

enum core_err chat_tokenise(const struct chat *c, const struct jinja_text *text, bool learned, struct chat_tokens *out)
{
    struct tokenising t = {.chat = c, .text = text, .encoder = encoder_new(c->tokenizer, text->size), .out = out};
    enum core_err err = t.encoder ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    // An answer is cut into words by itself, as when it is written: SentencePiece's begins with the space before it.
    for (size_t from = 0, to, led = 0; from < text->size && !err; from = to) {
        const bool answer = learned && text->marks[from + led] & JINJA_ANSWER;
        for (to = from + led; to < text->size && (!learned || !(text->marks[to] & JINJA_ANSWER) == !answer);) to++;
        led = !answer && to > from && to < text->size && text->text[to - 1] == ' ' && tokenizer_is_pieces(c->tokenizer);
        to -= led;
        err = put_part(&t, from, to, answer);
    }
    encoder_free(t.encoder);
    return err;
}

// ---- messages that are texts ----

static json_t *text_json(struct slice text)
{
    if (!text.size || utf8_good(text) == text.size) return json_stringn_nocheck((const char *)text.data, text.size);
    uint8_t *mended = malloc(UTF8_GROWTH * text.size);
    json_t *json = mended ? json_stringn_nocheck((char *)mended, utf8_repair(text, mended)) : NULL;
    free(mended);
    return json;
}

enum core_err chat_encode_why(const struct chat *c, const struct chat_message *messages, size_t count,
                              enum chat_answer answer, struct chat_tokens *out, char *why)
{
    char unsaid[CONFIG_WHY_SIZE];
    json_t *list = json_array();
    bool good = list != NULL;
    struct jinja_text text;
    bool any_bad = false;
    for (size_t i = 0; i < count && good; i++) {
        json_t *m =
            json_pack("{s:o, s:o}", "role", text_json(messages[i].role), "content", text_json(messages[i].content));
        const bool bad = json_is(json_object_get(m, "role"), DOCUMENT_BAD_ANSWER);
        if (bad) good = !json_object_update_new(m, json_pack("{s:s, s:i}", "role", "assistant", "weight", 0));
        good &= json_array_append_new(list, m) == 0;
        any_bad |= bad;
    }
    const struct chat_talk talk = {.messages = list, .answer = answer};
    enum core_err err = good ? chat_write(c, &talk, &text, why ? why : unsaid) : CORE_ERR_NO_MEMORY;
    json_decref(list);
    if (err) return err;
    const bool learned = answer == CHAT_NO_ANSWER;
    // A template's own marks cover all answers, the bad ones too.
    const bool marked = jinja_marks_answers(c->program) && !any_bad;
    for (size_t i = 0; any_bad && i < text.size; i++) text.marks[i] &= (uint8_t)~JINJA_ANSWER;
    if (learned && !marked) chat_mark_answers(c, &text);
    // Some templates end an answer only where something follows it; a model is to learn the end of the last one, too.
    const bool open = learned && !marked && text.size && text.marks[text.size - 1] & JINJA_ANSWER;
    err = chat_tokenise(c, &text, learned, out);
    jinja_text_free(&text);
    const uint32_t last = out->count ? out->tokens[out->count - 1] : TOKEN_NONE, closes = c->habits.closes;
    if (!err && open && closes != TOKEN_NONE && last != closes && !chat_stops(c, last) &&
        last != tokenizer_end(c->tokenizer))
        err = chat_tokens_append(out, &closes, 1, true);
    return err;
}
