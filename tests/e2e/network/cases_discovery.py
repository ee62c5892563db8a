"""How peers are found: announcements on a LAN made of namespaces and a bridge, a gateway's port, several addresses.

The peers lie on hosts of one switch; addresses change under them, strangers and liars speak beside them. Announcements
are read and forged by a second implementation (lan.py).
"""
import contextlib
import os
import select
import socket
import struct
import threading
import time

from harness import GUARD, Failed, World, case, equal, expect, free_port, until
from support.network import lan
from support.network.switch import ip, switch

COVERS = ("mesh",)
MAIN_CASES = ("lan_restarted_elsewhere", "portmap_by_pcp_and_natpmp")
OPENED, OPENED_A_SECOND = 128, 64  # datagrams that a peer looks into, at once and then (mesh/discovery/lan.h)


def linked(peer, name):
    answer = peer.ask("peers") or {"peers": []}
    return any(p["name"] == name and p["state"] == "alive" and p["path"] == "direct" for p in answer["peers"])


def both_linked(a, b):
    return linked(a, os.path.basename(b.home)) and linked(b, os.path.basename(a.home))


def told(peer, of, address):
    answer = peer.ask("peers") or {"peers": []}
    return any(p["name"] == of and f"{address}:6173" in p["addresses"] for p in answer["peers"])


def counts(peer):
    return (peer.ask("status") or {}).get("lan") or {}


def say(text):
    print(f"     {text}", flush=True)


def seconds_until_found(p1, p2, and_also=lambda: True):
    """How long two peers take to link by the LAN's help, and by nothing else. A dial that was due anyway takes what it said, too."""
    begin = time.monotonic()
    until(lambda: and_also() and both_linked(p1, p2), lambda: f"they find each other: {counts(p1)}, {counts(p2)}")
    expect(counts(p1)["heard"] + counts(p2)["heard"] > 0, "they found each other, but not by the LAN")
    return time.monotonic() - begin


@case
def lan_both_moved(world):
    """Two peers get new addresses at once, no known one is left: they find each other; without LAN discovery they don't."""
    with switch(world, 5) as s:
        p1 = s.found(1, "p1", "one")
        p2 = s.join(2, "p2", p1)
        q1 = s.found(3, "q1", "two", "--no-lan")
        q2 = s.join(4, "q2", q1, "--no-lan")
        stranger = s.found(5, "stranger", "three")
        until(lambda: both_linked(p1, p2) and both_linked(q1, q2), "the pairs are whole")
        for k in (1, 2, 3, 4):
            s.move(k, 100 + k)
        took = seconds_until_found(p1, p2, lambda: told(p1, "p2", "10.99.0.102") and told(p2, "p1", "10.99.0.101"))
        until(lambda: not linked(q1, "q2") and not linked(q2, "q1"), "the pair without LAN discovery has lost each other")
        time.sleep(took + 5)  # as long again: what it cannot do
        expect(not both_linked(q1, q2), "the pair without LAN discovery found each other: this case shows nothing")
        for q in (q1, q2):
            equal((counts(q)["on"], counts(q)["sent"]), (False, 0), "LAN of a peer with --no-lan")
        heard = counts(stranger)
        expect(heard["foreign"] > 0, "the stranger heard nothing")
        equal((heard["heard"], heard["dialled"]), (0, 0), "what a peer of another mesh made of it")
        equal(stranger.ask("status")["refused"], 0, "what others tried with a peer of another mesh")
        say(f"two peers that both moved found each other {took:.1f} s later")


@case
def lan_restarted_elsewhere(world):
    """Both peers stopped, moved, started: the stored addresses are stale, and they find each other."""
    with switch(world, 2) as s:
        p1 = s.found(1, "p1", "one")
        p2 = s.join(2, "p2", p1)
        until(lambda: both_linked(p1, p2), "the pair is whole")
        for k, peer in ((1, p1), (2, p2)):
            peer.run("down")
            s.move(k, 200 + k)
        for k, peer in ((1, p1), (2, p2)):
            s.up(k, peer)
        say(f"two peers that were restarted elsewhere found each other {seconds_until_found(p1, p2):.1f} s later")


