// Compiling for queued launches (hip/arrays/common/calls.h), by the program mycel in a child process. Any thread.
#ifndef CLIENT_KERNEL_COMPILE_H
#define CLIENT_KERNEL_COMPILE_H

#include <stdio.h>

#include "client/mycel.h"
#include "core/bytes.h"

// The caller frees both slices.
struct kernel_compiled {
    struct slice bundle;
    struct slice dependencies;  // hip/user/formats/dependencies.h; empty: they aren't known
    long member_targets;        // as the peer has named them to the child; 0 without a peer
};

// A number that stands for the kernel's source, name and options as long as this process lives.
uint64_t kernel_identity(const struct mycel_kernel *k);
const char *kernel_source_text(const struct mycel_kernel *k);
bool kernel_has_option(const struct mycel_kernel *k, const char *option);
// Makes a bundle of hip/user/compiler/queued.h for the block and the axes of `like`. `m` NULL: for this machine's
// processor, and otherwise for the members'. `variable`, unless NULL, is set for the child: "NAME=VALUE".
int kernel_compile_bundle(const struct mycel_kernel *k, struct mycel *m, struct mycel_launch like, const char *variable,
                          struct kernel_compiled *made);
// Writes the kernel's source, name and options, and passes on the names of the programs that would compile it.
void kernel_write_request(FILE *to, const struct mycel_kernel *k, struct mycel *m,
                          void (*write_program)(FILE *to, const char *name));
const char *kernel_program(const struct mycel_kernel *k);  // the mycel that compiles it without a peer
// Its name in the profile, which is the one that it was opened with until another is set; or NULL.
const char *kernel_title(const struct mycel_kernel *k);
void kernel_set_title(struct mycel_kernel *k, char *title);  // takes it over; it may be NULL
// Names the program mycel and its compiler, for when MYCEL_PROGRAM and MYCEL_CLANG don't. Each may be NULL.
int mycel_kernel_tools(struct mycel_kernel *k, const char *program, const char *clang);

#endif
