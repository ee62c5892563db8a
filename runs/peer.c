#include "runs/peer.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/peer_parts.h"

bool peer_persist_lazy(uint32_t kind)
{
    // A lost decision is fetched again, since the votes for it are durable. Other members have the evidence, too. A run
    // in which this peer has signed nothing is announced again. Times only serve a picture.
    return kind == RUN_PERSIST_DECISION || kind == RUN_PERSIST_EVIDENCE || kind == RUN_PERSIST_SPEC ||
           kind == RUN_PERSIST_TIMES;
}

// ---- callbacks for gossip ----

static bool payload_valid(void *context, const struct core_id *origin, enum cast_topic topic, struct slice payload)
{
    const struct peer *p = context;
    const struct job_kind *kind;
    struct core_hash run;
    struct run_enter enter;
    struct run_command command;
    struct statement statement;
    if (!peer_has_topic(p, topic)) return false;
    switch (topic) {
    case TOPIC_RUN: return !description_level(payload) && !peer_description_read(p, payload, &kind, &run);
    case TOPIC_JOB:
        return description_level(payload) &&
               (!peer_description_read(p, payload, &kind, &run) || peer_job_too_new(p, payload));
    case TOPIC_STATEMENT: return !statement_decode(payload, &statement);
    case TOPIC_ENTER: return !run_enter_decode(payload, &enter);
    case TOPIC_RUN_COMMAND: return !run_command_decode(payload, &command);
    case TOPIC_COMMIT: return !peer_cast_read(p, payload, true, &run);
    case TOPIC_EVIDENCE: return !peer_evidence_read(p, payload, &run);
    default:
        return !p->callbacks.payload_valid || p->callbacks.payload_valid(p->callbacks.context, origin, topic, payload);
    }
}

static bool certificate_valid(void *context, const struct core_id *id, struct slice name, struct slice certificate)
{
    struct peer *p = context;
    return !p->callbacks.certificate_valid ||
           p->callbacks.certificate_valid(p->callbacks.context, id, name, certificate);
}

static bool on_lan(void *context, const struct core_id *id)
{
    struct peer *p = context;
    return p->callbacks.on_lan && p->callbacks.on_lan(p->callbacks.context, id);
}

static bool may_last(void *context, struct slice certificate)
{
    struct peer *p = context;
    return !p->callbacks.may_last || p->callbacks.may_last(p->callbacks.context, certificate);
}

enum core_err peer_open(struct peer **out, const struct peer_options *options, uint64_t now_ms)
{
    struct peer *p = calloc(1, sizeof *p);
    if (!p) return CORE_ERR_NO_MEMORY;
    p->options = *options;
    p->key = options->gossip.key;
    p->callbacks = options->gossip.callbacks;
    p->opened_ms = p->now_ms = now_ms;
    p->line = options->line;
    p->runs_max = options->runs_max ? options->runs_max : PEER_RUNS;
    p->jobs_max = options->jobs_max ? options->jobs_max : p->runs_max;
    if (!p->options.resend_ms) p->options.resend_ms = 500;
    if (!p->options.head_ms) p->options.head_ms = 1000;
    if (!p->options.bytes_per_ms) p->options.bytes_per_ms = 10000;
    p->shared = (struct job_options){
        .key = &p->key,
        .host = options->gossip.host,
        .line = &p->line,
        .dialable = options->gossip.addresses.size > 0,
        .observe = options->observe,
        .availability = options->availability,
        .copied = options->copied,
        .standings = options->standings,
        .resend_ms = p->options.resend_ms,
        .head_ms = p->options.head_ms,
        .bytes_per_ms = p->options.bytes_per_ms,
        .unix_ms = options->unix_ms,
        .seed = options->gossip.seed,
        .alive_members = peer_alive_members,
        .reached = peer_reached,
        .state_of = peer_state_of,
        .other_release_ms = peer_other_release_ms,
        .ephemeral = peer_ephemeral,
        .share_host = peer_share_host,
        .place_of = peer_place_of,
        .relayed = peer_relayed,
        .pinned = peer_pinned,
        .is_slow = peer_is_slow,
        .may_command = peer_may_command,
        .may_admit = peer_may_admit,
        .stored_decision = options->decision ? peer_stored_decision : NULL,
        .base_every = options->base_every,
        .context = p,
        .events = options->gossip.events,
        .counts = &p->counts,
    };
    struct gossip_options gossip = options->gossip;
    gossip.line = p->line_class = run_line_class(options->line);
    gossip.callbacks = (struct gossip_callbacks){certificate_valid, payload_valid,   on_lan, may_last,
                                                 peer_may_admit,    peer_connection, p};
    enum core_err err = gossip_open(&p->gossip, &gossip, now_ms);
    const size_t effects = PEER_OUTBOX_EFFECTS + (size_t)PEER_OUTBOX_JOB_EFFECTS * options->jobs_max;
    if (!err) err = outbox_open(&p->step_outbox, effects, PEER_OUTBOX_BYTES);
    if (!err) err = tombstones_open(&p->tombstones, PEER_TOMBSTONE_TIMES * p->jobs_max);
    p->turns_ms = UINT64_MAX;
    if (err) {
        peer_close(p);
        return err;
    }
    *out = p;
    return CORE_ERR_OK;
}

