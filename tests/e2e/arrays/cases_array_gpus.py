"""Arrays on emulated GPUs: what crosses the bus, faults, and arrays that are larger than one GPU."""

from harness import World, case, expect
from support.interpreter import PYTHON
from support.kernels.array_scripts import COMMON
from support.kernels.arrays import run, traced
from support.kernels.fake_gpus import MAPPING_CARD, emulated
from support.kernels.launches import gpu_lender
from support.tasks import lenders

COVERS = ("hip/arrays/gpus/devices.c", "hip/arrays/gpus/devices_launch.c", "hip/arrays/gpus/gpu.c", "hip/arrays/gpus/places.c", "hip/arrays/gpus/places_room.c", "hip/launcher/gpu_session.c")
MAIN_CASES = ()
CARD = 4 << 20

# Its arguments are the devices that must take part. A slow machine may cut a step into several launches, so the usual step counts.
GPUS = COMMON + """
devices, plate = sys.argv[1:], np.random.default_rng(1).random((96, 200), "f4")
gpus, row = len(devices) - ("cpu" in devices), plate[0].nbytes
a, b = heat_steps(mycel.array(plate), mycel.array(plate), 170)
a.wait()
launches = []
with open(os.environ["MYCEL_FAKE_TRACE"]) as trace:
    trace.read()
    for _ in range(30):
        a, b = heat_steps(a, b, 1)
        a.wait()
        calls = [line.split()[1:] for line in trace]
        moved = {name: sum(int(size) for call, size in calls if call == name) for name in ("upload", "download")}
        borders = 2 * (len(devices) - 1)
        assert {call for call, _ in calls} <= {"launch", "upload", "download"} and max(moved.values()) <= borders * (row + 8), calls
        launches.append(sum(call == "launch" for call, _ in calls))
assert sorted(launches)[15] == gpus, launches
assert [holder["device"] for holder in a.places()["holders"]] == devices, a.places()
assert a.hash() == hashlib.blake2b(heated(plate, 200).tobytes(), digest_size=32).hexdigest()
random_program(mycel, 1, 40, n=20011)
check_totals(mycel)
"""

PARTITIONS = COMMON + """
plate = np.random.default_rng(1).random((2080, 64), "f4")
a, b = heat_steps(mycel.array(plate), mycel.array(plate), 3)
assert a.hash() == hashlib.blake2b(heated(plate, 3).tobytes(), digest_size=32).hexdigest()
devices = [holder["device"] for holder in a.places()["holders"]]
assert devices == [f"amd:{number}" for number in range(64)] + ["cpu"], devices
with open(os.environ["MYCEL_FAKE_TRACE"]) as trace:
    used = {int(line.split()[0]) for line in trace if " launch " in line}
assert used == set(range(64)), used
"""

# Its argument is the call by which borders must travel.
LINKS = COMMON + """
plate = np.random.default_rng(1).random((96, 200), "f4")
a, b = heat_steps(mycel.array(plate), mycel.array(plate), 4)
a.wait()
with open(os.environ["MYCEL_FAKE_TRACE"]) as trace:
    trace.read()
    a, b = heat_steps(a, b, 4)
    a.wait()
    calls = {line.split()[1] for line in trace}
assert calls == {"launch", "wait", *sys.argv[1:]}, calls
assert np.array_equal(np.asarray(a), heated(plate, 8))
"""

# Its second launch takes an hour.
INTERRUPTED = COMMON + """
import signal
plate = np.zeros((16, 16), "f4")
a, b = heat_steps(mycel.array(plate), mycel.array(plate), 1)
a.wait()
os.environ["MYCEL_FAKE_WAVE_US"] = str(3600 * 10**6)
signal.signal(signal.SIGALRM, signal.default_int_handler)
heat_steps(a, b, 1)
signal.setitimer(signal.ITIMER_REAL, 0.2)
try:
    a.wait()
except KeyboardInterrupt:
    os._exit(7)
"""

