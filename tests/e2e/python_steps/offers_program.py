"""An analyst's programs for cases_offers.py: `offers_program.py NAME HOME...`."""
import contextlib
import math
import os
import pathlib
import stat
import statistics
import subprocess
import sys
import threading
import time

import mycel

GUARD = 120
BEN, CLEO = 55, 1055  # the sums of their rows
mesh = mycel.connect()
homes = sys.argv[2:]


def command(home, *words):
    return subprocess.run([os.environ["MYCEL_PROGRAM"], "--home", home, *words], check=True, capture_output=True, timeout=GUARD, text=True).stdout


@contextlib.contextmanager
def raises(kind, *texts):
    said = None
    try:
        yield
    except kind as error:
        said = str(error)
    assert said is not None, f"no {kind.__name__}"
    assert all(text in said for text in texts), said


def until(condition):
    due = time.monotonic() + GUARD
    while not condition():
        assert time.monotonic() < due
        time.sleep(0.05)


def read(path):
    return [int(line) for line in path.read_text().split()]


def scale(number, factor):
    return number * factor


def scaled_sum(rows, factor):
    return scale(sum(rows), factor)


def total(sites):
    return mesh.map_reduce(sum, sites, "sum")


def survey(folder):
    files = {str(path.relative_to(folder)): path for path in folder.rglob("*") if not path.is_dir()}
    for path in (*files.values(), folder / "new"):
        with contextlib.suppress(PermissionError):
            path.write_text("written")
    return {name: (stat.S_ISREG(path.lstat().st_mode), path.read_bytes().count(b"x")) for name, path in files.items()}, (folder / "new").exists()


def pooled():
    from mycel import stats
    rows = [*range(1, 11), *range(101, 111)]
    sites = mesh.data("heart").load(read)
    assert (stats.mean(sites), stats.variance(sites), stats.quantile(sites)) == (statistics.mean(rows), statistics.variance(rows), statistics.median(rows))


def totals():
    heart = mesh.data("heart")
    assert (heart.holders, heart.missing, len(heart)) == (["ben", "cleo"], {}, 2)
    assert list(mesh.map(str, heart)) == ["/offer/rows0.csv", "/offer/rows1.csv"]
    sites = heart.load(read)
    assert [mesh.map_reduce(scaled_sum, sites, "sum", args=(k,)) for k in range(20)] == [k * (BEN + CLEO) for k in range(20)]
    assert mesh.map_reduce(lambda rows, path: rows == read(path), sites, "sum", args=(heart,)) == 2
    for _ in range(3):  # from the second time on, a large argument is a collection
        assert mesh.map_reduce(lambda _, large: len(large), sites, "sum", args=(bytes(3 << 20),)) == 6 << 20
    assert total(mesh.data("heart", holders=["cleo"]).load(read)) == CLEO
    heart.close()
    assert sites.gather() == [list(range(1, 11)), list(range(101, 111))]
    with raises(mycel.UsageError, "only with what was made from them"):
        mesh.map_reduce(max, sites, "sum", args=(mesh.data("heart"),))
    with raises(mycel.Refused, "no member accepts tasks"):
        mesh.shard([1, 2])
    with raises(mycel.UsageError, "reaches only the offer"):
        mesh.map_reduce(sum, sites, "sum", network=True)
    with raises(mycel.NotFound, "no member offers 'lungs'"):
        mesh.data("lungs")

    scans = mesh.data("scans")
    assert list(mesh.map(survey, scans, folders=[])) == [({"deep" * 30 + "/ä b.txt": (True, 3_000_001), "empty": (True, 0)}, False)]
    assert list(mesh.map(str, scans)) == ["/offer/scans"]
    with raises(mycel.Refused, "ben", "quota"):
        mesh.map(repr, scans)
    assert list(mesh.map(str, scans)) == ["/offer/scans"], "code that the log has goes on"


KERNELS = """
__global__ void measure(const float *x, int n, float least, mycel_fsum *sums, long long *count, int *most, float *first)
{
    const int i = blockIdx.x * blockDim.x + threadIdx.x;
    if (i >= n) return;
    first[i] = x[3 * i];
    if (x[3 * i] < least) return;
    for (int j = 0; j < 3; j++) mycel_add(&sums[j], x[3 * i + j]);
    atomicAdd(count, 1ll);
    atomicMax(most, n);
}
__global__ void dot(const float *x, const float *y, mycel_fsum *sum)
{
    if (mycel_index() < mycel_over) mycel_add(sum, x[mycel_index()] * y[mycel_index()]);
}
__global__ void next(const float *x, mycel_fsum *sum)
{
    if (mycel_index() < mycel_over) mycel_add(sum, x[mycel_index() + 1]);
}
"""


