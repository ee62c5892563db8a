#include "llm/model/text/row_packer.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/data.h"
#include "runs/train/update/streams.h"

enum {
    POOL_TOKENS = 1 << 22,  // rows are shuffled among so many
    POOL_ROWS = 1 << 18,
    LOOK_AHEAD = 16,  // rows that are tried in vain for the rest of a window
};

// A row that fits into a window and ends with a trained token.
struct row {
    uint32_t at, size;  // in the pool
    uint32_t sharable;  // first tokens that may be in an opening: all before the one that precedes a trained token
};

struct row_packer {
    const struct corpus_sink *out;
    uint32_t window, part;
    struct chat_tokens open;  // the unfinished row, from some context on
    size_t done;              // its first tokens that earlier pieces have trained
    struct chat_tokens pool;
    struct row *rows;
    uint32_t row_count;
    uint32_t *made;  // one window
    uint64_t draws;
};

struct row_packer *row_packer_new(uint32_t context, const struct corpus_sink *out)
{
    struct row_packer *p = calloc(1, sizeof *p);
    if (!p) return NULL;
    *p = (struct row_packer){.out = out, .window = context + 1};
    p->rows = malloc(POOL_ROWS * sizeof *p->rows);
    p->made = malloc(p->window * sizeof *p->made);
    if (p->rows && p->made) return p;
    row_packer_free(p);
    return NULL;
}

void row_packer_free(struct row_packer *p)
{
    if (!p) return;
    free(p->open.tokens);
    free(p->pool.tokens);
    free(p->rows);
    free(p->made);
    free(p);
}

// ---- windows ----

static void swap_rows(struct row *a, struct row *b)
{
    const struct row first = *a;
    *a = *b;
    *b = first;
}

// Number of first tokens that two rows can share, at most `most`.
static uint32_t common_opening(const struct row_packer *p, const struct row *a, const struct row *b, uint32_t most)
{
    uint32_t size = 0;
    while (size < most && size < b->sharable && p->pool.tokens[a->at + size] == p->pool.tokens[b->at + size]) size++;
    return size;
}

// Moves those of the next rows that fit into a window with the first one behind it; returns their number with it.
static uint32_t gather(const struct row_packer *p, struct row *rows, uint32_t left, uint32_t *opening)
{
    uint32_t count = 1, tokens = rows[0].size;
    *opening = rows[0].sharable;
    for (uint32_t i = 1; i < left && i < count + LOOK_AHEAD; i++) {
        const uint32_t common = common_opening(p, &rows[0], &rows[i], *opening);
        if (tokens + rows[i].size - count * common > p->window) continue;
        *opening = common;
        tokens += rows[i].size;
        swap_rows(&rows[count++], &rows[i]);
    }
    return count;
}

static enum core_err write_window(struct row_packer *p, const struct row *rows, uint32_t count, uint32_t opening)
{
    uint32_t size = opening;
    memcpy(p->made, p->pool.tokens + rows[0].at, opening * sizeof *p->made);
    for (const struct row *r = rows; r < rows + count; r++) {
        memcpy(p->made + size, p->pool.tokens + r->at + opening, (r->size - opening) * sizeof *p->made);
        p->made[size] |= DATA_ROW;
        size += r->size - opening;
    }
    while (size < p->window) p->made[size++] = DATA_ROW | DATA_ONLY_READ;
    p->made[0] |= DATA_WINDOW;
    return p->out->write(p->out->context, p->part, p->made, p->window * sizeof *p->made);
}

static enum core_err empty_pool(struct row_packer *p)
{
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = p->row_count; i > 1; i--) {
        const uint64_t random = stream_block(0, STREAM_PACKING, p->draws++, 0).word[0];
        swap_rows(&p->rows[i - 1], &p->rows[random * i >> 32]);
    }
    for (uint32_t first = 0, count, opening; first < p->row_count && !err; first += count) {
        count = gather(p, p->rows + first, p->row_count - first, &opening);
        err = write_window(p, p->rows + first, count, opening);
    }
    p->pool.count = p->row_count = 0;
    return err;
}

