"""Training scripts that the mesh starts (docs/together.md), with a stand-in that needs no PyTorch."""
import contextlib
import os
import pathlib
import subprocess
import sys
import tempfile
import venv
from collections.abc import Iterator

from harness import GUARD, ROOT, Peer, World, case, equal, expect, files_with, shifted, until
from support.apps import environment
from support.kernels.launches import gpu_lender
from support.script_runs import LENDS, report

COVERS = ("llm/node/train/launch", "python", "node/task")
TOKEN = "hf_" + "x" * 34


class Project:
    """A script with its module, data, cached models and environment."""

    def __init__(self, world: World, top: pathlib.Path) -> None:
        self.world, self.top, self.environment = world, top, str(top / "env")
        venv.create(self.environment, symlinks=True)
        site = next(top.glob("env/lib/*/site-packages"))
        self.gate = site / "gate"
        self.write({"project/train.py": pathlib.Path(ROOT, "tests/e2e/pytorch/started_script.py").read_text(),
                    "project/helper.py": "ROWS = 'rows'\n",
                    "project/data/rows.txt": "rows", "project/data/.env": TOKEN, "project/unsent.txt": "", "project/data/hidden.txt": "", "env/pip.conf": "",
                    f"{site}/huggingface_hub.py": f"GATE = {str(self.gate)!r}\n", "hub/models--org--used/refs/main": "new",
                    "hub/models--org--used/snapshots/new/weights": "new", "hub/models--org--unused/snapshots/old/weights": "old"})

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.top / name).parent.mkdir(parents=True, exist_ok=True)
            (self.top / name).write_text(text)

    def start(self, peer: Peer, *more: str, **settings: str) -> subprocess.Popen[bytes]:
        words = [f"{self.environment}/bin/python", "-u", "train.py", f"--rows={self.top}/project/data/rows.txt", "--model", "org/used",
                 "--hub_token", "sesame", "--secret_key=sesame", "--github_token=sesame", *more]
        variables = {**environment(self.world, peer), "HF_HUB_CACHE": f"{self.top}/hub", "HF_TOKEN": TOKEN, **settings}
        with open(self.top / "said", "ab") as said:
            self.world.processes.append(subprocess.Popen(words, cwd=self.top / "project", env=variables, stderr=said))
        return self.world.processes[-1]

    def said(self) -> str:
        return (self.top / "said").read_text()

    def await_said(self, *texts: str) -> None:
        until(lambda: all(text in self.said() for text in texts) or "Traceback" in self.said(), lambda: f"{texts} in: {self.said()}")
        expect(all(text in self.said() for text in texts), self.said())


@contextlib.contextmanager
def project_of(world: World) -> Iterator[Project]:
    with tempfile.TemporaryDirectory(dir="/var/tmp") as top:  # the world's folder may lie in /dev/shm, which can't be lent
        os.chmod(top, 0o755)
        yield Project(world, pathlib.Path(top))


def await_state(peer: Peer, state: str) -> None:
    name = os.path.basename(peer.home)
    until(lambda: report(peer, name).get("state") == state, lambda: f"{name} in the state {state}: {report(peer, name)}", every=0.2)


def names(peer: Peer) -> list[str]:
    return [name["name"] for one in peer.json("store", "ls")["objects"] for name in one["names"]]


def starts(peer: Peer) -> int:
    return peer.log().count("task.script_started")


@case
def lenders_start_the_script_and_finish_without_its_starter(world: World) -> None:
    """Ben lends tasks in a named environment. Cleo lends models, and Dora lends only to Ben."""
    with project_of(world) as project:
        anna = world.founder("anna")
        ben = world.member("ben", anna, *LENDS, "--lend-python", project.environment)
        others = [world.member("cleo", anna), world.member("dora", anna, *LENDS, "--lend-to", "ben")]
        project.write({"project/data/hidden.txt": "\n".join([ben.home, *ben.sockets(), f"{project.environment}/pip.conf"])})
        script = project.start(anna)
        project.await_said(f"ben trains (1 processor; Python {sys.version.split()[0]})", "cleo only votes: it lends no tasks", "dora only votes: it ",
                           "--hub_token withheld", "helper (1 kB), data (1 kB), org/used (1 kB)")
        until(lambda: "ben trains" in others[0].run("runs", "show", "flowers").out, "runs show lists the scripts")
        expect(not any(name.startswith("python-") for name in names(anna)), "nobody needs packages")
        equal(files_with(world.folder, TOKEN.encode()) + files_with(world.folder, b"sesame"), [], "files with a token")
        script.kill()
        script.wait()
        project.gate.touch()
        until(lambda: ben.closed("flowers").get("state") == "done", "the run's end")
        until(lambda: not any(name.startswith("script-") for name in names(ben)), lambda: f"no names of the script: {names(ben)}", every=0.5)
        until(lambda: not any(one["pinned"] for one in ben.json("store", "ls")["objects"]), "no pins", every=0.5)
        equal([starts(peer) for peer in (anna, ben, *others)], [0, 1, 0, 0], "starts")
        expect("task.script_failed" not in ben.log(), "the run's end is no failure")


