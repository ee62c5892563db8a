// The verb kernel_record: writes the log of a finished kernel (kernel_log.h) for the command that gave it, which adds
// the objects. The loop copies the entries, and a worker signs and sends them (node/runs/record_stream.h).
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "gossip/gossip.h"
#include "runs/task/verdicts.h"
#include "mesh/identity/identity.h"
#include "node/home/self.h"
#include "node/runs/record_stream.h"
#include "node/runtime.h"
#include "node/task/kernel/kernel_log.h"
#include "node/task/verbs_task.h"

struct log_job {
    struct worker_job job;
    struct control_server *control;
    uint64_t session;
    struct record record;
    uint8_t *entries, *certificates;  // memory to which the record's slices point
    struct core_key key;
    struct record_stream stream;
};

static void send_log(struct worker_job *job, struct worker *worker)
{
    (void)worker;
    struct log_job *j = (struct log_job *)job;
    const struct record_sink sink = record_stream_sink(&j->stream);
    struct record_writer w = {.sink = &sink};
    job->err = record_stream_end(&j->stream, &w, record_write_log(&w, &j->record, &j->key));
}

static void end_job(struct worker_job *job)
{
    struct log_job *j = (struct log_job *)job;
    struct session *s = control_session_find(j->control, j->session);
    if (s && job->err)
        session_fail(s, job->err, "", "the kernel's record can't be written: %s", core_error_text(job->err));
    else if (s)
        session_end(s, 0, json_pack("{s:i}", "entries", (int)j->record.count));
    close(j->stream.to.pipe);
    identity_forget(&j->key, sizeof j->key);
    free(j->record.values);
    free(j->record.certificates);
    free(j->record.members);
    free(j->entries);
    free(j->certificates);
    free(j);
}

// NOT_FOUND: a part has no result that stands.
static enum core_err gather_entries(struct log_job *j, const struct task_ref *ref, const struct core_hash hashes[2])
{
    const uint32_t parts = task_spec_distinct(&ref->it.spec);
    struct kernel_log_result *results = calloc(parts, sizeof *results);
    enum core_err err = results ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (uint32_t part = 0; part < parts && !err; part++) {
        struct task_verdict verdict;
        const bool has_result = task_part_verdict(ref->job, part, &verdict) && !verdict.differs;
        const struct task_part_result *standing = has_result ? &verdict.copies[verdict.standing] : NULL;
        if (standing && standing->outcome == TASK_PART_DONE)
            results[part] = (struct kernel_log_result){task_part_report(ref->job, standing->part), standing->part};
        else
            err = CORE_ERR_NOT_FOUND;
    }
    if (!err) err = kernel_log_write(&j->record, &j->entries, ref->job->description, hashes, results, parts);
    free(results);
    return err;
}

static void add_member(struct record *r, const struct gossip *gossip, const struct core_id *id)
{
    struct gossip_member m;
    for (uint32_t i = 0; i < r->member_count; i++)
        if (id_equal(&r->members[i].id, id)) return;
    if (gossip_member_find(gossip, id, &m) && m.certificate.size)
        r->members[r->member_count++] = (struct record_member){*id, m.certificate};
}

// The certificates of this peer and of the reports' workers, unless the mesh has forgotten one.
static enum core_err gather_members(struct log_job *j, const struct gossip *gossip)
{
    struct record *r = &j->record;
    r->members = calloc(r->count, sizeof *r->members);
    if (!r->members) return CORE_ERR_NO_MEMORY;
    add_member(r, gossip, &j->key.id);
    for (uint32_t i = 2; i < r->count; i++) {
        struct reader in = reader_over(r->values[i].data + 1, r->values[i].size - 1);
        const struct task_report report = task_report_next(&in);
        add_member(r, gossip, &report.worker);
    }
    j->certificates = malloc((r->member_count + 1) * (size_t)CERTIFICATE_MAX);
    if (!j->certificates) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < r->member_count; i++) {
        struct slice *c = &r->members[i].certificate;
        c->data = memcpy(j->certificates + i * (size_t)CERTIFICATE_MAX, c->data, c->size);
    }
    record_sort(r);
    return CORE_ERR_OK;
}

static bool read_hash_field(const struct session *s, const char *key, struct core_hash *hash)
{
    const char *text = session_text(s, key);
    return text && hex_decode(hash->bytes, sizeof hash->bytes, text);
}

void verb_kernel_record(struct tasks *all, struct session *s)
{
    struct task_ref ref;
    struct core_hash hashes[2];
    if (!task_named(all, s, &ref)) return;
    const bool is_own_kernel = !ref.is_entry && task_spec_is_kernel(&ref.it.spec) && task_made_here(all, ref.job);
    if (!is_own_kernel || !ref.it.status.complete) {
        session_fail(s, CORE_ERR_REFUSED, "", "only a finished kernel that this peer gave has a record");
        return;
    }
    const bool has_hashes = read_hash_field(s, "recipe", &hashes[0]) && read_hash_field(s, "results", &hashes[1]);
    const int pipe = has_hashes ? session_take_file(s) : -1;
    if (pipe < 0) {
        session_fail(s, CORE_ERR_USAGE, "update the command line", "the request lacks its hashes or its pipe");
        return;
    }
    struct log_job *j = calloc(1, sizeof *j);
    if (!j) {
        close(pipe);
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the kernel's record can't be written");
        return;
    }
    j->job = (struct worker_job){.name = "record", .priority = JOB_NORMAL, .run = send_log, .done = end_job};
    j->control = s->server;
    j->session = s->serial;
    j->key = all->self->key;
    j->record.charter = all->self->charter;
    j->stream.to = (struct file_stream){pipe, &j->job.cancelled};
    j->job.err = gather_entries(j, &ref, hashes);
    if (!j->job.err) j->job.err = gather_members(j, peer_gossip(all->protocol->peer));
    if (j->job.err)
        end_job(&j->job);
    else
        worker_submit(&all->rt->clients, &j->job);
}
