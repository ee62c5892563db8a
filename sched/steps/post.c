// Transport of letters. A long letter leaves as pieces, one behind the other, as fast as its link takes them; nothing
// is acknowledged. A gap loses the letter, and the order's parent notices the silence.
#include <stdlib.h>

#include "core/check.h"
#include "sched/steps/steps_parts.h"

enum {
    PIECE = 256 << 10,
    JOINED_MOST = 16 << 10,  // a tail up to this size is copied behind its head, to save a message
    RETRY_LEAST_US = 1 * STEPS_MS,
    RETRY_MOST_US = 50 * STEPS_MS,
    STUCK_US = 60000 * STEPS_MS,
};

struct queued_letter {
    struct queued_letter *next;
    struct steps_caller caller;
    uint64_t serial;
    struct letter_draft head;
    struct letter_bytes tail;
    size_t sent;
};

// Unfinished letters to and from one member.
struct mailbox {
    struct mailbox *next;
    struct core_id member;
    struct queued_letter *first, *last;
    uint64_t sent_us;  // of the latest piece, or since when the queue exists
    struct letter_draft arriving;
    uint64_t serial, size;  // of that letter
    uint64_t heard_us, told_us;
};

static void free_letter(struct queued_letter *l)
{
    letter_draft_free(&l->head);
    letter_bytes_drop(&l->tail);
    free(l);
}

static void append(struct queued_letter **first, struct queued_letter **last, struct queued_letter *l)
{
    if (*first)
        (*last)->next = l;
    else
        *first = l;
    *last = l;
}

static void drop_first(struct queued_letter **first)
{
    struct queued_letter *l = *first;
    *first = l->next;
    free_letter(l);
}

static struct mailbox *find_mailbox(const struct steps *s, const struct core_id *member)
{
    struct mailbox *r = s->mailboxes;
    while (r && !id_equal(&r->member, member)) r = r->next;
    return r;
}

static struct mailbox *make_mailbox(struct steps *s, const struct core_id *member)
{
    struct mailbox *r = find_mailbox(s, member);
    if (r || !(r = steps_allocate(s, sizeof *r))) return r;
    *r = (struct mailbox){.next = s->mailboxes, .member = *member};
    s->mailboxes = r;
    return r;
}

static void clear_mailbox(struct mailbox *r)
{
    while (r->first) drop_first(&r->first);
    letter_draft_free(&r->arriving);
}

// ---- sending ----

// False: the link takes no more.
static bool send_pieces(struct steps *s, const struct core_id *to, struct queued_letter *l)
{
    const size_t size = l->head.size + l->tail.view.size;
    struct message m = {.type = MESSAGE_STEP, .step = {l->caller.leader, l->caller.connection, l->serial, size, 0}};
    while (l->sent < size) {
        const bool in_head = l->sent < l->head.size;
        const size_t left = (in_head ? l->head.size : size) - l->sent;
        m.step.offset = l->sent;
        m.bulk.data = in_head ? l->head.data + l->sent : l->tail.view.data + (l->sent - l->head.size);
        m.bulk.size = left < PIECE ? left : PIECE;
        if (!s->options.send(s->options.context, to, &m)) return false;
        l->sent += m.bulk.size;
    }
    return true;
}

static void send_queue(struct steps *s, struct mailbox *r)
{
    while (r->first) {
        const size_t before = r->first->sent;
        const bool whole = send_pieces(s, &r->member, r->first);
        if (r->first->sent > before) r->sent_us = s->now_us;
        if (!whole) break;
        drop_first(&r->first);
    }
    const uint64_t stuck_us = s->now_us - r->sent_us, wait_us = RETRY_LEAST_US + stuck_us / 8;
    while (r->first && stuck_us > STUCK_US) drop_first(&r->first);
    if (r->first) steps_wake_at(s, s->now_us + (wait_us < RETRY_MOST_US ? wait_us : RETRY_MOST_US));
}

