#include "llm/node/train/train_public.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/json_values.h"
#include "llm/hip/device.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/tensors.h"
#include "llm/node/models/public_names.h"
#include "llm/record/public_plan.h"
#include "llm/record/public_step.h"
#include "mesh/store/object.h"
#include "node/clock.h"
#include "node/control/control_server.h"
#include "node/driver.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/store/shared_store.h"
#include "runs/council/council.h"
#include "runs/train/public/steward.h"

enum { HOME_BYTES_PER_MS = 2500 };  // a slow home's download, 20 Mbit/s

static bool refuse(struct session *s, const char *remedy, const char *why)
{
    session_fail(s, CORE_ERR_USAGE, remedy, "%s", why);
    return false;
}

static bool is_count(double number, uint32_t least)
{
    return number >= least && number <= PUBLIC_PLACES && number == floor(number);
}

bool train_public_allows(const struct work_parts *p, struct session *s, const struct train_request *r)
{
    if (!charter_is_public(&p->self->charter))
        return !train_given(r->honest) || refuse(s, "leave --honest out, or found a mesh by `mycel init NAME --public`",
                                                 "this mesh is private, so it has no guests");
    if (!r->propose && !r->dry_run)
        return refuse(s, "add --propose", "in a public mesh, only a quorum of stewards starts a run");
    if (!is_count(r->honest, 0))
        return refuse(s, "give --honest N, from 0 to 4096; 0 if only vouched guests are to count",
                      train_given(r->honest)
                          ? "the number of honest guests is out of range"
                          : "a public run needs the number of honest guests that the stewards count on");
    if (train_given(r->copies) && !is_count(r->copies, 1))
        return refuse(s, "give 1 to 4096", "the number of copies is out of range");
    if (train_given(r->epochs))
        return refuse(s, "give --rounds or --for", "a public run draws its windows at random, and has no epochs");
    if (train_given(r->audits)) return refuse(s, "leave --audits out", "a public run checks every unit anyway");
    return true;
}

const struct run_spec *train_public_parent(const struct work_parts *p, struct session *s, const struct train_request *r,
                                           struct run_spec *spec)
{
    const struct job *job = public_run_named(p->runs, s, r->from);
    if (!job) return NULL;
    const struct steward_status status = steward_status(job);
    if (!status.head || status.head->stage != PUBLIC_FINISHED) {
        session_fail(s, CORE_ERR_REFUSED, "wait for its end, or propose that: `mycel council propose end RUN`",
                     "that run hasn't finished, so it may still go back");
    } else if (!public_manifest_is_result(status.head)) {
        session_fail(s, CORE_ERR_VERIFY_FAILED, "`mycel runs show RUN` names the remedy", "that run holds wrong work");
    } else if (train_given(r->from_round) && r->from_round != (double)status.head->round) {
        (void)refuse(s, "leave the round out", "a public run continues only from another one's last model");
    } else {
        spec->from = job->run;
        spec->from_round = status.head->round;
        spec->params = status.head->model.params;
        return &status.spec->training;
    }
    return NULL;
}

static uint32_t count_vouched(const struct work_parts *p)
{
    return council_vouched_owners(council_of(p->protocol->peer));
}

