// A job's network: the packets that a carrier accepts, and lossy routes to two members whose links the test plays.
#include "node/job/network/job_network.h"
#include "node/job/network/packet.h"
#include "node/task/workers/warm_routes.h"
#include "unit/node/task/warm_rig.h"

enum { JOB = 77, SLOW = 1, QUICK = 2, FULL = WARM_FRAME_MAX - WARM_HEAD - WARM_ROUTE_HEAD, IP = PACKET_OFFLOAD_HEAD };

static struct core_id hosts[] = {{{0}}, [SLOW] = {{8}}, [QUICK] = {{9}}};
static struct warm_channel *channel;
static int carrier;
static struct {
    bool is_full;
    size_t messages, bytes;
    uint64_t serial;
} lines[3];

// ---- packets ----

// A SYN from 198.19.253.2 to 198.19.253.1, whose checksum is left to the kernel.
static const uint8_t syn[IP + 40] = {1,
                                     0,
                                     0,
                                     0,
                                     0,
                                     0,
                                     20,
                                     0,
                                     16,
                                     0,
                                     0x45,
                                     0,
                                     0,
                                     40,
                                     0,
                                     0,
                                     0x40,
                                     0,
                                     64,
                                     6,
                                     0,
                                     0,
                                     198,
                                     19,
                                     253,
                                     2,
                                     198,
                                     19,
                                     253,
                                     1,
                                     [IP + 32] = 0x50,
                                     0x02};

static struct slice change_syn(size_t at, uint8_t value)
{
    static uint8_t bytes[sizeof syn];
    memcpy(bytes, syn, sizeof syn);
    bytes[at] = value;
    return (struct slice){bytes, sizeof bytes};
}

static void only_the_senders_packets_to_this_host_are_accepted(void **state)
{
    static const struct {
        size_t at;
        uint8_t value;
    } forgeries[] = {
        {IP + 15, 3},    // another source
        {IP + 19, 255},  // a broadcast
        {IP + 16, 127},  // the loopback
        {IP, 0x46},      // options, which could hold a route
        {IP, 0x60},      // IPv6
        {IP + 9, 4},     // a tunnel
        {IP + 3, 39},    // a wrong length
        {6, 12},         // a checksum among the addresses
        {1, 3},          // UDP's segmentation
    };
    assert_true(packet_is_acceptable((struct slice){syn, sizeof syn}, 0xc613fd02, 0xc613fd01));
    for (size_t i = 0; i < sizeof forgeries / sizeof *forgeries; i++)
        assert_false(packet_is_acceptable(change_syn(forgeries[i].at, forgeries[i].value), 0xc613fd02, 0xc613fd01));
}

// A connection's beginning and end may tell a program that a file is ready.
static void only_an_ack_without_bytes_tells_nothing(void **state)
{
    enum { FLAGS = IP + 33, FIN = 1, SYN = 2, RST = 4, ACK = 16 };
    static const uint8_t flags[] = {ACK, SYN, SYN | ACK, FIN | ACK, RST | ACK};
    struct packet packet;
    for (size_t i = 0; i < sizeof flags; i++)
        assert_true(packet_read(&packet, change_syn(FLAGS, flags[i])) && packet.is_bare_ack == (flags[i] == ACK));
    uint8_t with_byte[sizeof syn + 1] = {0};
    memcpy(with_byte, change_syn(FLAGS, ACK).data, sizeof syn);
    with_byte[IP + 3]++;
    assert_true(packet_read(&packet, (struct slice){with_byte, sizeof with_byte}) && !packet.is_bare_ack);
}

// ---- routes ----

static enum core_err carry(struct tasks *tasks, const struct core_id *to, const struct message *m, bool may_dial,
                           uint64_t waited_ms)
{
    const uint64_t rank = m->worker_routed.to;
    assert_true(id_equal(to, &hosts[rank]) && m->worker_routed.epoch == JOB && m->bulk.size <= WARM_READ_MAX);
    if (lines[rank].is_full) return CORE_ERR_WOULD_BLOCK;
    assert_true(m->worker_routed.serial > lines[rank].serial);  // A link would take a repeated one for a copy.
    lines[rank].serial = m->worker_routed.serial;
    lines[rank].messages++;
    lines[rank].bytes += m->bulk.size;
    return CORE_ERR_OK;
}

static struct slice make_frame(uint32_t rank, size_t size)
{
    static uint8_t frame[WARM_FRAME_MAX];
    struct writer w = writer_over(frame, sizeof frame);
    write_u32(&w, (uint32_t)(WARM_ROUTE_HEAD + size));
    write_u8(&w, WARM_ROUTED);
    write_u64(&w, 0);
    write_u16(&w, (uint16_t)rank);
    return (struct slice){frame, w.size + size};
}

