#include "llm/api/output_items.h"

#include <stdlib.h>

#include "llm/api/reply.h"
#include "core/json_text.h"
#include "llm/model/files/json.h"

struct item_writer {
    struct reply *reply;
    const struct item_events *events;  // NULL: no events
    struct text *out;
};

static bool end_last(const struct item_writer *h)
{
    struct output_items *all = &h->reply->items;
    if (!all->open) return true;
    all->open = false;
    return !h->events || h->events->end(h->reply, &all->list[all->count - 1], h->out);
}

// The one that goes on, or a new one of that kind; NULL: no memory.
static struct item *item_of(const struct item_writer *h, enum item_kind kind, const json_t *call)
{
    struct output_items *all = &h->reply->items;
    json_t *id = json_object_get(call, "id");
    if (all->open && all->list[all->count - 1].kind == kind && !id) return &all->list[all->count - 1];
    if (!end_last(h)) return NULL;
    struct item *grown = realloc(all->list, (all->count + 1) * sizeof *grown);
    if (!grown) return NULL;
    all->list = grown;
    struct item *i = &grown[all->count];
    *i = (struct item){.kind = kind,
                       .index = all->count++,
                       .id = json_incref(id),
                       .name = json_incref(json_object_get(json_object_get(call, "function"), "name"))};
    all->open = true;
    return !h->events || h->events->begin(h->reply, i, h->out) ? i : NULL;
}

static bool go_on(const struct item_writer *h, enum item_kind kind, const json_t *call, const json_t *text,
                  json_t *likely)
{
    const struct slice more = json_slice(text);
    if (!more.size && !call) return true;
    struct item *i = item_of(h, kind, call);
    if (!i || !text_add(&i->text, (const char *)more.data, more.size)) return false;
    if (likely && !i->likely) i->likely = json_array();
    if (likely && json_array_extend(i->likely, likely)) return false;
    return !more.size || !h->events || h->events->write_text(h->reply, i, more, likely, h->out);
}

bool output_items_hear(struct reply *r, const struct reply_delta *delta, const struct item_events *events,
                       struct text *out)
{
    const struct item_writer h = {r, events, out};
    const json_t *call;
    size_t i;
    json_t *heard = json_object(), *likely = r->request->logprobs ? reply_likelihoods(r, delta->output) : NULL;
    bool good = heard && reply_hear(r, delta, heard) &&
                go_on(&h, ITEM_THOUGHTS, NULL, json_object_get(heard, "reasoning_content"), NULL) &&
                go_on(&h, ITEM_TEXT, NULL, json_object_get(heard, "content"), likely);
    json_array_foreach(json_object_get(heard, "tool_calls"), i, call) good =
        good && go_on(&h, ITEM_CALL, call, json_object_get(json_object_get(call, "function"), "arguments"), NULL);
    json_decref(heard);
    json_decref(likely);
    return good && (delta->end == QUESTION_GOES_ON || end_last(&h));
}

json_t *item_arguments(const struct item *i)
{
    json_error_t ignored;
    const struct slice text = {(const uint8_t *)i->text.data, i->text.size};
    json_t *arguments = text.size ? json_from_text(text, JSON_ALLOW_NUL, &ignored) : NULL;
    if (json_is_object(arguments)) return arguments;
    json_decref(arguments);
    return json_object();
}

void output_items_free(struct output_items *all)
{
    for (uint32_t i = 0; i < all->count; i++) {
        free(all->list[i].text.data);
        json_decref(all->list[i].id);
        json_decref(all->list[i].name);
        json_decref(all->list[i].likely);
    }
    free(all->list);
    *all = (struct output_items){0};
}
