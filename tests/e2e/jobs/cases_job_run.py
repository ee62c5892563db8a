"""`mycel job run`: its command, that command's environment, and its launchers."""
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess

from harness import GUARD, Skipped, World, case, equal, expect
from support.fake_torch import await_gpus, gpu_variables, mesh_with_gpus, with_fake_gpus
from support.gpu_hosts import TWO_CARDS
from support.mounts import allow_mounts
from support.rank_jobs import EXAMPLE, Job, copy, hand_over, losses, mesh, mesh_on_hosts, real_torch, stand_in, write

COVERS = ("node/job/mount", "python")
MAIN_CASES = ("commands_run_once_in_their_project",)
LONG_CASES = ("built_programs_bring_their_compiler",)
PLACE = 'echo "place $RANK/$WORLD_SIZE $LOCAL_RANK $(basename "$PWD") $EXPORTED $(cat before)"; touch "after-$RANK"'


def begin(world: World, python: str, make=mesh):
    allow_mounts(world)
    peers = make(world, 2, python)

    def start(*words: str, environment: str = python, **variables: str) -> Job:
        return Job(world, peers[0], environment, "--trust", "ben", *words, verb="job run", **variables)
    return start


def read(world: World, name: str) -> str:
    return pathlib.Path(world.path("project", name)).read_text()


@case
def commands_run_once_in_their_project(world: World) -> None:
    """On a lender, in the user's environment, without PyTorch or secrets. Their status is the job's."""
    start, own = begin(world, stand_in(world)), stand_in(world, "own")
    shutil.rmtree(next(pathlib.Path(own).glob("lib/*/site-packages/torch")))
    write(world, "data", "text")
    write(world, "look.py", """
        import json, os, subprocess, sys
        seen = {"prefix": sys.prefix, "folder": os.getcwd(), "data": open("data").read(), "words": sys.argv[1:],
                "patches": [name for name in sys.modules if "mycel" in name],
                "variables": sorted({"RANK", "PYTHONPATH", "RATE", "MY_API_KEY", "ASKED_TOKEN"} & set(os.environ)),
                "shm": subprocess.getoutput("stat -fc %T /dev/shm"),
                "installs": not subprocess.getstatusoutput(f"touch {sys.prefix}/new")[0]}
        print(json.dumps(seen), file=open("seen", "a"))
        sys.exit(7)""")
    hand_over(world, own)
    job = start("--host", "ben", "--env", "ASKED_TOKEN", "--", "python", "look.py", "--gpus", "a b", "", "--",
                environment=own, RATE="1", MY_API_KEY="secret", ASKED_TOKEN="asked")
    job.ends(7, "1 processor and", f"in your environment {own}", "MY_API_KEY")
    equal(json.loads(read(world, "seen")),
          {"prefix": own, "folder": world.path("project"), "data": "text", "words": ["--gpus", "a b", "", "--"],
           "patches": [], "variables": ["ASKED_TOKEN", "PYTHONPATH", "RATE"], "shm": "tmpfs", "installs": False},
          "what it saw")
    write(world, ".git/HEAD", "its commit")
    start("--host", "ben", "--no-git", "--", "cat", ".git/HEAD").ends(1, "No such file")
    start("--host", "ben", "--no-git", "--mount", ".git:ro", "--", "cat", ".git/HEAD").ends(0, "its commit")
    for host in ("anna", "ben"):
        start("--host", host, "--", "no-such-program").ends(127, "no-such-program: No such file")
        start("--host", host, "--", "sh", "-c", "kill -9 $$").ends(137)
        start("--host", host, "--", "bash", "-c", f"exec > >(sort -n > {host}); seq 200000").ends()
        equal(read(world, host).count("\n"), 200000, "the lines that a child writes after the command's end")


