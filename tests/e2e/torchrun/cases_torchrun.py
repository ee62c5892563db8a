"""`mycel torchrun` with a stand-in for PyTorch: flags, plans, places, cards, failures, and what a rank can reach."""
import glob
import json
import os
import pathlib
import re
import secrets
import shutil
import signal
from unittest import mock

from harness import ROOT, Skipped, World, case, equal, expect, files_with, next_line, until
from support.apps import start
from support.kernels.fake_gpus import fake
from support.rank_jobs import (
    Job,
    await_mesh,
    count_processes,
    lends,
    mesh,
    mesh_on_hosts,
    on_host,
    rows,
    script,
    stand_in,
    write,
)
from support.views.browser import Browser, find
from support.views.open_page import opened, room
from support.views.terminal import Terminal

COVERS = ("node/job", "python/mycel/_ranks", "sched/gang.c", "node/control/job_scope.c", "tools/job")
GATE_CASES = ("a_rank_reaches_only_its_job",)
WAITS = 'print("rank", rank, "is up"); signal.pause()'


@case
def ranks_start_as_under_torchrun(world: World) -> None:
    """Flags in both spellings, variables, -m, --no-python, log files and --standalone."""
    python = stand_in(world)
    anna, _ = mesh(world, 2, python)
    write(world, "tool/__init__.py", "")
    write(world, "tool/__main__.py", """
        import os, sys
        names = "RANK LOCAL_RANK WORLD_SIZE LOCAL_WORLD_SIZE GROUP_RANK ROLE_NAME TORCHELASTIC_RUN_ID COLOUR"
        words = [*map(os.environ.get, names.split()), *sys.argv[1:], str(os.path.exists("/task")), str(hash("a"))]
        sys.stdout.write(" ".join(words) + "\\n")""")
    flags = "--trust", "ben", "--env", "COLOUR=red", "--rdzv_id", "7"
    text = Job(world, anna, python, *flags, "--nproc_per_node=2", "--master-port", "1", "-m", "tool", "--n", "--help",
               PET_ROLE="cook").ends(0, "4 ranks on 2 hosts", "ignoring --master-port", "Mbit/s", "num_nodes=2")
    found = sorted(re.findall(r"^(?:\[rank . on ben\] )?(\d .*) (-?\d+)$", text, re.M))
    equal([line for line, _ in found],
          [f"{rank} {rank % 2} 4 2 {rank // 2} cook 7 red --n --help {rank > 1}" for rank in range(4)], "the variables")
    equal(len({digest for _, digest in found}), 1, "hashes of one text")
    write(world, "start.sh", '#!/bin/sh\nexec python3 -m tool "$@"').chmod(0o755)
    Job(world, anna, python, *flags, "--log-dir", "logs", "--tee", "1", "--no-python", "./start.sh", "x").ends(
        0, "[default0]:0 0 2 1 0", "[default1]:1 0 2 1 1")
    equal(len(glob.glob(world.path("project/logs/7_*/attempt_0/[01]/stdout.log"))), 2, "log files")
    Job(world, anna, python, *flags, "--standalone", "-m", "tool").ends(0, "0 0 1 1 0 default")


@case
def a_plan_says_who_is_left_out(world: World) -> None:
    """Untrusted and unfit members are named with their reasons, and impossible flags are refused."""
    python = stand_in(world)
    anna, ben = mesh(world, 2, python)
    cleo = world.member("cleo", anna, *lends(stand_in(world, "old", "2.3.1")))
    world.member("emil", anna)
    await_mesh([anna, ben, cleo])
    until(lambda: len(anna.states()) == 4, "anna knows all")
    name = script(world, "Path('ran').touch()")
    write(world, "rows.csv", "1")
    Job(world, anna, python, "--dry-run", name).ends(0, "1 rank on 1 host", "--trust ben,cleo,emil", "any code")
    Job(world, anna, python, "--dry-run", "--trust", "ben,cleo,emil", name, "--rows=rows.csv").ends(
        0, "rank 1 on ben", "torch 2.16.0", "cleo has PyTorch 2.3.1", "emil lends no tasks",
        "add --send rows.csv")
    for flags, status, said in (("--node-rank 1", 2, "--node-rank 1 isn't"), ("--nnodes 2:65", 4, "at most 64"),
                                ("--nnodes 3", 4, "needs 3 hosts"), ("--nproc-per-node gpu", 4, "0 usable cards"),
                                ("--nnodes 2 --network", 4, "ben doesn't lend its network"),
                                ("--dry-run --network", 0, "it would take a job without --network"),
                                ("-q --dry-run --nnodes 1", 0, "left out: ben, since --nnodes allows 1 host")):
        Job(world, anna, python, "--trust", "ben", *flags.split(), name).ends(status, said)
    expect(not os.path.exists(world.path("project/ran")), "nothing has run")


