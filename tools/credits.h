// Tables of credits that other commands print, too. One thread.
#ifndef TOOLS_CREDITS_H
#define TOOLS_CREDITS_H

#include "tools/cli/output.h"

// Prints the first ten of a public run's guests, which come with the most credit first.
void credits_print_guests(const json_t *guests, const struct output *out);

#endif
