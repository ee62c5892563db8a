"""Served models: what bad requests and bad clients meet, what a restart leaves, and models that lie on several peers."""
import http.client
import json
import os
import resource
import signal
import socket
from concurrent.futures import ThreadPoolExecutor

from harness import GUARD, case, equal, expect, size_of, until, wait_for_round
from support.llm.serving import ASK, answer_of, make_own, many_answers, request, serve, spread, spread_mesh
from support.llm.training import add_model, teach
from support.network.switch import Switch

COVERS = ("llm/node/serve", "llm/node/inference", "llm/jobs/serve", "llm/model/answer")
MAIN_CASES = ("a_served_model_is_there_after_a_restart", "a_model_lies_on_two_peers")
GATE_CASES = ("a_model_lies_on_three_peers",)


@case
def a_served_model_is_there_after_a_restart(world):
    """It gives the same answer again, what is asked stands in no log, strangers' names and keys are refused, and it ends."""
    peer = world.founder()
    at = serve(world, peer)
    said = answer_of(at)
    short = request(at, "POST", "/chat/completions", {key: value for key, value in ASK.items() if key != "model"})[2]
    equal((short["model"], short["choices"][0]["message"]["content"]), ("tiny", said), "without /v1 and a model's name")
    equal(request(at, "GET", "/v1/models", headers={"Host": "evil.example"})[0], 403, "another Host")
    equal(request(at, "GET", "/v1/models", headers={"Origin": "https://evil.example"})[0], 403, "another Origin")
    peer.run("down")
    peer.up("--cpus", "1")
    until(lambda: [s["state"] for s in peer.json("serve", "ls")["served"]] == ["ready"], "it is served again")
    url = peer.json("serve", "show", "tiny")["url"]
    at = at[0], int(url.rsplit(":", 1)[1])
    equal(answer_of(at), said, "the same answer")
    expect("unusual" not in peer.log() and said not in peer.log(), "the log holds what was said")
    peer.run("serve", "stop", "tiny")
    equal(peer.json("serve", "ls")["served"], [], "what is served")
    peer.run("serve", "tiny", "--listen", "0.0.0.0:0", status=2)
    keys = world.file("keys", "0123456789abcdef0123\n")
    page = "https://chat.example.org"
    url = peer.json("serve", "tiny", "--listen", "127.0.0.1:0", "--api-key-file", keys, "--allow-origin", page)["url"]
    at = at[0], int(url.rsplit(":", 1)[1])
    equal(request(at, "GET", "/v1/models")[0], 401, "without a key")
    equal(request(at, "GET", "/v1/models", headers={"Authorization": "Bearer 0123456789abcdef0123"})[0], 200, "with a key")
    wanted = {"Origin": page, "Access-Control-Request-Method": "POST", "Access-Control-Request-Headers": "authorization,x-stainless-os"}
    allowed = request(at, "OPTIONS", "/v1/chat/completions", headers=wanted)[1]
    equal((allowed["Access-Control-Allow-Origin"], allowed["Access-Control-Allow-Headers"]), (page, "authorization,x-stainless-os"), "a page that may ask")
    with open(os.path.join(peer.home, "serve")) as kept:
        expect("0123456789abcdef" not in kept.read(), "the home holds a key")
    peer.run("serve", "stop", "tiny")
    expect("Authorization: Bearer KEY" in peer.run("serve", "tiny").err, "keys that were given before aren't mentioned")


