// Copies and waits, which check their own results on any device. The argument names the part to run. Each phase begins
// with a line in the fake driver's trace, if there is one.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <algorithm>
#include <vector>

enum { COUNT = (9 << 18) + 25, BYTES = COUNT * sizeof(int) };

#define EXPECT(condition) expect(condition, __LINE__)

__global__ void tick(int *x) { x[threadIdx.x]++; }
__global__ void follow(int **rows) { rows[0][threadIdx.x] += 5; }

__global__ void add(float *total, float x) { atomicAdd(total, x); }
template <class T> __global__ void add_terms(T *totals, const T *terms)
{
    atomicAdd(totals + blockIdx.x, terms[blockIdx.x * blockDim.x + threadIdx.x]);
}
__global__ void add_beside(float *total, int offset) { atomicAdd(total + offset * (int)threadIdx.x, 1.0f); }
__global__ void put(char *x, const int *place) { x[*place] = 1; }
__global__ void triple(int *to, const int *from) { to[blockIdx.x * 64] = 3 * from[blockIdx.x * 64]; }
__global__ void halve(float *x) { *x /= 2; }

static void expect(bool holds, int line)
{
    if (holds) return;
    fprintf(stderr, "line %d\n", line);
    _exit(2);
}

static void begin_phase(const char *name)
{
    if (!getenv("MYCEL_FAKE_TRACE")) return;
    FILE *trace = fopen(getenv("MYCEL_FAKE_TRACE"), "a");
    fprintf(trace, "phase %s\n", name);
    fclose(trace);
}

static void count_up(int *x, int first)
{
    for (int i = 0; i < COUNT; i++) x[i] = first + i;
}

// After `tick` with one thread.
static bool is_ticked(const int *x, int first)
{
    for (int i = 1; i < COUNT; i++)
        if (x[i] != first + i) return false;
    return x[0] == first + 1;
}

static void copy_both_ways()
{
    std::vector<int> plain(COUNT);
    int *x, *y, *pinned, *small;
    cudaMalloc(&x, BYTES);
    cudaMalloc(&y, BYTES);
    cudaMallocHost(&pinned, BYTES);
    cudaMallocHost(&small, 4);
    count_up(plain.data(), 7);
    cudaMemcpy(x, plain.data(), BYTES, cudaMemcpyHostToDevice);
    tick<<<1, 1>>>(x);
    cudaDeviceSynchronize();
    begin_phase("download");
    cudaMemcpy(pinned, x, BYTES, cudaMemcpyDeviceToHost);
    EXPECT(is_ticked(pinned, 7));
    begin_phase("upload");
    count_up(pinned, 100);
    cudaMemcpy(x, pinned, BYTES, cudaMemcpyHostToDevice);
    count_up(pinned, 0);
    tick<<<1, 1>>>(x);
    cudaDeviceSynchronize();
    begin_phase("rest");
    cudaMemcpy(plain.data(), x, BYTES, cudaMemcpyDeviceToHost);
    EXPECT(is_ticked(plain.data(), 100));

    // An address in a copy that nobody has searched moves to another array, and is followed there.
    *small = 30;
    memcpy(pinned + 1000, &small, sizeof small);
    cudaMemcpy(y, pinned, BYTES, cudaMemcpyHostToDevice);
    int **rows;
    cudaMalloc(&rows, sizeof *rows);
    cudaMemcpy(rows, y + 1000, sizeof *rows, cudaMemcpyDeviceToDevice);
    cudaFree(y);
    follow<<<1, 1>>>(rows);
    follow<<<1, 1>>>(rows);
    cudaDeviceSynchronize();
    EXPECT(*small == 40);

    // A kernel uses the pinned block itself, behind a queued copy.
    cudaMemcpyAsync(pinned, x, BYTES, cudaMemcpyDeviceToHost);
    tick<<<1, 1>>>(pinned + 1);
    cudaDeviceSynchronize();
    EXPECT(pinned[1]-- == 102 && is_ticked(pinned, 100));
    cudaFreeHost(pinned);
    cudaMallocHost(&pinned, BYTES);
    cudaMemcpyAsync(pinned, x, BYTES, cudaMemcpyDeviceToHost);
    cudaFreeHost(pinned);
}

static int *managed;

// It runs after the driver's end.
static struct Last {
    ~Last() { EXPECT(!managed || managed[0] == 1); }
} last;

