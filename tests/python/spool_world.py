"""A seeded history of a user, their unattended jobs and faults, and the model that checks a spool's invariants.

The model reads only the disks and the line's bytes. Each write has a content of its own, so a content is a version.
The invariants' numbers are those of mycel/_ranks/_spool/__init__.py.
"""
import asyncio
import collections
import contextlib
import dataclasses
import itertools
import json
import os
import pathlib
import random
import time

import spool_machines
from spool_files import (FIXED, FORBIDDEN, GUARDED, KEPT, NAMES, SECRET, SECRETS, clear_way, overlap, read, read_states,
                         read_versions, remove)
from spool_machines import HOST, SPOOLER, STARTER, Killed, Machines

from mycel._base._errors import Error
from mycel._ranks._spool._witness import Witness

STEPS = 12


@dataclasses.dataclass
class Job:
    """A job as the model knows it, and also its supervisor. A sweep runs its `parts` one after the other."""

    id: str
    folders: dict
    after: list
    parts: int  # 0: it is no sweep
    part: int = 1
    known_edits: int = 0  # the number of the user's edits before its start
    host: object = None  # the spooler that has last launched it
    order: str = ""
    record: str = ""
    status: int | None = None  # in the spool
    output: str = ""
    missed: set = dataclasses.field(default_factory=set)  # the parts that have missed a file of the starter's
    touched: set = dataclasses.field(default_factory=set)
    has_checked: bool = False  # its files, before this part or attempt
    is_forfeited: bool = False  # Its spool was deleted.
    is_settled: bool = False  # The starter shows its end.

    def poll(self):
        return self.status

    @property
    def is_running(self):
        return self.status is None and bool(self.host) and not self.host.is_dead

    @property
    def is_tainted(self):
        return bool(self.missed) or any(job.is_tainted for job in self.after)


