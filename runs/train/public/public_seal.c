#include "runs/train/public/public_seal.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

enum { VERSION = 1, SIGNED_LIMIT = CORE_HASH_SIZE + 8 + PUBLIC_SEAL_LIMIT, SEAL_LEAST = PUBLIC_SEAL_LIMIT - 62 };

static const char seal_domain[] = "mycel seal v1", commitment_domain[] = "mycel commitment v1";

uint64_t public_block_tag(const struct core_hash *block_key, const struct public_block *block)
{
    struct hash_state state;
    hash_begin(&state);
    hash_add(&state, block_key->bytes, sizeof block_key->bytes);
    hash_add(&state, block->bytes, sizeof block->bytes);
    const struct core_hash hash = hash_end(&state);
    struct reader r = reader_over(hash.bytes, sizeof hash.bytes);
    return read_u64(&r);
}

// ---- openings ----

void public_opening_write(struct writer *w, const struct public_opening *opening)
{
    write_id(w, &opening->guest);
    write_u64(w, opening->round);
    write_hash(w, &opening->salt);
    write_u8(w, (uint8_t)opening->unit);
    public_result_write(w, &opening->result);
}

void public_opening_read(struct reader *r, struct public_opening *opening)
{
    opening->guest = read_id(r);
    opening->round = read_u64(r);
    opening->salt = read_hash(r);
    opening->unit = read_u8(r);
    opening->result = public_result_read(r);
    if (opening->unit >= PUBLIC_UNITS_MAX || opening->round >= UINT32_MAX) r->failed = true;
}

int public_opening_compare(const void *a, const void *b)
{
    const struct public_opening *one = a, *other = b;
    const int order = id_compare(&one->guest, &other->guest);
    return order ? order : (one->round > other->round) - (one->round < other->round);
}

struct core_hash public_commitment(const struct core_hash *run, const struct public_opening *opening)
{
    uint8_t bytes[sizeof commitment_domain + CORE_HASH_SIZE + PUBLIC_OPENING_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_bytes(&w, commitment_domain, sizeof commitment_domain);
    write_hash(&w, run);
    public_opening_write(&w, opening);
    check(!w.overflowed);
    return hash_bytes(bytes, w.size);
}

// ---- seals ----

void public_name_write(struct writer *w, const char name[PUBLIC_NAME_SIZE])
{
    const size_t size = strnlen(name, PUBLIC_NAME_SIZE - 1);
    write_u8(w, (uint8_t)size);
    write_bytes(w, name, size);
}

void public_name_read(struct reader *r, char name[PUBLIC_NAME_SIZE])
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    const size_t size = read_u8(r);
    memset(name, 0, PUBLIC_NAME_SIZE);
    if (size < PUBLIC_NAME_SIZE) read_bytes(r, name, size);
    if (!size || strspn(name, allowed) != size) r->failed = true;
}

static void write_unsigned(struct writer *w, const struct public_seal *seal)
{
    write_id(w, &seal->guest);
    write_hash(w, &seal->commitment);
    public_name_write(w, seal->name);
}

static size_t signed_bytes(uint8_t bytes[SIGNED_LIMIT], const struct public_seal *seal, const struct core_hash *run,
                           uint64_t round)
{
    struct writer w = writer_over(bytes, SIGNED_LIMIT);
    write_hash(&w, run);
    write_u64(&w, round);
    write_unsigned(&w, seal);
    check(!w.overflowed);
    return w.size;
}

void public_seal_sign(struct public_seal *seal, const struct core_hash *run, uint64_t round,
                      const struct core_key *guest)
{
    uint8_t bytes[SIGNED_LIMIT];
    seal->guest = guest->id;
    seal->signature = sign_make(guest, seal_domain, bytes, signed_bytes(bytes, seal, run, round));
}

bool public_seal_is_signed(const struct public_seal *seal, const struct core_hash *run, uint64_t round)
{
    uint8_t bytes[SIGNED_LIMIT];
    return sign_valid(&seal->guest, seal_domain, bytes, signed_bytes(bytes, seal, run, round), &seal->signature);
}

