// The collected lines, their persons' names, and the rows of jobs (history_report.h).
#include "tools/job/history_report.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "core/json_values.h"
#include "node/look/work_list.h"
#include "tools/cli/client.h"

enum { LINE_BYTES_MAX = 512, LOST_STATUS = 1 };

// ---- the lines ----

static bool add_line(struct job_history *h, uint32_t host, const char *digits)
{
    uint8_t bytes[LINE_BYTES_MAX];
    struct history_item item = {.host = host};
    const size_t size = digits ? strlen(digits) / 2 : 0;
    if (!size || size > sizeof bytes || !hex_decode(bytes, size, digits)) return false;
    if (!history_line_read((struct slice){bytes, size}, &item.line)) return false;
    if (h->count == h->capacity) {
        h->capacity = MAX(2 * h->capacity, 256);
        h->items = realloc(h->items, h->capacity * sizeof *h->items);
        check(h->items);
    }
    h->items[h->count++] = item;
    return true;
}

bool job_history_add_page(struct job_history *h, uint32_t host, const json_t *answer, uint64_t *next)
{
    const json_t *lines = json_object_get(answer, "lines"), *position = json_object_get(answer, "next");
    check(host < json_array_size(h->members) && !h->names);
    if (!json_is_array(lines) || !json_is_integer(position)) return false;
    *next = (uint64_t)json_integer_value(position);
    for (size_t i = 0; i < json_array_size(lines); i++)
        if (!add_line(h, host, json_string_value(json_array_get(lines, i)))) return false;
    return true;
}

void job_history_close(struct job_history *h)
{
    json_decref(h->members);
    json_decref(h->silent);
    json_decref(h->names);
    free(h->items);
    *h = (struct job_history){0};
}

void job_history_sort(struct job_history *h, int (*compare)(const void *, const void *))
{
    if (h->count) qsort(h->items, h->count, sizeof *h->items, compare);
}

void history_mean_add(struct history_mean *mean, const struct history_line *line, double gpu_ms)
{
    if (line->percent == HISTORY_NO_PERCENT) return;
    mean->percent_ms += line->percent * gpu_ms;
    mean->measured_ms += gpu_ms;
}

json_t *history_mean_json(struct history_mean mean)
{
    return mean.measured_ms > 0 ? json_real(round(mean.percent_ms / mean.measured_ms) / 100) : json_null();
}

// ---- names ----

// A member has its present name, and a former one a name from its lines. Namesakes get their keys' first digits.
static json_t *name_persons(const struct job_history *h)
{
    json_t *names = json_object(), *bearers = json_object(), *name;
    const char *key;
    for (size_t i = 0; i < h->count; i++) {
        char id[2 * CORE_ID_SIZE + 1];
        hex_encode(id, h->items[i].line.person.bytes, CORE_ID_SIZE);
        if (!json_object_get(names, id)) json_object_set_new(names, id, output_text(h->items[i].line.name));
    }
    for (size_t i = 0; i < json_array_size(h->members); i++) {
        const json_t *member = json_array_get(h->members, i);
        if (json_object_get(names, field_text(member, "id", "")))
            json_object_set_new(names, field_text(member, "id", ""), json_string(field_text(member, "name", "?")));
    }
    json_object_foreach(names, key, name)
    {
        const json_int_t count = json_integer_value(json_object_get(bearers, json_string_value(name)));
        json_object_set_new(bearers, json_string_value(name), json_integer(count + 1));
    }
    json_object_foreach(names, key, name)
    {
        if (json_integer_value(json_object_get(bearers, json_string_value(name))) > 1)
            json_object_set_new(names, key, json_sprintf("%s#%.4s", json_string_value(name), key));
    }
    json_decref(bearers);
    return names;
}

const char *job_history_name(struct job_history *h, const struct core_id *person)
{
    char id[2 * CORE_ID_SIZE + 1];
    if (!h->names) h->names = name_persons(h);
    hex_encode(id, person->bytes, CORE_ID_SIZE);
    return field_text(h->names, id, "?");
}

// ---- jobs ----

