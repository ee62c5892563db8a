// A run of very many rounds: what it takes in memory doesn't grow, old rounds are still told, and a restart reads no
// more of the journal than after a short one. 3,000 rounds; a million with MYCEL_FULL=1.
#include "unit/llm/jobs/train/lone_peer.h"
#include "llm/jobs/train/model_spec.h"
#include "runs/train/cut.h"

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ELEMENTS = 256, TENSORS = 2, RECORDS = 2048, JOBS = 16, GROWS_BYTES = 100000 };

struct rig {
    struct core_key key;
    struct peer *peer;
    struct outbox out;
    uint64_t now_ms;
    struct {  // what a restart reads: the description, then from the last base on
        uint32_t kind;
        struct slice payload;
    } journal[RECORDS];
    uint32_t records, most;
    FILE *old, *places;  // every decision, and where each begins
    uint64_t decisions;
    uint8_t read[1 << 17];
    struct asked_work jobs[JOBS];
    uint32_t job_count;
    struct core_hash params;  // the last that were durable
    uint64_t params_round;
    struct core_hash run;
    uint64_t told, first_told;  // decisions that were sent
};

static bool old_decision(void *context, const struct core_hash *run, uint64_t height, struct slice *value,
                         struct slice *certificate)
{
    struct rig *rig = context;
    uint64_t place[2];
    assert_true(hash_equal(run, &rig->run) && height <= rig->decisions);
    assert_int_equal(fseek(rig->places, (long)((height - 1) * sizeof *place), SEEK_SET), 0);
    place[1] = 0;
    const size_t got = fread(place, sizeof *place, 2, rig->places);
    assert_true(got > 0);
    assert_int_equal(fseek(rig->old, (long)place[0], SEEK_SET), 0);
    const size_t size = fread(rig->read, 1, sizeof rig->read, rig->old);
    struct reader in = reader_over(rig->read, size);
    assert_int_equal(read_u64(&in), height);
    *value = read_slice(&in, LEDGER_VALUE_LIMIT);
    *certificate = read_slice(&in, LEDGER_CERTIFICATE_LIMIT);
    return !in.failed;
}

static void open_peer(struct rig *rig)
{
    struct peer_options options = lone_peer(&rig->key);
    options.decision = old_decision;
    options.context = rig;
    assert_int_equal(peer_open(&rig->peer, &options, rig->now_ms), CORE_ERR_OK);
}

static void forget_records(struct rig *rig, uint32_t from)
{
    for (uint32_t i = from; i < rig->records; i++) free((void *)(uintptr_t)rig->journal[i].payload.data);
    rig->records = from;
}

static void persist(struct rig *rig, uint32_t kind, struct slice payload)
{
    if (kind == RUN_PERSIST_DECISION) {
        assert_int_equal(fseek(rig->old, 0, SEEK_END), 0);
        assert_int_equal(fseek(rig->places, 0, SEEK_END), 0);
        const uint64_t place = (uint64_t)ftell(rig->old);
        assert_int_equal(fwrite(&place, sizeof place, 1, rig->places), 1);
        assert_int_equal(fwrite(payload.data + CORE_HASH_SIZE, payload.size - CORE_HASH_SIZE, 1, rig->old), 1);
        rig->decisions++;
    }
    if (kind == RUN_PERSIST_BASE) forget_records(rig, 1);
    assert_true(rig->records < RECORDS);
    uint8_t *copy = malloc(payload.size);
    memcpy(copy, payload.data, payload.size);
    rig->journal[rig->records].kind = kind;
    rig->journal[rig->records++].payload = (struct slice){copy, payload.size};
    if (rig->records > rig->most) rig->most = rig->records;
}

static void perform(struct rig *rig)
{
    uint64_t stored = 0;
    for (size_t i = 0; i < rig->out.count; i++) {
        const struct effect *e = &rig->out.effects[i];
        if (e->kind == EFFECT_PERSIST) {
            persist(rig, e->kind_of, e->payload);
            if (e->kind_of == RUN_PERSIST_BASE) stored = rig->decisions;
        } else if (e->kind == EFFECT_WORK && e->kind_of != WORK_DROP) {
            assert_true(rig->job_count < JOBS);
            rig->jobs[rig->job_count].kind = e->kind_of;
            memcpy(rig->jobs[rig->job_count++].bytes, e->payload.data, e->payload.size);
        } else if (e->kind == EFFECT_SEND && e->message.type == MESSAGE_RUN_DECISION) {
            if (rig->told++ == 0) rig->first_told = e->message.run_decision.height;
        }
    }
    outbox_reset(&rig->out);
    if (stored) peer_decisions_stored(rig->peer, &rig->run, stored);
}

static void do_job(struct rig *rig, const struct asked_work *job)
{
    const struct work_result result = made_up_result(job);
    if (job->kind == WORK_APPLY) {
        rig->params_round = result.round + 1;
        rig->params = result.apply.params_hash;
    }
    peer_work_done(rig->peer, &result.run, &result, rig->now_ms, &rig->out);
    perform(rig);
}

