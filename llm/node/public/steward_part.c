#include "llm/node/public/steward_part.h"

#include "llm/jobs/train/model_spec.h"
#include "llm/node/public/archive.h"
#include "llm/node/public/work.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "runs/council/council.h"

static struct peer *peer_of(const struct public_runs *all)
{
    return all->parts->protocol->peer;
}

void steward_part_tell(struct public_runs *all, const struct core_hash *run, const struct steward_event *event)
{
    struct protocol *p = all->parts->protocol;
    peer_work_done(p->peer, run, event, p->rt->now_ms, &p->out);
    protocol_perform(p);
}

// ---- the order of runs ----

// The council's height at which it adopted the run; 0: it hasn't.
static uint64_t find_serial(const struct public_runs *all, const struct job *job)
{
    const struct job *council = council_of(peer_of(all));
    uint64_t serial = 0;
    return council && council_approves(council, &job->run, &serial) ? serial : 0;
}

bool steward_part_is_stranded(const struct public_runs *all, const struct job *job)
{
    const struct job *council = council_of(peer_of(all));
    return council && council_has_stranded(council, job, all->parts->self->revoked.roster.serial);
}

// A run that a vote has ended takes its empty rounds even before its turn.
static bool has_trained(const struct job *job)
{
    const struct public_manifest *head = steward_status(job).head;
    return head && head->model.trained;
}

bool steward_part_is_over(const struct public_runs *all, const struct job *job)
{
    const struct public_manifest *head = steward_status(job).head;
    if (steward_part_is_stranded(all, job)) return true;
    if (head) return head->stage == PUBLIC_FINISHED;
    const uint64_t serial = find_serial(all, job);
    const struct job *other;
    for (uint32_t i = 0; serial && (other = peer_job_at(peer_of(all), i, &public_kind)); i++)
        if (has_trained(other) && find_serial(all, other) > serial) return true;
    return false;
}

const struct job *steward_part_current(const struct public_runs *all)
{
    const struct job *job, *open = NULL, *finished = NULL;
    uint64_t open_serial = UINT64_MAX, finished_serial = 0;
    for (uint32_t i = 0; (job = peer_job_at(peer_of(all), i, &public_kind)); i++) {
        const uint64_t serial = find_serial(all, job);
        const bool is_over = steward_part_is_over(all, job);
        if (!steward_status(job).head && steward_part_is_stranded(all, job)) continue;
        if (serial && !is_over && serial < open_serial) {
            open = job;
            open_serial = serial;
        }
        if (is_over && serial > finished_serial) {
            finished = job;
            finished_serial = serial;
        }
    }
    return open ? open : finished;
}

// ---- what guests may fetch ----

static void renew_offers(struct public_runs *all)
{
    _Static_assert(2 + 3 + 3 * (PUBLIC_KEPT_ROUNDS + 2) + 3 * DATA_SHARDS_WIDTH_MAX + 1 <= OFFERED_OBJECTS_MAX,
                   "the inputs, a sum, the recent rounds, and the shards of this round and the next");
    struct core_hash roots[OFFERED_OBJECTS_MAX];
    uint32_t count = 0;
    const struct job *job = steward_part_current(all);
    const struct public_run *run = job ? public_runs_find(all, &job->run) : NULL;
    if (run && run->has_spec) {
        const struct run_spec *training = &run->spec.training;
        const struct public_history history = steward_history(job);
        struct public_manifest m;
        roots[count++] = training->dataset;
        if (training->has_base) roots[count++] = training->base;
        const struct data_shards *shards = spec_shards(training);
        for (uint64_t at = data_shards_first(shards, run->round);
             run->text.data.list.size && at < data_shards_end(shards, run->round + 1); at++)
            roots[count++] = run_spec_shard(training, run->text.data.list, at);
        for (uint32_t i = 0; i < 3; i++) roots[count++] = run->summed[i];
        for (uint64_t r = run->round > PUBLIC_KEPT_ROUNDS ? run->round - PUBLIC_KEPT_ROUNDS : 0; r <= run->round + 1;
             r++) {
            if (!history.manifest_at(history.context, r, &m)) continue;
            roots[count++] = m.step;
            count += public_model_objects(training, &m.model, roots + count);
        }
    }
    offered_objects_set(&all->offers, all->parts->store, roots, count);
}

