// Text of an LLVM module, as Clang prints it: tokens, lines, instructions and the sizes of types. All memory belongs to
// the module and goes with it. Whatever can't be read or allocated leaves by ir_fail, to the caller's setjmp. One
// thread.
//
// The text holds the user's strings, names and paths, which may spell anything. So it is searched only by the functions
// of this header, which see whole tokens; build/style/tidy.py refuses strstr and its kin.
#ifndef HIP_USER_IR_IR_H
#define HIP_USER_IR_IR_H

#include <setjmp.h>
#include <stdio.h>

#include "hip/user/formats/bundle.h"

struct ir {
    char **lines;
    uint32_t count;
    uint32_t *index, index_size;  // of ir_index
    struct ir_memory *memory;
    jmp_buf failure;
    char why[KERNEL_WHY_SIZE];
};

void ir_open(struct ir *m, struct slice text);  // `m` is zeroed, but for `failure`
void ir_close(struct ir *m);
// Opens the module, and lets `write` write another text, which the caller frees. NO_MEMORY, also for any ir_fail.
CORE_MUST_USE enum core_err ir_rewrite(struct slice module, void (*write)(struct ir *m, FILE *to, const void *context),
                                       const void *context, struct slice *text);
__attribute__((noreturn, format(printf, 2, 3))) void ir_fail(struct ir *m, const char *format, ...);
void *ir_allocate(struct ir *m, size_t count, size_t size);  // zeroed
__attribute__((format(printf, 2, 3))) char *ir_format(struct ir *m, const char *format, ...);

bool ir_starts(const char *text, const char *start);
// Whether `word` is one of `words`, which are separated by spaces.
bool ir_among(const char *word, const char *words);

// ---- tokens. Each `text` begins at one, and may have several lines ----

// Bytes of the token at the beginning: a word, a number, a label or key with its colon, a name with its sigil, a string
// with its quotes, a comment, or one other character, also a space. 0 at the end.
size_t ir_token_size(const char *text);
// The first place where these whole tokens follow each other, such as ", align 64"; NULL: there is none.
const char *ir_find(const char *text, const char *tokens);
const char *ir_behind(const char *text, const char *tokens);  // the end of that place, or NULL
bool ir_has_word(const char *text, const char *words);        // one of these, which are separated by spaces
const char *ir_next_name(const char *text, char sigil);       // the first @name or %name, or NULL
char *ir_name(struct ir *m, const char *text);                // copies the token at the beginning
// Whether the string at the beginning contains `part`. `text` may be NULL.
bool ir_string_has(const char *text, const char *part);
// Writes the bytes of the string or name at the beginning, without its sigil, quotes and escapes. Returns their number.
size_t ir_decode(const char *text, char *bytes);
char *ir_decoded(struct ir *m, const char *text);  // the same, with a NUL
// The C++ identifier of an @name. Within a namespace, a class or a function it stays mangled.
const char *ir_identifier(struct ir *m, const char *name);
const char *ir_intrinsic(struct ir *m, const char *name);  // "fma" for "@llvm.fma.f32"; "" for any other function
uint32_t ir_clang_version(const char *module);             // the major one; 0: the module doesn't say

// ---- lines ----

// Makes the next three functions fast, for a large module. No name may change afterwards.
void ir_index(struct ir *m);
int ir_line_of(const struct ir *m, const char *name);  // that defines or declares it, after ir_index; -1: none
// What follows "NAME = " in the line that defines a global, a type or metadata; NULL: there is none.
const char *ir_definition(const struct ir *m, const char *name);
// The line that begins with `keyword` ("define ", "declare ") for a function such as "@f"; -1: there is none.
int ir_function(const struct ir *m, const char *keyword, const char *name);
uint32_t ir_function_end(const struct ir *m, uint32_t first);  // the line of its closing brace
// Bytes up to the first of `stops` outside of brackets and quotes, or to a bracket that closes, or to the end.
size_t ir_span(const char *text, const char *stops);
// Splits at such commas. Returns the number of items.
uint32_t ir_split(struct ir *m, const char *text, char ***items);
char *ir_word(struct ir *m, const char **text);  // the next word or bracketed type; steps over it

struct ir_operand {
    const char *type, *text;  // the latter is a name, a number or a constant expression
    const char *label;        // of a phi: the block that it comes from
    uint64_t alignment;       // of the address in a load or store, or of a call's argument; 0: none is given
};

struct ir_instruction {
    const char *op;     // "": the line is no instruction; "label": it begins a block
    const char *name;   // of its value or block, such as "%17"; or ""
    const char *type;   // of its value, or "void"
    const char *flags;  // words for ir_among: "nsw", "volatile", "fastcc"
    // Type of a getelementptr or alloca; test of a comparison; operation of an atomicrmw; a call's function, which may
    // be a register or "asm"; or "".
    const char *detail;
    struct ir_operand *operands;  // a store's are the value and the address
    struct ir_operand *targets;   // a branch takes the first `label` unless its operand has another one's `text`
    uint32_t count, target_count;
};

// Reads a line inside a function. It takes any instruction, with typed pointers too.
struct ir_instruction ir_instruction(struct ir *m, uint32_t line);

uint64_t ir_size(struct ir *m, const char *type);  // bytes, with padding
bool ir_is_struct(struct ir *m, const char *type);
uint64_t ir_offset(struct ir *m, const char *type, uint64_t field);  // bytes in front of a struct's field
// Steps into an array's or a vector's element, or a struct's field `index`. Returns its type.
const char *ir_inner(struct ir *m, const char *type, uint64_t index);

#endif
