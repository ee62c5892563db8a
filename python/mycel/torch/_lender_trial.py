"""The trial of a lender for `mycel hw --test`: a throw-away peer starts this module as it would a member's script.

Outside of the sandbox, the module starts a run for each card, leaves all steps to the peer, and checks the result. Its
argument is JSON: the owner's settings, and the machine's `cards`. It prints as together_trial.py does.
"""
import contextlib
import ctypes
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator

import torch

import mycel
from mycel._base._program import program
from mycel._scripts import _launch_cards, _training
from mycel.torch import together_trial
from mycel.torch._backend.stream_trial import check_streams
from mycel.torch._ranks_trial import check_ranks
from mycel.torch._together.member import Connection

UNUSED = "unused: "  # begins the script's last line if PyTorch can't use its card
REFUSED_SECONDS = 60  # A peer also refuses while it tries its sandbox.
LOOK_SECONDS = 0.2
PR_SET_PDEATHSIG = 1


def _train_in_sandbox() -> None:
    has_card = bool(_launch_cards.given())
    if has_card and (cause := _launch_cards.explain_unusable()):
        sys.exit(UNUSED + cause)
    connection = Connection.open("trial", [], [])
    assert connection
    together_trial.Trial(connection, torch.device("cuda" if has_card else "cpu")).train()


@contextlib.contextmanager
def _start_lender(flags: list[str], home: str) -> Iterator[mycel.Mesh]:
    """The peer also ends if this process is killed. The folder of `home` is the caller's to remove."""
    inherited = ("MYCEL_FAKE_", "MYCEL_HIP_", "MYCEL_CUDA_", "MYCEL_SYSTEM")
    env = {name: text for name, text in os.environ.items() if name.startswith(inherited) or "MYCEL_" not in name}
    env["MYCEL_CONF"] = ""
    words = [program(), "--home", home, "--quiet"]
    subprocess.run([*words, "init", "trial", "--name", "trial"], env=env, check=True, stdout=subprocess.DEVNULL)
    words += ["up", "--listen", "127.0.0.1:0", "--no-lan", "--rest", "never", "--lend", "tasks", *flags]
    prctl = ctypes.CDLL(None).prctl
    with subprocess.Popen(words, env=env, stdout=subprocess.DEVNULL,
                          preexec_fn=lambda: prctl(PR_SET_PDEATHSIG, signal.SIGKILL)) as peer:  # noqa: PLW1509
        try:
            with _connect(peer, home) as mesh:
                yield mesh
        finally:
            peer.terminate()


def _connect(peer: "subprocess.Popen[bytes]", home: str) -> mycel.Mesh:
    while peer.poll() is None:
        with contextlib.suppress(mycel.NoPeer):
            return mycel.connect(home)
        time.sleep(LOOK_SECONDS)
    raise mycel.Error(f"the trial's peer ended with status {peer.returncode}")


def _await_run(mesh: mycel.Mesh, needs_card: bool) -> None:
    """Raises the script's failure, or the peer's reason not to start it."""
    hopeful_at = time.monotonic()
    while (run := _training.find(mesh, "trial")) and run["state"] != "done":
        time.sleep(LOOK_SECONDS)
        try:
            (own,) = mesh.command("script_members", run=run["run"])["members"]
        except mycel.Error:
            continue  # The run has just ended.
        if own["failures"]:
            *said, end = own["lines"].splitlines()
            errors = [line for line in said if line.startswith(UNUSED) or "Error: " in line] or said
            raise mycel.Error(errors[-1] if errors and "exit status 1 " in end else "; ".join([*said[-1:], end]))
        if own["state"] != "votes":
            hopeful_at = time.monotonic()
        if time.monotonic() > hopeful_at + REFUSED_SECONDS or (needs_card and "lends no GPU" in own["text"]):
            raise mycel.Error(f"the peer {own['text']}")


def _check_device(flags: list[str], device: str) -> None:
    cards = ["--gpus", "none"] if device == "cpu" else ["--gpus", device, "--lend-gpu", "--lend-display"]
    with _start_lender([*flags, *cards], os.path.abspath(device.replace(":", ""))) as mesh:
        together_trial.Trial(Connection("trial", [], [], mesh, None), torch.device("cpu")).leave()
        _await_run(mesh, device != "cpu")
        _, unexplained = together_trial.Trial(Connection("trial", None, [], mesh, None), torch.device("cpu")).train()
        for number in range(torch.cuda.device_count() if device != "cpu" else 0):
            check_streams(mesh, f"streams-{number}", torch.device("cuda", number))
    if not unexplained < together_trial.UNEXPLAINED_MOST:
        raise mycel.Error("the model didn't learn")


def _choose_cards(cards: list[str], gpus: str) -> list[str]:
    """`gpus` is the value of --gpus. A count may mean any of them."""
    return [card for card in cards if gpus == "all" or gpus.isdigit() or card in gpus.split(",")]


def main() -> None:
    lending = json.loads(sys.argv[1])
    flags = ["--lend-python", lending["lend_python"], "--lend-share", "100"]
    flags += [f"--lend-folder={folder.removesuffix(':rw')}" for folder in lending["lend_folders"]]
    trained: list[str] = []
    unused: list[str] = []

    def report(state: str, why: str | None) -> None:
        print(json.dumps({"state": state, "why": why, "version": torch.__version__, "devices": trained}), flush=True)

    report("failed", "the process crashed or hung")
    for device in _choose_cards(lending["cards"], lending["gpus"]) or ["cpu"]:
        try:
            _check_device(flags, device)
            trained.append(device)
        except Exception as error:
            if not str(error).startswith(UNUSED):
                report("failed", f"on {device}: {error}")
                return
            unused.append(f"{device} is unused, since {str(error).removeprefix(UNUSED)}")
    try:
        if trained:
            with mycel.local(1) as mesh:
                check_ranks(mesh, torch.device("cuda" if torch.cuda.is_available() else "cpu"))
    except mycel.Error as error:
        report("failed", str(error))
        return
    if trained:
        report("passed", "; ".join(unused) or None)
    else:  # The sandbox is at fault if PyTorch has a card outside of it.
        report("failed" if torch.cuda.is_available() else "not tried", "; ".join(unused))


if __name__ == "__main__":
    if "MYCEL_WORKER" in os.environ and "MYCEL_JOB_ID" not in os.environ:
        _train_in_sandbox()
    else:
        main()
