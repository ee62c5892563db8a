// HTTP API for programs that use served models: OpenAI's paths, and a few of llama.cpp's. It runs on its own thread,
// separate from the mesh's loop; the models' threads (llm/node/inference/runner.h) wake it when they have written
// something.
//
// libmicrohttpd (node/look/http_library.h) parses requests on this thread only. One lock covers everything here; the
// thread holds it except while it waits, and never for long.
//
//   exchange   headers: refused? -> body -> answered at once
//                                        -> asked: SUSPENDED until there is data to send -> .. -> the end
//              the client doesn't read: its answer pauses (stream_pace.h)
//              the client disconnects: dropped, and nothing more is computed for it
#ifndef LLM_NODE_SERVE_HTTP_API_H
#define LLM_NODE_SERVE_HTTP_API_H

#include <jansson.h>

#include "core/defaults.h"
#include "core/sign.h"
#include "mesh/address.h"
#include "llm/node/serve/http/access.h"
#include "llm/node/serve/model_facts.h"
#include "llm/node/inference/write_requests.h"

struct api;
struct model_entry;
struct node_failure;
struct snapshot;

enum {
    API_PORT = DEFAULT_API_PORT,
    API_OLLAMA_PORT = 11434,
    API_MODELS_MAX = 16,
    API_ALIASES_MAX = 64,
    API_RUN_SIZE = 128
};

// Queues between the API's thread and the loop (parcels.h), for questions between members.
struct api_line {
    struct parcels *in, *out;
    void (*wake)(void *context);  // there is something in `out`
    void *context;
};

// A run that trained a served model, by the run's name.
struct run_alias {
    char name[64], model[CONFIG_NAME_SIZE], run[2 * CORE_HASH_SIZE + 1];
    uint64_t since_s;
    bool own;  // this peer, or another machine of its owner, started it
};

// Finds a run's adapter (llm/node/serve/adapters.h): the API's thread calls `find`, and api_adapter gets the result.
// `params`: hash of the wanted parameters, from any run; NULL: those of `run`.
struct api_adapters {
    void (*find)(void *context, uint64_t exchange, const char *model, const char *run, const struct core_hash *params);
    void *context;
};

// A question that documents of the model may answer. Valid during the call.
struct api_question {
    uint64_t exchange;
    const char *model;
    const char *run;  // that the request names, if the peer's owner asks: its texts count, too; NULL: none
    struct slice text;
    const char *before;     // the question that it may follow up; NULL: none
    bool quote;             // the model is to write the answer
    const json_t *receipt;  // of an answer that is repeated: its passages are wanted, and no search; NULL: none
};

// What the documents say. All texts are to be freed (api_passages_free).
struct api_passages {
    char *answer;       // it stands in them as it is; NULL: the model writes ..
    char *question;     // .. from this question, which quotes them; NULL: from the client's
    json_t *citations;  // llm/api/reply.h; NULL: none
    json_t *receipt;    // for receipts (document_receipt.h); NULL: no passage
    char *missing;      // why the passages of a repeated answer aren't there; NULL: they are
};
void api_passages_free(struct api_passages *p);

// Searches documents: the API's thread calls `find`, and api_found gets the result.
struct api_search {
    void (*find)(void *context, const struct api_question *q);
    void *context;
};

struct runtime;

// Listens at `at` (port 0: any free one). `key` signs receipts. `access`: without its port.
CORE_MUST_USE enum core_err api_open(struct api **out, const struct address *at, const struct access *access,
                                     const struct api_adapters *adapters, const struct api_search *search,
                                     const struct core_key *key, struct runtime *rt, struct node_failure *why);
// Calls runtime_refused for the API's peer. Any thread.
void api_refused(struct api *a, uint64_t most, const char *what, const char *remedy);
// The same for API_BODIES_MAX.
void api_bodies_refused(struct api *a);
void api_close(struct api *a);  // call it after all models have been removed; accepts NULL
uint16_t api_port(const struct api *a);

// From now on the API also listens on Ollama's port of this machine. IN_USE: another program has it.
CORE_MUST_USE enum core_err api_as_ollama(struct api *a);

// From now on requests may use this model; `peer` answers. LIMIT.
CORE_MUST_USE enum core_err api_add(struct api *a, const struct model_entry *model, struct runner *e, const char *peer);
// Waiting clients are told that the model isn't served any more; after that you can close the runner.
void api_remove(struct api *a, const char *name);
// Connects the API with other members (remote_questions.h), before the first request.
void api_connect(struct api *a, const struct api_line *line);
struct model_offer;
struct model_offers;
// Models of this peer that are ready, and the number of answers under way. False: the API is busy at the moment.
bool api_offers(struct api *a, struct model_offers *out, uint64_t *load);
// Models of other members: call `begin`, then `remote` for each, then `end`, which removes the others. `there`: it can
// answer now; `hidden`: lists don't have it.
void api_list_begin(struct api *a);
void api_list_remote(struct api *a, const char *name, const char *peer, const struct model_offer *o, bool there,
                     bool hidden);
void api_list_end(struct api *a);
// Sets the runs that requests may name.
void api_set_aliases(struct api *a, const struct run_alias *taught, uint32_t count);
// Result for `exchange`: the parameters, taken over, and the model's sizes with them; NULL: there are none, and `why`
// has the reason.
void api_adapter(struct api *a, uint64_t exchange, struct snapshot *state, const struct model_config *config,
                 bool labels, const char *why);
// From now on questions to this model are searched for in documents, or no longer.
void api_set_documents(struct api *a, const char *name, bool has);
// Result for `exchange`; empties `found`.
void api_found(struct api *a, uint64_t exchange, struct api_passages *found);
// Number of responses with the status 2xx, 3xx, 4xx and 5xx.
void api_responses(struct api *a, uint64_t out[4]);
// A new reference to the receipt of a recent answer; NULL: there is none.
json_t *api_receipt(struct api *a, const char *id);
// For struct runner_options.told.
void api_told(void *api);

#endif
