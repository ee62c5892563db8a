// The driver: NVIDIA's and AMD's calls (hip/gpu/driver.h) over the host's memory. Any thread; one call at a time.
#include "hip/gpu/driver.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "hip/user/formats/buffers.h"
#include "llm/hip/gpu/gpu_args.h"
#include "tests/fake/arena.h"
#include "tests/fake/fake.h"
#include "tests/fake/graph.h"
#include "tests/fake/lifetime.h"
#include "tests/fake/mapping.h"
#include "tests/fake/reach.h"
#include "tests/fake/real_library.h"
#include "tests/fake/run.h"
#include "tests/fake/system.h"
#include "tests/fake/user_kernel.h"

enum {
    INVALID = 1,
    OUT_OF_MEMORY = 2,
    NO_DEVICE = 100,
    BAD_IMAGE = 200,
    NOT_FOUND = 500,
    NOT_READY = 600,
    BAD_ADDRESS = 700,
    LOST = 719,
    MISMATCH = 803,
    SLEEPS = 4,  // a context whose waits give the core away, ..
    EVENT_SLEEPS = 1,
    BROKEN = 999,
};

struct fake_control fake_control = {.devices = 2, .memory = (size_t)2 << 30, .version = 12040, .kernels = own_kernels};

// Which device this thread talks to, and as which vendor's: NVIDIA takes PTX, AMD code objects.
static __thread struct {
    int device;
    bool amd;
} current;

static unsigned context_flags[DEVICES_MAX];
static bool spoiled[DEVICES_MAX];  // was lost: its context fails until it is given back (AMD: until it is back itself)

// Is this device lost to the calling thread?
static bool lost(int device)
{
    if (device < 0 || device >= DEVICES_MAX) return false;
    const bool now = system_is_gone(device);
    if (now) spoiled[device] = true;
    if (!now && current.amd) spoiled[device] = false;
    return spoiled[device];
}

// ---- work, done at once or when somebody waits ----

enum job_kind { JOB_COPY, JOB_SET, JOB_LAUNCH, JOB_PRODUCT, JOB_USER_LAUNCH, JOB_HELPER, JOB_EVENT, JOB_FOLLOW };

struct job {
    enum job_kind kind;
    void *to;
    const void *from;
    size_t size;
    unsigned char value;
    const struct own_kernel *kernel;
    unsigned grid[3], block[3], dynamic_bytes;
    int device;
    _Alignas(16) unsigned char args[512];
    const void *stream;
    bool is_done;
};

static struct job *jobs;
static size_t job_count, job_capacity;

struct event {
    unsigned flags;
    double ms;
};

static bool has_faulted[DEVICES_MAX];  // and hasn't said so yet
static double clocks_us[DEVICES_MAX];  // only users' kernels take time

static void run_blocks(const void *job)
{
    const struct job *j = job;
    const double us = system_launch_us((uint64_t)j->grid[0] * j->grid[1] * j->grid[2], j->block[0] * j->block[1]);
    clocks_us[j->device] += us;
    system_await_launch(us);
    if (!has_faulted[j->device])
        has_faulted[j->device] = !user_kernel_launch(j->to, j->grid, j->block, j->dynamic_bytes, j->args);
}

static void run_user_launch(const struct job *j)
{
    const char *number = getenv("MYCEL_FAKE_WRONG_WITH");
    if (number && user_kernel_has_argument(j->args, strtoull(number, NULL, 10)))
        arena_spoil_changes(run_blocks, j);
    else
        run_blocks(j);
}

static int take_fault(void)
{
    const bool is_due = has_faulted[current.device];
    has_faulted[current.device] = false;
    return is_due ? BAD_ADDRESS : 0;
}

static void job_run(const struct job *j)
{
    reach_select(j->device);
    switch (j->kind) {
    case JOB_COPY: memmove(j->to, j->from, j->size); break;
    case JOB_SET: arena_set(j->to, j->value, j->size); break;
    case JOB_LAUNCH: own_kernel_launch(j->kernel, j->args, j->grid, arena.base, arena.used); break;
    case JOB_PRODUCT: blas_product((const struct blas_call *)(const void *)j->args); break;
    case JOB_USER_LAUNCH: run_user_launch(j); break;
    case JOB_HELPER: has_faulted[j->device] |= !user_kernel_launch(j->to, j->grid, j->block, 0, j->args); break;
    case JOB_FOLLOW: break;
    case JOB_EVENT: ((struct event *)j->to)->ms = clocks_us[j->device] / 1e3; break;
    }
}

