"""A lab's week on a shared GPU cluster, by the commands of the cluster's page alone (support/network/gpu_lab.py)."""
import re
from concurrent.futures import ThreadPoolExecutor

from harness import World, case, equal, expect, until
from support.gpu_hosts import GIB
from support.network.gpu_lab import PEOPLE, GpuLab, gpu_lab
from support.views.browser import Browser

COVERS = ("tools/cluster", "node/job", "node/inspect", "python/mycel/_ranks", "docs/cluster.md")
MAIN_CASES = ()
RANKS = 4
PRIMES_BELOW_100_000 = 9592


class Week:
    def __init__(self, lab: GpuLab, page: Browser) -> None:
        self.lab, self.page = lab, page
        self.training = self.sweep = ""  # their IDs
        self.jobs: dict[int, tuple[str, str]] = {}  # by its seed, each job's person and ID

    # ---- the administrator's views ----

    def _look(self, view: str) -> str:
        if view.startswith("mycel"):
            return self.lab.run("admin", view).out
        return self.page.value(f"now.room === '{view}' || go('{view}'), document.getElementById('{view}').innerText")

    def sees(self, view: str, *patterns: str) -> str:
        """Waits until a command, or a screen of the page, shows all of these at once."""
        def find() -> str:
            text = self._look(view)
            return text if all(re.search(pattern, text, re.M) for pattern in patterns) else ""

        text = until(find, lambda: f"'{view}' shows {patterns}:\n{self._look(view)}", every=1)
        expect("doesn't train" not in text, f"members without a part in a job crowd '{view}':\n{text}")
        return text

    def sees_gpus(self, *patterns: str) -> str:
        return self.sees("mycel top --gpus", *patterns)

    # ---- the people's work ----

    def submit(self, person: str, seed: int) -> str:
        self.jobs[seed] = person, self.lab.evaluate(person, seed)
        return self.jobs[seed][1][:8]

    def has_begun(self, seed: int) -> bool:
        return (self.lab.project(self.jobs[seed][0]) / f"began-{seed}").exists()

    def finish(self, seed: int) -> None:
        person, job = self.jobs.pop(seed)
        (self.lab.project(person) / f"end-{seed}").touch()
        self.lab.run(person, "mycel job wait ID", ID=job).good()
        equal((self.lab.project(person) / f"result-{seed}").read_text(), f"{seed * seed}\n", "the job's only result")

    def read_weights(self, rank: int) -> list[int]:
        path = self.lab.project("cleo") / f"weights-{rank}"
        return list(map(int, path.read_text().split())) if path.exists() else []

    def await_steps(self) -> None:
        before = len(self.read_weights(0))
        until(lambda: len(self.read_weights(0)) > before + 2, "the training takes further steps", every=0.5)

    # ---- the days ----

    def all_start_work(self) -> None:
        self.sees("mycel status --all", "^healthy, 8 members")
        self.sees_gpus("8 GPUs on 4 hosts: 8 free")
        self.training = self.lab.train()
        self.await_steps()
        sweep = "mycel task run --detach --each 1-20 --send simulate.sh -- sh simulate.sh {}"
        first = self.submit("anna", 1)
        self.sweep = self.lab.run("ben", sweep).good().out.strip()
        self.sees("mycel top", f"{self.training[:8]} +running +cleo-n5", f"{first} +running +anna-n1",
                  rf"{self.sweep[:8]} +\w+ +ben-n1")
        counted = self.lab.run("anna", "mycel kernel run primes.hip --over 1e5 --on gpu count=sum:1").good()
        expect(f"count = {PRIMES_BELOW_100_000}\n" in counted.out, counted.out)
        expect("gave up" not in counted.err, f"a vendor's GPU has failed: {counted.err}")
        ranks = [f"^{gpu} .* cleo-n5's job {self.training[:8]}" for gpu in ("n2 +nvidia:1", "n3 +amd:0")]
        self.sees_gpus("3 free, 5 booked", f"anna-n1's job {first}", *ranks)
        self.sees("machines", f"cleo-n5's job {self.training[:8]}", f"anna-n1's job {first}")

    def an_outsider_fills_a_gpu(self) -> None:
        free = int(re.findall(r"^n1 +nvidia:(\d) .* free$", self.sees_gpus("^n1 .* free$"), re.M)[0])
        self.lab.machines["n1"].gpus[free].fill(7 * GIB)
        self.sees_gpus(f"^n1 +nvidia:{free} .* other programs")
        self.submit("ben", 2)
        self.submit("anna", 3)
        until(lambda: all(map(self.has_begun, self.jobs)), "the jobs run on the other three GPUs", every=0.5)
        last = self.submit("ben", 4)
        self.sees_gpus("0 free, 7 booked, 1 filled")
        self.sees("mycel top", f"{last} +waiting +ben-n1", "needs 1 free GPU")
        self.sees("machines", "other programs")
        self.sees("work", "for ben-n1, waiting")
        expect(not self.has_begun(4), "a job has got the filled GPU")
        self.lab.machines["n1"].gpus[free].fill(0)
        self.sees_gpus(f"^n1 +nvidia:{free} .* ben-n1's job {last}")

    def a_cable_is_pulled(self) -> None:
        self.lab.hosts.ip("head", "link set n3 nomaster")
        self.sees("mycel top", "its host n3 doesn't answer", "^n3 +dead")
        self.sees("mycel status --all", "^unhealthy", "n3")
        self.sees("home", "its host n3 doesn't answer")
        self.lab.hosts.ip("head", "link set n3 master switch")
        self.await_steps()
        self.sees("mycel status --all", "^healthy, 8 members")
        self.sees_gpus("8 booked")

    def a_host_is_drained_and_rebooted(self) -> None:
        table = self.sees_gpus("8 booked")
        on_n4 = [seed for seed, (_, job) in self.jobs.items() if re.search(f"^n4 .*{job[:8]}", table, re.M)]
        equal(len(on_n4), 2, "the jobs on n4, one of them on its display's GPU")
        with ThreadPoolExecutor() as pool:
            drain = pool.submit(self.lab.run, "n4", "mycel lend pause --drain")
            waiting = self.submit("anna", 5)
            self.sees("mycel top", f"{waiting} +waiting", r"n4\s+is\s+(being\s+)?drain")
            for seed in on_n4:
                expect(not drain.done(), "the drain has ended before the host's jobs")
                self.finish(seed)
            drain.result().good()
        self.sees_gpus("^n4 +amd:0 .* not lent", "^n4 +amd:1 .* not lent")
        self.lab.hosts.power_off("n4")
        self.sees_gpus("6 GPUs on 3 hosts")
        self.sees("machines", r"^n4\s+lost")
        self.submit("ben", 6)
        self.lab.boot("n4")
        self.sees_gpus("^n4 +amd:0 .* not lent")
        expect(not self.has_begun(5) and not self.has_begun(6), "a job has begun on a paused host")
        self.lab.run("n4", "mycel lend resume").good()
        self.sees_gpus("8 booked", f"^n4 .* anna-n1's job {waiting}")

    def all_fetch_their_results(self) -> None:
        person, job = self.jobs.pop(6)
        self.lab.run("admin", "mycel job cancel ID", ID=job).good()
        self.lab.run(person, "mycel job wait ID", ID=job).good(130)
        for seed in list(self.jobs):
            self.finish(seed)
        (self.lab.project("cleo") / "end").touch()
        self.lab.run("cleo", "mycel job wait ID", ID=self.training).good()
        weights = [1]
        for step in range(1, len(self.read_weights(0)) + 1):
            weights.append((weights[-1] * sum(range(1, RANKS + 1)) + RANKS * step) % 1000003)
        for rank in range(RANKS):
            equal(self.read_weights(rank), weights[1:], f"the weights of rank {rank}")
        cubes = self.lab.run("ben", "mycel task get ID", ID=self.sweep).good().out
        equal(sorted(map(int, cubes.split())), [number ** 3 for number in range(1, 21)], "the sweep's results")
        self.sees_gpus("8 GPUs on 4 hosts: 8 free")

    def a_laptop_goes_home(self) -> None:
        self.lab.hosts.power_off(PEOPLE["cleo"])
        self.sees("mycel status --all", "^healthy, 8 members.* 1 stopped or left")
        self.sees("mycel top", "no work at present", "^cleo-n5 +off")
        self.sees("machines", r"^cleo-n5\s+off")
        self.sees("home", "All is quiet")


@case
def a_lab_shares_its_gpus_for_a_week(world: World) -> None:
    """Three people run all kinds of work at once, and log out after each command. Their administrator watches."""
    with gpu_lab(world) as lab:
        said = lab.found()
        equal(re.findall(r"^(n\d) +1 x Emulated.* nothing$", said, re.M), list(lab.machines), f"ready in\n{said}")
        with lab.open_page() as page:
            week = Week(lab, page)
            week.all_start_work()
            week.an_outsider_fills_a_gpu()
            week.a_cable_is_pulled()
            week.a_host_is_drained_and_rebooted()
            week.all_fetch_their_results()
            week.a_laptop_goes_home()
            equal(page.complaints(), [], "the page's errors")
