"""Everyday scripts give what the releases gave (tests/everyday/README.md), and programs that a release built keep running."""
import lzma
import os
import pathlib
import platform
import re
from collections.abc import Callable

import released_scripts
from harness import ROOT, Skipped, World, case, equal, expect
from support.fresh_system import need_sandbox
from support.kernels.cc import start, toolkit
from support.releases import PRINTED, PROGRAMS
from support.tasks import lenders

COVERS = ("python", "tools/task", "tools/kernel", "hip/user", "hip/arrays", "tests/everyday", "tests/fixtures/programs")
MAIN_CASES = ()
GATE_CASES = ("a_program_built_by_1_7_runs",)


def run_built_programs(world: World, version: str) -> None:
    if platform.machine() != "x86_64":
        raise Skipped("this CPU lacks avx2, and the released program is for x86-64")
    built = {packed.stem: lzma.decompress(packed.read_bytes()) for packed in (PROGRAMS / version).iterdir()}
    if "shared" in built:  # it names the runtime in its toolkit's folder, which an upgrade fills anew
        (path,) = set(re.findall(rb"/mnt/[^\0]*/libmycel-runtime\.so", built["shared"]))
        built["shared"] = built["shared"].replace(path, b"./runtime.so".ljust(len(path), b"\0"))
        os.symlink(f"{toolkit(world)[0]}/lib/libmycel-runtime.so", world.path("runtime.so"))
    for name, data in built.items():
        os.chmod(world.file(name, data), 0o755)
    start(world, world.binary, "cc", "program.o", "-o", "linked")
    first, _ = lenders(world, 3)
    for program in sorted({*built, "linked"} - {"program.o"}):
        on_mesh = {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home}
        for env in ({}, on_mesh, on_mesh | {"MYCEL_SPREAD": "2"}):
            equal(start(world, f"./{program}", MYCEL_PROGRAM=world.binary, **env).stdout, PRINTED, f"the output of {program} with {env}")


@case
def a_program_built_by_1_7_runs(world: World) -> None:
    """Linked with that release's library, with today's, and with its toolkit's shared runtime, which is now today's."""
    run_built_programs(world, "1.7")


@case
def a_program_built_by_1_6_runs(world: World) -> None:
    """Linked with that release's library, with today's, and with its toolkit's shared runtime, which is now today's."""
    run_built_programs(world, "1.6")


@case
def a_program_built_by_1_5_runs(world: World) -> None:
    """Linked with that release's library, with today's, and with its toolkit's shared runtime, which is now today's."""
    run_built_programs(world, "1.5")


@case
def a_program_built_by_1_4_runs(world: World) -> None:
    """Linked with that release's library, with today's, and with its toolkit's shared runtime, which is now today's."""
    run_built_programs(world, "1.4")


@case
def a_program_built_by_1_3_runs(world: World) -> None:
    """Linked with that release's library, and with today's. Today's mycel compiles its kernels, and today's members run them."""
    run_built_programs(world, "1.3")


def case_of(script: pathlib.Path) -> Callable[[World], None]:
    def compare(world: World) -> None:
        need_sandbox()
        wanted, ran = released_scripts.promised(script), released_scripts.run(world, script, ROOT)
        found = released_scripts.results(ran.stdout)
        differences = [f"{label}: {found.get(label, 'nothing')}, not {wanted.get(label, 'recorded')}" for label in sorted({*found, *wanted})
                       if found.get(label) != wanted.get(label)]
        expect(not differences and not ran.returncode, "\n".join([f"exit status {ran.returncode}", *differences, ran.stderr[-3000:]]))

    compare.__name__, compare.__doc__ = f"everyday_script_{script.stem}", f"tests/everyday/{script.name} gives the releases' results."
    return compare


for each in released_scripts.scripts():
    case(case_of(each))
