// What a folder's list says of files that can't be read.
#include "unit_test.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/sandbox/folder.h"
#include "node/sandbox/pack.h"

static void an_unreadable_file_is_named(void **state)
{
    char folder[] = "/tmp/mycel-pack-XXXXXX", path[64], trouble[256];
    assert_non_null(mkdtemp(folder));
    assert_int_equal(chmod(folder, 0755), 0);
    for (const char *name = "ab"; *name; name++) {
        snprintf(path, sizeof path, "%s/%c", folder, *name);
        const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, *name == 'b' ? 0 : 0644);
        assert_true(fd >= 0 && write(fd, "text", 4) == 4);
        close(fd);
    }
    const bool root = geteuid() == 0;  // who may read everything
    struct pack p;
    if (root) assert_int_equal(seteuid(65534), 0);
    const enum core_err err = pack_list(&p, folder, trouble);
    if (root) assert_int_equal(seteuid(0), 0);
    pack_free(&p);
    for (const char *name = "ab"; *name; name++) {
        snprintf(path, sizeof path, "%s/%c", folder, *name);
        unlink(path);
    }
    rmdir(folder);
    assert_int_equal(err, CORE_ERR_REFUSED);
    assert_string_equal(trouble, "b");
}

// What lies in a folder of one more name, and a file alone, as whoever reads the stream finds it.
static void streams_hold_names(void **state)
{
    char folder[] = "/tmp/mycel-pack-XXXXXX", path[80], trouble[256], name[PACK_NAME_SIZE];
    uint8_t head[PACK_ONE_SIZE];
    uint64_t at;
    struct pack p;
    assert_non_null(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/one", folder);
    const int one = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    const size_t size = pack_one("letters", 4, head);
    assert_true(write(one, head, size) == (ssize_t)size && write(one, "text", 4) == 4);
    assert_true(pack_only(one, name, &at) && at == size);
    assert_string_equal(name, "letters");
    // The folder holds that stream's file, and is in one called "top".
    assert_int_equal(pack_list(&p, folder, trouble), CORE_ERR_OK);
    assert_int_equal(pack_under(&p, "top"), CORE_ERR_OK);
    FILE *stream = tmpfile();
    assert_non_null(stream);
    assert_int_equal(pack_write(&p, folder, fileno(stream), trouble), CORE_ERR_OK);
    assert_int_equal(lseek(fileno(stream), 0, SEEK_END), p.size);
    assert_false(pack_only(fileno(stream), name, &at));
    snprintf(path, sizeof path, "%s/out", folder);
    assert_int_equal(pack_disk_bytes(fileno(stream), 4096), 2 * 4096);  // the folder and its file
    assert_int_equal(pack_disk_bytes(one, 3), 6);
    assert_int_equal(pack_unfold(fileno(stream), path, trouble), CORE_ERR_OK);
    snprintf(path, sizeof path, "%s/out/top/one", folder);
    assert_int_equal(access(path, R_OK), 0);
    pack_free(&p);
    fclose(stream);
    close(one);
    folder_remove(folder);
}

static enum pack_choice take_all(void *context, const char *inside)
{
    return PACK_TAKE;
}

// The filter has judged the first target, and the second may be a secret with the same size and time.
static void a_turned_link_is_not_followed(void **state)
{
    char folder[] = "/tmp/mycel-pack-XXXXXX", trouble[256];
    struct pack p;
    assert_non_null(mkdtemp(folder));
    const int top = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (const char *const *name = (const char *[]){"a", "b", NULL}; *name; name++) {
        const int fd = openat(top, *name, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
        assert_true(write(fd, *name, 1) == 1 && futimens(fd, (struct timespec[2]){{1, 0}, {1, 0}}) == 0);
        close(fd);
    }
    assert_int_equal(symlinkat("a", top, "link"), 0);
    assert_int_equal(pack_list_filtered(&p, folder, take_all, NULL, trouble), CORE_ERR_OK);
    FILE *stream = tmpfile();
    assert_non_null(stream);
    assert_int_equal(pack_write(&p, folder, fileno(stream), trouble), CORE_ERR_OK);
    assert_int_equal(unlinkat(top, "link", 0) | symlinkat("b", top, "link"), 0);
    assert_int_equal(pack_write(&p, folder, fileno(stream), trouble), CORE_ERR_VERIFY_FAILED);
    assert_string_equal(trouble, "link");
    pack_free(&p);
    fclose(stream);
    close(top);
    folder_remove(folder);
}

// A part's result comes from another member.
static void no_file_is_unfolded_outside(void **state)
{
    char folder[] = "/tmp/mycel-pack-XXXXXX", outside[80], to[80], trouble[256];
    uint8_t head[PACK_ONE_SIZE];
    assert_non_null(mkdtemp(folder));
    snprintf(outside, sizeof outside, "%s/outside", folder);
    snprintf(to, sizeof to, "%s/to", folder);
    FILE *stream = tmpfile();
    assert_non_null(stream);
    const size_t size = pack_one(outside, 0, head);
    assert_int_equal(write(fileno(stream), head, size), size);
    const enum core_err err = pack_unfold(fileno(stream), to, trouble);
    const bool is_written = access(outside, F_OK) == 0;
    fclose(stream);
    folder_remove(folder);
    assert_false(is_written);
    assert_int_equal(err, CORE_ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_unreadable_file_is_named), cmocka_unit_test(streams_hold_names),
        cmocka_unit_test(a_turned_link_is_not_followed), cmocka_unit_test(no_file_is_unfolded_outside)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
