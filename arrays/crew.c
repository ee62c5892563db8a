#include "arrays/crew.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/refusal.h"
#include "arrays/cores.h"
#include "arrays/devices.h"
#include "arrays/leader.h"
#include "arrays/queue.h"
#include "core/warm_frames.h"

enum {
    LEVEL = 27,  // LEVEL_1_3 of gossip/level.h
    READ_SIZE = 256 << 10,
    NOTICE_STARTED = 2,  // enum warm_state: all later ones are ends ..
    NOTICE_REFUSED,      // .. of which this one never ran
    NOTICE_EXITED,
    NOTICE_IDLE = 6,
    WHY_SIZE = 200,
    MEMBERS_MAX = 4096,
};
#define MS            UINT64_C(1000000)
#define COMING_NS     (300 * MS)  // after which a member that has no slot counts as busy
#define STARTING_NS   (10000 * MS)
#define LISTED_NS     (2000 * MS)
#define PAUSE_MOST_NS (60000 * MS)
#define HOPE_NS       (30000 * MS)  // for a member to come back, or to end the trial of its sandbox

struct member {
    uint8_t id[32];
    char name[64], why[WHY_SIZE];  // the latter: it has no holder
    uint64_t round_trip_ns, asked_ns, pause_ns, again_ns;
    bool is_listed, has_channel;
};

struct channel {
    int socket;  // -1: none
    uint8_t member[32];
    bool has_started;
    uint64_t opened_ns;
    struct array_stream in;
};

struct crew {
    struct mycel_queue *q;
    struct leader leader;
    struct channel channels[ARRAY_HOLDERS_MAX];
    struct member *members;  // the nearest first
    uint32_t member_count, older;
    char connection[65];
    char trouble[WHY_SIZE];  // with this machine's peer
    uint64_t now_ns, listed_ns, starved_ns, taken;
    bool has_had_holder;
};

// ---- members ----

static struct member *member_of(const struct crew *c, const uint8_t id[32])
{
    for (struct member *m = c->members; m < c->members + c->member_count; m++)
        if (memcmp(m->id, id, sizeof m->id) == 0) return m;
    return NULL;
}

// Members' words end up in errors and in JSON.
static void copy_plainly(char *to, size_t room, struct slice text)
{
    size_t size = MIN(text.size, room - 1);
    while (size && text.data[size - 1] <= ' ') size--;
    for (size_t i = 0; i < size; i++)
        to[i] = (char)(text.data[i] < ' ' || text.data[i] > '~' || strchr("\"\\", text.data[i]) ? '?' : text.data[i]);
    to[size] = 0;
}

static void note_member(void *context, const struct mycel_member *found)
{
    struct crew *c = context;
    struct member *m = member_of(c, found->id);
    c->older += found->alive && found->level < LEVEL;
    if (!found->alive || found->level < LEVEL || (!m && c->member_count == MEMBERS_MAX)) return;
    if (!m) {
        struct member *grown = realloc(c->members, (c->member_count + 1) * sizeof *grown);
        if (!grown) return;
        c->members = grown;
        *(m = &grown[c->member_count++]) = (struct member){0};
        memcpy(m->id, found->id, sizeof m->id);
    }
    copy_plainly(m->name, sizeof m->name, (struct slice){(const uint8_t *)found->name, strlen(found->name)});
    m->round_trip_ns = found->self ? 0 : 1000 * (uint64_t)found->round_trip_us + 1;
    m->is_listed = true;
}

static int by_distance(const void *a, const void *b)
{
    const uint64_t x = ((const struct member *)a)->round_trip_ns, y = ((const struct member *)b)->round_trip_ns;
    return (x > y) - (x < y);
}

static void list_members(struct crew *c)
{
    uint32_t kept = 0;
    c->older = 0;
    c->trouble[0] = 0;
    for (uint32_t i = 0; i < c->member_count; i++) c->members[i].is_listed = false;
    if (mycel_members(c->q->m, note_member, c)) snprintf(c->trouble, sizeof c->trouble, "%s", mycel_explain());
    for (uint32_t i = 0; i < c->member_count; i++)
        if (c->members[i].is_listed || c->members[i].has_channel) c->members[kept++] = c->members[i];
    c->member_count = kept;
    if (kept) qsort(c->members, kept, sizeof *c->members, by_distance);
    c->listed_ns = c->now_ns;
}

