#include "llm/model/text/split.h"

#include <string.h>

#include "llm/model/text/expression.h"
#include "core/utf8.h"

// Sets of classes, a bit each.
enum {
    OTHERS = 1 << UNICODE_OTHER | 1 << UNICODE_PUNCTUATION | 1 << UNICODE_SYMBOL,
    MARKS = 1 << UNICODE_MARK,
    NUMBERS = 1 << UNICODE_NUMBER,
    SPACES = 1 << UNICODE_SPACE,
    CASELESS = 1 << UNICODE_LETTER,
    LETTERS = 1 << UNICODE_UPPER | 1 << UNICODE_LOWER | CASELESS,
    UPPERS = 1 << UNICODE_UPPER | CASELESS | MARKS,
    LOWERS = 1 << UNICODE_LOWER | CASELESS | MARKS,
};

#define ENDINGS "(?i:'s|'t|'re|'ve|'m|'ll|'d)"
#define GPT2    "'s|'t|'re|'ve|'m|'ll|'d| ?\\p{L}+| ?\\p{N}+| ?[^\\s\\p{L}\\p{N}]+|\\s+(?!\\S)"
#define GAPS    "|\\s+(?!\\S)|\\s+"
#define NO_MARK " ?[^(\\s|.,!?\u2026\u3002\uff0c\u3001\u0964\u06d4\u060c)]+"
#define HAN     "[\u4e00-\u9fa5\u0800-\u4e00\uac00-\ud7ff]+"
#define BEFORE  "[^\\r\\n\\p{L}\\p{N}]?"
#define SIGNS   " ?[^\\s\\p{L}\\p{N}]+"
#define LINES   "|\\s*[\\r\\n]+" GAPS
#define KANA    "[\u4e00-\u9fa5\u3040-\u309f\u30a0-\u30ff]"
// U*W+E?|U+W*E?, as above; `but` takes characters out of U and W.
#define UPPER(but)       "[\\p{Lu}\\p{Lt}\\p{Lm}\\p{Lo}\\p{M}" but "]"
#define LOWER(but)       "[\\p{Ll}\\p{Lm}\\p{Lo}\\p{M}" but "]"
#define CASED(but, ends) BEFORE UPPER(but) "*" LOWER(but) "+" ends "|" BEFORE UPPER(but) "+" LOWER(but) "*" ends
#define SYMBOLS                                              \
    "[!\"#$%&'()*+,\\-./:;<=>?@\\[\\\\\\]^_`{|}~][A-Za-z]+|" \
    "[^\\r\\n\\p{L}\\p{P}\\p{S}]?[\\p{L}\\p{M}]+| ?[\\p{P}\\p{S}]+"
// Splits a number. Not by an expression, which would read the whole number again for each part.
#define DIGIT_THREES  "(?=(\\d{3})+(?!\\d))"
#define NUMBER_THREES "(?=(\\p{N}{3})+(?!\\p{N}))"

