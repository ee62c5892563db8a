// Compiles a JSON schema to grammar rules. Objects have their properties in the schema's order, and no others if it
// names any; between JSON tokens there is at most one space. So all output fits the schema, but not every valid text
// can be generated. Schemas are untrusted. Pure; any thread.
#ifndef LLM_API_SCHEMA_H
#define LLM_API_SCHEMA_H

#include <jansson.h>

#include "llm/api/request.h"
#include "llm/model/answer/grammar.h"

struct schemas;

// Adds rules to `g`, which must outlive it. `why` gets errors, with `field` if no schema is at fault; `ignored` gets
// unsupported keywords (request_ignore). NULL: no memory, with `why`.
struct schemas *schemas_open(struct grammar *g, const char *field, char ignored[REQUEST_IGNORED_SIZE],
                             struct request_error *why);
void schemas_close(struct schemas *s);

// The rule for a schema; NULL: any object. `field`: its path in the request, for errors. `strict`: refuses unsupported
// keywords; otherwise they are ignored and reported. schemas_finish returns errors.
uint32_t schemas_rule(struct schemas *s, const json_t *schema, const char *field, bool strict);
// Whether a schema has keywords that programs before version 4 of receipts ignore, so that they would generate another
// answer.
bool schemas_are_newer(const struct schemas *s);
// Finishes the grammar. False, with `why`: there was an error, or no text can fit.
bool schemas_finish(struct schemas *s, uint32_t start);

#endif
