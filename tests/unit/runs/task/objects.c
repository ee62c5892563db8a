// What peers say of tasks, from anyone: cut short anywhere, or with any bit turned, it is refused, or means something
// else that encodes to the same bytes.
#include "unit_test.h"

#include <string.h>

#include "core/sign.h"
#include "gossip/level.h"
#include "runs/task/task_job.h"

static struct core_key key(uint8_t n)
{
    const uint8_t seed[CORE_SEED_SIZE] = {n};
    return sign_key_from_seed(seed);
}

static size_t describe(uint8_t *bytes, size_t room, struct task_spec spec, struct core_hash *run)
{
    const struct core_key maker = key(1);
    struct writer w = writer_over(bytes, room);
    if (!spec.program.size) spec.program = (struct slice){(const uint8_t *)"ffmpeg\0-i\0{}", 13};
    if (!spec.member_count) {
        spec.member_count = 2;
        spec.members[0] = maker.id;
        spec.members[1] = key(2).id;
    }
    task_spec_encode(&w, &spec, &maker, run);
    assert_false(w.overflowed);
    return w.size;
}

static const struct task_spec sound = {
    .created_ms = 5, .parts = 240, .first = 1, .seconds = 60, .retries = 2, .short_from = 230};

static void a_description_comes_back(void **state)
{
    uint8_t bytes[2048];
    struct core_hash run, again;
    struct task_spec spec;
    size_t size = describe(bytes, sizeof bytes, sound, &run);
    assert_int_equal(task_spec_decode((struct slice){bytes, size}, &spec, &again), CORE_ERR_OK);
    assert_true(hash_equal(&run, &again));
    assert_int_equal(spec.parts, 240);
    assert_int_equal(spec.first, 1);
    assert_int_equal(spec.seconds, 60);
    assert_int_equal(spec.retries, 2);
    assert_int_equal(spec.short_from, 230);
    assert_int_equal(spec.member_count, 2);
    assert_string_equal((const char *)spec.program.data + 7, "-i");
    for (size_t cut = 0; cut < size; cut++)
        assert_int_not_equal(task_spec_decode((struct slice){bytes, cut}, &spec, &again), CORE_ERR_OK);
    for (size_t i = 0; i < size; i++) {
        bytes[i] ^= 1;
        assert_int_not_equal(task_spec_decode((struct slice){bytes, size}, &spec, &again), CORE_ERR_OK);
        bytes[i] ^= 1;
    }
}

static void needs_come_back(void **state)
{
    uint8_t bytes[2048];
    struct core_hash run;
    struct task_spec spec, wanted = sound;
    size_t size = describe(bytes, sizeof bytes, wanted, &run);
    assert_int_equal(description_level((struct slice){bytes, size}), LEVEL_NOW);
    wanted.cpus = 4;
    wanted.memory_bytes = UINT64_C(5) << 30;
    wanted.gpu = true;
    size = describe(bytes, sizeof bytes, wanted, &run);
    assert_int_equal(task_spec_decode((struct slice){bytes, size}, &spec, &run), CORE_ERR_OK);
    assert_int_equal(spec.cpus, 4);
    assert_true(spec.memory_bytes == UINT64_C(5) << 30 && spec.gpu);
    wanted.cpus = TASK_CPUS_MAX + 1;
    size = describe(bytes, sizeof bytes, wanted, &run);
    assert_int_equal(task_spec_decode((struct slice){bytes, size}, &spec, &run), CORE_ERR_MALFORMED);
}

#define TEXTS(literal) ((struct slice){(const uint8_t *)(literal), sizeof(literal)})
static const uint8_t some_hash[CORE_HASH_SIZE] = {1};

static void a_tail_comes_back(void **state)
{
    uint8_t bytes[2048];
    struct core_hash run, plain;
    struct task_spec spec, wanted = sound;
    describe(bytes, sizeof bytes, wanted, &plain);
    wanted.tail.reach = (struct task_reach){.folders = TEXTS("r/data\0r/opt/conda"),
                                            .variables = TEXTS("A\0TOKEN"),
                                            .values_hash = {some_hash, sizeof some_hash},
                                            .workdir = TEXTS("/data/run 1")};
    const size_t size = describe(bytes, sizeof bytes, wanted, &run);
    assert_false(hash_equal(&run, &plain));
    assert_int_equal(task_spec_decode((struct slice){bytes, size}, &spec, &run), CORE_ERR_OK);
    assert_true(task_tail_equal(&spec.tail, &wanted.tail));
    assert_false(task_spec_has_side_effects(&spec));
    wanted.tail.reach.folders = TEXTS("w/data\0r/opt/conda");
    assert_false(task_tail_equal(&spec.tail, &wanted.tail));
    assert_true(task_spec_has_side_effects(&wanted));
    wanted.tail.reach = (struct task_reach){.network = 1};
    assert_true(task_spec_has_side_effects(&wanted));
}

