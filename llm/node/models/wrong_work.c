#include "llm/node/models/wrong_work.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "llm/node/models/finished_runs.h"
#include "llm/record/wrong_work_json.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/runtime.h"

// ---- the latest clean round ----

struct clean_search {
    struct runs *runs;
    const struct run_status *status;
    uint64_t round;  // WRONG_WORK_NO_ROUND: none was found
    char name[RUN_FILE_NAME];
};

static void consider_file(void *context, const char *name, const char *kind, uint64_t round)
{
    struct clean_search *c = context;
    struct snapshot_head head;
    struct manifest m;
    uint64_t height;
    const bool is_later = c->round == WRONG_WORK_NO_ROUND || round > c->round;
    if (!run_file_has_params(kind) || round >= c->status->wrong_work.round || !is_later) return;
    if (snapshot_peek(&c->runs->rt->home, name, &head)) return;
    if (!peer_run_manifest(c->runs->protocol->peer, &c->status->run, round, &m, &height)) return;
    if (!hash_equal(&head.params_hash, &m.params)) return;  // of an attempt that wasn't decided
    c->round = round;
    snprintf(c->name, sizeof c->name, "%s", name);
}

static struct clean_search find_clean(struct runs *runs, const struct run_status *status)
{
    struct clean_search c = {.runs = runs, .status = status, .round = WRONG_WORK_NO_ROUND};
    run_files_each(&runs->rt->home, &status->run, consider_file, &c);
    return c;
}

// A later conviction can make an earlier round the first with wrong work.
static void drop_other_link(void *context, const char *name, const char *kind, uint64_t round)
{
    const struct clean_search *c = context;
    if (strcmp(kind, "clean-") == 0 && round != c->round) home_remove(&c->runs->rt->home, name);
}

void wrong_work_watch(struct runs *runs, struct local_run *run, const struct run_status *status)
{
    char file[32], name[RUN_FILE_NAME], from[HOME_PATH_SIZE + 256], to[HOME_PATH_SIZE + 256];
    if (status->wrong_work.round == run->seen_wrong_round) return;
    run->seen_wrong_round = status->wrong_work.round;
    struct clean_search c = find_clean(runs, status);
    run_files_each(&runs->rt->home, &run->id, drop_other_link, &c);
    if (c.round == WRONG_WORK_NO_ROUND) return;
    snprintf(file, sizeof file, "clean-%llu", (unsigned long long)c.round);
    run_file_name(name, &run->id, file);
    home_file(&runs->rt->home, c.name, from);
    home_file(&runs->rt->home, name, to);
    if (link(from, to) && errno != EEXIST)
        runtime_disk_failed(runs->rt, core_error_from_errno(errno), "a run's last clean round");
}

// ---- reports ----

static json_t *own_json(struct runs *runs, const struct run_status *status)
{
    const struct wrong_work *w = &status->wrong_work;
    char name[64];
    if (!w->round) return NULL;
    const bool is_self = id_equal(&w->trainer, &runs->self->key.id);
    const char *trainer = is_self ? runs->self->own.name : member_name(runs->protocol->peer, &w->trainer, name);
    return wrong_work_describe(&status->run, w, trainer, find_clean(runs, status).round, "on this peer");
}

static uint64_t first_round(const json_t *wrong_work)
{
    return (uint64_t)json_integer_value(json_object_get(wrong_work, "first_round"));
}

// A resting run isn't woken: its report was made when it came to rest.
static json_t *json_of_run(struct runs *runs, const struct core_hash *run)
{
    struct run_status status;
    if (peer_run_find(runs->protocol->peer, run, &status)) return wrong_work_json(runs, &status);
    const struct finished_runs_run *resting = finished_runs_find(runs, run);
    json_t *told = resting ? finished_runs_json(resting) : NULL;
    json_t *wrong_work = json_object_get(told, "wrong_work");
    wrong_work = json_is_object(wrong_work) ? json_incref(wrong_work) : NULL;
    json_decref(told);
    return wrong_work;
}

json_t *wrong_work_json(struct runs *runs, const struct run_status *status)
{
    const struct run_spec *spec = status->spec;
    json_t *inherited = spec->continues ? json_of_run(runs, &spec->from) : NULL;
    if (inherited && first_round(inherited) <= spec->from_round) {
        json_object_set_new(inherited, "first_round", json_integer(0));
        return inherited;
    }
    json_decref(inherited);
    return own_json(runs, status);
}

// ---- refusals ----

bool wrong_work_allowed(const struct session *s)
{
    return session_flag(s, "allow_wrong_work");
}

bool wrong_work_check(struct runs *runs, struct session *s, const struct local_run *run, uint64_t round,
                      const char *way)
{
    json_t *wrong_work = run && !wrong_work_allowed(s) ? json_of_run(runs, &run->id) : NULL;
    const bool is_clean = !wrong_work || round < first_round(wrong_work);
    if (!is_clean) {
        char remedy[2 * WRONG_WORK_TEXT_SIZE];
        snprintf(remedy, sizeof remedy, "%s. With %s you get the model as it is",
                 json_string_value(json_object_get(wrong_work, "remedy")), way);
        session_fail(s, CORE_ERR_VERIFY_FAILED, remedy, "%s",
                     json_string_value(json_object_get(wrong_work, "message")));
    }
    json_decref(wrong_work);
    return is_clean;
}
