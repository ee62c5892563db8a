// The verbs task ls, show and taken, and the description of a task.
#include "node/task/verbs_task.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/json_values.h"
#include "core/text.h"
#include "node/control/control_server.h"
#include "node/control/digits.h"
#include "node/control/names.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/sandbox/unconfined.h"
#include "node/home/self.h"
#include "node/task/kernel/kernel_report.h"
#include "node/task/lost_inputs.h"
#include "node/task/film/render.h"
#include "node/task/task_rows.h"
#include "node/task/verdict_report.h"

enum { PROGRAM_LINE = 200, WORKERS_NAMED = 16 };
// So that an answer fits a client's line. A job of `task ls` is as long as so many of its workers.
enum { LISTED_MOST = 15000, WORKERS_A_JOB = 8, STATUS_JOBS_MOST = 10000 };

// Finds the last task or entry whose id begins so; `list` gets all of them.
static void task_begins(const struct peer *peer, const char *text, struct digits_list *list, struct core_hash *found)
{
    const struct job *job;
    for (uint32_t i = 0; (job = peer_job_at(peer, i, &task_kind)); i++) {
        const struct core_hash *id = &job->run;
        for (uint32_t entry = 0; id; id = task_entry_id(job, entry++)) {
            if (!digits_begin(text, id->bytes, CORE_HASH_SIZE)) continue;
            *found = *id;
            digits_add(list, strlen(text), id->bytes, CORE_HASH_SIZE, NULL);
        }
    }
}

bool task_named(const struct tasks *all, struct session *s, struct task_ref *ref)
{
    return task_with_id(all, s, session_text(s, "task"), ref);
}

bool task_with_digits(const struct tasks *all, const char *text, struct digits_list *list, struct task_ref *ref)
{
    const struct peer *peer = all->protocol->peer;
    struct core_hash id;
    if (hex_decode(id.bytes, CORE_HASH_SIZE, text) && task_ref_find(peer, &id, ref)) return true;
    task_begins(peer, text, list, &id);
    return list->count == 1 && task_ref_find(peer, &id, ref);
}

uint32_t task_time_limit(const struct tasks *all, const struct session *s)
{
    return session_count(s, "seconds", charter_is_cluster(&all->self->charter) ? TASK_SECONDS_MAX : 3600);
}

uint64_t task_repeat_key(const struct tasks *all, const struct session *s)
{
    const uint32_t seconds = task_time_limit(all, s);
    const char *text = json_string_value(json_object_get(s->request, "repeat_key"));
    struct hash_state state;
    uint64_t key;
    if (!text) return 0;
    hash_begin(&state);
    hash_add(&state, all->self->key.secret, sizeof all->self->key.secret);
    hash_add(&state, &seconds, sizeof seconds);
    hash_add(&state, text, strlen(text));
    memcpy(&key, hash_end(&state).bytes, sizeof key);
    return key | 1;
}

bool task_with_id(const struct tasks *all, struct session *s, const char *text, struct task_ref *ref)
{
    struct digits_list list = {0};
    if (!text) text = "";
    if (task_with_digits(all, text, &list, ref)) return true;
    if (list.count)
        session_fail(s, CORE_ERR_USAGE, "give more of its id", "ambiguous prefix: %zu tasks begin with '%s': %s",
                     list.count, text, digits_listed(&list));
    else
        session_fail(s, CORE_ERR_NOT_FOUND, "'mycel task ls' lists them", "task '%s' not found", text);
    return false;
}

// ---- description ----

