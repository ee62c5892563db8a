#include "llm/node/models/run_text.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "core/check.h"
#include "llm/jobs/train/model_spec.h"
#include "node/store/shared_files.h"
#include "mesh/store/object.h"

struct text_held {
    _Atomic uint32_t references;
    struct slice bytes;  // mapped
    struct text_index index[2];
    // With shards: the text of the latest round, which begins at that position.
    pthread_mutex_t mutex;
    struct run_text round_text;
    uint64_t position;
};

struct run_text run_text_hold(const struct run_text *text)
{
    check(text->state == RUN_TEXT_READY);
    if (text->held) atomic_fetch_add(&text->held->references, 1);
    return *text;
}

static void let_go(struct text_held *held)
{
    run_text_release(&held->round_text);
    pthread_mutex_destroy(&held->mutex);
    shared_store_unmap(held->bytes);
    for (int i = 0; i < 2; i++) text_index_free(&held->index[i]);
    free(held);
}

void run_text_release(struct run_text *text)
{
    if (text->held && atomic_fetch_sub(&text->held->references, 1) == 1) let_go(text->held);
    *text = (struct run_text){0};
}

// Takes over the mapped bytes, even on an error.
static enum core_err hold(struct slice bytes, const uint64_t sizes[2], const struct model_config *config, bool has_list,
                          struct run_text *out)
{
    struct text_held *held = calloc(1, sizeof *held);
    *out = (struct run_text){0};
    if (!held) {
        shared_store_unmap(bytes);
        return CORE_ERR_NO_MEMORY;
    }
    atomic_init(&held->references, 1);
    pthread_mutex_init(&held->mutex, NULL);
    held->bytes = bytes;
    struct dataset data = {
        .train = bytes.data, .train_size = sizes[0], .held_out = bytes.data + sizes[0], .held_out_size = sizes[1]};
    enum core_err err = CORE_ERR_OK;
    if (has_list) data_take_list(&data);
    if (config->family != FAMILY_BYTES) {
        const uint32_t unit = data_token_size(config);
        err = text_index_make(&held->index[0], data.train, data.train_size / unit);
        if (!err) err = text_index_make(&held->index[1], data.held_out, sizes[1] / unit);
        data.train_index = &held->index[0];
        data.held_out_index = &held->index[1];
    }
    if (err)
        let_go(held);
    else
        *out = (struct run_text){.held = held, .data = data, .state = RUN_TEXT_READY};
    return err;
}

static enum core_err open_index(struct shared_store *s, const struct core_hash *root, uint32_t parts,
                                struct object_index *index)
{
    pthread_mutex_lock(&s->mutex);
    const enum core_err err = object_open(s->store, root, index);
    pthread_mutex_unlock(&s->mutex);
    if (err || index->part_count == parts) return err;
    object_index_free(index);
    return CORE_ERR_MALFORMED;
}

enum core_err run_text_open(struct shared_store *s, const struct run_spec *spec, struct run_text *out)
{
    struct object_index index;
    struct slice bytes;
    *out = (struct run_text){0};
    enum core_err err = open_index(s, &spec->dataset, 2, &index);
    if (err) return err;
    const uint64_t sizes[2] = {index.parts[0].size, index.parts[1].size};
    const bool has_list = spec_shards(spec)->count > 0;
    object_index_free(&index);
    err = shared_store_map(s, &spec->dataset, &bytes);
    if (!err) err = hold(bytes, sizes, spec_model(spec), has_list, out);
    if (err || !has_list || run_spec_fits_list(spec, out->data.list)) return err;
    run_text_release(out);
    return CORE_ERR_MALFORMED;
}

uint8_t *run_text_read_list(struct shared_store *s, const struct core_hash *dataset, size_t *size)
{
    struct object_index index;
    struct data_shards shards;
    if (open_index(s, dataset, 2, &index)) return NULL;
    *size = index.parts[0].size;
    uint8_t *list = *size <= DATA_SHARDS_HEAD + (size_t)DATA_SHARDS_MAX * CORE_HASH_SIZE ? malloc(*size + 1) : NULL;
    const bool is_list =
        list && !shared_store_part(s, &index, 0, list) && data_shards_read((struct slice){list, *size}, &shards);
    object_index_free(&index);
    if (!is_list) free(list);
    return is_list ? list : NULL;
}

// Appends a shard to `*size` bytes of the text.
static enum core_err read_shard(struct shared_store *s, const struct core_hash *root, uint8_t *text, uint64_t *size)
{
    struct object_index index;
    enum core_err err = open_index(s, root, 1, &index);
    if (err) return err;
    const bool fits = index.size <= DATA_SHARD_LIMIT && index.size % sizeof(uint32_t) == 0;
    err = fits ? shared_store_part(s, &index, 0, text + *size) : CORE_ERR_MALFORMED;
    *size += index.size;
    object_index_free(&index);
    return err;
}

static enum core_err read_round(struct shared_store *s, const struct run_spec *spec, const struct dataset *data,
                                uint64_t position, struct run_text *out)
{
    const size_t room = (size_t)spec_shards(spec)->width * DATA_SHARD_LIMIT + data->held_out_size;
    uint64_t sizes[2] = {0, data->held_out_size};
    uint8_t *text = mmap(NULL, room, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (text == MAP_FAILED) return CORE_ERR_NO_MEMORY;
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < spec_shards(spec)->width && !err; i++) {
        const struct core_hash root = run_spec_shard(spec, data->list, position + i);
        err = read_shard(s, &root, text, &sizes[0]);
    }
    if (err) {
        munmap(text, room);
        return err;
    }
    memcpy(text + sizes[0], data->held_out, sizes[1]);
    return hold((struct slice){text, room}, sizes, spec_model(spec), false, out);
}

enum core_err run_text_enter_round(struct shared_store *s, const struct run_spec *spec, uint64_t round,
                                   struct run_text *text)
{
    struct text_held *held = text->held;
    if (!text->data.list.size) return CORE_ERR_OK;
    const uint64_t position = data_shards_first(spec_shards(spec), round);
    pthread_mutex_lock(&held->mutex);
    if (held->position != position) run_text_release(&held->round_text);
    held->position = position;
    const enum core_err err =
        held->round_text.held ? CORE_ERR_OK : read_round(s, spec, &text->data, position, &held->round_text);
    const struct run_text entered = err ? (struct run_text){0} : run_text_hold(&held->round_text);
    pthread_mutex_unlock(&held->mutex);
    if (err) return err;
    run_text_release(text);
    *text = entered;
    return CORE_ERR_OK;
}

enum core_err run_text_of_file(int fd, const uint64_t sizes[2], const struct model_config *config, struct run_text *out)
{
    const size_t size = (size_t)(sizes[0] + sizes[1]);
    *out = (struct run_text){0};
    if (size == 0) return CORE_ERR_TOO_SHORT;
    void *at = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0);
    if (at == MAP_FAILED) return core_error_from_errno(errno);
    return hold((struct slice){at, size}, sizes, config, false, out);
}
