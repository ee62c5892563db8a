#include "node/task/lost_inputs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/text.h"
#include "gossip/gossip.h"
#include "node/home/self.h"
#include "node/runtime.h"
#include "node/store/keeper.h"
#include "node/store/shared_store.h"
#include "node/store/transfers.h"
#include "node/task/verbs_task.h"
#include "client/refusal.h"

enum {
    // A worker gives its reason for 5 s after a failed fetch, so one that stays for longer has failed twice.
    COMPLAINT_MS = 7000,
    CAUSE_SIZE = 300,
};

struct input_search {
    struct worker_job job;
    struct input_search *next;
    struct tasks *all;
    struct core_hash run, list;
    enum { SEARCH_QUIET, SEARCH_LISTING, SEARCH_FETCHING, SEARCH_LOST } stage;
    uint64_t complaint_ms;  // when a worker first said that it can't fetch; 0: none has since the last search
    bool lacks_list;
    struct task_inputs inputs;  // those that are here count as `stored`
    uint32_t at;                // the input being fetched: sent ones first, then those of parts
    char cause[CAUSE_SIZE];
};

static struct task_input *input_at(const struct input_search *s, uint32_t at)
{
    if (at < s->inputs.sent_count) return &s->inputs.sent[at];
    at -= s->inputs.sent_count;
    return at < s->inputs.part_count ? &s->inputs.parts[at] : NULL;
}

static const struct core_hash *sought_object(const struct input_search *s)
{
    return s->lacks_list ? &s->list : &input_at(s, s->at)->object;
}

static void end_search(struct input_search *s)
{
    task_inputs_free(&s->inputs);
    s->stage = s->cause[0] ? SEARCH_LOST : SEARCH_QUIET;
    s->complaint_ms = 0;
}

// ---- fetching ----

// A member that is away may bring it back.
static bool has_absent_holder(const struct tasks *all, const struct core_hash *object)
{
    const struct keep *keep = all->keeper->keep;
    struct keep_claim c;
    struct gossip_member m;
    for (uint32_t i = 0; keep_claim_at(keep, object, i, &c); i++) {
        const bool is_member =
            gossip_member_find(peer_gossip(all->protocol->peer), &c.member, &m) && m.state != GOSSIP_LEFT;
        if (c.gives && !c.alive && is_member) return true;
    }
    return false;
}

static bool is_needed(const struct input_search *s, const struct task_ref *ref, uint32_t at)
{
    struct task_verdict verdict;
    if (at < s->inputs.sent_count) return true;
    const uint32_t part = at - s->inputs.sent_count;
    return part < task_spec_distinct(&ref->it.spec) && !task_ref_verdict(ref, part, &verdict);
}

// No present member gives the sought object.
static void give_up(struct input_search *s)
{
    if (!has_absent_holder(s->all, sought_object(s))) {
        if (s->lacks_list)
            snprintf(s->cause, sizeof s->cause, "no member has its list of files");
        else
            snprintf(s->cause, sizeof s->cause, "no member has its input '%.200s'", input_at(s, s->at)->name);
        text_mend(s->cause);
        event_emit(&s->all->rt->events, "task.failed", EV_HASH("task", &s->run), EV_HASH("object", sought_object(s)));
    }
    end_search(s);
}

static void fetch_next(struct input_search *s);

static void input_fetched(void *context, enum core_err err)
{
    struct input_search *s = context;
    check(s->stage == SEARCH_FETCHING);
    if (err == CORE_ERR_NOT_FOUND || err == CORE_ERR_VERIFY_FAILED) {  // all have answered, none with the right bytes
        give_up(s);
    } else if (err || s->lacks_list || s->all->stopping) {
        end_search(s);
    } else {
        s->at++;
        fetch_next(s);
    }
}

static void fetch_next(struct input_search *s)
{
    struct task_ref ref;
    const bool is_known = task_ref_find(s->all->protocol->peer, &s->run, &ref);
    struct core_id holders[FETCH_PEERS_MAX];
    while (is_known && input_at(s, s->at) && (input_at(s, s->at)->stored || !is_needed(s, &ref, s->at))) s->at++;
    if (!is_known || (!s->lacks_list && !input_at(s, s->at))) {
        end_search(s);
        return;
    }
    const struct core_hash *object = sought_object(s);
    const uint32_t count = keeper_holders(s->all->keeper, object, holders, FETCH_PEERS_MAX);
    if (!count) {
        give_up(s);
        return;
    }
    // An inventory may name an object that its disk has lost, so only a fetch tells.
    keeper_mark_partial(s->all->keeper, object);  // so that it is deleted when nobody wants it any more
    s->stage = SEARCH_FETCHING;
    if (transfers_start_from(s->all->transfers, object, holders, count, input_fetched, s)) end_search(s);
}

