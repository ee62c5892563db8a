"""Launches on one emulated GPU: all kinds run there, they are queued, and what runs on the cores says so."""
import collections

from harness import World, case, equal, expect
from support.interpreter import PYTHON
from support.kernels.array_scripts import COMMON
from support.kernels.arrays import run, traced
from support.kernels.cc import build, start
from support.kernels.fake_gpus import emulated, phases
from support.kernels.gfx942 import on_gfx942
from support.kernels.launches import gpu_lender
from support.tasks import lenders

COVERS = ("hip/arrays/gpus/devices.c", "hip/arrays/gpus/devices_host.c", "hip/arrays/gpus/devices_totals.c",
          "hip/arrays/gpus/devices_launch.c", "hip/arrays/gpus/devices_shares.c",
          "hip/arrays/gpus/gpu_launch.c", "hip/arrays/gpus/gpu_operands.c", "hip/arrays/queue/queue_here.c",
          "hip/user/passes/translation.c", "hip/user/device/sums.inc", "hip/toolkit/host_shared.c",
          "hip/arrays/gpus/gpu_helpers.c", "hip/arrays/gpus/gpu_overlap.c", "hip/toolkit/host_snapshots.c")
MAIN_CASES = ()
GATE_CASES = ("launches_are_queued_on_a_gpu", "pinned_copies_go_straight_to_a_gpu", "managed_memory_is_the_drivers",
              "a_read_behind_a_launch_waits_once", "float_totals_stay_in_flight",
              "a_gpu_rounds_totals_and_checks_gaps", "copies_overlap_kernels",
              "every_kind_of_launch_runs_on_a_gpu",
              "every_kind_of_launch_runs_as_gfx942")
ON_GPU_LAUNCHES = 14  # that on_gpu.cu makes
LOOPS = f"{63 - 11} {1002 + 502 + 5 + 102} {502 * 64}\n9 {502 * 64 + 5}\n"  # the output of queued.cu's
ON_CORES = "runs on the cores, not on a GPU"

ARRAYS = COMMON + '''
source = """__global__ void count(int *bins, int n) { atomicAdd(bins + threadIdx.x * 7 % n, 1); }
__global__ void relax(int *best) { atomicMin(best + threadIdx.x + 1, best[0] + 1); }"""
count, relax = (mycel.kernel(source, name) for name in ("count", "relax"))
bins = mycel.zeros(100, "i4")
for _ in range(3):
    count.launch(over=256, bins=bins, n=100)
assert np.array_equal(np.asarray(bins), 3 * np.bincount(np.arange(256) * 7 % 100)) and "on_cores" not in bins.places()
best = mycel.array(np.arange(5, 262, dtype="i4"))
for _ in range(2):
    relax.launch(over=256, best=best)
places = best.places()
assert np.asarray(best).tolist() == [5] + [6] * 256
assert (places["launches"], places["launches_on_cores"], list(places["on_cores"])) == (5, 2, ["relax"]), places
'''


def on_gpu(world: World, vendor: str) -> dict[str, str]:
    """A driver that does its work only when somebody waits, and at a fixed speed."""
    return emulated(1, vendor) | {"MYCEL_ON": "gpu", "MYCEL_FAKE_LATE": "1", "MYCEL_FAKE_BLOCK_US": "100", "MYCEL_FAKE_TRACE": world.file("trace", "")}


def counted(calls: list[tuple[str, int]]) -> collections.Counter[str]:
    return collections.Counter(call for call, _ in calls)


