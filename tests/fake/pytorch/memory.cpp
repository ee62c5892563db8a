// Device memory, pinned memory and copies.
//
// Invariants:
// 1. A device address lies in a mapping without rights, so the host dies of SIGSEGV if it touches one.
// 2. The bytes lie in a second mapping. Only `reach` gives out their address, and it tells the race detector.
#include <sys/mman.h>

#include <cstring>

#include "tests/fake/pytorch/devices.h"
#include "tests/fake/pytorch/streams.h"

struct Allocation {
    Range range;
    cudaMemoryType type;  // of a device, or pinned on the host
    int device;
    char *bytes;
};

static auto &allocations = *new std::map<char *, Allocation>;  // by their first address
static auto &used_bytes = *new std::map<int, size_t>;          // by GPU

static char *map_pages(size_t size, int rights)
{
    void *pages = mmap(nullptr, size, rights, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (pages == MAP_FAILED) {
        perror("fake GPU: mmap");
        abort();
    }
    return static_cast<char *>(pages);
}

// Null: the address is in pageable memory.
static const Allocation *find_allocation(char *address)
{
    const auto next = allocations.upper_bound(address);
    if (next == allocations.begin()) return nullptr;
    const Allocation &allocation = std::prev(next)->second;
    return allocation.range.contains({address, 1}) ? &allocation : nullptr;
}

static cudaMemoryType find_type(char *address)
{
    const Allocation *allocation = find_allocation(address);
    return allocation ? allocation->type : cudaMemoryTypeUnregistered;
}

// The bytes of a range of device memory.
static char *reach(Stream &stream, Range range, Use use, const char *operation)
{
    const Allocation *allocation = find_allocation(range.begin);
    if (!allocation || !allocation->range.contains(range)) {
        fprintf(stderr, "fake GPU: %s uses %zu bytes at %p, which aren't allocated\n", operation, range.size,
                static_cast<void *>(range.begin));
        abort();
    }
    order_access(stream, range, use, operation);
    return allocation->bytes + (range.begin - allocation->range.begin);
}

EXPORT char *fake_reach(int device, cudaStream_t stream, char *address, size_t size, bool writes, const char *operation)
{
    Lock lock;
    return reach(stream_find(stream, device), {address, size}, writes ? Use::WRITE : Use::READ, operation);
}

EXPORT cudaError_t cudaPointerGetAttributes(cudaPointerAttributes *attributes, char *address)
{
    Lock lock;
    *attributes = {};
    if (const Allocation *allocation = find_allocation(address)) {
        attributes->type = allocation->type;
        attributes->device = allocation->device;
        attributes->devicePointer = address;
    }
    return cudaSuccess;
}

// ---- device memory ----

EXPORT cudaError_t cudaMemGetInfo(size_t *free_bytes, size_t *total_bytes)
{
    Lock lock;
    *total_bytes = device_memory_bytes();
    *free_bytes = *total_bytes - used_bytes[device_use_current()];
    return cudaSuccess;
}

EXPORT cudaError_t cudaMalloc(char **address, size_t size)
{
    Lock lock;
    const int device = device_use_current();
    *address = nullptr;
    if (!size) return cudaSuccess;
    if (size > device_memory_bytes() - used_bytes[device]) return runtime_fail(cudaErrorMemoryAllocation);
    used_bytes[device] += size;
    *address = map_pages(size, PROT_NONE);
    allocations[*address] = {{*address, size}, cudaMemoryTypeDevice, device, map_pages(size, PROT_READ | PROT_WRITE)};
    return cudaSuccess;
}

// As in CUDA, it waits for the GPU.
EXPORT cudaError_t cudaFree(char *address)
{
    Lock lock;
    if (!address) return cudaSuccess;
    const Allocation allocation = allocations.at(address);
    stream_await_device(lock, allocation.device);
    allocations.erase(address);
    used_bytes[allocation.device] -= allocation.range.size;
    munmap(address, allocation.range.size);
    munmap(allocation.bytes, allocation.range.size);
    return cudaSuccess;
}

// ---- pinned memory ----

EXPORT cudaError_t cudaHostRegister(char *address, size_t size, unsigned)
{
    Lock lock;
    allocations[address] = {{address, size}, cudaMemoryTypeHost, device_use_current(), address};
    return cudaSuccess;
}

EXPORT cudaError_t cudaHostUnregister(char *address)
{
    Lock lock;
    stream_await_device(lock, ALL_DEVICES);
    return allocations.erase(address) ? cudaSuccess : runtime_fail(cudaErrorHostMemoryNotRegistered);
}

EXPORT cudaError_t cudaHostAlloc(char **address, size_t size, unsigned flags)
{
    *address = static_cast<char *>(valloc(size));
    return *address ? cudaHostRegister(*address, size, flags) : runtime_fail(cudaErrorMemoryAllocation);
}

EXPORT cudaError_t cudaFreeHost(char *address)
{
    const cudaError_t error = cudaHostUnregister(address);
    if (!error) free(address);
    return error;
}

// ---- copies ----

// The bytes of either end of a copy.
static char *reach_for_copy(Stream &stream, Range range, Use use)
{
    if (find_type(range.begin) == cudaMemoryTypeDevice) return reach(stream, range, use, "memcpy");
    order_release_pinned(range);
    return range.begin;
}

EXPORT cudaError_t cudaMemcpyAsync(char *to, char *from, size_t size, cudaMemcpyKind, cudaStream_t handle)
{
    Lock lock;
    if (!size) return cudaSuccess;
    Stream &stream = stream_find(handle);
    const char *source = reach_for_copy(stream, {from, size}, Use::READ);
    memmove(reach_for_copy(stream, {to, size}, Use::WRITE), source, size);
    if (find_type(from) == cudaMemoryTypeHost) order_hold_pinned(stream, {from, size}, Use::READ);
    if (find_type(to) == cudaMemoryTypeHost) order_hold_pinned(stream, {to, size}, Use::WRITE);
    // In CUDA, a copy into pageable memory returns only when it is done.
    if (find_type(to) == cudaMemoryTypeUnregistered) stream_await(lock, stream.end);
    return cudaSuccess;
}

EXPORT cudaError_t cudaMemcpyPeerAsync(char *to, int, char *from, int, size_t size, cudaStream_t stream)
{
    return cudaMemcpyAsync(to, from, size, cudaMemcpyDeviceToDevice, stream);
}

EXPORT cudaError_t cudaMemcpy(char *to, char *from, size_t size, cudaMemcpyKind kind)
{
    const cudaError_t error = cudaMemcpyAsync(to, from, size, kind, nullptr);
    Lock lock;
    stream_await(lock, stream_find(nullptr).end);
    return error;
}

EXPORT cudaError_t cudaMemsetAsync(char *to, int value, size_t size, cudaStream_t stream)
{
    Lock lock;
    if (size) memset(reach(stream_find(stream), {to, size}, Use::WRITE, "memset"), value, size);
    return cudaSuccess;
}
