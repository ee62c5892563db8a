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
from mycel._ranks._attempt import Attempt
from mycel._ranks._growth import Growth
from mycel._ranks._job import Job
from mycel._ranks._log import log
from mycel._ranks._outcome import Outcome
from mycel._ranks._output import Output
from mycel._ranks._run_once import CommandAttempt
from mycel._ranks._unmounted import Unmounted
from mycel._ranks._waiting import Waiting
from mycel._ranks._wording import MAX_NAMED, counted
from mycel._scripts import _launch_modules
from mycel._scripts._launch import amount, say

RETURN_SECONDS = 600  # for missing hosts; torchrun's rendezvous waits as long
SURVEY_SECONDS = 2
REJOIN_SECONDS = 30  # for a restarted peer to find the job's hosts
PEER_SECONDS = 0.5  # between two looks at that peer
MAX_FALSE_STARTS = 3  # of one member, which is then left out
STATUSES = {_errors.UsageError: 2, _errors.NoPeer: 3, _errors.Refused: 4, _errors.LimitReached: 4}


class Command:
    """The leader of one job. Each attempt gets a new plan, since members come and go."""

    def __init__(self, options: _arguments.Options) -> None:
        self._options = options
        run_id = options.rdzv_id or secrets.token_hex(8)
        self._job = Job(connect(options.home), options, run_id, Growth(options, self._make_plan))
        self._waiting = Waiting(self._job)
        self._trusted = set(self._waiting.history.trusted)  # A name may change hands while the job waits.
        if not self._trusted:
            self._trusted = {_survey.find_member_id(self._job.mesh, options, name) for name in options.trust}
        self._has_cards: bool | None = None  # The first plan chooses GPUs or processors for all attempts.
        self._lost = self._waiting.history.lost  # members, once for each loss since ranks last ran
        self._attempt: Attempt | None = None

    def _make_plan(self) -> _plan.Plan:
        """Surveys the mesh, and plans without the hosts and GPUs that earlier attempts have found unfit."""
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
            lost = [host for host in plan.left_out if host.id in self._lost]
            plan.least = plan.most = max(len(plan.candidates) + len(lost), 1)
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
        """Plans again and again until enough hosts can take part. Raises Refused if waiting doesn't help."""
        end = time.monotonic() + RETURN_SECONDS
        last_reason = ""
        plan = self._make_plan()
        while len(plan.candidates) < plan.least:
            self._release()
            absent = [host for host in plan.left_out if host.may_return]
            lack = f"the job needs {counted(plan.least, 'host')}, and {len(plan.candidates)} can take part"
            has_hope = len(plan.candidates) + len(absent) >= plan.least or self._waiting.places
            if plan.runs_once and has_hope and not self._options.dry_run:
                break  # It waits in the queue, without a limit.
            if not has_hope or self._options.dry_run or time.monotonic() > end:
                for line in _plan.describe_others(plan):
                    say(line)
                raise _errors.Refused(lack)
            reason = f"{lack}; " + "; ".join(f"{host.name} {host.why}" for host in absent)
            if reason != last_reason:
                last_reason = reason
                say(f"waiting: {reason}")
                self._submit(plan)
                _recorder.note_wait(reason)
            time.sleep(SURVEY_SECONDS)
            plan = self._make_plan()
        self._has_cards = plan.has_cards
        return plan

    def _tell_payload(self, payload: _payload.Payload) -> None:
        """Prints what the other hosts get and mount, and warns of files that they will lack."""
        sizes = {}
        for name, paths in payload.groups.items():
            sizes[name] = sum(path.stat().st_size for path in paths if path.is_file())
        for folder in Output(self._options.outputs).folders:
            replica = folder.replica
            sizes[os.path.relpath(folder.path)] = sum(entry.size for entry in replica.known.values())
            for name in sorted(replica.outward_links)[:MAX_NAMED]:
                if f"{folder.path}/{name}" not in self._options.outputs:
                    say(f"warning: the link {name} leads out of --output, so the other hosts don't get it, even by "
                        "--send. Name it by another --output, or use --mount")
        if payload.mounts:
            for line in payload.mounts.describe():
                say(line)
        for line in payload.tools.describe() if payload.tools else ():
            say(line)
        if sizes or not (payload.mounts or self._options.runs_once):
            say("sent to these hosts alone: " + ", ".join(f"{name} ({amount(size)})" for name, size in sizes.items()))
        has_copies = self._options.outputs or not payload.mounts.holds(".")
        if has_copies and not self._options.quiet and not self._options.runs_once:
            say(_remedies.COPIES)
        for warning in payload.warnings:
            say(warning)
        values = {word.rpartition("=")[2] or "." for word in self._options.arguments}  # also of --flag=VALUE
        for path in filter(payload.lacks, values):
            say(f"warning: an argument names {path}, which the other hosts lack. If ranks read it, add --send {path}, "
                "or --mount with its folder")

    def _tell_plan(self, plan: _plan.Plan) -> None:
        """Prints the plan, unless the job has just come out of the queue."""
        if plan.runs_once:
            head = _plan.describe_command(plan, self._options)
        else:
            _survey.measure_bandwidth(self._job.mesh, plan.hosts, self._options.dry_run)
            head = _plan.describe_ranks(plan.hosts, plan.has_cards)
        for line in [*head, *_plan.describe_others(plan)]:
            is_shown = not self._options.quiet or isinstance(line, _plan.Alert)
            if is_shown and not self._waiting.places:
                say(line)

    def _prepare_payload(self, plan: _plan.Plan) -> None:
        """Collects the files for the other hosts, once in a job, and prints what they get."""
        job = self._job
        has_results_place = plan.runs_once or self._options.outputs or self._options.mounts.takes_results
        if not plan.hosts[0].is_local and not has_results_place:
            raise _errors.UsageError(f"rank 0 will run on {plan.hosts[0].name}, so its files would stay there: "
                                     "name the folder that the script writes to, with --output DIR or --mount DIR")
        if not job.payload:
            if plan.runs_once:
                job.payload = _payload.CommandPayload(self._options)
            else:
                job.payload = _payload.Payload(self._options)
            job.unmounted = Unmounted(job.payload)
        shortage = _plan.fit_tools(plan, job.payload, self._options)
        if not self._waiting.history.has_told_payload:
            self._waiting.history.has_told_payload = True
            self._tell_payload(job.payload)
            for line in _plan.describe_surroundings(plan, job.payload, self._options):
                say(line)
        if shortage:
            say(shortage)
        bare = [host for host in plan.hosts if host.needs_packages]
        if bare:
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
        """Runs one attempt.

        The attempt before keeps its places until this one asks, so that no younger job slips in.
        """
        self._make_folders()
        self._submit(plan)
        before = self._attempt
        replaces = before.id if before else self._waiting.places
        if plan.runs_once:
            self._attempt = CommandAttempt(self._job, plan)
        else:
            self._attempt = Attempt(self._job, plan)
        try:
            return asyncio.run(self._attempt.run(replaces))
        finally:
            self._waiting.places = ""
            if before:
                before.release()

    def _await_peer(self) -> None:
        """Waits for this machine's peer to return, and then for it to find the job's hosts.

        A peer that has just started doesn't reach all members yet, and the job mustn't shrink for that.
        """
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
            plan = self._await_plan()
            self._tell_plan(plan)
            if not plan.is_local:
                self._prepare_payload(plan)
            if self._options.dry_run:
                return Outcome(0, is_final=True)
            return self._try(plan)
        except _errors.NoPeer:
            if not self._options.max_restarts:
                raise
            self._job.has_lost_peer = True
            return Outcome()

    def _tell_shrinkage(self) -> None:
        warning = self._job.growth.describe_loss()
        if warning:
            say(warning)

    def _try_until_end(self) -> Outcome:
        """Makes attempts until one is final, or no restart is left. Returns the last outcome."""
        while True:
            outcome = self._plan_and_try()
            if outcome.is_final:
                return outcome
            if outcome.waiting_request:
                self._release()
                self._waiting.become_waiter(outcome.waiting_request, self._trusted, self._lost)  # never returns
            if outcome.grows:
                continue
            if outcome.has_run:
                if self._job.restarts == self._options.max_restarts:
                    return outcome
                self._lost.clear()
                self._job.restarts += 1
                say(f"restart {self._job.restarts} of {self._options.max_restarts}")
            elif self._job.payload and self._job.payload.tools and self._job.payload.tools.give_way(outcome.text):
                continue
            self._lost += outcome.lost

    def run(self) -> int:
        """Runs the job, and returns its exit status."""
        with contextlib.ExitStack() as stack:
            stack.callback(self._release)
            stack.callback(self._tell_shrinkage)
            outcome = self._try_until_end()
            if outcome.lost and not outcome.is_final:
                say(_remedies.explain_loss(outcome.text))
            _recorder.note_cause(outcome.text)
            return outcome.status


