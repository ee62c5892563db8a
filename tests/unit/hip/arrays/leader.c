// The leader, its holdings and its keepers in a simulated world (world.h): random programs without races, whose
// accesses change, equal a serial run whatever the order of messages and threads, and whoever is lost or joins.
#include "hip/arrays/leader/checkpoints.h"
#include "programs.h"

static void random_programs_equal_a_serial_run(void **state)
{
    static const enum array_message_type wanted[] = {MESSAGE_PATCH,   MESSAGE_ANSWER, MESSAGE_LAYOUT,
                                                     MESSAGE_PROCEED, MESSAGE_LOAD,   MESSAGE_RELEASE,
                                                     MESSAGE_MERGE,   MESSAGE_FLUSH,  MESSAGE_STORE};
    const char *only = getenv("MYCEL_SEED");
    uint64_t refusals = 0, rollbacks = 0, checkpoints = 0, changes = 0, messages[MESSAGE_TYPES] = {0};
    for (uint64_t seed = only ? strtoull(only, NULL, 10) : 0; seed < scaled(60) || only; seed++) {
        const uint32_t count = (uint32_t[]){1, 2, 3, 7, 3}[seed % 5];
        world_open(seed, count, seed % 5 < 4, ELEMENTS, 0);
        w.loss_odds = seed % 2 ? 400 * count : 0;
        w.cut_odds = seed % 4 == 3 ? 10 * w.loss_odds : 0;
        w.wipes = seed % 3 > 0;
        if (!w.wipes) w.leader.room = below(2) * 3 * BYTES;
        if (seed % 5 == 4)
            w.memory = (ARRAYS - 0.2) * BYTES;  // they must spread
        else if (seed % 6 == 2)
            w.memory = (ARRAYS + 2.0) * BYTES / count + 100000;
        w.is_tight = w.memory < 10 * (uint64_t)BYTES;
        if (getenv("MYCEL_SHOW")) print_message("seed %llu\n", (unsigned long long)seed);
        run_random_program(16);
        const bool is_refused = w.is_tight && strstr(w.failure, "than a holder has room for");  // that is a few pages
        refusals += is_refused;
        if (w.failure[0] && !is_refused) fail_msg("seed %llu: %s", (unsigned long long)seed, w.failure);
        rollbacks += w.leader.counts.rollbacks;
        checkpoints += w.leader.counts.checkpoints;
        changes += w.leader.counts.changes;
        for (int type = 0; type < MESSAGE_TYPES; type++) messages[type] += w.messages[type];
        world_close();
        if (only) return;
    }
    assert_true(rollbacks && checkpoints && changes && refusals <= scaled(60) / 30);
    for (size_t k = 0; k < sizeof wanted / sizeof *wanted; k++) assert_true(messages[wanted[k]]);
}

static void garbled_messages_harm_only_results(void **state)
{
    for (uint64_t seed = 0; seed < scaled(40); seed++) {
        world_open(seed, 3, true, ELEMENTS, 0);
        w.garbles = true;
        w.leader.room *= seed % 2;
        run_random_program(16);
        world_close();
    }
}

// ---- traffic and memory ----

static void write_all(void)
{
    for (int i = 0; i < 2; i++) transfer(ARRAY_WRITE, i, 0, 4 * w.elements, 0, 0);
}

// Bytes between holders in each of some warm launches.
static uint64_t warm_bytes(enum proof proof, struct shape s, bool swaps)
{
    for (int round = 0; round < 2; round++) {
        w.leader.counts.exchanged = 0;
        for (int k = 0; k < 4; k++) launch(proof, swaps && k % 2, !(swaps && k % 2), s, 0, false);
        run_all();
    }
    const uint64_t bytes = w.leader.counts.exchanged / 4;
    read_whole(1);
    run_all();
    assert_string_equal(w.failure, "");
    return bytes;
}

