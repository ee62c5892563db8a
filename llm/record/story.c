#include "llm/record/story.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/json_values.h"
#include "llm/hip/device.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/record/decided.h"
#include "llm/record/wrong_work_json.h"
#include "runs/train/program/program_fields.h"

struct person {
    struct core_id id;
    uint64_t units, tokens, first, last;  // rounds
};

enum { REVISIONS_MAX = 256 };  // that a story lists

struct telling {
    json_t *revisions;
    const struct record *record;
    struct history history;
    struct cut cut;           // the last one with commits
    struct core_hash params;  // parameters that the present round started from
    struct person *people;
    uint32_t people_count;
    json_t *rounds;
    json_t *wrong;     // units and audits that a quorum found wrong
    json_t *withheld;  // units whose residual a quorum didn't get
    struct taint taint;
    uint64_t first_found;  // the first round whose parameters contain a unit that was found wrong; 0: none
};

const char *record_run_lacks(const struct run_spec *spec)
{
    enum hip_profile profile;
    if (run_is_program(spec)) return "a script's units are signed, not checked";
    if (hash_is_zero(&spec->dataset)) return "it was trained on private data";
    if (!hip_profile_of(&spec->kernel_spec, &profile))
        return "it uses a numerics profile that this mycel doesn't support";
    return hip_profile_replays(profile) ? NULL : "its bits depend on the device that computed it";
}

const char *record_unit_lacks(const struct record *r, const struct run_spec *spec, const struct core_hash *params,
                              const struct commit *commit)
{
    const char *lacks = record_run_lacks(spec);
    if (lacks) return lacks;
    if (run_spec_carries(spec) && !commit->fresh) return "it began with its trainer's own state, which isn't here";
    if (!record_has(r, params)) return "the parameters that it started from aren't here";
    if (!record_has(r, &spec->dataset)) return "the data aren't here";
    if (spec->has_base && !record_has(r, &spec->base)) return "the model that it trains isn't here";
    return NULL;
}

// ---- members ----

static json_t *name_json(const struct record *r, const struct core_id *id)
{
    char name[CHARTER_NAME_MAX + 1];
    return record_name(r, id, name) ? json_string(name) : json_null();
}

static void count_unit(struct telling *t, const struct commit *c)
{
    struct person *p = t->people;
    uint32_t i = 0;
    while (i < t->people_count && !id_equal(&p[i].id, &c->trainer)) i++;
    if (i == t->people_count) {
        p = realloc(p, (i + 1) * sizeof *p);
        check(p);
        t->people = p;
        p[t->people_count++] = (struct person){.id = c->trainer, .first = c->round + 1};
    }
    p[i].units++;
    p[i].tokens += c->tokens;
    p[i].last = c->round + 1;
}

static json_t *people_json(const struct telling *t)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < t->people_count; i++) {
        const struct person *p = &t->people[i];
        json_array_append_new(list, json_pack("{s:o, s:o, s:I, s:I, s:I, s:I}", "id", json_id(&p->id), "name",
                                              name_json(t->record, &p->id), "units", (json_int_t)p->units, "tokens",
                                              (json_int_t)p->tokens, "first_round", (json_int_t)p->first, "last_round",
                                              (json_int_t)p->last));
    }
    return list;
}

// ---- rounds ----

// Called after each cut. `before`: number of members found wrong in its round before that.
static void tell_found(struct telling *t, uint32_t before)
{
    const struct audits *a = &t->history.audits;
    for (uint32_t i = before; i < a->found_count; i++) {
        const struct audited_round *of = audits_round_of(a, &a->found_units[i]);
        const uint32_t trainer = a->found_units[i].slot;
        const bool unit = audits_found_trainer(a, i);
        json_array_append_new(t->wrong,
                              json_pack("{s:s, s:I, s:i, s:o, s:o, s:I}", "what", unit ? "unit" : "audit", "round",
                                        (json_int_t)of->round + 1, "slot", (int)trainer, "id", json_id(&a->found[i]),
                                        "name", name_json(t->record, &a->found[i]), "found", (json_int_t)a->round + 1));
        if (unit && (!t->first_found || of->round < t->first_found)) t->first_found = of->round + 1;
    }
}

