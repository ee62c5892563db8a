// Kernels as steps on a holder (hip/launcher/step.h). Each connection has a launcher for each slot that it has used
// (node/task/kernel/kernel_slots.h), which keeps the shards that it has seen. An idle launcher takes its share of a
// work's queue in one call, and returns those that it hasn't begun after LAUNCHER_STEP_MS. Loop's thread.
//
//   a launcher   none -> greeted -> idle <-> busy; its end returns its shards, or blames them
//
// Invariants
//   1. `held` has exactly the serials that the launcher has mapped, apart from `drops`, which its next call names.
//   2. A fault is reported only for a call of one shard. After a fault of a larger call, the work goes shard by shard.
//   3. A device that can't run a work is barred from it. Without any device the work is refused.
//   4. A launcher that sees an offer's rows runs no work but over that offer, so all that it runs is in the log.
//   5. With several GPUs, each shard of rows has a home among them, and no other of them takes it: the GPU that has a
//      copy, or else the one of its place in the work. Cores, and GPUs that are much slower, take any shard.
//
// Files: kernel.c deals out the shards, kernel_call.c has a launcher's calls, kernel_total.c the totals.
#ifndef NODE_STEPS_KERNEL_H
#define NODE_STEPS_KERNEL_H

#include "client/kernel_step.h"
#include "node/steps/kernel_total.h"
#include "node/steps/kind.h"
#include "node/task/kernel/kernel_launcher.h"

enum { KERNEL_SPEEDS = 8, KERNEL_HOMES = 64 };

struct kernel_work {
    struct kernel_work *next;
    struct step_work *w;
    struct kernel_connection *connection;
    struct launcher_step step;
    uint64_t bundle;  // its serial
    uint64_t barred;  // a bit for each device
    char why[STEP_WHY_SIZE];
    bool is_careful;
    struct step_launcher *homes[KERNEL_HOMES];  // the GPUs that divide its shards, while they are dealt
    uint32_t home_count;
    struct slice arguments;   // the work's, or over an offer ..
    uint8_t own_arguments[];  // .. a copy with this holder's number of rows
};

struct serials {
    uint64_t *of;
    uint32_t count, room;
};

struct step_launcher {
    struct kernel_connection *connection;
    uint32_t device;
    int node;                     // of memory, near its processors
    struct warm_channel *worker;  // NULL: none
    struct serials held, drops;   // the former ascending
    bool has_failed;              // its GPU can't run this bundle, as `refusal` says
    uint64_t failed_bundle;
    char refusal[LAUNCHER_REFUSAL_SIZE];
    struct kernel_speed {
        uint64_t bundle, calls;
        double last, best;  // blocks a microsecond
    } speeds[KERNEL_SPEEDS];
    // ---- its open call ----
    struct kernel_work *work;  // NULL: it has no shards, or their work is over
    uint32_t shards[LAUNCHER_STEP_SHARDS], count;
    struct shard outs[LAUNCHER_STEP_FILES];  // for each shard, each output
    uint32_t out_count;
    uint64_t due_ms;  // by the step's time limit
    bool has_begun;   // a GPU has loaded the kernel
};

struct kernel_connection {
    struct kernel_connection *next;
    struct tasks *tasks;
    struct core_id caller;
    uint64_t number;
    struct offered_files *offered;  // NULL: none. Each offer has launchers of its own
    struct kernel_work *works;
    struct step_launcher *launchers[TASK_SLOTS_MAX];
};

extern const struct step_kind kernel_step_kind;

// ---- kernel.c ----
void kernel_connection_serve(struct kernel_connection *c);  // gives its idle launchers work
bool kernel_work_take(struct kernel_work *k, const struct step_launcher *l, uint32_t *shard);  // as step_work_take
void kernel_work_bar(struct kernel_work *k, uint32_t device, const char *why);

// ---- kernel_call.c ----
extern const struct warm_user step_launcher_user;
// Calls the launcher, which is awake, with up to `most` shards of the work's queue. `k` may be NULL.
void step_launcher_call(struct step_launcher *l, struct kernel_work *k, uint32_t most);
bool step_launcher_holds(const struct step_launcher *l, uint64_t serial);
void step_launcher_drop(struct step_launcher *l, uint64_t serial);
void step_launcher_clear(struct step_launcher *l);  // its worker is gone
// Reports a shard's fault. `ends`: the step fails at once.
void kernel_work_blame(struct kernel_work *k, uint32_t shard, enum kernel_step_fault fault, const char *cause,
                       bool ends);

#endif
