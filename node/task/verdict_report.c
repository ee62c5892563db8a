#include "node/task/verdict_report.h"

#include "core/json_values.h"
#include "node/clock.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/control/control_server.h"

static json_t *name_json(const struct tasks *all, const struct core_id *member)
{
    char name[64];
    return json_string(member_name(all->protocol->peer, member, name));
}

void verdict_report_part(const struct tasks *all, const struct task_verdict *verdict, json_t *part)
{
    if (verdict->kind == TASK_UNCHECKED) return;
    json_object_set_new(part, "checked_by", name_json(all, &verdict->copies[1 - verdict->standing].worker));
    if (verdict->differs) json_object_set_new(part, "state", json_string("differs"));
    if (verdict->kind != TASK_OUTVOTED) return;
    json_object_set_new(part, "decided_by", name_json(all, &verdict->copies[2].worker));
    json_object_set_new(part, "outvoted", name_json(all, &verdict->copies[verdict->outvoted].worker));
}

// NULL: there are fewer.
static json_t *conviction_json(const struct tasks *all, const struct job *job, uint32_t index)
{
    struct task_conviction c;
    char device[TASK_DEVICE_NAME_SIZE];
    if (!task_conviction_at(job, index, &c)) return NULL;
    return json_pack("{s:o, s:o, s:s, s:I, s:[o, o], s:b}", "peer", name_json(all, &c.worker), "peer_id",
                     json_id(&c.worker), "device", task_device_name(c.device, device), "part", (json_int_t)c.part, "by",
                     name_json(all, &c.majority[0]), name_json(all, &c.majority[1]), "casts_doubt", c.casts_doubt);
}

json_t *verdict_report_audits(const struct tasks *all, const struct job *job)
{
    struct task_status status;
    struct task_audited_device d;
    char device[TASK_DEVICE_NAME_SIZE];
    json_int_t audited = 0;
    task_status(job, &status);
    if (!status.spec->tail.audits) return NULL;
    json_t *devices = json_array();
    for (uint32_t i = 0; task_audited_device_at(job, i, &d); i++) {
        if (!d.parts) continue;
        audited += d.ended;
        json_array_append_new(devices,
                              json_pack("{s:o, s:o, s:s?, s:I, s:I}", "peer", name_json(all, &d.worker), "peer_id",
                                        json_id(&d.worker), "device",
                                        task_spec_is_kernel(status.spec) ? task_device_name(d.number, device) : NULL,
                                        "parts", (json_int_t)d.parts, "audited", (json_int_t)d.ended));
    }
    return json_pack("{s:I, s:I, s:I, s:o}", "percent", (json_int_t)status.spec->tail.audits, "parts",
                     (json_int_t)status.spec->parts, "audited", audited, "devices", devices);
}

void verdict_report_news(const struct tasks *all, const struct task_ref *ref, struct verdicts_told *told,
                         struct session *s)
{
    for (json_t *conviction; (conviction = conviction_json(all, ref->job, told->convictions)); told->convictions++)
        session_send(s, json_pack("{s:o}", "outvoted", conviction));
    if (told->audits || !ref->it.status.complete || !ref->it.spec.tail.audits) return;
    session_send(s, json_pack("{s:o}", "audits", verdict_report_audits(all, ref->job)));
    told->audits = true;
}

static void note_conviction(struct tasks *all, const struct job *job, uint32_t index)
{
    struct task_conviction c;
    char name[TASK_DEVICE_NAME_SIZE];
    if (!task_conviction_at(job, index, &c)) return;
    if (!task_made_here(all, job) && !id_equal(&c.worker, &all->self->key.id)) return;
    const char *device = task_device_name(c.device, name);
    standings_blame(&all->rt->standings, &c.worker, device, &job->run, &job->origin.maker, node_wall_ms());
    event_emit(&all->rt->events, "task.outvoted", EV_HASH("task", &job->run), EV_ID("peer", &c.worker),
               EV_TEXT("device", device), EV_U64("part", c.part));
}

static void note_audits(struct tasks *all, const struct job *job)
{
    struct task_status status;
    struct task_audited_device d;
    char name[TASK_DEVICE_NAME_SIZE];
    task_status(job, &status);
    for (uint32_t i = 0; task_audited_device_at(job, i, &d); i++)
        standings_confirm(&all->rt->standings, &d.worker, task_standing_name(status.spec, d.number, name), d.confirmed,
                          node_wall_ms());
}

void verdict_report_standings(struct tasks *all, uint32_t kind, const struct task_work *work)
{
    const struct job *job = peer_job_find(all->protocol->peer, &work->run, &task_kind);
    if (!job) return;
    if (kind == TASK_WORK_CONVICTION)
        note_conviction(all, job, work->part);
    else if (task_made_here(all, job))
        note_audits(all, job);
}
