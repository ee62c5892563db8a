#include "mesh/store/keep/inventory.h"

#include <string.h>

#include "core/check.h"
#include "core/signed.h"
#include "core/text.h"

enum { INVENTORY_VERSION = 1, WANTS_WITH_KEEPERS = 5 /* a record's first byte */ };
static const char domain[] = "mycel shelf v1";

bool inventory_name_valid(const char *name, size_t size)
{
    struct core_hash hash;
    char hex[2 * CORE_HASH_SIZE + 1];
    if (size == 0 || size > INVENTORY_NAME_MAX || name[0] == '-' || memchr(name, '/', size)) return false;
    if (size == sizeof hex - 1) {
        memcpy(hex, name, size);
        hex[size] = 0;
        if (hex_decode(hash.bytes, sizeof hash.bytes, hex)) return false;
    }
    return text_is_plain(name, size);
}

// The object's hash is 8 zeros and the three numbers: the zeros alone, in a record that says nothing, are no origin.
struct inventory_record inventory_origin_record(const struct inventory_origin *origin)
{
    struct inventory_record record = {.kind = INVENTORY_DROPS};
    struct writer w = writer_over(record.root.bytes, sizeof record.root.bytes);
    write_u64(&w, 0);
    write_u64(&w, origin->from);
    write_u64(&w, origin->epoch);
    write_u64(&w, origin->size);
    check(!w.overflowed);
    return record;
}

bool inventory_origin_read(const struct inventory_record *record, struct inventory_origin *origin)
{
    struct reader r = reader_over(record->root.bytes, sizeof record->root.bytes);
    const uint64_t zeros = read_u64(&r);
    origin->from = read_u64(&r);
    origin->epoch = read_u64(&r);
    origin->size = read_u64(&r);
    return record->kind == INVENTORY_DROPS && zeros == 0 && origin->from > 0;
}

bool inventory_origin_covers(const struct inventory_origin *origin, uint64_t epoch, uint64_t size)
{
    return epoch >= origin->from || epoch < origin->epoch || (epoch == origin->epoch && size <= origin->size);
}

static uint64_t keeper_key(const struct core_id *member)
{
    struct reader r = reader_over(member->bytes, sizeof member->bytes);
    return read_u64(&r);
}

bool inventory_keepers_allow(const struct inventory_keepers *keepers, const struct core_id *member)
{
    for (uint32_t i = 0; i < keepers->count; i++)
        if (keepers->keys[i] == keeper_key(member)) return true;
    return !keepers->count;
}

void inventory_keepers_add(struct inventory_keepers *keepers, const struct core_id *member)
{
    const bool is_known = keepers->count && inventory_keepers_allow(keepers, member);
    if (!is_known && keepers->count < INVENTORY_KEEPERS_MAX) keepers->keys[keepers->count++] = keeper_key(member);
}

static void read_keepers(struct reader *r, struct inventory_record *record)
{
    const uint8_t count = read_u8(r);
    r->failed |= !count || count > INVENTORY_KEEPERS_MAX || !record->name.size;
    while (!r->failed && record->keepers.count < count) record->keepers.keys[record->keepers.count++] = read_u64(r);
}

void inventory_record_write(struct writer *w, const struct inventory_record *record)
{
    const struct inventory_keepers *keepers = &record->keepers;
    check(!keepers->count || (record->kind == INVENTORY_WANTS && record->name.size));
    write_u8(w, keepers->count ? WANTS_WITH_KEEPERS : (uint8_t)record->kind);
    write_hash(w, &record->root);
    if (record->kind == INVENTORY_HOLDS || record->kind == INVENTORY_WANTS) write_u64(w, record->size);
    if (record->kind == INVENTORY_WANTS) {
        write_u8(w, record->copies);
        write_u8(w, record->what);
        write_u64(w, record->since_s);
    }
    if (record->kind == INVENTORY_WANTS || record->kind == INVENTORY_LETS_GO) write_slice(w, record->name);
    if (keepers->count) write_u8(w, keepers->count);
    for (uint32_t i = 0; i < keepers->count; i++) write_u64(w, keepers->keys[i]);
}

