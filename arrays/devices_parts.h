// Parts of the engine for GPUs (devices.h): devices.c has the devices, their plan and the transfers, and
// devices_launch.c the way of a launch. Their functions are called with the lock.
#ifndef ARRAYS_DEVICES_PARTS_H
#define ARRAYS_DEVICES_PARTS_H

#include "arrays/devices.h"
#include "arrays/places.h"
#include "arrays/spread.h"

// A kernel's images on the GPUs. It keeps the kernel alive.
struct array_modules {
    struct array_modules *next;
    struct mycel_code *code;
    struct gpu_module of[ARRAY_GPUS_MAX];
};

// Bytes that a share of the running launch may read or write.
struct array_access {
    struct mycel_array *array;
    struct kernel_range range;
    uint32_t place;
    bool writes;
};

struct array_devices {
    struct array_devices_order order;
    pthread_mutex_t lock;  // of all that follows
    struct array_places places;
    struct spread spread;  // its holders are the places, of which the home stands for the cores
    struct array_modules *modules;
    // ---- of the running launch ----
    struct kernel_launch launch;
    struct array_gpu_share shares[ARRAY_GPUS_MAX + 1];  // by place in the plan; the cores' has no GPU
    uint32_t share_count;
    struct array_access *accesses;
    size_t access_count, access_room;
    struct writer totals;
    struct kernel_reach reach;
};

// ---- devices.c ----
// Runs the engine, or a hook, without the lock. CANCELLED: the hook has ended the run.
int devices_run_on_cores(struct array_devices *d, const struct array_operation *op, uint32_t first, uint32_t count,
                         struct array_outcome *out);
int devices_obtain(struct array_devices *d, struct mycel_array *a, struct kernel_range r);
int devices_publish(struct array_devices *d, struct mycel_array *a, struct kernel_range r);
void devices_replan(struct array_devices *d);  // without the GPUs that have failed, or aren't ready

// ---- devices_launch.c ----
// An error without `out->why` has its cause in the places' `why`.
int devices_launch(struct array_devices *d, const struct array_operation *op, uint32_t first, uint32_t count,
                   struct array_outcome *out);

#endif
