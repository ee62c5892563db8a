// States: IDLE -> INDEX (asking for the index) -> CHUNKS -> DONE, and FAILED from INDEX and CHUNKS.
//
//   INDEX  -- index whose root is the object's -->  CHUNKS, or DONE when every chunk is held, or FAILED (TOO_LARGE)
//   CHUNKS -- last chunk -->                         DONE
//   CHUNKS -- a chunk contradicts the index -->      INDEX: the peer that sent the index isn't asked again
//   both   -- an item was asked of everyone `sweeps` times, or fetch_abort -->  FAILED
//
// Invariants:
//   1. an item (the index, or a chunk) is WANTED, ASKED (exactly one request names it) or HELD; HELD only if its bytes
//      were verified here, or if the caller has them;
//   2. a peer has at most per_peer requests, all peers together at most in_flight;
//   3. a peer that sent wrong bytes is never asked again;
//   4. a request whose answer the caller is verifying stays open until fetch_judged, or a timeout;
//   5. once the index is here, only the object's readers are peers: a request would tell others a chunk's hash.
//
// fetch_choose.c selects peers and chunks; fetch_share.c exchanges messages with peers that fetch the same object.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "mesh/store/fetch_parts.h"

static const uint64_t size_most = UINT64_C(32) << 30;

enum core_err fetch_open(struct fetch **out, const struct fetch_options *options)
{
    struct fetch *f = calloc(1, sizeof *f);
    *out = f;
    if (!f) return CORE_ERR_NO_MEMORY;
    f->options = *options;
    struct fetch_options *o = &f->options;
    if (!o->size_limit) o->size_limit = size_most;
    if (!o->in_flight) o->in_flight = 8;
    if (o->in_flight > REQUESTS_MAX) o->in_flight = REQUESTS_MAX;
    if (!o->per_peer) o->per_peer = 2;
    if (!o->timeout_ms) o->timeout_ms = 10000;
    if (!o->first_ms) o->first_ms = 1500;
    if (!o->retry_ms) o->retry_ms = 2000;
    if (!o->sweeps) o->sweeps = 5;
    return CORE_ERR_OK;
}

static void forget_index(struct fetch *f)
{
    object_index_free(&f->index);
    free(f->items);
    f->items = NULL;
    f->held = 0;
    f->bytes_held = 0;
    f->first_wanted = 0;
    f->fellows = f->near = f->to_greet = 0;
    f->greet_ms = 0;
    f->alone_ms = 0;
}

static void forget_requests(struct fetch *f)
{
    for (uint32_t i = 0; i < REQUESTS_MAX; i++) f->requests[i].active = false;
    for (uint32_t i = 0; i < FETCH_PEERS_MAX; i++) f->found[i].busy = 0;
    f->in_flight = 0;
}

void fetch_allow_any_size(struct fetch *f)
{
    f->options.size_limit = size_most;
}

void fetch_close(struct fetch *f)
{
    if (!f) return;
    forget_index(f);
    free(f);
}

static bool running(const struct fetch *f)
{
    return f->state == FETCH_INDEX || f->state == FETCH_CHUNKS;
}

const struct core_hash *fetch_hash(const struct fetch *f, uint32_t item)
{
    return item == ITEM_INDEX ? &f->root : &f->index.chunks[item];
}

void fetch_fail(struct fetch *f, enum core_err why)
{
    f->state = FETCH_FAILED;
    f->failure = why;
    forget_requests(f);
}

// The error if all peers failed to deliver the object.
static enum core_err reason(const struct fetch *f)
{
    uint32_t silent = 0, refusals = 0, wrong = 0;
    for (uint32_t i = 0; i < f->peer_count; i++) {
        const struct fetch_peer *p = &f->peers[i];
        if (!object_index_allows(&f->index, &p->id)) continue;
        silent += p->timeouts > 0 || (p->gone && !p->wrong);
        refusals += p->refusals;
        wrong += p->wrong;
    }
    if (silent || !(refusals || wrong)) return CORE_ERR_UNREACHABLE;
    return refusals ? CORE_ERR_NOT_FOUND : CORE_ERR_VERIFY_FAILED;
}

