// Search in texts of this peer's owner, from which a model answers.
//
//   documents_ask -> READING: the texts, unless they are in memory
//                 -> LOADING: their embeddings, if the texts get an encoder, or another one than before
//                 -> ENCODING: the question, if all passages have embeddings by then; PATIENCE_MS at most
//                 -> RANKING -> RERANKING: the best passages, if they were found by meaning
//                 -> answered, or once more from ENCODING on, joined to the questions before it
//
// Texts arrive as an open file, so that the program that names them needs the right to read them, not this peer. They
// stay in memory for KEEP_MS after the last question, and while passages are encoded, which goes on in the background
// for later questions. Their encoder is the one that suits their language, or the other usual one as long as that is
// missing; without any, only words count. Threads: the worker `documents` reads and ranks, the
// encoder's computes, and all else belongs to the loop.
#ifndef LLM_NODE_DOCUMENTS_DOCUMENTS_H
#define LLM_NODE_DOCUMENTS_DOCUMENTS_H

#include <jansson.h>

#include "node/compute/worker.h"
#include "llm/node/documents/passage_encoder.h"
#include "llm/node/documents/passage_reranker.h"
#include "llm/node/documents/run_documents.h"
#include "llm/node/documents/text_set.h"
#include "llm/search/ranking.h"

struct documents_question;
struct models;

struct documents {
    struct runtime *rt;
    const struct models *models;
    struct shared_store *store;
    struct run_documents of_runs;
    struct worker worker;
    struct passage_encoder encoders[ENCODER_KINDS];  // each is open while a set has it
    struct text_model reranker;
    struct text_set *sets;
    struct documents_question *questions;
    struct read_request *reading;  // passages that are being encoded ..
    struct text_set *reading_set;  // .. of this set
    uint32_t reading_count;
    bool stems_checked;
    bool stopped;  // the peer is stopping: no question begins any more
};

struct documents_order {
    int file;               // open file in the format of llm/model/text/documents.h; -1: named texts alone; taken over
    const json_t *sources;  // text_set_new
    const char *question;
    const char *before;            // the questions that it may follow up (follow_up_join); NULL: none
    const char *encoder;           // name of an embedding model on this peer; NULL: a usual one, "": none
    enum passage_cutting cutting;  // 0: the newest
};

// Valid during the call.
struct documents_found {
    enum core_err err;
    struct ranking ranking;
    const struct text_set *set;  // NULL after an error
    uint64_t took_us;            // of the search alone
    bool by_meaning;             // false: only words were compared
    struct core_hash encoder;    // .. by this model; zero: none
    uint32_t missing;            // usual models that would help, and that this peer lacks: a bit for each
};

struct documents_asker {
    void (*answered)(void *context, const struct documents_found *found);  // once
    void *context;
};

// NULL: no memory, malformed sources, or the peer is stopping.
struct documents_question *documents_ask(struct documents *d, const struct documents_order *order,
                                         const struct documents_asker *asker);
void documents_cancel(struct documents_question *q);  // there will be no answer

// ---- for the driver ----
void documents_told(void *documents);  // a model has results; any thread
void documents_second(struct documents *d);
void documents_stop(struct documents *d);   // answers all questions with INTERRUPTED
void documents_close(struct documents *d);  // no job is under way

#endif
