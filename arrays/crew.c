#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "arrays/crew_parts.h"
#include "arrays/devices.h"
#include "client/explain.h"

enum {
    READ_SIZE = 256 << 10,
    NOTICE_WAITS = 1,  // enum warm_state
    NOTICE_STARTED,    // all later ones are ends ..
    NOTICE_REFUSED,    // .. of which this one never ran
    NOTICE_EXITED,
    NOTICE_EXCEEDED,
    NOTICE_IDLE,
    GPUS_MOST = 64,  // of a member
    ROOM_PART = 4,   // of its memory that the caller's checkpoint may take; the next one and the log take as much
    PATIENCE_S = 600,
};
#define NOTE_NS         (500 * CREW_MS)
#define KEEPER_PAUSE_NS (1000 * CREW_MS)
#define SETTLED_NS      (30000 * CREW_MS)  // of a holder's life, after which earlier failures are forgotten

// ---- channels ----

bool crew_ask(struct crew *c, struct crew_member *m, bool keeps)
{
    static const char *const programs[] = {[ARRAY_ON_CORES] = "\"" ARRAY_HOLDER_WORD "\"",
                                           [ARRAY_ON_GPUS] = "\"" ARRAY_HOLDER_WORD "\",\"gpu\"",
                                           [ARRAY_ON_ALL] = "\"" ARRAY_HOLDER_WORD "\",\"all\""};
    char id[65], request[400];
    int ends[2];
    const int rank = leader_join(&c->leader, &m->who, keeps);
    *(keeps ? &m->keeper_again_ns : &m->asked_ns) = c->now_ns + (keeps ? KEEPER_PAUSE_NS : 0);
    if (rank < 0) return false;
    hex_encode(id, m->who.id, sizeof m->who.id);
    snprintf(request, sizeof request,
             "{\"verb\":\"worker_open\",\"member\":\"%s\",\"connection\":\"%s\",\"program\":[%s],\"seconds\":2592000}",
             id, c->connection, keeps ? "\"" ARRAY_KEEPER_WORD "\"" : programs[array_devices_wished()]);
    const bool has_socket = !socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends);
    const char *why = !has_socket                                            ? strerror(errno)
                      : mycel_command(c->q->m, request, ends[1], NULL, NULL) ? mycel_explain()
                                                                             : NULL;
    if (has_socket) close(ends[1]);
    if (why) {
        if (has_socket) close(ends[0]);
        leader_lose(&c->leader, (uint32_t)rank, NULL);
        if (!keeps) crew_pause_member(c, m, why);
        return false;
    }
    c->channels[rank] = (struct crew_channel){.socket = ends[0], .opened_ns = c->now_ns};
    m->has_keeper |= keeps;
    m->holders += !keeps;
    return true;
}

void crew_close_channel(struct crew *c, uint32_t rank, const char *why, bool has_crashed)
{
    struct crew_channel *channel = &c->channels[rank];
    const bool keeps = c->leader.posts[rank].keeps;
    struct crew_member *m = crew_member_of(c, c->leader.posts[rank].member.id);
    (void)shutdown(channel->socket, SHUT_RDWR);  // a forked child may have it, too
    close(channel->socket);
    channel->socket = -1;
    m->has_keeper &= !keeps;
    m->holders -= !keeps;
    if (keeps && !channel->has_started) m->keeper_again_ns = c->now_ns + MAX(m->pause_ns, KEEPER_PAUSE_NS);
    if (channel->has_started && c->now_ns > channel->opened_ns + SETTLED_NS) m->pause_ns = 0;
    if (why && !keeps) crew_pause_member(c, m, why);
    leader_lose(&c->leader, rank, has_crashed && !keeps ? why : NULL);
    array_stream_free(&channel->in);
}

static void note_start(struct crew *c, uint32_t rank, const struct array_letter *notice)
{
    struct leader_member *who = &c->leader.posts[rank].member;
    c->channels[rank].has_started = true;
    crew_copy_plainly(who->device, sizeof who->device, notice->bytes);
    who->standing = (struct standing){(uint32_t)(notice->notice.value / 2), notice->notice.value % 2};
}

