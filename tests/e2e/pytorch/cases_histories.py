"""Seeded histories of a researcher's habits with mycel.torch.together, on real peers and with known answers.

A history runs history_script.py, may stop it, edit it and run it again, and then fetches the result. It must end
rightly, or with a message that names the cause. MYCEL_HISTORIES="3 17" chooses the seeds.
"""
import dataclasses
import itertools
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
from collections.abc import Iterable

from harness import GUARD, Failed, Peer, World, case, equal, expect, free_port, until
from support.pytorch import FOLDER, start
from support.script_runs import LENDS

COVERS = ("python/mycel/torch", "python/mycel/_scripts", "llm/node/train/program", "llm/node/train/launch")
MAIN_CASES = ()
LONG_CASES = ("forty_histories_end_rightly",)
SCRIPT = pathlib.Path(__file__).with_name("history_script.py")
EPOCHS, STEPS = 6, 240  # as in that script
RELEARNING_STEPS = 100  # suffice for the slope of an edit
STOPS = {"kill": signal.SIGKILL, "interrupt": signal.SIGINT, "peer": signal.SIGKILL, "cancel": signal.SIGINT}
MISTAKES = {"list": "reads ahead or doesn't train", "early stop": "ended after 2 of 6 whole passes"}
REFUSED_EDIT = "than the one that trained it"


@dataclasses.dataclass
class Habits:
    name: str
    calls: int  # of the sweep
    data: str
    helper: str
    event: str
    edit: str
    stop_call: int
    stop_step: int
    skip_every: int
    visit_every: int
    accumulate: int
    accelerate: bool
    rate: float = 0.1


def draw_habits(seed: int) -> Habits:
    pick = random.Random(seed).choice
    calls, data = pick((1, 1, 2)), pick(("steps", "shuffled", "weighted", "buckets"))
    helper = pick(("none", "by hand", "started"))
    events = ["none", "kill", "interrupt", *STOPS]
    events += ["helper"] * 2 if helper == "by hand" else []
    events += [*MISTAKES] * 4 if helper == "none" and data != "steps" else []
    event = pick(events)
    edit = pick(("none", "none", "code", "argument", "rate")) if event in STOPS else "none"
    return Habits(f"history{seed}", calls, data, helper, event, edit, stop_call=pick(range(calls)),
                  stop_step=pick(range(5, 90)), skip_every=pick((0, 2, 5)), visit_every=pick((17, 50)),
                  accumulate=1 if data == "steps" else pick((1, 1, 2)), accelerate=pick((False, False, True)))


