// A worker with mounts, and its folder channel, on the lender (mounts.h).
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "node/job/mount/programs.h"
#include "node/control/control_server.h"
#include "node/home/self.h"
#include "node/runtime.h"
#include "node/task/kernel/kernel_command.h"
#include "node/job/ranks.h"
#include "node/task/scripts/scripts.h"

enum { PIPE_BYTES = 1 << 20 };  // the most that Linux allows a user by default

// ---- the worker ----

// Closing a mounted file waits for the client, which a rank can stop. The sandbox's end also ends that wait.
static void refuse_foreign_file(void *context, const struct job_scope *scope)
{
    struct ranks *all = context;
    struct ranks_place *place = ranks_place_find(all, &scope->job);
    const struct warm_channel *worker = place ? ranks_worker_of(all, place) : NULL;
    if (worker && worker->mounts) ranks_place_refuse(all, place, "ends the job, since a rank passed it an open file");
}

void mount_worker_adopt(struct warm_channel *worker, struct slice program)
{
    struct ranks_words words;
    check(ranks_words_read(program, &words));
    if (!words.mounts) return;
    struct control_server *control = worker->all->ranks->parts->control;
    control->got_foreign_file = refuse_foreign_file;
    control->foreign_file_context = worker->all->ranks;
    worker->wants_network = words.has_network;
    worker->mounts = strdup(words.mounts);
    if (!worker->mounts) warm_channel_end(worker, WARM_REFUSED, 0, "has no memory");
}

bool mount_worker_prepare(struct warm_channel *worker)
{
    static const char *const names[] = {MOUNT_PIPE_OUT, MOUNT_PIPE_IN};
    for (size_t i = 0; worker->mounts && i < 2; i++) {
        worker->mount_pipes[i] = program_make_pipe(worker->folder, names[i]);
        if (worker->mount_pipes[i] < 0) return false;
        (void)fcntl(worker->mount_pipes[i], F_SETPIPE_SZ, PIPE_BYTES);  // a smaller one only takes more turns
    }
    return true;
}

static enum core_err provide_program(const struct warm_channel *worker)
{
    char cache[TASKS_PATH + 16], sent[TASKS_PATH + 8];
    home_file(&worker->all->rt->home, "tasks/launcher", cache);
    snprintf(sent, sizeof sent, "%s/sent", worker->task->folder);
    (void)folder_has_library();  // loads it; the sandbox may not show its folder
    return kernel_command_make(&(struct kernel_command){.cache = cache,
                                                        .sent = sent,
                                                        .device = "cpu",
                                                        .opened_library = "libfuse3.so*",
                                                        .cancelled = &worker->job.cancelled});
}

enum core_err mount_worker_run(struct warm_channel *worker, const struct program_order *given, struct sandbox_end *end)
{
    enum core_err err = provide_program(worker);
    if (err) {
        snprintf(end->why, sizeof end->why, "can't copy mycel into its sandbox: %s", core_error_text(err));
        return err;
    }

    // The worker's limit is a fraction of the free room. The cache gets half of what the limit would be without it.
    const uint64_t left = tasks_disk_left(worker->all), cached = mount_cache_lend(worker);
    const double fraction = MIN((double)given->limits.disk_bytes / (double)MAX(left, 1), 1);
    const uint64_t room = given->limits.disk_bytes + (uint64_t)(fraction * (double)cached);
    char cache_bytes[24], address[16];
    snprintf(address, sizeof address, "%" PRIu32, worker->job_address);
    snprintf(cache_bytes, sizeof cache_bytes, "%" PRIu64, room / 2);

    static const char libraries[] = "LD_LIBRARY_PATH=/task/" KERNEL_COMMAND_FOLDER;
    static const char program[] = "/task/" KERNEL_COMMAND_FOLDER "/" KERNEL_COMMAND_PROGRAM;
    const char *const supervisor[] = {"env", libraries, program, MOUNT_SUPERVISOR_VERB, cache_bytes, address, NULL};
    struct program_order order = *given;
    order.mounts = (struct program_mounts){worker->mounts, supervisor, KERNEL_COMMAND_FOLDER, worker->job_address};
    order.limits.disk_bytes += cached;
    err = script_worker_run(worker, &order, end);
    mount_cache_take_back(worker);
    return err;
}

// ---- the folder channel ----

void mount_channel_start(struct warm_channel *worker)
{
    struct warm_channel *c = worker->partner;
    if (!c || worker->phase != CHANNEL_RUNNING) return;
    check(c->phase == CHANNEL_WAITING && c->partner == worker && id_equal(&c->peer, &worker->peer));
    const bool is_attached = warm_stream_attach(&c->stream, worker->mount_pipes[0], worker->mount_pipes[1]);
    worker->mount_pipes[0] = worker->mount_pipes[1] = -1;
    if (!is_attached) {
        warm_channel_end(c, WARM_REFUSED, 0, "has no descriptors for a mount");
        return;
    }
    c->phase = CHANNEL_RUNNING;
    warm_channel_say(c, WARM_STARTED, 0);
}

// The member's worker with mounts that has no folder channel yet; NULL: there is none.
static struct warm_channel *find_worker(const struct tasks *all, const struct core_id *member,
                                        const struct core_hash *job)
{
    for (struct warm_channel *c = all->warm.first; c; c = c->next) {
        const bool lacks_channel = c->mounts && !c->partner && c->phase != CHANNEL_ENDING;
        if (lacks_channel && id_equal(&c->peer, member) && hash_equal(&c->content, job)) return c;
    }
    return NULL;
}

struct warm_channel *mount_channel_open(struct tasks *all, const struct core_id *member,
                                        const struct message_worker_open *order, char why[TASK_WHY_SIZE])
{
    struct warm_channel *worker = find_worker(all, member, &order->connection);
    if (!worker) {
        snprintf(why, TASK_WHY_SIZE, "has no worker that waits for the job's folders");
        return NULL;
    }
    struct warm_channel *c = warm_channel_add(all, member, order->number, false);
    if (!c) {
        snprintf(why, TASK_WHY_SIZE, "has too many workers");
        warm_channel_end(worker, WARM_WITHDRAWN, 0, why);
        return NULL;
    }
    c->content = order->connection;
    warm_channel_assign(c, WARM_FOLDER);
    c->partner = worker;
    worker->partner = c;
    warm_channel_say(c, WARM_WAITS, 1);
    mount_channel_start(worker);
    return c;
}