static void share_managed_memory()
{
    const int word = 50;
    int *x, *device, *pinned, **rows, ends[2], got = 0;
    cudaMallocManaged(&x, BYTES);
    cudaMallocManaged(&rows, BYTES);
    cudaMalloc(&device, BYTES);
    EXPECT(std::count(x, x + COUNT, 0) == COUNT);
    count_up(x, 7);
    tick<<<1, 1>>>(x);
    cudaDeviceSynchronize();
    EXPECT(is_ticked(x, 7));
    begin_phase("loop");
    for (int turn = 0; turn < 10; turn++) {
        x[0] = turn;
        tick<<<1, 1>>>(x);
        cudaDeviceSynchronize();
        EXPECT(x[0] == turn + 1);
    }
    begin_phase("rest");

    // Copies, fills and system calls keep their order with queued launches.
    tick<<<1, 1>>>(x);
    cudaMemcpy(x, &word, 4, cudaMemcpyHostToDevice);
    tick<<<1, 1>>>(x);
    cudaMemcpy(device, x, BYTES, cudaMemcpyDefault);
    x[0] = 0;
    cudaMemcpy(&got, device, 4, cudaMemcpyDeviceToHost);
    EXPECT(got == 51);
    tick<<<1, 2>>>(x);
    cudaMemset(x, 0, 4);
    EXPECT(x[0] == 0 && x[1] == 9);
    tick<<<1, 1>>>(x + COUNT - 1);
    cudaDeviceSynchronize();
    EXPECT(!pipe(ends) && write(ends[1], x + COUNT - 1, 4) == 4 && read(ends[0], x + COUNT / 2, 4) == 4);
    tick<<<1, 1>>>(x + COUNT / 2);
    cudaMemcpy(&got, x + COUNT / 2, 4, cudaMemcpyDeviceToHost);
    EXPECT(got == COUNT + 8);

    // The host stores addresses there, unseen by the runtime.
    cudaMallocHost(&pinned, 4);
    *pinned = 1;
    for (int *to : {x, pinned, device}) {
        rows[0] = to;
        follow<<<1, 1>>>(rows);
        cudaDeviceSynchronize();
    }
    cudaMemcpy(&got, device, 4, cudaMemcpyDeviceToHost);
    EXPECT(x[0] == 5 && *pinned == 6 && got == 56);
    cudaFree(rows);
    x[0] = 0;
    tick<<<1, 1>>>(managed = x);
}

static void leave_managed_memory()
{
    int *x;
    cudaMallocManaged(&x, BYTES);
    tick<<<1, 2>>>(x);
    tick<<<1, 2>>>(x);
    tick<<<1, 2>>>(x + COUNT - 1);
}

static void wait_in_loops()
{
    int *x, *scratch, got = 0;
    cudaMalloc(&x, 4);
    tick<<<1, 1>>>(x);
    tick<<<1, 1>>>(x);
    cudaDeviceSynchronize();
    begin_phase("reads");
    for (int turn = 3; turn < 43; turn++) {
        tick<<<1, 1>>>(x);
        cudaMemcpy(&got, x, 4, cudaMemcpyDeviceToHost);
        EXPECT(got == turn);
    }
    begin_phase("scratch");
    for (int turn = 0; turn < 5; turn++) {
        cudaMalloc(&scratch, 100 << 20);
        tick<<<1, 1>>>(scratch);
        cudaFree(scratch);
    }
    cudaDeviceSynchronize();
    begin_phase("rest");
}

// Each launch rounds once: 2^24 + 64 * 2^-6 is a tie, which stays, and 64 * 2^-5 more is the next float.
static void add_in_loops()
{
    float *total, got = 1 << 24;
    cudaMalloc(&total, 4);
    cudaMemcpy(total, &got, 4, cudaMemcpyHostToDevice);
    for (int turn = 0; turn < 2; turn++) {
        add<<<2, 32>>>(total, 0x1p-6f);
        cudaDeviceSynchronize();
    }
    begin_phase("sums");
    for (int turn = 0; turn < 100; turn++) add<<<2, 32>>>(total, turn < 50 ? 0x1p-6f : 0x1p-5f);
    cudaMemcpy(&got, total, 4, cudaMemcpyDeviceToHost);
    begin_phase("rest");
    EXPECT(got == (1 << 24) + 100);
    halve<<<1, 1>>>(total);
    cudaDeviceSynchronize();
    begin_phase("solver");
    cudaMemset(total, 0, 4);
    for (int turn = 0; turn < 4; turn++) {
        add<<<2, 32>>>(total, 1);
        halve<<<1, 1>>>(total);
    }
    cudaMemcpy(&got, total, 4, cudaMemcpyDeviceToHost);
    begin_phase("rest");
    EXPECT(got == 32 + 16 + 8 + 4);
}