@case
def commands_keep_their_bytes_without_a_project(world: World) -> None:
    """From the home folder, which is never mounted unasked, and with no activated environment."""
    begin(world, stand_in(world))
    words = [world.binary, "--home", world.path("anna"), "job", "run", "--trust", "ben", "--host", "ben", "--"]
    done = subprocess.run([*words, "printf", r"\377\0\033[1m"], env=world.env | {"PATH": "/usr/bin:/bin"},
                          cwd=world.env["HOME"], input=b"unread", capture_output=True, timeout=GUARD, check=False)
    equal((done.returncode, done.stdout), (0, b"\377\0\033[1m"), f"the result after {done.stderr}")
    expect(b"--mount" in done.stderr, f"the warning: {done.stderr}")
    done = subprocess.run(["bash", "-o", "pipefail", "-c", '"$@" yes | head -1', "bash", *words], cwd=world.env["HOME"],
                          env=world.env | {"PATH": "/usr/bin:/bin"}, capture_output=True, timeout=GUARD, check=False)
    equal((done.returncode, done.stdout), (141, b"y\n"), f"the result behind `head`, after {done.stderr}")


@case
def results_in_a_lenders_tmp_come_back(world: World) -> None:
    """They fail the job, and also come back after its own failure. Temporary files and pipes stay behind."""
    start = begin(world, stand_in(world))
    folder = f"tmp/model-of-{os.path.basename(world.folder)}"
    save = f"mktemp; mkdir /{folder}; cd /{folder}; mkfifo pipe; echo trained > weights"
    for status in (0, 3):
        job = start("--host", "ben", "--", "sh", "-ec", f"{save}; exit {status}")
        job.ends(status or 1, f"wrote /{folder}/weights,")
        kept, = pathlib.Path(world.path("project")).glob("mycel-kept-*")
        files = {str(path.relative_to(kept)): path.read_text() for path in kept.rglob("*") if not path.is_dir()}
        equal(files, {f"ben/{folder}/weights": "trained\n"}, "the kept files")
        shutil.rmtree(kept)

    same_path = world.path("weights")  # Another job of the starter's writes it, too.
    write(world, "save.sh", f"echo ben > {same_path}; echo saved; until [ -e go ]; do sleep 0.1; done")
    job = start("--host", "ben", "--", "sh", "-e", "save.sh").says("saved")
    pathlib.Path(same_path).write_text("anna")
    write(world, "go", "")
    job.ends(1, "only ranks on ben wrote")
    equal(pathlib.Path(same_path).read_text(), "anna", "the starter's file")


@case
def accelerate_keeps_its_settings_on_a_lender(world: World) -> None:
    """They lie beside the user's token, which stays hidden."""
    start = begin(world, real_torch(world))
    cache = f"{world.env['HOME']}/.cache"
    write(world, f"{cache}/huggingface/token", "secret")
    write(world, f"{cache}/huggingface/accelerate/default_config.yaml", """
        compute_environment: LOCAL_MACHINE
        distributed_type: 'NO'
        mixed_precision: bf16
        num_processes: 1
        use_cpu: true""")
    hand_over(world, cache)
    write(world, "look.py", """
        import os
        print("with", os.environ["ACCELERATE_MIXED_PRECISION"], os.path.exists(os.environ["HF_HOME"] + "/token"))""")
    job = start("--host", "ben", "--", "accelerate", "launch", "look.py", XDG_CACHE_HOME=cache)
    job.ends(0, "with bf16 False", guard=4 * GUARD)


@case
def unsuited_environments_give_way_to_lent_ones(world: World) -> None:
    """The lender tries the user's Python, and the job says why it takes another."""
    lent = stand_in(world)
    start, own = begin(world, lent), stand_in(world, "own")
    # As if it needed a library that only the starter has. Unlike one of the system, this file would count as missed.
    library = world.file("library", "")
    for program, real in [(path, path.resolve()) for path in pathlib.Path(own).glob("bin/python*")]:
        program.unlink()
        program.write_text(f'#!/bin/bash\ntest -e {library} && exec -a "$0" {real} "$@"\n')
        program.chmod(0o755)
    job = start("--host", "ben", "--without", library, "--", "python", "-c",
                "import sys; print('in', sys.prefix, end='.')", environment=own)
    job.ends(0, "in its lent environment", f"in {lent}.")


