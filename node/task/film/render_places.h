// File paths of a film inside the sandbox. A .blend file may refer to some files by absolute paths, such as
// /home/anna/wood.png. Then the sent folder contains the whole path, film/home/anna/wood.png, and the program sees all
// files, and the .blend, at their original paths. Files of the system where it runs aren't replaced, except for fonts,
// since texts are rendered with them. One thread.
#ifndef NODE_TASK_FILM_RENDER_PLACES_H
#define NODE_TASK_FILM_RENDER_PLACES_H

#include <stdbool.h>
#include <stddef.h>

#include "node/sandbox/sandbox.h"

enum { RENDER_PLACES_MAX = 64 };

struct render_places {
    struct sandbox_place list[RENDER_PLACES_MAX];
    size_t count;
};

// Can a file with that absolute path be shown there? Pure.
bool render_place_allowed(const char *path);
// Finds the paths at which content of the folder `sent`/film is shown. Others are left out; false: no memory.
bool render_places_find(struct render_places *p, const char *sent);
void render_places_free(struct render_places *p);

#endif
