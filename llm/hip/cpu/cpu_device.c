// The CPU as a device: the thread pool runs each launch immediately, so there is never anything to wait for.
#include "llm/hip/backend.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>

#include "llm/hip/cpu/answer.h"
#include "llm/hip/cpu/cpu.h"
#include "llm/hip/cpu/int8.h"

enum { SPIN_NS = 25000 };  // more than the gap between two launches of a training step

struct cpu_device {
    struct hip_device device;
    enum hip_isa isa;
    cpu_kernel *const *kernels;
    cpu_kernel *answer;  // products with frozen integers by profile answer-q8
    struct pool *pool;   // NULL with one thread
    void (*wait)(void *context);
    void *wait_context;
    uint32_t threads;
    struct cpu_worker *workers;  // one a thread
    float *scratch;              // of all workers, then the shared part
};

struct cpu_event {
    struct hip_event event;
    struct timespec at;
};

static cpu_kernel *const *kernels_of(enum hip_isa isa)
{
#if defined(__x86_64__)
    if (isa == HIP_ISA_AVX512) return cpu_kernels_avx512;
    if (isa == HIP_ISA_AVX2) return cpu_kernels_avx2;
#elif defined(__aarch64__)
    if (isa == HIP_ISA_NEON) return cpu_kernels_neon;
#endif
    return cpu_kernels_portable;
}

static cpu_kernel *answer_of(enum hip_isa isa)
{
#if defined(__x86_64__)
    if (isa == HIP_ISA_AVX512 && answer_has_vnni()) return answer_vnni;
    if (isa == HIP_ISA_AVX512 || isa == HIP_ISA_AVX2) return answer_avx2;
#elif defined(__aarch64__)
    if (isa == HIP_ISA_NEON) return answer_widest();
#endif
    return answer_portable;
}

static cpu_int8_multiply *int8_multiply_of(enum hip_isa isa)
{
#if defined(__x86_64__)
    if (isa == HIP_ISA_AVX512 && answer_has_vnni()) return int8_multiply_vnni;
    if (isa == HIP_ISA_AVX512) return int8_multiply_avx512;
    if (isa == HIP_ISA_AVX2) return int8_multiply_avx2;
#elif defined(__aarch64__)
    if (isa == HIP_ISA_NEON) return answer_widest() == answer_neon ? int8_multiply_neon : int8_multiply_dotprod;
#endif
    return int8_multiply_portable;
}

