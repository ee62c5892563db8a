"""What the end-to-end cases are made of: a peer by its home, a lab, and waiting on conditions.

Every wait is a poll on a condition with a guard time that only a real fault reaches, so that no case depends on the
machine's speed. A machine may stand still for seconds at any moment: then peers take each other for dead, a round goes
without who is late, a daemon is silent for a second. What must hold all the same is asserted at once, what a peer says of
the others is waited for. A case gets a `World`, whose folder and processes end with it.
"""
import contextlib
import fcntl
import functools
import glob
import hashlib
import json
import os
import random
import runpy
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
GIVEN_OUT = 32_000  # from here on the kernel gives ports to whoever takes any
GUARD = 180  # seconds, for anything that has no limit of its own
ROOM = 4 << 30  # bytes that must be free in memory for the peers' homes to lie there
CASES = []
PORTS = set()  # those that free_port gave
CLAIMS = []  # sockets that keep them from other runs of the cases, until the case ends
NO_HOSTS = []  # why network namespaces cannot be made here, once that is known


class Failed(Exception):
    """A case's expectation does not hold."""


class Skipped(Exception):
    """This machine lacks what the case needs; said loudly."""


def case(function):
    """Registers a case; its name is the function's, its description the docstring's first line."""
    CASES.append(function)
    return function


def single_job_case(function):
    """Registers a case twice: as it is, and as NAME_behind_others, where a peer submits 100 other jobs before its first."""
    def behind_others(world):
        world.others_ahead = 100
        function(world)

    behind_others.__name__, behind_others.__module__ = f"{function.__name__}_behind_others", function.__module__
    behind_others.__doc__ = f"The same as {function.__name__}, in a queue with 100 other jobs."
    case(function)
    case(behind_others)
    return function


def expect(condition, text):
    if not condition:
        raise Failed(text)


def equal(got, wanted, what):
    if got != wanted:
        raise Failed(f"{what}: {got!r}, not {wanted!r}")


def until(condition, what, guard=GUARD, every=0.05):
    """Polls until `condition()` gives something true, and returns that. `what` may be a function that explains."""
    end = time.monotonic() + guard
    while True:
        late = time.monotonic() > end  # before it looks: this process may have slept past the end
        value = condition()
        if value:
            return value
        if late:
            raise Failed(f"not within {guard} s: {what() if callable(what) else what}")
        time.sleep(every)


def files_with(folder: str, text: bytes) -> list[str]:
    """The files below a folder that hold the text. A running peer may remove files and folders meanwhile, which makes Path.rglob fail."""
    # Homes are full of random bytes, and of keys and hashes in hex. Four hex digits stand in one of some dozen homes.
    shortest = 12 if set(text) <= set(b"0123456789abcdef.:") else 6
    expect(len(text) >= shortest, f"{text!r} may stand in a file by chance: seek at least {shortest} bytes")
    found = []
    for path in (os.path.join(at, name) for at, _, names in os.walk(folder) for name in names):
        if os.path.isfile(path):
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
                found += [path] if text in file.read() else []
    return found


@functools.cache
def system_has(thing):
    """The answer of a probe of tests/skips.py, which asks the system and never mycel."""
    return runpy.run_path(os.path.join(ROOT, "tests", "skips.py"))["has"](thing)


@functools.cache
def build_once(step):
    """Brings a step of `zig build` up to date, unless ./run-tests has just built it and says so in MYCEL_BUILT."""
    if step in os.environ.get("MYCEL_BUILT", "").split():
        return
    done = subprocess.run(["./zig.sh", "build", step], cwd=ROOT, capture_output=True, text=True)
    if done.returncode:
        raise Failed(f"'zig build {step}' failed: {done.stderr.strip()[-300:]}")


def await_lending(*peers):
    """Waits until each peer has tried its sandbox since its last start, and takes tasks."""
    for peer in peers:
        until(lambda p=peer: "task.lends" in p.log_since_start() or p.sandbox_problem(), "a sandbox is tried")
        equal(peer.sandbox_problem(), "", "the sandbox's problem")


