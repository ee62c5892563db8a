// Race detector for arrays that are written anywhere. A traced image (races.h) reports each access to memory, and its
// blocks run one after the other, each in a turn. A race is a block that
//
//   reads what another block changes, or
//   writes other bits than another block has written.
//
// A detector belongs to the thread that opens it, and a thread has one at a time.
#ifndef HIP_USER_CPU_RACE_DETECTOR_H
#define HIP_USER_CPU_RACE_DETECTOR_H

#include "hip/user/formats/bundle.h"

#define KERNEL_RACES_WAY_ON "; if it is harmless, set MYCEL_RACES=none"  // ends the message of a failure

struct kernel_race_region {
    uint8_t *bytes;
    uint64_t length;   // a multiple of `granule`; 0: there is no such region
    uint32_t granule;  // bytes of its smallest number, up to 8; 0: it is only read
    struct kernel_race_history *histories;
    bool *used_pages;  // of the histories
};

struct kernel_race {
    enum { KERNEL_RACE_WRITES, KERNEL_RACE_READS, KERNEL_RACE_BEFORE } kind;  // the last: an access in front of it
    uint32_t region;
    uint64_t offset;
    uint32_t writer, other;  // turns, from 0 on
    bool loses_write;        // as in thread_races.h: a block has also read the number before
};

struct kernel_race_detector {
    // ---- given; the rest is zero ----
    struct kernel_race_region regions[KERNEL_PARAMETERS_MAX];
    uint32_t count;
    void (*report)(void *context, const struct kernel_race *race);  // `race` NULL: no memory; it mustn't return then
    void *context;
    bool undoes;    // it keeps what kernel_race_detector_undo needs
    bool forgives;  // it leaves accesses in front of an array to its caller
    // ---- its own ----
    struct kernel_race_write *writes;
    size_t turn_begins, write_count, room;
    uint32_t turn;
    uint64_t steps;  // its own cost (cpu_image.h)
};

bool kernel_races_are_sought(void);  // false with MYCEL_RACES=none

bool kernel_race_detector_open(struct kernel_race_detector *d);  // false: no memory; close it all the same
void kernel_race_detector_end_turn(struct kernel_race_detector *d);
void kernel_race_detector_undo(struct kernel_race_detector *d);  // all writes, also those of an unfinished turn
void kernel_race_detector_close(struct kernel_race_detector *d);
// "a race: block 3 reads y[7], which block 4 writes: ..". `place` names the number.
void kernel_race_describe(const struct kernel_race *race, uint32_t writing_block, uint32_t other_block,
                          const char *place, char text[KERNEL_WHY_SIZE]);

#endif
