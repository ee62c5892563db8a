// A peer's table of jobs, filled with tasks of other members: whose room they take, and who can make it give one up.
#include "unit_test.h"

#include "runs/peer.h"
#include "runs/task/task_job.h"

enum { JOBS_MAX = 32, MEMBERS = 8, STRANGER = 100, VOTER = 5 };  // keys 1 to MEMBERS are members; 1 is the peer

static struct {
    struct peer *peer;
    struct outbox out;
    uint64_t now_ms, tasks;
    enum peer_limit limit;
    uint32_t most;
} rig;

static struct core_key key_of(uint8_t n)
{
    const uint8_t seed[CORE_SEED_SIZE] = {n};
    return sign_key_from_seed(seed);
}

static void refused(void *context, enum peer_limit limit, uint32_t most)
{
    rig.limit = limit;
    rig.most = most;
}

static struct peer *open_peer(uint8_t n)
{
    static const struct job_kind *const kinds[] = {&task_kind};
    const struct peer_options options = {.gossip = {.key = key_of(n),
                                                    .seed = 1,
                                                    .incarnation = 1,
                                                    .members_max = 16,
                                                    .cast_count = 1024,
                                                    .cast_bytes = 1 << 20,
                                                    .name = {(const uint8_t *)"p", 1}},
                                         .kinds = kinds,
                                         .kind_count = 1,
                                         .refused = refused,
                                         .runs_max = 2,
                                         .jobs_max = JOBS_MAX};
    struct peer *p;
    assert_int_equal(peer_open(&p, &options, rig.now_ms), CORE_ERR_OK);
    return p;
}

static int setup(void **state)
{
    rig.now_ms = 1000;
    rig.peer = open_peer(1);
    assert_int_equal(outbox_open(&rig.out, 2 * PEER_OUTBOX_EFFECTS, PEER_OUTBOX_BYTES), CORE_ERR_OK);
    for (int n = 2; n <= MEMBERS; n++) {
        uint8_t entry[GOSSIP_ENTRY_MAX];
        struct peer *other = open_peer(n);
        const size_t size = gossip_entry_save(peer_gossip(other), 0, entry);
        assert_int_equal(peer_restore_member(rig.peer, (struct slice){entry, size}, rig.now_ms), CORE_ERR_OK);
        peer_close(other);
    }
    peer_start(rig.peer, rig.now_ms, &rig.out);
    return 0;
}

static int teardown(void **state)
{
    peer_close(rig.peer);
    outbox_close(&rig.out);
    return 0;
}

// Its voters are the members VOTER to VOTER + 2, or with `absent` three that don't exist.
static enum core_err hear(uint8_t maker, bool absent, struct core_hash *run)
{
    uint8_t bytes[1024];
    const struct core_key key = key_of(maker);
    struct writer w = writer_over(bytes, sizeof bytes);
    struct task_spec spec = {
        .created_ms = ++rig.tasks, .parts = 1, .program = {(const uint8_t *)"x", 2}, .seconds = 1, .member_count = 3};
    for (uint8_t i = 0; i < 3; i++) spec.members[i] = absent ? (struct core_id){{i + 1}} : key_of(VOTER + i).id;
    task_spec_encode(&w, &spec, &key, run);
    outbox_reset(&rig.out);
    return peer_run_join(rig.peer, (struct slice){bytes, w.size}, rig.now_ms, &rig.out);
}

// The number of tasks that the peer takes; strangers are another one each time.
static uint32_t flood(uint8_t maker)
{
    struct core_hash run;
    uint32_t count = 0;
    enum core_err err;
    while (!(err = hear(maker == STRANGER ? STRANGER + count : maker, true, &run))) assert_true(++count <= JOBS_MAX);
    assert_int_equal(err, CORE_ERR_LIMIT);
    return count;
}

static uint32_t forget_spare(void)
{
    struct tombstone spare[64];
    const uint32_t count = peer_jobs_spare(rig.peer, rig.now_ms, spare, 64);
    for (uint32_t i = 0; i < count; i++) peer_forget(rig.peer, &spare[i]);
    return count;
}

