// One GPU of a queue or a holder: its memory, with the copies of arrays. A GPU has no guard pages, so each copy
// and each total lies between gaps with a pattern. An array that forgives (memory.h) has wider gaps, which become zeros
// when a launch may read them. One thread at a time, which may be another one each time.
//
// A copy is *whole*, which is a plain allocation, or *sparse*: it has addresses for the whole array, but memory only
// for some granules. Each operation that asks for room begins a *turn*, so that the oldest memory can be given up.
// A *unified* copy is the array's home itself, whose margins are its gaps. It is never given up.
//
// Invariants
//   1. The granules of a sparse copy's gaps are mapped, and have the copy's turn.
//   2. Beside unified copies, whose pages may be on the host, the GPU takes no more memory than was free at first.
#ifndef HIP_ARRAYS_GPUS_GPU_H
#define HIP_ARRAYS_GPUS_GPU_H

#include "hip/arrays/common/operation.h"
#include "hip/launcher/gpu_session.h"
#include "hip/user/formats/reach.h"

enum {
    ARRAY_GPUS_MAX = HIP_MAX_DEVICES,
    ARRAY_GPU_GAP = 1024,
    ARRAY_GPU_PATTERN = 0x5a,
    ARRAY_GPU_ALIGNMENT = 256,
    ARRAY_GPU_NOTES = 512,             // of a flight
    ARRAY_GPU_READS = 256,             // of a flight
    ARRAY_GPU_STAGED = 4 << 20,        // bytes that go up, or come down, without a wait
    ARRAY_GPU_POLL_US = 10000,         // of a wait for one's own GPU, before it sleeps
    ARRAY_GPU_CHECKED = 32,            // copies whose gaps are checked with one wait
    ARRAY_GPU_OVERLAPPED = 256 << 10,  // bytes from which a pinned copy is worth the events between streams
    ARRAY_GPU_EVENTS = 256,            // between streams, and ..
    ARRAY_GPU_CLAIMS = 1024,           // .. the claims in front of them, until the streams are joined
};

enum { ARRAY_BLAMED_OTHERS = 3 };

// The operations in flight of which one may have done something.
struct array_blame {
    const struct array_operation *first;
    const struct mycel_code *others[ARRAY_BLAMED_OTHERS];  // the first of their further kernels, up to a NULL
    uint32_t count;
};

// A read in flight, or a launch whose totals have targets. The bytes, or its scratch, wait in page-locked memory, since
// a driver would wait for a copy to any other.
struct array_gpu_read {
    const struct array_operation *op;
    uint64_t offset;
    bool is_direct;                          // its own memory is page-locked
    bool is_merged;                          // by the GPU. Only a mark for each gap of its totals comes back
    uint64_t begins[KERNEL_PARAMETERS_MAX];  // of a launch's totals in its scratch
};

// What has been queued since the GPU was last settled (gpu_launch.h).
struct array_gpu_flight {
    struct array_blame launches, others, asserting;
    struct array_gpu_copy *suspects;  // whose gaps may have been written
    const char *null_name;            // of a parameter that may have been used, though it is null
    uint32_t note_count, read_count;
    uint64_t read_bytes;
    bool has_unmerged_totals;
    double expected_us;
};

// The purpose of an event: a mark, the end of a timed launch, or without either its beginning.
struct array_gpu_note {
    double *ms;
    struct array_gpu_module *module;
    uint32_t blocks;
};

// Bytes that a launch needs beside its arrays (gpu_operands.c).
struct array_gpu_room {
    uint64_t scratch, sums;
    bool has_zones;  // in front of the scratch (hip/user/device/address_table.h)
};

// By gpu_helpers.c.
struct array_gpu_helpers {
    bool was_tried;
    struct gpu_module module;
    struct gpu_function *check, *merge;
    uint32_t *marks;  // pinned, for the gaps that are checked with one wait. NULL: the GPU has no helpers
};

enum array_gpu_stream { ARRAY_GPU_MAIN, ARRAY_GPU_UPLOADS, ARRAY_GPU_DOWNLOADS, ARRAY_GPU_STREAMS };

// By gpu_overlap.c. Events are numbered from 1 on.
struct array_gpu_overlap {
    enum array_gpu_stream stream;  // of the operation that has begun
    uint32_t credit;               // further operations of the main stream that make claims
    bool has_unclaimed_work;
    uint64_t queued;  // the main stream's count, when the last operation ended
    uint32_t claim_count, event_count;
    uint32_t last[ARRAY_GPU_STREAMS], followed[ARRAY_GPU_STREAMS][ARRAY_GPU_STREAMS];  // events of each stream
    struct gpu_event *events[ARRAY_GPU_EVENTS];
    struct array_gpu_claim {
        uintptr_t begin, end;
        uint32_t event;
        uint8_t stream;
        bool writes;
    } claims[ARRAY_GPU_CLAIMS];
};

