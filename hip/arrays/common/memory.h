// Memory of an array. It ends at a guard page, and lies far from all other memory where the system grants the address.
// The rest of its first and last page are margins with a pattern, which shows stray writes. Any thread.
//
//   guard | margin | bytes | margin, up to the alignment | guard
//
// Memory of a whole program *forgives* a read within 64 KiB: its margins are zeros, and a page of its guards becomes
// readable when a kernel faults there.
#ifndef HIP_ARRAYS_COMMON_MEMORY_H
#define HIP_ARRAYS_COMMON_MEMORY_H

#include <stdbool.h>
#include <stdint.h>

struct array_memory {
    uint8_t *pages, *bytes, *end;  // `bytes` NULL: there is none
    uint64_t size;
    uint32_t region;  // its number among the addresses that lie far apart; 0: it has none
    bool is_mapped, forgives;
};

enum { ARRAY_HUGE_PAGE = 2 << 20, ARRAY_FORGIVEN = 64 << 10 };

enum array_memory_use {
    MEMORY_OPEN,
    MEMORY_SPARSE,   // it may be larger than the machine's, and gets no huge pages by itself
    MEMORY_ADDRESS,  // nobody accesses it. Under a limit of the address space nothing is mapped
};

// Maps zeros. `padded`: the size with the margin behind it. `address`: the wish for `bytes`; 0: a free place. False: no
// memory.
bool array_memory_map(struct array_memory *m, uint64_t size, uint64_t padded, uint64_t address,
                      enum array_memory_use use);
void array_memory_unmap(struct array_memory *m);
bool array_memory_lies_apart(uint64_t address);  // it is among those that only arrays get
// The bytes around an array at this address in which nothing but other arrays lies.
uint64_t array_memory_slack(uint64_t address);
// The bytes that this process could still use, by the machine's free memory and its own limits.
uint64_t array_memory_available(void);

// ---- of sparse memory ----
// Frees the whole pages between two offsets, but none with a margin. They read as zeros afterwards.
void array_memory_release(const struct array_memory *m, uint64_t begin, uint64_t end);
// Allows or forbids huge pages between two offsets. It changes only the speed, and the memory that is used.
void array_memory_advise(const struct array_memory *m, uint64_t begin, uint64_t end, bool wants_huge_pages);
// Replaces pages by zeros, with their margins. `opens` false: all accesses fault. False: no memory.
bool array_memory_renew(const struct array_memory *m, uint8_t *begin, uint8_t *end, bool opens);

// Writes the pattern to those margins that lie within `pages` bytes from `begin` on, which `copy` stands for.
void array_memory_mark(const struct array_memory *m, const uint8_t *begin, uint64_t pages, uint8_t *copy);
// The address of a byte that has changed in the margin in front, or behind; NULL: none has.
const uint8_t *array_memory_stray(const struct array_memory *m, bool is_behind);
void array_memory_mark_side(const struct array_memory *m, bool is_behind);

// ---- of memory that forgives ----
void array_memory_forgive(struct array_memory *m, bool is_accessible);       // before it is used
bool array_memory_is_near(const struct array_memory *m, uintptr_t address);  // it forgives a read there, outside of it
// Makes the page of such an address readable. False: it lies in no guard, or there is no memory. Safe in a handler.
bool array_memory_open_guard(const struct array_memory *m, uintptr_t address);

#endif
