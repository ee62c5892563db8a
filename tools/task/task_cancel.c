// task cancel. The workers delete the output of running parts, so the command first copies it into the task's record,
// together with that of finished ones with a small result. Then it waits briefly for what the programs write after
// SIGTERM.
//
// Of several tasks, those without results are cancelled first and together, so that none of them starts meanwhile.
// Their workers keep the output of running parts for some seconds.
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "core/file.h"
#include "tools/cli/verbs.h"
#include "tools/task/task_list.h"
#include "tools/task/task_view.h"

enum {
    KEPT_BYTES = 64 << 20,   // of all output
    RESULT_BYTES = 1 << 18,  // a larger result isn't fetched for its output
    RESULTS_MOST = 1000,
    MANY_MS = 300000,  // a queue of 1.3 needs an order for each job
};

struct cancelling {
    struct call *call;
    struct task_record record;
    json_t *task;
    json_t *results;  // that the first pass has seen
    json_t *sizes;    // bytes of each part's streams in the file, by "PART STREAM"
    json_t *answer;   // the peer's, with its `id` and `state`; NULL: there is none yet
    FILE *file;
    bool runs, has_output;
};

// Writes the bytes that the file lacks: the second pass gets a running part's output from its start again.
static void keep_piece(struct cancelling *c, json_int_t part, const char *stream, uint64_t at, const char *hex)
{
    char key[TEXT_SIZE];
    snprintf(key, sizeof key, "%lld %.3s", (long long)part, stream);
    const uint64_t kept = (uint64_t)field_number(c->sizes, key, 0), end = at + strlen(hex) / 2;
    if (at > kept || kept >= end) return;
    if (!c->file) c->file = task_record_cancelled(&c->record, c->has_output ? "ae" : "we");
    if (!c->file || ftell(c->file) / 2 > KEPT_BYTES) return;
    c->has_output = true;
    json_t *line = json_pack("{s:I, s:s, s:I, s:s}", "part", part, "stream", stream, "at", (json_int_t)kept, "hex",
                             hex + 2 * (kept - at));
    if (json_dumpf(line, c->file, JSON_COMPACT) == 0) fputc('\n', c->file);
    json_decref(line);
    json_object_set_new(c->sizes, key, json_integer((json_int_t)end));
}

static void keep_result(struct cancelling *c, const json_t *result)
{
    const json_int_t part = (json_int_t)field_number(result, "part", 0);
    struct task_text texts[2];
    struct task_result r;
    if (!task_result_has_bytes(result) || field_number(result, "bytes", 0) > RESULT_BYTES ||
        task_record_result(&c->record, (uint64_t)part))
        return;
    if (task_result_open(c->call, result, task_scratch_folder(), &r)) return;
    task_result_texts(&r, texts);
    for (size_t i = 0; i < 2; i++) {
        const size_t size = (size_t)MIN(texts[i].size, RESULT_BYTES);
        uint8_t *bytes = malloc(3 * size + 1);
        if (bytes && size && !file_read_at(texts[i].fd, bytes, size, 0)) {
            hex_encode((char *)bytes + size, bytes, size);
            keep_piece(c, part, i ? "err" : "out", 0, (char *)bytes + size);
        }
        free(bytes);
    }
    task_texts_close(texts);
    task_result_drop(&r);
}

static void listen_to(struct cancelling *c, const char *id, bool last_words)
{
    struct client client;
    int final;
    if (client_open(&client, c->call)) return;
    json_t *fields = task_view_request(id);
    json_object_update_new(fields,
                           json_pack("{s:b, s:b, s:b}", "live", true, "last_words", last_words, "present", true));
    for (bool last = client_send(&client, "task_follow", fields); !last;) {
        json_t *answer, *output;
        last |= client_next(&client, CLIENT_PATIENCE_MS, &answer, &last, &final) || !answer;
        if ((output = json_object_get(answer, "output")))
            keep_piece(c, (json_int_t)field_number(output, "part", 0), field_text(output, "stream", ""),
                       (uint64_t)field_number(output, "at", 0), field_text(output, "hex", ""));
        if (json_array_size(c->results) < RESULTS_MOST)
            json_array_extend(c->results, json_object_get(answer, "results"));
        c->runs |= json_array_size(json_object_get(answer, "running")) > 0;
        json_decref(answer);
    }
    client_close(&client);
}

