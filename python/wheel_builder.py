"""Build backend of the package mycel-mesh (PEP 517): compiles libmycel and the program by Zig, and packs them with the Python files.

    pip install ./python                                    from a clone
    pip install "git+URL#subdirectory=python"               from elsewhere
    MYCEL_PROGRAM=PREFIX/bin/mycel pip wheel ./python       with a program that is built already
    python3 python/wheel_builder.py PREFIX FOLDER [ARCH]    the same of what is built already, as build/package/portable.sh does

The wheel is for any Python 3 and glibc 2.28, and the same sources give the same bytes. If its program or library needs further libraries or
a newer glibc, as a program that is compiled here does, its tag is for this machine alone (PEP 600).
If the program can't be compiled, the wheel has the rest, and the reason in mycel/NOT_BUILT.
"""
import base64
import contextlib
import hashlib
import importlib
import os
import pathlib
import platform
import re
import runpy
import subprocess
import sys
import tempfile
import zipfile
from typing import Any

try:
    import tomllib
except ModuleNotFoundError:  # Python 3.10
    import tomli as tomllib  # type: ignore[no-redef, unused-ignore]

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent
FLAGS = ("-std=gnu11", "-D_GNU_SOURCE", "-O2", "-fPIC", "-ffp-contract=off", "-fno-strict-aliasing", "-fno-sanitize=undefined", "-s", "-shared",
         "-lpthread", "-lm", "-Wl,-soname,libmycel.so.1", "-Wl,--no-undefined")
# As `helpers` of build/gpu.zig has them.
KERNEL_FLAGS = ("-x", "cuda", "--cuda-gpu-arch=sm_61", "--cuda-device-only", "-nogpulib", "-nogpuinc", "-nostdinc",
                "--cuda-path=/nonexistent", "-ffreestanding", "-std=c++20", "-fno-exceptions", "-O3", "-S",
                "-ffp-contract=off", "-fuse-cuid=none", "-Xclang", "-target-feature", "-Xclang", "+ptx63")
GLIBC = (2, 28)
ZIG = (sys.executable, "-m", "ziglang")
# One of each of the program's libraries. libfuse's needs a version of its interface, which our own header chooses.
HEADERS = ("zmq.h", "sodium.h", "msgpack.h", "hwloc.h", "jansson.h", "curses.h", "openssl/evp.h", "zlib.h", "png.h", "zstd.h", "zip.h", "expat.h",
           "libstemmer.h", "miniupnpc/miniupnpc.h", "microhttpd.h", "curl/curl.h", "node/job/mount/fuse/library.h")


def _project() -> dict[str, Any]:
    with open(HERE / "pyproject.toml", "rb") as file:
        project: dict[str, Any] = tomllib.load(file)["project"]
    return {**project, "version": runpy.run_path(str(HERE / "mycel" / "_base" / "_version.py"))["read"]()}


def _compile_helper_kernels(folder: pathlib.Path) -> str:
    """Returns their object."""
    headers = pathlib.Path(importlib.import_module("ziglang").__path__[0], "lib", "include")
    made = str(folder / "gpu_helpers.o")
    subprocess.run([*ZIG, "clang", *KERNEL_FLAGS, "-isystem", str(headers), f"-I{ROOT}",
                    str(ROOT / "hip/arrays/gpus/gpu_helpers.hip"), "-o", str(folder / "gpu_helpers.ptx")], check=True)
    subprocess.run([*ZIG, "clang", "-c", f"--target={platform.machine()}-linux-gnu", f"-I{folder}",
                    str(ROOT / "build/gpu_helpers.S"), "-o", made], check=True)
    return made


def _compile(out: pathlib.Path) -> None:
    sources = sorted(str(file) for folder in ("hip/arrays/*", "client", "hip/toolkit") for file in ROOT.glob(f"{folder}/*.c"))
    if not sources:
        raise SystemExit("mycel-mesh is built from the whole repository: clone it, and name the folder python in it")
    sources += [str(ROOT / file) for file in re.findall(r'"([\w/]+\.c)"', (ROOT / "build" / "client.zig").read_text(encoding="utf-8"))]
    target = f"{platform.machine()}-linux-gnu.{GLIBC[0]}.{GLIBC[1]}"
    subprocess.run([*ZIG, "cc", "-target", target, *FLAGS, f"-Wl,--version-script={ROOT / 'client/libmycel.map'}",
                    f"-I{ROOT}", *sources, _compile_helper_kernels(out.parent), "-o", str(out)], check=True)