void peer_close(struct peer *p)
{
    if (!p) return;
    for (uint32_t i = 0; i < p->job_count; i++) job_close(p->jobs[i]);
    for (uint32_t i = 0; i < p->failed_count; i++) free((void *)(uintptr_t)p->failed[i].payload.data);
    for (uint32_t i = 0; i < p->missed_count; i++) free((void *)(uintptr_t)p->missed[i].data);
    free(p->jobs);
    free(p->active);
    free(p->turns);
    free(p->resting);
    free(p->failed);
    tombstones_close(&p->tombstones);
    if (p->gossip) gossip_close(p->gossip);
    outbox_close(&p->step_outbox);
    free(p);
}

// ---- restart ----

void peer_restore_forgotten(struct peer *p, struct slice notices)
{
    gossip_forgotten_load(p->gossip, notices);
}

enum core_err peer_restore_member(struct peer *p, struct slice entry, uint64_t now_ms)
{
    return gossip_entry_load(p->gossip, entry, now_ms);
}

enum core_err peer_restore(struct peer *p, uint32_t kind, struct slice payload, uint64_t now_ms)
{
    check(!p->started);
    if (payload.size < CORE_HASH_SIZE) return CORE_ERR_TRUNCATED;
    struct core_hash run;
    memcpy(run.bytes, payload.data, CORE_HASH_SIZE);
    payload = (struct slice){payload.data + CORE_HASH_SIZE, payload.size - CORE_HASH_SIZE};
    struct job *j = peer_find(p, &run);
    if (kind == RUN_PERSIST_SPEC) {
        enum core_err err = j ? CORE_ERR_OK : peer_job_add(p, payload, CHAIN_RESTORED, now_ms, &j);
        if (!err && !hash_equal(&j->run, &run)) err = CORE_ERR_MALFORMED;
        return err;
    }
    return j ? job_restore(j, kind, payload, now_ms) : CORE_ERR_NOT_FOUND;
}

void peer_decisions_stored(struct peer *p, const struct core_hash *run, uint64_t height)
{
    const struct job *j = peer_find(p, run);
    if (j) chain_stored(j->chain, height);
}

void peer_start(struct peer *p, uint64_t now_ms, struct outbox *out)
{
    check(!p->started);
    struct outbox *box = peer_step_begin(p, now_ms);
    p->started = true;
    peer_jobs_queue(p, now_ms);
    for (uint32_t i = 0; i < p->job_count; i++) job_start(p->jobs[i], CHAIN_RESTORED, now_ms, box);
    peer_step_finish(p, now_ms, out);
}

// ---- events ----

void peer_link_up(struct peer *p, const struct core_id *other, uint64_t now_ms, struct outbox *out)
{
    struct outbox *box = peer_step_begin(p, now_ms);
    gossip_link_up(p->gossip, other, now_ms, box);
    for (uint32_t i = 0; i < p->job_count; i++) {
        struct job *j = p->jobs[i];
        // A short-lived job that is over concerns only its members.
        const bool over = j->kind->ended_most && (job_ended(j) || job_abandoned(j));
        if (!over || chain_member(j->chain, other)) job_link_up(j, other, box);
    }
    peer_resting_link_up(p, other);
    peer_step_finish(p, now_ms, out);
}

void peer_link_down(struct peer *p, const struct core_id *other, uint64_t now_ms, struct outbox *out)
{
    gossip_link_down(p->gossip, other, now_ms, peer_step_begin(p, now_ms));
    peer_step_finish(p, now_ms, out);
}

void peer_dial_failed(struct peer *p, const struct core_id *other, uint64_t now_ms, struct outbox *out)
{
    gossip_dial_failed(p->gossip, other, now_ms, peer_step_begin(p, now_ms));
    peer_step_finish(p, now_ms, out);
}

