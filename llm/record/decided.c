#include "llm/record/decided.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "runs/council/council.h"
#include "runs/ledger/record/folder.h"

// The proposal's effect on the run; NULL: it is about another run.
static const char *act_on(const struct council_proposal *p, const struct run_spec *spec, const struct core_hash *run)
{
    struct core_hash id;
    if (p->act == COUNCIL_END) return hash_equal(&p->object, run) ? "end" : NULL;
    if (p->act != COUNCIL_START && p->act != COUNCIL_CHANGE) return NULL;
    if (p->act == COUNCIL_CHANGE && hash_equal(&p->object, run)) return "change";
    struct run_spec *begins = malloc(sizeof *begins);
    bool same = begins && !run_spec_decode(p->description, begins, &id);
    // The description of a replacing run was proposed before its first round was known.
    if (same && p->act == COUNCIL_CHANGE)
        same = spec->continues && hash_equal(&spec->from, &p->object) && spec->created_ms == begins->created_ms &&
               id_equal(&spec->creator, &begins->creator);
    else if (same)
        same = hash_equal(&id, run);
    free(begins);
    return same ? "start" : NULL;
}

// ---- collecting from the council ----

// The last relevant height; 0: none.
static uint64_t last_height(const struct job *council, const struct run_spec *spec, const struct core_hash *run)
{
    const struct council_item *item;
    uint64_t last = 0;
    for (uint32_t i = 0; council && (item = council_at(council, i)); i++)
        if (item->outcome == COUNCIL_ADOPTED && item->closed > last && act_on(&item->what, spec, run))
            last = item->closed;
    return last;
}

static bool matters(const struct job *council, uint64_t height, const struct run_spec *spec,
                    const struct core_hash *run)
{
    const struct council_item *item;
    for (uint32_t i = 0; (item = council_at(council, i)); i++)
        if (item->outcome == COUNCIL_ADOPTED && (item->opened == height || item->closed == height))
            return act_on(&item->what, spec, run);
    return false;
}

static bool names_seats(struct slice value)
{
    return value.size > 1 && value.data[1] == COUNCIL_SEATS;
}

enum core_err record_decided_gather(const struct peer *peer, const struct job *council, const struct run_spec *spec,
                                    const struct core_hash *run, uint8_t **bytes, size_t *size)
{
    const uint64_t last = last_height(council, spec, run);
    struct slice value, certificate;
    *bytes = NULL;
    *size = 0;
    if (!last) return CORE_ERR_OK;
    size_t room = 4 + council->description.size;
    for (uint64_t h = 1; h <= last && peer_run_decision(peer, &council->run, h, &value, &certificate); h++)
        if (names_seats(value) || matters(council, h, spec, run)) room += 8 + value.size + certificate.size;
    *bytes = malloc(room);
    if (!*bytes) return CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(*bytes, room);
    write_slice(&w, council->description);
    for (uint64_t h = 1; h <= last && peer_run_decision(peer, &council->run, h, &value, &certificate); h++) {
        if (!names_seats(value) && !matters(council, h, spec, run)) continue;
        write_slice(&w, value);
        write_slice(&w, certificate);
    }
    *size = w.size;
    return CORE_ERR_OK;
}

void record_decided_people(struct slice bytes, void (*each)(void *context, const struct core_id *id), void *context)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    struct council_value *v = malloc(sizeof *v);
    struct statement statement;
    (void)read_slice(&r, DESCRIPTION_LIMIT);
    while (v && r.at < r.size && !r.failed) {
        const struct slice value = read_slice(&r, COUNCIL_VALUE_LIMIT);
        (void)read_slice(&r, LEDGER_CERTIFICATE_LIMIT);
        if (r.failed || !council_value_read(value, v)) break;
        if (v->kind == COUNCIL_OPENS && !statement_read(v->statement, &statement)) each(context, &statement.author);
        for (uint32_t i = 0; v->kind == COUNCIL_CLOSES && i < v->count; i++)
            if (!statement_read(v->votes[i], &statement)) each(context, &statement.author);
    }
    free(v);
}

// ---- reading ----

enum { OPEN_MAX = 256 };  // proposals about one run

struct reading {
    const struct record *record;
    const struct run_spec *spec;
    const struct core_hash *run;
    struct core_hash council;
    enum ledger_fault_model model;
    uint64_t height;
    uint32_t seat_count, open_count;
    struct core_id seats[LEDGER_MEMBERS_MAX];
    struct opened {
        uint64_t height, closes_ms;
        struct core_hash id;
        struct core_id author;
        const char *act;
        uint32_t count;
        struct core_id voters[LEDGER_MEMBERS_MAX];
    } open[OPEN_MAX];
    struct council_value value;
    json_t *list;
};

static json_t *name_json(const struct record *r, const struct core_id *id)
{
    char name[CHARTER_NAME_MAX + 1];
    if (!record_name(r, id, name)) hex_encode(name, id->bytes, 4);
    return json_string(name);
}

static const char *read_founders(struct reading *d, struct slice description)
{
    struct council_spec spec;
    const struct charter *charter = &d->record->charter;
    if (council_described(description, &spec, &d->council) || !hash_equal(&spec.mesh, &charter->id) ||
        spec.founder_count != charter->founder_count ||
        memcmp(spec.founders, charter->founders, spec.founder_count * sizeof spec.founders[0]) != 0)
        return "it isn't of this mesh's council";
    d->model = spec.model;
    d->seat_count = spec.founder_count;
    memcpy(d->seats, spec.founders, sizeof spec.founders);
    return NULL;
}

