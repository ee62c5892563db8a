"""Your own HIP kernel on the mesh's GPUs and CPUs (docs/kernels.md). This machine compiles, by the program mycel. A launch on the mesh is a step
(mycel/_hip/_kernel_steps.py), for which only the first of its shape needs that program. Any other launch is `mycel kernel run`."""
import contextlib
import ctypes
import functools
import importlib.util
import json
import logging
import math
import numbers
import os
import pathlib
import subprocess
import tempfile
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from mycel._base import _program, _scratch
from mycel._base._advice import install_command
from mycel._base._errors import Error, KernelError, NoPeer, Refused, TimedOut, Unsupported, UsageError
from mycel._base._library import Pointer, library
from mycel._hip import _array_launch, _conversions, _kept, _kernel_steps, _profiler
from mycel._hip._arrays import DeviceArray, origin_of
from mycel._hip._kernel_steps import Argument, CKernelStep
from mycel._shards._offers import SOURCE_MOST
from mycel._shards._steps import Collection, Holders, OwnRows, output

if TYPE_CHECKING:
    from mycel._mesh import Mesh

ERRORS: dict[str, type[Error]] = {"USAGE": UsageError, "NO_DAEMON": NoPeer, "REFUSED": Refused, "TIMED_OUT": TimedOut, "UNSUPPORTED": Unsupported}
log = logging.getLogger("mycel")


@dataclass(frozen=True)
class _Totals:
    count: int = 1


class Sum(_Totals):
    """`count` integers, which the kernel changes by `atomicAdd`."""


class Min(_Totals):
    """`count` integers, which the kernel changes by `atomicMin`."""


class Max(_Totals):
    """`count` integers, which the kernel changes by `atomicMax`."""


class FSum(_Totals):
    """`count` exact sums of floats, to which the kernel adds by `mycel_add`, or by `atomicAdd` through a `float *` or `double *`."""


class Hits(_Totals):
    """The `count` smallest values that the kernel gives to `mycel_hit`. The result has these as `values`, and the number of all as `count`."""


@dataclass(frozen=True)
class Out:
    """`count` elements for each thread, of a NumPy type such as "u1" or "float32". With `keep` they stay on the members, as a collection."""
    dtype: Any
    count: int = 1
    keep: bool = False


@dataclass(frozen=True)
class Array:
    """An array of zeros that the kernel may write anywhere, with a NumPy type (also one of records) and a size or shape.
    With `keep` the result is a shared array, which later launches read or take as `InOut`."""
    dtype: Any
    shape: int | tuple[int, ...]
    keep: bool = False


@dataclass(frozen=True)
class InOut:
    """An array that the kernel reads and writes. The result is a new array; this one stays as it is. `keep` is as for `Array`."""
    array: Any
    keep: bool = False


@dataclass(frozen=True)
class Shared:
    """The bytes of a block's `extern __shared__` memory, as an argument of any name."""
    size: int


class Grid(tuple[int, ...]):
    """The blocks along each axis, for `over`: `over=mycel.Grid(120, 68)`."""

    def __new__(cls, *blocks: int) -> "Grid":
        return super().__new__(cls, blocks)


class Found(NamedTuple):
    count: int  # type: ignore[assignment]
    values: Any


class KernelResults:
    """Each result is an attribute, and an item, with its argument's name. `hash` covers them all; `devices` has each device's share and rate."""

    def __init__(self, results: dict[str, Any], answer: dict[str, Any]) -> None:
        self.__dict__.update(results)
        self._results = results
        self.hash: str = answer["hash"]
        self.devices: list[dict[str, Any]] = answer["devices"]

    def __getitem__(self, name: str) -> Any:
        return self._results[name]

    def __getattr__(self, name: str) -> Any:
        raise AttributeError(f"the kernel has no result '{name}'")

    def __repr__(self) -> str:
        return f"<results {', '.join(self._results)}, hash {self.hash[:8]}>"


class KeptResults(KernelResults):
    """Those of a launch whose arrays are all kept. Its `hash` reads all their elements, so it is computed on demand."""

    def __init__(self, results: dict[str, Any], answer: dict[str, Any], arrays: list[tuple[int, _kept.Elements]]) -> None:
        super().__init__(results, answer)
        del self.hash
        self._hashed = answer["total"], arrays

    @functools.cached_property
    def hash(self) -> str:  # type: ignore[override]
        return _kept.launch_hash(*self._hashed)


