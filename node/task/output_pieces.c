#include "node/task/output_pieces.h"

#include "runs/task/task.h"

static const uint64_t NUMBER_MAX = UINT64_C(1) << 52;  // sums of two stay whole numbers in JSON

static uint64_t read_number(struct reader *r)
{
    const uint64_t number = read_u64(r);
    r->failed |= number > NUMBER_MAX;
    return number;
}

void output_cursor_write(struct writer *w, const struct output_cursor *cursor)
{
    write_u32(w, cursor->part);
    write_u64(w, cursor->began_ms);
    for (int i = 0; i < OUTPUT_STREAMS; i++) write_u64(w, cursor->at[i]);
}

void output_piece_write(struct writer *w, const struct output_piece *piece)
{
    output_cursor_write(w, &piece->from);
    write_u64(w, piece->ran_ms);
    for (int i = 0; i < OUTPUT_STREAMS; i++) write_slice(w, piece->text[i]);
}

bool output_cursor_read(struct reader *r, struct output_cursor *cursor)
{
    if (r->failed || r->at == r->size) return false;
    cursor->part = read_u32(r);
    cursor->began_ms = read_number(r);
    for (int i = 0; i < OUTPUT_STREAMS; i++) cursor->at[i] = read_number(r);
    r->failed |= cursor->part >= TASK_PARTS_MAX;
    return !r->failed;
}

bool output_piece_read(struct reader *r, struct output_piece *piece)
{
    if (!output_cursor_read(r, &piece->from)) return false;
    piece->ran_ms = read_number(r);
    for (int i = 0; i < OUTPUT_STREAMS; i++) piece->text[i] = read_slice(r, r->size);
    return !r->failed;
}
