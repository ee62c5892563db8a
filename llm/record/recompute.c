#include "llm/record/recompute.h"

#include <sched.h>
#include <stdlib.h>
#include <string.h>

#include "llm/hip/device.h"
#include "llm/jobs/train/model_spec.h"
#include "runs/train/pace.h"
#include "llm/model/files/base.h"
#include "runs/train/epochs.h"
#include "llm/record/record_export.h"

void record_bench_close(struct record_bench *b)
{
    if (b->trainer) trainer_close(b->trainer);
    hip_device_close(b->device);
    model_base_close(b->base);
    if (b->state.m) inner_state_close(&b->state);
    for (int i = 0; i < 2; i++) text_index_free(&b->seen[i]);
    free(b->params);
    free(b->update);
    free(b->residual);
    free(b->round_text);
}

static enum core_err load_params(struct record_folder *f, const struct record_unit *unit, float *params)
{
    struct slice bytes;
    enum core_err err = record_folder_take_object(f, &unit->manifest.params, &bytes);
    if (!err) err = record_params_read(&unit->spec, &unit->manifest.params, bytes, params);
    record_file_free(bytes);
    return err;
}

static enum core_err index_texts(struct record_bench *b, const uint64_t sizes[2])
{
    b->data.train_index = &b->seen[0];
    b->data.held_out_index = &b->seen[1];
    const enum core_err err = text_index_make(&b->seen[0], b->data.train, sizes[0] / sizeof(uint32_t));
    return err ? err : text_index_make(&b->seen[1], b->data.held_out, sizes[1] / sizeof(uint32_t));
}

static enum core_err load_data(struct record_folder *f, const struct run_spec *spec, struct record_bench *b, char *why)
{
    struct object_index index;
    struct slice bytes;
    enum core_err err = record_folder_object(f, &spec->dataset, &index, &bytes);
    if (err) return err;
    if (index.part_count != 2) {
        err = CORE_ERR_VERIFY_FAILED;
    } else {
        const uint64_t sizes[2] = {index.parts[0].size, index.parts[1].size};
        b->data = (struct dataset){
            .train = bytes.data, .train_size = sizes[0], .held_out = bytes.data + sizes[0], .held_out_size = sizes[1]};
        if (spec_shards(spec)->count) data_take_list(&b->data);
        b->list = b->data.list;
        if (b->list.size && !run_spec_fits_list(spec, b->list)) err = CORE_ERR_VERIFY_FAILED;
        if (!err && !b->list.size && spec_model(spec)->family != FAMILY_BYTES) err = index_texts(b, sizes);
        if (!err) err = data_check(&b->data, spec_model(spec), why);
    }
    object_index_free(&index);
    return err;
}

static enum core_err load_base(struct record_folder *f, const struct run_spec *spec, struct model_base **base,
                               char *why)
{
    struct object_index index;
    struct slice bytes;
    enum core_err err = record_folder_object(f, &spec->base, &index, &bytes);
    if (err) return err;
    object_index_free(&index);
    err = model_base_open(base, bytes, why);
    return err ? err : model_base_fits(*base, spec_model(spec), why);
}

static enum core_err open_trainer(struct record_bench *b, const struct run_spec *spec, char *why)
{
    cpu_set_t cpus;
    struct hip_options options = {.threads = 1};
    if (sched_getaffinity(0, sizeof cpus, &cpus) == 0) options.threads = (uint32_t)CPU_COUNT(&cpus);
    if (options.threads > HIP_MAX_THREADS) options.threads = HIP_MAX_THREADS;
    enum core_err err = hip_device_open_told("cpu", &options, &b->device, why, CONFIG_WHY_SIZE);
    enum hip_profile profile;
    if (!err && !hip_profile_of(&spec->kernel_spec, &profile)) err = CORE_ERR_UNSUPPORTED;
    if (!err)
        err = trainer_open(&b->trainer, b->device, spec_model(spec), b->base ? model_base_weights(b->base) : NULL,
                           profile, 0, why);
    return err;
}

enum core_err record_bench_open(struct record_bench *b, struct record_folder *f, const struct run_spec *spec, char *why)
{
    b->update = malloc(spec->elements);
    enum core_err err = b->update ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    if (!err) err = load_data(f, spec, b, why);
    if (!err && run_spec_frozen(spec)) err = load_base(f, spec, &b->base, why);
    if (!err && run_spec_carries(spec)) err = inner_state_open(&b->state, spec_model(spec));
    return err ? err : open_trainer(b, spec, why);
}

