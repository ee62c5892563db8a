"""The files of a simulated user, and the model's ways to read and change them (spool_world.py)."""
import os
import re
import shutil
import stat

from spool_machines import HOST_NAME

SECRET = "hunter2"
KEY = f"mycel key v1\nseed = {SECRET * 7}\n#{' ' * 150}\n"
LINK = "-> "  # begins a link's version
# The paths that the user and the jobs change. Some are files at one time, and folders at another.
NAMES = ("project/a", "project/b", "project/log", "project/d", "project/d/x", "project/d/y", "project/d/e/z",
         "project/e", "project/e/x", "data/set", "data/f/g")
SECRETS = {"project/.env": SECRET, "project/token": SECRET, "project/.ssh/id": SECRET, "project/backup": KEY,
           "project/node/key": KEY, "project/node/charter": SECRET, "data/.netrc": SECRET,
           "project/.git/config": f'[remote "origin"]\n\turl = https://me:{SECRET}@example.org/r\n'}
FIXED = {"project/.git/HEAD": "ref: refs/heads/main\n", "project/env/lib": "read-only", "outside/file": SECRET,
         "outside/x": SECRET}
# A hostile spool host also writes these.
FORBIDDEN = (*SECRETS, *FIXED, "project/.git/hooks/pre-push", "project/sub/.git/config", "project/.env.local",
             "project/.aws/credentials", "project/env/new", "project/node/heirs", "outside/new", ".bashrc")
GUARDED = re.compile(r"(^|/)(\.git|\.env[^/]*|\.ssh|\.aws|\.netrc)(/|$)|^project/(env|node|token|backup|twin)(/|$)")
KEPT = re.compile(rf"project/mycel-kept-[0-9a-f]{{8}}(\.\d+)?/{HOST_NAME}/")


def read_versions(top, folders=("project", "data")):
    """Returns the version of each file and link, by its path below `top`."""
    versions, waiting = {}, [folder for folder in folders if os.path.isdir(f"{top}/{folder}")]
    while waiting:
        folder = waiting.pop()
        for entry in os.scandir(f"{top}/{folder}"):
            name = f"{folder}/{entry.name}"
            if GUARDED.search(name) or entry.name.startswith(".mycel-incoming-"):
                continue
            if entry.is_symlink():
                versions[name] = LINK + os.readlink(entry.path)
            elif entry.is_dir():
                waiting.append(name)
            else:
                versions[name] = read(entry.path)
    return versions


def read(path):
    try:
        descriptor = os.open(path, os.O_RDONLY)
    except (FileNotFoundError, NotADirectoryError):
        return ""
    try:
        return os.read(descriptor, 1 << 20).decode(errors="replace")
    finally:
        os.close(descriptor)


def read_states(top):
    """Returns what the mounts' server compares around a request, for each path below `top`."""
    paths = [f"{folder}/{name}" for folder, folders, files in os.walk(top) for name in (*folders, *files)]
    states = zip(paths, map(os.lstat, paths), strict=True)
    return {path[len(top) + 1:]: (one.st_ino, one.st_mode, not stat.S_ISDIR(one.st_mode) and one.st_mtime_ns)
            for path, one in states}


def remove(path):
    if os.path.isdir(path) and not os.path.islink(path):
        shutil.rmtree(path)
    elif os.path.lexists(path):
        os.remove(path)


def clear_way(top, name):
    """Makes real folders above a path, in the place of any file or link."""
    for part in name.split("/")[:-1]:
        top += f"/{part}"
        if os.path.islink(top) or not os.path.isdir(top):
            remove(top)
            os.mkdir(top)


def overlap(one, other):
    return f"{one}/".startswith(f"{other}/") or f"{other}/".startswith(f"{one}/")