void fetch_fail_all(struct fetch *f)
{
    fetch_fail(f, reason(f));
}

static void request_end(struct fetch *f, struct request *r)
{
    r->active = false;
    f->found[r->peer].busy--;
    f->in_flight--;
}

// The peer did not give it: the item goes to the next one.
void fetch_request_failed(struct fetch *f, struct request *r)
{
    struct item *it = fetch_item(f, r->item);
    it->state = ITEM_WANTED;
    if (r->item != ITEM_INDEX) {
        const uint32_t steps = (r->item + f->index.chunk_count - f->first) % f->index.chunk_count;
        if (steps < f->first_wanted) f->first_wanted = steps;
    }
    request_end(f, r);
}

static void requests_of_peer_failed(struct fetch *f, uint32_t peer)
{
    for (uint32_t i = 0; i < REQUESTS_MAX; i++) {
        if (f->requests[i].active && f->requests[i].peer == peer) fetch_request_failed(f, &f->requests[i]);
    }
}

static void go_on(struct fetch *f, uint64_t now_ms, struct outbox *out)
{
    fetch_look_round(f, now_ms);
    fetch_choose(f, now_ms, out);
    fetch_share(f, now_ms, out);
}

uint32_t fetch_peer_index(const struct fetch *f, const struct core_id *id)
{
    for (uint32_t i = 0; i < f->peer_count; i++) {
        if (id_equal(&f->peers[i].id, id)) return i;
    }
    return UINT32_MAX;
}

void fetch_add_peer(struct fetch *f, const struct core_id *id)
{
    uint32_t i = fetch_peer_index(f, id);
    if (!object_index_allows(&f->index, id)) return;
    if (i != UINT32_MAX)
        f->peers[i].gone = f->peers[i].wrong > 0;
    else if (f->peer_count < FETCH_PEERS_MAX)
        f->peers[f->peer_count++] = (struct fetch_peer){.id = *id};
}

void fetch_start(struct fetch *f, const struct core_hash *root, const struct core_id *peers, uint32_t count,
                 uint64_t now_ms, struct outbox *out)
{
    forget_index(f);
    forget_requests(f);
    f->root = *root;
    f->state = FETCH_INDEX;
    f->failure = CORE_ERR_OK;
    f->index_item = (struct item){0};
    f->peer_count = 0;
    f->turn = 0;
    f->liars = 0;
    f->through = 0;
    f->chunk_ms = f->pace_ms = 0;
    memset(f->found, 0, sizeof f->found);
    for (uint32_t i = 0; i < count; i++) fetch_add_peer(f, &peers[i]);
    go_on(f, now_ms, out);
}

void fetch_candidate(struct fetch *f, const struct core_id *peer, uint64_t now_ms, struct outbox *out)
{
    if (!running(f)) return;
    fetch_add_peer(f, peer);
    // A new peer may have the missing item, so it is asked without waiting for the pause's end.
    f->index_item.retry_at = 0;
    for (uint32_t i = f->first_wanted; f->items && i < f->index.chunk_count; i++) f->items[i].retry_at = 0;
    go_on(f, now_ms, out);
}

void fetch_peer_gone(struct fetch *f, const struct core_id *peer, uint64_t now_ms, struct outbox *out)
{
    uint32_t i = fetch_peer_index(f, peer);
    if (!running(f) || i == UINT32_MAX || f->peers[i].gone) return;
    f->peers[i].gone = true;
    fetch_unfellow(f, i);
    requests_of_peer_failed(f, i);
    go_on(f, now_ms, out);
}

static void wrong_bytes(struct fetch *f, uint32_t peer)
{
    f->peers[peer].wrong++;
    f->peers[peer].gone = true;
    fetch_unfellow(f, peer);
    requests_of_peer_failed(f, peer);
}

static void hold(struct fetch *f, uint32_t i)
{
    if (f->items[i].state == ITEM_HELD) return;
    f->items[i].state = ITEM_HELD;
    f->news = true;
    f->held++;
    f->bytes_held += object_chunk_size(&f->index, i);
}