# The GPU has 3 MiB.
GPU_FAULTS = COMMON + """
u = mycel.zeros(1000, "u4")
raises(mycel.KernelError, "launch 1 of kernel mix has a race: block", lambda: (mix.launch({"from": None}, over=1000, to=u, n=1000, fault=6), u.wait()))
u[...] = 0
mix.launch({"from": None}, over=1000, to=u, n=1000)  # the cores try each launch until one has passed
check_faults(mycel, [(1, "on amd:0: the kernel accessed memory outside its buffers: past the end of 'to'"), (2, "before 'to'")])
u[...] = 0
raises(mycel.KernelError, "through the null pointer 'to'", lambda: (mix.launch({"from": u}, over=9, to=None, n=9), u.wait()))
for n in (1 << 20, *[1 << 18] * 5):  # the first doesn't fit, and the others only one after the other
    values = np.arange(n, dtype="u4")
    before, given, made = u.places()["bus_bytes"], mycel.array(values), mycel.zeros(n, "u4")
    mix.launch({"from": given}, over=n, to=made, n=n)
    assert np.array_equal(np.asarray(made), mixed(values, n, 1, 0)) and (u.places()["bus_bytes"] > before) == (n < 1 << 20), n
    given.close(), made.close()

# A fault ends a GPU's context, with all that only it had.
kept, safe = mycel.zeros(1000, "u4"), mycel.array([5])
mix.launch({"from": u}, over=1000, to=kept, n=1000)
kept.wait()
raises(mycel.KernelError, "failed on amd:0: FAKE_ERROR_ADDRESS", lambda: (mix.launch({"from": kept}, over=1, to=u, n=1 << 44, shift=1 << 42), u.wait()))
raises(mycel.KernelError, "lost when amd:0 failed", lambda: kept[0])
kept[...] = 3
assert (kept[0], safe[0]) == (3, 5)
"""

POOL_KERNELS = """#define PLACE const int x = blockIdx.x * blockDim.x + threadIdx.x, y = blockIdx.y * blockDim.y + threadIdx.y; if (x >= width || y >= height) return
__global__ void walls(float *a, float *b, int width, int height)
{
    for (int y = blockIdx.x * blockDim.x + threadIdx.x; y < height; y += blockDim.x * gridDim.x)
        a[y * width] = b[y * width] = a[y * width + width - 1] = b[y * width + width - 1] = y;
}
// As in NVIDIA's single_gpu: the first share writes the last row, and the last share the first one.
__global__ void jacobi(const float *now, float *next, int width, int height)
{
    const int x = blockIdx.x * blockDim.x + threadIdx.x + 1, y = blockIdx.y * blockDim.y + threadIdx.y + 1, i = y * width + x;
    if (y >= height - 1 || x >= width - 1) return;
    const float mean = next[i] = (now[i - 1] + now[i + 1] + now[i - width] + now[i + width]) / 4;
    if (y == 1) next[(height - 1) * width + x] = mean;
    if (y == height - 2) next[x] = mean;
}
// Periodic along both axes.
__global__ void torus(const unsigned *now, unsigned *next, int width, int height)
{
    PLACE;
    next[y * width + x] = now[(y + height - 1) % height * width + x] + 3 * now[(y + 1) % height * width + x] + 5 * now[y * width + (x + 1) % width];
}
// The streaming step of lattice Boltzmann, with nine planes in one array.
__global__ void stream(const unsigned *now, unsigned *next, int width, int height)
{
    PLACE;
#pragma unroll
    for (int q = 0; q < 9; q++)
        next[(q * height + y) * width + x] = q + now[(q * height + (y + height + q / 3 - 1) % height) * width + (x + width + q % 3 - 1) % width];
}
__global__ void poke(unsigned *to, int shift, int width, int height)
{
    PLACE;
    to[y * width + x + shift] = 1;
}
// Every share reads all of the table.
__global__ void look_up(const unsigned *table, unsigned *values, int entries, int width, int height)
{
    PLACE;
    values[y * width + x] = table[values[y * width + x] % entries];
}"""

