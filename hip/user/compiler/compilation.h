// State of one request while it is compiled, and its first steps, which find the kernel's signature. compile.c lists
// all steps, and makes the images.
#ifndef HIP_USER_COMPILER_COMPILATION_H
#define HIP_USER_COMPILER_COMPILATION_H

#include <stdatomic.h>
#include <stdlib.h>

#include "hip/user/analysis/barriers.h"
#include "hip/user/analysis/reach_program.h"
#include "hip/user/compiler/whole.h"
#include "hip/user/formats/buffers.h"

enum { FLAGS_SIZE = 1536 };

#define TRACED_JOBS "traced-"  // the prefix of the jobs that make traced images beside the others

static const char language_flags[] = TOOLCHAIN_LANGUAGE;
static const char float_pair[] = "<2 x float>";
static const char inline_all[] = "-mllvm -inline-threshold=1000000";

struct compiled {
    struct slice bytes;  // as they are cached (interim.h)
    bool is_interim;
    enum core_err err;
    char log[KERNEL_LOG_SIZE];
};

struct compilation {
    struct kernel_request *request;
    struct toolchain tools;
    struct kernel_bundle bundle;
    struct kernel_needs needs;
    struct reach_program program;  // of the bundle's `reach`
    struct kernel_source source;
    enum excerpt_reach reach;  // of the text that compiles
    struct slice module;       // of a whole file; else the cut text is the source
    uint32_t placed;           // a bit for each vendor whose bitcode of the module has been written
    bool borrows_bitcode;      // its jobs are TRACED_JOBS, and the others' bitcode serves them
    struct slice text;         // the source, between the runtime and the entry
    struct kernel_convergence convergence;
    struct compiled images[KERNEL_TARGETS];
    _Atomic uint32_t next_row;
};

static inline void release(struct slice *bytes)
{
    free((void *)(uintptr_t)bytes->data);
    *bytes = (struct slice){0};
}

static inline uint32_t block_depth(const struct kernel_request *r)
{
    return r->block_z ? r->block_z : 1;
}

static inline uint32_t threads_of(const struct kernel_request *r)  // of a block
{
    return r->block_x * r->block_y * block_depth(r);
}

static inline bool translates_addresses(const struct kernel_request *r)  // on GPUs (translation.h)
{
    return module_is(r->source) && (r->usage.follows_pointers || r->usage.stores_pointers);
}

// The images take the size of a block from each call, and the request has its limit (queued.h).
static inline bool takes_any_block(const struct kernel_request *r)
{
    return module_is(r->source) && kernel_request_defines(r, "MYCEL_ANY_BLOCK");
}

// One image for a GPU then serves all sizes of dynamic shared memory.
static inline bool sizes_at_launch(const struct kernel_request *r)
{
    return r->shared && !r->fixes_shared;
}

static inline uint32_t dynamic_size_for_gpus(const struct kernel_request *r)
{
    return sizes_at_launch(r) ? MODULE_SIZE_OF_LAUNCH : r->shared;
}

// A box's origin needs a value that no parameter has (buffers.h).
static inline bool takes_boxes(const struct compilation *c)
{
    return c->request->rows && c->bundle.signature.count <= KERNEL_VALUE_ORIGIN;
}

static inline bool waits(const struct kernel_needs *needs)
{
    return needs->barriers || needs->shuffles || needs->lockstep || needs->polls;
}

static inline bool has_warps_abreast(const struct compilation *c)  // device/fibers.inc
{
    return module_is(c->request->source) && c->needs.shuffles && c->needs.barriers;
}

struct core_hash compilation_key(const struct compilation *c, const char *what);  // for the cache
CORE_MUST_USE enum core_err compilation_find_signature(struct compilation *c);    // and the needs and the usage
CORE_MUST_USE enum core_err compilation_write_text(struct compilation *c);
void compilation_drop_lacking_targets(const struct compilation *c);  // those that its Clang lacks, from the request
// Writes the module, if there is one, as bitcode for this vendor. The other gives the flags that link it to the text.
CORE_MUST_USE enum core_err compilation_place_module(struct compilation *c, enum kernel_vendor vendor);
const char *compilation_linking(const struct compilation *c, enum kernel_vendor vendor);

#endif
