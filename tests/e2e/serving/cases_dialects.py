"""The dialects that people's programs speak, each by its own official client."""
import json
import os
import socket

from harness import Skipped, case, equal, expect, until
from support.llm.clients import address, client_saw
from support.llm.hub_server import Hub
from support.llm.serving import request
from support.llm.tiny_model import tiny_gguf
from support.llm.training import add_model

COVERS = ("llm/api",)
MAIN_CASES = ("openai_package_asks_for_responses", "anthropic_package_asks_for_messages", "ollama_package_chats")


def seen_by(world, sdk):
    """What that client saw of a model whose template has no place for tools."""
    peer = world.founder()
    add_model(world, peer, "plain", context=2048)
    url = peer.json("serve", "plain", "--listen", "127.0.0.1:0")["url"]
    seen = client_saw(world, sdk, url, "plain")
    expect("band" not in peer.log(), "the log holds what was asked")
    return seen


@case
def openai_package_asks_for_responses(world):
    """Whole and streamed they say the same, go on from each other, call tools, and name what is wrong."""
    seen = seen_by(world, "openai")
    equal((seen["streamed"], seen["ended"]), (seen["text"], "response.incomplete"), "the same answer in pieces")
    expect(seen["text"] and seen["asked"][1] > seen["asked"][0] + 12, f"nothing of it is read again: {seen}")
    equal((seen["call"], seen["arguments"]["town"] in ("Ulm", "Bonn")), (["function_call", "weather"], True), "a call")
    equal(seen["refused"], [[404, "previous_response_id"], [400, "temperature"], [404, "model"]], "errors")


@case
def anthropic_package_asks_for_messages(world):
    """Whole and streamed they say the same, whatever line about billing stands first; tools are called, tokens counted, pictures refused."""
    seen = seen_by(world, "anthropic")
    equal((seen["text"], seen["reason"]), ([seen["streamed"]] * 2, "max_tokens"), "the same answer in pieces")
    counted, first, kept = seen["counted"]
    equal((counted, kept >= counted - 1), (first, True), "tokens of a question, and how many of them needn't be read again")
    equal((seen["call"], seen["town"] in ("Ulm", "Bonn"), seen["after"] > 0), (["tool_use", "tool_use", "weather"], True, True), "a call")
    equal(seen["models"], ["plain"], "models")
    equal([name for name, _ in seen["refused"]], ["BadRequestError", "BadRequestError", "NotFoundError"], "errors")
    expect("accepts only text" in seen["refused"][0][1] and "prompt is too long: " in seen["refused"][1][1], str(seen["refused"]))


@case
def ollama_package_chats(world):
    """Chats and texts, whole and streamed, say the same; it lists, shows and loads what is served, and errors say what is wrong."""
    seen = seen_by(world, "ollama")
    equal((seen["text"], seen["done"]), ([seen["text"][0]] * 3, "length"), "one answer")
    equal((seen["tokens"], seen["after"], seen["loaded"]), ([12, True, True], True, "load"), "what it took")
    equal((seen["models"], seen["context"], seen["able"]), (["plain:latest"], 2048, ["completion", "tools"]), "what there is")
    equal([status for status, _ in seen["refused"]], [404, 400], "errors")
    expect("options.temperature" in seen["refused"][1][1], str(seen["refused"]))