@case
def a_verbose_job_logs_its_steps(world: World) -> None:
    """But no argument or variable. PyTorch's settings travel, and its file for errors comes back."""
    python = stand_in(world)
    anna, _ = mesh(world, 2, python)
    name, secret = script(world, """
        if rank:
            variables = dict(os.environ)
            found = [variables.get(name) for name in ("TORCH_FORCE_NO_WEIGHTS_ONLY_LOAD", "TORCH_CUDA_ARCH_LIST")]
            Path(variables["TORCHELASTIC_ERROR_FILE"]).write_text(repr(found))
            wait_for("out/go")
            raise ValueError("MemberLost, operation mismatch")"""), secrets.token_hex(8)
    job = Job(world, anna, python, "-v", "--trust=ben", "--log-dir=logs", "--output=out", f"--env=COLOUR={secret}",
              name, secret, TORCH_FORCE_NO_WEIGHTS_ONLY_LOAD="1", TORCH_CUDA_ARCH_LIST="8.6")
    job.says("the agent on anna: rank 0 has ended with status 0")
    write(world, "out/go", "")
    text = job.ends(1, "ben offers {", "the agent on ben: Python 3.", "the agent on ben: rank 1 has started")
    expect(secret not in text and "collectives" not in text, text)
    errors = pathlib.Path(world.path("project/logs")).glob("*/attempt_0/*/error.json")
    equal([(path.parent.name, path.read_text()) for path in errors], [("1", "['1', None]")], "the files of errors")
    expect("the agent" not in Job(world, anna, python, "--trust=ben", "--output=out", name).ends(1), "it logs unasked")


@case
def a_rank_reaches_only_its_job(world: World) -> None:
    """And no other member enters its group, decides there, or finds its files."""
    python = stand_in(world)
    anna, ben, cleo = mesh(world, 3, python)
    secret = secrets.token_hex(16)
    write(world, "rows.txt", secret)
    name = script(world, """
        mesh = mycel.connect(_rank.HOME)
        assert sorted(member.name for member in mesh.members()) == ["anna", "ben"]
        cleo = mesh.members()[0]
        cleo.key = bytes.fromhex(sys.argv[1])
        for attempt in (lambda: mesh.command("invite"), lambda: mesh.put("a", b"a"), lambda: mesh.publish("a"),
                        lambda: mesh.group("flowers", ranks=1), lambda: mesh.group(f"ranks-{32 * '0'}-a", ranks=1),
                        lambda: mesh.subscribe("*"), lambda: mesh.request("anna", "water"),
                        lambda: mesh.request(cleo, f"torch/{family}-a")):
            try:
                attempt()
            except mycel.Error as error:
                assert "only its own job's groups" in str(error), error
            else:
                raise AssertionError(attempt.__code__.co_consts)
        try:
            mesh.request("ben", f"torch/{family}-a")
            raise AssertionError("an ordinary program has answered")
        except mycel.NotFound:
            pass
        if rank == 1:
            wait_for("out/go")
        print("group", f"{family}-team", "opens")
        print("sum", team().sum([rank + 1]), "done")
        signal.pause()""")
    answers = "heard = mesh.subscribe('*', requests=True); print(flush=True); [one.reply(1) for one in heard]"
    next_line(start(world, ben, "-c", answers).stdout)
    # Otherwise anna's home gets copies of the files whenever the job has to wait, as on a busy machine.
    job = Job(world, anna, python, "--trust", "ben", "--no-freeze", "--send", "rows.txt", "--output", "out", name,
              cleo.json("peers")["peers"][0]["id"]).says("opens")
    group = re.findall(r"group (\S+)", job.text)[0]
    until(lambda: cleo.json("status", status=None)["groups"], "cleo has heard of the group")
    start(world, cleo, "-c", f"mesh.group('{group}', ranks=2, rank=1).sum([100])")
    until(lambda: len(anna.json("status", status=None)["groups"]) == 2, "cleo's program has made an open group")
    write(world, "out/go", "")
    job.says("sum [3] done", 2)
    members = [sorted(one["members"]) for one in ben.json("status", status=None)["groups"] if one["programs"]]
    equal(members, [["anna", "ben"]], "the group's members, with its witnesses")
    equal(files_with(anna.home, secret.encode()) + files_with(cleo.home, secret.encode()), [], "stored copies")
    expect(files_with(ben.home, secret.encode()), "ben has the file")