static void members_leave_room_for_each_other(void **state)
{
    assert_int_equal(flood(STRANGER), JOBS_MAX / 8);
    assert_int_equal(flood(2), JOBS_MAX);
    assert_true(rig.limit == PEER_LIMIT_MAKER && rig.most == JOBS_MAX);
    assert_int_equal(flood(3), JOBS_MAX - JOBS_MAX / 8);
    assert_true(rig.limit == PEER_LIMIT_ALL && rig.most == 2 * JOBS_MAX);
    assert_int_equal(flood(4), 16);
    assert_int_equal(flood(1), 16);
}

static void pass_seconds(uint32_t seconds)
{
    for (; seconds > 0; seconds--) {
        outbox_reset(&rig.out);
        peer_tick(rig.peer, rig.now_ms += 1000, &rig.out);
        (void)forget_spare();
    }
}

static void stuck_jobs_go_only_if_they_take_room(void **state)
{
    struct core_hash first, run;
    assert_int_equal(hear(2, true, &first), CORE_ERR_OK);
    pass_seconds(200);
    assert_true(peer_job_find(rig.peer, &first, NULL)->stuck);
    assert_int_equal(flood(3), JOBS_MAX);
    pass_seconds(200);
    assert_int_equal(hear(3, false, &run), CORE_ERR_OK);
    assert_non_null(peer_job_find(rig.peer, &first, NULL));
}

static void say(uint8_t from, const struct message *m)
{
    const struct core_id id = key_of(from).id;
    outbox_reset(&rig.out);
    assert_int_equal(peer_message(rig.peer, &id, m, rig.now_ms, &rig.out), CORE_ERR_OK);
}

static void stuck_jobs_wait_for_a_maker_with_another_release(void **state)
{
    struct core_hash run;
    const struct core_id maker = key_of(3).id;
    assert_int_equal(flood(3), JOBS_MAX);
    peer_other_release(rig.peer, &maker, false, rig.now_ms, &rig.out);
    pass_seconds(200);
    assert_int_equal(hear(3, false, &run), CORE_ERR_LIMIT);
    pass_seconds(GOSSIP_OTHER_RELEASE_MS / 1000);
    assert_int_equal(hear(3, false, &run), CORE_ERR_OK);
}

static void only_its_voters_make_a_peer_give_a_job_up(void **state)
{
    struct message forgotten = {.type = MESSAGE_RUN_FORGOTTEN}, head = {.type = MESSAGE_RUN_HEAD, .run_head.height = 1};
    assert_int_equal(hear(2, false, &forgotten.run_forgotten.run), CORE_ERR_OK);
    for (int from = 3; from <= VOTER; from++) say(from, &forgotten);
    say(VOTER, &forgotten);
    assert_int_equal(forget_spare(), 0);
    say(VOTER + 2, &forgotten);
    assert_int_equal(forget_spare(), 1);

    head.run_head.run = forgotten.run_forgotten.run;
    say(3, &head);
    uint32_t told = 0;
    for (size_t i = 0; i < rig.out.count; i++) {
        assert_int_not_equal(rig.out.effects[i].message.type, MESSAGE_RUN_PULL);
        told += rig.out.effects[i].message.type == MESSAGE_RUN_FORGOTTEN;
    }
    assert_int_equal(told, 1);
    rig.tasks--;
    assert_int_equal(hear(2, false, &head.run_head.run), CORE_ERR_EXISTS);
}

// Its voters would wait for ever for the maker to take the results.
static void a_task_goes_when_its_maker_has_forgotten_it(void **state)
{
    struct message forgotten = {.type = MESSAGE_RUN_FORGOTTEN};
    assert_int_equal(hear(2, false, &forgotten.run_forgotten.run), CORE_ERR_OK);
    say(2, &forgotten);
    assert_int_equal(forget_spare(), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(members_leave_room_for_each_other, setup, teardown),
        cmocka_unit_test_setup_teardown(stuck_jobs_go_only_if_they_take_room, setup, teardown),
        cmocka_unit_test_setup_teardown(stuck_jobs_wait_for_a_maker_with_another_release, setup, teardown),
        cmocka_unit_test_setup_teardown(only_its_voters_make_a_peer_give_a_job_up, setup, teardown),
        cmocka_unit_test_setup_teardown(a_task_goes_when_its_maker_has_forgotten_it, setup, teardown),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
