// Internals of the API server: its thread, its requests, and their answers.
#ifndef LLM_NODE_SERVE_HTTP_API_PARTS_H
#define LLM_NODE_SERVE_HTTP_API_PARTS_H

#include <pthread.h>

#include "llm/api/dialect.h"
#include "mesh/identity/charter.h"
#include "node/home/home.h"
#include "node/look/http_library.h"
#include "llm/node/serve/http/api.h"
#include "llm/node/serve/http/stream_pace.h"
#include "llm/node/serve/http/person_keys.h"
#include "llm/node/serve/http/pull.h"
#include "llm/node/serve/http/response_history.h"
#include "llm/node/serve/http/receipt.h"
#include "llm/node/serve/requester.h"
#include "llm/node/inference/read_requests.h"

enum {
    API_LISTED_MAX = API_MODELS_MAX + 112,  // models of this peer's runners, and of answerers
    API_OWN_MAX = API_MODELS_MAX + 16,      // .. of which other members' models leave so many free
    API_CONNECTIONS = 1024,
    API_SPARE = 8,  // so many are reserved for new requests
    API_IDLE_S = 30,
    // limit of a request, the same as Anthropic's, since agents send all pictures again; larger ones are refused
    API_BODY_MAX = 32 << 20,
    API_BODIES_MAX = 64 << 20,    // limit for all requests being received
    API_IGNORED_MAX = 128 << 20,  // after so many ignored bytes the connection is closed
};

// A model that programs can ask, by a runner of this peer or an answerer.
struct api_model {
    char name[API_NAME_SIZE];         // "": unused
    char peer[CHARTER_NAME_MAX + 1];  // name of the answering peer
    struct core_hash root;
    uint64_t since_s;
    uint64_t bytes, parameters;  // size of its file; its parameters
    char weights[16];            // type of most of its weights
    struct runner *runner;
    struct runner *encoder;  // for embeddings: `runner`, or opened for the first request
    bool documents;          // it answers from documents, too
    // ---- instead of a runner, which is NULL then ----
    const struct answerer *answerer;
    void *answers;            // the answerer's
    struct model_facts told;  // by the answerer
    bool hidden;              // it answers, but no list has it
    bool kept;                // during api_list_begin .. api_list_end
};

// The name that a client used for a pulled model, and its name here.
struct pulled_name {
    char word[PULL_NAME_SIZE];  // "": unused
    char name[CONFIG_NAME_SIZE];
};

// One of the answers to a request.
struct answer_choice {
    struct write_request *asked;  // belongs to the runner until all of them have ended
    uint32_t allowed;             // tokens that it may write, if streamed
    uint32_t known;               // tokens that the client has from another machine, as in struct answer_place
    struct write_news told;
    struct output_text written;  // if sent as a whole
    struct reply_choice said;
};

// A connection, which carries one request after another.
struct client {
    struct client *next;
    int fd;
    const struct exchange *asked;  // a complete request without an answer; NULL: none
    uint64_t since_ms;             // .. since then
    bool closed;                   // closed by this peer; freed when the library notices
};

// A path of the API.
struct api_route {
    const char *method, *path;
    const struct dialect *dialect;       // dialect of a question; NULL: it isn't one
    bool (*answer)(struct exchange *x);  // called when the request is complete, and after each exchange_resume
};

