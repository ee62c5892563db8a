"""Starts a vendor's real library, and prints its status and the PCI buses of its GPUs: count_gpus.py LIBRARY"""
import ctypes
import os
import sys

AGENT_KIND, KIND_GPU, AGENT_ADDRESS = 17, 1, 0xa006  # as in ../real_library.c


def ask_rocr(library: ctypes.CDLL) -> tuple[int, list[int]]:
    buses = []

    def read(agent: int, attribute: int) -> int:
        value = ctypes.c_int()
        library.hsa_agent_get_info(ctypes.c_uint64(agent), attribute, ctypes.byref(value))
        return value.value

    def add_agent(agent: int, _context: int) -> int:
        if read(agent, AGENT_KIND) == KIND_GPU:
            buses.append(read(agent, AGENT_ADDRESS) >> 8)
        return 0

    status = library.hsa_init()
    if not status:
        library.hsa_iterate_agents(ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_uint64, ctypes.c_void_p)(add_agent), None)
    return status, buses


def ask_cuda(library: ctypes.CDLL) -> tuple[int, list[int]]:
    buses = []
    count, address = ctypes.c_int(), ctypes.create_string_buffer(16)
    status = library.cuInit(0) or library.cuDeviceGetCount(ctypes.byref(count))
    for device in range(count.value):
        library.cuDeviceGetPCIBusId(address, len(address), device)
        buses.append(int(address.value.split(b":")[1], 16))
    return status, buses


if __name__ == "__main__":
    ask = ask_cuda if "libcuda" in sys.argv[1] else ask_rocr
    print("status {}, buses {}".format(*ask(ctypes.CDLL(sys.argv[1]))), flush=True)
    os._exit(0)  # The stand-ins don't answer a library's shutdown.
