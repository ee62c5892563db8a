// The recruiter of a leader (leader.h): a state machine that asks members for holders and keepers, gives up silent
// ones, and decides how long a call waits. Its hooks have the sockets, and times come in.
//
// It asks the nearest member for a holder first, and the next one when that refuses or has no slot at once. Further
// members are asked only when the leader lacks memory or auditors, or could use them. A member that has refused is
// asked again after a pause. Keepers are on the holders' members, and on one more if those are all on one host.
//
// A new array waits for busy members only if it could fit once they are free. They announce their holders' capacities
// for that (core/warm_frames.h).
//
// Invariant: each open channel is a rank of the leader, and its member is on the list.
#ifndef HIP_ARRAYS_LEADER_RECRUITER_H
#define HIP_ARRAYS_LEADER_RECRUITER_H

#include "hip/arrays/leader/leader.h"

enum { RECRUITER_WHY_SIZE = 200 };
#define RECRUITER_MS UINT64_C(1000000)

// The states of a NOTICE, as enum warm_state. From REFUSED on they are ends, and that one never ran.
enum { NOTICE_WAITS = 1, NOTICE_STARTED, NOTICE_REFUSED, NOTICE_EXITED, NOTICE_EXCEEDED, NOTICE_IDLE };

struct recruiter_hooks {
    void (*list)(void *context);  // calls recruiter_forget_members and recruiter_note_member, or sets `trouble`
    // Opens the channel of a rank that has just joined. Returns why it couldn't, or NULL.
    const char *(*open)(void *context, uint32_t rank);
    void (*close)(void *context, uint32_t rank);
    void (*say)(void *context, const char *why);  // a call waits
    void *context;
};

struct recruiter_member {
    struct leader_member who;
    char why[RECRUITER_WHY_SIZE];  // it has no holder
    uint64_t round_trip_ns, asked_ns, pause_ns, again_ns, keeper_again_ns;
    uint32_t holders, most_holders;  // channels; one for each of its GPUs
    bool is_alive, has_keeper;
    bool has_held;  // so it stays on the list when it is dead, to be named
};

struct recruiter_channel {
    bool is_open, has_started;
    uint64_t opened_ns;
    uint64_t capacity;  // an upper bound of its holder's, in bytes; ARRAY_BYTES_MAX unless the member has announced one
};

// It starts zeroed, but for the first fields.
struct recruiter {
    struct leader *leader;
    struct recruiter_hooks hooks;
    bool has_own_patience, is_restricted;  // MYCEL_WAIT is set; MYCEL_HOLDERS is
    // ---- set before each call ----
    uint64_t now_ns;
    bool is_awaited;  // a call of the program waits for the queue
    // ---- members ----
    struct recruiter_channel channels[WARM_RANKS_MAX];
    struct recruiter_member *members;  // that may hold the arrays, the nearest first
    uint32_t member_count;
    char trouble[RECRUITER_WHY_SIZE];  // with this machine's peer, or with MYCEL_HOLDERS
    int trouble_error;
    uint64_t listed_ns;
    // ---- waiting ----
    uint64_t starved_ns;  // since when the leader lacks holders; or 0
    uint64_t waited_ns, looked_ns;
    bool has_had_holder, has_said_why;
};

// ---- recruiter.c ----
uint64_t recruiter_advance(struct recruiter *r);    // returns when to look again; 0: the leader has news
void recruiter_note_progress(struct recruiter *r);  // the caller has got an operation

// ---- recruiter_members.c ----
void recruiter_list_members(struct recruiter *r);
void recruiter_forget_members(struct recruiter *r);  // none counts as alive until it is noted
void recruiter_note_member(struct recruiter *r, const struct mycel_member *found, bool is_allowed);
struct recruiter_member *recruiter_member_of(const struct recruiter *r, const uint8_t id[32]);  // NULL: unknown
bool recruiter_ask(struct recruiter *r, struct recruiter_member *m, bool keeps);  // false: it has got no channel
void recruiter_take_notice(struct recruiter *r, uint32_t rank, const struct array_message *notice);
// `why` NULL: the member isn't to blame, and may be asked again at once.
void recruiter_close_channel(struct recruiter *r, uint32_t rank, const char *why, bool has_crashed);
void recruiter_free(struct recruiter *r);  // closes all channels

#endif
