"""The record of a public run: followed on real stewards, published as static files, and read without any peer."""

import csv
import filecmp
import functools
import html
import http.server
import os
import re
import shutil
import signal
import subprocess
import tarfile
import threading
from collections.abc import Callable
from pathlib import Path

from harness import GUARD, ROOT, World, case, equal, expect, sentences, until
from support.council import vote
from support.llm.tiny_model import tiny_gguf
from public.meshes import found, guest, link_of
from support.records import SMALLEST, ended, files, follow, verify

COVERS = ("llm/record", "llm/tools/record", "llm/node/record", "runs/ledger/record", "tools/record")
MAIN_CASES = ("a_stored_public_record_replays",)
GATE_CASES = ("an_outsider_gets_the_model_from_a_followed_record",)


def shown(world: World, folder: str = "record") -> dict:
    """The report about a folder, which must be sound from its first change on."""
    return (
        world.run("record", "show", folder, "--json").good().json
        if os.path.exists(world.path(folder, "SHA256SUMS"))
        else {}
    )


def await_record(world: World, follower: subprocess.Popen[str], condition: Callable[[dict], object], what: str) -> None:
    until(lambda: follower.poll() is not None or ((story := shown(world)) and condition(story)), what, every=0.2)
    expect(
        follower.poll() is None,
        "" if follower.poll() is None else f"the follower has ended: {follower.communicate()[1]}",
    )


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        pass


def run_the_pages_commands(world: World, into: str) -> None:
    """Serves the record on loopback, and runs the commands of its page in a new folder."""
    server = http.server.ThreadingHTTPServer(
        ("127.0.0.1", 0), functools.partial(QuietHandler, directory=world.path("record"))
    )
    threading.Thread(target=server.serve_forever, daemon=True).start()
    commands = html.unescape(
        re.findall("<pre>(.*)</pre>", Path(world.path("record", "index.html")).read_text(), re.DOTALL)[0]
    )
    os.mkdir(world.path(into))
    env = {**world.env, "PATH": f"{os.path.dirname(world.binary)}:{os.environ['PATH']}", "no_proxy": "127.0.0.1"}
    done = subprocess.run(
        ["sh", "-ec", commands.replace("URL", f"http://127.0.0.1:{server.server_port}")],
        cwd=world.path(into),
        env=env,
        capture_output=True,
        text=True,
        timeout=GUARD,
        check=False,
    )
    server.shutdown()
    server.server_close()
    equal(done.returncode, 0, f"exit of the page's commands\n{done.stderr}")
    expect("the bits of an honest replay" in " ".join(done.stdout.split()), done.stdout)


@case
def an_outsider_gets_the_model_from_a_followed_record(world: World) -> None:
    """A follower is interrupted, resumes on a steward that was away, and ends with the run. The record names the
    cheat."""
    stewards = found(world)
    first, away = stewards[0], stewards[3]
    link = link_of(first)
    guests = [guest(world, link, f"g{k}", "--rest", "never") for k in range(4)]
    guests.append(guest(world, link, "cheat", "--rest", "never", env={"MYCEL_FAULT": "cheat"}))
    with open(
        world.file("text.txt", sentences(12_000)), "rb"
    ) as text:  # Only a request can ask for fewer copies than 14.
        proposed = first.ask(
            "train",
            file=text.fileno(),
            plain=True,
            model_text=SMALLEST,
            rounds=1000,
            inner_steps=2,
            deadline_s=1,
            honest=4,
            copies=2,
            name="<i>é</i>",
            propose=True,
        )
    expect(proposed and proposed["exit"] == 0, f"the proposal: {proposed}")
    run = proposed["run"]
    vote(stewards[:3], proposed["proposal"], "yes")
    follower = follow(world, first, until(lambda: first.round(run) >= 0 and run, "the run begins"))
    await_record(world, follower, lambda story: story["round"], "the record has a round")
    away.kill()
    expect("can still become void" in verify(world, "record").good().out, "the warning about an unfinished run")
    follower.send_signal(signal.SIGINT)
    ended(follower, 130)
    interrupted = verify(world, "record", "--json").good().json["round"]
    shutil.copy(world.path("record", "checkpoint"), world.path("by_first"))
    until(lambda: first.round(run) > interrupted, "a round closes without the follower")
    away.up("--cpus", "1")
    follower = follow(world, away, until(lambda: away.round(run) >= 0 and run, "the steward knows the run again"))
    await_record(
        world,
        follower,
        lambda story: story["exclusions"] and any(len(r["counted"]) == 2 for r in story["history"]),
        "the record has an exclusion, and a guests' unit",
    )
    vote(stewards[:3], first.json("council", "propose", "end", run)["id"], "yes")
    report = ended(follower, 0)[-1]
    equal(
        (report["stage"], report["ending"], report["signer"]["name"]), ("finished", "stopped", "s4"), "the record's end"
    )
    verify(world, "record", "--since", "by_first").good()

    at_steward = until(
        lambda: (story := first.json("record", "show", run))["stage"] == "finished" and story, "the run ends on all"
    )
    equal(
        {**shown(world), "signer": None}, {**at_steward, "signer": None}, "the reports of the folder and of a steward"
    )
    equal([excluded["name"] for excluded in at_steward["exclusions"]], ["cheat"], "the excluded guests")
    credit = {g["id"]: g["credit"] for g in first.json("credits")["public_runs"][0]["guests"] if g["credit"]}
    rows = list(csv.DictReader(first.run("credits", "--as", "csv").out.splitlines()))
    equal({row["id"]: int(row["credit"]) for row in rows if row["credit"] != "0"}, credit, "a steward's CSV")
    equal([row["name"] for row in rows if row["standing"] == "excluded"], ["cheat"], "its excluded guests")
    expect("this guest, with a credit" in guests[0].run("credits").out, "a guest counts only itself")
    first.run("model", "export", run, "-o", "steward.gguf")
    first.run("record", "export", run, "-o", "lists", "--no-objects")
    for peer in (*guests, *stewards):
        peer.kill()

    equal(
        {m["id"]: m["tokens"] for m in world.run("credits", "lists", "--json").good().json["members"]},
        credit,
        "the record's credits",
    )
    equal(verify(world, "lists", "--json").good().json["steps_checked"], False, "steps of a record without objects")
    world.run("model", "export", "lists", "-o", "none.gguf").good(1)
    run_the_pages_commands(world, "copy")
    expect(
        filecmp.cmp(world.path("copy", "my.gguf"), world.path("steward.gguf"), shallow=False),
        "the outsider's model differs",
    )
    equal(files(world.path("copy")), sorted([*files(world.path("record")), "my.gguf"]), "the files that the sums list")
    expect("<i>" not in Path(world.path("record", "index.html")).read_text(), "the run's name is markup")


