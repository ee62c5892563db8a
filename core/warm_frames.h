// Framing of all workers' calls and answers (node/task/workers/warm.h): u32 size | u8 kind | bytes. A message is any
// number of PIECE frames and a LAST one. A NOTE stands alone, also between pieces. Any thread.
#ifndef CORE_WARM_FRAMES_H
#define CORE_WARM_FRAMES_H

#include "core/bytes.h"
#include "core/error.h"

enum { WARM_HEAD = 5, WARM_FRAME_MAX = 64 << 10 };  // a frame's size includes its head
enum warm_frame_kind { WARM_PIECE, WARM_LAST, WARM_NOTE, WARM_NOTICE, WARM_ROUTED, WARM_ROSTER };

// The programs of a loop over arrays, which their lender provides: a holder (hip/arrays/holder/holder.h), and a keeper
// of checkpoints (hip/arrays/keeper/keeper_files.h). They have these frames:
//
//   ROSTER   from the program   u64 epoch | u16 the worker's own rank | for each rank: its member's id, or 32 zeros
//   ROUTED   from a worker      u64 epoch | u16 the receiver's rank | at least one byte
//            to a worker        u64 epoch | u16 the sender's rank | those bytes; none: the route is broken
//   NOTE     from the program   u64 the loop's finished launches, for the peers' lists of work | optionally u8 enum
//                               warm_audit, for the standing of the holder's device; workers skip it
//
// The notice that a holder waits has an upper bound of its capacity (core/holder_capacity.h) as the text, in decimal
// bytes.
//
// The notice that a holder has started has its device as the text. Its value is that device's standing at the asker's
// peer (core/standings.h): twice the audits that it has passed, plus 1 if it was wrong.
//
// A further roster of the same epoch only fills ranks that had zeros, or appends some.
#define ARRAY_HOLDER_WORD "mycel-holder"
#define ARRAY_KEEPER_WORD "mycel-keeper"
enum { WARM_ROUTE_HEAD = 10, WARM_RANKS_MAX = 1024 };
enum warm_audit { WARM_AUDIT_PASSED = 1, WARM_AUDIT_OUTVOTED };

struct warm_frames {
    struct slice bytes;  // whole frames
    uint32_t lasts;      // their number of LAST frames
    bool in_call;        // a PIECE comes after the last of these
};

// Finds the whole frames at the beginning of untrusted bytes. False: one is too large, or of a kind above NOTE.
bool warm_frames_find(struct slice bytes, struct warm_frames *out);
// The same where frames of the kind `also` may occur, too. They stand alone, as a NOTE does.
bool warm_frames_find_also(struct slice bytes, enum warm_frame_kind also, struct warm_frames *out);
// Takes the first of such whole frames off `frames`, and returns its bytes.
struct slice warm_frames_next(struct slice *frames, enum warm_frame_kind *kind);

// ---- `to` starts zeroed and grows; its owner frees `to->data`. False: no memory ----
bool warm_bytes_add(struct writer *to, struct slice bytes);
// Adds `bytes` as PIECE frames and one of the kind `last`.
bool warm_frames_add(struct writer *to, struct slice bytes, enum warm_frame_kind last);

// ---- for descriptors that block ----
CORE_MUST_USE enum core_err warm_frames_write(int fd, struct slice bytes, enum warm_frame_kind last);
// Reads one frame, and adds its bytes to `to`. TRUNCATED: the other end has closed; MALFORMED, NO_MEMORY.
CORE_MUST_USE enum core_err warm_frame_read(int fd, struct writer *to, enum warm_frame_kind *kind);

#endif
