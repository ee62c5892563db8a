// Runs an untrusted program so that it can reach only its own folder and what is lent to it: through bubblewrap, in its
// own namespaces, without privileges, and within limits. If that isn't possible, nothing is run, except in a closed
// lab (unconfined.h). docs/lending.md says what the sandbox protects, and what it doesn't. Worker threads.
//
//   FOLDER/files   the program's working folder with its input; the program sees it as /task
//   FOLDER/tmp     seen as /tmp and /dev/shm
//   FOLDER/root    optional, and emptied at the start: a writable / beneath all mounts, in place of a read-only one
//   FOLDER/out, err   its output
//   FOLDER/../tools, cache   optional, and shared with its neighbours: SANDBOX_TOOLS, read-only, and SANDBOX_CACHE
//
// A *persistent* sandbox finds `root` and `tmp` as it has left them, with their modes and times.
#ifndef NODE_SANDBOX_SANDBOX_H
#define NODE_SANDBOX_SANDBOX_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/error.h"
#include "node/sandbox/reach.h"

enum {
    SANDBOX_CPUS = 1024,
    SANDBOX_PCI_SIZE = 16,
    SANDBOX_INSTANCE_SIZE = 41,
    SANDBOX_GPUS_MAX = 64,  // all of a machine: ROCm needs the files of each
    SANDBOX_HOST_NAME_SIZE = 64,
};

#define SANDBOX_OFFER "/offer"
#define SANDBOX_TOOLS "/.mycel/tools"
#define SANDBOX_CACHE "/.mycel/cache"
// The only entry of a peer's folder `tasks` that outlasts its restart, with the folders of persistent sandboxes.
#define SANDBOX_PERSISTENT_FOLDER "spools"
// The variable with the name of the peer that runs a part.
#define SANDBOX_WORKER "MYCEL_WORKER"

struct sandbox_limits {
    uint64_t memory_bytes, disk_bytes;  // for all processes together
    uint32_t processes;                 // including threads
    uint32_t seconds;
    uint32_t cpus;  // the first so many cpus of those that the calling thread may use; 0: all
};

// The processors and the GPUs that a program gets alone.
struct sandbox_affinity {
    uint64_t cpus[SANDBOX_CPUS / 64];  // bitmap of the kernel's numbers
    // their PCI addresses, "0000:3b:00.0,0000:3c:00.0"; "": all that sandbox_order.gpus allows
    char gpu[SANDBOX_GPUS_MAX * SANDBOX_PCI_SIZE];
    // for the caller, who sets CUDA_VISIBLE_DEVICES: the ids of those that are instances of MIG
    char instances[SANDBOX_GPUS_MAX * SANDBOX_INSTANCE_SIZE];
    bool needs_no_gpu;  // for the caller, who then clears sandbox_order.gpus
};

// An entry in `sent`, and the additional path at which the program sees it.
struct sandbox_place {
    char *name, *at;
};

struct sandbox_order {
    const char *folder;  // absolute path; files/ and tmp/ must exist
    const char *sent;    // a folder whose files the program can read, but not change; NULL: none
    const char *const *sent_names;
    size_t sent_count;
    const struct sandbox_place *places;
    size_t place_count;
    const char *const *words;  // program and arguments; ends with NULL
    const char *worker;        // the value of SANDBOX_WORKER; NULL: none. Only a sandbox made by this process sets it
    const char *host_name;     // of small letters, digits and dashes; NULL: "mycel". Not for reused sandboxes
    struct sandbox_limits limits;
    const struct sandbox_affinity *affinity;  // NULL: the first `limits.cpus` processors, and all GPUs
    bool gpus;                                // the program may use this machine's GPUs
    struct held_gpus *held;                   // .. but not these (held_gpus.h); may be NULL
    bool offer;                               // it has SANDBOX_OFFER, an empty folder in memory
    bool has_tools;  // it has SANDBOX_TOOLS and SANDBOX_CACHE; the latter counts as its disk. Not with `fuse_mounts`
    bool own;        // the program is this peer's owner's, and gets more processor time than others'
    bool dedicated;  // the machine is there for such programs: they have normal priority
    bool is_persistent;                 // it may also sync their disk. Not with `has_tools` or `fuse_mounts`
    bool maps_sparsely;                 // it maps far more than it uses, so only the memory that it uses is limited
    const struct sandbox_reach *reach;  // NULL: none
    const char *fuse_mounts;            // paths that the program serves itself (fuse_mounts.h); NULL: none
    uint32_t job_address;               // only with these: that of its device (job_device.h); 0: it has none
    const _Atomic bool *cancelled;      // may be NULL
    const _Atomic bool *warned;         // the same, but SIGTERM comes first, as at the time limit
    _Atomic uint64_t *used_bytes;       // gets its memory at each look, unless a holder runs it; may be NULL
    int asker;          // a socket that ends the program when its other end closes, and takes the bytes below; 0: none
    int lease;          // a timer that ends the program (lease.h); 0: none
    uint32_t reuse_ms;  // the age up to which a sandbox made for it serves further programs (reused.h); 0: 5 s
};

// All processes of a frozen program are stopped. One that computes all the same, woken by a timer, ends as LATE.
// SANDBOX_WARN acts as sandbox_order.warned. SANDBOX_HELD begins a packet whose rest replaces the list of `held`.
enum { SANDBOX_FREEZE = 'F', SANDBOX_THAW = 'T', SANDBOX_WARN = 'W', SANDBOX_HELD = 'H' };

enum sandbox_how {
    SANDBOX_ENDED,   // it ended by itself: `code`
    SANDBOX_LATE,    // it exceeded its time limit, and got SIGTERM before SIGKILL; ..
    SANDBOX_MEMORY,  // .. or another limit
    SANDBOX_DISK,
    SANDBOX_CANCELLED,  // by the peer, or by the end of its lease
};

struct sandbox_end {
    enum sandbox_how how;
    uint32_t code;               // exit status; from 128 on: the signal that ended it
    uint64_t memory_bytes;       // the most that its processes were seen to have together; 0: it ended before a look
    bool was_apart;              // it has had the entries of its folders, but never the folders themselves (reused.h)
    char why[SANDBOX_WHY_SIZE];  // REFUSED: why there is no sandbox; otherwise why control groups can't hold it, or ""
};

// REFUSED: nothing was run, since no sandbox is possible; FAILED: none with this reach; IO, NO_MEMORY.
CORE_MUST_USE enum core_err sandbox_run(const struct sandbox_order *order, struct sandbox_end *end);
// Can programs be sandboxed here? Runs one that does nothing, in `folder` (created and removed). `why` as above.
CORE_MUST_USE enum core_err sandbox_try(const char *folder, char why[SANDBOX_WHY_SIZE]);
// The same with a FUSE mount. `why` continues a sentence that begins with this machine's name; "": it has worked.
// True: it has also had an overlay (overlay.h).
bool sandbox_try_mount(const char *folder, const _Atomic bool *cancelled, char why[SANDBOX_WHY_SIZE]);

// Runs a short program and gets its output; `said` ends with a zero byte. The folder is created, and stays.
CORE_MUST_USE enum core_err sandbox_ask(const char *folder, const char *const *words, bool gpus, char *said,
                                        size_t size, char why[SANDBOX_WHY_SIZE]);

// Does this machine have the program in a folder that a sandbox shows?
bool sandbox_has_program(const char *name);
// Does a sandbox, with GPUs or without, show this machine's file at the same path? The path must have no links.
bool sandbox_shows(const char *path, bool gpus);

#endif
