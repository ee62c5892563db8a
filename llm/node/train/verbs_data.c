// The verbs data_add, data and data_remove: named texts of this machine's users (llm/node/documents/named_texts.h). The
// client sends the documents as an open file, which a worker copies.
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/clock.h"
#include "node/compute/devices.h"
#include "node/control/control_server.h"
#include "llm/node/train/verbs.h"
#include "llm/node/models/runs.h"
#include "llm/node/documents/named_texts.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/parts.h"

struct add_job {
    struct worker_job job;
    const struct home *home;
    struct control_server *control;
    uint64_t session;
    int file;
    struct named_texts data;
    char *files;  // their list; NULL: none
};

static void add_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct add_job *j = (struct add_job *)job;
    job->err = named_texts_add(j->home, &j->data, j->file, j->files);
}

static void add_done(struct worker_job *job)
{
    struct add_job *j = (struct add_job *)job;
    struct session *s = control_session_find(j->control, j->session);
    if (s && job->err)
        session_fail(s, job->err, job->err == CORE_ERR_NO_SPACE ? "free some space on the home's disk" : "give a text",
                     "the text can't be stored: %s", core_error_text(job->err));
    else if (s)
        session_end(s, 0, named_texts_json(&j->data));
    close(j->file);
    free(j->files);
    free(j);
}

static bool name_read(struct session *s, struct named_texts *data)
{
    const char *name = session_text(s, "name");
    if (!name || !run_own_valid(name)) {
        session_fail(s, CORE_ERR_USAGE, "use 1 to 31 letters, digits, '-' or '_'", "invalid name for a text");
        return false;
    }
    memcpy(data->name, name, strlen(name) + 1);
    return true;
}

// An active run of this peer that uses the text; NULL: none.
static const struct local_run *used_by(const struct work_parts *p, const char *name)
{
    for (uint32_t i = 0; i < p->runs->count; i++) {
        const struct local_run *r = p->runs->items[i];
        struct run_status status;
        if (r->has_spec && strcmp(r->spec.own_text, name) == 0 && r->text.state == RUN_TEXT_READY &&
            peer_run_find(p->protocol->peer, &r->id, &status) && status.stage != ROUND_ENDED)
            return r;
    }
    return NULL;
}

static bool is_free(const struct work_parts *p, struct session *s, const char *name)
{
    const struct local_run *run = used_by(p, name);
    char id[2 * 4 + 1];
    if (!run) return true;
    hex_encode(id, run->id.bytes, 4);
    session_fail(s, CORE_ERR_IN_USE, "wait for its end, or take another name", "run %s is training on '%s'", id, name);
    return false;
}

void verb_data_add(struct work_parts *p, struct session *s)
{
    struct named_texts data = {.stays = session_flag(s, "private"),
                               .documents = (uint64_t)session_number(s, "documents", 0),
                               .bytes = (uint64_t)session_number(s, "bytes", 0),
                               .added_s = node_wall_s()};
    if (!name_read(s, &data) || !is_free(p, s, data.name)) return;
    if (named_texts_is_offer(&p->rt->home, data.name)) {
        session_fail(s, CORE_ERR_EXISTS, "take another name", "'%s' is an offer", data.name);
        return;
    }
    const int file = session_take_file(s);
    if (file < 0) {
        session_fail(s, CORE_ERR_USAGE, "update the command line", "no file came with the request");
        return;
    }
    const json_t *files = json_object_get(s->request, "files");
    struct add_job *j = calloc(1, sizeof *j);
    if (!j) {
        close(file);
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the text can't be stored");
        return;
    }
    *j = (struct add_job){.job = {.name = "data", .priority = JOB_NORMAL, .run = add_run, .done = add_done},
                          .home = &p->rt->home,
                          .control = s->server,
                          .session = s->serial,
                          .file = file,
                          .files = json_array_size(files) ? json_dumps(files, JSON_COMPACT) : NULL,
                          .data = data};
    worker_submit(&p->devices->aside.worker, &j->job);
}

void verb_data(struct work_parts *p, struct session *s)
{
    session_end(s, 0, json_pack("{s:o}", "data", named_texts_list(&p->rt->home)));
}

void verb_data_remove(struct work_parts *p, struct session *s)
{
    struct named_texts data;
    const char *name = session_text(s, "name");
    if (named_texts_find(&p->rt->home, name ? name : "", &data)) {
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel data ls` lists them", "text '%s' not found", name ? name : "");
        return;
    }
    if (!is_free(p, s, data.name)) return;
    named_texts_remove(&p->rt->home, data.name);
    session_end(s, 0, named_texts_json(&data));
}
