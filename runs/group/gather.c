// Parts of a gather on their way from their members to all. A place is a site, or a host whose peers have none. A
// member sends each piece of its part to the members of its own place, and to one member of every other place: the
// entry, which passes it on there. So a piece crosses to a place once. Entries are a function of the epoch, and take
// turns by slot and piece.
//
// A member that lacks a piece asks whoever was to send it. An entry that is lost begins the operation again, like any
// member. One that stays silent is bypassed after a while.
#include "core/check.h"
#include "runs/group/group_parts.h"

enum { BYPASS_TRIES = 6 };

static bool is_same_place(const struct run_member *a, const struct run_member *b)
{
    return a->site == b->site && (a->site || hash_equal(&a->host, &b->host));
}

// The slot at which a piece enters the place of `to`. Members that all can dial go first: others may need a relay.
static uint32_t entry_of(const struct group_job *g, const struct blob_key *key, uint32_t to)
{
    const struct run_member *place = &group_at_slot(g, to)->of;
    uint32_t slots[2][REDUCE_SLOTS], count[2] = {0};
    if (is_same_place(place, &group_at_slot(g, key->slot)->of)) return to;
    for (uint32_t i = 0; i < g->now.count; i++) {
        const struct run_member *m = &g->now.members[i].of;
        if (g->sums.all & GROUP_SLOT(m->slot) && is_same_place(m, place))
            slots[m->dialable][count[m->dialable]++] = m->slot;
    }
    const bool dialable = count[true] > 0;
    return count[dialable] ? slots[dialable][(key->slot + key->shard) % count[dialable]] : to;
}

// The slot that sends the piece to `to`.
static uint32_t sender_of(const struct group_job *g, const struct blob_key *key, uint32_t to)
{
    const uint32_t entry = entry_of(g, key, to);
    return entry == to ? key->slot : entry;
}

void group_gather_send(const struct group_job *g, const struct core_id *to, const struct blob_key *key,
                       struct outbox *out)
{
    uint8_t proof[8];
    struct writer w = writer_over(proof, sizeof proof);
    if (!(g->sums.here[key->slot] >> key->shard & 1)) return;
    write_u64(&w, g->sums.bytes[key->slot]);
    group_send(g, to, key, g->sums.bits[key->slot], (struct slice){proof, w.size}, out);
}

static void pass_on(const struct group_job *g, const struct blob_key *key, struct outbox *out)
{
    for (uint32_t i = 0; i < g->now.count; i++) {
        const struct run_member *m = &g->now.members[i].of;
        if (g->sums.all & GROUP_SLOT(m->slot) && sender_of(g, key, m->slot) == group_slot(g))
            group_gather_send(g, &m->id, key, out);
    }
}

void group_gather_hand_over(struct group_job *g, struct outbox *out)
{
    const uint32_t self = group_slot(g), pieces = group_pieces_count(g->at.call.bytes);
    g->sums.here[self] = (uint16_t)((1u << pieces) - 1);
    for (uint32_t piece = 0; piece < pieces; piece++) {
        const struct blob_key key = group_key(g, BLOB_PART, self, piece);
        pass_on(g, &key, out);
    }
}

static bool read_size(const struct message_data *m, uint64_t *bytes)
{
    struct reader r = reader_over(m->proof.data, m->proof.size);
    *bytes = read_u64(&r);
    return reader_finished(&r) && *bytes <= GROUP_BYTES_MAX && m->shard < group_pieces_count(*bytes);
}

// The head may not be known yet: then the piece is taken at the size that the sender names, and looked at later.
enum blob_wanted group_gather_data(const struct group_job *g, uint32_t from, const struct message_data *m,
                                   struct blob_expected *expected)
{
    const struct group_sums *s = &g->sums;
    const struct blob_key *key = &expected->key;
    const uint32_t slot = key->slot, self = group_slot(g);
    uint64_t bytes;
    if (!read_size(m, &bytes)) return BLOB_REFUSED;
    expected->size = group_piece_bytes(bytes, key->shard);
    if (!(s->all & GROUP_SLOT(slot)) || slot == self) return BLOB_UNWANTED;
    const bool here = s->here[slot] >> key->shard & 1 && s->bytes[slot] == bytes;
    const bool false_size = g->at.joined == STEP_DONE && g->at.head.part[slot] != bytes;
    return (from == slot || from == sender_of(g, key, self)) && !here && !false_size ? BLOB_WANTED : BLOB_UNWANTED;
}

void group_gather_stored(struct group_job *g, const struct message_data *m, struct outbox *out)
{
    struct group_sums *s = &g->sums;
    const struct blob_key key = group_key(g, BLOB_PART, (uint32_t)m->slot, (uint32_t)m->shard);
    uint64_t bytes;
    const bool sound = read_size(m, &bytes);
    check(sound && key.slot < REDUCE_SLOTS);  // group_gather_data has wanted it
    if (s->bytes[key.slot] != bytes) s->here[key.slot] = 0;
    s->bytes[key.slot] = bytes;
    s->here[key.slot] |= (uint16_t)(1u << key.shard);
    pass_on(g, &key, out);
}

bool group_gather_complete(const struct group_job *g)
{
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++) {
        const uint32_t all = (1u << group_pieces_count(g->at.head.part[slot])) - 1;
        if (g->at.head.set & GROUP_SLOT(slot) && g->sums.here[slot] != all) return false;
    }
    return true;
}

void group_gather_ask(const struct group_job *g, struct outbox *out)
{
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++) {
        const uint32_t pieces = g->at.head.set & GROUP_SLOT(slot) ? group_pieces_count(g->at.head.part[slot]) : 0;
        for (uint32_t piece = 0; piece < pieces; piece++) {
            const struct blob_key key = group_key(g, BLOB_PART, slot, piece);
            if (g->sums.here[slot] >> piece & 1) continue;
            const uint32_t sender = g->at.tries < BYPASS_TRIES ? sender_of(g, &key, group_slot(g)) : slot;
            group_pull(g, &group_at_slot(g, sender)->of.id, &key, out);
        }
    }
}

// An entry passes a piece on once it has all of it. Until then the members behind it see no progress.
uint64_t group_gather_unseen_bytes(const struct group_job *g, const struct group_call *call)
{
    bool shared = false;
    if (call->what != GROUP_GATHER) return 0;
    for (uint32_t i = 0; i < g->now.count; i++)
        for (uint32_t k = 0; k < i; k++) shared |= is_same_place(&g->now.members[i].of, &g->now.members[k].of);
    return !shared ? 0 : call->bytes < GROUP_PIECE ? call->bytes : GROUP_PIECE;
}
