// Keepers' threads and folders: what a folder outlives, and what removes it.
#include "node/task/workers/warm_keeper.h"

#include <fcntl.h>
#include <glob.h>
#include <poll.h>
#include <sys/stat.h>
#include <time.h>

#include "unit/node/task/warm_rig.h"

enum { PATIENCE_MS = 60000 };

static char folder[TASKS_PATH];  // the first one that count_folders has found

static size_t count_folders(void)
{
    glob_t found = {0};
    snprintf(folder, sizeof folder, "%s/checkpoints/*", runtime.home.path);
    const size_t count = glob(folder, 0, NULL, &found) ? 0 : found.gl_pathc;
    if (count) snprintf(folder, sizeof folder, "%s", found.gl_pathv[0]);
    globfree(&found);
    return count;
}

// Until the threads of all ended channels have returned.
static void settle(void)
{
    rig_turn();
    for (const struct warm_channel *c = all.warm.first; c;) {
        const bool waits = c->phase == CHANNEL_ENDING && c->runs;
        if (waits) assert_int_equal(poll(&(struct pollfd){runtime.inbox.fd, POLLIN, 0}, 1, PATIENCE_MS), 1);
        if (waits) inbox_take(&runtime.inbox), rig_turn();
        c = waits ? all.warm.first : c->next;
    }
}

// Returns the program's socket.
static int ask(uint8_t connection)
{
    int program;
    struct warm_channel *c = rig_channel(++all.warm.numbers, true, &warm_keeper_role, &program);
    struct message m = {.type = MESSAGE_WORKER_OPEN,
                        .bulk = {(const uint8_t *)ARRAY_KEEPER_WORD, sizeof ARRAY_KEEPER_WORD},
                        .worker_open = {.number = c->number, .connection = {{connection}}, .seconds = 1}};
    c->content = m.worker_open.connection;
    warm_deposit_opened(c, &(struct session){.fd = program});
    assert_true(warm_send(&all, &self.key.id, &m));
    settle();
    return program;
}

static int open_keeper(uint8_t connection)
{
    const int program = ask(connection);
    rig_expect_notice(program, WARM_WAITS);
    rig_expect_notice(program, WARM_STARTED);
    return program;
}

static void expect_end(int program, enum warm_state state)
{
    settle();
    rig_expect_notice(program, state);
    close(program);
}

static struct warm_channel *lender(void)
{
    struct warm_channel *c = all.warm.first;
    while (c->asks) c = c->next;
    return c;
}

static void restart(void)
{
    rig_stop_tasks();
    rig_start_tasks();
    warm_keepers_open(&all);
}

static json_int_t bytes_shown(void)
{
    json_t *rows = warm_keepers_json(&all, NULL);
    const json_int_t bytes = json_integer_value(json_object_get(json_array_get(rows, 0), "bytes"));
    json_decref(rows);
    return bytes;
}

static void a_keeper_outlives_idleness_and_ends_with_its_program(void **state)
{
    struct stat st;
    const int program = open_keeper(1), other = open_keeper(2);
    assert_int_equal(count_folders(), 2);
    assert_true(!stat(folder, &st) && (st.st_mode & 0777) == 0700);
    runtime.now_ms += WARM_KEEP_S * UINT64_C(1000);
    for (int s = 0; s <= WARM_KEEP_ALIVE_S; s++) warm_keepers_second(&all);
    settle();
    rig_expect_nothing(program);
    close(program);
    settle();
    assert_int_equal(count_folders(), 1);
    close(other);
}

static void a_new_channel_replaces_the_older_one(void **state)
{
    const int older = open_keeper(1), newer = open_keeper(1);
    expect_end(older, WARM_YIELDED);
    warm_deposits_second(&all);
    settle();
    assert_int_equal(count_folders(), 1);
    rig_expect_nothing(newer);
    close(newer);
}

static void a_folder_outlives_its_channel_and_the_peer_for_an_hour(void **state)
{
    static const char bytes[1 << 16] = "checkpoint";
    const int program = open_keeper(1);
    assert_int_equal(count_folders(), 1);
    const int at = open(folder, O_PATH), file = openat(at, "blob", O_WRONLY | O_CREAT, 0600);
    assert_true(write(file, bytes, sizeof bytes) == sizeof bytes && !fsync(file));
    warm_channel_end(lender(), WARM_LOST, 0, "");
    expect_end(program, WARM_LOST);
    assert_int_equal(mkdirat(at, "../removed-1", 0700), 0);
    restart();
    assert_true(bytes_shown() > 0 && (uint64_t)bytes_shown() == atomic_load(&all.warm.kept_bytes));
    for (int s = 1; s < WARM_KEEP_ALIVE_S; s++) warm_keepers_second(&all);
    assert_true(count_folders() == 1 && !faccessat(at, "blob", F_OK, 0));
    warm_keepers_second(&all);
    assert_true(!count_folders() && !atomic_load(&all.warm.kept_bytes));
    close(at), close(file);
}

