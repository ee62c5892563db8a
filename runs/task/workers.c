// The workers of a task: all peers that have announced what they lend, indexed by id; each peer has its own order.
// Entries are replaced only when there are TASK_WORKERS_MAX.
#include <stdlib.h>
#include <string.h>

#include "core/hash.h"
#include "runs/task/queue_parts.h"

enum { WORKERS_LEAST = 16 };

static uint64_t key_of(const struct core_id *id)
{
    uint64_t key;
    memcpy(&key, id->bytes, sizeof key);
    return key;
}

struct task_worker *task_worker_find(const struct task_job *m, const struct core_id *id)
{
    const uint32_t *place = key_map_find(&m->places, key_of(id));
    if (!place) return NULL;
    if (id_equal(&m->workers[*place].id, id)) return &m->workers[*place];
    for (uint32_t i = 0; i < m->worker_count; i++)  // two ids can begin with the same bytes
        if (id_equal(&m->workers[i].id, id)) return &m->workers[i];
    return NULL;
}

bool task_worker_is_here(const struct task_job *m, const struct core_id *id)
{
    const struct job_options *o = m->job->options;
    return id_equal(id, &o->key->id) || o->state_of(o->context, id) <= GOSSIP_SUSPECT;
}

bool task_knows(const struct task_job *m, const struct core_id *id)
{
    return task_worker_find(m, id) || task_worker_is_here(m, id);
}

static bool index_worker(struct task_job *m, uint32_t place)
{
    const uint64_t key = key_of(&m->workers[place].id);
    return key_map_find(&m->places, key) || key_map_put(&m->places, key, place);
}

static void close_worker(struct task_job *m, struct task_worker *w)
{
    task_claims_free(m, w);
    task_fits_forget(m, w);
    free(w->request);
    free(w->why);
}

// Replaces a lost worker. Its blocks and its place in the index mustn't pass to the new one.
static struct task_worker *replace(struct task_job *m, const struct core_id *id)
{
    uint32_t at = 0;
    while (at < m->worker_count && m->workers[at].alive) at++;
    if (at == m->worker_count) return NULL;
    close_worker(m, &m->workers[at]);
    m->workers[at] = (struct task_worker){.id = *id};
    for (uint32_t i = 0; i < m->worker_count; i++) m->workers[i].shares = false;
    for (uint32_t b = 0; b < m->block_count; b++) m->blocks[b].owner = TASK_NOBODY;
    const uint64_t salt = m->places.salt;
    key_map_close(&m->places);
    key_map_open(&m->places, salt);
    for (uint32_t i = 0; i < m->worker_count; i++)
        if (!index_worker(m, i)) return NULL;  // a worker missing from the index is added when it is heard again
    return &m->workers[at];
}

static struct task_worker *add(struct task_job *m, const struct core_id *id)
{
    if (m->worker_count == TASK_WORKERS_MAX) return replace(m, id);
    if (m->worker_count == m->worker_room) {
        const uint32_t room = m->worker_room ? 2 * m->worker_room : WORKERS_LEAST;
        struct task_worker *grown = realloc(m->workers, room * sizeof *grown);
        if (!grown) return NULL;
        m->workers = grown;
        m->worker_room = room;
    }
    m->workers[m->worker_count] = (struct task_worker){.id = *id};
    return index_worker(m, m->worker_count) ? &m->workers[m->worker_count++] : NULL;
}

void task_workers_open(struct task_job *m)
{
    const struct core_hash salt = hash_bytes(m->job->options->key->secret, CORE_SECRET_SIZE);
    uint64_t first;
    memcpy(&first, salt.bytes, sizeof first);
    key_map_open(&m->places, first);
    m->self = TASK_NOBODY;
}

void task_workers_free(struct task_job *m)
{
    key_map_close(&m->places);
    for (uint32_t i = 0; i < m->worker_count; i++) close_worker(m, &m->workers[i]);
    free(m->workers);
}

const char *task_worker_why(const struct task_worker *w)
{
    return w->why ? w->why : "";
}

bool task_worker_note(struct task_job *m, const struct core_id *id, uint32_t slots, const char *why)
{
    struct task_worker *w = task_worker_find(m, id);
    const bool known = w;
    if (!w) w = add(m, id);
    if (!w) return false;
    if (task_is_convicted(m, id)) {
        slots = 0;
        why = TASK_WHY_CONVICTED;
    }
    // This peer is always present, so its entry is never replaced.
    if (id_equal(id, &m->job->options->key->id)) m->self = (uint16_t)(w - m->workers);
    const bool alive = task_worker_is_here(m, id);
    m->unshared |= !known || w->slots != slots || w->alive != alive;
    w->has_returned |= known && alive && !w->alive;
    w->slots = slots;
    w->alive = alive;
    if (alive != w->claims_count) m->expiry_ms = 0;  // they are reviewed
    if (strcmp(task_worker_why(w), why) != 0) {
        free(w->why);
        w->why = why[0] ? strdup(why) : NULL;  // without memory the reason is lost
    }
    return !known;
}

// Would the worker be a second voter on the host of a present one?
static bool crowds_host(const struct task_job *m, const struct core_id *id, const struct core_id *members,
                        uint32_t count)
{
    const struct job_options *o = m->job->options;
    for (uint32_t k = 0; k < count && o->share_host; k++)
        if (!chain_gone(m->job->chain, &members[k]) && o->share_host(o->context, id, &members[k])) return true;
    return false;
}

const struct core_id *task_substitute(const struct task_job *m, const struct core_id *members, uint32_t count)
{
    const struct core_id *lasting = NULL, *ephemeral = NULL;
    for (uint32_t i = 0; i < m->worker_count; i++) {
        const struct task_worker *w = &m->workers[i];
        const struct run_enter *request = run_requests_of(&m->job->requests, &w->id);
        bool free = w->alive && !(request && request->leaving) && !chain_gone(m->job->chain, &w->id);
        for (uint32_t k = 0; k < count && free; k++) free = !id_equal(&members[k], &w->id);
        if (!free) continue;
        const bool lasts = !job_ephemeral(m->job, &w->id);
        if (lasts && !crowds_host(m, &w->id, members, count)) return &w->id;
        if (lasts && !lasting) lasting = &w->id;
        if (!ephemeral) ephemeral = &w->id;
    }
    if (lasting) return lasting;
    for (uint32_t k = 0; k < count; k++) {
        const struct run_enter *request = run_requests_of(&m->job->requests, &members[k]);
        if (!job_ephemeral(m->job, &members[k]) && !(request && request->leaving)) return NULL;
    }
    return ephemeral;
}
