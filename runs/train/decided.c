// Applies decided values: a new manifest, or the round's cut.
#include <string.h>

#include "core/check.h"
#include "core/signed.h"
#include "runs/train/line.h"
#include "runs/train/run_parts.h"
#include "runs/train/trainer.h"

void round_begins(const struct run *r, struct round *round, uint64_t now_ms)
{
    round->started_ms = now_ms;
    round->others_ms = r->job->others_ms;
}

static void open_round(struct run *r, uint64_t now_ms)
{
    struct round *round = r->current;
    struct reduce_member members[RUN_MEMBERS_MAX];
    for (uint32_t i = 0; i < r->head.member_count; i++) {
        const struct run_member *m = &r->head.members[i];
        members[i] = (struct reduce_member){.id = m->id,
                                            .place = {.slot = m->slot,
                                                      .host = m->host,
                                                      .site = m->site,
                                                      .at = {m->at[0], m->at[1], m->at[2]},
                                                      .weight = m->weight,
                                                      .reachable = m->dialable}};
    }
    residuals_enter(&r->residuals, &r->audits);
    audits_enter(&r->audits, &r->head);
    if (r->spec.judged_by_voters) taint_enter(&r->taint, &r->audits);
    const struct reduce sums = round->sums;
    memset(round, 0, sizeof *round);
    round->sums = sums;
    round->valid = true;
    round->number = r->head.round;
    round->manifest = r->head;
    round_begins(r, round, now_ms);
    reduce_begin(&round->sums, round->number, members, r->head.member_count, r->distrusts_sums);
    if (r->head.sparse) reduce_begin_sparse(&round->sums, TREE_SHARD_MAX - commit_hash_count(0, true));
    reduce_line_set(&round->sums, line_expected_rate(&r->spec, r->rate));
}

// Notes how long the last round took until its cut was ready, for the deadlines of later ones.
static void note_duration(struct run *r)
{
    const struct round *round = r->current;
    // Rounds that this peer only heard about while it caught up say nothing about their duration, nor do rounds
    // interrupted by other runs' units.
    if (round->was_concurrent || !round->valid || !round->sums.decided || !round->last_commit_ms ||
        !round->acknowledged)
        return;
    r->durations[r->duration_count++ % RUN_HISTORY] = (struct round_duration){
        .ms = round->last_commit_ms > round->started_ms ? round->last_commit_ms - round->started_ms : 0,
        .steps = manifest_steps(&round->manifest, &r->spec).count};
}

static void note_carried(struct run *r)
{
    const struct round *round = r->before;
    r->carried_states.slots = 0;
    if (!run_spec_carries(&r->spec) || !round->valid || round->number + 1 != r->head.round || !round->sums.decided)
        return;
    for (uint32_t i = 0; i < RUN_MEMBERS_MAX; i++) {
        if (!(round->sums.set & SLOT(i)) || !round->commits[i].here) continue;
        r->carried_states.slots |= SLOT(i);
        r->carried_states.trainers[i] = round->commits[i].commit.trainer;
        r->carried_states.states[i] = round->commits[i].commit.state_out;
    }
}

static void next_round(struct run *r, uint64_t now_ms, struct outbox *out)
{
    struct round *oldest = r->before;
    (void)closed_rounds_find(r, oldest->number);  // notes its shards before it is overwritten
    r->before = r->current;
    r->current = oldest;
    note_carried(r);
    open_round(r, now_ms);
    run_params_find(r);
    closed_rounds_add(r, out);
}

