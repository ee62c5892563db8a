// Own code instead of a library, because a text must give the same tokens on every machine.
#include "llm/model/text/merge.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/text/pieces.h"

static size_t bytes_of(const struct vocabulary *v, struct slice word, uint32_t *out)
{
    size_t count = 0;
    for (size_t i = 0; i < word.size; i++) {
        const uint32_t token = v->byte_token[word.data[i]];
        if (token != TOKEN_NONE) out[count++] = token;
    }
    return count;
}

// Short words are searched from end to end for the next merge: that is quicker than keeping order among so few.
static size_t merge_short(const struct vocabulary *v, uint32_t *tokens, size_t count)
{
    uint32_t merges[MERGE_SHORT];
    if (count < 2) return count;
    for (size_t i = 0; i + 1 < count; i++) merges[i] = vocabulary_merge(v, tokens[i], tokens[i + 1]);
    for (;;) {
        uint32_t first = TOKEN_NONE;
        size_t at = 0;
        for (size_t i = 0; i + 1 < count; i++) {
            if (merges[i] >= first) continue;
            first = merges[i];
            at = i;
        }
        if (first == TOKEN_NONE) return count;
        tokens[at] = v->merged[first];
        count--;
        memmove(tokens + at + 1, tokens + at + 2, (count - at - 1) * sizeof *tokens);
        if (at + 1 < count) {
            memmove(merges + at, merges + at + 1, (count - at - 1) * sizeof *merges);
            merges[at] = vocabulary_merge(v, tokens[at], tokens[at + 1]);
        }
        if (at > 0) merges[at - 1] = vocabulary_merge(v, tokens[at - 1], tokens[at]);
        if (count < 2) return count;
    }
}

// ---- long words: a list of neighbours, and a heap of merges over places ----

static void heap_push(uint64_t *heap, size_t *count, uint64_t item)
{
    size_t at = (*count)++;
    for (; at > 0 && heap[(at - 1) / 2] > item; at = (at - 1) / 2) heap[at] = heap[(at - 1) / 2];
    heap[at] = item;
}

static uint64_t heap_pop(uint64_t *heap, size_t *count)
{
    const uint64_t top = heap[0], item = heap[--*count];
    size_t at = 0;
    for (size_t child; (child = 2 * at + 1) < *count; at = child) {
        if (child + 1 < *count && heap[child + 1] < heap[child]) child++;
        if (heap[child] >= item) break;
        heap[at] = heap[child];
    }
    heap[at] = item;
    return top;
}

static bool reserve(struct merger *m, size_t size)
{
    if (size <= m->capacity) return true;
    merger_free(m);
    m->links = malloc(3 * size * sizeof *m->links);
    m->heap = malloc(2 * size * sizeof *m->heap);
    if (m->links && m->heap) m->capacity = size;
    return m->capacity == size;
}

static size_t merge_long(struct merger *m, const struct vocabulary *v, uint32_t *tokens, size_t count)
{
    uint32_t *merges = m->links, *next = merges + count, *before = next + count;
    size_t heaped = 0;
    const uint32_t end = (uint32_t)count;
    for (uint32_t i = 0; i < end; i++) {
        next[i] = i + 1;
        before[i] = i - 1;
        merges[i] = i + 1 < end ? vocabulary_merge(v, tokens[i], tokens[i + 1]) : TOKEN_NONE;
        if (merges[i] != TOKEN_NONE) heap_push(m->heap, &heaped, (uint64_t)merges[i] << 32 | i);
    }
    while (heaped > 0) {
        const uint64_t top = heap_pop(m->heap, &heaped);
        const uint32_t at = (uint32_t)top, merge = (uint32_t)(top >> 32);
        if (merges[at] != merge) continue;  // its neighbours have changed since
        const uint32_t gone = next[at];
        tokens[at] = v->merged[merge];
        merges[gone] = TOKEN_NONE;
        next[at] = next[gone];
        if (next[at] < end) before[next[at]] = at;
        merges[at] = next[at] < end ? vocabulary_merge(v, tokens[at], tokens[next[at]]) : TOKEN_NONE;
        if (merges[at] != TOKEN_NONE) heap_push(m->heap, &heaped, (uint64_t)merges[at] << 32 | at);
        if (at == 0) continue;
        const uint32_t left = before[at];
        merges[left] = vocabulary_merge(v, tokens[left], tokens[at]);
        if (merges[left] != TOKEN_NONE) heap_push(m->heap, &heaped, (uint64_t)merges[left] << 32 | left);
    }
    size_t kept = 0;
    for (uint32_t i = 0; i < end; i = next[i]) tokens[kept++] = tokens[i];
    return kept;
}

enum core_err merge_word(struct merger *m, const struct vocabulary *v, struct slice word, uint32_t *out, size_t *count)
{
    *count = v->pieces ? pieces_begin(v, word, out) : bytes_of(v, word, out);
    if (*count <= MERGE_SHORT) {
        *count = merge_short(v, out, *count);
        return CORE_ERR_OK;
    }
    if (word.size >= UINT32_MAX / 4) return CORE_ERR_TOO_LARGE;
    if (!reserve(m, word.size)) return CORE_ERR_NO_MEMORY;
    *count = merge_long(m, v, out, *count);
    return CORE_ERR_OK;
}

void merger_free(struct merger *m)
{
    free(m->links);
    free(m->heap);
    *m = (struct merger){0};
}
