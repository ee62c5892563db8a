"""A lab that follows the cluster's page of the manual. n1 and n2 have two fake GPUs of NVIDIA each, n3 and n4 two of
AMD. The administrator works at `head`, anna and ben have accounts on n1, and cleo has the laptop n5."""
import contextlib
import glob
import json
import os
import pathlib
import re
import shutil
import subprocess
from collections.abc import Iterator

from harness import GUARD, ROOT, Result, Skipped, World, expect, next_line, system_has
from support.fresh_system import need_sandbox
from support.gpu_hosts import GIB, GpuHost
from support.network.ssh_hosts import USER, Hosts, must, ssh_hosts
from support.rank_jobs import PRELUDE, stand_in
from support.reach_world import on_disk
from support.views import browser

PAGE = "docs/cluster.md"
VENDORS = {"n1": "nvidia", "n2": "nvidia", "n3": "amd", "n4": "amd"}
PEOPLE = {"anna": "n1", "ben": "n1", "cleo": "n5"}
GPU_BYTES = 8 * GIB
# A host's own /dev/fuse, as udev would make it.
OWN_FUSE = "mount -t tmpfs none /mnt; mknod -m {mode} /mnt/fuse c 10 229; mount --bind /mnt/fuse /dev/fuse; umount /mnt"
# Each job holds its GPUs until its project has the file `end`.
EVALUATE = """
import os, pathlib, sys, time
pathlib.Path(f"began-{sys.argv[1]}").touch()
while not {"end", f"end-{sys.argv[1]}"} & set(os.listdir()):
    time.sleep(0.5)
with open(f"result-{sys.argv[1]}", "a") as result:
    print(int(sys.argv[1]) ** 2, file=result)
"""
# Each weight depends on all ranks' gradients of all earlier steps.
TRAIN = PRELUDE + """
import array, itertools
weight = 1
for step in itertools.count(1):
    sums = array.array("q", [weight * (rank + 1) + step, "end" in os.listdir()])
    team().all_reduce(sums, "i64")
    weight = sums[0] % 1000003
    with open(f"weights-{rank}", "a") as weights:
        print(weight, file=weights)
    if sums[1]:
        break
    time.sleep(0.5)
"""
PROJECT = {"evaluate.py": EVALUATE, "train.py": TRAIN, "simulate.sh": "sleep 2; echo $(($1 * $1 * $1))\n"}


