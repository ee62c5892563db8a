"""Fenced blocks of the README and of the manual's pages. cases_docs.py says what the words behind a fence mean."""
import os
import re

from harness import ROOT, expect

MACHINES = ("anna", "ben", "cleo")
FENCE = re.compile(r"^( *)```(.*)$")
SAVED = re.compile(r"Save this as `([\w.]+)`[^`]*```\w*\n(.*?)```", re.S)


class Block:
    def __init__(self, line, info, text):
        self.line, self.text = line, text
        self.output = None  # the block that shows what it prints
        words = info.split()
        self.language = words[0] if words else ""
        self.why_not = info.split("not-run:", 1)[1].strip() if "not-run:" in info else None
        known = [w for w in info.partition("not-run:")[0].split()[1:] if w in MACHINES]
        self.machine = known[0] if known else "anna"
        self.gpu, self.here, self.sandbox, self.ssh = (word in words[1:] for word in ("gpu", "here", "sandbox", "ssh"))
        self.names_machine = bool(known) or self.here or self.ssh
        self.strange = [] if self.why_not else [w for w in words[1:] if w not in MACHINES + ("gpu", "here", "sandbox", "ssh")]

    def commands(self):
        """Its lines, with those joined that a backslash continues."""
        joined = self.text.replace("\\\n", " ")
        return [c for c in joined.splitlines() if c.strip() and not c.strip().startswith("#")]


def blocks(path):
    """The fenced blocks of a Markdown file."""
    found, inside = [], None
    with open(os.path.join(ROOT, path)) as file:
        for number, line in enumerate(file.read().splitlines(), 1):
            fence = FENCE.match(line)
            if fence and inside is None:
                inside = (number, fence.group(2).strip(), [])
            elif fence:
                block = Block(inside[0], inside[1], "\n".join(inside[2]))
                if inside[1] == "text output":
                    expect(found and found[-1].language == "sh" and not found[-1].why_not, f"{path}:{block.line}: an output of nothing that is run")
                    found[-1].output = block
                else:
                    found.append(block)
                inside = None
            elif inside:
                inside[2].append(line)
    expect(inside is None, f"{path}: a block without an end")
    return found


def compare(path, block, printed):
    """The page shows what the block has printed."""
    if block.output:
        pieces = (re.escape(" ".join(piece.split())) for piece in block.output.text.split("..."))
        expect(re.fullmatch(".*".join(pieces), " ".join(printed.split())), f"{path}:{block.output.line}: the real output is\n{printed}")
