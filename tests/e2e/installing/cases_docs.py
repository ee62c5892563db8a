"""The manual's examples are run, as they stand there. If a page's fences name machines, all its command blocks run on
three hosts. On any other page the examples with an output run, on two peers that lend themselves.

A fence begins with the language and words that no reader sees:

    ```sh                    run on anna
    ```sh ben                run on ben (anna, ben, cleo: three hosts, each with a home of its own)
    ```sh anna gpu           with an emulated GPU
    ```sh sandbox            the document is skipped from here on where the system allows no sandbox
    ```sh here               run on this machine itself, outside of the three hosts
    ```sh ssh                run on a machine that reaches the hosts n1, n2 and n3 by ssh (cases_lab.py)
    ```sh not-run: why       not run; said aloud
    ```text output           all that the block before prints on stdout; `...` stands for any text, and spaces may differ

A block that follows the words "Save this as `NAME`" is written to that file.

A block's commands run one after the other, each has to succeed. TOKEN and ID are what the last `mycel invite` and
`mycel train` printed. To keep it short no run takes more than three rounds, and text.txt and the plays are short texts. /tmp is a
folder of the test's, `scp` copies between the three homes.
"""
import os
import re
import subprocess
import sys

from harness import GUARD, ROOT, Failed, Skipped, await_lending, case, expect, sentences, until
from support.apps import environment
from support.fresh_system import need_sandbox
from support.pages import MACHINES, SAVED, Block, blocks, compare

COVERS = ("docs", "README.md")
MAIN_CASES = ("docs_readme", "docs_links", "docs_figures")
ROUNDS = 3
SLOW = 2 * GUARD  # seconds for one command
LOOKS = re.compile(r"^\s*mycel (--home \S+ +)?(status|doctor|ping|peers|map|trace|runs show|runs verify)\b")
PACKAGES = [os.path.join(ROOT, *path) for path in (["python"], [".cache", "pandas"], [".cache", "cloudpickle"])]
SCP = """#!/bin/sh
# scp MACHINE:FILE FOLDER between the homes of the test
exec cp "%s/${1%%%%:*}/${1#*:}" "$2"
"""


