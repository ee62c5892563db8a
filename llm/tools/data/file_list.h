// File list of texts that are searched: each file's name, folders and size, as the peer takes them with the texts
// (llm/node/documents/text_set.h). One thread.
#ifndef LLM_TOOLS_DATA_FILE_LIST_H
#define LLM_TOOLS_DATA_FILE_LIST_H

#include <jansson.h>
#include <stdint.h>

struct file_list {
    json_t *files;             // gets {"name", "folder" if any, "bytes"}
    const char *const *paths;  // that the user named
    size_t count;
    uint64_t end;  // of the texts so far
};

// For `read` of struct data_order, with the list as its context.
void file_list_add(void *context, const char *path, uint64_t end);

#endif
