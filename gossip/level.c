#include "gossip/level.h"

#include "core/bytes.h"
#include "core/check.h"
#include "core/hash.h"

enum { LINE_SHIFT = 2, LINE_MOST = 15 };

static uint32_t mark_of(const struct core_id *id, uint32_t random, uint32_t level)
{
    static const char domain[] = "mycel level";
    uint8_t bytes[sizeof domain + CORE_ID_SIZE + 5];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_bytes(&w, domain, sizeof domain);
    write_bytes(&w, id->bytes, sizeof id->bytes);
    write_u32(&w, random);
    write_u8(&w, (uint8_t)level);
    check(!w.overflowed);
    const struct core_hash hash = hash_bytes(bytes, w.size);
    return (uint32_t)hash.bytes[0] << 16 | (uint32_t)hash.bytes[1] << 8 | hash.bytes[2];
}

uint64_t level_session(const struct core_id *id, uint32_t random, uint32_t level)
{
    check(level <= UINT8_MAX);
    return (uint64_t)random << 32 | (uint64_t)level << 24 | mark_of(id, random, level);
}

uint32_t level_of_session(const struct core_id *id, uint64_t session)
{
    const uint32_t random = (uint32_t)(session >> 32), level = session >> 24 & 0xff;
    return level && mark_of(id, random, level) == (session & 0xffffff) ? level : 0;
}

bool level_hidden(const struct core_id *id, uint64_t session)
{
    return session >> 32 & LEVEL_BIT_HIDDEN && level_of_session(id, session) >= LEVEL_0_3;
}

bool level_helper(const struct core_id *id, uint64_t session)
{
    return session >> 32 & LEVEL_BIT_HELPER && level_of_session(id, session) >= LEVEL_0_3;
}

bool level_stopped(const struct core_id *id, uint64_t session)
{
    return session >> 32 & LEVEL_BIT_STOPPED && level_of_session(id, session) >= LEVEL_1_0;
}

bool level_ephemeral(const struct core_id *id, uint64_t session)
{
    return session >> 32 & LEVEL_BIT_EPHEMERAL && level_of_session(id, session) >= LEVEL_1_1;
}

bool level_dormant(const struct core_id *id, uint64_t session)
{
    return session >> 32 & LEVEL_BIT_DORMANT && level_of_session(id, session) >= LEVEL_1_7;
}

bool level_personal(const struct core_id *id, uint64_t session)
{
    return session >> 32 & LEVEL_BIT_PERSONAL && level_of_session(id, session) >= LEVEL_1_7;
}

uint32_t level_line(const struct core_id *id, uint64_t session)
{
    const uint32_t told = session >> (32 + LINE_SHIFT) & LINE_MOST;
    return told && level_of_session(id, session) >= LEVEL_0_3 ? 1u << (told - 1) : 0;
}

uint32_t level_with_line(uint32_t random, uint32_t class)
{
    uint32_t told = 0;
    while (told < LINE_MOST && class >> told) told++;
    return (random & ~((uint32_t)LINE_MOST << LINE_SHIFT)) | told << LINE_SHIFT;
}

// Each release adds a level, and its row.
static const struct release {
    uint32_t level;
    const char *version;
} releases[] = {{0, "0.1"},         {LEVEL_0_2, "0.2"}, {LEVEL_0_3, "0.3"},     {LEVEL_1_0, "1.0"},
                {LEVEL_1_1, "1.1"}, {LEVEL_1_2, "1.2"}, {LEVEL_1_3, "1.3"},     {LEVEL_1_4, "1.4"},
                {LEVEL_1_5, "1.5"}, {LEVEL_1_6, "1.6"}, {LEVEL_1_7, "1.7"},     {LEVEL_1_8, "1.8"},
                {LEVEL_2_0, "2.0"}, {LEVEL_2_1, "2.1"}, {LEVEL_NOW + 1, ">2.1"}};

enum { RELEASE_LAST = sizeof releases / sizeof releases[0] - 1 };

const char *level_version(uint32_t level)
{
    uint32_t i = RELEASE_LAST;
    while (releases[i].level > level) i--;
    return releases[i].version;
}
