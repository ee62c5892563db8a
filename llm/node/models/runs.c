#include "llm/node/models/runs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/node/models/best_round.h"
#include "node/store/catalog.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "llm/node/models/finished_runs.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "llm/node/models/run_certificates.h"
#include "node/runtime.h"
#include "llm/node/models/tensor_files.h"
#include "llm/node/models/wrong_work.h"

struct local_run *runs_find(struct runs *runs, const struct core_hash *run)
{
    for (uint32_t i = 0; i < runs->count; i++)
        if (hash_equal(&runs->items[i]->id, run)) return runs->items[i];
    return NULL;
}

struct local_run *runs_add(struct runs *runs, const struct core_hash *run)
{
    if (runs->count == runs->capacity) {
        struct local_run **grown = realloc(runs->items, (2 * runs->capacity + 16) * sizeof(void *));
        if (!grown) return NULL;
        runs->items = grown;
        runs->capacity = 2 * runs->capacity + 16;
    }
    struct local_run *r = calloc(1, sizeof *r);
    if (!r) return NULL;
    r->id = *run;
    r->test = run_test_load(&runs->rt->home, run);
    runs->items[runs->count++] = r;
    return r;
}

struct local_run *runs_get(struct runs *runs, const struct core_hash *run, enum core_err *err)
{
    runtime_on_loop(runs->rt);
    *err = CORE_ERR_OK;
    struct local_run *r = runs_find(runs, run);
    if (!r && peer_resting_find(runs->protocol->peer, run)) {
        r = finished_runs_wake(runs, run, err);
    } else if (!r) {
        r = runs_add(runs, run);
        if (!r) *err = CORE_ERR_NO_MEMORY;
    }
    if (r) *err = run_folders_make(runs->folders, run);
    return r;
}

static void run_free(struct local_run *r)
{
    runs_snapshots_release(r);
    run_inner_release(r->pending);
    run_text_release(&r->text);
    free(r->notes);
    free(r->trace);
    free(r->seat);
    json_decref(r->asked);
    json_decref(r->tested);
    json_decref(r->learned);
    free(r->learned_from);
    free(r);
}

bool runs_idle(const struct local_run *run)
{
    return !run->users && !run->saving && !run->training && !run->applied && !run->resting;
}

void runs_forget(struct runs *runs, struct local_run *run)
{
    check(runs_idle(run));
    uint32_t at = 0;
    while (runs->items[at] != run) at++;
    for (runs->count--; at < runs->count; at++) runs->items[at] = runs->items[at + 1];
    run_folders_forget(runs->folders, &run->id);
    run_free(run);
}

void runs_close(struct runs *runs)
{
    for (uint32_t i = 0; i < runs->count; i++) run_free(runs->items[i]);
    free(runs->items);
    runs->items = NULL;
    runs->count = runs->capacity = 0;
    finished_runs_close(runs);
}

uint64_t runs_decisions(const struct runs *runs)
{
    const struct peer *peer = runs->protocol->peer;
    struct run_status status;
    uint64_t all = 0;
    for (uint32_t i = 0; i < peer_run_count(peer); i++) {
        peer_run_at(peer, i, &status);
        all += status.height - (status.stage != ROUND_ENDED);
    }
    for (uint32_t i = 0; i < runs->finished_count; i++)
        if (!peer_run_find(peer, &runs->finished[i].id, &status))
            all += peer_resting_find(peer, &runs->finished[i].id)->decisions;
    return all;
}

bool runs_text_share(struct runs *runs, const struct run_spec *spec, struct run_text *text)
{
    const struct core_hash *dataset = &spec->dataset;
    const uint32_t unit = data_token_size(spec_model(spec));
    if (hash_is_zero(dataset)) return false;     // texts that stay on this peer are separate for each run
    if (spec_shards(spec)->count) return false;  // it keeps a round's text, which follows from the run's seed
    for (uint32_t i = 0; i < runs->count; i++) {
        const struct local_run *r = runs->items[i];
        if (r->text.data.list.size) continue;
        if (!r->has_spec || r->text.state != RUN_TEXT_READY || !hash_equal(&r->spec.dataset, dataset) ||
            data_token_size(spec_model(&r->spec)) != unit)
            continue;
        *text = run_text_hold(&r->text);
        return true;
    }
    return false;
}

static void restore_name(struct runs *runs, struct local_run *r)
{
    char file[RUN_FILE_NAME];
    uint8_t *bytes;
    size_t size;
    run_file_name(file, &r->id, "name");
    if (r->name[0] || home_read(&runs->rt->home, file, RUN_NAME_SIZE - 1, &bytes, &size)) return;
    memcpy(r->name, bytes, size);
    r->name[size] = 0;
    if (!run_name_valid(r->name)) r->name[0] = 0;
    free(bytes);
}

