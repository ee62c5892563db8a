// Connection of a program to its peer: calls of many threads over one session of frames (client/frames.def). It is
// opened with the first call that needs it, and again after the peer was restarted.
//
// No thread belongs to the library. Of the threads that wait for answers one reads for all (`reading`): it hands each
// answer to its call, wakes the others, and leaves the reading to one of them once it has its own.
//
//   call:  call_begin (question sent) -> call_next, for each answer -> call_end
//   an answer with the error FRAME_MORE has followers; the first without is the last
//
// A call that ends before its last answer sends CANCEL, and what still arrives for it is thrown away.
//
// Add a call to the library:
//   1. its question and answers in client/frames.def;
//   2. its function in client/mycel.h, written with connection_ask (one answer), or the three above;
//   3. the peer's half: a row in `frames` of a driver (node/driver.h), which answers by node/control/app.h.
#ifndef CLIENT_CONNECTION_H
#define CLIENT_CONNECTION_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "client/frame.h"
#include "client/home_path.h"
#include "client/mycel.h"

enum { CONNECTION_FILES_MAX = 16, NO_LIMIT_MS = -1 };

// An answer, or a frame that the peer sent unasked, with the memory that it views. Free it by answer_free.
struct answer {
    struct answer *next;
    struct client_frame frame;  // `data` is there, also if it came as a file
    int file;                   // of frames that take one; -1: none, or taken over
    uint8_t *bytes, *data;
};

struct answers {
    struct answer *first, *last;
};

// One question of a thread; lies on its stack.
struct call {
    struct call *next;
    uint64_t number;
    unsigned cancels;  // of mycel_cancel before this call
    struct answers answers;
    bool ended;  // its last answer has arrived
    bool lost;   // so has the connection's end
};

// A subscription, for client/messages.c.
struct topic {
    struct topic *next;
    bool requests;
    char name[];
};

struct mycel {
    pthread_mutex_t
        lock;  // of everything below but `output`, `input` and `files`, which belong to who writes and reads
    pthread_cond_t news;
    struct mycel *next;  // of this process (client/process.h)
    char home[HOME_PATH_SIZE];
    int fd;             // the session; -1: none
    uint64_t sessions;  // opened so far
    bool reading, writing, connecting;
    uint64_t calls_made;
    struct call *calls;
    struct answers pushed;  // frames that came unasked
    uint32_t pushed_count;
    struct topic *topics;
    uint64_t topics_session, credits_session;  // sessions in which the peer knows them
    uint32_t credits;                          // messages that the peer may still send
    uint8_t *output, *input;
    size_t input_used;
    int files[CONNECTION_FILES_MAX];  // came with frames that aren't complete yet
    uint32_t file_count;
    struct mycel_collection *collections;  // open ones, and closed ones whose shards the peer may still ask for
    uint32_t collections_made;
    // ---- mycel_cancel, without the lock ----
    int wake;  // can be read once it was called
    atomic_uint cancels;
    uint32_t sleepers;  // threads that wait for `wake`: the last one to leave clears it
};

// A wait that mycel_cancel ends, for a thread without the lock: `wake` becomes readable.
void connection_sleep(struct mycel *m);
void connection_awake(struct mycel *m);

// Sends the question `f`, whose `call` this sets. `file` goes along (-1: none); data that is too large for a frame goes
// as a file of its own. All errors are explained.
CORE_MUST_USE int call_begin(struct mycel *m, struct call *c, struct client_frame *f, int file);
// The next answer; an error in it is returned and explained. `timeout_ms`: NO_LIMIT_MS waits without one.
CORE_MUST_USE int call_next(struct mycel *m, struct call *c, int timeout_ms, struct answer **out);
void call_end(struct mycel *m, struct call *c);

// A question with one answer. `out` may be NULL.
CORE_MUST_USE int connection_ask(struct mycel *m, struct client_frame *f, int timeout_ms, struct answer **out);
// Sends a frame that has no answer. `session`: the one that it is about, as `sessions` counts them; once that is over
// nothing is sent. 0: any, also a new one.
CORE_MUST_USE int connection_tell(struct mycel *m, uint64_t session, struct client_frame *f, int file);
// Waits for a frame of the peer's own accord.
CORE_MUST_USE int connection_pushed(struct mycel *m, int timeout_ms, struct answer **out);
void answer_free(struct answer *a);

// Opens the session, unless there is one. `session` gets its number, as `sessions` counts them, unless it is NULL.
CORE_MUST_USE int connection_open(struct mycel *m, uint64_t *session);
// Explains why the peer can't be reached.
int connection_refused(const struct mycel *m, enum core_err err);
// Forgets everything that belongs to the parent process, whose connection goes on: for a forked child.
void connection_forked(struct mycel *m);
// Initializes `news`, whose waits end by the monotonic clock.
void connection_make_news(struct mycel *m);

#endif