static void tell_withheld(struct telling *t)
{
    const struct audits *a = &t->history.audits;
    const json_int_t round = (json_int_t)audits_round_of(a, &a->withheld_unit)->round + 1;
    json_array_append_new(t->withheld,
                          json_pack("{s:I, s:i, s:o, s:o}", "round", round, "slot", (int)a->withheld_unit.slot, "id",
                                    json_id(&a->withholder), "name", name_json(t->record, &a->withholder)));
}

// The audits in the closed round: auditor, trainer and audited round. Call it after its last manifest was entered.
static json_t *audits_json(const struct telling *t)
{
    const struct audits *a = &t->history.audits;
    json_t *list = json_array();
    for (uint32_t slot = 0; slot < RUN_MEMBERS_MAX; slot++)
        if (a->rate && a->reports.auditors >> slot & 1)
            json_array_append_new(
                list, json_pack("{s:i, s:i, s:I}", "slot", (int)slot, "unit", (int)a->reports.units[slot].slot, "round",
                                (json_int_t)(t->history.head.round - 1 - a->reports.units[slot].late)));
    return list;
}

// Marks the parameters that contain wrong work, by the run's own rules.
static void mark_tainted(struct telling *t)
{
    const uint64_t first = t->history.spec.judged_by_voters ? t->taint.first.round : t->first_found;
    size_t i;
    json_t *round;
    json_array_foreach(t->rounds, i, round)
    {
        const uint64_t number = (uint64_t)json_integer_value(json_object_get(round, "round"));
        json_object_set_new(round, "from_wrong", json_boolean(first && number >= first));
    }
}

// Drops the oldest rounds, since all rounds of a very long run would take too much memory.
static void forget_oldest(struct telling *t)
{
    const size_t newest = t->record->newest, count = json_array_size(t->rounds);
    if (newest == 0 || count < 2 * newest) return;
    json_t *kept = json_array();
    for (size_t i = count - newest; i < count; i++) json_array_append(kept, json_array_get(t->rounds, i));
    json_decref(t->rounds);
    t->rounds = kept;
}

// Notes the first unit of each revision of a script.
static void note_revision(struct telling *t, const struct commit *c)
{
    const uint32_t number = run_is_program(&t->history.spec) ? commit_revision(c) : 0;
    if (!number) return;
    for (size_t i = json_array_size(t->revisions); i--;)
        if (json_integer_value(json_object_get(json_array_get(t->revisions, i), "number")) == number) return;
    if (json_array_size(t->revisions) == REVISIONS_MAX) return;
    json_array_append_new(t->revisions, json_pack("{s:I, s:I}", "number", (json_int_t)number, "round",
                                                  (json_int_t)t->history.head.round));
}

static void tell_round(struct telling *t)
{
    const struct manifest *m = &t->history.head;
    json_t *units = json_array();
    for (uint32_t i = 0; i < t->cut.count; i++) {
        struct commit c;
        const enum core_err err = commit_read(t->cut.commits[i], &c);
        check(!err);  // history_next has checked it
        if (t->history.audits.rate && commit_is_audit(&c)) continue;
        if (!run_is_program(&t->history.spec) || commit_rows(&c)) count_unit(t, &c);
        note_revision(t, &c);
        const char *lacks = record_unit_lacks(t->record, &t->history.spec, &t->params, &c);
        json_array_append_new(units, json_pack("{s:i, s:o, s:o, s:I, s:o, s:o, s:b, s:s?}", "slot", (int)c.slot, "id",
                                               json_id(&c.trainer), "name", name_json(t->record, &c.trainer), "tokens",
                                               (json_int_t)c.tokens, "loss", json_number(c.loss), "update",
                                               json_hash(&c.update_root), "replays", !lacks, "lacks", lacks));
    }
    json_array_append_new(t->rounds, json_pack("{s:I, s:I, s:o, s:o, s:f, s:o, s:o}", "round", (json_int_t)m->round,
                                               "height", (json_int_t)m->height, "params", json_hash(&m->params), "loss",
                                               json_number(m->loss), "elapsed_s", (double)m->elapsed_ms / 1000, "units",
                                               units, "audits", audits_json(t)));
    forget_oldest(t);
}

