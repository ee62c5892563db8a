// Receipts of answers: signed hashes of the request and the answer, with the answering peer. With a receipt and the
// request, anybody who has the model can repeat the answer (replay.h) and compare it. A receipt reveals nothing about
// texts that the reader doesn't know. Pure except for the salt; any thread.
#ifndef LLM_NODE_SERVE_HTTP_RECEIPT_H
#define LLM_NODE_SERVE_HTTP_RECEIPT_H

#include <jansson.h>

#include "core/bytes.h"
#include "core/hash.h"
#include "core/sign.h"
#include "llm/model/files/sampling_defaults.h"

enum { RECEIPTS_KEPT = 1024, RECEIPT_ID_SIZE = 48, RECEIPT_SALT_SIZE = 16 };

// The latest receipts since the peer's start.
struct receipts {
    struct {
        char id[RECEIPT_ID_SIZE];  // "": unused
        json_t *receipt;
    } items[RECEIPTS_KEPT];
    uint32_t next;
};

struct pipeline_part;

// Version 1: the prompt follows the rules of llm/model/text/chat_v1.h, unless the request had a complete prompt, and
// these rules also give missing sampling parameters. Version 2: the model's template made the prompt, with the
// receipt's date, and the receipt has the sampling parameters; older programs can't check it. Version 3: the same, and
// `cache` is the type of keys and values, which isn't f32. Version 4: the same, with `cache` unless it is f32, for an
// answer with a JSON schema whose keywords older programs ignore. Version 5: the same, for an answer from documents,
// which `documents` names.
struct receipt_facts {
    uint32_t version;
    const char *id, *kind, *model, *peer;  // `kind`: type of the request, "chat" or "completion"
    struct core_hash object, adapter;      // the model's file, and a run's adapter; zero: none
    struct core_hash request;              // result of request_hash
    // what the answer comes from, without salt (llm/node/serve/search/document_receipt.h); NULL: no documents
    const json_t *documents;
    struct slice text;                        // an answer that no model wrote; empty: `tokens` has it
    const uint32_t *tokens;                   // written tokens, with UINT32_MAX between several answers
    uint32_t count, written, prompt, layers;  // `written`: without these separators
    // the peers' parts of the layers at the end, the signer first; none: the signer had all
    const struct pipeline_part *parts;
    uint32_t part_count;
    uint64_t seed, created_s;
    struct sampling_defaults sampling_used;  // sampling parameters
    const char *profile;                     // numerics profile; NULL: the one for answers
    const char *cache;                       // "f32", "f16" or "q8"; NULL: f32
};

// NULL: no memory.
json_t *receipt_make(const struct receipt_facts *facts, const struct core_key *key);
void receipts_add(struct receipts *all, const char *id, json_t *receipt);  // takes over the reference
json_t *receipts_find(const struct receipts *all, const char *id);         // a new reference; NULL: there is none
void receipts_clear(struct receipts *all);

// ---- receipts of other peers ----

// Is its signature valid, and by the peer that it names?
bool receipt_is_signed(const json_t *receipt);
// Does it belong to this request and these tokens?
bool receipt_is_of(const json_t *receipt, const struct core_hash *request);
// Type of the answer's keys and values; NULL: there are none, since it has vectors or scores.
const char *receipt_cache(const json_t *receipt);
// Gets its sampling parameters, according to its version. False: it names none.
bool receipt_drawn(const json_t *receipt, struct sampling_defaults *out);
bool receipt_has(const json_t *receipt, const uint32_t *tokens, uint32_t count);
bool receipt_has_text(const json_t *receipt, struct slice text);  // .. to this answer that no model wrote?
// Is `salted`, a text in the receipt, this hash with its salt?
bool receipt_salted(const json_t *receipt, const json_t *salted_hash, const struct core_hash *hash);

#endif
