// Provenance of a model file: the run that it claims to come from, and the tensor at a given position. Pure; any
// thread.
#ifndef LLM_RECORD_ORIGIN_H
#define LLM_RECORD_ORIGIN_H

#include "core/bytes.h"
#include "core/hash.h"
#include "llm/record/verify.h"

enum { ORIGIN_PLACE_SIZE = 128 };

struct record_origin {
    char run[2 * CORE_HASH_SIZE + 1];  // the run's id in hex
    uint64_t round;
    char weights[8];  // the requested type of the weights; "": none
};

// For an untrusted GGUF file. NOT_FOUND: it names no run; the errors of llm/model/files/gguf.h, with details in `why`.
CORE_MUST_USE enum core_err record_origin_read(struct slice file, struct record_origin *origin,
                                               char why[RECORD_WHY_SIZE]);
// Describes the place of a byte in that file: "tensor 'blk.0.attn_q.weight'".
void record_origin_place(struct slice file, uint64_t at, char out[ORIGIN_PLACE_SIZE]);

#endif
