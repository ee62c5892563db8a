#include "llm/model/answer/output_text.h"

#include <stdlib.h>
#include <string.h>

void output_text_free(struct output_text *w)
{
    free(w->text);
    free(w->tokens);
    *w = (struct output_text){0};
}

static bool grow(void **data, size_t *capacity, size_t needed, size_t element)
{
    if (needed <= *capacity) return true;
    void *grown = realloc(*data, 2 * needed * element);
    if (!grown) return false;
    *data = grown;
    *capacity = 2 * needed;
    return true;
}

bool output_text_grow(struct output_text *w, size_t bytes, size_t tokens)
{
    return grow((void **)&w->text, &w->capacity, w->size + bytes, 1) &&
           grow((void **)&w->tokens, &w->room, w->count + tokens, sizeof *w->tokens);
}

enum core_err output_text_move(struct output_text *to, struct output_text *from)
{
    if (!output_text_grow(to, from->size, from->count)) return CORE_ERR_NO_MEMORY;
    if (from->size) memcpy(to->text + to->size, from->text, from->size);
    if (from->count) memcpy(to->tokens + to->count, from->tokens, from->count * sizeof *from->tokens);
    to->size += from->size;
    to->count += from->count;
    from->size = from->count = 0;
    return CORE_ERR_OK;
}
