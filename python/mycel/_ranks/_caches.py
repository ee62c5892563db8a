"""The caches that a job's hosts fill for themselves. Their files don't come back, and their absence isn't reported.

A folder belongs here only if its program refills it, and no user keeps results there.
"""
import os
from collections.abc import Mapping

HUB_VARIABLES = ("HF_HUB_CACHE", "HF_DATASETS_CACHE", "HF_MODULES_CACHE")
IN_HOME = (".triton", ".nv", ".cupy", ".config/miopen", ".npm", ".conda/pkgs", ".conda/environments.txt",
           ".mamba/pkgs", ".local/state/mycel")  # A program of `mycel cc` looks for a peer there.
# Shells, editors and notebooks keep their state there. Their settings in the user's home aren't missed, either.
INTERACTIVE = (".bashrc", ".bash_history", ".zshenv", ".zshrc", ".zcompdump", ".inputrc", ".terminfo", ".lesshst",
               ".local/state/lesshst", ".viminfo", ".python_history", ".ipython", ".jupyter/lab", ".jupyter/migrated",
               ".local/share/jupyter/runtime", ".local/share/jupyter/nbsignatures.db",
               ".local/share/jupyter/notebook_secret", ".local/share/fish", ".config/fish", ".config/procps",
               ".wget-hsts", ".vscode", ".vscode-server", ".vscode-server-insiders", ".vscodium-server",
               ".cursor-server")
IN_CACHE_FOLDER = ("pip", "uv", "conda", "mamba", "ccache", "go-build", "fontconfig", "matplotlib", "mesa_shader_cache",
                   "miopen", "comgr", "torch/kernels", "torch_extensions", "huggingface/xet", "mycel", "fish", "jedi",
                   "Microsoft")
BYTECODE = "__pycache__"


def list_folders(variables: Mapping[str, str]) -> list[str]:
    """Returns their absolute paths. `variables` are the starter's, from `variables` in _launch_hub.py."""
    home = variables["HOME"]
    folders = ["/var/cache", *(variables[name] for name in HUB_VARIABLES)]
    folders += [f"{home}/{name}" for name in IN_HOME + INTERACTIVE]
    for cache in {variables["XDG_CACHE_HOME"], f"{home}/.cache"}:
        folders += [f"{cache}/{name}" for name in IN_CACHE_FOLDER]
    return folders + [os.path.realpath(folder) for folder in folders]
