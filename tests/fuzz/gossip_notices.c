// Broadcasts of forget notices, changed by the input, at a peer that lists members in every state. A living member
// stays listed, only a sponsor's notice counts, and a peer that restarts reads what it has saved.
#include <stdlib.h>

#include "core/check.h"
#include "fuzz/any_signature.h"
#include "fuzz/input.h"
#include "gossip/gossip.h"
#include "gossip/gossip_parts.h"

enum { SELF, SPONSOR, LIVING, DEPARTED, UNKNOWN, KEYS, NOTICES = 4 };

static struct core_key keys[KEYS];

static bool may_admit(void *context, const struct core_id *id)
{
    (void)context;
    return id_equal(id, &keys[SPONSOR].id);
}

static void put_record(struct gossip *g, uint32_t who, uint64_t incarnation)
{
    uint8_t bytes[MEMBER_RECORD_MAX];
    struct members_change change = {0};
    const struct member_record r = {.id = keys[who].id, .incarnation = incarnation, .left = who == DEPARTED};
    (void)!members_record_put(&g->members, (struct slice){bytes, member_record_write(bytes, &r, &keys[who])}, 1000,
                              &change);
}

static void put_notices(struct gossip *g, struct reader *in, struct outbox *out)
{
    uint8_t bytes[NOTICES * FORGET_NOTICE_SIZE];
    const size_t count = 1 + read_u8(in) % NOTICES;
    bool pass;
    for (size_t i = 0; i < count; i++) {
        const struct core_key *signer = &keys[(SPONSOR + read_u8(in)) % KEYS];
        struct forget_notice notice = {signer->id, keys[(DEPARTED + read_u8(in)) % KEYS].id, 0};
        notice.incarnation = input_number(in, 1);
        forget_notice_write(bytes + i * FORGET_NOTICE_SIZE, &notice, signer);
    }
    const size_t size = input_spoil(in, bytes, count * FORGET_NOTICE_SIZE, sizeof bytes);
    uint8_t *exact = memcpy(malloc(size), bytes, size);
    (void)!gossip_notices_put(g, (struct slice){exact, size}, out, &pass);
    free(exact);
    outbox_reset(out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct outbox out;
    if (!out.effects) {
        if (sign_start() || outbox_open(&out, 1024, 1 << 20)) abort();
        for (uint32_t i = 0; i < KEYS; i++) keys[i] = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){(uint8_t)i});
    }
    const struct gossip_options options = {.key = keys[SELF],
                                           .seed = 1,
                                           .members_max = 8,
                                           .cast_count = 8,
                                           .cast_bytes = 2000,
                                           .callbacks.may_admit = may_admit};
    struct reader in = reader_over(data, size);
    struct gossip *g, *restarted;
    if (gossip_open(&g, &options, 1000) || gossip_open(&restarted, &options, 1000)) abort();
    for (uint32_t who = SPONSOR; who < UNKNOWN; who++) put_record(g, who, 1);
    check(members_find(&g->members, &keys[DEPARTED].id));
    do {
        put_notices(g, &in, &out);
        if (read_u8(&in) % 2) put_record(g, DEPARTED, input_number(&in, 1));
        check(members_find(&g->members, &keys[LIVING].id) && members_find(&g->members, &keys[SELF].id));
    } while (in.at < in.size && !in.failed);
    check(size > 0 || !members_find(&g->members, &keys[DEPARTED].id));
    const struct slice saved = gossip_forgotten_save(g);
    for (size_t at = 0; at < saved.size; at += FORGET_NOTICE_SIZE) {
        struct forget_notice notice;
        const bool read = forget_notice_read(saved.data + at, &notice);
        check(read && may_admit(NULL, &notice.signer));
    }
    gossip_forgotten_load(restarted, saved);
    check(gossip_forgotten_save(restarted).size == saved.size);
    gossip_close(g);
    gossip_close(restarted);
    return 0;
}
