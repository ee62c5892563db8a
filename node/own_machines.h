// Machines of one owner: two members are one owner's when each has signed the other's key (`mycel mine PEER` on both,
// or `invite --mine`). They answer each other's questions to their models. Certificates don't say whose machine a
// member is, and no third member learns it.
//
//   state        ours  theirs
//   WAITS_THERE  yes   no      this machine's owner has named the other one
//   WAITS_HERE   no    yes     the other way round: nothing is allowed yet
//   MINE         yes   yes
//   ENDED        no    -       `mine rm`; `theirs` is kept, so that the same signature doesn't count again
//
//   a machine tells its present signature (MINE) after each change, and after each start of either
//   `mine rm`: ENDED --MINE without a signature--> the other one forgets both signatures
//
// Invariants
//   1. Only MINE allows anything (own_machines_has). It ends here with the verb, also while the other one is away.
//   2. A signature counts only from the link of its signer.
//
//   HOME/mine    the machines and their signatures, and the open invitations of `invite --mine`: JSON
//
// Loop's thread.
#ifndef NODE_OWN_MACHINES_H
#define NODE_OWN_MACHINES_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/hash.h"
#include "core/message.h"
#include "core/sign.h"
#include "mesh/identity/charter.h"

struct home;
struct work_parts;

enum {
    OWN_MACHINES_MAX = 32,
    OWN_MACHINES_ASKING_MAX = 8,  // WAITS_HERE: any member can ask for it
    OWN_MACHINES_INVITES_MAX = 8,
    OWN_MACHINES_INVITE_S = 600,
};

enum own_state { OWN_ENDED, OWN_WAITS_THERE, OWN_WAITS_HERE, OWN_MINE };

// A signature, and when it was made; `since_s` 0: there is none.
struct own_signature {
    uint64_t since_s;
    struct core_sig signature;
};

struct own_machine {
    struct core_id id;
    char name[CHARTER_NAME_MAX + 1];  // as last known
    struct own_signature ours, theirs;
    bool ended;
    uint64_t told_incarnation;  // .. of the other machine that has heard our signature; 0: none
    uint64_t told_ms;           // last time that it was sent
};

struct own_machines {
    const struct work_parts *parts;
    struct own_machine items[OWN_MACHINES_MAX];
    uint32_t count;
    struct {
        struct core_hash id;  // invitation_id of the token
        uint64_t until_s;
    } invites[OWN_MACHINES_INVITES_MAX];
    uint32_t invite_count;
    uint64_t revision;  // grows with each change
    bool unsaved;       // the home's file is older than this
};

// Reads HOME/mine.
void own_machines_open(struct own_machines *all, const struct work_parts *parts);
enum own_state own_machine_state(const struct own_machine *m);
// Is it a machine of this one's owner? Never true for this peer itself.
bool own_machines_has(const struct own_machines *all, const struct core_id *id);

// `mine PEER`. LIMIT, and errors of the disk.
CORE_MUST_USE enum core_err own_machines_add(struct own_machines *all, const struct core_id *id, const char *name);
// `mine rm`. NOT_FOUND, and errors of the disk: then it has ended until the next start.
CORE_MUST_USE enum core_err own_machines_remove(struct own_machines *all, const struct core_id *id);
// `invite --mine`: whoever joins with this token in the next ten minutes is added. LIMIT, and errors of the disk.
CORE_MUST_USE enum core_err own_machines_invite(struct own_machines *all, const struct core_hash *token);
// A member has joined by this peer's invitation.
void own_machines_admitted(struct own_machines *all, const struct core_hash *token, const struct core_id *id,
                           const char *name);
// `join --mine`: writes the first HOME/mine, with a signature for the inviting peer. Errors of the disk.
CORE_MUST_USE enum core_err own_machines_begin(const struct home *home, const struct core_key *key,
                                               const struct core_hash *mesh, const struct core_id *sponsor);

// MESSAGE_MINE. BAD_SIGNATURE.
CORE_MUST_USE enum core_err own_machines_told(struct own_machines *all, const struct core_id *from,
                                              const struct message_mine *m);
// The link to that member is down, maybe with what it was told last.
void own_machines_gone(struct own_machines *all, const struct core_id *id);
void own_machines_second(struct own_machines *all);

// In the form of docs/reference/json.md.
json_t *own_machines_json(const struct own_machines *all);

#endif
