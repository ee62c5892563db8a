// Heat flows into a plate from its upper edge. Each rank of MPI has a strip of its rows, which a kernel advances, and
// exchanges the strip's halos with its neighbours. Any number of ranks gives the same bytes in plate.bin.
//
//   mycel cc -O2 examples/mpi/strips.hip -o strips $(pkg-config --cflags --libs ompi-c)    # or mpich
//   mpirun -n 2 ./strips                                   # on this machine
//   mycel job run --nnodes 2 --per job -- mpirun ./strips  # on two hosts of the mesh
#define OMPI_SKIP_MPICXX
#define MPICH_SKIP_MPICXX
#include <hip/hip_runtime.h>
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>

#include <utility>
#include <vector>

// The strip has the rows 1 to `rows`, between its two halos.
__global__ void step(const float *now, float *next, int n, int rows)
{
    const int x = blockIdx.x * blockDim.x + threadIdx.x, y = blockIdx.y * blockDim.y + threadIdx.y + 1;
    if (x < 1 || x >= n - 1 || y > rows) return;
    const int i = y * n + x;
    next[i] = now[i] + 0.2f * (now[i - n] + now[i + n] + now[i - 1] + now[i + 1] - 4 * now[i]);
}

static void require(bool holds, const char *problem)
{
    if (holds) return;
    fprintf(stderr, "strips: %s\n", problem);
    MPI_Abort(MPI_COMM_WORLD, 1);
}

static void copy(float *to, const float *from, size_t count)
{
    const hipError_t error = hipMemcpy(to, from, count * sizeof(float), hipMemcpyDefault);
    require(error == hipSuccess, hipGetErrorString(error));
}

// Sends a row to one neighbour, and receives a halo from the other. At the plate's edge, the halo stays as it is.
static void shift(const float *row, int to, float *halo, int from, int n)
{
    std::vector<float> line(n);
    copy(line.data(), row, n);
    MPI_Sendrecv_replace(line.data(), n, MPI_FLOAT, to, 0, from, 0, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
    if (from != MPI_PROC_NULL) copy(halo, line.data(), n);
}

// The ranks of one host take its GPUs in turn.
static void choose_device()
{
    MPI_Comm host;
    int local_rank, devices;
    MPI_Comm_split_type(MPI_COMM_WORLD, MPI_COMM_TYPE_SHARED, 0, MPI_INFO_NULL, &host);
    MPI_Comm_rank(host, &local_rank);
    require(hipGetDeviceCount(&devices) == hipSuccess && hipSetDevice(local_rank % devices) == hipSuccess, "no device");
    MPI_Comm_free(&host);
}

static void save(const std::vector<float> &plate, int steps)
{
    double heat = 0;
    for (const float cell : plate) heat += cell;
    FILE *file = fopen("plate.bin", "wb");
    require(file && fwrite(plate.data(), sizeof(float), plate.size(), file) == plate.size() && fclose(file) == 0,
            "can't write plate.bin");
    printf("heat after %d steps: %.6f\n", steps, heat);
}

int main(int argc, char **argv)
{
    int rank, ranks;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &ranks);
    const int n = argc > 1 ? atoi(argv[1]) : 256, steps = argc > 2 ? atoi(argv[2]) : 500;
    require(n >= ranks && n <= 20000, "usage: strips [SIZE [STEPS]], with a size from the number of ranks to 20000");
    choose_device();

    std::vector<int> starts(ranks), counts(ranks);  // of the strips' cells
    for (int other = 0; other < ranks; other++) {
        starts[other] = n * other / ranks * n;
        counts[other] = n * (other + 1) / ranks * n - starts[other];
    }
    const int rows = counts[rank] / n;
    const int above = rank > 0 ? rank - 1 : MPI_PROC_NULL, below = rank < ranks - 1 ? rank + 1 : MPI_PROC_NULL;
    std::vector<float> strip((rows + 2) * n), plate(rank == 0 ? n * n : 0);
    for (int x = 0; rank == 0 && x < n; x++) strip[x] = 100;  // the hot edge

    float *now, *next;
    for (float **array : {&now, &next}) {
        require(hipMalloc(array, strip.size() * sizeof(float)) == hipSuccess, "the strip doesn't fit its device");
        copy(*array, strip.data(), strip.size());
    }
    const dim3 block(32, 8), grid((n + 31) / 32, (rows + 7) / 8);
    for (int k = 0; k < steps; k++) {
        shift(now + n, above, now + (rows + 1) * n, below, n);
        shift(now + rows * n, below, now, above, n);
        step<<<grid, block>>>(now, next, n, rows);
        std::swap(now, next);
    }
    copy(strip.data(), now + n, counts[rank]);
    MPI_Gatherv(strip.data(), counts[rank], MPI_FLOAT, plate.data(), counts.data(), starts.data(), MPI_FLOAT, 0,
                MPI_COMM_WORLD);
    if (rank == 0) save(plate, steps);
    MPI_Finalize();
}
