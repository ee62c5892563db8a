"""Seeded generator of programs. It proposes random lines, and keeps those that the model accepts.

Each program uses only a random part of the verbs, kinds of memory, streams and threads (swarm testing, Groce et al., ISSTA 2012):
a fault that needs five calls in a row would otherwise be hidden by a synchronisation between them.
"""
import random
import re

from model import BINS, EVENTS, NO_STREAM, NUMBER, ON_HOST, SLOTS, VARIABLE_SLOTS, Address, Line, Model
from ordering import STREAMS, THREADS

KINDS = ("device", "pinned", "managed", "ordinary", "registered")
# In words. The runtime changes its ways at a page, and at 64 KiB.
SIZES = (8, 64, 64, 300, 300, 1024, 1500, 1500, 17000, 40000)
TRIES = 8  # for each line


class Generator:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.model = Model()
        self.kinds = self.some(KINDS)
        self.streams = self.some(range(STREAMS))
        self.threads = self.some(range(THREADS)) if self.chance(0.3) else [0]
        self.sizes = self.some(SIZES)
        self.seed_step = self.random.choice((1, 2))
        self.first_slot = self.random.choice((0, VARIABLE_SLOTS))
        self.tables = [(Address(0), 1)]  # of stored pointers, each with the number of words behind these

    def chance(self, probability):
        return self.random.random() < probability

    def some(self, things):
        return [thing for thing in things if self.chance(0.5)] or [self.random.choice(things)]

    def add(self, verb, *words):
        return self.model.add(Line(self.thread, verb, words))

    # ---- words ----

    def seed(self):
        return self.random.randrange(0, 1000, self.seed_step)

    def slot(self, size=0):
        return self.random.choice([slot for slot, memory in self.model.memory.items() if slot >= self.first_slot and memory.size >= size] or [0])

    def count(self):
        most = self.model.memory[self.slot()].size // 4
        return self.random.choice((most, most // 2, self.random.randint(1, most), self.random.randint(1, 8)))

    def address(self, size, alignment=4):
        slot = self.slot(size)
        last = max(self.model.memory[slot].size - size, 0)
        return Address(slot, self.random.choice((0, last, self.random.randint(0, last))) // alignment * alignment)

    def pointers(self, count):
        self.tables.append((self.address(16, 8), count))
        return self.tables[-1][0], self.address(4 * count), self.address(4 * count)

    def words_by_verb(self):
        """For each verb a function that draws its words."""
        choice, at = self.random.choice, self.address
        stream, count, event = choice(self.streams), self.count(), self.random.randrange(EVENTS)
        copying, size, side = choice((stream, stream, NO_STREAM)), 4 * count, self.random.randint(1, 6)
        width, height = self.random.randint(1, max(size // 8, 1)), self.random.randint(1, 4)
        pitch, other_pitch = (width + choice((0, 1, width)) for _ in range(2))
        groups = {
            "sync meet": lambda: (),
            "sync_stream poll_stream swap_variables": lambda: (stream,),
            "record wait_event": lambda: (stream, event),
            "sync_event poll_event destroy_event": lambda: (event,),
            "elapsed": lambda: (event, self.random.randrange(EVENTS)),
            "free free_pinned free_ordinary unregister": lambda: (Address(self.slot()),),
            "free_async": lambda: (stream, Address(self.slot())),
            "register": lambda: (Address(slot := self.slot()), self.model.memory[slot].size),
            "write": lambda: (at(size), count, self.seed()),
            "read fetch": lambda: (at(size), size),
            "copy": lambda: (copying, at(size), at(size), size),
            "copy_rows": lambda: (copying, at(height * pitch, 1), at(height * other_pitch, 1), width, height, pitch, other_pitch),
            "fill": lambda: (copying, at(height * pitch, 1), choice((0, 0, 64, 255)), width, height, pitch),
            "draw": lambda: (stream, at(size), count, self.seed()),
            "mix gather": lambda: (stream, at(size), at(size), count),
            "histogram": lambda: (stream, at(4 * BINS), at(size), count),
            "total asum_to_host asum_to_device": lambda: (stream, at(4), at(size), count),
            "write_pointers": lambda: self.pointers(count),
            "point": lambda: (stream, *self.pointers(count)),
            "follow": lambda: (stream, *choice(self.tables[-4:])),
            "print": lambda: (stream, at(4)),
            "function callback": lambda: (stream, at(size), count, self.seed(), choice((0, 300, 3000))),
            "scal asum reverse reduce": lambda: (stream, at(size), count),
            "gemm": lambda: (stream, at(4 * side * side), at(4 * side * side), side),
        }
        return {verb: draw for verbs, draw in groups.items() for verb in verbs.split()}

    # ---- lines ----

    def allocate(self):
        kind, count = self.random.choice(self.kinds), self.random.choice(self.sizes)
        at, size = Address(self.random.randrange(VARIABLE_SLOTS, SLOTS)), 4 * count + self.random.choice((0, 0, 0, 3))
        if not self.add("ordinary" if kind == "registered" else kind, at, size):
            return
        if kind == "registered":
            self.add("register", at, size)
        if kind == "ordinary" or (kind != "device" and self.chance(0.5)):
            self.add("write", at, count, self.seed())
        else:
            self.add("draw", self.random.choice(self.streams), at, count, self.seed())

    def copy_table(self):
        (table, count), to = self.tables[-1], self.address(16, 8)
        if self.add("copy", self.random.choice(self.streams), to, table, 16):
            self.tables.append((to, count))

    def add_any(self, verb):
        return any(self.add(verb, *self.words_by_verb()[verb]()) for _ in range(TRIES))

    def add_lines(self, verbs, count):
        for _ in range(count):
            self.thread = self.random.choice(self.threads)
            verb = self.random.choice(verbs)
            if self.chance(0.08) or len(self.model.memory) < VARIABLE_SLOTS + 2:
                self.allocate()
            elif self.chance(0.005):
                self.add("meet")
                self.add("reset")
                self.add("meet")
            elif self.add_any(verb) and verb in ("point", "write_pointers"):
                if self.chance(0.5):
                    self.copy_table()
                if self.chance(0.5):
                    self.add_any("follow")

    def show_memory(self):
        self.add("meet")
        self.add("sync")
        for slot, memory in self.model.memory.items():
            for run in re.finditer(NUMBER + b"+", memory.states if slot >= self.first_slot else b""):
                self.add("read" if memory.kind in ON_HOST else "fetch", Address(slot, run.start()), len(run[0]))

    def generate(self):
        self.thread = self.threads[0]
        verbs = self.some(list(self.words_by_verb()))
        verbs = [*(self.some(verbs) if self.chance(0.5) else verbs), "read", "read", "write", "copy"]
        if any(verb.endswith("_event") for verb in verbs):
            verbs.append("record")
        if len(self.threads) > 1:
            verbs.append("meet")
        if self.chance(0.03):
            self.add("crowd")
        self.add_lines(verbs, self.random.randint(10, 80))
        self.show_memory()
        self.add_lines(verbs, self.random.randint(0, 6))  # they may be in flight at the exit
        if self.chance(0.4):
            self.add("exit", self.random.choice((0, 0, 3)), self.random.randint(0, 1))
            self.threads = [self.thread]
            self.add_lines(verbs, self.random.randint(0, 8))
        return self.model.program()


def generate(seed):
    return Generator(seed).generate()
