// A keeper that gets any messages, from its leader and from two ranks. It stores only blocks whose digest is right.
#include "hip/arrays/keeper/keeper.h"
#include "core/check.h"
#include "fuzz/array_messages.h"

enum { EVENTS = 200 };

static bool write_block(void *context, const struct array_message *b)
{
    check(!context && b->block.size <= ARRAY_BLOCK && b->bytes.size <= b->block.size &&
          b->block.digest == array_block_digest(b));
    return b->block.blob % 2;
}

static bool read_block(void *context, struct array_message *b, uint8_t room[ARRAY_BLOCK])
{
    b->block.size = room[0] = !context;
    b->bytes = (struct slice){room, 1};
    return b->block.index < 3;
}

static bool has_blob(void *context, uint64_t blob)
{
    return !context && blob % 2;
}

static void retain_blobs(void *context, struct slice blobs)
{
    (void)array_blobs_include(blobs, !context);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    static const uint64_t usual[4] = {0, 1, 100, ARRAY_BLOCK};
    struct reader in = reader_over(bytes, size);
    struct array_keeper keeper = {.storage = {write_block, read_block, has_blob, retain_blobs, NULL}};
    struct array_stream stream = {0};
    struct array_message l;
    for (uint32_t events = 0; events < EVENTS && in.at < in.size && !keeper.has_failed; events++) {
        const uint8_t what = read_u8(&in);
        stream.epoch = keeper.out.epoch;
        input_message(&in, &stream, what % 4 < 2 ? ARRAY_LEADER : what % 2, usual);
        while (array_stream_next(&stream, &l)) {
            if (l.type == MESSAGE_BLOCK && what < 200) l.block.digest = array_block_digest(&l);
            array_keeper_take(&keeper, &l);
        }
        array_keeper_advance(&keeper);
        drop_messages(&keeper.out);
    }
    array_keeper_free(&keeper);
    array_stream_free(&stream);
    return 0;
}
