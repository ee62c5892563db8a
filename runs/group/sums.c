// Vectors and parts of the current operation. A vector's shards go to their owners, sums up to the owners of the next
// level, and the result's shards down again. gather.c has the way of parts. The plan (gossip/reduce/tree.h) is
// that of the members that the operation waits for, and all of them are there: where one is lost, the operation begins
// again. So nobody takes over for an owner; what is lost on its way is asked for again.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "gossip/reduce/sum.h"
#include "runs/group/group_parts.h"

void group_sums_close(struct group_sums *s)
{
    if (s->opened) tree_plan_close(&s->plan);
    free(s->sums);
    *s = (struct group_sums){0};
}

uint32_t group_pieces_count(uint64_t bytes)
{
    return (uint32_t)((bytes + GROUP_PIECE - 1) / GROUP_PIECE);
}

uint64_t group_piece_bytes(uint64_t bytes, uint32_t piece)
{
    const uint64_t from = (uint64_t)piece * GROUP_PIECE;
    return bytes - from < GROUP_PIECE ? bytes - from : GROUP_PIECE;
}

// ---- the plan ----

// The plan stays until the next one is made: others may still lack something of the last operation.
static bool is_made(const struct group_job *g)
{
    return g->sums.opened && g->sums.round == group_round(g, g->at.operation);
}

bool group_sums_make(struct group_job *g, uint64_t count)
{
    struct group_sums *s = &g->sums;
    const uint64_t all = group_waited(g, g->at.operation);
    struct tree_member members[RUN_MEMBERS_MAX];
    uint32_t members_count = 0;
    if (is_made(g)) return true;
    if (!s->opened) {
        s->sums = calloc(TREE_GROUPS(REDUCE_SLOTS) * TREE_SHARD_MAX, sizeof *s->sums);
        if (!s->sums || tree_plan_open(&s->plan, REDUCE_SLOTS)) return false;
        s->opened = true;
    }
    for (uint32_t i = 0; i < g->now.count; i++) {
        const struct run_member *m = &g->now.members[i].of;
        if (!(all & GROUP_SLOT(m->slot))) continue;
        struct tree_member *t = &members[members_count++];
        *t = (struct tree_member){
            .slot = m->slot, .host = m->host, .site = m->site, .weight = m->weight, .reachable = m->dialable};
        memcpy(t->at, m->at, sizeof t->at);
    }
    const enum core_err err =
        tree_plan_make(&s->plan, members, members_count, count, &g->job->run, group_round(g, g->at.operation), 0);
    check(!err);  // an epoch's slots are distinct, and somebody is waited for
    const uint32_t groups = s->plan.group_first[s->plan.levels - 1] + 1;
    memset(s->sums, 0, (size_t)groups * TREE_SHARD_MAX * sizeof *s->sums);
    memset(s->here, 0, sizeof s->here);
    memset(s->bytes, 0, sizeof s->bytes);
    s->alone = false;
    s->all = all;
    s->count = count;
    s->round = group_round(g, g->at.operation);
    return true;
}

static struct group_sum *sum_at(const struct group_sums *s, uint32_t level, uint32_t group, uint32_t shard)
{
    return &s->sums[(size_t)(s->plan.group_first[level] + group) * TREE_SHARD_MAX + shard];
}

static uint64_t elements_of(const struct group_sums *s, uint32_t shard)
{
    uint64_t first;
    return tree_shard_range(s->count, s->plan.shards, shard, &first);
}

static uint64_t bytes_of(const struct group_sums *s, uint32_t shard, uint32_t bits)
{
    return elements_of(s, shard) * (bits / 8);
}

bool group_sums_fit(struct group_job *g)
{
    for (uint32_t shard = 0; shard < g->sums.plan.shards; shard++)
        if (bytes_of(&g->sums, shard, g->at.head.bits_all) > GROUP_PIECE) return false;
    return true;
}

