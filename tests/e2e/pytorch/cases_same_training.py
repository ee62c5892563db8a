"""Members train what the starter trains, or stay out: the same call, code, files and batches, with real PyTorch."""
import contextlib
import os
import pathlib
import subprocess
import tempfile
from collections.abc import Iterator

from harness import GUARD, ROOT, Peer, Skipped, World, case, equal, expect, free_port, until
from released import tree_of
from support.apps import environment
from support.pytorch import FOLDER, start
from support.script_runs import LENDS

COVERS = ("python/mycel/torch", "python/mycel/_scripts", "node/task/scripts", "llm/node/train/launch")
MAIN_CASES = ()
RELEASES_NEEDED = {"an_edit_stops_the_members_of_a_run_of_1_5": "1.5"}


class Script:
    """A process of same_script.py."""

    def __init__(self, lab: "Lab", *goals: str, peer: Peer | None = None, **variables: str) -> None:
        env = environment(lab.world, peer or lab.anna) | {"OMP_NUM_THREADS": "1", "CUDA_VISIBLE_DEVICES": ""}
        env.pop("PYTHONHASHSEED", None)
        self._said = pathlib.Path(lab.world.path(f"said-{len(lab.world.processes)}"))
        with self._said.open("wb") as said:
            self._process = subprocess.Popen([f"{FOLDER}/bin/python", "-u", "train.py", str(lab.gates), *goals],
                                             cwd=lab.project, env=env | variables, stdout=said, stderr=said)
        lab.world.processes.append(self._process)

    def says(self, *texts: str) -> str:
        def has_said() -> bool:
            return all(text in self._said.read_text() for text in texts)

        until(lambda: has_said() or self._process.poll() is not None or "Traceback" in self._said.read_text(),
              lambda: f"{texts} in: {self._said.read_text()}", 3 * GUARD, 0.2)
        expect(has_said(), f"no {texts} in: {self._said.read_text()}")
        return self._said.read_text()

    def end(self, *texts: str, status: int = 0) -> str:
        equal(self._process.wait(3 * GUARD), status, f"the exit status after {self._said.read_text()}")
        return self.says(*texts)

    def kill_after(self, *texts: str) -> str:
        said = self.says(*texts)
        self._process.kill()
        self._process.wait()
        return said


class Lab:
    """Anna starts the script, and Ben lends tasks. They form a cluster, since its tasks have normal priority."""

    def __init__(self, world: World, top: pathlib.Path) -> None:
        self.world, self.project, self.gates = world, top / "project", top / "gates"
        self.project.mkdir()
        self.gates.mkdir()
        self.write_script(1)
        seed, self._cluster = free_port(), world.path("lab.cluster")
        world.peer("admin").run("cluster", "new", "lab", "--seeds", f"127.0.0.1:{seed}", "-o", self._cluster)
        self.anna = self.join(world.peer("anna"), seed, "--lend", "models")
        self.lending = (*LENDS, "--lend-python", FOLDER, "--lend-folder", str(self.gates))
        self.ben = self.join(world.peer("ben"), free_port(), *self.lending)
        until(lambda: "ben" in self.anna.run("peers").out, "anna knows ben")

    def join(self, peer: Peer, port: int, *flags: str) -> Peer:
        peer.up("--cluster", self._cluster, "--name", os.path.basename(peer.home), "--listen", f"127.0.0.1:{port}",
                "--cpus", "1", "--gpus", "none", *flags)
        return peer

    def write_script(self, sign: int) -> None:
        source = pathlib.Path(ROOT, "tests/e2e/pytorch/same_script.py").read_text()
        (self.project / "train.py").write_text(source.replace("SIGN = 1", f"SIGN = {sign}"))

    def finish(self, name: str) -> None:
        """With the starter's script gone, the result is Ben's work."""
        (self.gates / "open").touch()
        until(lambda: self.anna.closed(name).get("state") == "done", "the run's end", 3 * GUARD, 0.2)


@contextlib.contextmanager
def lab_of(world: World) -> Iterator[Lab]:
    if not os.path.exists(os.path.join(FOLDER, "ready")):
        raise Skipped("NO PyTorch HERE: ./run-tests --only long fetches it from PyPI")
    with tempfile.TemporaryDirectory(dir="/var/tmp") as top:  # the world's folder may lie in /dev/shm
        os.chmod(top, 0o755)
        yield Lab(world, pathlib.Path(top))


