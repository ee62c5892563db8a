#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "hip/arrays/gpus/devices.h"
#include "hip/arrays/leader/audits.h"
#include "hip/arrays/leader/log.h"
#include "hip/arrays/leader/plan.h"
#include "hip/arrays/leader/ranges.h"
#include "hip/arrays/queue/crew_parts.h"
#include "hip/arrays/queue/progress.h"
#include "hip/arrays/queue/staying.h"
#include "client/explain.h"
#include "client/profiler.h"
#include "hip/user/compiler/queued.h"

enum {
    READ_SIZE = 256 << 10,
    ROOM_PART = 4,  // of its memory that the caller's checkpoint may take; the next one and the log take as much
    PATIENCE_S = 600,
};
#define NOTE_NS (500 * RECRUITER_MS)

// ---- channels ----

static const char *open_channel(void *crew, uint32_t rank)
{
    static const char *const programs[] = {[ARRAY_ON_CORES] = "\"" ARRAY_HOLDER_WORD "\"",
                                           [ARRAY_ON_GPUS] = "\"" ARRAY_HOLDER_WORD "\",\"gpu\"",
                                           [ARRAY_ON_ALL] = "\"" ARRAY_HOLDER_WORD "\",\"all\""};
    char id[65], request[400];
    int ends[2];
    struct crew *c = crew;
    const struct leader_rank *p = &c->leader.ranks[rank];
    hex_encode(id, p->member.id, sizeof p->member.id);
    snprintf(request, sizeof request,
             "{\"verb\":\"worker_open\",\"member\":\"%s\",\"connection\":\"%s\",\"program\":[%s],\"seconds\":2592000}",
             id, c->connection, p->keeps ? "\"" ARRAY_KEEPER_WORD "\"" : programs[array_devices_wished()]);
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends)) return strerror(errno);
    const int err = mycel_command(c->q->m, request, ends[1], NULL, NULL);
    close(ends[1]);
    if (err) {
        close(ends[0]);
        return mycel_explain();
    }
    c->channels[rank] = (struct crew_channel){.socket = ends[0]};
    return NULL;
}

static void close_channel(void *crew, uint32_t rank)
{
    struct crew_channel *channel = &((struct crew *)crew)->channels[rank];
    (void)shutdown(channel->socket, SHUT_RDWR);  // a forked child may have it, too
    close(channel->socket);
    channel->socket = -1;
    array_stream_free(&channel->in);
}

static void receive(struct crew *c, uint32_t rank)
{
    struct crew_channel *channel = &c->channels[rank];
    struct array_message message;
    uint8_t *room = array_stream_room(&channel->in, READ_SIZE);
    const ssize_t n = room ? recv(channel->socket, room, READ_SIZE, MSG_DONTWAIT) : 0;
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (n > 0) channel->in.frames.size += (size_t)n;
    while (channel->socket >= 0 && array_stream_next(&channel->in, &message)) {
        if (message.type == MESSAGE_NOTICE)
            recruiter_take_notice(&c->recruiter, rank, &message);
        else
            leader_take(&c->leader, rank, &message, c->now_ns);
    }
    if (channel->socket >= 0 && (n <= 0 || channel->in.has_failed))
        recruiter_close_channel(&c->recruiter, rank, n <= 0 ? "can't be reached" : "sent an invalid message", n > 0);
}