static void enter(struct run *r, const struct manifest *m, const struct core_hash *hash, uint64_t now_ms,
                  struct outbox *out)
{
    const bool next = m->height == 0 || m->round != r->head.round;
    const struct manifest old = r->head;
    if (next) note_duration(r);
    if (m->state == RUN_CANCELLED) run_failure_ends(r, out);
    if (old.state == RUN_PAUSED && m->state == RUN_RUNNING) r->resumed = m->height;
    r->head = *m;
    r->head_hash = *hash;
    r->head_ms = now_ms;
    struct core_id ids[RUN_MEMBERS_MAX];
    const uint32_t voters = run_members_voters(m->members, m->member_count, ids);
    const struct core_id *self = &r->job->options->key->id;
    const bool voted = chain_votes(r->job->chain, self);
    chain_enter_voters(r->job->chain, ids, m->member_count, voters, run_ended(r));
    if (voted && !chain_votes(r->job->chain, self)) r->yielded = m->height;
    if (run_ended(r)) r->clear_ms = now_ms + RUN_CLEAR_MS;
    if (next)
        next_round(r, now_ms, out);
    else if (m->state != old.state)
        round_begins(r, r->current, now_ms);  // after a pause the deadline is computed again
    event_emit(&r->job->options->events, "round.manifest", EV_HASH("run", &r->job->run), EV_U64("round", m->round),
               EV_HASH("params", &m->params), EV_TEXT("state", run_state_name(m->state)),
               EV_U64("members", m->member_count), EV_U64("voters", voters));
    if (!next && r->spec.yields)
        chain_send_head_to_all(r->job->chain, out);  // a member that hands over its vote waits for this
    if (!next || m->height == 0) return;
    for (uint32_t i = 0; i < m->member_count; i++)  // members that this manifest adds wait for it
        if (run_members_find(old.members, old.member_count, &ids[i]) == UINT32_MAX)
            chain_send_head(r->job->chain, &ids[i], out);
}

// Height 0 is what the spec implies.
void run_genesis(void *own, uint64_t now_ms, struct outbox *out)
{
    struct run *r = own;
    struct manifest genesis;
    manifest_genesis(&genesis, &r->spec, &r->job->run);
    const struct core_hash hash = manifest_hash(&genesis);
    enter(r, &genesis, &hash, now_ms, out);
    chain_begin(r->job->chain, &hash, now_ms, out);
}

uint32_t run_electorate(void *own, struct slice value, struct core_id members[LEDGER_MEMBERS_MAX])
{
    (void)own;
    struct manifest m;
    if (value_kind_of(value) != VALUE_MANIFEST || manifest_decode(value, &m)) return 0;
    return run_members_voters(m.members, m.member_count, members);
}

// ---- cuts ----

// Applies an empty cut: all data of the last cut is lost, or no member could commit. All commits for that attempt are
// void, and every member that can trains again: with the same bits if it still has its inner state, else from a fresh
// one.
static void reopen(const struct run *r, struct round *round, uint32_t attempt, uint64_t now_ms)
{
    reduce_reopen(&round->sums, attempt);
    memset(round->commits, 0, sizeof round->commits);
    round->lost_told = round->mismatches = 0;
    round->cut_offered = round->acknowledged = false;
    round->reopened = true;
    round->train = round->apply = STEP_NONE;
    round->train_retry_ms = 0;
    // Only the rules of sparse runs count the longer time. Programs derive their steps from it.
    const bool counts_void = r->spec.may_be_sparse && run_trainer(&r->spec)->counts_void_time && round->number > 0;
    if (counts_void && now_ms > round->started_ms) round->void_ms += now_ms - round->started_ms;
    round_begins(r, round, now_ms);
}

// `slots`: those whose updates are summed.
static void take_cut(struct run *r, const struct cut *cut, uint64_t slots, const struct core_hash *hash,
                     uint64_t now_ms, struct outbox *out)
{
    struct round *round = r->current;
    const uint32_t self = round->sums.self;
    round->reopened = false;
    round->counted = cut->slots;
    round->cut_hash = *hash;
    round->cut_height = cut->height;
    round->lent_ms = r->job->others_ms - round->others_ms;
    // The cut has another update of this peer's than its disk: the disk is older than the peer's last commit.
    if (self != UINT32_MAX && slots & SLOT(self) && round->train == STEP_DONE &&
        round->sums.contributions[self].holds == 0) {
        round->train = STEP_NONE;
        reduce_own_lost(&round->sums);
    }
    round->apply = STEP_NONE;
    round->rechecked = round->disputed = false;
    round->lost_told = round->mismatches = 0;
    reduce_decide(&round->sums, cut->attempt, slots, r->distrusts_sums, now_ms, out);
}

static void note_wrong_work(struct run *r)
{
    const struct wrong_work *first = &r->taint.first;
    const uint64_t known = first->round;
    taint_cut(&r->taint, &r->audits);
    if (first->round == known) return;
    event_emit(&r->job->options->events, "round.wrong_work", EV_HASH("run", &r->job->run),
               EV_U64("round", first->round), EV_TEXT("cause", wrong_cause_name(first->cause)),
               EV_ID("peer", &first->trainer));
}

