#include "folder/client/cache.h"

#include <dirent.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "folder/memory.h"

enum { SEGMENTS = 64, RECORD_SIZE = 44, NAME_SIZE = 32 };

struct block {
    struct folder_block_key key;
    struct segment *segment;
    uint64_t offset, checksum;
    uint32_t size;
    bool is_checked;
    LIST_ENTRY(block) link;
};

struct segment {
    uint64_t number;
    int data, index;
    uint64_t data_bytes, index_bytes;
    LIST_HEAD(, block) blocks;
    TAILQ_ENTRY(segment) link;
};

struct folder_cache {
    int folder;
    uint64_t room_bytes, used_bytes, last_number;
    TAILQ_HEAD(segments, segment) segments;  // the oldest first
    void *blocks;
    uint8_t checked[FOLDER_BLOCK];
};

int folder_block_compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct folder_block_key));
}

// It covers the key, so that a damaged index can't give one file another's bytes.
static uint64_t checksum_of(const struct folder_block_key *key, struct slice bytes)
{
    const uint64_t seed[] = {key->id, key->version};
    uint64_t sum;
    _Static_assert(sizeof seed == crypto_shorthash_KEYBYTES, "the seed is SipHash's key");
    crypto_shorthash((uint8_t *)&sum, bytes.data, bytes.size, (const uint8_t *)seed);
    return sum + key->index;
}

static void forget_block(struct folder_cache *c, struct block *block)
{
    (void)tdelete(block, &c->blocks, folder_block_compare);
    LIST_REMOVE(block, link);
    free(block);
}

static void remember_block(struct folder_cache *c, const struct block *found)
{
    struct block *block = folder_tree_find(&c->blocks, found, folder_block_compare);
    if (block) forget_block(c, block);
    block = memcpy(folder_allocate(sizeof *block), found, sizeof *block);
    LIST_INSERT_HEAD(&block->segment->blocks, block, link);
    folder_tree_add(&c->blocks, block, folder_block_compare);
}

// ---- segments ----

static const char *name_file(char name[NAME_SIZE], uint64_t number, const char *ending)
{
    snprintf(name, NAME_SIZE, "%llu%s", (unsigned long long)number, ending);
    return name;
}

