// List of all work that this peer knows: tasks, kernels, loops, Python's calls, groups and runs. `status`, `top` and
// the pages draw from it (docs/reference/json.md, work). Each driver adds its rows in its hook `list_work`, only while
// somebody looks. Loop's thread.
//
// Several drivers may report one piece of work, as when this peer leads a loop and also holds its shards. Reports with
// one id become one row: a report that is `partial` replaces nothing, and only adds hosts that the row lacks.
//
// The list has two forms. In the plain one, each job of a queue is a row. In the folded one, which people see, a long
// queue is one row that holds a list of its jobs.
#ifndef NODE_LOOK_WORK_LIST_H
#define NODE_LOOK_WORK_LIST_H

#include <jansson.h>

#include "core/bytes.h"
#include "core/sign.h"
#include "node/parts.h"

// These numbers are sent to other peers and never change.
enum work_item_kind {
    WORK_OF_TASK = 1,
    WORK_OF_KERNEL,
    WORK_OF_LOOP,
    WORK_OF_CALLS,
    WORK_OF_GROUP,
    WORK_OF_RUN,
    WORK_OF_RANKS,
    WORK_KINDS
};

enum work_item_state {
    WORK_RUNNING,
    WORK_WAITING,  // it needs something that it doesn't get
    WORK_PAUSED,
    WORK_IDLE,   // its program is connected, but asks for nothing
    WORK_READY,  // it has ended, and its results wait to be fetched
};

enum {
    WORK_RESTING_MAX = 100,  // rows that aren't running; further ones are only counted
    WORK_SHORT_QUEUE = 5,    // a queue with more jobs is long
    WORK_QUEUED_MAX = 2000,  // jobs within the rows of all long queues, so that the status fits a client's line
    WORK_HOSTS_MAX = 16,     // named in a row; further ones are only counted
    WORK_ID_SIZE = 8,        // bytes of a loop's or calls' id, and the beginning of every other
    WORK_TITLE_SIZE = 200,
    WORK_RECENT_MS = 3000,  // a host counts as working for so long after its latest result
};

// Texts may be any bytes. Whatever is unknown stays zero.
struct work_item {
    enum work_item_kind kind;
    struct slice id;
    bool partial;  // this peer only works for it, or has heard of it
    const struct core_id *owner;
    const char *title;
    enum work_item_state state;
    uint64_t created_s;
    uint64_t done, total, failed;  // in the kind's unit: parts, steps, calls, operations or rounds
    bool uncounted;                // this peer doesn't know `done`
    bool is_told;                  // it does although the report is partial
    double left_s;
    json_t *progress;            // of a training, as its overview has it; borrowed
    const char *cause, *remedy;  // of any state but RUNNING, as a clause each
    // The verb that cancels it, and the field for its id; NULL: this peer can't cancel it.
    const char *cancel_verb, *cancel_field;
};

struct work_list {
    const struct work_parts *parts;
    json_t *rows, *by_id;
    json_t *places;    // for each row that has any, an object with its hosts' ids as keys
    json_t *row;       // the latest one; NULL: it was only counted
    uint32_t resting;  // rows that aren't running, listed or not
    uint32_t resting_max;
    uint32_t unlisted;  // rows of which other members have told only the number
    uint32_t queued;    // towards WORK_QUEUED_MAX
    bool is_folded;
    bool has_long_queue;  // set by the queues' driver; without one, both forms are equal
};

// Asks all drivers. The caller releases the array; running work comes first, then the oldest.
json_t *work_list_json(const struct work_parts *p);
// Adds both forms to the peer's status.
void work_list_report(const struct work_parts *p, json_t *status);

// ---- for a list of one driver's work ----
struct work_list work_list_open(const struct work_parts *p, uint32_t resting_max);
json_t *work_list_finish(struct work_list *l);  // Returns the sorted rows. Only the list's counts stay valid.
uint32_t work_list_omitted(const struct work_list *l);

// ---- for drivers ----
json_t *work_list_find(const struct work_list *l, const uint8_t *id);  // NULL: it has no such row so far
void work_list_add(struct work_list *l, const struct work_item *item);
// A member works on the latest item: it runs `busy` of its parts, shards, calls or programs now, or 0 between two.
void work_list_host(struct work_list *l, const struct core_id *member, uint32_t busy);
// The same for one of a job's places. The places of a sweep add up, and while it has one, no report makes it wait.
void work_list_place(struct work_list *l, const struct core_id *member, uint32_t busy);
// Makes the latest item a sweep with these counts of jobs, which stay the caller's. NULL: it is none.
void work_list_sweep(struct work_list *l, json_t *counts);
// A driver with a long queue adds rows while there is room, and counts the rest by work_list_omit.
bool work_list_has_room(const struct work_list *l);
void work_list_omit(struct work_list *l, uint32_t count);
// Returns an empty list for the jobs of a long queue. work_list_add_queue takes it over, in the order of its rows.
struct work_list work_list_for_jobs(const struct work_list *l);
// The item counts jobs, and its `cause` is that of the `waiting` ones, also while others run.
void work_list_add_queue(struct work_list *l, const struct work_item *item, uint32_t waiting, struct work_list *jobs);
// The command line of a process of this machine, as a title; all users here can read it, too. "": it is gone.
void work_title_of_process(int32_t pid, char out[WORK_TITLE_SIZE]);

// ---- pure ----
int64_t work_row_time(const json_t *row, const char *key);  // in Unix seconds; 0: the row has none
const char *work_kind_name(enum work_item_kind kind);       // NULL: there is no such kind
enum work_item_kind work_kind_of(const char *name);         // 0: there is none

#endif
