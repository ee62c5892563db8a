#include "llm/node/models/run_text.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "core/check.h"
#include "node/store/shared_files.h"
#include "mesh/store/object.h"

struct text_held {
    _Atomic uint32_t references;
    struct slice bytes;  // mapped
    struct text_index index[2];
};

struct run_text run_text_hold(const struct run_text *text)
{
    check(text->state == RUN_TEXT_READY);
    if (text->held) atomic_fetch_add(&text->held->references, 1);
    return *text;
}

static void let_go(struct text_held *held)
{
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
static enum core_err hold(struct slice bytes, const uint64_t sizes[2], const struct model_config *config,
                          struct run_text *out)
{
    struct text_held *held = calloc(1, sizeof *held);
    *out = (struct run_text){0};
    if (!held) {
        shared_store_unmap(bytes);
        return CORE_ERR_NO_MEMORY;
    }
    atomic_init(&held->references, 1);
    held->bytes = bytes;
    struct dataset data = {
        .train = bytes.data, .train_size = sizes[0], .held_out = bytes.data + sizes[0], .held_out_size = sizes[1]};
    enum core_err err = CORE_ERR_OK;
    if (config->family != FAMILY_BYTES) {
        const uint32_t unit = data_token_size(config);
        err = text_index_make(&held->index[0], data.train, sizes[0] / unit);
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

enum core_err run_text_open(struct shared_store *s, const struct core_hash *root, const struct model_config *config,
                            struct run_text *out)
{
    struct object_index index;
    struct slice bytes;
    *out = (struct run_text){0};
    pthread_mutex_lock(&s->mutex);
    enum core_err err = object_open(s->store, root, &index);
    pthread_mutex_unlock(&s->mutex);
    if (err) return err;
    uint64_t sizes[2] = {0};
    if (index.part_count == 2)
        for (int i = 0; i < 2; i++) sizes[i] = index.parts[i].size;
    else
        err = CORE_ERR_MALFORMED;
    object_index_free(&index);
    if (!err) err = shared_store_map(s, root, &bytes);
    return err ? err : hold(bytes, sizes, config, out);
}

enum core_err run_text_of_file(int fd, const uint64_t sizes[2], const struct model_config *config, struct run_text *out)
{
    const size_t size = (size_t)(sizes[0] + sizes[1]);
    *out = (struct run_text){0};
    if (size == 0) return CORE_ERR_TOO_SHORT;
    void *at = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0);
    if (at == MAP_FAILED) return core_error_from_errno(errno);
    return hold((struct slice){at, size}, sizes, config, out);
}
