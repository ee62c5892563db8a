// Verbs of the control socket (docs/reference/json.md) that don't belong to a kind of work, one function each. A verb
// reads its request, queries the parts passed to it, and prints; long work runs elsewhere. The table in verbs.c selects
// the parts. Loop's thread.
#ifndef NODE_CONTROL_VERBS_H
#define NODE_CONTROL_VERBS_H

#include <stdint.h>

#include "core/message.h"
#include "node/control/control_server.h"

struct devices;
struct work_parts;

struct runtime;

// Ends the session with CORE_ERR_LIMIT, and reports the refusal (runtime_refused).
void verb_refuse(struct runtime *rt, struct session *s, uint64_t most, const char *what, const char *remedy);

// For control_server_open; `context` is the struct work_parts.
void verbs_handle(void *context, struct session *s, const char *verb);

// ---- verbs about the whole peer ----
void verb_status(const struct work_parts *p, struct session *s);
void verb_peers(const struct work_parts *p, struct session *s);
void verb_invite(const struct work_parts *p, struct session *s);
void verb_read_hint(const struct work_parts *p, struct session *s);  // `join` has written HOME/hint
void verb_rename(const struct work_parts *p, struct session *s);
void verb_lend(const struct work_parts *p, struct session *s);
void verb_mine(const struct work_parts *p, struct session *s);
void verb_peers_forget(const struct work_parts *p, struct session *s);
void leave_begin(const struct work_parts *p);  // as verb_leave, without a client
void verb_leave(const struct work_parts *p, struct session *s);
void verb_down(const struct work_parts *p, struct session *s);

// ---- verbs_doctor.c ----
struct doctors {
    const struct work_parts *parts;
    struct doctor_state *first;  // commands that collect answers
};
void verb_doctor(struct doctors *all, struct session *s);
// Handles a peer's answer to a question of `doctor`. MALFORMED.
CORE_MUST_USE enum core_err doctor_told(struct doctors *all, const struct core_id *from, const struct message *m);

// ---- verbs about some parts ----
void verb_hw(struct devices *all, const char *name, struct session *s);

#endif
