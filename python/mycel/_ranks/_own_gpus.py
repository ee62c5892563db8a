"""The GPUs of a command on the starter's own machine. It keeps all its user's rights, but can't open the other GPUs."""
import os
import shutil
import subprocess

from mycel._mesh import Mesh
from mycel._scripts._launch import say

VISIBILITY = ("CUDA_VISIBLE_DEVICES", "HIP_VISIBLE_DEVICES", "ROCR_VISIBLE_DEVICES", "GPU_DEVICE_ORDINAL",
              "CUDA_DEVICE_ORDER")


def _hide(nodes: list[str]) -> list[str]:
    """Returns the words that run a program without these device files. Empty: no sandbox is needed, or allowed."""
    if not nodes:
        return []
    words = ["bwrap", "--dev-bind", "/", "/"]
    for node in nodes:
        words += ["--ro-bind", os.devnull, node]  # mounted without devices, so opening it fails
    if not shutil.which("bwrap") or subprocess.run([*words, "true"], capture_output=True, check=False).returncode:
        say("note: this machine allows no sandbox, so only variables keep the command off its other GPUs")
        return []
    return words


def confine(home: str) -> tuple[list[str], dict[str, str]]:
    """Returns the words to put before the agent's own, and its variables. `home` has the job's socket of the peer."""
    with Mesh(home) as mesh:
        gpus = mesh.command("ranks_bind", describe=True)["gpus"]
    words = _hide(gpus["other_nodes"])
    variables = {name: value for name, value in os.environ.items() if name not in VISIBILITY}
    # Drivers number only the GPUs that they can open.
    settings = gpus["with_nodes_hidden"] if words else gpus["with_all_nodes"]
    for setting in settings:
        name, _, value = setting.partition("=")
        if name in VISIBILITY:
            variables[name] = value
    return words, variables
