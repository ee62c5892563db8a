"""`mycel cc`: CUB's algorithms over whole arrays, and habits of programs that nvcc allows. The host's library gives the expected values."""
from harness import World, case, equal
from support.kernels.cc import start
from support.kernels.fake_gpus import fake
from support.tasks import lenders

COVERS = ("hip/toolkit/include/mycel_cub_device.h",)
MAIN_CASES = ()

START = r"""#include <cub/cub.cuh>
#include <algorithm>
#include <numeric>
#include <vector>
using std::vector;
template <class T> T *upload(const vector<T> &v)
{
    T *at;
    cudaMalloc(&at, v.size() * sizeof(T));
    return cudaMemcpy(at, v.data(), v.size() * sizeof(T), cudaMemcpyHostToDevice), at;
}
template <class T> void check(const char *what, const T *at, const vector<T> &wanted)
{
    vector<T> got(wanted.size());
    cudaMemcpy(got.data(), at, got.size() * sizeof(T), cudaMemcpyDeviceToHost);
    printf("%s ", got == wanted ? what : "WRONG");
}
#define RUN(call, ...) { size_t bytes; void *room = 0; cub::call(room, bytes, __VA_ARGS__); cub::CachingDeviceAllocator(true).DeviceAllocate(&room, bytes); cub::call(room, bytes, __VA_ARGS__); }
int main()
{
    const int n = 1000;
    vector<int> numbers(n), wanted(n);
    for (int i = 0; i < n; i++) numbers[i] = i * 7919 % 41 / 2 - 9;
    int *in = upload(numbers), *out = upload(numbers), *one = upload(vector<int>(2));
"""

MOVES = START + r"""
    vector<float> keys(n), sorted(n);
    vector<int> order(n);
    std::iota(order.begin(), order.end(), 0);
    for (int i = 0; i < n; i++) keys[i] = numbers[i] * (i % 2 ? .37f : -1e9f);
    cub::DoubleBuffer<float> k(upload(keys), upload(keys));
    cub::DoubleBuffer<int> v(upload(order), upload(order));
    RUN(DeviceRadixSort::SortPairsDescending, k, v, n)
    std::stable_sort(order.begin(), order.end(), [&](int a, int b) { return keys[a] > keys[b]; });
    for (int i = 0; i < n; i++) sorted[i] = keys[order[i]];
    check("keys", k.Current(), sorted), check("values", v.Current(), order);
    RUN(DeviceSelect::Flagged, out, in, out, one, n)
    wanted = numbers, wanted.erase(std::remove(wanted.begin(), wanted.end(), 0), wanted.end());
    check("flagged", out, wanted), check("count", one, {(int)wanted.size()});
}
"""

TOTALS = START + r"""
    RUN(DeviceScan::ExclusiveSum, out, out, n)
    std::exclusive_scan(numbers.begin(), numbers.end(), wanted.begin(), 0), check("exclusive", out, wanted);
    RUN(DeviceScan::InclusiveScan, in, out, cub::Max(), n)
    std::inclusive_scan(numbers.begin(), numbers.end(), wanted.begin(), cub::Max()), check("inclusive", out, wanted);
    RUN(DeviceReduce::Sum, in, one, n)
    check("sum", one, {std::accumulate(numbers.begin(), numbers.end(), 0)});
    RUN(DeviceReduce::Sum, in, one, 0)
    check("nothing", one, {0});
    RUN(DeviceReduce::ArgMax, in, (cub::KeyValuePair<int, int> *)one, n)
    check("largest", one, {int(std::max_element(numbers.begin(), numbers.end()) - numbers.begin()), 11});
    RUN(DeviceHistogram::HistogramEven, in, out, 4, -3, 9, n)
    wanted = {0, 0, 0};
    for (int x : numbers) if (x >= -3 && x < 9) wanted[(x + 3) / 4]++;
    check("histogram", out, wanted);
}
"""

HABITS = r"""#include <cuda.h>
#include <cuda_gl_interop.h>
#include <device_atomic_functions.h>
#include <cuda/std/array>
template <class T> struct Box { T x; __host__ __device__ Box(T x); __host__ __device__ T twice() const; };
template <class T> Box<T>::Box(T x) : x(x) {}
template <class T>
T Box<T>::twice() const { return 2 * x; }
int *same(int *at);
__host__ __device__ int*same(int *at) { return at; }
__global__ void k(cuda::std::array<int, 2> a, int *sum) { *sum = Box<int>(a[0]).twice() + *same(sum); }
template <int n> __global__ void unused(int *x) { *x = undeclared + n; }
int first(auto &number) { return std::exchange(number, 0); }
__constant__ int named;
__attribute__((noinline)) bool wraps(int n) { return n + 1 < n; }
int main()
{
    cudaDeviceProp p;
    int five = 5, back = 0;
    cudaMemcpyToSymbol("named", &five, sizeof five), cudaMemcpyFromSymbol(&back, named, sizeof back);
    std::memcpy(&five, &back, sizeof back);
    if (Box<int>(five).twice() != 10 || !wraps(INT_MAX - 5 + back)) return 2;
    return cudaGetDeviceProperties(&p, 0) != CUDA_SUCCESS || !first(p.deviceOverlap);
}
"""


@case
def cub_sorts_scans_and_selects(world: World) -> None:
    """The sort is stable, and an output may be the input. On cores, on a GPU and on three members."""
    start(world, world.binary, "cc", world.file("moves.cu", MOVES))
    first, _ = lenders(world, 4)
    for env in ({}, fake() | {"MYCEL_ON": "gpu"}, {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home, "MYCEL_SPREAD": "3"}):
        ran = start(world, "./a.out", **env)
        equal((ran.stdout, ran.stderr), ("keys values flagged count ", ""), f"the output with {env}")


@case
def cub_gives_totals(world: World) -> None:
    """Of several chunks, and of no item."""
    start(world, world.binary, "cc", world.file("totals.cu", TOTALS))
    equal(start(world, "./a.out").stdout, "exclusive inclusive sum nothing largest histogram ", "the output")


@case
def habits_of_nvcc_are_allowed(world: World) -> None:
    """Marks on only one declaration, headers that others bring along,
    `auto` parameters in C++17, an unused template with an error, a symbol's name in a string, ints that wrap, and the driver's name for success."""
    start(world, world.binary, "cc", "-O2", "-std=c++17", world.file("habits.cu", HABITS))
    start(world, "./a.out")
