// The cache of compiled kernels has a limit of bytes, and none of files.
#include "unit_test.h"

#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hip/user/formats/cache.h"

enum { SMALL_ENTRIES = 2100, MIB = 1 << 20 };

static void put_entry(uint32_t number, size_t size)
{
    static const uint8_t zeros[MIB];
    const struct core_hash key = hash_bytes(&number, sizeof number);
    kernel_cache_put(&key, (struct slice){zeros, size});
}

static bool has_entry(uint32_t number)
{
    const struct core_hash key = hash_bytes(&number, sizeof number);
    struct slice bytes = {0};
    const bool has = kernel_cache_get(&key, &bytes);
    free((void *)(uintptr_t)bytes.data);
    return has;
}

// It is sparse, and was last used in 1970.
static void plant_entry(const char *path, off_t size)
{
    const int fd = open(path, O_WRONLY | O_CREAT, 0600);
    assert_true(fd >= 0 && !ftruncate(fd, size) && !futimens(fd, (struct timespec[2]){0}) && !close(fd));
}

static int remove_path(const char *path, const struct stat *facts, int kind, struct FTW *place)
{
    (void)facts;
    (void)kind;
    (void)place;
    return remove(path);
}

static void the_oldest_entries_go_only_when_the_bytes_are_too_many(void **state)
{
    char folder[] = "/tmp/mycel-cache-XXXXXX", old[200], size[200];
    (void)state;
    assert_true(mkdtemp(folder) && !setenv("XDG_CACHE_HOME", folder, 1));
    snprintf(old, sizeof old, "%s/mycel/kernels/%064d", folder, 0);
    snprintf(size, sizeof size, "%s/mycel/kernels/size", folder);
    put_entry(0, 1);
    plant_entry(old, (off_t)220 * MIB);
    assert_int_equal(unlink(size), 0);  // as release 1.4 leaves the folder
    uint32_t count = 1;
    while (count < SMALL_ENTRIES) put_entry(count++, 1);  // 8.2 MiB of blocks
    while (count < SMALL_ENTRIES + 27) put_entry(count++, MIB);
    assert_int_equal(access(old, F_OK), 0);
    put_entry(count++, MIB);
    assert_int_equal(access(old, F_OK), -1);
    while (count) assert_true(has_entry(--count));
    assert_int_equal(nftw(folder, remove_path, 4, FTW_DEPTH | FTW_PHYS), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_oldest_entries_go_only_when_the_bytes_are_too_many)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
