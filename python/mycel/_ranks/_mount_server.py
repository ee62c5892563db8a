"""The server of an attempt's mounted folders (folder/server/program.c), a child of the command, and its notices."""
import asyncio
import collections
import enum
import errno
import json
import os
import socket
import subprocess
from collections.abc import Callable
from typing import NamedTuple

from mycel._base._program import program
from mycel._ranks import _fences, _paths
from mycel._ranks._arguments import Options
from mycel._ranks._console import plain
from mycel._scripts._launch import say

KEPT_LIMIT = "4 GiB in 1,000 files"  # as in folder/server/server.h
MAX_HINTS = 5  # of one kind; lost and kept files are all named
SEND_BUFFER_BYTES = 4 << 20


class Kind(enum.IntEnum):
    """The kinds of notices, as enum folder_notice in folder/wire.h.

    Those before CONFLICT are hints, and those from NOT_SAVED on end the job.
    """

    OUTWARD_LINK = 0
    STILL_OPEN = 1
    SECRET = 2
    CONFLICT = 3
    UNPUBLISHED = 4
    NOT_SAVED = 5
    NOT_LISTED = 6
    BAD_REQUEST = 7


class Client(NamedTuple):
    """A lender that mounts the folders."""

    member: str
    ranks: int
    channel: socket.socket


class Notice(NamedTuple):
    """A line of the server's output. `error` is a value of errno."""

    kind: Kind
    member: str
    error: int
    path: str
    kept: str  # the path of the file's copy; empty: there is none


def _describe_copy(notice: Notice) -> str:
    if notice.kept:
        return f"is in {notice.kept}"
    if notice.error == errno.EFBIG:
        return f"is dropped, since a job keeps at most {KEPT_LIMIT}"
    return f"can't be kept: {os.strerror(notice.error)}"


def _describe(notice: Notice) -> str:
    member, path, cause = notice.member, _paths.shorten(notice.path or "."), os.strerror(notice.error)
    match notice.kind:
        case Kind.OUTWARD_LINK:
            target = os.path.realpath(notice.path)
            folder = target if os.path.isdir(target) else os.path.dirname(target)
            return f"warning: {member} has followed the link {path}, and lacks its target: add --mount {folder}"
        case Kind.STILL_OPEN:
            return f"note: {member} is still writing {path}, and other hosts see that only once it is closed"
        case Kind.SECRET if os.path.basename(path) == ".env":
            return (f"note: {member} may not open {path}, since it may hold a secret. Pass its variables by --env, and "
                    "let python-dotenv skip it by --env PYTHON_DOTENV_DISABLED=1")
        case Kind.SECRET:
            return f"note: {member} may not open {path}, since it may hold a secret. --env passes a variable"
        case Kind.CONFLICT:
            return (f"warning: several hosts have saved different versions of {path} at once. The lowest rank's stays, "
                    f"and {member}'s {_describe_copy(notice)}")
        case Kind.UNPUBLISHED:
            return (f"{member}'s version of {path} may be incomplete, so it hasn't taken that path. "
                    f"It {_describe_copy(notice)}")
        case Kind.NOT_SAVED:
            return f"{member}'s file {path} can't be saved on this machine: {cause}"
        case Kind.NOT_LISTED if notice.error == errno.ENOSPC:
            return f"{path} can't be mounted, since Linux watches no more folders: raise fs.inotify.max_user_watches"
        case Kind.NOT_LISTED if notice.error == errno.EMLINK:
            return f"{path} can't be mounted, since that folder has two paths in the mounts"
        case Kind.NOT_LISTED:
            return f"{path} can't be listed for {member}: {cause}"
    return f"{member} has broken the rules of the mounted folders: {cause}"


class MountServer:
    """The server's process.

    `lacks` tells whether only this machine has a path. `fail` gets the cause if the server ends the job.
    """

    def __init__(self, clients: list[Client], lacks: Callable[[str], bool], fail: Callable[[str], None]) -> None:
        self._clients, self._lacks, self._fail = clients, lacks, fail
        self._told: dict[Kind, set[str]] = collections.defaultdict(set)

    async def start(self, options: Options, job_id: str, home: str, own_ranks: int) -> None:
        """Starts the server with the lenders' channels. This machine's ranks find its socket in `home`."""
        hosts = []
        for client in self._clients:
            client.channel.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, SEND_BUFFER_BYTES)
            hosts.append((client.channel.fileno(), _paths.name_member_folder(client.member), client.ranks))
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
            listener.bind(_fences.name_socket(home))
            listener.listen(socket.SOMAXCONN)
            settings = {"folders": options.mounts.list_rules(), "hosts": hosts, "ranks": own_ranks,
                        "listener": listener.fileno(), "base": os.getcwd(), "kept": _paths.name_kept_folder(job_id),
                        "prefetch": options.prefetched}
            self._process = await asyncio.create_subprocess_exec(
                program(), "folder-server", stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True,
                pass_fds=[listener.fileno(), *(descriptor for descriptor, _, _ in hosts)])
        assert self._process.stdin
        self._process.stdin.write(json.dumps(settings).encode() + b"\n")
        self._reader = asyncio.create_task(self._read_notices())

    async def stop(self) -> None:
        """Ends the server, and returns when it has put the unpublished files aside."""
        assert self._process.stdin
        self._process.stdin.close()
        await self._reader

    def _tell(self, notice: Notice) -> None:
        """Prints a notice, unless it is a repetition, or one hint too many."""
        if notice.kind == Kind.OUTWARD_LINK and not self._lacks(os.path.realpath(notice.path)):
            return
        text, told = plain(_describe(notice)), self._told[notice.kind]
        is_spare_hint = notice.kind < Kind.CONFLICT and len(told) >= MAX_HINTS
        if text not in told and not is_spare_hint:
            told.add(text)
            say(text)

    async def _read_notices(self) -> None:
        """Handles the server's output until it ends. A line has a kind, a host, an error and two paths in hex."""
        assert self._process.stdout
        has_failed = False
        async for line in self._process.stdout:
            kind, host, error, *paths = line.decode().rstrip("\n").split(" ")
            path, kept = (os.fsdecode(bytes.fromhex(digits)) for digits in paths)
            notice = Notice(Kind(int(kind)), self._clients[int(host)].member, int(error), path, kept)
            if notice.kind < Kind.NOT_SAVED:
                self._tell(notice)
            else:
                has_failed = True
                self._fail(plain(_describe(notice)))
        status = await self._process.wait()
        if status and not has_failed:
            self._fail(f"the server of the mounted folders has ended with status {status}")