static void a_tail_has_one_form(void **state)
{
    const struct slice hash = {some_hash, sizeof some_hash};
    const struct task_reach wrong[] = {{.folders = TEXTS("r/b\0r/a")},
                                       {.folders = TEXTS("r/a\0w/a")},
                                       {.folders = TEXTS("r/a/../b")},
                                       {.folders = TEXTS("r/a/")},
                                       {.folders = TEXTS("ra")},
                                       {.folders = TEXTS("x/a")},
                                       {.folders = TEXTS("")},
                                       {.folders = {(const uint8_t *)"r/a", 3}},
                                       {.folders = TEXTS("r/data"), .workdir = TEXTS("/data2")},
                                       {.variables = TEXTS("A")},
                                       {.values_hash = hash},
                                       {.variables = TEXTS("A=1"), .values_hash = hash},
                                       {.variables = TEXTS("B\0A"), .values_hash = hash},
                                       {.network = 2},
                                       {.network = 1}};  // with replicas
    const size_t count = sizeof wrong / sizeof *wrong;
    for (size_t i = 0; i < count; i++) {
        uint8_t bytes[2048];
        struct core_hash run;
        struct task_spec spec = sound;
        spec.tail.reach = wrong[i];
        spec.replicas = i + 1 == count ? 2 : 1;
        const size_t size = describe(bytes, sizeof bytes, spec, &run);
        assert_int_equal(task_spec_decode((struct slice){bytes, size}, &spec, &run), CORE_ERR_MALFORMED);
    }
}

// Of numbers with zeros before them; another word that begins so is somebody's program.
static void numbers_keep_their_digits(void **state)
{
    static const struct {
        const char *words;
        size_t size;
        uint32_t digits;
    } cases[] = {{"mycel:digits-3\0a", 17, 3},  {"mycel:digits-19\0a", 18, 19}, {"mycel:digits-20\0a", 18, 0},
                 {"mycel:digits-03\0a", 18, 0}, {"mycel:digits-\0a", 16, 0},    {"mycel:digits-3x\0a", 18, 0}};
    uint8_t bytes[2048];
    struct core_hash run;
    struct task_spec spec;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct task_spec wanted = sound;
        wanted.program = (struct slice){(const uint8_t *)cases[i].words, cases[i].size};
        const size_t size = describe(bytes, sizeof bytes, wanted, &run);
        assert_int_equal(task_spec_decode((struct slice){bytes, size}, &spec, &run), CORE_ERR_OK);
        assert_int_equal(spec.digits, cases[i].digits);
        assert_string_equal((const char *)spec.program.data, cases[i].digits ? "a" : cases[i].words);
    }
}

// Whoever doesn't know of it sees a program that nobody has.
static void a_part_can_be_done_by_two(void **state)
{
    uint8_t bytes[2048];
    struct core_hash run;
    struct task_spec spec, wanted = sound;
    wanted.replicas = 2;
    size_t size = describe(bytes, sizeof bytes, wanted, &run);
    assert_non_null(memmem(bytes, size, "mycel:twice\0ffmpeg", 18));
    assert_int_equal(task_spec_decode((struct slice){bytes, size}, &spec, &run), CORE_ERR_OK);
    assert_int_equal(spec.replicas, 2);
    assert_int_equal(task_spec_distinct(&spec), 120);
    assert_string_equal((const char *)spec.program.data, "ffmpeg");
    wanted.digits = 3;
    size = describe(bytes, sizeof bytes, wanted, &run);
    assert_non_null(memmem(bytes, size, "mycel:twice\0mycel:digits-3\0ffmpeg", 33));
    assert_int_equal(task_spec_decode((struct slice){bytes, size}, &spec, &run), CORE_ERR_OK);
    assert_true(spec.replicas == 2 && spec.digits == 3);
    assert_string_equal((const char *)spec.program.data, "ffmpeg");
    wanted.parts = 239;
    size = describe(bytes, sizeof bytes, wanted, &run);
    assert_int_equal(task_spec_decode((struct slice){bytes, size}, &spec, &run), CORE_ERR_MALFORMED);
}

// Signed all the same.
static void what_no_task_can_be_is_refused(void **state)
{
    struct task_spec wrong[8];
    for (int i = 0; i < 8; i++) wrong[i] = sound;
    wrong[0].parts = 0;
    wrong[1].parts = TASK_PARTS_MAX + 1;
    wrong[2].seconds = 0;
    wrong[3].retries = TASK_RETRIES_MAX + 1;
    wrong[4].program = (struct slice){(const uint8_t *)"x", 1};  // its end is missing
    wrong[5].program = (struct slice){(const uint8_t *)"\0\0", 2};
    wrong[6].member_count = 2;  // the same one twice
    wrong[7].short_from = 240;
    for (int i = 0; i < 8; i++) {
        uint8_t bytes[2048];
        struct core_hash run;
        struct task_spec spec;
        const size_t size = describe(bytes, sizeof bytes, wrong[i], &run);
        assert_int_equal(task_spec_decode((struct slice){bytes, size}, &spec, &run), CORE_ERR_MALFORMED);
    }
}

