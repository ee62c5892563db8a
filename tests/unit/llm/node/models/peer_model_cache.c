// Model files that are cached for other members: none stays on the disk without an entry.
#include "llm/node/models/peer_model_cache.h"

#include <stdio.h>
#include <stdlib.h>

#include "llm/node/models/models.h"
#include "llm/node/models/runs.h"
#include "node/runtime.h"
#include "node/store/shared_store.h"
#include "mesh/store/object.h"
#include "test_folder.h"
#include "unit_test.h"

static void a_full_cache_deletes_its_oldest_files(void **state)
{
    enum { MORE = 3, FILES = PEER_MODEL_CACHE_MAX + MORE };
    static struct runtime rt = {.home = {.path = "/tmp/mycel-held-XXXXXX", .lock = -1}};
    static struct shared_store store = {.mutex = PTHREAD_MUTEX_INITIALIZER};
    static struct models models;
    static struct runs runs = {.rt = &rt, .store = &store, .models = &models};
    struct peer_model_cache cache = {.rt = &rt, .runs = &runs};
    struct core_hash roots[FILES];
    assert_non_null(mkdtemp(rt.home.path));
    home_file(&rt.home, "store", store.path);
    assert_int_equal(store_open(&store.store, store.path, NULL), CORE_ERR_OK);
    for (uint32_t i = 0; i < FILES; i++) {
        assert_int_equal(object_put(store.store, &(struct slice){(const uint8_t *)&i, sizeof i}, 1, &roots[i]),
                         CORE_ERR_OK);
        peer_model_cache_add(&cache, &roots[i]);
    }
    for (uint32_t i = 0; i < FILES; i++) assert_int_equal(shared_store_has(&store, &roots[i]), i >= MORE);
    store_close(store.store);
    assert_int_equal(test_folder_remove(rt.home.path), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_full_cache_deletes_its_oldest_files)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
