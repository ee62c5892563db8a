#include "hip/arrays/keeper/keeper.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/check.h"

enum {
    ASKED_MOST = 16,  // blocks of one rank; a halo may have to wait behind so many
    GETS_MAX = 16 * WARM_RANKS_MAX,
    ORDERS_MAX = 1 << 16,
};

struct keeper_fetch {
    struct keeper_fetch *next;     // of another rank
    struct array_messages orders;  // the FETCHes from one rank
    uint32_t rank;
    uint64_t asked, got;  // blocks of the first one
    bool has_no_room;
};

// ---- fetching ----

static void tell_leader(struct array_keeper *k, struct array_message message)
{
    array_stream_put(&k->out, ARRAY_LEADER, &message);
}

static struct keeper_fetch *fetch_from(const struct array_keeper *k, uint64_t rank)
{
    struct keeper_fetch *f = k->fetches;
    while (f && f->rank != rank) f = f->next;
    return f;
}

static void ask_for_blocks(struct array_keeper *k, struct keeper_fetch *f)
{
    if (!f->orders.first || f->asked - f->got > ASKED_MOST / 2) return;
    const struct array_message *order = &f->orders.first->message;
    const uint64_t count = MIN(array_blob_blocks(order->fetch.size), f->got + ASKED_MOST) - f->asked;
    if (!count) return;
    array_stream_put(&k->out, f->rank,
                     &(struct array_message){MESSAGE_GET, .get = {order->fetch.blob, f->asked, count}});
    f->asked += count;
}

static bool add_order(struct array_keeper *k, const struct array_message *order)
{
    struct keeper_fetch *f = fetch_from(k, order->fetch.rank);
    if (order->fetch.rank >= WARM_RANKS_MAX || !order->fetch.size || order->bytes.size || k->orders++ >= ORDERS_MAX)
        return false;
    if (!f) {
        if (!(f = malloc(sizeof *f))) return false;
        *f = (struct keeper_fetch){.next = k->fetches, .rank = (uint32_t)order->fetch.rank};
        k->fetches = f;
    }
    if (!array_messages_add(&f->orders, order)) return false;
    ask_for_blocks(k, f);
    return true;
}

// The leader answers a BLAME with a new epoch.
static void give_up(struct array_keeper *k, struct keeper_fetch *f, uint64_t blob)
{
    tell_leader(k, (struct array_message){MESSAGE_BLAME, .blame = {f->rank, blob}});
    k->orders -= f->orders.count;
    array_messages_clear(&f->orders);
    f->asked = f->got = 0;
}

static void take_block(struct array_keeper *k, struct keeper_fetch *f, const struct array_message *block)
{
    const uint64_t blob = f->orders.first->message.fetch.blob, size = f->orders.first->message.fetch.size;
    if (!array_block_is(block, blob, size, f->got) || f->got == f->asked) {
        give_up(k, f, blob);
        return;
    }
    check(f->got < f->asked && f->asked <= array_blob_blocks(size));  // invariant 1
    f->has_no_room = f->has_no_room || !k->storage.write(k->storage.context, block);
    if (++f->got == array_blob_blocks(size)) {
        tell_leader(k, (struct array_message){MESSAGE_KEPT, .kept = {blob, f->has_no_room}});
        array_messages_drop_first(&f->orders);
        k->orders--;
        f->asked = f->got = 0;
        f->has_no_room = false;
    }
    ask_for_blocks(k, f);
}

// ---- messages ----

static void drop_work(struct array_keeper *k)
{
    for (struct keeper_fetch *f; (f = k->fetches); free(f)) {
        k->fetches = f->next;
        array_messages_clear(&f->orders);
    }
    array_messages_clear(&k->gets);
    k->orders = 0;
}

static void retain_blobs(struct array_keeper *k, struct slice blobs)
{
    k->storage.retain(k->storage.context, blobs);
    for (struct reader r = reader_over(blobs.data, blobs.size); r.size - r.at >= 8;) {
        const uint64_t blob = read_u64(&r);
        if (!k->storage.has(k->storage.context, blob))
            tell_leader(k, (struct array_message){MESSAGE_LACKS, .lacks = {blob}});
    }
}

static bool take_from_leader(struct array_keeper *k, const struct array_message *message)
{
    switch (message->type) {
    case MESSAGE_HELLO: tell_leader(k, (struct array_message){.type = MESSAGE_GREETING}); return true;
    case MESSAGE_PING:
        tell_leader(k, (struct array_message){MESSAGE_PONG, .pong = {message->ping.serial}});
        return true;
    case MESSAGE_EPOCH:
        drop_work(k);
        k->out.epoch = message->epoch.number;
        return true;
    case MESSAGE_FETCH: return add_order(k, message);
    case MESSAGE_RETAIN: retain_blobs(k, message->bytes); return true;
    default: return false;
    }
}

void array_keeper_take(struct array_keeper *k, const struct array_message *message)
{
    if (message->from == ARRAY_LEADER) {
        k->has_failed |= !take_from_leader(k, message);
        return;
    }
    if (message->from_epoch != k->out.epoch) return;
    struct keeper_fetch *f = fetch_from(k, message->from);
    if (message->type == MESSAGE_GET && !message->bytes.size && k->gets.count < GETS_MAX)
        k->has_failed |= !array_messages_add(&k->gets, message);
    else if (message->type == MESSAGE_BLOCK && f && f->orders.first)
        take_block(k, f, message);
    else if (message->type != MESSAGE_BLOCK)
        tell_leader(k, (struct array_message){MESSAGE_BLAME, .blame = {message->from, 0}});
}

void array_keeper_advance(struct array_keeper *k)
{
    uint8_t room[ARRAY_BLOCK];
    while (k->gets.first && !array_stream_is_full(&k->out)) {
        struct array_message *get = &k->gets.first->message;
        struct array_message block = {MESSAGE_BLOCK, .block = {.blob = get->get.blob, .index = get->get.first++}};
        const bool has_it = k->storage.read(k->storage.context, &block, room);
        if (!has_it) block.block.size = block.bytes.size = 0;
        array_stream_put(&k->out, get->from, &block);
        if (!has_it || get->get.count-- <= 1) array_messages_drop_first(&k->gets);
    }
    k->has_failed |= k->out.has_failed;
}

void array_keeper_free(struct array_keeper *k)
{
    drop_work(k);
    array_stream_free(&k->out);
}
