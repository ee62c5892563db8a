// One part of a pipeline: a peer with its layers, and passing rows on to the next part. Loop's thread.
#ifndef LLM_NODE_INFERENCE_PIPELINE_PART_H
#define LLM_NODE_INFERENCE_PIPELINE_PART_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "core/message.h"
#include "llm/jobs/serve/pass.h"
#include "mesh/identity/charter.h"

struct network;

struct pipeline_part {
    struct core_id peer;
    char name[CHARTER_NAME_MAX + 1];
    uint32_t from, end;  // layers
};

json_t *pipeline_part_json(const struct pipeline_part *part);  // {peer, id, layers: [first, last], or []: none}

// Sends rows to part `at` of the path; 0: back to the head. `of` has their session, serial and model.
void pipeline_pass_on(struct network *network, const struct message_layers_rows *of, const struct pass_path *path,
                      const struct pass_texts *texts, uint32_t at, const float *rows, size_t size);

#endif
