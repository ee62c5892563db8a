// A folder that a command sends or stores. Its secrets stay behind (client/secret_files.h), its links are followed or
// refused (client/sent_links.h), and pipes, sockets and devices are left out. One thread.
#ifndef TOOLS_STORE_SENT_FOLDER_H
#define TOOLS_STORE_SENT_FOLDER_H

#include "node/sandbox/pack.h"

struct call;

struct sent_folder {
    const struct call *call;
    const char *path;              // as the user has named it
    const char *const *also_sent;  // the command's other paths, ending with NULL; may be NULL
    // Gets each secret that stays behind, by its whole path and by its path in the folder; may be NULL.
    void (*withheld)(void *context, const char *path, const char *inside);
    void *context;
};

// Judges a path in the folder, and tells the user why it is skipped or refused. It is a `pack_filter_fn`.
enum pack_choice sent_folder_choose(void *folder, const char *inside);
// Prints an error unless the link may be followed. `link` begins with the folder's path.
bool sent_folder_allows_link(const struct sent_folder *folder, const char *link);
// Returns the exit status, after printing an error. Free the pack also then.
int sent_folder_list(struct sent_folder *folder, struct pack *pack);

#endif
