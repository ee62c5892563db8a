// Framing of messages as encrypted records in a byte stream: a message is one record with its sizes and head, then its
// bulk in records of SEALED_BULK_MAX bytes, the last one shorter. Writer and reader use no socket; each belongs to one
// thread. With a crew, they seal or open several records of a message at a time, which doesn't change the bytes.
//
//   first record  u32 size of the head, u32 size of the bulk, the head
//   further ones  the bulk, in order; the sizes determine each record's length
//
// Memory for a message is allocated only after its first record opened, its type may have bulk, its sizes are within
// the type's limits, and the reader's credit covers the bytes.
#ifndef MESH_BULK_SEALED_STREAM_H
#define MESH_BULK_SEALED_STREAM_H

#include <sys/uio.h>

#include "core/hash.h"
#include "mesh/buffer.h"
#include "mesh/bulk/cipher_crew.h"
#include "mesh/bulk/seal.h"
#include "mesh/wire.h"

enum {
    SEALED_BULK_MAX = 131072,  // small enough that plain and encrypted bytes both fit in a core's cache
    SEALED_SIZES = 8,
    SEALED_FIRST_MAX = SEALED_SIZES + WIRE_BULK_HEAD_MAX,
    SEALED_PARTS_MAX = 2,
};

// Records of bulk that are sealed or opened together. The last one has the stream's own seal.
struct sealed_batch {
    struct cipher_crew *crew;  // the owner may set it after opening the stream
    struct seal *delegates[CIPHER_BATCH_MAX - 1];
    uint32_t count;
    struct sealed_record {
        struct seal *seal;
        struct slice in;
        uint8_t *out;
        uint8_t size[SEAL_SIZE_SIZE], tag[SEAL_TAG_SIZE];  // of one that is read
        enum core_err err;
    } records[CIPHER_BATCH_MAX];
};

// ---- writing ----

struct sealed_writer {
    struct seal *seal;
    uint8_t *staging;  // room for a first record and a batch
    size_t at, size;   // encrypted bytes that weren't sent yet
    struct slice head, bulk;
    size_t bulk_at;
    bool begun;
    struct sealed_batch batch;
};
CORE_MUST_USE bool sealed_writer_open(struct sealed_writer *w, enum seal_cipher cipher, const struct core_hash *key,
                                      uint64_t records_a_key);
void sealed_writer_close(struct sealed_writer *w);
// The views must be valid until the message is written.
void sealed_writer_begin(struct sealed_writer *w, struct slice head, struct slice bulk);
// The next encrypted bytes to send; encrypts more once all were taken. Empty when the message is written.
struct slice sealed_writer_next(struct sealed_writer *w);
void sealed_writer_took(struct sealed_writer *w, size_t size);

// ---- reading ----

// Asks for credit for a message, in bytes of head and bulk, before its memory is allocated. False refuses the message.
typedef bool sealed_allow(void *context, size_t bytes);

struct sealed_reader {
    struct seal *seal;
    struct buffer_pool *pool;
    struct core_hash mesh;
    sealed_allow *allow;
    void *allow_context;
    uint8_t *staging;   // size of the next record; for a message's first record, the whole record
    size_t have, need;  // bytes of that record; bytes read beyond it are the next record's size
    uint8_t tail[SEAL_TAG_SIZE + SEAL_SIZE_SIZE];  // tag of a bulk record, and the next record's size
    uint8_t *head;
    size_t head_size;
    struct buffer *bulk;
    size_t bulk_at;
    struct sealed_batch batch;
};
CORE_MUST_USE bool sealed_reader_open(struct sealed_reader *r, enum seal_cipher cipher, const struct core_hash *key,
                                      uint64_t records_a_key, struct buffer_pool *pool, const struct core_hash *mesh,
                                      sealed_allow *allow, void *context);
void sealed_reader_close(struct sealed_reader *r);
// Places for the next bytes of the stream, in order; returns their number, at least 1, none empty. Bulk is read into
// its final buffer and decrypted in place: a second copy would cost as much as the cipher.
int sealed_reader_room(struct sealed_reader *r, struct iovec parts[SEALED_PARTS_MAX]);
// Minimum number of bytes still to come for the current record, at least 1: a wake-up for fewer is useless.
size_t sealed_reader_wants(const struct sealed_reader *r);
// Reports that `size` bytes were read into these places. CORE_ERR_VERIFY_FAILED (a record does not open),
// CORE_ERR_MALFORMED, CORE_ERR_TOO_LARGE or another of wire_header_decode, CORE_ERR_LIMIT (not allowed),
// CORE_ERR_NO_MEMORY; after an error the stream can't be used.
CORE_MUST_USE enum core_err sealed_reader_put(struct sealed_reader *r, size_t size);
// Takes a complete message, if there is one: the views and the buffer (the caller drops it; NULL without bulk) are
// valid until the next put.
bool sealed_reader_take(struct sealed_reader *r, struct slice *head, struct buffer **bulk);

#endif
