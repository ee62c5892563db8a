"""Nodes of a small DHT as BitTorrent's (BEP 5, 43, 44), written with nothing but Python's own library: what members of a mesh ask in
the cases; and a notice of docs/specs/announcements.md, written a second time
(python3 tests/e2e/support/network/dht.py writes that page's example).

    python3 tests/e2e/support/network/dht.py [--lose] IP ..
        a node on port 6881 of each address, all of which know each other; each but the
        first one loses the first item that it is to keep
"""
import hashlib
import heapq
import ipaddress
import select
import socket
import struct
import sys

import lan

PORT, NEAR = 6881, 8


# ---- bencode ----

def encode(value):
    if isinstance(value, int):
        return b"i%de" % value
    if isinstance(value, bytes):
        return b"%d:%s" % (len(value), value)
    if isinstance(value, dict):
        return b"d" + b"".join(encode(k) + encode(value[k]) for k in sorted(value)) + b"e"
    return b"l" + b"".join(map(encode, value)) + b"e"


def decode(data, at=0):
    """(value, where it ends)"""
    kind = data[at:at + 1]
    if kind == b"i":
        end = data.index(b"e", at)
        return int(data[at + 1:end]), end + 1
    if kind in b"ld":
        items, at = [], at + 1
        while data[at:at + 1] != b"e":
            item, at = decode(data, at)
            items.append(item)
        return (dict(zip(items[::2], items[1::2], strict=False)) if kind == b"d" else items), at + 1
    colon = data.index(b":", at)
    end = colon + 1 + int(data[at:colon])
    return data[colon + 1:end], end


# ---- nodes ----

class Node:
    def __init__(self, host, loses=False):
        self.host, self.ident, self.loses = host, hashlib.sha1(host.encode()).digest(), loses
        self.items = {}
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((host, PORT))

    def token(self, host):
        return hashlib.sha1(self.ident + host.encode()).digest()[:8]

    def put(self, a, host):
        """An error, or what is said to somebody whose item is kept."""
        signed = b"3:seqi%de1:v%s" % (a[b"seq"], encode(a[b"v"]))
        if a[b"token"] != self.token(host):
            return [203, b"bad token"]
        if not lan.verify(a[b"k"], signed, a[b"sig"]):
            return [206, b"invalid signature"]
        target = hashlib.sha1(a[b"k"]).digest()
        if target in self.items and self.items[target][b"seq"] >= a[b"seq"]:
            return [302, b"sequence number less than current"]
        self.items[target] = {key: a[key] for key in (b"k", b"seq", b"sig", b"v")}
        return {}

    def answer(self, nodes, question, asker):
        q, _ = decode(question)
        a, what = q[b"a"], q[b"q"]
        said = {}
        if what == b"put" and self.loses:
            self.loses = False
            return
        if what == b"put":
            said = self.put(a, asker[0])
        elif what in (b"get", b"find_node"):
            near = heapq.nsmallest(NEAR, nodes, key=lambda n: bytes(x ^ y for x, y in zip(n.ident, a[b"target"], strict=True)))
            said[b"nodes"] = b"".join(n.ident + ipaddress.ip_address(n.host).packed + struct.pack(">H", PORT) for n in near)
            if what == b"get":
                said.update(self.items.get(a[b"target"], {}))
                said[b"token"] = self.token(asker[0])
        seen = ipaddress.ip_address(asker[0]).packed + struct.pack(">H", asker[1])
        body = {b"y": b"e", b"e": said} if isinstance(said, list) else {b"y": b"r", b"r": {b"id": self.ident, **said}}
        self.socket.sendto(encode({b"t": q[b"t"], b"ip": seen, **body}), asker)


def serve(hosts, lose):
    nodes = [Node(host, lose and number > 0) for number, host in enumerate(hosts)]
    print("ready", flush=True)
    while True:
        for ready in select.select([n.socket for n in nodes], [], [])[0]:
            node = next(n for n in nodes if n.socket is ready)
            node.answer(nodes, *ready.recvfrom(2048))


# ---- notices ----

def notice(nonce, mesh, seed, day, noise, sequence, addresses):
    """(key, signature, value) of the member with this seed."""
    own, (scalar, half) = lan.public_of(seed), lan.secret_of(seed)
    secret = lan.blake(b"mycel notice secret v1\0", nonce, mesh)
    factor = lan.modq(b"mycel notice factor v1\0" + secret + own + struct.pack("<Q", day))
    scalar = scalar * factor % lan.ORDER
    key = lan.compress(lan.times(factor, lan.decompress(own)))
    prefix = hashlib.sha512(b"mycel notice prefix v1\0" + half + factor.to_bytes(32, "little")).digest()[:32]
    body = bytes([len(addresses)])
    for host, port in addresses:
        ip = ipaddress.ip_address(host)
        body += (bytes(10) + b"\xff\xff" + ip.packed if ip.version == 4 else ip.packed) + struct.pack("<H", port)
    sealed = lan.seal(lan.blake(b"mycel notice seal v1\0", secret, key), noise, b"\1", body.ljust(73, b"\0"))
    value = encode(b"\1" + noise + sealed)
    message = b"3:seqi%de1:v%s" % (sequence, value)
    r = lan.modq(prefix + message)
    point = lan.compress(lan.times(r, lan.BASE))
    return key, point + ((r + lan.modq(point + key + message) * scalar) % lan.ORDER).to_bytes(32, "little"), value


def example():
    """Of the mesh and the member that the page's announcement is of."""
    with open("docs/specs/wire-format.md") as page:
        charter = bytes.fromhex("".join(page.read().split("```hex charter\n")[1].split("```")[0].split()))
    _, mesh = lan.key_of(charter)
    made = notice(charter[13:29], mesh, bytes([2]) * 32, 20254, bytes(range(24)), 1750000000,
                  [("203.0.113.7", 6173), ("2001:db8::7", 6173)])
    for name, data in zip(("notice-key", "notice-signature", "notice"), made, strict=True):
        text = data.hex()
        print(f"```hex {name}", *(text[at:at + 64] for at in range(0, len(text), 64)), "```\n", sep="\n")


if __name__ == "__main__":
    lose = sys.argv[1:2] == ["--lose"]
    serve(sys.argv[1 + lose:], lose) if sys.argv[1:] else example()
