"""The starter's absolute paths on a member: links from the sandbox's private root into the mirror of the sent files."""
import contextlib
import os
import pathlib
from collections.abc import Sequence

PRIVATE_ROOT = "MYCEL_PRIVATE_ROOT"  # Members set it, unless they have no sandbox.
OWN_MOUNTS = ("/tmp", "/dev/shm", "/")


def _link(place: pathlib.Path, target: pathlib.Path, mounts: Sequence[str]) -> None:
    """No rename leaves its mount, so the link never lands in a lent folder."""
    mount = next(one for one in mounts if place.is_relative_to(one))
    draft = pathlib.Path(mount, f".mycel-link-{os.getpid()}")
    with contextlib.suppress(OSError):
        draft.symlink_to(target)
        try:
            draft.rename(place)
        finally:
            draft.unlink(missing_ok=True)


def _link_entries(folder: pathlib.Path, mirrored: pathlib.Path, mounts: Sequence[str]) -> None:
    for target in list(mirrored.iterdir()):
        place = folder / target.name
        if not os.path.lexists(place):
            _link(place, target, mounts)
        elif target.is_dir() and os.path.isdir(place) and not place.samefile(target):
            _link_entries(place, target, mounts)


def link_into_root(mirror: str, overlays: Sequence[str] = ()) -> None:
    """Gives all that the mirror has its path at the starter. The system's files and lent folders stay as they are."""
    if PRIVATE_ROOT in os.environ:
        _link_entries(pathlib.Path("/"), pathlib.Path(mirror), [*overlays, *OWN_MOUNTS])
