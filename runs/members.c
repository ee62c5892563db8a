#include "runs/members.h"

void run_place_write(struct writer *w, uint64_t site, const int32_t at[TREE_AXES])
{
    write_u64(w, site);
    for (uint32_t i = 0; i < TREE_AXES; i++) write_u32(w, (uint32_t)at[i]);
}

void run_place_read(struct reader *r, uint64_t *site, int32_t at[TREE_AXES])
{
    *site = read_u64(r);
    for (uint32_t i = 0; i < TREE_AXES; i++) at[i] = (int32_t)read_u32(r);
}

void run_members_write(struct writer *w, const struct run_member *members, uint32_t count)
{
    write_u8(w, (uint8_t)count);
    for (uint32_t i = 0; i < count; i++) {
        const struct run_member *m = &members[i];
        write_id(w, &m->id);
        write_hash(w, &m->host);
        run_place_write(w, m->site, m->at);
        write_u8(w, (uint8_t)m->slot);
        write_u16(w, (uint16_t)m->weight);
        write_u8(w, (uint8_t)m->absent);
        write_u8(w, (uint8_t)((m->dialable ? 1 : 0) | (m->fresh ? 2 : 0) | (m->silent ? 4 : 0)));
    }
}

enum core_err run_members_read(struct reader *r, struct run_member *members, uint32_t *count)
{
    *count = read_u8(r);
    if (r->failed || *count == 0 || *count > RUN_MEMBERS_MAX) return CORE_ERR_MALFORMED;
    for (uint32_t i = 0; i < *count; i++) {
        struct run_member *m = &members[i];
        *m = (struct run_member){.id = read_id(r), .host = read_hash(r)};
        run_place_read(r, &m->site, m->at);
        m->slot = read_u8(r);
        m->weight = read_u16(r);
        m->absent = read_u8(r);
        uint8_t flags = read_u8(r);
        m->dialable = flags & 1;
        m->fresh = flags & 2;
        m->silent = flags & 4;
        if (r->failed || m->slot >= RUN_MEMBERS_MAX || flags > 7) return CORE_ERR_MALFORMED;
        if (i > 0 && m->slot <= members[i - 1].slot) return CORE_ERR_MALFORMED;
        if (run_members_find(members, i, &m->id) != UINT32_MAX) return CORE_ERR_MALFORMED;
    }
    return CORE_ERR_OK;
}

uint32_t run_members_find(const struct run_member *members, uint32_t count, const struct core_id *id)
{
    for (uint32_t i = 0; i < count; i++)
        if (id_equal(&members[i].id, id)) return i;
    return UINT32_MAX;
}

uint32_t run_members_slot(const struct run_member *members, uint32_t count, uint32_t slot)
{
    for (uint32_t i = 0; i < count; i++)
        if (members[i].slot == slot) return i;
    return UINT32_MAX;
}

uint32_t run_line_class(uint64_t rate)
{
    uint32_t class = rate > 0;
    while (class && class * 2 <= TREE_WEIGHT_MAX && class * 2 * RUN_LINE_UNIT <= rate) class *= 2;
    return class;
}

// In ascending order of relayed connections: if a member isn't useful for summing, neither are those behind it.
static void choose_ways(struct run_member *members, const uint32_t *apart, uint32_t count)
{
    uint32_t sum = 0, carried = 0;
    for (uint32_t ways = 0; ways <= RUN_MEMBERS_MAX; ways++)
        for (uint32_t i = 0; i < count; i++) {
            if (apart[i] != ways) continue;
            members[i].dialable = sum == 0 || 3 * ways * sum + 3 < 2 * count + 3 * carried;
            if (!members[i].dialable) continue;
            sum++;
            carried += ways;
        }
}

void run_members_choose(struct run_member *members, const uint32_t *apart, uint32_t count)
{
    choose_ways(members, apart, count);
    uint32_t fastest = 0;
    for (uint32_t i = 0; i < count; i++)
        if (members[i].dialable && members[i].weight > fastest) fastest = members[i].weight;
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t class = members[i].weight;
        const bool slow = class < RUN_LINE_FAST && class < fastest && count * class <= fastest;
        if (class && slow) members[i].dialable = false;
    }
}

uint32_t run_members_voters(const struct run_member *members, uint32_t count, struct core_id ids[RUN_MEMBERS_MAX])
{
    uint32_t at = 0, voters = 0;
    for (uint32_t i = 0; i < count; i++) voters += !members[i].silent;
    for (uint32_t silent = 0; silent < 2; silent++)
        for (uint32_t i = 0; i < count; i++)
            if (members[i].silent == (silent == 1)) ids[at++] = members[i].id;
    return voters;
}
