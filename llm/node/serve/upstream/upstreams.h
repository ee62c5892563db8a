// Other programs' servers whose models this peer lends (`serve --from`): Ollama, LM Studio, vLLM, llama.cpp and others
// with OpenAI's API. Their models appear in this peer's API under their own names, and answer without receipts.
//
//   NEW --it lists its models--> READY --no answer, to a list or to a question--> GONE: its questions fail at once, and
//    |                             ^                                               |   say which server it is
//    +--no answer--> GONE          +------------- it lists its models -------------+   (asked again every second)
//
// A server is asked for /v1/models first. If that list is Ollama's, or there is none, it is asked for /api/tags, and
// keeps Ollama's API while that works. Models that Ollama passes on to its cloud are listed, but never lent.
//
// The loop's thread lists models; the API's thread passes questions on (upstream_answer.c). Both hold the API's lock.
#ifndef LLM_NODE_SERVE_UPSTREAM_UPSTREAMS_H
#define LLM_NODE_SERVE_UPSTREAM_UPSTREAMS_H

#include <jansson.h>

#include "llm/api/upstream.h"
#include "node/home/home.h"
#include "llm/node/serve/http/api.h"
#include "llm/node/serve/http/fair_share.h"
#include "llm/node/serve/upstream/upstream_address.h"
#include "llm/node/serve/upstream/upstream_client.h"

struct answerer;
struct event_sink;
struct node_failure;

enum {
    UPSTREAMS_MAX = 8,
    UPSTREAM_KEY_SIZE = 512,
    UPSTREAM_AT_ONCE = 4,        // questions that most servers answer side by side
    UPSTREAM_AT_ONCE_MANY = 64,  // .. and vLLM
};

struct upstream_server;

// A model of a server.
struct upstream_lent {
    struct upstream_lent *next;
    struct upstream_server *server;
    struct upstream_model model;
    char name[API_NAME_SIZE];  // here; "": it isn't lent, or there is no room for it in the API
    bool listed;
    uint32_t writing, waiting;  // questions
    uint64_t asked, prompt_tokens, tokens;
};

struct upstream_server {
    char url[UPSTREAM_URL_SIZE];
    char key_file[HOME_PATH_SIZE], key[UPSTREAM_KEY_SIZE];  // "": none
    enum upstream_format format, list_format;               // of questions; of the list that is asked for next
    bool no_tags;                                           // it has just refused /api/tags
    bool has_v1;                                            // .. and answered /v1/models before
    enum upstream_server_state { UPSTREAM_NEW, UPSTREAM_READY, UPSTREAM_GONE } state, told;
    char why[UPSTREAM_WHY_SIZE + UPSTREAM_URL_SIZE];  // for GONE
    struct upstreams *all;
    json_t *lend_to;  // members that may ask its models (node/borrowers.h); NULL: only this peer's owner. Loop's thread
    struct upstream_lent *models;
    struct upstream_call *listing;
    struct text list;
    uint64_t next_ms;
    struct fair_question *questions;  // waiting and under way, in order of arrival
    struct fair_use use;
    uint32_t at_once;
};

struct upstreams {
    struct api *api;
    struct upstream_client *client;  // NULL: no server is lent
    const char *peer;                // this peer's name
    uint64_t request_bytes;          // of all requests that wait or are under way
    struct upstream_server *servers[UPSTREAMS_MAX];
    uint32_t count;
};

// Lends a server's models from now on. `key_file`: file with its key; "": it needs none. USAGE, NOT_FOUND, LIMIT, with
// `why`.
CORE_MUST_USE enum core_err upstreams_add(struct upstreams *u, struct api *api, const char *url, const char *key_file,
                                          struct node_failure *why);
// By its address. NULL: it isn't lent.
struct upstream_server *upstreams_find(const struct upstreams *u, const char *url);
// The server with the model of that name here. NULL: none has it.
struct upstream_server *upstreams_with(const struct upstreams *u, const char *name);
void upstreams_remove(struct upstreams *u, struct upstream_server *s);
void upstreams_close(struct upstreams *u);
// Call it once a second, and while somebody waits for a list. Reports in `events` that a server has come or gone.
void upstreams_look(struct upstreams *u, uint64_t now_ms, const struct event_sink *events);

// In the form of docs/reference/json.md.
json_t *upstream_json(struct upstream_server *s);
json_t *upstreams_json(const struct upstreams *u);
// For HOME/serve: addresses and names of key files.
json_t *upstreams_file(const struct upstreams *u);

// ---- upstream_answer.c ----
extern const struct answerer upstream_answerer;

#endif
