"""Changes to Hugging Face's libraries in a script that the mesh has started. It has no network and no token, and nobody reads its files.

Each module is changed as soon as it is imported, so before the script builds its trainer.
"""
import functools
import importlib.abc
import importlib.machinery
import os
import sys
from collections.abc import Callable, Mapping, Sequence
from types import ModuleType
from typing import Any

Change = Callable[[ModuleType], None]
Locate = Callable[[str], str]  # the place of one of the starter's paths

VARIABLES = {"HF_HUB_OFFLINE": "1", "HF_DATASETS_OFFLINE": "1", "HF_EVALUATE_OFFLINE": "1", "HF_HUB_DISABLE_TELEMETRY": "1",
             "HF_HUB_DISABLE_PROGRESS_BARS": "1", "HF_DATASETS_DISABLE_PROGRESS_BARS": "1", "TQDM_DISABLE": "1", "WANDB_MODE": "disabled"}
TURNED_OFF = {"push_to_hub": False, "report_to": "none", "eval_strategy": "no", "eval_on_start": False, "save_strategy": "no",
              "resume_from_checkpoint": None, "disable_tqdm": True}
WITHOUT_CARD = {"use_cpu": True, "tf32": None}


def _change_arguments(module: Any, locate: Locate) -> None:
    original = module.TrainingArguments.__post_init__

    @functools.wraps(original)
    def complete(self: Any) -> None:
        has_card = importlib.import_module("torch").cuda.is_available()
        for name, value in (TURNED_OFF if has_card else TURNED_OFF | WITHOUT_CARD).items():
            setattr(self, name, value)
        if has_card and self.tf32 and not module.is_torch_tf32_available():
            self.tf32 = None  # Transformers refuses it on AMD's GPUs, and on NVIDIA's before Ampere.
        if self.output_dir:
            self.output_dir = locate(os.fspath(self.output_dir))
        original(self)
    module.TrainingArguments.__post_init__ = complete


def _change_login(module: Any, _locate: Locate) -> None:
    module.login = lambda *_, **__: None


def _change_cache(name: str, module: Any, locate: Locate) -> None:
    """The function of that name finds an absolute `cache_dir=` among the sent files."""
    if not (original := getattr(module, name, None)):
        return

    @functools.wraps(original)
    def load(*arguments: Any, **named: Any) -> Any:
        if named.get("cache_dir"):
            named["cache_dir"] = locate(os.fspath(named["cache_dir"]))
        return original(*arguments, **named)
    setattr(module, name, load)


CHANGES: dict[str, Callable[[Any, Locate], None]] = {
    "transformers.training_args": _change_arguments,
    "huggingface_hub._login": _change_login,
    "huggingface_hub.file_download": functools.partial(_change_cache, "hf_hub_download"),
    "huggingface_hub._snapshot_download": functools.partial(_change_cache, "snapshot_download"),
    "transformers.utils.hub": functools.partial(_change_cache, "cached_files"),
    "datasets.load": functools.partial(_change_cache, "load_dataset_builder"),
    "evaluate.loading": functools.partial(_change_cache, "load"),
}


class _Loader(importlib.machinery.SourceFileLoader):
    def __init__(self, name: str, path: str, change: Change) -> None:
        super().__init__(name, path)
        self._change = change

    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        self._change(module)


class _Finder(importlib.abc.MetaPathFinder):
    def __init__(self, changes: Mapping[str, Change]) -> None:
        self._changes = changes

    def find_spec(self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None) -> importlib.machinery.ModuleSpec | None:
        spec = importlib.machinery.PathFinder.find_spec(fullname, path, target) if fullname in self._changes else None
        if spec and spec.origin:
            spec.loader = _Loader(fullname, spec.origin, self._changes[fullname])
        return spec


def change_on_import(changes: Mapping[str, Change]) -> None:
    sys.meta_path.insert(0, _Finder(changes))


def adapt(locate: Locate) -> None:
    os.environ.update(VARIABLES)
    change_on_import(dict.fromkeys(CHANGES, lambda module: CHANGES[module.__name__](module, locate)))