@case
def what_a_run_taught_answers_by_its_name(world):
    """A run's name, and MODEL:RUN, say what `chat --model RUN` says, beside the model as it came; what is no such run is refused."""
    peer = world.founder()
    at = serve(world, peer)
    plain = answer_of(at, {**ASK, "temperature": 0})
    run = teach(world, peer, "--name", "kalo", "--rate", "0.05")
    wait_for_round([peer], run, 4)
    until(lambda: peer.closed(run).get("state") == "done", "the run is done")
    until(lambda: "kalo" in [m["id"] for m in request(at, "GET", "/v1/models")[2]["data"]], "the run is among the models")
    equal(request(at, "GET", "/v1/models/kalo")[2]["taught"], "tiny", "what it taught")
    for name in (f"tiny:{run[:12]}", "tiny:kalo", "kalo"):
        taught = answer_of(at, {**ASK, "temperature": 0, "model": name})
        said = peer.run("chat", "--model", run, "--prompt", ASK["messages"][0]["content"], "--max-tokens", "16", "--temperature", "0").out
        expect(taught != plain, "the run taught nothing")
        equal(json.dumps(taught).replace("\\n", ""), json.dumps(said.rstrip("\n")).replace("\\n", ""), "as chat has it")
    asked = {**ASK, "model": "tiny:kalo"}
    receipt = peer.run("serve", "receipt", request(at, "POST", "/v1/chat/completions", asked)[2]["id"]).out
    peer.run("serve", "verify", world.file("receipt", receipt), "--request", world.file("asked", json.dumps(asked)))
    equal(answer_of(at, {**ASK, "temperature": 0}), plain, "the model as it came")
    peer.run("serve", "stop", "tiny")
    served = peer.json("serve", "kalo", "--listen", "127.0.0.1:0")
    equal((served["name"], served["taught"]), ("tiny", "kalo"), "what is served by the run's name")
    peer.run("serve", "stop", "kalo")
    other = world.member("p2", peer, "--store", "none")  # so that it has only what it fetches for answers
    until(lambda: peer.states().get("p2") == "alive", "another one is there")
    at, parts = spread(peer, "--spread", "2", "--only", "p2")
    equal(sorted(parts), ["p1", "p2"], "who computes")
    for _ in range(2):
        for name, said in (("tiny:kalo", taught), ("tiny", plain)):
            equal(answer_of(at, {**ASK, "temperature": 0, "model": name}), said, f"{name} on two peers")
    equal(len(peer.json("serve", "show", "tiny")["parts"]), 2, "peers that compute afterwards")
    result = next(o["object"] for o in peer.json("store", "ls")["runs"] if o["what"] == "result")
    with open(os.path.join(other.home, "held"), "rb") as held:
        expect(bytes.fromhex(result) in held.read(), "the other one didn't fetch what the run taught")
    status, _, told = request(at, "POST", "/v1/chat/completions", {**ASK, "model": "tiny:nobody"})
    equal((status, told["error"]["param"]), (404, "model"), f"no such run ({told})")


@case
def a_receipt_of_a_taught_model_outlives_its_name(world):
    """An answer that was asked by a run's name is checked with what that run taught, also when another run is called so."""
    peer = world.founder()
    at = serve(world, peer)
    asked = {**ASK, "temperature": 0, "model": "kalo"}
    said = []
    for rate in ("0.05", "0.1"):
        run = teach(world, peer, "--name", "kalo", "--rate", rate)
        until(lambda: peer.closed(run).get("state") == "done", "the run is done")
        until(lambda: "kalo" in [m["id"] for m in request(at, "GET", "/v1/models")[2]["data"]] and answer_of(at, asked) not in said, "the name means it")
        answer = request(at, "POST", "/v1/chat/completions", asked)[2]
        said.append(answer["choices"][0]["message"]["content"])
        if len(said) == 1:
            held = world.file("receipt", peer.run("serve", "receipt", answer["id"]).out), "--request", world.file("asked", json.dumps(asked))
        equal(peer.json("serve", "verify", *held)["text"], said[0], "the answer again")


@case
def bad_clients_cost_their_place(world):
    """200 silent clients, one that goes away and requests that are no requests: others are answered as before."""
    peer = world.founder()
    at = serve(world, peer)
    said = answer_of(at)
    silent = [socket.create_connection(at) for _ in range(200)]
    for client in silent[::2]:
        client.sendall(b"POST /v1/chat/completions HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 900\r\n\r\n{")
    equal(answer_of(at), said, "an answer beside them")
    for body, field in ((b"{", None), (b'{"model": "\xff"}', "model"), (b"x" * (17 << 20), None), (json.dumps({**ASK, "stop": ""}), "stop"),
                        (json.dumps({**ASK, "messages": [{"role": "user", "content": "a" * (10 << 20)}]}), "messages[0].content")):
        status, _, told = request(at, "POST", "/v1/chat/completions", body)
        expect(status in (400, 413) and told["error"]["message"], f"{status} {told}")
        equal(told["error"]["param"], field, "the field that an error names")
    asked = json.dumps({**ASK, "max_tokens": 200, "temperature": 2, "stream": True}).encode()
    gone = socket.create_connection(at)
    gone.sendall(b"POST /v1/chat/completions HTTP/1.1\r\nHost: 127.0.0.1:%d\r\nContent-Length: %d\r\n\r\n%s" % (at[1], len(asked), asked))
    gone.recv(100)
    gone.close()
    until(lambda: peer.json("serve", "show", "tiny")["writing"] == 0, "nobody is written for who has gone")
    equal(answer_of(at), said, "an answer after all that")
    for client in silent:
        client.close()


