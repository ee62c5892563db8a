#include "node/task/workers/warm_worker.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/check.h"
#include "node/runtime.h"
#include "node/task/tasks.h"

enum { WORDS_MAX = 256, ANSWER_KEPT = 1 << 20 };  // a larger buffer is freed after its answer

static const char *const end_names[] = {
    [WARM_REFUSED] = "refused", [WARM_EXITED] = "exited",       [WARM_EXCEEDED] = "exceeded", [WARM_IDLE] = "idle",
    [WARM_YIELDED] = "yielded", [WARM_WITHDRAWN] = "withdrawn", [WARM_LOST] = "lost",         [WARM_CLOSED] = "closed"};

// ---- its process ----

static void read_last_words(struct warm_channel *c)
{
    char path[sizeof c->folder + 8];
    snprintf(path, sizeof path, "%s/err", c->folder);
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    const off_t size = fd >= 0 ? lseek(fd, 0, SEEK_END) : 0;
    const ssize_t n =
        size > 0 ? pread(fd, c->last_words, WARM_TEXT - 1, size < WARM_TEXT ? 0 : size - WARM_TEXT + 1) : 0;
    c->last_words[n > 0 ? n : 0] = 0;
    if (fd >= 0) close(fd);
}

// On the worker's thread.
static void run_process(struct worker_job *job, struct worker *thread)
{
    (void)thread;
    struct warm_channel *c = (struct warm_channel *)job;
    const char *words[WORDS_MAX + 1] = {0};
    for (size_t at = 0, count = 0; at < c->program.size && count < WORDS_MAX; at += strlen(words[count++]) + 1)
        words[count] = (const char *)c->program.data + at;
    const struct program_order order = {.task = c->task,
                                        .folder = c->folder,
                                        .words = words,
                                        .affinity = &c->affinity,
                                        .limits = c->limits,
                                        .has_normal_priority = c->has_normal_priority,
                                        .cancelled = &job->cancelled,
                                        .asker = c->steer[1]};
    job->err = words[WORDS_MAX - 1] ? CORE_ERR_TOO_LARGE : gpu_watch_run(c->gpu_check, &job->cancelled, &c->outcome);
    if (!job->err) job->err = c->run ? c->run(c, &order, &c->outcome) : program_run(&order, &c->outcome);
    read_last_words(c);
}

static void process_ended(struct worker_job *job)
{
    static const char *const limits[] = {[SANDBOX_LATE] = "it ran while it was frozen, or for 30 days",
                                         [SANDBOX_MEMORY] = "it wanted more memory than this peer lends",
                                         [SANDBOX_DISK] = "it wrote more than this peer has room for"};
    struct warm_channel *c = (struct warm_channel *)job;
    const struct sandbox_end *end = &c->outcome;
    if (c->thread.started) worker_stop(&c->thread);
    c->runs = false;
    gpu_watch_conclude(c->all, &c->gpu_check);
    if (job->err || end->how == SANDBOX_CANCELLED)
        warm_channel_end(c, WARM_WITHDRAWN, 0, job->err && end->why[0] ? end->why : "it was cancelled");
    else if (end->how == SANDBOX_ENDED)
        warm_channel_end(c, WARM_EXITED, end->code, c->last_words);
    else
        warm_channel_end(c, WARM_EXCEEDED, end->how, limits[end->how]);
    if (!c->task->warm) return;  // a task's part reports the rest
    event_emit(&c->all->rt->events, "task.worker_ended", EV_ID("peer", &c->peer), EV_TEXT("how", end_names[c->end]),
               EV_U64("answers", c->answers));
    if (job->err == CORE_ERR_REFUSED) trial_failed(c->all, end->why);
    warm_turn_end(c);
}

static bool open_descriptors(struct warm_channel *c)
{
    const int answers = program_make_pipe(c->folder, "tmp/answers"), calls = program_make_pipe(c->folder, "tmp/calls");
    (void)fcntl(answers, F_SETPIPE_SZ, WARM_READ_MAX);  // a smaller one only takes more turns
    (void)fcntl(calls, F_SETPIPE_SZ, WARM_READ_MAX);
    if (c->is_local && c->task->warm)
        c->listener = program_listen(c->folder, "tmp/memory", SOCK_SEQPACKET, 1);  // an error shows at the first use
    return warm_stream_attach(&c->stream, answers, calls) &&
           !socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, c->steer) &&
           (!c->role->prepare || c->role->prepare(c));
}

