"""Offers: files that stay with their owners, and Python's steps over them. The analyst's programs are in offers_program.py."""
import os
import pathlib
import subprocess

from harness import ROOT, Peer, World, c_compiler, case, equal, expect, free_port, until
from support.steps import run

COVERS = ("node/steps", "sched/steps", "node/task/offered_files.c", "tools/store/offers.c", "python", "hip/launcher", "client/kernel_step.c")
MAIN_CASES = ("offers_give_the_pooled_answer",)
GATE_CASES = ("offers_keep_secrets_from_third_members",)


def analyse(world: World, analyst: Peer, name: str, *others: Peer) -> "subprocess.CompletedProcess[str]":
    try:
        return run(world, analyst, name, *others, program="offers_program.py")
    finally:
        os.unlink(world.path("site-packages"))


def mesh_of(world: World, *names: str) -> list[Peer]:
    """The analyst anna, and members that lend nothing."""
    anna = world.founder("anna")
    peers = [anna, *(world.member(name, anna) for name in names)]
    for peer in peers:
        until(lambda p=peer: all(p.states().get(name) == "alive" for name in ("anna", *names)), "all are known")
    return peers


def offer_rows(world: World, holders: list[Peer], *flags: str) -> None:
    """Holder k has the numbers from 100 k + 1 to 100 k + 10, in a file that only its owner can read."""
    for k, holder in enumerate(holders):
        path = world.file(f"rows{k}.csv", "".join(f"{100 * k + i}\n" for i in range(1, 11)))
        os.chmod(path, 0o600)
        holder.run("data", "offer", "heart", path, "--to", "anna", *flags)


def refused(peer: Peer, words: str, text: str) -> None:
    result = peer.run(*words.split(), status=(1, 2, 4, 6))
    expect(text in " ".join(result.err.split()), f"'{words}' should say {text!r}: {result.err}")


@case
def offers_give_the_pooled_answer(world: World) -> None:
    """Files and a folder on members that lend nothing: totals, loaders, the owner's log and its quota. Nothing else runs there."""
    anna, ben, cleo = mesh_of(world, "ben", "cleo")
    offer_rows(world, [ben, cleo])
    folder = pathlib.Path(world.path("scans"))
    (folder / ("deep" * 30)).mkdir(parents=True)
    (folder / ("deep" * 30) / "ä b.txt").write_bytes(b"x" * 3_000_001)
    (folder / "empty").touch()
    (folder / ".hidden").write_text("no")
    (folder / "link").symlink_to(os.path.join(ben.home, "key"))
    os.mkfifo(folder / "pipe")
    said = ben.run("data", "offer", "scans", str(folder), "--to", "anna", "--quota", "2").err
    expect("Left out: 2" in said and "2 files" in said, f"what was offered: {said}")
    listed = [(row["name"], row["holder"], row["bytes"], row["state"]) for row in anna.json("data", "ls", "--all")["offered"]]
    equal(sorted(listed), [("heart", "ben", 21, "ready"), ("heart", "cleo", 40, "ready"), ("scans", "ben", 3_000_001, "ready")], "offered to anna")
    expect("cleo" in anna.run("data", "ls", "--all").out and "anna" in ben.run("data", "ls").out, "the tables")
    analyse(world, anna, "totals")

    entries = ben.json("data", "log", "heart")["entries"]
    sources = {entry["code"]: ben.run("data", "log", "heart", "--source", entry["code"][:12]).out for entry in entries}
    step, = (entry for entry in entries if "def scaled_sum" in sources[entry["code"]])
    equal((step["member"], step["calls"], step["bytes"] > 20 * 8), ("anna", 20, True), "the entry of a loop")
    expect("def scale(" in sources[step["code"]], "the source has the helper that the function calls")
    expect(step["code"][:12] in ben.run("data", "log", "heart").out, "the log's table")
    expect(not anna.json("task", "ls")["tasks"] and "task.worker_started" not in anna.log(), "something ran on the caller, or as a task")


@case
def kernels_run_over_offers(world: World) -> None:
    """Each holder launches over its own rows, also none. The totals are the pooled ones, and the owner's log has the kernel."""
    anna, ben, cleo = mesh_of(world, "ben", "cleo")
    offer_rows(world, [ben, cleo])
    analyse(world, anna, "kernels", cleo)
    sources = [ben.run("data", "log", "heart", "--source", entry["code"][:12]).out for entry in ben.json("data", "log", "heart")["entries"]]
    equal([source.splitlines()[0] for source in sources if "__global__ void dot" in source],
          ["// kernel measure", "// kernel dot", "// kernel next"], "kernels in the log, each once")


@case
def offers_give_pooled_statistics(world: World) -> None:
    """mycel.stats over two holders' rows."""
    anna, *holders = mesh_of(world, "ben", "cleo")
    offer_rows(world, holders)
    analyse(world, anna, "pooled")


