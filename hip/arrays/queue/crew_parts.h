// Parts of the crew (crew.h): crew.c has the channels and the loop, and crew_members.c the list of members.
#ifndef HIP_ARRAYS_QUEUE_CREW_PARTS_H
#define HIP_ARRAYS_QUEUE_CREW_PARTS_H

#include <stdio.h>

#include "hip/arrays/leader/recruiter.h"
#include "hip/arrays/queue/crew.h"
#include "hip/arrays/queue/queue.h"

struct crew_channel {
    int socket;  // -1: none
    struct array_stream in;
};

// A word of MYCEL_HOLDERS. It stands for the key that it named first.
struct crew_allowed {
    char word[2 * 32 + 1];
    uint8_t id[32];
    bool is_resolved;
};

struct crew {
    struct mycel_queue *q;
    struct leader leader;
    struct recruiter recruiter;
    struct crew_channel channels[WARM_RANKS_MAX];
    char connection[65];
    uint64_t now_ns, taken, noted_ns, noted_launches;
    uint64_t running_position, running_ns;  // of the oldest operation in flight; since when it is that
    uint64_t profiled_bytes;                // of those that the holders have exchanged
    struct crew_allowed *allowed;
    uint32_t allowed_count;
};

bool crew_read_allowed(struct crew *c);  // false: it has explained why
void crew_list_members(void *crew);      // as the recruiter's hook

#endif
