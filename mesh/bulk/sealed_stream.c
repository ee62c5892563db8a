#include "mesh/bulk/sealed_stream.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

enum { STAGING = SEALED_FIRST_MAX + SEAL_OVERHEAD + CIPHER_BATCH_MAX * (SEALED_BULK_MAX + SEAL_OVERHEAD) };

// ---- batches ----

// Adds a record, whose seal is the stream's. True: the batch takes another one.
static bool batch_add(struct sealed_batch *b, struct sealed_record record, bool ends_message)
{
    const uint32_t at = b->count++;
    const bool has_room = !ends_message && b->count < cipher_crew_batch(b->crew);
    const bool goes_on = has_room && seal_delegate(record.seal, &b->delegates[at]);
    if (goes_on) record.seal = b->delegates[at];
    b->records[at] = record;
    return goes_on;
}

static void seal_in_batch(void *batch, uint32_t index)
{
    const struct sealed_record *r = &((struct sealed_batch *)batch)->records[index];
    seal_record(r->seal, &r->in, 1, r->out);
}

static void open_in_batch(void *batch, uint32_t index)
{
    struct sealed_record *r = &((struct sealed_batch *)batch)->records[index];
    r->err = seal_open_parts(r->seal, r->size, r->in.data, r->tag, r->out);
}

static enum core_err batch_run(struct sealed_batch *b, void (*work)(void *batch, uint32_t index))
{
    enum core_err err = CORE_ERR_OK;
    cipher_crew_run(b->crew, b->count, work, b);
    for (uint32_t i = 0; i < b->count && !err; i++) err = b->records[i].err;
    b->count = 0;
    return err;
}

static void batch_close(struct sealed_batch *b)
{
    for (uint32_t i = 0; i < CIPHER_BATCH_MAX - 1; i++) seal_free(b->delegates[i]);
}

// ---- writing ----

bool sealed_writer_open(struct sealed_writer *w, enum seal_cipher cipher, const struct core_hash *key,
                        uint64_t records_a_key)
{
    *w = (struct sealed_writer){.seal = seal_new(cipher, key, records_a_key, false), .staging = malloc(STAGING)};
    if (w->seal && w->staging) return true;
    sealed_writer_close(w);
    return false;
}

void sealed_writer_close(struct sealed_writer *w)
{
    seal_free(w->seal);
    batch_close(&w->batch);
    free(w->staging);
    *w = (struct sealed_writer){0};
}

void sealed_writer_begin(struct sealed_writer *w, struct slice head, struct slice bulk)
{
    check(w->at == w->size && head.size <= WIRE_BULK_HEAD_MAX);
    w->head = head;
    w->bulk = bulk;
    w->bulk_at = 0;
    w->begun = false;
}

struct slice sealed_writer_next(struct sealed_writer *w)
{
    if (w->at < w->size) return (struct slice){w->staging + w->at, w->size - w->at};
    w->at = w->size = 0;
    if (!w->begun) {
        uint8_t sizes[SEALED_SIZES];
        struct writer s = writer_over(sizes, sizeof sizes);
        write_u32(&s, (uint32_t)w->head.size);
        write_u32(&s, (uint32_t)w->bulk.size);
        struct slice parts[2] = {{sizes, sizeof sizes}, w->head};
        seal_record(w->seal, parts, 2, w->staging);
        w->size = SEALED_SIZES + w->head.size + SEAL_OVERHEAD;
        w->begun = true;
    }
    for (bool goes_on = w->bulk_at < w->bulk.size; goes_on;) {
        const size_t left = w->bulk.size - w->bulk_at, size = left < SEALED_BULK_MAX ? left : SEALED_BULK_MAX;
        const struct sealed_record record = {
            .seal = w->seal, .in = {w->bulk.data + w->bulk_at, size}, .out = w->staging + w->size};
        goes_on = batch_add(&w->batch, record, size == left);
        w->size += size + SEAL_OVERHEAD;
        w->bulk_at += size;
    }
    check(batch_run(&w->batch, seal_in_batch) == CORE_ERR_OK);
    return (struct slice){w->staging, w->size};
}

void sealed_writer_took(struct sealed_writer *w, size_t size)
{
    check(size <= w->size - w->at);
    w->at += size;
}

// ---- reading ----

bool sealed_reader_open(struct sealed_reader *r, enum seal_cipher cipher, const struct core_hash *key,
                        uint64_t records_a_key, struct buffer_pool *pool, const struct core_hash *mesh,
                        sealed_allow *allow, void *context)
{
    *r = (struct sealed_reader){.seal = seal_new(cipher, key, records_a_key, true),
                                .staging = malloc(SEALED_FIRST_MAX + SEAL_OVERHEAD + SEAL_SIZE_SIZE),
                                .head = malloc(SEALED_FIRST_MAX),
                                .pool = pool,
                                .mesh = *mesh,
                                .allow = allow,
                                .allow_context = context,
                                .need = SEAL_SIZE_SIZE};
    if (r->seal && r->staging && r->head) return true;
    sealed_reader_close(r);
    return false;
}

void sealed_reader_close(struct sealed_reader *r)
{
    seal_free(r->seal);
    batch_close(&r->batch);
    free(r->staging);
    free(r->head);
    buffer_drop(r->bulk);
    *r = (struct sealed_reader){0};
}

static size_t bulk_left(const struct sealed_reader *r)
{
    return r->bulk ? buffer_size(r->bulk) - r->bulk_at : 0;
}

