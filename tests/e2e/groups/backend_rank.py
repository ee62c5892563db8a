"""One rank of the PyTorch backend without PyTorch: `backend_rank.py WHAT FOLDER RANK SIZE`. It prints what it saw, as JSON.

The backend's link and workers need no PyTorch; their package's __init__ does, and is left out. FOLDER stands in for PyTorch's store.
"""
import contextlib
import json
import math
import os
import pathlib
import signal
import struct
import sys
import threading
import time
import types
from array import array
from typing import Any

import mycel

sys.modules["mycel.torch"] = types.ModuleType("mycel.torch")
sys.modules["mycel.torch"].__path__ = [os.path.join(mycel.__path__[0], "torch")]
sys.modules["torch"], sys.modules["torch.distributed"] = types.ModuleType("torch"), types.SimpleNamespace(Store=object)  # MeshStore's base

from mycel.torch._backend import link, store, workers  # noqa: E402

WHAT, FOLDER, RANK, SIZE = sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4])


class Store:
    def set(self, key: str, value: str) -> None:
        pathlib.Path(FOLDER, f"{key}.new").write_text(value)
        os.rename(f"{FOLDER}/{key}.new", f"{FOLDER}/{key}")

    def get(self, key: str) -> bytes:
        while not os.path.exists(f"{FOLDER}/{key}"):
            time.sleep(0.02)
        return pathlib.Path(FOLDER, key).read_bytes()

    def check(self, keys: list[str]) -> bool:
        return all(os.path.exists(f"{FOLDER}/{key}") for key in keys)


def reduced(own: link.MeshLink, numbers: list[float], op: str = "sum") -> list[float]:
    vector = array("f", numbers)
    own.all_reduce(memoryview(vector).cast("B"), "float32", op)
    return list(vector)


def sums() -> Any:
    own = link.open_link(Store(), RANK, SIZE, 600)
    seen: dict[str, Any] = {
        "small": reduced(own, [2.0 ** 30, 2.0 ** -20, RANK]),
        "infinite": reduced(own, [-math.inf if RANK else 1, 1]),
        "largest": [str(x) for x in reduced(own, [math.nan, RANK], "max")],
        "long": reduced(own, [2.0 ** 30] + [2.0 ** -20] * 20000)[1],
    }
    try:
        reduced(own, [1], ("sum", "mean")[RANK])
    except mycel.Mismatch:
        seen["differing"] = "Mismatch"
    return seen


def asks() -> Any:
    """FOLDER is the group's name, and RANK the one that the script asks for."""
    try:
        group = link.open_rendezvous(f"mycel://{FOLDER}?ranks={SIZE}&rank={RANK}&world_size={SIZE}&trust=p1,p2")
        rank = group.rank
        group.all_gather()
    except ValueError as error:
        return str(error)
    except mycel.MemberLost:
        return "MemberLost"
    return rank


def trusts() -> int | str:
    """FOLDER is the group's name. The address names nobody."""
    try:
        return len(link.open_rendezvous(f"mycel://{FOLDER}?ranks={SIZE}").all_gather())
    except (mycel.Refused, mycel.MemberLost) as error:
        return str(error)


def meets() -> int | str:
    """Rank 1 knows the group's name, but doesn't write to the store."""
    try:
        if RANK == 0:
            return link.open_link(Store(), RANK, SIZE, 600).size
        return len(mycel.connect().group(Store().get("group").decode(), SIZE, rank=RANK).all_gather())
    except (mycel.Refused, mycel.MemberLost) as error:
        return str(error)


def receives() -> Any:
    """Rank 1 sends once a member without a rank has tried to send in its place, and to set a key of the store."""
    keys = next(store.rendezvous(f"mycel://keys?ranks={SIZE}&rank={RANK}"))[0]
    own = link.open_link(keys, RANK, SIZE, 600)
    if RANK == 1:
        Store().get("tried")
        own.send(0, 7, memoryview(b"from rank 1"))
    else:
        Store().set("ready", keys.get("group").decode())
    got = [own.receive(1, 7, 600)[1].decode(), keys.check(["forged"])] if RANK == 0 else None
    own.all_gather(b"")
    return got


def poses() -> Any:
    group = Store().get("ready").decode()
    for topic, data in ((f"torch/{group}/0", struct.pack("<IqB", 1, 7, 0) + b"forged"), ("torch/keys/store", b'{"do": "set", "key": "forged"}')):
        with contextlib.suppress(mycel.TimedOut):
            mycel.connect().request("p1", topic, data, timeout=1)
    Store().set("tried", "")


def ends() -> Any:
    """Rank 0 begins a sum, and ends as the file `how` says; rank 1 calls its part once the file `go` is there."""
    own = link.open_link(Store(), RANK, SIZE, 600)
    if RANK == 1:
        Store().get("go")
        try:
            return reduced(own, [10])
        except mycel.MemberLost:
            return "MemberLost"
    threads, done, how = workers.Workers(own.cancel), threading.Event(), Store().get("how").decode()

    def call() -> None:
        with contextlib.suppress(mycel.Error):
            reduced(own, [1])
        done.set()

    signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job begins with it ignored
    threads.submit("collectives", call)
    if how == "raises":
        raise RuntimeError("the script's own")
    if how == "gives up":
        threads.wait(done, 0.01)
    if how in ("waits", "destroys"):
        try:
            Store().set("waiting", "")
            threads.wait(done, None)
        finally:
            if how == "destroys":
                threads.close()
    Store().set("waiting", "")


print(json.dumps(globals()[WHAT]()), flush=True)
