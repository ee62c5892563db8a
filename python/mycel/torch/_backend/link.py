"""A rank's connection with the other ranks: a group for collectives, and requests for messages from rank to rank. It needs no PyTorch."""

from __future__ import annotations

import contextlib
import logging
import math
import secrets
import struct
import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Protocol
from urllib.parse import parse_qs, urlparse

import mycel
from mycel._base._library import library
from mycel.group import NAN

from .time_limit import MAX_SECONDS, Status, TimedOut, TimeLimit, bounded

if TYPE_CHECKING:
    from mycel import Group, Member, Mesh, Message

    from .collective import Collective

KINDS = {"int32": "i32", "int64": "i64", "float16": "f16", "bfloat16": "bf16", "float32": "f32", "float64": "f64"}
_HEAD = struct.Struct("<IqB")  # sender's rank, tag, whether more of the message follows
_QUESTION = struct.Struct("<d")  # the seconds of a wait (time_limit.py)
_STATUS = struct.Struct("<qd")  # its answer
_ANSWER_S = 10  # for that answer; a rank that takes longer is stopped, or never lets another thread run
_GROUP_LIMIT_S = 24 * 3600  # the longest timeout of a mesh's group (runs/group/group.h)
_PIECE = (4 << 20) - 64  # of a request's 4 MiB
_WAITING = 64 << 20  # bytes of unread messages, above which senders wait
_LOOK_S = 0.25  # between two looks at the store, while the other ranks are missing
_FIRST_LOOK_S = 0.001
_MEETING = 3  # further operations until the ranks of one host have their shared memory (client/host_meeting.h)
log = logging.getLogger("mycel")
Excuse = Callable[[float], float]  # gives the excused part of this rank's last so many seconds


class Store(Protocol):
    """The part of torch.distributed.Store that ranks meet by."""

    def set(self, key: str, value: str) -> None: ...
    def get(self, key: str) -> bytes: ...
    def check(self, keys: list[str]) -> bool: ...


class Link(Protocol):
    """One rank's connection with all others."""

    rank: int
    size: int
    limit: TimeLimit

    def all_reduce(self, data: memoryview, kind: str, op: str) -> None: ...
    def all_gather(self, data: bytes | memoryview) -> list[bytes]: ...
    def exchange(self, sent: Sequence[memoryview], received: Sequence[memoryview | None]) -> bool: ...
    def collective(self, collective: Collective, following: Sequence[Collective] = ()) -> bool: ...
    def try_briefly(self, collective: Collective) -> bool: ...
    def send(self, rank: int, tag: int, data: memoryview) -> None: ...
    def receive(self, rank: int | None, tag: int, timeout: float) -> tuple[int, bytes]: ...
    def receive_until(self, rank: int | None, tag: int, ends: threading.Event) -> tuple[int, bytes] | None: ...
    def cancel(self) -> None: ...
    def close(self) -> None: ...


def _reply(message: Message, answer: bytes = b"") -> None:
    with contextlib.suppress(mycel.Error):  # the sender is gone
        message.reply(answer)