POOL_COMMON = COMMON + """
names = "walls", "jacobi", "torus", "stream", "poke", "look_up"
walls, jacobi, torus, stream, poke, look_up = (mycel.kernel(open("pool.hip").read(), name) for name in names)
card, rng, trace = int(os.environ["MYCEL_FAKE_MEMORY"]), np.random.default_rng(1), open(os.environ["MYCEL_FAKE_TRACE"])
trace.read()

def calls():
    return [(int(device), call, int(size)) for device, call, size in map(str.split, trace)]

def total(seen, name):
    return sum(size for _, call, size in seen if call == name)

def launch(kernel, shape, **arguments):
    kernel.launch(over=shape[:-3:-1], width=shape[-1], height=shape[-2], **arguments)

def turned(now):
    return np.roll(now, 1, 0) + 3 * np.roll(now, -1, 0) + 5 * np.roll(now, -1, 1)

def check_loop(kernel, arrays, gpus, border_bytes, steps=12):
    '''Each array is computed from the one before it. A slow machine may cut a share into several launches, so the best step counts.'''
    launches = []
    for step in range(steps):
        now, following = arrays[step % len(arrays)], arrays[(step + 1) % len(arrays)]
        launch(kernel, now.shape, now=now, next=following)
        now.wait()
        seen = calls()
        if step >= steps // 2:
            assert {call for _, call, _ in seen} <= {"launch", "upload", "download"}, seen
            assert max(total(seen, "upload"), total(seen, "download")) <= border_bytes, seen
            launches.append([device for device, call, _ in seen if call == "launch"])
    assert sorted(min(launches, key=len)) == list(range(gpus)), launches
    assert len(arrays[0].places()["holders"]) == gpus, arrays[0].places()
"""

# Four GPUs, and arrays of three times the memory of one.
POOL = POOL_COMMON + """
plate = rng.random((card * 3 // 8 // 512, 512), "f4")
a, b, row = mycel.array(plate), mycel.array(plate), plate[0].nbytes
plate[:, 0] = plate[:, -1] = np.arange(len(plate))
for kernel, borders in ((heat, 6), (jacobi, 8)):
    walls.launch(over=128, a=a, b=b, width=512, height=len(plate))
    a.wait()
    assert {call for _, call, _ in calls()} <= {"download"}
    check_loop(kernel, [a, b], 4, borders * (row + 8))
plate = heated(plate, 12)
for _ in range(12):
    plate = heated(plate, 1)
    plate[[0, -1], 1:-1] = plate[[-2, 1], 1:-1]
assert np.array_equal(np.asarray(a), plate)

# Fills and copies stay on the GPUs. The third array has room only in the place of another.
calls()
c = a.copy()
c.wait()
seen = calls()
assert total(seen, "copy") >= plate.nbytes - 2 * row and total(seen, "unmap") and not total(seen, "upload"), seen
c[100:-100] = 0
c.wait()
assert not calls()
assert np.array_equal(np.asarray(c)[:100], plate[:100]) and not np.asarray(c)[100:-100].any() and np.array_equal(np.asarray(b)[:, 0], plate[:, 0])
a.close(), b.close(), c.close()

# The first share reads the last row. With six arrays, each launch would fit fewer GPUs, but the loop doesn't.
for count in (2, 6):
    values = rng.integers(0, 2**32, (card * 3 // 4 // count // 512, 512), "u4")
    arrays = [mycel.array(values) for _ in range(count)]
    check_loop(torus, arrays, 4, 8 * row, steps=6 * count)
    for _ in range(6 * count):
        values = turned(values)
    assert np.array_equal(np.asarray(arrays[0]), values)
    [array.close() for array in arrays]

values = rng.integers(0, 2**32, (9, card * 3 // 8 // 9 // 128 // 64 * 64, 128), "u4")
a, b = mycel.array(values), mycel.array(values)
check_loop(stream, [a, b], 4, 4 * 6 * values[0, 0].nbytes)
assert all(np.array_equal(a[q], np.roll(values[q], (12 - 12 * (q // 3), 12 - 12 * (q % 3)), (0, 1)) + 12 * q) for q in range(9))
a.close(), b.close()

# The gaps at the real ends are there.
a = mycel.zeros((card * 3 // 4 // 512, 512), "u4")
launch(poke, a.shape, to=a, shift=0)
for shift, gpu, words in ((1, 3, "past the end of"), (-1, 0, "before")):
    a[...] = 0
    raises(mycel.KernelError, f"on amd:{gpu}: the kernel accessed memory outside its buffers: {words} 'to'", lambda: (launch(poke, a.shape, to=a, shift=shift), a.wait()))
"""

