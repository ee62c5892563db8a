// Lying stewards of a simulated public run. Each is the product's machine, whose messages are changed and signed again.
// The seed chooses their lies, and all of them tell the same ones in a round.
#include <stdlib.h>
#include <string.h>

#include "bench/sim/peers/crowd_world.h"
#include "core/check.h"

enum steward_lie {
    LIES_OMITS,       // ignores honest guests' seals and openings
    LIES_BLOCKS,      // sees each false key in a block of its own, and all honest guests in one
    LIES_FORGES,      // changes honest guests' entries in its lists
    LIES_HIDES_LIST,  // delivers its list to few stewards or none
    LIES_RESULTS,     // reports the cheats' results as its own
    LIES_HELD,        // claims to hold all updates, or none
    LIES_CLOCK,       // reports a time that is far off
    LIES_MOTION,      // reports a motion that nobody has adopted
    LIES_SPLITS,      // tells only half of the stewards its false reports
    LIES_PROPOSALS,   // proposes manifests with a false sum, or one unit more
    LIES_NOTICES,     // tells guests that the seals are decided, and that they are excluded
    LIES_TEXTS,       // gives guests a false manifest
    LIES_WITHHOLDS,   // delivers no object
    LIES_SILENT,      // sends nothing for the first minutes of each height
    LIES_COUNT,
};
// If both liars were silent for good, one crash would stop the run: a third would be away or lie.
enum { SILENCE_MS = 900000 };

static bool tells(const struct crowd *c, enum steward_lie lie)
{
    if (!(c->lies >> lie & 1)) return false;
    const uint32_t luck = philox(c->options.seed, c->watch.round, lie).word[0];
    return luck % (lie == LIES_SILENT ? 6 : 2) == 0;
}

void crowd_liars_start(struct crowd *c)
{
    struct rng rng = rng_from(c->options.seed, 2);
    c->lies = rng_u32(&rng);
    c->lies |= rng_u32(&rng);
    for (uint32_t i = 0; i < c->options.liars; i++) c->peers[CROWD_STEWARDS - 1 - i]->is_liar = true;
}

bool crowd_liars_deliver(const struct crowd *c)
{
    return !tells(c, LIES_WITHHOLDS);
}

bool crowd_liar_hears(struct crowd *c, const struct crowd_peer *from, const struct message *m, uint32_t *block)
{
    if (tells(c, LIES_BLOCKS)) *block = UINT32_MAX - (from->role == CROWD_CHEAT ? from->index : 0);
    const bool is_claim = m->type == MESSAGE_GUEST_SEAL || m->type == MESSAGE_GUEST_OPEN;
    return from->role == CROWD_CHEAT || !is_claim || !tells(c, LIES_OMITS);
}

// ---- to stewards ----

static void forge_entries(const struct crowd *c, struct public_list *list, uint64_t round)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const struct core_id *id = list->phase == PUBLIC_SEALS ? &list->seals[i].guest : &list->openings[i].guest;
        const struct crowd_peer *guest = crowd_peer_find(c, id);
        if (!guest || guest->role != CROWD_GUEST) continue;
        if (list->phase == PUBLIC_SEALS) {
            const struct public_opening wrong = {.guest = *id, .round = round, .result = crowd_wrong_result(round, 0)};
            list->seals[i].commitment = public_commitment(&c->run, &wrong);
        } else {
            list->openings[i].result = crowd_wrong_result(list->openings[i].round, list->openings[i].unit);
        }
    }
}

static void falsify_list(struct crowd *c, struct crowd_peer *p, struct public_report *report)
{
    struct crowd_object *o = crowd_object_find(c, &report->list);
    const uint64_t round = public_round_of(report->height);
    if (!o || !o->bytes.data) return;
    if (tells(c, LIES_FORGES) && !hash_equal(&p->true_list, &report->list)) {
        struct public_list list;
        uint8_t *bytes = malloc(o->bytes.size);
        check(bytes && !public_list_decode(o->bytes, public_phase_of(report->height), &list));
        forge_entries(c, &list, round);
        struct writer w = writer_over(bytes, o->bytes.size);
        public_list_encode(&w, &list);
        check(!w.overflowed);
        p->true_list = report->list;
        p->false_list = crowd_put(c, p, (struct slice){bytes, w.size}, round)->root;
        public_list_free(&list);
        free(bytes);
    }
    if (tells(c, LIES_FORGES)) report->list = p->false_list;
    if (tells(c, LIES_HIDES_LIST)) crowd_object_find(c, &report->list)->refused = round % 2 ? 0xff : 0xfd;
}

