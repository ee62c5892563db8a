// Driver of one kind of work on a peer. tools/application.c has one row for each kind; the loop, and reports about the
// whole peer, call every row. A driver knows no other driver, and this file names none. Any function may be NULL: then
// the driver has nothing to do at that point. Loop's thread.
//
//   open -> start -> work, message, tick, second, .. -> stop (ends its threads) -> close
#ifndef NODE_DRIVER_H
#define NODE_DRIVER_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/frame.h"
#include "core/effect.h"
#include "core/message.h"
#include "runs/job.h"
#include "node/home/disk_space.h"

struct atlas_snapshot;
struct app;
struct buffer;
struct checks;
struct member_account;
struct account_question;
struct credit_rules;
struct link_event;
struct map_runs;
struct map_total;
struct metrics;
struct session;
struct work_list;
struct work_parts;

enum { DRIVERS_MAX = 24 };

// A verb of the control socket (docs/reference/json.md).
struct driver_verb {
    const char *name;
    void (*handle)(void *own, struct session *s);
};

// A frame of apps, programs that use libmycel (client/frames.def); node/control/app.h has the answers. Data is valid
// during the call.
struct driver_frame {
    enum frame_type type;
    void (*handle)(void *own, struct app *app, const struct client_frame *f);
};

// A new run, to be put to the vote of all members.
struct driver_proposal {
    bool changes;  // it replaces `from`, which goes on
    struct core_hash from;
    struct slice description;
    uint64_t made_ms;
};

// Runs of all kinds as files in the home: the driver stores what the protocol persists, and reads it back at a restart.
// One driver implements this for all.
struct driver_runs {
    void (*restore)(void *own);                                                // before the protocol starts
    enum core_err (*persist)(void *own, uint32_t kind, struct slice payload);  // EFFECT_PERSIST
    void (*keep)(void *own, const struct keep_request *request);               // EFFECT_KEEP
    // As peer_options says.
    void (*journal)(void *own, const struct core_hash *run, uint64_t from,
                    bool (*record)(void *to, uint32_t kind, struct slice payload), void *to);
    bool (*decision)(void *own, const struct core_hash *run, uint64_t height, struct slice *value,
                     struct slice *certificate);
    uint64_t (*decisions)(const void *own);  // number of decisions of all runs
    // a message that names the run was sent: its bytes
    void (*sent)(void *own, const struct core_hash *run, uint64_t bytes);
    void (*watch)(void *own);  // called after effects were performed
    void (*trim)(void *own);   // frees memory while the peer is idle
};

struct driver {
    const struct job_kind *kind;        // the kind of its jobs; NULL: it has none
    const struct driver_verb *verbs;    // ends with a row without a name
    const struct driver_frame *frames;  // ends with a row of type 0
    const enum message_type *messages;  // message types that only this driver reads; ends with 0
    uint32_t work_from;                 // its first number of EFFECT_WORK; the next driver's are higher
    size_t size;                        // size of its state, `own` below, which starts zeroed

    const struct credit_rules *credits;  // how the decisions of its runs credit members (node/runs/credits.h)
    const struct driver_runs *runs;      // NULL: another driver has them

    // All parts exist, but aren't open yet.
    void (*open)(void *own, struct work_parts *parts);
    void (*start)(void *own);  // the peer's protocol is running
    void (*stop)(void *own);
    void (*close)(void *own);

    // ---- its jobs ----
    // Can this peer take part in the described run? NULL: job_kind.valid decides.
    bool (*accepts)(const void *own, const void *spec);
    void (*work)(void *own, uint32_t what, struct slice payload);  // EFFECT_WORK
    // Votes of all members: `ends` tells whether they ended a run of any kind; `propose` puts a run to the vote.
    bool (*ends)(const void *own, const struct core_hash *run);
    // Jobs within a run, which users see as runs: finds an unfinished one by the first digits of its id; cancels one.
    bool (*find_inner)(const void *own, const char *digits, struct core_hash *id);
    void (*cancel_inner)(void *own, const struct core_hash *id);
    struct slice (*mirrors)(const void *own);  // that the stewards of a public mesh have voted for (core/mirrors.h)
    enum core_err (*propose)(void *own, const struct driver_proposal *p, struct core_hash *id);

    // ---- events ----
    // an error counts as a strike against `from`
    enum core_err (*message)(void *own, const struct core_id *from, const struct message *m);
    // In its place, for a driver that keeps the buffers of its messages' bulk.
    void (*bulk_message)(void *own, const struct core_id *from, const struct message *m, struct buffer *bulk);
    void (*linked)(void *own, const struct link_event *e);  // a link has come up
    // The link to `peer` is down, or a message to it was dropped for want of one. It also comes each second while a
    // pinned link is stalled (mesh/links.h). No message is lost then, and the work of jobs of ranks goes on.
    void (*gone)(void *own, const struct core_id *peer);
    // May a broadcast of one of its topics be passed on?
    bool (*cast_valid)(const struct core_id *origin, enum cast_topic topic, struct slice payload);
    void (*cast)(void *own, enum cast_topic topic, struct slice payload);  // a broadcast that is for no job
    void (*tick)(void *own);                                               // each turn of the loop
    uint64_t (*next_ms)(const void *own);                                  // latest time of the next tick
    void (*second)(void *own);
    void (*going)(void *own);            // the peer is about to stop in order, and can still send; called until it does
    int (*descriptor)(const void *own);  // that the loop waits for, too; -1: none
    void (*ready)(void *own);            // it can be read
    bool (*news)(void *own);             // true: there is news for waiting clients
    // Deletes some stored data of the kind `what`, to free disk space. False: there is none.
    bool (*give_up)(void *own, enum disk_spare what);
    void (*lending)(void *own);  // the owner has changed what the peer lends (node/lending.h)
    // Does it run work that would end with another share of the host (node/host_share.h)?
    bool (*needs_share)(const void *own);