class _Inbox:
    """Messages that came from other ranks and weren't received yet, in their order."""

    def __init__(self) -> None:
        self.whole: dict[tuple[int, int], deque[bytes]] = {}  # by the sender's rank and the tag
        self.parts: dict[tuple[int, int], list[bytes]] = {}  # the pieces of unfinished messages, likewise
        self.size = 0
        self.held: list[Message] = []  # answered once there is room
        self.changed = threading.Condition()

    def add(self, message: Message) -> None:
        """Takes one piece of a message. Its sender waits for the reply, which is held back while the inbox is full."""
        source, tag, more = _HEAD.unpack_from(message.data)
        key, data = (source, tag), message.data[_HEAD.size :]
        with self.changed:
            self.parts.setdefault(key, []).append(data)
            self.size += len(data)
            if not more:
                self.whole.setdefault(key, deque()).append(b"".join(self.parts.pop(key)))
            if self.size > _WAITING and not more:  # a message that has begun must end, or nobody could receive it
                self.held.append(message)
            else:
                _reply(message)
            self.changed.notify_all()

    def take(self, rank: int | None, tag: int, timeout: float) -> tuple[int, bytes]:
        """Waits for a whole message with this tag from `rank`, or from any for None. Returns its sender and bytes."""
        end = time.monotonic() + timeout
        with self.changed:
            while not (key := self._first(rank, tag)):
                left = end - time.monotonic()
                if left <= 0:
                    sender = "any rank" if rank is None else f"rank {rank}"
                    raise TimedOut(f"timed out: no message came from {sender}")
                self.changed.wait(left)
            data = self.whole[key].popleft()
            self.size -= len(data)
            while self.held and self.size <= _WAITING:
                _reply(self.held.pop(0))
            return key[0], data

    def _first(self, rank: int | None, tag: int) -> tuple[int, int] | None:
        """Returns the key of a waiting message that suits this receive."""
        for (source, its_tag), messages in self.whole.items():
            if messages and its_tag == tag and rank in (None, source):
                return source, tag
        return None


class MeshLink:
    """A link through this machine's peer. `group` belongs to it."""

    def __init__(self, mesh: Mesh, group: Group, timeout: float = MAX_SECONDS, excuse: Excuse | None = None) -> None:
        info = group.info
        self.rank, self.size = info.rank, info.programs
        self._mesh, self._group, self._excuse = mesh, group, excuse
        self._topic = f"torch/{group.name}"
        self._inbox = _Inbox()
        self._messages = mesh.subscribe(f"{self._topic}/{self.rank}", requests=True)
        self._members = group.all_gather(mesh.members()[0].key)
        self.limit = TimeLimit(timeout, self._ask_ranks, self.cancel)
        threading.Thread(target=self._read, name="mycel messages", daemon=True).start()

    def _read(self) -> None:
        """Serves the other ranks' requests, in a thread: questions about the time limit, and pieces of messages."""
        for message in self._messages:
            if not message.is_request:
                continue
            if len(message.data) == _QUESTION.size and message._sender in self._members:
                (waited,) = _QUESTION.unpack(message.data)
                _reply(message, _STATUS.pack(*self._find_status(waited)))
            if len(message.data) < _HEAD.size:
                continue
            source = _HEAD.unpack_from(message.data)[0]
            if source < self.size and self._members[source] == message._sender:  # recv_object_list unpickles what it gets
                self._inbox.add(message)

    def _find_status(self, waited: float) -> Status:
        return Status(self.limit.begun, self._excuse(waited) if self._excuse else 0)

    def _ask_ranks(self, waited: float) -> dict[int, Status]:
        """Asks each rank how many operations it has begun. It stops at the first silent rank."""
        answers = {self.rank: self._find_status(waited)}
        for rank, member in enumerate(self._members):
            if rank == self.rank:
                continue
            try:
                answer = self._mesh.request(member, f"{self._topic}/{rank}", _QUESTION.pack(waited), _ANSWER_S)
                answers[rank] = Status(*_STATUS.unpack(answer))
            except (mycel.Error, struct.error):
                answers[rank] = Status(-1, 0)
                break
        return answers

    def all_reduce(self, data: memoryview, kind: str, op: str) -> None:
        if len(data):
            self.limit.run(lambda: self._group.all_reduce(data, KINDS[kind], op, flags=NAN))

    def all_gather(self, data: bytes | memoryview) -> list[bytes]:
        return self.limit.run(lambda: self._group.all_gather(data))

    def exchange(self, sent: Sequence[memoryview], received: Sequence[memoryview | None]) -> bool:
        """Between ranks of one host: sends one piece to all, or one to each, and fills the places that aren't None. False for all ranks: nothing
        has moved, and they must go on with `all_gather`."""
        return self.limit.run(lambda: self._group._exchange_on_host(sent, received))

    def collective(self, collective: Collective, following: Sequence[Collective] = ()) -> bool:
        """Runs a collective, and begins the `following` ones.

        False for all ranks: nothing was received, and they must go on with `all_reduce` or `all_gather`.
        """
        return self.limit.run(lambda: collective.run(self._group, following))

    def try_briefly(self, collective: Collective) -> bool:
        return self.limit.run(lambda: collective.try_briefly(self._group))

    def send(self, rank: int, tag: int, data: memoryview) -> None:
        for at in range(0, max(1, len(data)), _PIECE):
            piece = data[at : at + _PIECE]
            head = _HEAD.pack(self.rank, tag, at + _PIECE < len(data))
            self._mesh.request(self._members[rank], f"{self._topic}/{rank}", head + bytes(piece), timeout=None)

    def receive(self, rank: int | None, tag: int, timeout: float) -> tuple[int, bytes]:
        """Returns the next message's sender and bytes. The ranks' excused time doesn't count against `timeout`."""
        since, left = time.monotonic(), timeout
        while True:
            try:
                return self._inbox.take(rank, tag, left)
            except mycel.TimedOut:
                waited = time.monotonic() - since
                left = timeout + self.limit.find_excused(waited) - waited
                if left <= 0:
                    raise
                left = max(left, _LOOK_S)

    def receive_until(self, rank: int | None, tag: int, ends: threading.Event) -> tuple[int, bytes] | None:
        """Receives without a time limit. None: the event `ends`, or the link's end, came first."""
        while not ends.is_set() and not self.limit.is_closed:
            with contextlib.suppress(TimedOut):
                return self._inbox.take(rank, tag, _LOOK_S)
        return None

    def cancel(self) -> None:
        """Ends all waits of other threads; the group is then left."""
        library.mycel_cancel(self._mesh._handle)

    def close(self) -> None:
        self.limit.close()
        self._messages.close()
        self._group.close()


