#include "llm/record/public_reader.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "mesh/identity/roster.h"
#include "runs/ledger/record/write.h"

enum core_err public_reader_refuse(const struct public_reader *r, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(r->why, RECORD_WHY_SIZE, format, args);
    va_end(args);
    return CORE_ERR_VERIFY_FAILED;
}

static enum core_err refuse_height(const struct public_reader *r, uint64_t height, const char *why)
{
    // A manifest belongs to the round that it closes.
    const unsigned long long round = height > 1 ? public_round_of(height - 1) + 1 : 1;
    return public_reader_refuse(r, "height %llu, in round %llu: %s", (unsigned long long)height, round, why);
}

static enum core_err get_from_folder(void *f, const struct core_hash *root, enum public_object_kind kind,
                                     struct slice *bytes)
{
    (void)kind;
    return record_folder_take_object(f, root, bytes);
}

struct public_source public_source_of_folder(struct record_folder *f)
{
    return (struct public_source){get_from_folder, f};
}

// ---- stewards ----

const char *public_reader_steward_name(const struct public_reader *r, const struct core_id *id)
{
    for (uint32_t i = r->name_count; i-- > 0;)
        if (id_equal(&r->names[i].id, id)) return r->names[i].name;
    return NULL;
}

static enum core_err add_name(struct public_reader *r, const struct roster_steward *steward)
{
    struct public_steward_name *names = realloc(r->names, (r->name_count + 1) * sizeof *names);
    if (!names) return CORE_ERR_NO_MEMORY;
    r->names = names;
    names[r->name_count].id = steward->id;
    memcpy(names[r->name_count++].name, steward->name, sizeof steward->name);
    return CORE_ERR_OK;
}

static enum core_err add_roster(struct public_reader *r, const struct roster *roster)
{
    struct public_stewards *rosters = realloc(r->rosters, (r->roster_count + 1) * sizeof *rosters);
    if (!rosters) return CORE_ERR_NO_MEMORY;
    r->rosters = rosters;
    struct public_stewards *added = &rosters[r->roster_count++];
    *added = (struct public_stewards){.count = roster->count};
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < roster->count && !err; i++) {
        added->ids[i] = roster->stewards[i].id;
        if (!public_reader_steward_name(r, &added->ids[i])) err = add_name(r, &roster->stewards[i]);
    }
    return err;
}

enum core_err public_reader_take_rosters(struct public_reader *r)
{
    const struct charter *charter = &r->record->charter;
    const struct slice history = r->record->replacements;
    struct roster roster;
    if (roster_build(&roster, charter, (struct slice){0}) || !roster.count)
        return public_reader_refuse(r, RECORD_CHARTER ": it is no public mesh's");
    r->roster_count = 0;
    enum core_err err = add_roster(r, &roster);
    for (struct slice known = {0}; !err && known.size < history.size;) {
        known = roster_history_prefix(history, r->roster_count);
        if (roster_apply(&roster, charter, known) || roster.serial != r->roster_count)
            return public_reader_refuse(r, RECORD_REPLACEMENTS ": no quorum of stewards has signed number %u",
                                        r->roster_count);
        err = add_roster(r, &roster);
    }
    return err;
}

// The first roster from `roster_at` on with these stewards; `roster_count`: there is none.
static uint32_t find_roster(const struct public_reader *r, const struct public_stewards *s)
{
    uint32_t i = r->roster_at;
    for (; i < r->roster_count; i++)
        if (r->rosters[i].count == s->count && memcmp(r->rosters[i].ids, s->ids, s->count * sizeof *s->ids) == 0) break;
    return i;
}

static enum core_err check_certificate(const struct public_reader *r, uint64_t height)
{
    const struct public_stewards *s = &r->head.stewards;
    const struct slice value = r->record->values[height];
    const struct core_hash hash = hash_bytes(value.data, value.size);
    if (ledger_certificate_valid(r->record->certificates[height], LEDGER_PRECOMMIT, &r->run, height, &hash, s->ids,
                                 s->count, public_quorum(s)))
        return CORE_ERR_OK;
    return refuse_height(r, height, "no quorum of the run's stewards has certified it");
}

// ---- manifests ----

void public_reader_manifest(const struct public_reader *r, uint64_t round, struct public_manifest *out)
{
    check(round <= r->head.round);
    const enum core_err err = public_manifest_decode(r->record->values[public_height(round, PUBLIC_MANIFEST)], out);
    check(!err);  // it was taken before
}