@case
def launches_are_queued_on_a_gpu(world: World) -> None:
    """Warm launches are one call each. Copies go at once, blank arrays never, events have the GPU's times, and a late fault is named."""
    build(world, "queued.cu")
    equal(start(world, "./a.out", "loops", **on_gpu(world, "HIP")).stdout, LOOPS, "the output")
    calls = phases(world)
    for phase, launches in (("stencil", 1000), ("indirect", 1000), ("pointers", 100)):
        seen = counted(calls[phase])
        # The only copies are those of each wait's checks: an assert's number, and the gaps around arrays.
        moved = {(call, size) for call, size in calls[phase] if call not in ("launch", "wait")}
        expect(seen["launch"] == launches and seen["wait"] <= 20 and moved <= {("download", 4), ("download", 65536)}, f"{phase}: {seen}, {moved}")
        expect(seen["download"] <= 2 * 7 * seen["wait"], f"{phase}: {seen}")
    equal(counted(calls["copies"]) - collections.Counter(download=1), {"upload": 10, "copy": 10, "launch": 10, "wait": 1}, "the calls for copies")
    equal([call for call in calls["reads"] if call[1] != 65536], [("launch", 1), ("download", 4)] * 10 + [("wait", 0)], "the calls for reads")
    equal([call for call in calls["start"] if call[0] == "upload"], [("upload", 256)], "the uploads before the first loop")

    ran = start(world, "./a.out", "events", **on_gpu(world, "HIP"))
    calls = phases(world)
    equal(ran.stdout, "1.00 3.00 999\n", "milliseconds for 10 and 30 blocks")
    equal(counted(calls["events"]), {"launch": 4, "wait": 1}, "the calls around events")
    slices = [size for call, size in calls["slices"] if call == "launch"]
    expect(slices == [1000] and not counted(calls["blank"])["upload"], f"one launch, and no upload: {calls}")
    equal(ran.stderr.count(f"warning: kernel tick {ON_CORES}: it reads the clock"), 1, ran.stderr)

    sliced = start(world, "./a.out", "events", MYCEL_FAKE_DISPLAY="1", **on_gpu(world, "CUDA"))
    equal(sliced.stdout, ran.stdout, "the output beside a display")
    calls = phases(world)
    slices = [size for call, size in calls["slices"] if call == "launch"]
    expect(sum(slices) == 1000 and max(slices) <= 300, f"slices of about 15 ms: {calls}")
    equal([call for call, _ in calls["slices"]], ["launch"] + ["launch", "await"] * (len(slices) - 1) + ["wait"],
          "each slice is queued ahead")

    for mistake, words in (("stray", "launch 4 of kernel scatter failed on amd:0: the kernel accessed memory outside its buffers: past the end of 'to'"),
                           ("assert", "now[threadIdx.x] >= 0"), ("null", "perhaps through the null pointer")):
        ran = start(world, "./a.out", mistake, status=1, **on_gpu(world, "HIP"))
        expect(words in ran.stderr, f"the message for a {mistake}: {ran.stderr}")


@case
def pinned_copies_go_straight_to_a_gpu(world: World) -> None:
    """Each is one call and one wait, and the pages are released. A driver that refuses them changes no result."""
    size, pages = 4 * ((9 << 18) + 25), (9 << 20) + 4096
    build(world, "traffic.cu")
    equal(start(world, "./a.out", "copies", **on_gpu(world, "HIP")).stdout, "cudaSuccess\n", "the output")
    calls = phases(world)
    calls = {phase: [one for one in made if one[0] != "follow"] for phase, made in calls.items()}
    equal(calls["download"], [("pin", pages), ("download", size), ("wait", 0)], "the calls for a download")
    equal(calls["upload"], [("upload", size), ("wait", 0), ("launch", 1), ("wait", 0)], "the calls for an upload")
    equal([call for call, _ in calls["rest"] if "pin" in call], ["unpin", "pin", "unpin"], "the later calls for pages")
    ran = start(world, "./a.out", "copies", MYCEL_FAKE_FAIL="host_pin:0", **on_gpu(world, "HIP"))
    equal(ran.stdout, "cudaSuccess\n", "the output without pinning")


@case
def managed_memory_is_the_drivers(world: World) -> None:
    """Nothing is copied for it, and a stray write is named. A refusal or a small GPU changes no result."""
    build(world, "traffic.cu")
    for changes, allocations in (({}, 2), ({"MYCEL_FAKE_FAIL": "alloc_managed:0"}, 0),
                                 ({"MYCEL_FAKE_MEMORY": str(16 << 20)}, 1)):
        ran = start(world, "./a.out", "managed", **on_gpu(world, "CUDA") | changes)
        equal(ran.stdout, "cudaSuccess\n", f"the output with {changes}")
        calls = phases(world)
        equal(counted(calls["start"])["managed"], allocations, f"the driver's managed allocations with {changes}")
        if allocations:
            equal(counted(calls["loop"]), {"launch": 10, "wait": 10}, "the calls of the loop")
    said = start(world, "./a.out", "stray", status=1, **on_gpu(world, "CUDA")).stderr
    expect("launch 3 of kernel tick failed on nvidia:0" in said and "past the end of 'x'" in said, said)


