// The sums of use, and the GPUs' time lines (history_report.h).
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "core/json_values.h"
#include "tools/cli/client.h"
#include "tools/job/history_report.h"

// ---- sums ----

enum grouping { BY_PERSON = 1, BY_HOST = 2 };

static int by_job(const void *a, const void *b)
{
    return history_compare_jobs(a, b);
}

static int by_host_and_job(const void *a, const void *b)
{
    const struct history_item *x = a, *y = b;
    return x->host == y->host ? history_compare_jobs(x, y) : (x->host > y->host) - (x->host < y->host);
}

static bool share_group(const struct history_item *a, const struct history_item *b, unsigned grouping)
{
    if (grouping & BY_HOST && a->host != b->host) return false;
    return !(grouping & BY_PERSON) || id_equal(&a->line.person, &b->line.person);
}

// The part of the line's GPU time that lies after that time.
static double find_gpu_ms(const struct history_line *line, uint64_t since_ms)
{
    if (line->started_ms >= since_ms) return (double)line->gpu_ms;
    return (double)line->gpu_ms * (double)(line->ended_ms - since_ms) / (double)(line->ended_ms - line->started_ms);
}

// NULL: all of these lines have ended earlier.
static json_t *sum_group(const struct history_item *first, const struct history_item *end, uint64_t since_ms)
{
    const struct history_item *counted = NULL;
    struct history_mean mean = {0};
    json_int_t jobs = 0;
    double gpu_ms = 0;
    for (const struct history_item *item = first; item < end; item++) {
        if (item->line.ended_ms < since_ms) continue;
        const bool is_new_job = !counted || history_compare_jobs(counted, item) != 0;
        jobs += item->line.folded ? item->line.folded : is_new_job;
        counted = item;
        gpu_ms += find_gpu_ms(&item->line, since_ms);
        history_mean_add(&mean, &item->line, find_gpu_ms(&item->line, since_ms));
    }
    if (!counted) return NULL;
    return json_pack("{s:I, s:f, s:o}", "jobs", jobs, "gpu_seconds", round(gpu_ms) / 1000, "utilisation",
                     history_mean_json(mean));
}

static json_t *name_group(struct job_history *h, const struct history_item *item, unsigned grouping)
{
    const json_t *member = json_array_get(h->members, item->host);
    json_t *row = json_object();
    if (grouping & BY_PERSON)
        json_object_update_new(row, json_pack("{s:s, s:o}", "by", job_history_name(h, &item->line.person), "by_id",
                                              json_id(&item->line.person)));
    if (grouping & BY_HOST)
        json_object_update_new(
            row, json_pack("{s:s, s:s}", "peer", field_text(member, "name", "?"), "id", field_text(member, "id", "")));
    return row;
}

static int by_names(const void *a, const void *b)
{
    const json_t *x = *(json_t *const *)a, *y = *(json_t *const *)b;
    const int order = strverscmp(field_text(x, "by", ""), field_text(y, "by", ""));
    return order ? order : strverscmp(field_text(x, "peer", ""), field_text(y, "peer", ""));
}

static json_t *sum_groups(struct job_history *h, unsigned grouping, uint64_t since_ms)
{
    json_t **rows = calloc(h->count + 1, sizeof(json_t *)), *sorted = json_array();
    size_t count = 0;
    check(rows);
    job_history_sort(h, grouping & BY_HOST ? by_host_and_job : by_job);
    for (size_t first = 0, end = 0; first < h->count; first = end) {
        while (end < h->count && share_group(&h->items[first], &h->items[end], grouping)) end++;
        json_t *sums = sum_group(h->items + first, h->items + end, since_ms);
        if (!sums) continue;
        rows[count] = name_group(h, &h->items[first], grouping);
        json_object_update_new(rows[count++], sums);
    }
    qsort(rows, count, sizeof(json_t *), by_names);
    for (size_t i = 0; i < count; i++) json_array_append_new(sorted, rows[i]);
    free(rows);
    return sorted;
}

json_t *job_history_usage(struct job_history *h, uint64_t since_ms)
{
    json_t *usage = sum_groups(h, BY_PERSON | BY_HOST, since_ms), *hosts = sum_groups(h, BY_HOST, since_ms);
    return json_pack("{s:o, s:o, s:o}", "usage", usage, "people", sum_groups(h, BY_PERSON, since_ms), "hosts", hosts);
}

// ---- time lines ----

