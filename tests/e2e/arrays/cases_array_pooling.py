"""Matrices, tables and small launches on four members, none of which could hold their arrays."""
import json
import os

from harness import ROOT, World, case, equal, expect
from support.kernels.arrays import WITH_PLACES, places_in
from support.kernels.cc import start
from support.tasks import lenders

COVERS = ("hip/arrays/cores/fibers.c", "hip/arrays/holder", "hip/arrays/leader", "hip/toolkit/blas_products.c", "bench/pooling")
MAIN_CASES = ()
LONG_CASES = ("all_forms_of_pooled_work_move_what_mpi_does",)
SOURCES = os.path.join(ROOT, "tests/e2e/cc/programs")


def open_pool(world: World, mebibytes: int) -> dict[str, str]:
    """A holder keeps 24 MiB for itself."""
    first, _ = lenders(world, 5, "--memory", f"{mebibytes}MiB", "--lend-share", "100")
    return {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home, "MYCEL_SPREAD": "4"}


def compare_with_mpi(world: World, pool: dict[str, str], *works: str) -> None:
    start(world, world.binary, "cc", os.path.join(ROOT, "bench", "pooling", "work.cu"), *WITH_PLACES, "-o", "work")
    for work in works:
        ran = start(world, "./work", *work.split(), **pool)
        equal(ran.stdout, start(world, "./work", *work.split()).stdout, f"the result of {work}")
        places, mpi = places_in(ran.stderr), json.loads(ran.stdout)["mpi"]
        expect(len(places["holders"]) == 4 and places["exchanged_bytes"] <= 3 * mpi, f"{work} has {places}, and MPI sends {mpi} bytes")


@case
def pooled_work_moves_what_mpi_does(world: World) -> None:
    """A product, a gather and a stencil with side walls have the bits of one machine, and at most three times MPI's bytes."""
    compare_with_mpi(world, open_pool(world, 30), "product 1200 NN 0.5", "product 1200 TN", "gather 4000000 20000", "walls 1100 10")


@case
def all_forms_of_pooled_work_move_what_mpi_does(world: World) -> None:
    """Also transposed factors, other types, wide rows of a table, and an FFT."""
    products = [f"product 2048 {forms} {beta}" for forms in ("NN", "NT", "TN", "TT") for beta in (0, 2)]
    pool = open_pool(world, 40)
    compare_with_mpi(world, pool, *products, "gather 10000000 20000 64", "fft 21")
    start(world, world.binary, "cc", os.path.join(SOURCES, "panels.cu"), "-o", "panels")
    equal(start(world, "./panels", **pool).stdout, start(world, "./panels").stdout, "the products of other types")


@case
def threads_wait_for_elements_and_totals_for_nobody(world: World) -> None:
    """Scattered reads, writes, structs and totals equal the host's. Totals are rounded after each launch, which is sent ahead."""
    pool = open_pool(world, 36)
    for name in ("scattered", "residuals"):
        start(world, world.binary, "cc", os.path.join(SOURCES, f"{name}.cu"), *WITH_PLACES, "-o", name)
    ran = start(world, "./scattered", **pool)
    equal(ran.stdout, "", "the kernels that differ")
    expect(places_in(ran.stderr)["exchanged_bytes"] < 27e6, f"more than the table has travelled: {ran.stderr}")
    expect("past the end of 'table'" in (said := start(world, "./scattered", "strays", status=1, **pool).stderr), said)
    ran = start(world, "./residuals", **pool)
    equal(ran.stdout, f"0 wrong, {1 << 24}\n", "the solver's output")
    expect(places_in(ran.stderr)["overlaps"] > 5, f"launches have waited for each other: {ran.stderr}")
    equal(ran.stderr.count("each synchronisation fetches all managed memory"), 1, "the warnings about managed memory")


@case
def a_mesh_sends_only_changed_pages(world: World) -> None:
    """Four holders compare managed memory with its snapshot, so that a loop's synchronisations aren't costly."""
    start(world, world.binary, "cc", os.path.join(ROOT, "tests/e2e/cc/programs/traffic.cu"))
    ran = start(world, "./a.out", "pages", "1800001", MYCEL_FAKE_TRACE=world.path("phases"), **open_pool(world, 36))
    equal(ran.stdout, "cudaSuccess\n", "the output")
    expect("each synchronisation fetches" not in ran.stderr, ran.stderr)