void peer_dial_overloaded(struct peer *p, const struct core_id *other, uint64_t now_ms, struct outbox *out)
{
    gossip_dial_overloaded(p->gossip, other, now_ms, peer_step_begin(p, now_ms));
    peer_step_finish(p, now_ms, out);
}

static const struct core_hash *run_of(const struct message *m)
{
    switch (m->type) {
    case MESSAGE_DATA_PULL: return &m->data_pull.run;
    case MESSAGE_DATA_ACK: return &m->data_ack.run;
    case MESSAGE_RUN_HEAD: return &m->run_head.run;
    case MESSAGE_RUN_VOTE: return &m->run_vote.run;
    case MESSAGE_RUN_PROPOSAL: return &m->run_proposal.run;
    case MESSAGE_RUN_PULL: return &m->run_pull.run;
    case MESSAGE_RUN_DECISION: return &m->run_decision.run;
    case MESSAGE_RUN_COMMIT: return &m->run_commit.run;
    case MESSAGE_AGGREGATE_OFFER: return &m->aggregate_offer.run;
    case MESSAGE_AGGREGATE_PULL: return &m->aggregate_pull.run;
    case MESSAGE_AGGREGATE_PIECE: return &m->aggregate_piece.run;
    case MESSAGE_RUN_RETAIN: return &m->run_retain.run;
    case MESSAGE_RUN_FORGOTTEN: return &m->run_forgotten.run;
    default: return NULL;
    }
}

// A run's decision 0 is its description.
static enum core_err described_run(struct peer *p, const struct core_id *from, const struct message_run_decision *m,
                                   uint64_t now_ms)
{
    const struct job_kind *kind;
    struct core_hash run;
    if (p->halted) return CORE_ERR_OK;
    const enum core_err err = peer_job_begin(p, m->value, false, now_ms);
    if (peer_find(p, &m->run) || err == CORE_ERR_LIMIT || err == CORE_ERR_NO_MEMORY || peer_job_too_new(p, m->value))
        return CORE_ERR_OK;
    // RUN_FORGOTTEN is a promise about one run, so the description must be that run's.
    if (err != CORE_ERR_EXPIRED || peer_description_read(p, m->value, &kind, &run) || !hash_equal(&run, &m->run))
        return CORE_ERR_MALFORMED;
    peer_forgotten_tell(p, from, &run);
    return CORE_ERR_OK;
}

static enum core_err unknown_run(struct peer *p, const struct core_id *from, const struct core_hash *run,
                                 const struct message *m, uint64_t now_ms)
{
    const bool asks = m->type == MESSAGE_RUN_HEAD || m->type == MESSAGE_RUN_VOTE || m->type == MESSAGE_RUN_PROPOSAL;
    if (tombstones_has(&p->tombstones, run)) {
        if (asks) peer_forgotten_tell(p, from, run);
        return CORE_ERR_OK;
    }
    if (m->type == MESSAGE_RUN_DECISION && m->run_decision.height == 0)
        return described_run(p, from, &m->run_decision, now_ms);
    if (m->type != MESSAGE_RUN_HEAD) return CORE_ERR_OK;
    struct message pull = {.type = MESSAGE_RUN_PULL};
    pull.run_pull = (struct message_run_pull){.run = *run, .limit = 1};
    outbox_send(&p->step_outbox, from, &pull);
    return CORE_ERR_OK;
}

enum core_err peer_message(struct peer *p, const struct core_id *from, const struct message *m, uint64_t now_ms,
                           struct outbox *out)
{
    struct outbox *box = peer_step_begin(p, now_ms);
    enum core_err err = CORE_ERR_OK;
    if (!gossip_message(p->gossip, from, m, now_ms, box, &err)) {
        gossip_heard(p->gossip, from, now_ms);
        const struct core_hash *run = run_of(m);
        const bool resting = run && peer_resting_message(p, from, run, m, now_ms);
        struct job *j = run ? peer_find(p, run) : NULL;
        if (j && m->type == MESSAGE_RUN_HEAD && p->options.gossip.ephemeral)
            peer_head_heard(j, from, m->run_head.height);
        if (resting)
            err = CORE_ERR_OK;
        else if (j && m->type == MESSAGE_RUN_FORGOTTEN)
            peer_forgotten_heard(j, from);
        else if (j)
            err = job_message(j, from, m, now_ms, box);
        else if (run)
            err = unknown_run(p, from, run, m, now_ms);
        else
            err = CORE_ERR_UNKNOWN_TYPE;
    }
    if (err && err != CORE_ERR_UNKNOWN_TYPE) p->refused++;
    peer_step_finish(p, now_ms, out);
    return err;
}

