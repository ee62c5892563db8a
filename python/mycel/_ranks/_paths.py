"""Paths in the command's messages, and the folder for a job's files that have no other place."""
import os
import re

KEPT_PREFIX = "mycel-kept-"


def shorten(path: str) -> str:
    relative = os.path.relpath(path)
    return os.path.abspath(path) if relative.startswith("..") else relative


def name_kept_folder(job_id: str) -> str:
    return KEPT_PREFIX + job_id[:8]


def name_member_folder(member: str) -> str:
    return re.sub(r"[^\w-]", "_", member)
