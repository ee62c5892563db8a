#include "core/text.h"
#include "node/task/total/total_report.h"

#include <stdlib.h>
#include <string.h>

#include "core/text.h"
#include "node/runtime.h"
#include "node/store/shared_store.h"
#include "node/task/kernel/kernel_report.h"

enum { PREVIEW = 200, PIECE = 128 << 10, OUTPUT_HELD = 1 << 20 };

bool total_is_spoilt(const struct task_status *status)
{
    return status->spec->reduce && status->spec->tail.audits && status->differing;
}

void total_report_preview(const struct job *job, json_t *report)
{
    struct task_total total;
    struct task_status status;
    struct aggregate_text text = {0};
    char op[24];
    if (!task_total_of(job, &total)) return;
    task_status(job, &status);
    aggregate_op_text(status.spec->reduce, status.spec->best, op);
    const struct aggregate_text_options options = {.limit = PREVIEW, .first = status.spec->first};
    const bool known = total.here && total.parts && !total_is_spoilt(&status),
               kernel = task_spec_is_kernel(status.spec);
    const bool made = known && !kernel && !aggregate_text_make(total.bytes, &options, &text);
    json_object_set_new(report, "reduce", json_string(op));
    json_object_set_new(report, "summed", json_integer(total.parts));
    json_object_set_new(report, "preview", made ? json_sprintf("%s%s", text.text, text.cut ? ".." : "") : json_null());
    if (known && kernel) json_object_set_new(report, "preview", kernel_report_preview(status.spec, total.bytes));
    free(text.text);
}

// ---- writing ----

struct total_writing {
    struct worker_job job;
    struct total_report *report;  // NULL: the client has gone
    struct shared_store *store;
    struct task_spec spec;  // without its program
    bool kernel;
    struct slice bytes;  // malloc'd
    struct task_inputs inputs;
    char name[INPUT_NAME_MAX + 1];
    struct aggregate_text text;
};

static const char *file_name(void *context, uint32_t part)
{
    struct total_writing *w = context;
    const struct task_inputs *inputs = &w->inputs;
    if (part < inputs->table.rows) {
        part_table_name(&inputs->table, part, w->name, sizeof w->name);
        text_mend(w->name);
        return w->name;
    }
    return part < inputs->part_count ? inputs->parts[part].name : NULL;
}

// A kernel's client reads the aggregate itself, so it gets hex digits.
static void write_digits(struct total_writing *w)
{
    w->text = (struct aggregate_text){
        .text = malloc(2 * w->bytes.size + 1), .size = 2 * w->bytes.size, .parts = aggregate_read(w->bytes).parts};
    if (w->text.text) hex_encode(w->text.text, w->bytes.data, w->bytes.size);
}

static void write_run(struct worker_job *job, struct worker *worker)
{
    (void)worker;
    struct total_writing *w = (struct total_writing *)job;
    uint8_t *list = NULL;
    size_t size = 0;
    if (w->kernel) {
        write_digits(w);
        return;
    }
    // Without the list of its files, a ranking has the parts' indices.
    if (aggregate_is_ranking(w->spec.reduce) && !hash_is_zero(&w->spec.inputs) &&
        !shared_store_bytes_for(w->store, &w->spec.inputs, &w->spec.creator, INPUTS_LIMIT, &list, &size) &&
        task_inputs_read((struct slice){list, size}, &w->inputs))
        task_inputs_free(&w->inputs);
    free(list);
    job->err = aggregate_text_make(
        w->bytes, &(struct aggregate_text_options){.name = file_name, .context = w, .first = w->spec.first}, &w->text);
    task_inputs_free(&w->inputs);
}

static void write_done(struct worker_job *job)
{
    struct total_writing *w = (struct total_writing *)job;
    if (w->report) {
        const struct slice key = w->text.odd.key;
        w->report->writing = NULL;
        w->report->text = w->text;
        w->report->odd_key = key.size ? strndup((const char *)key.data, key.size) : NULL;
    } else {
        free(w->text.text);
    }
    free((void *)(uintptr_t)w->bytes.data);
    free(w);
}

bool total_report_write(struct total_report *r, struct tasks *all, const struct job *job)
{
    struct task_total total;
    struct task_status status;
    if (r->text.text || r->writing || !task_total_of(job, &total) || !total.here) return r->text.text != NULL;
    struct total_writing *w = calloc(1, sizeof *w);
    uint8_t *copy = malloc(total.size + 1);
    if (!w || !copy) {  // the next tick tries again
        free(w);
        free(copy);
        return false;
    }
    if (total.size) memcpy(copy, total.bytes.data, total.size);
    task_status(job, &status);
    w->job = (struct worker_job){.name = "total", .priority = JOB_NORMAL, .run = write_run, .done = write_done};
    w->report = r;
    w->store = all->store;
    w->spec = *status.spec;
    w->kernel = task_spec_is_kernel(status.spec);
    w->bytes = (struct slice){copy, total.size};
    r->writing = w;
    worker_submit(&all->rt->sums, &w->job);
    return false;
}

// ---- sending ----

void total_report_send(struct total_report *r, struct session *s)
{
    const struct aggregate_text *t = &r->text;
    while (r->sent < t->size && s->output_used <= OUTPUT_HELD) {
        size_t size = t->size - r->sent < PIECE ? t->size - r->sent : PIECE;
        while ((t->text[r->sent + size] & 0xc0) == 0x80) size--;  // whole characters
        session_send(s, json_pack("{s:s%}", "total_text", t->text + r->sent, size));
        r->sent += size;
    }
    if (r->sent < t->size || r->told) return;
    if (r->odd_key) text_mend(r->odd_key);
    json_t *odd = !t->odd.parts ? json_null()
                                : json_pack("{s:s, s:I, s:I}", "key", r->odd_key ? r->odd_key : "", "parts",
                                            (json_int_t)t->odd.parts, "first", (json_int_t)t->odd.first);
    session_send(s, json_pack("{s:{s:I, s:b, s:o}}", "reduced", "parts", (json_int_t)t->parts, "array", t->from_array,
                              "odd_key", odd));
    r->told = true;
}

bool total_report_is_under_way(const struct total_report *r)
{
    return r->writing || (r->text.text && !r->told);
}

void total_report_close(struct total_report *r)
{
    if (r->writing) r->writing->report = NULL;
    free(r->text.text);
    free(r->odd_key);
}
