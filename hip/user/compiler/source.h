// A user's file as the compiler gets it: preprocessed once for all targets, and cut to one kernel (excerpt.h). It is
// cached by the hash of the file and its headers. Blocks; any thread.
#ifndef HIP_USER_COMPILER_SOURCE_H
#define HIP_USER_COMPILER_SOURCE_H

#include "hip/user/compiler/excerpt.h"
#include "hip/user/compiler/toolchain.h"

struct kernel_source {
    struct slice bytes;  // all that follows lies in them; the caller frees them
    struct core_hash hash;
    struct core_hash files;   // the file, its headers and the request's options; zeros: they can't be known
    const char *name;         // of the kernel, without its namespace
    const char *kernel;       // as from excerpt_instance
    const char *texts[2];     // by enum excerpt_reach; the second is "" if they are the same
    const char *hosts;        // as from excerpt_keep
    const char *missing;      // headers, or ""
    const char *overwritten;  // names of variables to which the host copies, separated by spaces
    bool launches;            // the file has <<<
    bool has_defaults;        // some parameter may have one
    bool is_hip;              // its dialect
    bool is_hosted;           // it needs the system's headers to compile whole
    bool prefers_cut;         // compiled whole, it would get an operator or a header of ours in place of the user's
};

// USAGE, IO or NO_MEMORY, with the request's `log`.
CORE_MUST_USE enum core_err kernel_source_open(struct kernel_source *s, struct toolchain *t, struct kernel_request *r);

// Preprocesses the source, and calls `use` with its outline. That may leave by ir_fail, which gives USAGE.
// `arguments`: a template's, such as "<float>", or "".
CORE_MUST_USE enum core_err kernel_source_read(struct toolchain *t, struct kernel_request *r, const char *arguments,
                                               void (*use)(struct excerpt *e, void *context), void *context);
// Whether `files` is known, and no header was edited since: its new code mustn't be cached under the old key.
bool kernel_source_is_current(const struct kernel_source *s, const struct toolchain *t);
void kernel_source_write(FILE *to, const struct kernel_request *r);  // the request's macros, and its source
void kernel_source_quote(FILE *to, const char *text);                // as a string literal

#endif
