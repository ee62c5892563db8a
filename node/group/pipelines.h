// Pipelines of this peer's groups with `ranks` (gossip/reduce/pipeline/pipeline.h). Most of their operations go
// that way, and the group's job only says who takes part. Loop's thread; a turn of the loop adds and
// copies small segments for about PIPELINES_TURN_US at most, and adders.h takes the large ones.
//
//   RUNNING --a program leaves or is late, the group ends, a member's END--> STOPPED
//   STOPPED --the group has no program here, and each member has its messages or is lost--> freed
//
// Invariants
//   1. A chunk begins once all programs of this peer have called it, and each call gets one answer, in order.
//   2. Only a program's own peer finds it late, so a slow connection never does.
#ifndef NODE_GROUP_PIPELINES_H
#define NODE_GROUP_PIPELINES_H

#include "gossip/reduce/pipeline/pipeline.h"
#include "node/group/groups.h"

enum { PIPELINES_TURN_US = 2000 };

struct pipeline_program {
    uint64_t app;                  // serial of its session
    uint64_t called, answered;     // numbers of chunks
    uint64_t calls[CHUNK_WINDOW];  // of frames, by chunk
    bool has_memory;
};

struct group_pipeline {
    struct group_pipeline *next;
    struct groups *all;
    struct group *group;  // NULL once its programs here have left
    struct core_hash run;
    struct chunk_pipeline *machine;
    uint64_t epoch;
    bool outlasts_drops;  // as its group's job

    struct core_id members[PIPELINE_MEMBERS_MAX];
    uint32_t slots[PIPELINE_MEMBERS_MAX];
    uint32_t member_count, self;
    uint64_t neighbours;  // members on this host

    struct buffer *memory;
    int file;  // of that memory; -1 once all programs have it
    struct pipeline_program programs[GROUP_PROGRAMS_MAX];
    uint32_t program_count;
    struct chunk_call calls[CHUNK_WINDOW];  // by chunk: the programs' calls as one
    uint64_t called;                        // chunks that some program has called

    enum group_error error;  // for the calls of chunks that never finish
    uint64_t operations;     // that have a result
    bool has_news;           // the machine may have work
    uint64_t flush_ms, look_ms;
    uint64_t waits_ms;    // since when a program has waited without an answer; 0: none does
    uint64_t awaited_ms;  // since when others have waited for a program here; 0: they don't
    uint64_t alone_ms;    // since when the deciders have lacked a quorum during a call; 0: they don't
    uint64_t stopped_ms;  // 0: it runs
};

// ---- pipelines.c ----
// Opens the pipeline of a group whose programs have all got their ranks, if it has one. False: no memory or files.
bool pipelines_open(struct groups *all, struct group *g, const struct job *job);
void pipelines_program_left(struct group *g);
void pipelines_message(struct groups *all, const struct core_id *from, const struct message *m, struct buffer *bulk);
void pipelines_link_changed(struct groups *all, const struct core_id *peer, bool is_up);
void pipelines_tick(struct groups *all);
uint64_t pipelines_next_ms(const struct groups *all);
void pipelines_close(struct groups *all);
// Begins, works on and answers the chunks that are ready, until `until_us` of node_clock_us.
void pipelines_advance(struct group_pipeline *q, uint64_t until_us);
uint64_t pipelines_awaited_slots(const struct group_pipeline *q);  // whose programs haven't called the oldest chunk

// ---- chunk_calls.c ----
void chunk_calls_attach(struct groups *all, struct app *app, const struct client_frame *f);  // GROUP_ATTACH
void chunk_calls_take(struct groups *all, struct app *app, const struct client_frame *f);    // GROUP_CHUNK
void chunk_calls_answer(struct group_pipeline *q);  // of the chunks that are finished, or never will be

#endif