// Each of another form: with and without an object, an exit status, a gap before it.
static struct task_part_result result_of(uint32_t i)
{
    const uint32_t part = i + i / 3;
    struct task_part_result r = {.part = part, .outcome = i % 5 == 4 ? TASK_PART_FAILED : TASK_PART_DONE};
    if (i % 2) r.object = hash_bytes(&part, 4), r.size = 9;
    if (i % 5 == 4) r.code = 1, r.tried = 2;
    return r;
}

static size_t report_of(uint8_t *bytes, size_t room, uint32_t count, const struct core_hash *run)
{
    const struct core_key worker = key(3);
    struct task_part_result results[TASK_REPORT_RESULTS];
    struct writer w = writer_over(bytes, room);
    for (uint32_t i = 0; i < count; i++) results[i] = result_of(i);
    assert_int_equal(task_report_write(&w, results, count, run, &worker), count);
    assert_false(w.overflowed);
    return w.size;
}

static void a_report_is_its_workers(void **state)
{
    const struct core_hash run = hash_bytes("run", 3), other = hash_bytes("other", 5);
    const struct core_key worker = key(3);
    uint8_t bytes[1024];
    const size_t size = report_of(bytes, sizeof bytes, 12, &run);
    struct reader in = reader_over(bytes, size);
    const struct task_report report = task_report_read(&in);
    assert_true(reader_finished(&in));
    assert_true(task_report_signed(&report, &run));
    assert_false(task_report_signed(&report, &other));  // not another task's
    struct task_results all = task_results_of(&report);
    struct task_part_result r;
    uint32_t count = 0;
    for (; task_results_next(&all, &r); count++) {
        const struct task_part_result wanted = result_of(count), again = task_result_at(bytes, all.at, r.part);
        assert_int_equal(r.part, wanted.part);
        assert_int_equal(r.outcome, wanted.outcome);
        assert_int_equal(r.tried, wanted.tried);
        assert_int_equal(r.code, wanted.code);
        assert_int_equal(r.size, wanted.size);
        assert_true(hash_equal(&r.object, &wanted.object));
        assert_true(id_equal(&r.worker, &worker.id));
        assert_int_equal(again.part, r.part);
        assert_true(hash_equal(&again.object, &r.object) && id_equal(&again.worker, &r.worker));
    }
    assert_int_equal(count, 12);
    for (size_t i = 0; i < 8 * size; i++) {
        bytes[i / 8] ^= (uint8_t)(1 << i % 8);
        in = reader_over(bytes, size);
        const struct task_report turned = task_report_read(&in);
        assert_true(!reader_finished(&in) || !task_report_signed(&turned, &run));
        bytes[i / 8] ^= (uint8_t)(1 << i % 8);
    }
}

