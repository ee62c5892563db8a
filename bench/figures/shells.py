"""A job's terminal and ports beside OpenSSH's, on a lender behind NAT. Needs root, and `setup_sshd` of build/setup.sh.

Both run as an ordinary user, in network namespaces. ssh reaches a plain sshd on the lender through a port of its
router. The line is limited by tbf with a queue of 100 ms, as a home's router has. An echo is the time from a key at a
pseudo-terminal to its letter there, in bash; both terminals get their keys in turn. Memory is the sum of the peaks of
the job's processes on the starter, and of its agent."""
import argparse
import contextlib
import os
import pathlib
import re
import select
import statistics
import time

from harness import until
from support.network.homes import NET
from support.shells import PLAIN_SSH, PROMPT, Desk, Terminal

from figures.common import load, open_world, print_head, print_machine, print_row

SSH = f"{PLAIN_SSH} -p 2222 {NET}.20"
KEYS, KEY_SECONDS, CONNECTIONS = 200, 0.03, 200
# It sends as many bytes as a connection's first line asks for.
SERVER = """
import socketserver, sys
class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        left = int(self.rfile.readline())
        while left:
            left -= self.wfile.write(bytes(min(left, 1 << 18)))
socketserver.ThreadingTCPServer.request_queue_size = 1024
socketserver.ThreadingTCPServer(("127.0.0.1", 8000), Handler).serve_forever()
"""
# PORT CONNECTIONS BYTES. It opens all connections before it reads any, and prints the seconds and the whole answers.
CLIENT = """
import socket, sys, time
port, count, size = map(int, sys.argv[1:])
began, room = time.monotonic(), bytearray(1 << 20)
connections = [socket.create_connection(("127.0.0.1", port)) for _ in range(count)]
for connection in connections:
    connection.sendall(b"%d\\n" % size)
whole = sum(sum(iter(lambda: one.recv_into(room), 0)) == size for one in connections)
print(time.monotonic() - began, whole)
"""


def time_key(terminal: Terminal) -> float:
    time.sleep(KEY_SECONDS)
    _ = terminal.text
    began = time.perf_counter()
    terminal.type("x")
    select.select([terminal.master], [], [], 60)
    seconds = time.perf_counter() - began
    terminal.type("\x7f")
    select.select([terminal.master], [], [], 60)
    return 1000 * seconds


def describe_echoes(times: list[float]) -> str:
    return f"{statistics.median(times):.2f} ms, 95 %: {statistics.quantiles(times, n=20)[-1]:.1f} ms"


def count_peak_bytes(desk: Desk) -> int:
    total = 0
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            words = (process / "cmdline").read_bytes().split(b"\0")
            is_ours = words[1:2] == [b"job"] or any(word.endswith(b"start.py") for word in words[:3])
            if is_ours and os.fsencode(desk.world.folder) in (process / "environ").read_bytes() + os.fsencode(
                    (process / "mountinfo").read_text()):
                total += sum(map(int, re.findall(r"VmHWM:\s*(\d+)", (process / "status").read_text()))) << 10
    return total


def measure_ports(desk: Desk, job: str, size: int) -> None:
    def fetch(port: int, count: int, each: int) -> tuple[float, int]:
        seconds, whole = desk.run(f"python3 client.py {port} {count} {each}").split()
        return float(seconds), int(whole)

    desk.spawn(f"mycel job port {job} 9000:8000")
    desk.spawn(f"{SSH} -N -L 9001:127.0.0.1:8000")
    for port in (9000, 9001):
        until(lambda port=port: desk.try_line(f"python3 client.py {port} 1 1").stdout.endswith(b" 1\n"), "it answers")
    peaks = [count_peak_bytes(desk)]
    rates = [size / fetch(port, 1, size)[0] / 1e6 for port in (9000, 9001)]
    peaks.append(count_peak_bytes(desk))
    memory = f"memory from {peaks[0] / 1e6:.0f} to {peaks[1] / 1e6:.0f} MB"
    print_row(f"{size / 1e9:g} GB through a port, 1 Gbit/s", f"{rates[0]:.0f} MB/s; {memory}", f"{rates[1]:.0f} MB/s")
    results = [fetch(port, CONNECTIONS, 10**6) for port in (9000, 9001)]
    print_row(f"{CONNECTIONS} connections at once, of 1 MB each",
              *(f"{whole} served in {seconds:.1f} s" for seconds, whole in results))


def measure_echo_under_load(desk: Desk, job: str, terminal: Terminal, work: str, command: str, size: int) -> None:
    began, times = time.monotonic(), []
    transfer = desk.spawn(f"mycel job shell {job} -- {command}")
    while transfer.poll() is None:
        times.append(time_key(terminal))
    rate = f"{8 * size / (time.monotonic() - began) / 1e6:.0f} Mbit/s"
    print_row(f"a key's echo while the job {work} {size / 1e9:g} GB, at 100 Mbit/s",
              f"{describe_echoes(times)}; the file at {rate}", "")


def measure_all(desk: Desk, port_bytes: int, file_bytes: int) -> None:
    desk.write("server.py", SERVER)
    desk.write("client.py", CLIENT)
    desk.net.forward("b", 2222, 1)
    desk.net.line("b", 1000)
    desk.spawn(f"{desk.prepare_plain_sshd()} -D -p 2222", host="b1")
    desk.spawn("python3 server.py", host="b1")
    job = desk.detach("python3 server.py")
    desk.run(f"mycel job shell {job} -- true")
    until(lambda: not desk.try_line(f"{SSH} true").returncode, "sshd answers")

    terminals, seconds = [], []
    for line in (f"mycel job shell {job}", SSH):
        began = time.monotonic()
        terminals.append(desk.open_terminal(line))
        terminals[-1].shows(PROMPT)
        seconds.append(f"{time.monotonic() - began:.2f} s")
    print_row("a second shell, until its prompt", *seconds)
    pairs = [[time_key(terminal) for terminal in terminals] for _ in range(KEYS)]
    print_row("a key's echo", *(describe_echoes(list(times)) for times in zip(*pairs, strict=True)))
    measure_ports(desk, job, port_bytes)

    desk.net.line("b", 100)
    save = f"dd if=/dev/urandom of=saved bs=1MB count={file_bytes // 10**6} conv=fsync status=none"
    measure_echo_under_load(desk, job, terminals[0], "saves", save, file_bytes)
    desk.run(f"head -c {file_bytes // 4} /dev/urandom > loaded")
    measure_echo_under_load(desk, job, terminals[0], "loads", "cksum loaded", file_bytes // 4)


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--port-megabytes", type=int, default=1000)
    parser.add_argument("--file-megabytes", type=int, default=2000, help="of the save; the load has a quarter")
    args = parser.parse_args(words)
    print_machine(f", {load()}")
    print_head("work", "mycel", "ssh")
    with open_world("shells", args.binary) as world, Desk(world).start_behind_nat() as desk:
        measure_all(desk, args.port_megabytes * 10**6, args.file_megabytes * 10**6)