static void only_what_is_read_travels(void **state)
{
    enum { SIDE = 512, ROW = 4 * SIDE, HOLDERS = 4, HALOS = 2 * (HOLDERS - 1), HEADS = 100 * HOLDERS };
    const struct shape strided = {{4096, 1},
                                  {[REPEATS] = SIDE * SIDE / 4096, [WX] = 1, [WR] = 4096, [RX] = 1, [RR] = 4096}};
    const struct shape columns = {
        {SIDE - 2, SIDE},
        {[REPEATS] = 1, [WX] = SIDE, [WY] = 1, [W0] = SIDE, [RX] = SIDE, [RY] = 1, [APART] = 2 * SIDE}};
    const struct shape across = {{SIDE, SIDE}, {[REPEATS] = 1, [WX] = SIDE, [WY] = 1, [RX] = 1, [RY] = SIDE}};
    const struct {
        enum proof proof;
        struct shape shape;
        bool swaps;
        uint64_t least, most;
    } loops[] = {
        {PROVEN, stencil(SIDE, SIDE), true, (uint64_t)HALOS * ROW, HALOS * ROW + HEADS},
        {PROVEN, stencil(SIDE, SIDE), false, 0, 0},
        {PROVEN, columns, true, (uint64_t)HALOS * ROW, HALOS * ROW + HEADS},
        {PROVEN, strided, true, 0, 0},
        {PROVEN, across, true, 0, SIDE * ROW / HOLDERS * (HOLDERS - 1) + 10 * HEADS},
        {WRITES_PROVEN, stencil(SIDE, SIDE), true, (uint64_t)HALOS * ROW, HALOS * (ROW + ARRAY_PAGE) + 10 * HEADS},
        {WRITES_PROVEN, stencil(SIDE, SIDE), false, 0, 0},
    };
    for (size_t k = 0; k < sizeof loops / sizeof *loops; k++) {
        world_open(k, HOLDERS, true, (uint64_t)SIDE * SIDE, 0);
        write_all();
        assert_in_range(warm_bytes(loops[k].proof, loops[k].shape, loops[k].swaps), loops[k].least, loops[k].most);
        world_close();
    }
}

// The arrays take all that is lent, so a transpose has a ninth of that for its copies, or for its cache and twins.
static void copies_fit_the_memory(void **state)
{
    enum { SIDE = 1024, HOLDERS = 3 };
    const struct shape across = {{SIDE, SIDE}, {[REPEATS] = 1, [WX] = SIDE, [WY] = 1, [RX] = 1, [RY] = SIDE}};
    for (enum proof proof = 0; proof < PROOFS; proof += UNPROVEN) {
        world_open(proof, HOLDERS, true, (uint64_t)SIDE * SIDE, 0);
        w.memory = (uint64_t)ARRAYS * 4 * SIDE * SIDE / HOLDERS + 1;
        for (int i = 2; i < ARRAYS; i++) transfer(ARRAY_FILL, i, 0, 4, 0, 0);
        write_all();
        launch(proof, 0, 1,
               proof ? (struct shape){{SIDE, SIDE},
                                      {[REPEATS] = 1, [WX] = 1, [WY] = SIDE, [W0] = SIDE * SIDE / 2, [RX] = 1}}
                     : across,
               0, true);
        read_whole(1);
        run_all();
        assert_string_equal(w.failure, "");
        assert_true(w.messages[MESSAGE_RUN] > 2 * HOLDERS + HOLDERS);
        assert_true(w.most_held <= w.memory + w.memory / 9);
        world_close();
    }
}

// ---- races ----

// The blocks' values differ in all bytes, so a torn element would go unnoticed only if it passed as a race's winner.
static void two_holders_that_write_one_element_have_a_race(void **state)
{
    for (enum proof proof = 0; proof < PROOFS; proof += UNPROVEN) {
        world_open(2, 3, true, ELEMENTS, 0);
        w.has_race = true;
        launch(UNPROVEN, 1, 0, (struct shape){{3 * BLOCK_X, 1}, {[REPEATS] = 1, [WX] = 1, [R0] = 77}}, 0, false);
        launch(proof, 0, 1, (struct shape){{300 * BLOCK_X, 1}, {[REPEATS] = 1, [W0] = 77, [RX] = 20}}, 0, false);
        run_all();
        assert_non_null(
            strstr(w.failure, "has a race: blocks on two holders give to[77] different values; MYCEL_RACES"));
        assert_int_equal(w.loss, QUEUE_INVALIDATES);
        world_close();
    }
}