static void falsify_report(struct crowd *c, struct crowd_peer *p, struct public_report *report)
{
    const uint64_t round = public_round_of(report->height);
    falsify_list(c, p, report);
    if (tells(c, LIES_RESULTS)) {
        // A false result for an earlier round's unit would send the run back, if it counted.
        if (round && !report->result_count) report->results[report->result_count++].round = round - 1;
        for (uint32_t i = 0; i < report->result_count; i++)
            report->results[i].result = crowd_wrong_result(report->results[i].round, report->results[i].unit);
    }
    if (tells(c, LIES_HELD)) report->held = round % 3 ? UINT64_MAX : 0;
    if (tells(c, LIES_CLOCK)) report->time_ms = round % 2 ? report->time_ms + 30 * (uint64_t)PUBLIC_DAY_MS : 1;
    if (tells(c, LIES_MOTION))
        report->motion = (struct public_motion){.kind = round % 2 ? PUBLIC_STOP : PUBLIC_GO_BACK, .serial = 1000};
}

static void send_note(struct crowd *c, struct crowd_peer *p, struct crowd_peer *to, struct message m)
{
    uint8_t bytes[PUBLIC_REPORT_LIMIT];
    struct public_report report;
    if (tells(c, LIES_HELD)) {
        m.steward_note.held = UINT64_MAX;
        m.steward_note.block_key = crowd_hash("block key", NULL, 0, 0);
    }
    if (!(tells(c, LIES_SPLITS) && to->index % 2) && !public_report_decode(m.steward_note.report, &report)) {
        struct writer w = writer_over(bytes, sizeof bytes);
        falsify_report(c, p, &report);
        public_report_encode(&w, &report, &p->key);
        m.steward_note.report = (struct slice){bytes, w.size};
    }
    crowd_send(c, p, to, &m);
}

static struct slice falsify_manifest(struct public_manifest *m, uint8_t bytes[PUBLIC_MANIFEST_LIMIT])
{
    if (m->round % 2 && m->units && m->units < PUBLIC_UNITS_MAX)
        m->units++;
    else
        m->model.params = crowd_hash("false sum", NULL, m->round, 0);
    struct writer w = writer_over(bytes, PUBLIC_MANIFEST_LIMIT);
    public_manifest_encode(&w, m);
    return (struct slice){bytes, w.size};
}

static void send_proposal(struct crowd *c, struct crowd_peer *p, struct crowd_peer *to, struct message m)
{
    uint8_t value[PUBLIC_MANIFEST_LIMIT], bytes[LEDGER_PROPOSAL_LIMIT];
    struct ledger_proposal proposal;
    struct public_manifest manifest;
    const bool is_own = !ledger_proposal_read(m.run_proposal.proposal, &proposal) &&
                        id_equal(&proposal.vote.voter, &p->key.id) && proposal.vote.valid_round < 0;
    if (is_own && public_phase_of(proposal.vote.height) == PUBLIC_MANIFEST &&
        !public_manifest_decode(proposal.value, &manifest)) {
        struct writer w = writer_over(bytes, sizeof bytes);
        proposal.value = falsify_manifest(&manifest, value);
        proposal.vote.value = hash_bytes(proposal.value.data, proposal.value.size);
        ledger_vote_sign(&proposal.vote, &p->key);
        ledger_proposal_write(&w, &proposal);
        m.run_proposal.proposal = (struct slice){bytes, w.size};
    }
    crowd_send(c, p, to, &m);
}

// ---- to guests ----

static void send_to_guest(struct crowd *c, struct crowd_peer *p, struct crowd_peer *to, struct message m)
{
    uint8_t bytes[PUBLIC_MANIFEST_LIMIT];
    struct public_manifest manifest;
    if (m.type == MESSAGE_GUEST_NOTICE && tells(c, LIES_NOTICES)) {
        m.guest_notice.is_open = 1;
        m.guest_notice.standing = PUBLIC_EXCLUDED;
        m.guest_notice.sealed = m.guest_notice.opened = m.guest_notice.round + 1;
        if (c->watch.round % 4 == 3) m.guest_notice.round += 1 + c->watch.round % 3;
    }
    if (m.type == MESSAGE_GUEST_TEXT && tells(c, LIES_TEXTS) && !public_manifest_decode(m.guest_text.bytes, &manifest))
        m.guest_text.bytes = falsify_manifest(&manifest, bytes);
    crowd_send(c, p, to, &m);
}

void crowd_liar_send(struct crowd *c, struct crowd_peer *p, struct crowd_peer *to, const struct message *m)
{
    if (to->role == CROWD_CHEAT || (tells(c, LIES_SILENT) && c->now_ms < c->watch.decided_ms + SILENCE_MS)) return;
    if (to->role == CROWD_GUEST)
        send_to_guest(c, p, to, *m);
    else if (m->type == MESSAGE_STEWARD_NOTE)
        send_note(c, p, to, *m);
    else if (m->type == MESSAGE_RUN_PROPOSAL && tells(c, LIES_PROPOSALS))
        send_proposal(c, p, to, *m);
    else
        crowd_send(c, p, to, m);
}
