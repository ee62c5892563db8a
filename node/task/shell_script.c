#include "node/task/shell_script.h"

#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

// Entries of `open`.
enum { CODE = '(', BACKTICKS = '`', DOUBLE = '"', SINGLE = '\'', ESCAPES = '$', ARITHMETIC = '+', COMMENT = '#' };

static bool begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

bool shell_call_takes(struct shell_call *call, const char *word)
{
    static const char *const shells[] = {"sh", "bash", "dash", "ash", "ksh", "zsh"};
    if (call->skips_value) {
        call->skips_value = false;
        return false;
    }
    if (call->in_options && (word[0] == '-' || word[0] == '+') && !strchr(word, ' ')) {
        call->has_script |= word[1] != '-' && strchr(word, 'c');
        call->skips_value = word[1] != '-' && strpbrk(word, "oO");
        return false;
    }
    const bool is_script = call->has_script;
    const char *slash = strrchr(word, '/');
    *call = (struct shell_call){0};
    for (size_t i = 0; i < COUNT(shells); i++) call->in_options |= strcmp(slash ? slash + 1 : word, shells[i]) == 0;
    return is_script;
}

// ---- quoting ----

static char innermost(const struct shell_scan *s)
{
    return (char)(s->depth && s->depth <= SHELL_DEPTH_MAX ? s->open[s->depth - 1] : CODE);
}

static void enter(struct shell_scan *s, char what, size_t size)
{
    if (s->depth < SHELL_DEPTH_MAX) s->open[s->depth] = what;
    s->depth++;
    s->at += size;
}

static void leave(struct shell_scan *s, size_t size)
{
    s->depth -= s->depth > 0;  // a pattern of `case` has a bracket that closes nothing
    s->at += size;
}

static bool follows_gap(const char *script, size_t at)
{
    return at == 0 || strchr(" \t\n;&|<>(`", script[at - 1]);
}

// Steps into what begins here, in any place that expands. False: nothing does.
static bool enter_substitution(struct shell_scan *s)
{
    const char *rest = s->script + s->at;
    if (begins(rest, "$((")) {
        enter(s, ARITHMETIC, 2);  // the second bracket is the next step
    } else if (begins(rest, "$(")) {
        enter(s, CODE, 2);
    } else if (rest[0] == '`') {
        enter(s, BACKTICKS, 1);
    } else {
        return false;
    }
    return true;
}

static void step_in_code(struct shell_scan *s)
{
    const char *rest = s->script + s->at;
    if (rest[0] == ')' && innermost(s) != BACKTICKS) {
        leave(s, 1);
    } else if (rest[0] == '(') {
        enter(s, innermost(s) == ARITHMETIC || rest[1] == '(' ? ARITHMETIC : CODE, 1);
    } else if (begins(rest, "$'")) {
        enter(s, ESCAPES, 2);
    } else if (rest[0] == SINGLE || rest[0] == DOUBLE || (rest[0] == COMMENT && follows_gap(s->script, s->at))) {
        enter(s, rest[0], 1);
    } else if (begins(rest, "<<<")) {
        s->at += 3;
    } else {
        s->awaits_document |= begins(rest, "<<") && innermost(s) != ARITHMETIC;
        s->in_document |= s->awaits_document && rest[0] == '\n';
        s->at++;
    }
}

void shell_scan_step(struct shell_scan *s)
{
    const char *rest = s->script + s->at, in = innermost(s);
    const bool is_literal = in == SINGLE || in == COMMENT;
    const bool closes = in == ESCAPES ? rest[0] == SINGLE : strchr("'\"`", in) && rest[0] == in;
    if (in == COMMENT && rest[0] == '\n')
        leave(s, 0);
    else if (closes)
        leave(s, 1);
    else if (!is_literal && rest[0] == '\\' && rest[1])
        s->at += 2;
    else if (!is_literal && in != ESCAPES && enter_substitution(s))
        return;
    else if (is_literal || in == ESCAPES || in == DOUBLE)
        s->at++;
    else
        step_in_code(s);
}

bool shell_scan_begins_word(const struct shell_scan *s)
{
    const bool is_quoted = innermost(s) == SINGLE || innermost(s) == DOUBLE;
    if (is_quoted) return s->script[s->at - 1] == innermost(s) && follows_gap(s->script, s->at - 1);
    return follows_gap(s->script, s->at);
}

void shell_write_variable(const struct shell_scan *s, const char *variable, struct writer *w)
{
    const char in = innermost(s);
    const bool is_bare = in == DOUBLE || in == ARITHMETIC, ends_quote = in == SINGLE || in == ESCAPES;
    const bool follows_dollar = s->at > 0 && s->script[s->at - 1] == '$';
    const char *before = ends_quote ? "'\"${" : is_bare ? "${" : "\"${";
    const char *after = in == ESCAPES ? "}\"$'" : in == SINGLE ? "}\"'" : is_bare ? "}" : "}\"";
    if (follows_dollar && !ends_quote && !w->overflowed && !(s->at > 1 && s->script[s->at - 2] == '\\')) {
        w->size--;  // that dollar stays a letter: it would else begin $$ or $".."
        write_bytes(w, "\\$", 2);
    }
    write_bytes(w, before, strlen(before));
    write_bytes(w, variable, strlen(variable));
    write_bytes(w, after, strlen(after));
}

// ---- values ----

bool shell_text_is_plain(struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        const uint8_t c = text.data[i];
        const bool is_letter = c >= 0x80 || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
        if (!is_letter && !strchr("0123456789_./+,:@%=-", c)) return false;
    }
    return text.size > 0;
}

bool shell_may_evaluate(const char *script, struct slice value)
{
    static const char *const places[] = {"((",    "[",        "${",       "=(",     "let ",  "read ",    "unset ",
                                         "test ", "declare ", "typeset ", "local ", "wait ", "printf -v"};
    const uint8_t *bracket = memchr(value.data, '[', value.size);
    const size_t rest = bracket ? (size_t)(value.data + value.size - bracket) : 0;
    if (!bracket || (!memchr(bracket, '$', rest) && !memchr(bracket, '`', rest))) return false;
    for (size_t i = 0; i < COUNT(places); i++)
        if (strstr(script, places[i])) return true;
    return false;
}