static void send_packet(uint32_t rank, size_t size)
{
    const struct slice frame = make_frame(rank, size);
    assert_int_equal(write(carrier, frame.data, frame.size), frame.size);
    rig_turn();
}

static struct message make_message(size_t size)
{
    return (struct message){.type = MESSAGE_WORKER_ROUTED,
                            .worker_routed = {self.key.id, JOB, QUICK, 0, WARM_SERIAL_LOSSY},
                            .bulk = make_frame(QUICK, size)};
}

static int setup(void **state)
{
    if (rig_open(state)) return 1;
    all.warm.carry = carry;
    memset(lines, 0, sizeof lines);
    hosts[0] = self.key.id;
    channel = rig_channel(0, false, &network_channel_role, &carrier);
    channel->is_local = true;
    channel->phase = CHANNEL_RUNNING;
    return warm_routes_open_lossy(channel, JOB, 0, (struct slice){hosts[0].bytes, sizeof hosts}) != CORE_ERR_OK;
}

static int teardown(void **state)
{
    close(carrier);
    return rig_close(state);
}

static void a_full_route_keeps_its_bound_and_stops_no_other(void **state)
{
    lines[SLOW].is_full = true;
    for (int i = 0; i < 2 * WARM_LOSSY_BYTES / WARM_FRAME_MAX; i++) send_packet(SLOW, FULL);
    send_packet(QUICK, FULL);
    assert_int_equal(lines[QUICK].bytes, WARM_FRAME_MAX);
    assert_int_equal(warm_routes_kept(channel), WARM_LOSSY_BYTES);

    warm_routes_gone(&all, &hosts[SLOW]);  // A new link may follow.
    lines[SLOW].is_full = false;
    send_packet(SLOW, FULL);
    assert_int_equal(lines[SLOW].bytes, WARM_LOSSY_BYTES + WARM_FRAME_MAX);
    rig_expect_nothing(carrier);
}

// A link closes if its peer keeps sending more than 20,000 messages a second.
static void a_flood_of_small_packets_shares_messages(void **state)
{
    enum { PACKETS = 40000, PER_MS = 40 };
    for (int i = 0; i < PACKETS; i++) {
        runtime.now_ms += i % PER_MS == 0;
        send_packet(QUICK, 1);
    }
    runtime.now_ms++;
    rig_turn();
    assert_int_equal(lines[QUICK].bytes, PACKETS * make_frame(QUICK, 1).size);
    assert_in_range(lines[QUICK].messages, 1, 25000);  // with a second's burst
}

static void only_this_jobs_hosts_are_heard(void **state)
{
    struct message other_job = make_message(1), other_owner = other_job, of_a_loop = other_job, genuine = other_job;
    other_job.worker_routed.epoch++;
    other_owner.worker_routed.owner = hosts[SLOW];
    of_a_loop.worker_routed.serial = 1;
    assert_int_equal(warm_message(&all, &hosts[QUICK], &other_job), CORE_ERR_OK);
    assert_int_equal(warm_message(&all, &hosts[QUICK], &other_owner), CORE_ERR_OK);
    assert_int_equal(warm_message(&all, &hosts[QUICK], &of_a_loop), CORE_ERR_MALFORMED);
    assert_int_equal(warm_message(&all, &hosts[SLOW], &genuine), CORE_ERR_OK);
    rig_expect_nothing(carrier);
    assert_int_equal(warm_message(&all, &hosts[QUICK], &genuine), CORE_ERR_OK);
    assert_int_equal(rig_read(carrier, WARM_ROUTED).data[8], QUICK);
}

static void a_carrier_that_reads_nothing_loses_packets(void **state)
{
    const struct message m = make_message(FULL);
    for (int i = 0; i < 2 * WARM_LOSSY_BYTES / WARM_FRAME_MAX; i++)
        assert_int_equal(warm_message(&all, &hosts[QUICK], &m), CORE_ERR_OK);
    assert_in_range(channel->stream.pending.size, WARM_LOSSY_BYTES - WARM_FRAME_MAX, WARM_LOSSY_BYTES);
    assert_int_equal(channel->phase, CHANNEL_RUNNING);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_senders_packets_to_this_host_are_accepted),
        cmocka_unit_test(only_an_ack_without_bytes_tells_nothing),
        TEST(a_full_route_keeps_its_bound_and_stops_no_other),
        TEST(a_flood_of_small_packets_shares_messages),
        TEST(only_this_jobs_hosts_are_heard),
        TEST(a_carrier_that_reads_nothing_loses_packets),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
