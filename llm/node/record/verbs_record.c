// The verbs record_show and record_export: report a run's decisions, or write them as a folder that anybody can check
// (runs/ledger/record/folder.h). The loop passes on what it has; a worker reads, checks and writes. The client sends
// the end of a pipe and writes the files itself (node/control/file_stream.h).
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "gossip/gossip.h"
#include "runs/council/council.h"
#include "runs/train/runs.h"
#include "mesh/identity/identity.h"
#include "node/compute/devices.h"
#include "node/control/control_server.h"
#include "node/runs/record_stream.h"
#include "llm/node/models/run_certificates.h"
#include "llm/node/models/run_names.h"
#include "llm/node/record/verbs.h"
#include "node/protocol.h"
#include "llm/node/record/decisions.h"
#include "llm/node/record/here.h"
#include "llm/node/models/runs.h"
#include "node/runtime.h"
#include "node/home/self.h"
#include "node/parts.h"
#include "llm/record/decided.h"

enum { TOLD_ROUNDS = 8192 };  // more rounds than fit into an answer

struct record_job {
    struct worker_job job;
    struct control_server *control;
    uint64_t session;
    struct local_run *run;  // counts as one of its users, so that its files stay
    struct record record;
    struct record_decisions decisions;
    uint8_t *bytes;    // memory for description and certificates, to which the record's slices point
    uint8_t *decided;  // the same for decisions of the mesh's council
    struct record_here here;
    struct core_key key;
    struct record_stream stream;  // pipe -1: only a report
    bool objects, updates;
    json_t *story;
    char why[RECORD_WHY_SIZE];
};

// ---- on the worker ----

// Members whose certificates are published: all voters, the run's creator and the exporting peer.
struct concerned {
    struct core_id *ids;
    uint32_t count;
};

static bool is_concerned(const struct concerned *c, const struct core_id *id)
{
    for (uint32_t i = 0; i < c->count; i++)
        if (id_equal(&c->ids[i], id)) return true;
    return false;
}

static void add_concerned(struct concerned *c, const struct core_id *id)
{
    if (is_concerned(c, id)) return;
    struct core_id *grown = realloc(c->ids, (c->count + 1) * sizeof *grown);
    check(grown);
    c->ids = grown;
    grown[c->count++] = *id;
}

static void add_voter(void *c, const struct core_id *id)
{
    add_concerned(c, id);
}

static void leave_others_out(struct record_job *j)
{
    struct record *r = &j->record;
    const struct run_spec *spec = &j->here.spec;
    struct concerned c = {0};
    struct manifest m;
    uint32_t kept = 0;
    add_concerned(&c, &j->key.id);
    add_concerned(&c, &spec->creator);
    for (uint32_t i = 0; i < spec->member_count; i++) add_concerned(&c, &spec->members[i].id);
    for (uint32_t height = 1; height < r->count; height++) {
        if (value_kind_of(r->values[height]) != VALUE_MANIFEST || manifest_decode(r->values[height], &m)) continue;
        for (uint32_t i = 0; i < m.member_count; i++) add_concerned(&c, &m.members[i].id);
    }
    record_decided_people(r->council, add_voter, &c);
    for (uint32_t i = 0; i < r->member_count; i++)
        if (is_concerned(&c, &r->members[i].id)) r->members[kept++] = r->members[i];
    r->member_count = kept;
    free(c.ids);
}

static enum core_err list_objects(struct record_job *j)
{
    struct record *r = &j->record;
    const enum core_err err = j->objects ? record_here_find(&j->here, r, j->updates) : CORE_ERR_OK;
    if (err) return err;
    r->objects = calloc(j->here.count + 1, sizeof *r->objects);
    if (!r->objects) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < j->here.count; i++) r->objects[r->object_count++] = j->here.objects[i].root;
    record_sort(r);
    return CORE_ERR_OK;
}

