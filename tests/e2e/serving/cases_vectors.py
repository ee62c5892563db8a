"""Texts that models only read: as vectors, for the clients that ask for them."""
import base64
import glob
import json
import math
import os
import shutil
import struct
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from harness import ROOT, Skipped, case, equal, expect, until
from support.llm.clients import address, client_saw
from support.llm.documents import NARROW
from support.llm.serving import request
from support.llm.training import add_model

COVERS = ("llm/node/inference", "llm/model/answer")
MAIN_CASES = ()
GATE_CASES = ("vectors_are_those_of_sentence_transformers",)
CACHE = os.path.join(ROOT, ".cache", "huggingface")


def serve(peer, name):
    """Serves a model of Hugging Face, which stays in a cache for the next time: its address and its name here. Skips where it can't be had."""
    try:
        urllib.request.urlopen(f"https://huggingface.co/api/models/{name.partition(':')[0]}", timeout=20).close()
    except (urllib.error.URLError, TimeoutError) as gone:
        raise Skipped(f"huggingface.co can't be reached: {gone}") from gone
    peer.world.ask_hub()
    served = peer.json("serve", f"hf:{name}", "--listen", "127.0.0.1:0", guard=600, env={"HF_HUB_CACHE": CACHE})
    return address(served["url"]), served["name"]


def fixture():
    with open(os.path.join(ROOT, "tests", "fixtures", "vectors", "vectors.json"), encoding="utf-8") as file:
        return json.load(file)


def cpu_s(peer):
    with open(f"/proc/{peer.pid()}/stat") as stat:
        return sum(map(int, stat.read().rsplit(")", 1)[1].split()[11:13])) / os.sysconf("SC_CLK_TCK")


def cosine(a, b):
    equal(len(a), len(b), "numbers of a vector")
    return sum(x * y for x, y in zip(a, b, strict=True)) / math.hypot(*a) / math.hypot(*b)


@case
def vectors_are_those_of_sentence_transformers(world):
    """Of many texts at once, one longer than the model reads, by models from Hugging Face; such a model isn't asked to write."""
    theirs, longest = fixture(), {"all-minilm-l6-v2": 256, "e5-small-v2": 512, "paraphrase-multilingual": 128}
    peer = world.founder()
    for name, wanted in theirs["vectors"].items():
        at, model = serve(peer, name)
        expect(glob.glob(os.path.join(CACHE, f"models--{name.replace('/', '--')}/snapshots/*/1_Pooling/config.json")), "nothing says what becomes the vector")
        status, _, told = request(at, "POST", "/v1/embeddings", {"model": model, "input": theirs["texts"]})
        equal((status, told["error"]["code"]), (400, "context_length_exceeded"), "a text that nobody asked to cut")
        body = {"model": model, "input": theirs["texts"], "truncate": True}
        status, _, told = request(at, "POST", "/v1/embeddings", body)
        equal(status, 200, f"{name}: {told}")
        for text, packed, ours in zip(theirs["texts"], wanted, told["data"], strict=True):
            raw = base64.b64decode(packed)
            same = cosine(struct.unpack(f"<{len(raw) // 2}e", raw), ours["embedding"])
            expect(same > 0.9999, f"{name}: {same} for {text[:40]!r}")
        alone = request(at, "POST", "/api/embed", {"model": model, "input": theirs["texts"][3]})[2]
        equal(alone["embeddings"], [told["data"][3]["embedding"]], "the same text by itself")
        cut = request(at, "POST", "/api/embed", {"model": model, "input": theirs["texts"], "truncate": False})
        equal((cut[0], "text 6 has" in cut[2]["error"]), (400, True), f"a text that mustn't be cut: {cut[2]}")
        refused = request(at, "POST", "/v1/chat/completions", {"model": model, "messages": [{"role": "user", "content": "Hi"}]})
        equal((refused[0], refused[2]["error"]["code"]), (400, "model_only_reads"), "a chat with it")
        listed = next(m for m in request(at, "GET", "/v1/models")[2]["data"] if m["id"] == model)
        equal((listed["capabilities"], listed["max_model_len"]), (["embedding"], longest[model]), "how it is listed")
        equal(request(at, "POST", "/api/show", {"model": model})[2]["capabilities"], ["embedding"], "what Ollama's clients see")
        equal(peer.json("serve", "show", model)["questions"], len(theirs["texts"]) + 1, "texts that are counted")
        peer.run("serve", "stop", model)
        peer.run("model", "rm", model)


