// Credits for training: units of work, according to decided cuts and manifests.
//
// A run's note (node/runs/credits.h): bool: the run has audits, and then slice the manifest of that height,
// audits_write's bytes, 6 x 64 u64 operations by round and slot, and taint_write's bytes if voters judge; u64 round.
// Little-endian.
#include "llm/node/train/credits.h"

#include <stdlib.h>

#include "core/check.h"
#include "core/wide.h"
#include "llm/jobs/train/model_spec.h"
#include "runs/train/taint.h"
#include "llm/model/tensors.h"

// Results of the run's audits, as in the run itself.
struct audit_counts {
    struct manifest head;
    struct audits audits;
    struct taint taint;
    uint64_t units[AUDIT_LATE + 2][RUN_MEMBERS_MAX];  // operations, by round and slot
};

struct counting {
    struct credits *credits;
    struct core_id maker;
    enum credit_kind kind;
    bool audits;                   // some commits are audits
    struct audit_counts *looks;    // NULL: the run has no audits
    bool paced;                    // faster trainers have larger units, and their commits weigh more
    unsigned __int128 operations;  // operations of all steps, for each token that a step reads
    uint64_t weight;               // tokens of a step, if all units have the same size
    uint32_t steps;                // steps of a round, if a trainer may take fewer; 0: all trainers take all
    bool rounds_vary;              // in their steps, so an audit counts as much as the audited unit
    uint64_t round;
    uint32_t count;  // number of trainers in the last cut
    struct core_id workers[RUN_MEMBERS_MAX];
    enum credit_kind kinds[RUN_MEMBERS_MAX];
    uint64_t units[RUN_MEMBERS_MAX];  // number of operations
};

// Operations for each token that a step reads. A matrix's weight takes part in 2 operations for each token in the
// forward pass, and in 4 in the backward pass; a frozen weight in 2 of those.
static unsigned __int128 unit_operations(const struct run_spec *spec)
{
    const struct model_config *m = spec_model(spec);
    uint64_t frozen = 0;
    for (int p = 0; p < PROJECTIONS && m->adapter.rank; p++) {
        uint32_t rows, columns;
        config_projection(m, (enum projection)p, &rows, &columns);
        frozen += (uint64_t)rows * columns * m->layers;
    }
    if (m->adapter.rank) frozen += (uint64_t)m->vocab * m->width;
    const uint64_t a_token = 6 * tensors_parameters(m) + 4 * frozen;
    return (unsigned __int128)a_token * spec->hyper.inner_steps;
}

// Adds a member's units and their operations. Both wrap around, so their negatives subtract.
static void count_units(struct counting *r, const struct core_id *id, enum credit_kind kind, uint64_t units,
                        uint64_t operations)
{
    struct credit *worker = credits_of(r->credits, id);
    const bool own = id_equal(id, &r->maker);
    if (kind != CREDIT_SCRIPTS) worker->units += units;
    *(own ? &worker->own[kind] : &worker->gave[kind]) += operations;
    if (!own) credits_of(r->credits, &r->maker)->took[kind] += operations;
}

// Removes the credit of convicted members' unconfirmed units.
static void revoke_unconfirmed(struct counting *r)
{
    struct taint *t = &r->looks->taint;
    taint_cut(t, &r->looks->audits);
    for (struct taint_account *account = t->accounts; account < t->accounts + t->count; account++) {
        if (!account->convicted || !account->units) continue;
        count_units(r, &account->trainer, r->kind, 0 - account->units, 0 - account->worth);
        account->units = account->worth = 0;
    }
}

// Applies the verdicts of this cut. Where voters don't judge, only the unit that was found wrong loses its credit.
static void look_back(struct counting *r, const struct cut *cut)
{
    struct audits *a = &r->looks->audits;
    const uint32_t found = a->found_count;
    if (cut->round != r->looks->head.round) return;
    (void)audits_cut(a, &r->looks->head, cut);
    if (a->by_voters && a->found_count) revoke_unconfirmed(r);
    for (uint32_t i = found; i < a->found_count && !a->by_voters; i++) {
        if (!audits_found_trainer(a, i)) continue;
        const struct audit_unit *unit = &a->found_units[i];
        const uint64_t operations = r->looks->units[audits_round_of(a, unit)->round % (AUDIT_LATE + 2)][unit->slot];
        count_units(r, &a->found[i], r->kind, UINT64_MAX, 0 - operations);
    }
}

static void read_cut(struct counting *r, struct slice value)
{
    struct cut *cut = malloc(sizeof *cut);
    struct commit commit;
    check(cut);
    r->count = 0;
    const bool sound = !cut_decode(value, cut);
    if (sound && r->looks) look_back(r, cut);
    for (uint32_t i = 0; sound && i < cut->count; i++) {
        if (commit_read(cut->commits[i], &commit)) continue;
        const bool audit = r->audits && commit_is_audit(&commit);
        const uint64_t weight = r->paced ? commit.weight : r->weight;
        unsigned __int128 operations = r->operations * weight;
        if (r->steps && !audit) operations = wide_divide(operations, r->steps) * commit_steps(&commit);
        uint64_t unit = (uint64_t)wide_divide(operations, CREDIT_OPERATIONS);
        if (r->kind == CREDIT_SCRIPTS) unit = commit.tokens;
        struct audit_unit of;
        if (audit && r->rounds_vary && commit_audited(&commit, &of))
            unit = r->looks->units[(cut->round - 1 - of.late) % (AUDIT_LATE + 2)][of.slot];
        if (r->looks && !audit) r->looks->units[cut->round % (AUDIT_LATE + 2)][commit.slot] = unit;
        if (audit && hash_is_zero(&commit.update_root)) continue;  // the auditor skipped the audit
        r->units[r->count] = unit;
        r->kinds[r->count] = audit ? CREDIT_AUDITS : r->kind;
        r->workers[r->count++] = commit.trainer;
    }
    free(cut);
}

