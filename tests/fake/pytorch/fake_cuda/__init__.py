"""The fake GPUs of this Python's PyTorch, as a test sees them (tests/fake/pytorch/README.md)."""


def races() -> list[str]:
    """A description of each race of this process so far."""
    from .runtime import library  # Every start of Python imports this package, and few need the library.

    found: list[str] = []
    while text := library.fake_race(len(found)):
        found.append(text.decode())
    return found


def contexts() -> set[int]:
    """The GPUs on which this process has made a context, by PyTorch's numbers."""
    from .runtime import library

    bits = library.fake_contexts()
    return {index for index in range(bits.bit_length()) if bits >> index & 1}