@case
def ollama_package_pulls_a_model(world):
    """For the peer's owner alone: with its progress, and under the name by which it was pulled; what can't be had is explained."""
    data = tiny_gguf(seed=3)
    with Hub({"maker/Tiny-GGUF": {"Tiny-Q8_0.gguf": data}}) as hub:
        peer = world.founder(env=hub.environment())
        add_model(world, peer, "plain", context=2048)
        url = peer.json("serve", "plain", "--listen", "127.0.0.1:0", "--allow-origin", "http://example.org")["url"]
        wish = {"model": "hf.co/maker/Tiny-GGUF", "stream": False}
        for header in ({"X-Forwarded-For": "10.0.0.1"}, {"Origin": "http://example.org"}):
            equal(request(address(url), "POST", "/api/pull", wish, header)[0], 403, f"somebody else's wish ({header})")
        equal(hub.asked, [], "what was fetched for others")
        seen = client_saw(world, "ollama", url, "hf.co/maker/Tiny-GGUF", "ollama_pulls", "hf.co/maker/Nothing")
    equal((seen["steps"][0], seen["steps"][-1], seen["again"], seen["tokens"]), ("pulling manifest", "success", "success", 4), "its steps")
    equal(seen["sizes"][-1], [len(data)] * 2, "how far it was")
    equal(len(seen["refused"]), 2, "a model that isn't there")
    expect(all("hf:maker/Nothing" in why for why in seen["refused"]), str(seen["refused"]))
    equal(sorted(s["name"] for s in peer.json("serve", "ls")["served"]), ["plain", "tiny"], "what is served")


@case
def programs_for_ollama_find_a_served_model(world):
    """--ollama answers at its port, too, also after a restart; where another program has the port, the model is served all the same."""
    with socket.socket() as taken:
        taken.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            taken.bind(("127.0.0.1", 11434))
        except OSError as why:
            raise Skipped("ANOTHER PROGRAM HAS OLLAMA'S PORT HERE") from why
        taken.listen()
        peer = world.founder()
        add_model(world, peer)
        expect("another program has Ollama's port" in peer.run("serve", "tiny", "--listen", "127.0.0.1:0", "--ollama").err, "nothing is said of the port")
    peer.run("down")
    peer.up("--cpus", "1")
    until(lambda: [s["state"] for s in peer.json("serve", "ls")["served"]] == ["ready"], "it is served again")
    equal(peer.json("serve", "show", "tiny")["ollama"], "http://127.0.0.1:11434", "where Ollama's programs find it")
    at = ("127.0.0.1", 11434)
    equal(request(at, "GET", "/api/tags")[2]["models"][0]["name"], "tiny:latest", "what is listed there")
    equal(request(at, "GET", "/api/tags", headers={"Host": "evil.example:11434"})[0], 403, "another Host")
    removed = request(at, "DELETE", "/api/delete", {"model": "tiny"})
    expect(removed[0] == 404 and "mycel model" in removed[2]["error"], f"what Ollama's clients are told of what isn't here: {removed}")


@case
def a_wrong_base_url_is_explained(world):
    """Each API's client is told its own base URL, by which its question then arrives; Ollama's find it running where browsers find a page."""
    peer = world.founder()
    add_model(world, peer)
    url = peer.json("serve", "tiny", "--listen", "127.0.0.1:0")["url"]
    at = address(url)
    for wrong, path in (("/v1/v1", "/chat/completions"), ("/api", "/chat/completions"), ("/v1", "/v1/messages"), ("", "/messages"), ("/v1", "/api/chat"),
                        ("", "/chat"), ("/v1/chat/completions", "/chat/completions"), ("/openai", "/v1/responses")):
        status, _, told = request(at, "POST", wrong + path, {})
        why = told["error"] if isinstance(told["error"], str) else told["error"]["message"]
        right = why.split(url, 1)[-1]
        equal((status, url in why, request(at, "POST", right + path, {})[0]), (404, True, 400 if path not in ("/chat", "/api/chat") else 200),
              f"{wrong}{path}: {why}")
    expect("/v1/messages" in request(at, "POST", "/v1", {})[2]["error"]["message"], "a question at the page says nothing of where questions go")
    equal(request(at, "GET", "/", headers={"Accept": "application/json"})[2], "Ollama is running", "what Ollama's clients look for")
    expect("<html" in request(at, "GET", "/", headers={"Accept": "text/html,*/*"})[2], "a browser gets no page")


