"""The blocks of the README and of the tutorial that need PyTorch, GPUs or FUSE, and a first `together`."""
import os
import re
import shutil
import subprocess

from harness import GUARD, ROOT, World, case, equal, expect
from support.job_queues import QueueMesh
from support.pages import Block, blocks
from support.rank_jobs import Job, await_mesh, hand_over, real_torch, write
from support.together_notes import result_hash

COVERS = ("README.md", "docs", "examples/ranks")
MAIN_CASES = ()
GATE_CASES = ("the_readme_trains_on_two_members", "a_plain_loop_trains_together_and_top_draws_it",
              "the_readmes_job_gets_a_members_gpu", "the_tutorials_job_and_shell_run_on_ben")
LEND = 'mycel lend tasks --lend-python "$VIRTUAL_ENV"'
TRAIN = 'PYTHONPATH="$PWD/python" python3 sums.py && mycel top sums'
SUMS = """\
import torch, mycel.torch

model = torch.nn.Linear(8, 1)
optimizer = torch.optim.SGD(model.parameters(), 0.05)
for step in mycel.torch.together(model, "sums", optimizer=optimizer, steps=200):
    x = torch.randn(16, 8)
    loss = (model(x).squeeze() - x.sum(1)).square().mean()
    optimizer.zero_grad()
    loss.backward()
    optimizer.step()
    mycel.torch.report(loss=loss)
print(f"eight ones add up to {model(torch.ones(8)).item():.1f}")
"""


def follow(world: World, python: str, steps: list[Block]) -> str:
    """Returns all that the commands print. The working folder has no examples, so the installed copy runs."""
    anna = world.founder("anna")
    await_mesh([anna, world.member("ben", anna, "--lend", "tasks", "--rest", "never", "--lend-share", "100")])
    shutil.copytree(f"{ROOT}/examples/ranks", world.path("share/mycel/examples/ranks"))
    os.makedirs(world.path("project"), exist_ok=True)
    hand_over(world, world.path("project"))
    activated = {"VIRTUAL_ENV": python, "PATH": f"{python}/bin:{world.path('bin')}:{os.environ['PATH']}"}
    owner, printed = os.stat(anna.home), ""
    for block in steps:
        variables = world.env | activated | {"MYCEL_HOME": world.path(block.machine), "OMP_NUM_THREADS": "1"}
        done = subprocess.run(["sh", "-euc", block.text], env=variables,
                              cwd=world.path("project"), user=owner.st_uid, group=owner.st_gid, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=4 * GUARD, check=False)
        printed += done.stderr + done.stdout
        expect(not done.returncode, f"{block.text}: exit {done.returncode}\n{printed[-3000:]}")
    return printed


def check_spirals(printed: str, checkpoint: str) -> None:
    """Guessing one of two spirals has a loss of 0.69."""
    last = re.search(r"step 200: loss (\S+)", printed)
    expect("rank 1 on ben" in printed and last and float(last[1]) < 0.3, printed)
    expect("through the store" not in printed, f"packages have travelled: {printed}")
    expect(os.path.exists(checkpoint), f"{checkpoint} is missing")


@case
def the_readme_trains_on_two_members(world: World) -> None:
    """By `mycel torchrun`, in the environment that the second member lends."""
    steps = [block for block in blocks("README.md") if block.why_not == "needs PyTorch"]
    check_spirals(follow(world, real_torch(world), steps), world.path("project/out/checkpoint.pt"))


@case
def the_readmes_job_gets_a_members_gpu(world: World) -> None:
    """The GPU is emulated. The script runs in that member's sandbox, and its result is in the starter's project."""
    queue = QueueMesh(world)
    anna, (ben, _) = queue.peers[0], queue.add_lender("ben", 1)
    result = write(world, "train.py", "import socket; open('host', 'w').write(socket.gethostname())").with_name("host")
    block, = (block for block in blocks("README.md") if block.why_not == "needs GPUs")
    Job(world, anna, queue.python, verb=block.text.removeprefix("mycel ")).ends()
    job, = anna.json("job", "ls")["jobs"]
    equal(anna.json("job", "wait", job["id"])["gpus"], 1, "the job's GPUs")
    name = result.read_text()
    expect(name and f"mycel-{ben.json('peers')['peers'][0]['id']}".startswith(name), f"it ran on '{name}'")


@case
def the_tutorials_job_and_shell_run_on_ben(world: World) -> None:
    """Both see the starter's folder. The shell gets a command in place of a terminal."""
    queue = QueueMesh(world)
    queue.add_lender("ben", 1)
    write(world, "greeting.txt", "hello from anna")
    lines = {block.why_not: block.text.removeprefix("mycel --home /tmp/anna ") for block in blocks("docs/tutorial.md")}
    for verb in (lines["needs /dev/fuse"], f"{lines['needs a terminal']} -- cat greeting.txt"):
        Job(world, queue.peers[0], queue.python, verb=verb).ends(0, "on ben", "hello from anna")


@case
def a_plain_loop_trains_together_and_top_draws_it(world: World) -> None:
    """The script learns to add, and `top` then has its curve."""
    python = real_torch(world)
    write(world, "sums.py", SUMS).with_name("python").symlink_to(world.path("lib/mycel/python"))
    printed = follow(world, python, [Block(0, "sh ben", LEND), Block(0, "sh anna", TRAIN)])
    expect(result_hash(printed) and "eight ones add up to 8.0" in printed, printed)
    expect(re.search(r"loss.* at step \d+", printed), printed)
