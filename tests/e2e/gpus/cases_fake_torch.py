"""The fake GPUs for PyTorch (tests/fake/pytorch): their guards fire, and they are the fake driver's GPUs."""
import json
import pathlib
import re
import signal
import subprocess

from harness import GUARD, World, case, equal, expect
from support.fake_torch import await_gpus, gpu_variables, mesh_with_gpus, with_fake_gpus
from support.pytorch import FOLDER
from support.rank_jobs import Job, await_mesh, lends, on_host, real_torch, write

COVERS = ("tests/fake",)
MAIN_CASES = ()
STEPS_NEEDED = {"fake_gpus_suit_pytorch_2_9": ("fetch-torch-2.9",),
                "fake_gpus_suit_pytorch_2_15": ("fetch-torch-2.15",)}
PROGRAM = pathlib.Path(__file__).with_name("fake_torch_program.py")
LISTS_GPUS = """
    import json, os, torch
    gpus = [[gpu.name, gpu.total_memory, f"{gpu.pci_domain_id:04x}:{gpu.pci_bus_id:02x}:{gpu.pci_device_id:02x}.0"]
            for gpu in map(torch.cuda.get_device_properties, range(torch.cuda.device_count()))]
    os.write(1, f"host {os.environ['GROUP_RANK']} sees {json.dumps(gpus)}\\n".encode())
"""


def check_guards(world: World, environment: str) -> None:
    python = f"{with_fake_gpus(environment)}/bin/python"
    for checks, status, text in (([], 0, "RACE: a read by aten::neg on the default stream of GPU 0"),
                                 (["host_access"], -signal.SIGSEGV, "in host_access"),
                                 (["real_kernel"], -signal.SIGABRT, "a real kernel was launched")):
        done = subprocess.run([python, PROGRAM, *checks], env=world.env | {"OMP_NUM_THREADS": "1"}, cwd=world.folder,
                              capture_output=True, text=True, timeout=GUARD, check=False)
        expect(done.returncode == status and text in done.stderr,
               f"{checks} in {environment} ends with {done.returncode}: {done.stderr[-3000:]}")


@case
def fake_gpus_catch_pytorchs_misuse(world: World) -> None:
    """The numbers are the CPU's, and time is simulated. Races, the host's access and real kernels don't pass."""
    check_guards(world, FOLDER)


@case
def fake_gpus_suit_pytorch_2_9(world: World) -> None:
    """The same with an older PyTorch, which is built for CUDA 12."""
    check_guards(world, f"{FOLDER}-2.9")


@case
def fake_gpus_suit_pytorch_2_15(world: World) -> None:
    """The same with the one before the newest."""
    check_guards(world, f"{FOLDER}-2.15")


@case
def pytorch_sees_the_fake_gpus_that_a_peer_lends(world: World) -> None:
    """Anna has the usual two. Ben has three others, and lends the first and the last."""
    python = with_fake_gpus(real_torch(world))
    anna, ben = mesh_with_gpus(world, 2, python)
    ben.run("down")
    on_host(world, "ben", "up", "--detach", "--cpus=2", "--lend-gpu", "--gpus=nvidia:0,nvidia:2", *lends(python),
            **gpu_variables(world, DEVICES="3", BUSES="21,41,c1", MEMORY=str(3 << 30)))
    await_gpus(ben)
    await_mesh([anna, ben])
    said = Job(world, anna, python, "--trust=ben", write(world, "gpus.py", LISTS_GPUS).name).ends()
    seen = {int(host): json.loads(gpus) for host, gpus in re.findall(r"host (\d) sees (.*)", said)}
    for host, (peer, names) in enumerate(((anna, ("nvidia:0", "nvidia:1")), (ben, ("nvidia:0", "nvidia:2")))):
        lent = [[gpu["model"], gpu["memory_bytes"], gpu["pci"]]
                for gpu in peer.json("hw")["devices"] if gpu["name"] in names]
        equal(seen.get(host), lent, f"the GPUs of host {host} after:\n{said}\n")
