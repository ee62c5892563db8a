// Programs of MPI for jobs with `--per job`: `turns COUNT`, `steps` and `fail`.
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { NUMBERS = 5000 };

static int rank, ranks;

static void save(const char *path, int value, int count)
{
    FILE *file = fopen(path, "wb");
    for (int i = 0; file && i < count; i++) fwrite(&value, sizeof value, 1, file);
    if (!file || fclose(file)) MPI_Abort(MPI_COMM_WORLD, 1);
}

static int is_stale(const char *path, int value)
{
    FILE *file = fopen(path, "rb");
    int count = 0, read;
    while (file && fread(&read, sizeof read, 1, file) == 1 && read == value) count++;
    if (file) fclose(file);
    return count != NUMBERS;
}

// The ranks save one path in turn, and all load it after a barrier.
static void take_turns(int turns)
{
    int stale = 0, total;
    for (int turn = 0; turn < turns; turn++) {
        if (turn % ranks == rank) save("checkpoint", turn, NUMBERS);
        MPI_Barrier(MPI_COMM_WORLD);
        stale += is_stale("checkpoint", turn);
        MPI_Barrier(MPI_COMM_WORLD);
    }
    MPI_Reduce(&stale, &total, 1, MPI_INT, MPI_SUM, 0, MPI_COMM_WORLD);
    if (rank == 0) printf("RESULT %d ranks, %d stale\n", ranks, total);
}

// Adds up numbers until rank 0 finds the file `stop`.
static void step(void)
{
    int wrong = 0;
    for (int turn = 0, stops = 0; !stops; turn++) {
        int own[] = {turn + rank, rank == 0 && access("stop", F_OK) == 0}, sums[2];
        MPI_Allreduce(own, sums, 2, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
        wrong += sums[0] != ranks * turn + ranks * (ranks - 1) / 2;
        stops = sums[1];
        if (turn == 10 && rank == 0) puts("MPI is stepping");
        usleep(20000);
    }
    printf("RESULT %d wrong\n", wrong);
}

// The last rank closes half a checkpoint, sends a message, and fails.
static void fail(void)
{
    if (rank == ranks - 1) save("checkpoint", -1, NUMBERS / 2);
    MPI_Barrier(MPI_COMM_WORLD);
    if (rank == ranks - 1) MPI_Abort(MPI_COMM_WORLD, 5);
    pause();
}

int main(int argc, char **argv)
{
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &ranks);
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (strcmp(argv[1], "turns") == 0) take_turns((int)strtol(argv[2], NULL, 10));
    if (strcmp(argv[1], "steps") == 0) step();
    if (strcmp(argv[1], "fail") == 0) fail();
    MPI_Finalize();
}
