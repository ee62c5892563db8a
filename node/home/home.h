// A home: the folder of one peer. Its files, its lock, and the only function for replacing a file, which leaves a
// complete file even after a crash (temporary file, fsync, rename, fsync of the folder).
//
//   HOME/lock             flock'd while a process runs this peer; names it and its machine (node/home/lock.h)
//   HOME/flags            that process's id, and the flags of its start (tools/running_flags.h)
//   HOME/socket           the control socket, if another of its places can't be used (client/control.h)
//   HOME/key              this peer's key (mesh/identity); its mode must be 0600 or stricter
//   HOME/charter          the mesh's signed charter
//   HOME/certificate      this peer's certificate
//   HOME/card             a steward's card (mesh/identity/card.h)
//   HOME/roster           the replacements of a public mesh's stewards (mesh/identity/roster.h)
//   HOME/members          member records last known, so that a restarted peer finds its mesh
//   HOME/forgotten        members that `peers forget` took off that list (gossip/forget.h)
//   HOME/hint             new addresses of a member, until it is reached (node/net/address_hint.h)
//   HOME/incarnation      u64, grows at every start
//   HOME/made             the time of its own creation, which is wrong in a copy (node/home/clone_check.h)
//   HOME/invitations      open invitations with the uses left
//   HOME/revocations      signed revocations
//   HOME/heirs            members that admit others if the founder is lost (mesh/identity/heirs.h)
//   HOME/mine             the other machines of this peer's owner (node/own_machines.h)
//   HOME/seeds, ..        files of a cluster (node/home/cluster_home.h)
//   HOME/personal         empty; it marks the home of `up --personal` (tools/cluster/personal.h)
//   HOME/borrowers        the keys that names in --lend-to are bound to (node/borrowers.h)
//   HOME/shut-out         members that this founder or sponsor has excluded by itself (node/council/council_shut.c)
//   HOME/settings         listen address, name, advertised addresses: text, key=value
//   HOME/network          the same for values without a flag: bulk port, a pause, the line's speed
//                         (node/home/settings.c)
//   HOME/log, log.1       output of a detached peer, and the log before (node/home/log_file.h)
//   HOME/job-logs/ID      the records of jobs (node/job/records.h)
//   HOME/spools/HOST      the uncollected unattended jobs (python/mycel/_ranks/_spool/_state.py)
//   HOME/deleted-spools/  tombstones of other members' spools (node/job/spool/spools.h)
//   HOME/job-ssh/NAME     links to those, by the names that ssh knows (tools/job/ssh.c)
//   HOME/shell-history    of the shells in jobs, a file for each project (python/mycel/_ranks/_access/_history.py)
//   HOME/job-history/     in a cluster, the jobs that have run here (node/job/history_log.h)
//   HOME/rates            measured rates of the devices: JSON (node/compute/rates.h)
//   HOME/models/NAME      a pretrained model, by its name (llm/node/models/models.h)
//   HOME/serve            the served models, and the API's address (llm/node/serve/serving.h)
//   HOME/persons          hashes of persons' keys for the API, and who has asked how much
//                         (llm/node/serve/http/person_keys.h)
//   HOME/read/            prompt cache of served models, encrypted (llm/node/inference/prompt_cache.h)
//   HOME/held             model files cached for other members (llm/node/models/peer_model_cache.h)
//   HOME/general/MODEL    its answers to general questions (llm/node/train/lesson/general_answers.h)
//   HOME/documents/       embeddings of documents (llm/node/documents/embedding_files.h)
//   HOME/data/NAME.*      texts of this peer's user (llm/node/documents/named_texts.h)
//   HOME/offers/, offered this peer's offers with their logs, and other members' (node/steps/offers.h)
//   HOME/runs/RUN/        a run: journal, old decisions (node/home/old_decisions.h), parameters, inner states and
//                         updates (llm/node/models/snapshot.h), its end (llm/node/models/finished_runs.h)
//   HOME/runs/forgotten   jobs removed from this peer (node/runs/removed_runs.h); counted: credits from them
//                         (node/runs/credits.h)
//   HOME/public/          public runs' leases on objects, and a guest's seals (llm/node/public/leases.h)
//   HOME/tasks/           other members' running programs (node/task/tasks.h); only spools outlast a start
//   HOME/variables/       values of --env of this peer's tasks (node/task/variables.c)
//   HOME/after            succeeded tasks that waiting ones come after (node/task/task_after.c)
//   HOME/checkpoints/     of members' loops over arrays (node/task/workers/warm_keeper.h)
//   HOME/task-logs/       output and results that commands have fetched (tools/task/task_record.h)
//   HOME/store/           chunks and objects by hash; shelves/ has the members' inventories (node/store/inventories.h),
//                         absent their owners' absences, partial/ marks of incomplete copies
//
// Any thread may write files, since each write is atomic; opening and closing belong to the process's main thread.
#ifndef NODE_HOME_HOME_H
#define NODE_HOME_HOME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/home_path.h"
#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"

