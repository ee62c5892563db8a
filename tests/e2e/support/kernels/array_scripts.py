"""Kernels and programs for cases_arrays.py."""

KERNELS = """struct Push { float by; short at; };
__constant__ int weights[2];
__global__ void heat(const float *now, float *next, int width, int height)
{
    const int x = blockIdx.x * blockDim.x + threadIdx.x, y = blockIdx.y * blockDim.y + threadIdx.y, i = y * width + x;
    if (x > 0 && y > 0 && x < width - 1 && y < height - 1) next[i] = (now[i - 1] + now[i + 1] + now[i - width] + now[i + width]) / 4;
}
// to[i * step % n] takes from[(i + shift) % n]; `fault` chooses a mistake.
__global__ void mix(const unsigned *from, unsigned *to, long n, long step = 1, long shift = 0, int fault = 0)
{
    const long i = mycel_index();
    if (i < n) to[i * step % n] = (from ? from[(i + shift) % n] : 7) * 2654435761u + (unsigned)i;
    if (i == 300 && fault == 1) to[n] = 1;
    if (i == 300 && fault == 2) to[-1] = 1;
    if (i == 300 && fault == 3) to[i] = from[-1];
    if (i == 300 && fault == 4) to[i] /= shift;
    while (fault == 5) ((volatile unsigned *)to)[i % n]++;
    if (fault == 6 && !threadIdx.x) to[0] = blockIdx.x;
}
__global__ void totals(const float *x, Push push, unsigned *bins, long *count, int *least, double *sum, mycel_hits *hits)
{
    const long i = mycel_index();
    if (i >= mycel_over) return;
    atomicAdd(&count[i & 1], weights[i & 1]), atomicMin(least, push.at - (int)i), atomicAdd(sum, x[i] * push.by);
    if (bins) atomicAdd(&bins[i % 3], 1);
    if (i % 1000 == 999) mycel_hit(hits, mycel_over - i);
}"""

# `on` makes the arrays: the module mycel, or a mesh.
COMMON = """
import hashlib, math, os, signal, sys, threading, mycel, numpy as np
heat, mix, totals = (mycel.kernel(open("kernels.hip").read(), name) for name in ("heat", "mix", "totals"))

def raises(kind, words, function):
    try:
        function()
    except kind as error:
        assert words in str(error), error
    else:
        sys.exit(f"no error with '{words}'")

def heated(plate, steps):
    now, following = plate.copy(), plate.copy()
    for _ in range(steps):
        following[1:-1, 1:-1] = (now[1:-1, :-2] + now[1:-1, 2:] + now[:-2, 1:-1] + now[2:, 1:-1]) / 4
        now, following = following, now
    return now

def heat_steps(a, b, steps):
    for _ in range(steps):
        heat.launch(over=a.shape[::-1], now=a, next=b, width=a.shape[1], height=a.shape[0])
        a, b = b, a
    return a, b

def mixed(values, n, step, shift):
    i, result = np.arange(n), np.empty(n, "u4")
    result[i * step % n] = values[(i + shift) % n] * np.uint32(2654435761) + i.astype("u4")
    return result

def random_program(on, seed, launches, n=60013):
    '''Accesses change from launch to launch; writes, fills, copies and reads lie between.'''
    rng = np.random.default_rng(seed)
    twins = [rng.integers(0, 2**32, n + 5, "u4") for _ in range(3)]
    arrays = [on.array(twin) for twin in twins]
    for _ in range(launches):
        (i, k), (offset, first), what = rng.permutation(3)[:2], map(int, rng.integers(0, (6, n))), rng.integers(8)
        step, shift, rows = int(rng.choice([1, 1, n - 1, 7])), int(rng.choice([0, 1, 5000, first])), slice(first, first + 20000)
        mix.launch({"from": arrays[i].at(offset)}, over=n, to=arrays[k].at(5 - offset), n=n, step=step, shift=shift)
        twins[k][5 - offset:][:n] = mixed(twins[i][offset:], n, step, shift)
        if what < 3:
            arrays[i][rows] = twins[i][rows] = (0, 0x01020304, twins[k][rows])[what]
        elif what == 3:
            arrays[i][...], twins[i][...] = arrays[k], twins[k]
        elif what == 4:
            arrays[i][:n], twins[i][:n] = arrays[i].at(5), twins[i][5:].copy()
        elif what == 5:
            assert np.array_equal(arrays[k][rows], twins[k][rows]) and arrays[k][first] == twins[k][first]
    assert all(np.array_equal(np.asarray(array), twin) for array, twin in zip(arrays, twins))

def check_totals(on):
    x, push = np.random.default_rng(2).normal(size=50001).astype("f4") * 1e9, np.array((3, 9), np.dtype("f4,i2", align=True))
    for given, bins in ((on.array(x), None), (x, on.zeros(3, "u4"))):
        r = totals.launch(over=len(x), x=given, push=push, weights=[2, -3], bins=bins, count=mycel.Sum(2), least=mycel.Min(),
                          sum=mycel.FSum(), hits=mycel.Hits(3))
        assert (list(r.count), r.least[0], r.sum[0]) == ([50002, -75000], -49991, math.fsum((x * np.float32(3)).tolist())), vars(r)
        assert (r.hits.count, list(r.hits.values)) == (50, [2, 1002, 2002]), r.hits
    assert list(np.asarray(bins)) == [16667] * 3

def check_faults(on, faults):
    a, b = on.array(np.arange(1000, dtype="u4")), on.zeros(1000, "u4")
    for fault, words in faults:
        c = on.zeros(1000, "u4")
        def two():
            mix.launch({"from": a}, over=1000, to=b, n=1000, fault=fault)
            mix.launch({"from": b}, over=1000, to=c, n=1000)
            c.wait()
        raises(mycel.KernelError, words, two)
        raises(mycel.KernelError, "is invalid until it is written whole, since launch", lambda: b[0])
        assert a[999] == 999
        b[...] = 0
    assert not np.asarray(b).any()
"""

