"""The scheduler of ./run-tests: the order of steps, and their lanes. It is pure, and knows no clock.

A step is pending, then running, then ended. A preparation (a build, a download) is pending only while a step needs it.

Invariants:
  1. A step begins only when all that it needs has passed.
  2. A lane holds no more steps than its width, and steps of one group never run at the same time.
  3. Only downloads run beside a step of the lane ALONE.
  4. A part begins when all steps of the earlier parts have ended, so its downloads change nothing under them.
  5. Every test runs exactly once, unless a step that it needs has failed.
"""
import dataclasses
import enum
from collections.abc import Callable, Iterable, Iterator

CASES_AT_ONCE = 3


class Part(enum.IntEnum):
    """The parts of the tests, in the order in which they run."""
    QUICK = enum.auto()
    MAIN = enum.auto()
    GATE = enum.auto()
    DEEP = enum.auto()
    FULL = enum.auto()
    PREPARATION = enum.auto()  # It runs in the part of the first step that needs it.


class Lane(enum.Enum):
    PEERS = enum.auto()  # Real peers, which wait more than they compute.
    CORE = enum.auto()  # One busy core, at the lowest priority: peers that get no time take each other for dead.
    ALONE = enum.auto()  # The whole machine.
    FETCH = enum.auto()  # Downloads, one at a time, since they share .venv.


@dataclasses.dataclass(frozen=True)
class Step:
    """A command with a time limit. Its name is SUITE or SUITE/TEST, and tests/skips.txt goes by the suite."""
    name: str
    part: Part
    lane: Lane
    limit_minutes: float
    command: str = ""
    needs: tuple[str, ...] = ()
    # In place of a command: lists the tests that replace this step, once its needs have passed.
    expand: Callable[["Step"], Iterable["Step"]] | None = None
    may_be_empty: bool = False  # of that list
    # A pattern for the files NAME.count and NAME.log that the command leaves. Without one, it counts as one test.
    counts: str = ""
    group: str = ""

    @property
    def suite(self) -> str:
        return self.name.partition("/")[0]


class Schedule:
    """Steps begin in the order of their table. Only the tests that `is_chosen` accepts will run."""

    def __init__(self, steps: Iterable[Step], cores: int, is_chosen: Callable[[Step], bool] = lambda _: True) -> None:
        self.cores, self.is_chosen = cores, is_chosen
        self.steps = [step for step in steps if step.part == Part.PREPARATION or step.expand or is_chosen(step)]
        self.builds = {step.name for step in self.steps if step.part == Part.PREPARATION and step.lane == Lane.ALONE}
        self.running: dict[str, Step] = {}
        self.has_passed: dict[str, bool] = {}
        self.pending: list[Step] = []
        self._plan()

    def _is_ready(self, step: Step) -> bool:
        return all(self.has_passed.get(name) for name in step.needs)

    def _expanded(self) -> Iterator[Step]:
        for step in self.steps:
            if step.expand and self._is_ready(step):
                tests = list(step.expand(dataclasses.replace(step, expand=None)))
                assert tests or step.may_be_empty, f"the step {step.name} has no tests"
                yield from filter(self.is_chosen, tests)
            else:
                yield step

    def _plan(self) -> None:
        """Orders the pending steps, each after the preparations that it needs."""
        self.steps = list(self._expanded())
        by_name = {step.name: step for step in self.steps}
        assert len(by_name) == len(self.steps), "two steps have one name"
        planned: dict[str, Step] = {}

        def add(step: Step, test: Step) -> None:
            if step.name in planned or step.name in self.running or step.name in self.has_passed:
                return
            for name in step.needs:
                add(by_name[name], test)
            planned[step.name] = dataclasses.replace(step, part=test.part)

        for step in sorted(self.steps, key=lambda step: step.part):
            if step.part != Part.PREPARATION:
                add(step, step)
        self.pending = list(planned.values())

    def _has_room(self, step: Step, peers_follow: bool) -> bool:
        lanes = [other.lane for other in self.running.values()]
        if step.lane == Lane.FETCH:
            return Lane.FETCH not in lanes
        if Lane.ALONE in lanes or (step.group and any(other.group == step.group for other in self.running.values())):
            return False
        if step.lane == Lane.ALONE:
            return set(lanes) <= {Lane.FETCH}
        if step.lane == Lane.PEERS:
            return lanes.count(Lane.PEERS) < CASES_AT_ONCE
        # Peers give way to work that fills all cores, so one stays free for them.
        cores = self.cores - 1 if peers_follow or Lane.PEERS in lanes else self.cores
        return lanes.count(Lane.CORE) < max(cores, 1)

    def _possible(self) -> list[Step]:
        """The pending steps of the earliest part whose needs can still pass."""
        hopeless = {name for name, has_passed in self.has_passed.items() if not has_passed}
        possible = []
        for step in self.pending:
            if hopeless.intersection(step.needs):
                hopeless.add(step.name)
            else:
                possible.append(step)
        part = min((step.part for step in [*self.running.values(), *possible]), default=None)
        return [step for step in possible if step.part == part]

    def begin_next(self) -> Step | None:
        """The step to start now, if any."""
        ready = [step for step in self._possible() if self._is_ready(step)]
        # Builds go before tests, since all lanes would have to drain for each one that came in their midst.
        ready.sort(key=lambda step: (step.lane != Lane.FETCH, step.name not in self.builds))
        # A step that needs the machine takes its turn among the cases, and no later step begins while it waits.
        turn = next((step for step in ready if step.lane in (Lane.PEERS, Lane.ALONE)), None)
        if turn and turn.lane == Lane.ALONE:
            ready = [step for step in ready if step.lane == Lane.FETCH or step is turn]
        peers_follow = any(step.lane == Lane.PEERS for step in ready)
        for step in ready:
            if self._has_room(step, peers_follow):
                self.pending.remove(step)
                self.running[step.name] = step
                return step
        return None

    def end(self, step: Step, has_passed: bool) -> None:
        del self.running[step.name]
        self.has_passed[step.name] = has_passed
        if any(other.expand and self._is_ready(other) for other in self.pending):
            self._plan()

    def is_test(self, step: Step) -> bool:
        return any(other.name == step.name and other.part != Part.PREPARATION for other in self.steps)

    def has_failed_need(self) -> bool:
        return any(self.has_passed.get(name) is False for step in self.pending for name in step.needs)

    def left_out(self) -> list[Step]:
        return [step for step in self.pending if self.is_test(step)]
