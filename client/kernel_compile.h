// Compiling for queued launches (arrays/common/calls.h), by the program mycel in a child process. Any thread.
#ifndef CLIENT_KERNEL_COMPILE_H
#define CLIENT_KERNEL_COMPILE_H

#include "client/mycel.h"

// A number that stands for the kernel's source, name and options as long as this process lives.
uint64_t kernel_identity(const struct mycel_kernel *k);
// Makes a bundle of hip/user/queued.h for the block and the axes of `like`. `m` NULL: for this machine's processor,
// and otherwise for the members'. The caller frees it. `variable`, unless NULL, is set for the child: "NAME=VALUE".
int kernel_compile_bundle(const struct mycel_kernel *k, struct mycel *m, struct mycel_launch like, const char *variable,
                          void **bundle, size_t *bytes);
const char *kernel_program(const struct mycel_kernel *k);  // the mycel that compiles it without a peer
// Its name in the profile, which is the one that it was opened with until another is set; or NULL.
const char *kernel_title(const struct mycel_kernel *k);
void kernel_set_title(struct mycel_kernel *k, char *title);  // takes it over; it may be NULL
// Names the program mycel and its compiler, for when MYCEL_PROGRAM and MYCEL_CLANG don't. Each may be NULL.
int mycel_kernel_tools(struct mycel_kernel *k, const char *program, const char *clang);

#endif
