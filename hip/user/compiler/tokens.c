#include "hip/user/compiler/tokens.h"

#include <stdlib.h>
#include <string.h>

enum { PADDING = 8, EXPANSIONS_MAX = 8 };

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool is_letter(char c)
{
    return c == '_' || c == '$' || (c & 0x80) || ((c | 32) >= 'a' && (c | 32) <= 'z');
}

static size_t measure_quoted(const char *text)
{
    size_t size = 1;
    while (text[size] && text[size] != '\n' && text[size] != *text)
        size += text[size] == '\\' && text[size + 1] ? 2 : 1;
    return size + (text[size] == *text);
}

// `text` begins with the quote of R"delimiter( .. )delimiter".
static size_t measure_raw(const char *text)
{
    const size_t delimiter = strcspn(text + 1, "(\n");
    for (const char *at = text; (at = strchr(at + 1, ')'));)
        if (strncmp(at + 1, text + 1, delimiter) == 0 && at[1 + delimiter] == '"')
            return (size_t)(at - text) + delimiter + 2;
    return measure_quoted(text);
}

static size_t measure_number(const char *text)
{
    size_t size = 1;
    for (;; size++) {
        const char c = text[size];
        const bool is_exponents_sign = (c == '+' || c == '-') && strchr("eEpP", text[size - 1]);
        const bool is_separator = c == '\'' && (is_digit(text[size + 1]) || is_letter(text[size + 1]));
        if (!is_letter(c) && !is_digit(c) && c != '.' && !is_exponents_sign && !is_separator) return size;
    }
}

size_t tokens_measure(const char *text)
{
    size_t size = 0;
    if (is_digit(*text) || (*text == '.' && is_digit(text[1]))) return measure_number(text);
    if (*text == '"' || *text == '\'') return measure_quoted(text);
    while (is_letter(text[size]) || is_digit(text[size])) size++;
    if (size && size <= 3 && text[size - 1] == 'R' && text[size] == '"') return size + measure_raw(text + size);
    if (size) return size;
    return ir_starts(text, "<<<") ? 3 : ir_starts(text, "::") || ir_starts(text, "->") ? 2 : 1;
}

struct spelling *tokens_spelling(struct tokens *t, const char *text, size_t size)
{
    uint32_t hash = 0;
    for (size_t k = 0; k < size; k++) hash = (hash + (uint8_t)text[k]) * 2654435761u;
    struct spelling **at = &t->buckets[(hash >> 16) % SPELLING_BUCKETS];
    while (*at && (strncmp((*at)->text, text, size) != 0 || (*at)->text[size])) at = &(*at)->next;
    if (*at) return *at;
    *at = ir_allocate(t->m, 1, sizeof **at + size + 1);
    (*at)->text = memcpy(*at + 1, text, size);
    (*at)->is_name = size && is_letter(*text) && text[size - 1] != '"';
    return *at;
}

// ---- directives ----

static const char *unquote(struct ir *m, const char *quoted)
{
    char *path = ir_allocate(m, strlen(quoted), 1), *to = path;
    for (const char *at = quoted + 1; *at && at[1]; at++) {
        const bool is_escape = *at == '\\';
        at += is_escape;
        const bool is_octal = is_escape && is_digit(at[0]) && is_digit(at[1]) && is_digit(at[2]);
        *to++ = is_octal ? (char)((at[0] - '0') << 6 | (at[1] - '0') << 3 | (at[2] - '0')) : *at;
        at += is_octal ? 2 : 0;
    }
    return path;
}

static const struct source_file *file_named(struct tokens *t, const char *text, const char *ours)
{
    const char *quoted = ir_format(t->m, "%.*s", (int)measure_quoted(text), text);
    struct source_file **at = &t->files;
    while (*at && strcmp((*at)->quoted, quoted) != 0) at = &(*at)->next;
    if (*at) return *at;
    const char *path = unquote(t->m, quoted);
    *at = ir_allocate(t->m, 1, sizeof **at);
    const bool is_system = ir_starts(text + strlen(quoted), " 1 3") && *path != '<';
    **at = (struct source_file){.path = path,
                                .quoted = quoted,
                                .is_ours = ir_starts(path, ours) || *path == '<' || is_system,
                                .is_system = is_system,
                                .is_included = ir_starts(text + strlen(quoted), " 1")};
    return *at;
}

static void read_macro(struct tokens *t, const struct token *place, const char *text, bool defines)
{
    const size_t size = tokens_measure(text);
    struct spelling *s = tokens_spelling(t, text, size);
    s->is_defined = defines;
    if (!defines) return;
    if (!s->definitions) {
        s->defined_in = place->file;
        s->defined_at = place->line;
    }
    s->latest = ir_format(t->m, "%.*s", (int)strcspn(text + size, "\n"), text + size);
    s->definitions = ir_format(t->m, "%s %s", s->definitions ? s->definitions : "", s->latest);
}

