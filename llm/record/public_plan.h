// The plan of a public run: the figures that follow from its description and a number of honest guests. A proposal, a
// steward, a guest and a record all show these. Pure; any thread.
#ifndef LLM_RECORD_PUBLIC_PLAN_H
#define LLM_RECORD_PUBLIC_PLAN_H

#include <jansson.h>

#include "runs/train/public/public_manifest.h"

// Bytes of a model's parameters and momentum.
uint64_t public_model_bytes(const struct run_spec *training);
// Memory that a guest or a steward needs, without a frozen model, whose file is mapped.
uint64_t public_memory_bytes(const struct run_spec *training, bool is_steward);
// Disk space that a guest needs beside the run's dataset, its shards included.
uint64_t public_disk_bytes(const struct run_spec *training);
// Is the held-out loss measured after so many outer steps?
bool public_measures_after(const struct run_spec *training, uint32_t rounds, uint32_t trained);

// The object `plan` of docs/reference/json.md, "public runs". `head` may be NULL; `vouched` is a number of owners.
json_t *public_plan_json(const struct public_spec *spec, const struct public_manifest *head, uint32_t vouched);
// The object `wrong_work` while the manifest's model waits for a check, else null.
json_t *public_unchecked_json(const struct public_manifest *m);

#endif