class History:
    """Anna starts the runs. Ben helps by hand, lends his machine, or is absent."""

    def __init__(self, world: World, server: subprocess.Popen[str], habits: Habits) -> None:
        self.world, self.server, self.habits = world, server, habits
        self.top = pathlib.Path(world.path(habits.name))
        self.project = self.top / "project-anna"
        self.project.mkdir(parents=True)
        (self.project / "starter").touch()
        self.is_edited = False
        self.outputs: list[pathlib.Path] = []
        self.peers: list[Peer] = []
        self.helper: pathlib.Path | None = None
        self.earlier = ""  # the output before a stop, as far as it concerns runs that go on

    def start_peers(self) -> None:
        """They form a cluster, whose tasks have normal priority, so that Ben's script runs on a busy machine, too."""
        seed, file = f"127.0.0.1:{free_port()}", str(self.top / "test.cluster")
        Peer(self.world, str(self.top / "admin")).run("cluster", "new", "test", "--seeds", seed, "-o", file)
        for name in ("anna",) if self.habits.helper == "none" else ("anna", "ben"):
            lends = name == "ben" and self.habits.helper == "started"
            flags = (*LENDS, "--lend-python", FOLDER) if lends else ("--lend", "models")
            address = seed if name == "anna" else f"127.0.0.1:{free_port()}"
            self.peers.append(Peer(self.world, str(self.top / name)))
            self.peers[-1].up("--cluster", file, "--name", name, "--listen", address, "--cpus", "1", "--gpus", "none",
                              *flags)

    def start_script(self, peer: Peer) -> pathlib.Path:
        """Returns the file of its output."""
        name, edit = os.path.basename(peer.home), self.habits.edit if self.is_edited else "none"
        folder, output = self.top / f"project-{name}", self.top / f"{len(self.outputs)}-{name}"
        folder.mkdir(exist_ok=True)
        (folder / "train.py").write_text(SCRIPT.read_text().replace("EDITED = 0", f"EDITED = {int(edit == 'code')}"))
        (folder / "habits.json").write_text(json.dumps(dataclasses.asdict(self.habits)))
        if name == "ben" and self.habits.event == "helper" and not self.helper:
            (folder / "stop").write_text(str(int(signal.SIGKILL)))
        output.touch()
        self.outputs.append(output)
        words = ["train.py", str(int(edit == "argument"))]
        request = {"folder": str(folder), "home": peer.home, "words": words, "output": str(output)}
        print(json.dumps(request), file=self.server.stdin, flush=True)
        return output

    def status_of(self, output: pathlib.Path) -> str:
        """Empty while the script runs."""
        expect(self.server.poll() is None, "the fork server has ended")
        status = output.with_suffix(".status")
        return status.read_text() if status.exists() else ""

    def tend_helper(self, starter: pathlib.Path) -> None:
        """Ben runs Anna's script once he knows her run, and again after a failure that the history explains."""
        if self.helper and self.status_of(self.helper) in ("", "0"):
            return
        runs = re.findall(r"(?:starts|joins) the run (\w+)", starter.read_text())
        if not runs or not self.peers[1].closed(runs[-1]).get("state"):
            return
        if self.helper and self.status_of(self.helper) != str(-signal.SIGKILL):
            cause = self.helper.read_text().strip().splitlines()[-1]
            expect(re.search("was cancelled|other code|other arguments", cause), f"Ben's script has failed: {cause}")
        self.helper = self.start_script(self.peers[1])

    def run_starter(self, status: int | None, words: str = "") -> str:
        def look() -> str:
            if self.habits.helper == "by hand":
                self.tend_helper(output)
            return self.status_of(output)

        output = self.start_script(self.peers[0])
        found = int(until(look, "the script's end", 3 * GUARD, 0.1))
        equal(found, int(REFUSED_EDIT in output.read_text()) if status is None else status, "the exit status")
        expect(words in output.read_text(), f"the script doesn't say '{words}'")
        return output.read_text()

    def cancel(self) -> None:
        """Ben's script may have gone on to the sweep's next run."""
        for call in range(self.habits.stop_call, self.habits.calls):
            name = f"{self.habits.name}-{call}"
            run = self.peers[0].ask("program_find", name=name)["run"]
            if run and self.peers[0].run("runs", "cancel", name, status=None).status == 0:
                until(lambda run=run: self.peers[0].closed(run).get("state") in ("cancelled", "done"), "the run's end")
        self.earlier = ""

    def disturb(self) -> None:
        habits, anna = self.habits, self.peers[0]
        if habits.event in MISTAKES:
            (self.project / habits.event).touch()
            self.earlier = re.sub('saved .*"result".*', "", self.run_starter(1, MISTAKES[habits.event]))
            (self.project / habits.event).unlink()
        if habits.event not in STOPS:
            return
        (self.project / "stop").write_text(str(int(STOPS[habits.event])))
        self.earlier = self.run_starter(-STOPS[habits.event])
        if STOPS[habits.event] == signal.SIGINT:
            name = f"{habits.name}-{habits.stop_call}"
            expect(f"runs cancel {name}" in self.earlier or f"'{name}': done" in self.earlier, "Ctrl-C gets no advice")
        if habits.event == "peer":
            anna.kill()
            anna.up()
        if habits.edit == "rate":
            habits.rate = 0.15
            self.run_starter(1, "lr is 0.15, and in the run it is 0.1. For a new run, choose another name")
            self.cancel()
            habits.name += "b"
        elif habits.event == "cancel":
            self.cancel()
        self.is_edited = habits.edit in ("code", "argument")

    def check_result(self, call: int, said: str) -> None:
        name = f"{self.habits.name}-{call}"
        result = parse_saves(said, name)[-1]
        equal((result[f"call {1 - call}"], result["unsampled"]), (0, 0), "the marks of another call and of other rows")
        joined = re.search(rf"'{name}': joins the run \w+ at step (\d+)", said)
        if not (self.is_edited and joined and int(joined[1]) > STEPS - RELEARNING_STEPS):
            expect(abs(result["slope"] - (call + 1) * (-1) ** self.is_edited) < 0.1, f"the result is {result}")
        expect(self.habits.helper == "none" or result["helper 0"] + result["helper 1"] > 0, "Ben has taken no step")

    def check_saves(self, name: str, said: str, fetched: str) -> None:
        """Each start sees the same model at each place, and a later place has a later model."""
        has_steps = self.habits.data == "steps"
        places = [*(range(0, STEPS, self.habits.visit_every) if has_steps else range(EPOCHS)), "result"]
        for output in (said, fetched):
            equal(list({save["place"]: 0 for save in parse_saves(output, name)}), places, "the places of saves")
            expect(not has_steps or f"the last step of {name}" in output, "the last step is missing")
        saves = {save["place"]: save for save in parse_saves(fetched, name)}
        equal(saves["result"], parse_saves(said, name)[-1], "the fetched result")
        may_miss_rounds = self.habits.helper != "none" and self.habits.event == "peer"
        may_miss_rounds |= any(f"'{name}': starts" in path.read_text() for path in self.top.glob("[0-9]*-ben"))
        if may_miss_rounds and f"'{name}': this peer lacks the model" in fetched:
            return
        for save in parse_saves(self.earlier + said, name):
            equal(save, saves[save["place"]], "a replayed model")
        expect(all(saves[a]["any"] < saves[b]["any"] for a, b in itertools.pairwise(places[:-1])), f"stale: {saves}")
        best = min(saves.values(), key=lambda save: save["loss"])
        equal(json.loads((self.project / f"best-{name}").read_text()), best, "the best model")

    def play(self) -> None:
        self.start_peers()
        self.disturb()
        said = self.run_starter(None if self.is_edited else 0)
        if REFUSED_EDIT in said:  # A run was done before the edit.
            expect(("train.py" if self.habits.edit == "code" else "arguments") in said, "the edit has no name")
            return
        expect(not self.is_edited or "fetches its result" not in said, "an edited script gets an old result")
        (self.project / "fetches").touch()
        fetched = self.run_starter(0, "fetches its result")
        for call in range(self.habits.calls):
            self.check_result(call, said)
            self.check_saves(f"{self.habits.name}-{call}", said, fetched)


