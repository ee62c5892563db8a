// Interpreter of generated programs (README.md). It reads one from its input, and makes a call for each line.
// model.py has the meaning of each verb. A result is printed behind the number of its line.
#include <cublas_v2.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <thrust/execution_policy.h>
#include <thrust/reduce.h>
#include <thrust/reverse.h>
#include <unistd.h>

enum { THREADS = 3, STREAMS = 4, EVENTS = 3, SLOTS = 12, WORDS = 8, LINES = 1 << 14 };
enum { BLOCK = 64, BINS = 8, VARIABLE_WORDS = 64, CROWD = 1024, NO_STREAM = -1, STATUS_FAILED = 99 };

struct Line {
    int thread;
    char verb[32];
    int slots[WORDS];     // of a word such as m3+16
    long numbers[WORDS];  // its offset, or a plain number
};

static Line lines[LINES];
static int line_count, first_late_line;
static pthread_barrier_t barrier;

static int number_of(const Line &l)
{
    return (int)(&l - lines) + 1;
}

static thread_local const Line *current;

static void require(int error)
{
    if (!error) return;
    fflush(stdout);
    fprintf(stderr, "line %d has failed with error %d\n", number_of(*current), error);
    _exit(STATUS_FAILED);
}

// ---- kernels ----

__device__ unsigned device_variable[VARIABLE_WORDS];
__managed__ unsigned managed_variable[VARIABLE_WORDS];

struct Pointers {
    unsigned *to, *from;
};

// An even seed gives small whole floats, whose sums are exact.
__host__ __device__ static unsigned pattern(unsigned seed, unsigned index)
{
    unsigned bits = (seed + index) * 2654435761u;
    const float small = 1 + (bits >> 29);
    if (seed % 2 == 0) memcpy(&bits, &small, sizeof bits);
    return bits;
}

#define EACH(i, count) if (const int i = blockIdx.x * blockDim.x + threadIdx.x; i < count)

__global__ void draw(unsigned *to, int count, unsigned seed)
{
    EACH(i, count) to[i] = pattern(seed, i);
}

__global__ void mix(Pointers p, int count)
{
    EACH(i, count) p.to[i] = 3 * p.to[i] + p.from[count - 1 - i];
}

__global__ void gather(unsigned *to, const unsigned *from, int count)
{
    EACH(i, count) to[i] = from[(from[i] + i) % count];
}

__global__ void histogram(unsigned *bins, const unsigned *from, int count)
{
    EACH(i, count) atomicAdd(bins + (from[i] >> 21) % BINS, 1);
}

__global__ void total(float *sum, const float *from, int count)
{
    EACH(i, count) atomicAdd(sum, from[i]);
}

__global__ void point(Pointers *table, unsigned *to, unsigned *from)
{
    *table = {to, from};
}

__global__ void follow(const Pointers *table, int count)
{
    EACH(i, count) table->to[i] = table->from[i];
}

__global__ void swap_variables()
{
    const unsigned kept = device_variable[threadIdx.x];
    device_variable[threadIdx.x] = managed_variable[threadIdx.x];
    managed_variable[threadIdx.x] = kept;
}

__global__ void print(const unsigned *from, int line)
{
    printf("%d %u\n", line, *from);
}

// ---- handles, each made at its first use, so that any call may be the program's first ----

static struct Handles {
    char *memory[SLOTS];  // 0 and 1 are the variables
    bool is_registered[SLOTS];
    cudaStream_t streams[STREAMS];
    cudaEvent_t events[EVENTS];
    cublasHandle_t blas[THREADS];
} handles;

template <class T = unsigned> static T *address(const Line &l, int word)
{
    void *first = handles.memory[l.slots[word]];
    if (l.slots[word] == 0) require(cudaGetSymbolAddress(&first, device_variable));
    if (l.slots[word] == 1) first = managed_variable;
    return (T *)((char *)first + l.numbers[word]);
}

static unsigned *stored_address(const Line &l, int word)
{
    unsigned *at = address(l, word);
    if (handles.is_registered[l.slots[word]]) require(cudaHostGetDevicePointer(&at, at, 0));
    return at;
}

// A line's first word. Stream 0 is the default one, and only stream 1 synchronises with it.
static cudaStream_t stream_of(const Line &l)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    const long index = l.numbers[0];
    cudaStream_t &stream = handles.streams[index];
    pthread_mutex_lock(&lock);
    if (index && !stream) require(cudaStreamCreateWithFlags(&stream, index > 1 ? cudaStreamNonBlocking : 0));
    pthread_mutex_unlock(&lock);
    return stream;
}

static cublasHandle_t blas_of(const Line &l, cublasPointerMode_t mode = CUBLAS_POINTER_MODE_HOST)
{
    cublasHandle_t &blas = handles.blas[l.thread];
    if (!blas) require(cublasCreate(&blas));
    require(cublasSetStream(blas, stream_of(l)));
    require(cublasSetPointerMode(blas, mode));
    return blas;
}

// ---- the host's own work ----

static void print_result(const Line &l, unsigned result)
{
    printf("%d %u\n", number_of(l), result);
}

