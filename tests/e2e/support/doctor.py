"""The findings of `mycel doctor`, and meshes and disks for it to examine."""
import contextlib
import os
import re
import subprocess

from harness import GUARD, Skipped, equal, expect, until


def lines(peer, **more):
    """doctor's lines, and that it came back with the exit status that they mean."""
    result = peer.run("doctor", "--json", status=None, **more)
    told = result.json
    fails = any(line["state"] == "fail" for line in told["checks"])
    equal(told["healthy"], not fails, "healthy")
    equal(result.status, 1 if fails else 0 if told["daemon"] else 3, f"exit status of {told['checks']}")
    for line in told["checks"]:
        equal(bool(line["trouble"]), line["state"] in ("warn", "fail"), f"a trouble where it warns or fails: {line}")
        expect(not line["trouble"] or line["cause"] and line["remedy"], f"no cause or remedy: {line}")
    return told["checks"]


def named(peer, trouble, *words, guard=GUARD, **more):
    """Until doctor names the trouble in a line that holds all `words`; that line."""
    seen = []

    def found():
        seen[:] = [line for line in lines(peer, **more) if line["trouble"]]
        return [line for line in seen if line["trouble"] == trouble and
                all(word in f"{line['peer']}: {line['cause']}; {line['remedy']}" for word in words)]

    return until(found, lambda: f"doctor names {trouble} with {words}: {seen}", guard=guard, every=0.2)[0]


def states(peer, **more):
    """Check -> its worst state."""
    order = ["skip", "pass", "warn", "fail"]
    worst = {}
    for line in lines(peer, **more):
        worst[line["check"]] = max(worst.get(line["check"], "skip"), line["state"], key=order.index)
    return worst


def plain(peer, trouble, **more):
    """As people see it: within 80 columns, the remedy in it. Times have gone on since the trouble was found, and a daemon that
    is silent for a second doesn't tell it."""
    def timeless(text):
        return re.sub(r"\d+ (s|min|h)\b", "a while", text)

    def told():
        text = peer.run("doctor", status=None, **more).out
        expect(all(len(line) <= 80 or " " not in line.strip() for line in text.splitlines()), f"wider than 80 columns:\n{text}")
        words = re.sub(r"mycel --home \S+", "mycel", timeless(" ".join(text.split())))
        return timeless(trouble["remedy"])[:40] in words and timeless(trouble["cause"])[:40] in words

    until(told, lambda: f"it is told: {trouble} in\n{peer.run('doctor', status=None, **more).out}")


def two(world):
    first = world.founder()
    second = world.member("p2", first)
    until(lambda: len(first.states()) == 2 and second.json("status", status=None)["peers_up"] == 1, "the two see each other")
    return first, second


def small_disk(world, name, size, kind="tmpfs"):
    """A file system of its own; skipped where none can be mounted."""
    folder = world.path(name)
    os.mkdir(folder, 0o700)
    if kind == "tmpfs":
        words = ["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", folder]
    else:
        image = world.path(f"{name}.img")
        with open(image, "wb") as file:
            file.truncate(size)
        if subprocess.run(["mkfs.ext4", "-q", "-m", "0", image], capture_output=True, check=False).returncode:
            raise Skipped("no mkfs.ext4 here")
        words = ["mount", "-o", "loop", image, folder]
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    if done.returncode:
        raise Skipped(f"no {kind} can be mounted here: {done.stderr.strip()}")
    world.mounts.append(folder)
    return folder


def fill(folder, leave):
    """Leaves so many bytes free, by room that is taken but not written where that can be; 0: fewer than a page."""
    with open(os.path.join(folder, "filler"), "wb", buffering=0) as file, contextlib.suppress(OSError):
        room = os.statvfs(folder)
        if leave:
            os.posix_fallocate(file.fileno(), 0, room.f_bavail * room.f_frsize - leave)
        while not leave:
            file.write(b"\0" * 65536)
    return os.path.join(folder, "filler")


def troubles(peer, env: dict[str, str]) -> list[str]:
    return [line["trouble"] for line in peer.json("doctor", status=None, env=env)["checks"] if line["check"] == "devices" and line.get("trouble")]
