#include "llm/node/serve/http/response_history.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void drop(struct response_history *all, struct response_history_item *i)
{
    all->bytes -= i->size;
    free(i->text);
    *i = (struct response_history_item){0};
}

void response_history_add(struct response_history *all, const char *id, const struct core_hash *asker, uint64_t now_ms,
                          struct slice text)
{
    if (!text.size || text.size > RESPONSE_HISTORY_BYTES_MAX) return;
    struct response_history_item *i = &all->items[all->next];
    drop(all, i);
    for (uint32_t k = 1; all->bytes + text.size > RESPONSE_HISTORY_BYTES_MAX; k++)
        drop(all, &all->items[(all->next + k) % RESPONSE_HISTORY_KEPT]);
    *i = (struct response_history_item){
        .asker = *asker, .since_ms = now_ms, .text = malloc(text.size), .size = text.size};
    if (!i->text) {
        *i = (struct response_history_item){0};
        return;
    }
    snprintf(i->id, sizeof i->id, "%s", id);
    memcpy(i->text, text.data, text.size);
    all->bytes += text.size;
    all->next = (all->next + 1) % RESPONSE_HISTORY_KEPT;
}

json_t *response_history_find(const struct response_history *all, const char *id, const struct core_hash *asker,
                              uint64_t now_ms)
{
    for (uint32_t k = 0; k < RESPONSE_HISTORY_KEPT && id[0]; k++) {
        const struct response_history_item *i = &all->items[k];
        if (!i->text || strcmp(i->id, id) != 0 || now_ms >= i->since_ms + RESPONSE_HISTORY_MS) continue;
        return !asker || hash_equal(&i->asker, asker) ? json_loadb(i->text, i->size, JSON_ALLOW_NUL, NULL) : NULL;
    }
    return NULL;
}

void response_history_forget(struct response_history *all, uint64_t now_ms)
{
    for (uint32_t k = 0; k < RESPONSE_HISTORY_KEPT && all->bytes; k++)
        if (all->items[k].text && now_ms >= all->items[k].since_ms + RESPONSE_HISTORY_MS) drop(all, &all->items[k]);
}

void response_history_clear(struct response_history *all)
{
    response_history_forget(all, UINT64_MAX);
}
