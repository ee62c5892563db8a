// mycel's own kernels on the emulated GPU. NVIDIA's side runs the image sm_80, which the build translates with
// ptx2c.py. AMD's side runs the kernels' source, compiled for this CPU (kernels.cpp), or their image (gfx942.h).
#ifndef TESTS_FAKE_OWN_KERNEL_H
#define TESTS_FAKE_OWN_KERNEL_H

#include "tests/fake/fake.h"
#include "tests/fake/matrix_units.h"
#include "tests/fake/ptx.h"

struct own_kernel {
    struct ptx_entry entry;
    uint32_t number;  // enum gpu_kernel
    bool amd;
    enum emulated_family family;  // of the matrix units that it uses
    const void *code_object;      // NULL unless that is executed
    uint32_t dynamic_most;        // bytes of dynamic shared memory that its launches may ask for
};

extern struct fake_control fake_control;
extern struct fake_kernel own_kernels[];

// Whether the device takes this image (fake_control.target).
bool own_image_fits(const void *image, bool amd);
// The entry `name` ("mycel_norm") of an image, or NULL.
struct own_kernel *own_kernel_find(const void *image, const char *name, bool amd);
// Runs a launch on the calling thread. `memory` is all device memory: there a kernel may be told to flip a bit.
void own_kernel_launch(const struct own_kernel *k, const void *args, const unsigned grid[3], char *memory, size_t size);

#endif
