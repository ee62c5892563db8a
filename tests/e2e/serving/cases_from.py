"""`serve --from`: the models of another program's server, as a peer lends them."""
import contextlib
import http.client
import json
import re
import socket
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness import World, case, equal, expect, until
from support.llm.clients import ask
from support.llm.model_server import ModelServer
from support.llm.training import add_model

COVERS = ("llm/node/serve",)
WORDS = [{"role": "user", "content": "unusual words 4711"}]


def said(reply: Any) -> str:
    return str(reply["choices"][0]["message"]["content"])


@case
def another_programs_server_answers_for_a_peer(world: World) -> None:
    """All APIs work over it, nothing else of a request reaches it, and what is asked stands in no log."""
    peer = world.founder()
    key = "sk-0123456789abcdef"
    server, older = ModelServer(key=key, models=("echo", "Qwen/Qwen3-8B")), ModelServer("ollama", models=("echo:latest",))
    refused = peer.run("serve", "--from", server.url, "--listen", "127.0.0.1:0", status=5).err
    expect("it requires an API key" in refused, f"without its key: {refused}")
    file = world.file("key", key + "\n")
    url = peer.json("serve", "--from", server.url, "--from-key", file, "--listen", "127.0.0.1:0")["address"]
    peer.run("serve", "--from", older.url)
    status, reply, _ = ask(url, "/v1/chat/completions", {"model": "Qwen3-8B", "messages": WORDS, "user": "me", "seed": 5})
    equal((status, said(reply).strip()), (200, "unusual words 4711"), "an answer")
    equal(server.asked[-1], {"model": "Qwen/Qwen3-8B", "messages": WORDS, "seed": 5, "stream": True,
                             "stream_options": {"include_usage": True}}, "what the server was asked")
    tool = {"name": "look", "input_schema": {"type": "object"}}
    reply = ask(url, "/v1/messages", {"model": "echo", "messages": WORDS, "max_tokens": 9, "tools": [tool]})[1]
    equal([(b["type"], b.get("input")) for b in reply["content"]], [("text", None), ("tool_use", {"a": 1})], "Anthropic's API")
    port = older.url.rsplit(":", 1)[1]
    text = ask(url, "/api/chat", {"model": f"echo@{port}", "messages": WORDS})[1]
    equal("".join(json.loads(line)["message"]["content"] for line in text.splitlines()).strip(), "unusual words 4711", "Ollama's API")
    equal(ask(url, "/v1/embeddings", {"model": "echo", "input": ["a", "b"]})[1]["data"][1]["embedding"], [0.600000024, 0.800000012], "an embedding")
    listed = {m["id"]: m["receipts"] for m in ask(url, "/v1/models")[1]["data"]}
    equal(listed, {"echo": False, "Qwen3-8B": False, f"echo@{port}": False}, "the models")
    expect("no receipt" in peer.run("serve", "ls").out, "`serve ls` doesn't say that there are no receipts")
    peer.run("down")
    peer.up("--cpus", "1")
    until(lambda: [s["state"] for s in peer.json("serve", "ls")["servers"]] == ["ready"] * 2, "both are lent after a restart")
    peer.run("serve", "stop", server.url)
    peer.run("serve", "stop", older.url)
    equal(peer.json("serve", "ls")["servers"], [], "what is lent")
    expect("unusual" not in peer.log() and key not in peer.log(), "the log holds what was asked, or the key")
    server.close()
    older.close()


