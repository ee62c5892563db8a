// The verbs task ls, show and cancel, and the description of a task.
#include "node/task/verbs_task.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "core/text.h"
#include "node/control/control_server.h"
#include "node/control/digits.h"
#include "node/control/names.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "sandbox/unconfined.h"
#include "node/home/self.h"
#include "node/task/kernel/kernel_report.h"
#include "node/task/lost_inputs.h"
#include "node/task/film/render.h"

enum { COMMAND_MS = 1000, CANCEL_MS = 10000, PROGRAM_LINE = 200, WORKERS_NAMED = 16, WAIT_SIZE = 400 };

// Finds the last task whose id begins so; `list` gets all of them. NULL: there is none.
static const struct job *task_begins(const struct peer *peer, const char *text, struct digits_list *list)
{
    const struct job *job, *found = NULL;
    for (uint32_t i = 0; (job = peer_job_at(peer, i, &task_kind)); i++) {
        if (!digits_begin(text, job->run.bytes, CORE_HASH_SIZE)) continue;
        found = job;
        digits_add(list, strlen(text), job->run.bytes, CORE_HASH_SIZE, NULL);
    }
    return found;
}

const struct job *task_named(const struct tasks *all, struct session *s)
{
    return task_with_id(all, s, session_text(s, "task"));
}

const struct job *task_with_id(const struct tasks *all, struct session *s, const char *text)
{
    struct digits_list list = {0};
    if (!text) text = "";
    const struct job *found = task_begins(all->protocol->peer, text, &list);
    if (list.count == 1) return found;
    if (list.count)
        session_fail(s, CORE_ERR_USAGE, "give more of its id", "ambiguous prefix: %zu tasks begin with '%s': %s",
                     list.count, text, digits_listed(&list));
    else
        session_fail(s, CORE_ERR_NOT_FOUND, "'mycel task ls' lists them", "task '%s' not found", text);
    return NULL;
}

// ---- description ----

static const char *state_of(const struct task_status *status)
{
    if (status->state == RUN_RUNNING && status->complete) return "ready";
    if (status->state == RUN_RUNNING && status->halted) return "halted";
    return run_state_name(status->state);
}

static json_t *program_json(struct slice program)
{
    json_t *words = json_array();
    const enum task_builtin builtin = task_builtin_of(program);  // the user typed two words, which are stored as one
    if (builtin) json_array_append_new(words, json_string("mycel"));
    if (builtin) json_array_append_new(words, json_string(task_builtin_name(builtin)));
    for (size_t at = builtin ? strlen(task_builtin_word(builtin)) + 1 : 0; at < program.size;
         at += strlen((const char *)program.data + at) + 1) {
        json_t *word = json_string((const char *)program.data + at);
        json_array_append_new(words, word ? word : json_string("?"));
    }
    return words;
}

// The command as a user would type it, in one line, cut if it is long.
static void program_line(const struct task_spec *spec, uint32_t parts, char out[PROGRAM_LINE])
{
    const struct slice program = spec->program;
    size_t used = 0;
    const bool titled =
        render_title(program, spec->first, parts, out, PROGRAM_LINE) || kernel_report_title(program, out, PROGRAM_LINE);
    for (size_t at = 0; !titled && at < program.size && used + 1 < PROGRAM_LINE;) {
        const char *word = (const char *)program.data + at;
        used += (size_t)snprintf(out + used, PROGRAM_LINE - used, "%s%s", at ? " " : "", word);
        at += strlen(word) + 1;
    }
    if (task_builtin_of(program)) *strchr(out, ':') = ' ';
    for (char *c = out; (c = strpbrk(c, "\n\r\t"));) *c = ' ';
    text_mend(out);
}

void task_title(const struct task_spec *spec, uint32_t parts, char *out, size_t size)
{
    char line[PROGRAM_LINE];
    program_line(spec, parts, line);
    snprintf(out, size, "%s", line);
}

