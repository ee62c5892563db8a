"""Devices: GPUs that an emulated driver shows (tests/fake), devices lost in the middle of a round, broken drivers, what
the owner reserves, and what `mycel hw` says of it all."""
import ctypes.util
import os

from harness import ROOT, case, equal, expect, hashes, sentences, until, wait_for_round
from support.kernels.fake_gpus import fake, lanes, prefer_gpus, two_peers
from support.llm.serving import answer_of, serve, spread
from support.llm.tiny_model import tiny_gguf
from support.llm.training import small_run

COVERS = ("hip", "llm/hip", "node/compute", "sched", "tests/fake")
MAIN_CASES = ("a_gpu_answers", "hardware_as_described")
ROUNDS, STEPS = 100_000, 16


@case
def a_gpu_lost_in_a_round(world):
    """A device fails in the middle of a round: its work moves, the round closes with the CPU's bits, the device returns."""
    lost = world.path("lost")
    first, second = two_peers(world, fake(), lost)
    equal(lanes(second)["nvidia:0"]["state"], "up", "the emulated device")
    run = small_run(world, first, ROUNDS, STEPS)
    until(lambda: lanes(second)["nvidia:0"]["doing"] == "train", "the run trains on the device")
    wait_for_round([second], run, 1)
    equal(second.json("runs", "verify", run, "--round", "1", "--slot", "0")["equal"], True, "a CPU's round replayed on the device")
    words = ("generate", "--run", run, "--prompt", "Ka", "--max-tokens", "30", "--seed", "3")
    expect(len(second.run(*words).out) > 2, "no text from the device")
    until(lambda: lanes(second)["nvidia:0"]["doing"] == "train", "it trains there again", every=0)
    begun = second.round(run)
    world.file("lost.0", "")
    until(lambda: lanes(second)["nvidia:0"]["state"] != "up", "the device is lost")
    wait_for_round([first, second], run, begun + 1)
    shown = second.json("status", status=1)
    expect(any("nvidia:0 has failed" in p["cause"] and "dmesg" in p["remedy"] for p in shown["problems"]), f"problems: {shown['problems']}")
    expect(lanes(second)["nvidia:0"]["why"], "no reason for the loss")
    text = second.run("status", status=1).out
    expect("nvidia:0" in text and "lost" in text and all(len(line) <= 80 for line in text.splitlines()), text)
    for event in ("device.lost device=nvidia:0", "device.moved work=train from=nvidia:0"):
        expect(event in second.log(), f"no {event} in the log")
    last = begun + 2
    wait_for_round([first, second], run, last)
    with_loss = hashes(first, run, range(1, last + 1))
    equal(hashes(second, run, range(1, last + 1)), with_loss, "hashes of the two peers")
    first.run("runs", "pause", run)
    until(lambda: all(p.show(run)["state"] == "paused" for p in (first, second)), "the run is paused")
    os.remove(world.path("lost.0"))
    second.run("hw", "--measure")
    equal(lanes(second)["nvidia:0"]["state"], "up", "the device after it came back")
    expect("device.back device=nvidia:0" in second.log(), "no device.back in the log")
    until(lambda: second.run("status", status=None).status == 0, "it is healthy after the device came back")
    equal(second.run(*words).out, first.run(*words).out, "text of the other peer with the same seed")
    for peer in (second, first):
        peer.run("down")
    alone = [world.founder("a1", "other")]
    alone.append(world.member("a2", alone[0]))
    until(lambda: list(alone[0].states().values()) == ["alive"] * 2, "the two see each other")
    run = small_run(world, alone[0], ROUNDS, STEPS)
    wait_for_round(alone, run, last)
    equal(hashes(alone[0], run, range(1, last + 1)), with_loss, "hashes of a run that lost a device, of one on CPUs alone")


@case
def a_gpu_teaches_a_language_model(world):
    """An adapter learns on a CPU and on a GPU in one run, with one result; the GPU reads texts for a task, too."""
    first, second = two_peers(world, fake())
    file = world.file("tiny.gguf", tiny_gguf(layers=1, width=32, heads=2, kv_heads=1, inner=32))
    first.run("model", "add", file, "--name", "tiny")
    data = world.file("text.txt", sentences(20_000))
    run = first.json("train", "--model", "tiny", "--lora", "2", "--data", data, "--rounds", "100000", "--inner-steps", "1",
                     "--context", "16", "--batch", "1", "--audits", "0", "--deadline", "0s", "--detach")["run"]
    until(lambda: lanes(second)["nvidia:0"]["doing"] == "train", "the language model is taught on the device")
    wait_for_round([first, second], run, 2)
    equal(hashes(first, run, [1, 2]), hashes(second, run, [1, 2]), "parameters of the two peers")
    first.run("runs", "pause", run)
    until(lambda: all(p.show(run)["state"] == "paused" for p in (first, second)), "the run is paused")
    newest = first.round(run)
    slot = next(c["slot"] for c in first.show(run, newest)["commits"] if c["peer"] == "p2")
    words = ("runs", "verify", run, "--round", str(newest), "--slot", str(slot))
    equal(first.json(*words)["equal"], True, "the GPU's part on a CPU")