class Scene:
    """Three hosts with a home each, and what earlier commands printed."""

    def __init__(self, world, path):
        self.world, self.path, self.seen = world, path, {}
        world.need_hosts()
        self.lab = world.path("hosts")
        world.labs_on_hosts.append(self.lab)
        world.run("--home", self.lab, "lab", "hosts", "up", str(len(MACHINES))).good()
        os.makedirs(world.path("bin"))
        os.makedirs(world.path("tmp"))
        os.symlink(os.path.abspath(world.binary), world.path("bin", "mycel"))
        with open(world.path("bin", "scp"), "w") as scp:
            scp.write(SCP % world.folder)
        os.chmod(world.path("bin", "scp"), 0o755)
        for name in MACHINES:
            os.makedirs(world.path(name, ".cache", "data"))
            os.makedirs(world.path(name, "run"), mode=0o700)
            os.symlink(os.path.join(ROOT, "examples"), world.path(name, "examples"))
            for text, size in (("text.txt", 200_000), (".cache/data/plays-train.txt", 200_000),
                               (".cache/data/plays-held-out.txt", 20_000)):
                world.file(f"{name}/{text}", sentences(size, seed=size))
        os.makedirs(world.path("here", "run"), mode=0o700)
        world.labs_on_hosts.append(world.path("here", ".local", "state", "mycel"))

    def filled(self, command):
        """The command with what stands for something put in."""
        for name in ("TOKEN", "ID"):
            if re.search(rf"\b{name}\b", command):
                expect(name in self.seen, f"nothing was printed that {name} could stand for: {command}")
                command = re.sub(rf"\b{name}\b", self.seen[name], command)
        command = command.replace("/tmp/", self.world.path("tmp") + "/")
        command = re.sub(r"--rounds (\d+)", lambda m: f"--rounds {min(ROUNDS, int(m.group(1)))}", command)
        command = re.sub(r"--for \S+", "--for 2s", command)
        return re.sub(r"--round (\d+)", lambda m: f"--round {min(ROUNDS - 1, int(m.group(1)))}", command)

    def environment(self, block):
        home = self.world.path("here" if block.here else block.machine)
        env = {"HOME": home, "XDG_RUNTIME_DIR": os.path.join(home, "run"), "NO_COLOR": "1", "MYCEL_CONF": "",
               "PATH": f"{self.world.path('bin')}:{os.environ['PATH']}"}
        if block.sandbox:
            need_sandbox()
        if block.gpu:
            library = os.path.join(ROOT, "zig-out", "tests", "libfakegpu.so")
            if not os.path.exists(library):
                raise Skipped(f"{self.path}:{block.line}: NO EMULATED GPU HERE (zig build fake makes it): NOT RUN")
            env["MYCEL_CUDA_LIBRARY"] = library
        return home, env

    def run(self, block):
        home, env = self.environment(block)
        where = [] if block.here else [self.world.binary, "--home", self.lab, "lab", "hosts", "exec",
                                       str(MACHINES.index(block.machine) + 1), "--"]
        printed = ""
        for command in block.commands():
            words = ["env", "-i", *(f"{k}={v}" for k, v in env.items()), "sh", "-euc", self.filled(command)]

            def typed(all_words=(*where, *words), c=command):
                try:
                    return subprocess.run(all_words, cwd=home, env=self.world.env, stdin=subprocess.DEVNULL,
                                          capture_output=True, text=True, timeout=SLOW)
                except subprocess.TimeoutExpired as late:
                    raise Failed(f"{self.path}:{block.line}: {c.strip()}: no end within {late.timeout} s")

            done = typed()
            if done.returncode and LOOKS.match(command):  # the others may seem lost for some seconds
                done = until(lambda t=typed: next((d for d in [t()] if not d.returncode), None), f"{self.path}:{block.line}: {command.strip()} succeeds: "
                             f"{done.stdout[-600:]}{done.stderr[-600:]}", every=1)
            if done.returncode:
                raise Failed(f"{self.path}:{block.line}: {command.strip()}: exit {done.returncode}\n{done.stdout[-600:]}"
                             f"{done.stderr[-600:]}")
            self.look(command, done.stdout)
            printed += done.stdout
        compare(self.path, block, printed)

    def look(self, command, out):
        token = re.findall(r"\bmycel1[a-z2-7]{40,}", out)
        run = re.findall(r"\b[0-9a-f]{8,64}\b", out)
        if " invite" in command and token:
            self.seen["TOKEN"] = token[-1]
        if "mycel" in command and " train " in command and run:
            self.seen["ID"] = run[0]


def manual():
    return sorted(f"docs/{name}" for name in os.listdir(os.path.join(ROOT, "docs")) if name.endswith(".md"))


def documents():
    """Those whose fences name machines."""
    return ["README.md", *(page for page in manual() if any(block.names_machine for block in blocks(page)))]


def document(path):
    """A case that runs the blocks of one document."""
    name = "docs_" + os.path.splitext(os.path.basename(path))[0].lower().replace("-", "_")

    def run_it(world):
        found = blocks(path)
        for block in found:
            expect(block.language, f"{path}:{block.line}: a block of no language; ```sh is run, others say what they are")
            expect(not block.strange, f"{path}:{block.line}: what is {block.strange}?")
        shell = [b for b in found if b.language == "sh" and not b.ssh]
        for block in shell:
            if block.why_not is not None:
                expect(block.why_not, f"{path}:{block.line}: not run, and without a reason")
                print(f"     {path}:{block.line} NOT RUN: {block.why_not}", flush=True)
        if any(b.why_not is None for b in shell):
            scene = Scene(world, path)
            if path == "docs/tutorial.md":  # its reader may have made the README's peer
                scene.run(Block(0, "sh", "mycel init garden && mycel up --detach"))
            for block in shell:
                if block.why_not is None:
                    scene.run(block)

    run_it.__name__, run_it.__doc__ = name, f"The command blocks of {path}."
    return case(run_it)


