#include "llm/node/train/run_overview.h"

#include <math.h>
#include <string.h>
#include <sys/param.h>

#include "core/json_values.h"
#include "llm/node/models/run_names.h"
#include "llm/node/train/run_json.h"
#include "llm/node/train/speedup_json.h"
#include "llm/node/train/trace.h"
#include "llm/node/train/verbs.h"
#include "node/compute/devices.h"
#include "node/control/control_server.h"
#include "node/overview/absence.h"
#include "node/overview/overview.h"
#include "runs/train/program/program_fields.h"
#include "runs/train/trainer.h"

enum { PACE_ROUNDS = 5 };

// ---- progress ----

struct progress {
    uint64_t steps, total;  // `total` 0: the time ends the run
    double share;
};

// With epochs, a step is one batch of the description's size, whichever member reads it.
static struct progress progress_at(const struct manifest *m, const struct run_spec *spec)
{
    struct progress p = {0};
    if (spec->epochs.count) {
        const uint64_t positions = run_trainer(spec)->positions(spec);
        const uint64_t batch = run_is_program(spec) ? 1 : spec_model(spec)->batch;
        p.total = howmany(positions, batch);
        p.steps = p.total - MIN(p.total, howmany(epoch_ranges_size(&m->unread), batch));
    } else {
        p.steps = manifest_steps(m, spec).first;
        p.total = spec->time_ms ? 0 : MAX(p.steps, (uint64_t)spec->rounds * spec->hyper.inner_steps);
    }
    if (p.total) p.share = (double)p.steps / (double)p.total;
    if (!p.total && spec->time_ms) p.share = fmin((double)m->elapsed_ms / (double)spec->time_ms, 1);
    if (m->state == RUN_DONE) p.share = 1;
    return p;
}

// By the latest rounds that this peer has seen close; NAN: there are too few.
static double seconds_left(const struct runs *runs, const struct local_run *run, double share)
{
    struct manifest earlier;
    uint64_t height;
    if (run->note_count < 2) return NAN;
    const struct run_note *last = &run->notes[run->note_count - 1];
    const struct run_note *first = last - MIN(run->note_count - 1, PACE_ROUNDS);
    if (!peer_run_manifest(runs->protocol->peer, &run->id, first->round, &earlier, &height)) return NAN;
    const double gained = share - progress_at(&earlier, &run->spec).share;
    return gained > 0 ? (double)(last->closed_ms - first->closed_ms) / 1000 * (1 - share) / gained : NAN;
}

json_t *run_progress_json(const struct runs *runs, const struct local_run *run, const struct run_status *status)
{
    if (!status->head) return json_null();
    const struct progress p = progress_at(status->head, &run->spec);
    const bool goes_on = strcmp(run_state_text(status), "running") == 0;
    return json_pack("{s:I, s:o, s:f, s:o}", "steps", (json_int_t)p.steps, "total",
                     p.total ? json_integer((json_int_t)p.total) : json_null(), "share", p.share, "left_s",
                     json_number(goes_on ? seconds_left(runs, run, p.share) : NAN));
}

// ---- the description ----

static void add_held_out(struct curves *curves, const struct peer *peer, const struct local_run *run, uint64_t round,
                         double loss)
{
    struct manifest m;
    uint64_t height;
    if (round && peer_run_manifest(peer, &run->id, round, &m, &height))
        curves_add(curves, "held-out loss", (double)progress_at(&m, &run->spec).steps, loss);
}

// Of evenly spaced rounds.
static json_t *decided_curves(const struct peer *peer, const struct local_run *run, const struct run_status *status)
{
    struct curves curves = {0};
    const uint64_t last = status->head ? status->head->round : 0, gap = howmany(last, CURVE_POINTS);
    for (uint64_t round = gap; round < last + gap; round += gap) {
        struct manifest m;
        uint64_t height;
        if (!peer_run_manifest(peer, &run->id, MIN(round, last), &m, &height)) continue;
        if (manifest_has_loss(&m, &run->spec))
            curves_add(&curves, "loss", (double)progress_at(&m, &run->spec).steps, m.loss);
        add_held_out(&curves, peer, run, m.val_round, m.val_loss);
    }
    add_held_out(&curves, peer, run, status->val_round, status->val_loss);
    return curves_json(&curves);
}

