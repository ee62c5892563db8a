// Launches of compiled kernels in a queue (client/mycel.h), with arguments by position. libmycel exports these
// functions for the Python package and for `mycel cc`; they may change with each release. Any thread.
#ifndef HIP_ARRAYS_COMMON_CALLS_H
#define HIP_ARRAYS_COMMON_CALLS_H

#include "client/kernel_compile.h"

// A kernel for one size of blocks, and any grid: a bundle (hip/user/formats/bundle.h) of kernel_compile_for_queue
// (hip/user/compiler/queued.h). One of kernel_compile runs too, but without the search for races, and unchecked for
// atomics.
struct mycel_code;
int mycel_code_open(struct mycel_queue *q, const void *bundle, size_t bytes, struct mycel_code **out);  // copies it
void mycel_code_close(struct mycel_code *code);  // queued launches still have it

// All of a launch that its kernel is compiled for.
struct mycel_shape {
    uint32_t axes;      // of the grid: 1 to 3
    uint32_t block[3];  // zeros: 256, 16x16 or 8x8x4
    uint32_t shared;    // bytes of `extern __shared__`
};
// Compiles the kernel, or finds it in the queue's cache. Close the code afterwards.
int mycel_kernel_code(struct mycel_queue *q, struct mycel_kernel *k, const struct mycel_shape *shape,
                      struct mycel_code **out);
char *mycel_code_describe(const struct mycel_code *code);  // its signature as JSON, for mycel_free; NULL: no memory

enum mycel_value_kind {
    MYCEL_VALUE_NUMBER,  // `number` has its bits, in the low bytes
    MYCEL_VALUE_ARRAY,   // `pointer` is an array, or NULL; `number` an offset in bytes. Arguments may alias
    MYCEL_VALUE_BYTES,   // a struct by value, or a __constant__: `number` bytes at `pointer`, which are copied
    // Totals, as in docs/kernels.md: `pointer` gets `number` results of 64 bits, which are integers or doubles.
    MYCEL_VALUE_SUM,
    MYCEL_VALUE_MIN,
    MYCEL_VALUE_MAX,
    MYCEL_VALUE_FSUM,
    MYCEL_VALUE_HITS,  // `pointer` gets their count, and then the `number` smallest
};

struct mycel_value {
    uint64_t kind, number;
    void *pointer;
};

enum mycel_call_flag {
    // The launch isn't divided among holders or GPUs, and a race between its blocks is no error. Atomics on an array
    // imply it. Its blocks run in any order on a GPU (devices.h), and otherwise as engine_atomics.c says.
    MYCEL_CALL_SERIAL = 1,
    // The kernel follows addresses (mycel_array_address) that lie in structs or arrays, so it may use any array.
    MYCEL_CALL_STORED_POINTERS = 2,
    // No races are sought, as for a kernel with effects that can't be undone.
    MYCEL_CALL_UNTRACED = 4,
    // The kernel has real atomics on arrays: it runs on all cores of one host, and only a block's threads may not race.
    MYCEL_CALL_ONE_HOST = 8,
    // It is a whole program's, whose first launch has more trials (hip/arrays/cores/trial.h).
    // The high 32 bits of a total's `number` count those of its results that lie in front of the kernel's pointer.
    MYCEL_CALL_PROGRAM = 16,
    // With the former: a race between blocks is sought only in the first launch, and fails it only if it is harmful.
    MYCEL_CALL_BLOCKS_MAY_RACE = 32,
    // With STORED_POINTERS: none of these leads to an array that the kernel's atomics change.
    MYCEL_CALL_HIDES_TALLIES = 64,
    // The kernel computes a product that a GPU of this machine may leave to its vendor's library. The first values are
    // the three matrices, and the last one is a struct gpu_blas_product without their addresses.
    MYCEL_CALL_PRODUCT = 128,
};

struct mycel_call {
    struct mycel_code *code;
    uint64_t over[3];  // threads along x, y and z, each at least 1; the last blocks are whole
    uint32_t flags, count;
    struct mycel_value values[32];  // `count` of them: for each parameter of the signature, its symbols too
};

// Queues the launch. It waits if the launch has totals, or the queue is full. A fault's text names kernel, launch,
// blocks and array.
int mycel_queue_call(struct mycel_queue *q, const struct mycel_call *call);

// For a program that must get control back, as Python for its signals. From now on mycel_queue_call, _wait, _await, and
// mycel_array_write, _read, _fill and _copy wait only so long. Then they return MYCEL_PENDING: the operation stays
// queued, and needs its memory until mycel_queue_await with this thread's ticket returns something else.
// The process's exit cancels such a queue on GPUs, and doesn't save its arrays for exit handlers.
enum { MYCEL_PENDING = -1 };
void mycel_queue_patience(struct mycel_queue *q, uint32_t ms);
uint64_t mycel_queue_ticket(void);
int mycel_queue_await(struct mycel_queue *q, uint64_t ticket);

// The address that kernels see, on every CPU that runs them. Don't access it yourself.
uint64_t mycel_array_address(const struct mycel_array *a);
// The open array that contains the address, or ends at it; NULL: none.
struct mycel_array *mycel_array_at(struct mycel_queue *q, uint64_t address, size_t *offset);
size_t mycel_array_bytes(const struct mycel_array *a);

#endif