struct exchange {
    struct exchange *next;
    struct api *api;
    const struct requester *from;  // NULL: an answer is repeated (replay.h)
    // ---- of an HTTP client ----
    struct client *client;
    struct MHD_Connection *connection;
    int fd;  // polled to notice a disconnected client while nothing is sent; -1: it isn't
    // ---- of a member (remote_answering.c) ----
    struct member_question *member;
    const struct given_values *given;  // chosen by the asking peer; NULL: chosen here
    struct core_hash inquiry;          // for it: what the model was asked, as in struct answer_place
    // ---- of every requester ----
    const struct api_route *route;  // NULL: none
    const struct dialect *dialect;  // dialect of the answer
    struct core_hash asker;         // hash of the request's key; zero: none is needed
    bool person;                    // .. which is a person's (person_keys.h)
    uint64_t retry_s;               // for a refusal: when to ask again; 0: not said
    struct request_error why;       // `status` 0: no error
    struct text body;
    uint64_t body_size;
    // ---- for questions to a model ----
    struct request request;
    struct reply reply;
    struct api_model *model;
    const struct run_alias *alias;  // listed by GET /v1/models, valid within one call
    enum { ADAPTER_NONE, ADAPTER_WANTED, ADAPTER_THERE } adapting;
    uint64_t serial;  // identifies the request for its adapter
    struct answer_adapter adapter;
    enum { SEARCH_NONE, SEARCH_WANTED, SEARCH_DONE } searching;  // in documents (exchange_documents.c)
    struct api_passages passages;
    bool handed_out;    // the answer stands in a document, and no model writes
    struct pull *pull;  // a model being pulled; NULL: none, or it has ended
    char pulls[PULL_NAME_SIZE];
    struct read_request *vectors;  // embedding or reranking request; NULL: none, or it has ended
    struct answer_choice *choices;
    uint32_t count, ended;        // number of answers, and of ended ones
    uint32_t prompt;              // total tokens of all prompts
    uint64_t asked_us, first_us;  // time of the question, and of its first token; 0: not yet
    bool asked;                   // the runner has got the questions
    bool guest;                   // it isn't the owner's request
    bool labels;  // the adapter writes labels: the most probable ones, unless the request has a temperature
    struct sampling_defaults sampling_used;  // sampling parameters
    bool newer_sampling;                     // .. which a peer that only knows version 1 of receipts can't reproduce
    struct text out;                         // data to send
    size_t sent;
    uint64_t passed;  // bytes of a stream passed to the client
    struct stream_pace pace;
    bool begun, suspended, over, gone;
    // ---- for answers of an answerer ----
    bool away;               // it has the request
    void *answer;            // the answerer's
    char run[API_RUN_SIZE];  // what followed the model's name, for a forwarder
    unsigned status;         // HTTP status of an error whose text is in `out`; 0: none
    // ---- for answers that are repeated (replay.h) ----
    json_t *receipt;  // NULL: it isn't a repeated answer
    bool same;
};

struct api {
    struct runtime *rt;  // only for refusals
    struct access access;
    struct api_adapters adapters;
    struct api_search search;
    uint64_t serial;
    struct http_library library;
    struct MHD_Daemon *daemon, *second;  // `second`: on Ollama's port; NULL: not used
    int epoll, wake;                     // for this thread; an eventfd
    int teller;                          // descriptor for backlog.h
    pthread_t thread;
    pthread_mutex_t mutex;  // protects everything here
    bool closing;
    struct api_model models[API_LISTED_MAX];  // the first API_MODELS_MAX are for runners
    struct run_alias alias[API_ALIASES_MAX];  // ends with an entry without a name
    char home[HOME_PATH_SIZE];                // path of the peer's home
    struct pulled_name pulled[API_MODELS_MAX];
    uint32_t pulled_next;    // entry to replace when all are used
    struct exchange *first;  // list of all requests
    struct api_line line;    // to the loop, for questions between members; zeroed: there are none
    struct member_question *members;
    struct client *clients;  // list of all connections
    uint32_t client_count;
    size_t bodies;
    struct core_key key;  // signs receipts
    struct receipts receipts;
    struct response_history history;
    uint64_t answers[6];  // number of responses, by the first digit of the status
};

// ---- api_models.c ----
// One with a runner comes before those of answerers on this peer, and these before other machines', as a run here does
// (api_alias_find). NULL: there is none.
struct api_model *api_model_find(struct api *a, const char *name);
// Should lists have it? Not if it is away, or another one is found by its name.
bool api_model_listed(struct api *a, const struct api_model *m);
const struct run_alias *api_alias_find(const struct api *a, const char *name);
struct model_facts api_model_facts(const struct api_model *m);
// The model that `answers` stands for (api_add_answerer). NULL: it isn't in the API.
struct api_model *api_model_of(struct api *a, const void *answers);
// Adds a model of an answerer on this peer, or changes its name and facts. Runners' models have places of their own,
// which come first. NULL: there are too many.
struct api_model *api_add_answerer(struct api *a, const char *name, const struct answerer *by, void *answers,
                                   const struct model_facts *facts);
// Ends its open requests.
void api_remove_model(struct api *a, struct api_model *m);

// ---- api.c ----
void api_watch(struct exchange *x);  // to notice that the client disconnects
void api_unwatch(struct exchange *x);

// ---- clients.c ----
void client_notify(void *api, struct MHD_Connection *c, void **kept,
                   enum MHD_ConnectionNotificationCode how);  // from the library, for connections
struct client *client_of(const struct api *a, struct MHD_Connection *c);
void client_asked(struct exchange *x);
void client_answered(struct exchange *x);
// Does the request come from another machine, or through a proxy on this one?
bool client_is_guest(const struct exchange *x);
// Does the request come from the user who runs this peer, or from root? It must be sent by a program of this machine,
// not by a foreign page in the user's browser.
bool client_is_owner(const struct exchange *x);

