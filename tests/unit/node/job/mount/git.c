// Git's folders, marks and .env files in the mounted folder, in the simulated world.
#include "node/job/mount/server/git.h"
#include "unit/node/job/mount/rule.h"

#define EACH(name, ...) for (const char *const *name = (const char *const[]){__VA_ARGS__, NULL}; *name; name++)

static const struct folder_call making = {.operation = CALL_MAKE, .mode = S_IFDIR | 0755};
static const struct folder_call linking = {.operation = CALL_MAKE, .mode = S_IFLNK, .data = {(const uint8_t *)"a", 2}};
static const char config[] = "[remote \"a\"]\nurl = https://me:s3@host\n";
static const char masked_config[] = "[remote \"a\"]\nurl = https://host      \n";

static void make_repository(const char *top)
{
    char path[128];
    make_folder(top);
    EACH(name, "objects", "objects/info", "refs", "hooks", "logs", "info", "modules")
    {
        snprintf(path, sizeof path, "%s/%s", top, *name);
        make_folder(path);
    }
    EACH(name, "HEAD", "index", "config", "hooks/post-commit", "logs/HEAD")
    {
        snprintf(path, sizeof path, "%s/%s", top, *name);
        disk_save(path, text(config));
    }
    world.shows_git = true;
}

static void mark(const char *name, enum folder_mark_kind kind)
{
    struct stat st = {0};
    (void)stat(join(world.project, name), &st);
    folder_server_mark(world.server, join(world.project, name), kind,
                       st.st_ctim.tv_sec * 1000000000 + st.st_ctim.tv_nsec);
}

static void expect_unwritable(const char *path)
{
    struct opened f;
    struct stat before = {0}, after = {0};
    (void)lstat(join(world.project, path), &before);
    bool has_changed = !open_file(ben, path, O_WRONLY | O_CREAT | O_TRUNC, &f);
    has_changed |= !change_name(ben, renaming, "own", path) || !link_on(ben, "own", path);
    has_changed |= !change_name(ben, linking, path, NULL) || !change_name(ben, making, path, NULL);
    has_changed |= !change_name(ben, removal, path, NULL) || !change_name(ben, renaming, path, "moved");
    (void)lstat(join(world.project, path), &after);
    if (has_changed || memcmp(&before.st_ctim, &after.st_ctim, sizeof after.st_ctim)) fail_msg("%s has changed", path);
}

static void lenders_write_only_gits_data(void **state)
{
    char path[128];
    make_repository(".git");
    make_repository(".git/modules/sub");
    make_repository("bare");
    make_folder("sub");
    disk_save("sub/.git", text("gitdir: ../.git/modules/sub"));
    job_begin(1, 1 << 30);
    lender_save(ben, "own", text("code"));
    EACH(top, ".git", ".git/modules/sub", "bare")
    {
        EACH(name, "config", "config.lock", "config.worktree", "hooks", "hooks/post-commit", "hooks/new", "commondir",
             "gitdir", "objects/info/alternates", "info/attributes", "rebase-merge", "sequencer", "modules/new",
             "worktrees", "refs/.git")
        {
            snprintf(path, sizeof path, "%s/%s", *top, *name);
            expect_unwritable(path);
        }
        EACH(name, "HEAD.lock", "HEAD", "ORIG_HEAD", "COMMIT_EDITMSG", "objects/tmp_obj_1", "refs/token", "logs/new")
        {
            snprintf(path, sizeof path, "%s/%s", *top, *name);
            lender_save(ben, path, text("data"));
            expect(!call_on(ben, success) && disk_has(world.project, path, text("data")));
        }
    }
    EACH(name, ".git", "sub/.git", ".git/modules/sub") expect_unwritable(*name);
    expect(lender_has(ben, "sub/.git", text("gitdir: ../.git/modules/sub")));
    EACH(name, ".git/HEAD", ".git/index") assert_int_equal(change_name(ben, removal, *name, NULL), EROFS);
}

// Returns the size of an index of version 2, with one entry.
static size_t make_index(uint8_t out[256], const char *path)
{
    memset(out, 0, 256);
    memcpy(out, "DIRC\0\0\0\2\0\0\0\1", 12);
    out[12 + 61] = (uint8_t)strlen(path);
    memcpy(out + 12 + 62, path, strlen(path) + 1);
    return 12 + (62 + strlen(path) + 8) / 8 * 8 + 20;
}