static unsigned crc32_of(const void *bytes, size_t size)
{
    unsigned crc = ~0u;
    for (size_t i = 0; i < size; i++) {
        crc ^= ((const unsigned char *)bytes)[i];
        for (int bit = 0; bit < 8; bit++) crc = crc >> 1 ^ (crc & 1) * 0xedb88320u;
    }
    return ~crc;
}

struct HostWork {
    const Line &line;
    unsigned *words;
};

// The pause lets later calls pile up behind the function. No result depends on it.
static void run_host_function(void *context)
{
    const HostWork *work = (HostWork *)context;
    const long *n = work->line.numbers;
    usleep(n[4]);
    print_result(work->line, crc32_of(work->words, 4 * n[2]));
    for (long i = 0; i < n[2]; i++) work->words[i] = pattern(n[3], i);
    delete work;
}

static void run_callback(cudaStream_t, cudaError_t error, void *context)
{
    if (!error) run_host_function(context);
}

// ---- verbs ----

#define VERB(name) if (strcmp(l.verb, #name) == 0)

static void run_allocation(const Line &l, const long *n)
{
    char *&memory = handles.memory[l.slots[0]];
    VERB(device) require(cudaMalloc(&memory, n[1]));
    VERB(pinned) require(cudaMallocHost(&memory, n[1]));
    VERB(managed) require(cudaMallocManaged(&memory, n[1]));
    VERB(ordinary) memory = (char *)malloc(n[1]);
    VERB(register) {
        require(cudaHostRegister(memory, n[1], cudaHostRegisterMapped));
        handles.is_registered[l.slots[0]] = true;
    }
    VERB(unregister) {
        require(cudaHostUnregister(memory));
        handles.is_registered[l.slots[0]] = false;
    }
    VERB(free) require(cudaFree(memory));
    VERB(free_pinned) require(cudaFreeHost(memory));
    VERB(free_ordinary) free(memory);
    VERB(free_async) require(cudaFreeAsync(address(l, 1), stream_of(l)));
    VERB(crowd) {
        static char bytes[2 * CROWD];
        for (int i = 0; i < CROWD; i++) require(cudaHostRegister(bytes + 2 * i, 1, 0));
    }
    VERB(reset) {
        require(cudaDeviceReset());
        handles = {};
    }
}

static void run_transfer(const Line &l, const long *n)
{
    const cudaMemcpyKind kind = cudaMemcpyDefault;
    VERB(write) for (long i = 0; i < n[1]; i++) address(l, 0)[i] = pattern(n[2], i);
    VERB(write_pointers) *address<Pointers>(l, 0) = {stored_address(l, 1), stored_address(l, 2)};
    VERB(read) print_result(l, crc32_of(address(l, 0), n[1]));
    VERB(fetch) {
        void *bytes = malloc(n[1]);
        require(cudaMemcpy(bytes, address(l, 0), n[1], kind));
        print_result(l, crc32_of(bytes, n[1]));
        free(bytes);
    }
    if (n[0] == NO_STREAM) {
        VERB(copy) require(cudaMemcpy(address(l, 1), address(l, 2), n[3], kind));
        VERB(copy_rows) require(cudaMemcpy2D(address(l, 1), n[5], address(l, 2), n[6], n[3], n[4], kind));
        VERB(fill) require(cudaMemset2D(address(l, 1), n[5], n[2], n[3], n[4]));
        return;
    }
    VERB(copy) require(cudaMemcpyAsync(address(l, 1), address(l, 2), n[3], kind, stream_of(l)));
    VERB(copy_rows)
    require(cudaMemcpy2DAsync(address(l, 1), n[5], address(l, 2), n[6], n[3], n[4], kind, stream_of(l)));
    VERB(fill) require(cudaMemset2DAsync(address(l, 1), n[5], n[2], n[3], n[4], stream_of(l)));
}

#define OVER(count) (count + BLOCK - 1) / BLOCK, BLOCK, 0, stream_of(l)

static void run_launch(const Line &l, const long *n)
{
    VERB(draw) draw<<<OVER(n[2])>>>(address(l, 1), n[2], n[3]);
    VERB(mix) mix<<<OVER(n[3])>>>({address(l, 1), address(l, 2)}, n[3]);
    VERB(gather) gather<<<OVER(n[3])>>>(address(l, 1), address(l, 2), n[3]);
    VERB(histogram) histogram<<<OVER(n[3])>>>(address(l, 1), address(l, 2), n[3]);
    VERB(total) total<<<OVER(n[3])>>>(address<float>(l, 1), address<float>(l, 2), n[3]);
    VERB(point) point<<<1, 1, 0, stream_of(l)>>>(address<Pointers>(l, 1), stored_address(l, 2), stored_address(l, 3));
    VERB(follow) follow<<<OVER(n[2])>>>(address<Pointers>(l, 1), n[2]);
    VERB(swap_variables) swap_variables<<<OVER(VARIABLE_WORDS)>>>();
    VERB(print) print<<<1, 1, 0, stream_of(l)>>>(address(l, 1), number_of(l));
    VERB(function) require(cudaLaunchHostFunc(stream_of(l), run_host_function, new HostWork{l, address(l, 1)}));
    VERB(callback) require(cudaStreamAddCallback(stream_of(l), run_callback, new HostWork{l, address(l, 1)}, 0));
}

