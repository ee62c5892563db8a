// The instructions that compute the forms of a value (lanes_text.h), and their effects.
#ifndef HIP_USER_VECTORISER_LANES_CODE_H
#define HIP_USER_VECTORISER_LANES_CODE_H

#include "hip/user/vectoriser/lanes_text.h"

enum { LANES_OPERANDS_MAX = 16 };

// The part of mycel_add that lanes do one by one. It stays a call until here, and is then inlined into their loop.
#define LANES_ADD_WORDS "@_ZL15mycel_add_words"

struct lanes_operands {
    const char *types[LANES_OPERANDS_MAX], *values[LANES_OPERANDS_MAX];
};

// After uniformity_find: finds the values that are derived, and gives all others the variables that they need.
void lanes_prepare_values(struct lanes_code *c);
// Whether a value in this block is derived as a uniform multiple of the lane's number plus a uniform number, unless an
// int wraps within it.
bool lanes_is_linear(const struct lanes_code *c, const struct flow_operand *o, const struct flow_block *b);
// An operand as the current block sees it. Any value has a vector, and that its stride holds.
const char *lanes_operand(struct lanes_code *c, const struct flow_operand *o, enum lanes_form form);
struct lanes_operands lanes_operands_of(struct lanes_code *c, const struct flow_instruction *i, enum lanes_form form);
// Writes an instruction that is neither a phi nor a branch, and sets its forms but LANES_KEPT.
void lanes_compute(struct lanes_code *c, const struct flow_instruction *i);
// Computes an instruction of the region that begins at `c->block` in front of it, if that has no effect and its
// operands are known there. Its stride is then taken for granted. Returns an i1 that says whether it holds; NULL: none
// is needed.
const char *lanes_foresee(struct lanes_code *c, const struct flow_instruction *i);
// Writes the instruction itself with other operands. `type`: that of its value.
const char *lanes_repeat_with(struct lanes_code *c, const struct flow_instruction *i, const char *type,
                              const struct lanes_operands *o);
// Writes an instruction without a value for each lane that isn't idle.
void lanes_repeat(struct lanes_code *c, const struct flow_instruction *i);
// The same for a store whose addresses lie a stride apart, from `first` on.
void lanes_store_apart(struct lanes_code *c, const struct flow_instruction *i, const char *first, int64_t stride);
// As uniformity_made_of, if the current block can compute the operand from that.
const struct flow_operand *lanes_made_of(const struct lanes_code *c, const struct flow_operand *o);
// The end of that chain, which may be the operand itself.
const struct flow_operand *lanes_root_of(const struct lanes_code *c, const struct flow_operand *o);
const char *lanes_made_from(struct lanes_code *c, const struct flow_operand *o, const char *root);  // for one lane

#endif
