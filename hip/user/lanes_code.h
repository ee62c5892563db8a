// Text of the vectorised function while it is written (lanes.c), and the instructions that compute its values. Each
// value of the thread's function has up to four forms. They pass between blocks in stack slots, which Clang turns into
// registers again.
#ifndef HIP_USER_LANES_CODE_H
#define HIP_USER_LANES_CODE_H

#include <stdio.h>

#include "hip/user/uniformity.h"

enum lanes_form {
    LANES_FIRST,   // lane 0's, unless it is varying
    LANES_HOLDS,   // an i1: its stride holds; only where that isn't exact
    LANES_VECTOR,  // unless it is uniform
    LANES_KEPT,    // each lane's last, for uses behind a loop that lanes leave at different times
    LANES_FORMS,
};

#define LANES_LIKELY ", !prof !{!\"branch_weights\", i32 2000, i32 1}"  // of a branch: its first label

struct lanes_code {
    struct ir *m;
    struct flow flow;
    uint32_t width;
    bool uses_masks;  // accesses are masked instructions: with AVX-512, and in long kernels
    FILE *body, *slots;
    const char *declarations;
    uint32_t rows_loaded;               // number of loads whose lanes lie apart
    uint32_t names;                     // used so far
    const char *(*forms)[LANES_FORMS];  // by instruction, within its block
    const struct flow_block *block;     // that is being written
    const char *bits;                   // the type with a bit for each lane
    const char *lanes, *mask;           // the block's, as that type and as a vector of i1
    const char *retreat;  // label of the block's general copy, until its copy for all lanes has had an effect; or NULL
};

// Writes an instruction and returns the name of its value.
__attribute__((format(printf, 2, 3))) const char *lanes_emit(struct lanes_code *c, const char *format, ...);
const char *lanes_wide(struct lanes_code *c, const char *type);
const char *lanes_slot(struct lanes_code *c, const char *name, const char *type);  // makes one
void lanes_store(struct lanes_code *c, const char *slot, const char *type, const char *value);
const char *lanes_load(struct lanes_code *c, const char *slot, const char *type);
// Changes a slot's vector in the lanes of `mask`.
void lanes_blend(struct lanes_code *c, const char *slot, const char *type, const char *value, const char *mask);
const char *lanes_splat(struct lanes_code *c, const char *type, const char *value);

const char *lanes_numbers(struct lanes_code *c, const char *type);  // the vector of 0, 1, 2 and so on
const char *lanes_suffix(struct lanes_code *c, const char *type);   // its vector, as intrinsics name it
// Calls an intrinsic, and declares it the first time. `arguments`: "TYPE VALUE, ..".
const char *lanes_call(struct lanes_code *c, const char *type, const char *name, const char *arguments);
// The number of idle lanes in front of the first one of `lanes`, or behind the last one.
const char *lanes_count_idle(struct lanes_code *c, const char *lanes, bool from_last);

bool lanes_has(const struct flow_instruction *i, enum lanes_form form);
const char *lanes_type(struct lanes_code *c, const struct flow_instruction *i, enum lanes_form form);
const char *lanes_slot_of(struct lanes_code *c, const struct flow_instruction *i, enum lanes_form form);
// An operand as the current block sees it.
const char *lanes_operand(struct lanes_code *c, const struct flow_operand *o, enum lanes_form form);
// Writes an instruction that is neither a phi nor a branch, and sets its forms but LANES_KEPT.
void lanes_compute(struct lanes_code *c, const struct flow_instruction *i);
// Writes an instruction without a value for each lane that isn't idle.
void lanes_repeat(struct lanes_code *c, const struct flow_instruction *i);
// The same for a store whose addresses lie a stride apart, from `first` on.
void lanes_store_apart(struct lanes_code *c, const struct flow_instruction *i, const char *first, int64_t stride);
void lanes_trap(struct lanes_code *c);  // ends the block

#endif
