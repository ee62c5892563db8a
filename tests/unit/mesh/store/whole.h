// What tests ask of whole objects, worked out beside the store's own way.
#ifndef TESTS_UNIT_MESH_STORE_WHOLE_H
#define TESTS_UNIT_MESH_STORE_WHOLE_H

#include <stdlib.h>

#include "core/check.h"
#include "mesh/store/object.h"

// The root of parts that lie in memory.
static inline struct core_hash root_of(const struct slice *parts, uint32_t count)
{
    struct core_hash *roots = calloc(count, sizeof *roots);
    check(roots);
    for (uint32_t i = 0; i < count; i++) {
        const size_t chunks = (parts[i].size + STORE_CHUNK_SIZE - 1) / STORE_CHUNK_SIZE;
        struct core_hash *hashes = calloc(chunks + 1, sizeof *hashes);
        check(hashes);
        for (size_t c = 0, left = parts[i].size; c < chunks; c++, left -= STORE_CHUNK_SIZE)
            hashes[c] =
                hash_leaf(parts[i].data + c * STORE_CHUNK_SIZE, left < STORE_CHUNK_SIZE ? left : STORE_CHUNK_SIZE);
        const struct core_hash whole = hash_merkle_root(hashes, chunks);
        roots[i] = hash_part(parts[i].size, &whole);
        free(hashes);
    }
    const struct core_hash root = hash_merkle_root(roots, count);
    free(roots);
    return root;
}

static inline bool store_has(struct store *s, const struct core_hash *hash)
{
    uint8_t *bytes = malloc(STORE_CHUNK_SIZE);
    size_t size;
    check(bytes);
    const enum core_err err = store_peek(s, hash, bytes, STORE_CHUNK_SIZE, &size);
    free(bytes);
    return err != CORE_ERR_NOT_FOUND;
}

// Reads and hashes everything. `bad` (may be NULL): how many chunks are missing or spoilt; then VERIFY_FAILED.
static inline enum core_err object_verify(struct store *s, const struct core_hash *root, uint32_t *bad)
{
    struct object_index index;
    uint32_t wrong = 0;
    enum core_err err = object_open(s, root, &index);
    uint8_t *bytes = malloc(STORE_CHUNK_SIZE);
    check(bytes);
    for (uint32_t i = 0; !err && i < index.chunk_count; i++) {
        size_t held = 0;
        const enum core_err got = store_get(s, &index.chunks[i], bytes, STORE_CHUNK_SIZE, &held);
        const bool damaged = got == CORE_ERR_NOT_FOUND || got == CORE_ERR_VERIFY_FAILED || got == CORE_ERR_TOO_LARGE;
        if (damaged || (!got && held != object_chunk_size(&index, i)))
            wrong++;
        else
            err = got;
    }
    free(bytes);
    object_index_free(&index);
    if (bad) *bad = wrong;
    return err ? err : wrong ? CORE_ERR_VERIFY_FAILED : CORE_ERR_OK;
}

#endif
