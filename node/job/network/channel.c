// The network channel of a job's worker (job_network.h): the peer's end of the carrier's two pipes.
#include <fcntl.h>

#include "core/check.h"
#include "node/home/self.h"
#include "node/job/network/job_network.h"
#include "node/job/ranks.h"
#include "node/task/program.h"
#include "node/task/tasks.h"
#include "node/task/workers/warm_routes.h"
#include "node/sandbox/job_device.h"

enum { PIPE_BYTES = 1 << 20 };  // the most that Linux allows a user by default

_Static_assert((int)JOB_SCOPE_HOSTS_MAX <= (int)JOB_DEVICE_HOSTS_MAX, "each host of a job has an address");

static int make_pipe(const struct warm_channel *worker, const char *name)
{
    const int fd = program_make_pipe(worker->folder, name);
    (void)fcntl(fd, F_SETPIPE_SZ, PIPE_BYTES);  // a smaller one only takes more turns
    return fd;
}

static void kill_channel(struct warm_channel *c)
{
    ranks_side_kill(c, "has lost the job's network");
}

// Nobody orders it, so it has no `open`.
const struct warm_role network_channel_role = {
    .size = sizeof(struct ranks_side), .is_lossy = true, .sits_out_drops = true, .kill = kill_channel};

bool network_channel_open(struct warm_channel *worker, const struct job_scope *scope)
{
    uint32_t own = 0;
    while (own < scope->host_count && !id_equal(&scope->hosts[own], &worker->all->self->key.id)) own++;
    check(own < scope->host_count);
    struct warm_channel *c = warm_channel_add(worker->all, &worker->peer, 0, false, &network_channel_role);
    if (!c) return false;
    c->is_local = true;
    c->phase = CHANNEL_RUNNING;
    const int in = make_pipe(worker, NETWORK_PIPE_OUT), out = make_pipe(worker, NETWORK_PIPE_IN);
    struct reader job = reader_over(scope->job.bytes, sizeof scope->job.bytes);
    if (!warm_stream_attach(&c->stream, in, out) ||
        warm_routes_open_lossy(c, read_u64(&job), own, job_scope_hosts(scope))) {
        warm_channel_end(c, WARM_CLOSED, 0, "");
        return false;
    }
    ranks_side_attach(c, worker, &ranks_worker_state(worker)->network);
    ranks_worker_state(worker)->address = job_device_address(own);
    return true;
}
