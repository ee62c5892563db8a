// A text that runs learn from: the same object as one that was put from memory, and none of it in memory of one's own.
#include "llm/node/models/run_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "test_folder.h"
#include "unit_test.h"
#include "core/file.h"
#include "llm/jobs/train/model_spec.h"
#include "node/store/shared_files.h"
#include "mesh/store/object.h"
#include "unit/mesh/store/whole.h"

// Chunks that are cut within the text, at its parts' ends.
enum {
    TRAIN = 60 * STORE_CHUNK_SIZE + 40,
    HELD_OUT = 4 * STORE_CHUNK_SIZE + 8,
    SIZE = TRAIN + HELD_OUT,
    TOKENS = 5000
};

struct fixture {
    char dir[64];
    struct shared_store store;
    int fd;
};

static const struct model_config config = {.family = FAMILY_LLAMA, .vocab = TOKENS, .context = 16, .batch = 1};
static const uint64_t sizes[2] = {TRAIN, HELD_OUT};

static uint32_t token(uint64_t at)
{
    return (uint32_t)(at * 7 % TOKENS) | (at % 3 ? DATA_ONLY_READ : 0);
}

static void fill(uint32_t *piece, uint64_t first, size_t count)
{
    for (size_t i = 0; i < count; i++) piece[i] = token(first + i);
}

static int set_up(void **state)
{
    static uint32_t piece[1 << 16];
    struct fixture *f = *state = calloc(1, sizeof *f);
    snprintf(f->dir, sizeof f->dir, "/tmp/mycel-text-XXXXXX");
    if (!mkdtemp(f->dir)) return 1;
    snprintf(f->store.path, sizeof f->store.path, "%s/store", f->dir);
    pthread_mutex_init(&f->store.mutex, NULL);
    if (store_open(&f->store.store, f->store.path, NULL) || shared_store_new_file(&f->store, &f->fd)) return 1;
    for (uint64_t at = 0; at < SIZE / 4; at += 1 << 16) {
        const size_t left = SIZE / 4 - at, count = left < 1 << 16 ? left : 1 << 16;
        fill(piece, at, count);
        if (file_write(f->fd, (struct slice){(const uint8_t *)piece, 4 * count})) return 1;
    }
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    close(f->fd);
    store_close(f->store.store);
    test_folder_remove(f->dir);
    free(f);
    return 0;
}

static long own_memory_kb(void)
{
    char line[128];
    long kb = -1;
    FILE *status = fopen("/proc/self/status", "re");
    while (status && fgets(line, sizeof line, status) && sscanf(line, "RssAnon: %ld kB", &kb) != 1) continue;
    if (status) fclose(status);
    return kb;
}

static void a_text_takes_no_memory_of_its_own(void **state)
{
    struct fixture *f = *state;
    struct run_text made, opened, held;
    struct core_hash root, other;
    assert_int_equal(shared_store_put_parts(&f->store, f->fd, sizes, 2, &root), CORE_ERR_OK);
    const long before = own_memory_kb();
    assert_true(before > 0);
    assert_int_equal(run_text_of_file(f->fd, sizes, &config, &made), CORE_ERR_OK);
    static struct run_spec spec;
    spec.dataset = root;
    *spec_model(&spec) = config;
    assert_int_equal(run_text_open(&f->store, &spec, &opened), CORE_ERR_OK);
    held = run_text_hold(&opened);
    run_text_release(&opened);
    assert_int_equal(opened.state, RUN_TEXT_ABSENT);
    const struct dataset *data = &held.data;
    assert_true(data->train_size == TRAIN && data->held_out_size == HELD_OUT);
    assert_memory_equal(data->train, made.data.train, TRAIN);
    for (uint64_t i = 0; i < SIZE / 4; i++)
        if (data_token(&config, data->train, i) != token(i)) fail_msg("token %zu", (size_t)i);
#if !__has_feature(thread_sanitizer)  // which notes who read each byte
    assert_true(own_memory_kb() - before < SIZE / 1024 / 8);
#endif
    char why[CONFIG_WHY_SIZE];
    assert_int_equal(data_check(data, &config, why), CORE_ERR_OK);
    // As it would be cut in memory.
    const struct slice parts[2] = {{data->train, TRAIN}, {data->held_out, HELD_OUT}};
    other = root_of(parts, 2);
    assert_true(hash_equal(&root, &other));
    run_text_release(&held);
    run_text_release(&made);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_text_takes_no_memory_of_its_own, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