def ask_silently(at, body):
    """A client that has asked and reads nothing yet."""
    client = http.client.HTTPConnection(*at, timeout=2 * GUARD)
    client.request("POST", "/v1/chat/completions", json.dumps({**body, "stream": True}))
    return client


def streamed(answer):
    pieces = [json.loads(line[6:]) for line in answer.read().decode().splitlines() if line.startswith("data: {")]
    return "".join(p["choices"][0]["delta"].get("content") or "" for p in pieces)


@case
def who_never_reads_takes_nobodys_place(world):
    """More clients than there are connections ask for streams and read nothing: nothing is written for them, the next user is
    answered, and who reads at last gets the same answer as everybody. Who stops reading gets a few tokens."""
    peer = world.founder()
    at = serve(world, peer)
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    asked = next(a for a in ({**ASK, "max_tokens": 64, "seed": n} for n in range(1000))
                 if request(at, "POST", "/v1/chat/completions", a)[2]["usage"]["completion_tokens"] == 64)
    said, before = answer_of(at, asked), peer.json("serve", "show", "tiny")["tokens"]
    silent = [ask_silently(at, asked) for _ in range(1100)]
    equal(answer_of(at, asked), said, "the next user's answer")
    shown = until(lambda: next((s for s in [peer.json("serve", "show", "tiny")] if not s["writing"] + s["waiting"]), None), "all rest")
    equal((shown["resting"] > 900, shown["tokens"] - before), (True, 64), f"what was written, all of it for one ({shown})")
    stopped = silent[-2].getresponse()
    stopped.read(1)
    shown = until(lambda: next((s for s in [peer.json("serve", "show", "tiny")] if s["tokens"] > before + 64 and not s["writing"]), None), "it rests again")
    expect(shown["tokens"] < before + 128, f"what was written for who stopped reading ({shown})")
    equal(streamed(silent[-1].getresponse()), said, "who reads at last")
    for client in silent:
        client.close()
    until(lambda: peer.json("serve", "show", "tiny")["resting"] == 0, "nothing is kept for who has gone")


@case
def clients_elsewhere_get_their_turns(world):
    """200 on another machine ask for long answers and read nothing, which can't be seen from here: the next one waits for a turn of
    each, not for their ends."""
    switch = Switch(world, 2)
    try:
        peer = switch.found(1, "p1", "test")
        add_model(world, peer, context=4096)
        key = "0123456789abcdef0123"
        keys = world.file("keys", key)
        served = json.loads(switch.run(1, peer, "serve", "tiny", "--listen", "10.99.0.1:0", "--api-key-file", keys, "--json").splitlines()[-1])
        at, head = ("10.99.0.1", int(served["url"].rsplit(":", 1)[1])), {"Authorization": f"Bearer {key}"}
        with switch.inside(2):
            silent = [http.client.HTTPConnection(*at, timeout=2 * GUARD) for _ in range(200)]
            for seed, client in enumerate(silent):
                client.request("POST", "/v1/chat/completions", json.dumps({**ASK, "seed": seed, "max_tokens": 3000, "ignore_eos": True, "stream": True}), head)
            until(lambda: peer.json("serve", "show", "tiny")["waiting"] > 100, "they have all places")
            before = peer.json("serve", "show", "tiny")["tokens"]
            equal(request(at, "POST", "/v1/chat/completions", ASK, head)[0], 200, "the next one's status")
            shown = peer.json("serve", "show", "tiny")
            expect(shown["tokens"] - before < 200 * 100 and shown["waiting"] > 100, f"others had {shown['tokens'] - before} tokens meanwhile")
            for client in silent:
                client.close()
    finally:
        switch.close()


