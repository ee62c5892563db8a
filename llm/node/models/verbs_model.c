// The verbs model_add, models, model_show and model_remove: named pretrained models. The client sends an open file,
// which a worker reads, hashes and stores.
//
//   model_add -> reading (a worker: checks that it is a model, and stores it) -> named
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/text.h"
#include "llm/model/files/base.h"
#include "llm/model/tensors.h"
#include "llm/model/text/tokenizer.h"
#include "node/compute/devices.h"
#include "llm/node/models/model_choice.h"
#include "node/control/control_server.h"
#include "node/control/durable_answer.h"
#include "llm/node/models/run_names.h"
#include "llm/node/models/for_keeper.h"
#include "llm/node/models/verbs.h"
#include "llm/node/models/models.h"
#include "llm/node/models/run_objects.h"
#include "llm/node/models/runs.h"
#include "node/runtime.h"
#include "node/store/shared_files.h"
#include "node/parts.h"
#include "mesh/store/holds.h"

enum { TELL_MS = 500 };

struct add_state {
    struct add_job *job;  // NULL: it has ended
    uint64_t told_ms;
};

struct add_job {
    struct worker_job job;
    struct runs *runs;  // for a worker: store only
    struct models *models;
    struct control_server *control;
    uint64_t session;
    int file;
    struct file_progress progress;
    struct model_entry entry;
    char why[CONFIG_WHY_SIZE];
};

// ---- on the worker ----

static void text_of(const struct gguf *file, const char *key, char out[MODEL_TEXT_SIZE])
{
    struct slice text = {0};
    if (!gguf_text(file, key, &text)) return;
    const size_t size = text.size < MODEL_TEXT_SIZE ? text.size : MODEL_TEXT_SIZE - 1;
    memcpy(out, text.data, size);
    out[size] = 0;
    if (!text_is_plain(out, strlen(out))) out[0] = 0;
}

// Finds the type that most weights have, and counts the weights.
static void count_weights(const struct gguf *file, struct model_entry *e)
{
    uint64_t numbers[HIP_WEIGHT_TYPES] = {0};
    uint32_t count, most = 0;
    const struct gguf_tensor *tensors = gguf_tensors(file, &count);
    for (uint32_t i = 0; i < count; i++) {
        uint64_t product = 1;
        for (uint32_t d = 0; d < GGUF_DIMENSIONS; d++) product *= tensors[i].size[d];
        numbers[tensors[i].type] += product;
        e->parameters += product;
    }
    for (uint32_t type = 0; type < HIP_WEIGHT_TYPES; type++)
        if (numbers[type] > numbers[most]) most = type;
    snprintf(e->weights, sizeof e->weights, "%s", hip_weight_name((enum hip_weight_type)most));
}

static enum core_err describe(struct add_job *j, struct slice bytes)
{
    struct model_base *model;
    struct tokenizer *tokenizer = NULL;
    struct model_entry *e = &j->entry;
    char name[CONFIG_NAME_SIZE];
    enum core_err err = model_base_open(&model, bytes, j->why);
    if (err) return err;
    const struct gguf *file = model_base_file(model);
    err = tokenizer_open(&tokenizer, file, j->why);
    if (!err) err = gguf_check_finite(file, j->why);
    if (!err) {
        memcpy(name, e->config.name, sizeof name);
        e->config = *model_base_config(model);
        memcpy(e->config.name, name, sizeof name);
        count_weights(file, e);
        text_of(file, "general.name", e->title);
        text_of(file, "general.license", e->licence);
    }
    tokenizer_close(tokenizer);
    model_base_close(model);
    return err;
}

// A model stays by its pin, and not by a name in the inventory: so the put's hold ends here.
static enum core_err pin_model(struct shared_store *s, const struct core_hash *root, enum core_err put)
{
    if (hash_is_zero(root)) return put;
    pthread_mutex_lock(&s->mutex);
    const enum core_err err = put ? put : object_pin(s->store, root);
    object_release(s->store, root);
    pthread_mutex_unlock(&s->mutex);
    return err;
}

// Stores the file before reading it, since the client's own file could be cut short meanwhile.
static enum core_err store_model(struct add_job *j)
{
    struct stat st;
    struct slice bytes;
    if (fstat(j->file, &st)) return CORE_ERR_IO;
    if (!S_ISREG(st.st_mode)) return CORE_ERR_UNSUPPORTED;
    if (st.st_size == 0) {
        snprintf(j->why, sizeof j->why, "the file is empty");
        return CORE_ERR_TOO_SHORT;
    }
    j->entry.size = (uint64_t)st.st_size;
    enum core_err err = shared_store_put_file(j->runs->store, j->file, &j->progress, &j->entry.root);
    err = pin_model(j->runs->store, &j->entry.root, err);
    if (!err) err = shared_store_map(j->runs->store, &j->entry.root, &bytes);
    if (err) return err;
    err = describe(j, bytes);
    shared_store_unmap(bytes);
    return err;
}

static void add_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    job->err = store_model((struct add_job *)job);
}

// ---- on the loop ----