def table(numbers, least=0):
    """70 rows at ben, and 7,070 at cleo."""
    import numpy as np
    return np.random.default_rng(numbers[0]).normal(size=(70 * numbers[0] * (numbers[0] >= least), 3)).astype("f4")


def kernels():
    import numpy as np
    cleo, = homes
    parts = [table([1]), table([101])]
    pooled = np.concatenate(parts)
    sites = mesh.data("heart", allow_missing=True).load(read)
    x, measure = sites.load(table, rows=("f4", 3)), mesh.kernel(KERNELS, "measure")

    def launch(x, least=-math.inf, **changes):
        arguments = {"over": x.rows, "n": x.rows, "sums": mycel.FSum(3), "count": mycel.Sum(), "most": mycel.Max(), "first": mycel.Out("f4", keep=True)}
        return measure.launch(**arguments | changes, x=x, least=least)

    def check(r, rows):
        assert (list(r.sums), r.count[0]) == ([math.fsum(column) for column in rows.T], len(rows)), r.sums

    for least in (0.5, -1.25, -math.inf):
        check(r := launch(x, least), pooled[pooled[:, 0] >= least])
    assert (r.most[0], sorted(row["peer"] for row in r.devices), round(sum(row["share"] for row in r.devices), 4)) == (7070, ["ben", "cleo"], 1)
    assert all(np.array_equal(got, part[:, 0]) for got, part in zip(r.first.gather(), parts, strict=True))
    assert mesh.map_reduce(len, x, "sum") == len(pooled)
    check(launch(x, over=x.shape[0], n=r.first.shape[0]), pooled)
    check(launch(x, n=x.shape[0]), pooled)
    dot, second = mesh.kernel(KERNELS, "dot"), x.load(lambda rows: rows[:, 1], rows="f4")
    assert dot.launch(over=x.rows, x=r.first, y=second, sum=mycel.FSum()).sum[0] == math.fsum(pooled[:, 0] * pooled[:, 1])
    check(r := launch(sites.load(table, args=(2,), rows=("f4", 3))), parts[1])
    assert [len(got) for got in r.first.gather()] == [0, 7070]

    with raises(mycel.UsageError, "no holder has a row"):
        launch(sites.load(table, args=(200,), rows=("f4", 3)))
    with raises(mycel.KernelError, "different numbers of rows"):
        dot.launch(over=x.rows, x=second, y=second.load(lambda rows: rows[1:], rows="f4"), sum=mycel.FSum())
    with raises(mycel.KernelError, "outside its buffers"):
        mesh.kernel(KERNELS, "next").launch(over=x.rows, x=second, sum=mycel.FSum())
    with raises(mycel.TaskError, "rows= says float64"):
        sites.load(table, rows=("f8", 3))
    with raises(mycel.TaskError, "a masked array"):
        x.load(lambda rows: np.ma.masked_less(rows, 0), rows=("f4", 3))
    with raises(mycel.UsageError, "endian"):
        launch(x.load(lambda rows: rows.astype(">f4"), rows=(">f4", 3)))
    with raises(mycel.UsageError, "rows=("):
        launch(sites)
    with raises(mycel.UsageError, "its own number of rows"):
        launch(x, n=len(x))
    with raises(mycel.UsageError, "over=X.rows"):
        launch(x, over=7140)
    with raises(mycel.UsageError, "keep=True"):
        launch(x, first=mycel.Out("f4"))

    strict = mesh.data("heart").load(read).load(table, rows=("f4", 3))
    check(launch(strict), pooled)
    command(cleo, "data", "rm", "heart")
    log = pathlib.Path(cleo, "log")
    until(lambda: log.read_text().count("task.worker_started") == log.read_text().count("task.worker_ended"))
    with raises(mycel.Refused, "cleo doesn't offer it to you"):
        launch(strict)
    check(launch(x), parts[0])
    assert (x.holders, list(x.missing)) == (["ben"], ["cleo"])
    before = os.stat("rows0.csv")
    os.utime("rows0.csv", ns=(before.st_atime_ns, before.st_mtime_ns + 1))
    with raises(mycel.MemberLost, "no holder of 'heart' has counted"):
        launch(x)


def tell(text, argument):
    print(text)
    return {text + argument: 1}


def fail(text, argument):
    raise ValueError(text + argument)


