// A session's frames from a lender's agent. However the bytes are cut, the decoder gives the same output and verdict.
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "tools/job/session_frames.h"
#include "tools/job/terminal_bytes.h"

enum { ROOM = 1 << 16 };

struct decoded {
    uint8_t bytes[ROOM], kinds[ROOM];
    size_t size;
    bool is_malformed;
    struct terminal_screen screen;
};

static void decode(struct slice all, size_t step, struct decoded *out)
{
    struct session_decoder decoder = {0};
    out->size = 0;
    out->is_malformed = false;
    out->screen = (struct terminal_screen){0};
    for (size_t at = 0; at < all.size && !out->is_malformed; at += step) {
        struct slice input = {all.data + at, MIN(step, all.size - at)};
        struct session_piece piece;
        enum core_err err;
        while (!(err = session_decode(&decoder, &input, &piece))) {
            check(piece.bytes.size && piece.bytes.data >= all.data + at);
            check(piece.kind >= SESSION_OUTPUT && piece.kind <= SESSION_STATUS);
            check(!out->size || out->kinds[out->size - 1] != SESSION_STATUS);
            memcpy(out->bytes + out->size, piece.bytes.data, piece.bytes.size);
            memset(out->kinds + out->size, (int)piece.kind, piece.bytes.size);
            out->size += piece.bytes.size;
            terminal_screen_follow(&out->screen, piece.bytes);
        }
        out->is_malformed = err == CORE_ERR_MALFORMED;
        check(out->is_malformed || !input.size);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct decoded whole, cut;
    if (!size || size > ROOM) return 0;
    const struct slice frames = {data + 1, size - 1};
    decode(frames, ROOM, &whole);
    decode(frames, 1 + data[0] % 16u, &cut);
    check(whole.size == cut.size && whole.is_malformed == cut.is_malformed);
    check(!memcmp(whole.bytes, cut.bytes, whole.size) && !memcmp(whole.kinds, cut.kinds, whole.size));
    check(whole.screen.is_alternate == cut.screen.is_alternate);
    return 0;
}
