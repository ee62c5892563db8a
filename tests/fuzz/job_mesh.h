// Mesh of a few members that run one job, for fuzzers of the kinds of jobs. Left alone, they bring the job to its end.
// The input is a list of faults, each after so many deliveries: a message is lost or comes twice, a member seems gone,
// time passes, or the sender lies in one field of a message, or in a statement. So each parser meets false bytes in
// each state of a real run, and no check may trip.
#ifndef TESTS_FUZZ_JOB_MESH_H
#define TESTS_FUZZ_JOB_MESH_H

#include <stdlib.h>

#include "core/check.h"
#include "fuzz/any_signature.h"
#include "fuzz/false_messages.h"
#include "runs/job.h"

enum { MEMBERS = 4, LETTERS = 2048, DELIVERIES = 600, IDLE_TICKS = 200 };

struct member {
    struct core_key key;
    struct job_options options;
    struct job_counts counts;
    uint64_t line;
    struct job *job;
    bool gone;
};

// An effect on its way to member `to`: a message, a broadcast, or that member's own work.
struct letter {
    struct member *from, *to;
    struct effect effect;
};

static struct {
    struct member members[MEMBERS];
    struct letter letters[LETTERS];
    uint32_t first, count;
    struct outbox out;
    struct arena copies;  // of the letters' bytes
    uint64_t now_ms;
} mesh;

// The fuzzer defines these. `driver_work` answers by mesh_reply; `driver_look` comes after each delivery, and returns
// whether the job has nothing more to do.
static void driver_work(struct member *m, uint32_t kind, struct slice payload);
static bool driver_look(struct member *m);

static uint32_t mesh_index(const struct member *m)
{
    return (uint32_t)(m - mesh.members);
}

static struct member *mesh_member(const struct core_id *id)
{
    for (struct member *m = mesh.members; m < mesh.members + MEMBERS; m++)
        if (id_equal(&m->key.id, id)) return m;
    return NULL;
}

static enum gossip_state mesh_state_of(void *context, const struct core_id *id)
{
    const struct member *m = mesh_member(id);
    return m == context || (m && !m->gone) ? GOSSIP_ALIVE : GOSSIP_DEAD;
}

// Two sites of two members.
static void mesh_place_of(void *context, uint64_t *site, int32_t at[TREE_AXES])
{
    *site = 1 + mesh_index(context) / 2;
    memset(at, 0, TREE_AXES * sizeof *at);
}

static uint32_t mesh_alive_members(void *context, struct core_id *ids, uint32_t max)
{
    (void)context;
    for (uint32_t i = 0; i < MEMBERS && i < max; i++) ids[i] = mesh.members[i].key.id;
    return MEMBERS < max ? MEMBERS : max;
}

static void mesh_post(struct member *from, struct member *to, const struct effect *e)
{
    struct letter l = {from, to, *e};
    uint8_t *payload = arena_alloc(&mesh.copies, e->payload.size + 1);
    if (!to || !payload || mesh.count == LETTERS) return;
    if (e->payload.size) l.effect.payload.data = memcpy(payload, e->payload.data, e->payload.size);
    if (e->kind == EFFECT_SEND && !message_copy(&mesh.copies, &l.effect.message, &e->message)) return;
    mesh.letters[(mesh.first + mesh.count++) % LETTERS] = l;
}

// Posts the effects of the member's last event.
static void mesh_collect(struct member *from)
{
    for (const struct effect *e = mesh.out.effects; e < mesh.out.effects + mesh.out.count; e++) {
        if (e->kind == EFFECT_SEND) mesh_post(from, mesh_member(&e->to), e);
        if (e->kind == EFFECT_WORK) mesh_post(from, from, e);
        for (uint32_t i = 0; i < MEMBERS && e->kind == EFFECT_CAST && e->kind_of == TOPIC_STATEMENT; i++)
            if (&mesh.members[i] != from) mesh_post(from, &mesh.members[i], e);
    }
    outbox_reset(&mesh.out);
}

static inline void mesh_reply(struct member *m, const void *result)
{
    job_work_done(m->job, result, mesh.now_ms, &mesh.out);
    mesh_collect(m);
}

// `lies` NULL: it arrives as it was sent.
static void mesh_deliver(struct letter l, struct reader *lies)
{
    struct message *m = &l.effect.message;
    const struct core_id *from = &l.from->key.id;
    const void *spoilt = NULL;
    struct statement statement;
    struct blob_expected expected;
    if (l.effect.kind == EFFECT_WORK) {
        driver_work(l.to, l.effect.kind_of, l.effect.payload);
    } else if (l.effect.kind == EFFECT_CAST) {
        const enum core_err err = statement_read(l.effect.payload, &statement);
        check(!err);
        if (lies) statement.what = (uint16_t)input_number(lies, statement.what);
        if (lies) statement.place = input_number(lies, statement.place);
        if (lies) spoilt = (statement.body = mesh_spoilt(lies, statement.body, STATEMENT_BODY)).data;
        // A queue keeps a statement's bytes, so they must tell the same lie.
        uint8_t bytes[STATEMENT_LIMIT];
        struct writer w = writer_over(bytes, sizeof bytes);
        if (lies) statement_encode(&w, &statement, &mesh_member(&statement.author)->key);
        if (lies) statement.bytes = (struct slice){bytes, w.size};
        job_statement_heard(l.to->job, &statement, mesh.now_ms, &mesh.out);
    } else {
        if (lies) spoilt = mesh_lie(lies, m);
        if (m->type != MESSAGE_DATA)
            (void)!job_message(l.to->job, from, m, mesh.now_ms, &mesh.out);
        else if (job_data(l.to->job, from, &m->data, &expected, mesh.now_ms, &mesh.out) == BLOB_WANTED)
            job_stored(l.to->job, from, &m->data, mesh.now_ms, &mesh.out);
    }
    mesh_collect(l.to);
    free((void *)(uintptr_t)spoilt);
}

