"""The idle limit of a job that was started for interactive use. Its hosts report the signs of use (_activity.py).

    in use --no sign for the limit, less the notice--> warned --no sign for the notice--> ended
       ^-------------------- any sign ----------------------'
"""
import enum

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
    """Pure. All times are seconds of one clock."""

    def __init__(self, limit: float, now: float) -> None:
        self.limit, self.last_use = limit, now
        self.notice = min(NOTICE_SECONDS, limit / 2)
        self.look_seconds = min(MAX_LOOK_SECONDS, limit / LOOKS)
        self._warned: float | None = None

    def step(self, is_active: bool, now: float) -> Step:
        """Takes a look's result. The end comes a whole notice after the warning, even if a drop has delayed that."""
        if is_active:
            self.last_use, self._warned = now, None
        elif self._warned is not None:
            return Step.END if now >= self._warned + self.notice else Step.NONE
        elif now >= self.last_use + self.limit - self.notice:
            self._warned = now
            return Step.WARN
        return Step.NONE
