// Tokens of a preprocessed source, as `clang -E -dD -dI` prints it, with its macros and its #include directives. Memory
// and failures are those of `m` (ir.h).
#ifndef HIP_USER_COMPILER_TOKENS_H
#define HIP_USER_COMPILER_TOKENS_H

#include "hip/user/ir/ir.h"

enum { SPELLING_BUCKETS = 1 << 13 };

struct source_file {
    const char *path, *quoted;  // the latter as a string literal
    bool is_ours;               // a header of device/, or ..
    bool is_system;             // .. of the system, of which only the macros count
    bool is_included;           // otherwise only a #line names it
    struct source_file *next;
};

// All tokens with the same text share one.
struct spelling {
    const char *text;
    bool is_name;
    struct spelling *next;
    // ---- of a macro ----
    const char *definitions;  // all that it ever had; NULL: none
    const char *latest;
    const struct source_file *defined_in;
    uint32_t defined_at;  // the line of the first
    bool is_defined;      // at the end of the source
    // ---- for the stages that follow ----
    uint8_t declared;  // enum declared_as of declarations.h
    uint8_t mentions;  // excerpt.c
    bool is_relevant;  // conditions.c
};

// Signs are single characters, but for ::, -> and <<<. A #pragma is one token.
struct token {
    struct spelling *spelling;
    const struct source_file *file;
    uint32_t line, spaces;      // the latter in front of it
    struct declaration *owner;  // the innermost (declarations.h)
};

struct inclusion {
    const char *name;
    bool is_angled;
    const struct source_file *from;
    struct inclusion *next;
};

struct tokens {
    struct ir *m;
    struct token *all;  // followed by some with the text ""
    uint32_t count;
    struct source_file *files;
    struct inclusion *inclusions;
    struct spelling *buckets[SPELLING_BUCKETS];
};

// `ours`: the folder that holds the headers of device/. `text` ends with a NUL.
void tokens_read(struct tokens *t, struct ir *m, const char *text, const char *ours);
struct spelling *tokens_spelling(struct tokens *t, const char *text, size_t size);
size_t tokens_measure(const char *text);                                 // bytes of the token at its beginning
bool tokens_is(const struct tokens *t, uint32_t at, const char *words);  // one of these, separated by spaces
// The place behind the bracket that closes the one at `at`. An < that turns out to be no bracket ends at a ; or {.
uint32_t tokens_skip(const struct tokens *t, uint32_t at);
const char *tokens_text(const struct tokens *t, uint32_t first, uint32_t end);

#endif
