// Peers of the local test lab, with their folders, processes and ports, for the command `lab`. HOME/lab/K is the home
// of peer K, from 1. One thread.
#ifndef TOOLS_LAB_LAB_H
#define TOOLS_LAB_LAB_H

#include "tools/cli/client.h"

enum { LAB_PEERS_MAX = 256 };

struct lab_peer {
    unsigned number;
    char home[HOME_PATH_SIZE];
    int pid;            // 0: no process
    unsigned port;      // 0: unknown
    unsigned host;      // 0: on the loopback
    unsigned http;      // port of its live page; 0: none, or unknown
    bool sees_all;      // it has listed every other as alive (lab_all_see_all)
    char id[65];        // "" while it doesn't answer
    const char *state;  // "up", "silent" (a process that doesn't answer), "down", "absent" (no such home)
};

struct lab_place;

// Gets the state of peer `number`; waits at most `patience_ms` for its answer.
void lab_look(struct lab_peer *peer, const char *home, unsigned number, int patience_ms);
// Number of peers: homes from 1 on without a gap.
unsigned lab_count(const char *home);
// A free port of 127.0.0.1; 0 if there is none.
unsigned lab_free_port(void);
// True when every peer is up and has listed every other one as alive; otherwise `why` names the first peer that is
// missing in another one's list. Doesn't ask a peer again once its list is complete.
bool lab_all_see_all(struct lab_peer *peers, unsigned count, char *why, size_t size);
// Prints the table, or the JSON object.
void lab_print(const struct output *out, const struct lab_place *place, const struct lab_peer *peers, unsigned count);
// Stops the running peers: first by a request to all of them, then by signals. False if some don't end.
bool lab_stop(const struct output *out, const struct lab_peer *peers, unsigned count);

#endif
