"""Groups: programs on several peers that sum vectors and exchange bytes, through libmycel."""
import random
import select
import time

from harness import case, equal, expect, until
from support.groups import Program, all_ask, mesh_of, opened, same

COVERS = ("gossip/reduce", "runs/group", "node/group", "client")
MAIN_CASES = ("group_sums", "group_goes_on_without_a_program")


def numbers(seed, count):
    rng = random.Random(seed)
    return [rng.randrange(-1000, 1000) for _ in range(count)]


@case
def group_sums(world):
    """Four programs on four peers sum each type, small and large, and get equal bits."""
    peers = mesh_of(world, 4)
    programs = [Program(p) for p in peers]
    infos = all_ask(programs, "open", "flowers", 0, 4)
    equal(sorted(i["rank"] for i in infos), [0, 1, 2, 3], f"ranks of {infos}")
    for count in (8, 70000):
        vectors = [numbers(k, 8) for k in range(4)]
        for kind in ("i32", "i64", "f16", "bf16", "f32", "f64"):
            got = same(all_ask(programs, "sum", kind, "sum", 7, count, each=lambda k: (k, "shared")[:1 + k % 2]))
            sums = [sum(column) for column in zip(*vectors, strict=True)]
            off = {"f16": 2, "bf16": 32}.get(kind, 0)  # inputs and result have fewer digits
            expect(all(abs(a - b) <= off for a, b in zip(got["first"], sums, strict=True)), f"type {kind}: {got}, not {sums}")
            equal((got["counted"], got["in_time"]), (4, True), "programs")
    refused = programs[0].ask("private", 8, 1)
    expect("needs a group with `ranks`" in refused.get("why", ""), f"a private sum of programs that come and go: {refused}")
    all_ask(programs, "open", "clubs", 4, 0)
    ranks = [programs[k].ask("info")["rank"] for k in range(4)]
    names = [name for _, name in sorted(zip(ranks, [p.json("status")["name"] for p in peers], strict=True))]
    equal([p.ask("members")["names"] for p in programs], [names] * 4, "who takes part, before anybody sends a number")
    for count in (8, 5000):
        vectors = [numbers(k, 8) for k in range(4)]
        got = same(all_ask(programs, "private", count, each=lambda k: (k,)))
        equal(got["first"], [sum(column) for column in zip(*vectors, strict=True)], "a private sum")
    for program in programs:
        program.end()


@case
def group_calls_that_differ(world):
    """All get MISMATCH, which names who asks for something else; then they go on. Numbers that aren't finite end an operation."""
    peers = mesh_of(world, 3)
    programs = opened(peers)
    for answer in all_ask(programs, "sum", "i32", "sum", 7, 8, each=lambda k: (k,)):
        equal(answer.get("why"), None, "a first sum")
    for program, count in zip(programs, (8, 8, 9), strict=True):
        program.tell("sum", "i32", "sum", 7, count, 1)
    for answer in [p.answer() for p in programs]:
        equal(answer.get("error"), "Mismatch", f"the error of {answer}")
        expect("p3" in answer["why"], f"who differs: {answer}")
    gathered = all_ask(programs, "gather", each=lambda k: (f"part{k}" * k,))
    equal([a["parts"] for a in gathered], [gathered[0]["parts"]] * 3, "gathered parts")
    equal(sorted(map(str, gathered[0]["parts"])), ["None", "part1", "part2part2"], "all parts")


@case
def group_goes_on_without_a_program(world):
    """kill -9 of a program, also while others wait for it, leaves no group hanging. With `ranks` all learn of it."""
    peers = mesh_of(world, 4)
    programs = opened(peers, 3)
    for program in programs[:3]:
        program.tell("sum", "f32", "sum", 7, 70000, 5)
    programs[3].end()
    got = same([p.answer() for p in programs[:3]])
    equal(got["counted"], 3, "programs in the sum")
    exact = [Program(p) for p in peers[:2]]
    all_ask(exact, "open", "exact", 2, 0)
    exact[0].tell("sum", "f32", "sum", 7, 8, 5)
    exact[1].end()
    equal(exact[0].answer().get("error"), "MemberLost", "the error where all are needed")


