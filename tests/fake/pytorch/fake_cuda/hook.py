"""The import hook that gives PyTorch its fake GPUs. A .pth file imports it, so it also works in a sandbox."""
import importlib
import os
import sys
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType


class TorchLoader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        importlib.import_module("fake_cuda.runtime")
        super().exec_module(module)
        importlib.import_module("fake_cuda.operators").install()


class TorchFinder:
    def find_spec(self, name: str, path: list[str] | None = None,
                  target: ModuleType | None = None) -> ModuleSpec | None:
        if name != "torch":
            return None
        spec = PathFinder.find_spec(name, path, target)
        if spec and spec.origin:
            spec.loader = TorchLoader(name, spec.origin)
        return spec


def _show_driver_file() -> None:
    """A test can't create this file, by which programs learn of NVIDIA's driver without importing PyTorch."""
    exists = os.path.exists
    os.path.exists = lambda path: path == "/dev/nvidiactl" or exists(path)


sys.meta_path.insert(0, TorchFinder())
if "MYCEL_FAKE_NVIDIACTL" in os.environ:
    _show_driver_file()