HERE = COMMON + """
plate = np.random.default_rng(1).random((301, 403), "f4")
a, _ = heat_steps(mycel.array(plate), mycel.array(plate), 50)
assert np.array_equal(np.asarray(a), heated(plate, 50))
assert a.hash() == hashlib.blake2b(heated(plate, 50).tobytes(), digest_size=32).hexdigest()
assert mycel.array(np.array([0xffc00001], "u4").view("f4")).hash() == mycel.array(np.array([0x7fc00000], "u4").view("f4")).hash()
for index in (3, (-1, 2), (slice(2, 9), 4), (5, slice(None, None, 2)), (1, [3, 1]), ..., slice(9, 2)):
    plate = np.asarray(a)
    a[index] = plate[index] = plate[index] + 1
    assert np.array_equal(np.asarray(a), plate) and np.array_equal(a[index], plate[index]), index

# The search for races: in the first launch, and in the second one, where the arrays alias.
u = mycel.zeros(1000, "u4")
raises(mycel.KernelError, "launch 1 of kernel mix has a race: block", lambda: (mix.launch({"from": None}, over=1000, to=u, n=1000, fault=6), u.wait()))
u[...] = 1
raises(mycel.KernelError, "reads to[", lambda: (mix.launch({"from": u}, over=1000, to=u, n=1000, shift=1), u.wait()))
u[...] = 1
mix.launch({"from": u}, over=1000, to=u, n=1000)
assert np.array_equal(np.asarray(u), mixed(np.ones(1000, "u4"), 1000, 1, 0))
# A race within a block fails each launch in which it changes bits.
mirror = mycel.kernel("__global__ void mirror(int *a, int by) { __shared__ int s[64]; const int t = threadIdx.x;"
                      "s[t] = t + 1; a[t] = 5 + s[63 - t] / by; }")
mirrored = mycel.zeros(64, "i4")
for _ in range(3):
    raises(mycel.KernelError, "a race between a block's threads",
           lambda: (mirror.launch(over=64, block=64, a=mirrored, by=1), mirrored.wait()))
    mirrored[...] = 0
mirror.launch(over=64, block=64, a=mirrored, by=100)
assert mirrored[:].tolist() == [5] * 64
check_faults(mycel, [(3, "in block 1: the kernel accessed memory outside its buffers: before 'from'")])
check_faults(mycel, [(1, "in block 1: the kernel accessed memory outside its buffers: past the end of 'to'"), (2, "before 'to'"), (4, "divided an integer by zero")])
raises(mycel.KernelError, "through the null pointer 'to'", lambda: (mix.launch({"from": u}, over=9, to=None, n=9), u.wait()))
random_program(mycel, 1, 100)

# Cores share a long launch with atomics, unless its blocks may meet in another array: one core gives these an order.
tally = mycel.kernel('''__global__ void tally(unsigned *bins, unsigned *last, unsigned places)
{
    unsigned key = mycel_index();
    for (int round = 0; round < 200; round++) key = key * 3 ^ key >> 7;
    atomicAdd(&bins[mycel_index() % 1000], 1);
    last[mycel_index() % places] = mycel_index();
    if (key == 1 && places == 1) *last = 0;
}''')
for places in (256, 1 << 19):
    tally = mycel.kernel(tally.source)
    bins, last = mycel.zeros(1000, "u4"), mycel.zeros(places, "u4")
    for _ in range(2):
        tally.launch(over=1 << 19, bins=bins, last=last, places=places)
    assert np.array_equal(bins, 2 * np.bincount(np.arange(1 << 19) % 1000)) and np.array_equal(last, np.arange(1 << 19)[-places:])
check_totals(mycel)

for words, more in (("missing argument n", {}), ("unknown argument 'm'", {"n": 1, "m": 1}), ("fits int64_t", {"n": 0.5}), ("fits int", {"n": 1, "fault": 2**31}),
                    ("astype('u4')", {"n": 1, "to": a}), ("writes only such arrays", {"n": 1, "to": np.zeros(9, "u4")}),
                    ("in another way than a sum allows", {"n": 1, "to": mycel.Sum(9)})):
    raises(mycel.UsageError, words, lambda: mix.launch({"from": u, "to": u, **more}, over=1))
raises(mycel.LimitReached, "MiB, but this machine has", lambda: mycel.zeros(1 << 50, "u1"))

# Ctrl-C ends a kernel that never would, on all cores.
signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell starts its background jobs with SIGINT ignored
threading.Timer(0.2, os.kill, (os.getpid(), signal.SIGINT)).start()
raises(KeyboardInterrupt, "", lambda: (mix.launch({"from": None}, over=1000, to=u, n=1000, fault=5), u.wait()))
raises(mycel.KernelError, "was cancelled", lambda: u[0])
if not os.fork():
    raises(mycel.UsageError, "forked", lambda: a[0])
    os._exit(0 if mycel.array([5])[0] == 5 else 1)
assert os.wait()[1] == 0
a.close()
raises(mycel.UsageError, "closed", lambda: a[0])
"""

