"""Versions: one for all parts of mycel, and each member's as the others see it."""
import os
import pathlib
import re
import subprocess
import sys

from harness import ROOT, World, case, equal, expect, until

COVERS = ("build", "client", "gossip", "python")


@case
def all_parts_have_one_version(world: World) -> None:
    """Program, library, Python package and changelog agree, and the program names a commit of this repository."""
    told = world.peer("anna").json("version")
    version, commit = told["version"], told["commit"]
    prefix = pathlib.Path(world.binary).resolve().parent.parent
    expect(f"Version: {version}\n" in (prefix / "lib/pkgconfig/mycel.pc").read_text(), "pkg-config's version")
    major, minor, patch = map(int, version.split("."))
    equal((prefix / "lib/libmycel.so.1").resolve().name, f"libmycel.so.1.{100 * major + minor}.{patch}", "the library")
    python = subprocess.check_output([sys.executable, "-c", "import mycel; print(mycel.__version__)"], cwd=f"{ROOT}/python", text=True)
    equal(python.strip(), version, "the Python package's version")
    equal(re.findall(r"^## (\S+)", pathlib.Path(ROOT, "CHANGELOG.md").read_text(), re.M)[0], version.rsplit(".", 1)[0], "the changelog's")
    if os.path.exists(f"{ROOT}/.git"):
        equal(subprocess.check_output(["git", "cat-file", "-t", commit], cwd=ROOT, text=True), "commit\n", "the commit")
        expect(f"commit {commit[:8]}" in world.run("version").out, "the commit in the text")


@case
def members_show_their_versions(world: World) -> None:
    """Each member's version follows from its level."""
    anna = world.founder("anna")
    version = anna.json("version")["version"]
    world.member("ben", anna)
    wanted = {"anna": version, "ben": version.rsplit(".", 1)[0]}
    until(lambda: {peer["name"]: peer["version"] for peer in anna.json("peers")["peers"]} == wanted, "all versions are known")