@case
def replies_tell_proxies_and_programs_of_themselves(world):
    """nginx isn't to hold back a stream; words of a schema that the answer doesn't keep to stand in the reply's head."""
    peer = world.founder()
    add_model(world, peer)
    at = address(peer.json("serve", "tiny", "--listen", "127.0.0.1:0")["url"])
    schema = {"type": "array", "items": {"type": "boolean"}, "maxItems": 2, "uniqueItems": True}
    asked = {"model": "tiny", "messages": [{"role": "user", "content": "Hi"}], "max_tokens": 20}
    for stream in (False, True):
        body = {**asked, "stream": stream, "json_schema": schema}
        status, head, _ = request(at, "POST", "/v1/chat/completions", body)
        equal((status, head["X-Accel-Buffering"], head["X-Mycel-Ignored"]),
              (200, "no" if stream else None, "json_schema.uniqueItems"), "the head")
    body = {**asked, "output_format": {"type": "json_schema", "schema": schema}}
    status, _, told = request(at, "POST", "/v1/messages", body)
    expect(status == 400 and "uniqueItems" in told["error"]["message"], f"Anthropic's format is strict: {told}")


@case
def an_answer_by_a_schema_can_be_checked(world):
    """Its receipt keeps programs away that read the schema otherwise; where no word of it is new to them, they can check it, too."""
    peer = world.founder()
    add_model(world, peer)
    at = address(peer.json("serve", "tiny", "--listen", "127.0.0.1:0")["url"])
    for schema, newer in (({"type": "string", "format": "date"}, True), ({"type": "boolean"}, False)):
        asked = {"model": "tiny", "messages": [{"role": "user", "content": "Hi"}], "seed": 3, "max_tokens": 20, "json_schema": schema}
        receipt = peer.run("serve", "receipt", request(at, "POST", "/v1/chat/completions", asked)[2]["id"]).out
        equal(json.loads(receipt)["receipt"]["receipt"] == 4, newer, f"the receipt's version with {schema}")
        peer.run("serve", "verify", world.file("receipt", receipt), "--request", world.file("asked", json.dumps(asked)))


@case
def texts_are_as_long_as_the_model_reads(world):
    """Past 8192 tokens by itself where memory allows, as far as --context says, also after a restart; what was read isn't read again,
    and after a restart only where --keep-read has it on disk."""
    peer = world.founder()
    add_model(world, peer, "long", context=32768)
    at = address(peer.json("serve", "long", "--listen", "127.0.0.1:0")["url"])
    equal(peer.json("serve", "show", "long")["context"], 32768, "what it reads")
    long = {"model": "long", "max_tokens": 4, "seed": 1, "messages": [{"role": "system", "content": "a b " * 3600}, {"role": "user", "content": "Hi"}]}
    first, second = (request(at, "POST", "/v1/chat/completions", long)[2] for _ in range(2))
    usage = second["usage"]
    expect(usage["prompt_tokens"] > 10000 and usage["prompt_tokens_details"]["cached_tokens"] >= usage["prompt_tokens"] - 1, str(usage))
    equal(first["choices"], second["choices"], "the same answer")
    peer.run("serve", "stop", "long")
    expect("32768 tokens at most" in peer.run("serve", "long", "--context", "40000", status=2).err, "longer than the model reads")
    at = address(peer.json("serve", "long", "--context", "9000", "--keep-read", "100MB")["url"])
    kept = {**long, "messages": [{"role": "system", "content": "a b " * 1200}, {"role": "user", "content": "Hi"}]}
    before = request(at, "POST", "/v1/chat/completions", kept)[2]
    folder, wanted = os.path.join(peer.home, "read"), before["usage"]["prompt_tokens"] // 512 + 1
    until(lambda: sum(len(files) for _, _, files in os.walk(folder)) == wanted, "what was read lies on disk")
    peer.run("down")
    peer.up("--cpus", "1")
    until(lambda: [(s["state"], s["context"]) for s in peer.json("serve", "ls")["served"]] == [("ready", 9000)], "it reads as much again")
    at = address(peer.json("serve", "show", "long")["url"])
    refused = request(at, "POST", "/v1/chat/completions", long)
    equal((refused[0], refused[2]["error"]["code"]), (400, "context_length_exceeded"), "a longer text")
    again = request(at, "POST", "/v1/chat/completions", kept)[2]
    equal(again["choices"], before["choices"], "the answer after a restart")
    expect(again["usage"]["prompt_tokens_details"]["cached_tokens"] >= again["usage"]["prompt_tokens"] - 1, f"read again: {again['usage']}")
    peer.run("serve", "stop", "long")
    equal(list(os.walk(folder))[0][1:], ([], []), "what is left on disk")


