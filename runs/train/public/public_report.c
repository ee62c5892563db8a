#include "runs/train/public/public_report.h"

#include <string.h>

#include "core/check.h"

enum { VERSION = 1 };  // of a decided value

static const char domain[] = "mycel report v1";

// The values that each kind of motion may set; `most` 0: it has none.
static const struct {
    uint64_t least, most;
} values[PUBLIC_SET_VOUCHES + 1] = {[PUBLIC_SET_HONEST] = {0, PUBLIC_PLACES},
                                    [PUBLIC_GO_BACK] = {0, UINT64_MAX},
                                    [PUBLIC_SET_ROUNDS] = {1, RUN_ROUNDS_MAX},
                                    [PUBLIC_SET_DEADLINE] = {PUBLIC_WAIT_LEAST_MS, PUBLIC_DAY_MS}};

static void write_motion(struct writer *w, const struct public_motion *motion)
{
    write_u8(w, (uint8_t)motion->kind);
    if (motion->kind == PUBLIC_NO_MOTION) return;
    write_u64(w, motion->serial);
    if (values[motion->kind].most) write_u64(w, motion->value);
    if (motion->kind == PUBLIC_SET_VOUCHES) public_vouches_write(w, &motion->vouches);
    if (motion->kind != PUBLIC_REPLACE) return;
    write_id(w, &motion->leaves);
    write_id(w, &motion->joins);
}

static void read_motion(struct reader *r, enum public_rules rules, struct public_motion *motion)
{
    const uint32_t kind = read_u8(r);
    if (kind > (rules ? PUBLIC_SET_VOUCHES : PUBLIC_REPLACE)) r->failed = true;
    if (r->failed || kind == PUBLIC_NO_MOTION) return;
    motion->kind = (enum public_motion_kind)kind;
    motion->serial = read_u64(r);
    if (values[kind].most) motion->value = read_u64(r);
    if (motion->value < values[kind].least || motion->value > values[kind].most) r->failed = true;
    if (kind == PUBLIC_SET_VOUCHES) public_vouches_read(r, &motion->vouches);
    if (kind != PUBLIC_REPLACE) return;
    motion->leaves = read_id(r);
    motion->joins = read_id(r);
}

bool public_motion_equal(const struct public_motion *a, const struct public_motion *b)
{
    const bool has_same_stewards = id_equal(&a->leaves, &b->leaves) && id_equal(&a->joins, &b->joins);
    const bool has_same_vouches =
        a->vouches.count == b->vouches.count &&
        memcmp(a->vouches.items, b->vouches.items, a->vouches.count * sizeof *a->vouches.items) == 0;
    const bool has_same_numbers = a->kind == b->kind && a->serial == b->serial && a->value == b->value;
    return has_same_numbers && has_same_stewards && has_same_vouches;
}

void public_report_encode(struct writer *w, struct public_report *report, const struct core_key *steward)
{
    const size_t start = w->size;
    report->steward = steward->id;
    write_u8(w, (uint8_t)(1 + report->rules));
    write_hash(w, &report->run);
    write_id(w, &report->steward);
    write_u64(w, report->height);
    write_hash(w, &report->list);
    write_u64(w, report->held);
    write_u64(w, report->time_ms);
    write_motion(w, &report->motion);
    public_verdicts_write(w, report->results, report->result_count);
    if (report->rules) write_u32(w, report->waiting);
    signed_close(w, start, domain, steward);
}

