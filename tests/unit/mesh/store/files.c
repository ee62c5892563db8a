// Objects in one file: served by chunks, linked from one store to another, spoilt, removed, and left by a crash. Bytes
// are compared with the test's own, and a file's root with that of the same bytes as chunks.
#include "test_folder.h"
#include "unit_test.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "mesh/store/files.h"
#include "unit/mesh/store/whole.h"

enum { SIZE = 5 * STORE_CHUNK_SIZE + 1234, CHUNKS = 6 };

struct fixture {
    char dir[64], other[80], source[80];
    struct store *store;
    uint8_t *bytes;
    int fd;  // of a file that holds them
};

static void reopen(struct fixture *f)
{
    store_close(f->store);
    assert_int_equal(store_open(&f->store, f->dir, NULL), CORE_ERR_OK);
}

static int set_up(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    snprintf(f->dir, sizeof f->dir, "/tmp/mycel-files-XXXXXX");
    if (!mkdtemp(f->dir)) return 1;
    snprintf(f->other, sizeof f->other, "%s/second", f->dir);
    snprintf(f->source, sizeof f->source, "%s/source", f->dir);
    f->bytes = malloc(SIZE);
    for (uint32_t i = 0; i < SIZE; i++) f->bytes[i] = (uint8_t)(i * 11 + (i >> 9) + (i >> 19) * 5);
    f->fd = open(f->source, O_RDWR | O_CREAT, 0600);
    if (f->fd < 0 || write(f->fd, f->bytes, SIZE) != SIZE) return 1;
    reopen(f);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    store_close(f->store);
    close(f->fd);
    test_folder_remove(f->dir);
    free(f->bytes);
    free(f);
    return 0;
}

// The source as a file of the store.
static struct core_hash put(struct fixture *f, struct object_index *index)
{
    struct store_draft draft;
    assert_int_equal(store_draft_new(f->store, &draft), CORE_ERR_OK);
    assert_int_equal(object_index_file(f->fd, SIZE, draft.fd, NULL, index), CORE_ERR_OK);
    assert_int_equal(store_draft_keep(f->store, &draft, index), CORE_ERR_OK);
    return index->root;
}

static void path_in(const char *dir, const char *kind, const struct core_hash *root, char path[256])
{
    char hex[65];
    hex_encode(hex, root->bytes, 32);
    snprintf(path, 256, "%s/%s/%.2s/%s", dir, kind, hex, hex);
}

static void spoil(const char *path, uint64_t at)
{
    uint8_t byte;
    assert_int_equal(chmod(path, 0600), 0);
    int fd = open(path, O_RDWR);
    assert_int_equal(pread(fd, &byte, 1, (off_t)at), 1);
    byte ^= 4;
    assert_int_equal(pwrite(fd, &byte, 1, (off_t)at), 1);
    close(fd);
}

static void assert_whole(struct fixture *f, const struct object_index *index)
{
    uint8_t *out = malloc(SIZE);
    assert_int_equal(object_missing(f->store, index), 0);
    assert_int_equal(object_read(f->store, index, 0, 0, out, SIZE), CORE_ERR_OK);
    assert_memory_equal(out, f->bytes, SIZE);
    free(out);
}

static void what_others_are_given_is_counted(void **state)
{
    struct fixture *f = *state;
    struct object_index index;
    const struct core_hash root = put(f, &index);
    uint8_t *out = malloc(STORE_CHUNK_SIZE);
    size_t size;
    assert_int_equal(store_given(f->store, &root), 0);
    assert_int_equal(store_peek(f->store, &index.chunks[1], out, STORE_CHUNK_SIZE, &size), CORE_ERR_OK);
    assert_int_equal(size, STORE_CHUNK_SIZE);
    assert_memory_equal(out, f->bytes + STORE_CHUNK_SIZE, size);
    store_gave(f->store, &index.chunks[1]);
    store_gave(f->store, &index.chunks[CHUNKS - 1]);
    assert_int_equal(store_given(f->store, &root), STORE_CHUNK_SIZE + object_chunk_size(&index, CHUNKS - 1));
    store_gave(f->store, &root);  // no chunk
    assert_int_equal(store_given(f->store, &index.chunks[1]), 0);
    free(out);
    object_index_free(&index);
}

