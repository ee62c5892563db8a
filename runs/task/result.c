#include "runs/task/result.h"

#include <stdio.h>

#include "core/check.h"
#include "runs/ledger/vote.h"

enum {
    VALUE_VERSION = 1,
    VALUE_HAS_STEP = 1,
    VALUE_HAS_LEASES = 2,
    VALUE_HAS_ORDERS = 4,
    HOLDER = 64,
    CARRIES = 65,  // like HOLDER, it is no valid set of fields
    CARRIES_HEAD = 1 + 2,
    RESULT_MOST = 1 + 4 + 1 + 4 + 8 + CORE_HASH_SIZE + 16
};

// Flags of the fields present in a result.
enum { HAS_FAILED = 1, HAS_PART = 2, HAS_TRIED = 4, HAS_CODE = 8, HAS_SIZE = 16, HAS_OBJECT = 32, HAS_TIME = 128 };
enum { HAS_USAGE = HOLDER | HAS_TIME };  // both bits: all single ones are taken

_Static_assert(TASK_VALUE_HEAD + TASK_STEP_LIMIT + TASK_REPORT_LIMIT <= LEDGER_VALUE_LIMIT, "a report fits a decision");

static const uint64_t TIME_END_MS = UINT64_C(1) << 47;  // in the year 6429
static const char domain[] = "mycel parts v1";

static void write_section(struct writer *w, struct slice section)
{
    if (!section.size) return;
    write_u16(w, (uint16_t)section.size);
    write_bytes(w, section.data, section.size);
}

static struct slice read_section(struct reader *r)
{
    const uint16_t size = read_u16(r);
    r->failed = r->failed || !size || size > r->size - r->at;
    if (r->failed) return (struct slice){0};
    r->at += size;
    return (struct slice){r->data + r->at - size, size};
}

// ---- one result ----

static void write_result(struct writer *w, const struct task_part_result *r, uint32_t next)
{
    const int timing = r->usage.began_ms ? HAS_USAGE : r->took_us ? HAS_TIME : 0;
    const int has = (r->outcome == TASK_PART_FAILED ? HAS_FAILED : 0) | (r->part != next ? HAS_PART : 0) |
                    (r->tried ? HAS_TRIED : 0) | (r->code ? HAS_CODE : 0) | (r->size ? HAS_SIZE : 0) |
                    (hash_is_zero(&r->object) ? 0 : HAS_OBJECT) | timing;
    if (r->carried.size) write_u8(w, CARRIES);
    write_section(w, r->carried);
    write_u8(w, (uint8_t)has);
    if (has & HAS_PART) write_u32(w, r->part);
    if (has & HAS_TRIED) write_u8(w, r->tried);
    if (has & HAS_CODE) write_u32(w, r->code);
    if (has & HAS_SIZE) write_u64(w, r->size);
    if (has & HAS_OBJECT) write_hash(w, &r->object);
    if (timing == HAS_TIME) {
        write_u8(w, r->device);
        write_u32(w, r->took_us);
    } else if (timing == HAS_USAGE) {
        write_u64(w, r->usage.began_ms);
        write_u32(w, r->usage.took_ms);
        write_u32(w, r->usage.memory_kib);
    }
}

static struct task_part_result read_fields(struct reader *in, uint32_t next, uint8_t *has)
{
    struct task_part_result r = {.part = next};
    *has = read_u8(in);
    if (*has == CARRIES) {
        r.carried = read_section(in);
        *has = read_u8(in);
    }
    r.outcome = *has & HAS_FAILED ? TASK_PART_FAILED : TASK_PART_DONE;
    if (*has & HAS_PART) r.part = read_u32(in);
    if (*has & HAS_TRIED) r.tried = read_u8(in);
    if (*has & HAS_CODE) r.code = read_u32(in);
    if (*has & HAS_SIZE) r.size = read_u64(in);
    if (*has & HAS_OBJECT) r.object = read_hash(in);
    if ((*has & HAS_USAGE) == HAS_TIME) {
        r.device = read_u8(in);
        r.took_us = read_u32(in);
    } else if ((*has & HAS_USAGE) == HAS_USAGE) {
        r.usage.began_ms = read_u64(in);
        r.usage.took_ms = read_u32(in);
        r.usage.memory_kib = read_u32(in);
    }
    return r;
}