// ---- work ----

static struct public_history history_of(void *all, const struct public_run *run)
{
    const struct job *job = peer_job_find(peer_of(all), &run->id, &public_kind);
    return job ? steward_history(job) : (struct public_history){0};
}

static void work_done(void *all, const struct public_run *run, const struct public_work_result *result)
{
    steward_part_tell(all, &run->id, &(struct steward_event){.kind = STEWARD_WORK_DONE, .result = result});
}

static void changed(void *all, struct public_run *run)
{
    public_archive_advance(run);
    renew_offers(all);
}

const struct public_role steward_role = {
    .is_steward = true, .history = history_of, .done = work_done, .changed = changed};

void steward_part_work(struct public_runs *all, struct slice payload)
{
    const struct public_work *w = (const void *)payload.data;
    const struct job *job = peer_job_find(peer_of(all), &w->run, &public_kind);
    struct public_run *run = job ? public_runs_get(all, &w->run, steward_status(job).spec) : NULL;
    const struct public_work_result failed = {.serial = w->serial, .err = CORE_ERR_NO_MEMORY};
    if (run)
        public_work_start(run, payload);
    else if (job && w->kind != PUBLIC_WORK_DROP)
        steward_part_tell(all, &w->run, &(struct steward_event){.kind = STEWARD_WORK_DONE, .result = &failed});
}

// ---- messages ----

// NULL: stewards don't read this type.
static const struct core_hash *run_of(const struct message *m)
{
    switch (m->type) {
    case MESSAGE_STEWARD_NOTE: return &m->steward_note.run;
    case MESSAGE_GUEST_ASK: return &m->guest_ask.run;
    case MESSAGE_GUEST_PULL: return &m->guest_pull.run;
    case MESSAGE_GUEST_SEAL: return &m->guest_seal.run;
    case MESSAGE_GUEST_OPEN: return &m->guest_open.run;
    default: return NULL;
    }
}

enum core_err steward_part_message(struct public_runs *all, const struct core_id *from, const struct message *m)
{
    struct public_stewards stewards;
    enum core_err refusal = CORE_ERR_OK;
    struct steward_event event = {.kind = STEWARD_MESSAGE, .from = *from, .message = m, .refusal = &refusal};
    const struct core_hash *run = run_of(m);
    public_runs_stewards(all, &stewards);
    const bool is_of_steward = public_steward_index(&stewards, from) < stewards.count;
    if (!run || is_of_steward != (m->type == MESSAGE_STEWARD_NOTE)) return CORE_ERR_REFUSED;
    if (!is_of_steward && !node_link_block(all->parts->network, from, event.block.bytes)) return CORE_ERR_OK;
    const struct job *job = m->type == MESSAGE_GUEST_ASK && hash_is_zero(run)
                                ? steward_part_current(all)
                                : peer_job_find(peer_of(all), run, &public_kind);
    if (job) steward_part_tell(all, &job->run, &event);
    return refusal;
}

void steward_part_guest_gone(struct public_runs *all, const struct core_id *guest)
{
    const struct job *job;
    for (uint32_t i = 0; (job = peer_job_at(peer_of(all), i, &public_kind)); i++)
        steward_part_tell(all, &job->run, &(struct steward_event){.kind = STEWARD_GUEST_GONE, .from = *guest});
}

// ---- the council ----

static enum public_motion_kind motion_kind_of(enum council_act act)
{
    switch (act) {
    case COUNCIL_HONEST: return PUBLIC_SET_HONEST;
    case COUNCIL_BACK: return PUBLIC_GO_BACK;
    case COUNCIL_END: return PUBLIC_STOP;
    case COUNCIL_REPLACE: return PUBLIC_REPLACE;
    case COUNCIL_ROUNDS: return PUBLIC_SET_ROUNDS;
    case COUNCIL_DEADLINE: return PUBLIC_SET_DEADLINE;
    case COUNCIL_VOUCH: return PUBLIC_SET_VOUCHES;
    default: return PUBLIC_NO_MOTION;
    }
}

