#include "bench/sim/peers/disk.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/train/work.h"
#include "runs/job.h"

static void *copy_of(const void *data, size_t size)
{
    void *copy = malloc(size ? size : 1);
    check(copy);
    if (size) memcpy(copy, data, size);
    return copy;
}

// Of all runs with NULL.
// Does a WORK_DROP delete the blob? NULL deletes all.
static bool is_dropped(const struct blob_key *key, const void *work)
{
    const struct work_drop *drop = work;
    if (!drop) return true;
    if (key->kind == DISK_RESIDUAL)
        return hash_equal(&key->run, &drop->run) && key->round + DISK_ROUNDS < drop->before_round;
    const uint64_t age = drop->before_round - key->round;
    if (key->kind == BLOB_CONTRIBUTION && age < 64 && drop->kept_updates >> age & 1) return false;
    const uint32_t kept = key->kind == BLOB_PARTIAL ? drop->kept_sums : 0;
    return hash_equal(&key->run, &drop->run) && key->round < drop->before_round - kept;
}

void disk_close(struct disk *d)
{
    for (uint32_t i = 0; i < d->record_count; i++) free((void *)(uintptr_t)d->records[i].payload.data);
    free(d->records);
    for (uint32_t i = 0; i < d->param_count; i++) free(d->params[i].params);
    disk_drop_if(d, is_dropped, NULL);
    *d = (struct disk){0};
}

void disk_sync(struct disk *d)
{
    for (uint32_t i = d->record_count; i-- > 0 && !d->records[i].synced;) d->records[i].synced = true;
}

bool disk_append(struct disk *d, uint32_t kind, struct slice payload, bool lazy)
{
    if (d->full) return false;
    if (d->record_count == d->record_capacity) {
        d->record_capacity = d->record_capacity ? 2 * d->record_capacity : 64;
        d->records = realloc(d->records, d->record_capacity * sizeof *d->records);
        check(d->records);
    }
    d->records[d->record_count++] = (struct record){kind, {copy_of(payload.data, payload.size), payload.size}, false};
    if (!lazy) disk_sync(d);
    return true;
}

static bool same_run(const struct record *a, const void *run)
{
    return memcmp(a->payload.data, run, CORE_HASH_SIZE) == 0;
}

bool disk_based(const struct disk *d, uint32_t i)
{
    const struct record *r = &d->records[i];
    const bool newest =
        r->kind == RUN_PERSIST_COMMIT || r->kind == RUN_PERSIST_COMMAND;  // .. stays (node/home/run_journal.c)
    bool based = false, again = false;
    for (uint32_t later = i + 1; later < d->record_count && r->kind != RUN_PERSIST_SPEC; later++) {
        if (!same_run(&d->records[later], r->payload.data)) continue;
        based |= d->records[later].kind == RUN_PERSIST_BASE;
        again |= d->records[later].kind == r->kind;
    }
    return based && (again || !newest);
}

bool disk_decision(const struct disk *d, const struct core_hash *run, uint64_t height, struct slice *value,
                   struct slice *certificate)
{
    for (uint32_t i = d->record_count; i-- > 0;) {
        const struct record *r = &d->records[i];
        if (r->kind != RUN_PERSIST_DECISION || !same_run(r, run->bytes)) continue;
        struct reader in = reader_over(r->payload.data + CORE_HASH_SIZE, r->payload.size - CORE_HASH_SIZE);
        if (read_u64(&in) != height) continue;
        *value = read_slice(&in, LEDGER_VALUE_LIMIT);
        *certificate = read_slice(&in, LEDGER_CERTIFICATE_LIMIT);
        return !in.failed;
    }
    return false;
}

static bool is_in_memory(const struct blob_key *key, const void *unused)
{
    (void)unused;
    return key->kind != DISK_RESIDUAL;
}

void disk_crash(struct disk *d, struct rng *rng)
{
    uint32_t synced = d->record_count;
    while (synced > 0 && !d->records[synced - 1].synced) synced--;
    const uint32_t keep = synced + (uint32_t)rng_below(rng, d->record_count - synced + 1);
    for (uint32_t i = keep; i < d->record_count; i++) free((void *)(uintptr_t)d->records[i].payload.data);
    d->record_count = keep;
    disk_drop_if(d, is_in_memory, NULL);
}

