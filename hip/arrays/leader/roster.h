// The ranks of a leader (leader.h): its holders and keepers, their greetings, and the roster of an epoch.
//
//   a holder   FREE -> JOINED -GREETING-> PINGED -PONG-> MEASURED -PONG-> READY; any -> DISMISSED -> FREE
//   a keeper   FREE -> JOINED -GREETING-> READY <-> AWAY; any -> DISMISSED -> FREE
//
// Invariant: no rank is named to another before all listed ones have confirmed the roster.
#ifndef HIP_ARRAYS_LEADER_ROSTER_H
#define HIP_ARRAYS_LEADER_ROSTER_H

#include "hip/arrays/common/messages.h"
#include "core/standings.h"

enum { LEADER_NAME_SIZE = 64 };

struct leader;

struct leader_member {
    uint8_t id[32];
    char name[LEADER_NAME_SIZE];
    uint64_t host, site;
    // ---- of a holder; set them before its GREETING ----
    char device[STANDING_DEVICE_SIZE];
    struct standing standing;  // at the caller's peer
};

struct leader_rank {
    enum {
        RANK_FREE,
        RANK_JOINED,
        RANK_PINGED,
        RANK_MEASURED,
        RANK_READY,
        RANK_AWAY,
        RANK_DISMISSED,  // close its channel, and call leader_lose
    } state;
    struct leader_member member;
    bool keeps, is_listed, is_garbled;
    struct array_stream out;
    const char *offence;  // for which it was dismissed; NULL: it isn't to blame
    uint64_t pings, pongs;
    uint64_t fence;  // its messages are void until this PONG
    uint64_t pinged_ns, heard_ns;
    uint32_t probes, blames;
    uint32_t device;   // of a holder that is ready: its index among the audits' devices
    uint64_t receipt;  // the PONG that follows the last outcome of an audit
    // ---- of a holder in the plan ----
    uint32_t place;
    bool tells_totals;
    uint64_t done, held, received, owned, room, totals_step, probed;
    struct leader_read *reads, *last_read;
    struct writer totals, tally;  // that are being joined
    // ---- of a keeper ----
    uint64_t kept, full_until_ns;
    bool needs_list;  // a RETAIN
};

// ---- events ----
int leader_join(struct leader *l, const struct leader_member *member, bool keeps);  // returns its rank; -1: too many
void leader_take(struct leader *l, uint32_t rank, const struct array_message *message, uint64_t now_ns);
// `crash`: the words for a holder that has ended by its own fault; otherwise NULL.
void leader_lose(struct leader *l, uint32_t rank, const char *crash);
void leader_set_away(struct leader *l, uint32_t rank, bool is_away);  // a keeper whose member doesn't answer
bool leader_awaits(const struct leader *l, uint32_t rank);            // the holder owes a message

// ---- for the leader's parts ----
struct leader_rank *leader_holder(struct leader *l, uint32_t place);
void leader_tell(struct leader *l, struct leader_rank *p, struct array_message message);
void leader_tell_holders(struct leader *l, struct array_message message);
void leader_ping(struct leader *l, struct leader_rank *p, struct slice bytes);
void leader_dismiss(struct leader *l, struct leader_rank *p, const char *offence);
void leader_list_ranks(struct leader *l);  // sends the roster, and the epoch to those that are new in it
void leader_unlist_ranks(struct leader *l);
bool leader_is_backed_up(struct leader *l);  // a holder's stream is full

#endif