static void finish_if_all_held(struct fetch *f)
{
    if (f->state == FETCH_CHUNKS && f->held == f->index.chunk_count) f->state = FETCH_DONE;
}

struct by_hash {
    struct core_hash hash;
    uint32_t place;
};

static int compare_hashes(const void *a, const void *b)
{
    return memcmp(a, b, CORE_HASH_SIZE);
}

// Makes the items, with a ring of those that have the same bytes: where one is, all are.
static bool make_items(struct fetch *f)
{
    const uint32_t count = f->index.chunk_count;
    struct by_hash *sorted = malloc((count + 1) * sizeof *sorted);
    f->items = calloc(count + 1, sizeof *f->items);
    if (!sorted || !f->items) {
        free(sorted);
        return false;
    }
    for (uint32_t i = 0; i < count; i++) sorted[i] = (struct by_hash){f->index.chunks[i], i};
    qsort(sorted, count, sizeof *sorted, compare_hashes);
    for (uint32_t i = 0, first = 0; i < count; i++) {
        const bool last = i + 1 == count || !hash_equal(&sorted[i].hash, &sorted[i + 1].hash);
        f->items[sorted[i].place].same = sorted[last ? first : i + 1].place;
        if (last) first = i + 1;
    }
    free(sorted);
    return true;
}

// Invariant 5.
static void keep_to_readers(struct fetch *f)
{
    for (uint32_t i = 0; i < f->peer_count; i++) {
        if (object_index_allows(&f->index, &f->peers[i].id)) continue;
        f->peers[i].gone = true;
        f->fellows &= ~(1ull << i);
    }
}

static enum fetch_verdict take_index(struct fetch *f, struct request *r, uint32_t from, struct slice bytes)
{
    struct object_index index;
    // The root is judged before the size: a liar must not be able to make the object look too large.
    enum core_err err = object_index_decode(bytes, UINT64_MAX, &index);
    if (!err && !hash_equal(&index.root, &f->root)) {
        object_index_free(&index);
        err = CORE_ERR_VERIFY_FAILED;
    }
    if (err == CORE_ERR_NO_MEMORY) {
        fetch_fail(f, err);
        return FETCH_IGNORED;
    }
    if (err) {
        wrong_bytes(f, from);
        return FETCH_WRONG;
    }
    request_end(f, r);
    f->index_item.state = ITEM_HELD;
    f->index = index;
    f->index_from = from;
    keep_to_readers(f);
    f->peers[from].bytes += bytes.size;
    const bool made = make_items(f);
    if (!made || index.size > f->options.size_limit) {
        fetch_fail(f, made ? CORE_ERR_TOO_LARGE : CORE_ERR_NO_MEMORY);
        return FETCH_IGNORED;
    }
    f->state = FETCH_CHUNKS;
    f->first = 0;
    for (uint32_t i = 0; f->options.have && i < index.chunk_count; i++) {
        const enum fetch_have have =
            f->options.have(f->options.context, i, &index.chunks[i], object_chunk_size(&index, i));
        f->items[i].unwanted = have == FETCH_UNWANTED;
        if (have != FETCH_LACKS) hold(f, i);
    }
    finish_if_all_held(f);
    return FETCH_KEEP_INDEX;
}

// How fast that was, of all and of this peer.
static void came(struct fetch *f, const struct request *r, uint32_t from, uint64_t now_ms)
{
    const uint64_t took_ms = now_ms - f->items[r->item].asked_ms;
    f->chunk_ms = f->chunk_ms ? (7 * f->chunk_ms + took_ms + 7) / 8 : took_ms + 1;
    struct found *p = &f->found[from];
    if (r->peer == from) {
        const uint64_t pace_ms = now_ms - (r->since_ms > p->last_ms ? r->since_ms : p->last_ms);
        f->pace_ms = f->pace_ms ? (7 * f->pace_ms + pace_ms + 7) / 8 : pace_ms + 1;
        p->pace_ms = p->chunks ? (3 * p->pace_ms + pace_ms + 3) / 4 : pace_ms + 1;
    }
    p->chunks++;
    p->last_ms = now_ms;
    f->alone_ms = 0;  // where that was quick, it is quicker than to wait for others
    // One after the other: the rest follows.
    const uint64_t deadline = now_ms + fetch_patience_ms(f, r->item, 0);
    for (uint32_t i = 0; i < REQUESTS_MAX; i++)
        if (f->requests[i].active && f->requests[i].peer == from && f->requests[i].deadline < deadline)
            f->requests[i].deadline = deadline;
}