@case
def group_goes_on_without_a_peer(world):
    """kill -9 of a peer that decides, between the beginning of an operation and HELD: the others get one result."""
    first = world.founder()
    peers = [first] + [world.member(f"p{k}", first, env={"MYCEL_FAULT": "begun"} if k == 3 else None) for k in (2, 3, 4)]
    until(lambda: sum(s == "alive" for s in first.states().values()) == 4, "all see each other")
    programs = opened(peers, 3)
    for program in programs:
        program.tell("sum", "f32", "sum", 7, 70000, 5)
    rest = [p for k, p in enumerate(programs) if k != 2]
    got = same([p.answer() for p in rest])
    expect(got["counted"] in (3, 4), f"programs in the sum: {got}")
    until(lambda: peers[2].waited() is not None or not peers[2].pid(), "the peer ended")
    equal(same(all_ask(rest, "sum", "i64", "sum", 7, 8, each=lambda k: (k,)))["counted"], 3, "programs of the next sum")


@case
def group_adds_up_alone_where_checked_sums_differ(world):
    """A member gets another result than the others: nobody is given one before all have added up all vectors themselves."""
    first = world.founder()
    peers = [first] + [world.member(f"p{k}", first, env={"MYCEL_FAULT": "sum"} if k == 3 else None) for k in (2, 3, 4)]
    until(lambda: sum(s == "alive" for s in first.states().values()) == 4, "all see each other")
    programs = opened(peers)
    for count in (70000, 600000):
        got = same(all_ask(programs, "checked", count, each=lambda k: (k,)))
        exact = [sum(column) for column in zip(*(numbers(k, 8) for k in range(4)), strict=True)]
        equal((got["first"], got["counted"]), (exact, 4), "a checked sum")
    equal([peer.log().count("group.sums_differ") for peer in peers], [2] * 4, "sums that each peer added up alone")


@case
def group_sums_over_a_slow_line(world):
    """A sum that takes longer than members have to begin it doesn't begin again, and has everybody's vector."""
    peers = world.lab_on_hosts(2, 2, "--rate", "8mbit")
    until(lambda: sum(s == "alive" for s in peers[0].states().values()) == 2, "both see each other")
    programs = opened(peers)
    equal(same(all_ask(programs, "sum", "f32", "sum", 7, 1_500_000, each=lambda k: (k,)))["counted"], 2, "programs in the sum")
    log = peers[0].log()
    expect("epoch=2" not in log, "the sum began again:\n" + "\n".join(line for line in log.splitlines() if "group." in line))


@case
def group_data_goes_with_its_programs(world):
    """Programs that end leave room for the next ones, whose vectors are as large as the peer takes."""
    first = world.founder()
    peers = [world.member(f"p{k}", first, "--memory", "64M") for k in (2, 3)]
    until(lambda: sum(s == "alive" for s in first.states().values()) == 3, "all see each other")
    for turn in range(4):
        programs = [Program(p) for p in peers]
        all_ask(programs, "open", f"group{turn}", 2, 0)
        equal(same(all_ask(programs, "sum", "f32", "sum", 7, 1_900_000, each=lambda k: (k,)))["counted"], 2, f"programs in sum {turn}")
        for program in programs:
            program.end()


@case
def group_goes_on_without_who_lacks_memory(world):
    """Others' bytes find no room at a peer: it tells its program, which would wait for ever."""
    first = world.founder()
    peers = [first, world.member("p2", first, "--memory", "64M"), world.member("p3", first)]
    until(lambda: sum(s == "alive" for s in first.states().values()) == 3, "all see each other")
    answers = all_ask(opened(peers), "gather_bytes", each=lambda k: (9 if k == 1 else 20_000_000,))
    equal([a.get("error") for a in answers], [None, "LimitReached", None], "errors")
    equal(answers[0]["sizes"], answers[2]["sizes"], "what the others get")