# Its argument says whether it uses the mesh.
PROGRAM = r"""
#include <mycel.h>
#include <stdio.h>
static char source[4096];
static unsigned values[5000];
int main(int count, char **words)
{
    struct mycel *m = NULL;
    struct mycel_queue *q;
    struct mycel_kernel *k;
    struct mycel_array *a, *b;
    if (!fread(source, 1, sizeof source, fopen("kernels.hip", "r"))) return 1;
    if ((count > 1 && mycel_open(&m, NULL)) || mycel_queue_open(m, &q) || mycel_kernel_open(m, source, "mix", &k) ||
        mycel_array_open(q, sizeof values, 0, &a) || mycel_array_open(q, sizeof values + 4, 256, &b))
        return puts(mycel_explain()), 1;
    struct mycel_kernel_argument arguments[] = {{"from", "null"}, {"to", "array", a}, {"n", "5e3"}, {"fault", "0"}};
    struct mycel_launch launch = {.size = sizeof launch, .over = 5000, .arguments = arguments, .argument_count = 4};
    int err = mycel_queue_launch(q, k, &launch);
    arguments[0] = (struct mycel_kernel_argument){"from", "array", a};
    arguments[1] = (struct mycel_kernel_argument){"to", "array", b, 4};
    if (err || mycel_queue_launch(q, k, &launch) || mycel_array_read(b, 4, values, sizeof values)) return puts(mycel_explain()), 1;
    for (unsigned i = 0; i < 5000; i++)
        if (values[i] != (7 * 2654435761u + i) * 2654435761u + i) return 2;
    if (mycel_array_read(b, 5, values, sizeof values) != MYCEL_USAGE) return 3;
    arguments[3].value = "1";  // it writes within the alignment's padding
    if (mycel_queue_launch(q, k, &launch) || mycel_queue_wait(q) != MYCEL_FAULT) return 4;
    puts(mycel_explain());
    mycel_array_close(a), mycel_array_close(b), mycel_kernel_close(k), mycel_queue_close(q), mycel_close(m);
    return 0;
}
"""

