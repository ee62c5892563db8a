// Letters between a leader and a holder, in the frames of a warm worker (core/warm_frames.h). A letter begins a frame.
// All frames are PIECEs, but a MARK is a LAST one: only then may the lender give the holder's slots to other work.
//
//   letter   u8 type | u8 state | u32 number | u64 at | u64 count | u32 size | so many bytes
//   run      u8 kind | u32 flags | then of a launch: u32 code | u64 launch | 3 x u64 over | u8 count | each operand
//                                  of a fill: u64 size | u8 byte | operand; of a copy: u64 size | u8 0 | two operands
//   operand  u8 kind | u64 number | of an array: u32 its number, or 0; of bytes: those
//
// Pure; any thread.
#ifndef ARRAYS_LETTERS_H
#define ARRAYS_LETTERS_H

#include "arrays/operation.h"

enum { ARRAY_LETTER_MAX = 256 << 20 };

// `number` is an array's, unless a line says otherwise. Chunks are `count` from `at` on. No bytes stand for zeros.
enum array_letter_type {
    // ---- to a holder ----
    LETTER_ARRAY = 1,  // `at` is its size, `count` its address, `state` log2 of a chunk's bytes; bytes: u64 padded size
    LETTER_FREE,
    LETTER_CODE,  // `number` is a kernel's, as in the next one; bytes: its bundle
    LETTER_UNLOAD,
    LETTER_RUN,     // blocks; bytes: a run. `state` is an enum array_company
    LETTER_CHUNKS,  // with their bytes, and their state: OWN between runs, IDLE during one
    LETTER_STATE,   // chunks become OWN or ABSENT
    LETTER_WRITE,   // `count` bytes at the offset `at`
    LETTER_READ,    // the same; answered by DATA. `state` 1: they are whole chunks, which another holder gets
    // ---- both ways ----
    LETTER_DIFF,   // of chunk `at` (chunks.h)
    LETTER_PING,   // these three are answered by the same type, without bytes
    LETTER_MARK,   //
    LETTER_RESET,  // ends a run, and frees everything
    // In a HELLO from a holder, `state` 1 says that it has a GPU.
    LETTER_HELLO,  // the answer has the holder's cores as `number`, its memory as `at`, its page size as `count`
    // ---- from a holder ----
    LETTER_DATA,     // `count` bytes
    LETTER_WANT,     // chunks, of which it needs the first
    LETTER_UNUSED,   // chunk `at`, which it would do without
    LETTER_BORDERS,  // the rest of the run concerns no other holder: no WANT, DIFF or UNUSED will follow
    LETTER_DONE,     // `at` nanoseconds; bytes: its totals
    LETTER_FAULT,    // bytes: the text
    // ---- from the caller's peer: `state` is an enum warm_state; bytes: its text ----
    LETTER_NOTICE,
};

enum array_company { RUN_ALONE, RUN_SHARED, RUN_BORDERS_FIRST };  // the last is shared, and may send BORDERS

struct array_letter {
    enum array_letter_type type;
    uint8_t state;
    uint32_t number;
    uint64_t at, count;
    struct slice bytes;
};

// Bytes on their way. It starts zeroed.
struct array_stream {
    struct writer frames;
    size_t taken;          // of `frames`
    struct writer letter;  // of a stream that is read: the one that is being joined
    bool is_unmarked;      // its last letter is no MARK
    bool has_failed;       // no memory, or invalid bytes
};

void array_stream_put(struct array_stream *s, struct array_letter letter);
void array_stream_note(struct array_stream *s, struct slice bytes);  // a NOTE frame, which readers skip
struct slice array_stream_pending(const struct array_stream *s);
void array_stream_take(struct array_stream *s, size_t size);

// Room for more untrusted bytes; add what you have written to `frames.size`. NULL: no memory.
uint8_t *array_stream_room(struct array_stream *s, size_t size);
// The letter is valid until the next call. False: none is whole, or the stream has failed.
bool array_stream_next(struct array_stream *s, struct array_letter *letter);
void array_stream_free(struct array_stream *s);

// Grows `w`, whose owner frees `w->data`. False: no memory.
bool array_run_write(struct writer *w, const struct array_operation *op);
struct array_names {
    struct mycel_array *(*array)(void *context, uint32_t number);  // NULL: unknown
    struct mycel_code *(*code)(void *context, uint32_t number);
    void *context;
};
// NULL: the untrusted bytes are invalid, or there is no memory.
struct array_operation *array_run_read(struct slice bytes, struct array_names names);

#endif