static enum core_err read_report(struct slice bytes, struct public_report *report, struct reader *r)
{
    *report = (struct public_report){.bytes = bytes};
    if (bytes.size && bytes.data[0] == 1 + PUBLIC_RULES_2_1) report->rules = PUBLIC_RULES_2_1;
    const enum core_err err = signed_open(bytes, (uint8_t)(1 + report->rules), r);
    if (err) return err;
    report->run = read_hash(r);
    report->steward = read_id(r);
    report->height = read_u64(r);
    report->list = read_hash(r);
    report->held = read_u64(r);
    report->time_ms = read_u64(r);
    read_motion(r, report->rules, &report->motion);
    report->result_count = public_verdicts_read(r, report->results);
    if (report->rules) report->waiting = read_u32(r);
    const enum public_phase phase = public_phase_of(report->height);
    const bool fits =
        report->height && phase != PUBLIC_MANIFEST && hash_is_zero(&report->list) == (phase == PUBLIC_CUT);
    return fits ? signed_finished(r) : CORE_ERR_MALFORMED;
}

enum core_err public_report_decode(struct slice bytes, struct public_report *report)
{
    struct reader r;
    const enum core_err err = read_report(bytes, report, &r);
    return err ? err : signed_check(bytes, &r, domain, &report->steward);
}

// ---- decided values ----

void public_reports_encode(struct writer *w, const struct public_reports *reports)
{
    check(reports->count > 0 && reports->count <= PUBLIC_STEWARDS_MAX);
    write_u8(w, VERSION);
    write_u8(w, (uint8_t)public_phase_of(reports->items[0].height));
    write_u8(w, (uint8_t)reports->count);
    for (uint32_t i = 0; i < reports->count; i++) write_slice(w, reports->items[i].bytes);
}

// Gets only the `bytes` of each report.
static enum core_err split(struct slice value, uint64_t height, struct public_reports *reports)
{
    struct reader r = reader_over(value.data, value.size);
    reports->count = 0;
    if (read_u8(&r) != VERSION) return r.failed ? CORE_ERR_TRUNCATED : CORE_ERR_UNKNOWN_VERSION;
    const uint32_t phase = read_u8(&r), count = read_u8(&r);
    if (phase != public_phase_of(height) || count > PUBLIC_STEWARDS_MAX) return CORE_ERR_MALFORMED;
    for (; reports->count < count; reports->count++)
        reports->items[reports->count].bytes = read_slice(&r, PUBLIC_REPORT_LIMIT);
    return signed_finished(&r);
}

enum core_err public_reports_decode(struct slice value, const struct public_manifest *opener, uint64_t height,
                                    struct public_reports *reports)
{
    const struct public_stewards *stewards = &opener->stewards;
    enum core_err err = split(value, height, reports);
    if (err) return err;
    if (reports->count != public_quorum(stewards) || public_round_of(height) != opener->round)
        return CORE_ERR_MALFORMED;
    for (uint32_t i = 0; i < reports->count; i++) {
        struct public_report *report = &reports->items[i];
        err = public_report_decode(report->bytes, report);
        if (err) return err;
        const bool fits =
            report->height == height && hash_equal(&report->run, &opener->run) && report->rules == opener->rules;
        const bool ascends = !i || id_compare(&report[-1].steward, &report->steward) < 0;
        if (!fits || !ascends || public_steward_index(stewards, &report->steward) == stewards->count)
            return CORE_ERR_MALFORMED;
    }
    reports->hash = hash_bytes(value.data, value.size);
    return CORE_ERR_OK;
}

uint32_t public_value_objects(struct slice value, uint64_t height, struct core_hash roots[PUBLIC_STEWARDS_MAX])
{
    if (public_phase_of(height) == PUBLIC_MANIFEST) {
        struct public_manifest m;
        if (public_manifest_decode(value, &m) || hash_is_zero(&m.step)) return 0;
        roots[0] = m.step;
        return 1;
    }
    struct public_reports reports;
    struct reader r;
    uint32_t count = 0;
    if (public_phase_of(height) == PUBLIC_CUT || split(value, height, &reports)) return 0;
    for (uint32_t i = 0; i < reports.count; i++) {
        struct public_report *report = &reports.items[i];
        if (read_report(report->bytes, report, &r)) return 0;
        uint32_t same = 0;
        while (same < count && !hash_equal(&roots[same], &report->list)) same++;
        if (same == count) roots[count++] = report->list;
    }
    return count;
}
