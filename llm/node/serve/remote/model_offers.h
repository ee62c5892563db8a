// Models that one member lets another one ask (MESSAGE_MODELS_TELL), and the place in an answer from which another
// machine can go on. Bytes from members are hostile. Pure; any thread.
//
//   list    u8 1 | u8 count, of at most MODEL_OFFERS_MAX | for each:
//           u32 size, name | hash of the file | hash `text` | u64 bytes | u64 parameters | u64 since | u32 context |
//           u32 width | u32 size, weights | u32 size, family | u8 flags
//   place   u32 events of the stream so far | for each choice: u32 tokens, and bit 31 if it has ended |
//           hash `question` | u32 tokens of the prompt | u32 of them from a cache | u32 written tokens
#ifndef LLM_NODE_SERVE_REMOTE_MODEL_OFFERS_H
#define LLM_NODE_SERVE_REMOTE_MODEL_OFFERS_H

#include "llm/api/request.h"
#include "core/bytes.h"
#include "core/error.h"
#include "llm/model/config.h"
#include "llm/node/serve/model_facts.h"

enum { MODEL_OFFERS_MAX = 32, MODEL_OFFERS_BYTES = 15 << 10 };
enum {
    ANSWER_PLACE_ENDED = 1u << 31,
    ANSWER_PLACE_MIN = 4 + CORE_HASH_SIZE + 3 * 4,  // without choices
    ANSWER_PLACE_MAX = ANSWER_PLACE_MIN + 4 * REQUEST_CHOICES_MAX,
};

struct model_offer {
    char name[CONFIG_NAME_SIZE + 32];  // of a model, or of the run that trained it
    struct core_hash root;
    struct core_hash text;  // two machines with the same hash write the same text; zero: nobody else does
    uint64_t bytes, parameters, since_s;
    char weights[16];
    bool compares;  // the machine goes on with a text only if its model was asked the same, and would write the same
    struct model_facts facts;
};

struct model_offers {
    struct model_offer items[MODEL_OFFERS_MAX];
    uint32_t count;
};

// Is it a name that can stand in a list, behind a member's name and a slash?
bool model_offer_name_valid(const char *name, size_t size);
// Returns the size. Models beyond the writer's room are left out.
size_t model_offers_write(const struct model_offers *all, uint8_t out[MODEL_OFFERS_BYTES]);
// MALFORMED, UNKNOWN_VERSION.
CORE_MUST_USE enum core_err model_offers_read(struct slice bytes, struct model_offers *out);

struct answer_place {
    uint32_t events, count;
    uint32_t tokens[REQUEST_CHOICES_MAX];
    struct core_hash question;         // what the model was asked (exchange_ask.c); zero: nobody else can go on
    uint32_t prompt, cached, written;  // tokens
};
size_t answer_place_write(const struct answer_place *p, uint8_t out[ANSWER_PLACE_MAX]);
// MALFORMED. Empty bytes are a place before everything.
CORE_MUST_USE enum core_err answer_place_read(struct slice bytes, struct answer_place *out);

#endif