// Partial sums arise only below the top, and where a member has several programs.
bool group_sums_fit_exactly(const struct group_job *g)
{
    const uint32_t bits = 2 * 8 * exchange_element_bytes(g->call.type);
    bool partial = g->sums.plan.levels > 1;
    for (uint32_t i = 0; i < g->now.count; i++) partial |= g->now.members[i].program_count > 1;
    for (uint32_t shard = 0; shard < g->sums.plan.shards && partial; shard++)
        if (bytes_of(&g->sums, shard, bits) > GROUP_PIECE) return false;
    return true;
}

static bool is_gather(const struct group_job *g)
{
    return (g->at.joined == STEP_DONE ? g->at.head.call : g->at.call).what == GROUP_GATHER;
}

// Slots below a group that give a vector.
static uint64_t givers_below(const struct group_job *g, uint32_t level, uint32_t group)
{
    uint64_t set = 0;
    const uint32_t count = tree_plan_slot_count(&g->sums.plan, level, group);
    for (uint32_t i = 0; i < count; i++) set |= GROUP_SLOT(tree_plan_slot_at(&g->sums.plan, level, group, i));
    return set & g->at.head.set;
}

void group_sums_joined(struct group_job *g)
{
    struct group_sums *s = &g->sums;
    const uint32_t groups = is_made(g) ? s->plan.group_first[s->plan.levels - 1] + 1 : 0;
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++)
        if (is_gather(g) ? s->bytes[slot] != g->at.head.part[slot] : s->bits[slot] != g->at.head.bits_one)
            s->here[slot] = 0;
    for (uint32_t i = 0; i < groups * TREE_SHARD_MAX; i++)
        if (s->sums[i].state == STEP_DONE && s->sums[i].bits != g->at.head.bits_all) s->sums[i].state = STEP_OPEN;
}

void group_sums_ask_again(struct group_job *g)
{
    const uint32_t groups = is_made(g) ? g->sums.plan.group_first[g->sums.plan.levels - 1] + 1 : 0;
    for (uint32_t i = 0; i < groups * TREE_SHARD_MAX; i++)
        if (g->sums.sums[i].state == STEP_BUSY) g->sums.sums[i].state = STEP_OPEN;
}

// ---- sending ----

static const struct core_id *id_of(const struct group_job *g, uint32_t slot)
{
    return &group_at_slot(g, slot)->of.id;
}

static struct blob_key sum_key(const struct group_job *g, uint32_t level, uint32_t group, uint32_t shard)
{
    struct blob_key key = group_key(g, BLOB_PARTIAL, 0, shard);
    key.level = level;
    key.group = group;
    return key;
}

// `size`: as group_told.sizes.
static void send_shard(const struct group_job *g, const struct core_id *to, const struct blob_key *key, uint32_t bits,
                       uint32_t size, struct outbox *out)
{
    uint8_t proof[8];
    struct writer w = writer_over(proof, sizeof proof);
    write_u64(&w, size);
    group_send(g, to, key, bits, size ? (struct slice){proof, w.size} : (struct slice){0}, out);
}

// The size that send_shard names; 0: none; above GROUP_PIECE: the proof is invalid.
static uint64_t named_size(const struct message_data *m)
{
    if (!m->proof.size) return 0;
    struct reader r = reader_over(m->proof.data, m->proof.size);
    const uint64_t size = read_u64(&r);
    return reader_finished(&r) ? size : UINT64_MAX;
}

void group_sums_hand_over(struct group_job *g, struct outbox *out)
{
    struct group_sums *s = &g->sums;
    const uint32_t self = group_slot(g);
    if (!g->at.call.programs) return;
    s->bytes[self] = g->at.call.bytes;
    s->bits[self] = (uint8_t)g->at.head.bits_one;
    if (is_gather(g)) {
        group_gather_hand_over(g, out);
        return;
    }
    s->here[self] = (uint16_t)((1u << s->plan.shards) - 1);
    const uint32_t group = tree_plan_group_of(&s->plan, 0, self);
    for (uint32_t shard = 0; shard < s->plan.shards; shard++) {
        const uint32_t owner = tree_plan_owner(&s->plan, 0, group, shard);
        const struct blob_key key = group_key(g, BLOB_CONTRIBUTION, self, shard);
        if (owner != self && elements_of(s, shard))
            send_shard(g, id_of(g, owner), &key, s->bits[self], s->sizes[shard], out);
    }
}

