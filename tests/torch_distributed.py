"""PyTorch's own tests of torch.distributed, out of its wheel, over the backend `mycel`.

    pip install torch numpy expecttest
    python3 tests/torch_distributed.py --mycel zig-out/bin/mycel [--ranks 3] [--hosts 3] [--shard 1/3] [TEST ...]

Each rank is a program of its own peer on the loopback. PyTorch's tests know its own backends only, and skip others where a feature
isn't in their lists; so `mycel` is added to the lists of backends for DDP and subgroups, and --as mpi chooses the tests that are for MPI,
among them those of all_to_all. Tests for GPUs, for other backends or for other numbers of ranks aren't selected,
nor are those of LEFT_OUT. A selected test that skips itself is reported, and ./run-tests takes that as a failure.
With --hosts (needs root), the ranks are dealt to the peers of so many network namespaces instead.
"""

from __future__ import annotations

import argparse
import inspect
import json
import os
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
LEFT_OUT = {
    "test_ddp_logging_data_cpu": "PyTorch calls every backend that isn't its own 'custom' there",
}
BARRIER_S = 120  # for the barrier of the tests themselves, whose 10 s a busy machine may miss
MIN_SELECTED = 50  # With fewer, PyTorch has changed the way in which it marks its tests.
# Two ranks that find each other through the mesh. 80 MiB are more than a receiver keeps unread.
MESSAGES = """
import os, torch, torch.distributed as dist, mycel.torch
dist.init_process_group("mycel", init_method="mycel://messages?ranks=2&trust=" + os.environ["HOSTS"])
large, small = torch.arange(20 << 20, dtype=torch.float32), [torch.full((3,), float(i)) for i in range(8)]
if dist.get_rank() == 0:
    dist.send(large, 1)
    for work in [dist.isend(t, 1) for t in small]: work.wait()
else:
    got, several = torch.empty_like(large), [torch.empty(3) for _ in small]
    dist.recv(got, 0)
    for work in [dist.irecv(t, 0) for t in several]: work.wait()
    assert torch.equal(got, large) and all(map(torch.equal, several, small))
dist.barrier()
dist.destroy_process_group()
"""
# Each asks for the rank that the mesh's order gives the other one in one of two turns. Doubling needs no rounding.
SMALL_SUMS = """
import os, sys, torch, torch.distributed as dist, mycel.torch
for turn in (0, 1):
    asked = int(sys.argv[1]) ^ turn
    address = f"mycel://sums{turn}?trust={os.environ['HOSTS']}"
    dist.init_process_group("mycel", init_method=address, rank=asked, world_size=2)
    assert dist.get_rank() == asked
    for kind in (torch.float16, torch.bfloat16, torch.float32, torch.float64, torch.complex64):
        given = torch.tensor([3e4, 1.23e-5, 2.345, float("-inf")], dtype=kind)
        total, mean = given.clone(), given.clone()
        dist.all_reduce(total)
        dist.all_reduce(mean, dist.ReduceOp.AVG, dist.new_group() if kind == torch.float32 else None)
        assert torch.equal(total.real, 2 * given.real) and torch.equal(mean, given), (given, total, mean)
    dist.barrier()
    dist.destroy_process_group()
"""
# Rank 0 is interrupted in a sum that rank 1 hasn't called. It must end, which rank 1 learns from its lock on the file.
CTRL_C = """
import fcntl, os, signal, sys, threading, torch, torch.distributed as dist, mycel.torch
rank, lock = int(sys.argv[1]), open(os.environ["TEMP_DIR"] + "/rank-0", "w")
if rank == 0: fcntl.flock(lock, fcntl.LOCK_EX)
dist.init_process_group("mycel", init_method="mycel://ctrl-c?trust=" + os.environ["HOSTS"], rank=rank, world_size=2)
if rank == 1:
    fcntl.flock(lock, fcntl.LOCK_EX)
    sys.exit()
signal.signal(signal.SIGALRM, signal.default_int_handler)
work = dist.all_reduce(torch.ones(1), async_op=True)
try:
    signal.alarm(1)
    work.wait()
except KeyboardInterrupt:
    sys.exit()
sys.exit("the sum has ended")
"""
OWN = {"messages": MESSAGES, "small_sums": SMALL_SUMS, "ctrl_c": CTRL_C}


