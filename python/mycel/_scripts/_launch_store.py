"""Stored folders of a started script, and their lists. They have drafts' names until the peer keeps them for a run
(node/task/scripts/script_objects.c)."""
import concurrent.futures
import io
import os
import pathlib
import secrets
import shutil
import struct
from collections.abc import Mapping
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from mycel._mesh import Mesh

FILE, PROGRAM, FOLDER = range(3)
Source = pathlib.Path | bytes


def _draft_name() -> str:
    return f"script-draft-{secrets.token_hex(8)}"


def _slice(data: bytes) -> bytes:
    return struct.pack("<I", len(data)) + data


def _kind_and_size(source: Source | None) -> tuple[int, int]:
    if isinstance(source, pathlib.Path):
        return PROGRAM if source.stat().st_mode & 0o100 else FILE, source.stat().st_size
    return (FOLDER, 0) if source is None else (FILE, len(source))


def _write(pipe: int, sources: list[Source | None]) -> None:
    with open(pipe, "wb") as stream:
        for source in sources:
            if isinstance(source, pathlib.Path):
                with source.open("rb") as file:
                    shutil.copyfileobj(file, stream)
            elif source:
                stream.write(source)


def put_folder(mesh: "Mesh", files: Mapping[pathlib.Path, Source]) -> str:
    """Stores the files as one stream (node/sandbox/pack.h), and returns its hash. A model may be too large for a copy in /tmp."""
    entries: dict[bytes, Source | None] = {bytes(folder): None for place in files for folder in place.parents[:-1]}
    entries |= {bytes(place): source for place, source in files.items()}
    listed = {name: _kind_and_size(entries[name]) for name in sorted(entries)}
    head = b"mycel folder v1\n" + struct.pack("<I", len(listed)) + b"".join(struct.pack("<BQ", *one) + _slice(name) for name, one in listed.items())
    size = len(head) + sum(size for _, size in listed.values())
    reading, writing = os.pipe()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        written = pool.submit(_write, writing, [head, *(entries[name] for name in listed)])
        try:
            answer = mesh.command("store_put", file=reading, name=_draft_name(), copies=1, what="folder", bytes=size)
        finally:
            os.close(reading)
            if not isinstance(written.exception(), BrokenPipeError):
                written.result()  # an unreadable file explains the peer's error
    return str(answer["object"])


def put_list(mesh: "Mesh", folders: dict[str, str]) -> str:
    """Stores the folders' names and hashes (node/task/inputs.h), and returns that list's hash."""
    entries = b"".join(struct.pack("<BQ", FOLDER, 0) + bytes.fromhex(found) + _slice(name.encode()) for name, found in folders.items())
    return mesh.put(_draft_name(), struct.pack("<BI", 1, len(folders)) + entries + struct.pack("<I", 0), copies=1)


def get_first_folder(mesh: "Mesh", listed: str) -> dict[str, bytes]:
    """The files of the first folder in a list that this peer has stored."""
    stream = io.BytesIO(mesh.get(struct.unpack_from("<BIBQ32s", mesh.get(listed))[-1].hex()))
    stream.readline()
    sizes = {}
    for _ in range(*struct.unpack("<I", stream.read(4))):
        _, size, length = struct.unpack("<BQI", stream.read(13))
        sizes[os.fsdecode(stream.read(length))] = size
    return {name: stream.read(size) for name, size in sizes.items()}