// Reserves address space; pages take memory on first use.
static float *reserve(size_t floats)
{
    void *p =
        mmap(NULL, floats * sizeof(float), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    return p == MAP_FAILED ? NULL : p;
}

static enum core_err open_workers(struct cpu_device *d, const struct hip_options *options)
{
    d->wait = options->wait;
    d->wait_context = options->wait_context;
    d->workers = calloc(d->threads, sizeof *d->workers);
    d->scratch = reserve((d->threads + (size_t)1) * CPU_SCRATCH);
    if (!d->workers || !d->scratch) return CORE_ERR_NO_MEMORY;
    if (d->threads > 1) {
        const struct pool_options pool = {
            .threads = d->threads, .spin_ns = SPIN_NS, .begin = options->bind, .context = options->bind_context};
        enum core_err err = pool_open(pool, &d->pool);
        if (err) return err;
    }
    float *shared = d->scratch + d->threads * CPU_SCRATCH;
    cpu_int8_multiply *multiply = int8_multiply_of(d->isa);
    for (uint32_t i = 0; i < d->threads; i++) {
        d->workers[i] = (struct cpu_worker){i, d->threads, d->pool, d->scratch + i * CPU_SCRATCH, shared, multiply};
    }
    return CORE_ERR_OK;
}

static void cpu_close(struct hip_device *device)
{
    struct cpu_device *d = (struct cpu_device *)device;
    pool_close(d->pool);
    if (d->scratch) munmap(d->scratch, (d->threads + (size_t)1) * CPU_SCRATCH * sizeof(float));
    free(d->workers);
    free(d);
}

static void cpu_facts(const struct hip_device *device, struct hip_facts *out)
{
    const struct cpu_device *d = (const struct cpu_device *)device;
    *out = (struct hip_facts){.name = "cpu", .threads = d->threads};
    strncpy(out->isa, hip_isa_name(d->isa), sizeof out->isa - 1);
}

// Header before each buffer.
struct cpu_block {
    void *from;
    size_t mapped;  // bytes; 0: from malloc
};
enum { CPU_BLOCK_SIZE = 64 };
_Static_assert(sizeof(struct cpu_block) <= CPU_BLOCK_SIZE, "buffers are aligned to 64 bytes");

static void *block_at(void *from, size_t mapped, size_t align)
{
    uintptr_t at = ((uintptr_t)from + CPU_BLOCK_SIZE + align - 1) / align * align;
    *(struct cpu_block *)(at - CPU_BLOCK_SIZE) = (struct cpu_block){from, mapped};
    return (void *)at;
}

// Large buffers are mapped, so that unused parts take no memory. They use huge pages, since products access whole
// columns and would miss the TLB with pages of 4 KiB.
static enum core_err cpu_alloc(struct hip_device *d, size_t size, void **out)
{
    (void)d;
    const size_t huge = (size_t)2 << 20;
    *out = NULL;
    if (size > SIZE_MAX - 2 * huge) return CORE_ERR_NO_MEMORY;
    if (size < 2 * huge) {
        void *from = calloc(1, size + 2 * CPU_BLOCK_SIZE);
        if (from) *out = block_at(from, 0, CPU_BLOCK_SIZE);
    } else {
        const size_t whole = size + CPU_BLOCK_SIZE + huge;
        void *from = mmap(NULL, whole, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        if (from == MAP_FAILED) return CORE_ERR_NO_MEMORY;
        *out = block_at(from, whole, huge);
        (void)madvise(*out, size, MADV_HUGEPAGE);
    }
    return *out ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

static void cpu_free(struct hip_device *d, void *address)
{
    (void)d;
    if (!address) return;
    struct cpu_block block = *(struct cpu_block *)((uintptr_t)address - CPU_BLOCK_SIZE);
    if (block.mapped)
        munmap(block.from, block.mapped);
    else
        free(block.from);
}

static enum core_err cpu_stream_open(struct hip_device *d, struct hip_stream **out)
{
    (void)d;
    *out = calloc(1, sizeof **out);
    return *out ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

static void cpu_stream_close(struct hip_stream *s)
{
    free(s);
}

static enum core_err cpu_stream_wait(struct hip_stream *s)
{
    (void)s;
    return CORE_ERR_OK;
}

static void cpu_copy(struct hip_stream *s, void *to, const void *from, size_t size)
{
    (void)s;
    if (size) memcpy(to, from, size);
}

static void cpu_zero(struct hip_stream *s, void *device, size_t size)
{
    (void)s;
    if (size) memset(device, 0, size);
}

static enum core_err cpu_event_open(struct hip_device *d, struct hip_event **out)
{
    (void)d;
    struct cpu_event *e = calloc(1, sizeof *e);
    *out = &e->event;
    return e ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

static void cpu_event_close(struct hip_event *e)
{
    free(e);
}

static void cpu_event_record(struct hip_event *e, struct hip_stream *s)
{
    (void)s;
    clock_gettime(CLOCK_MONOTONIC, &((struct cpu_event *)e)->at);
}

static void cpu_event_wait(struct hip_event *e)
{
    (void)e;
}

static double cpu_event_seconds(const struct hip_event *from, const struct hip_event *to)
{
    const struct timespec *a = &((const struct cpu_event *)from)->at, *b = &((const struct cpu_event *)to)->at;
    return (double)(b->tv_sec - a->tv_sec) + 1e-9 * (double)(b->tv_nsec - a->tv_nsec);
}

struct launch {
    const struct cpu_device *device;
    cpu_kernel *kernel;
    const void *args;
};

static void run_part(void *context, uint32_t thread)
{
    const struct launch *l = context;
    l->kernel(l->args, &l->device->workers[thread]);
}

static bool takes_answer(const struct hip_stream *s, enum hip_kernel k, const void *args)
{
    const struct hip_frozen *a = args;
    const bool lesson = s->profile == HIP_PROFILE_LESSON_Q8;
    if ((s->profile != HIP_PROFILE_ANSWER_Q8 && !lesson) || k != HIP_KERNEL_FROZEN) return false;
    return (!a->back || lesson) && answer_takes(a->weight.type);
}

static void cpu_launch(struct hip_stream *s, enum hip_kernel k, const void *args)
{
    struct cpu_device *d = (struct cpu_device *)s->device;
    if (d->wait) d->wait(d->wait_context);
    const bool answer = takes_answer(s, k, args);
    const struct answer_launch frozen = {args, s->profile == HIP_PROFILE_LESSON_Q8 ? LESSON_MOST : ANSWER_MOST};
    struct launch l = {d, answer ? d->answer : d->kernels[k], answer ? &frozen : args};
    if (d->pool)
        pool_run(d->pool, run_part, &l);
    else
        run_part(&l, 0);
}

static const struct hip_backend cpu_backend = {
    .on_host = true,
    .close = cpu_close,
    .facts = cpu_facts,
    .alloc = cpu_alloc,
    .free = cpu_free,
    .stream_open = cpu_stream_open,
    .stream_close = cpu_stream_close,
    .stream_wait = cpu_stream_wait,
    .upload = cpu_copy,
    .download = cpu_copy,
    .copy = cpu_copy,
    .zero = cpu_zero,
    .event_open = cpu_event_open,
    .event_close = cpu_event_close,
    .event_record = cpu_event_record,
    .event_wait = cpu_event_wait,
    .event_seconds = cpu_event_seconds,
    .launch = cpu_launch,
};

enum core_err cpu_device_open(const struct hip_options *options, struct hip_device **out)
{
    enum hip_isa isa = hip_isa_choose(options->isa);
    if (isa == HIP_ISA_AUTO || !hip_isa_available(isa)) return CORE_ERR_UNSUPPORTED;
    struct cpu_device *d = calloc(1, sizeof *d);
    if (!d) return CORE_ERR_NO_MEMORY;
    d->device.ops = &cpu_backend;
    d->isa = isa;
    d->kernels = kernels_of(isa);
    d->answer = answer_of(isa);
    d->threads = options->threads ? options->threads : 1;
    enum core_err err = open_workers(d, options);
    if (err) {
        cpu_close(&d->device);
        return err;
    }
    *out = &d->device;
    return CORE_ERR_OK;
}
