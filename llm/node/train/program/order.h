// A run of programs as JSON (docs/reference/json.md), and the lines of its programs. Pure; any thread.
#ifndef LLM_NODE_TRAIN_PROGRAM_ORDER_H
#define LLM_NODE_TRAIN_PROGRAM_ORDER_H

#include <jansson.h>

#include "runs/train/manifest.h"

// Reads the request of program_start into a zeroed description. Returns what is wrong; NULL: nothing.
const char *program_order_read(const json_t *request, struct run_spec *spec);
// The fields of that request.
json_t *program_order_json(const struct run_spec *spec);
// Adds `program` to a run's JSON, and corrects the fields that assume the built-in trainer.
void program_order_show(json_t *run, const struct run_spec *spec, const struct manifest *head);

// A line from a program (channel.h).
struct program_line {
    enum { LINE_INVALID, LINE_NEXT, LINE_TAKEN, LINE_DELIVERS, LINE_REPORTS } kind;
    uint32_t steps;
    double loss;  // within the limits of a commit; 0: unknown
};
struct program_line program_line_read(struct slice untrusted);

#endif
