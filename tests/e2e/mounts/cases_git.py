"""Git and secret files in a job on a lender."""
import os
import pathlib

from harness import World, case, equal, expect
from support.mounts import allow_mounts, shell
from support.rank_jobs import Job, hand_over, mesh, stand_in, write

COVERS = ("node/job/mount", "client/git_credentials.c", "python/mycel/_ranks")
MAIN_CASES = ("jobs_commit_but_get_no_credentials",)
GATE_CASES = ("jobs_need_a_dotenv_or_name_it", "frozen_jobs_see_the_submitted_commit")


def begin(world: World):
    python = stand_in(world)
    allow_mounts(world)
    anna, _ = mesh(world, 2, python)
    os.makedirs(world.path("project"), exist_ok=True)

    def start(script: str, *flags: str) -> Job:
        hand_over(world, world.folder)
        return Job(world, anna, python, "--trust=ben", "--host=ben", *flags, "--", "sh", "-ec", script, verb="job run")
    return start


@case
def jobs_commit_but_get_no_credentials(world: World) -> None:
    """With the user's name and ignored files, a submodule, and tracked secrets. --no-git hides the repository."""
    start = begin(world)
    shell(world, """
        git config --global include.path .gitconfig-work
        git config --file ~/.gitconfig-work user.name 'Anna Work'
        git config --file ~/.gitconfig-work user.email work@example.org
        git config --file ~/.gitconfig-work credential.helper '!echo password=hush'
        mkdir -p ~/.config/git; echo '*.log' >~/.config/git/ignore
        git init -q ../library; git -C ../library commit -q --allow-empty -m library
        git init -q; git -c protocol.file.allow=always submodule -q add ../library
        git remote add origin https://anna:hush@example.org/a.git
        git -C library config http.extraHeader 'Authorization: hush'
        echo 1 >model; echo RATE=1 >.env; echo KEY=none >.env.local; git add .
        GIT_REFLOG_ACTION='pull https://anna:hush@example.org' git commit -qm one""")
    text = start("""
        touch run.log; echo "clean:$(git status --porcelain):"; git remote get-url origin; cat .env
        echo 2 >model; git stash -q; test "$(cat model)" = 1; git stash pop -q; git commit -qam two
        git -C library commit -q --allow-empty -m inner
        cat ~/.gitconfig-work; git config --list; git -C library config --list; git reflog
        for path in .git/config .git/hooks/pre-commit .git/modules/library/config library/.git; do
            if (echo >>$path); then exit 9; fi
        done""").ends(0, "clean::", "https://example.org/a.git", "RATE=1", "--no-git", "may not change .git/config")
    expect("hush" not in text and "looked for" not in text, text)
    logs = shell(world, "git log -1 --format=%an --name-status; git -C library log -1 --format=%s")
    equal(shell(world, "git fsck --no-dangling"), "", "the repository's faults")
    equal(logs.split(), ["Anna", "Work", "M", "model", "inner"], "the job's commits")

    shell(world, "echo KEY=hush >.env.local; echo 3 >model")
    text = start("git status --porcelain; git commit -qam three || :; git stash || :").ends(0, " M .env.local")
    expect("--send .env.local" in text, text)
    equal(shell(world, "cat .env.local; git show HEAD:.env.local").split(), ["KEY=hush", "KEY=none"], "its versions")
    start("cat .env.local; ! git commit -qam lost", "--without=.env.local").ends(0)
    start("test ! -e .git/config", "--no-git").ends(0)


@case
def worktrees_and_submodules_are_projects(world: World) -> None:
    """Their repositories lie outside of the project."""
    start = begin(world)
    shell(world, """
        git config --global user.name Anna; git config --global user.email anna@example.org
        git config --global index.version 4; git init -q --object-format=sha256 ../main
        git -C ../main commit -q --allow-empty -m one; git -C ../main worktree add -q ../project""")
    script = "echo 1 >model; git add model; git commit -qm two; if git config core.pager evil; then exit 9; fi"
    start(script).ends(0)
    equal(shell(world, "git status --porcelain; git log -1 --format=%s"), "two", "the worktree's commit")
    shell(world, "rm -r .git model; cd ..; git init -q --object-format=sha256; rmdir project; "
                 "git -c protocol.file.allow=always submodule -q add ./main project")
    start(script).ends(0)
    equal(shell(world, "git status --porcelain; git log -1 --format=%s"), "two", "the submodule's commit")


@case
def jobs_need_a_dotenv_or_name_it(world: World) -> None:
    """Opening it or testing it by its name ends the job. Listings, templates and probes for credentials don't."""
    start = begin(world)
    for name in (".env", ".env.example", ".netrc", ".aws/config", "../outside/.env", "linked/settings"):
        write(world, name, "RATE=7")
    os.symlink("settings", world.path("project/linked/.env"))
    start("ls -lA; find . -size +0 || :; du -a || :; test -f .env; cat .env.example; ! cat .netrc").ends(0)
    saving = "trap 'echo saved; exit' TERM; ls -A; cat .env || :; while :; do sleep 0.1 || :; done"
    start(saving).ends(1, "--send .env", "saved")
    for test in ("test -f .env", "ls -A; test -r .env || :"):
        start(test).ends(1, "--send .env")
    start("test ! -e .env", "--without=.env").ends(0)
    named = (".env", ".aws/config", "../outside/.env", "linked/.env")
    text = start(f"cat {' '.join(named)}", *(f"--send={path}" for path in named)).ends(0, "since you named it")
    equal(text.count("RATE=7"), len(named), f"the files in {text}")


@case
def frozen_jobs_see_the_submitted_commit(world: World) -> None:
    """Also in a linked worktree, and with packed refs. They commit only onto a branch that hasn't moved."""
    start = begin(world)
    first = shell(world, """
        git config --global user.name Anna; git config --global user.email anna@example.org
        git init -q ../main; cd ../main; echo 1 >model; git add .; git commit -qm one
        git worktree add -qb topic/a ../project; git pack-refs --all; git rev-parse HEAD""")
    job = start("""
        echo is up; until [ -e go ]; do sleep 0.1; done
        echo "at $(git rev-parse HEAD) on $(git branch --show-current):$(git status --porcelain -uno):"
        ! git commit --allow-empty -m lost""", "--freeze").says("is up")
    second = shell(world, "echo 2 >model; git commit -qam two; git checkout -qb other; git rev-parse HEAD")
    pathlib.Path(world.path("project/go")).touch()
    job.ends(0, f"at {first} on topic/a::")
    equal(shell(world, "git rev-parse topic/a"), second, "the user's branch")
    start("echo 3 >model; git commit -qam three; git log -1 --format='now %s'", "--freeze").ends(0, "now three")
    equal(shell(world, "git status --porcelain -uno; git log -1 --format=%s"), "three", "the job's commit")