// Before the client creates the first file, it is told what will be published.
static enum core_err tell_first(struct record_job *j)
{
    json_t *names = json_array();
    char name[CHARTER_NAME_MAX + 1];
    for (uint32_t i = 0; i < j->record.member_count; i++)
        if (record_name(&j->record, &j->record.members[i].id, name)) json_array_append_new(names, json_string(name));
    const bool data = record_has(&j->record, &j->here.spec.dataset);
    json_t *o = json_pack("{s:o, s:b, s:i}", "members", names, "data", data, "objects", (int)j->record.object_count);
    char *text = json_dumps(o, JSON_COMPACT);
    json_decref(o);
    const enum core_err err =
        text ? file_stream_send(&j->stream.to, FILE_STREAM_TELLS, text, strlen(text)) : CORE_ERR_NO_MEMORY;
    free(text);
    return err;
}

static enum core_err export_files(struct record_job *j)
{
    const struct record_sink sink = record_stream_sink(&j->stream);
    struct record_writer w = {.sink = &sink};
    enum core_err err = tell_first(j);
    if (!err) err = record_write_log(&w, &j->record, &j->key);
    for (uint32_t i = 0; i < j->here.count && !err; i++) err = record_here_write(&j->here, i, &w);
    return record_stream_end(&j->stream, &w, err);
}

// An answer must fit into one line, so for very long runs it has only the latest rounds. The exported record has all.
static void shorten(json_t *story)
{
    json_t *rounds = json_object_get(story, "history");
    while (json_array_size(rounds) > 1 && json_dumpb(story, NULL, 0, JSON_COMPACT) > CONTROL_LINE_LIMIT / 2)
        for (size_t drop = json_array_size(rounds) / 2; drop > 0; drop--) json_array_remove(rounds, 0);
}

static void record_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct record_job *j = (struct record_job *)job;
    const struct slice description = j->record.values[0];
    job->err = record_decisions_open(&j->decisions, j->here.home, &j->here.run, description, &j->record);
    if (job->err) return;
    leave_others_out(j);
    job->err = list_objects(j);
    if (!job->err) job->err = record_tell(&j->record, &j->story, j->why);
    if (!job->err && j->stream.to.pipe >= 0) job->err = export_files(j);
    if (!job->err) shorten(j->story);
}

// ---- on the loop ----

static void record_free(struct record_job *j)
{
    if (j->stream.to.pipe >= 0) close(j->stream.to.pipe);
    if (j->run) j->run->users--;
    identity_forget(&j->key, sizeof j->key);
    record_here_free(&j->here);
    json_decref(j->story);
    record_decisions_close(&j->decisions);
    free(j->record.values);
    free(j->record.certificates);
    free(j->record.members);
    free(j->record.objects);
    free(j->bytes);
    free(j->decided);
    free(j);
}

static void record_done(struct worker_job *job)
{
    struct record_job *j = (struct record_job *)job;
    struct session *s = control_session_find(j->control, j->session);
    if (s && job->err) {
        session_fail(s, job->err, "look at `mycel runs show`", "the run's record can't be read: %s",
                     j->why[0] ? j->why : core_error_text(job->err));
    } else if (s) {
        if (j->stream.to.pipe >= 0) {
            json_object_del(j->story, "history");
            json_object_set_new(j->story, "bytes", json_integer((json_int_t)j->stream.written));
        }
        session_end(s, 0, json_incref(j->story));
    }
    record_free(j);
}

// Adds the run's members that gossip doesn't list any more.
static void add_forgotten(struct record_job *j, const struct gossip *gossip, struct writer *w)
{
    struct record *r = &j->record;
    const size_t from = w->size;
    (void)run_certificates_read(j->here.home, &j->here.run, w);
    for (struct reader in = reader_over(j->bytes + from, w->size - from); !in.failed && in.at < in.size;) {
        const struct slice bytes = read_slice(&in, CERTIFICATE_MAX);
        struct certificate c;
        struct gossip_member m;
        if (!in.failed && !certificate_decode(bytes, &c) && !gossip_member_find(gossip, &c.key, &m))
            r->members[r->member_count++] = (struct record_member){c.key, bytes};
    }
    record_sort(r);
}

