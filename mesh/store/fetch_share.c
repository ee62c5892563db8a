// Messages between peers that fetch the same object (MESSAGE_PIECES): each announces the chunks that it has, and those
// that it is getting from a source.
//
//   all peers with such messages  get one when the index is here, and every GREET_MS: peers that fetch the object, too,
//                                 are then *fellows* of each other
//   fellows                       get one after each change, at most every TELL_MS
//   a fellow that has all chunks  becomes an ordinary source
//
// Each message is complete, so a lost one only causes a delay until the next. False messages have limited effect:
//   - a peer that hasn't sent a chunk yet is trusted for TRIAL chunks at a time;
//   - a peer that repeatedly fails to send announced chunks isn't a fellow any more, and is asked last;
//   - messages over the rate limit are ignored;
//   - this peer waits only once for a chunk that another one is getting, for the usual transfer time.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "mesh/store/fetch_parts.h"

enum {
    TELL_MS = 100,
    HEARD_MS = TELL_MS / 2,
    HEARD_BURST = 4,
    GREET_MS = 5000,
    ALONE_MS = 150,
    SHARED_LEAST = 2,
    TRIAL = 8,
    COMING_MAX = 32,
    BROKEN_MOST = 2,
    COMING_LEAST_MS = 2000
};

void fetch_unfellow(struct fetch *f, uint32_t peer)
{
    const uint64_t bit = 1ull << peer;
    if (!(f->fellows & bit)) return;
    f->fellows &= ~bit;
    for (uint32_t i = 0; i < f->index.chunk_count; i++) f->items[i].holders &= ~bit;
}

void fetch_disappointed(struct fetch *f, const struct request *r)
{
    struct item *it = fetch_item(f, r->item);
    struct found *p = &f->found[r->peer];
    if (!((it->holders | f->through) >> r->peer & 1)) return;
    it->holders &= ~(1ull << r->peer);
    if (++p->broken <= (p->chunks ? BROKEN_MOST + p->chunks / 4 : 1)) return;
    fetch_unfellow(f, r->peer);
    f->liars |= 1ull << r->peer;
}

// ---- told to others ----

static size_t set_size(const struct fetch *f)
{
    return (f->index.chunk_count + 7) / 8;
}

static void tell(struct fetch *f, uint64_t whom, struct outbox *out)
{
    const bool gives = !f->options.leaves || f->state != FETCH_DONE;
    uint8_t coming[COMING_MAX * sizeof(uint32_t)], *here = calloc(set_size(f) + 1, 1);
    if (!here) return;
    struct writer w = writer_over(coming, sizeof coming);
    for (uint32_t i = 0; i < f->index.chunk_count && gives; i++)
        if (f->items[i].state == ITEM_HELD && !f->items[i].unwanted) here[i / 8] |= (uint8_t)(1 << i % 8);
    for (uint32_t i = 0; i < REQUESTS_MAX && w.size < w.capacity && gives; i++)
        if (f->requests[i].active && f->peers[f->requests[i].peer].bytes && !(f->fellows >> f->requests[i].peer & 1))
            write_u32(&w, f->requests[i].item);
    struct message m = {.type = MESSAGE_PIECES};
    m.pieces.object = f->root;
    m.pieces.here = (struct slice){here, set_size(f)};
    m.pieces.coming = (struct slice){coming, w.size};
    for (uint32_t i = 0; i < f->peer_count; i++)
        if (whom >> i & 1) outbox_send(out, &f->peers[i].id, &m);
    free(here);
}

void fetch_look_round(struct fetch *f, uint64_t now_ms)
{
    const uint32_t left = f->index.chunk_count - f->held;
    if (!f->options.speaks || f->state != FETCH_CHUNKS || now_ms < f->greet_ms || left < SHARED_LEAST) return;
    for (uint32_t i = 0; i < f->peer_count; i++)
        if (!f->peers[i].gone && f->options.speaks(f->options.context, &f->peers[i].id)) f->to_greet |= 1ull << i;
    f->near = f->to_greet;
    if (!f->greet_ms && f->to_greet & ~(1ull << f->index_from)) f->alone_ms = now_ms + ALONE_MS;
    f->greet_ms = now_ms + GREET_MS;
}

