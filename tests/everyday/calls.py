"""Python's calls on a member's sandbox, and groups: everyday functions that look at files, programs and variables without needing the caller's."""
import concurrent.futures
import glob
import inspect
import linecache
import mimetypes
import os
import pathlib
import pkgutil
import platform
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import traceback
import uuid
import warnings
import zoneinfo

import numpy as np
from checks import check

import mycel


def square(x):
    return x * x


def finds_a_program():
    return shutil.which("sh") is not None, shutil.which("no-such-program")


def finds_a_shell(_):
    return shutil.which("sh") is not None


def runs_a_program():
    return subprocess.run(["echo", "two", "words"], capture_output=True, text=True, check=True).stdout


def starts_python():
    return subprocess.check_output([sys.executable, "-c", "print(6 * 7)"], text=True)


def uses_a_temporary_folder():
    with tempfile.TemporaryDirectory() as folder:
        os.makedirs(f"{folder}/a/b")
        pathlib.Path(folder, "a/b/c").write_text("text")
        return [os.path.basename(path) for path in glob.glob(f"{folder}/a/*/*")]


def uses_a_scratch_folder():
    os.makedirs("scratch/inner", exist_ok=True)
    np.save("scratch/inner/a.npy", [1, 2])
    found = os.listdir("scratch/inner"), np.load("scratch/inner/a.npy").tolist()
    shutil.rmtree("scratch")
    return found


def asks_about_the_system():
    return (platform.system(), bool(platform.platform()), mimetypes.guess_type("a.png")[0], len(str(uuid.uuid1())), str(zoneinfo.ZoneInfo("UTC")),
            ssl.create_default_context().check_hostname)


def lists_modules():
    return "json" in {module.name for module in pkgutil.iter_modules()}


def reports_an_error():
    try:
        return 1 / 0
    except ZeroDivisionError:
        warnings.formatwarning("a warning", UserWarning, __file__, 1)
        return traceback.format_exc().splitlines()[-1], inspect.stack()[0].function


def prints_its_stack():
    """As loggers and debuggers do, which show a source line if there is one."""
    return isinstance(linecache.getline(inspect.currentframe().f_code.co_filename, 1), str)


def reads_defaults():
    return os.environ.get("NO_SUCH_VARIABLE", "default"), os.getenv("NO_SUCH_VARIABLE"), os.environ.get("NO_SUCH_VARIABLE", 3)


def on_member(function):
    return next(mesh.map(lambda _: function(), [0], here=0))


def in_executor():
    with mesh.executor() as pool:
        first = pool.submit(square, 3)
        futures = [pool.submit(square, first), *pool.submit_all([(square, (4,), {})]), *pool.submit_all(calls=[(square, (5,), {})])]
        return sorted(future.result() for future in concurrent.futures.as_completed(futures))


def raised():
    try:
        return next(mesh.map(int, ["x"], here=0))
    except ValueError as error:
        return str(error)


def in_group():
    with mesh.group("everyday", ranks=1) as team:
        return team.sum([1, 2]), team.mean(np.array([0.5])).tolist(), team.gather("rose"), team.broadcast({"a": 1})


def command(*words):
    subprocess.run(["mycel", *words, "-q"], stdout=sys.stderr, check=True)


with socket.socket() as free:
    free.bind(("127.0.0.1", 0))
    port = free.getsockname()[1]
command("init", "everyday", "--name", "anna", "--listen", f"127.0.0.1:{port}")
command("up", "--no-lan", "--cpus", "1", "--lend", "tasks", "--detach")
try:
    os.mkdir("data")
    pathlib.Path("data/callers.txt").write_text("the caller's")
    shutil.copy("/bin/sh", "data")
    path = f"{os.path.abspath('data')}:/usr/bin:/bin"
    mesh = mycel.connect()
    check("a map", lambda: list(mesh.map(square, range(4))))
    check("a map on members", lambda: list(mesh.map(pow, [2, 3], [3, 2], here=0)))
    check("arrays", lambda: [one.tolist() for one in mesh.map(np.cumsum, np.eye(2), here=0)])
    check("an executor", in_executor)
    check("an exception", raised)
    check("a given variable", lambda: list(mesh.map(os.getenv, ["MODE"], here=0, env={"MODE": "fast"})))
    for call in (finds_a_program, runs_a_program, starts_python, uses_a_temporary_folder, uses_a_scratch_folder,
                 asks_about_the_system, lists_modules, reports_an_error, prints_its_stack, reads_defaults):
        check(f"a call that {call.__name__.replace('_', ' ')}", lambda call=call: on_member(call))
    check("a program that the caller has in another folder", lambda: next(mesh.map(finds_a_shell, [0], here=0, env={"PATH": path})))
    check("a group", in_group)
    mesh.close()
finally:
    command("down")
