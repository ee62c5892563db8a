// What a test says to the fake driver. Not under ThreadSanitizer or AddressSanitizer, which don't follow its
// coroutines. A test of the whole program has the environment instead:
//
//   MYCEL_CUDA_LIBRARY=LIBRARY, MYCEL_HIP_LIBRARY=LIBRARY   the fake is that vendor's driver (zig build fake:
//                                zig-out/tests/libfakegpu.so; unit tests find it in MYCEL_FAKE_DRIVER)
//   MYCEL_CUBLASLT_LIBRARY=LIBRARY, MYCEL_HIPBLASLT_LIBRARY=LIBRARY   and that vendor's bfloat16 products ("" for none)
//   MYCEL_NVML_LIBRARY=LIBRARY   and NVIDIA's management library, with the readings that a test writes (nvml.c)
//   MYCEL_FAKE_HANG=FILE         every call hangs while this file is there
//   MYCEL_FAKE_DEVICES=N         how many devices it shows (2)
//   MYCEL_FAKE_BUSES=01,81       their PCI buses, two hex digits each (0a,0b ..)
//   MYCEL_FAKE_MEMORY=BYTES      of each (2 GiB)
//   MYCEL_FAKE_VERSION=NUMBER    the driver's (12040)
//   MYCEL_FAKE_CAPABILITY=70     NVIDIA's card takes PTX up to this number (120). The trace has each image's `target`
//   MYCEL_FAKE_PROCESSOR=gfx906  AMD's card names this processor (that of its only image, else gfx1201). mycel maps
//                                no memory on gfx12 (mapping.h), so a test of sparse copies names another
//   MYCEL_FAKE_UNUSABLE=N        device N takes no image, as a processor's built-in graphics
//   MYCEL_FAKE_NEEDS=LIBRARY     loading an image opens this library, as a driver does its compiler
//   MYCEL_FAKE_HOST_MEMORY=BYTES .. and takes so much of the host's memory
//   MYCEL_FAKE_EXCLUSIVE=FILE    NVIDIA's exclusive mode: a process with a context locks this file
//   MYCEL_FAKE_FAIL=CALL:AFTER[:once]   CALL (a field of hip/gpu/driver.h: alloc, launch, stream_wait, module_open ...)
//                                fails after so many that worked, from then on or once; `user_launch` is users'
//   MYCEL_FAKE_ERROR=NUMBER      .. with this error (999)
//   MYCEL_FAKE_FLIP=NAME         kernels whose names begin so (llm/hip/gpu/gpu_args.h: "answer_row") get one bit wrong
//                                `users`: so do downloads of at least 3 KiB, once a user's kernel is loaded
//   MYCEL_FAKE_CRASH=NAME        .. kill the process
//   MYCEL_FAKE_WRONG_WITH=NUMBER each launch of a user's kernel with this argument gets one bit of its results wrong
//   MYCEL_FAKE_FORGE=PIPE        each launch of a user's kernel writes the head of a launcher's answer there: its kind
//                                and part are the kernel's second argument, its size the third
//   MYCEL_FAKE_TRACE=FILE        gets a line "DEVICE CALL NUMBER" for each alloc, managed, map, unmap, pin, unpin,
//                                upload, download, copy and scan with its bytes, each user's launch and each helper
//                                kernel with its blocks, and `follow` where a stream waits for another
//   MYCEL_FAKE_FIRST_BLOCKS=1    .. and, as of device 0, the `first` block of each user's launch when it runs
//   MYCEL_FAKE_GFX942=PROGRAM    AMD's side takes only gfx942, and this emulator (gfx942/README.md) executes the code
//                                objects, users' and mycel's. Without it, that side runs the kernels' source
//   MYCEL_FAKE_GFX942_COUNTS=FILE   gets a line "KERNEL INSTRUCTIONS SIMULATED" for each launch there: all that its
//                                waves executed, and those of them that MGPUSim computed
//   MYCEL_FAKE_CACHE=FOLDER      NVIDIA's side keeps users' compiled PTX there
//   MYCEL_FAKE_LATE=1            what is queued is done only when somebody waits, and the trace has each `wait` for a
//                                stream, and each `await` of an event
//   MYCEL_FAKE_ORDER=own|others  with it, a wait does only the work that its stream needs: of other streams as late as
//                                their events allow, or as early
//   MYCEL_FAKE_THREADS=1         the trace has `handed` for each launch that isn't the main thread's
//   MYCEL_FAKE_LINKS=1|broken    devices copy straight from each other, which the trace calls `link`; or lose the bytes
//   MYCEL_FAKE_DISPLAY=1         NVIDIA's card has a watchdog, as under an X server
//   MYCEL_FAKE_UNITS=N           multiprocessors of each device (2), each for 1,536 threads in up to 16 blocks
//   MYCEL_FAKE_WAVE_US=N         by its events, each wave of a user's kernel takes so long (100), all else no time
//   MYCEL_FAKE_BLOCK_US=N        .. each block instead, as if the memory's speed were the limit
//   MYCEL_FAKE_WAITS             a launch really takes that time, and not only by its events
//   MYCEL_FAKE_BACKWARDS=1       the times between events are negative, as ROCm's are now and then
//   MYCEL_FAKE_ABOVE=LIBRARY     the real libcuda or ROCr, which starts and lists the devices (real_library.h)
//   MYCEL_FAKE_CONTEXTS=FILE     gets a line "PID DEVICE 1" for each context of NVIDIA's, and -1 at its release
//   MYCEL_FAKE_MISMATCH=FILE     while it is there, the driver doesn't start, as after an upgrade of its library
//   MYCEL_FAKE_FULL=PATH         NVIDIA's device N has no room for a context while the file PATH.N is there
//   MYCEL_FAKE_REFUSES=PATH      .. and refuses one, as after a fault of its memory
//   MYCEL_FAKE_START_US=N        the driver takes so long to start
//   MYCEL_FAKE_MIG=1             NVIDIA's devices are instances of one card. Device 0 has the id
//                                MIG-01010101-0101-0101-0101-010101010101, and CUDA_VISIBLE_DEVICES may list such ids
//   MYCEL_FAKE_LOST=PATH         device N is lost while the file PATH.N is there: every call on it fails. On NVIDIA's
//                                side what was open stays broken until the device is closed, as with the real driver
#ifndef TESTS_FAKE_FAKE_H
#define TESTS_FAKE_FAKE_H

