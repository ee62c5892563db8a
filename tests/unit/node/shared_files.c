// Large files as objects of two peers of one host: put, mapped by both from one file on the disk, spoilt and mended.
#include "node/store/shared_files.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test_folder.h"
#include "mesh/store/holds.h"
#include "unit_test.h"
#include "node/store/host_files.h"
#include "unit/mesh/store/whole.h"

enum { SIZE = 6 * STORE_CHUNK_SIZE + 99, SMALL = 5000 };

struct fixture {
    char dir[64];
    struct shared_store stores[2];
    uint8_t *bytes;
    int fd;
};

static int set_up(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    snprintf(f->dir, sizeof f->dir, "/tmp/mycel-shared-XXXXXX");
    if (!mkdtemp(f->dir)) return 1;
    for (int i = 0; i < 2; i++) {
        struct shared_store *s = &f->stores[i];
        snprintf(s->path, sizeof s->path, "%s/%d", f->dir, i);
        pthread_mutex_init(&s->mutex, NULL);
        if (store_open(&s->store, s->path, NULL)) return 1;
    }
    f->bytes = malloc(SIZE);
    // The folder's name is in it, so that nobody else on this host has the same object.
    for (uint32_t i = 0; i < SIZE; i++)
        f->bytes[i] = (uint8_t)(i * 13 + (i >> 11) + (i >> 20) * 3 + (uint8_t)f->dir[i % 24]);
    char path[96];
    snprintf(path, sizeof path, "%s/source", f->dir);
    f->fd = open(path, O_RDWR | O_CREAT, 0600);
    if (f->fd < 0 || write(f->fd, f->bytes, SIZE) != SIZE) return 1;
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    for (int i = 0; i < 2; i++) store_close(f->stores[i].store);
    close(f->fd);
    test_folder_remove(f->dir);
    free(f->bytes);
    free(f);
    return 0;
}

static void file_path(const struct shared_store *s, const struct core_hash *root, char path[4096])
{
    char hex[65];
    hex_encode(hex, root->bytes, 32);
    snprintf(path, 4096, "%.3000s/files/%.2s/%s", s->path, hex, hex);
}

static void assert_mapped(struct fixture *f, int i, const struct core_hash *root)
{
    struct slice bytes;
    assert_int_equal(shared_store_map(&f->stores[i], root, &bytes), CORE_ERR_OK);
    assert_int_equal(bytes.size, SIZE);
    assert_memory_equal(bytes.data, f->bytes, SIZE);
    shared_store_unmap(bytes);
}

// A hint whose store is gone is removed by who looks.
static void forget_hint(struct fixture *f, const struct core_hash *root)
{
    while (object_is_held(f->stores[0].store, root)) object_release(f->stores[0].store, root);
    for (int i = 0; i < 2; i++) assert_int_equal(object_let_go(f->stores[i].store, root), CORE_ERR_OK);
    struct object_index index;
    int fd;
    assert_int_equal(host_files_find(root, &fd, &index), CORE_ERR_NOT_FOUND);
}

static void peers_of_a_host_share_one_file(void **state)
{
    struct fixture *f = *state;
    struct core_hash root, expected;
    struct file_progress progress = {0};
    struct slice bytes;
    expected = root_of(&(struct slice){f->bytes, SIZE}, 1);
    assert_int_equal(shared_store_map(&f->stores[1], &expected, &bytes), CORE_ERR_NOT_FOUND);
    assert_int_equal(shared_store_put_file(&f->stores[0], f->fd, &progress, &root), CORE_ERR_OK);
    assert_true(hash_equal(&root, &expected));
    assert_int_equal(atomic_load(&progress.done), SIZE);
    assert_true(object_pinned(f->stores[0].store, &root));
    assert_mapped(f, 0, &root);
    assert_mapped(f, 1, &root);
    struct stat of[2];
    for (int i = 0; i < 2; i++) {
        char path[4096];
        file_path(&f->stores[i], &root, path);
        assert_int_equal(stat(path, &of[i]), 0);
    }
    assert_true(of[0].st_ino == of[1].st_ino && of[0].st_nlink == 2);
    // The user's own file may change: the object doesn't.
    assert_int_equal(pwrite(f->fd, "changed", 7, 0), 7);
    assert_mapped(f, 0, &root);
    assert_int_equal(object_let_go(f->stores[0].store, &root), CORE_ERR_IN_USE);  // the put holds it
    object_release(f->stores[0].store, &root);
    assert_int_equal(object_let_go(f->stores[0].store, &root), CORE_ERR_OK);
    assert_mapped(f, 1, &root);
    forget_hint(f, &root);
}

