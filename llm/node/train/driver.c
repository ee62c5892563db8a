// Driver for training runs.
#include "runs/train/run.h"
#include "llm/node/models/script_export.h"
#include "node/driver.h"
#include "llm/node/models/runs.h"
#include "llm/node/train/shard_fetch.h"
#include "llm/node/train/work.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/home/self.h"
#include "node/store/transfers.h"
#include "llm/node/train/lesson/progress_questions.h"
#include "llm/node/train/credits.h"
#include "llm/node/train/follow.h"
#include "llm/node/train/lesson/lesson_tests.h"
#include "llm/node/train/map_flows.h"
#include "llm/node/train/program/channel.h"
#include "llm/node/train/program/verbs.h"
#include "llm/node/train/run_json.h"
#include "llm/node/train/run_overview.h"
#include "llm/node/train/runs_json.h"
#include "llm/node/train/train_metrics.h"
#include "llm/node/train/trace.h"
#include "llm/node/train/verbs.h"

enum { STATUS_RESTING = 16 };  // number of finished runs in `status`; `runs` lists all

struct training {
    struct work_parts *parts;
    struct traces traces;
    struct progress_questions asks;
    struct lesson_tests tests;
};

// ---- verbs ----

// clang-format off
static struct work_parts *parts_of(void *own) { return ((struct training *)own)->parts; }
static struct runs *runs_of(void *own) { return parts_of(own)->runs; }
static void train(void *own, struct session *s)
{
    struct training *t = own;
    verb_train(t->parts, &t->asks, &t->tests, s);
}
static void attach(void *own, struct session *s) { verb_attach(runs_of(own), s); }
static void runs(void *own, struct session *s) { verb_runs(runs_of(own), s); }
static void runs_show(void *own, struct session *s) { verb_runs_show(runs_of(own), s); }
static void runs_fetch(void *own, struct session *s) { verb_runs_fetch(parts_of(own), s); }
static void runs_verify(void *own, struct session *s) { verb_runs_verify(parts_of(own), s); }
static void runs_pause(void *own, struct session *s) { verb_runs_pause(runs_of(own), s); }
static void runs_resume(void *own, struct session *s) { verb_runs_resume(runs_of(own), s); }
static void runs_cancel(void *own, struct session *s) { verb_runs_cancel(runs_of(own), s); }
static void runs_remove(void *own, struct session *s) { verb_runs_remove(runs_of(own), s); }
static void data_add(void *own, struct session *s) { verb_data_add(parts_of(own), s); }
static void data(void *own, struct session *s) { verb_data(parts_of(own), s); }
static void data_remove(void *own, struct session *s) { verb_data_remove(parts_of(own), s); }
static void program_checkpoints(void *own, struct session *s) { verb_program_checkpoints(parts_of(own), s); }
static void program_names(void *own, struct session *s) { verb_program_names(parts_of(own)->runs, s); }
static void program_find(void *own, struct session *s) { verb_program_find(parts_of(own), s); }
static void program_start(void *own, struct session *s) { verb_program_start(parts_of(own), s); }
static void program_attach(void *own, struct session *s) { verb_program_attach(parts_of(own), s); }
static void program_channel(void *own, struct session *s) { verb_program_channel(parts_of(own), s); }
static void program_report(void *own, struct session *s) { verb_program_report(parts_of(own), s); }
static void trace(void *own, struct session *s) { verb_trace(&((struct training *)own)->traces, s); }

static void changed(void *own, struct local_run *run) { verbs_run_changed(parts_of(own)->control, run); }
static void work(void *own, uint32_t what, struct slice payload) { work_start(parts_of(own), what, payload); }
static void metrics(void *own, struct metrics *m) { runs_metrics(runs_of(own), m); }
static void checks(void *own, struct checks *c) { runs_checks(runs_of(own), c); }
static json_t *training(void *own, struct session *s) { return run_overview_describe(parts_of(own), s); }
static void training_part(void *own, const uint8_t *key, json_t *o) { run_overview_add_part(parts_of(own), key, o); }
// clang-format on

