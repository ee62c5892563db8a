"""Words and names as people have them: hashes by their first digits, pipes, names that are no UTF-8, where a peer listens."""
import glob
import os
import socket
import subprocess

from harness import Peer, World, case, equal, expect, free_port, sentences, tiny_run, until

COVERS = ("tools",)


def refused(peer: Peer, words: tuple[str, ...], status: int, *said: str) -> None:
    told = peer.run(*words, status=status).err
    expect(all(part in told for part in said), f"{words}: {told}")


@case
def first_digits_and_pipes(world: World) -> None:
    """Whatever hash is printed counts by its first digits, an unclear one names who is meant; - is standard input and output."""
    peer = world.founder()
    run = tiny_run(world, peer, 1, steps=1)
    until(lambda: peer.show(run)["state"] == "done", "the run ends")
    data = peer.show(run)["data"]
    again = peer.json("train", "--data", data[:8], "--model", "-", "--rounds", "100000", "--inner-steps", "1", "--deadline", "0s",
                      "--detach", stdin="preset = small\nlayers = 1\n")["run"]
    equal(peer.show(again[:8])["data"], data, "the data set of eight digits")
    peer.run("runs", "cancel", again[:12])
    piped = peer.json("train", "--data", "-", "--model", world.path("tiny.model"), "--rounds", "1", "--inner-steps", "1", "--detach",
                      stdin=sentences(9000))["run"]
    equal(peer.show(piped)["id"], piped, "the run on standard input")

    kept = peer.json("store", "put", "-", "--name", "letters", "--copies", "1", stdin="a\0b\n")["object"]
    for name in (kept[:4], kept[:8].upper(), "letters"):
        equal(peer.run("store", "get", name, "-o", "-").out, "a\0b\n", name)
    equal(peer.run("map", "-o", "-", "--as", "dot").out.split()[0], "graph", "a map on standard output")
    refused(peer, ("store", "put", "-"), 2, "--name")

    invitations = [peer.json("invite")["id"] for _ in range(17)]
    first = next(d for d in "0123456789abcdef" if sum(i.startswith(d) for i in invitations) > 1)
    refused(peer, ("invite", "revoke", first), 2, *[i[:8] for i in invitations if i.startswith(first)][:4])
    equal(peer.json("invite", "revoke", invitations[0][:10])["id"], invitations[0], "which one is closed")
    for words in (("invite", "--uses", "4294967297"), ("runs", "show", run, "--round", "9223372036854775808")):
        refused(peer, words, 2, words[-1])
    until(lambda: {run[:8], "p1", "small", "letters"} <= set(peer.run("completion", "--offer", "runs,peers,presets,objects").out.split()),
          "all of it is offered to a shell")  # the daemon is given half a second


@case
def newest_run_that_learned(world: World) -> None:
    """`generate` without a run takes the newest that has closed a round, not one that has just begun."""
    peer = world.founder()
    equal(peer.run("generate", status=1).err.count(f"'mycel --home {peer.home} train"), 1, "what to do without a run")
    run = tiny_run(world, peer, 1, steps=1)
    until(lambda: peer.show(run)["state"] == "done", "the run ends")
    later = tiny_run(world, peer, 2, steps=100_000)
    until(lambda: peer.show(later)["state"] == "running", "the next one begins")
    equal(peer.json("generate", "--max-tokens", "3")["run"], run, "whose text it is")


@case
def files_from_windows(world: World) -> None:
    """A token, mycel.conf and a model file in UTF-16, as PowerShell and Notepad write them, are read as the text they show."""
    first, second = world.founder(), world.peer("p2")
    conf = world.file("conf", 'cpus = "1"\r\nname = p2\r\n'.encode("utf-16"))
    token = world.file("token", (first.json("invite")["token"] + "\r\n").encode("utf-16"))
    with open(token, "rb") as file:
        done = subprocess.run([world.binary, "--home", second.home, "join", "-", "--listen", f"127.0.0.1:{free_port()}", "--detach"],
                              stdin=file, env={**world.env, "MYCEL_CONF": conf}, capture_output=True, text=True)
    equal(done.returncode, 0, f"exit of join: {done.stderr}")
    status = second.json("status")
    equal((status["name"], second.json("hw")["peer"]["limits"]["cpus"]), ("p2", 1), "name and cpus")
    model = world.file("model", "preset = small\r\nlayers = 1\r\n".encode("utf-16"))
    run = first.json("train", "--data", world.file("text", sentences(9000)), "--model", model, "--rounds", "1", "--inner-steps", "1",
                     "--detach")["run"]
    equal(first.show(run)["spec"]["model"]["layers"], 1, "layers")
    table = world.file("table.csv", "\ufeffname,n\r\nspore,1\r\n".encode("utf-16"))  # with two marks
    expect("echo spore" in first.run("task", "run", "--dry-run", "--table", table, "--", "echo", "{name}").out, "a row")


@case
def names_from_a_disk(world: World) -> None:
    """A home and a file whose names are Latin-1: every verb works, and its JSON is whole."""
    peer = world.peer(os.fsdecode(b"h\xe9"))
    peer.json("init", "m", "--name", "p1", "--listen", f"127.0.0.1:{free_port()}")
    equal(peer.json("up", "--detach", "--cpus", "1")["home"], world.path("h?"), "its home as JSON has it")
    equal((peer.json("status")["home"], peer.json("conf")["home"]), (world.path("h?"), world.path("h?")), "the same")
    file = os.fsdecode(b"caf\xe9.txt")
    world.file(file, sentences(5000))
    peer.json("doctor", "--bundle", world.path(file + ".tar"), status=None)
    expect(os.path.exists(world.path(file + ".tar")), "no bundle")
    refused(peer, ("store", "put", world.path(file)), 2, "--name")
    equal(peer.json("store", "put", world.path(file), "--name", "menu", "--copies", "1")["names"][0]["name"], "menu", "its name")


def words_of_processes() -> bytes:
    """What anybody on this machine sees of all processes."""
    seen = b""
    for path in glob.glob("/proc/[0-9]*/cmdline"):
        try:
            with open(path, "rb") as words:
                seen += words.read()
        except OSError:
            pass
    return seen


@case
def where_it_listens(world: World) -> None:
    """localhost is an address, --listen is kept, a taken port costs no token, and `join` goes on with another one."""
    first, second, port, other = world.peer("p1"), world.peer("p2"), free_port(), free_port()
    first.run("init", "m", "--name", "p1", "--listen", f"localhost:{port}")
    first.up("--cpus", "1")
    equal(first.json("status")["port"], port, "the port of localhost")
    first.run("down")
    first.up("--cpus", "1", "--listen", f"127.0.0.1:{other}")
    first.run("down")
    first.up("--cpus", "1")
    equal(first.json("status")["port"], other, "the port that was named last")

    token = first.json("invite")["token"]
    words = ("join", token, "--name", "p2", "--detach", "--cpus", "1", "--listen")
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        refused(second, (*words, f"127.0.0.1:{taken.getsockname()[1]}"), 4, "in use by python", "--listen 127.0.0.1:")
    equal(first.json("invite", "ls")["invitations"][0]["uses_left"], 1, "uses of the token")
    second.run(*words, f"127.0.0.1:{free_port()}")
    expect(token.encode() not in words_of_processes(), "the token stands among the processes' words")
    second.run("down")
    port = free_port()
    expect("Already a member" in second.run(*words, f"127.0.0.1:{port}").err, "it says that it is a member")
    equal(second.json("status")["port"], port, "the port of the second try")