@case
def embed_pools_as_the_model_says(world):
    """A model that pools its first token, as BGE does, gives the API's vector. A text that is too long fails."""
    peer, name = world.founder(), "sentence-transformers/all-MiniLM-L6-v2"
    at, model = serve(peer, name)
    text = "The mill stands by the river."
    mean = request(at, "POST", "/v1/embeddings", {"model": model, "input": text})[2]["data"][0]["embedding"]
    snapshot = glob.glob(os.path.join(CACHE, f"models--{name.replace('/', '--')}/snapshots/*"))[0]
    folder = shutil.copytree(snapshot, world.path("first"))
    pooling = {"pooling_mode_cls_token": True, "pooling_mode_mean_tokens": False}
    world.file("first/1_Pooling/config.json", json.dumps(pooling))
    peer.run("model", "add", folder, "--name", "first")
    peer.run("serve", "first")
    wanted = request(at, "POST", "/v1/embeddings", {"model": "first", "input": text})[2]["data"][0]["embedding"]
    expect(cosine(wanted, mean) < 0.9, "both ways to pool give one vector")
    world.file("short.txt", text)
    told = json.loads(peer.run("task", "run", "--each", "short.txt", "--", "mycel", "embed", "first", "{}").out)
    expect(cosine(told["vector"], wanted) > 0.99999, "`mycel embed` gives another vector than the API")
    world.file("long.txt", text * 100)
    failed = peer.run("task", "run", "--each", "long.txt", "--", "mycel", "embed", "first", "{}", status=7)
    expect("split it" in failed.err and "vector" not in failed.out, f"a text that is too long: {failed.err}")


@case
def members_read_texts_too(world):
    """A request of many texts is read by two peers, with one peer's vectors; where one of them is lost, by the other."""
    peer, name = world.founder(), "sentence-transformers/all-MiniLM-L6-v2"
    other = world.member("p2", peer)
    at, model = serve(peer, name)
    ask = {"model": model, "input": [f"Text number {n} is about {n * n} things. " * (1 + n % 3) for n in range(100)]}
    alone = request(at, "POST", "/v1/embeddings", ask)[2]["data"]
    peer.run("serve", "stop", model)
    at = address(peer.json("serve", model, "--spread", "2", "--only", "p2", "--listen", "127.0.0.1:0")["url"])
    until(lambda: peer.json("serve", "show", model)["helpers"] == ["p2"], "the other one is ready")
    before = cpu_s(other)
    for _ in range(10):  # a fast machine needs several requests for so much time
        equal(request(at, "POST", "/v1/embeddings", ask)[2]["data"], alone, "vectors of two peers")
        if cpu_s(other) - before > 0.2:
            break
    expect(cpu_s(other) - before > 0.2, "the other one read nothing")
    with ThreadPoolExecutor(1) as pool:
        vectors = pool.submit(request, at, "POST", "/v1/embeddings", ask)
        before = cpu_s(other)
        until(lambda: cpu_s(other) > before + 0.1, "it reads", every=0)
        other.kill()
        equal(vectors.result()[2]["data"], alone, "vectors where one was lost")


@case
def a_real_encoder_tells_local_questions_from_general_ones(world):
    """Questions without a word of their row find it, in three languages; the model answers general ones. The encoder's folder has two token types."""
    peer = world.founder()
    serve(peer, NARROW + ":Q8_0")
    add_model(world, peer)
    rows = {"Where can I park?": "Behind the old mill.", "How much is the yearly fee?": "It is 186 pounds.", "May I bring my dog?": "Only to the lawn."}
    table = world.file("club.csv", "question,answer\n" + "".join(f"{question},{answer}\n" for question, answer in rows.items()))

    def search(question):
        said = peer.run("chat", "tiny", "--with", table, "--prompt", question, "--max-tokens", "1", "--json", env={"HF_HUB_OFFLINE": "1"})
        return json.loads(said.out.splitlines()[-1])["search"]

    until(lambda: search("Where?")["by"] == "meaning", "the rows are encoded")
    for question, row in (("Is there a space for our car at the club?", 1), ("Was kostet die Mitgliedschaft pro Jahr?", 2), ("Les chiens sont-ils admis ?", 3)):
        equal([source["row"] for source in search(question)["sources"]][:1], [row], question)
    for question in ("What do dogs descend from?", "Wie viele Monde hat der Mars?", "Écris un poème sur un vieux moulin."):
        equal(search(question)["fit"], "none", question)
    expect(search("Wie viele Gramm hat ein Pfund?")["fit"] != "answer", "a general question with a row's words is certain of that row")