# With MYCEL_SPREAD=3. Its arguments: a holder's process to kill, its home, and then a command that starts another one.
MESH = COMMON + """
import subprocess, time
mesh = mycel.connect()
plate = np.random.default_rng(1).random((1024, 1000), "f4")
a, b = heat_steps(mesh.array(plate), mesh.array(plate), 10)
before = a.places()
a, b = heat_steps(a, b, 40)
after = a.places()
assert len(after["holders"]) == 3 and all(one["bytes"] < 0.4 * 2 * plate.nbytes for one in after["holders"]), after
assert 0 < after["exchanged_bytes"] - before["exchanged_bytes"] < 40 * 4 * plate[0].nbytes * 1.1, (before, after)  # a row each way at two borders
while "p1: 2 arrays" not in subprocess.run([*sys.argv[3:5], sys.argv[2], "map", "--hw"], capture_output=True, text=True, check=True).stdout:
    time.sleep(0.1)

a, b = heat_steps(a, b, 50)
os.kill(int(sys.argv[1]), signal.SIGKILL)
a, b = heat_steps(a, b, 50)
after = a.places()
assert len(after["holders"]) == 2 and after["rollbacks"], after
subprocess.run(sys.argv[3:], check=True)
steps = 150
while steps < 200 or len(a.places()["holders"]) < 3:
    (a, b), steps = heat_steps(a, b, 1), steps + 1
    time.sleep(0.2 * (steps > 200))
assert a.hash() == hashlib.blake2b(heated(plate, steps).tobytes(), digest_size=32).hexdigest()

random_program(mesh, 2, 40)
check_totals(mesh)
check_faults(mesh, [(1, "in block 1: the kernel accessed memory outside its buffers: past the end of 'to' (on p")])
assert np.array_equal(np.asarray(a), heated(plate, steps))
values, u = np.arange(5000, dtype="u4"), mesh.zeros(5000, "u4")
for collection in (mesh.share(values), mesh.shard(values)):
    mix.launch({"from": collection}, over=5000, to=u, n=5000, shift=3)
    assert np.array_equal(np.asarray(u), mixed(values, 5000, 1, 3))
raises(mycel.LimitReached, "the arrays need 4194", lambda: mesh.zeros(1 << 42, "u1"))
raises(mycel.UsageError, "one queue or connection", lambda: mix.launch({"from": mycel.zeros(9, "u4")}, over=9, to=u, n=9))
os.kill(os.getpid(), signal.SIGKILL)
"""

# Each argument is fits=MIB or refused=MIB.
SIZES = COMMON + """
mesh, kept = mycel.connect(), []
for outcome, mib in (word.split("=") for word in sys.argv[1:]):
    if outcome == "fits":
        kept.append(mesh.zeros(int(mib) << 20, "u1"))
    else:
        raises(mycel.LimitReached, "the members lend at most", lambda: mesh.zeros(int(mib) << 20, "u1"))
"""