def hear_one(ear, key, mesh, of):
    """A datagram by the peer `of`, and what it says."""
    end = time.monotonic() + GUARD
    while time.monotonic() < end:
        if select.select([ear], [], [], 1)[0]:
            datagram = ear.recv(2000)
            said = lan.read(key, mesh, datagram)
            if said and said["id"] == of:
                return datagram, said
    raise Failed("no announcement was heard")


@case
def lan_lies(world):
    """Noise, forgeries, replays and old news are counted and ignored; a true word about a false address costs a dial."""
    with switch(world, 3) as s:
        p1 = s.found(1, "p1", "one")
        p2 = s.join(2, "p2", p1)
        until(lambda: both_linked(p1, p2), "the pair is whole")
        with open(os.path.join(p1.home, "charter"), "rb") as f:
            key, mesh = lan.key_of(f.read())
        equal(mesh.hex(), p1.json("status")["mesh"], "the mesh id by the second implementation")
        with open(os.path.join(p2.home, "key")) as f:
            lines = dict(line.split() for line in f.read().splitlines()[1:])
        seed, ident = bytes.fromhex(lines["seed"]), bytes.fromhex(lines["id"])
        ear = s.ear(3, "10.99.0.3")
        p2.run("down")
        s.up(2, p2)  # it speaks when it starts
        datagram, said = hear_one(ear, key, mesh, ident.hex())
        equal(said["addresses"], [("10.99.0.2", 6173)], "the addresses it tells")
        expect(ident not in datagram and mesh not in datagram, "an announcement shows who it is")
        until(lambda: both_linked(p1, p2), "the pair is whole again")

        def sends(bytes_, what, by=1):
            before = counts(p1)
            ear.sendto(bytes_, (lan.GROUP, lan.PORT))
            until(lambda: counts(p1)[what] >= before[what] + by, lambda: f"{what} counts: {before}, now {counts(p1)}")

        def dials():
            """Of the false address; p1 and p2 may lose and find each other meanwhile."""
            return [line for line in p1.log().splitlines() if "lan.dial " in line and line.endswith("address=10.99.0.3:4444")]

        now, nonce = int(time.time()), os.urandom(24)
        bogus = [("10.99.0.3", 4444)]
        sends(datagram, "replayed")
        sends(b"\1" + os.urandom(232), "foreign")
        sends(b"\1" + os.urandom(20), "malformed")
        sends(b"\2" + os.urandom(232), "malformed")
        # By someone who has the mesh's key, in p2's name.
        sends(lan.announce(key, mesh, b"x" * 32, nonce, 99, 0, now, bogus, ident=ident), "forged")
        # By p2 itself, but of another day; of an earlier life.
        sends(lan.announce(key, mesh, seed, nonce, said["incarnation"], 60000, now - 86400, bogus), "stale")
        sends(lan.announce(key, mesh, seed, nonce, said["incarnation"] - 1, 60001, now, bogus), "replayed")
        equal(dials(), [], "dials by what was no news")
        # p2 is gone. Its key says a false address: a connection comes there, and no link.
        p2.run("down")
        until(lambda: not linked(p1, "p2"), "p2 is gone")
        with s.inside(3):
            trap = socket.create_server(("10.99.0.3", 4444))
        trap.settimeout(GUARD)
        sends(lan.announce(key, mesh, seed, nonce, said["incarnation"] + 50, 0, now, bogus), "heard")
        caller, _ = trap.accept()
        caller.close()
        equal(len(dials()), 1, f"dials of the false address: {dials()}")
        expect(not linked(p1, "p2"), "a link to nobody is up")
        trap.close()
        ear.close()