void peer_heard(struct peer *p, const struct core_id *other, uint64_t now_ms)
{
    gossip_heard(p->gossip, other, now_ms);
}

void peer_measured(struct peer *p, const struct core_id *other, uint64_t rtt_us, uint64_t now_ms)
{
    gossip_measured(p->gossip, other, rtt_us, now_ms);
}

void peer_tick(struct peer *p, uint64_t now_ms, struct outbox *out)
{
    struct outbox *box = peer_step_begin(p, now_ms);
    if (now_ms >= gossip_next_ms(p->gossip)) gossip_tick(p->gossip, now_ms, box);
    for (uint32_t i = 0; i < p->job_count; i++)
        if (now_ms >= job_next_ms(p->jobs[i])) job_tick(p->jobs[i], now_ms, box);
    const uint32_t class = run_line_class(p->line);
    if (class != p->line_class) gossip_line_set(p->gossip, p->line_class = class, now_ms, box);
    peer_step_finish(p, now_ms, out);
}

uint64_t peer_next_ms(const struct peer *p)
{
    const uint64_t gossip = gossip_next_ms(p->gossip);
    uint64_t next = gossip < p->turns_ms ? gossip : p->turns_ms;
    for (uint32_t i = 0; i < p->job_count; i++) {
        const uint64_t at = job_next_ms(p->jobs[i]);
        if (at < next) next = at;
    }
    return next;
}

enum blob_wanted peer_data(struct peer *p, const struct core_id *from, const struct message_data *m,
                           struct blob_expected *expected, uint64_t now_ms, struct outbox *out)
{
    struct outbox *box = peer_step_begin(p, now_ms);
    gossip_heard(p->gossip, from, now_ms);
    struct job *j = peer_find(p, &m->run);
    *expected = (struct blob_expected){0};
    const enum blob_wanted wanted = j ? job_data(j, from, m, expected, now_ms, box) : BLOB_UNWANTED;
    if (wanted == BLOB_REFUSED) p->refused++;
    peer_step_finish(p, now_ms, out);
    return wanted;
}

void peer_stored(struct peer *p, const struct core_id *from, const struct message_data *m, uint64_t now_ms,
                 struct outbox *out)
{
    struct outbox *box = peer_step_begin(p, now_ms);
    struct job *j = peer_find(p, &m->run);
    if (j) job_stored(j, from, m, now_ms, box);
    peer_step_finish(p, now_ms, out);
}

void peer_work_done(struct peer *p, const struct core_hash *run, const void *result, uint64_t now_ms,
                    struct outbox *out)
{
    struct outbox *box = peer_step_begin(p, now_ms);
    struct job *j = peer_find(p, run);
    if (j) job_work_done(j, result, now_ms, box);
    peer_step_finish(p, now_ms, out);
}

// ---- a full disk ----

void peer_disk_full(struct peer *p, uint64_t now_ms)
{
    p->now_ms = now_ms;
    p->halted = true;
    for (uint32_t i = 0; i < p->job_count; i++) chain_freeze(p->jobs[i]->chain);
}

void peer_persist_failed(struct peer *p, uint32_t kind, struct slice payload, uint64_t now_ms)
{
    peer_disk_full(p, now_ms);
    if (payload.size < CORE_HASH_SIZE + 8) return;
    if (kind == RUN_PERSIST_VOTE) {  // the vote was never sent: withdraw it
        struct reader in = reader_over(payload.data, payload.size);
        struct core_hash run;
        read_bytes(&in, run.bytes, sizeof run.bytes);
        const uint64_t height = read_u64(&in);
        struct job *j = peer_find(p, &run);
        if (j) chain_vote_lost(j->chain, height, (struct slice){payload.data + in.at, payload.size - in.at});
        // A value that this peer decides alone exists nowhere else, so the vote is written before the decision.
        if (!j || height >= chain_height(j->chain)) return;
    }
    if (kind == RUN_PERSIST_EVIDENCE) return;  // other members have it, too
    uint8_t *copy = malloc(payload.size);      // halted jobs write no more, so these are the records of one outbox
    p->failed = realloc(p->failed, (p->failed_count + 1) * sizeof *p->failed);
    check(copy && p->failed);
    memcpy(copy, payload.data, payload.size);
    p->failed[p->failed_count++] = (struct failed_record){kind, {copy, payload.size}};
}

