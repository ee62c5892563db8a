// A process's session with one GPU: the driver, users' images, memory, and launches in time slices. libmycel has it,
// too. One thread at a time, which has opened or selected it.
#ifndef HIP_LAUNCHER_GPU_SESSION_H
#define HIP_LAUNCHER_GPU_SESSION_H

#include "hip/gpu/gpu_upload.h"
#include "hip/launcher/launcher.h"

enum { GPU_STREAMS = 32, GPU_SPARES = 4 };

// Device memory.
struct gpu_block {
    uint8_t *at;
    uint64_t size;
};

// Starts zeroed.
struct gpu_session {
    struct driver driver;
    enum kernel_vendor vendor;  // KERNEL_CPU: it isn't open
    int error;                  // the driver's first one; nothing is called after it
    bool short_launches;
    int number;                           // of the device
    uint32_t units;                       // its multiprocessors; 1: unknown
    void *context;                        // NVIDIA's
    void *streams[GPU_STREAMS];           // the first is open, and takes all copies
    struct gpu_stage stage;               // of the first stream
    struct gpu_block spares[GPU_SPARES];  // freed, and kept for the next allocation of their size
    uint64_t granule;                     // bytes that are mapped at once, after gpu_session_find_granule
    bool can_map;                         // it has a granule, and the driver hasn't refused a mapping
};

#define GPU_CALL(g, function, ...) \
    ((g)->error = (g)->error ? (g)->error : DRIVER_CALL(&(g)->driver, function, __VA_ARGS__))

// Size of a GPU's launches. It grows from one step to about 100 ms of work, so that the owner's programs get the GPU
// between two launches. Starts zeroed; pure.
struct launcher_window {
    uint32_t blocks;  // 0: one
    uint32_t step;    // `blocks` is a multiple of it, since fewer would take as long; 0: one
    uint64_t shortest_us;
    bool short_launches;  // 15 ms instead, for a GPU that may drive a screen
};
void launcher_window_update(struct launcher_window *w, uint32_t blocks, uint64_t took_us);

uint64_t launcher_now_us(void);  // of the monotonic clock

// A bundle's image on the GPU. Starts zeroed.
struct gpu_module {
    void *module, *function;
    struct slice image;      // the driver's copy
    uint32_t block_x, rows;  // threads of a block
    bool takes_boxes;        // the image's
    uint32_t tabled;         // the bundle's
    struct launcher_window window;
};

// `device` and `pci` are those of launcher_main. Each of these returns false with `why`.
bool gpu_session_open(struct gpu_session *g, const char *device, const char *pci, char why[LAUNCHER_WHY_SIZE]);
bool gpu_module_open(struct gpu_session *g, struct gpu_module *m, const struct kernel_bundle *b,
                     char why[LAUNCHER_WHY_SIZE]);
bool gpu_session_fail(const struct gpu_session *g, const char *what, char why[LAUNCHER_WHY_SIZE]);  // "WHAT: ERROR"
bool gpu_session_select(struct gpu_session *g);  // false: there is an error
void gpu_session_close(struct gpu_session *g);
void gpu_module_close(struct gpu_session *g, struct gpu_module *m);
// An open module's step is a block for each multiprocessor. This makes it a wave: all blocks that the GPU runs at once.
// Those may slow each other down, so it isn't for a GPU whose launches have a time limit.
void gpu_module_step_by_waves(struct gpu_session *g, struct gpu_module *m);

// The memory is zeroed, so a kernel never sees what another program left. Without `at`, the GPU is full; that sets no
// error.
struct gpu_block gpu_session_allocate(struct gpu_session *g, uint64_t size);
void gpu_session_free(struct gpu_session *g, struct gpu_block block);
void gpu_session_upload(struct gpu_session *g, void *to, const void *from, uint64_t size);
bool gpu_session_wait(struct gpu_session *g);  // for the first stream. False: there is an error

// The bytes that could be allocated now.
uint64_t gpu_session_memory_left(struct gpu_session *g);

// Reserved addresses, of which only the mapped granules take memory. An access to another granule is a fault. A full
// GPU sets no error, nor does a driver that refuses; the latter clears `can_map`.
void gpu_session_find_granule(struct gpu_session *g);
struct gpu_block gpu_session_reserve(struct gpu_session *g, uint64_t granules);  // without `at`, it has failed
void gpu_session_unreserve(struct gpu_session *g, struct gpu_block block);       // none of its granules is mapped
bool gpu_session_map(struct gpu_session *g, uint8_t *granule);                   // zeroes it
void gpu_session_unmap(struct gpu_session *g, uint8_t *granule);

// Queues a range of blocks, whatever the window says. A whole grid is one launch of the driver, and a part of a grid
// with rows up to five.
void gpu_module_launch(struct gpu_session *g, const struct gpu_module *m, uint32_t stream, struct kernel_call call,
                       uint32_t blocks);
// Fills the __constant__ variables that are arguments of the call, if the signature has any.
void gpu_module_fill(struct gpu_session *g, const struct gpu_module *m, const struct kernel_signature *s,
                     struct kernel_call call);
// Runs one time slice, and waits for it: each of `count` calls on a stream of its own, up to the block in front of its
// `end`, but for no more blocks than the window has. Advances their first blocks, and returns whether any are left.
bool gpu_module_run_slice(struct gpu_session *g, struct gpu_module *m, struct kernel_call *calls, const uint32_t *ends,
                          uint32_t count);

#endif
