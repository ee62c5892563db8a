// Runtime of whole programs, as libmycel exports it. device/api.inc gives these calls HIP's and CUDA's names, and
// users' programs include this file through it. All operations of a process go to one queue, in order. A function that
// returns an int returns an enum mycel_host_error, and prints the cause of a failure. Any thread.
#ifndef HIP_USER_DEVICE_HOST_CALLS_H
#define HIP_USER_DEVICE_HOST_CALLS_H

#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

enum mycel_host_error {  // both vendors have these numbers
    MYCEL_HOST_OK,
    MYCEL_HOST_VALUE,
    MYCEL_HOST_MEMORY,
    MYCEL_HOST_CONFIGURATION = 9,
    MYCEL_HOST_SYMBOL = 13,
    MYCEL_HOST_FUNCTION = 98,
    MYCEL_HOST_NO_DEVICE = 100,
    MYCEL_HOST_DEVICE = 101,
    MYCEL_HOST_HANDLE = 400,
    MYCEL_HOST_NOT_READY = 600,  // is no failure: it is neither printed nor kept
    MYCEL_HOST_ASSERT = 710,     // stays, as FAULT
    MYCEL_HOST_REGISTERED_TWICE = 712,
    MYCEL_HOST_UNREGISTERED = 713,
    MYCEL_HOST_FAULT = 719,  // stays: all later calls return it
};

// As both vendors number them.
enum { MYCEL_HOST_TO_HOST, MYCEL_HOST_TO_DEVICE, MYCEL_HOST_FROM_DEVICE, MYCEL_HOST_ON_DEVICE, MYCEL_HOST_BY_ADDRESS };

enum mycel_host_memory {
    MYCEL_HOST_ORDINARY,  // the host's, which no kernel reaches
    MYCEL_HOST_ON_THE_DEVICE,
    MYCEL_HOST_PINNED,  // this and the next two are shared: both sides reach them
    MYCEL_HOST_REGISTERED,
    MYCEL_HOST_MANAGED
};

struct mycel_host_pointer {
    int kind;        // enum mycel_host_memory
    unsigned flags;  // of its allocation, as the next two
    void *first;
    size_t bytes;
};

struct mycel_host_shape {
    unsigned grid[3], block[3];
    size_t shared;  // bytes of `extern __shared__`
};

// Constructors that Clang writes register each file's unit, and the host's names for what it has.
void *mycel_host_register(const void *unit);
void mycel_host_retire(void *unit);  // in dlclose and exit; destructors of static objects may still launch
void mycel_host_register_kernel(void *unit, const void *handle, const char *name);
void mycel_host_register_variable(void *unit, const void *shadow, const char *name);
void mycel_host_register_managed(void *unit, void **pointer, const void *first, const char *name, size_t bytes);

int mycel_host_allocate(void **at, size_t bytes);
int mycel_host_allocate_shared(void **at, size_t bytes, int kind, unsigned flags);  // pinned or managed
int mycel_host_free(void *at);                                                      // any allocation, as in HIP
int mycel_host_free_async(void *at);
int mycel_host_free_pinned(void *at);
int mycel_host_register_memory(void *at, size_t bytes, unsigned flags);
int mycel_host_unregister_memory(void *at);
int mycel_host_device_pointer(void **on_device, void *at);  // of shared memory
int mycel_host_describe(const void *at, struct mycel_host_pointer *out);
// Rows of `width` bytes, whose beginnings lie a pitch apart.
int mycel_host_copy(void *to, size_t to_pitch, const void *from, size_t from_pitch, size_t width, size_t height,
                    int direction);
int mycel_host_fill(void *to, size_t pitch, int byte, size_t width, size_t height);
int mycel_host_copy_async(void *to, size_t to_pitch, const void *from, size_t from_pitch, size_t width, size_t height,
                          int direction);
int mycel_host_fill_async(void *to, size_t pitch, int byte, size_t width, size_t height);
int mycel_host_has_symbol(const void *shadow);  // 1 or 0
// The shadow of the one variable whose mangled name is the string in these bytes; else NULL.
const void *mycel_host_named_symbol(const char *name, size_t size);
// The device's address of `bytes` at `offset` in a variable. `size` gets the variable's.
int mycel_host_symbol(const void *shadow, size_t offset, size_t bytes, void **at, size_t *size);

// <<<>>> pushes its shape, evaluates the arguments, and pops it.
void mycel_host_push(const struct mycel_host_shape *shape);
void mycel_host_pop(struct mycel_host_shape *shape);
int mycel_host_launch(const void *handle, const struct mycel_host_shape *shape, void **arguments);
int mycel_host_wait(void);
int mycel_host_time(double *ms);  // waits, and reads a clock
int mycel_host_reset(void);       // frees all arrays; variables get their first values again
int mycel_host_device(const char **name, size_t *free_bytes, size_t *bytes);
// For a native program: the true name, and a field of the properties, if one GPU of this machine runs all launches.
// Otherwise these return `usual`.
const char *mycel_host_true_name(const char *usual);
long long mycel_host_true_property(const char *field, long long usual);

int mycel_host_kernel_shared(const void *handle, size_t *bytes);  // its fixed shared memory
// A launch's shared memory may have 48 KiB, or as much more as its kernel was allowed. The second call returns bytes.
int mycel_host_kernel_allow_dynamic(const void *handle, size_t bytes);
int mycel_host_kernel_dynamic_limit(const void *handle);
// Whether its threads may wait for each other in a loop. It may compile the kernel for such blocks; 0 if that fails.
int mycel_host_kernel_may_wait(const void *handle, int threads, size_t shared);

// Hints are only kept, so that the program can ask for them.
enum { MYCEL_HOST_HINT_FLAGS, MYCEL_HOST_HINT_CACHE, MYCEL_HOST_HINT_LIMITS, MYCEL_HOST_HINTS = 16 };
void mycel_host_keep_hint(int hint, size_t value);
size_t mycel_host_hint(int hint, size_t usual);

// A thread of the runtime calls these after all earlier operations, and before all later ones.
int mycel_host_enqueue(void (*function)(void *context), void *context);
int mycel_host_enqueue_callback(void (*callback)(void *stream, int error, void *context), void *stream, void *context);
// Reads a clock after all earlier operations. Unless `ticket` gets 0, `ms` is set only once that has been awaited.
int mycel_host_record(double *ms, unsigned long long *ticket);
// Synchronises. A ticket of -1 stands for all host functions. Without `waits`, one that hasn't ended gives NOT_READY.
int mycel_host_await(unsigned long long ticket, int waits);
void mycel_host_discard(void *event);  // frees it once nothing can set its time

int mycel_host_fail(int error, const char *why);  // makes it this thread's last error, and prints `why` unless NULL
int mycel_host_reject(int error, const char *call, const char *condition);  // the same, since that doesn't hold
int mycel_host_last_error(int clears);

#ifdef __cplusplus
}
#endif

#endif