static const struct split_rule rules[] = {
    {" smollm starcoder refact codeshell exaone minerva-7b mellum2 ", SPLIT_GPT2, .digits = 1},
    {" command-r ", SPLIT_GPT2, .digits = 1, .composed = true},
    {" gpt-2 phi-2 mellum jais trillion granite-docling exaone4 gigachat a.x-4.0 roberta-bpe "
     "jina-es jina-de jina-v1-en jina-v2-es jina-v2-de jina-v2-code ",
     SPLIT_GPT2, .digits = 0},
    {" mpt olmo modern-bert ", SPLIT_GPT2, .digits = 0, .composed = true},
    {" llama-bpe llama3 llama-v3 falcon3 falcon-h1 midm-2.0 lfm2 jina-v5-nano ", SPLIT_LLAMA3, .digits = 3,
     .whole_words = true, .begins = true},
    {" dbrx smaug-bpe chatglm-bpe ", SPLIT_LLAMA3, .digits = 3},
    {" glm4 glm5 ", SPLIT_LLAMA3, .digits = 3, .whole_words = true},
    {" qwen2 deepseek-r1-qwen megrez f2llmv2 domyn-edge ", SPLIT_LLAMA3, .digits = 1, .composed = true},
    {" stablelm2 hunyuan solar-open kormo grok-2 ", SPLIT_LLAMA3, .digits = 1},
    {" tekken pixtral ", SPLIT_CASE, .digits = 1, .whole_words = true, .begins = true},
    {" gpt-4o llama4 minimax-m2 kanana2 talkie ", SPLIT_CASE, .digits = 3, .endings = true},
    {" inkling2 granite-embed-multi-97m ", SPLIT_CASE, .digits = 3, .endings = true, .whole_words = true},
    {" qwen35 ", SPLIT_EXPRESSIONS, .composed = true,
     .steps =
         {ENDINGS
          "|[^\\r\\n\\p{L}\\p{N}]?[\\p{L}\\p{M}]+|\\p{N}| ?[^\\s\\p{L}\\p{M}\\p{N}]+[\\r\\n]*|\\s*[\\r\\n]+" GAPS}},
    {" seed-coder ", SPLIT_EXPRESSIONS,
     .steps = {ENDINGS "|[^\\r\\n\\p{L}\\p{N}]?\\p{L}+|\\p{N}{1}| ?[^\\s\\p{L}\\p{N}\\r\\n]+|\\s*[\\r\\n]+" GAPS}},
    {" bailingmoe bailingmoe2 llada-moe ", SPLIT_EXPRESSIONS,
     .steps = {ENDINGS "|[^\\r\\n\\p{L}\\p{N}]?\\p{L}+|\\p{N}| ?[^\\s\\p{L}\\p{N}]+[\\r\\n]*|\\s*[\\r\\n]" GAPS}},
    {" deepseek-v3 hunyuan-dense joyai-llm hy_v4 ", SPLIT_EXPRESSIONS,
     .steps = {"\\p{N}{1,3}", KANA "+", SYMBOLS "[\\r\\n]*" LINES}},
    {" spark2_5 ", SPLIT_EXPRESSIONS, .steps = {"\\p{N}", KANA "+", SYMBOLS "|[\\r\\n]" GAPS}},
    {" afmoe ", SPLIT_EXPRESSIONS,
     .steps = {"\\p{N}+", "\\d+", DIGIT_THREES,
               "[\u4e00-\u9fff\u3040-\u309f\u30a0-\u30ff\u3400-\u4dbf\uf900-\ufaff\uff65-\uff9f\u2f00-\u2fdf]+|"
               "[\u0e00-\u0e7f]+|[\u0e80-\u0eff]+|[\u1780-\u17ff]+|[\u1000-\u109f\uaa60-\uaa7f\ua9e0-\ua9ff]+|"
               "[\uac00-\ud7af\u1100-\u11ff]+",
               SYMBOLS "[\\r\\n]*" LINES}},
    {" kimi-k2 ", SPLIT_EXPRESSIONS, .whole_words = true,
     .steps = {"[\\p{Han}]+|" CASED("&&[^\\p{Han}]", ENDINGS "?") "|\\p{N}{1,3}|" SIGNS "[\\r\\n]*" LINES}},
    {" flint ", SPLIT_EXPRESSIONS,
     .steps = {"\\p{N}{1,3}", KANA "+", CASED("", ENDINGS "?") "| ?[\\p{P}\\p{S}]+[\\r\\n]*" LINES}},
    {" youtu ", SPLIT_EXPRESSIONS, .whole_words = true,
     .steps = {"[\uac00-\ud7a3\u3131-\u318e]+|"
               "[\uff01\u2026\u201c\u201d\u2018\u2019\u2014\uff1a\uff1b\uff0c\u3001-\u303f\ufe30-\ufe4f]+|"
               "[\u3105-\u312f]+|" KANA "+",
               CASED("", ENDINGS "?") "|\\p{N}|" SIGNS "[\\r\\n/]*" LINES}},
    {" tekken-num3 ", SPLIT_EXPRESSIONS, .whole_words = true, .begins = true,
     .steps = {CASED("", "") "|\\p{N}+|" SIGNS "[\\r\\n/]*" LINES, NUMBER_THREES}},
    {" minicpm5 ", SPLIT_EXPRESSIONS, .whole_words = true,
     .steps = {"\\p{N}{1,3}", ENDINGS "|" BEFORE "\\p{L}+|\\p{N}+|" SIGNS "[\\r\\n]*" LINES}},
    {" laguna ", SPLIT_EXPRESSIONS,
     .steps = {"[^\\n]+|[\\n]+", ENDINGS "|" BEFORE "\\p{L}+|\\p{N}|" SIGNS "[\\r\\n]*" LINES}},
    {" ufakzeka ", SPLIT_EXPRESSIONS, .steps = {BEFORE "\\p{L}+|\\p{N}|" SIGNS "[\\r\\n]*" LINES}},
    {" k2-horizon ", SPLIT_EXPRESSIONS,
     .steps = {ENDINGS "|" BEFORE "[\\p{L}\\p{M}\u200c\u200d]+|\\p{N}{1,3}|" SIGNS "[\\r\\n]*" LINES}},
    {" jais-2 ", SPLIT_EXPRESSIONS,
     .steps = {ENDINGS "|" BEFORE "\\p{L}+|\\p{N}{1,3}|" SIGNS "[\\r\\n]*|\\s*[\\r\\n]+|\\s{512}(?!\\S)|"
                       "\\s{256}(?!\\S)|\\s{128}(?!\\S)|\\s{64}(?!\\S)|\\s{32}(?!\\S)|\\s{16}(?!\\S)|"
                       "\\s{8}(?!\\S)|\\s{4}(?!\\S)|\\s{1,2}(?!\\S)|\\s{1}"}},
    {" exaone-moe ", SPLIT_EXPRESSIONS, .spaced = true,
     .steps = {ENDINGS "|" BEFORE "(?:\\p{L}\\p{M}*(?: \\p{L}\\p{M}*)*)+|\\p{N}|" SIGNS
                       "[\\r\\n/]?|\\s*[\\r\\n]" GAPS}},
    {" raon ", SPLIT_EXPRESSIONS, .composed = true, .spaced = true,
     .steps = {" ?" KANA "+| ?(?:(?:(?!" KANA ")\\p{L})\\p{M}*)+(?: (?:(?:(?!" KANA ")\\p{L})\\p{M}*)+)*|\\p{N}+|" SIGNS
               "[\\r\\n/]*" LINES,
               NUMBER_THREES}},
    {" superbpe ", SPLIT_EXPRESSIONS, .spaced = true, .steps = {"\\p{N}+", DIGIT_THREES}},
    {" zonos3 ", SPLIT_EXPRESSIONS, .spaced = true,
     .steps = {"\\p{N}{1,3}| ?[^\\s\\p{L}\\p{N}]{2,}[\\r\\n/]*| +(?!\\S)"}},
    // Its letters are those that have a case.
    {" deepseek-llm ", SPLIT_EXPRESSIONS,
     .steps = {"[\\r\\n]", "\\s?[\\p{Lu}\\p{Lt}\\p{Ll}]+",
               "\\s?[!-/:-~"
               "\uff01-\uff0f\uff1a-\uff5e\u2018-\u201f\u3000-\u3002]+",
               "\\s+$|" HAN, "\\p{N}+"}},
    {" deepseek-coder ", SPLIT_EXPRESSIONS, .steps = {"[\\r\\n]", "\\s?\\p{L}+", "\\s?\\p{P}+", HAN, "\\p{N}"}},
    {" falcon ", SPLIT_EXPRESSIONS, .steps = {"[\\p{P}$+<=>^~|`]+", GPT2, "[0-9]{3}"}},
    {" default ", SPLIT_EXPRESSIONS, .steps = {"[\\p{P}$+<=>^~|]+", GPT2, "\\p{N}+", "[0-9]{3}"}},
    {" bloom poro-chat gpt3-finnish ", SPLIT_EXPRESSIONS, .steps = {NO_MARK}},
    {" viking ", SPLIT_EXPRESSIONS, .steps = {NO_MARK, "\\p{N}"}},
};

