"""mycel.torch.together on real peers. Most checks are functions of the programs together_*program.py, which have PyTorch."""
import math
import os
import pathlib
import re
import shlex
import signal
import subprocess

from harness import GUARD, ROOT, Peer, Skipped, World, case, equal, expect, until
from support.apps import environment
from support.pytorch import FOLDER, start
from support.together_notes import Note, count_rows, parse_notes, result_hash

COVERS = ("python/mycel/torch", "python/mycel/_scripts/_training.py", "examples/shapes")
MAIN_CASES = ()
GATE_CASES = ("together_survives_a_kill_and_takes_a_joiner",)
LONG_CASES = ("together_example_of_the_manual", "together_in_the_hardware_test")


def output_of(script: subprocess.Popen[str], status: int = 0) -> str:
    said = script.communicate(timeout=3 * GUARD)[0]
    expect(script.returncode == status, f"exit status {script.returncode}: {said[-3000:]}")
    return said


def run_checks(world: World, peer: Peer, *checks: str, status: int = 0) -> str:
    return output_of(start(world, peer, *checks, program="together_program.py"), status)


@case
def together_trains_and_fetches(world: World) -> None:
    """A plain loop gets each row once an epoch. The same script fetches the result, and another one is told its first difference."""
    anna = world.founder("anna")
    said = run_checks(world, anna, "passes", "cached_rows", "differences")
    expect("signed, not checked" in said, said)
    equal(result_hash(said), anna.closed("passes", round=anna.round("passes"))["params_hash"], "the result")


@case
def together_exports_a_cancelled_run(world: World) -> None:
    """The file has the names and bits of the model after its last round."""
    anna = world.founder("anna")
    said = output_of(start(world, anna, world.binary, "exported", program="export_program.py"))
    expect("numbered" not in said, said)


@case
def together_follows_plain_loops(world: World) -> None:
    """Workers, schedulers, a divergence, GradScaler with accumulation, and loops without a loader. Without a peer, a loop keeps its bits."""
    run_checks(world, world.founder("anna"), "workers", "lazy_file", "schedule", "two_schedules", "scaler", "steps", "manual")
    run_checks(world, world.peer("absent"), "alone")


@case
def together_refuses_by_name(world: World) -> None:
    """No loop ends with status 0 and a model that isn't the run's."""
    anna = world.founder("anna")
    run_checks(world, anna, "refusals", "changed_loader")
    said = run_checks(world, anna, "unfinished", status=1)
    expect("ended after 1 of 2 whole passes" in said, said)


@case
def together_takes_samplers_and_skipped_batches(world: World) -> None:
    """`continue`, own samplers and Accelerate's wrappers train. Reading ahead is refused."""
    checks = ("skips", "reading_ahead", "samplers", "accelerated")
    output_of(start(world, world.founder("anna"), *checks, program="together_habits_program.py"))


@case
def together_replays_the_past(world: World) -> None:
    """A script that goes on or fetches sees the model of each epoch and visit, or can't save."""
    output_of(start(world, world.founder("anna"), "past_epochs", "visits", program="together_habits_program.py"))


@case
def together_fetches_in_fewer_passes(world: World) -> None:
    """The status is 0, as in 1.5. The script has the result, or gets a warning."""
    said = output_of(start(world, world.founder("anna"), "short_fetches", program="together_habits_program.py"))
    equal(said.count("not the run's result"), 1, f"the warnings in {said}")
    expect("warning: the script took 2 of 3 whole passes, so it got the model of step 26," in said, said)


@case
def together_says_how_to_end_a_run(world: World) -> None:
    """After Ctrl-C, the advised command works."""
    anna = world.founder("anna")
    said = output_of(start(world, anna, "interrupted", program="together_habits_program.py"), -signal.SIGINT)
    expect("up to twice the epochs" in said and "the run goes on" in said, said)
    anna.run(*shlex.split(said.split("To end it: mycel ")[1].splitlines()[0]))
    until(lambda: anna.closed("my run").get("state") == "cancelled", "the run's end")


@case
def together_follows_a_trainer(world: World) -> None:
    """Trainer and SFTTrainer go on, log, evaluate and save by the run's steps, and PEFT opens the adapter."""
    output_of(start(world, world.founder("anna"), "goes_on", "diverges", "short_step", "adapter", "refusals",
                    "grouped", program="together_trainer_program.py"))


@case
def together_survives_a_kill_and_takes_a_joiner(world: World) -> None:
    """Ben is killed and comes back, and Cleo comes late. They follow one schedule with different noise, and end with the same tensors."""
    anna = world.founder("anna")
    ben, cleo = world.member("ben", anna), world.member("cleo", anna)

    def notes_of(name: str) -> list[Note]:
        return [note for path in pathlib.Path(world.folder).glob(f"{name}.jsonl") for note in parse_notes(path.read_text())]

    def join(peer: Peer, name: str) -> subprocess.Popen[str]:
        script = start(world, peer, name, program="together_member_program.py")
        until(lambda: notes_of(name) or script.poll() is not None, f"a step of {name}")
        return script

    scripts = [join(anna, "anna")]
    join(ben, "killed").kill()
    scripts += [join(cleo, "cleo"), join(ben, "ben")]
    world.file("fast", "")
    outputs = [output_of(script) for script in scripts]
    equal(len({(result_hash(said), re.findall(r"state {.*}", said)[0]) for said in outputs}), 1, "different results")
    expect(all(map(notes_of, ("anna", "killed", "cleo", "ben"))), "a member has taken no step")
    notes = notes_of("*")
    expect(count_rows(anna, "several", notes) == {(epoch, row): 1 for epoch in range(3) for row in range(4002)}, "each row once an epoch")
    expect(all(math.isclose(note["rate"], 0.01 * 0.999 ** note["step"]) for note in notes), "a rate isn't that of its step")
    noise = {(note["round"], note["rows"][0]): note["noise"] for note in notes}
    equal(len(set(noise.values())), len(noise), "different random numbers")


@case
def together_example_of_the_manual(world: World) -> None:
    """docs/together.md shows the example's loop. Guessing would get 250 pictures right."""
    example = pathlib.Path(ROOT, "examples", "shapes", "train.py")
    block = pathlib.Path(ROOT, "docs", "together.md").read_text().split("```")[1].removeprefix("python\n")
    expect(block in example.read_text(), "the page's loop isn't the example's")
    said = output_of(start(world, world.founder("anna"), program=str(example)))
    expect(result_hash(said) and int(re.findall(r"(\d+) of 1000 unseen", said)[0]) > 800, said)


@case
def together_in_the_hardware_test(world: World) -> None:
    """The processor stands in for a GPU. A device that fails fails the whole test."""
    if not os.path.exists(os.path.join(FOLDER, "ready")):
        raise Skipped("NO PyTorch HERE: ./run-tests --only long fetches it from PyPI")
    peer = world.peer("anna")
    env = environment(world, peer) | {"PATH": f"{FOLDER}/bin:{os.environ['PATH']}", "OMP_NUM_THREADS": "1", "CUDA_VISIBLE_DEVICES": ""}
    said = peer.run("hw", "--test", env=env | {"MYCEL_TORCH_DEVICE": "cpu"}, guard=3 * GUARD).out
    expect("PyTorch: passed" in said, said)
    for device, status, state in (("cuda:0", 6, "failed"), ("", 0, "not tried")):
        test = peer.json("hw", "--test", env=env | {"MYCEL_TORCH_DEVICE": device}, status=status, guard=3 * GUARD)["test"]
        equal(test["pytorch"]["state"], state, f"the trial on '{device}'")
