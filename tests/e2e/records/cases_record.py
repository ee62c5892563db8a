"""A run's record: exported, told, checked by our program and by one that has none of our code, and computed again."""
import csv
import os
import random
import re
import shutil
import subprocess
import sys

from harness import ROOT, World, case, equal, expect, free_port, sentences, tiny_run, until, wait_for_round
from support.llm.tiny_model import tiny_gguf
from support.records import credits_agree, files, flip, log_by_http, sum_anew, verify
from support.views.live_page import get

COVERS = ("llm/record", "runs/ledger/record", "llm/node/record", "llm/tools/record", "tools/record")
MAIN_CASES = ("a_record_is_checked_by_strangers", "credits_are_counted_the_same_by_strangers")
FLIPS = 400 if os.environ.get("MYCEL_FULL") else 40


def same_by_http(port: int, run: str, folder: str) -> None:
    """The same, and no others."""
    log_by_http(port, run, folder)
    for name in "tile/0/000.p/9", "tile/0/001", "tile/0/../../checkpoint", "SHA256SUMS", "":
        equal(get(port, f"/api/v1/runs/{run}/log/{name}").status, 404, f"status of '{name}'")


@case
def a_record_is_checked_by_strangers(world: World) -> None:
    """Two peers train two rounds; the exported folder verifies offline, is replayed, and any changed bit is found (exit 6)."""
    port = free_port()
    peer = world.peer("anna")
    peer.run("init", "test", "--name", "anna", "--listen", "127.0.0.1:0")
    peer.up("--cpus", "1", "--http", str(port))
    second = world.member("ben", peer)
    until(lambda: peer.states().get("ben") == "alive", "the two see each other")
    run = tiny_run(world, peer, 2, "--name", "letters", "--source", "made up", "--licence", "CC0-1.0", text=sentences(20_000))
    wait_for_round([peer, second], run, 2)
    until(lambda: peer.closed(run).get("state") == "done", "the run ends")
    folder = world.path("letters")
    said = peer.run("record", "export", "letters", "-o", folder).err
    expect("anna, ben" in " ".join(said.split()) or "ben, anna" in " ".join(said.split()), f"it doesn't say whom it publishes: {said}")
    equal(peer.run("record", "export", run, "-o", folder, status=None).status, 4, "exit where the folder is there")
    equal([name for name in os.listdir(world.folder) if ".part" in name], [], "what exports leave beside the folder")
    good = verify(world, folder).good()
    expect("ends at height" in " ".join(good.out.split()), good.out)
    world.run("model", "export", folder, "-o", "recorded.gguf").good()
    peer.run("record", "verify", "recorded.gguf")
    members = world.run("credits", folder, "--json").good().json["members"]
    equal([member["units"] for member in members], [2, 2], "the record's credits")
    told = world.run("record", "show", folder).good().out
    expect("letters" in told and "ben" in told and max(map(len, told.splitlines())) <= 80, told)
    expect("source made up; licence CC0-1.0" in " ".join(told.split()), f"what is claimed of the data isn't told: {told}")
    equal(peer.json("record", "show", run)["params"], peer.closed(run)["params_hash"], "parameters that the daemon tells")
    same_by_http(port, run, folder)
    reader = subprocess.run([sys.executable, os.path.join(ROOT, "tests/readers/tlog.py"), folder], capture_output=True, text=True,
                            check=False)
    equal(reader.returncode, 0, f"exit of the reader in Python ({reader.stdout.strip()})")
    for slot in 0, 1:
        again = verify(world, folder, f"2/{slot}", "--replay", "--json").good().json["replay"]
        equal((again["equal"], again["computed"]), (True, again["committed"]), f"slot {slot} computed again")
    pick, names = random.Random(1), files(folder)
    for number in range(FLIPS):
        name = names[number % len(names)]
        path = os.path.join(folder, name)
        bit = pick.randrange(8 * os.path.getsize(path))
        flip(path, bit)
        found = verify(world, folder)
        expect(found.status == 6 and found.err, f"bit {bit} of {name}: exit {found.status}, {found.err}")
        flip(path, bit)
    verify(world, folder).good()


