"""A small GPT taught by four peers with PyTorch (examples/letters), beside the same steps in one process.

    pip install torch numpy
    sudo python3 tests/torch_letters.py --mycel zig-out/bin/mycel [--steps 600]

1. Three programs train without faults, and one process takes the same steps: their losses differ by less than 1 %.
2. Four programs train, each on a host of its own, one of which accepts no connections, as behind a router. One is killed, and another
   joins late. All that are there at the end have the same parameters.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
sys.path[:0] = [str(ROOT / "python"), str(ROOT / "examples/letters"), str(ROOT / "tests")]
ROUND = re.compile(r"round (\d+): .* parameters (\w+)")
EVERY = 50


class Hosts:
    """Peers on virtual hosts; the last one is closed for connections from outside."""

    def __init__(self, mycel: Path, folder: Path, count: int) -> None:
        self.mycel, self.folder, self.count = mycel, folder, count
        self.tag = "mycel-" + json.loads(self.run("lab", "hosts", "up", str(count), "--json"))["tag"]

    def start(self) -> None:
        """A mesh of all hosts."""
        count = self.count
        closed = "add table inet t; add chain inet t i { type filter hook input priority 0; }; add rule inet t i iif eth0 ct state new drop"
        self.on(count, "nft", closed)
        self.peer(1, "init", "letters", "--name", "host1")
        self.peer(1, "up", "--detach", "--rest", "never")
        for host in range(2, count + 1):
            token = self.peer(1, "invite", "--quiet").split()[-1]
            self.peer(host, "join", token, "--name", f"host{host}", "--detach", "--rest", "never")

    def run(self, *words: str) -> str:
        done = subprocess.run([self.mycel, "--home", self.folder / "lab", *words], capture_output=True, text=True, check=False)
        if done.returncode:
            sys.exit(f"mycel {' '.join(words)}: {done.stderr}")
        return done.stdout

    def on(self, host: int, *command: str) -> str:
        done = subprocess.run(["ip", "netns", "exec", f"{self.tag}-{host}", *command], capture_output=True, text=True, check=False)
        if done.returncode:
            sys.exit(f"host {host}, {' '.join(command)}: {done.stderr}")
        return done.stdout

    def peer(self, host: int, *words: str) -> str:
        return self.on(host, str(self.mycel), "--home", str(self.folder / str(host)), *words)

    def train(self, host: int, text: Path, group: str, steps: int, programs: int) -> subprocess.Popen[str]:
        """A program on the host; its seed is the host's number."""
        environment = os.environ | {"MYCEL_HOME": str(self.folder / str(host)), "PYTHONPATH": str(ROOT / "python"),
                                    "OMP_NUM_THREADS": "1", "PYTHONUNBUFFERED": "1"}
        log = (self.folder / f"{group}-{host}.log").open("w")
        return subprocess.Popen([sys.executable, ROOT / "examples/letters/train.py", text, "--group", group, "--steps", str(steps),
                                 "--every", str(EVERY), "--seed", str(host), "--programs", str(programs),
                                 "--save", self.folder / f"{group}-{host}.pt"],
                                env=environment, stdout=log, stderr=log, text=True)

    def rounds(self, host: int, group: str) -> dict[int, str]:
        """Parameters after each round, as the host's program printed them."""
        return {int(r): p for r, p in ROUND.findall((self.folder / f"{group}-{host}.log").read_text())}

    def wait(self, host: int, group: str, number: int) -> None:
        end = time.monotonic() + 600
        while max(self.rounds(host, group), default=0) < number:
            if time.monotonic() > end:
                sys.exit(f"host {host} didn't reach round {number}:\n{(self.folder / f'{group}-{host}.log').read_text()}")
            time.sleep(0.1)

    def close(self) -> None:
        for host in range(1, self.count + 1):
            subprocess.run([self.mycel, "--home", self.folder / str(host), "down"], capture_output=True, check=False)
        self.run("lab", "hosts", "down")


