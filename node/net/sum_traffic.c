#include "node/net/sum_traffic.h"

#include <stdlib.h>
#include <sys/param.h>

#include "runs/peer.h"

enum { MARK_MS = 30000 };

// A group's small vectors travel in the place of a proof.
static uint64_t sum_bytes_of(const struct message *m, const struct core_hash **run)
{
    switch (m->type) {
    case MESSAGE_DATA: *run = &m->data.run; return m->bulk.size + m->data.proof.size;
    case MESSAGE_AGGREGATE_OFFER: *run = &m->aggregate_offer.run; return m->aggregate_offer.whole.size;
    case MESSAGE_AGGREGATE_PIECE: *run = &m->aggregate_piece.run; return m->bulk.size;
    case MESSAGE_GROUP_CHUNK: *run = &m->group_chunk.run; return m->bulk.size;
    default: return 0;
    }
}

static void drop_first(struct sum_traffic **list)
{
    struct sum_traffic *t = *list;
    *list = t->next;
    free(t->routes);
    free(t);
}

static void drop_forgotten(struct sum_traffic **list, const struct peer *peer)
{
    while (*list) {
        if (peer_job_find(peer, &(*list)->run, NULL))
            list = &(*list)->next;
        else
            drop_first(list);
    }
}

// Moves the job's entry to the front, or makes it there. NULL: no memory.
static struct sum_traffic *entry_of(struct sum_traffic **list, const struct peer *peer, const struct core_hash *run)
{
    struct sum_traffic **at = list;
    while (*at && !hash_equal(&(*at)->run, run)) at = &(*at)->next;
    struct sum_traffic *t = *at;
    if (t) {
        *at = t->next;
    } else {
        drop_forgotten(list, peer);
        t = calloc(1, sizeof *t);
        if (!t) return NULL;
        t->run = *run;
    }
    t->next = *list;
    *list = t;
    return t;
}

static void move_marks(struct sum_traffic *t, uint64_t now_ms)
{
    if (!t->route_count) t->marks_ms[0] = t->marks_ms[1] = now_ms;
    if (now_ms < t->marks_ms[1] + MARK_MS) return;
    t->marks_ms[0] = t->marks_ms[1];
    t->marks_ms[1] = now_ms;
    for (uint32_t i = 0; i < t->route_count; i++) {
        t->routes[i].marked[0] = t->routes[i].marked[1];
        t->routes[i].marked[1] = t->routes[i].bytes;
    }
}

uint64_t sum_traffic_rate(const struct sum_traffic *t, uint32_t route, uint64_t now_ms)
{
    return (t->routes[route].bytes - t->routes[route].marked[0]) * 1000 / MAX(now_ms - t->marks_ms[0], 1000);
}

void sum_traffic_count(struct sum_traffic **list, const struct peer *peer, const struct core_id *to,
                       const struct message *m, uint64_t now_ms)
{
    const struct core_hash *run = NULL;
    const uint64_t bytes = sum_bytes_of(m, &run);
    struct sum_traffic *t = bytes ? entry_of(list, peer, run) : NULL;
    if (!t) return;
    move_marks(t, now_ms);
    for (uint32_t i = 0; i < t->route_count; i++) {
        if (!id_equal(&t->routes[i].to, to)) continue;
        t->routes[i].bytes += bytes;
        return;
    }
    struct sum_route *larger = realloc(t->routes, (t->route_count + 1) * sizeof *larger);
    t->is_partial |= !larger;
    if (!larger) return;
    t->routes = larger;
    larger[t->route_count++] = (struct sum_route){.to = *to, .bytes = bytes};
}

const struct sum_traffic *sum_traffic_find(const struct sum_traffic *list, const struct core_hash *run)
{
    while (list && !hash_equal(&list->run, run)) list = list->next;
    return list;
}

void sum_traffic_close(struct sum_traffic **list)
{
    while (*list) drop_first(list);
}
