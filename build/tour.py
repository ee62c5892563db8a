"""The tour of ./quickstart: four peers on this machine become a mesh, count words and primes, heat a plate, train a language model, and check each other's work.

It runs in the repository's root, with mycel on the PATH and MYCEL_HOME set, and uses only mycel's commands and its library. A step is a
function of a Tour that begins with `tour.heading`; STEPS has their order. Training lasts a fixed time, so a slow machine
gets a weaker model in the same time. The mesh stays up after the last step; Ctrl-C or a failure stops it.
"""
import argparse
import array
import contextlib
import json
import math
import os
import random
import re
import shlex
import signal
import subprocess
import sys
import textwrap
import threading
import time
from collections.abc import Callable
from pathlib import Path
from types import FrameType
from typing import Any

from tour_heat import Plate

Json = dict[str, Any]

SETTINGS = {peer: {"site": site, "lend": "tasks"} for peer, site in enumerate(("north", "north", "south", "south"), 1)}  # for mycel.conf
SERVER = "tests/fixtures/topology/server-2x64-8gpu.xml"
VICTIM = 4
HEAT_STEPS = 200
TEXTS = ("--data", ".cache/data/plays-train.txt", "--held-out", ".cache/data/plays-held-out.txt")
MODEL = ("--model", "examples/plays/tiny.ini", "--inner-steps", "20", "--rate", "0.01")
TRAINING = "30s"
KILL_AT, RETURN_AT = 0.25, 0.4  # parts of the run
COLUMNS = 80
SILENCE_S = 3.0  # longest time without a line
ROW_S = 2.0  # between two rows of the training's table
POLL_S = 0.4
PATIENCE_S = 120.0  # for one command, and for one round


class TourError(Exception):
    """A step cannot go on; the text says why."""


class Screen:
    """Standard output. A thread prints what the tour waits for whenever nothing was printed for SILENCE_S."""

    def __init__(self) -> None:
        self.lock = threading.RLock()
        self.began = self.printed = time.monotonic()
        self.awaited = "the peers"
        self.bold = sys.stdout.isatty() and not os.environ.get("NO_COLOR")
        threading.Thread(target=self.break_silence, daemon=True).start()

    def seconds(self) -> float:
        """Time since the start."""
        return time.monotonic() - self.began

    def write(self, text: str = "") -> None:
        """Prints the lines as they are."""
        with self.lock:
            os.write(sys.stdout.fileno(), f"{text}\n".encode(sys.stdout.encoding, "replace"))
            self.printed = time.monotonic()

    def say(self, text: str) -> None:
        """Prints a paragraph."""
        self.write(textwrap.fill(text, COLUMNS - 1, break_on_hyphens=False))

    def heading(self, text: str) -> None:
        """Prints a step's title."""
        self.write(f"\n\033[1m==> {text}\033[0m" if self.bold else f"\n==> {text}")

    def command(self, *words: str) -> None:
        """Prints a command so that it can be copied."""
        line = re.sub(r"(--\S+|-[a-z]) (?!-)", "\\1\0", shlex.join(("mycel", *words)))  # a flag stays with its value
        lines = textwrap.wrap(line, COLUMNS - 8, break_on_hyphens=False, break_long_words=False)
        self.write("  $ " + " \\\n      ".join(lines).replace("\0", " "))

    def break_silence(self) -> None:
        """The thread's loop; it ends with the reader of the output."""
        with contextlib.suppress(OSError):
            while True:
                time.sleep(0.25)
                with self.lock:
                    if time.monotonic() - self.printed >= SILENCE_S:
                        self.write(f"  ... waiting for {self.awaited}")


