"""A progress bar for long maps: a line of the terminal, or an output of the notebook's cell.

The thread that waits for results draws it. In a terminal it is erased before each result, so that your loop's own lines stay whole.
"""
import concurrent.futures
import logging
import contextlib
import os
import sys
import time
from collections.abc import Callable
from typing import Any

AFTER_SECONDS = 2.0  # a shorter map shows none
EVERY_SECONDS = 0.2
WIDTH = 24
_drawn = False  # the terminal's last line is a bar


def erase() -> None:
    """Call it before printing. Any thread."""
    global _drawn  # noqa: PLW0603
    if _drawn:
        _drawn = False
        _write("\r\x1b[K")


def _write(text: str) -> None:
    with contextlib.suppress(OSError, ValueError):
        sys.stderr.write(text)
        sys.stderr.flush()


def _clock(seconds: float) -> str:
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes // 60}:{minutes % 60:02}:{rest:02}" if minutes >= 60 else f"{minutes}:{rest:02}"


def _in_notebook() -> bool:
    shell = getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)()
    return getattr(shell, "kernel", None) is not None


class Bar:
    def __init__(self, total: int, after: float) -> None:
        self._total, self._began, self._after = total, time.monotonic(), after
        self._notebook = _in_notebook()
        self._output: Any = None  # the notebook's
        self._shown_at = 0.0

    @classmethod
    def of(cls, total: int, wanted: bool | None) -> "Bar | None":
        """`wanted` None: if somebody watches."""
        watched = _in_notebook() or (sys.stderr is not None and sys.stderr.isatty() and os.environ.get("TERM") != "dumb")
        return cls(total, 0 if wanted else AFTER_SECONDS) if total and (wanted or (watched and wanted is None)) else None

    def _words(self, done: int) -> str:
        seconds = time.monotonic() - self._began
        left = f", {_clock(seconds / done * (self._total - done))} left" if 0 < done < self._total else ""
        return f"{done:,} of {self._total:,} calls, {_clock(seconds)}{left}"

    def _line(self, done: int) -> str:
        return f"[{'#' * (WIDTH * done // self._total):<{WIDTH}}] {self._words(done)}"

    def _show(self, done: int) -> None:
        global _drawn  # noqa: PLW0603
        self._shown_at = time.monotonic()
        if not self._notebook:
            columns = 80
            with contextlib.suppress(OSError, ValueError):
                columns = os.get_terminal_size(sys.stderr.fileno()).columns or columns
            _write(f"\r{self._line(done)[:columns - 1]}\x1b[K")
            _drawn = True
            return
        from IPython.display import display  # type: ignore[import-not-found, unused-ignore]
        bundle = {"text/plain": self._line(done), "text/html": f'<progress value="{done}" max="{self._total}"></progress> {self._words(done)}'}
        if self._output is None:
            self._output = display(bundle, raw=True, display_id=True)
        else:
            self._output.update(bundle, raw=True)

    def wait(self, future: "concurrent.futures.Future[Any]", done: Callable[[], int]) -> None:
        """Until the future is done."""
        while not future.done():
            now = time.monotonic()
            if now >= self._began + self._after and (now >= self._shown_at + EVERY_SECONDS or not (self._notebook or _drawn)):
                self._show(done())
            with contextlib.suppress(concurrent.futures.TimeoutError, concurrent.futures.CancelledError):
                future.exception(EVERY_SECONDS)
        erase()

    def close(self, done: int) -> None:
        erase()
        if self._output is not None:
            self._show(done)


class Warnings:
    """Warnings about calls, each once for a function, and in place of the bar. Any thread."""

    def __init__(self) -> None:
        self._given: dict[tuple[str, str], object] = {}

    def warn(self, pace: str, what: str, why: str = "") -> None:
        if self._given.setdefault((pace.rpartition("*")[0], what), own := object()) is own:
            erase()
            logging.getLogger("mycel").warning("%s", f"{what}: {why}" if why else what)