void steps_post(struct steps *s, const struct core_id *to, const struct steps_caller *caller, struct letter_draft head,
                struct letter_bytes tail)
{
    const bool is_own = steps_is_self(s, to);
    letter_close_slice(&head, LETTER_PREFIX);
    if (!is_own && tail.view.size <= JOINED_MOST) {
        letter_put(&head, tail.view.data, tail.view.size);
        tail = (struct letter_bytes){0};
    }
    struct queued_letter *l = steps_allocate(s, sizeof *l);
    // A starved machine's sums may lack terms, so none may leave.
    if (!l || head.failed || s->starved || !letter_bytes_keep(&l->tail, tail)) {
        s->starved = true;
        letter_draft_free(&head);
        free(l);
        return;
    }
    l->caller = *caller;
    l->serial = ++s->letters;
    l->head = head;
    if (is_own) {
        append(&s->own_first, &s->own_last, l);
        return;
    }
    struct mailbox *r = find_mailbox(s, to);
    const bool queued_behind = r && r->first;
    if ((!queued_behind && send_pieces(s, to, l)) || !(r = make_mailbox(s, to))) {
        free_letter(l);
        return;
    }
    if (!queued_behind) r->sent_us = s->now_us;
    append(&r->first, &r->last, l);
    steps_wake_at(s, s->now_us + RETRY_LEAST_US);
}

void steps_post_cancel(struct steps *s, const struct core_id *to, const struct steps_caller *caller, uint64_t serial)
{
    struct letter_draft d = letter_begin(LETTER_CANCEL);
    letter_put_number(&d, serial, 8);
    steps_post(s, to, caller, d, (struct letter_bytes){0});
}

// ---- receiving ----

bool steps_post_deliver_own(struct steps *s)
{
    struct queued_letter *q = s->own_first;
    if (!q) return false;
    s->own_first = q->next;
    const struct letter l = {q->head.data[0], {q->head.data + LETTER_PREFIX, q->head.size - LETTER_PREFIX}, q->tail};
    const bool sound = steps_take_letter(s, &s->options.self, &q->caller, &l);
    check(sound);
    free_letter(q);
    return true;
}

static bool take_whole(struct steps *s, const struct core_id *from, const struct steps_caller *caller,
                       struct letter_bytes bytes)
{
    struct letter l;
    return letter_read(bytes, &l) && steps_take_letter(s, from, caller, &l);
}

bool steps_post_take(struct steps *s, const struct core_id *from, const struct message *m)
{
    const struct steps_caller caller = {m->step.leader, m->step.connection};
    const uint64_t size = m->step.size, offset = m->step.offset;
    if (size > LETTER_BYTES_MAX || offset >= size || !m->bulk.size || m->bulk.size > size - offset) return false;
    if (m->bulk.size == size) return take_whole(s, from, &caller, (struct letter_bytes){.view = m->bulk});

    // Memory goes only to connections that this peer serves, and grows with the bytes that really come.
    struct mailbox *r = steps_loan_find(s, &caller) ? make_mailbox(s, from) : NULL;
    if (!r) return true;
    if (offset == 0) {
        letter_draft_free(&r->arriving);
        r->serial = m->step.serial;
        r->size = size;
        r->told_us = s->now_us;
    }
    steps_wake_at(s, s->now_us + STUCK_US);
    if (r->serial != m->step.serial || r->size != size || r->arriving.size != offset) return true;
    letter_put(&r->arriving, m->bulk.data, m->bulk.size);
    r->heard_us = s->now_us;
    steps_duties_heard(s, from);
    if (r->arriving.size < size) {
        if (s->now_us - r->told_us < STEPS_HEARTBEAT_US) return true;
        r->told_us = s->now_us;
        steps_post(s, from, &caller, letter_begin(LETTER_ALIVE), (struct letter_bytes){0});
        return true;
    }
    struct letter_bytes whole;
    const bool adopted = letter_bytes_adopt(&whole, r->arriving.data, size);
    r->arriving = (struct letter_draft){0};
    const bool sound = !adopted || take_whole(s, from, &caller, whole);
    letter_bytes_drop(&whole);
    return sound;
}

// ---- upkeep ----

void steps_post_tick(struct steps *s)
{
    for (struct mailbox **at = &s->mailboxes, *r; (r = *at);) {
        send_queue(s, r);
        if (r->arriving.data && steps_is_due(s, r->heard_us + STUCK_US)) letter_draft_free(&r->arriving);
        if (r->first || r->arriving.data) {
            at = &r->next;
            continue;
        }
        *at = r->next;
        free(r);
    }
}

void steps_post_gone(struct steps *s, const struct core_id *member)
{
    struct mailbox *r = find_mailbox(s, member);
    if (r) clear_mailbox(r);
}

void steps_post_close(struct steps *s)
{
    while (s->own_first) drop_first(&s->own_first);
    for (struct mailbox *r; (r = s->mailboxes); free(r)) {
        s->mailboxes = r->next;
        clear_mailbox(r);
    }
}
