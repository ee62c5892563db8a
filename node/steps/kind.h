// Kind of a step, such as a Python function or a kernel: the code that runs a holder's shards in workers. The driver
// (stepping.h) queues the shards of an order, all of whose inputs are in this peer's memory. The kind takes
// shards from that queue as its workers get free, and reports each one once. Loop's thread.
//
//   refuses? -> wake -> (step_work_take -> step_work_done | step_work_lost | step_work_fault).. -> end
//
// A kind may call the step_work_ functions from its hooks and from its workers' callbacks; they never call it back.
#ifndef NODE_STEPS_KIND_H
#define NODE_STEPS_KIND_H

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "core/sign.h"

struct offered_files;
struct sched_cpus;
struct tasks;

enum { STEP_INPUTS_MAX = 64, STEP_OUTPUTS_MAX = 16, STEP_WHY_SIZE = 200, STEP_ANY_NODE = -1 };
enum { STEP_SOURCE_MAX = 1 << 20 };

// A shard in this peer's memory. Its bytes never change.
struct shard {
    uint64_t serial;  // never used twice by this peer: the key for a worker's mapping, or a copy on a GPU
    int file;         // a sealed memfd, which stays the driver's
    uint64_t bytes;
    int node;  // the memory node of its pages, or STEP_ANY_NODE
};

// This peer's share of one step, or a further one: a step may bring several. All of it is valid until the kind's `end`.
struct step_work {
    struct tasks *tasks;     // for workers
    struct core_id caller;   // the member that leads the step
    uint64_t connection;     // of the caller's program; random
    struct slice arguments;  // the data of the STEP frame: hostile bytes
    uint64_t step;           // works of one connection and step have equal arguments
    uint32_t shards;         // of the whole step
    uint32_t input_count, output_count;
    uint64_t output_row_bytes[STEP_OUTPUTS_MAX];  // 0: an item of any size
    uint64_t whole;                               // bitmap of the inputs that are whole collections
    bool each;                                    // step_work_done names one shard, whose value is any bytes
    struct offered_files *offered;                // the step is over an offer: for warm_order. It is none of the inputs
    void *own;                                    // the kind's; starts as NULL
};

// The code of a step over an offer. The owner's log keeps all of it, so it must hold none of the step's values.
struct step_code {
    struct slice source;    // for people; at most STEP_SOURCE_MAX
    struct slice parts[2];  // other bytes that decide what runs
    uint64_t inputs;        // bitmap of the whole inputs that are code
};

struct step_kind {
    size_t size;  // of its state, `state` below, which starts zeroed
    // Writes into `why` why this peer can't run the step, as "has no GPU". May be NULL.
    void (*refuses)(void *state, const struct step_work *w, char why[STEP_WHY_SIZE]);
    void (*wake)(void *state, struct step_work *w);  // the queue has shards
    void (*end)(void *state, struct step_work *w);   // the step is over, perhaps while shards run: forget `w`
    // ---- each may be NULL ----
    // Called first. False: the order is invalid. NULL: the kind takes no offers. Close their workers in `detached` or
    // `dropped`, which follow when an offer is withdrawn.
    bool (*code)(const struct step_work *w, struct step_code *code);
    void (*dropped)(void *state, uint64_t serial);  // workers must unmap that shard, so that its memory is freed
    void (*detached)(void *state, const struct core_id *caller, uint64_t connection);  // the program has ended
    uint64_t (*gpus)(const void *state, uint64_t serial);  // a bit for each device that has a copy of that shard
    void (*second)(void *state, uint64_t now_ms);
    void (*close)(void *state);  // after `detached` for each connection
    // On the leader: makes the TOTAL's data of a valid aggregate, in memory that the caller frees. NULL: the aggregate.
    enum core_err (*total)(struct slice arguments, struct slice aggregate, struct slice *data);
};

// Takes the next shard of the queue; one on that memory node comes first. False: it is empty.
bool step_work_take(struct step_work *w, int node, uint32_t *shard);
// The same for the first that is `wanted`; `place` is its index among the work's `places` shards, which ascend. If
// `shard` is NULL, it stays in the queue.
bool step_work_take_if(struct step_work *w,
                       bool (*wanted)(const void *context, uint32_t shard, uint32_t place, uint32_t places),
                       const void *context, uint32_t *shard);
uint32_t step_work_queued(const struct step_work *w);
// An input of a shard. A whole collection gives the same for all.
const struct shard *step_work_input(const struct step_work *w, uint32_t input, uint32_t shard);
// Hands over an output that stays, before step_work_done: a memfd that allows sealing, and that nobody has mapped for
// writing. The driver seals and closes it. False: that failed, or it has no room; the shard has been reported.
bool step_work_keep(struct step_work *w, uint32_t output, uint32_t shard, int file);
// The same with a serial of step_work_serial, by which a worker can know the output before it is made.
bool step_work_keep_as(struct step_work *w, uint32_t output, uint32_t shard, int file, uint64_t serial);
uint64_t step_work_serial(struct step_work *w);
// `aggregate`: the valid sum of exactly these shards' values, which is copied; empty: they have none.
void step_work_done(struct step_work *w, const uint32_t *shards, uint32_t count, struct slice aggregate);
// Puts a taken shard back into the queue.
void step_work_return(struct step_work *w, uint32_t shard);
// The code itself reports an error: the step fails at once. The program gets `data` in STEP_FAULT.
void step_work_error(struct step_work *w, uint32_t shard, struct slice data);
// The shard has crashed its worker, or exceeded a limit. The second time the step fails, as above.
void step_work_fault(struct step_work *w, uint32_t shard, struct slice data);
// The shard's worker ended for another reason: the leader orders the shard again, twice at most.
void step_work_lost(struct step_work *w, uint32_t shard, const char *why);
// This peer can't run the step after all: others get its shards, the taken ones too.
void step_work_refuse(struct step_work *w, const char *why);
// Sends the program a STEP_NOTE (enum frame_note).
void step_work_note(struct step_work *w, uint32_t what, struct slice data);

// The memory node of the `index`-th of `count` equal parts of this peer's processors, and unless `cpus` is NULL, the
// node's processors. With `count` 0 it is the node of the shard `index`. STEP_ANY_NODE: the machine has only one.
int step_node_of(const struct tasks *tasks, uint32_t index, uint32_t count, struct sched_cpus *cpus);

#endif
