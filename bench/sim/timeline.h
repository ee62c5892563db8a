// Event queue of virtual time, ordered by time and then by creation: a 4-ary heap of small keys over a pool, so that a
// hundred thousand pending events stay cheap. The owner defines the events. One thread.
#ifndef BENCH_SIM_TIMELINE_H
#define BENCH_SIM_TIMELINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct timeline_key {
    uint64_t at, order;
    uint32_t place;  // in the pool
};

struct timeline {
    size_t event_size;  // set before the first event
    size_t count;       // pending events
    uint64_t order;
    struct timeline_key *keys;
    uint8_t *events;
    uint32_t room, used;  // capacity of keys and events; pool entries ever used
    uint32_t *free, free_count;
};

// Schedules a copy of `event` for the time `at`, and returns it; it can be changed until the next call. `event` NULL:
// the caller fills it in.
void *timeline_add(struct timeline *t, uint64_t at, const void *event);
// Time of the earliest event; UINT64_MAX if there is none.
uint64_t timeline_next(const struct timeline *t);
// Removes the earliest event and copies it to `event`, and its time to *at. False if there is none.
bool timeline_take(struct timeline *t, uint64_t *at, void *event);
void timeline_close(struct timeline *t);

#endif
