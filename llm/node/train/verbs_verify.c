// The verb runs verify: repeats one trainer's part of a closed round (llm/node/train/replay.h), and reports the
// comparison.
#include <stdlib.h>

#include "core/json_values.h"
#include "llm/hip/device.h"
#include "runs/train/cut.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "llm/node/models/run_names.h"
#include "llm/node/train/verbs.h"
#include "node/protocol.h"
#include "llm/node/models/runs.h"
#include "node/runtime.h"
#include "node/home/self.h"
#include "llm/node/train/replay.h"

struct verify_state {
    struct session *session;
    struct work_parts *parts;
    struct replay *replay;  // NULL: it has ended
    struct local_run *run;  // counts as one of its users
    struct commit commit;
    bool state_breaks;  // its initial state isn't the final state of its last round
    uint64_t since_ms;
};

static void progress(void *context, enum replay_stage stage, enum replay_source source)
{
    static const char *const stages[REPLAY_STAGES] = {"parameters", "state", "dataset", "replay", "update"};
    const struct verify_state *v = context;
    const char *detail = stage == REPLAY_STEPS    ? "the same steps on this peer"
                         : stage == REPLAY_UPDATE ? "it differs: the committed update is fetched"
                         : source == REPLAY_FRESH ? "fresh"
                         : source == REPLAY_HERE  ? "here"
                         : stage == REPLAY_STATE  ? "fetched by hash from its trainer"
                                                  : "fetched by hash";
    session_send(v->session, json_pack("{s:s, s:s}", "stage", stages[stage], "detail", detail));
}

static const char *trainer_name(const struct verify_state *v, char name[64])
{
    return member_name(v->parts->protocol->peer, &v->commit.trainer, name);
}

static void fail(const struct verify_state *v, const struct replay_result *r)
{
    struct session *s = v->session;
    char name[64];
    switch (r->trouble) {
    case REPLAY_NOT_ASKED:
        session_fail(s, r->err, "try again", "fetching cannot start: %s", core_error_text(r->err));
        break;
    case REPLAY_NOT_FETCHED:
        session_fail(s, r->err == CORE_ERR_NOT_FOUND ? CORE_ERR_NOT_FOUND : CORE_ERR_UNREACHABLE,
                     "verify one of the newest rounds, while the peer that trained is up",
                     "%s of round %llu (%s) cannot be fetched: %s",
                     r->stage == REPLAY_PARAMS  ? "the parameters"
                     : r->stage == REPLAY_STATE ? "the trainer's state"
                                                : "the dataset",
                     (unsigned long long)v->commit.round + 1, trainer_name(v, name), core_error_text(r->err));
        break;
    case REPLAY_NOT_READ: session_fail(s, r->err, "try again", "the dataset cannot be read"); break;
    case REPLAY_NOT_TAKEN:
        session_fail(s, r->err, "look at the daemon's log", "the replay failed: %s",
                     r->why[0] ? r->why : core_error_text(r->err));
        break;
    case REPLAY_DONE: break;
    }
}

static void ended(void *context, const struct replay_result *r)
{
    struct verify_state *v = context;
    v->replay = NULL;
    if (r->trouble) {
        fail(v, r);
        return;
    }
    char name[64];
    const char *state = v->state_breaks    ? "its initial state differs from its final state of the round before"
                        : r->state_differs ? "the replay gives a different final state than it declared"
                                           : NULL;
    const bool equal = r->equal && !state && r->shards != SHARDS_DIFFER;
    json_t *o = json_pack("{s:o, s:I, s:i, s:s, s:o, s:b, s:o, s:o, s:i, s:f}", "run", json_hash(&v->run->id), "round",
                          (json_int_t)v->commit.round + 1, "slot", (int)v->commit.slot, "peer", trainer_name(v, name),
                          "id", json_id(&v->commit.trainer), "equal", equal, "update_root",
                          json_hash(&v->commit.update_root), "replayed_root", json_hash(&r->root), "tensors",
                          (int)v->run->spec.tensors, "seconds", (double)(v->parts->rt->now_ms - v->since_ms) / 1000.0);
    if (r->differs) {
        json_object_set_new(o, "tensor", json_string(tensors_at(spec_model(&v->run->spec), r->tensor).name));
        json_object_set_new(o, "tensor_hash", json_hash(&r->committed_tensor));
        json_object_set_new(o, "replayed_hash", json_hash(&r->replayed_tensor));
    } else if (!r->equal) {
        json_object_set_new(o, "tensor", json_string("unknown: the committed update can no longer be fetched"));
    }
    json_object_set_new(o, "state", state ? json_string(state) : json_null());
    json_object_set_new(o, "shards", json_pack("s?", shards_verdict_name(r->shards)));
    session_end(v->session, equal ? 0 : core_error_exit(CORE_ERR_VERIFY_FAILED), o);
}

static void tick(struct session *s, uint64_t now_ms)
{
    struct verify_state *v = s->state;
    if (!v->replay || !replay_waits(v->replay) || now_ms < s->told_ms + 5000) return;
    char name[64];
    session_wait(s, trainer_name(v, name), "what the replay needs has not arrived",
                 "check that the peer is up (`mycel peers`)");
}

static void closed(struct session *s)
{
    struct verify_state *v = s->state;
    if (v->replay) replay_cancel(v->replay);
    v->run->users--;
    free(v);
}

