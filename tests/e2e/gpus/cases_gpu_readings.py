"""Readings of GPUs, and the views that have a row for each GPU of the mesh."""
import re
import subprocess

from harness import GUARD, Peer, World, case, equal, expect, free_port, until
from support import rank_jobs
from support.gpu_hosts import GIB, GpuHost
from support.kernels.fake_gpus import TEST_GUARD
from support.views.live_page import get, look
from support.views.open_page import accessible, opened, room
from support.views.terminal import Terminal

COVERS = ("hip/gpu", "node/compute", "node/inspect", "tools/look/top_gpus.c")
MEMORY = 24 * 10**9
FILLED = 20 * 10**9


def await_rows(peer: Peer, fields: str, *wanted: tuple[object, ...]) -> None:
    def rows() -> list[tuple[object, ...]]:
        return [tuple(gpu[field] for field in fields.split()) for gpu in peer.ask("load")["gpu_rows"]]

    until(lambda: rows() == list(wanted), lambda: f"the GPUs have {fields} {wanted}, not {rows()}", every=0.2)


def busy_host(world: World, vendor: str) -> GpuHost:
    """Another program computes on the second of its two GPUs."""
    host = GpuHost(world, vendor, vendor, memory_bytes=MEMORY)
    host.gpus[1].fill(FILLED)
    host.gpus[1].set_sensors(percent=90, celsius=71, watts=250)
    return host


def watcher(world: World) -> tuple[Peer, int]:
    anna, port = world.peer("anna"), free_port()
    anna.run("init", "test", "--name", "anna", "--listen", f"127.0.0.1:{free_port()}")
    anna.up("--cpus", "1", "--gpus", "none", "--http", str(port))
    return anna, port


@case
def every_view_has_a_row_for_each_gpu(world: World) -> None:
    """Two peers see the same GPUs, which count once. The rows follow other programs and a task."""
    host = busy_host(world, "nvidia")
    anna, port = watcher(world)
    ben = world.member("ben", anna, "--show", "load", "--gpus", "nvidia:0,nvidia:1", "--lend", "tasks", "--lend-gpu",
                       "--rest", "never", env=host.variables)
    world.member("abe", anna, "--show", "load", "--gpus", "nvidia:1", "--lend", "none", env=host.variables)
    until(lambda: anna.ask("load")["answered"] == 3, "all answer", every=0.2)
    await_rows(anna, "host state total_bytes other_bytes utilisation temperature_celsius power_watts",
               ("ben", "free", MEMORY, 0, 0, 30, 20), ("ben", "filled", MEMORY, FILLED, 0.9, 71, 250))

    task = anna.run("task", "run", "--detach", "--gpus", "1", "--", "sleep", "600").out.strip()[:8]
    host.gpus[0].fill(4 * GIB, ben.pid())
    await_rows(anna, "used_by own_bytes", ([f"anna's task {task}"], 4 * GIB), (["other programs"], 0))
    load = anna.json("top", "--gpus")
    equal((load["gpu_count"], load["gpus_utilised"]), (2, 0.9), "the totals, while the task sleeps")
    for words in ("top", "--gpus"), ("top", "--once"):
        text = anna.run(*words).out
        for line in ("2 GPUs on 1 host: 0 free, 1 booked, 1 filled",
                     rf"ben +nvidia:0 +Emulated.* 4.3/24.0 GB +0% +30.?C +anna's task {task}",
                     r"ben +nvidia:1 +Emulated.* 20.0/24.0 GB +90% +71.?C +other programs"):
            expect(re.search(f"^{line}$", text, re.MULTILINE), f"{words} lacks {line}:\n{text}")
    expect("45% of 2 GPUs" in text, f"the header's meter:\n{text}")
    picture = anna.run("map", "--hw").out
    expect(all(part in picture for part in (f"anna's task {task}", "other programs", "90%, 71 C")), picture)
    metrics = get(port, "/metrics/mesh").body.decode()
    for line in (r'mycel_gpu_power_watts\{host="ben".*"nvidia:1".* 250\n', r'mycel_gpu_holder.*kind="task",by="anna"'):
        equal(len(re.findall(line, metrics)), 1, f"series like {line}")

    anna.run("task", "cancel", task)
    host.gpus[0].fill(0, ben.pid())
    host.gpus[1].fill(GIB)
    await_rows(anna, "state used_bytes", ("free", 0), ("free", GIB))  # That is a desktop's share.