@case
def an_answer_comes_again(world):
    """Its receipt holds no text; another peer, which fetches the model by its name, writes the same answer; what was changed is
    refused. Of two models with one name none is taken for the other."""
    first = world.founder()
    second, third = (world.member(name, first) for name in ("p2", "p3"))
    at = serve(world, first)
    until(lambda: second.run("serve", "tiny", "--listen", "127.0.0.1:0", status=None).status == 0, "the other one serves it, too", every=1)
    equal(second.json("model", "show", "tiny"), first.json("model", "show", "tiny"), "the model there")
    for peer, layers in ((first, 1), (second, 3)):
        add_model(world, peer, "twin", layers=layers)
    # A peer that knows of one alone would take that one.
    until(lambda: sum(n["name"] == "twin" for o in third.json("store", "ls")["objects"] for n in o["names"]) == 2, "it knows of both")
    refused = third.run("serve", "twin", status=2).err
    expect("p1/twin" in refused and "p2/twin" in refused, f"whose it is must be said: {refused}")
    equal(third.json("model", "ls")["models"], [], "what it took")
    size = os.path.getsize(world.path("twin.gguf"))  # the second one's, which took the first one's place
    fetched = third.run("chat", "--model", "p2/twin", "--prompt", "Hello", "--max-tokens", "2").err
    expect(f"Fetching twin, a model of p2: {size / 1000:.0f} kB" in fetched, f"whose it is, and how large: {fetched}")
    equal(third.json("model", "show", "twin")["layers"], 3, "the one that was meant")
    expect("another model is called 'twin'" in third.run("serve", "p1/twin", status=None).err, "the other one takes its place")
    asked = {"model": "tiny", "messages": ASK["messages"], "max_tokens": 24, "temperature": 1.5, "n": 2, "presence_penalty": 1,
             "top_k": 200}  # without a seed
    # By chance an answer ends with its first words.
    said = until(lambda: next((a for a in [request(at, "POST", "/v1/chat/completions", {**asked})[2]] if a["usage"]["completion_tokens"] > 12), None), "an answer")
    texts = [choice["message"]["content"] for choice in said["choices"]]
    text = texts[0]
    receipt = first.run("serve", "receipt", said["id"]).out
    expect("unusual" not in receipt and json.dumps(text) not in receipt, "the receipt holds what was said")
    held, question = world.file("receipt", receipt), world.file("request", json.dumps(asked, indent=3, sort_keys=True))
    again = second.json("serve", "verify", held, "--request", question)
    equal((again["texts"], again["text"], again["signed_by"], again["tokens"]), (texts, text, first.json("status")["id"], said["usage"]["completion_tokens"]), "the answer")
    other = world.file("other", json.dumps({**asked, "max_tokens": 25}))
    expect("doesn't match the request" in second.run("serve", "verify", held, "--request", other, status=1).err, "another request")
    changed = json.loads(receipt)
    changed["receipt"]["seed"] = "1"
    second.run("serve", "verify", world.file("changed", json.dumps(changed)), "--request", question, status=4)
    first.run("serve", "receipt", "chatcmpl-0", status=1)


@case
def a_smaller_model_writes_ahead(world):
    """It shows in no answer, is there after a restart, and one with other tokens, or none, is refused."""
    peer = world.founder()
    for name, layers in (("great", 24), ("little", 1)):
        add_model(world, peer, name, layers=layers)

    def answers():
        url = peer.json("serve", "show", "great")["url"]
        at = "127.0.0.1", int(url.rsplit(":", 1)[1])
        asked = [{**ASK, "model": "great", "seed": seed, "max_tokens": 40, "temperature": seed % 3 / 2, "n": 1 + seed % 2} for seed in range(8)]
        with ThreadPoolExecutor(len(asked)) as pool:
            return [[c["message"]["content"] for c in told["choices"]]
                    for _, _, told in pool.map(lambda body: request(at, "POST", "/v1/chat/completions", body), asked)]

    peer.run("serve", "great", "--listen", "127.0.0.1:0")
    said = answers()
    expect("already" in peer.run("serve", "great", "--ahead", "little", status=None).err, "it is served without")
    peer.run("serve", "stop", "great")
    expect("'nobody' not found" in peer.run("serve", "great", "--ahead", "nobody", status=None).err, "nobody writes ahead")
    equal(peer.json("serve", "great", "--listen", "127.0.0.1:0", "--ahead", "little")["ahead"], "little", "who writes ahead")
    equal(answers(), said, "the same answers")
    peer.run("down")
    peer.up("--cpus", "1")
    until(lambda: [s["state"] for s in peer.json("serve", "ls")["served"]] == ["ready"], "it is served again")
    equal(peer.json("serve", "show", "great")["ahead"], "little", "who writes ahead after a restart")
    equal(answers(), said, "the same answers after it")


