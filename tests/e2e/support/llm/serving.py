"""The tiny model, served by one peer or spread over several."""
import http.client
import json
from concurrent.futures import ThreadPoolExecutor

from harness import GUARD, equal, until
from support.llm.training import add_model

ASK = {"model": "tiny", "messages": [{"role": "user", "content": "an unusual question 4711"}], "max_tokens": 16, "seed": 3}


def serve(world, peer, *more):
    """Serves the tiny model at a free port; its address as (host, port)."""
    add_model(world, peer)
    url = peer.json("serve", "tiny", "--listen", "127.0.0.1:0", *more)["url"]
    host, port = url.removeprefix("http://").split(":")
    return host, int(port)


def request(at, method, path, body=None, headers=None):
    """(status, headers, what the JSON says or the text)."""
    client = http.client.HTTPConnection(*at, timeout=2 * GUARD)
    try:
        data = json.dumps(body) if isinstance(body, dict) else body
        client.request(method, path, data, headers or {})
        answer = client.getresponse()
        text = answer.read().decode()
        return answer.status, answer.headers, json.loads(text) if "json" in answer.headers["Content-Type"] else text
    finally:
        client.close()


def answer_of(at, body=None):
    status, _, told = request(at, "POST", "/v1/chat/completions", body or ASK)
    equal(status, 200, f"an answer's status ({told})")
    return told["choices"][0]["message"]["content"]


def many_answers(at, count=4, tokens=48):
    """Answers to different questions, asked at once."""
    def one(number):
        return answer_of(at, {**ASK, "seed": number, "max_tokens": tokens, "temperature": 1, "frequency_penalty": number / 4,
                              "messages": [{"role": "user", "content": f"Question {number}? " + "a b c " * number}]})
    with ThreadPoolExecutor(count) as pool:
        return list(pool.map(one, range(count)))


def make_own(first, second):
    """Makes two peers one owner's machines, so that each computes layers for the other."""
    names = [peer.json("status", status=None)["name"] for peer in (first, second)]
    until(lambda: names[1] in first.states() and names[0] in second.states(), "they know each other")
    first.run("mine", names[1])
    second.run("mine", names[0])
    for peer, other in ((first, names[1]), (second, names[0])):
        until(lambda p=peer, o=other: p.json("mine", o)["mine"], "they are one owner's")
    return second


def spread_mesh(world, count, *flags):
    """One owner's peers, the first of which has a model of six layers; its address, and what it answers alone."""
    first = world.founder()
    peers = [first] + [world.member(f"p{k}", first, *flags) for k in range(2, count + 1)]
    add_model(world, first, layers=6)
    url = first.json("serve", "tiny", "--listen", "127.0.0.1:0")["url"]
    host, port = url.removeprefix("http://").split(":")
    alone = many_answers((host, int(port)))
    first.run("serve", "stop", "tiny")
    until(lambda: list(first.states().values()) == ["alive"] * count, "all are there")
    for peer in peers[1:]:
        make_own(first, peer)
    return peers, alone


def spread(peer, *more):
    """Serves the tiny model over several peers, as soon as enough of them seem there; its address, and who computes which layers."""
    tried = []

    def serves():
        tried[:] = [peer.run("serve", "tiny", "--listen", "127.0.0.1:0", *more, "--json", status=None)]
        if tried[0].status:
            peer.run("serve", "stop", "tiny", status=None)  # it may have begun
        return tried[0].status == 0 and tried[0].json

    served = until(serves, lambda: f"it is served: exit {tried[0].status}, {tried[0].err}", every=1)
    host, port = served["url"].removeprefix("http://").split(":")
    return (host, int(port)), {p["peer"]: p["layers"] for p in served["parts"]}
