// Values of a task's variables. They may be secrets, so a description has only their names and a salted hash. A worker
// asks for the values when it gets its first part. Loop's thread.
//
//   worker                                       the task's maker, or another worker while the maker is away
//   VARIABLES_ASK, each second        ->         no answer, unless the asker is a host that has offered slots
//   checks the hash                   <-         VARIABLES_TELL, sealed for the asker's key
//
// The maker keeps them in HOME/variables/HASH, and workers in memory, until the task has ended.
//
// The entries of a mixed queue carry their values, encrypted, so that they run while their maker is away. Each worker
// gets the queue's key by the same messages, as soon as it has made its offer. The key is the maker's signature of the
// queue's id: the maker needs no file for it, and a worker can check what another one gives it.
//
// An entry that names its hosts has a key of its own instead, which stands before its values, sealed for each host in
// their order.
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "gossip/gossip.h"
#include "runs/task/queue.h"
#include "mesh/identity/sealed_box.h"
#include "node/borrowers.h"
#include "node/home/self.h"
#include "node/net/send_queue.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/reach.h"
#include "node/task/tasks.h"

enum { ASKS_MAX = 20, LATE_ASK_S = 11, TURNS = 4, NAME_SIZE = 16 + 2 * CORE_HASH_SIZE };
enum { KEY_BOX_SIZE = CORE_SIG_SIZE + SEALED_BOX_MORE };

static const char folder_name[] = "variables";
static const char key_domain[] = "mycel queue key v1";

// ---- the maker's files ----

static void file_name(const uint8_t *hash, char out[NAME_SIZE])
{
    hex_encode(out + snprintf(out, NAME_SIZE, "%s/", folder_name), hash, CORE_HASH_SIZE);
}

enum core_err variables_keep(struct tasks *all, struct slice values)
{
    char name[NAME_SIZE];
    file_name(hash_bytes(values.data, values.size).bytes, name);
    all->no_variables = false;
    return home_write(&all->rt->home, name, values);
}

// Anybody can copy a hash into a task of their own, so only this peer's tasks get its files. Empty: there is none.
static struct slice read_kept(const struct tasks *all, const struct core_id *maker, const struct task_reach *reach)
{
    char name[NAME_SIZE];
    uint8_t *bytes = NULL;
    size_t size = 0;
    if (!reach->variables.size || !id_equal(maker, &all->self->key.id)) return (struct slice){0};
    file_name(reach->values_hash.data, name);
    if (home_read(&all->rt->home, name, VARIABLES_BYTES, &bytes, &size)) return (struct slice){0};
    if (variables_match((struct slice){bytes, size}, reach)) return (struct slice){bytes, size};
    free(bytes);
    return (struct slice){0};
}

static bool is_wanted(const struct tasks *all, const char *hex)
{
    struct core_hash hash;
    const struct job *job;
    if (!hex_decode(hash.bytes, CORE_HASH_SIZE, hex)) return false;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        struct task_status status;
        task_status(job, &status);
        const struct slice named = status.spec->tail.reach.values_hash;
        const bool is_own = id_equal(&status.spec->creator, &all->self->key.id);
        if (is_own && !job_ended(job) && named.size && memcmp(named.data, hash.bytes, named.size) == 0) return true;
    }
    return false;
}

static void sweep(struct tasks *all)
{
    char path[HOME_PATH_SIZE + 256];
    home_file(&all->rt->home, folder_name, path);
    DIR *dir = opendir(path);
    all->no_variables = true;
    for (const struct dirent *e; dir && (e = readdir(dir));) {
        if (e->d_name[0] == '.') continue;
        if (is_wanted(all, e->d_name) || unlinkat(dirfd(dir), e->d_name, 0)) all->no_variables = false;
    }
    if (dir) closedir(dir);
}

// ---- a queue's key ----

static struct core_sig make_key(const struct tasks *all, const struct core_hash *queue)
{
    return sign_make(&all->self->key, key_domain, queue->bytes, sizeof queue->bytes);
}

// A malloc'd copy for the maker. Empty: this peer is another, or has no memory.
static struct slice own_key(const struct tasks *all, const struct core_id *maker, const struct core_hash *queue)
{
    struct core_sig *key = id_equal(maker, &all->self->key.id) ? malloc(sizeof *key) : NULL;
    if (!key) return (struct slice){0};
    *key = make_key(all, queue);
    return (struct slice){key->bytes, sizeof *key};
}

