"""Ordinary programs of others' libraries, for jobs with `--per`: `python network_libraries_program.py FUNCTION`."""
import ctypes
import hashlib
import importlib.metadata
import os
import pathlib
import socket
import subprocess
import sys
import time

# By NCCL's version: the offsets of `rank`, `nRanks`, `bootstrap` and `sharedRes` in its struct ncclComm, from the first
# instructions of bootstrapInit and ncclProxyInit.
NCCL_OFFSETS = {"2.32.3": (0x1206e8, 0x1206ec, 0x6918, 0x88)}


def digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:16]


def train_with_gloo(turns: str) -> None:
    """DDP with two ranks, whose sums have one order. Then the ranks save in turn, and all load after a barrier."""
    import torch
    import torch.distributed as dist
    dist.init_process_group("gloo")
    rank, stale = dist.get_rank(), torch.zeros(1)
    torch.manual_seed(0)
    model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(64, 1))
    optimizer = torch.optim.SGD(model.parameters(), 0.001)
    for turn in range(int(turns)):
        optimizer.zero_grad()
        model(torch.randn(8, 64) + rank).square().mean().backward()
        optimizer.step()
        if turn % dist.get_world_size() == rank:
            torch.save(model.module.weight, "weights.pt")
        dist.barrier()
        stale += not torch.equal(torch.load("weights.pt"), model.module.weight)
    dist.all_reduce(stale)
    if rank == 0:
        kind = type(dist.group.WORLD._get_backend(torch.device("cpu"))).__name__
        saved = digest(pathlib.Path("weights.pt").read_bytes())
        print("RESULT", kind, dist.get_world_size(), int(stale), "stale", saved)
    dist.destroy_process_group()


def step_with_gloo() -> None:
    """Adds up numbers until rank 0 finds the file `stop`."""
    import torch
    import torch.distributed as dist
    dist.init_process_group("gloo")
    rank, size, wrong = dist.get_rank(), dist.get_world_size(), 0
    for turn in range(10 ** 9):
        sums = torch.tensor([turn + rank, rank == 0 and os.path.exists("stop")])
        dist.all_reduce(sums)
        wrong += int(sums[0]) != size * turn + sum(range(size))
        if turn == 10 and rank == 0:
            print("Gloo is stepping")
        if sums[1]:
            break
        time.sleep(0.02)
    print("RESULT", wrong, "wrong")
    dist.destroy_process_group()


def train_with_lightning(devices: str, hosts: str) -> None:
    """The script starts the further ranks of its host itself, unless it finds Slurm's variables."""
    import lightning
    import torch

    class Model(lightning.LightningModule):
        def __init__(self) -> None:
            super().__init__()
            self.layer = torch.nn.Linear(8, 1)

        def training_step(self, batch: torch.Tensor) -> torch.Tensor:
            return self.layer(batch).square().mean()

        def configure_optimizers(self) -> torch.optim.Optimizer:
            return torch.optim.SGD(self.parameters(), 0.1)

    lightning.seed_everything(0)
    model = Model()
    trainer = lightning.Trainer(accelerator="cpu", devices=int(devices), num_nodes=int(hosts), strategy="ddp",
                                max_steps=4, logger=False, enable_checkpointing=False, enable_progress_bar=False)
    trainer.fit(model, torch.utils.data.DataLoader(torch.randn(64, 8), batch_size=4))
    trainer.save_checkpoint("last.ckpt")
    weights = torch.load("last.ckpt")["state_dict"]["layer.weight"]
    if trainer.is_global_zero:
        print("RESULT", trainer.world_size, "ranks", [round(weight, 5) for weight in weights[0].tolist()])


def gather_with_jax() -> None:
    """It may look only for Slurm's variables, since JAX's other searches ask the addresses of clouds."""
    import jax
    from jax.experimental import multihost_utils
    jax.distributed.initialize(cluster_detection_method="slurm")
    squares = multihost_utils.process_allgather(jax.numpy.array(jax.process_index() + 1) ** 2)
    print("RESULT", jax.device_count(), squares.tolist())


def compute_with_dask(scheduler: str, workers: str) -> None:
    """Each worker makes a block, and the next one takes its hash."""
    import distributed
    with distributed.Client(scheduler, timeout=120) as client:
        client.wait_for_workers(int(workers))
        names = sorted(client.nthreads())
        blocks = [client.submit(lambda seed: bytes([seed]) * 3_000_000, index, workers=[name])
                  for index, name in enumerate(names)]
        hashes = [client.submit(lambda block: (socket.gethostname(), hashlib.md5(block).hexdigest()), block,
                                workers=[names[index - 1]]) for index, block in enumerate(blocks)]
        hosts, digests = zip(*client.gather(hashes), strict=True)
        print("RESULT", len(set(hosts)), *digests)


def _find_hidden_functions(library: ctypes.CDLL, path: str) -> dict[str, int]:
    """Returns the addresses of all functions in its table of symbols, by their names."""
    listed = subprocess.run(["nm", "--demangle", path], capture_output=True, text=True, check=True).stdout
    rows = [line.split(maxsplit=2) for line in listed.splitlines() if line[17:18] in "tTW" and "clone" not in line]
    offsets = {name.partition("(")[0]: int(offset, 16) for offset, _, name in rows}
    base = (ctypes.cast(library.ncclGetUniqueId, ctypes.c_void_p).value or 0) - offsets["ncclGetUniqueId"]
    return {name: base + offset for name, offset in offsets.items()}


def bootstrap_nccl() -> None:
    """ncclCommInitRank needs a GPU before it calls bootstrapInit, so this calls that with an empty communicator."""
    package = importlib.metadata.distribution("nvidia-nccl-cu13")
    path = str(package.locate_file("nvidia/nccl/lib/libnccl.so.2"))
    rank, size, library = int(os.environ["NODE_RANK"]), int(os.environ["NNODES"]), ctypes.CDLL(path)
    functions = _find_hidden_functions(library, path)

    def call(name: str, *arguments: int) -> None:
        assert ctypes.CFUNCTYPE(ctypes.c_int, *[ctypes.c_void_p] * len(arguments))(functions[name])(*arguments) == 0

    handle, communicator = ctypes.create_string_buffer(128), ctypes.create_string_buffer(4 << 20)
    assert library.ncclGetUniqueId(handle) == 0
    if rank == 0:
        pathlib.Path("nccl-id").write_bytes(handle.raw)
    while not os.path.exists("nccl-id"):
        time.sleep(0.1)
    handle.raw = pathlib.Path("nccl-id").read_bytes()
    rank_at, size_at, state_at, shared_at = NCCL_OFFSETS[package.version]
    shared = ctypes.create_string_buffer(1 << 20)
    ctypes.c_uint64.from_buffer(communicator, shared_at).value = ctypes.addressof(shared)
    ctypes.c_int.from_buffer(communicator, rank_at).value = rank
    ctypes.c_int.from_buffer(communicator, size_at).value = size
    call("bootstrapInit", 1, ctypes.addressof(handle), ctypes.addressof(communicator), 0)
    state, hashes = ctypes.c_uint64.from_buffer(communicator, state_at).value, (ctypes.c_uint64 * size)()
    hashes[rank] = ctypes.CFUNCTYPE(ctypes.c_uint64)(functions["getHostHash"])()
    call("bootstrapAllGather", state, ctypes.addressof(hashes), 8)
    call("bootstrapBarrier", state, rank, size, 1)
    print("RESULT", len(set(hashes) - {0}), "different hosts", flush=True)
    os._exit(0)  # Its threads know of no end.


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
