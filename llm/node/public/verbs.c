#include "llm/node/public/verbs.h"

#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "llm/node/models/public_names.h"
#include "llm/node/public/guest_part.h"
#include "llm/node/public/run_report.h"
#include "llm/node/public/steward_part.h"
#include "llm/node/public/vote_inputs.h"
#include "node/control/names.h"
#include "node/doctor/checks.h"
#include "node/home/self.h"
#include "node/look/work_list.h"
#include "node/runs/removed_runs.h"
#include "node/runtime.h"

enum { REMOVAL_PATIENCE_MS = 60000 };

// A guest knows only the run that it follows.
static bool view_at(const struct public_runs *all, uint32_t index, struct public_view *out)
{
    if (all->role == &steward_role) {
        const struct job *job = peer_job_at(all->parts->protocol->peer, index, &public_kind);
        if (job) *out = public_view_of(all, job);
        return job;
    }
    struct guest *guest = all->role && !index ? ((struct guest_part *)all->own)->guest : NULL;
    const struct guest_status s = guest ? guest_status(guest) : (struct guest_status){0};
    if (s.spec) *out = (struct public_view){all, s.run, s.spec, s.head, guest_history(guest), NULL};
    return s.spec;
}

static bool fits(void *own, const char *text)
{
    const struct public_runs *all = own;
    struct public_view v;
    if (all->role->is_steward) return public_run_fits(all->parts->runs, text);
    return view_at(all, 0, &v) && (!text || name_fit(text, v.run.bytes, CORE_HASH_SIZE, v.spec->training.name));
}

// For a text that fits. False: the session has failed.
static bool find_view(const struct public_runs *all, struct session *s, const char *text, struct public_view *out)
{
    if (!all->role->is_steward) return view_at(all, 0, out);
    const struct job *job = public_run_named(all->parts->runs, s, text);
    if (job) *out = public_view_of(all, job);
    return job;
}

// ---- runs show ----

static void show(const struct public_view *v, struct session *s)
{
    const double asked = session_number(s, "round", -1);
    if (asked < 0) {
        const bool is_wrong = v->head && !public_manifest_is_result(v->head);
        session_end(s, is_wrong ? core_error_exit(CORE_ERR_VERIFY_FAILED) : 0, public_run_details_json(v));
        return;
    }
    const uint32_t number = session_count(s, "round", 0);
    json_t *o = public_round_details_json(v, number);
    if (o)
        session_end(s, 0, o);
    else
        session_fail(s, CORE_ERR_NOT_FOUND,
                     v->job ? "give a closed round, from 1 on" : "a guest has only the latest rounds",
                     "round %u not found: the newest closed is %llu", number,
                     (unsigned long long)(v->head ? v->head->round : 0));
}

// ---- runs rm ----

struct removal {
    struct public_runs *all;
    struct core_hash run;
};

// The run is gone for good by now, and its objects follow even if the command doesn't wait for that.
static void answer_when_deleted(struct session *s, uint64_t now_ms)
{
    const struct removal *r = s->state;
    if (public_runs_find(r->all, &r->run) && now_ms < s->started_ms + REMOVAL_PATIENCE_MS) return;
    session_end(s, 0, json_pack("{s:o, s:s}", "id", json_hash(&r->run), "state", "removed"));
}

static void close_removal(struct session *s)
{
    free(s->state);
}

static void remove_run(struct public_runs *all, struct session *s, const struct public_view *v)
{
    if (!steward_part_is_over(all, v->job)) {
        session_fail(s, CORE_ERR_REFUSED, "the stewards can vote to end it: `mycel council propose end RUN`",
                     "the run is in progress");
        return;
    }
    struct removal *r = malloc(sizeof *r);
    const enum core_err err = r ? removed_runs_add_idle(all->parts->folders, &v->run) : CORE_ERR_NO_MEMORY;
    if (err) {
        free(r);
        session_fail(s, err,
                     err == CORE_ERR_IN_USE ? "try again when no command reads its record" : "look at the daemon's log",
                     "the run cannot be removed: %s", core_error_text(err));
        return;
    }
    *r = (struct removal){all, v->run};
    struct public_run *run = public_runs_find(all, &r->run);
    if (run) public_run_end(run);
    s->state = r;
    s->hooks = (struct session_hooks){.tick = answer_when_deleted, .closed = close_removal};
}

// ---- the hooks for llm/node/models ----

static void answer(void *own, struct session *s, enum public_verb verb)
{
    struct public_view v;
    if (!find_view(own, s, session_text(s, "run"), &v)) return;
    if (verb == PUBLIC_VERB_SHOW)
        show(&v, s);
    else if (!v.job)
        session_fail(s, CORE_ERR_REFUSED, "`mycel down` stops this guest, at no cost to the run",
                     "this peer is a guest of the run, and can only train");
    else if (verb == PUBLIC_VERB_VERIFY)
        public_verb_verify(own, s, v.job);
    else if (verb == PUBLIC_VERB_REMOVE)
        remove_run(own, s, &v);
    else
        session_fail(s, CORE_ERR_REFUSED, "`mycel council propose end RUN` asks them",
                     "a public run can't be paused, and only the stewards' vote ends it");
}

