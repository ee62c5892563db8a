"""`mycel torchrun` with real PyTorch on fake GPUs, two on each of two hosts."""
import pathlib

from harness import GUARD, World, case, equal, expect, until
from support.fake_torch import mesh_with_gpus, with_fake_gpus
from support.rank_jobs import Job, copy, real_torch, rows, write

COVERS = ("python/mycel/_ranks", "python/mycel/torch/_backend", "tests/fake/pytorch")
MAIN_CASES = ()
GATE_CASES = ("fake_gpus_train_with_the_newest_pytorch",)
STEPS_NEEDED = {"fake_gpus_train_with_pytorch_2_9": ("fetch-torch-2.9",),
                "fake_gpus_train_with_pytorch_2_15": ("fetch-torch-2.15",),
                "the_oldest_pytorch_books_its_gpus": ("fetch-torch-2.4",)}
HERE = pathlib.Path(__file__).parent
WAYS = ("ddp", "fsdp2", "trainer", "lightning")


def train(world: World, version: str) -> None:
    python = with_fake_gpus(real_torch(world, version))
    anna, _ = mesh_with_gpus(world, 2, python)
    job = Job(world, anna, python, "--trust=ben", "--output=out", copy(world, HERE / "trainers_program.py"), *WAYS)
    text = job.ends(0, "ranks 2-3 on ben", guard=4 * GUARD)
    equal([text.count(f"{way} has the loss of one process by nccl") for way in WAYS], [4] * len(WAYS), text)
    job = Job(world, anna, python, "--trust=ben", copy(world, HERE / "parity_program.py"))
    job.ends(0, "the last handler passed", guard=4 * GUARD)


@case
def fake_gpus_train_with_the_newest_pytorch(world: World) -> None:
    """DDP, FSDP2, a Trainer and Lightning give one process's loss, and the backend behaves as NCCL does."""
    train(world, "")


@case
def fake_gpus_train_with_pytorch_2_15(world: World) -> None:
    """The same with the version whose `device_id` overflows the stack of a plain Python backend."""
    train(world, "2.15")


@case
def fake_gpus_train_with_pytorch_2_9(world: World) -> None:
    """The same with a version that has no Python backends."""
    train(world, "2.9")


@case
def the_oldest_pytorch_books_its_gpus(world: World) -> None:
    """It doesn't tell their PCI addresses, without which a second job would get the same ones."""
    python = with_fake_gpus(real_torch(world, "2.4"))
    anna, _ = mesh_with_gpus(world, 2, python)
    write(world, "stays.py", "import signal; print('is up'); signal.pause()")
    first = Job(world, anna, python, "--standalone", "stays.py").says("is up", 2)
    second = Job(world, anna, python, "--trust=ben", copy(world, HERE / "parity_program.py")).says("waiting: anna runs")
    first.process.terminate()
    second.ends(0, "the last handler passed", guard=4 * GUARD)


@case
def a_busy_gpu_is_not_waiting(world: World) -> None:
    """Python runs ahead of both GPUs. Rank 1's is busy before its sum, and rank 0's is busy beside it or idle."""
    python = with_fake_gpus(real_torch(world))
    anna, _ = mesh_with_gpus(world, 2, python)
    write(world, "busy.py", """
        import sys, torch, torch.distributed as dist
        HOUR = 3600 * 2_000_000_000
        dist.init_process_group("nccl")
        total = torch.ones(1, device="cuda")
        torch.cuda._sleep(HOUR * dist.get_rank())
        work = dist.all_reduce(total, async_op=True)
        torch.cuda._sleep(HOUR * int(sys.argv[1]))
        work.wait()""")

    def computing() -> list[int]:
        ranks = anna.json("top", rows(anna)[0]["id"])["rows"]
        return [round(rank["computing"]) for rank in ranks if rank.get("computing") is not None]

    for overlaps in (0, 1):
        job = Job(world, anna, python, "--trust=ben", "--nproc-per-node=1", "busy.py", str(overlaps))
        until(lambda: rows(anna), "the job is listed")
        if not overlaps:
            job.says("s in all_reduce for rank 1 on ben")
        until(lambda overlaps=overlaps: computing() == [overlaps, 1], lambda: f"the ranks compute: {computing()}")
        job.process.terminate()
        expect("waits for the network" not in job.ends(143), job.text)
        until(lambda: not rows(anna), "the job has ended")
