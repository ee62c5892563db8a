// A guest's reports to its owner. The log gets one sentence for each change, and `status` has the present ones. Loop's
// thread.
#ifndef LLM_NODE_PUBLIC_GUEST_REPORT_H
#define LLM_NODE_PUBLIC_GUEST_REPORT_H

#include <jansson.h>

#include "llm/node/public/guest_part.h"

struct checks;

// Emits the events guest.* for all that has changed since the last call.
void guest_report_changes(struct guest_part *g);
json_t *guest_report_json(const struct guest_part *g);
void guest_report_checks(const struct guest_part *g, struct checks *c);

#endif
