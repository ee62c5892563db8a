// Transfers of shards (stepping.h). A holder *fetches* them by pulling pieces, with up to WINDOW bytes on their way.
// The other end keeps each pull as a *request* until it has answered it: from its own memory, or as the leader from a
// *supply*, a shard that its program has written for the purpose. This peer pulls from itself in the same way.
//
//   fetch --SHARD_PULL--> request --SHARD_WANT--> program
//         <--SHARD_PIECE--        <--SHARD------- (a supply, until its last piece has gone)
//
// Requests for one shard are answered in their order, so a shard is hashed as it arrives. Nothing is sent again: after
// any failure the machine orders another fetch.
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/net/network.h"
#include "node/runtime.h"
#include "node/steps/stepping.h"

enum {
    PIECE = 1 << 20,
    WINDOW = 16 << 20,
    ARRIVALS = 16,              // shards of a fetch that are on their way
    TURN_BYTES = 8 << 20,       // served in a turn of the loop
    PULLS_A_SECOND = 3000,      // below the links' limit for control messages
    REQUESTS_MOST = 4096,       // of one member
    SUPPLIES_MOST = 256 << 20,  // bytes, above which the program isn't asked for more, ..
    WANTS_MOST = 8,             // .. and shards that it is asked for at a time
    RETRY_MS = 10,
    LOOK_MS = 1000,
    SUPPLY_IDLE_MS = 10000,
    STALLED_MS = 120000,
};

struct arrival {
    crypto_onetimeauth_state digest;
    bool open, adopted;  // adopted: its file is the program's own, and has the bytes already
    uint32_t shard;
    struct resident *resident;  // NULL until the first piece tells its size
    uint64_t asked, got;
};

struct fetch {
    struct arrival arrivals[ARRIVALS];
    struct fetch *next;
    struct loan *loan;  // NULL: it has ended
    struct core_id source;
    uint64_t ticket, number, pass;
    uint64_t guess;     // bytes of a shard whose size is unknown: those of the last one
    uint64_t heard_ms;  // of the last piece, or the beginning
    uint32_t collection, count, begun, finished;
    uint32_t shards[];
};

struct request {
    struct request *next;
    struct core_id asker;
    struct message_shard_pull pull;
    uint64_t since_ms;
};

struct supply {
    struct supply *next;
    uint64_t connection, call;
    uint32_t collection, shard;
    int file;  // -1: the program hasn't sent it yet
    uint64_t bytes, used_ms;
    bool served;  // its last piece has gone
};

static uint64_t now_ms(const struct stepping *all)
{
    return all->parts->rt->now_ms;
}

static void wake_in(struct stepping *all, uint64_t ms)
{
    if (!all->turn_ms || now_ms(all) + ms < all->turn_ms) all->turn_ms = now_ms(all) + ms;
}

void pulls_wake(struct stepping *all)
{
    if (all->fetches || all->requests || all->supplies) wake_in(all, 0);
}

// ---- fetching ----

// `outcome` STEPS_OK: the machine needn't hear of it.
static void fetch_end(struct fetch *f, enum steps_outcome outcome, const char *why)
{
    struct stepping *all = f->loan->all;
    const struct slice detail = {(const uint8_t *)why, strlen(why)};
    for (uint32_t i = 0; i < ARRIVALS; i++)
        if (f->arrivals[i].open) resident_release(f->arrivals[i].resident);
    if (outcome != STEPS_OK)
        steps_failed(stepping_machine(all), f->ticket, (struct steps_range){0, STEPS_SHARDS_MAX}, outcome, detail);
    f->loan = NULL;
    all->unsettled = true;
    pulls_wake(all);
}

static bool report(struct stepping *all, uint64_t ticket, uint32_t shard, const struct resident *r)
{
    const struct steps_made made = {r->shard.bytes, r->digest};
    all->unsettled = true;
    return steps_ran(stepping_machine(all), ticket, &shard, 1, (struct slice){0}, &made);
}

