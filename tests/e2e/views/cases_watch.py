"""The whole mesh as people see it on one peer: top, peers, the hardware's picture, aggregation trees, metrics and the page."""
import json
import os
import re
import shutil
import subprocess
import sys
import xml.dom.minidom

from harness import ROOT, Peer, Skipped, World, case, equal, expect, free_port, tiny_run, until, wait_for_round
from support.apps import environment
from support.kernels.fake_gpus import fake
from support.views.live_page import SAMPLE, TOLD, get, look
from support.views.terminal import Terminal

COVERS = ("node/atlas", "tools/look", "node/look", "tools/grafana-mesh.json")
MAIN_CASES = ("members_in_top_and_tables",)


def friends(world: World) -> tuple[list[Peer], int]:
    """anna, who has a page at the port; ben shows his load, and cleo and dora don't."""
    anna, port = world.peer("anna"), free_port()
    anna.run("init", "test", "--name", "anna", "--listen", f"127.0.0.1:{free_port()}")
    anna.up("--cpus", "1", "--http", str(port))
    peers = [anna, world.member("ben", anna, "--show", "load"), world.member("cleo", anna),
             world.member("dora", anna)]
    until(lambda: list(anna.states().values()) == ["alive"] * 4, "all are alive")
    return peers, port


def server(world: World) -> dict[str, str]:
    """The environment of a machine with two sockets and eight GPUs, of which the fake driver has the first and the fifth."""
    with open(os.path.join(ROOT, "tests", "fixtures", "topology", "server-2x64-8gpu.xml")) as file:
        moved = file.read().replace('"0000:01:00.0"', '"0000:0a:00.0"').replace('"0000:81:00.0"', '"0000:0b:00.0"')
    return {**fake(), "HWLOC_XMLFILE": world.file("server.xml", moved)}


@case
def members_in_top_and_tables(world: World) -> None:
    """Load shows where its owner allows it, and the others say why it doesn't; a row is filtered, selected and opened."""
    (anna, *_), _ = friends(world)

    def once() -> str:
        text = anna.run("top", "--once").out
        wanted = (r"4 of 4 answered, 2 private", r"\nben .* \d+% .* \d+% ", r"\ncleo .* load is private")
        return text if all(re.search(w, text) for w in wanted) else ""

    expect(max(map(len, until(once, "top shows all four").splitlines())) <= 80, "top is wider than 80 columns")
    top = Terminal(anna, "top")
    top.shows("dora")
    top.press("/cle\n\n")
    top.shows("--show load")
    top.press("\n/\x7f\x7f\x7f\nj\n")
    top.shows("of tasks")  # ben's details: the second row
    top.press("q")
    until(top.ended, "q ends it")

    table = anna.run("peers").out
    expect(re.search(r"\ndora .* 127\.0\.0\.1:\d+ +2\.1 ", table), table)
    expect(max(map(len, table.splitlines())) <= 80, f"wider than 80 columns: {table}")
    until(lambda: re.search(r"\nanna +-( +[\d.]+){3}\n", anna.run("ping", "--all").out), "anna's row of the matrix")
    anna.run("ping", status=2)

    def busy() -> dict[str, bool]:
        return {p["name"]: p["devices"][0]["busy_percent"] is not None for p in anna.json("map")["peers"] if p["answered"]}

    equal(until(lambda: len(told := busy()) == 4 and told, "all answer"), {"anna": True, "ben": True, "cleo": False, "dora": False},
          "whose devices show how busy they are")


@case
def hardware_of_a_mesh(world: World) -> None:
    """Each GPU lies in its socket with the peer that uses it, and a saved snapshot draws the same."""
    anna = world.founder("anna", env=server(world))
    until(lambda: len(anna.json("status")["lanes"]) == 3, "both GPUs are found")
    kept = world.path("hw.json")
    anna.run("map", "--hw", "-o", kept)
    text = anna.run("map", "--hw", "--from", kept, env={"LC_ALL": "C"}).out
    expect(max(map(len, text.splitlines())) <= 80, text)
    _, first, second = re.split(r"socket \d: 64 cores", text)
    for socket, used, other in (first, "0a:00.0", "21:00.0"), (second, "0b:00.0", "e1:00.0"):
        expect(used in socket and other in socket and socket.count("@ anna") == 1 and socket.count("not used") == 3, text)
    picture = xml.dom.minidom.parseString(anna.run("map", "--hw", "--as", "svg").out)
    equal([r.getAttribute("class") for r in picture.getElementsByTagName("rect")].count("gpu r"), 8, "GPUs in the picture")


