"""The wait of `mycel job run`. This process becomes a small waiter (tools/job_waiter.h), and then the command again."""
import dataclasses
import json
import os
import sys
from typing import Any, NoReturn

from mycel._ranks._job import Job
from mycel._ranks._plan import Plan
from mycel._ranks._survey import Host

PREFIX, HISTORY, PLACES = "MYCEL_JOB_", "MYCEL_JOB_HISTORY", "MYCEL_JOB_PLACES"
LASTING_FIELDS = ("run_id", "created", "restarts", "unfit", "unsuited", "restored", "has_wrong_append")  # of a Job
_FIRST_VARIABLES = dict(os.environ)  # before --env changes them


@dataclasses.dataclass
class History:
    """The command's state before its wait."""

    trusted: list[str] = dataclasses.field(default_factory=list)  # keys, since names may change hands meanwhile
    lost: list[str] = dataclasses.field(default_factory=list)
    fields: dict[str, Any] = dataclasses.field(default_factory=dict)
    unusable_cards: list[tuple[str, str]] = dataclasses.field(default_factory=list)
    has_told_payload: bool = False


class Waiting:
    """A job's way into the queue and back. Making one restores the job's state if the waiter has started us."""

    def __init__(self, job: Job) -> None:
        self._job = job
        self.history = History(**json.loads(os.environ.pop(HISTORY, "{}")))
        # The hash of the waiter's places, until an attempt has asked for them.
        self.places, _, socket = os.environ.pop(PLACES, "").partition(" ")
        if socket:
            os.set_inheritable(int(socket), False)
        for name, value in self.history.fields.items():
            setattr(job, name, value)
        job.unusable_cards |= {(member, address) for member, address in self.history.unusable_cards}

    def _is_unfit(self, host: Host) -> bool:
        """Tells whether a left-out host mustn't wake the waiting job.

        The peer sees by itself when a member is trusted, or begins to lend tasks or GPUs.
        """
        if host.is_local or host.may_return or host.lacks_trust:
            return False
        has_waited = bool(self.history.fields)  # Then this host may have woken the job in vain.
        may_begin_to_lend = host.why.startswith("lends no tasks") or host.why == host.no_card
        return has_waited or not may_begin_to_lend

    def describe_later_hosts(self, plan: Plan, trusted: set[str]) -> dict[str, object]:
        """The fields of ranks_place that name the members which the job may try once they have room."""
        later: list[str] | bool
        if self._job.options.host:
            later = sorted(host.id for host in plan.candidates + plan.left_out if not host.lacks_trust)
        elif trusted:
            later = sorted(trusted)
        else:
            later = True  # any member that the peer trusts
        return {"later": later, "unfit": sorted(host.id for host in plan.left_out if self._is_unfit(host))}

    def become_waiter(self, request: dict[str, Any], trusted: set[str], lost: list[str]) -> NoReturn:
        """Replaces this process by the waiter, which repeats `request`. The job's state goes along in variables."""
        job = self._job
        history = History(sorted(trusted), lost, {name: getattr(job, name) for name in LASTING_FIELDS},
                          sorted(job.unusable_cards), self.history.has_told_payload or bool(job.payload))
        variables = _FIRST_VARIABLES | {name: value for name, value in os.environ.items() if name.startswith(PREFIX)}
        variables[HISTORY] = json.dumps(dataclasses.asdict(history))
        text = json.dumps(request | {"verb": "ranks_place", "stands_in": True, "replaces": ""})
        program, command = variables["MYCEL_PROGRAM"], [sys.executable, *sys.orig_argv[1:]]
        sys.stdout.flush()
        os.execve(program, [program, "job-waiter", job.options.home, text, *command], variables)