#include <dlfcn.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#define FAKE_USABLE (!__has_feature(thread_sanitizer) && !__has_feature(address_sanitizer))

// What one of mycel's kernels has executed as PTX, that is on NVIDIA's side, summed over threads. Loads and their bytes
// are those from global memory. Launches count on AMD's side, too.
struct fake_kernel {
    const char *name;  // "product_large"; NULL ends the list
    uint64_t launches, instructions, loads, bytes, shared_loads;
};

struct fake_control {
    int devices;               // that it shows; 0: "no device"
    size_t memory;             // bytes of each device: more gives "out of memory"
    int version;               // of the driver
    int capability;            // as MYCEL_FAKE_CAPABILITY; 0: the newest
    const char *fail;          // the call (field of hip/gpu/driver.h: "alloc") that fails ..
    unsigned fail_after;       // .. after so many more that work, and from then on
    bool fail_once;            // .. only once
    const char *lost;          // device N is lost while the file called so, with ".N" at its end, is there
    bool late;                 // what is queued is done only when somebody waits
    bool guard;                // device memory can't be touched but by kernels and copies
    bool reaches_host;         // kernels may use any memory of the process, unlike a card's (reach.h)
    bool stale_graphs;         // a graph's launch does nothing, so its results are those of the last pass
    bool watch;                // uploads out of mapped files are counted
    bool shares;               // its memory is the host's
    size_t page_cache;         // bytes that it reports as used, though they can be allocated
    size_t lockable;           // bytes of the host that it locks at once; 0: any number
    const char *flip, *crash;  // as MYCEL_FAKE_FLIP and MYCEL_FAKE_CRASH
    const char *target;        // of the only image that it takes ("gfx942"); NULL: any, so mycel takes its newest
    bool sample;               // a launch runs only its first block, whose counts stand for each: results are wrong
    unsigned long calls;       // counted by the fake
    unsigned long spins;       // waits that keep a core busy
    unsigned long from_files;  // what came straight from a mapped file: uploads, AMD's images
    unsigned long launches;
    unsigned long waits;                     // for a stream or an event
    unsigned long graphs;                    // launches of graphs
    unsigned long graph_launches;            // those of `launches` that were in a graph
    unsigned long graphs_made, graphs_live;  // the latter counts descriptions, too
    unsigned long products;                  // of the vendor's library (blas.c)
    size_t live;                             // bytes of device memory in use
    struct fake_kernel *kernels;             // in the order of GPU_KERNELS, once a device was opened
    const char *last;                        // the call made last
    unsigned long nvml_queries;
    unsigned nvml_sessions;  // that are open
};

// Makes the fake both vendors' driver of this process; its control, or NULL (said aloud) where it can't be used.
static inline __attribute__((unused)) struct fake_control *fake_use(void)
{
    const char *library = getenv("MYCEL_FAKE_DRIVER");
    if (!FAKE_USABLE || !library) {
        fprintf(stderr, "SKIPPED: no emulated GPU under a sanitizer or qemu, its kernels were NOT tested here\n");
        return NULL;
    }
    setenv("MYCEL_CUDA_LIBRARY", library, 1);
    setenv("MYCEL_HIP_LIBRARY", library, 1);
    setenv("MYCEL_CUBLASLT_LIBRARY", library, 1);
    setenv("MYCEL_HIPBLASLT_LIBRARY", library, 1);
    void *open = dlopen(library, RTLD_NOW | RTLD_LOCAL);
    struct fake_control *control = open ? dlsym(open, "fake_control") : NULL;
    if (control) return control;
    fprintf(stderr, "the emulated GPU doesn't load: %s\n", dlerror());
    abort();
}

#endif
