#include "llm/node/inference/partial_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "core/hash_many.h"
#include "llm/model/files/base.h"
#include "llm/model/files/tensor_names.h"
#include "node/store/shared_store.h"
#include "mesh/store/files.h"

enum {
    HEAD = 4,  // maximum number of chunks with the file's head
    HEAD_GROWS = 4,
    FILES_MOST = 32768,  // maximum number of mapped chunks: the system allows a process twice as many
};

static size_t room_of(const struct object_index *index)
{
    return (size_t)index->chunk_count * STORE_CHUNK_SIZE;
}

static enum core_err open_room(struct partial_file *p)
{
    if (p->bytes.data) return CORE_ERR_OK;
    pthread_mutex_lock(&p->store->mutex);
    enum core_err err = object_open(p->store->store, &p->root, &p->index);
    pthread_mutex_unlock(&p->store->mutex);
    if (err) return err == CORE_ERR_VERIFY_FAILED ? CORE_ERR_NOT_FOUND : err;
    if (p->index.part_count == 1 && p->index.size > 0) {
        void *at =
            mmap(NULL, room_of(&p->index), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        if (at != MAP_FAILED) p->bytes = (struct slice){at, p->index.size};
    }
    if (p->bytes.data) return CORE_ERR_OK;
    err = p->index.part_count == 1 && p->index.size > 0 ? CORE_ERR_NO_MEMORY : CORE_ERR_MALFORMED;
    object_index_free(&p->index);
    return err;
}

// The next few chunks that are wanted and not in memory.
static uint32_t next_reads(const struct partial_file *p, uint32_t *place, uint32_t places[HASH_AT_ONCE],
                           struct chunk_read reads[HASH_AT_ONCE])
{
    uint32_t count = 0;
    for (; *place < p->index.chunk_count && count < HASH_AT_ONCE; ++*place) {
        if (!chunk_set_has(&p->wants, *place) || chunk_set_has(&p->loaded, *place)) continue;
        uint8_t *at = (uint8_t *)(uintptr_t)p->bytes.data + (size_t)*place * STORE_CHUNK_SIZE;
        places[count] = *place;
        reads[count++] = (struct chunk_read){.hash = p->index.chunks[*place], .out = at};
    }
    return count;
}

// Replaces a chunk in memory by a mapping of its file, since the system can free such pages and read them again. Chunks
// inside another object's file, or that can't be mapped, stay in memory.
static void map_chunk(struct partial_file *p, uint32_t place)
{
    const size_t size = object_chunk_size(&p->index, place);
    void *to = (uint8_t *)(uintptr_t)p->bytes.data + (size_t)place * STORE_CHUNK_SIZE;
    int fd;
    if (p->mapped == FILES_MOST) return;
    pthread_mutex_lock(&p->store->mutex);
    const enum core_err err = store_chunk_open(p->store->store, &p->index.chunks[place], &fd);
    pthread_mutex_unlock(&p->store->mutex);
    if (err) return;
    void *at = mmap(NULL, size, PROT_READ, MAP_SHARED | MAP_POPULATE, fd, 0);
    close(fd);
    if (at == MAP_FAILED) return;
    if (mremap(at, size, size, MREMAP_MAYMOVE | MREMAP_FIXED, to) == MAP_FAILED)
        munmap(at, size);
    else
        p->mapped++;
}

// Reads the wanted chunks from the store. NOT_FOUND: some are missing.
static enum core_err load_wanted(struct partial_file *p)
{
    struct chunk_read reads[HASH_AT_ONCE];
    uint32_t places[HASH_AT_ONCE], place = 0, count;
    bool missing = false;
    while ((count = next_reads(p, &place, places, reads))) {
        shared_store_chunks(p->store, reads, count);
        for (uint32_t i = 0; i < count; i++) {
            const enum core_err err = reads[i].err;
            if (err && err != CORE_ERR_NOT_FOUND && err != CORE_ERR_VERIFY_FAILED) return err;
            if (!err && reads[i].size != object_chunk_size(&p->index, places[i])) return CORE_ERR_MALFORMED;
            missing |= err != CORE_ERR_OK;
            if (err) continue;
            chunk_set_add(&p->loaded, places[i]);
            map_chunk(p, places[i]);
        }
    }
    return missing ? CORE_ERR_NOT_FOUND : CORE_ERR_OK;
}

// Does the file's head end within so many bytes? The rest is still zero, and could be mistaken for data.
static bool head_ends(const struct gguf *file, uint64_t bytes)
{
    uint32_t count;
    const struct gguf_tensor *tensors = gguf_tensors(file, &count);
    for (uint32_t i = 0; i < count; i++)
        if (tensors[i].offset <= bytes) return true;
    return false;
}

static enum core_err read_head(struct partial_file *p, struct gguf **file, char *why)
{
    for (uint32_t head = HEAD;; head *= HEAD_GROWS) {
        const bool all = head >= p->index.chunk_count;
        for (uint32_t i = 0; i < head; i++) chunk_set_add(&p->wants, i);
        enum core_err err = load_wanted(p);
        if (err) return err;
        err = gguf_open(file, p->bytes, why);
        if (all || (!err && head_ends(*file, (uint64_t)head * STORE_CHUNK_SIZE))) return err;
        gguf_close(*file);
    }
}

static void want_layers(struct partial_file *p, const struct gguf *file, uint32_t from, uint32_t end)
{
    uint32_t count;
    const struct gguf_tensor *t = gguf_tensors(file, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (!t[i].data.size || !tensor_names_needed(t[i].name, from, end)) continue;
        const uint64_t last = (t[i].offset + t[i].data.size - 1) / STORE_CHUNK_SIZE;
        for (uint64_t k = t[i].offset / STORE_CHUNK_SIZE; k <= last; k++) chunk_set_add(&p->wants, (uint32_t)k);
    }
}

enum core_err partial_file_plan(struct partial_file *p, uint32_t from, uint32_t end, char *why)
{
    struct gguf *file = NULL;
    why[0] = 0;
    p->wants = (struct chunk_set){0};
    enum core_err err = open_room(p);
    if (err == CORE_ERR_NOT_FOUND)
        for (uint32_t i = 0; i < HEAD; i++) chunk_set_add(&p->wants, i);
    if (!err) err = read_head(p, &file, why);
    if (!err) want_layers(p, file, from, end);
    gguf_close(file);
    return err;
}

enum core_err partial_file_load(struct partial_file *p, uint32_t from, uint32_t end, char *why)
{
    enum core_err err = partial_file_plan(p, from, end, why);
    if (!err) err = load_wanted(p);
    return err || p->model ? err : model_base_open(&p->model, p->bytes, why);
}

void partial_file_close(struct partial_file *p)
{
    model_base_close(p->model);
    if (p->bytes.data) munmap((void *)(uintptr_t)p->bytes.data, room_of(&p->index));
    object_index_free(&p->index);
    *p = (struct partial_file){0};
}
