// A kernel's signature and needs, from the unoptimised module that Clang makes of the source with MYCEL_PROBE and debug
// information. It also refuses what would differ between devices and can't be refused by the header. Pure; any thread.
#ifndef HIP_USER_ANALYSIS_SIGNATURE_H
#define HIP_USER_ANALYSIS_SIGNATURE_H

#include "hip/user/analysis/shared_sums.h"
#include "hip/user/ir/module.h"

struct kernel_needs {
    bool barriers, shuffles;
    bool lockstep;          // it may expect a warp's threads to keep step, since they could exchange volatile values
    bool steps_at_loads;    // .. also at volatile loads (lockstep.h); the driver sets it
    bool fences_volatiles;  // in place of both, if it polls: a volatile access acts as a fence
    bool expects_waves;     // it is a HIP program's, so it may expect 64 threads to keep step (thread_races.h)
    bool polls;             // its threads may wait in loops; the driver sets it
    bool is_steady;         // .. and only others can end these (steady_loops.h)
    bool pairs;             // it passes structs of floats to functions; the driver sets it
    bool divides;           // the driver sets it, too
    bool divides_wide;      // .. numbers of 128 bits
    bool is_large;          // budget.h
    uint8_t crowding;       // lanes_width.h
    uint8_t clang;          // the compiler's major version
    struct kernel_shared_sums shared_sums;
    char symbols[2048];           // "MYCEL_SYMBOL(name, parameter) " for each __constant__ that is an argument
    char unset[KERNEL_WHY_SIZE];  // as in a request (compile.h)
};

struct kernel_probe {
    struct ir *m;
    const char *file;
    const char *overwritten;  // names of variables to which the host copies, separated by spaces
    const char *given;        // as in a request (compile.h)
    struct kernel_signature *signature;
    struct kernel_needs *needs;
    bool is_whole;           // the module is one of module_open
    bool is_program;         // .. for `mycel cc`, whose launches give the next
    uint32_t dynamic_bytes;  // of its `extern __shared__`
    // ---- found ----
    struct module_variable *variables;   // of a whole file
    uint8_t *visits;                     // of functions and globals, by their line
    uint64_t shared_bytes, fixed_bytes;  // the latter without dynamic memory
    uint64_t private_bytes;
    bool has_dynamic_memory, asserts;
    bool reads_volatile;        // other memory than a thread's variables
    const char *indirect_call;  // of a program: "FILE:LINE" of its first call through a pointer; or NULL
};

// Fills all of the signature but its block and defaults. `name`: the kernel's, whose address is mycel_chosen.
// USAGE, with `why`.
CORE_MUST_USE enum core_err kernel_signature_read(struct kernel_probe p, struct slice module, const char *name,
                                                  char why[KERNEL_WHY_SIZE]);
// The same in a module that is open; it leaves by ir_fail. Returns the line of the kernel.
uint32_t kernel_signature_find(struct kernel_probe *p, const char *name);
// Only finds the needs and variables of the kernel at this line, and refuses what it mustn't reach.
void kernel_signature_visit(struct kernel_probe *p, uint32_t line);
// Fails with a message at the place in the source from which this line comes.
__attribute__((noreturn)) void kernel_signature_refuse(struct kernel_probe *p, const char *line, const char *what);

#endif
