#include "node/inspect/load_tree.h"

#include <stdlib.h>
#include <string.h>

enum { SUMS_SIZE = 8 * LOAD_SUMS, WAIT_MOST_MS = 10000 };
#define SUM_MOST (UINT64_C(1) << 62)

static uint64_t key_at(const uint8_t *entry)
{
    struct reader r = reader_over(entry, LOAD_ENTRY);
    return read_u64(&r);
}

static void lead_by_reached(uint8_t *piece, size_t count)
{
    for (uint8_t *entry = piece, first[LOAD_ENTRY]; entry < piece + count * LOAD_ENTRY; entry += LOAD_ENTRY) {
        if (!(entry[8] & LOAD_REACHED)) continue;
        memcpy(first, entry, LOAD_ENTRY);
        memmove(entry, piece, LOAD_ENTRY);
        memcpy(piece, first, LOAD_ENTRY);
        return;
    }
}

static enum core_err add_rows(struct load_tree *t, struct slice rows)
{
    uint8_t *answer = realloc(t->answer, t->size + rows.size);
    if (!answer) return CORE_ERR_NO_MEMORY;
    if (rows.size) memcpy(answer + t->size, rows.data, rows.size);
    t->answer = answer;
    t->size += rows.size;
    return CORE_ERR_OK;
}

enum core_err load_tree_open(struct load_tree *t, struct load_limits limits, struct slice list,
                             const uint64_t sums[LOAD_SUMS], struct slice row, uint64_t wait_ms, uint64_t now_ms)
{
    uint8_t own[8 + 4 + LOAD_GPUS_ROW_MAX];
    struct writer w = writer_over(own, sizeof own);
    size_t shown = 0;
    if (wait_ms > WAIT_MOST_MS) wait_ms = WAIT_MOST_MS;
    *t = (struct load_tree){
        .limits = limits, .until_ms = now_ms + wait_ms, .child_wait_ms = wait_ms * 3 / 4, .size = SUMS_SIZE};
    for (size_t at = 8; at < list.size; at += LOAD_ENTRY) shown += list.data[at] & LOAD_SHOWN;
    if (!list.size || list.size % LOAD_ENTRY || shown > limits.shown || row.size > limits.row_size)
        return CORE_ERR_MALFORMED;
    t->list = malloc(list.size);
    if (!t->list) return CORE_ERR_NO_MEMORY;
    memcpy(t->list, list.data, list.size);
    memcpy(t->sums, sums, sizeof t->sums);
    const size_t others = list.size / LOAD_ENTRY - 1;
    t->child_count = others < LOAD_FANOUT ? (uint32_t)others : LOAD_FANOUT;
    for (size_t i = 0; i < t->child_count; i++) {
        const size_t from = others * i / t->child_count, count = others * (i + 1) / t->child_count - from;
        uint8_t *piece = t->list + (1 + from) * LOAD_ENTRY;
        lead_by_reached(piece, count);
        t->children[i] = (struct load_child){.key = key_at(piece), .list = {piece, count * LOAD_ENTRY}};
    }
    if (list.data[8] & LOAD_SHOWN) {
        write_u64(&w, key_at(list.data));
        write_slice(&w, row);
    }
    return add_rows(t, (struct slice){own, w.size});
}

void load_tree_close(struct load_tree *t)
{
    free(t->list);
    free(t->answer);
    *t = (struct load_tree){0};
}

// Each row uses up its member's flag, in this peer's own copy of the list.
static bool are_asked_for(struct reader *rows, size_t row_max, uint8_t *piece, size_t size)
{
    while (rows->at < rows->size) {
        const uint64_t key = read_u64(rows);
        uint8_t *entry = piece;
        (void)read_slice(rows, row_max);
        while (entry < piece + size && !(entry[8] & LOAD_SHOWN && key_at(entry) == key)) entry += LOAD_ENTRY;
        if (rows->failed || entry == piece + size) return false;
        entry[8] &= (uint8_t)~LOAD_SHOWN;
    }
    return true;
}

enum core_err load_tree_told(struct load_tree *t, uint64_t child, struct slice answer)
{
    struct load_child *c = t->children;
    struct reader in = reader_over(answer.data, answer.size);
    uint64_t sums[LOAD_SUMS];
    while (c < t->children + t->child_count && (c->over || c->key != child)) c++;
    if (c == t->children + t->child_count) return CORE_ERR_OK;
    c->over = true;
    if (!answer.size) return CORE_ERR_OK;
    for (int i = 0; i < LOAD_SUMS; i++) sums[i] = read_u64(&in);
    if (in.failed || sums[LOAD_ANSWERED] > c->list.size / LOAD_ENTRY || sums[LOAD_HIDDEN] > sums[LOAD_ANSWERED] ||
        !are_asked_for(&in, t->limits.row_size, t->list + (c->list.data - t->list), c->list.size))
        return CORE_ERR_MALFORMED;
    const enum core_err err = add_rows(t, (struct slice){answer.data + SUMS_SIZE, answer.size - SUMS_SIZE});
    for (int i = 0; i < LOAD_SUMS && !err; i++)
        t->sums[i] = sums[i] < SUM_MOST && t->sums[i] + sums[i] < SUM_MOST ? t->sums[i] + sums[i] : SUM_MOST;
    return err;
}

bool load_tree_done(const struct load_tree *t, uint64_t now_ms)
{
    for (uint32_t i = 0; i < t->child_count; i++)
        if (!t->children[i].over) return now_ms >= t->until_ms;
    return true;
}

struct slice load_tree_answer(struct load_tree *t)
{
    struct writer w = writer_over(t->answer, SUMS_SIZE);
    for (int i = 0; i < LOAD_SUMS; i++) write_u64(&w, t->sums[i]);
    return (struct slice){t->answer, t->size};
}
