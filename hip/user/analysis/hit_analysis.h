// Recognition of lists of hits and of flags, in one thread's optimised function (hit_recorder.h). Memory and failures
// are the module's (ir.h): a kernel of another form fails, with the reason. Pure; any thread.
//
//   ordered atomic   one that swaps, or whose old value is used
//   dependent value  one that is computed from such an old value
//   guard            a branch by a dependent value
//   deferred array   a parameter with an ordered atomic or a dependent store; or one that hits store to, and in which
//                    blocks may meet. The recorder never changes it
//   poll             a load from a deferred array
//
// Invariant: a dependent value reaches nothing but guards, and the atomics and stores of deferred arrays. So a thread
// of the recorder does all else as the kernel's would, while its guards go the same way and its polls read the same.
#ifndef HIP_USER_ANALYSIS_HIT_ANALYSIS_H
#define HIP_USER_ANALYSIS_HIT_ANALYSIS_H

#include "hip/user/formats/hit_program.h"
#include "hip/user/ir/flow.h"

#define HIT_THREAD  "@mycel_one_thread"
#define HIT_POINTER "@mycel_pointer"  // these two give the parameter whose number they get
#define HIT_NUMBER  "@mycel_number"
#define HIT_PRINTS  "@mycel_prints"  // stands for printf

struct hit_value {
    uint32_t parameters;  // a bit for each one into which it may point
    bool points_elsewhere;
    bool is_used;
    bool varies;       // it follows from the thread's place, or from memory
    uint64_t atomics;  // a bit for each ordered atomic on which it depends
};

struct hit_block {
    uint64_t arms;        // a bit for each arm of a guard in which it lies, and that the replay may skip
    uint64_t skips[2];    // of a guard: the bit of its arm for false, and for true; or 0
    bool counts_loop;     // its branch ends a loop by its count, which a hit may also end ..
    bool leaves_if_true;  // .. and does so for this condition
};

struct hit_analysis {
    // ---- given; the rest is zero ----
    struct ir *m;
    struct hit_program *program;  // gets all but its steps and its recorder
    uint32_t own;                 // a bit for each parameter in which each block is proven to keep to its own elements
    bool keeps_step;              // as in a request (compile.h)
    bool may_wait;                // as in its usage (usage.h)
    bool has_rows;                // in its grid
    // ---- found ----
    struct flow flow;
    struct hit_value *values;  // by instruction
    struct hit_block *blocks;  // by place
    bool marks_end;            // threads may end behind different numbers of barriers
};

// A getelementptr's offset is `constant`, plus each operand times its scale.
struct hit_offset {
    int64_t constant;
    int64_t *scales;  // by operand; 0 for a constant one
};

void hit_analyse(struct hit_analysis *a);

struct hit_value hit_value_of(const struct hit_analysis *a, const struct flow_operand *o);
bool hit_is_atomic(const struct flow_instruction *i);  // on an integer: address, operation, value, expected
bool hit_is_copy(const struct flow_instruction *i);    // memcpy, memmove or memset
bool hit_is_deferred(const struct hit_analysis *a, const struct flow_instruction *i);  // it changes such an array
bool hit_is_poll(const struct hit_analysis *a, const struct flow_instruction *i);
struct hit_offset hit_offset_of(struct ir *m, const struct flow_instruction *address);
// False: it isn't at a constant offset from one parameter.
bool hit_find_fixed_address(struct ir *m, const struct flow_operand *o, uint32_t *parameter, int64_t *offset);

#endif