def secrets():
    secret = "SECRET-argument"
    assert mesh.map_reduce(lambda _, text: len(text), mesh.shard([1]), "sum", args=("PUBLIC-argument",)) == 15
    sites = mesh.data("heart-ward").load(pathlib.Path.read_text)
    for _ in range(3):
        assert mesh.map_reduce(tell, sites, "sum", args=(secret,)) == {f"SECRET-row-{name}{secret}": 1 for name in ("ben", "cleo")}
    assert mesh.map_reduce(lambda _, text: len(text), sites, "sum", args=("SECRET-literal",)) == 28
    with raises(mycel.TaskError, "ValueError: SECRET-row-"):
        mesh.map_reduce(fail, sites, "sum", args=(secret,))
    with raises(mycel.UsageError, "pass the value itself"):
        mesh.map_reduce(tell, sites, "sum", args=(mesh.share("PUBLIC"),))
    chain = sites
    for _ in range(260):  # other collections get a copy on a second member after 256 steps
        chain = chain.load(str)
    assert chain.gather() == ["SECRET-row-ben", "SECRET-row-cleo"]
    for home in (*homes, os.environ["MYCEL_HOME"]):  # while the workers still run
        for path in (pathlib.Path(at, name) for at, _, names in os.walk(home) for name in names):  # rglob fails if a folder goes meanwhile
            with contextlib.suppress(FileNotFoundError):
                assert not path.is_file() or b"SECRET-" not in path.read_bytes(), path


def stranger():
    with raises(mycel.NotFound, "no member offers 'heart' to you"):
        mesh.data("heart")
    with raises(mycel.Refused, "ben doesn't offer it to you"):
        mesh.data("heart", holders=["ben"])


def unnamed():
    """The holder checks each order: anna still has its lease, for another offer, and knows the name and the version."""
    ben, anna = homes[0], mesh.members()[0].id
    command(ben, "data", "offer", "other", "letters.txt", "--to", anna)
    heart = mesh.data("heart")
    assert total(heart.load(read)) == BEN
    command(ben, "data", "offer", "heart", "rows0.csv", "--to", "eve")
    with raises(mycel.Refused, "ben doesn't offer it to you"):
        heart.load(read)
    assert list(mesh.map(str, mesh.data("other"))) == ["/offer/letters.txt"]


def losses():
    ben, cleo = homes
    strict, lenient = mesh.data("heart").load(read), mesh.data("heart", allow_missing=True).load(read)
    assert total(strict) == total(lenient) == BEN + CLEO

    # Withdrawn while a call runs.
    withdrawal = threading.Thread(target=lambda: (until(lambda: command(ben, "data", "log", "heart").count("anna") == 3), command(ben, "data", "rm", "heart")))
    withdrawal.start()
    with raises(mycel.Refused, "ben doesn't offer it to you"):
        mesh.map_reduce(lambda rows: time.sleep(3600 * (rows[0] == 1)) or 0, strict, "sum")
    withdrawal.join()
    log = pathlib.Path(ben, "log")
    until(lambda: log.read_text().count("task.worker_started") == log.read_text().count("task.worker_ended"))
    assert (total(lenient), lenient.holders, lenient.missing) == (CLEO, ["cleo"], {"ben": "doesn't offer it to you"})
    command(ben, "data", "offer", "heart", "rows0.csv", "--to", "anna")

    strict, lenient = mesh.data("heart").load(read), mesh.data("heart", allow_missing=True).load(read)
    command(ben, "data", "offer", "heart", "rows0.csv", "--to", "anna")
    assert total(strict) == BEN + CLEO, "the same files, offered again, are loaded again"
    before = os.stat("rows0.csv")
    pathlib.Path("rows0.csv").write_text(pathlib.Path("rows0.csv").read_text().replace("9", "8"))
    os.utime("rows0.csv", ns=(before.st_atime_ns, before.st_mtime_ns))
    with raises(mycel.Mismatch, "ben has changed its files"):
        total(strict)
    with raises(mycel.Mismatch, "ben has changed its files"):
        mesh.data("heart")
    command(ben, "data", "offer", "heart", "rows0.csv", "--to", "anna")
    with raises(mycel.Mismatch, "ben has changed its files"):
        total(strict)
    assert (list(mesh.map(sum, lenient)), lenient.holders) == ([CLEO], ["cleo"])

    strict, lenient = mesh.data("heart").load(read), mesh.data("heart", allow_missing=True).load(read)
    command(cleo, "down")
    with raises(mycel.MemberLost, "cleo doesn't answer"):
        total(strict)
    assert (total(lenient), total(lenient), lenient.holders, list(lenient.missing)) == (BEN - 1, BEN - 1, ["ben"], ["cleo"])


def absent():
    with raises(mycel.MemberLost, "cleo doesn't answer"):
        mesh.data("heart")
    heart = mesh.data("heart", allow_missing=True)
    assert (total(heart.load(read)), heart.missing) == (BEN - 1, {"cleo": "doesn't answer"})


def whole():
    assert total(mesh.data("heart").load(read)) == BEN - 1 + CLEO


globals()[sys.argv[1]]()
