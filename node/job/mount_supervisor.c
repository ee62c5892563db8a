// The supervisor: the first program in a sandbox with mounts (mounts.h).
//
//   supervisor --+-- client (node/job/mount/programs.h)
//                +-- a thread that serves the overlay's lower layer (mount_probes.h)
//                +-- the carrier, in a job with a network (node/job/network/job_network.h)
//                +-- reaper -- agent -- ranks
//
// Invariants
//   1. The mounts' descriptors stay open until all other processes have got SIGKILL. Without a client, a rank therefore
//      waits. It never gets an error, which Python would take for a missing file.
//   2. The sandbox's SIGTERM reaches only the agent and the ranks, so these can still save their work.
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/file.h"
#include "node/job/mount/programs.h"
#include "node/job/mount_probes.h"
#include "node/job/network/job_network.h"
#include "node/job/mounts.h"
#include "node/sandbox/fuse_mounts.h"
#include "node/sandbox/network.h"

enum { SANDBOX_PROGRAM_PID = 2, NOT_STARTED = 127 };

_Static_assert((int)FUSE_MOUNTS_MAX == (int)FOLDER_MOUNTS_MAX, "the client serves all mounts");

static const struct sockaddr_un fences = {.sun_family = AF_UNIX, .sun_path = "/tmp/fences"};

static int exit_status_of(int status)
{
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static void mask_sigterm(int how)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigprocmask(how, &set, NULL);
}

// Returns the agent's exit status. After a SIGTERM it also waits for the ranks that outlive the agent.
static int run_reaper(char **command)
{
    file_close_range(STDERR_FILENO + 1, ~0u);
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    const pid_t agent = fork();
    if (agent == 0) {
        mask_sigterm(SIG_UNBLOCK);
        execvp(command[0], command);
    }
    if (agent <= 0) {
        warn("can't start %s", command[0]);
        return NOT_STARTED;
    }
    int status;
    for (pid_t ended; (ended = wait(&status)) != agent;)
        if (ended < 0) return EXIT_FAILURE;
    sigset_t pending;
    sigpending(&pending);
    while (sigismember(&pending, SIGTERM) && wait(NULL) > 0) continue;
    return exit_status_of(status);
}

static bool open_descriptors(struct folder_mount_options *options, struct fuse_devices *devices)
{
    if (!fuse_mounts_receive(devices)) return false;
    if (devices->lower.size) {  // It comes first, since the overlay covers /tmp.
        options->probes = mount_probes_start(&devices->lower, devices->descriptors[devices->count]);
        if (options->probes < 0) return false;
    }
    memcpy(options->devices, devices->descriptors, devices->count * sizeof *devices->descriptors);
    options->device_count = devices->count;
    options->user = devices->user;
    options->group = devices->group;
    options->in = open("/" MOUNT_PIPE_IN, O_RDONLY | O_CLOEXEC);
    options->out = open("/" MOUNT_PIPE_OUT, O_WRONLY | O_CLOEXEC);
    options->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (options->in < 0 || options->out < 0 || options->listener < 0) return false;
    return !bind(options->listener, (const struct sockaddr *)&fences, sizeof fences) &&
           !listen(options->listener, SOMAXCONN);
}

static bool open_network(struct carrier_options *carrier, struct folder_mount_options *mounts)
{
    void *shared = mmap(NULL, sizeof *mounts->needs_fence, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) return false;
    carrier->needs_fence = mounts->needs_fence = shared;
    carrier->device = network_receive_descriptor(FUSE_MOUNTS_FD, true);
    carrier->in = open("/" NETWORK_PIPE_IN, O_RDONLY | O_CLOEXEC);
    carrier->out = open("/" NETWORK_PIPE_OUT, O_WRONLY | O_CLOEXEC);
    carrier->fences = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (carrier->device < 0 || carrier->in < 0 || carrier->out < 0) return false;
    return connect(carrier->fences, (const struct sockaddr *)&fences, sizeof fences) == 0;
}

// Returns its process; -1: it has failed.
static pid_t start_carrier(const struct carrier_options *options)
{
    const pid_t carrier = fork();
    if (carrier) return carrier;
    (void)prctl(PR_SET_NAME, "mycel-network");
    carrier_run(options);
}

int mount_supervisor_main(char **words)
{
    program_invocation_short_name = "mycel";
    // Anywhere else, its SIGKILL would reach all processes of the user.
    if (getpid() != SANDBOX_PROGRAM_PID || !words[0] || !words[1] || !words[2]) {
        warnx(MOUNT_SUPERVISOR_VERB " is an internal command, which runs only in a sandbox");
        return core_error_exit(CORE_ERR_USAGE);
    }
    struct folder_mount_options options = {.cache = "/task/" MOUNT_CACHE, .cache_bytes = strtoull(words[0], NULL, 10)};
    static struct fuse_devices devices;
    if (!open_descriptors(&options, &devices)) {
        warn("can't take over the mounted folders");
        return EXIT_FAILURE;
    }
    struct carrier_options network = {.address = (uint32_t)strtoul(words[1], NULL, 10)};
    if (network.address && !open_network(&network, &options)) {
        warn("can't take over the job's network");
        return EXIT_FAILURE;
    }
    close(FUSE_MOUNTS_FD);
    (void)prctl(PR_SET_DUMPABLE, 0);  // so ranks can't get at the descriptors through /proc
    unsetenv("LD_LIBRARY_PATH");      // it was only for this program
    mask_sigterm(SIG_BLOCK);

    const pid_t client = fork();
    if (client == 0) {
        (void)prctl(PR_SET_NAME, "mycel-folder");
        _exit(folder_mount_run(&options));
    }
    const pid_t carrier = client > 0 && network.address ? start_carrier(&network) : client;
    const pid_t reaper = carrier > 0 ? fork() : -1;
    if (reaper == 0) _exit(run_reaper(words + 2));
    if (reaper < 0) {
        warn("can't start a process");
        return EXIT_FAILURE;
    }

    int status = 0;
    const pid_t ended = wait(&status);
    kill(-1, SIGKILL);
    if (ended == reaper) return exit_status_of(status);
    const bool is_carrier = network.address && ended == carrier;
    warnx("%s ended with status %d",
          is_carrier ? "the carrier of the job's network" : "the client of the mounted folders",
          exit_status_of(status));
    return EXIT_FAILURE;
}
