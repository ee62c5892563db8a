"""A repeated command follows its earlier task, unless that may have read other files."""
import os

from harness import Peer, World, case, equal, expect, single_job_case, until
from support.reach_world import on_disk, ready
from support.tasks import came, state_of

COVERS = ("tools/task", "node/task")


def with_shared_folder(world: World, **files: str) -> Peer:
    on_disk(world, as_user=False)
    os.mkdir(world.path("shared"))
    for name, text in files.items():
        os.chmod(world.file(f"shared/{name}", text), 0o666)
    os.chmod(world.path("shared"), 0o777)  # root's parts have nobody's rights
    first = world.founder()
    ready(world.member("lender", first, "--lend", "tasks", "--lend-folder", world.path("shared") + ":rw"))
    return first


def submit(peer: Peer, *words: str) -> str:
    return peer.run("task", "run", "--detach", "--retries", "0", *words).out.strip()


def finish(peer: Peer, *words: str) -> str:
    task = submit(peer, *words)
    until(lambda: state_of(peer, task) == "ready", "the task has run")
    return task


def expect_refusal(peer: Peer, task: str, *words: str) -> None:
    said = peer.run("task", "run", "--detach", "--retries", "0", *words, status=4).err
    expect(task[:8] in said and "--anew" in said, said)


@single_job_case
def an_edited_job_runs_again(world: World) -> None:
    """Any file in a shared folder may have changed, such as a module. Only a task with sent files is followed."""
    first = with_shared_folder(world, job=". ${0%job}./module")
    for command in (("--workdir", "shared", "--", "sh", "job"), ("--", "sh", world.path("shared/job"))):
        world.file("shared/module", "echo old")
        old = finish(first, *command)
        world.file("shared/module", "echo new")
        equal(first.run("task", "run", "--retries", "0", *command).out, "new\n", f"the output of {command}")
        equal(first.run("task", "get", old).out, "old\n", "the first task's output")
    command = ("--send", "shared", "--", "sh", "shared/job")
    sent, anew = finish(first, *command), finish(first, "--anew", *command)
    said = " ".join(first.run("task", "run", "--retries", "0", *command).err.split())
    expect(sent != anew and all(text in said for text in ("earlier run", anew[:8], "--anew")), said)


@single_job_case
def a_command_names_files_in_many_ways(world: World) -> None:
    """Nobody lends, so all tasks stay. An edit keeps the file's size and time."""
    on_disk(world, as_user=False)
    peer = world.founder()
    os.makedirs(world.path("d/2"))
    inside = ("--workdir", "d")
    for name, command in (
            ("a", ("--", "cat", world.path("d/a"))),
            ("a", ("--shell", "--", f"cd {world.path('d')} && cat a")),
            ("a", (*inside, "--", "sim", "--config=a")),
            ("a", (*inside, "--env", "CONFIG=a", "--", "sim")),
            ("a", (*inside, "--", "python3", "-c", "print(open('a').read())")),
            ("a b", (*inside, "--shell", "--", "# it's\ntrue;wc<'a b'|cat")),
            ("k=1,2", (*inside, "--shell", "--", "cat k=1,2")),
            ("x.csv", (*inside, "--shell", "--", "cat *.csv")),
            ("b c.in", (*inside, "--list", "a,b c", "--shell", "--", "cat {}.in")),
            ("2/a", (*inside, "--each", "1-2", "--shell", "--", "cd {} && cat a")),
            ("a", (*inside, "--list", "true,sh a", "--shell", "--", "{}")),
            ("x.cfg", ("--folder", "d", "--each", "d/x.csv", "--", "sim", "{.}.cfg"))):
        world.file(f"d/{name}", "old")
        task = submit(peer, *command)
        before = os.stat(world.file(f"d/{name}", "old"))
        expect_refusal(peer, task, *command)
        os.utime(world.file(f"d/{name}", "new"), ns=(before.st_atime_ns, before.st_mtime_ns))
        expect(submit(peer, *command) != task, f"{command} follows its task after an edit")


@single_job_case
def a_running_job_is_not_started_twice(world: World) -> None:
    """Its command names its output, and so does a task that waits for it. An edited script is a new task all the same."""
    first = with_shared_folder(world, job="echo begun | tee $1 $2; sleep 300", existing="")
    command = ("--workdir", "shared:rw", "--", "sh", "job", "existing", "fresh")
    task = submit(first, *command)
    later_command = ("--after", task, "--workdir", "shared", "--", "cat", "existing", "fresh")
    later = submit(first, *later_command)
    until(lambda: list(came(world, ["existing", "fresh"], "shared").values()) == ["begun\n"] * 2, "it has written")
    expect_refusal(first, task, *command)
    world.file("shared/existing", "more")
    equal(submit(first, *later_command), later, "the waiting task")
    world.file("shared/job", "true")
    expect(submit(first, *command) != task, "the edited job follows the running one")


@single_job_case
def a_job_that_changes_its_inputs_is_not_started_twice(world: World) -> None:
    """Their times are in the task's description, so the peer takes the same command for another."""
    first = with_shared_folder(world, data="")
    command = ("--each", "shared/data", "--folder", "shared:rw", "--shell", "--", "echo begun >> {}; sleep 300")
    task = submit(first, *command)
    until(lambda: came(world, ["data"], "shared")["data"], "it has written")
    expect_refusal(first, task, *command)
    expect(submit(first, "--anew", *command) != task, "--anew follows the running task")
    copied = ("--each", world.file("copied", "old"), *command[2:])
    task = submit(first, *copied)
    world.file("copied", "new")
    expect(submit(first, *copied) != task, "an edit of a copied input, which no part can change here")


@case
def resume_runs_parts_whose_named_file_has_changed(world: World) -> None:
    """A mended script keeps the finished parts only if the user says so."""
    first = with_shared_folder(world, job="cat $1", in1="a", in2="b")
    command = ("task", "run", "--resume", "-k", "--each", "1-2", "--workdir", "shared", "--", "sh", "job", "in{}")
    equal(first.run(*command).out, "ab", "the first run")
    world.file("shared/in2", "c")
    world.file("shared/job", "cat < $1")
    expect("shared/job" in first.run(*command, status=4).err, "the changed script isn't named")
    equal(first.run(*command[:3], "--allow-changed", *command[3:]).out, "c", "the second run")


@case
def resume_mixes_no_results(world: World) -> None:
    """A changed header runs the rows again, and a changed module of a sent folder is refused, also before its fetch."""
    first = with_shared_folder(world, job=". shared/module", module="echo $1")
    words = ("--table", "rows.csv", "--send", "shared", "--", "sh", "shared/job", "{a}")
    resume = ("task", "run", "--resume", *words)
    world.file("rows.csv", "a,b\n1,2\n")
    equal(first.run(*resume).out, "1\n", "the first run")
    world.file("rows.csv", "b,a\n1,2\n")
    equal([first.run(*resume).out for _ in range(2)], ["2\n", ""], "the runs with another header")
    world.file("shared/module", "echo new $1")
    expect("--send shared" in " ".join(first.run(*resume, status=4).err.split()), "the changed folder isn't named")
    finish(first, "--anew", *words)
    world.file("shared/module", "echo newer $1")
    equal(first.run(*resume, status=4).out, "", "the output of the earlier module")
    expect("empty value" in first.run("task", "run", "--list", "a,,b", "--", "echo", "{}", status=2).err, "a gap")
