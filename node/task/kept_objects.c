// Objects of tasks in the store: their names begin with the first digits of their task's id, and they stay until that
// task has ended. The results of a task in custody (kept_results.c) stay until they are fetched.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "gossip/key_map.h"
#include "runs/task/queue.h"
#include "node/clock.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/store/keeper.h"
#include "node/task/tasks.h"

enum { NAME_SIZE = 64 };

// The objects that a task still needs.
enum need { NEEDS_ALL, NEEDS_RESULTS };

static struct slice write_name(const struct core_hash *run, const char *what, uint32_t number, char name[NAME_SIZE])
{
    char id[TASKS_DIGITS + 1];
    hex_encode(id, run->bytes, TASKS_DIGITS / 2);
    return (struct slice){(const uint8_t *)name, (size_t)snprintf(name, NAME_SIZE, "%s.%s.%u", id, what, number)};
}

// This peer, the task's maker, and a few of its hosts: present ones first, from a place that depends on the object.
static struct inventory_keepers choose_keepers(const struct tasks *all, const struct core_hash *object,
                                               struct slice readers)
{
    struct inventory_keepers keepers = {0};
    const struct core_id *ids = (const struct core_id *)readers.data;
    const uint32_t count = (uint32_t)(readers.size / sizeof *ids), first = object->bytes[0];
    if (!count) return keepers;
    inventory_keepers_add(&keepers, &all->self->key.id);
    inventory_keepers_add(&keepers, &ids[0]);
    for (uint32_t i = 0; i < count && keepers.count < INVENTORY_KEEPERS_MAX; i++) {
        const struct core_id *id = &ids[(first + i) % count];
        if (gossip_state_of(peer_gossip(all->protocol->peer), id) == GOSSIP_ALIVE) inventory_keepers_add(&keepers, id);
    }
    for (uint32_t i = 0; i < count; i++) inventory_keepers_add(&keepers, &ids[(first + i) % count]);
    return keepers;
}

static void want(struct tasks *all, const struct core_hash *run, const struct kept_object *object, uint8_t copies,
                 struct inventory_keepers keepers)
{
    char name[NAME_SIZE];
    keeper_say(all->keeper, &(struct inventory_record){.kind = INVENTORY_WANTS,
                                                       .root = object->root,
                                                       .size = MIN(object->size, UINT64_MAX / 4),
                                                       .copies = copies,
                                                       .what = INVENTORY_TASK,
                                                       .since_s = node_wall_s(),
                                                       .name = write_name(run, object->what, object->number, name),
                                                       .keepers = keepers});
}

void tasks_keep(struct tasks *all, const struct core_hash *run, const struct core_hash *object, uint64_t size,
                struct slice readers, const char *what, uint32_t number)
{
    keeper_say(all->keeper, &(struct inventory_record){.kind = INVENTORY_HOLDS, .root = *object, .size = size});
    want(all, run, &(struct kept_object){*object, size, what, number}, KEEP_COPIES,
         choose_keepers(all, object, readers));
}

static bool find_own_claim(const struct tasks *all, const struct core_hash *run, const struct kept_object *object,
                           struct keep_claim *claim)
{
    char text[NAME_SIZE];
    const struct slice name = write_name(run, object->what, object->number, text);
    struct core_hash root;
    for (uint32_t at = 0; keep_named(all->keeper->keep, name, &all->self->key.id, &at, &root, claim);)
        if (hash_equal(&root, &object->root)) return true;
    return false;
}

bool tasks_keeps(const struct tasks *all, const struct core_hash *run, const struct core_hash *object, const char *what,
                 uint32_t number)
{
    struct keep_claim claim;
    return find_own_claim(all, run, &(struct kept_object){.root = *object, .what = what, .number = number}, &claim);
}

bool tasks_claim(struct tasks *all, const struct core_hash *run, const struct kept_object *object, bool alone,
                 struct slice readers)
{
    struct inventory_keepers self = {0};
    struct keep_claim claim;
    if (find_own_claim(all, run, object, &claim) && (!alone || claim.keepers.count == 1)) return false;
    inventory_keepers_add(&self, &all->self->key.id);
    if (alone)
        want(all, run, object, 1, self);
    else
        want(all, run, object, KEEP_COPIES, choose_keepers(all, &object->root, readers));
    return true;
}