// True: the leader has news, or room for more messages.
static bool transmit(struct crew *c, uint32_t rank)
{
    struct leader_rank *p = &c->leader.ranks[rank];
    const struct slice pending = array_stream_pending(&p->out);
    if (p->state == RANK_DISMISSED || p->out.has_failed) {
        recruiter_close_channel(&c->recruiter, rank, p->offence, p->is_garbled);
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
    const uint32_t rank = leader_rank_at(l, place);
    const uint32_t thousandths = (uint32_t)(1000 * spread_share(&leader_spread(l)->plan, place) + 0.5);
    fprintf(to, "%s{\"member\":\"%s\",\"gpu\":%s,\"cores\":%u,\"share\":%u.%03u,\"bytes\":%llu}", place ? "," : "",
            l->ranks[rank].member.name, leader_spread(l)->holders[rank].has_gpu ? "true" : "false",
            leader_spread(l)->holders[rank].cores, thousandths / 1000, thousandths % 1000,
            (unsigned long long)l->ranks[rank].held);
}

static void describe_audits(FILE *to, const struct leader *l)
{
    const char *comma = "";
    fprintf(to, ",\"audits\":%llu,\"outvoted\":[", (unsigned long long)l->counts.audits);
    uint32_t index = 0;
    for (const struct leader_member *who; (who = leader_next_outvoted(l, &index));) {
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
        for (uint32_t place = 0; place < leader_places(l); place++) describe_holder(to, l, place);
        fputs("],\"keepers\":[", to);
        for (const struct leader_rank *p = l->ranks; p < l->ranks + l->rank_count; p++) {
            if (!p->keeps || p->state != RANK_READY) continue;
            fprintf(to, "%s{\"member\":\"%s\",\"bytes\":%llu}", comma, p->member.name, (unsigned long long)p->kept);
            comma = ",";
        }
        fprintf(to,
                "],\"exchanged_bytes\":%llu,\"checkpoints\":%llu,\"rollbacks\":%llu,\"changes\":%llu,\"overlaps\":%llu",
                (unsigned long long)l->counts.exchanged, (unsigned long long)l->counts.checkpoints,
                (unsigned long long)l->counts.rollbacks, (unsigned long long)l->counts.changes,
                (unsigned long long)l->counts.overlaps);
        if (l->audit_rate) describe_audits(to, l);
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
    if (c->noted_launches == l->counts.launches || !leader_places(l)) return UINT64_MAX;
    if (c->now_ns < c->noted_ns + NOTE_NS) return c->noted_ns + NOTE_NS;
    write_u64(&w, c->noted_launches = l->counts.launches);
    for (uint32_t place = 0; place < leader_places(l); place++)
        array_stream_frame(&l->ranks[leader_rank_at(l, place)].out, WARM_NOTE, (struct slice){bytes, w.size});
    c->noted_ns = c->now_ns;
    return UINT64_MAX;
}

// A long launch may wait for members, or repeat earlier operations. The line then names no device.
static void note_progress(struct crew *c)
{
    const struct leader *l = &c->leader;
    const struct array_operation *op = leader_log_pending(l);
    char devices[PROGRESS_DEVICES_SIZE] = "no device yet";
    double part = -1, rest_ns = -1;
    size_t used = 0;
    if (!op || op->kind != ARRAY_LAUNCH) return;
    for (uint32_t place = 0; place < leader_places(l) && used < sizeof devices; place++)
        used += (size_t)snprintf(devices + used, sizeof devices - used, "%s%s %s", place ? ", " : "",
                                 l->ranks[leader_rank_at(l, place)].member.name,
                                 leader_facts_at(l, place)->has_gpu ? "gpu" : "cpu");
    if (!leader_find_progress(l, &part, &rest_ns)) rest_ns = -1;
    progress_note(c->q->line, op, devices, part, rest_ns);
}

// With MYCEL_SPREAD, the user has asked for more holders.
static void note_lone_holder(struct crew *c, const struct array_operation *op, uint64_t took_ns)
{
    const struct leader *l = &c->leader;
    const char *reason = NULL;
    if (op->kind != ARRAY_LAUNCH || !leader_places(l) || !leader_keeps_on_one(l, op, &reason)) return;
    const bool has_idle_cores = leader_facts_at(l, 0)->cores > 1 && op->code->traits & KERNEL_TRAIT_SHOWS_ORDER;
    const bool defies_user = leader_spread(l)->forced > 1 && leader_places(l) > 1 && !op->keeps_order;
    if (!has_idle_cores && c->recruiter.member_count < 2) return;
    if (staying_is_due(op, took_ns) || defies_user) staying_warn(c->q, op, reason);
}

// A long launch is judged while it runs. Its holder's heartbeats wake the loop.
static void note_running(struct crew *c)
{
    const struct array_operation *op = leader_log_flight(&c->leader).count ? leader_log_running(&c->leader) : NULL;
    const uint64_t position = op ? op->position : 0;
    if (position != c->running_position) c->running_ns = c->now_ns;
    c->running_position = position;
    if (!op || c->now_ns - c->running_ns < STAYING_DUE_NS) return;
    note_lone_holder(c, op, c->now_ns - c->running_ns);
    c->running_ns = c->now_ns;
}

static void on_finished(void *context, uint64_t serial)
{
    struct crew *c = context;
    c->q->capacity = leader_lent_memory(&c->leader);
    c->q->holder_capacity = leader_largest_memory(&c->leader);
    recruiter_note_progress(&c->recruiter);
    progress_end(c->q->line);
    queue_finish(c->q, serial);
}

static void on_worked(void *context, const struct array_operation *op, uint32_t rank, bool on_gpu)
{
    const struct leader *l = &((struct crew *)context)->leader;
    char place[LEADER_NAME_SIZE + 8];
    if (op->kind != ARRAY_LAUNCH || !op->code->profile) return;
    snprintf(place, sizeof place, "%s %s", l->ranks[rank].member.name, on_gpu ? "gpu" : "cpu");
    mycel_profiler_add_place(op->code->profile, place);
}

static void on_ran(void *context, const struct array_operation *op)
{
    struct crew *c = context;
    array_operation_count(op, op->kind <= ARRAY_COPY ? op->slowest_ns : 0);
    mycel_profiler_add_traffic(PROFILER_EXCHANGED, c->leader.counts.exchanged - c->profiled_bytes, 0);
    c->profiled_bytes = c->leader.counts.exchanged;
    note_lone_holder(c, op, op->slowest_ns);
}

static void on_failed(void *context, struct array_operation *ops, enum queue_loss loss, int err, const char *why)
{
    struct mycel_queue *q = ((struct crew *)context)->q;
    progress_end(q->line);
    // After Ctrl-C the error seldom reaches the user.
    if (err == MYCEL_CANCELLED && loss == QUEUE_DROPS && !q->is_closed) fprintf(stderr, "mycel: %s\n", why);
    queue_fail(q, ops, loss, err, why);
}

static void on_warned(void *context, enum array_warning kind, const char *text)
{
    queue_warn(((struct crew *)context)->q, kind, text);
}

// It isn't a warning of the queue, which a member could crowd out with its own.
static void on_reported(void *context, const char *text)
{
    progress_erase(((struct crew *)context)->q->line);
    fprintf(stderr, "mycel: warning: %s\n", text);
}

static void on_waiting(void *context, const char *why)
{
    progress_erase(((struct crew *)context)->q->line);
    fprintf(stderr, "mycel: the arrays wait: %s\n", why);
}

// ---- the loop ----

// Returns when to go on at the latest.
static uint64_t advance(struct crew *c)
{
    for (;;) {
        bool goes_on = false;
        c->now_ns = c->recruiter.now_ns = array_clock_ns();
        c->taken = c->q->submitted;
        leader_add(&c->leader, queue_take(c->q));
        if (c->q->cancelled >= leader_first_pending(&c->leader))
            leader_fail(&c->leader, QUEUE_DROPS, MYCEL_CANCELLED, "the queued operations were cancelled");
        const uint64_t due_ns = leader_advance(&c->leader, c->now_ns), note_ns = note_launches(c);
        for (uint32_t rank = 0; rank < c->leader.rank_count; rank++)
            if (c->channels[rank].socket >= 0) goes_on |= transmit(c, rank);
        c->recruiter.is_awaited = c->q->awaited != UINT64_MAX;
        const uint64_t recruit_ns = goes_on ? 0 : recruiter_advance(&c->recruiter);
        if (recruit_ns) return MIN(MIN(due_ns, note_ns), recruit_ns);
    }
}

static void await_events(struct crew *c, uint64_t due_ns)
{
    struct pollfd waits[1 + WARM_RANKS_MAX];
    const uint32_t count = c->leader.rank_count;
    eventfd_t wakes;
    waits[count] = (struct pollfd){c->q->wake, POLLIN, 0};
    for (uint32_t rank = 0; rank < count; rank++) {
        const bool has_more = array_stream_pending(&c->leader.ranks[rank].out).size;
        waits[rank] = (struct pollfd){c->channels[rank].socket, has_more ? POLLIN | POLLOUT : POLLIN, 0};
    }
    // While operations wait for holders, new ones are no news.
    const bool is_held_up = leader_log_next(&c->leader) && leader_log_flight(&c->leader).count;
    const bool sleeps = is_held_up ? !c->q->is_closed : queue_sleep_begin(c->q, c->taken);
    const uint64_t ms =
        due_ns == UINT64_MAX ? INT32_MAX : (due_ns - MIN(due_ns, c->now_ns) + RECRUITER_MS - 1) / RECRUITER_MS;
    (void)poll(waits, count + 1, sleeps ? (int)MIN(ms, INT32_MAX) : 0);
    queue_sleep_end(c->q);
    if (waits[count].revents) (void)eventfd_read(c->q->wake, &wakes);
    c->now_ns = c->recruiter.now_ns = array_clock_ns();
    for (uint32_t rank = 0; rank < count; rank++)
        if (waits[rank].revents & ~POLLOUT && c->channels[rank].socket >= 0) receive(c, rank);
}

void crew_lead(void *crew)
{
    struct crew *c = crew;
    while (!c->q->is_closed) {
        const uint64_t due_ns = advance(c);
        if (c->q->line) note_progress(c);
        if (c->q->wants_places) describe_places(c);
        note_running(c);
        await_events(c, due_ns);
    }
    leader_fail(&c->leader, QUEUE_INVALIDATES, MYCEL_CANCELLED, "its queue was closed");
    recruiter_free(&c->recruiter);
    leader_free(&c->leader);
}

// ---- opening and closing ----

static bool read_patience(struct crew *c)
{
    const char *text = getenv("MYCEL_WAIT");
    char *end = NULL;
    c->recruiter.has_own_patience = text && *text;
    const unsigned long long seconds = c->recruiter.has_own_patience ? strtoull(text, &end, 10) : PATIENCE_S;
    c->leader.patience_ns = MIN(seconds, UINT32_MAX) * 1000 * RECRUITER_MS;
    return !end || (!*end && *text != '-') || !explain(MYCEL_USAGE, "invalid MYCEL_WAIT: expected a number of seconds");
}

// The number has a point whatever the program's locale is.
static bool read_audits(struct crew *c)
{
    static const char digits[] = "0123456789";
    struct leader *l = &c->leader;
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
    l->audit_rate = MAX((uint32_t)(percent * AUDIT_UNIT / 100 + 0.5), 1);
    return getrandom(l->secret, sizeof l->secret, 0) == sizeof l->secret ||
           !explain(MYCEL_IO, "cannot get a secret for MYCEL_AUDITS: %s", strerror(errno));
}

bool crew_has_audits(const struct crew *c)
{
    return c && c->leader.audit_rate;
}

bool queue_defers_results(const struct mycel_queue *q)
{
    return q->crew && !crew_has_audits(q->crew);
}

struct crew *crew_open(struct mycel_queue *q)
{
    struct crew *c = calloc(1, sizeof *c);
    const char *forced = getenv("MYCEL_SPREAD");
    uint8_t random[40] = {0};
    if (!c || !leader_open(&c->leader)) {
        free(c);
        (void)explain(MYCEL_NO_MEMORY, "out of memory");
        return NULL;
    }
    if (!read_patience(c) || !read_audits(c) || !crew_read_allowed(c)) {
        crew_close(c);
        return NULL;
    }
    // Members let the workers of one connection wait for each other.
    if (getrandom(random, sizeof random, 0) < 0) memcpy(random, &(uint64_t){array_clock_ns()}, 8);
    hex_encode(c->connection, random, 32);
    memcpy(&c->leader.epoch, random + 32, 8);
    c->q = q;
    c->leader.epoch >>= 1;
    c->leader.calls = (struct leader_calls){on_finished, on_failed, c, on_warned, on_reported, on_worked, on_ran};
    c->leader.room = array_memory_available() / ROOM_PART;
    const uint32_t holders = forced ? (uint32_t)MIN(strtoul(forced, NULL, 10), ARRAY_HOLDERS_MAX) : 0;
    leader_force_holders(&c->leader, holders, holders > 1);
    c->recruiter.leader = &c->leader;
    c->recruiter.hooks = (struct recruiter_hooks){crew_list_members, open_channel, close_channel, on_waiting, c};
    c->recruiter.is_restricted = c->allowed_count > 0;
    for (uint32_t rank = 0; rank < WARM_RANKS_MAX; rank++) c->channels[rank].socket = -1;
    return c;
}

void crew_close(struct crew *c)
{
    if (!c) return;
    leader_free(&c->leader);
    free(c->allowed);
    free(c);
}