static void a_file_serves_its_chunks(void **state)
{
    struct fixture *f = *state;
    struct object_index index;
    struct core_hash root = put(f, &index), same;
    same = root_of(&(struct slice){f->bytes, SIZE}, 1);
    assert_true(hash_equal(&root, &same));
    assert_int_equal(index.chunk_count, CHUNKS);
    assert_whole(f, &index);
    reopen(f);
    assert_whole(f, &index);
    // Nothing lies there twice.
    char path[256];
    path_in(f->dir, "chunks", &index.chunks[0], path);
    assert_int_not_equal(access(path, F_OK), 0);
    assert_int_equal(object_put(f->store, &(struct slice){f->bytes, SIZE}, 1, &same), CORE_ERR_OK);
    assert_int_not_equal(access(path, F_OK), 0);
    // Chunks that were there before the file go when it comes.
    assert_int_equal(object_remove(f->store, &root), CORE_ERR_OK);
    assert_int_equal(object_missing(f->store, &index), CHUNKS);
    assert_int_equal(object_put(f->store, &(struct slice){f->bytes, SIZE}, 1, &same), CORE_ERR_OK);
    assert_int_equal(access(path, F_OK), 0);
    object_index_free(&index);
    put(f, &index);
    assert_int_not_equal(access(path, F_OK), 0);
    assert_whole(f, &index);
    object_index_free(&index);
}

static void a_spoilt_chunk_is_missing_until_it_comes_again(void **state)
{
    struct fixture *f = *state;
    struct object_index index;
    struct core_hash root = put(f, &index);
    char path[256];
    path_in(f->dir, "files", &root, path);
    spoil(path, 3 * STORE_CHUNK_SIZE + 77);
    int fd;
    bool checked;
    assert_int_equal(store_file_open(f->store, &root, &fd, &checked), CORE_ERR_OK);
    assert_int_equal(object_check_file(fd, &index, NULL), CORE_ERR_VERIFY_FAILED);
    close(fd);
    uint32_t bad;
    assert_int_equal(object_verify(f->store, &root, &bad), CORE_ERR_VERIFY_FAILED);
    assert_int_equal(bad, 1);
    assert_int_equal(object_missing(f->store, &index), 1);
    assert_int_equal(store_put_known(f->store, &index.chunks[3], f->bytes + 3 * STORE_CHUNK_SIZE, STORE_CHUNK_SIZE),
                     CORE_ERR_OK);
    assert_whole(f, &index);
    // Cut short: not the file of anything.
    assert_int_equal(truncate(path, SIZE - 1), 0);
    reopen(f);
    assert_int_not_equal(access(path, F_OK), 0);
    assert_int_equal(object_missing(f->store, &index), CHUNKS - 1);
    object_index_free(&index);
}

static void what_a_disk_cannot_read_is_missing(void **state)
{
    struct fixture *f = *state;
    struct object_index index;
    struct core_hash root = put(f, &index);
    char path[256];
    size_t size;
    uint8_t *out = malloc(STORE_CHUNK_SIZE);
    path_in(f->dir, "files", &root, path);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(symlink("/proc/self/mem", path), 0);  // opens, and can't be read where no memory is: at 0
    assert_int_equal(store_get(f->store, &index.chunks[0], out, STORE_CHUNK_SIZE, &size), CORE_ERR_VERIFY_FAILED);
    assert_false(store_has(f->store, &index.chunks[0]));
    assert_int_equal(store_put_known(f->store, &index.chunks[0], f->bytes, STORE_CHUNK_SIZE), CORE_ERR_OK);
    assert_int_equal(store_get(f->store, &index.chunks[0], out, STORE_CHUNK_SIZE, &size), CORE_ERR_OK);
    assert_memory_equal(out, f->bytes, STORE_CHUNK_SIZE);
    free(out);
    object_index_free(&index);
}

static void what_others_need_outlives_the_file(void **state)
{
    struct fixture *f = *state;
    struct object_index index, small;
    struct core_hash root = put(f, &index), shares;
    // Its two chunks lie inside of the file already.
    assert_int_equal(object_put(f->store, &(struct slice){f->bytes, 2 * STORE_CHUNK_SIZE}, 1, &shares), CORE_ERR_OK);
    assert_int_equal(object_pin(f->store, &shares), CORE_ERR_OK);
    assert_int_equal(object_remove(f->store, &root), CORE_ERR_OK);
    char path[256];
    path_in(f->dir, "files", &root, path);
    assert_int_not_equal(access(path, F_OK), 0);
    assert_int_equal(object_open(f->store, &shares, &small), CORE_ERR_OK);
    assert_int_equal(object_missing(f->store, &small), 0);
    assert_int_equal(object_verify(f->store, &shares, NULL), CORE_ERR_OK);
    object_index_free(&index);
    object_index_free(&small);
}

