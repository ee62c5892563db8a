// Bytes of a group: its decided values, and the heads of the DATA messages of an operation. Pure; any thread.
//
// Decided value: u8 1 | u64 height | u64 last | u8 state | u8 error | u64 waited | members (runs/members.h), then for
// each member: u64 life, u8 programs, (u64 number, u16 rank) ..
#ifndef RUNS_GROUP_VALUE_H
#define RUNS_GROUP_VALUE_H

#include "runs/group/group_job.h"

struct group_member {
    struct run_member of;  // `silent`: no decider. `absent`: operations in a row that went on without it
    uint64_t life;         // drawn at each start of the peer
    uint32_t program_count;
    struct group_program programs[GROUP_PROGRAMS_MAX];
};

// An epoch: the state after a decision.
struct group_epoch {
    uint64_t height;
    uint64_t last;         // the last operation that counts as done: the next one is last + 1
    enum run_state state;  // RUN_RUNNING, or how the group ended
    enum group_error error;
    uint64_t waited;  // slots whose vectors the next operation has; later ones wait for all members with programs
    uint32_t count;
    struct group_member members[RUN_MEMBERS_MAX];  // ascending by slot
};

void group_epoch_write(struct writer *w, const struct group_epoch *e);
// For untrusted bytes. Checks what a value must fulfil by itself.
bool group_epoch_read(struct slice value, struct group_epoch *e);
uint64_t group_epoch_programs(const struct group_epoch *e);  // slots of the members with programs
uint32_t group_epoch_size(const struct group_epoch *e);      // programs
const struct group_member *group_epoch_find(const struct group_epoch *e, const struct core_id *id);  // NULL: no member

// An operation as its members agree on it: the proof of a GRID or RESULT.
struct group_head {
    struct group_call call;
    uint64_t set;      // slots whose vectors or bytes it has
    uint64_t differs;  // for GROUP_MISMATCH
    enum group_error error;
    uint32_t counted;
    uint32_t bits_one, bits_all;
    uint64_t bytes;         // of the GRID; of the whole RESULT
    struct core_hash hash;  // of the RESULT, if it is hashed
    uint8_t programs[REDUCE_SLOTS];
    uint64_t part[REDUCE_SLOTS];  // group_call.bytes
};
enum { GROUP_HEAD_LIMIT = 1024 };  // bytes

// The proof of a BEGIN: the call, and the size of its blob.
void group_call_write(struct writer *w, const struct group_call *call, uint64_t bytes);
bool group_call_read(struct slice bytes, struct group_call *call, uint64_t *size);
void group_head_write(struct writer *w, const struct group_head *h);
bool group_head_read(struct slice bytes, struct group_head *h);

// A peer's statement about itself (runs/statement.h), repeated until the epoch agrees with it. Its place is a time.
struct group_here {
    struct core_id id;  // author
    uint64_t place, life, heard_ms;
    bool leaves;           // it doesn't want to decide, either
    struct run_member at;  // its host, site, coordinates, line and whether it sums for others
    uint32_t program_count;
    struct group_program programs[GROUP_PROGRAMS_MAX];
};
void group_here_write(struct writer *w, const struct group_here *h);
bool group_here_read(struct slice body, struct group_here *h);

#endif
