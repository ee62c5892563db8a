"""One end of the measurements of job_network.py: NAME SERVER BYTES. ben listens, and cleo sends."""
import contextlib
import json
import os
import pathlib
import socket
import statistics
import sys
import time

PORT, ROUND_TRIPS, SAVES, PIECE = 7000, 2000, 50, 1 << 20


def wait_for(path: str) -> None:
    while not os.path.exists(path):
        time.sleep(0.05)


def connect(is_server: bool, server: str) -> socket.socket:
    if is_server:
        with socket.create_server(("", PORT)) as listener:
            return listener.accept()[0]
    while True:
        with contextlib.suppress(ConnectionRefusedError):
            return socket.create_connection((server, PORT))
        time.sleep(0.05)


def time_round_trip(line: socket.socket, saves: bool) -> float:
    began = time.perf_counter()
    if saves:
        pathlib.Path("saved").write_bytes(bytes(10**6))
    line.sendall(b".")
    line.recv(1)
    return time.perf_counter() - began


def main() -> None:
    is_server, size, room = sys.argv[1] == "ben", int(sys.argv[3]), memoryview(bytearray(PIECE))
    line, results = connect(is_server, sys.argv[2]), {}
    line.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    if is_server:
        for _ in range(ROUND_TRIPS + SAVES):
            line.sendall(line.recv(1))
    else:
        results["round_trip_s"] = statistics.median(time_round_trip(line, False) for _ in range(ROUND_TRIPS))
        results["save_s"] = statistics.median(time_round_trip(line, True) for _ in range(SAVES))
    print("ready", flush=True)
    wait_for("stream")
    began, processor_began = time.perf_counter(), time.process_time()
    while size:
        size -= line.recv_into(room) if is_server else line.send(room[:size])
    if is_server:
        line.sendall(b".")
    else:
        line.recv(1)
        results["stream_s"] = time.perf_counter() - began
    print(json.dumps(results | {"processor_s": time.process_time() - processor_began}), flush=True)
    wait_for("end")


if __name__ == "__main__":
    main()
