"""Git in the project of a case's jobs."""
import subprocess

from harness import World, expect
from support.rank_jobs import hand_over


def shell(world: World, text: str) -> str:
    """As the project's author."""
    variables = {"GIT_CONFIG_COUNT": "3", "GIT_CONFIG_KEY_0": "safe.directory", "GIT_CONFIG_VALUE_0": "*",
                 "GIT_CONFIG_KEY_1": "user.name", "GIT_CONFIG_VALUE_1": "anna",
                 "GIT_CONFIG_KEY_2": "user.email", "GIT_CONFIG_VALUE_2": "anna@example.org"}
    done = subprocess.run(["sh", "-ec", text], cwd=world.path("project"), env=world.env | variables,
                          capture_output=True, text=True, check=False)
    expect(not done.returncode, f"{text}: {done.stderr}")
    hand_over(world, world.path("project"))
    return done.stdout.strip()