class Tour:
    """The lab, and the state that steps share."""

    def __init__(self, length: tuple[str, str]) -> None:
        self.screen = Screen()
        self.home = Path(os.environ["MYCEL_HOME"])
        self.length = length  # --for TIME, or --rounds N
        self.no_sandbox = ""  # why the peers run programs without one
        self.run = ""  # the run's id
        self.name = ""  # .. and its name

    def heading(self, title: str, awaited: str) -> None:
        """Begins a step; `awaited` completes "waiting for"."""
        self.screen.awaited = awaited
        self.screen.heading(title)

    def mycel(self, *words: str, peer: int = 0, show: bool = False) -> str:
        """Runs a command at a peer, or for the whole lab; returns its output."""
        if show:
            self.screen.command(*words)
        home = self.home / "lab" / str(peer) if peer else self.home
        try:
            done = subprocess.run(["mycel", *words], env={**os.environ, "MYCEL_HOME": str(home), "COLUMNS": str(COLUMNS)},
                                  stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", errors="replace",
                                  timeout=PATIENCE_S, check=False)
        except subprocess.TimeoutExpired:
            raise TourError(f"'mycel {shlex.join(words)}' timed out after {PATIENCE_S:.0f} s") from None
        if done.returncode:
            raise TourError(f"'mycel {shlex.join(words)}' failed:\n{done.stderr.strip() or done.stdout.strip()}")
        return done.stdout

    def ask(self, *words: str, peer: int = 1, show: bool = False) -> Json:
        """The JSON answer of a command at a peer."""
        if show:
            self.screen.command(*words)
        end = words.index("--") if "--" in words else len(words)
        answer: Json = json.loads(self.mycel(*words[:end], "--json", *words[end:], peer=peer).splitlines()[-1])
        return answer

    def finished_run(self, peer: int) -> Json:
        """The run as that peer has it, once it has all rounds."""
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            with contextlib.suppress(TourError):  # a peer that has just started may not know the run yet
                run = self.ask("runs", "show", self.run, peer=peer)
                if run["state"] == "done":
                    return run
            time.sleep(POLL_S)
        raise TourError(f"p{peer} did not get the run's last round within {PATIENCE_S:.0f} s")

    def stop(self) -> None:
        """Ends the run, which would otherwise continue at the next start, and all peers."""
        with contextlib.suppress(TourError):
            if self.run:
                self.mycel("runs", "cancel", self.run, peer=1)
        with contextlib.suppress(TourError):
            self.mycel("lab", "down")


def configure(home: Path, settings: dict[str, str]) -> None:
    """Sets keys in a home's mycel.conf, and keeps its other lines."""
    for folder in (home.parent.parent, home.parent, home):
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    conf = home / "mycel.conf"
    lines = conf.read_text().splitlines() if conf.exists() else []
    kept = [line for line in lines if line.partition("=")[0].strip() not in settings]
    conf.write_text("\n".join([*kept, *(f"{key} = {value}" for key, value in settings.items()), ""]))


def form_mesh(tour: Tour) -> None:
    """Starts the peers and draws them."""
    tour.heading("Four peers on two sites become a mesh, without a server", "the peers")
    if (tour.home / "lab").exists():
        tour.mycel("lab", "down")  # peers of an earlier start may have other settings, or another build
    for peer, settings in SETTINGS.items():
        configure(tour.home / "lab" / str(peer), settings)
    tour.mycel("lab", "up", str(len(SETTINGS)), show=True)
    tour.no_sandbox = tour.mycel("lab", "unconfine").strip()
    tour.screen.write(tour.mycel("map", peer=1, show=True).rstrip())
    tour.screen.say("All four run on this machine. Each has its own key, folder and encrypted links.")


