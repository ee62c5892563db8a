// Finished runs of an ephemeral peer: it mustn't go before a lasting member has their last decisions. Members that
// took no part follow a run from afar, a second or more behind.
#include "runs/peer_parts.h"

enum {
    ASK_MS = 250,
    UNANSWERED_MOST = 40,  // the lasting members may have removed the run
    ASKED_MAX = 3,
};

void peer_head_heard(struct job *j, const struct core_id *from, uint64_t height)
{
    if (height <= j->lasting_height || job_ephemeral(j, from)) return;
    j->lasting_height = height;
    j->unanswered = 0;
}

static bool is_unheard(const struct job *j)
{
    return j->kind->woken && job_ended(j) && job_member(j) && j->lasting_height < chain_height(j->chain) &&
           j->unanswered < UNANSWERED_MOST;
}

static uint32_t find_lasting(const struct peer *p, struct core_id ids[ASKED_MAX])
{
    uint32_t count = peer_alive_members((void *)(uintptr_t)p, ids, ASKED_MAX);
    while (count && gossip_is_ephemeral(p->gossip, &ids[count - 1])) count--;
    return count;
}

uint32_t peer_runs_unheard(const struct peer *p)
{
    struct core_id ids[ASKED_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < p->job_count && p->options.gossip.ephemeral; i++) count += is_unheard(p->jobs[i]);
    return count && find_lasting(p, ids) ? count : 0;
}

void peer_runs_bequeath(struct peer *p, uint64_t now_ms, struct outbox *out)
{
    struct core_id ids[ASKED_MAX];
    if (now_ms < p->bequeath_ms || !peer_runs_unheard(p)) return;
    p->bequeath_ms = now_ms + ASK_MS;
    struct outbox *box = peer_step_begin(p, now_ms);
    const uint32_t count = find_lasting(p, ids);
    for (uint32_t i = 0; i < p->job_count; i++) {
        struct job *j = p->jobs[i];
        if (!is_unheard(j)) continue;
        j->unanswered++;
        for (uint32_t k = 0; k < count; k++) chain_ask_head(j->chain, &ids[k], box);
    }
    peer_step_finish(p, now_ms, out);
}
