// Reports about the limits of the table of jobs (runs/peer_table.c): in the answer to a refused request, in `status`
// and in `doctor`. Loop's thread.
#ifndef NODE_JOB_LIMITS_H
#define NODE_JOB_LIMITS_H

#include <jansson.h>

#include "node/protocol.h"

struct checks;

enum { JOB_LIMITS_TEXT = 512 };

// For peer_options.refused.
void job_limits_refused(struct protocol *p, enum peer_limit limit, uint32_t most);
// After CORE_ERR_LIMIT from peer_run_start: writes the cause, and returns the remedy.
const char *job_limits_cause(const struct protocol *p, char cause[JOB_LIMITS_TEXT]);

json_t *job_limits_json(const struct protocol *p);  // `jobs` of status (docs/reference/json.md)

#endif
