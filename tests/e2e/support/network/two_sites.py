"""Two sites on network namespaces, each peer on a host of its own and none with `--site`, and a count of all bytes between the sites.
Needs root and nft."""
import json
import subprocess
import sys
from collections.abc import Callable

from harness import GUARD, Peer, World, equal, expect, next_line, until
from support.apps import environment

# Does what each line of its input says, and answers with whether the result is right.
PROGRAM = """
import array, math, random, sys, mycel
ranks, rank = int(sys.argv[1]), int(sys.argv[2])
team = mycel.connect().group("sites", ranks=ranks, rank=rank)
print("ready", flush=True)
for line in sys.stdin:
    what, size = line.split()[0], int(line.split()[1])
    if what == "sum":
        draw = random.Random(size)  # normally distributed numbers, and at every 1,000th place scales that no double spans
        rows = [array.array("f", (draw.gauss(0, 1) * (1 if i else 2.0 ** (20 * k - 100)) for i in range(1000))) for k in range(ranks)]
        given, result = (rows[rank] * (size // 4000 + 1))[:size // 4], array.array("f", bytes(size))
        team.all_reduce(given, "f32", "sum", out=result)
        print(result == (array.array("f", map(math.fsum, zip(*rows))) * (size // 4000 + 1))[:size // 4], flush=True)
    else:
        givers = ranks if what == "gather" else 1
        parts = [random.Random(k).randbytes(size * (k < givers)) for k in range(ranks)]  # Packing can't shrink them.
        print(team.all_gather(parts[rank]) == parts, flush=True)
"""


class TwoSites:
    """The first `each` of `peers` are at one site, the others at the other. The world ends peers and hosts."""

    def __init__(self, world: World, each: int = 4, delay: str = "30ms", apart: bool = True) -> None:
        """Returns once all peers see each other. `delay` is one way; without `apart` it is left to `move_apart`."""
        world.need_hosts()
        self.world, self.each, self.delay, self.home = world, each, delay, world.path("two-sites")
        world.labs_on_hosts.append(self.home)
        self.lab("up", str(2 * each))
        self.hosts = json.loads(self.lab("list", "--json"))["hosts"]
        if apart:
            self.move_apart()
        self.peers = [world.peer(f"p{k + 1}") for k in range(2 * each)]
        self.mycel(0, "init", "sites", "--name", "p1")
        self.mycel(0, "up", "--detach", "--cpus", "1")
        token = self.peers[0].json("invite", "--uses", str(2 * each - 1))["token"]
        for k in range(1, 2 * each):
            self.mycel(k, "join", token, "--name", f"p{k + 1}", "--detach", "--cpus", "1")
        until(lambda: all(len(peer.states()) == 2 * each for peer in self.peers), "all know all")
        self.count()

    def lab(self, *words: str) -> str:
        return str(self.world.run("--home", self.home, "lab", "hosts", *words).good().out)

    def inside(self, namespace: str, *words: str, stdin: str = "") -> str:
        done = subprocess.run(["ip", "netns", "exec", namespace, *words], input=stdin, capture_output=True, text=True, env=self.world.env,
                              timeout=GUARD)
        expect(done.returncode == 0, f"{words[0]} in {namespace}: exit {done.returncode}: {done.stderr.strip()}")
        return done.stdout

    def mycel(self, index: int, *words: str) -> str:
        """A command on the host of `peers[index]`, as `up` needs it."""
        return self.inside(self.hosts[index]["namespace"], self.world.binary, "--home", self.peers[index].home, *words)

    def nft(self, *words: str, stdin: str = "") -> str:
        return self.inside(self.hosts[0]["namespace"].removesuffix("1") + "net", "nft", *words, stdin=stdin)

    def move_apart(self) -> None:
        self.lab("delay", self.delay, f"1..{self.each}-{self.each + 1}..{2 * self.each}")

    def labels(self, viewer: Peer) -> list[str]:
        """The site of each of `peers`, as the viewer knows it."""
        known = {peer["name"]: peer["site"] for peer in viewer.json("peers")["peers"]}
        return [known.get(f"p{k + 1}", "") for k in range(2 * self.each)]

    def are_found(self) -> bool:
        labels = self.labels(self.peers[0])
        return all(labels) and labels[0] != labels[-1] and labels == [labels[0]] * self.each + [labels[-1]] * self.each

    def wait_until_found(self) -> None:
        until(self.are_found, lambda: f"the peers find their two sites: {self.labels(self.peers[0])}", guard=2 * GUARD, every=0.25)

    def count(self) -> None:
        """Counts IP packets as the router hands them to a host, since delayed ones pass it twice."""
        sides = [range(self.each), range(self.each, 2 * self.each)]
        rules = "".join(f"ip saddr {{ {', '.join(self.hosts[k]['address'] for k in one)} }} "
                        f"oifname {{ {', '.join(f'h{k + 1}' for k in other)} }} counter\n" for one, other in (sides, sides[::-1]))
        self.nft("-f", "-", stdin=f"table ip sites {{ chain crossing {{ type filter hook forward priority 1\n{rules} }}\n}}\n")

    def crossed(self) -> tuple[int, int]:
        """Bytes so far from the first site to the second, and back."""
        words = self.nft("list", "table", "ip", "sites").split()
        there, back = (int(words[at + 1]) for at, word in enumerate(words) if word == "bytes")
        return there, back

    def crossing(self, work: Callable[[], object]) -> tuple[int, int]:
        """Bytes that cross while `work` runs, from the first site to the second, and back."""
        before = self.crossed()
        work()
        after = self.crossed()
        return after[0] - before[0], after[1] - before[1]


class Team:
    """A group with one program on each peer."""

    def __init__(self, world: World, peers: list[Peer]) -> None:
        self.programs = [subprocess.Popen([sys.executable, "-c", PROGRAM, str(len(peers)), str(rank)], env=environment(world, peer),
                                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) for rank, peer in enumerate(peers)]
        world.processes.extend(self.programs)
        self.expect("ready")

    def expect(self, answer: str) -> None:
        equal([next_line(program.stdout).strip() for program in self.programs], [answer] * len(self.programs), "the programs' answers")

    def do(self, what: str, size: int) -> None:
        """A `sum` of f32, a `gather`, or a `broadcast` by the first, of so many bytes from each program that gives some."""
        for program in self.programs:
            assert program.stdin
            print(what, size, file=program.stdin, flush=True)
        self.expect("True")
