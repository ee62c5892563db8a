"""Machines of one owner: who belongs to whom, and models that answer on all of them."""
import contextlib
import http.client
import json
import os
import stat
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness import GUARD, Failed, Peer, World, case, equal, expect, free_port, until
from support.attacks import Mesh
from support.llm.clients import ask
from support.llm.documents import ROWS, write_record
from support.llm.model_server import ModelServer
from support.llm.serving import ASK, answer_of, request
from support.llm.steered_model import steered_gguf
from support.llm.training import add_model, teach
from support.own_machines import states
from support.views.live_page import look
from support.views.open_page import opened, quiet, room, say_to

COVERS = ("llm/node/serve",)
MAIN_CASES = ("two_machines_of_one_owner", "a_model_answers_on_all_machines_of_its_owner")


def invited(world: World, name: str, sponsor: Peer) -> Peer:
    """A new machine of the sponsor's owner."""
    peer = world.peer(name)
    token = sponsor.json("invite", "--mine")
    expect(" --mine " in token["join"], token["join"])
    peer.run("join", "-", "--mine", "--name", name, "--listen", f"127.0.0.1:{free_port()}", "--detach", "--cpus", "1", stdin=token["token"])
    until(lambda: states(sponsor).get(name) == "mine" and list(states(peer).values()) == ["mine"], f"{name} is the owner's")
    return peer


@case
def two_machines_of_one_owner(world: World) -> None:
    """Both have to agree; either ends it for both, also while the other one is away."""
    anna = world.founder("anna")
    ben = invited(world, "ben", anna)
    equal(stat.S_IMODE(os.stat(os.path.join(anna.home, "mine")).st_mode), 0o600, "the mode of HOME/mine")
    carl = world.member("carl", anna)
    until(lambda: set(carl.states()) == {"anna", "ben", "carl"}, "carl knows them")
    equal(carl.json("mine", "anna")["mine"], False, "carl says alone that anna is his")
    until(lambda: states(anna) == {"ben": "mine", "carl": "waits here"}, "anna hears of it")
    equal(states(carl), {"anna": "waits there"}, "what carl has")
    anna.run("mine", "rm", "carl")
    until(lambda: not states(carl), "carl hears of the end")
    ben.run("down")
    anna.run("mine", "rm", "ben")
    equal(states(anna), {}, "ben is away")
    ben.up("--cpus", "1")
    until(lambda: not states(ben), "ben hears of the end when he is back")
    equal(states(anna), {}, "ben's old signature counts no more")
    anna.run("mine", "anna", status=2)
    anna.run("mine", "rm", "ben", status=None)
    anna.run("invite", "--mine", "--uses", "2", status=2)


def serve(world: World, peer: Peer) -> tuple[str, int]:
    """Serves a tiny model that writes long texts; its address."""
    add_model(world, peer, context=4096)
    host, port = peer.json("serve", "tiny", "--listen", "127.0.0.1:0")["url"].removeprefix("http://").split(":")
    return host, int(port)


def api_of(peer: Peer, *models: str) -> tuple[str, int]:
    """The address of its API, once that has these models."""
    def found() -> tuple[str, int] | None:
        url = peer.json("serve", "ls")["address"]
        at = url.removeprefix("http://").split(":")
        if len(at) < 2:
            return None
        listed = request((at[0], int(at[1])), "GET", "/v1/models")[2]["data"]
        return (at[0], int(at[1])) if {m["id"] for m in listed} == set(models) else None
    return until(found, f"{peer.home} has {models}")