static void only_a_harmless_index_takes_its_path(void **state)
{
    uint8_t bytes[256];
    struct opened f;
    make_repository(".git");
    job_begin(LENDERS, 1 << 30);
    lender_save(ben, "own", text("code"));
    disk_save(".git/index.lock", text("the user's"));
    expect(collective());
    expect_unwritable(".git/index.lock");
    expect(unlink(join(world.project, ".git/index.lock")) == 0 && collective());
    expect(!open_file(ben, ".git/index.lock", O_WRONLY | O_CREAT | O_EXCL, &f));
    close_file(&f, false);
    EACH(path, ".git/hooks/post-commit", "a/.GIT/config", "../.bashrc", "/etc/a", "")
    {
        lender_save(ben, ".git/index.lock", (struct slice){bytes, make_index(bytes, *path)});
        assert_int_equal(change_name(ben, renaming, ".git/index.lock", ".git/index"), EPERM);
    }
    assert_int_equal(open_file(ben, ".git/index", O_WRONLY, &f), EROFS);
    assert_int_equal(link_on(ben, ".git/index", "twin"), EXDEV);
    expect(disk_has(world.project, ".git/index", text(config)));
    const struct slice index = {bytes, make_index(bytes, ".github/a")};
    expect(!open_file(ben, ".git/index.lock", O_WRONLY | O_TRUNC, &f) && !write_at(&f, 0, index));
    expect(!change_name(ben, renaming, ".git/index.lock", ".git/index"));
    (void)write_at(&f, 12 + 62, text(".git/"));
    close_file(&f, false);
    expect(collective() && disk_has(world.project, ".git/index", index) && lender_has(ben, ".git/index", index));
}

// Each buffer has the index's size, so the sanitizer sees any step beyond it.
static void no_damage_lets_a_bad_path_pass(void **state)
{
    enum { VERSION_AT = 7, COUNT_AT = 8, PATH_AT = 12 + 62 };
    for (uint64_t seed = 0; seed < 50000; seed++) {
        uint8_t whole[256];
        struct rng rng = rng_from(seed, 0);
        const size_t size = make_index(whole, "a/.git/b") - (seed % 4 ? 0 : rng_below(&rng, 100));
        whole[VERSION_AT] = (uint8_t)(2 + rng_below(&rng, 3));
        for (uint64_t left = rng_below(&rng, 4); left; left--) whole[rng_below(&rng, size)] = (uint8_t)rng_u32(&rng);
        uint8_t *bytes = memcpy(malloc(size), whole, size);
        const bool has_entry = memcmp(whole + COUNT_AT, "\0\0\0\0", 4) != 0;
        const bool has_path = memcmp(whole + PATH_AT, "a/.git/b", 9) == 0 && !(whole[PATH_AT - 2] & 0x40);
        if (folder_git_index_is_safe((struct slice){bytes, size}, 20) && has_entry && has_path)
            fail_msg("seed %d passes", (int)seed);
        free(bytes);
    }
}

static void no_link_or_folder_moves_into_a_repository(void **state)
{
    make_repository(".git");
    job_begin(1, 1 << 30);
    expect(!change_name(ben, linking, "link", NULL) && !change_name(ben, making, "info", NULL));
    assert_int_equal(change_name(ben, linking, ".git/refs/link", NULL), EROFS);
    assert_int_equal(change_name(ben, renaming, "link", ".git/refs/link"), EXDEV);
    assert_int_equal(link_on(ben, "link", ".git/refs/link"), EXDEV);
    assert_int_equal(change_name(ben, renaming, "info", ".git/objects/info"), EXDEV);
    assert_int_equal(change_name(ben, renaming, ".git/objects/info", "out"), EXDEV);
}

static void lenders_complete_no_repository(void **state)
{
    EACH(name, "a", "a/objects", "a/refs", "b", "b/refs", "c") make_folder(*name);
    world.shows_git = true;
    job_begin(1, 1 << 30);
    EACH(name, "own", "b/HEAD", "c/commondir") lender_save(ben, *name, text("text"));
    expect(!call_on(ben, success));
    EACH(name, "a/HEAD", "b/objects", "b/commondir", "c/HEAD", "c/.git") expect_unwritable(*name);
}