// Prints a hash of sums whose terms cancel, tie, overflow, and are subnormal, infinite or NaN.
template <class T, class Bits> static void add_hard_terms(int fraction_bits)
{
    enum { TOTALS = 300, TERMS = 4 };
    const Bits sign = (Bits)1 << (8 * sizeof(T) - 1), infinite = (sign - 1) >> fraction_bits;
    auto random = [state = 1ul]() mutable {
        state ^= state << 13;
        state ^= state >> 7;
        return state ^= state << 17;
    };
    std::vector<Bits> bits(TOTALS * TERMS);
    unsigned long long hash = 0;
    T *totals, *terms, got[TOTALS];
    cudaMalloc(&totals, sizeof got);
    cudaMalloc(&terms, TERMS * sizeof got);
    for (int turn = 0; turn < 12; turn++) {
        for (int k = 0; k < TOTALS * TERMS; k += TERMS) {
            const long edges[] = {0, (long)infinite - 1, (long)(random() % infinite), (long)(random() % infinite)};
            const long top = edges[random() % 4], steps[] = {0, 1, fraction_bits + 1, (long)(random() % 200)};
            for (int i = 0; i < TERMS; i++) {
                const Bits exponent = random() % 100 ? std::max(top - steps[random() % 4], 0L) : infinite;
                const Bits fraction = random() % 2 ? random() & (((Bits)1 << fraction_bits) - 1) : 0;
                bits[k + i] = (random() & sign) | exponent << fraction_bits | fraction;
            }
            if (random() % 4 == 0) bits[k + 1] = bits[k] ^ sign;
        }
        cudaMemcpy(terms, bits.data(), TERMS * sizeof got, cudaMemcpyHostToDevice);
        if (turn % 3) cudaMemset(totals, 0, sizeof got);
        add_terms<<<TOTALS, TERMS>>>(totals, terms);
        cudaMemcpy(got, totals, sizeof got, cudaMemcpyDeviceToHost);
        for (const T x : got) {
            Bits word = 1;
            if (x == x) memcpy(&word, &x, sizeof x);
            hash = (hash ^ hash >> 29) * 0x9e3779b97f4a7c15 + word;
        }
    }
    printf("%016llx\n", hash);
}

// The last launch writes that byte of an array of 1001, or adds so many floats beside a total.
static void write_by_index(int last_place, int last_offset)
{
    char *x;
    int *place;
    float *total;
    cudaMalloc(&x, 1001);
    cudaMalloc(&place, 4);
    cudaMalloc(&total, 4);
    for (int turn = 0; turn < 12; turn++) {
        const int chosen = turn < 11 ? 100 * turn : last_place;
        if (turn == 2) begin_phase("guards");
        cudaMemcpy(place, &chosen, 4, cudaMemcpyHostToDevice);
        put<<<1, 1>>>(x, place);
        add_beside<<<1, 2>>>(total, turn < 11 ? 0 : last_offset);
        cudaDeviceSynchronize();
    }
    begin_phase("rest");
}