static void a_folder_of_an_absent_member_stays_for_a_day(void **state)
{
    close(open_keeper(1));
    assert_int_equal(count_folders(), 1);
    rig_stop_tasks();
    char absent[sizeof folder];
    memcpy(absent, folder, sizeof absent);
    memset(strrchr(absent, '/') + 1, '0', 8);
    assert_int_equal(rename(folder, absent), 0);
    restart();
    for (int s = 0; s <= WARM_KEEP_ALIVE_S; s++) warm_keepers_second(&all);
    assert_int_equal(count_folders(), 1);
    const struct timespec then = {.tv_sec = time(NULL) - WARM_KEEP_S};
    assert_int_equal(utimensat(AT_FDCWD, absent, (struct timespec[]){then, then}, 0), 0);
    restart();
    warm_keepers_second(&all);
    assert_int_equal(count_folders(), 0);
}

static void a_close_that_the_lender_missed_is_told_later(void **state)
{
    const int program = open_keeper(1);
    warm_channel_end(lender(), WARM_LOST, 0, "");
    lender()->tells = false;
    settle();
    close(program);
    settle();
    assert_int_equal(count_folders(), 1);
    warm_deposits_second(&all);
    settle();
    assert_int_equal(count_folders(), 0);
}

static void withdrawal_removes_folders_and_refuses_keepers(void **state)
{
    const int left = open_keeper(1);
    warm_channel_end(lender(), WARM_LOST, 0, "");
    expect_end(left, WARM_LOST);
    const int program = open_keeper(2);
    warm_lender_withdraw(&all);  // of GPUs
    warm_lender_review(&all, false);
    settle();
    assert_int_equal(count_folders(), 2);
    options.lends_tasks = false;
    warm_lender_review(&all, true);
    expect_end(program, WARM_WITHDRAWN);
    expect_end(ask(3), WARM_REFUSED);
    assert_int_equal(count_folders(), 0);
}

static void a_member_has_a_limited_number_of_folders(void **state)
{
    int programs[WARM_MEMBER_FOLDERS_MAX];
    for (int i = 0; i < WARM_MEMBER_FOLDERS_MAX; i++) programs[i] = open_keeper((uint8_t)i);
    expect_end(ask(WARM_MEMBER_FOLDERS_MAX), WARM_REFUSED);
    close(open_keeper(0));
    for (int i = 0; i < WARM_MEMBER_FOLDERS_MAX; i++) close(programs[i]);
}

// Claims write nothing here, so the free space stays, and all claims together can approach it.
static void claims_of_all_keepers_share_the_lent_disk(void **state)
{
    const int64_t left = (int64_t)tasks_disk_left(&all);
    if (left < 1 << 30) skip();
    const int program = open_keeper(1);
    struct warm_folder *first = lender()->keeps;
    const int other = open_keeper(2);
    struct warm_folder *second = lender()->keeps;
    assert_false(warm_keeper_claim(first, left / 10 * 6));
    assert_false(warm_keeper_claim(first, INT64_MAX));
    assert_true(warm_keeper_claim(first, left / 10 * 4));
    assert_false(warm_keeper_claim(second, left / 10 * 4));
    assert_true(warm_keeper_claim(first, INT64_MIN) && warm_keeper_claim(second, left / 10 * 4));
    assert_int_equal(bytes_shown(), left / 10 * 4);
    close(program), close(other);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, rig_open, rig_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_keeper_outlives_idleness_and_ends_with_its_program),
        TEST(a_new_channel_replaces_the_older_one),
        TEST(a_folder_outlives_its_channel_and_the_peer_for_an_hour),
        TEST(a_folder_of_an_absent_member_stays_for_a_day),
        TEST(a_close_that_the_lender_missed_is_told_later),
        TEST(withdrawal_removes_folders_and_refuses_keepers),
        TEST(a_member_has_a_limited_number_of_folders),
        TEST(claims_of_all_keepers_share_the_lent_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
