// Response history for `previous_response_id` (llm/api/request.h: struct request_history): the last requests and
// answers, in memory, for an hour, each for its own client only. Pure; one thread.
#ifndef LLM_NODE_SERVE_HTTP_RESPONSE_HISTORY_H
#define LLM_NODE_SERVE_HTTP_RESPONSE_HISTORY_H

#include <jansson.h>

#include "core/bytes.h"
#include "core/hash.h"

enum {
    RESPONSE_HISTORY_KEPT = 1024,
    RESPONSE_HISTORY_ID_SIZE = 48,
    RESPONSE_HISTORY_BYTES_MAX = 64 << 20,
    RESPONSE_HISTORY_MS = 3600 * 1000
};

struct response_history {
    struct response_history_item {
        char id[RESPONSE_HISTORY_ID_SIZE];
        struct core_hash asker;  // hash of the key that the client used
        uint64_t since_ms;
        char *text;  // JSON; NULL: unused
        size_t size;
    } items[RESPONSE_HISTORY_KEPT];
    uint32_t next;  // the oldest entry, once all are used
    size_t bytes;
};

// Copies `text`. If there is too much, the oldest entries are removed.
void response_history_add(struct response_history *all, const char *id, const struct core_hash *asker, uint64_t now_ms,
                          struct slice text);
// A new reference; NULL: there is none, it is too old, or it belongs to another client. `asker` NULL: any client.
json_t *response_history_find(const struct response_history *all, const char *id, const struct core_hash *asker,
                              uint64_t now_ms);
// Removes entries that are too old.
void response_history_forget(struct response_history *all, uint64_t now_ms);
void response_history_clear(struct response_history *all);

#endif
