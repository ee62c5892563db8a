"""A newcomer's first commands: a lab's load, two members with one key or one name, mistyped commands, and the examples of the help."""
import os
import re
import shlex
import shutil

from harness import ROOT, Peer, World, await_lending, case, equal, expect, free_port, sentences, until

COVERS = ("tools/lab", "node/inspect", "tools/cli")
MAIN_CASES = ("lab_shows_its_load", "suggestions_do_what_was_typed")


def troubles(peer: Peer) -> list[tuple[str, str]]:
    members = peer.json("status", "--all", status=None)["members"]
    return sorted((m["name"], p["trouble"]) for m in members for p in m["problems"] if p["trouble"] in ("member-copied", "name-twice"))


@case
def lab_shows_its_load(world: World) -> None:
    """Unless its mycel.conf says otherwise, whose lines stay."""
    first, _ = world.lab(2)

    def private() -> list[bool]:
        return until(lambda: len(rows := first.ask("load")["rows"]) == 2 and [row["private"] for row in rows], "both answer")

    equal(private(), [False, False], "private loads")
    world.run("--home", world.path("lab-home"), "lab", "down").good()
    conf = world.file("lab-home/lab/mycel.conf", "# mine\nshow =\n")
    world.run("--home", world.path("lab-home"), "lab", "up", "2").good()
    equal(sorted(private()), [False, True], "private loads after the owner's line")
    with open(conf) as file:
        equal(file.read(), "# mine\nshow =\n", "the owner's file")


@case
def suggestions_do_what_was_typed(world: World) -> None:
    """A guessed word gets no suggestion, or one with its meaning. tests/unit/llm/tools/args.c has more."""
    for typed, meant in (("cluster join lab", None), ("cluster create lab", "'mycel cluster new'"), ("run hostname", "'mycel task run'"),
                         ("lend tasks --gpu", "--lend-gpu"), ("cluster nwe lab", "'mycel cluster new'"), ("stop 3fa1", None)):
        said = " ".join(world.peer("anna").run(*typed.split(), status=2).err.split())
        equal(next(iter(re.findall(r"did you mean (.*?)\?", said)), None), meant, f"the suggestion for '{typed}'")


@case
def copied_home_is_told_to_the_mesh(world: World) -> None:
    """Another member's `status --all` fails, and names the member."""
    anna = world.founder("anna")
    ben = world.member("ben", anna)
    ben.run("down")
    shutil.copytree(ben.home, world.path("copy"))
    ben.up("--cpus", "1")
    world.peer("copy").up("--cpus", "1", "--listen", f"127.0.0.1:{free_port()}")
    until(lambda: troubles(anna) == [("ben", "member-copied")] and anna.run("status", "--all", status=None).status == 1, "anna is told")


@case
def taken_name_is_told_to_the_mesh(world: World) -> None:
    """Both members get a warning with their ids, which ends with a new name."""
    anna = world.founder("anna")
    ben, second = world.member("ben", anna), world.peer("second")
    second.run("join", "-", "--name", "ben", "--listen", f"127.0.0.1:{free_port()}", "--detach", "--cpus", "1", stdin=anna.json("invite")["token"])
    until(lambda: troubles(anna) == [("ben", "name-twice")] * 2, "anna is told of both")
    said = anna.run("status", "--all").out
    expect(all(peer.json("status")["id"][:8] in said for peer in (ben, second)), f"their ids in:\n{said}")
    second.run("rename", "cleo", "--token", anna.json("invite")["token"])
    until(lambda: not troubles(anna), "the warnings end")


@case
def examples_of_the_help_work(world: World) -> None:
    """The examples run in this order on a mesh of two. The others need ssh, root, Blender, a model or a terminal; a unit test parses them."""
    anna = world.founder("anna")
    attic = world.member("attic", anna, "--lend", "tasks", "--rest", "never")
    await_lending(attic)
    world.file("text.txt", sentences(200_000))
    world.file("visits.csv", "day,visits\n1,7\n")
    os.symlink(os.path.join(ROOT, "examples"), world.path("examples"))
    os.symlink(os.path.join(ROOT, "bench/records/banking77"), world.path("first-record"))  # in place of `record export`
    commands = """invite, invite ls, lend, lend pause, lend resume, lend drain, lend reset, conf, hw, logs, peers, ping, map, mine, mine ls, mine rm,
        task, task run, task ls, kernel run, kernel check, store put, store get, store ls, council propose, store pin, store unpin, store rm, data add, data show,
        data offer, data log, data ls, data rm, council, council heirs, credits, record verify, model, serve ls, sim tasks, sim steps,
        version, completion, help, rename, down"""
    for command in commands.split(","):
        example = world.run("help", *command.split()).good().out.splitlines()[0]
        expect(example.startswith("example: mycel "), f"the help of '{command}' begins with: {example}")
        anna.run(*shlex.split(example)[2:])