// There is one encoding for each result: fields present aren't 0, and an explicit part number is greater than the next
// one. A time stands only in the reports of a reduced task.
static struct task_part_result read_result(struct reader *in, uint32_t next, bool holds)
{
    uint8_t has;
    const struct task_part_result r = read_fields(in, next, &has);
    const int timing = has & HAS_USAGE;
    const bool timed_soundly = !timing || (timing == HAS_TIME && holds && r.took_us) ||
                               (timing == HAS_USAGE && r.usage.began_ms && r.usage.began_ms < TIME_END_MS);
    const bool sound = timed_soundly && r.part < TASK_COPIES * TASK_PARTS_MAX && (!(has & HAS_PART) || r.part > next) &&
                       (!(has & HAS_TRIED) || r.tried) && (!(has & HAS_CODE) || r.code) &&
                       (!(has & HAS_SIZE) || r.size) && (!(has & HAS_OBJECT) || !hash_is_zero(&r.object));
    in->failed |= !sound || (r.carried.size && has & (HAS_FAILED | HAS_SIZE | HAS_OBJECT));
    return r;
}

struct task_results task_results_of(const struct task_report *report)
{
    struct task_results all = {
        .in = reader_over(report->bytes.data, report->bytes.size), .worker = report->worker, .holds = report->holds};
    all.in.at = TASK_REPORT_HEAD + (report->holds ? TASK_REPORT_HOLDER : 0);
    return all;
}

bool task_results_next(struct task_results *all, struct task_part_result *result)
{
    if (all->in.failed || all->in.at == all->in.size) return false;
    all->at = all->in.at;
    *result = read_result(&all->in, all->next, all->holds);
    result->worker = all->worker;
    all->next = result->part + 1;
    return !all->in.failed;
}

struct task_part_result task_result_at(const uint8_t *report, size_t at, uint32_t part)
{
    struct reader head = reader_over(report, TASK_REPORT_HEAD), in = reader_over(report, TASK_REPORT_LIMIT);
    uint8_t has;
    in.at = at;
    struct task_part_result r = read_fields(&in, part, &has);
    (void)read_u16(&head);
    r.worker = read_id(&head);
    return r;
}

const char *task_device_name(uint8_t device, char name[TASK_DEVICE_NAME_SIZE])
{
    const bool is_amd = device >= TASK_DEVICE_AMD;
    if (!device) return "cpu";
    snprintf(name, TASK_DEVICE_NAME_SIZE, "%s:%d", is_amd ? "amd" : "nvidia",
             device - (is_amd ? TASK_DEVICE_AMD : TASK_DEVICE_NVIDIA));
    return name;
}

// ---- reports ----

static struct core_hash signed_hash(const struct core_hash *run, struct slice results)
{
    struct hash_state state;
    hash_begin(&state);
    hash_add(&state, run->bytes, CORE_HASH_SIZE);
    hash_add(&state, results.data, results.size);
    return hash_end(&state);
}

static void write_holder(struct writer *w, const struct task_report *holder)
{
    write_u8(w, HOLDER);
    write_u32(w, holder->height);
    write_bytes(w, holder->place.host, sizeof holder->place.host);
    write_u64(w, holder->place.site);
    for (int i = 0; i < 3; i++) write_u32(w, (uint32_t)holder->place.at[i]);
    write_u8(w, holder->place.reachable);
}

uint32_t task_report_write(struct writer *w, const struct task_part_result *results, uint32_t count,
                           const struct core_hash *run, const struct core_key *worker)
{
    return task_report_write_held(w, results, count, run, worker, &(struct task_report){0});
}

uint32_t task_report_write_held(struct writer *w, const struct task_part_result *results, uint32_t count,
                                const struct core_hash *run, const struct core_key *worker,
                                const struct task_report *holder)
{
    uint8_t bytes[TASK_REPORT_LIMIT - TASK_REPORT_HEAD];
    struct writer out = writer_over(bytes, sizeof bytes);
    uint32_t written = 0;
    if (holder->holds) write_holder(&out, holder);
    for (uint32_t next = 0; written < count && written < TASK_REPORT_RESULTS; next = results[written++].part + 1) {
        const size_t carried = results[written].carried.size;
        if (sizeof bytes - out.size < RESULT_MOST + (carried ? CARRIES_HEAD + carried : 0)) break;
        write_result(&out, &results[written], next);
    }
    check(written > 0 && !out.overflowed);
    const struct core_hash hash = signed_hash(run, (struct slice){bytes, out.size});
    const struct core_sig signature = sign_make(worker, domain, hash.bytes, sizeof hash.bytes);
    write_u16(w, (uint16_t)(TASK_REPORT_HEAD - 2 + out.size));
    write_id(w, &worker->id);
    write_bytes(w, signature.bytes, CORE_SIG_SIZE);
    write_bytes(w, bytes, out.size);
    return written;
}

