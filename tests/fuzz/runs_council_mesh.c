// A public mesh's council among stewards that lie (job_mesh.h): one proposes, all vote yes, and all sign. The first
// byte chooses the act.
#include "fuzz/job_mesh.h"
#include "core/mirrors.h"
#include "runs/council/council.h"

static struct council_proposal proposal;
static uint32_t said[MEMBERS];  // set of the kinds of statements

static void driver_work(struct member *m, uint32_t kind, struct slice payload)
{
    (void)m;
    (void)kind;
    (void)payload;
}

static void say_once(struct member *m, uint64_t place, enum council_statement what, struct slice body)
{
    uint8_t bytes[STATEMENT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct statement statement = {.run = m->job->run, .place = place, .what = what, .body = body};
    if (said[mesh_index(m)] >> what & 1) return;
    said[mesh_index(m)] |= 1u << what;
    statement_encode(&w, &statement, &m->key);
    check(!statement_read((struct slice){bytes, w.size}, &statement));
    job_statement_heard(m->job, &statement, mesh.now_ms, &mesh.out);
    mesh_collect(m);
}

static bool driver_look(struct member *m)
{
    uint8_t body[STATEMENT_BODY] = {0};
    struct writer w = writer_over(body, sizeof body);
    struct council_motion motion;
    const struct council_item *item = council_at(m->job, 0);
    if (!item) {
        council_proposal_write(&w, &proposal);
        if (m == mesh.members) say_once(m, 0, COUNCIL_PROPOSES, (struct slice){body, w.size});
        return false;
    }
    council_vote_write(&w, &(struct council_vote){.yes = true});
    say_once(m, item->opened, COUNCIL_VOTES, (struct slice){body, w.size});
    if (item->closed) say_once(m, item->opened, COUNCIL_SIGNS, (struct slice){body, CORE_SIG_SIZE});
    (void)council_motion_after(m->job, &item->run, 0, UINT32_MAX, &motion);
    check(council_vouches(m->job, UINT64_MAX, (struct council_vouch[COUNCIL_VOUCHED_MAX]){0}) <= 1);
    check(council_mirrors(m->job).size < MIRRORS_TEXT_SIZE);
    check(chain_members(m->job->chain) == MEMBERS);
    return item->outcome == COUNCIL_ADOPTED || item->outcome == COUNCIL_VOID;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const enum council_act acts[] = {COUNCIL_REPLACE,  COUNCIL_START, COUNCIL_END,
                                            COUNCIL_HONEST,   COUNCIL_BACK,  COUNCIL_ROUNDS,
                                            COUNCIL_DEADLINE, COUNCIL_VOUCH, COUNCIL_MIRRORS};
    static const uint8_t vouch[CORE_ID_SIZE + 4 + 1] = {[CORE_ID_SIZE] = 1, [CORE_ID_SIZE + 4] = 'a'};
    struct reader in = reader_over(data, size);
    struct council_spec spec = {.model = LEDGER_BYZANTINE, .turn = 1, .founder_count = MEMBERS, .is_public = true};
    uint8_t bytes[1024];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct core_hash run;
    mesh_prepare();
    memset(said, 0, sizeof said);
    for (uint32_t i = 0; i < MEMBERS; i++) spec.founders[i] = mesh.members[i].key.id;
    council_describe(&w, &spec, &run);
    proposal = (struct council_proposal){.act = acts[read_u8(&in) % (sizeof acts / sizeof *acts)],
                                         .lasts_ms = 600000,
                                         .description = {bytes, w.size},
                                         .member = spec.founders[MEMBERS - 1],
                                         .joins = {{1}},
                                         .value = 1000,
                                         .list = {(const uint8_t *)"http://a", 8}};
    if (proposal.act == COUNCIL_VOUCH) proposal.list = (struct slice){vouch, sizeof vouch};
    const bool ended = mesh_run(&council_kind, &run, (struct slice){bytes, w.size}, &in);
    check(ended || size > 1);  // without faults the fuzzer must reach the end
    return 0;
}
