"""The happens-before relation of a program, by CUDA's rules for threads, streams and events.

A step is a call on the host, or its work on the device. Each step has a bit, so a set of steps is an integer.
"""
from typing import NamedTuple

THREADS, STREAMS = 3, 4
BLOCKING = {0, 1}  # the default stream, and the one that synchronises with it


class InvalidError(Exception):
    """CUDA wouldn't define the result of this line."""


def require(condition):
    if not condition:
        raise InvalidError


class Step(NamedTuple):
    bit: int
    past: int  # the steps that end before it begins

    @property
    def done(self):
        return self.past | self.bit


class Access(NamedTuple):
    begin: int
    end: int
    writes: bool
    bit: int


class Ordering:
    def __init__(self):
        self.known = [0] * THREADS  # the steps that each thread has seen end
        self.queued = []  # (stream, the call's bit, its work)
        self.accesses = {}
        self.next_bit = 1

    def step(self, past):
        self.next_bit <<= 1
        return Step(self.next_bit, past)

    def queued_before(self, call, streams=range(STREAMS)):
        """The work of those streams whose calls surely came before this one."""
        steps = 0
        for stream, bit, work in self.queued:
            if stream in streams and bit & call.past:
                steps |= work.done
        return steps

    def enqueue(self, call, stream, behind=0):
        work = self.step(call.done | behind | self.queued_before(call, BLOCKING if stream in BLOCKING else {stream}))
        self.queued.append((stream, call.bit, work))
        return work

    def access(self, step, thing, writes, begin=0, end=1):
        """Refuses a race, also one between two operands of the same step."""
        earlier = self.accesses.get(thing, ())
        for other in earlier:
            conflicts = (writes or other.writes) and other.begin < end and begin < other.end
            require(not conflicts or other.bit & step.past)
        self.accesses[thing] = (*earlier, Access(begin, end, writes, step.bit))

    def meet(self):
        steps = 0
        for known in self.known:
            steps |= known
        self.known = [steps] * THREADS

    def save(self):
        return list(self.known), list(self.queued), dict(self.accesses)

    def restore(self, saved):
        self.known, self.queued, self.accesses = saved