const struct split_rule *split_find(struct slice name)
{
    char wanted[32];
    if (name.size == 0 || name.size > sizeof wanted - 3 || memchr(name.data, ' ', name.size)) return NULL;
    wanted[0] = wanted[name.size + 1] = ' ';
    memcpy(wanted + 1, name.data, name.size);
    wanted[name.size + 2] = 0;
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++)
        if (strstr(rules[i].names, wanted)) return &rules[i];
    return NULL;
}

// The set that holds the class of the character at `at`; *size: its bytes.
static inline uint32_t classify(const struct unicode *u, const uint8_t *at, uint32_t *size)
{
    return 1u << (u->classes[utf8_point(at, size)] & UNICODE_CLASS);
}

// Where the characters of `set` that stand from `at` on end, `most` of them at most.
static const uint8_t *run(const struct unicode *u, const uint8_t *at, const uint8_t *end, uint32_t set, size_t most)
{
    uint32_t size;
    for (; most > 0 && at < end && classify(u, at, &size) & set; most--) at += size;
    return at;
}

static bool is_one_of(const uint8_t *at, const uint8_t *end, const char *characters)
{
    return at < end && *at && strchr(characters, *at);
}

static const uint8_t *run_of(const uint8_t *at, const uint8_t *end, const char *characters)
{
    while (is_one_of(at, end, characters)) at++;
    return at;
}

