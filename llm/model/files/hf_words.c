#include "llm/model/files/hf_words.h"

#include <stdio.h>
#include <string.h>

#include "llm/model/files/json.h"
#include "llm/model/files/error_text.h"

enum { EXPRESSION_SIZE = 512 };
#define ENDINGS "(?i:'s|'t|'re|'ve|'m|'ll|'d)"
#define UPPERS  "[\\p{Lu}\\p{Lt}\\p{Lm}\\p{Lo}\\p{M}]"
#define LOWERS  "[\\p{Ll}\\p{Lm}\\p{Lo}\\p{M}]"
#define BEFORE  "[^\\r\\n\\p{L}\\p{N}]?"

// The names that a folder can be given; all others say the same as one of these.
static const char *const names[] = {"gpt-2",  "smollm",    "command-r", "llama-bpe",   "smaug-bpe", "qwen2",   "tekken",
                                    "gpt-4o", "stablelm2", "qwen35",    "deepseek-v3", "superbpe",  "minicpm5"};
enum { NAMES = sizeof names / sizeof names[0] };

// The rule as the models' own files write it.
static void expression_of(const struct split_rule *rule, char out[EXPRESSION_SIZE])
{
    const char *endings = rule->endings ? ENDINGS "?" : "", *slash = rule->form == SPLIT_CASE ? "/" : "";
    char digits[16] = "", letters[256] = ENDINGS "|" BEFORE "\\p{L}+";
    if (rule->digits > 1) snprintf(digits, sizeof digits, "{1,%u}", rule->digits);
    if (rule->form == SPLIT_CASE)
        snprintf(letters, sizeof letters, BEFORE UPPERS "*" LOWERS "+%s|" BEFORE UPPERS "+" LOWERS "*%s", endings,
                 endings);
    snprintf(out, EXPRESSION_SIZE, "%s|\\p{N}%s| ?[^\\s\\p{L}\\p{N}]+[\\r\\n%s]*|\\s*[\\r\\n]+|\\s+(?!\\S)|\\s+",
             letters, digits, slash);
}

static const struct split_rule *rule_named(const char *name)
{
    return split_find((struct slice){(const uint8_t *)name, strlen(name)});
}

// Combined settings of a file's steps.
struct steps {
    const char *expressions[SPLIT_STEPS];
    size_t count;  // of expressions
    bool digits, own_expression, bytes;
    const char *unknown;
};

static void read_step(const json_t *step, struct steps *s)
{
    const json_t *type = json_object_get(step, "type");
    if (json_is(type, "Sequence")) {
        const json_t *steps = json_object_get(step, "pretokenizers");
        for (size_t i = 0; i < json_array_size(steps); i++) {
            const json_t *inner = json_array_get(steps, i);
            if (json_is(json_object_get(inner, "type"), "Sequence"))
                s->unknown = "Sequence";
            else
                read_step(inner, s);
        }
    } else if (json_is(type, "Digits") && json_is_true(json_object_get(step, "individual_digits")) && !s->bytes) {
        s->digits = true;
    } else if (json_is(type, "Split") && json_is(json_object_get(step, "behavior"), "Isolated") && !s->bytes &&
               s->count < SPLIT_STEPS && !json_is_true(json_object_get(step, "invert"))) {
        const char *found = json_string_value(json_object_get(json_object_get(step, "pattern"), "Regex"));
        s->expressions[s->count++] = found;
        if (!found) s->unknown = "Split";
    } else if (json_is(type, "ByteLevel") && !json_is_true(json_object_get(step, "add_prefix_space")) && !s->bytes) {
        s->bytes = true;
        s->own_expression = !json_is_false(json_object_get(step, "use_regex"));
    } else {
        s->unknown = json_is_string(type) ? json_string_value(type) : "none";
    }
}

// NFC: *composed. Any other normalizer changes texts in a way that GGUF has no name for.
static bool read_normalizer(const json_t *normalizer, bool *composed)
{
    if (json_is(json_object_get(normalizer, "type"), "Sequence")) {
        const json_t *steps = json_object_get(normalizer, "normalizers");
        if (json_array_size(steps) > 1) return false;
        normalizer = json_array_get(steps, 0);
    }
    *composed = json_is(json_object_get(normalizer, "type"), "NFC");
    return *composed || !normalizer || json_is_null(normalizer);
}

