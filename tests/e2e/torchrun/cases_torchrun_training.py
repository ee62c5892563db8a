"""`mycel torchrun` with real PyTorch."""
import pathlib
import re
import shutil

from harness import World, case, equal, expect, until
from support.network.homes import internet
from support.rank_jobs import EXAMPLE, Job, await_mesh, copy, lends, losses, mesh, mesh_on_hosts, real_torch, write

COVERS = ("node/job", "python/mycel/_ranks", "python/mycel/torch/_backend", "examples/ranks")
MAIN_CASES = ()
GATE_CASES = ("two_hosts_train_as_torchrun_does",)
LONG_CASES = ("four_ranks_have_the_same_bits_anywhere", "a_slow_job_names_its_cause")


@case
def two_hosts_train_as_torchrun_does(world: World) -> None:
    """A sum of two has one rounding, so the losses are equal. Both ranks go on from rank 0's checkpoint."""
    python = real_torch(world)
    anna, _ = mesh_on_hosts(world, 2, python)
    name = copy(world, EXAMPLE)
    wanted = losses(Job(world, None, python, "--nproc-per-node=2", name, "--steps=100", "--out=real").ends())
    texts = [Job(world, anna, python, "--trust=ben", "--output=out", name, f"--steps={steps}").ends(0, "rank 1 on ben")
             for steps in (50, 100)]
    equal(losses("".join(texts)), wanted, "the losses")
    expect(len(wanted) == 2 and "warning" not in "".join(texts), "".join(texts))


@case
def only_the_first_failure_is_shown(world: World) -> None:
    """Also if the script prints its own errors. On one machine it keeps its own backend."""
    python = real_torch(world)
    anna, _ = mesh(world, 2, python)
    write(world, "fails.py", """
        import os, sys, traceback, torch, torch.distributed as dist
        dist.init_process_group("gloo")
        sys.stdout.write(f"backend {type(dist.group.WORLD._get_backend(torch.device('cpu'))).__name__}\\n")
        dist.barrier()
        if sys.argv[1:] and dist.get_rank():
            try:
                raise ValueError("the real cause")
            finally:
                dist.destroy_process_group()
        try:
            dist.all_reduce(torch.ones(1))
        except Exception:
            traceback.print_exc()
        dist.destroy_process_group()""")
    text = Job(world, anna, python, "--trust=ben", "fails.py", "now").ends(1, "rank 1 on ben has failed", "real cause")
    expect(text.count("Traceback") == 1 and f'"{world.path("project/fails.py")}", line 8' in text, text)
    text = Job(world, anna, python, "--standalone", "--nproc-per-node=2", "fails.py").ends(0, "ProcessGroupGloo")
    expect("warning" not in text, text)


@case
def a_sharded_checkpoint_loads_on_the_starter(world: World) -> None:
    """FSDP2 on two members, in a script that names NCCL and a port."""
    python = real_torch(world)
    anna, _ = mesh(world, 2, python)
    name = copy(world, pathlib.Path(__file__).with_name("sharded_program.py"))
    text = Job(world, anna, python, "--trust=ben", "--output=out", name, "train", "3", "64").ends(0, "by gloo")
    text += Job(world, anna, python, "--standalone", name, "load", "3", "64").ends()
    found = re.findall(r"weights (\w+)", text)
    equal(found, found[:1] * 3, "the weights of both ranks, and the loaded ones")


@case
def a_trainer_reloads_its_best_model_everywhere(world: World) -> None:
    """Without --output it is refused."""
    python = real_torch(world)
    anna, _ = mesh(world, 2, python)
    write(world, "best.py", """
        import sys, torch, transformers
        transformers.set_seed(0)
        model = transformers.BertForSequenceClassification(transformers.BertConfig(
            vocab_size=2, hidden_size=8, num_hidden_layers=1, num_attention_heads=1, intermediate_size=8))
        rows = [[{"input_ids": [0, 1], "labels": label}] * 16 for label in (0, 1)]  # so the first model is the best
        settings = transformers.TrainingArguments("out", learning_rate=0.1, eval_strategy="epoch", save_total_limit=1,
                                                  save_strategy="epoch", load_best_model_at_end=True, disable_tqdm=True)
        trainer = transformers.Trainer(model, settings, train_dataset=rows[0], eval_dataset=rows[1])
        trainer.train()
        sys.stdout.write(f"best {trainer.state.best_model_checkpoint} {model.classifier.bias.tolist()}\\n")""")
    Job(world, anna, python, "--trust=ben", "--max-restarts=1", "best.py").ends(2, "add --output out")
    text = Job(world, anna, python, "--trust=ben", "--output=out", "best.py").ends(0, "best out/checkpoint-1 ")
    found = re.findall("best out/.*", text)
    equal(found, found[:1] * 2, "the ranks' models")


