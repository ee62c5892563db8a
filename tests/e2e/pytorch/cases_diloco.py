"""DiLoCo and DDP from PyTorch. The checks are functions of diloco_program.py, which has PyTorch; `--deep` and `--only long` install that."""
import os
import re
import subprocess

from harness import GUARD, ROOT, World, case, expect
from support.pytorch import start

COVERS = ("python",)
MAIN_CASES = ()
LONG_CASES = ("diloco_goes_on_without_a_diverged_member", "diloco_refuses_another_model",
              "diloco_resumes_without_losing_work", "diloco_survives_a_notebook", "diloco_counts_ranks_as_one",
              "diloco_lines_of_the_manual", "diloco_joiner_catches_up")


def finish(*programs: subprocess.Popen[str]) -> None:
    for program in programs:
        said = program.communicate(timeout=3 * GUARD)[0]
        expect(program.returncode == 0, f"exit status {program.returncode}: {said[-3000:]}")


def on_two_peers(world: World, check: str) -> None:
    anna = world.founder("anna")
    finish(start(world, anna, check, anna.home, world.member("ben", anna).home))


@case
def torch_collectives_and_shards(world: World) -> None:
    """Three ranks get their pieces in shared memory and through their peers, and each has its own factor. Equal tensors make equal shards."""
    peer = world.founder("anna")
    finish(start(world, peer, program="collectives_program.py"))


@case
def diloco_rounds_follow_the_formulas(world: World) -> None:
    """Blocking and eager, in 16 and 4 bits: all end with the same bits. Rounding errors come later, and an eager step doesn't wait."""
    on_two_peers(world, "formulas")


@case
def diloco_goes_on_without_a_diverged_member(world: World) -> None:
    """A member with NaN sits one round out, though Adam's moments and running statistics had NaN, too. The line says who took part."""
    on_two_peers(world, "diverged")


@case
def diloco_refuses_another_model(world: World) -> None:
    """Names, shapes, frozen weights and options are compared with the group's, and models with a saved round's."""
    on_two_peers(world, "other_model")


@case
def diloco_resumes_without_losing_work(world: World) -> None:
    """A checkpoint gives the bits of an uninterrupted run. The later round wins, and whoever loses parameters is told."""
    on_two_peers(world, "resumes")


@case
def diloco_survives_a_notebook(world: World) -> None:
    """An interrupt, a cell that runs again, a forgotten object and a long pause lose no work and stall nobody."""
    on_two_peers(world, "notebook")


@case
def diloco_joiner_catches_up(world: World) -> None:
    """Rounds go on while a joiner fetches one state. It applies their means, and the others then drop these."""
    on_two_peers(world, "catches_up")


@case
def diloco_counts_ranks_as_one(world: World) -> None:
    """Two ranks under DDP or FSDP2 weigh as much as a single program, and all get its parameters and errors."""
    anna = world.founder("anna")
    finish(*[start(world, anna, "ranks", anna.home, str(rank)) for rank in (0, 1)])


@case
def ddp_ranks_train_and_join_again(world: World) -> None:
    """DDP's gradients are the exact means. Ranks meet again over a store that outlives them, and by mycel://; one alone times out."""
    anna = world.founder("anna")
    finish(*[start(world, peer, "ddp", str(rank)) for rank, peer in enumerate((anna, world.member("ben", anna)))])


@case
def diloco_lines_of_the_manual(world: World) -> None:
    """The blocks of docs/together.md run as they stand there, with Hugging Face's Trainer and Lightning."""
    with open(os.path.join(ROOT, "docs", "together.md"), encoding="utf-8") as page:
        blocks = re.findall(r"```python\n(.*?)```", page.read().partition("\n## DiLoCo\n")[2], re.S)
    finish(start(world, world.founder("anna"), "manual", *blocks))
