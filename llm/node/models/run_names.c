#include "llm/node/models/run_names.h"

#include <string.h>

#include "node/control/digits.h"
#include "node/control/names.h"
#include "llm/node/models/finished_runs.h"
#include "llm/node/models/runs.h"
#include "node/protocol.h"

// Finds the runs that match best; `run` receives the latest of them, as far as they are sorted.
static struct fitting fitting_runs(struct runs *runs, const char *text, struct core_hash *run)
{
    const uint32_t rest = runs->finished_count;
    struct fitting f = {0};
    for (uint32_t i = 0; i < rest + runs->count; i++) {
        const struct local_run *open = i < rest ? NULL : runs->items[i - rest];
        const struct core_hash *id = open ? &open->id : &runs->finished[i].id;
        const char *name = open ? open->name : runs->finished[i].name;
        if (open ? !open->has_spec : runs_find(runs, id) != NULL) continue;
        const enum fit fit = text ? name_fit(text, id->bytes, CORE_HASH_SIZE, name) : FIT_BEGINS;
        if (name_fits(&f, fit, text, id->bytes, CORE_HASH_SIZE, name)) *run = *id;
    }
    return f;
}

bool run_fits(struct runs *runs, const char *text)
{
    struct core_hash run;
    return fitting_runs(runs, text, &run).count > 0;
}

static bool is_older(const struct local_run *a, const struct local_run *b)
{
    if (a->spec.created_ms != b->spec.created_ms) return a->spec.created_ms < b->spec.created_ms;
    return memcmp(a->id.bytes, b->id.bytes, CORE_HASH_SIZE) < 0;
}

struct local_run *run_of_programs(struct runs *runs, const char *name, struct run_status *status)
{
    struct local_run *found = NULL;
    enum core_err err;
    for (uint32_t i = 0; i < runs->finished_count; i++)
        if (strcmp(runs->finished[i].name, name) == 0) (void)finished_runs_wake(runs, &runs->finished[i].id, &err);
    for (uint32_t i = 0; i < runs->count; i++) {
        struct local_run *run = runs->items[i];
        struct run_status its;
        if (!run->has_spec || !run_is_program(&run->spec) || strcmp(run->name, name) != 0) continue;
        if (!peer_run_find(runs->protocol->peer, &run->id, &its)) continue;
        if (its.given_up || its.head->state == RUN_CANCELLED || (found && is_older(found, run))) continue;
        found = run;
        *status = its;
    }
    return found;
}

// After run_of_programs, which has read back all runs of that name.
static bool names_only_programs(const struct runs *runs, const char *name)
{
    for (uint32_t i = 0; i < runs->count; i++)
        if (strcmp(runs->items[i]->name, name) == 0 && !run_is_program(&runs->items[i]->spec)) return false;
    return true;
}

bool run_named(struct runs *runs, struct session *s, const char *text, struct core_hash *run)
{
    if (text && !*text) {
        session_fail(s, CORE_ERR_USAGE, "name one: `mycel runs` lists them", "the run's id is empty");
        return false;
    }
    struct fitting f = fitting_runs(runs, text, run);
    if (f.count == 1) return true;
    struct run_status status;
    const struct local_run *joined = f.count && f.best == FIT_NAME ? run_of_programs(runs, text, &status) : NULL;
    if (joined && names_only_programs(runs, text)) {
        *run = joined->id;
        return true;
    }
    if (f.count && !text)
        session_fail(s, CORE_ERR_USAGE, "name one: `mycel runs` lists them", "%u runs are known: %s", f.count,
                     digits_listed(&f.list));
    else if (f.count && f.best == FIT_NAME)
        session_fail(s, CORE_ERR_USAGE, "give its id", "%u runs are called '%s': %s", f.count, text,
                     digits_listed(&f.list));
    else if (f.count)
        session_fail(s, CORE_ERR_USAGE, "give more of its id", "ambiguous prefix: %u runs begin with '%s': %s", f.count,
                     text, digits_listed(&f.list));
    else if (runs->public_runs && runs->public_runs->fits(runs->public_own, text))
        session_fail(s, CORE_ERR_UNSUPPORTED,
                     "`mycel runs show RUN` shows it, and on a steward `mycel model export RUN` writes its model",
                     "this command doesn't work on a public run");
    else
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel runs` lists them",
                     text ? "run '%s' not found" : "no run is known%s", text ? text : "");
    return false;
}

bool run_answered_as_public(struct runs *runs, struct session *s, enum public_verb verb)
{
    const char *text = session_text(s, "run");
    if (!runs->public_runs || (text && !*text) || !runs->public_runs->fits(runs->public_own, text)) return false;
    runs->public_runs->answer(runs->public_own, s, verb);
    return true;
}

bool run_read(struct runs *runs, struct session *s, const struct core_hash *id, struct local_run **run,
              struct run_status *status)
{
    enum core_err err;
    *run = finished_runs_wake(runs, id, &err);
    if (!err && !peer_run_find(runs->protocol->peer, id, status)) err = CORE_ERR_NOT_FOUND;
    if (err) session_fail(s, err, "look at the daemon's log", "the run cannot be read: %s", core_error_text(err));
    return !err;
}

bool run_resolve(struct runs *runs, struct session *s, struct local_run **run, struct run_status *status)
{
    struct core_hash id;
    return run_named(runs, s, session_text(s, "run"), &id) && run_read(runs, s, &id, run, status);
}

bool run_has_model(struct session *s, const struct local_run *run)
{
    if (!run_is_program(&run->spec)) return true;
    session_fail(s, CORE_ERR_UNSUPPORTED, "`mycel model export RUN --as safetensors -o DIR` writes its parameters",
                 "a script trains the run %s, and only that script can compute its model", run->name);
    return false;
}

// ---- data sets ----

void data_begin(const struct runs *runs, const char *text, struct digits_list *list, struct core_hash *root)
{
    if (strlen(text) < DIGITS_LEAST) return;
    for (uint32_t i = 0; i < runs->finished_count + runs->count; i++) {
        const struct local_run *open = i < runs->finished_count ? NULL : runs->items[i - runs->finished_count];
        const struct core_hash *data = open ? &open->spec.dataset : &runs->finished[i].dataset;
        if (hash_is_zero(data) || !digits_begin(text, data->bytes, CORE_HASH_SIZE)) continue;
        *root = *data;
        digits_add(list, strlen(text), data->bytes, CORE_HASH_SIZE, NULL);
    }
}

bool data_named(const struct runs *runs, struct session *s, const char *text, struct core_hash *root)
{
    struct digits_list list = {0};
    if (hex_decode(root->bytes, CORE_HASH_SIZE, text)) return true;  // the mesh may have the object all the same
    data_begin(runs, text, &list, root);
    if (list.count == 1) return true;
    if (list.count)
        session_fail(s, CORE_ERR_USAGE, "give more of its hash", "ambiguous prefix: %zu data sets begin with '%s': %s",
                     list.count, text, digits_listed(&list));
    else
        session_fail(s, CORE_ERR_NOT_FOUND, "give --data FILE, or what `mycel data ls` shows",
                     "'%s' not found: no such file, text or data set", text);
    return false;
}