@case
def group_waits_for_who_is_left(world):
    """A program was too slow for another one of its peer, which then ended: its vector counts after all."""
    peers = mesh_of(world, 2)
    first, slow, other = programs = [Program(peers[k]) for k in (0, 0, 1)]
    all_ask(programs, "open", "flowers", 0, 2, 0.5)
    until(lambda: other.ask("info")["programs"] == 3, "all have ranks")
    first.tell("sum", "i32", "sum", 7, 8, 1)
    time.sleep(0.8)  # so long that `slow` is late
    first.end()
    slow.tell("sum", "i32", "sum", 7, 8, 2)
    other.tell("sum", "i32", "sum", 7, 8, 3)
    equal([(a["counted"], a["in_time"]) for a in (slow.answer(), other.answer())], [(2, True)] * 2, "programs in the sum, and in time")


@case
def group_without_its_only_peer_is_made_anew(world):
    """A program comes to a group whose only member has just died with its peer: nobody can let it in, so it makes the group again."""
    peers = mesh_of(world, 3)
    lost = Program(peers[1])
    equal(lost.ask("open", "flowers", 0, 0)["programs"], 1, "programs of the first group")
    peers[1].kill()
    came = Program(peers[2])
    equal(came.ask("open", "flowers", 0, 0).get("programs"), 1, "programs of the group that is made anew")
    equal(came.ask("sum", "i32", "sum", 7, 8, 1).get("counted"), 1, "programs in a sum")


@case
def group_changes_its_members(world):
    """Somebody joins and takes a result first; a slow program gets the others' result; Ctrl-C leaves the group."""
    peers = mesh_of(world, 3)
    programs = opened(peers[:2], 2, 0.5)
    same(all_ask(programs, "sum", "i32", "sum", 7, 8, each=lambda k: (k,)))
    late = Program(peers[2])
    equal(late.ask("open", "flowers", 0, 2, 0.5)["programs"], 3, "programs after one joined")
    programs.append(late)
    for program in programs[:2]:
        program.tell("sum", "i32", "sum", 7, 8, 3)
    late.tell("take", "i32", 8)
    equal(same([p.answer() for p in programs])["counted"], 2, "programs that gave a vector")
    for program in programs[:2]:
        program.tell("sum", "i32", "sum", 7, 8, 4)
    prompt = same([p.answer() for p in programs[:2]])
    slow = late.ask("sum", "i32", "sum", 7, 8, 4)
    equal((slow["hash"], slow["counted"], slow["in_time"]), (prompt["hash"], 2, False), "what a slow program gets")
    late.tell("begin", "sum", "i32", "sum", 7, 8, 4)
    until(lambda: late.tell("cancel") or select.select([late.process.stdout], [], [], 0.01)[0], "the call ends")
    equal(late.answer().get("error"), "Cancelled", "the error of a cancelled call")
    # The others may have had its vector already.
    until(lambda: same(all_ask(programs[:2], "sum", "i32", "sum", 7, 8, each=lambda k: (k,)))["counted"] == 2, "it is gone")


@case
def group_with_ranks_waits_for_living_programs(world):
    """Without a timeout a late program is waited for, on its own peer and on others. Peers and programs say that they wait."""
    peers = mesh_of(world, 2)
    first, late, other = programs = [Program(peers[k]) for k in (0, 0, 1)]
    all_ask(programs, "open", "exact", 3, 0)
    left, leaves = few = [Program(peers[0]) for _ in range(2)]
    all_ask(few, "open", "few", 0, 2)
    leaves.end()
    until(lambda: left.ask("info")["programs"] == 1, "one is left")
    for program in (first, left):
        program.ask("listen")
    for k, program in enumerate((first, other, left)):
        program.tell("sum", "i32", "sum", 7, 8, k)
    expect("waits for the other programs" in first.answer().get("warning", ""), "a warning in place of a sum without the late program")
    expect("1 of 2 programs" in left.answer().get("warning", ""), "a warning below min_ranks")
    name = peers[0].json("status")["name"]
    until(lambda: any("group.waits" in line and f"for={name}" in line for line in peers[1].log().splitlines()), "the log names the member")
    late.tell("sum", "i32", "sum", 7, 8, 2)
    got = same([p.answer() for p in programs])
    equal((got["first"], got["counted"]), ([sum(column) for column in zip(*(numbers(k, 8) for k in range(3)), strict=True)], 3), "the sum")
    late.ask("open", "few", 0, 2)
    equal(same([late.ask("sum", "i32", "sum", 7, 8, 1), left.answer()])["counted"], 2, "programs in the sum that waited for min_ranks")


