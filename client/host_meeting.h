// Meeting of a group's ranks on one host, at which all get the same memory. It adds no operation and no wait: the
// group's own operations order its steps, so a rank on another host just stays away.
//
//   at the opening     rank 0 listens at an abstract socket, whose name is a hash of the group
//   after operation 1  the other ranks connect
//   after operation 2  rank 0 sends a sealed memfd to each connection of its own user
//   after operation 3  the others take it, if rank 0 is of their user
//
// One thread at a time.
#ifndef CLIENT_HOST_MEETING_H
#define CLIENT_HOST_MEETING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { HOST_MEETING_OPERATIONS = 3 };

struct host_meeting {
    uint8_t name[32];
    bool leads;
    size_t bytes;
    uint32_t operations;  // that have ended
    int socket;           // -1: none
    void *memory;         // zeroed at first; NULL: none yet, or none at all
};

void host_meeting_open(struct host_meeting *m, const uint8_t name[32], bool leads, size_t bytes);
void host_meeting_go_on(struct host_meeting *m);  // after each of the first HOST_MEETING_OPERATIONS
void host_meeting_close(struct host_meeting *m);

#endif
