// Processes of one task of a batch job: its ephemeral peer, with a home on the node's own disk, and its command. Both
// are children that get SIGTERM when this process ends, however it does. Functions that return an exit status have
// printed the error if it isn't 0. One thread.
#ifndef TOOLS_CLUSTER_BATCH_PEER_H
#define TOOLS_CLUSTER_BATCH_PEER_H

#include <sys/types.h>

#include "client/mycel.h"
#include "node/sandbox/sandbox.h"
#include "tools/cluster/batch.h"
#include "tools/cluster/file.h"

struct batch_child {
    pid_t pid;   // 0: not started, or ended
    bool group;  // it leads a process group
    int status;  // once it has ended; 128 + the number of a signal
};

struct batch_peer {
    struct call *call;
    const struct batch *job;
    char folder[HOME_PATH_SIZE - 32];  // holds the home; "": not made
    char shown[SANDBOX_FOLDER_SIZE];   // a further --lend-folder; "": none
    struct batch_child process;
    struct mycel *mesh;           // connection to the peer; NULL: it hasn't started
    char host[ADDRESS_TEXT_MAX];  // the address at which other nodes reach this one
};

// From here on SIGTERM, SIGINT and SIGHUP are only noted.
void batch_catch_signals(void);
int batch_signal(void);       // the first one that came; 0: none
void batch_nap(uint32_t ms);  // a signal ends it

// Starts a program of the PATH. `log`: a descriptor for its output; -1: it has this process's.
int batch_child_start(const struct call *call, struct batch_child *c, char *const *words, int log);
bool batch_child_runs(struct batch_child *c);
// Sends the signal, and SIGKILL after `patience_ms`. Returns once it has ended.
void batch_child_end(struct batch_child *c, int signal, uint32_t patience_ms);

// A port that is free, as is the next one; 0: none was found.
uint16_t batch_free_port(void);

// Makes the folder, and its "home" the call's home.
int batch_peer_open(struct batch_peer *p, struct call *call, const struct batch *job);
// Lends the folder to tasks: writable, else read-only, else not, as the rules of node/sandbox/shown.h allow.
void batch_peer_show(struct batch_peer *p, const char *folder);
// Founds a mesh for this job, and forgets its founder.
int batch_peer_found(const struct batch_peer *p, struct cluster_file *file);
// Starts the peer as a member of the file's cluster, and waits until it answers. `seed`: its addresses are added to the
// file's seeds.
int batch_peer_start(struct batch_peer *p, struct cluster_file *file, bool seed);
// Reports that the peer has ended by itself, with the end of its log.
int batch_peer_lost(const struct batch_peer *p);
// Ends the peer by SIGTERM, so that it leaves, or by SIGINT; deletes the folder.
void batch_peer_close(struct batch_peer *p, int signal);

#endif