@case
def offers_keep_secrets_from_third_members(world: World) -> None:
    """Rows, values, arguments, output and tracebacks reach no third member, and no home. An ordinary step shows that the tap works."""
    subprocess.run([*c_compiler(), "-shared", "-fPIC", "-o", world.path("tap.so"),
                    os.path.join(ROOT, "tests/e2e/python_steps/message_tap.c"), "-ldl"], check=True)
    anna = world.founder("anna")
    taps = {name: {"MYCEL_FAULT": "curve", "LD_PRELOAD": world.path("tap.so"), "MESSAGE_TAP": world.path(f"{name}.tap")}
            for name in ("ben", "cleo", "eve")}
    # In a tree, one member of the other site would add up the others' values.
    eve = world.member("eve", anna, "--lend", "tasks", "--site", "far", env=taps["eve"])
    ben, cleo = (world.member(name, anna, "--site", "far", env=taps[name]) for name in ("ben", "cleo"))
    for holder, name in ((ben, "ben"), (cleo, "cleo")):
        until(lambda p=holder: "anna" in p.states(), "the holder knows anna")
        holder.run("data", "offer", "heart-ward", world.file(f"{name}.csv", f"SECRET-row-{name}"), "--to", "anna")
    until(lambda: "task.lends" in eve.log() and len(anna.states()) == 4, "eve lends")
    equal(eve.json("data", "ls", "--all")["offered"], [], "offered to eve")
    ran = analyse(world, anna, "secrets", ben, cleo, eve)
    expect("SECRET-row-ben" in ran.stdout and "SECRET-row-cleo" in ran.stdout, f"the analyst gets the output: {ran.stdout}")
    heard = {name: pathlib.Path(tap["MESSAGE_TAP"]).read_bytes() for name, tap in taps.items()}
    expect(b"PUBLIC-argument" in heard["eve"] and b"SECRET-argument" in heard["ben"], "the tap has the arguments of a member's own steps")
    expect(b"SECRET-" not in heard["eve"] and b"heart-ward" not in heard["eve"], "a third member has received a secret")
    expect(b"SECRET-row" not in heard["ben"] + heard["cleo"], "a holder has received another's value")


@case
def offers_are_for_named_keys(world: World) -> None:
    """A member that wasn't named is refused, also under a named member's name. So are homes, and names of texts."""
    anna, ben, eve = mesh_of(world, "ben", "eve")
    offer_rows(world, [ben])
    analyse(world, eve, "stranger")
    namesake = world.peer("namesake")
    token = anna.json("invite")["token"]
    namesake.run("join", "-", "--name", "anna", "--listen", f"127.0.0.1:{free_port()}", "--detach", "--cpus", "1", stdin=token)
    until(lambda: namesake.states().get("ben") == "alive" and [p["name"] for p in ben.json("peers")["peers"]].count("anna") == 2, "both are known")
    analyse(world, namesake, "stranger")
    equal(ben.json("data", "log", "heart")["entries"], [], "code that ran for strangers")
    refused(ben, "data offer more rows0.csv --to anna", "2 peers are called 'anna'")
    refused(ben, "data offer more rows0.csv --to ev", "whole name")
    refused(ben, "data offer more rows0.csv", "--to MEMBER")
    refused(ben, "data offer ../more rows0.csv --to eve", "invalid name")
    refused(ben, "data offer more /dev/null --to eve", "no regular file")
    refused(ben, f"data offer more {ben.home}/key --to eve", "lies in a peer's home")
    refused(ben, f"data offer more {world.folder} --to eve", "is a peer's home")
    world.file("letters.txt", "Dear reader, this is a text.\n" * 50)
    ben.run("data", "add", "letters.txt", "--name", "letters")
    refused(ben, "data offer letters rows0.csv --to eve", "is a text for training")
    refused(ben, "data add letters.txt --name heart", "is an offer")
    anna.run("data", "ls", "--all")
    for peer in (ben, anna):
        refused(peer, "train --model small --data heart", "is an offer")
    refused(ben, "serve small --with heart", "is an offer")
    analyse(world, anna, "unnamed", ben)


@case
def offers_name_missing_holders(world: World) -> None:
    """A changed file, a withdrawn offer and a stopped holder are errors, unless allowed. Offers and logs last over a restart."""
    anna, ben, cleo = mesh_of(world, "ben", "cleo")
    offer_rows(world, [ben, cleo])
    analyse(world, anna, "losses", ben, cleo)
    anna.run("down")
    anna.up()
    analyse(world, anna, "absent")
    cleo.up()
    equal([row["state"] for row in cleo.json("data", "ls")["offers"]], ["ready"], "after a restart")
    expect(sum(entry["calls"] for entry in cleo.json("data", "log", "heart")["entries"]) > 3, "the counters have lasted")
    until(lambda: anna.states()["cleo"] == "alive", "cleo is back")
    analyse(world, anna, "whole")

    cleo.run("down")
    log = pathlib.Path(cleo.home, "offers", "heart", "log")
    log.write_text(log.read_text().replace('"anna"', '"anne"'))
    os.rename(world.file("new.csv", "1\n"), world.path("rows1.csv"))
    cleo.up()
    refused(cleo, "data log heart", "signature")
    equal([row["state"] for row in cleo.json("data", "ls")["offers"]], ["changed"], "a file that was replaced meanwhile")