// Does the slot own a sum above this group? Then the result came down through it.
static bool is_above(const struct group_sums *s, uint32_t slot, uint32_t level, uint32_t group, uint32_t shard)
{
    while (level + 1 < s->plan.levels) {
        group = tree_plan_parent(&s->plan, level++, group);
        if (tree_plan_owner(&s->plan, level, group, shard) == slot) return true;
    }
    return false;
}

// The slots that get the result's shard from `self`.
static uint64_t below(const struct group_sums *s, uint32_t self, uint32_t shard)
{
    uint64_t targets = 0;
    for (uint32_t level = 0; level < s->plan.levels; level++) {
        for (uint32_t group = 0; group < s->plan.group_count[level]; group++) {
            if (tree_plan_owner(&s->plan, level, group, shard) != self) continue;
            uint32_t first = 0;
            const uint32_t count = level ? tree_plan_children(&s->plan, level, group, &first)
                                         : tree_plan_slot_count(&s->plan, level, group);
            for (uint32_t i = 0; i < count; i++) {
                const uint32_t slot = level ? tree_plan_owner(&s->plan, level - 1, first + i, shard)
                                            : tree_plan_slot_at(&s->plan, level, group, i);
                if (!is_above(s, slot, level, group, shard)) targets |= GROUP_SLOT(slot);
            }
        }
    }
    return targets & ~GROUP_SLOT(self);
}

static void sum_here(struct group_job *g, uint32_t level, uint32_t group, uint32_t shard, bool computed,
                     struct outbox *out)
{
    struct group_sums *s = &g->sums;
    struct group_sum *sum = sum_at(s, level, group, shard);
    const uint32_t self = group_slot(g);
    const struct blob_key key = sum_key(g, level, group, shard);
    uint64_t targets = 0;
    if (sum->state == STEP_DONE) return;
    sum->state = STEP_DONE;
    if (level + 1 == s->plan.levels)
        targets = below(s, self, shard);
    else if (computed)
        targets = GROUP_SLOT(tree_plan_owner(&s->plan, level + 1, tree_plan_parent(&s->plan, level, group), shard));
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++)
        if (targets & ~GROUP_SLOT(self) & GROUP_SLOT(slot))
            send_shard(g, id_of(g, slot), &key, sum->bits, sum->size, out);
}

// ---- adding ----

// An input of the sum at `index`. False: there is none, since nobody below gives a vector; `here`: it is here.
static bool input_at(const struct group_job *g, uint32_t level, uint32_t group, uint32_t shard, uint32_t index,
                     struct work_input *input, bool *here)
{
    const struct group_sums *s = &g->sums;
    if (level == 0) {
        const uint32_t slot = tree_plan_slot_at(&s->plan, 0, group, index);
        *input = (struct work_input){group_key(g, BLOB_CONTRIBUTION, slot, shard), g->at.head.bits_one, 1};
        *here = s->here[slot] >> shard & 1;
        return g->at.head.set & GROUP_SLOT(slot);
    }
    uint32_t first;
    (void)tree_plan_children(&s->plan, level, group, &first);
    *input = (struct work_input){sum_key(g, level - 1, first + index, shard), g->at.head.bits_all, 1};
    *here = sum_at(s, level - 1, first + index, shard)->state == STEP_DONE;
    return givers_below(g, level - 1, first + index);
}

static uint32_t inputs_of(const struct group_sums *s, uint32_t level, uint32_t group)
{
    uint32_t first;
    return level ? tree_plan_children(&s->plan, level, group, &first) : tree_plan_slot_count(&s->plan, 0, group);
}