static enum core_err close_round(struct counting *r, struct slice manifest)
{
    for (uint32_t i = 0; i < r->count; i++) count_units(r, &r->workers[i], r->kinds[i], 1, r->units[i]);
    r->count = 0;
    if (!r->looks) return CORE_ERR_OK;
    const enum core_err err = manifest_decode(manifest, &r->looks->head);
    if (err) return err;
    audits_enter(&r->looks->audits, &r->looks->head);
    if (r->looks->audits.by_voters) taint_enter(&r->looks->taint, &r->looks->audits);
    return CORE_ERR_OK;
}

static void *open(struct slice description, struct credits *to, enum core_err *err)
{
    struct counting *r = calloc(1, sizeof *r);
    check(r);
    r->credits = to;
    struct core_hash run;
    struct run_spec *spec = malloc(sizeof *spec);
    *err = spec ? run_spec_decode(description, spec, &run) : CORE_ERR_NO_MEMORY;
    if (!*err) {
        r->maker = spec->creator;
        r->kind = run_spec_frozen(spec) ? CREDIT_ADAPTERS : CREDIT_TRAINING;
        if (run_is_program(spec)) r->kind = CREDIT_SCRIPTS;
        r->rounds_vary = spec->steps_most > 0;
        r->paced = spec->windows_most > 0;
        r->operations = unit_operations(spec);
        r->weight = run_spec_weight(spec);
        r->steps = spec->hurries || spec->epochs.count ? spec->hyper.inner_steps : 0;
    }
    if (!*err && spec->audit_rate) {
        r->audits = true;
        r->looks = calloc(1, sizeof *r->looks);
        check(r->looks);
        r->looks->taint.worth = r->looks->units;
        audits_open(&r->looks->audits, spec);
        manifest_genesis(&r->looks->head, spec, &run);
        audits_enter(&r->looks->audits, &r->looks->head);
    }
    free(spec);
    return r;
}

static void shut(void *own)
{
    struct counting *r = own;
    if (r->looks) taint_close(&r->looks->taint);
    free(r->looks);
    free(r);
}

static bool decided(void *own, struct slice value, enum core_err *err)
{
    struct counting *r = own;
    if (value_kind_of(value) == VALUE_CUT) read_cut(r, value);
    if (value_kind_of(value) != VALUE_MANIFEST) return false;
    if (value_round_of(value) <= r->round) {  // it may change the votes
        if (r->looks) *err = manifest_decode(value, &r->looks->head);
        return false;
    }
    r->round = value_round_of(value);
    *err = close_round(r, value);
    return true;
}

// ---- notes about long runs ----

// Writes the note at the begin of the round that `manifest` opened.
static void note(const void *own, struct slice manifest, struct writer *w)
{
    const struct counting *r = own;
    write_u8(w, r->looks != NULL);
    if (r->looks) {
        write_slice(w, manifest);
        audits_write(w, &r->looks->audits);
        for (uint32_t i = 0; i < AUDIT_LATE + 2; i++)
            for (uint32_t slot = 0; slot < RUN_MEMBERS_MAX; slot++) write_u64(w, r->looks->units[i][slot]);
        if (r->looks->audits.by_voters) taint_write(w, &r->looks->taint);
    }
    write_u64(w, r->round);
}

static size_t note_size(const void *own)
{
    const struct counting *r = own;
    return r->looks ? AUDITS_LIMIT + sizeof r->looks->units + taint_size(&r->looks->taint) : 0;
}

static bool resume(void *own, struct reader *in)
{
    struct counting *r = own;
    const bool looks = read_bool(in);
    if (in->failed || looks != (r->looks != NULL)) return false;
    if (looks) {
        const struct slice manifest = read_slice(in, LEDGER_VALUE_LIMIT);
        if (in->failed || manifest_decode(manifest, &r->looks->head) || audits_read(in, &r->looks->audits))
            return false;
        for (uint32_t i = 0; i < AUDIT_LATE + 2; i++)
            for (uint32_t slot = 0; slot < RUN_MEMBERS_MAX; slot++) r->looks->units[i][slot] = read_u64(in);
        if (r->looks->audits.by_voters) taint_read(in, &r->looks->taint);
    }
    r->round = read_u64(in);
    return !in->failed;
}

const struct credit_rules train_credits = {
    .open = open,
    .close = shut,
    .decided = decided,
    .note = note,
    .resume = resume,
    .note_size = note_size,
};
