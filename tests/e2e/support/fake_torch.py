"""Environments whose real PyTorch has fake GPUs (tests/fake/pytorch), and peers that lend these GPUs."""
import fcntl
import hashlib
import os
import shutil
import subprocess
from pathlib import Path
from unittest import mock

from harness import ROOT, Peer, Skipped, World, expect, until
from support.kernels.fake_gpus import fake
from support.rank_jobs import mesh_on_hosts

FIXTURE = Path(ROOT, "tests/fake/pytorch")
CACHE = Path(ROOT, ".cache/fake-gpus")
GPUS = 2  # of a host, unless MYCEL_FAKE_DEVICES says otherwise
# CUDA's structures differ by version, so the headers come from PyTorch's own wheels. Triton's has those of `crt`.
HEADERS = ("nvidia/cu[0-9]*/include", "nvidia/cuda_runtime/include", "triton/backends/nvidia/include")


def with_fake_gpus(environment: str) -> str:
    """The folder of a cached copy of the environment, in which PyTorch has two fake GPUs."""
    base = Path(environment).resolve()
    if not (base / "ready").exists():
        raise Skipped("NO PyTorch HERE: ./run-tests --only long fetches it from PyPI")
    copy = CACHE / base.name
    base_stamp = f"{base} {(base / 'ready').stat().st_mtime_ns} {(base / 'ready').read_text()}"
    CACHE.mkdir(exist_ok=True)
    with open(f"{copy}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        # A stamp is written after its step, so an interrupted step is repeated.
        for stamp, wanted, step in ((copy / "base.stamp", base_stamp, lambda: _copy_environment(base, copy)),
                                    (copy / "fixture.stamp", _hash_fixture(), lambda: _install_fixture(copy))):
            if not stamp.exists() or stamp.read_text() != wanted:
                stamp.unlink(missing_ok=True)
                step()
                stamp.write_text(wanted)
    return str(copy)


def _hash_fixture() -> str:
    sources = sorted(path for path in FIXTURE.rglob("*") if path.suffix in (".cpp", ".h", ".py"))
    return hashlib.sha256(b"".join(path.read_bytes() for path in (*sources, Path(__file__)))).hexdigest()


def _replace(path: Path, content: bytes) -> None:
    """Never writes into the old file, which may be a hard link into the base, or mapped by a running case."""
    draft = path.with_name(f"{path.name}.draft")
    draft.write_bytes(content)
    draft.chmod(0o755)
    draft.replace(path)


def _copy_environment(base: Path, copy: Path) -> None:
    """By hard links: the files are gigabytes, and a sandbox wouldn't show the targets of symbolic links."""
    shutil.rmtree(copy, ignore_errors=True)
    subprocess.run(["cp", "-alT", base, copy], check=True)
    for program in (copy / "bin").iterdir():  # torchrun and its like name their interpreter
        if program.is_file() and not program.is_symlink():
            first, _, rest = program.read_bytes().partition(b"\n")
            if first.startswith(b"#!") and b"/bin/python" in first:
                _replace(program, f"#!{copy}/bin/python\n".encode() + rest)


def _install_fixture(copy: Path) -> None:
    site = next(copy.glob("lib/python3*/site-packages"))
    package, library = site / "fake_cuda", copy / "libfakecuda.so"
    includes = [f"-isystem{folder}" for pattern in HEADERS for folder in site.glob(pattern)]
    # One translation unit reads the standard headers only once. With the driver's soname, it also stands in for that.
    unit = "".join(f'#include "{source}"\n' for source in sorted(FIXTURE.glob("*.cpp")))
    done = subprocess.run(["g++", "-std=c++17", "-O1", "-Wall", "-Wextra", "-shared", "-fPIC", "-fvisibility=hidden",
                           "-Wl,-soname,libcuda.so.1", f"-I{ROOT}", *includes, "-o", library, "-xc++", "-"],
                          input=unit, capture_output=True, text=True, check=False)
    expect(not done.returncode, f"the fake CUDA runtime doesn't compile:\n{done.stderr}")
    package.mkdir(exist_ok=True)
    for path in (library, *FIXTURE.glob("fake_cuda/*.py")):
        _replace(package / path.name, path.read_bytes())
    library.unlink()
    _replace(site / "fake_cuda.pth", b"import fake_cuda.hook\n")


def gpu_variables(world: World, **settings: str) -> dict[str, str]:
    """The variables of a peer on the fake driver. `settings` are those of tests/fake/fake.h, such as BUSES="21,41"."""
    driver = world.path("libfakegpu.so")  # The peers' user may be unable to read the clone.
    if not os.path.exists(driver):
        shutil.copy(fake()["MYCEL_CUDA_LIBRARY"], driver)
    variables = {"MYCEL_CUDA_LIBRARY": driver}
    for name, value in settings.items():
        variables[f"MYCEL_FAKE_{name}"] = value
        variables[f"CUDA_FAKE_{name}"] = value  # This name reaches PyTorch in a sandbox.
    return variables


def await_gpus(*peers: Peer, count: int = GPUS) -> None:
    until(lambda: all(peer.log().count("device.found") >= count for peer in peers), "the peers have their GPUs")


def mesh_with_gpus(world: World, count: int, python: str) -> list[Peer]:
    """As `mesh_on_hosts`, with two GPUs and two cores on each host. The lenders lend them."""
    with mock.patch.dict(world.env, gpu_variables(world)):
        peers = mesh_on_hosts(world, count, python, "--lend-gpu", cpus=GPUS)
    await_gpus(*peers)
    return peers
