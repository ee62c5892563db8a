"""NumPy's and Python's idioms on mycel arrays, for cases_arrays.py. The same statements on NumPy's arrays give the expected values."""
import copy
import ctypes
import faulthandler
import io
import logging
import pickle
import random
import signal
import struct
import sys
import warnings

import numpy as np

import mycel

SOURCE = """struct Plan { double step; int count; };
struct Body { float at[2]; int id; };
__global__ void scale(const float *x, float *y, float by) { y[threadIdx.x] = by * x[threadIdx.x]; }
__global__ void shift(float *guilty, const float *innocent, int by) { guilty[threadIdx.x - by] = 9 + innocent[threadIdx.x]; }
__global__ void span(Plan plan, const Body *bodies, const unsigned *words, const unsigned char *bytes, double *all)
{
    all[0] = plan.step * plan.count, all[1] = bodies[1].at[1] * bodies[1].id, all[2] = words[1], all[3] = bytes[3];
}"""
scale, shift, span = (mycel.kernel(SOURCE, name) for name in ("scale", "shift", "span"))
logged = []
logging.getLogger("mycel").addFilter(lambda record: bool(logged.append(record.getMessage())))
warnings.simplefilter("error", UserWarning)

# Each gives NumPy's `a` and `r`, without a warning.
AS_IN_NUMPY = """a[1][2] = 99
a[1:][0][1:3] = 7
a[:, 0][1] = 5
a[::-1][0] = 4
a[0].fill(3)
a[0][::-1].sort()
a[...].T[1] = 8
a[1:].reshape(-1)[5] = 0
a[1:3] += 1
a[1][2:] *= 2
a[[0, 2]][0] = 1
a[a != 5] = 0
a[(a > 2) & (a <= 7)] -= 1
a[0], a[1] = np.array(a[1]), np.array(a[0])
np.copyto(a[2], 6)
np.copyto(a, 6, where=a < 4)
np.add(a[0], a[1], out=a[2])
np.sqrt(a, out=a)
np.add.at(a, (0, [1, 1]), 1)
np.put(a, [0, 5], -1)
np.put_along_axis(a, np.array([[0], [1], [2]]), 9, 1)
np.fill_diagonal(a, 0)
np.clip(a, 2, 8, out=a)
np.cumsum(a, 0, out=a)
np.ravel(a)[3] = 50
b = a; b += np.ones(4, "f4")
b = a; b *= a
row = np.array(a[0]); row += 1; a[0] = row
for i, row in enumerate(a): a[i] = row - row.mean()
a.shape = 2, -1; r = a[1]
a.dtype = "u2"; r = a.shape
records[1]["id"] = 7; r = records
records[1]["id"] += 2; r = records
r = repr(records[1]), records[1] == records[0], type(pickle.loads(pickle.dumps(records[1]))), records[1][1]
records["id"][0] = 3; r = records
records["id"] = 4, 5; r = records
r = a == 5, a != a, 5 < a, a - 1, 2 ** a, -a, abs(a - 5), a @ a[0], np.ones(4) / (a + 1)
r = 5 in a, 50 in a, bool(flag), int(number), float(number), [10, 20, 30][number], f"{number:3d}", bytes(a)
r = np.count_nonzero(a == 5), np.sum(a), np.shape(a), np.concatenate([a, a]), np.where(a > 3, a, 0), np.zeros_like(a)
r = [row.sum() for row in a], [row[0] for row in reversed(a)], sum(a), a[1].tolist(), repr(a[0]), a[0].max()
r = [type(one) for one in (a[0] + 1, a[0].copy(), a[0].astype(int), np.sort(a[0]), pickle.loads(pickle.dumps(a[0])), a[0, 0], a[0].sum())]"""
# Each raises, and names the way out.
REFUSED = ("a.fill(3)", "a.T", "copy.copy(a)", "[1, 2][a]")


def names(make):
    return {"np": np, "copy": copy, "io": io, "pickle": pickle, "a": make(np.arange(12, dtype="f4").reshape(3, 4)), "flag": make(np.zeros(1, "i4")),
            "number": make(np.array(2)), "records": make(np.zeros(2, [("x", "f4"), ("id", "i4")])), "r": None}


def plain(value):
    if isinstance(value, tuple | list):
        return [plain(one) for one in value]
    return np.asarray(value).tolist() if isinstance(value, np.ndarray | mycel.DeviceArray) else value


def after(idiom, make):
    found = names(make)
    exec(idiom, found)
    return plain([found["a"], found["r"]])


def raises(kind, words, function):
    try:
        function()
    except kind as error:
        assert words in str(error), error
    else:
        sys.exit(f"no error with '{words}'")