static void list(void *own, json_t *runs)
{
    struct public_view v;
    for (uint32_t i = 0; view_at(own, i, &v); i++) json_array_append_new(runs, public_run_row_json(&v));
}

static bool is_leased(void *own, const struct core_hash *object)
{
    return lease_book_has(&((struct public_runs *)own)->book, object);
}

const struct public_run_hooks public_run_hooks = {
    .fits = fits, .answer = answer, .list = list, .is_leased = is_leased, .prepare = vote_inputs_prepare};

// ---- reports ----

static const char *text_of(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

void public_list_work(struct public_runs *all, struct work_list *l)
{
    struct public_view v;
    for (uint32_t i = 0; view_at(all, i, &v); i++) {
        if (v.head && v.head->stage == PUBLIC_FINISHED) continue;
        char title[WORK_TITLE_SIZE];
        const struct run_spec *t = &v.spec->training;
        json_t *row = public_run_row_json(&v), *progress = json_object_get(row, "progress");
        const json_t *wait = json_object_get(row, "waiting");
        snprintf(title, sizeof title, "%s%spublic, %s", t->name, t->name[0] ? ": " : "",
                 text_of(json_object_get(row, "public"), "summary"));
        work_list_add(
            l, &(struct work_item){.kind = WORK_OF_RUN,
                                   .id = {v.run.bytes, CORE_HASH_SIZE},
                                   .owner = &t->creator,
                                   .title = title,
                                   .state = strcmp(text_of(row, "state"), "running") ? WORK_WAITING : WORK_RUNNING,
                                   .created_s = t->created_ms / 1000,
                                   .done = v.head ? v.head->model.trained : 0,
                                   .total = public_rounds(v.spec, v.head),
                                   .left_s = json_number_value(json_object_get(progress, "left_s")),
                                   .progress = progress,
                                   .cause = json_is_object(wait) ? text_of(wait, "cause") : text_of(row, "stage"),
                                   .remedy = text_of(wait, "remedy")});
        json_decref(row);
    }
}

void public_checks(struct public_runs *all, struct checks *c)
{
    struct public_view v;
    for (uint32_t i = 0; view_at(all, i, &v) && v.job; i++) {
        const struct steward_status s = steward_status(v.job);
        for (uint32_t k = 0; s.head && s.head->stage != PUBLIC_FINISHED && k < s.head->stewards.count; k++) {
            char name[64];
            if (s.differences[k].round)
                checks_add(c, TROUBLE_STEWARD_DIFFERS,
                           member_name(all->parts->protocol->peer, &s.head->stewards.ids[k], name), NULL);
        }
        if (public_error_is_refusal(s.err) && !all->parts->rt->disk.full)
            checks_add(c, TROUBLE_PUBLIC_UNFIT, all->parts->self->own.name, "why",
                       s.why && s.why[0] ? s.why : core_error_text(s.err), NULL);
    }
}

static json_t *own_credit_json(const struct public_runs *all)
{
    const struct guest_status s = guest_status(((struct guest_part *)all->own)->guest);
    const struct self *self = all->parts->self;
    struct public_guest own = {.id = self->key.id, .standing = s.standing, .outcome = s.outcome, .credit = s.credit};
    snprintf(own.name, sizeof own.name, "%s", self->own.name);
    return public_guests_json(&(struct public_state){.guest_count = 1, .guests = &own}, 1);
}

void public_add_credits(struct public_runs *all, json_t *credits)
{
    struct public_view v;
    if (!all->role) return;
    json_t *runs = json_array();
    for (uint32_t i = 0; view_at(all, i, &v); i++) {
        json_t *guests = v.job ? public_guests_json(steward_status(v.job).state, UINT32_MAX) : own_credit_json(all);
        json_array_append_new(
            runs, json_pack("{s:o, s:b, s:o}", "id", json_hash(&v.run), "only_self", !v.job, "guests", guests));
    }
    json_object_set_new(credits, "public_runs", runs);
}

// Guests have no rows, since no member may ask them.
json_t *public_training(struct public_runs *all, struct session *s)
{
    const char *name = session_text(s, "id");
    struct public_view v;
    if (!all->role || !fits(all, name) || !find_view(all, s, name, &v)) return NULL;
    json_t *row = public_run_row_json(&v);
    json_t *o = json_pack("{s:s, s:o, s:s, s:b, s:s, s:O, s:[], s:[], s:o}", "kind", "run", "id", json_hash(&v.run),
                          "state", text_of(row, "state"), "starts_scripts", false, "unit", "token", "progress",
                          json_object_get(row, "progress"), "rows", "absent", "curves",
                          session_flag(s, "brief") ? json_array() : public_run_curves_json(&v));
    json_decref(row);
    return o;
}
