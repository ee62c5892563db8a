"""A lender's log of the paths in the home that its job has looked for in vain (node/sandbox/home_overlay.h)."""
import contextlib
import os

LOG, MAX_LOG_BYTES = "/tmp/mycel-missed", 1 << 20


def is_logged() -> bool:
    """Tells whether this sandbox has the home overlay."""
    return os.path.exists(LOG)


def read(offset: int) -> dict[str, object]:
    """Returns the paths from that offset on, the next offset, and whether the log has every miss so far."""
    paths: list[bytes] = []
    with contextlib.suppress(OSError), open(LOG, "rb") as log:
        log.seek(offset)
        *paths, _unfinished = log.read(2 * MAX_LOG_BYTES).split(b"\0")
    offset += sum(len(path) + 1 for path in paths)
    return {"missed": list(map(os.fsdecode, paths)), "offset": offset,
            "is_complete": is_logged() and offset < MAX_LOG_BYTES}