# Four GPUs, of which a loop takes only those that it needs.
GROWTH = POOL_COMMON + """
values = rng.integers(0, 2**32, (card * 3 // 16 // 512, 512), "u4")
a = mycel.array(values)
launch(look_up, a.shape, table=np.zeros(1, "u4"), values=a, entries=1)
a.wait()
assert len(a.places()["holders"]) == 1 and not total(calls(), "map")  # it fits whole

# Two GPUs have room for the sizes of these arrays, but three are needed, since each has all of the table.
table = rng.integers(0, 2**32, card // 6, "u4")
a[...], t = values, mycel.array(table)
for _ in range(3):
    a.wait(), calls()
    launch(look_up, a.shape, table=t, values=a, entries=len(table))
    values = table[values % len(table)]
a.wait()
assert {(device, call) for device, call, _ in calls()} == {(device, "launch") for device in range(3)}
assert np.array_equal(np.asarray(a), values)
"""

# The arrays of a launch fit a GPU, but not all three, and the reach changes all the time.
TIGHT = POOL_COMMON + """
random_program(mycel, 2, 100, n=card // 10)
seen = calls()
assert total(seen, "alloc") > 10 * card and total(seen, "copy") and sum(call == "launch" for _, call, _ in seen) >= 100
"""

# The cores must take the launches that need a mapping which the driver refuses.
REFUSED = POOL_COMMON + """
values = rng.integers(0, 2**32, (card * 3 // 8 // 512, 512), "u4")
a, b = mycel.array(values), mycel.array(values)
for _ in range(3):
    launch(torus, a.shape, now=a, next=b)
    a, b, values = b, a, turned(values)
assert np.array_equal(np.asarray(a), values) and not total(calls(), "launch")
a, b = mycel.array(values[:64]), mycel.array(values[:64])
launch(torus, a.shape, now=a, next=b)
assert np.array_equal(np.asarray(b), turned(values[:64])) and total(calls(), "launch")
"""

# Four members with a GPU each. Only a GPU names itself in a fault, so the last launch shows that the shares fit.
LENT = COMMON + """
torus, poke = (mycel.kernel(open("pool.hip").read(), name) for name in ("torus", "poke"))
mesh, height = mycel.connect(), int(sys.argv[1]) * 3 // 8 // 512
values = np.random.default_rng(1).integers(0, 2**32, (height, 512), "u4")
a, b, sizes = mesh.array(values), mesh.array(values), {"over": (512, height), "width": 512, "height": height}
for _ in range(8):
    torus.launch(now=a, next=b, **sizes)
    a, b, values = b, a, np.roll(values, 1, 0) + 3 * np.roll(values, -1, 0) + 5 * np.roll(values, -1, 1)
assert np.array_equal(np.asarray(a), values) and [holder["gpu"] for holder in a.places()["holders"]] == [True] * 4, a.places()
poke.launch(to=b, shift=0, **sizes)
raises(mycel.KernelError, "on amd: the kernel accessed memory outside its buffers: past the end", lambda: (poke.launch(to=b, shift=1, **sizes), b.wait()))
"""