@case
def group_waits_for_late_programs(world):
    """Only a timeout leaves a living program out, and not below min_ranks. Each group has one late program."""
    peers = mesh_of(world, 2)
    groups = {"apart": (1, 0, 0), "beside": (0, 0, 0), "few-apart": (1, 2, 0.1), "few-beside": (0, 2, 0.1)}
    pairs = [(Program(peers[0]), Program(peers[place])) for place, _, _ in groups.values()]
    for (first, late), (name, (_, least, timeout)) in zip(pairs, groups.items(), strict=True):
        first.tell("open", name, 0, least, timeout)
        if not least:  # the late one is a newcomer
            first.answer()
        late.ask("open", name, 0, least, timeout)
        if least:
            first.answer()
        until(lambda: first.ask("info")["programs"] == 2, "both have ranks")
        first.ask("listen")
        first.tell("sum", "i32", "sum", 7, 8, 1)
    wanted = [sum(column) for column in zip(numbers(1, 8), numbers(2, 8), strict=True)]
    for (first, late), name in zip(pairs, groups, strict=True):
        expect("waits for the other programs" in first.answer().get("warning", ""), f"{name} waits")
        answers = [late.ask("sum", "i32", "sum", 7, 8, 2), first.answer()]
        equal(same(answers)["first"], wanted, f"the sum of {name}")


@case
def group_with_ranks_fails_for_all(world):
    """A program that is later than the timeout, or ends, is in no sum: all get MEMBER_LOST, which tells the two apart."""
    peers = mesh_of(world, 3)
    programs = [Program(peers[k]) for k in (0, 0, 1, 2)]
    for k, peer in ((1, peers[0]), (3, peers[2])):  # beside another program of its peer, and alone
        all_ask(programs, "open", f"late{k}", 4, 0, 2)
        answers = all_ask(programs[:k] + programs[k + 1:], "sum", "i32", "sum", 7, 8, 1) + [programs[k].ask("sum", "i32", "sum", 7, 8, 1)]
        equal([a.get("error") for a in answers], ["MemberLost"] * 4, f"errors of {answers}")
        expect(all(peer.json("status")["name"] in a["why"] and "was late" in a["why"] for a in answers), f"reasons: {answers}")
    all_ask(programs, "open", "ends", 4, 0)
    ends = programs.pop(1)
    for program in programs:
        program.tell("begin", "sum", "i32", "sum", 7, 8, 1)
    all_ask(programs, "info")
    ends.end()
    answers = [p.answer() for p in programs]
    expect(all(a.get("error") == "MemberLost" and "ended" in a["why"] for a in answers), f"errors of {answers}")


@case
def group_goes_on_when_a_program_joins(world):
    """The second member's HELD is needed for a sum that has only the first one's vector. Its next program starts afresh."""
    peers = mesh_of(world, 3)
    first = Program(peers[0])
    first.ask("open", "flowers", 0, 0, 3600)
    for count in (70000, 8):
        joins = Program(peers[1])
        equal(joins.ask("open", "flowers", 0, 0, 3600)["programs"], 2, "programs after one joined")
        for counted in (1, 2):
            equal(same(all_ask([first, joins], "sum", "i32", "sum", 7, count, 1))["counted"], counted, "programs in the sum")
        joins.end()
        until(lambda: first.ask("info")["programs"] == 1, "it has left")
