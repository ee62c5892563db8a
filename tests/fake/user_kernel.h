// Users' kernels (hip/user/formats/buffers.h) on the emulated GPU. NVIDIA's side runs the PTX that it gets, translated
// by ptx2c.py and compiled by this machine's C compiler. AMD's side checks that it got a code object for a GPU, and
// runs the kernel's source as it was compiled for this CPU: it finds that in the bundle that the process has in its
// memory. With MYCEL_FAKE_GFX942 it runs the code object itself (gfx942.h).
#ifndef TESTS_FAKE_USER_KERNEL_H
#define TESTS_FAKE_USER_KERNEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// A handle for the entry `name` of the image; NULL, with the cause on standard error.
void *user_kernel_open(const void *image, bool amd, const char *name);
bool user_kernel_is(const void *function);
bool user_kernel_has_argument(const void *parameters, uint64_t number);
int user_kernel_shared_bytes(const void *function);         // within which its fixed shared variables lie
unsigned user_kernel_dynamic_limit(const void *function);   // bytes that a launch may ask for
bool user_kernel_allow_dynamic(void *function, int bytes);  // false: the card has fewer
// Runs the launch on the calling thread. False: it faulted.
bool user_kernel_launch(void *function, const unsigned grid[3], const unsigned block[3], unsigned dynamic_bytes,
                        const void *parameters);
// The kernels of hip/arrays/gpus/gpu_helpers.hip run as users' do. The size is that of their arguments, or else 0.
bool user_kernel_has_name(const char *name);
size_t user_kernel_helper_size(const void *function);
bool user_kernel_is_open(void);

#endif
