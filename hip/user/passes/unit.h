// Unit of a program: the device's half of one source file, which `mycel cc` embeds in the object file. It has a module
// (module.h) for each kernel, which is compiled at its first launch, when the size of its blocks is known. Pure; any
// thread.
//
//   unit       u32 UNIT_MAGIC | u32 bytes of the rest | text program | text compiler | u32 arrays | each array |
//              u32 variables | each variable | u32 kernels | each kernel
//   array      u64 bytes | u8 has what printf writes | slice its first bytes; the others are zero
//   variable   text mangled name | u32 array | u64 offset | u64 bytes
//   kernel     text mangled name | text name | text module | u32 bytes of fixed shared memory | u8 has more |
//              u32 arguments | u32 bytes of each | u32 parameters | each parameter
//   parameter  u8 enum unit_source | u32 the argument or array | u32 offset in the argument | u32 bytes
//   text       a slice that ends with a NUL
//
// All __constant__ variables share one array; each __device__ variable has its own. A texture reference is a
// variable whose array stays unused: the host's copy of it is a further argument of each kernel that reaches it. In
// place of that argument's bytes stands UNIT_REFERENCE plus the variable's number.
#ifndef HIP_USER_PASSES_UNIT_H
#define HIP_USER_PASSES_UNIT_H

#include "hip/user/formats/bundle.h"

enum { UNIT_MAGIC = 0x3155594d, UNIT_PACKED_ALIGNMENT = 16, UNIT_REFERENCE = 1 << 30 };

enum unit_source {
    UNIT_NUMBER,
    UNIT_POINTER,
    UNIT_ARRAY,   // of variables
    UNIT_PACKED,  // if there are too many numbers: an array with all arguments, each at the next aligned offset.
                  // The kernel also reads those pointers there for which no parameter is left
};

// Clang gives this attribute to each function of a HIP file, so it is still there when modules have been joined.
#define UNIT_HIP_ATTRIBUTE "mycel-hip"
// The same for a native file. Its value is an enum module_native, and a kernel's own counts for all that it calls.
#define UNIT_NATIVE_ATTRIBUTE "mycel-native"

struct unit_origin {
    const char *file;                // for messages
    const char *program, *compiler;  // paths of the mycel and the Clang that compile its kernels
    void (*note_module)(void *context, const char *module);  // gets each kernel's; may be NULL
    void *context;
};

// With -rdc, Clang gives a static variable that the host uses a name that is unique among files, but leaves the old one
// in the code. This corrects a device's module. The caller frees `text`. NO_MEMORY.
CORE_MUST_USE enum core_err unit_join_static_names(struct slice whole, struct slice *text);

// `whole`: the module of Clang's device pass, with line tables. The caller frees `unit`. USAGE, with `why`; NO_MEMORY.
CORE_MUST_USE enum core_err unit_write(struct slice whole, const struct unit_origin *origin, struct slice *unit,
                                       char why[KERNEL_WHY_SIZE]);

#endif
