"""A kernel's record: kept by `kernel run --record`, verified and replayed elsewhere, and forged by its own maker."""
import base64
import ctypes.util
import hashlib
import json
import os
import random
import shutil
import struct
import subprocess
from collections.abc import Callable
from pathlib import Path

from harness import Peer, Result, World, case, equal, expect
from support.fresh_system import without_sandbox
from support.kernels.audits import OVER, WORK, last_json, once_faulty_works, with_faulty
from support.kernels.launches import check, mix
from support.records import files, flip, sum_anew
from support.tasks import lenders

COVERS = ("tools/record", "tools/kernel", "node/task/kernel", "runs/ledger/record", "hip/user/compiler/includes.c")

# Headers beside the source, through -I, above those, named by a macro, and for devices only.
SOURCES = {
    "project/src/scale.hip": """#include "beside.h"
#include <lib/factor.h>
#include CHOSEN
#ifdef __HIP_DEVICE_COMPILE__
#include "device_only.h"
#endif
__global__ void scale(const uint32_t *table, uint32_t *cells, uint64_t *sum, uint32_t *each)
{
    const uint64_t i = mycel_index();
    if (i >= mycel_over) return;
    each[i] = table[i % 5] * FACTOR + BESIDE + MACRO + ABOVE + SHIFT;
    cells[i * 7 % mycel_over] += i;
    atomicAdd(sum, each[i]);
}
""",
    "project/src/beside.h": "#define BESIDE 10\n",
    "project/src/named.h": "#define MACRO 200\n",
    "project/src/device_only.h": "#define UNUSED 1\n",
    "project/src/private.h": "#define NOT_INCLUDED 1\n",
    "project/include/lib/factor.h": '#include "../../above.h"\n#define FACTOR 3\n',
    "project/above.h": "#define ABOVE 3000\n",
}
TABLE, THREADS = (1, 2, 3, 4, 5), 1000


def elsewhere(world: World, *words: str) -> Result:
    """Without a home, a daemon or a cache of kernels."""
    nobody = world.path("nobody")
    return world.run("record", *words, env={"MYCEL_HOME": nobody, "HOME": nobody, "XDG_CACHE_HOME": nobody, "TMPDIR": world.folder})


def scale(world: World, *more: str) -> list[str]:
    """The command's words."""
    for name, text in SOURCES.items():
        os.makedirs(os.path.dirname(world.path(name)), exist_ok=True)
        world.file(name, text)
    os.makedirs(world.path("unused"), exist_ok=True)
    world.file("table", struct.pack("<5I", *TABLE))
    world.file("cells", struct.pack(f"<{THREADS}I", *range(THREADS)))
    return ["kernel", "run", "project/src/scale.hip", "-I", "project/include", "-I", "unused", "-D", 'CHOSEN="named.h"', "-D", "SHIFT=40000",
            "--over", str(THREADS), "--block", "64", "table=@table", "cells=inout:@cells", "sum=sum:1", "each=out:1", *more]


@case
def a_kernels_record_is_replayed_by_strangers(world: World) -> None:
    """It verifies and replays after its sources, inputs and peers are gone, and any changed bit is found."""
    first, rest = lenders(world, 3)
    done = first.json(*scale(world, "--record", "record"))
    total = sum(3 * TABLE[i % 5] + 43210 for i in range(THREADS))
    equal(done["results"]["sum"], [total], "the kernel's sum")
    for peer in first, *rest:
        peer.run("down")
        shutil.rmtree(peer.home)
    shutil.rmtree(world.path("project"))
    for name in "table", "cells":
        os.remove(world.path(name))
    told = elsewhere(world, "verify", "record", "--json").good().json
    equal((told["task"], told["hash"], told["log"]), (done["id"], done["hash"], done["record"]["log"]), "the task, its hash and its log")
    equal(sorted(file["name"] for file in told["source"]["files"]), sorted(set(SOURCES) - {"project/src/private.h"}), "the recorded files")
    expect({m["name"] for m in told["members"]} <= {"p2", "p3"} and sum(m["parts"] for m in told["members"]) == told["parts"] > 1, str(told))
    shown = elsewhere(world, "show", "record").good().out
    source = told["source"]["files"][0]["object"]
    expect(f"objects/{source}" in shown and "SHIFT=40000" in shown, shown)
    equal(Path(world.path("record", "objects", source)).read_text(), SOURCES["project/src/scale.hip"], "the source's object")
    whole = elsewhere(world, "verify", "record", "--replay").good().out
    expect(f"sum = {total}\n" in whole and f"hash {done['hash']}\n" in whole, whole)
    last = elsewhere(world, "verify", "record", str(told["parts"] - 1), "--replay", "--json").good().json["replay"]
    equal((last["first"], last["parts"], last["equal"]), (told["parts"] - 1, 1, True), "the last part")
    equal(elsewhere(world, "verify", "record", str(told["parts"]), "--replay").status, 2, "exit for a part too many")
    equal([name for name in os.listdir(world.folder) if "mycel-replay" in name or ".part" in name], [], "what is left behind")
    pick = random.Random(1)
    for name in files(world.path("record")):
        path = world.path("record", name)
        bit = pick.randrange(8 * os.path.getsize(path))
        flip(path, bit)
        if name != "SHA256SUMS":
            sum_anew(world.path("record"))
        equal(elsewhere(world, "verify", "record").status, 6, f"exit with bit {bit} of {name} flipped")
        flip(path, bit)
        sum_anew(world.path("record"))
    elsewhere(world, "verify", "record").good()


