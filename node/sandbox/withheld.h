// Stand-ins for withheld files. A sent folder has one in place of a secret file with settings, such as .env, since a
// program that finds no such file goes on with its defaults, and gives another result than at home. A worker watches
// the stand-ins while a program runs, and fails the program if one is read. Any thread.
//
// The sent folder's file WITHHELD_LIST has their paths inside that folder, each followed by a zero byte. A task's parts
// share the folder, so a read counts for all that run at that time.
#ifndef NODE_SANDBOX_WITHHELD_H
#define NODE_SANDBOX_WITHHELD_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/queue.h>

#include "core/error.h"

#define WITHHELD_LIST ".mycel-withheld"
// An empty file would give no event.
#define WITHHELD_TEXT "# mycel has withheld this file, since it may hold secrets.\n"

enum { WITHHELD_LIST_BYTES = 64 << 10, WITHHELD_PATH_SIZE = 256 };

// Starts zeroed, and must stay at its address until withheld_watch_end.
struct withheld_watch {
    struct withheld_file {
        int descriptor;  // inotify's
        char path[WITHHELD_PATH_SIZE];
    } * files;
    size_t count;
    char read[WITHHELD_PATH_SIZE];  // the first stand-in that was read, by its path in `sent`; "": none
    LIST_ENTRY(withheld_watch) link;
};

// Adds the stand-ins of `sent`/`name`, which may be any sent file or folder. MALFORMED, and inotify's errors.
CORE_MUST_USE enum core_err withheld_watch_add(struct withheld_watch *watch, const char *sent, const char *name);
// True: a stand-in was read since it was added.
bool withheld_watch_end(struct withheld_watch *watch);

#endif
