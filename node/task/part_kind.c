// Kinds of a task's parts that run in the sandbox: a program that starts for each part, a film's frame, or a kernel's
// batch. A kind may keep a session, a process that makes one part after the other; a part without one runs its own
// program.
//
//   take --> make (the part's thread) --> let          second, end: for sessions that no part holds
#include <stdio.h>
#include <string.h>

#include "node/home/self.h"
#include "node/task/film/blender_session.h"
#include "node/task/kernel/kernel_batch.h"
#include "node/task/kernel/kernel_session.h"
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
     .take = blender_session_take,
     .make = blender_session_make,
     .let = blender_session_let,
     .second = blender_session_second,
     .end = blender_session_end},
    {.is_lent = lends_programs,
     .is_for = is_kernel,
     .take = kernel_session_take,
     .make = kernel_batch_run,
     .let = kernel_session_let,
     .second = kernel_session_second,
     .stop = kernel_session_stop,
     .end = kernel_session_end},
    {.is_lent = lends_programs},
};
enum { PART_KINDS = sizeof part_kinds / sizeof *part_kinds };

const struct part_kind *part_kind_of(struct slice program)
{
    const struct part_kind *kind = part_kinds;
    while (kind->is_for && !kind->is_for(program)) kind++;
    return kind;
}

void part_kinds_second(struct tasks *all)
{
    for (size_t i = 0; i < PART_KINDS; i++)
        if (part_kinds[i].second) part_kinds[i].second(all);
}

void part_kinds_stop(struct tasks *all)
{
    for (size_t i = 0; i < PART_KINDS; i++)
        if (part_kinds[i].stop) part_kinds[i].stop(all);
}

bool part_kinds_end(struct tasks *all, const struct task *t)
{
    bool any = false;
    for (size_t i = 0; i < PART_KINDS; i++) any |= part_kinds[i].end && part_kinds[i].end(all, t);
    return any;
}