class QueuedResults(KernelResults):
    """The totals of a launch over arrays that stay. These have their own `hash()` and `places()`."""

    def __init__(self, results: dict[str, Any]) -> None:
        self.__dict__.update(results)
        self._results = results

    def __repr__(self) -> str:
        return f"<results {', '.join(self._results)}>" if self._results else "<queued launch>"


_NO_TOTALS = QueuedResults({})


def _numpy() -> Any:
    try:
        return importlib.import_module("numpy")
    except ImportError:
        raise UsageError(f"kernels need NumPy: {install_command('numpy')}") from None


def _sizes(sizes: Any) -> Any:
    return "x".join(map(str, sizes)) if isinstance(sizes, tuple) else sizes


def _elements(dtype: Any, count: int) -> str:
    """TYPE:N, as the command line takes it."""
    kind = _numpy().dtype(dtype)
    count *= math.prod(kind.shape)
    kind = kind.base
    if kind.names or kind.kind == "c":
        return f"{kind.descr if kind.names else kind.str!r}:{count}"
    return f"{'bool' if kind.kind == 'b' else f'{kind.kind}{8 * kind.itemsize}'}:{count}"


def _text(value: Any) -> str | None:
    """A number or a result, as the command line takes it."""
    if isinstance(value, _Totals):
        return f"{type(value).__name__.lower()}:{value.count}"
    if isinstance(value, Out):
        return f"{'keep' if value.keep else 'out'}:{_elements(value.dtype, value.count)}"
    np = _numpy()
    if isinstance(value, Array):
        return f"array:{_elements(value.dtype, int(np.prod(value.shape)))}"
    if isinstance(value, numbers.Real | np.bool_):
        return repr(int(value) if isinstance(value, numbers.Integral | np.bool_) else float(value))
    return None


def _is_raw(value: Any) -> bool:
    """A memoryview of numbers has a type (mycel/_hip/_conversions.py)."""
    return isinstance(value, bytes | bytearray) or isinstance(value, memoryview) and value.format in _conversions.BYTE_FORMATS


def _array(name: str, value: Any) -> Any:
    if hasattr(value, "filled") and _numpy().ma.is_masked(value):
        raise UsageError(f"invalid argument {name}: a masked array would lose its mask; give its filled(0), or its data and its mask apart")
    if getattr(value, "ndim", 0) > 1 and _numpy().isfortran(_numpy().asarray(value)):
        raise UsageError(f"invalid argument {name}: it is in Fortran order; pass {name}.T for the order that it has in "
                         f"memory, or numpy.ascontiguousarray({name}) for rows")
    array = _numpy().ascontiguousarray(value)
    if array.dtype.hasobject or array.dtype.kind in "SU":
        raise UsageError(f"invalid argument {name}: expected a number, an array of numbers, bytes, or a result such as mycel.Sum(1)")
    return array.astype(array.dtype.newbyteorder("<"), copy=False)


def _elements_of(value: InOut) -> Any:
    return value.array.written if isinstance(value.array, Collection) else value.array


def _word(name: str, value: Any, folder: pathlib.Path) -> str:
    """The argument as the command line takes it."""
    np = _numpy()
    if not name.isidentifier():
        raise UsageError(f"invalid name of an argument: {name!r}")
    if text := _text(1 if isinstance(value, OwnRows) else value):
        return f"{name}={text}"
    if isinstance(value, InOut):
        return _word(name, np.asanyarray(_elements_of(value)), folder).replace("=@", "=inout:@", 1)
    if isinstance(value, Shared):
        return f"--shared={value.size}"
    path = folder / f"input-{name}"
    if isinstance(value, Collection):
        return f"{name}={_kernel_steps.write_sample(name, value, path)}@{path}"
    if _is_raw(value):
        path.write_bytes(value)
        return f"{name}=@{path}"
    with path.open("wb") as file:
        np.save(file, _array(name, value))
    return f"{name}=@{path}"


def _result(asked: Any, got: Any) -> Any:
    np = _numpy()
    if isinstance(asked, InOut):
        given = np.asarray(_elements_of(asked))
        return np.load(got["file"]).reshape(-1).view(given.dtype.newbyteorder("<")).reshape(given.shape)
    if isinstance(asked, Out | Array):
        array, kind = np.load(got["file"]), np.dtype(asked.dtype)
        if kind.base.names or kind.base.kind == "c":  # the file has the struct's names
            array = array.reshape(-1).view(kind.base).reshape(array.shape if array.dtype.names else array.shape[:-1])
        return array.reshape(*np.atleast_1d(asked.shape), *kind.shape) if isinstance(asked, Array) else array
    if isinstance(asked, Hits):
        return Found(got["count"], np.array(got["values"], np.uint64))
    if isinstance(asked, FSum):
        return np.array([np.nan if x is None else x for x in got], np.float64)
    return np.array(got, np.uint64 if max(got) >= 2**63 else np.int64)