json_t *task_workers_json(const struct tasks *all, const struct job *job)
{
    json_t *list = json_array();
    struct task_worker_status w;
    char name[64];
    for (uint32_t i = 0; task_worker_at(job, i, &w); i++)
        json_array_append_new(list,
                              json_pack("{s:s, s:i, s:b, s:s}", "peer", member_name(all->protocol->peer, &w.id, name),
                                        "parts", (int)w.slots, "alive", w.alive, "why", w.why));
    return list;
}

struct task_status task_counts(const struct job *job, uint32_t *parts)
{
    struct task_status status;
    task_status(job, &status);
    *parts = task_spec_distinct(status.spec);
    status.counted = (uint32_t)((uint64_t)status.counted * *parts / status.spec->parts);
    status.failed = (uint32_t)(((uint64_t)status.failed * *parts + status.spec->parts - 1) / status.spec->parts);
    return status;
}

bool task_made_here(const struct tasks *all, const struct job *job)
{
    struct task_status status;
    task_status(job, &status);
    return id_equal(&status.spec->creator, &all->self->key.id);
}

const char *task_failure(const struct tasks *all, const struct job *job, char text[TASK_FAILURE_SIZE])
{
    struct task_status status;
    task_status(job, &status);
    if (task_after_failure(all, job, text)) return text;
    if (!status.too_large) return lost_inputs_cause(all, &job->run);
    snprintf(text, TASK_FAILURE_SIZE, "the total has more than %d keys or %d numbers, or its keys more than %d MB",
             AGGREGATE_KEYS_MAX, AGGREGATE_NUMBERS_MAX, AGGREGATE_KEY_BYTES >> 20);
    return text;
}

static json_t *after_json(struct slice ids)
{
    json_t *list = json_array();
    for (struct reader r = reader_over(ids.data, ids.size); r.at < r.size;) {
        const struct core_hash id = read_hash(&r);
        json_array_append_new(list, json_hash(&id));
    }
    return list;
}

json_t *task_json(const struct tasks *all, const struct job *job)
{
    char name[64], order[PROGRAM_LINE], failure[TASK_FAILURE_SIZE];
    uint32_t parts;
    const struct task_status status = task_counts(job, &parts);
    const struct task_spec *spec = status.spec;
    program_line(spec, parts, order);
    json_t *task = json_pack("{s:o, s:s, s:o, s:s, s:I, s:i, s:i, s:i, s:i, s:i, s:s, s:b, s:o, s:o, s:o, s:s?}", "id",
                             json_hash(&job->run), "state", state_of(&status), "program", program_json(spec->program),
                             "order", order, "first", (json_int_t)spec->first, "digits", (int)spec->digits, "parts",
                             (int)parts, "counted", (int)status.counted, "failed", (int)status.failed, "running_here",
                             (int)status.running, "by", member_name(all->protocol->peer, &spec->creator, name), "own",
                             task_made_here(all, job), "created", json_time(spec->created_ms / 1000), "inputs",
                             hash_is_zero(&spec->inputs) ? json_null() : json_hash(&spec->inputs), "workers",
                             task_workers_json(all, job), "failure", task_failure(all, job, failure));
    json_object_set_new(task, "has_caller", json_boolean(task_has_caller(all, &job->run)));
    json_object_set_new(task, "after", after_json(spec->tail.after));
    json_object_set_new(task, "jobs", spec->tail.jobs ? json_integer((json_int_t)spec->tail.jobs) : json_null());
    json_object_set_new(task, "halt", spec->tail.halt ? json_integer((json_int_t)spec->tail.halt) : json_null());
    json_object_set_new(task, "priority", json_integer(spec->priority));
    if (spec->targets) json_object_set_new(task, "targets", json_integer(spec->targets));
    return task;
}

