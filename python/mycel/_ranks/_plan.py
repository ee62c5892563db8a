"""The plan of a job: the hosts that may take part, their ranks, and the text that says so."""
import collections
import dataclasses
import sys
from collections.abc import Iterator

from mycel._base._errors import LimitReached
from mycel._ranks import _environment, _torch_version
from mycel._ranks._arguments import MAX_HOST_RANKS, MAX_HOSTS, Options
from mycel._ranks._survey import Host, judge_torch
from mycel._scripts._launch import amount

MAX_CANDIDATES = 96  # as in sched/gang.h
MAX_NAMED = 8


class Alert(str):
    """A line of the plan that --quiet shows, too."""


def counted(number: int, noun: str) -> str:
    return f"{number} {noun}{'' if number == 1 else 's'}"


def names_of(hosts: list[Host]) -> str:
    more = f" and {len(hosts) - MAX_NAMED} more" if len(hosts) > MAX_NAMED else ""
    return ", ".join(host.name for host in hosts[:MAX_NAMED]) + more


@dataclasses.dataclass
class Plan:
    candidates: list[Host]  # the first are preferred
    left_out: list[Host]
    least: int
    most: int
    has_cards: bool
    runs_once: bool = False
    later_hosts: dict[str, object] = dataclasses.field(default_factory=dict)  # as in _waiting.py

    @property
    def hosts(self) -> list[Host]:
        """Those that it gets if none is busy. A command that runs once may get any."""
        return self.candidates if self.runs_once else self.candidates[:self.most]

    @property
    def is_local(self) -> bool:
        return all(host.is_local for host in self.hosts)


def describe_row(host: Host, has_cards: bool) -> dict[str, object]:
    """A candidate, as this machine's peer takes it."""
    bits = [card.bit for card in host.cards if has_cards]
    return {"member": host.id, "ranks": host.ranks, "cards": sum(set(bits)) if all(bits) else 0}


def _leave_out(host: Host, why: str) -> None:
    if why and (not host.why or host.may_return):
        host.why, host.may_return = why, False


def _choose_cards(hosts: list[Host], options: Options) -> bool:
    """Cards and processors are never mixed, since all ranks wait for the slowest."""
    if options.gpu_memory:
        return True
    wanted = options.nproc_per_node
    if isinstance(wanted, str) and wanted != "auto":
        return wanted == "gpu"
    return any(len(host.cards) >= (wanted if isinstance(wanted, int) else 1) for host in hosts if not host.why)


def _drop_small_gpus(host: Host, memory_bytes: int) -> None:
    large = [card for card in host.cards if card.capacity_bytes >= memory_bytes]
    if large != host.cards:
        count = f"only {counted(len(large), 'GPU')}" if large else "no GPU"
        host.no_card = f"has {count} with the {memory_bytes / (1 << 30):.1f} GiB of --gpu-memory"
        host.cards = large


def _give_ranks(host: Host, wanted: int | str | None, has_cards: bool) -> None:
    if isinstance(wanted, int):
        host.ranks = wanted
    elif has_cards:
        host.ranks = max(len(host.cards), 1)
    else:
        host.ranks = host.cpus if wanted else 1
    if has_cards and len(host.cards) < host.ranks:
        verb = "has" if host.is_local else "lends"
        lack = f"{verb} {counted(len(host.cards), 'usable card')}, and its ranks need {host.ranks}"
        flag = f" (--nproc-per-node {wanted})" if host.cards else ""
        _leave_out(host, (host.no_card or lack) + flag)
    elif host.ranks > MAX_HOST_RANKS:
        raise LimitReached(f"{host.name} would get {host.ranks} ranks, and a host has at most {MAX_HOST_RANKS}: "
                           "give --nproc-per-node a number")


def _plan_command(hosts: list[Host], options: Options) -> Plan:
    """For `job run`. A host's `ranks` are the most GPUs that it could give."""
    least, most = options.nnodes
    # A lending peer on this machine keeps the turns for its GPUs.
    lent = {card.pci for host in hosts if host.shares_machine and not host.why for card in host.cards}
    hosts[0].cards = [card for card in hosts[0].cards if card.pci not in lent]
    present = [host for host in hosts if not host.why]
    has_absent = any(host.may_return for host in hosts)
    for host in present:
        host.ranks = min(len(host.cards), options.gpus, MAX_HOST_RANKS) if options.gpus else 1
    for host in present:
        partners = sorted((other.ranks for other in present if other is not host), reverse=True)[:most - 1]
        if not host.ranks or host.ranks + sum(partners) < options.gpus:
            verb = "has" if host.is_local else "lends"
            host.why = host.no_card or f"{verb} {counted(host.ranks, 'usable GPU')}"
            if host.ranks:
                host.why += f", too few for {options.gpus} on {counted(most, 'host')} (--nnodes)"
            host.may_return = bool(host.ranks) and most > 1 and has_absent
    candidates = [host for host in hosts if not host.why][:MAX_CANDIDATES]
    return Plan(candidates, [host for host in hosts if host.why], least, most, bool(options.gpus), runs_once=True)