// ---- listing ----

static void listing_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct input_search *s = (struct input_search *)job;
    const struct core_id *self = &s->all->self->key.id;
    struct task_input *input;
    uint8_t *bytes;
    size_t size;
    job->err = shared_store_bytes_for(s->all->store, &s->list, self, INPUTS_LIMIT, &bytes, &size);
    if (!job->err) job->err = task_inputs_read((struct slice){bytes, size}, &s->inputs);
    free(bytes);
    for (uint32_t i = 0; !job->err && (input = input_at(s, i)); i++)
        input->stored = input->in_place || shared_store_has_for(s->all->store, &input->object, self);
}

static void listing_done(struct worker_job *job)
{
    struct input_search *s = (struct input_search *)job;
    s->lacks_list = job->err == CORE_ERR_NOT_FOUND || job->err == CORE_ERR_VERIFY_FAILED;
    s->at = 0;
    if (s->all->stopping || (job->err && !s->lacks_list))
        end_search(s);
    else
        fetch_next(s);
}

// ---- each second ----

// `entry`: its index in the queue, or TASK_ENTRY_PENDING for a whole task.
static bool is_complained_of(const struct job *job, uint32_t entry)
{
    struct task_worker_status w;
    for (uint32_t i = 0; task_worker_at(job, i, &w); i++) {
        const char *why = entry == TASK_ENTRY_PENDING ? w.why : task_entry_refusal(job, entry, i);
        if (w.alive && why && refusal_of(why) == REFUSAL_CANT_FETCH) return true;
    }
    return false;
}

static struct input_search *find_search(const struct tasks *all, const struct core_hash *run)
{
    struct input_search *s = all->searches;
    while (s && !hash_equal(&s->run, run)) s = s->next;
    return s;
}

static void take_complaint(struct tasks *all, const struct task_ref *ref)
{
    const struct core_hash *list = &ref->it.spec.inputs;
    struct input_search *s = find_search(all, &ref->it.id);
    if (!s) {
        if (hash_is_zero(list) || !(s = calloc(1, sizeof *s))) return;
        *s = (struct input_search){.next = all->searches, .all = all, .run = ref->it.id, .list = *list};
        all->searches = s;
    }
    if (s->stage != SEARCH_QUIET) return;
    if (!s->complaint_ms) s->complaint_ms = all->rt->now_ms;
    if (all->rt->now_ms < s->complaint_ms + COMPLAINT_MS) return;
    s->stage = SEARCH_LISTING;
    s->job = (struct worker_job){.name = "inputs", .priority = JOB_LOW, .run = listing_run, .done = listing_done};
    worker_submit(&all->rt->clients, &s->job);
}

static void take_complaints(struct tasks *all, const struct job *job)
{
    struct task_ref ref;
    for (uint32_t i = 0; task_queue_has_refusals(job) && task_entry_id(job, i); i++) {
        if (!task_entry_is_unfetched(job, i) || !is_complained_of(job, i)) continue;
        if (task_ref_of_entry(job, i, &ref) && !ref.it.status.complete) take_complaint(all, &ref);
    }
    if (!is_complained_of(job, TASK_ENTRY_PENDING)) return;
    task_ref_of_job(job, &ref);
    take_complaint(all, &ref);
}

void lost_inputs_second(struct tasks *all)
{
    const struct protocol *p = all->protocol;
    const struct job *job;
    struct task_ref ref;
    for (uint32_t i = 0; (job = peer_job_at(p->peer, i, &task_kind)); i++)
        if (!job_ended(job) && task_made_here(all, job)) take_complaints(all, job);
    for (struct input_search **link = &all->searches, *s; (s = *link);) {
        if (s->stage == SEARCH_LOST) task_cancel_entry(all, &s->run);
        if ((s->stage == SEARCH_QUIET || s->stage == SEARCH_LOST) && !task_ref_find(p->peer, &s->run, &ref)) {
            *link = s->next;
            free(s);
            continue;
        }
        link = &s->next;
    }
}

void lost_inputs_close(struct tasks *all)
{
    while (all->searches) {
        struct input_search *s = all->searches;
        all->searches = s->next;
        task_inputs_free(&s->inputs);
        free(s);
    }
}

const char *lost_inputs_cause(const struct tasks *all, const struct core_hash *run)
{
    const struct input_search *s = find_search(all, run);
    return s && s->stage == SEARCH_LOST ? s->cause : NULL;
}
