"""Everyday scripts give what the last release gave (tests/everyday/README.md)."""
import pathlib
from collections.abc import Callable

import released_scripts
from harness import ROOT, World, case, expect
from support.fresh_system import need_sandbox

COVERS = ("python", "tools/task", "tools/kernel", "hip/user/formats", "hip/user/compiler", "hip/arrays",
          "tests/everyday")
MAIN_CASES = ()


def case_of(script: pathlib.Path) -> Callable[[World], None]:
    def compare(world: World) -> None:
        need_sandbox()
        wanted, ran = released_scripts.promised(script), released_scripts.run(world, script, ROOT)
        found = released_scripts.results(ran.stdout)
        differences = [f"{label}: {found.get(label, 'nothing')}, not {wanted.get(label, 'recorded')}" for label in sorted({*found, *wanted})
                       if found.get(label) != wanted.get(label)]
        expect(not differences and not ran.returncode, "\n".join([f"exit status {ran.returncode}", *differences, ran.stderr[-3000:]]))

    compare.__name__ = f"everyday_script_{script.stem}"
    compare.__doc__ = f"tests/everyday/{script.name} gives the last release's results."
    return compare


for each in released_scripts.scripts():
    case(case_of(each))
