// Reports for clients that follow a run: a line for each closed round, why it waits, and how it ended. For `train`
// after the start, and for `attach`.
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "node/control/control_server.h"
#include "llm/node/train/follow.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "llm/node/models/run_names.h"
#include "llm/node/train/run_json.h"
#include "llm/node/train/work.h"
#include "llm/node/train/verbs.h"
#include "node/protocol.h"
#include "llm/node/models/runs.h"
#include "llm/node/models/wrong_work.h"
#include "node/runtime.h"

enum {
    WAIT_TOLD_MS = 5000,
    STEPS_TOLD_MS = 1000,
    REASON_MS = 500,  // the reason for a cancellation may arrive after the cancellation
};

static void follow_end(struct session *s, struct run_status *status)
{
    const struct follower *f = s->state;
    const struct manifest *head = status->head;
    const char *state = run_state_told(f->run, status);
    json_t *all = run_json(f->runs, f->run, status);
    json_t *end =
        json_pack("{s:o, s:s, s:I, s:o, s:o}", "run", json_hash(&f->run->id), "state", state, "round",
                  (json_int_t)head->round, "val_loss", head->val_round ? json_number(head->val_loss) : json_null(),
                  "params_hash", json_hash(&head->params));
    json_object_set(end, "val_bits", json_object_get(all, "val_bits"));
    json_object_set(end, "first_bits", json_object_get(all, "first_bits"));
    json_object_set(end, "tested", json_object_get(all, "tested"));
    json_object_set(end, "test", json_object_get(all, "test"));
    json_object_set(end, "failure", json_object_get(all, "failure"));
    if (run_is_program(&f->run->spec)) json_object_set(end, "program", json_object_get(all, "program"));
    json_object_set(end, "wrong_work", json_object_get(all, "wrong_work"));
    json_decref(all);
    if (json_is_object(json_object_get(end, "wrong_work")) && !wrong_work_allowed(s))
        session_end(s, core_error_exit(CORE_ERR_VERIFY_FAILED), end);
    else
        session_end(s, strcmp(state, "done") ? 1 : 0, end);
}

// The round's held-out loss is still being measured: its line waits for it, until the next round closes.
static bool awaits_loss(const struct local_run *run, const struct run_status *status, uint64_t round)
{
    const uint32_t every = run->spec.val_every;
    return run->spec.level > 0 && every && (round % every == 0 || round >= status->rounds) &&
           status->head->round == round && status->val_round < round && status->head->state == RUN_RUNNING;
}

// Members that are fetching the model and the text, while the run's time doesn't count yet.
static json_t *getting_json(const struct runs *runs, const struct run_status *status)
{
    const struct run_member *least = NULL;
    for (uint32_t i = 0; i < status->head->member_count; i++) {
        const struct run_member *m = &status->head->members[i];
        if (!least || status->percent[m->slot] < status->percent[least->slot]) least = m;
    }
    if (!least || status->percent[least->slot] == 100) return NULL;
    char name[64], cause[96];
    const bool self = id_equal(&least->id, &runs->self->key.id);
    snprintf(cause, sizeof cause, "has %u %% of the model and the text", status->percent[least->slot]);
    return json_pack("{s:s, s:s, s:s, s:b, s:i}", "peer",
                     self ? runs->self->own.name : member_name(runs->protocol->peer, &least->id, name), "cause", cause,
                     "remedy", "the time counts from when most peers have them", "self", self, "percent",
                     (int)status->percent[least->slot]);
}

// Warns if far fewer rounds fit into the time than planned, as soon as a few steps show how long a round takes here.
// Before that, it warns as soon as it is certain that not even one fits.
static void tell_pace(struct session *s, struct follower *f, const struct run_status *status)
{
    const struct run_spec *spec = &f->run->spec;
    double step_s;
    if (f->told_pace || !spec->time_ms || status->head->round > 0) return;
    f->told_pace = work_train_pace(f->run, &step_s);
    const double round_s = step_s * spec->hyper.inner_steps, time_s = (double)spec->time_ms / 1000;
    if (f->told_pace ? 2 * time_s > spec->rounds * round_s : time_s > round_s) return;
    f->told_pace = true;
    const double fit = time_s / round_s;
    session_send(
        s, json_pack("{s:{s:i, s:f, s:f}}", "slower", "planned", (int)spec->rounds, "rounds", fit, "round_s", round_s));
}

// For a client that shows a bar. That isn't news, so it doesn't put off telling what the run waits for.
static void tell_steps(struct session *s, struct follower *f, uint64_t now_ms)
{
    if (!json_is_true(json_object_get(s->request, "progress")) || now_ms < f->told_steps_ms + STEPS_TOLD_MS) return;
    json_t *steps = work_train_steps_json(f->run);
    const uint64_t told_ms = s->told_ms;
    if (steps || f->told_steps_ms) session_send(s, json_pack("{s:o}", "progress", steps ? steps : json_null()));
    f->told_steps_ms = steps ? now_ms : 0;
    s->told_ms = told_ms;
}