@case
def launchers_span_hosts(world: World) -> None:
    """Each launch sees the files of the steps before it, and its launcher decides the number of its ranks."""
    python = real_torch(world)
    start = begin(world, python, mesh_on_hosts)
    write(world, "sub/place.sh", PLACE)
    example = copy(world, EXAMPLE)
    write(world, "all.sh", f"""
        echo once >> count
        torchrun --nproc-per-node 2 {example} --steps 20 > log
        cd sub; echo made > before; export EXPORTED=yes
        torchrun --nproc-per-node 3 --no-python sh place.sh
        echo after-*
        torchrun --nproc-per-node 2 --no-python sh -c '[ $RANK = 0 ] && exec sleep 1000' || echo survived""")
    start("--nnodes", "2", "--", "sh", "-e", "all.sh").ends(
        0, "place 1/3 1 sub yes made", "place 2/3 0 sub yes made", "after-0 after-1 after-2", "rank 1 on ben",
        "survived", guard=4 * GUARD)
    equal(read(world, "count"), "once\n", "the command's runs")
    shutil.rmtree(world.path("project/out"))  # The example would go on from its checkpoint.
    expected = losses(Job(world, None, python, "--nproc-per-node", "2", example, "--steps", "20").ends())
    expect(bool(expected), "torchrun prints losses")
    equal(losses(read(world, "log")), expected, "the losses")


@case
def commands_that_stay_apart_fail(world: World) -> None:
    """Without a launcher, with samples by the local rank, or with a launcher inside of a rank."""
    python = real_torch(world)
    start = begin(world, python)
    start("--nnodes", "2", "--", "true").ends(1, "never called a launcher")
    start("--nnodes", "2", "--", "sh", "-c", "exit 9").ends(9, "never called a launcher")
    write(world, "sample.py", """
        import os, torch
        torch.distributed.init_process_group("gloo")
        torch.utils.data.DistributedSampler(range(8), num_replicas=2, rank=int(os.environ["LOCAL_RANK"]))""")
    job = start("--nnodes", "2", "--", "sh", "-c", "torchrun --nproc-per-node 2 sample.py; true")
    job.ends(2, "DistributedSampler")
    inner = "-m torch.distributed.run --standalone --local-addr 127.0.0.1 --no-python true".split()
    Job(world, world.peer("anna"), python, "--trust", "ben", *inner).ends(2, "mycel job run --gpus N")


@case
def a_launched_script_outside_of_the_mounts_gets_a_remedy(world: World) -> None:
    """Ultralytics writes its ranks' script into the home. Python then exits without an exception."""
    start = begin(world, real_torch(world))
    script = f"{world.env['HOME']}/.config/tool/ranks.py"
    hand_over(world, world.env["HOME"])
    write(world, "tool.sh", f"mkdir -p {os.path.dirname(script)}; touch {script}; torchrun --nproc-per-node 2 {script}")
    start("--nnodes", "2", "--", "sh", "tool.sh").ends(1, "ben lacks", "--mount DIR")
    start("--nnodes", "2", "--mount", os.path.dirname(script), "--", "sh", "tool.sh").ends(0)
    start("torchrun").ends(2, "put -- before the command")


@case
def launchers_count_the_jobs_gpus(world: World) -> None:
    """Accelerate takes those of all hosts. More ranks than GPUs are refused, and fewer get a warning."""
    start = begin(world, with_fake_gpus(real_torch(world)), mesh_with_gpus)
    write(world, "add.py", r"""
        import accelerate, os, torch
        team = accelerate.Accelerator()
        total = team.reduce(torch.ones(1, device=team.device), "sum").item()
        os.write(1, f"sum {total} on {team.device}\n".encode())""")
    text = start("--gpus", "3", "--nnodes", "2", "--", "accelerate", "launch", "add.py").ends(guard=4 * GUARD)
    equal(sorted(re.findall(r"sum 3.0 on (\S+)", text)), ["cuda:0", "cuda:0", "cuda:1"], f"the ranks' GPUs in {text}")
    words = "--gpus", "2", "--nnodes", "2", "--", "torchrun", "--no-python", "--nproc-per-node"
    start(*words, "3", "true").ends(2, "asks for 3 ranks, and the job has 2 GPUs")
    start(*words, "1", "true").says("warning: the launcher asks for 1 rank", 2).ends(0)
    for host in ("anna", "ben"):
        count = "import torch; print('sees', torch.cuda.device_count())"
        start("--gpus", "1", "--host", host, "--", "python", "-c", count).ends(0, "sees 1")


