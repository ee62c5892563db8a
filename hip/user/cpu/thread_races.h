// Detector of races between the threads of one block, for a traced image (races.h). The threads take turns
// on one core, and report their accesses and meetings (device/operations.inc). Pure; one thread.
//
// A race is a thread that reads what another one changes, or changes what another one has written, unless between both
// accesses
//
//   the block has passed a barrier,
//   both threads are of one warp, and that has met in a shuffle, a vote, __syncwarp() or a step (marks.h), or
//   each has had a fence, or a volatile or atomic access, and there was a signal (device/operations.inc).
//
// Atomics never race themselves. Nor do volatile accesses, except in HIP between the two warps of a *wave*: AMD's GPUs
// keep 64 threads in step, and we only 32.
//
// A race is harmless if two orders of the threads give the same bits (ordered_run.h). But no order of whole threads
// shows a *lost write*, as in `*count += 1`: a thread changes a word that others have read and written.
//
// A write of the bits that are there changes nothing. The detector may miss a race: it remembers a limited number of
// words, and compares only accesses whose words begin at the same byte.
#ifndef HIP_USER_CPU_THREAD_RACES_H
#define HIP_USER_CPU_THREAD_RACES_H

#include <string.h>

#include "hip/user/formats/bundle.h"

enum { THREAD_RACES_WORDS = 1 << 15, THREAD_RACES_WRITE_MAX = 64 };
enum { THREAD_RACES_REPORT_STEPS = 32 };  // the cost of a report (cpu_image.h)

struct thread_race {
    const uint8_t *at;  // NULL: there is none
    uint32_t writer, other;
    bool other_reads;
    bool loses_write;
    bool is_within_wave;  // its threads are in the two warps of a wave, in HIP
};

struct thread_access {
    uint64_t time : 52, thread : 11, is_volatile : 1;  // the former 0: there is none
};

// It starts zeroed.
struct thread_races {
    struct thread_race found;             // the first one that loses a write, or else the first one
    uint64_t count;                       // of all races
    const struct mycel_block_turn *turn;  // the image's
    uintptr_t shared, shared_end;         // around its shared memory
    uint32_t thread;
    bool is_in_atomic;
    bool is_volatile;                                                          // the present access
    uint64_t signal;                                                           // the time of the last signal
    uint64_t now;                                                              // counts the reports
    uint64_t barrier, warps[KERNEL_BLOCK_MAX / 32], fences[KERNEL_BLOCK_MAX];  // the time of each one's last
    const uint8_t *written;  // by the last report, which came before the write; or NULL
    uint32_t written_size;
    uint8_t before[THREAD_RACES_WRITE_MAX];
    struct thread_word {
        const uint8_t *at;
        struct thread_access read, write;
        bool has_changed;  // by that write, and no other thread has written the same bits
    } words[THREAD_RACES_WORDS];
};

// Takes a report of the image, but none of a thread's own memory. A barrier ends each block.
void thread_races_note(struct thread_races *d, const uint8_t *at, uint64_t size, uint32_t kind);
// Begins a search, in constant time. `stacks` are those of the image.
void thread_races_reset(struct thread_races *d, const uint8_t *stacks);
// "a race between a block's threads: thread 3 reads y[7], ..". `place` names the word, and `harm` ends the sentence.
void thread_race_describe(const struct thread_race *race, const char *place, const char *harm,
                          char text[KERNEL_WHY_SIZE]);

static inline bool thread_races_is_shared(const struct thread_races *d, uintptr_t at)
{
    return at >= d->shared && at < d->shared_end;
}

// As memcmp. Nearly every traced access has 4 or 8 bytes, which need no call.
static inline bool trace_bytes_differ(const uint8_t *a, const uint8_t *b, size_t size)
{
    uint64_t x = 0, y = 0;
    if (size == 4) {
        memcpy(&x, a, 4);
        memcpy(&y, b, 4);
    } else if (size == 8) {
        memcpy(&x, a, 8);
        memcpy(&y, b, 8);
    } else {
        return memcmp(a, b, size) != 0;
    }
    return x != y;
}

#endif
