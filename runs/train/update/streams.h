// Assignment of Philox streams to purposes: for one key (the run's seed), different purposes never use the same random
// numbers.
#ifndef RUNS_TRAIN_UPDATE_STREAMS_H
#define RUNS_TRAIN_UPDATE_STREAMS_H

#include "core/philox.h"

enum stream_purpose {
    STREAM_INIT = 1,      // tensors.c: low the element, high the tensor
    STREAM_DATA = 2,      // data.c: low round and step, high slot and index
    STREAM_GENERATE = 3,  // answer/answer.c: low the byte's number, for byte-level models
    STREAM_ANSWER = 4,    // answer/answer.c: low the token's position
    STREAM_PACKING = 5,   // text/lesson_windows.c, text/row_packer.c: low the draw's number
    STREAM_EPOCH = 6,     // epoch_order.c: low half of a window's number, high epoch and Feistel round
    STREAM_DITHER = 7,    // runs/train/program/program_update.c: low the tensor, high the slot
};

// The block at (low, high) of a purpose; `high` below 2^56.
struct philox_block stream_block(uint64_t seed, enum stream_purpose purpose, uint64_t low, uint64_t high);

#endif
