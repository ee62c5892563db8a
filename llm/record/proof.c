#include "llm/record/proof.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "runs/train/update_code.h"

static const char head[] = "mycel proof v1\n";
enum { HEAD_SIZE = sizeof head - 1 };

// The voters, in the order of a certificate's bits.
struct electorate {
    struct core_id ids[RUN_MEMBERS_MAX];
    uint32_t count;
};

static struct electorate electorate_of(const struct manifest *m)
{
    struct electorate e;
    e.count = run_members_voters(m->members, m->member_count, e.ids);
    return e;
}

static bool same_electorate(const struct electorate *a, const struct electorate *b)
{
    return a->count == b->count && memcmp(a->ids, b->ids, a->count * sizeof a->ids[0]) == 0;
}

bool proof_begins(struct slice bytes)
{
    return bytes.size >= HEAD_SIZE && memcmp(bytes.data, head, HEAD_SIZE) == 0;
}

static enum core_err wrong(char why[RECORD_WHY_SIZE], const char *what)
{
    snprintf(why, RECORD_WHY_SIZE, "%s", what);
    return CORE_ERR_VERIFY_FAILED;
}

// ---- writing ----

// Height of the manifest that the unit's round started from; 0: the description implies it.
static uint32_t opening_height(const struct record *r, uint64_t round)
{
    uint32_t found = 0;
    for (uint32_t height = 1; height < r->count; height++)
        if (value_kind_of(r->values[height]) == VALUE_MANIFEST && value_round_of(r->values[height]) == round)
            found = height;
    return found;
}

// Each manifest is signed by the voters that the one before it names, so those that change the members are included.
static void write_manifests(const struct record *r, const struct record_unit *unit, struct writer *w)
{
    const uint32_t last = opening_height(r, unit->commit.round);
    struct manifest m;
    manifest_genesis(&m, &unit->spec, &unit->commit.run);
    struct electorate known = electorate_of(&m);
    for (uint32_t height = 1; height <= last; height++) {
        if (value_kind_of(r->values[height]) != VALUE_MANIFEST || manifest_decode(r->values[height], &m)) continue;
        const struct electorate next = electorate_of(&m);
        if (height != last && same_electorate(&known, &next)) continue;
        known = next;
        write_slice(w, r->values[height]);
        write_slice(w, r->certificates[height]);
    }
    write_slice(w, (struct slice){0});
}

static struct slice certificate_of(const struct record *r, const struct core_id *id)
{
    for (uint32_t i = 0; i < r->member_count; i++)
        if (id_equal(&r->members[i].id, id)) return r->members[i].certificate;
    return (struct slice){0};
}

// ---- audits by other members ----

static bool confirms_steps(const struct commit *c, const struct commit *audit)
{
    const struct core_hash trace = hash_bytes(audit->state_out.bytes, sizeof audit->state_out.bytes);
    return hash_equal(&audit->update_root, &c->update_root) && hash_equal(&trace, &c->state_out) &&
           audit->loss == c->loss;
}

// Is `a` a member's audit of the unit with another claim than the trainer's commit?
static bool judges(const struct record_unit *unit, const struct commit *a)
{
    const struct commit *c = &unit->commit;
    const struct manifest *m = &unit->manifest;
    const struct core_hash digest = commit_digest(a);
    const bool contradicts =
        !confirms_steps(c, a) || (unit->spec.may_be_sparse && update_compare(c, &digest) == SHARDS_DIFFER);
    struct audit_unit of;
    const bool names = commit_audited(a, &of) && of.slot == c->slot && a->round == c->round + 1 + of.late &&
                       hash_equal(&a->run, &c->run) && !hash_is_zero(&a->state_out);
    return names && !id_equal(&a->trainer, &c->trainer) &&
           run_members_find(m->members, m->member_count, &a->trainer) != UINT32_MAX && contradicts;
}

// The digests matter only if the unit's steps are right.
static bool same_claim(const struct record_unit *unit, const struct commit *a, const struct commit *b)
{
    const struct core_hash digests[2] = {commit_digest(a), commit_digest(b)};
    if (confirms_steps(&unit->commit, a) && !hash_equal(&digests[0], &digests[1])) return false;
    return hash_equal(&a->update_root, &b->update_root) && hash_equal(&a->state_out, &b->state_out) &&
           a->loss == b->loss;
}

