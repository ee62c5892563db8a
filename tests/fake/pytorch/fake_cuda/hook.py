"""The import hook that gives PyTorch its fake GPUs. A .pth file imports it, so it also works in a sandbox."""
import importlib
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


sys.meta_path.insert(0, TorchFinder())