@case
def a_gpu_answers(world):
    """Served answers and `generate` are computed by the GPU, with the processor's tokens; so they are when it fails."""
    env = dict(fake(), MYCEL_FAKE_LOST=world.path("lost"))
    peer = world.founder()
    words = ("generate", "--model", "tiny", "--prompt", "Ka", "--max-tokens", "12", "--seed", "3")
    rounded = answer_of(serve(world, peer, "--cache", "q8"))
    peer.run("serve", "stop", "tiny")
    said, text = answer_of(serve(world, peer)), peer.run(*words).out
    equal(peer.json("serve", "show", "tiny")["device"], "cpu", "the device without a GPU")
    peer.run("down")
    peer.up("--cpus", "1", "--gpus", "nvidia:0", env=env)
    peer.run("hw", "--measure")
    peer.run("down")
    prefer_gpus(peer)
    peer.up("--cpus", "1", "--gpus", "nvidia:0", env=env)
    until(lambda: peer.json("serve", "show", "tiny")["device"] == "nvidia:0", "the GPU takes over")

    def ask():
        url = peer.json("serve", "show", "tiny")["url"]
        equal(answer_of(("127.0.0.1", int(url.rsplit(":", 1)[1]))), said, "the processor's answer")
        equal(peer.run(*words).out, text, "the processor's text")

    ask()
    equal(peer.json("serve", "show", "tiny")["device"], "nvidia:0", "the device that answered")
    equal(peer.json("serve", "show", "tiny")["questions"], 2, "`generate` has joined the served model")
    peer.run("serve", "stop", "tiny")
    equal(peer.run(*words).out, text, "the text of a model that isn't served")
    at = serve(world, peer, "--cache", "q8")
    until(lambda: peer.json("serve", "show", "tiny")["device"] == "nvidia:0", "the GPU takes over again, with a smaller cache")
    equal(answer_of(at), rounded, "the processor's answer with that cache")
    equal(peer.json("serve", "show", "tiny")["device"], "nvidia:0", "the device that gave it")
    world.file("lost.0", "")
    equal(answer_of(at), rounded, "that answer when the GPU fails")
    equal(peer.run(*words).out, text, "the text after that")
    until(lambda: "device.left device=nvidia:0" in peer.log(), "it is seen that the GPU was left")
    equal(peer.json("serve", "show", "tiny")["device"], "cpu", "the device after that")
    for event in ("device.answers device=nvidia:0 model=tiny", "device.answers device=nvidia:0 model=generate", "device.lost device=nvidia:0"):
        expect(event in peer.log(), f"no {event} in the log")
    expect("LOST" in peer.run("serve", "show", "tiny").out, "it isn't said why")


@case
def a_gpu_computes_layers_of_an_answer(world):
    """A member's GPU has its layers, where it answers and where it computes for who does; the answer is one peer's, also when
    the GPU fails."""
    first, second = two_peers(world, fake(), world.path("lost"))
    said = answer_of(serve(world, first))
    first.run("serve", "stop", "tiny")
    at, _ = spread(second, "--spread", "2", "--only", "p1")
    until(lambda: second.json("serve", "show", "tiny")["device"] == "nvidia:0", "its own layers are on the GPU")
    equal(answer_of(at), said, "the answer of who has the GPU")
    equal(second.json("serve", "show", "tiny")["device"], "nvidia:0", "its device after that")
    second.run("serve", "stop", "tiny")
    at, _ = spread(first, "--spread", "2", "--only", "p2")

    def device():
        return [c["device"] for c in second.json("status", status=None)["computes"]]

    until(lambda: device() == ["nvidia:0"], "its layers are on the GPU")
    equal(answer_of(at), said, "the answer")
    equal(device(), ["nvidia:0"], "the device after that")
    world.file("lost.0", "")
    equal(answer_of(at), said, "the answer without the GPU")
    until(lambda: "device.lost device=nvidia:0" in second.log(), "it is seen that the GPU was left")
    equal(device(), ["cpu"], "the device then")


