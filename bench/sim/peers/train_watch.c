// Checks for training: all peers compute the same results, a peer repeats the same commit after a restart, shards are
// acknowledged only after they are stored, and each contribution of a cut is summed exactly once.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "bench/sim/peers/toy.h"
#include "bench/sim/peers/train.h"
#include "runs/train/program/program_fields.h"

// ---- what is remembered ----

// An entry for a round, cleared when a newer round replaces it; UINT32_MAX for an old round.
static uint32_t round_place(struct train_watch *watch, uint64_t round)
{
    const uint32_t at = (uint32_t)(round % WATCH_ROUNDS);
    if (round < watch->kept_round[at]) return UINT32_MAX;
    if (round > watch->kept_round[at]) {
        watch->kept_round[at] = round;
        memset(watch->kept[at], 0, sizeof watch->kept[at]);
        memset(watch->kept_attempt[at], 0, sizeof watch->kept_attempt[at]);
        memset(watch->commit_here[at], 0, sizeof watch->commit_here[at]);
        for (uint32_t slot = 0; slot < RUN_MEMBERS_MAX; slot++) watch->contributions[at][slot].here = false;
    }
    return at;
}

// ---- what a cut's updates give, by one loop ----

static struct height *find_cut(struct train_watch *watch, uint64_t round, uint32_t attempt)
{
    for (uint64_t i = watch->count; i-- > 0;) {
        struct height *h = &watch->heights[i];
        if (h->kind == VALUE_CUT && h->round == round && h->attempt == attempt) return h;
    }
    return NULL;
}

// The sum of the updates that a cut holds, and their weight. False where one of them was never seen.
static bool add_up(const struct world *w, const struct height *h, uint64_t elements, int64_t *sums, uint64_t *weight)
{
    struct train_watch *watch = train_watch_of(w);
    struct cut cut;
    const uint32_t at = round_place(watch, h->round);
    if (at == UINT32_MAX || cut_decode(h->value, &cut)) return false;
    uint64_t raw[RUN_MEMBERS_MAX];
    uint32_t weights[RUN_MEMBERS_MAX];
    const struct seen_update *from[RUN_MEMBERS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < cut.count; i++) {
        struct commit c;
        if (commit_read(cut.commits[i], &c)) return false;
        if (commit_is_audit(&c) && !w->options.programs) continue;
        raw[count] = w->options.programs && c.tokens ? c.tokens : c.weight;
        from[count] = &watch->contributions[at][c.slot];
        if (!from[count]->here || !hash_equal(&from[count]->root, &c.update_root)) return false;
        count++;
    }
    toy_weights(weights, raw, count);
    *weight = 0;
    for (uint32_t i = 0; i < count; i++) *weight += weights[i];
    for (uint64_t e = 0; e < elements; e++) {
        sums[e] = 0;
        for (uint32_t i = 0; i < count; i++) sums[e] += (int64_t)weights[i] * from[i]->update[e];
    }
    return true;
}

static const struct stored_params *params_of(struct world *w, const struct manifest *m)
{
    const struct stored_params *p = NULL;
    for (uint32_t i = 0; i < w->options.nodes && !p; i++) p = disk_params_get(&w->nodes[i].disk, m->round, &m->params);
    return p;
}

// A round's decided parameters, made again from those before and the updates of its cut. Where members may lie together
// that alone shows what they were made of.
static void recompute(struct world *w, const struct manifest *before, const struct manifest *m)
{
    struct train_watch *watch = train_watch_of(w);
    const uint64_t elements = train_spec_of(w)->elements;
    const struct stored_params *p = params_of(w, before);
    const struct height *h = find_cut(watch, before->round, m->attempt);
    uint32_t *params = malloc(elements * sizeof *params);
    int64_t *sums = malloc(elements * sizeof *sums);
    uint64_t weight;
    check(params && sums);
    if (p && h && add_up(w, h, elements, sums, &weight)) {
        int8_t exponents[CONFIG_TENSORS_MAX];
        memcpy(params, p->params, elements * sizeof *params);
        memcpy(exponents, before->exponents, sizeof exponents);
        toy_apply(params, elements, sums, weight, exponents, train_spec_of(w)->tensors);
        const struct core_hash hash = toy_hash(params, elements);
        const bool same = hash_equal(&hash, &m->params);
        w->report->recomputed += same;
        w->report->spoiled += !same;
        // In the trusted fault model, a hostile member can get false sums decided.
        if (!same && (!w->liars || w->options.byzantine))
            world_fail(w, "recomputed: the updates of round %llu give other parameters than were decided",
                       (unsigned long long)before->round);
    }
    free(params);
    free(sums);
}

