// Standings: the outcomes of earlier audits, for each member's device. They set how often its work is audited, as in
// BOINC's adaptive replication. A peer has one table, of the work that it gave and of verdicts against itself
// (node/home/standings_file.h). Pure; one owner.
//
//   row   id member | 16 bytes device | u32 confirmed | u64 Unix ms of the last change |
//         u64 Unix ms of the last verdict against it | hash of that work | id of that work's maker
#ifndef CORE_STANDINGS_H
#define CORE_STANDINGS_H

#include "core/check.h"
#include "core/hash.h"
#include "core/signed.h"

enum {
    AUDIT_UNIT = 10000,  // an audit rate counts the repeated ones among so many pieces of work
    STANDINGS_MAX = 8192,
    STANDING_DEVICE_SIZE = 16,
    STANDING_ROW_SIZE = 2 * CORE_ID_SIZE + STANDING_DEVICE_SIZE + 4 + 8 + 8 + CORE_HASH_SIZE,
};

// All zero: the device is new.
struct standing {
    uint32_t confirmed;  // audits that it has passed, since the last verdict against it
    bool was_wrong;
};

// The number of consecutive pieces of work among which one is audited, at least 1. `rate`: 1 to AUDIT_UNIT. A new
// device is audited twice as often until it has passed 2 audits, and one that was wrong 4 times as often until 20.
// It is inline, since libmycel needs it without the table.
static inline uint32_t standing_group_size(struct standing standing, uint32_t rate)
{
    enum { NEW_TIMES = 2, NEW_AUDITS = 2, WRONG_TIMES = 4, WRONG_AUDITS = 20 };
    check(rate > 0 && rate <= AUDIT_UNIT);
    if (standing.was_wrong && standing.confirmed < WRONG_AUDITS)
        rate *= WRONG_TIMES;
    else if (standing.confirmed < NEW_AUDITS)
        rate *= NEW_TIMES;
    return rate < AUDIT_UNIT ? AUDIT_UNIT / rate : 1;
}

struct standing_row {
    struct core_id member;
    char device[STANDING_DEVICE_SIZE];  // "cpu", "nvidia:0"
    uint32_t confirmed;
    uint64_t changed_ms;
    uint64_t wrong_ms;  // when it was last outvoted; 0: never
    struct core_hash work;
    struct core_id maker;
};

// All zero: an empty table. A full one replaces the row that changed least recently, and those that were wrong last.
struct standings {
    struct standing_row *rows;  // malloc'd
    uint32_t count, room;
    bool changed;  // set by each change; the owner clears it
};

// `s` may be NULL.
struct standing standings_of(const struct standings *s, const struct core_id *member, const char *device);
// Without memory these two change nothing, so the device is audited as before.
void standings_confirm(struct standings *s, const struct core_id *member, const char *device, uint32_t audits,
                       uint64_t unix_ms);
// A repetition with the same `work` changes nothing.
void standings_blame(struct standings *s, const struct core_id *member, const char *device,
                     const struct core_hash *work, const struct core_id *maker, uint64_t unix_ms);

void standings_write(struct writer *w, const struct standings *s);  // STANDING_ROW_SIZE bytes for each row
// Adds the rows up to the first one that is cut or invalid.
void standings_read(struct standings *s, struct slice bytes);
void standings_close(struct standings *s);

#endif