// Finds the task, if the peer knows it, and its record, if this command can add to that. `task_cancel` reports errors.
static void open_record(struct cancelling *c, const char *id)
{
    if (!c->task) {
        json_t *answer = client_ask_quietly(c->call->home, "task_follow", task_view_request(id), CLIENT_PATIENCE_MS);
        c->task = json_incref(json_object_get(answer, "task"));
        c->results = json_array();
        c->sizes = json_object();
        json_decref(answer);
    }
    if (c->task) (void)task_record_open(c->call, field_text(c->task, "id", "?"), &c->record);
}

static void close_record(struct cancelling *c)
{
    if (c->file) fclose(c->file);
    c->file = NULL;
    task_record_close(&c->record);
}

static void keep_output(struct cancelling *c, const char *id)
{
    open_record(c, id);
    if (c->record.order && !task_is_over(c->task)) listen_to(c, id, false);
    for (size_t i = 0; i < MIN(json_array_size(c->results), RESULTS_MOST); i++)
        keep_result(c, json_array_get(c->results, i));
    close_record(c);
}

static bool has_state(const struct cancelling *c, const char *state)
{
    return strcmp(field_text(c->answer, "state", ""), state) == 0;
}

static void keep_last_words(struct cancelling *c)
{
    const char *id = field_text(c->answer, "id", "");
    c->runs |= field_true(c->answer, "ran");
    if (!has_state(c, "cancelled") || (!c->runs && !c->has_output)) return;
    open_record(c, id);
    if (c->runs && c->record.order) listen_to(c, id, true);
    if (c->has_output) {
        json_object_update_new(c->task, json_pack("{s:s, s:i}", "state", "cancelled", "running_here", 0));
        task_record_cancel(&c->record, c->task);
    }
    close_record(c);
}

// The peer needn't keep results that an earlier command has fetched.
static void release_fetched(struct cancelling *c)
{
    const size_t kept = (size_t)field_number(c->answer, "kept", 0);
    const char *id = field_text(c->answer, "id", "");
    size_t fetched = 0;
    if (!kept) return;
    open_record(c, id);
    for (uint64_t part = 0; c->record.order && part < (uint64_t)field_number(c->task, "parts", 0); part++) {
        const json_t *result = task_record_result(&c->record, part);
        fetched += result && !field_true(result, "unprinted");
    }
    close_record(c);
    if (fetched < kept) return;
    json_decref(client_ask_quietly(c->call->home, "task_taken", json_pack("{s:s}", "task", id), CLIENT_PATIENCE_MS));
    json_object_del(c->answer, "kept");
}

static void report(const struct cancelling *c, bool names_it)
{
    const struct output *out = &c->call->out;
    json_object_del(c->answer, "ran");
    const char *id = field_text(c->answer, "id", "");
    char name[16] = "", parts[TEXT_SIZE];
    if (names_it) snprintf(name, sizeof name, "%.8s: ", id);
    text_things(parts, field_number(c->answer, "kept", 0), "finished part");
    if (out->json)
        output_json(json_incref(c->answer));
    else if (has_state(c, "ready"))
        output_note(out,
                    "%sIt has finished, and its results stay: 'mycel task get %.8s' fetches them, and 'mycel task "
                    "cancel --delete %.8s' deletes them.",
                    name, id, id);
    else if (!has_state(c, "cancelled"))
        output_note(out, "%sMost members that decide are offline: it ends when they are back.", name);
    else if (json_object_get(c->answer, "kept"))
        output_note(out,
                    "%sCancelled. The results of %s stay: 'mycel task get %.8s' fetches them, and 'mycel task cancel "
                    "--delete %.8s' deletes them.",
                    name, parts, id, id);
    else
        output_note(out, "%sCancelled.", name);
}

// Takes over `fields`.
static json_t *make_request(const struct call *call, json_t *fields)
{
    json_object_set_new(fields, "delete", json_boolean(args_has(&call->args, "delete")));
    return fields;
}

