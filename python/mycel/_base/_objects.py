"""Named objects of the store. Any member can give any name, and can share another member's: only a key tells whose an object is."""
from typing import TYPE_CHECKING, Any, NamedTuple

from mycel._base._errors import NotFound, UsageError

if TYPE_CHECKING:
    from mycel._mesh import Mesh


class Named(NamedTuple):
    """A name, the time when it was given, and its object's hash."""

    since: str
    name: str
    object: str


def named(mesh: "Mesh", prefix: str) -> list[Named]:
    """All members' names that begin with `prefix`, the latest last."""
    objects: list[dict[str, Any]] = []

    def keep(answer: dict[str, Any]) -> None:
        objects.extend(answer.get("objects", []))

    keep(mesh.command("store_ls", line=keep))
    return sorted(Named(name["since"] or "", name["name"], one["object"]) for one in objects for name in one["names"]
                  if name["name"].startswith(prefix))


def own(mesh: "Mesh", name: str) -> dict[str, Any] | None:
    """The object that this peer itself gave the name, as `store_show` describes it."""
    members = mesh.members()
    myself = members[0].id
    try:
        found = mesh.command("store_show", object=f"{myself}/{name}")
    except (NotFound, UsageError):
        return None
    return None if any(member.name == myself for member in members) else found  # A name would count before an id.


def own_names(mesh: "Mesh", prefix: str) -> list[str]:
    """This peer's names that begin with `prefix`, the latest last."""
    listed, myself = named(mesh, prefix), {}
    for name in {one.name for one in listed}:
        if found := own(mesh, name):
            myself[name] = found["object"]
    return list(dict.fromkeys(one.name for one in listed if myself.get(one.name) == one.object))
