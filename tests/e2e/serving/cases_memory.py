"""Models that no single machine has the memory for."""
import contextlib
import subprocess
import sys

from harness import case, equal, expect, next_line, until
from support.llm.serving import make_own
from support.llm.tiny_model import gguf_pieces
from support.network.small_hosts import small_hosts

COVERS = ("llm/jobs/serve", "llm/node/inference")
MAIN_CASES = ()


@contextlib.contextmanager
def taken(group, mbytes):
    """A program on that host has so much memory, once this begins."""
    hungry = f"import sys; taken = bytearray(range(256)) * ({mbytes} << 12); print(len(taken), flush=True); sys.stdin.read()"
    with subprocess.Popen(["sh", "-c", 'echo $$ >"$0" && exec "$@"', f"{group}/cgroup.procs", sys.executable, "-c", hungry],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as program:
        equal(next_line(program.stdout).strip(), str(mbytes << 20), "bytes that it took")
        yield
        program.stdin.close()


@case
def a_model_finds_the_memory_it_needs(world):
    """230 MB on hosts of 128 MB, without a flag: where one is alone it says what is missing, and when others come they share the
    model among them by themselves. What a program takes on one of them is its own: nothing dies, and layers leave. A model that
    fits one host stays there until its memory is needed."""
    with small_hosts(world, 3, 128) as (peers, start, groups):
        first = peers[0]
        for peer in peers[1:]:
            make_own(first, peer).run("down")
        with open(world.path("large.gguf"), "wb") as file:
            file.writelines(gguf_pieces(layers=56, width=512, inner=2048, repeated=True))
        first.run("model", "add", world.path("large.gguf"), "--name", "large")
        said = first.run("serve", "large")
        expect("missing on all peers together" in said.err, f"nothing is said of the memory: {said.err}")
        memory = first.json("serve", "show", "large")["memory"]
        expect(memory["missing_bytes"] > 40e6 and memory["token_s"] > 0.1, f"what is missing alone: {memory}")
        expect("reads from the disk" in first.run("status", status=None).out, "status doesn't say so")
        written = first.run("generate", "--model", "large", "--prompt", "a", "--max-tokens", "1")
        expect("comes from the disk for each token" in written.err, f"who writes with it isn't told: {written.err}")
        for number in (1, 2):
            start(number)
        lies = until(lambda: (s := first.json("serve", "show", "large")) and len(s["parts"]) == 3 and s, "others take their part")
        equal(lies["memory"]["missing_bytes"], 0, f"bytes that are missing on three hosts: {lies}")
        expect("others compute the rest" in first.run("serve", "show", "large").out, "it isn't said why others compute")
        until(lambda: first.json("serve", "show", "large")["state"] == "ready", "it answers")
        pid = peers[1].pid()
        with taken(groups[1], 80):
            until(lambda: first.json("serve", "show", "large")["memory"]["missing_bytes"] > 0, "layers leave who has no room")
            equal(peers[1].pid(), pid, "the process whose memory was taken")
        first.run("serve", "stop", "large")
        with open(world.path("little.gguf"), "wb") as file:
            file.writelines(gguf_pieces(layers=10, width=512, inner=2048, repeated=True))
        first.run("model", "add", world.path("little.gguf"), "--name", "little")
        equal([p["peer"] for p in first.json("serve", "little")["parts"]], [first.json("status", status=None)["name"]], "who has the small one")
        with taken(groups[0], 80):
            lies = until(lambda: (s := first.json("serve", "show", "little")) and len(s["parts"]) > 1 and s, "it finds others")
            expect(lies["memory"]["missing_bytes"] == 0, f"where it lies then: {lies}")
