"""The Python package as others install it: from a wheel that holds the program, and from the address of a git repository."""
import email
import json
import os
import subprocess
import zipfile

from harness import ROOT, Skipped, World, case, equal, expect
from support.wheel import TOOLS, install, run

COVERS = ("python",)
GATE_CASES = ("pips_build_finds_the_headers",)
LONG_CASES = ("a_wheel_is_manylinux_only_if_it_is",)
PROGRAM = """
import mycel
mesh = mycel.connect()
names: list[str] = [member.name for member in mesh.members()]
mesh.put("greeting", b"hello")
print(names, bytes(mesh.get("greeting")), *mesh.map(abs, [-2, -3], chunk=2))
"""


@case
def package_from_a_wheel(world: World) -> None:
    """`pip install` of the wheel brings the program, the library and type hints; nothing else of mycel need be there."""
    if not os.access(f"{TOOLS}/python", os.X_OK):
        raise Skipped("no .venv here: the wheel is NOT checked")
    prefix = os.path.dirname(os.path.dirname(os.path.realpath(world.binary)))
    wheel = run(world, f"{ROOT}/.venv/bin/python", f"{ROOT}/python/wheel_builder.py", prefix, world.folder).strip()
    expect("-py3-none-linux_" in wheel, f"{wheel} claims to run anywhere, but its program needs this machine's libraries")
    with zipfile.ZipFile(world.path(wheel)) as file:
        expect({"mycel/py.typed", "mycel/libmycel.so.1", "mycel/torch/diloco.py"} <= set(file.namelist()), file.namelist())
        about = "-".join(wheel.split("-")[:2]) + ".dist-info"
        expect(b"Apache License" in file.read(f"{about}/licenses/LICENSE"), "its licence")
        metadata = email.message_from_bytes(file.read(f"{about}/METADATA"))
        equal((metadata["License-File"], metadata["Description-Content-Type"]), ("LICENSE", "text/markdown"), "what an index shows")
    place = install(world, world.path(wheel), "--no-index")
    version = json.loads(run(world, f"{place}/mycel", "version", "--json"))["version"]
    equal((metadata["Version"], run(world, f"{place}/python", "-c", "import mycel; print(mycel.__version__)").strip()), (version, version),
          "versions of the wheel and the package")
    home = {"MYCEL_HOME": world.path("home")}
    run(world, f"{place}/mycel", "init", "garden", "--name", "anna", **home)
    run(world, f"{place}/mycel", "up", "--detach", "--listen", "127.0.0.1:0", "--no-lan", "--lend", "tasks", **home)
    try:
        program = world.file("program.py", PROGRAM)
        equal(run(world, f"{place}/python", program, PATH="/usr/bin:/bin", **home).split(), ["['anna']", "b'hello'", "2", "3"], "what it prints")
        if os.access(f"{TOOLS}/mypy", os.X_OK):
            run(world, f"{TOOLS}/mypy", "--strict", "--python-executable", f"{place}/python", program)
    finally:
        run(world, f"{place}/mycel", "down", **home)


@case
def a_wheel_is_manylinux_only_if_it_is(world: World) -> None:
    """The tag follows the glibc that the program needs."""
    source = world.file("main.c", "int main(void) { return 0; }\n")  # its __libc_start_main has a new version in glibc 2.34
    for glibc, tag in (("2.28", "manylinux_2_28"), ("2.34", "linux")):
        for folder in ("bin", "lib"):
            os.makedirs(world.path(glibc, folder))
        run(world, f"{ROOT}/zig.sh", "cc", "-target", f"x86_64-linux-gnu.{glibc}", source, "-o", f"{glibc}/bin/mycel", HOME=os.path.expanduser("~"))
        os.link(world.path(glibc, "bin", "mycel"), world.path(glibc, "lib", "libmycel.so.1"))
        wheel = run(world, f"{ROOT}/.venv/bin/python", f"{ROOT}/python/wheel_builder.py", glibc, glibc, "x86_64").strip()
        expect(wheel.endswith(f"-py3-none-{tag}_x86_64.whl"), f"{wheel} for glibc {glibc}")


@case
def pips_build_finds_the_headers(world: World) -> None:
    """Its probe passes where mycel builds. Otherwise pip would leave out the program, and still end with status 0."""
    script = "import pathlib, wheel_builder; print(wheel_builder._probe_headers(pathlib.Path.cwd()), end='')"
    command = "env", f"PYTHONPATH={ROOT}/python", f"{TOOLS}/python", "-c", script
    equal(run(world, *command), "", "the probe's error")
    os.makedirs(world.path("include/fuse3"))
    world.file("include/fuse3/fuse_lowlevel.h", "#include <absent.h>\n")
    equal(run(world, *command, CPATH=world.path("include")), "'absent.h' file not found", "the error without libfuse")


def install_from_repository(world: World, **more: str) -> str:
    """From the address of a git repository, which pip clones. The compiler is the clone's."""
    if not os.access(f"{TOOLS}/python", os.X_OK) or not os.path.exists(os.path.join(ROOT, ".git")):
        raise Skipped("no .venv or no repository here: installing from an address is NOT checked")
    compiler = run(world, f"{TOOLS}/python", "-c", "import os, ziglang; print(os.path.dirname(os.path.dirname(ziglang.__file__)))").strip()
    return install(world, f"git+file://{ROOT}#subdirectory=python", "--no-build-isolation", PYTHONPATH=compiler, **more)


@case
def package_from_a_repository(world: World) -> None:
    """Where a library's header doesn't serve, pip installs the package without the program, and the package says how to get it."""
    os.mkdir(world.path("include"))
    world.file("include/zmq.h", "#include <zmq_is_missing.h>\n")
    place = install_from_repository(world, CPATH=world.path("include"))
    advice = "apt-get install ca-certificates pkg-config libzmq3-dev"
    for call, wanted in (("connect('/nowhere')", ["mycel._errors.NoPeer"]), ("local()", ["zmq_is_missing.h", advice])):
        said = subprocess.run([f"{place}/python", "-c", f"import mycel; mycel.{call}"], cwd=world.folder, env={"PATH": place}, capture_output=True,
                              text=True, check=False)
        expect(all(words in said.stderr for words in wanted), said.stderr)


@case
def program_from_a_repository(world: World) -> None:
    """pip builds the program, too, so that a first script needs nothing else."""
    place = install_from_repository(world)
    expect(json.loads(run(world, f"{place}/mycel", "version", "--json"))["commit"], "the program names no commit")
    script = "import mycel\nwith mycel.local(2) as mesh:\n    print(len(mesh.members()), *mesh.map(abs, [-2, -3], chunk=1))"
    equal(run(world, f"{place}/python", "-c", script, PATH="/usr/bin:/bin").split(), ["2", "2", "3"], "what it prints")
