// Lexer for templates, with jinja2's rules for white space around tags (trim_blocks, lstrip_blocks).
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/error_text.h"
#include "llm/model/jinja/node.h"

struct lexer {
    struct lexed *out;
    const uint8_t *at, *end, *counted;  // lines up to `counted` are in `line`
    uint32_t line;
    bool line_starts;  // where the last word ended
    enum core_err err;
    char *why;
};

static bool is_space(uint8_t byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r') || (byte >= 0x1c && byte <= 0x1f);
}

static bool is_digit(uint8_t byte)
{
    return byte >= '0' && byte <= '9';
}

static bool is_letter(uint8_t byte)
{
    return byte == '_' || (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') || byte >= 0x80;
}

static bool begins(const struct lexer *l, const uint8_t *at, const char *text)
{
    const size_t size = strlen(text);
    return size <= (size_t)(l->end - at) && memcmp(at, text, size) == 0;
}

static uint32_t line_of(struct lexer *l, const uint8_t *at)
{
    for (; l->counted < at; l->counted++) l->line += *l->counted == '\n';
    return l->line;
}

static void add(struct lexer *l, enum token_kind kind, const uint8_t *from, const uint8_t *to)
{
    struct lexed *o = l->out;
    if (l->err) return;
    if (o->count == o->capacity) {
        const size_t capacity = 2 * o->capacity + 256;
        struct token *grown = realloc(o->tokens, capacity * sizeof *grown);
        if (!grown) {
            l->err = CORE_ERR_NO_MEMORY;
            return;
        }
        o->tokens = grown;
        o->capacity = capacity;
    }
    o->tokens[o->count++] = (struct token){kind, line_of(l, from), {from, (size_t)(to - from)}};
}

static void wrong(struct lexer *l, const uint8_t *at, const char *what)
{
    if (!l->err)
        l->err = error_text_say(l->why, CORE_ERR_MALFORMED, "line %u of its chat template: %s", line_of(l, at), what);
    l->at = l->end;
}

// Behind a mark's end, whose sign is '-', '+' or anything else.
static void close_mark(struct lexer *l, const uint8_t *behind, uint8_t sign, bool takes_line)
{
    l->at = behind;
    if (sign == '-')
        while (l->at < l->end && is_space(*l->at)) l->at++;
    else if (takes_line && sign != '+' && l->at < l->end && *l->at == '\n')
        l->at++;
    l->line_starts = l->at[-1] == '\n';
}

// The text before a mark, without the white space that this takes.
static void put_data(struct lexer *l, const uint8_t *from, const uint8_t *to, uint8_t sign, bool takes_line)
{
    const uint8_t *cut = to;
    while (cut > from && is_space(cut[-1]) && (sign == '-' || cut[-1] != '\n')) cut--;
    const bool whole_line = cut > from ? cut[-1] == '\n' : l->line_starts;
    if (sign == '-' || (sign != '+' && takes_line && whole_line)) to = cut;
    if (to > from) add(l, TOKEN_DATA, from, to);
}

// ---- within marks ----

static void lex_text(struct lexer *l)
{
    const uint8_t *from = l->at, quote = *l->at++;
    while (l->at < l->end && *l->at != quote) l->at += *l->at == '\\' ? 2 : 1;
    if (l->at >= l->end) {
        wrong(l, from, "unterminated string");
        return;
    }
    l->at++;
    add(l, TOKEN_TEXT, from, l->at);
}

static void skip_digits(struct lexer *l)
{
    while (l->at < l->end && (is_digit(*l->at) || (*l->at == '_' && l->at + 1 < l->end && is_digit(l->at[1])))) l->at++;
}

static void lex_number(struct lexer *l, bool whole_only)
{
    const uint8_t *from = l->at;
    enum token_kind kind = TOKEN_WHOLE;
    skip_digits(l);
    if (!whole_only && l->end - l->at > 1 && *l->at == '.' && is_digit(l->at[1])) {
        kind = TOKEN_REAL;
        l->at++;
        skip_digits(l);
    }
    const uint8_t *power = l->at + 1;
    if (!whole_only && power < l->end && (*l->at == 'e' || *l->at == 'E')) {
        power += *power == '-' || *power == '+';
        if (power < l->end && is_digit(*power)) {
            kind = TOKEN_REAL;
            l->at = power;
            skip_digits(l);
        }
    }
    add(l, kind, from, l->at);
}

static void lex_sign(struct lexer *l)
{
    static const char *const twice[] = {"**", "//", "==", "!=", "<=", ">="};
    size_t size = 0;
    for (size_t i = 0; i < sizeof twice / sizeof *twice; i++)
        if (begins(l, l->at, twice[i])) size = 2;
    if (!size && *l->at && strchr("+-/*%~[](){}<>=.:|,;", *l->at)) size = 1;
    if (!size) {
        wrong(l, l->at, "unexpected character");
        return;
    }
    add(l, TOKEN_SIGN, l->at, l->at + size);
    l->at += size;
}

// Up to the mark's end, which doesn't count within brackets.
static void lex_inside(struct lexer *l, bool print)
{
    const uint8_t *from = l->at - 2;
    const char *close = print ? "}}" : "%}";
    int64_t open = 0;
    while (l->at < l->end && !l->err) {
        const uint8_t byte = *l->at;
        const bool sign = byte == '-' || (byte == '+' && !print);
        if (open == 0 && (begins(l, l->at, close) || (sign && begins(l, l->at + 1, close)))) {
            add(l, print ? TOKEN_PRINT_END : TOKEN_BLOCK_END, l->at, l->at + sign + 2);
            close_mark(l, l->at + sign + 2, byte, !print);
            return;
        }
        if (is_space(byte)) {
            l->at++;
        } else if (byte == '\'' || byte == '"') {
            lex_text(l);
        } else if (is_digit(byte)) {
            const struct token *last = &l->out->tokens[l->out->count - 1];
            lex_number(l, last->kind == TOKEN_SIGN && last->text.data[0] == '.');
        } else if (is_letter(byte)) {
            const uint8_t *name = l->at;
            while (l->at < l->end && (is_letter(*l->at) || is_digit(*l->at))) l->at++;
            add(l, TOKEN_NAME, name, l->at);
        } else {
            open += (byte == '(' || byte == '[' || byte == '{') - (byte == ')' || byte == ']' || byte == '}');
            if (open < 0) wrong(l, l->at, "unmatched closing bracket");
            if (open >= 0) lex_sign(l);
        }
    }
    wrong(l, from, print ? "unclosed '{{'" : "unclosed '{%'");
}

// ---- between marks ----

static const uint8_t *skip_space(const struct lexer *l, const uint8_t *at)
{
    while (at < l->end && is_space(*at)) at++;
    return at;
}

// Behind `{% NAME %}` where that stands at `at`, and the sign at its end; NULL: something else does.
static const uint8_t *block_named(const struct lexer *l, const uint8_t *at, const char *name, uint8_t *sign)
{
    if (!begins(l, at, "{%")) return NULL;
    at += 2;
    if (at < l->end && (*at == '-' || *at == '+')) at++;
    at = skip_space(l, at);
    if (!begins(l, at, name)) return NULL;
    at = skip_space(l, at + strlen(name));
    *sign = at < l->end ? *at : 0;
    if (*sign == '-' || *sign == '+') at++;
    return begins(l, at, "%}") ? at + 2 : NULL;
}

// {% raw %} stands at `mark`, `behind` is behind it.
static void lex_raw(struct lexer *l, const uint8_t *mark, const uint8_t *behind, uint8_t sign)
{
    close_mark(l, behind, sign, false);
    const uint8_t *from = l->at, *end;
    for (const uint8_t *at = from; at < l->end; at++) {
        if (*at != '{' || !(end = block_named(l, at, "endraw", &sign))) continue;
        put_data(l, from, at, at[2], true);
        close_mark(l, end, sign, true);
        return;
    }
    wrong(l, mark, "unclosed {% raw %}");
}

static void lex_comment(struct lexer *l, const uint8_t *mark)
{
    const uint8_t *end = memmem(mark + 2, (size_t)(l->end - mark) - 2, "#}", 2);
    if (end)
        close_mark(l, end + 2, end > mark + 2 ? end[-1] : 0, true);
    else
        wrong(l, mark, "unclosed '{#'");
}

static void lex_mark(struct lexer *l, const uint8_t *mark)
{
    uint8_t sign = 0;
    const uint8_t *raw = block_named(l, mark, "raw", &sign);
    if (raw) {
        lex_raw(l, mark, raw, sign);
        return;
    }
    if (mark[1] == '#') {
        lex_comment(l, mark);
        return;
    }
    const bool print = mark[1] == '{', signed_ = l->end - mark > 2 && (mark[2] == '-' || mark[2] == '+');
    add(l, print ? TOKEN_PRINT : TOKEN_BLOCK, mark, mark + 2);
    l->at = mark + 2 + signed_;
    l->line_starts = false;
    lex_inside(l, print);
}

enum core_err lex(struct lexed *out, struct slice source, char *why)
{
    const uint8_t *end = source.data + source.size;
    struct lexer l = {
        .out = out, .at = source.data, .counted = source.data, .end = end, .line = 1, .line_starts = true, .why = why};
    *out = (struct lexed){0};
    while (l.at < end && !l.err) {
        const uint8_t *mark = l.at;
        while (mark < end && !(begins(&l, mark, "{%") || begins(&l, mark, "{{") || begins(&l, mark, "{#"))) mark++;
        put_data(&l, l.at, mark, end - mark > 2 ? mark[2] : mark < end ? 0 : '+', mark < end && mark[1] != '{');
        l.at = mark;
        if (mark < end) lex_mark(&l, mark);
    }
    add(&l, TOKEN_END, end, end);
    if (!l.err) return CORE_ERR_OK;
    free(out->tokens);
    *out = (struct lexed){0};
    return l.err;
}