static void take_notice(struct crew *c, uint32_t rank, const struct array_letter *notice)
{
    const struct leader_post *p = &c->leader.posts[rank];
    struct crew_member *m = crew_member_of(c, p->member.id);
    const uint64_t state = notice->notice.state;
    char text[CREW_WHY_SIZE - 32], why[CREW_WHY_SIZE];
    crew_copy_plainly(text, sizeof text, notice->bytes);
    if (state == NOTICE_WAITS && !p->keeps) m->most_holders = (uint32_t)MIN(MAX(notice->notice.value, 1), GPUS_MOST);
    if (state == NOTICE_WAITS && !p->keeps && m->holders < m->most_holders) m->asked_ns = 0;  // for its next GPU
    if (state == NOTICE_STARTED) note_start(c, rank, notice);
    if (state <= NOTICE_STARTED) return;
    if (state == NOTICE_REFUSED)
        snprintf(why, sizeof why, "%s", text);
    else
        snprintf(why, sizeof why, "ended its holder: %s",
                 text[0]                  ? text
                 : state == NOTICE_EXITED ? "it crashed"
                                          : "other work needs the slot");
    crew_close_channel(c, rank, state == NOTICE_IDLE ? NULL : why, state == NOTICE_EXITED || state == NOTICE_EXCEEDED);
}

static void receive(struct crew *c, uint32_t rank)
{
    struct crew_channel *channel = &c->channels[rank];
    struct array_letter letter;
    uint8_t *room = array_stream_room(&channel->in, READ_SIZE);
    const ssize_t n = room ? recv(channel->socket, room, READ_SIZE, MSG_DONTWAIT) : 0;
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (n > 0) channel->in.frames.size += (size_t)n;
    while (channel->socket >= 0 && array_stream_next(&channel->in, &letter)) {
        if (letter.type == LETTER_NOTICE)
            take_notice(c, rank, &letter);
        else
            leader_take(&c->leader, rank, &letter, c->now_ns);
    }
    if (channel->socket >= 0 && (n <= 0 || channel->in.has_failed))
        crew_close_channel(c, rank, n <= 0 ? "can't be reached" : "sent an invalid letter", n > 0);
}

// True: the leader has news, or room for more letters.
static bool transmit(struct crew *c, uint32_t rank)
{
    struct leader_post *p = &c->leader.posts[rank];
    const struct slice pending = array_stream_pending(&p->out);
    if (p->state == POST_DISMISSED || p->out.has_failed) {
        crew_close_channel(c, rank, p->offence, p->is_garbled);
        return true;
    }
    const ssize_t n =
        pending.size ? send(c->channels[rank].socket, pending.data, pending.size, MSG_DONTWAIT | MSG_NOSIGNAL) : 0;
    if (n > 0) array_stream_take(&p->out, (size_t)n);
    return pending.size >= ARRAY_BACKLOG && !array_stream_is_full(&p->out);
}

// ---- reports ----

static void describe_holder(FILE *to, const struct leader *l, uint32_t place)
{
    const uint32_t rank = l->spread.plan.holders[place];
    const uint32_t thousandths = (uint32_t)(1000 * spread_share(&l->spread.plan, place) + 0.5);
    fprintf(to, "%s{\"member\":\"%s\",\"gpu\":%s,\"cores\":%u,\"share\":%u.%03u,\"bytes\":%llu}", place ? "," : "",
            l->posts[rank].member.name, l->spread.holders[rank].has_gpu ? "true" : "false",
            l->spread.holders[rank].cores, thousandths / 1000, thousandths % 1000,
            (unsigned long long)l->posts[rank].held);
}

static void describe_audits(FILE *to, const struct leader_audit *a)
{
    const char *comma = "";
    fprintf(to, ",\"audits\":%llu,\"outvoted\":[", (unsigned long long)a->passes);
    for (uint32_t k = 0; k < a->device_count; k++) {
        const struct leader_member *who = &a->devices[k].member;
        if (!a->devices[k].is_outvoted) continue;
        fprintf(to, "%s{\"member\":\"%s\",\"device\":\"%s\"}", comma, who->name, who->device);
        comma = ",";
    }
    fputs("]", to);
}