def _run_zig(*words: str) -> str:
    """Returns its first error, or an empty text."""
    done = subprocess.run([*ZIG, *words], cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, text=True, errors="replace", check=False)
    if not done.returncode:
        return ""
    print(done.stderr, file=sys.stderr)
    found = re.search("error: (.+)", done.stderr)
    return found[1] if found else f"zig {words[0]} ended with exit status {done.returncode}"


def _probe_headers(scratch: pathlib.Path) -> str:
    """Returns the compiler's error if a library's header is missing, and else an empty text."""
    folders = [word for folder in ("", f"/{platform.machine()}-linux-gnu") for word in ("-idirafter", f"/usr/include{folder}")]  # as in build.zig
    probe = scratch / "headers.c"
    probe.write_text("".join(f"#include <{name}>\n" for name in HEADERS))
    return _run_zig("cc", "-E", f"-I{ROOT}", *folders, str(probe))


def _build_program(prefix: pathlib.Path) -> str:
    """Builds PREFIX/bin/mycel. Returns the reason if it can't, within a second if a library is missing."""
    jobs = len(os.sched_getaffinity(0)) + 2
    return _probe_headers(prefix) or _run_zig("build", "program", f"-j{jobs}", "--prefix", str(prefix))


def _advice(reason: str) -> str:
    packages = re.findall(r'^RUN_PACKAGES="(.*)"', (ROOT / "build" / "setup.sh").read_text(encoding="utf-8"), re.M)[0].split()
    has_curl = any(pathlib.Path("/usr/include").glob("*/curl/curl.h"))  # Its packages exclude each other.
    names = [name for name in packages if not name.startswith(("python", "libcurl") if has_curl else "python")]
    return (f"mycel-mesh is installed without the program mycel, which can't be built here: {reason}\n"
            "Programs can use a peer that runs already. To get the program on Debian or Ubuntu, run\n"
            f"    sudo apt-get install {' '.join(names)} --no-remove\n"
            "and repeat pip install with --force-reinstall --no-cache-dir. On other systems, install a release's wheel, which has the program.\n")


def _say(text: str) -> None:
    """pip shows a build's output only if it fails, or with -v."""
    print(text, file=sys.stderr)
    with contextlib.suppress(OSError), open("/dev/tty", "w", encoding="utf-8") as terminal:
        terminal.write(f"\n{text}")


def _licences(program: pathlib.Path | None) -> dict[str, bytes]:
    """mycel's own, and those of the libraries that are linked into a portable program: they lie beside its folder bin."""
    others = sorted((program.resolve().parent.parent / "licences").glob("*")) if program else []
    return {"LICENSE": (ROOT / "LICENSE").read_bytes(), **{f"libraries/{path.name}": path.read_bytes() for path in others}}


def _metadata(project: dict[str, Any], licences: list[str]) -> str:
    lines = ["Metadata-Version: 2.4", f"Name: {project['name']}", f"Version: {project['version']}", f"Summary: {project['description']}",
             f"Requires-Python: {project['requires-python']}", *(f"Requires-Dist: {name}" for name in project["dependencies"]),
             "Description-Content-Type: text/markdown", *(f"License-File: {name}" for name in licences)]
    for extra, names in project["optional-dependencies"].items():
        lines += [f"Provides-Extra: {extra}", *(f'Requires-Dist: {name}; extra == "{extra}"' for name in names)]
    if len(licences) == 1:  # with the libraries, the expression would have to name their licences, too
        lines.append(f"License-Expression: {project['license']}")
    return "\n".join(lines) + "\n\n" + (ROOT / "docs" / "python.md").read_text(encoding="utf-8")


def _entry_points(project: dict[str, Any]) -> str:
    """How PyTorch finds its backend `mycel`."""
    groups = project["entry-points"].items()
    return "\n".join(f"[{group}]\n" + "".join(f"{name} = {place}\n" for name, place in rows.items()) for group, rows in groups)


class _Wheel:
    """A zip file with a list of its files' hashes."""

    def __init__(self, path: pathlib.Path) -> None:
        self.zip = zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED)
        self.record: list[str] = []

    def add(self, name: str, data: bytes, mode: int = 0o644) -> None:
        info = zipfile.ZipInfo(name)  # of 1980, whenever it is made
        info.external_attr = (0o100000 | mode) << 16
        info.compress_type = zipfile.ZIP_DEFLATED
        self.zip.writestr(info, data)
        digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()
        self.record.append(f"{name},sha256={digest},{len(data)}")

    def close(self, folder: str) -> None:
        name = f"{folder}/RECORD"
        self.zip.writestr(zipfile.ZipInfo(name), "\n".join([*self.record, f"{name},,"]) + "\n")
        self.zip.close()