// One or more lines that follow each other on a GPU.
struct span {
    const struct history_line *first;  // NULL: there is no span yet
    uint64_t started_ms, ended_ms;
    json_int_t runs;
    bool has_several_persons, has_several_ids;
    struct history_mean mean;
};

static int by_host_and_start(const void *a, const void *b)
{
    const struct history_item *x = a, *y = b;
    if (x->host != y->host) return x->host > y->host ? 1 : -1;
    return (x->line.started_ms > y->line.started_ms) - (x->line.started_ms < y->line.started_ms);
}

static json_t *span_json(struct job_history *h, const struct span *s)
{
    char id[2 * HISTORY_ID_SIZE + 1];
    hex_encode(id, s->first->job, HISTORY_ID_SIZE);
    return json_pack("{s:o, s:o, s:I, s:s?, s:s?, s:o?, s:o}", "started", json_time(s->started_ms / 1000), "ended",
                     json_time(s->ended_ms / 1000), "runs", s->runs, "by",
                     s->has_several_persons ? NULL : job_history_name(h, &s->first->person), "id",
                     s->has_several_ids ? NULL : id, "title", s->has_several_ids ? NULL : output_text(s->first->title),
                     "utilisation", history_mean_json(s->mean));
}

// A line joins the span before it if it goes on with the same ID, or if both are too short to be seen apart.
static bool joins(const struct span *s, const struct history_line *line, uint64_t step_ms)
{
    if (!s->first || line->started_ms > s->ended_ms + step_ms) return false;
    const bool has_same_id = !s->has_several_ids && memcmp(s->first->job, line->job, HISTORY_ID_SIZE) == 0;
    return has_same_id || (s->ended_ms - s->started_ms < step_ms && line->ended_ms - line->started_ms < step_ms);
}

static void extend_span(struct span *s, const struct history_line *line)
{
    s->ended_ms = MAX(s->ended_ms, line->ended_ms);
    s->runs += MAX(line->folded, 1);
    s->has_several_persons |= !id_equal(&s->first->person, &line->person);
    s->has_several_ids |= s->has_several_persons || memcmp(s->first->job, line->job, HISTORY_ID_SIZE) != 0;
    history_mean_add(&s->mean, line, (double)(line->ended_ms - line->started_ms));
}

struct track {
    const struct history_item *first, *end;  // its host's lines
    int vendor, number;
    uint64_t since_ms, step_ms;
};

static json_t *list_spans(struct job_history *h, const struct track *t)
{
    json_t *spans = json_array();
    struct span span = {0};
    for (const struct history_item *item = t->first; item < t->end; item++) {
        const struct history_line *line = &item->line;
        if (!(line->gpus[t->vendor] >> t->number & 1) || line->ended_ms < t->since_ms) continue;
        if (!joins(&span, line, t->step_ms)) {
            if (span.first) json_array_append_new(spans, span_json(h, &span));
            span = (struct span){.first = line, .started_ms = MAX(line->started_ms, t->since_ms)};
        }
        extend_span(&span, line);
    }
    if (span.first) json_array_append_new(spans, span_json(h, &span));
    return spans;
}

static void add_tracks(struct job_history *h, struct track t, json_t *out)
{
    uint64_t used = 0;
    for (const struct history_item *item = t.first; item < t.end; item++)
        if (item->line.ended_ms >= t.since_ms) used |= item->line.gpus[t.vendor];
    for (; used; used &= used - 1) {
        json_t *row = name_group(h, t.first, BY_HOST);
        t.number = __builtin_ctzll(used);
        json_object_set_new(row, "device", json_sprintf("%s:%d", history_vendor_names[t.vendor], t.number));
        json_object_set(row, "host_id", json_object_get(json_array_get(h->members, t.first->host), "host_id"));
        json_object_set_new(row, "spans", list_spans(h, &t));
        json_array_append_new(out, row);
    }
}

json_t *job_history_gpus(struct job_history *h, uint64_t since_ms, uint64_t until_ms)
{
    struct track t = {.since_ms = since_ms, .step_ms = (until_ms - since_ms) / HISTORY_SPANS_PER_PERIOD};
    json_t *gpus = json_array();
    job_history_sort(h, by_host_and_start);
    for (size_t first = 0, end = 0; first < h->count; first = end) {
        while (end < h->count && h->items[end].host == h->items[first].host) end++;
        t.first = h->items + first;
        t.end = h->items + end;
        for (t.vendor = 0; t.vendor < HISTORY_VENDORS; t.vendor++) add_tracks(h, t, gpus);
    }
    return gpus;
}
