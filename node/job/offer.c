// A member's offer to a job of ranks (ranks.h), and the verb ranks_survey, which asks for it.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/refusal.h"
#include "core/json_values.h"
#include "node/borrowers.h"
#include "node/compute/devices.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/folder_glob.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/rest_control.h"
#include "node/runtime.h"
#include "node/task/part_gpus.h"
#include "node/job/job_gpus.h"
#include "node/job/ranks.h"
#include "node/task/scripts/script_cards.h"
#include "node/task/scripts/scripts.h"
#include "node/sandbox/holder.h"
#include "node/sandbox/job_device.h"

enum { SURVEY_MS = 8000, OFFERS_MAX = 16, REACH_SIZE = 4000, OFFER_SIZE = 8000, VERSION_SIZE = 48 };

const struct core_id ranks_any_member;

// ---- the owner's rules ----

uint64_t ranks_cards_for(const struct ranks *all, const struct core_id *member)
{
    const struct job_gpus gpus = job_gpus_find(all->parts->tasks, member);
    return gpus.usable | gpus.withdrawn;
}

const struct task_part *ranks_find_evicting_part(const struct tasks *tasks)
{
    for (const struct task *t = tasks->first; t; t = t->next) {
        for (const struct task_part *p = t->parts; p && task_evicts_scripts(t); p = p->next) {
            if (p->stage != PART_QUEUED || p->is_script || part_gpus_are_out_of_reach(p)) continue;
            if (!tasks->running_scripts || part_room_waits_for_scripts(p)) return p;
        }
    }
    return NULL;
}

static bool lends_to(const struct ranks *all, const struct core_id *member, const char *reach, bool have_begun,
                     char why[TASK_WHY_SIZE])
{
    struct tasks *tasks = all->parts->tasks;
    const struct node_options *o = tasks->self->options;
    uint8_t bytes[TASK_PROGRAM_MAX];
    struct writer words = writer_over(bytes, sizeof bytes);
    why[0] = 0;
    script_write_words(&words, reach, &(struct script_folders){.count = 1, .own_count = 1}, "-");
    const struct warm_order order = {
        .member = *member, .program = {bytes, words.size}, .is_script = true, .outlasts_drain = have_begun};
    if (!o->lend_percent || !o->lends_tasks)
        snprintf(why, TASK_WHY_SIZE, "lends no tasks (mycel lend tasks)");
    else if (!borrowers_serves(tasks->borrowers, member))
        snprintf(why, TASK_WHY_SIZE, "%s", refusal_words(REFUSAL_LENDS_TO_OTHERS));
    else if (ranks_find_evicting_part(tasks))
        snprintf(why, TASK_WHY_SIZE, "%s", refusal_words(REFUSAL_OWNERS_TASKS));
    else
        return warm_worker_count(tasks, &order, why) > 0;
    return false;
}

bool ranks_are_allowed(const struct ranks *all, const struct core_id *member, const char *reach, bool have_begun,
                       char why[TASK_WHY_SIZE])
{
    why[0] = 0;
    return id_equal(member, &all->parts->self->key.id) || lends_to(all, member, reach, have_begun, why);
}

// Anybody can make keys, and each would be another person with its own limits and turns.
const char *ranks_judge_delegation(const struct ranks *all, const struct delegation *d,
                                   const struct delegation_use *use, bool has_begun)
{
    struct gossip_member m;
    const bool is_member =
        gossip_member_find(peer_gossip(all->parts->protocol->peer), &d->person, &m) && m.state != GOSSIP_LEFT;
    if (revocations_has(&all->parts->self->revoked, &d->person) || (!is_member && !has_begun))
        return "doesn't know the job's starter as a member";
    return ended_jobs_judge(&all->ended_jobs, d, use);
}

// ---- the offer ----

// A holder may have the device although this process hasn't. It names a lack when the job starts.
static json_t *explain_no_network(void)
{
    char why[SANDBOX_WHY_SIZE] = "";
    if (!holder_socket()) (void)job_device_is_available(why);
    return json_path(why);
}

