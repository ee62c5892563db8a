// States of the disk with the home:
//
//   SOUND    -- a write fails, or the test every LOOK_MS -->        REFUSES
//   REFUSES  -- a try succeeds; there is one each second -->        SOUND
//   REFUSES  -- TRIES in a row fail, not for a shortage -->          LOST, and the peer ends
//
// A disk that hangs returns no error. Then the loop blocks, in the fsync of a vote or when it tests the disk itself
// because the last test hasn't returned in time. So the others consider the peer dead and replace its copies, and it
// returns when its disk does.
//
// Invariants:
//   1. the peer makes promises only in SOUND: otherwise it sends no vote, and announces no stored copy;
//   2. a full disk is never LOST, nor is one with a bad sector: damaged data is repaired (keep/scrub.c);
//   3. a peer whose disk is LOST ends without notice, as in a crash, which all others can handle: after a waiting time
//      they replace its copies. Its votes are on the disk. If it returns with an older disk, or only with its key, it
//      first asks the others for them (runs/ledger/chain/recall.c). If it went on running, it could neither vote nor
//      store anything, and every round would wait for it.
#include "node/runtime.h"

#include <stdlib.h>

#include "core/check.h"
#include "node/clock.h"
#include "node/open_files.h"

enum { RETRY_MS = 1000, TRIES = 10, LOOK_MS = 30000, TRY_BYTES = 4 << 20, LOOK_BYTES = 4 << 10 };

void runtime_on_loop(const struct runtime *rt)
{
    check(!rt->loop || pthread_equal(rt->loop, pthread_self()));
}

void runtime_refused(struct runtime *rt, uint64_t most, const char *what, const char *remedy)
{
    refusals_add(&rt->refusals, node_clock_ms(), most, what, remedy);
}

void runtime_disk_failed(struct runtime *rt, enum core_err err, const char *what)
{
    check(err && what);
    if (!rt->disk.full) {
        event_emit(&rt->events, err == CORE_ERR_NO_FILES ? "problem.files" : "disk.failed", EV_TEXT("what", what),
                   EV_TEXT("why", core_error_text(err)));
        rt->disk.retry_ms = rt->now_ms + RETRY_MS;
        rt->disk.failures = 0;
    }
    rt->disk.full = true;
    if (rt->disk.failed) rt->disk.failed(rt->disk.context);
    rt->disk.err = err;
}

bool runtime_disk_is_at_fault(const struct runtime *rt)
{
    return rt->disk.full && rt->disk.err != CORE_ERR_NO_FILES;
}

bool runtime_lacks_files(const struct runtime *rt)
{
    return (rt->disk.full && rt->disk.err == CORE_ERR_NO_FILES) || open_files_are_short();
}

bool runtime_disk_tried(struct runtime *rt, enum core_err err)
{
    if (!err) {
        rt->disk.full = false;
        event_emit(&rt->events, "disk.back", EV_TEXT("home", rt->home.path));
        return true;
    }
    rt->disk.err = err;
    rt->disk.failures = core_error_is_shortage(err) ? 0 : rt->disk.failures + 1;
    if (rt->disk.failures < TRIES || rt->disk.lost) return false;
    rt->disk.lost = true;
    event_emit(&rt->events, "disk.lost", EV_TEXT("home", rt->home.path), EV_TEXT("why", core_error_text(err)));
    return false;
}

// There is space again once a file larger than any vote can be written.
bool runtime_disk_retry(struct runtime *rt)
{
    if (!rt->disk.full || rt->now_ms < rt->disk.retry_ms) return false;
    rt->disk.retry_ms = rt->now_ms + RETRY_MS;
    return runtime_disk_tried(rt, home_try(&rt->home, "probe", TRY_BYTES));
}

// ---- looks ----

struct look_job {
    struct worker_job job;
    struct runtime *rt;
};

static void look_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    job->err = home_try(&((struct look_job *)job)->rt->home, "look", LOOK_BYTES);
}

static void look_done(struct worker_job *job)
{
    struct runtime *rt = ((struct look_job *)job)->rt;
    rt->disk.looked_at = false;
    // Lack of space is reported by the part that has something to write.
    if (job->err && job->err != CORE_ERR_INTERRUPTED && !core_error_is_shortage(job->err))
        runtime_disk_failed(rt, job->err, "a look at the home");
    free(job);
}

// If the peer went on running, it would count as a holder of its copies, though nobody can read them.
static void wait_for_disk(struct runtime *rt)
{
    event_emit(&rt->events, "disk.hangs", EV_TEXT("home", rt->home.path));
    const enum core_err err = home_try(&rt->home, "probe", LOOK_BYTES);
    if (err) runtime_disk_failed(rt, err, "a look at the home");
}

void runtime_disk_look(struct runtime *rt)
{
    if (rt->disk.full || rt->now_ms < rt->disk.look_ms) return;
    if (rt->disk.looked_at) {
        rt->disk.look_ms = rt->now_ms + LOOK_MS;
        wait_for_disk(rt);
        return;
    }
    struct look_job *j = calloc(1, sizeof *j);
    if (!j) return;
    j->job = (struct worker_job){.name = "look", .priority = JOB_NORMAL, .run = look_run, .done = look_done};
    j->rt = rt;
    rt->disk.looked_at = true;
    rt->disk.look_ms = rt->now_ms + LOOK_MS;
    worker_submit(&rt->io, &j->job);
}
