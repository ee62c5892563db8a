"""The members' reports, as a script that was started by hand prints them. It also sends the packages once a member needs them."""
import contextlib
import pathlib
import textwrap
import threading
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from mycel._base import _secret_files
from mycel._base._errors import Error
from mycel._scripts import _launch_member, _launch_missed, _launch_modules
from mycel._scripts._launch import amount, say
from mycel._scripts._launch_pipes import MISSES, WARNS

if TYPE_CHECKING:
    from mycel._mesh import Mesh

EVERY_SECONDS = 2.0
LINE_MBIT = 20  # a home's upload, for the estimate
SUBJECTS_MOST = 100  # of one member's notes
LINES_MOST = 12  # of a failure


def _send_packages(mesh: "Mesh", run: str, members: list[str]) -> None:
    try:
        packages = _launch_modules.installed()
        size = sum(_launch_modules.sizes_of(packages).values())
        say(f"sending your Python and {len(packages)} packages to {', '.join(members)}: {amount(size)}, or {max(8 * size / LINE_MBIT / 60e6, 1):.0f} min "
            f"at {LINE_MBIT} Mbit/s. An owner avoids that by naming an environment once: mycel lend tasks --lend-python DIR")
        with mesh._second() as own:
            own.command("script_members", run=run, packages=_launch_modules.store(own, packages))
    except (Error, OSError) as error:
        say(f"your packages weren't sent: {error}")


def _read_warnings(peer: str, notes: str) -> dict[str, str]:
    return {line: f"warning about {peer}: {line.removeprefix(WARNS)}"
            for line in notes.splitlines() if line.startswith(WARNS)}


def _find_missed_files(member: dict[str, Any], revision: str) -> Iterator[str]:
    """Explains each file that the member's script has missed, although this one has read it."""
    for line in member.get("notes", "").splitlines():
        path = pathlib.Path(line.removeprefix(MISSES + revision))
        if line.startswith(f"{MISSES}{revision}/") and _launch_missed.was_read(path):
            is_withheld = any(map(_secret_files.is_name, path.parts))
            remedy = "send= leaves it out, so pass its settings as arguments" if is_withheld else "add it to send="
            yield f"{member['peer']} has looked in vain for {path}, which was read here: {remedy}"


def _news(member: dict[str, Any]) -> dict[str, str]:
    """Texts by their subjects. The peer has taken all control characters out."""
    news = _read_warnings(member["peer"], member.get("notes", ""))
    for line in member["lines"].splitlines():
        if line.startswith(_launch_member.STAYS_OUT) and member["state"] not in ("trains", "by_hand"):
            return {"state": f"{member['peer']} {line}"}
    if member["failures"] and member["lines"]:
        lines = textwrap.indent("\n".join(member["lines"].splitlines()[-LINES_MOST:]), "  | ")
        news["failure"] = f"the script has failed on {member['peer']}:\n{lines}\n  {member['advice'] or ''}".rstrip()
    is_retry = member["failures"] and member["state"] in ("waits", "fetches", "starts")
    is_unexplained = member["state"] in ("waits", "fetches") and ":" not in member["text"]
    is_brief = member["state"] == "silent" or is_retry or is_unexplained
    if not is_brief:
        has_device = member["device"] and member["state"] in ("trains", "by_hand")
        news["state"] = f"{member['peer']} {member['text']}" + (f" ({member['device']}; {member['versions']})" if has_device else "")
    return news


def _follow(mesh: "Mesh", run: str, revision: str | None, missed: list[str], device: str, versions: str) -> None:
    said: dict[str, dict[str, str]] = {}  # by member and subject
    is_sending = False
    with contextlib.suppress(Error), mesh._second() as own:  # until the run or the peer ends
        while True:
            answer = own.command("script_members", run=run, device=device, versions=versions)
            for member in answer["members"]:
                if revision is not None and not missed:
                    missed.extend(list(_find_missed_files(member, revision)))
                known = said.setdefault(member["id"], {"state": "", "failure": ""})
                for subject, text in _news(member).items():
                    if known.get(subject) != text and (subject in known or len(known) < SUBJECTS_MOST):
                        known[subject] = text
                        say(text)
            waiting = [member["peer"] for member in answer["members"] if member["state"] == "needs_packages"]
            if waiting and answer["takes_packages"] and not is_sending:
                is_sending = True
                threading.Thread(target=_send_packages, args=(mesh, run, waiting), name="mycel-packages", daemon=True).start()
            time.sleep(EVERY_SECONDS)


def watch(mesh: "Mesh", run: str, revision: str | None = None) -> list[str]:
    """Prints the members' devices, reasons and failures in the background. `run` is the run's id.

    The run's starter passes its script's `revision`, as in Command. The returned list then gets a sentence for each
    file that a member misses."""
    missed: list[str] = []
    arguments = (mesh, run, revision, missed, *_launch_member.describe())
    threading.Thread(target=_follow, args=arguments, name="mycel-members", daemon=True).start()
    return missed