// Without `lends`, it is this peer's offer to its owner's own processes.
static json_t *offer_json(const struct ranks *all, const struct core_id *asker, const char *reach, bool lends)
{
    const struct core_id *member = lends ? &ranks_any_member : asker;
    const struct tasks *tasks = all->parts->tasks;
    const struct node_options *o = tasks->self->options;
    char why[TASK_WHY_SIZE] = "", no_card[TASK_WHY_SIZE] = "";
    const bool is_allowed = !lends || lends_to(all, asker, reach, false, why);
    const bool is_needed =
        tasks->devices->rests[0] || (o->when_idle && !tasks->idle.idle) || ranks_find_evicting_part(tasks);
    const bool is_changing = tasks->sandbox == SANDBOX_TRYING || tasks->rt->now_ms < tasks->drains_ms;
    const bool is_willing = o->lend_percent && o->lends_tasks && borrowers_serves(tasks->borrowers, asker);
    const bool may_return = is_willing && (is_needed || is_changing);
    json_t *offer = json_pack("{s:o, s:b}", "why", json_path(is_allowed ? "" : why), "may_return", may_return);
    json_object_set_new(offer, "no_mount", json_path(mount_trial_obstacle(all, member)));
    json_object_set_new(offer, "watches_homes", json_boolean(all->mount_trial.watches_homes));
    if (!is_allowed) return offer;
    json_object_set_new(offer, "no_network", explain_no_network());
    script_cards_explain(tasks, no_card);
    const bool has_unused_gpus = script_cards_lent(tasks) & ~ranks_cards_for(all, member);
    if (has_unused_gpus && !no_card[0])
        snprintf(no_card, sizeof no_card, "gives ranks only its best GPUs, since mycel can't open some (mycel hw)");
    json_object_update_new(offer,
                           json_pack("{s:s, s:i, s:I, s:b, s:n}", "no_card", no_card, "cpus", (int)tasks_slots(tasks),
                                     "memory_bytes", (json_int_t)part_room_memory(tasks), "may_rest",
                                     o->when_idle || !all->parts->rest_control->rules.never, "python"));
    json_object_update_new(offer, json_pack("{s:I, s:i}", "longest_s", (json_int_t)o->job_seconds, "gpu_count",
                                            (int)sched_gpus_count(ranks_cards_for(all, member))));
    json_object_set_new(offer, "longest_idle_s", json_integer(o->idle_seconds));
    const struct job_gpus gpus = job_gpus_find(tasks, member);
    job_gpus_offer(tasks, &gpus, offer);
    return offer;
}

// An offer that waits for the versions in the lent environment, whose disk may be slow.
struct pending_offer {
    struct worker_job job;
    struct ranks *all;
    struct core_id to;
    uint64_t nonce;
    json_t *offer;
    char python[SANDBOX_FOLDER_SIZE];
};

static void send_offer(struct ranks *all, const struct core_id *to, uint64_t nonce, json_t *offer)
{
    char text[OFFER_SIZE];
    const size_t size = json_dumpb(offer, text, sizeof text, JSON_COMPACT);
    const struct message m = {.type = MESSAGE_RANKS_OFFER, .ranks_offer = {nonce, {(const uint8_t *)text, size}}};
    json_decref(offer);
    if (!size || size > sizeof text || all->parts->tasks->stopping) return;
    if (id_equal(to, &all->parts->self->key.id))
        (void)!ranks_offer_told(all, to, &m.ranks_offer);
    else
        send_queue_send(all->parts->network, to, &m);
}

// Installers name their records NAME-VERSION.dist-info.
static void read_versions(struct worker_job *job, struct worker *thread)
{
    (void)thread;
    struct pending_offer *p = (struct pending_offer *)job;
    json_t *versions = json_object();
    glob_t found;
    (void)folder_glob(p->python, "lib/python3.[1-9][0-9]*/site-packages", &found);
    char name[VERSION_SIZE], version[VERSION_SIZE];
    if (found.gl_pathc) {
        *strrchr(found.gl_pathv[0], '/') = 0;
        json_object_set_new(versions, "Python", json_path(strrchr(found.gl_pathv[0], '/') + strlen("/python")));
    }
    globfree(&found);
    (void)folder_glob(p->python, "lib/python3*/site-packages/{torch,transformers,trl,peft,datasets}-*.dist-info",
                      &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        *strrchr(found.gl_pathv[i], '.') = 0;
        if (sscanf(strrchr(found.gl_pathv[i], '/'), "/%47[a-z]-%47s", name, version) == 2)
            json_object_set_new(versions, name, json_path(version));
    }
    globfree(&found);
    json_object_set_new(p->offer, "python", versions);
}

static void finish_offer(struct worker_job *job)
{
    struct pending_offer *p = (struct pending_offer *)job;
    p->all->offers--;
    send_offer(p->all, &p->to, p->nonce, p->offer);
    free(p);
}

static void complete_offer(struct ranks *all, const struct core_id *from, uint64_t nonce, json_t *offer)
{
    const char *python = all->parts->self->options->lend_python;
    if (!python || !json_object_get(offer, "python")) {
        send_offer(all, from, nonce, offer);
        return;
    }
    struct pending_offer *p = all->offers < OFFERS_MAX ? malloc(sizeof *p) : NULL;
    if (!p) {
        json_decref(offer);  // the asker's time runs out
        return;
    }
    *p = (struct pending_offer){.all = all, .to = *from, .nonce = nonce, .offer = offer};
    p->job =
        (struct worker_job){.name = "versions", .priority = JOB_URGENT, .run = read_versions, .done = finish_offer};
    snprintf(p->python, sizeof p->python, "%s", python);
    all->offers++;
    worker_submit(&all->parts->rt->clients, &p->job);
}