static void enter_cut(struct run *r, const struct cut *cut, const struct core_hash *hash, uint64_t now_ms,
                      struct outbox *out)
{
    for (uint32_t i = 0; i < cut->count; i++) {
        enum core_err err = round_commit_add(r, r->current, cut->commits[i], COMMIT_DECIDED);
        check(!err);
    }
    const bool was_withheld = r->audits.withheld;
    const uint64_t slots = audits_cut(&r->audits, &r->head, cut);
    if (r->spec.judged_by_voters) note_wrong_work(r);
    residuals_cut(&r->residuals, &r->current->manifest, cut);
    if (r->audits.withheld && !was_withheld)
        event_emit(&r->job->options->events, "round.withheld", EV_HASH("run", &r->job->run),
                   EV_ID("peer", &r->audits.withholder), EV_U64("round", cut->round));
    for (uint32_t i = 0; i < r->audits.found_count; i++)
        chain_convict(r->job->chain, &r->audits.found[i], r->head.round);
    if (slots)
        take_cut(r, cut, slots, hash, now_ms, out);
    else
        reopen(r, r->current, cut->attempt, now_ms);
    event_emit(&r->job->options->events, "round.cut", EV_HASH("run", &r->job->run), EV_U64("round", cut->round),
               EV_U64("attempt", cut->attempt), EV_U64("commits", cut->count));
}

void run_decided(void *own, uint64_t height, struct slice value, const struct core_hash *hash, uint64_t now_ms,
                 struct outbox *out)
{
    struct run *r = own;
    struct manifest m;
    struct cut cut;
    const bool manifest = value_kind_of(value) == VALUE_MANIFEST;
    enum core_err err = manifest ? manifest_decode(value, &m) : cut_decode(value, &cut);
    check(!err && (manifest ? m.height : cut.height) == height);  // run_follows has checked it
    if (manifest)
        enter(r, &m, hash, now_ms, out);
    else
        enter_cut(r, &cut, hash, now_ms, out);
}

// ---- saved state ----

bool run_save(void *own, struct writer *w)
{
    const struct run *r = own;
    const bool begins = r->head.round > 0 && r->head.height == chain_count(r->job->chain);
    if (!begins || r->head.round != r->current->number || r->head.state != RUN_RUNNING ||
        r->current->manifest.height != r->head.height)
        return false;
    audits_write(w, &r->audits);
    write_u64(w, r->carried_states.slots);
    for (uint32_t i = 0; i < RUN_MEMBERS_MAX; i++) {
        if (!(r->carried_states.slots & SLOT(i))) continue;
        write_id(w, &r->carried_states.trainers[i]);
        write_hash(w, &r->carried_states.states[i]);
    }
    if (r->spec.may_be_sparse) residuals_write(w, &r->residuals);
    if (r->spec.judged_by_voters) taint_write(w, &r->taint);
    return !w->overflowed;  // after thousands of trainers, a restart reads the decisions instead
}

enum core_err run_load(void *own, uint64_t height, struct slice value, const struct core_hash *hash, struct slice state,
                       uint64_t now_ms, struct outbox *out)
{
    struct run *r = own;
    struct manifest m;
    struct audits audits;
    struct reader in = reader_over(state.data, state.size);
    if (value_kind_of(value) != VALUE_MANIFEST || manifest_decode(value, &m) || m.height != height ||
        !hash_equal(&m.run, &r->job->run))
        return CORE_ERR_MALFORMED;
    audits_open(&audits, &r->spec);
    if (audits_read(&in, &audits)) return CORE_ERR_MALFORMED;
    enter(r, &m, hash, now_ms, out);
    r->before->valid = false;  // a placeholder: the run's first round, long ago
    r->audits = audits;
    r->carried_states.slots = read_u64(&in);
    for (uint32_t i = 0; i < RUN_MEMBERS_MAX; i++) {
        if (!(r->carried_states.slots & SLOT(i))) continue;
        r->carried_states.trainers[i] = read_id(&in);
        r->carried_states.states[i] = read_hash(&in);
    }
    if (r->spec.may_be_sparse) residuals_read(&in, &r->residuals);
    if (r->spec.judged_by_voters) taint_read(&in, &r->taint);
    if (!reader_finished(&in)) return CORE_ERR_MALFORMED;
    return CORE_ERR_OK;
}
