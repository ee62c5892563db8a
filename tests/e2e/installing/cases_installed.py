"""An installed mycel without its clone: the README's examples, a C program, and the advice for missing parts."""
import copy
import glob
import os
import re
import subprocess
import sys
from pathlib import Path

from harness import GUARD, ROOT, World, c_compiler, case, equal, expect
from support.fresh_system import need_sandbox
from support.network.ssh_hosts import ssh_hosts
from support.wheel import TOOLS, install, run

COVERS = ("build/package", "hip/user/compiler/toolchain.c", "python/mycel/_base/_advice.py", "tests/installed-examples", "tools/cluster/program_archive.c")
MAIN_CASES = ()
GATE_CASES = ("an_installation_is_complete_and_can_be_removed",)
LONG_CASES = ("examples_from_a_wheel",)
KERNEL = ("kernel", "run", "examples/kernels/primes.hip", "--over", "1000", "count=sum:1")


def install_build(world: World) -> World:
    """As `./quickstart --install` does for a user. Returns the world of the installed program."""
    installed = copy.copy(world)
    installed.binary = world.path(".local/bin/mycel")
    installed.env = world.env | {"PATH": f"{world.path('.local/bin')}:/usr/bin:/bin"}
    run(installed, f"{ROOT}/build/package/install_build.sh", world.binary, world.path(".local"))
    return installed


def build_example(installed: World) -> None:
    """The manual's whole program. The system's linker links it."""
    installed.run("cc", "-O2", "examples/kernels/plate.cu", "-o", "plate", env={"PATH": "/usr/bin:/bin"}, guard=10 * GUARD).good()
    expect("is the same" in run(installed, "./plate", "64", "3"), "the example's plate")


def run_examples(world: World, **env: str) -> None:
    run(world, f"{ROOT}/tests/installed-examples", "--copy", "pages")
    run(world, "pages/tests/installed-examples", **env)


def wheel_of_build(world: World) -> str:
    return world.path(run(world, f"{ROOT}/.venv/bin/python", f"{ROOT}/python/wheel_builder.py", str(Path(world.binary).resolve().parents[1]), ".").strip())


@case
def an_installation_is_complete_and_can_be_removed(world: World) -> None:
    """It has a compiler, the examples, the Python package with cloudpickle, and a library that C programs find."""
    prefix = Path(world.path(".local"))
    (prefix / "include").mkdir(parents=True)
    installed = install_build(world)
    expect("count = 168" in installed.run(*KERNEL, "--here", env={"PATH": "/nowhere"}).good().out, "the kernel's result")
    build_example(installed)
    files = run(installed, "python3", "-c", "import cloudpickle, mycel; print(cloudpickle.__file__, mycel.__file__)").split()
    expect(all(file.startswith(str(prefix)) for file in files), files)
    source = world.file("one.c", "#include <mycel.h>\nint main(void) { return !mycel_explain(); }\n")
    flags = run(world, "pkg-config", "--cflags", "--libs", "mycel", PKG_CONFIG_PATH=f"{prefix}/lib/pkgconfig").split()
    run(world, *c_compiler(), source, *flags, "-o", "one")
    run(world, "./one", LD_LIBRARY_PATH="")

    installed.run("init", "garden").good()
    run(installed, "sh", f"{prefix}/lib/mycel/install.sh", "--undo")
    equal(sorted(os.listdir(prefix)), ["include", "state"], "the folders that are left")
    expect((prefix / "state/mycel/key").exists(), "the home is gone")


@case
def a_missing_compiler_is_named(world: World) -> None:
    """By `doctor` and by `kernel run`. mycel finds one where their advice puts it, and in a wheel's environment that isn't active."""
    bare = copy.copy(world)
    bare.binary = install(world, wheel_of_build(world), "--no-index") + "/mycel"
    bare.env = world.env | {"PATH": "/nowhere"}

    def remedies() -> list[str]:
        return [line["remedy"] for line in bare.run("doctor", "--json").json["checks"] if line["trouble"] == "compiler-none"]

    version = run(world, f"{ROOT}/zig.sh", "version").strip()
    targets = re.findall(rf"pip install --target ~/(\S+) ziglang=={version}", bare.run("doctor").out)
    expect(targets and remedies(), "doctor doesn't advise the build's own Zig, on one line")
    expect(targets[0] in bare.run(*KERNEL, "--here").good(2).err, "`kernel run` advises otherwise")
    zig = run(world, f"{TOOLS}/python", "-c", "import ziglang; print(ziglang.__path__[0])").strip()
    for folder in (world.path(targets[0]), *glob.glob(world.path("installed/lib/*/site-packages"))):
        os.makedirs(folder, exist_ok=True)
        os.symlink(zig, f"{folder}/ziglang")
        equal(remedies(), [], f"remedies with a compiler in {folder}")
        if "site-packages" in folder:
            build_example(bare)
        os.remove(f"{folder}/ziglang")

    python = world.path("installed/bin/python")
    said = subprocess.run([python, "-c", "from mycel._hip import _kernels; _kernels._numpy()"], env={},
                          capture_output=True, text=True, check=False).stderr
    expect(f"{python} -m ensurepip && {python} -m pip install numpy" in said, said)


@case
def examples_after_installing(world: World) -> None:
    """The examples of the README and of the main pages run as printed. A peer goes on running kernels when its program is installed again."""
    need_sandbox()
    installed = install_build(world)
    peer = installed.founder()
    peer.run("lend", "tasks")
    install_build(world)
    expect("count = 168" in peer.run(*KERNEL).out, "the kernel's result")
    run_examples(installed, PYTHONPATH=f"{ROOT}/.cache/numpy")


@case
def examples_from_a_wheel(world: World) -> None:
    """The same from the wheel with its extra, whose packages pip fetches."""
    need_sandbox()
    run(world, sys.executable, "-m", "venv", "venv")
    run(world, "venv/bin/pip", "install", "-q", f"{wheel_of_build(world)}[kernel]", HOME=os.path.expanduser("~"))
    run_examples(world, PATH=f"{world.path('venv/bin')}:/usr/bin:/bin")


@case
def a_cluster_host_gets_the_installed_parts(world: World) -> None:
    """`cluster up` passes on the Python package with cloudpickle, and the example kernels."""
    with ssh_hosts(world, 1) as hosts:
        hosts.boot("n1")
        hosts.on_head(install_build(world).binary, "cluster", "up", "lab", "n1", "--timeout", f"{GUARD}s").good()
        files = hosts.on_head("ssh", "n1", "python3", stdin="import cloudpickle, mycel; print(cloudpickle.__file__, mycel.__file__)").good().out
        equal(files.count("/.programs/"), 2, f"copied packages among {files}")
        listed = hosts.on_head("ssh", "n1", f"cd {os.path.dirname(files.split()[1])} && find * -name '*.py'").good().out
        modules = glob.glob("**/*.py", root_dir=f"{ROOT}/python/mycel", recursive=True)
        equal(sorted(set(modules) - set(listed.split())), [], "modules that the host lacks")
        hosts.on_head("ssh", "n1", "ls .local/state/mycel-clusters/*/.programs/*/share/mycel/examples/kernels/primes.hip").good()
