// Pipeline of a group with `ranks`: the collectives between its members, in chunks (chunk.h). Several chunks are open
// at a time, so sending, adding and returning overlap. Such a group ends when it loses a program, so a chunk needs no
// decision and never begins again. Pure: the owner gives it time, memory and a way to send. One thread,
// but the owner may run the *tasks* of segments, which add, pack and copy, on others.
//
// A chunk is cut into segments, each with a tree over the members (segments.h). Addends go up that tree, as exact
// partial sums, and results and copied bytes go down. Each message has its sender's call; a member that gets no data at
// the chunk's beginning gets the call alone. chunk_route.h repeats the messages that a link has lost.
//
//   FREE          --a member's message----------------------------> AWAITED
//   FREE, AWAITED --chunk_pipeline_begin--------------------------> OPEN
//   OPEN          --all calls are here, and differ----------------> FINISHED, without a result
//   OPEN          --all calls agree, and no segment is left-------> FINISHED
//   any           --chunk_pipeline_stop, or a member's END--------> it never finishes
//
// Invariants
//   1. Chunks begin and finish in order, and at most CHUNK_WINDOW are open.
//   2. A chunk finishes only with every member's call. So all members agree on whether it has a result, and no message
//      is for a chunk beyond the slots.
//   3. When chunk n + CHUNK_WINDOW has finished here, all members have finished chunk n. Only then is its slot written
//      again, so messages are sent from the slots without a copy.
//   4. A chunk finishes only after all its messages are queued, and END follows these. So a member whose programs have
//      left takes no result from the others.
//   5. Every element is the exact sum, rounded once, so the trees don't change its bits.
//   6. A segment has one task at a time, and its chunk doesn't finish before that is completed.
#ifndef GOSSIP_REDUCE_PIPELINE_PIPELINE_H
#define GOSSIP_REDUCE_PIPELINE_PIPELINE_H

#include "gossip/reduce/pipeline/chunk_route.h"
#include "gossip/reduce/pipeline/segments.h"

struct chunk_pipeline;
struct segment_task;

struct pipeline_options {
    struct pipeline_owner owner;
    uint32_t self;          // this member's index in the layout
    uint8_t *memory;        // as chunk.h says; other processes may write it at any time
    void *memory_holder;    // keeps it mapped
    uint64_t held_limit;    // bytes of received messages that may wait for their chunks
    uint32_t packed_least;  // bytes of a packed message: FLOAT_PACK_LEAST, except in tests
    // Offers the owner a task that reads so many bytes. False, or no function: the pipeline runs it at once.
    bool (*offload)(void *context, struct segment_task *task, uint64_t bytes);
};

// Numbers on the wire.
enum pipeline_cause { PIPELINE_LOST, PIPELINE_LATE, PIPELINE_NO_MEMORY, PIPELINE_MALFORMED, PIPELINE_CAUSES };

struct pipeline_state {
    uint64_t begun, finished;  // numbers of chunks
    uint64_t limit;            // no chunk from this one on finishes; UINT64_MAX until the pipeline is stopped ..
    enum pipeline_cause cause;
    uint32_t culprit;  // .. because of this member
};

// NULL: no memory.
struct chunk_pipeline *chunk_pipeline_open(const struct pipeline_options *options,
                                           const struct pipeline_layout *layout);
void chunk_pipeline_close(struct chunk_pipeline *p);  // its tasks must be completed
// Takes a layout with the same members and programs, for the next operation. A chunk that members begin with different
// versions has no result.
void chunk_pipeline_set_layout(struct chunk_pipeline *p, const struct pipeline_layout *layout);
// Lets it pack floats for other hosts (gossip/reduce/float_pack.h), where that pays with so many cores. All members
// must be able to read them. With 0, as at first, it packs none.
void chunk_pipeline_set_packing(struct chunk_pipeline *p, uint32_t cores);

// Begins the next chunk, whose inputs are in its slot. The call may be invalid.
void chunk_pipeline_begin(struct chunk_pipeline *p, const struct chunk_call *call);
// Takes a member's message, whose bulk `holder` keeps. Malformed ones stop the pipeline.
void chunk_pipeline_receive(struct chunk_pipeline *p, uint32_t from, const struct message *m, void *holder);
// Runs or offloads the task of one segment. False: there was nothing to do.
bool chunk_pipeline_work(struct chunk_pipeline *p);
// The owner runs an offloaded task on any thread, and then completes it on the pipeline's, which frees it.
void segment_task_run(struct segment_task *t);
void chunk_pipeline_complete(struct chunk_pipeline *p, struct segment_task *t);
// Finishes the oldest open chunk, whose outputs are then in its slot. False: it isn't ready.
bool chunk_pipeline_finish(struct chunk_pipeline *p, bool *has_result);
// Sends the messages that are due. Returns the time of the next ones.
uint64_t chunk_pipeline_flush(struct chunk_pipeline *p, uint64_t now_ms);

// Lets no chunk from `limit` on finish. The others are told once those before it have finished.
void chunk_pipeline_stop(struct chunk_pipeline *p, uint64_t limit, enum pipeline_cause cause, uint32_t culprit);
void chunk_pipeline_link_down(struct chunk_pipeline *p, uint32_t member);
void chunk_pipeline_lose_member(struct chunk_pipeline *p, uint32_t member);  // it will neither send nor read any more

const struct pipeline_state *chunk_pipeline_state(const struct chunk_pipeline *p);
uint64_t chunk_pipeline_callers(const struct chunk_pipeline *p);  // members that have begun the oldest unfinished chunk
bool chunk_pipeline_has_unconfirmed(const struct chunk_pipeline *p);  // a member may still lack a message
bool chunk_pipeline_is_over(const struct chunk_pipeline *p);          // it has stopped, and the others know

#endif