static void pause_member(struct crew *c, struct member *m, const char *why)
{
    snprintf(m->why, sizeof m->why, "%s", why);
    m->pause_ns = MIN(MAX(2 * m->pause_ns, 250 * MS), PAUSE_MOST_NS);
    m->again_ns = c->now_ns + m->pause_ns;
}

// ---- channels ----

static void ask_member(struct crew *c, struct member *m)
{
    static const char *const wishes[] = {
        [ARRAY_ON_CORES] = "", [ARRAY_ON_GPUS] = ",\"gpu\"", [ARRAY_ON_ALL] = ",\"all\""};
    char id[65], request[400];
    int ends[2];
    const int holder = leader_join(&c->leader, m->name);
    if (holder < 0) return;
    hex_encode(id, m->id, sizeof m->id);
    snprintf(request, sizeof request,
             "{\"verb\":\"worker_open\",\"member\":\"%s\",\"connection\":\"%s\",\"program\":[\"" ARRAY_HOLDER_WORD
             "\"%s],\"seconds\":2592000}",
             id, c->connection, wishes[array_devices_wished()]);
    const bool has_socket = !socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends);
    const char *why = !has_socket                                            ? strerror(errno)
                      : mycel_command(c->q->m, request, ends[1], NULL, NULL) ? mycel_explain()
                                                                             : NULL;
    if (has_socket) close(ends[1]);
    m->asked_ns = c->now_ns;
    if (why) {
        if (has_socket) close(ends[0]);
        leader_lose(&c->leader, (uint32_t)holder, why);
        pause_member(c, m, why);
        return;
    }
    c->channels[holder] = (struct channel){.socket = ends[0], .opened_ns = c->now_ns};
    memcpy(c->channels[holder].member, m->id, sizeof m->id);
    m->has_channel = true;
    m->why[0] = 0;
}

// `why` NULL: the member isn't to blame, and may be asked again at once.
static void close_channel(struct crew *c, uint32_t holder, const char *why)
{
    struct channel *channel = &c->channels[holder];
    struct member *m = member_of(c, channel->member);
    (void)shutdown(channel->socket, SHUT_RDWR);  // a forked child may have it, too
    close(channel->socket);
    channel->socket = -1;
    m->has_channel = false;
    if (why) pause_member(c, m, why);
    leader_lose(&c->leader, holder, why ? why : "ended its holder");
    array_stream_free(&channel->in);
}

static void take_notice(struct crew *c, uint32_t holder, const struct array_letter *notice)
{
    char text[WHY_SIZE - 32], why[WHY_SIZE];
    copy_plainly(text, sizeof text, notice->bytes);
    if (notice->state == NOTICE_STARTED) c->channels[holder].has_started = true;
    if (notice->state <= NOTICE_STARTED) return;
    if (notice->state == NOTICE_REFUSED)
        snprintf(why, sizeof why, "%s", text);
    else
        snprintf(why, sizeof why, "ended its holder: %s",
                 text[0]                          ? text
                 : notice->state == NOTICE_EXITED ? "it crashed"
                                                  : "other work needs the slot");
    close_channel(c, holder, notice->state == NOTICE_IDLE ? NULL : why);
}

// True: there were some.
static bool take_letters(struct crew *c, uint32_t holder)
{
    struct channel *channel = &c->channels[holder];
    struct array_letter letter;
    bool has_taken = false;
    while (channel->socket >= 0 && leader_listens(&c->leader, holder) && array_stream_next(&channel->in, &letter)) {
        if (letter.type == LETTER_NOTICE)
            take_notice(c, holder, &letter);
        else
            leader_take(&c->leader, holder, &letter, c->now_ns);
        has_taken = true;
    }
    if (channel->socket < 0 || !channel->in.has_failed) return has_taken;
    close_channel(c, holder, "sent an invalid letter");
    return true;
}

