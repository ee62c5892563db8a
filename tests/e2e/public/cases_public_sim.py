"""Public runs in the simulator, which checks the invariants of bench/sim/peers/crowd.h itself.

The 200 seeds of the attack, and its three at full size, are steps of --deep."""

import json
import math
from typing import Any

from harness import World, case, equal, expect

COVERS = ("runs/train/public", "bench/sim/peers")
MAIN_CASES = ()
GATE_CASES = ("simulated_public_runs_survive_their_rare_events",)
SCRIPTED = ("motions", "proof", "away", "faulty", "restart", "rest", "empty", "differs", "vouched")


def simulate(world: World, words: str) -> dict[str, Any]:
    report: dict[str, Any] = json.loads(world.run("sim", "public", "--json", *words.split(), guard=900).good().out)
    return report


def wrong_units_agree_with_the_formula(world: World, words: str) -> None:
    """Units go without an honest copy nearly independently, so the variance is at most the expected number."""
    run = simulate(world, f"--scenario formula {words}")["run"]
    wrong, expected = run["wrong_units"], run["expected_wrong_units"]
    expect(
        expected > 25 and abs(wrong - expected) <= 4 * math.sqrt(expected),
        f"{wrong} wrong units, where {expected} are expected",
    )


@case
def a_simulated_attack_gets_no_refuted_unit_in(world: World) -> None:
    """With the usual copies no wrong unit is summed. At 3, late openings refute some, as the formula says."""
    run = simulate(world, "--guests 100 --cheats 300 --seeds 2")["run"]
    equal(run["wrong_units"], 0, "wrong units with the usual copies")
    expect(
        run["excluded"] > 0 and run["units"] > 2 * run["rounds"], f"cheats are caught, and guests' units count: {run}"
    )
    run = simulate(world, "--scenario thin --seeds 2")["run"]
    expect(run["wrong_units"] > 0 and run["void_rounds"] > 0, f"at 3 copies, late openings refute wrong units: {run}")
    wrong_units_agree_with_the_formula(world, "--guests 60 --cheats 120")


@case
def simulated_public_runs_survive_their_rare_events(world: World) -> None:
    """One seed of each scripted scenario keeps the invariants."""
    for scenario in SCRIPTED:
        simulate(world, f"--scenario {scenario}")


@case
def simulated_public_runs_hold_for_many_seeds(world: World) -> None:
    """Twelve more seeds of each scenario, a run whose places are all taken, and the formula over ten seeds."""
    for scenario in ("thin", "2.0", "slow", "stall", *SCRIPTED):
        simulate(world, f"--scenario {scenario} --seed 2 --seeds 12")
    simulate(world, "--scenario full")
    wrong_units_agree_with_the_formula(world, "--seeds 10")


@case
def a_guest_among_a_thousand_moves_few_more_bytes(world: World) -> None:
    """A guest's mean bytes in a round are at most 1.5 times those among 16 guests."""
    report = simulate(world, "--scenario bytes --compare")
    many, few = report["run"], report["beside"]
    equal((many["guests"], few["guests"]), (1000, 16), "guests")
    expect(many["units"] > 40 * many["rounds"], f"most rounds have all units: {many}")
    expect(135e6 <= many["guest_bytes_mean"] <= 1.5 * few["guest_bytes_mean"], f"a guest's bytes in a round: {report}")


@case
def a_mirror_takes_the_crowd_off_the_stewards(world: World) -> None:
    """A steward's upload among 200 guests is at most twice that among 20."""
    few, many = (simulate(world, f"--scenario mirror --guests {count}")["run"] for count in (20, 200))
    expect(0 < many["steward_bytes_mean"] <= 2 * few["steward_bytes_mean"], f"among 20 and 200: {few}, {many}")
