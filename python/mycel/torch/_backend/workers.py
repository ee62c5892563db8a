"""Threads that run a process group's calls, and their end.

A rank that ends in order finishes its calls first, since other ranks wait for them. A rank that ends by Ctrl-C or an exception cancels them:
it waits for nobody, and the other ranks get an error. ThreadPoolExecutor can't do that, as Python always waits for its threads.
"""

from __future__ import annotations

import atexit
import queue
import sys
import threading
from collections.abc import Callable


class Workers:
    """One thread for each key, which runs calls in their order. `cancel` ends the waits of the calls that are running."""

    def __init__(self, cancel: Callable[[], None]) -> None:
        self._cancel = cancel
        self._lock = threading.RLock()  # A signal's handler may use the group while its thread holds this.
        self._threads: dict[str, tuple[threading.Thread, queue.SimpleQueue[Callable[[], None] | None]]] = {}
        self._abandoned: set[threading.Event] = set()  # ends of calls whose wait was interrupted or timed out
        self._closed = False
        self._runs_in_caller = False
        atexit.register(self._exit)

    def submit(self, key: str, call: Callable[[], None]) -> None:
        """Queues a call for this key's thread, which starts at its first call. `call` must raise nothing."""
        if self._runs_in_caller:
            call()
            return
        with self._lock:
            if self._closed:
                raise RuntimeError("this process group was destroyed")
            if key not in self._threads:
                calls: queue.SimpleQueue[Callable[[], None] | None] = queue.SimpleQueue()
                thread = threading.Thread(target=self._serve, args=(calls,), name=f"mycel {key}", daemon=True)
                self._threads[key] = thread, calls
                thread.start()
            _, calls = self._threads[key]
            calls.put(call)

    @staticmethod
    def _serve(calls: queue.SimpleQueue[Callable[[], None] | None]) -> None:
        while call := calls.get():
            call()
            del call  # and its tensors

    def wait(self, done: threading.Event, timeout: float | None) -> bool:
        """Waits for the end of a call. False: the time is over."""
        try:
            return done.wait(timeout)
        finally:
            if not done.is_set():
                with self._lock:
                    self._abandoned = {end for end in self._abandoned if not end.is_set()} | {done}

    def close(self, cancel: bool = False) -> None:
        """Ends the threads, after their calls have ended or were cancelled."""
        with self._lock:
            self._closed = True
            threads = [thread for thread, _ in self._threads.values() if thread is not threading.current_thread()]
            for _, calls in self._threads.values():
                calls.put(None)
            is_interrupted = isinstance(sys.exc_info()[1], KeyboardInterrupt)
            has_abandoned_call = not all(end.is_set() for end in self._abandoned)
            cancel = cancel or is_interrupted or has_abandoned_call
        atexit.unregister(self._exit)
        for thread in threads:
            while thread.is_alive():  # each call that was submitted begins, and is cancelled
                if cancel:
                    self._cancel()
                thread.join(0.05)

    def _exit(self) -> None:
        """Ends the threads at Python's exit. Collectives of the script's later exit handlers run in their caller."""
        has_failed = hasattr(sys, "last_value")  # Python sets it for an exception that nobody caught
        self.close(cancel=has_failed)
        self._runs_in_caller = not has_failed