// ---- rows ----

// Adds the open row's tokens from `start` to `end`, with those before `learned` as context.
static enum core_err add_piece(struct row_packer *p, size_t start, size_t learned, size_t end)
{
    const uint32_t *tokens = p->open.tokens;
    while (tokens[end - 1] & DATA_ONLY_READ) end--;
    p->rows[p->row_count++] =
        (struct row){(uint32_t)p->pool.count, (uint32_t)(end - start), (uint32_t)(learned - start - 1)};
    enum core_err err = chat_tokens_append(&p->pool, tokens + start, learned - start, false);
    if (!err) err = chat_tokens_append(&p->pool, tokens + learned, end - learned, true);
    return !err && (p->row_count == POOL_ROWS || p->pool.count >= POOL_TOKENS) ? empty_pool(p) : err;
}

// Context before a piece's first trained token: a quarter of a window, half for the sake of an answer's question, or
// all the room that the `rest` of the row leaves.
static size_t context_before(const struct row_packer *p, bool answer, size_t rest)
{
    const size_t least = (p->window + 3) / 4 * (answer ? 2 : 1);
    return rest + least < p->window ? p->window - rest : least;
}

// Cuts pieces off the open row: all of it if it is `whole`, else those that later tokens can't change.
static enum core_err cut_pieces(struct row_packer *p, bool whole)
{
    uint32_t *tokens = p->open.tokens;
    size_t count = p->open.count, at = p->done ? p->done : 1;
    enum core_err err = CORE_ERR_OK;
    while (whole && count && tokens[count - 1] & DATA_ONLY_READ) count--;
    while (!err) {
        while (at < count && tokens[at] & DATA_ONLY_READ) at++;
        if (at + (whole ? 0 : p->window) >= count) break;
        const size_t before = context_before(p, tokens[at - 1] & DATA_ONLY_READ, count - at);
        const size_t start = at > before ? at - before : 0, end = count - start < p->window ? count : start + p->window;
        err = add_piece(p, start, at, end);
        at = end;
    }
    const size_t dropped = whole ? p->open.count : at > p->window ? at - p->window : 0;
    p->open.count -= dropped;
    p->done = whole ? 0 : at - dropped;
    if (dropped) memmove(tokens, tokens + dropped, p->open.count * sizeof *tokens);
    return err;
}

static enum core_err add_tokens(void *packer, uint32_t part, const void *data, size_t size)
{
    struct row_packer *p = packer;
    enum core_err err = part == p->part ? CORE_ERR_OK : empty_pool(p);
    p->part = part;
    if (!err) err = chat_tokens_append(&p->open, data, size / sizeof(uint32_t), true);
    return err ? err : cut_pieces(p, false);
}

static enum core_err end_row(void *packer)
{
    return cut_pieces(packer, true);
}

struct corpus_sink row_packer_sink(struct row_packer *p)
{
    return (struct corpus_sink){.write = add_tokens, .context = p, .end_document = end_row};
}

enum core_err row_packer_add_packed(struct row_packer *p, uint32_t part, struct slice packed, uint32_t window)
{
    const size_t size = window * sizeof(uint32_t);
    uint32_t *tokens = malloc(size);
    enum core_err err = tokens ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (size_t at = 0; at + size <= packed.size && !err; at += size) {
        memcpy(tokens, packed.data + at, size);
        for (uint32_t i = 0; i < window; i++) tokens[i] &= DATA_ID | DATA_ONLY_READ;
        for (struct data_row row = {0}; !err && data_row_next(packed.data + at, window, &row);) {
            err = add_tokens(p, part, tokens, row.opening * sizeof *tokens);
            if (!err) err = add_tokens(p, part, tokens + row.from, (row.end - row.from) * sizeof *tokens);
            if (!err) err = end_row(p);
        }
    }
    free(tokens);
    return err;
}

enum core_err row_packer_end(struct row_packer *p)
{
    return empty_pool(p);
}
