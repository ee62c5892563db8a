#include <string.h>

#include "llm/api/dialect.h"
#include "llm/api/rerank.h"

static const struct dialect *const all[] = {&openai_chat, &openai_completion, &openai_responses,
                                            &anthropic,   &ollama_chat,       &ollama_generate};

const struct dialect *dialect_at(size_t i)
{
    return i < sizeof all / sizeof(struct dialect *) ? all[i] : NULL;
}

const struct dialect *dialect_named(const char *name)
{
    static const struct dialect *const reading[] = {&openai_vectors, &ranks};  // whose paths aren't questions'
    for (size_t i = 0; i < sizeof reading / sizeof(struct dialect *); i++)
        if (strcmp(reading[i]->name, name) == 0) return reading[i];
    for (size_t i = 0; i < sizeof all / sizeof(struct dialect *); i++)
        if (strcmp(all[i]->name, name) == 0) return all[i];
    return NULL;
}

const struct dialect *dialect_of_path(const char *path)
{
    for (size_t i = 0; i < sizeof all / sizeof(struct dialect *); i++)
        for (int k = 0; k < DIALECT_PATHS && all[i]->paths[k]; k++)
            if (strcmp(all[i]->paths[k], path) == 0) return all[i];
    return NULL;
}
