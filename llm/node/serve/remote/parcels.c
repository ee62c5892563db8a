#include "llm/node/serve/remote/parcels.h"

#include <stdlib.h>

#include "core/arena.h"
#include "core/check.h"
#include "core/effect.h"

void parcels_open(struct parcels *all)
{
    pthread_mutex_init(&all->mutex, NULL);
    all->first = NULL;
    all->end = &all->first;
}

void parcels_close(struct parcels *all)
{
    for (struct parcel *p = parcels_take(all), *next; p; p = next) {
        next = p->next;
        free(p);
    }
    pthread_mutex_destroy(&all->mutex);
}

struct parcel *parcel_new(enum parcel_kind kind, const struct core_id *peer, const struct message *m)
{
    const size_t head = (sizeof(struct parcel) + 15) & ~(size_t)15, views = m ? message_views_size(m) : 0;
    struct parcel *p = calloc(1, head + views);
    if (!p) return NULL;
    p->kind = kind;
    if (peer) p->peer = *peer;
    if (!m) return p;
    struct arena arena = {.base = (uint8_t *)p + head, .size = views};
    check(message_copy(&arena, &p->message, m));
    return p;
}

bool parcels_put(struct parcels *all, struct parcel *p)
{
    if (!p) return false;
    p->next = NULL;
    pthread_mutex_lock(&all->mutex);
    const bool first = !all->first;
    *all->end = p;
    all->end = &p->next;
    pthread_mutex_unlock(&all->mutex);
    return first;
}

struct parcel *parcels_take(struct parcels *all)
{
    pthread_mutex_lock(&all->mutex);
    struct parcel *first = all->first;
    all->first = NULL;
    all->end = &all->first;
    pthread_mutex_unlock(&all->mutex);
    return first;
}
