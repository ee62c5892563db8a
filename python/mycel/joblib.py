"""joblib's loops on the mesh:

    import joblib, mycel.joblib
    with joblib.parallel_config("mycel"):
        results = joblib.Parallel()(joblib.delayed(function)(value) for value in values)

Loops begin on this machine, in child processes. What isn't done after a second goes to the mesh; `here=0` sends all at once.
`parallel_config("mycel", cpus=4, memory="8G")` takes the members that lend as much to each call.
`parallel_config("mycel", trust=["desk"])` opens results that are objects of other kinds, from those members.
`folders`, `env` and `network` give calls more than an empty sandbox, and `draws` says what their random numbers are: see `Mesh.map`.
"""
import functools
import os
from collections.abc import Callable, Iterable
from typing import Any

from joblib import register_parallel_backend
from joblib.parallel import AutoBatchingMixin, ParallelBackendBase, SequentialBackend

from mycel._mesh import Mesh, Trust, connect, local_homes
from mycel._scheduler._calls import needs
from mycel._scheduler._dask import tasks_at_a_time
from mycel._scheduler._executor import HERE_SECONDS, Executor
from mycel._shipping._packages import named
from mycel._shipping._reach import Env, Folders, asked
from mycel._shipping._settings import read_state

ALL_LEAST = 64  # n_jobs=-1 counts as the members' processors, and at least as this


@functools.lru_cache(1)
def _connection(*_home: str | None) -> Mesh:
    """Loops share a connection, and so its warm workers, while the default mesh is the same."""
    return connect()


@functools.lru_cache(1)
def _processors(mesh: Mesh) -> int:
    """Counted once for a connection, since a loop may be shorter than the members' answers take."""
    return tasks_at_a_time(mesh) // 2


class MeshBackend(AutoBatchingMixin, ParallelBackendBase):  # type: ignore[misc]
    """joblib's backend "mycel"."""

    supports_retrieve_callback = True
    supports_sharedmem = False
    uses_threads = False
    default_n_jobs = -1

    def __init__(self, mesh: Mesh | None = None, trust: Trust = None, nesting_level: int | None = None,
                 cpus: int | None = None, memory: int | str | None = None, gpu: bool = False, here: float = HERE_SECONDS,
                 packages: Iterable[str] = (), folders: Folders = None, env: Env = None, network: bool | None = None,
                 timeout: float | None = None, draws: str | None = None, **options: Any) -> None:
        super().__init__(nesting_level=nesting_level, inner_max_num_threads=options.get("inner_max_num_threads"))
        self.mesh, self.trust, self.packages = mesh, trust, named(packages)
        self.needs, self.here = needs(cpus, memory, gpu, asked(folders, env, network, draws), timeout), here
        self.options = options  # of `parallel_config`; a loop may have further ones
        self.executor: Executor | None = None
        self.all_jobs = ALL_LEAST

    def effective_n_jobs(self, n_jobs: int | None) -> int:
        if n_jobs == 0:
            raise ValueError("n_jobs == 0 in Parallel has no meaning")
        return self.all_jobs if n_jobs is None or n_jobs < 0 else n_jobs

    def configure(self, n_jobs: int = 1, parallel: Any = None, **options: Any) -> int:
        self.parallel = parallel
        self.initializer = {name: value for name, value in (self.options | options).items() if name in ("initializer", "initargs")}
        self.mesh = self.mesh or _connection(*local_homes, os.environ.get("MYCEL_HOME"))
        self.all_jobs = max(ALL_LEAST, _processors(self.mesh))
        self.executor = Executor(self.mesh, self.trust, self.needs, self.here, packages=self.packages, falls_back=self.here != 0, **self.initializer)
        return self.effective_n_jobs(n_jobs)

    def start_call(self) -> None:
        """joblib submits later batches from a callback, whose thread has another decimal context and NumPy state."""
        if self.executor:
            self.executor.state = read_state()

    def submit(self, func: Callable[[], Any], callback: Callable[[Any], None] | None = None) -> Any:
        if self.executor is None:
            self.configure()
        assert self.executor
        future = self.executor.submit(func)
        if callback:
            future.add_done_callback(callback)
        return future

    apply_async = submit  # its name before joblib 1.5

    def retrieve_result_callback(self, out: Any) -> Any:
        return out.result()

    def batch_completed(self, batch_size: int, duration: float) -> None:
        """Batches grow while they take less than joblib wants, without the time that they wait for a worker."""
        seconds = self.executor.seconds if self.executor else None
        super().batch_completed(batch_size, duration if seconds is None else seconds)

    def get_nested_backend(self) -> tuple[Any, int | None]:
        """Loops within calls run where the call does."""
        return SequentialBackend(nesting_level=(self.nesting_level or 0) + 1), None

    def terminate(self) -> None:
        if self.executor:
            self.executor.shutdown(wait=False, cancel_futures=True)
            self.executor = None

    def abort_everything(self, ensure_ready: bool = True) -> None:
        if self.executor:
            self.executor.abort()
        self.terminate()
        if ensure_ready:
            self.configure(parallel=self.parallel, **self.initializer)


register_parallel_backend("mycel", MeshBackend)
