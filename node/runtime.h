// Runtime shared by all parts of a peer: the loop's time, the event sink, the home's files, and worker threads for sums
// and for file access. Owned by struct node (node/daemon.h). Loop's thread; any thread may use `home`.
#ifndef NODE_RUNTIME_H
#define NODE_RUNTIME_H

#include <stdbool.h>
#include <stdint.h>

#include "core/event.h"
#include "core/standings.h"
#include "node/compute/worker.h"
#include "node/home/home.h"
#include "node/refusals.h"

struct runtime {
    pthread_t loop;   // the thread that runs the loop; unset where none does
    uint64_t now_ms;  // monotonic clock, at the event that the loop handles
    struct event_sink events;
    struct home home;
    struct refusals refusals;
    struct standings standings;  // node/home/standings_file.h
    struct inbox inbox;          // finished jobs of all threads
    struct worker sums, io;      // `sums`: sums and checks of received data; `io`: reads and writes files
    struct worker clients;       // reads and writes clients' files and pipes, which may take any time
    enum { NODE_UP, NODE_LEAVING, NODE_GOING, NODE_STOPPING } state;  // GOING: it is about to stop (vote_handover.h)
    // since when, and for which client session, the peer leaves the mesh
    uint64_t leave_since_ms, leave_session;
    bool
        owes_chunks;  // members of a group may lack its last results, so an orderly stop waits (node/group/pipelines.h)
    bool awaits_saves;  // Its jobs' lenders are saving through it, so an orderly stop waits (node/job/leader.c).
    struct {
        bool full;  // the disk refuses writes: this peer promises nothing until it accepts them again
        bool lost;  // the disk won't accept writes again: the peer ends
        bool looked_at;
        enum core_err err;
        uint32_t failures;  // failed tries in a row, other than for lack of space
        uint64_t retry_ms, look_ms;
        void (*failed)(void *context);  // called at each failure, before anything else is written; may be NULL
        void *context;
    } disk;
};

// Checks that the caller is on the loop's thread, which owns the peer's state.
void runtime_on_loop(const struct runtime *rt);

// Reports that a request was refused for a limit, as refusals_add says. Any thread.
void runtime_refused(struct runtime *rt, uint64_t most, const char *what, const char *remedy);

// Reports a failed write; `what` names what was to be written.
void runtime_disk_failed(struct runtime *rt, enum core_err err, const char *what);
// Writes also fail without open files. These tell the two causes apart, for reports.
bool runtime_disk_is_at_fault(const struct runtime *rt);
bool runtime_lacks_files(const struct runtime *rt);
// Once a second: retries a disk that refused writes. True: it accepts them again.
bool runtime_disk_retry(struct runtime *rt);
// Takes the result of such a try.
bool runtime_disk_tried(struct runtime *rt, enum core_err err);
// Call it once a second. Every 30 s `io` writes a test file to the home, to notice a disk that is lost.
void runtime_disk_look(struct runtime *rt);

#endif