void peer_persist_ok(struct peer *p, uint64_t now_ms, struct outbox *out)
{
    if (!p->halted) return;
    struct outbox *box = peer_step_begin(p, now_ms);
    p->halted = false;
    for (uint32_t i = 0; i < p->failed_count; i++) {
        outbox_persist(box, p->failed[i].kind, p->failed[i].payload);
        free((void *)(uintptr_t)p->failed[i].payload.data);
    }
    p->failed_count = 0;
    for (uint32_t i = 0; i < p->missed_count; i++) {
        (void)peer_job_begin(p, p->missed[i], false, now_ms);
        free((void *)(uintptr_t)p->missed[i].data);
    }
    p->missed_count = 0;
    for (uint32_t i = 0; i < p->job_count; i++) job_thaw(p->jobs[i], now_ms, box);
    peer_step_finish(p, now_ms, out);
}

bool peer_persist_halted(const struct peer *p)
{
    return p->halted;
}

// ---- requests ----

static enum core_err begin_run(struct peer *p, struct slice description, bool mine, uint64_t now_ms, struct outbox *out)
{
    if (p->halted) return CORE_ERR_NO_SPACE;
    peer_step_begin(p, now_ms);
    const enum core_err err = peer_job_begin(p, description, mine, now_ms);
    peer_step_finish(p, now_ms, out);
    return err == CORE_ERR_EXPIRED ? CORE_ERR_EXISTS : err;
}

enum core_err peer_run_start(struct peer *p, struct slice description, uint64_t now_ms, struct outbox *out)
{
    return begin_run(p, description, true, now_ms, out);
}

enum core_err peer_run_join(struct peer *p, struct slice description, uint64_t now_ms, struct outbox *out)
{
    return begin_run(p, description, false, now_ms, out);
}

