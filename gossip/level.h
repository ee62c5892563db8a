// Levels: the releases as numbers that only grow. A description of a run has the level of the rules that it follows
// (runs/description.h). A member's record has the level of its program, which people see as its version. That level
// never decides what a member is sent: all members that can link speak one protocol (MESSAGE_VERSION).
//
// A member puts its level into its record's `session`:
//
//   session   u32 random | u8 level | u24 the first bytes of hash("mycel level", id, random, level), high to low
//
// Some bits of `random` are flags, which may change with any newer record. Homes keep records of all releases, and in
// a record from before the release that is named, the bit is random. Bits, the lowest first:
//   1   0.3: set if no peer outside the member's own network can reach it
//   1   0.3: set if the member only forwards for others
//   4   0.3: speed of its line, as 1 + the power of two of its class (runs/members.h); 0: unknown
//   1   1.0: set once the member's owner stops it, or its machine sleeps
//   1   1.1: set if the member is ephemeral (gossip/members.h)
//   1   1.7: set while the member is dormant: it lends nothing and idles, so it needs no share of its host
//   1   1.7: set if the member is a personal peer, which its cluster doesn't miss
//
// The whole session of 0.1 is random, and reads as level 0. The numbers between those of the releases occur only in
// stored descriptions (runs/train/run_spec.h). Pure; any thread.
#ifndef GOSSIP_LEVEL_H
#define GOSSIP_LEVEL_H

#include <stdbool.h>

#include "core/sign.h"

enum { LEVEL_0_2 = 5, LEVEL_0_3 = 19, LEVEL_1_0 = 24, LEVEL_1_1 = 25, LEVEL_1_2 = 26, LEVEL_1_3 = 27, LEVEL_1_4 = 28 };
enum { LEVEL_1_5 = 29, LEVEL_1_6 = 30, LEVEL_1_7 = 31, LEVEL_1_8 = 32, LEVEL_2_0 = 33, LEVEL_2_1 = 34 };
enum { LEVEL_NOW = LEVEL_2_1 };

// Bits of a session's `random`.
enum { LEVEL_BIT_HIDDEN = 1, LEVEL_BIT_HELPER = 2, LEVEL_BIT_STOPPED = 64, LEVEL_BIT_EPHEMERAL = 128 };
enum { LEVEL_BIT_DORMANT = 256, LEVEL_BIT_PERSONAL = 512 };

uint64_t level_session(const struct core_id *id, uint32_t random, uint32_t level);
uint32_t level_of_session(const struct core_id *id, uint64_t session);
// Whether the member announces that it is unreachable from outside its own network.
bool level_hidden(const struct core_id *id, uint64_t session);
bool level_helper(const struct core_id *id, uint64_t session);   // it only forwards for others
bool level_stopped(const struct core_id *id, uint64_t session);  // its owner stopped it, or its machine sleeps
bool level_ephemeral(const struct core_id *id, uint64_t session);
bool level_personal(const struct core_id *id, uint64_t session);
bool level_dormant(const struct core_id *id, uint64_t session);
// The class of its line, a power of two; 0: unknown.
uint32_t level_line(const struct core_id *id, uint64_t session);
// Returns `random` with that class in its bits.
uint32_t level_with_line(uint32_t random, uint32_t class);
// The release of this level, such as "1.0"; ">2.1" if it is newer than this program.
const char *level_version(uint32_t level);
#define LEVEL_BELOW_NOW "<2.1"  // stands for an unknown older release

#endif