// Bytes of an English ending ('s, 't, 're, 've, 'm, 'll, 'd) that `at` begins with; 0: none. Any case also means the
// long s, which folds to an s.
static size_t ending(const uint8_t *at, const uint8_t *end, bool any_case)
{
    const size_t left = (size_t)(end - at);
    if (left < 2 || at[0] != '\'') return 0;
    const uint8_t fold = any_case ? 0x20 : 0, first = at[1] | fold;
    if (first == 's' || first == 't' || first == 'm' || first == 'd') return 2;
    if (left < 3) return 0;
    if (any_case && at[1] == 0xc5 && at[2] == 0xbf) return 3;
    const uint8_t second = at[2] | fold;
    return ((first == 'r' || first == 'v') && second == 'e') || (first == 'l' && second == 'l') ? 3 : 0;
}

// \s+(?!\S)|\s+: the last space belongs to the word that follows.
static const uint8_t *spaces(const struct split_rule *r, const struct unicode *u, const uint8_t *at, const uint8_t *end)
{
    const uint8_t *past = run(u, at, end, SPACES, SIZE_MAX);
    uint32_t size;
    if (past == end || (r->form == SPLIT_GPT2 && r->digits && classify(u, past, &size) == NUMBERS)) return past;
    const uint8_t *last = past - 1;
    while ((*last & 0xc0) == 0x80) last--;
    return last > at ? last : past;
}

static const uint8_t *gpt2(const struct split_rule *r, const struct unicode *u, const uint8_t *at, const uint8_t *end)
{
    const size_t short_form = ending(at, end, false);
    if (short_form) return at + short_form;
    const uint8_t *from = at + (*at == ' ' && at + 1 < end);
    uint32_t size;
    const uint32_t set = classify(u, from, &size);
    if (set & LETTERS) return run(u, from, end, LETTERS, SIZE_MAX);
    if (set == NUMBERS) return r->digits == 0 ? run(u, from, end, NUMBERS, SIZE_MAX) : from > at ? from : at + size;
    if (set != SPACES) return run(u, from, end, OTHERS | MARKS, SIZE_MAX);
    return spaces(r, u, at, end);
}

// U*W+ or, where that isn't there, U+W*; `from` itself where neither is.
static const uint8_t *cased(const struct unicode *u, const uint8_t *from, const uint8_t *end)
{
    const uint8_t *at = from, *lower = NULL;  // behind the last character that W has too
    for (uint32_t size, set; at < end && (set = classify(u, at, &size)) & UPPERS;) {
        at += size;
        if (set & LOWERS) lower = at;
    }
    const uint8_t *past = run(u, at, end, LOWERS, SIZE_MAX);
    return past > at || !lower ? past : lower;
}

static const uint8_t *word(const struct split_rule *r, const struct unicode *u, const uint8_t *at, const uint8_t *end)
{
    const uint32_t letters = LETTERS | (r->form == SPLIT_CASE ? MARKS : 0);
    uint32_t size;
    const uint32_t set = classify(u, at, &size);
    const uint8_t *from = at;
    // One character of another kind belongs to the letters behind it.
    if (!(set & (letters | NUMBERS)) && *at != '\r' && *at != '\n' && at + size < end) {
        uint32_t next;
        if (classify(u, at + size, &next) & letters) from = at + size;
    }
    if (from == at && !(set & letters)) return at;
    if (r->form != SPLIT_CASE) return run(u, from, end, letters, SIZE_MAX);
    const uint8_t *past = cased(u, from, end);
    return past + (r->endings ? ending(past, end, true) : 0);
}

