"""A public mesh on loopback: its stewards and guests."""

from harness import Peer, World, free_port, until


def card(world: World, name: str, mesh: str = "commons") -> tuple[Peer, str]:
    """A new home with a steward's card, and that card."""
    peer = world.peer(name)
    return peer, peer.json("init", mesh, "--public", "--name", name, "--listen", f"127.0.0.1:{free_port()}")["card"]


def with_cards(cards: list[str]) -> list[str]:
    return [word for text in cards for word in ("--with", text)]


def links(peer: Peer) -> dict[str, int]:
    """Its numbers of stewards, of linked stewards and of linked guests."""
    return (peer.ask("status") or {}).get("public_links") or {}


def await_stewards(stewards: list[Peer]) -> None:
    """Waits until each of the stewards counts all others of them as alive."""
    for peer in stewards:
        until(
            lambda p=peer: (p.ask("status") or {}).get("peers_up", 0) >= len(stewards) - 1,
            f"{peer.home} meets the stewards",
        )


def found(world: World, count: int = 4, *flags: str, env: dict[str, str] | None = None) -> list[Peer]:
    """Running stewards s1, s2 .. that have met. `flags` and `env` are for `up`."""
    stewards, cards = zip(*(card(world, f"s{k}") for k in range(1, count + 1)), strict=True)
    for peer in stewards:
        peer.run("init", "commons", "--public", *with_cards(list(cards)))
        peer.up("--cpus", "1", *flags, env=env)
    await_stewards(list(stewards))
    return list(stewards)


def link_of(steward: Peer) -> str:
    return steward.json("invite", "--public")["link"]


def guest(world: World, link: str, name: str, *flags: str, env: dict[str, str] | None = None) -> Peer:
    """A running guest that has a link to a steward. `flags` and `env` are for `join`."""
    peer = world.peer(name)
    peer.run("join", link, "--name", name, "--detach", "--cpus", "1", *flags, env=env)
    until(lambda: links(peer).get("stewards_linked"), f"{name} links to a steward")
    return peer