static void add(struct group_job *g, uint32_t level, uint32_t group, uint32_t shard, struct outbox *out)
{
    struct group_sum *sum = sum_at(&g->sums, level, group, shard);
    struct work_reduce work = {
        .key = sum_key(g, level, group, shard), .elements = elements_of(&g->sums, shard), .bits = g->at.head.bits_all};
    if (sum->state != STEP_OPEN || !work.elements || !givers_below(g, level, group)) return;
    for (uint32_t i = 0; i < inputs_of(&g->sums, level, group); i++) {
        bool here;
        if (!input_at(g, level, group, shard, i, &work.inputs[work.count], &here)) continue;
        if (!here) return;
        work.count++;
    }
    sum->state = STEP_BUSY;
    sum->bits = (uint8_t)work.bits;
    const struct group_add payload = {work, g->at.head.call, level + 1 == g->sums.plan.levels ? g->at.head.counted : 0};
    outbox_work(out, GROUP_WORK_ADD, &payload, sizeof payload);
}

// For each sum that this peer owns.
static void each_own(struct group_job *g, struct outbox *out,
                     void (*each)(struct group_job *, uint32_t, uint32_t, uint32_t, struct outbox *))
{
    const struct tree_plan *plan = &g->sums.plan;
    for (uint32_t level = 0; level < plan->levels; level++)
        for (uint32_t group = 0; group < plan->group_count[level]; group++)
            for (uint32_t shard = 0; shard < plan->shards; shard++)
                if (tree_plan_owner(plan, level, group, shard) == group_slot(g)) each(g, level, group, shard, out);
}

// ---- alone ----

// The first shard that this peer has still to add up.
static uint32_t shard_alone(const struct group_sums *s)
{
    const uint32_t top = s->plan.levels - 1;
    uint32_t shard = 0;
    while (shard < s->plan.shards && (!elements_of(s, shard) || sum_at(s, top, 0, shard)->state == STEP_DONE)) shard++;
    return shard;
}

// One shard after another, so that everybody's vectors needn't fit the memory together.
static void ask_alone(const struct group_job *g, struct outbox *out)
{
    const struct group_sums *s = &g->sums;
    const uint32_t shard = shard_alone(s);
    for (uint32_t slot = 0; slot < REDUCE_SLOTS && shard < s->plan.shards; slot++) {
        const struct blob_key key = group_key(g, BLOB_CONTRIBUTION, slot, shard);
        if (g->at.head.set & GROUP_SLOT(slot) && !(s->here[slot] >> shard & 1))
            group_pull(g, id_of(g, slot), &key, out);
    }
}

static void add_alone(struct group_job *g, struct outbox *out)
{
    struct group_sums *s = &g->sums;
    const uint32_t shard = shard_alone(s), top = s->plan.levels - 1;
    if (shard == s->plan.shards || sum_at(s, top, 0, shard)->state != STEP_OPEN) return;
    struct blob_key key = sum_key(g, top, 0, shard);
    key.attempt = 1;  // the false one may still be in the making
    struct group_add payload = {{.key = key, .elements = elements_of(s, shard), .bits = g->at.head.bits_all},
                                g->at.head.call,
                                g->at.head.counted};
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++) {
        if (!(g->at.head.set & GROUP_SLOT(slot))) continue;
        if (!(s->here[slot] >> shard & 1)) return;
        payload.sum.inputs[payload.sum.count++] =
            (struct work_input){group_key(g, BLOB_CONTRIBUTION, slot, shard), g->at.head.bits_one, 1};
    }
    sum_at(s, top, 0, shard)->state = STEP_BUSY;
    sum_at(s, top, 0, shard)->bits = (uint8_t)g->at.head.bits_all;
    outbox_work(out, GROUP_WORK_ADD, &payload, sizeof payload);
}

static void added_alone(struct group_job *g, uint32_t shard, struct outbox *out)
{
    const struct group_forget forget = {.run = g->job->run,
                                        .round = g->sums.round,
                                        .kinds = 1u << BLOB_CONTRIBUTION,
                                        .shard = shard,
                                        .but = group_slot(g)};
    sum_at(&g->sums, g->sums.plan.levels - 1, 0, shard)->state = STEP_DONE;
    outbox_work(out, GROUP_WORK_FORGET, &forget, sizeof forget);
    ask_alone(g, out);
}

