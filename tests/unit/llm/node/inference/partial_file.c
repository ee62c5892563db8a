// A model in one store, of which another one gets only what some layers need, then others': their weights are the same,
// and no chunk travels that isn't needed, or is there.
#include "llm/node/inference/partial_file.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>

#include "unit_test.h"

#include "llm/model/files/base.h"
#include "node/store/shared_store.h"
#include "unit/llm/model/tiny.h"
#include "unit/mesh/store/whole.h"

enum { LAYERS = 8 };

struct fixture {
    char dir[64];
    struct shared_store whole, some;
    struct slice file;
    struct core_hash root;
    struct object_index index;
    struct model_base *model;
    struct partial_file pieces;
    uint32_t fetched;
};

static void open_store(struct fixture *f, struct shared_store *s, const char *name)
{
    snprintf(s->path, sizeof s->path, "%s/%s", f->dir, name);
    pthread_mutex_init(&s->mutex, NULL);
    assert_int_equal(store_open(&s->store, s->path, NULL), CORE_ERR_OK);
}

// Nearly 4 MB a layer.
static int set_up(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof *f);
    char why[CONFIG_WHY_SIZE];
    struct model_config config = tiny_config(FAMILY_LLAMA);
    config.layers = LAYERS;
    config.width = 256;
    config.head_width = 64;
    config.inner = 1024;
    snprintf(f->dir, sizeof f->dir, "/tmp/mycel-pieces-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    open_store(f, &f->whole, "whole");
    open_store(f, &f->some, "some");
    f->file = tiny_model(&config, HIP_WEIGHT_F32, 7);
    assert_int_equal(model_base_open(&f->model, f->file, why), CORE_ERR_OK);
    assert_int_equal(object_put(f->whole.store, &f->file, 1, &f->root), CORE_ERR_OK);
    assert_int_equal(object_open(f->whole.store, &f->root, &f->index), CORE_ERR_OK);
    assert_true(f->index.chunk_count > 4 * 7);
    f->pieces = (struct partial_file){.store = &f->some, .root = f->root};
    return 0;
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st, (void)type, (void)at;
    return remove(path);
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    partial_file_close(&f->pieces);
    store_close(f->whole.store);
    store_close(f->some.store);
    object_index_free(&f->index);
    model_base_close(f->model);
    free((void *)(uintptr_t)f->file.data);
    nftw(f->dir, remove_one, 16, FTW_DEPTH | FTW_PHYS);
    free(f);
    return 0;
}

// What a transfer does: the index, and the chunks that are wanted and not there.
static void fetch(struct fixture *f)
{
    static uint8_t bytes[OBJECT_INDEX_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    const uint32_t before = f->fetched;
    object_index_encode(&w, &f->index);
    assert_int_equal(object_put_index(f->some.store, &f->root, (struct slice){bytes, w.size}), CORE_ERR_OK);
    for (uint32_t i = 0; i < f->index.chunk_count; i++) {
        const struct core_hash *hash = &f->index.chunks[i];
        size_t size;
        if (!chunk_set_has(&f->pieces.wants, i) || store_has(f->some.store, hash)) continue;
        assert_int_equal(store_get(f->whole.store, hash, bytes, sizeof bytes, &size), CORE_ERR_OK);
        assert_int_equal(store_put_known(f->some.store, hash, bytes, size), CORE_ERR_OK);
        f->fetched++;
    }
    assert_true(f->fetched > before);  // else it would go on for ever
}

static void get(struct fixture *f, uint32_t from, uint32_t end)
{
    char why[CONFIG_WHY_SIZE];
    enum core_err err;
    while ((err = partial_file_load(&f->pieces, from, end, why)) == CORE_ERR_NOT_FOUND) fetch(f);
    if (err) fail_msg("%s", why);
}

static void expect_layers(const struct fixture *f, uint32_t from, uint32_t end)
{
    const struct model_config *c = model_base_config(f->model);
    uint32_t compared = 0;
    assert_int_equal(model_base_config(f->pieces.model)->layers, LAYERS);
    for (uint32_t i = 0; i < tensor_names_count(c); i++) {
        const struct place p = tensor_names_at(c, i);
        if (p.layer < from || p.layer >= end) continue;
        const struct hip_weight a = place_weight(model_base_weights(f->model), &p),
                                b = place_weight(model_base_weights(f->pieces.model), &p);
        assert_memory_equal(a.data, b.data, (size_t)p.rows * p.columns * sizeof(float));
        compared++;
    }
    assert_int_equal(compared, 9 * (end - from));
}

static void only_what_layers_need_is_fetched(void **state)
{
    struct fixture *f = *state;
    const uint32_t layer = (uint32_t)(f->file.size / LAYERS / STORE_CHUNK_SIZE) + 1;
    get(f, 5, 7);
    expect_layers(f, 5, 7);
    assert_int_equal(f->pieces.mapped, f->fetched);  // the system may take their memory
    // The file's head, its end, and a chunk at either side of two layers.
    assert_in_range(f->fetched, 2 * layer, 2 * layer + 7);
    f->fetched = 0;
    get(f, 4, 6);
    expect_layers(f, 4, 7);
    assert_in_range(f->fetched, layer - 1, layer + 1);
    // After a restart all is there.
    f->fetched = 0;
    partial_file_close(&f->pieces);
    f->pieces = (struct partial_file){.store = &f->some, .root = f->root};
    get(f, 4, 7);
    expect_layers(f, 4, 7);
    assert_int_equal(f->fetched, 0);
    assert_false(shared_store_has(&f->some, &f->root));
}

static void what_layers_need_can_be_fetched_ahead(void **state)
{
    struct fixture *f = *state;
    char why[CONFIG_WHY_SIZE];
    enum core_err err;
    while ((err = partial_file_plan(&f->pieces, 2, 4, why)) == CORE_ERR_NOT_FOUND) fetch(f);
    assert_int_equal(err, CORE_ERR_OK);
    assert_null(f->pieces.model);
    fetch(f);
    const uint32_t fetched = f->fetched;
    partial_file_close(&f->pieces);
    f->pieces = (struct partial_file){.store = &f->some, .root = f->root};
    get(f, 2, 4);
    expect_layers(f, 2, 4);
    assert_int_equal(f->fetched, fetched);
}

static void a_spoilt_chunk_is_fetched_again(void **state)
{
    struct fixture *f = *state;
    get(f, 0, 2);
    const struct core_hash *hash = &f->index.chunks[2];
    char path[4096], hex[2 * CORE_HASH_SIZE + 1];
    hex_encode(hex, hash->bytes, CORE_HASH_SIZE);
    snprintf(path, sizeof path, "%.3000s/chunks/%.2s/%s", f->some.path, hex, hex);
    FILE *chunk = fopen(path, "r+");
    assert_non_null(chunk);
    assert_int_equal(fputs("spoilt", chunk) < 0, 0);
    assert_int_equal(fclose(chunk), 0);
    f->fetched = 0;
    partial_file_close(&f->pieces);
    f->pieces = (struct partial_file){.store = &f->some, .root = f->root};
    get(f, 0, 2);
    expect_layers(f, 0, 2);
    assert_int_equal(f->fetched, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_what_layers_need_is_fetched, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_layers_need_can_be_fetched_ahead, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_spoilt_chunk_is_fetched_again, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