static enum core_err tell_entries(struct telling *t, char why[RECORD_WHY_SIZE])
{
    const struct record *r = t->record;
    struct history *h = &t->history;
    enum core_err err = r->count ? history_begin(h, r->values[0]) : CORE_ERR_VERIFY_FAILED;
    if (err) {
        snprintf(why, RECORD_WHY_SIZE, "entry 0: %s", r->count ? h->why : "it is missing");
        return CORE_ERR_VERIFY_FAILED;
    }
    for (uint32_t height = 1; height < r->count; height++) {
        const uint64_t round = h->head.round;
        const uint32_t found = h->audits.found_count;
        const bool withheld = h->audits.withheld;
        t->params = h->head.params;
        err = history_next(h, r->values[height], r->certificates[height]);
        if (err) {
            snprintf(why, RECORD_WHY_SIZE, "height %u: %s", height, h->why);
            return err;
        }
        if (h->head.round != round) {
            tell_round(t);
            taint_enter(&t->taint, &h->audits);
        }
        if (value_kind_of(r->values[height]) != VALUE_CUT) continue;
        taint_cut(&t->taint, &h->audits);
        tell_found(t, found);
        if (h->audits.withheld && !withheld) tell_withheld(t);
        if (cut_decode(r->values[height], &t->cut)) return CORE_ERR_VERIFY_FAILED;
    }
    mark_tainted(t);
    return CORE_ERR_OK;
}

// The latest round before the wrong work whose parameters are in the record.
static uint64_t find_clean_round(const struct telling *t)
{
    const struct record *r = t->record;
    struct manifest m;
    for (uint32_t height = r->count - 1; height > 0; height--) {
        const struct slice value = r->values[height];
        if (value_kind_of(value) != VALUE_MANIFEST || value_round_of(value) >= t->taint.first.round) continue;
        if (!manifest_decode(value, &m) && record_has(r, &m.params)) return m.round;
    }
    return record_has(r, &t->history.spec.params) ? 0 : WRONG_WORK_NO_ROUND;
}

static json_t *wrong_work_json(const struct telling *t)
{
    const struct wrong_work *w = &t->taint.first;
    char name[CHARTER_NAME_MAX + 1];
    if (!w->round) return json_null();
    if (!record_name(t->record, &w->trainer, name)) hex_encode(name, w->trainer.bytes, 4);
    return wrong_work_describe(&t->history.run, w, name, find_clean_round(t), "in this record");
}

json_t *record_claims_json(const struct run_claims *c)
{
    const char *source = c->source[0] ? c->source : NULL, *licence = c->licence[0] ? c->licence : NULL,
               *brought_by = c->brought_by[0] ? c->brought_by : NULL;
    return json_pack("{s:s?, s:s?, s:s?}", "source", source, "licence", licence, "brought_by", brought_by);
}

static json_t *whole_story(const struct telling *t)
{
    const struct record *r = t->record;
    const struct run_spec *s = &t->history.spec;
    const struct manifest *m = &t->history.head;
    enum hip_profile profile;
    char name[RECORD_LOG_NAME];
    record_log_name(&t->history.run, name);
    const bool known = hip_profile_of(&s->kernel_spec, &profile);
    json_t *o =
        json_pack("{s:o, s:s, s:s, s:I, s:I, s:s, s:I, s:I}", "run", json_hash(&t->history.run), "name", s->name, "log",
                  name, "entries", (json_int_t)r->count, "height", (json_int_t)r->count - 1, "state",
                  run_state_name(m->state), "round", (json_int_t)m->round, "rounds", (json_int_t)manifest_rounds(m, s));
    json_object_set_new(o, "mesh", json_hash(&r->charter.id));
    json_object_set_new(o, "mesh_name", json_string(r->charter.name));
    json_object_set_new(o, "made", json_time(s->created_ms / 1000));
    json_object_set_new(o, "maker",
                        json_pack("{s:o, s:o}", "id", json_id(&s->creator), "name", name_json(r, &s->creator)));
    json_object_set_new(o, "signer",
                        json_pack("{s:o, s:o}", "id", json_id(&r->signer), "name", name_json(r, &r->signer)));
    json_object_set_new(o, "model", json_string(spec_model(s)->name));
    json_object_set_new(o, "base", s->has_base ? json_hash(&s->base) : json_null());
    json_object_set_new(o, "dataset", hash_is_zero(&s->dataset) ? json_null() : json_hash(&s->dataset));
    if (run_is_program(s)) json_object_set_new(o, "program", json_pack("{s:I}", "rows", (json_int_t)s->program.rows));
    json_object_set_new(o, "claims", record_claims_json(&s->claims));
    json_object_set_new(o, "profile", known ? json_string(hip_profile_name(profile)) : json_null());
    json_object_set_new(o, "fault_model", json_string(s->fault_model == LEDGER_TRUSTED ? "trusted" : "byzantine"));
    json_object_set_new(o, "params", json_hash(&m->params));
    json_object_set_new(o, "tokens", json_integer((json_int_t)m->tokens));
    json_object_set_new(o, "loss", manifest_has_loss(m, s) ? json_number(m->loss) : json_null());
    json_object_set_new(o, "val_loss", m->val_round ? json_number(m->val_loss) : json_null());
    json_object_set_new(o, "elapsed_s", json_real((double)m->elapsed_ms / 1000));
    json_object_set_new(o, "members", people_json(t));
    json_object_set_new(o, "certificates", json_integer(r->member_count));
    json_object_set_new(o, "objects", json_integer(r->object_count));
    json_object_set_new(o, "audits", json_real((double)s->audit_rate / RUN_AUDIT_UNIT));
    if (json_array_size(t->revisions)) json_object_set(o, "revisions", t->revisions);
    json_object_set(o, "wrong", t->wrong);
    json_object_set(o, "withheld", t->withheld);
    json_object_set_new(o, "wrong_work", wrong_work_json(t));
    json_object_set_new(o, "judged_by_voters", json_boolean(s->judged_by_voters));
    json_object_set(o, "history", t->rounds);
    return o;
}