static void a_total_that_differs_after_a_loss_is_a_race(void **state)
{
    world_open(3, 1, true, ELEMENTS, 0);
    w.has_race = true;
    launch(PROVEN, 0, 1, stencil(10, 10), 0, true);
    run_all();
    kill_member(w.members, MS, true);
    launch(PROVEN, 1, 0, stencil(10, 10), 0, true);
    run_all();
    assert_non_null(strstr(w.failure, "gave another result when it ran again"));
    world_close();
}

// ---- checkpoints ----

static void heat_and_save(void)
{
    launch(PROVEN, 0, 1, stencil(240, 256), 0, false);
    launch(PROVEN, 1, 0, stencil(240, 256), 0, false);
    run_all();
    run_until(w.now_ns + 3000 * MS, false);
}

static uint32_t hosts_with(uint64_t blob)
{
    uint64_t hosts = 0;
    for (const struct member *m = w.members; m < w.members + w.count; m++)
        hosts |= (uint64_t) !!find_blob(m, blob) << m->who.host;
    return (uint32_t)__builtin_popcountll(hosts);
}

static void each_piece_lies_on_two_hosts_and_old_ones_go(void **state)
{
    uint64_t stored = 0;
    world_open(4, 4, true, ELEMENTS, 0);
    for (uint32_t k = 0; k < w.count; k++) w.members[k].who.host = 1 + k / 2;
    w.leader.room = 0;
    write_all();
    run_all();
    assert_int_equal(w.leader.counts.checkpoints, 0);  // a large write causes none
    for (int k = 0; k < 5; k++) heat_and_save();
    for (const struct member *m = w.members; m < w.members + w.count; m++) {
        stored += m->stored;
        for (const struct stored_blob *b = m->blobs; b; b = b->next) assert_int_equal(hosts_with(b->blob), 2);
    }
    assert_in_range(stored, 2 * 2 * BYTES, 2 * 2 * BYTES + BYTES / 10);
    assert_true(w.to_caller < BYTES / 10);
    // A whole host goes, with its disks. Then the other one has all, and is copied when a third has come.
    for (int k = 0; k < 2; k++) kill_member(&w.members[k], 5000 * MS, true);
    heat_and_save();
    run_until(w.now_ns + 5000 * MS, false);
    heat_and_save();
    kill_member(&w.members[2], UINT64_MAX, true);
    read_whole(0);
    run_all();
    assert_string_equal(w.failure, "");
    world_close();
}

static void writes_leave_no_more_than_twice_the_arrays(void **state)
{
    world_open(8, 2, true, ELEMENTS, 0);
    w.leader.room = 0;
    leader_note_saving_speed(&w.leader, 1e6);  // no checkpoint is due by its time
    for (int k = 0; k < 20; k++) {
        write_all();
        run_all();
        assert_true(w.members->stored <= 4 * (uint64_t)ARRAYS * BYTES);
    }
    world_close();
}

static void a_loop_waits_for_its_keepers_and_names_them(void **state)
{
    world_open(5, 2, true, ELEMENTS, 0);
    w.leader.room = 0;
    write_all();
    heat_and_save();
    w.count = 3;
    w.members[2] = (struct member){{{9, [31] = 1}, "new", .host = 9}, .ranks = {-1, -1}};
    memset(&w.nodes[4], 0, 2 * sizeof *w.nodes);
    for (int k = 0; k < 2; k++) kill_member(&w.members[k], k ? UINT64_MAX : 60000 * MS, false);
    read_whole(0);
    run_until(w.now_ns + 50000 * MS, false);
    assert_int_equal(w.leader.lack, LACKS_PIECES);
    assert_true(!strcmp(w.leader.absent, "p0 or p1") || !strcmp(w.leader.absent, "p1 or p0"));
    run_all();
    assert_string_equal(w.failure, "");
    world_close();
}

