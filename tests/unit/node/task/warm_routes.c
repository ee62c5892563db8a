// Routes between ranks: two on this peer, and a third on a member whose link the test plays.
#include "node/task/workers/warm_routes.h"

#include "node/look/map_exchanges.h"
#include "unit/node/task/warm_rig.h"

enum { EPOCH = 77, FAR = 2, EMPTY = 3, RANKS = 4, FULL = WARM_FRAME_MAX - WARM_HEAD - WARM_ROUTE_HEAD };

static const struct core_id far = {{9}};
static struct rank {
    int program, worker;
    struct warm_channel *asker, *lender;
} ranks[2];
static struct {
    enum core_err answer;
    struct message_worker_routed last;
    uint32_t messages;
    size_t bytes;
} line;

static enum core_err carry(struct tasks *tasks, const struct core_id *to, const struct message *m, bool may_dial,
                           uint64_t waited_ms)
{
    assert_true(id_equal(to, &far) && m->bulk.size <= WARM_READ_MAX);
    if (line.answer) return line.answer;
    line.last = m->worker_routed;
    line.messages++;
    line.bytes += m->bulk.size;
    return CORE_ERR_OK;
}

static struct slice frame_of(enum warm_frame_kind kind, uint64_t epoch, uint32_t rank, const void *bytes, size_t size)
{
    static uint8_t frame[WARM_FRAME_MAX];
    struct writer w = writer_over(frame, sizeof frame);
    write_u32(&w, (uint32_t)(WARM_ROUTE_HEAD + size));
    write_u8(&w, (uint8_t)kind);
    write_u64(&w, epoch);
    write_u16(&w, (uint16_t)rank);
    if (bytes) write_bytes(&w, bytes, size);
    return (struct slice){frame, WARM_HEAD + WARM_ROUTE_HEAD + size};
}

static void put(int fd, struct slice bytes)
{
    assert_int_equal(write(fd, bytes.data, bytes.size), bytes.size);
}

static void say(uint32_t from, uint64_t epoch, uint32_t to, const char *text)
{
    put(ranks[from].worker, frame_of(WARM_ROUTED, epoch, to, text, strlen(text)));
}

// The text "" is a broken route.
static void expect_routed(uint32_t at, uint64_t epoch, uint32_t from, const char *text)
{
    struct reader r = rig_read(ranks[at].worker, WARM_ROUTED);
    assert_int_equal(read_u64(&r), epoch);
    assert_int_equal(read_u16(&r), from);
    assert_int_equal(r.size - r.at, strlen(text));
    assert_memory_equal(r.data + r.at, text, strlen(text));
}

static void send_roster(uint32_t rank, uint64_t epoch, struct core_id third, struct core_id fourth)
{
    const struct core_id ids[RANKS] = {self.key.id, self.key.id, third, fourth};
    put(ranks[rank].program, frame_of(WARM_ROSTER, epoch, rank, ids, sizeof ids));
    rig_turn();
}

static void enrol(uint32_t rank, uint64_t epoch)
{
    send_roster(rank, epoch, far, (struct core_id){{0}});
    (void)rig_read(ranks[rank].worker, WARM_ROSTER);
}

static struct message message_of(uint64_t serial, const char *text)
{
    struct message m = {.type = MESSAGE_WORKER_ROUTED, .worker_routed = {self.key.id, EPOCH, FAR, 0, serial}};
    if (text[0]) m.bulk = frame_of(WARM_ROUTED, EPOCH, FAR, text, strlen(text));
    return m;
}

static void arrive(const struct core_id *from, struct message m)
{
    assert_int_equal(warm_message(&all, from, &m), CORE_ERR_OK);
}

// Its worker runs, and never loses its turn.
static void open_rank(uint32_t number, const struct warm_role *role)
{
    static struct task task = {.all = &all};
    struct rank *r = &ranks[number];
    r->asker = rig_channel(++all.warm.numbers, true, role, &r->program);
    r->lender = rig_channel(all.warm.numbers, false, role, &r->worker);
    r->lender->task = &task;
    r->lender->phase = CHANNEL_RUNNING;
    r->lender->seconds = 60;
    warm_channel_say(r->lender, WARM_STARTED, 0);
    rig_turn();
    rig_expect_notice(r->program, WARM_STARTED);
}