static bool manifest_at(void *context, uint64_t round, struct public_manifest *out)
{
    const struct public_reader *r = context;
    if (round > r->head.round) return false;
    public_reader_manifest(r, round, out);
    return true;
}

static bool has_bytes(const struct public_manifest *m, struct slice value)
{
    const struct core_hash derived = public_manifest_hash(m), decided = hash_bytes(value.data, value.size);
    return hash_equal(&derived, &decided);
}

static enum core_err enter_manifest(struct public_reader *r, const struct public_manifest *m)
{
    if (!(m->round & (m->round - 1))) {
        struct public_summary *grown = realloc(r->summaries, (2 * m->round + 1) * sizeof *grown);
        if (!grown) return CORE_ERR_NO_MEMORY;
        r->summaries = grown;
    }
    r->summaries[m->round] = (struct public_summary){.back_round = m->back_round,
                                                     .loss = public_manifest_loss(m),
                                                     .held_out_loss = m->held_out_loss,
                                                     .is_full = m->guests >= PUBLIC_PLACES,
                                                     .has_step = !hash_is_zero(&m->step)};
    if (m->back_round != PUBLIC_NO_ROUND) r->summaries[m->back_round].is_returned_to = true;
    r->roster_at = find_roster(r, &m->stewards);
    r->head = *m;
    return CORE_ERR_OK;
}

enum core_err public_reader_open(struct public_reader *r)
{
    const struct record *record = r->record;
    enum core_err err = public_reader_take_rosters(r);
    if (err) return err;
    if (!record->count || public_spec_decode(record->values[0], &r->spec, &r->run))
        return public_reader_refuse(r, "entry 0: it is no signed description of a public run");
    if (!hash_equal(&r->spec.mesh, &record->charter.id))
        return public_reader_refuse(r, "entry 0: it describes a run of another mesh than the charter's");
    if (find_roster(r, &r->spec.stewards) == r->roster_count)
        return public_reader_refuse(r, "entry 0: its stewards don't follow from the charter and the replacements");
    for (uint32_t i = 0; i < record->member_count; i++)
        if (!public_reader_steward_name(r, &record->members[i].id))
            return public_reader_refuse(r, RECORD_MEMBERS ": certificate %u is no steward's", i + 1);
    if (record->count < 2) return public_reader_refuse(r, "the log has no manifest");
    struct public_manifest first;
    public_manifest_first(&first, &r->spec, &r->run);
    err = enter_manifest(r, &first);
    if (!err) err = check_certificate(r, 1);
    if (!err && !has_bytes(&first, record->values[1]))
        err = refuse_height(r, 1, "the manifest doesn't follow from the description");
    return err;
}

void public_reader_close(struct public_reader *r)
{
    free(r->rosters);
    free(r->names);
    free(r->summaries);
    public_state_free(&r->state);
    public_credit_free(&r->credit);
}

// ---- the rules of a round ----

static enum core_err read_reports(const struct public_reader *r, uint64_t height, struct public_reports *reports)
{
    if (!public_reports_decode(r->record->values[height], &r->head, height, reports)) return CORE_ERR_OK;
    return refuse_height(r, height, "it isn't a quorum of the stewards' signed reports");
}

static enum core_err read_list(struct public_reader *r, uint64_t height, const struct core_hash *root,
                               const struct public_list *known, struct public_list *list)
{
    struct slice bytes;
    enum core_err err = r->source.get(r->source.context, root, PUBLIC_OBJECT_BYTES, &bytes);
    if (err) return err;
    err = public_list_decode(bytes, public_phase_of(height), list);
    record_file_free(bytes);
    if (err) return err == CORE_ERR_NO_MEMORY ? err : refuse_height(r, height, "a steward's list is malformed");
    if (list->phase != PUBLIC_SEALS || public_list_is_signed(list, known, &r->run, r->head.round)) return CORE_ERR_OK;
    return refuse_height(r, height, "a steward's list has a seal that its guest didn't sign");
}

static enum core_err take_lists(struct public_reader *r, struct public_round *round, enum public_phase phase)
{
    const uint64_t height = public_height(r->head.round, phase);
    struct public_list lists[PUBLIC_STEWARDS_MAX] = {0};
    struct public_reports reports;
    enum core_err err = read_reports(r, height, &reports);
    for (uint32_t i = 0; !err && i < reports.count; i++)
        err = read_list(r, height, &reports.items[i].list, i ? &lists[i - 1] : NULL, &lists[i]);
    if (!err && phase == PUBLIC_SEALS) err = public_round_take_seals(round, &reports, lists);
    if (!err && phase == PUBLIC_OPENINGS) err = public_round_take_openings(round, &reports, lists);
    for (uint32_t i = 0; i < PUBLIC_STEWARDS_MAX; i++) public_list_free(&lists[i]);
    return err;
}