static enum fetch_verdict take_chunk(struct fetch *f, struct request *r, uint32_t from, size_t size, bool right,
                                     uint64_t now_ms)
{
    if (!right) {
        wrong_bytes(f, from);
        return FETCH_WRONG;
    }
    f->peers[from].bytes += size;
    came(f, r, from, now_ms);
    if (size != object_chunk_size(&f->index, r->item)) {
        // The root covers the chunks' hashes; the parts' sizes are as good as their bytes.
        uint32_t liar = f->index_from;
        forget_requests(f);
        forget_index(f);
        f->peers[liar].wrong++;
        f->peers[liar].gone = true;
        f->state = FETCH_INDEX;
        f->index_item.state = ITEM_WANTED;
        return FETCH_KEEP_CHUNK;
    }
    request_end(f, r);
    uint32_t i = r->item;
    do hold(f, i);
    while ((i = f->items[i].same) != r->item);
    finish_if_all_held(f);
    return FETCH_KEEP_CHUNK;
}

// Finds the request for this answer. A late answer is accepted while another peer has a request for the same item.
static uint32_t request_at(const struct fetch *f, const struct core_hash *hash)
{
    uint32_t i = 0;
    while (i < REQUESTS_MAX && !(f->requests[i].active && hash_equal(fetch_hash(f, f->requests[i].item), hash))) i++;
    return i;
}

static struct request *request_for(struct fetch *f, const struct core_hash *hash)
{
    const uint32_t i = request_at(f, hash);
    return i < REQUESTS_MAX ? &f->requests[i] : NULL;
}

uint32_t fetch_place(const struct fetch *f, const struct core_hash *hash, uint32_t last)
{
    const uint32_t i = f->state == FETCH_CHUNKS ? request_at(f, hash) : REQUESTS_MAX;
    if (i == REQUESTS_MAX) return UINT32_MAX;
    const uint32_t first = f->requests[i].item, next = last == UINT32_MAX ? first : f->items[last].same;
    return next == first && last != UINT32_MAX ? UINT32_MAX : next;
}

uint32_t fetch_has(const struct fetch *f, const struct core_hash *hash)
{
    for (uint32_t i = 0; f->state == FETCH_CHUNKS && i < f->index.chunk_count; i++)
        if (f->items[i].state == ITEM_HELD && !f->items[i].unwanted && hash_equal(&f->index.chunks[i], hash)) return i;
    return UINT32_MAX;
}

static enum fetch_verdict take(struct fetch *f, struct request *r, uint32_t peer, const struct message *m,
                               uint64_t now_ms)
{
    if (r->item == ITEM_INDEX) return take_index(f, r, peer, m->bulk);
    if (f->options.judged_elsewhere && m->bulk.size <= STORE_CHUNK_SIZE) {
        r->deadline = now_ms + f->options.timeout_ms;
        r->judged = true;
        return FETCH_JUDGE;
    }
    const struct core_hash hash = hash_leaf(m->bulk.data, m->bulk.size);
    const bool right = m->bulk.size <= STORE_CHUNK_SIZE && hash_equal(&hash, &m->chunk.hash);
    return take_chunk(f, r, peer, m->bulk.size, right, now_ms);
}

