// Training settings of a run, their limits, and their canonical bytes in its description. Pure; any thread.
#ifndef RUNS_TRAIN_UPDATE_HYPER_H
#define RUNS_TRAIN_UPDATE_HYPER_H

#include "core/bytes.h"
#include "core/error.h"

enum {
    HYPER_ENCODED_MAX = 64,  // bytes of hyper_encode
    SETTING_WHY_SIZE = 256,
};

struct hyper_parameters {
    uint32_t inner_steps;   // steps in a round
    uint32_t warmup_steps;  // of the run, linear from 0
    float inner_rate;       // rate after the warm-up
    float final_fraction;   // the cosine ends at inner_rate times this, at the run's last step
    float weight_decay;     // on matrices, not on norms
    float beta1, beta2, epsilon;
    float clip;                        // limit for the gradient's global norm; 0: none
    bool carry_state;                  // inner moments persist from round to round
    uint8_t bits;                      // bits of an update's element, 2 to 8
    float residual_decay;              // error feedback
    float outer_rate, outer_momentum;  // Nesterov; momentum 0 is plain descent
    // Muon for the layers' matrices (llm/model/muon.h), which has a tag of its own in a description.
    float muon_factor;  // their rate is the others' times this; 0: AdamW trains them, too
    float muon_beta;
};

// CORE_ERR_OK, or USAGE with the reason in `why` (SETTING_WHY_SIZE bytes): which field, its value, its limits.
CORE_MUST_USE enum core_err hyper_check(const struct hyper_parameters *hyper, char *why);
// Canonical bytes: u8 version, then the fields in the order of the struct; a float is its IEEE bits.
void hyper_encode(struct writer *w, const struct hyper_parameters *hyper);
// For bytes from anyone: UNKNOWN_VERSION, TRUNCATED, or MALFORMED where hyper_check would refuse.
CORE_MUST_USE enum core_err hyper_decode(struct reader *r, struct hyper_parameters *hyper);

#endif