static void find_vouches(const struct job *council, uint64_t serial, struct public_vouches *out)
{
    _Static_assert((int)COUNCIL_VOUCHED_MAX == (int)PUBLIC_VOUCHED_MAX, "a motion has room for all vouches");
    struct council_vouch vouches[COUNCIL_VOUCHED_MAX];
    out->count = council_vouches(council, serial, vouches);
    for (uint32_t i = 0; i < out->count; i++) {
        const struct core_hash owner = hash_bytes(vouches[i].owner.data, vouches[i].owner.size);
        struct reader r = reader_over(owner.bytes, sizeof owner.bytes);
        out->items[i] = (struct public_vouch){vouches[i].guest, read_u64(&r) | 1};
    }
}

// A vouch alone wakes no finished run.
static bool find_motion(const struct job *council, const struct job *job, struct public_motion *out)
{
    const uint32_t old_acts = 1u << COUNCIL_HONEST | 1u << COUNCIL_BACK | 1u << COUNCIL_END;
    const struct steward_status status = steward_status(job);
    const uint64_t serial = status.head ? status.head->motion_serial : 0;
    const uint32_t acts = status.spec->rules ? UINT32_MAX : old_acts;
    struct council_motion voted;
    if (status.head && status.head->stage == PUBLIC_FINISHED &&
        !council_motion_after(council, &job->run, serial, acts & ~(1u << COUNCIL_VOUCH), &voted))
        return false;
    if (!council_motion_after(council, &job->run, serial, acts, &voted)) return false;
    *out = (struct public_motion){.kind = motion_kind_of(voted.act),
                                  .serial = voted.serial,
                                  .value = voted.value,
                                  .leaves = voted.leaves,
                                  .joins = voted.joins};
    if (voted.act == COUNCIL_VOUCH) find_vouches(council, voted.serial, &out->vouches);
    return true;
}

static void tell_votes(struct public_runs *all, const struct job *job)
{
    const struct job *council = council_of(peer_of(all));
    struct steward_event event = {.kind = STEWARD_APPROVED};
    struct mirrors mirrors;
    if (!find_serial(all, job)) return;
    event.is_ended = council_has_ended(council, &job->run);
    if (steward_status(job).head || event.is_ended || job == steward_part_current(all))
        steward_part_tell(all, &job->run, &event);
    event.kind = STEWARD_MIRRORS;
    if (mirrors_read(council_mirrors(council), &mirrors)) event.mirrors = mirrors_tags(&mirrors);
    steward_part_tell(all, &job->run, &event);
    event.kind = STEWARD_MOTION;
    if (find_motion(council, job, &event.motion)) steward_part_tell(all, &job->run, &event);
}

void steward_part_second(struct public_runs *all)
{
    const struct job *job;
    const struct job *council = council_of(peer_of(all));
    for (uint32_t i = 0; (job = peer_job_at(peer_of(all), i, &public_kind)); i++) {
        tell_votes(all, job);
        const struct steward_status status = steward_status(job);
        struct public_run *run = public_runs_get(all, &job->run, status.spec);
        if (!run) continue;
        if (status.head && status.head->round > run->round) run->round = status.head->round;
        if (status.wait == STEWARD_IS_IDLE) model_state_release(&run->model);
        public_archive_advance(run);
    }
    for (struct public_run *run = all->first, *next; run; run = next) {
        next = run->next;
        const bool has_job = peer_job_find(peer_of(all), &run->id, &public_kind);
        const bool is_refused = council && council_has_refused(council, &run->id);
        if (!has_job && (is_refused || tombstones_has(peer_tombstones(peer_of(all)), &run->id))) public_run_end(run);
    }
    renew_offers(all);
}