@case
def broken_drivers(world):
    """A driver that is no library, lacks calls, does not start, is old or refuses every image: said, and the CPU goes on."""
    env = fake()
    garbage = world.file("garbage.so", os.urandom(4096))
    empty = ctypes.util.find_library("m")
    first = world.founder()
    for name, change, word in (("garbage", {"MYCEL_CUDA_LIBRARY": garbage}, "garbage.so"),
                               ("foreign", {"MYCEL_CUDA_LIBRARY": empty}, "too old"),
                               ("absent", {"MYCEL_CUDA_LIBRARY": world.path("absent.so")}, "absent.so"),
                               ("dead", {"MYCEL_FAKE_FAIL": "init:0"}, "failed to initialise"),
                               ("refusing", {"MYCEL_FAKE_FAIL": "module_open:0"}, "kernels")):
        first.run("down")
        first.up(env={**env, **change})
        until(lambda: first.json("hw")["peer"]["gpus"] == "looked", f"{name}: the drivers were tried")
        devices = first.json("hw")["devices"]
        bad = [d for d in devices if not d["usable"]]
        expect(bad and all(word in d["why"] for d in bad), f"{name}: no {word!r} in {devices}")
        equal([d["name"] for d in devices if d["usable"]], ["cpu"], f"{name}: usable devices")
        expect(bad[0]["why"][:20] in " ".join(first.run("hw").out.split()), f"{name}: the text does not say so")
        expect("device.unusable" in first.log(), f"{name}: not in the log")
        first.run("status", status=0)
        told = world.run("--home", world.path("none"), "hw", "--json", env={**env, **change}).good().json
        expect(any(word in d.get("why", "") for d in told["devices"] if not d["usable"]), f"{name}: without a daemon")
    run = small_run(world, first, 2)
    wait_for_round([first], run, 2)


@case
def device_memory_runs_out(world):
    """A model that a device has no room for trains on the CPU; memory that runs out in a step moves the step."""
    env = fake()
    first, second = two_peers(world, dict(env, MYCEL_FAKE_MEMORY=str(1 << 20)))
    run = small_run(world, first, 2)
    wait_for_round([first, second], run, 2)
    equal(lanes(second)["nvidia:0"]["losses"], 0, "losses of a device that is too small")
    second.run("down")
    second.up("--cpus", "1", "--gpus", "nvidia:0", env=dict(env, MYCEL_FAKE_FAIL="alloc:1"))
    until(lambda: all(list(p.states().values()) == ["alive"] * 2 for p in (first, second)), "the two see each other again")
    run = small_run(world, first, 2, seed=6)  # within a second the same text would be the same run
    wait_for_round([first, second], run, 2)
    expect(lanes(second)["nvidia:0"]["losses"] > 0, "no loss when allocations fail")


@case
def owners_limits(world):
    """Limits of 0, negative, beyond the machine, of devices that aren't there: exit 2 and one sentence; good ones hold."""
    env = fake()
    first = world.founder()
    first.run("down")
    for words, text in ((("--cpus", "0"), "whole number from 1"), (("--cpus", "-1"), "whole number"), (("--cpus", "100000"), "may be used here"),
                        (("--cpus", "99999999999"), "whole number from 1"), (("--memory", "0"), "4GB"), (("--memory", "-1GB"), "4GB"),
                        (("--memory", "4000TB"), "may be used here"), (("--memory", "lots"), "4GB"), (("--gpus", "0"), "none"),
                        (("--gpus", "3"), "2 GPUs: nvidia:0, nvidia:1"), (("--gpus", "nvidia:7"), "2 GPUs: nvidia:0, nvidia:1"),
                        (("--gpus", "nvidia:0,amd:3"), "amd:3"), (("--share", "0"), "1 to 100"), (("--share", "101"), "1 to 100"),
                        (("--share", "-5"), "1 to 100")):
        for more in ((), ("--detach",)):
            result = first.run("up", *words, *more, status=2, env=env)
            expect(text in result.err and result.err.count("\n") == 1, f"up {words}: {result.err!r}")
    result = world.run("--home", world.path("lab"), "lab", "up", "1", "--gpus", "nvidia:9", env=env)
    expect(result.status == 2 and "nvidia:9" in result.err, f"lab up --gpus nvidia:9: {result.status} {result.err!r}")
    first.up("--cpus", "1", "--memory", "600MB", "--gpus", "1", "--share", "50%", env=env)
    until(lambda: first.json("hw")["peer"]["gpus"] == "looked", "the devices were looked at")
    peer = first.json("hw")["peer"]
    equal((peer["cpus"], peer["limits"]["gpus"], peer["limits"]["share_percent"]), (1, "1", 50), "limits")
    expect(peer["memory_bytes"] <= 600_000_000, f"memory of {peer['memory_bytes']}")
    state = {lane["device"]: (lane["state"], lane["duty_percent"]) for lane in peer["lanes"]}
    equal(state, {"cpu": ("up", 100), "nvidia:0": ("up", 50), "nvidia:1": ("elsewhere", 0)}, "lanes")
    expect("--share 50%" in first.run("hw").out, "the limits are not in the text")
    first.run("down")
    first.up("--gpus", "none", env=env)
    equal([d["name"] for d in first.json("hw")["devices"]], ["cpu"], "devices with --gpus none")

    def lanes():
        return {lane["device"]: lane["state"] for lane in first.json("hw")["peer"]["lanes"]}
    expect("detection hasn't finished" in first.run("lend", "--gpus", "nvidia:1", status=2).err, "names of GPUs that nobody looked for")
    first.run("lend", "--gpus", "all")
    until(lambda: lanes() == {"cpu": "up", "nvidia:0": "up", "nvidia:1": "up"}, "`lend` finds them")
    expect("2 GPUs: nvidia:0, nvidia:1" in first.run("lend", "--gpus", "nvidia:7", status=2).err, "a GPU that isn't there")
    first.run("lend", "--gpus", "nvidia:1")
    equal(lanes(), {"cpu": "up", "nvidia:0": "elsewhere", "nvidia:1": "up"}, "one of them")
    first.run("down")
    first.up("--gpus", "none", env=env)
    until(lambda: lanes() == {"cpu": "up", "nvidia:0": "elsewhere", "nvidia:1": "up"}, "the same after a restart")