// The commit of the requested slot. Without one, preferably that of `member` if it `is_wanted`, and else another's.
static bool choose(const struct core_id *member, struct session *s, const struct cut *cut, bool is_wanted,
                   struct commit *out)
{
    double slot = session_number(s, "slot", -1);
    bool found = false;
    for (uint32_t i = 0; i < cut->count; i++) {
        struct commit c;
        if (commit_read(cut->commits[i], &c) || commit_is_audit(&c)) continue;
        if (slot >= 0 ? c.slot != (uint32_t)slot : found && id_equal(&out->trainer, member) == is_wanted) continue;
        *out = c;
        found = true;
    }
    return found;
}

// Did the trainer's commit of the round before count, and end with another state than this one began with?
static bool state_breaks(const struct peer *peer, const struct core_hash *run, const struct commit *commit,
                         struct cut *room)
{
    struct manifest m;
    struct slice value, certificate;
    uint64_t cut_height;
    if (commit->fresh || !peer_run_manifest(peer, run, commit->round, &m, &cut_height) || !cut_height ||
        !peer_run_decision(peer, run, cut_height, &value, &certificate) || cut_decode(value, room))
        return false;
    for (uint32_t i = 0; i < room->count; i++) {
        struct commit before;
        if (!commit_read(room->commits[i], &before) && id_equal(&before.trainer, &commit->trainer))
            return !hash_equal(&before.state_out, &commit->state_in);
    }
    return false;
}

// A replay needs a profile with fixed bits.
static bool replayable(struct session *s, const struct local_run *run)
{
    enum hip_profile profile;
    if (run_is_program(&run->spec)) {
        session_fail(s, CORE_ERR_UNSUPPORTED, "`mycel record show` checks their signatures",
                     "a script's units are signed, not checked: they cannot be replayed");
        return false;
    }
    if (!hip_profile_of(&run->spec.kernel_spec, &profile)) {
        session_fail(s, CORE_ERR_UNKNOWN_VERSION, "run the same version as the peers that trained",
                     "the run uses a numerics profile that this mycel doesn't support");
        return false;
    }
    if (hip_profile_replays(profile)) return true;
    session_fail(s, CORE_ERR_UNSUPPORTED, "train without --profile fast-bf16 to verify bit by bit",
                 "a run of profile %s cannot be replayed: its bits depend on the device", hip_profile_name(profile));
    return false;
}

// The training text stays with its trainer.
static bool can_read_text(const struct work_parts *p, struct session *s, const struct local_run *run,
                          const struct commit *commit)
{
    char name[64];
    if (!run->spec.own_text[0] || id_equal(&commit->trainer, &p->self->key.id)) return true;
    member_name(p->protocol->peer, &commit->trainer, name);
    session_fail(s, CORE_ERR_UNSUPPORTED, "run the same command there",
                 "only %s can replay its part: it trained on its private text", name);
    return false;
}

void verb_runs_verify(struct work_parts *p, struct session *s)
{
    struct local_run *run;
    struct run_status status;
    if (run_answered_as_public(p->runs, s, PUBLIC_VERB_VERIFY)) return;
    if (!run_resolve(p->runs, s, &run, &status) || !replayable(s, run)) return;
    if (json_object_get(s->request, "unit")) {
        session_fail(s, CORE_ERR_USAGE, "give --slot", "only a public run has numbered units");
        return;
    }
    struct verify_state *v = calloc(1, sizeof *v);
    struct cut *cut = malloc(sizeof *cut);
    if (!v || !cut) {
        free(v);
        free(cut);
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the replay cannot start");
        return;
    }
    const struct wrong_work *wrong = &status.wrong_work;
    const double head = status.head ? (double)status.head->round : 0;
    const double asked = session_number(s, "round", wrong->round ? (double)wrong->round : head);
    uint64_t round = asked > 0 ? (uint64_t)asked : 0, cut_height = 0;
    struct manifest after;
    struct slice value, certificate;
    const struct peer *peer = p->protocol->peer;
    struct replay_task task = {.run = run, .progress = progress, .ended = ended, .context = v};
    bool known = round > 0 && peer_run_manifest(peer, &run->id, round - 1, &task.manifest, &cut_height) &&
                 peer_run_manifest(peer, &run->id, round, &after, &cut_height) && cut_height &&
                 peer_run_decision(peer, &run->id, cut_height, &value, &certificate) && !cut_decode(value, cut);
    // Only its trainer can check a part with a private text.
    const bool is_suspect = round == wrong->round;
    const bool chosen = known && choose(is_suspect ? &wrong->trainer : &p->self->key.id, s, cut,
                                        is_suspect || run->spec.own_text[0], &task.commit);
    const bool breaks = chosen && state_breaks(peer, &run->id, &task.commit, cut);
    free(cut);
    if (!chosen) {
        free(v);
        if (known)
            session_fail(s, CORE_ERR_NOT_FOUND, "`mycel runs show ID --round R` lists them",
                         "no peer trained slot %d in round %llu", (int)session_number(s, "slot", -1),
                         (unsigned long long)round);
        else if (head < 1)
            session_fail(s, CORE_ERR_NOT_FOUND, "`mycel runs` shows its progress",
                         "the run has closed no round yet, so there is nothing to check");
        else
            session_fail(s, CORE_ERR_NOT_FOUND, "give a closed round",
                         "round %llu not found: the newest closed is %.0f", (unsigned long long)round, head);
        return;
    }
    if (!can_read_text(p, s, run, &task.commit)) {
        free(v);
        return;
    }
    v->session = s;
    v->parts = p;
    v->run = run;
    run->users++;
    v->commit = task.commit;
    v->state_breaks = breaks;
    v->since_ms = p->rt->now_ms;
    s->state = v;
    s->hooks = (struct session_hooks){.tick = tick, .closed = closed};
    if (replay_start(&v->replay, p, &task))
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the replay cannot start");
}
