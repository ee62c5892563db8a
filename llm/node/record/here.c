#include "llm/node/record/here.h"

#include <stdlib.h>
#include <string.h>

#include "llm/jobs/train/model_spec.h"
#include "llm/node/models/run_text.h"
#include "runs/train/update_code.h"
#include "node/store/shared_files.h"

struct search {
    struct record_here *here;
    const struct record *record;
    bool updates;
    enum core_err err;
    struct slice list;  // of the data's shards; empty: none
};

// ---- finding ----

static bool commit_names(const struct commit *c, const struct core_hash *root)
{
    const bool may_be_sparse = c->shard_count >= commit_hash_count(1, true);
    return hash_equal(&c->update_root, root) || (may_be_sparse && hash_equal(commit_residual_before(c), root));
}

static bool cut_names(struct slice value, const struct core_hash *update)
{
    struct cut *cut = malloc(sizeof *cut);
    struct commit c;
    bool found = false;
    if (cut && !cut_decode(value, cut))
        for (uint32_t i = 0; i < cut->count && !found; i++)
            found = !commit_read(cut->commits[i], &c) && commit_names(&c, update);
    free(cut);
    return found;
}

// Does a manifest refer to these parameters, or a cut to this update or residual?
static bool spoken_of(const struct search *s, const struct core_hash *root, bool update)
{
    const struct record *r = s->record;
    struct manifest m;
    if (!update && hash_equal(root, &s->here->spec.params)) return true;
    for (uint32_t height = r->count - 1; height > 0; height--) {
        const struct slice value = r->values[height];
        if (update
                ? value_kind_of(value) == VALUE_CUT && cut_names(value, root)
                : value_kind_of(value) == VALUE_MANIFEST && !manifest_decode(value, &m) && hash_equal(&m.params, root))
            return true;
    }
    return false;
}

static void add(struct search *s, const struct core_hash *root, enum record_object_kind kind, const char *file)
{
    struct record_here *h = s->here;
    for (uint32_t i = 0; i < h->count; i++)
        if (hash_equal(&h->objects[i].root, root)) return;
    struct record_object *grown = realloc(h->objects, (h->count + 1) * sizeof *grown), *o;
    if (!grown) {
        s->err = CORE_ERR_NO_MEMORY;
        return;
    }
    h->objects = grown;
    o = &grown[h->count++];
    *o = (struct record_object){.root = *root, .kind = kind};
    memcpy(o->file, file, strlen(file) + 1);
}

static int8_t *read_update(const struct record_here *h, const char *file)
{
    uint8_t *bytes;
    size_t size;
    if (home_read(h->home, file, h->spec.elements, &bytes, &size)) return NULL;
    if (size == h->spec.elements) return (int8_t *)bytes;
    free(bytes);
    return NULL;
}

static void add_shards(struct search *s, uint64_t round)
{
    const struct run_spec *spec = &s->here->spec;
    for (uint32_t i = 0; s->list.size && i < spec_shards(spec)->width; i++) {
        const struct core_hash root = run_spec_shard(spec, s->list, data_shards_first(spec_shards(spec), round) + i);
        if (shared_store_has(s->here->store, &root)) add(s, &root, RECORD_STORED, "");
    }
}

static void look_at(void *context, const char *name, const char *kind, uint64_t round)
{
    struct search *s = context;
    struct snapshot_head head;
    if (s->err || round < s->here->from_round) return;
    const bool params = run_file_has_params(kind);
    if (params && !snapshot_peek(s->here->home, name, &head) && spoken_of(s, &head.params_hash, false)) {
        add(s, &head.params_hash, RECORD_PARAMS, name);
        add_shards(s, round);
    }
    struct core_hash residual;
    if (s->updates && run_residual_root(name, kind, &residual) && spoken_of(s, &residual, true))
        add(s, &residual, RECORD_RESIDUAL, name);
    if (strcmp(kind, "update-") || !s->updates) return;
    int8_t *update = read_update(s->here, name);
    if (!update) return;
    const struct core_hash root = tensors_hash_update(spec_model(&s->here->spec), update, NULL);
    free(update);
    if (spoken_of(s, &root, true)) add(s, &root, RECORD_UPDATE, name);
}