struct task_report task_report_of(struct slice bytes)
{
    struct task_report report = {.bytes = bytes};
    struct reader r = reader_over(bytes.data + 2, bytes.size - 2);
    report.worker = read_id(&r);
    read_bytes(&r, report.signature.bytes, CORE_SIG_SIZE);
    report.holds = bytes.size > TASK_REPORT_HEAD + TASK_REPORT_HOLDER && read_u8(&r) == HOLDER;
    if (!report.holds) return report;
    report.height = read_u32(&r);
    read_bytes(&r, report.place.host, sizeof report.place.host);
    report.place.site = read_u64(&r);
    for (int i = 0; i < 3; i++) report.place.at[i] = (int32_t)read_u32(&r);
    report.place.reachable = read_u8(&r);
    return report;
}

struct task_report task_report_read(struct reader *r)
{
    const uint8_t *from = r->data + r->at;
    const size_t size = 2 + (size_t)read_u16(r);
    if (r->failed || size <= TASK_REPORT_HEAD || size > TASK_REPORT_LIMIT || size - 2 > r->size - r->at) {
        r->failed = true;
        return (struct task_report){.bytes = {from, 0}};
    }
    const struct task_report report = task_report_of((struct slice){from, size});
    r->at += size - 2;
    struct task_results all = task_results_of(&report);
    uint32_t count = 0;
    for (struct task_part_result result; task_results_next(&all, &result);) count++;
    r->failed |= all.in.failed || count > TASK_REPORT_RESULTS;
    return report;
}

struct task_report task_report_next(struct reader *r)
{
    const uint8_t *from = r->data + r->at;
    const size_t size = 2 + (size_t)read_u16(r);
    r->at += size - 2;
    return task_report_of((struct slice){from, size});
}

bool task_report_signed(const struct task_report *report, const struct core_hash *run)
{
    const struct core_hash hash =
        signed_hash(run, (struct slice){report->bytes.data + TASK_REPORT_HEAD, report->bytes.size - TASK_REPORT_HEAD});
    return sign_valid(&report->worker, domain, hash.bytes, sizeof hash.bytes, &report->signature);
}

// ---- values ----

void task_value_write(struct writer *w, const struct task_value *v)
{
    write_u8(w, VALUE_VERSION + (v->step.kind ? VALUE_HAS_STEP : 0) + (v->leases.size ? VALUE_HAS_LEASES : 0) +
                    (v->orders.size ? VALUE_HAS_ORDERS : 0));
    write_u64(w, v->height);
    write_u8(w, (uint8_t)v->state);
    write_u8(w, (uint8_t)v->member_count);
    for (uint32_t i = 0; i < v->member_count; i++) write_id(w, &v->members[i]);
    write_u16(w, (uint16_t)v->count);
    if (v->step.kind) task_step_write(w, &v->step);
    write_section(w, v->leases);
    write_section(w, v->orders);
    write_bytes(w, v->reports.data, v->reports.size);
}

bool task_value_read(struct slice bytes, struct task_value *v)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    const uint8_t has = read_u8(&r) - VALUE_VERSION;
    *v = (struct task_value){.height = read_u64(&r)};
    const uint8_t state = read_u8(&r);
    v->member_count = read_u8(&r);
    if (has > (VALUE_HAS_STEP | VALUE_HAS_LEASES | VALUE_HAS_ORDERS) || state < RUN_RUNNING || state > RUN_CANCELLED ||
        !v->member_count || v->member_count > TASK_DECIDERS_MAX)
        return false;
    v->state = (enum run_state)state;
    for (uint32_t i = 0; i < v->member_count; i++) {
        v->members[i] = read_id(&r);
        for (uint32_t k = 0; k < i; k++)
            if (id_equal(&v->members[i], &v->members[k])) return false;
    }
    v->count = read_u16(&r);
    if (has & VALUE_HAS_STEP) task_step_read(&r, &v->step);
    if (has & VALUE_HAS_LEASES) v->leases = read_section(&r);
    if (has & VALUE_HAS_ORDERS) v->orders = read_section(&r);
    if (r.failed) return false;
    v->reports = (struct slice){bytes.data + r.at, bytes.size - r.at};
    for (uint32_t i = 0; i < v->count && !r.failed; i++) (void)task_report_read(&r);
    return reader_finished(&r);
}
