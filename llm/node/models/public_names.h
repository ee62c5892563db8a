// Lookup of a steward's public runs by name, id or the first digits of one. Loop's thread.
#ifndef LLM_NODE_MODELS_PUBLIC_NAMES_H
#define LLM_NODE_MODELS_PUBLIC_NAMES_H

#include "node/control/names.h"

struct job;
struct runs;

// Does the text name public runs, and no ordinary run? NULL names all.
bool public_run_fits(struct runs *runs, const char *text);
// Finds the only such run's job, which is of public_kind. Otherwise it fails the session, and returns NULL.
const struct job *public_run_named(struct runs *runs, struct session *s, const char *text);

#endif