// Goes on to the next timer, or by `least_ms`.
static void mesh_tick(uint64_t least_ms)
{
    uint64_t next_ms = mesh.now_ms + 5000;
    for (struct member *m = mesh.members; m < mesh.members + MEMBERS; m++)
        if (job_next_ms(m->job) < next_ms) next_ms = job_next_ms(m->job);
    mesh.now_ms = next_ms > mesh.now_ms + least_ms ? next_ms : mesh.now_ms + least_ms;
    for (struct member *m = mesh.members; m < mesh.members + MEMBERS; m++) {
        if (job_next_ms(m->job) <= mesh.now_ms) job_tick(m->job, mesh.now_ms, &mesh.out);
        mesh_collect(m);
    }
}

static void mesh_fault(struct reader *in, struct letter l)
{
    const uint8_t how = read_u8(in) % 8;
    if (how == 1) mesh_tick(read_u8(in) * UINT64_C(500));
    if (how == 2) l.from->gone = !l.from->gone;
    for (struct member *m = mesh.members; how == 2 && m < mesh.members + MEMBERS; m++) {
        job_members_changed(m->job, mesh.now_ms, &mesh.out);
        mesh_collect(m);
    }
    if (l.effect.kind == EFFECT_WORK) {  // a member's own driver is honest
        mesh_deliver(l, NULL);
        return;
    }
    if (how == 3 || how == 4) mesh_post(l.from, l.to, &l.effect);  // once more, later
    if (how == 5) l.to = &mesh.members[(mesh_index(l.to) + 1 + read_u8(in) % (MEMBERS - 1)) % MEMBERS];
    if (how && l.to != l.from) mesh_deliver(l, how >= 4 ? in : NULL);
}

// Call it first: a description needs the members' keys.
static void mesh_prepare(void)
{
    if (mesh.out.effects) return;
    if (sign_start() || outbox_open(&mesh.out, 1024, 4 << 20) || arena_open(&mesh.copies, 16 << 20)) abort();
    for (uint8_t i = 0; i < MEMBERS; i++) mesh.members[i].key = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){i});
}

static void mesh_open(const struct job_kind *kind, const struct core_hash *run, struct slice description)
{
    mesh.first = mesh.count = 0;
    mesh.now_ms = 1000;
    arena_reset(&mesh.copies);
    for (struct member *m = mesh.members; m < mesh.members + MEMBERS; m++) {
        *m = (struct member){.key = m->key};
        m->options = (struct job_options){.key = &m->key,
                                          .host = {{(uint8_t)(1 + mesh_index(m))}},
                                          .line = &m->line,
                                          .dialable = true,
                                          .resend_ms = 500,
                                          .head_ms = 5000,
                                          .bytes_per_ms = 10000,
                                          .seed = 1 + mesh_index(m),
                                          .state_of = mesh_state_of,
                                          .place_of = mesh_place_of,
                                          .alive_members = mesh_alive_members,
                                          .context = m,
                                          .counts = &m->counts};
        if (job_open(&m->job, kind, &m->options, run, description, mesh.now_ms)) abort();
    }
    for (struct member *m = mesh.members; m < mesh.members + MEMBERS; m++) {
        job_start(m->job, m == mesh.members ? CHAIN_MADE : CHAIN_HEARD, mesh.now_ms, &mesh.out);
        mesh_collect(m);
    }
}

// The first member has made the job. True: it has come to its end at all members.
static bool mesh_run(const struct job_kind *kind, const struct core_hash *run, struct slice description,
                     struct reader *in)
{
    uint32_t ended = 0, ticks = 0, until_fault = read_u8(in);
    mesh_open(kind, run, description);
    for (uint32_t turn = 0; turn < DELIVERIES && ticks < IDLE_TICKS && ended + 1 < 1u << MEMBERS; turn++) {
        for (; !mesh.count && ticks < IDLE_TICKS; ticks++) mesh_tick(1);
        if (!mesh.count) break;
        const struct letter l = mesh.letters[mesh.first++ % LETTERS];
        mesh.count--;
        if (!in->failed && in->at < in->size && !until_fault--) {
            mesh_fault(in, l);
            until_fault = read_u8(in);
        } else {
            mesh_deliver(l, NULL);
        }
        ended |= (uint32_t)driver_look(l.to) << mesh_index(l.to);
    }
    for (struct member *m = mesh.members; m < mesh.members + MEMBERS; m++) job_close(m->job);
    return ended + 1 == 1u << MEMBERS;
}

#endif