@case
def lan_costs_little(world):
    """A flood of noise: most is dropped unread, the peer answers, and what it costs is told."""
    with switch(world, 2) as s:
        p1 = s.found(1, "p1", "one")
        ear = s.ear(2, "10.99.0.2")
        until(lambda: counts(p1).get("sent", 0) > 0, "it speaks")
        noise, sent = b"\1" + os.urandom(232), 20000
        begin = time.monotonic()
        before, cpu = counts(p1), p1.ask("status")["process"]["cpu_s"]
        for _ in range(sent):
            ear.sendto(noise, (lan.GROUP, lan.PORT))
        until(lambda: counts(p1)["limited"] > before["limited"], "the flood is limited")
        after, spent = counts(p1), p1.ask("status")["process"]["cpu_s"] - cpu
        opened, most = after["foreign"] - before["foreign"], OPENED + OPENED_A_SECOND * (time.monotonic() - begin)
        expect(0 < opened <= most, f"{opened} of {sent} were opened, more than {most:.0f}")
        p1.run("status")
        say(f"{sent} datagrams of noise: {opened} opened, {spent * 1000:.0f} ms of CPU in {time.monotonic() - begin:.1f} s, all else included")
        ear.close()


# ---- the gateway's port ----

class Gateway(threading.Thread):
    """A router's PCP or NAT-PMP on host K. `way`: pcp, natpmp, refuses, garbage (then the right answer)."""

    def __init__(self, s, k, way, outer="203.0.113.7"):
        super().__init__(daemon=True)
        self.way, self.outer, self.requests, self.over = way, socket.inet_aton(outer), [], False
        with s.inside(k):
            self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            self.socket.bind((f"10.99.0.{k}", 5351))
        self.socket.settimeout(0.2)
        self.start()

    def close(self):
        self.over = True
        self.join()
        self.socket.close()

    def run(self):
        while not self.over:
            try:
                request, who = self.socket.recvfrom(2000)
            except TimeoutError:
                continue
            self.requests.append(request)
            for answer in self.answers(request):
                self.socket.sendto(answer, who)

    def answers(self, q):
        if self.way == "garbage":
            for size in (1, 3, 12, 59, 60, 61, 1100, 1400):
                yield os.urandom(size)
            yield b"\2\x81" + bytes(58)
        if q[0] == 2 and self.way == "natpmp":
            yield struct.pack(">BBHI", 0, 128 + q[1], 1, 9)
        elif q[0] == 2:  # RFC 6887 11.1
            code, lifetime = (2 if self.way == "refuses" else 0), struct.unpack_from(">I", q, 4)[0]
            yield (struct.pack(">BBBBII12x", 2, 0x81, 0, code, min(lifetime, 3600), 9) + q[24:42]
                   + struct.pack(">H", 40000) + bytes(10) + b"\xff\xff" + self.outer)
        elif q[1] == 0:  # RFC 6886 3.2, 3.3
            yield struct.pack(">BBHI", 0, 128, 2 if self.way == "refuses" else 0, 9) + self.outer
        else:
            inner, lifetime = struct.unpack_from(">HxxI", q, 4)
            yield struct.pack(">BBHIHHI", 0, 130, 0, 9, inner, 40000 if lifetime else 0, min(lifetime, 3600))