enum core_err peer_say(struct peer *p, const struct core_hash *run, uint64_t place, uint16_t what, struct slice body,
                       uint64_t now_ms, struct outbox *out, struct core_hash *said)
{
    struct job *j = peer_find(p, run);
    uint8_t bytes[STATEMENT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct statement statement = {.run = *run, .place = place, .what = what, .body = body};
    if (!j) return CORE_ERR_NOT_FOUND;
    if (body.size > STATEMENT_BODY) return CORE_ERR_TOO_LARGE;
    if (p->halted) return CORE_ERR_NO_SPACE;
    statement_encode(&w, &statement, &p->key);
    check(!w.overflowed);
    const enum core_err err = statement_read((struct slice){bytes, w.size}, &statement);
    check(!err);
    *said = hash_bytes(bytes, w.size);
    struct outbox *box = peer_step_begin(p, now_ms);
    job_statement_heard(j, &statement, now_ms, box);
    peer_step_finish(p, now_ms, out);
    return CORE_ERR_OK;
}

enum core_err peer_run_command(struct peer *p, const struct core_hash *run, enum run_command_kind kind, uint64_t now_ms,
                               struct outbox *out)
{
    struct job *j = peer_find(p, run);
    if (!j) return CORE_ERR_NOT_FOUND;
    const enum run_state state = job_status(j).state;
    if (!job_obeys(j, &p->key.id, kind)) return CORE_ERR_REFUSED;
    if (job_ended(j) || (kind == RUN_PAUSE && state == RUN_PAUSED) || (kind == RUN_RESUME && state == RUN_RUNNING))
        return CORE_ERR_REFUSED;
    struct outbox *box = peer_step_begin(p, now_ms);
    struct run_command command = {.run = *run, .height = chain_height(j->chain), .kind = kind};
    uint8_t bytes[RUN_COMMAND_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    run_command_encode(&w, &command, &p->key);
    check(!w.overflowed);
    outbox_cast(box, TOPIC_RUN_COMMAND, (struct slice){bytes, w.size});
    job_command_heard(j, &command, now_ms, box);
    peer_step_finish(p, now_ms, out);
    return CORE_ERR_OK;
}

void peer_leave(struct peer *p, uint64_t now_ms, struct outbox *out)
{
    struct outbox *box = peer_step_begin(p, now_ms);
    p->leaving = true;
    for (uint32_t i = 0; i < p->job_count; i++) job_leave(p->jobs[i], now_ms, box);
    peer_step_finish(p, now_ms, out);
}

void peer_rests_set(struct peer *p, enum job_rests rests, uint64_t gives_until_ms, uint64_t now_ms, struct outbox *out)
{
    struct outbox *box = peer_step_begin(p, now_ms);
    p->shared.rests = rests;
    p->shared.gives_until_ms = gives_until_ms;
    for (uint32_t i = 0; i < p->job_count; i++) job_rested(p->jobs[i], now_ms, box);
    peer_step_finish(p, now_ms, out);
}

bool peer_left(const struct peer *p)
{
    for (uint32_t i = 0; i < p->job_count; i++) {
        const struct job *j = p->jobs[i];
        if (job_member(j) && !job_ended(j) && chain_members(j->chain) > 1) return false;
    }
    return true;
}

void peer_goodbye(struct peer *p, uint64_t now_ms, struct outbox *out)
{
    gossip_leave(p->gossip, now_ms, peer_step_begin(p, now_ms));
    peer_step_finish(p, now_ms, out);
}

void peer_availability_set(struct peer *p, const struct job_availability *availability, uint64_t now_ms,
                           struct outbox *out)
{
    struct outbox *box = peer_step_begin(p, now_ms);
    p->shared.availability = *availability;
    gossip_stopped_set(p->gossip, availability->leaving_soon, now_ms, box);
    for (uint32_t i = 0; i < p->job_count; i++) job_turn(p->jobs[i], now_ms, box);
    peer_step_finish(p, now_ms, out);
}

bool peer_may_go(const struct peer *p)
{
    for (uint32_t i = 0; i < p->job_count; i++) {
        const struct job *j = p->jobs[i];
        if (j->started && j->kind->holds && j->kind->holds(j->own)) return false;
    }
    return true;
}

bool peer_recalls(const struct peer *p)
{
    for (uint32_t i = 0; i < p->job_count; i++)
        if (chain_recalling(p->jobs[i]->chain)) return true;
    return false;
}

enum core_err peer_addresses_set(struct peer *p, struct slice addresses, uint64_t now_ms, struct outbox *out)
{
    enum core_err err = gossip_addresses_set(p->gossip, addresses, now_ms, peer_step_begin(p, now_ms));
    peer_step_finish(p, now_ms, out);
    return err;
}

void peer_dormant_set(struct peer *p, bool dormant, uint64_t now_ms, struct outbox *out)
{
    gossip_dormant_set(p->gossip, dormant, now_ms, peer_step_begin(p, now_ms));
    peer_step_finish(p, now_ms, out);
}

void peer_hidden_set(struct peer *p, bool hidden, uint64_t now_ms, struct outbox *out)
{
    gossip_hidden_set(p->gossip, hidden, now_ms, peer_step_begin(p, now_ms));
    struct gossip_member self;
    p->shared.dialable = gossip_member_find(p->gossip, &p->key.id, &self) && self.dialable;
    peer_step_finish(p, now_ms, out);
}

enum core_err peer_certificate_set(struct peer *p, struct slice name, struct slice certificate, uint64_t now_ms,
                                   struct outbox *out)
{
    enum core_err err = gossip_certificate_set(p->gossip, name, certificate, now_ms, peer_step_begin(p, now_ms));
    peer_step_finish(p, now_ms, out);
    return err;
}

void peer_other_release(struct peer *p, const struct core_id *other, bool is_newer, uint64_t now_ms, struct outbox *out)
{
    gossip_other_release(p->gossip, other, is_newer, now_ms, peer_step_begin(p, now_ms));
    peer_step_finish(p, now_ms, out);
}

void peer_recheck(struct peer *p, uint64_t now_ms, struct outbox *out)
{
    gossip_recheck(p->gossip, now_ms, peer_step_begin(p, now_ms));
    peer_step_finish(p, now_ms, out);
}

uint32_t peer_members_forget(struct peer *p, const struct core_id *ids, uint32_t count, uint64_t now_ms,
                             struct outbox *out)
{
    check(count <= PEER_FORGET_MAX);
    const uint32_t forgotten = gossip_forget(p->gossip, ids, count, now_ms, peer_step_begin(p, now_ms));
    peer_step_finish(p, now_ms, out);
    return forgotten;
}

enum core_err peer_cast(struct peer *p, enum cast_topic topic, struct slice payload, uint64_t now_ms,
                        struct outbox *out)
{
    if (!peer_has_topic(p, topic)) return CORE_ERR_REFUSED;
    enum core_err err = gossip_cast(p->gossip, topic, payload, now_ms, peer_step_begin(p, now_ms));
    peer_step_finish(p, now_ms, out);
    return err;
}
