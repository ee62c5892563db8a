#!/usr/bin/env python3
"""Installer of conda-forge's programs: conda_install.py FOLDER NAME=VERSION...

The tests take their formatter and linters from there, so that every distribution runs the same versions. It uses
rattler, conda's own library, since pip can install that and a fresh system has no conda.
"""
import asyncio
import os
import pathlib
import sys

import rattler

DOWNLOADS = pathlib.Path(__file__).resolve().parent.parent / ".cache" / "conda"


async def install(folder: str, packages: list[str]) -> None:
    records = await rattler.solve(["conda-forge"], packages, gateway=rattler.Gateway(cache_dir=DOWNLOADS / "index"),
                                  virtual_packages=rattler.VirtualPackage.detect())
    await rattler.install(records, pathlib.Path(folder).resolve(), cache_dir=DOWNLOADS / "packages", show_progress=False)


if __name__ == "__main__":
    asyncio.run(install(sys.argv[1], sys.argv[2:]))
    os._exit(0)  # rattler's threads may abort an interpreter that is shutting down