@case
def a_member_joins_a_sweep_at_the_starters_call(world: World) -> None:
    """Ben gets two earlier results, and the code that runs, not an edit. He stays out if the starter skips a call."""
    with lab_of(world) as lab:
        goals = ("first=1", "second=2", "slow=4")
        script = Script(lab, *goals)
        script.says("starts the run")
        lab.write_script(-1)
        script.says("'slow': starts the run")
        run = lab.anna.show("slow")["id"]
        until(lambda: any(one["state"] == "trains" for one in lab.anna.ask("script_members", run=run)["members"]),
              script.says, 3 * GUARD, 0.5)
        script.kill_after("warning about ben: it gets only the results of earlier calls", "that file in send=")
        lab.finish("slow")
        lab.write_script(1)
        said = Script(lab, *goals).end("slow has learned 7.0")
        expect("this script has other" not in said, said)
        (lab.gates / "open").unlink()
        (lab.project / "first.skip").touch()
        Script(lab, "first=1", "slower=2").kill_after("ben stays out: its script calls together for 'first'")


@case
def members_start_again_with_an_edited_script(world: World) -> None:
    """Cleo's script by hand stops. The revision outlasts Ben's restart, and is in the record. Fetching compares."""
    with lab_of(world) as lab:
        Script(lab, "slow=3").kill_after("ben trains")
        said = Script(lab, "slow=3").kill_after("joins the run")
        expect("goes on with other" not in said, said)
        cleo = lab.join(world.peer("cleo"), free_port(), "--lend", "models")
        until(lambda: (cleo.ask("program_find", name="slow") or {}).get("run"), "cleo knows the run")
        by_hand = Script(lab, "slow=3", peer=cleo)
        by_hand.says("joins the run")
        lab.write_script(-1)
        Script(lab, "slow=3").kill_after("goes on with other code (train.py), so members start again")
        by_hand.end("this script stays out", "other code (train.py)", status=1)
        until(lambda: lab.ben.log().count("task.script_started") == 2, "ben's second start")
        lab.ben.run("down")
        lab.ben.up(*lab.lending)
        lab.finish("slow")
        Script(lab, "slow=5").end("this script has other arguments (slow=5) than", "model export", status=1)
        Script(lab, "slow=3").end("has learned -3.0")
        expect("(revision 1)" in lab.anna.run("record", "show", "slow").out, "the record notes the edit")


@case
def an_edit_stops_the_members_of_a_run_of_1_5(world: World) -> None:
    """The released package starts the run, and today's goes on with it, first unchanged."""
    with lab_of(world) as lab:
        Script(lab, "slow=3", PYTHONPATH=f"{tree_of('1.5')}/python").kill_after("ben trains")
        said = Script(lab, "slow=3").kill_after("ben trains")
        expect("goes on with other" not in said, said)
        script = Script(lab, "slow=4")
        script.says("other arguments (slow=4), so members with the old ones stop", "ben stays out: the starter goes")
        (lab.gates / "open").touch()
        script.end("has learned 4.0")


@case
def a_member_that_numbers_words_differently_stays_out(world: World) -> None:
    """So does the starter's next start. With PYTHONHASHSEED both train. Other floats only get a warning."""
    with lab_of(world) as lab:
        (lab.gates / "sets").touch()
        said = Script(lab, "slow=1").kill_after("ben stays out: its batches have other integers", "batch['words']")
        expect("ben trains" not in said, said)
        Script(lab, "slow=1", PYTHONHASHSEED="7").end("other integers than those that the run began with", status=1)
        lab.anna.run("runs", "cancel", "slow")
        Script(lab, "slower=1", PYTHONHASHSEED="7").kill_after("ben trains", "differ from yours in batch['floats']")
        equal(lab.ben.log().count("task.script_started"), 2, "ben's starts")


@case
def the_starter_hears_of_files_that_a_member_misses(world: World) -> None:
    """It has read one after `together`, so it fails and pauses the run. The run's name holds a time."""
    with lab_of(world) as lab:
        for name in ("late.txt", "unread.txt"):
            (lab.project / name).write_text("1")
            os.utime(lab.project / name)
        said = Script(lab, "slow-TIME=1").end(f"ben has looked in vain for {lab.project}/late.txt", "add it to send=",
                                              status=1)
        keeps_times = not os.statvfs(lab.project).f_flag & os.ST_NOATIME
        equal("unread.txt" in said, not keeps_times, f"a file that nobody has read, in {said}")
        run = said.split("mycel runs resume ")[1][:8]
        until(lambda: lab.anna.closed(run).get("state") == "paused", "the run's pause", 3 * GUARD, 0.2)


@case
def spellings_and_precisions_do_not_count(world: World) -> None:
    """Their values do. Batches are compared only as far as a script repeats them."""
    script = start(world, world.founder("anna"), program="same_program.py")
    said = script.communicate(timeout=3 * GUARD)[0]
    equal(script.returncode, 0, said[-3000:])
