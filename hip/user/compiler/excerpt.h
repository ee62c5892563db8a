// Excerpt of a source: one kernel, and the declarations that it reaches by their names. All else is host code or
// another kernel's, and no compiler sees it. The optional headers of device/ are cut in the same way, so a name that a
// kernel doesn't use costs it no time, and a name that it defines itself is its own.
#ifndef HIP_USER_COMPILER_EXCERPT_H
#define HIP_USER_COMPILER_EXCERPT_H

#include <stdio.h>

#include "hip/user/compiler/declarations.h"

// Stands behind the source, in front of the template's arguments that the user chose, so that macros expand in them.
#define EXCERPT_ARGUMENTS "mycel_arguments"

enum excerpt_reach {
    EXCERPT_DEVICE,  // only functions that are marked for devices, as CUDA and HIP have it
    EXCERPT_ALL,     // unmarked ones, too
};

struct excerpt {
    struct tokens tokens;
    struct declaration *last;
    const char *file;            // the source's name
    uint32_t arguments;          // the first token of the template's; they end with the tokens
    struct declaration *kernel;  // its definition
};

// `text`: the preprocessor's output. `ours`: as for tokens_read.
void excerpt_open(struct excerpt *e, struct ir *m, const char *text, const char *file, const char *ours);
bool excerpt_is_kernel(const struct declaration *d);  // a definition, and no specialisation
// A name by which excerpt_choose finds it: "ns::k", or "k:12" with its line if it is overloaded.
const char *excerpt_name(struct excerpt *e, const struct declaration *kernel);
bool excerpt_is_named(struct excerpt *e, const struct declaration *kernel, const char *name);
// Sets `kernel`, or fails. `name`: without a template's arguments; "" for the only kernel.
void excerpt_choose(struct excerpt *e, const char *name);
// Sets each declaration's `is_kept`. Returns the names of host code that the kept ones mention, each behind a space.
const char *excerpt_keep(struct excerpt *e, enum excerpt_reach reach);
// Whether the kept code has vector types, and an operator of the user's that is kept although it lacks __device__.
bool excerpt_has_unmarked_operator(struct excerpt *e);
bool excerpt_is_dynamic(const struct tokens *t, uint32_t at);  // the __shared__ of an `extern __shared__`
const char *excerpt_instance(const struct excerpt *e);         // the chosen kernel in C++: "::ns::k<float>"
// Writes what is kept, and defines MYCEL_KERNEL as the kernel. The source's name is the macro MYCEL_FILE.
void excerpt_write(struct excerpt *e, FILE *to);

#endif
