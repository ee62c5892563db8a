// Values of a schema's `format` as regular expressions. Every text that matches is valid by the format's specification,
// and for pydantic and zod. Pure.
#ifndef LLM_API_FORMATS_H
#define LLM_API_FORMATS_H

enum { FORMATS_MAX = 16 };

// Returns the format's number, and its pattern in `pattern`: "" if the format doesn't restrict the text. -1: unknown.
int format_find(const char *name, const char **pattern);

#endif