static int setup(void **state)
{
    if (rig_open(state)) return 1;
    all.warm.carry = carry;
    memset(&line, 0, sizeof line);
    for (uint32_t i = 0; i < 2; i++) {
        open_rank(i, &warm_holder_role);
        enrol(i, EPOCH);
    }
    return 0;
}

static int teardown(void **state)
{
    for (uint32_t i = 0; i < 2; i++) close(ranks[i].program), close(ranks[i].worker);
    return rig_close(state);
}

static void frames_reach_their_rank_and_answers_the_program(void **state)
{
    say(0, EPOCH, 1, "a");
    put(ranks[0].worker, (struct slice){(const uint8_t *)"\1\0\0\0\0x", 6});
    say(0, EPOCH + 1, 1, "of another epoch");
    say(0, EPOCH, FAR, "b");
    say(0, EPOCH, FAR, "c");
    say(0, EPOCH, 1, "d");
    put(ranks[0].worker, (struct slice){(const uint8_t *)"\1\0\0\0\1y", 6});
    rig_turn();
    expect_routed(1, EPOCH, 0, "a");
    expect_routed(1, EPOCH, 0, "d");
    assert_int_equal(rig_read(ranks[0].program, WARM_PIECE).data[0], 'x');
    assert_int_equal(rig_read(ranks[0].program, WARM_LAST).data[0], 'y');
    for (int i = 0; i < 2; i++) rig_expect_nothing(ranks[i].program), rig_expect_nothing(ranks[i].worker);
    assert_true(line.messages == 1 && line.bytes == 32 && line.last.from == 0 && line.last.to == FAR);
    assert_int_equal(ranks[0].lender->stream.credit, WARM_WINDOW - 12);
    assert_int_equal(ranks[1].lender->stream.owed, WARM_HEAD + WARM_ROUTE_HEAD + RANKS * CORE_ID_SIZE);  // its roster
}

static void only_the_rosters_member_is_heard(void **state)
{
    struct message m = message_of(1, "a");
    arrive(&(struct core_id){{8}}, m);
    m.worker_routed.owner = far;
    arrive(&far, m);
    m = message_of(1, "a");
    m.worker_routed.to = EMPTY;
    arrive(&far, m);
    m.worker_routed = (struct message_worker_routed){self.key.id, EPOCH + 1, FAR, 0, 1};
    assert_int_equal(warm_message(&all, &far, &m), CORE_ERR_MALFORMED);  // its frame says otherwise
    m.bulk = frame_of(WARM_ROUTED, EPOCH + 1, FAR, "a", 1);
    arrive(&far, m);
    m = message_of(1, "a");
    m.bulk = frame_of(WARM_LAST, EPOCH, FAR, "a", 1);
    assert_int_equal(warm_message(&all, &far, &m), CORE_ERR_MALFORMED);
    rig_expect_nothing(ranks[0].worker);
    arrive(&far, message_of(1, "b"));
    expect_routed(0, EPOCH, FAR, "b");
}

static void a_gap_breaks_a_route_once_and_for_its_epoch(void **state)
{
    arrive(&far, message_of(1, "a"));
    arrive(&far, message_of(3, "c"));
    arrive(&far, message_of(2, "b"));
    say(0, EPOCH, FAR, "d");
    rig_turn();
    expect_routed(0, EPOCH, FAR, "a");
    expect_routed(0, EPOCH, FAR, "");
    rig_expect_nothing(ranks[0].worker);
    assert_true(line.messages == 1 && line.last.serial == 0 && !line.bytes);
    enrol(0, EPOCH + 1);
    say(0, EPOCH + 1, FAR, "e");
    rig_turn();
    assert_true(line.last.serial == 1 && line.last.epoch == EPOCH + 1);
}

