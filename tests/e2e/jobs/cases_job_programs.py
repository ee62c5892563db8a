"""Others' distributed programs run unchanged with `--per`, and give the results and files of one host."""
import hashlib
import os
import pathlib
import shutil
import subprocess
import time
from typing import NamedTuple

from harness import GUARD, ROOT, Skipped, World, case, equal, expect
from support.job_networks import Lab, find_results, open_lab
from support.rank_jobs import Job, copy, real_torch, stand_in, write

COVERS = ("python/mycel/_ranks/_network", "node/job/network", "examples/mpi")
MAIN_CASES = ()
LONG_CASES = ("lightning_starts_its_own_ranks", "nccl_bootstraps_between_hosts", "gloo_and_mpi_outlast_a_drop",
              "jax_and_dask_find_their_hosts", "mpich_runs_across_hosts", "open_mpi_5_runs_across_hosts")
HERE = pathlib.Path(__file__).parent
LIBRARIES = "network_libraries_program.py"
DISTRIBUTED = pathlib.Path(ROOT, ".cache/distributed")
DASK = f"""
    python -m distributed.cli.dask_scheduler --no-dashboard &
    for host in $(echo "$MYCEL_JOB_HOSTS" | tr , ' '); do
        ssh -f "$host" "python -m distributed.cli.dask_worker $MASTER_ADDR:8786 --no-nanny --no-dashboard"
    done
    python {LIBRARIES} compute_with_dask "$MASTER_ADDR:8786" "$NNODES"
    status=$?; kill $!; exit $status
"""


class Mpi(NamedTuple):
    launcher: str
    compiler_flags: list[str]
    job_flags: str = ""


def find_debians_mpi() -> Mpi:
    found = subprocess.run(["pkg-config", "--cflags", "--libs", "ompi-c"], capture_output=True, text=True, check=False)
    if found.returncode or not shutil.which("mpirun.openmpi"):
        raise Skipped("NO OPEN MPI HERE: ./run-tests --deep installs Debian's")
    return Mpi("mpirun.openmpi", found.stdout.split())


def find_condas_mpi(name: str) -> Mpi:
    """Only the starter has it, so the other hosts mount it."""
    top = pathlib.Path(ROOT, ".cache", name).resolve()
    if not (top / "ready").exists():
        raise Skipped(f"NO {name} HERE: ./run-tests --full fetches it from conda-forge")
    linking = [f"-L{top}/lib", "-lmpi", "-Xlinker", f"-rpath={top}/lib", "-Xlinker", "--allow-shlib-undefined"]
    return Mpi(f"{top}/bin/mpiexec", [f"-I{top}/include", *linking], f"--mount {top}:ro")


def build_mpi_program(lab: Lab, mpi: Mpi) -> None:
    subprocess.run(["cc", HERE / "network_mpi_program.c", "-o", lab.project / "program", *mpi.compiler_flags],
                   check=True)


def run_alone(lab: Lab, *command: str) -> str:
    """Returns the output of a job without --per on the starter, which is the plain command on one host."""
    return lab.start("--host anna", *command).ends(0)


def check_mpi(world: World, mpi: Mpi) -> None:
    launcher = mpi.launcher
    with open_lab(world, gpus=(1, 2, 1)) as lab:
        subprocess.run([f"{ROOT}/zig-out/bin/mycel", "cc", "-O2", f"{ROOT}/examples/mpi/strips.hip", "-o",
                        lab.project / "strips", *mpi.compiler_flags], check=True, timeout=GUARD)
        plate = lab.project / "plate.bin"
        heat = run_alone(lab, "./strips", "64", "300").splitlines()[-1]
        alone = plate.read_bytes()
        plate.unlink()
        expect(heat.startswith("heat after 300 steps") and all(alone[4 * (64 * 62 + 32):][:4]), "all rows are warm")
        shape = f"--nnodes 3 --gpus 4 --per job {mpi.job_flags}"
        text = lab.start(shape, launcher, "./strips", "64", "300").ends(0, heat)
        expect(plate.read_bytes() == alone and "warning" not in text, f"the plate of one host, after:\n{text}")

        build_mpi_program(lab, mpi)
        lab.start(shape, launcher, "./program", "turns", "200").ends(0, "RESULT 4 ranks, 0 stale")
        whole = (lab.project / "checkpoint").read_bytes()
        # The launcher's own host sends no packet before it fails.
        first_fails = '[ "${OMPI_COMM_WORLD_RANK:-$PMI_RANK}" != 0 ] && exec sleep 4; echo half > checkpoint; exit 1'
        for failing in (("./program", "fail"), ("sh", "-c", first_fails)):
            job = lab.start(shape, launcher, *failing)
            expect(job.process.wait(GUARD), job.text)
            expect("checkpoint" in job.text, f"the job names the file that it put back:\n{job.text}")
            expect((lab.project / "checkpoint").read_bytes() == whole, f"the checkpoint is back, after:\n{job.text}")