@case
def gpu_readings_need_consent(world: World) -> None:
    """A private member tells only its hardware."""
    anna, _ = watcher(world)
    cleo = world.member("cleo", anna, env=busy_host(world, "amd").variables)
    fields = "device state total_bytes used_bytes temperature_celsius power_watts"
    unknown = (MEMORY, None, None, None)
    await_rows(cleo, fields, ("amd:0", "free", MEMORY, 0, 30, 20), ("amd:1", "filled", MEMORY, FILLED, 71, 250))
    await_rows(anna, fields, ("amd:0", "private", *unknown), ("amd:1", "private", *unknown))
    expect("utilisation" not in anna.run("hw", "cleo", "--json").out, "the hardware has load")


@case
def gpu_views_tell_hosts_and_their_peers_apart(world: World) -> None:
    """Two hosts have GPUs at the same addresses. Three people have peers on the second, two of them with one name."""
    world.need_hosts()
    lab = world.peer("hosts")
    world.labs_on_hosts.append(lab.home)
    lab.run("lab", "hosts", "up", "2")
    rank_jobs.on_host(world, "anna", "init", "test", "--name", "anna")
    rank_jobs.on_host(world, "anna", "up", "--detach", "--cpus", "1", **GpuHost(world, "left", "amd").variables)
    anna, host = world.peer("anna"), busy_host(world, "amd")
    namespace = lab.json("lab", "hosts", "list")["hosts"][1]["namespace"]
    for number, name in enumerate(("rack", "ida", "sam", "sam")):
        lends = ["--lend", "none"] if number else ["--lend", "tasks", "--lend-gpu", "--gpus", "amd:0,amd:1"]
        subprocess.run(["ip", "netns", "exec", namespace, world.binary, "--home", world.peer(f"p{number}").home, "join",
                        anna.json("invite")["token"], "--name", name, "--listen", f"0.0.0.0:{7000 + 10 * number}",
                        "--detach", "--cpus", "1", "--show", "load", *lends],
                       env=world.env | host.variables, check=True, capture_output=True, timeout=GUARD)
    await_rows(anna, "host state", ("anna", "free"), ("anna", "free"), ("rack", "free"), ("rack", "filled"))
    equal(anna.json("status")["hosts_up"], 2, "the hosts")
    top = Terminal(anna, "top", rows=40)
    top.shows("ida")
    top.press("3")
    top.shows("programs")
    top.press("q")
    text = until(lambda: "5 of 5 answered, on 2 hosts" in (out := anna.run("top", "--once").out) and out, "all answer")
    expect("\nida@rack " in text and "4 GPUs on 2 hosts: 3 free, 1 filled" in text, text)
    equal(len(re.findall(r"\nsam#[0-9a-f]{4}", text)), 2, f"namesakes in\n{text}")


@case
def gpus_of_many_members_are_all_asked_for(world: World) -> None:
    """That takes two questions, and members that pass one on. Each peer has a GPU at an address of its own."""
    anna, _ = watcher(world)
    variables = GpuHost(world, "rack", "amd", count=1).variables | {"MYCEL_FAKE_UNUSABLE": "0"}  # None is measured.
    buses = [f"{number:02x}" for number in range(1, 35)]
    for bus in buses:
        world.member(f"p{bus}", anna, env=variables | {"MYCEL_FAKE_BUSES": bus})
    await_rows(anna, "pci", *[(f"0000:{bus}:00.0",) for bus in buses])