static int open_file(struct folder_cache *c, uint64_t number, const char *ending, uint64_t *size)
{
    char name[NAME_SIZE];
    struct stat st;
    const int fd = openat(c->folder, name_file(name, number, ending), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    *size = fd >= 0 && fstat(fd, &st) == 0 ? (uint64_t)st.st_size : 0;
    return fd;
}

static struct segment *open_segment(struct folder_cache *c, uint64_t number)
{
    struct segment *segment = folder_allocate(sizeof *segment);
    segment->number = c->last_number = number;
    segment->data = open_file(c, number, "", &segment->data_bytes);
    segment->index = open_file(c, number, ".index", &segment->index_bytes);
    segment->index_bytes -= segment->index_bytes % RECORD_SIZE;
    c->used_bytes += segment->data_bytes + segment->index_bytes;
    TAILQ_INSERT_TAIL(&c->segments, segment, link);
    return segment;
}

static void read_index(struct folder_cache *c, struct segment *segment)
{
    const size_t batch = sizeof c->checked / RECORD_SIZE * RECORD_SIZE;
    for (uint64_t at = 0; at < segment->index_bytes; at += batch) {
        struct reader r = reader_over(c->checked, MIN(batch, segment->index_bytes - at));
        if (file_read_at(segment->index, c->checked, r.size, at)) return;
        while (r.at < r.size) {
            struct block block = {.segment = segment};
            block.key.id = read_u64(&r);
            block.key.version = read_u64(&r);
            block.key.index = read_u64(&r);
            block.offset = read_u64(&r);
            block.checksum = read_u64(&r);
            block.size = read_u32(&r);
            if (block.size <= FOLDER_BLOCK && block.offset < segment->data_bytes) remember_block(c, &block);
        }
    }
}

static void close_segment(struct folder_cache *c, struct segment *segment)
{
    for (struct block *block = LIST_FIRST(&segment->blocks), *next; block; block = next) {
        next = LIST_NEXT(block, link);
        forget_block(c, block);
    }
    c->used_bytes -= segment->data_bytes + segment->index_bytes;
    TAILQ_REMOVE(&c->segments, segment, link);
    if (segment->data >= 0) close(segment->data);
    if (segment->index >= 0) close(segment->index);
    free(segment);
}

// Evicts the oldest segments until so many bytes are left at most.
static void shrink(struct folder_cache *c, uint64_t bytes)
{
    char name[NAME_SIZE];
    for (struct segment *oldest = TAILQ_FIRST(&c->segments), *next; oldest && c->used_bytes >= bytes; oldest = next) {
        next = TAILQ_NEXT(oldest, link);
        (void)unlinkat(c->folder, name_file(name, oldest->number, ".index"), 0);
        (void)unlinkat(c->folder, name_file(name, oldest->number, ""), 0);
        close_segment(c, oldest);
    }
}

struct folder_cache *folder_cache_open(const char *folder, uint64_t room_bytes)
{
    struct dirent **names = NULL;
    struct folder_cache *c = folder_allocate(sizeof *c);
    TAILQ_INIT(&c->segments);
    (void)mkdir(folder, 0700);
    c->folder = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    c->room_bytes = room_bytes;
    const int count = scandir(folder, &names, NULL, versionsort);
    for (int i = 0; i < count; i++) {
        char *end;
        const uint64_t number = strtoull(names[i]->d_name, &end, 10);
        if (!*end && number > c->last_number) read_index(c, open_segment(c, number));
        free(names[i]);
    }
    free(names);
    shrink(c, room_bytes);
    return c;
}

void folder_cache_close(struct folder_cache *c)
{
    for (struct segment *segment = TAILQ_FIRST(&c->segments), *next; segment; segment = next) {
        next = TAILQ_NEXT(segment, link);
        close_segment(c, segment);
    }
    if (c->folder >= 0) close(c->folder);
    free(c);
}

// ---- blocks ----

bool folder_cache_has(const struct folder_cache *c, const struct folder_block_key *key)
{
    return folder_tree_find(&c->blocks, key, folder_block_compare);
}

static bool read_part(struct folder_cache *c, struct block *block, size_t offset, size_t size, uint8_t *out)
{
    if (block->is_checked) return !file_read_at(block->segment->data, out, size, block->offset + offset);
    if (file_read_at(block->segment->data, c->checked, block->size, block->offset)) return false;
    memcpy(out, c->checked + offset, size);
    block->is_checked = checksum_of(&block->key, (struct slice){c->checked, block->size}) == block->checksum;
    return block->is_checked;
}

bool folder_cache_read(struct folder_cache *c, const struct folder_block_key *key, size_t offset, size_t size,
                       uint8_t *out)
{
    struct block *block = folder_tree_find(&c->blocks, key, folder_block_compare);
    if (!block) return false;
    if (offset + size <= block->size && read_part(c, block, offset, size, out)) return true;
    forget_block(c, block);
    return false;
}

void folder_cache_add(struct folder_cache *c, const struct folder_block_key *key, struct slice bytes)
{
    uint8_t record[RECORD_SIZE];
    if (bytes.size + RECORD_SIZE > c->room_bytes) return;
    shrink(c, c->room_bytes - bytes.size - RECORD_SIZE);
    struct segment *segment = TAILQ_LAST(&c->segments, segments);
    if (!segment || segment->data_bytes > c->room_bytes / SEGMENTS) segment = open_segment(c, c->last_number + 1);
    const struct block block = {.key = *key,
                                .segment = segment,
                                .offset = segment->data_bytes,
                                .checksum = checksum_of(key, bytes),
                                .size = (uint32_t)bytes.size,
                                .is_checked = true};
    struct writer w = writer_over(record, sizeof record);
    const uint64_t numbers[] = {key->id, key->version, key->index, block.offset, block.checksum};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) write_u64(&w, numbers[i]);
    write_u32(&w, block.size);
    if (file_write_at(segment->data, bytes, block.offset) ||
        file_write_at(segment->index, (struct slice){record, sizeof record}, segment->index_bytes)) {
        // The disk is full, and its owner needs it more.
        c->room_bytes = c->used_bytes / 2;
        shrink(c, c->room_bytes);
        return;
    }
    segment->data_bytes += bytes.size;
    segment->index_bytes += RECORD_SIZE;
    c->used_bytes += bytes.size + RECORD_SIZE;
    remember_block(c, &block);
}

uint64_t folder_cache_room(const struct folder_cache *c)
{
    return c->room_bytes;
}
