"""A job's figures for the overview of trainings (node/task/ranks/figures.c), from its ranks' reports. Pure.

A rank *computes* while its GPU is busy, or none of its collectives is open. The rank that spends the least of its other
time in collectives waits for no other one, so that time counts as *sending* for all, and the rest of a rank's as
*waiting*.
"""
import collections
import dataclasses
import math
import statistics

from mycel._ranks._console import plain
from mycel._ranks._progress import Report
from mycel._ranks._survey import Host
from mycel._scripts._reports import MAX_NAME, MAX_STEP

KEPT_REPORTS = 16  # of each rank, one or two seconds apart
MAX_CURVES, MAX_POINTS = 12, 128  # as in node/overview/curves.h


def _bounded(step: float) -> int:
    return min(max(int(step), 0), MAX_STEP)


@dataclasses.dataclass
class Rank:
    member: str
    card: str
    step: int = 0
    waits: list[tuple[float, float]] = dataclasses.field(default_factory=list)  # seconds, and those in collectives
    steps: list[tuple[float, float]] = dataclasses.field(default_factory=list)  # seconds, and its own steps


def _slope(samples: list[tuple[float, float]]) -> float | None:
    if not samples or not samples[-1][0] > samples[0][0]:
        return None
    slope = (samples[-1][1] - samples[0][1]) / (samples[-1][0] - samples[0][0])
    return slope if 0 <= slope < MAX_STEP else None


class Figures:
    """It outlasts the job's attempts, so that its progress never falls."""

    def __init__(self) -> None:
        self.step = self._total = 0
        self._ranks: list[Rank] = []
        self._absent: list[dict[str, str]] = []
        self._points: dict[str, dict[int, dict[int, float]]] = {}  # that the peer lacks, by name, step and rank

    def begin(self, ranks: list[Rank], left_out: list[Host], spare: list[Host]) -> None:
        self._ranks = ranks
        reasons = [(host, "left out", host.why, host.remedy) for host in left_out]
        reasons += [(host, "spare", "is a spare host", "a larger --nnodes takes it") for host in spare]
        self._absent = [{"peer": host.name, "id": host.id, "why": why, "cause": f"it {cause}", "remedy": remedy}
                        for host, why, cause, remedy in reasons]

    def take_waits(self, rank: int, report: Report) -> None:
        own = self._ranks[rank]
        own.waits = [*own.waits, (float(report.seconds), float(report.waited_seconds))][-KEPT_REPORTS:]

    def take_steps(self, rank: int, step: int, total: int, taken: int, seconds: float) -> None:
        own = self._ranks[rank]
        own.step = _bounded(step)
        if taken and (not own.steps or taken != own.steps[-1][1]):
            own.steps = [*own.steps, (float(seconds), float(taken))][-KEPT_REPORTS:]
        if rank == 0:  # often only that one reports
            self.step, self._total = max(self.step, own.step), _bounded(total) or self._total

    def take_points(self, rank: int, points: list[tuple[str, int, float]]) -> None:
        for told, step, value in points:
            name = plain(told)[:MAX_NAME]
            if (name in self._points or len(self._points) < MAX_CURVES) and abs(value) < 1e300:
                by_step = self._points.setdefault(name, collections.defaultdict(dict))
                by_step[_bounded(step)][rank] = float(value)

    def pop_curves(self) -> list[dict[str, object]]:
        curves: list[dict[str, object]] = []
        for name, by_step in self._points.items():
            points = [(step, statistics.fmean(values.values())) for step, values in sorted(by_step.items())]
            curves.append({"name": name, "points": points[::-math.ceil(len(points) / MAX_POINTS)]})
        self._points = {}
        return curves

    def _describe_ranks(self) -> list[dict[str, object]]:
        shares = {number: min(share, 1) for number, rank in enumerate(self._ranks)
                  if (share := _slope(rank.waits)) is not None}
        slowest = min(shares, key=shares.__getitem__, default=0)
        rows = []
        for number, rank in enumerate(self._ranks):
            pace, computing = _slope(rank.steps), 1 - shares.get(number, 0)
            row: dict[str, object] = {"id": rank.member, "rank": number, "card": rank.card,
                                      "speed": pace / computing if pace and computing else None}
            if number in shares:
                row |= {"computing": computing, "sending": shares[slowest], "waiting": shares[number] - shares[slowest],
                        "slowest": number == slowest and len(shares) > 1}
            rows.append(row)
        return rows

    def describe(self) -> dict[str, object]:
        total, pace = self._total or None, _slope(self._ranks[0].steps)
        step = min(self.step, total or MAX_STEP)
        progress = {"steps": step, "total": total, "share": step / total if total else None,
                    "left_s": max(total - self._ranks[0].step, 0) / pace if total and pace else None}
        return {"rows": self._describe_ranks(), "absent": self._absent, "progress": progress if step or total else None}