def start_peers(mycel: Path, folder: Path, count: int) -> list[Path]:
    """A mesh of peers on the loopback; returns their homes."""

    def run(home: Path, *words: str) -> str:
        done = subprocess.run([mycel, "--home", home, *words], capture_output=True, text=True, timeout=120, check=False)
        if done.returncode:
            sys.exit(f"{' '.join(words[:2])}: {done.stderr}")
        return done.stdout

    homes = [folder / str(number) for number in range(count)]
    quiet = ("--detach", "--no-lan", "--rest", "never")
    run(homes[0], "init", "torch", "--name", "p0", "--listen", "127.0.0.1:0")
    run(homes[0], "up", *quiet)
    for number, home in enumerate(homes[1:], 1):
        token = json.loads(run(homes[0], "invite", "--json"))["token"]
        run(home, "join", token, "--name", f"p{number}", "--listen", "127.0.0.1:0", *quiet)
    return homes


def start_hosts(mycel: Path, folder: Path, count: int) -> list[Path]:
    """A lab with a peer on each of so many network namespaces; returns their homes."""
    subprocess.run([mycel, "--home", folder, "lab", "up", str(count), "--hosts", str(count), "-q"], check=True)
    return [folder / "lab" / str(number + 1) for number in range(count)]


def suite(name: str, homes: list[Path]) -> type[unittest.TestCase]:
    """PyTorch's tests for the backend `name` as a class, whose ranks are forked: torch is loaded once."""
    import torch
    from torch.testing._internal.common_distributed import DistTestCases

    for feature in ("ddp", "subgroup"):
        DistTestCases.backend_feature[feature].add(name)
    from torch.testing._internal.distributed import distributed_test
    from torch.testing._internal.distributed.distributed_test import DistributedTest, TestDistBackend

    distributed_test.BACKEND = "mycel"  # while the module was loaded it chose the tests

    torch.set_num_threads(1)

    class TestMycel(TestDistBackend, DistributedTest._DistTestBase):  # type: ignore[misc, name-defined]
        def setUp(self) -> None:
            super().setUp()
            self._start_processes(torch.multiprocessing.get_context("fork").Process)

        def _barrier(self, wait_for: int | None = None, timeout: float = 0) -> None:
            super()._barrier(wait_for, max(timeout, BARRIER_S))

        @classmethod
        def _run(cls, rank: int, *more: Any, **fields: Any) -> None:
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            os.environ["MYCEL_HOME"] = str(homes[rank])
            import mycel.torch  # noqa: F401  (it registers the backend)

            super()._run(rank, *more, **fields)

    return TestMycel


def own_test(name: str, homes: list[Path]) -> unittest.TestCase:
    """A test of OWN: two programs, which get their numbers."""

    def run() -> None:
        import mycel
        hosts = ",".join(mycel.connect(home).members()[0].id for home in homes[:2])
        env = {**os.environ, "PYTHONPATH": str(ROOT / "python"), "HOSTS": hosts}
        programs = [subprocess.Popen([sys.executable, "-c", OWN[name], str(k)], env={**env, "MYCEL_HOME": str(homes[k])}) for k in (0, 1)]
        try:
            assert [program.wait(120) for program in programs] == [0, 0]
        finally:
            for program in programs:
                program.kill()

    return unittest.FunctionTestCase(run, description=name)


