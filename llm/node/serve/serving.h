// The models that this peer serves, until `serve stop`: after a restart it serves them again. Each has its own thread
// (llm/node/inference/runner.h). All share one API (api.h), which exists while a model is served.
//
//   HOME/serve   the served models, the API's address, and access rules: JSON; it has only hashes of the keys
//
// Loop's thread.
#ifndef LLM_NODE_SERVE_SERVING_H
#define LLM_NODE_SERVE_SERVING_H

#include <jansson.h>

#include "llm/node/serve/adapters.h"
#include "llm/node/serve/http/api.h"
#include "llm/node/serve/http/person_keys.h"
#include "llm/node/serve/remote/remote_questions.h"
#include "llm/node/serve/search/search_models.h"
#include "llm/node/serve/upstream/upstreams.h"
#include "llm/node/inference/placement.h"
#include "llm/node/inference/inference.h"
#include "llm/node/inference/remote_encoders.h"
#include "llm/node/inference/pipeline.h"

struct devices;
struct documents;
struct checks;
struct metrics;
struct model_entry;
struct models;
struct network;
struct node_failure;
struct protocol;
struct runs;
struct runtime;
struct self;

struct served {
    char name[CONFIG_NAME_SIZE];  // the model's name
    uint64_t bytes;               // size of its file
    double read_part;             // part of it that is read for each token
    uint32_t layers;
    struct runner *runner;
    uint32_t context;              // requested maximum tokens of a text; 0: as memory allows
    enum hip_kept kept;            // requested type of keys and values
    uint64_t keep_read;            // size of the prompt cache on disk; 0: none
    char ahead[CONFIG_NAME_SIZE];  // name of the draft model; "": none
    json_t *lend_to;               // words of --lend-to: members that may ask it; NULL: only its owner
    json_t *with;                  // names of texts that it answers from (served_documents.h); NULL: none
    bool allows_wrong_work;        // in the runs that trained it
    struct pipeline_request wish;
    struct pipeline *spread;           // layers on other peers; NULL: all are here
    struct remote_encoders *encoders;  // members that also encode texts; NULL: none
    struct placement_choice choice;
    struct model_use use;
};

struct serving {
    struct runtime *rt;
    const struct self *self;
    struct borrowers *borrowers;
    struct protocol *protocol;
    struct network *network;
    struct devices *devices;
    struct inference *room;
    struct documents *documents;
    struct base_models *bases;
    const struct models *models;
    struct runs *runs;
    struct api *api;  // NULL: no model is served
    struct upstreams upstreams;
    struct adapters adapters;
    struct api_search search;  // in the models' documents ..
    uint64_t search_ms;        // .. whose texts are looked at again at this time
    struct search_models search_models;
    struct passage_choice *choices;
    struct remote_questions remote;
    uint64_t start_ms;      // of this peer
    uint64_t api_tried_ms;  // last time that the API couldn't be opened for models elsewhere
    struct address at;
    struct access access;
    struct person_keys persons;
    struct served *items[API_MODELS_MAX];
    uint32_t count;
    bool restoring;
    bool ollama, second;        // Ollama's port: requested; in use
    uint64_t aliases_revision;  // state at the last run of run_aliases.c, and the API that it updated
    const struct api *aliases_api;
    char trouble[512];  // why models in HOME/serve couldn't be restored; "": they could
};

// Wishes about the API's address, access and the model's placement; missing values stay as they were.
struct serve_request {
    const struct address *at;
    const struct access *access;
    const struct pipeline_request *spread;  // NULL: on this peer if the model fits, else wherever there is room
    uint32_t context;                       // maximum tokens of a text; 0: the model's context, as far as memory allows
    bool ollama;                            // also listen on Ollama's port
    const char *cache;                      // "f32", "f16" or "q8"; NULL: unchanged, at first f32
    const char *ahead;                      // name of a draft model; NULL: none
    const json_t *lend_to;                  // members that may ask (node/borrowers.h); NULL: unchanged, at first none
    const json_t *with;                     // names of texts to answer from; NULL: unchanged, at first none
    uint64_t keep_read;                     // size of the prompt cache on disk; 0: unchanged, at first none
    bool allows_wrong_work;                 // false: unchanged, at first not
};

// Serves the models in the home; `trouble` has those that can't be served.
void serving_restore(struct serving *all);
void serving_save(struct serving *all);  // writes what is served now to the home
void serving_close(struct serving *all);

// Begins to serve a model, or finds that it is being served. USAGE, NOT_FOUND, LIMIT and errors of api_open, explained
// in `why`.
CORE_MUST_USE enum core_err serving_start(struct serving *all, const char *name, const struct serve_request *wish,
                                          struct node_failure *why);
// Lends the models of another program's server (upstreams.h), whose list of models may come later. Errors of
// upstreams_add and api_open, with `why`.
CORE_MUST_USE enum core_err serving_lend(struct serving *all, const char *url, const char *key_file,
                                         const struct serve_request *wish, struct node_failure *why);
void serving_return(struct serving *all, struct upstream_server *server);  // ends that
// May that member ask the model of this name? Its owner's other machines may in any case (node/own_machines.h).
bool serving_lends(const struct serving *all, const char *name, const struct core_id *member);
// Reports names of --lend-to that permit nothing.
void serving_check_borrowers(const struct serving *all, struct checks *c);
struct served *serving_find(const struct serving *all, const char *name);
void serving_stop(struct serving *all, const char *name);
// Call it once a second: if other programs have taken the memory of a model that is only on this peer, looks for other
// peers while there are no requests for it.
void serving_make_room(struct serving *all);
// ---- models that are also on other peers ----
void serving_member_answer(struct serving *all, const struct core_id *from, const struct message *m);
void serving_rows(struct serving *all, const struct core_id *from, const struct message *m);
void serving_member_lost(struct serving *all, const struct core_id *peer);
void serving_tick(struct serving *all);
void serving_second(struct serving *all);
int serving_wait_ms(const struct serving *all, int most_ms);  // time until the next tick
// Looks for other peers if that is requested, or if this peer lacks the memory.
CORE_MUST_USE enum core_err serving_spread(struct serving *all, struct served *s, const struct model_entry *model);

// This peer's programs also need the API for models of the owner's other machines: opens it on loopback, or closes it.
void serving_for_remote(struct serving *all);
// Gives up models that couldn't be restored.
void serving_forget(struct serving *all);
// False for words that are subcommands of `mycel serve`.
bool serving_name_valid(const char *name);
// The field `memory` for a model that this peer lacks memory for, before it answers alone; NULL: there is enough.
json_t *serving_lacks(const struct serving *all, const struct core_hash *root);
// In the form of docs/reference/json.md.
json_t *served_json(const struct serving *all, const struct served *s);
json_t *serving_json(const struct serving *all);
json_t *serving_address(const struct serving *all);  // "http://127.0.0.1:11435"
void serving_metrics(const struct serving *all, struct metrics *m);

#endif