# Seven members lend.
MANY = COMMON + """
import resource
plate = np.random.default_rng(1).random((512, 500), "f4")
wanted = hashlib.blake2b(heated(plate, 200).tobytes(), digest_size=32).hexdigest()
for holders in (0, 1, 3, 7):
    os.environ["MYCEL_SPREAD"] = str(holders)
    on = mycel.connect() if holders else mycel
    a, _ = heat_steps(on.array(plate), on.array(plate), 200)
    assert a.hash() == wanted and (not holders or len(a.places()["holders"]) == holders), (holders, a.places())
    if holders < 2:
        small, peaks = on.zeros((3, 3), "f4"), []
        for _ in range(5):  # a launch takes over 200 bytes while it is queued or logged
            heat_steps(small, small.copy(), 20000)[0].wait()
            peaks.append(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss)
        assert peaks[-1] - peaks[0] < 80000 * 200 / 1024, peaks
    if holders:
        on.close()
"""

# Two holders. The kernel reads the row that lies `far` rows up, and traps at one cell.
BORDERS = COMMON + """
drift = mycel.kernel('''__global__ void drift(const float *now, float *next, int width, int far, int trap)
{
    const int x = blockIdx.x * blockDim.x + threadIdx.x, y = blockIdx.y * blockDim.y + threadIdx.y, i = y * width + x;
    if (i == trap) __builtin_trap();
    if (y >= far) next[i] = (now[i] + now[i - far * width]) / 2;
}''')
mesh, plates = mycel.connect(), [np.random.default_rng(k).random((2048, 1024), "f4") for k in range(2)]
arrays = [mesh.array(plate) for plate in plates]

def drift_steps(steps, far):
    for _ in range(steps):
        plates[1][far:] = (plates[0][far:] + plates[0][:-far]) / 2
        plates.reverse()
    for _ in range(steps):
        drift.launch(over=(1024, 2048), now=arrays[0], next=arrays[1], width=1024, far=far, trap=-1)
        arrays.reverse()

# At a distance of 500 the second holder wants rows that the first one has taken for its own.
for far in (1, 500, 3):
    before = arrays[0].places()["overlaps"]
    drift_steps(60, far)
    assert np.array_equal(np.asarray(arrays[0]), plates[0]), far
    assert far == 500 or arrays[0].places()["overlaps"] > before, (far, arrays[0].places())

# The fault comes after the borders, when the next launch may be on its way.
spare = mesh.zeros((2048, 1024), "f4")
for trap in (500 * 1024, 1500 * 1024):
    def fail():
        spare[...] = 0
        for k in range(12):
            drift.launch(over=(1024, 2048), now=arrays[0], next=spare, width=1024, far=1, trap=trap if k == 9 else -1)
        spare.wait()
    raises(mycel.KernelError, f"of kernel drift failed in block {trap // 1024 // 16 * 64}:", fail)
    raises(mycel.KernelError, "invalid", lambda: np.asarray(spare))
    assert np.array_equal(np.asarray(arrays[0]), plates[0])
"""

# Its arguments are a peer to kill, or 0 for a single step, and the members that must take part.
MESH_GPUS = COMMON + """
mesh, victim, plate = mycel.connect(), int(sys.argv[1]), np.random.default_rng(1).random((192, 128), "f4")
a, b = heat_steps(mesh.array(plate), mesh.array(plate), 100 if victim else 1)
a.wait()
assert sorted(holder["member"] for holder in a.places()["holders"]) == sys.argv[2:], a.places()
assert sorted(holder["member"] for holder in a.places()["holders"] if holder["gpu"]) == ["green", "red"], a.places()
if not victim:
    sys.exit()
random_program(mesh, 1, 20, n=20011)
check_totals(mesh)
a, b = heat_steps(a, b, 50)
a.wait()
rollbacks = a.places()["rollbacks"]
os.kill(victim, signal.SIGKILL)
a, b = heat_steps(a, b, 50)
assert a.hash() == hashlib.blake2b(heated(plate, 200).tobytes(), digest_size=32).hexdigest()
assert a.places()["rollbacks"] > rollbacks, a.places()
"""
