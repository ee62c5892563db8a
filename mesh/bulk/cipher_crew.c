#include "mesh/bulk/cipher_crew.h"

#include <sched.h>
#include <sys/prctl.h>

#include "core/pool.h"

enum { CREW_SPIN_NS = 5000, CREW_AWAIT_MS = 500 };

struct cipher_batch {
    void (*work)(void *context, uint32_t record);
    void *context;
    uint32_t count;
    _Atomic uint32_t next;
};

uint32_t cipher_crew_batch(const struct cipher_crew *crew)
{
    cpu_set_t cpus;
    uint32_t threads = crew ? crew->threads : 1;
    if (!threads && sched_getaffinity(0, sizeof cpus, &cpus) == 0) threads = (uint32_t)CPU_COUNT(&cpus) / 2;
    if (threads > CIPHER_BATCH_MAX) return CIPHER_BATCH_MAX;
    return threads ? threads : 1;
}

static void name_helper(void *context, uint32_t thread)
{
    (void)context;
    (void)thread;
    prctl(PR_SET_NAME, "bulk-cipher");
}

static void work_on_batch(void *context, uint32_t thread)
{
    struct cipher_batch *batch = context;
    (void)thread;
    for (uint32_t record = batch->next++; record < batch->count; record = batch->next++)
        batch->work(batch->context, record);
}

static bool has_pool(struct cipher_crew *crew)
{
    const struct pool_options options = {
        .threads = CIPHER_BATCH_MAX, .spin_ns = CREW_SPIN_NS, .is_lazy = true, .begin = name_helper};
    return crew->pool || pool_open(options, &crew->pool) == CORE_ERR_OK;
}

// The owner takes records, too, so a helper that is late or missing delays nothing.
void cipher_crew_run(struct cipher_crew *crew, uint32_t count, void (*work)(void *context, uint32_t record),
                     void *context)
{
    struct cipher_batch batch = {.work = work, .context = context, .count = count};
    const bool shares = count > 1 && has_pool(crew) && pool_grow(crew->pool, count) >= count;
    if (shares) pool_offer(crew->pool, count, work_on_batch, &batch);
    work_on_batch(&batch, 0);
    while (shares && !pool_await(crew->pool, CREW_AWAIT_MS)) continue;
}

void cipher_crew_close(struct cipher_crew *crew)
{
    pool_close(crew->pool);
    crew->pool = NULL;
}
