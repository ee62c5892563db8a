// Requests of members to a run: to enter, leave, pause, resume or cancel it. They are broadcast again and again until
// the job's decisions have granted them. Pure; the state belongs to the run's job.
#ifndef RUNS_RUN_REQUESTS_H
#define RUNS_RUN_REQUESTS_H

#include "core/effect.h"
#include "runs/members.h"

enum run_state { RUN_RUNNING = 1, RUN_PAUSED = 2, RUN_DONE = 3, RUN_CANCELLED = 4 };
const char *run_state_name(enum run_state state);
// Can a command lead from one state to the other?
bool run_state_may_follow(enum run_state from, enum run_state to);

// TOPIC_ENTER: a request to take part from the next manifest on, or to leave with it. The weight RUN_ENTER_IDLE has a
// special meaning: a member that leaves with it gives nothing to the round in progress either, and isn't waited for. A
// member that sends it without leaving rests: it stays a member and votes, but gives nothing until it sends another
// weight.
struct run_enter {
    struct core_hash run;
    struct core_id id;
    struct core_hash host;
    uint64_t site;
    int32_t at[TREE_AXES];
    uint64_t height;  // the head that the author knew: a later request of the same peer replaces earlier ones
    uint32_t weight;
    bool dialable;
    bool leaving;
};

// TOPIC_RUN_COMMAND
enum run_command_kind { RUN_PAUSE = 1, RUN_RESUME = 2, RUN_CANCEL = 3 };
enum { RUN_COMMAND_HEIGHTS = 4 };

struct run_command {
    struct core_hash run;
    struct core_id author;
    uint64_t height;  // the head that the author knew: the command is void once the run is RUN_COMMAND_HEIGHTS further
    enum run_command_kind kind;
};

enum { RUN_ENTER_IDLE = TREE_WEIGHT_MAX };
enum { RUN_ENTER_LIMIT = 256, RUN_COMMAND_LIMIT = 256 };  // bytes

void run_enter_encode(struct writer *w, struct run_enter *e, const struct core_key *key);
CORE_MUST_USE enum core_err run_enter_decode(struct slice bytes, struct run_enter *e);
void run_command_encode(struct writer *w, struct run_command *c, const struct core_key *key);
CORE_MUST_USE enum core_err run_command_decode(struct slice bytes, struct run_command *c);

struct run_requests {
    struct {
        struct run_enter enter;
        uint64_t heard_ms;
        bool used;
    } enters[RUN_MEMBERS_MAX];
    bool idle;               // some member was idle (run_requests_idle)
    uint64_t next_enter_ms;  // when this peer's own request is repeated
    struct run_command command;
    bool commanded, command_mine;
    uint64_t next_command_ms;
};

void run_requests_enter_heard(struct run_requests *w, const struct run_enter *enter, uint64_t now_ms);
// The last request heard from a peer; NULL: none.
const struct run_enter *run_requests_of(const struct run_requests *w, const struct core_id *id);
// The member gives nothing, since it leaves or rests.
bool run_requests_idle(const struct run_requests *w, const struct core_id *id);
bool run_requests_rests(const struct run_requests *w, const struct core_id *id);
// The request at place i, if it is recent enough to be granted; else NULL.
const struct run_enter *run_requests_at(const struct run_requests *w, uint32_t i, uint64_t now_ms);

void run_requests_command_heard(struct run_requests *w, const struct run_command *command, bool mine, uint64_t now_ms);
// Gets the state that a member's command asks for, if the run can change to it from `state`.
bool run_requests_state(const struct run_requests *w, enum run_state state, enum run_state *wanted);
// Repeats this peer's command until it is done or void, since a broadcast can be lost.
void run_requests_command_repeat(struct run_requests *w, enum run_state state, uint64_t height,
                                 const struct core_key *key, uint64_t now_ms, struct outbox *out);

enum { RUN_REQUESTS_REPEAT_MS = 2000, RUN_REQUESTS_OLD_MS = 15000 };

#endif
