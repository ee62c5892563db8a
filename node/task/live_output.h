// Live output: the running parts of a task, and what they have written so far. The peer that made the task polls its
// workers while a client wants that, so it costs nothing otherwise, and workers keep no state. Loop's thread.
//
//   maker                                                 worker
//   OUTPUT_ASK: the task, the wanted parts, cursors  -->  dropped unless the sender made the task
//                                                    <--  OUTPUT_TELL: a piece for each running part (output_pieces.h)
//
// A worker has one open question at a time. Pieces end with a line, unless that is longer than a message has room for.
// If a part runs twice at a time, the client gets the output of one run, and the other's from its start if the first
// vanishes.
#ifndef NODE_TASK_LIVE_OUTPUT_H
#define NODE_TASK_LIVE_OUTPUT_H

#include <jansson.h>

#include "core/message.h"

struct session;
struct task_ref;
struct tasks;

// The parts whose output is wanted; LIVE_PART + p for the part p alone.
enum { LIVE_NONE, LIVE_ALL, LIVE_PART };

struct live_output;

// Sends {"output": ..} lines to the session until it is closed. NULL: no memory.
struct live_output *live_output_open(struct tasks *all, struct session *s, uint64_t wanted);
void live_output_close(struct live_output *live);  // accepts NULL
// Asks the workers that are due. True: each has given all that it has, or has had its time; of a cancelled task: all
// its programs have ended, too.
bool live_output_poll(struct live_output *live, const struct task_ref *ref);
// The running parts, by the workers' last answers: [{part, state, peer, peer_id, start_ms, seconds}].
json_t *live_output_running_json(const struct live_output *live);
// Is the part among them? An entry has the number that it has in its queue.
bool live_output_has_part(const struct live_output *live, uint32_t part);
// OUTPUT_ASK or OUTPUT_TELL. MALFORMED.
CORE_MUST_USE enum core_err live_output_message(struct tasks *all, const struct core_id *from, const struct message *m);

#endif