def free_port():
    """A port that nobody else gets: below those that the kernel gives out, and never the same twice."""
    while True:
        port = random.randrange(20_000, GIVEN_OUT)
        claim = socket.socket(socket.AF_UNIX)
        CLAIMS.append(claim)
        with socket.socket() as s, contextlib.suppress(OSError):
            s.bind(("127.0.0.1", port))
            claim.bind(f"\0mycel-test-port-{port}")  # a name that there is once on a machine
            if port not in PORTS:
                PORTS.add(port)
                return port


def homes_lie_in():
    """TMPDIR; without it a folder in memory where there is room, else the usual one: a peer writes its votes to the disk
    before it goes on, and a disk that others write to keeps it waiting for seconds."""
    memory = "/dev/shm"
    if os.environ.get("TMPDIR"):
        return None
    try:
        st = os.statvfs(memory)
        with open("/proc/meminfo") as info:
            free = next(int(line.split()[1]) << 10 for line in info if line.startswith("MemAvailable"))
    except (OSError, StopIteration):
        return None
    fits = min(st.f_bavail * st.f_frsize, free) >= ROOM and not st.f_flag & (os.ST_NOEXEC | os.ST_RDONLY)
    return memory if fits and os.access(memory, os.W_OK) else None


def next_line(stream, guard=GUARD):
    """The next line that a command says, "" at its end; a command that says nothing any more is no endless wait."""
    said = []
    reader = threading.Thread(target=lambda: said.append(stream.readline()), daemon=True)
    reader.start()
    reader.join(guard)
    if not said:
        raise Failed(f"no line within {guard} s")
    return said[0]


def size_of(path):
    """A file's bytes; 0 for one that went while its folder was read."""
    try:
        return os.path.getsize(path)
    except FileNotFoundError:
        return 0


class Result:
    def __init__(self, status, out, err):
        self.status, self.out, self.err = status, out, err

    def good(self, status=0):
        if self.status != status:
            raise Failed(f"exit {self.status}, not {status}\n{self.err.strip()[-2000:]}")
        return self

    @property
    def json(self):
        lines = self.out.strip().splitlines()
        if not lines:
            raise Failed(f"no JSON on stdout (exit {self.status}): {self.err.strip()}")
        return json.loads(lines[-1])


