// Models with a name on this peer (llm/node/models/models.h) are in its inventory under that name, so that every member
// can find them and fetch them by hash. Two copies are kept, as of all objects. Missing records are announced: for a
// new name, for one given by an older program (which wanted one copy), or if the entry was released.
#include <string.h>

#include "node/home/self.h"
#include "llm/node/models/for_keeper.h"
#include "llm/node/models/models.h"
#include "llm/node/models/runs.h"
#include "node/runtime.h"
#include "node/store/shared_store.h"
#include "mesh/store/object.h"

static bool is_named(const struct models *all, struct slice name, const struct core_hash *root)
{
    for (uint32_t i = 0; i < all->count; i++) {
        const struct model_entry *m = &all->items[i];
        if (strlen(m->config.name) == name.size && memcmp(m->config.name, name.data, name.size) == 0)
            return hash_equal(&m->root, root);
    }
    return false;
}

// The name has its own reference to the file, so that the model stays if the mesh releases the object.
static bool pin(struct keeper *k, const struct core_hash *root)
{
    pthread_mutex_lock(&k->store->mutex);
    const enum core_err err = object_pin(k->store->store, root);
    pthread_mutex_unlock(&k->store->mutex);
    return !err;
}

void keeper_model_let_go(struct keeper *k, const struct core_hash *root, const char *name)
{
    struct core_hash named;
    struct keep_claim c;
    uint32_t at = 0;
    const struct slice text = {(const uint8_t *)name, strlen(name)};
    // The user may have given the file the same name in the store.
    const bool listed = keep_named(k->keep, text, &k->self->key.id, &at, &named, &c);
    if (listed && c.what != INVENTORY_MODEL) return;
    if (listed && !hash_equal(&named, root))  // the file that it replaced a moment ago
        keeper_say(k, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = named, .name = text});
    if (inventory_name_valid(name, text.size))
        keeper_say(k, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = *root, .name = text});
}

void keeper_models(struct keeper *k)
{
    const struct models *all = k->runs->models;
    struct core_hash root;
    struct keep_claim c;
    const uint64_t before = k->queued_bytes;
    if (k->durable_bytes < k->models_said) return;
    for (uint32_t at = 0; keep_wanted_as(k->keep, INVENTORY_MODEL, &at, &root, &c);)
        if (!is_named(all, c.name, &root))
            keeper_say(k, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = root, .name = c.name});
    // A helper's store is for its owner's tasks. It shares models only if --store says so.
    const struct node_options *o = k->self->options;
    const bool shares = o->store != NODE_STORE_NONE && (!k->self->helper || o->store_said);
    for (uint32_t i = 0; i < all->count && shares; i++) {
        const struct model_entry *m = &all->items[i];
        const struct slice name = {(const uint8_t *)m->config.name, strlen(m->config.name)};
        uint32_t at = 0;
        if (!inventory_name_valid(m->config.name, name.size)) continue;
        if (keep_named(k->keep, name, &k->self->key.id, &at, &root, &c) &&
            (c.what != INVENTORY_MODEL || c.copies >= KEEP_COPIES || !hash_equal(&root, &m->root)))
            continue;  // the name also belongs to another object
        if (shared_store_has(k->store, &m->root) && pin(k, &m->root))
            keeper_add(k, &m->root, m->size, INVENTORY_MODEL, KEEP_COPIES, m->config.name);
    }
    if (k->queued_bytes != before) k->models_said = k->queued_bytes;
}
