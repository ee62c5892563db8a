// Flow control of streamed answers, so that a client that doesn't read costs others nothing. Generation starts when the
// client has read the reply's head, pauses when it is too far ahead (batch.h), and continues with the same tokens when
// the client has read more.
//
//   the head is sent, or half of the allowed tokens are written --> has the client read?
//      yes: the answer may be STREAM_PACE_FIRST tokens ahead, then twice as many each time, up to STREAM_PACE_MOST
//      no:  SLOW, checked from time to time --> it has read
//                                        --> it has read nothing for STREAM_PACE_PATIENCE_S: GONE
//
// Reading a long prompt can take minutes before the first token. Clients give up on a stream that is silent for so
// long, so it sends a sign of life every STREAM_PACE_SILENCE_MS.
//
// Pure: the caller reports what was read, and when.
#ifndef LLM_NODE_SERVE_HTTP_STREAM_PACE_H
#define LLM_NODE_SERVE_HTTP_STREAM_PACE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    STREAM_PACE_FIRST = 8,  // tokens
    STREAM_PACE_MOST = 64,
    STREAM_PACE_UNREAD = 2048,  // unread bytes that a reading client may have left
    STREAM_PACE_PATIENCE_S = 600,
    STREAM_PACE_SILENCE_MS = 15000,
};

struct stream_pace {
    uint32_t ahead;  // tokens that may be written beyond those passed on
    uint64_t read;   // bytes read at the last check
    bool slow;
    uint64_t took_ms, look_ms;  // for a slow client: when it last read something, and the time of the next check
    uint64_t heard_ms;          // when something was last sent to it
};

struct stream_pace stream_pace_new(uint64_t now_ms);
// Is it time to check what the client has read, when `left` more tokens may be written?
bool stream_pace_due(const struct stream_pace *p, uint32_t left, uint64_t now_ms);
// Of `sent` bytes, the client hasn't read `unread`. True: from now on `ahead` tokens may be written.
bool stream_pace_look(struct stream_pace *p, uint64_t sent, uint64_t unread, uint64_t now_ms);
// Time until a sign of life is due; 0: it is due now, and the time starts again.
uint64_t stream_pace_silence(struct stream_pace *p, uint64_t now_ms);
// The client doesn't read any more.
bool stream_pace_gone(const struct stream_pace *p, uint64_t now_ms);

#endif
