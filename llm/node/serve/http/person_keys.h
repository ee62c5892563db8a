// API keys of persons (`serve --key-for`): each is for one person, for some models or all, with a limit of tokens a day
// and an end. The table has hashes of the keys only, and counts who asked how much, never what. Revoked keys stay in it
// with their counts. Any thread; the time is an argument.
//
//   HOME/persons   the table: JSON, written within seconds of a change
#ifndef LLM_NODE_SERVE_HTTP_PERSON_KEYS_H
#define LLM_NODE_SERVE_HTTP_PERSON_KEYS_H

#include <jansson.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/error.h"
#include "core/hash.h"

enum { PERSON_KEYS_MAX = 64, PERSON_NAME_SIZE = 64, PERSON_KEY_SIZE = 48 };

struct event_sink;
struct home;

// A day of this machine's calendar, which begins at midnight in its time zone.
struct person_day {
    uint64_t since_s, until_s;
};

struct person_key {
    char name[PERSON_NAME_SIZE];
    struct core_hash key;
    json_t *models;                                      // names; empty: all
    uint64_t day_tokens;                                 // limit; 0: none
    uint64_t made_s, end_s, revoked_s;                   // 0: it has no end; it isn't revoked
    uint64_t day_s, used;                                // tokens used in the day that began then
    uint64_t questions, prompt_tokens, tokens, asked_s;  // in all, and the last time
    uint64_t told_questions, told_tokens;                // as in the last event
};

struct person_keys {
    pthread_mutex_t mutex;
    struct person_key all[PERSON_KEYS_MAX];
    uint32_t count;
    bool changed;
    bool unreadable;  // HOME/persons is damaged: nobody's key is valid, and guests still need one
};

void person_keys_open(struct person_keys *p, const struct home *home);  // reads the table
void person_keys_close(struct person_keys *p, const struct home *home);
// Writes the table if it has changed.
void person_keys_save(struct person_keys *p, const struct home *home);

// Makes a key with the wish's name, models, limit and end, in place of an earlier one of that name. USAGE: the name is
// empty or has control characters; LIMIT: there are too many.
CORE_MUST_USE enum core_err person_keys_make(struct person_keys *p, const struct person_key *wish,
                                             char key[PERSON_KEY_SIZE]);
// False: nobody has a key under that name.
bool person_keys_revoke(struct person_keys *p, const char *name, uint64_t now_s);

// Have there ever been any? Then guests need a key.
bool person_keys_any(struct person_keys *p);
// Is it the hash of a person's key? `why`: the key isn't valid any more, or else "".
bool person_keys_find(struct person_keys *p, const struct core_hash *key, uint64_t now_s, char why[160]);
// May its person ask that model?
bool person_keys_allow(struct person_keys *p, const struct core_hash *key, const char *model);
// Seconds until the person may ask again; 0: now. `open`: tokens of answers in progress. `why` has the reason.
uint64_t person_keys_wait(struct person_keys *p, const struct core_hash *key, const struct person_day *today,
                          uint64_t now_s, uint64_t open, char why[160]);
// A question has ended. Tokens from the prompt cache cost nothing.
void person_keys_count(struct person_keys *p, const struct core_hash *key, const struct person_day *today,
                       uint64_t now_s, uint64_t prompt_tokens, uint64_t cached, uint64_t tokens);
// Tells in `events` who has asked since the last call.
void person_keys_tell(struct person_keys *p, const struct event_sink *events);
// In the form of docs/reference/json.md.
json_t *person_keys_json(struct person_keys *p, const struct person_day *today);

struct person_day person_day_of(uint64_t now_s);

#endif
