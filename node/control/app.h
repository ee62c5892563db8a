// Apps: programs that use the mesh through libmycel. They are control sessions that exchange frames (client/frames.def)
// in place of lines, after the verb `connect`. Frames about the program's memory and the mesh's members are answered
// here, all others by the driver whose table `frames` has them (node/driver.h). Loop's thread.
//
// The answer of a call may come at any later time: keep the program's `serial`, find it again by app_find, and
// send the answer with the call's number. Each call gets exactly one last answer, unless the program cancels it or
// ends.
#ifndef NODE_CONTROL_APP_H
#define NODE_CONTROL_APP_H

#include <stdbool.h>
#include <stdint.h>

#include "client/frame.h"
#include "client/mycel.h"

enum { APP_FILES_MAX = 16 };

struct control_server;
struct session;
struct work_parts;

struct app {
    const struct work_parts *parts;
    struct session *session;
    uint64_t serial;   // the session's
    char program[32];  // as the system names it, for the log and for errors
    int32_t pid;
    int files[APP_FILES_MAX];  // came with frames that aren't complete yet
    uint32_t file_count;
    int file;  // during the handler of a frame that takes a FILE; it is closed afterwards
    struct app_memory *memory;
    uint32_t regions;
};

// Memory that a program shares (mycel_alloc). Other processes may change it at any time: read each value once.
struct app_memory {
    struct app_memory *next;
    uint64_t region;
    uint8_t *data;
    uint64_t size;
    uint32_t holders;  // 1 for the program, and one for each operation under way
};

// The verb: {"verb":"connect","version":N} is answered by {"connected":V}, the lower version of both ends.
void verb_connect(const struct work_parts *p, struct session *s);
// NULL: the program has ended.
struct app *app_find(struct control_server *server, uint64_t serial);

// Sends a frame; `f->call` and `f->error` (0, or FRAME_MORE) are the caller's. Data of any size: it is copied.
void app_send(struct app *a, struct client_frame *f);
// The same for a frame that takes a FILE, which this closes.
void app_send_file(struct app *a, struct client_frame *f, int file);
// The last answer of a call that has no values.
void app_done(struct app *a, uint64_t call);
// The last answer of a call that failed: a sentence that says what failed and what to do.
__attribute__((format(printf, 4, 5))) void app_fail(struct app *a, uint64_t call, enum mycel_error err,
                                                    const char *format, ...);

// Memory of the program for an operation, until app_memory_release, also if the program ends meanwhile. `data` gets
// the place that the frame named. NULL: the program has shared no such place.
struct app_memory *app_memory(struct app *a, uint64_t region, uint64_t offset, uint64_t bytes, uint8_t **data);
void app_memory_hold(struct app_memory *memory);  // once more
void app_memory_release(struct app_memory *memory);

#endif