def _stem(project: dict[str, Any]) -> str:
    return f"{project['name'].replace('-', '_')}-{project['version']}"


def _information(project: dict[str, Any], tag: str, program: pathlib.Path | None) -> dict[str, bytes]:
    """Files of the folder dist-info."""
    licences = _licences(program)
    texts = {"METADATA": _metadata(project, list(licences)), "entry_points.txt": _entry_points(project),
             "WHEEL": f"Wheel-Version: 1.0\nGenerator: mycel\nRoot-Is-Purelib: false\nTag: {tag}\n"}
    return {name: text.encode() for name, text in texts.items()} | {f"licenses/{name}": data for name, data in licences.items()}


def _given_program() -> pathlib.Path | None:
    return pathlib.Path(path) if (path := os.environ.get("MYCEL_PROGRAM")) else None


def _runs_anywhere(file: pathlib.Path) -> bool:
    """It needs no library but glibc's own, and no version of a symbol after GLIBC."""
    elf = runpy.run_path(str(HERE / "mycel" / "_base" / "_elf.py"))
    header = elf["header"](file)
    if not header or not all(map(elf["GLIBC"].match, header.needed)):
        return False
    return all(re.fullmatch(r"GLIBC_[\d.]+", name) and tuple(map(int, name[6:].split(".")[:2])) <= GLIBC for name in header.versions)


def _tag(machine: str, *files: pathlib.Path | None) -> str:
    portable = all(_runs_anywhere(file) for file in files if file)
    return f"py3-none-manylinux_{GLIBC[0]}_{GLIBC[1]}_{machine}" if portable else f"py3-none-linux_{machine}"


def _pack(folder: pathlib.Path, machine: str, library: pathlib.Path, program: pathlib.Path | None, advice: str = "") -> str:
    project, tag = _project(), _tag(machine, library, program)
    stem = _stem(project)
    name = f"{stem}-{tag}.whl"
    wheel = _Wheel(folder / name)
    for path in sorted((HERE / "mycel").rglob("*")):
        if path.is_file() and "__pycache__" not in path.parts:
            wheel.add(path.relative_to(HERE).as_posix(), path.read_bytes())
    wheel.add("mycel/VERSION", f"{project['version']}\n".encode())
    wheel.add("mycel/libmycel.so.1", library.read_bytes(), 0o755)
    if advice:
        wheel.add("mycel/NOT_BUILT", advice.encode())
    if program:
        wheel.add(f"{stem}.data/scripts/mycel", program.read_bytes(), 0o755)
        examples = ("examples/kernels/*.hip", "examples/kernels/*.cu", "examples/ranks/*.py")
        for path in sorted(path for pattern in examples for path in ROOT.glob(pattern)):
            wheel.add(f"{stem}.data/data/share/mycel/{path.relative_to(ROOT)}", path.read_bytes())
    for name_of_file, data in _information(project, tag, program).items():
        wheel.add(f"{stem}.dist-info/{name_of_file}", data)
    wheel.close(f"{stem}.dist-info")
    return name


def build_wheel(wheel_directory: str, config_settings: Any = None, metadata_directory: str | None = None) -> str:
    with tempfile.TemporaryDirectory() as folder:
        library = pathlib.Path(folder) / "libmycel.so.1"
        _compile(library)
        program, advice = _given_program(), ""
        if not program and (reason := _build_program(pathlib.Path(folder))):
            _say(advice := _advice(reason))
        elif not program:
            program = pathlib.Path(folder, "bin", "mycel")
        return _pack(pathlib.Path(wheel_directory), platform.machine(), library, program, advice)


def prepare_metadata_for_build_wheel(metadata_directory: str, config_settings: Any = None) -> str:
    """Without it pip would compile twice."""
    project = _project()
    folder = pathlib.Path(metadata_directory) / f"{_stem(project)}.dist-info"
    folder.mkdir()
    for name, data in _information(project, _tag(platform.machine(), _given_program()), _given_program()).items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)
    return folder.name


def build_sdist(sdist_directory: str, config_settings: Any = None) -> str:
    raise SystemExit("mycel-mesh has no source archive of its own: install it from the repository's folder python, or as a wheel")


if __name__ == "__main__":
    if len(sys.argv) not in (3, 4):
        raise SystemExit("wheel_builder.py PREFIX FOLDER [ARCH]")
    prefix = pathlib.Path(sys.argv[1])
    print(_pack(pathlib.Path(sys.argv[2]), sys.argv[3] if len(sys.argv) > 3 else platform.machine(), prefix / "lib" / "libmycel.so.1",
                prefix / "bin" / "mycel"))