def check_idioms():
    for idiom in AS_IN_NUMPY.splitlines():
        assert after(idiom, mycel.array) == after(idiom, np.array), (idiom, after(idiom, mycel.array), after(idiom, np.array))
    for idiom in REFUSED:
        raises((TypeError, AttributeError, mycel.UsageError), "np.asarray(a)", lambda: after(idiom, mycel.array))  # noqa: B023
    raises(TypeError, "no length", lambda: list(mycel.array(1.0)))
    a, b = mycel.zeros(3, "i4"), mycel.zeros(3, "i4")
    for numpys in (lambda: a, lambda: a == b, lambda: a != b, lambda: a == 0, lambda: (a == b)[1:], lambda: ~(a == b)):
        raises(ValueError, "ambiguous", lambda: bool(numpys()))  # noqa: B023
    assert [a, mycel.zeros(1, "i4")].index(mycel.zeros(1, "i4")) == 1
    assert b in (a, 0, b) and b not in (a, 0) and [a, b].index(b) == 1 and (a == b).all()


def random_index(rng, shape):
    ends = (None, -9, -2, 0, 1, 3)
    return tuple(rng.choice([rng.randrange(-size, size), slice(rng.choice(ends), rng.choice(ends), rng.choice([None, None, 2, -1]))])
                 for size in shape[:rng.randint(0, len(shape))]) + rng.choice([(), (), (...,), (None,)])


def check_chained_indices():
    rng, twin = random.Random(1), np.arange(60).reshape(3, 4, 5)
    a = mycel.array(twin)
    for step in range(400):
        first = random_index(rng, twin.shape)
        assert np.array_equal(a[first], twin[first]), first
        if isinstance(twin[first], np.ndarray) and twin[first].size:
            second = random_index(rng, twin[first].shape)
            a[first][second] = twin[first][second] = 100 + step
            assert np.array_equal(a, twin), (first, second)


def check_copies():
    """A write to a slice with a name, or one that NumPy doesn't report, would be lost. So it raises an error."""
    untouched = np.arange(12).reshape(3, 4).tolist()
    for idiom in ("r = a[1]; r[2] = 99", "r = a[1]; r -= r.mean()", "(lambda x: x.fill(0))(a[0])",
                  "for row in a: row[0] = 1", "for row in reversed(a): row += 1",
                  "[row.fill(0) for row in a if row[0] == 4]", "r = a[1]; np.copyto(r, 1)",
                  "for k, row in zip(range(1), a): np.negative(row, out=row)", "for one in records: one['id'] += 1"):
        raises(mycel.UsageError, "np.array(a[i])", lambda: after(idiom, mycel.array))  # noqa: B023
    for idiom, words in (("io.BytesIO(bytes(8)).readinto(a[1])", "read-write"), ("a[0].flat[1] = 7", "read-only"),
                         ("np.asarray(a[1])[0] = 9", "read-only"), ("a[1].flags.writeable = True", "WRITEABLE"),
                         ("np.random.default_rng(1).random(out=a[1], dtype='f4')", "writable")):
        raises((TypeError, ValueError), words, lambda: after(idiom, mycel.array))  # noqa: B023
    assert after("a[...] = 11 - a; np.median(a[:], overwrite_input=True); a[...] = 11 - a", mycel.array)[0] == untouched
    assert b"mycel" not in pickle.dumps(np.ma.masked_invalid(mycel.zeros(3, "f4")[:]))
    assert after("r, *_ = a; a[...] = 0", mycel.array)[1] == untouched[0]


def check_slices_in_launches():
    a = mycel.array(np.arange(12, dtype="f4").reshape(3, 4))
    scale.launch(over=4, block=4, x=a[0], y=a[2], by=10)
    scale.launch(over=4, block=4, x=a, y=a[1:2], by=-1)
    assert np.asarray(a).tolist() == [[0, 1, 2, 3], [0, -1, -2, -3], [0, 10, 20, 30]]
    now, following = a[0], a[1]
    for _ in range(3):
        scale.launch(over=4, block=4, x=now, y=following, by=2)
        now, following = following, now
    assert now.tolist() == a[1].tolist() == [0, 8, 16, 24]
    a[1] = 0
    raises(mycel.UsageError, "its array has changed since", lambda: scale.launch(over=4, block=4, x=now, y=a, by=1))
    scale.launch(over=4, block=4, x=np.array(now), y=a, by=1)
    assert a[0].tolist() == [0, 8, 16, 24]
    raises(mycel.UsageError, "whole rows", lambda: scale.launch(over=3, block=4, x=a, y=a[:, 0], by=1))


