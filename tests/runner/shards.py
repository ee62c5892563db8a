"""Shards divide the tests of a step among machines: ./run-tests --only STEP --shard K/N."""
import zlib

from schedule import Step

# Each takes gigabytes of disk, so its tests stay in one shard, and no two meet while there are enough shards.
OLDER_TORCH_STEPS = ("fetch-torch-2.4", "fetch-torch-2.9", "fetch-torch-2.15")


def shard_of(test: Step, count: int) -> int:
    """From 1 to `count`. It depends on the test alone, so all machines agree."""
    for index, name in enumerate(OLDER_TORCH_STEPS):
        if name in test.needs:
            return index % count + 1
    # A release takes minutes to build, so one shard does that.
    releases = [name for name in test.needs if name.startswith("build-release-")]
    return zlib.crc32(min(releases, default=test.name).encode()) % count + 1
