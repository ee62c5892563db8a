// The verb credits: what each member gave and took. The loop lists the runs that this peer knows, and counts the
// objects that the store keeps for each member; a worker reads the runs' journals (node/runs/credits.h).
#include <stdlib.h>

#include "core/json_values.h"
#include "gossip/gossip.h"
#include "node/control/control_server.h"
#include "node/driver.h"
#include "node/runs/verbs_credits.h"
#include "node/store/keeper.h"
#include "node/protocol.h"
#include "node/runs/credits.h"
#include "node/runtime.h"

struct credits_job {
    struct worker_job job;
    struct control_server *control;
    uint64_t session;
    const struct home *home;
    const struct drivers *kinds;
    struct protocol *protocol;
    struct core_hash *runs;
    uint32_t count;
    struct credits credits;
};

// ---- the store ----

// Finds the members that want an object under a name, each once; a pin is a copy that a member keeps for itself.
static uint32_t wanters(const struct keep *keep, const struct core_hash *root, struct core_id *out, uint32_t max)
{
    struct keep_claim c;
    uint32_t count = 0;
    for (uint32_t i = 0; count < max && keep_claim_at(keep, root, i, &c); i++) {
        uint32_t k = 0;
        while (k < count && !id_equal(&out[k], &c.member)) k++;
        if (!c.holds && c.name.size && k == count) out[count++] = c.member;
    }
    return count;
}

static bool wants(const struct keep *keep, const struct core_hash *root, const struct core_id *member)
{
    struct keep_claim c;
    for (uint32_t i = 0; keep_claim_at(keep, root, i, &c); i++)
        if (!c.holds && id_equal(&c.member, member)) return true;
    return false;
}

static void count_store(struct credits *credits, const struct keep *keep)
{
    enum { WANTERS = 64 };
    struct core_id by[WANTERS];
    struct keep_object o;
    struct keep_claim c;
    for (uint32_t at = 0; at < keep_count(keep); at++) {
        keep_at(keep, at, &o);
        const uint32_t count = wanters(keep, &o.root, by, WANTERS);
        for (uint32_t i = 0; count && keep_claim_at(keep, &o.root, i, &c); i++) {
            if (!c.holds || wants(keep, &o.root, &c.member)) continue;
            credits_of(credits, &c.member)->keeps_bytes += o.size;
            for (uint32_t k = 0; k < count; k++) credits_of(credits, &by[k])->kept_bytes += o.size / count;
        }
    }
}

// ---- the runs ----

static void credits_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct credits_job *j = (struct credits_job *)job;
    job->err = credits_count(&j->credits, j->kinds, j->home, j->runs, j->count, &job->cancelled);
}

static json_t *kinds_json(const uint64_t counts[CREDIT_KINDS])
{
    json_t *o = json_object();
    for (int i = 0; i < CREDIT_SCRIPTS; i++)
        json_object_set_new(o, credit_kind_names[i], json_integer((json_int_t)counts[i]));
    return o;
}

static json_t *table_json(const struct credits_job *j)
{
    json_t *members = json_array();
    for (uint32_t i = 0; i < j->credits.count; i++) {
        const struct credit *c = &j->credits.members[i];
        struct gossip_member m;
        const bool known = gossip_member_find(peer_gossip(j->protocol->peer), &c->id, &m) && m.name.size;
        json_t *o = json_pack("{s:o, s:o, s:I}", "id", json_id(&c->id), "name",
                              known ? json_stringn((const char *)m.name.data, m.name.size) : json_null(), "units",
                              (json_int_t)c->units);
        json_object_set_new(o, "gave", kinds_json(c->gave));
        json_object_set_new(o, "own", kinds_json(c->own));
        json_object_set_new(o, "took", kinds_json(c->took));
        json_object_set_new(o, "parts",
                            json_pack("{s:I, s:I, s:I}", "gave", (json_int_t)c->parts.gave, "own",
                                      (json_int_t)c->parts.own, "took", (json_int_t)c->parts.took));
        json_object_set_new(o, "script_rows",
                            json_pack("{s:I, s:I, s:I}", "gave", (json_int_t)c->gave[CREDIT_SCRIPTS], "own",
                                      (json_int_t)c->own[CREDIT_SCRIPTS], "took", (json_int_t)c->took[CREDIT_SCRIPTS]));
        json_object_set_new(o, "keeps_bytes", json_integer((json_int_t)c->keeps_bytes));
        json_object_set_new(o, "kept_bytes", json_integer((json_int_t)c->kept_bytes));
        json_array_append_new(members, o);
    }
    json_t *kinds = json_array();
    for (int i = 0; i < CREDIT_SCRIPTS; i++) json_array_append_new(kinds, json_string(credit_kind_names[i]));
    json_t *table = json_pack("{s:i, s:o, s:o}", "runs", (int)j->credits.runs, "kinds", kinds, "members", members);
    DRIVERS_EACH(j->kinds, add_credits, row->add_credits(own, table));
    return table;
}

static void credits_done(struct worker_job *job)
{
    struct credits_job *j = (struct credits_job *)job;
    struct session *s = control_session_find(j->control, j->session);
    if (s && job->err)
        session_fail(s, job->err, "look at HOME/runs", "the runs' journals cannot be read: %s",
                     core_error_text(job->err));
    else if (s)
        session_end(s, 0, table_json(j));
    credits_free(&j->credits);
    free(j->runs);
    free(j);
}

void verb_credits(struct run_folders *all, const struct keeper *keeper, struct session *s)
{
    struct credits_job *j = calloc(1, sizeof *j);
    if (j) j->runs = run_folders_ids(all, &j->count);
    if (!j || !j->runs) {
        free(j);
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the credits cannot be counted");
        return;
    }
    j->control = s->server;
    j->session = s->serial;
    j->home = &all->rt->home;
    j->kinds = all->drivers;
    j->protocol = all->protocol;
    count_store(&j->credits, keeper->keep);
    j->job = (struct worker_job){.name = "credits", .priority = JOB_NORMAL, .run = credits_run, .done = credits_done};
    worker_submit(&all->rt->clients, &j->job);
}