class Peer:
    """One home. `run` gives the command line's answer; the daemon is whoever holds the home's lock."""

    def __init__(self, world, home):
        self.world, self.home = world, home

    def run(self, *words, status=0, guard=GUARD, stdin="", env=None):
        """`status`: what it has to end with, or several of which it is one; None for anything."""
        # With a seed all peers train in every round; otherwise chance says who checks another's work instead.
        if words[:1] == ("train",) and not {"--seed", "--audits"} & set(words):
            words = (*words, "--seed", "1")
        if words[:2] == ("task", "run"):
            self.submit_others()
        result = self.world.run("--home", self.home, *words, guard=guard, stdin=stdin, env=env)
        if status is not None and result.status not in (status if isinstance(status, tuple) else (status,)):
            raise Failed(f"mycel {' '.join(words)[:60]}: exit {result.status}, not {status}\n{result.err.strip()}")
        if words == ("down",):
            self.keep_port()
        return result

    def json(self, *words, status=0, **rest):
        if words == ("status",) and status == 0:
            status = (0, 1)  # a case that reads its numbers doesn't ask whether others seem lost just now
        answer = self.run(*words, "--json", status=status, **rest).json
        if self.world.others and words in (("task", "ls"), ("status",)):
            answer["tasks"] = [task for task in answer["tasks"] if task["id"] not in self.world.others]
        return answer

    def submit_others(self):
        """For single_job_case. Half of them fail, and half wait for a machine that doesn't exist. Lists in JSON hide them."""
        count, self.world.others_ahead = self.world.others_ahead, 0
        for n in range(count):
            job = self.ask("task_run", program=["false", str(n)], parts=1, retries=0, cpus=4096 * (n % 2), may_queue=True, detach=True)
            expect(job and job["queue"], f"another job's queue: {job}")
            self.world.others.add(job["id"])

    def pid(self):
        """The process that holds the lock; 0 for none."""
        try:
            with open(os.path.join(self.home, "lock")) as lock:
                try:
                    fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
                    return 0
                except OSError:
                    return int(lock.read().split()[0])
        except (OSError, ValueError, IndexError):
            return 0

    def kill(self, number=signal.SIGKILL):
        pid = self.pid()
        expect(pid > 0, f"no process holds {self.home}")
        os.kill(pid, number)
        if number == signal.SIGKILL:
            until(lambda: self.pid() == 0, f"process {pid} ends", every=0.005)
            self.keep_port()
        return pid

    def keep_port(self):
        """While this peer is down, the kernel gives its port to nobody who takes any: this socket has it and never listens,
        and who asks for that very port can listen there all the same."""
        with contextlib.suppress(OSError, StopIteration, ValueError):
            with open(os.path.join(self.home, "settings"), encoding="utf-8", errors="replace") as settings:
                host, port = next(line for line in settings if line.startswith("listen")).split("=")[1].strip().rsplit(":", 1)
            if host == "127.0.0.1" and int(port) >= GIVEN_OUT:
                s = socket.socket()
                self.world.kept_ports.append(s)
                s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                s.bind((host, int(port)))

    def up(self, *words, **rest):
        return self.run("up", "--detach", *words, **rest)

    def sockets(self) -> tuple[str, str]:
        """Paths of its control socket in the runtime folder and under /tmp."""
        name = hashlib.blake2b(self.home.encode(), digest_size=32).hexdigest()[:16]
        return os.path.join(self.world.env["XDG_RUNTIME_DIR"], f"mycel-{name}.sock"), f"/tmp/mycel-{os.getuid()}/{name}.sock"

    def request(self, verb, guard=GUARD, file=None, **fields):
        """Asks the daemon by its control socket, with an open file where it takes one: a stream of its answers."""
        with socket.socket(socket.AF_UNIX) as s:
            s.settimeout(guard)
            s.connect(self.sockets()[0])
            line = json.dumps({"verb": verb, **fields}).encode() + b"\n"
            socket.send_fds(s, [line], [file] if file is not None else [])
            return s.makefile("rb")

    def ask(self, verb, guard=GUARD, **fields):
        """The daemon's answer to a verb by its control socket, without a process for the command; None for none."""
        try:
            with self.request(verb, guard, **fields) as answers:
                for line in answers:
                    answer = json.loads(line)
                    if "exit" in answer:
                        return answer
        except (OSError, ValueError):
            pass
        return None

    def rss(self):
        """Resident bytes of its process; 0 for none."""
        try:
            with open(f"/proc/{self.pid()}/statm") as statm:
                return int(statm.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")
        except OSError:
            return 0

    def waited(self):
        """Seconds for which its threads wanted a processor and had none, so far; 0 where the kernel doesn't count that."""
        try:
            return sum(int(open(task).read().split()[1]) for task in glob.glob(f"/proc/{self.pid()}/task/*/schedstat")) * 1e-9
        except (OSError, IndexError):
            return 0.0

    def states(self):
        """Peer name -> state, as this peer sees it."""
        return {p["name"]: p["state"] for p in self.json("peers")["peers"]}

    def show(self, run, number=None, status=0):
        words = ["runs", "show", run] + (["--round", str(number)] if number is not None else [])
        return self.json(*words, status=status)

    def round(self, run):
        """Closed rounds of the run as this peer knows it; -1 while it doesn't."""
        return self.closed(run).get("round", -1)

    def closed(self, run, **number):
        """What `runs show` says, without a process for it, of the run or its round=N; empty where it doesn't know."""
        answer = self.ask("runs_show", run=run, **number)
        return answer if answer and answer["exit"] == 0 else {}

    def sandbox_problem(self):
        """The reason for which it couldn't start a sandbox; empty if it has logged none."""
        return self.log_since_start().partition("problem.sandbox ")[2].partition("\n")[0]

    def log_since_start(self) -> str:
        return self.log().rpartition("node.ready ")[2]

    def log(self):
        try:
            with open(os.path.join(self.home, "log"), errors="replace") as log:
                return log.read()
        except OSError:
            return ""


class World:
    """A temporary folder with homes in it, and the program under test."""

    def __init__(self, name, binary):
        self.name, self.binary = name, binary
        self.folder = tempfile.mkdtemp(prefix=f"mycel-{name[:20]}-", dir=homes_lie_in())
        self.env = {k: v for k, v in os.environ.items() if not k.startswith(("MYCEL_", "XDG_"))}
        self.env.update(XDG_RUNTIME_DIR=self.folder, HOME=self.folder, NO_COLOR="1", MYCEL_CONF="")
        self.env["HF_ENDPOINT"] = "http://127.0.0.1:9"  # no case asks the real hub by the way
        self.env["MYCEL_INTERIM"] = "no"  # a large kernel's final code is tested, and no compiler outlives the case
        # A machine on mains that nobody uses, whatever runs beside the case.
        self.env["MYCEL_SYSTEM"] = self.path("system")
        self.mounts = []
        self.processes = []
        self.labs_on_hosts = []
        self.locks = []  # files, closed when its processes have ended
        self.kept_ports = []
        self.others_ahead, self.others = 0, set()  # single_job_case: jobs to be submitted, and their ids
        self.needs_sandbox = True  # False in a case that holds although its peers get none (run.py)

    def run(self, *words, guard=GUARD, stdin="", env=None):
        try:
            done = subprocess.run([self.binary, *words], input=stdin.encode(), capture_output=True, timeout=guard,
                                  env={**self.env, **(env or {})}, cwd=self.folder)
        except subprocess.TimeoutExpired as late:
            raise Failed(f"mycel {' '.join(words)[:80]}: no end within {guard} s\n{(late.stderr or b'').decode()[-800:]}")
        return Result(done.returncode, done.stdout.decode(errors="replace"), done.stderr.decode(errors="replace"))

    def ask_hub(self) -> None:
        """Measurements and pictures use the hub that this user does."""
        self.env["HF_ENDPOINT"] = os.environ.get("HF_ENDPOINT", "https://huggingface.co")

    def start(self, *words, **rest):
        """A command that runs beside the case; ended with it."""
        process = subprocess.Popen([self.binary, *words], env=self.env, cwd=self.folder, stdin=subprocess.DEVNULL,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, **rest)
        self.processes.append(process)
        return process

    def path(self, *parts):
        return os.path.join(self.folder, *parts)

    def peer(self, name):
        return Peer(self, self.path(name))

    def file(self, name, data):
        with open(self.path(name), "wb") as file:
            file.write(data if isinstance(data, bytes) else data.encode())
        return self.path(name)

    def founder(self, name="p1", mesh="test", port=None, cpus=1, env=None):
        """A mesh of one running peer."""
        peer = self.peer(name)
        peer.run("init", mesh, "--name", name, "--listen", f"127.0.0.1:{port or free_port()}")
        peer.up("--cpus", str(cpus), env=env)
        return peer

    def member(self, name, sponsor, *flags, role="member", env=None):
        peer = self.peer(name)
        token = sponsor.json("invite", "--role", role)["token"]
        peer.run("join", "-", "--name", name, "--listen", f"127.0.0.1:{free_port()}", "--detach", "--cpus", "1", *flags,
                 stdin=token, env=env)
        return peer

    def lab(self, count, cpus=1, env=None):
        result = self.run("--home", self.path("lab-home"), "lab", "up", str(count), "--cpus", str(cpus), "--json", env=env)
        expect(result.status == 0, f"lab up: exit {result.status}\n{result.err}")
        return [self.peer(f"lab-home/lab/{k}") for k in range(1, count + 1)]

    def lab_on_hosts(self, count, hosts, *limits, home="lab-home", guard=2 * GUARD):
        """A lab whose peers lie on network namespaces; skipped where those cannot be made."""
        self.need_hosts()
        self.labs_on_hosts.append(self.path(home))
        self.run("--home", self.path(home), "lab", "up", str(count), "--hosts", str(hosts), "--cpus", "1", "--json", *limits,
                 guard=guard).good()
        return [self.peer(f"{home}/lab/{k}") for k in range(1, count + 1)]

    def need_hosts(self):
        """Skips the case where network namespaces with all their limits cannot be made; the reason is told once."""
        if NO_HOSTS:
            raise Skipped("no network namespaces, as said above")
        tried = self.run("--home", self.path("probe"), "lab", "hosts", "up", "1", "--rate", "1gbit", "--delay", "1ms", "--loss", "1%")
        self.run("--home", self.path("probe"), "lab", "hosts", "down")
        if tried.status:
            NO_HOSTS.append(tried.err.strip())
            raise Skipped(f"NO NETWORK NAMESPACES HERE: {tried.err.strip()}")

    def homes(self):
        for folder, _, files in os.walk(self.folder):
            if "lock" in files:
                yield Peer(self, folder)

    def close(self, keep_logs_in=None):
        for process in self.processes:
            if process.poll() is None:
                process.kill()
            process.communicate()
        for peer in list(self.homes()):
            pid = peer.pid()
            if pid:
                os.kill(pid, signal.SIGKILL)
            if keep_logs_in and peer.log():
                os.makedirs(keep_logs_in, exist_ok=True)
                name = os.path.relpath(peer.home, self.folder).replace("/", "-")
                with open(os.path.join(keep_logs_in, f"{name}.log"), "w") as out:
                    out.write(peer.log())
        for peer in list(self.homes()):
            until(lambda p=peer: p.pid() == 0, "the last processes end")
            with contextlib.suppress(OSError, UnicodeError):
                os.remove(peer.sockets()[1])
        for kept in self.locks + self.kept_ports + CLAIMS:
            kept.close()
        CLAIMS.clear()
        for home in self.labs_on_hosts:
            self.run("--home", home, "lab", "hosts", "down")
        for mount in self.mounts:
            subprocess.run(["umount", mount], check=False)
        shutil.rmtree(self.folder, ignore_errors=True)


def c_compiler() -> list[str]:
    """The command of this machine's C compiler, or else of Zig's."""
    found = shutil.which("cc") or shutil.which("clang")
    return [found] if found else [os.path.join(ROOT, "zig.sh"), "cc"]


def before_libc(world, name, code):
    """A library of this C code that a peer loads before libc: the environment that says so (no package brings one here)."""
    source = world.file(f"{name}.c", code)
    compiler = next((c for c in ("clang", "cc") if shutil.which(c)), None)
    if not compiler:
        raise Skipped(f"no C compiler for {name}.c, which stands in for a part of libc")
    subprocess.run([compiler, "-shared", "-fPIC", "-o", world.path(f"{name}.so"), source, "-ldl"], check=True)
    return {"LD_PRELOAD": world.path(f"{name}.so")}


def shifted(world, seconds):
    """The environment in which the wall clock is off by so much."""
    return before_libc(world, "clock", """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>
static long off(void) { const char *s = getenv("TEST_CLOCK_OFF"); return s ? atol(s) : 0; }
int clock_gettime(clockid_t id, struct timespec *t)
{
    int (*real)(clockid_t, struct timespec *) = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
    int result = real(id, t);
    if (id == CLOCK_REALTIME) t->tv_sec += off();
    return result;
}
time_t time(time_t *out)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    if (out) *out = t.tv_sec;
    return t.tv_sec;
}
""") | {"TEST_CLOCK_OFF": str(seconds)}


def dying_disk(world):
    """The environment of a peer whose disk fails once the file `dead` is there: nothing on it opens or is synced any more."""
    return before_libc(world, "disk", """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
static int dead(int at, const char *path)
{
    char link[64], folder[4096];
    const char *disk = getenv("TEST_DISK");
    if (!disk || access(getenv("TEST_DISK_DEAD"), F_OK)) return 0;
    if (!path || path[0] != '/') {
        snprintf(link, sizeof link, "/proc/self/fd/%d", at);
        ssize_t size = readlink(link, folder, sizeof folder - 1);
        if (size < 0) return 0;
        folder[size] = 0;
        path = folder;
    }
    return strncmp(path, disk, strlen(disk)) == 0 && (errno = EIO);
}
#define OPEN(name, parameters, at, given)                                                          \
    int name parameters                                                                            \
    {                                                                                              \
        va_list rest;                                                                              \
        va_start(rest, flags);                                                                     \
        mode_t mode = flags & (O_CREAT | __O_TMPFILE) ? va_arg(rest, mode_t) : 0;                  \
        va_end(rest);                                                                              \
        return dead(at, path) ? -1 : ((int (*) parameters)dlsym(RTLD_NEXT, #name))given;           \
    }
OPEN(open, (const char *path, int flags, ...), AT_FDCWD, (path, flags, mode))
OPEN(open64, (const char *path, int flags, ...), AT_FDCWD, (path, flags, mode))
OPEN(openat, (int at, const char *path, int flags, ...), at, (at, path, flags, mode))
OPEN(openat64, (int at, const char *path, int flags, ...), at, (at, path, flags, mode))
#define SYNC(name) int name(int fd) { return dead(fd, NULL) ? -1 : ((int (*)(int))dlsym(RTLD_NEXT, #name))(fd); }
SYNC(fsync)
SYNC(fdatasync)
SYNC(syncfs)
""") | {"TEST_DISK_DEAD": world.path("dead")}


# What several cases use one after the other, since it takes long to make: name -> object with close(keep_logs_in).
SHARED = {}


def drop_shared(keep_logs_in=None):
    for name in list(SHARED):
        SHARED.pop(name).close(keep_logs_in)


def sentences(size, seed=1):
    """Text with something to learn: sentences of a small made-up language, the same for the same seed."""
    pick = random.Random(seed)
    syllables = ["ka", "lo", "mi", "ten", "ur", "sa", "bel", "dri"]
    words = ["".join(pick.choices(syllables, k=pick.randint(1, 3))) for _ in range(60)]
    parts, length = [], 0
    while length < size:
        sentence = " ".join(pick.choices(words, k=pick.randint(3, 9))).capitalize() + ".\n"
        parts.append(sentence)
        length += len(sentence)
    return "".join(parts)[:size]


# A model that takes milliseconds a step: what the cases check is the mesh.
TINY_MODEL = "layers = 2\nwidth = 32\nheads = 2\ninner = 64\ncontext = 32\nbatch = 4\ntied = yes\n"


def tiny_run(world, peer, rounds, *more, seed=1, text=None, steps=4):
    """Starts a small run on `peer`, detached; its id."""
    data = world.file("text.txt", text or sentences(200_000))
    model = world.file("tiny.model", TINY_MODEL)
    return peer.json("train", "--data", data, "--model", model, "--rounds", str(rounds), "--inner-steps", str(steps),
                     "--seed", str(seed), "--detach", *more)["run"]


def trained_by_all(peers, start, rounds):
    """Runs that `start()` begins, until one was trained by every peer in each of its rounds; its id. Parameters are the same
    again only then, and who got no time for some seconds counts as dead: the others go on without it."""
    def whole():
        run = start()
        wait_for_round(peers, run, rounds)
        return all(peers[0].show(run, number)["peers"] == len(peers) for number in range(1, rounds + 1)) and run
    return until(whole, "a run is trained by all", guard=4 * GUARD)


def wait_for_round(peers, run, number, guard=GUARD):
    """Until each of `peers` has closed round `number` of the run."""
    for peer in peers:
        until(lambda p=peer: p.round(run) >= number,
              lambda p=peer: f"{os.path.basename(p.home)} reaches round {number} (is at {p.round(run)}; "
                             f"{p.run('runs', status=None).err.strip()[-300:]})", guard=guard, every=0.1)


def hashes(peer, run, rounds):
    return [peer.closed(run, round=r).get("params_hash") or peer.show(run, r)["params_hash"] for r in rounds]
