// Lossless packing of floats. The exponents of neighbours lie close together, and the lower digits are often zero, so
// a block of 256 floats is cut into byte planes, and each plane takes only the bits that most of its bytes need. Any
// bytes come back as they were. Pure; any thread; another process may write the input meanwhile.
//
//   packed   u32 plain bytes | u32 blocks | u16 width | u16 divisor | the blocks | the other plain bytes | padding
//   block    u8 flags, and unless these are 0, as for a block of zeros: u8 base | planes
//   flags    1: always; 2: the code 0 means the exponent 0; 4: the floats are scaled
//   planes   the base minus the exponent | 7 digits and the sign; from width 4 on, the next two bytes; for scaled
//            floats, the distance's upper byte; for width 8, the tail's four bytes from the top
//   plane    u8 n below 32 | n pairs of u8 place and u8 value; all other bytes are 0
//            u8 32 + k, for k of 1, 2, 3, 4, 6 or 8 | 32 k bytes of codes | unless k is 8, a byte for each highest code
//   codes    their lowest 8, 4, 2 and 1 bits, as far as k has these. With n of them, a byte holds 8 / n places that are
//            32 apart, the first one lowest
//
// The float i has the place 4 (i % 64) + i / 64 in a plane, or 2 (i % 128) + i / 128 with the width 2. Planes of lower
// digits have their bits reversed, so that trailing zeros make small codes.
//
// DDP multiplies gradients by 1 / ranks, which fills their zero digits. A *scaled* float has three bytes of the number
// before that, and a zigzag-coded distance in place of the fourth: it is those times 1.0f / divisor, plus the distance
// in its last place. A double is a float and a *tail*: its 29 further digits, and the upper 3 bits of its exponent
// minus 896. The exponents 0 and 896 are swapped before, so that zero stays zero.
//
// Encryption doesn't hide sizes, and the gradient of an embedding is zero but for the rows of a batch's tokens. So the
// padding fills up to a least size. Whatever exceeds that gets the size that it would have without runs of zeros.
#ifndef GOSSIP_REDUCE_FLOAT_PACK_H
#define GOSSIP_REDUCE_FLOAT_PACK_H

#include "core/bytes.h"

// A row of 4,096 floats fits, so that it looks like none.
enum { FLOAT_PACK_LEAST = 16 << 10 };

struct float_packing {
    uint32_t width;        // bytes of a float: 2, 4 or 8. With 0, the floats themselves tell whether 2 or 4 is better
    uint32_t divisor;      // by which the floats may have been divided; from 1 to 1,024
    uint32_t least_bytes;  // of the result, which also has at least 3/8 of the tensor's
    bool is_partial_sum;   // the floats have twice the bytes of their tensor
};

// Packs `floats` and then copies `rest`; `out` has room for both. Returns the bytes, or 0 if it saves none.
size_t float_pack(const struct float_packing *how, struct slice floats, struct slice rest, uint8_t *out);

// The plain size of untrusted bytes, which is at most seven times their own. 0: they are malformed.
size_t float_unpacked_size(struct slice packed);
// False: they are malformed, or don't have this plain size.
bool float_unpack(struct slice packed, uint8_t *out, size_t bytes);

#endif
