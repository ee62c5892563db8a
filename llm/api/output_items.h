// An answer as a list of items in output order: thoughts, text, tool calls. In a stream, each item begins, grows and
// ends before the next one begins. One thread.
#ifndef LLM_API_OUTPUT_ITEMS_H
#define LLM_API_OUTPUT_ITEMS_H

#include "llm/api/out.h"
#include "llm/model/answer/output_text.h"

struct reply;
struct reply_delta;

enum item_kind { ITEM_THOUGHTS, ITEM_TEXT, ITEM_CALL };

struct item {
    enum item_kind kind;
    uint32_t index;
    struct text text;   // text so far; for a call, its arguments
    json_t *id, *name;  // for a call: strings
    json_t *likely;     // for text, if the request wants it: reply_likelihoods of all tokens
};

struct output_items {
    struct item *list;
    uint32_t count;
    bool open;  // the last item can still grow
};

// Callbacks that write stream events for items. False: no memory.
struct item_events {
    bool (*begin)(struct reply *r, const struct item *i, struct text *out);
    // `likely`: log-probabilities of its tokens; NULL: not wanted.
    bool (*write_text)(struct reply *r, const struct item *i, struct slice text, const json_t *likely,
                       struct text *out);
    bool (*end)(struct reply *r, const struct item *i, struct text *out);
};

// Adds new output to r->items, and calls `events`, if given. False: no memory.
bool output_items_hear(struct reply *r, const struct reply_delta *delta, const struct item_events *events,
                       struct text *out);
void output_items_free(struct output_items *all);
// A call's arguments as an object; empty if they were cut. A new reference.
json_t *item_arguments(const struct item *i);

#endif
