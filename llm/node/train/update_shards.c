#include "llm/node/train/update_shards.h"

#include <stdlib.h>
#include <string.h>

#include "llm/jobs/train/model_spec.h"
#include "runs/train/residuals.h"
#include "llm/node/models/snapshot.h"
#include "llm/node/models/tensor_files.h"
#include "node/home/self.h"
#include "node/runtime.h"

static bool find_residual_file(const struct work_parts *p, const struct work_train *work, char name[RUN_FILE_NAME])
{
    for (uint64_t age = 1; age <= RESIDUAL_AGE_MOST && age <= work->round; age++) {
        run_residual_name(name, &work->run, work->round - age, &work->residual);
        if (home_has(&p->rt->home, name)) return true;
    }
    return false;
}

bool update_shards_lack_residual(const struct work_parts *p, const struct work_train *work)
{
    char name[RUN_FILE_NAME];
    return !hash_is_zero(&work->residual) && !find_residual_file(p, work, name) &&
           !shared_store_has(p->store, &work->residual);
}

int8_t *update_shards_load_residual(const struct work_parts *p, const struct run_spec *spec,
                                    const struct work_train *work)
{
    char name[RUN_FILE_NAME];
    uint8_t *bytes = NULL;
    size_t size = 0;
    if (hash_is_zero(&work->residual)) return NULL;
    const size_t wanted = update_residual_bytes(spec);
    const enum core_err err = find_residual_file(p, work, name)
                                  ? home_read(&p->rt->home, name, wanted, &bytes, &size)
                                  : shared_store_bytes(p->store, &work->residual, wanted, &bytes, &size);
    if (err) return NULL;
    if (update_residual_matches(spec, (struct slice){bytes, size}, &work->residual)) return (int8_t *)bytes;
    free(bytes);
    return NULL;
}

static const struct core_hash *name_new_residual(const struct work_train *work, const struct update_shards *shards,
                                                 char name[RUN_FILE_NAME])
{
    const struct core_hash *root = &shards->hashes[commit_hash_count(work->shards, true) - 1];
    run_residual_name(name, &work->run, work->round, root);
    return root;
}

enum core_err update_shards_cut(const struct work_parts *p, const struct run_spec *spec, const struct work_train *work,
                                const int8_t *update, struct update_shards *shards)
{
    struct update_code code = {.update = update};
    for (uint32_t s = 0; s < work->shards; s++) {
        shards->blobs[s] = blob_new(update_shard_bytes(spec, work, s), shards->slabs);
        if (!shards->blobs[s]) return CORE_ERR_NO_MEMORY;
        code.shards[s] = shards->blobs[s]->data;
    }
    if (work->sparse) code.after = malloc(update_residual_bytes(spec));
    if (work->sparse && !code.after) return CORE_ERR_NO_MEMORY;
    int8_t *before = update_shards_load_residual(p, spec, work);
    if (before && p->self->fault_residual) memset(before, 1, TREE_SHARD_ALIGN);
    code.before = before;
    enum core_err err = update_encode(spec, work, &code);
    free(before);
    memcpy(shards->hashes, code.hashes, sizeof shards->hashes);
    if (!err && work->sparse) {
        char name[RUN_FILE_NAME];
        name_new_residual(work, shards, name);
        err = home_write(&p->rt->home, name, (struct slice){(const uint8_t *)code.after, update_residual_bytes(spec)});
    }
    free(code.after);
    return err;
}

enum core_err update_shards_put(const struct work_parts *p, const struct run_spec *spec, const struct work_train *work,
                                struct update_shards *shards, struct work_result *result)
{
    enum core_err err = CORE_ERR_OK;
    for (uint32_t s = 0; s < work->shards; s++) {
        const struct blob_key key = {.run = work->run,
                                     .round = work->round,
                                     .attempt = work->attempt,
                                     .kind = BLOB_CONTRIBUTION,
                                     .shard = s,
                                     .slot = work->slot};
        if (blobs_put(p->blobs, &key, shards->blobs[s])) err = CORE_ERR_NO_MEMORY;
        shards->blobs[s] = NULL;
    }
    memcpy(result->train.shards, shards->hashes, sizeof shards->hashes);
    if (work->sparse && !p->self->fault_withhold) {
        char name[RUN_FILE_NAME];
        const struct core_hash *root = name_new_residual(work, shards, name);
        tensor_file_offer(p->catalog, &work->run, root, name, CATALOG_RESIDUAL, work->round, spec_model(spec));
    }
    return err;
}

void update_shards_release(struct update_shards *shards)
{
    for (uint32_t s = 0; s < TREE_SHARD_MAX; s++) {
        blob_release(shards->blobs[s]);
        shards->blobs[s] = NULL;
    }
}

enum core_err update_shards_digest(const struct work_parts *p, const struct run_spec *spec,
                                   const struct work_train *work, const int8_t *update, struct core_hash *digest)
{
    int8_t *before = update_shards_load_residual(p, spec, work);
    struct update_code code = {.update = update, .before = before};
    const enum core_err err = before || hash_is_zero(&work->residual) ? update_encode(spec, work, &code) : CORE_ERR_OK;
    free(before);
    *digest = code.digest;
    return err;
}