@case
def ollama_is_asked_by_its_own_api(world: World) -> None:
    """Its models keep their settings, get the effort that they can take, and those of its cloud aren't lent."""
    peer, server = world.founder(), ModelServer("both", models=("echo:latest", "far:latest", "big:120b-cloud"))
    server.remote = ("far:latest", "big:120b-cloud")
    lent = peer.run("serve", "--from", server.url, "--listen", "127.0.0.1:0").err
    expect("far:latest is not lent" in lent and "internet" in lent, f"what the owner is told: {lent}")
    expect("cloud model, not lent" in peer.run("serve", "ls").out, "`serve ls` doesn't name cloud models")
    url, question = peer.json("serve", "ls")["address"], {"model": "echo", "messages": WORDS}
    equal([m["id"] for m in ask(url, "/v1/models")[1]["data"]], ["echo"], "the models")
    equal([ask(url, "/v1/chat/completions", {**question, "model": m})[0] for m in ("far", "big:120b-cloud")], [404, 404], "cloud models")
    equal(ask(url, "/v1/chat/completions", {**question, "top_k": 1})[0], 200, "an answer")
    equal((server.paths[-1], server.asked[-1]["options"]), ("/api/chat", {"top_k": 1}), "what the server was asked")
    ask(url, "/v1/completions", {"model": "echo", "prompt": "1, 2,"})
    equal(server.asked[-1]["raw"], True, "a completion gets no chat template")
    call = {"role": "assistant", "tool_calls": [{"id": "c1", "type": "function", "function": {"name": "look", "arguments": "{}"}}]}
    tools = [{"type": "function", "function": {"name": "look"}}]
    talk = [*WORDS, call, {"role": "tool", "tool_call_id": "c1", "content": "A hen"}]
    headers = ask(url, "/v1/chat/completions", {"model": "echo", "messages": talk, "tools": tools, "tool_choice": "required"})[2]
    equal((server.asked[-1]["messages"][-1]["tool_name"], headers["X-Mycel-Ignored"]), ("look", "tool_choice"), "a tool's result, and its choice")
    ask(url, "/api/chat", {"model": "echo", "messages": [*WORDS, {"role": "tool", "tool_name": "look", "content": "A hen"}]})
    equal(server.asked[-1]["messages"][-1].get("tool_name"), "look", "a tool's result in Ollama's form")
    for refuses, wanted in ((lambda _: None, "high"),
                            (lambda b: isinstance(b.get("think"), str) and "think value is not supported for this model", True),
                            (lambda b: b.get("think") and '"echo:latest" does not support thinking', None)):
        server.refuses = refuses
        status, text, _ = ask(url, "/v1/chat/completions", {**question, "reasoning_effort": "xhigh", "stream": True})
        is_echoed = bool(re.search(r"\b4711\b", text))
        equal((status, is_echoed, server.asked[-1].get("think")), (200, True, wanted), "an answer with an effort")
    proxied = ModelServer("proxied", models=("own:latest", "big:cloud"))
    told = peer.json("serve", "--from", proxied.url)
    equal(([m["name"] for m in told["models"]], told["cloud_models"]), (["own"], ["big:cloud"]), "models behind a proxy")
    equal((ask(url, "/v1/chat/completions", {**question, "model": "own"})[0], proxied.paths[-1]), (200, "/v1/chat/completions"), "their answer")
    server.close()
    proxied.close()


@case
def requests_are_cut_to_what_a_server_takes(world: World) -> None:
    """A named tool works with LM Studio, and a large max_tokens with vLLM; a prompt that is too long is called so."""
    peer, server = world.founder(), ModelServer()
    url, question = peer.json("serve", "--from", server.url, "--listen", "127.0.0.1:0")["address"], {"model": "echo", "messages": WORDS}
    server.refuses = lambda body: "Invalid tool_choice type: 'object'." if isinstance(body.get("tool_choice"), dict) else None
    tools = [{"type": "function", "function": {"name": name}} for name in ("look", "clock", "walk")]
    status, reply, _ = ask(url, "/v1/chat/completions", {**question, "tools": tools, "tool_choice": tools[1]})
    equal(status, 200, f"a named tool ({reply})")
    called = [call["function"]["name"] for call in reply["choices"][0]["message"]["tool_calls"]]
    equal((called, server.asked[-1]["tool_choice"]), (["clock"], "required"), "the call")
    full = "This model's maximum context length is 4096 tokens. However, your request has {} input tokens."
    server.refuses = lambda body: full.format(7) if body.get("max_tokens", 0) > 4089 else None
    equal([ask(url, "/v1/messages", {**question, "max_tokens": most})[0] for most in (32000, 100)], [200, 200], "answers")
    equal([body.get("max_tokens") for body in server.asked[-3:]], [32000, None, 100], "limits that the server got")
    server.refuses = lambda _: full.format(5000)
    status, reply, _ = ask(url, "/v1/messages", {**question, "max_tokens": 100})
    equal((status, reply["error"]["message"]), (400, "prompt is too long: 5000 tokens > 4096 maximum"), "a prompt that is too long")
    server.close()


