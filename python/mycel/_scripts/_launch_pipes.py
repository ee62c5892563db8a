"""The pipes between a started script and its peer: the answers and notes of node/task/scripts/scripts.h."""
import contextlib
import itertools
import os
import socket
import struct
import threading
import time

FRAME_HEAD = struct.Struct("<IB")  # core/warm_frames.h
LAST_FRAME, NOTE_FRAME = 1, 2
MAX_TEXT, MAX_NOTE = 255, 1023  # bytes
PAGE_SECONDS = 5.0  # The starter asks more often.
MISSES, WARNS = "misses ", "warns "  # begin the lines of a note


def _cut(text: str, size: int) -> bytes:
    return text.replace("\n", " ").encode(errors="replace")[:size]


class Pipes:
    """`folder` has the worker's pipes."""

    def __init__(self, folder: str) -> None:
        self._folder = folder
        self._memory: socket.socket | None = None
        self._pages = [b""]

    def _write(self, kind: int, data: bytes) -> None:
        """A frame is shorter than PIPE_BUF, so those of threads and of a loader's workers don't mix."""
        with open(f"{self._folder}/answers", "wb", buffering=0) as answers:
            answers.write(FRAME_HEAD.pack(len(data), kind) + data)

    def answer(self, *lines: str) -> socket.socket:
        """Answers the open call, and waits for the channel that comes with the next one."""
        if not self._memory:
            self._memory = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
            with contextlib.ExitStack() as stack:
                stack.callback(os.chdir, os.getcwd())
                os.chdir(self._folder)  # its path may be too long for a socket's address
                self._memory.connect("memory")
        with open(f"{self._folder}/calls", "rb") as calls:
            calls.read(FRAME_HEAD.size)
        self._write(LAST_FRAME, b"\n".join(_cut(line, MAX_TEXT) for line in lines))
        channel = socket.socket(fileno=socket.recv_fds(self._memory, 1, 1)[1][0])
        channel.set_inheritable(False)
        channel.setblocking(True)
        return channel

    def note(self, text: str) -> None:
        """Adds a line for the starter. The peer keeps one page of them, so several pages take turns."""
        line = _cut(text, MAX_NOTE - 1) + b"\n"
        if len(self._pages[-1] + line) > MAX_NOTE:
            if len(self._pages) == 1:
                threading.Thread(target=self._turn_pages, name="mycel-notes", daemon=True).start()
            self._pages.append(b"")
        self._pages[-1] += line
        self._write(NOTE_FRAME, self._pages[-1])

    def _turn_pages(self) -> None:
        for turn in itertools.count():
            time.sleep(PAGE_SECONDS)
            self._write(NOTE_FRAME, self._pages[turn % len(self._pages)])
