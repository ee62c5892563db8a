"""Serial model of a program: it runs the lines one after the other, and refuses each whose result CUDA wouldn't define.

A method do_VERB has the meaning of that verb of interpreter.cu. It makes all its checks before it changes memory.
"""
import struct
import zlib
from array import array
from typing import NamedTuple

from ordering import InvalidError, Ordering, require

SLOTS, EVENTS, BINS, VARIABLE_BYTES, NO_STREAM = 12, 3, 8, 256, -1
VARIABLE_SLOTS = 2
ON_HOST = {"ordinary", "registered", "pinned", "managed"}
ON_DEVICE = {"device", "registered", "pinned", "managed"}
ANYWHERE = ON_HOST | ON_DEVICE
UNSET, NUMBER, POINTER = b"\0", b"\1", b"\2"  # the state of a byte
WORD = 2**32 - 1
EXACT = 2**24  # sums of whole floats are exact up to here
BITS = array("I", (i * 2654435761 & WORD for i in range(2**16)))
SMALL_FLOATS = array("f", (1 + (x >> 29) for x in BITS))


class Address(NamedTuple):
    slot: int
    offset: int = 0

    def __str__(self):
        return f"m{self.slot}+{self.offset}"


class Line(NamedTuple):
    thread: int
    verb: str
    words: tuple = ()

    def __str__(self):
        return " ".join((f"t{self.thread}", self.verb, *map(str, self.words)))

    @staticmethod
    def parse(text):
        thread, verb, *words = text.split()
        return Line(int(thread[1:]), verb, tuple(Address(*map(int, w[1:].split("+"))) if w[0] == "m" else int(w) for w in words))


class Program(NamedTuple):
    lines: list
    results: dict  # by the line's number: its value, and whether a thread waits for it, so that it must be printed
    status: int

    def __str__(self):
        return "".join(f"{line}\n" for line in self.lines)

    def difference(self, status, output):
        """Between a run and the model; or None."""
        if status != self.status:
            return f"the status is {status}, not {self.status}"
        printed = {int(number): int(value) for number, value in map(str.split, output.splitlines())}
        for number, (value, is_due) in self.results.items():
            if (is_due or number in printed) and printed.get(number) != value:
                return f"line {number} gives {printed.get(number)}, not {value}"
        return None if len(printed) == len(output.splitlines()) else "a line has run twice"

    def followed_by(self, other):
        """Both in one process: this one resets the device instead of exiting."""
        meet = Line(0, "meet")
        lines = [*(meet if line.verb == "exit" else line for line in self.lines), meet, Line(0, "reset"), meet]
        results = self.results | {len(lines) + number: result for number, result in other.results.items()}
        return Program(lines + other.lines, results, other.status)


class Memory:
    def __init__(self, kind, size, state=UNSET):
        self.kind, self.size = kind, size
        self.bytes, self.states = bytearray(size), bytearray(state * size)
        self.mapping = object()  # stored pointers are valid while it stays the same


class Range(NamedTuple):
    memory: Memory
    span: slice

    def get(self, state=NUMBER):
        require(self.memory.states[self.span] == state * (self.span.stop - self.span.start))
        return self.memory.bytes[self.span]

    def words(self):
        return array("I", self.get())

    def floats(self):
        numbers = array("f", self.get())
        require(all(0 < x < EXACT and x.is_integer() for x in set(numbers)))
        return numbers

    def put(self, data, state=NUMBER):
        self.memory.bytes[self.span] = bytes(data)
        self.memory.states[self.span] = state * (self.span.stop - self.span.start)


def pattern(seed, count):
    require(seed + count <= len(BITS))
    return (BITS if seed % 2 else SMALL_FLOATS)[seed:seed + count]


def exact(*numbers):
    require(max(numbers) < EXACT)
    return array("f", numbers)