def pieces(at: tuple[str, int], body: dict[str, object]) -> Iterator[str]:
    """The text of a streamed answer, as it comes; leaving the loop leaves the server."""
    client = http.client.HTTPConnection(*at, timeout=GUARD)
    try:
        client.request("POST", "/v1/chat/completions", json.dumps({**body, "stream": True}))
        answer = client.getresponse()
        equal(answer.status, 200, f"the stream's status ({answer.read().decode() if answer.status != 200 else ''})")
        while (line := answer.readline()) and line != b"data: [DONE]\n":
            if line.startswith(b"data: "):
                chunk = json.loads(line[6:])
                expect("error" not in chunk, f"an error: {chunk}")
                yield "".join(c["delta"].get("content") or "" for c in chunk["choices"])
        equal(line, b"data: [DONE]\n", "the stream's end")
    finally:
        client.close()


def writing(peer: Peer) -> int:
    return sum(s["writing"] + s["waiting"] + s["resting"] for s in peer.json("serve", "ls")["served"])


def stay_at_home(world: World, peer: Peer) -> None:
    """Another machine's model gets no earlier answer that stands in documents, nor its question; the peer reads documents before a chat."""
    table, (question, answer) = write_record(world), next(iter(ROWS.items()))

    def say(*messages: dict[str, object], **more: object) -> str:
        with open(table, "rb") as file, peer.request("chat", file=file.fileno() if more else None, model="tiny", max_tokens=12, messages=messages, **more) as answers:
            lines = [json.loads(line) for line in answers]
        equal(lines[-1]["exit"], 0, f"the end: {lines[-1]}")
        return "".join(line.get("text", "") for line in lines)

    asked, last = ({"role": "user", "content": text} for text in (question, "What else?"))
    told = {"role": "assistant", "content": answer}
    alone, after = say(last), say(asked, told, last)
    expect(alone != after, f"the conversation makes no difference: {alone}")
    equal(say(asked, {**told, "documents": True}, last), alone, "after an answer from documents")
    say(documents=[{"name": "rows", "bytes": os.path.getsize(table)}], encoder="")


def long_chat(peer: Peer) -> dict[str, Any]:
    """The end of a chat for whose beginning the model has no room."""
    talk = [{"role": ("user", "assistant")[i % 2], "content": f"{i} " + "word " * 300} for i in range(9)]
    with peer.request("chat", model="tiny", max_tokens=12, messages=talk) as answers:
        return dict([json.loads(line) for line in answers][-1])


@case
def a_model_answers_on_all_machines_of_its_owner(world: World) -> None:
    """The same text, whole and streamed, with a receipt; nobody else hears of the model; it ends with the client, and with `mine rm`."""
    anna = world.founder("anna")
    ben = invited(world, "ben", anna)
    carl = world.member("carl", anna)
    at = serve(world, anna)
    there = api_of(ben, "tiny")
    said = answer_of(at)
    equal(answer_of(there), said, "what ben's programs get")
    equal("".join(pieces(there, ASK)), said, "the same as a stream")
    told = request(there, "POST", "/v1/chat/completions", ASK)[2]
    receipt = world.file("receipt", ben.run("serve", "receipt", told["id"]).out)
    equal(anna.json("serve", "verify", receipt, "--request", world.file("asked", json.dumps(ASK)))["text"], said, "the receipt's text")
    words = ("chat", "tiny", "--prompt", "Hello", "--max-tokens", "12", "--seed", "3")
    equal((ben.run(*words).out, ben.json("model", "ls")["models"]), (anna.run(*words).out, []), "a chat without the model's file")
    stay_at_home(world, ben)
    for peer in (anna, ben):
        end = long_chat(peer)
        expect(end["exit"] == 0 and end["tokens"] and end["left_out"] % 2 == 0 < end["left_out"], f"the oldest questions are left out: {end}")
    large = {**ASK, "messages": [{"role": "user", "content": "a"}], "user": "x" * 3_000_000}
    equal(request(there, "POST", "/v1/chat/completions", large)[0], 200, "a large request")
    equal(request(there, "POST", "/v1/chat/completions", {**ASK, "messages": 3})[0], 400, "a bad request")
    equal(carl.json("serve", "ls")["elsewhere"], [], "what carl hears")
    endless = {**ASK, "max_tokens": 4000, "ignore_eos": True}
    for count, _ in enumerate(pieces(there, endless)):
        if count == 3:
            expect(writing(anna) == 1, "anna writes")
            break
    until(lambda: writing(anna) == 0, "anna stops when ben's program goes")
    anna.run("mine", "rm", "ben")
    with contextlib.suppress(ConnectionError):  # ben closes his port once he has heard that no model is left
        expect(request(there, "POST", "/v1/chat/completions", ASK)[0] in (404, 503), "ben's questions are refused at once")
    until(lambda: not ben.json("serve", "ls")["elsewhere"], "ben has no models any more")