@case
def texts_may_be_kept_in_fewer_bits(world):
    """A restart keeps it, a receipt names it and is checked where it is the same, and what can't be is refused."""
    first = world.founder()
    second = world.member("p2", first)
    at = serve(world, first, "--cache", "q8")
    equal(first.json("serve", "show", "tiny")["cache"], "q8", "how texts are kept")
    said = answer_of(at)
    asked = {**ASK, "max_tokens": 24}
    receipt = first.run("serve", "receipt", request(at, "POST", "/v1/chat/completions", asked)[2]["id"]).out
    equal([json.loads(receipt)["receipt"][key] for key in ("receipt", "cache")], [3, "q8"], "what the receipt names")
    held, question = world.file("receipt", receipt), world.file("request", json.dumps(asked))
    first.run("serve", "verify", held, "--request", question)
    until(lambda: second.run("serve", "tiny", "--listen", "127.0.0.1:0", status=None).status == 0, "the other one serves it, too", every=1)
    expect("--cache" in second.run("serve", "verify", held, "--request", question, status=None).err, "a peer with f32 checks it")
    second.run("serve", "stop", "tiny")
    second.run("serve", "tiny", "--cache", "q8", "--listen", "127.0.0.1:0")
    second.run("serve", "verify", held, "--request", question)
    expect("another --cache" in first.run("serve", "tiny", "--cache", "f16", status=None).err, "it is served already")
    expect("f32, f16 or q8" in first.run("serve", "tiny", "--cache", "q4", status=2).err, "no such type")
    first.run("down")
    first.up("--cpus", "1")
    until(lambda: [s["state"] for s in first.json("serve", "ls")["served"]] == ["ready"], "it is served again")
    served = first.json("serve", "show", "tiny")
    equal(served["cache"], "q8", "how texts are kept after a restart")
    equal(answer_of((at[0], int(served["url"].rsplit(":", 1)[1]))), said, "the same answer")
    second.run("serve", "stop", "tiny")
    add_model(world, second, "long", context=65536, layers=12)  # 200 MB of fp32 for its longest text
    second.run("down")
    second.up("--cpus", "1", "--memory", "80MB")
    expect("--cache q8 fits" in second.run("serve", "long", "--context", "65536", "--listen", "127.0.0.1:0", status=None).err, "which cache fits")
    equal(second.json("serve", "long", "--context", "65536", "--cache", "q8", "--listen", "127.0.0.1:0")["context"], 65536, "how long its texts may be")