def tree_root(leaves: list[bytes]) -> bytes:
    if len(leaves) == 1:
        return leaves[0]
    left = 1 << (len(leaves) - 1).bit_length() - 1
    return hashlib.sha256(b"\1" + tree_root(leaves[:left]) + tree_root(leaves[left:])).digest()


def add_object(folder: Path, data: bytes) -> bytes:
    """Of one chunk (docs/specs/record-format.md); returns its root."""
    chunk = hashlib.blake2b(b"\0" + data, digest_size=32).digest()
    root = hashlib.blake2b(b"\2" + struct.pack("<Q", len(data)) + chunk, digest_size=32).digest()
    (folder / "objects" / root.hex()).write_bytes(data)
    (folder / "objects" / f"{root.hex()}.index").write_bytes(struct.pack("<BIQ", 1, 1, len(data)) + chunk)
    return root


def forged(world: World, maker: Peer, change: Callable[[Path, list[bytes]], None]) -> str:
    """A copy of the record whose entries were changed, and signed again with the maker's key."""
    folder = Path(world.path("forged"))
    shutil.rmtree(folder, ignore_errors=True)
    shutil.copytree(world.path("record"), folder)
    bundle, entries = next((folder / "tile/entries/000.p").iterdir()).read_bytes(), []
    while bundle:
        size = int.from_bytes(bundle[:2], "big")
        entries.append(bundle[2:2 + size])
        bundle = bundle[2 + size:]
    change(folder, entries)
    leaves = [hashlib.sha256(b"\0" + entry).digest() for entry in entries]
    shutil.rmtree(folder / "tile")
    for level, data in ("entries", b"".join(len(e).to_bytes(2, "big") + e for e in entries)), ("0", b"".join(leaves)):
        (folder / "tile" / level / "000.p").mkdir(parents=True)
        (folder / "tile" / level / "000.p" / str(len(entries))).write_bytes(data)
    (folder / "certificates").write_bytes(bytes(4 * (len(entries) - 1)))
    origin, key_id, _ = (folder / "checkpoint.vkey").read_text().split("+", 2)
    text = f"{origin}\n{len(entries)}\n{base64.b64encode(tree_root(leaves)).decode()}\n".encode()
    key = Path(maker.home, "key").read_text().split()
    sodium, signature = ctypes.CDLL(ctypes.util.find_library("sodium")), ctypes.create_string_buffer(64)
    sodium.crypto_sign_detached(signature, None, text, ctypes.c_ulonglong(len(text)), bytes.fromhex(key[-1] + key[-3]))
    (folder / "checkpoint").write_bytes(text + f"\n\u2014 {origin} ".encode() + base64.b64encode(bytes.fromhex(key_id) + signature.raw) + b"\n")
    sum_anew(str(folder))
    return str(folder)


def in_recipe(edit: Callable[[Path, bytes], bytes]) -> Callable[[Path, list[bytes]], None]:
    def change(folder: Path, entries: list[bytes]) -> None:
        recipe = (folder / "objects" / entries[1][1:33].hex()).read_bytes()
        entries[1] = entries[1][:1] + add_object(folder, edit(folder, recipe)) + entries[1][33:]
    return change


