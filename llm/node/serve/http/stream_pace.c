#include "llm/node/serve/http/stream_pace.h"

enum { LOOK_FIRST_MS = 1, LOOK_LAST_MS = 1000, LOOK_SHARE = 8 };

struct stream_pace stream_pace_new(uint64_t now_ms)
{
    return (struct stream_pace){.heard_ms = now_ms};
}

uint64_t stream_pace_silence(struct stream_pace *p, uint64_t now_ms)
{
    const uint64_t end_ms = p->heard_ms + STREAM_PACE_SILENCE_MS;
    if (now_ms < end_ms) return end_ms - now_ms;
    p->heard_ms = now_ms;
    return 0;
}

bool stream_pace_due(const struct stream_pace *p, uint32_t left, uint64_t now_ms)
{
    return left <= p->ahead / 2 && (!p->slow || now_ms >= p->look_ms);
}

bool stream_pace_look(struct stream_pace *p, uint64_t sent, uint64_t unread, uint64_t now_ms)
{
    const uint64_t read = sent > unread ? sent - unread : 0;
    const bool took = read > p->read;
    p->read = read;
    if ((took || !unread) && unread <= STREAM_PACE_UNREAD) {  // some tokens have no text to read
        p->ahead = !p->ahead ? STREAM_PACE_FIRST : p->ahead < STREAM_PACE_MOST ? 2 * p->ahead : STREAM_PACE_MOST;
        p->slow = false;
        return true;
    }
    if (took || !p->slow) p->took_ms = now_ms;
    p->slow = true;
    // The longer a client is slow, the rarer the checks.
    const uint64_t wait = (now_ms - p->took_ms) / LOOK_SHARE;
    p->look_ms = now_ms + (wait < LOOK_FIRST_MS ? LOOK_FIRST_MS : wait > LOOK_LAST_MS ? LOOK_LAST_MS : wait);
    return false;
}

bool stream_pace_gone(const struct stream_pace *p, uint64_t now_ms)
{
    return p->slow && now_ms >= p->took_ms + STREAM_PACE_PATIENCE_S * 1000ull;
}
