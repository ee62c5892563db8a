// Structured output settings of a request, in all forms that clients use: OpenAI's response_format, llama.cpp's
// json_schema, vLLM's structured_outputs and its older guided_.. fields; and whether the model may think first. One of
// them sets the request's grammar. Pure; any thread.
#ifndef LLM_API_OUTPUT_FORMAT_H
#define LLM_API_OUTPUT_FORMAT_H

#include "llm/api/request.h"

// Readers for the field `name`, for the field table of requests.
bool output_format_read_response(struct request *r, const char *name, const json_t *value, struct request_error *why);
bool output_format_read_structured(struct request *r, const char *name, const json_t *value, struct request_error *why);
bool output_format_read_guided(struct request *r, const char *name, const json_t *value, struct request_error *why);
bool output_format_read_schema(struct request *r, const char *name, const json_t *value, struct request_error *why);

// Sets a grammar for JSON that fits the schema; NULL: any object. `field`: name of the request's field, which must
// outlive the request; `at`: path of the schema in it. `strict`: refuses unsupported keywords.
bool output_format_take_schema(struct request *r, const char *field, const char *at, const json_t *schema, bool strict,
                               struct request_error *why);

// Whether the model may think: a value for the template has priority over a reasoning effort.
bool output_format_read_template(struct request *r, const char *name, const json_t *value, struct request_error *why);
bool output_format_read_thoughts(struct request *r, const char *name, const json_t *value, struct request_error *why);
bool output_format_read_effort(struct request *r, const char *name, const json_t *value, struct request_error *why);

#endif
