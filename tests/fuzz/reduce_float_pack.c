// Packed floats. The input is a hostile block, a block of floats, and changes to a valid message.
#include <stdlib.h>

#include "float_twin.h"
#include "fuzz/input.h"
#include "gossip/reduce/float_pack.h"

enum { FLOATS = 12 * FLOAT_BLOCK + 6 };

// Both buffers have their exact sizes, so that the sanitizer sees a byte too many.
static void unpack_hostile(const uint8_t *data, size_t size)
{
    const size_t bytes = float_unpacked_size((struct slice){data, size});
    if (!bytes) return;
    uint8_t *in = memcpy(malloc(size), data, size), *out = malloc(bytes);
    (void)float_unpack((struct slice){in, size}, out, bytes);
    free(in);
    free(out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static float floats[FLOATS];
    static uint8_t packed[sizeof floats], restored[sizeof floats];
    struct reader in = reader_over(data, size);
    struct float_packing how = {.width = 2u << read_u8(&in) % 3};
    how.divisor = 1 + read_u16(&in) % 1024;
    uint8_t block[FLOAT_BLOCK_ROOM] = {0};
    for (size_t i = 0; i < sizeof block && size > 3; i++) block[i] = data[3 + i % (size - 3)];
    if (check_decoders(block, how.width, how.divisor, restored)) check_encoders(restored, how.width, how.divisor);
    check_encoders(block, how.width, how.divisor);
    unpack_hostile(data, size);

    for (int i = 0; i < FLOATS; i++) floats[i] = (float)(i * 37 % 201 - 100) / (float)how.divisor;
    (void)input_spoil(&in, (uint8_t *)floats, sizeof floats, sizeof floats);
    const size_t bytes = float_pack(&how, (struct slice){(uint8_t *)floats, sizeof floats}, (struct slice){0}, packed);
    if (!bytes) return 0;
    check(float_unpack((struct slice){packed, bytes}, restored, sizeof restored));
    check(memcmp(restored, (uint8_t *)floats, sizeof floats) == 0);
    unpack_hostile(packed, input_spoil(&in, packed, bytes, sizeof packed));
    return 0;
}
