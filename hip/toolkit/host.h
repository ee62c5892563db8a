// State of a whole program's runtime (hip/user/device/host_calls.h): its one queue, and the units of its source files
// (hip/user/passes/unit.h). One lock guards all of it. A function here is called with the lock, and returns an enum
// mycel_host_error.
//
//   1. After a failure of the queue or of compiling, every call returns MYCEL_HOST_FAULT.
//   2. A process that has seen such a failure, or a refused launch that it never asked about, doesn't exit with 0.
//   3. exit(), Free and DeviceReset never wait long for the lock, whose holder may wait for an endless kernel. The last
//      two do wait while kernels may use shared memory or host functions are queued, since they must synchronise.
#ifndef HIP_TOOLKIT_HOST_H
#define HIP_TOOLKIT_HOST_H

#include <pthread.h>

#include "hip/arrays/common/calls.h"
#include "hip/user/device/host_calls.h"
#include "hip/user/passes/unit.h"

struct host_array {
    uint64_t size;
    bool prints;
    struct slice first;
    struct mycel_array *array;  // NULL until it is used
    void *managed;              // of a __managed__ variable: its memory, and `array` stays NULL
};

struct host_variable {
    const char *mangled;
    const void *shadow;  // the host's name for it
    uint32_t array;
    uint64_t offset, size;
};

enum host_variant {
    HOST_EXACT_SUMS,
    HOST_ROUNDED_SUMS,
    HOST_ANY_BLOCK,  // one image for many sizes of blocks (hip/user/compiler/queued.h); it has no sums
    HOST_IN_PLACE,   // a native kernel's atomics change their arrays, on one GPU
    HOST_VARIANTS,
};

struct host_kernel {
    const char *mangled, *name, *module;
    const void *handle;      // the host's name for it
    uint32_t shared;         // bytes of fixed shared memory
    uint32_t dynamic_limit;  // bytes of dynamic shared memory that a launch may ask for
    bool is_native, has_dynamic_memory, has_warned, has_named_clock;
    bool may_wait, knows_waiting;  // the former counts only with the latter
    uint32_t argument_count, parameter_count;
    struct slice argument_sizes;
    struct host_parameter {
        enum unit_source source;
        uint32_t index, offset, size;
    } parameters[KERNEL_PARAMETERS_MAX];
    struct mycel_kernel *opened[HOST_VARIANTS];  // each NULL until it is launched
    uint32_t first_width;                        // blockDim.x of its first launch; 0: it has had none
    bool may_take_any_block;                     // is set with the former
    struct host_lists *lists;                    // host_lists.h; NULL until it is launched
    struct mycel_array *packed;                  // for a UNIT_PACKED parameter; NULL until it is launched
    uint8_t *packed_bytes;                       // that it has
};

struct host_unit {
    struct host_unit *next;
    uint8_t *bytes;            // a copy, in which its texts lie, since its plugin may be unloaded
    const void *object;        // the base address of its program or plugin
    _Atomic bool has_retired;  // its plugin's destructors have begun, or the program's
    bool is_unloaded;          // only launches that were queued before may still use it
    const char *program, *compiler;
    uint32_t array_count, variable_count, kernel_count;
    struct host_array *arrays;
    struct host_variable *variables;
    struct host_kernel *kernels;
};

struct host {
    struct mycel *mesh;  // NULL: kernels run on this machine
    struct mycel_queue *queue;
    struct host_unit *units;
    char stray[2 * KERNEL_NAME_SIZE + 128];  // about the last argument that pointed to no array; or ""
    struct mycel_array *nothing[2];          // for such arguments
    _Atomic bool is_unsettled;   // operations have used shared memory (host_memory.h) since the last synchronisation
    bool has_unsearched_memory;  // there has been a unified block, in which the host may store any address
    bool has_follower;           // one of them follows stored pointers on this machine
    uint64_t settlements;        // synchronisations that have found it unsettled
};

// ---- host.c ----

// Takes the lock, also if it fails, waits for the backlog, runs held launches, and opens the queue at the first call.
int host_enter(struct host **h);
int host_enter_early(struct host **h);   // without waiting for the backlog
int host_enter_launch(struct host **h);  // nor running held launches
int host_enter_closed(struct host **h);  // nor opening the queue, and also after a failure
struct host *host_lock(void);
int host_leave(int error);  // releases the lock, and keeps an error as this thread's last
// Prints the cause, and returns `error`.
__attribute__((format(printf, 2, 3))) int host_refuse(int error, const char *format, ...);
int host_refuse_launch(int error);  // after host_refuse: invariant 2 holds for it
int host_check(int mycel_error);    // of a call of the queue: any failure is a fault
bool host_has_failed(void);
int host_wait(struct host *h);  // synchronises with the queue
// Releases the lock while it waits. `until` may be NULL. False: that time has come.
bool host_sleep(pthread_cond_t *condition, const struct timespec *until);

