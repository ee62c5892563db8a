// Placement of a lab's peers: all on this machine's loopback, or spread over hosts made of network namespaces. The
// choice is stored in HOME/lab/hosts and stays the same while the lab exists. One thread.
#ifndef TOOLS_LAB_LAB_PLACE_H
#define TOOLS_LAB_LAB_PLACE_H

#include "tools/lab/hosts_verbs.h"

enum { LAB_ADDRESS_SIZE = 32 };

struct lab_place {
    char tag[HOSTS_TAG_SIZE];
    struct hosts_options hosts;  // count 0: loopback
};

// Reads the placement of the lab in `home`; default: loopback.
void lab_place_read(struct lab_place *place, const char *home);
// Applies the call's --hosts and limits: checks them against an existing lab of `peers` peers, creates missing hosts,
// changes their limits, and stores the settings. Returns an exit status, after printing an error.
int lab_place_make(struct lab_place *place, const struct call *call, unsigned peers);
// The host of peer `number`, from 1; 0 on loopback. Peers are assigned to the hosts in turn.
unsigned lab_place_host(const struct lab_place *place, unsigned number);
// Its network for spawn_start_in, to be closed by the caller; -1 on loopback.
int lab_place_network(const struct lab_place *place, unsigned number);
// The address on which peer `number` listens: a free port of 127.0.0.1, or its host's address.
char *lab_place_listen(char out[LAB_ADDRESS_SIZE], const struct lab_place *place, unsigned number);

#endif