def show_placement(tour: Tour) -> None:
    """Prints each peer's part of the machine."""
    tour.heading("The peers divide the machine, by hwloc's view of it", "the placement")
    tour.screen.command("hw")
    deadline = time.monotonic() + 5
    while True:  # a peer places its work again when it has learned who shares its host
        views = [tour.ask("hw", peer=peer) for peer in SETTINGS]
        if all(view["peer"]["peers"] >= len(SETTINGS) for view in views) or time.monotonic() > deadline:
            break
        time.sleep(POLL_S)
    machine = views[0]["machine"]
    tour.screen.say(f"{machine['model']}: {machine['cores_usable']} usable cores, {machine['memory_bytes'] / 1e9:.1f} GB of memory")
    row = "  {:<6}{:<7}{:<10}{:>7}  {:>9}  {}"
    tour.screen.write(row.format("PEER", "SITE", "DEVICE", "THREADS", "MEMORY", "BOUND TO CPUS"))
    lanes = [(peer, lane) for peer, view in zip(SETTINGS, views, strict=True) for lane in view["peer"]["lanes"]]
    for peer, lane in lanes:
        memory = f"{(lane['memory_bytes'] or 0) / 1e9:.1f} GB"
        tour.screen.write(row.format(f"p{peer}", SETTINGS[peer]["site"], lane["device"], lane["threads"], memory, lane["cpus"] or "any"))
    if machine["cores_usable"] < len(SETTINGS):
        tour.screen.say("There are fewer cores than peers, so they share them.")


def show_server(tour: Tour) -> None:
    """Prints how the peers would divide a large machine."""
    tour.heading("The same four peers on a server with two sockets and eight GPUs", "the placement")
    tour.screen.say("This isn't your machine, and nothing runs on it: it is a description in hwloc's XML, written for mycel's tests.")
    plan = tour.ask("hw", "--topology", SERVER, "--peers", str(len(SETTINGS)), show=True)
    row = "  {:<6}{:<13}{:<9}{}"
    tour.screen.write(row.format("PEER", "MEMORY NODE", "CORES", "GPUS, BY PCI ADDRESS"))
    for peer, share in enumerate(plan["peers"], 1):
        cpu = next(lane for lane in share["lanes"] if lane["device"] == "cpu")
        gpus = [lane for lane in share["lanes"] if lane is not cpu]
        first = min(int(re.split(r"[,-]", lane["cpus"])[0]) for lane in share["lanes"])  # the GPUs' threads have the first cores
        addresses = " ".join(lane["device"].removeprefix("0000:") for lane in gpus)
        tour.screen.write(row.format(f"p{peer}", cpu["nodes"][0], f"{first}-{cpu['cpus'].rpartition('-')[2]}", addresses))
    tour.screen.say("Each peer gets the cores and the memory next to its GPUs: docs/placement.md")


def count_words(tour: Tour) -> None:
    """Runs a reduced task, and says whether it has a sandbox."""
    tour.heading("They count the words of Shakespeare's plays, and add up as a tree", "the total")
    deadline = time.monotonic() + PATIENCE_S
    while not (lending := tour.ask("status")["lending"])["parts"]:
        if lending["why"] or time.monotonic() > deadline:
            raise TourError(f"the peers cannot run programs: {lending['why'] or 'the test of the sandbox does not end'}")
        time.sleep(POLL_S)
    if lending["unconfined"]:
        tour.screen.say(f"This system allows no sandbox ({tour.no_sandbox}). The programs run without one: all four peers are yours, and admit "
                        "nobody else. Lending to others needs user namespaces: Ubuntu 24.04 allows them by an AppArmor profile, a container "
                        "by its options. docs/tasks.md has the commands.")
    else:
        tour.screen.say("Each program runs in a sandbox, without the network and without your files.")
    total = tour.ask("task", "run", "--each", "1-16", "--send", "examples/plays/count.awk", "--send", TEXTS[1], "--reduce", "sum",
                     "--", "awk", "-v", "part={}", "-f", "count.awk", Path(TEXTS[1]).name, show=True)["total"]
    most = sorted(total, key=lambda word: -total[word])[:4]
    tour.screen.write(f"  {sum(total.values()):,} words, {len(total):,} different: " + ", ".join(f"{word} {total[word]:,}" for word in most))
    tour.screen.say("Each peer added up its own parts, and the sums travelled by site. Only the total came back.")