@case
def answers_can_be_made_to_go_on(world):
    """With ignore_eos no token of a model that ends soon ends an answer, which comes again by its receipt; each piece of a stream counts."""
    peer = world.founder()
    add_model(world, peer)
    at = address(peer.json("serve", "tiny", "--listen", "127.0.0.1:0")["url"])
    ask = {"messages": [{"role": "user", "content": "Hi"}], "logit_bias": {"2": 100}, "seed": 1, "max_tokens": 30}
    ended, said = (request(at, "POST", "/v1/chat/completions", body)[2] for body in (ask, {**ask, "ignore_eos": True}))
    equal([(a["usage"]["completion_tokens"], a["choices"][0]["finish_reason"]) for a in (ended, said)], [(1, "stop"), (30, "length")], "tokens")
    receipt = world.file("receipt", peer.run("serve", "receipt", said["id"]).out)
    peer.run("serve", "verify", receipt, "--request", world.file("request", json.dumps({**ask, "ignore_eos": True})))
    told = request(at, "POST", "/v1/chat/completions", {**ask, "ignore_eos": True, "stream": True, "stream_options": {"continuous_usage_stats": True}})[2]
    pieces = [json.loads(line[6:]) for line in told.splitlines() if line.startswith("data: {")]
    counts = [piece["usage"]["completion_tokens"] for piece in pieces]
    expect(counts == sorted(counts) and counts[-1] == 30, str(counts))


@case
def editors_have_code_filled_in(world):
    """Between two texts: by `suffix`, or by the marks that an editor puts there itself. The model's own marks end it, and its receipt holds."""
    peer = world.founder()
    add_model(world, peer, marks=("<fim_prefix>", "<fim_suffix>", "<fim_middle>", "<fim_pad>"))
    add_model(world, peer, "plain")
    at = address(peer.json("serve", "tiny", "--listen", "127.0.0.1:0")["url"])
    peer.run("serve", "plain")
    before, after = "def add(a, b):\n    return ", "\n\nprint(add(1, 2))\n"
    pad = request(at, "POST", "/tokenize", {"model": "tiny", "content": "<fim_pad>", "parse_special": True})[2]["tokens"]

    def ask(**more):
        return request(at, "POST", "/v1/completions", {"model": "tiny", "seed": 5, "max_tokens": 20, **more})[2]
    said, marked = ask(prompt=before, suffix=after), ask(prompt=f"<fim_prefix>{before}<fim_suffix>{after}<fim_middle>")
    equal((marked["choices"], marked["usage"]["prompt_tokens"]), (said["choices"], said["usage"]["prompt_tokens"]), "one question")
    wish = {"logit_bias": {str(pad[0]): 100}}
    ended = ask(prompt=before, suffix=after, **wish)
    equal([a["choices"][0]["finish_reason"] for a in (said, ended, ask(prompt=before, **wish))], ["length", "stop", "length"], "what ends it")
    receipt = world.file("receipt", peer.run("serve", "receipt", ended["id"]).out)
    whole = {"model": "tiny", "seed": 5, "max_tokens": 20, "prompt": before, "suffix": after, **wish}
    peer.run("serve", "verify", receipt, "--request", world.file("request", json.dumps(whole)))
    refused = request(at, "POST", "/v1/completions", {"model": "plain", "prompt": before, "suffix": after})
    equal((refused[0], refused[2]["error"]["param"]), (400, "suffix"), "a model that wasn't taught it")