static void credentials_stay_at_home(void **state)
{
    static const char masked_log[] = "[remote \"a\"]\nurl = https://*****@host\n";
    struct opened f;
    make_repository(".git");
    make_repository(".git/modules/sub");
    make_folder(".git/git-crypt");
    EACH(name, ".git/git-crypt/key", ".git/config.bak", ".git/FETCH_HEAD", "included") disk_save(*name, text(config));
    job_begin(1, 1 << 30);
    mark("included", MARK_CONFIG);
    EACH(name, ".git/config", ".git/config.bak", ".git/modules/sub/config", "included")
    expect(lender_has(ben, *name, text(masked_config)));
    EACH(name, ".git/logs/HEAD", ".git/FETCH_HEAD") expect(lender_has(ben, *name, text(masked_log)));
    assert_int_equal(open_file(ben, ".git/git-crypt/key", O_RDONLY, &f), EACCES);
    assert_int_equal(change_name(ben, renaming, ".git/logs/HEAD", ".git/refs/a"), EXDEV);
    assert_int_equal(link_on(ben, ".git/logs/HEAD", "open"), EXDEV);
    expect(!open_file(ben, ".git/logs/HEAD", O_RDWR, &f));
    assert_int_equal(write_at(&f, 24, text("x")), EPERM);
    const struct folder_call cut = {.operation = CALL_SETATTR, .flags = SET_SIZE, .size = 32};
    assert_int_equal(use_file(&f, cut, NULL), EPERM);
    struct writer part = {0};
    expect(!use_file(&f, (struct folder_call){.operation = CALL_READ, .offset = 30, .size = 2}, &part));
    expect(are_equal((struct slice){part.data, part.size}, text("**")));
    free(part.data);
}

static void marks_show_single_secrets(void **state)
{
    struct opened f, committed;
    EACH(name, ".aws", "d") make_folder(*name);
    EACH(name, "d/.env", ".aws/config", ".aws/credentials", ".env.test", ".env.absent", ".env.empty")
    disk_save(*name, text("value"));
    job_begin(1, 1 << 30);
    mark("d/.env", MARK_NAMED);
    mark(".aws/config", MARK_NAMED);
    mark(".env.test", MARK_COMMITTED);
    folder_server_exempt(world.server, "*/.env.[ae]*");
    mark(".env.empty", MARK_EMPTY);
    expect(lender_has(ben, "d/.env", text("value")) && lender_has(ben, ".aws/config", text("value")));
    assert_int_equal(open_file(ben, ".aws/credentials", O_RDONLY, &f), EACCES);
    assert_int_equal(open_file(ben, "d/.env", O_WRONLY, &f), EROFS);
    assert_int_equal(change_name(ben, renaming, "d", "e"), EBUSY);
    assert_int_equal(open_file(ben, ".env.absent", O_RDONLY, &f), ENOENT);
    struct writer bytes = {0};
    const struct folder_call reading = {.operation = CALL_READ, .size = 5};
    expect(!open_file(ben, ".env.empty", O_RDONLY, &f) && !use_file(&f, reading, &bytes) && !bytes.size);
    expect(!open_file(ben, ".env.test", O_RDONLY, &committed));
    struct stat before, after;
    expect(stat(join(world.project, ".env.test"), &before) == 0);
    do {  // until the disk's clock has ticked
        disk_save(".env.test", text("other"));
        expect(stat(join(world.project, ".env.test"), &after) == 0);
    } while (after.st_ctim.tv_nsec == before.st_ctim.tv_nsec && after.st_ctim.tv_sec == before.st_ctim.tv_sec);
    pass_time(1000);
    assert_int_equal(use_file(&committed, reading, &bytes), EACCES);
    free(bytes.data);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_WORLD(lenders_write_only_gits_data),
        IN_WORLD(no_link_or_folder_moves_into_a_repository),
        IN_WORLD(lenders_complete_no_repository),
        IN_WORLD(credentials_stay_at_home),
        IN_WORLD(marks_show_single_secrets),
        IN_WORLD(only_a_harmless_index_takes_its_path),
        cmocka_unit_test(no_damage_lets_a_bad_path_pass),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