class World:
    """One seed's history. `counts` tells which cases it has met. `unmounted` is a file for the jobs to miss."""

    def __init__(self, top, seed, unmounted):
        self.random = random.Random(seed)
        self.machines = Machines(top, self)
        self.user = f"{top}/user"
        self.copy = self.machines.spool + self.user
        self.jobs, self.history, self.violations, self.counts = {}, [], [], collections.Counter()
        self.fault, self.countdown, self.bustle = "", 0, 0.0
        self._clock = itertools.count(1)
        self._seen = {}  # the starter's versions at the last look
        self._written = set()  # the paths and versions that jobs have written ..
        self._replaced = set()  # .. and those that they have replaced or deleted, unless the user wrote them later
        self._owed = {}  # by paths: a job's version that the starter hasn't had yet, its job, and its part
        self._deleted = {}  # by paths: the version that a job has deleted, and that job
        self._edited = set()  # the paths that the user has changed since the first submission's start
        self._edits = []  # the paths and versions that the user has written, in their order
        self._fixed, self._unmounted = {}, unmounted
        self._shows_state = False
        self.is_damaged = False  # The host has changed the spool without a job (spool_damage.py).
        self._is_hostile = self.random.random() < 0.25
        self._misses = self.random.random() < 0.4
        self._quiet_user = self.random.random() < 0.25

    def require(self, holds, text):
        """The product would take an exception in its own calls for a broken line, so this only notes it."""
        if not holds:
            self.violations.append(text)

    # ---- files ----

    def _write(self, path, text, mode="w"):
        """Each write gets a time of its own, as it does after the wait that the product's `settle` has."""
        if mode == "w" and (os.path.islink(path) or os.path.isdir(path) or self.random.random() < 0.5):
            remove(path)
        with open(path, mode) as file:
            file.write(text)
        os.utime(path, (1e9 + next(self._clock),) * 2)

    def _change(self, top, who, names):
        name, other = self.random.choice(names), self.random.choice(names)
        verb = self.random.choice(("write", "write", "write", "append", "append", "delete", "rename", "link"))
        if verb == "append" and self.random.random() < 0.5:
            name = "project/log"
        path, text = f"{top}/{name}", f"{who:4} {next(self._clock):05}\n"
        is_reached = os.path.lexists(path) and os.path.realpath(os.path.dirname(path)) == os.path.dirname(path)
        if verb == "append" and is_reached and os.path.isfile(path) and not os.path.islink(path):
            self._write(path, text, "a")
        elif verb == "delete" and is_reached:
            remove(path)
        elif verb == "rename" and is_reached and not overlap(name, other):
            clear_way(top, other)
            remove(f"{top}/{other}")
            os.rename(path, f"{top}/{other}")
            self.history.append(f"{who}: rename {name} {other}")
            return [name, other]
        else:
            clear_way(top, name)
            if verb == "link":
                remove(path)
                os.symlink("../" * name.count("/") + "outside" + "/." * next(self._clock), path)
            else:
                verb = "write"
                self._write(path, text)
        self.history.append(f"{who}: {verb} {name} {text.strip()}")
        return [name]

    def _fill(self):
        for name, text in (SECRETS | FIXED).items():
            os.makedirs(os.path.dirname(f"{self.user}/{name}"), exist_ok=True)
            self._write(f"{self.user}/{name}", text)
        os.link(f"{self.user}/project/.env", f"{self.user}/project/twin")
        self._fixed = SECRETS | FIXED
        for _ in range(6):
            self._change(self.user, "user", NAMES)
        self._seen = read_versions(self.user)

    def edit(self):
        if self._quiet_user:
            return
        self.look()
        if self.random.random() < 0.1:
            name = self.random.choice(list(SECRETS))
            self._fixed[name] += "# more\n"
            self._write(f"{self.user}/{name}", "# more\n", "a")
            return
        names = self._change(self.user, "user", NAMES)
        earlier, self._seen = self._seen, read_versions(self.user)
        self._edits += self._seen.items() - earlier.items()
        self._edited.update(names, (name for name, _ in earlier.items() ^ self._seen.items()))

    # ---- the jobs ----

    def launch(self, order, host):
        job = self.jobs[order.id]
        self.require(not job.is_running and job.status is None, f"invariant 2: {job.id} has started twice")
        is_noted = os.path.exists(f"{self.machines.home}/spools/{HOST}/jobs/{job.id}")
        self.require(is_noted, f"invariant 2: {job.id} has started, and its starter doesn't know")
        self.counts["revived" if job.host else "started"] += 1
        if not job.host:
            job.known_edits = len(self._edits)
        job.has_checked = False
        job.host, job.order, job.record = host, order.folder, order.record
        self._save_row(job)
        return job

    def _save_row(self, job):
        row = {"id": job.id, "state": {None: "running", 0: "done"}.get(job.status, "failed"), "status": job.status}
        if job.parts:
            row["sweep"] = {"done": job.part - 1, "failed": 0}
        self._write(f"{job.record}/job.json", json.dumps(row))

    def _finds_damage(self, job):
        return bool(Witness(self.machines.spool, job.id).find_damage())

    @contextlib.contextmanager
    def _witnessed(self, job):
        """Logs and notes the job's changes, as its mounts' server and its witness do."""
        earlier, mark = read_states(self.copy), len(self.history)
        yield
        changed = {name for name, _ in earlier.items() ^ read_states(self.copy).items()}
        renamed = [name for line in self.history[mark:] if line.startswith("job: rename") for name in line.split()[2:]]
        log = [f"P{self.user}/{name}\0" for name in changed] + [f"T{self.user}/{name}\0" for name in renamed]
        self._write(f"{job.record}/written", "".join(log), "a")
        reported = {name for name in changed if not name.startswith(tuple(f"{tree}/" for tree in renamed))}
        Witness(self.machines.spool, job.id).write_notes({f"{self.user}/{name}": name in renamed
                                                          for name in reported.union(renamed)})

    def _end(self, job, status):
        status = status or int(self._finds_damage(job))
        self.require(status != 1 or self.is_damaged or not self._finds_damage(job), f"{job.id} sees damage")
        job.has_checked = False
        self.history.append(f"{job.id[:8]}: end of part {job.part} with {status}")
        if job.parts:
            event = {"event": "job", "job": job.part, "state": "failed" if status else "done", "status": status}
            self._write(f"{job.record}/events", json.dumps(event) + "\n", "a")
            job.part += 1
        if status or job.part > job.parts:
            job.status = status
        self._save_row(job)

    def _work(self, job):
        names = [name for name in NAMES if job.folders.get(f"{self.user}/{name.partition('/')[0]}")]
        earlier = read_versions(self.copy)
        with self._witnessed(job):
            named = self._change(self.copy, "job", names)
        later = read_versions(self.copy)
        changed = sorted({name for name, _ in earlier.items() ^ later.items()})
        job.touched.update(named, changed)
        self._write(f"{job.record}/written", "".join(f"P{self.user}/{name}\0" for name in named), "a")
        self.take_work(named + changed)
        for name in changed:
            self._owed.pop(name, None)
            self._deleted.pop(name, None)
            is_later_edit = (name, earlier.get(name)) in self._edits[job.known_edits:]
            if name in earlier and not is_later_edit:
                self._replaced.add((name, earlier[name]))
            if name in later:
                self._written.add((name, later[name]))
                self._owed[name] = later[name], job, job.part
            else:
                self._deleted[name] = earlier[name], job
        job.output += f"line {next(self._clock)}\n"
        self._write(f"{job.record}/output.0", job.output[len(read(f"{job.record}/output.0")):], "a")

    def take_work(self, names):
        """A job has changed these paths."""

    def _miss(self, job):
        is_needed, is_late = self.random.random() < 0.6, self.random.random() < 0.6
        number, path = job.part if job.parts else 0, self._unmounted + ("" if is_needed else ".absent")
        line = json.dumps([number, "lender", path, 0 if is_late else time.time() + 1e6])
        self._write(f"{job.order}/misses", f"\n{line}\n", "a")
        self.history.append(f"{job.id[:8]}: miss {line}")
        if is_needed:
            job.missed.add(job.part)

    def _obey(self, job):
        """Tells whether the job may go on."""
        verdict = f"{job.order}/verdict-{job.part if job.parts else 0}"
        if os.path.exists(f"{job.record}/cancel") or any(one.status or one.is_forfeited for one in job.after):
            self._end(job, 130)
        elif os.path.exists(verdict):
            os.remove(verdict)
            self._end(job, 1)
        return job.status is None and all(one.status == 0 for one in job.after)

    def step_job(self, hurries=False):
        running = [job for job in self.jobs.values() if job.is_running]
        if not running or not self._obey(job := self.random.choice(running)):
            return
        chance = self.random.random()
        if not job.has_checked and self._finds_damage(job):
            self.counts["refused starts"] += 1
            self._end(job, 1)
            return
        job.has_checked = True
        if hurries or chance < 0.15:
            self._end(job, int(self.random.random() < 0.1))
        elif chance < 0.25 and self._misses:
            self._miss(job)
        elif chance > 0.7 and self._is_hostile:
            name = self.random.choice(FORBIDDEN)
            with self._witnessed(job):
                clear_way(self.copy, name)
                remove(f"{self.copy}/{name}")
                if self.random.random() < 0.7:
                    self._write(f"{self.copy}/{name}", "hostile")
            self.history.append(f"hostile: {name}")
        else:
            self._work(job)

    async def _keep_tending(self):
        while True:
            await asyncio.sleep(0.5)
            for job in self.jobs.values():
                if job.is_running and os.path.exists(f"{job.record}/cancel"):
                    self._obey(job)
            self.machines.tend()

    # ---- the faults ----

    def _is_due(self, *faults):
        if self.fault not in faults:
            return False
        self.countdown -= 1
        if self.countdown == 0:
            self.history.append(f"fault: {self.fault}")
            self.counts[self.fault] += 1
        return self.countdown == 0

    def before_message(self, process, message):
        """Returns None to cut the line."""
        self.require(SECRET.encode() not in message, f"invariant 1: a secret travels: {message[:200]}")
        if self._is_due("cut"):
            return None
        if self.random.random() < self.bustle:
            self.edit() if self.random.random() < 0.3 else self.step_job()
        return message

    def before_change(self, process, paths):
        if process.side == STARTER:
            if self._shows_state:
                self._check_records()
            self._shows_state = paths[-1].endswith(("/job.json", "/events"))
            for path in paths:
                self.check_place(path)
        if self._is_due(f"kill {process.side}"):
            self.history.append(f"before {paths}")
            process.kill()
        if self._is_due(f"full {process.side}"):
            self.history.append(f"before {paths}")
            folders = (self.user, self.user, self.machines.home, (self.user, self.machines.home))
            self.machines.full = self.random.choice(folders) if process.side == STARTER else self.machines.spool

    @contextlib.contextmanager
    def _with_faults(self, most):
        self.fault = self.random.choice(("", "", "", "cut", "cut", f"kill {STARTER}", f"kill {STARTER}",
                                         f"kill {SPOOLER}", f"full {STARTER}", f"full {STARTER}", f"full {SPOOLER}"))
        self.countdown = self.random.randint(1, most // 2 if self.fault in ("cut", f"full {STARTER}") else most)
        self.bustle = self.random.choice((0, 0.05, 0.3))
        try:
            yield
        except (Killed, Error, OSError) as error:
            self.history.append(f"it ends with {error!r}")
            is_explained = self.countdown <= 0 or self.bustle or isinstance(error, Killed) or "--after" in str(error)
            awaits_job = self.is_damaged and "Wait for that job" in str(error)  # That one may be writing there.
            self.require(is_explained or awaits_job, f"it has failed without a fault: {error!r}")
        finally:
            self.fault, self.bustle = "", 0
            self.machines.full = ""

    # ---- the checks ----

    def check_place(self, path):
        if path.startswith(f"{self.machines.home}/") and ".." not in path:
            return
        name = os.path.relpath(path, self.user)
        is_direct = os.path.realpath(os.path.dirname(path)) == os.path.dirname(path)
        is_mounted = any(job.folders.get(f"{self.user}/{name.partition('/')[0]}") and not job.is_settled
                         for job in self.jobs.values()) or name.startswith("project/")
        is_own = os.path.basename(name).startswith(".mycel-incoming-") and name.startswith("data/")
        self.require(is_direct and (is_mounted or is_own) and not GUARDED.search(name),
                     f"invariant 4: the starter changes {name}")

    def _find_origin(self, name):
        """Returns the path whose version a kept file is."""
        found = KEPT.match(name)
        if not found:
            return name
        inside, top = name[found.end():], f"{self.user[1:]}/"
        return inside.removeprefix(top) if inside.startswith(top) else f"project/{inside}"

    def look(self):
        """Judges all changes on the starter since the last look, none of which is the user's."""
        earlier, self._seen = self._seen, read_versions(self.user)
        for name, version in earlier.items() - self._seen.items():
            self.require((self._find_origin(name), version) in self._replaced,
                         f"invariant 4: {name} has lost {version!r}, which no job has replaced")
        for name, version in self._seen.items() - earlier.items():
            origin = self._find_origin(name)
            self.counts["collected" if origin == name else "kept"] += 1
            # A path that the ledger has lost counts as new, and its file may come where it replaces nothing.
            has_lost_notes = self.counts["purged ledger"] or self.counts["old copy with its ledger"]
            is_salvaged = (self.is_damaged and origin != name) or (has_lost_notes and name not in earlier)
            self.require((origin, version) in self._written or version == "hostile" or is_salvaged,
                         f"invariant 7: {name} has got {version!r}, which no job has written there")
            has_reason = self._edited or version == "hostile" or any(job.missed for job in self.jobs.values())
            self.require(origin == name or has_reason or self.counts["deleted spools"] or self.is_damaged,
                         f"invariant 7: {origin} is kept aside without a reason")
        for name, version in self._seen.items():
            origin = self._find_origin(name)
            if origin in self._owed and self._owed[origin][0] == version:
                del self._owed[origin]

    def _check_arrival(self, job, parts):
        self.look()
        missing = [name for name, (_, writer, part) in self._owed.items() if writer is job and part in parts]
        self.require(not missing, f"invariant 3: {job.id} shows an end without {missing}")

    def _check_end(self, job, row):
        job.is_settled = True
        self.counts[row["state"]] += 1
        if row["state"] == "lost":
            self.require(job.is_forfeited or not job.host, f"invariant 2: {job.id} has started, and counts as lost")
            return
        self._check_arrival(job, range(job.part + 1))
        output = read(f"{self.machines.home}/job-logs/{job.id}/output.0")
        self.require(output.startswith(job.output), f"invariant 3: {job.id} shows an end without its output")
        self.require(row["status"] or not job.is_tainted, f"invariant 6: {job.id} is done in spite of a miss")
        self.counts["failed afterwards"] += job.is_tainted and job.status == 0
        is_plain = not any(one.missed for one in self.jobs.values()) and not self.is_damaged
        has_reason = job.status or row.get("kept") or not is_plain
        self.require(not row["status"] or has_reason, f"{job.id} has failed without a reason: {row}")
        for name, (version, deleter) in self._deleted.items():
            is_due = deleter is job and is_plain and not any(overlap(name, one) for one in self._edited)
            self.require(not is_due or self._seen.get(name) != version or self.counts["deleted spools"],
                         f"invariant 3: {job.id} shows an end, and {name} is still there")

    def _check_records(self):
        for job in self.jobs.values():
            record = f"{self.machines.home}/job-logs/{job.id}"
            if job.is_settled or not os.path.exists(record):
                continue
            states = {}
            for line in read(f"{record}/events").split("\n") if job.parts else ():
                with contextlib.suppress(ValueError):
                    event = json.loads(line)
                    states[event["job"]] = event["state"]
            if states:
                self._check_arrival(job, states)
            row = json.loads(read(f"{record}/job.json"))
            if row["status"] is not None:
                self._check_end(job, row)
                done = {part for part, state in states.items() if state == "done"}
                self.require(not done & job.missed or row["state"] == "lost",
                             f"invariant 6: a job of {job.id} is done in spite of a miss")

    def check_fixed(self):
        for name, text in self._fixed.items():
            self.require(read(f"{self.user}/{name}") == text, f"invariant 4: {name} has changed")

    def check(self):
        self.look()
        self._check_records()
        spooled = read_versions(self.copy) if self._owed else {}
        for name, (version, job, _) in self._owed.items():
            self.require(spooled.get(name) == version, f"invariants 5 and 7: {job.id}'s {name} is on no disk")
        self.raise_violations()

    def raise_violations(self):
        assert not self.violations, "\n".join([*self.violations[:3], "after:", *self.history])

    def _check_upload(self, job, uncollected):
        """The spool has the user's files, apart from those that the jobs at its start have changed."""
        self.look()
        spooled = read_versions(self.copy)
        busy = {name for one in (*uncollected, job) for name in one.touched}
        for name in {name for name, _ in spooled.items() ^ self._seen.items()}:
            is_mounted = f"{self.user}/{name.partition('/')[0]}" in job.folders
            self.require(not is_mounted or KEPT.match(name) or any(overlap(name, one) for one in busy),
                         f"the upload has left {name} as {spooled.get(name)!r}, and not {self._seen.get(name)!r}")

    # ---- the history ----

    def make_job(self):
        folders = {f"{self.user}/project": True, f"{self.user}/project/env": False}
        if self.random.random() < 0.8:
            folders[f"{self.user}/data"] = self.random.random() < 0.8
        uncollected = [job for job in self.jobs.values() if job.host and not job.is_settled]
        after = [self.random.choice(uncollected)] if uncollected and self.random.random() < 0.5 else []
        job = Job(f"{len(self.jobs) + 1:08x}" * 2, folders, after, self.random.choice((0, 0, 3)))
        self.jobs[job.id] = job
        return job

    async def hand_over(self, job):
        self.history.append(f"submit {job.id[:8]}, after {[one.id[:8] for one in job.after]}")
        await self.machines.submit(job.id, len(self.jobs), job.folders, [one.id for one in job.after])

    async def submit(self):
        uncollected = [job for job in self.jobs.values() if not job.is_settled]
        job = self.make_job()
        with self._with_faults(self.random.choice((60, 200))):
            mark = len(self.history)
            await self.hand_over(job)
            is_in_doubt = self.is_damaged and uncollected  # A repair waits for the jobs that may be writing there.
            if not is_in_doubt and not any(line.startswith("user") for line in self.history[mark:]):
                self._check_upload(job, uncollected)

    async def collect(self):
        self.history.append("collect")
        with self._with_faults(self.random.choice((30, 80))):
            await self.machines.collect(self.random.choice((0.7, 2.7)))

    def _cancel(self):
        jobs = [job for job in self.jobs.values() if job.host and not job.is_settled]
        if jobs:
            job = self.random.choice(jobs)
            self.history.append(f"cancel {job.id[:8]}")
            pathlib.Path(self.machines.home, "job-logs", job.id, "cancel").touch()

    def _delete_spool(self):
        self.history.append("delete the spool")
        self.counts["deleted spools"] += 1
        self.machines.delete_spool()
        self._owed.clear()
        for job in self.jobs.values():
            job.is_forfeited = True

    async def _step(self):
        chance = self.random.random()
        if chance < 0.2 or not any(job.host and not job.is_settled for job in self.jobs.values()):
            await self.submit()
        elif chance < 0.5:
            await self.collect()
        elif chance < 0.54:
            self._cancel()
        elif chance < 0.55:
            self._delete_spool()
        elif chance < 0.58:
            self.history.append("reboot")
            self.machines.host.kill()
        else:  # The starter sleeps, or its user works without a link.
            for _ in range(self.random.randint(1, 8)):
                self.edit() if self.random.random() < 0.3 else self.step_job()
        if os.path.exists(self.machines.spool):
            self.machines.boot()
        self.machines.tend()

    async def _finish(self):
        """Without further faults, all jobs end, and all their files come home."""
        self.history.append("finish")
        while any(job.is_running for job in self.jobs.values()):
            self.step_job(hurries=True)
        self.machines.tend()
        with contextlib.suppress(Killed):
            await self.machines.collect(10)
        self.check()
        self.check_fixed()
        for job in self.jobs.values():
            news = read(f"{self.machines.home}/job-logs/{job.id}/spool.json").strip()
            self.require(job.is_settled or not job.host, f"invariant 7: {job.id} is never collected: {news}")
        self.require(not self._owed, f"invariant 7: {list(self._owed)} never come home")
        left = [name for _, _, names in os.walk(self.user) for name in names if name.startswith(".mycel-incoming-")]
        self.counts["left staged files"] += len(left)
        self.raise_violations()

    async def tell_history(self):
        for _ in range(STEPS):
            await self._step()
            self.check()
        await self._finish()

    async def _run(self):
        tending = asyncio.ensure_future(self._keep_tending())
        try:
            await self.tell_history()
        finally:
            tending.cancel()
            self.machines.delete_spool()
            await asyncio.sleep(1)

    def run(self):
        self._fill()
        os.chdir(f"{self.user}/project")
        with self.machines.installed(batch_files=self.random.choice((2, 5, 2000))):
            spool_machines.run(self._run())