@case
def who_does_not_train(world: World) -> None:
    """runs show gives the reason for each; the tree's bytes are those of the parameters."""
    anna = world.founder("anna")
    ben, cleo = world.member("ben", anna), world.member("cleo", anna)
    world.member("relay", anna, "--lend", "none")
    until(lambda: list(anna.states().values()) == ["alive"] * 4, "all are alive")
    cleo.run("down")
    run = tiny_run(world, anna, 100_000)
    wait_for_round([anna, ben], run, 1)
    until(lambda: {m["peer"]: m["why"] for m in anna.json("runs", "show", run)["not_training"]} == {"cleo": "absent", "relay": "helper"},
          "both are named")
    expect("relay: it is a helper" in anna.run("runs", "show", run).out, "the text names it")
    # Each of two members sends the other's shards, at a byte for each parameter; tensors are padded a little.
    parameters = anna.show(run)["parameters"]
    until(lambda: parameters <= sum(f["bytes"] for f in anna.json("map", "--run", run)["flows"]) < 1.02 * parameters, "the flows add up to the model")
    anna.run("runs", "cancel", run)


@case
def groups_in_top(world: World) -> None:
    """A group of another member's program is listed beside the runs."""
    anna = world.founder("anna")
    ben = world.member("ben", anna)
    text = "import sys, mycel\nteam = mycel.connect().group('flowers')\nsys.stdin.read()"
    with subprocess.Popen([sys.executable, "-c", text], env=environment(world, ben), stdin=subprocess.PIPE):
        until(lambda: re.search(r"\ngroup +\w{8} +running +ben +1 +flowers\n +on ben \(1\)\n", anna.run("top", "--once").out), "top lists the group")


@case
def metrics_of_the_mesh(world: World) -> None:
    """All members have their health there, and load only with their consent; the dashboard asks for nothing else."""
    peers, port = friends(world)
    peers[3].kill()
    until(lambda: peers[0].states()["dora"] == "dead", "dora is missed")
    text = until(lambda: "mycel_mesh_answered 3\n" in (body := get(port, "/metrics/mesh").body.decode()) and body, "three answer")
    lines = [line for line in text.splitlines() if not line.startswith("#")]
    expect(all(SAMPLE.match(line) for line in lines) and len({line.rsplit(" ", 1)[0] for line in lines}) == len(lines), text)
    equal(set(re.findall(r'mycel_member_up\{peer="(\w+)"', text)), {"anna", "ben", "cleo", "dora"}, "members")
    equal(dict(re.findall(r'mycel_member_cpus\{peer="(\w+)".* (\d+)', text)), dict.fromkeys(("anna", "ben"), str(os.cpu_count())), "load")
    expect(re.search(r'mycel_member_problem\{peer="dora".*trouble="member-dead"', text), text)
    expect(b"mycel_member_" not in get(port, "/metrics").body, "/metrics speaks of others")
    with open(os.path.join(ROOT, "tools", "grafana-mesh.json")) as file:
        asked = [target["expr"] for panel in json.load(file)["panels"] for target in panel["targets"]]
    equal(set(re.findall(r"mycel_\w+", " ".join(asked))), set(re.findall(r"# TYPE (\w+)", text)), "the dashboard's metrics")
    promtool = shutil.which("promtool", path=os.path.join(ROOT, ".cache/promtool/root/usr/bin") + ":" + os.environ["PATH"])
    if not promtool:
        raise Skipped("NO promtool HERE: ./run-tests --only e2e fetches it")
    said = subprocess.run([promtool, "check", "metrics"], input=text, capture_output=True, text=True, check=False)
    equal((said.returncode, said.stdout + said.stderr), (0, ""), "promtool")
    rules = {"groups": [{"name": "dashboard", "rules": [{"record": f"panel{i}", "expr": e} for i, e in enumerate(asked)]}]}
    said = subprocess.run([promtool, "check", "rules", world.file("rules.json", json.dumps(rules))], capture_output=True, text=True, check=False)
    equal(said.returncode, 0, f"the dashboard's queries: {said.stderr}")


@case
def page_shows_members_and_hardware(world: World) -> None:
    """In Chromium: load and health in the table, the hardware's picture, and one line for a hundred closed rounds."""
    _, port = friends(world)
    shown = look(world)
    try:
        shown.open(f"http://127.0.0.1:{port}/")
        shown.wait("document.querySelectorAll('#rows tr').length === 4")
        shown.value("document.getElementById('peers').scrollIntoView()")
        rows = "[...document.querySelectorAll('#rows tr')].map((r) => [0, 2, 3].map((k) => r.children[k].textContent).join('|')).join(' ')"
        shown.wait(rf"/ben\|[^|]*\|\d+ % cleo\|[^|]*\|private dora\|[^|]*\|private/.test({rows})")
        shown.value("document.getElementById('hardware-details').open = true; document.getElementById('hardware-view').scrollIntoView()")
        shown.wait("/cleo, .*socket 0/.test(document.getElementById('hardware-view').textContent)")
        shown.value("for (let round = 1; round <= 100; round++) take.log({ time: new Date().toISOString(), event: 'round.closed', run: 'r', round })")
        shown.wait(f"{TOLD}.some((line) => line.includes('closed round 100'))")
        told = shown.value(TOLD)
        equal((sum("closed round" in line for line in told), "dora joined the mesh" in told), (1, True), f"events: {told}")
        equal(shown.complaints(), [], "the browser's complaints")
    finally:
        shown.close()