// ---- http_client.c ----
enum MHD_Result http_client_access(void *api, struct MHD_Connection *c, const char *url, const char *method,
                                   const char *version, const char *upload, size_t *upload_size, void **kept);
void http_client_completed(void *api, struct MHD_Connection *c, void **kept, enum MHD_RequestTerminationCode how);
bool http_client_page(struct exchange *x);

// ---- exchange.c ----
// Finds the route for a path, and the dialect of the answer, also if the request is refused. NULL: there is none.
const struct api_route *exchange_route(struct exchange *x, const char *path, const char *method);
// Reads the model's name in the path, if x->route has one there. False: x->why has the error.
bool exchange_take_path(struct exchange *x, const char *path);
// The request is complete: answers it. False: the reply can't be sent.
bool exchange_answer(struct exchange *x);
// Sends the error in x->why.
bool exchange_refuse(struct exchange *x);
// Gets more of a stream; 0: there is none yet, and the requester was suspended; EXCHANGE_END or EXCHANGE_FAILED.
ssize_t exchange_read(struct exchange *x, char *out, size_t max);
bool exchange_is_guest(const struct exchange *x);
// Continues the request if there is data to send.
void exchange_resume(struct exchange *x);
// Ends the computation for it.
void exchange_drop(struct exchange *x);
void exchange_free(struct exchange *x);

// ---- exchange_ask.c ----
// May the requester ask that model, which it calls `name` (NULL: by its own name)? A person's key may be for some only.
bool exchange_allows(const struct exchange *x, const char *model, const char *name);
// Finds a model by the name that a request has; `run` gets what follows its colon. NULL: x->why has the error.
struct api_model *exchange_model(struct exchange *x, const char *name, char run[API_RUN_SIZE]);
// Finds the model in `name`, and starts looking for the run after its colon. False: x->why has the error.
bool exchange_find(struct exchange *x, const char *name);
// Starts looking for the adapter whose parameters have this hash, for that model. False: x->why has the error.
bool exchange_find_adapter(struct exchange *x, struct api_model *model, const struct core_hash *params);
// Earlier requests and answers that the client may refer to.
struct request_history exchange_past(struct exchange *x);
// The prompt that the model's template makes of the messages, in the form of llama.cpp's /apply-template. NULL: x->why
// has the error.
json_t *exchange_template(struct exchange *x);
// Number of tokens, even if it exceeds the model's context: {"input_tokens": N}. NULL: x->why has the error.
json_t *exchange_count(struct exchange *x);
// For a request without a question: writes into x->out that the model is ready. False: x->why has the error.
bool exchange_tell_idle(struct exchange *x);
// Sets the reply's fields about the answering model.
void exchange_begin_reply(struct exchange *x);
// Has the model a runner here that is ready? False: x->why has the error.
bool exchange_is_ready(struct exchange *x);
// Passes the questions to the model. False: x->why has the error.
bool exchange_ask(struct exchange *x);
bool exchange_no_memory(struct exchange *x);  // always false, with x->why

// ---- remote_answering.c ----
// The model that a member may ask, whatever the request says.
const char *member_question_model(const struct member_question *q);

// ---- exchange_documents.c ----
// Does the request wait for its adapter, or for passages?
bool exchange_waits(const struct exchange *x);
// Starts looking for passages, if the request may have some.
void exchange_search(struct exchange *x);
// For an answer that is repeated: starts looking for the passages that its receipt names.
void exchange_find_passages(struct exchange *x);
// Answers with what stands in the documents. False: x->why has the error.
bool exchange_hand_out(struct exchange *x);

// ---- exchange_pull.c ----
// Starts pulling a model. False: x->why has the error.
bool exchange_pull(struct exchange *x, const char *name);
void exchange_take_pull(struct exchange *x);
// The name here of a model that was pulled by `name`; other names are returned unchanged.
const char *exchange_pulled(const struct api *a, const char *name);

// ---- exchange_answer.c ----
// Takes the model's new text, and moves it to x->out if it can be sent. True: there is data to send, or the answer has
// ended.
bool exchange_take(struct exchange *x);
struct usage exchange_usage(const struct exchange *x);
// The same of whatever answers: a model here, another program's, or another machine's.
struct usage exchange_used(const struct exchange *x);
// What it costs a person if it ends now: nothing if it was refused, failed before the first word, or wasn't begun.
struct usage exchange_cost(const struct exchange *x);
// Stores request and answer for requests that continue this one.
void exchange_remember(struct exchange *x);
// The model isn't served any more: tells the client.
void exchange_end(struct exchange *x);
// Lets a streamed answer continue as far as its client reads it.
void exchange_keep_pace(struct exchange *x);

// ---- replay.c ----
void replay_go_on(struct exchange *x);

#endif
