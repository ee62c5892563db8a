// Parts of the commands about served models, which serve.c and serve_from.c share.
#ifndef LLM_TOOLS_SERVE_SERVE_PARTS_H
#define LLM_TOOLS_SERVE_SERVE_PARTS_H

#include "llm/tools/verbs.h"

// Fields of the verb `serve`, from the command's flags. `name` "": no model. NULL with the reason printed.
json_t *serve_request(struct call *call, const char *name);
// Adds the models of other programs' servers to the table of `serve ls`.
void serve_from_rows(struct table *t, const json_t *answer);

#endif
