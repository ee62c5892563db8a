#include "llm/node/serve/http/base_url.h"

#include <stdio.h>
#include <string.h>

// A client appends `path` to its base URL; some clients for OpenAI's and Anthropic's APIs add `prefix` themselves.
static const struct known_path {
    const char *prefix, *path, *api;
    const struct dialect *dialect;
} known[] = {
    {"/v1", "/chat/completions", "OpenAI", &openai_chat},
    {"/v1", "/completions", "OpenAI", &openai_completion},
    {"/v1", "/responses", "OpenAI", &openai_responses},
    {"/v1", "/embeddings", "OpenAI", &openai_chat},
    {"/v1", "/models", "OpenAI", &openai_chat},
    {"/v1", "/messages", "Anthropic", &anthropic},
    {"/v1", "/messages/count_tokens", "Anthropic", &anthropic},
    {"/api", "/chat", "Ollama", &ollama_chat},
    {"/api", "/generate", "Ollama", &ollama_generate},
    {"/api", "/embed", "Ollama", &ollama_chat},
    {"/api", "/show", "Ollama", &ollama_chat},
    {"/api", "/tags", "Ollama", &ollama_chat},
    {"/api", "/version", "Ollama", &ollama_chat},
};

// Length of `path` without that end; SIZE_MAX: it has another end.
static size_t before(const char *path, size_t size, const char *end)
{
    const size_t left = strlen(end);
    return size >= left && memcmp(path + size - left, end, left) == 0 ? size - left : SIZE_MAX;
}

const struct dialect *base_url_advise(const char *path, const char *host, char advice[192])
{
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        const struct known_path *k = &known[i];
        size_t size = before(path, strlen(path), k->path);
        if (size == SIZE_MAX) continue;
        // The client's own prefix comes after its base URL.
        const size_t shorter = before(path, size, k->prefix);
        const bool whole = shorter != SIZE_MAX && shorter > 0;
        snprintf(advice, 192, "not found; the base URL for this client of %s's API is http://%.64s%s", k->api, host,
                 whole ? "" : k->prefix);
        return k->dialect;
    }
    snprintf(advice, 192,
             "not found; base URLs are http://%.64s/v1 for OpenAI's API, without /v1 for Anthropic's and Ollama's",
             host);
    return NULL;
}