static bool is_key(const struct task *t, struct slice bytes)
{
    struct core_sig key;
    if (bytes.size != sizeof key) return false;
    memcpy(&key, bytes.data, sizeof key);
    return sign_valid(&t->owner, key_domain, t->run.bytes, sizeof t->run.bytes, &key);
}

static void mask(const uint8_t key[CORE_SIG_SIZE], const struct task_reach *reach, uint8_t *values, size_t size)
{
    const struct core_hash secret = hash_bytes(key, CORE_SIG_SIZE);
    struct core_hash nonce;
    memcpy(nonce.bytes, reach->values_hash.data, sizeof nonce.bytes);
    sealed_box_mask(&secret, &nonce, values, size);
}

static size_t boxes_size(const struct task_tail *tail)
{
    return tail->hosts.size / CORE_ID_SIZE * KEY_BOX_SIZE;
}

size_t variables_sealed_size(const struct task_tail *tail, struct slice values)
{
    return values.size ? boxes_size(tail) + values.size : 0;
}

enum core_err variables_seal(const struct tasks *all, const struct core_hash *queue, const struct task_tail *tail,
                             struct slice values, uint8_t *sealed)
{
    struct core_sig key = make_key(all, queue);
    if (tail->hosts.size) random_bytes(key.bytes, sizeof key.bytes);
    for (struct reader hosts = reader_over(tail->hosts.data, tail->hosts.size); hosts.at < hosts.size;) {
        const struct core_id host = read_id(&hosts);
        const enum core_err err = sealed_box_make(&host, key.bytes, sizeof key.bytes, sealed);
        if (err) return err;
        sealed += KEY_BOX_SIZE;
    }
    mask(key.bytes, &tail->reach, memcpy(sealed, values.data, values.size), values.size);
    return CORE_ERR_OK;
}

static struct task *task_of(const struct tasks *all, const struct core_hash *run, bool asks);

// False: this peer has no key for the entry.
static bool find_entry_key(const struct task *t, const struct task_entry *entry, struct core_sig *key)
{
    const struct slice hosts = entry->spec.tail.hosts;
    const struct core_key *self = &t->all->self->key;
    for (size_t i = 0; i < hosts.size / CORE_ID_SIZE; i++) {
        const struct slice box = {entry->extras.sealed_values.data + i * KEY_BOX_SIZE, KEY_BOX_SIZE};
        if (memcmp(hosts.data + i * CORE_ID_SIZE, self->id.bytes, CORE_ID_SIZE) == 0)
            return !sealed_box_open(self, box, key->bytes);
    }
    const struct task *queue = hosts.size ? NULL : task_of(t->all, &t->run, false);
    if (queue) memcpy(key->bytes, queue->reach->values.data, sizeof key->bytes);
    return queue != NULL;
}

bool variables_unseal(const struct task *t, const struct task_entry *entry, struct part_reach *r)
{
    const struct slice sealed = entry->extras.sealed_values;
    const size_t offset = boxes_size(&entry->spec.tail);
    struct core_sig key;
    if (!sealed.size) return true;
    if (sealed.size <= offset || !find_entry_key(t, entry, &key)) return false;
    const size_t size = sealed.size - offset;
    uint8_t *values = malloc(size);
    if (!values) return false;
    r->values = (struct slice){memcpy(values, sealed.data + offset, size), size};
    mask(key.bytes, &r->needs.reach, values, size);
    return variables_match(r->values, &r->needs.reach);
}

// ---- asking ----

static bool is_alive(const struct tasks *all, const struct core_id *id)
{
    struct gossip_member m;
    return gossip_member_find(peer_gossip(all->protocol->peer), id, &m) && !m.self && m.state == GOSSIP_ALIVE;
}

// The maker, and from the second time on also a quarter of the other workers.
static void ask(struct task *t)
{
    const struct job *job = peer_job_find(t->all->protocol->peer, &t->run, &task_kind);
    const struct message m = {.type = MESSAGE_VARIABLES_ASK, .variables_ask = {t->run}};
    struct task_worker_status w;
    if (is_alive(t->all, &t->owner)) send_queue_send(t->all->network, &t->owner, &m);
    if (!t->reach->asks++ || !job) return;
    for (uint32_t i = t->reach->asks % TURNS; task_worker_at(job, i, &w); i += TURNS)
        if ((w.slots || t->is_mixed) && is_alive(t->all, &w.id) && !id_equal(&w.id, &t->owner))
            send_queue_send(t->all->network, &w.id, &m);
}