int sealed_reader_room(struct sealed_reader *r, struct iovec parts[SEALED_PARTS_MAX])
{
    if (r->need == SEAL_SIZE_SIZE || bulk_left(r) == 0) {
        // With the record's last bytes come the next one's size.
        const size_t more = r->need > SEAL_SIZE_SIZE ? SEAL_SIZE_SIZE : 0;
        parts[0] = (struct iovec){r->staging + r->have, r->need - r->have + more};
        return 1;
    }
    const size_t body_end = r->need - SEAL_TAG_SIZE;
    if (r->have >= body_end) {
        const size_t in_tail = r->have - body_end;
        parts[0] = (struct iovec){r->tail + in_tail, sizeof r->tail - in_tail};
        return 1;
    }
    parts[0] = (struct iovec){buffer_data(r->bulk) + r->bulk_at + (r->have - SEAL_SIZE_SIZE), body_end - r->have};
    parts[1] = (struct iovec){r->tail, sizeof r->tail};
    return 2;
}

size_t sealed_reader_wants(const struct sealed_reader *r)
{
    size_t wants = r->need - r->have, left = bulk_left(r);
    if (r->need > SEAL_SIZE_SIZE && left) left -= r->need - SEAL_OVERHEAD;  // this record is a part of it
    size_t records = (left + SEALED_BULK_MAX - 1) / SEALED_BULK_MAX;
    // With a record's size read but not its first bytes, as at the beginning of a message, only it is sure.
    return wants + left + records * SEAL_OVERHEAD - (r->need == SEAL_SIZE_SIZE && left ? SEAL_SIZE_SIZE : 0);
}

// How long the record is that begins now; a size that cannot be is found before its bytes come.
static enum core_err take_size(struct sealed_reader *r)
{
    size_t size = seal_size(r->staging), left = bulk_left(r);
    size_t expected = left < SEALED_BULK_MAX ? left : SEALED_BULK_MAX;
    if (left ? size != expected : size < SEALED_SIZES || size > SEALED_FIRST_MAX) return CORE_ERR_MALFORMED;
    r->need = size + SEAL_OVERHEAD;
    return CORE_ERR_OK;
}

static enum core_err take_first(struct sealed_reader *r, size_t size)
{
    struct reader in = reader_over(r->head, SEALED_SIZES);
    size_t head_size = read_u32(&in), bulk_size = read_u32(&in);
    if (head_size == 0 || head_size != size - SEALED_SIZES) return CORE_ERR_MALFORMED;
    struct slice head = {r->head + SEALED_SIZES, head_size};
    struct wire_header header;
    enum core_err err = wire_header_decode(head, &r->mesh, &header);
    if (err) return err;
    if (((header.flags & WIRE_FLAG_BULK) != 0) != (bulk_size != 0)) return CORE_ERR_MALFORMED;
    if (bulk_size > message_info(header.type)->bulk_limit) return CORE_ERR_TOO_LARGE;
    if (!r->allow(r->allow_context, head_size + bulk_size)) return CORE_ERR_LIMIT;
    if (bulk_size) {
        r->bulk = buffer_pool_new(r->pool, bulk_size);
        if (!r->bulk) return CORE_ERR_NO_MEMORY;
    }
    r->bulk_at = 0;
    r->head_size = head_size;
    return CORE_ERR_OK;
}

// The last record of a message ends its batch, so a message is complete only after all have opened.
static enum core_err take_bulk(struct sealed_reader *r, uint8_t *body, size_t size)
{
    struct sealed_record record = {.seal = r->seal, .in = {body, size}, .out = body};
    memcpy(record.size, r->staging, sizeof record.size);
    memcpy(record.tag, r->tail, sizeof record.tag);
    if (batch_add(&r->batch, record, size == bulk_left(r))) return CORE_ERR_OK;
    return batch_run(&r->batch, open_in_batch);
}

static enum core_err take_record(struct sealed_reader *r)
{
    const size_t size = r->need - SEAL_OVERHEAD;
    const bool first = bulk_left(r) == 0;
    uint8_t *body = first ? r->staging + SEAL_SIZE_SIZE : buffer_data(r->bulk) + r->bulk_at;
    const uint8_t *tag = first ? body + size : r->tail;
    enum core_err err = first ? seal_open_parts(r->seal, r->staging, body, tag, r->head) : take_bulk(r, body, size);
    if (err) return err;
    if (!first) r->bulk_at += size;
    r->have -= r->need;
    memmove(r->staging, tag + SEAL_TAG_SIZE, r->have);
    r->need = SEAL_SIZE_SIZE;
    return first ? take_first(r, size) : CORE_ERR_OK;
}

enum core_err sealed_reader_put(struct sealed_reader *r, size_t size)
{
    check(r->head_size == 0 || bulk_left(r) > 0);  // a whole message was taken
    r->have += size;
    // This buffer has at most a record's end and the next one's size.
    while (r->have >= r->need) {
        enum core_err err = r->need == SEAL_SIZE_SIZE ? take_size(r) : take_record(r);
        if (err) return err;
    }
    return CORE_ERR_OK;
}

bool sealed_reader_take(struct sealed_reader *r, struct slice *head, struct buffer **bulk)
{
    if (r->head_size == 0 || bulk_left(r) > 0) return false;
    *head = (struct slice){r->head + SEALED_SIZES, r->head_size};
    *bulk = r->bulk;
    r->bulk = NULL;
    r->head_size = 0;
    return true;
}
