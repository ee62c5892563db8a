// Fair queue for a server that answers only a few questions at once: the owner's come first, then those of the asker
// with the fewest answers under way, then with the fewest tokens lately. So a short question doesn't wait behind all of
// another asker's long ones. No guest takes the last free place of several beside own answers: it stays for the others.
// Pure.
#ifndef LLM_NODE_SERVE_HTTP_FAIR_SHARE_H
#define LLM_NODE_SERVE_HTTP_FAIR_SHARE_H

#include <stdbool.h>
#include <stdint.h>

#include "core/hash.h"

enum { FAIR_ASKERS = 64, FAIR_HALF_LIFE_MS = 60000 };

struct fair_question {
    struct fair_question *next;  // in order of arrival
    struct core_hash asker;
    bool guest, running;
};

// Tokens that askers received lately; of more than FAIR_ASKERS the one with the fewest is forgotten.
struct fair_use {
    struct {
        struct core_hash asker;
        uint64_t tokens;
    } askers[FAIR_ASKERS];
    uint64_t halved_ms;
};

void fair_use_add(struct fair_use *u, const struct core_hash *asker, uint64_t tokens, uint64_t now_ms);
// The waiting question that may be asked now, if there are `places` in all; NULL: none.
struct fair_question *fair_next(struct fair_question *first, uint32_t places, const struct fair_use *u);
// Waiting questions that will be asked before `q`, if nothing else comes.
uint32_t fair_before(const struct fair_question *first, const struct fair_question *q);

#endif
