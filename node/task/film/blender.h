// The Blender that a peer lends for films: its version, and the types of GPUs that it can use here, if they are lent.
// The peer itself compiles Blender's scripts once: otherwise, on systems that don't store compiled scripts, such as
// Debian, that takes half of each start.
#ifndef NODE_TASK_FILM_BLENDER_H
#define NODE_TASK_FILM_BLENDER_H

#include <stdbool.h>

#include "node/task/film/render.h"

enum { BLENDER_NAME_SIZE = 32 };

// Announced to others while the peer queries its Blender for the first time.
#define BLENDER_SOUGHT "Blender .."

struct blender {
    char version[RENDER_VERSION_SIZE];  // empty: none, or not lent
    bool computes[RENDER_DEVICES];
};

// Queries Blender in a sandbox whose folder is created and removed; takes some seconds. `scripts`: file for the
// compiled scripts. Any thread.
void blender_ask(struct blender *b, const char *folder, const char *scripts, bool gpus);
// Unpacks the scripts for a Blender that runs in that folder (sandbox.h). It also works without them, but slower. Any
// thread.
void blender_unpack(const char *scripts, const char *folder);
// Words before Blender's own, so that it finds the scripts; ends with NULL.
extern const char *const blender_with_scripts[];
// Writes the announced name, "Blender 3.4.1 CUDA OPTIX", and parses such a name; false: it isn't one. Pure.
void blender_name(const struct blender *b, char name[BLENDER_NAME_SIZE]);
bool blender_read(const char *name, struct blender *b);

#endif
