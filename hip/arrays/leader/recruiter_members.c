// The members that a recruiter (recruiter.h) knows, and their channels.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/leader/recruiter.h"
#include "core/check.h"

enum {
    MEMBERS_MAX = 4096,
    GPUS_MOST = 64,  // of a member
};
#define PAUSE_MOST_NS   (60000 * RECRUITER_MS)
#define KEEPER_PAUSE_NS (1000 * RECRUITER_MS)
#define SETTLED_NS      (30000 * RECRUITER_MS)  // of a holder's life, after which earlier failures are forgotten

// ---- members ----

struct recruiter_member *recruiter_member_of(const struct recruiter *r, const uint8_t id[32])
{
    for (struct recruiter_member *m = r->members; m && m < r->members + r->member_count; m++)
        if (memcmp(m->who.id, id, sizeof m->who.id) == 0) return m;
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

static void pause_member(struct recruiter *r, struct recruiter_member *m, const char *why)
{
    snprintf(m->why, sizeof m->why, "%s", why);
    m->pause_ns = MIN(MAX(2 * m->pause_ns, 250 * RECRUITER_MS), PAUSE_MOST_NS);
    m->again_ns = r->now_ns + m->pause_ns;
}

void recruiter_note_member(struct recruiter *r, const struct mycel_member *found, bool is_allowed)
{
    struct recruiter_member *m = recruiter_member_of(r, found->id);
    struct leader_member who = {.host = found->host, .site = found->site};
    memcpy(who.id, found->id, sizeof who.id);
    copy_plainly(who.name, sizeof who.name, (struct slice){(const uint8_t *)found->name, strlen(found->name)});
    if (found->self) r->leader->site = found->site;
    if (!found->alive || !is_allowed || (!m && r->member_count == MEMBERS_MAX)) return;
    if (!m) {
        struct recruiter_member *grown = realloc(r->members, (r->member_count + 1) * sizeof *grown);
        if (!grown) return;
        r->members = grown;
        *(m = &grown[r->member_count++]) = (struct recruiter_member){.most_holders = 1};
    }
    m->who = who;
    m->round_trip_ns = found->self ? 0 : 1000 * (uint64_t)found->round_trip_us + 1;
    m->is_alive = true;
}

static int by_distance(const void *a, const void *b)
{
    const uint64_t x = ((const struct recruiter_member *)a)->round_trip_ns,
                   y = ((const struct recruiter_member *)b)->round_trip_ns;
    return (x > y) - (x < y);
}

void recruiter_forget_members(struct recruiter *r)
{
    for (uint32_t i = 0; i < r->member_count; i++) r->members[i].is_alive = false;
}

void recruiter_list_members(struct recruiter *r)
{
    uint32_t kept = 0;
    r->trouble[0] = 0;
    r->trouble_error = MYCEL_OK;
    r->listed_ns = r->now_ns;
    r->hooks.list(r->hooks.context);
    for (uint32_t i = 0; i < r->member_count; i++) {
        const struct recruiter_member *m = &r->members[i];
        if (m->is_alive || m->holders || m->has_keeper || m->has_held) r->members[kept++] = *m;
    }
    r->member_count = kept;
    if (kept) qsort(r->members, kept, sizeof *r->members, by_distance);
}

// ---- channels ----

bool recruiter_ask(struct recruiter *r, struct recruiter_member *m, bool keeps)
{
    const int rank = leader_join(r->leader, &m->who, keeps);
    if (keeps)
        m->keeper_again_ns = r->now_ns + KEEPER_PAUSE_NS;
    else
        m->asked_ns = r->now_ns;
    if (rank < 0) return false;
    check(!r->channels[rank].is_open);  // the invariant
    const char *why = r->hooks.open(r->hooks.context, (uint32_t)rank);
    if (why) {
        leader_lose(r->leader, (uint32_t)rank, NULL);
        if (!keeps) pause_member(r, m, why);
        return false;
    }
    r->channels[rank] =
        (struct recruiter_channel){.is_open = true, .opened_ns = r->now_ns, .capacity = ARRAY_BYTES_MAX};
    m->has_keeper |= keeps;
    m->holders += !keeps;
    return true;
}

void recruiter_close_channel(struct recruiter *r, uint32_t rank, const char *why, bool has_crashed)
{
    struct recruiter_channel *channel = &r->channels[rank];
    const bool keeps = r->leader->ranks[rank].keeps;
    struct recruiter_member *m = recruiter_member_of(r, r->leader->ranks[rank].member.id);
    check(m && channel->is_open);  // the invariant
    channel->is_open = false;
    r->hooks.close(r->hooks.context, rank);
    m->has_keeper &= !keeps;
    m->holders -= !keeps;
    if (keeps && !channel->has_started) m->keeper_again_ns = r->now_ns + MAX(m->pause_ns, KEEPER_PAUSE_NS);
    if (channel->has_started && r->now_ns > channel->opened_ns + SETTLED_NS) m->pause_ns = 0;
    if (why && !keeps) pause_member(r, m, why);
    leader_lose(r->leader, rank, has_crashed && !keeps ? why : NULL);
}

static void note_start(struct recruiter *r, uint32_t rank, const struct array_message *notice)
{
    struct leader_member *who = &r->leader->ranks[rank].member;
    r->channels[rank].has_started = true;
    copy_plainly(who->device, sizeof who->device, notice->bytes);
    who->standing = (struct standing){(uint32_t)(notice->notice.value / 2), notice->notice.value % 2};
}

// An untrusted text that isn't a number sets no bound.
static uint64_t parse_capacity(const char *text)
{
    if (!text[0] || text[strspn(text, "0123456789")]) return ARRAY_BYTES_MAX;
    const uint64_t bytes = strtoull(text, NULL, 10);
    return MIN(bytes, ARRAY_BYTES_MAX);
}

void recruiter_take_notice(struct recruiter *r, uint32_t rank, const struct array_message *notice)
{
    const struct leader_rank *p = &r->leader->ranks[rank];
    struct recruiter_member *m = recruiter_member_of(r, p->member.id);
    const uint64_t state = notice->notice.state;
    char text[RECRUITER_WHY_SIZE - 32], why[RECRUITER_WHY_SIZE];
    copy_plainly(text, sizeof text, notice->bytes);
    if (state == NOTICE_WAITS && !p->keeps) m->most_holders = (uint32_t)MIN(MAX(notice->notice.value, 1), GPUS_MOST);
    if (state == NOTICE_WAITS && !p->keeps && m->holders < m->most_holders) m->asked_ns = 0;  // for its next GPU
    if (state == NOTICE_WAITS) r->channels[rank].capacity = parse_capacity(text);
    if (state == NOTICE_STARTED) note_start(r, rank, notice);
    if (state == NOTICE_STARTED && !p->keeps) {
        m->has_held = true;
        m->why[0] = 0;
    }
    if (state <= NOTICE_STARTED) return;
    const char *usual = state == NOTICE_EXITED ? "it crashed" : "other work needs the slot";
    if (state == NOTICE_REFUSED)
        snprintf(why, sizeof why, "%s", text);
    else
        snprintf(why, sizeof why, "ended its holder: %s", text[0] ? text : usual);
    recruiter_close_channel(r, rank, state == NOTICE_IDLE ? NULL : why,
                            state == NOTICE_EXITED || state == NOTICE_EXCEEDED);
}

void recruiter_free(struct recruiter *r)
{
    for (uint32_t rank = 0; rank < r->leader->rank_count; rank++)
        if (r->channels[rank].is_open) recruiter_close_channel(r, rank, NULL, false);
    free(r->members);
}