def _type_key(dtype: Any) -> Any:
    """Equal types of numbers may print differently, as float32 and '<f4' do."""
    return dtype if dtype is None or dtype.names else dtype.str


def _argument(name: str, value: Any) -> Argument:
    """For a step. A result gets its memory later."""
    if text := _text(value):
        return Argument(name, text, text if isinstance(value, _Totals | Out | Array) else None)
    if isinstance(value, InOut) and value.keep:
        kept = value.array
        return Argument(name, "collection", ("inout", _type_key(kept.dtype), kept.shape), kept.base)
    if isinstance(value, InOut):
        array = _kept.copy_of(_array(name, _elements_of(value)))
        return Argument(name, "inout", ("inout", _type_key(array.dtype), array.shape), array)
    if isinstance(value, OwnRows):
        return Argument(name, "rows", None)
    if isinstance(value, Collection):
        return Argument(name, "collection", (value.whole, _type_key(value.dtype), value.shape), value)
    if _is_raw(value):
        data = _numpy().frombuffer(bytes(value), "u1")
        return Argument(name, None, (data.size, data[:6].tobytes() == b"\x93NUMPY" and data[:128].tobytes()), data)
    array = _array(name, value)
    return Argument(name, None, (_type_key(array.dtype), array.shape), array)


def _threads(flags: dict[str, Any]) -> tuple[int, ...]:
    """Along each axis of a grid with rows, as an `Out` has them: x is last. Empty for a grid of one dimension."""
    sizes = str(flags.get("over") or flags.get("grid")).split("x")
    if len(sizes) == 1 or sizes[0] == "0":  # "0x10" is a number
        return ()
    block = [*str(flags["block"] or ("16x16" if len(sizes) == 2 else "8x8x4")).split("x"), "1", "1"] if "grid" in flags else ["1"] * 3
    x, y, z = (int(float(size)) * int(threads) for size, threads in zip([*sizes, "1"][:3], block, strict=False))
    return (z, y, x) if z > 1 else (y, x)


def _is_fetched(value: Any, has_rows: bool) -> bool:
    """Does the caller get all of this result anyway? An `Out` in a grid with rows is kept only after the launch."""
    return isinstance(value, Array | InOut | Out) and (not value.keep or has_rows and isinstance(value, Out))


def _given(mesh: "Mesh | None", asked: dict[str, Any], has_rows: bool, may_patch: bool) -> dict[str, Any]:
    """`Array` and `InOut` still have `keep` only if the launch returns their patches (mycel/_hip/_kept.py)."""
    given, kept = dict(asked), {}
    patches = may_patch and not any(_is_fetched(one, has_rows) for one in asked.values())
    for name, one in asked.items():
        if isinstance(one, InOut) and isinstance(one.array, Collection) and one.array.written is None:
            raise UsageError(f"{name}: InOut takes an array, or a result of Array or InOut with keep=True")
        if isinstance(one, InOut) and mesh and patches:
            kept[name] = one.array if isinstance(one.array, Collection) else _kept.keep(mesh, _kept.Elements(_kept.copy_of(_array(name, one.array))))
        elif (isinstance(one, Array | InOut) and not patches) or (isinstance(one, Out) and has_rows):
            given[name] = replace(one, keep=False)
    return given | {name: InOut(one, keep=True) for name, one in _kept.with_bases(mesh, kept).items()} if mesh else given


def _offers_of(given: dict[str, Any]) -> Holders | None:
    return next((one.offers for one in given.values() if isinstance(one, Collection) and one.offers), None)


def _check_offers(asked: dict[str, Any], over: Any) -> None:
    if not _offers_of(asked):
        if any(isinstance(one, OwnRows) for one in (over, *asked.values())):
            raise UsageError("the `rows` of offers are for a launch that reads these offers")
        return
    for name, one in asked.items():
        if isinstance(one, Collection) and one.offers and one.shape is None:
            raise UsageError(f'{name} has files or objects of offers, and a kernel takes rows: make them by load(read, rows=("f4", 13))')
        if isinstance(one, Collection) and not one.offers:
            raise UsageError(f"{name}: a launch over offers takes no collection of share or shard, which other members have: pass the array itself")
        if isinstance(one, Array | InOut) or isinstance(one, Out) and not one.keep:
            raise UsageError(f"{name}: a launch over offers gives totals, and outputs that stay with the holders: Out(.., keep=True)")
    if not isinstance(over, OwnRows):
        raise UsageError("each holder of offers has its own number of rows: launch over=X.rows, and give the same to a parameter that counts them")