// Also prints the reason for which the peer has refused a task of a list. Returns the exit status.
static int cancel_one(struct cancelling *c, const char *id)
{
    json_decref(c->answer);
    keep_output(c, id);
    return client_ask(c->call, "task_cancel", make_request(c->call, json_pack("{s:s}", "task", id)),
                      2 * CLIENT_PATIENCE_MS, &c->answer);
}

// Returns the peer's answer for each task; NULL: it doesn't answer.
static json_t *ask_for_many(const struct call *call, json_t *fields)
{
    json_t *answer = client_ask_quietly(call->home, "task_cancel_many", make_request(call, fields), MANY_MS);
    json_t *tasks = json_incref(json_object_get(answer, "tasks"));
    json_decref(answer);
    return tasks;
}

static void cancel_those_with_results(struct cancelling *list, size_t count)
{
    json_t *ids = json_array();
    for (struct cancelling *c = list; c < list + count; c++) {
        if (!has_state(c, "has_results")) continue;
        keep_output(c, field_text(c->answer, "id", ""));
        json_array_append(ids, json_object_get(c->answer, "id"));
    }
    json_t *answers = json_array_size(ids) ? ask_for_many(list->call, json_pack("{s:O}", "tasks", ids)) : NULL;
    size_t at = 0;
    for (struct cancelling *c = list; answers && c < list + count; c++)
        if (has_state(c, "has_results")) json_object_update(c->answer, json_array_get(answers, at++));
    json_decref(answers);
    json_decref(ids);
}

// `ids` is empty for --all. Returns the exit status.
static int cancel_list(struct call *call, const json_t *ids, json_t *answers)
{
    const size_t count = MAX(json_array_size(ids), json_array_size(answers));
    struct cancelling *list = calloc(count + 1, sizeof *list);
    int status = 0;
    check(list);
    for (size_t i = 0; i < count; i++)
        list[i] = (struct cancelling){.call = call, .answer = json_incref(json_array_get(answers, i))};
    cancel_those_with_results(list, count);
    for (size_t i = 0; i < count; i++) {
        struct cancelling *c = &list[i];
        if (!has_state(c, "cancelled") && !has_state(c, "cancelling") && !has_state(c, "ready")) {
            char id[2 * CORE_HASH_SIZE + 1];
            snprintf(id, sizeof id, "%s", field_text(c->answer, "id", ""));
            const int its = cancel_one(c, id[0] ? id : json_string_value(json_array_get(ids, i)));
            if (!status) status = its;
        }
        keep_last_words(c);
        release_fetched(c);
        if (c->answer) report(c, json_array_size(ids) != 1);
        json_decref(c->answer);
        json_decref(c->task);
        json_decref(c->results);
        json_decref(c->sizes);
    }
    free(list);
    return status;
}

static int cancel_all(struct call *call)
{
    json_t *answer, *fields = json_pack("{s:b, s:b}", "all", true, "spare_results", true);
    const int status = client_ask(call, "task_cancel_many", make_request(call, fields), MANY_MS, &answer);
    json_t *tasks = json_object_get(answer, "tasks");
    if (answer && !json_array_size(tasks)) output_note(&call->out, "You have no task that runs or waits.");
    const int its = cancel_list(call, NULL, tasks);
    json_decref(answer);
    return status ? status : its;
}

int command_task_cancel(struct call *call)
{
    const struct args *args = &call->args;
    if (args_has(args, "all") == (args->word_count > 0)) return task_refuse(call, "give the tasks' IDs, or --all");
    if (args_has(args, "all")) return cancel_all(call);
    json_t *ids = json_array();
    for (size_t i = 0; i < args->word_count + args->rest_count; i++)
        json_array_append_new(ids,
                              output_text(i < args->word_count ? args->words[i] : args->rest[i - args->word_count]));
    json_t *answers = NULL;
    if (json_array_size(ids) > 1)
        answers = ask_for_many(call, json_pack("{s:O, s:b}", "tasks", ids, "spare_results", true));
    const int status = cancel_list(call, ids, answers);
    json_decref(answers);
    json_decref(ids);
    return status;
}