static struct run_status status_of(const struct rig *rig)
{
    struct run_status s;
    assert_true(peer_run_find(rig->peer, &rig->run, &s));
    return s;
}

static void pass_rounds(struct rig *rig, uint64_t until)
{
    while (status_of(rig).head->round < until) {
        for (uint32_t left = rig->job_count; left > 0; left--) {
            const struct asked_work job = rig->jobs[0];
            memmove(&rig->jobs[0], &rig->jobs[1], --rig->job_count * sizeof job);
            do_job(rig, &job);
        }
        if (rig->job_count) continue;
        const uint64_t next = peer_next_ms(rig->peer);
        rig->now_ms = next > rig->now_ms ? next : rig->now_ms + 1;
        peer_tick(rig->peer, rig->now_ms, &rig->out);
        perform(rig);
    }
}

static void start_run(struct rig *rig, uint32_t rounds)
{
    uint8_t bytes[RUN_SPEC_LIMIT];
    struct run_spec s = {.created_ms = 1, .seed = 1, .rounds = rounds, .audit_rate = 0};
    *spec_model(&s) = *config_preset("small");
    s.hyper = hyper_defaults();
    s.params = params_of(0);
    s.elements = ELEMENTS;
    s.tensors = TENSORS;
    s.member_count = 1;
    s.members[0] = (struct run_member){.id = rig->key.id, .weight = 1, .dialable = true, .fresh = true};
    struct writer w = writer_over(bytes, sizeof bytes);
    run_spec_encode(&w, &s, &rig->key, &rig->run);
    assert_int_equal(peer_run_start(rig->peer, (struct slice){bytes, w.size}, rig->now_ms, &rig->out), CORE_ERR_OK);
    perform(rig);
}

// Any round's manifest is read, and whoever comes back after long is sent what it asks for.
static void tells_old_rounds(struct rig *rig, uint64_t rounds)
{
    const struct core_id other = {{9}};
    struct manifest m;
    uint64_t cut;
    for (uint64_t round = 0; round <= rounds; round += rounds / 100) {
        assert_true(peer_run_manifest(rig->peer, &rig->run, round, &m, &cut));
        const struct core_hash params = params_of(round);
        assert_true(m.round == round && hash_equal(&m.params, &params) && (round == 0 || cut > 0));
    }
    const struct message pull = {.type = MESSAGE_RUN_PULL,
                                 .run_pull = {.run = rig->run, .from_height = 7, .limit = 16}};
    rig->told = 0;
    assert_int_equal(peer_message(rig->peer, &other, &pull, rig->now_ms, &rig->out), CORE_ERR_OK);
    perform(rig);
    assert_true(rig->told == 16 && rig->first_told == 7);
}

static void comes_back(struct rig *rig)
{
    const struct core_hash head = status_of(rig).head_hash;
    const uint64_t height = status_of(rig).height;
    peer_close(rig->peer);
    rig->job_count = 0;
    open_peer(rig);
    for (uint32_t i = 0; i < rig->records; i++)
        assert_int_equal(peer_restore(rig->peer, rig->journal[i].kind, rig->journal[i].payload, rig->now_ms),
                         CORE_ERR_OK);
    peer_restore_params(rig->peer, &rig->run, rig->params_round, &rig->params, false);
    peer_restore_dataset(rig->peer, &rig->run);
    const struct run_status s = status_of(rig);
    assert_true(hash_equal(&s.head_hash, &head));
    assert_int_equal(s.height, height);
    peer_start(rig->peer, rig->now_ms, &rig->out);
    perform(rig);
}

static void a_long_run_takes_no_more_than_a_short_one(void **state)
{
    const uint32_t rounds = getenv("MYCEL_FULL") ? 1000000 : 3000;
    static struct rig rig;
    const uint8_t seed[CORE_SEED_SIZE] = {1};
    rig = (struct rig){.key = sign_key_from_seed(seed), .now_ms = 1000, .old = tmpfile(), .places = tmpfile()};
    assert_true(rig.old && rig.places);
    assert_int_equal(outbox_open(&rig.out, PEER_OUTBOX_EFFECTS, PEER_OUTBOX_BYTES), CORE_ERR_OK);
    open_peer(&rig);
    peer_start(rig.peer, rig.now_ms, &rig.out);
    perform(&rig);
    start_run(&rig, rounds + 1000);
    pass_rounds(&rig, rounds / 10);
    const size_t early = mallinfo2().uordblks;
    pass_rounds(&rig, rounds);
    const size_t late = mallinfo2().uordblks;
    assert_true(late < early + GROWS_BYTES);
    tells_old_rounds(&rig, rounds);
    for (int i = 0; i < 3; i++) {
        comes_back(&rig);
        tells_old_rounds(&rig, rounds);
        pass_rounds(&rig, rounds + 100 * (uint32_t)(i + 1));
    }
    peer_close(rig.peer);
    outbox_close(&rig.out);
    forget_records(&rig, 0);
    fclose(rig.old);
    fclose(rig.places);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_run_takes_no_more_than_a_short_one),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