// Files write the end of a line as itself or as \n.
static bool same(const char *a, const char *b)
{
    for (; *a && *b; a++, b++) {
        if (*a == *b) continue;
        const char end = *a == '\n' ? 'n' : *a == '\r' ? 'r' : 0;
        if (!end || b[0] != '\\' || b[1] != end) return false;
        b++;
    }
    return *a == *b;
}

static bool agrees(const struct split_rule *rule, const struct steps *s)
{
    char expression[EXPRESSION_SIZE];
    size_t count = 0;
    if (rule->form == SPLIT_GPT2) return s->own_expression && !s->count && s->digits == (rule->digits == 1);
    if (s->own_expression || s->digits) return false;
    if (rule->form != SPLIT_EXPRESSIONS) {
        expression_of(rule, expression);
        return s->count == 1 && same(s->expressions[0], expression);
    }
    while (count < s->count && rule->steps[count] && same(s->expressions[count], rule->steps[count])) count++;
    return count == s->count && (count == SPLIT_STEPS || !rule->steps[count]);
}

enum core_err hf_words_read(const json_t *tokenizer, const char **name, char *why)
{
    struct steps s = {0};
    bool composed;
    const bool whole_words = json_is_true(json_object_get(json_object_get(tokenizer, "model"), "ignore_merges"));
    read_step(json_object_get(tokenizer, "pre_tokenizer"), &s);
    if (s.unknown || !s.bytes)
        return error_text_say(
            why, CORE_ERR_UNSUPPORTED, "tokenizer.json: unsupported pre-tokenizer '%s'; expected byte-level BPE",
            error_text_name((struct slice){(const uint8_t *)s.unknown, s.unknown ? strlen(s.unknown) : 0}).text);
    if (!read_normalizer(json_object_get(tokenizer, "normalizer"), &composed))
        return error_text_say(why, CORE_ERR_UNSUPPORTED,
                              "tokenizer.json: unsupported normalizer; expected none or NFC");
    for (size_t i = 0; i < NAMES; i++) {
        const struct split_rule *rule = rule_named(names[i]);
        if (!rule || !agrees(rule, &s) || rule->composed != composed || rule->whole_words != whole_words) continue;
        *name = names[i];
        return CORE_ERR_OK;
    }
    const char *expression = s.count ? s.expressions[0] : "GPT-2's";
    return error_text_say(why, CORE_ERR_UNSUPPORTED, "tokenizer.json: unsupported pre-tokenizer pattern%s%s: %s",
                          composed ? ", with NFC" : "", whole_words ? ", with ignore_merges" : "",
                          error_text_name((struct slice){(const uint8_t *)expression, strlen(expression)}).text);
}

static json_t *split_by(const char *expression)
{
    return json_pack("{s:s, s:{s:s}, s:s, s:b}", "type", "Split", "pattern", "Regex", expression, "behavior",
                     "Isolated", "invert", 0);
}

json_t *hf_words_write(const struct split_rule *rule)
{
    char expression[EXPRESSION_SIZE];
    json_t *steps = json_array();
    if (rule->form == SPLIT_GPT2) {
        if (rule->digits)
            json_array_append_new(steps, json_pack("{s:s, s:b}", "type", "Digits", "individual_digits", 1));
    } else if (rule->form == SPLIT_EXPRESSIONS) {
        for (size_t i = 0; i < SPLIT_STEPS && rule->steps[i]; i++)
            json_array_append_new(steps, split_by(rule->steps[i]));
    } else {
        expression_of(rule, expression);
        json_array_append_new(steps, split_by(expression));
    }
    json_array_append_new(steps, json_pack("{s:s, s:b, s:b, s:b}", "type", "ByteLevel", "add_prefix_space", 0,
                                           "trim_offsets", 1, "use_regex", rule->form == SPLIT_GPT2));
    if (json_array_size(steps) > 1) return json_pack("{s:s, s:o}", "type", "Sequence", "pretokenizers", steps);
    json_t *only = json_incref(json_array_get(steps, 0));
    json_decref(steps);
    return only;
}