static void receive(struct crew *c, uint32_t holder)
{
    struct channel *channel = &c->channels[holder];
    uint8_t *room = array_stream_room(&channel->in, READ_SIZE);
    const ssize_t n = room ? recv(channel->socket, room, READ_SIZE, MSG_DONTWAIT) : 0;
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (n > 0) channel->in.frames.size += (size_t)n;
    (void)take_letters(c, holder);
    if (channel->socket >= 0 && n <= 0) close_channel(c, holder, "can't be reached");
}

// True: it took some, so the leader may have more.
static bool transmit(struct crew *c, uint32_t holder)
{
    struct array_stream *out = &c->leader.directory.out[holder];
    const struct slice pending = array_stream_pending(out);
    const struct leader_holder *h = &c->leader.holders[holder];
    if (h->state == HOLDER_DISMISSED || out->has_failed) {
        close_channel(c, holder, h->is_garbled ? "sent an invalid letter" : NULL);
        return true;
    }
    const ssize_t n =
        pending.size ? send(c->channels[holder].socket, pending.data, pending.size, MSG_DONTWAIT | MSG_NOSIGNAL) : 0;
    if (n > 0) array_stream_take(out, (size_t)n);
    return n > 0 && pending.size > ARRAY_BACKLOG;
}

// ---- recruiting ----

struct prospects {
    uint32_t ready, coming, busy;  // channels; the last wait for a slot
    bool has_unasked;              // a member, since the leader has been starved
};

static struct prospects prospects_of(const struct crew *c)
{
    struct prospects p = {0};
    for (uint32_t holder = 0; holder < ARRAY_HOLDERS_MAX; holder++) {
        const struct channel *channel = &c->channels[holder];
        if (channel->socket < 0) continue;
        const struct leader_holder *h = &c->leader.holders[holder];
        const uint64_t since_ns = MAX(channel->opened_ns, h->pinged_ns);
        const bool is_coming = c->now_ns < since_ns + (channel->has_started ? STARTING_NS : COMING_NS);
        *(h->state == HOLDER_READY ? &p.ready : is_coming ? &p.coming : &p.busy) += 1;
    }
    for (const struct member *m = c->members; m < c->members + c->member_count; m++)
        p.has_unasked |= !m->has_channel && m->asked_ns < c->starved_ns;
    return p;
}

static void give_up(struct crew *c, bool has_holder)
{
    const struct leader *l = &c->leader;
    char why[ARRAY_WHY_SIZE];
    FILE *to = fmemopen(why, sizeof why - 1, "w");
    why[0] = why[sizeof why - 1] = 0;
    if (to && has_holder)
        fprintf(to, "the arrays need %llu MiB, but the members lend %llu MiB",
                (unsigned long long)(l->needed >> 20) + 1, (unsigned long long)spread_memory(&l->spread) >> 20);
    else if (to)
        fprintf(to, "%s", c->trouble[0] ? c->trouble : "no member holds arrays; 'mycel lend tasks' makes one");
    if (to && c->older) fprintf(to, "; %u must be upgraded to mycel 1.3", c->older);
    for (const struct member *m = c->members; to && m < c->members + c->member_count; m++)
        if (m->why[0]) fprintf(to, "; %s %s", m->name, m->why);
    if (to) fclose(to);
    leader_fail(&c->leader, has_holder ? MYCEL_LIMIT : c->trouble[0] ? MYCEL_NO_PEER : MYCEL_REFUSED, why);
    c->starved_ns = 0;
}

static bool has_hope(const struct crew *c, struct prospects p)
{
    bool may_come = c->has_had_holder && !p.ready && !c->trouble[0];
    for (const struct member *m = c->members; m < c->members + c->member_count; m++)
        may_come |= refusal_of(m->why) == REFUSAL_STARTING;
    const bool has_room = p.ready + p.coming + p.busy < ARRAY_HOLDERS_MAX;
    if (p.coming || (p.has_unasked && has_room) || (p.busy && !p.ready)) return true;
    return (may_come || p.busy) && c->now_ns < c->starved_ns + HOPE_NS;
}

