"""Collectives and training steps beside Gloo's, between hosts (needs root) and on one host. It needs PyTorch and numpy.

Between hosts, the tensors have 16 MiB. The speed-up is Gloo's time over ours, and bytes are those of the busiest host.
Gradients are those of gloo_gradients.py; the repeats take both models in turn, early and after some training.
On one host, each rank has a peer of its own. Sums have 10 M floats there, and the others 24 MB from each rank.
The same programs measure Gloo and mycel in turn. A time is that of the slowest rank, after a barrier. The DDP step trains four linear layers
of 1,024 by 1,024 on 32 rows."""
import argparse
import json
import subprocess
import sys

from harness import ROOT, expect
from support.apps import environment

from figures import gloo_hosts
from figures.common import load, median_and_range, open_world, print_head, print_machine, print_row, start_lab

PROGRAM = """
import functools, json, sys, time
import numpy, torch, torch.distributed as dist
import mycel, mycel.torch
rank, ranks, repeats, count, path = *map(int, sys.argv[1:5]), sys.argv[5]
torch.set_num_threads(1)
dist.init_process_group("gloo", init_method=f"file://{path}", rank=rank, world_size=ranks)
groups = {"Gloo": dist.group.WORLD, "mycel": dist.new_group(backend="mycel")}
team = mycel.connect().group("bench", ranks=ranks, rank=rank)
numbers = numpy.random.default_rng(rank).standard_normal(count, numpy.float32)
given, result, tensor, rows = team.empty(count), team.empty(count), torch.empty(count), torch.randn(32, 1024)
models = {name: torch.nn.parallel.DistributedDataParallel(torch.nn.Sequential(*(torch.nn.Linear(1024, 1024) for _ in range(4))),
                                                          process_group=group) for name, group in groups.items()}
work = {"tensor, Gloo": lambda: dist.all_reduce(tensor),
        "tensor, mycel": lambda: dist.all_reduce(tensor, group=groups["mycel"]),
        "team.empty, in place": lambda: team.sum(given, out=given),
        "team.empty, to another": lambda: team.sum(given, out=result),
        "DDP step, Gloo": lambda: models["Gloo"](rows).sum().backward(),
        "DDP step, mycel": lambda: models["mycel"](rows).sum().backward()}
sent, received, gathered = torch.randn(6_000_000), torch.empty(6_000_000), [torch.empty(6_000_000) for _ in range(ranks)]
for call, tensors in ((dist.broadcast, (sent, 0)), (dist.all_gather, (gathered, sent)), (dist.all_to_all_single, (received, sent))):
    work |= {f"{call.__name__}, {name}": functools.partial(call, *tensors, group=group) for name, group in groups.items()}
took = {name: [] for name in work}
for name, call in work.items():
    for _ in range(repeats + 3):
        given[:] = tensor.numpy()[:] = numbers
        dist.barrier()
        began = time.perf_counter()
        call()
        took[name].append(1000 * (time.perf_counter() - began))
dist.barrier()
print(json.dumps({name: times[3:] for name, times in took.items()}))
dist.destroy_process_group()
"""


def time_ranks(args: argparse.Namespace, ranks: int) -> dict[str, list[float]]:
    """Milliseconds of each repeat, by row."""
    with open_world("gloo", args.binary) as world:
        words = [str(ranks), str(args.repeats), str(args.elements), world.path("gloo-store")]
        programs = [subprocess.Popen([args.python, "-c", PROGRAM, str(rank), *words], env=environment(world, peer) | {"GLOO_SOCKET_IFNAME": "lo"},
                                     stdout=subprocess.PIPE, text=True) for rank, peer in enumerate(start_lab(world, ranks))]
        world.processes.extend(programs)
        said = [program.communicate(timeout=600)[0] for program in programs]
        expect(not any(program.returncode for program in programs), "a rank failed: does --python have PyTorch and numpy?")
    took = [json.loads(out) for out in said]
    return {name: [max(times) for times in zip(*(rank[name] for rank in took), strict=True)] for name in took[0]}


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--python", default=sys.executable, help="one that has PyTorch and numpy")
    parser.add_argument("--ranks", type=int, nargs="*", default=[2, 4], help="on one host")
    parser.add_argument("--hosts", nargs="*", default=list(gloo_hosts.TABLE),
                        help="HOSTSxRANKS@MBIT+MS, as 4x1@200; 4x1@50,200 has one slow host, and 6x1/100+20 two sites")
    parser.add_argument("--gradients", default=f"{ROOT}/.cache/gradients", help="their folder; it is filled once")
    parser.add_argument("--works", nargs="+", help="rows between hosts, by name")
    parser.add_argument("--kib", type=int, default=16384, help="size of the tensors between hosts")
    parser.add_argument("--repeats", type=int, default=8)
    parser.add_argument("--elements", type=int, default=10_000_000, help="of the vectors on one host, in fp32")
    args = parser.parse_args(words)
    print_machine(f", {load()}")
    if args.hosts:
        gloo_hosts.print_table(args)
        print()
    if not args.ranks:
        return
    columns = [time_ranks(args, ranks) for ranks in args.ranks]
    print_head("ms", *(f"{ranks} ranks" for ranks in args.ranks))
    for name in columns[0]:
        print_row(name, *(median_and_range(column[name]) for column in columns))