@case
def what_a_request_leaves_open_is_the_makers(world):
    """What a request doesn't say is the model's, and its receipt names it, by which the answer comes again; a request that says
    all of it has a receipt that peers of before this can check."""
    peer = world.founder()
    add_model(world, peer, "cold", sampling={"temp": 0, "penalty_repeat": 1.5})
    host, port = peer.json("serve", "cold", "--listen", "127.0.0.1:0")["url"].removeprefix("http://").split(":")
    at, asked = (host, int(port)), {**ASK, "model": "cold"}

    def receipt(body):
        said = request(at, "POST", "/v1/chat/completions", body)[2]
        text = peer.run("serve", "receipt", said["id"]).out
        again = peer.json("serve", "verify", world.file("receipt", text), "--request", world.file("asked", json.dumps(body)))
        equal(again["text"], said["choices"][0]["message"]["content"], "the answer again")
        return json.loads(text)["receipt"]

    equal(len({answer_of(at, {**asked, "seed": seed}) for seed in range(4)}), 1, "texts of a model that is to be cold")
    expect(len({answer_of(at, {**asked, "seed": seed, "temperature": 2}) for seed in range(4)}) > 1, "a request has no say")
    drawn = receipt(asked)
    equal((drawn["receipt"], drawn["drawn"]), (2, {"temperature": 0, "top_k": 40, "top_p": 0.95, "min_p": 0.05, "repeat_penalty": 1.5, "repeat_last_n": 64}),
          "what the receipt names")
    said = receipt({**asked, "temperature": 1, "top_k": 0, "top_p": 1, "min_p": 0, "repeat_penalty": 1})
    equal((said["receipt"], "drawn" in said), (1, False), "a receipt for a request that says everything")


@case
def repetition_without_end_is_stopped(world):
    """A model that says the same for ever is stopped long before it is cut, which reply and `chat` say; the answer comes again."""
    peer = world.founder()
    add_model(world, peer, "endless", seed=9, context=4096, sampling={"temp": 0})
    host, port = peer.json("serve", "endless", "--listen", "127.0.0.1:0")["url"].removeprefix("http://").split(":")
    at, asked = (host, int(port)), {**ASK, "model": "endless", "max_tokens": 3000}
    said = request(at, "POST", "/v1/chat/completions", asked)[2]
    choice = said["choices"][0]
    equal((choice["finish_reason"], choice.get("stop_reason")), ("length", "repetition"), "why it ended")
    expect(1024 <= said["usage"]["completion_tokens"] < 2500, f"tokens: {said['usage']}")
    receipt = peer.run("serve", "receipt", said["id"]).out
    equal(json.loads(receipt)["receipt"]["receipt"], 2, "version of its receipt")
    again = peer.json("serve", "verify", world.file("receipt", receipt), "--request", world.file("asked", json.dumps(asked)))
    equal(again["text"], choice["message"]["content"], "the answer again")
    chat = "chat", "--model", "endless", "--prompt", ASK["messages"][0]["content"], "--max-tokens"
    expect("repeats itself without end" in peer.run(*chat, "3000").err, "chat doesn't say it")
    expect("--max-tokens allows more" in peer.run(*chat, "20").err, "chat doesn't say that it was cut")
    short = request(at, "POST", "/v1/chat/completions", {**asked, "max_tokens": 100})[2]["choices"][0]
    equal((short["finish_reason"], "stop_reason" in short), ("length", False), "a short answer")


@case
def a_model_lies_on_two_peers(world):
    """Each has half of the layers, and the answers are those of one peer."""
    peers, alone = spread_mesh(world, 2)
    at, parts = spread(peers[0], "--spread", "2")
    equal((sorted(parts.values()), many_answers(at)), ([[0, 2], [3, 5]], alone), "layers and answers")


@case
def a_stranger_gets_no_layers(world):
    """A model that doesn't fit is read from disk, until the other member is the owner's, and again after `mine rm`."""
    first = world.founder()
    other = world.member("p2", first)
    size = add_model(world, first, layers=12, width=128, inner=384)["bytes"]
    first.run("down")
    first.up("--cpus", "1", "--memory", f"{size * 2 // 3000}kB")
    until(lambda: first.states().get("p2") == "alive", "the other one is there")

    def computing():
        return [part["peer"] for part in first.json("serve", "show", "tiny")["parts"]]

    refused = first.run("serve", "tiny", "--spread", "2", "--listen", "127.0.0.1:0", status=None)
    expect(refused.status and "--only" in refused.err, f"exit {refused.status}: {refused.err}")
    first.run("serve", "stop", "tiny", status=None)
    at, parts = spread(first)
    equal(list(parts), ["p1"], "who computes")
    alone = answer_of(at)
    make_own(first, other)
    until(lambda: computing() == ["p1", "p2"], "the owner's machine helps")
    first.run("mine", "rm", "p2")
    until(lambda: computing() == ["p1"], "it has lost its layers")
    equal(answer_of(at), alone, "the answer")


