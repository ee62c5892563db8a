// Kinds of a task's parts that run in the sandbox: a program that starts for each part, a film's frame, or a kernel's
// batch. The latter two are calls of a worker (workers/warm_worker.h).
#include <stdio.h>
#include <string.h>

#include "node/home/self.h"
#include "node/task/film/blender_frame.h"
#include "node/task/kernel/kernel_batch.h"
#include "node/task/tasks.h"

static bool lends_programs(const struct node_options *o)
{
    return o->lends_tasks;
}

static bool lends_films(const struct node_options *o)
{
    return o->lends_render;
}

static bool is_film(struct slice program)
{
    struct render_film film;
    return render_film_read(program, &film);
}

static bool is_kernel(struct slice program)
{
    return strcmp((const char *)program.data, TASK_KERNEL_WORD) == 0;
}

static bool film_has_whole_paths(struct slice program)
{
    struct render_film film;
    return render_film_read(program, &film) && film.file[0] == '/';
}

static void film_lacks(const struct tasks *all, struct slice program, char why[TASK_WHY_SIZE])
{
    struct render_film film;
    if (!render_film_read(program, &film)) return;
    if (strcmp(film.version, all->blender.version) != 0)
        snprintf(why, TASK_WHY_SIZE, "has Blender %s, and this film is made by %s",
                 all->blender.version[0] ? all->blender.version : "unknown version", film.version);
    else if (!all->blender.computes[film.device])
        snprintf(why, TASK_WHY_SIZE, "lends no GPU for %s", render_device_names[film.device]);
}

// The last one takes any program.
static const struct part_kind part_kinds[] = {
    {.whole = true,
     .is_lent = lends_films,
     .is_for = is_film,
     .lacks = film_lacks,
     .whole_paths = film_has_whole_paths,
     .begin = blender_frame_begin,
     .make = blender_frame_make},
    {.is_lent = lends_programs, .is_for = is_kernel, .begin = kernel_batch_begin, .make = kernel_batch_make},
    {.is_lent = lends_programs},
};

const struct part_kind *part_kind_of(struct slice program)
{
    const struct part_kind *kind = part_kinds;
    while (kind->is_for && !kind->is_for(program)) kind++;
    return kind;
}
