// Objects of tasks in the store: their names begin with the first digits of their task's id, and they stay until that
// task has ended.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "gossip/key_map.h"
#include "runs/task/queue.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/store/keeper.h"
#include "node/task/tasks.h"

enum { NAME_SIZE = 64 };

static struct slice write_name(const struct core_hash *run, const char *what, uint32_t number, char name[NAME_SIZE])
{
    char id[TASKS_DIGITS + 1];
    hex_encode(id, run->bytes, TASKS_DIGITS / 2);
    return (struct slice){(const uint8_t *)name, (size_t)snprintf(name, NAME_SIZE, "%s.%s.%u", id, what, number)};
}

void tasks_keep(struct tasks *all, const struct core_hash *run, const struct core_hash *object, uint64_t size,
                const char *what, uint32_t number)
{
    char name[NAME_SIZE];
    (void)write_name(run, what, number, name);
    keeper_add(all->keeper, object, size, INVENTORY_TASK, KEEP_COPIES, name);
}

bool tasks_keeps(const struct tasks *all, const struct core_hash *run, const struct core_hash *object, const char *what,
                 uint32_t number)
{
    char text[NAME_SIZE];
    const struct slice name = write_name(run, what, number, text);
    struct core_hash root;
    struct keep_claim claim;
    for (uint32_t at = 0; keep_named(all->keeper->keep, name, &all->self->key.id, &at, &root, &claim);)
        if (hash_equal(&root, object)) return true;
    return false;
}

static bool goes_on(const struct job *job)
{
    return !job_ended(job) && !job_given_up(job);
}

// A number that changes whenever an object may have become spare.
static uint64_t state_of(const struct tasks *all)
{
    const struct job *job;
    struct task_queue_status queue;
    uint64_t state = 1 + all->keeper->durable_bytes, key;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        memcpy(&key, job->run.bytes, sizeof key);
        if (goes_on(job)) state += key * (1 + (task_queue_status(job, &queue) ? queue.entries - queue.unfetched : 0));
    }
    return state;
}

static uint64_t key_of(const uint8_t *id)
{
    uint64_t key = 0;
    memcpy(&key, id, TASKS_DIGITS / 2);
    return key;
}

// False: no memory.
static bool list_tasks(const struct tasks *all, struct key_map *ids)
{
    const struct job *job;
    const struct core_hash *id;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        if (!goes_on(job)) continue;
        if (!key_map_put(ids, key_of(job->run.bytes), 0)) return false;
        for (uint32_t k = 0; (id = task_entry_id(job, k)); k++)
            if (task_entry_is_unfetched(job, k) && !key_map_put(ids, key_of(id->bytes), 0)) return false;
    }
    return true;
}

static bool is_listed(const struct key_map *ids, struct slice name)
{
    char digits[TASKS_DIGITS + 1] = "";
    uint8_t id[TASKS_DIGITS / 2];
    if (name.size > TASKS_DIGITS) memcpy(digits, name.data, TASKS_DIGITS);
    return hex_decode(id, sizeof id, digits) && key_map_find(ids, key_of(id));
}

void tasks_let_go(struct tasks *all)
{
    struct keeper *k = all->keeper;
    struct key_map ids;
    struct core_hash root;
    struct keep_claim c;
    const uint64_t state = state_of(all);
    if (k->queued_bytes != k->durable_bytes) return;  // more may be about to be announced
    if (state == all->let_go_state) return;
    key_map_open(&ids, key_of(hash_bytes(all->self->key.secret, CORE_SECRET_SIZE).bytes));
    const bool is_complete = list_tasks(all, &ids);
    bool has_spare = false;
    for (uint32_t at = 0; is_complete && keep_wanted_as(k->keep, INVENTORY_TASK, &at, &root, &c);) {
        if (is_listed(&ids, c.name)) continue;
        keeper_say(k, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = root, .name = c.name});
        has_spare = true;
    }
    if (is_complete && !has_spare) all->let_go_state = state;
    key_map_close(&ids);
}