static void add_done(struct worker_job *job)
{
    struct add_job *j = (struct add_job *)job;
    struct session *s = control_session_find(j->control, j->session);
    enum core_err err = job->err;
    if (s) ((struct add_state *)s->state)->job = NULL;
    if (s && !err) err = models_put(j->models, &j->entry);
    // If the client is gone, nothing was promised yet.
    if (!s || err) (void)run_objects_release(j->runs, &j->entry.root);
    if (s && err)
        session_fail(s, err,
                     err == CORE_ERR_NO_SPACE                 ? "free some space on the home's disk"
                     : !job->err && err == CORE_ERR_TOO_LARGE ? "remove one: `mycel model rm NAME`"
                                                              : "give a GGUF file, or a Hugging Face folder",
                     "the model cannot be added: %s", j->why[0] ? j->why : core_error_text(err));
    else if (s)
        session_end(s, 0, model_json(&j->entry));
    close(j->file);
    free(j);
}

static void add_tick(struct session *s, uint64_t now_ms)
{
    struct add_state *a = s->state;
    if (!a->job || now_ms < a->told_ms + TELL_MS) return;
    a->told_ms = now_ms;
    session_send(s, json_pack("{s:I, s:I}", "stored", (json_int_t)atomic_load(&a->job->progress.done), "bytes",
                              (json_int_t)a->job->entry.size));
}

static void add_closed(struct session *s)
{
    struct add_state *a = s->state;
    if (a->job) atomic_store(&a->job->job.cancelled, true);
    free(a);
}

static bool name_read(struct session *s, const char **name)
{
    *name = session_text(s, "name");
    if (*name && model_name_valid(*name)) return true;
    session_fail(s, CORE_ERR_USAGE, "use 1 to 31 letters, digits, '-', '_' or '.'; 'small' and 'baby' are taken",
                 "invalid model name");
    return false;
}

void verb_model_add(struct runs *runs, struct models *models, struct devices *devices, struct session *s)
{
    const char *name;
    if (!name_read(s, &name)) return;
    const int file = session_take_file(s);
    if (file < 0) {
        session_fail(s, CORE_ERR_USAGE, "update the command line", "no file came with the request");
        return;
    }
    struct add_state *a = calloc(1, sizeof *a);
    struct add_job *j = calloc(1, sizeof *j);
    if (!a || !j) {
        free(a);
        free(j);
        close(file);
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the model cannot be added");
        return;
    }
    j->job = (struct worker_job){.name = "model", .priority = JOB_NORMAL, .run = add_run, .done = add_done};
    j->runs = runs;
    j->models = models;
    j->control = s->server;
    j->session = s->serial;
    j->file = file;
    j->progress.cancelled = &j->job.cancelled;
    snprintf(j->entry.config.name, sizeof j->entry.config.name, "%s", name);
    const char *hub = session_text(s, "hub");
    if (hub && strlen(hub) < sizeof j->entry.hub) memcpy(j->entry.hub, hub, strlen(hub));
    a->job = j;
    s->state = a;
    s->hooks = (struct session_hooks){.tick = add_tick, .closed = add_closed};
    worker_submit(&devices->aside.worker, &j->job);
}

// ---- showing and removing ----

static json_t *of_others_json(const struct model_choice *other, const char *name)
{
    const struct model_entry entry = {
        .root = other->base, .config = other->config, .parameters = tensors_parameters(&other->config)};
    json_t *o = model_json(&entry);
    json_object_set_new(o, "name", json_string(name));
    // Only the model's file has these values.
    json_object_set_new(o, "bytes", json_null());
    json_object_set_new(o, "weights", json_null());
    json_object_set_new(o, "context", json_null());
    return o;
}

void verb_models(struct runs *runs, struct session *s)
{
    const struct models *all = runs->models;
    json_t *list = json_array();
    struct model_choice other;
    char name[MODEL_CHOICE_NAME];
    for (uint32_t i = 0; i < all->count; i++) json_array_append_new(list, model_json(&all->items[i]));
    for (uint32_t i = 0; model_choice_of_others(runs, i, name, &other); i++)
        json_array_append_new(list, of_others_json(&other, name));
    session_end(s, 0, json_pack("{s:o}", "models", list));
}

// Finds the model with that name; fails the session otherwise.
static const struct model_entry *model_named(const struct models *all, struct session *s, const char *name)
{
    const struct model_entry *entry = name ? models_find(all, name) : NULL;
    if (!entry)
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel model ls` lists them, `mycel model add FILE --name NAME` adds one",
                     "model '%s' not found", name ? name : "");
    return entry;
}

void verb_model_show(struct runs *runs, struct session *s)
{
    const char *name = session_text(s, "name");
    struct model_choice other;
    if (model_choice_of_others_named(runs, name, &other)) {
        session_end(s, 0, of_others_json(&other, name));
        return;
    }
    const struct model_entry *entry = model_named(runs->models, s, name);
    if (entry) session_end(s, 0, model_json(entry));
}

// The name also leaves the mesh's store. Otherwise the next command that names the model would fetch it again.
void verb_model_remove(struct runs *runs, struct models *models, struct keeper *keeper, struct session *s)
{
    const struct model_entry *found = model_named(models, s, session_text(s, "name"));
    if (!found) return;
    const struct model_entry entry = *found;
    models_remove(models, entry.config.name);
    const bool gone = run_objects_release(runs, &entry.root);
    keeper_model_let_go(keeper, &entry.root, entry.config.name);
    answer_when_durable(keeper, s,
                        json_pack("{s:s, s:I}", "name", entry.config.name, "freed", gone ? (json_int_t)entry.size : 0));
}