// It starts zeroed, but for the first four fields.
struct array_gpu {
    char name[32], pci[HIP_ID_SIZE];  // "amd:0", and hip_facts_id
    bool is_lent;                     // a launch that takes too long ends the process
    uint64_t memory;                  // all that it has; once it is open, what was free then
    struct gpu_session session;
    bool is_sliced;                        // others need it between time slices: it is lent, or drives a display
    unsigned __int128 tried_links, links;  // a bit for each GPU from which it copies directly (places.c)
    uint64_t held, turn;                   // the former: bytes of its copies and its sums
    uint32_t unified_count;
    struct gpu_block scratch, sums;
    struct gpu_blas *blas;  // NULL until a product asks for it, or if it isn't installed
    void *blas_workspace;
    bool has_sought_blas;
    uint8_t *staged, *uploaded;  // on the host, each as large as the scratch: its next bytes, and its last ones
    uint64_t uploaded_size, stamps;
    uint64_t *zones;  // on the host: those that lie in front of the scratch, and room for the next. NULL: none do
    uint8_t *gaps;    // room for those that the host checks
    struct array_gpu_helpers helpers;
    struct array_gpu_overlap overlap;
    struct array_gpu_flight flight;
    struct array_gpu_note notes[ARRAY_GPU_NOTES];
    struct array_gpu_read reads[ARRAY_GPU_READS];
    void *read_stage;
    struct gpu_event *events[1 + ARRAY_GPU_NOTES], *slice_ends[2];
    double clock_ms, measured_ms;  // the time of the first event; that of all timed launches
};

// An array's copy. Its bytes are zeros at first.
struct array_gpu_copy {
    struct gpu_block block;
    uint8_t *bytes;   // NULL: there is none
    uint64_t turn;    // of its last use
    uint64_t *turns;  // the same for each granule, or 0 if that isn't mapped. NULL: the copy is whole
    const struct mycel_array *array;
    bool is_unified;
    uint8_t pattern;             // of its gaps
    struct array_blame writers;  // of these
    struct array_gpu_copy *next_suspect;
};

// Opens it if that hasn't happened, and makes it this thread's device. False, with `why`.
bool array_gpu_select(struct array_gpu *g, char why[LAUNCHER_WHY_SIZE]);
void array_gpu_close(struct array_gpu *g);
void array_gpu_close_blas(struct array_gpu *g);  // gpu_product.c
bool array_gpu_has_flight(const struct array_gpu *g);

uint64_t array_gpu_gap_size(const struct mycel_array *a);
uint8_t *array_gpu_gap(const struct array_gpu_copy *copy, bool is_behind);
void array_gpu_fill_gaps(struct array_gpu *g, const struct array_gpu_copy *copy);

uint64_t array_gpu_whole_size(const struct mycel_array *a);  // of a whole copy, with its gaps
// The numbers of the granules that hold these bytes of a sparse copy, and of those that hold its two gaps.
struct kernel_range array_gpu_granules(const struct array_gpu *g, const struct mycel_array *a, struct kernel_range r);
struct kernel_range array_gpu_front_granules(const struct array_gpu *g, const struct mycel_array *a);
struct kernel_range array_gpu_rear_granules(const struct array_gpu *g, const struct mycel_array *a);
// The reverse: the bytes of the array that these granules hold.
struct kernel_range array_gpu_bytes(const struct array_gpu *g, const struct mycel_array *a,
                                    struct kernel_range granules);
// Gives this turn to the copy, and to the mapped granules of the range, which may be empty. False: some are missing.
bool array_gpu_use(const struct array_gpu *g, const struct mycel_array *a, struct array_gpu_copy *copy,
                   struct kernel_range r);

// These take a selected GPU. False: it is full, has failed, or can't map any more.
bool array_gpu_allocate(struct array_gpu *g, const struct mycel_array *a, bool is_sparse, struct array_gpu_copy *copy);
// Also gives the array its memory, which forgives. It has only a size so far. This waits for the GPU.
bool array_gpu_unify(struct array_gpu *g, struct mycel_array *a, struct array_gpu_copy *copy);
bool array_gpu_map(struct array_gpu *g, struct array_gpu_copy *copy, struct kernel_range granules);
void array_gpu_unmap(struct array_gpu *g, struct array_gpu_copy *copy, struct kernel_range granules);
void array_gpu_free(struct array_gpu *g, struct array_gpu_copy *copy);  // also of a GPU that has failed
bool array_gpu_has_room(const struct array_gpu *g, struct array_gpu_room room);
bool array_gpu_reserve(struct array_gpu *g, struct array_gpu_room room);
void array_gpu_free_sums(struct array_gpu *g);

#endif
