// The encoding that an HTML page declares.
#ifndef LLM_TOOLS_DATA_DECLARED_H
#define LLM_TOOLS_DATA_DECLARED_H

#include "tools/text/converter.h"

// Opens a converter from it. False if `head`, the page's beginning, is UTF-8, or declares no encoding or an
// unknown one.
bool declared_open(struct converter *c, struct slice head);

#endif
