// Parts of an Office Open XML package (ECMA-376, part 2): which part refers to which, under what name and type. One
// thread.
#ifndef LLM_TOOLS_DATA_PACKAGE_H
#define LLM_TOOLS_DATA_PACKAGE_H

#include "llm/tools/data/archive.h"

struct package_links {
    struct package_link {
        char *id, *type, *path;  // `type`: last word of the relationship's type, such as "worksheet"
    } * all;
    size_t count;
};

// The parts to which `part` refers; "": those of the package itself. A part without any is no error.
CORE_MUST_USE enum core_err package_read(struct archive *a, const char *part, struct package_links *links);
void package_close(struct package_links *links);
// Path of the first part of a type, or of the part of an id; NULL: none.
const char *package_by_type(const struct package_links *links, const char *type);
const struct package_link *package_by_id(const struct package_links *links, const char *id);
char *package_copy(const char *text);  // as strdup, but never NULL

#endif
