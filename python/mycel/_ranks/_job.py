"""The state of a job that outlasts its attempts."""
import dataclasses
import tempfile
import time

from mycel._mesh import Mesh
from mycel._ranks._arguments import Options
from mycel._ranks._figures import Figures
from mycel._ranks._growth import Growth
from mycel._ranks._payload import Payload
from mycel._ranks._unmounted import Unmounted
from mycel._scripts._launch import say


@dataclasses.dataclass
class Job:
    """One job. _waiting.py names the fields that also outlast a wait in the queue."""

    mesh: Mesh
    options: Options
    run_id: str
    growth: Growth
    created: float = dataclasses.field(default_factory=time.time)
    restarts: int = 0
    has_lost_peer: bool = False  # This machine's peer has stopped, and the job hasn't yet waited for it.
    restored: str = ""  # the paths that failed attempts have put back, as _restored.py encodes them
    has_wrong_append: bool = False  # An attempt has continued one of those.
    logs: str = ""  # the folder of the ranks' log files
    payload: Payload | None = None  # None until a plan has another host
    unmounted: Unmounted | None = None  # with the payload
    figures: Figures = dataclasses.field(default_factory=Figures)
    # Attempts record here what they have found out about members, so that the next plan avoids it.
    unfit: dict[str, str] = dataclasses.field(default_factory=dict)  # why a member can't take part, by its id
    unsuited: dict[str, str] = dataclasses.field(default_factory=dict)  # why it can't run the user's environment
    unusable_cards: set[tuple[str, str]] = dataclasses.field(default_factory=set)  # a member's id, a PCI address

    def make_logs(self) -> None:
        """Makes the folder for the ranks' log files, unless the job has one."""
        if not self.logs:
            self.logs = tempfile.mkdtemp(prefix=f"{self.run_id}_".replace("/", "_"), dir=self.options.log_dir)
            say(f"the ranks' logs go to {self.logs}")