@case
def a_person_asks_by_a_key_and_no_more_than_it_allows(world: World) -> None:
    """A key is for some models and some tokens a day; the owner sees how much was asked, not what."""
    peer, server = world.founder(), ModelServer(models=("echo", "other"))
    anna = peer.run("serve", "--key-for", "anna", "echo", "--tokens-a-day", "15").out.strip()
    url = peer.json("serve", "--from", server.url, "--listen", "127.0.0.1:0")["address"]
    question = {"model": "echo", "messages": WORDS}
    equal(ask(url, "/v1/chat/completions", question)[0], 200, "the owner without a key")
    equal([m["id"] for m in ask(url, "/v1/models", key=anna)[1]["data"]], ["echo"], "what anna sees")
    equal([m["name"] for m in ask(url, "/api/tags", key=anna)[1]["models"]], ["echo:latest"], "what anna's programs for Ollama see")
    equal(ask(url, "/v1/chat/completions", {**question, "model": "other"}, anna)[0], 403, "another model")
    equal([ask(url, "/v1/chat/completions", question, anna)[0] for _ in range(2)], [200, 200], "within the limit")
    status, reply, headers = ask(url, "/v1/chat/completions", question, anna)
    expect(status == 429 and 0 < int(headers["Retry-After"]) <= 25 * 3600, f"after today's tokens: {status} {reply}")
    equal(reply["error"]["type"], "rate_limit_error", "what kind of error that is")
    peer.run("down")
    peer.up("--cpus", "1")
    used = [(p["person"], p["questions"], p["used_today"]) for p in peer.json("serve", "keys")["persons"]]
    equal(used, [("anna", 2, 20)], "who has asked how much, after a restart")
    url = peer.json("serve", "ls")["address"]
    peer.run("serve", "revoke", "anna")
    expect("revoked" in ask(url, "/v1/models", key=anna)[1]["error"]["message"], "a revoked key")
    expect("who=anna questions=2" in peer.log() and "unusual" not in peer.log() and anna not in peer.log(), "the log")
    server.close()


@case
def a_day_counts_answers_in_progress_and_no_refused_request(world: World) -> None:
    """Several questions at once don't get around the limit, and one that no model has read costs nothing."""
    peer = world.founder()
    add_model(world, peer, context=4096)
    url = peer.json("serve", "tiny", "--listen", "127.0.0.1:0")["url"]
    key = peer.run("serve", "--key-for", "anna", "--tokens-a-day", "300").out.strip()
    question = {"model": "tiny", "messages": WORDS, "max_tokens": 1}
    status, reply, _ = ask(url, "/v1/chat/completions", {**question, "messages": [{"role": "user", "content": "word " * 9000}]}, key)
    equal((status, reply["error"]["code"]), (400, "context_length_exceeded"), "a request that is too long")
    equal([p["used_today"] for p in peer.json("serve", "keys")["persons"]], [0], "what it costs")
    long = {**question, "max_tokens": 3000, "ignore_eos": True, "stream": True}
    with contextlib.ExitStack() as busy:
        for _ in range(3):  # 96 answers, of which 64 have a place
            own = busy.enter_context(contextlib.closing(http.client.HTTPConnection(url.removeprefix("http://"))))
            own.request("POST", "/v1/chat/completions", json.dumps({**long, "stream": False, "n": 32}))
        until(lambda: peer.json("serve", "ls")["served"][0]["waiting"], "answers wait")
        waits = busy.enter_context(contextlib.closing(http.client.HTTPConnection(url.removeprefix("http://"))))
        waits.request("POST", "/v1/chat/completions", json.dumps(long), {"Authorization": f"Bearer {key}"})
        expect(b"in the queue" in waits.getresponse().readline(), "anna's question waits")
    until(lambda: peer.json("serve", "ls")["served"][0]["waiting"] == 0, "nobody waits")
    equal([p["used_today"] for p in peer.json("serve", "keys")["persons"]], [0], "what a question costs that nobody has read")
    request = urllib.request.Request(url + "/v1/chat/completions", json.dumps(long).encode(),
                                     {"Authorization": f"Bearer {key}", "Content-Type": "application/json"})
    equal(ask(url, "/v1/chat/completions", question, key)[0], 200, "within the limit")
    with urllib.request.urlopen(request, timeout=120) as stream:
        for _ in range(2 * 350):  # each piece has an empty line behind it
            stream.readline()
        status, reply, _ = ask(url, "/v1/chat/completions", question, key)
        equal(status, 429, f"another question while the first one has used up the day ({reply})")