def parse_saves(said: str, name: str) -> list[dict[str, float]]:
    return [save for save in map(json.loads, re.findall(r"saved ({.*})", said)) if save["run"] == name]


def play_histories(world: World, seeds: Iterable[int]) -> None:
    server = start(world, world.peer("absent"), program="fork_server.py", stdin=subprocess.PIPE)
    failures = []
    for seed in [int(word) for word in os.environ.get("MYCEL_HISTORIES", "").split()] or seeds:
        history = History(world, server, draw_habits(seed))
        try:
            history.play()
        except Failed as error:
            failures.append(f"MYCEL_HISTORIES={seed}: {error}")
            print(failures[-1], history.habits, sep="\n", file=sys.stderr)
            for output in history.outputs:
                print(f"---- {output.name}", re.sub(r"\nsaved .*\n", "", output.read_text())[-3000:], file=sys.stderr)
        for peer in history.peers:
            peer.run("down", status=None)
    expect(not failures, "\n".join(failures))


@case
def a_few_histories_end_rightly(world: World) -> None:
    """Some of the forty, which have most habits between them."""
    play_histories(world, (10, 18, 31))


@case
def forty_histories_end_rightly(world: World) -> None:
    """Sweeps, edits, kills, samplers, skipped batches and checkpoints, in seeded combinations."""
    play_histories(world, range(40))
