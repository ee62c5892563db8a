#include "node/task/film/blender_session.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "node/clock.h"
#include "node/runtime.h"
#include "node/task/program.h"
#include "node/task/tasks.h"

enum { FIRST_WORDS = 2, LOOK_MS = 250, LINE = 32, COPY = 1 << 16, PATH_ROOM = TASKS_PATH + INPUT_NAME_MAX };

struct blender_session {
    struct worker_job job;  // runs as long as Blender
    struct blender_session *next;
    struct task *task;
    char folder[TASKS_PATH], program[TASK_PROGRAM_MAX];
    struct render_film film;  // the film being rendered
    struct sandbox_limits limits;
    int numbers, made;
    off_t reported[2];      // position in its output up to which it was reported with earlier frames
    uint64_t idle_ms;       // since when it has been waiting for a frame
    bool used, left, over;  // over: the thread has finished
    _Atomic bool ended;     // valid after that:
    enum core_err err;
    struct sandbox_end end;
};

static const char *const said_names[2] = {"out", "err"};

static void inside(const char *folder, const char *name, char out[PATH_ROOM])
{
    snprintf(out, PATH_ROOM, "%s/%s", folder, name);
}

// ---- on the session's thread ----

static void film_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct blender_session *f = (struct blender_session *)job;
    const char *words[FIRST_WORDS + RENDER_WORDS + 1] = {blender_with_scripts[0], blender_with_scripts[1]};
    char scripts[PATH_ROOM];
    render_many_words(words + FIRST_WORDS, &f->film);
    snprintf(scripts, sizeof scripts, "%.*s/scripts", (int)(strrchr(f->task->folder, '/') - f->task->folder),
             f->task->folder);
    blender_unpack(scripts, f->folder);
    const struct program_order order = {.task = f->task,
                                        .folder = f->folder,
                                        .words = words,
                                        .whole_paths = f->film.file[0] == '/',
                                        .limits = f->limits,
                                        .cancelled = &job->cancelled};
    f->err = program_run(&order, &f->end);
    atomic_store(&f->ended, true);
    if (write(f->made, "\n", 1) < 0) return;  // the waiting side looks four times a second
}

// ---- a part's thread ----

// Waits until the frame's number has come back (`done`), or something else ends the wait.
static enum sandbox_how wait_for(struct blender_session *f, const struct task_part *p, const char *line, bool *done)
{
    const uint64_t end_ms = node_clock_ms() + p->seconds * UINT64_C(1000);
    char got[LINE + 1];
    for (;;) {
        struct pollfd made = {.fd = f->made, .events = POLLIN};
        if (poll(&made, 1, LOOK_MS) < 0 && errno != EINTR) return SANDBOX_CANCELLED;
        const ssize_t n = made.revents & POLLIN ? read(f->made, got, LINE) : 0;
        got[n > 0 ? n : 0] = 0;
        *done = strcmp(got, line) == 0;
        if (*done || atomic_load(&f->ended)) return SANDBOX_ENDED;
        if (atomic_load(&p->job.cancelled)) return SANDBOX_CANCELLED;
        if (node_clock_ms() >= end_ms) return SANDBOX_LATE;
    }
}

