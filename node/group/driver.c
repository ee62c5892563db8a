// Driver for groups.
#include <stdio.h>
#include <string.h>

#include "core/json_values.h"
#include "core/text.h"
#include "mesh/links.h"
#include "node/blobs.h"
#include "node/control/control_server.h"
#include "node/control/digits.h"
#include "node/control/job_scope.h"
#include "node/control/names.h"
#include "node/driver.h"
#include "node/group/adders.h"
#include "node/group/pipelines.h"
#include "node/home/self.h"
#include "node/look/map.h"
#include "node/look/map_total.h"
#include "node/look/work_list.h"
#include "node/overview/overview.h"
#include "node/parts.h"
#include "node/protocol.h"

// clang-format off
static void come(void *own, struct app *app, const struct client_frame *f) { groups_open(own, app, f); }
static void info(void *own, struct app *app, const struct client_frame *f) { groups_info(own, app, f); }
static void rule(void *own, struct app *app, const struct client_frame *f) { groups_rule(own, app, f); }
static void members(void *own, struct app *app, const struct client_frame *f) { groups_members(own, app, f); }
static void leave(void *own, struct app *app, const struct client_frame *f) { groups_close(own, app, f); }
static void reduce(void *own, struct app *app, const struct client_frame *f) { calls_reduce(own, app, f); }
static void gather(void *own, struct app *app, const struct client_frame *f) { calls_gather(own, app, f); }
static void attach(void *own, struct app *app, const struct client_frame *f) { chunk_calls_attach(own, app, f); }
static void chunk(void *own, struct app *app, const struct client_frame *f) { chunk_calls_take(own, app, f); }

static void linked(void *own, const struct link_event *e) { pipelines_link_changed(own, &e->id, true); }
static void gone(void *own, const struct core_id *peer) { pipelines_link_changed(own, peer, false); }
static void close_all(void *own) { pipelines_close(own); }
static void cancelled(void *own, struct app *app, uint64_t call) { groups_cancelled(own, app, call); }
static void detached(void *own, struct app *app) { groups_detached(own, app); }
static void work(void *own, uint32_t what, struct slice payload) { groups_work(own, what, payload); }
static void tick(void *own) { groups_tick(own); }
static uint64_t next_ms(const void *own) { return groups_next_ms(own); }
// clang-format on

static const struct driver_frame frames[] = {
    {FRAME_GROUP_OPEN, come},       {FRAME_GROUP_INFO, info},
    {FRAME_GROUP_RULE, rule},       {FRAME_GROUP_CLOSE, leave},
    {FRAME_GROUP_REDUCE, reduce},   {FRAME_GROUP_GATHER, gather},
    {FRAME_GROUP_MEMBERS, members}, {FRAME_GROUP_ATTACH, attach},
    {FRAME_GROUP_CHUNK, chunk},     {0},
};

static const enum message_type messages[] = {MESSAGE_GROUP_CHUNK, 0};

static void bulk_message(void *own, const struct core_id *from, const struct message *m, struct buffer *bulk)
{
    pipelines_message(own, from, m, bulk);
}

static void open(void *own, struct work_parts *p)
{
    ((struct groups *)own)->parts = p;
    p->blobs->make = groups_sent_result;
    p->blobs->full = groups_full;
    p->blobs->context = own;
}

static void stop_threads(void *own)
{
    struct groups *all = own;
    all->is_stopping = true;
    adders_stop(all);
}

// Where members may lie, each sum would take everybody's vectors.
static bool accepts(const void *own, const void *spec)
{
    (void)spec;
    return ((const struct groups *)own)->parts->self->charter.fault_model != FAULT_BYZANTINE;
}

static json_t *group_json(struct groups *all, const struct job *job)
{
    const struct group *here = groups_find(all, &job->run);
    json_t *names = json_array();
    struct group_look look;
    struct group_member_look member;
    char name[256];
    group_look(job, &look);
    for (uint32_t i = 0; group_member_at(job, i, &member); i++)
        json_array_append_new(names, json_string(member_name(all->parts->protocol->peer, &member.id, name)));
    snprintf(name, sizeof name, "%.*s", (int)look.spec->name.size, (const char *)look.spec->name.data);
    text_mend(name);
    return json_pack("{s:o, s:s, s:s, s:i, s:i, s:o}", "id", json_hash(&job->run), "name", name, "state",
                     look.calls && !job->stuck ? "running" : "waiting", "programs", (int)look.size, "programs_here",
                     here ? (int)here->count : 0, "members", names);
}

static void status(void *own, json_t *status)
{
    struct groups *all = own;
    json_t *list = json_array();
    const struct job *job;
    for (uint32_t i = 0; (job = peer_job_at(all->parts->protocol->peer, i, &group_kind)); i++)
        if (!job_ended(job) && !job_given_up(job)) json_array_append_new(list, group_json(all, job));
    json_object_set_new(status, "groups", list);
}

