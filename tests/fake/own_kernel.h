// mycel's own kernels on the emulated GPU. NVIDIA's side runs the image sm_80, which the build translates with
// ptx2c.py. AMD's side runs the kernels' source, compiled for this CPU (kernels.cpp), or their image (gfx942.h).
//
// These tests show a GPU's results without a GPU.
// - Emulator. tests/fake is a driver library with both vendors' API, which runs each thread of a block as a coroutine.
//   As NVIDIA's driver it runs the PTX of the binary, translated to C; as AMD's, the kernels' source. Every kernel
//   equals its naive reference bit by bit there (zig build test -Donly=llm/hip), and ./run-tests --only images fails if
//   one was never launched as PTX. Both emulated devices give the golden trajectory, although work runs only when
//   somebody waits for it, and the host cannot touch device memory (tests/unit/llm/model/golden.c).
// - AMD's code. The image gfx942 runs in MGPUSim (gfx942/README.md has its limits). There it passes a peer's comparison
//   of kernels, and a training step gives the CPU's bits (python3 tests/e2e/run.py gfx942). No test executes AMD's
//   other images.
// - Training and inference. Losses, gradients and tokens equal the CPU's, also when a GPU takes over or fails in the
//   middle of an answer, or shares the layers with another (tests/unit/llm/model/, python3 tests/e2e/run.py a_gpu_).
// - Failures. Every driver call fails once, device memory runs out in the middle of a step, a device is lost and comes
//   back, a driver is too old or refuses the images: tests/unit/llm/hip/gpu.c, and graph.c for graphs.
//   tests/unit/llm/model/devices.c does the same in the middle of a round, and compares state and bits. You can run the
//   whole program with such a driver: zig build fake, environment in tests/fake/fake.h.
// - Drivers' demands. The emulated driver starts a thread with an affinity as ROCm does, opens its compiler late, takes
//   the host's memory, and has an exclusive mode (tests/fake/system.h). Launchers meet all that in the sandbox
//   (tests/e2e/gpus/cases_first_gpu.py).
// - Compiled code and declarations. ./run-tests --only images inspects both (tests/gpu/).
// These tests can't show speed, nor that a driver's compiler follows IEEE: that needs hardware.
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
