"""Former names of modules, which users' pickles have. Their classes and functions keep that name as `__module__`.

An alias is the module itself, so a variable that is set under one name changes under the other. New modules need none.
"""
import importlib
import sys
from importlib.machinery import ModuleSpec
from types import FunctionType, ModuleType

ALIASES = {
    "mycel._arrays": "mycel._hip._arrays",
    "mycel._classes": "mycel._workers._classes",
    "mycel._errors": "mycel._base._errors",
    "mycel._kernels": "mycel._hip._kernels",
    "mycel._steps": "mycel._shards._steps",
    "mycel._tasks": "mycel._scheduler._tasks",
}


class _Importer:
    """Finder and loader of the aliases. It doesn't derive from importlib.abc, which is slow to import."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        return ModuleSpec(name, self) if name in ALIASES else None  # type: ignore[arg-type]

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = importlib.import_module(ALIASES[module.__name__])


_IMPORTER = _Importer()


def _rename_definitions(module: ModuleType, name: str) -> None:
    for value in vars(module).values():
        if isinstance(value, type | FunctionType) and value.__module__ == module.__name__:
            first_line = vars(value).get("__firstlineno__")
            value.__module__ = name
            if first_line:  # Python 3.13 has just deleted it, and inspect.getsource needs it
                setattr(value, "__firstlineno__", first_line)  # noqa: B010


def install() -> None:
    """Makes all aliases importable."""
    if _IMPORTER not in sys.meta_path:
        sys.meta_path.insert(0, _IMPORTER)
    for name in ALIASES:
        _rename_definitions(importlib.import_module(name), name)