// Copies its output since the last frame.
static void take_said(struct blender_session *f, const struct task_part *p, int which)
{
    static const int flags = O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW;
    char path[PATH_ROOM], buffer[COPY];
    inside(f->folder, said_names[which], path);
    const int from = open(path, O_RDONLY | O_CLOEXEC);
    inside(p->folder, said_names[which], path);
    const int to = open(path, flags, 0600);
    for (ssize_t n; from >= 0 && to >= 0 && (n = pread(from, buffer, sizeof buffer, f->reported[which])) > 0;) {
        f->reported[which] += n;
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

static enum core_err take_files(const struct blender_session *f, const struct task_part *p)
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

enum core_err blender_session_make(void *session, struct task_part *p)
{
    struct blender_session *f = session;
    char name[INPUT_NAME_MAX + 1], line[LINE];
    bool done = false;
    const int size =
        snprintf(line, sizeof line, "%s\n", task_part_name(&f->task->inputs, p->first, 0, p->input_number, name));
    if (write(f->numbers, line, (size_t)size) != size) return CORE_ERR_IO;
    p->end = (struct sandbox_end){.how = wait_for(f, p, line, &done)};
    if (p->end.how == SANDBOX_ENDED && !done) {
        p->end = f->end;
        if (f->err) return f->err;
        if (p->end.how == SANDBOX_ENDED && !p->end.code) p->end.code = 1;  // it ended without the frame
    }
    if (p->end.how == SANDBOX_LATE || p->end.how == SANDBOX_CANCELLED) atomic_store(&f->job.cancelled, true);
    for (int i = 0; i < 2; i++) take_said(f, p, i);
    return p->end.how == SANDBOX_ENDED ? take_files(f, p) : CORE_ERR_OK;
}

// ---- on the loop ----

static void forget(struct blender_session *f)
{
    struct tasks *all = f->task->all;
    struct blender_session **link = &all->films;
    while (*link != f) link = &(*link)->next;
    *link = f->next;
    close(f->numbers);
    close(f->made);
    tasks_clear(all, f->folder);
    free(f);
}

static void leave(struct blender_session *f)
{
    f->left = true;
    atomic_store(&f->job.cancelled, true);
}

// Its process has ended, or never started.
static void film_done(struct worker_job *job)
{
    struct blender_session *f = (struct blender_session *)job;
    f->left = true;
    if (!atomic_load(&f->ended)) f->err = CORE_ERR_INTERRUPTED;
    atomic_store(&f->ended, true);
    f->over = true;
    if (!f->used) forget(f);
}

void blender_session_let(void *session)
{
    struct blender_session *f = session;
    f->used = false;
    f->idle_ms = f->task->all->rt->now_ms;
    if (atomic_load(&f->ended) || atomic_load(&f->job.cancelled)) f->left = true;
    if (f->over) forget(f);
}

static bool make_folder(struct blender_session *f)
{
    if (!program_make_folder(f->folder)) return false;
    f->numbers = program_make_pipe(f->folder, "tmp/numbers");
    f->made = program_make_pipe(f->folder, "tmp/made");
    return f->numbers >= 0 && f->made >= 0;
}

static struct blender_session *begin(const struct task_part *p)
{
    struct tasks *all = p->task->all;
    struct blender_session *f = calloc(1, sizeof *f);
    if (!f) return NULL;
    *f = (struct blender_session){.job = {.name = "film", .priority = JOB_NORMAL, .run = film_run, .done = film_done},
                                  .next = all->films,
                                  .task = p->task,
                                  .limits = p->limits,
                                  .numbers = -1,
                                  .made = -1};
    f->limits.seconds = TASK_SECONDS_MAX;  // each frame has its own limit
    memcpy(f->program, p->program.data, p->program.size);
    snprintf(f->folder, sizeof f->folder, "%s/film-%u", p->task->folder, ++all->folders);
    if (!render_film_read((struct slice){(const uint8_t *)f->program, p->program.size}, &f->film) || !make_folder(f) ||
        !tasks_thread(all, TASKS_FILM_THREAD)) {
        if (f->numbers >= 0) close(f->numbers);
        if (f->made >= 0) close(f->made);
        tasks_clear(all, f->folder);
        free(f);
        return NULL;
    }
    all->films = f;
    worker_submit(&all->threads[TASKS_FILM_THREAD], &f->job);
    return f;
}

void *blender_session_take(struct task_part *p)
{
    struct blender_session *found = NULL;
    for (struct blender_session *f = p->task->all->films; f; f = f->next) {
        if (f->left) continue;
        if (f->task == p->task && !atomic_load(&f->ended))
            found = f;
        else
            leave(f);  // only one at a time may keep a scene in memory
    }
    if (!found) found = begin(p);
    if (found) found->used = true;
    return found;
}

void blender_session_second(struct tasks *all)
{
    for (struct blender_session *f = all->films; f; f = f->next)
        if (!f->left && !f->used && all->rt->now_ms >= f->idle_ms + BLENDER_SESSION_IDLE_MS) leave(f);
}

bool blender_session_end(struct tasks *all, const struct task *t)
{
    bool any = false;
    for (struct blender_session *f = all->films; f; f = f->next) {
        if (f->task != t) continue;
        leave(f);
        any = true;
    }
    return any;
}
