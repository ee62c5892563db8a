// Lookup of a name in the mesh's store, for commands that also accept a file: `train --data NAME`, `train --model
// NAME`, `serve NAME`. One thread.
#ifndef TOOLS_STORE_STORE_LOOKUP_H
#define TOOLS_STORE_STORE_LOOKUP_H

#include <jansson.h>

#include "tools/cli/call.h"

// The object as in `store_show` (docs/reference/json.md); NULL: there is none, or no peer is running.
json_t *store_lookup_find(struct call *call, const char *name);
// Whether the member that gave the name lists the object as `what`: "data", "file" ..
bool store_lookup_is(const json_t *object, const char *name, const char *what);

// ---- store.c ----
// Fetches an object to a new file or folder at `path`, and shows progress. The caller releases the answer, which is
// NULL after most errors.
int store_fetch(struct call *call, const char *object, const char *path, json_t **answer);
// Sends a request with an open file, and shows progress until the last answer, which the caller releases. Takes over
// `fields`.
int store_move(struct call *call, const char *verb, json_t *fields, int file, json_t **last_answer);
// For an object whose name was shortened in the mesh, the file begins with the full name: skips it, to the object's
// data. False for others, whose file position doesn't change.
bool store_skip_name(int file, const json_t *answer);
// Prints the shortened name in the mesh, if there is one.
void store_say_short(const struct call *call, const char *name);
// `store put --each`.
int store_put_folder_each(struct call *call);

#endif