// ---- host_exposure.c ----

void host_expose_addresses(struct host *h, const void *bytes, size_t size);  // in bytes that go to the device
// Notes the arrays whose addresses a launch may store. Returns MYCEL_CALL_HIDES_TALLIES if that holds for it, or 0.
uint32_t host_note_exposure(struct host *h, const struct mycel_call *call);

// ---- host_launch.c ----

// A launch with copies of its arguments, in one block of malloc.
struct host_saved_launch {
    struct host_unit *unit;
    struct host_kernel *kernel;
    struct mycel_host_shape shape;
    void *arguments[];  // their bytes follow
};

bool host_has_references(const struct host_kernel *k);  // to textures
enum host_variant host_choose_variant(const struct host *h, struct host_kernel *k, const struct mycel_host_shape *s);
// Opens a module in the name of that kernel. It returns an error of mycel.h.
int host_open_module(const struct host *h, const struct host_unit *u, const struct host_kernel *k, const char *module,
                     struct mycel_kernel **out);
// Sets k->opened[variant]. It returns an error of mycel.h.
int host_open_kernel(const struct host *h, const struct host_unit *u, struct host_kernel *k, enum host_variant variant);
int host_run_launch(struct host *h, struct host_saved_launch *saved);  // whose kernel and shape are valid

// ---- host_titles.c ----

char *host_make_title(const struct host *h, const struct host_kernel *k);  // of malloc; NULL: no memory

// ---- host_held.c ----

// False: the launch must run now, behind the held ones. `compiled`: what `shape` means for the kernel's code.
bool host_hold_launch(struct host *h, struct host_unit *u, struct host_kernel *k, const struct mycel_host_shape *shape,
                      const struct mycel_shape *compiled, void **arguments);
bool host_has_held_launches(void);
int host_run_held_launches(struct host *h);

// ---- host_shared.c ----

// The array in which a kernel reaches a pointer of the program; NULL: there is none. It has what the host has written,
// and the next synchronisation shows the host what operations write to it. Ask again for each operation.
struct mycel_array *host_reach(struct host *h, uint64_t address, size_t *offset);
// The array for a pointer that has none. There are two, so that a range between two pointers isn't empty.
struct mycel_array *host_reach_nothing(struct host *h, bool is_higher);
// Queues a launch: the program's, or a library's. `targets` are those of queue_call.
int host_call(struct host *h, struct mycel_call *call, const struct mycel_value *targets);

// ---- host_warnings.c ----

// Prints the queue's new warnings. It keeps the one of a failed assert, which must follow the kernel's output.
void host_print_warnings(struct host *h);
int host_report_assertion(struct host *h);  // that one, as a fault
// Prints a failure of the queue, with the text of an assert in place of its number.
int host_report_fault(struct host *h, const char *why);
int host_name_fault(int error);  // gives MYCEL_HOST_ASSERT for a fault that was one. It needs no lock

// ---- host_backlog.c ----

bool host_is_backlog_empty(void);  // also without the lock, as the next one
bool host_has_backlog(void);       // in front of this thread's call
void host_await_backlog(void);
bool host_finish_backlog(time_t patience_s);  // at the exit. False: a host function takes longer, or a thread waits
// The function runs without the lock, and frees `context`, which is of malloc, or NULL if there was no memory for it.
// It may release the lock, while it waits for room.
int host_postpone(void (*function)(void *context), void *context);
// NULL: no memory. The kernel has no texture references.
struct host_saved_launch *host_save_launch(struct host_unit *u, struct host_kernel *k,
                                           const struct mycel_host_shape *shape, void **arguments);
int host_postpone_launch(struct host_unit *u, struct host_kernel *k, const struct mycel_host_shape *shape,
                         void **arguments);

// ---- host_units.c ----

struct host_kernel *host_find_kernel(const struct host *h, const void *handle, struct host_unit **unit);
int host_open_array(struct host *h, struct host_array *a);  // unless it is open
void host_reset_variables(struct host *h);                  // before their arrays are closed
void host_close_unloaded_units(struct host *h);             // unless a launch may still need them

#endif
