"""The scheduler of ./run-tests: the order of steps, their lanes, and CI's deadline. It is pure: time is an argument.

A step is pending, then running, then ended. A preparation (a build, a download) is pending only while a step needs it.

Invariants:
  1. A step begins only when all that it needs has passed.
  2. A lane holds no more steps than its width, and steps of one group never run at the same time.
  3. Only downloads run beside a step of the lane ALONE.
  4. A part begins when all steps of the earlier parts have begun.
  5. The deadline binds the queue alone. Its steps that can't begin stay pending, and are reported as left out.
  6. The queue's next turn goes to the share that has used the least time for its size, however many tests it has.
     A build counts as time of the share that begins it. The test that it was begun for follows out of turn.
"""
import collections
import dataclasses
import enum
import hashlib
from collections.abc import Callable, Iterable, Iterator

LAST_START_S = 60 * 60
LAST_END_S = 80 * 60
CASES_AT_ONCE = 3
ALONE_ESTIMATE_S = 120  # A share must be so far behind before it takes the whole machine.


class Part(enum.IntEnum):
    """The parts of the tests, in the order in which they run."""
    QUICK = enum.auto()
    MAIN = enum.auto()
    GATE = enum.auto()
    QUEUE = enum.auto()
    FULL = enum.auto()
    PREPARATION = enum.auto()  # It runs in the part of the first step that needs it.


class Lane(enum.Enum):
    PEERS = enum.auto()  # Real peers, which wait more than they compute.
    CORE = enum.auto()  # One busy core, at the lowest priority: peers that get no time take each other for dead.
    ALONE = enum.auto()  # The whole machine.
    FETCH = enum.auto()  # Downloads, one at a time, since they share .venv.


# The part of the machine that a step keeps from the cases. The other lanes run beside them, and cost a share nothing.
LANE_COST = {Lane.ALONE: 1, Lane.PEERS: 1 / CASES_AT_ONCE, Lane.CORE: 0, Lane.FETCH: 0}


@dataclasses.dataclass(frozen=True)
class Share:
    """A part of the queue's time, for one suite or several. The others divide the time that it doesn't use."""
    name: str
    percent: int


OTHER_SUITES = Share("other suites", 10)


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
    # A pattern for the files NAME.count and NAME.log that the command leaves. Without one, it counts as one test.
    counts: str = ""
    # The beginnings of the paths of the test's sources.
    sources: tuple[str, ...] = ()
    group: str = ""
    share: Share = OTHER_SUITES

    @property
    def suite(self) -> str:
        return self.name.partition("/")[0]


