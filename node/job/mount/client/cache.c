#include "node/job/mount/client/cache.h"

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

#include "core/check.h"
#include "core/file.h"
#include "node/job/mount/client/cache_tree.h"
#include "node/job/mount/memory.h"

enum { SEGMENTS = 64, RECORD_SIZE = 44, NAME_SIZE = 32, STAT_BLOCK = 512 };

struct cache_block {
    struct folder_block_key key;
    struct segment *segment;
    struct cache_item *item;
    uint64_t offset, checksum;
    uint64_t record_offset;  // in the index
    uint32_t size;
    bool is_checked;
    LIST_ENTRY(cache_block) link, item_link;
};

struct segment {
    uint64_t number;
    int data, index;
    uint64_t data_bytes, index_bytes;
    uint64_t used_bytes;     // of both files, without their holes
    uint64_t thinned_until;  // Only pinned blocks were left in it when the cache had had so many unpins.
    LIST_HEAD(, cache_block) blocks;
    TAILQ_ENTRY(segment) link;
};

struct folder_cache {
    int folder;
    uint64_t room_bytes, used_bytes, last_number;
    TAILQ_HEAD(segments, segment) segments;  // the oldest first
    void *blocks;
    struct cache_tree tree;
    uint64_t pinned_bytes;
    uint64_t unpins, sweeps;  // so far; both begin above any number that a new segment or item has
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

static void forget_block(struct folder_cache *c, struct cache_block *block)
{
    (void)tdelete(block, &c->blocks, folder_block_compare);
    LIST_REMOVE(block, link);
    LIST_REMOVE(block, item_link);
    cache_tree_prune(&c->tree, block->item);
    free(block);
}

static void remember_block(struct folder_cache *c, const struct cache_block *found)
{
    struct cache_block *block = folder_tree_find(&c->blocks, found, folder_block_compare);
    if (block) forget_block(c, block);
    block = memcpy(folder_allocate(sizeof *block), found, sizeof *block);
    block->item = cache_tree_find_or_add(&c->tree, block->key.id);
    LIST_INSERT_HEAD(&block->item->blocks, block, item_link);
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

static void measure_segment(struct folder_cache *c, struct segment *segment)
{
    struct stat st;
    const uint64_t on_disk = fstat(segment->data, &st) ? segment->data_bytes : (uint64_t)st.st_blocks * STAT_BLOCK;
    c->used_bytes -= segment->used_bytes;
    segment->used_bytes = MIN(on_disk, segment->data_bytes) + segment->index_bytes;
    c->used_bytes += segment->used_bytes;
}

static struct segment *open_segment(struct folder_cache *c, uint64_t number)
{
    struct segment *segment = folder_allocate(sizeof *segment);
    segment->number = c->last_number = number;
    segment->data = open_file(c, number, "", &segment->data_bytes);
    segment->index = open_file(c, number, ".index", &segment->index_bytes);
    segment->index_bytes -= segment->index_bytes % RECORD_SIZE;
    measure_segment(c, segment);
    TAILQ_INSERT_TAIL(&c->segments, segment, link);
    return segment;
}

// After a crash, a record may lack its bytes, and later blocks take their place. Its hole would then damage those.
static void read_index(struct folder_cache *c, struct segment *segment)
{
    uint64_t end = 0;  // of the last block
    const size_t batch = sizeof c->checked / RECORD_SIZE * RECORD_SIZE;
    for (uint64_t at = 0; at < segment->index_bytes; at += batch) {
        struct reader r = reader_over(c->checked, MIN(batch, segment->index_bytes - at));
        if (file_read_at(segment->index, c->checked, r.size, at)) return;
        while (r.at < r.size) {
            struct cache_block block = {.segment = segment, .record_offset = at + r.at};
            block.key.id = read_u64(&r);
            block.key.version = read_u64(&r);
            block.key.index = read_u64(&r);
            block.offset = read_u64(&r);
            block.checksum = read_u64(&r);
            block.size = read_u32(&r);
            const bool has_bytes =
                block.offset < segment->data_bytes && block.size <= segment->data_bytes - block.offset;
            if (!block.size || block.size > FOLDER_BLOCK || block.offset < end || !has_bytes) continue;
            end = block.offset + block.size;
            remember_block(c, &block);
        }
    }
}

static void close_segment(struct folder_cache *c, struct segment *segment)
{
    for (struct cache_block *block = LIST_FIRST(&segment->blocks), *next; block; block = next) {
        next = LIST_NEXT(block, link);
        forget_block(c, block);
    }
    c->used_bytes -= segment->used_bytes;
    TAILQ_REMOVE(&c->segments, segment, link);
    if (segment->data >= 0) close(segment->data);
    if (segment->index >= 0) close(segment->index);
    free(segment);
}

static void delete_segment(struct folder_cache *c, struct segment *segment)
{
    char name[NAME_SIZE];
    (void)unlinkat(c->folder, name_file(name, segment->number, ".index"), 0);
    (void)unlinkat(c->folder, name_file(name, segment->number, ""), 0);
    close_segment(c, segment);
}

// On a disk without holes, its bytes stay until their segment goes.
static void drop_block(struct folder_cache *c, struct cache_block *block)
{
    static const uint8_t nothing[RECORD_SIZE];
    struct segment *segment = block->segment;
    (void)!file_write_at(segment->index, (struct slice){nothing, sizeof nothing}, block->record_offset);
    (void)fallocate(segment->data, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)block->offset, block->size);
    forget_block(c, block);
    measure_segment(c, segment);
}

// Its pinned blocks stay.
static void evict_segment(struct folder_cache *c, struct segment *segment)
{
    if (segment->thinned_until == c->unpins) return;
    struct cache_block *block = LIST_FIRST(&segment->blocks), *next;
    while (block && !block->item->pins) block = LIST_NEXT(block, link);
    if (!block) {
        delete_segment(c, segment);
        return;
    }
    for (block = LIST_FIRST(&segment->blocks); block; block = next) {
        next = LIST_NEXT(block, link);
        if (!block->item->pins) drop_block(c, block);
    }
    segment->thinned_until = c->unpins;
}

// Evicts the oldest segments until fewer than so many bytes are left, or only pinned ones.
static void shrink(struct folder_cache *c, uint64_t bytes)
{
    for (struct segment *oldest = TAILQ_FIRST(&c->segments), *next; oldest && c->used_bytes >= bytes; oldest = next) {
        next = TAILQ_NEXT(oldest, link);
        evict_segment(c, oldest);
    }
}

static void delete_empty_segments(struct folder_cache *c)
{
    for (struct segment *segment = TAILQ_FIRST(&c->segments), *next; segment; segment = next) {
        next = TAILQ_NEXT(segment, link);
        if (LIST_EMPTY(&segment->blocks)) delete_segment(c, segment);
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
    c->unpins = c->sweeps = 2;
    const int count = scandir(folder, &names, NULL, versionsort);
    for (int i = 0; i < count; i++) {
        char *end;
        const uint64_t number = strtoull(names[i]->d_name, &end, 10);
        if (!*end && number > c->last_number) read_index(c, open_segment(c, number));
        free(names[i]);
    }
    free(names);
    shrink(c, room_bytes);
    cache_tree_load(&c->tree, c->folder);
    return c;
}

void folder_cache_close(struct folder_cache *c)
{
    for (struct segment *segment = TAILQ_FIRST(&c->segments), *next; segment; segment = next) {
        next = TAILQ_NEXT(segment, link);
        close_segment(c, segment);
    }
    cache_tree_close(&c->tree);
    if (c->folder >= 0) close(c->folder);
    free(c);
}

// ---- blocks ----

bool folder_cache_has(const struct folder_cache *c, const struct folder_block_key *key)
{
    return folder_tree_find(&c->blocks, key, folder_block_compare);
}

static bool read_part(struct folder_cache *c, struct cache_block *block, size_t offset, size_t size, uint8_t *out)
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
    struct cache_block *block = folder_tree_find(&c->blocks, key, folder_block_compare);
    if (!block) return false;
    if (offset + size <= block->size && read_part(c, block, offset, size, out)) return true;
    forget_block(c, block);
    return false;
}

void folder_cache_add(struct folder_cache *c, const struct folder_block_key *key, struct slice bytes)
{
    uint8_t record[RECORD_SIZE];
    if (!bytes.size || bytes.size + RECORD_SIZE > c->room_bytes) return;
    shrink(c, c->room_bytes - bytes.size - RECORD_SIZE);
    if (c->used_bytes + bytes.size + RECORD_SIZE > c->room_bytes) return;
    struct segment *segment = TAILQ_LAST(&c->segments, segments);
    if (!segment || segment->data_bytes > c->room_bytes / SEGMENTS) segment = open_segment(c, c->last_number + 1);
    const struct cache_block block = {.key = *key,
                                      .segment = segment,
                                      .offset = segment->data_bytes,
                                      .checksum = checksum_of(key, bytes),
                                      .record_offset = segment->index_bytes,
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
    segment->used_bytes += bytes.size + RECORD_SIZE;
    segment->thinned_until = 0;
    c->used_bytes += bytes.size + RECORD_SIZE;
    remember_block(c, &block);
}

uint64_t folder_cache_room(const struct folder_cache *c)
{
    return c->room_bytes - MIN(c->pinned_bytes, c->room_bytes);
}

// ---- pins ----

bool folder_cache_pin(struct folder_cache *c, struct folder_pin *pin)
{
    if (pin->bytes > c->room_bytes / 2 - MIN(c->pinned_bytes, c->room_bytes / 2)) return false;
    if (!pin->id) return true;
    cache_tree_find_or_add(&c->tree, pin->id)->pins++;
    c->pinned_bytes += pin->bytes;
    return true;
}

void folder_cache_unpin(struct folder_cache *c, struct folder_pin *pin)
{
    if (!pin->id) return;
    struct cache_item *item = cache_tree_find(&c->tree, pin->id);
    check(item && item->pins && c->pinned_bytes >= pin->bytes);
    item->pins--;
    c->pinned_bytes -= pin->bytes;
    c->unpins++;
    cache_tree_prune(&c->tree, item);
    *pin = (struct folder_pin){0};
}

// ---- deleted files ----

// `kept_version` may be NULL. The item goes with its last block.
static void drop_blocks(struct folder_cache *c, struct cache_item *item, const uint64_t *kept_version)
{
    if (item->pins) return;
    for (struct cache_block *block = LIST_FIRST(&item->blocks), *next; block; block = next) {
        next = LIST_NEXT(block, item_link);
        if (!kept_version || block->key.version != *kept_version) drop_block(c, block);
    }
}

// `ids` is a queue, which it frees. It holds no pointers, since a folder's item goes with its last file.
static void drop_items(struct folder_cache *c, struct writer *ids)
{
    for (size_t i = 0; i < ids->size / sizeof(uint64_t); i++) {
        struct cache_item *item = cache_tree_find(&c->tree, ((const uint64_t *)(const void *)ids->data)[i]);
        if (!item) continue;
        for (const struct cache_item *child = LIST_FIRST(&item->children); child; child = LIST_NEXT(child, sibling))
            folder_append(ids, &child->id, sizeof child->id);
        drop_blocks(c, item, NULL);
    }
    if (ids->size) delete_empty_segments(c);
    free(ids->data);
}

void folder_cache_drop(struct folder_cache *c, uint64_t id)
{
    struct writer ids = {0};
    if (cache_tree_find(&c->tree, id)) folder_append(&ids, &id, sizeof id);
    drop_items(c, &ids);
}

bool folder_cache_set_parent(struct folder_cache *c, uint64_t id, uint64_t parent_id)
{
    return cache_tree_set_parent(&c->tree, id, parent_id);
}

uint32_t folder_cache_count_children(const struct folder_cache *c, uint64_t folder_id, uint32_t most)
{
    uint32_t count = 0;
    const struct cache_item *folder = cache_tree_find(&c->tree, folder_id);
    if (!folder) return 0;
    for (const struct cache_item *n = LIST_FIRST(&folder->children); n && count < most; n = LIST_NEXT(n, sibling))
        count++;
    return count;
}

bool folder_cache_begin_sweep(struct folder_cache *c, uint64_t folder_id)
{
    c->sweeps++;
    return cache_tree_find(&c->tree, folder_id);
}

void folder_cache_confirm(struct folder_cache *c, uint64_t id, uint64_t version)
{
    struct cache_item *item = cache_tree_find(&c->tree, id);
    if (!item) return;
    item->sweep = c->sweeps;
    drop_blocks(c, item, &version);
}

void folder_cache_end_sweep(struct folder_cache *c, uint64_t folder_id)
{
    struct writer ids = {0};
    const struct cache_item *folder = cache_tree_find(&c->tree, folder_id);
    if (!folder) return;
    for (const struct cache_item *child = LIST_FIRST(&folder->children); child; child = LIST_NEXT(child, sibling))
        if (child->sweep != c->sweeps) folder_append(&ids, &child->id, sizeof child->id);
    drop_items(c, &ids);
}
