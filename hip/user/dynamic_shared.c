#include "hip/user/dynamic_shared.h"

#include <ctype.h>
#include <string.h>

static bool is_letter(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

// The end of the word, comment, string, escaped character or single character at `at`.
static const char *token_end(const char *at, const char *end)
{
    const char *next = at + 1;
    if (next == end) return end;
    if (*at == '\\') return next + 1;
    if (*at == '/' && (*next == '/' || *next == '*')) {
        const char *close = *next == '/' ? "\n" : "*/";
        const char *found = memmem(next + 1, (size_t)(end - next - 1), close, strlen(close));
        return !found ? end : *next == '/' ? found : found + 2;
    }
    if (*at == '"' || *at == '\'') {
        while (next < end && *next != *at && *next != '\n') next += *next == '\\' && next + 1 < end ? 2 : 1;
        return next + (next < end && *next == *at);
    }
    while (is_letter(*at) && next < end && is_letter(*next)) next++;
    return next;
}

static bool is_word(const char *at, const char *end, const char *word)
{
    return (size_t)(end - at) == strlen(word) && memcmp(at, word, strlen(word)) == 0;
}

// Whether the word is among those that follow on the line.
static bool words_include(const char *at, const char *end, const char *word)
{
    for (const char *next; at < end && (is_letter(*at) || *at == ' ' || *at == '\t'); at = next)
        if (is_word(at, next = token_end(at, end), word)) return true;
    return false;
}

void kernel_shared_rewrite(FILE *to, struct slice text)
{
    const char *at = (const char *)text.data, *end = at + text.size;
    bool in_directive = false, is_extern = false, is_dynamic = false, after_bracket = false;
    for (const char *next; at < end; at = next) {
        next = token_end(at, end);
        const bool ends = *at == ';' || *at == '{' || (*at == '\n' && in_directive);
        if (is_dynamic && after_bracket && (ends || *at == ',')) fputs(" asm(\"mycel_dynamic\")", to);
        const bool replaced = is_word(at, next, "__shared__") && (is_extern || words_include(at, end, "extern"));
        fwrite(replaced ? "MYCEL_DYNAMIC" : at, 1, replaced ? strlen("MYCEL_DYNAMIC") : (size_t)(next - at), to);
        is_extern = !ends && (is_extern || is_word(at, next, "extern"));
        is_dynamic = !ends && (is_dynamic || replaced);
        in_directive = *at == '#' || (in_directive && *at != '\n');
        if (!isspace((unsigned char)*at) && *at != '/') after_bracket = *at == ']';
    }
}
