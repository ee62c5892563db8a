// Users' code sees the macros of plain x86-64 on every target, so that no #ifdef gives devices different code. Pure.
#ifndef HIP_USER_MACROS_H
#define HIP_USER_MACROS_H

#include <stdio.h>

// Writes the directives that stand between the runtime and the source.
void kernel_macros_write(FILE *to);

#endif