@case
def a_reasoning_model_chats_as_on_its_own_machine(world: World) -> None:
    """Its thoughts are shown while it writes them."""
    anna = world.founder("anna")
    ben = invited(world, "ben", anna)
    anna.run("model", "add", world.file("thinker.gguf", steered_gguf([], [], untold="<think>\nA plan.\n</think>\n\nFive.")), "--name", "thinker")
    anna.run("serve", "thinker", "--listen", "127.0.0.1:0")
    until(lambda: ben.json("serve", "ls")["elsewhere"], "ben hears of the model")
    said = [peer.run("chat", "thinker", "--prompt", "Hello", "--temperature", "0").out for peer in (anna, ben)]
    equal(said, 2 * ["<think>\nA plan.\n</think>\n\nFive.\n"], "the chats of both")


def three_machines(world: World) -> tuple[Peer, Peer, Peer]:
    """Two that can answer, and the one whose programs ask."""
    anna = world.founder("anna")
    ben, dora = invited(world, "ben", anna), invited(world, "dora", anna)
    dora.run("mine", "ben")
    ben.run("mine", "dora")
    until(lambda: states(ben) == {"anna": "mine", "dora": "mine"}, "all are one owner's")
    return anna, dora, ben


def text_of_two(at: tuple[str, int], asked: dict[str, object], anna: Peer, dora: Peer) -> str:
    """A streamed answer; the machine that writes it is killed in the middle."""
    text, killed = "", False
    for piece in pieces(at, asked):
        text += piece
        if len(text) > 40 and not killed:
            killed = True
            (anna if writing(anna) else dora).kill()
    expect(killed, "nobody was killed")
    return text


LONG = {**ASK, "max_tokens": 2000, "ignore_eos": True}


@case
def another_machine_goes_on_with_an_answer(world: World) -> None:
    """The one that answers is killed in the middle of a stream; the text is what one machine alone gives."""
    anna, dora, ben = three_machines(world)
    at = serve(world, anna)
    serve(world, dora)
    until(lambda: len(ben.json("serve", "ls")["elsewhere"]) == 2, "ben knows of both")
    whole = answer_of(at, LONG)
    expect(len(whole) > 1000, f"a short answer of {len(whole)} characters")
    equal(text_of_two(api_of(ben, "tiny"), LONG, anna, dora), whole, "the text of two machines")


@case
def another_machine_goes_on_when_one_is_stopped(world: World) -> None:
    """`serve stop` in the middle of a stream, and `down` while a whole answer is written, are no errors for who asks."""
    anna, dora, ben = three_machines(world)
    at = serve(world, anna)
    serve(world, dora)
    until(lambda: len(ben.json("serve", "ls")["elsewhere"]) == 2, "ben knows of both")
    there, whole, text = api_of(ben, "tiny"), answer_of(at, LONG), ""
    for piece in pieces(there, LONG):
        if len(text) <= 40 < len(text) + len(piece):
            (anna if writing(anna) else dora).run("serve", "stop", "tiny")
        text += piece
    equal(text, whole, "the streamed text")
    for peer in (anna, dora):
        peer.run("serve", "tiny")
    until(lambda: len(ben.json("serve", "ls")["elsewhere"]) == 2, "both serve it again")
    with ThreadPoolExecutor(1) as pool:
        answer = pool.submit(answer_of, there, LONG)
        until(lambda: writing(anna) or writing(dora), "one of them writes", every=0.01)
        (anna if writing(anna) else dora).run("down")
        equal(answer.result(), whole, "the whole text")


