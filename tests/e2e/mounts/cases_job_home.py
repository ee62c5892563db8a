"""The paths outside of a job's mounts: those that it writes on a lender, and those that it misses there."""
import os
import pathlib

from harness import World, case, equal, expect
from support.home_jobs import Home
from support.rank_jobs import Job

COVERS = ("python/mycel/_ranks", "node/sandbox", "node/job", "tools/job")
MAIN_CASES = ("missed_paths_in_the_home_are_named",)
GATE_CASES = ("files_outside_of_the_mounts_are_named_and_come_back",)


@case
def missed_paths_in_the_home_are_named(world: World) -> None:
    """Also if the job succeeds, and never for secrets, caches, or names that the starter lacks, too."""
    home = Home(world)
    named = ("runs/a/model.pt", ".cache/trainer/step", ".config/my tool/settings", ".local/share/data/rows",
             "vocabulary")
    silent = (".ssh/config", ".netrc", ".cache/pip/wheel", ".cache/huggingface/token", "unasked/file")
    for name in named + silent:
        home.write(name, "here")
    looks = "; ".join(f"cat ~/'{name}' 2>/dev/null || true" for name in (*named, *silent[:-1], "nowhere"))
    text = home.shell(f"{looks}; mkfifo ~/pipe; echo started at step 0").ends(0, "started at step 0")
    equal(sorted(line.partition("has: add ")[2] for line in text.splitlines() if "has looked for" in line),
          sorted([f"--mount {home.path}/runs", f"--mount {home.path}/.cache/trainer",
                  f"--mount '{home.path}/.config/my tool'", f"--mount {home.path}/.local/share/data",
                  f"--send {home.path}/vocabulary, or --mount {home.path}"]), f"the advice in {text}")
    expect("unnoticed" not in text, text)

    home.write("runs/b/model.pt")
    job = home.shell("cat ~/runs/a/model.pt ~/vocabulary; test ! -e ~/runs/b; until [ -e go ]; do sleep 0.1; done",
                     "--mount", "~/runs/a", "--send", "~/vocabulary")
    job.says(f"add --mount {home.path}/runs/b")  # while it runs
    home.write("project/go")
    equal(job.ends(0, "herehere").count("has looked for"), 1, "the misses with the advised flags")


@case
def files_outside_of_the_mounts_are_named_and_come_back(world: World) -> None:
    """From hidden folders, too, and never into the home itself. Only caches are dropped in silence."""
    home = Home(world)
    kept = (".cache/trainer/model.pt", ".hidden/state", ".cache/torch/hub/weights", "runs/uv.lock", "runs/closed/best",
            ".ssh/known_hosts")
    dropped = (".cache/pip/wheel", ".triton/cache/kernel", "runs/__pycache__/a.pyc", ".netrc")
    saves = "; ".join(f"mkdir -p ~/{os.path.dirname(name)}; echo {name} >~/{name}" for name in kept + dropped)
    job = home.shell(f"""{saves}; ln -s closed/best ~/runs/latest; touch ~/runs/empty.lock; mktemp
        until [ -e go ]; do sleep 0.1; done; chmod 200 ~/.hidden/state; chmod 0 ~/runs/closed""")
    job.says(f"add --mount {home.path}/.cache/trainer").says(f"add --mount {home.path}/runs")
    home.write("project/go")
    text = job.ends(0, "runs/latest won't come back", ".netrc won't come back")
    equal(home.read_kept(), {f"~/{name}": f"{name}\n" for name in kept}, "the kept files")
    expect(not any((home.path / name).exists() for name in kept), "a file has come into the home")
    expect("pip" not in text and "triton" not in text and f"--mount {home.path}/.ssh" not in text, text)

    job = home.shell("mkdir ~/runs; echo 1 >~/runs/best; sleep 1000").says("runs/best is only on ben")
    home.ben.run("lend", "pause")
    job.ends(1, f"only ben had are lost, such as {home.path}/runs/best")


@case
def ranks_of_torchrun_name_their_paths_too(world: World) -> None:
    """Their home is the starter's path, and their files in /tmp come back."""
    home = Home(world, lends_python=True)
    home.write("runs/model.pt")
    result = f"/tmp/result-of-{os.path.basename(world.folder)}"
    home.write("project/train.sh", f'#!/bin/sh\n[ $RANK = 0 ] || [ -e ~/runs ] || echo 1 >{result}', 0o755)
    home.run("true")
    Job(world, home.anna, home.python, "--trust=ben", "--mount=.", "--no-python", "./train.sh").ends(
        0, f"add --mount {home.path}/runs", "WANDB_MODE=offline")
    equal(home.read_kept(), {result: "1\n"}, "the kept files")


@case
def a_linked_home_is_watched(world: World) -> None:
    """As on machines whose /home leads to another disk."""
    home = Home(world)
    home.write("runs/model.pt")
    home.write(".local/bin/tool", "#!/bin/sh\necho the tool runs", 0o755)
    link = world.path("homes/anna")
    os.makedirs(os.path.dirname(link))
    os.symlink(home.path, link)
    job = home.shell("tool; test ! -e ~/runs; echo 1 >~/project/made; echo 2 >~/stray", HOME=link,
                     PATH=f"{link}/.local/bin:/usr/bin:/bin", PWD=f"{link}/project")
    job.ends(0, "the tool runs", f"add --mount {home.path}/runs")
    equal(((home.project / "made").read_text(), home.read_kept()), ("1\n", {"~/stray": "2\n"}), "the files")


@case
def the_plan_names_what_a_job_gets_and_lacks(world: World) -> None:
    """Withheld variables, the risk of a mounted home, and the mounts of mycel.conf."""
    home = Home(world)
    text = home.start("--dry-run", "--", "true", TEMP="0.7", USE_PROXY="1", SSH_TTY="/dev/pts/0").ends()
    expect("TEMP, USE_PROXY" in text and "SSH_TTY" not in text and "wandb" in text and ".kube" not in text, text)
    home.shell('echo "at $TEMP"', "--env", "TEMP", TEMP="0.7").ends(0, "at 0.7")
    text = home.start("--dry-run", "--mount", "~", "--", "true", WANDB_MODE="disabled").ends()
    expect(".kube/config" in text and ".bashrc" in text and "wandb" not in text, text)

    home.write("my runs/step", "7")
    conf = pathlib.Path(home.anna.home, "mycel.conf")
    conf.write_text("mount = ~/my runs\n")
    home.shell('cat ~/"my runs"/step >~/"my runs"/next').ends()
    equal((home.path / "my runs/next").read_text(), "7", "the file in the listed folder")
    conf.write_text("mount = ~/..:ro\n")
    home.shell("true").ends(2, "in mycel.conf: it holds your home")
    refusal = world.run("cluster", "new", "lab", "--set", "mount=/data").good(2)
    expect("own mycel.conf" in refusal.err, refusal.err)