static void a_damaged_copy_counts_as_missing(void **state)
{
    for (uint32_t damaged = 1; damaged <= 2; damaged++) {
        world_open(6, 2, true, ELEMENTS, 0);
        w.leader.room = 0;
        write_all();
        heat_and_save();
        for (const struct member *m = w.members; m < w.members + damaged; m++)
            for (struct stored_blob *b = m->blobs; b; b = b->next) *(uint8_t *)(uintptr_t)b->blocks->bytes.data ^= 1;
        kill_node(w.members->ranks[0], 0);
        run_until(w.now_ns + 100 * MS, false);
        read_whole(0);
        run_all();
        assert_string_equal(w.failure,
                            damaged == 1 ? "" : "all members that kept a part of the arrays' checkpoint have lost it");
        world_close();
    }
}

static void a_full_disk_costs_no_array(void **state)
{
    world_open(7, 3, true, ELEMENTS, 0);
    w.leader.room = 0;
    w.members[1].is_full = true;
    write_all();
    for (int k = 0; k < 2; k++) heat_and_save();
    assert_true(w.leader.counts.checkpoints > 0);
    kill_member(&w.members[0], UINT64_MAX, true);
    read_whole(0);
    run_all();
    assert_string_equal(w.failure, "");
    world_close();
}

static void a_cancelled_loop_leaves_a_finished_launch(void **state)
{
    static uint32_t states[7][2][ELEMENTS];
    for (uint64_t seed = 0; seed < scaled(12); seed++) {
        char wanted[100];
        world_open(seed, 3, true, ELEMENTS, 0);
        write_all();
        for (int k = 0; k <= 6; k++) {
            if (k) launch(PROVEN, !(k % 2), k % 2, stencil(240, 256), 0, false);
            for (int i = 0; i < 2; i++) memcpy(states[k][i], w.twins[i], BYTES);
        }
        for (drive_leader(); w.leader.counts.launches < 1 + seed % 3;) tick();
        const uint64_t finished = w.leader.counts.launches;
        if (seed % 2) kill_member(w.members, 1000 * MS, true);
        leader_fail(&w.leader, QUEUE_DROPS, MYCEL_CANCELLED, "cancelled");
        snprintf(wanted, sizeof wanted, "cancelled; the arrays are as launch %llu of kernel k left them",
                 (unsigned long long)finished);
        if (finished < 6) assert_string_equal(w.failure, wanted);
        w.failure[0] = 0;
        for (int i = 0; i < 2; i++) {
            memcpy(w.twins[i], states[finished][i], BYTES);
            read_whole(i);
        }
        run_all();
        assert_string_equal(w.failure, "");
        world_close();
    }
}

// Two disks fill up, at once or after a checkpoint with two copies. Then the third member goes for good.
static void a_single_copy_is_announced_and_replaces_no_safe_one(void **state)
{
    for (int has_safe_one = 0; has_safe_one < 2; has_safe_one++) {
        world_open(7, 3, true, ELEMENTS, 0);
        w.leader.room = 0;
        if (has_safe_one) heat_and_save();
        assert_string_equal(w.warning, "");
        w.members[0].is_full = w.members[1].is_full = true;
        for (int k = 0; k < 2; k++) heat_and_save();
        assert_says(w.warning, "has only one copy: a part of it lies only with p2");
        kill_member(&w.members[2], UINT64_MAX, true);
        read_whole(0);
        run_all();
        assert_string_equal(w.failure, "");
        assert_true(w.leader.counts.rollbacks > 0);
        world_close();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_programs_equal_a_serial_run),
        cmocka_unit_test(only_what_is_read_travels),
        cmocka_unit_test(copies_fit_the_memory),
        cmocka_unit_test(two_holders_that_write_one_element_have_a_race),
        cmocka_unit_test(a_total_that_differs_after_a_loss_is_a_race),
        cmocka_unit_test(each_piece_lies_on_two_hosts_and_old_ones_go),
        cmocka_unit_test(writes_leave_no_more_than_twice_the_arrays),
        cmocka_unit_test(a_loop_waits_for_its_keepers_and_names_them),
        cmocka_unit_test(a_damaged_copy_counts_as_missing),
        cmocka_unit_test(a_full_disk_costs_no_array),
        cmocka_unit_test(a_cancelled_loop_leaves_a_finished_launch),
        cmocka_unit_test(garbled_messages_harm_only_results),
        cmocka_unit_test(a_single_copy_is_announced_and_replaces_no_safe_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