static void two_stores_share_one_file(void **state)
{
    struct fixture *f = *state;
    struct object_index index;
    struct core_hash root = put(f, &index);
    struct store *second;
    struct store_draft draft;
    struct stat a, b;
    int fd;
    bool checked;
    char path[256];
    assert_int_equal(store_open(&second, f->other, NULL), CORE_ERR_OK);
    assert_int_equal(store_file_open(f->store, &root, &fd, &checked), CORE_ERR_OK);
    assert_true(checked);
    assert_int_equal(store_draft_link(second, fd, &draft), CORE_ERR_OK);
    assert_int_equal(object_check_file(draft.fd, &index, NULL), CORE_ERR_OK);
    assert_int_equal(store_draft_keep(second, &draft, &index), CORE_ERR_OK);
    path_in(f->other, "files", &root, path);
    assert_int_equal(fstat(fd, &a), 0);
    assert_int_equal(stat(path, &b), 0);
    assert_true(a.st_ino == b.st_ino && a.st_dev == b.st_dev);
    close(fd);
    assert_int_equal(object_remove(f->store, &root), CORE_ERR_OK);
    assert_int_equal(object_verify(second, &root, NULL), CORE_ERR_OK);
    store_close(second);
    object_index_free(&index);
}

static void drafts_leave_nothing(void **state)
{
    struct fixture *f = *state;
    struct store_draft draft;
    char path[256];
    assert_int_equal(store_draft_new(f->store, &draft), CORE_ERR_OK);
    snprintf(path, sizeof path, "%s/%s", f->dir, draft.name);
    assert_int_equal(access(path, F_OK), 0);
    close(draft.fd);
    reopen(f);  // as after a crash
    assert_int_not_equal(access(path, F_OK), 0);
    // Made here, without a name: taken as it is.
    int fd;
    struct object_index index;
    assert_int_equal(store_nameless(f->store, &fd), CORE_ERR_OK);
    assert_int_equal(write(fd, f->bytes, SIZE), SIZE);
    assert_int_equal(store_draft_link(f->store, fd, &draft), CORE_ERR_OK);
    assert_int_equal(object_index_file(draft.fd, SIZE, -1, NULL, &index), CORE_ERR_OK);
    assert_int_equal(store_draft_keep(f->store, &draft, &index), CORE_ERR_OK);
    close(fd);
    reopen(f);
    assert_whole(f, &index);
    object_index_free(&index);
    // Shorter than it was said to be.
    assert_int_equal(object_index_file(f->fd, SIZE + 1, -1, NULL, &index), CORE_ERR_TRUNCATED);
    const _Atomic bool stop = true;
    struct file_progress progress = {.cancelled = &stop};
    assert_int_equal(object_index_file(f->fd, SIZE, -1, &progress, &index), CORE_ERR_INTERRUPTED);
}

static void zeros_and_many_files(void **state)
{
    struct fixture *f = *state;
    struct object_index index;
    struct core_hash roots[40];
    // Each has one chunk of its own, the rest is the same everywhere.
    for (uint32_t i = 0; i < 40; i++) {
        struct store_draft draft;
        assert_int_equal(store_draft_new(f->store, &draft), CORE_ERR_OK);
        assert_int_equal(ftruncate(draft.fd, 4 * STORE_CHUNK_SIZE), 0);
        assert_int_equal(pwrite(draft.fd, &i, sizeof i, 0), sizeof i);
        assert_int_equal(object_index_file(draft.fd, 4 * STORE_CHUNK_SIZE, -1, NULL, &index), CORE_ERR_OK);
        assert_int_equal(store_draft_keep(f->store, &draft, &index), CORE_ERR_OK);
        roots[i] = index.root;
        object_index_free(&index);
    }
    for (uint32_t i = 0; i < 40; i += 2) assert_int_equal(object_remove(f->store, &roots[i]), CORE_ERR_OK);
    for (uint32_t i = 0; i < 40; i++) {
        enum core_err err = object_verify(f->store, &roots[i], NULL);
        assert_int_equal(err, i % 2 ? CORE_ERR_OK : CORE_ERR_NOT_FOUND);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_others_are_given_is_counted, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_file_serves_its_chunks, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_spoilt_chunk_is_missing_until_it_comes_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_a_disk_cannot_read_is_missing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_others_need_outlives_the_file, set_up, tear_down),
        cmocka_unit_test_setup_teardown(two_stores_share_one_file, set_up, tear_down),
        cmocka_unit_test_setup_teardown(drafts_leave_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(zeros_and_many_files, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
