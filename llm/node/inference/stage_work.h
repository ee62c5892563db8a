// Worker jobs of a pipeline stage (stages.h): measuring the layers' memory, opening the model, computing passes,
// closing it. Each function is a job's `run`; the jobs of all stages run one after the other, in the order of
// submission.
#ifndef LLM_NODE_INFERENCE_STAGE_WORK_H
#define LLM_NODE_INFERENCE_STAGE_WORK_H

#include "llm/node/inference/stages.h"

struct stage_job {
    struct worker_job job;
    struct stage *stage;
    uint32_t from, end;  // layers to open
    uint32_t longest;    // maximum tokens of a text
    // requested device, then the present one. For a pass: the present device if it has changed
    struct model_device place;
    // ---- of a pass ----
    struct stage_job *next;  // next waiting one
    uint64_t session, serial;
    uint32_t at;
    struct pass_path path;
    struct pass_texts texts;
    float *rows;
};

// Starts the worker. Loop's thread. False: that wasn't possible.
bool stages_start(struct stages *all);

// Maximum tokens of a text, once the layers are open.
uint32_t stage_context(const struct stage *s);

void stage_plan(struct worker_job *job, struct worker *w);
void stage_open(struct worker_job *job, struct worker *w);
void stage_pass(struct worker_job *job, struct worker *w);
void stage_shut_by_job(struct worker_job *job, struct worker *w);
// The same directly, after the worker has ended.
void stage_shut(struct stage *s);

#endif
