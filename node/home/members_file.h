// Files about members: HOME/members, so that a restarted peer finds the mesh; HOME/deaths, since when members have been
// dead, so that old deaths aren't reported as new; HOME/forgotten, the notices of gossip/forget.h; and
// HOME/incarnation, this peer's incarnation, so that reports about an earlier one don't count. Loop's thread; a worker
// writes the large files.
#ifndef NODE_HOME_MEMBERS_FILE_H
#define NODE_HOME_MEMBERS_FILE_H

#include <stdbool.h>
#include <stdint.h>

#include "core/sign.h"

struct gossip_member;

// Time at which that incarnation of a member was found dead.
struct member_death {
    struct core_id id;
    uint64_t incarnation, wall_ms;
};

struct members_file {
    struct runtime *rt;
    struct self *self;
    struct protocol *protocol;
    struct network *network;
    bool changed, saving;
    uint64_t saved_ms;
    struct member_death *deaths;  // as read from the home
    uint32_t death_count;
};

// Call it after peer_open and before there are links.
void members_file_restore(struct members_file *m);
// Writes all changes, since two homes that no other member can reach must know each other. Call it before the protocol
// closes.
void members_file_close(struct members_file *m);
// How long a member has been dead, including the time before this peer's last start, and at most since its last answer
// in another wire version.
uint64_t members_file_dead_ms(const struct members_file *m, const struct gossip_member *member);
// Call it once a second: writes changes. If the latest are lost, gossip repeats them.
void members_file_tick(struct members_file *m);
// Writes the changes so far without delay, unless the disk is full. Call it until it returns true; `*begun` is false at
// first.
bool members_file_flush(struct members_file *m, bool *begun);
// Has the table of revocations room for this key? `by`: the founder or sponsor who signed it; NULL: the council.
// Reports a refusal, and then gets the limit.
bool members_can_shut_out(const struct members_file *m, const struct core_id *member, const struct core_id *by,
                          uint32_t *most);
// From now on this peer doesn't accept the key as a member's, if members_can_shut_out.
void members_shut_out(const struct members_file *m, const struct core_id *member, const struct core_id *by);

#endif
