// Job description: its author and time, the kind of job, and numbered fields that the kind defines. Later kinds and
// settings only add fields.
//
//   u8 3 | u8 level | u16 kind | id maker | u64 made, Unix time in ms | (u16 tag, u32 size, bytes) ... | signature
//
//   level   the rules that the run follows (gossip/level.h)
//   tags    ascending. A member that doesn't know a field can't take part, except for fields from DESCRIPTION_SHOWN on:
//           those are only displayed
//
// The run's id is the hash of all but the signature. Pure; any thread.
#ifndef RUNS_DESCRIPTION_H
#define RUNS_DESCRIPTION_H

#include "core/signed.h"

enum {
    DESCRIPTION_VERSION = 3,
    DESCRIPTION_LIMIT = 16 * 1024,  // bytes
    DESCRIPTION_SHOWN = 0x8000,
};

struct description {
    uint32_t level;
    uint16_t kind;
    struct core_id creator;
    uint64_t created_ms;
    struct reader fields;  // read by description_field; points into the description's bytes
};

// To write: description_begin, then the fields by ascending tag, then description_end.
void description_begin(struct writer *w, const struct description *d);
void description_put(struct writer *w, uint16_t tag, struct slice value);
void description_put_number(struct writer *w, uint16_t tag, uint64_t value);
// `creator` must be the maker named in description_begin; `run` receives the id.
void description_end(struct writer *w, const struct core_key *creator, struct core_hash *run);

// Checks form and signature of untrusted bytes, for all kinds. UNKNOWN_VERSION, TRUNCATED, MALFORMED, TOO_LARGE,
// BAD_SIGNATURE.
CORE_MUST_USE enum core_err description_read(struct slice bytes, struct description *d, struct core_hash *run);
// Reads the next field; false after the last.
bool description_field(struct description *d, uint16_t *tag, struct slice *value);
// Reads a number; the reader fails if the value isn't 8 bytes long.
uint64_t description_number(struct description *d, struct slice value);

// Reads the maker and date of bytes that description_read has accepted. False: they have the older form.
bool description_origin(struct slice bytes, struct core_id *creator, uint64_t *created_ms);
// The level of these bytes; 0 for the older form.
uint32_t description_level(struct slice bytes);

#endif
