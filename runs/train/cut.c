#include "runs/train/cut.h"

#include "core/check.h"
#include "core/signed.h"

enum { CUT_VERSION = 2 };

void cut_encode(struct writer *w, const struct cut *c)
{
    check(c->count <= RUN_MEMBERS_MAX);
    write_u8(w, CUT_VERSION);
    write_u8(w, VALUE_CUT);
    write_hash(w, &c->run);
    write_u64(w, c->height);
    write_u64(w, c->round);
    write_u32(w, c->attempt);
    write_hash(w, &c->manifest);
    write_u8(w, (uint8_t)c->count);
    for (uint32_t i = 0; i < c->count; i++) write_slice(w, c->commits[i]);
}

enum core_err cut_decode(struct slice bytes, struct cut *c)
{
    *c = (struct cut){0};
    if (bytes.size < 2) return CORE_ERR_TRUNCATED;
    if (bytes.data[0] != CUT_VERSION) return CORE_ERR_UNKNOWN_VERSION;
    if (bytes.data[1] != VALUE_CUT) return CORE_ERR_MALFORMED;
    struct reader r = reader_over(bytes.data + 2, bytes.size - 2);
    c->run = read_hash(&r);
    c->height = read_u64(&r);
    c->round = read_u64(&r);
    c->attempt = read_u32(&r);
    c->manifest = read_hash(&r);
    c->count = read_u8(&r);
    if (r.failed || c->count > RUN_MEMBERS_MAX) return CORE_ERR_MALFORMED;
    uint32_t last = 0;
    for (uint32_t i = 0; i < c->count; i++) {
        c->commits[i] = read_slice(&r, COMMIT_LIMIT);
        struct commit commit;
        if (r.failed || commit_read(c->commits[i], &commit)) return CORE_ERR_MALFORMED;
        if (i > 0 && commit.slot <= last) return CORE_ERR_MALFORMED;
        last = commit.slot;
        c->slots |= UINT64_C(1) << commit.slot;
    }
    return signed_finished(&r);
}

enum value_kind value_kind_of(struct slice value)
{
    if (value.size < 2) return 0;
    const uint8_t version = value.data[0], kind = value.data[1];
    if (kind == VALUE_CUT && version == CUT_VERSION) return VALUE_CUT;
    const uint32_t plain = version >= MANIFEST_VERSION + MANIFEST_EPOCHS ? version - MANIFEST_EPOCHS : version;
    const bool manifest = plain >= MANIFEST_OLD_VERSION && plain <= MANIFEST_SPARSE_VERSION;
    return kind == VALUE_MANIFEST && manifest ? VALUE_MANIFEST : 0;
}

// Both begin with version, kind, run, height and round.
uint64_t value_round_of(struct slice value)
{
    struct reader r = reader_over(value.data, value.size);
    (void)read_u8(&r);
    (void)read_u8(&r);
    (void)read_hash(&r);
    (void)read_u64(&r);
    const uint64_t round = read_u64(&r);
    check(!r.failed && value_kind_of(value));
    return round;
}
