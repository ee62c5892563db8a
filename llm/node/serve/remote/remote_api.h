// The API's half of questions between members (llm/node/serve/remote/remote_questions.h). The API's thread, under its
// lock.
//
//   remote_asking.c     an answerer: models of other members for the programs of this machine
//   remote_answering.c  a requester: members that ask this peer's models
#ifndef LLM_NODE_SERVE_REMOTE_REMOTE_API_H
#define LLM_NODE_SERVE_REMOTE_REMOTE_API_H

#include "llm/node/serve/http/api_parts.h"
#include "llm/node/serve/remote/model_offers.h"
#include "llm/node/serve/remote/parcels.h"

enum {
    REMOTE_PIECE = 16 << 10,       // bytes of a request or reply in one control message; larger ones take bulk
    REMOTE_PART = 1 << 20,         // of them in one bulk message
    REMOTE_WINDOW = 64 << 10,      // bytes of a stream on their way, beyond which it pauses
    REMOTE_REPLY_MAX = 64 << 20,   // of a whole reply
    REMOTE_PENDING_MAX = 4 << 20,  // of a stream without a place to go on from
    REMOTE_RECEIPT_MAX = 12 << 10,
    REMOTE_GUEST = 1 << 16,  // in a path's number: a guest of the asking peer asks
    REMOTE_FORGOTTEN = 410,  // status of a question that isn't open here, or no longer: another machine can be asked
};

// Values that the asking peer has chosen, so that another machine gives the same text.
struct given_values {
    uint64_t seed, now_s;
    uint8_t serial[REPLY_SERIAL_SIZE];
    struct answer_place known;  // what the client has got of an answer that another machine began
};

extern const struct answerer remote_answerer;

// Numbers of the paths that can be asked, as in MESSAGE_MODEL_ASK. 0: it can't be asked from other machines.
uint32_t remote_path_number(const struct exchange *x);
const char *remote_path(uint64_t number);  // NULL: unknown here

void remote_post(struct api *a, struct parcel *p);
// Takes what the loop has put into a->line.in.
void remote_take(struct api *a);
// Frees members' questions that have ended: call it outside of all callbacks.
void remote_reap(struct api *a);
void remote_close(struct api *a);

// ---- remote_asking.c ----
void remote_asking_take(struct api *a, const struct parcel *p);
// ---- remote_answering.c ----
void remote_answering_take(struct api *a, const struct parcel *p);

#endif