def show_tree(tour: Tour) -> None:
    """Prints the aggregation tree of the newest task."""
    newest = max(tour.ask("task", "ls")["tasks"], key=lambda task: (task["created"], bool(task.get("targets"))))
    picture = tour.mycel("map", "--task", newest["id"][:8], peer=1, show=True)
    tour.screen.write(picture.rstrip())


def count_primes(tour: Tour) -> None:
    """Runs an example of a user's kernel."""
    tour.heading("A HIP kernel is compiled, and counts primes on all their devices", "the count")
    done = tour.ask("kernel", "run", "examples/kernels/primes.hip", "--over", "1e7", "count=sum:1", show=True)
    tour.screen.write(f"  {done['results']['count'][0]:,} primes below {done['over']:,}; hash {done['hash'][:16]}")
    show_tree(tour)
    tour.screen.say("Any mix of CPUs and GPUs gives this hash. Write your own: docs/kernels.md")


def move_centres(tour: Tour) -> None:
    """Runs one step of k-means over rows that are split among the peers."""
    tour.heading("A step of k-means, in which each peer gets only its own rows", "the step")
    rows, draw, start = 100_000, random.Random(1), (0.4, 0.4, 0.6, 0.6)
    points, centres = (Path(os.path.relpath(tour.home / name)) for name in ("points.bin", "centres.bin"))
    points.write_bytes(array.array("f", (draw.gauss(k // 2 % 2, 0.1) for k in range(2 * rows))))
    centres.write_bytes(array.array("f", start))
    done = tour.ask("kernel", "run", "examples/kernels/kmeans.hip", "--name", "assign", "-D", "K=2", "-D", "D=2", "--over", str(rows),
                    f"x=rows:@{points}", f"centres=@{centres}", "sums=fsum:4", "counts=sum:2", show=True)
    sums, counts = done["results"]["sums"], done["results"]["counts"]
    for k, count in enumerate(counts):
        x, y = (abs(round(total / count, 2)) for total in sums[2 * k:2 * k + 2])
        tour.screen.write(f"  centre ({start[2 * k]}, {start[2 * k + 1]}) moves to ({x}, {y}), amid {count:,} points")
    tour.screen.say("From Python or C the rows stay where they are, and each further step sends only the centres: docs/python.md")


def heat_plate(tour: Tour) -> None:
    """Runs a loop of kernels on all peers through a kill, and again without a peer."""
    tour.heading("Heat spreads through a plate whose strips stay on the four peers", "the plate")
    os.environ["MYCEL_SPREAD"] = str(len(SETTINGS))  # so small a plate would stay on one
    plate = Plate(tour.home / "lab" / "1")
    plate.queue_steps(HEAT_STEPS // 2)
    tour.screen.write(f"  {HEAT_STEPS // 2} steps on {', '.join(plate.holders())}, which exchange only their borders")
    plate.queue_steps(HEAT_STEPS // 2)
    tour.mycel("lab", "kill", str(VICTIM))
    tour.screen.write(f"  p{VICTIM} is killed (kill -9). The others go back to a checkpoint, and finish.")
    picture, on_mesh = plate.finish()
    tour.mycel("lab", "unconfine" if tour.no_sandbox else "restart", str(VICTIM))
    tour.screen.write("\n".join(f"    |{line}|" for line in picture))
    plate = Plate(None)
    plate.queue_steps(HEAT_STEPS)
    alone = plate.finish()[1]
    tour.screen.write(f"  hash on the mesh      {on_mesh[:16]}\n  hash without a peer   {alone[:16]}")
    if on_mesh != alone:
        raise TourError("the plate differs from the one that was computed without a peer")
    tour.screen.say(f"p{VICTIM} is back. The kernel declares nothing about what it reads: docs/arrays.md")


class Training:
    """Follows a run, kills a peer and starts it again."""

    ROW = "  {:>5}  {:>8}  {:>6}  {:>13}"

    def __init__(self, tour: Tour) -> None:
        self.tour = tour
        self.killed_in: int | None = None  # closed rounds at the kill
        self.restarted = False
        self.shown: Json = {"round": 0, "peers": 0}
        self.shown_at = time.monotonic()

    def print_rows(self, run: Json) -> None:
        """Prints rounds in which the number of trainers changed, and the newest one every ROW_S."""
        for closed in run["history"]:
            due = closed is run["history"][-1] and (time.monotonic() - self.shown_at >= ROW_S or run["state"] == "done")
            if closed["round"] > self.shown["round"] and (due or closed["peers"] != self.shown["peers"]):
                measured = [r["val_loss"] for r in run["history"] if self.shown["round"] < r["round"] <= closed["round"] and r["val_loss"]]
                loss = f"{closed['loss']:.3f}" if closed["loss"] else "-"
                held_out = f"{measured[-1]:.3f}" if measured else ""
                self.tour.screen.write(self.ROW.format(closed["round"], closed["peers"], loss, held_out).rstrip())
                self.shown, self.shown_at = closed, time.monotonic()

    def disturb(self, run: Json) -> None:
        """Kills the victim after a part of the run, and restarts it when the others have closed a round without it."""
        done = run["state"] == "done"
        part = run["round"] / run["rounds"]
        if self.killed_in is None and (done or (run["round"] > 0 and part >= KILL_AT)):
            self.tour.mycel("lab", "kill", str(VICTIM))
            self.tour.screen.write(f"  p{VICTIM} is killed (kill -9)." + ("" if done else " The other three go on."))
            self.killed_in = run["round"]
        if self.killed_in is None or self.restarted:
            return
        if done or (part >= RETURN_AT and run["round"] > self.killed_in and run["peers"] < len(SETTINGS)):
            self.tour.mycel("lab", "unconfine" if self.tour.no_sandbox else "restart", str(VICTIM))
            self.tour.screen.write(f"  p{VICTIM} starts again, and catches up.")
            self.restarted = True

    def follow(self) -> None:
        """Returns when the run is done."""
        self.tour.screen.write(self.ROW.format("ROUND", "TRAINERS", "LOSS", "HELD-OUT LOSS"))
        while True:
            run = self.tour.ask("runs", "show", self.tour.run)
            if run["state"] in ("cancelled", "failed"):
                raise TourError(f"the run ended as '{run['state']}'")
            self.print_rows(run)
            self.disturb(run)
            if run["state"] == "done":
                return
            if time.monotonic() - self.shown_at > PATIENCE_S:
                raise TourError(f"no round ended within {PATIENCE_S:.0f} s; the run is {run['state']}")
            self.tour.screen.awaited = f"round {run['round'] + 1}"
            time.sleep(POLL_S)


def train(tour: Tour) -> None:
    """Trains the model while a peer goes and comes."""
    tour.heading("They train a language model on Shakespeare's plays, from nothing", "the run to start")
    taken = {run["name"] for run in tour.ask("runs")["runs"]}
    tour.name = next(name for name in ("plays", *(f"plays{n}" for n in range(2, len(taken) + 2))) if name not in taken)
    tour.run = tour.ask("train", *TEXTS, *MODEL, *tour.length, "--name", tour.name, "--detach", show=True)["run"]
    tour.screen.say("In each round every peer trains on its own passages. Their updates are summed exactly, as integers.")
    Training(tour).follow()
    tour.screen.awaited = "the last round on all peers"
    hashes = {tour.finished_run(peer)["params_hash"] for peer in SETTINGS}
    if len(hashes) > 1:
        raise TourError(f"the peers have different parameters: {', '.join(sorted(hashes))}")
    tour.screen.say(f"All four agree on the parameters' hash: {hashes.pop()[:16]}")


def replay(tour: Tour) -> None:
    """Lets a peer recompute another's work; `runs verify` fails if a bit differs."""
    tour.heading("Any peer can check another's work", "the replay")
    unit = tour.ask("runs", "verify", tour.name, peer=2, show=True)
    tour.screen.say(f"p2 replayed the steps of {unit['peer']} in round {unit['round']}. The update is the same, bit for bit:")
    tour.screen.write(f"  signed    {unit['update_root']}\n  replayed  {unit['replayed_root']}")


def write(tour: Tour) -> None:
    """Prints a text of the model, and its loss beside those of counting."""
    tour.heading("The model writes", "the model")
    words = ("--run", tour.name, "--prompt", "KING:", "--temperature", "0.6", "--max-tokens", "240")
    text = tour.mycel("generate", *words, peer=3, show=True)
    for line in re.sub(r"[^\n -~]", "?", text).strip().splitlines():  # a model of bytes may write any byte
        tour.screen.write(textwrap.fill(line, COLUMNS - 1, initial_indent="    ", subsequent_indent="    "))
    run = tour.finished_run(1)
    counting, loss = run["baselines"], run["val_loss"]
    if not counting or not loss:
        raise TourError("the run has no held-out loss; try a longer one: ./quickstart --for 1m")
    tour.heading("What it has learned, measured on plays that it never saw", "the losses")
    tour.screen.write(f"  {'predicting the next letter by':<44}{'loss':>6}  as unsure as among")
    for way, value in (("guessing any of 256 bytes", math.log(256)), ("counting letters", counting["unigram"]),
                       ("counting groups of three letters (trigram)", counting["trigram"]),
                       (f"this model ({run['parameters']:,} parameters)", loss)):
        tour.screen.write(f"  {way:<44}{value:>6.2f}  {math.exp(value):>5.1f} choices")
    tour.screen.say("It beats counting: it has begun to learn words, but no meaning yet." if loss < counting["trigram"] else
                    "It doesn't beat counting yet. Give it more time: ./quickstart --for 2m")


def suggest(tour: Tour) -> None:
    """Ends with what to try next. An exported MYCEL_HOME would outlast the tour, and put the key of the reader's first mesh into the clone."""
    at_peer = "zig-out/bin/mycel --home .cache/quickstart/lab/1"
    tour.heading(f"That took {tour.screen.seconds():.0f} s. The mesh is still up. Try next, in this folder:", "the end")
    tour.screen.write(f"""\
Watch its peers, devices and runs:
  {at_peer} top
Let the model write:
  {at_peer} generate \\
      --run {tour.name} --prompt JULIET:
Stop the four peers:
  zig-out/bin/mycel --home .cache/quickstart lab down

  ./quickstart --chat              fine-tune a chat model (downloads 271 MB)
  ./quickstart --data FILE         the same with a text or table of yours
  ./quickstart --install           install mycel, to join other machines
  zig-out/bin/mycel help           all commands; by hand: docs/tutorial.md""")


STEPS: tuple[Callable[[Tour], None], ...] = (form_mesh, show_placement, show_server, count_words, count_primes, move_centres, heat_plate, train, replay,
                                             write, suggest)


def interrupt(number: int, _: FrameType | None) -> None:
    """Leaves the current step as a shell's command would."""
    sys.exit(128 + number)


def main() -> int:
    """Runs the steps; returns the exit status."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--for", dest="time", default=TRAINING)
    parser.add_argument("--rounds")
    options = parser.parse_args()
    signals = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
    for number in signals:
        signal.signal(number, interrupt)
    tour = Tour(("--rounds", options.rounds) if options.rounds else ("--for", options.time))
    try:
        for step in STEPS:
            step(tour)
    except BaseException as error:
        for number in signals:  # a second Ctrl-C must not leave peers behind
            signal.signal(number, signal.SIG_IGN)
        tour.screen.awaited = "the peers to stop"
        tour.stop()
        if isinstance(error, SystemExit):
            print("\nquickstart: interrupted; the peers are stopped", file=sys.stderr)
        elif isinstance(error, TourError | OSError):
            print(f"quickstart: {error}\nThe peers are stopped. Their logs: {tour.home}/lab/*/log", file=sys.stderr)
            return 1
        raise
    return 0


if __name__ == "__main__":
    sys.exit(main())
