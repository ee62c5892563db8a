"""`mycel cc`: lists of hits and flags have the bytes of one core on all cores, on emulated GPUs and on a mesh."""
import os
import re

from harness import ROOT, World, case, equal, expect
from support.kernels.cc import build, start
from support.kernels.fake_gpus import emulated
from support.kernels.launches import gpu_lender
from support.tasks import lenders

COVERS = ("hip/user/analysis/hit_analysis.c", "hip/user/compiler/hit_recorder.c", "hip/user/passes/hit_sites.c", "hip/toolkit/host_lists.c",
          "hip/toolkit/hit_replay.c", "hip/toolkit/hit_pace.c", "hip/toolkit/block_proof.c", "examples/kernels/search.cu")

FORMS = ("plain", "sized", "structs", "several", "within", "stateful", "flags", "polled", "brief", "strided", "best",
         "dense", "rows", "summed", "phases")
SEARCH = os.path.join(ROOT, "examples/kernels/search.cu")

UNRECORDED = r"""#include <stdio.h>
#include <string.h>
__global__ void note(unsigned *n, unsigned *list, unsigned *other)
{
    const unsigned i = blockIdx.x * blockDim.x + threadIdx.x;
    other[threadIdx.x] = i;
    if (i % 1000 == 0) list[atomicAdd(n, 1)] = i;
}
int main(int, char **words)
{
    unsigned *n, *list, *other, last;
    cudaMalloc(&n, 4), cudaMalloc(&list, strcmp(words[1], "short") ? 4096 : 16), cudaMalloc(&other, 256);
    cudaMemset(n, 0, 4);
    note<<<100, 64>>>(n, list, other);
    if (!cudaMemcpy(&last, other + 63, 4, cudaMemcpyDeviceToHost)) printf("%u\n", last);
}
"""

COMPACTION = r"""#include <stdio.h>
__global__ void keep(unsigned *n, unsigned *list)
{
    const unsigned i = blockIdx.x * blockDim.x + threadIdx.x;
    if (i % 2) list[atomicAdd(n, 1)] = i;
}
int main()
{
    unsigned *n, *list, count;
    cudaMalloc(&n, 4), cudaMalloc(&list, 1 << 20);
    for (int k = 0; k < 2; k++) {
        cudaMemset(n, 0, 4);
        keep<<<1024, 256>>>(n, list);
        cudaMemcpy(&count, n, 4, cudaMemcpyDeviceToHost);
        fprintf(stderr, "%u\n", count);
    }
}
"""


def check_forms(world: World, *forms: str, **env: str) -> dict[str, str]:
    """Returns the places of each kernel, by the profile."""
    ran = start(world, "./a.out", *forms, MYCEL_PROFILE="1", **env)
    wanted = "".join("hit 1 is 30007\n" * (form == "summed") + f"{form}\n" for form in forms)
    equal(ran.stdout, wanted, f"the forms with {env}")
    expect(not re.search("note:|warning:", ran.stderr), ran.stderr)
    return dict(re.findall(r"(\S+)\s+\[([^]]*)\]", ran.stderr.partition("[place]")[2]))


