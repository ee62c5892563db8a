// A public run of a tiny model with four stewards and four guests, made here with their keys by the pure rules, for the
// tests and the fuzzer of its record. Each round has the stewards' unit, and one of the guests if all four delivered.
#ifndef TESTS_UNIT_LLM_RECORD_MADE_PUBLIC_H
#define TESTS_UNIT_LLM_RECORD_MADE_PUBLIC_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/hip/device.h"
#include "llm/model/outer.h"
#include "llm/record/public_reader.h"
#include "llm/record/public_unit.h"
#include "runs/ledger/record/write.h"
#include "runs/train/update/compress.h"
#include "unit/llm/model/tiny_bytes.h"
#include "unit/llm/record/tiny_public.h"

enum { MADE_STEWARDS = 4, MADE_KEYS = 5, MADE_GUESTS = 4, MADE_ROUNDS = 8, MADE_ENTRIES = 4 * MADE_ROUNDS + 2 };

// A fault that the stewards sign.
enum made_flaw {
    MADE_SOUND,
    MADE_UNSIGNED_SEAL,
    MADE_OTHER_STATE,
    MADE_OTHER_HONEST,
    MADE_OTHER_MODEL,
    MADE_OTHER_SUM,  // the step leaves a counted update out, and counts another twice
    MADE_TWO_VOTES,
    MADE_STRANGERS_VOTE,
    MADE_STRANGERS_REPORT,
};

// Sets of guests have a bit for each.
struct made_plan {
    uint32_t cheat, withhold, are_away;
    bool opens_late;  // the seal that was withheld last
    uint64_t judges;  // the stewards replay the guests' unit of this round, from 1 on; 0: none
    struct public_motion motion;
    enum made_flaw flaw;
};

struct made {
    struct core_key keys[MADE_KEYS], guests[MADE_GUESTS];  // the last of `keys` is no founder's
    struct public_spec spec;
    struct core_hash run;
    struct record record;
    struct record_member signer;
    struct slice values[MADE_ENTRIES], certificates[MADE_ENTRIES];
    uint8_t history[REPLACEMENT_MAX];
    struct made_object {
        struct core_hash root;
        struct slice bytes;
    } objects[3 * MADE_ROUNDS];
    uint32_t object_count;
    struct public_manifest manifests[MADE_ROUNDS + 1];
    float *weights[MADE_ROUNDS + 1];          // parameters, then momentum
    struct public_result right[MADE_ROUNDS];  // of each round's last unit
    uint64_t round;
    struct public_state state;
    struct public_opening withheld;
    uint8_t text[4096];
    struct dataset data;
    struct hip_device *device;
    struct trainer *trainer;
};

static inline void made_ok(enum core_err err)
{
    if (err) fprintf(stderr, "%s\n", core_error_name(err));
    check(!err);
}

static inline struct slice made_copy(const void *bytes, size_t size)
{
    uint8_t *copy = malloc(size + 1);
    check(copy);
    return (struct slice){size ? memcpy(copy, bytes, size) : copy, size};
}

static inline struct core_hash made_keep(struct made *m, const void *bytes, size_t size)
{
    struct made_object *o = &m->objects[m->object_count++];
    o->bytes = made_copy(bytes, size);
    made_ok(record_object_root(o->bytes, &o->root));
    return o->root;
}

static inline const struct core_key *made_key(const struct made *m, const struct core_id *id)
{
    const struct core_key *key = m->keys;
    while (!id_equal(&key->id, id)) key++;
    return key;
}

static inline struct card made_card(const struct made *m, uint32_t i)
{
    static const char *const names[MADE_KEYS] = {"anna", "ben", "cleo", "dan", "eve"};
    const struct address_list addresses = {.count = 1, .items = {{.host = "steward.example", .port = 1}}};
    struct card card;
    made_ok(card_make(&m->keys[i], "commons", names[i], &addresses, &card));
    return card;
}

static inline void made_decide(struct made *m, const struct writer *value, enum made_flaw flaw)
{
    const struct public_stewards *stewards = &m->manifests[m->round].stewards;
    const uint32_t height = m->record.count++;
    uint8_t bytes[LEDGER_CERTIFICATE_LIMIT];
    struct core_sig signatures[LEDGER_MEMBERS_MAX];
    for (uint32_t i = 0; i < MADE_STEWARDS; i++) {
        struct ledger_vote v = {.run = m->run, .height = height, .step = LEDGER_PRECOMMIT, .valid_round = -1};
        v.value = hash_bytes(value->data, value->size);
        ledger_vote_sign(&v, flaw == MADE_STRANGERS_VOTE && !i ? &m->guests[0] : made_key(m, &stewards->ids[i]));
        signatures[i] = v.signature;
    }
    struct writer w = writer_over(bytes, sizeof bytes);
    ledger_certificate_write(&w, LEDGER_PRECOMMIT, 0, flaw == MADE_TWO_VOTES ? 3 : 7, signatures);
    m->values[height] = made_copy(value->data, value->size);
    m->certificates[height] = made_copy(bytes, w.size);
}