// Returns when to look again.
static uint64_t recruit(struct crew *c)
{
    struct leader *l = &c->leader;
    const double reach_ns = leader_reach_ns(l);
    const bool is_urgent = l->is_starved || (l->awaits_more && reach_ns > 0);
    if (!is_urgent) c->starved_ns = 0;
    if (!is_urgent && reach_ns <= 0) return UINT64_MAX;
    const bool is_new = is_urgent && !c->starved_ns;
    if (is_new) c->starved_ns = c->now_ns;
    if (is_new || c->now_ns >= c->listed_ns + LISTED_NS) list_members(c);
    struct prospects p = prospects_of(c);
    c->has_had_holder |= p.ready > 0;
    for (struct member *m = c->members; m < c->members + c->member_count; m++) {
        const bool is_enough =
            l->is_starved ? p.coming > p.ready + p.busy : l->spread.forced && p.ready + p.coming >= l->spread.forced;
        const bool is_due = c->now_ns >= m->again_ns || (is_urgent && c->now_ns >= m->asked_ns + LISTED_NS) ||
                            (is_urgent && m->asked_ns < c->starved_ns && !l->setbacks);
        if (is_enough || m->has_channel || !is_due || (!is_urgent && (double)m->round_trip_ns > reach_ns)) continue;
        ask_member(c, m);
        p.coming += m->has_channel;
    }
    p = prospects_of(c);
    if (!is_urgent) return c->now_ns + LISTED_NS;
    if (has_hope(c, p) && (l->is_starved || p.ready < l->spread.forced)) return c->now_ns + 50 * MS;
    if (l->is_starved)
        give_up(c, p.ready > 0);
    else
        leader_settle(l);
    return 0;
}

// ---- the loop ----

static void describe_holder(FILE *to, const struct leader *l, uint32_t place)
{
    const uint32_t holder = l->spread.plan.holders[place];
    const struct directory *d = &l->directory;
    uint64_t bytes = 0;
    for (const struct directory_entry *e = d->entries; e < d->entries + d->room; e++) {
        for (uint32_t k = 0; e->of && k < e->chunks.count; k++) {
            const struct array_range r = array_chunks_range(&e->chunks, k, 1);
            bytes += e->of[k].holders >> holder & 1 ? r.end - r.begin : 0;
        }
    }
    const uint32_t thousandths = (uint32_t)(1000 * spread_share(&l->spread.plan, place) + 0.5);
    fprintf(to, "%s{\"member\":\"%s\",\"gpu\":%s,\"cores\":%u,\"share\":%u.%03u,\"bytes\":%llu}", place ? "," : "",
            l->holders[holder].name, l->spread.holders[holder].has_gpu ? "true" : "false",
            l->spread.holders[holder].cores, thousandths / 1000, thousandths % 1000, (unsigned long long)bytes);
}

static void describe_places(const struct crew *c)
{
    const struct leader *l = &c->leader;
    char *text = NULL;
    size_t size;
    FILE *to = open_memstream(&text, &size);
    if (to) {
        fputs("{\"holders\":[", to);
        for (uint32_t place = 0; place < l->spread.plan.count; place++) describe_holder(to, l, place);
        fprintf(
            to,
            "],\"exchanged_bytes\":%llu,\"checkpoints\":%llu,\"rollbacks\":%llu,\"changes\":%llu,\"overlaps\":%llu}",
            (unsigned long long)l->directory.exchanged, (unsigned long long)l->checkpoints,
            (unsigned long long)l->rollbacks, (unsigned long long)l->changes, (unsigned long long)l->overlaps);
        fclose(to);
    }
    queue_tell_places(c->q, text);
}

static void on_finished(void *context, uint64_t serial)
{
    struct crew *c = context;
    c->q->capacity = spread_memory(&c->leader.spread);
    queue_finish(c->q, serial);
}

static void on_failed(void *context, struct array_operation *ops, int err, const char *why)
{
    queue_fail(((struct crew *)context)->q, ops, err, why);
}

