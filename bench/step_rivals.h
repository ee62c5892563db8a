// Other people's training steps, measured as ours: bench/rivals/{step_torch,step_jax,lora_torch}.py, installed by
// bench/rivals/compute.sh. One thread.
#ifndef BENCH_STEP_RIVALS_H
#define BENCH_STEP_RIVALS_H

#include <stdbool.h>
#include <stdint.h>

#include "bench/rivals.h"
#include "llm/model/config.h"

enum { STEP_RIVALS = 3, STEP_WHY_SIZE = 256 };

struct step_rival {
    const char *name;  // "PyTorch compiled"
    struct rival_process process;
};

// What they train: the shapes of `config`, or an adapter of the language model in `file`.
struct step_subject {
    const struct model_config *config;
    const char *file;  // or NULL
    uint32_t threads;
};

// How many there are for this subject, at most STEP_RIVALS.
uint32_t step_rivals(const struct step_subject *subject);
// Starts number `which` of them. False with `why` where it isn't installed.
bool step_rival_open(struct step_rival *rival, uint32_t which, const struct step_subject *subject,
                     char why[STEP_WHY_SIZE]);
// Takes `steps` steps; their seconds. The first of all compiles. False: it ended (its log says why).
bool step_rival_run(struct step_rival *rival, uint32_t steps, double *seconds);
void step_rival_close(struct step_rival *rival);

#endif