@case
def older_rounds_can_be_replayed(world: World) -> None:
    """Units of rounds that ended long ago replay from the exported record, and a run goes on from one of them."""
    peer = world.founder("anna")
    run = tiny_run(world, peer, 12, text=sentences(20_000), steps=1)
    until(lambda: peer.closed(run).get("state") == "done", "the run ends")
    folder = world.path("record")
    peer.run("record", "export", run, "-o", folder)
    history = world.run("record", "show", folder, "--json").good().json["history"]
    equal([r["round"] for r in history if not r["units"][0]["replays"]], [], "rounds that can't be replayed")
    again = verify(world, folder, "2/0", "--replay", "--json").good().json["replay"]
    equal((again["equal"], again["computed"]), (True, again["committed"]), "a unit of the second round")
    later = peer.json("train", "--from", f"{run}@2", "--rounds", "1", "--detach")["run"]
    until(lambda: peer.closed(later).get("state") == "done", "a run goes on from the second round")


@case
def a_newcomer_checks_others_first(world: World) -> None:
    """Members hardly ever check each other here, but who joins the run later does so before it trains."""
    anna = world.founder("anna")
    ben = world.member("ben", anna)
    until(lambda: anna.states().get("ben") == "alive", "the two see each other")
    run = tiny_run(world, anna, 100_000, "--audits", "1", "--deadline", "0", text=sentences(20_000), steps=1)
    wait_for_round([anna, ben], run, 2)
    clara = world.member("clara", anna)
    me = clara.json("status")["id"]
    stories: list[dict] = []

    def trains() -> bool:
        stories.append(anna.json("record", "show", run))
        return me in [m["id"] for m in stories[-1]["members"]]
    until(trains, "clara trains along")
    story = stories[-1]
    first = next(m["first_round"] for m in story["members"] if m["id"] == me)
    checks = [r["round"] for r in story["history"] for check in r["audits"] if check["slot"] == 2]
    expect(checks and min(checks) < first, f"clara trained in round {first} and checked others in {checks}")


@case
def a_wrong_update_is_shown_to_anyone(world: World) -> None:
    """A trainer whose updates are wrong by one in one element: the record's replay names the tensor, exit 6, and a proof of it too."""
    peer = world.peer("anna")
    peer.run("init", "test", "--name", "anna", "--listen", "127.0.0.1:0")
    peer.up("--cpus", "1", env={"MYCEL_FAULT": "update"})
    run = tiny_run(world, peer, 1, text=sentences(20_000))
    until(lambda: peer.closed(run).get("state") == "done", "the run ends")
    folder = world.path("record")
    peer.run("record", "export", run, "-o", folder)
    verify(world, folder).good()
    proof = world.path("proof")
    found = verify(world, folder, "--replay", "--proof", proof)
    equal(found.status, 6, f"exit of the replay ({found.err})")
    expect("first tensor that differs" in found.err, found.err)
    answer = verify(world, folder, "1/0", "--replay", "--json")
    equal((answer.status, answer.json["replay"]["equal"], bool(answer.json["replay"]["tensor"])), (6, False, True), "as JSON")
    expect(os.path.getsize(proof) < 65536, "the proof isn't small")
    expect("accuses anna" in " ".join(verify(world, proof).good().out.split()), "whom the proof accuses")
    shown = verify(world, proof, "--replay", "--objects", folder)
    expect(shown.status == 6 and "first tensor that differs" in shown.err, f"the proof's replay: exit {shown.status}, {shown.err}")
    equal(verify(world, folder, "--replay", "--proof", proof).status, 4, "exit where a file is there")
    flip(proof, 8 * 1000)
    equal(verify(world, proof).status, 6, "exit for a proof with another bit")
    shutil.rmtree(os.path.join(folder, "objects"))
    sum_anew(folder)
    verify(world, folder).good()
    expect("can't" in world.run("record", "show", folder).good().out, "without objects nothing can be replayed")
    equal(verify(world, folder, "1/0", "--replay").status, 1, "exit of a replay without objects")