static inline void made_decide_manifest(struct made *m, const struct public_manifest *manifest, enum made_flaw flaw)
{
    uint8_t bytes[PUBLIC_MANIFEST_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    public_manifest_encode(&w, manifest);
    made_decide(m, &w, flaw);
}

// Three stewards sign the same report.
static inline void made_decide_reports(struct made *m, struct public_report report, enum made_flaw flaw,
                                       struct public_reports *reports)
{
    uint8_t each[3][PUBLIC_REPORT_LIMIT], bytes[PUBLIC_REPORTS_LIMIT];
    report.run = m->run;
    report.rules = m->spec.rules;
    report.height = m->record.count;
    for (reports->count = 0; reports->count < 3; reports->count++) {
        const uint32_t i = reports->count;
        struct writer w = writer_over(each[i], PUBLIC_REPORT_LIMIT);
        const struct core_key *key = made_key(m, &m->manifests[m->round].stewards.ids[i]);
        public_report_encode(&w, &report, flaw == MADE_STRANGERS_REPORT && i == 1 ? &m->guests[0] : key);
        report.bytes = (struct slice){each[i], w.size};
        reports->items[i] = report;
    }
    struct writer w = writer_over(bytes, sizeof bytes);
    public_reports_encode(&w, reports);
    reports->hash = hash_bytes(bytes, w.size);
    made_decide(m, &w, MADE_SOUND);
}

static inline void made_describe(struct made *m, const char *name, uint32_t rounds)
{
    struct run_spec *t = &m->spec.training;
    m->spec = tiny_public(&tiny);
    t->hyper.carry_state = false;
    t->hyper.residual_decay = 0;
    t->rounds = rounds;
    t->created_ms = 1234567890123;
    t->deadline_ms = 1000;
    t->val_windows = t->member_count = 1;
    t->members[0] = (struct run_member){.id = m->keys[0].id, .fresh = true};
    t->kernel_spec = hip_spec_hash(HIP_PROFILE_REPRO_FP32);
    snprintf(t->name, sizeof t->name, "%s", name);
    snprintf(t->claims.source, sizeof t->claims.source, "%s", name);
    compress_first_exponents(t->tensors, &t->hyper, 60, t->exponents);
    m->weights[0] = calloc(2 * t->elements, sizeof(float));
    tensors_init(&tiny, 3, m->weights[0]);
    t->params = tensors_hash(&tiny, m->weights[0], NULL);
    t->outer = outer_hash(&tiny, t->hyper.outer_momentum, m->weights[0] + t->elements);
    for (size_t i = 0; i < sizeof m->text; i++) m->text[i] = (uint8_t)("a public run "[i % 13] + i % 3);
    m->data = data_split(m->text, sizeof m->text);
    struct core_hash parts[2];
    made_ok(record_object_root((struct slice){m->data.train, m->data.train_size}, &parts[0]));
    made_ok(record_object_root((struct slice){m->data.held_out, m->data.held_out_size}, &parts[1]));
    t->dataset = hash_merkle_root(parts, 2);
    m->spec.mesh = m->record.charter.id;
    m->spec.honest = MADE_GUESTS;
    m->spec.copies = 2;
    public_spec_plan_waits(&m->spec);
    for (; m->spec.stewards.count < MADE_STEWARDS; m->spec.stewards.count++)
        m->spec.stewards.ids[m->spec.stewards.count] = m->keys[m->spec.stewards.count].id;
}

// Change `spec` before made_start, if you wish.
static inline struct made *made_open(const char *name, uint32_t rounds)
{
    struct made *m = calloc(1, sizeof *m);
    struct card cards[MADE_STEWARDS];
    uint8_t bytes[CERTIFICATE_MAX];
    char why[CONFIG_WHY_SIZE];
    size_t size;
    check(m);
    made_ok(sign_start());
    for (uint8_t i = 0; i < MADE_KEYS; i++) m->keys[i] = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){1, i});
    for (uint8_t i = 0; i < MADE_GUESTS; i++) m->guests[i] = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){2, i});
    for (uint32_t i = 0; i < MADE_STEWARDS; i++) cards[i] = made_card(m, i);
    m->record = (struct record){.values = m->values, .certificates = m->certificates, .members = &m->signer};
    made_ok(charter_create_public(cards, MADE_STEWARDS, &m->record.charter));
    made_ok(certificate_issue_own(&m->record.charter, &m->keys[1], "ben", true, 2000, bytes, &size));
    m->signer = (struct record_member){m->keys[1].id, made_copy(bytes, size)};
    m->record.member_count = 1;
    m->record.signer = m->signer.id;
    made_describe(m, name, rounds);
    made_ok(hip_device_open("cpu", &(struct hip_options){.threads = 1}, &m->device));
    made_ok(trainer_open(&m->trainer, m->device, &tiny, NULL, HIP_PROFILE_REPRO_FP32, 0, why));
    trainer_set_profile(m->trainer, HIP_PROFILE_REPRO_FP32);
    return m;
}

