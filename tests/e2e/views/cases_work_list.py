"""The list of work, as `status` and `top` show it, beside what the system says."""
import re
import subprocess
import sys
import time

from harness import ROOT, Peer, World, await_lending, case, equal, expect, free_port, tiny_run, until
from support.apps import environment
from support.kernels.arrays import prepare
from support.processes import below
from support.python_calls import CLOUDPICKLE, need_cloudpickle
from support.views.live_page import get
from support.views.terminal import Terminal

COVERS = ("node/look", "node/inspect", "tools/look", "node/task/task_rows.c", "node/task/workers/warm_calls.c", "node/steps/loops.c")
MAIN_CASES = ("all_work_in_one_list",)
PROGRAMS = {"loop": "mesh.map_reduce(lambda n: os.system(f'sleep {n}'), mesh.shard([7001]), 'sum')",
            "calls": "list(mesh.map(lambda n: os.system(f'sleep {n}'), map(int, sys.argv[1:]), here=0))",
            "group": "team = mesh.group('flowers'); sys.stdin.read()"}
ARRAY_LOOP = """import mycel
count, numbers = mycel.kernel("__global__ void count(int *n) { n[blockIdx.x * blockDim.x + threadIdx.x]++; }"), mycel.connect().zeros(1024, "i4")
while True:
    count.launch(over=1024, n=numbers)
"""


def rows(peer: Peer) -> dict[str, dict]:
    return {row["kind"] + ("" if row["state"] == "running" else f" {row['state']}"): row for row in peer.json("status")["work"]}


def start(world: World, peer: Peer, kind: str, *words: str) -> subprocess.Popen[bytes]:
    env = environment(world, peer)
    env["PYTHONPATH"] += f":{CLOUDPICKLE}"
    program = world.file(f"my_{kind}.py", f"import mycel, os, sys\nmesh = mycel.connect()\n{PROGRAMS[kind]}\n")
    world.processes.append(subprocess.Popen([sys.executable, program, *words], env=env, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL))
    return world.processes[-1]


def agrees_on_processor(peer: Peer) -> bool:
    before, began = sum(seconds for *_, seconds in below(peer)), time.monotonic()
    until(lambda: time.monotonic() > began + 2, "two seconds pass")
    used = (sum(seconds for *_, seconds in below(peer)) - before) / (time.monotonic() - began)
    cpu = peer.json("status")["lanes"][0]
    return cpu["doing"] == "kernel" and cpu["busy"] > 0 and used / 2 < cpu["busy"] < 1.5 * used


@case
def all_work_in_one_list(world: World) -> None:
    """All kinds run at once. Each row names the host below which the system has its process, and a waiting one its reason."""
    need_cloudpickle()
    anna = world.founder("anna")
    workers = {name: world.member(name, anna, "--lend", "tasks", "--rest", "never", "--show", "load") for name in ("w1", "w2", "w3", "w4")}
    await_lending(*workers.values())
    until(lambda: all(list(peer.states().values()) == ["alive"] * 5 for peer in (anna, *workers.values())), "all see all")

    def host_of(command: str) -> str:
        return until(lambda: next((name for name, peer in workers.items() if any(words == command for _, words, _ in below(peer))), ""), f"{command} runs")

    start(world, anna, "loop")
    hosts = {"loop": host_of("sleep 7001")}
    start(world, anna, "calls", "7002")
    hosts["calls"] = host_of("sleep 7002")
    anna.run("task", "run", "--detach", "--", "sleep", "7003")

    def has_one_host() -> bool:  # Two free members may begin the part, until one hears of the other's claim.
        told = {tuple(host["peer"] for host in rows(w).get("task", {}).get("hosts", ())) for w in workers.values()}
        return told == {(host_of("sleep 7003"),)}

    until(has_one_host, "all workers name the task's host")
    hosts["task"] = host_of("sleep 7003")
    (hosts["kernel"],) = set(workers) - set(hosts.values())
    world.start("--home", anna.home, "kernel", "run", f"{ROOT}/examples/kernels/primes.hip", "--over", "4e9", "count=sum:1")
    start(world, workers["w1"], "group")
    hosts["group"] = "w1"
    anna.run("task", "run", "--detach", "--", "no-such-program")

    def seen(peer: Peer) -> dict[str, list[tuple[str, int]]]:
        return {kind: [(host["peer"], host["busy"]) for host in row["hosts"]] for kind, row in rows(peer).items()}

    wanted = {**{kind: [(name, 1)] for kind, name in hosts.items()}, "task waiting": []}
    until(lambda: seen(anna) == wanted, lambda: f"anna lists {seen(anna)}, not {wanted}")
    listed = rows(anna)
    equal({kind: row["by"] for kind, row in listed.items()}, {**dict.fromkeys(listed, "anna"), "group": "w1"}, "owners")
    expect(listed["loop"]["title"].endswith("my_loop.py") and listed["calls"]["title"].endswith("my_calls.py 7002"), f"programs: {listed}")
    until(lambda: "has 'no-such-program'" in rows(anna)["task waiting"]["waiting"]["cause"], "the reason for the wait")
    until(lambda: rows(anna).get("kernel", {}).get("left_s"), "the kernel's time left")
    until(lambda: agrees_on_processor(workers[hosts["kernel"]]), "the load of the kernel's processor is the system's")
    until(lambda: workers[hosts["task"]].json("status")["lanes"][0]["busy"] < 0.1, "a sleeping part loads no processor")

    run = tiny_run(world, anna, 100_000)
    row = until(lambda: (r := rows(anna).get("run", {})).get("left_s") and r, "the run's time left")
    equal((row["id"], row["by"], row["total"], bool(row["hosts"])), (run, "anna", 100_000, True), "the run's row")
    anna.run("runs", "pause", run)
    until(lambda: rows(anna).get("run paused", {}).get("hosts") == [], "a paused run has no hosts")

    def top_shows_all() -> str:  # on a member that has no part in the loop and the calls
        text = workers[hosts["task"]].run("top", "--once").out
        lines = [rf"\n{kind} +\w{{8}} +running .*\n +on {name} \(1\)\n" for kind, name in hosts.items()]
        return text if all(re.search(line, text) for line in (*lines, rf"\n{hosts['calls']} .* calls")) else ""

    text = until(top_shows_all, lambda: workers[hosts["task"]].run("top", "--once").out)
    expect(max(map(len, (text + anna.run("status", status=None).out).replace(world.folder, "").splitlines())) <= 80, "wider than 80 columns")