@case
def a_lent_server_goes_and_comes_back(world: World) -> None:
    """Its questions fail at once, by its name; clients that leave free it; one who asks much leaves others a place."""
    peer = world.founder()
    server = ModelServer()
    url = peer.json("serve", "--from", server.url, "--listen", "127.0.0.1:0")["address"]
    question = {"model": "echo", "messages": WORDS}
    server.broken.set()
    status, reply, _ = ask(url, "/v1/chat/completions", question)
    equal(status, 502, f"an answer that breaks off ({reply})")
    server.free.clear()
    host, port = url.removeprefix("http://").split(":")
    body = json.dumps({**question, "stream": True})
    with socket.create_connection((host, int(port))) as client:
        client.sendall(f"POST /v1/chat/completions HTTP/1.1\r\nHost: {host}:{port}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        expect(client.recv(10), "the stream begins")
    until(lambda: peer.json("serve", "ls")["servers"][0]["models"][0]["writing"] == 0, "who has left is dropped")
    server.free.set()
    until(server.left.is_set, "the server notices that nobody listens")
    server.close()
    status, reply, headers = ask(url, "/v1/chat/completions", question)
    equal((status, headers["Retry-After"]), (503, "2"), "while it is gone")
    expect(server.url in reply["error"]["message"], f"which server is gone: {reply}")
    until(lambda: peer.json("serve", "ls")["servers"][0]["state"] == "gone", "it is shown")
    server = ModelServer(port=int(server.url.rsplit(":", 1)[1]))
    until(lambda: peer.json("serve", "ls")["servers"][0]["state"] == "ready", "it is found again")
    with ThreadPoolExecutor(16) as pool:  # more than it gets at once
        equal({status for status, _, _ in pool.map(lambda _: ask(url, "/v1/chat/completions", question), range(16))}, {200}, "16 at once")
    server.close()


@case
def a_model_here_comes_before_a_servers(world: World) -> None:
    """Both have one name. Each can be taken away while the other one answers."""
    peer, server = world.founder(), ModelServer(models=("tiny",))
    add_model(world, peer)
    url = peer.json("serve", "--from", server.url, "--listen", "127.0.0.1:0")["address"]

    def with_receipts() -> dict[str, bool]:
        return {m["id"]: m.get("receipts", True) for m in ask(url, "/v1/models")[1]["data"]}

    equal(with_receipts(), {"tiny": False}, "the server's")
    peer.run("serve", "tiny")
    equal(with_receipts()["tiny"], True, "the model here has the name")
    peer.run("serve", "stop", "tiny")
    until(lambda: with_receipts() == {"tiny": False}, "the server's has it again")
    equal(said(ask(url, "/v1/chat/completions", {"model": "tiny", "messages": WORDS})[1]).strip(), "unusual words 4711", "an answer")
    peer.run("serve", "tiny")
    peer.run("serve", "stop", server.url)
    equal(with_receipts(), {"tiny": True}, "the model here stays")
    server.close()


@case
def a_member_asks_what_is_lent_to_him(world: World) -> None:
    """`--lend-to ben`: ben's programs ask anna/echo; carl, to whom nothing is lent, hears of no model of hers."""
    anna = world.founder("anna")
    ben, carl = world.member("ben", anna), world.member("carl", anna)
    hers, theirs = ModelServer(), ModelServer(models=("own",))
    until(lambda: set(anna.states()) == {"anna", "ben", "carl"}, "anna knows them")
    anna.run("serve", "--from", hers.url, "--listen", "127.0.0.1:0", "--lend-to", "ben")
    urls = [p.json("serve", "--from", theirs.url, "--listen", "127.0.0.1:0")["address"] for p in (ben, carl)]
    until(lambda: "anna/echo" in [m["id"] for m in ask(urls[0], "/v1/models")[1]["data"]], "ben sees anna's model")
    status, reply, _ = ask(urls[0], "/v1/chat/completions", {"model": "anna/echo", "messages": WORDS})
    equal((status, said(reply).strip()), (200, "unusual words 4711"), f"her answer ({reply})")
    equal([m["mine"] for m in ben.json("serve", "ls")["elsewhere"]], [False], "whose it is")
    equal(ask(urls[0], "/v1/chat/completions", {"model": "echo", "messages": WORDS})[0], 404, "a plain name goes to nobody else")
    equal([m["id"] for m in ask(urls[1], "/v1/models")[1]["data"]], ["own"], "what carl sees")
    equal(ask(urls[1], "/v1/chat/completions", {"model": "anna/echo", "messages": WORDS})[0], 404, "carl asks all the same")
    anna.run("serve", "stop", hers.url)
    until(lambda: not ben.json("serve", "ls")["elsewhere"], "ben hears that it has ended")
    hers.close()
    theirs.close()
