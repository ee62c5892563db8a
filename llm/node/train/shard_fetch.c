#include "llm/node/train/shard_fetch.h"

#include <stdio.h>
#include <stdlib.h>

#include "mesh/store/object.h"
#include "node/protocol.h"
#include "node/store/shared_store.h"
#include "node/store/transfers.h"

void shard_fetch_remove(struct shared_store *store, const struct core_hash *root)
{
    pthread_mutex_lock(&store->mutex);
    if (!object_pinned(store->store, root)) (void)!object_remove(store->store, root);
    pthread_mutex_unlock(&store->mutex);
}

void shard_fetch_clear(struct shared_store *store, struct slice list)
{
    for (uint32_t i = 0; DATA_SHARDS_HEAD + (size_t)i * CORE_HASH_SIZE < list.size; i++) {
        const struct core_hash root = data_shards_root(list, i);
        shard_fetch_remove(store, &root);
    }
}

static enum core_err note_fetched(struct runs *runs, const struct fetched_shard *shard)
{
    for (uint32_t i = 0; i < runs->shard_count; i++)
        if (hash_equal(&runs->shards[i].root, &shard->root) && hash_equal(&runs->shards[i].run, &shard->run))
            return CORE_ERR_OK;
    struct fetched_shard *grown = realloc(runs->shards, (runs->shard_count + 1) * sizeof *grown);
    if (!grown) return CORE_ERR_NO_MEMORY;
    runs->shards = grown;
    grown[runs->shard_count++] = *shard;
    return CORE_ERR_OK;
}

static void fetch_next(void *context, enum core_err err)
{
    struct shard_fetch *f = context;
    struct work_parts *p = f->parts;
    struct local_run *run = runs_find(p->runs, &f->run);
    if (!err && (!run || run->text.state != RUN_TEXT_READY)) err = CORE_ERR_INTERRUPTED;
    while (!err && f->position < f->end) {
        const struct fetched_shard shard = {f->run, run_spec_shard(&run->spec, run->text.data.list, f->position++)};
        if (shared_store_has(p->store, &shard.root)) continue;
        err = note_fetched(p->runs, &shard);
        if (!err)
            err = transfers_start_within(p->transfers, &shard.root, &run->spec.creator, 1, DATA_SHARD_LIMIT, fetch_next,
                                         f);
        if (!err) return;
    }
    if (run) run->lacks_shard = err && err != CORE_ERR_INTERRUPTED;
    if (run && run->lacks_shard)
        (void)snprintf(run->trouble, sizeof run->trouble, "a shard of its data can't be fetched (%s)",
                       core_error_text(err));
    f->done(f->context, err);
}

void shard_fetch_start(struct shard_fetch *f, struct work_parts *p, const struct local_run *run, uint64_t round,
                       void (*done)(void *context, enum core_err err), void *context)
{
    const uint64_t first = data_shards_first(spec_shards(&run->spec), round);
    *f = (struct shard_fetch){p, run->id, first, first + spec_shards(&run->spec)->width, done, context};
    if (f->position < f->end)
        fetch_next(f, CORE_ERR_OK);
    else
        done(context, CORE_ERR_OK);
}

void shard_fetch_cancel(struct shard_fetch *f)
{
    if (f->parts) transfers_cancel(f->parts->transfers, f);
}

static void end_ahead(void *context, enum core_err err)
{
    (void)err;  // the round that needs them asks again
    struct shard_fetch *f = context;
    struct local_run *run = runs_find(f->parts->runs, &f->run);
    if (run) run->fetches_ahead = false;
    free(f);
}

void shard_fetch_ahead(struct work_parts *p, struct local_run *run, uint64_t round)
{
    const struct data_shards *shards = spec_shards(&run->spec);
    struct shard_fetch *f = shards->count && !run->fetches_ahead ? malloc(sizeof *f) : NULL;
    if (!f) return;
    const uint64_t first = data_shards_first(shards, round) + shards->width;
    *f = (struct shard_fetch){p, run->id, first, data_shards_end(shards, round), end_ahead, f};
    run->fetches_ahead = true;
    fetch_next(f, CORE_ERR_OK);
}

// An audit or a replay of an earlier round fetches its shards again.
static bool is_wanted(const struct work_parts *p, const struct fetched_shard *shard)
{
    struct run_status status;
    const struct local_run *run = runs_find(p->runs, &shard->run);
    if (!run || run->text.state != RUN_TEXT_READY) return false;
    if (run->training && run->train_asked.audit) return true;
    if (!peer_run_find(p->protocol->peer, &run->id, &status) || !status.head || status.stage == ROUND_ENDED)
        return false;
    const struct data_shards *shards = spec_shards(&run->spec);
    for (uint64_t at = data_shards_first(shards, status.head->round); at < data_shards_end(shards, status.head->round);
         at++) {
        const struct core_hash root = run_spec_shard(&run->spec, run->text.data.list, at);
        if (hash_equal(&root, &shard->root)) return true;
    }
    return false;
}

void shard_fetch_sweep(struct work_parts *p)
{
    struct runs *runs = p->runs;
    for (uint32_t i = runs->shard_count; i-- > 0;) {
        if (is_wanted(p, &runs->shards[i])) continue;
        shard_fetch_remove(p->store, &runs->shards[i].root);
        runs->shards[i] = runs->shards[--runs->shard_count];
    }
}
