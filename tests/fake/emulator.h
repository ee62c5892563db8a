// The host as a GPU's target (llm/hip/gpu/kernels/target.h): the threads of a block are coroutines that the fake driver
// runs one after the other from barrier to barrier. A barrier that some threads of a block skip stops the test.
#ifndef TESTS_FAKE_EMULATOR_H
#define TESTS_FAKE_EMULATOR_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif
struct emulated {
    uint32_t thread, block[3];
};
extern struct emulated emulated;
void emulator_barrier(void);
// The 32 threads of a warp each give `count` words, at most 8, and get all[32 * count]. In the kernel for CDNA's matrix
// units they are 64.
void emulator_exchange(const uint32_t *own, uint32_t count, uint32_t *all);

// Kernel number `kernel` with its arguments, as the thread that `emulated` says.
void emulated_kernel(uint32_t kernel, const void *args);
extern const char *const emulated_names[];
extern const uint32_t emulated_args_size[];
#ifdef __cplusplus
}

#define GPU_DEVICE        static inline __attribute__((unused))
#define GPU_MEMBER        inline
#define GPU_SHARED        static __attribute__((aligned(16)))
#define GPU_TABLE         static const
#define GPU_KERNEL        static inline
#define GPU_KERNEL_TWICE  GPU_KERNEL
#define GPU_KERNEL_SHARED GPU_KERNEL
#define GPU_KERNEL_ROOMY  GPU_KERNEL

GPU_DEVICE uint32_t gpu_thread(void)
{
    return emulated.thread;
}
GPU_DEVICE uint32_t gpu_block_x(void)
{
    return emulated.block[0];
}
GPU_DEVICE uint32_t gpu_block_y(void)
{
    return emulated.block[1];
}
GPU_DEVICE uint32_t gpu_block_z(void)
{
    return emulated.block[2];
}
GPU_DEVICE void gpu_barrier(void)
{
    emulator_barrier();
}
#endif

#endif