static void a_gap_at_the_end_shows_at_both_ends(void **state)
{
    enrol(0, EPOCH + 1);
    say(0, EPOCH + 1, 1, "too early");
    rig_turn();
    enrol(1, EPOCH + 1);
    rig_expect_nothing(ranks[1].worker);
    warm_routes_second(&all);
    rig_turn();
    expect_routed(1, EPOCH + 1, 0, "");
    expect_routed(0, EPOCH + 1, 1, "");
}

static void ranks_that_cannot_be_reached_break(void **state)
{
    line.answer = CORE_ERR_UNREACHABLE;
    static const uint32_t wrong[] = {FAR, EMPTY, RANKS, UINT16_MAX};
    for (size_t i = 0; i < 8; i++) say(0, EPOCH, wrong[i % 4], "a");
    rig_turn();
    for (size_t i = 0; i < 4; i++) expect_routed(0, EPOCH, wrong[i], "");
    rig_expect_nothing(ranks[0].worker);
    assert_int_equal(ranks[0].lender->phase, CHANNEL_RUNNING);
}

static void a_lost_link_breaks_only_used_routes(void **state)
{
    say(0, EPOCH, FAR, "a");
    rig_turn();
    for (int i = 0; i < 2; i++) warm_routes_gone(&all, &far);
    expect_routed(0, EPOCH, FAR, "");
    for (int i = 0; i < 2; i++) rig_expect_nothing(ranks[i].worker);
}

static void frames_wait_for_a_link_and_then_their_worker_does(void **state)
{
    const struct slice frame = frame_of(WARM_ROUTED, EPOCH, FAR, NULL, 1000);
    size_t written = 0;
    line.answer = CORE_ERR_WOULD_BLOCK;
    for (; written < 4 * (size_t)WARM_KEPT_MAX && write(ranks[0].worker, frame.data, frame.size) > 0; rig_turn())
        written += frame.size;
    assert_in_range(warm_routes_kept(ranks[0].lender), WARM_KEPT_MAX, WARM_KEPT_MAX + WARM_READ_MAX);
    line.answer = CORE_ERR_OK;
    rig_turn();
    assert_int_equal(line.bytes, written);
    assert_int_equal(line.last.serial, line.messages);
}

static void frames_pass_an_exhausted_window(void **state)
{
    ranks[0].lender->stream.credit = 0;
    put(ranks[0].worker, (struct slice){(const uint8_t *)"\1\0\0\0\1y", 6});
    say(0, EPOCH, 1, "a");
    rig_turn();
    expect_routed(1, EPOCH, 0, "a");
    rig_expect_nothing(ranks[0].program);
    ranks[0].asker->stream.owed = WARM_FRAME_MAX;
    put(ranks[0].program, (struct slice){(const uint8_t *)"\0\0\0\0\1", 5});
    rig_turn();
    assert_int_equal(rig_read(ranks[0].program, WARM_LAST).data[0], 'y');
}

static void a_worker_that_reads_nothing_loses_the_route_and_keeps_its_channel(void **state)
{
    static uint8_t bytes[WARM_READ_MAX];
    const struct warm_stream *s = &ranks[0].lender->stream;
    const size_t most = WARM_UNREAD_BASE + RANKS * WARM_UNREAD_PER_RANK;
    struct message m = message_of(1, "");
    m.bulk = frame_of(WARM_ROUTED, EPOCH, FAR, NULL, FULL);
    for (; !line.messages && s->routed <= most; m.worker_routed.serial++) arrive(&far, m);
    assert_in_range(s->routed, most - WARM_FRAME_MAX, most + WARM_HEAD + WARM_ROUTE_HEAD);
    put(ranks[0].program, (struct slice){(const uint8_t *)"\0\0\0\0\1", 5});
    rig_turn();
    const uint32_t owed = s->owed;
    size_t left = (m.worker_routed.serial - 2) * WARM_FRAME_MAX;
    for (ssize_t n; left; left -= (size_t)n, rig_turn())
        assert_true((n = read(ranks[0].worker, bytes, left < sizeof bytes ? left : sizeof bytes)) > 0);
    expect_routed(0, EPOCH, FAR, "");
    (void)rig_read(ranks[0].worker, WARM_LAST);
    assert_true(!s->routed && s->owed == owed + WARM_HEAD);
}