// Parts go up, are computed and come down. Later turns reuse all buffers without a wait, also for one another's jobs.
static void overlap_copies(bool registers)
{
    enum { PART = 1 << 17, PARTS = 4, ALL = PART * PARTS, SIZE = PART * sizeof(int) };
    std::vector<int> plain(2 * ALL + 3);
    int *in = &plain[3], *out = in + ALL, *x, *y;
    for (int **host : {&in, &out}) {
        if (registers) cudaHostRegister(*host, PARTS * SIZE, 0);
        if (!registers) cudaMallocHost(host, PARTS * SIZE);
    }
    cudaMalloc(&x, PARTS * SIZE);
    cudaMalloc(&y, PARTS * SIZE);
    for (int turn = 0; turn < 2; turn++) {
        for (int i = 0; i < ALL; i++) in[i] = i + turn;
        if (turn) begin_phase("parts");
        for (int at = 0; at < ALL; at += PART) cudaMemcpyAsync(x + at, in + at, SIZE, cudaMemcpyHostToDevice);
        for (int at = 0; at < ALL; at += PART) triple<<<PART / 64, 1>>>(y + at, x + at);
        for (int at = 0; at < ALL; at += PART) cudaMemcpyAsync(out + at, y + at, SIZE, cudaMemcpyDeviceToHost);
        cudaDeviceSynchronize();
        for (int i = 0; i < ALL; i++) EXPECT(out[i] == (i % 64 ? 0 : 3 * (i + turn)));
    }
    begin_phase("rest");
    for (int at = 0; at < ALL; at += PART) {
        cudaMemcpyAsync(x, in + at, SIZE, cudaMemcpyHostToDevice);
        cudaMemsetAsync(y, 1, SIZE);
        triple<<<PART / 64, 1>>>(y, x);
        cudaMemcpyAsync(out + at, y, SIZE, cudaMemcpyDeviceToHost);
        cudaMemcpyAsync(in + at, y + PART, SIZE, cudaMemcpyDeviceToHost);
    }
    cudaDeviceSynchronize();
    for (int i = 0; i < ALL; i++) EXPECT(out[i] == (i % 64 ? 0x01010101 : 3 * (i + 1)));
    for (int i = 0; i < ALL; i++) EXPECT(in[i] == (i % 64 ? 0 : 3 * (PART + i % PART + 1)));

    // A new array is cleared before its upload, and the runtime itself overwrites a source only after that.
    cudaFree(x);
    cudaMalloc(&x, 2 * SIZE);
    cudaMemcpyAsync(x, out, SIZE, cudaMemcpyHostToDevice);
    cudaMemcpyAsync(out, in, SIZE, cudaMemcpyHostToHost);
    cudaMemcpy(in, x, SIZE, cudaMemcpyDeviceToHost);
    for (int i = 0; i < PART; i++) EXPECT(in[i] == (i % 64 ? 0x01010101 : 3 * (i + 1)));
    if (registers) cudaHostUnregister(in);
    if (registers) cudaHostUnregister(out);
}

// Each launch may write anywhere, and changes one byte. The host changes others in between, also back to old values.
static void change_few_pages(int size)
{
    std::vector<char> expected(size);
    char *x;
    int *place;
    cudaMallocManaged(&x, size);
    cudaMalloc(&place, 4);
    for (int turn = 0; turn < 22; turn++) {
        const int chosen = turn == 9 ? size - 1 : turn / 2 * 70001;
        if (turn == 2) begin_phase("pages");
        cudaMemcpy(place, &chosen, 4, cudaMemcpyHostToDevice);
        put<<<1, 1>>>(x, place);
        cudaDeviceSynchronize();
        expected[chosen] = 1;
        EXPECT(!memcmp(x, expected.data(), size));
        x[chosen] = expected[chosen] = turn % 2 * 7;
    }
    begin_phase("rest");
}

// The driver tells only that one of the launches in flight has failed.
static void fail_in_flight()
{
    int *x;
    cudaMalloc(&x, 8);
    cudaMemset(x, 0, 8);
    for (int turn = 0; turn < 3; turn++) {
        cudaDeviceSynchronize();
        tick<<<1, 1>>>(x);
        put<<<1, 1>>>(turn < 2 ? (char *)x + 4 : nullptr, x);
    }
}

int main(int, char **words)
{
    if (!strcmp(words[1], "flight")) fail_in_flight();
    if (!strcmp(words[1], "copies")) copy_both_ways();
    if (!strcmp(words[1], "managed")) share_managed_memory();
    if (!strcmp(words[1], "stray")) leave_managed_memory();
    if (!strcmp(words[1], "waits")) wait_in_loops();
    if (!strcmp(words[1], "sums")) add_in_loops();
    if (!strcmp(words[1], "terms")) add_hard_terms<float, unsigned>(23);
    if (!strcmp(words[1], "terms")) add_hard_terms<double, unsigned long>(52);
    if (!strcmp(words[1], "guards")) write_by_index(atoi(words[2]), atoi(words[3]));
    if (!strcmp(words[1], "overlap")) overlap_copies(!strcmp(words[2], "registered"));
    if (!strcmp(words[1], "pages")) change_few_pages(atoi(words[2]));
    puts(cudaGetErrorName(cudaDeviceSynchronize()));
}