static void chunks_become_a_file(void **state)
{
    struct fixture *f = *state;
    struct core_hash root;
    const struct slice parts[] = {{f->bytes, 100}, {f->bytes + 100, 0}, {f->bytes + 100, SIZE - 100}};
    assert_int_equal(object_put(f->stores[0].store, parts, 3, &root), CORE_ERR_OK);
    assert_mapped(f, 0, &root);
    // A flipped bit: everything else is kept, and one chunk has to come again.
    char path[4096];
    file_path(&f->stores[0], &root, path);
    assert_int_equal(chmod(path, 0600), 0);
    int fd = open(path, O_WRONLY);
    const uint8_t wrong = (uint8_t)~f->bytes[100];
    assert_int_equal(pwrite(fd, &wrong, 1, 100), 1);
    close(fd);
    store_close(f->stores[0].store);
    assert_int_equal(store_open(&f->stores[0].store, f->stores[0].path, NULL), CORE_ERR_OK);
    struct slice bytes;
    assert_int_equal(shared_store_map(&f->stores[0], &root, &bytes), CORE_ERR_NOT_FOUND);
    struct object_index index;
    assert_int_equal(object_open(f->stores[0].store, &root, &index), CORE_ERR_OK);
    assert_int_equal(object_missing(f->stores[0].store, &index), 1);
    object_index_free(&index);
    struct core_hash chunk;
    assert_int_equal(store_put(f->stores[0].store, f->bytes + 100, STORE_CHUNK_SIZE, &chunk), CORE_ERR_OK);
    assert_mapped(f, 0, &root);
    forget_hint(f, &root);
}

static void small_and_strange_files(void **state)
{
    struct fixture *f = *state;
    struct core_hash root, expected;
    struct slice bytes;
    assert_int_equal(ftruncate(f->fd, SMALL), 0);
    assert_int_equal(shared_store_put_file(&f->stores[0], f->fd, NULL, &root), CORE_ERR_OK);
    expected = root_of(&(struct slice){f->bytes, SMALL}, 1);
    assert_true(hash_equal(&root, &expected));
    assert_int_equal(shared_store_map(&f->stores[0], &root, &bytes), CORE_ERR_OK);
    assert_int_equal(bytes.size, SMALL);
    shared_store_unmap(bytes);
    forget_hint(f, &root);
    int folder = open("/tmp", O_RDONLY | O_DIRECTORY);
    assert_int_equal(shared_store_put_file(&f->stores[0], folder, NULL, &root), CORE_ERR_UNSUPPORTED);
    close(folder);
    // Made by the daemon itself.
    int fd;
    assert_int_equal(shared_store_new_file(&f->stores[0], &fd), CORE_ERR_OK);
    assert_int_equal(write(fd, f->bytes, SIZE), SIZE);
    struct stat before, after;
    assert_int_equal(fstat(fd, &before), 0);
    assert_int_equal(shared_store_put_file(&f->stores[0], fd, NULL, &root), CORE_ERR_OK);
    close(fd);
    char path[4096];
    file_path(&f->stores[0], &root, path);
    assert_int_equal(stat(path, &after), 0);
    assert_true(before.st_ino == after.st_ino);
    assert_mapped(f, 1, &root);
    forget_hint(f, &root);
}

static int growing = -1;  // this file gets a byte more whenever it was looked at
static int looks;

// In place of the C library's: the only way to have a file grow just while it is read, on a busy machine too.
int fstat(int fd, struct stat *st)
{
    const int status = fstatat(fd, "", st, AT_EMPTY_PATH);
    if (fd != growing) return status;
    looks++;
    return status ? status : write(fd, "x", 1) == 1 ? 0 : -1;
}

// What is read of a file that grows meanwhile is neither the old one nor the new one.
static void a_file_that_changes_is_refused(void **state)
{
    struct fixture *f = *state;
    for (int small = 0; small < 2; small++) {
        struct core_hash root;
        assert_int_equal(ftruncate(f->fd, small ? SMALL : SIZE), 0);
        assert_true(lseek(f->fd, 0, SEEK_END) > 0);
        growing = f->fd;
        looks = 0;
        const enum core_err err = shared_store_put_file(&f->stores[0], f->fd, NULL, &root);
        growing = -1;
        assert_int_equal(err, CORE_ERR_VERIFY_FAILED);
        assert_int_equal(looks, 2);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(peers_of_a_host_share_one_file, set_up, tear_down),
        cmocka_unit_test_setup_teardown(chunks_become_a_file, set_up, tear_down),
        cmocka_unit_test_setup_teardown(small_and_strange_files, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_file_that_changes_is_refused, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