def _run_step(mesh: "Mesh", step: CKernelStep, over: int, given: dict[str, Any], arguments: list[Argument], flags: dict[str, Any]) -> "KernelResults":
    np = _numpy()
    rows, offers = {}, _offers_of(given)
    for one in arguments:
        asked = given[one.name]
        if isinstance(asked, _Totals):
            one.data = np.empty(asked.count, np.uint64)
        elif isinstance(asked, Out):
            kind = np.dtype(asked.dtype)
            count = asked.count * math.prod(kind.shape)
            rows[one.name] = kind.base.newbyteorder("<"), (count,) * (count > 1)
            one.data = np.zeros(1, np.uintp) if asked.keep else np.empty((*(_threads(flags) or [over]), *rows[one.name][1]), rows[one.name][0])
        elif isinstance(asked, Array):
            one.data = np.zeros(asked.shape, np.dtype(asked.dtype).newbyteorder("<"))
            one.change = _kept.Change(_kept.Elements(one.data), None) if asked.keep else None
        elif isinstance(asked, InOut) and asked.keep:
            one.change = _kept.Change(asked.array.written, asked.array.base)
    answer = _kernel_steps.run(mesh, step, arguments, flags["on"], flags["timeout"], KernelError, offers)
    results: dict[str, Any] = {}
    for one in arguments:
        asked = given[one.name]
        if isinstance(asked, Out):
            results[one.name] = output(mesh, Pointer(int(one.data[0])), *rows[one.name], offers) if asked.keep else one.data
        elif isinstance(asked, Array | InOut):
            results[one.name] = one.change.result(mesh) if one.change else one.data
        elif isinstance(asked, Hits):
            results[one.name] = Found(one.hits, one.data[:one.hits])
        elif isinstance(asked, FSum):
            results[one.name] = one.data.view(np.float64)
        elif isinstance(asked, _Totals):
            results[one.name] = one.data.view(np.int64) if one.is_signed or one.data.max() < 2**63 else one.data
    arrays = [(one.change.c.total_at, results[one.name].written) for one in arguments if one.change]
    return KeptResults(results, answer, arrays) if arrays else KernelResults(results, answer)


def compiler() -> str | None:
    """That of this Python's packages, unless MYCEL_CLANG names another."""
    found = None if "MYCEL_CLANG" in os.environ else importlib.util.find_spec("ziglang")
    zig = pathlib.Path(found.origin).with_name("zig") if found and found.origin else None
    return str(zig) if zig and zig.is_file() else None


def _environment() -> dict[str, str]:
    zig = compiler()
    return {**os.environ, **({"MYCEL_CLANG": zig} if zig else {})}


