// Framing of all workers' calls and answers (node/task/workers/warm.h): u32 size | u8 kind | bytes. A message is any
// number of PIECE frames and a LAST one. A NOTE stands alone, also between pieces. Any thread.
#ifndef CORE_WARM_FRAMES_H
#define CORE_WARM_FRAMES_H

#include "core/bytes.h"
#include "core/error.h"

enum { WARM_HEAD = 5, WARM_FRAME_MAX = 64 << 10 };  // a frame's size includes its head
enum warm_frame_kind { WARM_PIECE, WARM_LAST, WARM_NOTE, WARM_NOTICE };

// The program of a worker that holds arrays (arrays/holder.h); its lender runs its own mycel for that.
#define ARRAY_HOLDER_WORD "mycel-arrays"

struct warm_frames {
    struct slice bytes;  // whole frames
    uint32_t lasts;      // their number of LAST frames
    bool in_call;        // a PIECE comes after the last of these
};

// Finds the whole frames at the beginning of untrusted bytes. False: one is too large, or of a kind above NOTE.
bool warm_frames_find(struct slice bytes, struct warm_frames *out);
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