def _open_group(mesh: Mesh, name: str, size: int, rank: int | None, timeout: float | None, gives_up: Callable[[], bool]) -> Group | None:
    """Waits for the other ranks. None: `gives_up`, which another thread asks meanwhile, has said so."""
    ended, given_up = threading.Event(), threading.Event()

    def watch() -> None:
        while not ended.wait(_LOOK_S):
            try:
                if not given_up.is_set() and not gives_up():
                    continue
            except Exception:  # the store is gone, and with it rank 0
                pass
            given_up.set()
            library.mycel_cancel(mesh._handle)

    watcher = threading.Thread(target=watch, name="mycel rendezvous", daemon=True)
    watcher.start()
    try:
        return mesh.group(name, ranks=size, rank=rank, timeout=timeout)
    except mycel.Error:
        if not given_up.is_set():
            raise
        return None
    finally:
        ended.set()
        watcher.join()


def _host_key(name: str, member: Member) -> str:
    """The store's key by which a rank names its member, before it joins the group `name`."""
    return f"{name}-host-{member.id}"


def _refuse_strangers(group: Group, store: Store) -> None:
    """Any member can see a group's name and take a free rank, but only real ranks reach the store."""
    members = {_host_key(group.name, member): member for member in group.members}
    if store.check(list(members)):
        return
    group.close()
    names = ", ".join(member.name for key, member in members.items() if not store.check([key]))
    raise mycel.Refused(f"a program on {names} has taken a rank, although it is no part of this process group: "
                        "start the ranks again, with one version of mycel")


def _refuse_untrusted(group: Group, named: set[bytes]) -> None:
    """Ranks unpickle each other's objects, so each one can run code in the others."""
    mesh = group.mesh
    own = {bytes.fromhex(row["id"]) for row in mesh.command("mine")["machines"] if row["state"] == "mine"}
    trusted = {*named, *own, *mesh._roster.trusted()}
    names = ",".join(sorted({member.name for member in group.members if member.key not in trusted}))
    if names:
        # A rank that is still opening the group would otherwise wait for a new one, and never hear of the refusal.
        timer = threading.Timer(_ANSWER_S, library.mycel_cancel, [mesh._handle])
        timer.start()
        with contextlib.suppress(mycel.Error), group:
            group.all_gather()
        timer.cancel()
        raise mycel.Refused(f"a program on {names} has a rank of '{group.name}', and could run any code as you. If you "
                            f"trust it with this machine, add &trust={names} to the address")


