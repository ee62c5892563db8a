// Rendering tasks: the exact program for a film, so that the peer that creates a task and the peers that lend
// themselves for rendering agree. Blender runs without a window and without the file's scripts, with one frame for each
// part:
//
//   blender -b --disable-autoexec -noaudio FILE.blend -o /task/frame-###### -F PNG -x 1 .. -- VERSION CUT {}
//
// FILE is in film/, a folder sent with the task; or it has an absolute path, if all sent files are shown at their
// original paths (render_places.h). Every frame must be rendered by Blender VERSION. For GPUs, a script selects all of
// one type and fails if there is none, so all frames are rendered by the same type of device.
//
// CUT, "21/4": from frame 21 on, each frame is rendered in 4 strips, so that several peers share one frame. Part 21 is
// the lowest strip of frame 21, part 25 that of frame 22. A strip is a picture of the frame's size, black outside the
// strip. "0/1": no frame is cut.
//
// Pure; any thread.
#ifndef NODE_TASK_FILM_RENDER_H
#define NODE_TASK_FILM_RENDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"

enum { RENDER_WORDS = 21, RENDER_VERSION_SIZE = 24, RENDER_CUT_SIZE = 32, RENDER_STRIPS_MAX = 256 };

// Devices for Cycles; GPU types have Cycles' own names.
enum render_device { RENDER_CPU, RENDER_CUDA, RENDER_OPTIX, RENDER_HIP, RENDER_DEVICES };
extern const char *const render_device_names[RENDER_DEVICES];

#define RENDER_WHOLE_FRAMES "0/1"

struct render_film {
    const char *file, *version, *cut;
    enum render_device device;
};

struct render_cut {
    uint64_t first;   // first cut frame
    uint32_t strips;  // 1: all frames are whole
};

// Content of a part: `strip` of `strips`, from the bottom.
struct render_part {
    uint64_t frame;
    uint32_t strip, strips;
};

// Writes pointers into the arguments and constants, followed by NULL. Returns their number.
size_t render_words(const char *words[RENDER_WORDS + 1], const struct render_film *f);
// The same for a worker that renders many parts (blender_frame.h). It ends with an exit status if one fails.
void render_many_words(const char *words[RENDER_WORDS + 1], const struct render_film *f);
void render_cut_write(char out[RENDER_CUT_SIZE], const struct render_cut *cut);
bool render_cut_read(const char *text, struct render_cut *cut);
// The content of the part with that number.
struct render_part render_part_of(const struct render_cut *cut, uint64_t number);
// Title of the task for the user: "render ring.blend, frames 1-48". False: the program doesn't render a film.
bool render_title(struct slice program, uint64_t first, uint32_t parts, char *out, size_t size);
// Parses a task's program, with pointers into it; false: it doesn't render a film.
bool render_film_read(struct slice program, struct render_film *out);
// Extracts "3.4.1" from the output of `blender --version`. False: the output has another form.
bool render_version_read(const char *said, char version[RENDER_VERSION_SIZE]);
// Is `a` older (-1), the same (0) or newer (1) than `b`, compared number by number?
int render_version_compare(const char *a, const char *b);

#endif
