// Map of the whole mesh: `map` asks every member for its links (LINKS_ASK), collects the answers, and returns a
// snapshot (node/atlas/snapshot.h). Members that don't answer within a second are included and marked. Loop's thread.
//
//   verb_map --> ASK to at most MAP_ASKS_MAX at a time, linked members first --told | MAP_ANSWER_MS--> the next
//            --all asked, or MAP_MS are over--> for one total, its tree (node/look/map_total.h)
//            --> with "hw", hardware (node/look/map_hardware.h)
//            --> drawing (node/look/map_draw.h) --done--> the session ends with it
#ifndef NODE_LOOK_MAP_H
#define NODE_LOOK_MAP_H

#include <stdbool.h>
#include <stdint.h>

#include "node/atlas/snapshot.h"
#include "core/message.h"

struct session;

enum {
    MAP_ANSWERS_A_SECOND = 4,
    MAP_RUNS_MAX = 8,
    MAP_SERVED_MAX = 8,
};

struct maps {
    struct runtime *rt;
    const struct self *self;
    struct protocol *protocol;
    struct network *network;
    const struct devices *devices;
    const struct drivers *drivers;
    struct map_state *first;  // list of the maps being made
    uint32_t targets;         // that members lend to kernels ..
    uint64_t targets_ms;      // .. valid until then, since they don't answer more often
};

// Runs whose sums are drawn: the requested one, or, with the layout, the latest active ones. Behind them are served
// models that are spread over several peers: of these, the path of a token is drawn. With the layout, the
// exchanges of loops over arrays come last.
struct map_runs {
    struct core_hash run[MAP_RUNS_MAX + MAP_SERVED_MAX];             // for a served model: its file
    char served[MAP_RUNS_MAX + MAP_SERVED_MAX][ATLAS_NAME_MAX + 1];  // the model's name; "": a run
    uint32_t count;
    uint8_t loops[ATLAS_LOOPS_MAX][ATLAS_LOOP_SIZE];  // their flows have the numbers from `count` on
    uint32_t loop_count;
    bool step;      // the tree of a step that this peer has led, instead: ..
    uint64_t loop;  // .. the latest one of this connection
};

void verb_map(struct maps *all, struct session *s);

// A member asks for this peer's links. Too frequent questions get no answer.
void map_asked(struct maps *all, const struct core_id *from, uint64_t nonce);
// CORE_ERR_MALFORMED: the lists can't be read; unexpected answers are ignored.
CORE_MUST_USE enum core_err map_take_links(struct maps *all, const struct core_id *from, const struct message *m);

#endif