@case
def a_loop_over_arrays_is_listed(world: World) -> None:
    """Its row counts the launches. The holder's device names the row."""
    anna = world.founder("anna")
    ben = world.member("ben", anna, "--lend", "tasks", "--rest", "never")
    await_lending(ben)
    world.processes.append(subprocess.Popen([sys.executable, world.file("count.py", ARRAY_LOOP)], env=prepare(world) | {"MYCEL_HOME": anna.home}))
    row = until(lambda: (found := rows(anna).get("loop")) and found["done"] and found["hosts"] and found, "the loop's row has launches")
    equal([host["peer"] for host in row["hosts"]], ["ben"], "its hosts")
    equal(until(lambda: ben.json("status")["lanes"][0]["doing"], "ben's processor works"), "loop", "its work")


@case
def top_opens_logs_and_cancels(world: World) -> None:
    """`l` follows a task's output, and `c` cancels it, but only after a yes. For a group, `c` says what ends it."""
    anna = world.founder("anna")
    anna.run("lend", "tasks")
    await_lending(anna)
    anna.run("task", "run", "--detach", "--shell", "--", r"printf 'ripe \033[2Jplums\n' | tr p P; sleep 600")
    top = Terminal(anna, "top")
    top.press("4")
    top.shows("c cancel")
    top.press("l")
    top.shows("Plums")
    expect(b"\x1b[2JPlums" not in top.written, "a program's output steers the terminal")
    top.press("lc")
    top.shows("Cancel task")
    top.press("n")
    top.shows("c cancel")
    equal([task["state"] for task in anna.json("task", "ls")["tasks"]], ["running"], "after a no")
    top.press("cy")
    until(lambda: anna.json("task", "ls")["tasks"][0]["state"] == "cancelled", "the task is cancelled")
    top.shows("no work at present")
    start(world, anna, "group")
    top.shows("flowers")
    top.press("c")
    top.shows("stop its program on anna")
    top.press("q")
    until(top.ended, "q ends it")


@case
def refused_calls_say_why(world: World) -> None:
    """Calls wait while the only worker is taken, and the row says so. The page's data comes through a tunnel's port, too."""
    need_cloudpickle()
    anna, port = world.peer("anna"), free_port()
    anna.run("init", "test", "--name", "anna", "--listen", f"127.0.0.1:{free_port()}")
    anna.up("--cpus", "1", "--http", str(port), "--lend", "tasks")
    await_lending(anna)
    anna.run("task", "run", "--detach", "--", "sleep", "7003")
    until(lambda: any(words == "sleep 7003" for _, words, _ in below(anna)), "the part runs")
    start(world, anna, "calls", "1", "2", "3")
    anna.run("task", "run", "--detach", "--", "sleep", "7004")
    until(lambda: set(rows(anna)) == {"task", "calls waiting", "task waiting"}, lambda: f"one runs, two wait: {rows(anna)}")
    until(lambda: "anna has no free slot" in rows(anna)["calls waiting"]["waiting"]["cause"], lambda: f"the reason: {rows(anna)}")
    until(lambda: rows(anna)["calls waiting"]["total"] == 3, lambda: f"the map's length: {rows(anna)}")
    until(lambda: b"my_calls.py" in get(port, "/api/v1/status", Host=f"127.0.0.1:{port + 1}").body, "the list, through a tunnel")
