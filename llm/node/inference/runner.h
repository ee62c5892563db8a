// Runner of an open model: a thread with a queue of requests. It opens the model, and then runs one short pass after
// another while there are requests. Their kind (struct runner_kind) says what a pass is.
//
//   LOADING -> READY | FAILED, with a sentence
//
//   turn: moves to another device, if the loop wants that -> `exchange`: requests join and leave -> `pass`
//         -> `collect`: results for the askers, who are told -> yields (yield_rule.h) -> the next turn, or it sleeps
//
// Invariants: only the runner's thread frees requests; everything that askers share with it is under its mutex, which
// it doesn't hold while it computes. A thread of RUN_LAST would hold the mutex, and so the loop, for as long as others
// want the processor. So such a runner computes on a second thread, which takes no mutex (runner_compute).
#ifndef LLM_NODE_INFERENCE_RUNNER_H
#define LLM_NODE_INFERENCE_RUNNER_H

#include <pthread.h>

#include "llm/hip/kept.h"
#include "node/compute/throttle.h"
#include "llm/node/inference/loaded.h"
#include "llm/node/inference/placement.h"
#include "llm/node/inference/yield_rule.h"
#include "sched/placement.h"

struct pipeline;
struct pool;
struct runner;

// First member of the requests of every kind.
struct runner_request {
    struct runner_request *next;
    bool guest;            // not the owner's
    _Atomic bool dropped;  // its asker needs nothing more
};

// A kind of request, as the runner's thread sees it. Each has a state that begins with a struct runner.
struct runner_kind {
    size_t size, options_at, options_size;  // of that state; and where it has the kind's options
    // The model is loaded, and the processor's device open. `why`: CONFIG_WHY_SIZE bytes.
    enum core_err (*open)(struct runner *r, char *why);
    void (*close)(struct runner *r);  // also after an error of `open`
    // Takes in requests that have come, and frees dropped ones (runner_remove): under the mutex, also when it is
    // closed.
    void (*exchange)(struct runner *r);
    // Fills in `done` for the yield rule. False: there is nothing to do until runner_wake.
    bool (*pass)(struct runner *r, struct finished_pass *done);
    bool (*collect)(struct runner *r);                        // under the mutex. True: there are results to tell
    bool (*waits)(const struct runner_request *q);            // under the mutex: can a pass go on with it?
    bool (*move)(struct runner *r, struct model_device *to);  // False: not yet
};

struct runner_options {
    struct model_source source;
    struct devices *devices;
    struct model_use *use;   // it outlives the runner, like `devices`; NULL: its time isn't counted
    struct sched_lane lane;  // part of the processor (devices_cpu_lane)
    // RUN_ASIDE: after the owner's other programs; RUN_LAST: only where no other thread needs the processor.
    enum { RUN_NORMAL, RUN_ASIDE, RUN_LAST } rank;
    const void *own;              // options of the kind, which are copied
    void (*told)(void *context);  // there are results, or another state; any thread
    void *context;
};

enum runner_state { RUNNER_LOADING, RUNNER_READY, RUNNER_FAILED };

struct runner_counts {
    uint32_t writing, waiting, resting;
    uint64_t questions, prompt_tokens, kept_tokens, tokens;  // totals since it was opened
};

struct runner {
    const struct runner_kind *kind;
    struct runner_options options;
    pthread_t thread;
    pthread_mutex_t mutex;  // protects everything up to `wanted`
    pthread_cond_t wake;
    enum runner_state state;
    char why[CONFIG_WHY_SIZE];
    _Atomic bool closing;
    bool ended, called;            // `called`: something has changed since the thread last looked
    struct runner_request *first;  // all requests that weren't freed yet, in the order of arrival
    struct runner_counts counts;
    struct model_device place, wanted;  // `wanted`: empty, or the device to move to
    // Once it is READY, these don't change, and any thread may read them.
    struct loaded_model model;
    uint32_t context;    // maximum tokens of a text
    enum hip_kept kept;  // type of keys and values
    // ---- the thread's ----
    struct hip_device *device;  // the processor
    struct sched_lane_binding binding;
    struct pool *last;         // for RUN_LAST: this thread, and the one that computes
    struct throttle throttle;  // for RUN_LAST
    struct placement placement;
};

// ---- the loop, or whoever has opened it ----
CORE_MUST_USE enum core_err runner_open(struct runner **out, const struct runner_kind *kind,
                                        const struct runner_options *options);
// Begins to end the thread; true once it has ended, and runner_close needn't wait. On a busy machine, a thread of low
// priority takes long to free its model.
bool runner_end(struct runner *r);
// Ends the thread within the time of a pass. All requests must have been dropped. Accepts NULL.
void runner_close(struct runner *r);

// Moves a READY model without a GPU to one, and others back if they can't stay there. Loop's thread, once a second; the
// runner must have a `use`.
void runner_choose_place(struct runner *r, struct placement_choice *c, const char *name);

// ---- any thread ----
// `why` (CONFIG_WHY_SIZE bytes, or NULL) has the reason for FAILED.
enum runner_state runner_state(struct runner *r, char *why);
struct runner_counts runner_counts(struct runner *r);
void runner_place(struct runner *r, struct model_device *out);
// Moves the model to that GPU, or to the processor. runner_place returns the result.
void runner_move(struct runner *r, const struct model_device *to);
void runner_wake(struct runner *r);
// Has it no requests, and isn't it loading?
bool runner_is_idle(struct runner *r);
// `q`, from malloc, belongs to the runner until its asker drops it.
void runner_ask(struct runner *r, struct runner_request *q);
void runner_drop(struct runner *r, struct runner_request *q);

// ---- the kinds ----
// Unlinks the dropped request at `*at`, to be freed.
struct runner_request *runner_remove(struct runner_request **at);
void runner_set_place(struct runner *r, struct model_device *place);
// Calls it with the runner's rank, and returns when it has returned. It mustn't take a mutex of the loop's.
void runner_compute(struct runner *r, void (*call)(void *context), void *context);

#endif