void public_seal_write(struct writer *w, const struct public_seal *seal)
{
    write_unsigned(w, seal);
    write_bytes(w, seal->signature.bytes, CORE_SIG_SIZE);
}

void public_seal_read(struct reader *r, struct public_seal *seal)
{
    *seal = (struct public_seal){.guest = read_id(r)};
    seal->commitment = read_hash(r);
    public_name_read(r, seal->name);
    read_bytes(r, seal->signature.bytes, CORE_SIG_SIZE);
}

// ---- lists ----

void public_list_encode(struct writer *w, const struct public_list *list)
{
    write_u8(w, VERSION);
    write_u8(w, (uint8_t)list->phase);
    write_u32(w, list->count);
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->phase == PUBLIC_OPENINGS) {
            public_opening_write(w, &list->openings[i]);
            continue;
        }
        public_seal_write(w, &list->seals[i]);
        write_u64(w, list->seals[i].block);
    }
}

static void read_seals(struct reader *r, struct public_list *list)
{
    for (uint32_t i = 0; i < list->count && !r->failed; i++) {
        public_seal_read(r, &list->seals[i]);
        list->seals[i].block = read_u64(r);
        if (i && id_compare(&list->seals[i - 1].guest, &list->seals[i].guest) >= 0) r->failed = true;
    }
}

static void read_openings(struct reader *r, struct public_list *list)
{
    for (uint32_t i = 0; i < list->count && !r->failed; i++) {
        public_opening_read(r, &list->openings[i]);
        if (i && public_opening_compare(&list->openings[i - 1], &list->openings[i]) >= 0) r->failed = true;
    }
}

enum core_err public_list_decode(struct slice bytes, enum public_phase phase, struct public_list *list)
{
    check(phase == PUBLIC_SEALS || phase == PUBLIC_OPENINGS);
    const bool has_seals = phase == PUBLIC_SEALS;
    struct reader r = reader_over(bytes.data, bytes.size);
    *list = (struct public_list){.phase = phase};
    if (read_u8(&r) != VERSION) return r.failed ? CORE_ERR_TRUNCATED : CORE_ERR_UNKNOWN_VERSION;
    if (read_u8(&r) != phase) return CORE_ERR_MALFORMED;
    const uint32_t count = read_u32(&r);
    if (count > (has_seals ? PUBLIC_SEALS_MAX : PUBLIC_OPENINGS_MAX)) return CORE_ERR_MALFORMED;
    if (count > bytes.size / (has_seals ? SEAL_LEAST : PUBLIC_OPENING_SIZE)) return CORE_ERR_TRUNCATED;
    if (has_seals)
        list->seals = calloc(count + 1, sizeof *list->seals);
    else
        list->openings = calloc(count + 1, sizeof *list->openings);
    if (!list->seals && !list->openings) return CORE_ERR_NO_MEMORY;
    list->count = count;
    (has_seals ? read_seals : read_openings)(&r, list);
    return signed_finished(&r);
}

void public_list_free(struct public_list *list)
{
    free(list->seals);
    free(list->openings);
    *list = (struct public_list){0};
}

static bool is_same_seal(const struct public_seal *a, const struct public_seal *b)
{
    return id_equal(&a->guest, &b->guest) && hash_equal(&a->commitment, &b->commitment) && !strcmp(a->name, b->name) &&
           !memcmp(a->signature.bytes, b->signature.bytes, CORE_SIG_SIZE);
}

bool public_list_is_signed(const struct public_list *list, const struct public_list *known, const struct core_hash *run,
                           uint64_t round)
{
    const uint32_t known_count = known && known->seals ? known->count : 0;
    for (uint32_t i = 0, k = 0; list->seals && i < list->count; i++) {
        const struct public_seal *seal = &list->seals[i];
        while (k < known_count && id_compare(&known->seals[k].guest, &seal->guest) < 0) k++;
        if (k < known_count && is_same_seal(&known->seals[k], seal)) continue;
        if (!public_seal_is_signed(seal, run, round)) return false;
    }
    return true;
}
