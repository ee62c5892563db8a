#!/usr/bin/env python3
"""The programs as they were released: tests/e2e/released.py [VERSION...] prints their paths, of all without a version.

Each is built once out of this repository's history, with the Zig of .venv, into .cache/released/, and kept
for other clones by build/cache. A build takes minutes, so most cases that need one are long.
"""
import contextlib
import fcntl
import os
import shutil
import subprocess
import sys
import tempfile
from types import ModuleType

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
FOLDER = os.path.join(ROOT, ".cache", "released")
# Version -> commit, the oldest first.
RELEASES = {"0.1": "7c1afd8", "0.2": "115f6bd6", "0.3": "d9a4245d", "1.0": "638eb823", "1.1": "ff16be21", "1.2": "4df9e925",
            "1.3": "633d1c0f", "1.4": "24cee108", "1.5": "0135e8a2", "1.6": "73407377", "1.7": "6b49dd94",
            "1.8": "0df43163", "2.0": "b1882bbe"}
FIRST, *_, LAST = RELEASES


class Missing(Exception):
    """There is no released program here, and why."""


def steps_needed(file: ModuleType, case: str) -> tuple[str, ...]:
    """The preparations that a file of cases declares for this one (catalog.py). The file may be a release's."""
    steps = getattr(file, "STEPS_NEEDED", {}).get(case, ())
    if version := getattr(file, "RELEASES_NEEDED", {}).get(case):
        steps += (f"build-release-{version}",)
    return steps


def tree_of(version: str) -> str:
    """Its sources and zig-out, which has the program and the library."""
    return os.path.join(FOLDER, RELEASES[version])


def place_of(version: str) -> str:
    return os.path.join(tree_of(version), "zig-out", "bin", "mycel")


def build(version: str) -> None:
    """Builds the release in a temporary folder, and keeps that without its cache."""
    commit = RELEASES[version]
    if subprocess.run(["git", "cat-file", "-e", commit + "^{commit}"], cwd=ROOT, capture_output=True).returncode:
        raise Missing(f"commit {commit} of version {version} is not in this clone's history (git fetch --unshallow)")
    with tempfile.TemporaryDirectory(dir=FOLDER) as tree:
        archive = os.path.join(tree, "source.tar")
        subprocess.run(["git", "archive", "-o", archive, commit], cwd=ROOT, check=True)
        subprocess.run(["tar", "-xf", archive, "-C", tree], check=True)
        if subprocess.run(["pkg-config", "--exists", "msgpack-c"]).returncode == 0:  # releases up to 1.2 know only its former name
            subprocess.run(["sed", "-i", 's/"msgpackc"/"msgpack-c"/', "build/layers.zig"], cwd=tree, check=True)
        # An older build.zig lacks the options that zig.sh adds.
        done = subprocess.run([os.path.join(ROOT, ".venv", "bin", "python"), "-m", "ziglang", "build", "-j4"], cwd=tree, capture_output=True, text=True)
        if done.returncode:
            raise RuntimeError(f"version {version} does not build:\n{done.stderr[-3000:]}")
        shutil.rmtree(os.path.join(tree, ".zig-cache"))
        os.remove(archive)
        shutil.rmtree(tree_of(version), ignore_errors=True)
        os.rename(tree, tree_of(version))  # at once, so that an interrupted build leaves no half of a release


def use_cache(verb: str, version: str) -> bool:
    command = [os.path.join(ROOT, "build", "cache"), verb, tree_of(version), RELEASES[version]]
    return subprocess.run(command, check=False).returncode == 0


def released(version: str) -> str:
    """The path of that release's program; waits for whoever builds it already."""
    os.makedirs(FOLDER, exist_ok=True)
    with open(tree_of(version) + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(place_of(version)) and not use_cache("restore", version):
            build(version)
            use_cache("keep", version)
        with contextlib.suppress(FileExistsError):  # it finds its compiler there
            os.symlink(os.path.join(ROOT, ".venv"), os.path.join(tree_of(version), ".venv"))
    return place_of(version)


if __name__ == "__main__":
    if not set(sys.argv[1:]) <= set(RELEASES):
        sys.exit(f"released.py: the versions are {' '.join(RELEASES)}")
    try:
        for wanted in sys.argv[1:] or RELEASES:
            print(released(wanted), flush=True)
    except Missing as why:
        print(f"SKIPPED: {why}", file=sys.stderr)
        sys.exit(77)
    except RuntimeError as why:
        sys.exit(f"released.py: {why}")
