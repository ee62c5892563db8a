// Snapshot of the mesh for drawing: peers, their positions and their links at one moment, as known to one peer and the
// peers that it asked. Plain values; the same snapshot gives the same picture, byte for byte. Texts are untrusted: pass
// them through atlas_label before drawing.
#ifndef NODE_ATLAS_SNAPSHOT_H
#define NODE_ATLAS_SNAPSHOT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/error.h"
#include "core/sign.h"

enum { ATLAS_NAME_MAX = 63, ATLAS_SITE_MAX = 31, ATLAS_LABEL_MAX = 20 };
enum { ATLAS_DEVICES_MAX = 72 };  // of a peer: its processors, 64 GPUs, and the other things that it lends

struct json_t;

enum atlas_state { ATLAS_ALIVE, ATLAS_SUSPECT, ATLAS_DEAD, ATLAS_LEFT, ATLAS_STATES };
enum { ATLAS_COUNT_SIZE = 48 };

struct atlas_device {
    char name[32];  // "NVIDIA H100", "2 cpus"
    uint32_t busy;  // percent, UINT32_MAX: unknown
    bool gpu;
};

struct atlas_peer {
    struct core_id id;
    char name[ATLAS_NAME_MAX + 1];
    char site[ATLAS_SITE_MAX + 1];  // "" for none
    uint64_t host;                  // the same for peers of one host
    enum atlas_state state;
    bool slow;      // a suspect whose machine answers, but not its process
    bool self;      // the peer that took the snapshot
    bool answered;  // it reported its own links; other peers are drawn grey
    bool located;
    double at[3], above;  // network coordinates and height, microseconds (gossip/coordinates.h)
    struct atlas_device devices[ATLAS_DEVICES_MAX];
    uint32_t device_count;
    // Its answer to the verb member for hardware, and its row of the verb load; NULL without. Untrusted, of any shape.
    // The snapshot owns them.
    struct json_t *hw, *load;
};

// A link between two peers. Each pair occurs once, with a < b as indices in `peers`.
struct atlas_link {
    uint32_t a, b;
    uint64_t rtt_us;   // 0: unmeasured
    uint64_t bytes_s;  // traffic in both directions, bytes a second; 0: none or unknown
    uint32_t by;       // 1 + index of the relay; 0: a direct link
};

// Data flow between two peers. In a run, `from` is a group's member, and `to` computes the group's sum. Or one step of
// a token through the peers that compute a served model. Or an exchange of a loop over arrays.
struct atlas_flow {
    uint32_t from, to;
    uint32_t level;  // level of the reduction tree, or number of the step, from 0
    uint32_t run;    // index of the requested run, or of the loop
    uint64_t bytes;  // of a sum, in one round; of an exchange, so far; 0: unknown
};

enum { ATLAS_LOOPS_MAX = 8, ATLAS_LOOP_SIZE = 8 };

struct atlas_snapshot {
    char mesh[ATLAS_NAME_MAX + 1];
    uint64_t taken_s;  // since 1970
    struct atlas_peer *peers;
    uint32_t peer_count;
    struct atlas_link *links;
    uint32_t link_count;
    struct atlas_flow *flows;
    uint32_t flow_count;
    char path_of[ATLAS_NAME_MAX + 1];  // served model, if the flows are a token's path; "": they are sums
    bool of_task;                      // the sums are a task's, not a run's, ..
    bool of_step;                      // .. or a step's
    uint8_t loops[ATLAS_LOOPS_MAX][ATLAS_LOOP_SIZE];  // ids; if there are any, the flows are their exchanges
    uint32_t loop_count;
    struct json_t *total;  // the aggregation tree (total.h), or NULL. Untrusted and owned, as a peer's `hw`
};

void atlas_snapshot_free(struct atlas_snapshot *s);
// Finds a loop, or adds it. False: there are too many.
bool atlas_snapshot_loop(struct atlas_snapshot *s, const uint8_t id[ATLAS_LOOP_SIZE], uint32_t *index);
// Sorts a snapshot into its canonical order (peers by site, host, name, id; links and flows by their ends). Merges
// duplicate links, keeping the larger values, adds up duplicate flows, and drops invalid ones. Layouts and pictures
// need a settled snapshot. CORE_ERR_NO_MEMORY.
CORE_MUST_USE enum core_err atlas_snapshot_settle(struct atlas_snapshot *s);

// Makes `text` safe to show: printable ASCII, with '?' for other characters, and at most `columns` (and
// ATLAS_LABEL_MAX) long. Longer texts get a "~" in the middle, because names of one kind differ at the end, and those
// of hosts at the front. Returns the length.
size_t atlas_label(char out[ATLAS_LABEL_MAX + 1], const char *text, size_t columns);
// "1.2 MB", in powers of 1000; returns `out`.
const char *atlas_bytes(char out[ATLAS_LABEL_MAX + 1], double bytes);
const char *atlas_state_name(enum atlas_state state);
// The legend's words for the peers in a state: "18 alive", "2 suspect, 1 slow". False: there are none.
bool atlas_state_count(char out[ATLAS_COUNT_SIZE], const struct atlas_snapshot *s, enum atlas_state state);

#endif