def _meet(mesh: Mesh, store: Store, rank: int, size: int, timeout: float) -> Group:
    """Joins the group whose name rank 0 puts into the store.

    The store may outlive its ranks, and then has the name of their last group until rank 0 is back.
    """
    end, pause = time.monotonic() + timeout, _FIRST_LOOK_S
    # Ranks keep their limit themselves. A group without one has little patience with deciders that it can't reach.
    group_timeout = _GROUP_LIMIT_S if timeout <= _GROUP_LIMIT_S else None
    while time.monotonic() < end:
        if not store.check(["group"]):  # `get` would wait by the store's limit, and not by this group's
            time.sleep(pause)
            pause = min(2 * pause, _LOOK_S)
            continue
        name = store.get("group")
        claim = _host_key(name.decode(), mesh.members()[0])
        store.set(claim, "1")
        store.check([claim])  # A TCPStore's `set` doesn't wait, but it is served before this.

        def is_over(name: bytes = name) -> bool:
            return time.monotonic() > end or store.get("group") != name

        try:
            group = _open_group(mesh, name.decode(), size, rank, group_timeout, is_over)
            if group:
                return group
        except (mycel.MemberLost, mycel.Refused):  # the last group, as it ends
            if rank == 0:
                raise
            time.sleep(_LOOK_S)
    raise TimedOut(f"timed out: not all {size} ranks came within {timeout:g} s")


def open_link(store: Store, rank: int, size: int, timeout: float, home: str | None = None,
              family: str = "torch", excuse: Excuse | None = None) -> MeshLink:
    """Opens a mycel group for a process group's ranks; rank 0 chooses its name, which begins with `family`."""
    timeout = bounded(timeout)
    if rank == 0:
        store.set("group", f"{family}-{secrets.token_hex(8)}")
    mesh = mycel.connect(home)
    group = _meet(mesh, store, rank, size, timeout)
    _refuse_strangers(group, store)
    link = MeshLink(mesh, group, timeout, excuse)
    for _ in range(_MEETING):
        link.all_gather(b"")
    return link


def open_rendezvous(url: str, timeout: float = math.inf) -> Group:
    """Opens the group of mycel://NAME?ranks=N&trust=A,B. PyTorch adds `rank` and `world_size` to the address."""
    parts = urlparse(url)
    query = parse_qs(parts.query)
    sizes = {int(query[key][0]) for key in ("ranks", "world_size") if key in query} - {-1}
    if len(sizes) > 1:
        raise ValueError(f"{url} has two sizes: `ranks` and `world_size` must be equal")
    ranks, rank = max(sizes, default=0), int(query.get("rank", ["-1"])[0])
    if not parts.netloc or ranks < 1:
        raise ValueError(f'{url} lacks a group name or size: write init_method="mycel://NAME?ranks=4"')
    if not -1 <= rank < ranks:
        raise ValueError(f"invalid rank {rank}: {ranks} ranks count from 0 to {ranks - 1}")
    end = time.monotonic() + bounded(timeout)
    wanted_rank = None if rank < 0 else rank
    mesh = mycel.connect()
    named = {mesh.member(name).key for names in query.get("trust", []) for name in names.split(",")}
    group = _open_group(mesh, parts.netloc, ranks, wanted_rank, timeout=None,
                        gives_up=lambda: time.monotonic() > end)
    if not group:
        raise mycel.TimedOut(f"timed out: not all {ranks} ranks of {parts.netloc} came within {timeout:g} s")
    _refuse_untrusted(group, named)
    if rank >= 0 and group.rank != rank:
        group.close()
        raise ValueError(f"another program of {parts.netloc} has rank {rank}: give each its own `rank`, or none")
    return group
