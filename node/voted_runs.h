// Runs that the council votes on: their kind, and the functions with which the council names and continues them. The
// driver of that kind sets work_parts.voted_runs; without one, the council ends other jobs only. Loop's thread.
#ifndef NODE_VOTED_RUNS_H
#define NODE_VOTED_RUNS_H

#include <jansson.h>

#include "runs/job.h"

struct runs;
struct session;

struct voted_runs {
    const struct job_kind *kind;
    // The id of the described run, and its name as a new string. NULL: the description is invalid.
    json_t *(*identify)(struct slice description, struct core_hash *run);
    // Starts the described run from the last state of the ended run `from`. NOT_FOUND: this peer lacks that state yet;
    // MALFORMED: the description doesn't continue `from`; errors of peer_run_start.
    enum core_err (*resume)(struct runs *runs, const struct core_hash *from, struct slice description);
    // Whether a run has this name, or an id that begins so.
    bool (*fits)(struct runs *runs, const char *text);
    // Finds the only such run; fails the session otherwise.
    bool (*find)(struct runs *runs, struct session *s, const char *text, struct core_hash *run);

    // ---- the runs of a public mesh, which are of another kind ----
    // The facts that voters need, with `name` (docs/reference/json.md). NULL: the description is invalid.
    json_t *(*public_plan)(struct slice description, uint32_t vouched);
    uint64_t (*public_rounds)(const struct job *job);  // number of closed rounds that this peer has
    // The serial of the last motion that the run has carried out. UINT64_MAX: it hasn't begun, or is finished.
    uint64_t (*public_motion_serial)(const struct job *job);
    bool (*public_is_void)(const struct job *job, uint64_t round);  // the run has gone back to before it
    bool (*public_may_change)(const struct job *job);               // its rules let a vote change rounds and deadline
    // Does this peer have all that a valid described run needs? If not, it fetches that, and the session reports the
    // progress or fails. Ask again until then; `is_first`: the session hasn't asked before.
    bool (*public_prepare)(struct runs *runs, struct session *s, struct slice description, bool is_first);
};

#endif