static inline void made_start(struct made *m)
{
    uint8_t bytes[DESCRIPTION_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    public_stewards_sort(&m->spec.stewards);
    public_spec_encode(&w, &m->spec, &m->keys[0], &m->run);
    m->values[m->record.count++] = made_copy(bytes, w.size);
    public_manifest_first(&m->manifests[0], &m->spec, &m->run);
    made_decide_manifest(m, &m->manifests[0], MADE_SOUND);
}

static inline void made_close(struct made *m)
{
    for (uint32_t i = 0; i < MADE_ENTRIES; i++) {
        free((void *)(uintptr_t)m->values[i].data);
        free((void *)(uintptr_t)m->certificates[i].data);
    }
    for (uint32_t i = 0; i < m->object_count; i++) free((void *)(uintptr_t)m->objects[i].bytes.data);
    for (uint32_t i = 0; i <= MADE_ROUNDS; i++) free(m->weights[i]);
    free((void *)(uintptr_t)m->signer.certificate.data);
    public_state_free(&m->state);
    trainer_close(m->trainer);
    hip_device_close(m->device);
    free(m);
}

// The founders sign that the last key replaces the first.
static inline void made_sign_replacement(struct made *m)
{
    uint8_t bytes[CARD_MAX];
    struct roster roster;
    struct core_sig signatures[MADE_STEWARDS];
    const struct card card = made_card(m, MADE_KEYS - 1);
    const struct replacement r = {1, m->keys[0].id, {bytes, card_encode(&card, bytes)}};
    made_ok(roster_build(&roster, &m->record.charter, (struct slice){0}));
    for (uint32_t i = 0; i < MADE_STEWARDS; i++)
        signatures[i] = replacement_sign(&r, &m->record.charter.id, made_key(m, &roster.stewards[i].id));
    struct writer w = writer_over(m->history, sizeof m->history);
    const bool is_written = replacement_write(&w, &r, &m->record.charter.id, &roster, 15, signatures);
    check(is_written);
    m->record.replacements = (struct slice){m->history, w.size};
}

// ---- a round ----

static inline struct public_result made_train(struct made *m, uint32_t number, bool cheats, int8_t *update)
{
    const struct public_unit unit = {.spec = &m->spec,
                                     .model = &m->manifests[m->round].model,
                                     .rounds = public_rounds(&m->spec, &m->manifests[m->round]),
                                     .round = m->round,
                                     .unit = number,
                                     .params = m->weights[m->round],
                                     .data = &m->data,
                                     .update = update};
    const struct inner_steps steps = public_unit_steps(&unit);
    struct train_result trained;
    made_ok(inner_steps_by(&steps, m->trainer, NULL, NULL, &trained));
    if (cheats) update[0] = (int8_t)!update[0];
    return public_unit_result(&unit, &trained);
}

static inline void made_decide_list(struct made *m, struct public_round *round, const struct public_list *list)
{
    uint8_t bytes[4096];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct public_reports reports;
    const struct public_list lists[] = {*list, *list, *list};
    public_list_encode(&w, list);
    made_decide_reports(m, (struct public_report){.list = made_keep(m, bytes, w.size)}, MADE_SOUND, &reports);
    made_ok(
        (list->phase == PUBLIC_SEALS ? public_round_take_seals : public_round_take_openings)(round, &reports, lists));
}

static inline int made_by_guest(const void *a, const void *b)
{
    return id_compare(a, b);  // a seal begins with its guest
}

static inline void made_exchange(struct made *m, const struct made_plan *plan, struct public_round *round,
                                 const struct public_result *wrong)
{
    struct public_seal seals[MADE_GUESTS];
    struct public_opening openings[MADE_GUESTS + 1];
    struct public_list sealed = {PUBLIC_SEALS, .seals = seals}, opened = {PUBLIC_OPENINGS, .openings = openings};
    if (plan->opens_late) openings[opened.count++] = m->withheld;
    for (uint32_t i = 0; i < MADE_GUESTS && round->opener->units; i++) {
        if (plan->are_away >> i & 1) continue;
        const struct public_opening opening = {m->guests[i].id, m->round, hash_bytes(&i, sizeof i),
                                               round->opener->units - 1,
                                               plan->cheat >> i & 1 ? *wrong : m->right[m->round]};
        struct public_seal *seal = &seals[sealed.count++];
        *seal = (struct public_seal){.commitment = public_commitment(&m->run, &opening), .name = "guest", .block = i};
        public_seal_sign(seal, &m->run, m->round + (plan->flaw == MADE_UNSIGNED_SEAL && i == 2), &m->guests[i]);
        *(plan->withhold >> i & 1 ? &m->withheld : &openings[opened.count++]) = opening;
    }
    qsort(seals, sealed.count, sizeof *seals, made_by_guest);
    qsort(openings, opened.count, sizeof *openings, public_opening_compare);
    made_decide_list(m, round, &sealed);
    made_decide_list(m, round, &opened);
}

static inline void made_step(struct made *m, struct public_manifest *next, int8_t *const updates[2],
                             enum made_flaw flaw)
{
    const struct run_spec *t = &m->spec.training;
    struct public_model model = m->manifests[m->round].model;
    struct public_sum sum;
    const size_t size = public_step_size(t);
    uint8_t *step = malloc(size);
    made_ok(public_sum_open(&sum, t));
    for (uint32_t unit = 0; unit < 2; unit++)
        if (next->counted >> unit & 1) made_ok(public_sum_add(&sum, updates[flaw == MADE_OTHER_SUM ? 0 : unit]));
    public_step_make(&sum, step);
    float *weights = m->weights[next->round];
    made_ok(public_step_apply(t, (struct slice){step, size}, &model, weights, weights + t->elements, NULL));
    if (flaw == MADE_OTHER_MODEL) model.exponents[0]--;
    const struct core_hash root = made_keep(m, step, size);
    public_manifest_set_step(next, &root, &model, 0);
    public_sum_close(&sum);
    free(step);
}

static inline bool made_manifest_at(void *context, uint64_t round, struct public_manifest *out)
{
    *out = ((struct made *)context)->manifests[round];
    return true;
}

static inline void made_round(struct made *m, struct made_plan plan)
{
    const size_t elements = m->spec.training.elements;
    const struct public_manifest *opener = &m->manifests[m->round];
    struct public_manifest *next = &m->manifests[m->round + 1];
    struct public_round round = {
        .spec = &m->spec, .opener = opener, .state = &m->state, .history = {made_manifest_at, m}};
    struct public_report cut = {.held = 2, .time_ms = opener->time_ms + 1000, .motion = plan.motion};
    struct public_reports reports;
    struct public_result wrong = {0};
    int8_t *const updates[2] = {calloc(elements, 1), calloc(elements, 1)};
    if (plan.judges)
        cut.results[cut.result_count++] = (struct public_verdict){plan.judges - 1, 1, m->right[plan.judges - 1]};
    for (uint32_t unit = 0; unit < opener->units; unit++) {
        m->right[m->round] = made_train(m, unit, false, updates[unit]);
        if (!unit) cut.results[cut.result_count++] = (struct public_verdict){m->round, 0, m->right[m->round]};
    }
    if (plan.cheat) wrong = made_train(m, 1, true, updates[1]);
    made_exchange(m, &plan, &round, &wrong);
    made_decide_reports(m, cut, plan.flaw, &reports);
    made_ok(public_round_take_cut(&round, &reports, next));
    public_round_free(&round);
    const float *from = m->weights[next->back_round == PUBLIC_NO_ROUND ? m->round : next->back_round];
    m->weights[next->round] = (float *)(uintptr_t)made_copy(from, 2 * elements * sizeof *from).data;
    if (public_manifest_steps(next)) made_step(m, next, updates, plan.flaw);
    uint8_t state[8192];
    struct writer w = writer_over(state, sizeof state);
    public_state_encode(&w, &m->state);
    made_ok(record_object_root((struct slice){state, w.size - (plan.flaw == MADE_OTHER_STATE)}, &next->state));
    next->honest += plan.flaw == MADE_OTHER_HONEST;
    made_decide_manifest(m, next, plan.flaw);
    m->round++;
    free(updates[0]);
    free(updates[1]);
}

// Two guests cheat alike in round 2, and a third proves it in round 3. So the model has rounds 1, 4 and 5.
static inline struct made *made_with_cheats(const char *name)
{
    struct made *m = made_open(name, 3);
    made_start(m);
    made_round(m, (struct made_plan){0});
    made_round(m, (struct made_plan){.cheat = 3, .withhold = 4, .are_away = 8});
    made_round(m, (struct made_plan){.are_away = 15, .opens_late = true, .judges = 2});
    made_round(m, (struct made_plan){.are_away = 3});
    made_round(m, (struct made_plan){.are_away = 3});
    return m;
}

#endif
