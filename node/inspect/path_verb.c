// The verb path: what lies between this peer and one member. Each step may fail alone, and leaves its field null.
//
//   LINK --> ROUND_TRIP --> UP --> DOWN --> PROBE_BACK --> PROBE --> the answer
//
// UP and DOWN send ever larger messages, one at a time, until one takes ENOUGH_MS or has FILL_MOST bytes: under 6 MB
// each way. They are bulk data, so the limits of both ends and of a relay hold. PROBE is tcp_probe.h, PROBE_BACK the
// same from the other end. A `brief` request ends after UP.
#include <stdlib.h>

#include "core/json_values.h"
#include "node/clock.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/inspect/inspect.h"
#include "node/inspect/tcp_sockets.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum {
    LINK_MS = 8000,
    PROBE_MS = 20000,
    TRIPS = 5,
    FILL_LEAST = 4096,
    FILL_MOST = 4 << 20,
    ENOUGH_MS = 400,
    PROBES_FOR_OTHERS = 2,
};

enum step { LINK, ROUND_TRIP, UP, DOWN, PROBE_BACK, PROBE, OVER };

struct path {
    struct inspect_wait wait;
    enum step step;
    uint32_t count;  // round trips, or bytes of the open message
    uint64_t sent_us, rtt_us;
    double bits[2];          // a second, up and down; 0: unknown
    struct probe probes[2];  // from here, and to here
};

static void send_fill(struct inspect *all, const struct core_id *to, struct message_inspect_fill fill, size_t size)
{
    uint8_t *zeros = calloc(1, size + 1);
    const struct message m = {.type = MESSAGE_INSPECT_FILL, .inspect_fill = fill, .bulk = {zeros, size}};
    if (zeros) (void)!links_send(all->parts->network->links, to, &m);  // the asker's time runs out
    free(zeros);
}

// ---- for other members ----

void path_fill_asked(struct inspect *all, const struct core_id *from, const struct message_inspect_fill *fill)
{
    struct link_stats link;
    if (links_stats_of(all->parts->network->links, from, &link) && link.queued_bytes[CHANNEL_BULK] < FILL_MOST)
        send_fill(all, from, (struct message_inspect_fill){.nonce = fill->nonce, .answers = 1},
                  fill->back < FILL_MOST ? fill->back : FILL_MOST);
}

static void probed_for(struct inspect *all, const struct core_id *member, uint64_t nonce, const struct probe *p)
{
    uint8_t bytes[5];
    struct writer w = writer_over(bytes, sizeof bytes);
    all->probes_for_others--;
    write_u8(&w, (uint8_t)p->result);
    write_u32(&w, p->largest);
    inspect_tell(all, member, nonce, CORE_ERR_OK, (struct slice){bytes, w.size});
}

void path_probe_asked(struct inspect *all, const struct core_id *from, uint64_t nonce)
{
    if (all->probes_for_others < PROBES_FOR_OTHERS && paths_probe(all, from, PROBE_FOR_MEMBER, nonce, probed_for))
        all->probes_for_others++;
    else
        inspect_tell(all, from, nonce, CORE_ERR_LIMIT, (struct slice){0});
}

// ---- the answer ----

static json_t *known(double value)
{
    return value > 0 ? json_real(value) : json_null();
}

static json_t *way_json(const struct probe *p, double bits)
{
    static const char *const names[PROBE_RESULTS] = {NULL, "timed out", "refused", "no greeting", "yes", "yes"};
    return json_pack("{s:s?, s:o, s:b, s:o}", "connects", names[p->result], "largest_packet",
                     p->largest ? json_integer(p->largest) : json_null(), "loses_larger", p->result == PROBE_LOSES,
                     "bits_per_s", known(bits));
}

static void finish(const struct path *p)
{
    const struct work_parts *parts = p->wait.all->parts;
    struct tcp_host hosts[NODE_LINKS_MAX];
    struct link_stats link = {0};
    struct address at;
    char name[64], by[64];
    const bool linked = links_stats_of(parts->network->links, &p->wait.member, &link) && link.up;
    const char *host = address_parse(link.address, &at) ? link.address : at.host;
    const struct tcp_host *tcp = linked ? tcp_host_find(hosts, tcp_hosts(hosts, NODE_LINKS_MAX), host) : NULL;
    json_t *o =
        json_pack("{s:s, s:o, s:s, s:s?, s:s?, s:o, s:o, s:o, s:o, s:o}", "peer",
                  member_name(parts->protocol->peer, &p->wait.member, name), "id", json_id(&p->wait.member), "path",
                  !linked        ? "none"
                  : link.relayed ? "relayed"
                                 : "direct",
                  "by", linked && link.relayed ? member_name(parts->protocol->peer, &link.by, by) : NULL, "address",
                  linked && !link.relayed ? link.address : NULL, "rtt_ms", known((double)p->rtt_us / 1000), "segments",
                  tcp ? json_integer((json_int_t)tcp->sent) : json_null(), "retransmitted",
                  tcp ? json_integer((json_int_t)tcp->repeated) : json_null(), "out",
                  way_json(&p->probes[0], p->bits[0]), "in", way_json(&p->probes[1], p->bits[1]));
    session_end(p->wait.session, linked ? 0 : core_error_exit(CORE_ERR_UNREACHABLE), o);
}

