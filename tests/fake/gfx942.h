// The client of the emulator in gfx942/, which executes AMD's code objects if MYCEL_FAKE_GFX942 names it (fake.h).
// It is a child process, since Go's runtime survives no fork and wants the signals. Any thread.
//
// The emulator asks for each page that a kernel touches. So device memory is all that this process can read and write,
// as on the fake's other sides. A failure of the emulator, such as an unknown instruction, aborts the process with
// its cause: an error might send the work to the cores unnoticed.
#ifndef TESTS_FAKE_GFX942_H
#define TESTS_FAKE_GFX942_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

bool gfx942_is_used(void);
// Loads the code object with its own variables. Returns a handle of its kernel `name`, which is never 0.
uint64_t gfx942_open(const void *image, const char *name);
// Runs a launch to its end. False: it faulted or trapped, and standard error has the place.
bool gfx942_launch(uint64_t kernel, const unsigned grid[3], const unsigned block[3], unsigned dynamic_bytes,
                   const void *arguments, size_t size);

#endif
