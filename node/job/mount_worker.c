// A worker with mounts, and its folder channel, on the lender (mounts.h).
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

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
    struct warm_channel *worker = place ? ranks_worker_of(all, place) : NULL;
    if (worker && ranks_worker_state(worker)->mounts)
        ranks_place_refuse(all, place, "ends the job, since a rank passed it an open file");
}

void mount_worker_adopt(struct warm_channel *worker, struct slice program)
{
    struct ranks_words words;
    check(ranks_words_read(program, &words));
    if (!words.mounts) return;
    struct ranks *all = worker->all->jobs;
    struct ranks_worker *own = ranks_worker_state(worker);
    struct control_server *control = all->parts->control;
    control->got_foreign_file = refuse_foreign_file;
    control->foreign_file_context = all;
    own->wants_network = words.has_network;
    own->mount_pipes[0] = own->mount_pipes[1] = -1;
    own->mounts = strdup(words.mounts);
    if (!own->mounts) warm_channel_end(worker, WARM_REFUSED, 0, "has no memory");
}

bool mount_worker_prepare(struct warm_channel *worker)
{
    static const char *const names[] = {MOUNT_PIPE_OUT, MOUNT_PIPE_IN};
    struct ranks_worker *own = ranks_worker_state(worker);
    for (size_t i = 0; own->mounts && i < 2; i++) {
        own->mount_pipes[i] = program_make_pipe(worker->folder, names[i]);
        if (own->mount_pipes[i] < 0) return false;
        (void)fcntl(own->mount_pipes[i], F_SETPIPE_SZ, PIPE_BYTES);  // a smaller one only takes more turns
    }
    return true;
}

void mount_worker_release(struct warm_channel *worker)
{
    const struct ranks_worker *own = ranks_worker_state(worker);
    for (size_t i = 0; own->mounts && i < 2; i++)
        if (own->mount_pipes[i] >= 0) close(own->mount_pipes[i]);
    free(own->mounts);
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
    const struct ranks_worker *own = ranks_worker_state(worker);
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
    snprintf(address, sizeof address, "%" PRIu32, own->address);
    snprintf(cache_bytes, sizeof cache_bytes, "%" PRIu64, room / 2);

    static const char libraries[] = "LD_LIBRARY_PATH=/task/" KERNEL_COMMAND_FOLDER;
    static const char program[] = "/task/" KERNEL_COMMAND_FOLDER "/" KERNEL_COMMAND_PROGRAM;
    const char *const supervisor[] = {"env", libraries, program, MOUNT_SUPERVISOR_VERB, cache_bytes, address, NULL};
    struct program_order order = *given;
    order.mounts = (struct program_mounts){own->mounts, supervisor, KERNEL_COMMAND_FOLDER, own->address};
    order.limits.disk_bytes += cached;
    err = script_worker_run(worker, &order, end);
    mount_cache_take_back(worker);
    return err;
}

// ---- the folder channel ----

void mount_channel_start(struct warm_channel *worker)
{
    struct ranks_worker *own = ranks_worker_state(worker);
    struct warm_channel *c = own->folder;
    if (!c || worker->phase != CHANNEL_RUNNING) return;
    check(c->phase == CHANNEL_WAITING && id_equal(&c->peer, &worker->peer));
    const bool is_attached = warm_stream_attach(&c->stream, own->mount_pipes[0], own->mount_pipes[1]);
    own->mount_pipes[0] = own->mount_pipes[1] = -1;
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
        if (!c->role->runs_ranks || c->phase == CHANNEL_ENDING) continue;
        const bool lacks_channel = ranks_worker_state(c)->mounts && !ranks_worker_state(c)->folder;
        if (lacks_channel && id_equal(&c->peer, member) && hash_equal(&c->content, job)) return c;
    }
    return NULL;
}

static struct warm_channel *open_channel(struct tasks *all, const struct warm_role *role, struct warm_order *order,
                                         const struct message_worker_open *sent, char *why)
{
    struct warm_channel *worker = find_worker(all, &order->member, &order->connection);
    if (!worker) {
        snprintf(why, TASK_WHY_SIZE, "has no worker that waits for the job's folders");
        return NULL;
    }
    struct warm_channel *c = warm_channel_add(all, &order->member, sent->number, false, role);
    if (!c) {
        snprintf(why, TASK_WHY_SIZE, "has too many workers");
        warm_channel_end(worker, WARM_WITHDRAWN, 0, why);
        return NULL;
    }
    c->content = order->connection;
    ranks_side_attach(c, worker, &ranks_worker_state(worker)->folder);
    warm_channel_say(c, WARM_WAITS, 1);
    mount_channel_start(worker);
    return c;
}

static bool is_for(struct slice program)
{
    return WARM_HAS_WORDS(program, FOLDER_WORD);
}

static void kill_channel(struct warm_channel *c)
{
    ranks_side_kill(c, "has lost the job's mounted folders");
}

const struct warm_role mount_channel_role = {.is_for = is_for,
                                             .size = sizeof(struct ranks_side),
                                             .window = WARM_FOLDER_WINDOW,
                                             .sits_out_drops = true,
                                             .open = open_channel,
                                             .kill = kill_channel};