class UpnpGateway(threading.Thread):
    """A router on host K that speaks UPnP alone. `way` is one of WAYS."""

    WAYS = (
        "upnp",
        "once",  # Its first port is taken.
        "dsl",  # Only the second of its two connections is up.
        "elsewhere",  # Its description is said to lie at another address.
        "steers",  # Its control URL does.
        "endless",  # Its description has no end.
        "silent",  # It accepts connections, and says nothing.
    )
    SERVICE = ("<service><serviceType>urn:schemas-upnp-org:service:{}:1</serviceType>"
               "<controlURL>{}</controlURL></service>")
    FOUND = ("HTTP/1.1 200 OK\r\nST: urn:schemas-upnp-org:device:InternetGatewayDevice:1\r\n"
             "LOCATION: http://{}:5000/root.xml\r\n\r\n")

    def __init__(self, s, k, way):
        super().__init__(daemon=True)
        self.way, self.address, self.requests, self.over = way, f"10.99.0.{k}", [], False
        self.other = f"{self.address}2"  # It listens there, too, so a request that goes astray is seen.
        self.waiting, self.sent = [], 0
        ip("-n", s.names[k], "address", "replace", f"{self.other}/32", "dev", "lo")
        with s.inside(k):
            self.search = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            self.search.bind(("", 1900))
            self.search.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP,
                                   socket.inet_aton("239.255.255.250") + socket.inet_aton(self.address))
            self.http = socket.create_server(("", 5000))
        self.start()

    def close(self):
        self.over = True
        self.join()
        self.search.close()
        self.http.close()
        for caller in self.waiting:
            caller.close()

    def run(self):
        while not self.over:
            for s in select.select([self.search, self.http], [], [], 0.2)[0]:
                if s is self.search:
                    _, who = s.recvfrom(2000)
                    s.sendto(self.FOUND.format(self.other if self.way == "elsewhere" else self.address).encode(), who)
                    continue
                caller, _ = s.accept()
                if self.way == "silent":
                    self.waiting.append(caller)
                    continue
                with caller, contextlib.suppress(OSError):
                    caller.settimeout(GUARD)
                    caller.sendall(self.answer(caller))
                    while self.way == "endless" and self.sent < 1 << 30:
                        self.sent += caller.send(b"<x>" * 40000)

    def answer(self, caller):
        head, _, body = caller.recv(4096).partition(b"\r\n\r\n")
        length = next((int(line.split(b":")[1]) for line in head.split(b"\r\n") if line.lower().startswith(b"content-length:")), 0)
        while len(body) < length:
            body += caller.recv(4096)
        self.requests.append((head + b"\r\n\r\n" + body).decode())
        if head.startswith(b"GET"):
            control = f"http://{self.other}:5000/ctl" if self.way == "steers" else "/ctl"
            unused = self.SERVICE.format("WANPPPConnection", "/down") if self.way == "dsl" else ""
            text = f"<root>{unused}{self.SERVICE.format('WANIPConnection', control)}</root>"
            return b"HTTP/1.1 200 OK\r\n\r\n" + text.encode()
        if head.startswith(b"POST /down"):
            return b"HTTP/1.1 200 OK\r\n\r\n<NewExternalIPAddress>0.0.0.0</NewExternalIPAddress>"
        if b"#GetExternalIPAddress" in head:
            return b"HTTP/1.1 200 OK\r\n\r\n<NewExternalIPAddress>203.0.113.7</NewExternalIPAddress>"
        if self.way == "once" and b"<NewExternalPort>6173<" in body:
            return b"HTTP/1.1 500 Internal Server Error\r\n\r\n<errorCode>718</errorCode>"
        return b"HTTP/1.1 200 OK\r\n\r\n<ok/>"


@contextlib.contextmanager
def gateway(s, k, way, **rest):
    g = (UpnpGateway if way in UpnpGateway.WAYS else Gateway)(s, k, way, **rest)
    try:
        yield g
    finally:
        g.close()


def port_map(peer):
    return (peer.ask("status") or {}).get("port_map") or {}


def up_and_mapped(s, peer, state="mapped", **wanted):
    """Starts the peer on host 1 until it has asked the gateway, with this end; what it says of that. A gateway has four seconds
    for an answer, and here it may get no time for so long: then the peer starts once more."""
    def asked():
        s.up(1, peer, "--map-port")
        got = until(lambda: port_map(peer).get("state") in ("mapped", "failed") and port_map(peer), lambda: f"an end: {port_map(peer)}")
        if got["state"] == state and all(text in str(got[key]) for key, text in wanted.items()):
            return got
        peer.run("down")
        return None

    return until(asked, lambda: f"{state}, {wanted}: {peer.log()[-600:]}")