@case
def arrays_stay_on_gpus_without_a_peer(world: World) -> None:
    """A warm step on one GPU is one launch and nothing else; on two, and beside the cores, only borders move. All equal NumPy."""
    env = traced(world)
    script = world.file("gpus.py", GPUS)
    run(world, env | emulated(2, "HIP") | {"MYCEL_ON": "gpu", "MYCEL_SPREAD": "1"}, PYTHON, script, "amd:0")
    run(world, env | emulated(2, "HIP") | {"MYCEL_ON": "gpu", "MYCEL_SPREAD": "2"}, PYTHON, script, "amd:0", "amd:1")
    run(world, env | emulated(1, "CUDA", "HIP") | {"MYCEL_ON": "all", "MYCEL_SPREAD": "3"}, PYTHON, script, "nvidia:0", "amd:0", "cpu")
    run(world, env | emulated(1, "HIP") | {"MYCEL_ON": "gpu", "MYCEL_FAKE_MEMORY": str(3 << 20)}, PYTHON, world.file("faults.py", GPU_FAULTS))
    expect("no usable one" in (said := run(world, env | {"MYCEL_ON": "gpu"}, world.path("main"), status=1)), said)


@case
def gpus_copy_straight_from_each_other(world: World) -> None:
    """Where the driver links them, and a trial copy arrives."""
    env = traced(world) | {"MYCEL_ON": "gpu", "MYCEL_SPREAD": "2", "MYCEL_FAKE_LATE": "1"}
    script, through_host = world.file("links.py", LINKS), ["download", "upload"]
    for vendor, links, calls in (("HIP", "1", ["link"]), ("CUDA", "1", ["link"]), ("HIP", "broken", through_host)):
        run(world, env | emulated(2, vendor) | {"MYCEL_FAKE_LINKS": links}, PYTHON, script, *calls)


@case
def ctrl_c_leaves_a_kernel_without_slices(world: World) -> None:
    """Python gets control back, although nothing stops the kernel."""
    env = traced(world) | emulated(1, "HIP") | {"MYCEL_ON": "gpu", "MYCEL_FAKE_WAITS": "1"}
    run(world, env, PYTHON, world.file("interrupted.py", INTERRUPTED), status=7)


@case
def arrays_take_64_partitions(world: World) -> None:
    """Eight MI300X in CPX mode are 64 GPUs. The eight of a card may have one address, and each must get work."""
    buses = ",".join(f"{0x10 + number // 8:02x}" for number in range(64))
    env = traced(world) | emulated(64, "HIP") | {"MYCEL_FAKE_PROCESSOR": "gfx942", "MYCEL_FAKE_BUSES": buses}
    run(world, env | {"MYCEL_ON": "all", "MYCEL_SPREAD": "65"}, PYTHON, world.file("partitions.py", PARTITIONS))


@case
def gpus_pool_their_memory(world: World) -> None:
    """Stencils over three times a GPU's memory take four GPUs. A warm step is one launch on each, and only borders move. All equal NumPy."""
    env = traced(world) | MAPPING_CARD | {"MYCEL_ON": "gpu", "MYCEL_FAKE_MEMORY": str(CARD)}
    world.file("pool.hip", POOL_KERNELS)
    run(world, env | emulated(4, "HIP"), PYTHON, world.file("pool.py", POOL))
    run(world, env | emulated(4, "CUDA"), PYTHON, world.file("growth.py", GROWTH))
    run(world, env | emulated(2, "HIP") | {"MYCEL_FAKE_MEMORY": str(CARD // 8)}, PYTHON, world.file("tight.py", TIGHT))
    for call in ("granularity:0", "permit:300"):
        run(world, env | emulated(4, "HIP") | {"MYCEL_FAKE_FAIL": call}, PYTHON, world.file("refused.py", REFUSED))
    run(world, env | emulated(4, "HIP") | {"MYCEL_FAKE_PROCESSOR": "gfx1201"}, PYTHON, world.path("refused.py"))


@case
def lent_gpus_pool_their_memory(world: World) -> None:
    """A periodic stencil over three times a GPU's memory runs on the GPUs of four members, and equals NumPy."""
    first, _ = lenders(world, 1)
    for number in range(4):
        gpu_lender(world, first, f"card{number}", "HIP", "--lend-gpu", MYCEL_FAKE_MEMORY=str(CARD), **MAPPING_CARD)
    world.file("pool.hip", POOL_KERNELS)
    run(world, traced(world) | {"MYCEL_HOME": first.home, "MYCEL_ON": "gpu", "MYCEL_SPREAD": "4"}, PYTHON, world.file("lent.py", LENT), str(CARD))