@case
def a_models_file_is_what_its_run_gave(world: World) -> None:
    """An exported GGUF file names its run; the peer writes it again: the same bytes, or the tensor that differs, exit 6."""
    peer = world.founder("anna")
    run = tiny_run(world, peer, 2, text=sentences(20_000))
    until(lambda: peer.closed(run).get("state") == "done", "the run ends")
    path = world.path("model.gguf")
    peer.run("model", "export", run, "-o", path)
    good = peer.json("record", "verify", path)
    equal((good["run"], good["equal"], good["differs"]), (run, True, None), "what is said of the file")
    expect("byte for byte" in " ".join(peer.run("record", "verify", path).out.split()), "in words")
    peer.run("model", "export", run, "--weights", "f32", "-o", world.path("wide.gguf"))
    expect(os.path.getsize(world.path("wide.gguf")) > 1.2 * os.path.getsize(path), "F32 isn't larger than F16")
    equal(peer.json("record", "verify", world.path("wide.gguf"))["equal"], True, "the file in another type")
    flip(path, 8 * os.path.getsize(path) - 3000)
    expect("tensor '" in peer.run("record", "verify", path, status=6).err, "the tensor isn't named")
    flip(path, 8 * os.path.getsize(path) - 3000)
    with open(path, "ab") as file:
        file.write(b"more")
    peer.run("record", "verify", path, status=6)
    peer.run("record", "verify", world.file("cut.gguf", b"GGUF"), status=6)


@case
def credits_are_counted_the_same_by_strangers(world: World) -> None:
    """Two members teach a model each and one an adapter: what a program without our code counts from the exported records is
    the table that both peers tell."""
    anna = world.founder("anna")
    ben = world.member("ben", anna)
    until(lambda: anna.states().get("ben") == "alive", "the two see each other")
    text = sentences(20_000)
    runs = [tiny_run(world, anna, 2, text=text), tiny_run(world, ben, 1, text=text, seed=2)]
    anna.run("model", "add", world.file("tiny.gguf", tiny_gguf()), "--name", "tiny")
    runs.append(anna.json("train", "--model", "tiny", "--lora", "4", "--data", world.path("text.txt"), "--rounds", "1",
                          "--inner-steps", "2", "--context", "32", "--detach")["run"])
    for run in runs:
        until(lambda r=run: all(p.closed(r).get("state") == "done" for p in (anna, ben)), f"run {run[:8]} ends at both")
        anna.run("record", "export", run, "-o", world.path(run[:8]), "--no-objects")
    table = credits_agree([anna, ben], [world.path(r[:8]) for r in runs])
    names = {m["name"]: m for m in table["members"]}
    expect(names["anna"]["took"] == names["ben"]["gave"] and names["anna"]["gave"] == names["ben"]["took"], f"not balanced: {table}")
    expect(names["ben"]["gave"]["training"] > 0 and names["anna"]["own"]["adapters"] > 0, f"nothing was counted: {table}")
    rows = list(csv.DictReader(anna.run("credits", "--as", "csv").out.splitlines()))
    equal({r["name"]: int(r["own_training"]) for r in rows}, {n: m["own"]["training"] for n, m in names.items()}, "as CSV")
    expect("anna" in anna.run("credits").out, "the table for people")
    anna.run("credits", "--as", "csv", "--json", status=2)
    anna.run("runs", "rm", runs[0])
    after = {m["name"]: m for m in anna.json("credits")["members"]}
    for name, member in names.items():  # what the store keeps for whom goes on changing
        equal({k: after[name][k] for k in member if not k.endswith("_bytes")},
              {k: member[k] for k in member if not k.endswith("_bytes")}, f"{name}'s line after a run was removed")


@case
def the_readme_has_the_record_of_its_result(world: World) -> None:
    """It is whole, and says what bench/methods/training.md quotes."""
    record = os.path.join(ROOT, "bench", "records", "banking77")
    world.run("record", "verify", record).good()
    told = " ".join(world.run("record", "show", record).good().out.split())
    expect("4 members trained 20 of 20 rounds" in told and "held out 0.098" in told, f"another run: {told}")


@case
def the_manual_replays_a_record_of_the_repository(world: World) -> None:
    """Its command, as it stands there; and each other unit of that record."""
    with open(os.path.join(ROOT, "docs", "record.md"), encoding="utf-8") as page:
        commands = re.findall(r"^mycel record verify (bench/\S+) (.*--replay)$", page.read(), re.M)
    equal(len(commands), 1, "the page's commands that replay")
    record = os.path.join(ROOT, commands[0][0])
    expect("computed again: the same bits" in verify(world, record, *commands[0][1].split()).good().out, "the verdict")
    for entry in world.run("record", "show", record, "--json").good().json["history"]:
        for unit in entry["units"]:
            verify(world, record, f"{entry['round']}/{unit['slot']}", "--replay").good()
