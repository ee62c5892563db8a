// The flags of `up` and `join` that lend a peer to others' programs.
#ifndef TOOLS_LEND_H
#define TOOLS_LEND_H

#include "node/node.h"
#include "tools/cli/call.h"

void lend_options(struct node_options *o, const struct args *args);
// False: a folder must never be lent so, and `why` says which.
bool lend_folders_fit(const struct args *args, const struct node_options *o, struct node_failure *why);
// Prints the running peer's notes about its start: that it lends less than last time, or keeps a restriction.
void lend_say_start_notes(const struct call *call);
enum core_err lend_check_gpu_variable(const char *setting, char error[ARGS_ERROR_SIZE]);  // one of --gpu-env
// Puts the settings of --gpu-env into this process's variables, for its drivers and its jobs. False: one is invalid.
bool lend_set_gpu_variables(const struct args *args, struct node_failure *why);
void lend_print_apparmor_cure(FILE *to);  // the commands, each on an indented line

#endif