static enum core_err find_state_root(const struct public_state *state, struct core_hash *root)
{
    const size_t size = public_state_size(state);
    uint8_t *bytes = malloc(size);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(bytes, size);
    public_state_encode(&w, state);
    const enum core_err err = record_object_root((struct slice){bytes, w.size}, root);
    free(bytes);
    return err;
}

static enum core_err apply_rules(struct public_reader *r, const struct public_manifest *decided)
{
    const uint64_t height = public_height(decided->round, PUBLIC_MANIFEST);
    struct public_round round = {.spec = &r->spec,
                                 .opener = &r->head,
                                 .state = &r->state,
                                 .history = {manifest_at, r},
                                 .credits = public_credit_listener(&r->credit)};
    struct public_reports reports;
    struct public_manifest next;
    enum core_err err = take_lists(r, &round, PUBLIC_SEALS);
    if (!err) err = take_lists(r, &round, PUBLIC_OPENINGS);
    if (!err) err = read_reports(r, height - 1, &reports);
    if (!err) err = public_round_take_cut(&round, &reports, &next);
    public_round_free(&round);
    if (!err) err = r->credit.lacks_memory ? CORE_ERR_NO_MEMORY : find_state_root(&r->state, &next.state);
    if (err) return err;
    if (public_manifest_steps(&next)) {
        if (hash_is_zero(&decided->step)) return refuse_height(r, height, "the manifest names no step");
        public_manifest_set_step(&next, &decided->step, &decided->model, decided->held_out_loss);
    }
    if (has_bytes(&next, r->record->values[height])) return CORE_ERR_OK;
    return refuse_height(r, height, "the manifest doesn't follow from the round's reports and lists");
}

bool public_reader_has_round(const struct public_reader *r)
{
    return public_height(r->head.round + 1, PUBLIC_MANIFEST) < r->record->count;
}

bool public_reader_lacks_roster(const struct public_reader *r)
{
    struct public_manifest m;
    return !public_manifest_decode(r->record->values[public_height(r->head.round + 1, PUBLIC_MANIFEST)], &m) &&
           find_roster(r, &m.stewards) == r->roster_count;
}

enum core_err public_reader_take_round(struct public_reader *r)
{
    const uint64_t height = public_height(r->head.round + 1, PUBLIC_MANIFEST);
    const struct core_hash previous = public_manifest_hash(&r->head);
    struct public_manifest m;
    enum core_err err = CORE_ERR_OK;
    check(public_reader_has_round(r));
    for (uint64_t at = height + 1 - PUBLIC_PHASES; at <= height && !err; at++) err = check_certificate(r, at);
    if (err) return err;
    const bool is_of_run = !public_manifest_decode(r->record->values[height], &m) && hash_equal(&m.run, &r->run) &&
                           m.model.tensors == r->head.model.tensors;
    if (!is_of_run || m.round != r->head.round + 1 || !hash_equal(&m.previous, &previous))
        return refuse_height(r, height, "it isn't the run's next manifest");
    if (find_roster(r, &m.stewards) == r->roster_count)
        return refuse_height(r, height, "its stewards don't follow from the charter and the replacements");
    if (!r->skips_rules) err = apply_rules(r, &m);
    return err ? err : enter_manifest(r, &m);
}

enum core_err public_reader_take_all(struct public_reader *r)
{
    enum core_err err = CORE_ERR_OK;
    while (!err && public_reader_has_round(r)) err = public_reader_take_round(r);
    if (err) return err;
    public_reader_mark_void(r);
    if (public_height(r->head.round, PUBLIC_MANIFEST) + 1 == r->record->count) return CORE_ERR_OK;
    return public_reader_refuse(r, "the log doesn't end with a manifest");
}

void public_reader_mark_void(struct public_reader *r)
{
    uint64_t ancestor = r->head.round;
    for (uint64_t round = ancestor; round > 0; round--) {
        struct public_summary *s = &r->summaries[round];
        s->is_void = round != ancestor || s->back_round != PUBLIC_NO_ROUND;
        if (round == ancestor) ancestor = s->is_void ? s->back_round : round - 1;
    }
}
