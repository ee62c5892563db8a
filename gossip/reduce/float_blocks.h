// Coders of the blocks of float_pack.h, one for each instruction set. All write the same bytes.
#ifndef GOSSIP_REDUCE_FLOAT_BLOCKS_H
#define GOSSIP_REDUCE_FLOAT_BLOCKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    FLOAT_BLOCK = 256,        // floats
    FLOAT_BLOCK_ROOM = 4096,  // no coder touches more packed bytes for a block, even for a hostile one
};

struct float_block_coder {
    // Returns the packed bytes. `has_gap`: the block has a run of zeros.
    size_t (*pack)(const uint8_t *floats, uint32_t width, uint32_t divisor, uint8_t *packed, bool *has_gap);
    // Returns the packed bytes that it has read. 0: they are malformed.
    size_t (*unpack)(const uint8_t *packed, uint32_t width, uint32_t divisor, uint8_t *floats);
};

extern const struct float_block_coder float_blocks_baseline;  // NEON or SSE2
extern const struct float_block_coder float_blocks_avx2;      // only on x86-64

#endif