void pulls_fetch(struct stepping *all, const struct steps_effect *e)
{
    size_t count = 0;
    for (uint32_t i = 0; i < e->range_count; i++) count += e->ranges[i].count;
    struct loan *l = count <= FRAME_SHARDS_MAX ? loan_open(all, &e->caller) : NULL;
    struct fetch *f = l ? calloc(1, sizeof *f + count * sizeof *f->shards) : NULL;
    if (!f) {
        steps_failed(all->machine, e->ticket, (struct steps_range){0, STEPS_SHARDS_MAX}, STEPS_FULL, (struct slice){0});
        return;
    }
    f->loan = l;
    f->source = e->member;
    f->ticket = e->ticket;
    f->number = ++all->serials;
    f->pass = e->pass;
    f->guess = WINDOW;
    f->heard_ms = now_ms(all);
    f->collection = e->collection;
    for (uint32_t i = 0; i < e->range_count; i++)
        for (uint32_t k = 0; k < e->ranges[i].count; k++) f->shards[f->count++] = e->ranges[i].first + k;
    f->next = all->fetches;
    all->fetches = f;
    pulls_wake(all);
}

static bool request_add(struct stepping *all, const struct core_id *asker, const struct message_shard_pull *pull)
{
    struct request *q = malloc(sizeof *q);
    if (!q) return false;
    *q = (struct request){.asker = *asker, .pull = *pull, .since_ms = now_ms(all)};
    *all->requests_end = q;
    all->requests_end = &q->next;
    pulls_wake(all);
    return true;
}

// Asks for the arrival's next piece. False: not now.
static bool pull(struct stepping *all, const struct fetch *f, struct arrival *a)
{
    const struct steps_caller *caller = &f->loan->caller;
    struct message m = {.type = MESSAGE_SHARD_PULL};
    m.shard_pull = (struct message_shard_pull){.number = f->number,
                                               .leader = caller->leader,
                                               .connection = caller->connection,
                                               .pass = f->pass,
                                               .collection = f->collection,
                                               .shard = a->shard,
                                               .offset = a->asked,
                                               .size = PIECE};
    if (now_ms(all) >= all->pulls_ms + 1000) {
        all->pulls_ms = now_ms(all);
        all->pull_count = 0;
    }
    const bool own = stepping_is_self(all, &f->source);
    const bool sent = own ? request_add(all, &f->source, &m.shard_pull)
                          : all->pull_count < PULLS_A_SECOND && stepping_send(all, &f->source, &m);
    all->pull_count += sent && !own;
    a->asked += sent ? PIECE : 0;
    if (!sent) wake_in(all, RETRY_MS);
    return sent;
}

// Begins the next shard that this peer lacks. False: there is none, or it must wait.
static bool begin_arrival(struct stepping *all, struct fetch *f, struct arrival *a)
{
    for (const struct resident *r;
         f->begun < f->count && (r = loan_shard(f->loan, f->collection, f->shards[f->begun]));) {
        (void)report(all, f->ticket, f->shards[f->begun++], r);
        f->finished++;
    }
    if (f->begun == f->count) return false;
    *a = (struct arrival){.shard = f->shards[f->begun]};
    a->open = pull(all, f, a);
    f->begun += a->open;
    return a->open;
}