// ---- decisions ----

// A round's first cut: the selected auditors and units. A unit is audited unless all others select another one or none:
// 1 - product of (1 - rate / units that this member may draw).
static void count_draws(struct world *w, const struct cut *cut)
{
    struct train_watch *watch = train_watch_of(w);
    struct sim_draws *d = &w->report->draws;
    const double rate = (double)train_spec_of(w)->audit_rate / RUN_AUDIT_UNIT;
    uint64_t able = 0, seen = 0, trained = 0;
    for (uint32_t i = 0; i < cut->count; i++) {
        struct commit c;
        struct audit_unit unit;
        if (commit_read(cut->commits[i], &c)) return;
        const uint32_t at = run_members_slot(watch->head.members, watch->head.member_count, c.slot);
        const bool audits = commit_audited(&c, &unit);
        if (!audits) trained |= UINT64_C(1) << c.slot;
        if (at == UINT32_MAX || watch->head.members[at].fresh || (audits && unit.late)) continue;
        able |= UINT64_C(1) << c.slot;
        d->words++;
        d->drawn += audits;
        if (audits) seen |= UINT64_C(1) << unit.slot;
    }
    for (uint32_t slot = 0; slot < RUN_MEMBERS_MAX; slot++) {
        if (!(watch->trained >> slot & 1)) continue;
        double missed = 1;
        for (uint32_t by = 0; by < RUN_MEMBERS_MAX; by++)
            if (by != slot && able >> by & 1)
                missed *= 1 - rate / __builtin_popcountll(watch->trained & ~(UINT64_C(1) << by));
        d->units++;
        d->seen += seen >> slot & 1;
        d->seen_expected += 1 - missed;
        d->seen_variance += missed * (1 - missed);
    }
    watch->trained = trained;
}

// Counts the newcomer's commits, and measures the rounds until its first one.
static void watch_newcomer(struct world *w, const struct cut *cut)
{
    struct train_watch *watch = train_watch_of(w);
    const struct manifest *head = &watch->head;
    if (cut->round < w->options.newcomer) {
        watch->newcomer_ms = world_ms(w);
        return;
    }
    if (!w->report->newcomer.commits)
        w->report->newcomer.round_ms = (world_ms(w) - watch->newcomer_ms) / ++w->report->newcomer.rounds;
    const uint32_t at = run_members_find(head->members, head->member_count, &w->nodes[w->options.nodes - 1].key.id);
    w->report->newcomer.commits += at != UINT32_MAX && cut->slots >> head->members[at].slot & 1;
}

void train_decided(struct world *w, uint64_t height, struct slice value)
{
    struct train_watch *watch = train_watch_of(w);
    struct height h = {.hash = hash_bytes(value.data, value.size), .kind = value_kind_of(value)};
    uint8_t *copy = malloc(value.size);
    check(copy);
    memcpy(copy, value.data, value.size);
    h.value = (struct slice){copy, value.size};
    struct manifest m;
    struct cut cut;
    if (h.kind == VALUE_MANIFEST && !manifest_decode(h.value, &m)) {
        if (!hash_equal(&m.previous, &watch->head_hash)) world_fail(w, "agreement: manifests are not a chain");
        h.round = m.round;
        if (m.round == watch->head.round + 1) recompute(w, &watch->head, &m);
        const struct height *summed =
            m.round > watch->head.round ? find_cut(watch, watch->head.round, m.attempt) : NULL;
        if (summed && train_spec_of(w)->audit_rate && !cut_decode(summed->value, &cut)) cheats_close_round(w, &cut);
        cheats_note_votes(w, &m);
        train_check_cheat_left(w, &m);
        watch->sparse[m.round % WATCH_ROUNDS] = m.sparse;
        watch->head = m;
        watch->head_hash = h.hash;
    } else if (h.kind == VALUE_CUT && !cut_decode(h.value, &cut)) {
        h.round = cut.round;
        h.attempt = cut.attempt;
        if (!cut.attempt && w->options.newcomer) watch_newcomer(w, &cut);
        if (cut.attempt) w->report->attempts++;
        if (!cut.attempt && train_spec_of(w)->audit_rate) count_draws(w, &cut);
    } else {
        world_fail(w, "agreement: height %llu is neither cut nor manifest", (unsigned long long)height);
    }
    if (watch->count == watch->capacity) {
        watch->capacity = watch->capacity ? 2 * watch->capacity : 64;
        watch->heights = realloc(watch->heights, watch->capacity * sizeof *watch->heights);
        check(watch->heights);
    }
    check(height == watch->count + 1);
    watch->heights[watch->count++] = h;
}