// The process inherits its thread's priority, and only root could raise that again.
static bool start_thread(struct warm_channel *c)
{
    if (c->has_normal_priority) return tasks_start_normal_thread(c->all, &c->thread);
    return tasks_start_thread(c->all, &c->thread);
}

bool warm_worker_start(struct warm_channel *c)
{
    const struct task_part *p = c->part;
    check(c->phase == CHANNEL_WAITING && p->stage == PART_RUNNING);
    snprintf(c->folder, sizeof c->folder, "%s/worker-%u", c->task->folder, ++c->all->folders);
    c->limits = p->limits;
    c->limits.seconds = TASK_SECONDS_MAX;  // each call has its own limit
    if (!warm_bytes_add(&c->program, p->program) || !program_make_folder(c->folder) || !open_descriptors(c) ||
        !start_thread(c)) {
        warm_stream_close(&c->stream);
        warm_channel_end(c, WARM_REFUSED, 0, "has no descriptors for a worker");
        return false;
    }
    c->affinity = p->affinity;
    c->device = p->gpu;
    c->gpus = p->gpus;
    if (c->is_script) c->gpu_check = gpu_watch_prepare(c->task, c->gpus, GPU_USER_MEMBER);
    c->phase = CHANNEL_RUNNING;
    c->since_ms = c->all->rt->now_ms;
    c->runs = true;
    c->job = (struct worker_job){.name = "worker", .priority = JOB_NORMAL, .run = run_process, .done = process_ended};
    worker_submit(&c->thread, &c->job);
    return true;
}

// ---- this peer's calls ----

