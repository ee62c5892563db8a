// Streaming output and sampling options, shared by `generate` and `chat`.
#ifndef LLM_TOOLS_SERVE_ANSWER_H
#define LLM_TOOLS_SERVE_ANSWER_H

#include "tools/cli/client.h"

// The text of --prompt or, for -, standard input; valid during the call. NULL: an error, which has been printed.
const char *answer_prompt(struct call *call, const char *otherwise);
// Resolves --model: a model or run of this peer, or a model of another member, which it fetches. NULL without --model.
// Returns the exit status.
int answer_model(struct call *call, const char **model);
// Fetches the parameters of an ended run if this peer lacks them, since it joined later. Does nothing for other names.
// Returns the exit status.
int answer_fetch_run(struct call *call, const char *name);
// Fields of a request: the model (may be NULL) and, from the call's flags, length, temperature, seed and so on.
json_t *answer_fields(struct call *call, const char *model);
// Sends the request and prints the streamed text, with `lead` before the first piece, so that an error is printed
// without it. Takes over `fields`. Returns the exit status; `said` (may be NULL) gets the answer as a message for the
// conversation, also after an interrupt, or NULL if no text came.
int answer_print(struct call *call, const char *verb, json_t *fields, const char *lead, json_t **said);

#endif