// Fills the window: with the pieces of begun shards first, so that few are open at the source.
static void fetch_turn(struct stepping *all, struct fetch *f)
{
    uint64_t coming = 0, lacking = 0;
    for (const struct arrival *a = f->arrivals; a < f->arrivals + ARRIVALS; a++) {
        if (!a->open) continue;
        coming += a->asked - a->got;
        lacking += (a->resident ? a->resident->shard.bytes : f->guess) - a->got;
    }
    for (struct arrival *a = f->arrivals; a < f->arrivals + ARRIVALS; a++)
        while (a->open && a->resident && a->asked < a->resident->shard.bytes && coming < WINDOW && pull(all, f, a))
            coming += PIECE;
    for (struct arrival *a = f->arrivals; a < f->arrivals + ARRIVALS && lacking < WINDOW; a++) {
        if (a->open) continue;
        if (!begin_arrival(all, f, a)) break;
        lacking += f->guess;
    }
    const bool linked = stepping_is_self(all, &f->source) || links_is_up(all->parts->network->links, &f->source);
    if (f->finished == f->count)
        fetch_end(f, STEPS_OK, "");
    else if (now_ms(all) >= f->heard_ms + (linked ? STALLED_MS : SEND_QUEUE_REACH_MS))
        fetch_end(f, STEPS_LOST, linked ? "its source has stopped sending it" : "its source can't be reached");
}

// Makes room for the shard. `file`: one of the program's that has all its bytes, or -1.
static bool size_arrival(struct stepping *all, struct fetch *f, struct arrival *a, uint64_t bytes, int file)
{
    const struct steps_caller *caller = &f->loan->caller;
    // The leader passes whole collections on, also if it lends nothing.
    const bool passes_on = stepping_is_self(all, &caller->leader) &&
                           callers_source_form(all, caller->connection, f->collection, 0) == FRAME_FORM_WHOLE;
    if (a->shard >= FRAME_SHARDS_MAX || !(a->resident = resident_new(f->loan, bytes, a->shard, passes_on)))
        return false;
    f->guess = bytes;
    digest_begin(&a->digest, caller);
    a->adopted = file >= 0 && a->resident->shard.node == STEP_ANY_NODE;
    if (!a->adopted) return resident_make_file(a->resident);
    return (a->resident->shard.file = fcntl(file, F_DUPFD_CLOEXEC, 0)) >= 0;
}

static void finish_arrival(struct stepping *all, struct fetch *f, struct arrival *a)
{
    struct resident *r = a->resident;
    r->digest = digest_end(&a->digest);
    if (!resident_seal(r)) {
        fetch_end(f, STEPS_LOST, "it can't be sealed");
        return;
    }
    a->open = false;
    f->finished++;
    if (report(all, f->ticket, a->shard, r))
        (void)resident_install(r, f->collection, a->shard);
    else
        resident_release(r);
}

static enum core_err take_piece(struct stepping *all, const struct core_id *from, const struct message *m, int file)
{
    const struct message_shard_piece *p = &m->shard_piece;
    struct fetch *f = all->fetches;
    while (f && !(f->loan && f->number == p->number && id_equal(&f->source, from))) f = f->next;
    if (!f) return CORE_ERR_OK;  // it was stopped
    struct arrival *a = f->arrivals;
    while (a < f->arrivals + ARRIVALS && !(a->open && a->shard == p->shard)) a++;
    if (a == f->arrivals + ARRIVALS) return CORE_ERR_MALFORMED;
    const uint64_t left = p->size > p->offset ? p->size - p->offset : 0;
    const bool fits = p->offset == a->got && a->got < a->asked && m->bulk.size == (left < PIECE ? left : PIECE) &&
                      (!a->resident || a->resident->shard.bytes == p->size);
    if (p->error || !fits) {
        fetch_end(f, STEPS_LOST, "its source no longer has it");
        return CORE_ERR_OK;
    }
    const bool room = a->resident || size_arrival(all, f, a, p->size, file);
    if (!room ||
        (!a->adopted && m->bulk.size &&
         pwrite(a->resident->shard.file, m->bulk.data, m->bulk.size, (off_t)a->got) != (ssize_t)m->bulk.size)) {
        fetch_end(f, STEPS_FULL, resident_lack(all));
        return CORE_ERR_OK;
    }
    if (m->bulk.size) crypto_onetimeauth_update(&a->digest, m->bulk.data, m->bulk.size);
    a->got += m->bulk.size;
    f->heard_ms = now_ms(all);
    if (a->got == p->size) finish_arrival(all, f, a);
    pulls_wake(all);
    return CORE_ERR_OK;
}

