#include "tools/cluster/batch.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/bytes.h"
#include "core/hash.h"
#include "mesh/identity/charter.h"
#include "node/machine.h"

// mpirun comes first: inside a Slurm job, Slurm's variables describe its launcher on the node.
static const struct launcher {
    const char *rank, *size, *local_rank;
} launchers[] = {
    {"OMPI_COMM_WORLD_RANK", "OMPI_COMM_WORLD_SIZE", "OMPI_COMM_WORLD_LOCAL_RANK"},
    {"PMI_RANK", "PMI_SIZE", "MPI_LOCALRANKID"},  // MPICH, Intel MPI
    {"SLURM_PROCID", "SLURM_STEP_NUM_TASKS", "SLURM_LOCALID"},
};
enum { SLURM = 2, LAUNCHERS };

static int refuse(const struct call *call, const char *error)
{
    output_error(&call->out, "USAGE", "%s", error);
    return core_error_exit(CORE_ERR_USAGE);
}

static const char *variable(const char *name, const char *otherwise)
{
    const char *value = getenv(name);
    return value && *value ? value : otherwise;
}

// UINT32_MAX for anything but a number of ranks.
static uint32_t number_of(const char *name)
{
    const char *text = variable(name, "0");
    const bool sound = strspn(text, "0123456789") == strlen(text) && strlen(text) < 9;
    return sound ? (uint32_t)strtoul(text, NULL, 10) : UINT32_MAX;
}

// A job without an id of its launcher's is named by all that its ranks have in common.
static void name_by_hash(const struct call *call, struct batch *b)
{
    static const char *const ids[] = {"PMIX_NAMESPACE", "OMPI_MCA_ess_base_jobid", "OMPI_MCA_orte_hnp_uri",
                                      "SLURM_JOB_ID",   "SLURM_RESTART_COUNT",     "PBS_JOBID",
                                      "LSB_JOBID"};
    enum { OPEN_MPI_IDS = 3 };
    // Ranks that Open MPI starts by ssh get only its own variables, so the scheduler's may differ between nodes.
    const bool by_open_mpi = getenv(launchers[0].rank) && (getenv(ids[0]) || getenv(ids[1]));
    const size_t count = by_open_mpi ? OPEN_MPI_IDS : sizeof ids / sizeof *ids;
    struct hash_state s;
    hash_begin(&s);
    for (size_t i = 0; i < count; i++) hash_add(&s, variable(ids[i], ""), strlen(variable(ids[i], "")) + 1);
    for (size_t i = 0; i < call->args.rest_count; i++) hash_add(&s, call->args.rest[i], strlen(call->args.rest[i]) + 1);
    const pid_t alone = b->size == 1 ? getpid() : 0;
    hash_add(&s, &alone, sizeof alone);
    const struct core_hash hash = hash_end(&s);
    hex_encode(b->name, hash.bytes, 4);
}

static void name_job(const struct call *call, size_t launcher, struct batch *b)
{
    const char *again = variable("SLURM_RESTART_COUNT", NULL);
    const int length = snprintf(b->name, sizeof b->name, "%s.%s%s%s", variable("SLURM_JOB_ID", ""),
                                variable("SLURM_STEP_ID", ""), again ? "r" : "", again ? again : "");
    if (launcher != SLURM || length > BATCH_NAME_MAX || !charter_name_valid(b->name)) name_by_hash(call, b);
}

// The launcher that started this process; LAUNCHERS: none.
static size_t find_launcher(void)
{
    size_t i = 0;
    while (i < LAUNCHERS && !(getenv(launchers[i].rank) && getenv(launchers[i].size))) i++;
    // srun --mpi=pmi2 sets MPICH's rank and size, too.
    const bool by_srun = i == 1 && !getenv(launchers[i].local_rank) && getenv(launchers[SLURM].size);
    return by_srun ? SLURM : i;
}

int batch_read(const struct call *call, struct batch *b)
{
    const struct args *args = &call->args;
    const char *name = args_text(args, "job", NULL);
    const bool by_flags = args_has(args, "rank");
    const size_t launcher = by_flags ? LAUNCHERS : find_launcher();
    const uint64_t rank = args_number(args, "rank", 0), peers = args_number(args, "peers", 0);
    char error[ARGS_ERROR_SIZE];
    *b = (struct batch){.rank = rank < UINT32_MAX ? (uint32_t)rank : UINT32_MAX,
                        .size = by_flags ? (uint32_t)peers : 1,
                        .folder = args_text(args, "folder", variable("SLURM_SUBMIT_DIR", ".")),
                        .local = variable("SLURM_TMPDIR", variable("TMPDIR", "/tmp"))};
    if (args_has(args, "home"))
        return refuse(call, "each task gets a new home, so leave out --home; TMPDIR says where");
    if (by_flags && (!peers || !name))
        return refuse(call, "--rank needs --peers N and --job NAME, the same on all ranks");
    if (name && (strlen(name) > BATCH_NAME_MAX || !charter_name_valid(name)))
        return refuse(call,
                      "invalid --job: use letters, digits and . _ -, at most 24, starting with a letter or digit");
    if (launcher < LAUNCHERS) {
        b->rank = number_of(launchers[launcher].rank);
        b->size = number_of(launchers[launcher].size);
        b->local_rank = number_of(launchers[launcher].local_rank);
        b->local_size = machine_job_tasks();
    }
    b->wanted = peers ? (uint32_t)peers : b->size;
    if (b->size > BATCH_RANKS_MAX || b->rank >= b->size || b->local_rank >= b->size) {
        args_refuse(error, "invalid rank: %s must be below %s, which is %d at most",
                    by_flags ? "--rank" : launchers[launcher].rank, by_flags ? "--peers" : launchers[launcher].size,
                    BATCH_RANKS_MAX);
        return refuse(call, error);
    }
    if (b->wanted > b->size) {
        args_refuse(error,
                    "--peers %u, but the job has %u task%s; start them by srun or mpirun, or give each its --rank",
                    b->wanted, b->size, b->size == 1 ? "" : "s");
        return refuse(call, error);
    }
    if (launcher == LAUNCHERS && !by_flags && getenv("SLURM_JOB_ID") && number_of("SLURM_NTASKS") > 1)
        output_note(&call->out, "This is one peer only: 'srun mycel cluster run ...' starts one for each task.");
    if (name)
        snprintf(b->name, sizeof b->name, "%s", name);
    else
        name_job(call, launcher, b);
    return 0;
}