enum core_err runs_described(struct runs *runs, const struct core_hash *run, struct slice payload)
{
    struct core_hash id;
    const struct slice spec = {payload.data + CORE_HASH_SIZE, payload.size - CORE_HASH_SIZE};
    if (!job_kind_describes(&train_kind, spec)) return CORE_ERR_OK;
    struct local_run *r = runs_find(runs, run);
    if (!r && !(r = runs_add(runs, run))) return CORE_ERR_NO_MEMORY;
    r->has_spec = run_spec_decode(spec, &r->spec, &id) == CORE_ERR_OK && hash_equal(&id, &r->id);
    if (r->has_spec && r->spec.name[0]) memcpy(r->name, r->spec.name, sizeof r->name);
    if (r->has_spec && r->spec.own_text[0]) snprintf(r->data_name, sizeof r->data_name, "%s", r->spec.own_text);
    return CORE_ERR_OK;
}

void runs_decided(struct runs *runs, const struct core_hash *run, struct slice payload)
{
    struct local_run *r = runs_find(runs, run);
    if (!r || !r->has_spec) return;
    run_certificates_keep(
        &(struct run_certificates){&runs->rt->home, peer_gossip(runs->protocol->peer), &r->id, &r->spec, &r->certified},
        payload);
}

// ---- restart ----

struct restore {
    struct runs *runs;
    struct local_run *run;
};

bool runs_serve_file(struct runs *runs, const struct core_hash *run, const struct model_config *config,
                     const char *name, const char *kind, uint64_t round, struct snapshot_head *head)
{
    struct core_hash root;
    if (run_residual_root(name, kind, &root))
        tensor_file_offer(runs->catalog, run, &root, name, CATALOG_RESIDUAL, round, config);
    if (strcmp(kind, "params-") || snapshot_peek(&runs->rt->home, name, head) || head->round != round) return false;
    char inner[RUN_FILE_NAME];
    run_inner_name(inner, run, round, &head->inner_hash);
    head->has_inner = head->has_inner && home_has(&runs->rt->home, inner);
    tensor_file_offer(runs->catalog, run, &head->params_hash, name, CATALOG_PARAMS, round, config);
    if (head->has_momentum)
        tensor_file_offer(runs->catalog, run, &head->outer_hash, name, CATALOG_MOMENTUM, round, config);
    if (head->has_inner) tensor_file_offer(runs->catalog, run, &head->inner_hash, inner, CATALOG_INNER, round, config);
    return true;
}

static void restore_file(void *context, const char *name, const char *kind, uint64_t round)
{
    struct restore *c = context;
    struct local_run *r = c->run;
    struct snapshot_head head;
    if (strcmp(kind, "kept-") == 0) runs_serve_old_file(c->runs, r, name);
    if (!runs_serve_file(c->runs, &r->id, spec_model(&r->spec), name, kind, round, &head)) return;
    if (head.has_inner) runs_inner_saved(r, &head.inner_hash);
    peer_restore_params(c->runs->protocol->peer, &r->id, round, &head.params_hash, head.has_inner);
}

static void restore_text(struct runs *runs, struct local_run *r)
{
    struct run_status status;
    const bool ended = peer_run_find(runs->protocol->peer, &r->id, &status) && status.stage == ROUND_ENDED;
    // A worker reads the text when it is requested, since that may take long.
    if (!ended && !runs_text_share(runs, &r->spec, &r->text)) return;
    if (r->spec.has_base && !shared_store_has(runs->store, &r->spec.base)) return;
    peer_restore_dataset(runs->protocol->peer, &r->id);
}

void runs_restore_baselines(struct runs *runs, struct local_run *r)
{
    restore_name(runs, r);
    char name[RUN_FILE_NAME];
    uint8_t *bytes;
    size_t size;
    run_file_name(name, &r->id, "baselines");
    if (home_read(&runs->rt->home, name, 4096, &bytes, &size)) return;
    struct reader reader = reader_over(bytes, size);
    uint64_t bits[3];
    for (int i = 0; i < 3; i++) bits[i] = read_u64(&reader);
    struct slice text = read_slice(&reader, RUN_DATA_NAME - 1);
    if (!reader.failed) {
        memcpy(&r->baselines.unigram, &bits[0], 8);
        memcpy(&r->baselines.bigram, &bits[1], 8);
        memcpy(&r->baselines.trigram, &bits[2], 8);
        r->has_baselines = true;
        memcpy(r->data_name, text.data ? text.data : (const uint8_t *)"", text.size);
    }
    free(bytes);
}