@case
def a_read_behind_a_launch_waits_once(world: World) -> None:
    """The program's own thread calls the driver. And a large GPU keeps a freed block for the next allocation."""
    build(world, "traffic.cu")
    env = on_gpu(world, "HIP") | {"MYCEL_FAKE_BLOCK_US": "5", "MYCEL_FAKE_MEMORY": str(64 << 30)}
    env["MYCEL_FAKE_THREADS"] = "1"
    equal(start(world, "./a.out", "waits", **env).stdout, "cudaSuccess\n", "the output")
    calls = phases(world)
    equal(calls["reads"], [("launch", 1), ("download", 4), ("wait", 0)] * 40, "the calls for launches and reads")
    equal(counted(calls["scratch"])["alloc"], 1, "the driver's allocations")


@case
def float_totals_stay_in_flight(world: World) -> None:
    """They are merged in their order, and before any other use of their array. The cores give the same sums."""
    build(world, "traffic.cu")
    for env in ({}, on_gpu(world, "HIP")):
        equal(start(world, "./a.out", "sums", **env).stdout, "cudaSuccess\n", f"the output with {env}")
    seen = counted(phases(world)["sums"])
    expect(seen["launch"] == 100 and seen["wait"] <= 3, f"the calls for 100 launches: {seen}")


@case
def a_gpu_rounds_totals_and_checks_gaps(world: World) -> None:
    """So neither costs a copy or a wait. The sums have the cores' bits, and a write to each end of a gap is named."""
    build(world, "traffic.cu")
    equal(start(world, "./a.out", "sums", **on_gpu(world, "CUDA")).stdout, "cudaSuccess\n", "the output")
    seen = counted(phases(world)["solver"])
    equal((seen["launch"], seen["download"], seen["wait"]), (8, 1, 1), f"a loop that uses its totals: {seen}")
    on_cores = start(world, "./a.out", "terms").stdout
    equal(start(world, "./a.out", "terms", **on_gpu(world, "CUDA")).stdout, on_cores, "the hashes of hard sums")
    expect(counted(phases(world)["start"])["helper"] >= 40, "the GPU has merged them")
    equal(start(world, "./a.out", "guards", "1000", "0", **on_gpu(world, "CUDA")).stdout, "cudaSuccess\n", "the output")
    seen = counted(phases(world)["guards"])
    equal((seen["download"], seen["wait"]), (0, 10), f"a loop with loaded indices: {seen}")
    for place, offset in ((1001, 0), (1001 + 30000, 0), (1000 + 65536, 0), (-1, 0), (-65536, 0), (0, 1)):
        said = start(world, "./a.out", "guards", str(place), str(offset), status=1, **on_gpu(world, "CUDA")).stderr
        kernel, side = "add_beside" if offset else "put", "before" if place < 0 else "past the end of"
        expect(f"launch 12 of kernel {kernel} failed on nvidia:0" in said and side in said, said)
    said = start(world, "./a.out", "flight", status=1, **on_gpu(world, "CUDA")).stderr
    expect("launch 3 of kernel tick, or a later one of 2 in flight, perhaps of put, failed" in said, said)


@case
def copies_overlap_kernels(world: World) -> None:
    """Each part's kernel follows only its upload, and its download only that kernel. Any such order is right."""
    build(world, "traffic.cu")
    for order in ("own", "others"):
        for memory in ("registered", "pinned"):
            ran = start(world, "./a.out", "overlap", memory, MYCEL_FAKE_ORDER=order, **on_gpu(world, "HIP"))
            equal(ran.stdout, "cudaSuccess\n", f"the output for {memory} memory in the order '{order}'")
            calls = phases(world)["parts"]
            expect(counted(calls)["wait"] == 1 and counted(phases(world)["start"])["pin"] == 2, f"{memory}: {calls}")
    expected = ["upload"] * 4 + ["follow", "launch"] * 4 + ["follow", "download"] * 4 + ["follow", "wait"]
    equal([call for call, _ in calls], expected, "the calls")