@case
def a_time_limit_counts_only_late_ranks(world: World) -> None:
    """A file and a tensor each need longer than the limit to travel. A rank that ends early is named."""
    python = real_torch(world)
    anna, _ = mesh_on_hosts(world, 2, python, limits=("--rate", "10mbit"))
    write(world, "limits.py", """
        import datetime, os, pathlib, torch, torch.distributed as dist
        LIMIT, BYTES = datetime.timedelta(seconds=10), 18_000_000
        dist.init_process_group("gloo")
        data, tensor = os.urandom(BYTES), torch.randint(1 << 62, (BYTES // 8,))
        dist.barrier()
        dist.set_timeout(LIMIT)
        if dist.get_rank():
            pathlib.Path("out/large").write_bytes(data)
        dist.monitored_barrier(timeout=LIMIT)
        dist.broadcast(tensor, 0)
        dist.set_timeout(100 * LIMIT)
        dist.barrier()
        if not dist.get_rank():
            print("has", os.path.getsize("out/large"))
            dist.all_reduce(torch.ones(1), async_op=True).get_future().wait()""")
    Job(world, anna, python, "--trust=ben", "--output=out", "limits.py").ends(1, "has 18000000", "rank 1 had already")


@case
def a_slow_job_names_its_cause(world: World) -> None:
    """The network, a slow rank, and a rank that never comes."""
    python = real_torch(world)
    anna, _ = mesh_on_hosts(world, 2, python, limits=("--rate", "10mbit"))
    write(world, "slow.py", """
        import os, signal, sys, time, torch, torch.distributed as dist
        dist.init_process_group()
        while not (dist.get_rank() and os.path.exists("out/hang")):
            time.sleep(float(sys.argv[1]) * dist.get_rank())
            dist.all_reduce(torch.zeros(int(sys.argv[2])).normal_())
        signal.pause()""")
    job = Job(world, anna, python, "--trust=ben", "slow.py", "0", "200000").says("mostly waits for the network")
    job.process.terminate()
    job = Job(world, anna, python, "--trust=ben", "--output=out", "slow.py", "1", "1")
    job.says("mostly waits for rank 1 on ben")
    write(world, "out/hang", "")
    job.says("s in all_reduce for rank 1 on ben")
    equal(job.text.count("mostly waits"), 1, "notices")


@case
def four_ranks_have_the_same_bits_anywhere(world: World) -> None:
    """On four hosts, on two, and behind two routers that need a relay."""
    python = real_torch(world)
    name, checkpoints = copy(world, EXAMPLE), set()

    def train(starter: str, *flags: str) -> None:
        Job(world, world.peer(starter), python, *flags, "--output=out", name, "--steps=20").ends(0, "4 ranks on")
        checkpoints.add(pathlib.Path(world.path("project/out/checkpoint.pt")).read_bytes())
        shutil.rmtree(world.path("project/out"))

    mesh_on_hosts(world, 4, python)
    train("anna", "--trust=ben,cleo,dora")
    train("anna", "--trust=ben", "--nproc-per-node=2")
    with internet(world) as net:
        net.public("relay", 10)
        net.home("left", 1, "symmetric")
        net.home("right", 2, "symmetric")
        relay = net.found("relay")
        await_mesh([net.join("left1", relay), net.join("right1", relay, *lends(python))])
        until(lambda: world.peer("left1").states().get("right1") == "alive", "the homes know each other")
        train("left1", "--trust=right1", "--nproc-per-node=2")
    equal(len(checkpoints), 1, "different checkpoints")