@case
def a_model_lies_on_three_peers(world):
    """Its answers are those that one peer gives, bit for bit; who computes what is said; too few peers are refused."""
    peers, alone = spread_mesh(world, 3)
    at, parts = spread(peers[0], "--spread", "3")
    equal((sorted(parts), sorted(parts.values())), (["p1", "p2", "p3"], [[0, 1], [2, 3], [4, 5]]), "who computes what")
    drawn = peers[0].json("map", "--serve", "tiny", "--as", "json")
    names = {p["id"]: p["name"] for p in drawn["peers"]}
    path = [names[f["from"]] for f in drawn["flows"]]
    equal((path[0], sorted(path), [names[f["to"]] for f in drawn["flows"]]), ("p1", ["p1", "p2", "p3"], path[1:] + path[:1]), "a token's path")
    shown = peers[0].run("map", "--from", "-", stdin=json.dumps(drawn)).out
    expect("a token's path through tiny:\n  " + " -> ".join([*path, "p1"]) in shown, shown)
    equal(many_answers(at), alone, "answers of three peers")
    # On a busy machine a peer may seem lost and be replaced; the layers are all there in any case.
    said = request(at, "POST", "/v1/chat/completions", ASK)[2]
    receipt = json.loads(peers[0].run("serve", "receipt", said["id"]).out)
    for told in (peers[0].json("serve", "show", "tiny"), receipt["receipt"]):
        equal(sorted(n for p in told["parts"] for n in range(p["layers"][0], p["layers"][1] + 1)), list(range(6)), f"layers of {told}")
    peers[0].run("serve", "stop", "tiny")
    at, parts = spread(peers[0], "--spread", "2", "--only", "p3")
    equal(sorted(parts), ["p1", "p3"], "whom the owner trusts")
    again = peers[0].json("serve", "verify", world.file("receipt", json.dumps(receipt)), "--request", world.file("asked", json.dumps(ASK)))
    equal(again["text"], said["choices"][0]["message"]["content"], "what three peers answered, from two")
    equal(many_answers(at), alone, "answers of two peers")
    peers[0].run("serve", "stop", "tiny")
    make_own(peers[0], world.member("shy", peers[0], "--lend", "none"))
    until(lambda: peers[0].states().get("shy") == "alive", "one that lends nothing is there")
    add_model(world, peers[0], "long", layers=6, context=32768)
    asked = {**ASK, "model": "long", "messages": [{"role": "user", "content": "a b " * 2500}]}
    said = []
    for more in ((), ("--spread", "3")):
        served = peers[0].json("serve", "long", "--listen", "127.0.0.1:0", "--context", "12000", *more)
        said.append(answer_of(("127.0.0.1", int(served["url"].rsplit(":", 1)[1])), asked))
        equal((served["context"], len(served["parts"])), (12000, 3 if more else 1), "what it reads, and who")
        peers[0].run("serve", "stop", "long")
    equal(said[1], said[0], "an answer to a long text")
    refused = peers[0].run("serve", "tiny", "--spread", "4", status=None)
    expect(refused.status and all(text in refused.err for text in ("3 can take part", "shy lends nothing")),
           f"exit {refused.status}: {refused.err}")


@case
def an_answer_survives_who_computes_it(world):
    """The second and the third of four peers are killed while they compute, and one is stopped: others take their place, and
    every answer is the one that a single peer gives."""
    peers, alone = spread_mesh(world, 4, "--store", "none")
    at, parts = spread(peers[0], "--spread", "3")
    spare = next(p for p in peers if os.path.basename(p.home) not in parts)
    until(lambda: os.path.exists(os.path.join(spare.home, "held")) and os.path.getsize(os.path.join(spare.home, "held")) == 40,
          "who doesn't compute has the model's file, too")
    equal(spare.json("status")["computes"], [], "what it computes")
    for how in (signal.SIGKILL, signal.SIGSTOP):
        parts = until(lambda: [p["peer"] for p in peers[0].json("serve", "show", "tiny")["parts"]][1:], "others compute")
        gone = parts[-1 if how == signal.SIGKILL else 0]
        victim = next(p for p in peers if os.path.basename(p.home) == gone)
        before = peers[0].json("serve", "show", "tiny")["tokens"]
        with ThreadPoolExecutor(1) as pool:
            answers = pool.submit(many_answers, at)
            until(lambda: peers[0].ask("serve_show", name="tiny")["tokens"] > before + 8, "they are being written", every=0)
            pid = victim.kill(how)
            equal(answers.result(), alone, f"answers while {gone} went ({how.name})")
        equal(many_answers(at), alone, f"answers without {gone}")
        now = [p["peer"] for p in peers[0].json("serve", "show", "tiny")["parts"]]
        expect(gone not in now, f"{gone} is still said to compute: {now}")
        if how == signal.SIGSTOP:
            os.kill(pid, signal.SIGCONT)


