// Reports on a cluster's job history: attempts and hosts become jobs, and jobs become sums and time lines.
#include <string.h>

#include "tools/cli/client.h"
#include "tools/job/history_report.h"
#include "unit_test.h"

enum { ANNA = 1, BEN = 2, N1 = 0, N2 = 1 };

static struct job_history history;

static int begin(void **state)
{
    (void)state;
    history.members = json_pack("[{s:s, s:s}, {s:s, s:s}]", "id", "01", "name", "n1", "id", "02", "name", "n2");
    return 0;
}

static int end(void **state)
{
    (void)state;
    job_history_close(&history);
    return 0;
}

// It has `gpu_count` GPUs from number 0 on.
static void add(uint32_t host, uint8_t person, uint64_t from_s, uint64_t to_s, struct history_line line)
{
    uint8_t bytes[HISTORY_LINE_BYTES_MAX];
    char digits[2 * sizeof bytes + 1];
    struct writer w = writer_over(bytes, sizeof bytes);
    uint64_t next;
    line.person.bytes[0] = person;
    line.started_ms = 1000 * from_s;
    line.ended_ms = 1000 * to_s;
    line.gpu_ms = 1000 * (to_s - from_s) * line.gpu_count;
    line.gpus[0] = (UINT64_C(1) << line.gpu_count) - 1;
    if (!line.name[0]) snprintf(line.name, sizeof line.name, "%s", person == ANNA ? "anna" : "ben");
    history_line_write(&w, &line);
    hex_encode(digits, bytes, w.size);
    json_t *page = json_pack("{s:[s], s:i}", "lines", digits, "next", 0);
    assert_true(job_history_add_page(&history, host, page, &next));
    json_decref(page);
}

// The row has all fields of this JSON object.
static void assert_has(const json_t *rows, size_t index, const char *text)
{
    json_t *expected = json_loads(text, 0, NULL), *value;
    const char *key;
    assert_non_null(expected);
    json_object_foreach(expected, key, value)
    {
        if (!json_equal(json_object_get(json_array_get(rows, index), key), value))
            fail_msg("%s differs in %s", key, json_dumps(json_array_get(rows, index), 0));
    }
    json_decref(expected);
}

#define HAS(rows, index, ...) assert_has(rows, index, #__VA_ARGS__)
#define LINE(...)         \
    (struct history_line) \
    {                     \
        __VA_ARGS__       \
    }

static void the_last_attempt_decides_and_a_crashed_host_doesnt(void **state)
{
    (void)state;
    add(N1, ANNA, 100, 200, LINE(.attempt = 9, .gpu_count = 1, .claim.state = HISTORY_RESTARTED));
    add(N1, ANNA, 201, 300, LINE(.attempt = 4, .gpu_count = 2, .claim = {.state = HISTORY_FAILED, .status = 3}));
    add(N2, ANNA, 202, 250, LINE(.attempt = 4, .gpu_count = 1, .claim.state = HISTORY_LOST));
    add(N2, BEN, 10, 20, LINE(.claim.state = HISTORY_LOST));
    json_t *rows = job_history_rows(&history);
    assert_int_equal(json_array_size(rows), 2);
    HAS(rows, 0, {"by" : "ben", "state" : "lost", "status" : 1, "utilisation" : null});
    HAS(rows, 1,
        {"state" : "failed", "status" : 3, "gpus" : 3, "restarts" : 1, "host_count" : 2, "gpu_seconds" : 346.0});
    json_decref(rows);
}

static void a_sweep_is_one_row_and_its_jobs_count_singly(void **state)
{
    (void)state;
    add(N1, ANNA, 0, 10, LINE(.attempt = 1, .gpu_count = 1, .claim = {1, 4, HISTORY_FAILED, 1}));
    add(N2, ANNA, 50, 60, LINE(.attempt = 2, .gpu_count = 1, .claim = {1, 4, HISTORY_DONE, 0}));
    add(N1, ANNA, 10, 20, LINE(.attempt = 3, .gpu_count = 1, .claim = {2, 4, HISTORY_DONE, 0}));
    add(N1, ANNA, 20, 30, LINE(.attempt = 4, .gpu_count = 1, .claim = {3, 4, HISTORY_CANCELLED, 130}));
    json_t *rows = job_history_rows(&history), *sums = job_history_usage(&history, 0);
    assert_int_equal(json_array_size(rows), 1);
    HAS(rows, 0, {
        "state" : "cancelled",
        "sweep" : {"total" : 4, "waiting" : 1, "running" : 0, "done" : 2, "failed" : 0, "cancelled" : 1}
    });
    HAS(json_object_get(sums, "usage"), 0, {"peer" : "n1", "jobs" : 3, "gpu_seconds" : 30.0});
    HAS(json_object_get(sums, "people"), 0, {"jobs" : 3, "gpu_seconds" : 40.0});
    json_decref(rows);
    json_decref(sums);
}

static void sums_have_only_their_period_and_tell_namesakes_apart(void **state)
{
    (void)state;
    add(N1, ANNA, 0, 50, LINE(.job = {1}, .gpu_count = 8));
    add(N1, ANNA, 0, 200, LINE(.job = {2}, .gpu_count = 3, .percent = 100));
    add(N1, ANNA, 300, 400, LINE(.job = {3}, .gpu_count = 1, .percent = 20));
    add(N1, ANNA, 400, 500, LINE(.job = {4}, .gpu_count = 1, .percent = HISTORY_NO_PERCENT));
    add(N1, BEN, 100, 101, LINE(.gpu_count = 1, .folded = 70, .name = "anna"));
    json_t *sums = job_history_usage(&history, 100000);
    HAS(json_object_get(sums, "usage"), 0,
        {"by" : "anna#0100", "jobs" : 3, "gpu_seconds" : 500.0, "utilisation" : 0.8});
    HAS(json_object_get(sums, "usage"), 1, {"by" : "anna#0200", "jobs" : 70});
    HAS(json_object_get(sums, "hosts"), 0, {"jobs" : 73, "gpu_seconds" : 501.0});
    json_decref(sums);
}

static void a_time_line_merges_what_is_too_short_to_see(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < 10000; i++)
        add(N1, i % 2 ? ANNA : BEN, 10 * i, 10 * i + 9, LINE(.job = {(uint8_t)i}, .gpu_count = 1));
    add(N1, BEN, 100000, 200000, LINE(.job = {0, 1}, .gpu_count = 2, .title = "long"));
    json_t *gpus = job_history_gpus(&history, 0, 200000000), *spans = json_object_get(json_array_get(gpus, 0), "spans");
    double runs = 0;
    for (size_t i = 0; i < json_array_size(spans); i++) runs += field_number(json_array_get(spans, i), "runs", 0);
    assert_true(runs == 10001 && json_array_size(spans) <= HISTORY_SPANS_PER_PERIOD);
    HAS(spans, 0, {"by" : null, "id" : null});
    HAS(spans, json_array_size(spans) - 1, {"by" : "ben", "title" : "long", "runs" : 1});
    HAS(gpus, 1, {"peer" : "n1", "device" : "nvidia:1"});
    json_decref(gpus);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_last_attempt_decides_and_a_crashed_host_doesnt, begin, end),
        cmocka_unit_test_setup_teardown(a_sweep_is_one_row_and_its_jobs_count_singly, begin, end),
        cmocka_unit_test_setup_teardown(sums_have_only_their_period_and_tell_namesakes_apart, begin, end),
        cmocka_unit_test_setup_teardown(a_time_line_merges_what_is_too_short_to_see, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
