// XML of an office document: calls functions for its elements and texts. Refuses document type declarations, and so
// every entity of the file's own, and deep nesting. Never opens another file. One thread.
#ifndef LLM_TOOLS_DATA_MARKUP_H
#define LLM_TOOLS_DATA_MARKUP_H

#include <string.h>

#include "llm/tools/data/archive.h"
#include "llm/tools/data/name_map.h"

enum { MARKUP_DEPTH_MAX = 512, MARKUP_TAG_MAX = 4 << 20, MARKUP_ROOT = 16 };

// `attributes`: names and values in turn, then NULL. `end` and `text` may be NULL.
struct markup_reader {
    void (*start)(void *context, const char *name, const char **attributes);
    void (*end)(void *context, const char *name);
    void (*text)(void *context, struct slice text);
};

// Reads an entry of the archive. The errors of archive_read; a reader ends with an error by markup_stop.
CORE_MUST_USE enum core_err markup_read(struct archive *a, const char *entry, const struct markup_reader *reader,
                                        void *context);
// The same for an entry that may be missing or NULL.
CORE_MUST_USE enum core_err markup_read_optional(struct archive *a, const char *entry,
                                                 const struct markup_reader *reader, void *context);
// Adds the elements of that local name to *count. An entry that is missing, NULL or damaged is no error.
CORE_MUST_USE enum core_err markup_count(struct archive *a, const char *entry, const char *local, uint64_t *count);
// The local name of the entry's outermost element.
CORE_MUST_USE enum core_err markup_root(struct archive *a, const char *entry, char name[MARKUP_ROOT]);
// Called by a reader's functions: nothing more is read. The first error counts.
void markup_stop(struct archive *a, enum core_err err);
// The same if the document has used up its bytes with these (archive_spend).
void markup_spend(struct archive *a, uint64_t size);
// Spends the memory that the map has taken since the last call.
void markup_limit(struct archive *a, struct name_map *map);

// A name without its prefix, which Office's programs choose as they like.
const char *markup_local(const char *name);
// The attribute of that name, with any prefix; NULL: none.
const char *markup_attribute(const char **attributes, const char *local);
bool markup_true(const char *value);
// A whole number within limits; `least` if `value` is NULL or no number.
unsigned markup_number(const char *value, unsigned least, unsigned most);
bool markup_is_any(const char *name, const char *const *names, size_t count);

// Compares names and values of any markup; `a` may be NULL.
static inline bool is(const char *a, const char *b)
{
    return a && strcmp(a, b) == 0;
}

#endif