@case
def a_public_adapters_record_has_its_pretrained_model(world: World) -> None:
    """The stewards alone train an adapter. Its record replays, and gives the files that a steward gives."""
    stewards = found(world)
    first = stewards[0]
    first.run("model", "add", world.file("tiny.gguf", tiny_gguf()), "--name", "tiny")
    proposed = first.json(
        "train",
        "--model",
        "tiny",
        "--lora",
        "4",
        "--data",
        world.file("text.txt", sentences(20_000)),
        "--rounds",
        "3",
        "--inner-steps",
        "2",
        "--context",
        "32",
        "--deadline",
        "1s",
        "--honest",
        "0",
        "--name",
        "adapter",
        "--propose",
    )
    vote(stewards[:3], proposed["proposal"], "yes")
    until(lambda: stewards[1].round(proposed["run"]) >= 0, "the run begins")
    equal(ended(follow(world, stewards[1], "adapter"), 0)[-1]["trained"], 3, "the record's steps")
    equal(verify(world, "record", "all", "--replay", "--json").good().json["replay"]["steps"], 3, "the replayed steps")
    stewards[1].run("model", "export", "adapter", "--as", "peft", "-o", "by_steward")
    world.run("model", "export", "record", "--as", "peft", "-o", "by_outsider").good()
    names = ["adapter_config.json", "adapter_model.safetensors"]
    equal(
        filecmp.cmpfiles(world.path("by_steward"), world.path("by_outsider"), names, shallow=False)[0],
        names,
        "the equal files",
    )
    stewards[1].run("model", "add", "record/model.gguf", "--name", "merged")


@case
def a_stored_public_record_replays(world: World) -> None:
    """The record of a real run with a cheat, as release 2.0 wrote it."""
    with tarfile.open(os.path.join(ROOT, "tests", "fixtures", "public_record-2.0.tar.xz")) as tar:
        tar.extractall(world.folder)
    report = verify(world, "record", "all", "--replay", "--json").good().json
    equal((report["replay"]["equal"], report["replay"]["units"]), (True, report["units"]), "the replay of all units")
    equal([excluded["name"] for excluded in shown(world)["exclusions"]], ["cheat"], "the excluded guests")
    rows = csv.DictReader(world.run("credits", "record", "--as", "csv").good().out.splitlines())
    equal([row["name"] for row in rows if row["excluded"] == "true"], ["cheat"], "the excluded guests in the CSV")
    with open(world.path("record", "latest"), "r+b") as file:
        file.write(b"other")
    world.run("model", "export", "record", "-o", "model.gguf").good(6)
    expect(not os.path.exists(world.path("model.gguf")), "a changed model is exported")
