// Output of the verbs that draw (map, trace): choice of the format, width of the terminal, atomic writing of a file,
// and saved JSON.
#ifndef TOOLS_LOOK_PICTURE_H
#define TOOLS_LOOK_PICTURE_H

#include <jansson.h>
#include <stdio.h>

#include "node/atlas/json.h"
#include "core/error.h"
#include "tools/cli/call.h"

enum { PICTURE_EXIT_BAD = 4 };

// Index in `forms` of the format from --as, or from the file name's ending, or 0; `json` with --json.
size_t picture_form(const struct call *call, const char *const *forms, size_t count, size_t json);
// Width of the terminal; OUTPUT_WIDTH for a file or a pipe.
uint32_t picture_columns(const struct call *call);
// Opens the file of -o, or stdout; NULL after printing an error. An existing file is replaced only if it is a picture
// of this kind or --replace was given, and only once the new one is complete.
FILE *picture_open(struct call *call);
// Closes the file, and prints an error with `what` as the name and `why` (or "") as the reason; removes an incomplete
// new file. Returns an exit status.
int picture_close(struct call *call, FILE *out, enum core_err err, const char *what, const char *why);
// One line of JSON. Takes over `json`; NULL is CORE_ERR_NO_MEMORY.
CORE_MUST_USE enum core_err picture_dump(json_t *json, FILE *out);
// The same for `fields`, with the schema in front. Takes over `fields`.
CORE_MUST_USE enum core_err picture_keep(json_t *fields, FILE *out);
// Loads saved JSON from a file ("-": stdin); NULL with a sentence in `why`. Returns a new reference.
json_t *picture_load(const char *path, char why[ATLAS_WHY_SIZE]);

#endif