@case
def jobs_wait_in_turn_and_end_whole(world: World) -> None:
    """The views list a job. A cancellation, Ctrl-C or the command's death frees its places for the next."""
    python = stand_in(world)
    anna, ben, cleo = mesh(world, 3, python)
    name, word = script(world, WAITS), secrets.token_hex(8)
    first = Job(world, anna, python, "--trust", "ben", name, word).says("is up", 2)
    first_id = rows(anna)[0]["id"]
    second = Job(world, anna, python, "--trust", "ben,cleo", name, word).says(f"ben runs anna's job {first_id[:8]}")
    third = Job(world, anna, python, "--trust", "cleo", name, word).says("waiting: cleo is promised to anna's job")
    equal([row["state"] for row in rows(cleo)], ["waiting"] * 2, "the jobs on cleo")
    for view in (["status"], ["map"], ["top", "--once"]):
        shown = anna.run(*view, status=None)
        expect("torchrun script.py" in shown.out, f"{view} lists the job: {shown.out}{shown.err}")
    anna.ask("ranks_cancel", job=first_id)
    first.ends(130, "cancelled")
    second.says("is up", 3).process.send_signal(signal.SIGINT)
    expect("Traceback" not in second.ends(130, "SIGINT"), second.text)
    third.says("is up", 2).process.kill()
    until(lambda: not count_processes(word) and not rows(anna) + rows(ben) + rows(cleo), "all ranks have ended")
    fourth = Job(world, anna, python, "--trust", "ben", "--nnodes=2", "--max-restarts=3", name).says("is up", 2)
    ben.ask("ranks_cancel", job=rows(ben)[0]["id"])
    fourth.ends(4, "left out: ben has cancelled the job")


@case
def top_and_the_page_cancel_a_job(world: World) -> None:
    """Its starter can, and so can a lender's owner."""
    if not find():
        raise Skipped("NO CHROMIUM HERE")
    python = stand_in(world)
    anna, ben = mesh(world, 2, python)
    name, shown = script(world, WAITS), Browser(find(), world.path("browser"))
    try:
        shown.look(1280, 800)
        for peer, status in ((anna, 130), (ben, 1)):
            job = Job(world, anna, python, "--trust=ben", name).says("is up", 2)
            top = Terminal(peer, "top")
            top.press("4")
            top.shows("c cancel")
            top.press("cy")
            job.ends(status, "cancelled")
            top.press("q")
            job = Job(world, anna, python, "--trust=ben", name).says("is up", 2)
            shown.open(opened(world, peer.home))
            shown.wait("document.getElementById('rooms')?.hidden === false")
            room(shown, "work")
            shown.wait("document.getElementById('work-order').textContent.includes('torchrun script.py')")
            shown.click("#work-cancel")
            shown.click("#sure-yes")
            job.ends(status, "cancelled")
    finally:
        shown.close()


@case
def a_failed_rank_names_its_remedy(world: World) -> None:
    """A missing file or variable, a crash and the lender's memory limit each end all ranks."""
    python = stand_in(world)
    anna, _ = mesh(world, 2, python, "--memory", "1GB")
    write(world, "data/rows.txt", "1")
    for code, status, *said in (
            ("open('data/rows.txt')", 1, "rank 1 on ben has failed:\nTraceback", "add --send data/rows.txt"),
            ("os.path.exists('data/rows.txt') or sys.exit(3)", 1, "has looked for data/rows.txt", "--without data"),
            ("os.environ.get('RATE', 1)", 2, "add --env RATE"),
            ("rank and os.abort()", 1, "rank 1 on ben was killed by signal 6"),
            ("kept = rank * b'a' * 1_500_000_000", 1, "ben", "memory"),
            ("assert not rank, 'a\\x1b]0;b'", 1, "AssertionError: a?]0;b")):
        name = script(world, f"signal.signal(signal.SIGTERM, signal.SIG_IGN); {code}; signal.pause()")
        Job(world, anna, python, "--trust", "ben", name, RATE="2").ends(status, *said)


@case
def a_job_replaces_a_host_and_then_shrinks(world: World) -> None:
    """After a kill the spare host gets the checkpoints. After a pause the job goes on alone."""
    python = stand_in(world)
    anna, ben, cleo = mesh(world, 3, python)
    name = script(world, """
        restarts, size = os.environ["TORCHELASTIC_RESTART_COUNT"], int(os.environ["WORLD_SIZE"])
        if rank == size - 1:
            print("attempt", restarts, "of", size, "ranks finds", sorted(os.listdir("out")))
            Path("out", restarts).touch()
        if size > 1:
            signal.pause()""")
    job = Job(world, anna, python, "--trust=ben,cleo", "--nnodes=1:2", "--max-restarts=2", "--output=out", name)
    until(lambda: os.path.exists(world.path("project/out/0")), lambda: job.text)
    ben.kill()
    job.says("[rank 1 on cleo] attempt 1 of 2 ranks finds ['0']")
    until(lambda: os.path.exists(world.path("project/out/1")), lambda: job.text)
    cleo.run("lend", "pause")
    job.ends(0, "spare: cleo", "restart 2 of 2", "attempt 2 of 1 ranks finds ['0', '1']")


