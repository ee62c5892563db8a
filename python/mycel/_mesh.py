"""A connection to the mesh, and its members."""
import ctypes
import functools
import json
import os
import threading
import weakref
from collections.abc import Callable, Iterable, Iterator, Mapping
from types import TracebackType
from typing import TYPE_CHECKING, Any

from mycel._base._errors import NotFound, UsageError
from mycel._base._library import EACH, LINE, CMember, CMessage, Pointer, address_of, call, library
from mycel._base._messages import Bytes, Subscription, encode, take
from mycel._base._roster import Roster
from mycel._hip import _arrays, _kernels
from mycel._scheduler import _calls, _executor, _pool
from mycel._shards import _collections, _functions, _offers, _reduce
from mycel._shards._steps import Collection
from mycel._shipping import _packages, _reach
from mycel._shipping._reach import Env, Folders

if TYPE_CHECKING:
    from mycel.group import Group

local_homes: list[str] = []  # of the meshes that `mycel.local` runs, the latest last


class Member:
    """A member of the mesh, as it was when you asked. `round_trip` is in seconds, None while unmeasured."""

    def __init__(self, mesh: "Mesh", found: CMember) -> None:
        self.mesh = mesh
        self.key = bytes(found.id)
        self.name: str = (found.name or b"").decode(errors="replace")
        self.alive = bool(found.alive)
        self.is_self = bool(found.self)
        self.level: int = found.level
        self.round_trip: float | None = found.round_trip_us / 1e6 if found.round_trip_us else None

    @property
    def id(self) -> str:
        return self.key.hex()

    def request(self, topic: str, value: Any = None, *, timeout: float | None = 60) -> Any:
        """Asks the member's program that subscribed to `topic` with `requests=True`, and returns its answer: see `Mesh.request`."""
        return self.mesh.request(self, topic, value, timeout)

    def __repr__(self) -> str:
        return f"<member {self.name} {self.id[:8]}{'' if self.alive else ', away'}>"


Trust = bool | Iterable[str | Member] | None


def _peers(home: bytes | None) -> dict[str, Any]:
    """By a connection of its own, since calls may go on after the user's is closed."""
    with Mesh(os.fsdecode(home) if home else None) as own:
        return own.command("peers")


def _check_inputs(inputs: Any, args: Any) -> None:
    if isinstance(inputs, Collection) and inputs.whole:
        raise UsageError("a shared value has no shards to run over: pass it in args=")
    if not isinstance(args, tuple | list):
        raise UsageError(f"args must be a tuple, such as args=(weights,), not a {type(args).__name__}")


