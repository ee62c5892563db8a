// Clang and its linker, found and run as child processes in a temporary folder that holds the headers of device/.
// Blocks; several threads may run programs at once.
#ifndef HIP_USER_COMPILER_TOOLCHAIN_H
#define HIP_USER_COMPILER_TOOLCHAIN_H

#include <limits.h>

#include "core/hash.h"
#include "hip/user/compiler/compile.h"

#define TOOLCHAIN_LENIENCE "-Wno-c++11-narrowing -Wno-register -Wno-reserved-user-defined-literal"  // as nvcc has

// The first line fixes the bits.
#define TOOLCHAIN_LANGUAGE                                                                                      \
    "-ffp-contract=off -fdenormal-fp-math=ieee -fwrapv -fno-strict-float-cast-overflow -fsigned-char "          \
    "-std=c++20 -ffreestanding -nostdinc -w -fno-exceptions -fno-rtti -fno-threadsafe-statics -ferror-limit=3 " \
    "-fno-strict-aliasing -fno-math-errno -fno-color-diagnostics -fno-spell-checking " TOOLCHAIN_LENIENCE

#ifdef __aarch64__
#define TOOLCHAIN_HOST "aarch64-linux-gnu"
#else
#define TOOLCHAIN_HOST "x86_64-linux-gnu"
#endif
#define TOOLCHAIN_GCC_FOLDER "/usr/lib/gcc/" TOOLCHAIN_HOST "/%u"  // by its version

enum { TOOLCHAIN_CXX_FLAGS_SIZE = 256 };

// With --target, pip also works in a Python that is externally managed.
#define TOOLCHAIN_INSTALL "'pip install --target ~/.local/share/mycel ziglang==0.16.0'"

struct toolchain {
    const struct kernel_request *request;
    char clang[PATH_MAX], linker[PATH_MAX];
    bool is_zig;                 // both are one program, whose first argument chooses
    struct core_hash identity;   // changes with the compiler and with this program
    char sources[PATH_MAX];      // the source's folder, where headers are looked for first ..
    char working[PATH_MAX];      // .. and this process's
    char folder[PATH_MAX - 64];  // "" until toolchain_prepare
    char job_prefix[8];          // keeps the files of a copy's jobs apart from the original's; or ""
};

enum toolchain_program {     // with the folders of headers.h that it sees
    TOOLCHAIN_PREPROCESSOR,  // stubs, and the request's
    TOOLCHAIN_WHOLE,         // stubs, sdk, and the request's
    TOOLCHAIN_HOSTED,        // sdk, the request's and the system's
    TOOLCHAIN_CLANG,         // stubs
    TOOLCHAIN_LINKER,
};

// Sets the programs of `t`: MYCEL_CLANG, a Zig of PyPI's ziglang, or the system's clang with lld. Returns NULL, or the
// remedy if there is none.
const char *toolchain_choose(struct toolchain *t);
// Chooses them for a request, which must outlive `t`. UNSUPPORTED, with its `log`.
CORE_MUST_USE enum core_err toolchain_find(struct toolchain *t, struct kernel_request *r);
void toolchain_write_dependencies(const struct toolchain *t, FILE *to);                         // dependencies.h
CORE_MUST_USE enum core_err toolchain_prepare(struct toolchain *t, char log[KERNEL_LOG_SIZE]);  // makes the folder
void toolchain_close(struct toolchain *t);                                                      // removes it

// Runs a program on `input` with `flags`, which are separated by spaces. `job` is a name that no other thread uses at
// the time; a flag @JOB is the file that such a job has made, named with its prefix. `output` gets what it made,
// followed by a NUL; the caller frees it. USAGE, with the program's words in `log`; IO, NO_MEMORY.
CORE_MUST_USE enum core_err toolchain_run(const struct toolchain *t, enum toolchain_program program, const char *job,
                                          const char *flags, struct slice input, struct slice *output,
                                          char log[KERNEL_LOG_SIZE]);

// Kills the running programs and all later ones, so that compiling fails with IO. Safe in a signal's handler.
void toolchain_cancel(void);
// Runs any program with these three files. False: it failed.
bool toolchain_spawn(char *const *words, const int files[3]);
// The folder of Zig's own headers, which its Clang doesn't find by itself; "" for another compiler.
void toolchain_resources(const struct toolchain *t, char path[PATH_MAX]);
// Clang looks for the C++ library only in the newest gcc, which may have none: dkms brings gcc 12 to Ubuntu 22.04,
// whose g++ is 11. Returns the version of the newest gcc that has the library in that case, and else 0.
unsigned toolchain_find_hidden_gcc(void);
// Writes the flags that name its headers, separated by spaces. "": there is none, or the `given` flags have -nostdinc.
void toolchain_name_cxx_headers(const char *given, char flags[TOOLCHAIN_CXX_FLAGS_SIZE]);

// Reads a whole file of up to `most` bytes, followed by a NUL; the caller frees it.
CORE_MUST_USE enum core_err toolchain_read(int fd, size_t most, struct slice *bytes);

#endif