static void describe_places(const struct crew *c)
{
    const struct leader *l = &c->leader;
    const char *comma = "";
    char *text = NULL;
    size_t size;
    FILE *to = open_memstream(&text, &size);
    if (to) {
        fputs("{\"holders\":[", to);
        for (uint32_t place = 0; place < l->spread.plan.count; place++) describe_holder(to, l, place);
        fputs("],\"keepers\":[", to);
        for (const struct leader_post *p = l->posts; p < l->posts + l->spread.count; p++) {
            if (!p->keeps || p->state != POST_READY) continue;
            fprintf(to, "%s{\"member\":\"%s\",\"bytes\":%llu}", comma, p->member.name, (unsigned long long)p->kept);
            comma = ",";
        }
        fprintf(to,
                "],\"exchanged_bytes\":%llu,\"checkpoints\":%llu,\"rollbacks\":%llu,\"changes\":%llu,\"overlaps\":%llu",
                (unsigned long long)l->exchanged, (unsigned long long)l->checkpoints, (unsigned long long)l->rollbacks,
                (unsigned long long)l->changes, (unsigned long long)l->overlaps);
        if (l->audit.rate) describe_audits(to, &l->audit);
        fputs("}", to);
        fclose(to);
    }
    queue_tell_places(c->q, text);
}

// For `top`. Returns when to do it again.
static uint64_t note_launches(struct crew *c)
{
    struct leader *l = &c->leader;
    uint8_t bytes[8];
    struct writer w = writer_over(bytes, sizeof bytes);
    if (c->noted_launches == l->launches || !l->shares.count) return UINT64_MAX;
    if (c->now_ns < c->noted_ns + NOTE_NS) return c->noted_ns + NOTE_NS;
    write_u64(&w, c->noted_launches = l->launches);
    for (uint32_t place = 0; place < l->shares.count; place++)
        array_stream_frame(&l->posts[l->spread.plan.holders[place]].out, WARM_NOTE, (struct slice){bytes, w.size});
    c->noted_ns = c->now_ns;
    return UINT64_MAX;
}

static void on_finished(void *context, uint64_t serial)
{
    struct crew *c = context;
    c->q->capacity = c->leader.memory;
    c->waited_ns = 0;
    c->has_said_why = false;
    queue_finish(c->q, serial);
}

static void on_failed(void *context, struct array_operation *ops, enum queue_loss loss, int err, const char *why)
{
    struct mycel_queue *q = ((struct crew *)context)->q;
    // After Ctrl-C the error seldom reaches the user.
    if (err == MYCEL_CANCELLED && loss == QUEUE_DROPS && !q->is_closed) fprintf(stderr, "mycel: %s\n", why);
    queue_fail(q, ops, loss, err, why);
}

static void on_warned(void *context, const char *text)
{
    queue_warn(((struct crew *)context)->q, text);
}

// It isn't a warning of the queue, which a member could crowd out with its own.
static void on_reported(void *context, const char *text)
{
    (void)context;
    fprintf(stderr, "mycel: warning: %s\n", text);
}

// ---- the loop ----

// Returns when to go on at the latest.
static uint64_t advance(struct crew *c)
{
    for (;;) {
        bool goes_on = false;
        c->now_ns = array_clock_ns();
        c->taken = c->q->submitted;
        leader_add(&c->leader, queue_take(c->q));
        if (c->q->cancelled >= leader_first_pending(&c->leader))
            leader_fail(&c->leader, QUEUE_DROPS, MYCEL_CANCELLED, "the queued operations were cancelled");
        const uint64_t due_ns = leader_advance(&c->leader, c->now_ns), note_ns = note_launches(c);
        for (uint32_t rank = 0; rank < c->leader.spread.count; rank++)
            if (c->channels[rank].socket >= 0) goes_on |= transmit(c, rank);
        const uint64_t recruit_ns = goes_on ? 0 : crew_recruit(c);
        if (recruit_ns) return MIN(MIN(due_ns, note_ns), recruit_ns);
    }
}

static void await_events(struct crew *c, uint64_t due_ns)
{
    struct pollfd waits[1 + WARM_RANKS_MAX];
    const uint32_t count = c->leader.spread.count;
    eventfd_t wakes;
    waits[count] = (struct pollfd){c->q->wake, POLLIN, 0};
    for (uint32_t rank = 0; rank < count; rank++) {
        const bool has_more = array_stream_pending(&c->leader.posts[rank].out).size;
        waits[rank] = (struct pollfd){c->channels[rank].socket, has_more ? POLLIN | POLLOUT : POLLIN, 0};
    }
    // While operations wait for holders, new ones are no news.
    const bool is_held_up = c->leader.next && c->leader.in_flight;
    const bool sleeps = is_held_up ? !c->q->is_closed : queue_sleep_begin(c->q, c->taken);
    const uint64_t ms = due_ns == UINT64_MAX ? INT32_MAX : (due_ns - MIN(due_ns, c->now_ns) + CREW_MS - 1) / CREW_MS;
    (void)poll(waits, count + 1, sleeps ? (int)MIN(ms, INT32_MAX) : 0);
    queue_sleep_end(c->q);
    if (waits[count].revents) (void)eventfd_read(c->q->wake, &wakes);
    c->now_ns = array_clock_ns();
    for (uint32_t rank = 0; rank < count; rank++)
        if (waits[rank].revents & ~POLLOUT && c->channels[rank].socket >= 0) receive(c, rank);
}

