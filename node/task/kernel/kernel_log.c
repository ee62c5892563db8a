#include "node/task/kernel/kernel_log.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/ledger/record/tlog.h"

enum { ENTRY_SOURCE = 1, ENTRY_REPORT = 2, SOURCE_SIZE = 1 + 2 * CORE_HASH_SIZE, MARKS_MAX = TASK_REPORT_RESULTS / 8 };

_Static_assert(1 + TASK_REPORT_LIMIT + MARKS_MAX <= TLOG_ENTRY_MAX, "a report fits an entry");

// ---- reading ----

__attribute__((format(printf, 2, 3))) static enum core_err wrong(char *why, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(why, RECORD_WHY_SIZE, format, args);
    va_end(args);
    return CORE_ERR_VERIFY_FAILED;
}

bool kernel_log_is(const struct record *r)
{
    struct reader in = reader_over(r->values[0].data, r->values[0].size);
    const uint8_t version = read_u8(&in);
    (void)read_u8(&in);
    return read_u16(&in) == TASK_KIND && version == DESCRIPTION_VERSION;
}

static enum core_err read_description(struct kernel_log *log, const struct record *r, char *why)
{
    const enum core_err err = task_spec_decode(r->values[0], &log->spec, &log->id);
    if (err == CORE_ERR_UNKNOWN_VERSION) {
        snprintf(why, RECORD_WHY_SIZE, "a newer mycel described its task; upgrade this one");
        return CORE_ERR_UNSUPPORTED;
    }
    if (err) return wrong(why, "entry 0: the task's description is refused: %s", core_error_text(err));
    const bool is_kernel = task_spec_is_kernel(&log->spec) && kernel_task_read(&log->task, log->spec.program);
    if (!is_kernel || log->task.plan.parts != task_spec_distinct(&log->spec))
        return wrong(why, "entry 0: its task is no kernel");
    if (!id_equal(&log->spec.creator, &r->signer)) return wrong(why, "checkpoint: the task's maker didn't sign it");
    return CORE_ERR_OK;
}

static enum core_err read_source(struct kernel_log *log, const struct record *r, char *why)
{
    if (r->count < 2) return wrong(why, "entry 1: it is missing");
    struct reader in = reader_over(r->values[1].data, r->values[1].size);
    const uint8_t kind = read_u8(&in);
    log->recipe = read_hash(&in);
    log->results = read_hash(&in);
    return kind == ENTRY_SOURCE && reader_finished(&in) ? CORE_ERR_OK : wrong(why, "entry 1: it is malformed");
}

static enum core_err take_result(struct kernel_log *log, const struct task_part_result *result, uint32_t entry,
                                 char *why)
{
    const uint32_t number = result->part % log->task.plan.parts;
    struct kernel_log_part *part = &log->parts[number];
    if (result->outcome != TASK_PART_DONE) return wrong(why, "entry %u: part %u has failed", entry, number);
    if (part->is_signed) return wrong(why, "entry %u: part %u has a result already", entry, number);
    *part = (struct kernel_log_part){result->object, result->worker, true};
    return CORE_ERR_OK;
}

static enum core_err read_report(struct kernel_log *log, struct slice bytes, uint32_t entry, char *why)
{
    struct reader in = reader_over(bytes.data, bytes.size);
    if (read_u8(&in) != ENTRY_REPORT) return wrong(why, "entry %u: it is no report", entry);
    const struct task_report report = task_report_read(&in);
    if (in.failed) return wrong(why, "entry %u: its report is malformed", entry);
    if (!task_report_signed(&report, &log->id)) return wrong(why, "entry %u: its worker didn't sign it", entry);
    struct task_results all = task_results_of(&report);
    struct task_part_result result;
    enum core_err err = CORE_ERR_OK;
    uint8_t marks = 0;
    for (uint32_t i = 0; !err && task_results_next(&all, &result); i++, marks >>= 1) {
        if (i % 8 == 0) marks = read_u8(&in);
        if (marks & 1) err = take_result(log, &result, entry, why);
    }
    if (err) return err;
    return !marks && reader_finished(&in) ? CORE_ERR_OK : wrong(why, "entry %u: its marks don't fit its report", entry);
}