uint64_t train_round(const struct world *w)
{
    return train_watch_of(w)->head.round;
}

enum run_state train_state(const struct world *w)
{
    return train_watch_of(w)->head.state;
}

// ---- commits: the same after a restart, acknowledged only when kept ----

// A member that decides alone continues, although no other can store its results.
static bool decides_alone(const struct train_watch *watch, const struct node *n)
{
    struct core_id ids[RUN_MEMBERS_MAX];
    return run_members_voters(watch->head.members, watch->head.member_count, ids) == 1 && id_equal(&ids[0], &n->key.id);
}

static void check_acknowledged(struct train_watch *watch, const struct node *n, const struct commit *c, uint32_t at)
{
    struct world *w = n->world;
    if (w->liars || decides_alone(watch, n)) return;  // a hostile member may falsely claim to store it
    // Resting and sleeping members store nothing, either, and get missed broadcasts when they return.
    if (w->options.nights || w->options.faults & FAULT_REST ||
        (train_spec_of(w)->yields && c->round < watch->head.round))
        return;
    if (node_job(n) && node_job(n)->requests.idle) return;  // nor do members that catch up
    if (c->round + WATCH_ROUNDS <= watch->head.round) return;
    const uint32_t shards = c->shard_count - commit_hash_count(0, watch->sparse[at]);
    for (uint32_t shard = 0; shard < shards && shards > 1; shard++) {
        uint64_t first;
        if (!tree_shard_range(train_spec_of(w)->elements, shards, shard, &first)) continue;
        if (watch->kept_attempt[at][c->slot] > c->attempt) return;  // void: an old broadcast, sent on once more
        if (watch->kept_attempt[at][c->slot] < c->attempt ||
            !(watch->kept[at][c->slot][shard] & ~(UINT64_C(1) << n->index)))
            world_fail(w, "acknowledged: shard %u of slot %u in round %llu lies on one peer only", shard, c->slot,
                       (unsigned long long)c->round);
    }
}

static void check_word(struct train_watch *watch, const struct node *n, const struct commit *c, bool cast)
{
    const uint32_t at = round_place(watch, c->round);
    if (at == UINT32_MAX) return;
    const struct commit *before = &watch->commits[at][c->slot];
    const bool spoke = watch->commit_here[at][c->slot] && id_equal(&before->trainer, &c->trainer);
    if (spoke && before->attempt > c->attempt) return;  // an old broadcast, sent on once more
    if (spoke && before->attempt == c->attempt && !commit_same_work(before, c))
        world_fail(n->world, "restart: slot %u committed to two updates of round %llu", c->slot,
                   (unsigned long long)c->round);
    if (!spoke || before->attempt != c->attempt) watch->was_cast[at][c->slot] = false;
    watch->commits[at][c->slot] = *c;
    watch->commit_here[at][c->slot] = true;
    // A broadcast may be sent on when its trainer no longer decides alone.
    if (!cast || c->phase != COMMIT_ACKNOWLEDGED || watch->was_cast[at][c->slot]) return;
    watch->was_cast[at][c->slot] = true;
    if (!commit_is_audit(c)) check_acknowledged(watch, n, c, at);
}