enum core_err ranks_survey_asked(struct ranks *all, const struct core_id *from, const struct message_ranks_survey *m)
{
    const struct self *self = all->parts->self;
    struct delegation delegation = {.person = *from};
    const char *refusal = NULL;
    char reach[REACH_SIZE];
    if (m->delegation.size) {
        const enum core_err err = delegation_read(m->delegation, &self->charter.id, &delegation);
        if (err) return err;
        const struct delegation_use use = {.leader = from, .host = &self->key.id, .number = delegation.number};
        refusal = ranks_judge_delegation(all, &delegation, &use, false);
    }
    if (refusal) {
        send_offer(all, from, m->nonce, json_pack("{s:s, s:b}", "why", refusal, "may_return", false));
        return CORE_ERR_OK;
    }
    if (mount_trial_defers(all, from, m)) return CORE_ERR_OK;
    snprintf(reach, sizeof reach, "%.*s", (int)m->reach.size, m->reach.size ? (const char *)m->reach.data : "");
    json_t *offer = offer_json(all, &delegation.person, reach, true);
    if (m->for_spool) json_object_set_new(offer, "spool", spools_offer(all, from));
    complete_offer(all, from, m->nonce, offer);
    return CORE_ERR_OK;
}

// ---- the verb ----

struct ranks_survey {
    struct ranks_survey *next;
    struct ranks *all;
    struct session *session;  // its serial is the nonce
    struct core_id member;
};

static void survey_tick(struct session *s, uint64_t now_ms)
{
    if (now_ms >= s->started_ms + SURVEY_MS)
        session_fail(s, CORE_ERR_TIMED_OUT, "run 'mycel doctor'", "the member hasn't answered");
}

static void survey_closed(struct session *s)
{
    struct ranks_survey *survey = s->state, **link = &survey->all->surveys;
    while (*link != survey) link = &(*link)->next;
    *link = survey->next;
    free(survey);
}

void verb_ranks_survey(void *own, struct session *s)
{
    struct ranks *all = own;
    const char *who = session_text(s, "member"), *reach = session_text(s, "reach");
    struct core_id member;
    if (!who || (reach && strlen(reach) >= REACH_SIZE)) {
        session_fail(s, CORE_ERR_USAGE, "see docs/reference/json.md", "name a member, and a reach of 4 kB at most");
        return;
    }
    if (!member_resolve(all->parts->protocol->peer, s, who, &member)) return;
    const bool is_self = id_equal(&member, &all->parts->self->key.id);
    const struct spool *spool = spool_of_session(s);
    if (is_self && !spool && !session_flag(s, "has_network")) {
        session_end(s, 0, json_pack("{s:o}", "offer", offer_json(all, &member, "", false)));
        return;
    }
    struct ranks_survey *survey = malloc(sizeof *survey);
    if (!survey) {
        session_fail(s, CORE_ERR_NO_MEMORY, "close other programs", "the peer is out of memory");
        return;
    }
    *survey = (struct ranks_survey){.next = all->surveys, .all = all, .session = s, .member = member};
    all->surveys = survey;
    s->state = survey;
    s->hooks = (struct session_hooks){.tick = survey_tick, .closed = survey_closed};
    struct message m = {.type = MESSAGE_RANKS_SURVEY, .ranks_survey.nonce = s->serial};
    if (reach) m.ranks_survey.reach = (struct slice){(const uint8_t *)reach, strlen(reach)};
    m.ranks_survey.for_spool = session_flag(s, "for_spool");
    if (spool) m.ranks_survey.delegation = spool_find_delegation(spool, s);
    if (is_self)
        (void)ranks_survey_asked(all, &member, &m.ranks_survey);
    else
        send_queue_send(all->parts->network, &member, &m);
}

enum core_err ranks_offer_told(struct ranks *all, const struct core_id *from, const struct message_ranks_offer *m)
{
    struct ranks_survey *survey = all->surveys;
    while (survey && (survey->session->serial != m->nonce || !id_equal(&survey->member, from))) survey = survey->next;
    if (!survey || survey->session->phase != SESSION_ANSWERING) return CORE_ERR_OK;
    json_t *offer = json_loadb((const char *)m->offer.data, m->offer.size, 0, NULL);
    if (!offer) return CORE_ERR_MALFORMED;
    session_end(survey->session, 0, json_pack("{s:o}", "offer", offer));
    return CORE_ERR_OK;
}