// ---- steps ----

static void probed(struct inspect *all, const struct core_id *member, uint64_t nonce, const struct probe *probe)
{
    for (struct inspect_wait *w = all->waiting; w; w = w->next) {
        if (w->nonce != nonce || !id_equal(&w->member, member)) continue;
        ((struct path *)w)->probes[0] = *probe;
        w->until_ms = 0;
    }
}

// False: the step isn't possible.
static bool send_next(struct path *p)
{
    struct inspect_wait *w = &p->wait;
    const uint64_t nonce = inspect_wait_anew(w, p->step >= PROBE_BACK ? PROBE_MS : INSPECT_ANSWER_MS);
    if (p->step > UP && session_flag(w->session, "brief")) return false;
    if (p->step == PROBE) return paths_probe(w->all, &w->member, PROBE_FOR_OWNER, nonce, probed);
    if (!links_is_up(w->all->parts->network->links, &w->member) || (p->step > ROUND_TRIP && !p->rtt_us)) return false;
    node_link_mark_used(w->all->parts->network, node_link_find(w->all->parts->network, &w->member));
    p->sent_us = node_clock_us();
    if (p->step == UP || p->step == DOWN)
        send_fill(w->all, &w->member, (struct message_inspect_fill){nonce, p->step == DOWN ? p->count : 0, 0},
                  p->step == UP ? p->count : 0);
    else
        inspect_ask(w->all, &w->member,
                    (struct message_inspect_ask){.nonce = nonce,
                                                 .what = p->step == ROUND_TRIP ? INSPECT_CLOCK : INSPECT_PROBE});
    return true;
}

static void next_step(struct path *p)
{
    do {
        p->step++;
        p->count = p->step == ROUND_TRIP ? 0 : FILL_LEAST;
    } while (p->step < OVER && !send_next(p));
    if (p->step < OVER) return;
    p->wait.nonce = 0;
    finish(p);
}

// The first message opens the bulk channel, so its time says nothing unless the line is slow enough to end with it.
static bool take_fill(struct path *p, uint64_t took_us)
{
    const bool more =
        p->count < FILL_MOST && (took_us < p->rtt_us + UINT64_C(1000) * ENOUGH_MS || p->count == FILL_LEAST);
    p->bits[p->step - UP] = 8e6 * p->count / (double)(took_us > 2 * p->rtt_us ? took_us - p->rtt_us : took_us + 1);
    p->count *= 4;
    return more;
}

static void told(struct inspect_wait *w, enum core_err err, struct slice body)
{
    struct path *p = (struct path *)w;
    const uint64_t took_us = node_clock_us() - p->sent_us + 1;
    struct reader in = reader_over(body.data, body.size);
    bool more = false;
    if (!err && p->step == ROUND_TRIP) {
        if (!p->rtt_us || took_us < p->rtt_us) p->rtt_us = took_us;
        more = ++p->count < TRIPS;
    } else if (!err && (p->step == UP || p->step == DOWN)) {
        more = take_fill(p, took_us);
    } else if (!err && p->step == PROBE_BACK) {
        const uint8_t result = read_u8(&in);
        p->probes[1] = (struct probe){.result = result < PROBE_RESULTS ? result : PROBE_NOT_TRIED};
        p->probes[1].largest = read_u32(&in);
    }
    if (!more || !send_next(p)) next_step(p);
}

static void tick(struct session *s, uint64_t now_ms)
{
    struct path *p = s->state;
    if (now_ms >= p->wait.until_ms ||
        (p->step == LINK && send_queue_reach(p->wait.all->parts->network, &p->wait.member)))
        next_step(p);
}

void verb_path(struct inspect *all, struct session *s)
{
    struct path *p = inspect_wait_open(all, s, sizeof *p);
    if (!p) return;
    if (id_equal(&p->wait.member, &all->parts->self->key.id)) {
        session_fail(s, CORE_ERR_USAGE, "`mycel peers` lists the others", "that is this peer itself");
        return;
    }
    p->wait.told = told;
    p->wait.until_ms = all->parts->rt->now_ms + LINK_MS;
    s->hooks.tick = tick;
    tick(s, all->parts->rt->now_ms);
}
