// Objects that a job wants the mesh to keep (core/effect.h, EFFECT_KEEP). They are in this peer's inventory under the
// run's name: the data while the run goes on, the result until it is removed here. mesh/store/keep decides which
// members keep copies, as for all objects. If this peer is one of them, a worker copies the object from the run's
// folder into the store.
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/json_values.h"
#include "llm/model/tensors.h"
#include "node/clock.h"
#include "node/home/self.h"
#include "llm/node/models/finished_runs.h"
#include "llm/node/models/for_keeper.h"
#include "llm/node/models/run_names.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/catalog.h"
#include "node/store/shared_store.h"
#include "mesh/store/object.h"
#include "llm/node/models/tensor_files.h"

enum { SHORT_ID = 8 };

// ---- announced objects ----

static bool is_said(const struct keeper *k, const struct core_hash *object, enum inventory_what what)
{
    struct keep_claim c;
    for (uint32_t i = 0; keep_claim_at(k->keep, object, i, &c); i++)
        if (!c.holds && c.what == what && id_equal(&c.member, &k->self->key.id)) return true;
    return false;
}

// The run's own name, if it is valid for an object and not in use; otherwise it ends with, or is, the first digits of
// the run's id.
static void name_object(const struct keeper *k, const struct local_run *run, const struct keep_request *r,
                        char name[INVENTORY_NAME_MAX + 1])
{
    const char *tail = r->until == KEEP_UNTIL_ENDED ? ".data" : "", *own = run->spec.name;
    char id[CORE_ID_HEX];
    hex_encode(id, run->id.bytes, SHORT_ID / 2);
    char tried[3][2 * INVENTORY_NAME_MAX];
    snprintf(tried[0], sizeof tried[0], "%s%s", own, tail);
    snprintf(tried[1], sizeof tried[1], "%s-%s%s", own, id, tail);
    snprintf(tried[2], sizeof tried[2], "%s%s", id, tail);
    int i = 0;
    while (i < 2 &&
           (!own[0] || !inventory_name_valid(tried[i], strlen(tried[i])) || keeper_name_taken(k, tried[i], &r->object)))
        i++;
    snprintf(name, INVENTORY_NAME_MAX + 1, "%.*s", INVENTORY_NAME_MAX, tried[i]);
}

// 0: this peer doesn't have it yet.
static uint64_t size_here(struct shared_store *s, const struct core_hash *root)
{
    struct object_index index;
    pthread_mutex_lock(&s->mutex);
    const enum core_err err = object_open(s->store, root, &index);
    pthread_mutex_unlock(&s->mutex);
    const uint64_t size = err ? 0 : index.size;
    object_index_free(&index);
    return size;
}

void keeper_request(struct keeper *k, const struct keep_request *r)
{
    const enum inventory_what what = r->until == KEEP_UNTIL_ENDED ? INVENTORY_DATA : INVENTORY_RESULT;
    const struct local_run *run = runs_find(k->runs, &r->job);
    char name[INVENTORY_NAME_MAX + 1];
    const bool settled = k->queued_bytes == k->durable_bytes;  // otherwise it may be about to be released
    if (!run || !run->has_spec || (settled && is_said(k, &r->object, what))) return;
    name_object(k, run, r, name);
    keeper_say(k, &(struct inventory_record){.kind = INVENTORY_WANTS,
                                             .root = r->object,
                                             .size = r->size ? r->size : size_here(k->store, &r->object),
                                             .copies = KEEP_COPIES,
                                             .what = (uint8_t)what,
                                             .since_s = node_wall_s(),
                                             .name = {(const uint8_t *)name, strlen(name)}});
}

// ---- releasing objects ----

static bool is_trained_on(const struct runs *runs, const struct core_hash *data)
{
    for (uint32_t i = 0; i < runs->count; i++) {
        const struct local_run *r = runs->items[i];
        struct run_status status;
        if (r->has_spec && hash_equal(&r->spec.dataset, data) && peer_run_find(runs->protocol->peer, &r->id, &status) &&
            status.stage != ROUND_ENDED && !status.given_up)
            return true;
    }
    return false;
}

static bool is_a_result(const struct runs *runs, const struct core_hash *params)
{
    char hex[2 * CORE_HASH_SIZE + 1];
    hex_encode(hex, params->bytes, CORE_HASH_SIZE);
    for (uint32_t i = 0; i < runs->count; i++) {
        struct run_status status;
        if (peer_run_find(runs->protocol->peer, &runs->items[i]->id, &status) && status.head &&
            hash_equal(&status.head->params, params))
            return true;
    }
    for (uint32_t i = 0; i < runs->finished_count; i++)
        if (strstr(runs->finished[i].told, hex)) return true;
    return false;
}

void keeper_jobs_over(struct keeper *k)
{
    static const struct {
        enum inventory_what what;
        bool (*goes_on)(const struct runs *runs, const struct core_hash *object);
    } kinds[] = {{INVENTORY_DATA, is_trained_on}, {INVENTORY_RESULT, is_a_result}};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        struct core_hash root;
        struct keep_claim c;
        for (uint32_t at = 0; keep_wanted_as(k->keep, kinds[i].what, &at, &root, &c);)
            if (!kinds[i].goes_on(k->runs, &root))
                keeper_say(k, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = root, .name = c.name});
    }
}