static int compare_ids(const struct history_item *a, const struct history_item *b)
{
    const int order = memcmp(a->line.person.bytes, b->line.person.bytes, CORE_ID_SIZE);
    return order ? order : memcmp(a->line.job, b->line.job, HISTORY_ID_SIZE);
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

int history_compare_jobs(const struct history_item *a, const struct history_item *b)
{
    const int order = compare_ids(a, b);
    return order ? order : compare_numbers(a->line.claim.number, b->line.claim.number);
}

static int by_job_and_attempt(const void *a, const void *b)
{
    const struct history_item *x = a, *y = b;
    const int order = history_compare_jobs(x, y);
    return order ? order : compare_numbers(x->line.attempt, y->line.attempt);
}

struct job_summary {
    enum history_state state;
    uint8_t status;
    uint32_t gpus, attempts;
};

// Of one attempt's lines, the one with the highest rank knows most. A host that has crashed only knows "lost".
static int rank_state(enum history_state state)
{
    static const int ranks[HISTORY_STATES] = {
        [HISTORY_LOST] = 1, [HISTORY_ENDED] = 2,  [HISTORY_RESTARTED] = 3, [HISTORY_RUNNING] = 4,
        [HISTORY_DONE] = 5, [HISTORY_FAILED] = 5, [HISTORY_CANCELLED] = 5};
    return ranks[state];
}

// Hosts' clocks may differ, but an attempt that was restarted isn't the last one if another has succeeded.
static bool is_later(const struct history_line *a, const struct history_line *b)
{
    const bool a_is_done = a->claim.state == HISTORY_DONE, b_is_done = b->claim.state == HISTORY_DONE;
    return a_is_done != b_is_done ? a_is_done : a->started_ms > b->started_ms;
}

static struct job_summary summarise_job(const struct history_item *first, const struct history_item *end)
{
    const struct history_line *last = &first->line;
    struct job_summary job = {.state = HISTORY_LOST};
    for (const struct history_item *item = first; item < end; item++) {
        job.attempts += item == first || item->line.attempt != item[-1].line.attempt;
        if (is_later(&item->line, last)) last = &item->line;
    }
    for (const struct history_item *item = first; item < end; item++) {
        if (item->line.attempt != last->attempt) continue;
        job.gpus += item->line.gpu_count;
        if (rank_state(item->line.claim.state) <= rank_state(job.state)) continue;
        job.state = item->line.claim.state;
        job.status = item->line.claim.status;
    }
    if (job.state == HISTORY_LOST) job.status = LOST_STATUS;
    if (job.state == HISTORY_RESTARTED) job.state = HISTORY_ENDED;  // It has ended while it waited.
    return job;
}

// Hosts know nothing of a sweep's jobs that never ran, which count as waiting. So a sweep that has such jobs, and no
// other reason, has only "ended".
static struct job_summary summarise_sweep(const struct history_item *first, const struct history_item *end, json_t *row)
{
    json_int_t counts[HISTORY_STATES] = {0}, total = 0, ran = 0;
    struct job_summary sweep = {.state = HISTORY_ENDED, .attempts = 1};
    for (const struct history_item *next = first; first < end; first = next) {
        for (; next < end && history_compare_jobs(first, next) == 0; next++) total = MAX(total, next->line.claim.total);
        const struct job_summary job = summarise_job(first, next);
        sweep.gpus = MAX(sweep.gpus, job.gpus);
        sweep.attempts += job.attempts - 1;
        counts[job.state]++;
        ran++;
    }
    total = MAX(total, ran);
    const json_int_t failed = counts[HISTORY_FAILED] + counts[HISTORY_LOST] + counts[HISTORY_ENDED];
    json_object_set_new(row, "sweep",
                        json_pack("{s:I, s:I, s:I, s:I, s:I, s:I}", "total", total, "waiting", total - ran, "running",
                                  counts[HISTORY_RUNNING], "done", counts[HISTORY_DONE], "failed", failed, "cancelled",
                                  counts[HISTORY_CANCELLED]));
    if (counts[HISTORY_DONE] == total) sweep.state = HISTORY_DONE;
    if (counts[HISTORY_CANCELLED]) sweep.state = HISTORY_CANCELLED;
    if (counts[HISTORY_FAILED]) sweep.state = HISTORY_FAILED;
    if (counts[HISTORY_LOST]) sweep.state = HISTORY_LOST;
    if (counts[HISTORY_RUNNING]) sweep.state = HISTORY_RUNNING;
    if (sweep.state != HISTORY_DONE) sweep.status = sweep.state == HISTORY_CANCELLED ? 130 : 1;
    return sweep;
}

static void add_hosts(const struct job_history *h, const struct history_item *first, const struct history_item *end,
                      json_t *row)
{
    json_t *hosts = json_array(), *seen = json_object();
    for (const struct history_item *item = first; item < end; item++) {
        const json_t *member = json_array_get(h->members, item->host);
        const char *id = field_text(member, "id", "");
        if (json_object_get(seen, id)) continue;
        json_object_set_new(seen, id, json_true());
        if (json_array_size(hosts) < WORK_HOSTS_MAX)
            json_array_append_new(hosts, json_pack("{s:s, s:s}", "peer", field_text(member, "name", "?"), "id", id));
    }
    json_object_update_new(row,
                           json_pack("{s:o, s:I}", "hosts", hosts, "host_count", (json_int_t)json_object_size(seen)));
    json_decref(seen);
}

static json_t *make_row(struct job_history *h, const struct history_item *first, const struct history_item *end)
{
    const struct history_line *line = &first->line;
    struct history_mean mean = {0};
    uint64_t started_ms = UINT64_MAX, ended_ms = 0;
    double gpu_ms = 0;
    json_int_t folded = 0;
    char id[2 * HISTORY_ID_SIZE + 1];
    for (const struct history_item *item = first; item < end; item++) {
        started_ms = MIN(started_ms, item->line.started_ms);
        ended_ms = MAX(ended_ms, item->line.ended_ms);
        gpu_ms += (double)item->line.gpu_ms;
        folded += item->line.folded;
        history_mean_add(&mean, &item->line, (double)item->line.gpu_ms);
    }
    hex_encode(id, line->job, HISTORY_ID_SIZE);
    json_t *title = folded ? json_sprintf("%lld short jobs", (long long)folded) : output_text(line->title);
    json_t *row = json_pack("{s:s, s:s, s:o, s:s, s:o}", "kind", "ranks", "id", id, "title", title, "by",
                            job_history_name(h, &line->person), "by_id", json_id(&line->person));
    const struct job_summary job = line->claim.number ? summarise_sweep(first, end, row) : summarise_job(first, end);
    const bool runs = job.state == HISTORY_RUNNING, has_status = !runs && job.state != HISTORY_ENDED;
    json_object_update_new(
        row, json_pack("{s:s, s:o?, s:I, s:I, s:o, s:o?, s:f, s:o}", "state", history_state_names[job.state], "status",
                       has_status ? json_integer(job.status) : NULL, "gpus", (json_int_t)job.gpus, "restarts",
                       (json_int_t)job.attempts - 1, "started", json_time(started_ms / 1000), "ended",
                       runs ? NULL : json_time(ended_ms / 1000), "gpu_seconds", round(gpu_ms) / 1000, "utilisation",
                       history_mean_json(mean)));
    add_hosts(h, first, end, row);
    return row;
}

struct dated_row {
    uint64_t ended_ms;
    json_t *row;
};

static int by_end(const void *a, const void *b)
{
    return compare_numbers(((const struct dated_row *)a)->ended_ms, ((const struct dated_row *)b)->ended_ms);
}

json_t *job_history_rows(struct job_history *h)
{
    struct dated_row *dated = calloc(h->count + 1, sizeof *dated);
    json_t *rows = json_array();
    size_t count = 0;
    check(dated);
    job_history_sort(h, by_job_and_attempt);
    for (size_t first = 0, end = 0; first < h->count; first = end, count++) {
        for (; end < h->count && compare_ids(&h->items[first], &h->items[end]) == 0; end++)
            dated[count].ended_ms = MAX(dated[count].ended_ms, h->items[end].line.ended_ms);
        dated[count].row = make_row(h, h->items + first, h->items + end);
    }
    qsort(dated, count, sizeof *dated, by_end);
    for (size_t i = 0; i < count; i++) json_array_append_new(rows, dated[i].row);
    free(dated);
    return rows;
}
