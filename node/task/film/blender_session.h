// A Blender process that renders a peer's frames of a film one after the other, so that it starts and reads the scene
// only once.
//
//   tmp/numbers   receives a frame's number ..
//   tmp/made      .. and returns it when the frame is written: files/ then has the part's result
//
//   READY (renders a frame, or waits for the next) -> LEFT: it got no frame for BLENDER_SESSION_IDLE_MS, the next frame
//   is of another film, a frame took too long, or the process ended, as it does when a frame fails; its folder is
//   deleted after the process has ended
//
// Loop's thread, except for blender_session_make.
#ifndef NODE_TASK_FILM_BLENDER_SESSION_H
#define NODE_TASK_FILM_BLENDER_SESSION_H

#include <stdbool.h>

#include "core/error.h"

struct task;
struct task_part;
struct tasks;

enum { BLENDER_SESSION_IDLE_MS = 10000 };

// Gets the session for this frame until blender_session_let; NULL: none is possible now, and the part runs its own
// program.
void *blender_session_take(struct task_part *p);
void blender_session_let(void *session);
// Renders the frame, and writes it and Blender's output into the part's folder. Errors as sandbox_run. The part's
// thread.
CORE_MUST_USE enum core_err blender_session_make(void *session, struct task_part *p);
void blender_session_second(struct tasks *all);
// The task has ended. True: there is still a Blender process that may read its files.
bool blender_session_end(struct tasks *all, const struct task *t);

#endif
