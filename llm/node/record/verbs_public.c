// The verb record_public: hands a public run's log to a command, a page at a time, and signs its checkpoints. The
// command checks the log and writes the record itself (llm/tools/record/public_log.h), so a follower costs the daemon
// only the new entries.
#include <stdlib.h>

#include "core/json_values.h"
#include "llm/node/models/public_names.h"
#include "llm/node/record/verbs.h"
#include "node/home/self.h"
#include "node/parts.h"
#include "node/store/shared_store.h"
#include "runs/ledger/record/folder.h"
#include "runs/train/public/steward.h"

enum { PAGE_BYTES = 512 << 10 };

static json_t *hex_json(const void *bytes, size_t size)
{
    char *text = malloc(2 * size + 1);
    if (!text) return NULL;
    hex_encode(text, bytes, size);
    json_t *value = json_string_nocheck(text);
    free(text);
    return value;
}

static json_t *page_json(const struct job *job, uint64_t from)
{
    json_t *list = json_array();
    size_t size = 0;
    for (uint64_t height = from; size < PAGE_BYTES; height++) {
        struct slice value = job->description, certificate = {0};
        if (height && !chain_decision(job->chain, height, &value, &certificate)) break;
        json_array_append_new(
            list, json_pack("[o, o]", hex_json(value.data, value.size), hex_json(certificate.data, certificate.size)));
        size += value.size + certificate.size;
    }
    return list;
}

// The size of the data's first part, which `store_get` doesn't tell; null: this peer lacks the data.
static json_t *train_bytes_json(struct shared_store *store, const struct core_hash *dataset)
{
    struct object_index index;
    pthread_mutex_lock(&store->mutex);
    const enum core_err err = object_open(store->store, dataset, &index);
    pthread_mutex_unlock(&store->mutex);
    if (err) return json_null();
    json_t *size = index.part_count ? json_integer((json_int_t)index.parts[0].size) : json_null();
    object_index_free(&index);
    return size;
}

static void add_page(json_t *answer, const struct work_parts *p, const struct job *job, uint64_t from)
{
    const struct self *self = p->self;
    uint8_t charter[CHARTER_MAX];
    json_object_set_new(answer, "charter", hex_json(charter, charter_encode(&self->charter, charter)));
    json_object_set_new(answer, "certificate", hex_json(self->certificate, self->certificate_size));
    json_object_set_new(answer, "replacements", hex_json(self->roster_history, self->roster_history_size));
    json_object_set_new(answer, "is_replaced", json_boolean(self_is_replaced(self)));
    json_object_set_new(answer, "train_bytes", train_bytes_json(p->store, &steward_status(job).spec->training.dataset));
    json_object_set_new(answer, "decisions", page_json(job, from));
}

static json_t *checkpoint_json(const struct self *self, const struct job *job, const struct session *s)
{
    uint8_t note[1024];
    struct checkpoint c = {.size = session_count(s, "size", 0)};
    if (c.size > chain_count(job->chain) + 1 || !hex_decode(c.root.bytes, sizeof c.root.bytes, session_text(s, "root")))
        return json_null();
    record_log_name(&job->run, c.name);
    struct writer w = writer_over(note, sizeof note);
    checkpoint_write(&w, &c, &self->key);
    return hex_json(note, w.size);
}

void verb_record_public(struct work_parts *p, struct session *s)
{
    const char *text = session_text(s, "run");
    if (session_flag(s, "look")) {
        session_end(s, 0, json_pack("{s:b}", "fits", text && public_run_fits(p->runs, text)));
        return;
    }
    const struct job *job = public_run_named(p->runs, s, text);
    if (!job) return;
    json_t *answer =
        json_pack("{s:o, s:I}", "run", json_hash(&job->run), "entries", (json_int_t)chain_count(job->chain) + 1);
    if (session_number(s, "from", -1) >= 0) add_page(answer, p, job, session_count(s, "from", 0));
    if (session_text(s, "root")) json_object_set_new(answer, "checkpoint", checkpoint_json(p->self, job, s));
    session_end(s, 0, answer);
}
