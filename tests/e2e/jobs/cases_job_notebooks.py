"""JupyterLab and TensorBoard in a job on a lender behind NAT, seen in a real browser on the starter."""
import contextlib
import json
import os
import pathlib
import shlex
import subprocess

from harness import ROOT, Skipped, World, case, equal, expect, until
from support.gpu_hosts import GpuHost
from support.shells import Desk
from support.views import browser

COVERS = ("python/mycel/_ranks", "tools/job")
MAIN_CASES = ()
LONG_CASES = ("a_notebook_and_a_curve_reach_the_browser",)
PACKAGES = pathlib.Path(ROOT, ".cache/notebooks")
# It fills 1,000 bytes of the GPU with 7, and adds them up.
CELL = """
import ctypes as c, os
driver, context, memory = c.CDLL(os.path.abspath("libcuda.so")), c.c_void_p(), c.c_void_p()
stream, copy, size = c.c_void_p(), c.create_string_buffer(1000), c.c_size_t(1000)
errors = [driver.cuInit(0), driver.cuDevicePrimaryCtxRetain(c.byref(context), 0), driver.cuCtxSetCurrent(context),
          driver.cuStreamCreate(c.byref(stream), 1), driver.cuMemAlloc_v2(c.byref(memory), size),
          driver.cuMemsetD8Async(memory, 7, size, stream), driver.cuMemcpyDtoHAsync_v2(copy, memory, size, stream),
          driver.cuStreamSynchronize(stream)]
print("sum", sum(copy.raw), "errors", sum(errors), "card", bool(os.environ["CUDA_VISIBLE_DEVICES"]))
"""
ANSWER = "sum 7000 errors 0 card True"
# It writes a point of the curve for each line of its input.
TRAINER = """
    import sys
    from tensorboard.summary import Writer
    writer = Writer("runs/first")
    for step, line in enumerate(sys.stdin):
        writer.add_scalar("loss", float(line), step)
        writer.flush()
"""
CONTROL, SHIFT = 2, 8  # the protocol's modifiers


def make_environment(desk: Desk) -> None:
    """Makes the project's .venv, and activates it."""
    environment = desk.project / ".venv"
    subprocess.run([f"{ROOT}/.venv/bin/python", "-m", "venv", "--without-pip", environment], check=True)
    site, = environment.glob("lib/*/site-packages")
    subprocess.run(["cp", "-aT", PACKAGES, site], check=True)
    for name in ("share", "etc"):
        (site / name).rename(environment / name)
    desk.variables |= {"PATH": f"{environment}/bin:{desk.variables['PATH']}", "VIRTUAL_ENV": str(environment)}


def open_browser(desk: Desk) -> browser.Browser:
    """A port admits only the job's user, so the browser runs as that user."""
    program = browser.find()
    if not program:
        raise Skipped("NO CHROMIUM HERE: ./run-tests installs chromium-headless-shell where Debian has it")
    words = desk.as_user(f'exec {program} "$@"')
    wrapper = desk.world.file("bin/browser", f'#!/bin/sh\nHOME={desk.home} exec {shlex.join(words)} browser "$@"\n')
    os.chmod(wrapper, 0o755)
    page = browser.Browser(wrapper, str(desk.home / "browser"))
    page.look(1200, 700)
    return page


def press(page: browser.Browser, modifiers: int, key: str, code: int) -> None:
    for kind in ("rawKeyDown", "keyUp"):
        page.call("Input.dispatchKeyEvent", type=kind, modifiers=modifiers, key=key, windowsVirtualKeyCode=code)


def run_and_save_a_cell(desk: Desk, page: browser.Browser, address: str) -> None:
    page.open(f"{address}/lab/tree/work.ipynb?token=secret")
    page.wait("document.querySelector('#jp-main-statusbar')?.innerText.includes('(ipykernel) | Idle')")
    page.click(".jp-Cell .cm-content")
    page.call("Input.insertText", text=CELL)
    press(page, SHIFT, "Enter", 13)
    page.wait("document.querySelector('.jp-OutputArea-output')?.innerText")
    equal(page.value("document.querySelector('.jp-OutputArea-output').innerText").strip(), ANSWER, "the cell's output")
    press(page, CONTROL, "s", ord("S"))
    notebook = desk.project / "work.ipynb"
    until(lambda: notebook.exists() and ANSWER in notebook.read_text(), "the saved notebook is in the starter's folder")


def watch_a_curve(desk: Desk, page: browser.Browser, job: str) -> None:
    desk.write("train.py", TRAINER)
    trainer = desk.spawn(f"mycel job shell {job} -- python train.py")
    board = "python -m tensorboard.main --logdir runs --port 6006 --load_fast false --reload_interval 1"
    desk.spawn(f"mycel job shell {job} -- {board}")
    desk.spawn(f"mycel job port {job} 6006")
    until(lambda: not desk.try_line("python -c \"import urllib.request as r; r.urlopen('http://localhost:6006')\"")
          .returncode, "TensorBoard answers", every=1)

    def shows(loss: str) -> bool:
        page.open("http://localhost:6006")
        with contextlib.suppress(OSError):  # also a timeout
            page.wait(f"document.querySelector('scalar-card')?.innerText.includes('{loss}')", guard=20)
            return True
        return False

    for losses in (("3.5", "2.75"), ("2.25", "1.625")):
        trainer.stdin.write("".join(f"{loss}\n" for loss in losses).encode())
        trainer.stdin.flush()
        until(lambda losses=losses: shows(losses[-1]), "the curve's card has the last loss")
    expect(trainer.poll() is None, "the training still runs")


@case
def a_notebook_and_a_curve_reach_the_browser(world: World) -> None:
    """A cell uses the fake GPU, and the saved notebook comes home. A curve grows while its job runs."""
    desk = Desk(world)
    gpus = GpuHost(world, "ben", "nvidia", 1)
    make_environment(desk)
    subprocess.run(["cp", gpus.variables["MYCEL_CUDA_LIBRARY"], desk.project / "libcuda.so"], check=True)
    cell = {"cell_type": "code", "id": "first", "metadata": {}, "source": "", "outputs": [], "execution_count": None}
    kernel = {"name": "python3", "display_name": "Python 3", "language": "python"}
    desk.write("work.ipynb", json.dumps({"cells": [cell], "metadata": {"kernelspec": kernel}, "nbformat": 4,
                                         "nbformat_minor": 5}))
    with desk.start_behind_nat("--gpus", "nvidia:0", "--lend-gpu", env=gpus.variables):
        until(lambda: not desk.try_line("mycel job run --trust ben --host ben --gpus 1 --dry-run -- true").returncode,
              "ben lends its GPU")
        job = desk.detach("python -m jupyterlab --no-browser --IdentityProvider.token=secret", "--gpus 1 --port 8888")
        address = desk.await_log(job, r"(?s)port 8888 is at (\S+).*is running at")[1]
        with contextlib.closing(open_browser(desk)) as page:
            run_and_save_a_cell(desk, page, address)
            watch_a_curve(desk, page, job)
        desk.run(f"mycel job cancel {job}; mycel job wait {job}", 130)