@case
def each_rank_has_its_card_and_near_cores(world: World) -> None:
    """NVIDIA's cards on two sockets, and AMD's on four, from a machine with cards and from one without."""
    python = stand_in(world)
    topologies = shutil.copytree(f"{ROOT}/tests/fixtures/topology", world.path("topologies"))
    driver = shutil.copy(fake()["MYCEL_CUDA_LIBRARY"], world.folder)
    machines = {"ben": ("server-2x64-8gpu", "CUDA", "21 a1", "256"), "cleo": ("apu-mi300a", "HIP", "01 41 c1", "96")}
    near = {"21": {*range(64), *range(128, 192)}, "a1": {*range(64, 128), *range(192, 256)},
            "01": {*range(24)}, "41": {*range(24, 48)}, "c1": {*range(72, 96)}}
    peers = mesh_on_hosts(world, 3, python, "--lend-gpu")
    for peer, (name, (topology, vendor, buses, cpus)) in zip(peers[1:], machines.items(), strict=True):
        peer.run("down")
        variables = {f"MYCEL_{vendor}_LIBRARY": driver, "HWLOC_XMLFILE": f"{topologies}/{topology}.xml",
                     "MYCEL_FAKE_BUSES": buses.replace(" ", ","), "MYCEL_FAKE_DEVICES": str(len(buses.split()))}
        on_host(world, name, "up", "--detach", "--cpus", cpus, "--lend-gpu",
                *lends(stand_in(world, f"python-{name}", buses=buses)), **variables)
    until(lambda: sum(peer.log().count("device.found") for peer in peers) >= len(near), "they have their cards")
    await_mesh(peers)
    name = script(world, """
        import json, torch
        bus = torch.buses[int(os.environ["LOCAL_RANK"])]
        Path("out", f"{sys.argv[1]}-{rank}").write_text(json.dumps([bus, os.environ["MYCEL_RANK_CPUS"]]))
        print("rank", rank, "is up")
        if sys.argv[2:]:
            signal.pause()""")

    def check(pattern: str, buses: list[str]) -> None:
        until(lambda: len(glob.glob(world.path("project/out", pattern))) == len(buses), "the ranks' files have come")
        found = [json.loads(path.read_text()) for path in sorted(pathlib.Path(world.path("project/out")).glob(pattern))]
        equal([bus for bus, _ in found], buses, "the ranks' cards")
        expect(all(set(map(int, cpus.split(","))) <= near[bus] for bus, cpus in found), f"near cores: {found}")

    Job(world, peers[0], python, "--trust=ben,cleo", name).ends(2, "rank 0 will run on ben", "--output DIR")
    Job(world, peers[0], python, "--trust=ben,cleo", "--output=out", name, "far").ends(0, "unequal", "\nrank 0 is up")
    check("far-*", list(near))
    own = world.path("python-ben")
    Job(world, peers[1], own, "--trust=cleo", "--output=out", name, "near").ends(0, "ranks 0-1 on ben: this machine")
    check("near-*", list(near))
    Job(world, peers[0], python, "--trust=ben", "--nproc=1", "--output=out", name, "one-a", "stay").says("is up")
    Job(world, peers[1], own, "--standalone", "--nproc-per-node=1", name, "one-b", "stay").says("is up")
    check("one-*", ["21", "a1"])
    Job(world, peers[1], own, "--standalone", "--nproc-per-node=1", name, "late").says("waiting: ben runs")


@case
def packages_go_only_to_cards_that_they_suit(world: World) -> None:
    """The starter's PyTorch is built for CUDA, and neither lender has one.

    The lenders name their cards, since a host's peers otherwise divide them in the order of their keys.
    """
    python = stand_in(world)
    driver = shutil.copy(fake()["MYCEL_CUDA_LIBRARY"], world.folder)
    peers = [world.founder("anna")]
    for name, vendor, card, bus in (("ben", "CUDA", "nvidia:0", "21"), ("cleo", "HIP", "amd:0", "41")):
        variables = {f"MYCEL_{vendor}_LIBRARY": driver, "MYCEL_FAKE_BUSES": bus, "MYCEL_FAKE_DEVICES": "1"}
        with mock.patch.dict(world.env, variables):
            peers.append(world.member(name, peers[0], "--lend=tasks", "--rest=never", "--lend-gpu", "--gpus", card))
    until(lambda: all("device.found" in peer.log() for peer in peers[1:]), "they have their cards")
    await_mesh(peers)
    job = Job(world, peers[0], python, "--trust=ben,cleo", "--output=out", "--dry-run", script(world, WAITS))
    job.ends(0, "go to ben through", "left out: cleo lends cards that your PyTorch isn't built for", "--lend-python")
