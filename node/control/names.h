// Lookup of members and other things by name, id or the first digits of an id. Loop's thread.
#ifndef NODE_CONTROL_NAMES_H
#define NODE_CONTROL_NAMES_H

#include "core/hash.h"
#include "core/sign.h"
#include "node/control/control_server.h"
#include "node/control/digits.h"

struct peer;
struct self;

enum { MEMBER_LABEL_SIZE = 72, HOST_ID_SIZE = 13 };

// A member's name, or its id's first 8 digits. `out` holds 64 bytes.
const char *member_name(const struct peer *peer, const struct core_id *id, char out[64]);
// Does another living member have that member's name?
bool member_has_namesake(const struct peer *peer, const struct core_id *id);
// Its name, with the first digits of its id if it has a namesake: "lab3#4f1c".
const char *member_label(const struct peer *peer, const struct core_id *id, char out[MEMBER_LABEL_SIZE]);
// Is this mesh a cluster, and does the member's certificate make it an administrator?
bool member_is_administrator(const struct peer *peer, const struct self *self, const struct core_id *id);
// The digits that the peers of one host have in common, until it restarts.
const char *host_id_text(const struct core_hash *host, char out[HOST_ID_SIZE]);
// Finds a member by name, id or unique prefix of one; fails the session otherwise. Absent members count, so that
// nobody gets another's permissions by taking its name while its machine is off.
bool member_resolve(const struct peer *peer, struct session *s, const char *text, struct core_id *out);
// The same for commands that ask the member, and permit nothing: of several, it takes the only living one. A machine
// that was set up again has a new key, but keeps its name. A member of another release fails the session.
bool member_resolve_living(const struct peer *peer, struct session *s, const char *text, struct core_id *out);

// A member of another release counts as dead, but it runs. So a message gives these in place of a dead member's cause
// and remedy, which may be to give its work up.
#define OTHER_RELEASE_CAUSE  "runs another release of mycel"
#define OTHER_RELEASE_REMEDY "give both machines the same release, as 'mycel status' says"
bool member_has_other_release(const struct peer *peer, const struct core_id *id);

// ---- anything that has an id and a name ----
// How well a text matches a candidate: the best matches exclude the others.
enum fit { FIT_NOT, FIT_BEGINS, FIT_NAME, FIT_ID };
enum fit name_fit(const char *text, const void *id, size_t size, const char *name);
// The best matches so far.
struct fitting {
    enum fit best;
    uint32_t count;
    struct digits_list list;
};
// Does the candidate belong to the best matches?
bool name_fits(struct fitting *f, enum fit fit, const char *text, const void *id, size_t size, const char *name);

struct gossip_member;
// May the member's results run code in this machine's programs? A closed lab's keys are all this user's.
bool member_is_trusted(const struct self *self, const struct gossip_member *m);
// A cluster needs neither its founder nor people's peers, which lend nothing, so their absence is no failure.
bool member_is_optional(const struct self *self, const struct gossip_member *m);

#endif