void pulls_stop(struct stepping *all, const struct loan *l, uint64_t ticket)
{
    for (struct fetch *f = all->fetches; f; f = f->next)
        if (f->loan && (ticket ? f->ticket == ticket : f->loan == l))
            fetch_end(f, ticket ? STEPS_OK : STEPS_LOST, "has taken its memory back");
}

void pulls_gone(struct stepping *all, const struct core_id *member)
{
    for (struct fetch *f = all->fetches; f; f = f->next)
        if (f->loan && id_equal(&f->source, member)) fetch_end(f, STEPS_LOST, "the link to its source ended");
}

// ---- supplies ----

static struct supply *supply_find(const struct stepping *all, uint64_t connection, uint64_t collection, uint64_t shard)
{
    struct supply *s = all->supplies;
    while (s && !(s->connection == connection && s->collection == collection && s->shard == shard)) s = s->next;
    return s;
}

// The supply for a request, perhaps still without a file. NULL: others must go first.
static struct supply *supply_take(struct stepping *all, const struct message_shard_pull *p)
{
    struct supply *s = supply_find(all, p->connection, p->collection, p->shard);
    uint64_t bytes = 0, wants = 0;
    for (const struct supply *other = all->supplies; !s && other; other = other->next) {
        bytes += other->connection == p->connection ? other->bytes : 0;
        wants += other->connection == p->connection && other->file < 0;
    }
    if (!s && bytes < SUPPLIES_MOST && wants < WANTS_MOST && (s = malloc(sizeof *s))) {
        *s = (struct supply){.next = all->supplies,
                             .connection = p->connection,
                             .collection = (uint32_t)p->collection,
                             .shard = (uint32_t)p->shard,
                             .file = -1};
        all->supplies = s;
    }
    if (!s) return NULL;
    s->used_ms = now_ms(all);
    if (s->file < 0) s->call = callers_want(all, s->connection, s->collection, s->shard, s->call);
    return s;
}

void pulls_supply(struct stepping *all, uint64_t connection, const struct frame_shard *f, int file, uint64_t bytes)
{
    struct supply *s = supply_find(all, connection, f->collection, f->shard);
    if (!s || s->file >= 0) return;
    s->file = fcntl(file, F_DUPFD_CLOEXEC, 0);
    s->bytes = bytes;
    s->call = 0;  // without a descriptor it is wanted again
    pulls_wake(all);
}

// A supply whose fetch was stopped holds its memory only for a while, or until its collection is released.
static void supplies_sweep(struct stepping *all, bool every)
{
    for (struct supply **at = &all->supplies, *s; (s = *at);) {
        const bool idle = now_ms(all) >= s->used_ms + SUPPLY_IDLE_MS;
        if (!every && !s->served && !idle && callers_source_form(all, s->connection, s->collection, s->shard)) {
            at = &s->next;
            continue;
        }
        *at = s->next;
        if (s->file >= 0) close(s->file);
        free(s);
        if (all->requests) wake_in(all, 0);
    }
}

// ---- serving ----

enum served { SERVED, WAITS, BLOCKED };  // for its supply; for the link

static enum served send_piece(struct stepping *all, const struct request *q, int file, uint64_t bytes)
{
    const struct message_shard_pull *p = &q->pull;
    const uint64_t left = p->offset < bytes ? bytes - p->offset : 0;
    const size_t size = left < p->size ? left : p->size;
    if (!all->piece && !(all->piece = malloc(PIECE))) return BLOCKED;
    const bool read = file >= 0 && pread(file, all->piece, size, (off_t)(size ? p->offset : 0)) == (ssize_t)size;
    struct message m = {.type = MESSAGE_SHARD_PIECE, .bulk = {all->piece, read ? size : 0}};
    m.shard_piece = (struct message_shard_piece){p->number, p->shard, bytes, p->offset, !read};
    if (stepping_is_self(all, &q->asker)) {
        (void)!take_piece(all, &q->asker, &m, file);
        return SERVED;
    }
    if (!links_is_up(all->parts->network->links, &q->asker)) return SERVED;  // it knows that its fetch is lost
    return stepping_send(all, &q->asker, &m) ? SERVED : BLOCKED;
}