class Mesh:
    """A connection to the mesh through this machine's peer; `mycel.connect` makes one. It needs no `close`, but has one."""

    def __init__(self, home: str | os.PathLike[str] | None = None) -> None:
        self.home = os.fsencode(home) if home is not None else None
        self._handle = Pointer()
        self._known: dict[bytes, Member] = {}
        self._lock = threading.Lock()
        self._closing = threading.RLock()  # the garbage collector may close a collection at any time
        self._pool: _pool.Pool | None = None
        self._steps: _functions.Functions | None = None
        self._queues: dict[int, _arrays.Queue] = {}  # by process
        self._roster = Roster(functools.partial(_peers, self.home))
        self._reopens = False  # a pool's connection: executors may get calls after the program has closed its own
        self.python_is_lacked = False  # by a member, so that tasks take this one along
        self.lacks_store = False  # this machine's peer has refused a package
        self.slots_told: dict[str, int] = {}  # by the ids of members that hide their load
        call(None, "mycel_open", ctypes.byref(self._handle), self.home)

    def close(self) -> None:
        """Ends the connection. No other thread may still use it. Its workers end when their calls are done.

        With MYCEL_AUDITS it first waits for the last audit of its arrays, and raises KernelError if a value that you have read was wrong."""
        try:
            if queue := self._queues.get(os.getpid()):
                queue.finish_audits()
        finally:
            self._release()

    def _release(self) -> None:
        if self._pool:
            self._pool.close()
        with self._closing:
            handle, self._handle = self._handle, Pointer()
        if queue := self._queues.pop(os.getpid(), None):
            queue.close()
        if handle:
            library.mycel_close(handle)

    def __enter__(self) -> "Mesh":
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        if kind and kind is not SystemExit and (queue := self._queues.get(os.getpid())):
            queue.has_audits = False  # an audit's error mustn't hide this one
        self.close()

    def __del__(self) -> None:
        if not getattr(self, "_handle", None):
            return
        if queue := self._queues.get(os.getpid()):
            queue.finish_audits_unasked()
        self.close()

    def _workers(self) -> _pool.Pool:
        """A forked process gets its own."""
        if self._pool is None or self._pool.pid != os.getpid():
            own = self._second()
            own._reopens, own._roster = True, self._roster
            pool = _pool.Pool(own)
            with self._lock:
                if self._pool is None or self._pool.pid != pool.pid:
                    self._pool = pool
        return self._pool

    def _python_steps(self) -> "_functions.Functions":
        """The same."""
        with self._lock:
            if self._steps is None or self._steps.pid != os.getpid():
                self._steps = _functions.Functions(self)
            return self._steps

    def _options(self, trust: Trust, needs: _calls.Needs, packages: Iterable[str]) -> "_functions.Options":
        is_own = self._roster.is_own_machine()
        keys = (is_own or self._roster.trusted()) if trust is None else trust is True or tuple(self.member(who).key for who in trust or ())
        return _functions.Options(keys, needs._replace(world=_reach.complete(needs.world, is_own)), _packages.named(packages))

    def _second(self) -> "Mesh":
        """Another connection to the same peer."""
        return Mesh(os.fsdecode(self.home) if self.home else None)

    def _call(self, name: str, *arguments: Any) -> None:
        if self._reopens:
            with self._lock:
                if not self._handle:
                    call(None, "mycel_open", ctypes.byref(self._handle), self.home)
        if not self._handle:
            raise UsageError("this connection is closed: call mycel.connect() again")
        call(self._handle, name, self._handle, *arguments)

    # ---- anything that the command line can ask ----

    def command(self, verb: str, *, file: int = -1, line: Callable[[dict[str, Any]], None] | None = None, **fields: Any) -> dict[str, Any]:
        """Asks any verb of docs/reference/json.md, and returns its last answer; `line` gets each one before it. `mesh.command("status")`"""
        answers: list[dict[str, Any]] = []
        failed: list[BaseException] = []

        def keep(_: Any, text: bytes) -> None:
            try:
                answer = json.loads(text)
                answer.pop("schema", None)
                if "exit" in answer or line is None:
                    answers[:] = [answer]
                else:
                    line(answer)
            except BaseException as error:  # a callback can't raise through C
                failed.append(error)
                library.mycel_cancel(self._handle)

        try:
            self._call("mycel_command", json.dumps({"verb": verb, **fields}).encode(), file, LINE(keep), None)
        except BaseException:
            if failed:
                raise failed[0] from None
            raise
        answers[0].pop("exit", None)
        return answers[0]

    # ---- members ----

    def members(self) -> list[Member]:
        """All members, this peer first, then by name."""
        found: list[Member] = []
        self._call("mycel_members", EACH(lambda _, member: found.append(Member(self, member.contents))), None)
        found.sort(key=lambda member: (not member.is_self, member.name))
        with self._lock:
            self._known = {member.key: member for member in found}
        return found

    def member(self, who: "str | bytes | Member") -> Member:
        """The member of this name, id, or beginning of an id."""
        if isinstance(who, Member):
            return who
        if isinstance(who, bytes):
            with self._lock:
                known = self._known.get(who)
            if known:
                return known
        members = self.members()
        fits = [m for m in members if who in (m.id, m.key)]
        if not fits and isinstance(who, str):  # a member can call itself as another one's id begins
            fits = [m for m in members if m.name == who or len(who) >= 4 and m.id.startswith(who)]
        if len(fits) == 1:
            return fits[0]
        shown = who.hex()[:8] if isinstance(who, bytes) else who
        names = ", ".join(m.name for m in members)
        raise NotFound(f"ambiguous name: {len(fits)} members are called '{shown}'; give an id" if fits else f"member '{shown}' not found; there are {names}")

    # ---- messages ----

    def publish(self, topic: str, value: Any = None) -> None:
        """Sends `value` to all programs of all members that subscribed to `topic`, a text like "garden/soil". Bytes go as they are,
        everything else as JSON. Up to 16 KiB; a member publishes up to 50 messages and 64 KiB a second."""
        pointer, size = address_of(encode(value))
        self._call("mycel_publish", topic.encode(), pointer, size)

    def subscribe(self, *topics: str, requests: bool = False) -> Subscription:
        """Messages to these topics, to be iterated over; "garden/*" takes all below. With `requests` also requests, which you answer
        by `message.reply(value)`."""
        if not topics:
            raise UsageError("name a topic, such as mesh.subscribe('garden/*')")
        return Subscription(self, topics, requests)

    def request(self, member: "str | bytes | Member", topic: str, value: Any = None, timeout: float | None = 60) -> Any:
        """Asks a member's program that subscribed to `topic` with `requests=True`, and waits `timeout` seconds for its answer. If you
        send bytes you get bytes, else both are JSON. Up to 4 MiB each way."""
        found = ctypes.POINTER(CMessage)()
        data = encode(value)
        pointer, size = address_of(data)
        wait = -1 if timeout is None else max(0, round(timeout * 1000))
        self._call("mycel_request", self.member(member).key, topic.encode(), pointer, size, wait, ctypes.byref(found))
        answer = take(found)[3]
        return answer if isinstance(value, Bytes) else json.loads(answer)

    # ---- groups ----

    def group(self, name: str, ranks: int = 0, *, rank: int | None = None, min_ranks: int = 0, timeout: float | None = None) -> "Group":
        """Joins a group of programs that sum and exchange values: see `help(mycel.Group)`. `ranks`: exactly so many programs, and
        `MemberLost` for all when one is lost; 0: they come and go. `min_ranks`: waits until so many are there. `timeout`: seconds
        after which the others go on without a slow one, if `min_ranks` remain. By default they wait."""
        from mycel.group import Group
        return Group(self, name, ranks, rank, min_ranks, timeout)

    # ---- stored objects ----

    def put(self, name: str, data: Bytes, copies: int = 2) -> str:
        """Keeps bytes in the mesh under a name, on `copies` members, and returns their hash."""
        pointer, size = address_of(data)
        found = ctypes.create_string_buffer(32)
        self._call("mycel_put", name.encode(), pointer, size, copies, found)
        return found.raw.hex()

    def get(self, name: str) -> memoryview:
        """An object by its hash, NAME or MEMBER/NAME, without a copy. `bytes(...)` makes one."""
        pointer, size = Pointer(), ctypes.c_size_t()
        self._call("mycel_get", name.encode(), ctypes.byref(pointer), ctypes.byref(size))
        if not size.value:
            library.mycel_free(pointer)
            return memoryview(b"")
        view = (ctypes.c_char * size.value).from_address(pointer.value or 0)
        weakref.finalize(view, library.mycel_free, pointer)
        return memoryview(view).cast("B")

    # ---- functions on other machines ----

    def map(self, function: Callable[..., Any], /, *inputs: Iterable[Any], chunk: int | None = None,
            cpus: int | None = None, memory: int | str | None = None, gpu: bool = False,
            trust: Trust = None, packages: Iterable[str] = (), here: float | None = None,
            folders: Folders = None, env: Env = None, network: bool | None = None,
            progress: bool | None = None, timeout: float | None = None, draws: str | None = None) -> Iterator[Any]:
        """As the built-in `map`, on all members that lend themselves to tasks (`mycel lend tasks`). Results come in the inputs' order.

        The function is sent with the packages that it imports, those that `packages` names, and your Python where a member lacks it. It runs in a
        sandbox, in workers that stay warm for this connection's next calls. The calls begin on this machine, in child processes.
        What isn't done after `here` seconds goes to the mesh: 1 by default, 0 with `chunk`, which has no other effect.
        `cpus`, `memory` (bytes, or a text like "4G") and `gpu` are what a call needs: only members that lend as much take part.
        `timeout` has the seconds that one call may run: an hour by default, math.inf for 30 days. Each of these four implies `here=0`.
        `folders=["/data", "/results:rw"]` and `network=True` take the members that lend these, and `env=["TOKEN"]` or `env={"A": "b"}` sends
        variables. If calls use other files, variables or the network, they run on this machine with a warning. If you have asked for members, by
        `here=0` or a call's needs, they raise TaskError instead. `folders=[]`, `env=[]` and `network=False` say that they need none.
        `draws` says what the calls' random numbers are. "noise" gives each worker other ones. "parameters" gives all workers the same ones, for
        weights or a projection that are drawn at their first use.
        A long map shows a progress bar in terminals and notebooks; `progress` turns that on or off.
        Results are numbers, texts, lists, dicts, bytes, arrays or other values without code. Objects of your own kinds could run code in
        your process: they are opened only from this machine, and from members that you name in `trust`. Only they get variables that your
        script has changed in your modules, such as `settings.SCALE = 10`. By default these are the peers of `mycel.local`, and the lasting members
        of a cluster whose file says `trust = lasting`.

        If the inputs are collections (see `shard`), the function gets their shards where these lie, and there is a result for each shard.
        """
        needs = _calls.needs(cpus, memory, gpu, _reach.asked(folders, env, network, draws), timeout)
        if held := [one for one in inputs if isinstance(one, Collection)]:
            if len(held) < len(inputs) or all(one.whole for one in held):
                raise UsageError("map takes either collections, of which one has shards, or other inputs; functools.partial adds further arguments")
            return self._python_steps().each(self._options(trust, needs, packages), function, held)
        if chunk is not None and chunk < 1:
            raise UsageError("chunk must be 1 or more")
        seconds = (0 if chunk else _executor.HERE_SECONDS) if here is None else here
        executor = _executor.Executor(self, trust, needs, seconds, _packages.named(packages), falls_back=here != 0)
        return _executor.run_map(executor, function, inputs, progress)

    def map_reduce(self, function: Callable[..., Any], inputs: Collection | Iterable[Any], op: str = "sum", *, args: tuple[Any, ...] = (),
                   cpus: int | None = None, memory: int | str | None = None, gpu: bool = False, packages: Iterable[str] = (),
                   trust: Trust = None, folders: Folders = None, env: Env = None, network: bool | None = None, timeout: float | None = None,
                   draws: str | None = None) -> Any:
        """The exact total of `function(x, *args)` for all inputs. The inputs of a collection (see `shard`) are its shards; a collection in `args`
        gives its shard of the same number. The members add up numbers and arrays, so that these results never come here. Your process merges
        tables, results with infinities, and totals of more than 2,097,152 numbers, with the same bits.

        A result is a number, an array, a date, a Series or a DataFrame, or lists, tuples, named tuples and dicts of these. Keys and labels are
        merged. `op` is "sum", "mean", "min" or "max", by element; "top:K" and "bottom:K" give the best K as a list of `(value, input)`, or of
        `(value, shard's number)`. Sums are exact, as those of `math.fsum`.
        "mean" refuses uneven shards; `mycel.stats` weighs their rows. A call that fails raises TaskError. The rest is
        as for `executor`.
        """
        _check_inputs(inputs, args)
        needs = _calls.needs(cpus, memory, gpu, _reach.asked(folders, env, network, draws), timeout)
        return _reduce.run(self, self._options(trust, needs, packages), function, inputs, op, tuple(args))

    # ---- data that stays ----

    def shard(self, data: Any) -> Collection:
        """Spreads data over the memory of the members that lend themselves, for `map_reduce`, `map` and kernels to run over many times: the rows
        of an array, a DataFrame, a Series or a .npy file, or the items of a list, each of which is a shard. A shard that was lost is sent again,
        so leave the data unchanged; otherwise that raises Mismatch. LimitReached: the members lack the memory."""
        return _collections.shard(self, data)

    def load(self, function: Callable[..., Any], items: Collection | Iterable[Any], *, args: tuple[Any, ...] = (), cpus: int | None = None,
             memory: int | str | None = None, packages: Iterable[str] = (), trust: Trust = None,
             folders: Folders = None, env: Env = None, network: bool | None = None, timeout: float | None = None, rows: Any = None,
             draws: str | None = None) -> Collection:
        """Makes a shard of `function(item, *args)` for each item, on the member where it stays. An item that is the path of a file takes the
        file along, and the function gets a copy at that path; an absolute one gets a temporary folder before it.
        The items may be a collection's shards, too. A lost shard is made again, so the function must give the same result each time.
        For kernels over offers it returns an array, and `rows` is the NumPy type of its rows, such as ("f4", 13)."""
        _check_inputs(items, args)
        options = self._options(trust, _calls.needs(cpus, memory, False, _reach.asked(folders, env, network, draws), timeout), packages)
        return self._python_steps().load(options, function, items if isinstance(items, Collection) else list(items), tuple(args), rows)

    def data(self, name: str, *, holders: "Iterable[str | Member] | None" = None, allow_missing: bool = False) -> Collection:
        """The files that members offer to you under this name (`mycel data offer`): a shard for each holder, which `load`, `map` and `map_reduce`
        get as a read-only Path, on its holder. Any member can offer you a name; `holders` says whom you mean. A holder that is missing raises
        MemberLost, and changed files Mismatch. With `allow_missing` the others go on: the collection's `holders` and `missing` say who counted."""
        return _offers.open_offers(self, name, holders, allow_missing)

    def share(self, value: Any) -> Collection:
        """Sends an array, or any other value, to each holder once. As an argument of a step it stands for the whole value."""
        return _collections.share(self, value)

    def array(self, values: Any, dtype: Any = None) -> "_arrays.DeviceArray":
        """A copy of the values that kernels change in place, in the memory of the members that lend themselves. A loop runs on one of them, and
        on several if that is faster; it goes on when one is lost. LimitReached: they lack the memory. See `help(mycel.DeviceArray)`."""
        return _arrays.array_on(self, values, dtype)

    def zeros(self, shape: int | tuple[int, ...], dtype: Any) -> "_arrays.DeviceArray":
        """As `array`, of zeros."""
        return _arrays.zeros_on(self, shape, dtype)

    def executor(self, trust: Trust = None, *, cpus: int | None = None, memory: int | str | None = None,
                 gpu: bool = False, packages: Iterable[str] = (),
                 folders: Folders = None, env: Env = None, network: bool | None = None, timeout: float | None = None,
                 initializer: Callable[..., object] | None = None, initargs: Iterable[Any] = (), draws: str | None = None) -> "_executor.Executor":
        """An executor of concurrent.futures, whose calls run as those of `map` do. A future among a call's arguments stands for its result.
        Dask takes it as `scheduler=`.

        Each worker runs `initializer(*initargs)` before its first call, and serves no other executor. Calls see the global variables as
        it has left them. If it raises, they raise BrokenExecutor.
        """
        needs = _calls.needs(cpus, memory, gpu, _reach.asked(folders, env, network, draws), timeout)
        return _executor.Executor(self, trust, needs, packages=_packages.named(packages), initializer=initializer, initargs=initargs, falls_back=True)

    def kernel(self, source: str, name: str | None = None, *, defines: Mapping[str, object] | None = None,
               include: Iterable[str | os.PathLike[str]] = (), native: bool = False) -> "_kernels.Kernel":
        """A HIP kernel for all GPUs and CPUs that members lend to tasks: `mesh.kernel(source).launch(over=10**9, count=mycel.Sum(1)).count`.
        `name` chooses one of several in the source, `defines` has macros, and `include` folders of headers.
        See `help(mycel.kernel)` for `native`."""
        return _kernels.Kernel(self, source, name, defines, include, native)

    def __repr__(self) -> str:
        return "<mycel.Mesh>" if self._handle else "<mycel.Mesh, closed>"


def connect(home: str | os.PathLike[str] | None = None) -> Mesh:
    """Connects to this machine's peer. `home` is its folder, if it isn't the one that the command line takes. While a mesh of
    `mycel.local` runs, that is the default."""
    return Mesh(local_homes[-1] if home is None and local_homes else home)


