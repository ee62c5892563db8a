// Probes outside of the mounts, and libraries' caches, in the simulated world.
#include "unit/node/job/mount/rule.h"

static int probe(const char *path, uint32_t flags)
{
    const struct slice data = {(const uint8_t *)path, strlen(path) + 1};
    return call_on(ben, (struct folder_call){.operation = CALL_PROBE, .flags = flags, .data = data});
}

static void make_surroundings(void)
{
    make_folder("../runs");
    make_folder("../.ssh");
    make_folder("../cache-1");
    disk_save("../runs/model", text("weights"));
    disk_save("../cache-1/wheel", text("bytes"));
    job_begin(LENDERS, 1 << 30);
    folder_server_unwatch(world.server, join(world.top, "cache-*"));
}

static void a_host_learns_only_which_of_its_guesses_are_folders(void **state)
{
    make_surroundings();
    assert_int_equal(probe(join(world.top, "runs"), 0), 0);
    for (const char *const *name =
             (const char *const[]){"nowhere", ".ssh", "cache-1", "cache-1/wheel", "runs/..", NULL};
         *name; name++)
        assert_int_equal(probe(join(world.top, *name), 0), ENOENT);
    assert_int_equal(probe(join(world.top, "runs/model"), PROBE_WRITER), ENOENT);
    assert_int_equal(probe(join(world.top, "runs/model"), PROBE_PARTIAL), EINVAL);
    assert_int_equal(world.notices[NOTICE_MISSED], 0);
}

static void files_and_listings_are_reported_before_the_answer(void **state)
{
    make_surroundings();
    assert_int_equal(probe(join(world.top, "runs/model"), 0), ENOENT);
    assert_int_equal(world.notices[NOTICE_MISSED], 1);
    assert_int_equal(probe(join(world.top, "runs"), PROBE_LISTING), ENOENT);
    assert_int_equal(world.notices[NOTICE_MISSED], 2);
}

static void a_cache_takes_new_files_and_keeps_its_present_ones(void **state)
{
    struct opened f;
    make_folder("hub");
    disk_save("hub/weights", text("old"));
    disk_save("hub/lock", text(""));
    job_begin(LENDERS, 1 << 30);
    folder_server_guard_cache(world.server, join(world.project, "hub"));
    assert_int_equal(open_file(ben, "hub/weights", O_WRONLY | O_TRUNC, &f), EROFS);
    assert_int_equal(change_name(ben, removal, "hub/weights", NULL), EROFS);
    assert_int_equal(change_name(ben, renaming, "hub", "free"), EXDEV);
    lender_save(ben, "hub/lock", text("1"));
    lender_save(ben, "hub/new", text("new"));
    expect(collective() && disk_has(world.project, "hub/new", text("new")));
    assert_int_equal(change_name(ben, renaming, "hub/new", "hub/weights"), EROFS);
    expect(disk_has(world.project, "hub/weights", text("old")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_WORLD(a_host_learns_only_which_of_its_guesses_are_folders),
        IN_WORLD(files_and_listings_are_reported_before_the_answer),
        IN_WORLD(a_cache_takes_new_files_and_keeps_its_present_ones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
