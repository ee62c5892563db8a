// Helper threads of a thread that seals or opens records, so that one connection isn't limited to one core's cipher.
// They start with the first batch that they can share, and inherit their owner's CPUs. The owner's thread.
#ifndef MESH_BULK_CIPHER_CREW_H
#define MESH_BULK_CIPHER_CREW_H

#include <stdint.h>

enum { CIPHER_BATCH_MAX = 4 };  // records; the owner's copies to or from the system take as long as one of them

struct cipher_crew {
    uint32_t threads;  // with the owner; 0: one for every two of its CPUs
    struct pool *pool;
};

// The records that a batch should have, from 1 on. `crew` may be NULL.
uint32_t cipher_crew_batch(const struct cipher_crew *crew);
// Calls `work` once for each record below `count`, and returns after all. `crew` may be NULL for a single one.
void cipher_crew_run(struct cipher_crew *crew, uint32_t count, void (*work)(void *context, uint32_t record),
                     void *context);
void cipher_crew_close(struct cipher_crew *crew);

#endif