bool tasks_find_kept(const struct tasks *all, const struct core_hash *run, uint32_t *at, struct kept_object *object)
{
    char text[NAME_SIZE];
    const struct slice name = write_name(run, object->what, object->number, text);
    struct keep_claim claim;
    struct keep_object found;
    if (!keep_named(all->keeper->keep, name, NULL, at, &object->root, &claim)) return false;
    object->size = keep_find(all->keeper->keep, &object->root, &found) ? 0 : found.size;
    return true;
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
        const uint64_t fetched = task_queue_status(job, &queue) ? queue.entries - queue.unfetched : 0;
        if (goes_on(job) || task_is_in_custody(job)) state += key * (1 + goes_on(job) + 2 * fetched);
    }
    return state;
}

static uint64_t key_of(const uint8_t *id)
{
    uint64_t key = 0;
    memcpy(&key, id, TASKS_DIGITS / 2);
    return key;
}

// Adds the task, and the unfetched entries of its queue. False: no memory.
static bool list_task(const struct job *job, enum need need, struct key_map *ids)
{
    const struct core_hash *id;
    if (!key_map_put(ids, key_of(job->run.bytes), need)) return false;
    for (uint32_t k = 0; (id = task_entry_id(job, k)); k++)
        if (task_entry_is_unfetched(job, k) && !key_map_put(ids, key_of(id->bytes), need)) return false;
    return true;
}

// The same for all tasks that need objects.
static bool list_tasks(const struct tasks *all, struct key_map *ids)
{
    const struct job *job;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        if (!goes_on(job) && !task_is_in_custody(job)) continue;
        if (!list_task(job, goes_on(job) ? NEEDS_ALL : NEEDS_RESULTS, ids)) return false;
    }
    return true;
}

// Input 0 is the list of files, which gives the results their names.
static bool is_input_file(struct slice name)
{
    static const char list[] = ".in.0";
    const size_t size = strlen(list);
    if (name.size < TASKS_DIGITS + size || memcmp(name.data + TASKS_DIGITS, list, size - 1) != 0) return false;
    return name.size > TASKS_DIGITS + size || name.data[name.size - 1] != '0';
}

static bool is_listed(const struct key_map *ids, struct slice name)
{
    char digits[TASKS_DIGITS + 1] = "";
    uint8_t id[TASKS_DIGITS / 2];
    if (name.size > TASKS_DIGITS) memcpy(digits, name.data, TASKS_DIGITS);
    const uint32_t *need = hex_decode(id, sizeof id, digits) ? key_map_find(ids, key_of(id)) : NULL;
    return need && (*need == NEEDS_ALL || !is_input_file(name));
}

static void open_ids(const struct tasks *all, struct key_map *ids)
{
    key_map_open(ids, key_of(hash_bytes(all->self->key.secret, CORE_SECRET_SIZE).bytes));
}

// Releases this peer's objects of the `listed` tasks, or else of all others. False: there are none.
static bool release(struct keeper *k, const struct key_map *ids, bool listed)
{
    struct core_hash root;
    struct keep_claim c;
    bool has_some = false;
    for (uint32_t at = 0; keep_wanted_as(k->keep, INVENTORY_TASK, &at, &root, &c);) {
        if (is_listed(ids, c.name) != listed) continue;
        keeper_say(k, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = root, .name = c.name});
        has_some = true;
    }
    return has_some;
}

bool tasks_give_up_orphan(struct tasks *all)
{
    struct keeper *k = all->keeper;
    const struct job *job;
    bool has_released = false;
    if (k->queued_bytes != k->durable_bytes) return false;
    for (uint32_t i = 0; !has_released && (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        struct key_map ids;
        if (!keeper_member_is_lost(k, &job->origin.maker)) continue;
        open_ids(all, &ids);
        has_released = list_task(job, NEEDS_ALL, &ids) && release(k, &ids, true);
        key_map_close(&ids);
    }
    return has_released;
}

void tasks_let_go(struct tasks *all)
{
    struct keeper *k = all->keeper;
    struct key_map ids;
    const uint64_t state = state_of(all);
    if (k->queued_bytes != k->durable_bytes) return;  // more may be about to be announced
    if (state == all->let_go_state) return;
    open_ids(all, &ids);
    if (list_tasks(all, &ids) && !release(k, &ids, false)) all->let_go_state = state;
    key_map_close(&ids);
}
