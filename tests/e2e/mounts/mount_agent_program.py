"""Stands in for a job's agent in cases_mount_hosts.py: it answers each message with its value as Python code."""
import importlib
import json
import struct

HEAD, LAST = struct.Struct("<IB"), 1
MODULES = {name: importlib.import_module(name) for name in ("os", "pathlib", "socket", "subprocess")}

with open("/tmp/calls", "rb") as calls, open("/tmp/answers", "wb", 0) as answers:
    while True:
        size, _ = HEAD.unpack(calls.read(HEAD.size))
        answer = json.dumps(eval(calls.read(size), MODULES)).encode()
        answers.write(HEAD.pack(len(answer), LAST) + answer)