static const char *read_opening(struct reading *d)
{
    struct statement statement;
    struct council_proposal p;
    if (d->open_count == OPEN_MAX) return "it has too many proposals";
    struct opened *o = &d->open[d->open_count++];
    if (statement_decode(d->value.statement, &statement) || statement.what != COUNCIL_PROPOSES ||
        !hash_equal(&statement.run, &d->council) || council_proposal_read(statement.body, &p) ||
        !(o->act = act_on(&p, d->spec, d->run)))
        return "a proposal in it isn't about this run, or not signed";
    o->height = d->height;
    o->closes_ms = d->value.closes_ms;
    o->id = hash_bytes(d->value.statement.data, d->value.statement.size);
    o->author = statement.author;
    o->count = d->seat_count;
    memcpy(o->voters, d->seats, sizeof o->voters);
    return NULL;
}

static const char *read_votes(const struct reading *d, const struct opened *o, uint64_t *yes, uint64_t *no)
{
    struct statement statement;
    struct council_vote vote;
    for (uint32_t i = 0; i < d->value.count; i++) {
        uint32_t at = 0;
        if (statement_decode(d->value.votes[i], &statement) || statement.what != COUNCIL_VOTES ||
            statement.place != o->height || !hash_equal(&statement.run, &d->council) ||
            council_vote_read(statement.body, &vote))
            return "a vote in it isn't signed, or for something else";
        while (at < o->count && !id_equal(&o->voters[at], &statement.author)) at++;
        if (at == o->count) return "one of its voters had no vote";
        *(vote.yes ? yes : no) |= UINT64_C(1) << at;
    }
    return 2 * (uint32_t)__builtin_popcountll(*yes & ~*no) > o->count ? NULL : "it has no majority";
}

static const char *read_closing(struct reading *d)
{
    const struct opened *o = d->open;
    uint64_t yes = 0, no = 0;
    while (o < d->open + d->open_count && o->height != d->value.opened) o++;
    if (o == d->open + d->open_count) return "it closes a proposal that it doesn't open";
    const char *wrong = read_votes(d, o, &yes, &no);
    if (wrong) return wrong;
    json_t *voters = json_array();
    for (uint32_t i = 0; i < o->count; i++)
        json_array_append_new(voters, json_pack("{s:o, s:o, s:s?}", "id", json_id(&o->voters[i]), "name",
                                                name_json(d->record, &o->voters[i]), "vote",
                                                yes >> i & 1  ? "yes"
                                                : no >> i & 1 ? "no"
                                                              : NULL));
    json_array_append_new(d->list, json_pack("{s:o, s:s, s:o, s:s, s:o, s:i, s:i, s:o}", "id", json_hash(&o->id), "act",
                                             o->act, "by", name_json(d->record, &o->author), "outcome", "adopted",
                                             "closes", json_time(o->closes_ms / 1000), "yes", __builtin_popcountll(yes),
                                             "no", __builtin_popcountll(no), "voters", voters));
    return NULL;
}

static const char *read_decision(struct reading *d, struct slice bytes, struct slice certificate)
{
    struct council_value *v = &d->value;
    const struct core_hash hash = hash_bytes(bytes.data, bytes.size);
    if (!council_value_read(bytes, v) || v->height <= d->height) return "a decision in it is malformed";
    d->height = v->height;
    if (!ledger_certificate_valid(certificate, LEDGER_PRECOMMIT, &d->council, v->height, &hash, d->seats, d->seat_count,
                                  ledger_quorum(d->model, d->seat_count)))
        return "no quorum of the council signed a decision in it";
    if (v->kind == COUNCIL_OPENS) return read_opening(d);
    if (v->kind == COUNCIL_CLOSES) return read_closing(d);
    d->seat_count = v->count;
    memcpy(d->seats, v->seats, v->count * sizeof v->seats[0]);
    return NULL;
}

enum core_err record_decided_tell(const struct record *r, const struct run_spec *spec, const struct core_hash *run,
                                  json_t **list, char why[RECORD_WHY_SIZE])
{
    struct reader in = reader_over(r->council.data, r->council.size);
    const char *wrong = NULL;
    *list = json_array();
    if (!r->council.size) return CORE_ERR_OK;
    struct reading *d = calloc(1, sizeof *d);
    if (!d) return CORE_ERR_NO_MEMORY;
    d->record = r;
    d->spec = spec;
    d->run = run;
    d->list = *list;
    const struct slice description = read_slice(&in, DESCRIPTION_LIMIT);
    if (!in.failed) wrong = read_founders(d, description);
    while (!wrong && !in.failed && in.at < in.size) {
        const struct slice value = read_slice(&in, COUNCIL_VALUE_LIMIT);
        const struct slice certificate = read_slice(&in, LEDGER_CERTIFICATE_LIMIT);
        if (!in.failed) wrong = read_decision(d, value, certificate);
    }
    free(d);
    if (!wrong && in.failed) wrong = "it is truncated";
    if (wrong) snprintf(why, RECORD_WHY_SIZE, RECORD_COUNCIL ": %s", wrong);
    return wrong ? CORE_ERR_VERIFY_FAILED : CORE_ERR_OK;
}