@case
def a_judge_ranks_texts_as_sentence_transformers_do(world):
    """By how well they answer a question, also where both are longer than the model reads; it gives no vectors, and others no ranks."""
    theirs = fixture()
    peer = world.founder()
    at, model = serve(peer, theirs["judge"])
    for ranked in theirs["ranks"]:
        ask = {"model": model, "query": ranked["query"], "documents": theirs["documents"]}
        status, _, told = request(at, "POST", "/v1/rerank", ask)
        equal(status, 200, f"ranks: {told}")
        scores = {r["index"]: r["relevance_score"] for r in told["results"]}
        for i, wanted in enumerate(ranked["scores"]):
            expect(abs(scores[i] - wanted) < 0.01, f"text {i}: {scores[i]}, not {wanted}")
        equal([r["relevance_score"] for r in told["results"]], sorted(scores.values(), reverse=True), "the best comes first")
        best = request(at, "POST", "/rerank", {**ask, "top_n": 1, "return_documents": True})[2]["results"]
        equal([(r["index"], r["document"]["text"]) for r in best], [(told["results"][0]["index"], theirs["documents"][told["results"][0]["index"]])], "the best one")
    refused = request(at, "POST", "/v1/embeddings", {"model": model, "input": "a"})
    equal((refused[0], "/v1/rerank" in refused[2]["error"]["message"]), (400, True), "vectors of it")
    equal(request(at, "GET", "/v1/models")[2]["data"][0]["capabilities"], ["rerank"], "how it is listed")
    add_model(world, peer, "plain")
    peer.run("serve", "plain")
    equal(request(at, "POST", "/v1/rerank", {"model": "plain", "query": "a", "documents": ["b"]})[0], 400, "ranks of a model that writes")
    chat = request(at, "POST", "/v1/chat/completions", {"model": "gpt-4o", "messages": [{"role": "user", "content": "Hi"}], "max_tokens": 2})
    equal(chat[0], 200, f"a service's name: {chat[2]}")
    expect(peer.json("serve", "show", "plain")["prompt_tokens"] > 0, "it doesn't mean the model that writes")
    equal(request(at, "POST", "/v1/rerank", {"query": "a", "documents": ["b"]})[0], 200, "ranks by whom nobody named")


@case
def clients_get_vectors(world):
    """OpenAI's and Ollama's own, also of a model that writes: they are those of `mycel embed`."""
    peer = world.founder()
    add_model(world, peer, "plain", context=2048)
    url = peer.json("serve", "plain", "--listen", "127.0.0.1:0")["url"]
    text = "To be, or not to be. " * 60
    world.file("text.txt", text)
    told = peer.run("task", "run", "--each", "text.txt", "--", "mycel", "embed", "plain", "{}").out
    ours = request(address(url), "POST", "/v1/embeddings", {"input": [text, "a"]})[2]
    equal(json.loads(told)["vector"], ours["data"][0]["embedding"], "`mycel embed`")
    ask = {"input": ["a", "b"], "encoding_format": "base64"}
    receipt = peer.run("serve", "receipt", request(address(url), "POST", "/v1/embeddings", ask)[2]["id"]).out
    held = world.file("receipt", receipt)
    again = peer.json("serve", "verify", held, "--request", world.file("asked", json.dumps(ask)))
    equal((json.loads(receipt)["receipt"]["kind"], len(json.loads(again["text"])["data"])), ("embedding", 2), "the same vectors once more")
    peer.run("serve", "verify", held, "--request", world.file("other", json.dumps({**ask, "input": ["a", "c"]})), status=1)
    for sdk in ("openai", "ollama"):
        seen = client_saw(world, sdk, url, "plain", f"{sdk}_vectors", text)
        expect(cosine(seen["vectors"][0], ours["data"][0]["embedding"]) > 0.999999, f"{sdk}: another vector")
        equal((len(seen["vectors"]), len(seen["short"]), seen["refused"]), (2, 8, 400), f"{sdk}: what came")
        expect(abs(math.hypot(*seen["short"]) - 1) < 1e-5, f"{sdk}: a short vector's length")
