"""The command: it plans the job, and makes one attempt after the other."""
import asyncio
import contextlib
import os
import pathlib
import platform
import secrets
import signal
import time

from mycel._base import _errors, _version
from mycel._mesh import connect
from mycel._ranks import _arguments, _edits, _log, _payload, _plan, _recorder, _remedies, _survey
from mycel._ranks._attempt import Attempt, Job, Outcome
from mycel._ranks._growth import Growth
from mycel._ranks._log import log
from mycel._ranks._output import Output
from mycel._ranks._run_once import CommandAttempt
from mycel._ranks._waiting import Waiting
from mycel._scripts import _launch_modules
from mycel._scripts._launch import amount, say

RETURN_SECONDS = 600  # for missing hosts; torchrun's rendezvous waits as long
SURVEY_SECONDS = 2
REJOIN_SECONDS, PEER_SECONDS = 30, 0.5  # for a restarted peer to find the job's hosts; between two looks at it
MAX_FALSE_STARTS = 3  # of one member, which is then left out
STATUSES = {_errors.UsageError: 2, _errors.NoPeer: 3, _errors.Refused: 4, _errors.LimitReached: 4}


class Command:
    def __init__(self, options: _arguments.Options) -> None:
        self._options = options
        _edits.note_submission(options)
        run_id = options.rdzv_id or secrets.token_hex(8)
        self._job = Job(connect(options.home), options, run_id, Growth(options, self._make_plan))
        self._waiting = Waiting(self._job)
        named = (self._job.mesh.member(name).key.hex() for name in options.trust)
        self._trusted = set(self._waiting.history.trusted or named)  # names may change hands
        self._has_cards: bool | None = None
        self._lost = self._waiting.history.lost  # members, once for each loss since ranks last ran
        self._attempt: Attempt | None = None

    def _make_plan(self) -> _plan.Plan:
        hosts = _survey.survey(self._job.mesh, self._options, self._trusted, set(self._lost))
        for host in hosts:
            host.cards = [card for card in host.cards if (host.id, card.pci) not in self._job.unusable_cards]
            if self._lost.count(host.id) >= MAX_FALSE_STARTS and not host.why:
                host.why = "was lost at each start"
            if host.id in self._job.unsuited and not host.why:
                _survey.give_up_environment(host, self._job.unsuited[host.id])
            host.why = self._job.unfit.get(host.id, host.why)
        plan = _plan.make(hosts, self._options, self._has_cards)
        if not self._options.nnodes and not self._job.restarts:  # only a restart does without a planned host
            plan.least = plan.most = max(len(plan.candidates) + sum(one.id in self._lost for one in plan.left_out), 1)
        if plan.runs_once:
            plan.later_hosts = self._waiting.describe_later_hosts(plan, self._trusted)
        log.debug("planned %d to %d hosts, on %s; candidates: %s", plan.least, plan.most,
                  "GPUs" if plan.has_cards else "processors", _plan.names_of(plan.candidates))
        return plan

    def _submit(self, plan: _plan.Plan) -> None:
        gpus = self._options.gpus
        if plan.has_cards and not plan.runs_once:
            gpus = sum(host.ranks for host in plan.hosts)
        _recorder.submit(self._options, self._job.created, gpus)

    def _await_plan(self) -> _plan.Plan:
        end, told = time.monotonic() + RETURN_SECONDS, ""
        while len((plan := self._make_plan()).candidates) < plan.least:
            self._release()
            absent = [host for host in plan.left_out if host.may_return]
            lack = f"the job needs {_plan.counted(plan.least, 'host')}, and {len(plan.candidates)} can take part"
            has_hope = len(plan.candidates) + len(absent) >= plan.least or self._waiting.places
            if plan.runs_once and has_hope and not self._options.dry_run:
                break  # It waits in the queue, without a limit.
            if not has_hope or self._options.dry_run or time.monotonic() > end:
                for line in _plan.describe_others(plan):
                    say(line)
                raise _errors.Refused(lack)
            if told != (told := f"waiting: {lack}; " + "; ".join(f"{host.name} {host.why}" for host in absent)):
                say(told)
                self._submit(plan)
                _recorder.note_wait(told.removeprefix("waiting: "))
            time.sleep(SURVEY_SECONDS)
        self._has_cards = plan.has_cards
        return plan

    def _tell_payload(self, payload: _payload.Payload) -> None:
        sizes = {name: sum(path.stat().st_size for path in paths if path.is_file())
                 for name, paths in payload.groups.items()}
        for folder in Output(self._options.outputs).folders:
            replica = folder.replica
            sizes[os.path.relpath(folder.path)] = sum(entry.size for entry in replica.known.values())
            for name in sorted(replica.outward_links)[:_plan.MAX_NAMED]:
                if f"{folder.path}/{name}" not in self._options.outputs:
                    say(f"warning: the link {name} leads out of --output, so the other hosts don't get it, even by "
                        "--send. Name it by another --output, or use --mount")
        for line in payload.mounts.describe() if payload.mounts else ():
            say(line)
        if sizes or not (payload.mounts or self._options.runs_once):
            say("sent to these hosts alone: " + ", ".join(f"{name} ({amount(size)})" for name, size in sizes.items()))
        has_copies = self._options.outputs or not payload.mounts.holds(".")
        if has_copies and not self._options.quiet and not self._options.runs_once:
            say(_remedies.COPIES)
        for warning in payload.warnings:
            say(warning)
        for path in filter(payload.lacks, {word.rpartition("=")[2] or "." for word in self._options.arguments}):
            say(f"warning: an argument names {path}, which the other hosts lack. If ranks read it, add --send {path}, "
                "or --mount with its folder")

    def _tell_plan(self, plan: _plan.Plan) -> None:
        job = self._job
        if plan.runs_once:
            head = _plan.describe_command(plan, self._options)
        else:
            _survey.measure_bandwidth(job.mesh, plan.hosts, self._options.dry_run)
            head = _plan.describe_ranks(plan.hosts, plan.has_cards)
        for line in [*head, *_plan.describe_others(plan)]:
            is_shown = not self._options.quiet or isinstance(line, _plan.Alert)
            if is_shown and not self._waiting.places:
                say(line)
        if plan.is_local:
            return
        has_results_place = plan.runs_once or self._options.outputs or self._options.mounts.takes_results
        if not plan.hosts[0].is_local and not has_results_place:
            raise _errors.UsageError(f"rank 0 will run on {plan.hosts[0].name}, so its files would stay there: "
                                     "name the folder that the script writes to, with --output DIR or --mount DIR")
        if not job.payload:
            job.payload = (_payload.CommandPayload if plan.runs_once else _payload.Payload)(self._options)
            if not self._waiting.history.has_told_payload:
                self._tell_payload(job.payload)
        if bare := [host for host in plan.hosts if host.needs_packages]:
            size = sum(_launch_modules.sizes_of(job.payload.packages).values())
            say(f"your Python and {len(job.payload.packages)} packages ({amount(size)}) go to {_plan.names_of(bare)} "
                "through the store, once. An owner avoids that with: mycel lend tasks --lend-python DIR")

    def _make_folders(self) -> None:
        options = self._options
        for folder in filter(None, [*options.made_folders, options.log_dir]):
            os.makedirs(folder, exist_ok=True)
        if any([*options.redirects.values(), *options.tee.values()]):
            self._job.make_logs()

    def _release(self) -> None:
        if self._attempt:
            self._attempt.release()
        self._attempt = None

    def _try(self, plan: _plan.Plan) -> Outcome:
        """The attempt before keeps its places until this one asks, so that no younger job slips in."""
        self._make_folders()
        self._submit(plan)
        before, self._attempt = self._attempt, (CommandAttempt if plan.runs_once else Attempt)(self._job, plan)
        try:
            return asyncio.run(self._attempt.run(before.id if before else self._waiting.places))
        finally:
            self._waiting.places = ""
            if before:
                before.release()

    def _await_peer(self) -> None:
        """A peer that has just started doesn't reach all members yet, and the job mustn't shrink for that."""
        self._release()
        self._lost.clear()
        self._job.has_lost_peer = False
        say(f"waiting: this machine's peer has {RETURN_SECONDS} s to return; 'mycel up --detach' starts it")
        former = {host.id for host in self._job.growth.hosts}
        began = absent = time.monotonic()
        while time.monotonic() < absent + REJOIN_SECONDS:
            time.sleep(PEER_SECONDS)
            try:
                if former <= {host.id for host in self._make_plan().candidates}:
                    return
            except (_errors.NoPeer, _errors.TimedOut):
                absent = time.monotonic()
                if absent > began + RETURN_SECONDS:
                    raise

    def _plan_and_try(self) -> Outcome:
        if self._job.has_lost_peer:
            self._await_peer()
        try:
            self._tell_plan(plan := self._await_plan())
            return Outcome(0, is_final=True) if self._options.dry_run else self._try(plan)
        except _errors.NoPeer:
            if not self._options.max_restarts:
                raise
            self._job.has_lost_peer = True
            return Outcome()

    def _tell_shrinkage(self) -> None:
        if warning := self._job.growth.describe_loss():
            say(warning)

    def run(self) -> int:
        with contextlib.ExitStack() as stack:
            stack.callback(self._release)
            stack.callback(self._tell_shrinkage)
            while True:
                outcome = self._plan_and_try()
                if outcome.waiting_request and not outcome.is_final:
                    self._release()
                    self._waiting.become_waiter(outcome.waiting_request, self._trusted, self._lost)
                if outcome.grows and not outcome.is_final:
                    continue
                if outcome.is_final or (outcome.has_run and self._job.restarts == self._options.max_restarts):
                    if outcome.lost and not outcome.is_final:
                        say(_remedies.explain_loss(outcome.text))
                    _recorder.note_cause(outcome.text)
                    return outcome.status
                if outcome.has_run:
                    self._lost.clear()
                    self._job.restarts += 1
                    say(f"restart {self._job.restarts} of {self._options.max_restarts}")
                self._lost += outcome.lost


def main(words: list[str]) -> int:
    with contextlib.suppress(OSError):  # peers don't take mycel's descendants for their owner's load (sandbox/usage.h)
        pathlib.Path("/proc/self/comm").write_text("mycel")
    try:
        options = (_arguments.parse_job if words[0] == "job" else _arguments.parse)(words[1:])
        if options.verbose:
            _log.print_steps()
            log.debug("mycel %s, Python %s, %s", _version.read(), platform.python_version(), platform.platform())
        os.environ.update(options.reach.env)
        return Command(options).run()
    except (_errors.Error, OSError) as error:
        log.debug("the command ends with %s", type(error).__name__)
        say(str(error))
        _recorder.note_cause(str(error))
        return next((status for kind, status in STATUSES.items() if isinstance(error, kind)), 1)
    except KeyboardInterrupt:
        return 128 + signal.SIGINT