static void jobs_run(void)
{
    arena_guard(false);
    for (size_t i = 0; i < job_count; i++)
        if (!jobs[i].is_done) job_run(jobs + i);
    job_count = 0;
    arena_guard(true);
}

static void job_add(const struct job *j)
{
    if (job_count == job_capacity) {
        job_capacity = job_capacity ? job_capacity * 2 : 64;
        jobs = realloc(jobs, job_capacity * sizeof *jobs);
        if (!jobs) abort();
    }
    jobs[job_count] = *j;
    jobs[job_count++].device = current.device;
    if (!fake_control.late) jobs_run();
}

// ---- the calls ----

static pthread_mutex_t one_at_a_time = PTHREAD_MUTEX_INITIALIZER;

int driver_enter(void)
{
    pthread_mutex_lock(&one_at_a_time);
    return 0;
}

void driver_leave(const int *entered)
{
    (void)entered;
    pthread_mutex_unlock(&one_at_a_time);
}

static int call(const char *name)
{
    struct fake_control *c = &fake_control;
    system_hang();
    c->calls++;
    c->last = name;
    return c->fail && !strcmp(c->fail, name) ? system_fail_call(BROKEN) : graph_refuses(name);
}

// A call's first line: the driver's own, and one that a lost device answers with its error.
#define CALL(name)                                          \
    const int refusal_ = lifetime_check(name, current.amd); \
    if (refusal_) return refusal_;                          \
    DRIVER_LOCK();                                          \
    const int broken_ = call(name);                         \
    if (broken_) return broken_
#define CALL_ON(name, device) \
    CALL(name);               \
    if (lost(device)) return LOST

static int fake_init(unsigned flags)
{
    CALL("init");
    system_await_start();
    const int error = real_library_start();
    lifetime_begin();
    if (error || system_has_mismatch()) return error ? error : MISMATCH;
    return flags ? INVALID : 0;
}

static int fake_version(int *version)
{
    CALL("version");
    *version = fake_control.version;
    return 0;
}

static int fake_count(int *count)
{
    CALL("count");
    *count = system_list_visible((int[DEVICES_MAX]){0});
    return *count ? 0 : NO_DEVICE;
}

static int fake_get(int *device, int index)
{
    CALL("get");
    int visible[DEVICES_MAX];
    if (index < 0 || index >= system_list_visible(visible)) return INVALID;
    *device = visible[index];
    return 0;
}

static int fake_name(char *name, int size, int device)
{
    CALL_ON("name", device);
    snprintf(name, (size_t)size, "Emulated device %d", device);
    return 0;
}

static int fake_memory(size_t *bytes, int device)
{
    CALL_ON("memory", device);
    *bytes = fake_control.memory;
    return 0;
}

static int fake_memory_left(size_t *left, size_t *total)
{
    CALL_ON("memory_left", current.device);
    *left = arena_memory_left(current.device);
    *left -= MIN(*left, fake_control.page_cache);
    *total = fake_control.memory;
    return 0;
}

static int fake_pci(char *text, int size, int device)
{
    CALL_ON("pci", device);
    snprintf(text, (size_t)size, current.amd ? "0000:%02lx:00.0" : "0000:%02lX:00.0", system_bus(device));
    return 0;
}

static int fake_alloc(void **address, size_t size)
{
    CALL_ON("alloc", current.device);
    system_trace(current.device, "alloc", size);
    return (*address = arena_allocate(current.device, size)) ? 0 : OUT_OF_MEMORY;
}

// A driver grants more than is free, and its card may then hang.
static int fake_alloc_managed(void **address, size_t size, unsigned flags)
{
    CALL_ON("alloc_managed", current.device);
    if (flags != 1 || !size) return INVALID;
    system_trace(current.device, "managed", size);
    if (!(*address = arena_allocate(current.device, size))) abort();
    return 0;
}

static int fake_free(void *address)
{
    CALL_ON("free", current.device);
    jobs_run();
    return arena_free(address) ? 0 : INVALID;
}

