// Built-in parts: code of mycel itself, so that any peer may run them. A task requests one by the first word of its
// program. No machine has programs of these names.
//
//   mycel:nothing {}           does nothing, to measure the overhead of tasks (mycel bench tasks)
//   mycel:hash {}              BLAKE2b-256 of a file
//   mycel:evaluate MODEL {}    loss over a file; the model is sent along (llm/node/evaluate/model_sent.h)
//   mycel:embed MODEL {}       vector of a text, by a model
//   mycel:score MODEL {}       right answers to test rows (llm/model/answer/exact_match.h)
//
// A vector is stored like a program's output. The other results fit into `size` and `object`, and nothing is stored for
// them:
//   hash       bytes read; the hash
//   evaluate   tokens that count for the loss; the sum of their losses in nats, an IEEE double, and 24 bytes of 0
//   score      rows; u64 those answered rightly, u64 those that don't fit the model, and 16 bytes of 0
// If a part failed, `code` has the reason. Pure; any thread.
#ifndef RUNS_TASK_BUILTIN_H
#define RUNS_TASK_BUILTIN_H

#include "runs/task/result.h"

struct job;

enum task_builtin {
    TASK_BUILTIN_NONE,
    TASK_BUILTIN_HASH,
    TASK_BUILTIN_EVALUATE,
    TASK_BUILTIN_EMBED,
    TASK_BUILTIN_NOTHING,
    TASK_BUILTIN_SCORE,
    TASK_BUILTINS
};

// The built-in that a task's program requests; NONE: it is an ordinary program.
enum task_builtin task_builtin_of(struct slice program);
// The same, but only for built-ins with their result in `size` and `object`; else NONE.
enum task_builtin task_builtin_telling(struct slice program);
// Its word in a program; its name for people: "hash".
const char *task_builtin_word(enum task_builtin what);
const char *task_builtin_name(enum task_builtin what);
// Does a part end sooner than other peers hear of it? Then the peer that gives the task begins at once.
bool task_builtin_is_light(enum task_builtin what);
// Is a model sent along?
bool task_builtin_has_model(enum task_builtin what);
// The built-in with this name, or NONE.
enum task_builtin task_builtin_named(const char *name);

// Errors that would occur on every peer, as a part's exit status.
enum task_builtin_fault {
    TASK_FAULT_NO_FILE = 1,
    TASK_FAULT_SHORT,
    TASK_FAULT_NOT_FINITE,
    TASK_FAULT_TEXT,
    TASK_FAULT_NO_ROWS,
    TASK_FAULT_LONG
};
const char *task_builtin_fault_text(uint32_t code);

// Combined result of some parts.
struct task_sum {
    uint32_t parts;  // number of parts included; if 0, all other fields are 0
    uint64_t size;
    struct core_hash hash;
    double loss;            // sum over the tokens
    uint64_t right, unfit;  // of `size` rows
};

// Converts one part's result to a result's `object`, and back; a failed part has `parts` 0.
struct core_hash task_sum_object(enum task_builtin what, const struct task_sum *sum);
struct task_sum task_sum_read(enum task_builtin what, const struct task_part_result *r);

// Combines all results of a task in a tree that depends only on the parts' numbers: the left half of `count` parts is
// the largest power of two below it (RFC 9162). So the bits are the same for any workers and any order.
struct task_sum task_total(const struct job *job);
// The same for results that the caller has; `at` returns that of a part.
struct task_sum task_sum_tree(enum task_builtin what, uint32_t first, uint32_t count,
                              struct task_sum (*at)(const void *context, uint32_t part), const void *context);

#endif
