// Styles and lists of a Word document (ECMA-376, part 1, 17.7 and 17.9). One thread.
#ifndef LLM_TOOLS_DATA_DOCX_STYLES_H
#define LLM_TOOLS_DATA_DOCX_STYLES_H

#include "llm/tools/data/archive.h"
#include "llm/tools/data/look.h"
#include "llm/tools/data/name_map.h"

struct docx_styles {
    struct name_map names;
    struct look defaults;
    const struct look_style *paragraph;  // of paragraphs that name none
};

// The paths of the two parts, which may be NULL or missing. The errors of markup_read. The caller frees `names`.
CORE_MUST_USE enum core_err docx_styles_read(struct docx_styles *s, struct archive *a, const char *styles,
                                             const char *numbering);
// The look of the style of that id; none if there is no such style.
struct look docx_styles_look(const struct docx_styles *s, const char *id);
// Sets what an element among the properties of a paragraph or run says. `name`: without its prefix.
void docx_styles_property(struct docx_styles *s, struct look *look, const char *name, const char **attributes);

#endif
