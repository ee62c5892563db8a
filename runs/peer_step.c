// One step of a peer: the inner state machines handle each other's effects until only those for the caller are left.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/peer_parts.h"

enum core_err peer_job_begin(struct peer *p, struct slice bytes, bool mine, uint64_t now_ms)
{
    struct job *j;
    const enum chain_origin how = mine ? CHAIN_MADE : CHAIN_HEARD;
    const enum core_err err = peer_job_add(p, bytes, how, now_ms, &j);
    if (err) return err;
    uint8_t *record = malloc(CORE_HASH_SIZE + bytes.size);
    check(record);
    memcpy(record, j->run.bytes, CORE_HASH_SIZE);
    memcpy(record + CORE_HASH_SIZE, bytes.data, bytes.size);
    outbox_persist(&p->step_outbox, RUN_PERSIST_SPEC, (struct slice){record, CORE_HASH_SIZE + bytes.size});
    free(record);
    if (mine) outbox_cast(&p->step_outbox, description_level(bytes) ? TOPIC_JOB : TOPIC_RUN, bytes);
    peer_jobs_queue(p, now_ms);  // before the run starts, since a queued run starts held
    job_start(j, how, now_ms, &p->step_outbox);
    return CORE_ERR_OK;
}

void peer_job_heard(struct peer *p, struct slice bytes, uint64_t now_ms)
{
    if (!p->halted) {
        (void)peer_job_begin(p, bytes, false, now_ms);
        return;
    }
    // Nobody may mention the run again for long.
    uint8_t *copy = p->missed_count < PEER_MISSED ? malloc(bytes.size) : NULL;
    if (!copy) return;
    memcpy(copy, bytes.data, bytes.size);
    p->missed[p->missed_count++] = (struct slice){copy, bytes.size};
}

// A member made a statement about a job that this peer doesn't know: asks it for the description.
static void ask_for(struct peer *p, const struct core_id *author, const struct core_hash *run, uint64_t now_ms)
{
    if (now_ms < p->asked_ms || peer_resting_find(p, run) || tombstones_has(&p->tombstones, run)) return;
    p->asked_ms = now_ms + PEER_ASK_MS;
    struct message pull = {.type = MESSAGE_RUN_PULL};
    pull.run_pull = (struct message_run_pull){.run = *run, .limit = 1};
    outbox_send(&p->step_outbox, author, &pull);
}

// Handles a broadcast for this module whose payload has passed the checks.
static void heard(struct peer *p, const struct effect *e, uint64_t now_ms, struct outbox *out)
{
    struct job *j;
    struct core_hash run;
    struct run_enter enter;
    struct run_command command;
    struct statement statement;
    switch (e->kind_of) {
    case TOPIC_RUN:
    case TOPIC_JOB: peer_job_heard(p, e->payload, now_ms); break;
    case TOPIC_COMMIT:
        if (!peer_cast_read(p, e->payload, false, &run) && (j = peer_find(p, &run)))
            job_cast_heard(j, e->payload, now_ms, &p->step_outbox);
        break;
    case TOPIC_EVIDENCE:
        if (!peer_evidence_read(p, e->payload, &run) && (j = peer_find(p, &run)))
            chain_evidence_heard(j->chain, e->payload, &p->step_outbox);
        break;
    case TOPIC_STATEMENT:
        if (statement_read(e->payload, &statement)) break;
        if ((j = peer_find(p, &statement.run)))
            job_statement_heard(j, &statement, now_ms, &p->step_outbox);
        else
            ask_for(p, &statement.author, &statement.run, now_ms);
        break;
    case TOPIC_ENTER:
        if (!run_enter_decode(e->payload, &enter) && (j = peer_find(p, &enter.run)))
            run_requests_enter_heard(&j->requests, &enter, now_ms);
        break;
    case TOPIC_RUN_COMMAND:
        if (!run_command_decode(e->payload, &command) && (j = peer_find(p, &command.run)))
            job_command_heard(j, &command, now_ms, &p->step_outbox);
        break;
    default: outbox_deliver(out, &e->to, e->kind_of, e->payload);
    }
}

static void forward(const struct effect *e, struct outbox *out)
{
    switch (e->kind) {
    case EFFECT_SEND: outbox_send(out, &e->to, &e->message); break;
    case EFFECT_DIAL: outbox_dial(out, &e->to, e->payload); break;
    case EFFECT_HANGUP: outbox_hangup(out, &e->to); break;
    case EFFECT_MEMBER: outbox_member(out, &e->to); break;
    case EFFECT_PERSIST: outbox_persist(out, e->kind_of, e->payload); break;
    case EFFECT_WORK: outbox_work(out, e->kind_of, e->payload.data, e->payload.size); break;
    case EFFECT_KEEP: outbox_keep(out, (const struct keep_request *)(const void *)e->payload.data); break;
    case EFFECT_CAST:
    case EFFECT_DELIVER: break;
    }
}

bool peer_has_topic(const struct peer *p, uint32_t topic)
{
    _Static_assert(TOPIC_COUNT <= 32, "a bit for each topic");
    return !p->options.topics || (topic < TOPIC_COUNT && p->options.topics >> topic & 1);
}

void peer_step_finish(struct peer *p, uint64_t now_ms, struct outbox *out)
{
    if (p->step_outbox.count == 0 && p->active_count > 1 && p->started)
        peer_jobs_queue(p, now_ms);  // a run may need its turn
    // the count grows during this loop
    for (size_t i = 0; i < p->step_outbox.count; i++) {
        const struct effect *e = &p->step_outbox.effects[i];
        if (e->kind == EFFECT_CAST) {
            const bool is_sent = peer_has_topic(p, e->kind_of);
            enum core_err err =
                is_sent ? gossip_cast(p->gossip, e->kind_of, e->payload, now_ms, &p->step_outbox) : CORE_ERR_OK;
            check(!err);
        } else if (e->kind == EFFECT_DELIVER) {
            heard(p, e, now_ms, out);
        } else {
            p->step += e->kind == EFFECT_MEMBER;
            if (e->kind == EFFECT_MEMBER)
                for (uint32_t k = 0; k < p->job_count; k++) job_members_changed(p->jobs[k], now_ms, &p->step_outbox);
            forward(e, out);
        }
        if (i + 1 == p->step_outbox.count && p->job_count > 0 && p->started) peer_jobs_queue(p, now_ms);
    }
    out->dropped += p->step_outbox.dropped;
    p->step_outbox.dropped = 0;
    outbox_reset(&p->step_outbox);
}

struct outbox *peer_step_begin(struct peer *p, uint64_t now_ms)
{
    p->now_ms = now_ms;
    p->step++;
    check(p->step_outbox.count == 0);
    return &p->step_outbox;
}