static const char *state_of(const struct task_ref *ref)
{
    const struct task_status *status = &ref->it.status;
    // An entry's end is decided a little later, together with others'.
    if (ref->is_entry && status->state == RUN_RUNNING && status->taken) return run_state_name(RUN_DONE);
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
    if (spec->tail.queue) snprintf(out, PROGRAM_LINE, "a queue of jobs");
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

json_t *task_workers_json(const struct tasks *all, const struct task_ref *ref)
{
    json_t *list = json_array();
    struct task_worker_status w;
    char name[64];
    for (uint32_t i = 0; task_ref_worker_at(ref, i, &w); i++)
        json_array_append_new(list,
                              json_pack("{s:s, s:i, s:b, s:s}", "peer", member_name(all->protocol->peer, &w.id, name),
                                        "parts", (int)w.slots, "alive", w.alive, "why", w.why));
    return list;
}

struct task_status task_counts(const struct task_ref *ref, uint32_t *parts)
{
    struct task_status status = ref->it.status;
    *parts = task_spec_distinct(status.spec);
    status.counted = (uint32_t)((uint64_t)status.counted * *parts / status.spec->parts);
    status.failed = (uint32_t)(((uint64_t)status.failed * *parts + status.spec->parts - 1) / status.spec->parts);
    status.failed = MIN(status.failed + status.differing, *parts);
    return status;
}

const char *task_failure(const struct tasks *all, const struct task_ref *ref, char text[TASK_FAILURE_SIZE])
{
    if (task_after_failure(all, ref, text)) return text;
    if (ref->it.fatal_crashes) {
        snprintf(text, TASK_FAILURE_SIZE, "its worker has crashed or vanished %u times while it ran",
                 ref->it.fatal_crashes);
        return text;
    }
    if (!ref->it.status.too_large) return lost_inputs_cause(all, &ref->it.id);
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

json_t *task_json(const struct tasks *all, const struct task_ref *ref)
{
    const struct job *job = ref->job;
    char name[64], order[PROGRAM_LINE], failure[TASK_FAILURE_SIZE];
    uint32_t parts;
    const struct task_status status = task_counts(ref, &parts);
    const struct task_spec *spec = status.spec;
    program_line(spec, parts, order);
    json_t *task = json_pack("{s:o, s:s, s:o, s:s, s:I, s:i, s:i, s:i, s:i, s:i, s:s, s:b, s:o, s:o, s:o, s:s?}", "id",
                             json_hash(&ref->it.id), "state", state_of(ref), "program", program_json(spec->program),
                             "order", order, "first", (json_int_t)spec->first, "digits", (int)spec->digits, "parts",
                             (int)parts, "counted", (int)status.counted, "failed", (int)status.failed, "running_here",
                             (int)status.running, "by", member_name(all->protocol->peer, &spec->creator, name), "own",
                             task_made_here(all, job), "created", json_time(spec->created_ms / 1000), "inputs",
                             hash_is_zero(&spec->inputs) ? json_null() : json_hash(&spec->inputs), "workers",
                             task_workers_json(all, ref), "failure", task_failure(all, ref, failure));
    json_object_set_new(task, "has_caller", json_boolean(task_has_caller(all, &ref->it.id)));
    json_object_set_new(task, "queue", ref->is_entry ? json_hash(&job->run) : json_null());
    json_object_set_new(task, "after", after_json(spec->tail.after));
    json_object_set_new(task, "jobs", spec->tail.jobs ? json_integer((json_int_t)spec->tail.jobs) : json_null());
    json_object_set_new(task, "halt", spec->tail.halt ? json_integer((json_int_t)spec->tail.halt) : json_null());
    if (task_ref_kept_parts(ref)) json_object_set_new(task, "kept", json_integer(task_ref_kept_parts(ref)));
    if (!task_spec_has_reader(spec, &all->self->key.id)) json_object_set_new(task, "restricted", json_true());
    json_object_set_new(task, "priority", json_integer(spec->priority));
    if (spec->tail.audits) json_object_set_new(task, "audits", verdict_report_audits(all, job));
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

struct listing {
    const struct tasks *all;
    const json_t *program;
    struct slice words;  // the same, each with a final zero
    json_t *list;
    uint32_t left_out;
    uint64_t repeat_key;
    size_t workers_room;  // for those of entries
};

// A listed task has this field until the list is sorted.
static const char date_field[] = "created_ms";

struct dated_task {
    json_int_t created_ms;
    size_t place;
    json_t *task;
};

static int compare_dates(const void *a, const void *b)
{
    const struct dated_task *x = a, *y = b;
    if (x->created_ms != y->created_ms) return x->created_ms < y->created_ms ? -1 : 1;
    return x->place < y->place ? -1 : x->place > y->place;
}

static void list_dated(struct listing *l, const struct task_ref *ref, json_t *task)
{
    json_object_set_new(task, date_field, json_integer((json_int_t)ref->it.spec.created_ms));
    json_array_append_new(l->list, task);
}

// Members' queues and other tasks overlap in time. Without memory, the list keeps its order.
static void sort_by_date(json_t *list)
{
    const size_t count = json_array_size(list);
    struct dated_task *tasks = calloc(count + 1, sizeof *tasks);
    for (size_t i = 0; i < count; i++) {
        json_t *task = json_array_get(list, i);
        if (tasks)
            tasks[i] = (struct dated_task){json_integer_value(json_object_get(task, date_field)), i, json_incref(task)};
        json_object_del(task, date_field);
    }
    if (!tasks) return;
    qsort(tasks, count, sizeof *tasks, compare_dates);
    for (size_t i = 0; i < count; i++) json_array_set_new(list, i, tasks[i].task);
    free(tasks);
}

// Every `task run` asks for these, so they lack their long fields.
static bool list_unfetched(void *context, const struct task_ref *ref)
{
    const struct listing *l = context;
    const struct slice program = ref->it.spec.program;
    const bool is_same = program.size == l->words.size && memcmp(program.data, l->words.data, program.size) == 0;
    json_t *task = is_same || task_builtin_of(program) ? task_json(l->all, ref) : NULL;
    if (json_equal(json_object_get(task, "program"), l->program)) {
        json_object_del(task, "program");
        json_object_del(task, "workers");
        json_array_append(l->list, task);
    }
    json_decref(task);
    return true;
}

static void list_with_program(struct listing *l)
{
    uint8_t words[TASK_PROGRAM_MAX];
    struct writer w = writer_over(words, sizeof words);
    for (size_t i = 0; i < json_array_size(l->program); i++) {
        const char *word = json_string_value(json_array_get(l->program, i));
        if (word) write_bytes(&w, word, strlen(word) + 1);
    }
    l->words = (struct slice){words, w.size};
    task_refs_with_program(l->all->protocol->peer, &l->all->self->key.id, l->words, l->repeat_key, list_unfetched, l);
    l->words = (struct slice){0};
}

// A queue's entries stand for it.
static void list_entries(struct listing *l, const struct job *queue)
{
    struct task_ref ref;
    const struct task_activity activity = task_activity_of(l->all, queue);
    for (uint32_t i = 0; task_ref_of_entry(queue, i, &ref); i++) {
        if (ref.it.ended_ago >= task_kind.ended_kept) continue;
        if (json_array_size(l->list) >= LISTED_MOST) {
            l->left_out++;
            continue;
        }
        json_t *task = task_json(l->all, &ref);
        json_t *workers = json_object_get(task, "workers");
        if (json_array_size(workers) > l->workers_room) json_array_clear(workers);
        l->workers_room -= json_array_size(workers);
        task_add_waiting(l->all, &ref, &activity, task);
        list_dated(l, &ref, task);
    }
}

static void list_task(struct listing *l, const struct task_ref *ref)
{
    const struct task_activity activity = task_activity_of(l->all, ref->job);
    json_t *task = task_json(l->all, ref);
    task_add_waiting(l->all, ref, &activity, task);
    list_dated(l, ref, task);
}

void verb_task_ls(struct tasks *all, struct session *s)
{
    struct listing l = {.all = all, .program = json_object_get(s->request, "program"), .list = json_array()};
    const struct job *job;
    struct task_ref ref;
    struct task_queue_status queue;
    size_t jobs = 0;
    l.repeat_key = task_repeat_key(all, s);
    if (l.program) list_with_program(&l);
    for (uint32_t i = 0; !l.program && (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++)
        jobs += task_queue_status(job, &queue) && !task_has_ended(job) ? queue.unfetched : 1;
    l.workers_room = jobs < LISTED_MOST ? (LISTED_MOST - jobs) * WORKERS_A_JOB : 0;
    for (uint32_t i = 0; !l.program && (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        task_ref_of_job(job, &ref);
        if (ref.it.spec.tail.queue)
            list_entries(&l, job);
        else
            list_task(&l, &ref);
    }
    sort_by_date(l.list);
    session_end(s, 0, json_pack("{s:o, s:i}", "tasks", l.list, "left_out", (int)l.left_out));
}

// ---- summaries ----

static json_t *summary_json(const struct tasks *all, const struct task_ref *ref)
{
    struct task_worker_status w;
    char name[64], program[PROGRAM_LINE];
    uint32_t parts;
    const struct task_status status = task_counts(ref, &parts);
    json_t *workers = json_array();
    for (uint32_t k = 0; task_ref_worker_at(ref, k, &w) && json_array_size(workers) < WORKERS_NAMED; k++)
        if (w.alive && w.slots)
            json_array_append_new(workers, json_string(member_name(all->protocol->peer, &w.id, name)));
    program_line(status.spec, parts, program);
    return json_pack("{s:o, s:b, s:s, s:s, s:s, s:i, s:i, s:i, s:i, s:o}", "id", json_hash(&ref->it.id), "own",
                     task_made_here(all, ref->job), "state", state_of(ref), "by",
                     member_name(all->protocol->peer, &status.spec->creator, name), "program", program, "parts",
                     (int)parts, "counted", (int)status.counted, "failed", (int)status.failed, "running_here",
                     (int)status.running, "workers", workers);
}

static void add_queued(json_t *list, json_t *summary, uint32_t jobs)
{
    json_object_set_new(summary, "queued", json_integer(jobs));
    json_array_append_new(list, summary);
}

// The queue itself stands for the entries that the list has no room for.
static void add_entry_summaries(const struct tasks *all, const struct job *queue, json_t *list)
{
    struct task_ref ref;
    uint32_t left_out = 0;
    for (uint32_t i = 0; task_entry_id(queue, i); i++) {
        if (!task_entry_is_unfetched(queue, i)) continue;
        if (json_array_size(list) >= STATUS_JOBS_MOST)
            left_out++;
        else if (task_ref_of_entry(queue, i, &ref) && !ref.it.status.taken)
            add_queued(list, summary_json(all, &ref), 1);
    }
    task_ref_of_job(queue, &ref);
    if (left_out) add_queued(list, summary_json(all, &ref), left_out);
}

json_t *tasks_going_on_json(const struct tasks *all)
{
    json_t *list = json_array();
    const struct job *job;
    struct task_ref ref;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        if (task_has_ended(job)) continue;
        task_ref_of_job(job, &ref);
        if (ref.it.spec.tail.queue)
            add_entry_summaries(all, job, list);
        else
            json_array_append_new(list, summary_json(all, &ref));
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
    struct task_ref ref;
    if (!task_named(all, s, &ref)) return;
    const struct core_hash id = ref.it.id;
    const bool wants_results = session_flag(s, "call") || session_flag(s, "wait");
    if (wants_results && !task_spec_has_reader(&ref.it.spec, &all->self->key.id))
        session_fail(s, CORE_ERR_REFUSED, "ask on the peer that has submitted it",
                     "permission denied: the task's --host doesn't name this peer");
    else if (!session_flag(s, "call"))
        task_follow(all, s, &id, session_flag(s, "wait"));
    else if (ref.it.spec.tail.queue)
        session_fail(s, CORE_ERR_REFUSED, "give the id of one job, from 'mycel task ls'", "that is a queue of jobs");
    else if (task_has_caller(all, &id))
        session_fail(s, CORE_ERR_REFUSED, "end that one, or read along by 'mycel task logs --follow'",
                     "another command is fetching the task's results");
    else
        task_follow_as_caller(all, s, &id, true);
}

void verb_task_taken(struct tasks *all, struct session *s)
{
    struct task_ref ref;
    if (!task_named(all, s, &ref)) return;
    const struct core_hash id = ref.it.id;
    const bool has_all = ref.it.status.complete || ref.it.status.halted || task_is_in_custody(ref.job);
    if (!has_all || ref.it.spec.tail.queue) {
        session_fail(s, CORE_ERR_REFUSED, "wait until all parts have one", "not every part has a result yet");
        return;
    }
    json_t *total = task_total_json(ref.job);
    // Many tasks may end within a second, and push this one out of the table. A queue stays for longer.
    if (!ref.is_entry) task_after_review(all);
    if (task_ref_find(all->protocol->peer, &id, &ref) && (!ref.it.has_ended || task_is_in_custody(ref.job)))
        task_ref_take(all, &ref);
    session_end(s, 0, json_pack("{s:o, s:o}", "id", json_hash(&id), "total", total));
}