class Schedule:
    """`edits` maps recently edited files to their times; only the tests that `is_chosen` accepts will run."""

    def __init__(self, steps: Iterable[Step], cores: int, commit: str, edits: dict[str, float],
                 is_chosen: Callable[[Step], bool] = lambda _: True) -> None:
        self.cores, self.commit, self.edits, self.is_chosen = cores, commit, edits, is_chosen
        self.steps = [step for step in steps if step.part == Part.PREPARATION or step.expand or is_chosen(step)]
        self.used_seconds: dict[Share, float] = collections.defaultdict(float)
        self.built_for: set[str] = set()  # The tests of the queue for which a build was begun.
        self.running: dict[str, Step] = {}
        self.has_passed: dict[str, bool] = {}
        self.pending: list[Step] = []
        self._plan()

    def _rank(self, step: Step) -> tuple[Part, float, bytes]:
        """Outside of the queue, the table's order holds."""
        if step.part != Part.QUEUE:
            return step.part, 0, b""
        edited = max((time for path, time in self.edits.items() if path.startswith(step.sources)), default=0)
        # Cases are listed at once, and then shuffled singly. Unit programs need minutes to build, so they await a turn.
        lists_cases = step.expand and step.lane == Lane.PEERS
        lot = b"" if lists_cases else hashlib.sha256(f"{self.commit} {step.name}".encode()).digest()
        return step.part, -edited, lot

    def _is_ready(self, step: Step) -> bool:
        return all(self.has_passed.get(name) for name in step.needs)

    def _expanded(self) -> Iterator[Step]:
        for step in self.steps:
            if step.expand and self._is_ready(step):
                tests = list(step.expand(dataclasses.replace(step, expand=None)))
                assert tests, f"the step {step.name} has no tests"
                yield from filter(self.is_chosen, tests)
            else:
                yield step

    def _plan(self) -> None:
        """Orders the pending steps, each after the preparations that it needs. Each share lists these for itself."""
        self.steps = list(self._expanded())
        by_name = {step.name: step for step in self.steps}
        assert len(by_name) == len(self.steps), "two steps have one name"
        planned: dict[tuple[str, Share], Step] = {}

        def add(step: Step, test: Step) -> None:
            if (step.name, test.share) in planned or step.name in self.running or step.name in self.has_passed:
                return
            for name in step.needs:
                add(by_name[name], test)
            planned[step.name, test.share] = dataclasses.replace(step, part=test.part, share=test.share)

        for step in sorted(self.steps, key=self._rank):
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

    def _possible(self, ci_seconds: float | None) -> list[Step]:
        """The pending steps of the earliest part that the deadline allows, and whose needs can still pass."""
        hopeless = {name for name, has_passed in self.has_passed.items() if not has_passed}
        possible = []
        for step in self.pending:
            is_late = ci_seconds is not None and step.part == Part.QUEUE and not fits(step, ci_seconds)
            if is_late or hopeless.intersection(step.needs):
                hopeless.add(step.name)
            else:
                possible.append(step)
        return [step for step in possible if step.part == possible[0].part]

    def _by_turn(self, ready: list[Step]) -> list[Step]:
        """The queue's steps in the order of invariant 6. Those of one share keep their order."""
        usage: dict[Share, float] = {}
        for step in ready:
            is_next_of_its_share = LANE_COST[step.lane] and step.share not in usage
            if is_next_of_its_share:
                estimate = ALONE_ESTIMATE_S if step.lane == Lane.ALONE else 0
                usage[step.share] = (self.used_seconds[step.share] + estimate) / step.share.percent
        return sorted(ready, key=lambda step: (step.name not in self.built_for, usage.get(step.share, 0)))

    def _begin(self, step: Step) -> None:
        self.pending = [other for other in self.pending if other.name != step.name]
        self.running[step.name] = step
        if step.part == Part.QUEUE and step.lane == Lane.ALONE:
            waiting = [test.name for test in self.pending if test.share == step.share and step.name in test.needs]
            self.built_for.update(waiting[:1])

    def begin_next(self, ci_seconds: float | None) -> Step | None:
        """The step to start now, if any. `ci_seconds` is the time since CI began, or None without a deadline."""
        ready = [step for step in self._possible(ci_seconds) if self._is_ready(step)]
        if ready and ready[0].part == Part.QUEUE:
            ready = self._by_turn(ready)
        ready.sort(key=lambda step: step.lane != Lane.FETCH)
        # A step that needs the machine takes its turn among the cases, and no later step begins while it waits.
        turn = next((step for step in ready if step.lane in (Lane.PEERS, Lane.ALONE)), None)
        if turn and turn.lane == Lane.ALONE:
            ready = [step for step in ready if step.lane == Lane.FETCH or step is turn]
        peers_follow = any(step.lane == Lane.PEERS for step in ready)
        for step in ready:
            if self._has_room(step, peers_follow):
                self._begin(step)
                return step
        return None

    def end(self, step: Step, has_passed: bool, seconds: float) -> None:
        if step.part == Part.QUEUE:
            self.used_seconds[step.share] += seconds * LANE_COST[step.lane]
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


def fits(step: Step, ci_seconds: float) -> bool:
    return ci_seconds < LAST_START_S and ci_seconds + 60 * step.limit_minutes <= LAST_END_S
