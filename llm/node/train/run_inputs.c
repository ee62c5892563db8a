#include "llm/node/train/run_inputs.h"

#include <stdio.h>

#include "node/control/control_server.h"
#include "node/home/self.h"
#include "llm/node/models/runs.h"
#include "node/runtime.h"
#include "node/store/keeper.h"
#include "node/store/shared_store.h"
#include "node/store/transfers.h"

enum { PARAMS, MODEL, DATA_SET, INPUTS };
enum { TOLD_MS = 5000 };

static const char *const names[INPUTS] = {"the parameters to continue from", "the model", "the data set"};

// The input's object, if this peer lacks it; otherwise NULL.
static const struct core_hash *absent(const struct run_inputs *in)
{
    const struct run_spec *spec = in->spec;
    char file[RUN_FILE_NAME];
    const struct core_hash *const roots[INPUTS] = {[PARAMS] = spec->continues ? &spec->params : NULL,
                                                   [MODEL] = spec->has_base ? &spec->base : NULL,
                                                   [DATA_SET] = in->data_set ? &spec->dataset : NULL};
    const struct core_hash *root = roots[in->next];
    if (!root || hash_is_zero(root) || shared_store_has(in->work->store, root)) return NULL;
    if (in->next == PARAMS && runs_snapshot_file(in->work->runs, &spec->from, spec->from_round, root, file))
        return NULL;
    return root;
}

static void arrived(void *context, enum core_err err)
{
    struct run_inputs *in = context;
    in->fetching = false;
    if (err) {
        in->done(in->context, err, names[in->next]);
        return;
    }
    in->params_spare |= in->next == PARAMS;
    in->next++;
    run_inputs_fetch(in);
}

void run_inputs_fetch(struct run_inputs *in)
{
    struct core_id holders[FETCH_PEERS_MAX];
    for (; in->next < INPUTS; in->next++) {
        const struct core_hash *root = absent(in);
        if (!root) continue;
        const uint32_t count = keeper_holders(in->work->keeper, root, holders, FETCH_PEERS_MAX);
        if (in->next == DATA_SET && !count) continue;  // the user may have mistyped its hash: that fails at once
        const enum core_err err = transfers_start_from(in->work->transfers, root, holders, count, arrived, in);
        in->fetching = !err;
        if (err) in->done(in->context, err, names[in->next]);
        return;
    }
    in->done(in->context, CORE_ERR_OK, NULL);
}

void run_inputs_tell(const struct run_inputs *in, struct session *s, uint64_t now_ms)
{
    struct fetch_progress p;
    if (!in->fetching || now_ms < s->started_ms + TOLD_MS || now_ms < s->told_ms + TOLD_MS) return;
    const bool sized = transfers_progress(in->work->transfers, in, &p) && p.bytes;
    const int percent = sized ? (int)(100 * p.bytes_done / p.bytes) : 0;
    char cause[CONFIG_WHY_SIZE];
    snprintf(cause, sizeof cause, "fetches %s from other members: %d %%", names[in->next], percent);
    session_send(s, json_pack("{s:{s:s, s:s, s:s, s:b, s:i}}", "waiting", "peer", in->work->self->own.name, "cause",
                              cause, "remedy", "", "self", true, "percent", percent));
}

void run_inputs_refuse(struct session *s, enum core_err err, const char *missing)
{
    const bool nobody = err == CORE_ERR_NOT_FOUND || err == CORE_ERR_UNREACHABLE;
    session_fail(s, err,
                 nobody                     ? "start a member that has trained the run: members keep its last rounds"
                 : err == CORE_ERR_NO_SPACE ? "free some space on the home's disk"
                                            : "look at the daemon's log",
                 "this peer lacks %s: %s", missing, nobody ? "no member in reach has a copy" : core_error_text(err));
}

void run_inputs_drop(struct run_inputs *in)
{
    struct shared_store *store = in->work->store;
    if (in->fetching) transfers_cancel(in->work->transfers, in);
    if (!in->params_spare) return;
    pthread_mutex_lock(&store->mutex);
    if (!object_pinned(store->store, &in->spec->params) && object_remove(store->store, &in->spec->params))
        event_emit(&in->work->rt->events, "problem.store", EV_HASH("object", &in->spec->params));
    pthread_mutex_unlock(&store->mutex);
}