@case
def the_starters_ranks_are_mycels_own(world: World) -> None:
    """They are no children of the peer."""
    python = rank_jobs.stand_in(world, buses="0a")
    host = GpuHost(world, "desk", "nvidia", count=1)
    anna = world.founder("anna", env=host.variables)
    await_rows(anna, "state", ("free",))
    rank_jobs.write(world, "train.py", "import os, time; print(f'process {os.getpid()}.', flush=True); time.sleep(600)")
    job = rank_jobs.Job(world, anna, python, "--standalone", "--nproc-per-node", "1", "train.py")
    host.gpus[0].fill(GIB, int(until(lambda: re.search(r"process (\d+)\.", job.text), "the rank runs")[1]))
    host.gpus[0].set_sensors(percent=80, celsius=60, watts=200)
    await_rows(anna, "own_bytes other_bytes utilisation used_by",
               (GIB, 0, 0.8, [f"anna's job {rank_jobs.rows(anna)[0]['id'][:8]}"]))


def hang_cause(peer: Peer) -> str:
    checks = peer.json("doctor", status=None)["checks"]
    return "".join(check["cause"] for check in checks if check["trouble"] == "driver-hangs")


@case
def a_hanging_gpu_driver_is_named(world: World) -> None:
    """At the peer's start, and later. The peer answers, recovers, and stops."""
    host = busy_host(world, "nvidia")
    host.hang_file.touch()
    anna = world.founder("anna", env=host.variables)
    until(lambda: "no GPUs yet" in hang_cause(anna), "doctor names the detection", every=1)
    host.hang_file.unlink()
    await_rows(anna, "state", ("free",), ("filled",))
    equal(hang_cause(anna), "", "the cause, once the driver answers")
    anna.run("hw", "--measure")  # No device's thread is in the driver after that.

    host.hang_file.touch()
    until(lambda: "NVIDIA's driver hasn't answered" in hang_cause(anna), "doctor names the driver", every=1)
    await_rows(anna, "state used_bytes", ("unknown", None), ("unknown", None))
    anna.run("down")


@case
def the_hardware_test_reports_readings(world: World) -> None:
    """Without NVML, it says why there are none."""
    host = GpuHost(world, "desk", "nvidia", count=1, memory_bytes=MEMORY)
    host.gpus[0].fill(FILLED)
    variables = host.variables | {"MYCEL_FAKE_FAIL": "launch:0"}  # That spares the long trial.
    for library, wanted in ((variables["MYCEL_NVML_LIBRARY"], r"20.*GB of 24.*GB used, 20.*\n.*30 C, power 20 W"),
                            ("/absent", "free memory unknown: NVML")):
        env = variables | {"MYCEL_NVML_LIBRARY": library}
        text = world.peer("nobody").run("hw", "--test", status=6, env=env, guard=TEST_GUARD).out
        expect(re.search(wanted, text), text)


@case
def both_pages_show_each_gpu(world: World) -> None:
    """In Chromium: the live page, and the screen Machines of `mycel open`."""
    anna, port = watcher(world)
    world.member("ben", anna, "--show", "load", env=busy_host(world, "amd").variables)
    await_rows(anna, "state", ("free",), ("filled",))
    shown = look(world)
    try:
        shown.look(1280, 800)
        shown.open(f"http://127.0.0.1:{port}/")
        rows = "document.getElementById('gpu-rows')?.textContent"
        shown.wait(f"/amd:0.*free.*amd:1.*other programs20.0 GB.*90 %71 °C250 W/.test({rows})")
        accessible(shown, "the table of GPUs")
        shown.open(opened(world, anna.home))
        shown.wait("document.querySelector('nav [data-room=machines]')?.offsetParent != null")
        room(shown, "machines")
        hosts = "document.getElementById('sites').textContent"
        shown.wait(f"/1 of 2 GPUs free.*other programs: 20.*GB used, 71 °C/.test({hosts})")
        equal(shown.complaints(), [], "the browser's complaints")
    finally:
        shown.close()
