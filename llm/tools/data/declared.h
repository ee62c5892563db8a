// Converts an HTML page from the encoding that it declares to UTF-8, in pieces of any size. One thread.
#ifndef LLM_TOOLS_DATA_DECLARED_H
#define LLM_TOOLS_DATA_DECLARED_H

#include <stdbool.h>

#include "core/bytes.h"

enum { DECLARED_CUT = 16, DECLARED_GROWTH = 3 /* a byte that is no text becomes three */ };

struct declared {
    void *converter;  // iconv's; NULL: closed
    uint8_t cut[DECLARED_CUT];
    size_t size;  // bytes of an incomplete character
};

// False if `head`, the page's beginning, is UTF-8, or declares no encoding or an unknown one.
bool declared_open(struct declared *d, struct slice head);
// `out` holds DECLARED_GROWTH * (in.size + DECLARED_CUT) bytes. Returns the bytes written. An empty `in` ends the text.
size_t declared_read(struct declared *d, struct slice in, uint8_t *out);
void declared_close(struct declared *d);

#endif
