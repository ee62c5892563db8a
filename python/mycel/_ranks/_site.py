"""A rank's sitecustomize.py. So every Python below a rank gets the hooks, also one that a shell script starts."""
import contextlib
import importlib
import os
import sys
import traceback


def _start() -> None:
    """Installs the hooks, and then runs the environment's own sitecustomize, if it has one."""
    try:
        importlib.import_module("mycel._ranks._hooks").install()
    except Exception:  # `site` would go on, and the rank would wait for others at a port
        traceback.print_exc()
        os._exit(1)
    sys.path.remove(os.path.dirname(__file__))
    own = sys.modules.pop(__name__)
    with contextlib.suppress(ImportError):
        importlib.import_module(__name__)  # the one that this file has hidden
    sys.modules.setdefault(__name__, own)


if __name__ == "sitecustomize" and "MYCEL_RANKS_AGENT" in os.environ:
    _start()
