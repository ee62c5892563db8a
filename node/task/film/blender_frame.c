#include "node/task/film/blender_frame.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/file.h"
#include "node/task/workers/warm_worker.h"

enum { FIRST_WORDS = 2, COPY = 1 << 16, PATH_ROOM = TASKS_PATH + INPUT_NAME_MAX };

static const char *const said_names[2] = {"out", "err"};

static void inside(const char *folder, const char *name, char out[PATH_ROOM])
{
    snprintf(out, PATH_ROOM, "%s/%s", folder, name);
}

// On the worker's thread.
static enum core_err run_blender(struct warm_channel *c, const struct program_order *part, struct sandbox_end *end)
{
    const char *words[FIRST_WORDS + RENDER_WORDS + 1] = {blender_with_scripts[0], blender_with_scripts[1]};
    const char *folder = c->task->folder;
    char scripts[PATH_ROOM];
    struct render_film film;
    if (!render_film_read((struct slice){c->program.data, c->program.size}, &film)) return CORE_ERR_MALFORMED;
    render_many_words(words + FIRST_WORDS, &film);
    snprintf(scripts, sizeof scripts, "%.*s/scripts", (int)(strrchr(folder, '/') - folder), folder);
    blender_unpack(scripts, c->folder);
    struct program_order order = *part;
    order.words = words;
    order.whole_paths = film.file[0] == '/';
    return program_run(&order, end);
}

// ---- on the loop ----

static void answered(struct warm_channel *c, struct slice answer)
{
    (void)answer;
    part_finish(c->part);
}

static void ended(struct warm_channel *c)
{
    struct task_part *p = c->part;
    warm_worker_judge(c, p);
    if (p->end.how == SANDBOX_ENDED && !p->end.code) p->end.code = 1;  // it ended without the frame
    part_finish(p);
}

void blender_frame_begin(struct task_part *p)
{
    static const struct warm_user user = {.answered = answered, .ended = ended, .run = run_blender};
    char number[INPUT_NAME_MAX + 1];
    task_part_name(&p->task->inputs, p->first, 0, p->input_number, number);
    const struct warm_call call = {.pieces = {{(const uint8_t *)number, strlen(number)}}, .seconds = p->seconds};
    if (warm_worker_borrow(p, &p->task->run, &user))
        warm_worker_call(p->worker, &call);
    else
        part_finish(p);
}

// ---- on the part's thread ----

// Copies its output since the last frame.
static void take_said(struct warm_channel *f, const struct task_part *p, int which)
{
    static const int flags = O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW;
    char path[PATH_ROOM], buffer[COPY];
    inside(f->folder, said_names[which], path);
    const int from = open(path, O_RDONLY | O_CLOEXEC);
    inside(p->folder, said_names[which], path);
    const int to = open(path, flags, 0600);
    for (ssize_t n; from >= 0 && to >= 0 && (n = pread(from, buffer, sizeof buffer, (off_t)f->reported[which])) > 0;) {
        f->reported[which] += (uint64_t)n;
        if (file_write(to, (struct slice){(const uint8_t *)buffer, (size_t)n})) break;
    }
    if (from >= 0) close(from);
    if (to >= 0) close(to);
}

static bool was_sent(const struct task *t, const char *name)
{
    for (uint32_t i = 0; i < t->inputs.sent_count; i++)
        if (strcmp(t->inputs.sent[i].name, name) == 0) return true;
    return false;
}

static enum core_err take_files(const struct warm_channel *f, const struct task_part *p)
{
    char files[PATH_ROOM], from[PATH_ROOM + NAME_MAX], to[PATH_ROOM + NAME_MAX];
    enum core_err err = CORE_ERR_OK;
    inside(f->folder, "files", files);
    DIR *dir = opendir(files);
    if (!dir) return core_error_from_errno(errno);
    for (const struct dirent *e = readdir(dir); e && !err; e = readdir(dir)) {
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0 || was_sent(f->task, e->d_name)) continue;
        snprintf(from, sizeof from, "%s/%s", files, e->d_name);
        snprintf(to, sizeof to, "%s/files/%s", p->folder, e->d_name);
        if (rename(from, to)) err = core_error_from_errno(errno);
    }
    closedir(dir);
    return err;
}

enum core_err blender_frame_make(struct task_part *p)
{
    for (int i = 0; i < 2; i++) take_said(p->worker, p, i);
    return p->end.how == SANDBOX_ENDED ? take_files(p->worker, p) : CORE_ERR_OK;
}
