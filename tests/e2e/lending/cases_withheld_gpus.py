"""GPUs that a lender's settings keep out: `mycel lend` and the plan of `mycel torchrun` name the flag."""
import os
import shutil

from harness import Peer, World, case, equal, expect, until
from support import rank_jobs
from support.kernels.fake_gpus import FAKE, fake

COVERS = ("tools/lend.c", "node/compute/gpu_refusal.c", "node/task/scripts/script_cards.c", "node/job/offer.c")
MAIN_CASES = ()
DISPLAY = "it drives a display (mycel lend --lend-display)"
LEFT_OUT = "--gpus leaves it out"


def make_desktop(world: World) -> dict[str, str]:
    """Returns a peer's variables for two GPUs. Somebody is logged in at the display of the second."""
    fake()
    drm = "system/sys/class/drm"
    for folder in (f"{drm}/card0", f"{drm}/card0-DP-1", "system/sys/devices/0000:0b:00.0",
                   "system/run/systemd/sessions"):
        os.makedirs(world.path(folder))
    os.symlink("../../../devices/0000:0b:00.0", world.path(f"{drm}/card0/device"))
    world.file(f"{drm}/card0-DP-1/status", "connected\n")
    world.file(f"{drm}/card0-DP-1/dpms", "On\n")
    world.file("system/run/systemd/sessions/1", "ACTIVE=1\nCLASS=user\nTYPE=wayland\nREMOTE=0\n")
    driver = shutil.copy(FAKE, world.path("driver.so"))  # the peer's user may not be able to read the build's folder
    return {"MYCEL_SYSTEM": world.path("system"), "MYCEL_CUDA_LIBRARY": driver, "MYCEL_FAKE_DEVICES": "2"}


def withheld(peer: Peer) -> dict[str, str]:
    return {gpu["device"]: gpu["why"] for gpu in peer.json("lend")["withheld_gpus"]}


@case
def lend_and_the_plan_name_the_flag_for_a_withheld_gpu(world: World) -> None:
    """For one of two GPUs, and for both."""
    python = rank_jobs.stand_in(world)
    anna = world.founder("anna")
    ben = world.member("ben", anna, *rank_jobs.lends(python), "--gpus", "nvidia:0,nvidia:1", "--lend-gpu",
                       env=make_desktop(world))
    rank_jobs.await_mesh([anna, ben])
    rank_jobs.write(world, "train.py", "")
    until(lambda: withheld(ben) == {"nvidia:1": DISPLAY}, "the peer has seen the display")

    def plan() -> str:
        job = rank_jobs.Job(world, anna, python, "--trust", "ben", "--output", "out", "--dry-run", "train.py")
        return " ".join(job.ends().split())

    def check(flags: list[str], in_lend: str, in_plan: str) -> None:
        for shown in (ben.run("lend", *flags).out, ben.run("lend").out):
            expect(in_lend in shown, f"after {flags}, lend says: {shown}")
        # The lender makes no offer while it tries its sandbox, as it does after each change.
        until(lambda: in_plan in plan(), lambda: f"after {flags}, the plan says '{in_plan}': {plan()}")

    check(["--lend-gpu", "no"], "--lend-gpu", "ben lends no GPU (--lend-gpu)")
    check(["--lend-gpu"], DISPLAY, f"ben doesn't lend its GPU nvidia:1: {DISPLAY}")
    check(["--gpus", "nvidia:1"], DISPLAY, f"ben lends no GPU: {DISPLAY}")
    check(["--lend-display"], LEFT_OUT, f"ben doesn't lend its GPU nvidia:0: {LEFT_OUT}")
    check(["--gpus", "nvidia:0,nvidia:1"], "its GPU is lent, too", "ranks 0-1 on ben")
    equal(withheld(ben), {}, "the withheld GPUs")