void group_sums_alone(struct group_job *g, struct outbox *out)
{
    struct group_sums *s = &g->sums;
    s->alone = true;
    for (uint32_t shard = 0; shard < s->plan.shards; shard++)
        sum_at(s, s->plan.levels - 1, 0, shard)->state = STEP_OPEN;
    ask_alone(g, out);
}

void group_sums_advance(struct group_job *g, struct outbox *out)
{
    if (g->sums.alone)
        add_alone(g, out);
    else if (!is_gather(g))
        each_own(g, out, add);
}

void group_sums_added(struct group_job *g, const struct group_told *told, struct outbox *out)
{
    const struct blob_key *key = &told->key;
    if (!is_made(g) || key->kind != BLOB_PARTIAL || key->attempt != g->sums.alone ||
        !tree_plan_has(&g->sums.plan, key->level, key->group, key->shard))
        return;
    if (sum_at(&g->sums, key->level, key->group, key->shard)->state != STEP_BUSY) return;
    sum_at(&g->sums, key->level, key->group, key->shard)->size = told->sizes[key->shard];
    if (g->sums.alone)
        added_alone(g, key->shard, out);
    else
        sum_here(g, key->level, key->group, key->shard, true, out);
}

bool group_sums_complete(const struct group_job *g)
{
    const struct group_sums *s = &g->sums;
    if (is_gather(g)) return group_gather_complete(g);
    for (uint32_t shard = 0; shard < s->plan.shards; shard++)
        if (elements_of(s, shard) && sum_at(s, s->plan.levels - 1, 0, shard)->state != STEP_DONE) return false;
    return true;
}

// ---- what comes ----

static enum blob_wanted wanted_sum(const struct group_job *g, const struct blob_key *key)
{
    const struct tree_plan *plan = &g->sums.plan;
    if (!tree_plan_has(plan, key->level, key->group, key->shard)) return BLOB_REFUSED;
    const bool top = key->level + 1 == plan->levels;
    const bool mine = top || tree_plan_owner(plan, key->level + 1, tree_plan_parent(plan, key->level, key->group),
                                             key->shard) == group_slot(g);
    return mine && sum_at(&g->sums, key->level, key->group, key->shard)->state == STEP_OPEN ? BLOB_WANTED
                                                                                            : BLOB_UNWANTED;
}

// The head may not be known yet: then the data is taken at the width that the sender names, and looked at later.
enum blob_wanted group_sums_data(struct group_job *g, uint32_t from, const struct message_data *m,
                                 struct blob_expected *expected)
{
    struct group_sums *s = &g->sums;
    const struct blob_key *key = &expected->key;
    if (!is_made(g) || !(s->all & GROUP_SLOT(from)) || g->at.result) return BLOB_UNWANTED;
    if (key->kind == BLOB_PART) return is_gather(g) ? group_gather_data(g, from, m, expected) : BLOB_UNWANTED;
    const bool sum = key->kind == BLOB_PARTIAL;
    const uint32_t bits = sum ? g->at.head.bits_all : g->at.head.bits_one;
    if (m->bits == 0 || m->bits > 128 || m->bits % 8) return BLOB_REFUSED;
    if (is_gather(g) || key->shard >= s->plan.shards || (g->at.joined == STEP_DONE && m->bits != bits))
        return BLOB_UNWANTED;
    expected->bits = (uint32_t)m->bits;
    expected->size = bytes_of(s, key->shard, expected->bits);
    if (named_size(m)) {
        const struct group_call *call = g->at.joined == STEP_DONE ? &g->at.head.call : &g->at.call;
        if (!expected->size || named_size(m) < 2 * expected->size || (sum && key->level + 1 == s->plan.levels))
            return BLOB_REFUSED;
        if (!(call->flags & GROUP_EXACT)) return BLOB_UNWANTED;
        expected->size = named_size(m);
    }
    if (expected->size > GROUP_PIECE || !expected->size) return BLOB_REFUSED;
    if (sum) return s->alone ? BLOB_UNWANTED : wanted_sum(g, key);
    const uint32_t owner = tree_plan_owner(&s->plan, 0, tree_plan_group_of(&s->plan, 0, from), key->shard);
    const bool here = s->here[from] >> key->shard & 1 && s->bits[from] == m->bits;
    const bool mine = s->alone ? key->shard == shard_alone(s) : owner == group_slot(g);
    return from == key->slot && mine && !here ? BLOB_WANTED : BLOB_UNWANTED;
}

