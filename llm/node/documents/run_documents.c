#include "llm/node/documents/run_documents.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/file.h"
#include "llm/node/documents/named_texts.h"
#include "llm/node/models/runs.h"
#include "node/runtime.h"
#include "node/store/shared_files.h"
#include "node/store/transfers.h"
#include "mesh/store/object.h"

enum { FILES_MOST = 2 << 20, RETRY_MS = 60000 };

// Other members read the list: whatever the program sent, it says nothing else.
static char *list_of(const json_t *files)
{
    json_t *list = json_array();
    const json_t *file;
    size_t i;
    json_array_foreach(files, i, file)
    {
        const char *name = json_string_value(json_object_get(file, "name")), *slash = name ? strrchr(name, '/') : NULL;
        json_array_append_new(
            list, json_pack("{s:s, s:O}", "name", slash ? slash + 1 : name, "bytes", json_object_get(file, "bytes")));
    }
    char *text = json_dumps(list, JSON_COMPACT);
    json_decref(list);
    return text;
}

enum core_err run_documents_store(struct shared_store *s, int file, uint64_t size, const json_t *files,
                                  struct core_hash *root)
{
    char *names = list_of(files);
    const uint64_t sizes[2] = {size, names ? strlen(names) : 0};
    int copy;
    enum core_err err = !names ? CORE_ERR_NO_MEMORY : CORE_ERR_OK;
    if (size > RUN_DOCUMENTS_MOST || sizes[1] > FILES_MOST) err = CORE_ERR_TOO_LARGE;
    if (!err) err = shared_store_new_file(s, &copy);
    if (!err) {
        err = file_copy(file, size, copy, NULL);
        if (!err && lseek(copy, (off_t)size, SEEK_SET) < 0) err = CORE_ERR_IO;
        if (!err) err = file_write(copy, (struct slice){(const uint8_t *)names, sizes[1]});
        if (!err) err = shared_store_put_parts(s, copy, sizes, 2, root);
        close(copy);
    }
    free(names);
    return err;
}

// ---- as sources ----

// Its maker is another member: nothing in it is certain.
static json_t *read_files(struct shared_store *s, const struct core_hash *root)
{
    struct object_index index;
    json_t *files = NULL;
    pthread_mutex_lock(&s->mutex);
    const bool found = !object_open(s->store, root, &index);
    const bool sound = found && index.part_count == 2 && index.parts[0].size <= RUN_DOCUMENTS_MOST &&
                       index.parts[1].size <= FILES_MOST;
    const size_t size = sound ? (size_t)index.parts[1].size : 0;
    char *text = size ? malloc(size) : NULL;
    if (text && !object_read(s->store, &index, 1, 0, text, size)) files = json_loadb(text, size, 0, NULL);
    pthread_mutex_unlock(&s->mutex);
    uint64_t left = sound ? index.parts[0].size : 0;
    const json_t *file;
    size_t i;
    bool good = json_is_array(files);
    json_array_foreach(files, i, file)
    {
        const json_int_t bytes = json_integer_value(json_object_get(file, "bytes"));
        good = good && json_is_string(json_object_get(file, "name")) && bytes > 0 && (uint64_t)bytes <= left;
        left -= good ? (uint64_t)bytes : 0;
    }
    if (found) object_index_free(&index);
    free(text);
    if (good && !left) return files;
    json_decref(files);
    return NULL;
}

json_t *run_documents_sources(const struct home *home, struct shared_store *s, const struct run_spec *spec)
{
    struct named_texts own;
    json_t *sources = json_array(), *file;
    char root[2 * CORE_HASH_SIZE + 1];
    size_t i;
    if (!spec->searched) return sources;
    if (spec->own_text[0] && !named_texts_find(home, spec->own_text, &own))
        json_array_append_new(sources, json_pack("{s:s}", "text", spec->own_text));
    if (spec->own_text[0] || hash_is_zero(&spec->documents)) return sources;
    json_t *files = read_files(s, &spec->documents);
    hex_encode(root, spec->documents.bytes, CORE_HASH_SIZE);
    json_array_foreach(files, i, file)
        json_array_append_new(sources, json_pack("{s:O, s:O, s:s}", "name", json_object_get(file, "name"), "bytes",
                                                 json_object_get(file, "bytes"), "object", root));
    json_decref(files);
    return sources;
}

// ---- copies ----

static void note(struct run_documents *r, const struct core_hash *run)
{
    r->known[r->next] = *run;
    r->next = (r->next + 1) % RUN_DOCUMENTS_KNOWN;
}

static void fetched(void *context, enum core_err err)
{
    struct run_documents *r = context;
    if (!err) note(r, &r->run);
    r->retry_ms = r->runs->rt->now_ms + (err ? RETRY_MS : 0);
    r->fetching = (struct core_hash){0};
}

static bool is_known(const struct run_documents *r, const struct core_hash *run)
{
    for (uint32_t i = 0; i < RUN_DOCUMENTS_KNOWN; i++)
        if (hash_equal(&r->known[i], run)) return true;
    return false;
}

// The copy stays until the run is removed (node/runs/removed_runs.h).
static bool begin(struct run_documents *r, const struct core_hash *root)
{
    struct shared_store *s = r->runs->store;
    pthread_mutex_lock(&s->mutex);
    const enum core_err err = object_pin(s->store, root);
    pthread_mutex_unlock(&s->mutex);
    return !err && !transfers_start(r->transfers, root, NULL, fetched, r);
}

void run_documents_second(struct run_documents *r)
{
    struct fetch_progress now;
    if (!hash_is_zero(&r->fetching)) {
        if (!transfers_progress(r->transfers, r, &now) || now.bytes <= RUN_DOCUMENTS_MOST + FILES_MOST) return;
        transfers_cancel(r->transfers, r);  // its maker may have named anything; what arrived goes with the run
        note(r, &r->run);
        r->fetching = (struct core_hash){0};
    }
    for (uint32_t i = 0; i < r->runs->count && r->runs->rt->now_ms >= r->retry_ms; i++) {
        const struct local_run *run = r->runs->items[i];
        const struct core_hash *root = &run->spec.documents;
        // Whoever has the text trains, and may have its documents.
        if (!run->has_spec || hash_is_zero(root) || run->text.state != RUN_TEXT_READY || is_known(r, &run->id))
            continue;
        if (shared_store_has(r->runs->store, root)) {
            note(r, &run->id);
        } else if (begin(r, root)) {
            r->fetching = *root;
            r->run = run->id;
            return;
        } else {
            r->retry_ms = r->runs->rt->now_ms + RETRY_MS;
        }
    }
}

void run_documents_stop(struct run_documents *r)
{
    transfers_cancel(r->transfers, r);
    r->fetching = (struct core_hash){0};
}
