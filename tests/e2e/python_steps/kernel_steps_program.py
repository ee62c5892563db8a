"""A user's programs for cases_kernel_steps.py: `kernel_steps_program.py NAME HOME...` runs the function NAME, with the homes of the lending peers."""
import contextlib
import json
import math
import os
import pathlib
import signal
import subprocess
import sys
import time

import kmeans_kernel
import numpy as np

import mycel

mesh = mycel.connect()
homes = sys.argv[2:]
draw = np.random.default_rng(1)
ROWS = 9001  # nine shards, of which the last doesn't fill a block
# One kernel for many launches, since compiling takes most of the time.
SOURCE = """__global__ void k(const float *x, const uint8_t *tag, const int *table, int64_t reach, int tag_reach, int64_t place, float scale,
                                mycel_fsum *sum, int64_t *tags, mycel_hits *found, float *y) {
    const int64_t i = mycel_index();
    if (i >= mycel_over) return;
    const int64_t from = min(max(i + reach, (int64_t)0), (int64_t)mycel_over - (reach != 1)), tag_from = max(i + tag_reach, (int64_t)0);
    for (uint64_t odd = 1; scale < 0 && odd; odd *= 3) atomicAdd(tags, odd);
    y[i] = x[from] * scale;
    mycel_add(sum, x[from] * scale);
    atomicAdd(tags, (int64_t)tag[tag_from] * table[place]);
    if (tag[tag_from] == 7) mycel_hit(found, i);
}"""
x, tag, table = draw.standard_normal(ROWS, "f4") * 1e6, draw.integers(0, 200, ROWS, "u1"), np.arange(-5, 5, dtype="i4")
kernel = mesh.kernel(SOURCE)


def launch(rows, tags, **changes):
    return kernel.launch(**{"over": ROWS, "x": rows, "tag": tags, "table": table, "reach": 0, "tag_reach": 0, "place": 1, "scale": 3, "sum": mycel.FSum(1),
                            "tags": mycel.Sum(1), "found": mycel.Hits(4), "y": mycel.Out("f4"), **changes})


def check(r, scale=3, factor=-4):
    y = x * np.float32(scale)
    assert r.sum[0] == math.fsum(y.tolist()) and r.tags[0] == int(tag.sum()) * factor, (r.sum, r.tags)
    assert r.found.count == (tag == 7).sum() and np.array_equal(r.found.values, np.flatnonzero(tag == 7)[:4])
    assert np.array_equal(r.y.gather() if isinstance(r.y, mycel.Collection) else r.y, y)
    assert math.isclose(sum(row["share"] for row in r.devices), 1, abs_tol=1e-4), r.devices
    return r


@contextlib.contextmanager
def raises(kind, *words):
    try:
        yield
    except kind as error:
        assert all(word in str(error) for word in words), error
    else:
        raise AssertionError(f"no {kind.__name__} with {words}")


@contextlib.contextmanager
def without_program():
    before, os.environ["MYCEL_PROGRAM"] = os.environ["MYCEL_PROGRAM"], "/bin/false"
    yield
    os.environ["MYCEL_PROGRAM"] = before


def command(*words):
    ran = subprocess.run([os.environ["MYCEL_PROGRAM"], "kernel", "run", "k.hip", "--over", str(ROWS), "--json", "--replace", "table=@table.npy", "reach=0",
                          "tag_reach=0", "place=1", "scale=3", "sum=fsum:1", "tags=sum:1", "found=hits:4", "y=out:f32:1", *words],
                         check=True, capture_output=True, timeout=180)
    return json.loads(ran.stdout.splitlines()[-1])


def await_lenders():
    """A connection's first step waits only briefly for the lenders' terms, and shards stay where it puts them."""
    deadline = time.monotonic() + 120
    while True:
        probe = mesh.shard(x)
        holders = sum(bool(peer["hw"] and peer["hw"]["shards"]) for peer in mesh.command("map", hw=True)["peers"])
        probe.close()
        if holders == len(homes):
            return
        assert time.monotonic() < deadline, f"{holders} of {len(homes)} lenders hold shards"


def results():
    await_lenders()
    pathlib.Path("k.hip").write_text(SOURCE)
    for name, array in (("x", x), ("tag", tag), ("table", table)):
        np.save(name, array)
    here = command("--here", "x=@x.npy", "tag=@tag.npy")["hash"]
    rows, tags = mesh.shard(x), mesh.shard(tag)
    first = check(launch(rows, tags))
    assert len({row["peer"] for row in first.devices}) == len(homes), first.devices
    assert here == first.hash == check(launch(x, tag)).hash == command("x=rows:@x.npy", "tag=rows:@tag.npy")["hash"]
    with without_program():
        check(launch(rows, tags, scale=0.5, place=9, table=table * 2), 0.5, 8)
        check(launch(x, tag, scale=2), 2)
    large = np.arange(400_001, dtype="i4")
    check(launch(rows, tags, table=large, place=400_000), factor=400_000)
    check(launch(rows, tags, table=mesh.share(large), place=400_000), factor=400_000)
    kept = check(launch(rows, tags, scale=2, y=mycel.Out("f4", keep=True)), 2).y
    check(launch(kept, tags, scale=4), 8)
    os.kill(int(pathlib.Path(homes[0], "lock").read_text().split()[0]), signal.SIGKILL)
    check(launch(kept, tags, scale=4), 8)  # its shards come from the launch that wrote them