struct home {
    char path[HOME_PATH_SIZE];  // absolute
    int lock;                   // descriptor of the lock file, -1: not held
    struct home_lease *lease;   // renews the lock on a network disk; else NULL
};

// Creates the folder (mode 0700) and its parents. CORE_ERR_EXISTS: it contains a peer's key. After a CORE_ERR_IO of
// this function, or of those that open a home, errno has details.
CORE_MUST_USE enum core_err home_create(const char *path);
// Opens a home and locks it. CORE_ERR_NOT_FOUND: there is no peer in it; IN_USE: another process runs it.
CORE_MUST_USE enum core_err home_open(struct home *h, const char *path);
// As home_open, for a folder that doesn't hold a peer yet (init, join).
CORE_MUST_USE enum core_err home_open_new(struct home *h, const char *path);
void home_close(struct home *h);
// The pid that holds the lock of the home at `path`; 0: none, or one of another machine (node/home/lock.h).
int home_holder(const char *path);
// State letter of a process, as in /proc/PID/stat ('T' and 't': stopped); '?': unreadable.
char home_process_state(int pid);
// Is the process's first thread ready to run, but gets no processor? If it is ready, this watches it for 0.2 s.
bool home_process_is_starved(int pid);

// Creates missing folders above HOME/name. CORE_ERR_NO_SPACE, CORE_ERR_IO.
CORE_MUST_USE enum core_err home_make_folders(const struct home *h, const char *name);
// Replaces HOME/name by `data` in one step: after a crash there is the old file or the new one, never a part.
// `name` may contain folders, which are created. CORE_ERR_NO_SPACE, CORE_ERR_IO.
CORE_MUST_USE enum core_err home_write(const struct home *h, const char *name, struct slice data);
// The same for several pieces in order, so that large states needn't be copied.
CORE_MUST_USE enum core_err home_write_parts(const struct home *h, const char *name, const struct slice *parts,
                                             size_t count);
// The same in steps, so that the disk already writes while the caller computes the rest. After home_make returned OK,
// call _write for any positions, then _end with the first error so far, or OK. _end returns that error or its own, and
// in that case leaves no file behind.
struct home_making {
    int fd;
    char path[HOME_PATH_SIZE + 256];
};
CORE_MUST_USE enum core_err home_make(const struct home *h, const char *name, struct home_making *m);
CORE_MUST_USE enum core_err home_make_write(struct home_making *m, uint64_t at, struct slice data);
CORE_MUST_USE enum core_err home_make_end(struct home_making *m, enum core_err err);
// Reads a whole file into malloc'd memory, which the caller frees. CORE_ERR_NOT_FOUND, TOO_LARGE above `limit` bytes.
CORE_MUST_USE enum core_err home_read(const struct home *h, const char *name, size_t limit, uint8_t **data,
                                      size_t *size);
// Tests whether the home can be used: it must still be the folder that was opened, and `size` bytes written to
// HOME/name must be readable from disk. Leaves no file. CORE_ERR_NOT_FOUND, NO_SPACE, NO_MEMORY, IO.
CORE_MUST_USE enum core_err home_try(const struct home *h, const char *name, size_t size);
// Path of HOME/name.
void home_file(const struct home *h, const char *name, char out[HOME_PATH_SIZE + 256]);
bool home_has(const struct home *h, const char *name);
// Removes the file HOME/name, which may be missing.
void home_remove(const struct home *h, const char *name);

// ---- runs ----
// Names, relative to the home, of a run's folder and of a file in it: at most RUN_FILE_NAME bytes.
enum { RUN_FILE_NAME = 160, SNAPSHOT_HEAD = 256 };  // SNAPSHOT_HEAD: bytes before the parameters in a params- file
void run_folder_name(char out[RUN_FILE_NAME], const struct core_hash *run);
void run_file_name(char out[RUN_FILE_NAME], const struct core_hash *run, const char *file);

#endif
