// Terminal output of a trace: first the peer that slows the round down, then a bar for each peer, then the numbers.
#ifndef NODE_ATLAS_TRACE_TEXT_H
#define NODE_ATLAS_TRACE_TEXT_H

#include <stdio.h>

#include "node/atlas/text.h"
#include "node/atlas/trace.h"

enum { TRACE_SAY_SIZE = 256, TRACE_TIME_SIZE = 24 };

// The answer to "who slows us down?", one sentence.
void atlas_trace_say(const struct atlas_trace *t, char out[TRACE_SAY_SIZE]);
// "850 us", "12 ms", "1.25 s", "2m05s"
const char *atlas_trace_time(char out[TRACE_TIME_SIZE], int64_t us);
// Uses these options: columns (at least 50), utf8, color. Write errors are in `out`.
void atlas_trace_text_write(const struct atlas_trace *t, const struct atlas_text_options *o, FILE *out);

#endif
