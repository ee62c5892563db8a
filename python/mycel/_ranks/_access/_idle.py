"""The idle limit of a job that was started for interactive use. Its hosts report the signs of use (_activity.py).

    in use --no sign for the limit, less the notice--> warned --no sign for the notice--> ended
       ^-------------------- any sign ----------------------'

The limit of --idle or of a host's owner is *firm*. The default one holds only while another job waits for the place.
"""
import enum
import math

NOTICE_SECONDS = 600
MAX_LOOK_SECONDS, LOOKS = 10.0, 12  # A peer reads its GPUs as often. A short limit has at least so many looks.


class Step(enum.Enum):
    NONE = enum.auto()
    WARN = enum.auto()
    END = enum.auto()


def describe_seconds(seconds: float) -> str:
    for unit, size in (("h", 3600), ("min", 60)):
        if seconds >= size and not round(seconds) % size:
            return f"{round(seconds) // size} {unit}"
    return f"{seconds:.0f} s"


class IdleClock:
    """Pure. All times are seconds of one clock. `limit` is the one that holds now, which may be infinite."""

    def __init__(self, firm_limit: float, now: float, awaited_limit: float = math.inf) -> None:
        self.limit = self.firm_limit = firm_limit
        self.least_limit, self.last_use = min(firm_limit, awaited_limit), now
        self.look_seconds = min(MAX_LOOK_SECONDS, self.least_limit / LOOKS)
        self._warned: float | None = None

    @property
    def notice(self) -> float:
        return min(NOTICE_SECONDS, self.limit / 2)

    def step(self, is_active: bool, now: float, is_awaited: bool = False) -> Step:
        """Takes a look's result. The end comes a whole notice after the warning, even if a drop has delayed that."""
        self.limit = self.least_limit if is_awaited else self.firm_limit
        if is_active:
            self.last_use, self._warned = now, None
        elif now < self.last_use + self.limit - self.notice:
            self._warned = None
        elif self._warned is not None:
            return Step.END if now >= self._warned + self.notice else Step.NONE
        else:
            self._warned = now
            return Step.WARN
        return Step.NONE
