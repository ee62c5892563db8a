"""An agent's part of a batch script's job: Slurm's variables, and the folder with the stand-ins for its programs."""
import json
import os
import pathlib
import shlex
import shutil
import socket
import sys
from typing import Any

from mycel._ranks import _start
from mycel._ranks._batch._programs import PROGRAMS, SETTINGS
from mycel._ranks._batch._srun import divide_tasks

MODULE_PROGRAMS = ("module", "ml")


def _describe_hosts(hosts: list[str], index: int, gpus: list[int], cpus: list[int], tasks: int) -> dict[str, str]:
    shares = divide_tasks(tasks or len(hosts), len(hosts))
    variables: dict[str, object] = {
        "SLURM_NNODES": len(hosts), "SLURM_JOB_NUM_NODES": len(hosts), "SLURMD_NODENAME": hosts[index],
        "SLURM_NODELIST": ",".join(hosts), "SLURM_JOB_NODELIST": ",".join(hosts), "SLURM_NODEID": index,
        "SLURM_PROCID": 0, "SLURM_LOCALID": 0, "SLURM_TASKS_PER_NODE": ",".join(map(str, shares)),
        "SLURM_CPUS_ON_NODE": cpus[index], "SLURM_JOB_CPUS_PER_NODE": ",".join(map(str, cpus[:len(hosts)]))}
    if tasks:
        variables["SLURM_NTASKS_PER_NODE"] = shares[0]
    if gpus[index]:
        variables |= {"SLURM_GPUS_ON_NODE": gpus[index], "SLURM_GPUS_PER_NODE": gpus[index],
                      "SLURM_JOB_GPUS": ",".join(map(str, range(gpus[index])))}
    # MPI's launchers take their hosts from these variables, and would then call `srun` with their daemons.
    variables |= {"OMPI_MCA_plm": "^slurm", "PRTE_MCA_plm": "^slurm",
                  "HYDRA_LAUNCHER": os.environ.get("HYDRA_LAUNCHER", "fork")}
    return {name: str(value) for name, value in variables.items()}


def _provide_programs(folder: pathlib.Path) -> None:
    """Puts the stand-ins on PATH. Bash gets them as functions, too, since `bash -l` replaces PATH.

    A host's own `module` stays: it is a function, or becomes one when the script reads its profile.
    """
    shell = shutil.which("bash") or "/bin/sh"  # Dash would drop the functions from the environment.
    for name in PROGRAMS:
        program = folder / "bin" / name
        words = [sys.executable, "-IS", _start.__file__, "batch", str(folder), name]
        program.write_text(f'#!{shell}\nexec {shlex.join(words)} "$@"\n')
        program.chmod(0o755)
        if name not in MODULE_PROGRAMS or f"BASH_FUNC_{name}%%" not in os.environ:
            os.environ[f"BASH_FUNC_{name}%%"] = f'() {{ {shlex.quote(str(program))} "$@"\n}}'
    os.environ["PATH"] = f"{folder}/bin:{os.environ.get('PATH', os.defpath)}"


def provide(scratch: str, settings: dict[str, Any], index: int, gpus: list[int], cpus: list[int],
            variables: dict[str, str], given: dict[str, str]) -> None:
    """Prepares all later processes of this agent. The variables of --env are `given`, and win.

    Without the job's network, the script can reach only its own host, so that is all that it is told of.
    """
    folder = pathlib.Path(scratch, "batch")
    (folder / "bin").mkdir(parents=True)
    has_network = len(gpus) > 1 and "MYCEL_JOB_HOSTS" in os.environ
    hosts = os.environ["MYCEL_JOB_HOSTS"].split(",") if has_network else [socket.gethostname()]
    if index >= len(hosts):
        return
    for name in [name for name in os.environ if name.startswith("SLURM_")]:  # of a real job around the starter
        del os.environ[name]
    os.environ.update(variables | _describe_hosts(hosts, index, gpus, cpus, int(variables.get("SLURM_NTASKS", 0))))
    if has_network and "SLURM_NTASKS" in variables:  # MPICH counts its ranks by this file, and Open MPI by variables.
        shares = zip(hosts, os.environ["SLURM_TASKS_PER_NODE"].split(","), strict=True)
        (folder / "machinefile").write_text("".join(f"{host}:{tasks}\n" for host, tasks in shares))
        os.environ["HYDRA_HOST_FILE"] = given.get("HYDRA_HOST_FILE", f"{folder}/machinefile")
    (folder / "tmp").mkdir()
    os.environ["SLURM_TMPDIR"] = f"{folder}/tmp"  # Many clusters add it, and their scripts copy data there.
    os.environ.update({name: value for name, value in given.items() if name.startswith("SLURM")})
    _provide_programs(folder)
    network_programs = pathlib.Path(scratch, "network/bin")
    if network_programs.is_dir():  # The server of `ssh` has started with this folder on its PATH.
        (network_programs / "srun").symlink_to(folder / "bin/srun")
    own = {"agent": f"{scratch}/agent", "hosts": hosts, "index": index}
    (folder / SETTINGS).write_text(json.dumps(settings | own))