static void keep_peers(void *context, const json_t *answer)
{
    json_array_extend(context, json_object_get(answer, "peers"));
}

static json_t *absent_json(const struct work_parts *p, const struct local_run *run, const struct run_status *status)
{
    struct session asking;
    json_t *members = json_array(), *shown = run_with_slots_json(p->runs, run, status);
    session_local(&asking, p->control, json_pack("{s:s}", "verb", "peers"), keep_peers, NULL, members);
    session_local_close(&asking);
    json_t *absent = absence_list(shown, members);
    json_decref(members);
    json_decref(shown);
    return absent;
}

static json_t *rows_json(const struct work_parts *p, const struct local_run *run, const struct manifest *head,
                         const json_t *absent)
{
    const struct member_speeds speeds = speedup_recent_speeds(p->protocol->peer, run, head->round);
    json_t *rows = json_array();
    for (const struct run_member *m = head->members; m < head->members + head->member_count; m++) {
        const struct member_speed *of = &speeds.slots[m->slot];
        json_t *row = overview_row_json(p, &m->id);
        if (absence_find(absent, row)) {
            json_decref(row);
            continue;
        }
        if (id_equal(&of->id, &m->id) && of->ms > 0)
            json_object_set_new(row, "speed", json_number(1000 * of->tokens / of->ms));
        json_array_append_new(rows, row);
    }
    return rows;
}

// A loop without a loader describes each step as one row, whatever its batch has.
static const char *speed_unit(const struct run_spec *spec)
{
    if (!run_is_program(spec)) return "token";
    return spec->program.step_rows == 1 ? "step" : "row";
}

json_t *run_overview_describe(const struct work_parts *p, struct session *s)
{
    const char *name = session_text(s, "id");
    struct core_hash id;
    struct local_run *run;
    struct run_status status;
    if (!run_fits(p->runs, name) || !run_named(p->runs, s, name, &id)) return NULL;
    if (!run_read(p->runs, s, &id, &run, &status)) return NULL;
    const bool is_program = run_is_program(&run->spec), is_brief = session_flag(s, "brief") || !status.head;
    json_t *absent = absent_json(p, run, &status);
    json_t *rows = is_brief ? json_array() : rows_json(p, run, status.head, absent);
    return json_pack("{s:s, s:o, s:s, s:b, s:s, s:o, s:o, s:o, s:o}", "kind", "run", "id", json_hash(&id), "state",
                     run_state_told(run, &status), "starts_scripts", is_program, "unit", speed_unit(&run->spec),
                     "progress", run_progress_json(p->runs, run, &status), "rows", rows, "absent", absent, "curves",
                     is_brief ? json_array() : decided_curves(p->protocol->peer, run, &status));
}

// ---- this peer's part ----

void run_overview_add_part(const struct work_parts *p, const uint8_t *key, json_t *part)
{
    for (uint32_t i = 0; i < p->runs->count; i++) {
        const struct local_run *run = p->runs->items[i];
        if (memcmp(run->id.bytes, key, TRAINING_KEY_SIZE) != 0) continue;
        const struct trace_times times = trace_recent_times(run);
        json_object_update_new(part, json_pack("{s:f, s:f, s:f}", "computing", times.computing_s, "sending",
                                               times.sending_s, "waiting", times.waiting_s));
        const struct run_spec *spec = &run->spec;
        const bool has_equal_units = !run_is_program(spec) && !spec->steps_most && !spec->windows_most;
        if (has_equal_units && times.unit_s > 0)  // its commits have no times
            json_object_set_new(part, "speed",
                                json_number((double)(run_spec_weight(spec) * spec->hyper.inner_steps) / times.unit_s));
        if (run->device) json_object_set_new(part, "card", json_path(run->device->facts.name));
        overview_add_traffic(p, &run->id, part);
    }
}

void verb_program_report(const struct work_parts *p, struct session *s)
{
    struct local_run *run;
    struct run_status status;
    if (!run_resolve(p->runs, s, &run, &status)) return;
    struct logbook *book = logbook_open(p->logbooks, run->id.bytes, &run->spec.creator);
    if (book) curves_add_json(&book->curves, json_object_get(s->request, "curves"));
    session_end(s, 0, NULL);
}
