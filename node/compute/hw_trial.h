// Trial of one device for `mycel hw --test`: its bits against the CPU's, and its speed. It runs in a process of its own
// (hw_test.c), and writes each result to shared memory at once, so that a crash loses none.
#ifndef NODE_COMPUTE_HW_TRIAL_H
#define NODE_COMPUTE_HW_TRIAL_H

#include "hip/check_log.h"
#include "node/compute/rates.h"

struct hw_trial {
    char doing[HIP_CHECK_NAME_SIZE];  // the last step that began
    bool compared, finished;          // all bits were compared; all figures were measured, too
    uint32_t count;                   // of the comparisons that differ
    char differing[HIP_CHECKS_MAX][HIP_CHECK_NAME_SIZE];
    char why[HIP_WHY_SIZE];  // the error that ended it, or ""
    // Figures; 0: not measured.
    struct rates rates;
    double integer_gops;  // products with a matrix of Q4_K in answer-q8, 1e9 operations a second
    char model[64];       // that the other figures are of
    uint32_t tokens;      // of its prompt, and of its training step
    double prompt_tokens_per_s, written_tokens_per_s, lesson_tokens_per_s, fp32_tokens_per_s;
};

#endif
