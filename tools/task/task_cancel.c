// task cancel. The mesh deletes a cancelled task's output, so the command first copies it into the task's record: that
// of running parts, and of finished ones with a small result. Then it waits briefly for what the programs write after
// SIGTERM.
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/file.h"
#include "tools/cli/verbs.h"
#include "tools/task/task_view.h"

enum {
    KEPT_BYTES = 64 << 20,   // of all output
    RESULT_BYTES = 1 << 18,  // a larger result isn't fetched for its output
    RESULTS_MOST = 1000,
};

struct cancelling {
    struct call *call;
    struct task_record record;
    json_t *task;
    json_t *results;  // that the first pass has seen
    json_t *sizes;    // bytes of each part's streams in the file, by "PART STREAM"
    FILE *file;
    bool runs;
};

// Writes the bytes that the file lacks: the second pass gets a running part's output from its start again.
static void keep_piece(struct cancelling *c, json_int_t part, const char *stream, uint64_t at, const char *hex)
{
    char key[TEXT_SIZE];
    snprintf(key, sizeof key, "%lld %.3s", (long long)part, stream);
    const uint64_t kept = (uint64_t)field_number(c->sizes, key, 0), end = at + strlen(hex) / 2;
    if (!c->file) c->file = at <= kept && kept < end ? task_record_cancelled(&c->record, "we") : NULL;
    if (!c->file || at > kept || kept >= end || ftell(c->file) / 2 > KEPT_BYTES) return;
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

// The task, if the peer knows it, and this command can add to its record. `task_cancel` reports errors.
static void find_task(struct cancelling *c, const char *id)
{
    json_t *answer = client_ask_quietly(c->call->home, "task_follow", task_view_request(id), CLIENT_PATIENCE_MS);
    c->task = json_incref(json_object_get(answer, "task"));
    if (c->task) (void)task_record_open(c->call, field_text(c->task, "id", "?"), &c->record);
    json_decref(answer);
}

static int cancel(struct cancelling *c, const char *id, bool names_it)
{
    struct call *call = c->call;
    json_t *answer;
    find_task(c, id);
    if (c->record.order && !task_is_over(c->task)) listen_to(c, id, false);
    for (size_t i = 0; i < MIN(json_array_size(c->results), RESULTS_MOST); i++)
        keep_result(c, json_array_get(c->results, i));
    const int status = client_ask(call, "task_cancel", json_pack("{s:s}", "task", id), 2 * CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    const bool has_ended = strcmp(field_text(answer, "state", ""), "cancelled") == 0;
    if (has_ended && c->runs) listen_to(c, id, true);
    if (has_ended && c->file) {
        json_object_update_new(c->task, json_pack("{s:s, s:i}", "state", "cancelled", "running_here", 0));
        task_record_cancel(&c->record, c->task);
    }
    if (call->out.json)
        output_json(json_incref(answer));
    else
        output_note(&call->out, "%.8s%s%s", names_it ? field_text(answer, "id", "") : "", names_it ? ": " : "",
                    has_ended ? "Cancelled." : "Most members that decide are offline: it ends when they are back.");
    json_decref(answer);
    return status;
}

int command_task_cancel(struct call *call)
{
    int status = 0;
    for (size_t i = 0; i < call->args.word_count; i++) {
        struct cancelling c = {.call = call, .results = json_array(), .sizes = json_object()};
        const int its = cancel(&c, call->args.words[i], call->args.word_count > 1);
        if (!status) status = its;
        if (c.file) fclose(c.file);
        task_record_close(&c.record);
        json_decref(c.task);
        json_decref(c.results);
        json_decref(c.sizes);
    }
    return status;
}