static const uint8_t *llama3(const struct split_rule *r, const struct unicode *u, const uint8_t *at, const uint8_t *end)
{
    if (r->form == SPLIT_LLAMA3) {
        const size_t short_form = ending(at, end, true);
        if (short_form) return at + short_form;
    }
    const uint8_t *past = word(r, u, at, end);
    if (past > at) return past;
    uint32_t size;
    if (classify(u, at, &size) == NUMBERS) return run(u, at, end, NUMBERS, r->digits);
    const uint8_t *from = at + (*at == ' ');
    past = run(u, from, end, OTHERS | MARKS, SIZE_MAX);
    if (past > from) return run_of(past, end, r->form == SPLIT_CASE ? "\r\n/" : "\r\n");
    // \s*[\r\n]+: up to the last end of a line among the spaces.
    const uint8_t *line = NULL;
    past = run(u, at, end, SPACES, SIZE_MAX);
    for (const uint8_t *p = past; p > at && !line; p--)
        if (p[-1] == '\n' || p[-1] == '\r') line = p;
    return line ? line : spaces(r, u, at, end);
}

enum core_err splitter_open(struct splitter *s, const struct split_rule *rule, const struct unicode *u)
{
    *s = (struct splitter){.rule = rule, .unicode = u};
    for (int i = 0; i < SPLIT_STEPS && rule->steps[i]; i++) {
        if (strcmp(rule->steps[i], DIGIT_THREES) == 0) s->threes = SPLIT_DIGITS;
        if (strcmp(rule->steps[i], NUMBER_THREES) == 0) s->threes = SPLIT_NUMBERS;
        if (strncmp(rule->steps[i], "(?=", 3) == 0) continue;
        s->steps[i] = expression_new(rule->steps[i]);
        if (s->steps[i]) continue;
        splitter_close(s);
        return CORE_ERR_NO_MEMORY;
    }
    return CORE_ERR_OK;
}

void splitter_close(struct splitter *s)
{
    for (int i = 0; i < SPLIT_STEPS; i++) expression_free(s->steps[i]);
    *s = (struct splitter){0};
}

static bool is_digit(const struct splitter *s, const uint8_t *at, uint32_t *size)
{
    return classify(s->unicode, at, size) == NUMBERS &&
           (s->threes == SPLIT_NUMBERS || unicode_is_digit(utf8_point(at, size)));
}

// Where a number that begins at `at` is cut first: where a multiple of three digits is left up to the end of theirs.
static const uint8_t *cut_threes(const struct splitter *s, struct split_walk *walk, const uint8_t *at,
                                 const uint8_t *end)
{
    uint32_t size;
    if (classify(s->unicode, at, &size) != NUMBERS) return end;
    for (const uint8_t *p = at; p < end; p += size) {
        if (p >= walk->number) {
            walk->left = 0;
            for (walk->number = p; walk->number < end && is_digit(s, walk->number, &size); walk->left++)
                walk->number += size;
        }
        if (p > at && walk->left && walk->left % 3 == 0) return p;
        walk->left -= walk->left > 0;
        utf8_point(p, &size);
    }
    return end;
}

size_t split_next(const struct splitter *s, struct split_walk *walk, const uint8_t *at, const uint8_t *end)
{
    if (s->rule->form != SPLIT_EXPRESSIONS)
        return (size_t)((s->rule->form == SPLIT_GPT2 ? gpt2 : llama3)(s->rule, s->unicode, at, end) - at);
    for (int i = 0; i < SPLIT_STEPS && s->rule->steps[i]; i++) {
        if (!walk->ends[i] || walk->ends[i] <= at)
            walk->ends[i] =
                s->steps[i] ? expression_stretch(s->steps[i], s->unicode, at, end) : cut_threes(s, walk, at, end);
        end = walk->ends[i];
    }
    return (size_t)(end - at);
}

// Behind a letter or a number, every rule starts a new word with what is neither, nor a mark nor an apostrophe; where
// expressions cut, with a space; where words have spaces, behind a letter with a number.
size_t split_cut(const struct splitter *s, struct slice text)
{
    const bool any = s->rule->form != SPLIT_EXPRESSIONS, spaced = s->rule->spaced;
    uint32_t after = 0;
    for (size_t at = text.size; at > 0;) {
        const size_t here = at--;
        while (at > 0 && (text.data[at] & 0xc0) == 0x80) at--;
        uint32_t size;
        const uint32_t set = classify(s->unicode, text.data + at, &size);
        if (after && set & (spaced ? LETTERS : LETTERS | NUMBERS)) return here;
        after = spaced ? set == NUMBERS : set == SPACES || (any && set & OTHERS && text.data[at] != '\'');
    }
    return 0;
}
