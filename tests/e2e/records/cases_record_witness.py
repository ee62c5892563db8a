"""Witnesses of records: the real litewitness on the loopback cosigns a growing log and refuses a fork; others answer nonsense."""
import base64
import calendar
import contextlib
import hashlib
import http.server
import json
import os
import re
import shutil
import socket
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

from harness import (GUARD, ROOT, Peer, Result, Skipped, World, c_compiler, case, equal, expect, free_port, until,
                     wait_for_round)
from support.records import change_state, ended, endless_run, follow, recorded_round, sum_anew, verify

COVERS = ("tools/record", "runs/ledger/record", "llm/tools/record", "llm/audit", "tools/cli/curl.c")
MAIN_CASES = ()
PROGRAMS = os.path.join(ROOT, ".cache", "witness")  # build/setup.sh


class Witness:
    """A litewitness, with its key in an agent of its own."""

    def __init__(self, world: World, name: str) -> None:
        if not os.path.exists(os.path.join(PROGRAMS, "go.sum")):
            raise Skipped("NO LITEWITNESS HERE: ./run-tests --deep builds it")
        if not shutil.which("ssh-agent"):
            raise Skipped("NO SSH-AGENT HERE")
        world.env["no_proxy"] = "127.0.0.1"
        self.database, secret, agent, log = (world.path(f"{name}.{suffix}") for suffix in ("db", "key", "agent", "log"))
        self.port = free_port()
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", secret], check=True)
        fingerprint = subprocess.run(["ssh-keygen", "-l", "-f", secret], check=True, capture_output=True, text=True).stdout.split()[1]
        world.processes.append(subprocess.Popen(["ssh-agent", "-D", "-a", agent], stdout=subprocess.DEVNULL))
        until(lambda: subprocess.run(["ssh-add", "-q", secret], env={**world.env, "SSH_AUTH_SOCK": agent}, capture_output=True, check=False).returncode == 0,
              "the agent has the key")
        with open(log, "w", encoding="utf-8") as output:
            world.processes.append(subprocess.Popen([os.path.join(PROGRAMS, "litewitness"), "-name", f"example.org/{name}", "-db", self.database, "-ssh-agent",
                                                     agent, "-key", fingerprint, "-listen", f"127.0.0.1:{self.port}"], stderr=output))
        until(self.listens, lambda: f"litewitness listens: {Path(log).read_text()}")
        self.key = re.findall(r'vkey="?([^"\s]+)', Path(log).read_text())[0]
        self.flag = ("--witness", f"{self.key}@http://127.0.0.1:{self.port}")

    def listens(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def control(self, verb: str, *words: str) -> str:
        return subprocess.run([os.path.join(PROGRAMS, "witnessctl"), verb, "-db", self.database, *words], check=True, capture_output=True, text=True).stdout

    def register(self, origin: str, key: str) -> None:
        self.control("add-log", "-origin", origin)
        self.control("add-key", "-origin", origin, "-key", key)

    def size(self) -> int:
        return json.loads(self.control("list-logs"))["size"]


def checker(world: World, *words: str) -> Result:
    """The one-file checker."""
    if not os.path.exists(program := world.path("audit")):
        subprocess.run([*c_compiler(), os.path.join(ROOT, "llm", "audit", "audit.c"), "-o", program], check=True)
    done = subprocess.run([program, *words], cwd=world.folder, capture_output=True, text=True, timeout=GUARD, check=False)
    return Result(done.returncode, done.stdout, done.stderr)


def restart_from(peers: list[Peer], copy: Callable[[Peer], object]) -> None:
    for peer in peers:
        peer.run("down")
    for peer in peers:
        copy(peer)
        peer.up("--cpus", "1")


@case
def a_witness_cosigns_one_history(world: World) -> None:
    """It follows a growing log. Then all members go back to copies of their homes and decide otherwise: it refuses, and so does a verifier."""
    witness, other = Witness(world, "first"), Witness(world, "second")
    anna = world.founder("anna")
    peers = [anna, world.member("ben", anna)]
    until(lambda: anna.states().get("ben") == "alive", "the two see each other")
    run = endless_run(world, anna)
    wait_for_round(peers, run, 1)
    paused = change_state(peers, run, "pause", "paused")
    said = anna.run("record", "export", run, "-o", "early", *witness.flag, status=4).err
    expect("register" in said and "hasn't cosigned" in verify(world, "early", "--witness", witness.key).good(6).err, said)
    origin, key = re.findall(r"^  origin (\S+)\n  key +(\S+)$", said, re.M)[0]
    for one in witness, other:
        one.register(origin, key)
    began = int(time.time())
    world.run("record", "cosign", "early", *witness.flag).good()
    early = verify(world, "early", "--witness", witness.key, "--json").good().json
    equal((witness.size(), other.size()), (early["entries"], 0), "the sizes that the named and the other witness know")
    cosigned = calendar.timegm(time.strptime(early["witnesses"][0]["time"], "%Y-%m-%dT%H:%M:%SZ"))
    expect(began <= cosigned <= time.time(), f"the cosignature's time: {early['witnesses']}")
    expect(early["witnesses"][0]["time"] in verify(world, "early", "--witness", witness.key).good().out, "the time for people")
    expect(time.strftime("%Y-%m-%d at %H:%M", time.gmtime(cosigned)) in checker(world, "--witness", witness.key, "early").good().out, "the checker's time")
    restart_from(peers, lambda peer: shutil.copytree(peer.home, f"{peer.home}.copy", ignore=shutil.ignore_patterns("*.sock")))

    follower = follow(world, anna, run, *witness.flag, *other.flag)
    change_state(peers, run, "resume", "running")
    until(lambda: recorded_round(world) > paused, "the record grows", every=0.3)
    change_state(peers, run, "cancel", "cancelled")
    honest = ended(follower, 0)[-1]
    both = ("--witness", witness.key, "--witness", other.key)
    equal(len(verify(world, "record", *both, "--since", "early/checkpoint", "--json").good().json["witnesses"]), 2, "cosignatures")
    equal((witness.size(), other.size()), (honest["entries"],) * 2, "the sizes that the witnesses know")
    checker(world, *both, "record").good()

    restart_from(peers, lambda peer: (shutil.rmtree(peer.home), os.rename(f"{peer.home}.copy", peer.home)))
    expect("it is older" in " ".join(anna.run("record", "export", run, "-o", "older", *witness.flag, status=4).err.split()), "a shorter log")
    change_state(peers, run, "resume", "running")
    wait_for_round(peers, run, honest["round"] + 3)
    change_state(peers, run, "cancel", "cancelled")
    expect("another history" in " ".join(anna.run("record", "export", run, "-o", "fork", *witness.flag, status=6).err.split()), "the refusal")
    equal(witness.size(), honest["entries"], "the size that the witness knows after the fork")
    fork = verify(world, "fork", "--since", "early/checkpoint", "--json").good().json
    equal((fork["log"], Path(world.path("fork", "checkpoint.vkey")).read_text()), (origin, f"{key}\n"), "the fork's origin and key")
    checker(world, "fork").good()
    anna.run("record", "export", run, "-o", "record", "--follow", status=6)
    verify(world, "record", *both).good()
    for words in "hasn't cosigned", "is invalid":
        expect(words in verify(world, "fork", "--witness", witness.key).good(6).err, f"mycel doesn't say '{words}'")
        expect(words in checker(world, "--witness", witness.key, "fork").good(6).err, f"the checker doesn't say '{words}'")
        with open(world.path("fork", "checkpoint"), "ab") as note:  # the honest history's cosignatures
            note.writelines(Path(world.path("record", "checkpoint")).read_bytes().splitlines(keepends=True)[5:])
        sum_anew(world.path("fork"))


@case
def a_witness_that_answers_nonsense_costs_no_record(world: World) -> None:
    """False and endless answers, a redirect and a closed port are errors that leave the record as it was."""
    world.env["no_proxy"] = "127.0.0.1"
    asked: list[str] = []
    key = "example.org/w+{}+{}".format(hashlib.sha256(b"example.org/w\n\4" + bytes(32)).hexdigest()[:8], base64.b64encode(b"\4" + bytes(32)).decode())
    line = b"\xe2\x80\x94 example.org/w " + base64.b64encode(bytes.fromhex(key.split("+")[1]) + bytes(72)) + b"\n"
    answers = {"false": (200, line, 4), "empty": (200, b"", 4), "endless": (200, line * 5000, 4), "moved": (307, b"", 4), "busy": (503, b"", 5),
               "garbled": (409, b"\x1b[2J\n", 4), "stuck": (409, b"3\n", 6)}

    class Answerer(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.rfile.read(int(self.headers["Content-Length"]))
            asked.append(self.path)
            status, body, _ = answers[self.path.split("/")[1]]
            self.send_response(status)
            self.send_header("Location", "/elsewhere")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            with contextlib.suppress(OSError):
                self.wfile.write(body)

        def log_message(self, *_: object) -> None:
            pass

    shutil.copytree(os.path.join(ROOT, "bench", "records", "banking77"), world.path("record"))
    note = Path(world.path("record", "checkpoint")).read_bytes()
    with http.server.HTTPServer(("127.0.0.1", 0), Answerer) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            for name, (_, _, status) in answers.items():
                said = world.run("record", "cosign", "record", "--witness", f"{key}@http://127.0.0.1:{server.server_port}/{name}/")
                expect(said.status == status and "hasn't cosigned" in said.err and "\x1b" not in said.err, f"{name}: exit {said.status}, {said.err}")
        finally:
            server.shutdown()
    equal(set(asked), {f"/{name}/add-checkpoint" for name in answers}, "the requests")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        world.run("record", "cosign", "record", "--witness", f"{key}@http://127.0.0.1:{closed.getsockname()[1]}").good(5)
    for given in key, f"{key}@ftp://127.0.0.1", f"x{key}@http://127.0.0.1", Path(world.path("record", "checkpoint.vkey")).read_text().strip():
        world.run("record", "cosign", "record", "--witness", given).good(2)
    equal(Path(world.path("record", "checkpoint")).read_bytes(), note, "the checkpoint")
    verify(world, "record").good()
