"""`mycel torchrun` with older, mixed and later versions of PyTorch, on processors."""
import pathlib

from harness import GUARD, World, case, equal, expect
from support.rank_jobs import EXAMPLE, Job, copy, losses, mesh, mesh_on_hosts, real_torch, write

COVERS = ("python/mycel/_ranks", "python/mycel/torch/_backend", "examples/ranks")
MAIN_CASES = ()
STEPS_NEEDED = {"the_oldest_pytorch_trains_on_two_hosts": ("fetch-torch-2.4",),
                "hosts_may_differ_in_their_pytorch": ("fetch-torch-2.4",)}
PARITY = pathlib.Path(__file__).with_name("parity_program.py")


@case
def the_oldest_pytorch_trains_on_two_hosts(world: World) -> None:
    """With Python 3.10. The README's example has torchrun's losses, and the backend behaves as Gloo does."""
    python = real_torch(world, "2.4")
    anna, _ = mesh_on_hosts(world, 2, python)
    name = copy(world, EXAMPLE)
    wanted = losses(Job(world, None, python, "--nproc-per-node=2", name, "--steps=50", "--out=real").ends(0, "loss"))
    job = Job(world, anna, python, "--trust=ben", "--output=out", name, "--steps=50")
    equal(losses(job.ends(0, "rank 1 on ben", "Python 3.10, torch 2.4")), wanted, "the losses")
    Job(world, anna, python, "--trust=ben", copy(world, PARITY)).ends(0, "the last handler passed", guard=4 * GUARD)


@case
def the_newest_pytorch_behaves_as_with_gloo(world: World) -> None:
    """Also with the setting by which PyTorch would open a group of Gloo beside ours."""
    python = real_torch(world)
    anna, _ = mesh_on_hosts(world, 2, python)
    job = Job(world, anna, python, "--trust=ben", copy(world, PARITY), TORCH_DISTRIBUTED_DEBUG="DETAIL")
    job.ends(0, "the last handler passed", guard=4 * GUARD)


@case
def hosts_may_differ_in_their_pytorch(world: World) -> None:
    """DDP works between the oldest and the newest. The plan warns, and a mismatch names the versions."""
    python = real_torch(world)
    anna, _ = mesh_on_hosts(world, 2, real_torch(world, "2.4"))
    job = Job(world, anna, python, "--trust=ben", copy(world, PARITY), "ddp")
    job.ends(0, "warning: the hosts have different versions of PyTorch", "ddp passed")
    write(world, "differs.py", """
        import torch, torch.distributed as dist
        dist.init_process_group()
        dist.all_reduce(torch.ones(1 + dist.get_rank()), async_op=True).get_future().wait()""")
    failure = Job(world, anna, python, "--trust=ben", "differs.py").ends(1).partition("has failed:")[2]
    expect("called different collectives" in failure and "on anna; 2.4.0" in failure, failure)


@case
def a_missing_private_name_ends_the_job_first(world: World) -> None:
    """Without a restart, also if the script catches errors. A job with the script's own backend doesn't need it."""
    python = real_torch(world)
    anna, _ = mesh(world, 2, python)
    write(world, "later.py", """
        import contextlib, torch, torch.distributed as dist
        del torch._C.Future.add_done_callback
        with contextlib.suppress(Exception):
            dist.init_process_group()
        print("trains")""")
    text = Job(world, anna, python, "--trust=ben", "--max-restarts=1", "later.py").ends(
        2, "lacks torch._C.Future.add_done_callback", "upgrade mycel")
    expect("trains" not in text and "restart 1" not in text, text)
    Job(world, anna, python, "--standalone", "later.py").ends(0, "trains")