def make(hosts: list[Host], options: Options, has_cards: bool | None = None) -> Plan:
    """`hosts` begins with this machine. A restart passes the first plan's `has_cards`."""
    for host in hosts:
        _drop_small_gpus(host, options.gpu_memory)
    if options.runs_once:
        return _plan_command(hosts, options)
    here, taken = hosts[0], {card.pci for card in hosts[0].cards}
    for host in hosts[1:]:
        if host.site != here.site and not options.trust and not options.nnodes:
            _leave_out(host, "is at another site; --trust or --nnodes takes it all the same")
        if host.shares_machine:
            host.cards = [card for card in host.cards if card.pci not in taken]
            taken |= {card.pci for card in host.cards}
    if has_cards is None:
        has_cards = _choose_cards(hosts, options)
    for host in hosts:
        if not host.why:
            _give_ranks(host, options.nproc_per_node, has_cards)
    if not here.why and (why := judge_torch(here.versions["torch"], options)):
        for host in hosts[1:]:
            _leave_out(host, f"can't take part, since this machine {why}")
    candidates = [host for host in hosts if not host.why]
    least, most = options.nnodes or (max(len(candidates), 1),) * 2
    if most > MAX_HOSTS:
        raise LimitReached(f"{most} hosts could take part, and a job has at most {MAX_HOSTS}: give --nnodes")
    return Plan(candidates[:MAX_CANDIDATES], [host for host in hosts if host.why], least, most, has_cards)


def _describe_host(host: Host, has_cards: bool) -> str:
    cards = collections.Counter(f"{card.name} ({card.memory_bytes / (1 << 30):.0f} GiB)"
                                for card in host.cards[:host.ranks] if has_cards)
    room = [*(f"{count} x {card}" for card, count in cards.items()), counted(host.cpus, "processor")]
    versions = ", ".join(f"{name} {version}" for name, version in host.versions.items() if version)
    if host.is_local:
        return f"this machine; {', '.join(room)}; {versions}"
    bandwidth = f"{host.bits_per_second / 1e6:,.0f} Mbit/s" if host.bits_per_second else "bandwidth not measured"
    return f"{', '.join(room)}, {amount(host.memory_bytes)}; {versions}; {bandwidth}"


def describe_torch_versions(hosts: list[Host]) -> str:
    """Empty, unless the hosts' PyTorchs differ in more than their patch level or their build."""
    by_version = collections.defaultdict(list)
    for host in hosts:
        if version := host.versions.get("torch"):
            by_version[version].append(host)
    if len(set(map(_torch_version.parse, by_version))) < 2:
        return ""
    listed = "; ".join(f"{version} on {names_of(owners)}" for version, owners in by_version.items())
    return (f"the hosts have different versions of PyTorch ({listed}). DDP works across versions, but FSDP and other "
            "parts may call different collectives, or pickle different classes")


def describe_ranks(hosts: list[Host], has_cards: bool) -> Iterator[str]:
    size, first = sum(host.ranks for host in hosts), 0
    batch = f"; as under torchrun, a step takes {size} of the script's batches" if size > 1 else ""
    yield f"{counted(size, 'rank')} on {counted(len(hosts), 'host')}{batch}"
    for host in hosts:
        span = f"rank {first}" if host.ranks == 1 else f"ranks {first}-{first + host.ranks - 1}"
        yield f"  {span} on {host.name}: {_describe_host(host, has_cards)}"
        first += host.ranks
    if len({host.ranks for host in hosts}) > 1:
        yield Alert("warning: the hosts have unequal numbers of ranks, and Lightning and some scripts assume equal "
                    f"ones. --nproc-per-node {min(host.ranks for host in hosts)} gives these")
    if versions := describe_torch_versions(hosts):
        yield Alert(f"warning: {versions}")
    if resting := [host for host in hosts if host.may_rest]:
        yield (f"note: the job fails if {names_of(resting)} should rest, as a lender does while its owner needs it. "
               "--max-restarts starts the job again")


def _describe_environment(host: Host) -> str:
    if host.lent_cause:
        return f"in its lent environment, since {host.lent_cause}"
    return f"in your environment {sys.prefix}" if _environment.is_activated() else "with its system's programs"


def describe_place(host: Host) -> str:
    """The place that a command has got."""
    models = collections.Counter(card.name for card in host.cards)
    gpus = ", ".join(f"{count} x {name}" for name, count in models.items())
    return f"{host.name}, with {gpus or counted(host.cpus, 'processor')}, {_describe_environment(host)}"


def describe_command(plan: Plan, options: Options) -> Iterator[str]:
    hosts = counted(plan.most, "host") if plan.least == plan.most else f"{plan.least} to {plan.most} hosts"
    if options.gpus:
        yield f"the command gets {counted(options.gpus, 'free GPU')} on {hosts} of these:"
    else:
        yield f"without --gpus, the command gets processors and no GPU, on {hosts} of these:"
    by_environment = collections.defaultdict(list)
    for host in plan.candidates:
        by_environment[_describe_environment(host)].append(host)
    for environment, alike in by_environment.items():
        yield f"  {names_of(alike)}: {environment}"


def describe_others(plan: Plan) -> Iterator[str]:
    if spare := plan.candidates[len(plan.hosts):]:
        limit = f"{names_of(spare)}, since --nnodes allows {counted(plan.most, 'host')}"
        yield Alert(f"left out: {limit}") if plan.is_local else f"spare: {limit}"
    by_reason = collections.defaultdict(list)
    for host in plan.left_out:
        by_reason[host.why].append(host)
    for why, hosts in by_reason.items():
        yield Alert(f"left out: {'each of ' * (len(hosts) > 1)}{names_of(hosts)} {why}")
    is_short = len(plan.candidates) < plan.least or all(host.is_local for host in plan.candidates)
    names = [host.name for host in plan.left_out if host.lacks_trust][:MAX_NAMED]
    if is_short and names:
        yield Alert(f"no further host takes part without --trust {','.join(names)}. Ranks unpickle each other's bytes, "
                    "so that flag lets these members run any code as you on this machine, and read the job's files")
    yield from (f"note: {host.name} {host.no_card}" for host in plan.hosts if host.no_card)
    if not plan.has_cards and not plan.is_local and (idle := [host for host in plan.hosts if host.cards]):
        yield Alert("warning: with this --nproc-per-node the ranks use processors, and not the cards of "
                    + names_of(idle))