enum core_err record_bench_enter_round(struct record_bench *b, struct record_folder *f, const struct run_spec *spec,
                                       uint64_t round)
{
    const struct data_shards *shards = spec_shards(spec);
    if (!shards->count) return CORE_ERR_OK;
    if (!b->round_text) b->round_text = malloc((size_t)shards->width * DATA_SHARD_LIMIT);
    enum core_err err = b->round_text ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    b->data =
        (struct dataset){.train = b->round_text, .held_out = b->data.held_out, .held_out_size = b->data.held_out_size};
    for (uint32_t i = 0; i < shards->width && !err; i++) {
        const struct core_hash root = run_spec_shard(spec, b->list, data_shards_first(shards, round) + i);
        struct slice bytes = {0};
        err = record_has(&f->record, &root) ? record_folder_take_object(f, &root, &bytes) : CORE_ERR_NOT_FOUND;
        if (!err && (bytes.size > DATA_SHARD_LIMIT || bytes.size % sizeof(uint32_t))) err = CORE_ERR_VERIFY_FAILED;
        if (!err && bytes.size) memcpy(b->round_text + b->data.train_size, bytes.data, bytes.size);
        b->data.train_size += bytes.size;
        record_file_free(bytes);
    }
    if (err == CORE_ERR_NOT_FOUND)
        (void)snprintf(f->why, sizeof f->why, "a shard of round %llu's data isn't here", (unsigned long long)round + 1);
    return err;
}

uint32_t record_committed_tensors(struct record_folder *f, const struct commit *commit, struct core_hash *out)
{
    struct object_index index;
    struct slice bytes;
    uint32_t count = 0;
    if (!record_has(&f->record, &commit->update_root) || record_folder_object(f, &commit->update_root, &index, &bytes))
        return 0;
    for (; count < index.part_count && count < CONFIG_TENSORS_MAX; count++) {
        const struct object_part *part = &index.parts[count];
        const struct core_hash chunks = hash_merkle_root(index.chunks + part->first, part->count);
        out[count] = hash_part(part->size, &chunks);
    }
    object_index_free(&index);
    return count;
}

// If the roots of the committed update's tensors are known, names the first one that differs.
static void find_difference(const struct record_unit *unit, const struct core_hash *tensors, struct recomputed *out)
{
    for (uint32_t i = 0; i < unit->tensor_count && i < unit->spec.tensors && !out->named; i++) {
        out->named = !hash_equal(&unit->tensors[i], &tensors[i]);
        out->tensor = i;
    }
}

static enum core_err take_unit_steps(struct record_bench *b, struct record_folder *f, const struct record_unit *unit)
{
    const struct run_spec *spec = &unit->spec;
    struct train_result result;
    const struct inner_steps steps = {.spec = spec,
                                      .data = &b->data,
                                      .round = unit->commit.round,
                                      .steps = manifest_steps(&unit->manifest, spec),
                                      .slot = unit->commit.slot,
                                      .windows = pace_windows(&unit->manifest, spec, unit->commit.slot),
                                      .most = commit_steps(&unit->commit),
                                      .share = epochs_share(&unit->manifest, spec, unit->commit.slot),
                                      .params = b->params,
                                      .exponents = unit->manifest.exponents,
                                      .sparse = unit->manifest.sparse,
                                      .state = b->state.m ? &b->state : NULL,
                                      .update = b->update};
    enum core_err err = load_params(f, unit, b->params);
    if (!err) err = record_bench_enter_round(b, f, spec, unit->commit.round);
    return err ? err : inner_steps_by(&steps, b->trainer, NULL, NULL, &result);
}

// ---- shards ----

// NULL: neither the record nor the last unit has it.
static const int8_t *find_residual(const struct record_bench *b, struct record_folder *f, const struct run_spec *spec,
                                   const struct core_hash *root)
{
    struct object_index index;
    struct slice bytes = {(const uint8_t *)b->residual, b->residual ? update_residual_bytes(spec) : 0};
    if (record_has(&f->record, root)) {
        if (record_folder_object(f, root, &index, &bytes)) return NULL;
        object_index_free(&index);
    }
    return update_residual_matches(spec, bytes, root) ? (const int8_t *)bytes.data : NULL;
}