@case
def only_changed_pages_come_back(world: World) -> None:
    """Of managed memory that isn't the driver's, on one GPU and on two."""
    build(world, "traffic.cu")
    for env in ({}, {"MYCEL_FAKE_DEVICES": "2", "MYCEL_SPREAD": "2"}):
        ran = start(world, "./a.out", "pages", "800001", **on_gpu(world, "CUDA") | env)
        equal(ran.stdout, "cudaSuccess\n", f"the output with {env}")
        fetched = sum(size for call, size in phases(world)["pages"] if call == "download")
        expect(fetched <= 20 * 3 * 4096, f"{fetched} bytes for 20 synchronisations with {env}")


def check_on_gpu(world: World, on_cores: str, env: dict[str, str]) -> None:
    ran = start(world, "./a.out", **env)
    equal(ran.stdout, on_cores, f"the output with {env}")
    expect(ON_CORES not in ran.stderr and counted(phases(world)["start"])["launch"] >= ON_GPU_LAUNCHES, f"all launches reach the GPU: {ran.stderr}")
    equal(ran.stderr.count("two ranges of HostRegister adjoin"), 1, ran.stderr)
    sizes = {size for call, size in phases(world)["start"] if call == "download"}
    expect({309 * 4, 311 * 4} <= sizes, f"pinned and registered memory comes back from the GPU: {sizes}")


def build_for_all_kinds(world: World) -> str:
    build(world, "on_gpu.cu")
    on_cores = start(world, "./a.out").stdout
    expect("line" not in on_cores and on_cores.endswith("cudaSuccess\n"), on_cores)
    return on_cores


@case
def every_kind_of_launch_runs_on_a_gpu(world: World) -> None:
    """Atomics, fences, null arguments, stored pointers and running sums give the cores' output as PTX."""
    check_on_gpu(world, build_for_all_kinds(world), on_gpu(world, "CUDA"))


@case
def every_kind_of_launch_runs_as_gfx942(world: World) -> None:
    """The same as AMD's code, in which the threads of a wave contend for the locks of running sums."""
    on_cores = build_for_all_kinds(world)
    with on_gfx942(world) as env:
        check_on_gpu(world, on_cores, env | on_gpu(world, "HIP"))


@case
def launches_on_cores_name_their_reason(world: World) -> None:
    """For Python's arrays, beside a small GPU, and on a member's GPU. The output stays the same."""
    said = run(world, traced(world) | on_gpu(world, "HIP"), "sh", "-c", f"{PYTHON} {world.file('arrays.py', ARRAYS)} 2>&1")
    equal([line.split()[3] for line in said.splitlines() if ON_CORES in line], ["relax"], f"the warnings: {said}")
    on_cores = build_for_all_kinds(world)
    check_on_gpu(world, on_cores, on_gpu(world, "HIP"))
    first, _ = lenders(world, 1)
    gpu_lender(world, first, "card", "HIP", "--lend-gpu")
    for env, kernels in ((on_gpu(world, "HIP") | {"MYCEL_FAKE_MEMORY": str(2 << 20)}, ["walk", "add_terms"]),
                         ({"MYCEL_ON": "mesh,gpu", "MYCEL_HOME": first.home}, ["compact", "add_halves", "walk"])):
        ran = start(world, "./a.out", **env)
        equal((ran.stdout, [line.split()[3] for line in ran.stderr.splitlines() if ON_CORES in line]), (on_cores, kernels), f"with {env}: {ran.stderr}")
    build(world, "queued.cu")
    ran = start(world, "./a.out", "loops", MYCEL_ON="mesh,gpu", MYCEL_HOME=first.home, MYCEL_FAKE_TRACE=world.file("unused", ""))
    equal((ran.stdout, ran.stderr), (LOOPS, ""), "atomics and stored pointers on a member's GPU")
