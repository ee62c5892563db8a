#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "mesh/store/object.h"

enum { INDEX_VERSION = 1, INDEX_RESTRICTED = 2, INDEX_HEAD = 1 + 4 };

static const char readers_domain[] = "mycel readers v1";

static uint64_t chunks_of(uint64_t size)
{
    return size / STORE_CHUNK_SIZE + (size % STORE_CHUNK_SIZE != 0);
}

static size_t readers_size(const struct object_index *index)
{
    return index->reader_count * sizeof *index->readers;
}

static void cover_readers(struct object_index *index)
{
    struct hash_state state;
    if (!index->reader_count) return;
    hash_begin(&state);
    hash_add(&state, readers_domain, sizeof readers_domain);
    hash_add(&state, index->root.bytes, CORE_HASH_SIZE);
    hash_add(&state, index->readers, readers_size(index));
    index->root = hash_end(&state);
}

enum core_err object_index_restrict(struct object_index *index, struct slice readers)
{
    check(!index->reader_count && readers.size % CORE_ID_SIZE == 0);
    check(readers.size / CORE_ID_SIZE <= OBJECT_READERS_MAX);
    if (!readers.size) return CORE_ERR_OK;
    index->readers = malloc(readers.size);
    if (!index->readers) return CORE_ERR_NO_MEMORY;
    memcpy(index->readers, readers.data, readers.size);
    index->reader_count = (uint32_t)(readers.size / CORE_ID_SIZE);
    cover_readers(index);
    return CORE_ERR_OK;
}

bool object_index_allows(const struct object_index *index, const struct core_id *member)
{
    for (uint32_t i = 0; member && i < index->reader_count; i++)
        if (id_equal(&index->readers[i], member)) return true;
    return !index->reader_count;
}

static struct slice read_readers(struct reader *r)
{
    const size_t size = (size_t)read_u8(r) * CORE_ID_SIZE;
    r->failed |= !size || size > r->size - r->at;
    if (r->failed) return OBJECT_FOR_ALL;
    r->at += size;
    return (struct slice){r->data + r->at - size, size};
}

enum core_err object_index_finish(struct object_index *index)
{
    struct core_hash *roots = malloc(index->part_count * sizeof *roots);
    if (!roots) return CORE_ERR_NO_MEMORY;
    index->size = 0;
    for (uint32_t i = 0; i < index->part_count; i++) {
        const struct object_part *p = &index->parts[i];
        struct core_hash chunks = hash_merkle_root(index->chunks + p->first, p->count);
        roots[i] = hash_part(p->size, &chunks);
        index->size += p->size;
    }
    index->root = hash_merkle_root(roots, index->part_count);
    cover_readers(index);
    free(roots);
    return CORE_ERR_OK;
}

enum core_err object_index_decode(struct slice bytes, uint64_t size_limit, struct object_index *index)
{
    *index = (struct object_index){0};
    struct reader r = reader_over(bytes.data, bytes.size);
    uint8_t version = read_u8(&r);
    if (!r.failed && version != INDEX_VERSION && version != INDEX_RESTRICTED) return CORE_ERR_UNKNOWN_VERSION;
    const struct slice readers = version == INDEX_RESTRICTED ? read_readers(&r) : OBJECT_FOR_ALL;
    uint32_t parts = read_u32(&r);
    if (r.failed || parts == 0 || bytes.size > OBJECT_INDEX_LIMIT) return CORE_ERR_MALFORMED;
    if (parts > OBJECT_PARTS_MAX) return CORE_ERR_TOO_LARGE;
    // The input's size limits the allocation, whatever counts it has.
    index->parts = calloc(parts, sizeof *index->parts);
    index->chunks = malloc(bytes.size + 1);
    enum core_err err = index->parts && index->chunks ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    uint64_t total = 0;
    for (uint32_t i = 0; !err && i < parts; i++) {
        uint64_t size = read_u64(&r), count = chunks_of(size);
        if (r.failed || count > (r.size - r.at) / CORE_HASH_SIZE) {
            err = CORE_ERR_MALFORMED;
            break;
        }
        index->parts[i] = (struct object_part){size, index->chunk_count, (uint32_t)count};
        read_bytes(&r, index->chunks + index->chunk_count, count * CORE_HASH_SIZE);
        index->chunk_count += (uint32_t)count;
        total += size;
        if (total > size_limit) err = CORE_ERR_TOO_LARGE;
    }
    if (!err && !reader_finished(&r)) err = CORE_ERR_MALFORMED;
    index->part_count = parts;
    if (!err) err = object_index_finish(index);
    if (!err) err = object_index_restrict(index, readers);
    if (err) object_index_free(index);
    return err;
}

void object_index_free(struct object_index *index)
{
    free(index->parts);
    free(index->chunks);
    free(index->readers);
    *index = (struct object_index){0};
}

size_t object_index_size(const struct object_index *index)
{
    const size_t head = INDEX_HEAD + (index->reader_count ? 1 + readers_size(index) : 0);
    return head + 8 * (size_t)index->part_count + CORE_HASH_SIZE * (size_t)index->chunk_count;
}

void object_index_encode(struct writer *w, const struct object_index *index)
{
    write_u8(w, index->reader_count ? INDEX_RESTRICTED : INDEX_VERSION);
    if (index->reader_count) {
        write_u8(w, (uint8_t)index->reader_count);
        write_bytes(w, index->readers, readers_size(index));
    }
    write_u32(w, index->part_count);
    for (uint32_t i = 0; i < index->part_count; i++) {
        const struct object_part *p = &index->parts[i];
        write_u64(w, p->size);
        if (p->count) write_bytes(w, index->chunks + p->first, (size_t)p->count * CORE_HASH_SIZE);
    }
}

uint32_t object_chunk_size(const struct object_index *index, uint32_t i)
{
    check(i < index->chunk_count);
    for (uint32_t k = 0; k < index->part_count; k++) {
        const struct object_part *p = &index->parts[k];
        if (i < p->first || i - p->first >= p->count) continue;
        if (i - p->first + 1 < p->count) return STORE_CHUNK_SIZE;
        return (uint32_t)(p->size - (uint64_t)(p->count - 1) * STORE_CHUNK_SIZE);
    }
    check(false);
    return 0;
}
