// Mounts that the user moves or replaces while a job runs, in the simulated world. Its one mount is the project.
#include "unit/node/job/mount/rule.h"

static void save_in(const char *folder, const char *name, const char *letters)
{
    const int fd = open(join(folder, name), O_WRONLY | O_CREAT | O_TRUNC, 0644);
    expect(fd >= 0 && write(fd, letters, strlen(letters)) > 0 && close(fd) == 0);
}

// The files `a` and `sub/b`, and one that only this version has.
static void make_version(const char *name, const char *letters)
{
    char folder[PATH_MAX];
    snprintf(folder, sizeof folder, "%s", join(world.top, name));
    (void)mkdir(folder, 0755);
    expect(mkdir(join(folder, "sub"), 0755) == 0);
    save_in(folder, "a", letters);
    save_in(folder, "sub/b", letters);
    save_in(folder, letters, letters);
}

static bool has_version(struct lender *l, const char *letters)
{
    const struct slice bytes = text(letters);
    return lender_has(l, letters, bytes) && lender_has(l, "a", bytes) && lender_has(l, "sub/b", bytes);
}

static void move(const char *from, const char *to)
{
    expect(rename(join(world.top, from), join(world.top, to)) == 0);
}

static void replace_project(void)
{
    make_version("next", "new");
    move("project", "before");
    move("next", "project");
}

// Only cleo has looked into the mount.
static void begin_with_old_version(void)
{
    make_version("project", "old");
    job_begin(LENDERS, 1 << 30);
    expect(has_version(cleo, "old"));
}

static void expect_new_version(void)
{
    expect(has_version(cleo, "new") && has_version(ben, "new") && !lender_has(cleo, "old", text("old")));
    lender_save(cleo, "sub/result", text("output"));
    disk_save("a", text("edited"));
    expect(collective() && disk_has(world.project, "sub/result", text("output")));
    expect(lender_has(cleo, "a", text("edited")) && !world.notices[NOTICE_SUPPLANTED]);
}

// ---- a mount beside the working folder ----

static void a_replaced_mount_shows_the_new_files_and_open_ones_stay(void **state)
{
    struct opened f;
    make_version("project", "old");
    disk_save("held", text("old"));
    job_begin(LENDERS, 1 << 30);
    expect(!open_file(cleo, "held", O_RDONLY, &f) && has_version(cleo, "old"));
    replace_project();
    pass_time(1000);
    expect_new_version();
    expect(are_equal(read_all(&f), text("old")));
    close_file(&f, false);
}

static void a_collective_follows_the_replacement(void **state)
{
    begin_with_old_version();
    replace_project();
    expect(collective());
    expect_new_version();
}

static void a_mount_that_no_host_has_listed_is_replaced_too(void **state)
{
    job_begin(LENDERS, 1 << 30);
    replace_project();
    expect_new_version();
}

static void a_folder_above_the_mount_is_replaced(void **state)
{
    expect(mkdir(join(world.top, "sets"), 0755) == 0 && mkdir(join(world.top, "next"), 0755) == 0);
    snprintf(world.project, sizeof world.project, "%s/sets/labels", world.top);
    make_version("sets/labels", "old");
    make_version("next/labels", "new");
    job_begin(LENDERS, 1 << 30);
    expect(has_version(cleo, "old"));
    move("sets", "before");
    move("next", "sets");
    pass_time(1000);
    expect_new_version();
}

static void a_mount_is_replaced_by_a_folder_from_inside_it(void **state)
{
    make_version("project/next", "new");
    begin_with_old_version();
    expect(lender_has(cleo, "next/sub/b", text("new")));
    move("project", "before");
    move("before/next", "project");
    pass_time(1000);
    expect_new_version();
}

static void a_deleted_mount_is_made_again_and_gets_the_open_save(void **state)
{
    struct opened f;
    begin_with_old_version();
    expect(!open_file(cleo, "log", O_WRONLY | O_CREAT | O_EXCL, &f) && !write_at(&f, 0, text("rows")));
    expect(nftw(world.project, remove_one, 4, FTW_DEPTH) == 0);
    pass_time(1000);
    make_version("project", "new");
    pass_time(1000);
    close_file(&f, false);
    expect_new_version();
    expect(disk_has(world.project, "log", text("rows")));
}

static void a_link_in_its_place_shares_nothing(void **state)
{
    begin_with_old_version();
    make_version("private", "new");
    move("project", "before");
    expect(symlink("private", world.project) == 0);
    pass_time(1000);
    expect(!lender_has(cleo, "new", text("new")) && world.notices[NOTICE_SUPPLANTED] == 1);
}

// ---- the working folder's mount ----

