// GPU device: one card of either vendor, open in this process. It is the first of this folder's five objects, and the
// others belong to one: memory (gpu_memory.h), streams (gpu_stream.h), modules (gpu_module.h) and the vendor's BLAS
// (gpu_blas.h). They hide the differences between the drivers, and know neither bundles nor models.
//
//   closed --gpu_device_open--> open --a call of the driver fails--> failed
//                                ^-----------gpu_device_take_error-----+
//   open or failed --gpu_device_close--> closed
//
// Errors. A device keeps the first error of all its objects. While it has one, their functions call no driver and have
// no effect, not even those that free something. So the owner queues many operations, and then asks once. It may give
// the device up, or take the error and go on. A refusal that leaves another way is no error: a full GPU, a mapping, a
// graph or pinned memory. Such a function says so by its result.
//
// Ownership. The owner closes the other objects before their device. Those point to it, so it mustn't move.
//
// Threads. A device and its objects have one thread at a time. Each thread has one current device: a thread calls
// gpu_device_select before its first use of a device, and again after it has used another one.
//
// Invariants
//   1. Only an open device's objects call the driver.
//   2. No call reaches a driver that has shut down at exit (driver_lifetime.h). It fails with GPU_ERROR_ENDED.
#ifndef HIP_GPU_GPU_DEVICE_H
#define HIP_GPU_GPU_DEVICE_H

#include "hip/facts.h"

// The errors that callers tell apart. Any other number is the driver's own.
enum {
    GPU_ERROR_NO_MEMORY = 2,     // CUDA_ERROR_OUT_OF_MEMORY, hipErrorOutOfMemory
    GPU_ERROR_ENDED = 4,         // CUDA_ERROR_DEINITIALIZED, hipErrorDeinitialized
    GPU_ERROR_UNAVAILABLE = 46,  // CUDA_ERROR_DEVICE_UNAVAILABLE: another process has the GPU in exclusive mode
};

enum { GPU_ERROR_NAME_SIZE = 64, GPU_PROCESSOR_SIZE = 16 };

// A GPU's processor, as its driver names it.
struct gpu_processor {
    char name[GPU_PROCESSOR_SIZE];  // "sm_90", "gfx942"; "": unknown
    int capability;                 // NVIDIA's compute capability, 90 for 9.0; 0: unknown, or AMD's
};

// Starts zeroed, which is closed.
struct gpu_device {
    struct gpu_driver *driver;  // NULL: it is closed
    int error;                  // the first one; 0: none
    // ---- properties, which stay after it is closed ----
    bool amd;
    bool has_graphs;     // its driver has the calls
    bool has_watchdog;   // the system ends long launches, since it draws with this GPU
    int driver_version;  // 0: unknown
    struct gpu_processor processor;
    struct hip_facts facts;  // gpu_images.h adds those of the image
    // ---- for the driver ----
    int number;
    void *context;  // NVIDIA's
};

// ---- listing. It makes no context, so it works while another process has a GPU in exclusive mode. Any thread ----

struct gpu_listed {
    char id[HIP_ID_SIZE];  // as hip_facts_id, except for capitals
    uint64_t memory_bytes;
    struct gpu_processor processor;
    char error[GPU_ERROR_NAME_SIZE];  // not "": the driver counts this GPU, but fails to describe it
};

struct gpu_listing {
    uint32_t count;
    struct gpu_listed of[HIP_MAX_DEVICES];  // by the driver's index
    // ---- after an error ----
    char why[HIP_WHY_SIZE];  // with a remedy; "" after NOT_FOUND
    bool has_mismatch;       // the library and the kernel module have different versions, as after an upgrade
};

// Lists one vendor's GPUs; none after an error. NOT_FOUND: its driver isn't installed, or shows no GPU. UNSUPPORTED:
// it is too old, or doesn't load. REFUSED: this user may not use its cards, or this process its driver
// (driver_lifetime.h). IO: it fails. NO_MEMORY.
enum core_err gpu_device_list(bool amd, struct gpu_listing *out);

// ---- opening ----

struct gpu_request {
    bool amd;
    uint32_t index;  // among the GPUs that the driver shows to this process
    // A sandbox hides GPUs, and so changes their indexes. With an id (hip_facts_id), the index only chooses among the
    // GPUs that have that id, as the partitions of one AMD card may. NULL: the index decides.
    const char *id;
    // A GPU in exclusive mode is awaited for up to 15 s, since a peer that measures it closes it afterwards. Work
    // waits, and a search for usable GPUs doesn't.
    bool waits;
};

// The cause of a failed opening, which each caller words for its own readers.
struct gpu_refusal {
    enum { GPU_NO_DRIVER, GPU_NOT_SHOWN, GPU_NOT_OPENED } cause;
    char text[HIP_WHY_SIZE];  // NO_DRIVER: as a listing's `why`. NOT_OPENED: the name of `error`
    uint32_t count;           // NOT_SHOWN: the GPUs that the driver does show
    int error;                // NOT_OPENED
};

// Opens a closed device, and selects it. Errors as gpu_device_list, and NOT_FOUND for a GPU that isn't shown. The
// device then stays closed, and has no properties.
CORE_MUST_USE enum core_err gpu_device_open(struct gpu_device *d, struct gpu_request request, struct gpu_refusal *out);
// Also one that has failed, or is closed.
void gpu_device_close(struct gpu_device *d);
bool gpu_device_is_open(const struct gpu_device *d);
// Makes it the calling thread's current device. False: it has an error.
bool gpu_device_select(struct gpu_device *d);

// Asks an open device's driver for one of its sizes or speeds, by the name that it has in cudaDeviceProp. False: that
// is no such name, or the driver doesn't say. Any thread.
bool gpu_device_property(const struct gpu_device *d, const char *name, int *value);

// ---- errors ----

// Gives the device this error, unless it has one.
void gpu_device_fail(struct gpu_device *d, int error);
// Returns its error, or 0, and lets it call the driver again.
int gpu_device_take_error(struct gpu_device *d);
// The driver's name of an error: "CUDA_ERROR_ILLEGAL_ADDRESS". The result may lie in `text`.
const char *gpu_error_name(const struct gpu_device *d, int error, char text[GPU_ERROR_NAME_SIZE]);
// True if, by the vendor's manual, this process gets nothing more from any of its GPUs after that error.
bool gpu_error_is_final(const struct gpu_device *d, int error);
enum core_err gpu_error_code(int error);  // OK, NO_MEMORY or IO

#endif