@case
def open_mpi_runs_across_hosts(world: World) -> None:
    """The example's stencil, 200 saves between barriers, and a rank that fails after half a save."""
    check_mpi(world, find_debians_mpi())


@case
def open_mpi_5_runs_across_hosts(world: World) -> None:
    """The same with its new launcher."""
    check_mpi(world, find_condas_mpi("openmpi"))


@case
def mpich_runs_across_hosts(world: World) -> None:
    """The same."""
    check_mpi(world, find_condas_mpi("mpich"))


@case
def torchrun_uses_the_real_gloo(world: World) -> None:
    """PyTorch's own launcher on each host needs no flags. None of 200 checkpoints is stale."""
    with open_lab(world, real_torch(world)) as lab:
        words = copy(world, HERE / LIBRARIES), "train_with_gloo", "200"
        alone = find_results(Job(world, None, lab.python, "--nproc-per-node=2", *words).ends(0))
        expect(alone[0].startswith("RESULT ProcessGroupGloo 2 0 stale"), alone)
        text = lab.start("--nnodes 2 --host ben,cleo --per host", "torchrun", *words).ends(0)
        equal([line.partition("] ")[2] for line in find_results(text)], alone, text)
        expect("cannot be retrieved" not in text, text)


@case
def lightning_starts_its_own_ranks(world: World) -> None:
    """With --per host. With --per gpu it takes them for Slurm's."""
    with open_lab(world, real_torch(world), gpus=(0, 1, 1)) as lab:
        words = "python", copy(world, HERE / LIBRARIES), "train_with_lightning"
        for flags, devices in (("--per host", 2), ("--gpus 2 --per gpu", 1)):
            alone = find_results(run_alone(lab, *words, str(2 * devices), "1"))
            text = lab.start(f"--nnodes 2 --host ben,cleo {flags}", *words, str(devices), "2").ends(0)
            equal([line.partition("] ")[2] for line in find_results(text)], alone, text)


@case
def jax_and_dask_find_their_hosts(world: World) -> None:
    """JAX by Slurm's variables. Dask's workers start by ssh, and choose their own addresses."""
    if not (DISTRIBUTED / "ready").exists():
        raise Skipped("NO JAX AND DASK HERE: ./run-tests --full fetches them from PyPI")
    python = stand_in(world, base=os.path.realpath(f"{ROOT}/.venv/bin/python"))
    site, = pathlib.Path(python).glob("lib/*/site-packages")
    subprocess.run(["cp", "-aT", DISTRIBUTED, site], check=True)
    with open_lab(world, python, gpus=(1, 1, 1)) as lab:
        program = copy(world, HERE / LIBRARIES)
        job = lab.start("--nnodes 3 --gpus 3 --per gpu", "python", program, "gather_with_jax", JAX_PLATFORMS="cpu")
        equal([line.partition("] ")[2] for line in find_results(job.ends(0))], ["RESULT 3 [1, 4, 9]"] * 3, job.text)
        digests = " ".join(hashlib.md5(bytes([seed]) * 3_000_000).hexdigest() for seed in range(3))
        lab.start("--nnodes 3 --per job", "sh", write(world, "dask.sh", DASK).name).ends(0, f"RESULT 3 {digests}")


@case
def nccl_bootstraps_between_hosts(world: World) -> None:
    """The real library of PyTorch chooses the device, forms its ring, and tells the hosts apart."""
    with open_lab(world, real_torch(world)) as lab:
        words = "python", copy(world, HERE / LIBRARIES), "bootstrap_nccl"
        text = lab.start("--nnodes 2 --host ben,cleo --per host", *words, NCCL_DEBUG="INFO").ends(0)
        equal(find_results(text), [f"[{name}] RESULT 2 different hosts" for name in ("ben", "cleo")], text)
        equal(text.count("Bootstrap: Using job0:198.19.253."), 2, text)


@case
def gloo_and_mpi_outlast_a_drop(world: World) -> None:
    """The cable of one host's router is out for 60 s, and no sum is wrong afterwards."""
    with open_lab(world, real_torch(world), gpus=(0, 2, 2)) as lab:
        build_mpi_program(lab, find_debians_mpi())
        shape = "--nnodes 2 --host ben,cleo --gpus 2"
        gloo = lab.start(f"{shape} --per gpu", "python", copy(world, HERE / LIBRARIES), "step_with_gloo")
        jobs = [gloo.says("is stepping"), lab.start(f"{shape} --per job", "mpirun.openmpi", "./program", "steps")]
        jobs[1].says("is stepping")
        lab.set_cable("cleo", False)
        time.sleep(60)
        lab.set_cable("cleo", True)
        lab.signal("stop")
        for job in jobs:
            equal(job.ends(0, "cleo is back", guard=3 * GUARD).count("RESULT 0 wrong"), 2, job.text)
