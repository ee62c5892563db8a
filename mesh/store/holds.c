#include "mesh/store/holds.h"

#include <stdlib.h>

#include "core/check.h"
#include "mesh/store/disk.h"

void holds_open(struct holds *h)
{
    *h = (struct holds){.mutex = PTHREAD_MUTEX_INITIALIZER};
}

void holds_close(struct holds *h)
{
    free(h->list);
    table_close(&h->by_root);
}

static int64_t find_hold(const struct holds *h, const struct core_hash *root)
{
    return table_find(&h->by_root, h->list, sizeof *h->list, root);
}

static bool add_hold(struct holds *h, const struct core_hash *root)
{
    if (h->count == h->room) {
        const uint32_t room = 2 * h->room + 16;
        struct hold *grown = realloc(h->list, room * sizeof *grown);
        if (!grown) return false;
        h->list = grown;
        h->room = room;
    }
    h->list[h->count] = (struct hold){*root, 1};
    if (!table_enter(&h->by_root, h->list, sizeof *h->list, h->count)) return false;
    h->count++;
    return true;
}

// The last element takes its place.
static void remove_hold(struct holds *h, uint32_t number)
{
    const uint32_t last = --h->count;
    table_remove(&h->by_root, h->list, sizeof *h->list, number);
    if (number == last) return;
    table_moved(&h->by_root, h->list, sizeof *h->list, last, number);
    h->list[number] = h->list[last];
}

enum core_err object_hold(struct store *s, const struct core_hash *root)
{
    struct holds *h = &s->holds;
    pthread_mutex_lock(&h->mutex);
    const int64_t found = find_hold(h, root);
    if (found != TABLE_NONE) h->list[found].count++;
    const bool held = found != TABLE_NONE || add_hold(h, root);
    pthread_mutex_unlock(&h->mutex);
    return held ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

void object_release(struct store *s, const struct core_hash *root)
{
    struct holds *h = &s->holds;
    pthread_mutex_lock(&h->mutex);
    const int64_t found = find_hold(h, root);
    check(found != TABLE_NONE);
    if (--h->list[found].count == 0) remove_hold(h, (uint32_t)found);
    pthread_mutex_unlock(&h->mutex);
}

bool object_is_held(struct store *s, const struct core_hash *root)
{
    pthread_mutex_lock(&s->holds.mutex);
    const bool held = find_hold(&s->holds, root) != TABLE_NONE;
    pthread_mutex_unlock(&s->holds.mutex);
    return held;
}
