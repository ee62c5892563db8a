// Compute device: a CPU or a GPU behind one interface. Buffers are device addresses (the host must not dereference a
// GPU's), kernels are launched by number with one struct of arguments, and a stream runs its launches in order. A
// device belongs to one thread at a time: the one that opened it, or that it was handed to.
#ifndef LLM_HIP_DEVICE_H
#define LLM_HIP_DEVICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/error.h"
#include "core/hash.h"
#include "hip/facts.h"
#include "llm/hip/kernels.h"

struct hip_device;
struct hip_stream;
struct hip_event;

// Numeric profile of a stream: the rules that it computes by.
enum hip_profile {
    HIP_PROFILE_REPRO_FP32,  // llm/hip/kernels.h to the bit, on every device
    HIP_PROFILE_FAST_BF16,   // not bit-exact: a GPU may compute products and attention in bfloat16 with fp32 sums.
                             // Kernels without a faster version, on the CPU all of them, compute as repro-fp32
    HIP_PROFILE_ANSWER_Q8,   // for inference, not for training: products with frozen integer matrices use 8-bit
                             // activations, with results that differ between devices; all other kernels are repro-fp32
    HIP_PROFILE_LESSON_Q8,   // for training adapters: such products forward and backward, with the same result on every
                             // device; all other kernels are repro-fp32
    HIP_PROFILE_REPRO_INT8,  // for training: all products with a model's matrices in 8 bits (llm/hip/int8.h), and fused
                             // attention, with the same result on every device
    HIP_PROFILE_COUNT,
};

struct hip_options {
    uint32_t threads;  // CPU threads, including the launching one; 0 means 1. With 1, no thread is created
    enum hip_isa isa;
    // Called once on each thread that the device creates, with its number 1 .. threads - 1 (0 is the launching thread).
    void (*bind)(void *context, uint32_t thread);
    void *bind_context;
    // Called on the launching thread before each CPU launch; returns when the launch may start. NULL: at once.
    void (*wait)(void *context);
    void *wait_context;
};

// Opens the device called `name`: "cpu", "nvidia:0", "amd:1" (without a number: 0). `options` NULL: one thread, best
// instruction set. CORE_ERR_NOT_FOUND for an unknown name or a missing device; CORE_ERR_UNSUPPORTED if the CPU lacks
// the requested instruction set (or MYCEL_ISA is invalid), or if no kernel image fits the GPU; IO if its driver fails;
// NO_MEMORY. For GPUs, the vendor's driver is opened by dlopen; set MYCEL_CUDA_LIBRARY or MYCEL_HIP_LIBRARY to use
// another file.
CORE_MUST_USE enum core_err hip_device_open(const char *name, const struct hip_options *options,
                                            struct hip_device **out);
// The same, with an explanation of an error in `why`.
CORE_MUST_USE enum core_err hip_device_open_told(const char *name, const struct hip_options *options,
                                                 struct hip_device **out, char *why, size_t why_size);
// Ends its threads. Streams, events and buffers must have been freed. NULL is fine.
void hip_device_close(struct hip_device *d);
void hip_device_facts(const struct hip_device *d, struct hip_facts *out);
// The driver's last error ("NVIDIA H200 (0000:3b:00.0): launch of product_large: CUDA_ERROR_ LAUNCH_FAILED"); "" if
// there was none. After any IO error the device is lost: close all objects on it.
void hip_device_why(const struct hip_device *d, char *out, size_t size);

// `size` zeroed bytes at an address aligned to 64. Size 0 gives a valid address.
CORE_MUST_USE enum core_err hip_alloc(struct hip_device *d, size_t size, void **out);
void hip_free(struct hip_device *d, void *address);

// A stream runs its operations in order. Copies and launches may return before they are done; host memory of an upload
// or download must stay valid until `hip_stream_wait`. On the CPU, all are done when the call returns.
CORE_MUST_USE enum core_err hip_stream_open(struct hip_device *d, struct hip_stream **out);
void hip_stream_close(struct hip_stream *s);
// Sets the profile for further launches; repro-fp32 by default.
void hip_stream_profile(struct hip_stream *s, enum hip_profile profile);
// Whether device addresses are host addresses: true for the CPU.
bool hip_stream_on_host(const struct hip_stream *s);
// Waits until all operations are done; returns the first error since the last wait.
CORE_MUST_USE enum core_err hip_stream_wait(struct hip_stream *s);
// Says that the launches and copies within the device that follow are a pass that comes again and again, with the same
// arguments. A GPU may hold them back until the next upload, download, event or wait, and then start them all at once,
// as a graph. Free no memory that they use before that. Results are the same without this call.
void hip_stream_record(struct hip_stream *s);
void hip_upload(struct hip_stream *s, void *device, const void *host, size_t size);
void hip_download(struct hip_stream *s, void *host, const void *device, size_t size);
void hip_copy(struct hip_stream *s, void *to, const void *from, size_t size);  // device to device, no overlap
void hip_zero(struct hip_stream *s, void *device, size_t size);

// An event marks a position in a stream. You can wait for it, and measure the time between two events.
CORE_MUST_USE enum core_err hip_event_open(struct hip_device *d, struct hip_event **out);
void hip_event_close(struct hip_event *e);
void hip_event_record(struct hip_event *e, struct hip_stream *s);
void hip_event_wait(struct hip_event *e);
double hip_event_seconds(const struct hip_event *from, const struct hip_event *to);

// Launches kernel `k` with `args`, its struct of llm/hip/kernels.h (read before the call returns). Shapes outside a
// kernel's limits are a programmer's error. The typed functions below do the same with type checks: hip_gemm(s, &args).
void hip_launch(struct hip_stream *s, enum hip_kernel k, const void *args);

#define HIP_LAUNCH(NAME, name)                                                         \
    static inline void hip_##name(struct hip_stream *s, const struct hip_##name *args) \
    {                                                                                  \
        hip_launch(s, HIP_KERNEL_##NAME, args);                                        \
    }
HIP_KERNELS(HIP_LAUNCH)
#undef HIP_LAUNCH

// Chooses and computes experts without the host. False where the host's choice is faster, as on the CPU or for many
// rows; then it did nothing.
bool hip_experts(struct hip_stream *s, const struct hip_experts *args);

// The kernel's name ("gemm"), as in a GPU's code object.
const char *hip_kernel_name(enum hip_kernel k);

// "repro-fp32", "fast-bf16", "answer-q8", "lesson-q8", "repro-int8".
const char *hip_profile_name(enum hip_profile profile);
// Whether a run can be trained with the profile, and whether its results are bit-identical on every device.
bool hip_profile_trains(enum hip_profile profile);
bool hip_profile_replays(enum hip_profile profile);
bool hip_profile_named(const char *name, enum hip_profile *out);

// Hash of the profile's rules (for repro-fp32, the rules that fix every result's bits: llm/hip/kernels.h, the
// polynomials' coefficients). Every run contains it, and with it its profile.
struct core_hash hip_spec_hash(enum hip_profile profile);
// The profile of a run with these rules. False if this program doesn't know them, or can't train with them: it can't
// compute such a run.
bool hip_profile_of(const struct core_hash *spec, enum hip_profile *out);

#endif
