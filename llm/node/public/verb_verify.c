// `runs verify` on a steward. Its own machine replays a counted unit, and so a difference also reaches the others.
#include <stdlib.h>

#include "core/json_values.h"
#include "llm/node/public/steward_part.h"
#include "llm/node/public/verbs.h"
#include "node/control/control_server.h"
#include "node/runtime.h"

enum { ASK_AGAIN_MS = 5000 };

struct verification {
    struct public_runs *all;
    struct core_hash run;
    uint64_t round;
    uint32_t unit;
    struct public_result counted;
    uint64_t asked_ms;
    enum core_err told;  // the last failure that the client knows
};

static void ask(struct verification *v, uint64_t now_ms)
{
    v->asked_ms = now_ms;
    steward_part_tell(v->all, &v->run,
                      &(struct steward_event){.kind = STEWARD_SUSPECT, .round = v->round, .unit = v->unit});
}

static void answer_when_replayed(struct session *s, uint64_t now_ms)
{
    struct verification *v = s->state;
    const struct job *job = peer_job_find(v->all->parts->protocol->peer, &v->run, &public_kind);
    struct public_result own;
    if (!job) {
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel runs` lists the others", "the run was removed meanwhile");
        return;
    }
    if (steward_suspected_result(job, v->round, v->unit, &own)) {
        const bool is_equal = public_result_equal(&own, &v->counted);
        session_end(s, is_equal ? 0 : core_error_exit(CORE_ERR_VERIFY_FAILED),
                    json_pack("{s:o, s:I, s:i, s:b, s:o, s:o, s:f}", "run", json_hash(&v->run), "round",
                              (json_int_t)v->round + 1, "unit", (int)v->unit, "equal", is_equal, "update_root",
                              json_hash(&v->counted.update), "replayed_root", json_hash(&own.update), "seconds",
                              (double)(now_ms - s->started_ms) / 1000));
        return;
    }
    const struct steward_status status = steward_status(job);
    if (status.err && status.err != v->told)
        session_wait(s, "", status.why && status.why[0] ? status.why : core_error_text(status.err), "it keeps trying");
    v->told = status.err;
    // A job whose disk is full takes no events.
    if (!status.is_replaying && now_ms >= v->asked_ms + ASK_AGAIN_MS) ask(v, now_ms);
}

static void close_verification(struct session *s)
{
    struct verification *v = s->state;
    v->all->is_verifying = false;
    free(v);
}

// Without a request: the first wrong round, else the latest one that has summed a unit.
static uint64_t choose_round(const struct job *job, const struct public_manifest *head)
{
    const struct public_history history = steward_history(job);
    struct public_manifest m;
    uint64_t number = head->round;
    if (head->wrong_round != PUBLIC_NO_ROUND) return head->wrong_round + 1;
    while (number > 1 && history.manifest_at(history.context, number, &m) && !m.counted) number--;
    return number;
}

// False: the session has failed.
static bool choose_unit(struct session *s, const struct job *job, struct verification *v)
{
    const struct public_manifest *head = steward_status(job).head;
    const struct public_history history = steward_history(job);
    const bool has_round = json_object_get(s->request, "round");
    const uint64_t newest = head ? head->round : 0;
    const unsigned long long number = has_round || !head ? session_count(s, "round", 0) : choose_round(job, head);
    struct public_manifest m;
    if (!number || number > newest || !history.manifest_at(history.context, number, &m)) {
        session_fail(s, CORE_ERR_NOT_FOUND, "give a closed round, from 1 on",
                     "round %llu not found: the newest closed is %llu", number, (unsigned long long)newest);
        return false;
    }
    v->round = number - 1;
    v->unit = session_count(s, "unit", m.counted ? 63 - (uint32_t)__builtin_clzll(m.counted) : 0);
    if (v->unit >= PUBLIC_UNITS_MAX || !(m.counted >> v->unit & 1)) {
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel runs show RUN --round R` lists its units",
                     "round %llu has summed no unit %u", number, v->unit);
        return false;
    }
    if (public_round_is_void(&history, v->round, newest)) {
        session_fail(s, CORE_ERR_REFUSED, "give a round that counts", "round %llu is void: the run has gone back",
                     number);
        return false;
    }
    v->counted = m.results[v->unit];
    return true;
}

void public_verb_verify(struct public_runs *all, struct session *s, const struct job *job)
{
    struct verification chosen = {.all = all, .run = job->run};
    if (json_object_get(s->request, "slot")) {
        session_fail(s, CORE_ERR_USAGE, "give --unit", "a public run has units, and no slots");
        return;
    }
    if (!choose_unit(s, job, &chosen)) return;
    if (all->is_verifying) {
        session_fail(s, CORE_ERR_IN_USE, "wait for its end", "another command replays a unit on this steward");
        return;
    }
    struct verification *v = malloc(sizeof *v);
    if (!v) {
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the unit cannot be replayed");
        return;
    }
    *v = chosen;
    all->is_verifying = true;
    s->state = v;
    s->hooks = (struct session_hooks){.tick = answer_when_replayed, .closed = close_verification};
    session_send(s, json_pack("{s:s, s:o}", "stage", "replay", "detail",
                              json_sprintf("unit %u of round %llu", v->unit, (unsigned long long)v->round + 1)));
    ask(v, all->parts->rt->now_ms);
}
