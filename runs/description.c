#include "runs/description.h"

#include "core/check.h"

static const char domain[] = "mycel job v3";

// ---- writing ----

void description_begin(struct writer *w, const struct description *d)
{
    check(w->size == 0 && d->level <= UINT8_MAX);
    write_u8(w, DESCRIPTION_VERSION);
    write_u8(w, (uint8_t)d->level);
    write_u16(w, d->kind);
    write_id(w, &d->creator);
    write_u64(w, d->created_ms);
}

void description_put(struct writer *w, uint16_t tag, struct slice value)
{
    write_u16(w, tag);
    write_slice(w, value);
}

void description_put_number(struct writer *w, uint16_t tag, uint64_t value)
{
    write_u16(w, tag);
    write_u32(w, sizeof value);
    write_u64(w, value);
}

void description_end(struct writer *w, const struct core_key *creator, struct core_hash *run)
{
    check(!w->overflowed);
    *run = hash_bytes(w->data, w->size);
    signed_close(w, 0, domain, creator);
    check(!w->overflowed && w->size <= DESCRIPTION_LIMIT);
}

// ---- reading ----

static bool next(struct reader *r, uint16_t *tag, struct slice *value)
{
    if (r->failed || r->at == r->size) return false;
    *tag = read_u16(r);
    *value = read_slice(r, DESCRIPTION_LIMIT);
    return !r->failed;
}

static enum core_err check_fields(struct reader r)
{
    uint16_t tag, last = 0;
    struct slice value;
    for (bool first = true; next(&r, &tag, &value); first = false, last = tag)
        if (!first && tag <= last) return CORE_ERR_MALFORMED;
    return signed_finished(&r);
}

enum core_err description_read(struct slice bytes, struct description *d, struct core_hash *run)
{
    *d = (struct description){0};
    struct reader r;
    if (bytes.size > DESCRIPTION_LIMIT) return CORE_ERR_TOO_LARGE;
    enum core_err err = signed_open(bytes, DESCRIPTION_VERSION, &r);
    if (err) return err;
    d->level = read_u8(&r);
    d->kind = read_u16(&r);
    d->creator = read_id(&r);
    d->created_ms = read_u64(&r);
    if (r.failed) return CORE_ERR_TRUNCATED;
    d->fields = r;
    err = check_fields(r);
    if (err) return err;
    r.at = r.size;
    *run = hash_bytes(bytes.data, r.size);
    return signed_check(bytes, &r, domain, &d->creator);
}

bool description_field(struct description *d, uint16_t *tag, struct slice *value)
{
    return next(&d->fields, tag, value);
}

uint64_t description_number(struct description *d, struct slice value)
{
    struct reader r = reader_over(value.data, value.size);
    const uint64_t number = read_u64(&r);
    if (!reader_finished(&r)) d->fields.failed = true;
    return number;
}

bool description_origin(struct slice bytes, struct core_id *creator, uint64_t *created_ms)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    if (read_u8(&r) != DESCRIPTION_VERSION) return false;
    (void)read_u8(&r);
    (void)read_u16(&r);
    *creator = read_id(&r);
    *created_ms = read_u64(&r);
    return true;
}

uint32_t description_level(struct slice bytes)
{
    return bytes.size > 1 && bytes.data[0] == DESCRIPTION_VERSION ? bytes.data[1] : 0;
}
