// Frames of a session, between its client (session.h) and a host's agent (python/mycel/_ranks/_access/_session.py).
// Pure.
//
//   frame    u8 kind | u16 size | bytes
//
//   INPUT    to the agent    bytes for the process; none: its input ends
//   RESIZE   to the agent    u16 rows | u16 columns | u16 width | u16 height, the last two in pixels
//   OUTPUT   to the client   bytes of its standard output, or of its terminal
//   ERRORS   to the client   bytes of its standard error
//   STATUS   to the client   u8 its exit status. No frame follows
#ifndef TOOLS_JOB_SESSION_FRAMES_H
#define TOOLS_JOB_SESSION_FRAMES_H

#include "core/bytes.h"
#include "core/error.h"

enum { SESSION_HEAD = 3, SESSION_FRAME_MAX = UINT16_MAX };
enum session_frame_kind { SESSION_INPUT, SESSION_RESIZE, SESSION_OUTPUT, SESSION_ERRORS, SESSION_STATUS };

// It starts zeroed.
struct session_decoder {
    uint8_t head[SESSION_HEAD];
    uint8_t head_size;
    uint16_t left;  // bytes of the frame whose head is complete
    bool has_ended;
};

struct session_piece {
    enum session_frame_kind kind;
    struct slice bytes;  // at least one, within the decoder's input
};

void session_frame_write(struct writer *w, enum session_frame_kind kind, struct slice bytes);
// Takes the next piece of a frame off an agent's untrusted bytes, which may be cut anywhere. TRUNCATED: they are used
// up; MALFORMED.
CORE_MUST_USE enum core_err session_decode(struct session_decoder *d, struct slice *input, struct session_piece *out);

#endif
