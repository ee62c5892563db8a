// Parses a request's bytes in its dialect. Pure; any thread.
#ifndef LLM_API_READ_H
#define LLM_API_READ_H

#include "llm/api/request.h"

// False, with `why`: nothing has to be freed.
bool request_read(struct request *r, const struct dialect *dialect, struct slice body, struct request_error *why);
// The same for a request that may continue an earlier one.
bool request_read_on(struct request *r, const struct dialect *dialect, const struct request_history *history,
                     struct slice body, struct request_error *why);
// Selects prompt number `i` of a request with several. False, with `why`.
bool request_prompt(struct request *r, size_t i, struct request_error *why);

#endif
