#include "llm/node/serve/remote/remote_api.h"

#include <stdlib.h>
#include <string.h>

// Numbers are permanent. Several paths may have one; the first is the one that counts.
static const struct {
    uint32_t number;
    const char *path;
} paths[] = {
    {1, "/v1/chat/completions"},
    {2, "/v1/completions"},
    {3, "/v1/responses"},
    {4, "/v1/messages"},
    {5, "/api/chat"},
    {6, "/api/generate"},
    {7, "/tokenize"},
    {8, "/detokenize"},
    {9, "/apply-template"},
    {10, "/v1/messages/count_tokens"},
    {11, "/v1/responses/input_tokens"},
    {12, "/v1/embeddings"},
    {12, "/embeddings"},
    {13, "/v1/rerank"},
    {13, "/v2/rerank"},
    {13, "/rerank"},
    {14, "/api/embed"},
    {15, "/api/embeddings"},
    {16, "/api/show"},
};

uint32_t remote_path_number(const struct exchange *x)
{
    const char *path = x->route->path ? x->route->path : x->dialect->paths[0];
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        if (strcmp(paths[i].path, path) == 0) return paths[i].number;
    return 0;
}

const char *remote_path(uint64_t number)
{
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        if (paths[i].number == number) return paths[i].path;
    return NULL;
}

void remote_post(struct api *a, struct parcel *p)
{
    if (parcels_put(a->line.out, p)) a->line.wake(a->line.context);
}

void remote_take(struct api *a)
{
    if (!a->line.in) return;
    for (struct parcel *p = parcels_take(a->line.in), *next; p; p = next) {
        const enum message_type type = p->message.type;
        next = p->next;
        const bool asks = p->kind == PARCEL_GONE ||
                          (p->kind == PARCEL_MESSAGE &&
                           (type == MESSAGE_MODEL_ASK || (type == MESSAGE_MODEL_PART && p->message.model_part.asks) ||
                            (type == MESSAGE_MODEL_READ && p->message.model_read.asks)));
        if (asks)
            remote_answering_take(a, p);
        else
            remote_asking_take(a, p);
        free(p);
    }
}