bool variables_are_here(struct task *t)
{
    struct part_reach *r = t->reach;
    if (!r || !r->needs.reach.variables.size || r->values.size) return true;
    r->values = read_kept(t->all, &t->owner, &r->needs.reach);
    if (r->values.size) return true;
    t->state = TASK_FETCHING;
    ask(t);
    return false;
}

// A peer that would never work for the queue's maker doesn't ask.
bool variables_have_key(struct task *queue)
{
    const struct task_spec spec = task_queue_spec();
    if (!queue->reach && !(queue->reach = part_reach_make(&spec))) return false;
    struct part_reach *r = queue->reach;
    if (!r->values.size) r->values = own_key(queue->all, &queue->owner, &queue->run);
    if (!r->values.size && borrowers_serves(queue->all->borrowers, &queue->owner)) ask(queue);
    return r->values.size;
}

void variables_second(struct tasks *all)
{
    if (!all->no_variables) sweep(all);
    for (struct task *t = all->first; t; t = t->next) {
        if (!t->reach || !t->reach->asks) continue;
        if (t->reach->asks < ASKS_MAX || (t->is_mixed && t->reach->asks % LATE_ASK_S == 0)) {
            ask(t);
        } else if (t->is_mixed) {
            t->reach->asks++;
        } else {
            t->reach->asks = 0;
            task_prepared(t, "get the values of --env from the task's maker", CORE_ERR_TIMED_OUT);
        }
    }
}

// ---- messages ----

// A task of this run that asks for the values, or else that has them.
static struct task *task_of(const struct tasks *all, const struct core_hash *run, bool asks)
{
    for (struct task *t = all->first; t; t = t->next)
        if (hash_equal(&t->run, run) && t->reach && (asks ? t->reach->asks : t->reach->values.size)) return t;
    return NULL;
}

// A queue's worker that rests may take its entries later, when the maker is away.
static bool works_for(const struct job *job, bool is_mixed, const struct core_id *member)
{
    struct task_worker_status w;
    for (uint32_t i = 0; task_worker_at(job, i, &w); i++)
        if (id_equal(&w.id, member)) return w.slots > 0 || is_mixed;
    return false;
}

static void answer(struct tasks *all, const struct core_id *to, const struct core_hash *run)
{
    const struct job *job = peer_job_find(all->protocol->peer, run, &task_kind);
    const struct task *t = task_of(all, run, false);
    struct task_status status;
    uint8_t box[VARIABLES_BYTES + SEALED_BOX_MORE];
    if (!job || job_ended(job)) return;
    task_status(job, &status);
    const struct task_spec *spec = status.spec;
    if (!works_for(job, spec->tail.mixed, to) || !task_tail_allows_host(&spec->tail, to)) return;
    const struct slice kept =
        spec->tail.mixed ? own_key(all, &spec->creator, run) : read_kept(all, &spec->creator, &spec->tail.reach);
    const struct slice values = kept.size || !t ? kept : t->reach->values;
    const struct message m = {.type = MESSAGE_VARIABLES_TELL,
                              .variables_tell = {*run, {box, values.size + SEALED_BOX_MORE}}};
    if (values.size && !sealed_box_make(to, values.data, values.size, box)) send_queue_send(all->network, to, &m);
    free((void *)(uintptr_t)kept.data);
}

static enum core_err take(struct task *t, struct slice box)
{
    if (box.size <= SEALED_BOX_MORE || box.size > VARIABLES_BYTES + SEALED_BOX_MORE) return CORE_ERR_MALFORMED;
    const size_t size = box.size - SEALED_BOX_MORE;
    uint8_t *bytes = malloc(size);
    if (!bytes) return CORE_ERR_OK;  // it asks again
    const struct slice got = {bytes, size};
    if (sealed_box_open(&t->all->self->key, box, bytes) ||
        !(t->is_mixed ? is_key(t, got) : variables_match(got, &t->reach->needs.reach))) {
        free(bytes);
        return CORE_ERR_MALFORMED;
    }
    t->reach->values = got;
    t->reach->asks = 0;
    if (t->is_mixed) {
        t->all->lent_version++;
        task_say_lent(t);
    } else {
        task_prepared(t, "", CORE_ERR_OK);
    }
    return CORE_ERR_OK;
}

enum core_err variables_message(struct tasks *all, const struct core_id *from, const struct message *m)
{
    if (m->type == MESSAGE_VARIABLES_ASK) {
        answer(all, from, &m->variables_ask.task);
        return CORE_ERR_OK;
    }
    struct task *t = task_of(all, &m->variables_tell.task, true);
    return t ? take(t, m->variables_tell.sealed) : CORE_ERR_OK;
}
