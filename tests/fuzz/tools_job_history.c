// Reports on hosts' job histories. Whatever lines the hosts claim, each report is whole, and their sums agree.
#include <math.h>
#include <string.h>

#include "core/check.h"
#include "tools/cli/client.h"
#include "tools/job/history_report.h"

enum { HOSTS = 2, LINES_MAX = 64, SINCE_MS = 100000, UNTIL_MS = 300000 };

// Few values in each field, so that lines meet in jobs, attempts and spans.
static json_t *make_line(struct reader *in)
{
    uint8_t bytes[HISTORY_LINE_BYTES_MAX];
    char digits[2 * sizeof bytes + 1];
    struct writer w = writer_over(bytes, sizeof bytes);
    const uint8_t bits = read_u8(in);
    struct history_line line = {.job = {bits & 1}, .attempt = bits >> 1 & 1, .person = {{bits >> 2 & 1}}};
    line.folded = bits >> 6;
    line.claim.number = bits >> 3 & 3;
    line.claim.total = read_u8(in) % 4;
    line.claim.state = read_u8(in) % (HISTORY_STATES + 1);
    line.started_ms = 1000 * (uint64_t)read_u8(in);
    line.ended_ms = line.started_ms + 100 * (uint64_t)read_u8(in);
    line.gpu_ms = read_u16(in);
    line.percent = read_u8(in);
    line.gpus[bits >> 5 & 1] = read_u8(in);
    read_bytes(in, line.name, 2);
    history_line_write(&w, &line);
    hex_encode(digits, bytes, w.size);
    return json_string(digits);
}

static double sum_seconds(const json_t *rows)
{
    double sum = 0;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        check(field_number(json_array_get(rows, i), "gpu_seconds", -1) >= 0);
        check(field_number(json_array_get(rows, i), "utilisation", 0) <= 1);
        sum += field_number(json_array_get(rows, i), "gpu_seconds", 0);
    }
    return sum;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct job_history h = {.members =
                                json_pack("[{s:s, s:s}, {s:s, s:s}]", "id", "1", "name", "a", "id", "2", "name", "b")};
    struct reader in = reader_over(data, size);
    uint64_t next;
    for (uint32_t i = 0; i < LINES_MAX && !in.failed; i++) {
        json_t *page = json_pack("{s:[o], s:i}", "lines", make_line(&in), "next", 0);
        check(job_history_add_page(&h, i % HOSTS, page, &next) && h.count == i + 1);
        json_decref(page);
    }
    json_t *answer = json_loadb((const char *)data, size, 0, NULL);
    (void)job_history_add_page(&h, 0, answer, &next);
    json_t *rows = job_history_rows(&h), *sums = job_history_usage(&h, SINCE_MS);
    json_t *gpus = job_history_gpus(&h, SINCE_MS, UNTIL_MS);
    const double used = sum_seconds(json_object_get(sums, "usage"));
    check(json_array_size(rows) && gpus);
    if (!answer) {  // Its numbers may be too large for these margins.
        check(used <= sum_seconds(rows) + 0.01);
        check(fabs(used - sum_seconds(json_object_get(sums, "people"))) < 0.01);
        check(fabs(used - sum_seconds(json_object_get(sums, "hosts"))) < 0.01);
    }
    json_decref(answer);
    json_decref(rows);
    json_decref(sums);
    json_decref(gpus);
    job_history_close(&h);
    return 0;
}