json_t *task_sum_json(enum task_builtin what, const struct task_sum *sum)
{
    if (!what || !sum->parts) return json_null();
    if (what == TASK_BUILTIN_HASH)
        return json_pack("{s:o, s:I}", "hash", json_hash(&sum->hash), "bytes", (json_int_t)sum->size);
    if (what == TASK_BUILTIN_SCORE)
        return json_pack("{s:I, s:I, s:I}", "rows", (json_int_t)sum->size, "right", (json_int_t)sum->right, "unfit",
                         (json_int_t)sum->unfit);
    return json_pack("{s:o, s:I}", "loss", json_number(sum->loss / (double)sum->size), "tokens", (json_int_t)sum->size);
}

json_t *task_total_json(const struct job *job)
{
    struct task_status status;
    task_status(job, &status);
    const struct task_sum total = task_total(job);
    return task_sum_json(task_builtin_telling(status.spec->program), &total);
}

// Every `task run` asks for these, so they lack their long fields. NULL: it is no such task.
static json_t *unfetched_json(const struct tasks *all, const struct job *job, const json_t *program)
{
    json_t *task = task_made_here(all, job) && !job_ended(job) ? task_json(all, job) : NULL;
    if (!json_equal(json_object_get(task, "program"), program)) {
        json_decref(task);
        return NULL;
    }
    json_object_del(task, "program");
    json_object_del(task, "workers");
    return task;
}

void verb_task_ls(struct tasks *all, struct session *s)
{
    json_t *list = json_array();
    const struct job *job;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        const json_t *program = json_object_get(s->request, "program");
        json_t *task = program ? unfetched_json(all, job, program) : task_json(all, job);
        if (task) json_array_append_new(list, task);
    }
    session_end(s, 0, json_pack("{s:o}", "tasks", list));
}

// ---- summaries ----

json_t *tasks_going_on_json(const struct tasks *all)
{
    json_t *list = json_array();
    const struct job *job;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        struct task_worker_status w;
        char name[64], program[PROGRAM_LINE];
        uint32_t parts;
        if (job_ended(job)) continue;
        const struct task_status status = task_counts(job, &parts);
        json_t *workers = json_array();
        for (uint32_t k = 0; task_worker_at(job, k, &w) && json_array_size(workers) < WORKERS_NAMED; k++)
            if (w.alive && w.slots)
                json_array_append_new(workers, json_string(member_name(all->protocol->peer, &w.id, name)));
        program_line(status.spec, parts, program);
        json_array_append_new(
            list, json_pack("{s:o, s:b, s:s, s:s, s:s, s:i, s:i, s:i, s:i, s:o}", "id", json_hash(&job->run), "own",
                            task_made_here(all, job), "state", state_of(&status), "by",
                            member_name(all->protocol->peer, &status.spec->creator, name), "program", program, "parts",
                            (int)parts, "counted", (int)status.counted, "failed", (int)status.failed, "running_here",
                            (int)status.running, "workers", workers));
    }
    return list;
}

json_t *tasks_lending_json(const struct tasks *all)
{
    const struct node_options *o = all->self->options;
    const char *why = tasks_why_not(all);
    if (!o->lend_percent && !o->when_idle) return json_null();
    json_t *to = json_array();
    for (uint32_t i = 0; i < o->lend_to_count; i++) json_array_append_new(to, json_string(o->lend_to[i]));
    return json_pack("{s:i, s:s, s:o, s:b, s:s, s:b, s:s}", "parts",
                     why[0] || !o->lend_percent ? 0 : (int)tasks_slots(all), "why", why, "to", to, "gpus",
                     o->lends_gpus, "watched", all->watched, "unconfined", unconfined_is_on(), "limit",
                     tasks_slots_limit(all));
}

void verb_task_follow(struct tasks *all, struct session *s)
{
    const struct job *job = task_named(all, s);
    if (!job) return;
    const struct core_hash run = job->run;
    if (!session_flag(s, "call"))
        task_follow(all, s, &run, session_flag(s, "wait"));
    else if (task_has_caller(all, &run))
        session_fail(s, CORE_ERR_REFUSED, "end that one, or read along by 'mycel task logs --follow'",
                     "another command is fetching the task's results");
    else
        task_follow_as_caller(all, s, &run, true);
}