def check_conversions():
    """With arrays that stay, and without."""
    one = np.ones(1, "f4")
    given = {"plan": (0.5, 10), "bodies": [((0, 0), 0), ((1, 2.5), 4)], "words": memoryview(np.array([1, 2], "i4")), "bytes": bytes(4)}

    def queued(**more):
        span.launch(given | more, over=1, block=1, all=(results := mycel.zeros(4, "f8")))
        return results[:].tolist()

    def ordinary(**more):
        return span.launch(given | more, over=1, block=1, all=mycel.Array("f8", 4)).all.tolist()

    for launch in (queued, ordinary):
        assert launch() == [5, 10, 2, 0] and not logged, logged
        assert launch(words=memoryview((ctypes.c_int * 2)(0, -1)), bytes=memoryview(one))[2:] == [2**32 - 1, one.tobytes()[3]]
        assert [message.split(":")[0] for message in logged] == ["words", "bytes"], logged
        logged.clear()
        assert launch(plan=(0.5,))[0] == 0 and "from count on are zeros" in logged.pop()
        for words, wrong in (("2.5 doesn't fit count", {"plan": (1, 2.5)}), ("takes 2 numbers", {"plan": (1, 2, 3)}), ("no multiple", {"bodies": [1.0] * 4})):
            raises(mycel.UsageError, words, lambda: launch(**wrong))  # noqa: B023
    assert ordinary(plan=np.frombuffer(struct.pack("di4x", 0.5, 4), "f8"))[0] == 2 and "the member count of Plan" in logged.pop()
    raises(mycel.UsageError, "astype('f4')", lambda: scale.launch(over=1, x=memoryview(np.ones(256)), y=mycel.zeros(256, "f4"), by=1))
    widen = mycel.kernel("#include <cuda_fp16.h>\n__global__ void widen(__half x, float *wide) { *wide = x; }")
    assert widen.launch(over=1, block=1, x=np.array([2], "f2"), wide=mycel.Out("f4")).wide[0] == 2
    raises(mycel.UsageError, "isn't converted to __half", lambda: widen.launch(over=1, block=1, x=2, wide=mycel.Out("f4")))


def check_padding():
    """Numbers for a struct's padding never shift its members in silence."""
    rows = [(1, 2, 3, 0), (4, 5, 6, 0), (7, 8, 9, 0)]
    for kind, dtype in (("float", "f4"), ("double", "f8")):
        kernel = mycel.kernel(f"typedef {kind} T; struct alignas(4 * sizeof(T)) Point {{ T x, y, z; }};\n"
                              "__global__ void firsts(const Point *points, Point by, double *x) { x[threadIdx.x] = by.z * points[threadIdx.x].x; }")

        def firsts(points, count=3, by=(0, 0, 1), kernel=kernel):
            return kernel.launch(over=count, block=count, points=points, by=by, x=mycel.Out("f8")).x.tolist()

        table = np.array(rows, dtype)
        for points in (rows, table.tolist(), list(map(tuple, table)), table[:, :3].tolist(), table[:, :3].ravel().tolist()):
            assert firsts(points) == [1, 4, 7] and not logged, (points, logged)
        assert firsts(rows, by=(0, 0, 2, 0)) == [2, 8, 14] and not logged
        assert firsts(list(table[:2].ravel()), 2) == [1, 4] and "with its padding" in logged.pop()
        assert firsts([(1, 2), (3, 4), (5, 6)], 2) == [1, 4] and "run together" in logged.pop()


def check_faults():
    """They name their own array, and stay exceptions whatever happens to the handlers of signals."""
    arrays = [mycel.zeros(1 << 20, "f4") for _ in range(17)]
    for k, change in zip(range(16), [faulthandler.enable, faulthandler.disable, lambda: signal.signal(signal.SIGSEGV, signal.SIG_DFL), int] * 4, strict=True):
        change()
        shift.launch(over=256, guilty=arrays[k], innocent=arrays[k + 1], by=1)
        raises(mycel.KernelError, "by an unsigned index below 0, into 'guilty'", arrays[k].wait)
        assert not np.any(arrays[k + 1])
    # The launch with a slice waits, and must not swallow the earlier launch's fault.
    taken, faulty, scaled = arrays[16][:4], mycel.zeros(256, "f4"), mycel.zeros(4, "f4")
    scale.launch(over=4, block=4, x=taken, y=scaled, by=1)
    shift.launch(over=256, guilty=faulty, innocent=arrays[16], by=1)
    raises(mycel.KernelError, "kernel shift failed", lambda: (scale.launch(over=4, block=4, x=taken, y=scaled, by=1), scaled.wait()))


for check in (check_idioms, check_chained_indices, check_copies, check_slices_in_launches, check_conversions, check_padding, check_faults):
    if len(sys.argv) == 1 or check.__name__ in sys.argv:
        check()