enum core_err kernel_log_read(struct kernel_log *log, const struct record *r, char why[RECORD_WHY_SIZE])
{
    log->parts = NULL;
    enum core_err err = read_description(log, r, why);
    if (!err) err = read_source(log, r, why);
    if (err) return err;
    log->parts = calloc(log->task.plan.parts, sizeof *log->parts);
    if (!log->parts) return CORE_ERR_NO_MEMORY;
    if (r->council.size) return wrong(why, "council: a kernel's record has no such file");
    for (uint32_t i = 1; i < r->count; i++)
        if (r->certificates[i].size) return wrong(why, "certificates: entry %u is no decision, but has one", i);
    for (uint32_t i = 2; i < r->count && !err; i++) err = read_report(log, r->values[i], i, why);
    for (uint32_t part = 0; part < log->task.plan.parts && !err; part++)
        if (!log->parts[part].is_signed) err = wrong(why, "part %u has no signed result", part);
    return err;
}

void kernel_log_free(struct kernel_log *log)
{
    free(log->parts);
    log->parts = NULL;
}

// ---- writing ----

// A report's head has its size, worker and signature, so it tells reports apart.
static int compare_reports(const struct kernel_log_result *a, const struct kernel_log_result *b)
{
    return memcmp(a->report.data, b->report.data, TASK_REPORT_HEAD);
}

static int by_report_and_number(const void *a, const void *b)
{
    const struct kernel_log_result *x = a, *y = b;
    const int order = compare_reports(x, y);
    return order ? order : (x->number > y->number) - (x->number < y->number);
}

// Writes the entry for the first of the results. Returns how many of them it has.
static uint32_t write_report(struct writer *w, const struct kernel_log_result *results, uint32_t count)
{
    const struct task_report report = task_report_of(results->report);
    struct task_results all = task_results_of(&report);
    uint8_t marks[MARKS_MAX] = {0};
    uint32_t marked = 0, index = 0;
    for (struct task_part_result result; task_results_next(&all, &result); index++) {
        const struct kernel_log_result *next = results + marked;
        if (marked == count || compare_reports(next, results) || next->number != result.part) continue;
        marks[index / 8] |= (uint8_t)(1 << index % 8);
        marked++;
    }
    check(marked > 0);
    write_u8(w, ENTRY_REPORT);
    write_bytes(w, report.bytes.data, report.bytes.size);
    write_bytes(w, marks, (index + 7) / 8);
    return marked;
}

static void end_entry(struct record *r, const struct writer *w, size_t *begin)
{
    check(!w->overflowed);
    r->values[r->count++] = (struct slice){w->data + *begin, w->size - *begin};
    *begin = w->size;
}

enum core_err kernel_log_write(struct record *r, uint8_t **bytes, struct slice description,
                               const struct core_hash hashes[2], struct kernel_log_result *results, uint32_t count)
{
    size_t room = description.size + SOURCE_SIZE, begin = 0;
    qsort(results, count, sizeof *results, by_report_and_number);
    for (uint32_t i = 0; i < count; i++)
        if (!i || compare_reports(&results[i - 1], &results[i])) room += 1 + results[i].report.size + MARKS_MAX;
    *bytes = malloc(room);
    r->count = 0;
    r->values = calloc(2 + (size_t)count, sizeof *r->values);
    r->certificates = calloc(2 + (size_t)count, sizeof *r->certificates);
    if (!*bytes || !r->values || !r->certificates) return CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(*bytes, room);
    write_bytes(&w, description.data, description.size);
    end_entry(r, &w, &begin);
    write_u8(&w, ENTRY_SOURCE);
    write_hash(&w, &hashes[0]);
    write_hash(&w, &hashes[1]);
    end_entry(r, &w, &begin);
    for (uint32_t i = 0; i < count;) {
        i += write_report(&w, results + i, count - i);
        end_entry(r, &w, &begin);
    }
    return CORE_ERR_OK;
}