def in_source(old: str, new: str) -> Callable[[Path, list[bytes]], None]:
    text = SOURCES["project/src/scale.hip"]
    return in_recipe(lambda folder, recipe: recipe.replace(add_object(folder, text.encode()), add_object(folder, text.replace(old, new).encode())))


@case
def a_forged_kernel_record_is_refused(world: World) -> None:
    """Its maker signs another source, hash or set of reports. A hostile source sees no file of the verifier, and never runs without a sandbox."""
    first, _ = lenders(world, 2)
    first.run(*scale(world, "--record", "record"))

    def refused(change: Callable[[Path, list[bytes]], None], status: int, words: str, *flags: str) -> str:
        said = elsewhere(world, "verify", forged(world, first, change), *flags)
        expect(said.status == status and words in " ".join(said.err.split()), f"exit {said.status}, and not {status} with '{words}': {said.err}")
        return said.out + said.err

    def claim_another_hash(_: Path, entries: list[bytes]) -> None:
        entries[1] = entries[1][:-1] + bytes([entries[1][-1] ^ 1])

    def change_a_report(_: Path, entries: list[bytes]) -> None:
        entries[2] = entries[2][:105] + bytes([entries[2][105] ^ 1]) + entries[2][106:]

    elsewhere(world, "verify", forged(world, first, lambda *_: None), "0", "--replay").good()
    refused(lambda _, entries: entries.pop(), 6, "has no signed result")
    refused(lambda _, entries: entries.append(entries[-1]), 6, "has a result already")
    refused(change_a_report, 6, "its worker didn't sign it")
    refused(claim_another_hash, 6, "another hash than it claims", "--replay")
    refused(in_source("+ SHIFT", "+ SHIFT + (i == 999)"), 6, "isn't the result that p2 signed", "--replay")
    refused(in_source("table[i % 5]", "table[i + 4096]"), 6, "its source faults", "0", "--replay")
    refused(in_source("uint32_t *each)", "uint32_t *each, int more)"), 6, "other parameters", "--replay")
    refused(in_source("if (i >= mycel_over) return;", "while (*(volatile const uint32_t *)table) {}"), 5, "timed out", "0", "--replay", "--timeout", "1")
    refused(in_recipe(lambda _, recipe: recipe.replace(b"project/above.h", b"../bundle")), 6, "the recipe: it is malformed", "--replay")

    os.chmod(world.folder, 0o755)
    os.chmod(secret := world.file("secret.h", "#error the_verifiers_secret\n"), 0o644)
    reads = in_source("__global__", f'#include "{secret}"\n#error \x1b[2J the_records_own_error\n__global__')
    said = refused(reads, 1, "the_records_own_error", "--replay")
    expect("the_verifiers_secret" not in said and "\x1b" not in said, said)

    confined = [*without_sandbox(), world.binary, "record", "verify", "record"]
    for flags, status in ([], 0), (["--replay"], 4):
        ran = subprocess.run(confined + flags, cwd=world.folder, env=world.env, capture_output=True, text=True, check=False)
        expect(ran.returncode == status and ("only in a sandbox" in ran.stderr) == bool(flags), f"without a sandbox: {ran}")


@case
def a_kernels_record_has_the_results_that_stand(world: World) -> None:
    """A replay names the member whose wrong parts counted. With audits or replicas that member is outvoted, and the record replays."""
    first, _ = with_faulty(world, 3)

    def record(*flags: str) -> tuple[dict, dict]:
        done = last_json(first.run(*mix(world, "--json", "--record", "record", "--replace", *flags, over=OVER, work=WORK)))
        return done, elsewhere(world, "verify", "record", "--json").good().json

    once_faulty_works(lambda: "faulty" in {m["name"] for m in record()[1]["members"]} or None)
    found = elsewhere(world, "verify", "record", "--replay", "--json").good(6).json["replay"]
    equal((found["equal"], found["wrong"]["name"]), (False, "faulty"), "the verdict")
    for flags in ("--audits", "5"), ("--replicas", "2"):
        done, told = once_faulty_works(lambda f=flags: both if (both := record(*f))[0].get("outvoted") else None)
        check(world, done, OVER, WORK)
        expect("faulty" not in {m["name"] for m in told["members"]}, f"with {flags}: {told['members']}")
        equal(elsewhere(world, "verify", "record", "--replay", "--json").good().json["replay"]["hash"], done["hash"], f"the hash with {flags}")