@case
def another_machine_goes_on_with_a_fine_tuned_models_answer(world: World) -> None:
    """It has the same adapter, by the run's name and as MODEL:RUN."""
    anna, dora, ben = three_machines(world)
    at = serve(world, anna)
    serve(world, dora)
    run = teach(world, anna, "--name", "krume", rounds=2)
    until(lambda: all(peer.closed(run).get("state") == "done" for peer in (anna, dora)), "both know that it is done")
    until(lambda: len(ben.json("serve", "ls")["elsewhere"]) == 4, "ben knows of both models on both")
    asked = {**LONG, "model": "krume"}
    whole = answer_of(at, asked)
    expect(whole != answer_of(at, LONG), "the run has changed nothing")
    there = api_of(ben, "tiny", "krume")
    equal(answer_of(there, {**asked, "model": "tiny:krume"}), whole, "by the other name")
    equal(text_of_two(there, asked, anna, dora), whole, "the text of two machines")


def serve_with(world: World, peer: Peer, answer: str) -> tuple[str, int]:
    """Serves the tiny model with a text that has this answer to SAUNA."""
    env = {**world.env, "HF_HOME": world.path("hub")}  # no encoder is fetched
    peer.run("data", "add", world.file("house.csv", f"question,answer\n{SAUNA},{answer}\n"), "--name", "house")
    add_model(world, peer, context=4096)
    host, port = peer.json("serve", "tiny", "--with", "house", "--listen", "127.0.0.1:0", env=env)["url"].removeprefix("http://").split(":")
    return host, int(port)


SAUNA = "When does the sauna open?"
# Without an end, as texts are only searched for answers that may end.
QUOTING = {**ASK, "max_tokens": 2000, "messages": [{"role": "user", "content": SAUNA}], "document_search": "quote",
           "logit_bias": {str(token): -100 for token in range(3)}}


@case
def an_answer_from_documents_goes_on_with_the_same_documents(world: World) -> None:
    """The other machine has the same text, and quotes the same passage."""
    anna, dora, ben = three_machines(world)
    at = serve_with(world, anna, "It opens at five.")
    serve_with(world, dora, "It opens at five.")
    until(lambda: len(ben.json("serve", "ls")["elsewhere"]) == 2, "ben knows of both")
    whole = answer_of(at, QUOTING)
    expect(len(whole) > 1000 and whole != answer_of(at, {**QUOTING, "document_search": "off"}), "no long answer with a passage")
    equal(text_of_two(api_of(ben, "tiny"), QUOTING, anna, dora), whole, "the text of two machines")


@case
def an_answer_ends_where_no_machine_has_the_same_documents(world: World) -> None:
    """What was written stays, and the error says who has gone."""
    anna, dora, ben = three_machines(world)
    serve_with(world, anna, "It opens at five.")
    serve_with(world, dora, "It opens at six.")
    until(lambda: len(ben.json("serve", "ls")["elsewhere"]) == 2, "ben knows of both")
    text, gone = "", ""
    try:
        for piece in pieces(api_of(ben, "tiny"), QUOTING):
            text += piece
            if len(text) > 40 and not gone:
                gone = "anna" if writing(anna) else "dora"
                (anna if gone == "anna" else dora).kill()
    except Failed as error:
        expect(f"{gone} disconnected in the middle of the answer" in str(error), str(error))
    else:
        raise Failed("the answer went on with another text")