@case
def a_spread_model_is_there_after_restarts(world):
    """Who computes and who answers are restarted: the model lies on both again, its file isn't fetched anew, and goes with the
    model."""
    peers, alone = spread_mesh(world, 2, "--store", "none")  # a copy of the store's would stay
    first, second = peers
    at, parts = spread(first, "--spread", "2")
    until(lambda: [(c["peer"], c["layers"]) for c in second.json("status")["computes"]] == [("p1", parts["p2"])], "the other one says what it computes")
    held = os.path.join(second.home, "held")
    until(lambda: size_of(held) == 40, "it keeps which models it holds for others")
    for peer in (second, first):
        peer.run("down")
        peer.up("--cpus", "1")
        until(lambda: all(list(p.states().values()) == ["alive"] * 2 for p in peers), "both are there")
        until(lambda: len(first.json("serve", "show", "tiny")["parts"]) == 2, "it lies on both again")
        at = at[0], int(first.json("serve", "show", "tiny")["url"].rsplit(":", 1)[1])
        until(lambda: request(at, "GET", "/health")[0] == 200, "it answers")
        equal(many_answers(at), alone, "answers after a restart")
    words = ("generate", "--model", "tiny", "--prompt", "Ka", "--max-tokens", "12", "--seed", "3")
    asked, text = first.json("serve", "show", "tiny")["questions"], first.run(*words).out
    equal(first.json("serve", "show", "tiny")["questions"], asked + 1, "`generate` asks the model where it lies")
    first.run("serve", "stop", "tiny")
    equal(first.run(*words).out, text, "the text of one peer")
    until(lambda: os.path.getsize(held) == 0, "its file has gone")
    until(lambda: second.json("status")["computes"] == [], "nothing is computed then")


@case
def a_model_that_fits_no_peer(world):
    """It needs 1.6 times what the largest peer lends. Its layers lie by themselves on two peers, and on three unequal ones, a
    fifth to spare in total, and it answers as on one that has the room."""
    first = world.founder()
    size = add_model(world, first, layers=12, width=128, inner=384)["bytes"]
    alone = many_answers(spread(first)[0])
    peers = {"p1": first, "p2": make_own(first, world.member("p2", first))}

    def on_all_of(budgets):  # whom a busy machine keeps from answering in time isn't asked again
        at, parts = spread(first)
        if sorted(parts) == sorted(budgets):
            return at, parts
        first.run("serve", "stop", "tiny")
        return None

    for budgets in ({"p1": 0.625, "p2": 0.575}, {"p1": 0.625, "p2": 0.35, "p3": 0.225}):  # of its layers and a quarter for texts
        first.run("serve", "stop", "tiny")
        for name, part in budgets.items():
            memory = ("--memory", f"{int(part * size * 4 / 3000)}kB")
            if name in peers:
                peers[name].run("down")
                peers[name].up("--cpus", "1", *memory)
            else:
                peers[name] = make_own(first, world.member(name, first, *memory))
        until(lambda b=budgets: [first.states().get(name) for name in b] == ["alive"] * len(b), "all are there")
        at, parts = until(lambda b=budgets: on_all_of(b), "all of them compute", every=1)
        equal(sum(last - begin + 1 for begin, last in parts.values()), 12, f"layers that have a place in {parts}")
        expect(all(last - begin + 1 <= budgets[name] * 12.5 for name, (begin, last) in parts.items()), f"more than there is room for: {parts}")
        equal(many_answers(at), alone, f"answers of {len(budgets)} peers")