// Are these members enough to convict the unit's trainer (runs/train/audit.h)? A proof knows the votes only as of the
// unit's round.
static bool is_quorum(const struct record_unit *unit, const struct core_id *judges, uint32_t count)
{
    const struct manifest *m = &unit->manifest;
    if (!unit->spec.judged_by_voters) return count >= ledger_quorum(unit->spec.fault_model, m->member_count);
    uint32_t votes = 0;
    for (uint32_t i = 0; i < count; i++)
        votes += !m->members[run_members_find(m->members, m->member_count, &judges[i])].silent;
    return count >= 2 && votes >= ledger_quorum(unit->spec.fault_model, electorate_of(m).count);
}

// Finds the authors of audits in the round's cuts with the same claim as `first`, each once. Returns their
// number; 0: they aren't a quorum.
static uint32_t like(const struct record *r, const struct record_unit *unit, const struct commit *first,
                     struct slice *statements, struct cut *cut)
{
    struct core_id who[RUN_MEMBERS_MAX];
    uint32_t count = 0;
    for (uint32_t height = 1; height < r->count; height++) {
        const struct slice value = r->values[height];
        if (value_kind_of(value) != VALUE_CUT || value_round_of(value) != first->round || cut_decode(value, cut))
            continue;
        for (uint32_t i = 0; i < cut->count && count < RUN_MEMBERS_MAX; i++) {
            struct commit c;
            uint32_t at = 0;
            if (commit_read(cut->commits[i], &c) || !judges(unit, &c) || !same_claim(unit, first, &c)) continue;
            while (at < count && !id_equal(&who[at], &c.trainer)) at++;
            if (at < count) continue;
            who[count] = c.trainer;
            statements[count++] = cut->commits[i];
        }
    }
    return is_quorum(unit, who, count) ? count : 0;
}

uint32_t proof_judges(const struct record *r, const struct record_unit *unit, struct slice *statements)
{
    struct cut *cuts = calloc(2, sizeof *cuts);
    uint32_t count = 0;
    for (uint32_t height = 1; cuts && height < r->count; height++) {
        const struct slice value = r->values[height];
        if (value_kind_of(value) != VALUE_CUT || value_round_of(value) <= unit->commit.round ||
            cut_decode(value, &cuts[0]))
            continue;
        for (uint32_t i = 0; i < cuts[0].count && !count; i++) {
            struct commit c;
            if (!commit_read(cuts[0].commits[i], &c) && judges(unit, &c))
                count = like(r, unit, &c, statements, &cuts[1]);
        }
    }
    free(cuts);
    return count;
}

static enum core_err read_judges(struct reader *in, struct proof *p, char why[RECORD_WHY_SIZE])
{
    struct core_id who[RUN_MEMBERS_MAX];
    struct commit first, c;
    while (!reader_finished(in)) {
        const struct slice word = read_slice(in, COMMIT_LIMIT);
        if (in->failed || p->judges == RUN_MEMBERS_MAX) return wrong(why, "it is truncated, or has trailing data");
        if (commit_decode(word, &c) || !judges(&p->unit, &c))
            return wrong(why, "a member's statement in it is about something else");
        if (p->judges == 0) first = c;
        for (uint32_t i = 0; i < p->judges; i++)
            if (id_equal(&who[i], &c.trainer)) return wrong(why, "it has a member's statement twice");
        if (!same_claim(&p->unit, &first, &c)) return wrong(why, "the members in it disagree");
        who[p->judges++] = c.trainer;
    }
    return p->judges && !is_quorum(&p->unit, who, p->judges) ? wrong(why, "its members aren't a quorum") : CORE_ERR_OK;
}

enum core_err proof_write(const struct record *r, const struct record_unit *unit, struct writer *w)
{
    uint8_t charter[CHARTER_MAX];
    const struct slice certificate = certificate_of(r, &unit->commit.trainer);
    if (!certificate.size) return CORE_ERR_NOT_FOUND;
    write_bytes(w, head, HEAD_SIZE);
    write_slice(w, (struct slice){charter, charter_encode(&r->charter, charter)});
    write_slice(w, certificate);
    write_slice(w, r->values[0]);
    write_manifests(r, unit, w);
    write_slice(w, unit->signed_commit);
    // Without the tensors' roots the proof is equally valid, but names no tensor.
    const size_t size = unit->tensor_count * sizeof unit->tensors[0];
    const bool fit = w->size + 4 + size <= PROOF_LIMIT;
    write_slice(w, (struct slice){(const uint8_t *)unit->tensors, fit ? size : 0});
    struct slice words[RUN_MEMBERS_MAX];
    const uint32_t count = proof_judges(r, unit, words);
    size_t all = 0;
    for (uint32_t i = 0; i < count; i++) all += 4 + words[i].size;
    for (uint32_t i = 0; i < count && w->size + all <= PROOF_LIMIT; i++) {
        all -= 4 + words[i].size;
        write_slice(w, words[i]);
    }
    return w->overflowed || w->size > PROOF_LIMIT ? CORE_ERR_TOO_LARGE : CORE_ERR_OK;
}