for place in documents():
    document(place)


@case
def docs_examples(world):
    """The examples of the manual's pages print what the pages show. MYCEL_PAGES="docs/c.md .." chooses some."""
    need_sandbox()
    if not all(map(os.path.isdir, PACKAGES)):
        raise Skipped("NO pandas HERE: ./run-tests --deep fetches it from PyPI")
    anna = world.founder("anna", mesh="garden")
    ben = world.member("ben", anna)
    for peer in (anna, ben):
        peer.run("lend", "tasks")
    await_lending(anna, ben)
    os.makedirs(world.path("bin"))
    os.symlink(os.path.abspath(world.binary), world.path("bin", "mycel"))
    os.symlink(sys.executable, world.path("bin", "python3"))
    os.symlink(os.path.join(ROOT, "tests"), world.path("tests"))
    os.symlink(os.path.join(ROOT, "examples"), world.path("examples"))
    env = {**environment(world, anna), "PYTHONPATH": ":".join(PACKAGES), "PATH": f"{world.path('bin')}:{os.environ['PATH']}"}
    only = os.environ.get("MYCEL_PAGES", "").split() or manual()
    for page in sorted({*only} - {*documents()}):
        with open(os.path.join(ROOT, page), encoding="utf-8") as file:
            for name, text in SAVED.findall(file.read()):
                world.file(name, text)
        for block in (b for b in blocks(page) if b.output):
            done = subprocess.run(["sh", "-euc", block.text], cwd=world.folder, env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                  timeout=SLOW)
            expect(not done.returncode, f"{page}:{block.line}: exit {done.returncode}\n{done.stdout[-600:]}{done.stderr[-600:]}")
            compare(page, block, done.stdout)


@case
def docs_figures(world):
    """Each figure in the README's table is that of the page on performance."""
    table = prose(os.path.join(ROOT, "README.md")).split("## Figures")[1].split("\n## ")[0]
    rows = re.findall(r"^\|[^|]*(\| \d[^|]*)(\| \d[^|]*)\|", table, re.M)
    lines = prose(os.path.join(ROOT, "docs", "performance.md")).splitlines()
    expect(rows, "the README has no table of figures")
    for ours, theirs in rows:
        is_speedup = theirs == "| 1 "  # the page tells it in a sentence
        wanted = [f" {ours.strip('| ')} as fast"] if is_speedup else [ours, theirs]
        expect(any(all(figure in line for figure in wanted) for line in lines), f"no line of docs/performance.md has {ours}{theirs}")


def prose(path):
    with open(path, encoding="utf-8") as file:
        return re.sub(r"```.*?```", "", file.read(), flags=re.S)


def anchors(path):
    """The headings of a Markdown file, as GitHub names them in links."""
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in re.findall(r"^#+ (.*)", prose(path), re.M)}


@case
def docs_links(world):
    """Every link between the documents and their sections, and every file of this repository that they name, is there."""
    names = subprocess.run(["git", "-C", ROOT, "ls-files", "-co", "--exclude-standard", "*.md"], capture_output=True, text=True)
    for name in names.stdout.split():
        text = prose(os.path.join(ROOT, name))
        for link in re.findall(r"\]\(([^)\s]+)", text):
            if "://" in link:
                continue
            page, _, anchor = link.partition("#")
            target = os.path.join(ROOT, os.path.dirname(name), page or os.path.basename(name))
            expect(os.path.exists(target), f"{name}: {page} is not there")
            if anchor and target.endswith(".md"):
                expect(anchor in anchors(target), f"{name}: {link} is no section")
        if name == "CHANGELOG.md":  # tells of files that were
            continue
        for path in re.findall(r"`((?:docs|tools|tests|build)/[\w./-]+)`", text):
            expect(any(os.path.exists(os.path.join(ROOT, start, path)) for start in ("", os.path.dirname(name))), f"{name}: {path} is not there")