static void list_group(struct groups *all, const struct job *job, struct work_list *l)
{
    char title[WORK_TITLE_SIZE], cause[GROUP_WAIT_SIZE];
    struct group_look look;
    struct group_member_look member;
    group_look(job, &look);
    if (look.spec->hosts.size) return;  // its job of ranks has a row
    const struct group *here = groups_find(all, &job->run);
    const uint64_t pipelined = here && here->pipeline ? here->pipeline->operations : 0;
    const bool waits = reasons_wait(all, here, job, &look, cause);
    snprintf(title, sizeof title, "%.*s", (int)look.spec->name.size, (const char *)look.spec->name.data);
    work_list_add(l, &(struct work_item){.kind = WORK_OF_GROUP,
                                         .id = {job->run.bytes, CORE_HASH_SIZE},
                                         .owner = &look.spec->creator,
                                         .title = title,
                                         .state = waits ? WORK_WAITING : WORK_RUNNING,
                                         .created_s = look.spec->created_ms / 1000,
                                         .partial = !look.member,  // only members count its operations
                                         .done = look.operation + pipelined,
                                         .cause = cause});
    for (uint32_t i = 0; group_member_at(job, i, &member); i++)
        if (member.programs && !member.gone) work_list_host(l, &member.id, member.programs);
}

static void list_work(void *own, struct work_list *l)
{
    struct groups *all = own;
    const struct job *job;
    for (uint32_t i = 0; (job = peer_job_at(all->parts->protocol->peer, i, &group_kind)); i++)
        if (!job_ended(job) && !job_given_up(job)) list_group(all, job, l);
}

// Programs that open a name together make several groups, of which only one gets members.
static int relevance(const struct job *job)
{
    struct group_member_look member;
    if (!group_member_at(job, 0, &member)) return 0;
    return job_ended(job) ? 1 : 2;
}

// The newest group with that name, or whose id begins so.
static bool find_tree(void *own, struct session *s, struct map_runs *found)
{
    const struct groups *all = own;
    const char *wanted = s ? session_text(s, "group") : NULL;
    const struct job *job, *newest = NULL;
    if (!wanted) return true;
    for (uint32_t i = 0; (job = peer_job_at(all->parts->protocol->peer, i, &group_kind)); i++) {
        const struct slice name = group_spec_of(job)->name;
        const bool has_name = name.size == strlen(wanted) && memcmp(name.data, wanted, name.size) == 0;
        const bool has_id = strlen(wanted) >= DIGITS_LEAST && digits_begin(wanted, job->run.bytes, CORE_HASH_SIZE);
        const bool yields = newest && relevance(job) < relevance(newest);
        if ((has_name || has_id) && !yields) newest = job;
    }
    if (!newest) {
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel status` lists the groups", "group '%.64s' not found", wanted);
        return false;
    }
    found->run[found->count++] = newest->run;
    return true;
}

// A group's vectors belong to its programs, and may be private, so its tree has no subtotals.
static enum core_err total(void *own, const struct map_runs *found, struct map_total *t)
{
    const struct peer *peer = ((const struct groups *)own)->parts->protocol->peer;
    const struct job *job = found->count == 1 ? peer_job_find(peer, &found->run[0], &group_kind) : NULL;
    if (!job) return CORE_ERR_OK;
    const struct group_spec *spec = group_spec_of(job);
    struct group_member_look member;
    char title[64];
    snprintf(title, sizeof title, "group %.*s", (int)spec->name.size, (const char *)spec->name.data);
    map_total_describe(t, &(struct map_total_spec){.title = title,
                                                   .unit = "program",
                                                   .id = {job->run.bytes, CORE_HASH_SIZE},
                                                   .created_s = spec->created_ms / 1000,
                                                   .bytes_span_rounds = true});
    for (uint32_t i = 0; group_member_at(job, i, &member); i++)
        if (member.programs) map_total_add(t, &member.id, member.programs);
    return CORE_ERR_OK;
}

// The ranks of a job sum in the groups that their sessions have joined.
static void training_part(void *own, const uint8_t *key, json_t *part)
{
    const struct groups *all = own;
    for (const struct group *g = all->groups; g < all->groups + all->end; g++) {
        const struct session *s =
            g->used && g->count ? control_session_find(all->parts->control, g->programs[0].app) : NULL;
        if (s && s->scope && !memcmp(s->scope->lasting.bytes, key, TRAINING_KEY_SIZE))
            overview_add_traffic(all->parts, &g->run, part);
    }
}

const struct driver group_driver = {
    .kind = &group_kind,
    .frames = frames,
    .work_from = GROUP_WORK_PROGRAMS,
    .size = sizeof(struct groups),
    .open = open,
    .stop = stop_threads,
    .close = close_all,
    .messages = messages,
    .bulk_message = bulk_message,
    .linked = linked,
    .gone = gone,
    .accepts = accepts,
    .work = work,
    .tick = tick,
    .next_ms = next_ms,
    .cancelled = cancelled,
    .detached = detached,
    .status = status,
    .list_work = list_work,
    .find_flows = find_tree,
    .total = total,
    .training_part = training_part,
};