void fetch_share(struct fetch *f, uint64_t now_ms, struct outbox *out)
{
    if (!f->options.speaks || (f->state != FETCH_CHUNKS && f->state != FETCH_DONE)) return;
    uint64_t whom = f->to_greet;
    f->to_greet = 0;
    if (f->news && (now_ms >= f->told_ms + TELL_MS || f->state == FETCH_DONE)) whom |= f->fellows;
    if (!whom) return;
    if (whom & f->fellows || !f->fellows) f->news = false;
    f->told_ms = now_ms;
    tell(f, whom, out);
}

uint64_t fetch_share_next_ms(const struct fetch *f)
{
    if (!f->options.speaks || f->state != FETCH_CHUNKS) return UINT64_MAX;
    const uint64_t next = f->news && f->fellows ? f->told_ms + TELL_MS : UINT64_MAX;
    const bool greets = f->index.chunk_count - f->held >= SHARED_LEAST;
    return greets && f->greet_ms < next ? f->greet_ms : next;
}

// ---- told by others ----

// A peer that has sent no such message yet.
static void welcome(struct fetch *f, uint32_t peer)
{
    const uint64_t bit = 1ull << peer;
    f->fellows |= bit;
    f->news = true;
    if (f->found[peer].welcomed) return;
    f->found[peer].welcomed = true;
    f->index_item.tried &= ~bit;  // it has the index
    f->index_item.retry_at = 0;
}

static void take_here(struct fetch *f, uint32_t peer, struct slice here)
{
    const uint64_t bit = 1ull << peer;
    uint32_t believed = f->found[peer].chunks ? UINT32_MAX : TRIAL;
    for (uint32_t n = 0; n < f->index.chunk_count; n++) {
        const uint32_t i = fetch_step(f, n);
        struct item *it = &f->items[i];
        const bool has = here.data[i / 8] >> i % 8 & 1;
        if (!has || it->state == ITEM_HELD || !believed) {
            it->holders &= ~bit;
            continue;
        }
        believed--;
        it->coming_ms = 0;
        if (it->holders & bit) continue;
        it->holders |= bit;
        it->tried &= ~bit;  // it may have been asked before it had it
        it->retry_at = 0;
    }
}

static bool has_all(const struct fetch *f, struct slice here)
{
    uint32_t count = 0;
    for (size_t i = 0; i < here.size; i++) count += (uint32_t)__builtin_popcount(here.data[i]);
    return count >= f->index.chunk_count;
}

bool fetch_told(struct fetch *f, const struct core_id *from, const struct message *m, uint64_t now_ms,
                struct outbox *out)
{
    check(m->type == MESSAGE_PIECES);
    const struct message_pieces *p = &m->pieces;
    const bool running = f->state == FETCH_INDEX || f->state == FETCH_CHUNKS;
    if (!running || !hash_equal(&p->object, &f->root)) return true;
    if (fetch_peer_index(f, from) == UINT32_MAX) fetch_add_peer(f, from);
    const uint32_t peer = fetch_peer_index(f, from);
    if (peer == UINT32_MAX || f->peers[peer].gone || f->liars >> peer & 1) return true;
    struct found *said = &f->found[peer];
    if (said->heard_ms > now_ms + HEARD_MS * HEARD_BURST) return true;
    said->heard_ms = (said->heard_ms > now_ms ? said->heard_ms : now_ms) + HEARD_MS;
    if (f->state == FETCH_CHUNKS) {
        struct reader r = reader_over(p->coming.data, p->coming.size);
        if (p->here.size != set_size(f) || p->coming.size > COMING_MAX * sizeof(uint32_t)) return false;
        const uint64_t until_ms = now_ms + COMING_LEAST_MS + 4 * f->chunk_ms;
        while (r.at < r.size) {
            const uint32_t i = read_u32(&r);
            if (r.failed || i >= f->index.chunk_count) return false;
            if (!f->items[i].claimed) f->items[i].coming_ms = until_ms;
            f->items[i].claimed = true;
        }
    }
    if (!(f->fellows >> peer & 1)) welcome(f, peer);
    if (f->state == FETCH_CHUNKS && has_all(f, p->here)) {
        for (uint32_t i = 0; i < f->index.chunk_count; i++) f->items[i].coming_ms = 0;
        fetch_unfellow(f, peer);
        if (!(f->through >> peer & 1)) f->found[peer].empty = false;  // whatever it refused before
        f->through |= 1ull << peer;
    } else if (f->state == FETCH_CHUNKS) {
        take_here(f, peer, p->here);
    }
    fetch_choose(f, now_ms, out);
    fetch_share(f, now_ms, out);
    return true;
}