// ---- out of the run's folder into the store ----

struct adoption {
    struct worker_job job;
    struct keeper *keeper;
    struct core_hash root;
    char file[RUN_FILE_NAME];  // file with its parameters; "": none
    struct model_config config;
    void (*done)(void *context, enum core_err err);
    void *context;
};

// Copies a part for each tensor, in pieces, so that other threads can use the store in between.
static enum core_err copy_tensors(struct adoption *a, int fd, struct object_writer *w, uint8_t *buffer)
{
    pthread_mutex_t *mutex = &a->keeper->store->mutex;
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < tensors_count(&a->config) && !err; i++) {
        const struct tensor t = tensors_at(&a->config, i);
        const uint64_t size = t.count * sizeof(float), from = SNAPSHOT_HEAD + t.offset * sizeof(float);
        err = object_writer_part(w);
        for (uint64_t at = 0; at < size && !err; at += STORE_CHUNK_SIZE) {
            const size_t now = size - at < STORE_CHUNK_SIZE ? size - at : STORE_CHUNK_SIZE;
            if (pread(fd, buffer, now, (off_t)(from + at)) != (ssize_t)now) return CORE_ERR_IO;
            pthread_mutex_lock(mutex);
            err = object_writer_add(w, buffer, now);
            pthread_mutex_unlock(mutex);
        }
    }
    return err;
}

static enum core_err copy_params(struct adoption *a)
{
    struct shared_store *s = a->keeper->store;
    char path[HOME_PATH_SIZE + 256];
    home_file(&a->keeper->rt->home, a->file, path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return core_error_from_errno(errno);
    uint8_t *buffer = malloc(STORE_CHUNK_SIZE);
    struct object_writer *w = NULL;
    struct core_hash root = {0};
    enum core_err err = buffer ? object_writer_begin(&w, s->store) : CORE_ERR_NO_MEMORY;
    if (!err) err = copy_tensors(a, fd, w, buffer);
    pthread_mutex_lock(&s->mutex);
    if (err)
        object_writer_cancel(w);
    else
        err = object_writer_end(w, &root);
    if (!err && !hash_equal(&root, &a->root)) {  // the file is damaged
        err = object_remove(s->store, &root);
        if (!err) err = CORE_ERR_VERIFY_FAILED;
    }
    pthread_mutex_unlock(&s->mutex);
    free(buffer);
    close(fd);
    return err;
}

static void adopt_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct adoption *a = (struct adoption *)job;
    if (shared_store_has(a->keeper->store, &a->root)) return;  // data that this peer trains on
    job->err = a->file[0] ? copy_params(a) : CORE_ERR_NOT_FOUND;
}

static void adopt_done(struct worker_job *job)
{
    struct adoption *a = (struct adoption *)job;
    a->done(a->context, job->err);
    free(a);
}

static bool adopt(struct keeper *k, const struct core_hash *root, void (*done)(void *context, enum core_err err),
                  void *context)
{
    if (!is_said(k, root, INVENTORY_DATA) && !is_said(k, root, INVENTORY_RESULT)) return false;
    struct adoption *a = calloc(1, sizeof *a);
    if (!a) return false;
    a->job = (struct worker_job){.name = "adopt", .priority = JOB_LOW, .run = adopt_run, .done = adopt_done};
    a->keeper = k;
    a->root = *root;
    a->done = done;
    a->context = context;
    const struct catalog_object *found = catalog_find(k->runs->catalog, root);
    if (found && tensor_file_of(found)->kind == CATALOG_PARAMS) {
        memcpy(a->file, found->name, sizeof a->file);
        a->config = tensor_file_of(found)->config;
    }
    worker_submit(&k->files, &a->job);
    return true;
}

// ---- reports ----

static bool is_wanted(const struct keeper *k, const struct core_hash *object)
{
    struct keep_object o;
    return !keep_find(k->keep, object, &o) && o.wanted;
}

// Lists datasets and latest parameters.
static json_t *list(const struct keeper *k, bool rest)
{
    const struct runs *runs = k->runs;
    json_t *all = json_array();
    for (uint32_t i = 0; i < runs->count; i++) {
        const struct local_run *r = runs->items[i];
        struct run_status status;
        if (!r->has_spec) continue;
        char id[2 * CORE_HASH_SIZE + 1];
        hex_encode(id, r->id.bytes, sizeof r->id.bytes);
        if (!r->spec.own_text[0] && !hash_is_zero(&r->spec.dataset) && !(rest && is_wanted(k, &r->spec.dataset)))
            json_array_append_new(all, json_pack("{s:o, s:s, s:s, s:s}", "object", json_hash(&r->spec.dataset), "name",
                                                 r->data_name, "what", "data", "run", id));
        if (!peer_run_find(runs->protocol->peer, &r->id, &status) || !status.head) continue;
        if (rest && is_wanted(k, &status.head->params)) continue;
        json_array_append_new(all, json_pack("{s:o, s:s, s:s, s:s, s:I}", "object", json_hash(&status.head->params),
                                             "name", r->name, "what", "result", "run", id, "bytes",
                                             (json_int_t)(r->spec.elements * sizeof(float))));
    }
    return all;
}

const struct keeper_runs keeper_of_runs = {.adopt = adopt, .named = data_begin, .is_result = is_a_result, .list = list};