@case
def a_script_that_counts_too_few_gpus_fails_its_job(world: World) -> None:
    """It exits with 0. Ranks that compute apart from each other only get a warning, also after a step without GPUs."""
    start = begin(world, with_fake_gpus(real_torch(world)), mesh_with_gpus)
    write(world, "guard.py", """
        import sys, torch
        if torch.cuda.device_count() < int(sys.argv[1]):
            sys.exit()
        torch.ones(1, device="cuda")""")
    words, launch = ("--gpus", "2", "--nnodes", "2", "--", "sh", "-ec"), "torchrun --nproc-per-node 2 guard.py"
    start(*words, f"{launch} 2").ends(1, "without using any of the job's GPUs", guard=4 * GUARD)
    start(*words, f"{launch} 2; {launch} 1").ends(0, "never called init_process_group", guard=4 * GUARD)


@case
def scripts_for_one_machine_span_hosts(world: World) -> None:
    """TRL's command counts the job's GPUs, and DDP may get the global rank. Another use of that gets a remedy."""
    start = begin(world, with_fake_gpus(real_torch(world)), mesh_with_gpus)
    words = "--gpus", "2", "--nnodes", "2", "--"
    start(*words, "trl", "sft", "--model_name_or_path", "absent").says("launching 2 ranks").process.terminate()
    write(world, "step.py", """
        import torch, torch.distributed as dist
        dist.init_process_group("nccl")
        rank = dist.get_rank()
        layer = torch.nn.Linear(1, 1, bias=False).to(rank % torch.cuda.device_count())
        model = torch.nn.parallel.DistributedDataParallel(layer, device_ids=[rank], output_device=rank)
        model(torch.full((1, 1), 2.0 + 4 * rank)).sum().backward()
        print(f"gradient {layer.weight.grad.item()}")
        dist.barrier()
        torch.cuda.set_device(rank)""")
    job = start(*words, "torchrun", "--nproc-per-node", "2", "step.py")
    job.says("gradient 4.0", 2).ends(1, "choose a GPU by LOCAL_RANK")


@case
def commands_open_only_their_gpus_at_the_starter(world: World) -> None:
    """The other GPUs' device files can't be opened."""
    if os.geteuid():
        raise Skipped("only root can make device files")
    python = stand_in(world)
    wrapper = pathlib.Path(world.binary)
    wrapper.write_text(wrapper.read_text().replace("\nexec ", f"\nexec unshare -m sh -c {shlex.quote(TWO_CARDS)} sh "))
    anna = world.founder("anna", env=gpu_variables(world, BUSES="01,02"))
    await_gpus(anna)
    probe = "for gpu in /dev/dri/*; do cat $gpu && echo opens $gpu; done; true"
    for count in (0, 1, 2):
        text = Job(world, anna, python, "--gpus", str(count), "--", "sh", "-c", probe, verb="job run").ends()
        equal(text.count("opens /dev"), count, f"the GPUs that it opens in {text}")


@case
def built_programs_bring_their_compiler(world: World) -> None:
    """A program of `mycel cc` compiles its kernel on a lender."""
    builder = os.path.abspath(world.binary)
    start = begin(world, stand_in(world))
    source = write(world, "product.cu", r"""
        #include <cstdio>
        __global__ void multiply(int *product, int factor) { *product = 6 * factor; }
        int main() {
            int *on_device, product = 0;
            cudaMalloc(&on_device, sizeof product);
            multiply<<<1, 1>>>(on_device, 7);
            cudaMemcpy(&product, on_device, sizeof product, cudaMemcpyDeviceToHost);
            printf("the product is %d\n", product);
        }""")
    subprocess.run([builder, "cc", source, "-o", source.with_suffix("")], env=world.env | {"HOME": world.folder},
                   check=True, timeout=4 * GUARD)
    start("--host", "ben", "--", "./product").ends(0, "the product is 42")
