// Exchanges of loops over arrays, for the map: the bytes that the holders and keepers on one member have sent to those
// on another. Each member tells its own with its links, as a list of
//
//   the loop's id (8 bytes) | the receiving member's id | u64 bytes
//
// Pure.
#ifndef NODE_LOOK_MAP_EXCHANGES_H
#define NODE_LOOK_MAP_EXCHANGES_H

#include "node/atlas/snapshot.h"
#include "core/bytes.h"

enum { MAP_EXCHANGE_SIZE = ATLAS_LOOP_SIZE + CORE_ID_SIZE + 8, MAP_EXCHANGES_MAX = 160 };

// Adds to the list's entry for that loop and member. A full list gets no new one.
void map_exchanges_add(struct writer *list, const uint8_t loop[ATLAS_LOOP_SIZE], const struct core_id *to,
                       uint64_t bytes);
// Adds the untrusted list of the peer `from` to the loops and flows of `s`, whose peers are sorted by id. Unknown
// members and further loops are left out. MALFORMED, NO_MEMORY.
CORE_MUST_USE enum core_err map_exchanges_take(struct atlas_snapshot *s, uint32_t from, struct slice list);

#endif
