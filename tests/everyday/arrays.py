"""Arguments of kernels in Python, and arrays that stay on their device."""
import array
import collections
import ctypes
import weakref

import numpy as np
from checks import check

import mycel

SOURCE = """struct Span { double from, to; };
struct Plan { double step; int count; };
__global__ void read(const unsigned *words, const unsigned char *bytes, Span span, Plan plan, double *all)
{
    all[0] = words[1], all[1] = bytes[3], all[2] = span.to - span.from, all[3] = plan.step + plan.count;
}
__global__ void scale(const float *x, float *y, float by) { y[threadIdx.x] = by * x[threadIdx.x]; }"""
read, scale = (mycel.kernel(SOURCE, name) for name in ("read", "scale"))
PLAN = np.dtype([("step", "f8"), ("count", "i4")], align=True)


def with_arguments(**changed):
    given = {"words": np.arange(2, dtype="u4"), "bytes": b"abcd", "span": (1.0, 3.5), "plan": np.array((0.5, 10), PLAN)}
    return read.launch(given | changed, over=1, block=1, all=mycel.Array("f8", 4)).all.tolist()


check("arrays, bytes, a tuple and a record", with_arguments)
check("a memoryview of int for unsigned", lambda: with_arguments(words=memoryview(array.array("i", [1, 7]))))
check("a memoryview of ctypes for unsigned", lambda: with_arguments(words=memoryview((ctypes.c_int * 2)(1, -1))))
check("a memoryview of floats for bytes", lambda: with_arguments(bytes=memoryview(array.array("f", [1.0]))))
check("a memoryview of floats for words", lambda: with_arguments(words=memoryview(array.array("f", [0, 1.0]))))
check("a memoryview of shorts for words", lambda: with_arguments(words=memoryview(array.array("H", [0, 0, 1, 1]))))
check("a memoryview of doubles for a struct", lambda: with_arguments(span=memoryview(array.array("d", [1, 2]))))
check("a memoryview of records", lambda: with_arguments(plan=memoryview(np.array([(0.25, 3)], PLAN))))
check("a tuple whose int is zero", lambda: with_arguments(plan=(0.5, 0)))
firsts = mycel.kernel("struct __align__(16) S { double a, b, c; };\n__global__ void firsts(const S *s, double *a) { a[threadIdx.x] = s[threadIdx.x].a; }")
for count in (2, 3):
    check(f"{count} tuples with their padding", lambda n=count: firsts.launch(
        over=n, block=n, s=[(k + 1.0, 5.0, 6.0, 0.0) for k in range(n)], a=mycel.Out("f8")).a.tolist())
weigh = mycel.kernel("""__constant__ double weights[2] = {1, 2}, offset = 7;
void set(const double *w) { cudaMemcpyToSymbol(weights, w, 16), cudaMemcpyToSymbol(offset, w, 8); }
__global__ void weigh(double2 at, double *y) { *y = at.x * weights[1] + offset; }""")
check("constants are given", lambda: weigh.launch(over=1, block=1, at=(3.0, 0.0), weights=[0.0, 5.0], offset=1, y=mycel.Out("f8")).y.tolist())


def plate():
    return mycel.array(np.arange(12, dtype="f4").reshape(3, 4))


def history():
    a, rows = plate(), []
    for _ in range(3):
        rows.append(a[0])
        scale.launch(over=4, block=4, x=a, y=a, by=2)
    return [row.tolist() for row in rows]


def add_to_rows():
    a = plate()
    a[1:] += 1
    return np.asarray(a).tolist()


def searches(other):
    b = plate()
    both = [other, b]
    found = b in both, b in (other,), b not in both, both.index(b), both.count(b), collections.deque(both).index(b), b in weakref.WeakSet([b])
    both.remove(b)
    return found, len(both), both[0] is other


def closed():
    a = plate()
    a.close()
    return a


def on_members():
    with mycel.local(1) as mesh:
        a = plate()
        total = mesh.map_reduce(lambda rows: float(rows.sum()), mesh.shard(a[:]))
        made = mesh.map_reduce(lambda k: mycel.array(np.full((2, 2), k))[0], [1, 2])
        return total, made.tolist(), [row.tolist() for row in mesh.map(abs, [a[0]])]


check("slices keep their values", history)
check("rows are added to in place", add_to_rows)
check("a slice is an input", lambda: scale.launch(over=4, block=4, x=plate()[1], y=mycel.Out("f4"), by=2).y.tolist())
check("NumPy's functions read an array", lambda: (float(np.mean(plate())), np.shape(plate()), (np.ones(4) + plate())[0].tolist()))
check("an array is a key", lambda: ({(a := plate()): 1}[a], a != None, a == "auto"))  # noqa: E711
for kind, make in {"an equal array": plate, "another shape": lambda: mycel.zeros(5, "f4"), "records": lambda: mycel.zeros((3, 4), PLAN), "a number": lambda: 3,
                   "a list": lambda: [1, 2], "a closed array": closed, "an empty array": lambda: mycel.zeros((0, 4), "f4")}.items():
    check(f"containers find an array behind {kind}", lambda make=make: searches(make()))
check("arrays are compared by elements", lambda: ((plate() == plate()).all().item(), np.asarray(plate() != 5).sum().item()))
check("a slice goes to members", on_members)