static void tell_scoring(struct session *s, const struct follower *f, uint64_t now_ms)
{
    const struct run_test *t = &f->run->test;
    char cause[96];
    if (now_ms < s->told_ms + WAIT_TOLD_MS) return;
    const int percent = (int)(100 * t->scored / t->rows);
    snprintf(cause, sizeof cause, "scores the test rows %s the training: %d %%",
             t->stage == RUN_TEST_BEFORE ? "before" : "after", percent);
    session_send(s, json_pack("{s:{s:s, s:s, s:s, s:b, s:i}}", "waiting", "peer", f->runs->self->own.name, "cause",
                              cause, "remedy", "", "self", true, "percent", percent));
}

// Reports what this peer has found out about the model since the last call.
static void tell_findings(struct session *s, struct follower *f)
{
    if (f->run->has_baselines && !f->told_baselines) {
        f->told_baselines = true;
        session_send(s, json_pack("{s:o}", "baselines", baselines_json(f->run)));
    }
    if (f->told_learned != f->run->learned_count) {
        f->told_learned = f->run->learned_count;
        session_send(s, json_pack("{s:O}", "learned", f->run->learned));
    }
    if (f->told_asked != f->run->asked_count) {
        f->told_asked = f->run->asked_count;
        session_send(s, json_pack("{s:O}", "asked", f->run->asked));
    }
    if (f->told_tested != f->run->tested_count) {
        f->told_tested = f->run->tested_count;
        session_send(s, json_pack("{s:O}", "tested", f->run->tested));
    }
    if (!f->told_before && f->run->test.stage > RUN_TEST_BEFORE) {
        f->told_before = true;
        session_send(s, json_pack("{s:o}", "test", run_test_json(&f->run->test)));
    }
}

// The rest of the training may be in vain, so the user hears of it at once.
static void tell_wrong_work(struct session *s, struct follower *f, const struct run_status *status)
{
    if (status->wrong_work.round == f->told_wrong_round || status->stage == ROUND_ENDED) return;
    f->told_wrong_round = status->wrong_work.round;
    session_send(s, json_pack("{s:o}", "wrong_work", wrong_work_json(f->runs, status)));
}

// Other waits are told only while no rounds close. This one lasts while the members close theirs.
static void tell_place(struct session *s, struct follower *f, const struct run_status *status)
{
    json_t *waiting = status->is_placeless && !f->told_place ? run_waiting_json(f->runs, status, 0) : NULL;
    if (waiting) session_send(s, json_pack("{s:o}", "waiting", waiting));
    f->told_place = status->is_placeless;
}

void follow(struct session *s, uint64_t now_ms)
{
    struct follower *f = s->state;
    struct run_status status;
    if (!f->run || !peer_run_find(f->runs->protocol->peer, &f->run->id, &status) || !status.head) return;
    double loss;
    if (run_spec_pretrained(&f->run->spec) && !f->told_first &&
        peer_run_loss(f->runs->protocol->peer, &f->run->id, 0, &loss)) {
        json_t *line = round_json(f->runs, f->run, &status, 0);
        f->told_first = true;
        if (line) session_send(s, line);
    }
    while (f->told_round < status.head->round && s->phase == SESSION_ANSWERING &&
           !awaits_loss(f->run, &status, f->told_round + 1)) {
        json_t *line = round_json(f->runs, f->run, &status, ++f->told_round);
        if (line) session_send(s, line);
    }
    tell_findings(s, f);
    tell_wrong_work(s, f, &status);
    if (s->phase != SESSION_ANSWERING) return;
    const bool over = status.head->state == RUN_DONE || (status.head->state == RUN_CANCELLED && f->run->learned_enough);
    if (over && (f->run->asks || f->run->tests)) return;  // the last answers are being written
    if (over && run_test_pending(&f->run->test)) {
        tell_scoring(s, f, now_ms);
        return;
    }
    const bool reason = status.failure.err || now_ms >= status.round_since_ms + REASON_MS;
    if (status.head->state == RUN_CANCELLED && !reason) return;
    if (status.head->state == RUN_DONE || status.head->state == RUN_CANCELLED) {
        follow_end(s, &status);
        return;
    }
    tell_place(s, f, &status);
    tell_pace(s, f, &status);
    tell_steps(s, f, now_ms);
    if (now_ms < s->told_ms + WAIT_TOLD_MS) return;
    json_t *waiting = status.preparing ? getting_json(f->runs, &status) : NULL;
    if (!waiting) waiting = run_held_up_json(f->runs, f->run, &status);
    if (waiting) session_send(s, json_pack("{s:o}", "waiting", waiting));
}

void verbs_run_changed(struct control_server *control, struct local_run *run)
{
    for (uint32_t i = 0; i < control->end; i++) {
        struct session *s = &control->sessions[i];
        if (s->fd < 0 || s->phase != SESSION_ANSWERING || s->hooks.tick != follow) continue;
        const struct follower *f = s->state;
        if (f->run == run) follow(s, f->runs->rt->now_ms);
    }
}

static void follow_closed(struct session *s)
{
    struct follower *f = s->state;
    if (f->run) f->run->users--;
    free(f);
}

void verb_attach(struct runs *runs, struct session *s)
{
    struct local_run *run;
    struct run_status status;
    if (!run_resolve(runs, s, &run, &status)) return;
    struct follower *f = calloc(1, sizeof *f);
    if (!f) return;
    *f = (struct follower){.runs = runs, .run = run};
    run->users++;
    s->state = f;
    s->hooks = (struct session_hooks){.tick = follow, .closed = follow_closed};
    follow(s, runs->rt->now_ms);
}