static void a_job_follows_its_project_also_with_a_link_left_behind(void **state)
{
    world.works_in_project = true;
    begin_with_old_version();
    move("project", "paper");
    lender_save(cleo, "result", text("output"));
    expect(collective() && disk_has(world.top, "paper/result", text("output")) && symlink("paper", world.project) == 0);
    expect(collective() && has_version(ben, "old"));
    expect(world.notices[NOTICE_MOVED] == 1 && !world.notices[NOTICE_SUPPLANTED]);
}

static void supplant_project_unnoticed(void)
{
    replace_project();
    pass_time(1000);
    expect(collective() && !call_on(cleo, success) && !world.notices[NOTICE_SUPPLANTED]);
}

static void a_cached_file_of_a_replaced_project_forbids_success(void **state)
{
    world.works_in_project = true;
    begin_with_old_version();
    supplant_project_unnoticed();
    expect(lender_has(cleo, "sub/b", text("old")) && world.notices[NOTICE_SUPPLANTED] == 1);

    // The job goes on in its working folder, and sees the changes there.
    lender_save(cleo, "result", text("output"));
    save_in(join(world.top, "before"), "a", "edited");
    expect(collective() && disk_has(world.top, "before/result", text("output")));
    expect(lender_has(cleo, "a", text("edited")) && world.notices[NOTICE_SUPPLANTED] == 1);
}

static void so_does_a_name_that_only_the_new_project_has(void **state)
{
    world.works_in_project = true;
    begin_with_old_version();
    supplant_project_unnoticed();
    expect(!lender_has(cleo, "new", text("new")) && world.notices[NOTICE_SUPPLANTED] == 1);
}

static void so_does_one_after_the_projects_deletion(void **state)
{
    world.works_in_project = true;
    begin_with_old_version();
    expect(nftw(world.project, remove_one, 4, FTW_DEPTH) == 0);
    make_version("project", "new");
    expect(collective() && !world.notices[NOTICE_SUPPLANTED]);
    expect(!lender_has(cleo, "new", text("new")) && world.notices[NOTICE_SUPPLANTED] == 1);
}

// ---- links on the way ----

static void point_link(const char *target)
{
    expect(symlink(target, join(world.top, "link")) == 0);
    move("link", "current");
    pass_time(1000);
}

static void a_link_that_leads_elsewhere_forbids_success_once_its_folder_is_used(void **state)
{
    begin_with_old_version();
    make_version("private", "new");
    point_link("project/sub");
    folder_server_guard_route(world.server, join(world.top, "current"), join(world.project, "sub"));
    point_link("private/sub");
    point_link("project/sub");
    expect(has_version(cleo, "old") && !world.notices[NOTICE_SUPPLANTED]);
    point_link("private/sub");
    expect(lender_has(cleo, "a", text("old")) && !world.notices[NOTICE_SUPPLANTED]);
    expect(lender_has(cleo, "sub/b", text("old")) && world.notices[NOTICE_SUPPLANTED] == 1);
}

// The first link's check gives the hosts new listings.
static void a_link_that_is_put_right_excuses_no_other(void **state)
{
    begin_with_old_version();
    make_version("private", "new");
    expect(symlink("private/sub", join(world.top, "other")) == 0);
    folder_server_guard_route(world.server, join(world.top, "current"), world.project);
    folder_server_guard_route(world.server, join(world.top, "other"), join(world.project, "sub"));
    point_link("private");
    point_link("project");
    expect(lender_has(cleo, "a", text("old")) && !world.notices[NOTICE_SUPPLANTED]);
    expect(!lender_has(cleo, "sub/missing", text("")) && world.notices[NOTICE_SUPPLANTED] == 1);
}

static void a_link_to_a_replaced_mount_stays_true(void **state)
{
    begin_with_old_version();
    point_link("project");
    folder_server_guard_route(world.server, join(world.top, "current"), world.project);
    replace_project();
    pass_time(1000);
    expect_new_version();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_WORLD(a_replaced_mount_shows_the_new_files_and_open_ones_stay),
        IN_WORLD(a_collective_follows_the_replacement),
        IN_WORLD(a_mount_that_no_host_has_listed_is_replaced_too),
        IN_WORLD(a_folder_above_the_mount_is_replaced),
        IN_WORLD(a_mount_is_replaced_by_a_folder_from_inside_it),
        IN_WORLD(a_deleted_mount_is_made_again_and_gets_the_open_save),
        IN_WORLD(a_link_in_its_place_shares_nothing),
        IN_WORLD(a_job_follows_its_project_also_with_a_link_left_behind),
        IN_WORLD(a_cached_file_of_a_replaced_project_forbids_success),
        IN_WORLD(so_does_a_name_that_only_the_new_project_has),
        IN_WORLD(so_does_one_after_the_projects_deletion),
        IN_WORLD(a_link_that_leads_elsewhere_forbids_success_once_its_folder_is_used),
        IN_WORLD(a_link_that_is_put_right_excuses_no_other),
        IN_WORLD(a_link_to_a_replaced_mount_stays_true),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