@case
def hardware_as_told(world):
    """hw with and without a daemon: the machine, each device, rates once measured and kept, what lies where; 80 columns."""
    env = fake()
    alone = world.run("--home", world.path("none"), "hw", "--json").good().json
    equal(alone["machine"]["cpus_usable"], len(os.sched_getaffinity(0)), "usable cpus")
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
    expect(memory / 2 < alone["machine"]["memory_bytes"] < memory * 1.1, f"memory of {alone['machine']['memory_bytes']}, not {memory}")
    equal((alone["peer"], [d["name"] for d in alone["devices"]][:1]), (None, ["cpu"]), "without a daemon")
    expect(not os.path.exists(world.path("none")), "hw makes a home")
    first = world.founder()
    first.run("down")
    first.up(env=env)
    until(lambda: all(d.get("gflops") for d in first.json("hw")["devices"]), "the devices are measured by themselves")
    told = first.json("hw", "--measure")
    for device in told["devices"]:
        expect(device["usable"] and device["gflops"] > 0 and device["gbytes_per_s"] > 0, f"no rates: {device}")
    equal([lane["device"] for lane in told["peer"]["lanes"]], ["cpu", "nvidia:0", "nvidia:1"], "lanes")
    text = first.run("hw").out
    expect(all(len(line) <= 80 for line in text.splitlines()), f"wider than 80 columns:\n{text}")
    for word in ("machine", "caches", "memory", "DEVICE", "GFLOP/S", "nvidia:1", "LANE", "BUSY"):
        expect(word in text, f"no {word!r} in\n{text}")
    first.run("down")
    kept = world.run("--home", first.home, "hw", "--json", env=env).good().json
    equal([d["gflops"] > 0 for d in kept["devices"]], [True] * 3, "rates kept in the home")


@case
def hardware_as_described(world):
    """hw of a machine's file: each of eight peers gets one GPU and the cores of its socket; a bad file says what and where."""
    peer = world.peer("nobody")
    fixtures = os.path.join(ROOT, "tests", "fixtures", "topology")
    server = os.path.join(fixtures, "server-2x64-8gpu.xml")
    told = peer.json("hw", "--topology", server, "--peers", "8")
    equal((told["machine"]["cores"], len(told["machine"]["pci"]), len(told["peers"])), (128, 8, 8), "machine")
    devices = [lane["device"] for plan in told["peers"] for lane in plan["lanes"]]
    equal(sorted(set(devices)), sorted([card["pci"] for card in told["machine"]["pci"]] + ["cpu"]), "devices")
    for plan in told["peers"]:
        socket = [0] if plan["index"] <= 4 else [1]
        equal([lane["nodes"] for lane in plan["lanes"]], [socket, socket], f"memory of peer {plan['index']}")
    for name in sorted(os.listdir(fixtures)):
        if name.endswith(".xml"):
            text = peer.run("hw", "--topology", os.path.join(fixtures, name), "--peers", "2").out
            expect(all(len(line) <= 80 for line in text.splitlines()), f"{name}: wider than 80 columns:\n{text}")
    with open(server) as file:
        text = file.read()
    for name, content, said in (("cut", text[: len(text) // 2], "truncated"), ("empty", "", "is empty"),
                                ("garbage", "what?", "not hwloc's XML"),
                                ("old", text.replace('version="2.0"', ""), "version 2")):
        path = world.file(name, content)
        err = peer.run("hw", "--topology", path, status=4).err
        expect(said in err and path in err, f"{name}: {err}")
    expect("not found" in peer.run("hw", "--topology", world.path("missing"), status=4).err, "a missing file")
    peer.run("hw", "--topology", server, "--peers", "0", status=2)
    peer.run("hw", "--topology", server, "--peers", "1025", status=2)
    peer.run("hw", "--peers", "2", status=2)
