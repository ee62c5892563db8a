// Checks received frames of a film, makes thumbnails for the live page, and joins frames that were rendered in strips.
// One thread.
#ifndef TOOLS_TASK_RENDER_FRAME_H
#define TOOLS_TASK_RENDER_FRAME_H

#include "node/task/film/render.h"
#include "tools/task/task_result.h"

struct render_frames {
    const char *home;       // home of the peer whose page shows them
    const char *film, *to;  // to: output folder
    const char *strips;     // folder for strips of incomplete frames
    struct render_cut cut;  // division into strips, from the task
    uint32_t rows;          // rows of such a frame; 0: unknown
    uint64_t first, last, here;
    bool unseen;  // the peer has no page
};

// For struct task_watch; `context` is a struct render_frames.
void render_frame_name(void *context, uint64_t number, char *out);
const char *render_frame_look(void *context, const struct task_result *r, uint64_t number, const char *peer);

#endif
