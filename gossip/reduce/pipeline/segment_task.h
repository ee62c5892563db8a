// Task of a pipeline: the adding, copying and packing for one segment whose data has arrived. It has a copy of all that
// it reads of the pipeline, and only notes its messages and its failure, so any thread may run it. For this folder's
// files only: additions.c has the segments on their way up, and copies.c those on their way down.
#ifndef GOSSIP_REDUCE_PIPELINE_SEGMENT_TASK_H
#define GOSSIP_REDUCE_PIPELINE_SEGMENT_TASK_H

#include "gossip/reduce/pipeline/pipeline.h"

// The data of a message.
struct segment_data {
    enum chunk_what what;
    struct slice data;
    void *holder;
};

// Received data that waits for its turn.
struct chunk_arrival {
    struct chunk_arrival *next;
    uint32_t from;
    struct segment_data content;
};

struct segment_task {
    const struct pipeline_options *options;
    struct pipeline_layout layout;
    struct chunk_call call;
    uint64_t chunk;
    uint32_t programs;  // of this member
    uint32_t number;    // of the segment
    struct chunk_segment segment;
    struct chunk_arrival *arrivals;
    bool rises, falls;  // at the top of an all-reduce it does both
    bool packs_vectors, packs_partial_sums;
    // ---- its outcome ----
    uint64_t plain_bytes, packed_bytes;  // of the vectors that it has tried to pack
    bool has_failed;
    enum pipeline_cause cause;
    uint32_t culprit;
    uint32_t sent_count;
    struct {
        uint64_t members;
        struct segment_data content;  // the task keeps its holder
    } sent[PIPELINE_MEMBERS_MAX];
};

static inline uint8_t *segment_input(const struct segment_task *t, uint32_t program)
{
    return t->options->memory + chunk_input_at(t->programs, t->chunk, program);
}

static inline uint8_t *segment_output(const struct segment_task *t, uint32_t program)
{
    return t->options->memory + chunk_output_at(t->programs, t->chunk, program);
}

static inline bool segment_leaves_host(const struct segment_task *t, uint64_t receivers)
{
    return receivers & ~t->layout.members[t->options->self].host;
}

// A function that fails notes that in the task.

// ---- segment_task.c ----
void segment_fail(struct segment_task *t, enum pipeline_cause cause, uint32_t culprit);
void *segment_allocate(struct segment_task *t, size_t bytes, uint8_t **data);  // NULL: it has failed
void segment_send(struct segment_task *t, uint64_t members, struct segment_data content);
// The same for a plain vector or cells, which it packs if that pays.
void segment_send_floats(struct segment_task *t, uint64_t members, struct segment_data content);
// Unpacks an arrival into new memory, and returns its holder. NULL: it has failed.
void *segment_unpack(struct segment_task *t, const struct chunk_arrival *a, struct slice *plain);

// ---- additions.c ----
// Adds the programs' and the children's addends: for the parent, or at the top into the output.
void segment_add(struct segment_task *t);
// Reduces the cells of a CHUNK_SMALL_REDUCE in place. False: the sum is an error, on all members.
bool pipeline_add_cells(const struct chunk_call *call, uint32_t positions, uint8_t *cells);

// ---- copies.c ----
// Passes the parent's bytes, or at the top this member's own, to the children and into the outputs.
void segment_copy(struct segment_task *t);

#endif
