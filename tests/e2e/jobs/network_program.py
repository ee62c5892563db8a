"""Programs for jobs with `--per host`, with plain sockets: `python network_program.py FUNCTION [ARGUMENT..]`."""
import contextlib
import hashlib
import os
import pathlib
import random
import socket
import struct
import sys
import threading
import time

HOSTS, INDEX = os.environ["MYCEL_JOB_HOSTS"].split(","), int(os.environ["NODE_RANK"])
PORT, MIB = 7000, 1 << 20
OWN = socket.gethostbyname(socket.gethostname())


def wait_for(path: str) -> None:
    while not os.path.exists(path):
        time.sleep(0.05)


def dial(host: str, port: int = PORT) -> socket.socket:
    """A closed port refuses, as on any network."""
    while True:
        with contextlib.suppress(ConnectionRefusedError):
            return socket.create_connection((host, port))
        time.sleep(0.02)


def connect_all() -> dict[int, socket.socket]:
    """Returns a connection to each other host, by its index."""
    lines = {}
    with socket.create_server((OWN, PORT)) as server:
        for index in range(INDEX):
            lines[index] = dial(HOSTS[index])
        for _ in HOSTS[INDEX + 1:]:
            line, (address, _) = server.accept()
            lines[HOSTS.index(socket.gethostbyaddr(address)[0])] = line
    for line in lines.values():
        line.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return lines


def receive(line: socket.socket, size: int) -> bytes:
    data = line.recv(size, socket.MSG_WAITALL)
    assert len(data) == size, "the connection has ended"
    return data


def pass_barrier(lines: dict[int, socket.socket]) -> None:
    for line in lines.values():
        line.sendall(b".")
    for line in lines.values():
        receive(line, 1)


def open_udp() -> socket.socket:
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind(("", PORT))
    return udp


def exchange(mebibytes: str = "4") -> None:
    """Each pair exchanges random bytes by TCP, and a datagram that needs fragments."""
    size, udp, lines = int(mebibytes) * MIB, open_udp(), connect_all()
    pass_barrier(lines)
    for index, line in lines.items():
        udp.sendto(bytes([INDEX]) * 30000, (HOSTS[index], PORT))
        threading.Thread(target=line.sendall, args=(random.Random(INDEX).randbytes(size),)).start()
    for index, line in lines.items():
        assert receive(line, size) == random.Random(index).randbytes(size)
    assert sorted(udp.recv(1 << 16) for _ in lines) == [bytes([index]) * 30000 for index in sorted(lines)]
    print("RESULT", OWN, "has heard", len(lines))


def take_turns(turns: str) -> None:
    """The hosts save one path in turn, and a new one, too. After a barrier, all load both."""
    lines, stale = connect_all(), 0
    for turn in range(int(turns)):
        paths, data = ("checkpoint", f"step-{turn}"), hashlib.sha256(b"%d" % turn).digest() * (100 + turn)
        for path in paths if turn % len(HOSTS) == INDEX else ():
            pathlib.Path(path).write_bytes(data)
        pass_barrier(lines)
        stale += sum(not os.path.exists(path) or pathlib.Path(path).read_bytes() != data for path in paths)
        pass_barrier(lines)
    print("RESULT", stale, "stale")


def fail_after_saving(pause: str) -> None:
    """The last host closes two files, sends a heartbeat, and fails after the pause. The first one tells what it saw."""
    lines = connect_all()
    if INDEX == len(HOSTS) - 1:
        for path in ("model", "fresh"):
            pathlib.Path(path).write_text("half")
        pathlib.Path("renamed.tmp").write_text("whole")
        os.rename("renamed.tmp", "renamed")
    pass_barrier(lines)
    if INDEX == 0:
        print("RESULT saw", pathlib.Path("model").read_text())
    pass_barrier(lines)
    time.sleep(float(pause) if INDEX == len(HOSTS) - 1 else 1000)
    sys.exit(3)


def forge_frame(receiver: int, source: str, destination: str, text: bytes) -> bytes:
    """Returns a datagram in a frame, as a carrier writes it (node/job/network/packet.h)."""
    addresses = socket.inet_aton(source) + socket.inet_aton(destination)
    head = struct.pack("!BBHHHBB", 0x45, 0, 28 + len(text), 0, 0, 64, socket.IPPROTO_UDP)
    total = sum(struct.unpack("!9H", head + addresses))
    checksum = struct.pack("!H", 0xffff - total % 0xffff)
    packet = bytes(10) + head + checksum + addresses + struct.pack("!4H", PORT, PORT, 8 + len(text), 0) + text
    return struct.pack("<IBQH", 10 + len(packet), 4, 0, receiver) + packet