// Returns whether it is a token. Sets `place` to the line before the next one.
static bool read_directive(struct tokens *t, struct token *place, const char *text, const char *ours)
{
    char *end;
    if (text[1] == ' ' && is_digit(text[2])) {
        place->line = (uint32_t)strtoul(text + 2, &end, 10) - 1;
        if (ir_starts(end, " \"")) place->file = file_named(t, end + 1, ours);
    } else if (ir_starts(text, "#define ") || ir_starts(text, "#undef ")) {
        read_macro(t, place, strchr(text, ' ') + 1, text[1] == 'd');
    } else if (ir_starts(text, "#include ") && !place->file->is_system) {
        const char *name = text + strlen("#include <");
        struct inclusion **last = &t->inclusions;
        while (*last) last = &(*last)->next;
        *last = ir_allocate(t->m, 1, sizeof **last);
        **last = (struct inclusion){ir_format(t->m, "%.*s", (int)strcspn(name, "\">\n"), name), name[-1] == '<',
                                    place->file, NULL};
    }
    // Other pragmas are hints, or would change how floats are rounded. The preprocessor expands no macros in them.
    if (ir_starts(text, "#pragma pack")) return true;
    if (!ir_starts(text, "#pragma unroll") && !ir_starts(text, "#pragma nounroll")) return false;
    text = strstr(text, "unroll") + strlen("unroll");
    text += strspn(text, " ");
    return *text != '0' && text[strspn(text, "0123456789 ")] == '\n';
}

// Replaces the macros in a pragma by their latest definitions.
static const char *expand(struct tokens *t, const char *text, size_t size, int depth)
{
    const char *done = "";
    for (size_t at = 0, step; at < size; at += step) {
        step = tokens_measure(text + at);
        const struct spelling *s = tokens_spelling(t, text + at, step);
        const bool expands = s->is_defined && *s->latest != '(' && depth < EXPANSIONS_MAX;
        done = ir_format(t->m, "%s%s", done, expands ? expand(t, s->latest, strlen(s->latest), depth + 1) : s->text);
    }
    return done;
}

static struct spelling *expand_pragma(struct tokens *t, const char *text, size_t size)
{
    const size_t head = strcspn(text, "(\n");
    const char *all = ir_format(t->m, "%.*s%s", (int)head, text, expand(t, text + head, size - head, 0));
    return tokens_spelling(t, all, strlen(all));
}

void tokens_read(struct tokens *t, struct ir *m, const char *text, const char *ours)
{
    t->m = m;
    t->all = ir_allocate(m, strlen(text) + PADDING, sizeof *t->all);  // untouched pages cost nothing
    struct token place = {.file = file_named(t, "\"<stdin>\"", ours)};
    for (bool begins_line = true; *text;) {
        place.spaces = (uint32_t)strspn(text, " \t\r");
        text += place.spaces;
        if (!*text) break;
        const bool is_directive = begins_line && *text == '#';
        const size_t size = is_directive ? strcspn(text, "\n") : tokens_measure(text);
        begins_line = *text == '\n';
        if ((is_directive ? read_directive(t, &place, text, ours) : !begins_line) && !place.file->is_system) {
            place.spelling = is_directive ? expand_pragma(t, text, size) : tokens_spelling(t, text, size);
            t->all[t->count++] = place;
        }
        for (size_t k = 0; k < size; k++) place.line += *text++ == '\n';
    }
    place.spelling = tokens_spelling(t, "", 0);
    for (uint32_t k = 0; k < PADDING; k++) t->all[t->count + k] = place;
}

// ---- ranges ----

bool tokens_is(const struct tokens *t, uint32_t at, const char *words)
{
    return at < t->count && ir_among(t->all[at].spelling->text, words);
}

uint32_t tokens_skip(const struct tokens *t, uint32_t at)
{
    const bool is_angle = tokens_is(t, at, "<");
    for (int depth = 0; at < t->count;) {
        const char *text = t->all[at].spelling->text;
        const char sign = text[1] ? ' ' : *text;
        if (is_angle && strchr(";{})]", sign)) return at;
        if (is_angle && strchr("([", sign)) {
            at = tokens_skip(t, at);
            continue;
        }
        depth += is_angle ? (sign == '<') - (sign == '>') : !!strchr("([{", sign) - !!strchr(")]}", sign);
        at++;
        if (depth <= 0) break;
    }
    return at;
}

const char *tokens_text(const struct tokens *t, uint32_t first, uint32_t end)
{
    const char *text = "";
    for (uint32_t at = first; at < end; at++) {
        const struct token *k = &t->all[at];
        const bool is_apart = at > first && (k->spaces || k->line != k[-1].line);
        text = ir_format(t->m, "%s%s%s", text, is_apart ? " " : "", k->spelling->text);
    }
    return text;
}
