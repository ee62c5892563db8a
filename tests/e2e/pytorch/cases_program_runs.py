"""Runs whose trainers are users' programs, with stand_in.py for a script. cases_together.py has PyTorch's side."""
import array
import json
import os
import socket
import subprocess
import sys

from harness import GUARD, ROOT, Peer, World, c_compiler, case, equal, expect, tiny_run, until, wait_for_round
from support.apps import environment
from support.script_runs import StandIn, check_results, counted

COVERS = ("runs/train", "llm/node/train", "python")
MAIN_CASES = ()
GATE_CASES = ("programs_train_one_model",)
ROWS, BATCH, EPOCHS = 4003, 4, 2  # the stand-in's defaults


def await_trainer(peer, run, member, after=-1):
    until(lambda: any(who == member and number > after for number, who in counted(peer, run)), f"{member}'s steps count", every=0.2)


def check_rows(peer, run, programs):
    """The units that the decided cuts count have read each row once an epoch. Returns these units."""
    delivered = {(unit["round"], program.member): unit for program in programs for unit in program.lines("steps")}
    units = []
    for key, commit in counted(peer, run).items():
        equal(commit["tokens"], BATCH * len(delivered[key]["steps"]), f"the rows of {key}")
        units.append(delivered[key])
    orders = [[row for unit in units if unit["epoch"] == epoch for step in unit["steps"] for row in step] for epoch in range(EPOCHS)]
    for order in orders:
        equal(sorted(order), list(range(ROWS)), "an epoch's rows")
    expect(orders[0][:BATCH] != orders[1][:BATCH], "each epoch has its own order")
    expect(all(unit["finite"] for unit in units), "a unit with NaN counts")
    return units


@case
def programs_train_one_model(world):
    """Through a killed program, a late joiner and a diverged member: each row once an epoch, one result, and credit for each member's rows."""
    anna = world.founder("anna")
    ben, cleo = world.member("ben", anna), world.member("cleo", anna)
    gate = ("--gate", world.path("gate"))
    programs = [StandIn(world, anna, *gate)]
    run = programs[0].first("run")
    wait_for_round([ben, cleo], run, 1)
    programs.append(StandIn(world, ben, *gate, "--diverge", "1"))
    await_trainer(anna, run, "ben")
    expect("another script trains" in StandIn(world, ben).end(1), "a second program on one peer")
    programs[0].kill()
    programs.append(StandIn(world, cleo, *gate))
    await_trainer(ben, run, "cleo")
    for words in (("runs",), ("map", "--run", run), ("top", "--once")):
        said = ben.run(*words).out
        expect(run[:8] in said or "flowers" in said, f"{words} lacks the run: {said}")
    programs.append(StandIn(world, anna, *gate))
    await_trainer(ben, run, "anna", after=ben.round(run))
    world.file("gate", "")
    result = check_results(ben, run, programs[1:])
    units = check_rows(ben, run, programs)
    expect(result["buffers"] in {unit["buffers"] for unit in units}, "the buffers are no member's")
    gave = sum(commit["tokens"] for (_, member), commit in counted(ben, run).items() if member == "cleo")
    credit = next(member for member in ben.json("credits")["members"] if member["name"] == "cleo")
    equal((credit["script_rows"]["gave"], sum(credit["gave"].values())), (gave, 0), "cleo's rows and operations")
    dora = world.member("dora", anna)
    until(lambda: dora.closed(run).get("state") == "done", "a new member hears of the run")
    check_results(dora, run, [StandIn(world, dora)])


@case
def a_program_run_goes_on_from_any_member(world):
    """No program runs, and the only member's peer is killed. Another member's program then finishes the run, which holds up no other."""
    anna = world.founder("anna")
    ben = world.member("ben", anna)
    first = StandIn(world, anna, "--gate", world.path("never"))
    run = first.first("run")
    wait_for_round([anna, ben], run, 1)
    anna.kill()
    expect("the same command goes on" in first.end(1), "a program without its peer")
    anna.up()
    wait_for_round([anna, ben], tiny_run(world, anna, 2), 2)
    second = StandIn(world, ben)
    check_results(ben, run, [second])
    check_rows(ben, run, [first, second])
    ben.run("down")
    ben.up()
    check_results(ben, run, [StandIn(world, ben)])


@case
def a_stalled_program_holds_nobody_up(world):
    """Its peer commits empty updates. It gets the result all the same."""
    anna = world.founder("anna")
    ben = world.member("ben", anna)
    first = StandIn(world, anna, "--gate", world.path("gate"))
    run = first.first("run")
    wait_for_round([ben], run, 1)
    stalled = StandIn(world, ben, "--stall")
    until(lambda: sum(unit["members"] == 2 for unit in first.lines("steps")) >= 2, "rounds go on beside ben")
    world.file("gate", "")
    check_results(anna, run, [first, stalled])
    check_rows(anna, run, [first])


@case
def a_result_beyond_the_peers_memory_is_refused(world):
    """The program is told the remedy, and doesn't wait for a download that can't begin."""
    anna = world.founder("anna")
    ben = world.member("ben", anna, "--memory", "20MB")
    first = StandIn(world, anna, "--ballast", "3000000", "--rows", "4", "--epochs", "1")
    first.end()
    until(lambda: ben.closed(first.first("run")).get("state") == "done", "ben hears of the end")
    expect("--memory" in (said := StandIn(world, ben).end(1)), said)