static void run_library(const Line &l, const long *n)
{
    const float zero = 0, two = 2;
    const auto floats = [&](int word) { return address<float>(l, word); };
    VERB(scal) require(cublasSscal(blas_of(l), n[2], &two, floats(1), 1));
    VERB(gemm)
    require(cublasSgemm(blas_of(l), CUBLAS_OP_N, CUBLAS_OP_N, n[3], n[3], n[3], &two, floats(2), n[3], floats(2), n[3],
                        &zero, floats(1), n[3]));
    VERB(asum) {
        float sum;
        require(cublasSasum(blas_of(l), n[2], floats(1), 1, &sum));
        print_result(l, sum);
    }
    VERB(asum_to_host) require(cublasSasum(blas_of(l), n[3], floats(2), 1, floats(1)));
    VERB(asum_to_device) require(cublasSasum(blas_of(l, CUBLAS_POINTER_MODE_DEVICE), n[3], floats(2), 1, floats(1)));
    VERB(reverse) thrust::reverse(thrust::cuda::par.on(stream_of(l)), address(l, 1), address(l, 1) + n[2]);
    VERB(reduce) print_result(l, thrust::reduce(thrust::cuda::par.on(stream_of(l)), address(l, 1), address(l, 1) + n[2]));
}

template <class Query> static void poll_until_ready(Query query)
{
    cudaError_t error;
    while ((error = query()) == cudaErrorNotReady) usleep(100);
    require(error);
}

static void run_synchronisation(const Line &l, const long *n)
{
    cudaEvent_t *events = handles.events;
    VERB(record) {
        if (!events[n[1]]) require(cudaEventCreate(&events[n[1]]));
        require(cudaEventRecord(events[n[1]], stream_of(l)));
    }
    VERB(wait_event) require(cudaStreamWaitEvent(stream_of(l), events[n[1]], 0));
    VERB(sync_event) require(cudaEventSynchronize(events[n[0]]));
    VERB(poll_event) poll_until_ready([&] { return cudaEventQuery(events[n[0]]); });
    VERB(elapsed) {
        float ms;
        require(cudaEventElapsedTime(&ms, events[n[0]], events[n[1]]));
        print_result(l, ms >= 0);
    }
    VERB(destroy_event) {
        require(cudaEventDestroy(events[n[0]]));
        events[n[0]] = NULL;
    }
    VERB(sync_stream) require(cudaStreamSynchronize(stream_of(l)));
    VERB(poll_stream) poll_until_ready([&] { return cudaStreamQuery(stream_of(l)); });
    VERB(sync) require(cudaDeviceSynchronize());
}

static void run_line(const Line &l)
{
    current = &l;
    for (auto run : {run_allocation, run_transfer, run_launch, run_library, run_synchronisation}) run(l, l.numbers);
    require(cudaGetLastError());
}

// ---- threads and exits ----

static void run_late_lines()
{
    for (int i = first_late_line; i < line_count; i++) run_line(lines[i]);
}

// The words of `exit` are the status, and 1 if the handler for the later lines is older than the runtime's first call.
static void *run_thread(void *argument)
{
    const long thread = (long)argument;
    for (int i = 0; i < first_late_line; i++) {
        const Line &l = lines[i];
        VERB(meet) pthread_barrier_wait(&barrier);
        VERB(exit) {
            pthread_barrier_wait(&barrier);
            while (l.thread != thread) pause();
            if (!l.numbers[1]) atexit(run_late_lines);
            exit(l.numbers[0]);
        }
        if (l.thread == thread) run_line(l);
    }
    pthread_barrier_wait(&barrier);
    return NULL;
}

static void read_program()
{
    for (char text[256]; line_count < LINES && fgets(text, sizeof text, stdin);) {
        Line &l = lines[line_count++];
        l.thread = atoi(strtok(text, " \n") + 1);
        snprintf(l.verb, sizeof l.verb, "%s", strtok(NULL, " \n"));
        const char *word;
        for (int i = 0; i < WORDS && (word = strtok(NULL, " \n")); i++)
            if (sscanf(word, "m%d+%ld", &l.slots[i], &l.numbers[i]) != 2) l.numbers[i] = atol(word);
        VERB(exit) {
            first_late_line = line_count;
            if (l.numbers[1]) atexit(run_late_lines);
        }
    }
    if (!first_late_line) first_late_line = line_count;
}

int main()
{
    pthread_t threads[THREADS];
    read_program();
    pthread_barrier_init(&barrier, NULL, THREADS);
    for (long i = 1; i < THREADS; i++) pthread_create(&threads[i], NULL, run_thread, (void *)i);
    run_thread(0);
    for (long i = 1; i < THREADS; i++) pthread_join(threads[i], NULL);
}
