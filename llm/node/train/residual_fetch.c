#include "llm/node/train/residual_fetch.h"

#include <unistd.h>

#include "node/clock.h"
#include "node/runtime.h"
#include "node/store/shared_store.h"
#include "node/store/transfers.h"
#include "mesh/store/object.h"

enum { POLL_US = 5000 };

static void note_residual_fetched(void *context, enum core_err err)
{
    (void)err;  // the residual is in the store, or it isn't
    atomic_store(&((struct residual_fetch *)context)->is_running, false);
}

void residual_fetch_begin(struct residual_fetch *f, const struct work_parts *p, const struct run_spec *spec,
                          const struct work_train *work)
{
    *f = (struct residual_fetch){.parts = p, .spec = spec, .work = work};
    if (!update_shards_lack_residual(p, work)) return;
    const uint64_t size = update_residual_bytes(spec);
    if (transfers_start_within(p->transfers, &work->residual, &work->trainer, 1, size, note_residual_fetched, f))
        return;
    f->until_us = node_clock_us() + 1000 * work->patience_ms;
    atomic_store(&f->is_running, true);
}

enum core_err residual_fetch_digest(const struct residual_fetch *f, const int8_t *update, const _Atomic bool *cancelled,
                                    struct core_hash *digest)
{
    while (atomic_load(&f->is_running) && node_clock_us() < f->until_us) {
        if (atomic_load(cancelled)) return CORE_ERR_INTERRUPTED;
        usleep(POLL_US);
    }
    return update_shards_digest(f->parts, f->spec, f->work, update, digest);
}

void residual_fetch_end(struct residual_fetch *f)
{
    if (!f->until_us) return;
    struct shared_store *s = f->parts->store;
    const struct core_hash *root = &f->work->residual;
    transfers_cancel(f->parts->transfers, f);
    pthread_mutex_lock(&s->mutex);
    struct object_index index;
    enum core_err err = object_open(s->store, root, &index);
    if (!err) {  // a liar may have named any object
        if (index.size == update_residual_bytes(f->spec) && !object_pinned(s->store, root))
            err = object_remove(s->store, root);
        object_index_free(&index);
    }
    pthread_mutex_unlock(&s->mutex);
    if (err && err != CORE_ERR_NOT_FOUND) event_emit(&f->parts->rt->events, "problem.store", EV_HASH("object", root));
    f->until_us = 0;
}