void runs_restored(struct runs *runs, const struct core_hash *id, uint32_t records)
{
    struct local_run *r = runs_find(runs, id);
    if (!r || !r->has_spec) return;
    run_files_each(&runs->rt->home, id, restore_file, &(struct restore){runs, r});
    restore_text(runs, r);
    runs_restore_baselines(runs, r);
    struct run_status status;
    if (peer_run_find(runs->protocol->peer, id, &status)) {
        r->seen_round = status.head ? status.head->round : 0;
        r->seen_state = status.head ? status.head->state : RUN_RUNNING;
    }
    event_emit(&runs->rt->events, "run.restored", EV_HASH("run", id), EV_U64("records", records),
               EV_U64("round", r->seen_round));
}

// ---- notes about rounds ----

static void note(struct runs *runs, struct local_run *r, const struct manifest *head)
{
    check(r->note_count <= r->note_capacity);
    if (r->note_count >= RUN_NOTES) {
        const uint32_t kept = RUN_NOTES / 2;
        memmove(r->notes, r->notes + r->note_count - kept, kept * sizeof *r->notes);
        r->note_count = kept;
    }
    if (r->note_count == r->note_capacity) {
        uint32_t capacity = r->note_capacity ? 2 * r->note_capacity : 64;
        struct run_note *grown = realloc(r->notes, capacity * sizeof *grown);
        if (!grown) return;
        r->notes = grown;
        r->note_capacity = capacity;
    }
    r->notes[r->note_count++] = (struct run_note){.round = head->round,
                                                  .closed_ms = runs->rt->now_ms,
                                                  .closed_s = node_wall_s(),
                                                  .tokens = head->tokens,
                                                  .sent_bytes = r->sent_bytes,
                                                  .rested = r->rested};
    r->rested = 0;
}

bool runs_rested(const struct local_run *run, uint64_t rested, const struct core_id *id)
{
    for (uint32_t i = 0; i < run->rester_count; i++)
        if (rested >> i & 1 && id_equal(&run->resters[i], id)) return true;
    return false;
}

static void watch_resting(struct runs *runs, struct local_run *r)
{
    struct core_id ids[RUN_MEMBERS_MAX];
    const uint32_t most = sizeof r->resters / sizeof *r->resters,
                   count = peer_run_resting(runs->protocol->peer, &r->id, ids);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = 0;
        while (at < r->rester_count && !id_equal(&r->resters[at], &ids[i])) at++;
        if (at == most) continue;
        if (at == r->rester_count) r->resters[r->rester_count++] = ids[i];
        r->rested |= UINT64_C(1) << at;
    }
}

void runs_watch(struct runs *runs)
{
    uint32_t count = peer_run_count(runs->protocol->peer);
    bool ended = false;
    for (uint32_t i = 0; i < count; i++) {
        struct run_status status;
        peer_run_at(runs->protocol->peer, i, &status);
        struct local_run *r = runs_find(runs, &status.run);
        if (!r || !status.head) continue;
        if (runs->looked) runs->looked(runs->context, r, &status);
        // it waits for other runs to end
        if (!status.active && status.stage == ROUND_QUEUED) runs_snapshots_release(r);
        if (r->has_spec && r->spec.has_base) best_round_watch(&runs->rt->home, &r->best, &status);
        wrong_work_watch(runs, r, &status);
        watch_resting(runs, r);
        if (r->note_count == 0) note(runs, r, status.head);
        if (status.head->round == r->seen_round && status.head->state == r->seen_state) continue;
        bool closed = status.head->round > r->seen_round;
        r->seen_round = status.head->round;
        r->seen_state = status.head->state;
        if (closed) {
            note(runs, r, status.head);
            const bool lacks_loss = run_is_program(&r->spec) && !manifest_has_loss(status.head, &r->spec);
            event_emit(&runs->rt->events, "round.closed", EV_HASH("run", &r->id), EV_U64("round", status.head->round),
                       lacks_loss ? EV_TEXT("loss", "unknown") : EV_F64("loss", status.head->loss),
                       EV_HASH("params", &status.head->params), EV_U64("members", status.head->member_count));
        }
        if (runs->changed) runs->changed(runs->context, r);
        ended |= status.stage == ROUND_ENDED;
    }
    if (ended) finished_runs_tick(runs);  // the runs that ended before it may rest now
}

const struct run_note *runs_note(const struct local_run *run, uint64_t round)
{
    for (uint32_t i = run->note_count; i > 0; i--)
        if (run->notes[i - 1].round == round) return &run->notes[i - 1];
    return NULL;
}