def near_wieferich_primes(end: int) -> str:
    primes = [p for p in range(1001, end, 2) if all(p % divisor for divisor in range(3, int(p ** 0.5) + 1, 2))]
    distances = {p: (pow(2, p - 1, p * p) // p + p // 2) % p - p // 2 for p in primes}
    return "".join(f"{p} {distance:+}\n" for p, distance in distances.items() if abs(distance) <= 10)


@case
def a_search_lists_its_hits_in_order(world: World) -> None:
    """The example, on several cores, without a note about its bits."""
    start(world, world.binary, "cc", "-O2", SEARCH)
    ran = start(world, "./a.out", "200000", MYCEL_CORES="3")
    equal((ran.stdout, ran.stderr), (near_wieferich_primes(200000), ""), "its output")


@case
def lists_and_flags_have_the_bytes_of_one_core(world: World) -> None:
    """In vector code, and thread by thread."""
    build(world, "lists.cu")
    check_forms(world, *FORMS, MYCEL_CORES="3")
    check_forms(world, "structs", "polled", "phases", MYCEL_ISA="portable")


@case
def gpus_record_lists_and_flags(world: World) -> None:
    """Two of NVIDIA's, and one of AMD's."""
    build(world, "lists.cu")
    for gpus, vendor, name in ((2, "CUDA", "nvidia:0"), (1, "HIP", "amd:0")):
        sparse_forms = (form for form in FORMS if form != "dense")
        places = check_forms(world, *sparse_forms, **emulated(gpus, vendor), MYCEL_ON="gpu")
        expect(all(name in used for used in places.values()) and "cpu" not in places["each<flags>"], f"{places}")


@case
def a_compaction_goes_back_to_this_machines_gpu(world: World) -> None:
    """Its first launch shows that half of the threads have a hit."""
    start(world, world.binary, "cc", world.file("keep.cu", COMPACTION))
    first, note, second = start(world, "./a.out", **emulated(1, "CUDA"), MYCEL_ON="gpu").stderr.splitlines()
    equal((first, second), (str(1024 * 128),) * 2, "the counts")
    expect("shows the order of its threads" in note, note)


@case
def members_share_a_launch_with_a_list(world: World) -> None:
    """Also while a flag is polled, until its first hit."""
    build(world, "lists.cu")
    first, _ = lenders(world, 3)
    places = check_forms(world, "strided", "brief", "rows", MYCEL_ON="mesh", MYCEL_HOME=first.home, MYCEL_SPREAD="2")
    equal([used.count("cpu") for used in places.values()], [2, 2, 2], f"the members of {places}")


@case
def a_lent_gpu_records_all_forms(world: World) -> None:
    """Beside a member's cores, and with every interval audited."""
    build(world, "lists.cu")
    first, _ = lenders(world, 2)
    gpu_lender(world, first, "card", "CUDA", "--lend-gpu")
    env = {"MYCEL_ON": "mesh,all", "MYCEL_HOME": first.home, "MYCEL_SPREAD": "2", "MYCEL_HOLDERS": "p2,card"}
    places = check_forms(world, *FORMS, **env)
    expect(all("card" in used for used in places.values()), f"{places}")
    check_forms(world, "structs", "stateful", "flags", **env | {"MYCEL_AUDITS": "100"})


@case
def an_audit_finds_a_member_that_spoils_hits(world: World) -> None:
    """Its GPU is wrong in each launch of the search."""
    start(world, world.binary, "cc", "-O2", SEARCH)
    first, _ = lenders(world, 3)
    gpu_lender(world, first, "card", "HIP", "--lend-gpu", MYCEL_FAKE_WRONG_WITH="50000")
    ran = start(world, "./a.out", "50000", MYCEL_ON="mesh,all", MYCEL_HOME=first.home, MYCEL_SPREAD="3",
                MYCEL_AUDITS="5")
    equal(ran.stdout, near_wieferich_primes(50000), "its output")
    expect("card computed wrongly" in ran.stderr, ran.stderr)


@case
def races_and_overruns_beside_a_list_are_found(world: World) -> None:
    """A mesh runs racing blocks in order, as it does without a recorder."""
    start(world, world.binary, "cc", world.file("note.cu", UNRECORDED))
    said = start(world, "./a.out", "short", status=1, MYCEL_RACES="none").stderr
    expect("past the end of 'list'" in said, said)
    expect("has a race between blocks" in (said := start(world, "./a.out", "long", status=1).stderr), said)
    expect("give other at byte" in (said := start(world, "./a.out", "long", status=1, MYCEL_RACES="all").stderr), said)
    first, _ = lenders(world, 3)
    ran = start(world, "./a.out", "long", MYCEL_ON="mesh", MYCEL_HOME=first.home, MYCEL_SPREAD="2")
    equal(ran.stdout, f"{100 * 64 - 1}\n", "the last store")
