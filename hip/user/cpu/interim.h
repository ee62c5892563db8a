// Interim images: simpler code for a large kernel's first launches on processors. An interim image runs thread by
// thread and has no unrolled loop, so it takes a fraction of the time to compile. A process in the background meanwhile
// puts the *final* images into the cache (background.h), and they replace it. Any thread.
//
// A bundle with interim images has a further image, the *note*, which other readers ignore:
//
//   interim   for each of them: u8 row of kernel_targets | the key of the final image in the cache
//
// Invariants
//   1. A note is followed only if this machine's compiler driver has written it, since it leads to code in the cache.
//   2. Only the cached entries of final images have those keys, so no later process takes an interim image for one.
//   3. Both images give the same bits. So a kernel gets none if races aren't sought, or if it shows the order of its
//      threads and has no recorder (queued.c).
#ifndef HIP_USER_CPU_INTERIM_H
#define HIP_USER_CPU_INTERIM_H

#include <string.h>

#include "core/hash.h"
#include "hip/user/cpu/cpu_image.h"

#define KERNEL_INTERIM_IMAGE "interim"
// With this macro a kernel counts as large. It is for the recorder of a large kernel (hit_recorder.h).
#define KERNEL_LARGE_MACRO "MYCEL_LARGE"

enum { KERNEL_INTERIM_ENTRY = 1 + CORE_HASH_SIZE };  // bytes of a note for one image

// Takes an image as it is cached: u8 is vectorised | why it isn't, with a NUL | code.
static inline struct slice kernel_cached_code(struct slice cached)
{
    const size_t head = 2 + strlen((const char *)cached.data + 1);
    return (struct slice){cached.data + head, cached.size - head};
}

bool kernel_interim_is_offered(void);  // false with MYCEL_INTERIM=no or MYCEL_RACES=none, and in a task

// Writes the bundle with its final images, and without its note. The caller frees it. False: the cache lacks one of
// them, or there is no memory.
bool kernel_interim_finish(const struct kernel_bundle *b, struct slice *bytes);

// Whether it is time to look for the final images again. It takes no lock and no memory.
bool kernel_interim_is_due(uint64_t *next_look_ms);
// Replaces the bundle's loaded image for this processor by the final one. False: that isn't there, and `k` stays.
bool kernel_interim_replace(const struct kernel_bundle *b, struct kernel_cpu *k);

#endif
