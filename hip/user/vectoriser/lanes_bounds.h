// Bounds checks in vectorised code, for accesses to a thread's own arrays, to shared memory and to constant tables. No
// guard page lies between those. A lane outside of its array traps, as the plain build does by Clang's own checks.
#ifndef HIP_USER_VECTORISER_LANES_BOUNDS_H
#define HIP_USER_VECTORISER_LANES_BOUNDS_H

#include "hip/user/vectoriser/lanes_code.h"

// An array of the image, in which an address lies.
struct lanes_object {
    struct flow_operand start;
    const char *size;     // an i64, at most; NULL: the address has no known object
    uint32_t scale;       // the lanes of an interleaved array, by which a length grows in it; else 1
    bool may_be_another;  // the address may lie anywhere else, too, but not in the unused rest of this array
    uint32_t lead, tail;  // bytes in front of an access and behind it that must lie inside, too
};

// The bytes that an instruction reads or writes through one of its operands.
struct lanes_span {
    const struct flow_operand *address;
    struct flow_operand length;
    bool writes;
};

// Gives accesses of a block that lie at constant distances one check, in front of the first of them.
void lanes_merge_checks(struct lanes_code *c);
struct lanes_object lanes_object_of(struct lanes_code *c, const struct flow_operand *address);
// The array that an access is checked against. For a pointer of unknown origin that is dynamic shared memory, whose
// array is larger than a launch's part of it.
struct lanes_object lanes_bounds_of(struct lanes_code *c, const struct flow_instruction *i, const struct lanes_span *s);
uint32_t lanes_spans_of(struct lanes_code *c, const struct flow_instruction *i, struct lanes_span spans[2]);
// An i1 for one address. `start`: the object's, for the same lane.
const char *lanes_is_inside(struct lanes_code *c, const struct lanes_object *o, const char *start, const char *address,
                            const char *length);
void lanes_check_bounds(struct lanes_code *c, const struct flow_instruction *i);  // in front of any instruction

#endif