static const struct driver_verb verbs[] = {
    {"train", train},
    {"attach", attach},
    {"runs", runs},
    {"runs_show", runs_show},
    {"runs_fetch", runs_fetch},
    {"runs_verify", runs_verify},
    {"runs_pause", runs_pause},
    {"runs_resume", runs_resume},
    {"runs_cancel", runs_cancel},
    {"runs_remove", runs_remove},
    {"data_add", data_add},
    {"data", data},
    {"data_remove", data_remove},
    {"program_checkpoints", program_checkpoints},
    {"program_names", program_names},
    {"program_find", program_find},
    {"program_start", program_start},
    {"program_attach", program_attach},
    {"program_channel", program_channel},
    {"program_report", program_report},
    {"trace", trace},
    {0},
};

// ---- reports by runs ----

static void looked(void *own, struct local_run *run, const struct run_status *status)
{
    const struct work_parts *p = parts_of(own);
    struct fetch_progress f;
    if (run->fetching && transfers_progress(p->transfers, run->fetching, &f) && f.bytes)
        peer_run_set_readiness(p->protocol->peer, &run->id, (uint32_t)(100 * f.bytes_done / f.bytes));
    trace_watch(p->protocol, &p->self->key.id, run, status);
}

static void open(void *own, struct work_parts *p)
{
    struct training *t = own;
    t->parts = t->asks.parts = t->tests.parts = p;
    t->traces =
        (struct traces){.rt = p->rt, .self = p->self, .protocol = p->protocol, .network = p->network, .runs = p->runs};
    p->runs->changed = changed;
    p->runs->looked = looked;
    p->runs->tell = run_json;
    p->runs->context = own;
}

// In a mesh whose members may lie, no run can state otherwise, since its creator may lie, too.
static bool accepts(const void *own, const void *spec)
{
    const bool lies = ((const struct training *)own)->parts->self->charter.fault_model == FAULT_BYZANTINE;
    if (lies && ((const struct run_spec *)spec)->fault_model != LEDGER_BYZANTINE) return false;
    return !train_kind.valid || train_kind.valid(spec);
}

static enum core_err message(void *own, const struct core_id *from, const struct message *m)
{
    struct traces *traces = &((struct training *)own)->traces;
    if (m->type == MESSAGE_TRACE_TELL) return trace_told(traces, from, m);
    trace_asked(traces, from, m);
    return CORE_ERR_OK;
}

static void second(void *own)
{
    shard_fetch_sweep(parts_of(own));
    program_channels_second(parts_of(own));
    progress_questions_second(&((struct training *)own)->asks);
    lesson_tests_second(&((struct training *)own)->tests);
}

static void close(void *own)
{
    free(runs_of(own)->shards);
    progress_questions_close(&((struct training *)own)->asks);
    lesson_tests_close(&((struct training *)own)->tests);
}

static void status(void *own, json_t *status)
{
    json_object_set_new(status, "runs", runs_json(runs_of(own), STATUS_RESTING));
}

static void list_work(void *own, struct work_list *l)
{
    runs_list_work(runs_of(own), l);
}

static bool find_flows(void *own, struct session *s, struct map_runs *found)
{
    return map_runs_find(runs_of(own), s, found);
}

static enum core_err flows(void *own, const struct map_runs *found, struct atlas_snapshot *s)
{
    return map_flows(parts_of(own)->protocol->peer, found, s);
}

static enum core_err total(void *own, const struct map_runs *found, struct map_total *t)
{
    map_round_total(parts_of(own)->protocol->peer, found, t);
    return CORE_ERR_OK;
}

static const enum message_type messages[] = {MESSAGE_TRACE_ASK, MESSAGE_TRACE_TELL, 0};

const struct driver train_driver = {
    .kind = &train_kind,
    .verbs = verbs,
    .messages = messages,
    .work_from = WORK_TRAIN,
    .credits = &train_credits,
    .size = sizeof(struct training),
    .open = open,
    .close = close,
    .accepts = accepts,
    .work = work,
    .message = message,
    .second = second,
    .status = status,
    .list_work = list_work,
    .metrics = metrics,
    .checks = checks,
    .find_flows = find_flows,
    .flows = flows,
    .total = total,
    .training = training,
    .training_part = training_part,
};
