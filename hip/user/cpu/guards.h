// Guarded buffers for a kernel on a CPU, the same for `--here`, `check` and the launcher. Each buffer ends at a guard
// page. In front of a result lies a margin, the rest of its first page, which is checked after the blocks have run.
//
//   guard | margin | buffer | guard
//
// The buffer of an `out` may hold only some blocks' elements. Its guards then cover all the other blocks' elements, and
// those within the margin are zero, as in the whole array.
//
// An array that is written anywhere is a private copy in chunks, which are closed at first. The fault at a chunk's
// first access fills and opens it. So a part costs the time and memory of the chunks that it uses, not of the array.
//
// Any other fault ends the process; one thread uses the buffers.
#ifndef HIP_USER_CPU_GUARDS_H
#define HIP_USER_CPU_GUARDS_H

#include "hip/user/formats/changes.h"

enum kernel_fault {             // exit status of the process
    KERNEL_FAULT_FOREIGN = 66,  // an element of an `out` that exists, but that the buffer doesn't hold
    KERNEL_FAULT_BEFORE = 67,   // an address in front of a buffer
    KERNEL_FAULT_RACE = 68,     // races.h
    KERNEL_FAULT_TRAP = 132,    // also what only the plain build finds, such as an index outside of an array
    KERNEL_FAULT_OTHER = 139,
};

// An image writes to these addresses to fault for a reason. Those for shuffles are also in device/.
enum { KERNEL_ADDRESS_WIDE_SHUFFLE = 1001, KERNEL_ADDRESS_DIVISION, KERNEL_ADDRESS_SPLIT_SHUFFLE };
enum { KERNEL_ADDRESS_ASSERTION = 1004 };                       // device/link.inc
#define KERNEL_ASSERTED "the kernel failed its assert number "  // module.h has its text
#define KERNEL_OUTSIDE  "the kernel accessed memory outside its buffers"
#define KERNEL_TRAPPED  "the kernel trapped, or went outside of a shared, local or constant array"

// The reason of such an address; NULL: it is another one.
static inline const char *kernel_address_cause(uintptr_t at)
{
    if (at == KERNEL_ADDRESS_WIDE_SHUFFLE)
        return "a shuffle reads beyond its warp of 32 threads: write warpSize for a width of 64, warpSize / 2 for a "
               "step of 32";
    if (at == KERNEL_ADDRESS_SPLIT_SHUFFLE)
        return "threads shuffle or vote with each other in different branches: make the call once, outside the branch";
    return at == KERNEL_ADDRESS_DIVISION ? "the kernel divided an integer by zero" : NULL;
}

struct kernel_guards {
    const struct kernel_launch *launch;
    char *why;  // KERNEL_WHY_SIZE bytes for a fault's cause; NULL: it goes to standard error
    // ---- by argument ----
    uint8_t *memory[KERNEL_PARAMETERS_MAX];  // its own, for `most` blocks; NULL where the caller gave a buffer
    void *buffers[KERNEL_PARAMETERS_MAX];
    const uint8_t *given[KERNEL_PARAMETERS_MAX];  // of an inout
    bool *opened[KERNEL_PARAMETERS_MAX];          // of an array, by chunk
    uint32_t most, first, count;                  // blocks
    uint32_t split;  // a bit for each input of which the caller gives only some blocks' rows
    bool used;
};

// `given`, by argument: each input and inout, and each `out` that the caller has for `most` blocks (kernel_memory_map);
// or NULL. Totals are shared with child processes. Returns NULL, or the argument for which there is no memory.
const struct kernel_argument *kernel_guards_open(struct kernel_guards *g, const struct kernel_launch *l,
                                                 void *const *given, uint32_t most);
// Makes its own buffers neutral for `count` blocks from `first` on, and fills all margins. Returns the blocks' call.
struct kernel_call kernel_guards_begin(struct kernel_guards *g, uint32_t first, uint32_t count);
void kernel_guards_catch(const struct kernel_guards *g);  // handles this process's faults from now on
void kernel_guards_check(const struct kernel_guards *g);  // a changed margin is a fault
// Ends the process, as a fault at this address would; or with this cause.
__attribute__((noreturn)) void kernel_guards_blame(const struct kernel_guards *g, const void *at);
__attribute__((noreturn)) void kernel_guards_fail(const struct kernel_guards *g, enum kernel_fault fault,
                                                  const char *cause);
bool kernel_guards_used_array(const struct kernel_guards *g);  // since the last changes were taken
// Writes the changes of all arrays, which are as they were given afterwards. The writer may overflow.
void kernel_guards_take_changes(struct kernel_guards *g, const struct kernel_signature *s, struct writer *w);
void kernel_guards_close(struct kernel_guards *g);

#endif