// Copies data that may change meanwhile.
static enum core_err gather(struct record_job *j, const struct work_parts *p, const struct run_status *status)
{
    const struct peer *peer = p->protocol->peer;
    const struct gossip *gossip = peer_gossip(peer);
    const struct job *job = peer_job_find(peer, &status->run, &train_kind);
    const uint32_t members = gossip_member_count(gossip);
    struct record *r = &j->record;
    struct gossip_member m;
    if (!job) return CORE_ERR_NOT_FOUND;
    const size_t kept = run_certificates_read(&p->rt->home, &status->run, NULL);
    size_t size = job->description.size + kept;
    for (uint32_t i = 0; i < members; i++) {
        gossip_member_at(gossip, i, &m);
        size += m.certificate.size;
    }
    r->values = calloc(1, sizeof *r->values);
    r->members = calloc(members + kept / CORE_SIG_SIZE + 1, sizeof *r->members);
    j->bytes = malloc(size + 1);
    if (!r->values || !r->members || !j->bytes) return CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(j->bytes, size);
    write_bytes(&w, job->description.data, job->description.size);
    r->values[0] = (struct slice){j->bytes, w.size};
    for (uint32_t i = 0; i < members; i++) {
        gossip_member_at(gossip, i, &m);
        if (!m.certificate.size) continue;
        r->members[r->member_count++] = (struct record_member){m.id, {j->bytes + w.size, m.certificate.size}};
        write_bytes(&w, m.certificate.data, m.certificate.size);
    }
    add_forgotten(j, gossip, &w);
    r->newest = TOLD_ROUNDS;
    r->charter = p->self->charter;
    r->signer = p->self->key.id;
    return CORE_ERR_OK;
}

static void begin(struct work_parts *p, struct session *s, int pipe)
{
    struct local_run *run;
    struct run_status status;
    struct record_job *j = NULL;
    enum core_err err = CORE_ERR_NO_MEMORY;
    if (!run_resolve(p->runs, s, &run, &status)) {
        if (pipe >= 0) close(pipe);
        return;
    }
    j = calloc(1, sizeof *j);
    if (j) {
        j->stream.to = (struct file_stream){pipe, &j->job.cancelled};
        j->control = s->server;
        j->session = s->serial;
        j->objects = !session_flag(s, "no_objects");
        j->updates = pipe >= 0 && !session_flag(s, "no_updates");
        j->key = p->self->key;
        j->run = run;
        run->users++;
        j->here = (struct record_here){.home = &p->rt->home, .store = p->store, .run = run->id, .spec = run->spec};
        j->here.from_round = session_count(s, "from_round", 0);
        j->here.no_stored = session_flag(s, "no_stored");
        err = gather(j, p, &status);
        if (!err)
            err = record_decided_gather(p->protocol->peer, council_of(p->protocol->peer), &run->spec, &run->id,
                                        &j->decided, &j->record.council.size);
        j->record.council.data = j->decided;
    } else if (pipe >= 0) {
        close(pipe);
    }
    if (err) {
        session_fail(s, err, "free some memory", "the run's record cannot be read: %s", core_error_text(err));
        if (j) record_free(j);
        return;
    }
    j->job = (struct worker_job){.name = "record", .priority = JOB_NORMAL, .run = record_run, .done = record_done};
    worker_submit(&p->rt->clients, &j->job);
}

void verb_record_show(struct work_parts *p, struct session *s)
{
    begin(p, s, -1);
}

void verb_record_export(struct work_parts *p, struct session *s)
{
    const int pipe = session_take_file(s);
    if (pipe < 0)
        session_fail(s, CORE_ERR_USAGE, "update the command line", "the request came without a pipe for the files");
    else
        begin(p, s, pipe);
}