@case
def portmap_by_pcp_and_natpmp(world):
    """A port is asked for, told to the mesh and given back, by PCP, by NAT-PMP, and past a gateway's garbage."""
    with switch(world, 2) as s:
        ip("-n", s.names[1], "route", "add", "default", "via", "10.99.0.2")
        p1 = s.found(1, "p1", "one")
        equal(port_map(p1)["state"], "off", "without the flag")
        p1.run("down")
        # As Docker makes it: the same address on every machine, and nobody behind it.
        ip("-n", s.names[1], "link", "add", "docker0", "type", "bridge")
        ip("-n", s.names[1], "addr", "add", "172.17.0.1/16", "dev", "docker0")
        ip("-n", s.names[1], "link", "set", "docker0", "up")
        nonces = set()
        for way, by in (("pcp", "pcp"), ("natpmp", "nat-pmp"), ("garbage", "pcp")):
            with gateway(s, 2, way) as g:
                got = up_and_mapped(s, p1, by=by)
                equal((got["external"], got["by"], got["gateway"], got["reachable"]), ("203.0.113.7:40000", by, "10.99.0.2", True), way)
                until(lambda: p1.ask("status")["addresses"][0] == "203.0.113.7:40000", "the first address that others are told")
                expect(f"203.0.113.7:40000 by {by}\n" in p1.run("status").out, "status doesn't show the gateway's port")
                expect("10.99.0.1:6173" in p1.ask("status")["addresses"], "the LAN's address is lost")
                equal([a for a in p1.ask("status")["addresses"] if a.startswith("172.17.")], [], "Docker's address that others are told")
                expect(way != "garbage" or got["refused"] >= 9, f"garbage that counts: {got}")
                if way == "pcp":  # a container starts: the port stays as it is
                    interfaces, mapped = counts(p1)["interfaces"], p1.log().count("port_map.mapped")
                    ip("-n", s.names[1], "link", "add", "c0", "type", "veth", "peer", "name", "c1")
                    for name in ("c0", "c1"):
                        ip("-n", s.names[1], "link", "set", name, "up")
                        ip("-n", s.names[1], "addr", "add", f"172.18.0.{name[1]}/16", "dev", name)
                    until(lambda: counts(p1)["interfaces"] > interfaces, "the container's interface is seen")
                    equal((port_map(p1)["state"], p1.log().count("port_map.mapped")), ("mapped", mapped), "the port, and how often it came")
                if by == "pcp":
                    nonces.update((q[40:42], q[24:36]) for q in g.requests if q[0] == 2)
                asked = len(g.requests)
                p1.run("down")
                until(lambda: len(g.requests) > asked, "the port is given back")
                last = g.requests[-1]
                equal(last[4:8] if by == "pcp" else last[8:12], bytes(4), "lifetime of the last request")
        equal([struct.unpack(">H", port)[0] for port, _ in sorted(nonces)], [6173, 6174],
              "ports that are asked for, each with one nonce over three starts, by which the gateway knows whose the mapping is")


@case
def portmap_without_luck(world):
    """No gateway, a deaf one, one that refuses, one behind another NAT: each is named, and the peer goes on."""
    with switch(world, 2) as s:
        p1 = s.found(1, "p1", "one")
        p1.run("down")
        up_and_mapped(s, p1, "failed", why="no gateway")
        expect("no port: no gateway" in p1.run("status").out, "status says nothing of it")
        p1.run("down")
        expect("port_map.failed" in p1.log(), "the log says nothing of it")
        ip("-n", s.names[1], "route", "add", "default", "via", "10.99.0.2")
        up_and_mapped(s, p1, "failed", why="nothing listens there")
        p1.run("down")
        with gateway(s, 2, "refuses"):
            up_and_mapped(s, p1, "failed", why="refuses")
            p1.run("down")
        with gateway(s, 2, "pcp", outer="100.64.1.1"):
            got = up_and_mapped(s, p1)
            equal(got["reachable"], False, "reachable behind another NAT")
            expect("second NAT" in got["why"], got["why"])
            equal(p1.ask("status")["addresses"][0], "10.99.0.1:6173", "the first address that others are told")
            equal(p1.run("status").status, 0, "the peer's health")