class Model:
    def __init__(self, lines=()):
        self.lines, self.results, self.pointers = [], {}, []
        self.order = Ordering()
        self.status, self.exiting_thread = 0, None
        self.clear()
        for line in lines:
            self.add(line)

    def clear(self):
        self.memory = {0: Memory("device", VARIABLE_BYTES, NUMBER), 1: Memory("managed", VARIABLE_BYTES, NUMBER)}
        self.events, self.is_crowded = {}, False

    def add(self, line):
        """False: the line is invalid here, and has changed nothing."""
        saved = self.order.save()
        self.thread = line.thread
        self.call = self.order.step(self.order.known[line.thread])
        self.wait_for(self.call.done)
        try:
            require(self.exiting_thread in (None, line.thread))
            self.order.access(self.call, "device", line.verb == "reset")
            getattr(self, f"do_{line.verb}")(*line.words)
        except InvalidError:
            self.order.restore(saved)
            return False
        self.lines.append(line)
        return True

    def program(self):
        results = {number: (value, any(known & step.bit for known in self.order.known)) for number, (step, value) in self.results.items()}
        return Program(self.lines, results, self.status)

    def wait_for(self, steps):
        self.order.known[self.thread] |= steps

    def enqueue(self, stream, waits=False):
        work = self.order.enqueue(self.call, max(stream, 0))
        if waits:
            self.wait_for(work.done)
        return work

    def result(self, step, value):
        self.results[len(self.lines) + 1] = step, int(value)

    def find(self, at, kinds=ANYWHERE, changes=False):
        require(at.slot in self.memory and self.memory[at.slot].kind in kinds)
        self.order.access(self.call, ("slot", at.slot), changes)
        return self.memory[at.slot]

    def use(self, step, at, size, kinds=ON_DEVICE, writes=False):
        memory = self.find(at, kinds)
        require(0 < size <= memory.size - at.offset)
        self.order.access(step, memory, writes, at.offset, at.offset + size)
        return Range(memory, slice(at.offset, at.offset + size))

    def change(self, step, at, size, kinds=ON_DEVICE):
        return self.use(step, at, size, kinds, writes=True)

    # ---- allocations ----

    def allocate(self, kind, at, size):
        require(at.slot not in self.memory)
        self.order.access(self.call, ("slot", at.slot), True)
        self.memory[at.slot] = Memory(kind, size)

    def do_device(self, at, size):
        self.allocate("device", at, size)

    def do_pinned(self, at, size):
        self.allocate("pinned", at, size)

    def do_managed(self, at, size):
        self.allocate("managed", at, size)

    def do_ordinary(self, at, size):
        self.allocate("ordinary", at, size)

    def remap(self, step, at, kinds, new_kind=None):
        require(at.slot >= VARIABLE_SLOTS)
        memory = self.find(at, kinds, changes=True)
        self.order.access(step, memory, True, 0, memory.size)
        memory.kind, memory.mapping = new_kind, object()
        if not new_kind:
            del self.memory[at.slot]

    def do_register(self, at, size):
        require(at.slot in self.memory and self.memory[at.slot].size == size)
        self.remap(self.call, at, {"ordinary"}, "registered")

    def do_unregister(self, at):
        self.remap(self.do_sync(), at, {"registered"}, "ordinary")

    def do_free(self, at):
        self.remap(self.do_sync(), at, {"device", "managed"})

    def do_free_pinned(self, at):
        self.remap(self.do_sync(), at, {"pinned"})

    def do_free_ordinary(self, at):
        self.remap(self.call, at, {"ordinary"})

    def do_free_async(self, stream, at):
        self.remap(self.enqueue(stream), at, {"device"})

    def do_crowd(self):
        """So many allocations that later ones share slabs."""
        require(not self.is_crowded)
        self.is_crowded = True

    def do_reset(self):
        self.do_sync()
        self.clear()

    # ---- the host's accesses, and copies ----

    def do_write(self, at, count, seed):
        self.change(self.call, at, 4 * count, ON_HOST).put(pattern(seed, count))

    def store_pointers(self, table, *addresses):
        self.pointers += [(at, self.find(at, ON_DEVICE).mapping) for at in addresses]
        table.put(struct.pack("2Q", len(self.pointers) - 2, len(self.pointers) - 1), POINTER)

    def do_write_pointers(self, table, to, source):
        self.store_pointers(self.change(self.call, table, 16, ON_HOST), to, source)

    def do_read(self, at, size):
        self.result(self.call, zlib.crc32(self.use(self.call, at, size, ON_HOST).get()))

    def do_fetch(self, at, size):
        work = self.enqueue(0, waits=True)
        reader = self.call if self.find(at).kind == "ordinary" else work
        self.result(work, zlib.crc32(self.use(reader, at, size, ANYWHERE).get()))

    def do_copy(self, stream, to, source, size):
        self.do_copy_rows(stream, to, source, size, 1, size, size)

    def do_copy_rows(self, stream, to, source, width, height, to_pitch, pitch):
        """Ordinary memory is read and written before the call returns."""
        kinds = self.find(to).kind, self.find(source).kind
        work = self.enqueue(stream, waits=kinds[0] == "ordinary" or (stream == NO_STREAM and kinds != ("device", "device")))
        reader = self.call if kinds[1] == "ordinary" else work
        require(to.slot != source.slot or kinds[0] != "ordinary")
        rows = [(self.change(work, Address(to.slot, to.offset + row * to_pitch), width, ANYWHERE),
                 self.use(reader, Address(source.slot, source.offset + row * pitch), width, ANYWHERE)) for row in range(height)]
        for target, origin in rows:
            states = origin.memory.states[origin.span]
            keeps_pointers = (target.span.start | origin.span.start | width) % 8 == 0
            target.memory.bytes[target.span] = origin.memory.bytes[origin.span]
            target.memory.states[target.span] = states if keeps_pointers else states.replace(POINTER, UNSET)

    def do_fill(self, stream, to, byte, width, height, pitch):
        work = self.enqueue(stream, waits=stream == NO_STREAM and self.find(to).kind != "device")
        rows = [self.change(work, Address(to.slot, to.offset + row * pitch), width) for row in range(height)]
        for target in rows:
            target.put([byte] * width)

    # ---- launches and host functions ----

    def operands(self, stream, to, to_count, source, count):
        work = self.enqueue(stream)
        return self.change(work, to, 4 * to_count), self.use(work, source, 4 * count)

    def do_draw(self, stream, to, count, seed):
        self.change(self.enqueue(stream), to, 4 * count).put(pattern(seed, count))

    def do_mix(self, stream, to, source, count):
        target, origin = self.operands(stream, to, count, source, count)
        target.put(array("I", (3 * x + y & WORD for x, y in zip(target.words(), reversed(origin.words()), strict=True))))

    def do_gather(self, stream, to, source, count):
        target, origin = self.operands(stream, to, count, source, count)
        words = origin.words()
        target.put(array("I", (words[(x + i & WORD) % count] for i, x in enumerate(words))))

    def do_histogram(self, stream, to, source, count):
        target, origin = self.operands(stream, to, BINS, source, count)
        bins = target.words()
        for x in origin.words():
            bins[(x >> 21) % BINS] = bins[(x >> 21) % BINS] + 1 & WORD
        target.put(bins)

    def do_total(self, stream, to, source, count):
        target, origin = self.operands(stream, to, 1, source, count)
        target.put(exact(sum(target.floats() + origin.floats())))

    def do_point(self, stream, table, to, source):
        self.store_pointers(self.change(self.enqueue(stream), table, 16), to, source)

    def do_follow(self, stream, table, count):
        work = self.enqueue(stream)
        pointers = [self.pointers[index] for index in struct.unpack("2Q", self.use(work, table, 16).get(POINTER))]
        require(all(self.find(at).mapping is mapping for at, mapping in pointers))
        self.change(work, pointers[0][0], 4 * count).put(self.use(work, pointers[1][0], 4 * count).get())

    def do_swap_variables(self, stream):
        work = self.enqueue(stream)
        first, second = (self.change(work, Address(slot), VARIABLE_BYTES) for slot in range(VARIABLE_SLOTS))
        kept = first.get()
        first.put(second.get())
        second.put(kept)

    def do_print(self, stream, at):
        work = self.enqueue(stream)
        self.result(work, self.use(work, at, 4).words()[0])

    def do_function(self, stream, at, count, seed, _pause_us):
        work = self.enqueue(stream)
        target = self.change(work, at, 4 * count, ON_HOST)
        self.result(work, zlib.crc32(target.get()))
        target.put(pattern(seed, count))

    do_callback = do_function

    # ---- libraries: a call with a result for the host waits for its stream, as does each of Thrust ----

    def do_scal(self, stream, at, count):
        target = self.change(self.enqueue(stream), at, 4 * count)
        target.put(exact(*(2 * x for x in target.floats())))

    def do_gemm(self, stream, to, source, n):
        target, origin = self.operands(stream, to, n * n, source, n * n)
        a = origin.floats()
        target.put(exact(*(2 * sum(a[k * n + row] * a[column * n + k] for k in range(n)) for column in range(n) for row in range(n))))

    def do_asum(self, stream, at, count):
        work = self.enqueue(stream, waits=True)
        self.result(work, exact(sum(self.use(work, at, 4 * count).floats()))[0])

    def do_asum_to_host(self, stream, to, source, count):
        work = self.enqueue(stream, waits=True)
        self.change(work, to, 4, ON_HOST).put(exact(sum(self.use(work, source, 4 * count).floats())))

    def do_asum_to_device(self, stream, to, source, count):
        target, origin = self.operands(stream, to, 1, source, count)
        target.put(exact(sum(origin.floats())))

    def do_reverse(self, stream, at, count):
        require(count > 1)
        target = self.change(self.enqueue(stream, waits=True), at, 4 * count)
        target.put(target.words()[::-1])

    def do_reduce(self, stream, at, count):
        work = self.enqueue(stream, waits=True)
        self.result(work, sum(self.use(work, at, 4 * count).words()) & WORD)

    # ---- events and synchronisation ----

    def find_event(self, event, changes=False):
        require(event in self.events)
        self.order.access(self.call, ("event", event), changes)
        return self.events[event]

    def do_record(self, stream, event):
        self.order.access(self.call, ("event", event), True)
        self.events[event] = self.enqueue(stream)

    def do_wait_event(self, stream, event):
        self.order.enqueue(self.call, stream, self.find_event(event).done)

    def do_sync_event(self, event):
        self.wait_for(self.find_event(event).done)

    def do_elapsed(self, first, second):
        start, stop = self.find_event(first), self.find_event(second)
        require(start.bit & stop.done and stop.bit & self.call.past)
        self.result(self.call, True)

    def do_destroy_event(self, event):
        self.find_event(event, changes=True)
        del self.events[event]

    def do_sync_stream(self, stream):
        self.wait_for(self.order.queued_before(self.call, {stream}))

    def do_sync(self):
        end = self.order.step(self.call.done | self.order.queued_before(self.call))
        self.wait_for(end.done)
        return end

    do_poll_event, do_poll_stream = do_sync_event, do_sync_stream

    def do_meet(self):
        """All threads wait for each other."""
        self.order.meet()

    def do_exit(self, status, _has_early_handler):
        """The threads meet, and this one exits. The later lines run in a handler of atexit."""
        require(self.exiting_thread is None)
        self.order.meet()
        self.status, self.exiting_thread = status, self.thread