enum core_err record_here_find(struct record_here *h, const struct record *r, bool updates)
{
    struct search s = {.here = h, .record = r, .updates = updates};
    const struct run_spec *spec = &h->spec;
    if (hash_is_zero(&spec->dataset)) return CORE_ERR_OK;
    if (!h->no_stored && shared_store_has(h->store, &spec->dataset)) add(&s, &spec->dataset, RECORD_STORED, "");
    if (!h->no_stored && spec->has_base && shared_store_has(h->store, &spec->base))
        add(&s, &spec->base, RECORD_STORED, "");
    uint8_t *list = spec_shards(spec)->count ? run_text_read_list(h->store, &spec->dataset, &s.list.size) : NULL;
    s.list.data = list;
    if (!list || !run_spec_fits_list(spec, s.list)) s.list.size = 0;
    run_files_each(h->home, &h->run, look_at, &s);
    free(list);
    return s.err;
}

void record_here_free(struct record_here *h)
{
    free(h->objects);
    h->objects = NULL;
    h->count = 0;
}

// ---- writing ----

static enum core_err write_tensors(const struct record_here *h, const struct core_hash *root, const void *vector,
                                   size_t element, struct record_writer *w)
{
    const struct model_config *config = spec_model(&h->spec);
    const uint32_t count = tensors_count(config);
    struct slice *parts = calloc(count, sizeof *parts);
    if (!parts) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        const struct tensor t = tensors_at(config, i);
        parts[i] = (struct slice){(const uint8_t *)vector + t.offset * element, t.count * element};
    }
    const enum core_err err = record_write_object(w, root, parts, count);
    free(parts);
    return err;
}

static enum core_err write_stored(const struct record_here *h, const struct core_hash *root, struct record_writer *w)
{
    struct object_index index;
    struct slice bytes = {0};
    pthread_mutex_lock(&h->store->mutex);
    enum core_err err = object_open(h->store->store, root, &index);
    pthread_mutex_unlock(&h->store->mutex);
    if (err) return CORE_ERR_OK;
    struct slice *parts = calloc(index.part_count, sizeof *parts);
    if (!parts) err = CORE_ERR_NO_MEMORY;
    if (!err && index.size && shared_store_map(h->store, root, &bytes)) {
        free(parts);
        object_index_free(&index);
        return CORE_ERR_OK;
    }
    const uint8_t *at = bytes.data;
    for (uint32_t i = 0; i < index.part_count && !err; i++) {
        parts[i] = (struct slice){at, index.parts[i].size};
        if (at) at += parts[i].size;
    }
    if (!err) err = record_write_object(w, root, parts, index.part_count);
    if (bytes.data) shared_store_unmap(bytes);
    free(parts);
    object_index_free(&index);
    return err;
}

enum core_err record_here_write(const struct record_here *h, uint32_t index, struct record_writer *w)
{
    const struct record_object *o = &h->objects[index];
    enum core_err err = CORE_ERR_OK;
    if (o->kind == RECORD_STORED) return write_stored(h, &o->root, w);
    if (o->kind == RECORD_UPDATE) {
        int8_t *update = read_update(h, o->file);
        if (update) err = write_tensors(h, &o->root, update, 1, w);
        free(update);
    } else if (o->kind == RECORD_RESIDUAL) {
        uint8_t *bytes;
        size_t size;
        if (home_read(h->home, o->file, update_residual_bytes(&h->spec), &bytes, &size)) return CORE_ERR_OK;
        err = record_write_object(w, &o->root, &(struct slice){bytes, size}, 1);
        free(bytes);
    } else {
        struct snapshot *s;
        if (snapshot_load(h->home, &h->run, o->file, spec_model(&h->spec), false, &s)) return CORE_ERR_OK;
        err = write_tensors(h, &o->root, s->params, sizeof *s->params, w);
        snapshot_release(s);
    }
    return err == CORE_ERR_VERIFY_FAILED ? CORE_ERR_OK : err;  // damaged: record_write_object has written nothing of it
}