static void check_commit(const struct node *n, struct slice bytes, bool cast)
{
    struct commit c;
    if (commit_read(bytes, &c) || !id_equal(&c.trainer, &n->key.id)) return;
    const uint32_t before = world_look(n->world, &c.run);
    check_word(train_watch_of(n->world), n, &c, cast);
    world_look_at(n->world, before);
}

// A member that decided alone may be the only one with the results.
static bool holds_alone(const struct node *n)
{
    const struct world *w = n->world;
    const struct manifest *head = &train_watch_of(w)->head;
    if (head->round == 0 || !disk_params_get(&n->disk, head->round, &head->params)) return false;
    for (uint32_t i = 0; i < w->options.nodes; i++)
        if (i != n->index && disk_params_get(&w->nodes[i].disk, head->round, &head->params)) return false;
    return true;
}

bool train_spoke(const struct node *n)
{
    const struct train_watch *watch = train_watch_of(n->world);
    if (holds_alone(n)) return true;
    const uint32_t at = (uint32_t)(watch->head.round % WATCH_ROUNDS);
    for (uint32_t slot = 0; slot < RUN_MEMBERS_MAX && watch->kept_round[at] == watch->head.round; slot++)
        if (watch->commit_here[at][slot] && id_equal(&watch->commits[at][slot].trainer, &n->key.id)) return true;
    return false;
}

// Other measurements (bandwidth, position) can't be reproduced.
bool train_told(const struct node *n, struct slice record, uint64_t who)
{
    const struct train_watch *watch = train_watch_of(n->world);
    const struct job_kind *kind = n->world->options.kind->job;
    struct commit c, said;
    if (record.size < CORE_HASH_SIZE ||
        commit_read((struct slice){record.data + CORE_HASH_SIZE, record.size - CORE_HASH_SIZE}, &c))
        return false;
    const uint32_t at = (uint32_t)(c.round % WATCH_ROUNDS);
    if (c.round < watch->head.round) return true;  // no member commits to a decided round
    if (watch->kept_round[at] != c.round || !watch->commit_here[at][c.slot]) return true;
    for (uint32_t i = 0; i < n->world->options.nodes; i++) {
        const struct job *job = who >> i & 1 ? node_job(&n->world->nodes[i]) : NULL;
        uint8_t word[COMMIT_LIMIT];
        struct writer w = writer_over(word, sizeof word);
        if (job && !job_ended(job)) kind->chain.remind(job->own, &n->key.id, &w, NULL);
        if (w.size && !commit_read((struct slice){word, w.size}, &said) && commit_same_work(&said, &c)) return true;
    }
    return false;
}

void train_sent(struct node *n, const struct message *m)
{
    if (m->type == MESSAGE_DATA && m->data.kind == BLOB_CONTRIBUTION) check_commit(n, m->data.proof, false);
    if (m->type == MESSAGE_CAST && m->cast.topic == TOPIC_COMMIT) check_commit(n, m->cast.payload, true);
}

void train_stored(struct node *n, const struct blob_key *key)
{
    struct train_watch *watch = train_watch_of(n->world);
    const uint32_t at = round_place(watch, key->round);
    if (at == UINT32_MAX || key->kind != BLOB_CONTRIBUTION || key->attempt < watch->kept_attempt[at][key->slot]) return;
    if (key->attempt > watch->kept_attempt[at][key->slot]) {
        watch->kept_attempt[at][key->slot] = key->attempt;
        memset(watch->kept[at][key->slot], 0, sizeof watch->kept[at][key->slot]);
    }
    watch->kept[at][key->slot][key->shard] |= UINT64_C(1) << n->index;
}

// ---- sums: each contribution of the cut, once ----

void train_trained(struct node *n, const struct work_train *work, const struct core_hash *root, const int8_t *sent)
{
    struct train_watch *watch = train_watch_of(n->world);
    const uint32_t at = round_place(watch, work->round);
    if (at == UINT32_MAX) return;
    struct seen_update *c = &watch->contributions[at][work->slot];
    // The announced value counts; another check detects a restarted trainer that differs.
    if (c->here && (c->attempt > work->attempt || (c->attempt == work->attempt && watch->commit_here[at][work->slot] &&
                                                   watch->commits[at][work->slot].attempt == work->attempt)))
        return;
    free(c->update);
    c->update = malloc(work->elements);
    check(c->update);
    memcpy(c->update, sent, work->elements);
    c->root = *root;
    c->round = work->round;
    c->attempt = work->attempt;
    c->here = true;
}