@case
def a_kernel_that_cant_be_recorded_is_refused_first(world: World) -> None:
    """Launches that nobody signs or that print, a source that needs this machine's files, and a folder that is taken: no task is given."""
    first, _ = lenders(world, 2)
    words = scale(world, "--record", "record")
    expect("--here" in first.run(*words, "--here", status=2).err, "a launch on this machine")
    world.file("double.hip", "__global__ void twice(const uint32_t *x, uint64_t *sum) { if (mycel_index() < mycel_over) atomicAdd(sum, 2 * x[mycel_index()]); }")
    rows = first.run("kernel", "run", "double.hip", "--over", str(THREADS), "x=rows:@cells", "sum=sum:1", "--record", "record", status=2)
    expect("over rows" in " ".join(rows.err.split()), rows.err)
    world.file("hello.hip", '#include <cstdio>\n__global__ void hello() { printf("%s", "hello"); }')
    expect("printf" in first.run("kernel", "run", "hello.hip", "--over", "1", "--record", "record", status=2).err, "a kernel that prints")
    for macro in "__TIME__[7] + 10 * __TIME__[6] + 100 * __TIME__[4] + 1000 * __TIME__[1]", "__DATE__[5] + 10 * __DATE__[10]":
        world.file("now.hip", f"__global__ void now(uint64_t *sum) {{ atomicAdd(sum, {macro}); }}")
        ran = first.run("kernel", "run", "now.hip", "--over", "1", "sum=sum:1", "--record", "record", status=(1, 2))
        expect("can't be recorded" in ran.err, f"a source with the time of its compilation: {ran.err}")
    world.file("project/src/beside.h", f'#include "{world.file("absolute.h", "#define BESIDE 10")}"\n')
    expect("can't be recorded" in first.run(*words, status=(1, 2)).err, "a header by its absolute path")
    os.mkdir(world.path("record"))
    world.file("record/checkpoint", "a model's")
    for flags in (), ("--replace",):
        first.run(*scale(world, "--record", "record", *flags), status=4)
    equal(os.listdir(world.path("record")), ["checkpoint"], "the folder that was there")
    equal(json.loads(first.run("task", "ls", "--json").out)["tasks"], [], "tasks")
    equal([name for name in os.listdir(world.folder) if ".part" in name], [], "drafts")


PROGRAM = r"""
#include <cassert>
#include <vector>
#include "checked.cuh"
struct Step { float x, y; };
__constant__ float weights[2] = {1, 1};
template <typename T> __global__ void paint(T *picture, Step step)
{
    extern __shared__ float near[];
    const int x = blockIdx.x * blockDim.x + threadIdx.x, y = blockIdx.y * blockDim.y + threadIdx.y;
    near[threadIdx.y * 8 + threadIdx.x] = checked(x) * step.x * weights[0];
    __syncthreads();
    picture[y * 64 + x] = near[threadIdx.y * 8 + 7 - threadIdx.x] + y * step.y * weights[1] + sizeof(__FILE__);
}
int main()
{
    std::vector<float> given{2, 3};
    cudaMemcpyToSymbol(weights, given.data(), 8);
    paint<double><<<dim3(8, 8), dim3(8, 4), 128>>>(nullptr, {1, 1});
}
"""


@case
def a_kernel_of_a_cuda_program_is_replayed(world: World) -> None:
    """The options that shape its code are in the record: a template's instance, two axes, shared memory, a __constant__ and its file's name."""
    first, _ = lenders(world, 2)
    world.file("checked.cuh", "__device__ inline int checked(int x) { assert(x < 64); return x; }\n")
    source = world.file("paint.cu", PROGRAM)
    done = first.json("kernel", "run", source, "--name", "paint<double>", "--over", "64x32", "--block", "8x4", "--shared", "128", "picture=array:2048",
                      "step=0.5,0.25", "weights=2,3", "--record", "record")
    os.remove(source)
    equal(elsewhere(world, "verify", "record", "--replay", "--json").good().json["replay"]["hash"], done["hash"], "the replay's hash")
