#include "llm/node/serve/search/document_answers.h"

#include <string.h>

#include "core/hash.h"
#include "core/sign.h"

static struct core_hash hash_of(const struct document_answers *d, struct slice text)
{
    struct hash_state all;
    while (text.size && text.data[0] <= ' ') text = (struct slice){text.data + 1, text.size - 1};
    while (text.size && text.data[text.size - 1] <= ' ') text.size--;
    hash_begin(&all);
    hash_add(&all, d->key, sizeof d->key);
    hash_add(&all, text.data, text.size);
    return hash_end(&all);
}

void document_answers_add(struct document_answers *d, struct slice text)
{
    if (!d->count) random_bytes(d->key, sizeof d->key);
    if (document_answers_has(d, text)) return;
    const struct core_hash hash = hash_of(d, text);
    memcpy(d->items[d->next], hash.bytes, DOCUMENT_ANSWER_HASH);
    d->next = (d->next + 1) % DOCUMENT_ANSWERS;
    if (d->count < DOCUMENT_ANSWERS) d->count++;
}

bool document_answers_has(const void *answers, struct slice text)
{
    const struct document_answers *d = answers;
    if (!d->count) return false;
    const struct core_hash hash = hash_of(d, text);
    for (uint32_t i = 0; i < d->count; i++)
        if (memcmp(d->items[i], hash.bytes, DOCUMENT_ANSWER_HASH) == 0) return true;
    return false;
}
