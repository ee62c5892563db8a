"""Seeded file operations, which all ranks compute, and of which each performs its share in the working folder.

Every rank also performs all of them in a folder of its own on its own disk, and compares the two after each barrier.
"""
import mmap
import os
import pathlib
import random
import shutil
import tempfile


def write(path, mode, data, offset):
    with open(path, mode) as file:
        if mode == "r+b":
            file.seek(offset)
        file.write(data)


def write_mapped(path, data):
    with open(path, "w+b") as file:
        file.truncate(len(data) + 1)
        with mmap.mmap(file.fileno(), 0) as pages:
            pages[1:] = data


def draw(dice):
    """An operation, as a function of its area's path."""
    one, other = (dice.choice(["", "", "d/", "e/", "d/e/"]) + dice.choice("abc") for _ in range(2))
    folder, further = (dice.choice(["d", "e", "d/e"]) for _ in range(2))
    data, number = dice.randbytes(dice.choice([0, 7, 7, 5000, 300_000])), dice.randrange(64)
    mode = dice.choice(["wb", "wb", "xb", "ab", "r+b"])
    return dice.choice([
        *[lambda top: write(top / one, mode, data, number)] * 5,
        lambda top: write_mapped(top / one, data),
        lambda top: os.makedirs(top / folder),
        lambda top: os.makedirs(top / folder),
        lambda top: os.replace(top / one, top / other),
        lambda top: os.rename(top / folder, top / further),
        lambda top: os.remove(top / one),
        lambda top: shutil.rmtree(top / folder),
        lambda top: shutil.copy2(top / one, top / other),
        lambda top: os.truncate(top / one, number),
        lambda top: os.chmod(top / one, 0o600 | number),
        lambda top: os.symlink(other, top / one),
    ])


def outcome(operation, top):
    try:
        operation(top)
    except OSError as error:
        return error.errno
    return 0


def describe(top):
    found = {}
    for entry in os.scandir(top):
        if entry.is_symlink():
            found[entry.name] = os.readlink(entry)
        elif entry.is_dir():
            found[entry.name] = describe(entry)
        else:
            found[entry.name] = entry.stat().st_mode, entry.stat().st_size, hash(pathlib.Path(entry).read_bytes())
    return found


def run(seed, rounds, rank, size, barrier, gather):
    dice, shared = random.Random(seed), pathlib.Path(f"seed-{seed}")
    with tempfile.TemporaryDirectory() as folder:
        twin = pathlib.Path(folder)
        for top in (shared, twin):
            for area in range(size):
                os.makedirs(top / str(area), exist_ok=True)
        for number in range(rounds):
            for _ in range(10 * size):
                operation, area = draw(dice), dice.randrange(size)
                expected = outcome(operation, twin / str(area))
                if (area + number) % size == rank:
                    found = outcome(operation, shared / str(area))
                    assert found == expected, (seed, number, operation.__code__.co_firstlineno, found, expected)
            barrier()
            assert describe(shared) == describe(twin), (seed, number, describe(shared), describe(twin))
            assert len(set(gather(repr(list(os.walk(shared))).encode()))) == 1, "the listings' order"