bool inventory_record_read(struct reader *r, struct inventory_record *record)
{
    if (r->failed || r->at == r->size) return false;
    const uint8_t kind = read_u8(r);
    *record = (struct inventory_record){.kind = kind == WANTS_WITH_KEEPERS ? INVENTORY_WANTS : kind};
    if (record->kind < INVENTORY_HOLDS || record->kind > INVENTORY_LETS_GO) r->failed = true;
    record->root = read_hash(r);
    if (record->kind == INVENTORY_HOLDS || record->kind == INVENTORY_WANTS) record->size = read_u64(r);
    if (record->size > UINT64_MAX / 4) r->failed = true;  // so that sums can't wrap
    if (record->kind == INVENTORY_WANTS) {
        record->copies = read_u8(r);
        record->what = read_u8(r);
        record->since_s = read_u64(r);
        if (record->copies == 0 || record->copies > INVENTORY_COPIES_MAX) r->failed = true;
    }
    if (record->kind == INVENTORY_WANTS || record->kind == INVENTORY_LETS_GO) {
        record->name = read_slice(r, INVENTORY_NAME_MAX);
        if (record->name.size && !inventory_name_valid((const char *)record->name.data, record->name.size))
            r->failed = true;
    }
    if (kind == WANTS_WITH_KEEPERS) read_keepers(r, record);
    return !r->failed;
}

void inventory_batch_write(struct writer *w, const struct inventory_batch *batch, const struct core_key *key)
{
    check(batch->records.size <= INVENTORY_RECORDS_MAX && batch->epoch > 0);
    const size_t start = w->size;
    write_u8(w, INVENTORY_VERSION);
    write_id(w, &batch->member);
    write_u64(w, batch->epoch);
    write_u64(w, batch->offset);
    write_u64(w, batch->room);
    write_u64(w, batch->free);
    write_slice(w, batch->records);
    signed_close(w, start, domain, key);
}

enum core_err inventory_batch_read(struct slice bytes, struct inventory_batch *batch)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    const uint8_t version = read_u8(&r);
    if (r.failed) return CORE_ERR_TRUNCATED;
    if (version != INVENTORY_VERSION) return CORE_ERR_UNKNOWN_VERSION;
    *batch = (struct inventory_batch){.member = read_id(&r)};
    batch->epoch = read_u64(&r);
    batch->offset = read_u64(&r);
    batch->room = read_u64(&r);
    batch->free = read_u64(&r);
    batch->records = read_slice(&r, INVENTORY_RECORDS_MAX);
    if (r.failed || r.size - r.at < CORE_SIG_SIZE) return CORE_ERR_TRUNCATED;
    if (batch->epoch == 0 || batch->offset > UINT64_MAX / 2) return CORE_ERR_MALFORMED;
    batch->bytes = (struct slice){bytes.data, r.at + CORE_SIG_SIZE};
    struct reader records = reader_over(batch->records.data, batch->records.size);
    struct inventory_record record;
    while (inventory_record_read(&records, &record)) continue;
    return records.failed ? CORE_ERR_MALFORMED : CORE_ERR_OK;
}

bool inventory_batch_signed(const struct inventory_batch *batch)
{
    struct core_sig signature;
    const size_t size = batch->bytes.size - CORE_SIG_SIZE;
    memcpy(signature.bytes, batch->bytes.data + size, CORE_SIG_SIZE);
    return sign_valid(&batch->member, domain, batch->bytes.data, size, &signature);
}

bool inventory_batch_head(const uint8_t head[INVENTORY_HEAD_SIZE], uint64_t *offset, size_t *size)
{
    struct reader r = reader_over(head, INVENTORY_HEAD_SIZE);
    const uint8_t version = read_u8(&r);
    (void)read_id(&r);
    (void)read_u64(&r);
    *offset = read_u64(&r);
    (void)read_u64(&r);
    (void)read_u64(&r);
    const uint32_t records = read_u32(&r);
    *size = INVENTORY_HEAD_SIZE + records + CORE_SIG_SIZE;
    return version == INVENTORY_VERSION && records <= INVENTORY_RECORDS_MAX;
}
