"""The homes that the released programs left: they open, and their runs end in the same bits."""
from harness import World, equal, trained_by_all
from released import FIRST, LAST, RELEASES
from support.kept_homes import RUNS, expected, opened, run_of, story, train
from support.releases import case_for, named

COVERS = ("runs/ledger", "mesh/store", "hip", "llm/model", "runs", "node", "tests/fixtures/homes")
MAIN_CASES = tuple(named("released_homes_open", [FIRST, LAST]))
GATE_CASES = (*named("released_homes_open", list(RELEASES)[1:-1]), *named("released_runs_again", [LAST]))


@case_for(RELEASES)
def released_homes_open(world: World, version: str) -> None:
    """Homes of a released program: members, runs, losses, text, replay; a stopped and a paused run go on to the same end."""
    wanted = expected(version)
    for key, value in story(opened(world, version), wanted["ids"], version).items():
        equal(value, wanted[key], key)


@case_for([LAST])
def released_runs_again(world: World, version: str) -> None:
    """Other keys train the runs of those homes anew: the same parameters after every round."""
    wanted, peers = expected(version), world.lab(2)
    for name, (_, rounds) in RUNS.items():
        run = trained_by_all(peers, lambda n=name: train(world, peers[0], n), rounds)
        equal(run_of(peers[1], run)["params_hashes"], wanted[name]["params_hashes"], f"parameters of the run {name}")
