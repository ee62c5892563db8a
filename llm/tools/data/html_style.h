// The part of CSS that changes what a page says: declarations that hide, strike out, raise or lower a text, in an
// element's `style` or in a rule for one class or id. A zeroed one is empty. One thread.
#ifndef LLM_TOOLS_DATA_HTML_STYLE_H
#define LLM_TOOLS_DATA_HTML_STYLE_H

#include "core/bytes.h"
#include "llm/tools/data/look.h"
#include "llm/tools/data/name_map.h"

// Adds the rules of a style sheet to `rules`.
void html_style_read(struct name_map *rules, const char *sheet);
// The look of an element with these attributes, each of which may be NULL.
struct look html_style_look(const struct name_map *rules, const char *classes, const char *id, const char *style);

#endif
