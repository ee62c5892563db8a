// Virtual memory of the fake driver (DRIVER_CALLS_MAPPING of hip/gpu/driver.h), in granules of 16 KiB. A reserved
// granule is usable once it is mapped and permitted: before that, a kernel's access faults, and a copy is refused. As
// with ROCm, a call unmaps exactly one mapping. As on gfx12, an AMD card of that family loses the stores to a granule
// between its mapping and the next wait.
#ifndef TESTS_FAKE_MAPPING_H
#define TESTS_FAKE_MAPPING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// False: some of these bytes are reserved, but not usable. With the lock.
bool mapping_allows(const void *address, size_t size);
int mapping_device_at(uint64_t address);  // -1: it isn't usable
// At the end of a wait, with the lock. `loses_stores`: the granules that were mapped since the last one become zeros.
void mapping_settle(int device, bool loses_stores);

// Of driver.c: its lock, which DRIVER_LOCK holds until the end of a block.
int driver_enter(void);
void driver_leave(const int *entered);
#define DRIVER_LOCK() __attribute__((cleanup(driver_leave), unused)) const int entered_ = driver_enter()
// Of arena.c: counts a device's memory as used, or as freed if `bytes` is negative. False: it is full. With the lock.
bool driver_take_memory(int device, ptrdiff_t bytes);

#endif
