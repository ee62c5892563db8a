// Demands of real drivers on their process and its sandbox, as the fake driver makes them. fake.h has the variables.
// Functions return the driver's error.
#ifndef TESTS_FAKE_SYSTEM_H
#define TESTS_FAKE_SYSTEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { DEVICES_MAX = 64 };

// Everything that loading an image needs: a thread, a compiler, memory, a card that is new enough.
int system_load_image(const void *image, bool amd, int device);
// Exclusive mode: one process at a time holds contexts.
int system_context_hold(void);
void system_context_release(void);
void system_count_context(int device, int change);  // MYCEL_FAKE_CONTEXTS
bool system_has_mismatch(void);                     // MYCEL_FAKE_MISMATCH
int system_context_error(int device);               // MYCEL_FAKE_FULL, MYCEL_FAKE_REFUSES
void system_await_start(void);                      // MYCEL_FAKE_START_US
// The devices that this process sees, in their order. Returns their number.
int system_list_visible(int devices[DEVICES_MAX]);
// False: no such attribute.
int system_shared_limit(void);  // bytes of a block on NVIDIA's card
bool system_attribute(int attribute, int *value);
int system_fail_call(int usual_error);  // the one that MYCEL_FAKE_FAIL names; 0: not yet
bool system_is_gone(int device);        // by MYCEL_FAKE_LOST
long system_bus(int device);
const char *system_amd_processor(void);  // "gfx1201"
bool system_is_mapped_file(const void *address);
void system_trace(int device, const char *call, uint64_t number);  // MYCEL_FAKE_TRACE of fake.h
void system_hang(void);                                            // MYCEL_FAKE_HANG
// Flips a bit of a large download, with MYCEL_FAKE_FLIP=users.
void system_spoil(const void *results, size_t size);
// Each multiprocessor runs so many blocks of this size at once. All of these are a wave, which takes a fixed time.
unsigned system_blocks_per_unit(unsigned threads);
void system_await_launch(double launch_us);  // with MYCEL_FAKE_WAITS
double system_launch_us(uint64_t blocks, unsigned threads);

#endif
