// Parts of the engine for GPUs (devices.h): devices.c has the devices, their plan and the transfers,
// devices_host.c has the host's side of copies, devices_shares.c cuts a launch, devices_launch.c has its way, and
// devices_totals.c merges its totals. Their functions are called with the lock.
#ifndef HIP_ARRAYS_GPUS_DEVICES_PARTS_H
#define HIP_ARRAYS_GPUS_DEVICES_PARTS_H

#include "hip/arrays/gpus/devices.h"
#include "hip/arrays/gpus/places.h"
#include "sched/spread.h"

enum { DEVICES_REACHES = 4 };

// A kernel's reach (hip/user/formats/reach.h) for some blocks. Finding it takes longer than the driver's launch.
struct array_known_reach {
    struct kernel_call call;  // without the numbers that can't change it
    uint32_t blocks;
    struct kernel_ranges ranges[];  // those that each parameter reads, and then those that each one writes
};

// A kernel's images on the GPUs. It keeps the kernel alive.
struct array_modules {
    struct array_modules *next;
    struct mycel_code *code;
    uint32_t numbers;                                    // as kernel_reach_numbers
    struct array_known_reach *reaches[DEVICES_REACHES];  // each may be NULL
    uint32_t reach_count;                                // that it has had
    struct array_gpu_module of[ARRAY_GPUS_MAX];
};

struct array_devices {
    struct array_devices_order order;
    uint64_t total_memory;
    pthread_mutex_t lock;  // of all that follows
    struct array_places places;
    struct spread spread;  // its holders are the places, of which the home stands for the cores
    double crowding;       // by which a plan needs more memory than the arrays have, as far as launches have shown
    struct array_modules *modules;
    struct array_gpu *busy;  // that may have operations in flight; or NULL
    struct array_pin *pins;
    bool lacks_records;  // of admitted arrays
    uint64_t launches, launches_on_cores;
    _Atomic bool is_one_gpu, are_gpus, is_loading;
    // ---- of the running launch ----
    struct kernel_launch launch;
    struct array_gpu_share shares[ARRAY_GPUS_MAX + 1];  // by place in the plan; the cores' has no GPU
    uint32_t share_count;
    struct array_access *accesses;
    size_t access_count, access_room;
    uint64_t setup_ns;  // of the running launch: for loading its kernel, the search for races, and its tally list
    struct writer totals;
    bool merges_totals;                          // as a share's
    const struct kernel_ranges *read, *written;  // by parameter, of the share that is being cut
    struct kernel_reach reach;
};

// ---- devices.c ----
// Runs the engine, or a hook, without the lock. CANCELLED: the hook has ended the run.
int devices_run_on_cores(struct array_devices *d, const struct array_operation *op, uint32_t first, uint32_t count,
                         struct array_outcome *out);
int devices_obtain(struct array_devices *d, struct mycel_array *a, struct kernel_range r);
int devices_publish(struct array_devices *d, struct mycel_array *a, struct kernel_range r);
void devices_explain(const struct array_operation *op, const char *cause, char why[ARRAY_WHY_SIZE]);
void devices_adopt(struct array_devices *d, const struct spread_plan *plan);
void devices_replan(struct array_devices *d);                    // without the GPUs that have failed, or aren't ready
bool devices_select_gpu(struct array_devices *d, uint32_t gpu);  // as array_places_select; the plans learn its memory
// The bytes for which a plan should have room, with the arrays of `op`, which may be NULL. All GPUs together have it.
uint64_t devices_pool_load(const struct array_devices *d, const struct array_operation *op);

// A plan on trial for the running launch.
struct array_pool {
    struct spread_plan plan;
    uint64_t bytes;  // for which it has room
    bool is_new, has_grown;
};
// The present plan, or the fewest GPUs that have room for the load.
void devices_pool_begin(struct array_devices *d, const struct array_operation *op, struct array_pool *pool);
bool devices_pool_grow(struct array_devices *d, struct array_pool *pool);  // false: it has all memory already
void devices_pool_adopt(struct array_devices *d, const struct array_pool *pool);

// ---- devices_host.c ----
bool devices_is_pinned(const struct array_devices *d, const struct array_operation *op, uint32_t gpu);  // its `data`
// As array_places_bring to a GPU, on the thread that runs operations, with the help of the idle cores.
int devices_upload(struct array_devices *d, uint32_t gpu, struct mycel_array *a, struct kernel_range r);

// ---- devices_shares.c ----
uint32_t devices_place_of(const struct array_devices *d, const struct array_gpu_share *s);
// Fills the shares and the accesses. False: no memory.
bool devices_cut(struct array_devices *d, const struct array_operation *op, const struct spread_plan *plan,
                 uint32_t first, uint32_t count);
bool devices_writes_are_apart(const struct array_devices *d);

// ---- devices_totals.c ----
// Makes the `totals` neutral ones of the `launch`. False: no memory.
bool devices_reset_totals(struct array_devices *d);
// It may use an array into which a launch in flight has yet to merge its totals.
bool devices_needs_totals(const struct array_gpu *g, const struct array_operation *op);
bool devices_can_merge_on(struct array_gpu *g, const struct array_operation *op);  // its totals; it is selected
// After settling a flight that had so many reads: merges the totals of those launches that haven't failed.
void devices_merge_flight(struct array_devices *d, const struct array_gpu *g, uint32_t count,
                          struct array_gpu_failure *failure);

// ---- devices_launch.c ----
bool devices_queue_launch(struct array_devices *d, const struct array_operation *op);  // the plan has one GPU
// An error without `out->why` has its cause in the places' `why`.
int devices_launch(struct array_devices *d, const struct array_operation *op, uint32_t first, uint32_t count,
                   struct array_outcome *out);

#endif