// Returns when to go on at the latest.
static uint64_t advance(struct crew *c)
{
    for (;;) {
        bool goes_on = false;
        c->now_ns = array_clock_ns();
        c->taken = c->q->submitted;
        leader_add(&c->leader, queue_take(c->q));
        if (c->q->cancelled >= leader_first_pending(&c->leader))
            leader_fail(&c->leader, MYCEL_CANCELLED, "the queued operations were cancelled");
        const uint64_t due_ns = leader_advance(&c->leader, c->now_ns);
        for (uint32_t holder = 0; holder < ARRAY_HOLDERS_MAX; holder++)
            if (c->channels[holder].socket >= 0) goes_on |= transmit(c, holder);
        for (uint32_t holder = 0; holder < ARRAY_HOLDERS_MAX; holder++) goes_on |= take_letters(c, holder);
        const uint64_t recruit_ns = goes_on ? 0 : recruit(c);
        if (recruit_ns) return MIN(due_ns, recruit_ns);
    }
}

static void await_events(struct crew *c, uint64_t due_ns)
{
    struct pollfd waits[1 + ARRAY_HOLDERS_MAX] = {{.fd = c->q->wake, .events = POLLIN}};
    uint32_t holders[1 + ARRAY_HOLDERS_MAX], count = 1;
    eventfd_t wakes;
    for (uint32_t holder = 0; holder < ARRAY_HOLDERS_MAX; holder++) {
        const bool has_more = array_stream_pending(&c->leader.directory.out[holder]).size;
        if (c->channels[holder].socket < 0) continue;
        const int events = (leader_listens(&c->leader, holder) ? POLLIN : 0) | (has_more ? POLLOUT : 0);
        waits[count] = (struct pollfd){c->channels[holder].socket, (short)events, 0};
        holders[count++] = holder;
    }
    // While operations wait for holders, new ones are no news.
    const bool is_held_up = c->leader.next && c->leader.in_flight;
    const bool sleeps = is_held_up ? !c->q->is_closed : queue_sleep_begin(c->q, c->taken);
    const uint64_t ms = due_ns == UINT64_MAX ? INT32_MAX : (due_ns - MIN(due_ns, c->now_ns) + MS - 1) / MS;
    (void)poll(waits, count, sleeps ? (int)MIN(ms, INT32_MAX) : 0);
    queue_sleep_end(c->q);
    if (waits[0].revents) (void)eventfd_read(c->q->wake, &wakes);
    c->now_ns = array_clock_ns();
    for (uint32_t i = 1; i < count; i++)
        if (waits[i].revents & ~POLLOUT) receive(c, holders[i]);
}

void crew_lead(void *queue)
{
    struct crew c = {.q = queue};
    const char *forced = getenv("MYCEL_SPREAD");
    uint8_t random[32] = {0};
    // Members let the workers of one connection wait for each other.
    if (getrandom(random, sizeof random, 0) < 0) memcpy(random, &(uint64_t){array_clock_ns()}, 8);
    hex_encode(c.connection, random, sizeof random);
    c.leader.calls = (struct leader_calls){on_finished, on_failed, &c};
    c.leader.spread.forced = forced ? (uint32_t)MIN(strtoul(forced, NULL, 10), ARRAY_HOLDERS_MAX) : 0;
    c.leader.awaits_more = c.leader.spread.forced > 1;
    for (uint32_t holder = 0; holder < ARRAY_HOLDERS_MAX; holder++) c.channels[holder].socket = -1;
    while (!c.q->is_closed) {
        const uint64_t due_ns = advance(&c);
        if (c.q->wants_places) describe_places(&c);
        await_events(&c, due_ns);
    }
    leader_fail(&c.leader, MYCEL_CANCELLED, "its queue was closed");
    for (uint32_t holder = 0; holder < ARRAY_HOLDERS_MAX; holder++)
        if (c.channels[holder].socket >= 0) close_channel(&c, holder, NULL);
    leader_free(&c.leader);
    free(c.members);
}