@case
def portmap_by_upnp(world):
    """A router of UPnP alone: a port, another where that is taken, given back; never a request to another machine."""
    with switch(world, 2) as s:
        ip("-n", s.names[1], "route", "add", "default", "via", "10.99.0.2")
        p1 = s.found(1, "p1", "one")
        p1.run("down")
        for way in ("upnp", "once", "dsl"):
            with gateway(s, 2, way) as g:
                got = up_and_mapped(s, p1)
                port = int(got["external"].split(":")[1])
                equal((got["external"].split(":")[0], got["by"], got["reachable"]), ("203.0.113.7", "upnp", True), way)
                expect((port == 6173) == (way != "once"), f"{way}: port {port}")
                equal(p1.ask("status")["addresses"][0], f"203.0.113.7:{port}", "the first address that others are told")
                until(lambda: port_map(p1)["bulk_port"], "a port for bulk, too")
                for asked in (r for r in g.requests if "#AddPortMapping" in r):
                    expect("<NewInternalClient>10.99.0.1<" in asked, asked)
                ports = {port, port_map(p1)["bulk_port"]}
                p1.run("down")

                def given_back():
                    return {p for p in ports if any("#DeletePortMapping" in r and f"<NewExternalPort>{p}<" in r for r in g.requests)}

                until(lambda: given_back() == ports, lambda: f"{ports} are given back, not only {given_back()}")
        for way, why in (("elsewhere", "nothing listens there"), ("steers", "names no WAN connection"),
                         ("endless", "doesn't describe itself")):
            with gateway(s, 2, way) as g:
                up_and_mapped(s, p1, "failed", why=why)
                equal({r.split(" ")[0] for r in g.requests}, set() if way == "elsewhere" else {"GET"}, f"{way}: requests")
                expect(g.sent < 1 << 28, f"the peer has read {g.sent} bytes of a description")
                p1.run("down")


@case
def a_silent_router_delays_no_stop(world: World) -> None:
    """Neither while the peer asks it for a port, nor when it gives the port back. The worker would wait for 15 s."""
    with switch(world, 2) as s:
        ip("-n", s.names[1], "route", "add", "default", "via", "10.99.0.2")
        p1 = s.found(1, "p1", "one")
        p1.run("down")
        for way in ("silent", "upnp"):
            with gateway(s, 2, way) as g:
                s.up(1, p1, "--map-port")
                until(lambda: g.waiting or port_map(p1).get("state") == "mapped", "the router is asked")
                g.way, began = "silent", time.monotonic()
                p1.run("down")
                took = time.monotonic() - began
                expect(took < 4, f"the stop took {took:.1f} s")
                until(lambda: g.waiting, "a request that has no answer")


# ---- several addresses ----

@case
def join_past_dead_addresses(world):
    """A token whose first addresses are dead or mute: the last one admits, without waiting for each of the others."""
    mute = [socket.create_server(("127.0.0.1", 0)) for _ in range(5)]
    dead = [f"127.0.0.1:{s.getsockname()[1]}" for s in mute] + [f"127.0.0.1:{free_port()}"]
    port = free_port()
    p1 = world.peer("p1")
    p1.run("init", "test", "--name", "p1", "--listen", f"127.0.0.1:{port}")
    p1.up("--cpus", "1", *(word for a in dead + [f"127.0.0.1:{port}"] for word in ("--advertise", a)))
    token = p1.json("invite")["token"]
    p2 = world.peer("p2")
    joined = p2.run("join", "-", "--name", "p2", "--listen", f"127.0.0.1:{free_port()}", "--detach", "--cpus", "1", stdin=token)
    equal([a for a in dead[:5] if a in joined.err], [], f"mute addresses whose time was up before another one admitted: {joined.err}")
    expect(f"127.0.0.1:{port}: admitted" in joined.err and "connection refused" in joined.err, joined.err)
    until(lambda: both_linked(p1, p2), "they are linked")
    for s in mute:
        s.close()


@case
def join_at_another_address(world):
    """The token's only address is dead: join says what it answered, and `--sponsor` names the right one."""
    port, dead = free_port(), free_port()
    p1 = world.peer("p1")
    p1.run("init", "test", "--name", "p1", "--listen", f"127.0.0.1:{port}")
    p1.up("--cpus", "1", "--advertise", f"127.0.0.1:{dead}")
    token = p1.json("invite")["token"]
    p2 = world.peer("p2")
    words = ("join", "-", "--name", "p2", "--listen", f"127.0.0.1:{free_port()}", "--detach", "--cpus", "1")
    refused = p2.run(*words, stdin=token, status=5)
    expect(f"127.0.0.1:{dead}: connection refused" in refused.err, refused.err)
    p2.run(*words, "--sponsor", "nonsense:port", stdin=token, status=2)
    p2.run(*words, "--sponsor", f"127.0.0.1:{port}", stdin=token)
    until(lambda: linked(p2, "p1"), "they are linked")