#include "tests/fake/driver_streams.inc"

static int fake_event_open(void **event, unsigned flags)
{
    CALL_ON("event_open", current.device);
    struct event *e = malloc(sizeof *e);
    if (e) *e = (struct event){flags, 0};
    *event = e;
    return e ? 0 : OUT_OF_MEMORY;
}

static int fake_event_close(void *event)
{
    CALL_ON("event_close", current.device);
    jobs_run();
    free(event);
    return 0;
}

static int fake_event_record(void *event, void *stream)
{
    CALL_ON("event_record", current.device);
    job_add(&(struct job){.kind = JOB_EVENT, .to = event, .stream = stream});
    return 0;
}

static int fake_event_wait(void *event)
{
    CALL_ON("event_wait", current.device);
    fake_control.waits++;
    if (!(((const struct event *)event)->flags & EVENT_SLEEPS)) fake_control.spins++;
    if (getenv("MYCEL_FAKE_LATE") && user_kernel_is_open()) system_trace(current.device, "await", 0);
    jobs_run();
    return take_fault();
}

static int fake_event_ms(float *ms, void *from, void *to)
{
    CALL_ON("event_ms", current.device);
    *ms = user_kernel_is_open() ? (float)(((struct event *)to)->ms - ((struct event *)from)->ms) : 1;
    if (getenv("MYCEL_FAKE_BACKWARDS")) *ms = -*ms;
    return 0;
}

static bool is_elf(const void *image)
{
    return !memcmp(image, "\177ELF", 4);
}

// ROCm 6.0 to 6.3 look up the file that an image is mapped from, and fail where its folder's name has a space.
static int fake_module_open(void **module, const void *image)
{
    CALL_ON("module_open", current.device);
    if (is_elf(image) != current.amd || !own_image_fits(image, current.amd)) return BAD_IMAGE;
    const int error = system_load_image(image, current.amd, current.device);
    if (error) return error;
    if (current.amd && system_is_mapped_file(image)) fake_control.from_files++;
    *module = (void *)(uintptr_t)image;
    return 0;
}

static int fake_module_close(void *module)
{
    (void)module;
    CALL_ON("module_close", current.device);
    return 0;
}

static int fake_function(void **function, void *module, const char *name)
{
    CALL_ON("function", current.device);
    if (user_kernel_has_name(name)) return (*function = user_kernel_open(module, current.amd, name)) ? 0 : BAD_IMAGE;
    return (*function = own_kernel_find(module, name, current.amd)) ? 0 : NOT_FOUND;
}

static int fake_function_attribute(int *value, int attribute, void *function)
{
    CALL_ON("function_attribute", current.device);
    if (attribute != DRIVER_SHARED_BYTES || !function) return INVALID;
    // Of mycel's own kernels, only one without fixed shared memory asks.
    *value = user_kernel_is(function) ? user_kernel_shared_bytes(function) : 0;
    return 0;
}

static int fake_function_set(void *function, int attribute, int value)
{
    CALL_ON("function_set", current.device);
    if (attribute != DRIVER_DYNAMIC_MOST || !function) return INVALID;
    if (user_kernel_is(function)) return user_kernel_allow_dynamic(function, value) ? 0 : INVALID;
    ((struct own_kernel *)function)->dynamic_most = (uint32_t)value;
    return 0;
}

static int fake_occupancy(int *blocks, void *function, int threads, size_t shared)
{
    CALL_ON("occupancy", current.device);
    if (!function || threads <= 0 || (shared && !user_kernel_is(function))) return INVALID;
    *blocks = (int)system_blocks_per_unit((unsigned)threads);
    return 0;
}

