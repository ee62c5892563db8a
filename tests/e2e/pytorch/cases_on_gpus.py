"""`together`, DiLoCo and `hw --test` with real PyTorch on fake GPUs (tests/fake/pytorch)."""
import os
import pathlib
import subprocess

from harness import GUARD, Peer, World, await_lending, case, equal, expect, until
from support.apps import environment
from support.fake_torch import await_gpus, gpu_variables, with_fake_gpus
from support.pytorch import FOLDER
from support.rank_jobs import lends
from support.script_runs import counted, report

COVERS = ("python/mycel/torch", "python/mycel/_scripts", "tools/hw_test.c", "tools/hw_programs.c")
MAIN_CASES = ()
STEPS_NEEDED = {"together_and_diloco_suit_the_oldest_pytorch": ("fetch-torch-2.4",)}
HERE = pathlib.Path(__file__).parent


class Program:
    """A program of this folder, in a copy of the environment `base` that has fake GPUs."""

    def __init__(self, world: World, peer: Peer, name: str, *words: str, base: str = FOLDER, **variables: str) -> None:
        self.log = pathlib.Path(world.path(f"program-{len(world.processes)}.txt"))
        variables = environment(world, peer) | {"OMP_NUM_THREADS": "1", "HF_HUB_OFFLINE": "1"} | variables
        variables["PYTHONPATH"] += f"{os.pathsep}{HERE.parent}"  # for harness.py
        with self.log.open("wb") as log:
            self.process = subprocess.Popen([f"{with_fake_gpus(base)}/bin/python", HERE / name, *words], env=variables,
                                            cwd=world.folder, stdout=log, stderr=log)
        world.processes.append(self.process)


def finish(*programs: Program) -> None:
    """Fails with the first program that fails, for which the others might wait."""
    def have_ended() -> bool:
        for program in programs:
            status = program.process.poll()
            expect(not status, f"exit status {status}: {program.log.read_text()[-3000:]}")
        return all(program.process.returncode == 0 for program in programs)

    until(have_ended, programs[0].log.read_text, 3 * GUARD, 0.2)


def check_diloco_ranks(world: World, peer: Peer, base: str) -> None:
    finish(*[Program(world, peer, "gpu_program.py", "diloco_ranks", base=base, RANK=rank) for rank in "01"])


@case
def together_trains_on_a_gpu(world: World) -> None:
    """Plain loops learn in each precision, without a race or a second context. A processor fetches the same bits."""
    finish(Program(world, world.founder("anna"), "gpu_program.py", "precisions", "habits"))


@case
def diloco_trains_on_gpus(world: World) -> None:
    """A member on a busy GPU, or on two under DDP or FSDP2, gets the exact mean with a member on a processor."""
    anna = world.founder("anna")
    finish(Program(world, anna, "gpu_program.py", "diloco"))
    check_diloco_ranks(world, anna, FOLDER)


@case
def collectives_overlap_with_gpus(world: World) -> None:
    """Queued sums and FSDP2's prefetches begin early, with the right results and without a race."""
    anna = world.founder("anna")
    finish(*[Program(world, anna, "gpu_program.py", "overlapping_ranks", RANK=rank) for rank in "01"])


@case
def together_and_diloco_suit_the_oldest_pytorch(world: World) -> None:
    """The same checks with PyTorch 2.4."""
    anna, oldest = world.founder("anna"), f"{FOLDER}-2.4"
    finish(Program(world, anna, "gpu_program.py", "precisions", "habits", "diloco", base=oldest))
    check_diloco_ranks(world, anna, oldest)


def train_with_lender(world: World, kind: str, **gpus: str) -> None:
    """Ben lends two GPUs with these settings, and his script trains on one of them."""
    anna = world.founder("anna")
    ben = world.member("ben", anna, *lends(with_fake_gpus(FOLDER)), "--lend-gpu", env=gpu_variables(world, **gpus))
    await_lending(ben)
    await_gpus(ben)
    script = Program(world, anna, "gpu_script.py", kind, CUDA_VISIBLE_DEVICES="0")

    def ben_has_trained() -> bool:
        is_running, of_ben = script.process.poll() is None, report(anna, "ben")
        expect(not of_ben.get("failures"), f"Ben's script has failed: {of_ben}")
        if any(name == "ben" for _, name in counted(anna, "flowers")):
            return True
        expect(is_running, f"Anna's script has ended without Ben: {script.log.read_text()[-3000:]}")
        return False

    until(ben_has_trained, script.log.read_text, 5 * GUARD, 1)
    world.file("gate", "")
    finish(script)
    expect("task.script_failed" not in ben.log(), ben.log())


@case
def a_lenders_gpu_joins_a_loop(world: World) -> None:
    """The script runs in the lender's sandbox, and the model learns."""
    train_with_lender(world, "loop")


@case
def a_lenders_gpu_joins_a_trainer(world: World) -> None:
    """The same with Transformers' Trainer in bf16."""
    train_with_lender(world, "bf16")


@case
def a_lenders_older_gpu_joins_a_trainer(world: World) -> None:
    """The same in fp16. The script asks for TF32, which Ben's GPUs of the Turing generation lack."""
    train_with_lender(world, "fp16", CAPABILITY="75")


def check_hardware_test(world: World, peer: Peer, devices: list[str], **variables: str) -> None:
    variables |= {"OMP_NUM_THREADS": "1", "MYCEL_FAKE_NVIDIACTL": "1"}  # The trial's own peer has no GPU.
    test = peer.json("hw", "--test", env=environment(world, peer) | variables, status=None, guard=5 * GUARD)["test"]
    trial = test["pytorch"]
    equal((trial["state"], trial["devices"], test["passed"]), ("passed", devices, True), f"the result of {test}")


@case
def the_hardware_test_trains_on_each_gpu(world: World) -> None:
    """With the python3 of the PATH."""
    path = f"{with_fake_gpus(FOLDER)}/bin:{os.environ['PATH']}"
    check_hardware_test(world, world.peer("anna"), ["cuda:0", "cuda:1"], PATH=path)


@case
def the_hardware_test_trains_on_a_lent_gpu(world: World) -> None:
    """With the lent environment, in the sandbox. Both ranks of its job share the machine's only GPU."""
    variables = gpu_variables(world, DEVICES="1")
    anna = world.founder("anna", env=variables)
    anna.run("lend", "tasks", "--lend-gpu", "--lend-python", with_fake_gpus(FOLDER))
    await_lending(anna)
    check_hardware_test(world, anna, ["nvidia:0"], **variables)