    // ---- links between a steward and a guest, which never reach `linked` and `gone` ----
    // Such a link has come up or gone down: a guest's link on a steward, a steward's link on a guest.
    void (*public_link)(void *own, const struct core_id *id, bool is_up);
    // May the other end of such a link have this chunk or index? Unless a driver says so, the answer is "not found".
    bool (*offers)(void *own, const struct core_id *to, const struct core_hash *chunk_or_index);

    // ---- apps ----
    void (*cancelled)(void *own, struct app *app, uint64_t call);  // it wants no answer to the call any more
    void (*detached)(void *own, struct app *app);                  // it has ended

    // ---- reports ----
    void (*status)(void *own, json_t *status);
    void (*list_work)(void *own, struct work_list *l);  // adds its rows (node/look/work_list.h)
    void (*members)(void *own, json_t *rows);           // adds to the rows of the verb peers
    void (*add_credits)(void *own, json_t *credits);    // adds to the answer of the verb credits
    void (*metrics)(void *own, struct metrics *m);
    void (*checks)(void *own, struct checks *c);    // checks for `status` and `doctor`
    void (*findings)(void *own, struct checks *c);  // for `doctor` alone: they leave this peer's health as it is
    // Starts the trials for `findings` that haven't ended since then. True: one is still running.
    bool (*examines)(void *own, uint64_t since_ms);
    void (*lends)(void *own, struct writer *w);  // what it lends beside this peer's devices (node/look/map.c)
    // Adds what loops over arrays have sent from here (node/look/map_exchanges.h). `only`: this member's; NULL: all.
    void (*exchanges)(const void *own, const struct core_id *only, struct writer *list);
    uint32_t (*targets)(const void *own);  // of the devices that it lends to kernels (hip/user/formats/bundle.h)
    // The shards in its memory, as `status` lists them. `only`: those of this member; NULL: all.
    json_t *(*shards)(void *own, const struct core_id *only);
    json_t *(*arrays)(void *own, const struct core_id *only);       // the same for arrays that kernels change
    json_t *(*checkpoints)(void *own, const struct core_id *only);  // .. and for their checkpoints on its disk
    // A file that the live page offers to programs (docs/reference/json.md, HTTP); the caller frees `out->data`.
    enum core_err (*file)(void *own, const char *run, const char *name, struct writer *out);
    // Selects the runs whose data flows the map of the mesh shows: those that the request names, or with NULL all
    // active ones. False: the session has failed.
    bool (*find_flows)(void *own, struct session *s, struct map_runs *runs);
    enum core_err (*flows)(void *own, const struct map_runs *runs, struct atlas_snapshot *s);
    // Describes the selected run's total and names its contributors, if the run is this driver's.
    enum core_err (*total)(void *own, const struct map_runs *runs, struct map_total *t);
    // Adds what it knows of this peer's contribution to a total, as far as the asking member may read it.
    void (*account)(void *own, const struct account_question *q, struct member_account *c);
    // Describes the training that the request's `id` names (node/overview/overview.h). NULL: it isn't this driver's, or
    // the session has failed.
    json_t *(*training)(void *own, struct session *s);
    // Adds what it knows of this peer's part in the training with that key. Every member may read it.
    void (*training_part)(void *own, const uint8_t *key, json_t *part);
    // A page of the lines of this host's jobs (node/job/history.h). NULL: they can't be read.
    json_t *(*history)(void *own, uint64_t since_s, uint64_t position);
};

struct drivers {
    const struct driver *const *rows;
    uint32_t count;
    void *own[DRIVERS_MAX];
    const struct job_kind *kinds[DRIVERS_MAX];  // of the drivers that have jobs
    uint32_t kind_count;
    const struct driver_runs *runs;
    void *own_runs;  // state of the driver that `runs` belongs to
};

// Runs `call`, with `row` and `own` set, for each driver that has `hook`.
#define DRIVERS_EACH(drivers, hook, call)                \
    for (uint32_t i_ = 0; i_ < (drivers)->count; i_++) { \
        const struct driver *row = (drivers)->rows[i_];  \
        void *own = (drivers)->own[i_];                  \
        if (row->hook) call;                             \
    }

// NO_MEMORY.
CORE_MUST_USE enum core_err drivers_open(struct drivers *d, const struct driver *const *rows, struct work_parts *parts);
void drivers_close(struct drivers *d);
void drivers_free(struct drivers *d);  // after everything that may hold a session's state
bool drivers_accept(const struct drivers *d, const struct job_kind *kind, const void *spec);
bool drivers_end(const struct drivers *d, const struct core_hash *run);
bool drivers_find_inner(const struct drivers *d, const char *digits, struct core_hash *id);
void drivers_cancel_inner(const struct drivers *d, const struct core_hash *id);
// UNSUPPORTED: no driver has `propose`.
CORE_MUST_USE enum core_err drivers_propose(const struct drivers *d, const struct driver_proposal *p,
                                            struct core_hash *id);
void drivers_work(const struct drivers *d, uint32_t what, struct slice payload);
// Index of the driver that reads such messages; `count`: none.
uint32_t drivers_reader(const struct drivers *d, enum message_type type);
bool drivers_verb(const struct drivers *d, struct session *s, const char *verb);  // false: no verb has that name
uint64_t drivers_next_ms(const struct drivers *d);
struct slice drivers_mirrors(const struct drivers *d);
void drivers_going(const struct drivers *d);
bool drivers_news(const struct drivers *d);

#endif
