// Pacers in the all-reduces of eight simulated hosts. Each has a queue in each direction, of 100 Mbit/s, and all are
// 20 ms apart. As in a pipeline, eight chunks are open: each host gets a segment from all, and returns the sum.
#include <string.h>

#include "unit_test.h"

#include "core/philox.h"
#include "mesh/bulk/pace.h"

enum { HOSTS = 8, CHUNKS = 16, WINDOW = 8, SEGMENT = 30, RING = 4096 };  // a segment has so many packets
enum { PACKET = 3000, ACK = 66, RATE = 12500000, WAY_US = 20000, MOMENT_US = 500, SECOND = 1000000 };

struct packet {
    int from, to, bytes;
    uint64_t sent_us, due_us;
};

struct queue {
    struct packet ring[RING];
    uint32_t first, last;
    uint64_t free_us;
};

struct flow {
    struct pace pace;
    struct pace_sample sample;
    double rate, credit;
    uint32_t queued, sent, arrived;  // packets
    int *counters[2 * CHUNKS];       // that its segments raise, a ring
};

static struct {
    struct host {
        struct queue up, way, down;
        struct flow flows[HOSTS];
        int begun, added, finished, addends[CHUNKS], results[CHUNKS];
    } hosts[HOSTS];
    uint64_t now_us, packets, delayed;  // the last: by over 30 ms in a queue
    struct rng rng;
} w;

static void push(struct queue *q, struct packet p, uint64_t due_us)
{
    assert_true(q->last - q->first < RING);
    p.due_us = due_us;
    q->ring[q->last++ % RING] = p;
}

static void transmit(struct queue *q, struct packet p)
{
    q->free_us = (q->free_us > w.now_us ? q->free_us : w.now_us) + (uint64_t)p.bytes * SECOND / RATE;
    w.packets++;
    w.delayed += q->free_us > w.now_us + 30000;
    push(q, p, q->free_us);
}

static bool take(struct queue *q, struct packet *p)
{
    if (q->first == q->last || q->ring[q->first % RING].due_us > w.now_us) return false;
    *p = q->ring[q->first++ % RING];
    return true;
}

static void send_to_all(int from, int chunk, bool is_result)
{
    for (int to = 0; to < HOSTS; to++) {
        struct flow *f = &w.hosts[from].flows[to];
        int *counter = is_result ? &w.hosts[to].results[chunk] : &w.hosts[to].addends[chunk];
        f->counters[f->queued / SEGMENT % (2 * CHUNKS)] = counter;
        if (to == from)
            ++*counter;
        else
            f->queued += SEGMENT;
    }
}

static void run_flow(int from, int to, uint32_t connections)
{
    struct flow *f = &w.hosts[from].flows[to];
    const uint64_t acked = f->sample.acked / PACKET;
    if ((w.now_us + (uint64_t)from * 1000) % PACE_STEP_US == 0 && acked) {
        f->sample.now_us = w.now_us;
        f->sample.waits = f->sent < f->queued;
        f->sample.connections = connections;
        if (acked < f->queued) f->rate = (double)pace_step(&f->pace, &f->sample);
        f->sample.was_idle = acked == f->queued;
    }
    if (f->credit < 1) f->credit += (f->rate > 0 && f->rate < RATE ? f->rate : RATE) * MOMENT_US / SECOND / PACKET;
    for (; f->credit >= 1 && f->sent < f->queued && f->sent < 5 + 2 * acked; f->sent++, f->credit--)
        transmit(&w.hosts[from].up, (struct packet){from, to, PACKET, .sent_us = w.now_us});
}

static void receive(struct packet p)
{
    if (p.bytes == PACKET) {
        struct flow *f = &w.hosts[p.from].flows[p.to];
        if (++f->arrived % SEGMENT == 0) ++*f->counters[(f->arrived / SEGMENT - 1) % (2 * CHUNKS)];
        transmit(&w.hosts[p.to].up, (struct packet){p.to, p.from, ACK, .sent_us = p.sent_us});
        return;
    }
    struct pace_sample *s = &w.hosts[p.to].flows[p.from].sample;
    const uint32_t rtt_us = (uint32_t)(w.now_us - p.sent_us);
    s->rtt_us = s->rtt_us ? (7 * s->rtt_us + rtt_us) / 8 : rtt_us;
    if (!s->least_us || rtt_us < s->least_us) s->least_us = rtt_us;
    s->acked += PACKET;
}

// True: it has all results. A few packets are held up on their way, with those behind them.
static bool run_host(int self, uint32_t connections)
{
    struct host *h = &w.hosts[self];
    struct packet p;
    while (h->finished < CHUNKS && h->results[h->finished] == HOSTS) h->finished++;
    while (h->added < CHUNKS && h->addends[h->added] == HOSTS) send_to_all(self, h->added++, true);
    while (h->begun < CHUNKS && h->begun < h->finished + WINDOW) send_to_all(self, h->begun++, false);
    for (int to = 0; to < HOSTS; to++) run_flow(self, to, connections);
    while (take(&h->up, &p)) push(&w.hosts[p.to].way, p, w.now_us + WAY_US + (rng_below(&w.rng, 2000) ? 0 : 8000));
    while (take(&h->way, &p)) transmit(&h->down, p);
    while (take(&h->down, &p)) receive(p);
    return h->finished == CHUNKS;
}

// The part of the bandwidth that the last four of six all-reduces use, if each pacer is told of so many connections.
static double used_with(uint32_t connections)
{
    uint64_t began_us = 0;
    memset(&w, 0, sizeof w);
    w.rng = rng_from(1, 0);
    for (int turn = 0; turn < 6; turn++) {
        if (turn == 2) began_us = w.now_us;
        for (int done = 0; done < HOSTS; w.now_us += MOMENT_US) {
            done = 0;
            for (int self = 0; self < HOSTS; self++) done += run_host(self, connections);
        }
        for (struct host *h = w.hosts; h < w.hosts + HOSTS; h++) {
            h->begun = h->added = h->finished = 0;
            memset(h->addends, 0, sizeof h->addends);
            memset(h->results, 0, sizeof h->results);
        }
    }
    return 4.0 * 2 * CHUNKS * (HOSTS - 1) * SEGMENT * PACKET / RATE * SECOND / (double)(w.now_us - began_us);
}

static void an_exchange_fills_the_lines_with_short_queues(void **state)
{
    assert_true(used_with(1) < 0.75);
    assert_true(used_with(HOSTS - 1) > 0.8);
    assert_true(w.delayed < w.packets / 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_exchange_fills_the_lines_with_short_queues)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