void disk_forget(struct disk *d, uint32_t records)
{
    for (; records > 0 && d->record_count > 1; records--)
        free((void *)(uintptr_t)d->records[--d->record_count].payload.data);
}

void disk_wipe(struct disk *d)
{
    const bool full = d->full;
    disk_close(d);
    d->full = full;
}

static uint32_t bucket(const struct blob_key *key)
{
    uint64_t h = key->round * 31 + key->kind;
    h = h * 31 + key->attempt;
    h = h * 31 + key->level;
    h = h * 31 + key->group;
    h = h * 31 + key->shard;
    h = h * 31 + key->slot;
    return (uint32_t)(h % DISK_BUCKETS);
}

static struct blob *find_blob(const struct disk *d, const struct blob_key *key)
{
    struct blob *b = d->blobs[bucket(key)];
    while (b && !blob_key_equal(&b->key, key)) b = b->next;
    return b;
}

void disk_put(struct disk *d, const struct blob_key *key, const void *data, size_t size)
{
    struct blob *b = find_blob(d, key);
    if (!b) {
        b = calloc(1, sizeof *b);
        check(b);
        b->key = *key;
        b->next = d->blobs[bucket(key)];
        d->blobs[bucket(key)] = b;
    }
    free(b->data);
    b->data = copy_of(data, size);
    b->size = size;
}

void disk_damage(struct disk *d, const struct blob_key *key)
{
    struct blob *b = find_blob(d, key);
    if (b && b->size) b->data[0] ^= 1;
}

const struct blob *disk_get(const struct disk *d, const struct blob_key *key)
{
    return find_blob(d, key);
}

static void params_remove(struct disk *d, uint32_t index)
{
    free(d->params[index].params);
    d->params[index] = d->params[--d->param_count];
}

void disk_drop(struct disk *d, const struct work_drop *drop)
{
    const struct core_hash *run = &drop->run;
    disk_drop_if(d, is_dropped, drop);
    uint64_t before_round = drop->before_round, last = 0;
    for (uint32_t i = 0; i < d->param_count; i++)
        if (hash_equal(&d->params[i].run, run) && d->params[i].round > last) last = d->params[i].round;
    if (before_round > last) before_round = last;
    before_round = before_round > DISK_ROUNDS ? before_round - DISK_ROUNDS : 0;
    for (uint32_t i = d->param_count; i-- > 0;)
        if (hash_equal(&d->params[i].run, run) && d->params[i].round < before_round &&
            !work_drop_keeps_state(drop, d->params[i].round))
            params_remove(d, i);
}

void disk_params_put(struct disk *d, const struct core_hash *run, uint64_t round, const struct core_hash *hash,
                     const uint32_t *params, uint64_t elements, bool inner, uint64_t state)
{
    for (uint32_t i = d->param_count; i-- > 0;)
        if (d->params[i].round == round && hash_equal(&d->params[i].hash, hash)) params_remove(d, i);
    uint32_t oldest = 0, same = 0;
    for (uint32_t i = 0; i < d->param_count; i++) {
        if (!hash_equal(&d->params[i].run, run)) continue;
        if (same++ == 0 || d->params[i].round < d->params[oldest].round) oldest = i;
    }
    if (same == DISK_PARAMS) params_remove(d, oldest);
    check(d->param_count < DISK_RUNS * DISK_PARAMS);
    d->params[d->param_count++] =
        (struct stored_params){*run, round, *hash, copy_of(params, elements * sizeof *params), inner, state};
}

const struct stored_params *disk_params_get(const struct disk *d, uint64_t round, const struct core_hash *hash)
{
    for (uint32_t i = 0; i < d->param_count; i++)
        if (d->params[i].round == round && hash_equal(&d->params[i].hash, hash)) return &d->params[i];
    return NULL;
}

void disk_drop_if(struct disk *d, bool (*drops)(const struct blob_key *key, const void *context), const void *context)
{
    for (uint32_t i = 0; i < DISK_BUCKETS; i++)
        for (struct blob **at = &d->blobs[i]; *at;) {
            struct blob *b = *at;
            if (!drops(&b->key, context)) {
                at = &b->next;
                continue;
            }
            *at = b->next;
            free(b->data);
            free(b);
        }
}