class GpuLab:
    def __init__(self, world: World, hosts: Hosts) -> None:
        self.world, self.hosts = world, hosts
        self.machines = {name: GpuHost(world, name, vendor, 2, GPU_BYTES) for name, vendor in VENDORS.items()}
        self.machines["n4"].plug_in_display(1)
        self.pythons = {vendor: stand_in(world, vendor, buses="0a 0b", base="/usr/bin/python3")
                        for vendor in ("nvidia", "amd")}
        version = next(pathlib.Path(self.pythons["amd"]).glob("lib/*/site-packages/torch/version.py"))
        version.write_text("__version__, cuda, hip = '2.16.0', None, '7.0'")
        os.mkdir(world.path("ziglang"))
        for whiteout in glob.glob(world.path("libraries/libjansson*")):  # The fake driver runs ld, which needs it.
            os.remove(whiteout)
        for number, person in enumerate(PEOPLE, USER + 10):
            self._add_account(person, number)
        # All machines share this one's processors.
        os.mkdir(world.path("etc/mycel"))
        world.env["MYCEL_CONF"] = world.file("etc/mycel/mycel.conf", "cpus = 1\n")
        for name in hosts.names:
            self.boot(name)
            table = "".join(f"{setting}\n" for setting in self._variables(name))  # for the peer that cron starts
            hosts.on_head("ssh", name, "crontab -", stdin=table).good()

    def _add_account(self, person: str, number: int) -> None:
        with open(self.world.path("etc/passwd"), "a") as accounts:
            accounts.write(f"{person}:*:{number}:{USER}::/home/{person}:/bin/sh\n")
        project = self.project(person)
        project.mkdir(parents=True)
        for name, text in PROJECT.items():
            (project / name).write_text(text)
        shutil.copy(f"{ROOT}/examples/kernels/primes.hip", project)
        os.chown(project.parent, number, USER)
        project.parent.chmod(0o700)

    def _variables(self, name: str) -> list[str]:
        variables = {"MYCEL_CLANG": self.world.path("ziglang/zig"), "MYCEL_SYSTEM": self.world.path("no-system")}
        if name in self.machines:
            variables |= self.machines[name].variables
        return [f"{key}={value}" for key, value in variables.items()]

    def boot(self, name: str) -> None:
        compiler, = glob.glob(f"{ROOT}/.venv/lib/*/site-packages/ziglang")
        setup = f"{OWN_FUSE.format(mode=666)}; mount --bind '{compiler}' ziglang"
        self.hosts.boot(name, setup, " ".join(self._variables(name)))

    def project(self, person: str) -> pathlib.Path:
        return pathlib.Path(self.world.path(PEOPLE[person], "home", person, "project"))

    def run(self, who: str, command: str, more: str = "", **values: object) -> Result:
        """Runs a command of the page, in a login that ends with it. `who` is "admin", a person or a host.

        `values` fill its placeholders, and `more` has flags that only change the form of its output.
        """
        is_on_page = re.search(rf"[`\n]{re.escape(command)}[`\n]", pathlib.Path(ROOT, PAGE).read_text())
        expect(is_on_page, f"{PAGE} lacks the command: {command}")
        for placeholder, value in values.items():
            command = command.replace(placeholder, str(value))
        if who == "admin":
            return self.hosts.on_head("sh", "-c", f'mycel() {{ "$0" "$@"; }}; {command} {more}', self.world.binary)
        login = "PATH=$HOME/.local/bin:$PATH"
        if who == "cleo":  # Only she has activated an environment.
            login += f"; PATH={self.pythons['nvidia']}/bin:$PATH"
        if who in PEOPLE:
            who, login = f"{who}@{PEOPLE[who]}", f"{login}; cd project"
        return self.hosts.on_head("ssh", who, f"{login}; {command} {more}")

    def found(self) -> str:
        """Makes the cluster, which all join by the printed command. Returns what `cluster up` has said."""
        said = self.run("admin", "mycel cluster up lab 'n[1-4]' --for-jobs -o lab.cluster").good().err
        joins, = re.findall(r"mycel up --cluster .*", said)
        installation, = glob.glob(self.world.path("n1/home/lab/.local/state/*/*/.programs/*"))
        for person in PEOPLE:
            home = self.project(person).parent
            shutil.copytree(installation, home / ".local", symlinks=True)
            shutil.copy(self.world.path("lab.cluster"), self.project(person))
            must("chown", "-R", f"--reference={home}", str(home))
            self.run(person, joins).good()
        self.run("admin", "mycel up --detach").good()
        for name in ("n2", "n3"):
            self.run(name, "mycel lend --lend-python DIR", DIR=self.pythons[VENDORS[name]]).good()
        return said

    def train(self) -> str:
        return self.run("cleo", "mycel torchrun --trust 'n[2-3]' --mount . --detach train.py").good().out.strip()

    def evaluate(self, person: str, seed: int) -> str:
        command = "mycel job run --gpus 1 --detach -- python3 evaluate.py SEED"
        return self.run(person, command, SEED=seed).good().out.strip()

    @contextlib.contextmanager
    def open_page(self) -> Iterator[browser.Browser]:
        """The administrator's `mycel open`, in a browser on her machine."""
        if not browser.find():
            raise Skipped("NO CHROMIUM HERE: ./run-tests installs chromium-headless-shell where Debian has it")
        at_head = self.hosts.inside("head")
        home, = glob.glob(f"{self.world.env['HOME']}/.local/state/mycel-clusters/*/head")
        server = subprocess.Popen([*at_head, self.world.binary, "--home", home, "open", "--no-browser", "--json"],
                                  env=self.world.env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                  stderr=subprocess.DEVNULL, text=True)
        self.world.processes.append(server)
        program = self.world.file("bin/browser", f'#!/bin/sh\nexec {" ".join(at_head)} {browser.find()} "$@"\n')
        os.chmod(program, 0o755)
        with contextlib.closing(browser.Browser(program, self.world.path("browser"))) as page:
            page.look(1280, 800)
            page.open(json.loads(next_line(server.stdout))["link"])
            page.wait("document.getElementById('rooms')?.hidden === false", GUARD)
            yield page


def prepare_for_mounts(world: World) -> None:
    """Moves the world to a folder that the hosts' users can read."""
    need_sandbox()
    if not system_has("fuse"):
        raise Skipped("NO FUSE HERE: no device node can be made, or user namespaces may not mount")
    program = world.binary  # `cluster up` takes the Python package from beside it.
    on_disk(world, as_user=False)
    world.binary = program


@contextlib.contextmanager
def gpu_lab(world: World) -> Iterator[GpuLab]:
    prepare_for_mounts(world)
    with ssh_hosts(world, len(VENDORS) + 1) as hosts:
        yield GpuLab(world, hosts)