@case
def a_response_that_breaks_off_keeps_its_id(world: World) -> None:
    """The last event is of the same response, and has the next number, though another machine had refused the question before."""
    anna, dora, ben = three_machines(world)
    serve(world, anna)
    serve(world, dora)
    until(lambda: len(ben.json("serve", "ls")["elsewhere"]) == 2, "ben knows of both")
    at = api_of(ben, "tiny")
    asked = {"model": "anna/tiny", "input": "Hello", "max_output_tokens": 8}
    first = request(at, "POST", "/v1/responses", asked)[2]["id"]
    long = {"type": "json_schema", "name": "long", "schema": {"type": "string", "minLength": 3000}}
    busy = pieces(at, {**LONG, "model": "anna/tiny", "max_tokens": 4000})
    next(busy)  # dora is asked first, who hasn't got the response before it
    client = http.client.HTTPConnection(*at, timeout=GUARD)
    client.request("POST", "/v1/responses", json.dumps({"model": "tiny", "input": "And?", "previous_response_id": first, "text": {"format": long}, "stream": True}))
    events = []
    for line in client.getresponse():
        if line.startswith(b"data: "):
            events.append(json.loads(line[6:]))
            if len(events) == 6:
                anna.kill()
    equal(events[-1]["type"], "response.failed", f"the last event: {events[-1]}")
    expect("anna disconnected in the middle of the answer" in events[-1]["response"]["error"]["message"], f"who has gone: {events[-1]}")
    equal(events[-1]["response"]["id"], events[0]["response"]["id"], "whose end it is")
    equal([e["sequence_number"] for e in events], list(range(len(events))), "the events' numbers")
    client.close()