def select_tests(tests: type[unittest.TestCase], ranks: int) -> list[str]:
    """The names of PyTorch's tests that apply here."""
    # These decorators skip a test only after its ranks have started, and leave no mark on it.
    late_skips = ["@skip_if_no_gpu", "@skip_if_lt_x_gpu"]
    if ranks < 8 and os.environ["BACKEND"] != "mpi":
        late_skips.append("@skip_if_small_worldsize")
    if ranks % 2:
        late_skips.append("@skip_if_odd_worldsize")
    names = []
    for name in unittest.defaultTestLoader.getTestCaseNames(tests):
        test = getattr(tests, name)
        if name in LEFT_OUT or getattr(test, "__unittest_skip__", False):
            continue
        source = inspect.getsource(test)
        if not any(decorator in source for decorator in late_skips):
            names.append(name)
    assert len(names) >= MIN_SELECTED, f"only {len(names)} of PyTorch's tests apply"
    return names


def write_counts(result: unittest.TestResult, names: dict[unittest.TestCase, str], out: Path) -> None:
    """Writes the counts and the log that ./run-tests reads."""
    failed = {names.get(test, str(test)) for test, _ in result.failures + result.errors}
    lines = [f"FAIL {name}\n" for name in sorted(failed)]
    lines += [f"SKIP {names[test]}: {why}\n" for test, why in result.skipped]
    out.mkdir(parents=True, exist_ok=True)
    (out / "torch.log").write_text("".join(lines))
    (out / "torch.count").write_text(f"{result.testsRun - len(lines)} {len(failed)} {len(result.skipped)}\n")


def main() -> None:
    """Starts the peers and runs the tests."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mycel", type=Path, default=ROOT / "zig-out/bin/mycel")
    parser.add_argument("--ranks", type=int, default=3)
    parser.add_argument("--hosts", type=int)
    parser.add_argument("--as", dest="name", default="mycel", choices=("mycel", "mpi"))
    parser.add_argument("--shard", default="1/1", metavar="K/N", help="run the Kth of N parts of the tests")
    parser.add_argument("--out", type=Path, default=ROOT / ".cache/tests/torch", help="the folder for counts")
    parser.add_argument("tests", nargs="*")
    options = parser.parse_args()
    shard, shard_count = map(int, options.shard.split("/"))
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The peers are detached, so only `finally` stops them.
    with tempfile.TemporaryDirectory(prefix="mycel-torch-") as name:
        folder = Path(name)
        for part in ("barrier", "init_dir", "test_dir"):
            (folder / part).mkdir()
        os.environ |= {
            "BACKEND": options.name, "WORLD_SIZE": str(options.ranks), "MASTER_ADDR": "127.0.0.1", "TEMP_DIR": name,
            "MYCEL_LIBRARY": str(options.mycel.resolve().parent.parent / "lib" / "libmycel.so.1"),
            "CUDA_VISIBLE_DEVICES": "",  # With a GPU, but fewer than ranks, PyTorch skips every test.
        }
        sys.path.insert(0, str(ROOT / "python"))
        start = start_hosts if options.hosts else start_peers
        peers = start(options.mycel.resolve(), folder, options.hosts or options.ranks)
        homes = [peers[rank % len(peers)] for rank in range(options.ranks)]
        try:
            tests = suite(options.name, homes)
            names = options.tests or [*OWN, *select_tests(tests, options.ranks)]
            names = names[shard - 1::shard_count]
            all_tests = [own_test(name, homes) if name in OWN else tests(name) for name in names]
            result = unittest.TextTestRunner(verbosity=2).run(unittest.TestSuite(all_tests))
            write_counts(result, dict(zip(all_tests, names, strict=True)), options.out)
        finally:
            for home in peers:
                subprocess.run([options.mycel, "--home", home, "down"], capture_output=True, timeout=60, check=False)
            if options.hosts:
                subprocess.run([options.mycel, "--home", folder, "lab", "hosts", "down", "-q"], check=False)
    sys.exit(not result.wasSuccessful())


if __name__ == "__main__":
    main()
