"""Small everyday commands: rename, logs -f, cluster ls, and the flags that `up` and `lend` share."""
import re
import socket

from harness import World, await_lending, case, equal, expect, free_port, next_line, until

COVERS = ("node/home/rename.c", "tools/look/logs.c", "tools/cluster/ls.c", "tools/lend.c", "tools/cli/args.c", "tools/lab")
MAIN_CASES = ("a_renamed_peer_keeps_its_permissions",)


@case
def a_renamed_peer_keeps_its_permissions(world: World) -> None:
    """What was lent to ben stays with its key, and doesn't go to a newcomer who takes its old name. A role is never lost."""
    anna = world.founder("anna")
    ben, cleo = world.member("ben", anna), world.member("cleo", anna, role="sponsor")
    key = ben.json("status")["id"]
    until(lambda: "ben" in anna.states(), "anna knows ben")
    anna.run("lend", "tasks", "--lend-to", "ben", "--rest", "never")
    await_lending(anna)
    ben.run("task", "run", "--", "true")
    cleo.run("down")
    expect("--token" in ben.run("rename", "attic", status=2).err, "the remedy")
    expect("invalid peer name" in ben.run("rename", "at tic", status=2).err, "a name with a space")
    expect("--role sponsor" in cleo.run("rename", "cellar", "--token", anna.json("invite")["token"], status=4).err, "a sponsor's role")
    expect("keeps its name cleo" in cleo.run("join", anna.json("invite")["token"], "--name", "cellar", "--detach").err, "join with another name")
    process = ben.pid()
    ben.run("rename", "attic", "--token", "-", stdin=anna.json("invite")["token"])
    equal((ben.pid(), ben.json("status")["name"]), (process, "attic"), "the running peer")
    other = world.peer("other")
    other.run("join", anna.json("invite")["token"], "--name", "ben", "--listen", f"127.0.0.1:{free_port()}", "--detach")
    until(lambda: cleo.states() == dict.fromkeys(("anna", "attic", "ben", "cleo"), "alive"), lambda: f"cleo sees {cleo.states()}")
    equal(ben.json("status")["id"], key, "its key")
    equal(ben.run("task", "run", "--", "echo", "still").out, "still\n", "the renamed peer's task")
    other.run("task", "run", "--detach", "--", "true")
    until(lambda: "lends itself to others" in str(other.json("status")["work"]), "the newcomer is refused")
    anna.run("down")
    anna.run("rename", "hall")
    anna.up()
    until(lambda: ben.states().get("hall") == "alive", "the founder's new name arrives")
    ben.run("down")
    ben.up("--cpus", "1")
    equal(ben.json("status")["name"], "attic", "its name after a restart")


@case
def a_cluster_is_listed_and_renamed(world: World) -> None:
    """`cluster ls` finds the usual homes; the file certifies a new name; a try of the bulk port counts as no refusal."""
    equal(world.run("cluster", "ls", "--json").good().json["clusters"], [], "before there is one")
    world.run("cluster", "new", "lab").good()
    (listed,) = world.run("cluster", "ls", "--json").good().json["clusters"]
    equal((listed["name"], listed["role"], listed["hosts"]), ("lab", "administrator", []), "the cluster")
    with open(f"{listed['home']}/hosts", "w") as file:  # as `cluster up` leaves it
        file.write("n1\nanna@n2\n")
    expect("hosts  n1 anna@n2\n" in world.run("cluster", "ls").good().out, "its hosts")
    member, start = world.peer("member"), ("--cluster", "lab.cluster", "--no-lan", "--listen", f"127.0.0.1:{free_port()}")
    member.up(*start, "--name", "n1")
    member.run("down")
    member.run("rename", "n9", "--cluster", "lab.cluster")
    member.up(*start)
    status = member.json("status")
    equal(status["name"], "n9", "its name")
    for sent in (b"", b"", b"", bytes(200)):
        with socket.create_connection(("127.0.0.1", status["bulk_port"])) as s:
            s.sendall(sent)
    equal(until(lambda: member.json("status")["refused_by"]["links"].get("NO_HELLO"), "the garbage is counted"), 1, "refusals")


@case
def logs_are_followed(world: World) -> None:
    """Each line of the log comes once, in order."""
    anna = world.founder("anna")
    follower = world.start("--home", anna.home, "logs", "-f", "-n", "1")
    lines = [next_line(follower.stdout)]
    for name in ("ben", "cleo"):
        world.member(name, anna)
        while not re.search(rf"\b{name}\b", lines[-1]):
            lines.append(next_line(follower.stdout))
    expect("".join(lines) in anna.log(), f"not a piece of the log: {lines}")


@case
def up_and_lend_take_the_same_flags(world: World) -> None:
    """Each form gives the same setting with both; and the lab that `mycel help` advertises runs a task."""
    anna = world.founder("anna")
    for flags, wanted in ((("--lend-gpu", "--lend-network", "yes"), (True, True)), (("--lend-gpu=no", "--no-network"), (False, False)),
                          (("--lend-gpu", "yes", "--lend-network=no", "--lend-folder", "none"), (True, False))):
        for verb in (("up", "--detach"), ("lend",)):
            if verb[0] == "up":
                anna.run("down")
            anna.run(*verb, "--lend", "tasks", *flags)
            told = anna.json("lend")
            equal((told["lend"], told["lend_gpu"], told["lend_network"], told["lend_folders"]), ("tasks", *wanted, []), f"{verb[0]} {flags}")
    words = re.search(r"mycel (lab up .*)", world.run("help").good().out).group(1).replace(" 4 ", " 2 ").split()
    world.run("--home", world.path("lab-home"), *words).good()
    equal(world.peer("lab-home/lab/1").run("task", "run", "--", "echo", "ripe").out, "ripe\n", "a task in the lab")