// A usage takes 16 bytes, also as the first result of a report, where a holder could stand.
static void a_result_has_its_usage(void **state)
{
    const struct task_usage usage = {.began_ms = 1700000000123, .took_ms = 36000000, .memory_kib = 1 << 26};
    const struct task_part_result results[] = {{.outcome = TASK_PART_DONE, .usage = usage},
                                               {.part = 1, .outcome = TASK_PART_DONE}};
    const struct core_key worker = key(3);
    struct task_part_result first, second;
    uint8_t bytes[TASK_REPORT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    assert_int_equal(task_report_write(&w, results, 2, &(struct core_hash){0}, &worker), 2);
    assert_int_equal(w.size, TASK_REPORT_HEAD + 1 + 16 + 1);
    struct reader in = reader_over(bytes, w.size);
    const struct task_report report = task_report_read(&in);
    struct task_results all = task_results_of(&report);
    assert_true(reader_finished(&in) && task_results_next(&all, &first) && task_results_next(&all, &second));
    assert_memory_equal(&first.usage, &usage, sizeof usage);
    assert_int_equal(second.usage.began_ms, 0);

    memset(bytes + TASK_REPORT_HEAD + 1, 0, 8);  // a usage without a start has another encoding
    in = reader_over(bytes, w.size);
    (void)task_report_read(&in);
    assert_true(in.failed);
}

// Of parts that come to nothing a report holds as many as it may, in a byte each.
static void a_report_is_short(void **state)
{
    static struct task_part_result results[TASK_REPORT_RESULTS + 1];
    const struct core_hash run = hash_bytes("run", 3);
    const struct core_key worker = key(3);
    uint8_t bytes[TASK_REPORT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    for (uint32_t i = 0; i <= TASK_REPORT_RESULTS; i++)
        results[i] = (struct task_part_result){.part = i, .outcome = TASK_PART_DONE};
    assert_int_equal(task_report_write(&w, results, TASK_REPORT_RESULTS + 1, &run, &worker), TASK_REPORT_RESULTS);
    assert_int_equal(w.size, TASK_REPORT_HEAD + TASK_REPORT_RESULTS);
    for (uint32_t i = 0; i <= TASK_REPORT_RESULTS; i++) results[i].object = hash_bytes(&i, 4);
    w = writer_over(bytes, sizeof bytes);
    const uint32_t count = task_report_write(&w, results, TASK_REPORT_RESULTS + 1, &run, &worker);
    assert_true(count > 80 && !w.overflowed);  // with a hash each
    struct reader in = reader_over(bytes, w.size);
    (void)task_report_read(&in);
    assert_true(reader_finished(&in));
}

// Reports are cut where the next result's bytes don't fit. A result has bytes or an object, never both.
static void a_report_carries_small_results(void **state)
{
    static const uint8_t output[TASK_CARRIED_MAX] = "a line\n";
    const struct core_hash run = hash_bytes("run", 3);
    const struct core_key worker = key(3);
    struct task_part_result results[8], r;
    uint8_t bytes[TASK_REPORT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    for (uint32_t i = 0; i < 8; i++)
        results[i] = (struct task_part_result){
            .part = 2 * i, .outcome = TASK_PART_DONE, .carried = {output, i % 2 ? sizeof output : i}};
    assert_int_equal(task_report_write(&w, results, 8, &run, &worker), 7);
    struct reader in = reader_over(bytes, w.size);
    const struct task_report report = task_report_read(&in);
    assert_true(reader_finished(&in) && !report.holds);
    struct task_results all = task_results_of(&report);
    for (uint32_t i = 0; i < 7; i++) {
        assert_true(task_results_next(&all, &r));
        r = task_result_at(bytes, all.at, r.part);
        assert_int_equal(r.part, 2 * i);
        assert_int_equal(r.carried.size, results[i].carried.size);
        if (i) assert_memory_equal(r.carried.data, output, r.carried.size);
    }
    results[1].object = run;
    w = writer_over(bytes, sizeof bytes);
    assert_int_equal(task_report_write(&w, results + 1, 1, &run, &worker), 1);
    in = reader_over(bytes, w.size);
    (void)task_report_read(&in);
    assert_true(in.failed);
}

static void a_value_is_whole_or_none(void **state)
{
    const struct core_hash run = hash_bytes("run", 3);
    uint8_t reports[2048], bytes[2300], again[2300];
    struct writer out = writer_over(bytes, sizeof bytes);
    size_t size = 0;
    for (uint32_t i = 1; i < 4; i++) size += report_of(reports + size, sizeof reports - size, 2 * i, &run);
    const struct task_value value = {.height = 4,
                                     .state = RUN_RUNNING,
                                     .member_count = 2,
                                     .members = {key(1).id, key(2).id},
                                     .count = 3,
                                     .reports = {reports, size}};
    struct task_value v;
    task_value_write(&out, &value);
    assert_true(task_value_read((struct slice){bytes, out.size}, &v));
    assert_int_equal(v.count, 3);
    for (size_t cut = 0; cut < out.size; cut++) assert_false(task_value_read((struct slice){bytes, cut}, &v));
    for (size_t i = 0; i < out.size * 8; i++) {
        bytes[i / 8] ^= (uint8_t)(1 << i % 8);
        struct writer same = writer_over(again, sizeof again);
        if (task_value_read((struct slice){bytes, out.size}, &v)) {
            task_value_write(&same, &v);
            assert_int_equal(same.size, out.size);
            assert_memory_equal(again, bytes, out.size);
        }
        bytes[i / 8] ^= (uint8_t)(1 << i % 8);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_description_comes_back),
        cmocka_unit_test(needs_come_back),
        cmocka_unit_test(a_tail_comes_back),
        cmocka_unit_test(a_tail_has_one_form),
        cmocka_unit_test(numbers_keep_their_digits),
        cmocka_unit_test(a_part_can_be_done_by_two),
        cmocka_unit_test(what_no_task_can_be_is_refused),
        cmocka_unit_test(a_report_is_its_workers),
        cmocka_unit_test(a_result_has_its_usage),
        cmocka_unit_test(a_report_is_short),
        cmocka_unit_test(a_value_is_whole_or_none),
        cmocka_unit_test(a_report_carries_small_results),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