def _run(words: list[str], folder: str, guard: int) -> dict[str, Any]:
    """The command's last answer. When its standard input closes, as after Ctrl-C, it cancels its task."""
    answer: dict[str, Any] = {"error": "", "message": "mycel ended without results"}
    errors = None if os.isatty(2) else subprocess.DEVNULL  # a terminal learns that compiling takes long
    with subprocess.Popen(words, cwd=folder, env=_environment(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors,
                          text=True, start_new_session=True, pass_fds=[guard]) as process:
        assert process.stdout
        try:
            for answer in map(json.loads, process.stdout):
                if wait := answer.get("waiting"):
                    log.warning("waiting: %s; %s", wait.get("cause"), wait.get("remedy"))
        except BaseException:
            process.terminate()
            raise
    if "results" not in answer:
        raise ERRORS.get(answer.get("error", ""), KernelError)(answer.get("message", "mycel ended without results"))
    for warning in answer.get("warnings", ()):
        log.warning("%s", warning)
    print(answer.get("printed", ""), end="")
    return answer


class Kernel:
    """A HIP kernel; `Mesh.kernel` or `mycel.kernel` makes one. Its first launch compiles it, and a mistake in the source raises UsageError there."""

    def __init__(self, mesh: "Mesh | None", source: str, name: str | None, defines: Mapping[str, object] | None = None,
                 include: Iterable[str | os.PathLike[str]] = (), native: bool = False) -> None:
        self.mesh, self.source, self.name, self.is_native = mesh, source, name, native
        self._shapes: _kernel_steps.Shapes | None = None
        self._launcher: _array_launch.Launcher | None = None
        self._described: tuple[Any, dict[str, dict[str, Any]]] | None = None  # what was compiled, and its parameters by name
        self._profile: int | None = None  # its row
        folders = [include] if isinstance(include, str | os.PathLike) else include
        self.options = [*(f"--define={macro}={int(value) if isinstance(value, bool) else value}" for macro, value in (defines or {}).items()),
                        *(f"--include={os.path.abspath(folder)}" for folder in folders),
                        *(["--define=MYCEL_NATIVE"] if native else [])]

    def launch(self, arguments: Mapping[str, Any] | None = None, /, *, over: int | tuple[int, ...] | OwnRows, block: int | tuple[int, ...] | None = None, on: str | None = None,
               replicas: int = 1, timeout: int | None = None, **named: Any) -> KernelResults:
        """Runs `over` threads, such as 10**9 or (1920, 1080), in blocks of `block` (256, (16, 16) or (8, 8, 4)), on all devices that members lend,
        or only `on` "cpu" or "gpu".
        Without a mesh it runs on this machine's cores, or `on` its "gpu" or "all" of its devices.

        Arguments go by the kernel's names: numbers; arrays, bytes or collections to read; and results, which are `Sum`, `Min`, `Max`, `FSum`, `Hits`, `Out`,
        `Array` or `InOut`.
        Of a collection's rows, thread i may read row i and those of its block. Over offers, each holder launches `over=X.rows` threads of its own.
        Those that are called like an option here go into the dict `arguments`. With `replicas=2` two members run each part and must agree.
        `timeout` is a part's limit in seconds. A part that faults raises KernelError, a late one TimedOut.

        If an argument is a `DeviceArray`, or a slice of one that the kernel writes, the launch is queued where that array is, and changes it in place. None is then a null pointer.
        """
        asked = {**arguments, **named} if arguments else named
        for first in asked.values():
            if type(first) is DeviceArray:
                break
        else:
            first = self._written_rows(asked, over, block)
        if first is not None:
            if replicas != 1 or timeout or on not in (None, "cpu"):
                raise UsageError("a launch over arrays that stay runs where they are, without `on`, `replicas` or `timeout`")
            self._launcher = self._launcher or _array_launch.Launcher(self)
            if self._launcher.repeat(first, asked, over, block):
                return _NO_TOTALS
            totals = self._launcher.launch(first, asked, over, block)
            return QueuedResults(totals) if totals else _NO_TOTALS
        _check_offers(asked, over)
        if isinstance(over, OwnRows):
            over = 1  # the holders put in their own
        flags = {"grid" if isinstance(over, Grid) else "over": _sizes(over), "block": _sizes(block), "on": on, "timeout": timeout,
                 "replicas": replicas if self.mesh or replicas != 1 else None}
        asked = self._converted(asked, flags)
        has_rows = bool(_threads(flags))
        kept = [name for name, one in asked.items() if (isinstance(one, Array | InOut) or has_rows and isinstance(one, Out)) and one.keep]
        if kept and not self.mesh:
            raise UsageError("arrays that stay need a mesh")
        results = self._launch(_given(self.mesh, asked, has_rows, bool(kept) and replicas == 1), flags)
        if self._profile:
            inputs = [one.array if isinstance(one, InOut) else one for one in asked.values()]
            _profiler.add_launch(self._profile, results.devices, inputs, results._results.values())
        for name in kept:
            if self.mesh and not isinstance(results[name], Collection):
                results._results[name] = results.__dict__[name] = _kept.keep(self.mesh, _kept.Elements(results[name]))
        return results

    def _written_rows(self, asked: dict[str, Any], over: Any, block: Any) -> DeviceArray | None:
        """The rows behind a slice that the kernel writes. They make the launch a queued one; slices that it only reads are ordinary inputs."""
        if any(isinstance(one, Out | Array | InOut) for one in asked.values()):
            return None
        for name, one in asked.items():
            rows: DeviceArray | None = origin_of(one).rows_of(one) if origin_of(one) else None
            if rows is not None:
                self._launcher = self._launcher or _array_launch.Launcher(self)
                if self._launcher.writes(name, rows, asked, over, block):
                    return rows
        return None

    def _converted(self, asked: dict[str, Any], flags: dict[str, Any]) -> dict[str, Any]:
        if not any(map(_conversions.needs_parameter, asked.values())):
            return asked
        key = self.source, self.name, tuple(self.options), frozenset(asked)  # a __constant__ with first values is a parameter only if it is given
        if not self._described or self._described[0] != key:
            named = {name: one if isinstance(one, Shared) else 0 for name, one in asked.items()}
            with self._command("describe", named, {name: flags.get(name) for name in ("over", "grid", "block")}) as (answer, _):
                self._described = key, {one["name"]: one for one in answer["parameters"]}
        parameters = self._described[1]
        return {name: _conversions.convert(parameters[name], one) if name in parameters else one for name, one in asked.items()}

    def _launch(self, given: dict[str, Any], flags: dict[str, Any]) -> KernelResults:
        replicas = 1 if flags["replicas"] is None else flags["replicas"]
        is_bound = any(isinstance(one, Collection) and not one.whole or isinstance(one, Out) and one.keep for one in given.values())
        if is_bound and (not self.mesh or replicas != 1):
            raise UsageError("rows and outputs that stay need a mesh, and have no replicas")
        if self.mesh and replicas == 1:
            with contextlib.suppress(_kernel_steps.NeedsTask):
                return self._step(self.mesh, given, flags)
        with self._command("run", given, flags) as (answer, _):
            return KernelResults({name: _result(given[name], got) for name, got in answer["results"].items()}, answer)

    @contextlib.contextmanager
    def _command(self, verb: str, given: dict[str, Any], flags: dict[str, Any]) -> Iterator[tuple[dict[str, Any], pathlib.Path]]:
        """Its answer, and the folder with its files."""
        home = self.mesh.home if self.mesh else None
        with tempfile.TemporaryDirectory(prefix="mycel-kernel-") as folder, _scratch.guarded(folder) as guard:
            pathlib.Path(folder, "kernel.hip").write_text(self.source)
            flags = {**flags, "name": self.name, "output": folder, "home": home and os.path.abspath(os.fsdecode(home))}
            answer = _run([_program.program(), "kernel", verb, "kernel.hip", "--json", "--quiet", "--attached", *self.options, *([] if self.mesh else ["--here"]),
                           *(f"--{flag}={value}" for flag, value in flags.items() if value is not None),
                           *(_word(name, value, pathlib.Path(folder)) for name, value in given.items())], folder, guard)
            self._profile = _profiler.add_command(self.name, answer)
            yield answer, pathlib.Path(folder)

    def _logged(self) -> bytes:
        """Without folders of headers, whose paths are no business of an offer's owner."""
        head = " ".join(["// kernel", *filter(None, [self.name]), *(option for option in self.options if option.startswith("--define"))])
        return f"{head}\n{self.source}".encode(errors="replace")[:SOURCE_MOST]

    def _step(self, mesh: "Mesh", given: dict[str, Any], flags: dict[str, Any]) -> KernelResults:
        arguments = [_argument(name, value) for name, value in given.items() if not isinstance(value, Shared)]
        key = repr((hash(self.source), self.name, self.options, flags, [(one.name, one.shape) for one in arguments],
                    [one for one in given.values() if isinstance(one, Shared)])).encode()
        shapes = self._shapes = self._shapes or _kernel_steps.Shapes(mesh)
        step = CKernelStep(ctypes.addressof(shapes.first), key, len(key), source=self._logged() if _offers_of(given) else None)
        if over := library.mycel_shape_threads(mesh._handle, step):
            with contextlib.suppress(_kernel_steps.Outdated):
                return _run_step(mesh, step, over, given, arguments, flags)
        with self._command("prepare", given, flags) as (_, folder):
            step.prepared = prepared = (folder / "prepared").read_bytes()
        step.prepared_bytes = len(prepared)
        return _run_step(mesh, step, int.from_bytes(prepared[:8], "little"), given, arguments, flags)

    def __repr__(self) -> str:
        return f"<kernel {self.name}>" if self.name else "<kernel>"


def kernel(source: str, name: str | None = None, *, defines: Mapping[str, object] | None = None,
           include: Iterable[str | os.PathLike[str]] = (), native: bool = False) -> Kernel:
    """A HIP kernel for this machine's own devices, without a peer: `mycel.kernel(source).launch(over=10**9, on="gpu", count=mycel.Sum(1)).count`.
    `name` chooses one of several in the source, or an instance such as "k<float>". `defines` has macros, and
    `include` folders of headers.
    With `native`, GPUs use their own arithmetic, which is faster but has no fixed bits."""
    return Kernel(None, source, name, defines, include, native)