void group_sums_stored(struct group_job *g, uint32_t from, const struct message_data *m, struct outbox *out)
{
    struct group_sums *s = &g->sums;
    if (m->kind == BLOB_PARTIAL) {
        struct group_sum *sum = sum_at(s, (uint32_t)m->level, (uint32_t)m->group, (uint32_t)m->shard);
        sum->bits = (uint8_t)m->bits;
        sum->size = (uint32_t)named_size(m);
        sum_here(g, (uint32_t)m->level, (uint32_t)m->group, (uint32_t)m->shard, false, out);
        return;
    }
    if (m->kind == BLOB_PART) {
        group_gather_stored(g, m, out);
        return;
    }
    if (s->bits[from] != m->bits) s->here[from] = 0;
    s->bits[from] = (uint8_t)m->bits;
    s->here[from] |= (uint16_t)(1u << m->shard);
}

void group_sums_pulled(struct group_job *g, const struct core_id *from, const struct blob_key *key, struct outbox *out)
{
    const struct group_sums *s = &g->sums;
    const uint32_t self = group_slot(g);
    if (!s->opened || self == GROUP_NOBODY || key->round != s->round) return;
    if (key->kind == BLOB_PARTIAL) {
        if (s->alone) group_compare_refuse(g, from, key->round, out);
        if (s->alone || !tree_plan_has(&s->plan, key->level, key->group, key->shard)) return;
        const struct group_sum *sum = sum_at(s, key->level, key->group, key->shard);
        if (sum->state == STEP_DONE) send_shard(g, from, key, sum->bits, sum->size, out);
    } else if (key->kind == BLOB_PART) {
        group_gather_send(g, from, key, out);
    } else if (key->slot == self && key->shard < TREE_SHARD_MAX && s->here[self] >> key->shard & 1) {
        send_shard(g, from, key, s->bits[self], s->sizes[key->shard], out);
    }
}

// ---- asking again ----

static void ask_inputs(struct group_job *g, uint32_t level, uint32_t group, uint32_t shard, struct outbox *out)
{
    const struct group_sums *s = &g->sums;
    if (sum_at(s, level, group, shard)->state != STEP_OPEN || !elements_of(s, shard)) return;
    for (uint32_t i = 0; i < inputs_of(s, level, group); i++) {
        struct work_input input;
        bool here;
        if (!input_at(g, level, group, shard, i, &input, &here) || here) continue;
        const uint32_t slot = level ? tree_plan_owner(&s->plan, level - 1, input.key.group, shard) : input.key.slot;
        group_pull(g, id_of(g, slot), &input.key, out);
    }
}

void group_sums_ask(struct group_job *g, struct outbox *out)
{
    const struct group_sums *s = &g->sums;
    const uint32_t top = s->plan.levels - 1;
    if (is_gather(g)) {
        group_gather_ask(g, out);
        return;
    }
    if (s->alone) {
        ask_alone(g, out);
        return;
    }
    each_own(g, out, ask_inputs);
    for (uint32_t shard = 0; shard < s->plan.shards; shard++) {
        const struct blob_key key = sum_key(g, top, 0, shard);
        if (elements_of(s, shard) && sum_at(s, top, 0, shard)->state != STEP_DONE)
            group_pull(g, id_of(g, tree_plan_owner(&s->plan, top, 0, shard)), &key, out);
    }
}