def faults():
    rows, tags = mesh.shard(x), mesh.shard(tag)
    check(launch(rows, tags))
    for changes, words in (({"reach": -1}, "rows of, or wrote to, 'x'"), ({"reach": 5000}, "rows of, or wrote to, 'x'"), ({"reach": 1}, "'x'"),
                           ({"tag_reach": -1}, "rows of, or wrote to, 'tag'"), ({"tag_reach": 1}, "'tag'"), ({"place": 10}, "past the end of 'table'")):
        with raises(mycel.KernelError, "(blocks ", "faulted on p2", words):
            launch(rows, tags, **changes)
    with raises(mycel.TimedOut, "endless loop"):
        launch(rows, tags, scale=-1, timeout=1)
    for changes, words in (({"block": 96}, "divide 1024"), ({"tag_reach": 2**40}, "invalid value for tag_reach"), ({"replicas": 2}, "no replicas"),
                           ({"x": mesh.shard(x.astype("f8"))}, "astype('f4')"), ({"over": 1}, "9001 rows"), ({"x": mesh.shard([1, 2])}, "made of arrays"),
                           ({"table": np.ma.masked_greater(table, 3)}, "lose its mask")):
        with raises(mycel.UsageError, words):
            launch(rows, tags, **changes)
    check(launch(rows, tags))
    reading = mesh.kernel("__global__ void k(const float *x, int *total) {"
                          "if (mycel_index() < mycel_over && *total < 9) atomicAdd(total, 1); }")
    with raises(mycel.UsageError, "reads total=sum", "its own share"):
        reading.launch(over=ROWS, x=rows, total=mycel.Sum(1))
    highest = mesh.kernel("__global__ void k(const uint8_t *tag, int *most) { const int64_t i = mycel_index();"
                          "if (i < mycel_over && tag[i] > *most) atomicMax(most, tag[i]); }")
    assert highest.launch(over=ROWS, tag=tags, most=mycel.Max(1)).most[0] == tag.max()
    with raises(mycel.UsageError, "Fortran order"):
        launch(rows, tags, table=np.ones((2, 5), "i4", order="F"))


def vendors():
    await_lenders()
    rows, tags = mesh.shard(x), mesh.shard(tag)
    reference = check(launch(rows, tags, on="cpu")).hash
    uploads = {}
    for _ in range(4):
        r = check(launch(rows, tags, on="gpu"))
        assert r.hash == reference
        for row in r.devices:
            uploads[row["device"]] = uploads.get(row["device"], 0) + row["uploaded_bytes"]
    assert set(uploads) == {"nvidia:0", "amd:0"} and all(0 < size <= x.nbytes + tag.nbytes for size in uploads.values()), uploads
    peers = mesh.command("map", hw=True)["peers"]
    copies = {at["device"]: at["bytes"] for peer in peers for row in peer["hw"]["shards"] for at in row["places"] if at["device"] != "cpu"}
    assert set(copies) == set(uploads) and sum(copies.values()) >= x.nbytes + tag.nbytes, copies
    points = draw.random((12_000, 3), "f4")
    assign, placed = kmeans_kernel.kernel(mesh, "assign", points[:5]), mesh.shard(points)
    hashes, devices = {}, set()
    for on in (None, "cpu"):
        centres = points[:5]
        for _ in range(20):
            r = assign.launch(over=len(points), x=placed, centres=centres, sums=mycel.FSum(15), counts=mycel.Sum(5), on=on)
            centres, hashes[on] = (r.sums.reshape(5, 3) / r.counts[:, None]).astype("f4"), r.hash
            devices |= {row["device"] for row in r.devices}
    assert hashes[None] == hashes["cpu"] and devices == {"cpu", "nvidia:0", "amd:0"}, devices
    with raises(mycel.KernelError, "rows of, or wrote to, 'x'"):  # a GPU has no guards
        mesh.kernel(f"{SOURCE}\n").launch(over=ROWS, x=rows, tag=tags, table=table, reach=-1, tag_reach=0, place=1, scale=3, sum=mycel.FSum(1),
                                         tags=mycel.Sum(1), found=mycel.Hits(4), y=mycel.Out("f4"), on="gpu")


def two_gpus():
    grow = mesh.kernel("""__global__ void grow(const float *now, float *next, unsigned odd, uint64_t *bits) {
        const uint64_t i = mycel_index();
        if (i >= mycel_over) return;
        atomicAdd(bits, __float_as_uint(now[i]));
        next[i] = i == 7 && odd ? __uint_as_float(odd) : now[i] + 1; }""")
    wanted = np.arange(100_001, dtype="f4")
    state, uploads = mesh.shard(wanted), {}
    for step in range(24):
        odd = 0xffc00123 * (step == 22)  # a NaN, whose bits the next launch must find canonical
        r = grow.launch(over=len(wanted), now=state, next=mycel.Out("f4", keep=True), odd=odd, bits=mycel.Sum(1), on="gpu")
        assert r.bits[0] == wanted.view("u4").sum(dtype="u8"), step
        state, wanted = r.next, wanted + 1
        wanted.view("u4")[7] = 0x7fc00000 if step >= 22 else wanted.view("u4")[7]
        for row in r.devices if step < 23 else ():
            uploads[row["device"]] = uploads.get(row["device"], 0) + row["uploaded_bytes"]
    assert state.gather().tobytes() == wanted.tobytes()
    assert sum(uploads.values()) == wanted.nbytes and len(uploads) == 2 and min(uploads.values()) > wanted.nbytes / 3, uploads


def digits():
    from sklearn.cluster import KMeans
    from sklearn.datasets import load_digits
    data = load_digits().data.astype("f4")
    points = mesh.shard(data)
    centres = kmeans_kernel.fit(kmeans_kernel.kernel(mesh, "assign", data[:10]), points, data[:10])
    assert np.array_equal(kmeans_kernel.labels_of(mesh, points, centres), KMeans(10, init=data[:10], n_init=1, tol=0, algorithm="lloyd").fit(data).labels_)


globals()[sys.argv[1]]()
