"""The mesh from Python: members, messages, stored objects and functions on other machines.

    import mycel
    mesh = mycel.connect()                        # this machine's peer: 'mycel up --detach' starts it
    for member in mesh.members():
        print(member.name, "up" if member.alive else "away")

    mesh.publish("garden/soil", {"moisture": 0.31})
    for message in mesh.subscribe("garden/*"):
        print(message.member.name, message.value)

    mesh.member("pump").request("water", {"litres": 2}, timeout=10)
    best = min(mesh.map(energy, range(10_000)))   # on every machine that lends itself to tasks
    total = mesh.group("flowers", min_ranks=2).sum([1, 2, 3])     # with programs on other machines

`with mycel.local(4) as mesh:` starts a mesh on this machine instead, for a first try.

`help(mycel.Mesh)` explains each of these. Errors are exceptions that say what to do; all are a `mycel.Error`. Ctrl-C ends any
wait. You may use a mesh from several threads, and in forked processes.
"""
from mycel import _version
from mycel._errors import (
    Cancelled,
    Error,
    LimitReached,
    MemberLost,
    Mismatch,
    NoPeer,
    NotFinite,
    NotFound,
    Refused,
    Restarted,
    SumOverflow,
    TimedOut,
    Unreachable,
    Unsupported,
    UsageError,
)
from mycel._kernels import Array, FSum, Grid, Hits, InOut, Kernel, KernelError, KernelResults, Max, Min, Out, Shared, Sum, kernel
from mycel._local import local
from mycel._mesh import Member, Mesh, connect
from mycel._messages import Message, Subscription
from mycel._steps import Collection
from mycel._tasks import TaskError
from mycel.group import Group, GroupInfo, Reduced

__all__ = [
    "Array", "Cancelled", "Collection", "Error", "FSum", "Grid", "Group", "GroupInfo", "Hits", "InOut", "Kernel", "KernelError", "KernelResults",
    "LimitReached", "Max", "Member", "MemberLost", "Mesh", "Message", "Min", "Mismatch", "NoPeer", "NotFinite", "NotFound", "Out",
    "Reduced", "Refused", "Restarted", "Shared", "Subscription", "Sum", "SumOverflow", "TaskError", "TimedOut", "Unreachable",
    "Unsupported", "UsageError", "connect", "kernel", "local",
]
__version__ = _version.read()