static void a_roster_of_the_same_epoch_only_fills_ranks(void **state)
{
    send_roster(0, EPOCH, far, far);
    (void)rig_read(ranks[0].worker, WARM_ROSTER);
    say(0, EPOCH, EMPTY, "a");
    rig_turn();
    assert_int_equal(line.last.to, EMPTY);
    send_roster(0, EPOCH, self.key.id, far);
    rig_expect_notice(ranks[0].program, WARM_LOST);
}

static void other_workers_and_programs_have_no_such_frames(void **state)
{
    put(ranks[0].program, frame_of(WARM_ROUTED, EPOCH, 1, "a", 1));
    put(ranks[1].worker, frame_of(WARM_ROSTER, EPOCH, 1, NULL, 0));
    rig_turn();
    rig_expect_notice(ranks[1].program, WARM_EXCEEDED);
    assert_null(all.warm.first);
    for (uint32_t i = 0; i < 2; i++) {
        close(ranks[i].program);
        close(ranks[i].worker);
        open_rank(i, &warm_program_role);
    }
    send_roster(0, EPOCH, far, far);
    say(1, EPOCH, 0, "a");
    rig_turn();
    assert_null(all.warm.first);
}

static void a_programs_note_counts_launches_and_is_no_call(void **state)
{
    put(ranks[0].program, (struct slice){(const uint8_t *)"\0\0\0\0\0", 5});
    rig_turn();
    put(ranks[0].program, (struct slice){(const uint8_t *)"\10\0\0\0\2\115\0\0\0\0\0\0\0", 13});
    rig_turn();
    assert_true(ranks[0].asker->launches == 77 && ranks[0].lender->launches == 77);
    assert_true(ranks[0].asker->in_call && ranks[0].lender->in_call);
}

static void a_loops_bytes_add_up_over_ranks_and_epochs(void **state)
{
    uint8_t bytes[2 * MAP_EXCHANGE_SIZE];
    struct writer list = writer_over(bytes, sizeof bytes);
    for (uint64_t epoch = EPOCH + 1; epoch < EPOCH + 3; epoch++) {
        for (uint32_t i = 0; i < 2; i++) enrol(i, epoch), say(i, epoch, FAR, "12345");
        rig_turn();
    }
    say(0, EPOCH + 2, 1, "within this peer");
    rig_turn();
    warm_routes_exchanges(&all, &far, &list);  // for a member that owns no loop
    assert_int_equal(list.size, 0);
    warm_routes_exchanges(&all, NULL, &list);
    struct atlas_snapshot s = {.peers = (struct atlas_peer[]){{.id = {{1}}}, {.id = far}}, .peer_count = 2};
    assert_int_equal(map_exchanges_take(&s, 0, (struct slice){bytes, list.size}), CORE_ERR_OK);
    assert_true(list.size == MAP_EXCHANGE_SIZE && s.loop_count == 1 && s.flows[0].to == 1 && s.flows[0].bytes == 80);
    free(s.flows);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(frames_reach_their_rank_and_answers_the_program),
        TEST(only_the_rosters_member_is_heard),
        TEST(a_gap_breaks_a_route_once_and_for_its_epoch),
        TEST(a_gap_at_the_end_shows_at_both_ends),
        TEST(ranks_that_cannot_be_reached_break),
        TEST(a_lost_link_breaks_only_used_routes),
        TEST(frames_wait_for_a_link_and_then_their_worker_does),
        TEST(frames_pass_an_exhausted_window),
        TEST(a_worker_that_reads_nothing_loses_the_route_and_keeps_its_channel),
        TEST(a_roster_of_the_same_epoch_only_fills_ranks),
        TEST(other_workers_and_programs_have_no_such_frames),
        TEST(a_loops_bytes_add_up_over_ranks_and_epochs),
        TEST(a_programs_note_counts_launches_and_is_no_call),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
