// A film's frame, as a call of a worker (warm_worker.h): Blender starts and reads the scene once for all frames of a
// task. The call is the part's number in digits, and the answer is empty. The worker's files/ then has the result.
#ifndef NODE_TASK_FILM_BLENDER_FRAME_H
#define NODE_TASK_FILM_BLENDER_FRAME_H

#include "node/task/tasks.h"

// The functions of struct part_kind. Without a worker, the part runs its own program.
void blender_frame_begin(struct task_part *p);
// Moves the frame and Blender's output into the part's folder.
CORE_MUST_USE enum core_err blender_frame_make(struct task_part *p);

#endif
