// Facts about this machine's devices: the CPU's instruction sets, and the GPUs that the vendors' drivers report. Any
// thread.
#ifndef HIP_FACTS_H
#define HIP_FACTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/error.h"

enum hip_isa {
    HIP_ISA_AUTO,  // the environment's MYCEL_ISA (avx512, avx2, neon, portable), else the widest that this CPU has
    HIP_ISA_PORTABLE,
    HIP_ISA_AVX2,
    HIP_ISA_AVX512,
    HIP_ISA_NEON,
    HIP_ISA_COUNT,
};

#define HIP_MAX_THREADS 256
#define HIP_MAX_DEVICES 64   // of one vendor: eight MI300X in CPX mode
#define HIP_WHY_SIZE    256  // bytes of a sentence that says what is wrong
#define HIP_ID_SIZE     41   // bytes of a GPU's id: a PCI address, or "MIG-" and a UUID
// Path of Windows' NVIDIA driver in WSL2, which may be outside the loader's search path.
#define HIP_WSL_CUDA "/usr/lib/wsl/lib/libcuda.so.1"

struct hip_facts {
    char name[64];  // "cpu"; for a GPU, the name from its driver
    char isa[16];   // "avx512", "sm_90", "gfx942": the kernel image in use
    uint32_t threads;
    uint32_t units;              // multiprocessors, compute units; 0: unknown
    uint32_t capability;         // NVIDIA's compute capability, 90 for 9.0; 0: unknown, or another vendor's
    uint64_t memory_bytes;       // GPU memory
    bool shares_memory;          // the GPU uses the machine's memory
    bool exclusive;              // only one process at a time may open it
    char pci[16];                // "0000:3b:00.0", "" for the CPU
    char instance[HIP_ID_SIZE];  // "MIG-UUID" for an instance of MIG, which has its card's address; else ""
    char driver[32];             // its version, "" for the CPU
    uint64_t image_hash;         // of the image's bytes, 0 for the CPU
};

// A device that was found, or an installed driver that doesn't work.
struct hip_found {
    char name[16];  // "nvidia:0"
    bool usable;
    bool forbidden;          // the system denies this user access
    char why[HIP_WHY_SIZE];  // if not usable: the reason and a remedy
    struct hip_facts facts;  // if usable, or if only mycel's kernels don't run on it
};

// The GPUs of this machine, usable or not, NVIDIA's first; returns how many (at most `capacity`). Opens each: slow.
uint32_t hip_devices_find(struct hip_found *found, uint32_t capacity);
uint32_t hip_vendor_find(bool amd, struct hip_found *found, uint32_t capacity);  // those of one vendor
void hip_device_find(bool amd, uint32_t index, struct hip_found *found);         // one of them
// The id that tells a GPU from the machine's others: that of its instance, or else its PCI address.
const char *hip_facts_id(const struct hip_facts *facts);
// Appends the GPU's instance, if it is one, to a list for CUDA_VISIBLE_DEVICES.
void hip_facts_list_instance(const struct hip_facts *facts, char *list, size_t size);
// True for a GPU that its driver counts, but can't open: it is full, held by another program, or broken.
bool hip_found_is_missing(const struct hip_found *f);
// Reads a GPU's name: "nvidia:1" is device 1 of NVIDIA's driver, "nvidia" its device 0. False for anything else.
bool hip_gpu_name_parse(const char *name, bool *amd, uint32_t *index);
// The CPU with so many threads; 0 means 1. False, and `out` is unchanged, if MYCEL_ISA names no set that it has.
bool hip_cpu_facts(uint32_t threads, struct hip_facts *out);

// Resolves AUTO. Returns HIP_ISA_AUTO if the environment names an unknown instruction set.
enum hip_isa hip_isa_choose(enum hip_isa wanted);
// Whether this CPU has the instruction set. AUTO and PORTABLE are always true. Any thread.
bool hip_isa_available(enum hip_isa isa);
// Whether the instruction set belongs to this architecture, even if this CPU lacks it.
bool hip_isa_built(enum hip_isa isa);
const char *hip_isa_name(enum hip_isa isa);

#endif
