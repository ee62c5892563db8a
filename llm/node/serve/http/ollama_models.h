// Model list in Ollama's format: a model is called NAME:latest, and so is a run's adapter. The API's thread.
#ifndef LLM_NODE_SERVE_HTTP_OLLAMA_MODELS_H
#define LLM_NODE_SERVE_HTTP_OLLAMA_MODELS_H

#include "llm/node/serve/http/api_parts.h"

// Those that the requester may ask.
json_t *ollama_tags(const struct exchange *x);
json_t *ollama_running(const struct exchange *x);
// Capabilities of a model that is ready: ["completion", "tools"].
json_t *ollama_abilities(const struct model_facts *f);
json_t *ollama_show(const struct api_model *m);

#endif