// ---- reading ----

static enum core_err read_mesh(struct reader *in, struct proof *p, struct core_id *trainer, char why[RECORD_WHY_SIZE])
{
    struct certificate c;
    const struct slice charter = read_slice(in, CHARTER_MAX), certificate = read_slice(in, CERTIFICATE_MAX);
    if (in->failed) return wrong(why, "it is truncated");
    if (charter_decode(charter, &p->charter)) return wrong(why, "the mesh's founders didn't sign its charter");
    if (certificate_decode(certificate, &c) || certificate_verify(certificate, &p->charter, NULL, c.issued_s, &c))
        return wrong(why, "the trainer's certificate isn't one of that mesh");
    *trainer = c.key;
    memcpy(p->trainer, c.name, sizeof p->trainer);
    return CORE_ERR_OK;
}

static enum core_err read_manifests(struct reader *in, struct proof *p, char why[RECORD_WHY_SIZE])
{
    const struct run_spec *spec = &p->unit.spec;
    struct manifest *m = &p->unit.manifest;
    manifest_genesis(m, spec, &p->run);
    for (;;) {
        const struct slice value = read_slice(in, MANIFEST_LIMIT);
        if (in->failed) return wrong(why, "it is truncated");
        if (!value.size) return CORE_ERR_OK;
        const struct slice certificate = read_slice(in, LEDGER_CERTIFICATE_LIMIT);
        const struct electorate e = electorate_of(m);
        const struct core_hash hash = hash_bytes(value.data, value.size);
        const uint64_t height = m->height;
        if (in->failed || manifest_decode(value, m) || !hash_equal(&m->run, &p->run) || m->tensors != spec->tensors ||
            m->height <= height)
            return wrong(why, "a manifest in it isn't one of that run");
        if (!ledger_certificate_valid(certificate, LEDGER_PRECOMMIT, &p->run, m->height, &hash, e.ids, e.count,
                                      ledger_quorum(spec->fault_model, e.count)))
            return wrong(why, "no quorum of the run's members signed a manifest in it");
    }
}

static enum core_err read_commit(struct reader *in, struct proof *p, const struct core_id *trainer,
                                 char why[RECORD_WHY_SIZE])
{
    struct commit *c = &p->unit.commit;
    const struct manifest *m = &p->unit.manifest;
    p->unit.signed_commit = read_slice(in, COMMIT_LIMIT);
    const struct slice tensors = read_slice(in, sizeof p->tensors);
    if (in->failed) return wrong(why, "it is truncated");
    if (commit_decode(p->unit.signed_commit, c) || commit_is_audit(c) || !id_equal(&c->trainer, trainer))
        return wrong(why, "the trainer didn't sign that statement");
    const uint32_t at = run_members_slot(m->members, m->member_count, c->slot);
    if (!hash_equal(&c->run, &p->run) || c->round != m->round || at == UINT32_MAX ||
        !id_equal(&m->members[at].id, trainer))
        return wrong(why, "the trainer's statement is for another run, round or slot");
    if (!tensors.size) return CORE_ERR_OK;
    p->unit.tensor_count = (uint32_t)(tensors.size / sizeof p->tensors[0]);
    memcpy(p->tensors, tensors.data, tensors.size);
    p->unit.tensors = p->tensors;
    const struct core_hash root = hash_merkle_root(p->tensors, p->unit.tensor_count);
    if (tensors.size % sizeof p->tensors[0] || !hash_equal(&root, &c->update_root))
        return wrong(why, "the tensors' hashes aren't those of the update that the trainer signed");
    return CORE_ERR_OK;
}

enum core_err proof_read(struct slice bytes, struct proof *p, char why[RECORD_WHY_SIZE])
{
    struct core_id trainer;
    memset(p, 0, sizeof *p);
    if (bytes.size > PROOF_LIMIT || !proof_begins(bytes)) return wrong(why, "not a valid proof");
    struct reader in = reader_over(bytes.data + HEAD_SIZE, bytes.size - HEAD_SIZE);
    enum core_err err = read_mesh(&in, p, &trainer, why);
    if (err) return err;
    const struct slice description = read_slice(&in, RUN_SPEC_LIMIT);
    if (in.failed) return wrong(why, "it is truncated");
    if (run_spec_decode(description, &p->unit.spec, &p->run))
        return wrong(why, "the run's description isn't signed by its creator");
    err = read_manifests(&in, p, why);
    if (!err) err = read_commit(&in, p, &trainer, why);
    return err ? err : read_judges(&in, p, why);
}