// The socket isn't read, so that the worker can't pass descriptors to this process.
static bool hand_over(struct warm_channel *c, const int *files, uint32_t count)
{
    union {
        struct cmsghdr head;
        char bytes[CMSG_SPACE(WARM_FILES_MAX * sizeof(int))];
    } control = {
        .head = {.cmsg_len = CMSG_LEN(count * sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
    char byte = 0;
    check(count <= WARM_FILES_MAX);
    if (c->memory < 0) {
        c->memory = accept4(c->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        (void)shutdown(c->memory, SHUT_RD);
    }
    memcpy(control.bytes + CMSG_LEN(0), files, count * sizeof(int));
    const struct msghdr packet = {.msg_iov = &(struct iovec){&byte, 1},
                                  .msg_iovlen = 1,
                                  .msg_control = &control,
                                  .msg_controllen = CMSG_SPACE(count * sizeof(int))};
    return sendmsg(c->memory, &packet, MSG_NOSIGNAL) == 1;
}

static void begin_call(struct warm_channel *c, uint32_t seconds, uint64_t answer_most)
{
    check(c->phase == CHANNEL_RUNNING && c->part && c->part->stage == PART_RUNNING && !c->open);
    c->seconds = seconds;
    c->answer_most = answer_most;
    c->wakes = false;
    warm_lender_called(c, &(struct warm_frames){.lasts = 1});
}

void warm_worker_greet(struct warm_channel *c, int file, uint64_t size)
{
    enum { ANSWER_MOST = 64 };  // it only says that the worker is up
    if (c->phase == CHANNEL_ENDING) return;
    begin_call(c, WARM_START_S, ANSWER_MOST);
    if (warm_stream_write_file(&c->stream, file, size))
        warm_channel_end(c, WARM_LOST, 0, "can't pass your packages to its worker");
    warm_stream_watch(&c->stream, true);
}

void warm_worker_call(struct warm_channel *c, const struct warm_call *call)
{
    if (c->phase == CHANNEL_ENDING) return;
    struct writer frames = {0};
    const bool joined = call->pieces[1].size;
    begin_call(c, call->seconds, call->answer_most);
    if (call->file_count && !hand_over(c, call->files, call->file_count))
        warm_channel_end(c, WARM_LOST, 0, "can't pass memory to its worker");
    else if (!warm_frames_add(&frames, call->pieces[0], joined ? WARM_PIECE : WARM_LAST) ||
             (joined && !warm_frames_add(&frames, call->pieces[1], WARM_LAST)) ||
             warm_stream_write(&c->stream, (struct slice){frames.data, frames.size}))
        warm_channel_end(c, WARM_LOST, 0, "has no memory for a call");
    free(frames.data);
    warm_stream_watch(&c->stream, true);
}

void warm_worker_reject(struct warm_channel *c, const char *why)
{
    warm_channel_end(c, WARM_EXCEEDED, 0, why);
    c->is_garbled = true;
    warm_stream_close(&c->stream);
}

static void pass_answer(struct warm_channel *c)
{
    warm_lender_answered(c, &(struct warm_frames){.lasts = 1});
    if (c->user) c->user->answered(c, (struct slice){c->answer.data, c->answer.size});
    c->answer.size = 0;
    if (c->answer.capacity <= ANSWER_KEPT) return;
    free(c->answer.data);
    c->answer = (struct writer){0};
}

void warm_worker_received(struct warm_channel *c, struct slice frames)
{
    c->stream.credit = WARM_WINDOW;
    while (frames.size && !c->is_garbled) {
        enum warm_frame_kind kind;
        const struct slice bytes = warm_frames_next(&frames, &kind);
        if (kind == WARM_NOTE) {
            if (c->user && c->user->noted) c->user->noted(c, bytes);
        } else if (!c->open || bytes.size > c->answer_most - c->answer.size) {
            warm_worker_reject(c, c->open ? "its answer is too large" : "it answered without a call");
        } else if (!warm_bytes_add(&c->answer, bytes)) {
            warm_channel_end(c, WARM_LOST, 0, "has no memory for an answer");
            warm_stream_close(&c->stream);
            return;
        } else if (kind == WARM_LAST) {
            pass_answer(c);
        }
    }
    if (c->open && c->user && c->user->heard) c->user->heard(c);
}

void warm_worker_close(struct warm_channel *c)
{
    c->user = NULL;
    warm_channel_end(c, WARM_CLOSED, 0, "");
}

// ---- for a task's parts ----

// Idle workers keep their memory. So tasks have no more of them than there are slots, one on each GPU, and none beside
// one that takes the whole machine.
static void make_room(const struct task_part *p)
{
    struct warm_channel *oldest = NULL;
    uint32_t count = 0;
    for (struct warm_channel *c = p->task->all->warm.first; c; c = c->next) {
        if (!c->task || c->task->warm) continue;
        if (!c->part && (p->kind->whole || (p->gpu && c->device == p->gpu))) warm_worker_close(c);
        if (c->phase == CHANNEL_ENDING) continue;
        count++;
        if (!c->part && (!oldest || c->since_ms < oldest->since_ms)) oldest = c;
    }
    if (oldest && count >= tasks_slots(p->task->all)) warm_worker_close(oldest);
}

bool warm_worker_borrow(struct task_part *p, const struct core_hash *content, const struct warm_user *user)
{
    struct task *t = p->task;
    struct warm_channel *c = warm_worker_find(t->all, &t->owner, content, 0);
    const bool is_new = !c;
    if (is_new) make_room(p);
    if (is_new && !(c = warm_worker_add(t, content, user, WARM_PART_IDLE_S))) return false;
    c->part = p;
    if (is_new && !warm_worker_start(c)) {
        c->part = NULL;
        c->user = NULL;
        return false;
    }
    p->worker = c;
    c->user = user;
    return true;
}

void warm_worker_judge(const struct warm_channel *c, struct task_part *p)
{
    const bool by_itself = c->end == WARM_EXITED || c->end == WARM_EXCEEDED;
    p->end = c->outcome;
    p->job.err = c->job.err;
    if (c->is_late || c->is_garbled) {
        p->end = c->is_late ? (struct sandbox_end){.how = SANDBOX_LATE} : (struct sandbox_end){.code = WARM_GARBLED};
        p->job.err = CORE_ERR_OK;
    } else if (c->end == WARM_LOST) {
        p->job.err = CORE_ERR_NO_MEMORY;
        p->end = (struct sandbox_end){0};
    } else if (!by_itself && !p->job.err) {
        p->end.how = SANDBOX_CANCELLED;
    }
}

bool warm_workers_serve(const struct task *t)
{
    const struct warm_channel *c = t->all->warm.first;
    while (c && c->task != t) c = c->next;
    return c;
}

void warm_workers_end(const struct task *t)
{
    for (struct warm_channel *c = t->all->warm.first; c; c = c->next)
        if (c->task == t && !c->part) warm_worker_close(c);
}