def _check_working_folder() -> None:
    """Raises an error if the folder is gone, as it may be after a long wait."""
    try:
        os.getcwd()
    except FileNotFoundError:
        raise _errors.Error("the job's working folder has been deleted; a new one at its path doesn't count") from None


def main(words: list[str]) -> int:
    """Runs `job run` if the first word is "job", and otherwise `torchrun`. Returns the exit status."""
    with contextlib.suppress(OSError):  # peers don't take mycel's descendants for their owner's load (sandbox/usage.h)
        pathlib.Path("/proc/self/comm").write_text("mycel")
    try:
        if words[0] == "job":
            if record := _recorder.find_record(home=words[2]):  # tools/torchrun.c puts --home first.
                _edits.enter_working_folder(record)
            _check_working_folder()
            options = _arguments.parse_job(words[1:])
        else:
            options = _arguments.parse(words[1:])
        if options.verbose:
            _log.print_steps()
            log.debug("mycel %s, Python %s, %s", _version.read(), platform.python_version(), platform.platform())
        os.environ.update(options.reach.env)
        return Command(options).run()
    except (_errors.Error, OSError) as error:
        log.debug("the command ends with %s", type(error).__name__)
        say(str(error))
        _recorder.note_cause(str(error))
        for kind, status in STATUSES.items():
            if isinstance(error, kind):
                return status
        return 1
    except KeyboardInterrupt:
        return 128 + signal.SIGINT
