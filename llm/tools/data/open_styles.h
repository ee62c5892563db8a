// Styles and lists of an OpenDocument text or spreadsheet (OASIS OpenDocument 1.3, part 3, 16). One thread.
#ifndef LLM_TOOLS_DATA_OPEN_STYLES_H
#define LLM_TOOLS_DATA_OPEN_STYLES_H

#include "llm/tools/data/archive.h"
#include "llm/tools/data/left_out.h"
#include "llm/tools/data/list_numbers.h"
#include "llm/tools/data/look.h"
#include "llm/tools/data/name_map.h"

// Each family has its own names.
enum open_family { OPEN_PARAGRAPH = 'p', OPEN_TEXT = 't', OPEN_CELL = 'c', OPEN_TABLE = 'T', OPEN_LIST = 'l' };

struct open_styles {
    struct archive *archive;
    struct name_map names;      // which the caller frees
    struct list_style outline;  // numbers of headings
    // What is being read.
    struct look_style *style;
    struct list_style *list;
};

// Reads the styles that have a part of their own, and counts its headers and footers if `left_out` isn't NULL. The
// errors of markup_read.
CORE_MUST_USE enum core_err open_styles_read(struct open_styles *s, struct archive *a, struct left_out *left_out);
// Takes an element of the content, which begins with further styles.
void open_styles_element(struct open_styles *s, const char *name, const char **attributes);
// None if there is no such style.
struct look open_styles_look(const struct open_styles *s, enum open_family family, const char *name);
// White space that is an element: its character, and how often. NULL: another element.
const char *open_styles_space(const char *name, const char **attributes, size_t *count);

#endif