static enum core_err encode_unit(struct record_bench *b, struct record_folder *f, const struct record_unit *unit,
                                 enum shards_verdict *verdict)
{
    struct work_train work = {0};
    if (!update_work_of(&unit->manifest, &unit->commit, &work)) return CORE_ERR_MALFORMED;
    struct update_code code = {.update = b->update};
    if (!hash_is_zero(&work.residual)) {
        code.before = find_residual(b, f, &unit->spec, &work.residual);
        *verdict = SHARDS_LACK_RESIDUAL;
        if (!code.before) return CORE_ERR_OK;
    }
    code.after = calloc(update_residual_bytes(&unit->spec), 1);
    const enum core_err err = code.after ? update_encode(&unit->spec, &work, &code) : CORE_ERR_NO_MEMORY;
    free(b->residual);
    b->residual = code.after;
    *verdict = update_compare(&unit->commit, &code.digest);
    return err;
}

static bool lacks_residual(const struct record *r, const struct record_unit *unit)
{
    struct work_train work;
    return update_work_of(&unit->manifest, &unit->commit, &work) && !hash_is_zero(&work.residual) &&
           !record_has(r, &work.residual);
}

// Finds the same slot's last unit before `unit`, if it can be replayed.
static bool find_earlier_unit(const struct record *r, const struct record_unit *unit, struct record_unit *earlier)
{
    const struct commit *c = &unit->commit;
    for (uint64_t age = 1; age <= RESIDUAL_AGE_MOST && age <= c->round % RESIDUAL_ROUNDS; age++)
        if (!record_unit_find(r, c->round + 1 - age, (int)c->slot, earlier))
            return hash_equal(&earlier->commit.run, &c->run) && record_has(r, &earlier->manifest.params);
    return false;
}

// Leaves the unit's residual in the bench, if it has to be computed and can be.
static enum core_err repeat_earlier_units(struct record_bench *b, struct record_folder *f,
                                          const struct record_unit *unit, uint64_t *wrong_round)
{
    struct record_unit *chain = calloc(RESIDUAL_ROUNDS, sizeof *chain);  // the newest first
    uint32_t count = 0;
    if (!chain) return CORE_ERR_NO_MEMORY;
    for (const struct record_unit *last = unit; lacks_residual(&f->record, last); last = &chain[count++]) {
        if (count < RESIDUAL_ROUNDS && find_earlier_unit(&f->record, last, &chain[count])) continue;
        count = 0;
        break;
    }
    enum core_err err = CORE_ERR_OK;
    for (enum shards_verdict verdict = SHARDS_EQUAL; count && !err && verdict == SHARDS_EQUAL; count--) {
        chain[count - 1].spec = unit->spec;  // the bench was made for it, and a proof's record is unchecked
        err = take_unit_steps(b, f, &chain[count - 1]);
        if (!err) err = encode_unit(b, f, &chain[count - 1], &verdict);
        if (verdict == SHARDS_DIFFER) *wrong_round = chain[count - 1].commit.round + 1;
    }
    free(chain);
    return err;
}

enum core_err record_recompute(struct record_folder *f, const struct record_unit *unit, struct recomputed *out)
{
    const struct run_spec *spec = &unit->spec;
    struct core_hash *tensors = calloc(CONFIG_TENSORS_MAX, sizeof *tensors);
    struct record_bench b = {.params = calloc(spec->elements, sizeof *b.params)};
    uint64_t wrong_round = 0;
    *out = (struct recomputed){0};
    enum core_err err = tensors && b.params ? record_bench_open(&b, f, spec, out->why) : CORE_ERR_NO_MEMORY;
    if (!err && spec->may_be_sparse) err = repeat_earlier_units(&b, f, unit, &wrong_round);
    if (!err) err = take_unit_steps(&b, f, unit);
    if (!err && spec->may_be_sparse) err = encode_unit(&b, f, unit, &out->shards);
    if (!err) {
        out->root = tensors_hash_update(spec_model(spec), b.update, tensors);
        out->equal = hash_equal(&out->root, &unit->commit.update_root);
        if (!out->equal) find_difference(unit, tensors, out);
    }
    if (out->equal && wrong_round) {
        snprintf(out->why, sizeof out->why, "its residual comes from round %llu, whose unit is wrong: replay that one",
                 (unsigned long long)wrong_round);
        err = CORE_ERR_VERIFY_FAILED;
    }
    record_bench_close(&b);
    free(tensors);
    return err;
}
