"""Jobs of `mycel job run` from a project in the user's home, on the lender ben."""
import os
import pathlib
import subprocess
import textwrap

from harness import GUARD, World, await_lending, expect
from support.mounts import allow_mounts
from support.rank_jobs import Job, await_mesh, hand_over, lends, stand_in


class Home:
    """The user's home. Its PATH has ~/.local/bin and the system's folders, and no environment is activated."""

    def __init__(self, world: World, lends_python: bool = False) -> None:
        self._world, self.python = world, stand_in(world, base="/usr/bin/python3")
        allow_mounts(world)
        self.anna = world.founder("anna")
        flags = lends(self.python) if lends_python else lends(self.python)[:-2]
        self.ben = world.member("ben", self.anna, *flags)
        await_lending(self.ben)
        await_mesh([self.anna, self.ben])
        self.path = pathlib.Path(world.env["HOME"])
        self.project = self.path / "project"
        self.project.mkdir()
        os.symlink(self.project, world.path("project"))
        self.variables = {"PATH": f"{self.path}/.local/bin:/usr/bin:/bin", "PWD": str(self.project)}

    def write(self, name: str, text: str = "", mode: int = 0o644) -> pathlib.Path:
        path = self.path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(textwrap.dedent(text).lstrip("\n"))
        path.chmod(mode)
        return path

    def run(self, script: str) -> str:
        """Runs a shell's text in the project, without mycel, as the owner of the home."""
        hand_over(self._world, str(self.path))
        owner = self.path.stat()
        done = subprocess.run(["bash", "-ec", script], cwd=self.project, env=self._world.env | self.variables,
                              user=owner.st_uid, capture_output=True, text=True, timeout=2 * GUARD, check=False)
        expect(not done.returncode, f"at home, {script} fails: {done.stdout}{done.stderr}")
        return done.stdout

    def start(self, *words: str, **variables: str) -> Job:
        hand_over(self._world, str(self.path))
        return Job(self._world, self.anna, self.python, "--trust=ben", "--host=ben", *words, verb="job run",
                   **self.variables | variables)

    def shell(self, script: str, *flags: str, **variables: str) -> Job:
        return self.start(*flags, "--", "bash", "-ec", textwrap.dedent(script), **variables)

    def read_kept(self) -> dict[str, str]:
        """The texts of ben's files in all folders mycel-kept-JOB, by their paths, with ~ for the home."""
        files = {}
        for top in self.project.glob("mycel-kept-*/ben"):
            for path in filter(pathlib.Path.is_file, top.rglob("*")):
                files[f"/{path.relative_to(top)}".replace(str(self.path), "~")] = path.read_text()
        return files