@case
def sent_packages_outlast_the_starter_and_a_restart(world: World) -> None:
    """Cleo comes after Anna has gone, and gets all from Ben, who has restarted meanwhile."""
    with project_of(world) as project:
        ben = world.founder("ben")
        ben.run("lend", *LENDS)
        anna = world.member("anna", ben)
        script = project.start(anna)
        project.await_said("packages to ben", "--lend-python DIR", "ben trains")
        script.kill()
        anna.run("down")
        ben.run("down")
        ben.up()
        await_state(ben, "trains")
        await_state(world.member("cleo", ben, *LENDS), "trains")


@case
def a_started_script_gives_way_to_its_machines_owner(world: World) -> None:
    """It ends for a pause, for the owner's task and for a script started by hand. None of these is a failure."""
    with project_of(world) as project:
        anna = world.founder("anna")
        ben = world.member("ben", anna, *LENDS)
        expect("has no bin/python3" in ben.run("lend", "--lend-python", str(project.top), status=2).err, "a folder without Python is refused")
        equal(ben.json("lend", "--lend-python", project.environment)["lend_python"], project.environment, "the environment")
        project.start(anna)
        await_state(ben, "trains")
        ben.run("lend", "pause")
        await_state(ben, "votes")
        ben.run("lend", "resume")
        await_state(ben, "trains")
        ben.run("task", "run", "--", "true")
        await_state(ben, "trains")
        by_hand = project.start(ben)
        await_state(ben, "by_hand")
        by_hand.kill()
        await_state(ben, "trains")
        anna.run("runs", "cancel", "flowers")
        until(lambda: ben.log().count("task.worker_ended") == 4, "the end of the fourth script")
        expect("task.script_failed" not in ben.log(), "no failure")


@case
def a_script_that_fails_three_times_only_votes(world: World) -> None:
    """Only the starter reads its last lines, without control characters. Its channel takes no verbs. A token in a file is refused."""
    with project_of(world) as project:
        anna = world.founder("anna")
        ben, cleo = world.member("ben", anna, *LENDS, "--lend-python", project.environment), world.member("cleo", anna)
        project.start(anna, "--fails")
        project.await_said("  | ?[2JCUDA out of memory", "Its card has too little memory", "ben only votes: its script has failed three times")
        until(lambda: report(cleo, "ben").get("state") == "failed", "ben's report at cleo")
        equal((starts(ben), report(cleo, "ben")["lines"]), (3, ""), "starts, and the lines that a third member reads")
        project.write({"project/helper.py": f"ROWS = 'rows'  # {TOKEN}\n"})
        equal(project.start(world.founder("dora", mesh="other")).wait(GUARD), 1, "the exit status with a token in a module")
        project.await_said("helper.py contains a token")


@case
def a_started_script_never_takes_the_default_of_the_starters_variable(world: World) -> None:
    """It would train something else. In the other cases the starter lacks that variable, too."""
    with project_of(world) as project:
        anna = world.founder("anna")
        world.member("ben", anna, *LENDS, "--lend-python", project.environment)
        project.start(anna, FLOWERS_SCALE="10")
        project.await_said("  | The script reads the variable FLOWERS_SCALE")


@case
def a_script_gets_a_displays_card_only_if_that_is_lent(world: World) -> None:
    """It trains on processors, and starts anew on the emulated card after --lend-display."""
    with project_of(world) as project:
        anna = world.founder("anna")
        project.write({"system/run/systemd/sessions/1": "ACTIVE=1\nTYPE=wayland\nCLASS=user\n"})
        desk = gpu_lender(world, anna, "desk", "CUDA", "--lend-gpu", "--rest", "never", "--lend-python", project.environment,
                          MYCEL_SYSTEM=f"{project.top}/system")
        project.start(anna)
        project.await_said("desk trains: it lends no GPU: it drives a display")
        desk.run("lend", "--lend-display")
        until(lambda: any("task.script_started" in line and "nvidia:0" in line for line in desk.log().splitlines()), "a start on the card")
        await_state(desk, "trains")


@case
def only_mycels_own_drafts_expire(world: World) -> None:
    """A stored file whose name merely begins like a draft's stays."""
    anna = world.founder("anna")
    own, draft = "script-draft-2.txt", "script-draft-0123456789abcdef"
    for name in (own, draft):
        anna.run("store", "put", world.file(name, name))
    anna.run("down")
    anna.up(env=shifted(world, 25 * 3600))
    until(lambda: draft not in names(anna), "the draft goes")
    expect(own in names(anna), "the owner's file is gone")