bool train_public_plan(const struct work_parts *p, struct session *s, const struct train_request *r,
                       struct run_spec *spec, struct train_plan *plan)
{
    enum hip_profile profile;
    if (!hip_profile_of(&spec->kernel_spec, &profile) || !hip_profile_replays(profile))
        return refuse(s, "leave --profile out", "a public run needs the same bits on every device");
    if (!train_given(r->deadline_s)) {
        const uint64_t deadline_ms = spec->deadline_ms + tensors_elements(spec_model(spec)) / HOME_BYTES_PER_MS;
        spec->deadline_ms = deadline_ms < PUBLIC_DAY_MS ? (uint32_t)deadline_ms : PUBLIC_DAY_MS;
    }
    if (spec->time_ms && spec->deadline_ms) {
        const uint64_t rounds = MAX(spec->time_ms / spec->deadline_ms, 1);
        spec->rounds = (uint32_t)MIN(rounds, RUN_ROUNDS_MAX);
    }
    spec->time_ms = 0;
    spec->hurries = spec->judged_by_voters = spec->audits_each_trainer = plan->follows_line = false;
    spec->audit_rate = spec->windows_most = 0;
    const struct public_spec copied = {.copies = train_count(r->copies, 0)};
    plan->readers =
        MAX(public_units(&copied, spec->rounds, train_count(r->honest, 0)), public_vouched_units(count_vouched(p)));
    if (!plan->given.outer) public_plan_outer(spec, plan->readers);
    plan->given.outer = true;
    const char *why = public_training_refusal(spec);
    if (why)
        session_fail(s, CORE_ERR_USAGE,
                     spec->own_text[0] ? "give a text that all may read" : "give --deadline 1s or more",
                     "the run cannot be public: %s", why);
    return !why;
}

static void describe(const struct self *self, const struct train_request *r, const struct run_spec *training,
                     struct public_spec *spec)
{
    const struct roster *roster = &self->revoked.roster;
    spec->training = *training;
    spec->training.created_ms = node_wall_ms();
    spec->mesh = self->charter.id;
    for (uint32_t i = 0; i < roster->count; i++) spec->stewards.ids[spec->stewards.count++] = roster->stewards[i].id;
    spec->honest = train_count(r->honest, 0);
    spec->copies = train_count(r->copies, 0);
    spec->rules = PUBLIC_RULES_2_1;
    public_spec_plan_waits(spec);
}

static enum core_err store_block_key(struct work_parts *p, struct public_spec *spec)
{
    const struct core_hash key = public_block_key(&p->self->key, spec->training.created_ms);
    pthread_mutex_lock(&p->store->mutex);
    enum core_err err =
        object_put(p->store->store, &(struct slice){key.bytes, sizeof key.bytes}, 1, &spec->block_key_object);
    if (!err) err = object_pin(p->store->store, &spec->block_key_object);
    pthread_mutex_unlock(&p->store->mutex);
    return err ? err : shared_store_sync(p->store);
}

enum core_err train_public_propose(struct work_parts *p, struct session *s, const struct train_request *r,
                                   const struct run_spec *training, char *why)
{
    struct public_spec *spec = calloc(1, sizeof *spec);
    uint8_t bytes[DESCRIPTION_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct core_hash run, id;
    if (!spec) return CORE_ERR_NO_MEMORY;
    describe(p->self, r, training, spec);
    if (r->dry_run) {
        session_end(s, 0, json_pack("{s:o}", "plan", public_plan_json(spec, NULL, count_vouched(p))));
        free(spec);
        return CORE_ERR_OK;
    }
    enum core_err err = store_block_key(p, spec);
    public_spec_encode(&w, spec, &p->self->key, &run);
    const struct driver_proposal proposal = {.description = {bytes, w.size}, .made_ms = spec->training.created_ms};
    if (!err) err = w.overflowed ? CORE_ERR_TOO_LARGE : drivers_propose(p->drivers, &proposal, &id);
    if (err == CORE_ERR_TOO_LARGE)
        snprintf(why, CONFIG_WHY_SIZE, "its description, with %u tensors, doesn't fit into a proposal",
                 training->tensors);
    if (err == CORE_ERR_LIMIT)
        snprintf(why, CONFIG_WHY_SIZE, "this steward has too many proposals, open or of today: 'mycel council ls'");
    if (!err)
        session_end(s, 0,
                    json_pack("{s:o, s:o, s:i, s:o}", "proposal", json_hash(&id), "run", json_hash(&run), "quorum",
                              (int)public_quorum(&spec->stewards), "plan",
                              public_plan_json(spec, NULL, count_vouched(p))));
    free(spec);
    return err;
}
