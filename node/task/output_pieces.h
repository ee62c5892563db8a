// Codec of the messages about running parts (live_output.h). Pure; any thread.
//
//   cursor   u32 part | u64 Unix ms of its start | u64 offset in stdout | u64 offset in stderr
//   piece    cursor | u64 ms that it has run | slice stdout from its offset on | slice stderr
#ifndef NODE_TASK_OUTPUT_PIECES_H
#define NODE_TASK_OUTPUT_PIECES_H

#include "core/bytes.h"

enum { OUTPUT_STREAMS = 2, OUTPUT_CURSOR_SIZE = 4 + 8 + 2 * 8, OUTPUT_PIECE_HEAD = OUTPUT_CURSOR_SIZE + 8 + 2 * 4 };

// A place in the output of one run of a part.
struct output_cursor {
    uint32_t part;
    uint64_t began_ms;
    uint64_t at[OUTPUT_STREAMS];
};

struct output_piece {
    struct output_cursor from;
    uint64_t ran_ms;
    struct slice text[OUTPUT_STREAMS];
};

void output_cursor_write(struct writer *w, const struct output_cursor *cursor);
void output_piece_write(struct writer *w, const struct output_piece *piece);
// For untrusted bytes. False: there are no more, or the reader has failed.
bool output_cursor_read(struct reader *r, struct output_cursor *cursor);
bool output_piece_read(struct reader *r, struct output_piece *piece);

#endif