static enum served serve(struct stepping *all, const struct request *q)
{
    const struct message_shard_pull *p = &q->pull;
    const struct steps_caller caller = {p->leader, p->connection};
    const uint32_t collection = (uint32_t)p->collection, shard = (uint32_t)p->shard;
    const struct resident *r = loan_shard(loan_find(all, &caller), collection, shard);
    if (r) return send_piece(all, q, r->offer ? -1 : r->shard.file, r->offer ? 0 : r->shard.bytes);
    const bool has = stepping_is_self(all, &p->leader) && callers_source_form(all, p->connection, collection, shard);
    if (!has || now_ms(all) >= q->since_ms + STALLED_MS) return send_piece(all, q, -1, 0);
    struct supply *s = supply_take(all, p);
    if (!s || s->file < 0) return WAITS;
    const enum served served = send_piece(all, q, s->file, s->bytes);
    s->served = served == SERVED && p->offset + p->size >= s->bytes;
    return served;
}

static void serve_requests(struct stepping *all)
{
    uint64_t bytes = 0;
    for (struct request **at = &all->requests, *q; (q = *at);) {
        const enum served served = bytes < TURN_BYTES ? serve(all, q) : BLOCKED;
        if (served == BLOCKED) {  // later requests mustn't overtake it
            wake_in(all, bytes < TURN_BYTES ? RETRY_MS : 0);
            return;
        }
        if (served == WAITS) {
            at = &q->next;
            continue;
        }
        bytes += q->pull.size;
        if (!(*at = q->next)) all->requests_end = at;
        free(q);
    }
}

enum core_err pulls_message(struct stepping *all, const struct core_id *from, const struct message *m)
{
    if (m->type == MESSAGE_SHARD_PIECE) return take_piece(all, from, m, -1);
    const struct message_shard_pull *p = &m->shard_pull;
    const struct steps_caller caller = {p->leader, p->connection};
    uint32_t count = 0;
    for (const struct request *q = all->requests; q; q = q->next) count += id_equal(&q->asker, from);
    if (p->size > PIECE || p->offset > INT64_MAX || p->collection > UINT32_MAX || p->shard >= STEPS_SHARDS_MAX)
        return CORE_ERR_MALFORMED;
    if (count < REQUESTS_MOST && steps_may_fetch(all->machine, &caller, from, p->pass) && request_add(all, from, p))
        return CORE_ERR_OK;
    struct message no = {.type = MESSAGE_SHARD_PIECE,
                         .shard_piece = {.number = p->number, .shard = p->shard, .error = 1}};
    (void)stepping_send(all, from, &no);
    return CORE_ERR_OK;
}

// ---- turns ----

static void fetches_sweep(struct stepping *all)
{
    for (struct fetch **at = &all->fetches, *f; (f = *at);) {
        if (f->loan) {
            at = &f->next;
            continue;
        }
        *at = f->next;
        free(f);
    }
}

void pulls_turn(struct stepping *all)
{
    all->turn_ms = 0;
    for (struct fetch *f = all->fetches; f; f = f->next)
        if (f->loan) fetch_turn(all, f);
    serve_requests(all);
    supplies_sweep(all, false);
    fetches_sweep(all);
    if (all->fetches || all->requests || all->supplies) {
        wake_in(all, LOOK_MS);
        return;
    }
    free(all->piece);
    all->piece = NULL;
}

void pulls_close(struct stepping *all)
{
    for (struct request *q; (q = all->requests); free(q)) all->requests = q->next;
    all->requests_end = &all->requests;
    supplies_sweep(all, true);
    fetches_sweep(all);
    free(all->piece);
    all->piece = NULL;
}
