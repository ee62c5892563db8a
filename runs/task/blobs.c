// Transfer of aggregates between two peers of a reduced task (reduction.h). The receiver asks for one piece at a time,
// by the hash of the whole, so a slow line sets the pace and a lost piece is asked for again.
#include <stdlib.h>
#include <string.h>

#include "runs/task/reduction.h"

enum { WAIT_MS = 2000, WAIT_MOST_MS = 16000 };

void task_blob_free(struct task_blob *b)
{
    free(b->bytes);
    *b = (struct task_blob){0};
}

void task_blob_own(struct task_blob *b, struct slice bytes)
{
    task_blob_free(b);
    *b = (struct task_blob){.hash = hash_bytes(bytes.data, bytes.size),
                            .bytes = (uint8_t *)(uintptr_t)bytes.data,
                            .size = bytes.size,
                            .have = bytes.size};
}

void task_blob_want(struct task_blob *b, const struct core_hash *hash, uint64_t size, uint64_t now_ms)
{
    if (b->size == size && hash_equal(&b->hash, hash)) return;
    task_blob_free(b);
    *b = (struct task_blob){.hash = *hash, .size = size, .wait_ms = WAIT_MS, .moved_ms = now_ms};
}

bool task_blob_is_here(const struct task_blob *b)
{
    return b->size && b->have == b->size;
}

bool task_blob_is_overdue(const struct task_blob *b, uint64_t now_ms)
{
    return b->ask_ms && now_ms >= b->ask_ms;
}

void task_blob_pull(struct task_job *m, struct task_blob *b, const struct core_id *from, uint64_t now_ms,
                    struct outbox *out)
{
    if (!b->size || task_blob_is_here(b)) return;
    if (task_blob_is_overdue(b, now_ms) && b->wait_ms < WAIT_MOST_MS) b->wait_ms *= 2;
    if (now_ms >= b->ask_ms) {
        struct message pull = {.type = MESSAGE_AGGREGATE_PULL};
        pull.aggregate_pull = (struct message_aggregate_pull){.run = m->job->run, .hash = b->hash, .offset = b->have};
        outbox_send(out, from, &pull);
        b->ask_ms = now_ms + b->wait_ms;
    }
    task_wake(m, b->ask_ms);
}

void task_blob_take(struct task_blob *b, const struct core_hash *hash, uint64_t offset, struct slice piece,
                    uint64_t now_ms)
{
    uint32_t parts;
    const uint64_t left = b->size - b->have;
    if (!left || offset != b->have || !hash_equal(hash, &b->hash)) return;
    if (piece.size != left && (piece.size != TASK_PIECE || left < TASK_PIECE)) return;
    if (!b->bytes && !(b->bytes = malloc(b->size))) return;
    memcpy(b->bytes + b->have, piece.data, piece.size);
    b->have += piece.size;
    if (b->have == b->size) {
        const struct core_hash got = hash_bytes(b->bytes, b->size);
        if (!hash_equal(&got, hash) || !aggregate_valid((struct slice){b->bytes, b->size}, &parts)) b->have = 0;
    }
    if (b->have <= b->most) return;  // false bytes are no progress, however often they come
    b->most = b->have;
    b->moved_ms = now_ms;
    b->ask_ms = 0;
}

void task_offer_send(const struct task_job *m, const struct core_id *to, enum task_offer stage,
                     const struct task_blob *b, const struct task_set *set, struct outbox *out)
{
    struct message offer = {.type = MESSAGE_AGGREGATE_OFFER};
    offer.aggregate_offer = (struct message_aggregate_offer){
        .run = m->job->run,
        .cut = m->reduction->cut.height,
        .stage = stage,
        .holders = set ? task_set_bytes(set) : (struct slice){0},
        .hash = b->hash,
        .size = b->size,
        .whole = {b->bytes, stage == OFFER_SUM && b->size <= TASK_SMALL_TOTAL ? b->size : 0}};
    outbox_send(out, to, &offer);
}
