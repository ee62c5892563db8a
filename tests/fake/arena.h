// Device memory of the fake driver, taken from one range. A child process shares it (program_kernel.h). With the
// driver's lock.
#ifndef TESTS_FAKE_ARENA_H
#define TESTS_FAKE_ARENA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct arena {
    char *base;
    size_t used;
    struct block *blocks;
};
extern struct arena arena;

void *arena_allocate(int device, size_t size);               // NULL: it is full
bool arena_free(const void *address);                        // false: it wasn't allocated
void arena_set(void *to, unsigned char value, size_t size);  // as memset
void arena_free_all(int device);
size_t arena_memory_left(int device);
int arena_device_at(uint64_t address);  // -1: no device has allocated it
void arena_guard(bool on);              // makes it untouchable, if the control asks for that
// Whether these bytes were allocated or mapped, or are the host's memory, as kernel tests use it.
bool arena_allows(const void *p, size_t size);
// Calls `launch`, and then flips a bit of the first word that it has changed in each allocation.
void arena_spoil_changes(void (*launch)(const void *context), const void *context);

#endif
