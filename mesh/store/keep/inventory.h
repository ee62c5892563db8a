// Inventory of a member: the objects that it stores durably, and those that it wants the mesh to keep, with their
// names. The inventory is a log of records, signed in batches. Each batch is a broadcast, and any member can resend a
// missed one. On the wire and on disk it is called a shelf (docs/specs/wire-format.md). Pure; any thread.
//
//   inventory   batches of one epoch, each beginning where the previous one ended; a higher epoch starts a new log
#ifndef MESH_STORE_KEEP_INVENTORY_H
#define MESH_STORE_KEEP_INVENTORY_H

#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"
#include "core/sign.h"

enum {
    INVENTORY_NAME_MAX = 64,  // bytes
    INVENTORY_COPIES_MAX = 8,
    INVENTORY_KEEPERS_MAX = 4,
    INVENTORY_RECORD_MAX = 1 + CORE_HASH_SIZE + 8 + 1 + 1 + 8 + 4 + INVENTORY_NAME_MAX + 1 + 8 * INVENTORY_KEEPERS_MAX,
    INVENTORY_HEAD_SIZE = 1 + CORE_ID_SIZE + 4 * 8 + 4,
    INVENTORY_BATCH_MAX = 16000,  // bytes: fits a pushed broadcast
    INVENTORY_RECORDS_MAX = INVENTORY_BATCH_MAX - INVENTORY_HEAD_SIZE - CORE_SIG_SIZE,
};

enum inventory_kind {
    INVENTORY_HOLDS = 1,  // the member stores the object, complete and durable
    INVENTORY_DROPS,      // the member removes the object
    INVENTORY_WANTS,      // the mesh should keep the object
    INVENTORY_LETS_GO,    // the mesh needn't keep the object any more
};

// Kinds of wanted objects. A member that wants DATA or a RESULT has it for its run, and gives it to peers that ask.
enum inventory_what {
    INVENTORY_FILE,
    INVENTORY_FOLDER,
    INVENTORY_DATA,
    INVENTORY_MODEL,
    INVENTORY_RESULT,
    INVENTORY_TASK,
    INVENTORY_WHATS
};

// The only members that should store a named object. The member that wants it is one of them, and always has a copy.
// This guides the placement, and is no permission: that stands in the object's index (mesh/store/object.h).
struct inventory_keepers {
    uint8_t count;                         // 0: any member
    uint64_t keys[INVENTORY_KEEPERS_MAX];  // the first bytes of their ids
};
void inventory_keepers_add(struct inventory_keepers *keepers, const struct core_id *member);  // if there is room
bool inventory_keepers_allow(const struct inventory_keepers *keepers, const struct core_id *member);

struct inventory_record {
    enum inventory_kind kind;
    struct core_hash root;
    uint64_t size;                     // HOLDS, WANTS: bytes
    uint8_t copies;                    // WANTS: number of peers that should store it
    uint8_t what;                      // WANTS: enum inventory_what, or a value of a later program
    uint64_t since_s;                  // WANTS: since 1970
    struct slice name;                 // WANTS, LETS_GO; empty: a pin, for which the member keeps a copy itself. A view
    struct inventory_keepers keepers;  // WANTS with a name
};

struct inventory_batch {
    struct core_id member;
    uint64_t epoch;       // from 1
    uint64_t offset;      // bytes of earlier records in this epoch
    uint64_t room, free;  // bytes that the member offers for others' objects, and how many of them are free
    struct slice records;
    struct slice bytes;  // the whole batch as it was signed (inventory_batch_read)
};

// Origin of an inventory whose member lost its home, or runs on a copy of it: this log lacks some earlier statements
// that other members still have. The record is the first one of an epoch. It is encoded as a DROPS of an object that
// doesn't exist. Without such a record, nothing is missing.
struct inventory_origin {
    uint64_t from;         // first epoch of this home; earlier ones are from the lost home
    uint64_t epoch, size;  // position in the lost home's log up to which its statements are included here
};
struct inventory_record inventory_origin_record(const struct inventory_origin *origin);
// False for any other record.
bool inventory_origin_read(const struct inventory_record *record, struct inventory_origin *origin);
// Whether this log includes everything from the first `size` bytes of `epoch`.
bool inventory_origin_covers(const struct inventory_origin *origin, uint64_t epoch, uint64_t size);

// Whether a name is valid: 1 to INVENTORY_NAME_MAX bytes of plain text, without '/', not beginning with '-', and not a
// hash.
bool inventory_name_valid(const char *name, size_t size);

void inventory_record_write(struct writer *w, const struct inventory_record *record);
// The next record; false at the end, and for invalid bytes (`failed`).
bool inventory_record_read(struct reader *r, struct inventory_record *record);

// Signs it with the member's key; `records` must be at most INVENTORY_RECORDS_MAX bytes.
void inventory_batch_write(struct writer *w, const struct inventory_batch *batch, const struct core_key *key);
// Reads the first batch of `bytes` and checks all its records; others may follow (batch.bytes.size). TRUNCATED,
// MALFORMED, UNKNOWN_VERSION.
CORE_MUST_USE enum core_err inventory_batch_read(struct slice bytes, struct inventory_batch *batch);
bool inventory_batch_signed(const struct inventory_batch *batch);
// Reads a batch's offset in the log and its total size from its first bytes. False if they aren't a batch.
bool inventory_batch_head(const uint8_t head[INVENTORY_HEAD_SIZE], uint64_t *offset, size_t *size);

#endif