def forge() -> None:
    """The last host writes to its peer's pipe, past its carrier. The first one prints what arrives."""
    udp, lines = open_udp(), connect_all()
    first, second = map(socket.gethostbyname, HOSTS[:2])
    pass_barrier(lines)
    if INDEX == len(HOSTS) - 1:
        receiver = int(first.rpartition(".")[2]) - 1
        frames = [forge_frame(receiver, second, first, b"forged source"),
                  forge_frame(receiver, "203.0.113.20", first, b"outer source"),
                  forge_frame(receiver, OWN, "198.19.253.255", b"broadcast"),
                  forge_frame(receiver, OWN, "127.0.0.1", b"loopback"),
                  forge_frame(999, OWN, first, b"no host"), forge_frame(receiver, OWN, first, b"true")]
        pathlib.Path("/tmp/network-out").write_bytes(b"".join(frames))
    if INDEX == 0:
        print("RESULT first came", udp.recv(100).decode())
    pass_barrier(lines)


def listen(name: str) -> None:
    """Once both jobs are there, each host sends its job's name to all addresses, and prints the names that it gets."""
    udp, lines = open_udp(), connect_all()
    pass_barrier(lines)
    print(name, "listens")
    wait_for("send")
    for number in range(1, 256):
        with contextlib.suppress(PermissionError):
            udp.sendto(name.encode(), (f"198.19.253.{number}", PORT))
    pass_barrier(lines)
    print(name, "has sent")
    wait_for("count")
    udp.setblocking(False)
    heard = []
    with contextlib.suppress(BlockingIOError):
        while True:
            heard.append(udp.recv(100).decode())
    print("RESULT", *heard)


def knock(*targets: str) -> None:
    """Tries to connect to each ADDRESS:PORT, and prints those that answer."""
    reached = []
    for target in targets:
        address, port = target.split(":")
        with contextlib.suppress(OSError), socket.create_connection((address, int(port)), timeout=1):
            reached.append(target)
    print("RESULT", OWN, "reaches", reached, "from", find_source(targets[-1].split(":")[0]))


def find_source(address: str) -> str:
    with contextlib.suppress(OSError), socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.connect((address, PORT))
        return str(udp.getsockname()[0])
    return "nowhere"


def flood(mebibytes: str) -> None:
    """The first host floods the last one, and meanwhile passes barriers with the second. Then all pass one."""
    lines = connect_all()
    print("ready")
    wait_for("flood")
    last = len(HOSTS) - 1
    if INDEX < last:
        udp, pair = socket.socket(type=socket.SOCK_DGRAM), {1 - INDEX: lines[1 - INDEX]}
        for _ in range(int(mebibytes)):
            for size in [8000] * 128 + [1] * 200 if INDEX == 0 else ():
                udp.sendto(bytes(size), (socket.gethostbyname(HOSTS[last]), PORT))
            pass_barrier(pair)
        print("the pair is through")
    pass_barrier(lines)
    wait_for("stop")
    print("RESULT all are through")


def step() -> None:
    """Exchanges counters until the first host finds the file `stop`."""
    lines = connect_all()
    for turn in range(10 ** 9):
        own = struct.pack("<I?", turn, INDEX == 0 and os.path.exists("stop"))
        for line in lines.values():
            line.sendall(own)
        rows = [struct.unpack("<I?", data) for data in [own, *(receive(line, len(own)) for line in lines.values())]]
        assert {number for number, _ in rows} == {turn}
        if turn == 10:
            print("stepping")
        if any(stops for _, stops in rows):
            break
        time.sleep(0.02)
    print("RESULT in step")


def time_transfer(mebibytes: str) -> None:
    """The second host sends, and the first one prints the seconds."""
    lines, size = connect_all(), int(mebibytes) * MIB
    pass_barrier(lines)
    began = time.monotonic()
    if INDEX == 1:
        lines[0].sendall(bytes(size))
    else:
        receive(lines[1], size)
        print("RESULT", time.monotonic() - began)
    pass_barrier(lines)


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