@case
def what_another_machine_answers_counts_for_a_persons_day(world: World) -> None:
    """As on the machine itself: whole answers, streams that their reader leaves, and vectors."""
    anna = world.founder("anna")
    ben = invited(world, "ben", anna)
    serve(world, anna)
    url = "http://{}:{}".format(*api_of(ben, "tiny"))
    key = ben.run("serve", "--key-for", "carl", "--tokens-a-day", "150").out.strip()

    def used() -> int:
        return ben.json("serve", "keys")["persons"][0]["used_today"]
    status, told, _ = ask(url, "/v1/chat/completions", ASK, key)
    equal((status, used()), (200, told["usage"]["total_tokens"]), "after a whole answer")
    before = used()
    request = urllib.request.Request(url + "/v1/chat/completions", json.dumps({**LONG, "stream": True}).encode(),
                                     {"Authorization": f"Bearer {key}", "Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=GUARD) as stream:
        for _ in range(60):
            stream.readline()
    until(lambda: used() > before + 20, "a stream that its reader leaves counts")
    while status == 200:
        status, told, _ = ask(url, "/v1/chat/completions", ASK, key)
    equal(status, 429, f"after the day's tokens ({told})")
    expect("has used today's 150 tokens" in told["error"]["message"], str(told))


@case
def guests_of_one_machine_are_guests_on_all(world: World) -> None:
    """Who has a key of the laptop's waits until the desktop's owner has got a place."""
    anna = world.founder("anna")
    ben = invited(world, "ben", anna)
    server = ModelServer()
    url = anna.json("serve", "--from", server.url, "--listen", "127.0.0.1:0")["address"]
    there = "http://{}:{}".format(*api_of(ben, "echo"))
    key = ben.run("serve", "--key-for", "carl").out.strip()

    def say(at: str, text: str, **headers: str) -> http.client.HTTPConnection:
        client = http.client.HTTPConnection(at.removeprefix("http://"), timeout=GUARD)
        client.request("POST", "/v1/chat/completions", json.dumps({"model": "echo", "messages": [{"role": "user", "content": text}]}), headers)
        return client

    def count(what: str) -> int:
        return int(anna.json("serve", "ls")["servers"][0]["models"][0][what])
    server.free.clear()
    clients = [say(url, "first") for _ in range(4)]
    until(lambda: count("writing") == 4, "all places are taken")
    clients.append(say(there, "guest", Authorization=f"Bearer {key}"))
    until(lambda: count("waiting") == 1, "carl's question waits")
    clients.append(say(url, "owner"))
    until(lambda: count("waiting") == 2, "the owner's question waits")
    clients.pop(0).close()
    until(lambda: len(server.asked) == 5, "one of them gets a place")
    equal(server.asked[4]["messages"][0]["content"], "owner", "who came first")
    server.free.set()
    equal({client.getresponse().status for client in clients}, {200}, "the answers")
    server.close()


@case
def another_machine_takes_tools_schemas_and_texts_to_embed(world: World) -> None:
    """Of a model that it serves, and of a server that it lends, whose model has a name as Ollama gives them."""
    anna = world.founder("anna")
    ben = invited(world, "ben", anna)
    server = ModelServer(models=("qwen3:0.6b",))
    add_model(world, anna, "caller", context=4096, tools=True)
    anna.run("serve", "caller", "--listen", "127.0.0.1:0")
    anna.run("serve", "--from", server.url)
    there = api_of(ben, "caller", "qwen3:0.6b")
    town = {"type": "object", "properties": {"town": {"enum": ["Ulm", "Bonn"]}}, "required": ["town"], "additionalProperties": False}
    asked = {"model": "caller", "messages": [{"role": "user", "content": "Rain?"}], "max_tokens": 150, "seed": 1}
    tool = {"type": "function", "function": {"name": "weather", "parameters": town}}
    status, _, told = request(there, "POST", "/v1/chat/completions", {**asked, "tools": [tool], "tool_choice": "required", "parallel_tool_calls": False})
    equal(status, 200, f"a question with a tool ({told})")
    call = told["choices"][0]["message"]["tool_calls"][0]["function"]
    expect(call["name"] == "weather" and json.loads(call["arguments"])["town"] in ("Ulm", "Bonn"), f"the call: {call}")
    form = {"type": "json_schema", "json_schema": {"name": "place", "schema": town}}
    expect(json.loads(answer_of(there, {**asked, "response_format": form}))["town"] in ("Ulm", "Bonn"), "an answer by a schema")
    status, _, told = request(there, "POST", "/v1/embeddings", {"model": "qwen3:0.6b", "input": ["a", "b"]})
    equal((status, [len(d["embedding"]) for d in told["data"]]), (200, [2, 2]), "embeddings")
    equal(server.asked[-1]["input"], ["a", "b"], "what the lent server was asked")
    equal({m["name"]: m["receipts"] for m in ben.json("serve", "ls")["elsewhere"]}, {"caller": True, "qwen3:0.6b": False}, "receipts")
    anna.run("down")
    until(lambda: not any(m["present"] for m in ben.json("serve", "ls")["elsewhere"]), "ben hears that anna's peer has stopped")
    status, _, told = request(there, "POST", "/v1/chat/completions", asked)
    expect(status == 503 and "anna" in told["error"]["message"], f"the error names the machine: {status} {told}")
    server.close()


@case
def a_members_questions_have_limits(world: World) -> None:
    """Asked past its own peer: nothing about a model that it wasn't lent, and not more than it may. Owners' machines get answers meanwhile."""
    mesh = Mesh(world, count=1)
    anna = mesh.peers[0]
    ben = invited(world, "ben", anna)
    carl = mesh.bad_members(1)[0]
    serve(world, anna)
    at = api_of(ben, "tiny")
    equal(mesh.attack("ask-without-permission", home=carl, seconds=2)["answers"], 2, "the same refusals for a served model and for none")
    equal(writing(anna), 0, "what carl was answered")
    anna.run("serve", "tiny", "--lend-to", "bad0")
    equal(mesh.attack("ask-whether-open", home=carl, seconds=2)["answers"], 2, "one question is open, and one never was")
    until(lambda: writing(anna) == 0, "carl's question ends with his link")
    for attack, count, refused in (("ask-many", 20, 4), ("ask-large", 3, 2)):
        process = mesh.start(attack, home=carl, count=count, seconds=5)
        if attack == "ask-many":
            until(lambda: writing(anna) == 16, "sixteen of carl's questions are open")
        equal(request(at, "POST", "/v1/chat/completions", ASK)[0], 200, f"ben's question beside {attack}")
        expect(process.poll() is None, "ben's answer came too late to say anything")
        equal(mesh.end(process)["answers"], refused, f"refused questions of {attack}")
        until(lambda: writing(anna) == 0, "what carl asked ends with his link")
    mesh.grown("carl's questions")


@case
def models_of_two_machines_answer_at_the_same_time(world: World) -> None:
    """The page offers another machine's model; two models of one machine take turns. What a document says needs no other machine."""
    anna = world.founder("anna")
    ben = invited(world, "ben", anna)
    serve(world, anna)
    for name in ("first", "second"):
        add_model(world, ben, name)
    shown = look(world)
    last = "talk.now.turns.at(-1).answers"
    try:
        shown.look(1440, 900)
        shown.open(opened(world, ben.home))
        shown.wait("document.getElementById('rooms')?.hidden === false")
        room(shown, "talk")
        shown.wait("[...document.getElementById('second').options].some((o) => o.value === 'tiny' && o.textContent === 'tiny on anna')")
        shown.value("""void new MutationObserver(() => { window.most = Math.max(window.most || 0, document.querySelectorAll('.answer.writing').length); })
            .observe(document.getElementById('said'), { subtree: true, childList: true, attributes: true })""")
        for models, at_once in ((("first", "second"), 1), (("first", "tiny"), 2)):
            shown.value(f"window.most = 0; chooseModels({json.dumps(models)})")
            say_to(shown, "Hello?")
            shown.wait(f"!talk.asking && {last}.length === 2 && {last}.every((a) => a.text)")
            equal(shown.value("window.most"), at_once, f"models that write at the same time: {models}")
        shown.value("chooseModels(['tiny'])")
        shown.value("attachSoon([new File(['question,answer\\nWhere is the shed?,Behind the oak.\\n'], 'shed.csv')])")
        say_to(shown, "Where is the shed?")
        shown.wait(f"!talk.asking && {last}[0].text === 'Behind the oak.'")
        whole = "[...document.querySelectorAll('#said button')].filter((b) => /whole document/.test(b.textContent)).length"
        equal(shown.value(whole), 0, "ways to send the document to anna")
        shown.value("Object.assign(talk.now.turns.at(-1).documents[0], { text: 'Behind the oak.' })")  # as a model of this machine reads it
        equal(shown.value("messagesOf(talk.now.turns, 0).at(-1).content"), "Where is the shed?", "what anna would get")
        shown.value("delete talk.now.turns.at(-1).documents[0].text")
        say_to(shown, "Name a planet")
        shown.wait(f"!talk.asking && talk.now.turns.length === 4 && /No passage has the words/.test({last}[0].text)")
        quiet(shown, "with another machine's model")
    finally:
        shown.close()


@case
def a_response_is_continued_where_it_was_written(world: World) -> None:
    """Another machine is less busy, but hasn't got it. An unknown one is refused as on a single machine."""
    anna, dora, ben = three_machines(world)
    serve(world, anna)
    serve(world, dora)
    until(lambda: len(ben.json("serve", "ls")["elsewhere"]) == 2, "ben knows of both")
    there = api_of(ben, "tiny")
    asked = {"model": "anna/tiny", "input": "Hello", "max_output_tokens": 8}
    status, _, first = request(there, "POST", "/v1/responses", asked)
    equal(status, 200, f"a response of anna's ({first})")
    for count, _ in enumerate(pieces(there, {**LONG, "model": "anna/tiny", "max_tokens": 4000})):
        if count == 3:
            status, _, told = request(there, "POST", "/v1/responses", {**asked, "model": "tiny", "previous_response_id": first["id"]})
            equal(status, 200, f"the next one, while anna is busy ({told})")
            status, _, told = request(there, "POST", "/v1/responses", {**asked, "model": "tiny", "previous_response_id": "resp_none"})
            equal((status, told["error"]["code"]), (404, "previous_response_not_found"), "one that nobody has")
            break
