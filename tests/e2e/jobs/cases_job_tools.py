"""The user's tools and Python environments on a lender."""
import os
import shutil

from harness import GUARD, ROOT, World, case, equal, expect
from support.home_jobs import Home

COVERS = ("python/mycel/_ranks",)
MAIN_CASES = ()
GATE_CASES = ("tools_and_environments_come_along",)
MANAGERS = f"{ROOT}/.cache/managers"  # of build/setup.sh
# As the Pythons of uv, pyenv and conda, it lies in the home.
OWN_PYTHON = """
    own=~/.local/share/pythons/own; mkdir -p $own/bin $own/lib; cp -L /usr/bin/python3 $own/bin
    ln -s "$(python3 -c 'import os; print(os.path.dirname(os.__file__))')" $own/lib
    add() { echo "print('$2 runs')" >"$(echo $1/lib/python3*/site-packages)/$2.py"; }
"""


@case
def tools_and_environments_come_along(world: World) -> None:
    """Beside 32 mounts, without the files next to them, and with the rights that a job had before."""
    home = Home(world)
    home.write(".local/bin/notes", "private")
    home.write("opt/solver/license", "private")
    home.run(OWN_PYTHON + """
        cd ~/opt/solver; mkdir bin lib
        echo 'int answer(void) { return 42; }' | cc -shared -fPIC -xc - -o lib/libanswer.so.1.0
        ln -s libanswer.so.1.0 lib/libanswer.so
        echo 'int answer(void), printf(const char *, ...); int main(void) { printf("solves %d\\n", answer()); }' |
            cc -xc - -o bin/solver -Llib -lanswer '-Wl,-rpath,$ORIGIN/../lib'
        ln -s ../../opt/solver/bin/solver ~/.local/bin
        for place in ~/pipx/linter ~/envs/ml ~/project/deep/er/env; do
            $own/bin/python3 -m venv --without-pip $place
        done
        add ~/pipx/linter linter; add ~/envs/ml trainer; add ~/project/deep/er/env inner
        printf '#!%s\\nimport linter' ~/pipx/linter/bin/python >~/.local/bin/lint; chmod +x ~/.local/bin/lint
        mkdir ~/data-{1..31}""")
    home.write("project/Makefile", "train:\n\tsolver && lint && ./train.sh\n")
    home.write("project/train.sh", """
        #!/bin/bash -e
        NAME=ml
        source "$HOME/envs/$NAME/bin/activate"
        python -m trainer
        ! touch "$VIRTUAL_ENV/new" || exit
        deep/e?/env/bin/python -m inner
        touch deep/er/env/new ~/.local/bin/new
        ! grep -Rs private ~/.local/bin ~/opt ~/.cache || exit""", 0o755)
    mounts = [f"--mount=~/data-{number}" for number in range(1, 32)]
    home.start("-v", *mounts, "--", "make", "train").ends(
        0, "solves 42", "linter runs", "trainer runs", "inner runs", f"lint, solver in {home.path}/.local/bin")
    expect((home.project / "deep/er/env/new").exists(), "the project's environment is read-only")
    home.shell("! echo >>~/.local/bin/lint && ! touch ~/.cache/mycel/tools/*/new", "--mount", "~/.cache").ends()


@case
def tools_come_along_beside_a_lent_environment(world: World) -> None:
    """A tool in the place of the lent Python gives way."""
    home = Home(world, lends_python=True)
    home.write(".local/bin/tool", "#!/bin/sh\necho the tool runs", 0o755)
    home.write(".local/bin/other", f"#!{home.python}/bin/python\nprint('the other runs')", 0o755)
    job = home.shell('tool; other; echo "in $(command -v python3)"', LD_LIBRARY_PATH="/nowhere")
    job.ends(0, "the tool runs", "the other runs", f"in {home.python}/bin", "doesn't get LD_LIBRARY_PATH",
             f"goes on without {home.python}")


def install_uv(home: Home) -> None:
    shutil.copy(f"{MANAGERS}/bin/uv", home.write(".local/bin/uv", mode=0o755))
    home.variables["UV_OFFLINE"] = "1"


@case
def uv_runs_a_synced_project(world: World) -> None:
    """In a repository's subfolder, with a Python in the home. It rebuilds nothing, unless it would at home."""
    home = Home(world)
    install_uv(home)
    home.run(OWN_PYTHON + """
        mkdir .git; uv init -q --package --vcs none -p $own/bin/python3 trainer; cd trainer; uv sync -q
        add .venv by_hand""")
    home.write("project/Makefile",
               "train:\n\tcd trainer && uv sync --inexact && uv run python -c 'import trainer, by_hand'\n")
    text = home.start("-v", "--", "make").ends(0, "by_hand runs", "UV_NO_SYNC=1")
    expect("Building" not in text, text)
    home.run("cd trainer; uv init -q --lib --vcs none helper; uv add -q --no-sync ./helper")
    job = home.shell("cd trainer; uv run python -c 'import helper, by_hand'", "-v")
    text = job.ends(0, "by_hand runs", "isn't synced")
    expect("UV_NO_SYNC" not in text, text)


@case
def uv_spares_an_environment_whose_python_a_lender_lacks(world: World) -> None:
    """That Python lies in a system's folder, which is never mounted."""
    home = Home(world)
    install_uv(home)
    python = f"/dev/shm/python-of-{os.path.basename(world.folder)}"
    home.write("project/pyproject.toml", '[project]\nname = "trainer"\nversion = "1"\n')
    try:
        home.run(f"""{OWN_PYTHON} cp -r $own {python}; uv venv -q -p {python}/bin/python3; add .venv by_hand""")
        before = sorted(home.project.glob(".venv/**/*"))
        job = home.start("--", "uv", "run", "python", "-c", "import by_hand").says("lacks the Python of .venv")
        expect(job.process.wait(2 * GUARD), job.text)
        equal([path for path in before if not os.path.lexists(path)], [], "the deleted files")
    finally:
        shutil.rmtree(python, ignore_errors=True)


@case
def conda_activates_an_environment_by_its_name(world: World) -> None:
    """As scripts for Slurm do, and by `conda run`. The environment is read-only."""
    home = Home(world)
    home.variables["CONDA_ENVS_PATH"] = f"{home.path}/.conda/envs"
    home.run(f"{MANAGERS}/bin/conda create -qy --offline --override-channels -c conda-forge -n ml")
    home.write(".conda/envs/ml/bin/train", '#!/bin/sh\n! touch "$CONDA_PREFIX/new" && echo "trains $1"', 0o755)
    home.write("project/train.sbatch", f"source {MANAGERS}/etc/profile.d/conda.sh\nconda activate ml\ntrain first")
    home.start("--", "bash", "-e", "train.sbatch").ends(0, "trains first")
    os.makedirs(home.path / ".local/bin")
    os.symlink(f"{MANAGERS}/bin/conda", home.path / ".local/bin/conda")
    home.shell("conda run -n ml train second").ends(0, "trains second")