def with_faults(hosts: Hosts, text: Path, steps: int) -> None:
    """Hosts 1 to 3 begin, 2 is killed, 4 joins."""
    last = steps // EVERY
    programs = {host: hosts.train(host, text, "faults", steps, 2) for host in (1, 2, 3)}
    hosts.wait(1, "faults", last // 4)
    programs[2].send_signal(signal.SIGKILL)
    programs[4] = hosts.train(4, text, "faults", steps, 2)
    for host in (1, 3, 4):
        programs[host].wait(timeout=900)
    found = {host: hosts.rounds(host, "faults") for host in (1, 2, 3, 4)}
    for number in range(1, last + 1):
        if len({rounds[number] for rounds in found.values() if number in rounds}) > 1:
            sys.exit(f"round {number} has several results: {found}")
    if not all(last in found[host] for host in (1, 3, 4)):
        sys.exit(f"not all are there in round {last}: {found}")
    print(f"with faults: host 4 came in round {min(found[4])} of {last}; all have the parameters {found[1][last]}")


def one_process(text: Any, seeds: tuple[int, ...], rounds: int) -> Any:
    """The parameters after the same rounds, each member's steps one after the other."""
    import torch
    from train import CONTEXT, Gpt, loss_of

    torch.set_num_threads(1)
    torch.manual_seed(0)
    models = [Gpt() for _ in seeds]
    for model in models:
        model.load_state_dict(models[0].state_dict())
    inner = [torch.optim.AdamW(model.parameters(), 3e-3) for model in models]
    draws = []
    for seed in seeds:
        torch.manual_seed(seed)
        draws.append(torch.get_rng_state())
    start = torch.nn.utils.parameters_to_vector(models[0].parameters()).detach().clone()
    momentum = torch.zeros_like(start)
    for _ in range(rounds):
        for at, model in enumerate(models):
            torch.set_rng_state(draws[at])
            for _ in range(EVERY):
                loss_of(model, text, torch.randint(len(text) - CONTEXT - 1, (16,))).backward()
                inner[at].step()
                inner[at].zero_grad()
            draws[at] = torch.get_rng_state()
        ends = torch.stack([torch.nn.utils.parameters_to_vector(m.parameters()).detach() for m in models])
        change = start - ends.mean(0)
        momentum = 0.9 * momentum + change
        start = start - 0.7 * (0.9 * momentum + change)
        for model in models:
            torch.nn.utils.vector_to_parameters(start.clone(), model.parameters())
    return models[0]


def without_faults(hosts: Hosts, path: Path, steps: int) -> None:
    """Three hosts, and then one process with the same batches."""
    import torch
    from train import CONTEXT, Gpt, loss_of

    programs = [hosts.train(host, path, "calm", steps, 3) for host in (1, 2, 3)]
    for program in programs:
        program.wait(timeout=900)
    text = torch.frombuffer(bytearray(path.read_bytes()), dtype=torch.uint8)
    together = Gpt()
    together.load_state_dict(torch.load(hosts.folder / "calm-1.pt"))
    alone = one_process(text, (1, 2, 3), steps // EVERY)
    starts = torch.arange(0, len(text) - CONTEXT - 1, 97)
    with torch.no_grad():
        losses = [loss_of(model, text, starts).item() for model in (together, alone)]
    print(f"without faults: loss {losses[0]:.4f} by three programs, {losses[1]:.4f} by one process")
    if abs(losses[0] / losses[1] - 1) > 0.01:
        sys.exit("they differ by more than 1 %")


def main() -> None:
    """Starts the hosts and runs both parts."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mycel", type=Path, default=ROOT / "zig-out/bin/mycel")
    parser.add_argument("--steps", type=int, default=600)
    parser.add_argument("--text", type=Path, default=ROOT / "docs/api.md")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="mycel-letters-") as name:
        hosts = Hosts(options.mycel.resolve(), Path(name), 4)
        try:
            hosts.start()
            without_faults(hosts, options.text.resolve(), options.steps)
            with_faults(hosts, options.text.resolve(), options.steps)
        finally:
            hosts.close()


if __name__ == "__main__":
    main()
