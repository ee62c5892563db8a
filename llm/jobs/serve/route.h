// Pipeline route of an answer, kept by the peer that answers the client: candidate peers, chosen peers, their health,
// and replacements. Pure.
//
//   ASKING    members report their free memory --all have, or ROUTE_MEMORY_WAIT_MS--> LOADING, with a path and a new
//             session
//   LOADING   the path's members load their layers --all are ready--> READY
//   READY     passes go along the path one behind the other, and return in order unless one is lost
//             a part is silent or fails --> LOADING, on another path; a pass or a text's beginning was lost --> LOADING
//   FAILED    there are fewer members than the model has to be spread over, and the route isn't `patient`
//
// A session's state is useless in the next one, which reads all texts from their beginning again. So lost, late or
// doubled messages cost work but never a token, and so does a false suspicion.
#ifndef LLM_JOBS_SERVE_ROUTE_H
#define LLM_JOBS_SERVE_ROUTE_H

#include <stdbool.h>

#include "core/sign.h"
#include "gossip/coordinates.h"
#include "llm/jobs/serve/placement.h"

enum {
    ROUTE_TICK_MS = 50,      // interval of ticks while route_busy
    ROUTE_QUIET_MS = 250,    // after so long without a returning pass, the parts are pinged, and again at this interval
    ROUTE_SILENT_MS = 1500,  // a part that is silent for so long is replaced
    ROUTE_MEMORY_WAIT_MS = 1500,
    ROUTE_FIRST_MS = 15000,       // both limits until the first READY, while there are too few members
    ROUTE_LOSSES = 2,             // lost passes in a row before a member is blamed
    ROUTE_AGAIN_MS = 5000,        // interval of checks for a better path while `makeshift`
    ROUTE_MEMORY_ASK_MS = 60000,  // interval of requests for members' free memory
    ROUTE_DISK_SPEED = 500,       // speed of a typical disk in MB a second
    ROUTE_SPARE_MS = 60000,       // interval of checks that a member outside the path has the model's file
    ROUTE_PASSES_MAX = 12,        // passes in the pipeline
    ROUTE_LOST_MS = 2000,  // a pass counts as lost when all parts have been idle for so long and it hasn't returned
};

// LAYERS_ASK.want. END: the model isn't served any more. FILE: the member may need some of these layers soon, and
// should fetch what all of them need of the model's file.
enum serve_want { SERVE_WANT_MEMORY, SERVE_WANT_LAYERS, SERVE_WANT_NOTHING, SERVE_WANT_END, SERVE_WANT_FILE };
// LAYERS_TELL.state
enum serve_state { SERVE_IDLE, SERVE_FETCHING, SERVE_READY, SERVE_LOST, SERVE_FAILED, SERVE_STATES };

struct route_member {
    struct core_id id;
    struct coordinates_point at;
    bool located;
    // ---- reported by the member ----
    bool reported, has;   // `has`: it has the parts of the model's file that it needs
    uint64_t memory;      // bytes available for a model
    uint32_t speed;       // its speed in reading them, in MB a second; 0: not measured
    uint64_t gpu_memory;  // the same for its GPU; 0: no GPU
    uint32_t gpu_speed;
    // ---- state of the route ----
    bool suspected;
    uint64_t ready;          // the session for which it is ready
    uint64_t serial;         // the last pass that it acknowledged
    uint64_t unanswered_ms;  // time of the first request without an answer; 0: none is open
    uint64_t idle_ms;        // idle since, while a pass is in the pipeline; 0: it isn't idle
};

struct route_report {
    enum serve_state state;
    uint64_t session, serial, memory;
    uint32_t speed;
    bool has, busy;
};

struct route_options {
    uint32_t layers;
    uint64_t layer_bytes, ends_bytes;  // size of a layer; size of the embedding and output tensors
    // the part of `ends_bytes` that is read for each token, plus the cost of sampling
    uint64_t drawn_bytes;
    uint64_t text_bytes, pass_bytes;  // additional GPU memory: for each text in a layer, and for each pass
    bool long_texts;                  // one text takes more than the quarter of a memory that is reserved for texts
    uint32_t spread;                  // minimum number of members; 0: as few as possible
    bool patient;                     // works with fewer members until there are enough
    uint64_t session;                 // drawn at random
    // Writes the possible members and their memory, this peer first; at most SERVE_MEMBERS_MAX.
    uint32_t (*members)(void *context, struct route_member *out);
    void (*ask)(void *context, const struct core_id *to, enum serve_want want, uint64_t session,
                const struct serve_part *part);
    void *context;
};

struct route {
    struct route_options o;
    enum route_state { ROUTE_ASKING, ROUTE_LOADING, ROUTE_READY, ROUTE_FAILED } state;
    struct route_member members[SERVE_MEMBERS_MAX];
    uint32_t member_count;
    struct serve_path path;  // indices into `members`; if this peer has a part, it is the first
    uint64_t session, serial;
    uint64_t passes[ROUTE_PASSES_MAX];  // serials of passes in the pipeline; 0: none
    bool patient;                       // set by the options, or after the first READY
    bool makeshift;                     // the path has fewer members or less memory than it should
    bool crowded;  // the members lack memory for all layers: this peer takes the rest and reads them from disk
    struct serve_path before;  // while ASKING: the previous path, by the members' present indices
    uint64_t since_ms;         // last change of state, or last returning pass
    uint64_t asked_ms;
    uint64_t memory_asked_ms;  // last request for members' free memory
    uint64_t spare_ms;         // next check that a member outside the path has the model's file
    uint32_t lost;             // lost passes in a row
};

void route_open(struct route *r, const struct route_options *options, uint64_t now_ms);
// Tells the path's members that they aren't needed: WANT_NOTHING, or WANT_END, which also goes to members that may hold
// the model's file for this route.
void route_close(struct route *r, enum serve_want want);
// Handles a member's LAYERS_TELL.
void route_take_report(struct route *r, const struct core_id *from, const struct route_report *report, uint64_t now_ms);
// Handles its report about its GPU, which comes first.
void route_take_gpu_report(struct route *r, const struct core_id *from, uint64_t memory, uint32_t speed);
// The link to `peer` is down.
void route_gone(struct route *r, const struct core_id *peer, uint64_t now_ms);
// The member with this index may take part no more, and `members` omits it: any state --> ASKING.
void route_withdraw(struct route *r, uint32_t member, uint64_t now_ms);
void route_tick(struct route *r, uint64_t now_ms);
// Call it once a second. Replaces a makeshift path by a better one when members have come, and any path by one that
// suits the members' present memory: fewer members where those suffice, more where they don't. Also has a member
// outside a good path fetch the model's file, so that it can step in at once.
void route_look_again(struct route *r, uint64_t now_ms);
bool route_busy(const struct route *r);
bool route_passing(const struct route *r);  // true: a pass is in the pipeline

// Number of layers that this peer computes itself: the first ones.
uint32_t route_own_layers(const struct route *r);
// Size of those that don't fit into any member's memory; 0: all do.
uint64_t route_missing(const struct route *r);
// Updates this peer's memory for the model.
void route_set_memory(struct route *r, uint64_t memory);
// Registers a pass of this session that leaves for the first part on another peer; returns its serial. Only while
// READY.
uint64_t route_pass(struct route *r, uint64_t now_ms);
// Rows have returned. True: the route was waiting for them.
bool route_pass_returned(struct route *r, const struct core_id *from, uint64_t session, uint64_t serial,
                         uint64_t now_ms);

#endif