enum core_err record_tell(const struct record *r, json_t **story, char why[RECORD_WHY_SIZE])
{
    *story = NULL;
    struct telling *t = calloc(1, sizeof *t);
    if (!t) return CORE_ERR_NO_MEMORY;
    t->record = r;
    t->rounds = json_array();
    t->revisions = json_array();
    t->wrong = json_array();
    t->withheld = json_array();
    json_t *council = NULL;
    enum core_err err = tell_entries(t, why);
    if (!err) err = record_decided_tell(r, &t->history.spec, &t->history.run, &council, why);
    if (!err) *story = whole_story(t);
    if (!err) json_object_set(*story, "council", council);
    json_decref(council);
    json_decref(t->rounds);
    json_decref(t->revisions);
    json_decref(t->wrong);
    json_decref(t->withheld);
    taint_close(&t->taint);
    free(t->people);
    free(t);
    return err;
}

// ---- one unit ----

// Finds the manifest that opened the round (`start` has that of round 0 already), and the last cut before the one that
// closed it.
static bool find_round(const struct record *r, uint64_t round, struct manifest *start, struct cut *cut)
{
    struct manifest m;
    bool found = false;
    for (uint32_t height = 1; height < r->count; height++) {
        const struct slice value = r->values[height];
        if (value_kind_of(value) == VALUE_CUT) {
            if (value_round_of(value) + 1 == round) found = !cut_decode(value, cut) && cut->count > 0;
        } else if (value_round_of(value) == round) {
            return found;
        } else if (value_round_of(value) + 1 == round && !manifest_decode(value, &m)) {
            *start = m;
        }
    }
    return false;
}

enum core_err record_unit_find(const struct record *r, uint64_t round, int slot, struct record_unit *unit)
{
    struct core_hash run;
    struct cut *cut = malloc(sizeof *cut);
    enum core_err err = cut ? run_spec_decode(r->values[0], &unit->spec, &run) : CORE_ERR_NO_MEMORY;
    if (!err) {
        manifest_genesis(&unit->manifest, &unit->spec, &run);
        unit->tensor_count = 0;
        err = CORE_ERR_NOT_FOUND;
        const uint32_t count = find_round(r, round, &unit->manifest, cut) ? cut->count : 0;
        for (uint32_t i = 0; i < count && err; i++) {
            if (commit_read(cut->commits[i], &unit->commit) || commit_is_audit(&unit->commit)) continue;
            unit->signed_commit = cut->commits[i];
            const bool wanted = slot >= 0 ? unit->commit.slot == (uint32_t)slot
                                          : !record_unit_lacks(r, &unit->spec, &unit->manifest.params, &unit->commit);
            if (wanted) err = CORE_ERR_OK;
        }
    }
    free(cut);
    return err;
}
