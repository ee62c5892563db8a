// Stream of frames (warm.h) between a channel and the descriptors at its end: a program's socket, or a worker's two
// pipes. It has the flow control of both directions, and never blocks. Loop's thread.
#ifndef NODE_TASK_WORKERS_WARM_STREAM_H
#define NODE_TASK_WORKERS_WARM_STREAM_H

#include <stdbool.h>
#include <stdint.h>

#include "core/warm_frames.h"

enum {
    WARM_READ_MAX = 256 << 10,  // the most that a WORKER_DATA has
    WARM_WINDOW = 1 << 20,
    WARM_FOLDER_WINDOW = 8 << 20,  // what 1 Gbit/s carries in 67 ms
};

// Queue of bytes, which starts zeroed. It has memory only while it has bytes.
struct warm_queue {
    struct writer room;
    size_t size;  // its bytes are the last so many of `room`
};

bool warm_queue_add(struct warm_queue *q, struct slice bytes);  // false: no memory
void warm_queue_take(struct warm_queue *q, size_t size);        // drops the first bytes
struct slice warm_queue_bytes(const struct warm_queue *q);      // of a queue that has some
// The first frames of a queue of whole frames, at most `most` bytes.
struct warm_frames warm_queue_frames(const struct warm_queue *q, size_t most);

struct warm_stream {
    int in, out;  // the same for a socket; -1: none yet
    int ready;    // the epoll that watches them ..
    void *owner;  // .. and names this
    uint32_t watched[2];
    uint8_t *begun;  // of a frame that was read in part
    uint32_t begun_size;
    enum warm_frame_kind also;  // a kind above NOTE that may be read
    struct warm_queue pending;  // to be written
    struct {
        int file;  // -1: none
        uint64_t at, size;
    } message;        // whose further frames follow the pending bytes
    uint32_t window;  // the most bytes that may be on their way in each direction
    uint32_t credit;  // bytes that may be sent
    uint32_t unused;  // of the credit, which a paced channel leaves (warm_pace.h)
    uint32_t owed;    // bytes that were written since the other end was last told
    // ---- only if `also` is ROUTED. Such frames take no credit, and aren't owed ----
    struct warm_queue unsent;  // other frames, which were read beyond the credit
    size_t routed;             // bytes of `pending`
    uint32_t frame_left;       // bytes of the frame that was written in part, ..
    bool frame_is_routed;      // .. and its kind
};

struct warm_stream warm_stream_new(int ready, void *owner);
// Takes over descriptors that don't block. False: they can't be watched.
bool warm_stream_attach(struct warm_stream *s, int in, int out);
void warm_stream_close(struct warm_stream *s);

// Reads what the credit allows; `out` is valid until the next call for any stream, and may be empty. A stream with
// ROUTED frames reads while `unsent` is short, and its owner takes the credit. WOULD_BLOCK: there is nothing to read;
// TRUNCATED: the other side has closed; MALFORMED, NO_MEMORY.
CORE_MUST_USE enum core_err warm_stream_read(struct warm_stream *s, struct warm_frames *out);
// Writes what is pending and then `bytes`, and keeps the rest. IO, NO_MEMORY.
CORE_MUST_USE enum core_err warm_stream_write(struct warm_stream *s, struct slice bytes);
// Writes the first `size` bytes of a file as one message, a frame at a time, whenever warm_stream_write finds nothing
// pending. Copying hundreds of megabytes at once would stop the loop until other members take this peer for dead. The
// file stays the caller's. Give the stream no other bytes until its reader has answered. IO, NO_MEMORY.
CORE_MUST_USE enum core_err warm_stream_write_file(struct warm_stream *s, int file, uint64_t size);
// Lets the epoll report what the stream waits for. `reads`: its owner wants frames.
void warm_stream_watch(struct warm_stream *s, bool reads);

#endif
