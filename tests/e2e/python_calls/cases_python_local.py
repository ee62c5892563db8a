"""`mycel.local`: a mesh for a `with` block, which leaves nothing behind."""
import contextlib
import glob
import os
import re
import signal
import subprocess
import sys

from harness import GUARD, ROOT, Peer, World, case, equal, expect, next_line, until
from support.apps import environment
from support.fresh_system import without_sandbox
from support.python_calls import CLOUDPICKLE, need_cloudpickle

COVERS = ("python", "tools/lab")
WAITS = """
import mycel, os, sys, time
with mycel.local(2) as mesh:
    if os.fork() == 0:  # as a pool of multiprocessing, which outlives a killed parent
        os.setsid()
        os.write(1, b"child\\n")
        os.close(1), os.close(2)
        sys.stdin.read()
        os._exit(0)
    os.write(1, b"parent\\n")  # Python drops a Ctrl-C that comes during its hooks of fork
    while True:
        time.sleep(0.05)
"""


def start(world: World, own: Peer, text: str, system: tuple[str, ...] = ()) -> subprocess.Popen[str]:
    os.makedirs(world.path("temporary files"), exist_ok=True)
    env = {**environment(world, own), "TMPDIR": world.path("temporary files"), "MYCEL_LEND": "none"}
    process = subprocess.Popen([*system, sys.executable, "-c", text], env=env, cwd=world.folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                               stderr=subprocess.PIPE, text=True, start_new_session=True,
                               preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))  # a shell's background job ignores it
    world.processes.append(process)
    return process


def left(world: World) -> list[str]:
    """The files in the temporary folder, and the processes that name it."""
    found = os.listdir(world.path("temporary files"))
    for path in glob.glob("/proc/[0-9]*/cmdline"):
        with contextlib.suppress(OSError), open(path, errors="replace") as file:
            found += [words for words in [file.read()] if world.path("temporary files") in words]
    return found


@case
def a_local_mesh_for_a_block(world: World) -> None:
    """It works beside the user's own peer, which notices nothing, and is gone when the block is left, also by an exception."""
    anna = world.founder("anna")
    pid = anna.pid()
    out, err = start(world, anna, """
import glob, mycel, os, sys, tempfile
def names(): return [member.name for member in mycel.connect().members()]
try:
    with mycel.local(3) as mesh:
        if os.fork() == 0:
            mesh.close()
            os._exit(0)
        os.wait()
        print(sum(member.alive for member in mesh.members()), names(), mesh.command("lend")["lend"])
        mesh.put("note", b"text")
        raise KeyError
except KeyError:
    print(glob.glob(tempfile.gettempdir() + "/*"), names())
for peers in (0, 10**6):
    try:
        mycel.local(peers)
    except mycel.Error as error:
        print("invalid number of peers" in str(error))
kept = mycel.local(1)
""").communicate(timeout=2 * GUARD)
    equal(out.splitlines(), ["3 ['p1', 'p2', 'p3'] tasks", "[] ['anna']", "True", "True"], f"what the script saw ({err[-800:]})")
    equal(left(world), [], "what is left")
    equal((anna.pid(), list(anna.states()), anna.json("store", "ls")["objects"]), (pid, ["anna"], []), "the user's own peer")


@case
def the_first_python_script(world: World) -> None:
    """That of docs/python.md works as it stands there, on a machine without a peer."""
    need_cloudpickle()
    with open(os.path.join(ROOT, "docs", "python.md"), encoding="utf-8") as page:
        text = re.findall(r"```python\n(.*?)```", page.read(), re.S)[0]
    out, err = start(world, world.peer("nobody"), f"import sys\nsys.path.append({CLOUDPICKLE!r})\n{text}").communicate(timeout=2 * GUARD)
    equal((out, left(world)), (f"{99 * 100 * 199 // 6}\n", []), f"what the script prints and leaves ({err[-600:]})")


@case
def a_local_mesh_ends_with_its_script(world: World) -> None:
    """By Ctrl-C and by kill -9, while it runs and while it starts."""
    nobody = world.peer("nobody")
    for number in (signal.SIGINT, signal.SIGKILL):
        script = start(world, nobody, WAITS)
        expect(all([next_line(script.stdout), next_line(script.stdout)]) and left(world), "the mesh didn't start")
        os.killpg(script.pid, number)
        script.wait(GUARD)
        until(lambda: not left(world), lambda: f"nothing is left after {number.name}: {left(world)}", guard=GUARD if number == signal.SIGKILL else 0)
        script = start(world, nobody, "import mycel, time\nwith mycel.local(4):\n    while True: time.sleep(0.05)")
        until(lambda: glob.glob(world.path("temporary files", "mycel-local-*")), "the folder", every=0.005)
        os.killpg(script.pid, number)
        script.wait(GUARD)
        until(lambda: not left(world), lambda: f"nothing is left after an early {number.name}: {left(world)}")


@case
def a_local_mesh_without_a_sandbox(world: World) -> None:
    """Where the system allows none, the peers run the user's functions all the same."""
    need_cloudpickle()
    out, err = start(world, world.peer("nobody"), f"""
import os, sys
sys.path.append({CLOUDPICKLE!r})
import mycel
with mycel.local(2) as mesh:
    print(next(mesh.map(lambda _: os.getppid(), [0], here=0)) != os.getpid(), mesh.map_reduce(abs, range(100), "sum"))
""", without_sandbox()).communicate(timeout=2 * GUARD)
    equal(out, "True 4950\n", f"whether a peer ran a call, and the sum ({err[-800:]})")
    equal(left(world), [], "what is left")