void train_applied(struct node *n, const struct work_apply *work, const int64_t *sums, const struct core_hash *params)
{
    struct world *w = n->world;
    struct train_watch *watch = train_watch_of(w);
    if (n->hostile) return;  // its decisions aren't looked at, and it may be the first to come to one
    struct height *h = find_cut(watch, work->round, work->attempt);
    if (!h) {
        world_fail(w, "agreement: peer %u applied round %llu without a decided cut", n->index,
                   (unsigned long long)work->round);
        return;
    }
    if (w->liars) return;  // they may differ until they are disputed
    if (h->applied && !hash_equal(&h->params, params))
        world_fail(w, "agreement: peer %u applied other parameters for round %llu", n->index,
                   (unsigned long long)work->round);
    h->applied = true;
    h->params = *params;
    uint64_t weight;
    int64_t *expected = malloc(work->elements * sizeof *expected);
    check(expected);
    uint64_t e = 0;
    if (add_up(w, h, work->elements, expected, &weight))
        while (e < work->elements && expected[e] == sums[e]) e++;
    else
        e = work->elements;
    if (e < work->elements)
        world_fail(w, "exactly once: peer %u, round %llu: element %llu sums to %lld, its contributions to %lld",
                   n->index, (unsigned long long)work->round, (unsigned long long)e, (long long)sums[e],
                   (long long)expected[e]);
    free(expected);
}

// ---- the end ----

// A peer that asks to keep the result has it: the others copy it from there.
void train_keep(struct node *n, const struct keep_request *request)
{
    const uint32_t before = world_look(n->world, &request->job);
    struct train_watch *watch = train_watch_of(n->world);
    if (request->until != KEEP_UNTIL_REMOVED || !hash_equal(&request->object, &watch->head.params))
        world_fail(n->world, "store: peer %u asks for another object than the run's result to be kept", n->index);
    if (!disk_params_get(&n->disk, watch->head.round, &request->object))
        world_fail(n->world, "store: peer %u asks for a result to be kept that it hasn't got", n->index);
    watch->asked_to_keep++;
    world_look_at(n->world, before);
}

void train_end(struct world *w)
{
    const struct train_watch *watch = train_watch_of(w);
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        const uint64_t ms = train_kept_of(w)->took_us[i] / 1000;
        if (ms && (!w->report->shortest_ms || ms < w->report->shortest_ms)) w->report->shortest_ms = ms;
        if (ms > w->report->longest_ms) w->report->longest_ms = ms;
    }
    cheats_end(w);
    const struct run_program *program = &train_spec_of(w)->program;
    if (w->options.programs && watch->head.state == RUN_DONE &&
        manifest_rows(&watch->head) != (uint64_t)program->steps * program->step_rows)
        world_fail(w, "exactly once: the programs have read %llu rows", (unsigned long long)watch->head.tokens);
    if (watch->head.state == RUN_DONE && !watch->asked_to_keep) world_fail(w, "store: nobody wants the result kept");
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        const struct node *n = &w->nodes[i];
        const bool back = w->removed_us && n->woken_ms > w->removed_us / 1000 + n->ahead_ms;  // it is still being told
        const bool is_honest = !n->hostile && !n->cheat;
        if (!n->sim->up || !is_honest || i == w->removed || back) continue;
        for (uint64_t h = 0; h < watch->count; h++) {
            if (watch->heights[h].kind != VALUE_MANIFEST) continue;
            struct manifest want, have;
            uint64_t cut_height;
            if (manifest_decode(watch->heights[h].value, &want)) continue;
            if (!peer_run_manifest(n->peer, &w->run, want.round, &have, &cut_height) || have.round != want.round ||
                !hash_equal(&have.params, &want.params))
                world_fail(w, "record: peer %u cannot read the manifest of round %llu", i,
                           (unsigned long long)want.round);
        }
    }
}
