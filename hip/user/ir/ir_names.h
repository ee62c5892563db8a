// Index of a function's values and labels (ir.h) by their names. Its memory belongs to the module. One thread.
#ifndef HIP_USER_IR_IR_NAMES_H
#define HIP_USER_IR_IR_NAMES_H

#include "hip/user/ir/ir.h"

struct ir_names {
    const struct ir_instruction **sorted;
    uint32_t count;
};

// Of those among `count` instructions that have a name. They must outlive it.
struct ir_names ir_names_of(struct ir *m, const struct ir_instruction *code, uint32_t count);
const struct ir_instruction *ir_names_find(const struct ir_names *names, const char *name);  // NULL: none has it

#endif
