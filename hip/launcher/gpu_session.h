// GPU session: the policies for users' kernels on one device (hip/gpu/gpu_device.h), which launchers and libmycel's
// arrays share. It chooses a bundle's image, cuts a range of blocks into launches, and runs those in time slices. A
// session gives its device up at the first error, unless that is a refused image. It mustn't move while it is open.
// One thread at a time, which has opened or selected the device.
#ifndef HIP_LAUNCHER_GPU_SESSION_H
#define HIP_LAUNCHER_GPU_SESSION_H

#include "hip/gpu/gpu_memory.h"
#include "hip/gpu/gpu_module.h"
#include "hip/launcher/launcher.h"

enum { GPU_SLICE_CALLS = 32, GPU_STREAMS = 1 + GPU_SLICE_CALLS };

// Starts zeroed, which is closed.
struct gpu_session {
    struct gpu_device device;
    struct gpu_stream streams[GPU_STREAMS];  // the first takes all copies; the others open at their first launch
    struct gpu_pool pool;                    // on the first stream
    uint32_t units;                          // the device's multiprocessors; 1: unknown
    bool short_launches;
};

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
struct launcher_image {
    struct gpu_module module;
    struct gpu_function *function;   // NULL: it isn't open
    uint32_t block_x, rows;          // threads of a block
    bool takes_boxes;                // the image's
    uint32_t tabled, dynamic_bytes;  // the bundle's
    struct launcher_window window;
};

// `device` and `pci` are those of launcher_main. Each of these returns false with `why`.
bool gpu_session_open(struct gpu_session *g, const char *device, const char *pci, char why[LAUNCHER_WHY_SIZE]);
bool launcher_image_open(struct gpu_session *g, struct launcher_image *m, const struct kernel_bundle *b,
                         char why[LAUNCHER_WHY_SIZE]);
bool gpu_session_fail(const struct gpu_session *g, const char *what, char why[LAUNCHER_WHY_SIZE]);  // "WHAT: ERROR"
void gpu_session_close(struct gpu_session *g);
void launcher_image_close(struct launcher_image *m);
// The bytes from the beginning of a block's shared memory to its end; 0 after an error.
uint32_t launcher_image_shared_bytes(struct gpu_session *g, const struct launcher_image *m);
// An open module's step is a block for each multiprocessor. This makes it a wave: all blocks that the GPU runs at once.
// Those may slow each other down, so it isn't for a GPU whose launches have a time limit.
void launcher_image_step_by_waves(struct gpu_session *g, struct launcher_image *m);

// Queues a range of blocks, whatever the window says. A whole grid is one launch of the driver, and a part of a grid
// with rows up to five.
void launcher_image_launch(struct gpu_session *g, const struct launcher_image *m, uint32_t stream,
                           struct kernel_call call, uint32_t blocks);
// Fills the __constant__ variables that are arguments of the call, if the signature has any.
void launcher_image_fill(struct gpu_session *g, const struct launcher_image *m, const struct kernel_signature *s,
                         struct kernel_call call);

// A time slice in flight. Starts zeroed, and keeps its events for the next one until the process ends.
struct launcher_slice {
    struct gpu_event *began, *ended[GPU_SLICE_CALLS];
    uint32_t calls, blocks;  // a bit for each call that has a launch in it; of all these
    uint64_t queueing_us;
};
// Queues a slice behind those in flight: each of `count` calls up to the block in front of its `end`, but for no more
// blocks than the window has. Call k has stream 1 + k, so copies on the first stream don't wait for it. Advances the
// calls' first blocks, and returns whether any are left.
bool launcher_slice_queue(struct gpu_session *g, const struct launcher_image *m, struct launcher_slice *slice,
                          struct kernel_call *calls, const uint32_t *ends, uint32_t count);
// Waits for it, and returns its microseconds.
uint64_t launcher_slice_await(struct gpu_session *g, const struct launcher_slice *slice);

#endif