void crew_lead(void *crew)
{
    struct crew *c = crew;
    while (!c->q->is_closed) {
        const uint64_t due_ns = advance(c);
        if (c->q->wants_places) describe_places(c);
        await_events(c, due_ns);
    }
    leader_fail(&c->leader, QUEUE_INVALIDATES, MYCEL_CANCELLED, "its queue was closed");
    for (uint32_t rank = 0; rank < c->leader.spread.count; rank++)
        if (c->channels[rank].socket >= 0) crew_close_channel(c, rank, NULL, false);
    leader_free(&c->leader);
}

// ---- opening and closing ----

static bool read_patience(struct crew *c)
{
    const char *text = getenv("MYCEL_WAIT");
    char *end = NULL;
    c->has_own_patience = text && *text;
    const unsigned long long seconds = c->has_own_patience ? strtoull(text, &end, 10) : PATIENCE_S;
    c->leader.patience_ns = MIN(seconds, UINT32_MAX) * 1000 * CREW_MS;
    return !end || (!*end && *text != '-') || !explain(MYCEL_USAGE, "invalid MYCEL_WAIT: expected a number of seconds");
}

// The number has a point whatever the program's locale is.
static bool read_audits(struct crew *c)
{
    static const char digits[] = "0123456789";
    struct leader_audit *a = &c->leader.audit;
    const char *text = getenv("MYCEL_AUDITS");
    if (!text || !*text) return true;
    const size_t whole = strspn(text, digits);
    const char *fraction = text + whole + (text[whole] == '.');
    const size_t places = strspn(fraction, digits);
    double percent = 0;
    for (size_t k = places; k-- > 0;) percent = (percent + (fraction[k] - '0')) / 10;
    if (whole) percent += (double)strtoull(text, NULL, 10);
    if (fraction[places] || !(whole + places) || percent > 100)
        return !explain(MYCEL_USAGE, "invalid MYCEL_AUDITS: expected 0 to 100 percent, such as 5");
    if (percent <= 0) return true;
    a->rate = MAX((uint32_t)(percent * AUDIT_UNIT / 100 + 0.5), 1);
    return getrandom(a->secret, sizeof a->secret, 0) == sizeof a->secret ||
           !explain(MYCEL_IO, "cannot get a secret for MYCEL_AUDITS: %s", strerror(errno));
}

bool crew_has_audits(const struct crew *c)
{
    return c && c->leader.audit.rate;
}

struct crew *crew_open(struct mycel_queue *q)
{
    struct crew *c = calloc(1, sizeof *c);
    const char *forced = getenv("MYCEL_SPREAD");
    uint8_t random[40] = {0};
    if (!c) return (void)explain(MYCEL_NO_MEMORY, "out of memory"), NULL;
    if (!read_patience(c) || !read_audits(c) || !crew_read_allowed(c)) return crew_close(c), NULL;
    // Members let the workers of one connection wait for each other.
    if (getrandom(random, sizeof random, 0) < 0) memcpy(random, &(uint64_t){array_clock_ns()}, 8);
    hex_encode(c->connection, random, 32);
    memcpy(&c->leader.epoch, random + 32, 8);
    c->q = q;
    c->leader.epoch >>= 1;
    c->leader.calls = (struct leader_calls){on_finished, on_failed, c, on_warned, on_reported};
    c->leader.room = array_memory_available() / ROOM_PART;
    c->leader.spread.forced = forced ? (uint32_t)MIN(strtoul(forced, NULL, 10), ARRAY_HOLDERS_MAX) : 0;
    c->leader.awaits_more = c->leader.spread.forced > 1;
    for (uint32_t rank = 0; rank < WARM_RANKS_MAX; rank++) c->channels[rank].socket = -1;
    return c;
}

void crew_close(struct crew *c)
{
    if (c) free(c->members), free(c->allowed);
    free(c);
}
