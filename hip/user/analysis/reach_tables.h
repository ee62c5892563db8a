// Tables of a kernel, such as a lattice's directions: arrays of integers that hold only constants. They are constant
// globals, or local arrays that get nothing but constants. Pure; any thread.
#ifndef HIP_USER_ANALYSIS_REACH_TABLES_H
#define HIP_USER_ANALYSIS_REACH_TABLES_H

#include "hip/user/ir/flow.h"

enum { REACH_CASES_MAX = 32 };  // D3Q27 fits

struct reach_table {
    int64_t low, high;  // of the entries that the load may give
    uint64_t bytes;
    bool is_placed;  // the load is known to lie at one entry
};

// The assumption that an instruction has this value.
struct reach_case {
    const struct flow_instruction *index;  // NULL: nothing is assumed
    int64_t value;
};

// False: this load of an integer may give anything but an entry, even if it lies within its array.
bool reach_table_find(const struct flow *f, const struct flow_instruction *load, struct reach_case given,
                      struct reach_table *table);
// Finds an index that chooses a table's entry on which this address depends, and that dominates `user`. Returns the
// first of its values, from 0 on, that isn't worth a case. Without such an index it returns no assumption.
struct reach_case reach_table_cases(const struct flow *f, const struct flow_operand *address,
                                    const struct flow_block *user);

#endif
