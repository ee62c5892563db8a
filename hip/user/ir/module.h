// Module of one kernel: LLVM's text of the kernel and all that it reaches, the same for every target. It is extracted
// from the unoptimised module that Clang's HIP mode makes of a whole file (device/whole.inc), so Clang has resolved
// every name. Pure; any thread.
//
// Its one external function, mycel_link_kernel, takes an i64 or a pointer for each parameter of the signature. Pointers
// have no address spaces; a global's definition has 3 for shared memory, 4 for constants and 1 for symbols. Comments
// at the top say what compiling needs:
//
//   ; mycel module NAME
//   ; lockstep 0|1
//   ; waves                            if it is a HIP program's
//   ; native BITS                      enum module_native, unless it is exact
//   ; parameter NAME u64|pointer       for each one, but only in a program's module
//   ; indirect FILE:LINE               if such a module calls through a pointer
//
// In a program's module, a failed assert calls mycel_link_assert with a number. A comment at the end explains each:
//
//   ; assert NUMBER TEXT
#ifndef HIP_USER_IR_MODULE_H
#define HIP_USER_IR_MODULE_H

#include "hip/user/ir/ir.h"

#define MODULE_START     "; mycel module "
#define MODULE_INDIRECT  "; indirect "
#define MODULE_ASSERTION "; assert "
#define MODULE_ASSERT    "__assert_fail"
#define MODULE_WAVES     "; waves"
#define MODULE_NATIVE    "; native "
#define MODULE_TRACED    "@mycel.shared."  // then the line and the bytes of a variable in shared memory (races.h)

#define MODULE_SIZE_OF_LAUNCH UINT32_MAX  // for module_place: each launch gives the size of `extern __shared__`

// A native module keeps the flags `contract`, `afn` and `nsw` for GPUs, and its text for processors has none.
enum module_native {
    MODULE_IS_NATIVE = 1,
    MODULE_DIVIDES_QUICKLY = 2,  // floats, in the user's code
    MODULE_FLUSHES = 4,          // subnormal floats
};

// A parameter of the kernel as it is written.
struct module_argument {
    const char *name, *type;
    uint64_t size;
    bool is_struct;  // it is passed by its address
};

// Some bytes of an argument, and the signature's parameter that gives them.
struct module_piece {
    enum { MODULE_NUMBER, MODULE_POINTER, MODULE_BYTES } kind;  // the latter: the parameter points to them ..
    uint32_t argument, parameter;
    uint64_t offset, size;
    uint64_t from;  // .. this many bytes in front
};

// A __device__ or __constant__ variable that the kernel reaches.
struct module_variable {
    const char *global, *definition;
    const char *user;  // a line that names it
    bool is_constant;
    // ---- by the caller ----
    enum { MODULE_KEPT, MODULE_SYMBOL, MODULE_LIFTED } place;  // in the image; filled by the entry; at a pointer
    uint32_t parameter;
    uint64_t offset;  // from that pointer
    // A texture reference is lifted to a copy, which pieces fill like an argument behind the kernel's own.
    uint32_t argument;
    uint64_t copied_size;  // 0: it is no such copy
    struct module_variable *next;
};

struct module_kernel {
    uint32_t line;  // of its definition
    const struct kernel_signature *signature;
    bool lockstep, expects_waves, lists_parameters;
    unsigned native;            // enum module_native
    bool numbers_asserts;       // the launch has a value to spare for the number's place (buffers.h)
    const char *indirect_call;  // as in signature.h
    struct module_piece *pieces;
    uint32_t piece_count;
    struct module_variable *variables;
};

// Whether mycel_link_kernel gets a pointer for it.
static inline bool kernel_parameter_is_address(const struct kernel_parameter *p)
{
    return p->pointer || p->size || p->symbol;
}

// Opens the module of a whole file. Functions with a `struct ir` leave by ir_fail.
void module_open(struct ir *m, struct slice whole);
bool module_is_kernel(const char *line);
uint32_t module_arguments(struct ir *m, uint32_t line, struct module_argument **all);
const char *module_global_head(struct ir *m, const char *definition);  // the words in front of its type
// The type of a global, and its first value, which is "" if another file defines it.
const char *module_global_type(struct ir *m, const char *definition, const char **value);
// Whether a global is one of the variables in which device/runtime.inc keeps the launch and the current block.
bool module_is_launch_state(struct ir *m, const char *name);
// Bytes up to the bracket of a constant expression at the beginning of `text`; 0: there is none.
size_t module_expression_head(const char *text);
void module_write(struct ir *m, const struct module_kernel *k, FILE *to);

bool module_is(struct slice source);
unsigned module_native_bits(const char *module);       // enum module_native
const char *module_indirect_call(const char *module);  // the rest of that comment; NULL: it has none
bool module_has_dynamic_memory(struct slice module);   // it ends with a NUL, or is empty
bool module_has_shared_memory(struct slice module);    // fixed or dynamic
bool module_has_meetings(struct slice module);         // at which threads may exchange values through memory
const char *module_drop_restrict(struct ir *m, const char *head);  // of a function in such a module
// Gives valid text for this vendor, which the caller frees. The user's functions and variables get neutral names there.
// `shared`: bytes of `extern __shared__`, for a GPU; a CPU's text serves all sizes (dynamic_memory.h). `is_traced`:
// shared memory is only declared, without its size, so that the optimiser adds no read of it. NO_MEMORY.
CORE_MUST_USE enum core_err module_place(struct slice module, enum kernel_vendor vendor, uint32_t shared,
                                         bool is_traced, struct slice *text);

#endif
