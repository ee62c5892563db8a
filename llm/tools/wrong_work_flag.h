// The flag --allow-wrong-work, as a field of a request to the peer (llm/node/models/wrong_work.h).
#ifndef LLM_TOOLS_WRONG_WORK_FLAG_H
#define LLM_TOOLS_WRONG_WORK_FLAG_H

#include "tools/cli/client.h"

// Returns `fields`.
static inline json_t *wrong_work_flag_add(const struct call *call, json_t *fields)
{
    if (args_has(&call->args, "allow-wrong-work")) json_object_set_new(fields, "allow_wrong_work", json_true());
    return fields;
}

#endif