// ---- ending a task ----

struct ending {
    struct tasks *all;
    struct core_hash run;
    uint64_t again_ms;
};

// A command is void after a few decisions, and a task may make many in a second: so it is repeated.
static void cancel_tick(struct session *s, uint64_t now_ms)
{
    struct ending *e = s->state;
    struct protocol *protocol = e->all->protocol;
    const struct job *job = peer_job_find(protocol->peer, &e->run, &task_kind);
    if (!job || job_ended(job) || now_ms >= s->started_ms + CANCEL_MS) {
        session_end(s, 0,
                    json_pack("{s:o, s:s}", "id", json_hash(&e->run), "state",
                              !job || job_ended(job) ? "cancelled" : "cancelling"));
        return;
    }
    if (now_ms < e->again_ms) return;
    e->again_ms = now_ms + COMMAND_MS;
    if (!peer_run_command(protocol->peer, &e->run, RUN_CANCEL, now_ms, &protocol->out)) protocol_perform(protocol);
}

// Voters cancel a task with too large a total by themselves, but those of version 1.1 only on command.
void tasks_cancel_failed(struct tasks *all)
{
    struct protocol *p = all->protocol;
    const struct job *job;
    char text[TASK_FAILURE_SIZE];
    for (uint32_t i = 0; (job = peer_job_at(p->peer, i, &task_kind)); i++) {
        if (job_ended(job) || !task_made_here(all, job) || !task_failure(all, job, text)) continue;
        const struct core_hash run = job->run;
        if (!peer_run_command(p->peer, &run, RUN_CANCEL, all->rt->now_ms, &p->out)) protocol_perform(p);
    }
}

static void ending_closed(struct session *s)
{
    free(s->state);
}

static void refuse_stranger(const struct tasks *all, struct session *s, const struct job *job)
{
    struct task_status status;
    char name[64], remedy[WAIT_SIZE], id[2 * CORE_HASH_SIZE + 1];
    task_status(job, &status);
    member_name(all->protocol->peer, &status.spec->creator, name);
    hex_encode(id, job->run.bytes, CORE_HASH_SIZE);
    snprintf(
        remedy, sizeof remedy,
        "ask them, or ask all members by 'mycel council propose end %.8s'; 'mycel up --lend-to' chooses the members "
        "that this peer works for",
        id);
    session_fail(s, CORE_ERR_REFUSED, remedy,
                 "permission denied: the task is %s's; only %s and the mesh's founders can cancel it", name, name);
}

void verb_task_cancel(struct tasks *all, struct session *s)
{
    const struct job *job = task_named(all, s);
    if (!job) return;
    if (job_ended(job)) {
        session_fail(s, CORE_ERR_REFUSED, "'mycel task ls' shows its state", "the task has ended");
        return;
    }
    if (!job_obeys(job, &all->self->key.id, RUN_CANCEL)) {
        refuse_stranger(all, s, job);
        return;
    }
    struct ending *e = calloc(1, sizeof *e);
    if (!e) {
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the task cannot be cancelled");
        return;
    }
    *e = (struct ending){.all = all, .run = job->run};
    s->state = e;
    s->hooks = (struct session_hooks){.tick = cancel_tick, .closed = ending_closed};
    cancel_tick(s, all->rt->now_ms);
}

void verb_task_taken(struct tasks *all, struct session *s)
{
    const struct job *job = task_named(all, s);
    struct task_status status;
    if (!job) return;
    const struct core_hash run = job->run;
    task_status(job, &status);
    if (!status.complete && !status.halted) {
        session_fail(s, CORE_ERR_REFUSED, "wait until all parts have one", "not every part has a result yet");
        return;
    }
    json_t *total = task_total_json(job);
    if (!job_ended(job)) tasks_tell(all, &run, &(struct task_reply){.what = TASK_TAKEN});
    session_end(s, 0, json_pack("{s:o, s:o}", "id", json_hash(&run), "total", total));
}