static int fake_launch(void *function, unsigned gx, unsigned gy, unsigned gz, unsigned bx, unsigned by, unsigned bz,
                       unsigned shared, void *stream, void **args, void **extra)
{
    if (graph_captures(stream)) return graph_add(function, (unsigned[]){gx, gy, gz}, shared, args[0]);
    CALL_ON("launch", current.device);
    if (!function || !gx || !gy || !gz) return INVALID;
    if (gy > 65535 || gz > 65535 || extra) return INVALID;
    if (bx * by > 1024 || bz != 1) return INVALID;
    if (user_kernel_is(function)) {
        if (shared > user_kernel_dynamic_limit(function)) return INVALID;
        const struct kernel_call *given = args[0];
        if (user_kernel_helper_size(function)) return launch_helper(function, gx, bx, stream, given);
        if (call("user_launch")) return BROKEN;
        if (getenv("MYCEL_FAKE_THREADS") && gettid() != getpid()) system_trace(current.device, "handed", 0);
        system_trace(current.device, given->over ? "launch" : "scan",
                     given->over ? gx * gy * gz : 8 * given->values[2]);
        struct job j = {JOB_USER_LAUNCH, function, .grid = {gx, gy, gz}, .block = {bx, by, bz},
                        .dynamic_bytes = shared};
        memcpy(j.args, given, sizeof *given);
        j.stream = stream;
        job_add(&j);
        return fake_control.late ? 0 : take_fault();
    }
    struct job j = {.kind = JOB_LAUNCH, .kernel = function, .grid = {gx, gy, gz}};
    if (bx != GPU_BLOCK || by != 1 || j.kernel->entry.size > sizeof j.args) return INVALID;
    const bool is_dynamic = j.kernel->number == GPU_int8_matrix && !j.kernel->amd;
    if (shared > j.kernel->dynamic_most || shared != (is_dynamic ? GPU_INT8_DYNAMIC : 0)) return INVALID;
    memcpy(j.args, args[0], j.kernel->entry.size);
    fake_control.launches++;
    job_add(&j);
    return 0;
}

static int fake_attribute(int *value, int attribute, int device)
{
    CALL_ON("attribute", device);
    return system_attribute(attribute, value) ? 0 : INVALID;
}

static int fake_context_flags(int device, unsigned flags)
{
    CALL_ON("context_flags", device);
    if (device < 0 || device >= DEVICES_MAX) return INVALID;
    context_flags[device] = flags;
    return 0;
}

static int fake_device_flags(unsigned flags)
{
    CALL_ON("device_flags", current.device);
    context_flags[current.device] = flags;
    return 0;
}

static int fake_context_hold(void **context, int device)
{
    CALL_ON("context_hold", device);
    int error = system_context_error(device);
    if (!error) error = system_context_hold();
    if (!error) *context = (void *)(size_t)(device + 1);
    if (!error) system_count_context(device, 1);
    return error;
}

// With its context a lost device's memory and errors go.
static int fake_context_release(int device)
{
    CALL("context_release");
    system_context_release();
    system_count_context(device, -1);
    if (device < 0 || device >= DEVICES_MAX || !spoiled[device]) return 0;
    arena_free_all(device);
    spoiled[device] = false;
    return 0;
}

static int fake_context_set(void *context)
{
    CALL("context_set");
    current.device = (int)(size_t)context - 1;
    current.amd = false;
    return 0;
}

const char *hipGetErrorName(int error)
{
    if (error == BAD_ADDRESS) return "FAKE_ERROR_ADDRESS";
    return error == BROKEN ? "FAKE_ERROR_BROKEN" : error == LOST ? "FAKE_ERROR_LOST" : "FAKE_ERROR";
}

static int fake_error_text(int error, const char **text)
{
    *text = hipGetErrorName(error);
    return 0;
}

static int fake_device_set(int device)
{
    CALL("device_set");
    current.device = device;
    current.amd = true;
    return 0;
}

int driver_call(const char *name)
{
    CALL_ON(name, current.device);
    return 0;
}

int driver_product(const struct blas_call *product)
{
    CALL_ON("product", current.device);
    struct job j = {.kind = JOB_PRODUCT};
    memcpy(j.args, product, sizeof *product);
    fake_control.products++;
    system_trace(current.device, "product", product->m);
    job_add(&j);
    return 0;
}

#define EXPORT_BOTH(field, nvidia, amd, arguments)               \
    int nvidia arguments __attribute__((alias("fake_" #field))); \
    int amd arguments __attribute__((alias("fake_" #field)));
#define EXPORT(field, symbol, arguments) int symbol arguments __attribute__((alias("fake_" #field)));
DRIVER_CALLS(EXPORT_BOTH)
DRIVER_CALLS_NVIDIA(EXPORT)
DRIVER_CALLS_AMD(EXPORT)