@case
def a_program_run_has_a_signed_record(world):
    """Both checkers follow it, and say that its units aren't checked. Commands that need mycel's own model refuse it."""
    anna = world.founder("anna")
    program = StandIn(world, anna)
    run, result = program.first("run"), program.end()["result"]
    anna.run("record", "export", run, "-o", world.path("record"))
    expect("signed, not checked" in " ".join(anna.run("record", "verify", world.path("record")).out.split()), "the record says so")
    subprocess.run([*c_compiler(), "-O0", os.path.join(ROOT, "llm/audit/audit.c"), "-o", world.path("audit")], check=True)
    audit = subprocess.run([world.path("audit"), world.path("record")], capture_output=True, text=True, check=False)
    said = audit.stdout + audit.stderr
    expect(audit.returncode == 2 and "signed, not checked" in said and result[:16] in said, said)
    text = world.file("text.txt", "a text\n" * 1000)
    for words in (("generate", "--run", run), ("chat", "flowers"), ("serve", "flowers"),
                  ("runs", "verify", run), ("train", "--from", run, "--data", text), ("model", "export", "flowers", "-o", world.path("out.gguf"))):
        refused = anna.run(*words, status=None, stdin="hello\n")
        expect(refused.status and "script" in refused.err, f"{words} ends with {refused.status}: {refused.err}")
    said = anna.run("model", "export", "flowers", "--as", "safetensors", "-o", "flat").err
    expect("flat and numbered" in said, f"an export without names: {said}")
    with open(world.path("flat/model.safetensors"), "rb") as file:
        header = json.loads(file.read(int.from_bytes(file.read(8), "little")))
        equal(header["parameters.0000"]["data_offsets"], [0, 400], "the first tensor")
        equal(array.array("f", file.read(400)).tolist(), program.first("numbers"), "its numbers")
    beyond = {"weight": {"dtype": "F32", "shape": [100], "at": 16, "bytes": 400}}
    with open(world.file("names", json.dumps(beyond)), "rb") as file:
        equal(anna.ask("program_names", file=file.fileno(), run=run)["error"], "USAGE", "names beyond the state")
    watched = anna.run("runs", "watch", run)
    expect("generate" not in watched.out + watched.err, "watch suggests only what works")
    anna.run("runs", "rm", run)


@case
def a_program_reaches_only_its_run(world):
    """A verb, too many steps, or an endless line end its channel. A cancelled run ends its programs, and frees its name."""
    anna = world.founder("anna")
    program = StandIn(world, anna, "--stall")
    run = program.first("run")
    program.kill()
    for asks, line in ((False, b'{"verb": "down"}\n'), (False, b'{"steps": 1}\n'), (True, b'{"steps": 4000}\n'), (True, b" " * 5000)):
        own, other = socket.socketpair()
        own.settimeout(GUARD)
        with own, other, own.makefile("rb") as lines:
            equal(anna.ask("program_attach", file=other.fileno(), run=run)["exit"], 0, "program_attach")
            equal(json.loads(lines.readline())["run"], run, "the channel's run")
            if asks:
                own.sendall(b'{"next": true}\n')
                expect("unit" in json.loads(lines.readline()), "a unit")
            own.sendall(line)
            equal(json.loads(lines.readline())["error"], "USAGE", f"the answer to {line[:20]}")
    equal(anna.round(run), 0, "rounds")
    program = StandIn(world, anna, "--gate", world.path("never"))
    program.first("run")
    anna.run("runs", "cancel", run)
    expect("was cancelled" in program.end(1), "a cancelled run")
    program = StandIn(world, anna, "--gate", world.path("never"))
    expect(program.first("run") != run, "the name is free")
    anna.run("runs", "cancel", "flowers")
    expect("was cancelled" in program.end(1), "the name means the run that wasn't cancelled")


@case
def a_run_starts_without_memfd_create_in_python(world: World) -> None:
    """conda-forge's Pythons lack os.memfd_create. tests/conda-python runs cases with a real one."""
    anna = world.founder("anna")
    script = "import os; vars(os).pop('memfd_create', None); import stand_in; stand_in.join(stand_in.arguments())"
    ran = subprocess.run([sys.executable, "-c", script, "flowers"], env=environment(world, anna), check=False,
                         cwd=os.path.join(ROOT, "tests/e2e/pytorch"), capture_output=True, text=True, timeout=GUARD)
    equal(ran.returncode, 0, f"exit status ({ran.stderr})")


def train_beside_outliers(world: World, anna: Peer, ben: Peer) -> tuple[int, float]:
    """Returns the run's rules, and a round's mean step of the numbers that both members move by 1."""
    until(lambda: anna.states().get("ben") == "alive", "anna knows ben")
    words = ("--ballast", "20000", "--drift", "-0.001", "--gate", world.path("gate"))
    programs = [StandIn(world, anna, *words)]
    run = programs[0].first("run")
    wait_for_round([ben], run, 1)
    programs.append(StandIn(world, ben, *words, "--outlier"))
    await_trainer(anna, run, "ben")
    world.file("gate", "")
    result = check_results(anna, run, programs)
    return result["rules"], result["drift"] / 0.001 / anna.round(run)


@case
def an_outlier_leaves_the_other_changes_alone(world: World) -> None:
    """The outer momentum of two members at most doubles a steady change."""
    anna = world.founder("anna")
    rules, step = train_beside_outliers(world, anna, world.member("ben", anna))
    expect(rules == 2 and 0.5 < step < 2.2, f"rules {rules}, and a step of {step}")