bool fetch_judged(struct fetch *f, const struct core_id *from, const struct core_hash *hash, size_t size, bool right,
                  uint64_t now_ms, struct outbox *out)
{
    const uint32_t peer = fetch_peer_index(f, from);
    if (!running(f) || peer == UINT32_MAX) return true;
    struct request *r = f->state == FETCH_CHUNKS ? request_for(f, hash) : NULL;
    const enum fetch_verdict verdict = r ? take_chunk(f, r, peer, size, right, now_ms) : FETCH_IGNORED;
    go_on(f, now_ms, out);
    return verdict != FETCH_WRONG;
}

enum fetch_verdict fetch_chunk(struct fetch *f, const struct core_id *from, const struct message *m, uint64_t now_ms,
                               struct outbox *out)
{
    check(m->type == MESSAGE_CHUNK);
    uint32_t peer = fetch_peer_index(f, from);
    if (!running(f) || peer == UINT32_MAX) return FETCH_IGNORED;
    struct request *r = request_for(f, &m->chunk.hash);
    if (!r) return FETCH_IGNORED;
    enum fetch_verdict verdict = FETCH_IGNORED;
    if (m->chunk.found) {
        verdict = take(f, r, peer, m, now_ms);
    } else if (r->peer == peer) {
        f->peers[peer].refusals++;
        if (r->item == ITEM_INDEX) f->peers[peer].timeouts = 0;  // It has now answered for the whole object.
        f->found[peer].empty = true;
        fetch_disappointed(f, r);
        fetch_request_failed(f, r);
    }
    go_on(f, now_ms, out);
    return verdict;
}

void fetch_abort(struct fetch *f, enum core_err why)
{
    if (f->state != FETCH_IDLE) fetch_fail(f, why);
}

// Asking the only peer again would send the data twice over a slow line.
static bool waits_on(struct fetch *f, struct request *r, uint64_t now_ms)
{
    const uint64_t last_ms = r->since_ms + f->options.timeout_ms;
    if (r->item == ITEM_INDEX || !f->peers[r->peer].bytes || now_ms >= last_ms || fetch_has_choice(f, r, now_ms))
        return false;
    r->deadline = last_ms;
    return true;
}

void fetch_tick(struct fetch *f, uint64_t now_ms, struct outbox *out)
{
    if (!running(f)) return;
    for (uint32_t i = 0; i < REQUESTS_MAX; i++) {
        struct request *r = &f->requests[i];
        if (!r->active || r->deadline > now_ms || waits_on(f, r, now_ms)) continue;
        f->peers[r->peer].timeouts++;
        f->found[r->peer].empty = true;
        fetch_disappointed(f, r);
        fetch_request_failed(f, r);
    }
    go_on(f, now_ms, out);
}

static uint64_t item_wakes(const struct item *it)
{
    return it->state == ITEM_WANTED && it->retry_at ? it->retry_at : UINT64_MAX;
}

uint64_t fetch_next_ms(const struct fetch *f)
{
    uint64_t next = UINT64_MAX;
    if (!running(f)) return next;
    for (uint32_t i = 0; i < REQUESTS_MAX; i++) {
        if (f->requests[i].active && f->requests[i].deadline < next) next = f->requests[i].deadline;
    }
    if (f->state == FETCH_INDEX) return item_wakes(&f->index_item) < next ? item_wakes(&f->index_item) : next;
    const uint64_t share_ms = fetch_share_next_ms(f);
    if (share_ms < next) next = share_ms;
    if (f->look_ms < next) next = f->look_ms;
    // With every place taken a paused item could not be asked anyway: an answer or a deadline comes first.
    if (!f->some_free) return next;
    for (uint32_t n = f->first_wanted; n < f->index.chunk_count; n++) {
        const uint64_t wakes = item_wakes(&f->items[fetch_step(f, n)]);
        if (wakes < next) next = wakes;
    }
    return next;
}

struct fetch_progress fetch_progress(const struct fetch *f)
{
    return (struct fetch_progress){
        .state = f->state,
        .root = f->root,
        .chunks = f->index.chunk_count,
        .chunks_done = f->held,
        .bytes = f->index.size,
        .bytes_done = f->bytes_held,
        .in_flight = f->in_flight,
    };
}

enum core_err fetch_failure(const struct fetch *f)
{
    return f->failure;
}
