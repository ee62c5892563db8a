"""A host's agent, which starts its ranks and stands between them and the command. It ends them when its line ends.

    the command   probe, look, offer, piece, settle    before the start, on a lender
                  verbose, start, halt, stop
                  start_command, launch_fence, launch_output    for `job run` (mycel/_ranks/_run_once.py)
                  changes, apply                       the rounds of --output (mycel/_ranks/_output.py)
                  last_fence, strays, fetch            at the end
    a rank        publish, passed                      before and after a barrier
                  store, joined, report, stepped, missed, raised, collective_failed, log    go on to the command
"""
import asyncio
import contextlib
import json
import os
import pathlib
import platform
import shutil
import signal
import socket
import subprocess
import sys
from typing import Any

from mycel._base import _version
from mycel._ranks import _exports, _fences, _halt, _log, _probe, _processes, _rank, _transfer
from mycel._ranks._line import MAX_MESSAGE_BYTES, Line, LineEnded
from mycel._ranks._log import log
from mycel._ranks._mirror import Mirror, Surroundings
from mycel._ranks._replica import Replica

PUBLISH_SECONDS = 2


def _free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


class Agent:
    """`home` has the peer's socket for this job. `scratch` goes on the ranks' PYTHONPATH."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, home: str, scratch: str) -> None:
        self._home, self._scratch = home, scratch
        self._inbox = _transfer.Inbox(os.getcwd())
        self._mirror: Mirror | None = None
        self._replicas: dict[str, Replica] = {}  # by the folders of --output
        self._shares_an_output = False  # with the command's disk, where only the command looks for changes
        self._ranks: list[_processes.RankProcess] = []
        self._command: _processes.RankProcess | None = None  # of `job run`
        self._command_variables: dict[str, str] = {}
        self._launcher: asyncio.StreamWriter | None = None  # in that command, while it waits for its ranks
        self._python = sys.executable  # of the job's environment
        self._has_mounts = False  # on a lender
        self._has_failure = False  # of a rank, in any launch
        self._publishing = asyncio.Lock()
        self._own_round = self._settled_round = 0  # the latest that it asked for, and the latest before a barrier
        self._torn: set[tuple[str, str]] = set()  # the folders and names of files whose writers were stopped
        handlers = {name.removeprefix("_on_"): getattr(self, name) for name in dir(self) if name.startswith("_on_")}
        self._line = Line(reader, writer, handlers | {"piece": self._inbox.add_piece})

    # ---- before the start ----

    def _on_verbose(self) -> None:
        _log.forward_steps(self._line)
        os.environ["MYCEL_RANKS_VERBOSE"] = "1"
        log.debug("Python %s, PyTorch %s (GPUs: %s), %s", platform.python_version(), _probe.find_version() or "none",
                  _probe.find_vendor() or "none", platform.platform())

    def _on_probe(self, has_cards: bool) -> dict[str, object]:
        found: dict[str, object] = {"torch": _probe.find_version(), "cards": [], "why": ""}
        if has_cards:
            done = subprocess.run([sys.executable, _probe.__file__], capture_output=True, text=True,
                                  errors="replace", check=False)
            log.debug("PyTorch has listed its GPUs, with status %d:\n%s%s", done.returncode, done.stdout, done.stderr)
            if done.returncode:
                return found | {"why": f"has a PyTorch that fails: {done.stderr.strip().rpartition(chr(10))[2]}"}
            found |= json.loads(done.stdout.splitlines()[-1])
        return found

    def _on_look(self, path: str) -> dict[str, bool]:
        return {"is_shared": os.path.exists(path) and os.access(os.path.dirname(path), os.W_OK)}

    def _on_offer(self, rows: _transfer.Rows, surroundings: dict[str, Any]) -> dict[str, list[str]]:
        self._mirror = Mirror(Surroundings(**surroundings), _transfer.read_entries(rows))
        return {"names": self._mirror.reuse_kept()}

    def _on_settle(self, names: list[str]) -> None:
        assert self._mirror
        mirror, around = self._mirror, self._mirror.surroundings
        mirror.settle(names, self._inbox)
        self._inbox.clear()
        os.chdir(mirror.root + around.working_folder)
        folders = [mirror.root + folder for folder in around.import_folders] + [os.environ.pop("PYTHONPATH", "")]
        os.environ.update(mirror.variables())
        if not around.runs_once:
            os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, folders))
        log.debug("the files are in place; variables from the starter: %s", " ".join(sorted(around.variables)))
        self._replicas, self._has_mounts = mirror.make_replicas(), bool(around.mounts)

    def _on_try_environment(self, needs: dict[str, Any]) -> dict[str, str]:
        self._python = needs["python"]
        return {"why": _probe.try_environment(**needs), "libc": platform.libc_ver()[1]}

    # ---- the command of `job run` ----

    def _on_start_command(self, words: list[str], variables: dict[str, str], relayed: int) -> None:
        own = {"PYTHONUNBUFFERED": "1"} | variables | dict(os.environ)  # Its output goes through a pipe.
        if variables:
            hooks = self._common_variables({})
            own |= {name: value for name, value in hooks.items() if not name.startswith("MASTER_")}
            own["MYCEL_RANKS_LOCAL"] = str(_processes.COMMAND)
        self._command_variables = own
        try:
            self._command = _processes.RankProcess(self._line, _processes.COMMAND, words, own, relayed,
                                                   "[job] " if self._mirror else "")
        except OSError as error:
            self._line.tell("raised", local_rank=_processes.COMMAND, text=f"{words[0]}: {error.strerror}")

    async def _serve_launcher(self, request: dict[str, Any], reader: asyncio.StreamReader,
                              writer: asyncio.StreamWriter) -> object:
        """Each host's ranks take that host's Python, unless the command has activated another one."""
        del request["local_rank"]
        programs, own_programs = os.path.dirname(request.pop("python")), os.path.dirname(self._python)
        is_jobs_python = os.path.samefile(programs, own_programs)
        folder, name = os.path.split(request["words"][0])
        if is_jobs_python and folder == programs and name.startswith("python"):
            request["words"][0] = ""
        request |= {"exports": _exports.find(self._command_variables, request.pop("variables")),
                    "other_python": "" if is_jobs_python else programs}
        self._launcher = writer
        launch = asyncio.ensure_future(self._line.ask("launch", **request))
        gone = asyncio.ensure_future(reader.read())
        await asyncio.wait([launch, gone], return_when=asyncio.FIRST_COMPLETED)
        if not gone.cancel():
            gone.exception()
            self._launcher = None
            self._line.tell("launcher_gone")
        return await launch

    def _on_launch_output(self, stream: int, text: str) -> None:
        if self._launcher and not self._launcher.is_closing():
            self._launcher.write(json.dumps({"stream": stream, "text": text}).encode() + b"\n")

    async def _on_launch_fence(self, ranks: int) -> None:
        self._ranks.clear()
        if os.path.exists(_fences.name_socket(self._home)):
            await asyncio.to_thread(_fences.pass_fence, self._home, _fences.LAUNCH, ranks)

    # ---- ranks ----

    def _common_variables(self, folders: dict[str, list[str]]) -> dict[str, str]:
        root = self._mirror.root if self._mirror else ""
        real = {kind: [os.path.realpath(root + path) for path in paths] for kind, paths in folders.items()}
        return {"MASTER_ADDR": "127.0.0.1", "MASTER_PORT": str(_free_port()), "MYCEL_RANKS_HOME": self._home,
                "MYCEL_RANKS_AGENT": f"{self._scratch}/agent", "MYCEL_RANKS_PARENT": str(os.getpid()),
                "MYCEL_RANKS_FOLDERS": json.dumps(real),
                "PYTHONPATH": os.pathsep.join(filter(None, [self._scratch, os.environ.get("PYTHONPATH")]))}

    def _on_start(self, words: list[str], variables: dict[str, str], ranks: list[tuple[int, int]],
                  cards: list[tuple[int, str]], is_virtual: bool, folders: dict[str, list[str]],
                  folder: str | None = None, exports: _exports.Exports | None = None) -> None:
        """A launcher gives its working `folder`, and its `exports`."""
        words = list(map(self._mirror.locate, words)) if self._mirror and not folder else words
        words[0] = words[0] or self._python
        self._shares_an_output = not self._replicas.keys() >= set(folders["output"])
        common = _exports.apply(exports or {}, os.environ | self._common_variables(folders)) | variables
        for local_rank, (rank, relayed) in enumerate(ranks):
            own = {"RANK": str(rank), "ROLE_RANK": str(rank), "LOCAL_RANK": str(0 if is_virtual else local_rank),
                   "MYCEL_RANKS_LOCAL": str(local_rank),
                   _processes.ERROR_FILE: f"{self._scratch}/error-{local_rank}.json"}
            with contextlib.ExitStack() as stack:
                if cards:
                    own |= _processes.show_cards([index for index, _ in ([cards[local_rank]] if is_virtual else cards)])
                    cpus = stack.enter_context(_processes.bound_near(self._home, cards[local_rank][1]))
                    own["MYCEL_RANK_CPUS"] = ",".join(map(str, cpus))
                    log.debug("rank %d gets the GPU at %s, and the cores %s", rank, cards[local_rank][1], cpus)
                command = [word.replace("${local_rank}", str(local_rank)) for word in words]
                try:
                    self._ranks.append(_processes.RankProcess(self._line, local_rank, command, common | own, relayed,
                                                              f"[rank {rank}] " if self._mirror else "", folder))
                except OSError as error:
                    self._line.tell("raised", local_rank=local_rank, text=f"it can't be started: {error}")
        if self._replicas:
            self._line.spawn(self._keep_publishing())

    def _poll_ranks(self) -> None:
        if self._command:
            self._command.poll()
        for rank in self._ranks:
            if not rank.poll() or not rank.status:
                continue
            self._has_failure = True
            # In /proc, the mount itself sees which files a signal has cut off.
            if rank.status > 0 or not os.path.exists("/proc/self"):
                self._distrust_drafts()

    def _distrust_drafts(self) -> None:
        """An exception closes half a file as if it were whole."""
        if self._has_mounts:
            _fences.pass_fence(self._home, _fences.FAILURE)

    def _signal_ranks(self, number: int) -> None:
        for rank in self._ranks:
            rank.send_signal(number)

    def _interrupt(self, number: int) -> None:
        """Half a checkpoint mustn't replace a whole one."""
        for folder, replica in self._replicas.items():
            self._torn |= {(folder, name) for name in replica.find_rewritten()}
        self._signal_ranks(number)

    def _on_halt(self) -> dict[str, bool]:
        address = f"{self._scratch}/agent"
        os.makedirs(_halt.name_folder(address), exist_ok=True)
        running = [local_rank for local_rank, rank in enumerate(self._ranks) if not rank.ended.is_set()]
        return {"has_halted": all(_halt.has_halted(address, local_rank) for local_rank in running)}

    def _end_halt(self) -> None:
        """A signal's handler may call collectives."""
        folder = _halt.name_folder(f"{self._scratch}/agent")
        with contextlib.suppress(OSError):
            os.rename(folder, f"{folder}-ended")  # Ranks keep making files in it.
            shutil.rmtree(f"{folder}-ended")

    async def _on_stop(self, number: int, seconds: float, spares_command: bool = False) -> None:
        commands = [self._command] if self._command and not spares_command else []

        def interrupt(number: int) -> None:
            self._interrupt(number)
            for command in commands:
                command.send_signal(number)

        interrupt(number)
        self._end_halt()
        kill = asyncio.get_running_loop().call_later(seconds, interrupt, signal.SIGKILL)
        for process in self._ranks + commands:
            await process.ended.wait()
        kill.cancel()

    async def _answer_rank(self, verb: str, fields: dict[str, Any]) -> object:
        if verb == "store":
            return (await self._line.ask(verb, question=fields["question"]))["value"]
        if verb == "publish":
            await self._publish()
            return max(self._own_round, self._settled_round)
        if verb == "raised":
            self._distrust_drafts()
        if verb == "passed":
            self._settled_round = max(self._settled_round, fields["number"])
        else:
            self._line.tell(verb, **fields)
        return None

    async def _serve_rank(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        ends = OSError, LineEnded, asyncio.IncompleteReadError, asyncio.CancelledError
        with contextlib.closing(writer), contextlib.suppress(*ends):
            verb, fields = json.loads(await reader.readuntil())
            if verb == "launch":
                answer = await self._serve_launcher(fields, reader, writer)
            else:
                answer = await self._answer_rank(verb, fields)
            writer.write(json.dumps(answer).encode() + b"\n")

    # ---- files that ranks write ----

    async def _publish(self) -> None:
        """The lock makes a rank wait for a round that has already taken its changes."""
        async with self._publishing:
            if self._shares_an_output or any(replica.find_changes() for replica in self._replicas.values()):
                self._own_round = (await self._line.ask("publish"))["number"]

    async def _keep_publishing(self) -> None:
        while True:
            await asyncio.sleep(PUBLISH_SECONDS)
            await self._publish()

    async def _on_changes(self, folder: str) -> dict[str, object]:
        assert self._mirror
        replica = self._replicas[folder]
        changes = {name: entry for name, entry in replica.find_changes().items()
                   if (folder, name) not in self._torn or entry.size >= replica.known.get(name, entry).size}
        if self._mirror.is_wiped():
            raise LineEnded("its owner has deleted the job's files there")
        sent = await _transfer.send(self._line, replica.root, changes)
        missed = list(replica.missed & sent.keys())
        replica.note(sent)
        log.debug("sent %d changes of --output", len(sent))
        return {"rows": sent, "settled_round": self._settled_round, "missed": missed,
                "unreadable": list(replica.unreadable)}

    def _on_apply(self, folder: str, rows: _transfer.Rows) -> None:
        self._replicas[folder].apply(_transfer.read_entries(rows), self._inbox)
        log.debug("received %d changes of --output", len(rows))
        self._inbox.clear()

    async def _on_last_fence(self) -> None:
        kind = _fences.END if self._has_failure or (self._command and self._command.status) else _fences.SUCCESS
        await asyncio.to_thread(_fences.pass_fence, self._home, kind)

    def _on_strays(self) -> dict[str, _transfer.Entries]:
        assert self._mirror
        return {"rows": self._mirror.find_strays()}

    async def _on_fetch(self, rows: _transfer.Rows) -> None:
        assert self._mirror
        await _transfer.send(self._line, self._mirror.root, _transfer.read_entries(rows))

    async def run(self) -> str:
        """Returns the cause of its line's end."""
        os.symlink(_version.HERE, f"{self._scratch}/mycel")
        shutil.copy(pathlib.Path(__file__).with_name("_site.py"), f"{self._scratch}/sitecustomize.py")
        asyncio.get_running_loop().add_signal_handler(signal.SIGCHLD, self._poll_ranks)
        with _rank.short_address(f"{self._scratch}/agent") as address:
            server = await asyncio.start_unix_server(self._serve_rank, address, limit=MAX_MESSAGE_BYTES)
        try:
            return await self._line.ended
        finally:
            self._signal_ranks(signal.SIGKILL)
            if self._command:
                self._command.send_signal(signal.SIGKILL)
            server.close()


def main(words: list[str]) -> None:
    """On the command's machine."""
    descriptor, home = int(words[0]), words[1]

    async def serve() -> str:
        return await Agent(*await asyncio.open_unix_connection(sock=socket.socket(fileno=descriptor)), home, home).run()

    try:
        asyncio.run(serve())
    finally:
        shutil.rmtree(home, ignore_errors=True)  # the command may have been killed


def run(pipes: str) -> None:
    """In a lender's sandbox (mycel/_scripts/_launch_start.py)."""
    async def serve(scratch: str) -> str:
        loop, reader = asyncio.get_running_loop(), asyncio.StreamReader()
        with open(f"{pipes}/calls", "rb", 0) as calls, open(f"{pipes}/answers", "wb", 0) as answers:
            await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), calls)
            ends = await loop.connect_write_pipe(lambda: asyncio.StreamReaderProtocol(asyncio.StreamReader()), answers)
            return await Agent(reader, asyncio.StreamWriter(*ends, None, loop), pipes, scratch).run()

    scratch = f"{pipes}/ranks"
    os.mkdir(scratch)
    sys.exit(asyncio.run(serve(scratch)))
