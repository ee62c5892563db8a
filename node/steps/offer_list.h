// The list of offers that a holder tells one member, in OFFERS_TELL and in HOME/offered. Pure; any thread.
//
//   for each offer, by ascending names: u32 size | name | u8 enum offer_state | u64 bytes | u64 version
#ifndef NODE_STEPS_OFFER_LIST_H
#define NODE_STEPS_OFFER_LIST_H

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

enum { OFFERS_MAX = 64, OFFER_NAME_SIZE = 32, OFFER_LIST_MAX = OFFERS_MAX * (OFFER_NAME_SIZE + 20) };

enum offer_state {
    OFFER_READY,
    OFFER_CHANGED,
    OFFER_CLOSED,  // the peer was restarted, and can't open the files
    OFFER_ABSENT,  // never told: the holder doesn't answer
};

struct offer_row {
    char name[OFFER_NAME_SIZE];
    enum offer_state state;
    uint64_t bytes, version;
};

struct offer_list {
    uint32_t count;
    struct offer_row of[OFFERS_MAX];
};

// Copies the name. False: it isn't 1 to 31 letters, digits, '-' or '_'.
bool offer_name_take(struct slice text, char name[OFFER_NAME_SIZE]);
void offer_list_write(struct writer *w, const struct offer_list *list);
bool offer_list_read(struct slice bytes, struct offer_list *list);  // for untrusted bytes. False: malformed
const char *offer_state_name(enum offer_state state);
// To follow the holder's name in a sentence; NULL for OFFER_READY.
const char *offer_state_why(enum offer_state state);

#endif
