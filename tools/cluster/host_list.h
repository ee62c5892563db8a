// Lists of ssh destinations, as administrators write them: n1,anna@n2 gpu[01-12,15] rack[1-2]n[1-4]. Pure; any thread.
#ifndef TOOLS_CLUSTER_HOST_LIST_H
#define TOOLS_CLUSTER_HOST_LIST_H

#include "tools/cli/args.h"

enum { HOST_LIST_MAX = 1024, HOST_LIST_NAME = 320 };

// Too large for a stack.
struct host_list {
    char names[HOST_LIST_MAX][HOST_LIST_NAME];  // in the order given, each once
    size_t count;
};

// Adds the hosts of one word. CORE_ERR_USAGE with `error` filled.
CORE_MUST_USE enum core_err host_list_add(struct host_list *list, const char *word, char error[ARGS_ERROR_SIZE]);
// Adds the hosts of each line, up to an attribute such as MPI's slots=4. Names behind a numeric address are its
// aliases. # begins a comment. Changes `text`.
CORE_MUST_USE enum core_err host_list_add_lines(struct host_list *list, char *text, char error[ARGS_ERROR_SIZE]);
bool host_list_has(const struct host_list *list, const char *name);

#endif
