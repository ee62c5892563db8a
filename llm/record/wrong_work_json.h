// Report of wrong work (runs/train/taint.h), as peers and records give it: `wrong_work` in docs/reference/json.md.
// Any thread.
#ifndef LLM_RECORD_WRONG_WORK_JSON_H
#define LLM_RECORD_WRONG_WORK_JSON_H

#include <jansson.h>

#include "runs/train/taint.h"

#define WRONG_WORK_NO_ROUND UINT64_MAX
enum { WRONG_WORK_TEXT_SIZE = 320 };

// `trainer` names w->trainer. `clean_round` is the latest clean round that is kept at `place`, such as "on this peer",
// or WRONG_WORK_NO_ROUND.
json_t *wrong_work_describe(const struct core_hash *run, const struct wrong_work *w, const char *trainer,
                            uint64_t clean_round, const char *place);

#endif
